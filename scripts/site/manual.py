"""The pages of the manual: finds them, sorts them into groups, and renders them as GitHub does."""

import posixpath
import re
import shutil
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from html import escape
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name
from pygments.util import ClassNotFound

import api
import navigation

IMAGES = (".svg", ".png", ".jpg")
PAGE_NAME = re.compile(r"(?<![\w/])(?:docs|recipes)/[\w/-]+\.md\b")
MEASURED_RANGE = re.compile(r"(?<=\d )(\[[\d.,/]+–[\d.,/]+\])(?=</td>)")  # in a cell such as 12 [11–15]
CONTENTS_FROM_SECTIONS = 4  # A page with this many sections gets a table of contents.
PROSE_FROM_CHARACTERS = 50  # A table with a cell of this length has no room for its columns on a phone.


def highlighted(code: str, language: str, _attributes: str = "") -> str:
    try:
        return highlight(code, get_lexer_by_name(language), HtmlFormatter(nowrap=True))
    except ClassNotFound:
        return escape(code)


MARKDOWN = MarkdownIt("commonmark", {"highlight": highlighted}).enable(["table", "strikethrough"])


def plain_text(token: Token) -> str:
    return "".join(" " if child.type == "softbreak" else child.content for child in token.children or [])


def identifier(text: str) -> str:
    return re.sub(r"[^a-z0-9]+", "_", text.lower())


@dataclass
class Section:
    heading: str
    anchor: str
    text: str = ""
    code: str = ""
    level: int = 0  # 2 for a `##` heading


@dataclass
class Page:
    path: str  # relative to the project's root
    tokens: list[Token]
    title: str = ""
    sections: list[Section] = field(default_factory=list)

    @property
    def name(self) -> str:
        return "index" if self.path == "README.md" else identifier(self.path.removesuffix(".md"))

    @property
    def url(self) -> str:
        return f"{self.name}.html"

    def table_of_contents(self) -> str:
        """Returns links to the sections, or nothing for a short page and for the start page."""
        items = [f'<li><a href="#{section.anchor}">{escape(section.heading)}</a></li>' for section in self.sections if section.level == 2]
        if len(items) < CONTENTS_FROM_SECTIONS or self.name == "index":
            return ""
        return f'<nav class="page-contents" aria-label="On this page"><b>On this page</b><ul>{"".join(items)}</ul></nav>'


@dataclass
class Group:
    title: str
    pages: list[Page] = field(default_factory=list)
    groups: list["Group"] = field(default_factory=list)
    parent: str = ""  # the title of the group that contains this one

    @property
    def name(self) -> str:
        return f"contents_{identifier(f'{self.parent} {self.title}'.strip())}"

    def with_nested(self) -> list["Group"]:
        return [self, *self.groups]

    def contents(self) -> str:
        items = "".join(f'<li><a href="{page.url}">{escape(page.title)}</a></li>' for page in self.pages)
        return f"<ul>{items}</ul>" + "".join(f"<h3>{escape(group.title)}</h3>{group.contents()}" for group in self.groups)


def label_cells(tokens: list[Token]) -> None:
    """Gives each cell of a table of prose its column's title, so that a phone can show a row's cells one below the other."""
    for index, token in enumerate(tokens):
        if token.type == "table_open":
            table = token
            titles: list[str] = []
        elif token.type == "tr_open":
            column = 0
        elif token.type == "th_open":
            titles.append(plain_text(tokens[index + 1]))
        elif token.type == "td_open":
            token.attrSet("data-title", titles[column])
            column += 1
            if column > 1 and len(plain_text(tokens[index + 1])) >= PROSE_FROM_CHARACTERS:
                table.attrSet("class", "prose")


def read_page(root: Path, path: str) -> Page:
    """Reads a Markdown file, or makes a page that shows a source file or lists a directory."""
    file = root / path
    if file.is_dir():
        names = sorted(str(child.relative_to(file)) for child in file.rglob("*") if child.is_file())
        text = f"# `{path}/`\n\n" + "".join(f"- `{name}`\n" for name in names)
    elif file.suffix == ".md":
        text = file.read_text("utf-8")
    else:
        language = "cpp" if file.suffix in (".cpp", ".hpp") else "text"
        text = f"# `{path.removeprefix('examples/')}`\n\n``````{language}\n{file.read_text('utf-8')}\n``````\n"

    page = Page(path, MARKDOWN.parse(text), sections=[Section("", "")])
    used: dict[str, int] = {}
    for index, token in enumerate(page.tokens):
        if token.type == "heading_open":
            # GitHub's anchors: lower case, without punctuation, with hyphens for spaces, and numbered if they repeat.
            heading = plain_text(page.tokens[index + 1])
            anchor = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
            used[anchor] = used.get(anchor, -1) + 1
            anchor += f"-{used[anchor]}" if used[anchor] else ""
            token.attrSet("id", anchor)
            if index == 0:  # Doxygen shows the title, so only its anchor remains.
                page.title = heading
                token.attrSet("class", "title-anchor")
            else:
                page.sections.append(Section(heading, anchor, level=int(token.tag[1])))
        elif path == navigation.GLOSSARY and token.type == "inline" and page.tokens[index - 2].type == "tr_open":
            if page.tokens[index - 1].type == "td_open":  # Each term is a search result of its own.
                page.sections.append(Section(plain_text(token), page.sections[-1].anchor))
        elif token.type in ("th_close", "td_close"):
            page.sections[-1].text += "· "  # separates the cells in an excerpt
        elif token.type in ("fence", "code_block"):
            page.sections[-1].code += token.content
        elif index > 0 and page.tokens[index - 1].type != "heading_open" and (words := plain_text(token)):
            page.sections[-1].text += words + " "
    page.title = page.title or path
    label_cells(page.tokens)
    return page


def take_groups(patterns_by_title: list[tuple[str, list[str]]], left: dict[str, Page]) -> list[Group]:
    """Moves the pages that match the patterns out of `left`, and returns the groups that are not empty."""
    groups = [Group(title, [left.pop(url) for pattern in patterns for url in list(left) if fnmatchcase(left[url].path, pattern)])
              for title, patterns in patterns_by_title]
    return [group for group in groups if group.pages]


class Manual:
    def __init__(self, root: Path):
        self.root = root
        self.problems: list[str] = []
        self.pages: dict[str, Page] = {}
        self.images: set[str] = set()
        for pattern in [*navigation.MARKDOWN, "examples/**/*.?pp", "LICENSE"]:
            for file in sorted(root.glob(pattern)):
                self.add(file.relative_to(root).as_posix())
        self.start = self.pages["README.md"]
        resolved = 0
        while resolved < len(self.pages):  # A link can add a page.
            self.resolve_links(list(self.pages.values())[resolved])
            resolved += 1
        left = {page.url: page for page in self.pages.values() if page is not self.start}
        self.contributor_groups = take_groups(navigation.CONTRIBUTOR_GROUPS, left)
        self.groups = self.groups_of_index(left) + take_groups(navigation.USER_GROUPS, left)
        self.contributor_groups += take_groups([(navigation.OTHER_FILES, ["*"])], left)

    def add(self, path: str) -> Page:
        if path not in self.pages:
            page = read_page(self.root, path)
            self.problems += [f"{path}: this page and {other.path} would both be {page.url}; rename one of them"
                              for other in self.pages.values() if other.name == page.name]
            self.pages[path] = page
        return self.pages[path]

    def resolve_links(self, page: Page) -> None:
        """Turns links to files of the repository into links within the site. A linked file becomes a page if it is not one.

        A link to a public header is only marked, because its target in the API reference is not known before Doxygen has run.
        """
        for token in (child for block in page.tokens for child in block.children or []):
            attribute = {"link_open": "href", "image": "src"}.get(token.type)
            if attribute is None:
                continue
            link = urlsplit(str(token.attrs[attribute]))
            if link.scheme or not link.path:
                continue
            path = posixpath.normpath(posixpath.join(posixpath.dirname(page.path), unquote(link.path)))
            if path.startswith(("..", "/")) or not (self.root / path).exists():
                self.problems.append(f"{page.path}: broken link: {link.path} is not a file of the project")
                token.attrSet(attribute, "#")
                continue
            if fnmatchcase(path, "include/*.hpp"):
                token.meta["header"] = path.removeprefix("include/")
                continue
            if path.endswith(IMAGES):
                self.images.add(path)
                url = path
            elif path == "examples":
                url = f"{Group('Examples').name}.html"
            else:
                url = self.add(path).url
            token.attrSet(attribute, f"{url}#{link.fragment}" if link.fragment else url)

    def groups_of_index(self, left: dict[str, Page]) -> list[Group]:
        """Moves the pages that the index lists out of `left`, and returns them in the index's groups."""
        groups: list[Group] = []
        tokens = self.pages[navigation.INDEX].tokens
        for before, token in zip(tokens, tokens[1:]):
            if before.type == "heading_open" and before.tag == "h2":
                groups.append(Group(plain_text(token)))
            elif before.type == "heading_open" and before.tag == "h3" and groups:
                groups[-1].groups.append(Group(plain_text(token), parent=groups[-1].title))
            elif token.type == "inline" and token.level > 1 and groups:  # in a list or a table
                urls = [str(child.attrs["href"]) for child in token.children or [] if child.type == "link_open"]
                groups[-1].with_nested()[-1].pages += [left.pop(url) for url in urls if url in left]
        return [group for group in groups if group.pages or group.groups]

    def render(self, page: Page, reference: api.Reference) -> str:
        """Returns the page's HTML, in which links to public headers, and code that names a part of the API, lead to the reference."""
        for block in page.tokens:
            in_link = False
            children = block.children or []
            for index, token in enumerate(children):
                if header := token.meta.get("header"):
                    url = reference.url_in_header(header, children[index + 1].content)
                    if url is None:
                        self.problems.append(f"{page.path}: broken link: the API reference has no page for {header}")
                    token.attrSet("href", url or "#")
                in_link = token.type == "link_open" or (in_link and token.type != "link_close")
                url = reference.urls.get(token.content.removesuffix("()")) if token.type == "code_inline" and not in_link else None
                if url:
                    token.type, token.content = "html_inline", f'<a href="{url}"><code>{escape(token.content)}</code></a>'
        html = MARKDOWN.renderer.render(page.tokens, MARKDOWN.options, {})
        html = html.replace("<h2 ", page.table_of_contents() + "<h2 ", 1)
        return MEASURED_RANGE.sub(r'<span class="range">\1</span>', html)

    def link_page_names(self, html: str, where: str) -> str:
        """Turns the file names by which header comments refer to the manual, such as docs/client/errors.md, into links."""
        def link(found: re.Match[str]) -> str:
            page = self.pages.get(found[0])
            if page is None:
                self.problems.append(f"{where}: broken link: a comment refers to {found[0]}, which does not exist")
                return found[0]
            return f'<a href="{page.url}">{escape(page.title)}</a>'

        # The odd parts are tags, whose tooltips may also name a page.
        parts = re.split(r"(<[^>]*>)", html)
        return "".join(part if index % 2 else PAGE_NAME.sub(link, part) for index, part in enumerate(parts))

    def copy_assets(self, html: Path) -> None:
        for path in self.images:
            (html / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(self.root / path, html / path)
        styles = []
        for scheme, style in {"light": "friendly", "dark": "github-dark"}.items():
            styles += [f"@media (prefers-color-scheme: {scheme}) {{", *HtmlFormatter(style=style).get_token_style_defs(".manual pre"), "}"]
        (html / "highlight.css").write_text("\n".join(styles), "utf-8")
