#!/usr/bin/env python3
"""Tests that check_writes.py rejects each way of sending a write without a rule, and a table that is out of date."""

import tempfile
import unittest
from pathlib import Path

from check_writes import PAGE, problems_of


class writes(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in ("recipes/x", "src/kit", "docs/design"):
            (self.root / directory).mkdir(parents=True)
        (self.root / PAGE).write_text("<!-- writes -->\n<!-- end -->\n")

    def problems(self, body, update=True):
        (self.root / "recipes/x/x.cpp").write_text("void x_machine::step() {\n  " + body + "\n}\n")
        return list(problems_of(self.root, update))

    def test_rejects_a_write_without_a_rule(self):
        for body in ("set_data what{p};\n  act(request{1, std::move(what)});", "detail::remove_in_background(client_, p);",
                     "client_.async_remove(p, 0, done);", "auto made = create_with_parents(client, p);",
                     "act(request{1, commit{w}});", 'send_write(commit{w}, late_copy::accepted(""), then);'):
            with self.subTest(body):
                self.assertEqual(len(self.problems(body)), 1)

    def test_accepts_reads_and_writes_with_a_rule(self):
        self.assertEqual(self.problems("""read_node what{p};  // client_.remove(p);
                                          act(request{1, std::move(what)});
                                          file->write(text);
                                          // Late copy: It does no harm here.
                                          return client_.remove(p);
                                          send_write(commit{w}, late_copy::use_new_name(p), then);"""), [])

    def test_rejects_a_table_with_another_rule_or_reason(self):
        accepted = 'send_write(commit{w}, late_copy::accepted("It does no "\n "harm here."), then);'
        self.assertEqual(self.problems(accepted), [])
        self.assertIn("`step` | It does no harm here. |", (self.root / PAGE).read_text())
        self.assertEqual(self.problems(accepted, update=False), [])
        for changed in (accepted.replace("no", "some"), "send_write(commit{w}, late_copy::use_new_name(p), then);"):
            self.assertEqual(len(self.problems(changed, update=False)), 1)


if __name__ == "__main__":
    unittest.main()
