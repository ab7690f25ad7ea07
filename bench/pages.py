"""Reads and writes the blocks of measured figures in the documentation. Each block is on exactly one page."""

import json
import pathlib
import re
import sys
from collections.abc import Iterable, Mapping
from typing import NamedTuple

import report

PAGES = ("docs/reference/benchmarks.md", "docs/operating/fast_failover.md", "README.md", "bench/README.md")
ORIGINS = "bench/origins.json"


class Origin(NamedTuple):
    """What a part has measured. The manual names the release, and `bench/all --changed` compares the code with the commit."""

    release: str
    commit: str
    machine: str


def describe_origins(origins: Mapping[str, Origin]) -> str:
    """Returns a table in which parts that were measured alike share a row, and a list that describes each machine once."""
    numbers: dict[str, int] = {}
    rows: dict[tuple[str, int], list[str]] = {}
    for part, origin in origins.items():
        number = numbers.setdefault(origin.machine, len(numbers) + 1)
        rows.setdefault((origin.release, number), []).append(part)
    table = report.table(["parts", "release", "machine"], [[", ".join(parts), *key] for key, parts in rows.items()])
    return "\n".join([table, "", *(f"- Machine {number}: {machine}" for machine, number in numbers.items())])


class Pages:
    """The pages with figures, in a source tree or in a copy of it."""

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root

    def find(self, name: str) -> tuple[str, re.Match[str]]:
        """Returns the page that has the block `name`, and the block."""
        pattern = re.compile(rf"<!-- measured: {re.escape(name)} -->\n(.*?)<!-- end -->", re.DOTALL)
        blocks = [(page, found) for page in PAGES for found in pattern.finditer((self.root / page).read_text("utf-8"))]
        if len(blocks) != 1:
            sys.exit(f"bench/all: the line '<!-- measured: {name} -->' occurs {len(blocks)} times in {', '.join(PAGES)}; "
                     "it must occur once, followed by '<!-- end -->'")
        return blocks[0]

    def read(self, name: str) -> str:
        return self.find(name)[1][1].strip()

    def rows(self, name: str) -> list[dict[str, str]]:
        """Returns the rows of the block's first table. Each maps the headings of the columns to its cells."""
        table = self.read(name).split("\n\n")[0]
        header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
        return [dict(zip(header, row, strict=True)) for row in rows]

    def write(self, name: str, text: str) -> None:
        page, found = self.find(name)
        before, after = found.string[:found.start(1)], found.string[found.end(1):]
        (self.root / page).write_text(f"{before}\n{report.without_targets(text)}\n\n{after}", encoding="utf-8")

    def origins(self) -> dict[str, Origin]:
        """Returns the origin of each part's figures."""
        return {part: Origin(**fields) for part, fields in json.loads((self.root / ORIGINS).read_text("utf-8")).items()}

    def record_origin(self, part: str, origin: Origin, all_parts: Iterable[str]) -> None:
        known = self.origins() | {part: origin}
        origins = {name: known[name] for name in all_parts if name in known}
        fields = {name: one._asdict() for name, one in origins.items()}
        (self.root / ORIGINS).write_text(json.dumps(fields, indent=2) + "\n", encoding="utf-8")
        self.write("origin", describe_origins(origins))
