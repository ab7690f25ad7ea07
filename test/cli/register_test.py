#!/usr/bin/env python3
"""Tests `zkr register`. Usage: register_test.py ZKR [CLASS...]"""

import json
import socket
import time
import unittest

from tool import FACTOR, SESSION_MS, TOOL, alive, signal, tool_test, wait_until


class register_test(tool_test):
    def register(self, *words, session_ms=SESSION_MS):
        return self.start(TOOL, "--session-timeout", f"{session_ms}ms", "register", *words, env=self.env)

    def there(self, path="/g/n"):
        return self.zkr("get", path).returncode == 0

    def registered(self, *words, **more):
        """Without a command: once it says so."""
        keeper = self.register(*words, **more)
        wait_until(lambda: "registered " in keeper.out(), "the registration")
        return keeper

    def command(self, script, *words, **more):
        """A shell that has begun, and its pid."""
        begun = self.folder / f"begun-{time.monotonic_ns()}"
        keeper = self.register(*words, "--", "sh", "-c", f"begin() {{ echo $$ >{begun}.new; mv {begun}.new {begun}; }}; "
                                                         + script, **more)
        wait_until(begun.exists, "the command")
        return keeper, int(begun.read_text())


class nodes(register_test):
    def test_until_a_signal(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            keeper = self.registered("/g/n", "hello")
            self.assertEqual(self.succeeds("get", "/g/n"), "hello")
            self.assertNotEqual(json.loads(self.succeeds("stat", "--json", "/g/n"))["stat"]["ephemeral_owner"], 0)
            keeper.send(number)
            self.assertEqual((keeper.wait(), keeper.out(), keeper.err()), (0, "registered /g/n\n", ""))
            self.assertFalse(self.there())

    def test_made_again_when_it_was_removed(self):
        keeper = self.registered("/g/n", "hello")
        self.succeeds("rm", "/g/n")
        wait_until(lambda: keeper.out().count("registered /g/n\n") == 2, "it to be made again")
        self.assertEqual(self.succeeds("get", "/g/n"), "hello")

    def test_a_missing_znode_is_reported_beside_a_command(self):
        keeper, _ = self.command("begin; exec sleep 1000", "/g/n")
        self.succeeds("rm", "/g/n")
        wait_until(lambda: "zkr: registered /g/n\n" in keeper.err(), "it to be recreated")
        self.assertIn("zkr: /g/n is not registered at the moment", keeper.err())

    def test_gone_with_its_killed_process(self):
        keeper = self.registered("/g/n")
        keeper.send(signal.SIGKILL)
        wait_until(lambda: not self.there(), "the end of the session")

    def test_waits_for_anothers(self):
        first = self.registered("/g/n", "1")
        late = self.register("/g/n", "2", "--timeout", "300ms")
        self.assertEqual((late.wait(), late.out(), late.err()), (110, "", "zkr: timed out after 300ms waiting to register at /g/n\n"))
        second = self.register("/g/n", "2")
        first.send(signal.SIGTERM)
        self.assertEqual(first.wait(), 0)
        wait_until(lambda: second.out() == "registered /g/n\n", "the second")
        self.assertEqual(self.succeeds("get", "/g/n"), "2")

    def test_gives_way_to_another_where_it_is_told_to(self):
        first = self.registered("/g/n", "1", "--no-wait")
        self.fails(110, "held by session", "register", "/g/n", "2", "--no-wait")
        first.send(signal.SIGSTOP)
        second = self.registered("/g/n", "2")
        first.send(signal.SIGCONT)
        self.assertEqual(first.wait(), 111)
        self.assertRegex(first.err(), r"^zkr: the registration of /g/n was lost: [^\n]*held by session 0x[^\n]*\n$")
        self.assertEqual(self.succeeds("get", "/g/n"), "2")
        self.assertTrue(second.running())

    def test_a_signal_before_it_is_registered(self):
        self.registered("/g/n")
        waiting = self.start(TOOL, "-v", "register", "/g/n", "--", "touch", str(self.folder / "ran"), env=self.env)
        wait_until(lambda: "connected" in waiting.err(), "the second to wait")
        waiting.send(signal.SIGTERM)
        self.assertEqual(waiting.wait(), 110)
        self.assertFalse((self.folder / "ran").exists())
        self.assertTrue(self.there())

    def test_no_server(self):
        keeper = self.start(TOOL, "--servers", "127.0.0.1:1", "--timeout", "200ms", "register", "/g/n")
        self.assertEqual(keeper.wait(), 1)
        self.assertIn("no server answered", keeper.err())

    def test_usage(self):
        self.fails(2, "PATH", "register", "g")
        self.fails(2, "the root exists", "register", "/")
        self.fails(2, "--service", "register", "/g", "--service", "a/b")
        self.fails(2, "--service", "register", "/g", "data", "--service", "a")
        self.fails(2, "--service", "register", "/g", "--port", "80")
        self.fails(2, "--port", "register", "/g", "--service", "a", "--port", "70000")
        self.fails(2, "--id", "register", "/g", "--service", "a", "--id", "b/c")
        self.fails(2, "payload", "register", "/g", "--service", "a", "--payload", "words")
        self.fails(2, "uri_spec", "register", "/g", "--service", "a", "--uri-spec", "{")


class commands(register_test):
    def test_environment_and_status(self):
        run = self.zkr("register", "/g/n", "hello", "--", "sh", "-c", 'echo "$ZKR_PATH $ZKR_NODE $ZKR_ID"; exit 7')
        self.assertEqual((run.returncode, run.stdout, run.stderr), (7, b"/g/n /g/n n\n", b""))
        self.assertFalse(self.there())

    def test_registered_while_it_runs(self):
        keeper, _ = self.command("begin; while :; do sleep 0.02; done", "/g/n", "hello")
        self.assertEqual(self.succeeds("get", "/g/n"), "hello")
        keeper.send(signal.SIGTERM)
        self.assertEqual(keeper.wait(), 128 + signal.SIGTERM)
        self.assertFalse(self.there())

    def test_signals_are_handed_on(self):
        for number in (signal.SIGINT, signal.SIGHUP, signal.SIGUSR1):
            keeper, _ = self.command(f"trap 'exit {number + 20}' {number}; begin; while :; do sleep 0.02; done", "/g/n")
            keeper.send(number)
            self.assertEqual(keeper.wait(), number + 20)

    def test_a_command_that_does_not_exist(self):
        self.fails(127, "no-such-command", "register", "/g/n", "--", "no-such-command")
        self.fails(126, "/etc/passwd", "register", "/g/n", "--", "/etc/passwd")

    def test_the_end_of_the_tool_ends_the_command(self):
        keeper, pid = self.command("begin; while :; do sleep 0.02; done", "/g/n")
        keeper.send(signal.SIGKILL)
        wait_until(lambda: not alive(pid), "the end of the command")

    def test_ctrl_z_stops_the_command_too(self):
        keeper, pid = self.command("begin; exec sleep 1000", "/g/n", session_ms=30000 * FACTOR)
        keeper.stops_and_goes_on_with(pid)
        keeper.send(signal.SIGTERM)
        self.assertEqual(keeper.wait(), 128 + signal.SIGTERM)

    def test_goes_on_while_the_session_is_lost(self):
        keeper, pid = self.command("begin; while :; do sleep 0.02; done", "/g/n")
        first = json.loads(self.succeeds("stat", "--json", "/g/n"))["stat"]["czxid"]
        keeper.send(signal.SIGSTOP)
        wait_until(lambda: not self.there(), "the end of the session")
        keeper.send(signal.SIGCONT)
        wait_until(self.there, "another node")
        self.assertGreater(json.loads(self.succeeds("stat", "--json", "/g/n"))["stat"]["czxid"], first)
        self.assertTrue(alive(pid))
        keeper.send(signal.SIGTERM)
        self.assertEqual(keeper.wait(), 128 + signal.SIGTERM)

    def test_ended_where_another_has_its_place(self):
        keeper, pid = self.command("trap 'exit 9' TERM; begin; while :; do sleep 0.02; done", "/g/n", "--no-wait")
        keeper.send(signal.SIGSTOP)
        self.registered("/g/n")
        self.assertTrue(alive(pid))
        keeper.send(signal.SIGCONT)
        self.assertEqual(keeper.wait(), 111)
        self.assertFalse(alive(pid))
        self.assertIn("held by session", keeper.err())


class services(register_test):
    def test_an_instance_of_a_service(self):
        keeper = self.registered("/s", "--service", "shop", "--id", "a", "--address", "10.0.0.7", "--port", "8080",
                                 "--ssl-port", "8443", "--payload", '{"shelves":3}', "--uri-spec", "{scheme}://{address}")
        self.assertEqual(keeper.out(), "registered /s/shop/a\n")
        found = json.loads(self.succeeds("get", "/s/shop/a"))
        self.assertAlmostEqual(found.pop("registrationTimeUTC") / 1000, time.time(), delta=60 * FACTOR)
        self.assertEqual(found, {
            "name": "shop", "id": "a", "address": "10.0.0.7", "port": 8080, "sslPort": 8443, "payload": {"shelves": 3},
            "serviceType": "DYNAMIC", "enabled": True,
            "uriSpec": {"parts": [{"value": "scheme", "variable": True}, {"value": "://", "variable": False},
                                  {"value": "address", "variable": True}]}})
        keeper.send(signal.SIGTERM)
        self.assertEqual(keeper.wait(), 0)
        self.assertEqual(self.succeeds("ls", "/s/shop"), "")

    def test_defaults_and_the_commands_environment(self):
        keeper, _ = self.command(f'echo "$ZKR_ID" >{self.folder}/id; echo "$ZKR_NODE" >{self.folder}/node; '
                                 "begin; while :; do sleep 0.02; done", "/s", "--service", "shop")
        instance = (self.folder / "id").read_text(encoding="ascii").strip()
        self.assertEqual(len(instance), 36)
        self.assertEqual((self.folder / "node").read_text(encoding="ascii"), f"/s/shop/{instance}\n")
        found = json.loads(self.succeeds("get", f"/s/shop/{instance}"))
        self.assertEqual((found["id"], found["address"], found["port"]), (instance, socket.gethostname(), None))
        keeper.send(signal.SIGTERM)
        keeper.wait()


if __name__ == "__main__":
    unittest.main()
