#!/usr/bin/env python3
"""Checks that a wrong choice of Asio gets a short message with the remedy. Usage: boost_messages_test.py COMPILER"""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

COMPILER = sys.argv.pop(1)
INCLUDE = Path(__file__).resolve().parents[2] / "include"


def compile_text(text, *options):
    return subprocess.run([COMPILER, "-std=c++20", f"-I{INCLUDE}", *options, "-xc++", "-"], input=text, capture_output=True, text=True, check=False)


class boost_messages(unittest.TestCase):
    def test_a_boost_token_without_the_macro_names_the_macro(self):
        # This type stands in for Boost's, so that the test needs no Boost.
        run = compile_text("""#include <zkrecipes/asio.hpp>
            namespace boost::asio { template <typename T = void> struct use_future_t {}; }
            void wrong(zkr::operations zk) { zkr::async(zk).get("/", boost::asio::use_future_t<>()); }
            void right(zkr::operations zk) { zkr::async(zk).get("/", [](zkr::result<zkr::node>, boost::asio::use_future_t<>* = {}) {}); }""",
                           "-fsyntax-only")
        error, = [line for line in run.stderr.splitlines() if "error:" in line]
        self.assertIn("define ZKRECIPES_BOOST_ASIO", error)

    def test_an_old_boost_is_named_first(self):
        with tempfile.TemporaryDirectory() as old:
            Path(old, "boost").mkdir()
            Path(old, "boost/version.hpp").write_text("#define BOOST_VERSION 107400\n")
            run = compile_text("#include <zkrecipes/asio_library.hpp>", f"-I{old}", "-DZKRECIPES_BOOST_ASIO", "-E")
        self.assertIn("needs Boost 1.81 or later", next(line for line in run.stderr.splitlines() if "error:" in line))


if __name__ == "__main__":
    unittest.main()
