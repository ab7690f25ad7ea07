#include "zkrecipes/node_lease.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <tuple>

#include "client/core/access.hpp"
#include "core/per_process.hpp"
#include "zkrecipes/path.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace {

constexpr std::string_view lease_node_name = "lease_node";

/// The server does not record that a znode is sequential, so only the name can show it.
bool has_sequential_name(std::string_view path) {
  constexpr std::size_t digits = 10;
  return path.size() > digits && path.find_first_not_of("0123456789", path.size() - digits) == std::string_view::npos;
}

/// An entry in the process's record of leased znodes. A lease that deletes its znode must be the only lease on that znode.
class lease_claim {
 public:
  /// The address of the client's core, the znode's czxid and its path.
  using znode = std::tuple<const void*, std::int64_t, std::string>;

  lease_claim() = default;
  lease_claim(const lease_claim&) = delete;
  lease_claim& operator=(const lease_claim&) = delete;
  ~lease_claim() { drop(); }

  /// Returns false if another lease conflicts with this one.
  [[nodiscard]] bool take(znode leased, bool removes) {
    const std::scoped_lock lock(record_->guard);
    const auto other = record_->removes.find(leased);
    if (other != record_->removes.end() && (removes || other->second)) return false;
    entry_ = record_->removes.emplace(std::move(leased), removes);
    return true;
  }

  void drop() {
    if (!entry_ || record_ != of_process()) return;
    const std::scoped_lock lock(record_->guard);
    record_->removes.erase(*entry_);
    entry_.reset();
  }

 private:
  struct record {
    std::mutex guard;
    std::multimap<znode, bool> removes;
  };

  /// The record is never destroyed, because a client may outlive the static objects.
  static record* of_process() {
    static detail::per_process<record> all;
    return &all.get();
  }

  record* record_ = of_process();
  std::optional<std::multimap<znode, bool>::iterator> entry_;
};

/// Holds a lease on a znode that the application has created. The znode's name may be reused, and a lease renewal cannot
/// tell the znode from a later one with that name. The machine therefore watches the znode, and recognizes it by its czxid.
class node_lease_machine final : public recipes::settled_machine {
 public:
  node_lease_machine(const void* core, std::string path, node_lease_options options)
      : settled_machine(lease_node_name, std::move(path)), core_(core), options_(options) {}
  [[nodiscard]] bool seeks_grant() const noexcept override { return true; }

 private:
  void begin() override {
    enter("reading");
    ask(recipes::read_node{path()}, &node_lease_machine::on_read);
  }

  void on_read(recipes::settled<node> found) {
    if (!found) return fail(own_error(found.error()));
    if (found->stat.ephemeral_owner == 0) return fail(own_error(errc::invalid_argument, "the znode is not ephemeral"));
    if (found->stat.ephemeral_owner != session_id())
      return fail(own_error(errc::ownership_lost, "the znode belongs to another session"));
    if (detail::is_marked(*found))
      return fail(own_error(errc::ownership_lost, "an operator has marked the znode with zkr break; delete it"));
    if (czxid_ != 0 && !is_ours(found->stat)) return on_deleted();
    if (options_.remove_on_release && !has_sequential_name(path()))
      return fail(
          own_error(errc::invalid_argument, "remove_on_release needs a sequential znode; delete this znode yourself"));
    if (czxid_ == 0 && !claim_.take({core_, found->stat.czxid, path()}, options_.remove_on_release))
      return fail(own_error(errc::ownership_lost,
                            "the znode has another lease, and remove_on_release allows only one; create a new znode"));
    czxid_ = found->stat.czxid;
    ask_for_grant({path(), czxid_, path(), any_version});
    watch();
  }

  [[nodiscard]] bool is_ours(const stat_t& stat) const {
    return stat.czxid == czxid_ && stat.ephemeral_owner == session_id();
  }

  /// Watches for the znode's deletion. A child watch is used, because a write of the znode's data does not trigger it.
  void watch() {
    ask(recipes::list_children{path(), true}, &node_lease_machine::on_checked,
        [this](watch_event_type change) { change == watch_event_type::removed ? on_deleted() : watch(); });
  }

  /// Servers that were restored from a backup may have an older znode at the path, and no watch reports that.
  void on_reconnected() override {
    if (holds_grant() || state_name() == "granting")
      ask(recipes::list_children{path()}, &node_lease_machine::on_checked);
  }

  void on_checked(recipes::settled<child_list> found) {
    if (found ? !is_ours(found->stat) : found.is(errc::no_node)) return on_deleted();
    if (!found) fail(own_error(found.error()));
  }

  void on_deleted() { fail(own_error(errc::ownership_lost, "the znode was deleted")); }
  void on_session_over() override { is_over() ? end() : fail(own_error(errc::session_lost)); }
  void on_grant_ended() override { is_over() ? leave() : begin(); }
  void on_cancel() override { leave(); }
  void on_end() override { claim_.drop(); }

  void leave() {
    if (!was_granted() || !options_.remove_on_release) return end();
    if (state_name() == "removing") return;
    enter("removing");
    ask(recipes::check_exists{path()}, &node_lease_machine::remove_if_ours);
  }

  /// Deletes the znode if it is still ours. give_back() is not used, because it retries a deletion without checking the
  /// znode. If the parent has been recreated meanwhile, the retry could delete another client's znode of the same name.
  void remove_if_ours(recipes::settled<stat_t> found) {
    if (found ? !is_ours(*found) : found.is(errc::no_node)) return may_have_removed_ ? end() : on_deleted();
    if (!found) return give_up_removal(found.error());
    const auto removed = [this](auto gone) {
      if (gone) return end();
      gone.is(errc::no_node) ? on_deleted() : give_up_removal(gone.error());
    };
    const auto rule = recipes::late_copy::accepted("It can hit the same name in a recreated directory.");
    send_write(recipes::remove_node{path()}, rule, removed, [this] {
      may_have_removed_ = true;
      ask(recipes::check_exists{path()}, &node_lease_machine::remove_if_ours);
    });
  }

  /// Fails the release. The error is also reported to the observer, because the holder may not be waiting for the result.
  void give_up_removal(const error& why) {
    report(why);
    fail(why);
  }

  const void* core_;
  const node_lease_options options_;
  lease_claim claim_;
  std::int64_t czxid_ = 0;
  bool may_have_removed_ = false;
};

void start_node_lease(const operations& client, std::string path, node_lease_options options, handler<grant> done,
                      call_options wait) {
  if (auto valid = check_path(path); !valid) return done(std::move(valid).error());
  const auto& core = recipe_access::core(client);
  if (!core || client.session().state == session_state::closed) return done(error(errc::closed, lease_node_name, path));
  if (!wait.timeout) wait.timeout = core->options().operation_timeout;
  recipes::run_machine(client, std::make_unique<node_lease_machine>(&*core, std::move(path), options), std::move(done),
                       std::move(wait), [](recipes::verdict end) {
                         detail::grant_access::state(end.held)->note_reusable_name();
                         return std::move(end.held);
                       });
}

}  // namespace

result<grant> lease_node(const operations& client, std::string path, node_lease_options options, call_options wait) {
  return recipes::block_on<grant>(client, lease_node_name, [&](handler<grant> done) {
    start_node_lease(client, std::move(path), options, std::move(done), std::move(wait));
  });
}

void async_lease_node(const operations& client, std::string path, node_lease_options options, handler<grant> done,
                      call_options wait) {
  start_node_lease(client, std::move(path), options, recipes::on_handlers(client, std::move(done)), std::move(wait));
}

}  // namespace zkr
