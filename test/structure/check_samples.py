#!/usr/bin/env python3
"""Checks that README.md and the pages of docs show code as it is compiled and run.

Usage: check_samples.py PROJECT_ROOT [--update]

A block of C++ below `<!-- FILE NAME -->` is what stands between `// sample NAME` and `// end` in FILE, less its indentation;
below `<!-- FILE -->`, between `// sample` and `// end`. There is no other C++ in the pages, and each of the examples is in
one of them. --update writes the blocks anew. In an excerpt of a test, a page may have its own comments at the ends of lines.
"""

import re
import sys
import textwrap
from pathlib import Path

BLOCK = re.compile(r"(?:<!-- (?P<sample>\S+(?: \S+)?) -->\n)?```cpp\n(?P<code>.*?)```\n", re.DOTALL)


def shown_by(root, sample):
    file, *name = sample.split(" ")
    begin = " ".join(["// sample", *name])
    text = (root / file).read_text(encoding="utf-8")
    found = re.search(rf"^ *{re.escape(begin)}\n(.*?)^ *// end\n", text, re.DOTALL | re.MULTILINE)
    return textwrap.dedent(found[1])


def is_current(root, block):
    def code_of(text):
        return re.sub(r"(?m)  +// .*$", "", text) if block["sample"].startswith("test/") else text
    return code_of(block["code"]) == code_of(shown_by(root, block["sample"]))


def main():
    root = Path(sys.argv[1])
    wrong = []
    shown = set()
    for page in [root / "README.md", *sorted((root / "docs").rglob("*.md"))]:
        text = page.read_text(encoding="utf-8")
        if "--update" in sys.argv:
            new = BLOCK.sub(lambda m: m[0] if is_current(root, m) else
                            f"<!-- {m['sample']} -->\n```cpp\n{shown_by(root, m['sample'])}```\n", text)
            if new != text:
                page.write_text(new, encoding="utf-8")
            continue
        for block in BLOCK.finditer(text):
            if block["sample"] is None:
                wrong.append(f"{page.name}: a block of C++ without a file: {block['code'][:60]!r}")
            elif not is_current(root, block):
                wrong.append(f"{page.name} differs from {block['sample']}; edit that file, and copy it into the page with "
                             "test/structure/check_samples.py . --update")
            shown.add(block["sample"])
    if "--update" in sys.argv:
        return 0
    examples = (str(file.relative_to(root)) for file in sorted((root / "examples").glob("*.cpp")))
    wrong += [f"no page shows {file}" for file in examples if file not in shown]
    print("\n".join(wrong) or f"{len(shown)} samples are as they should be")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
