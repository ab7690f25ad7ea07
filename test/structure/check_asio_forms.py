#!/usr/bin/env python3
"""Checks that zkr::async() accepts every asynchronous member function of the recipes, as docs/asio.md says.

Usage: check_asio_forms.py PROJECT_ROOT COMPILER [FLAG ...]. It writes one call for each function, and compiles them.
"""

import re
import subprocess
import sys
from pathlib import Path

CLASS = re.compile(r"^(template <typename T>\n)?class (?:\[\[nodiscard\]\] )?(\w+)[^;{]*\{\n(.*?)^\};", re.MULTILINE | re.DOTALL)

include = Path(sys.argv[1]) / "include"
lines = ["#include <zkrecipes/asio.hpp>"]
calls = []
for header in [*sorted(include.glob("zkrecipes/recipes/*.hpp")), include / "zkrecipes/grant.hpp", include / "zkrecipes/timer.hpp"]:
    lines.append(f"#include <{header.relative_to(include)}>")
    for template, name, body in CLASS.findall(header.read_text(encoding="utf-8")):
        of = f"zkr::{name}<int>" if template else f"zkr::{name}"
        for function in sorted(set(re.findall(r"^  void (async_\w+)\(", body.split("\n private:")[0], re.MULTILINE))):
            calls.append(f"void f{len(calls)}({of}& it) {{ (void)zkr::async(it, &{of}::{function}); }}")
lines += [*calls, """
void both_handoffs(zkr::leader_election& election, zkr::leadership& own) {
  const auto hand_off = zkr::async(election, &zkr::leader_election::async_hand_off);
  hand_off("b", [](zkr::result<zkr::participant>) {});
  hand_off(own, "b", [](zkr::result<zkr::participant>) {}, {.timeout = zkr::duration::max()});
}
void with_a_lock(zkr::shared_mutex& mutex, zkr::held_lock& lock) {
  zkr::async(mutex, &zkr::shared_mutex::async_downgrade)(lock, [](zkr::result<void>) {});
}"""]
done = subprocess.run([*sys.argv[2:], "-std=c++20", "-fsyntax-only", f"-I{include}", "-x", "c++", "-"], input="\n".join(lines), text=True, check=False)
print(f"{len(calls)} functions")
sys.exit(done.returncode or len(calls) < 80)
