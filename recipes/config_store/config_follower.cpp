#include "recipes/config_store/config_follower.hpp"

#include "recipes/common/campaign.hpp"
#include "recipes/config_store/load_machine.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::recipes {
namespace {

error invalid(std::string why) { return error(errc::invalid_argument, "config_store", {}, std::move(why)); }

}  // namespace

void load_generation(const operations& client, const std::string& path, const config_entry& which,
                     handler<config_content> done, call_options wait) {
  auto parts = std::make_shared<std::vector<std::string>>();
  run_machine(client, std::make_unique<load_machine>(part_paths(path, which), parts), std::move(done), std::move(wait),
              [parts, which](const verdict&) { return assemble(*parts, which); });
}

config_follower::config_follower(operations client, operations steps, config_store_options options)
    : handlers_(std::move(client)),
      client_(std::move(steps)),
      options_(std::move(options)),
      validate_(zkr::detail::shared_handler(handlers_, std::move(options_.validate))),
      current_(report_mode::latest, std::make_shared<const config_view>()),
      gate_(client_, [this] { fail_waiting(); }),
      following_(gate_.handle()) {}

std::optional<error> config_follower::why_refused() const {
  if (auto valid = check_path(options_.path); !valid) return std::move(valid).error();
  if (options_.path == "/") return invalid("path: the root znode cannot be a configuration store");
  if (options_.history && (*options_.history < 1 || *options_.history > config_limits::most_history))
    return invalid("history: 1 to 1000");
  if (options_.part_bytes < config_limits::least_part_bytes || options_.part_bytes > config_limits::most_part_bytes) {
    return invalid("part_bytes: 64 to 786432");
  }
  if (client_.session().state == session_state::closed) return error(errc::closed, "config_store", options_.path);
  return std::nullopt;
}

void config_follower::begin() {
  {
    const std::scoped_lock lock(mutex_);
    if (std::exchange(begun_, true)) return;
  }
  if (options_.last_known_good.empty()) return;
  gate_.run([self = shared_from_this()] { self->read_file(); });
}

void config_follower::stop() noexcept {
  if (current_.inherited()) return;
  stop_.request_stop();
  const auto ending = std::move(following_);
}

void config_follower::fail_waiting() {
  std::unique_lock lock(mutex_);
  auto unanswered = std::exchange(waiting_, {});
  lock.unlock();
  for (auto& done : unanswered) done(error(errc::closed, "config_store", options_.path));
}

// ---- the last-known-good file ---------------------------------------------------------------------------------------

void config_follower::read_file() {
  if (from_servers_) return;
  auto found = read_last_known_good(options_.last_known_good, chroot_of(client_) + options_.path);
  if (!found.has_value()) return report_on_file(found.error());
  if (!*found) return;
  if (const auto good = check(*(*found)->content); !good) return report_problem(client_, good.error());
  shown_ = **std::move(found);
  publish();
}

void config_follower::write_file() {
  const auto store = chroot_of(client_) + options_.path;
  if (const auto conflict = conflict_with_other_store(options_.last_known_good, store)) report_on_file(*conflict);
  const auto kept = write_last_known_good(options_.last_known_good, store, shown_);
  if (!kept) report_on_file(kept.error());
}

void config_follower::report_on_file(const error& problem) {
  if (problem.code() == errc::invalid_argument && std::exchange(reported_foreign_file_, true)) return;
  report_problem(client_, problem);
}

// ---- following ------------------------------------------------------------------------------------------------------

void config_follower::arrive(const node_snapshot& index) {
  const bool fresh = index.state == freshness::fresh;
  const bool changed = index.node && (!index_ || index_->node != index.node || (fresh && index_->state != index.state));
  index_ = index;
  if (!fresh) caught_up_ = load_is_current_ = false;
  if (!fresh || (index.node && !index.node->data.empty())) is_ahead_ = false;
  if (changed) take_index(*index.node);
  load();
  publish();
}

void config_follower::take_index(const node& index) {
  const auto all = parse_index(index.data);
  if (all && all->entries.empty()) {
    wanted_.reset();
    doubted_.reset();
    refused_.reset();
    return;
  }
  const config_version named{.czxid = index.stat.czxid, .entry = all ? all->entries.front() : config_entry()};
  if (all && wanted_ && wanted_->same_as(named.czxid, named.entry)) return doubted_.reset();
  // If the index is older than a generation that this object has published itself, the cache may only be lagging behind that
  // write. Ask the server before going back to the older generation.
  if (all && is_own_ && named.before(shown_.czxid, shown_.entry)) return confirm(named);
  take(named);
  if (!all) refuse(named, error(errc::data_inconsistency, {}, {}, not_a_config_store));
}

void config_follower::take(const config_version& named) {
  wanted_ = config_version{.czxid = named.czxid, .entry = named.entry};
  doubted_.reset();
  refused_.reset();
  is_own_ = false;
}

/// Reads the index again after a write barrier, which rules out a lagging server. If the index is still older than our
/// current generation, the store has really lost generations, for example in a restore. We then accept `older`.
void config_follower::confirm(const config_version& older) {
  doubted_ = older;
  if (std::exchange(confirming_, true)) return;
  handler<node> on_read = [self = shared_from_this(), asked = shown_](const result<node>& index) {
    self->confirming_ = false;
    const auto doubted = std::exchange(self->doubted_, std::nullopt);
    if (!doubted || self->stop_.stop_requested()) return;
    if (!asked.same_as(self->shown_.czxid, self->shown_.entry)) return self->confirm(*doubted);
    const auto all = index ? parse_index(index->data) : std::nullopt;
    if (all && !all->entries.empty() && !asked.same_as(index->stat.czxid, all->entries.front()) &&
        !asked.before(index->stat.czxid, all->entries.front())) {
      self->take(*doubted);
    }
    self->load();
    self->publish();
  };
  const auto found = std::make_shared<node>();
  run_machine(client_, std::make_unique<barrier_read_machine>(options_.path, found),
              handler<node>(on_handlers(client_, std::move(on_read))), {.stop = stop_.get_token()},
              [found](const recipes::verdict&) { return *found; });
}

/// Loads the generation that the index names, unless it is already shown, rejected or being loaded.
void config_follower::load() {
  if (!wanted_ || refused_ || loading_ || stop_.stop_requested()) return;
  if (shown_.same_as(wanted_->czxid, wanted_->entry)) {
    if (!from_servers_) show(shown_);  // The file already had this generation.
    return;
  }
  start_load(*wanted_);
}

void config_follower::start_load(const config_version& named) {
  loading_ = true;
  load_is_current_ = index_ && index_->state == freshness::fresh;
  auto loaded = [self = shared_from_this(), which = named](result<config_content> content) mutable {
    self->gate_.run([self, which = std::move(which), content = std::move(content)]() mutable {
      self->on_loaded(which, std::move(content));
    });
  };
  load_generation(client_, options_.path, named.entry, std::move(loaded), {.stop = stop_.get_token()});
}

void config_follower::on_loaded(const config_version& which, result<config_content> content) {
  loading_ = false;
  if (stop_.stop_requested()) return;
  const bool still_wanted = wanted_ && wanted_->same_as(which.czxid, which.entry);
  // The view counts as stale after this many failed loads in a row, because it cannot keep up with the publications.
  constexpr int most_missed_loads = 3;
  missed_loads_ = content ? 0 : std::min(missed_loads_ + 1, most_missed_loads);
  if (missed_loads_ == most_missed_loads) caught_up_ = false;
  if (still_wanted && !content) {
    if (content.error().code() == errc::no_node && !refused_) return look_again(which);
    if (!refused_) refuse(which, content.error());
    const auto code = content.error().code();
    load_has_failed_ = code != errc::no_auth && code != errc::no_node && code != errc::data_inconsistency;
    retry_later(which);
  } else if (content && (still_wanted || load_is_current_) &&
             !(from_servers_ && shown_.same_as(which.czxid, which.entry))) {
    if (still_wanted) refused_.reset();
    // Show the generation even if it is no longer the newest. Otherwise, if publications arrive faster than they can be
    // loaded, none would ever be shown.
    const auto good = check(*content);
    caught_up_ = caught_up_ || (good && load_is_current_);
    if (good) {
      show({which.czxid, which.entry, std::make_shared<const config_content>(*std::move(content))});
    } else if (still_wanted) {
      refuse(which, good.error());
    } else {
      caught_up_ = false;
    }
  }
  if (!still_wanted) load();
  publish();
}

/// Retries the load after a delay. No event would tell us that one of the generation's znodes was restored or got a new ACL.
/// A large generation gets a longer delay, because all readers of a damaged store repeat the load.
void config_follower::retry_later(const config_version& which) {
  auto due = [self = shared_from_this(), which](const result<void>& waited) {
    if (!waited) return;
    self->gate_.run([self, which] {
      if (self->refused_ && !self->loading_ && self->wanted_ && self->wanted_->same_as(which.czxid, which.entry))
        self->start_load(which);
    });
  };
  constexpr std::size_t bytes_per_second = std::size_t{256} << 10U;
  const auto bytes = std::min(which.entry.bytes, config_limits::most_bytes);
  const std::chrono::seconds pause(std::max<std::size_t>(10, bytes / bytes_per_second));
  zkr::detail::start_wait(client_, pause, std::move(due), {.stop = stop_.get_token()});
}

/// Reads the index, because a load has found one of the generation's znodes missing. If the index no longer has that
/// generation, the index's cache will report the change. Otherwise another client has deleted the znode.
void config_follower::look_again(const config_version& which) {
  auto looked = [self = shared_from_this(), which](const result<node>& index) {
    const auto all = index ? parse_index(index->data) : std::nullopt;
    const bool still_named = all && all->current() == which.entry.generation && index->stat.czxid == which.czxid;
    const bool still_wanted = self->wanted_ && self->wanted_->same_as(which.czxid, which.entry);
    if (!still_named || !still_wanted || self->refused_) return;
    self->refuse(which,
                 error(errc::data_inconsistency, {}, {}, "another client deleted the znodes that hold its content"));
    self->retry_later(which);
    self->publish();
  };
  operations(client_).async_get(options_.path, std::move(looked), {}, {.stop = stop_.get_token()});
}

void config_follower::refuse(const config_version& which, const error& why) {
  auto text = which.entry.generation == 0 ? std::string() : "generation " + std::to_string(which.entry.generation);
  if (!text.empty() && !why.detail().empty()) text += ": ";
  load_has_failed_ = false;
  refused_.emplace(why.code(), "config_store", options_.path, text + why.detail());
  report_problem(client_, *refused_);
}

result<void> config_follower::check(const config_content& what) {
  if (!*validate_) return {};
  auto good = [this, &what]() -> result<void> {
    try {
      return (*validate_)(what);
    } catch (...) {  // A publication that runs the validator must still get a result.
      return error(errc::invalid_argument, {}, {}, "the validator threw an exception");
    }
  }();
  if (good) return good;
  return error(good.error().code(), "config_store", options_.path, zkr::detail::explanation(good.error()));
}

void config_follower::show(config_version what) {
  shown_ = std::move(what);
  from_servers_ = true;
  load_is_current_ = false;
  if (!options_.last_known_good.empty()) write_file();
}

void config_follower::show_published(config_version what) {
  if (stop_.stop_requested()) return;
  if (from_servers_ && shown_.same_as(what.czxid, what.entry)) return;
  if (from_servers_ && !shown_.before(what.czxid, what.entry)) return is_own_ ? confirm(what) : void();
  if (!wanted_ || wanted_->before(what.czxid, what.entry)) take(what);
  is_own_ = true;
  is_ahead_ = !index_ || !index_->node || index_->node->data.empty();
  show(std::move(what));
  publish();
}

// ---- notifying ------------------------------------------------------------------------------------------------------

void config_follower::publish() {
  const auto before = current();
  const bool fresh = index_ && index_->state == freshness::fresh;
  const bool settled = !doubted_ && (!wanted_ || refused_ || shown_.same_as(wanted_->czxid, wanted_->entry));
  caught_up_ = fresh && (caught_up_ || settled);
  config_view next{.generation = shown_.entry.generation, .content = shown_.content};
  next.from = from_servers_                 ? config_view::source::servers
              : shown_.entry.generation > 0 ? config_view::source::file
                                            : config_view::source::nowhere;
  const bool missing = fresh && (!index_->node || index_->node->data.empty());
  const bool ours_is_later =
      is_ahead_ && index_ &&  // the cache has not yet seen this store's publication
      (index_->as_of < shown_.czxid || (index_->node && index_->node->stat.czxid == shown_.czxid));
  if (index_ && index_->problem) {
    next.problem = index_->problem;
  } else if (missing && !ours_is_later) {
    next.problem = error(errc::no_node, "config_store", options_.path, "no configuration has been published");
  } else {
    next.problem = refused_;
  }
  const bool shows_the_file = next.from == config_view::source::file;
  if (caught_up_ && !shows_the_file && !(refused_ && load_has_failed_)) next.state = freshness::fresh;

  const auto code = [](const config_view& of) { return of.problem ? of.problem->code() : errc::ok; };
  const bool same = next.generation == before->generation && next.content == before->content &&
                    next.from == before->from && next.state == before->state && code(next) == code(*before);
  std::vector<handler<void>> answered;
  {
    const std::scoped_lock lock(mutex_);
    if (!same) current_.store(std::make_shared<const config_view>(next));
    known_ = known_ || caught_up_ || next.problem;
    if (known_) answered.swap(waiting_);
  }
  for (auto& done : answered) done(verdict());
  if (!same) current_.notify();
}

subscription config_follower::observe(unique_function<void(const config_view&)> handler) {
  return current_.subscribe(handlers_, std::move(handler));
}

result<void> config_follower::verdict() const {
  const auto now = current();
  if (now->generation > 0 || !now->problem) return {};
  return *now->problem;
}

void config_follower::await(handler<void> done) {
  {
    const std::scoped_lock lock(mutex_);
    if (!known_ && !stop_.stop_requested()) {
      waiting_.push_back(std::move(done));
      return;
    }
  }
  done(stop_.stop_requested() ? error(errc::closed, "config_store", options_.path) : verdict());
}

}  // namespace zkr::recipes
