#!/usr/bin/env python3
"""Checks that every recipe has a page in the manual, and that all of these pages have the same sections.

Usage: check_recipe_pages.py PROJECT_ROOT. Each directory recipes/NAME needs a page that docs/recipes/recipes.md links to. The page starts
with the sections FIRST and ends with the sections LAST; other sections may come between them, and Limits may follow.
Its example shows C++. Its section Options
has the block `<!-- options: NAME -->`, which check_options.py fills. Its section Errors names each error that the recipe's header lists
under `@par Errors`, except for the common errors of recipes.md.
Prints each problem, and exits with status 1 if there is one.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from check_options import OPTIONS_BLOCK

FIRST = ["When to use it", "Example"]
LAST = ["Options", "Errors", "Guarantees", "Compatibility with other clients"]
# Recipes that share a page. Every other recipe NAME is described in docs/recipes/NAME.md.
SHARED_PAGES = {"node_cache": "caches", "tree_cache": "caches"}
ERRORS_OF_FUNCTION = re.compile(r"/// @par Errors\n((?: */// (?!@).*\n)+)")


def sections_of(page: str) -> dict[str, str]:
    parts = re.split(r"^## (.*)\n", page, flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2]))


def quoted_names(text: str) -> set[str]:
    return set(re.findall(r"`(\w+)`", text))


def problems_of_page(page: str, recipe: str, header: str, uncommon_errors: set[str]) -> Iterator[str]:
    sections = sections_of(page)
    headings = list(sections)
    if headings[-1:] == ["Limits"]:
        headings.pop()
    if headings[:len(FIRST)] != FIRST or headings[-len(LAST):] != LAST:
        yield f"the sections must be {', '.join([*FIRST, '...', *LAST])}, but are {', '.join(headings) or 'missing'}"
        return
    for heading, body in sections.items():
        if not body.strip():
            yield f"the section {heading} is empty"
    if "```cpp" not in sections["Example"]:
        yield "the section Example shows no C++"
    if f"struct {recipe}_options " in header and recipe not in OPTIONS_BLOCK.findall(sections["Options"]):
        yield f"the section Options needs the lines <!-- options: {recipe} --> and <!-- end -->; add them, and run check_options.py --update"
    errors = quoted_names("".join(ERRORS_OF_FUNCTION.findall(header))) & uncommon_errors
    for error in sorted(errors - quoted_names(sections["Errors"])):
        yield f"the section Errors does not explain `{error}`, which {recipe}.hpp lists"


def problems_of(root: Path) -> Iterator[str]:
    recipes = sorted(path.name for path in (root / "recipes").iterdir() if path.is_dir() and path.name != "common")
    index = (root / "docs/recipes/recipes.md").read_text("utf-8")
    errors = set(re.findall(r"^  (\w+) = -?\d+,", (root / "include/zkrecipes/errc.hpp").read_text("utf-8"), re.MULTILINE))
    uncommon_errors = errors - quoted_names(sections_of(index)["Common errors"])
    if not recipes or not errors:
        yield "found no recipes or no errors"
    for recipe in recipes:
        page = root / "docs/recipes" / f"{SHARED_PAGES.get(recipe, recipe)}.md"
        if not page.exists():
            yield f"recipes/{recipe} has no page docs/recipes/{page.name}"
            continue
        if f"]({page.name})" not in index:
            yield f"docs/recipes/recipes.md does not link to {page.name}"
        header = (root / f"include/zkrecipes/recipes/{recipe}.hpp").read_text("utf-8")
        for problem in problems_of_page(page.read_text("utf-8"), recipe, header, uncommon_errors):
            yield f"docs/recipes/{page.name}: {problem}"


def main(root: Path) -> int:
    problems = list(problems_of(root))
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
