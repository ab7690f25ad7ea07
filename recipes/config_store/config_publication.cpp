#include "recipes/config_store/config_publication.hpp"

#include <algorithm>

#include "kit/acl_inheritance.hpp"
#include "recipes/config_store/index_recovery.hpp"
#include "recipes/config_store/load_machine.hpp"
#include "zkrecipes/recipes/kit/helpers.hpp"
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

void config_publication::begin() {
  if (auto why = of_->why_refused()) return end(*std::move(why));
  attempt();
}

void config_publication::attempt() {
  sleep(of_->races()->next_pause(limit()), [this] { read_index(); });
}

// ---- reading the current state --------------------------------------------------------------------------------------

/// Reads the index, and in the same round trip the store's ACL if the options have none.
void config_publication::read_index() {
  struct replies {
    std::optional<result<node>> index;
    std::optional<result<acl_list>> acl;
  };
  const auto both = std::make_shared<replies>();
  if (!of_->options().acl.empty()) both->acl.emplace(of_->options().acl);
  const bool has_acl = both->acl.has_value();
  began_ = clock_now(steps());
  const auto proceed = [this, both] {
    if (both->index && both->acl) on_read(*both->index, *both->acl);
  };
  read<node>([this](auto done) { steps().async_get(path(), std::move(done), {}, remaining()); },
             [both, proceed](result<node> index) {
               both->index.emplace(std::move(index));
               proceed();
             });
  if (has_acl) return;
  read<node_acl>([this](auto done) { steps().async_get_acl(path(), std::move(done), remaining()); },
                 [both, proceed](result<node_acl> found) {
                   both->acl.emplace(found ? result<acl_list>(std::move(found->acl)) : found.error());
                   proceed();
                 });
}

void config_publication::on_read(const result<node>& index, const result<acl_list>& acl) {
  if (!index || !acl) return on_unread(index ? acl.error() : index.error());
  if (!of_->options().acl.empty()) {
    acl_ = *acl;
    return on_index(*index);
  }
  if (zkr::detail::can_be_copied(*acl)) return inherit_acl(*index, *acl, {});
  auto identified = [this, index = *index, acl = *acl](const result<std::vector<identity>>& own) {
    if (!own && own.error().code() != errc::unsupported) return on_unread(own.error());
    inherit_acl(index, acl, own.value_or(std::vector<identity>()));
  };
  read<std::vector<identity>>([this](auto done) { steps().async_who_am_i(std::move(done), remaining()); },
                              std::move(identified));
}

void config_publication::inherit_acl(const node& index, const acl_list& acl, const std::vector<identity>& own) {
  using zkr::detail::public_permissions;
  const bool is_open = zkr::detail::exposes_children(public_permissions(acl));
  const auto whole = zkr::detail::whole_acl(acl, own);
  if (!whole && !is_open) {
    return end(failure(errc::no_auth,
                       "copying the store's ACL to a new generation requires ADMIN permission; get that "
                       "permission, or give the ACL in the option acl"));
  }
  acl_ = whole.value_or(open_acl());
  const auto setting = zkr::detail::acl_or_default(steps(), {});
  if (is_open && !setting.empty() && (public_permissions(acl_) & ~public_permissions(setting)) != 0) {
    return end(failure(errc::invalid_argument,
                       "the store is open to every client, although this client's default_acl is not; protect the "
                       "store with zkr acl set -r, or set the option acl to open_acl() to keep it open"));
  }
  on_index(index);
}

void config_publication::on_unread(const error& why) {
  if (why.code() == errc::no_node) return create();
  if (can_continue_after(why.code())) return read_index();
  end(failure(why.code(), why.detail()));
}

void config_publication::on_index(const node& index) {
  auto known = std::exchange(index_, {});
  const bool is_unchanged = std::exchange(stat_, index.stat).mzxid == index.stat.mzxid;
  auto intact = intact_index(index);
  is_intact_ = intact.has_value();
  if (intact) return on_history(*std::move(intact));
  // Reuse the recovered index. A second recovery could mistake the znodes of our first attempt for a published generation.
  if (is_unchanged && known.current() != 0) return on_history(std::move(known));
  auto recovered = machine_step<config_index>([this](result<config_index> all) {
    if (!all) return on_unread(all.error());
    // A config_changes needs the current content as its base. But the index was overwritten, so only the caller can tell
    // which of the recovered generations was current.
    if (all->current() != 0 && std::holds_alternative<config_changes>(what_))
      return end(overwritten_index(path(), *all));
    on_history(*std::move(all));
  });
  recover_index(steps(), path(), index, std::move(recovered), remaining());
}

void config_publication::on_history(config_index all) {
  index_ = std::move(all);
  if (expected_ && *expected_ != index_.current()) {
    if (*expected_ > index_.current() && !std::exchange(has_synced_, true)) {  // this server may be lagging
      steps().async_sync(path(), nullptr, remaining());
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

/// Whether to retry a read that failed because the session was lost. It is retried in the next session, if one follows,
/// until the caller's deadline.
bool config_publication::can_continue_after(errc problem) {
  if (problem != errc::session_lost) return false;
  // Retry only if the session has changed since the last such failure. Otherwise either no new session will follow, or this
  // handle is pinned to the lost session.
  const auto now = steps().session();
  const std::pair state(now.generation, now.state == session_state::lost);
  return std::exchange(lost_in_, state) != state;
}

void config_publication::create() {
  auto made = [this](const result<created>& how) {
    const auto code = how ? errc::ok : how.error().code();
    const bool may_be_there =
        code == errc::ok || code == errc::node_exists || zkr::detail::is_temporary(code) || code == errc::session_lost;
    if (!may_be_there) return end(failure(code, how.error().detail()));
    read_index();
  };
  const auto& options = of_->options();
  // Late copy: It can only recreate a deleted store, as any publisher would.
  async_create_with_parents(steps(), path(), {}, {.acl = options.acl}, {.acl = options.parent_acl}, step<created>(made),
                            remaining());
}

void config_publication::load(std::uint64_t generation, next_step then) {
  const auto* const entry = index_.find(generation);
  if (entry == nullptr) {
    return end(failure(errc::no_node, "generation " + std::to_string(generation) + " is not in the store's history"));
  }
  auto loaded = machine_step<config_content>([this, then, uuid = entry->uuid](result<config_content> content) {
    if (content) return (this->*then)(*std::move(content));
    const auto& why = content.error();
    if (can_continue_after(why.code())) return read_index();
    if (why.code() == errc::data_inconsistency) return on_damaged(then, why.detail());
    if (why.code() == errc::no_auth && needs_content(then)) {
      return end(failure(errc::no_auth,
                         "this client may read the store's znode, but not the generation; "
                         "change the ACL of the whole tree, or replace the whole configuration"));
    }
    if (why.code() == errc::no_auth) return on_current(config_content());
    if (why.code() != errc::no_node) return end(failure(why.code(), why.detail()));
    // The generation has probably left the history. If a second read finds the same one, another client has deleted its
    // parts.
    if (std::exchange(missing_, uuid) != uuid) return read_index();
    on_damaged(then, "another client deleted the znodes that hold a generation's content");
  });
  load_generation(steps(), path(), *entry, std::move(loaded), remaining());
}

/// Only config_changes need the current content. So a replacement or a rollback can repair a damaged store.
bool config_publication::needs_content(next_step then) const {
  return then != &config_publication::on_current || std::holds_alternative<config_changes>(what_);
}

void config_publication::on_damaged(next_step then, const std::string& how) {
  if (!needs_content(then)) return on_current(config_content());
  if (then != &config_publication::on_current) return end(failure(errc::data_inconsistency, how));
  end(failure(errc::data_inconsistency, how + "; replace the whole configuration, or roll back to another generation"));
}

// ---- publishing the new content -------------------------------------------------------------------------------------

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

/// Skips a publication that changes nothing, unless the stored generation is damaged. This function reads the generation
/// again, because our cached copy does not show whether one of its znodes was deleted or overwritten.
void config_publication::skip_unless_damaged() {
  auto loaded = [this](const result<config_content>& stored) {
    if (stored && *stored == current_) return skip_unless_outdated();
    switch_to(current_);
  };
  load_generation(steps(), path(), index_.entries.front(), machine_step<config_content>(loaded), remaining());
}

/// Reads the index again before a publication is skipped. The first read may have come from a lagging server, and a skipped
/// publication has no write that would check the version.
void config_publication::skip_unless_outdated() {
  auto confirmed = [this](const result<node>& index) {
    if (!index) return on_unread(index.error());
    if (index->stat.mzxid != stat_.mzxid) return read_index();
    const auto& entry = index_.entries.front();
    of_->show_published({stat_.czxid, entry, std::make_shared<const config_content>(std::move(current_))});
    end(config_published{entry.generation, {}});
  };
  const auto found = std::make_shared<node>();
  run_machine(steps(), std::make_unique<barrier_read_machine>(path(), found), machine_step<node>(confirmed),
              remaining(), [found](const verdict&) { return *found; });
}

void config_publication::switch_to(config_content next) {
  if (const auto why = limit().why_ended()) return end(failure(*why));
  const auto text = format_config(next);
  progress_ = std::make_shared<publish_progress>();
  const auto& options = of_->options();
  auto machine = std::make_unique<publish_machine>(publish_settings{.path = path(),
                                                                    .seen = index_,
                                                                    .seen_stat = stat_,
                                                                    .parts = cut(text, options.part_bytes),
                                                                    .history = history_length(),
                                                                    .acl = acl_},
                                                   progress_, keep_open(steps()));
  auto offered = machine_step<void>(
      [this, next = std::move(next)](const result<void>& how) mutable { on_offered(std::move(next), how); });
  // Back off after seeing another publisher, as after a conflict. Otherwise a store that publishes continuously would always
  // win, because the other publishers first have to load its generation.
  auto on_rival = [races = of_->races(), began = began_](const emit_action& /*notice*/) { races->note_lost(began); };
  auto unless_beaten = [path = path()](const verdict& end) {
    return end.said.what == publish_machine::emit_beaten ? error(errc::bad_version, "config_store", path)
                                                         : result<void>();
  };
  run_machine(steps(), std::move(machine), std::move(offered), remaining(), std::move(unless_beaten),
              std::move(on_rival));
}

void config_publication::on_offered(config_content next, const result<void>& how) {
  if (how) {
    of_->races()->note_won();
    const auto generation = progress_->entry.generation;
    auto changes = diff(current_, next);
    of_->show_published({stat_.czxid, progress_->entry, std::make_shared<const config_content>(std::move(next))});
    return end(config_published{generation, std::move(changes)});
  }
  const auto code = how.error().code();
  if (how.error().outcome() == outcome::unknown) return end(how.error());
  if (code == errc::bad_version && !expected_) {
    of_->races()->note_lost(began_);
    return attempt();
  }
  if (zkr::detail::is_temporary(code) || code == errc::session_lost) return read_index();
  end(how.error());
}

error config_publication::failure(errc code, std::string detail) const {
  return error(code, "config_store", path(), std::move(detail));
}

}  // namespace zkr::recipes
