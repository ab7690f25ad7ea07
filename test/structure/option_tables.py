"""Renders a struct of options as a Markdown table, from the text of its header. check_options.py puts the tables on the pages."""

import re
from collections.abc import Callable

COMMENT = r"(?P<above>(?:^  ///.*\n)*)"
MEMBER = re.compile(COMMENT + r"^  (?P<type>\w[^=;\n]*) (?P<name>\w+)(?: =\s+(?P<value>[^;]+)|\{(?P<braced>[^{};]+)\})?;(?P<beside>.*)\n",
                    re.MULTILINE)
FUNCTION = re.compile(COMMENT + r"^  \[\[nodiscard\]\] [^;]*;\n", re.MULTILINE)
# The comment of a member whose declaration also defines its type.
DETACHED_COMMENT = re.compile(r"^  /// @var (?P<name>\w+)\n" + COMMENT, re.MULTILINE)
# Code in backticks, the file name of a page, or a C++ name that a comment leaves without backticks for Doxygen to link.
NOT_PROSE = re.compile(r"`[^`]*`|(?P<page>docs/[\w/-]+\.md)|(?P<name>\b(?:\w+(?:(?:::|_)\w+)+(?:\(\))?|\w+\(\)))")
# A table gives this as the default, and docs/client/security.md explains it.
EMPTY_ACL = " If it is empty, client_options::default_acl is used."
UNITS = {"microseconds": "µs", "milliseconds": "ms", "seconds": "s", "minutes": "min", "hours": "h"}


def plain(comment: str) -> str:
    return " ".join(re.sub(r"///<?", "", comment).split())


def value_of(member: re.Match[str]) -> str:
    value = f"{member['type']}({member['braced']})" if member["braced"] else member["value"]
    if value is None:
        return "required"
    if value == "duration::zero()" or (value == "{}" and member["type"] == "duration"):
        return "0 s"
    if value == "{}" and member["type"].startswith(("std::string", "std::vector", "acl_list")):
        return "empty"
    if value in ("{}", "std::nullopt", "nullptr"):
        return "unset"
    if value.endswith("::max()"):
        return "unlimited"
    if time := re.fullmatch(rf"std::chrono::({'|'.join(UNITS)})\(([\d']+)\)", value):
        count, unit = int(time[2].replace("'", "")), UNITS[time[1]]
        return f"{count // 1000} s" if unit == "ms" and count % 1000 == 0 else f"{count} {unit}"
    return value.replace("'", ",") if value[0].isdigit() else f"`{value}`"


def as_markdown(comment: str, constants: dict[str, str], link: Callable[[str], str]) -> str:
    def formatted(found: re.Match[str]) -> str:
        if found["page"]:
            return link(found["page"])
        return constants.get(found["name"], f"`{found['name']}`") if found["name"] else found[0]
    return NOT_PROSE.sub(formatted, comment).replace("|", "\\|")


def options_table(name: str, header: str, link: Callable[[str], str], brief: bool = False) -> str:
    """Returns the table of the struct `name`. `link` turns the path of a page into a Markdown link.

    A brief table has only the first sentence of each comment.

    Raises ValueError instead of leaving out a member that it cannot read, or that has no comment.
    """
    struct = re.search(rf"^struct {name} \{{\n(.*?)^\}};", header, re.MULTILINE | re.DOTALL)
    if not struct:
        raise ValueError(f"there is no struct {name}")
    detached = {one["name"]: one["above"] for one in DETACHED_COMMENT.finditer(struct[1])}
    body = FUNCTION.sub("", DETACHED_COMMENT.sub("", struct[1]))
    if unread := MEMBER.sub("", body).strip():
        raise ValueError(f"cannot read {unread!r} in {name}; declare it as TYPE NAME = VALUE;")
    members = list(MEMBER.finditer(body))
    constants = {one["name"]: value_of(one) for one in members if one["type"].startswith("static ")}

    rows = ["| Option | Default | Meaning |", "|---|---|---|"]
    for one in (one for one in members if one["name"] not in constants):
        comment = plain(detached.get(one["name"], one["above"] + one["beside"]))
        if not comment:
            raise ValueError(f"{name}::{one['name']} has no explanation; give it a /// comment")
        default = "required" if " is required." in comment else value_of(one)
        if EMPTY_ACL in comment:
            comment, default = comment.replace(EMPTY_ACL, ""), "`default_acl`"
        if brief:
            comment = re.split(r"(?<=\.) ", comment)[0]
        rows.append(f"| `{one['name']}` | {default} | {as_markdown(comment, constants, link)} |")
    return "\n".join(rows)
