#!/usr/bin/env python3
"""Tests how option_tables.py reads the defaults of a header."""

import unittest

from option_tables import options_text


def text_of(members):
    return options_text("lock", f"struct lock_options {{\n  {members}\n}};\n")


class option_tables_test(unittest.TestCase):
    def test_each_kind_of_default(self):
        for member, default in {
            "std::string x;  ///< A path; any = will do.": "required",
            "/// This function is required.\n  unique_function<result<T>(const std::string& data)> x = {};": "required",
            "/// If it is empty, it is `path`\n  /// with a suffix. More.\n  std::string x = {};": "`path` with a suffix",
            "std::string x = {};": "empty",
            "duration x = {};": "0 s",
            "time_limit x = std::nullopt;": "unset",
            "time_limit x =\n      std::chrono::minutes(15);": "15 min",
            "std::size_t x = 10'000;": "10,000",
            "std::size_t x = std::numeric_limits<std::size_t>::max();": "unlimited",
            "rival_node x = rival_node::wait;": "`rival_node::wait`",
        }.items():
            with self.subTest(member):
                self.assertEqual(text_of(member).splitlines()[-1], f"| `x` | {default} |")

    def test_a_common_option_gets_a_row_only_for_a_default_of_its_own(self):
        self.assertNotIn("|", text_of("std::string id = {};"))
        self.assertIn('| `id` | `"me"` |', text_of('std::string id = "me";'))

    def test_a_constant_is_no_option(self):
        self.assertNotIn("most", text_of("int x = 1;\n\n  static constexpr int most = 5;"))

    def test_an_unreadable_member_is_an_error(self):
        self.assertRaisesRegex(ValueError, "cannot read", text_of, "int x{5};")


if __name__ == "__main__":
    unittest.main()
