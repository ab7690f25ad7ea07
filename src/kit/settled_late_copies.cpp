#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/settled_machine.hpp"

// How a settled machine deals with a write that the servers may apply late. docs/design/settled.md explains the rules.
namespace zkr::recipes {

// ---- rules ----------------------------------------------------------------------------------------------------------

settled_machine::awaited& settled_machine::send_with_rule(operation&& what, late_copy&& rule, callback&& then,
                                                          callback&& in_doubt) {
  auto& sent = send(next_flight(), std::move(what), std::move(then));
  if (!in_doubt && rule.rule_ == late_copy::rule::none) return sent;
  sent.lost = if_lost::look;
  sent.otherwise = [this, rule = std::move(rule), in_doubt = std::move(in_doubt)](machine&, const event&) {
    on_reply_lost();
    carry_out(rule, in_doubt);
  };
  return sent;
}

void settled_machine::carry_out(const late_copy& rule, const callback& in_doubt) {
  const auto resolve = [this, in_doubt] {
    if (!in_doubt) return fail(own_error(errc::connection_loss).set_sent(outcome::unknown));
    owes_barrier_ = true;
    in_doubt(*this, start{});  // It ignores the event.
    owes_barrier_ = false;
  };
  if (rule.rule_ == late_copy::rule::raise_version) {
    return raise_version(rule.path_, rule.version_, resolve, rule.guard_);
  }
  if (rule.rule_ == late_copy::rule::use_new_name) discard(rule.path_);
  resolve();
  if (rule.rule_ == late_copy::rule::end_machine) end();
}

// Any answer of the server ends the attempt. If it rejects this write, it would reject the lost one too.
void settled_machine::raise_version(const std::string& path, std::int32_t version, const std::function<void()>& then,
                                    const transaction& guard) {
  ask(read_node{path}, [=, this](settled<node> found) {
    if (!found || found->stat.version != version) return then();
    auto writes = guard;
    set_at(writes, path, found->data, version);
    write(commit{std::move(writes)}, then, [=, this] { raise_version(path, version, then, guard); });
  });
}

void settled_machine::disown(std::string path, std::int64_t creates) {
  act(emit{.what = emit_disowned, .text = std::move(path), .number = creates});
}

}  // namespace zkr::recipes
