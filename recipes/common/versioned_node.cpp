#include "recipes/common/versioned_node.hpp"

#include "recipes/common/campaign.hpp"
#include "recipes/common/update_loop.hpp"
#include "recipes/common/write_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::recipes {
namespace {

using maybe_stat = std::optional<stat_t>;

}  // namespace

bool may_be_there(const error& of_create) noexcept {
  return of_create.code() == errc::node_exists || of_create.code() == errc::connection_loss ||
         of_create.code() == errc::session_moved;
}

bool may_write_again(const error& of_write, when_unknown policy) noexcept {
  const bool ended_by_caller = of_write.code() == errc::timed_out || of_write.code() == errc::cancelled;
  return policy == when_unknown::write_again && of_write.outcome() == outcome::unknown && !ended_by_caller &&
         of_write.code() != errc::closed;
}

versioned_node::versioned_node(operations client, versioned_node_settings settings)
    : client_(std::move(client)), settings_(std::move(settings)), receipts_(std::make_shared<receipts>(client_)) {}

std::optional<error> versioned_node::why_refused() const {
  if (auto valid = check_path(settings_.path); !valid) return std::move(valid).error();
  if (settings_.refusal) return settings_.refusal;
  if (client_.session().state == session_state::closed) return error(errc::closed, settings_.recipe, settings_.path);
  return std::nullopt;
}

// ---- writing --------------------------------------------------------------------------------------------------------

/// `done` on the client's inner strand, or within this call.
void versioned_node::begin_write(std::string data, const stat_t& seen, handler<maybe_stat> done, call_options wait) {
  if (auto refusal = why_refused()) return done(*std::move(refusal));
  if (!wait.timeout) wait.timeout = default_timeout;
  auto progress = std::make_shared<write_progress>();
  write_settings what{
      .recipe = settings_.recipe, .path = settings_.path, .data = std::move(data), .seen = seen, .acl = settings_.acl};
  auto written = [progress](const verdict& end) {
    return end.said.what == write_machine::emit_written ? progress->written : maybe_stat();
  };
  run_machine(client_, std::make_unique<write_machine>(std::move(what), receipts_, progress), std::move(done),
              std::move(wait), std::move(written));
}

result<maybe_stat> versioned_node::try_write(std::string data, const stat_t& seen, call_options wait) {
  return block_on<maybe_stat>(client_, settings_.recipe, [&](handler<maybe_stat> done) {
    begin_write(std::move(data), seen, std::move(done), std::move(wait));
  });
}

void versioned_node::async_try_write(std::string data, const stat_t& seen, handler<maybe_stat> done,
                                     call_options wait) {
  begin_write(std::move(data), seen, on_handlers(client_, std::move(done)), std::move(wait));
}

// ---- updating -------------------------------------------------------------------------------------------------------

result<node> versioned_node::read_or_create(const call_options& wait) {
  for (;;) {
    auto seen = client_.get(settings_.path, {}, wait);
    if (seen || seen.error().code() != errc::no_node) return seen;
    // Late copy: It can only recreate a deleted value, as any reader would.
    auto made = create_with_parents(client_, settings_.path, settings_.initial, {.acl = settings_.acl},
                                    {.acl = settings_.parent_acl}, wait);
    if (made) return node{settings_.initial, made->stat};
    if (!may_be_there(made.error())) return std::move(made).error();
  }
}

result<node> versioned_node::update(change how, when_unknown policy, call_options wait) {
  if (auto refusal = why_refused()) return *std::move(refusal);
  const auto deadline = deadline_after(boot_clock::now(), wait.timeout.value_or(default_timeout));
  const auto left = [&] { return call_options{.timeout = deadline - boot_clock::now(), .stop = wait.stop}; };
  for (;;) {
    auto seen = read_or_create(left());
    if (!seen) return error(seen.error().code(), settings_.recipe, settings_.path, seen.error().detail());
    auto next = how(*seen);
    if (!next.has_value()) return std::move(next).error();
    if (!*next) return seen;
    auto written = try_write(**next, seen->stat, left());
    if (written.has_value() && *written) return node{std::move(**next), **written};
    if (!written.has_value() && !may_write_again(written.error(), policy)) return std::move(written).error();
  }
}

void versioned_node::async_update(change how, when_unknown policy, handler<node> done, call_options wait) {
  done = on_handlers(client_, std::move(done));
  if (auto refusal = why_refused()) return done(*std::move(refusal));
  std::make_shared<update_loop>(shared_from_this(), std::move(how), policy, std::move(done))->run(std::move(wait));
}

}  // namespace zkr::recipes
