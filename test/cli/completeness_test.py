#!/usr/bin/env python3
"""Tests that a command does its whole job, or says what is left. Usage: completeness_test.py ZKR"""

import json
import contextlib
import itertools
import re
import unittest

from durable import connection
from faulty_relay import WRITES, bystander, fault, relays
from node_requests import create
from tool import FACTOR, PLAIN, TOOL, tool_test, wait_until


class faster_writer(bystander):
    """Adds a child to /app before every request that would delete /app."""

    def __init__(self, session):
        self.session = session

    def wants(self, frame):
        return frame[11] in WRITES and b"\0\4/app" in frame

    def act(self, frame):
        self.session.call_all([create("/app/n", flags=2)])


class completeness(tool_test):
    def test_rm_ends_beside_a_faster_writer(self):
        self.succeeds("create", "-p", "/app/old")
        network = self.enterContext(contextlib.closing(relays()))
        writer = faster_writer(self.enterContext(contextlib.closing(connection(self.servers))))
        status, said = network.run([TOOL, "--timeout", f"{2 * FACTOR}s", "rm", "-r", "/app"],
                                   PLAIN | {"ZKR_SERVERS": network.add(self.servers)}, other=writer)
        self.assertEqual(status, 1)
        self.assertRegex(said, r"keep creating.*; deleted (at least )?\d+ znodes, and left the rest of /app\n")

    def test_rm_beside_a_faster_writer_never_deletes_under_a_holder(self):
        candidates = [self.elect("/app/primary", "--events") for _ in range(3)]
        wait_until(lambda: len(self.zkr("ls", "/app/primary").stdout.split()) == 3, "the candidates")
        network = self.enterContext(contextlib.closing(relays()))
        writer = faster_writer(self.enterContext(contextlib.closing(connection(self.servers))))
        status, said = network.run([TOOL, "--timeout", f"{FACTOR}s", "rm", "-r", "/app"],
                                   PLAIN | {"ZKR_SERVERS": network.add(self.servers)}, other=writer)
        self.assertEqual(status, 1)
        self.assertIn("keep creating", said)
        self.assertNotIn("warning", said)

        def terms():
            events = sorted((event["at_ns"], event["event"]) for one in candidates for event in one.events())
            return [kind for _, kind in events if kind in ("granted", "ended")]

        seen = wait_until(lambda: terms()[-1] == "granted" and terms(), "the next leader")
        self.assertEqual(seen, ["granted", "ended"] * (len(seen) // 2) + ["granted"])

    def test_the_advice_completes_an_interrupted_move_of_a_queue(self):
        network = self.enterContext(contextlib.closing(relays()))
        environment = PLAIN | {"ZKR_SERVERS": network.add(self.servers), "XDG_STATE_HOME": str(self.folder)}
        advised = 0
        for number in itertools.count():
            words = ["mv", f"/q{number}", f"/moved{number}"]
            self.succeeds("queue", "put", words[1], "first", "second")
            lost_reply = fault(skip=number, only_writes=True, applied=True, kills=False)
            status, said = network.run([TOOL, *words], environment, lost_reply)
            if lost_reply.skip >= 0:
                break
            if status != 0 and self.zkr("stat", words[1]).returncode == 0:
                advised += 1
                again = self.zkr(*words, *re.findall(r"run the command again with (--replace)", said))
                self.assertEqual(again.returncode, 0, (said, again.stderr))
            self.fails(1, "no_node", "stat", words[1])
            self.assertEqual([self.succeeds("get", f"{words[2]}/tasks/{id}") for id in (1, 2)], ["first", "second"])
        self.assertGreater(advised, 1)

    def test_a_created_chroot_gets_the_acl(self):
        self.env["ZKR_AUTH"] = "digest:ann:secret"
        for line in ("create /a ACL", "lock /a ACL -- true", "elect /a ACL -- true", "register /a ACL -- true", "queue put /a task ACL",
                     "config set /a k=v ACL", "shard /a --count 1 ACL -- true"):
            top = "/" + line.split()[0]
            env = {"ZKR_SERVERS": f"zk://{self.servers}{top}/app?chroot=create"}
            # Only `create` needs no more than the CREATE permission.
            for acl in ("world:anyone:r", "unknown:ann:cdrwa", *([] if top == "/create" else ["auth::crwa --acl ip:192.0.2.1:cdrwa"])):
                self.assertEqual(self.zkr(*line.replace("ACL", f"--acl {acl}").split(), env=env).returncode, 1, line)
                self.fails(1, "no_node", "stat", top)
            for _ in range(1 if top == "/create" else 2):
                self.zkr(*line.replace("ACL", "--acl auth::cdrwa").split(), env=env).check_returncode()
            self.assertRegex(self.succeeds("acl", "get", top + "/app"), r"^digest:ann:\S+\n$")
            self.assertEqual(self.succeeds("acl", "get", top), "world:anyone:cdrwa\n")
        self.succeeds("--servers", f"zk://{self.servers}/lock/other?chroot=create", "lock", "/a", "--acl", "auth::cdr", "--", "true",
                      env={"ZKR_AUTH": "digest:bob:secret"})

    def test_an_existing_chroot_needs_no_second_session(self):
        def session_of_a_lock():
            return json.loads(self.succeeds("lock", "/a", "--acl", "world:anyone:cdrwa", "-c", f"{TOOL} stat --json $ZKR_NODE"))["stat"]["ephemeral_owner"]

        self.succeeds("create", "/app")
        self.env["ZKR_SERVERS"] = f"zk://{self.servers}/app?chroot=create"
        first = session_of_a_lock()
        self.assertEqual(session_of_a_lock() - first, 2)  # The server numbers its sessions, and `stat` has one too.

    def test_the_parents_of_a_chroot_are_not_open_below_a_protected_znode(self):
        self.env["ZKR_AUTH"] = "digest:ann:secret"
        self.succeeds("create", "/team", "--acl", "auth::cdrwa", "--acl", "world:anyone:r")
        self.succeeds("--servers", f"zk://{self.servers}/team/prod/app?chroot=create", "create", "/a", "--acl", "auth::cdrwa")
        self.assertRegex(self.succeeds("acl", "get", "/team/prod"), r"^digest:ann:\S+\n$")

    def test_a_chroot_gets_the_acl_again_after_a_wipe(self):
        self.succeeds("create", "/top")
        self.env["ZKR_AUTH"] = "digest:ann:secret"
        uri = f"zk://{self.servers}/top/app?chroot=create"
        self.fails(1, "lock this client out", "--servers", uri, "create", "/a", "--acl", "world:anyone:r")
        leader = self.elect("/e", "--servers", uri, "--acl", "auth::cdrwa", "--events")
        wait_until(lambda: leader.events("granted"), "the first term")
        self.server.process.kill()
        self.server.wait()
        terms = len(leader.events("granted"))
        self.start(TOOL, "server", "--port", self.servers.split(":")[1])
        wait_until(lambda: len(leader.events("granted")) > terms, "a term on the empty server")
        self.assertRegex(self.succeeds("acl", "get", "/top/app"), r"^digest:ann:\S+\n$")


if __name__ == "__main__":
    unittest.main()
