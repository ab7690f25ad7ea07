#!/usr/bin/env python3
"""Tests of `zkr rm -r` on trees that have live holders. Usage: rm_holders_test.py ZKR LOCK_HOLDER"""

import contextlib
import signal
import sys
import time
import unittest

from faulty_relay import WRITES, bystander, fault, relays
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl
from tool import FACTOR, PLAIN, SESSION_MS, TICK_MS, TOOL, tool_test, wait_until

HOLDER = sys.argv.pop(1)
KINDS = ("mutex", "shared_mutex", "semaphore", "leader_election", "claim_election")


class removing(tool_test):
    def setUp(self):
        super().setUp()
        server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms", "--max-session-timeout",
                            f"{SESSION_MS}ms")
        self.servers = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server's address").split()[-1]
        self.env = {"ZKR_SERVERS": self.servers}
        self.client = KazooClient(self.servers)
        self.client.start()
        self.addCleanup(self.client.stop)
        self.client.create("/app/data", b"old", makepath=True)
        self.old_czxid = self.client.exists("/app").czxid

    def contenders(self, kind, count):
        """Starts a holder and its waiters, one after another."""
        path = f"/app/{kind}"
        started = [self.start(HOLDER, self.servers, kind, path, str(SESSION_MS))]
        wait_until(started[0].out, "the holder")
        queue = f"{path}/locks" if kind == "semaphore" else path
        while len(started) < count:
            started.append(self.start(HOLDER, self.servers, kind, path, str(SESSION_MS)))
            length = len(started) - (kind == "semaphore")
            wait_until(lambda: kind == "claim_election" or len(self.client.get_children(queue)) == length, "a waiter")
        return started

    def assert_deleted(self):
        """Clients may have created /app again."""
        now = self.client.exists("/app")
        self.assertTrue(now is None or now.czxid != self.old_czxid)
        self.assertIsNone(self.client.exists("/app/data"))

    def assert_one_holder_at_a_time(self, processes):
        wait_until(processes[-1].out, "the last waiter to get the lock")
        terms = sorted((int(one.out().split()[0]), int(one.out().split()[-1])) for one in processes if one.out())
        for (_, valid_until), (next_start, _) in zip(terms, terms[1:]):
            self.assertGreater(next_start, valid_until)

    def deny_create(self, path):
        """Only `self.client` and others with its credentials may still create children."""
        self.client.add_auth("digest", "user:secret")
        self.client.set_acls(path, [make_acl("world", "anyone", read=True, write=True, delete=True), make_acl("auth", "", all=True)])

    def remove(self):
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assert_deleted()
        return run.stderr.decode()

    def test_every_kind_of_lock_is_taken_from_its_holder_first(self):
        locks = {kind: self.contenders(kind, 2 if kind == "claim_election" else 3) for kind in KINDS}
        said = self.remove()
        self.assertNotIn("warning", said)
        for kind, processes in locks.items():
            with self.subTest(kind):
                self.assertIn(f"to give up /app/{kind};", said)
                self.assert_one_holder_at_a_time(processes)

    def test_a_holder_is_asked_whatever_its_path_and_its_neighbours(self):
        names = ("locks", "leases", "members", "owners", "planner", "taken", "x", "x_epoch_lock")
        places = [(kind, f"/app/{kind}/{name}") for kind in KINDS for name in names]
        holders = [self.start(HOLDER, self.servers, kind, path, str(SESSION_MS)) for kind, path in places]
        wait_until(lambda: all(one.out() for one in holders), "the holders")
        said = self.remove()
        self.assertNotIn("warning", said)
        self.assertEqual(said.count("zkr: asking "), len(places), said)

    def test_without_create_permission_a_lock_is_deleted_only_if_it_becomes_free(self):
        self.deny_create(self.client.create("/app/lock"))
        lock = (TOOL, "--auth", "digest:user:secret", "lock", "/app/lock")
        holders = [self.start(*lock, "--restart", "--", "sleep", "600", env=self.env) for _ in range(3)]
        wait_until(lambda: len(self.client.get_children("/app/lock")) == 3, "the contenders")
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertIn(b"needs CREATE and DELETE permission on its path", run.stderr)
        self.assertNotIn(b"asking", run.stderr)
        self.assertEqual(self.client.get("/app/data")[0], b"old")

        for one in holders:
            one.send(signal.SIGTERM)
            one.wait()
        last = self.start(*lock, "-c", "echo held; sleep 600", env=self.env)
        wait_until(last.out, "the holder")
        self.assertNotIn("warning", self.remove())

    def test_without_create_permission_a_contender_that_comes_late_leaves_the_tree_whole(self):
        client = self.client

        class late_contenders(bystander):
            def wants(self, frame):
                return frame[11] in WRITES and b"/app/data" in frame

            def act(self, frame):
                for number in range(2):
                    client.create(f"/app/lock/_c_{number}-lock-", ephemeral=True, sequence=True)

        self.deny_create(self.client.create("/app/lock"))
        network = self.enterContext(contextlib.closing(relays()))
        status, said = network.run([TOOL, "rm", "-r", "/app"], PLAIN | {"ZKR_SERVERS": network.add(self.servers)}, other=late_contenders())
        self.assertEqual(status, 1)
        self.assertIn("needs CREATE and DELETE permission on its path", said)
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_a_mutex_and_a_shared_mutex_on_one_path_have_one_queue(self):
        processes = self.contenders("mutex", 1)
        for kind in ("shared_mutex", "mutex"):
            processes.append(self.start(HOLDER, self.servers, kind, "/app/mutex", str(SESSION_MS)))
            wait_until(lambda: len(self.client.get_children("/app/mutex")) == len(processes), "a waiter")
        self.assertNotIn("warning", self.remove())
        self.assert_one_holder_at_a_time(processes)

    def test_an_own_pattern_makes_one_queue_whose_blockers_all_clients_see(self):
        cases = [(f"{marker}as-{pattern}", f"_c_1-{other}{pattern}") for marker in ("lock-", "latch-")
                 for pattern in ("__lock__", "lock-", "latch-", "__WRIT__", "primary_") if pattern != marker
                 for other in ("", "lock-as-")]
        for number, (ours, theirs) in enumerate(cases):
            with self.subTest(ours=ours, theirs=theirs):
                path = f"/shared{number}"
                holder, waiter, last = (self.client.create(f"{path}/{name}", ephemeral=True, sequence=True, makepath=True)
                                        for name in (f"_c_0-{ours}", theirs, theirs))
                run = self.start(TOOL, "rm", "-r", path, env=self.env)
                wait_until(lambda: self.client.exists(holder).version, "the request")
                self.assertIsNone(self.client.exists(last))
                blockers = [name for name in self.client.get_children(path) if f"{path}/{name}" not in (holder, waiter)]
                self.assertEqual([name[:-10].endswith(ours) for name in blockers], [True, True], blockers)
                self.client.delete(waiter)
                self.client.delete(holder)
                self.assertEqual(run.wait(), 0)
                self.assertEqual(run.err().count("zkr: asking "), 1, run.err())

    def test_a_holder_with_an_own_pattern_stays_readable(self):
        holder = self.client.create("/app/e/_c_0-latch-as-primary_", ephemeral=True, sequence=True, makepath=True)
        self.client.set_acls("/app/e", [make_acl("world", "anyone", read=True)])  # The holder outlasts the command.
        self.assertIn(b"has not responded", self.zkr("rm", "-r", "/app").stderr)
        self.assertEqual(self.client.exists(holder).aversion, 0)

    def test_candidates_that_campaign_again_do_not_keep_the_tree_alive(self):
        words = {"queue": [], "claim": ["--claim"]}
        candidates = {name: [self.elect(f"/app/{name}", "--events", *more) for _ in range(2)] for name, more in words.items()}
        wait_until(lambda: all(any(one.events("granted") for one in both) for both in candidates.values()), "the leaders")
        wait_until(lambda: len(self.client.get_children("/app/queue")) == 2, "the waiter")
        self.assertNotIn("warning", self.remove())
        for both in candidates.values():
            wait_until(lambda: sum(len(one.events("granted")) for one in both) > 1, "the next leader")
            events = sorted((event["at_ns"], event["event"]) for one in both for event in one.events()
                            if event["event"] in ("granted", "ended"))
            self.assertEqual([kind for _, kind in events[:3]], ["granted", "ended", "granted"])

    def test_a_claim_is_recognized_by_the_transaction_that_wrote_its_epoch(self):
        self.client.create("/app/terms", b"0")
        claim = self.client.transaction()
        claim.create("/app/leader", ephemeral=True)
        claim.set_data("/app/leader", b"a")
        claim.set_data("/app/terms", b"1")
        claim.commit()
        run = self.start(TOOL, "rm", "-r", "/app", env=self.env)
        wait_until(lambda: self.client.exists("/app/terms").version == 2, "the request to resign")
        self.client.delete("/app/leader")
        self.assertEqual(run.wait(), 0)
        self.assertNotIn("warning", run.err())
        self.assert_deleted()

    def lose_every_race(self, message="taking the place of a"):
        """Starts the command beside followers that leave it no gap. Returns it, and a time before it replaced the leader."""
        self.client.create("/app/leader_epoch", b"0")
        self.client.create("/app/leader", ephemeral=True)
        run = None
        for epoch in (b"1", b"2", b"3"):
            began = time.monotonic()
            claim = self.client.transaction()
            claim.delete("/app/leader")
            claim.create("/app/leader", ephemeral=True)
            claim.set_data("/app/leader", b"a")
            claim.set_data("/app/leader_epoch", epoch)
            written = claim.commit()[-1].version
            run = run or self.start(TOOL, "rm", "-r", "/app", env=self.env)
            wait_until(lambda: getattr(self.client.exists("/app/leader_epoch"), "version", None) != written or not run.running(),
                       "the next step")
        wait_until(lambda: message in run.err(), message)
        return run, began

    def assert_occupied_for_a_lease(self, began):
        wait_until(lambda: self.client.exists("/app/leader") is None, "the end of the replacement")
        self.assertGreaterEqual(time.monotonic() - began, SESSION_MS / 1000)

    def test_a_claim_is_replaced_if_the_followers_are_faster(self):
        run, began = self.lose_every_race()
        self.assert_occupied_for_a_lease(began)
        self.assertEqual(run.wait(), 0)
        self.assertNotIn("warning", run.err())
        self.assert_deleted()

    def test_a_claim_that_may_not_be_replaced_keeps_the_tree(self):
        self.deny_create("/app")
        run, _ = self.lose_every_race("needs CREATE and DELETE permission")
        self.assertEqual(run.wait(), 1)
        self.assertEqual(sorted(self.client.get_children("/app")), ["data", "leader", "leader_epoch"])

    def test_a_replaced_claim_stays_occupied_after_an_interruption(self):
        run, began = self.lose_every_race()
        run.send(signal.SIGINT)
        self.assert_occupied_for_a_lease(began)

    def test_deleting_one_contender_leaves_the_others_alone(self):
        self.contenders("mutex", 4)

        def queue():
            return [f"/app/mutex/{name}" for name in sorted(self.client.get_children("/app/mutex"), key=lambda name: name[-10:])]

        first, second, third, fourth = queue()
        self.succeeds("rm", "-r", third)
        self.assertEqual(queue(), [first, second, fourth])
        self.assertIn(b"is next in the queue", self.zkr("rm", "-r", second).stderr)
        self.assertEqual(queue()[:2], [first, fourth])  # the third may have joined again
        self.assertEqual(self.client.exists(first).version, 0)
        self.assertRegex(self.zkr("rm", "-r", first).stderr.decode(), r"^zkr: asking [^\n]*\n$")
        self.assertIsNone(self.client.exists(first))

    def test_an_unreadable_directory_is_not_blamed_on_other_clients(self):
        self.client.create("/app/hidden/child", makepath=True)
        self.client.create("/app/hidden_member", ephemeral=True)
        self.client.set_acls("/app/hidden", [make_acl("world", "anyone", admin=True)])
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 1)
        self.assertIn(b"/app/hidden: no_auth", run.stderr)
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_partitions_are_released_first(self):
        # When it is stopped, the command notes whether the tree is still there.
        script = f"""trap "'{TOOL}' get /app/data >>'{self.folder}/seen'; exit" TERM; echo up; sleep 600 & wait"""
        member = self.elect("/app/group", "--count", "2", "--", "sh", "-c", script, verb="shard")
        wait_until(lambda: member.out().count("up") == 2, "the commands of both partitions")
        said = self.remove()
        self.assertIn("asking the members of /app/group to release", said)
        self.assertNotIn("warning", said)
        self.assertEqual((self.folder / "seen").read_text().count("old"), 2)

    def test_an_interrupted_command_deletes_nothing_and_leaves_nothing(self):
        holder, = self.contenders("mutex", 1)
        holder.send(signal.SIGSTOP)
        run = self.start(TOOL, "rm", "-r", "/app", env=self.env)
        wait_until(lambda: "asking" in run.err(), "the request")
        run.send(signal.SIGINT)
        self.assertEqual(run.wait(), 1)
        self.assertIn("interrupted", run.err())
        self.assertEqual(self.client.get("/app/data")[0], b"old")
        self.assertNotIn("zkr rm", self.zkr("who", "/app/mutex").stdout.decode())

    def assert_refused(self, says, *words):
        run = self.zkr("rm", *words)
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertRegex(run.stderr.decode(), says)
        self.assertIsNotNone(self.client.exists(words[-1]))
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_a_holder_of_kazoo_keeps_the_tree(self):
        lock = self.client.Lock("/app/kazoo", "python")
        self.assertTrue(lock.acquire())
        self.assert_refused("python still holds it: it is not a client of zkrecipes", "-r", "/app")
        self.assertEqual(self.client.get_children("/app/kazoo"), [lock.node])
        lock.release()
        self.remove()

    def test_a_holder_that_may_not_be_asked_keeps_the_tree(self):
        holder = self.client.create("/app/private/_c_0-lock-", b"hidden", ephemeral=True, sequence=True, makepath=True)
        self.seal(holder)
        self.assert_refused("hidden still holds it: .*no_auth", "-r", "/app")

    def test_a_stranger_in_the_queue_of_a_lock_keeps_the_tree(self):
        stranger = self.client.create("/app/lock/LOCKNODE", ephemeral=True, sequence=True, makepath=True)
        self.elect("/app/lock", "--extra-pattern", "LOCKNODE", "--", "true", verb="lock")
        wait_until(lambda: len(self.client.get_children("/app/lock")) == 2, "the waiter")
        for words in (stranger,), ("-r", stranger), ("-r", "/app"):
            self.assert_refused("may hold the lock in this directory", *words)

    def test_a_worker_keeps_the_tree_only_while_it_runs_a_task(self):
        self.succeeds("queue", "put", "/app/q", "task")
        worker = self.start(TOOL, "queue", "work", "/app/q", "--", "sh", "-c",
                            f"echo up; until [ -e {self.folder}/go ]; do sleep 0.05; done", env=self.env)
        wait_until(worker.out, "the task")
        znode = "/app/q/workers/" + self.client.get_children("/app/q/workers")[0]
        for words in (znode,), ("-r", "/app/q/workers"):
            self.assert_refused("is a part of a work queue", *words)
        self.assert_refused("a worker that is running task 1", "-r", "/app")
        (self.folder / "go").touch()
        wait_until(lambda: not self.client.get_children("/app/q/taken"), "the end of the task")
        self.remove()

    def test_the_znode_of_a_partition_is_not_deleted_without_its_group(self):
        member = self.elect("/app/group", "--count", "1", "--", "sh", "-c", "echo up; sleep 600", verb="shard")
        wait_until(member.out, "the command")
        for words in ("/app/group/owners/0",), ("-r", "/app/group/owners"):
            self.assert_refused("a member owns this partition", *words)

    def test_registered_services_do_not_keep_the_tree(self):
        one, _ = (self.client.create(f"/app/members/{name}", ephemeral=True, sequence=True, makepath=True) for name in "ab")
        self.succeeds("rm", one)
        self.assertIn("deleting the ephemeral znode /app/members/b", self.remove())

    def test_without_recursive_no_contender_is_deleted(self):
        for words, count in (("lock",), 2), (("lock", "--permits", "1"), 1), (("elect",), 2), (("elect", "--claim"), 1):
            with self.subTest(words):
                path = "/app/" + "".join(words)
                contenders = [self.elect(path, *words[1:], "--", "sh", "-c", "echo up; sleep 600", verb=words[0]) for _ in range(count)]
                wait_until(lambda: any(one.out() for one in contenders), "the holder")
                wait_until(lambda: len(self.succeeds("find", path, "--ephemeral").split()) == count, "the contenders")
                for znode in self.succeeds("find", path, "--ephemeral").split():
                    self.assert_refused("could allow two holders; use zkr rm -r", "-f", znode)

    def test_other_paths_are_deleted_beside_a_holder(self):
        holder, old = (self.client.create("/app/lock/_c_0-lock-", ephemeral=is_live, sequence=True, makepath=True) for is_live in (True, False))
        self.assert_refused("could allow two holders", old, holder)
        self.assertIsNone(self.client.exists(old))

    def test_a_stuck_waiter_can_be_deleted_as_advised(self):
        _, waiter = (self.client.create("/app/lock/_c_0-lock-", ephemeral=True, sequence=True, makepath=True) for _ in range(2))
        self.assert_refused("use zkr rm -r", waiter)
        self.assertEqual(self.zkr("rm", "-r", waiter).returncode, 0)
        self.assertIsNone(self.client.exists(waiter))

    def test_a_command_does_not_delete_its_own_lock_beside_a_waiter(self):
        run = self.elect("/app/job", "-c", f"echo up; until [ -e {self.folder}/go ]; do sleep 0.05; done; '{TOOL}' rm -r /app", verb="lock")
        wait_until(run.out, "the command")
        self.client.create("/app/job/_c_0-lock-", b"next", ephemeral=True, sequence=True)
        (self.folder / "go").touch()
        self.assertEqual(run.wait(), 1)
        self.assertIn("next would hold it at the same time", run.err())
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_a_holder_that_does_not_respond_keeps_the_tree(self):
        self.client.create("/app/curator/_c_0-lock-", b"java", ephemeral=True, sequence=True, makepath=True)
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 1)
        self.assertIn(b"java still holds it: its session is alive and has not responded", run.stderr)
        self.assertEqual(self.client.get_children("/app/curator"), ["_c_0-lock-0000000000"])
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_a_partition_that_is_not_released_keeps_the_tree(self):
        member = self.elect("/app/group", "--count", "1", "--", "sh", "-c", "echo up; sleep 600", verb="shard")
        wait_until(member.out, "the command")
        self.client.create("/app/group/owners/1", ephemeral=True)
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 1)
        self.assertIn(b"/app/group/owners/1 has not been released", run.stderr)
        self.assertEqual(self.client.get("/app/data")[0], b"old")

    def test_a_command_that_runs_under_a_lock_in_the_tree_finishes_its_job(self):
        run = self.elect("/app/job", "-c", f"'{TOOL}' rm -r /app; sleep 600", verb="lock")
        self.assertEqual(run.wait(), 111)
        self.assertIn("this command runs under that holder", run.err())
        self.assert_deleted()

    def test_a_command_under_nested_locks_finishes_its_job(self):
        inner = f"'{TOOL}' lock /b -- '{TOOL}' lock /c -- '{TOOL}' rm -r /app; sleep 600"
        run = self.elect("/app/job", "-c", inner, verb="lock")
        self.assertEqual(run.wait(), 111)
        self.assertIn("this command runs under that holder", run.err())
        self.assert_deleted()

    def test_a_large_tree_takes_few_transactions(self):
        for directory in range(5):
            batch = self.client.transaction()
            for name in ["", *(f"/{number}" for number in range(1000))]:
                batch.create(f"/app/{directory}{name}")
            batch.commit()
        before = self.client.exists("/app/4").czxid
        self.assertEqual(self.remove(), "")
        self.assertLess(self.client.exists("/").pzxid - before, 20)

    def test_a_znode_that_may_not_be_deleted_is_named(self):
        self.client.create("/app/sealed/child", makepath=True)
        self.client.set_acls("/app/sealed", [make_acl("world", "anyone", read=True)])
        self.contenders("mutex", 1)
        self.fails(1, "/app/sealed/child: no_auth", "rm", "-r", "/app")  # in one line, so it has asked no holder
        self.assertEqual(self.client.get("/app/data")[0], b"old")
        self.fails(1, "reserved", "rm", "-r", "/zookeeper")

    def test_one_sealed_parent_among_many_keeps_a_large_tree_whole(self):
        allowing = [make_acl("ip", "127.0.0.1", all=True)]
        self.client.create("/app/tree")
        batch = self.client.transaction()
        for number in range(1500):
            batch.create(f"/app/tree/{number}", acl=allowing)
            batch.create(f"/app/tree/{number}/child")
        batch.commit()
        self.client.create("/app/tree/0/child/deepest")
        for sealed in "/app", "/app/tree", "/app/tree/700", "/app/tree/0/child":
            with self.subTest(sealed):
                self.client.set_acls(sealed, [make_acl("world", "anyone", read=True, admin=True)])
                self.fails(1, "no_auth", "rm", "-r", "/app/tree")
                children = [self.client.exists_async(f"/app/tree/{number}/child") for number in range(1500)]
                self.assertTrue(all(child.get() for child in children))
                self.client.set_acls(sealed, allowing)
        self.remove()

    def fill(self):
        """Adds more znodes than an ordinary transaction of the command deletes."""
        batch = self.client.transaction()
        for number in range(400):
            batch.create(f"/app/data/{number:0100}")
        batch.commit()

    def assert_whole(self):
        self.assertEqual(self.client.exists("/app/data").numChildren, 400)

    def seal(self, path):
        self.client.set_acls(path, [make_acl("world", "anyone", read=True)])

    def protected_holder(self, others):
        """Starts a holder that gives other clients only these permissions on the lock's znodes."""
        holder = self.elect("/app/lock", "--auth", "digest:user:secret", "--acl", "auth::cdrwa", "--acl", f"world:anyone:{others}",
                            "-c", "echo held; sleep 600", verb="lock")
        wait_until(holder.out, "the holder")
        return holder

    def test_an_ephemeral_znode_that_may_not_be_deleted_keeps_a_large_tree_and_its_holders(self):
        self.fill()
        self.client.create("/app/workers/one", ephemeral=True, makepath=True)
        self.seal("/app/workers")
        self.contenders("mutex", 1)
        self.fails(1, "/app/workers/one: no_auth", "rm", "-r", "/app")  # in one line, so it has asked no holder
        self.assert_whole()

    def test_a_holder_that_can_be_neither_asked_nor_deleted_keeps_a_large_tree(self):
        self.fill()
        self.assertTrue(self.client.Lock("/app/kazoo").acquire())
        self.seal("/app/kazoo")
        run = self.zkr("rm", "-r", "/app")
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertRegex(run.stderr.decode(), "/app/kazoo: .* cannot be asked")
        self.assert_whole()

    def test_a_holder_that_deletes_its_own_znode_needs_no_permission(self):
        for others in "rw", "crw":
            with self.subTest(others):
                self.client.ensure_path("/app/data")
                self.fill()
                holder = self.protected_holder(others)
                self.assertNotIn("warning", self.remove())
                self.assertEqual(holder.wait(), 111)

    def test_a_leader_that_deletes_its_own_claim_needs_no_permission(self):
        self.client.create("/app/leader_epoch", b"0")
        self.client.add_auth("digest", "user:secret")
        self.client.set_acls("/app", [make_acl("world", "anyone", read=True), make_acl("auth", "", all=True)])
        leader = self.elect("/app/leader", "--claim", "--auth", "digest:user:secret", "--", "sh", "-c", "echo leading; sleep 600")
        wait_until(leader.out, "the leader")
        run = self.zkr("rm", "-r", "/app/leader")
        self.assertEqual(run.returncode, 0, run.stderr)
        self.assertIsNone(self.client.exists("/app/leader"))

    def slow_holder(self, *words):
        """Starts a command, and returns it once it waits for a holder. Also returns the holder's znode."""
        holder = self.client.create("/app/lock/_c_0-lock-", ephemeral=True, sequence=True, makepath=True)
        run = self.start(TOOL, *words, env=self.env)
        wait_until(lambda: self.client.exists(holder).version, "the request")
        return run, holder

    def test_a_znode_that_is_protected_during_the_wait_for_a_holder_keeps_a_large_tree(self):
        self.fill()
        run, holder = self.slow_holder("rm", "-r", "/app")
        self.client.create("/app/late/child", makepath=True)
        self.seal("/app/late")
        self.client.delete(holder)
        self.assertEqual(run.wait(), 1)
        self.assertIn("/app/late/child: no_auth", run.err())
        self.assert_whole()

    def test_the_timeout_does_not_limit_the_wait_for_a_holder(self):
        run, holder = self.slow_holder("--timeout", f"{FACTOR}s", "rm", "-r", "/app")
        ends = time.monotonic() + 1.5 * FACTOR
        wait_until(lambda: time.monotonic() > ends, "the timeout to pass")
        self.client.delete(holder)
        self.assertEqual(run.wait(), 0, run.err())

    def test_a_lost_reply_does_not_skip_the_check_of_permissions(self):
        self.fill()
        self.client.create("/app/sealed/child", makepath=True)
        self.seal("/app/sealed")
        network = self.enterContext(contextlib.closing(relays()))
        status, said = network.run([TOOL, "rm", "-r", "/app"], PLAIN | {"ZKR_SERVERS": network.add(self.servers)}, fault(0, True, True, False))
        self.assertEqual(status, 1)
        self.assertIn("/app/sealed/child: no_auth", said)
        self.assert_whole()

    def test_directories_with_one_hidden_acl_share_their_check(self):
        without_admin = [make_digest_acl("user", "secret", read=True, write=True, create=True, delete=True)]
        self.client.add_auth("digest", "user:secret")
        batch = self.client.transaction()
        for number in range(200):
            batch.create(f"/app/{number}", acl=without_admin)
            batch.create(f"/app/{number}/child")
        batch.commit()
        before = self.client.exists("/app/0").czxid
        self.succeeds("--auth", "digest:user:secret", "rm", "-r", "/app")
        self.assertLess(self.client.exists("/").pzxid - before, 10)


if __name__ == "__main__":
    unittest.main()
