#!/usr/bin/env python3
"""Tests that a command does its whole job, or says what is left. Usage: completeness_test.py ZKR"""

import contextlib
import unittest

from durable import connection
from faulty_relay import WRITES, bystander, relays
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

    def test_a_created_chroot_gets_the_acl(self):
        self.env["ZKR_AUTH"] = "digest:ann:secret"
        for line in ("create /a ACL", "lock /a ACL -- true", "elect /a ACL -- true", "register /a ACL -- true", "queue put /a task ACL",
                     "config set /a k=v ACL", "shard /a --count 1 ACL -- true"):
            top = "/" + line.split()[0]
            env = {"ZKR_SERVERS": f"zk://{self.servers}{top}/app?chroot=create"}
            self.assertEqual(self.zkr(*line.replace("ACL", "--acl world:anyone:r").split(), env=env).returncode, 1, line)
            self.fails(1, "no_node", "stat", top)
            for _ in range(1 if top == "/create" else 2):
                self.zkr(*line.replace("ACL", "--acl auth::cdrwa").split(), env=env).check_returncode()
            for path in (top, top + "/app"):
                self.assertRegex(self.succeeds("acl", "get", path), r"^digest:ann:\S+\n$")

    def test_a_chroot_gets_the_acl_again_after_a_wipe(self):
        self.env["ZKR_AUTH"] = "digest:ann:secret"
        self.succeeds("create", "/top")
        uri = f"zk://{self.servers}/top/app?chroot=create"
        self.fails(1, "lock this client out", "--servers", uri, "create", "/a", "--acl", "world:anyone:r")
        leader = self.elect("/e", "--servers", uri, "--acl", "auth::cdrwa", "--events")
        wait_until(lambda: leader.events("granted"), "the first term")
        self.server.process.kill()
        self.server.wait()
        terms = len(leader.events("granted"))
        self.start(TOOL, "server", "--port", self.servers.split(":")[1])
        wait_until(lambda: len(leader.events("granted")) > terms, "a term on the empty server")
        for path in ("/top", "/top/app"):
            self.assertRegex(self.succeeds("acl", "get", path), r"^digest:ann:\S+\n$")

    def test_a_following_mirror_reports_a_znode_that_has_no_event(self):
        # Such a server sends no event, and the cache's own check would need minutes to reach the middle of this tree.
        server = self.start(TOOL, "server", "--port", "0", "--compat", "3.9")
        self.env["ZKR_SERVERS"] = address = wait_until(server.out, "the address").split()[-1]
        self.enterContext(contextlib.closing(connection(address))).call_all([create("/a"), *(create(f"/a/{n:03}") for n in range(600))])
        mirrors = [self.start(TOOL, "mirror", "/a", target, "--follow", env=self.env) for target in ("/b", "/c")]
        wait_until(lambda: all(one.out() for one in mirrors), "the first passes")
        self.succeeds("create", "/a/300/hidden", "data", "--acl", "world:anyone:a")
        wait_until(lambda: all("/a/300/hidden" in one.err() for one in mirrors), "the reports")
        mirrors[0].process.terminate()
        self.assertEqual(mirrors[0].wait(), 1)
        self.succeeds("acl", "set", "/a/300/hidden", "world:anyone:cdrwa")
        wait_until(lambda: "+ /c/300/hidden" in mirrors[1].out(), "the copy")


if __name__ == "__main__":
    unittest.main()
