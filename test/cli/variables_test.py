#!/usr/bin/env python3
"""The environment that the tool shares with the programs it runs. Usage: variables_test.py ZKR CONNECTING_PROGRAM"""

import os
import re
import shlex
import signal
import sys
import unittest

from help_test import commands, output, usage
from tool import TOOL, tool_test, wait_until

PROGRAM = os.path.abspath(sys.argv.pop(1))
# Every way to start a program. A shell line follows, except that `edit` takes it from the environment.
STARTERS = ["lock /lock -- sh -c", "lock /line --command", "lock /job --schedule '@every 1s' -- sh -c", "elect /elect -- sh -c",
            "elect /checked --check", "register /register -- sh -c", "register /probed --check",
            "cron /cron '@every 1s' -- sh -c", "queue work /queue -- sh -c", "shard /shard --count 1 -- sh -c",
            "watch /watch --exec", "edit /watch", f"lock /outer -- {shlex.quote(TOOL)} lock /inner -- sh -c"]


class variables_test(tool_test):
    def run_program(self, starter, env):
        """Returns what the program has printed in its first run."""
        said = self.folder / "said"
        said.unlink(missing_ok=True)
        line = f"{PROGRAM} >{said}.$$; mv {said}.$$ {said}; exec sleep 600"
        is_editor = starter.startswith("edit")
        tool = self.start(TOOL, *shlex.split(starter), *([] if is_editor else [line]), env=env | {"VISUAL": line + " #"})
        wait_until(lambda: said.exists() or not tool.running(), starter)
        self.assertTrue(said.exists(), (starter, tool.err()))
        tool.send(signal.SIGTERM)
        tool.wait()
        return said.read_text()

    def test_the_list_has_every_command_that_starts_a_program(self):
        for command in commands():
            if "-- COMMAND" in usage(command) or re.search(r"^ +(-\w,)?--(exec|check|command) ", output(*command, "--help"), re.M):
                self.assertTrue(any(one.startswith(" ".join(command) + " ") for one in STARTERS), command)

    def test_from_env_connects_under_every_command(self):
        self.succeeds("create", "/watch")
        self.succeeds("queue", "put", "/queue", "task")
        (self.folder / "defaults").touch()
        env = {"ZKR_SERVERS": f"zk://{self.servers}?session_timeout=39s&auth=digest:ann:secret&default_acl=open",
               "ZKR_CONFIG": str(self.folder / "defaults")}
        for starter in STARTERS:
            said = self.run_program(starter, env)
            self.assertIn("connect: ok\nsession timeout: 39s\n", said, starter)
            self.assertIn("identity: digest:ann\n", said, starter)

    def test_from_env_uses_the_login_of_the_tool(self):
        users = self.folder / "users"
        users.write_text('user_ann="secret"\n')
        users.chmod(0o600)
        server = self.start(TOOL, "server", "--port", "0", "--sasl-users", users)
        address = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server").split()[-1]
        env = {"ZKR_SERVERS": address, "ZKR_LOGIN_USER": "ann", "ZKR_PASSWORD": "secret", "ZKR_DEFAULT_ACL": "open"}
        self.assertIn("identity: sasl:ann\n", self.run_program(STARTERS[0], env))

    def test_a_session_timeout_for_the_command_is_not_that_of_the_lock(self):
        env = {"ZKR_SERVERS": f"zk://{self.servers}?session_timeout=31s", "ZKR_SESSION_TIMEOUT": "47s"}
        self.assertIn("session timeout: 47s\n", self.run_program(STARTERS[0], env))
        tool = self.start(TOOL, "register", "/r", env=self.env | {"ZKR_SESSION_TIMEOUT": "47s"})
        wait_until(tool.out, "the registration")
        self.assertRegex(self.zkr("sessions").stdout.decode(), " 20s ")

    def test_a_holder_warns_of_a_timing_variable_unless_it_has_a_value_of_its_own(self):
        for option in "session_timeout", "tick_time", "follower_timeout", "lease_margin":
            variable = f"ZKR_{option.upper()}"
            env = {variable: "2s"}
            for words in ("lock", "/a"), ("elect", "/a"), ("register", "/r"):
                run = self.zkr(*words, "--", "true", env=env | {"ZKR_SERVERS": f"zk://{self.servers}"})
                self.assertEqual(run.returncode, 0)
                self.assertIn(f"zkr: warning: zkr does not read {variable}; ", run.stderr.decode())
            self.succeeds("ls", "/", env=env)
            self.succeeds("lock", "/a", "true", env={variable: ""})
            value = "20s" if option == "session_timeout" else "2s"
            self.succeeds("lock", "/a", "true", env=env | {"ZKR_SERVERS": f"zk://{self.servers}?{option}={value}"})
        self.succeeds("--session-timeout", "20s", "lock", "/a", "true", env={"ZKR_SESSION_TIMEOUT": "2s"})


if __name__ == "__main__":
    unittest.main()
