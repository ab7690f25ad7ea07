#!/usr/bin/env python3
"""Tests that `zkr register` announces a service only while it can serve. Usage: register_check_test.py ZKR"""

import time
import unittest

from register_test import register_test
from tool import FACTOR, TOOL, alive, signal, stopped, wait_until

LOOP = "begin; while :; do sleep 0.02; done"


class register_check(register_test):
    def setUp(self):
        super().setUp()
        self.ready, self.checks = self.folder / "ready", self.folder / "checks"
        self.checks.touch()
        self.check = ("--check", f'test -e {self.ready}; status=$?; echo "$ZKR_NODE $status" >>{self.checks}; exit $status', "--check-interval", "20ms")

    def register(self, *words, session_ms=None):
        return super().register(*words, session_ms=20000 * FACTOR)

    def await_checks(self, status, count=2):
        before = self.checks.read_text().count(f" {status}\n")
        wait_until(lambda: self.checks.read_text().count(f" {status}\n") >= before + count, "further checks")

    def test_the_znode_follows_the_check_and_the_command_keeps_running(self):
        for words in (("/g/n", "data"), ("/s", "--service", "shop")):
            keeper, pid = self.command(f"echo $ZKR_NODE; {LOOP}", *words, *self.check, "--no-wait")
            node = keeper.out().strip()
            for _ in range(2):
                self.await_checks(1)
                self.assertFalse(self.there(node))
                self.ready.touch()
                wait_until(lambda: self.there(node), "the registration")
                self.ready.unlink()
                wait_until(lambda: not self.there(node), "the withdrawal")
            self.assertTrue(alive(pid))
            self.assertIn(f"{node} 0\n", self.checks.read_text())
            self.assertIn("exited with status 1, so this process is not registered", keeper.err())
            keeper.send(signal.SIGTERM)
            self.assertEqual(keeper.wait(), 128 + signal.SIGTERM)

    def test_only_a_registered_process_survives_failed_checks(self):
        self.ready.touch()
        first = self.registered("/g/n", *self.check, "--check-failures", "1000000")
        second = self.register("/g/n", *self.check, "--check-failures", "1000000")
        self.await_checks(0, 10)
        self.ready.unlink()
        wait_until(lambda: "not registered" in second.err(), "the second to give up waiting")
        self.await_checks(1, 10)
        self.assertTrue(self.there())
        first.send(signal.SIGTERM)
        self.assertEqual(first.wait(), 0)
        self.await_checks(1, 5)
        self.assertFalse(self.there())
        second.send(signal.SIGTERM)
        self.assertEqual((second.wait(), second.out()), (110, ""))

    def test_a_check_that_fails_and_recovers_during_an_outage(self):
        self.ready.touch()
        keeper = self.registered("/g/n", *self.check, "--no-wait")
        self.server.send(signal.SIGSTOP)
        for _ in range(2):
            self.ready.unlink()
            self.await_checks(1, 5)
            self.ready.touch()
            self.await_checks(0)
        self.server.send(signal.SIGCONT)
        wait_until(lambda: keeper.out().endswith("\nregistered /g/n\n"), "the new registration")
        self.assertIn("unregistered /g/n\n", keeper.out())
        self.assertTrue(self.there())

    def test_a_rival_ends_the_command_as_without_a_check(self):
        self.registered("/g/n")
        for option, message in ((("--no-wait",), "held by session"), (("--timeout", f"{FACTOR}s"), "timed out")):
            keeper, pid = self.command(LOOP, "/g/n", *self.check, *option)
            self.ready.touch()
            self.assertEqual((keeper.wait(), alive(pid)), (110, False))
            self.assertIn(message, keeper.err())
            self.ready.unlink()

    def test_a_service_that_waits_for_a_rival_is_reported(self):
        self.ready.touch()
        for node, words in (("/g/n", ("/g/n",)), ("/s/shop/a", ("/s", "--service", "shop", "--id", "a"))):
            rival = self.registered(*words)
            keeper, pid = self.command(LOOP, *words, *self.check)
            wait_until(lambda: f"the znode {node} is held by session 0x" in keeper.err(), "the warning")
            rival.send(signal.SIGTERM)
            wait_until(lambda: f"zkr: registered {node}\n" in keeper.err(), "the registration")
            self.assertEqual((keeper.err().count("\n"), alive(pid)), (2, True))

    def test_the_command_gets_its_stop_signal_only_after_the_znode_is_gone(self):
        service = ("/s", "--service", "shop", "--id", "a")
        for node, number, words in (("/s/shop/a", signal.SIGTERM, service), ("/g/n", signal.SIGINT, ("/g/n", "--check", "true")),
                                    ("/s/shop/a", signal.SIGQUIT, (*service, "--stop-signal", "QUIT"))):
            keeper, _ = self.command(f"ulimit -c 0; trap 'echo signalled; {TOOL} get {node}; exit $?' {number}; {LOOP}", *words)
            wait_until(lambda: self.there(node), "the registration")
            keeper.send(number)
            self.assertEqual((keeper.wait(), keeper.out()), (1, "signalled\n"))
            self.assertIn("no_node", keeper.err())

    def test_a_stalled_server_delays_the_stop_signal_by_a_second(self):
        keeper, _ = self.command(f"trap 'echo signalled' TERM; {LOOP}", "/s", "--service", "shop", "--id", "a")
        wait_until(lambda: self.there("/s/shop/a"), "the registration")
        self.server.send(signal.SIGSTOP)
        wait_until(lambda: stopped(self.server.pid), "the server to stop")
        began = time.monotonic()
        keeper.send(signal.SIGTERM)
        wait_until(keeper.out, "the signal", limit=4)
        self.assertGreaterEqual(time.monotonic() - began, 1)
        self.server.send(signal.SIGCONT)
        wait_until(lambda: not self.there("/s/shop/a"), "the deletion")


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGQUIT):
        signal.signal(number, signal.SIG_DFL)  # The tool would inherit that a shell's & ignores them.
    unittest.main()
