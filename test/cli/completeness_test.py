#!/usr/bin/env python3
"""Tests that a command does its whole job, or says what is left. Usage: completeness_test.py ZKR"""

import contextlib
import unittest

from durable import connection
from faulty_relay import WRITES, bystander, relays
from node_requests import create
from tool import FACTOR, PLAIN, TOOL, tool_test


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


if __name__ == "__main__":
    unittest.main()
