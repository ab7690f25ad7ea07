#!/usr/bin/env python3
"""Ends a term in every way, with and without a COMMAND, and reads what zkr says about it. Usage: term_causes_test.py ZKR"""

import unittest

from node_requests import delete_unasked
from tool import LONG_SESSION_MS, SESSION_MS, signal, tool_test, wait_until

SERVICE = ("--", "sleep", "1000")


class term_causes(tool_test):
    def leaders(self, *options, session_ms=LONG_SESSION_MS):
        """Returns a leader without a COMMAND, one with, and one that restarts it. Each has its own election."""
        found = {path: self.elect(path, "--events", *options, *words, session_ms=session_ms)
                 for path, words in (("/plain", ()), ("/once", SERVICE), ("/again", ("--restart", *SERVICE)))}
        wait_until(lambda: all(one.events("granted") for one in found.values()), "the leaders")
        return found

    def assert_ends(self, leaders, cause, text):
        for path, one in leaders.items():
            self.assertEqual(wait_until(lambda: one.events("ended"), path)[0]["cause"], cause, (path, one.err()))
            line = wait_until(lambda: [line for line in one.err().splitlines() if f"the leadership of {path} was" in line], "the line")[0]
            self.assertRegex(line, text)
            self.assertEqual("so the command was terminated" in line, path != "/plain")

    def test_a_paused_process_does_not_blame_the_server(self):
        leaders = self.leaders(session_ms=SESSION_MS)
        verbose = self.elect("/verbose", "--events", "--verbose")
        wait_until(lambda: verbose.events("granted"), "the verbose leader")
        for one in (verbose, *leaders.values()):
            one.send(signal.SIGSTOP)
        wait_until(lambda: not any(self.zkr("ls", path).stdout for path in ("/verbose", *leaders)), "the sessions to expire")
        for one in (verbose, *leaders.values()):
            one.send(signal.SIGCONT)
        wait_until(lambda: len(verbose.events("granted")) == 2, "a new session")
        self.assertNotIn("stopped responding", verbose.err())
        self.assert_ends(leaders, "paused", r"because this process was paused for \d")
        self.assertNotIn("server", "".join(one.err() for one in leaders.values()))

    def test_a_stalled_server(self):
        leaders = self.leaders(session_ms=2 * SESSION_MS)
        self.server.send(signal.SIGSTOP)
        wait_until(lambda: all(one.events("ended") for one in leaders.values()), "the leases to run low")
        self.server.send(signal.SIGCONT)
        self.assert_ends(leaders, "server", "because (no server answered|the server was too slow)")

    def test_a_deleted_znode(self):
        leaders = self.leaders(session_ms=2 * SESSION_MS)
        for path in leaders:
            delete_unasked(self.servers, f"{path}/{self.succeeds('ls', path).strip()}")
        self.assert_ends(leaders, "taken_away", "its znode was deleted")

    def test_a_failed_check(self):
        leaders = self.leaders("--check", f"test ! -e {self.folder}/broken", "--check-interval", "50ms")
        (self.folder / "broken").touch()
        self.assert_ends(leaders, "health_check", "the health check failed")

    def test_a_handoff(self):
        leaders = self.leaders()
        for path in leaders:
            self.elect(path, "--priority", "1", "--failback", "100ms", session_ms=LONG_SESSION_MS)
        self.assert_ends(leaders, "handoff", "handed off")

    def test_an_expected_end_has_its_line_only_with_verbose(self):
        for one in self.leaders().values():
            one.send(signal.SIGTERM)
            one.wait()
            self.assertEqual((one.events()[-1]["cause"], one.err()), ("signal", ""))
        for cause, text, words in (("finished", "the command has exited", ("--", "true")),
                                   ("time_limit", "time limit", ("--once-per", "1h", "--time-limit", "200ms", *SERVICE)),
                                   ("error", "an error", ("-c", "kill -KILL $PPID; sleep 1000"))):
            one = self.elect(f"/{cause}", "--events", "--verbose", *words, verb="lock", session_ms=LONG_SESSION_MS)
            one.wait()
            self.assertEqual(one.events()[-1]["cause"], cause)
            self.assertRegex(one.err(), f"zkr: the lock on /{cause} was .*{text}")

    def test_the_stop_signal_stops_the_tool_although_the_check_fails_during_the_shutdown(self):
        for name in ("QUIT", "HUP", "usr1"):
            up, checks = self.folder / name, self.folder / f"{name}-checks"
            service = f"trap 'rm -f {up}; sleep 0.5; exit 7' {name.upper()}; touch {up} {checks}; while :; do sleep 0.02; done"
            one = self.elect(f"/{name}", "--events", "--restart", "--stop-signal", name, "--check-interval", "20ms", "--check-failures", "1",
                             "--check", f'[ -z "$ZKR_FENCING_TOKEN" ] || [ ! -e {checks} ] || [ -e {up} ]', "--",
                             "sh", "-c", "ulimit -c 0; " + service, session_ms=LONG_SESSION_MS)
            wait_until(checks.exists, "the service")
            one.send(signal.Signals["SIG" + name.upper()])
            self.assertEqual((one.wait(), [event["cause"] for event in one.events("ended")]), (7, ["signal"]), name)


if __name__ == "__main__":
    for number in (signal.SIGHUP, signal.SIGQUIT):
        signal.signal(number, signal.SIG_DFL)  # The tool would inherit that nohup or a shell's & ignores them.
    unittest.main()
