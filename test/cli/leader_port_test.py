#!/usr/bin/env python3
"""Tests `zkr elect --http` and `zkr doctor --failover`. Usage: leader_port_test.py ZKR"""

import json
import select
import signal
import socket
import unittest

from servers import reserve_port
from tool import FACTOR, SESSION_MS, TOOL, stopped, tool_test, wait_until


def send(port, path, method="GET"):
    connection = socket.create_connection(("127.0.0.1", port), 20 * FACTOR)
    connection.sendall(f"{method} {path} HTTP/1.0\r\n\r\n".encode())
    return connection


def reply(connection):
    with connection:
        return int(connection.recv(1000).split()[1])


def status(*request):
    try:
        return reply(send(*request))
    except ConnectionRefusedError:
        return None


class leader_port(tool_test):
    def candidate_with_port(self, *words, until=("/ready", 200)):
        port = reserve_port()
        process = self.start(TOOL, "--session-timeout", f"{SESSION_MS}ms", "elect", "--events", "--http", f"127.0.0.1:{port}", *words, env=self.env)
        wait_until(lambda: status(port, until[0]) == until[1], until)
        return process, port

    def pair(self, *words):
        return *self.candidate_with_port(*words, until=("/leader", 200)), *self.candidate_with_port(*words)

    def test_every_method_and_kind_of_election(self):
        for words in (["/queue"], ["/claim", "--claim"], ["/ranked", "--priority", "1"], ["/command", "--", "sleep", "600"]):
            leader, first, _, second = self.pair(*words)
            for method in ("GET", "HEAD", "OPTIONS"):
                found = [status(port, path, method) for port in (first, second) for path in ("/leader", "/ready", "/")]
                self.assertEqual(found, [200, 200, 404, 503, 200, 404], (words, method))
            self.assertEqual(status(first, "/leader", "POST"), 405)
            leader.send(signal.SIGTERM)
            wait_until(lambda: status(second, "/leader") == 200, "the successor")

    def test_a_paused_leader_does_not_claim_to_lead_when_it_wakes(self):
        leader, first, _, second = self.pair("/e")
        leader.send(signal.SIGSTOP)
        wait_until(lambda: stopped(leader.pid), "the pause")
        waiting = [send(first, "/leader") for _ in range(50)]
        wait_until(lambda: status(second, "/leader") == 200, "the successor")
        leader.send(signal.SIGCONT)
        self.assertEqual({reply(one) for one in waiting}, {503})

    def test_silent_callers_do_not_delay_the_election(self):
        leader, first, successor, second = self.pair("/e")
        for port in (first, second) * 100:
            self.enterContext(socket.create_connection(("127.0.0.1", port)))
        leader.send(signal.SIGTERM)
        self.assertEqual(leader.wait(), 0)
        wait_until(lambda: successor.events("granted"), "the successor")

    def test_idle_connections_do_not_delay_a_check(self):
        _, port = self.candidate_with_port("/e", until=("/leader", 200))
        idle = [self.enterContext(socket.create_connection(("127.0.0.1", port))) for _ in range(32)]
        self.assertEqual(status(port, "/leader"), 200)
        self.assertEqual(select.select(idle, [], [], 0)[0], [], "the check has waited until an idle connection was closed")

    def test_readiness_needs_the_check_and_a_server(self):
        _, port = self.candidate_with_port("/e", "--check", f"test -e {self.folder}/up", "--check-interval", "50ms", until=("/ready", 503))
        (self.folder / "up").touch()
        wait_until(lambda: status(port, "/ready") == status(port, "/leader") == 200, "the leadership")
        self.server.send(signal.SIGSTOP)
        wait_until(lambda: status(port, "/ready") == status(port, "/leader") == 503, "the loss")

    def test_unusable_addresses(self):
        for address in ("8008", ":8008", "127.0.0.1:0", "127.0.0.1:65536", "::1:8008", "127.0.0.1"):
            self.fails(2, "HOST:PORT", "elect", "/e", "--http", address)
        self.fails(1, "in use", "elect", "/e", "--http", self.servers)

    def test_elect_reports_another_session_timeout(self):
        self.assertIn(b"instead of 1h", self.zkr("--session-timeout", "1h", "elect", "/e", "--", "true").stderr)

    def test_doctor_advises_a_time_for_takeovers(self):
        found = json.loads(self.succeeds("doctor", "--failover", "--json"))["failover"]
        self.assertGreater(found["write_ms"], 0)
        self.assertAlmostEqual(found["takeover_after_ms"], max(2000, 20 * found["write_ms"] + 500), delta=500)


if __name__ == "__main__":
    unittest.main()
