#!/usr/bin/env python3
"""Gives one of three Apache servers other data, and follows the advice of `zkr doctor`. Usage: divergence_test.py ZKR"""

import json
import os
import re
import shutil
import unittest

import servers
from ensemble_config_test import local_ensemble
from tool import TOOL, wait_until


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class divergence(local_ensemble):
    def seed(self, member, data):
        """Gives a server a history of its own. All histories have the same zxids and the same number of znodes."""
        with servers.bundled(TOOL, "--data", self.folder / f"member-{member}/data", "--log-level", "error") as port:
            self.succeeds("--servers", f"127.0.0.1:{port}", "create", "/value", data)

    def start_servers(self):
        done = self.ensemble("start")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def write_past_the_next_digest(self):
        for _ in range(45):  # Each command makes three transactions: it opens a session, writes, and closes the session.
            self.succeeds("create", "/write-", "--mode", "sequential")

    def test_the_odd_server_is_found_and_the_advice_repairs_it(self):
        self.init()
        addresses = [f"127.0.0.1:{self.port + i}" for i in range(3)]
        self.env |= {"ZKR_SERVERS": ",".join(addresses), "JVMFLAGS": "-Dzookeeper.forceSync=no"}
        self.seed(1, "right")
        shutil.copytree(self.folder / "member-1/data/version-2", self.folder / "member-2/data/version-2")
        self.seed(3, "wrong")
        self.start_servers()
        self.assertEqual([self.succeeds("--servers", one, "get", "/value") for one in addresses], ["right", "right", "wrong"])
        self.write_past_the_next_digest()

        check = wait_until(lambda: (done := self.run_tool("check")).returncode == 2 and done.stdout, "the difference")
        self.assertIn(f"the data of {addresses[2]} differs from that of {addresses[0]} and {addresses[1]}", check)
        finding, = (one for one in json.loads(self.run_tool("doctor", "--json").stdout)["problems"] if "data" in one["problem"])
        self.assertEqual(re.findall(r"127\.0\.0\.1:\d+", finding["advice"]), [addresses[2]])

        self.ensemble("stop", "--member", "3")
        wait_until(lambda: "leader" in self.run_tool("status").stdout and self.run_tool("status").returncode == 0, "a leader")
        (self.folder / "member-3/data/version-2").rename(self.folder / "kept")
        self.start_servers()
        self.write_past_the_next_digest()
        self.assertEqual([self.succeeds("--servers", one, "get", "/value") for one in addresses], ["right"] * 3)
        self.assertIn("OK - all 3", self.succeeds("check"))


if __name__ == "__main__":
    unittest.main()
