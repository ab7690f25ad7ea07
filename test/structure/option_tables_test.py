#!/usr/bin/env python3
"""Tests how option_tables.py reads a header, and that check_options.py finds an option that the manual does not explain."""

import tempfile
import unittest
from pathlib import Path

from check_options import problems_of
from option_tables import options_table


def header_of(members):
    return f"struct lock_options {{\n  {members}\n}};\n"


def rows_of(members):
    return options_table("lock_options", header_of(members), lambda page: f"[page]({page})").splitlines()[2:]


class option_tables_test(unittest.TestCase):
    def test_each_kind_of_default(self):
        for member, default in {
            "std::string x;": "required",
            "std::string x = {};": "empty",
            "duration x = {};": "0 s",
            "duration x = duration::zero();": "0 s",
            "time_limit x = std::nullopt;": "unset",
            "zkr::executor* x = nullptr;": "unset",
            "std::function<void(const error&)> x = {};": "unset",
            "time_limit x =\n      std::chrono::minutes(15);": "15 min",
            "std::chrono::milliseconds x{60'000};": "60 s",
            "std::chrono::milliseconds x{500};": "500 ms",
            "std::size_t x = 10'000;": "10,000",
            "std::size_t x = std::numeric_limits<std::size_t>::max();": "unlimited",
            "rival_node x = rival_node::wait;": "`rival_node::wait`",
        }.items():
            with self.subTest(member):
                self.assertEqual(rows_of(f"{member}  ///< Any = will do; really."), [f"| `x` | {default} | Any = will do; really. |"])

    def test_a_comment_can_make_an_option_required(self):
        self.assertEqual(rows_of("/// It is required.\n  job_schedule x = {};"), ["| `x` | required | It is required. |"])

    def test_a_comment_becomes_one_cell_of_markdown(self):
        self.assertEqual(rows_of("/// See run(), errc::no_node and `a|b_c`.\n  ///\n  /// See docs/a_b.md.\n  int x = 1;"),
                         ["| `x` | 1 | See `run()`, `errc::no_node` and `a\\|b_c`. See [page](docs/a_b.md). |"])

    def test_a_constant_is_shown_by_its_value_and_a_function_is_no_option(self):
        self.assertEqual(rows_of("int x = 1;  ///< At most max_x.\n\n  static constexpr int max_x = 5;\n"
                                 "  /// Checks.\n  [[nodiscard]] result<void> validate(int depth = 1) const;"), ["| `x` | 1 | At most 5. |"])

    def test_a_member_that_defines_its_type_has_its_own_comment(self):
        self.assertEqual(rows_of("/// @var x\n  /// The member.\n\n  /// The type.\n  enum class part { a, b } x = part::a;"),
                         ["| `x` | `part::a` | The member. |"])

    def test_a_brief_table_has_first_sentences_and_all_defaults(self):
        header = header_of("/// At most 1.5 s, see a.b. It is required.\n  duration x = {};")
        self.assertEqual(options_table("lock_options", header, str, brief=True).splitlines()[2:],
                         ["| `x` | required | At most 1.5 s, see a.b. |"])

    def test_an_unreadable_member_is_an_error(self):
        self.assertRaisesRegex(ValueError, "cannot read", rows_of, "int x[5];")


class check_options_test(unittest.TestCase):
    BLOCK = "<!-- options: lock -->\n<!-- end -->\n"

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in ("include", "docs"):
            (self.root / directory).mkdir()

    def problems(self, members, page, update=False):
        (self.root / "include/lock.hpp").write_text(header_of(members))
        if page is not None:
            (self.root / "docs/lock.md").write_text(page)
        return "\n".join(problems_of(self.root, update))

    def test_a_new_option_fails_the_check_until_the_page_is_updated(self):
        self.assertEqual(self.problems("int x = 1;  ///< Old.", self.BLOCK, update=True), "")
        self.assertEqual(self.problems("int x = 1;  ///< Old.", None), "")
        self.assertIn("differ from the header", self.problems("int x = 1;  ///< Old.\n  int y = 2;  ///< New.", None))

    def test_an_option_without_a_comment_fails_even_the_update(self):
        self.assertIn("lock_options::x has no explanation", self.problems("int x = 1;", self.BLOCK, update=True))

    def test_a_struct_belongs_on_exactly_one_page(self):
        for count in (0, 2):
            self.assertIn(f"lock_options is on {count} pages", self.problems("int x = 1;  ///< Old.", self.BLOCK * count, update=True))


if __name__ == "__main__":
    unittest.main()
