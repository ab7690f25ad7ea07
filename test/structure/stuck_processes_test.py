#!/usr/bin/env python3
"""Tests what run_unittest.py adds to a wait for a process that times out."""

import os
import subprocess
import sys
import traceback
import unittest

# It has a second thread, which has started a child. Both end when their input closes.
STUCK = """
import subprocess, threading
def start():
    with subprocess.Popen(["cat"]) as child:
        print(child.pid, flush=True)
threading.Thread(target=start).start()
"""


class timeouts(unittest.TestCase):
    def report_of(self, wait):
        with self.assertRaises(subprocess.TimeoutExpired) as caught:
            wait(timeout=0.05)
        return "".join(traceback.format_exception(caught.exception))

    def test_a_wait_shows_each_thread_and_child(self):
        with subprocess.Popen([sys.executable, "-c", STUCK], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as stuck:
            child = int(stuck.stdout.readline())
            report = self.report_of(stuck.wait)
        self.assertEqual(report.count(f"\nprocess {stuck.pid}, thread "), 2, report)
        self.assertRegex(report, rf"\n  process {child}, thread {child} \(\w+\): state \w \(.+\), wchan \w+, TracerPid \d+\n")

    def test_run_shows_the_process_once_and_before_it_is_killed(self):
        for options in {}, {"capture_output": True}:
            report = self.report_of(lambda timeout: subprocess.run(["sleep", "60"], timeout=timeout, check=False, **options))
            self.assertEqual(report.count("TracerPid"), 1, report)
            self.assertNotIn("zombie", report)

    def test_an_orphan_that_holds_the_output_is_named_as_the_cause(self):
        reader, writer = os.pipe()
        with open(reader, "rb") as given, open(writer, "wb"):
            with subprocess.Popen(["sh", "-c", "exec 3<&0; cat <&3 &"], stdin=given, stdout=subprocess.PIPE) as ended:
                os.waitid(os.P_PID, ended.pid, os.WEXITED | os.WNOWAIT)
                self.assertIn("keeps its output open", self.report_of(ended.communicate))


if __name__ == "__main__":
    unittest.main()
