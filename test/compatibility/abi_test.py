#!/usr/bin/env python3
"""Checks on a small library which changes compare_abi.py rejects."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

FILES = {
    "include/zkrecipes/lock.hpp": """
#include <vector>
namespace zkr {
namespace detail { void used_by_templates(); }
enum class mode { alone, shared };
struct holder { int id; mode how; };
struct observer { virtual void first() {} virtual void second() {} };
class lock {
 public:
  ~lock();
  bool operator==(const lock&) const;
  std::vector<holder> holders(observer&);
  int token();
  int inline_helper() { return 0; }
 private:
  struct state;
  state* state_;
};
}
""",
    "src/lock.cpp": """
#include <zkrecipes/lock.hpp>
namespace zkr {
struct lock::state { int hidden; };
void internal() {}
void detail::used_by_templates() {}
lock::~lock() {}
bool lock::operator==(const lock&) const { return true; }
std::vector<holder> lock::holders(observer&) { observer unused; return {{inline_helper()}}; }
int lock::token() { return state_->hidden; }
}
"""}
HARMLESS = [{"int hidden;": "long more; int hidden;"}, {"internal": "renamed"}, {"inline_helper": "renamed"},
            {"int token();": "int token(); void token(int);", "void internal()": "void lock::token(int)"}]
BREAKING = [{"int id;": "int id; int more;"}, {"state* state_;": "state* state_; int more_;"}, {"used_by_templates": "renamed"},
            {"token()": "token(int)"}, {"int token": "double token", "int lock::token": "double lock::token"}, {"operator==": "operator<"},
            {"lock::~lock() {}": ""}, {"virtual void first": "virtual void more() {} virtual void first"},
            {"alone, shared": "shared, alone"}, {"int hidden;": "long more; int hidden;", "state* state_;": "int more_; state* state_;"}]


class abi(unittest.TestCase):
    def build(self, changes):
        tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            for old, new in changes.items():
                text = text.replace(old, new)
            (tree / name).parent.mkdir(parents=True)
            (tree / name).write_text(text, "utf-8")
        subprocess.run(["g++", "-g", "-shared", "-fPIC", "-Iinclude", "src/lock.cpp", "-o", "libzkrecipes.so"], cwd=tree, check=True)
        return tree

    def test_only_changes_that_reach_a_program_are_rejected(self):
        old = self.build({})
        for changes in HARMLESS + BREAKING:
            with self.subTest(changes):
                done = subprocess.run([sys.executable, "-B", Path(__file__).with_name("compare_abi.py"), old / "include", old, self.build(changes)],
                                      capture_output=True, text=True, check=False)
                self.assertEqual((done.returncode, done.stderr), (int(changes in BREAKING), ""), done.stdout)


if __name__ == "__main__":
    unittest.main()
