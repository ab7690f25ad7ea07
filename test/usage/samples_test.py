#!/usr/bin/env python3
"""Runs every sample of the manual under the address sanitizer while another client changes its data.

Usage: samples_test.py ZKR DANGLING_SAMPLE PROGRAM...    The programs are the examples and the tests that contain samples.

Each program is linked with other_client.cpp. A sample first runs while that client rewrites all znodes in the background. It
then runs again, and each of its outputs waits for a change. A sample may fail because of a change, for example with bad_version.
It is then repeated with changes only at later outputs, until it has run to its end.
"""

import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "test/cli"), str(ROOT / "test/structure")]

from check_samples import BLOCK
from tool import TOOL, signal, tool_test, wait_until

DANGLING = sys.argv.pop(1)
PROGRAMS = {Path(word).name: word for word in sys.argv[1:] if word.startswith("/")}
sys.argv[1:] = [word for word in sys.argv[1:] if not word.startswith("/")]

# No client from outside can reach the servers of these samples. The sanitizer build runs them in their own tests.
ELSEWHERE = {
    "examples/epoll_primary.hpp": "its test starts its own server",
    "examples/epoll_primary_test.cpp": "it starts its own server",
    "examples/session.cpp": "it starts in the background, which the other client does not follow, and reads no data",
    "examples/my_recipe/once.cpp": "competing clients run it in the simulation",
    "examples/my_recipe/once_simulation.cpp": "it runs in the simulation",
    "test/recipes/common/application_sim_test.cpp": "it runs in the simulation",
    "test/sim/own_write_test.cpp": "it runs in the simulation",
    "test/sim/exploration_test.cpp": "competing clients run it in the simulation",
    "test/recipes/partition_group/partition_samples_test.cpp": "a client that rewrites the epochs takes all partitions away",
    "test/recipes/scheduled_job/job_samples_test.cpp": "a client that rewrites the history makes every call fail",
    "test/security/kerberos_test.cpp": "it only sets options, and needs a KDC and Apache ZooKeeper",
}
# The arguments that follow the server's address.
ARGUMENTS = {
    "examples/broker_registry.cpp": ["7"],
    "examples/broker.cpp": ["7", "9092", "{folder}/session"],
    "examples/cluster.cpp": ["broker", "7", "9092"],
    "examples/controller.cpp": ["7", "9092", "{folder}/session"],
    "examples/double_barrier.cpp": ["1", "a"],
    "examples/fenced_writer.cpp": ["100"],
    "examples/leader.cpp": ["a"],
    "examples/membership.cpp": ["a"],
    "examples/primary.cpp": ["a", "{folder}/session"],
    "examples/service_discovery.cpp": ["8080"],
}
# The znodes that an example waits for.
ZNODES = {
    "examples/coroutine_watch.cpp": ("/example-word", "stop"),
    "examples/membership.cpp": ("/example-workers/b", "10.0.0.8:8080"),
}
# These examples run until a signal ends them, which the test sends when they have printed this.
LAST_OUTPUT = {
    "examples/broker.cpp": r"from offset \d+\n",
    "examples/cluster.cpp": r"broker 7: joined\n",
    "examples/controller.cpp": r"the plan has .*\n",
    "examples/coroutine_election.cpp": r"fencing token \d+\n",
    "examples/leader.cpp": r"fencing token \d+\n",
    "examples/primary.cpp": r"fencing token \d+\n",
    "examples/primary_client.cpp": r"the primary is .*\n",
    "examples/scheduled_job.cpp": r"working, attempt \d+\n",
}
# These examples read the server's address from the environment.
ENVIRONMENT = {
    "examples/cron_job.cpp": {},
    "examples/job.cpp": {},
    "examples/login.cpp": {"ZKR_AUTH": "digest:ann:secret"},
    "examples/primary_client.cpp": {},
}


def samples_of_the_manual():
    pages = [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
    found = {block["sample"] for page in pages for block in BLOCK.finditer(page.read_text(encoding="utf-8"))}
    # An example runs as a whole, however many excerpts it has.
    found = {sample.split(" ")[0] if sample.startswith("examples/") else sample for sample in found}
    return sorted(sample for sample in found if sample.split(" ")[0] not in ELSEWHERE)


def test_around(sample):
    """Returns the name of the GoogleTest test that contains a sample."""
    file, name = sample.split(" ")
    before = (ROOT / file).read_text(encoding="utf-8").partition(f"// sample {name}\n")[0]
    return ".".join(re.findall(r"^TEST(?:_F)?\((\w+), (\w+)\)", before, re.MULTILINE)[-1])


class samples(tool_test):
    programs_by_test = {}

    @classmethod
    def setUpClass(cls):
        for name, program in PROGRAMS.items():
            if name.startswith("example_"):
                continue
            listed = subprocess.run([program, "--gtest_list_tests"], capture_output=True, text=True, check=True).stdout
            for suite, tests in re.findall(r"^(\S+\.).*\n((?:  .*\n)+)", listed, re.MULTILINE):
                cls.programs_by_test |= {suite + test.split()[0]: program for test in tests.splitlines()}

    def command_for(self, sample, run):
        """Returns a sample's command and environment. Each run of an example gets a chroot of its own."""
        if sample.startswith("test/"):
            test = test_around(sample)
            self.assertIn(test, self.programs_by_test, "add the sample's program to test/usage/CMakeLists.txt")
            return [self.programs_by_test[test], f"--gtest_filter={test}"], {}
        chroot = f"/{run}"
        path, data = ZNODES.get(sample, ("", ""))
        if sample == "examples/membership.cpp":  # A member has to be ephemeral.
            self.start(TOOL, "register", chroot + path, data, env=self.env)
            wait_until(lambda: self.zkr("get", chroot + path).returncode == 0, "the other member")
        else:
            self.succeeds("create", "--parents", chroot + path, *([data] if data else []))
        program = PROGRAMS["example_" + Path(sample.split(" ")[0]).stem]
        if sample in ENVIRONMENT:
            return [program], {"ZKR_SERVERS": self.servers + chroot} | ENVIRONMENT[sample]
        return [program, self.servers + chroot, *(word.format(folder=self.folder) for word in ARGUMENTS.get(sample, []))], {}

    def run_with_changes(self, command, environment, changes, last_output=None):
        """Returns whether the program succeeded, and its standard error. It fails if the sanitizer reports anything."""
        # The other client is never closed, and the tests without it already look for leaks.
        process = self.start(*command, env=environment | {"SAMPLE_CHANGES": str(changes), "LSAN_OPTIONS": "detect_leaks=0"})
        if last_output:
            wait_until(lambda: re.search(last_output, process.out()) or not process.running(), "the example's output")
            process.send(signal.SIGTERM)
        return process.wait() in (0, -signal.SIGTERM), process.err()

    def check(self, sample):
        _, report = self.run_with_changes(*self.command_for(sample, "background"), "background", LAST_OUTPUT.get(sample))
        self.assertIn("other client: connected", report)
        first = 1
        while True:
            succeeded, report = self.run_with_changes(*self.command_for(sample, first), first, LAST_OUTPUT.get(sample))
            if succeeded:
                return
            outputs = re.findall(r"other client: output (\d+)", report)
            self.assertTrue(outputs, f"the sample fails even without changes: {report}")
            first = int(outputs[-1]) + 1

    def test_a_loop_over_a_temporary_snapshot_is_found(self):
        with self.assertRaisesRegex(AssertionError, "heap-use-after-free"):
            self.run_with_changes([DANGLING, self.servers], {}, 1)


for one in samples_of_the_manual():
    setattr(samples, "test_" + re.sub(r"\W", "_", one), lambda self, sample=one: self.check(sample))

if __name__ == "__main__":
    unittest.main()
