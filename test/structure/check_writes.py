#!/usr/bin/env python3
"""Checks that every write of the library's machines names the rule for its late copy, and that the manual lists these rules.

Usage: check_writes.py PROJECT_ROOT [--update]

A machine sends a write with send_write() or with a function that has a rule of its own, such as create_once() or discard(). The
compiler enforces that, except for a machine that builds its own `request` actions. A recipe that writes through the client's own functions has no machine
to carry out a rule, so a comment `// Late copy: REASON` must stand before that statement. The table in docs/design/settled.md has a row for each rule that the
code names; --update writes that table. Prints each problem, and exits with status 1 if there is one.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

PAGE = "docs/design/settled.md"
TABLE = re.compile(r"(<!-- writes -->\n).*?(<!-- end -->\n)", re.DOTALL)
READS = "read_node|check_exists|list_children|fence"
NAMES_A_WRITE = re.compile(r"\b(create_node|set_data|remove_node|commit|set_at|remove_at)( \w+ ?[{(=;]|[{(])|\.(creation|removal)\(")
REQUEST = re.compile(r"(?<![\w.>:])request\{[^,]*,\s*(?:operation\(|std::move\()?(?:recipes::)?(\w+)")
CLIENT_WRITE = re.compile(r"\b(?:(?:async_)?(?:create_with_parents|idempotent_\w+)|remove_in_background)\(|"
                          r"\bclient(?:_|\(\))?\.(?:async_)?(?:create|set|set_acl|remove|commit)\(")
REASON = re.compile(r"// Late copy: (.*)")
RULE = re.compile(r'late_copy::(\w+)\(\s*((?:"[^"]*"\s*)*)')
FUNCTION = re.compile(r"^(?:  )?(?:\[\[nodiscard\]\] )?(?!return|if|for|send_write|const auto|auto)"
                      r"(?:[\w:<>]+ (?:\w+::)?|\w+::(?=~))(~?\w+)\([^;]*?\{$", re.MULTILINE)
RULE_NAMES = {"raise_version": "Raise a version", "use_new_name": "Use a new name", "accepted": "Accepted"}


def sources(root: Path) -> Iterator[tuple[str, str]]:
    """The code without its comments, in which a REASON has become the rule that it stands for. The base class is left out."""
    for path in sorted([*(root / "recipes").rglob("*.?pp"), *(root / "src/kit").glob("*.?pp")]):
        if not path.name.startswith(("settled_", "recipe_driver")):
            text = REASON.sub(r'late_copy::accepted("\1"),', path.read_text("utf-8"))
            code = re.sub(r'("(?:[^"\\\n]|\\.)*")| *//.*', lambda found: found[1] or "", text)
            yield path.relative_to(root).as_posix(), code


def bare_writes(name: str, code: str) -> Iterator[tuple[int, str]]:
    for call in CLIENT_WRITE.finditer(code) if name.startswith("recipes/") else ():
        if "late_copy::" not in code[code.rfind(";", 0, call.start()) + 1:call.start()]:
            yield call.start(), "this write has no rule; use send_write(), or put `// Late copy: REASON` before it"
    # An argument whose type is not visible is a read for certain only in a file that builds no write.
    for call in REQUEST.finditer(code) if NAMES_A_WRITE.search(code) else ():
        if not re.fullmatch(READS, call[1]) and not re.search(rf"\b(?:{READS}) {call[1]}\b", code):
            yield call.start(), f"this request is not visibly a read ({call[1]}); send a write with send_write()"


def rows(name: str, code: str) -> Iterator[tuple[int, str]]:
    order = list(RULE_NAMES)
    for rule in RULE.finditer(code):
        function = [found[1] for found in FUNCTION.finditer(code) if found.start() < rule.start()][-1]
        reason = "".join(re.findall(r'"([^"]*)"', rule[2])) if rule[1] == "accepted" else ""
        place = f"[`{name.removeprefix('recipes/').removesuffix('.cpp')}`](../../{name}), `{function}`"
        yield order.index(rule[1]), f"| {RULE_NAMES[rule[1]]} | {place} | {reason} |\n".replace("|  |", "| |")


def problems_of(root: Path, update: bool) -> Iterator[str]:
    table = []
    for name, code in sources(root):
        for at, problem in bare_writes(name, code):
            yield f"{name}:{code.count(chr(10), 0, at) + 1}: {problem}"
        for rule in RULE.finditer(code):
            if rule[1] == "accepted" and len(rule[2].split()) < 4:
                yield f"{name}:{code.count(chr(10), 0, rule.start()) + 1}: accepted() needs a sentence that says what the copy can do"
        table += rows(name, code)
    text = "| Rule | Write | What an accepted copy can do |\n|---|---|---|\n" + "".join(
        dict.fromkeys(row for _, row in sorted(table, key=lambda row: row[0])))
    page = (root / PAGE).read_text("utf-8")
    current, count = TABLE.subn(lambda found: found[1] + text + found[2], page)
    if count != 1:
        yield f"{PAGE} needs the lines <!-- writes --> and <!-- end --> once"
    elif update:
        (root / PAGE).write_text(current, "utf-8")
    elif current != page:
        yield f"the table of writes in {PAGE} differs from the code; run test/structure/check_writes.py . --update"


if __name__ == "__main__":
    problems = list(problems_of(Path(sys.argv[1]), "--update" in sys.argv))
    print(*problems, sep="\n", end="\n" if problems else "")
    sys.exit(1 if problems else 0)
