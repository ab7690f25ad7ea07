// The client, and the free functions of idempotent.hpp and tree.hpp.

#include "sweep/rows/rows.hpp"
#include "zkrecipes/idempotent.hpp"
#include "zkrecipes/recipes/mutex.hpp"
#include "zkrecipes/tree.hpp"
#include "zkrecipes/watch_stream.hpp"

namespace zkr::sweep {
namespace of_client {
namespace {

using results = std::vector<transaction_result>;
using names = std::vector<std::string>;

void expect_written(party& p, const std::string& data) {
  p.expect(data == "old" || data.starts_with("<"), "the znode has data that somebody has written");
}

stat_t stat_of(party& p, const std::string& path) { return p.world.sim.find(path)->stat; }

/// A one-shot watch, which has to fire if the znode changes after the read.
read_options watch_once(party& p) {
  auto fired = std::make_shared<int>(0);
  p.keep(fired);
  return {.watch = [&p, fired](const watch_event&) { p.expect(++*fired == 1, "a watch fires once"); }};
}

void expect_event(party& p, std::int64_t stat_t::*field, std::int64_t seen) {
  if (!p.has<std::shared_ptr<int>>()) return;
  p.eventually("the watch reports the change", [&p, field, seen, fired = p.get<std::shared_ptr<int>>()] {
    return *fired == 1 || stat_of(p, "/n").*field == seen;
  });
}

void get(party& p) {
  p.client.async_get("/n", p.done<node>([&p](node& found) {
    expect_written(p, found.data);
    expect_event(p, &stat_t::mzxid, found.stat.mzxid);
  }),
                     watch_once(p), p.wait);
}

void exists(party& p) {
  p.client.async_exists("/n", p.done<stat_t>([&p](stat_t& found) { expect_event(p, &stat_t::mzxid, found.mzxid); }),
                        watch_once(p), p.wait);
}

void children(party& p) {
  p.client.async_children(
      "/n", p.done<child_list>([&p](child_list& found) { expect_event(p, &stat_t::pzxid, found.stat.pzxid); }),
      watch_once(p), p.wait);
}

void get_all(party& p) {
  using nodes = std::vector<result<node>>;
  p.client.async_get_all({"/n", "/missing"}, p.done<nodes>([&p](nodes& found) {
    p.expect(found.size() == 2 && found[0] && !found[1], "only the first znode exists");
  }),
                         p.wait);
}

void sync(party& p) { p.client.async_sync("/n", p.done(), p.wait); }

void get_acl(party& p) {
  p.client.async_get_acl(
      "/n", p.done<node_acl>([&p](node_acl& found) { p.expect(!found.acl.empty(), "there is an ACL"); }), p.wait);
}

void count_below(party& p) {
  p.client.async_count_below(
      "/n", p.done<std::int32_t>([&p](std::int32_t found) { p.expect(found <= 1, "there is one child at most"); }),
      p.wait);
}

void ephemerals(party& p) {
  p.client.async_ephemerals("/", p.done<names>([&p](names& found) { p.expect(found.empty(), "there are none"); }),
                            p.wait);
}

void who_am_i(party& p) { p.client.async_who_am_i(p.done<std::vector<identity>>(), p.wait); }

/// After a success, the client can read a znode that only these credentials may read.
void add_auth(party& p) {
  p.client.async_add_auth(
      "digest", "user:secret",
      [&p, done = p.done()](const result<void>& added) mutable {
        if (!added) return done(added);
        p.client.async_get("/secret", [done = std::move(done)](const result<node>& read) mutable {
          done(read ? result<void>() : read.error());
        });
      },
      p.wait);
}

void create_secret(party& p) {
  if (p.world.exists("/secret")) return;
  p.run({.name = "create /secret", .start = [](party& self) {
           const acl_list only_user = {{perms::all, "digest", digest_id("user:secret")}};
           self.client.async_create("/secret", {}, {.acl = only_user}, self.done<created>());
         }});
}

operation set_acl() {
  return {.name = "operations.set_acl",
          .prepare = [](party& p) { p.number = stat_of(p, "/n").aversion; },
          .start = [](party& p) { p.client.async_set_acl("/n", open_acl(), any_version, p.done(), p.wait); },
          .applied = [](party& p) { return stat_of(p, "/n").aversion - static_cast<int>(p.number); },
          .errors = {errc::connection_loss}};
}

std::function<std::string()> data_of_n(party& p) {
  return [&p] { return p.world.data("/n"); };
}

void watch(party& p) {
  p.keep(p.client.watch(
      "/n", [see = reports(p, data_of_n(p))](const node_change& now) { see(now.node ? now.node->data : ""); }));
}

void watch_children(party& p) {
  const auto see = reports(p, [&p] { return std::to_string(p.world.below("/n").size()); });
  p.keep(p.client.watch_children("/n", [see](const children_change& now) {
    see(now.children ? std::to_string(now.children->names.size()) : "");
  }));
}

void read_stream(watch_stream<node_change>& from, const std::function<void(std::string)>& see) {
  from.async_next([&from, see](const result<node_change>& now) {
    if (!now) return;
    see(now->node ? now->node->data : "");
    read_stream(from, see);
  });
}

void next(party& p) { read_stream(p.keep(watch_stream<node_change>(p.client, "/n")), reports(p, data_of_n(p))); }

// ---- Writes ----

int own_children(party& p) { return p.world.count_below("/n", p.token()); }

transaction two_writes(party& p) {
  transaction both;
  both.set("/n", p.token()).create("/n/s-", p.token(), {.mode = create_mode::persistent_sequential});
  return both;
}

void see_child(party& p) {
  p.world.ensure("/n/c", "old");
  p.keep(stat_of(p, "/n/c"));
}

bool child_is_gone(party& p) { return !p.world.exists("/n/c"); }

operation remove() {
  return {
      .name = "operations.remove",
      .prepare = see_child,
      .start = [](party& p) { p.client.async_remove("/n/c", p.get<stat_t>().version, p.done(), p.wait); },
      .applied = child_is_gone,
      .errors = {errc::connection_loss, errc::bad_version},
  };
}

operation commit() {
  return {.name = "operations.commit",
          .start = [](party& p) { p.client.async_commit(two_writes(p), p.done<results>(), p.wait); },
          .applied = own_children,
          .errors = {errc::connection_loss}};
}

/// Creates an ephemeral znode, and deletes it again.
operation create_ephemeral() {
  const auto start = [](party& p) {
    const auto clean_up = [&p](created& made) { p.client.async_remove(made.path, any_version, {}); };
    p.client.async_create("/n/c", p.token(), {.mode = create_mode::ephemeral}, p.done<created>(clean_up), p.wait);
  };
  return {.name = "operations.create",
          .prepare = [](party& p) { p.world.erase("/n/c"); },
          .start = start,
          .applied = own_children};
}

operation commit_once() {
  return {.name = "idempotent.idempotent_commit",
          .start = [](party& p) { async_idempotent_commit(p.client, two_writes(p), {}, p.done<results>(), p.wait); },
          .applied = own_children};
}

// ---- Trees ----

void erase_branch(party& p) { p.world.erase("/n/t"); }

void grow_branch(party& p) {
  p.world.ensure("/n/t/u/v");
  p.world.ensure("/n/t/w");
}

operation make_path() {
  return {.name = "tree.ensure_path",
          .prepare = erase_branch,
          .start = [](party& p) { async_ensure_path(p.client, "/n/t/u/v", {}, p.done(), p.wait); },
          .achieved = [](party& p) { return p.world.exists("/n/t/u/v"); }};
}

operation create_deep() {
  return {.name = "tree.create_with_parents",
          .prepare = erase_branch,
          .start =
              [](party& p) {
                async_create_with_parents(p.client, "/n/t/u/v", p.token(), {}, {}, p.done<created>(), p.wait);
              },
          .applied = own_children,
          .errors = {errc::connection_loss, errc::node_exists}};
}

operation erase_tree() {
  return {.name = "tree.remove_tree",
          .prepare = grow_branch,
          .start = [](party& p) { async_remove_tree(p.client, "/n/t", {}, p.done(), p.wait); },
          .applied = [](party& p) { return !p.world.exists("/n/t/w"); },
          .achieved = [](party& p) { return !p.world.exists("/n/t"); }};
}

void read_branch(party& p) {
  using nodes = std::vector<tree_node>;
  async_read_tree(p.client, "/n/t", {.read = read_tree_options::content::data},
                  p.done<nodes>([&p](nodes& found) { p.expect(found.size() >= 4, "no znode is missing"); }), p.wait);
}

// ---- Closing ----

operation lock() {
  return {.name = "mutex.acquire",
          .start = [](party& p) { p.object<mutex>(mutex_options{lock_path}).async_acquire(acquires<held_lock>(p)); },
          .waits = true};
}

operation close() {
  return {.name = "client.close",
          .prepare = [](party& p) { p.run(lock()); },
          .start = [](party& p) { p.client.async_close(p.done(), p.wait); },
          .errors = {errc::timed_out}};
}

}  // namespace
}  // namespace of_client

table client_rows() {
  using namespace of_client;
  const recipe on{.remains = {"/n/*", "/secret", lock_path}, .set_up = [](scene& world) { world.ensure("/n", "old"); }};
  const auto set = set_znode("/n");
  const auto set_child = set_znode("/n/c");
  const auto create = create_znode("/n/c");
  return {
      {on, create, {create}},
      {on, set, {set}},
      {on, of_client::remove(), {set_child}},
      {on, commit(), {commit()}},
      {on, set_acl(), {set}},
      {on, {"operations.get", {}, of_client::get}, {set}},
      {on, {"operations.get_all", {}, get_all}, {set}},
      {on, {"operations.exists", {}, of_client::exists}, {set}},
      {on, {"operations.children", {}, children}, {create}},
      {on, {"operations.sync", {}, of_client::sync}, {set}},
      {on, {"operations.get_acl", {}, get_acl}, {set_acl()}},
      {on, {"operations.count_below", {}, count_below}, {create}},
      {on, {"operations.ephemerals", {}, ephemerals}, {create_ephemeral()}},
      {on, {"operations.who_am_i", {}, who_am_i}, {set}},
      {on, {"operations.add_auth", create_secret, add_auth}, {set}},
      {on, {"operations.watch", {}, watch}, {set}},
      {on, {"operations.watch_children", {}, watch_children}, {create}},
      {on, {"watch_stream.next", {}, of_client::next}, {set}},
      {on, of_client::close(), {of_client::lock()}},
      {on, commit_once(), {commit_once()}},
      {on, make_path(), {make_path()}},
      {on, create_deep(), {create_deep()}},
      {on, erase_tree(), {create_znode("/n/t/u/new")}},
      {on, {"tree.read_tree", grow_branch, read_branch}, {create_znode("/n/t/u/new")}},
  };
}

}  // namespace zkr::sweep
