#!/usr/bin/env python3
"""The tool beside another lock protocol: refusals, patterns and persistent paths. Usage: patterns_test.py ZKR"""

import json
import unittest

from contenders_test import contenders_test
from node_requests import create, delete_unasked
from servers import ask
from tool import TOOL, signal, wait_until

MODES = (("lock",), ("elect",), ("lock", "--shared"), ("lock", "--once-per", "1h"), ("cron", "@every 1s"))
PERSISTENT_SEQUENTIAL = 2
CLOSE_SESSION = -11


class patterns(contenders_test):
    def hold(self, mode, path, *options):
        return self.elect(path, *mode[1:], *options, "--", "sh", "-c", "echo ran; exec sleep infinity", verb=mode[0], session_ms=20000)

    def findings(self, path):
        return [code for one in json.loads(self.zkr("overview", "--json", path).stdout)["recipes"] for code in one["findings"]]

    def test_an_earlier_stranger_is_refused_with_the_pattern_that_waits_for_it(self):
        names = (("LOCKNODE", "LOCKNODE"), ("lock_request", "lock_request"), ("_c_12-9af-n_", "n_"), ("x-7205-", "-"), ("3fa__mine__", "__mine__"))
        for number, (mode, (name, pattern)) in enumerate(zip(MODES, names)):
            with self.subTest(mode):
                path = f"/l{number}"
                self.succeeds("create", path)
                strangers = self.create_all(self.session(), [f"{path}/{name}"] * 2)
                unaware = self.hold(mode, path)
                self.assertEqual((unaware.wait(), unaware.out()), (1, ""))
                self.assertRegex(unaware.err(), rf"^zkr: cannot use [^\n]*{path}/{name}\d+ [^\n]*--extra-pattern {pattern} [^\n]*\n$")
                contender, = self.create_all(self.session(), [f"{path}/_c_0-lock-"])
                self.assertIn("foreign_contender", self.findings(path))
                self.assertIn(f"--extra-pattern {pattern} ", self.zkr("overview", path).stdout.decode())
                delete_unasked(self.servers, contender)
                aware = self.hold(mode, path, "--extra-pattern", "other", "--extra-pattern", pattern)
                wait_until(lambda: f"{path}/{name}" in ask(int(self.servers.split(":")[1]), "wchp"), "zkr to wait")
                self.assertEqual(aware.out(), "")
                for one in strangers:
                    delete_unasked(self.servers, one)
                wait_until(aware.out, "the command")
                # On a slow machine, cron misses firings while it waits.
                self.assertEqual([line for line in aware.err().splitlines() if "warning" in line and "the firing" not in line], [])

    def test_an_observer_names_the_pattern_of_a_stranger(self):
        self.succeeds("create", "/e")
        self.create_all(self.session(), ["/e/primary_"])
        unaware = self.zkr("elect", "/e", "--observe", "--once")
        self.assertEqual((unaware.returncode, unaware.stdout), (0, b"nobody leads\n"))
        self.assertRegex(unaware.stderr.decode(), r"^zkr: warning: [^\n]*/e/primary_\d+ [^\n]*--extra-pattern primary_ [^\n]*\n$")
        self.assertIn("host-1 leads", self.succeeds("elect", "/e", "--observe", "--once", "--extra-pattern", "primary_"))

    def test_a_lock_and_a_semaphore_do_not_run_beside_each_other(self):
        permit = ("lock", "--permits", "1")
        pairs = [(permit, mode) for mode in MODES] + [(mode, permit) for mode in MODES[:3]]
        for number, (first, second) in enumerate(pairs):
            with self.subTest(first=first, second=second):
                holder = self.hold(first, f"/l{number}")
                wait_until(holder.out, "the holder")
                rival = self.hold(second, f"/l{number}")
                self.assertEqual((rival.wait(), rival.out()), (1, ""))
                self.assertIn("use the same recipe in all processes", rival.err())
                holder.send(signal.SIGTERM)
                holder.wait()
                wait_until(self.hold(second, f"/l{number}").out, "the command, once the other kind is gone")

    def test_a_semaphore_does_not_run_beside_a_stranger(self):
        self.succeeds("create", "/s")
        self.create_all(self.session(), ["/s/LOCKNODE"])
        self.fails(1, "/s/LOCKNODE", "lock", "/s", "--permits", "2", "--", "echo", "ran")

    def test_a_lock_may_have_a_nested_lock_with_the_name_leases(self):
        self.succeeds("lock", "/l/leases", "--", TOOL, "lock", "/l", "--", "true")

    def test_other_children_are_not_reported(self):
        session = self.session()
        self.succeeds("create", "-p", "/l/nested")
        self.create_all(session, ["/l/item-"], flags=PERSISTENT_SEQUENTIAL)
        self.create_all(session, ["/l/3fa__rlock__"])
        holder = self.hold(("lock", "--shared"), "/l")
        wait_until(holder.out, "the command")
        self.create_all(session, ["/l/later-"])
        self.assertEqual((holder.err(), self.findings("/l")), ("", []))

    def test_the_other_commands_need_no_pattern(self):
        self.succeeds("create", "/e")
        stranger, = self.create_all(self.session(), ["/e/primary_"])

        def queue():
            return [one["data"] for one in json.loads(self.succeeds("who", "/e", "--json"))["contenders"]]

        candidates = {}
        for name in "ab":
            candidates[name] = self.elect("/e", "--id", name, "--own-pattern", "primary_", "--events", session_ms=6000)
            wait_until(lambda: name in queue(), "the candidate")
        self.assertEqual((queue(), self.findings("/e"), candidates["a"].events("granted")), (["host-1", "a", "b"], [], []))
        self.fails(1, "host-1", "handoff", "/e", "--to", "a")  # The stranger leads.
        self.assertIn("host-1 leads", self.succeeds("elect", "/e", "--observe", "--once"))
        delete_unasked(self.servers, stranger)
        wait_until(lambda: candidates["a"].events("granted"), "the leader")
        self.assertEqual(self.zkr("lock", "/e", "--try", "--", "true").returncode, 110)
        self.assertIn("b leads", self.succeeds("handoff", "/e"))
        self.assertEqual(self.zkr("break", "/e").returncode, 0)
        wait_until(lambda: len(candidates["a"].events("granted")) == 2, "the next leader")

    def test_paths_stay_unless_they_are_temporary(self):
        server = self.start(TOOL, "server", "--port", "0", "--container-check-interval", "50ms")
        self.env["ZKR_SERVERS"] = wait_until(server.out, "the address").split()[-1]
        self.succeeds("register", "/register/stays/a", "--", "true")
        for number, (verb, *options) in enumerate((("lock",), ("lock", "--shared"), ("lock", "--permits", "2"), ("elect",))):
            self.succeeds(verb, f"/{number}/stays", *options, "--", "true")
            self.succeeds(verb, f"/{number}/parent/goes", *options, "--temporary-path", "--", "true")
            wait_until(lambda: self.succeeds("ls", f"/{number}/parent") == "", "the server to delete the container")
        for number in range(4):
            self.assertCountEqual(self.succeeds("ls", f"/{number}").split(), ["stays", "parent"])
        self.assertEqual(self.succeeds("ls", "/register").split(), ["stays"])

    def test_doctor_warns_of_very_many_unused_paths(self):
        session = self.session()

        def leave_paths(numbers):
            session.call_all([create(f"/app/orders/{one}", "") for one in numbers])
            owner = self.session()
            self.create_all(owner, [f"/app/orders/{one}/lock-" for one in numbers])
            owner.call_all([(CLOSE_SESSION, b"")])

        self.succeeds("create", "-p", "/app/orders")
        leave_paths(range(999))
        self.assertEqual(self.doctor("/").get("warnings", []), [])
        leave_paths([999])
        warning, = self.doctor("/")["warnings"]
        self.assertEqual(warning["about"], "/app/orders")
        self.assertIn("--temporary-path", warning["advice"])

    def test_the_first_call_on_a_path_warns_if_very_many_stay_beside_it(self):
        def warnings(*words):
            run = self.zkr(*words, "--", "true")
            self.assertEqual(run.returncode, 0, run.stderr)
            return run.stderr.decode()

        self.succeeds("create", "/orders")
        self.session().call_all([create(f"/orders/{one}", "") for one in range(998)])
        self.assertEqual(warnings("lock", "/orders/998"), "")
        kinds = (("lock", "/orders/a"), ("lock", "/orders/b/lock"), ("lock", "/orders/c", "--permits", "2"), ("elect", "/orders/d"),
                 ("lock", "/orders/e/lock", "--temporary-path"))
        for count, words in enumerate(kinds, 1000):
            self.assertRegex(warnings(*words), f"^zkr: warning: {words[1][:9]} is one of {count} znodes in /orders, .* --temporary-path\n$")
            self.assertEqual(warnings(*words), "")
        self.assertEqual(warnings("lock", "/orders/b/other"), "")
        self.assertEqual(warnings("lock", "/orders/g", "--temporary-path"), "")
        self.succeeds("set", "/orders/1", "an application's own znode")
        self.assertEqual(warnings("lock", "/orders/1/lock"), "")
        self.succeeds("reserve", "/orders/h", "run", "--idle-limit", "1h", "--temporary-path")
        self.assertEqual(warnings("lock", "/orders/h", "--reserved", "run"), "")

    def test_the_name_of_a_client_is_no_pattern(self):
        for verb, option, name, pattern in (("lock", "--own-pattern", "kazoo", "__lock__"), ("elect", "--extra-pattern", "Curator", "latch-")):
            run = self.zkr(verb, f"/{verb}", option, name, "--", "true")
            self.assertEqual(run.returncode, 2)
            self.assertRegex(run.stderr.decode(), f"^zkr: {option} .*'{name}'.*{pattern}.*\n$")

    def test_an_exclusive_lock_cannot_have_several_permits(self):
        self.fails(2, "--exclusive allows one holder", "lock", "/l", "-x", "--permits", "2", "--", "echo", "ran")

    def test_unusable_patterns_are_usage_errors(self):
        for verb, *words in (("lock", "n0"), ("elect", "a/b"), ("lock", "n_", "--shared"), ("lock", "n_", "--permits", "2"), ("elect", "n_", "--claim")):
            self.fails(2, "--own-pattern", verb, "/l", "--own-pattern", *words, "--", "true")


if __name__ == "__main__":
    unittest.main()
