#!/usr/bin/env python3
"""Writes docs/tool/commands.md from the help texts and the man pages of the tool. Usage: tool_reference.py ZKR

The page is committed, so that the site needs no compiler. The test cli.reference fails if it is out of date.
"""

import functools
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/tool/commands.md"
INTRODUCTION = """\
<!-- scripts/site/tool_reference.py writes this page from the help texts in src/cli and from src/cli/man. Do not edit it. -->

This page has the help text and the man page of every command. The [global options](#zkr) can come before or after the name of a command.
For an introduction, see [the `zkr` command-line tool](tool.md)."""
DESCRIPTION_COLUMN = 30
# An explanation with at least this many words appears only for the first command that has it. The others link to that command.
LONG_EXPLANATION = 15
ARGUMENT = re.compile(r"(?:[^a-z ]+|-\S+)(?: [^a-z ]+)?(?: \.\.\.)?")


@dataclass
class Help:
    description: str
    usage: str
    examples: str
    commands: dict[str, list[tuple[str, str]]] = field(default_factory=dict)  # the names and descriptions under each title
    arguments: dict[str, list[tuple[str, str]]] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)


@functools.cache
def output(tool: str, *words: str) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("ZKR_")}
    return subprocess.run([tool, *words], capture_output=True, text=True, check=True, env=environment).stdout


def conflicts(tool: str, command: tuple[str, ...]) -> dict[str, list[str]]:
    """Maps the names of each option, such as "-s,--shared", to the arguments that it excludes. Only the man page has them."""
    roff = output(tool, "man", *command[:1]).replace("\\-", "-")
    start, end = (f".TP\n\\fB{command[1]}\\fR\n", "\n.RE\n") if len(command) > 1 else (".SH OPTIONS\n", "\n.SH ")
    entries = roff.partition(start)[2].partition(end)[0].split(".TP\n\\fB")
    return {entry.partition("\\")[0]: found[1].split(", ")
            for entry in entries if (found := re.search(r"^It cannot be combined with (.*)$", entry, re.MULTILINE))}


def read_rows(lines: list[str]) -> list[tuple[str, str]]:
    """A name that does not fit before the description has a line of its own."""
    rows: list[tuple[str, str]] = []
    for line in lines:
        name, description = line[:DESCRIPTION_COLUMN].strip(), line[DESCRIPTION_COLUMN:]
        if not name:
            rows[-1] = (rows[-1][0], f"{rows[-1][1]} {description}".strip())
        else:
            rows.append((line.strip(), "") if ARGUMENT.fullmatch(line.strip()) else (name, description))
    return rows


def read_help(text: str) -> Help:
    head, examples, *blocks = text.rstrip("\n").split("\n\n")
    description, _, usage = head.partition("\nUsage: ")
    found = Help(description, usage, examples)
    for block in blocks:
        title, *lines = block.splitlines()
        title = title.removesuffix(":")
        if title == "Arguments" or (not found.notes and lines and re.match(r"  --?\w", lines[0])):
            found.arguments[title] = read_rows(lines)
        elif found.arguments:
            found.notes.append(block)
        else:
            found.commands[title] = read_rows(lines)
    return found


def prose(text: str) -> str:
    """Turns options and variables into code, and escapes what Markdown would take for markup."""
    parts = re.split(r"(`[^`]+`|(?<![\w-])--?[a-zA-Z][\w-]*|\b(?:ZKR_|__)\w+)", " ".join(text.split()))
    return "".join(f"`{part.strip('`')}`" if index % 2 else re.sub(r"[\\*<\[~&]|(?<![^\W_])_|_(?![^\W_])", r"\\\g<0>", part)
                   for index, part in enumerate(parts))


def table(titles: tuple[str, str], rows: list[tuple[str, str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in [titles, *rows]]
    return "\n".join([lines[0], "|---|---|", *lines[1:]])


def argument_row(command: str, head: str, description: str, excluded: list[str], explained: dict[str, str]) -> tuple[str, str]:
    """`explained` maps the explanations that the page has so far to their commands."""
    if not ARGUMENT.fullmatch(head) or not description:
        raise ValueError(f"{command}: '{head}' has no explanation in the help, or an unknown layout")
    sentences = [prose(description).removesuffix(".")]
    first = explained.setdefault(description, command)
    if first != command and len(description.split()) >= LONG_EXPLANATION:
        sentences = [f"See [`{first}`](#{first.replace(' ', '-')})"]
    if excluded:
        sentences.append("It cannot be combined with " + ", ".join(f"`{name}`" for name in excluded))
    return f"`{head.replace(',', ', ')}`", ". ".join(sentences) + "."


def note_blocks(note: str) -> Iterator[str]:
    for listed, paragraph in re.findall(r"((?:^  .*\n)+)|((?:^\S.*\n)+)", note + "\n", re.MULTILINE):
        if listed.startswith("  -  "):
            yield "\n".join(f"- {prose(item)}" for item in listed.split("  -  ")[1:])
        elif listed:
            yield "```text\n" + re.sub(r"^  ", "", listed, flags=re.MULTILINE) + "```"
        elif paragraph.startswith("## "):
            yield "#" + paragraph.strip()
        elif not paragraph.startswith("For the global options"):
            yield prose(paragraph)


def section(tool: str, command: tuple[str, ...], inherited_notes: list[str], explained: dict[str, str]) -> Iterator[str]:
    """Yields the Markdown blocks for a command, and then for those below it."""
    text = read_help(output(tool, *command, "--help"))
    name = " ".join(("zkr", *command))
    yield f"{'###' if len(command) > 1 else '##'} `{name}`"
    yield prose(text.description).removesuffix(".") + "."
    yield f"```text\n{text.usage}\n```"
    yield from note_blocks(text.examples)
    for title, rows in text.commands.items():
        links = [(f"[`{below}`](#{name.replace(' ', '-')}-{below})", prose(purpose)) for below, purpose in rows]
        # The sections of a command's subcommands follow at once, and each begins with its purpose.
        yield f"{title}: {', '.join(link for link, _ in links)}." if command else table((title, "Purpose"), links)
    excluded = conflicts(tool, command)
    for title, rows in text.arguments.items():
        if rows := [argument_row(name, head, description, excluded.get(head.split()[0], []), explained)
                    for head, description in rows if not command or head != "-h,--help"]:
            yield table((title, "Meaning"), rows)
    for note in text.notes:
        if note not in inherited_notes:
            yield from note_blocks(note)
    if len(command) < 2 and (file := ROOT / f"src/cli/man/{name.split()[-1]}.txt").exists():
        yield from note_blocks(file.read_text("utf-8"))
    for rows in text.commands.values():
        for below, _ in rows:
            yield from section(tool, (*command, below), text.notes, explained)


def page(tool: str) -> str:
    return "\n\n".join(["# Commands and options of `zkr`", INTRODUCTION, *section(tool, (), [], {})]) + "\n"


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    try:
        PAGE.write_text(page(sys.argv[1]), "utf-8")
    except (OSError, ValueError, subprocess.CalledProcessError) as problem:
        sys.exit(f"tool_reference.py: {problem}")
