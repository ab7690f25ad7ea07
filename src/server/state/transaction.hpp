#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/state/owner.hpp"
#include "wire/messages.hpp"
#include "zkrecipes/acl.hpp"
#include "zkrecipes/errc.hpp"

// A transaction is a checked write. It holds only final values, which no longer depend on the state. Applying the same
// transactions to the same tree gives the same result. Apache's log holds exactly these records.
namespace zkr::backend {

struct transaction_header {
  std::int64_t session = 0;
  std::int32_t cxid = 0;  ///< The client's xid, or 0 if the server started the transaction.
  std::int64_t zxid = 0;
  std::int64_t time_ms = 0;
};

// The string views in the following records point into the request's frame, or into the log.

struct create_record {
  wire::opcode type = wire::opcode::create;  ///< create, create2, createContainer or createTTL.
  std::string path;                          ///< Includes the sequence number.
  wire::buffer data;
  acl_list acl;
  node_kind kind = node_kind::persistent;
  std::int64_t ttl_ms = 0;
  std::int32_t parent_creations = -1;  ///< The parent's new creation count. -1 means to increment it.
};
struct remove_record {
  std::string_view path;
  bool reaped = false;  ///< The server deleted a container or a TTL znode.
};
struct set_data_record {
  std::string_view path;
  wire::buffer data;
  std::int32_t version = 0;  ///< The new version.
};
struct set_acl_record {
  std::string_view path;
  acl_list acl;
  std::int32_t version = 0;  ///< The new ACL version.
};
struct check_record {
  std::string_view path;
  std::int32_t version = 0;
};
struct create_session_record {
  std::int32_t timeout_ms = 0;
};
struct close_session_record {
  std::vector<std::string> paths;  ///< The session's ephemeral znodes, in order of deletion.
};
/// A failed request, which has a zxid but changes nothing.
struct error_record {
  errc code = errc::ok;
};

using operation_record = std::variant<create_record, remove_record, set_data_record, check_record, error_record>;
/// If one of the records is an error, the whole multi has no effect.
struct multi_record {
  std::vector<operation_record> operations;
};

using transaction_record = std::variant<error_record, create_record, remove_record, set_data_record, set_acl_record,
                                        create_session_record, close_session_record, multi_record>;

struct transaction {
  transaction_header header;
  transaction_record record;
};

[[nodiscard]] bool has_failed(const multi_record& multi) noexcept;

}  // namespace zkr::backend
