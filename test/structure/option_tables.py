"""Renders the options of a recipe, with their defaults, from the text of its header. check_recipe_pages.py puts them on the pages."""

import re

# docs/recipes/recipes.md describes these once for all recipes.
COMMON = ["path", "id", "acl", "parent_acl"]
MEMBER = re.compile(r"(?P<above>(?:^  ///.*\n)*)^  (?P<type>\w[^=;\n]*) (?P<name>\w+)(?: =\s+(?P<value>[^;]+))?;(?P<beside>.*)\n",
                    re.MULTILINE)
UNITS = {"milliseconds": "ms", "seconds": "s", "minutes": "min", "hours": "h"}


def default_of(member):
    value = member["value"]
    comment = " ".join(re.sub(r"///<?", "", member["above"] + member["beside"]).split())
    if value is None or " is required." in comment:
        return "required"
    if value == "{}":
        if instead := re.search(r"If it is empty, (?:it is (.*?)|(\S+) is used)\.(?: |$)", comment):
            return instead[1] or f"`{instead[2]}`"
        if member["type"] == "duration":
            return "0 s"
        return "empty" if member["type"].startswith(("std::string", "std::vector")) else "unset"
    if value == "std::nullopt":
        return "unset"
    if value.endswith("::max()"):
        return "unlimited"
    if time := re.fullmatch(rf"std::chrono::({'|'.join(UNITS)})\((\d+)\)", value):
        return f"{time[2]} {UNITS[time[1]]}"
    return value.replace("'", ",") if value[0].isdigit() else f"`{value}`"


def options_text(recipe, header):
    """Returns Markdown for the struct RECIPE_options. Raises ValueError instead of leaving out a member that it cannot read."""
    struct = re.search(rf"^struct {recipe}_options \{{\n(.*?)^\}};", header, re.MULTILINE | re.DOTALL)
    if not struct:
        raise ValueError(f"{recipe}.hpp has no struct {recipe}_options")
    if unread := MEMBER.sub("", struct[1]).strip():
        raise ValueError(f"cannot read {unread!r} in {recipe}_options; declare it as TYPE NAME = VALUE;")
    members = [one for one in MEMBER.finditer(struct[1]) if not one["type"].startswith("static ")]
    common = [one["name"] for one in members if one["name"] in COMMON and one["value"] in (None, "{}")]
    rows = [f"| `{one['name']}` | {default_of(one)} |\n" for one in members if one["name"] not in common]

    parts = []
    if common:
        names = " and ".join(", ".join(f"`{name}`" for name in common).rsplit(", ", 1))
        parts.append(f"the [common option{'s' if len(common) > 1 else ''}](recipes.md#common-options) {names}")
    if rows:
        parts.append("the following:\n\n| Option | Default |\n|---|---|\n" + "".join(rows))
    link = f"[`{recipe}_options`](../../include/zkrecipes/recipes/{recipe}.hpp)"
    return f"{link} has " + ", and ".join(parts) + ("" if rows else ".\n")
