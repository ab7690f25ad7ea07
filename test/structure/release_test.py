#!/usr/bin/env python3
"""Checks which stages scripts/release runs, in a small repository whose stages only log their names."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ALWAYS = "lint docs tests demo simulation package tests_asan tests_tsan tidy optimized artifacts kafka".split()
# A test changes what a stage or a program does with the environment variable ON_name.
STAGES = '''
for one in "${for_changes[@]}" "${for_releases[@]}"; do eval "$one() { echo $one >>build/ran; eval \\"\\${ON_$one-}\\"; }"; done
changed_mutants() { :; }
choose_zookeeper() { :; }
'''


class releasing(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "EMAIL": "test@example.org",
                            "GIT_AUTHOR_NAME": "test", "GIT_COMMITTER_NAME": "test",
                            "HOME": self.enterContext(tempfile.TemporaryDirectory())}
        for file in ".ci/run", ".ci/stages.sh", "scripts/release", "scripts/lib.sh", ".gitignore":
            self.append(file, (ROOT / file).read_text("utf-8"))
        self.append(".ci/stages.sh", STAGES)
        for file in "bin/cmake", "bin/micromamba", "scripts/setup", "scripts/tidy", "scripts/package", "scripts/archive", "test/compatibility/keep":
            self.append(file, f'#!/bin/sh\neval "$ON_{Path(file).name}"\n')
        for file in "docs/getting_started/install.md", "test/package/installed", "test/compatibility/api.cpp", "build/packages/empty":
            self.append(file, "")
        self.append("include/zkrecipes/version.hpp", "".join(f"#define ZKRECIPES_VERSION_{part} 1\n" for part in ("MAJOR", "MINOR", "PATCH")))
        self.output("git", "init", "--quiet")
        self.commit("CHANGELOG.md", "## [Unreleased]\n")
        self.commit("test/compatibility/releases.txt", "1.1.1 " + self.output("git", "rev-parse", "HEAD"))

    def append(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.root / name).open("a", encoding="utf-8") as file:
            file.write(text)
        (self.root / name).chmod(0o755)

    def output(self, *command):
        return subprocess.check_output(command, cwd=self.root, env=self.environment, stderr=subprocess.DEVNULL, text=True)

    def commit(self, name, text="more\n"):
        self.append(name, text)
        self.output("git", "add", "--all")
        self.output("git", "commit", "--message", name)

    def stages(self, command="scripts/release 1.1.2", passes=True, **actions):
        (self.root / "build/ran").write_text("")
        done = subprocess.run(command.split(), cwd=self.root, env=self.environment | actions, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode == 0, passes, done.stdout + done.stderr)
        return (self.root / "build/ran").read_text().split()

    def test_a_release_resumes_where_it_stopped(self):
        self.assertEqual(self.stages(passes=False, ON_demo="kill $$"), ALWAYS[:4])
        self.assertEqual(self.stages(passes=False, ON_optimized="false"), ALWAYS[3:])
        self.assertEqual(self.stages(passes=False, ON_keep="echo half >test/compatibility/api.cpp; false"), ["optimized"])
        self.assertEqual(self.output("git", "tag"), "")
        self.assertEqual(self.stages(passes=False, ON_archive="false"), [])
        self.assertEqual(self.stages(), [])
        self.assertRegex(self.output("git", "show", "v1.1.2:CHANGELOG.md"), r"^## \[Unreleased]\n\n## \[1.1.2] - [\d-]+\n$")
        self.assertTrue((self.root / "build/packages/zkrecipes-1.1.2.tar.gz").exists())
        self.commit("src/a")
        self.assertEqual(self.stages(passes=False), [])

    def test_another_clone_continues_a_release(self):
        self.stages(passes=False, ON_kafka="false")
        clone = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output("git", "clone", ".", clone)
        self.root = clone
        self.append("build/packages/empty", "")
        self.assertEqual(self.stages(), ["kafka"])

    def move_to_another_machine(self):
        self.output(".ci/run", "--save")
        self.commit(".ci/passed.txt", "")
        self.environment["HOME"] = self.enterContext(tempfile.TemporaryDirectory())

    def test_other_machines_continue_a_release_with_the_saved_records(self):
        self.stages(".ci/run --save", passes=False)
        self.stages(passes=False, ON_demo="kill $$")
        self.move_to_another_machine()
        self.assertEqual(self.stages(passes=False, ON_kafka="false"), ALWAYS[3:])
        self.move_to_another_machine()
        self.assertEqual(self.stages(), ["kafka"])

    def test_a_saved_record_ends_with_a_failure_or_a_change(self):
        self.stages(passes=False, ON_keep="false")
        self.move_to_another_machine()
        self.stages(".ci/run demo kafka", passes=False, ON_demo="false", ON_kafka="echo unstable: one")
        self.assertEqual(self.output(".ci/run", "--full", "--list").split(), ["demo", "kafka"])
        self.commit("src/a")
        self.assertEqual(self.stages(), ALWAYS)

    def test_a_change_repeats_the_stages_that_read_it(self):
        self.stages(passes=False, ON_keep="false")
        python_readers = [name for name in ALWAYS if name not in ("demo", "simulation", "tidy", "artifacts")]
        for file, repeated in [("README.md", ["docs", "manual"]), ("docs/getting_started/install.md", ["docs", "package", "manual"]), ("src/a", ALWAYS),
                               ("test/cli/a_test.py", [*python_readers[:-2], "false_tool", *python_readers[-2:]])]:
            self.commit(file)
            self.assertEqual(self.stages(passes=False, ON_keep="false"), repeated)

    def test_only_a_feature_release_waits_for_the_long_stages(self):
        self.commit("recipes/mutex/mutex.cpp")
        self.assertCountEqual(self.stages(passes=False, ON_keep="false"), [*ALWAYS, "dev"])
        self.assertCountEqual(self.stages("scripts/release 1.2.0"), [*ALWAYS, "dev", "long_simulation", "long_chaos", "bare"])

    def test_an_unstable_test_stops_a_release_but_not_a_change(self):
        self.stages(passes=False, ON_tests="echo unstable: one")
        self.stages(".ci/run tests demo", ON_tests="echo unstable: one", ON_demo="echo unstable: two")
        self.assertEqual(self.stages(), ["tests", "demo"])

    def test_a_stage_counts_only_for_committed_source(self):
        self.append("src/a", "new")
        self.stages(".ci/run lint")
        (self.root / "src/a").unlink()
        self.stages(".ci/run docs")
        self.assertEqual(self.output(".ci/run", "--full", "--list").split()[:2], ["lint", "tests"])
        self.stages(passes=False, ON_demo="touch src/a; git add src; git commit --message meanwhile")
        self.assertEqual(self.stages(), ALWAYS[:4])


if __name__ == "__main__":
    unittest.main()
