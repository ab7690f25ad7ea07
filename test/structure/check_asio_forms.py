#!/usr/bin/env python3
"""Checks that zkr::async() accepts every asynchronous function that needs a client, as docs/client/asio.md says.

Usage: check_asio_forms.py PROJECT_ROOT COMPILER [FLAG ...]. It writes one call for each function, and compiles them.
"""

import re
import subprocess
import sys
from pathlib import Path

CLASS = re.compile(r"^(template <typename T>\n)?class (?:\[\[nodiscard\]\] )?(\w+)[^;{]*\{\n(.*?)^\};", re.MULTILINE | re.DOTALL)

include = Path(sys.argv[1]) / "include"
lines = ["""#include <zkrecipes/asio.hpp>
template <typename T> T some();
template <typename Object, typename Function, typename... Before, typename T, typename... After>
void call(const zkr::detail::asio_function<Object, Function, std::tuple<Before...>, zkr::handler<T>, zkr::call_options, After...>& adapted) {
  adapted(some<Before>()..., some<void (*)(zkr::result<T>)>(), zkr::call_options(), some<After>()...);
}"""]
calls = []
for header in [*sorted(include.glob("zkrecipes/recipes/*.hpp")), *(include / f"zkrecipes/{name}.hpp" for name in ("client", "grant", "timer", "idempotent", "node_lease", "tree"))]:
    lines.append(f"#include <{header.relative_to(include)}>")
    text = header.read_text(encoding="utf-8")
    for function in re.findall(r"^void (async_\w+)\(const operations&", text, re.MULTILINE):
        calls.append(f"void f{len(calls)}(zkr::client& it) {{ call(zkr::async(it, &zkr::{function})); }}")
    for template, name, body in CLASS.findall(text):
        of = f"zkr::{name}<int>" if template else f"zkr::{name}"
        for function in sorted(set(re.findall(r"^  void (async_\w+)\(", body.split("\n private:")[0], re.MULTILINE))):
            if function != "async_hand_off":  # Its two forms follow below.
                calls.append(f"void f{len(calls)}({of}& it) {{ call(zkr::async(it, &{of}::{function})); }}")
lines += [*calls, """
void both_handoffs(zkr::leader_election& election, zkr::leadership& own) {
  const auto hand_off = zkr::async(election, &zkr::leader_election::async_hand_off);
  hand_off("b", [](zkr::result<zkr::participant>) {});
  hand_off(own, "b", [](zkr::result<zkr::participant>) {}, {.timeout = zkr::duration::max()});
}"""]
done = subprocess.run([*sys.argv[2:], "-std=c++20", "-fsyntax-only", f"-I{include}", "-x", "c++", "-"], input="\n".join(lines), text=True, check=False)
# The client's own operations are the members of zkr::async(client).
operations = set(re.findall(r"void (async_\w+)\(", (include / "zkrecipes/operations.hpp").read_text(encoding="utf-8")))
missing = operations - set(re.findall(r"async_\w+", (include / "zkrecipes/asio.hpp").read_text(encoding="utf-8")))
print(f"asio.hpp does not adapt {', '.join(sorted(missing))}" if missing else f"{len(calls) + len(operations)} functions")
sys.exit(done.returncode or bool(missing) or len(calls) < 100)
