#include <string>
#include <utility>
#include <variant>

#include "client/core/core_section.hpp"
#include "wire/keeper.hpp"

// Applies the decisions of server_support to the client core's calls, and reports their fate back to it.
namespace zkr::detail {
namespace {

/// A request that only asks what the server supports. It changes nothing, and no caller waits for it.
class support_call final : public call {
 public:
  explicit support_call(const server_support::plan& plan) {
    type = sent_as = plan.type;
    role = plan.role;
    name = "check_support";
    internal = asks_support = true;
  }

  [[nodiscard]] wire::request encode() const override {
    if (role == support_role::check) return wire::exists_request{.path = "/"};
    if (role == support_role::flags) {
      return wire::get_data_request{.path = wire::keeper_feature_flags_path, .beyond_chroot = true};
    }
    const auto flags = type == wire::opcode::create_container ? wire::create_flags::container
                       : type == wire::opcode::create_ttl     ? wire::create_flags::persistent_ttl
                                                              : wire::create_flags::persistent;
    // The parent does not exist, so a server that knows the type replies with an error.
    return wire::create_request{.type = type,
                                .path = "/zookeeper/zkrecipes-no-such-parent/test",
                                .data = std::string_view(""),
                                .acl = open_acl(),
                                .flags = static_cast<std::int32_t>(flags),
                                .ttl_ms = 1};
  }
  void succeed(const wire::reply&) override {}
  void fail(error) override {}
  void deliver() override {}
};

}  // namespace

// Returns false if the call has failed or has gone back into the queue to wait. If a request of the client's own has to
// precede the call, the call goes back into the queue and `one` becomes that request.
bool client_core::admit_supported(std::shared_ptr<call>& one, std::unique_lock<spinning_mutex>& lock) {
  using step = server_support::plan::step;
  if (one->urgent) {
    one->sent_as = one->type;
    return true;
  }
  const auto plan = support_.next(one->type, in_flight_.load(), runtime().clock());
  switch (plan.what) {
    case step::send:
      one->sent_as = plan.type;
      one->role = plan.role;
      return true;
    case step::reject:
      one->sent_as = plan.type;
      reject(one, unsupported_error(*one), lock);
      break;
    case step::ask_first: queue_.put_back(std::exchange(one, std::make_shared<support_call>(plan))); return true;
    case step::wait:
      queue_.put_back(one);
      queue_.await_reply();
      break;
  }
  return false;
}

error client_core::unsupported_error(const call& one) {
  error why(errc::unsupported, one.name, one.path,
            "the server does not support " + std::string(server_support::name_of(one.sent_as)) +
                "; it is too old, or the feature is disabled in its configuration");
  if (one.sent) why.set_sent(outcome::not_applied);
  return why;
}

// Returns true if the server has rejected the call because it lacks the type.
bool client_core::learn_support(section& held, call& one, bool answered, errc code, const wire::reply& body,
                                const transport::reply_info& info) {
  bool lacks = false;
  if (answered) {
    const auto* const read = code == errc::ok ? std::get_if<wire::get_data_reply>(&body) : nullptr;
    const auto data = read != nullptr ? read->data.value_or(std::string_view()) : std::string_view();
    lacks = support_.answered(one.sent_as, one.role, code, data, info.received);
  } else if (code == errc::connection_loss) {
    const bool promptly = info.received - info.submitted < machine_.info().timeout / 4;
    lacks = support_.lost(one.sent_as, one.role, promptly, info.received);
  }
  if (lacks) held.todo.unsupported = server_support::name_of(one.sent_as);
  if (one.asks_support) one.at = call::stage::done;
  return lacks && answered;
}

}  // namespace zkr::detail
