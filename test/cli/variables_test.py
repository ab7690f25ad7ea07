#!/usr/bin/env python3
"""The environment that the tool shares with the programs it runs. Usage: variables_test.py ZKR CONNECTING_PROGRAM"""

import os
import re
import shlex
import signal
import sys
import unittest
from pathlib import Path

from help_test import commands, output, usage
from tool import TOOL, companion_of, tool_test, wait_until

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

    def session_timeout(self, *options, env):
        """Returns that of a lock, which is the only session beside that of `zkr sessions`."""
        holder = self.start(TOOL, *options, "lock", "/l", "-c", "echo up; exec sleep 600", env=self.env | env)
        wait_until(holder.out, "the command")
        found = set(re.findall(r" (\d+s) ", self.zkr("sessions").stdout.decode())) & {"31s", "47s"}
        holder.send(signal.SIGTERM)
        self.assertEqual((holder.wait(), holder.err()), (128 + signal.SIGTERM, ""))
        return found

    def test_a_variable_overrides_only_the_uri_of_the_environment(self):
        env = {"ZKR_SESSION_TIMEOUT": "47s"}
        uri = f"zk://{self.servers}?session_timeout=31s"
        self.assertEqual(self.session_timeout(env=env), {"47s"})
        self.assertEqual(self.session_timeout(env=env | {"ZKR_SERVERS": uri}), {"47s"})
        self.assertEqual(self.session_timeout("--servers", uri, env=env), {"31s"})
        self.assertEqual(self.session_timeout("--session-timeout", "31s", env=env), {"31s"})

    def test_an_invalid_variable_of_the_library_is_an_error(self):
        for name in "SESSION_TIMEOUT TICK_TIME LEASE_MARGIN CHROOT MAX_IN_FLIGHT CLOSE_ON_CRASH TLS_CHECK_NAMES".split():
            self.fails(2, f"ZKR_{name}: must be ", "ls", "/", env={f"ZKR_{name}": "/wrong"})
        self.fails(2, "ZKR_MAX_IN_FLIGHT: ", "ls", "/", env={"ZKR_MAX_IN_FLIGHT": "0"})

    def test_a_directory_of_certificates_turns_tls_on(self):
        env = {"ZKR_TLS_CA_FOLDER": str(self.folder), "ZKR_AUTH": "digest:ann:secret"}
        run = self.zkr("--timeout", "1s", "whoami", env=env)
        self.assertEqual((run.returncode, run.stdout), (1, b""))

    def test_the_chroot_is_created_on_request(self):
        self.succeeds("--servers", f"{self.servers}/new", "create", "/a", env={"ZKR_CHROOT": "create"})
        self.assertEqual(self.succeeds("ls", "/new"), "a\n")

    def test_a_holder_obeys_the_variables_for_crashes(self):
        file = self.folder / "session"
        holder = self.start(TOOL, "lock", "/l", "-c", "echo up; exec sleep 600",
                            env=self.env | {"ZKR_SESSION_FILE": str(file), "ZKR_CLOSE_ON_CRASH": "false"})
        wait_until(holder.out, "the command")
        self.assertTrue(file.exists())
        self.assertIsNone(companion_of(holder.pid))

    def test_foreign_and_empty_variables_are_ignored(self):
        self.succeeds("ls", "/", env={"ZKR_PORT": "tcp://127.0.0.1:1", "ZKR_BIN": "zkr", "ZKR_SESSION_TIMEOUT": "", "ZKR_TLS_CA_FOLDER": ""})

    def test_typed_servers_do_not_get_the_password_of_the_variable(self):
        env = {"ZKR_SERVERS": "zk://127.0.0.1:1?auth=digest:ann:secret", "ZKR_SESSION_TIMEOUT": "47s"}
        self.assertNotIn("ann", self.succeeds("--servers", self.servers, "whoami", env=env))

    def test_no_process_of_the_tool_shows_a_password(self):
        auth = "digest:ann:hunter2"
        for words in ["--auth", auth], [f"--auth={auth}"], ["--servers", f"zk://{self.servers}?auth={auth.replace(':', '%3A')}"]:
            holder = self.start(TOOL, *words, "lock", "/l", "--acl", "world:anyone:cdrwa", "-c", "echo $PPID; exec sleep 600", env=self.env)
            supervisor = int(wait_until(holder.out, "the command"))
            reaper = Path(f"/proc/{supervisor}/stat").read_text().rsplit(")", 1)[1].split()[1]
            for pid in holder.pid, reaper, supervisor:
                title = Path(f"/proc/{pid}/cmdline").read_text()
                self.assertIn("lock\0/l\0", title)
                self.assertNotIn("hunter2", title)
            holder.send(signal.SIGTERM)
            holder.wait()


if __name__ == "__main__":
    unittest.main()
