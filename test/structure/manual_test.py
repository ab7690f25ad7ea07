#!/usr/bin/env python3
"""Checks that the pages and the examples give the same advice, and that each page names the headers of its code."""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
EXAMPLES = sorted((ROOT / "examples").rglob("*.?pp"))
INCLUDE = re.compile(r'[<"](zkrecipes/[\w/]+\.hpp)[>"]')
# The definition of a type, an alias or a function, at the start of a line.
DECLARATION = re.compile(r"^(?:(?:class|struct|enum class) (?:\[\[\w+\]\] )?(\w+)\b(?!;)|using (\w+) =|[\w\[][^(\n]*?\b(\w+)\()",
                         re.MULTILINE)


def names_from_headers_in(text):
    """Returns the names that the headers in `text` declare, including the headers that these include."""
    headers, names = INCLUDE.findall(text), set()
    for header in headers:
        code = re.sub(r"//.*", "", (ROOT / "include" / header).read_text("utf-8"))
        names.update(*DECLARATION.findall(code))
        headers.extend(set(INCLUDE.findall(code)) - set(headers))
    return names


class manual(unittest.TestCase):
    def test_every_loop_of_a_holder_asks_go_on(self):
        loop = re.compile(r"^ *(?:} )?(?:while|for) \(.*(?:held|at_risk|lost|go_on)\(.*$", re.MULTILINE)
        loops = [line for page in [*PAGES, *EXAMPLES] for line in loop.findall(page.read_text("utf-8"))]
        self.assertGreater(len(loops), 10)
        self.assertEqual([line for line in loops if "go_on(" not in line], [])

    def test_no_example_handles_signals_itself(self):
        for example in EXAMPLES:
            self.assertNotRegex(example.read_text("utf-8"), r"sigwait|sigtimedwait|sigmask|sigaction|signal_set", example)

    def test_only_the_broker_guide_sets_a_session_timeout(self):
        for guide in "primary", "job":
            self.assertNotRegex((ROOT / f"docs/getting_started/{guide}.md").read_text("utf-8"), r"(?<!max-)session[-_]timeout", guide)

    def test_each_page_names_the_headers_of_its_code(self):
        for page in PAGES:
            with self.subTest(page.name):
                text = page.read_text("utf-8")
                code = "".join(re.findall(r"```cpp\n(.*?)```", text, re.DOTALL))
                used = set(re.findall(r"\bzkr::(?:testing::)?(\w+)", code))
                self.assertEqual(used - names_from_headers_in(text), set())


if __name__ == "__main__":
    unittest.main()
