#!/usr/bin/env python3
"""Checks that every recipe has a page in the manual, and that all of these pages have the same sections.

Usage: check_recipe_pages.py PROJECT_ROOT. Each directory recipes/NAME needs a page that docs/recipes/recipes.md links to. The page starts
with the sections FIRST and ends with the sections LAST; other sections may come between them. Its example shows C++, and its
section Options names every field of the recipe's options. Prints each problem, and exits with status 1 if there is one.
"""

import re
import sys
from pathlib import Path

from check_test_tables import members_of_options

FIRST = ["When to use it", "Example"]
LAST = ["Options", "Errors", "Guarantees", "Compatibility with other clients"]
# Recipes that share a page. Every other recipe NAME is described in docs/recipes/NAME.md.
SHARED_PAGES = {"node_cache": "caches", "tree_cache": "caches"}


def problems_of_page(text, options):
    parts = re.split(r"^## (.*)\n", text, flags=re.MULTILINE)
    headings = parts[1::2]
    if headings[:len(FIRST)] != FIRST or headings[-len(LAST):] != LAST:
        yield f"the sections must be {', '.join([*FIRST, '...', *LAST])}, but are {', '.join(headings) or 'missing'}"
        return
    sections = dict(zip(headings, parts[2::2]))
    for heading, body in sections.items():
        if not body.strip():
            yield f"the section {heading} is empty"
    if "```cpp" not in sections["Example"]:
        yield "the section Example shows no C++"
    for option in options:
        if f"`{option}`" not in sections["Options"]:
            yield f"the section Options does not describe `{option}`"


def problems_of(root):
    recipes = sorted(path.name for path in (root / "recipes").iterdir() if path.is_dir() and path.name != "common")
    options = members_of_options(root)
    index = (root / "docs/recipes/recipes.md").read_text("utf-8")
    if not recipes or not options:
        yield "found no recipes or no options"
    for recipe in recipes:
        page = root / "docs/recipes" / f"{SHARED_PAGES.get(recipe, recipe)}.md"
        if not page.exists():
            yield f"recipes/{recipe} has no page docs/recipes/{page.name}"
            continue
        if f"]({page.name})" not in index:
            yield f"docs/recipes/recipes.md does not link to {page.name}"
        for problem in problems_of_page(page.read_text("utf-8"), options.get(f"{recipe}_options", [])):
            yield f"docs/recipes/{page.name}: {problem}"


def main(root):
    problems = list(problems_of(Path(root)))
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
