#include "client/calls/own_call.hpp"

#include <utility>
#include <variant>

namespace zkr::detail {

own_call::own_call(std::string_view operation, std::string znode, encoder make_request, receiver then)
    : make_request_(std::move(make_request)), then_(std::move(then)) {
  name = operation;
  path = std::move(znode);
  type = wire::type_of(make_request_(*this));
  internal = urgent = is_own = true;
}

void own_call::succeed(const wire::reply& body) {
  node read;
  if (const auto* const exists = std::get_if<wire::stat_reply>(&body)) {
    read.stat = exists->stat;
  } else if (const auto* const get = std::get_if<wire::get_data_reply>(&body)) {
    read = {std::string(get->data.value_or(std::string_view())), get->stat};
  } else if (const auto* const list = std::get_if<wire::get_children_reply>(&body)) {
    read.stat = list->stat.value_or(stat_t{});
    names_.assign(list->children.begin(), list->children.end());
  } else if (const auto* const owned = std::get_if<wire::get_ephemerals_reply>(&body)) {
    names_.assign(owned->paths.begin(), owned->paths.end());
  }
  found_ = std::move(read);
}

bool own_call::retry_or_report(effects& out) {
  switch (code()) {
    case errc::ok:
    case errc::connection_loss:  // The sender makes a new request on the next connection.
    case errc::session_lost:
    case errc::closed: return false;
    case errc::throttled: out.send_again_later(shared_from_this()); return false;
    default: out.report(found_.error()); return true;
  }
}

std::shared_ptr<own_call> make_stat_call(std::string path, wire::opcode by, own_call::receiver then) {
  auto request = [by](const call& self) -> wire::request {
    if (by == wire::opcode::exists) return wire::exists_request{.path = self.path};
    return wire::get_children_request{.type = by, .path = self.path};
  };
  return std::make_shared<own_call>("look", std::move(path), request, std::move(then));
}

}  // namespace zkr::detail
