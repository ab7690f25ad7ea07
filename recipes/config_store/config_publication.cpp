#include "recipes/config_store/config_publication.hpp"

#include <algorithm>

#include "kit/acl_inheritance.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/config_store/index_recovery.hpp"
#include "recipes/config_store/load_machine.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/tree.hpp"

namespace zkr::recipes {
namespace {

config_content with_changes(config_content content, const config_changes& changes) {
  for (const auto& [key, value] : changes) {
    if (value) {
      content.insert_or_assign(key, *value);
    } else {
      content.erase(key);
    }
  }
  return content;
}

std::vector<std::string> cut(const std::string& text, std::size_t size) {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at < text.size(); at += size) parts.push_back(text.substr(at, size));
  if (parts.empty()) parts.emplace_back();
  return parts;
}

}  // namespace

void config_publication::run(call_options wait) {
  if (!wait.timeout) wait.timeout = default_timeout;
  timeout_ = *wait.timeout;
  // Only the pending step owns the publication, so an executor that discards the step frees both.
  auto finished = [weak = weak_from_this()](const result<void>& why) {
    if (const auto self = weak.lock(); self && !why)
      run_handler(self->of_->client(), [self, why] { self->finish(why); });
  };
  limit(of_->client(), "config_store", std::move(finished), wait, [self = shared_from_this()](handler<void> ended) {
    run_handler(self->of_->client(), [self, ended = std::move(ended)]() mutable {
      if (self->over_) return;
      self->ended_ = std::move(ended);
      if (auto why = self->of_->why_refused()) return self->end(*std::move(why));
      self->read_index();
    });
  });
}

// ---- what there is --------------------------------------------------------------------------------------------------

/// Also reads the store's ACL if the options have none. The two requests share a round trip.
void config_publication::read_index() {
  struct replies {
    std::optional<result<node>> index;
    std::optional<result<acl_list>> acl;
  };
  const auto both = std::make_shared<replies>();
  if (!of_->options().acl.empty()) both->acl.emplace(of_->options().acl);
  const bool has_acl = both->acl.has_value();
  const auto proceed = [self = shared_from_this(), both] {
    if (both->index && both->acl) self->on_read(*both->index, *both->acl);
  };
  operations client(of_->client());
  client.async_get(
      path(),
      [both, proceed](result<node> index) {
        both->index.emplace(std::move(index));
        proceed();
      },
      {}, step_options());
  if (has_acl) return;
  client.async_get_acl(
      path(),
      [both, proceed](result<node_acl> read) {
        both->acl.emplace(read ? result<acl_list>(std::move(read->acl)) : read.error());
        proceed();
      },
      step_options());
}

void config_publication::on_read(const result<node>& index, const result<acl_list>& acl) {
  if (over_) return;
  if (!index || !acl) return on_unread(index ? acl.error() : index.error());
  if (auto chosen = of_->options().acl.empty() ? zkr::detail::acl_for_readers(*acl) : std::optional(*acl)) {
    acl_ = *std::move(chosen);
    return on_index(*index);
  }
  auto identified = [self = shared_from_this(), index = *index, acl = *acl](const result<std::vector<identity>>& own) {
    if (self->over_) return;
    if (!own && own.error().code() != errc::unsupported) return self->on_unread(own.error());
    auto chosen = own ? zkr::detail::acl_for_readers(acl, *own) : std::nullopt;
    if (!chosen) {
      return self->end(self->failure(errc::no_auth,
                                     "copying the store's ACL to a new generation requires ADMIN permission; get that "
                                     "permission, or give the ACL in the option acl"));
    }
    self->acl_ = *std::move(chosen);
    self->on_index(index);
  };
  operations(of_->client()).async_who_am_i(std::move(identified), step_options());
}

void config_publication::on_unread(const error& why) {
  if (why.code() == errc::no_node) return create();
  if (goes_on_after(why.code())) return read_index();
  end(failure(why.code(), why.detail()));
}

void config_publication::on_index(const node& index) {
  auto known = std::exchange(index_, {});
  const bool is_unchanged = std::exchange(stat_, index.stat).mzxid == index.stat.mzxid;
  auto intact = intact_index(index);
  is_intact_ = intact.has_value();
  if (intact) return on_history(*std::move(intact));
  // A second recovery could take the pieces of this repair's first attempt for a generation.
  if (is_unchanged && known.current() != 0) return on_history(std::move(known));
  auto recovered = [self = shared_from_this()](result<config_index> all) {
    run_handler(self->of_->client(), [self, all = std::move(all)]() mutable {
      if (self->over_) return;
      if (!all) return self->on_unread(all.error());
      // Changes need the current content, and only the caller can tell which generation that was.
      if (all->current() != 0 && std::holds_alternative<config_changes>(self->what_))
        return self->end(overwritten_index(self->path(), *all));
      self->on_history(*std::move(all));
    });
  };
  recover_index(of_->client(), path(), index, std::move(recovered), step_options());
}

void config_publication::on_history(config_index all) {
  index_ = std::move(all);
  if (expected_ && *expected_ != index_.current()) {
    if (*expected_ > index_.current() && !std::exchange(has_synced_, true)) {  // this server may be lagging
      operations(of_->client()).async_sync(path(), nullptr, step_options());
      return read_index();
    }
    return end(failure(errc::bad_version, "the current generation is " + std::to_string(index_.current())));
  }
  current_.clear();
  if (index_.current() == 0) return on_current(config_content());
  const auto* shown = of_->shown();
  if (shown != nullptr && shown->same_as(stat_.czxid, index_.entries.front())) return on_current(*shown->content);
  load(index_.current(), &config_publication::on_current);
}

/// What was only read in a session that was lost is read again in the next, where one follows: the deadline is the caller's.
bool config_publication::goes_on_after(errc problem) {
  if (problem != errc::session_lost) return false;
  // The same failure in the same state shows that no session follows, or that the client is pinned to the lost one.
  const auto now = of_->client().session();
  const std::pair state(now.generation, now.state == session_state::lost);
  return std::exchange(lost_in_, state) != state;
}

void config_publication::create() {
  auto made = [self = shared_from_this()](const result<created>& how) {
    if (self->over_) return;
    const auto code = how ? errc::ok : how.error().code();
    const bool may_be_there = code == errc::ok || code == errc::node_exists || code == errc::connection_loss ||
                              code == errc::session_moved || code == errc::session_lost;
    if (!may_be_there) return self->end(self->failure(code, how.error().detail()));
    self->read_index();
  };
  const auto& options = of_->options();
  // Late copy: It can only recreate a deleted store, as any publisher would.
  async_create_with_parents(of_->client(), path(), {}, {.acl = options.acl}, {.acl = options.parent_acl},
                            std::move(made), step_options());
}

void config_publication::load(std::uint64_t generation, next_step then) {
  const auto* const entry = index_.find(generation);
  if (entry == nullptr) {
    return end(failure(errc::no_node, "generation " + std::to_string(generation) + " is not in the store's history"));
  }
  auto loaded = [self = shared_from_this(), then, uuid = entry->uuid](result<config_content> content) mutable {
    run_handler(self->of_->client(), [self, then, uuid = std::move(uuid), content = std::move(content)]() mutable {
      if (self->over_) return;
      if (content) return (self.get()->*then)(*std::move(content));
      const auto& why = content.error();
      if (self->goes_on_after(why.code())) return self->read_index();
      if (why.code() == errc::data_inconsistency) return self->on_damaged(then, why.detail());
      if (why.code() == errc::no_auth) {
        if (!self->needs_content(then)) return self->on_current(config_content());
        return self->end(self->failure(errc::no_auth,
                                       "this client may read the store's znode, but not the generation; "
                                       "change the ACL of the whole tree, or replace the whole configuration"));
      }
      if (why.code() != errc::no_node) return self->end(self->failure(why.code(), why.detail()));
      // It is history by now, unless somebody removed its parts: then a second look finds the same.
      if (std::exchange(self->missing_, uuid) != uuid) return self->read_index();
      self->on_damaged(then, "another client deleted the znodes that hold a generation's content");
    });
  };
  load_generation(of_->client(), path(), *entry, std::move(loaded), step_options());
}

/// Only a publication of changes needs the current content, so the other two can repair a store.
bool config_publication::needs_content(next_step then) const {
  return then != &config_publication::on_current || std::holds_alternative<config_changes>(what_);
}

void config_publication::on_damaged(next_step then, const std::string& how) {
  if (!needs_content(then)) return on_current(config_content());
  if (then != &config_publication::on_current) return end(failure(errc::data_inconsistency, how));
  end(failure(errc::data_inconsistency, how + "; replace the whole configuration, or roll back to another generation"));
}

// ---- what is to be --------------------------------------------------------------------------------------------------

void config_publication::on_current(config_content current) {
  current_ = std::move(current);
  if (const auto* changes = std::get_if<config_changes>(&what_)) return offer(with_changes(current_, *changes));
  if (const auto* whole = std::get_if<config_content>(&what_)) return offer(*whole);
  load(std::get<std::uint64_t>(what_), &config_publication::offer);
}

std::size_t config_publication::history_length() const {
  return of_->options().history.value_or(
      std::clamp(index_.entries.size(), config_limits::least_default_history, config_limits::most_history));
}

void config_publication::offer(config_content next) {
  for (const auto& [key, value] : next) {
    if (!is_config_key(key)) return end(failure(errc::invalid_argument, no_config_key));
  }
  if (format_config(next).size() > config_limits::most_bytes)
    return end(failure(errc::too_large, "the configuration is larger than the limit of 64 MiB"));
  if (auto good = of_->check(next); !good) return end(std::move(good).error());
  const bool keeps_history = index_.entries.size() <= history_length();
  if (is_intact_ && index_.current() != 0 && keeps_history && next == current_) return skip_unless_damaged();
  switch_to(std::move(next));
}

/// The current content may come from this store's snapshot, which does not show that a piece was deleted or overwritten.
void config_publication::skip_unless_damaged() {
  handler<config_content> loaded = [self = shared_from_this()](const result<config_content>& stored) {
    if (self->over_) return;
    if (stored && *stored == self->current_) return self->skip_unless_outdated();
    self->switch_to(self->current_);
  };
  load_generation(of_->client(), path(), index_.entries.front(), on_handlers(of_->client(), std::move(loaded)),
                  step_options());
}

/// No write checks the index's version here, and the index may have come from a lagging server.
void config_publication::skip_unless_outdated() {
  handler<node> on_read = [self = shared_from_this()](const result<node>& index) {
    if (self->over_) return;
    if (!index) return self->on_unread(index.error());
    if (index->stat.mzxid != self->stat_.mzxid) return self->read_index();
    const auto& entry = self->index_.entries.front();
    self->of_->show_published(
        {self->stat_.czxid, entry, std::make_shared<const config_content>(std::move(self->current_))});
    self->end(config_published{entry.generation, {}});
  };
  const auto found = std::make_shared<node>();
  run_machine(of_->client(), std::make_unique<fenced_read_machine>(path(), found),
              handler<node>(on_handlers(of_->client(), std::move(on_read))), step_options(),
              [found](const verdict&) { return *found; });
}

void config_publication::switch_to(config_content next) {
  const auto text = format_config(next);
  progress_ = std::make_shared<publish_progress>();
  offering_ = true;
  const auto& options = of_->options();
  auto machine = std::make_unique<publish_machine>(publish_settings{.path = path(),
                                                                    .seen = index_,
                                                                    .seen_stat = stat_,
                                                                    .parts = cut(text, options.part_bytes),
                                                                    .history = history_length(),
                                                                    .acl = acl_},
                                                   progress_, keep_open(of_->client()));
  auto offered = [self = shared_from_this(), next = std::move(next)](const result<void>& how) mutable {
    auto failed = how ? std::nullopt : std::optional(how.error());
    run_handler(self->of_->client(), [self, next = std::move(next), failed = std::move(failed)]() mutable {
      self->on_offered(std::move(next), std::move(failed));
    });
  };
  auto unless_beaten = [path = path()](const verdict& end) {
    return end.said.what == publish_machine::emit_beaten ? error(errc::bad_version, "config_store", path)
                                                         : result<void>();
  };
  run_machine(of_->client(), std::move(machine), std::move(offered), step_options(), std::move(unless_beaten));
}

void config_publication::on_offered(config_content next, std::optional<error> failed) {
  offering_ = false;
  if (!failed) {
    const auto generation = progress_->entry.generation;
    auto changes = diff(current_, next);
    of_->show_published({stat_.czxid, progress_->entry, std::make_shared<const config_content>(std::move(next))});
    return end(config_published{generation, std::move(changes)});
  }
  const bool unknown = failed->outcome() == outcome::unknown;
  if (gave_up_) {
    error own(gave_up_->code(), "config_store", path());
    if (unknown) own.set_sent(outcome::unknown);
    return end(std::move(own));
  }
  const bool beaten = failed->code() == errc::bad_version && !expected_;
  const bool lost = failed->code() == errc::connection_loss || failed->code() == errc::session_lost;
  if (!unknown && (beaten || lost)) return read_index();
  end(*std::move(failed));
}

// ---- the end --------------------------------------------------------------------------------------------------------

void config_publication::end(result<config_published> how) {
  outcome_.emplace(std::move(how));
  if (gave_up_) return finish({});
  if (auto ended = std::exchange(ended_, nullptr)) ended({});
  run_handler(of_->client(), [self = shared_from_this()] { self->finish({}); });
}

void config_publication::finish(const result<void>& why) {
  if (over_) return;
  if (!why && !outcome_) {
    stop_.request_stop();
    if (offering_) {  // it says in a moment whether anything was sent
      gave_up_ = why.error();
      return;
    }
    outcome_.emplace(failure(why.error().code(), why.error().detail()));
  }
  over_ = true;
  ended_ = nullptr;
  if (auto done = std::exchange(done_, nullptr)) done(*std::move(outcome_));
}

error config_publication::failure(errc code, std::string detail) const {
  return error(code, "config_store", path(), std::move(detail));
}

}  // namespace zkr::recipes
