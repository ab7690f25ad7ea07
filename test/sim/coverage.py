#!/usr/bin/env python3
"""Which rows of the recipes' tables simulation takes. See coverage.md beside it.

coverage.py ROOT             that document and the tables of the protocols have the same rows
coverage.py ROOT TAKEN       besides: TAKEN, which `simulate --transitions` wrote, has every step that the document names, and
                             none to another state that it does not name

Prints what is wrong, then one line; exit status 1 if anything is.
"""

import re
import sys
from pathlib import Path

DOCUMENT = "test/sim/coverage.md"
TABLE = "| state | event | actions -> next state |"  # of a protocol


def cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def rows_after(lines, header):
    """The rows of each table with this header."""
    for at, line in enumerate(lines):
        if line == header:
            for row in lines[at + 2:]:
                if not row.startswith("|"):
                    break
                yield cells(row)


class Section:
    """What the document says of one kind of machine."""

    def __init__(self, text, root):
        lines = text.splitlines()
        self.title = lines[0].strip()
        self.recipes = re.findall(r"`(\w+)`", next(line for line in lines if line.startswith("Taken by ")))
        self.machine = "session" if self.title == "Sessions" else "recipe"
        link = re.search(r"\]\((?:\.\./)+(\S+\.md)(?:#(\S+))?\)", text)
        self.protocol = root / link[1] if link else None
        self.anchor = link[2] if link else None
        self.taken = [(row[0], row[1], row[2]) for row in rows_after(lines, "| state | event | steps |")]
        self.excepted = [(row[0], row[1]) for row in rows_after(lines, "| state | event | why no run takes it | test |")]

    def problems(self):
        taken = [row[:2] for row in self.taken]
        for rows in (taken, self.excepted):
            for row in set(rows):
                if rows.count(row) > 1:
                    yield f"{self.title}: stands there twice: {' | '.join(row)}"
        rows = taken + self.excepted
        for state, event, steps in self.taken:
            if "`" not in re.sub(r"\([^)]*\)", "", steps) and (state, event) not in self.excepted:
                yield f"{self.title}: no step stands in: {state} | {event}"
        if self.protocol is None:
            return
        parts = re.split(r"^#+ ", self.protocol.read_text("utf-8"), flags=re.MULTILINE)
        known = [tuple(row[:2]) for part in parts if self.anchor in (None, part.partition("\n")[0].lower().replace(" ", "-"))
                 for row in rows_after(part.splitlines(), TABLE)]
        if not known:
            yield f"{self.protocol.name} has no table"
        for row in known:
            if row not in rows:
                yield f"{self.title}: {DOCUMENT} lacks the row: {' | '.join(row)}"
        for row in set(rows):
            if row not in known:
                yield f"{self.title}: {self.protocol.name} has no such row: {' | '.join(row)}"

    def judges(self, line):
        """Whether a row has to name this step."""
        if self.anchor is None:
            return True
        states = {row[0] for row in self.taken}
        return line[0] in states and line[1] not in ("session_over", "cancel", "shut_down")

    def steps(self, rare=False):
        """Those that are demanded; with `rare`, those in parentheses too."""
        for state, event, steps in self.taken:
            for step in re.findall(r"`([^`]+)`", steps if rare else re.sub(r"\([^)]*\)", "", steps)):
                yield state, event, step


def fits(step, line):
    """A step is "FROM EVENT[:OUTCOME] TO"; A/B is either, * is any."""
    source, event, target = step.split(" ")
    event, _, outcome = event.partition(":")
    return all(pattern == "*" or word in pattern.split("/")
               for pattern, word in zip((source, event, outcome or "*", target), line))


def main(root, taken=None):
    text = (root / DOCUMENT).read_text("utf-8")
    sections = [Section(part, root) for part in re.split(r"^## ", text, flags=re.MULTILINE)[1:] if "Taken by " in part]
    problems = [problem for section in sections for problem in section.problems()]
    done = 0
    if taken is not None:
        # recipe, machine, from, event, outcome, to, times
        lines = [line.split("\t") for line in taken.read_text("utf-8").splitlines()]
        for section in sections:
            own = {tuple(line[2:6]) for line in lines if line[1] == section.machine and line[0] in section.recipes}
            for state, event, step in section.steps():
                hits = {line for line in own if fits(step, line)}
                done += 1 if hits else 0
                if not hits:
                    problems.append(f"{section.title}: no run takes `{step}`, of the row: {state} | {event}")
            named = [step for _, _, step in section.steps(rare=True)]
            problems += [f"{section.title}: no row names the step `{' '.join(line)}`" for line in sorted(own)
                         if line[0] != line[3] and section.judges(line) and not any(fits(step, line) for step in named)]
    rows = sum(len(section.taken) for section in sections)
    print("\n".join(problems)) if problems else None
    print(f"{rows} rows with {sum(1 for section in sections for _ in section.steps())} steps"
          + (f", {done} of them taken" if taken is not None else "")
          + f"; {sum(len(section.excepted) for section in sections)} rows excepted")
    return 1 if problems or not sections else 0


if __name__ == "__main__":
    sys.exit(main(*(Path(name) for name in sys.argv[1:])))
