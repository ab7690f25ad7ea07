#include "client/calls/create_fallback.hpp"

#include <variant>

namespace zkr::detail {

void replace_create(wire::request& request, wire::opcode type) noexcept {
  auto* const create = std::get_if<wire::create_request>(&request);
  if (create == nullptr) return;
  if (create->type == wire::opcode::create_container) {
    create->flags = static_cast<std::int32_t>(wire::create_flags::persistent);
  }
  create->type = type;
}

// The reply to a write carries the zxid of that write. A separate read would cost a round trip, and could show a znode that
// another client has changed or recreated in the meantime.
wire::reply with_created_stat(const call& asked, const wire::reply& body, std::int64_t zxid, std::int64_t session) {
  const auto request = asked.encode();
  const auto* const create = std::get_if<wire::create_request>(&request);
  const auto* const reply = std::get_if<wire::create_reply>(&body);
  if (create == nullptr || reply == nullptr) return body;
  const auto flags = static_cast<wire::create_flags>(create->flags);
  stat_t stat;
  stat.czxid = stat.mzxid = stat.pzxid = zxid;
  if (flags == wire::create_flags::ephemeral || flags == wire::create_flags::ephemeral_sequential) {
    stat.ephemeral_owner = session;
  }
  stat.data_length = static_cast<std::int32_t>(create->data.value_or(std::string_view()).size());
  return wire::create_reply{reply->path, stat};
}

}  // namespace zkr::detail
