#!/usr/bin/env python3
"""Checks that every recipe has a page in the manual, which shows code before it lists options and guarantees.

Usage: check_recipe_pages.py PROJECT_ROOT. Each directory recipes/NAME needs a page that docs/recipes/recipes.md links to. The page starts
with its tasks, whose headings are free. The sections Options and Guarantees follow, and Limits comes last if there is one.
The section Options has the block that check_options.py fills. The errors are in the header, so the page must link to it.
Prints each problem, and exits with status 1 if there is one.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from check_options import OPTIONS_BLOCK

# Recipes that share a page. Every other recipe NAME is described in docs/recipes/NAME.md.
SHARED_PAGES = {"node_cache": "caches", "tree_cache": "caches", "config_value": "config_store", "double_barrier": "barrier"}


def sections_of(page: str) -> dict[str, str]:
    parts = re.split(r"^## (.*)\n", page, flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2]))


def problems_of_page(page: str, recipe: str, header: str) -> Iterator[str]:
    sections = sections_of(page)
    headings = list(sections)
    if [one for one in headings if one in ("Options", "Guarantees")] != ["Options", "Guarantees"] or "Limits" in headings[:-1]:
        yield f"the sections must be the tasks, Options, Guarantees and Limits, but are {', '.join(headings) or 'missing'}"
        return
    for heading, body in sections.items():
        if not body.strip():
            yield f"the section {heading} is empty"
    if "```cpp" not in page.partition("\n## Options\n")[0]:
        yield "no section before Options shows C++"
    if f"struct {recipe}_options " in header and recipe not in [block["name"] for block in OPTIONS_BLOCK.finditer(sections["Options"])]:
        yield (f"the section Options needs the lines <!-- brief options: {recipe} --> and <!-- end -->; add them, and run "
               "check_options.py --update")
    if f"/{recipe}.hpp)" not in page:
        yield f"the page must link to {recipe}.hpp, which lists the errors"


def problems_of(root: Path) -> Iterator[str]:
    recipes = sorted(path.name for path in (root / "recipes").iterdir() if path.is_dir() and path.name != "common")
    index = (root / "docs/recipes/recipes.md").read_text("utf-8")
    if not recipes:
        yield "found no recipes"
    for recipe in recipes:
        page = root / "docs/recipes" / f"{SHARED_PAGES.get(recipe, recipe)}.md"
        if not page.exists():
            yield f"recipes/{recipe} has no page docs/recipes/{page.name}"
            continue
        if f"]({page.name})" not in index:
            yield f"docs/recipes/recipes.md does not link to {page.name}"
        header = (root / f"include/zkrecipes/recipes/{recipe}.hpp").read_text("utf-8")
        for problem in problems_of_page(page.read_text("utf-8"), recipe, header):
            yield f"docs/recipes/{page.name}: {problem}"


def main(root: Path) -> int:
    problems = list(problems_of(root))
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
