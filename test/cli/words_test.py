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
