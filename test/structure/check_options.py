#!/usr/bin/env python3
"""Checks that the manual explains every option of the library, in the words of its header.

Usage: check_options.py PROJECT_ROOT [--update]. Each struct NAME_options in a public header needs the block `<!-- options: NAME -->` on
exactly one page in docs, and each of its members needs a comment. The block `<!-- brief options: NAME -->` takes its place on a
recipe's page, and shows only the first sentence of each comment. --update writes the tables into these blocks.
Prints each problem, and exits with status 1 if there is one.
"""

import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from option_tables import options_table

OPTIONS_BLOCK = re.compile(r"<!-- (?P<brief>brief )?options: (?P<name>\w+) -->\n.*?<!-- end -->", re.DOTALL)


def headers_by_struct(root: Path) -> dict[str, Path]:
    return {name: header for header in sorted((root / "include").rglob("*.hpp"))
            for name in re.findall(r"^struct (\w+)_options \{", header.read_text("utf-8"), re.MULTILINE)}


def current_block(root: Path, page: Path, name: str, header: Path, brief: bool) -> str:
    def link(path: str) -> str:
        title = (root / path).read_text("utf-8").partition("\n")[0].removeprefix("# ")
        return f"[{title}]({os.path.relpath(root / path, page.parent)})"

    table = options_table(f"{name}_options", header.read_text("utf-8"), link, brief)
    reference = os.path.relpath(header, page.parent)
    if brief:
        return (f"<!-- brief options: {name} -->\n\nThe [API reference]({reference}) has the details, and the errors of each function.\n\n"
                f"{table}\n\n<!-- end -->")
    return f"<!-- options: {name} -->\n\n[`{name}_options`]({reference}) has these members:\n\n{table}\n\n<!-- end -->"


def problems_of(root: Path, update: bool) -> Iterator[str]:
    headers = headers_by_struct(root)
    shown: Counter[str] = Counter()
    for page in sorted((root / "docs").rglob("*.md")):
        text = current = page.read_text("utf-8")
        for block in OPTIONS_BLOCK.finditer(text):
            name = block["name"]
            shown[name] += 1
            if name not in headers:
                yield f"{page.relative_to(root)}: no public header has the struct {name}_options"
                continue
            try:
                current = current.replace(block[0], current_block(root, page, name, headers[name], bool(block["brief"])))
            except (ValueError, FileNotFoundError) as problem:
                yield f"{headers[name].relative_to(root)}: {problem}"
        if current != text and update:
            page.write_text(current, "utf-8")
        elif current != text:
            yield f"{page.relative_to(root)}: the options differ from the header; run test/structure/check_options.py . --update"
    for name in (name for name in headers if shown[name] != 1):
        yield (f"{name}_options is on {shown[name]} pages; put the lines <!-- options: {name} --> and <!-- end --> on its recipe's page or "
               "in docs/reference/options.md, and run with --update")
    if not headers:
        yield "found no options"


def main(root: Path, update: bool) -> int:
    problems = list(problems_of(root, update))
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), "--update" in sys.argv[2:]))
