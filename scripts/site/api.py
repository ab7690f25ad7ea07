"""The public names of the headers, read from Doxygen's XML output."""

import re
from dataclasses import dataclass
from fnmatch import fnmatchcase
from html import escape
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

import navigation

CLASSES = ("class", "struct", "union", "concept")


@dataclass
class Name:
    name: str  # qualified; of a header, the path by which it is included
    kind: str
    url: str
    header: str
    line: str
    brief: str
    details: str
    needs_comment: bool = True


def text_of(element: Element | None) -> str:
    if element is None:
        return ""
    for part in element.iter():  # Keep the words of adjacent paragraphs apart.
        if part.tag in ("para", "title", "parametername"):
            part.tail = " " + (part.tail or "")
    return " ".join("".join(element.itertext()).split())


def describe(element: Element, name: str, kind: str, location: Element | None) -> Name:
    # A member's ID consists of its page, "_1" and its anchor.
    page, anchor = element.attrib["id"], ""
    if element.tag != "compounddef":
        page, _, anchor = page.rpartition("_1")
    where = {} if location is None else location.attrib
    return Name(name, kind, f"{page}.html#{anchor}".rstrip("#"), where.get("file", "").removeprefix("include/"),
                where.get("line", "1"), text_of(element.find("briefdescription")), text_of(element.find("detaileddescription")))


def is_boilerplate(member: Element) -> bool:
    """Whether it is a special member function that is defaulted or deleted, or a destructor: these introduce no name."""
    return member.findtext("name", "").startswith("~") or bool(re.search(r"=(default|delete)$", member.findtext("argsstring", "")))


def names_in(compound: Element) -> list[Name]:
    kind, scope, location = compound.attrib["kind"], compound.findtext("compoundname", ""), compound.find("location")
    if kind not in (*CLASSES, "namespace", "file") or compound.get("prot") == "private" or scope.endswith(".dox"):
        return []
    if kind != "file" and not re.match(r"zkr\b(?!::detail\b)", scope):
        return []
    names = [describe(compound, scope, kind, location)]
    if kind == "file":
        names[0].name = names[0].header
    elif kind == "namespace" and compound.find("sectiondef") is None and compound.find("innerclass") is None:
        return []  # It has only forward declarations.
    prefix = "" if kind == "file" else f"{scope}::"
    for member in compound.iter("memberdef"):
        if member.get("prot") == "private" or (member.get("kind") == "friend" and not member.findtext("argsstring")):
            continue
        name = describe(member, prefix + member.findtext("name", ""), member.attrib["kind"], member.find("location"))
        name.needs_comment = not is_boilerplate(member)
        names.append(name)
        names += [describe(value, f"{name.name}::{value.findtext('name')}", "enumerator", member.find("location"))
                  for value in member.iter("enumvalue")]
    return names


class Reference:
    def __init__(self, xml: Path):
        self.names = [name for file in sorted(xml.glob("*.xml")) for compound in ElementTree.parse(file).iter("compounddef")
                      for name in names_in(compound)]
        # What the manual may write to mean a name. A single word such as `mutex` or `get` is too ambiguous for a link.
        self.urls: dict[str, str] = {}
        for name in self.names:
            if not (name.brief or name.details) or name.name == "zkr":  # In the manual, `zkr` is the tool.
                continue
            if name.kind == "file":
                self.urls[f"<{name.name}>"] = name.url
                continue
            self.urls.setdefault(name.name, name.url)
            short = name.name.removeprefix("zkr::")
            if "::" in short or "_" in short:
                self.urls.setdefault(short, name.url)

    def url_in_header(self, header: str, text: str) -> str | None:
        """Returns the target of a link to a header: the name in the link's text, or else the header's main class, or else its page."""
        names = [name for name in self.names if name.header == header and (name.brief or name.details)]
        stem = Path(header).stem
        named = [name for name in names if f"::{name.name}".endswith("::" + text.removesuffix("()"))]
        main_class = [name for name in names if name.kind in CLASSES and name.name.endswith(f"::{stem}") and ".hpp" not in text]
        # A class has a shorter name than its constructor.
        found = sorted(named, key=lambda name: len(name.name)) or main_class or [name for name in names if name.kind == "file"]
        return found[0].url if found else None

    def undocumented(self) -> list[str]:
        return [f"include/{name.header}:{name.line}: {name.kind} {name.name} is not documented"
                for name in self.names if name.needs_comment and not (name.brief or name.details)]

    def overview(self) -> str:
        """Returns the HTML of a page that lists the headers by group, each with its classes."""
        by_pattern: dict[str, list[Name]] = {pattern: [] for *_, patterns in navigation.HEADER_GROUPS for pattern in patterns}
        for header in sorted((name for name in self.names if name.kind == "file" and name.brief), key=lambda name: name.name):
            path = header.name.removeprefix("zkrecipes/")
            by_pattern[max((pattern for pattern in by_pattern if fnmatchcase(path, pattern)), key=len)].append(header)

        html = ("<p>These are the public headers in <code>&lt;zkrecipes/&gt;</code>. Each header's page also lists its functions "
                "and enumerations. Names in <code>zkr::detail</code> are internal.</p>")
        for title, introduction, patterns in navigation.HEADER_GROUPS:
            html += f"<h2>{title}</h2><p>{introduction}</p><table><tr><th>Header</th><th>Purpose</th><th>Classes</th></tr>"
            for header in (header for pattern in patterns for header in by_pattern[pattern]):
                classes = ", ".join(f'<a href="{name.url}">{escape(name.name.rpartition("::")[2])}</a>' for name in self.names
                                    if name.kind in CLASSES and name.header == header.name and "<" not in name.name)
                html += (f'<tr><td><a href="{header.url}">{header.name.removeprefix("zkrecipes/")}</a></td>'
                         f"<td>{escape(header.brief)}</td><td>{classes}</td></tr>")
            html += "</table>"
        return html
