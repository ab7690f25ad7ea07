#include "cli/transfer/guarded_removal.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <future>
#include <limits>
#include <map>
#include <random>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "cli/bulk/request_window.hpp"
#include "cli/common/signals.hpp"
#include "cli/trees/node_line.hpp"
#include "client/null_data.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/kit/sequence.hpp"

namespace zkr::cli {
namespace {

constexpr std::string_view removal_guard_prefix = "_zkr_mv_";

class guarded_remover {
 public:
  using acl_adjuster = std::function<void(std::size_t, acl_list&)>;

  /// @param adjust If `adjust` is null, the znodes are only deleted, and not recreated.
  guarded_remover(operations on, const std::vector<seen_node>& nodes, const acl_adjuster* adjust, progress& shown)
      : on_(std::move(on)), nodes_(nodes), adjust_(adjust), shown_(shown) {
    std::random_device random;
    guard_name_ = fmt::format("{}{:08x}{:08x}-", removal_guard_prefix, random(), random());
  }

  guarded_report run() {
    std::map<std::ptrdiff_t, std::vector<std::size_t>, std::greater<>> by_depth;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      by_depth[std::count(nodes_[i].path.begin(), nodes_[i].path.end(), '/')].push_back(i);
    }
    signal_source signals(activity::changing);
    for (const auto& level : by_depth) {
      enqueue(level.second);
      while (!waiting_.empty() && !report_.failure) {
        if (signals.read()) fail(error(errc::cancelled, "remove", {}, "interrupted by a signal"));
        if (!report_.failure) run_wave();
      }
    }
    return report_;
  }

 private:
  static constexpr std::size_t most_batch_bytes = std::size_t{64} << 10U;
  static constexpr std::size_t most_wave_bytes = std::size_t{256} << 10U;
  static constexpr std::size_t most_transaction_data = std::size_t{512} << 10U;  // half of the servers' usual limit
  static constexpr int most_attempts = 8;

  using commit_reply = std::future<result<std::vector<transaction_result>>>;

  /// Sibling znodes (`members`) that one transaction deletes. A temporary guard znode is created before the members are read. The
  /// transaction uses the guard to fail if another client has recreated a member since; see take_guard().
  struct batch {
    std::vector<std::size_t> members;
    bool guards_inside = false;  ///< The guard is a child of the only member, and not its sibling.
    int attempts = 0;
  };
  struct reading {
    std::future<result<stat_t>> stat;
    std::future<result<detail::nullable_node>> content;  ///< Read instead of `stat` if the znode will be recreated.
    std::future<result<node_acl>> acl;
  };
  struct creation {
    std::size_t which;
    std::optional<std::string> data;
    acl_list acl;
  };
  /// The requests of one attempt at a batch.
  struct attempt {
    batch of;
    std::string guard = {};  ///< The guard znode's path, or "" if no guard has to be deleted.
    commit_reply inner_guard = {};
    std::future<result<created>> outer_guard = {};
    std::vector<reading> readings = {};
    commit_reply commit = {};
    /// These znodes are created after the transaction, because a transaction cannot carry null data or very large data.
    std::vector<creation> afterwards = {};
  };

  [[nodiscard]] std::string_view parent_of(std::size_t which) const { return parent_path(nodes_[which].path); }
  [[nodiscard]] const seen_node* find(std::string_view path) const {
    const auto found = std::partition_point(nodes_.begin(), nodes_.end(),
                                            [path](const seen_node& one) { return comes_before(one.path, path); });
    return found != nodes_.end() && found->path == path ? &*found : nullptr;
  }
  [[nodiscard]] std::string_view guarded_by(const batch& one) const {
    return one.guards_inside ? nodes_[one.members.front()].path : parent_of(one.members.front());
  }
  [[nodiscard]] std::size_t bytes_of(std::size_t which) const {
    constexpr std::size_t overhead = 100;
    return overhead + nodes_[which].path.size() +
           (adjust_ != nullptr ? static_cast<std::size_t>(nodes_[which].bytes) : 0);
  }

  void enqueue(const std::vector<std::size_t>& level) {
    for (auto next = level.begin(); next != level.end();) {
      batch& one = waiting_.emplace_back();
      const auto parent = parent_of(*next);
      for (std::size_t bytes = 0; next != level.end() && bytes < most_batch_bytes && parent_of(*next) == parent;
           ++next) {
        bytes += bytes_of(*next);
        one.members.push_back(*next);
      }
      one.guards_inside = one.members.size() == 1;
    }
  }

  // Runs several batches at once, each under a different parent. A batch fails if any other znode is created under its parent, so
  // the guard znodes of two batches with one parent would make the batches fail.
  void run_wave() {
    std::deque<attempt> wave;
    std::unordered_set<std::string_view> parents;
    for (std::size_t bytes = 0; !waiting_.empty() && bytes < most_wave_bytes; waiting_.pop_front()) {
      if (!parents.insert(parent_of(waiting_.front().members.front())).second) break;
      for (const std::size_t which : waiting_.front().members) bytes += bytes_of(which);
      guard_and_read(wave.emplace_back(attempt{std::move(waiting_.front())}));
    }
    for (attempt& one : wave) commit_unchanged(one);
    for (attempt& one : wave) take_outcome(one);
  }

  void guard_and_read(attempt& one) {
    const std::string path = join_path(guarded_by(one.of), guard_name_ + std::to_string(guards_++) + "-");
    if (one.of.guards_inside) {
      // Create, delete and again create the guard znode in one transaction. If the ACL forbids the deletion, the whole
      // transaction fails, so this client never leaves a guard that it cannot delete.
      transaction writes;
      writes.create(path).remove(path).create(path, {}, create_options{.mode = create_mode::ephemeral});
      on_.async_commit(std::move(writes), future_handler(one.inner_guard));
    } else {
      on_.async_create(path, {}, create_options{.mode = create_mode::ephemeral_sequential},
                       future_handler(one.outer_guard));
    }
    one.guard = path;
    one.readings.reserve(one.of.members.size());
    for (const std::size_t which : one.of.members) {
      reading& read = one.readings.emplace_back();
      if (adjust_ == nullptr) {
        on_.async_exists(nodes_[which].path, future_handler(read.stat));
      } else {
        on_.async_get_acl(nodes_[which].path, future_handler(read.acl));
        detail::async_get_nullable(on_, nodes_[which].path, future_handler(read.content));
      }
    }
  }

  /// Returns a transaction that deletes the guard znode, and fails if a znode of the batch is newer than the guard.
  result<transaction> take_guard(attempt& one) {
    const std::string prefix = std::exchange(one.guard, {});
    transaction writes;
    if (one.of.guards_inside) {
      if (const auto made = one.inner_guard.get(); !made) return made.error();
      one.guard = prefix;
      own_creations_[guarded_by(one.of)] += 2;
    } else {
      const auto made = one.outer_guard.get();
      if (!made) return made.error();
      one.guard = made->path;
      ++own_creations_[guarded_by(one.of)];
      const std::int64_t number = recipes::parse_sequence(one.guard, prefix).value_or(-1);
      if (number < 0 || number >= std::numeric_limits<std::int32_t>::max() - 1) {
        return error(errc::too_large, "create", prefix, "the parent's sequence counter is exhausted");
      }
      // Create a sequential znode, and delete the name that directly follows the guard's number. If any znode was created under
      // the parent after the guard, the new znode gets a higher number, and the delete fails.
      writes.create(prefix, {}, create_options{.mode = create_mode::persistent_sequential});
      writes.remove(fmt::format("{}{:010}", prefix, number + 1));
    }
    writes.remove(one.guard);
    return writes;
  }

  /// Returns whether a znode of the batch is unchanged since it was listed. If not, the function adds it to the report.
  bool is_unchanged(std::size_t which, const result<stat_t>& now, std::int32_t own_children) {
    const seen_node& one = nodes_[which];
    if (now) {
      const auto own = own_creations_.find(one.path);
      const std::int64_t next_sequence = one.state.next_sequence + (own == own_creations_.end() ? 0 : own->second);
      if (one.state.has_same_content(node_state(*now)) && now->num_children == own_children &&
          next_sequence_number(*now) <= next_sequence) {
        return true;
      }
    }
    if (now || now.error().code() == errc::no_auth) {
      report_.changed.add(one.path);
    } else if (now.error().code() != errc::no_node) {
      fail(now.error());
    } else if (one.had_children) {
      ++report_.done;  // The server deletes a container after its last child.
    } else {
      report_.vanished.add(one.path);
    }
    shown_.add();
    return false;
  }

  void commit_unchanged(attempt& one) {
    auto writes = take_guard(one);
    if (!writes && !is_refusal(writes.error())) fail(writes.error());
    const std::int32_t own_children = one.of.guards_inside && writes ? 1 : 0;
    std::vector<std::size_t> unchanged;
    for (std::size_t i = 0; i < one.of.members.size() && !report_.failure; ++i) {
      const std::size_t which = one.of.members[i];
      std::optional<creation> again;
      const auto now = adjust_ == nullptr ? one.readings[i].stat.get() : take_content(which, one.readings[i], again);
      if (!is_unchanged(which, now, own_children)) continue;
      unchanged.push_back(which);
      if (!writes) continue;
      recipes::remove_at(*writes, nodes_[which].path, nodes_[which].state.version);
      if (!again) continue;
      if (again->data && again->data->size() <= most_transaction_data) {
        writes->create(nodes_[which].path, *std::move(again->data), create_options{.acl = std::move(again->acl)});
      } else {
        one.afterwards.push_back(*std::move(again));
      }
    }
    one.readings.clear();
    one.of.members = std::move(unchanged);
    if (one.of.members.empty() || report_.failure) return;
    if (writes) {
      // Make the transaction fail if the parent's data has changed. The parent may be a container or TTL znode. Deleting its
      // children would then make the server delete the parent too, with the data that another client has just written.
      if (const seen_node* parent = find(parent_of(one.of.members.front()))) {
        writes->check(parent->path, parent->state.version);
      }
      return on_.async_commit(*std::move(writes), future_handler(one.commit));
    }
    if (retry(one.of, true)) return;
    fail(error(writes.error().code(), "remove", nodes_[one.of.members.front()].path,
               "a safe deletion needs a temporary znode under this znode or its parent, but the server rejects both; "
               "check the CREATE permission and the quotas"));
  }

  result<stat_t> take_content(std::size_t which, reading& read, std::optional<creation>& again) {
    auto acl = read.acl.get();
    auto found = read.content.get();
    if (!acl || !found) return found ? acl.error() : found.error();
    (*adjust_)(which, acl->acl);
    again = creation{which, found->is_null ? std::nullopt : std::optional(std::move(found->data)), std::move(acl->acl)};
    return found->stat;
  }

  void take_outcome(attempt& one) {
    if (one.commit.valid()) {
      const auto done = one.commit.get();
      if (done) return finish(one);
      const errc code = done.error().code();
      if (done.error().outcome() == outcome::unknown) report_.unknown += one.of.members.size();
      if (code == errc::bad_version && done.error().path() == parent_of(one.of.members.front())) {
        report_.changed.add(done.error().path());
        report_.changed.count += one.of.members.size() - 1;
      } else if (code != errc::no_node && code != errc::bad_version && code != errc::not_empty) {
        fail(done.error());
      } else if (!retry(one.of, false)) {
        report_.changed.add(nodes_[one.of.members.front()].path);
      }
    }
    // If this fails, the ephemeral guard znode is deleted when the session ends.
    if (!one.guard.empty()) on_.async_remove(one.guard, any_version, {});
  }

  void finish(attempt& one) {
    if (!one.of.guards_inside) ++own_creations_[guarded_by(one.of)];
    for (const std::size_t which : one.of.members) own_creations_.erase(nodes_[which].path);
    request_window window;
    const auto take = [this](const result<created>& made) {
      if (!made) fail(made.error());
    };
    for (creation& next : one.afterwards) {
      detail::async_create_nullable(on_, nodes_[next.which].path, std::move(next.data), {.acl = std::move(next.acl)},
                                    window.then<created>(take));
    }
    (void)window.finish();
    report_.done += one.of.members.size();
    shown_.add(one.of.members.size());
  }

  /// Retries a batch once as a whole, and then each znode alone, with the guard alternately beside and below that znode.
  /// @return false if the batch has a single znode, and no attempts are left.
  bool retry(batch& one, bool was_refused) {
    if (++one.attempts == most_attempts) return false;
    if (one.attempts == 1 && !was_refused) {
      waiting_.push_back(one);
    } else {
      for (const std::size_t which : one.members) waiting_.push_back({{which}, !one.guards_inside, one.attempts});
    }
    return true;
  }

  static bool is_refusal(const error& why) noexcept {
    const errc code = why.code();
    return code == errc::no_auth || code == errc::no_node || code == errc::quota_exceeded ||
           code == errc::no_children_for_ephemerals || code == errc::too_large;
  }

  void fail(error why) {
    if (!report_.failure) report_.failure = std::move(why);
  }

  operations on_;
  const std::vector<seen_node>& nodes_;
  const acl_adjuster* adjust_;
  progress& shown_;
  std::string guard_name_;
  std::size_t guards_ = 0;
  std::deque<batch> waiting_;
  std::unordered_map<std::string_view, std::int64_t>
      own_creations_;  ///< By parent path, how far this object's guards have advanced the sequence counter.
  guarded_report report_;
};

}  // namespace

guarded_report remove_unchanged(const operations& on, const std::vector<seen_node>& nodes, progress& shown) {
  shown.begin("removed", nodes.size());
  return guarded_remover(on, nodes, nullptr, shown).run();
}

guarded_report recreate_unchanged(const operations& on, const std::vector<seen_node>& nodes,
                                  const std::function<void(std::size_t, acl_list&)>& adjust, progress& shown) {
  shown.begin("recreated", nodes.size());
  return guarded_remover(on, nodes, &adjust, shown).run();
}

bool is_removal_guard(const tree_node& one) {
  return one.stat.ephemeral_owner != 0 && node_name(one.path).starts_with(removal_guard_prefix);
}

result<void> remove_guards(operations on, const std::vector<tree_node>& nodes) {
  for (const tree_node& one : nodes) {
    if (!is_removal_guard(one)) continue;
    if (auto gone = on.remove(one.path); !gone && gone.error().code() != errc::no_node) return gone;
  }
  return {};
}

}  // namespace zkr::cli
