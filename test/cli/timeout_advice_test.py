#!/usr/bin/env python3
"""Tests that `zkr doctor` advises the session timeouts of the manual's table. Usage: timeout_advice_test.py ZKR"""
import json
import unittest
from pathlib import Path

from operators_test import operators_test, srvr

PAGE = Path(__file__).resolve().parents[2] / "docs/operating/production.md"


class timeout_advice(operators_test):
    def configured(self, tick, sync_limit, longest, mode="leader"):
        return self.plays(srvr(mode), conf=f"tickTime={tick * 1000}\nsyncLimit={sync_limit}\nmaxSessionTimeout={longest * 1000}\n")

    def advice(self, server, timeout, options=""):
        report = json.loads(self.says("--session-timeout", f"{timeout}s", "doctor", "--json", servers=[f"zk://{server}{options}"])[1])
        self.assertNotIn("ZooKeeper leader stalls", str(report["problems"] + report["not_looked_at"]), "these set the exit status")
        return "".join(one["advice"] for one in report["warnings"] if "ZooKeeper leader stalls" in one["problem"])

    def test_each_row_of_the_manual(self):
        rows = PAGE.read_text().partition("| server configuration |")[2].partition("\n\n")[0].splitlines()[2:]
        self.assertGreaterEqual(len(rows), 3)
        for row in rows:
            with self.subTest(row):
                tick, sync_limit, _, _, with_tick, without_tick = (int(cell.split()[0]) for cell in row.split("|")[2:-1])
                server = self.configured(tick, sync_limit, 120)
                for timeout, options in (with_tick, f"?tick_time={tick}s"), (without_tick, ""):
                    self.assertEqual(self.advice(server, timeout, options), "")
                    self.assertEqual(self.advice(server, timeout - 1, options),
                                     f"to keep them, use the client options session_timeout={with_tick}s and tick_time={tick}s")

    def test_servers_that_do_not_allow_the_timeout(self):
        self.assertIn("and set maxSessionTimeout=39000 in zoo.cfg", self.advice(self.configured(2, 5, 30), 60))

    def test_a_standalone_server_has_no_election(self):
        self.assertEqual(self.advice(self.configured(2, 5, 40, "standalone"), 20), "")


if __name__ == "__main__":
    unittest.main()
