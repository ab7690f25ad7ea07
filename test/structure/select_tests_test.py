#!/usr/bin/env python3
"""Checks what `scripts/test NAME` builds and runs, in a small project."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FILES = {
    "CMakeLists.txt": "cmake_minimum_required(VERSION 3.22)\nproject(small CXX)\nenable_testing()\nadd_subdirectory(test/unit)\n",
    "test/unit/CMakeLists.txt": f'''
        find_package(GTest REQUIRED)
        include("{ROOT}/cmake/zkr_add_test.cmake")
        set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
        add_library(zkr_test_support INTERFACE)
        add_library(zkr_test_headers OBJECT tool.cpp)
        zkr_add_test(program one_test.cpp two_test.cpp)
        add_executable(tool tool.cpp)
        add_test(NAME with.tool COMMAND sh "${{CMAKE_CURRENT_SOURCE_DIR}}/tool.sh" $<TARGET_FILE:tool>)
        add_test(NAME model COMMAND true)
        set_tests_properties(model PROPERTIES LABELS "models;other")
    ''',
    "test/unit/one_test.cpp": "#include <gtest/gtest.h>\nTEST(suite, one) {}\n",
    "test/unit/two_test.cpp": "#include <gtest/gtest.h>\nTEST(suite, two) { FAIL(); }\n",
    "test/unit/tool.cpp": "int main() {}\n",
    "test/unit/tool.sh": '"$1"\n',
}


class selecting(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in "scripts", "test/support", "test/unit":
            (self.root / directory).mkdir(parents=True)
        for file in "CMakePresets.json", "scripts/test", "scripts/lib.sh", "scripts/run-ctest", "test/support/select_tests.py":
            shutil.copy(ROOT / file, self.root / file)
        for file, text in FILES.items():
            (self.root / file).write_text(text, "utf-8")
        (self.root / "scripts/setup").symlink_to("/bin/true")

    def check(self, names, status, linked, ran):
        done = subprocess.run([self.root / "scripts/test", *names.split()], cwd=self.root / "test", capture_output=True, text=True, check=False,
                              env=os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"})
        seen = re.findall(r"Linking CXX executable \S*/(\w+)", done.stdout), sorted(re.findall(r"Start +\d+: (\S+)", done.stdout))
        self.assertEqual((done.returncode, *seen), (status, linked, ran), done.stdout + done.stderr)
        return done.stderr

    def test_a_name_builds_and_runs_only_its_tests(self):
        self.assertIn("near matches:\n  program", self.check("models porgram", 1, [], []))
        self.check("models", 0, [], ["model"])
        self.check("tool.sh", 0, ["tool"], ["with.tool"])
        self.check("unit", 1, ["program"], ["unit.suite.one", "unit.suite.two"])
        self.check("unit/one_test.cpp with.tool", 0, [], ["unit.suite.one", "with.tool"])
        self.check("--twice program", 1, [], ["unit.suite.one", "unit.suite.two", "unit.suite.two"])


if __name__ == "__main__":
    unittest.main()
