#!/usr/bin/env python3
"""Options and words that the tool must honour or refuse. Usage: words_test.py ZKR"""

import itertools
import unittest

from tool import TOOL, signal, tool_test, wait_until


class words_test(tool_test):
    def test_no_option_of_a_command_without_dashes_is_taken_for_the_tools(self):
        wrappers = (("lock", "/p"), ("elect", "/p"), ("register", "/p", "data"), ("cron", "/p", "@daily"), ("shard", "/p"), ("queue", "work", "/p"))
        for wrapper, option in itertools.product(wrappers, ("-h", "--help", "--version", "-v", "-f")):
            self.fails(2, "'touch' was not expected; if it begins COMMAND, put -- before it", *wrapper, "touch", option, "--", "old")

    def test_help_after_a_program_in_the_place_of_another_argument_is_an_error(self):
        for option in "-h", "--help", "--version":
            for words in (("register", "/p"), ("cron", "/p"), ("lock",), ("elect",), ("register",), ("shard",), ("queue", "work")):
                self.fails(2, f"{option} follows the program '/bin/sh'; if it is an option of that program, put -- before",
                           *words, "/bin/sh", option)
            self.fails(2, "put -- before 'cat'", "register", "/p", "cat", option)
            for words in ("watch", "/p", "--exec"), ("lock", "/p", "--command"), ("elect", "/p", "--check"), ("register", "/p", "--check"):
                if option == "--help":
                    self.assertIn("Usage", self.succeeds(*words, "cat", option))
                else:
                    self.fails(2, f"put quotes around the whole value of {words[-1]}", *words, "cat", option)

    def test_help_after_other_arguments_is_printed(self):
        for words in (("register", "/p"), ("register", "/p", "10.0.0.7:80"), ("register", "/p", "--service", "cat"),
                      ("register", "-h", "/p", "cat"), ("cron", "/p", "@daily"), ("watch", "/p", "--exec", "cat >file"),
                      ("set", "/p", "cat")):
            self.assertIn("Usage: zkr " + words[0], self.succeeds(*words, "-h"))

    def test_advice_after_no_auth_names_the_way_in_which_the_user_authenticates(self):
        users = self.folder / "users"
        users.write_text('user_ann="secret"\nuser_bob="secret"\n')
        users.chmod(0o600)
        server = self.start(TOOL, "server", "--port", "0", "--sasl-users", users)
        address = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server").split()[-1]
        self.env = {"ZKR_SERVERS": address, "ZKR_PASSWORD": "secret"}
        self.succeeds("--login", "ann", "create", "-p", "/app/--auth", "--acl", "sasl:ann:cdrwa")
        self.succeeds("--login", "ann", "acl", "set", "/app", "world:anyone:r")
        ways = {"ZKR_AUTH or --login": [], "ZKR_AUTH": ["--auth", "digest:bob:secret"],
                "--login": ["--login", "bob"]}
        lines = ["get /app/--auth", "overview", "who /app", "export /app", "acl set -r /app world:anyone:r", "rm -r /app", "cp /app /copy"]
        for (advised, identity), line in itertools.product(ways.items(), lines):
            run = self.zkr(*identity, *line.split())
            said = (run.stdout + run.stderr).decode().replace("/--auth", "")
            self.assertEqual(said.count(f"use {advised} to authenticate as a user who has the permission"), 1, (line, said))
            self.assertEqual(said.count("--auth"), 0, (line, said))

    def test_an_observer_with_once_prints_the_leader_and_exits(self):
        self.assertEqual(self.succeeds("elect", "/p", "--observe", "--once"), "nobody leads\n")

    def test_an_empty_put_creates_the_queue(self):
        for _ in range(2):
            self.assertEqual(self.succeeds("queue", "put", "/a/q", "--lines", "--file", "-", data=b""), "")
        self.succeeds("queue", "work", "/a/q", "--until-empty", "--", "false")

    def test_a_service_is_removed_while_its_command_drains(self):
        go_on = self.folder / "go_on"
        tool = self.start(TOOL, "register", "/s", "--service", "shop", "--id", "a", "--port", "1", "--", "sh", "-c",
                          'trap "" TERM; echo up; until [ -e "$0" ]; do sleep 0.05; done', go_on, env=self.env)
        wait_until(tool.out, "the command")
        tool.send(signal.SIGTERM)
        wait_until(lambda: self.zkr("get", "/s/shop/a").returncode == 1, "the removal")
        self.assertTrue(tool.running())
        go_on.touch()
        self.assertEqual((tool.wait(), tool.err()), (0, ""))


if __name__ == "__main__":
    unittest.main()
