#!/usr/bin/env python3
"""Checks that links between the documents lead somewhere.

Usage: check_links.py PROJECT_ROOT. In every page of the repository (*.md), a link to a file leads to one that exists, and its
part behind '#' to a heading of that page. Prints breaches; exit status 1 if there is one.
"""

import os
import re
import sys
from pathlib import Path

FENCED = re.compile(r"^```.*?^```$", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"\]\(([^()\s]+)\)")


def anchors_of(page):
    """As GitHub makes them of headings: lower case, without punctuation, with hyphens for blanks; the second has -1."""
    seen = {}
    for heading in re.findall(r"^#+ (.*)$", FENCED.sub("", page.read_text("utf-8")), re.MULTILINE):
        text = re.sub(r"\]\([^)]*\)", "", heading).strip().lower()
        name = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
        seen[name] = seen.get(name, -1) + 1
        yield name if seen[name] == 0 else f"{name}-{seen[name]}"


def pages_of(root):
    """Yields the Markdown files of the source tree. It does not ask Git, because a source archive has no repository."""
    for directory, subdirectories, files in os.walk(root):
        directory = Path(directory)
        subdirectories[:] = sorted(name for name in subdirectories if is_source(root, directory / name))
        yield from (directory / name for name in sorted(files) if name.endswith(".md"))


def is_source(root, directory):
    """Excludes the directories that .gitignore names, and build directories elsewhere."""
    return directory not in (root / ".git", root / ".cache", root / "build") and not (directory / "CMakeCache.txt").exists()


def problems_of(root):
    for page in pages_of(root):
        for link in LINK.findall(FENCED.sub("", page.read_text("utf-8"))):
            if re.match(r"[a-z]+:", link):
                continue
            name, _, anchor = link.partition("#")
            target = page.parent / name if name else page
            if not target.exists():
                yield f"{page.relative_to(root)}: there is no {link}"
            elif anchor and anchor not in anchors_of(target):
                yield f"{page.relative_to(root)}: the heading of the link {link} does not exist"


def main(root):
    problems = list(problems_of(Path(root).resolve()))
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
