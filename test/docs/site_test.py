"""Tests the documentation site that scripts/docs builds. The stage `docs` of .ci/run runs it.

Usage: /usr/bin/python3 test/docs/site_test.py build/docs/html [unittest's options]. The search tests need node.
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# Runs the site's own scripts as a browser would, and prints the value of an expression.
SCRIPTS = """
const [site, expression, ...queries] = process.argv.slice(1);
const context = require("vm").createContext({queries});
const run = (code) => require("vm").runInContext(code, context);
for (const file of ["lunr.js", "search-data.js", "search.js"]) run(require("fs").readFileSync(`${site}/${file}`, "utf8"));
run("lunr.Builder = lunr.Index = undefined");  // A search must not build an index.
console.log(run(`JSON.stringify(${expression})`));
"""


def run_scripts(site: str | Path, expression: str, *queries: str) -> dict:
    printed = subprocess.run(["node", "-e", SCRIPTS, site, expression, *queries], capture_output=True, text=True, check=True).stdout
    return dict(zip(queries, json.loads(printed)))


def search(site, *queries):
    return run_scripts(site, "queries.map((query) => search(SEARCH_INDEX, SEARCH_ENTRIES, query).map((entry) => entry.url))", *queries)


def read(name: str) -> str:
    return (Path(search_test.site) / name).read_text("utf-8")


def sidebar(site):
    """Returns the pages of the sidebar. Doxygen writes the children of each group into a script with the group's name."""
    scripts = [Path(site) / "navtreedata.js", *Path(site).glob("contents_*.js"), *Path(site).glob("contributors*.js")]
    return {url for file in scripts for url in re.findall(r'\[ "(?:[^"\\]|\\.)*", "([^"#]+)"', file.read_text("utf-8"))}


def url_of(file):
    return re.sub(r"[^a-z0-9]+", "_", str(file.relative_to(ROOT)).removesuffix(".md").lower()) + ".html"


USER_PAGES = {url_of(file) for file in ROOT.glob("docs/**/*.md") if file.parent.name != "design"}
CONTRIBUTOR_PAGES = {url_of(file) for directory in ["docs/design", "recipes", "src", "test"] for file in ROOT.glob(f"{directory}/**/*.md")}


class search_test(unittest.TestCase):
    site = None

    def test_the_usual_terms_lead_to_the_right_page(self):
        expected = {
            "znode": ["docs_reference_glossary", "docs_client_client"],
            "ACL": ["docs_client_security"],
            "authentication": ["docs_client_security"],
            "retry": ["docs_client_client", "docs_client_errors"],
            "quorum": ["docs_operating_ensemble"],
            "failover": ["docs_operating_failover", "docs_operating_production", "docs_operating_ensemble"],
            "thread-safe": ["docs_client_client"],
            "session expired": ["docs_client_sessions"],
            "mutex": ["docs_recipes_mutex"],
            "read-write lock": ["docs_recipes_shared_mutex"],
            "how do I use the semaphores": ["docs_recipes_semaphore"],
            "kerb": ["docs_client_security"],
            "mutex::try_acquire()": ["classzkr_1_1mutex"],
        }
        for query, urls in search(self.site, *expected).items():
            with self.subTest(query):
                # The glossary may define a term before the page that explains it.
                pages = [url.partition(".html")[0] for url in urls]
                best = next(page for page in pages if page != "docs_reference_glossary" or page in expected[query])
                self.assertIn(best, expected[query])

    def test_lock_finds_the_mutex_first(self) -> None:
        for query, urls in search(self.site, "lock", "distributed lock", "Distributed locks").items():
            with self.subTest(query):
                self.assertEqual(urls[0], "docs_recipes_mutex.html")

    def test_an_excerpt_shows_code_only_if_the_prose_has_no_match(self) -> None:
        self.assertEqual(run_scripts(self.site, r'''(element = (tag, properties, ...parts) => parts.join(""),
            queries.map((query) => excerpt("Take the lock.\nlock.go_on();\nlock.release();", query)))''', "lock", "release"),
                         {"lock": "Take the lock.", "release": "lock.release();"})

    def test_a_query_without_matches_finds_nothing(self):
        self.assertEqual(list(search(self.site, "xyzzyplugh", "", "*:^~+").values()), [[], [], []])


class audience_test(unittest.TestCase):
    def test_the_sidebar_and_the_search_have_the_manual_but_no_protocols_test_notes_or_sources(self):
        site = Path(search_test.site)
        searched = set(re.findall(r'"url": "([^"#]+)', (site / "search-data.js").read_text("utf-8")))
        for name, urls in {"sidebar": sidebar(site), "search": searched}.items():
            with self.subTest(name):
                self.assertEqual(USER_PAGES - urls, set())
                self.assertEqual([url for url in urls if url in CONTRIBUTOR_PAGES or url.startswith(("include_", "recipes_", "src_", "test_"))], [])

    def test_one_page_lists_the_pages_for_contributors(self):
        site = Path(search_test.site)
        self.assertIn("contributors.html", sidebar(site))
        self.assertEqual(CONTRIBUTOR_PAGES - set(re.findall(r'href="([^"]+)"', (site / "contributors.html").read_text("utf-8"))), set())
        self.assertIn("<title>Contributing - zkrecipes</title>", (site / "contributing.html").read_text("utf-8"))

    def test_no_page_lists_a_public_header(self):
        self.assertEqual(list(Path(search_test.site).glob("include_*_hpp.html")), [])


class reference_test(unittest.TestCase):
    def test_it_follows_the_manual_in_the_sidebar(self) -> None:
        self.assertEqual(re.findall(r'\[ "([^"]+)", "', read("navtreedata.js"))[-6:],
                         ["The project", "API reference", "Classes", "Namespaces", "Headers", "For contributors"])

    def test_the_list_of_classes_opens_with_those_of_zkr_but_without_the_kit(self) -> None:
        shown = "".join(row for row in read("annotated.html").splitlines() if row.startswith("<tr") and "display:none" not in row)
        self.assertIn('href="classzkr_1_1client.html" target', shown)
        self.assertNotIn('href="structzkr_1_1recipes_1_1cancel.html" target', shown)

    def test_the_page_of_the_client_begins_with_links_to_connect_and_get(self) -> None:
        first_paragraph = read("classzkr_1_1client.html").partition('<div class="contents">')[2].partition("</p>")[0]
        self.assertLessEqual({"connect()", "get()"}, set(re.findall(r"<a [^>]*>([^<]+)</a>", first_paragraph)))


class dark_mode_test(unittest.TestCase):
    def test_the_theme_the_code_and_the_pictures_follow_the_system(self) -> None:
        self.assertNotIn("light-mode", read("index.html"))
        for name in ["doxygen-awesome.css", "highlight.css", "docs/pictures/lease.svg"]:
            with self.subTest(name):
                self.assertIn("@media (prefers-color-scheme: dark)", read(name))


class phone_test(unittest.TestCase):
    """A narrow screen has no sidebar."""

    def test_every_page_links_to_contents_that_list_the_whole_manual(self):
        pages = {file.name: file.read_text("utf-8") for file in Path(search_test.site).glob("*.html")}
        self.assertEqual([name for name, text in pages.items() if 'href="contents.html"' not in text], [])
        self.assertEqual([url for url in [*USER_PAGES, "contributors.html"] if f'href="{url}"' not in pages["contents.html"]], [])


class release_test(unittest.TestCase):
    def test_every_page_names_the_release(self):
        header = (ROOT / "include/zkrecipes/version.hpp").read_text("utf-8")
        release = ".".join(re.search(rf"define ZKRECIPES_VERSION_{part} (\d+)", header)[1] for part in ("MAJOR", "MINOR", "PATCH"))
        pages = {file.name: file.read_text("utf-8") for file in Path(search_test.site).glob("*.html")}
        self.assertIn("index.html", pages)
        self.assertEqual([name for name, text in pages.items() if f'id="site-release">Release {release}' not in text], [])


class checks_test(unittest.TestCase):
    """Builds the site from a copy of the project to which each test adds files."""

    def build(self, files):
        """Returns the exit status, the problems and the site's directory."""
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        copy = Path(directory.name) / "project"
        shutil.copytree(ROOT, copy, ignore=lambda where, _: ["build", ".git"] if Path(where) == ROOT else [])
        for name, text in files.items():
            (copy / name).write_text(text, "utf-8")
        done = subprocess.run([sys.executable, "-B", copy / "scripts/site/build_site.py", copy, copy / "build/docs"],
                              capture_output=True, text=True, check=False)
        return done.returncode, done.stderr.splitlines(), copy / "build/docs/html"

    def test_each_undocumented_public_name_fails_the_build(self):
        status, problems, _ = self.build({"include/zkrecipes/added.hpp": """#pragma once
#define ZKRECIPES_BARE_MACRO 1
namespace zkr {
void bare_function();
struct bare_struct {};
/// Documented.
enum class documented_enum { bare_enumerator };
/// Documented.
class documented_class {
 public:
  documented_class(const documented_class&) = delete;
  using bare_alias = int;
  int bare_field;
 protected:
  void bare_method();
 private:
  int private_field_;
};
namespace detail {
void internal_function();
}
}
"""})
        self.assertEqual(status, 1)
        self.assertCountEqual([re.sub(r"^include/zkrecipes/added.hpp:\d+: \w+ (\S+) is not documented$", r"\1", line)
                               for line in problems],
                              ["zkrecipes/added.hpp", "ZKRECIPES_BARE_MACRO", "zkr::bare_function", "zkr::bare_struct",
                               "zkr::documented_enum::bare_enumerator", "zkr::documented_class::bare_alias",
                               "zkr::documented_class::bare_field", "zkr::documented_class::bare_method"])

    def test_each_broken_link_fails_the_build(self):
        status, problems, _ = self.build({
            "docs/added.md": "# Added\n\n[a](no_page.md) [b](README.md#no-heading) [c](#no-section) ![d](pictures/no_image.svg)\n",
            "include/zkrecipes/added.hpp": "/// @file\n/// See docs/no_topic.md and @ref no_symbol.\n"})
        self.assertEqual(status, 1)
        missing = ["no_page.md", "#no-heading", "#no-section", "no_image.svg", "docs/no_topic.md", "no_symbol"]
        for name in missing:
            self.assertTrue([line for line in problems if name in line], f"{name} is not in {problems}")
        self.assertEqual([line for line in problems if not any(name in line for name in missing)], [])

    def test_new_pages_get_navigation_search_anchors_contents_and_links_to_the_reference(self):
        """One test covers all of these, because each build of the site is slow."""
        index = (ROOT / "docs/README.md").read_text("utf-8") + "\n## Animals\n\n### Marsupials\n\n- [Long](long.md)\n"
        status, problems, site = self.build({"docs/README.md": index, "docs/added.md": """# A page about `<b>`, @see & 100%

[first](#whats-zkr---json-for) [second](#whats-zkr---json-for-1) [source](../cmake/install.cmake) [directory](../packaging)

## What's `zkr --json` for?

## What's `zkr --json` for?

Only the body mentions quokkas.
""", "docs/design/added.md": "# A note\n\nIt also mentions quokkas.\n", "docs/long.md": """# Long

## Links

- [`mutex`](../include/zkrecipes/recipes/mutex.hpp)
- [`zkr::mutex_options`](../include/zkrecipes/recipes/mutex.hpp)
- [`session_timeout`](../include/zkrecipes/client_options.hpp)
- [API reference](../include/zkrecipes/recipes/mutex.hpp)
- [`mutex.hpp`](../include/zkrecipes/recipes/mutex.hpp)

## Figures

| name | value |
|---|---|
| a | 1 |

## Prose

| name | meaning |
|---|---|
| a | This sentence is too long for a column on the screen of a phone. |

### Detail

## Limits
"""})
        self.assertEqual((status, problems), (0, []))
        added, long = ((site / name).read_text("utf-8") for name in ["docs_added.html", "docs_long.html"])
        with self.subTest("navigation"):
            self.assertIn("docs_added.html", sidebar(site))
            self.assertIn("A page about &lt;b&gt;, @see &amp; 100%", added)
            self.assertIn('<h2>Animals</h2><ul></ul><h3>Marsupials</h3><ul><li><a href="docs_long.html">', (site / "contents.html").read_text("utf-8"))
            self.assertLessEqual({"contents_animals.html", "contents_animals_marsupials.html", "docs_long.html"}, sidebar(site))
        with self.subTest("search"):
            self.assertEqual(search(site, "quokka"), {"quokka": ["docs_added.html#whats-zkr---json-for-1"]})
        with self.subTest("table of contents"):
            self.assertNotIn("page-contents", added)
            self.assertEqual(re.findall(r'href="#(\w+)"', long.partition("page-contents")[2].partition("</nav>")[0]),
                             ["links", "figures", "prose", "limits"])
        with self.subTest("links to the reference"):
            links = re.findall(r'<li><a href="([^"]+)"', long.partition('id="links"')[2].partition("</ul>")[0])
            self.assertEqual([re.sub(r"#\w+", "#member", link) for link in links],
                             ["classzkr_1_1mutex.html", "structzkr_1_1mutex__options.html", "structzkr_1_1client__options.html#member",
                              "classzkr_1_1mutex.html", "mutex_8hpp.html"])
        with self.subTest("tables"):
            self.assertEqual(re.findall(r"<table[^>]*>", long), ["<table>", '<table class="prose">'])
            self.assertIn('<td data-title="meaning">This sentence', long)


if __name__ == "__main__":
    search_test.site = sys.argv.pop(1)
    unittest.main()
