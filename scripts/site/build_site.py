"""Builds the documentation site. Usage: build_site.py PROJECT_ROOT OUTPUT_DIRECTORY (scripts/docs calls it).

Doxygen generates the API reference and the navigation, and an empty page for each page of the manual. The manual's Markdown is
then rendered into those pages, because Doxygen's own Markdown dialect differs from GitHub's. Doxygen does not know the search,
the contents and the pages for contributors, so that they stay out of the manual's sidebar. Each is a copy of an empty page.

Prints one line for each problem, and exits with status 1 if there is any.
"""

import os
import re
import shutil
import subprocess
import sys
from html import escape
from pathlib import Path

import api
import links
import manual
import navigation
import search_data

HERE = Path(__file__).resolve().parent
PLACEHOLDER = "<!-- page content -->"
API_TITLE = "API reference"
SEARCH_PAGE = """<div id="search-results"><noscript>The search needs JavaScript.</noscript></div>
<script src="lunr.js"></script><script src="search-data.js"></script><script src="search.js"></script>"""


def empty_page(name: str, title: str, children: list[str]) -> str:
    """Returns the Doxygen source of a page. The links to its children only tell Doxygen how to nest the navigation."""
    title = "".join("\\" + character if character in "\\@&$#<>%" else character for character in title)
    lines = [f"@mainpage {title}" if name == "index" else f"@page {name} {title}",
             f"@htmlonly[block] {PLACEHOLDER} @endhtmlonly"]
    if children:
        lines += ['<div class="navigation-only">', *(f"@subpage {child}" for child in children), "</div>"]
    return "".join(f"/// {line}\n" for line in lines) + "\n"


def outline(book: manual.Manual) -> str:
    pages = [empty_page("index", book.start.title, [*(group.name for group in book.groups), "api"])]
    for group in (group for top in book.groups for group in top.with_nested()):
        pages.append(empty_page(group.name, group.title, [*(page.name for page in group.pages), *(nested.name for nested in group.groups)]))
        pages += [empty_page(page.name, page.title, []) for page in group.pages]
    return "".join([*pages, empty_page("api", API_TITLE, [])])


def listed(groups: list[manual.Group]) -> str:
    return "".join(f"<h2>{escape(group.title)}</h2>{group.contents()}" for group in groups)


def add_unlisted_pages(html: Path, book: manual.Manual) -> None:
    empty = (html / "api.html").read_text("utf-8")
    for_contributors = {page.url: page.title for group in book.contributor_groups for page in group.pages}
    by_sidebar_entry = {"index.html": {"contents.html": "Contents", "search.html": "Search"},
                        "contributors.html": {"contributors.html": navigation.CONTRIBUTORS} | for_contributors}
    for selected, titles in by_sidebar_entry.items():
        for url, title in titles.items():
            (html / url).write_text(empty.replace("api.html", selected).replace(API_TITLE, escape(title)), "utf-8")


def all_contents(book: manual.Manual) -> str:
    """Lists the users' pages. It replaces the navigation on a screen that is too narrow for the sidebar."""
    reference = {"api": "Overview", "annotated": "Classes", "namespaces": "Namespaces", "files": "Headers"}
    items = "".join(f'<li><a href="{name}.html">{title}</a></li>' for name, title in reference.items())
    return f'{listed(book.groups)}<h2>{API_TITLE}</h2><ul>{items}</ul><p><a href="contributors.html">{navigation.CONTRIBUTORS}</a></p>'


def release_of(root: Path) -> str:
    """Names the release that the site describes, and says so if the changelog lists later changes."""
    header = (root / "include/zkrecipes/version.hpp").read_text("utf-8")
    version = ".".join(re.findall(r"VERSION_(?:MAJOR|MINOR|PATCH) (\d+)$", header, re.MULTILINE))
    unreleased = (root / "CHANGELOG.md").read_text("utf-8").partition("## [Unreleased]")[2].partition(f"## [{version}]")[0]
    return f"Release {version}" + (", with unreleased changes" if unreleased.strip() else "")


def run_doxygen(root: Path, output: Path) -> list[str]:
    """Returns Doxygen's warnings."""
    done = subprocess.run(["doxygen", HERE / "Doxyfile"], cwd=root, capture_output=True, text=True, check=False,
                          env=os.environ | {"SITE_SOURCE": str(HERE), "SITE_OUTPUT": str(output), "SITE_RELEASE": release_of(root)})
    if done.returncode != 0:
        sys.exit(f"{done.stderr}doxygen failed with exit status {done.returncode}")
    return done.stderr.replace(f"{root}/", "").splitlines()


def without_dead_link(page: str) -> str:
    """Doxygen 1.9.4 links to a section of nested classes even if all of them are private, and there is no such section."""
    return page if 'name="nested-classes"' in page else re.sub(r'<a href="#nested-classes">Classes</a>( &#124;)?', "", page)


def build(root: Path, output: Path) -> list[str]:
    html = output / "html"
    for directory in [html, output / "xml"]:
        if directory.exists():
            shutil.rmtree(directory)
    output.mkdir(parents=True, exist_ok=True)

    book = manual.Manual(root)
    (output / "pages.dox").write_text(outline(book), "utf-8")
    problems = run_doxygen(root, output)
    reference = api.Reference(output / "xml")
    add_unlisted_pages(html, book)

    contents = {"search": SEARCH_PAGE, "api": book.link_page_names(reference.overview(), "the API overview")}
    contents |= {"contents": all_contents(book), "contributors": listed(book.contributor_groups)}
    contents |= {group.name: group.contents() for top in book.groups for group in top.with_nested()}
    contents |= {page.name: book.render(page, reference) for page in book.pages.values()}
    for file in sorted(html.glob("*.html")):
        text = file.read_text("utf-8")
        if file.stem in contents:
            text = text.replace(PLACEHOLDER, f'<div class="manual">{contents[file.stem]}</div>')
        else:
            text = book.link_page_names(without_dead_link(text), file.name)
        file.write_text(text, "utf-8")
    book.copy_assets(html)
    search_data.write(html / "search-data.js", book, reference)

    sources = {page.url: page.path for page in book.pages.values()}
    return [*problems, *reference.undocumented(), *book.problems, *links.broken(html, sources)]


def main(root: str, output: str) -> int:
    problems = build(Path(root).resolve(), Path(output).resolve())
    for problem in dict.fromkeys(problems):
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
