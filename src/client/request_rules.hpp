#pragma once

#include <optional>
#include <string_view>

#include "wire/messages.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/transaction.hpp"

// Checks that reject a request before it is sent, if it would crash libzookeeper, make the server close the connection,
// or silently do something other than what the caller has asked for.
namespace zkr::detail {

struct wire_create_mode {
  wire::opcode type;
  wire::create_flags flags;
};
[[nodiscard]] wire_create_mode wire_mode(create_mode mode) noexcept;

[[nodiscard]] std::optional<error> why_refuse_path(std::string_view operation, std::string_view path,
                                                   path_kind kind = path_kind::node);
[[nodiscard]] std::optional<error> why_refuse_write(std::string_view operation, std::string_view path,
                                                    std::size_t data_bytes, std::size_t largest_bytes);
[[nodiscard]] std::optional<error> why_refuse_create(std::string_view operation, std::string_view path,
                                                     std::size_t data_bytes, const create_options& options,
                                                     std::size_t largest_bytes, std::string_view chroot);
/// The bytes that the entries of an ACL add to a request.
[[nodiscard]] std::size_t bytes_of_entries(const acl_list& acl) noexcept;
/// An upper bound for the bytes that an operation adds to the request of a transaction.
[[nodiscard]] std::size_t bytes_in_transaction(const transaction::operation& one, std::size_t chroot_bytes = 0);
[[nodiscard]] std::optional<error> why_refuse_transaction(const transaction& writes, std::size_t largest_bytes,
                                                          std::string_view chroot);

}  // namespace zkr::detail
