#!/usr/bin/env python3
"""Checks that all public headers compile after the macros of common hosts. Usage: host_macros_test.py COMPILER [SKIPPED_PREFIX...]"""

import subprocess
import sys
import unittest
from pathlib import Path

COMPILER, *SKIPPED = sys.argv[1:]
del sys.argv[1:]
INCLUDE = Path(__file__).resolve().parents[2] / "include"
# Qt and Xlib are no dependencies, so these words stand in for their headers. Each expands to an error, because the real macro
# might expand to nothing, and silently change the meaning of the code.
QT = "emit signals slots foreach forever".split()
XLIB = ("Above Always Below Bool Complex Convex CurrentTime DestroyAll Expose False FocusIn FocusOut KeyPress None Opposite Status "
        "Success True Unsorted BadAccess BadAlloc BadLength BadMatch BadName BadRequest BadValue").split()
HOST_HEADERS = ("syslog.h", "zookeeper/zookeeper.h", "X11/Xlib.h")


class host_macros(unittest.TestCase):
    def test_headers_neither_use_nor_remove_the_macros(self):
        headers = [header for header in sorted(INCLUDE.rglob("*.hpp")) if not header.name.startswith(tuple(SKIPPED))]
        lines = [f"#if __has_include(<{name}>)\n#include <{name}>\n#endif" for name in HOST_HEADERS]
        lines += [f"#undef {word}\n#define {word} @" for word in QT + XLIB]
        lines += [f'#include "{header}"' for header in headers]
        lines += [f"#ifndef {word}\n#error {word} is gone\n#endif" for word in QT + XLIB]
        lines += ["zkr::recipes::action sent = zkr::recipes::emit_action{.what = 1};"]
        run = subprocess.run([COMPILER, "-std=c++20", f"-I{INCLUDE}", "-fsyntax-only", "-xc++", "-"], input="\n".join(lines),
                             capture_output=True, text=True, check=False)
        self.assertEqual(run.returncode, 0, run.stderr[:4000])


if __name__ == "__main__":
    unittest.main()
