#!/usr/bin/env python3
"""Measures the CPU time and peak memory of `zkr config` for two sizes, and checks that both grow linearly.

Usage: config_scale_test.py ZKR. ZKR_TEST_CONFIG_KEYS sets the larger number of keys; the smaller one is a tenth of it.
"""

import json
import os
import resource
import subprocess
import unittest
from pathlib import Path

from tool import TOOL, tool_test

KEYS = int(os.environ.get("ZKR_TEST_CONFIG_KEYS", "30000"))
LINE_FORMATS = {"txt": "key.{0}=value {0}\n", "conf": "key.{0} = value {0}\n", "properties": "key.{0}: value {0}\n",
                "env": 'export key.{0}="value {0}"\n'}


class config_scale(tool_test):
    def measure(self, *words):
        """Returns the CPU seconds and the peak memory in MiB of one run."""
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        # A direct child of Python would inherit Python's peak memory.
        run = subprocess.run(["/usr/bin/time", "-f", "%M", TOOL, "config", *words], env=os.environ | self.env,
                             stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        self.assertEqual(run.returncode, 0, run.stderr)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime, int(run.stderr) / 1024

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

    @unittest.skipUnless(Path("/usr/bin/time").exists(), "needs GNU time")
    def test_ten_times_the_keys_cost_about_ten_times_as_much(self):
        few, many = self.costs(KEYS // 10), self.costs(KEYS)
        print(f"\n{'':24}{KEYS // 10:>14} keys{KEYS:>14} keys")
        for name in few:
            print(f"{name:24}" + "".join(f"{cpu:7.2f} s{memory:6.0f} MiB" for cpu, memory in (few[name], many[name])))
        for name in few:
            self.assertLess(many[name][0], 25 * few[name][0] + 0.1, name)
            self.assertLess(many[name][1], 12 * few[name][1], name)


if __name__ == "__main__":
    unittest.main()
