#!/usr/bin/env python3
"""Checks which requests find_package accepts, and that all files name the same version.

Usage: version_test.py CMAKE VERSION_FILE. VERSION_FILE is the zkrecipesConfigVersion.cmake of a build.
"""

import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CMAKE, VERSION_FILE = sys.argv.pop(1), sys.argv.pop(1)
HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
MAJOR, MINOR, PATCH = map(int, re.findall(r"VERSION_[A-Z]+ (\d+)$", (ROOT / "include/zkrecipes/version.hpp").read_text("utf-8"), re.MULTILINE))
VERSION = f"{MAJOR}.{MINOR}.{PATCH}"


def is_found(request):
    with tempfile.TemporaryDirectory() as directory:
        shutil.copy(VERSION_FILE, directory)
        Path(directory, "zkrecipesConfig.cmake").touch()
        script = Path(directory, "find.cmake")
        script.write_text(f'cmake_minimum_required(VERSION 3.22)\nfind_package(zkrecipes {request} QUIET PATHS "{directory}" NO_DEFAULT_PATH)\n'
                          'message(STATUS "found=${zkrecipes_FOUND}")\n', "utf-8")
        return {"-- found=1\n": True, "-- found=0\n": False}[subprocess.check_output([CMAKE, "-P", script], text=True, timeout=60)]


class version(unittest.TestCase):
    def test_a_request_for_this_or_an_earlier_release_is_accepted(self):
        earlier = {record.name.partition("-")[0] for record in HERE.glob("[0-9]*")}
        self.assertIn("0.1", earlier)
        for request in (*earlier, "", f"{MAJOR}.{MINOR}", f"{VERSION} EXACT", f"0.1...<{MAJOR + 1}"):
            self.assertTrue(is_found(request), request)

    def test_a_request_that_excludes_this_release_is_rejected(self):
        for request in (f"{MAJOR}.{MINOR}.{PATCH + 1}", f"{MAJOR}.{MINOR + 1}", f"{MAJOR + 1}.0", "0.1.0 EXACT", "0.1...<0.2"):
            self.assertFalse(is_found(request), request)

    def test_all_files_name_this_version(self):
        for file in ("docs/getting_started/install.md", "scripts/package", "test/package/installed"):
            self.assertEqual(set(re.findall(r"libzkrecipes(\d+\.\d+)", (ROOT / file).read_text("utf-8"))), {f"{MAJOR}.{MINOR}"}, file)


if __name__ == "__main__":
    unittest.main()
