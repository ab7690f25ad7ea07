#!/usr/bin/env python3
"""Runs the examples of client.md, sessions.md and errors.md in docs/client. Usage: client_examples_test.py ZKR EXAMPLES_DIRECTORY"""

import http.client
import json
import re
import sys
import unittest
from pathlib import Path

from tool import FACTOR, TOOL, tool_test, wait_until

EXAMPLES = Path(sys.argv.pop(1))


class example_test(tool_test):
    def run_example(self, name):
        example = self.start(str(EXAMPLES / f"example_{name}"), self.servers)
        return example.wait(), example.out(), example.err()


class basics(example_test):
    def test_it_does_each_operation_and_leaves_nothing_behind(self):
        expected = "data one, version 0\nversion 1\nchild worker\nthe znode does not exist\n/example-flag: removed\n"
        self.assertEqual(self.run_example("basics"), (0, expected, ""))
        self.assertEqual(self.succeeds("ls", "/"), "zookeeper\n")


class session(example_test):
    def test_it_creates_its_chroot(self):
        example = self.start(str(EXAMPLES / "example_session"), self.servers + "/app")
        self.assertEqual((example.wait(), example.err()), (0, ""))
        self.assertEqual(self.succeeds("ls", "/"), "app\nzookeeper\n")


class unknown_outcome(example_test):
    PLACED = (0, "the order was placed\n", "")

    def setUp(self):
        """Replaces the usual server with one that accepts fault rules."""
        super().setUp()
        server = self.start(TOOL, "server", "--port", "0", "--faults")
        port = wait_until(lambda: re.search(r"faults on http://(\S+) token (\w+)\n", server.out()), "the fault port")
        self.fault_address, self.token = port.groups()
        self.servers = wait_until(lambda: re.search(r"listening on (\S+)\n", server.out()), "the client port")[1]
        self.env = {"ZKR_SERVERS": self.servers}

    def fail_transactions(self, action, times=1):
        connection = http.client.HTTPConnection(self.fault_address, timeout=20 * FACTOR)
        self.addCleanup(connection.close)
        connection.request("POST", "/faults", json.dumps({"at": "multi", "action": action, "times": times}),
                           {"Authorization": f"Bearer {self.token}"})
        self.assertEqual(connection.getresponse().status, 200)

    def orders(self):
        return self.succeeds("ls", "/").count("example-order-")

    def assert_unresolved(self):
        status, out, err = self.run_example("unknown_outcome")
        self.assertEqual((status, out), (1, ""))
        self.assertIn("the order may have been placed", err)

    def test_without_a_fault_the_order_is_placed_and_the_marker_deleted(self):
        self.assertEqual(self.run_example("unknown_outcome"), self.PLACED)
        self.assertEqual(self.orders(), 1)
        self.assertNotIn("_commit_", self.succeeds("ls", "/"))

    def test_a_lost_reply_is_resolved_as_applied(self):
        self.fail_transactions("close_after")
        self.assertEqual(self.run_example("unknown_outcome"), self.PLACED)
        self.assertEqual(self.orders(), 1)

    def test_a_lost_request_is_retried(self):
        self.fail_transactions("close_before", times=2)
        self.assertEqual(self.run_example("unknown_outcome"), self.PLACED)
        self.assertEqual(self.orders(), 1)

    def test_a_rejected_order_is_not_applied(self):
        self.succeeds("acl", "set", "/", "world:anyone:r")
        self.assertEqual(self.run_example("unknown_outcome"),
                         (1, "", "the order was not placed; it is safe to try again\n"))
        self.assertEqual(self.orders(), 0)

    def test_the_barrier_needs_no_permission_on_the_root(self):
        self.succeeds("acl", "set", "/", "world:anyone:cdwa")
        self.fail_transactions("close_after")
        self.assertEqual(self.run_example("unknown_outcome"), self.PLACED)

    def test_nothing_is_concluded_if_the_session_expires(self):
        self.fail_transactions("expire_session")
        self.assert_unresolved()


if __name__ == "__main__":
    unittest.main()
