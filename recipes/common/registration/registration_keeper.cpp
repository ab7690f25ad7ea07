#include "recipes/common/registration/registration_keeper.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "recipes/common/integer_in.hpp"
#include "recipes/common/per_client.hpp"
#include "zkrecipes/detail/move_assign.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr::recipes {
namespace {

/// Returns an error if the data is too large for the request that recreates the znode in a new session. The check assumes the
/// largest form of that request.
std::optional<error> why_too_large(const operations& client, const registration_settings& settings, std::size_t bytes) {
  constexpr std::size_t header_bytes = 64;
  transaction creation;
  creation.create(settings.path, {}, {.acl = settings.acl});
  if (!settings.generation_path.empty()) {
    constexpr auto version = any_version;  // A condition on this version needs the most operations.
    set_at(creation, settings.generation_path, std::to_string(std::numeric_limits<std::int64_t>::max()), version);
    remove_at(creation, settings.path, version);
  }
  auto overhead = header_bytes;
  for (const auto& one : creation.operations()) overhead += encoded_bytes(client, one);
  const auto limit = std::max(client.capabilities().largest_frame_bytes, overhead) - overhead;
  if (bytes <= limit) return std::nullopt;
  return error(errc::too_large, "set_data", settings.path,
               fmt::format("the data has {} bytes, but the limit is {}; see max_request_bytes", bytes, limit));
}

}  // namespace

error held_by(std::string_view recipe, const std::string& path, const node& rival) {
  return error(errc::node_exists, recipe, path,
               rival.stat.ephemeral_owner == 0
                   ? "a znode that is not ephemeral already exists at this path"
                   : fmt::format("held by session 0x{:x}", static_cast<std::uint64_t>(rival.stat.ephemeral_owner)));
}

registration_keeper::registration_keeper(const operations& client, registration_settings settings, rival_judge judge,
                                         presence_listener on_present)
    : client_(client), settings_(std::move(settings)), judge_(std::move(judge)), on_present_(std::move(on_present)) {}

void registration_keeper::begin(handler<void> ready) {
  {
    const std::scoped_lock lock(mutex_);
    ready_ = std::move(ready);
  }
  driver::run(client_, std::make_unique<registration_machine>(settings_, per_client<claim_register>(client_), rival_),
              shared_from_this());
}

registration_status registration_keeper::status() const {
  if (status_.inherited()) return {presence::ended, 0, 0, error(errc::closed, "registration", path())};
  return *status_.load();
}

void registration_keeper::set_data(std::string data, handler<void> done) {
  if (settings_.complete_data) data = settings_.complete_data(std::move(data));
  if (auto why = why_too_large(client_, settings_, data.size())) return done(*std::move(why));
  {
    const std::scoped_lock lock(mutex_);
    if (const auto runs = driver_.lock(); runs && !leaving_) {
      stores_.emplace(++serial_, std::move(done));
      // tell() only enqueues. Calling it under the lock keeps the serials in order.
      runs->tell(registration_machine::new_data{std::move(data), serial_});
      return;
    }
  }
  done(error(errc::closed, "set_data", path()));
}

void registration_keeper::remove(handler<void> done) {
  if (settings_.on_leave) settings_.on_leave();
  if (!done && client_.session().state == session_state::closed) return;  // closed, or in a forked child
  {
    const std::scoped_lock lock(mutex_);
    if (status_.load()->presence != presence::ended) {
      if (done) removals_.push_back(std::move(done));
      if (!leaving_ && settings_.mode == create_mode::persistent) open_ = keep_open(client_);
      const auto runs = driver_.lock();
      if (!std::exchange(leaving_, true) && runs) runs->post(release{});
      return;
    }
  }
  if (done) done(status().problem.value_or(error(errc::closed, "remove", path())));
}

subscription registration_keeper::observe(const operations& on,
                                          unique_function<void(const registration_status&)> handler) {
  if (status_.inherited()) {
    if (handler) handler(status());
    return {};
  }
  std::unique_lock lock(mutex_);
  // Hold the mutex while subscribing, so that no other status report overlaps with the first one. An ended registration sends
  // no more reports. It must unlock, because without a client the handler runs inside subscribe() and could deadlock.
  if (status_.load()->presence == presence::ended) lock.unlock();
  return status_.subscribe(on, std::move(handler));
}

// ---- events from the machine ----------------------------------------------------------------------------------------

void registration_keeper::on_begin(const std::weak_ptr<driver>& runs) {
  const std::scoped_lock lock(mutex_);
  driver_ = runs;
  if (leaving_) driver_.lock()->post(release{});
}

void registration_keeper::on_emit(const emit_action& what) {
  auto now = status();
  switch (what.what) {
    case registration_machine::emit_present: {
      if (on_present_ && what.number != now.czxid) on_present_();
      change({presence::present, what.number, integer_in<std::int64_t>(what.text).value_or(0), std::nullopt});
      handler<void> ready;
      {
        const std::scoped_lock lock(mutex_);
        ready = std::exchange(ready_, nullptr);
      }
      if (ready) ready({});
      return;
    }
    case registration_machine::emit_suspended: now.presence = presence::suspended; return change(now);
    case registration_machine::emit_absent: return change({});
    case registration_machine::emit_rival: return judge(what.text == "waited");
    case registration_machine::emit_stored: return on_stored(what.number, what.problem);
    case emit_failed: why_ = what.problem; return;
    default: return;
  }
}

void registration_keeper::on_wait_ended(const error& why) {
  // If the session was resumed from a ticket without adopt_session(), the driver calls this instead of starting the machine.
  handler<void> ready;
  {
    const std::scoped_lock lock(mutex_);
    ready = std::exchange(ready_, nullptr);
  }
  if (ready) ready(why);
}

void registration_keeper::on_finish() {
  if (settings_.on_leave) settings_.on_leave();
  const auto why = why_.value_or(error(errc::closed, settings_.recipe, path()));
  const bool wanted = why.code() == errc::cancelled;
  const error removed(errc::cancelled, settings_.recipe, path(), "the registration was removed");
  change({presence::ended, 0, 0, wanted ? removed : why});
  handler<void> ready;
  std::map<std::int32_t, handler<void>> stores;
  std::vector<handler<void>> removals;
  std::shared_ptr<void> open;
  {
    const std::scoped_lock lock(mutex_);
    ready = std::exchange(ready_, nullptr);
    stores.swap(stores_);
    removals.swap(removals_);
    open.swap(open_);
    driver_.reset();
  }
  judge_ = nullptr;
  on_present_ = nullptr;
  if (ready) ready(why);
  for (auto& [serial, done] : stores) done(error(errc::closed, "set_data", path()));
  for (auto& done : removals) done(wanted ? result<void>() : result<void>(why));
}

void registration_keeper::on_stored(std::int64_t serial, const std::optional<error>& problem) {
  std::vector<handler<void>> over;
  {
    const std::scoped_lock lock(mutex_);
    for (auto it = stores_.begin(); it != stores_.end() && it->first <= serial;) {
      over.push_back(std::move(it->second));
      it = stores_.erase(it);
    }
  }
  for (auto& done : over) done(problem ? result<void>(*problem) : result<void>());
  if (problem && over.empty()) report_problem(client_, *problem);
}

void registration_keeper::judge(bool waited) {
  registration_status now;
  now.problem = held_by(settings_.recipe, path(), *rival_);
  change(now);
  auto verdict = judge_(*rival_, waited);
  std::shared_ptr<driver> runs;
  {
    const std::scoped_lock lock(mutex_);
    runs = driver_.lock();
  }
  if (runs) runs->tell(std::move(verdict));
}

void registration_keeper::change(const registration_status& now) {
  const std::scoped_lock lock(mutex_);
  const auto code = [](const registration_status& of) { return of.problem ? of.problem->code() : errc::ok; };
  const auto before = status_.load();
  status_.store(std::make_shared<const registration_status>(now));
  if (now.presence != before->presence || now.czxid != before->czxid || code(now) != code(*before)) status_.notify();
}

void start_registration(const operations& client, registration_settings settings, rival_judge judge,
                        handler<registration> done, const call_options& wait, presence_listener on_present) {
  const auto recipe = settings.recipe;
  if (auto valid = check_path(settings.path); !valid) return done(std::move(valid).error());
  if (settings.path == "/")
    return done(error(errc::invalid_path, recipe, "/", "path: the root znode always exists and cannot be registered"));
  if (client.session().state == session_state::closed) return done(error(errc::closed, recipe, settings.path));
  const bool is_persistent = settings.mode == create_mode::persistent;
  auto keeper =
      std::make_shared<registration_keeper>(client, std::move(settings), std::move(judge), std::move(on_present));
  // A shared_ptr would form a cycle, because the keeper owns this handler until it calls it. The driver owns the keeper.
  auto answer = [weak = std::weak_ptr(keeper), recipe, is_persistent, path = keeper->path(),
                 done = std::move(done)](const result<void>& outcome) mutable {
    const auto kept = weak.lock();
    if (outcome && kept) return done(registration(kept));
    if (kept) kept->remove(nullptr);
    auto why = outcome ? error(errc::closed, recipe, path) : outcome.error();
    const bool of_the_wait = why.path().empty();
    if (of_the_wait) why = error(why.code(), recipe, path, why.detail());
    // For a persistent znode, the outcome is unknown after a timeout, a cancellation or a close. The call may have
    // overwritten an existing znode, or created a znode that the closed client can no longer delete.
    if (is_persistent && (of_the_wait || why.code() == errc::closed)) why.set_sent(zkr::outcome::unknown);
    done(std::move(why));
  };
  limit(client, recipe, std::move(answer), wait, [keeper](handler<void> ready) { keeper->begin(std::move(ready)); });
}

}  // namespace zkr::recipes

namespace zkr {

using recipes::registration_keeper;

std::string_view to_string(presence what) noexcept {
  switch (what) {
    case presence::absent: return "absent";
    case presence::present: return "present";
    case presence::suspended: return "suspended";
    case presence::ended: return "ended";
  }
  return "?";
}

registration::registration(std::shared_ptr<registration_keeper> keeper) noexcept : keeper_(std::move(keeper)) {}
registration::registration(registration&&) noexcept = default;

registration& registration::operator=(registration&& other) noexcept {
  return detail::move_assign(*this, other, &registration::keeper_);
}

registration::~registration() {
  if (keeper_) keeper_->remove(nullptr);
}

const std::string& registration::path() const noexcept {
  static const std::string nothing;
  return keeper_ ? keeper_->path() : nothing;
}

registration_status registration::status() const {
  if (keeper_) return keeper_->status();
  return {presence::ended, 0, 0, error(errc::closed, "registration")};
}

result<void> registration::set_data(std::string data, call_options wait) {
  if (!keeper_) return error(errc::closed, "set_data");
  return recipes::block_on<void>(keeper_->client(), "set_data", [&](handler<void> done) {
    recipes::limit_write(keeper_->client(), "set_data", std::move(done), wait,
                         [keeper = keeper_, data = std::move(data)](handler<void> stored) mutable {
                           keeper->set_data(std::move(data), std::move(stored));
                         });
  });
}

void registration::async_set_data(std::string data, handler<void> done, call_options wait) {
  if (!keeper_) return done(error(errc::closed, "set_data"));
  recipes::limit_write(keeper_->client(), "set_data", recipes::on_handlers(keeper_->client(), std::move(done)), wait,
                       [keeper = keeper_, data = std::move(data)](handler<void> stored) mutable {
                         keeper->set_data(std::move(data), std::move(stored));
                       });
}

subscription registration::observe(unique_function<void(const registration_status&)> handler) {
  return keeper_ ? keeper_->observe(keeper_->client(), std::move(handler)) : subscription();
}

result<void> registration::wait_until_ended(const call_options& wait) const {
  if (const auto now = status(); now.presence == presence::ended) return *now.problem;
  const auto inside = recipes::on_machine_thread(keeper_->client());  // The caller may be the thread of the executor.
  subscription watching;
  return recipes::block_on<void>(inside, "wait_until_ended", [&](handler<void> done) {
    recipes::limit(inside, "wait_until_ended", std::move(done), wait, [&](handler<void> end) {
      watching = keeper_->observe(inside, [end = std::move(end)](const registration_status& now) mutable {
        if (now.presence == presence::ended) end(*now.problem);
      });
    });
  });
}

result<void> registration::remove(call_options wait) {
  if (!keeper_) return error(errc::closed, "remove");
  return recipes::block_on<void>(keeper_->client(), "remove", [&](handler<void> done) {
    recipes::limit_write(keeper_->client(), "remove", std::move(done), wait,
                         [keeper = keeper_](handler<void> gone) { keeper->remove(std::move(gone)); });
  });
}

void registration::async_remove(handler<void> done, call_options wait) {
  if (!keeper_) return done(error(errc::closed, "remove"));
  recipes::limit_write(keeper_->client(), "remove", recipes::on_handlers(keeper_->client(), std::move(done)), wait,
                       [keeper = keeper_](handler<void> gone) { keeper->remove(std::move(gone)); });
}

}  // namespace zkr
