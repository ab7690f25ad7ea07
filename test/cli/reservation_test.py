#!/usr/bin/env python3
"""Tests of `zkr reserve`, `zkr lock --reserved` and `zkr release`, and of the other commands beside a reservation."""

import json
import signal
import unittest

from servers import reserve_port
from tool import TOOL, tool_test, wait_until

ANN = {"ZKR_AUTH": "digest:ann:secret"}


class reservations(tool_test):
    def reserve(self, path, limit="never", owner="run", **more):
        return int(self.succeeds("reserve", path, owner, "--idle-limit", limit, **more))

    def who(self, path):
        return json.loads(self.succeeds("who", path, "--json"))

    def queue_up(self, verb, path, *words):
        before = len(self.who(path)["contenders"])
        waiter = self.elect(path, *words, verb=verb)
        wait_until(lambda: len(self.who(path)["contenders"]) > before, "the waiter to join")
        return waiter

    def holder(self, path, *options):
        """Its command keeps a file locked, so that `exclusive()` fails while that command is alive."""
        holder = self.elect(path, *options, "--", "flock", self.folder / "busy", "sh", "-c", "echo in; exec sleep 600", verb="lock")
        wait_until(holder.out, "the command to start")
        return holder

    def exclusive(self):
        return ["--", "flock", "-n", self.folder / "busy", "printenv", "ZKR_FENCING_TOKEN"]

    def is_free(self, path):
        return self.zkr("lock", "-n", path, "--", "true").returncode == 0

    def test_steps_share_the_token_and_others_wait_until_the_release(self):
        token = self.reserve("/l", "1h")
        for words in (["lock", "-n", "/l", "true"], ["lock", "-n", "-s", "/l", "true"], ["reserve", "-n", "/l", "b", "--idle-limit", "1h"]):
            self.assertEqual(self.zkr(*words).returncode, 110, words)
        self.fails(7, "timed out after 100ms", "reserve", "-w", "0.1", "-E", "7", "/l", "b", "--idle-limit", "1h")
        waiter = self.queue_up("lock", "/l", *self.exclusive())
        self.assertEqual(int(self.succeeds("lock", "/l", "--reserved", "run", *self.exclusive())), token)
        self.assertEqual(self.reserve("/l", "30m"), token)
        self.fails(1, "shorter idle limit of 3600s", "reserve", "/l", "run", "--idle-limit", "never")
        self.fails(111, 'not reserved for "b"', "lock", "/l", "--reserved", "b", "echo", "ran")
        self.fails(111, 'not reserved for "b"', "release", "/l", "b")
        self.assertEqual(waiter.out(), "")
        self.assertEqual(self.succeeds("release", "/l", "run"), "")
        self.assertEqual(waiter.wait(), 0)
        self.assertGreater(int(waiter.out()), token)
        self.fails(111, "not reserved", "release", "/l", "run")

    def test_a_running_step_holds_back_other_steps_and_the_release(self):
        self.reserve("/l")
        self.fails(1, "would wait for itself", "lock", "/l", "--reserved", "run", "--", TOOL, "lock", "/m", "--", TOOL, "release", "/l", "run")
        step = self.holder("/l", "--reserved", "run")
        self.assertEqual(self.zkr("lock", "-n", "/l", "--reserved", "run", "true").returncode, 110)
        self.fails(1, "a step may still be running", "--timeout", "1s", "release", "/l", "run")
        step.send(signal.SIGKILL)
        self.succeeds("lock", "/l", "--reserved", "run", *self.exclusive())
        self.assertFalse(self.is_free("/l"))

    def test_steps_have_increasing_numbers_and_other_locks_have_zero(self):
        self.reserve("/l")
        step = ("lock", "/l", "--reserved", "run", "--")
        first, second = (int(self.succeeds(*step, "printenv", "ZKR_STEP")) for _ in range(2))
        self.assertTrue(0 < first < second)
        self.assertEqual(self.succeeds(*step, TOOL, "lock", "/m", "printenv", "ZKR_STEP"), "0\n")

    def nested(self, outer, inner):
        return [*outer.split(), "--", TOOL, *inner.split()]

    def test_a_call_that_would_wait_for_itself_is_refused(self):
        self.reserve("/r")
        step = "lock /r --reserved run"
        for outer, inner in ((step, "lock /r true"), (step, "lock /r -s true"), (step, f"{step} true"), (step, "reserve /r b --idle-limit 1h"),
                             ("lock /l", "lock /l true"), ("lock /l", "lock /l -s true"), ("lock /l -s", "lock /l true"),
                             ("lock /l", "reserve /l run --idle-limit 1h"), ("lock /l", "elect /l -- true"), ("elect /l", "lock /l true"),
                             ("lock /j --once-per 1h", "--timeout 1h cron /j @daily -- true"),
                             ("lock /s --permits 2", f"lock /s --permits 2 -- {TOOL} lock /s --permits 2 true"),
                             ("lock /app/l", f"--servers {self.servers}/app lock /l true")):
            self.fails(1, "would wait for itself", *self.nested(outer, inner))
        self.fails(110, "would wait for itself", *self.nested("lock /l", "lock /l -w 1h true"))

    def test_a_nested_call_that_can_end_runs(self):
        self.reserve("/r")
        self.succeeds("create", "/app")
        for outer, inner in (("lock /l -s", "lock /l -s true"), ("lock /s --permits 2", "lock /s --permits 2 true"),
                             ("lock /r --reserved run", "reserve /r run --idle-limit 1h"), ("lock /l", "lock /l/below true"),
                             ("lock /l", f"--servers {self.servers}/app lock /l true")):
            self.succeeds(*self.nested(outer, inner))
        self.succeeds("lock", "/l", "true", env={"ZKR_NODE": self.succeeds("lock", "/l", "printenv", "ZKR_NODE").strip()})

    def test_a_shared_lock_inside_itself_does_not_wait_for_a_writer(self):
        for number, (options, status) in enumerate((("", 1), ("-w 1h", 110), ("-w 1", 110))):
            path, go = f"/l{number}", self.folder / f"go{number}"
            script = f'echo in; until [ -e {go} ]; do sleep 0.05; done; "$0" lock {path} -s {options} echo ran'
            outer = self.elect(path, "-s", "--", "sh", "-c", script, TOOL, verb="lock")
            wait_until(outer.out, "the command to start")
            writer = self.queue_up("lock", path, "true")
            go.touch()
            self.assertEqual((outer.wait(), outer.out(), writer.wait()), (status, "in\n", 0))
            self.assertIn("would wait for itself, because a writer is waiting", outer.err())

    def test_a_shared_lock_inside_another_shared_lock_waits_for_a_writer(self):
        writer = self.holder("/m")
        outer = self.elect("/l", "-s", "--", TOOL, "lock", "/m", "-s", "true", verb="lock")
        wait_until(lambda: len(self.who("/m")["contenders"]) == 2, "the inner call to join")
        writer.send(signal.SIGTERM)
        self.assertEqual(outer.wait(), 0)

    def test_release_names_a_call_that_still_waits(self):
        self.holder("/l")
        waiter = self.queue_up("reserve", "/l", "run", "--idle-limit", "never")
        session = self.fails(1, '"run" is still waiting', "release", "/l", "run").split("session ")[1].split(",")[0]
        self.assertIn(session, self.succeeds("who", "/l"))
        waiter.send(signal.SIGTERM)
        self.assertEqual(waiter.wait(), 110)
        self.fails(111, "not reserved", "release", "/l", "run")

    def test_release_waits_for_a_server(self):
        port = str(reserve_port())
        release = self.start(TOOL, "--servers", f"127.0.0.1:{port}", "release", "/l", "run")
        wait_until(lambda: "still waiting" in release.err(), "the message")
        self.start(TOOL, "server", "--port", port)
        self.assertEqual(release.wait(), 111)

    def test_a_waiter_that_is_stopped_or_killed_leaves_nothing(self):
        self.holder("/l")
        for number, status in ((signal.SIGTERM, 110), (signal.SIGKILL, -signal.SIGKILL)):
            waiter = self.queue_up("reserve", "/l", "run", "--idle-limit", "never")
            self.assertEqual([one["state"] for one in self.who("/l")["contenders"]], ["holds", "waits"])
            waiter.send(number)
            self.assertEqual((waiter.wait(), waiter.out()), (status, ""))
            wait_until(lambda: len(self.succeeds("ls", "/l").split()) == 1, "its znodes to go")

    def test_overview_warns_of_an_overdue_reservation_and_a_try_lock_takes_it(self):
        self.reserve("/l", "1s")
        wait_until(lambda: b"idle_reservation" in self.zkr("overview", "--json").stdout, "the warning")
        tried = wait_until(lambda: (run := self.zkr("lock", "-n", "/l", "true")).returncode == 0 and run, "the lock")
        self.assertIn(b'ended the reservation of "run"', tried.stderr)
        self.fails(111, "idle for too long", "lock", "/l", "--reserved", "run", "true")

    def test_who_and_overview_show_one_healthy_lock_with_its_step(self):
        token = self.reserve("/l", "30m")
        self.holder("/l", "--reserved", "run", "--id", "migrate")
        self.queue_up("reserve", "/l", "next", "--idle-limit", "never")
        shown = self.who("/l")
        self.assertEqual([one["data"] for one in shown["contenders"]], ["run", "next"])
        self.assertEqual(shown["reservation"]["idle_limit_ms"], 1_800_000)
        self.assertEqual([one["fencing_token"] for one in (shown["contenders"][0], *shown["reservation"]["steps"])], [token, token])
        self.assertRegex(self.succeeds("who", "/l"), r"reserved, idle limit: 30m\nrunning step: migrate .*\nmutex: 1 holds, 1 waits\n$")
        self.assertRegex(self.succeeds("overview"), r"\nok +lock +/l +run has reserved it for \w+, a step is running, 1 waiting\n+1 recipe,")

    def test_break_stops_the_step_before_the_waiter_runs(self):
        for has_step in (True, False):
            self.reserve("/l")
            step = has_step and self.holder("/l", "--reserved", "run")
            waiter = self.queue_up("lock", "/l", *self.exclusive())
            self.assertEqual(self.zkr("break", "/l").returncode, 0)
            self.assertEqual((step.wait() if step else 111, waiter.wait()), (111, 0))

    def test_rm_disturbs_neither_the_step_nor_the_waiter(self):
        self.reserve("/app/l")
        step = self.holder("/app/l", "--reserved", "run")
        waiter = self.queue_up("lock", "/app/l", "echo", "ran")
        self.fails(1, "zkr release /app/l run", "rm", "-r", "/app")
        self.assertEqual((step.running(), waiter.out(), len(self.who("/app/l")["contenders"])), (True, "", 2))

    def test_rm_leaves_a_reservation_that_a_waiter_makes_meanwhile(self):
        holder = self.holder("/app/l")
        waiter = self.queue_up("reserve", "/app/l", "run", "--idle-limit", "never")
        removal = self.zkr("rm", "-r", "/app")
        self.assertEqual(holder.wait(), 111)
        # The waiter may also have been asked to give up before it has made the reservation.
        if removal.returncode != 0:
            self.assertIn(b"zkr release", removal.stderr)
        if waiter.wait() == 0:
            self.succeeds("release", "/app/l", "run")

    def test_rm_in_a_step_refuses_to_let_a_waiter_in(self):
        self.reserve("/app/l")
        waiter = self.queue_up("lock", "/app/l", "echo", "ran")
        for words in ("rm", "-r", "/app"), ("break", "/app/l"):
            removal = self.zkr("lock", "/app/l", "--reserved", "run", "--", TOOL, *words)
            self.assertEqual((removal.returncode, waiter.out()), (1, ""), words)
            self.assertIn(b"at the same time; run the command outside the", removal.stderr)
        self.succeeds("release", "/app/l", "run")

    def test_a_second_call_of_the_owner_does_not_wait_behind_another_run(self):
        holder = self.holder("/app/l")
        calls = []
        for run in "one", "two", "one":
            calls.append(self.start(TOOL, "reserve", "/app/l", run, "--idle-limit", "never", env=self.env))
            wait_until(lambda: len(self.succeeds("ls", "/app/l").split()) == 1 + 3 * len(calls), "the call to queue")
        holder.send(signal.SIGTERM)
        self.assertEqual((calls[0].wait(), calls[2].wait(), calls[2].out(), calls[1].running()), (0, 0, calls[0].out(), True))

    def test_a_copy_is_not_reserved_and_a_mirror_keeps_its_own_reservation(self):
        self.reserve("/app/l")
        self.holder("/app/l", "--reserved", "run")
        self.assertIn("left out 2 ephemeral", self.zkr("cp", "/app", "/copy").stdout.decode())
        self.assertEqual(self.zkr("mirror", "/app", "/mirror").returncode, 1)
        exported = self.succeeds("export", "/app")
        self.assertEqual(exported.count('"kind":"ephemeral"'), 2)
        as_earlier_release = exported.replace('"kind":"ephemeral"', '"kind":"persistent"', 1)
        self.assertEqual(self.zkr("import", "-", "--under", "/imported", data=as_earlier_release.encode()).returncode, 0)
        for path in ("/copy/l", "/mirror/l", "/imported/app/l"):
            self.assertEqual(self.succeeds("ls", path), "", path)
        self.reserve("/mirror/l", owner="own")
        self.assertEqual(self.zkr("mirror", "/app", "/mirror").stdout, b"created 0 nodes\n")
        self.fails(1, "is a reservation", "mv", "/mirror", "/moved")
        self.succeeds("release", "/mirror/l", "own")

    def test_a_reservation_inherits_the_acl_of_its_lock(self):
        self.succeeds("create", "/private", "--acl", "auth::cdrwa", env=ANN)
        self.reserve("/private/l", env=ANN)
        for words in (["release", "/private/l", "run"], ["lock", "/private/l", "--reserved", "run", "true"]):
            self.fails(1, "no_auth", *words)
        name = self.succeeds("ls", "/private/l", env=ANN).strip()
        self.fails(1, "no_auth", "get", f"/private/l/{name}")
        self.succeeds("lock", "/private/l", "--reserved", "run", "true", env=ANN)
        self.succeeds("release", "/private/l", "run", env=ANN)

    def test_a_semaphore_and_a_reservation_refuse_each_other(self):
        self.reserve("/l")
        self.fails(1, "it belongs to a lock", "lock", "/l", "--permits", "2", "true")
        self.holder("/s", "--permits", "2")
        self.fails(1, "it belongs to a semaphore", "reserve", "/s", "run", "--idle-limit", "never")

    def test_reserve_takes_the_options_for_patterns_and_paths(self):
        server = self.start(TOOL, "server", "--port", "0", "--container-check-interval", "50ms")
        self.env["ZKR_SERVERS"] = wait_until(server.out, "the address").split()[-1]
        self.succeeds("reserve", "/app/l", "run", "--idle-limit", "1h", "--own-pattern", "__lock__", "--temporary-path")
        self.assertRegex(self.succeeds("ls", "/app/l"), r"-3600-lock-as-__lock__0{10}\n$")
        self.succeeds("lock", "/app/l", "--reserved", "run", "true")
        self.succeeds("release", "/app/l", "run")
        wait_until(lambda: self.succeeds("ls", "/app") == "", "the server to delete the container")
        self.succeeds("create", "-p", "/app/l/turn-", "--mode", "sequential")
        self.assertEqual(self.zkr("reserve", "-n", "/app/l", "run", "--idle-limit", "1h", "--extra-pattern", "turn-").returncode, 110)

    def test_usage_errors(self):
        for words in (["reserve", "/l", "run"], ["reserve", "/l", "run", "--idle-limit", "0s"], ["reserve", "/l", "", "--idle-limit", "1h"],
                      ["reserve", "/", "run", "--idle-limit", "1h"], ["release", "/l", ""], ["lock", "/l", "--reserved", "", "true"],
                      *(["lock", "/l", "--reserved", "run", *more, "true"] for more in (["-s"], ["--permits", "2"], ["--once-per", "1h"]))):
            self.assertEqual(self.zkr(*words).returncode, 2, words)


if __name__ == "__main__":
    unittest.main()
