#!/usr/bin/env python3
"""Tests of `zkr break` on the bundled server. Usage: break_test.py ZKR LOCK_HOLDER"""

import json
import signal
import sys
import unittest

from kazoo.client import KazooClient
from kazoo.security import make_acl
from tool import FACTOR, SESSION_MS, TICK_MS, TOOL, tool_test, wait_until

HOLDER = sys.argv.pop(1)


class breaking(tool_test):
    def setUp(self):
        super().setUp()
        server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms", "--max-session-timeout",
                            f"{SESSION_MS}ms")
        self.servers = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server's address").split()[-1]
        self.env = {"ZKR_SERVERS": self.servers}

    def library(self, kind, path):
        return self.start(HOLDER, self.servers, kind, path, str(SESSION_MS))

    def holder_and_waiter(self, kind, path):
        holder = self.library(kind, path)
        wait_until(holder.out, "the holder")
        waiter = self.library(kind, path)
        wait_until(lambda: kind == "claim_election" or len(self.contenders(path)) == 2, "the waiter")
        return holder, waiter

    def contenders(self, path):
        return json.loads(self.succeeds("who", path, "--json"))["contenders"]

    def kazoo(self):
        client = KazooClient(self.servers)
        client.start()
        self.addCleanup(client.stop)
        return client

    def assert_handed_over_safely(self, holder, waiter):
        first_step = int(wait_until(waiter.out, "the waiter to get the lock").split()[0])
        self.assertGreater(first_step, int(holder.out().split()[-1]), "the holder's last valid_until()")

    def assert_refused(self, says, *words):
        run = self.zkr("break", *words)
        self.assertEqual(run.returncode, 1, run.stderr)
        self.assertIn(says, run.stderr.decode().splitlines()[-1])

    def test_a_waiter_that_does_not_list_again_gets_the_lock_after_the_holder(self):
        for kind in ("mutex", "leader_election", "claim_election"):
            with self.subTest(kind):
                holder, waiter = self.holder_and_waiter(kind, f"/{kind}")
                self.assertEqual(self.zkr("break", f"/{kind}").returncode, 0)
                self.assert_handed_over_safely(holder, waiter)

    def test_an_interrupted_break_frees_nothing(self):
        holder, waiter = self.holder_and_waiter("mutex", "/m")
        holder.send(signal.SIGSTOP)
        run = self.start(TOOL, "break", "/m", env=self.env)
        wait_until(lambda: "asking" in run.err(), "the mark")
        run.send(signal.SIGINT)
        self.assertEqual(run.wait(), 1)
        self.assertIn("interrupted", run.err())
        self.assert_handed_over_safely(holder, waiter)

    def test_lease_does_not_delete_a_znode_whose_mark_keeps_being_erased(self):
        client = self.kazoo()
        znode = client.create("/m/_c_0-lock-", ephemeral=True, sequence=True, makepath=True)
        run = self.start(TOOL, "break", "/m", "--lease", f"{500 * FACTOR}ms", env=self.env)
        wait_until(lambda: client.set(znode, b"status") and not run.running(), "the end of the break")
        self.assertEqual(run.wait(), 1)
        self.assertIn("may have missed the mark", run.err())
        self.assertIsNotNone(client.exists(znode))

    def test_without_permissions_it_says_what_it_needs(self):
        _, waiter = self.holder_and_waiter("mutex", "/m")
        self.succeeds("acl", "set", self.contenders("/m")[0]["node"], "world:anyone:r")
        self.assert_refused("needs READ and WRITE permission", "/m", "--lease", "100ms")
        self.assertEqual((len(self.contenders("/m")), waiter.out()), (2, ""))

    def test_a_holder_without_a_lease_keeps_its_lock_and_its_znode_unless_lease_is_given(self):
        client = self.kazoo()
        self.assertTrue(client.Lock("/k", "python").acquire())
        znode = self.contenders("/k")[0]["node"]
        self.assert_refused("Stop its process", "/k")
        self.assertEqual(client.get(znode)[0], b"python")
        self.assertEqual(self.zkr("break", "/k", "--lease", "100ms").returncode, 0)
        self.assertEqual(client.get_children("/k"), [])

    def test_the_epoch_of_kafkas_controller_is_not_written(self):
        client = self.kazoo()
        client.create("/controller_epoch", b"7")
        client.create("/controller", b"1", ephemeral=True)
        self.assert_refused("stop the owner's process", "/controller")
        self.assert_refused("too short", "/controller", "--lease", "1h")
        self.assertEqual(client.get("/controller")[0], b"1")
        self.assertEqual(self.zkr("break", "/controller", "--lease", "100ms").returncode, 0)
        self.assertEqual((client.exists("/controller"), client.exists("/controller_epoch").version), (None, 0))

    def test_the_epoch_of_another_election_is_rejected(self):
        self.holder_and_waiter("claim_election", "/a")
        self.holder_and_waiter("claim_election", "/b")
        self.assert_refused("is not the epoch znode", "/a", "--epoch-path", "/b_epoch")
        self.assert_refused("is not the epoch znode", "/b", "--epoch-path", "/a_epoch")

    def test_a_persistent_znode_is_deleted_only_if_it_is_named(self):
        self.succeeds("create", "-p", "/p/block-0000000000", "data")
        self.assert_refused("may be ordinary data", "/p")
        self.assertEqual(self.zkr("break", "/p", "block-0000000000").returncode, 0)
        self.assertEqual(self.succeeds("ls", "/p"), "")

    def test_two_breaks_at_once_leave_the_znode_as_it_was(self):
        client = self.kazoo()
        znode = client.create("/c/_c_0-lock-", b"curator", ephemeral=True, sequence=True, makepath=True)
        acl = [make_acl("world", "anyone", all=True), make_acl("ip", "127.0.0.1", write=True)]
        client.set_acls(znode, acl)
        first = self.start(TOOL, "break", "/c", env=self.env)
        wait_until(lambda: "asking" in first.err(), "the mark")
        self.assert_refused("Stop its process", "/c")
        self.assertEqual(first.wait(), 1)
        self.assertEqual((client.get(znode)[0], client.exists(znode).aversion), (b"curator", 1))


if __name__ == "__main__":
    unittest.main()
