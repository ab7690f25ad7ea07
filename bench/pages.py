"""Reads and writes the blocks of measured figures in the documentation. Each block is on exactly one page."""

import pathlib
import re
import sys

import report

PAGES = ("docs/reference/benchmarks.md", "README.md", "bench/README.md")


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
