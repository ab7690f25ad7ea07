#!/usr/bin/env python3
"""Checks that every recipe has a page in the manual, and that all of these pages have the same sections.

Usage: check_recipe_pages.py PROJECT_ROOT [--update]. Each directory recipes/NAME needs a page that docs/recipes/recipes.md links to. The page starts
with the sections FIRST and ends with the sections LAST; other sections may come between them. Its example shows C++, and its
section Options has the block `<!-- options: NAME -->`, which shows the defaults in the recipe's header. --update writes these blocks.
Prints each problem, and exits with status 1 if there is one.
"""

import re
import sys
from pathlib import Path

from check_test_tables import members_of_options
from option_tables import options_text

FIRST = ["When to use it", "Example"]
LAST = ["Options", "Errors", "Guarantees", "Compatibility with other clients"]
# Recipes that share a page. Every other recipe NAME is described in docs/recipes/NAME.md.
SHARED_PAGES = {"node_cache": "caches", "tree_cache": "caches"}
OPTIONS_BLOCK = re.compile(r"<!-- options: (\w+) -->\n.*?<!-- end -->", re.DOTALL)


def with_current_options(root, text):
    def current(block):
        header = (root / f"include/zkrecipes/recipes/{block[1]}.hpp").read_text("utf-8")
        return f"<!-- options: {block[1]} -->\n\n{options_text(block[1], header)}\n<!-- end -->"
    return OPTIONS_BLOCK.sub(current, text)


def problems_of_page(text, recipe, has_options):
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
    if has_options and recipe not in OPTIONS_BLOCK.findall(sections["Options"]):
        yield f"the section Options needs the lines <!-- options: {recipe} --> and <!-- end -->; add them, and run with --update"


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
        for problem in problems_of_page(page.read_text("utf-8"), recipe, f"{recipe}_options" in options):
            yield f"docs/recipes/{page.name}: {problem}"


def main(root, update):
    problems = list(problems_of(root))
    for page in sorted((root / "docs/recipes").glob("*.md")):
        text = page.read_text("utf-8")
        current = with_current_options(root, text)
        if current != text and update:
            page.write_text(current, "utf-8")
        elif current != text:
            problems.append(f"docs/recipes/{page.name}: the options differ from the header; run with --update")
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), "--update" in sys.argv[2:]))
