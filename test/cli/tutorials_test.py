#!/usr/bin/env python3
"""Follows the guides and the tutorials as a reader would. Usage: tutorials_test.py ZKR DIRECTORY_OF_THE_EXAMPLES

Each `sh` block of a tutorial is typed into one shell, and must succeed. If a `text` block follows, the test waits until each of
its lines has been printed. Fencing tokens, epochs and offsets may differ from the page, and `...` stands for any text. The programs
that a tutorial compiles with g++ are taken from the build instead.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from servers import reserve_port
from tool import FACTOR, PLAIN, TOOL, background, wait_until

DOCS = Path(__file__).resolve().parents[2] / "docs/getting_started"
EXAMPLES = Path(sys.argv.pop(1)).resolve()
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", re.DOTALL | re.MULTILINE)
COMPILATION = re.compile(r"^g\+\+ -std=c\+\+20 examples/(\w+)\.cpp -o (\w+) .*$", re.MULTILINE)


def pattern_of(line):
    pattern = ".*".join(re.escape(part) for part in line.split("..."))
    return re.compile("^" + re.sub(r"(token|epoch|offset)\\ \d+", r"\1 [0-9]+", pattern) + "$", re.MULTILINE)


class tutorials(unittest.TestCase):
    def start_shell(self):
        self.output = self.enterContext(tempfile.TemporaryFile("a+b"))
        directory = self.enterContext(tempfile.TemporaryDirectory())
        path = f"{Path(TOOL).resolve().parent}:{PLAIN['PATH']}"
        self.shell = self.enterContext(
            subprocess.Popen(["bash"], stdin=subprocess.PIPE, stdout=self.output, stderr=self.output, cwd=directory,
                             env=PLAIN | {"PATH": path}, bufsize=0, start_new_session=True))
        self.addCleanup(self.kill_shell)

    def kill_shell(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)

    def run_step(self, commands, expected):
        start = len(background.read(self.output))

        def printed():
            return background.read(self.output)[start:]

        self.shell.stdin.write(f'{commands}echo "step ended with status $?"\n'.encode())
        try:
            status = wait_until(lambda: re.search(r"step ended with status (\d+)\n", printed()), "the commands to end")
            self.assertEqual(status[1], "0")
            for line in expected.splitlines():
                wait_until(lambda line=line: pattern_of(line).search(printed()), line)
        except AssertionError as problem:
            self.fail(f"{problem}\nThe commands:\n{commands}printed:\n{printed()}")
        self.assertNotIn("Sanitizer", printed())

    def follow(self, page):
        port = reserve_port()
        text = (DOCS / page).read_text("utf-8").replace("21810", str(port))
        text = text.replace("--max-session-timeout 4s", f"--max-session-timeout {4 * FACTOR}s")
        steps = STEP.findall(COMPILATION.sub(lambda found: f"ln -s '{EXAMPLES}/example_{found[1]}' {found[2]}", text))
        self.assertGreater(sum(1 for _, expected in steps if expected), 3)
        self.start_shell()
        for commands, expected in steps:
            self.run_step(commands, expected)
        self.run_step("wait\n", "")  # The tutorial's last step has stopped everything that it started.

    def test_electing_a_primary(self):
        self.follow("primary.md")

    @unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache, which installs PostgreSQL")
    def test_fencing_writes_to_postgresql(self):
        self.follow("tutorial_fencing.md")

    def test_registering_brokers(self):
        self.follow("broker.md")

    def test_building_a_cluster(self):
        self.follow("tutorial_cluster.md")

    def test_protecting_a_batch_job(self):
        self.follow("job.md")

    def test_the_crontab_line_of_the_job(self):
        text = (DOCS / "job.md").read_text("utf-8").replace("21810", str(reserve_port()))
        times, command = re.search(r"^```crontab\n.*\n((?:\S+ ){5}) cd \S+ && (.*)$", text, re.MULTILINE).groups()
        self.assertIn(f"--schedule '{times.strip()}'", command)
        self.start_shell()
        for step in STEP.findall(text)[:2]:  # the script and the server
            self.run_step(*step)
        run = command.replace("make-report", "echo done")
        # The run deletes the draft of an earlier run, but not that of a later one.
        self.run_step(f"touch .draft-1 .draft-9999 && {run} && cat report-* && echo .draft-*\n", "...: published\ndone\n.draft-9999")


if __name__ == "__main__":
    unittest.main()
