#include <variant>

#include "client/core/start_call.hpp"
#include "client/request_rules.hpp"
#include "zkrecipes/operations.hpp"

// The queries that came with ZooKeeper 3.6 and 3.7: ephemerals, count_below and who_am_i.
namespace zkr {
namespace {

using detail::blocking;
using detail::call;
using detail::client_core;
using detail::delivery;
using detail::handled;
using detail::make_call;
using detail::send;

void start_who_am_i(client_core& core, handler<std::vector<identity>> done, delivery to, const call_options& wait) {
  auto one = make_call<std::vector<identity>>(
      wire::opcode::who_am_i, "who_am_i", {}, std::move(done),
      [](const call&) -> wire::request { return wire::who_am_i_request{}; },
      [](const wire::reply& body) {
        std::vector<identity> all;
        for (const auto& from : std::get<wire::who_am_i_reply>(body).identities) {
          all.push_back({std::string(from.scheme), std::string(from.user)});
        }
        return all;
      });
  send(core, one, {}, std::move(to), wait);
}

void start_ephemerals(client_core& core, std::string prefix, handler<std::vector<std::string>> done, delivery to,
                      const call_options& wait) {
  auto refused = detail::why_refuse_path("ephemerals", prefix);
  auto one = make_call<std::vector<std::string>>(
      wire::opcode::get_ephemerals, "ephemerals", std::move(prefix), std::move(done),
      [](const call& self) -> wire::request { return wire::get_ephemerals_request{.prefix = self.path}; },
      [](const wire::reply& body) {
        const auto& paths = std::get<wire::get_ephemerals_reply>(body).paths;
        return std::vector<std::string>(paths.begin(), paths.end());
      });
  send(core, one, std::move(refused), std::move(to), wait);
}

void start_count_below(client_core& core, std::string path, handler<std::int32_t> done, delivery to,
                       const call_options& wait) {
  auto refused = detail::why_refuse_path("count_below", path);
  auto one = make_call<std::int32_t>(
      wire::opcode::get_all_children_number, "count_below", std::move(path), std::move(done),
      [](const call& self) -> wire::request { return wire::get_all_children_number_request{.path = self.path}; },
      [](const wire::reply& body) { return std::get<wire::get_all_children_number_reply>(body).count; });
  send(core, one, std::move(refused), std::move(to), wait);
}

}  // namespace

// NOLINTBEGIN(readability-make-member-function-const): what they change is behind the handle.
result<std::vector<identity>> operations::who_am_i(call_options wait) {
  return blocking<std::vector<identity>>(*this, "who_am_i", start_who_am_i, wait);
}

void operations::async_who_am_i(handler<std::vector<identity>> done, call_options wait) {
  handled(*this, "who_am_i", std::move(done), start_who_am_i, wait);
}

result<std::vector<std::string>> operations::ephemerals(std::string prefix, call_options wait) {
  return blocking<std::vector<std::string>>(*this, "ephemerals", start_ephemerals, wait, std::move(prefix));
}

void operations::async_ephemerals(std::string prefix, handler<std::vector<std::string>> done, call_options wait) {
  handled(*this, "ephemerals", std::move(done), start_ephemerals, wait, std::move(prefix));
}

result<std::int32_t> operations::count_below(std::string path, call_options wait) {
  return blocking<std::int32_t>(*this, "count_below", start_count_below, wait, std::move(path));
}

void operations::async_count_below(std::string path, handler<std::int32_t> done, call_options wait) {
  handled(*this, "count_below", std::move(done), start_count_below, wait, std::move(path));
}
// NOLINTEND(readability-make-member-function-const)

}  // namespace zkr
