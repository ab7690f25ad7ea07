#!/usr/bin/env python3
"""Checks the manual's reference of the tool. Usage: reference_test.py ZKR"""

import re
import sys
import unittest

from help_test import ROOT, commands, output
from tool import TOOL

sys.path.insert(0, str(ROOT / "scripts/site"))
import tool_reference

PAGE = (ROOT / "docs/tool/commands.md").read_text("utf-8")


class reference(unittest.TestCase):
    def test_the_page_is_up_to_date(self):
        self.assertEqual(PAGE.splitlines(), tool_reference.page(TOOL).splitlines(), f"run scripts/site/tool_reference.py {TOOL}")

    def test_every_flag_of_the_parser_is_explained_in_the_section_of_its_command(self):
        sections = dict(re.findall(r"^#+ `zkr ?(.*?)`$(.*?)(?=^#+ `|\Z)", PAGE, re.MULTILINE | re.DOTALL))
        # Completion lists the parser's options, even those that the help leaves out.
        words = dict(re.findall(r"^    \['([a-z -]*)-'\]='(.*)'$", output("completion", "bash"), re.MULTILINE))
        for command in map(" ".join, commands()):
            rows = re.findall(r"^\| `(-.*?)` \| \S+ \S.* \|$", sections[command], re.MULTILINE)
            explained = {name for row in rows for name in re.split(r",? ", row)} | {"-h", "--help"}
            self.assertEqual({word for word in words[command].split() if word.startswith("-")} - explained, set(), command)

    def test_conflicts_come_from_the_section_of_their_own_command(self):
        self.assertEqual(tool_reference.conflicts(TOOL, ("acl", "set")), {"-r,-R,--recursive": ["--version"], "--version": ["--recursive"]})
        self.assertEqual([tool_reference.conflicts(TOOL, command) for command in (("acl",), ("acl", "get"))], [{}, {}])

    def test_a_flag_without_an_explanation_is_an_error(self):
        row, = tool_reference.read_rows(["  --bare N".ljust(30)])
        with self.assertRaisesRegex(ValueError, "'--bare N' has no explanation"):
            tool_reference.argument_row("zkr ls", *row, [], {})

    def test_a_long_explanation_appears_once(self):
        explained, long = {}, " ".join(["word"] * 15)
        rows = [tool_reference.argument_row(command, "--flag", long, [], explained)[1] for command in ("zkr queue put", "zkr lock")]
        self.assertEqual(rows, [long + ".", "See [`zkr queue put`](#zkr-queue-put)."])


if __name__ == "__main__":
    unittest.main()
