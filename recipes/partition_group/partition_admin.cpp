#include <functional>
#include <utility>

#include "recipes/common/bound_call.hpp"
#include "recipes/common/campaign.hpp"
#include "recipes/partition_group/group_records.hpp"
#include "recipes/partition_group/group_view.hpp"
#include "zkrecipes/recipes/kit/conditions.hpp"
#include "zkrecipes/recipes/partition_group.hpp"
#include "zkrecipes/recipes/run_machine.hpp"

namespace zkr {
namespace recipes::partitions {
namespace {

/// One administrative change. Every change is idempotent, so it is simply retried after a conflict or a lost reply.
struct admin_change {
  std::optional<bool> paused = std::nullopt;
  std::optional<int> count = std::nullopt;
  std::optional<bool> drained = std::nullopt;
  std::string id = {};
  acl_list acl = {};
};

class admin_machine final : public settled_machine {
 public:
  admin_machine(const std::string& root, admin_change change)
      : settled_machine(group_recipe, root), paths_{root}, change_(std::move(change)) {}

 private:
  void begin() override {
    fence_off();
    ask_behind(read_node{paths_ / "config"}, &admin_machine::on_config);
  }

  void on_config(settled<node> found) {
    if (!found) return fail(found.is(errc::no_node) ? no_group(path()) : found.error());
    const auto config = parse_config(found->data, path());
    if (!config) return fail(config.error());
    config_ = *found;
    if (change_.drained) return *change_.drained ? find_member("members") : set_drained();
    const group_config next{change_.count.value_or(config->count), config->standbys,
                            change_.paused.value_or(config->paused)};
    if (next.count < config->count) {
      return fail(interruption(errc::invalid_argument, "count is " + std::to_string(next.count) +
                                                           ", but the group has " + std::to_string(config->count) +
                                                           " partitions and cannot shrink"));
    }
    if (next == *config) return succeed();
    may_have_written();
    auto on_set = [this](settled<reply_value> done) {
      if (done.is(errc::bad_version)) return begin();
      return done ? succeed() : fail(done.error());
    };
    send_write(set_at(paths_ / "config", to_text(next), config_.stat.version),
               late_copy::accepted("An operator has no guard, so it can change a recreated group."), on_set,
               &admin_machine::begin);
  }

  /// Looks for the member in `directory`. A member that has left and is within its grace period has a znode only in `plan`.
  void find_member(std::string_view directory) {
    ask(check_exists{paths_.of(directory, change_.id)}, [this, directory](settled<stat_t> found) {
      if (found) return set_drained();
      if (!found.is(errc::no_node)) return fail(found.error());
      if (directory != "drained") return find_member(directory == "members" ? "plan" : "drained");
      fail(own_error(errc::no_node, "the group has no member \"" + change_.id + "\"; check the ID in its status"));
    });
  }

  /// Creates or deletes the member's znode in `drained`, if `changes` is true. The transaction also raises the version of
  /// `config`. A delayed transaction of any client's earlier call then fails, and cannot undo this change. If the ACL
  /// forbids writing `config`, the transaction only checks the version.
  void set_drained(bool changes = true) {
    transaction writes;
    if (may_write_config_) set_at(writes, paths_ / "config", config_.data, config_.stat.version);
    if (!may_write_config_) writes.check(paths_ / "config", config_.stat.version);
    if (changes && *change_.drained) writes.create(paths_.of("drained", change_.id), {}, {.acl = change_.acl});
    if (changes && !*change_.drained) writes.remove(paths_.of("drained", change_.id));
    const auto on_written = [this, changes](settled<committed> done) {
      if (done) return succeed();
      if (done.is(errc::no_auth) && std::exchange(may_write_config_, false)) return set_drained(changes);
      if (done.is(errc::bad_version) || (done.is(errc::no_node) && done.error().failed_operation() == 0U))
        return begin();
      if (done.is(*change_.drained ? errc::node_exists : errc::no_node)) return set_drained(false);
      fail(done.error());
    };
    may_have_written();
    send_write(commit{std::move(writes)}, late_copy::raise_version(paths_ / "config", config_.stat.version), on_written,
               &admin_machine::begin);
  }

  const group_paths paths_;
  const admin_change change_;
  node config_;
  bool may_write_config_ = true;
};

void start_change(const operations& client, const std::string& path, admin_change change, handler<void> done,
                  call_options wait) {
  auto why = why_not_group_path(path);
  if (!why && change.drained) why = why_not_member_id(path, change.id);
  if (!why && change.count) why = why_out_of_range(path, "count", *change.count, 1, partition_limits::partitions);
  if (why) return done(*std::move(why));
  if (!wait.timeout) wait.timeout = default_timeout;
  run_machine(client, std::make_unique<admin_machine>(path, std::move(change)), std::move(done), std::move(wait));
}

result<void> apply_change(const operations& client, const std::string& path, admin_change change, call_options wait) {
  return bind_call(start_change, client, path, std::move(change)).block<void>(group_recipe, wait);
}

void async_apply_change(const operations& client, const std::string& path, admin_change change, handler<void> done,
                        call_options wait) {
  bind_call(start_change, client, path, std::move(change)).async(std::move(done), wait);
}

void read_status(const operations& client, const std::string& path, handler<partition_map> done, call_options wait) {
  auto once = std::make_shared<cache_hub>(client, group_cache(path, cache_watch::nothing));
  auto read = [once, done = std::move(done)](const result<void>& how) mutable {
    once->stop();
    if (!how) return done(how.error());
    auto map = map_of(*once->current());
    if (map.problem) return done(*map.problem);
    done(std::move(map));
  };
  once->start(std::move(read), std::move(wait));
}

}  // namespace
}  // namespace recipes::partitions

partition_admin::partition_admin(operations client, std::string path, acl_list acl)
    : client_(std::move(client)), path_(std::move(path)), acl_(std::move(acl)) {}

result<partition_map> partition_admin::status(call_options wait) {
  return recipes::bind_call(recipes::partitions::read_status, client_, path_).block<partition_map>("status", wait);
}

void partition_admin::async_status(handler<partition_map> done, call_options wait) {
  recipes::bind_call(recipes::partitions::read_status, client_, path_).async(std::move(done), wait);
}

result<void> partition_admin::drain(std::string id, call_options wait) {
  return recipes::partitions::apply_change(client_, path_, {.drained = true, .id = std::move(id), .acl = acl_},
                                           std::move(wait));
}

void partition_admin::async_drain(std::string id, handler<void> done, call_options wait) {
  recipes::partitions::async_apply_change(client_, path_, {.drained = true, .id = std::move(id), .acl = acl_},
                                          std::move(done), std::move(wait));
}

result<void> partition_admin::undrain(std::string id, call_options wait) {
  return recipes::partitions::apply_change(client_, path_, {.drained = false, .id = std::move(id)}, std::move(wait));
}

void partition_admin::async_undrain(std::string id, handler<void> done, call_options wait) {
  recipes::partitions::async_apply_change(client_, path_, {.drained = false, .id = std::move(id)}, std::move(done),
                                          std::move(wait));
}

result<void> partition_admin::pause(call_options wait) {
  return recipes::partitions::apply_change(client_, path_, {.paused = true}, std::move(wait));
}

void partition_admin::async_pause(handler<void> done, call_options wait) {
  recipes::partitions::async_apply_change(client_, path_, {.paused = true}, std::move(done), std::move(wait));
}

result<void> partition_admin::resume(call_options wait) {
  return recipes::partitions::apply_change(client_, path_, {.paused = false}, std::move(wait));
}

void partition_admin::async_resume(handler<void> done, call_options wait) {
  recipes::partitions::async_apply_change(client_, path_, {.paused = false}, std::move(done), std::move(wait));
}

result<void> partition_admin::grow(int count, call_options wait) {
  return recipes::partitions::apply_change(client_, path_, {.count = count}, std::move(wait));
}

void partition_admin::async_grow(int count, handler<void> done, call_options wait) {
  recipes::partitions::async_apply_change(client_, path_, {.count = count}, std::move(done), std::move(wait));
}

}  // namespace zkr
