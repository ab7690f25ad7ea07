#!/usr/bin/env python3
"""Runs the asio service of docs/client/asio.md. Usage: coroutine_election_test.py ZKR EXAMPLE"""

import contextlib
import re
import select
import socket
import socketserver
import sys
import threading
import unittest

from tool import FACTOR, SESSION_MS, TICK_MS, TOOL, signal, tool_test, wait_until

EXAMPLE = sys.argv.pop(1)
ELECTION = "/example-sender"
ENDED = "no longer leading\n"


class cuttable_relay(socketserver.ThreadingTCPServer):
    """Forwards connections to a server. While `is_cut` is set, it closes them instead, and counts the new ones."""

    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), self.handler)
        self.target = ("127.0.0.1", int(target.split(":")[1]))
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.is_cut = False
        self.rejected = 0

    class handler(socketserver.BaseRequestHandler):
        def handle(self):
            if self.server.is_cut:
                self.server.rejected += 1
                return
            with contextlib.suppress(OSError), socket.create_connection(self.server.target) as upstream:
                peer = {self.request: upstream, upstream: self.request}
                while not self.server.is_cut:
                    for source in select.select(list(peer), [], [], 0.01)[0]:
                        if not (data := source.recv(65536)):
                            return
                        peer[source].sendall(data)


def terms(service):
    """Returns the fencing token of each term in the output, and checks that a term ends before the next one begins."""
    tokens = []
    for term in service.out().rpartition("\n")[0].split(ENDED.strip()):
        found = {int(token) for token in re.findall(r"fencing token (\d+)", term)}
        assert len(found) <= 1, service.out()
        tokens += found
    return tokens


class service_test(tool_test):
    def leader(self, hosts=None):
        service = self.start(EXAMPLE, hosts or self.servers)
        wait_until(lambda: terms(service), "a leader")
        return service

    def waiter(self):
        service = self.start(EXAMPLE, self.servers)
        wait_until(lambda: self.candidates() == 2, "a second candidate")
        return service

    def candidates(self):
        return self.succeeds("ls", ELECTION).count("\n")

    def relay(self):
        relay = self.enterContext(cuttable_relay(self.servers))
        threading.Thread(target=relay.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(relay.shutdown)
        return relay

    def cut(self, relay):
        relay.is_cut = True
        wait_until(lambda: relay.rejected, "an attempt to reconnect")

    def check_succession(self, former, rival):
        """The znode is already gone when the process has exited, so the rival does not wait for a session's expiry."""
        self.assertEqual((former.wait(), self.candidates()), (0, 1))
        self.assertTrue(former.out().endswith(ENDED), former.out())
        wait_until(lambda: max(terms(rival), default=0) > terms(former)[-1], "the successor")


class running(service_test):
    def test_a_term_follows_the_setting_and_ignores_an_invalid_one(self):
        service = self.leader()
        self.succeeds("create", "/example-batch", "25")
        wait_until(lambda: "batch of 25," in service.out(), "the new setting")
        self.succeeds("set", "/example-batch", "many")
        batches = service.out().count("batch")
        wait_until(lambda: service.out().count("batch") >= batches + 2, "more work")
        self.succeeds("set", "/example-batch", "50")
        wait_until(lambda: "batch of 50," in service.out(), "the third setting")
        self.assertRegex(service.out(), r"^(batch of 10,.*\n)+(batch of 25,.*\n)+batch of 50,")
        self.assertEqual(len(terms(service)), 1)

    def test_a_failed_election_ends_the_service(self):
        self.succeeds("create", ELECTION)
        self.succeeds("acl", "set", ELECTION, "world:anyone:r")
        service = self.start(EXAMPLE, self.servers)
        self.assertEqual((service.wait(), service.out()), (1, ""))
        self.assertIn("no_auth", service.err())


class stopping(service_test):
    def test_a_leader_hands_over(self):
        service, rival = self.leader(), self.waiter()
        service.send(signal.SIGTERM)
        batches = service.out().count("batch")
        self.check_succession(service, rival)
        self.assertEqual(service.err(), "")
        self.assertLessEqual(service.out().count("batch"), batches + 2, "the work went on until stop_grace had passed")

    def test_a_waiter_leaves_the_queue(self):
        leader, service = self.leader(), self.waiter()
        service.send(signal.SIGTERM)
        self.assertEqual((service.wait(), service.out(), service.err(), self.candidates()), (0, "", "", 1))
        self.assertNotIn(ENDED, leader.out())

    def test_a_disconnected_leader_hands_over_after_a_short_outage(self):
        relay = self.relay()
        service, rival = self.leader(relay.address), self.waiter()
        self.cut(relay)
        service.send(signal.SIGTERM)
        wait_until(lambda: ENDED in service.out(), "the end of the term")
        relay.is_cut = False
        self.check_succession(service, rival)

    def test_a_disconnected_leader_exits_without_waiting_for_its_session_to_expire(self):
        relay = self.relay()
        service = self.leader(relay.address)
        self.cut(relay)
        service.send(signal.SIGTERM)
        self.assertEqual((service.wait(), self.candidates()), (0, 1))
        self.assertTrue(service.out().endswith(ENDED), service.out())


class losing(service_test):
    def setUp(self):
        """Replaces the usual server with one that shortens the example's session."""
        super().setUp()
        server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms",
                            "--max-session-timeout", f"{SESSION_MS}ms")
        self.servers = wait_until(lambda: re.search(r"listening on (\S+)\n", server.out()), "the server's address")[1]
        self.env = {"ZKR_SERVERS": self.servers}

    def test_the_work_ends_with_the_lease_and_the_service_campaigns_again(self):
        relay = self.relay()
        service, rival = self.leader(relay.address), self.waiter()
        self.cut(relay)
        wait_until(lambda: terms(rival), "the successor")
        self.assertTrue(service.out().endswith(ENDED), service.out())
        relay.is_cut = False
        wait_until(lambda: self.candidates() == 2, "the next campaign")
        rival.send(signal.SIGTERM)
        self.check_succession(rival, service)
        self.assertEqual(len(terms(service)), 2)


if __name__ == "__main__":
    unittest.main()
