#include "client/recursive_watch.hpp"

#include "client/core/start_call.hpp"
#include "client/request_rules.hpp"

namespace zkr {

void detail::async_watch_tree(const operations& from, std::string root, watch_handler told,
                              std::weak_ptr<const void> owner, handler<void> done) {
  handled<void>(from, "watch_tree", std::move(done), [&](const auto& core, handler<void> handle, delivery to) {
    auto refused = why_refuse_path("watch_tree", root);
    if (!core->read(&detail::session_manager::capabilities).persistent_watches)
      refused.emplace(errc::unsupported, "watch_tree", root);
    auto one = make_call<void>(
        wire::opcode::add_watch, "watch_tree", std::move(root), std::move(handle),
        [](const call& self) -> wire::request {
          constexpr auto mode = wire::add_watch_mode::persistent_recursive;
          return wire::add_watch_request{.path = self.path, .mode = static_cast<std::int32_t>(mode)};
        },
        [](const wire::reply&) {});
    one->whole_tree = one->has_watch = true;
    one->watch = std::move(told);
    one->watch_owner = std::move(owner);
    send(*core, one, std::move(refused), std::move(to), {});
  });
}

}  // namespace zkr
