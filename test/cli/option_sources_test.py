#!/usr/bin/env python3
"""Crosses the options in each --help with the command line, the file of defaults and the environment. Usage: option_sources_test.py ZKR"""

import itertools
import re
import unittest

from help_test import commands, output, usage
from options_test import PARSED_TYPES, SAMPLES, mentions, options, with_sample
from reference_test import tool_reference
from tool import TOOL, tool_test

SOURCES = ("typed", "file", "variable")  # The first one wins.
# The parser rejects this word after it has checked everything else, so the command does not run.
STOP = "--no-such-option"
BINDING = ("--claim", "--dry-run", "--observe", "--own-pattern", "--permits", "--service", "--shared", "--version")
SAMPLES.update({"--http": "127.0.0.1:1", "--latency": ":7s"})


def row(command, option):
    return " ".join(re.search(rf"^  (?:\S+,)?{option}(?![\w-]).*(?:\n   .*)*", output(*command, "--help"), re.MULTILINE)[0].split())


def needed_by(command, option):
    found = re.search(r"It needs (--.*)", row(command, option))
    return found[1].split(", ") if found else []


def excluded_by(command, option):
    names = ",".join(options(command)[option][0])
    return [name for name in tool_reference.conflicts(TOOL, command).get(names, []) if name.startswith("--")]


def every_option():
    return [(command, option) for command in commands() for option in options(command)]


class option_sources(tool_test):
    def run_with(self, command, typed=(), file=(), env=None):
        """Each entry of `file` is an option with its value, if it has one. Returns the tool's messages."""
        defaults = self.folder / "defaults"
        defaults.write_text("".join(f"{'.'.join((*command, name[2:]))} = {value[0] if value else 'true'}\n" for name, *value in file))
        return self.zkr("--config", defaults, *command, *typed, env=env, data=b"").stderr.decode()

    def parse(self, command, typed=(), file=()):
        operands = ["/p" for word in re.sub(r"\[.*?\]+|-- COMMAND.*", "", usage(command)).split() if word.isupper()] if command else ["status"]
        return self.run_with(command, [*operands, *typed, STOP], file)

    def test_the_first_source_of_a_value_wins(self):
        # Each value is wrong, so the message shows which one the tool has used.
        cases = {"--servers": ((), "ls /", self.servers + "/"), "--login": ((), "ls /", ""),
                 "--close-on-crash-delay": (("lock",), "/p -- true", ""), "--source-login": (("cp",), "/a /b", ""),
                 "--target-login": (("mirror",), "/a /b", "")}
        self.env |= dict.fromkeys(("ZKR_PASSWORD", "ZKR_SOURCE_PASSWORD", "ZKR_TARGET_PASSWORD"), "")
        for (option, (command, rest, prefix)), count in itertools.product(cases.items(), (1, 2, 3)):
            variable = re.search(r"Its environment variable is (\w+)", row(command, option))[1]
            for given in itertools.combinations(SOURCES, count):
                with self.subTest(option=option, given=given):
                    said = self.run_with(command, [option, prefix + "by-typed"] * ("typed" in given) + rest.split(),
                                         [(option, prefix + "by-file")] * ("file" in given),
                                         {variable: prefix + "by-variable"} if "variable" in given else {})
                    self.assertEqual(set(re.findall(r"by-(\w+)", said)), {given[0]}, said)

    def test_a_default_is_checked_like_a_typed_value_unless_one_replaces_it(self):
        for command, option in every_option():
            if options(command)[option][1] not in PARSED_TYPES:
                continue
            with self.subTest(command=command, option=option):
                needed = [word for other in needed_by(command, option) for word in with_sample(command, other)]
                typed = self.parse(command, [*needed, option, "?!"])
                self.assertEqual(self.parse(command, needed, [(option, "?!")]), typed)
                self.assertEqual(self.parse(command, [*needed, option, "?!"], [with_sample(command, option)]), typed)

    def test_conflicts_are_judged_after_typed_options_have_replaced_defaults(self):
        pairs = [(command, option, other) for command, option in every_option() for other in excluded_by(command, option)]
        self.assertIn((("lock",), "--shared", "--exclusive"), pairs)
        for command, *pair in pairs:
            one, other = (with_sample(command, option) for option in pair)
            with self.subTest(command=command, default=one, other=other):
                self.assertIn("excludes", self.parse(command, one + other))
                self.assertIn("excludes", self.parse(command, file=[one, other]))
                self.assertIn("excludes" if one[0] in BINDING else STOP, self.parse(command, other, [one]))
                if len(one) == 1:
                    self.assertIn(STOP, self.parse(command, file=[(*one, "False"), other]))

    def test_typed_data_does_not_replace_a_default_service(self):
        self.assertIn("excludes", self.run_with(("register",), ["/p", "data", STOP], [("--service", "web")]))

    def test_only_a_typed_option_requires_another(self):
        for command, option in every_option():
            if needed_by(command, option):
                with self.subTest(command=command, option=option):
                    self.assertIn("requires", self.parse(command, with_sample(command, option)))
                    self.assertIn(STOP, self.parse(command, file=[with_sample(command, option)]))

    def test_only_a_typed_option_is_reported_if_it_does_not_fit(self):
        for line, unfit in {"elect /e --observe --once": "--id --acl --restart --warn-before --stop-signal --session-file --priority --check",
                            "elect /e -- true": "--once", "lock /l -- true": "--attempts --time-limit --time-zone --command",
                            "lock /l --try -- true": "--wait", "lock /l --permits 2 -- true": "--exclusive",
                            "lock /job --once-per 1h -- true": "--restart --time-zone --missed --schedule"}.items():
            for option in unfit.split():
                name, *rest = line.split()
                given = with_sample((name,), option)
                with self.subTest(line=line, option=option):
                    self.assertTrue(mentions(self.run_with((name,), given + rest), option))
                    self.assertNotIn("--", self.run_with((name,), rest, [given]))


if __name__ == "__main__":
    unittest.main()
