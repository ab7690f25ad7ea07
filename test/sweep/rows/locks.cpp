// mutex, shared_mutex, semaphore and multi_lock, and `zkr break` on them.

#include "kit/lock_break.hpp"
#include "sweep/rows/rows.hpp"
#include "zkrecipes/node_lease.hpp"
#include "zkrecipes/recipes/kit/contender_data.hpp"
#include "zkrecipes/recipes/multi_lock.hpp"

namespace zkr::sweep {
namespace of_locks {
namespace {

constexpr double reader = 0.25;
constexpr double one_permit = 0.5;

mutex& mutex_of(party& p) { return p.object<mutex>(mutex_options{lock_path, p.name}); }
shared_mutex& shared_of(party& p) { return p.object<shared_mutex>(shared_mutex_options{lock_path, p.name}); }
semaphore& semaphore_of(party& p) { return p.object<semaphore>(semaphore_options{lock_path, 2, p.name}); }

template <typename Grant>
handler<std::optional<Grant>> may_acquire(party& p, double share = 1) {
  return p.done<std::optional<Grant>>(
      [&p, share](std::optional<Grant>& given) { given ? p.hold(*given, lock_path, share) : p.decline(); });
}

operation waiting(std::string name, step start) {
  return {.name = std::move(name), .start = std::move(start), .waits = true};
}

handler<std::vector<lock_contender>> lists(party& p) {
  return p.done<std::vector<lock_contender>>([&p](std::vector<lock_contender>& all) {
    p.expect(all.empty() || all.front().holds, "the first contender holds");
    for (const auto& one : all) p.expect(one.id == "x" || one.id == "b", "only real contenders are listed");
  });
}

operation listing(std::string name, const operation& acquire, step start) {
  return {std::move(name), [acquire](party& p) { aim_at_holder(p, acquire); }, std::move(start)};
}

// ---- mutex ----

void lock(party& p) { mutex_of(p).async_acquire(acquires<held_lock>(p), p.wait); }
void try_lock(party& p) { mutex_of(p).async_try_acquire(may_acquire<held_lock>(p), p.wait); }
void list_mutex(party& p) { mutex_of(p).async_contenders(lists(p), p.wait); }

void lock_in_cohort(party& p) {
  p.object<mutex>(mutex_options{.path = lock_path, .cohort = 2}).async_acquire(acquires<held_lock>(p), p.wait);
}

void lock_as_kazoo(party& p) {
  p.object<mutex>(mutex_options{.path = lock_path, .own_lock_pattern = "__lock__"})
      .async_acquire(acquires<held_lock>(p), p.wait);
}

bool is_revoked(party& p) { return contains(p.world.data(p.target), "__REVOKE__"); }

operation revoke(const operation& acquire) {
  return {.name = "mutex.request_revocation",
          .prepare = [acquire](party& p) { aim_at_holder(p, acquire); },
          .start =
              [](party& p) {
                mutex_of(p).async_request_revocation({.id = {}, .path = p.target, .fencing_token = p.number}, p.done(),
                                                     p.wait);
              },
          .applied = is_revoked,
          // A break asks for more than a revocation does.
          .achieved = [](party& p) { return is_revoked(p) || p.world.data(p.target).starts_with(detail::break_mark); },
          .errors = {errc::no_node}};
}

void await_revocation(party& p) {
  auto asked = std::make_shared<int>(0);
  auto& held = p.get<held_lock>();
  p.target = held.path();
  p.keep(mutex_of(p).on_revocation_request(
      held, [&p, asked] { p.expect(++*asked == 1 && is_revoked(p), "the handler runs once, after a request"); }));
  p.eventually("the holder learns of the request",
               [&p, &held, asked] { return *asked == 1 || !held.held() || !is_revoked(p); });
  p.succeed();
}

// ---- shared_mutex ----

void write(party& p) { shared_of(p).async_acquire(acquires<held_lock>(p), p.wait); }
void read(party& p) { shared_of(p).async_acquire_shared(acquires<held_lock>(p, reader), p.wait); }
void try_write(party& p) { shared_of(p).async_try_acquire(may_acquire<held_lock>(p), p.wait); }
void try_read(party& p) { shared_of(p).async_try_acquire_shared(may_acquire<held_lock>(p, reader), p.wait); }
void list_shared(party& p) { shared_of(p).async_contenders(lists(p), p.wait); }

operation downgrade(const operation& acquire) {
  return {.name = "shared_mutex.downgrade",
          .prepare =
              [acquire](party& p) {
                p.run(acquire);
                aim_at(p, p);
                p.target.replace(p.target.find("__WRIT__"), 8, "__READ__");
              },
          .start =
              [](party& p) {
                for (auto& held : p.holdings) held.share = reader;
                shared_of(p).async_downgrade(p.get<held_lock>(), p.done(), p.wait);
              },
          .achieved = [](party& p) { return p.world.exists(p.target); },
          .errors = {errc::ownership_lost}};
}

// ---- semaphore ----

void take_one(party& p) { semaphore_of(p).async_acquire(acquires<permit>(p, one_permit), p.wait); }
void take_both(party& p) { semaphore_of(p).async_acquire(acquires<permit>(p), p.wait, 2); }
void try_take(party& p) { semaphore_of(p).async_try_acquire(may_acquire<permit>(p, one_permit), p.wait); }
void list_permits(party& p) { semaphore_of(p).async_contenders(lists(p), p.wait); }

// ---- multi_lock ----

multi_lock& both_locks(party& p) {
  return p.keep(multi_lock(p.client)).add(mutex_options{lock_path}).add(mutex_options{"/other"});
}

void hold_both(party& p, held_locks& both) {
  // The party releases a lost grant, and held_locks offers its grants only for reading.
  p.hold(const_cast<grant&>(both.grants().at(0)), lock_path);
  p.hold(const_cast<grant&>(both.grants().at(1)), "/other");
}

void lock_both(party& p) {
  both_locks(p).async_acquire(p.done<held_locks>([&p](held_locks& both) { hold_both(p, both); }), p.wait);
}

void try_both(party& p) {
  using maybe = std::optional<held_locks>;
  both_locks(p).async_try_acquire(p.done<maybe>([&p](maybe& both) { both ? hold_both(p, *both) : p.decline(); }),
                                  p.wait);
}

operation release_both(const operation& acquire) {
  auto made = named("held_locks.release", release({}, acquire));
  made.start = [](party& p) { p.get<held_locks>().async_release(p.done(), p.wait); };
  made.applied = made.achieved;
  return made;
}

// ---- lease_node, for an application whose leader is the owner of a znode ----

/// The name is sequential, and the successor reuses it as it would under a recreated parent.
constexpr const char* leased_path = "/lock0000000000";

void start_lease(party& p) {
  async_lease_node(p.client, leased_path, {.remove_on_release = true}, acquires<grant>(p), p.wait);
}

void create_own(party& p) {
  p.world.erase(leased_path);  // A call that has failed leaves the znode.
  p.run({.name = "create", .start = [](party& owner) {
           owner.client.async_create(leased_path, "", {.mode = create_mode::ephemeral}, owner.done<created>());
         }});
}

void write_leased(party& p) { p.client.async_set(leased_path, p.token(), any_version, p.done<stat_t>(), p.wait); }

/// Takes the name if it is free. A repeated deletion of the former owner must not hit the new znode.
void take_name(party& p) {
  const auto stays = [&p](created&) {
    p.eventually("the successor keeps its znode", [&p] { return p.world.exists(leased_path); });
  };
  p.client.async_create(leased_path, "", {.mode = create_mode::ephemeral}, p.done<created>(stays), p.wait);
}

// ---- A holder without a lease, such as one of Curator ----

constexpr const char* foreign_znode = "/lock/foreign-lock-0000000000";

void let_foreigner_hold(party& p) {
  p.world.ensure(lock_path);
  auto& holder = p.world.who("x");
  if (p.world.exists(foreign_znode)) return;
  holder.run({.name = "create", .start = [](party& x) {
                x.client.async_create(foreign_znode, "x", {.mode = create_mode::ephemeral}, x.done<created>());
              }});
}

/// The holder never responds, so the break goes through all of its stages. Short waits keep the number of polls low.
void break_foreigner(party& p, bool with_lease) {
  constexpr duration timeout = 150ms;
  detail::break_request request{.path = foreign_znode, .longest_session = [=] { return timeout; }};
  if (with_lease) request.lease = timeout;
  request.stop = p.wait.stop;
  detail::async_break(p.client, std::move(request), p.done<detail::break_result>([&p](detail::break_result end) {
    if (end == detail::break_result::unanswered) p.expect(p.world.exists(foreign_znode), "it stays");
  }));
}

operation delete_foreigner() {
  return {.name = "zkr.break/foreign",
          .prepare = let_foreigner_hold,
          .start = [](party& p) { break_foreigner(p, true); },
          .achieved = [](party& p) { return !p.world.exists(foreign_znode); }};
}

void give_up_on_foreigner(party& p) {
  break_foreigner(p, false);
  if (p.index != 0) return;  // The repetition may find what a killed break has left.
  p.eventually("the znode has its former data", [&p] {
    return p.world.data(foreign_znode) == "x" || p.wait.stop.stop_requested();  // A stopped break leaves its mark.
  });
}

}  // namespace
}  // namespace of_locks

table lock_rows() {
  using namespace of_locks;
  const recipe on{.remains = {"/lock/locks", "/lock/leases", "/other"}};
  const recipe foreign{.remains = {lock_path}, .wind_up = [](scene& world) { world.erase(lock_path); }};
  const auto acquire = waiting("mutex.acquire", of_locks::lock);
  const auto writer = waiting("shared_mutex.acquire", of_locks::write);
  const auto reads = waiting("shared_mutex.acquire_shared", of_locks::read);
  const auto one = waiting("semaphore.acquire", take_one);
  const auto two = waiting("semaphore.acquire/several", take_both);
  const auto both = waiting("multi_lock.acquire", lock_both);
  const auto breaks = break_lock("mutex", acquire);
  const auto breaks_writer = break_lock("shared_mutex", writer);
  const operation tries{"semaphore.try_acquire", {}, try_take};
  const operation leases{
      .name = "node_lease.lease_node", .prepare = create_own, .start = start_lease, .errors = {errc::no_node}};
  const operation writes{.name = "operations.set", .start = write_leased, .errors = {errc::no_node}};
  const operation succeeds{.name = "operations.create", .start = take_name, .errors = {errc::node_exists}};
  return {
      {on, leases, {writes}},
      {on, release("node_lease", leases), {writes, succeeds}},

      {{.remains = {lock_path}}, waiting("mutex.acquire/own_pattern", lock_as_kazoo), {acquire}},
      {on, acquire, {acquire, breaks}},
      {on, waiting("mutex.acquire/cohort", lock_in_cohort), {acquire}},
      {on, {"mutex.try_acquire", {}, of_locks::try_lock}, {acquire}},
      {on, listing("mutex.contenders", acquire, list_mutex), {acquire}},
      {on, revoke(acquire), {acquire, breaks}},
      {on, {"mutex.on_revocation_request", [=](party& p) { p.run(acquire); }, await_revocation}, {revoke(acquire)}},
      {on, release("mutex", acquire), {acquire, breaks}},
      {on, breaks, {acquire, breaks, revoke(acquire)}},
      {foreign, delete_foreigner(), {delete_foreigner()}},
      {foreign, {"zkr.break/unanswered", let_foreigner_hold, give_up_on_foreigner}, {set_znode(lock_path)}},

      {on, writer, {reads}},
      {on, reads, {writer}},
      {on, {"shared_mutex.try_acquire", {}, try_write}, {reads}},
      {on, {"shared_mutex.try_acquire_shared", {}, try_read}, {writer}},
      {on, listing("shared_mutex.contenders", writer, list_shared), {reads}},
      {on, downgrade(writer), {writer, reads, breaks_writer}},
      {on, release("shared_mutex", reads), {writer}},
      {on, breaks_writer, {reads}},

      {on, one, {two}},
      {on, two, {one}},
      {on, tries, {tries, two}},
      {on, listing("semaphore.contenders", one, list_permits), {two}},
      {on, release("semaphore", two), {one}},
      {on, break_lock("semaphore", one), {two}},

      {on, both, {both}},
      {on, {"multi_lock.try_acquire", {}, try_both}, {both}},
      {on, release_both(both), {both}},
  };
}

}  // namespace zkr::sweep
