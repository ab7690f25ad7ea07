"""Which pages and headers the site has, and in which groups they appear."""

# Every Markdown file that matches one of these patterns becomes a page, and so does every file to which a page links.
MARKDOWN = ["*.md", *(f"{directory}/**/*.md" for directory in ["docs", "recipes", "compose", "scripts", "src", "test", "bench"])]
GLOSSARY = "docs/reference/glossary.md"

# The headings of this page are the groups of the sidebar, and the links in its lists are their pages. A `###` heading is a nested group.
INDEX = "docs/README.md"

# (title, patterns) for the other pages. A page belongs to the first pattern that matches it, and `*` also matches `/`.
# The groups for contributors are neither in the sidebar nor in the search. One page, CONTRIBUTORS, lists them, even if the index does too.
CONTRIBUTORS = "For contributors"
CONTRIBUTOR_GROUPS = [
    ("Working on the project", ["CONTRIBUTING.md", "scripts/*.md", "src/*.md", "bench/*.md"]),
    ("Design", ["docs/design/README.md", "docs/design/*"]),
    ("Recipe protocols", ["recipes/*.md"]),
    ("Tests", ["test/*.md"]),
]
USER_GROUPS = [
    ("Examples", ["examples/*"]),
    ("The project", [INDEX, "CHANGELOG.md", "SECURITY.md", "LICENSE", "compose/*.md", "packaging/*.md"]),
    ("More topics", ["docs/*.md"]),  # A new page is never missing from the sidebar.
]
OTHER_FILES = "Other files"  # This last group for contributors takes the remaining pages.

# The weight in search results of the users' pages. The first pattern that matches applies, and the search leaves out all other pages.
SEARCH_WEIGHTS = {"docs/client/*": 1.3, "docs/operating/*": 1.2, "docs/tool/*": 0.9, INDEX: 0.3, "docs/*": 1.0, "README.md": 1.0, "*.md": 0.3}
# Queries that find a page first, although its title has other words.
SEARCH_SYNONYMS = {"docs/recipes/mutex.md": "lock, distributed lock", "docs/recipes/sharing.md": "python", "docs/getting_started/choosing.md": "mac"}

# (title, introduction, patterns below include/zkrecipes). A header belongs to the longest pattern that matches it.
HEADER_GROUPS = [
    ("The client", "Connect to ZooKeeper, and read, write and watch znodes.", ["client.hpp", "operations.hpp", "*"]),
    ("Recipes", "Locks, elections, caches and more. To choose one, see docs/recipes/recipes.md.", ["recipes/*"]),
    ("Asio and coroutines", "The same operations with Asio completion tokens.", ["asio*"]),
    ("The bundled server and testing", "Run a server in your process, inject faults, or simulate an ensemble.",
     ["server.hpp", "faults.hpp", "testing/*"]),
    ("The recipe kit (advanced use)",
     "These headers are for advanced use. You need them only to write a custom recipe (see docs/recipes/own_recipe.md).",
     ["recipes/machine.hpp", "recipes/settled_machine.hpp", "recipes/run_machine.hpp", "recipes/reaction.hpp", "recipes/kit/*", "scheduler.hpp"]),
    ("Internal headers", "The other headers include these. Do not use them, because any release may change them.", ["detail/*"]),
]
