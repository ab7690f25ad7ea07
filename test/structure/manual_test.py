#!/usr/bin/env python3
"""Checks that the pages for newcomers stay short, and that all pages keep to one form."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
# Words as `wc -w` counts them, including code. A correction that does not fit belongs on a reference page.
MOST_WORDS = {
    "README.md": 850,
    "docs/getting_started/concepts.md": 650,
    "docs/getting_started/primary.md": 1500,
    "docs/getting_started/broker.md": 1500,
    "docs/getting_started/job.md": 1500,
}
LEADERS_LOOP = "while (lead.held() && !lead.at_risk().stop_requested()) {"


class manual(unittest.TestCase):
    def test_the_pages_for_newcomers_are_short(self):
        for page, most in MOST_WORDS.items():
            self.assertLessEqual(len((ROOT / page).read_text("utf-8").split()), most, page)

    def test_limits_is_the_last_section(self):
        for page in PAGES:
            headings = re.findall(r"^## (.*)$", page.read_text("utf-8"), re.MULTILINE)
            self.assertNotIn("Limits", headings[:-1], page)

    def test_all_samples_have_one_condition_for_the_loop_of_a_leader(self):
        loop = re.compile(r"^ *((?:while|for) \(.*\blead\..*)$", re.MULTILINE)
        loops = {line for page in PAGES for line in loop.findall(page.read_text("utf-8"))}
        self.assertEqual(loops, {LEADERS_LOOP})


if __name__ == "__main__":
    unittest.main()
