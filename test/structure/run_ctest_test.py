#!/usr/bin/env python3
"""Checks that scripts/run-ctest and run_unittest.py count only what ran and passed."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CASES = '''
import os, unittest
def first_time(): return not os.path.exists("ran") and not os.mkdir("ran")
class passes(unittest.TestCase):
    def test(self): pass
class fails(unittest.TestCase):
    def test(self): self.fail()
class empty(unittest.TestCase): pass
@unittest.skip("no Java")
class skipped(passes): pass
class skipped_in_setup(passes):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("no Java")
class partly(passes):
    def test_more(self): self.skipTest("no Java")
class flaky(unittest.TestCase):
    def test(self): self.assertFalse(first_time())
class racy(unittest.TestCase):
    def test(self): self.assertFalse(first_time(), "WARNING: Thread" + "Sanitizer: data race")
unittest.main()
'''


class verdicts(unittest.TestCase):
    def check(self, name, passed, failed, *options, listed=""):
        """Runs the test `name` beside one that passes."""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (directory / "cases.py").write_text(CASES, "utf-8")
        (directory / "skips").write_text(listed, "utf-8")
        program = "./missing" if name == "missing" else sys.executable
        (directory / "CTestTestfile.cmake").write_text(
            f'add_test(other true)\nadd_test({name} "{program}" "{ROOT}/test/support/run_unittest.py" cases.py {name})\n'
            f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)\n", "utf-8")
        done = subprocess.run([sys.executable, ROOT / "scripts/run-ctest", *options], cwd=directory, capture_output=True, text=True, check=False)
        self.assertEqual((done.stdout.splitlines()[-1], done.returncode), (f"{passed + 1} passed, {failed} failed", failed), (name, options, listed))
        return done.stdout

    def test_only_a_test_that_ran_counts_as_passed(self):
        for row in [("passes", 1, 0), ("fails", 0, 1), ("empty", 0, 1), ("missing", 0, 1), ("skipped", 0, 0), ("skipped_in_setup", 0, 0)]:
            self.check(*row)

    def test_a_skip_fails_unless_its_test_and_reason_are_listed(self):
        for name, passed in [("skipped", 0), ("partly", 1)]:
            self.check(name, passed, 0, "--skips", "skips", listed=f"{name} no Java\n")
            self.check(name, 0, 1, "--skips", "skips", listed=f"{name} no Go\nother no Java\n")

    def test_a_sanitizers_report_is_not_retried(self):
        self.assertIn("unstable: flaky\n", self.check("flaky", 1, 0, "--twice"))
        self.check("flaky", 0, 1)
        self.check("fails", 0, 1, "--twice")
        self.check("racy", 0, 1, "--twice")


if __name__ == "__main__":
    unittest.main()
