#!/usr/bin/env python3
"""Tests the blocks of measured figures in the documentation, without measuring anything."""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "bench"))

import headlines
import report
from pages import PAGES, Pages


class measured_blocks_test(unittest.TestCase):
    def test_each_block_is_on_one_page(self):
        names = [name for page in PAGES for name in re.findall(r"<!-- measured: (\S+) -->", (ROOT / page).read_text("utf-8"))]
        self.assertIn("headlines", names)
        self.assertCountEqual(names, set(names))

    def test_the_readme_shows_the_figures_of_the_other_pages(self):
        pages = Pages(ROOT)
        self.assertMultiLineEqual(pages.read("headlines"), headlines.table(pages))

    def test_the_benchmarks_know_the_default_session_timeout(self):
        header = (ROOT / "include/zkrecipes/client_options.hpp").read_text("utf-8")
        self.assertIn(f" session_timeout = std::chrono::seconds({report.DEFAULT_SESSION_S});", header)

    def test_a_headline_has_two_significant_digits(self):
        for cell, unit, expected in (("17,371 [15,713–19,706]", headlines.MILLISECONDS, "17 s"), ("1,530", headlines.MICROSECONDS, "1.5 ms"),
                                     ("0.998", headlines.SECONDS, "1 s"), ("462", headlines.MICROSECONDS, "0.46 ms")):
            self.assertEqual(headlines.rounded(cell, unit), expected)


if __name__ == "__main__":
    unittest.main()
