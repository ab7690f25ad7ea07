#!/usr/bin/env python3
"""Tests of `zkr completion` and `zkr man`. Usage: manual_test.py ZKR"""

import os
import re
import shlex
import shutil
import subprocess
import unittest

from tool import TOOL, tool_test

# Otherwise fish would also load the completions of an installed zkr.
ONLY_SOURCED = "set fish_complete_path; "


class manual(tool_test):
    def setUp(self):
        super().setUp()
        (self.folder / "zkr").symlink_to(os.path.abspath(TOOL))
        self.env |= {"PATH": f"{self.folder}:{os.environ['PATH']}", "HOME": str(self.folder)}
        self.succeeds("create", "-p", "/app/one")
        self.succeeds("create", "/app/two words")
        self.succeeds("create", "/apple")

    def shell(self, shell, script):
        if shutil.which(shell) is None:
            self.skipTest(f"there is no {shell}")
        run = subprocess.run([shell, "-c", script], capture_output=True, text=True, check=False, env=os.environ | self.env, timeout=60)
        self.assertEqual(run.stderr, "")
        return run.stdout.splitlines()

    def test_bash(self):
        for words, offered in [(["zkr", "lo"], ["lock"]), (["zkr", "lock", "--sh"], ["--shared"]),
                               (["zkr", "lock", "--ser"], ["--servers"]), (["zkr", "config", "ro"], ["rollback"]),
                               (["zkr", "--timeout", "5s", "config", "ro"], ["rollback"]),
                               (["zkr", "get", "/ap"], ["/app", "/apple"]), (["zkr", "get", "/app/"], ["/app/one", "/app/two\\ words"]),
                               (["zkr", "lock", "/x", "--", "tr"], ["true"])]:
            typed = " ".join(f"'{word}'" for word in words)
            found = self.shell("bash", f"source <(zkr completion bash); compopt() {{ :; }}; COMP_WORDS=({typed}); "
                               f"COMP_CWORD={len(words) - 1}; _zkr; printf '%s\\n' \"${{COMPREPLY[@]}}\"")
            self.assertLessEqual(set(offered), set(found), words)
            if "--" not in words:
                self.assertEqual(found, offered, words)

    def test_completion_asks_the_servers_that_the_line_names(self):
        self.succeeds("create", "/app/host:80")
        self.env["ZKR_SERVERS"] += "/nowhere"  # so only the option can lead to the znodes
        self.env["MINE"] = self.servers
        for line in (f"zkr --servers {self.servers} get", f"zkr --servers={self.servers} get", "zkr --servers $MINE get",
                     f"zkr get --timeout 9s --servers {self.servers}", f"zkr --servers '{self.servers}' get"):
            for typed, offered in (("/app/o", "/app/one"), ("/app/host:8", "80"), ("/app/host:", "80")):
                pieces = re.findall(r"'[^']*'|[:=]|[^ :=]+", f"{line} {typed}")  # as COMP_WORDBREAKS splits it
                found = self.shell("bash", f"source <(zkr completion bash); compopt() {{ :; }}; "
                                   f"COMP_WORDS=({shlex.join(pieces)}); COMP_LINE={shlex.quote(f'{line} {typed}')}; "
                                   f"COMP_CWORD={len(pieces) - 1}; _zkr; printf '%s\\n' \"${{COMPREPLY[@]}}\"")
                self.assertEqual(found, [offered], line)
            found = self.shell("zsh", "compdef() { :; }; source <(zkr completion zsh); compadd() { shift 4; print -l $@ }; "
                               f"words=({shlex.join(line.split())} /app/); CURRENT=$#words; _zkr")
            self.assertIn("/app/one", found, line)
            if "$" not in line:
                found = self.shell("fish", f'{ONLY_SOURCED}zkr completion fish | source; complete -C "{line} /app/on"')
                self.assertEqual(found, ["/app/one"], line)

    def test_the_values_of_options(self):
        for line, value in (("zkr create --mode seq", "sequential"), ("zkr create /a --mode=seq", "sequential"),
                            ("zkr queue work /q --stop-signal I", "INT"), ("zkr config publish --format pro", "properties")):
            pieces = re.findall(r"=|[^ =]+", line)
            found = self.shell("bash", f"source <(zkr completion bash); COMP_WORDS=({shlex.join(pieces)}); COMP_LINE='{line}'; "
                               f"COMP_CWORD={len(pieces) - 1}; _zkr; printf '%s\\n' \"${{COMPREPLY[@]}}\"")
            self.assertEqual(found, [value], line)
            found = self.shell("zsh", "compdef() { :; }; compset() { :; }; source <(zkr completion zsh); compadd() { shift; print -l $@ }; "
                               f"words=({line}); CURRENT=$#words; _zkr")
            self.assertIn(value, found, line)
            found = self.shell("fish", f'{ONLY_SOURCED}zkr completion fish | source; complete -C "{line}"')
            self.assertEqual([one.split("\t")[0].rpartition("=")[2] for one in found], [value], line)

    def test_zsh(self):
        self.shell("zsh", "zkr completion zsh >$HOME/_zkr && zsh -n $HOME/_zkr")
        said = self.shell("zsh", """compdef() { :; }; source <(zkr completion zsh)
          _describe() { printf '%s\\n' $offered }; compadd() { shift 4; printf '%s\\n' $@ }
          words=(zkr config ''); CURRENT=3; _zkr; words=(zkr get /app/); _zkr""")
        self.assertIn("rollback:Publish the content of an earlier generation as a new generation", said)
        self.assertIn("/app/one", said)
        said = self.shell("zsh", """compdef() { :; }; source <(zkr completion zsh); _describe() { printf '%s\\n' $offered }
          words=(zkr find ''); CURRENT=3; _zkr""")
        self.assertIn("--name:Match znodes whose name matches a shell pattern, such as '*.json'", said)

    def test_fish(self):
        said = self.shell("fish", ONLY_SOURCED + 'zkr completion fish | source; complete -C "zkr loc"; complete -C "zkr config rol"; '
                          'complete -C "zkr lock --sha"; complete -C "zkr get /app/o"')
        self.assertEqual([line.split("\t")[0] for line in said], ["lock", "rollback", "--shared", "/app/one"])

    def test_pages(self):
        """One for the tool and one for each command, with all that --help shows; man(1) finds nothing wrong with them."""
        self.succeeds("man", "--all", str(self.folder))
        commands = re.findall(r"^  ([a-z]+) {2,}", self.succeeds("--help").partition("\nOptions:")[0], re.MULTILINE)
        self.assertIn("lock", commands)
        pages = {file.stem: file.read_text("utf-8") for file in self.folder.glob("*.1")}
        self.assertEqual(set(pages), {"zkr"} | {f"zkr-{name}" for name in commands})
        self.assertEqual(pages["zkr-lock"], self.succeeds("man", "lock"))
        for name in commands:
            for option in re.findall(r"--[a-z][a-z-]+", self.succeeds(name, "--help").partition("For the global options")[0]):
                self.assertIn(option.replace("-", "\\-"), pages[f"zkr-{name}"])
        if shutil.which("groff"):
            for page in self.folder.glob("*.1"):
                run = subprocess.run(["groff", "-man", "-Tutf8", "-ww", "-z", str(page)], capture_output=True, text=True, check=False)
                self.assertEqual(run.stderr, "", page)
        self.fails(2, "unknown command 'nosuch'", "man", "nosuch")

    def test_the_value_of_a_global_option_is_not_taken_for_the_command(self):
        options = re.findall(r"^  (--[a-z-]+) ([A-Z]+)", self.succeeds("--help"), re.MULTILINE)
        self.assertIn(("--keytab", "FILE"), options)
        for option, kind in options:
            self.fails(2, "unknown command 'nosuch'", option, kind, "nosuch")


if __name__ == "__main__":
    unittest.main()
