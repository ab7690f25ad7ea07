#!/usr/bin/env python3
"""Tests of how `zkr server` handles SIGHUP when it has no configuration file to reload. Usage: hangup_test.py ZKR"""

import os
import signal
import unittest

from tool import TOOL, log_lines, stopped, tool_test, wait_until


class hangups(tool_test):
    def serve(self, *words, **more):
        self.server = self.start(*words, **more)
        wait_until(lambda: self.server.out().endswith("\n"), "the server's address")
        self.env = {"ZKR_SERVERS": self.server.out().split()[-1]}

    def logged(self, event):
        return [line for line in log_lines(self.server.err().rpartition("\n")[0]) if line["event"] == event]

    def hang_up(self, event):
        """Sends SIGHUP and waits for one more log line with this event."""
        before = len(self.logged(event))
        self.server.send(signal.SIGHUP)
        wait_until(lambda: len(self.logged(event)) > before or not self.server.running(), event)
        self.assertTrue(self.server.running())
        self.assertEqual(len(self.logged(event)), before + 1)

    def test_server_keeps_running_with_its_data(self):
        self.succeeds("create", "/a", "kept")
        self.hang_up("settings_not_read")
        self.server.send(signal.SIGSTOP)
        wait_until(lambda: stopped(self.server.pid), "the server to stop")
        self.server.send(signal.SIGCONT)
        self.assertEqual(self.succeeds("get", "/a"), "kept")
        self.server.send(signal.SIGTERM)
        self.assertEqual(self.server.wait(), 0)
        self.assertEqual(len(self.logged("settings_not_read")), 1)

    def test_configuration_from_a_pipe_stays_in_effect(self):
        for name in ("-", "/dev/stdin"):
            with self.subTest(name):
                reader, writer = os.pipe()
                os.write(writer, b"clientPort=0\njute.maxbuffer=2000\n")
                os.close(writer)
                self.serve(TOOL, "server", name, "--data", self.folder / name.replace("/", "_"), stdin=reader)
                os.close(reader)
                self.hang_up("settings_not_read")
                self.succeeds("create", "/small")
                self.assertEqual(self.zkr("create", "/large", "x" * 3000).returncode, 1)

    def test_sasl_users_are_reloaded(self):
        users = self.folder / "users"
        users.touch(0o600)
        users.write_text('user_ann="secret"\n')
        self.serve(TOOL, "server", "--port", "0", "--sasl-users", users)
        users.write_text('user_bob="secret"\n')
        self.hang_up("users_read")
        users.unlink()
        self.hang_up("settings_refused")
        self.assertIn("sasl:bob", self.succeeds("--login", "bob", "whoami", env={"ZKR_PASSWORD": "secret"}))

    def close_terminal(self, *prefix):
        """Starts a server that has a controlling terminal, and closes that terminal."""
        master, terminal = os.openpty()
        self.serve("setsid", "--ctty", *prefix, TOOL, "server", "--port", "0", stdin=terminal)
        os.close(terminal)
        os.close(master)

    def test_closed_terminal_stops_the_server_cleanly(self):
        self.close_terminal()
        self.assertEqual(self.server.wait(), 0)
        self.assertEqual(self.logged("signal")[0]["name"], "SIGHUP")

    def test_ignored_sighup_survives_a_closed_terminal(self):
        self.close_terminal("env", "--ignore-signal=HUP")
        self.succeeds("create", "/a")
        self.server.send(signal.SIGTERM)
        self.assertEqual(self.server.wait(), 0)
        self.assertEqual(self.logged("signal")[0]["name"], "SIGTERM")


if __name__ == "__main__":
    unittest.main()
