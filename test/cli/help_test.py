#!/usr/bin/env python3
"""Checks the help and the man page of every command, and the references in the tool's messages. Usage: help_test.py ZKR"""

import functools
import re
import subprocess
import unittest
from pathlib import Path

from tool import FACTOR, PLAIN, TOOL

ROOT = Path(__file__).resolve().parents[2]
REPOSITORY_PATH = re.compile(r"(?<![\w/.-])(?:bench|cmake|compose|docs|examples|include|packaging|recipes|scripts|src|test)/\w|\w\.md\b")
# Comments and character literals match too, so that the quotes in them do not start a string.
CPP_TOKEN = re.compile(r'''^#include.*?$|//.*?$|'(?:\\.|[^\\'])'|R"(\w*)\((.*?)\)\1"|((?:"(?:\\.|[^\\"\n])*"\s*)+)''', re.MULTILINE | re.DOTALL)


def run(*words):
    return subprocess.run([TOOL, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=60 * FACTOR,
                          env=PLAIN | {"ZKR_SERVERS": "127.0.0.1:1"})


@functools.cache
def output(*words):
    done = run(*words)
    done.check_returncode()
    return done.stdout


def commands():
    """Returns every command of the parser as a tuple of words. The tool itself is the empty tuple."""
    found = [tuple(name.split()) for name in re.findall(r"^    \['([a-z -]*)-'\]=", output("completion", "bash"), re.MULTILINE)]
    assert {(), ("lock",), ("queue", "work")} <= set(found), found
    return found


def below(command):
    return [other[-1] for other in commands() if other and other[:-1] == command]


def groups(command):
    """Returns (title, names) for each list of commands that comes before the first option."""
    head = re.split(r"^  -", output(*command, "--help"), maxsplit=1, flags=re.MULTILINE)[0]
    found = [(title, re.findall(r"^  ([a-z]+)  ", lines, re.MULTILINE))
             for title, lines in re.findall(r"^(\S.*):\n((?:  .*\n)+)", head, re.MULTILINE)]
    return [(title, names) for title, names in found if names]


def usage(command):
    line, = re.findall(r"^Usage: (.*)$", output(*command, "--help"), re.MULTILINE)
    return line


def man_page(command):
    """Returns the page that describes the command, without the escapes of roff."""
    return re.sub(r"\\f[BIR]|\\&", "", output("man", *command[:1])).replace("\\-", "-").replace("\\e", "\\")


@functools.cache
def texts():
    """Returns (origin, text) for everything that a user can read: help, man pages, string literals and installed alert rules."""
    found = [(command, text) for command in commands() for text in (output(*command, "--help"), man_page(command))]
    found += [(file, file.read_text("utf-8")) for file in ROOT.glob("packaging/prometheus/*")]
    for file in (file for directory in ("src", "recipes") for file in (ROOT / directory).rglob("*.[ch]pp")):
        for _, raw, plain in CPP_TOKEN.findall(file.read_text("utf-8")):
            found.append((file, raw or "".join(re.findall(r'"((?:\\.|[^\\"])*)"', plain)).replace('\\"', '"')))
    return found


class help_texts(unittest.TestCase):
    def test_every_command_is_in_exactly_one_group_before_the_options(self):
        for command in commands():
            self.assertCountEqual([name for _, names in groups(command) for name in names], below(command), command)

    def test_groups_are_short(self):
        for title, names in groups(()):
            self.assertLessEqual(len(names), 8, title)

    def test_the_man_page_has_the_same_groups(self):
        section = man_page(()).partition(".SH COMMANDS\n")[2].partition(".SH ")[0]
        found = [(part.partition("\n")[0], re.findall(r"^\.TP\n(.*)$", part, re.MULTILINE)) for part in section.split(".SS ")[1:]]
        self.assertEqual(found, groups(()))

    def test_usage_shows_a_command_exactly_if_one_is_accepted(self):
        shown = set()
        for command in commands():
            if command and not below(command):
                # An empty COMMAND is rejected before anything else, as is the option before it.
                is_accepted = "COMMAND must not be empty" in run(*command, "--no-such-option", "--", "").stderr
                self.assertEqual("-- COMMAND" in usage(command), is_accepted, command)
                if is_accepted:
                    shown.add(" ".join(command))
        self.assertEqual(shown, {"lock", "elect", "register", "cron", "shard", "queue work"})

    def test_usage_shows_whether_the_command_is_required(self):
        for command in commands():
            if "-- COMMAND" in usage(command):
                operands = ["/path", "@daily"] if "SCHEDULE" in usage(command) else ["/path"]
                done = run("--timeout", "1ms", *command, *operands)
                self.assertEqual(done.returncode == 2 and "COMMAND" in done.stderr, "[-- COMMAND" not in usage(command), command)

    def test_man_pages_have_the_usage_line_and_the_notes_of_every_command(self):
        for command in commands():
            if not command or not below(command):
                self.assertIn(usage(command), man_page(command).partition(".SH SYNOPSIS\n")[2].partition(".SH ")[0].splitlines())
            for line in re.findall(r"^\S.*[^:\n]$", output(*command, "--help").partition("\nOptions:\n")[2], re.MULTILINE):
                if not line.startswith("For the global options"):
                    self.assertIn(" ".join(line.split()), " ".join(man_page(command).split()), command)

    def test_every_help_begins_with_the_purpose_and_examples_of_that_command(self):
        for command in commands():
            head = re.match(r"[A-Z].*\nUsage: .*\n\nExamples:\n((?:  .*\n)+)\n", output(*command, "--help"))
            self.assertTrue(head, command)
            self.assertRegex(head[1], rf"\bzkr\b.* {' '.join(command)}", command)
            self.assertNotRegex(output(*command, "--help"), "Positionals|REQUIRED|Excludes|Needs:|Env:")

    def test_the_options_of_the_examples_exist(self):
        for command in commands():
            known = re.findall(r"--[\w-]+", output("--help") + man_page(command).partition(".SH EXAMPLES")[2].partition(".SH ")[2])
            for example in output(*command, "--help").split("\n\n")[1].splitlines():
                if command and f"zkr {' '.join(command)} " in example:
                    own = re.split(r" -- |  |[|&']", example.partition(f"zkr {' '.join(command)} ")[2])[0]
                    self.assertLessEqual(set(re.findall(r"--[\w-]+", own)), set(known), example)

    def test_groups_of_options_are_short(self):
        for command in commands():
            for block in output(*command, "--help").split("\n\n"):
                self.assertLessEqual(len(re.findall(r"^  -", block, re.MULTILINE)), 13, (command, block.partition("\n")[0]))
        self.assertRegex(output("lock", "--help"), r"\nScheduled jobs:\n  --schedule ")

    def test_every_file_of_sections_is_in_its_man_page_and_the_help_refers_to_it(self):
        files = list(ROOT.glob("src/cli/man/*.txt"))
        self.assertTrue(files)
        for file in files:
            command = () if file.stem == "zkr" else (file.stem,)
            self.assertIn(" ".join(("zkr man", *command)), output(*command, "--help"))
            page = " ".join(man_page(command).split())
            for line in file.read_text("utf-8").splitlines():
                words = f".SH {line[3:].upper()}" if line.startswith("## ") else " ".join(line.split())
                self.assertIn(words, page.replace(" .fi .nf", ""), file)

    def test_no_text_names_a_path_of_the_repository(self):
        self.assertEqual([(origin, found[0]) for origin, text in texts() if (found := REPOSITORY_PATH.search(text))], [])

    def test_references_lead_to_a_heading_of_the_manual_or_to_a_man_page(self):
        headings = {heading for page in ROOT.glob("docs/*/*.md") for heading in re.findall(r"^#+ (.*)$", page.read_text("utf-8"), re.MULTILINE)}
        titles = {title for _, text in texts() for title in re.findall(r'"([^"]+)" in the manual', " ".join(text.split()))}
        self.assertTrue(titles)
        self.assertLessEqual(titles, headings)
        self.assertLessEqual({name for _, text in texts() for name in re.findall(r"zkr-([a-z]+)\(1\)", text)}, set(below(())))


if __name__ == "__main__":
    unittest.main()
