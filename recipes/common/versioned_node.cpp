#include "recipes/common/versioned_node.hpp"

#include "recipes/common/campaign.hpp"
#include "recipes/common/update_loop.hpp"
#include "recipes/common/update_queue.hpp"
#include "recipes/common/write_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {
namespace {

using maybe_stat = std::optional<stat_t>;

}  // namespace

versioned_node::versioned_node(operations client, versioned_node_settings settings)
    : client_(std::move(client)),
      settings_(std::move(settings)),
      receipts_(std::make_shared<receipts>(client_)),
      races_(client_),
      updates_(std::make_unique<update_queue>(*this)) {}

versioned_node::~versioned_node() = default;

std::optional<error> versioned_node::why_refused() const {
  if (auto valid = check_path(settings_.path); !valid) return std::move(valid).error();
  if (settings_.refusal) return settings_.refusal;
  if (client_.session().state == session_state::closed) return error(errc::closed, settings_.recipe, settings_.path);
  return std::nullopt;
}

// ---- writing --------------------------------------------------------------------------------------------------------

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

result<node> versioned_node::update(change how, update_kind kind, call_options wait) {
  if (auto refusal = why_refused()) return *std::move(refusal);
  if (!wait.timeout) wait.timeout = default_timeout;
  // In the queue, a read would wait for the calls of other threads. It only has to follow asynchronous writes.
  if (!settings_.merges || (kind == update_kind::read && async_writes_ == 0))
    return update_here(how, kind, std::move(wait));
  return block_on<node>(client_, settings_.recipe,
                        [&](handler<node> done) { updates_->add(std::move(how), kind, std::move(done), wait); });
}

// The loop wakes this thread for each change, and at its end. If `how` throws, destroying `resume` abandons the loop.
result<node> versioned_node::update_here(change& how, update_kind kind, call_options wait) {
  struct meeting {
    handler<node> wake;
    unique_function<void(next_data)> resume;
  };
  const auto at = std::make_shared<meeting>();
  const auto steps = zkr::detail::on_step_strand(client_);
  const auto wake = [at](result<node> with) { std::exchange(at->wake, nullptr)(std::move(with)); };
  const auto sleep_after = [&](const auto& action) {
    return block_on<node>(client_, settings_.recipe, [&](handler<node> done) {
      at->wake = std::move(done);
      action();
    });
  };
  update_loop::hooks hooks{.prepare =
                               [this, kind, call = zkr::detail::deadline(client_, wait)] {
                                 return kind == update_kind::read ? duration::zero() : races_.next_pause(call);
                               },
                           .change =
                               [at, wake](const node& seen, auto resume) {
                                 at->resume = std::move(resume);
                                 wake(seen);
                               }};
  auto got = sleep_after(
      [&] { std::make_shared<update_loop>(shared_from_this(), steps, std::move(hooks), std::move(wait))->run(wake); });
  while (auto resume = std::exchange(at->resume, nullptr)) {
    auto next = how(*got);
    got = sleep_after([&] {
      run_handler(steps, [resume = std::move(resume), next = std::move(next)]() mutable { resume(std::move(next)); });
    });
  }
  return got;
}

void versioned_node::async_update(change how, update_kind kind, handler<node> done, call_options wait) {
  done = on_handlers(client_, std::move(done));
  if (auto refusal = why_refused()) return done(*std::move(refusal));
  if (!wait.timeout) wait.timeout = default_timeout;
  if (kind != update_kind::read) {
    ++async_writes_;
    done = [this, done = std::move(done)](result<node> end) mutable {
      --async_writes_;
      done(std::move(end));
    };
  }
  updates_->add(std::move(how), kind, std::move(done), wait);
}

}  // namespace zkr::recipes
