#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "zkrecipes/operations.hpp"

// ZooKeeper and its Java clients distinguish null data from empty data, but this library's public operations do not. The
// functions here make that distinction, so that the tool can copy a znode exactly.
namespace zkr::detail {

struct nullable_node : node {
  bool is_null = false;  ///< The data is null. `data` is then empty.
};

void async_get_nullable(const operations& client, std::string path, handler<nullable_node> done);
void async_create_nullable(const operations& client, std::string path, std::optional<std::string> data,
                           create_options options, handler<created> done);
void async_set_nullable(const operations& client, std::string path, std::optional<std::string> data,
                        std::int32_t version, handler<stat_t> done);

}  // namespace zkr::detail
