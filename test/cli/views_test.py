#!/usr/bin/env python3
"""The contract of freshness.hpp for the commands that watch. Usage: views_test.py ZKR"""

import os
import subprocess
import unittest

from tool import TOOL, signal, tool_test, wait_until

OLDER = os.environ.get("ZKR_TEST_OLDER", TOOL)
COMMANDS = (("watch", "/v", "--exec", "cat; echo"), ("watch", "/v", "--tree", "--exec", "cat; echo"), ("config", "watch", "/c"),
            ("elect", "/v", "--claim", "--observe"), ("elect", "/e", "--observe"))


class views_test(tool_test):
    def seed(self, text):
        for words in (("create", "/v", text), ("create", "/e"), ("create", "/e/latch-0000000000", text), ("config", "set", "/c", f"k={text}")):
            self.succeeds(*words)

    def test_every_command_reports_an_outage_and_follows_a_history_whose_numbers_repeat(self):
        self.seed("before")
        views = {words: self.start(TOOL, "--session-timeout", "3s", *words, env=self.env) for words in COMMANDS}
        for words, view in views.items():
            wait_until(lambda: "before" in view.out(), f"the first state of {words}")
        printed = {words: view.out().strip() for words, view in views.items()}
        self.server.send(signal.SIGSTOP)
        for words, view in views.items():
            wait_until(view.err, f"the warning of {words}")
            self.assertEqual(view.out().strip(), printed[words])
            view.send(signal.SIGSTOP)
        self.server.end()
        server = self.start(TOOL, "server", "--port", self.servers.split(":")[1])
        wait_until(server.out, "the new server")
        self.seed("after")
        for view in views.values():
            view.send(signal.SIGCONT)
        for words, view in views.items():
            wait_until(lambda: "after" in view.out(), f"the new state of {words}")

    def test_only_the_option_shortens_a_history_and_only_a_change_extends_it(self):
        def generations():
            return [int(line.split()[0]) for line in self.succeeds("config", "history", "/c").splitlines()]

        for number in range(1, 13):
            self.succeeds("config", "set", "/c", f"k={number}", "--history", "12")
        for newest, words in enumerate((("set", "/c", "k=x"), ("rollback", "/c", "9"), ("publish", "/c")), 13):
            for _ in range(2):
                self.succeeds("config", *words, data=b"k=y")
                self.assertEqual(generations(), list(range(newest, newest - 12, -1)), words)
        self.succeeds("config", "set", "/c", "k=y", "--history", "2")
        self.assertEqual(generations(), [16, 15])

    def test_a_path_without_a_configuration_is_named(self):
        view = self.start(TOOL, "config", "watch", "/typo", env=self.env)
        wait_until(lambda: "/typo" in view.err(), "the message")

    def test_two_releases_share_a_lock(self):
        contenders = []
        for tool in (OLDER, TOOL, OLDER, TOOL):
            contenders.append(self.start(tool, "lock", "/l", "--", "sh", "-c", "echo $ZKR_FENCING_TOKEN; exec sleep 1000", env=self.env))
            wait_until(lambda: contenders[0].out() and self.zkr("ls", "/l").stdout.count(b"lock-") == len(contenders), "the contender")
        tokens = []
        while contenders:
            holder = contenders.pop(0)
            tokens.append(int(wait_until(holder.out, "the holder")))
            self.assertFalse([one for one in contenders if one.out()])
            holder.send(signal.SIGTERM)
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_two_releases_share_an_election_and_a_configuration(self):
        observers = [self.start(tool, "elect", "/e", "--observe", env=self.env) for tool in (TOOL, OLDER)]
        readers = [self.start(tool, "config", "watch", "/c", env=self.env) for tool in (TOOL, OLDER)]
        candidates = {}
        for priority, tool in enumerate((OLDER, OLDER, TOOL, TOOL)):  # An upgrade starts with the highest priority.
            candidates[priority] = self.start(tool, "elect", "/e", "--id", f"p{priority}", "--priority", str(priority), "--events", env=self.env)
            wait_until(lambda: candidates[0].events("granted") and self.zkr("ls", "/e").stdout.count(b"latch-") == len(candidates), "the candidate")
            subprocess.run([tool, "config", "set", "/c", f"k=v{priority}"], env=os.environ | self.env, check=True, capture_output=True)
            wait_until(lambda: all(f"k=v{priority}" in one.out() for one in readers), "the generation")
        for priority in (0, 3, 2, 1):
            leader = candidates.pop(priority)
            wait_until(lambda: leader.events("granted") and all(f"p{priority} leads" in "".join(one.out().splitlines()[-1:]) for one in observers), "the leader")
            self.assertFalse([one for one in candidates.values() if one.events("granted")])
            leader.send(signal.SIGTERM)


if __name__ == "__main__":
    unittest.main()
