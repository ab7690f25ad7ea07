#pragma once

#include <string>

#include "zkrecipes/operations.hpp"

// Single reads for recipes. Unlike the client's public functions, these functions retry after a `throttled` reply.
namespace zkr::detail {

[[nodiscard]] result<node> retried_get(const operations& client, std::string path, call_options wait);
void async_retried_get(const operations& client, std::string path, handler<node> done, call_options wait);

[[nodiscard]] result<child_list> retried_children(const operations& client, std::string path, call_options wait);
void async_retried_children(const operations& client, std::string path, handler<child_list> done, call_options wait);

}  // namespace zkr::detail
