#!/usr/bin/env python3
"""Configures projects that add zkrecipes as a directory, as FetchContent does. Usage: subproject_test.py [unittest arguments]"""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = f"""cmake_minimum_required(VERSION 3.22)
project(parent LANGUAGES CXX)
add_compile_options(${{WARNINGS}})
add_subdirectory("{ROOT}" zkrecipes)
add_executable(parent "{ROOT}/examples/mutex.cpp")
target_link_libraries(parent PRIVATE zkrecipes::${{COMPONENT}})
"""
NO_ZLIB, NO_JSON = (f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("ZLIB", "nlohmann_json"))


class subproject(unittest.TestCase):
    def configure(self, component, *options):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "CMakeLists.txt").write_text(PROJECT, encoding="utf-8")
        return subprocess.run(["cmake", "-S", self.folder, "-B", self.folder / "build", "-G", "Ninja", f"-DCOMPONENT={component}", *options],
                              capture_output=True, text=True, check=False)

    def commands(self):
        """Returns the commands that build the default targets."""
        return subprocess.check_output(["ninja", "-C", self.folder / "build", "-t", "commands"], text=True)

    def test_the_locks_need_neither_zlib_nor_json(self):
        done = self.configure("locks", NO_ZLIB, NO_JSON)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("libzkrecipes_locks.a", self.commands())
        self.assertNotRegex(self.commands(), r"libz\.|libzkrecipes(_server)?\.a")

    def test_the_other_components_need_only_their_own_dependencies(self):
        self.assertEqual(self.configure("zkrecipes", NO_ZLIB).returncode, 0)
        for component, missing in ("zkrecipes", NO_JSON), ("server", NO_ZLIB):
            done = self.configure(component, missing)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"zkrecipes::{component}", done.stderr)

    def test_the_warnings_of_the_parent_apply_only_to_its_own_sources(self):
        done = self.configure("locks", "-DWARNINGS=-Wall;-Wextra;-Wshadow;-Wpadded;-Werror", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON",
                              "-DCMAKE_UNITY_BUILD=OFF")
        self.assertEqual(done.returncode, 0, done.stderr)
        units = json.loads((self.folder / "build/compile_commands.json").read_bytes())
        for source, status in ("src/client/client_options.cpp", 0), ("examples/mutex.cpp", 1):
            unit = next(one for one in units if one["file"].endswith(source))
            checked = subprocess.run(unit["command"] + " -fsyntax-only", shell=True, cwd=unit["directory"], capture_output=True, check=False)
            self.assertEqual(checked.returncode, status, checked.stderr[-2000:])


if __name__ == "__main__":
    unittest.main()
