#include "recipes/partition_group/planner_machine.hpp"

#include <set>
#include <utility>

#include "core/either_stop.hpp"
#include "recipes/common/terms.hpp"
#include "recipes/partition_group/group_machine.hpp"
#include "recipes/partition_group/planner.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/leader_election.hpp"
#include "zkrecipes/recipes/run_machine.hpp"
#include "zkrecipes/timer.hpp"

namespace zkr::recipes::partitions {
namespace {

/// Maintains the plan during one term. Each round reads what has changed, plans once, and writes the plans that differ.
class planner_machine final : public group_machine {
 public:
  planner_machine(const std::string& root, acl_list acl, leadership term)
      : group_machine(root), acl_(std::move(acl)), term_(std::move(term)) {}

 private:
  static constexpr std::size_t most_reads = 256;
  static constexpr std::size_t most_write_bytes = std::size_t{64} * 1024;

  struct stored_plan {
    member_plan plan;
    std::int32_t version = 0;
    /// A planner with another ACL has created the znode, so this planner deletes and recreates it.
    bool is_foreign = false;
  };
  struct absence {
    tag timer = 0;
    bool over = false;
  };

  void begin() override { begin_jobs(); }
  void on_session_over() override { end(); }
  void on_end() override { term_ = {}; }

  /// Reads everything again, because the server may have been restored from a backup, which no watch reports.
  void on_reconnected() override {
    enter("reading_again");
    config_node_ = member_list_ = drained_list_ = {};
    members_.clear();
    unread_.clear();
    reading_ = 0;
    plans_loaded_ = listed_ = false;
    begin_jobs();
  }

  bool start_job() override {
    if (!plans_loaded_) {
      load_plans();
    } else if (!unwritten_.empty()) {
      write_plans();
    } else if (config_node_.stale) {
      read_config();
    } else if (drained_list_.stale) {
      list_drained();
    } else if (!unread_.empty()) {
      read_members();
    } else if (member_list_.stale && !(listed_ && changed_)) {  // a stream of joins must not delay the plan forever
      list_members();
    } else if (std::exchange(changed_, false) && config_) {
      plan(*config_);
      return start_job();
    } else {
      return member_list_.stale && start_job();
    }
    return true;
  }

  // ---- reading ----

  void load_plans() {
    ask(list_children{paths() / "plan"}, [this](settled<child_list> found) {
      if (!found) return retry_later(found.error());
      plans_.clear();
      unwritten_.clear();
      load_some(found->names);
    });
  }

  void load_some(std::vector<std::string> ids) {
    if (ids.empty()) {
      plans_loaded_ = changed_ = true;
      write_was_forbidden_ = false;
      return job_done();
    }
    std::vector<std::string> some;
    for (; !ids.empty() && some.size() < most_reads; ids.pop_back()) some.push_back(paths().of("plan", ids.back()));
    auto take = [this, some, ids](std::vector<std::optional<node>>& found) {
      for (std::size_t i = 0; i < some.size(); ++i) {
        if (const auto& one = found[i])
          plans_[std::string(node_name(some[i]))] = {parse_plan(one->data), one->stat.version, write_was_forbidden_};
      }
      load_some(ids);
    };
    read_all(
        some, std::move(take), [] {},
        [this, some](std::size_t index, const error& /*why*/) {
          plans_[std::string(node_name(some[index]))].is_foreign = true;
          return true;
        });
  }

  void read_config() {
    follow(paths() / "config", config_node_, [this](const node* found) {
      const auto config = found != nullptr ? parse_config(found->data, path()) : no_group(path());
      config_ = config ? std::optional(*config) : std::nullopt;
      if (!config) report(config.error());
      changed_ = true;
      job_done();
    });
  }

  void list_drained() {
    follow_children(paths() / "drained", drained_list_, [this](const child_list& found) {
      drained_ = {found.names.begin(), found.names.end()};
      changed_ = true;
      job_done();
    });
  }

  /// Finds new members. Each known member's own watch reports that it has left.
  void list_members() {
    follow_children(paths() / "members", member_list_, [this](const child_list& found) {
      for (const auto& id : found.names) {
        if (!members_.contains(id)) unread_.insert(id);
      }
      listed_ = true;
      job_done();
    });
  }

  void read_members() {
    for (; !unread_.empty() && reading_ < most_reads; ++reading_) {
      const auto id = std::move(unread_.extract(unread_.begin()).value());
      auto on_read = [this, id](settled<node> found) {
        members_.erase(id);
        if (found) members_[id] = parse_terms(found->data);
        if (!found && !found.is(errc::no_node)) report(found.error());
        changed_ = true;
        if (--reading_ == 0) job_done();
      };
      ask(read_node{paths().of("members", id), true}, std::move(on_read), [this, id] {
        unread_.insert(id);
        proceed();
      });
    }
  }

  // ---- planning ----

  /// Returns true while the partitions of a member that has left stay reserved. The first call starts the grace period.
  bool is_reserved(const std::string& id, const member_terms& terms) {
    if (terms.grace_ms == 0 || terms.draining || drained_.contains(id)) return false;
    auto& away = absences_[id];
    if (away.timer == 0) {
      away.timer = after(
          std::chrono::milliseconds(terms.grace_ms),
          [this, id] {
            absences_[id].over = changed_ = true;
            proceed();
          },
          lasting::session);
    }
    return !away.over;
  }

  void plan(const group_config& config) {
    listed_ = false;
    std::erase_if(absences_, [this](const auto& away) {
      const bool ends = members_.contains(away.first) || !plans_.contains(away.first);
      if (ends) stop(away.second.timer);
      return ends;
    });
    std::vector<std::string> ids;
    std::vector<planned_member> input;
    for (const auto& [id, terms] : members_) {
      const auto known = plans_.find(id);
      ids.push_back(id);
      auto& one = input.emplace_back(planned_member{known != plans_.end() ? known->second.plan : member_plan()});
      one.plan.terms = terms;
      one.plan.terms.draining = terms.draining || drained_.contains(id);
    }
    for (const auto& [id, known] : plans_) {
      if (members_.contains(id)) continue;
      if (is_reserved(id, known.plan.terms)) {
        ids.push_back(id);
        input.push_back({known.plan, true});
      } else {
        unwritten_[id] = std::nullopt;
      }
    }
    auto next = next_plan(config, std::move(input));
    for (std::size_t i = 0; i < ids.size(); ++i) {
      const auto known = plans_.find(ids[i]);
      if (known == plans_.end() || known->second.is_foreign || known->second.plan != next[i].plan) {
        unwritten_[ids[i]] = std::move(next[i].plan);
      }
    }
  }

  void write_plans() {
    transaction writes;
    writes.only_while(term_);
    for (std::size_t bytes = 0; !unwritten_.empty() && bytes < most_write_bytes;) {
      auto entry = unwritten_.extract(unwritten_.begin());
      const auto& id = entry.key();
      auto& next = entry.mapped();
      auto at = paths().of("plan", id);
      auto data = next ? to_text(*next) : std::string();
      bytes += at.size() + data.size();
      // plans_ is updated before the write succeeds. After any failure, the planner loads the plans again.
      const auto [known, is_new] = plans_.try_emplace(id);
      auto& stored = known->second;
      // The writes need no version check, because only the planner writes plans. The transaction checks the planner's
      // election znode, so it also fails if the group has been deleted and recreated.
      if (!next || stored.is_foreign) writes.remove(at);
      if (!next) {
        plans_.erase(known);
      } else if (is_new || stored.is_foreign) {
        writes.create(std::move(at), std::move(data), {.acl = acl_});
        stored = {*std::move(next)};
      } else {
        set_at(writes, std::move(at), std::move(data), stored.version);
        stored = {*std::move(next), version_after(stored.version)};
      }
    }
    auto on_written = [this](settled<committed> done) {
      if (done) return job_done();
      if (done.is(errc::ownership_lost)) return end();
      plans_loaded_ = false;
      write_was_forbidden_ = done.is(errc::no_auth);
      retry_later(done.error());
    };
    const auto rule = late_copy::accepted("It needs the planner's term, and the planner resigns after a lost reply.");
    const auto resign = [this] { fail(own_error(errc::connection_loss).set_sent(outcome::unknown)); };
    send_write(commit{std::move(writes)}, rule, on_written, resign);
  }

  const acl_list acl_;
  leadership term_;
  followed config_node_;
  followed member_list_;
  followed drained_list_;
  std::optional<group_config> config_;
  std::map<std::string, member_terms> members_;
  std::set<std::string> unread_;
  std::set<std::string> drained_;
  std::map<std::string, stored_plan> plans_;
  std::map<std::string, std::optional<member_plan>> unwritten_;  ///< An empty entry deletes the plan.
  std::map<std::string, absence> absences_;
  std::size_t reading_ = 0;
  bool plans_loaded_ = false;
  /// A write has failed with no_auth. The planner therefore deletes and recreates the plan znodes that it loads next.
  bool write_was_forbidden_ = false;
  bool changed_ = false;
  bool listed_ = false;  ///< The members have been listed since the last plan.
};

}  // namespace

void run_planner(const operations& client, const std::string& root, const std::string& id, const acl_list& acl,
                 const std::stop_token& stop, const std::function<void(const error&)>& on_failure) {
  auto lead = [client, root, acl, stop](leadership term) {
    // End the planner when either `stop` or at_risk() fires. `stop` also triggers at_risk(), but later and on another
    // thread. With at_risk() alone, the planner might still be the leader after the member has left.
    const auto until = std::make_shared<zkr::detail::either_stop>(term.at_risk(), stop);
    run_machine(client, std::make_unique<planner_machine>(root, acl, std::move(term)),
                handler<void>([until](const result<void>&) {}), {.stop = until->token()});
  };
  auto ended = [client, root, id, acl, stop, on_failure](const result<void>& how) {
    if (how || stop.stop_requested() || how.error().code() == errc::closed) return;
    report_problem(client, how.error());
    on_failure(how.error());
    auto again = [client, root, id, acl, stop, on_failure](const result<void>& rested) {
      if (rested) run_planner(client, root, id, acl, stop, on_failure);
    };
    timer(client).async_wait_for(std::chrono::seconds(1), std::move(again), {.stop = stop});
  };
  const leader_election_options options{.path = join_path(root, "planner"), .id = id, .acl = acl, .parent_acl = acl};
  auto campaign = [client, options](handler<leadership> done, call_options left) {
    leader_election(client, options).async_campaign(std::move(done), std::move(left));
  };
  async_run_terms({.client = client,
                   .campaign = std::move(campaign),
                   .wait = {.stop = stop},
                   .stop_grace = options.stop_grace,
                   .reports_losses = false},
                  std::move(lead), std::move(ended));
}

}  // namespace zkr::recipes::partitions
