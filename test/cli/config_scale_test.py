#!/usr/bin/env python3
"""Measures the CPU time and peak memory of `zkr config` for two sizes, and checks that both grow linearly.

Usage: config_scale_test.py ZKR. ZKR_TEST_CONFIG_KEYS sets the larger number of keys; the smaller one is a tenth of it.
"""

import json
import os
import unittest

from cost import HAS_GNU_TIME, check_linear_growth, measure
from tool import TOOL, tool_test

KEYS = int(os.environ.get("ZKR_TEST_CONFIG_KEYS", "30000"))
LINE_FORMATS = {"txt": "key.{0}=value {0}\n", "conf": "key.{0} = value {0}\n", "properties": "key.{0}: value {0}\n",
                "env": 'export key.{0}="value {0}"\n'}


class config_scale(tool_test):
    def measure(self, *words):
        return measure([TOOL, "config", *words], self.env)

    def costs(self, keys):
        found = {}
        texts = {suffix: "".join(map(line.format, range(keys))) for suffix, line in LINE_FORMATS.items()}
        texts["json"] = json.dumps({"content": {f"key.{i}": f"value {i}" for i in range(keys)}})
        for suffix, text in texts.items():
            file = self.folder / f"app.{suffix}"
            file.write_text(text, "ascii")
            found[f"publish {file.name}"] = self.measure("publish", f"/{suffix}{keys}", str(file))
        found["get"] = self.measure("get", f"/env{keys}")
        found["get --json"] = self.measure("get", f"/env{keys}", "--json")
        found["publish --json"] = self.measure("publish", f"/new{keys}", str(file), "--json")
        self.assertEqual(json.loads(self.succeeds("config", "get", f"/env{keys}", "--json"))["content"],
                         json.loads(texts["json"])["content"])
        return found

    def test_a_large_configuration_is_split_to_fit_a_lower_request_size(self):
        file = self.folder / "large.txt"
        file.write_text("".join(f"key{i}={'v' * 1000}\n" for i in range(700)), "ascii")
        self.succeeds("--servers", f"zk://{self.servers}?max_request_bytes=300000", "config", "publish", "/large", str(file))
        self.assertEqual(self.succeeds("config", "get", "/large").count("\n"), 700)

    @unittest.skipUnless(HAS_GNU_TIME, "needs GNU time")
    def test_ten_times_the_keys_cost_about_ten_times_as_much(self):
        check_linear_growth(self, self.costs, KEYS, "keys")


if __name__ == "__main__":
    unittest.main()
