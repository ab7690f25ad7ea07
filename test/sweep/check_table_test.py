#!/usr/bin/env python3
"""Shows that check_table.py finds each kind of operation, and each kind of gap in the table."""

import unittest

import check_table

HEADER = """
namespace detail {
/// Hidden.
void async_hidden(handler<void> done);
}  // namespace detail
class [[nodiscard]] thing {
 public:
  /// Blocks.
  result<void> wait(call_options wait = {});
  /// Asynchronous.
  void async_wait(handler<void> done, call_options wait = {});
  /// Subscribes.
  [[nodiscard]] subscription observe(unique_function<void()> handler);
  /// Is stored later.
  result<void> note(std::string data);
  /// Only reads a member.
  [[nodiscard]] std::string_view name() const;
};
/// Works in the background.
void forget(const operations& client, std::string path);
"""

PAGE = """
## Operations without a row

| `thing.note` | It sends no request. |

## Commands of zkr

| `wait`, `await` | `thing.w*` |

## Commands without a row

| `man` | It has no client. |
"""


def problems(public: str = "thing.wait thing.note", swept: str = "thing.wait", tool: str = "wait await man", page: str = PAGE,
             sources: str = "x.async_wait(done);") -> str:
    return "\n".join(check_table.problems(set(public.split()), set(swept.split()), set(tool.split()), page, sources))


class TableTest(unittest.TestCase):
    def test_operations_are_found_in_a_header(self) -> None:
        found = set(check_table.operations_in(HEADER, "free", of_recipe=True))
        self.assertEqual(found, {"thing.wait", "thing.observe", "thing.note", "free.forget"})

    def test_rows_are_found_in_the_list_of_tests(self) -> None:
        listing = "Running main()\nchecks.\n  a_check\nthing.\n  wait\n  observe/twice\n"
        self.assertEqual(check_table.swept_operations(listing), {"thing.wait", "thing.observe"})

    def test_a_complete_table_passes(self) -> None:
        self.assertEqual(problems(), "")

    def test_an_operation_needs_a_row_or_a_reason(self) -> None:
        self.assertIn("thing.new has no row", problems(public="thing.wait thing.note thing.new"))
        self.assertIn("thing.note has no row", problems(page=PAGE.replace("It sends no request.", "")))

    def test_a_reason_needs_an_operation_without_a_row(self) -> None:
        self.assertIn("gives a reason for thing.note", problems(public="thing.wait"))
        self.assertIn("gives a reason for thing.note", problems(swept="thing.wait thing.note"))

    def test_a_row_has_to_call_a_public_operation(self) -> None:
        self.assertIn("thing.typo is not named after", problems(swept="thing.wait thing.typo"))
        self.assertIn("no row calls thing.wait", problems(sources=""))

    def test_a_command_needs_rows_or_a_reason(self) -> None:
        self.assertIn("for the command new", problems(tool="wait await man new"))
        self.assertIn("lists man, which is no command", problems(tool="wait await"))
        self.assertIn("wait needs thing.x*", problems(page=PAGE.replace("thing.w*", "thing.x*")))


if __name__ == "__main__":
    unittest.main()
