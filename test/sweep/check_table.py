#!/usr/bin/env python3
"""Checks that the sweep covers every public operation and every command of zkr, or that operations.md says why not.

Usage: check_table.py PROJECT_ROOT SWEEP [ZKR]. SWEEP and ZKR are the built programs. Prints each problem, and exits with status 1
if there are any.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

# The test fixtures and the bundled server are not part of the client. The Asio adapters only forward to the async_ functions.
SKIPPED = ("testing/", "server", "faults.hpp", "asio")
# The recipe kit, whose functions act only as parts of a recipe.
KIT = ("recipes/kit/", "recipes/run_machine.hpp", "recipes/settled_machine.hpp", "recipes/machine.hpp")
DETAIL = re.compile(r"^namespace detail \{\n.*?^\}[^;\n]*$", re.MULTILINE | re.DOTALL)
CLASS = re.compile(r"^(?:class|struct) (?:\[\[\w+\]\] )?(\w+)[^;{]*\{\n(.*?)^\};", re.MULTILINE | re.DOTALL)
FUNCTION = re.compile(r"(?P<comment>(?:^ *///.*\n)+)(?P<head>^[^/;(){}]*?)\b(?P<name>\w+)\((?P<rest>(?:[^;{]|\{\})*)", re.MULTILINE)


def is_operation(function: re.Match[str], owner: str | None, of_recipe: bool) -> bool:
    """Returns whether a function may send requests, now or later. Any member of a recipe may, unless it is const."""
    name, head, rest = function["name"], function["head"], function["rest"]
    # Constructors, operators, attributes and the types and defaults of data members have parentheses too.
    if name == owner or re.search(r"operator|friend|=|(<|\[\[)$", head):
        return False
    if name.startswith("async_") or "call_options" in rest or "@par Blocking" in function["comment"] or "subscription" in head:
        return True
    if owner is None:
        return re.search(r"\boperations\b", rest) is not None
    return of_recipe and "static" not in head and not re.search(r"\) const\b", rest)


def operations_in(header: str, stem: str, of_recipe: bool) -> Iterator[str]:
    """Yields `class.function` for members, and `header.function` for free functions."""
    header = DETAIL.sub("", header)
    for owner, scope in [*CLASS.findall(header), (None, CLASS.sub("", header))]:
        for function in FUNCTION.finditer(scope):
            if is_operation(function, owner, of_recipe):
                yield f"{owner or stem}.{function['name'].removeprefix('async_')}"


def public_operations(include: Path) -> set[str]:
    headers = [path for path in include.rglob("*.hpp") if not path.relative_to(include).as_posix().startswith(SKIPPED + KIT)]
    return {name for path in headers
            for name in operations_in(path.read_text(encoding="utf-8"), path.stem, path.parent.name == "recipes")}


def swept_operations(listing: str) -> set[str]:
    """Reads the output of --gtest_list_tests. It leaves out the variants, and the tests of the sweep itself."""
    found = set()
    suite = ""
    for line in listing.splitlines():
        if re.fullmatch(r"\w+\.", line):
            suite = line
        elif line.startswith("  ") and suite not in ("checks.", "replay."):
            found.add(suite + line.split()[0].partition("/")[0])
    return found


def commands(help_text: str) -> set[str]:
    section = help_text.partition("\nOptions:\n")[0]
    return set(re.findall(r"^  (\w+)  ", section, re.MULTILINE))


def table(page: str, heading: str) -> dict[str, str]:
    """Maps each name in the first column of a section's table to the second column."""
    section = page.partition(f"## {heading}\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (`.*?) \|(.*)\|$", section, re.MULTILINE)
    return {name: text.strip() for names, text in rows for name in re.findall(r"`(.+?)`", names)}


def problems(public: set[str], swept: set[str], tool: set[str] | None, page: str, sources: str) -> Iterator[str]:
    reasons = table(page, "Operations without a row")
    for name in sorted(public - swept):
        if not reasons.get(name):
            yield f"{name} has no row in test/sweep/rows, and operations.md gives no reason"
    for name in sorted(reasons.keys() - (public - swept)):
        yield f"operations.md gives a reason for {name}, which has a row or is no public operation"
    for name in sorted(swept):
        if name not in public and not name.startswith("zkr."):
            yield f"the row {name} is not named after a public operation"
        elif not re.search(rf"\b(async_)?{name.partition('.')[2]}\(", sources):
            yield f"no row calls {name}"
    if tool is None:
        return
    covered = table(page, "Commands of zkr")
    excused = table(page, "Commands without a row")
    for name in sorted(tool):
        if not covered.get(name) and not excused.get(name):
            yield f"operations.md names neither rows nor a reason for the command {name}"
    for name in sorted((covered.keys() | excused.keys()) - tool):
        yield f"operations.md lists {name}, which is no command"
    for name, text in sorted(covered.items()):
        for pattern in re.findall(r"`(\w+\.[\w*]+)`", text) or ["a row"]:
            if not any(fnmatchcase(row, pattern) for row in swept):
                yield f"the command {name} needs {pattern}, which the sweep lacks"


def main() -> int:
    root = Path(sys.argv[1])
    here = root / "test/sweep"
    public = public_operations(root / "include/zkrecipes")
    swept = swept_operations(subprocess.check_output([sys.argv[2], "--gtest_list_tests"], text=True))
    tool = commands(subprocess.check_output([sys.argv[3], "--help"], text=True)) if len(sys.argv) > 3 else None
    sources = "".join(path.read_text(encoding="utf-8") for path in (here / "rows").glob("*.cpp"))
    found = list(problems(public, swept, tool, (here / "operations.md").read_text(encoding="utf-8"), sources))
    print("\n".join(found) or f"{len(public & swept)} of {len(public)} public operations are swept, and the rest have a reason")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
