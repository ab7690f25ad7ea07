#!/usr/bin/env python3
"""Measures the CPU time and peak memory of export, import, cp, mv and mirror for two sizes, and checks that both grow linearly.

Usage: tree_scale_test.py ZKR. ZKR_TEST_TREE_ZNODES sets the larger number of znodes; the smaller one is a tenth of it.
"""

import json
import os
import unittest

from cost import HAS_GNU_TIME, check_linear_growth, measure
from tool import TOOL, tool_test

ZNODES = int(os.environ.get("ZKR_TEST_TREE_ZNODES", "10000"))


def nodes(top, count):
    """Yields `count` znodes. Half of them are siblings, and the others form pairs with an ACL of their own and a counter gap."""
    yield {"path": top, "next_sequence": count}
    for i in range(count // 2 - 1):
        yield {"path": f"{top}/item-{i:010}", "data": f"{i:100}"}
    for i in range(count // 4):
        yield {"path": f"{top}/pair-{i}", "data": None, "next_sequence": 2,
               "acl": ["world:anyone:cdrwa", f"ip:10.{i >> 16}.{i >> 8 & 255}.{i & 255}:r"]}
        yield {"path": f"{top}/pair-{i}/leaf", "data": f"{i:100}"}


class tree_scale(tool_test):
    def costs(self, count):
        top = f"/{count}"
        original, exported = self.folder / "original.jsonl", self.folder / "exported.jsonl"
        lines = [json.dumps(node) + "\n" for node in nodes(f"{top}/a", count)]
        original.write_text("".join(lines), "ascii")
        commands = {"import": ["import", original],
                    "cp": ["cp", f"{top}/a", f"{top}/b"],
                    "mv": ["mv", f"{top}/b", f"{top}/c"],
                    "mirror": ["mirror", f"{top}/c", f"{top}/d"],
                    "mirror, no changes": ["mirror", f"{top}/a", f"{top}/d"],
                    "export": ["export", f"{top}/d", "-o", exported]}
        found = {name: measure([TOOL, *words], self.env) for name, words in commands.items()}
        copies = {node["path"]: node for node in map(json.loads, exported.read_text("ascii").splitlines())}
        self.assertEqual(len(copies), len(lines))
        for node in nodes(f"{top}/d", count):
            self.assertLessEqual(node.items(), copies[node["path"]].items())
        return found

    @unittest.skipUnless(HAS_GNU_TIME, "needs GNU time")
    def test_ten_times_the_znodes_cost_about_ten_times_as_much(self):
        check_linear_growth(self, self.costs, ZNODES, "znodes")


if __name__ == "__main__":
    unittest.main()
