#!/usr/bin/env python3
"""What `zkr doctor` and `zkr who` report about contenders and sequence counters. Usage: contenders_test.py ZKR [CLASS]"""

import contextlib
import json
import select
import shlex
import socket
import socketserver
import threading
import unittest
import urllib.request

from durable import connection
from node_requests import create, delete_unasked
from operators_test import operators_test, srvr
from tool import FACTOR, TOOL, wait_until

LAST_NUMBER = 2**31 - 1
EPHEMERAL, EPHEMERAL_SEQUENTIAL = 1, 3


def protected(number, marker):
    return f"_c_{number:08x}-89ab-cdef-0123-456789abcdef-{marker}"


class relay(socketserver.ThreadingTCPServer):
    """Forwards connections to a real server, but answers some four-letter commands itself."""

    daemon_threads = True

    def __init__(self, target, replies):
        host, port = target.rsplit(":", 1)
        self.target = (host, int(port))
        self.replies = replies
        super().__init__(("127.0.0.1", 0), self.Handler)

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            start = self.request.recv(4, socket.MSG_WAITALL)
            reply = self.server.replies.get(start.decode(errors="replace"))
            if reply is not None:
                self.request.sendall(reply.encode())
                return
            with contextlib.suppress(OSError), socket.create_connection(self.server.target) as upstream:
                upstream.sendall(start)
                peer = {self.request: upstream, upstream: self.request}
                while True:
                    for source in select.select(list(peer), [], [])[0]:
                        data = source.recv(65536)
                        if not data:
                            return
                        peer[source].sendall(data)


class contenders_test(operators_test):
    def doctor(self, path, servers=None):
        status, out, err = self.says("--timeout", f"{2 * FACTOR}s", "doctor", "--json", path, servers=servers)
        report = json.loads(out)
        self.assertEqual((status, err), (1 if report["problems"] else 3 if report["not_looked_at"] else 0, ""), report)
        return report

    def session(self):
        session = connection(self.servers, timeout_ms=60000)
        self.addCleanup(session.close)
        return session

    def create_all(self, session, paths, flags=EPHEMERAL_SEQUENTIAL):
        """Returns the paths that the server has created."""
        replies = session.call_all([create(path, "host-1" if flags else "", flags=flags) for path in paths])
        self.assertEqual([code for code, _ in replies], [0] * len(paths))
        return [body[4:].decode() for _, body in replies]

    def contender(self):
        """Returns a session, and its znode in the queue of /job."""
        self.succeeds("create", "/job")
        session = self.session()
        return session, self.create_all(session, ["/job/" + protected(0, "lock-")])[0]

    def use_server(self, *options):
        """Starts another server for this test, and returns the words that it has printed."""
        server = self.start(TOOL, "server", "--port", "0", "--faults", *options)
        words = wait_until(lambda: server.out().count("\n") == 2 and server.out(), "the server's addresses").split()
        self.servers = self.env["ZKR_SERVERS"] = words[2]
        return words


class advice(contenders_test):
    def through_relay(self, **replies):
        server = relay(self.servers, replies)
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return [f"127.0.0.1:{server.server_address[1]}"]

    def test_a_holder_that_cons_omits_is_no_problem_if_it_may_use_tls(self):
        self.contender()
        for conf in ("secureClientPort=2281\n", "conf is not executed because it is not in the whitelist.\n"):
            report = self.doctor("/job", self.through_relay(cons="\n", conf=conf))
            self.assertEqual(report["problems"], [])
            self.assertIn("the connections of 1 contender: cons does not list them", "".join(report["not_looked_at"]))

    def test_a_follower_that_does_not_know_the_session_proves_nothing(self):
        self.contender()
        dump = "SessionTracker dump:\nGlobal Sessions(0):\nephemeral nodes dump:\n"
        servers = self.through_relay(srvr=srvr("follower"), cons="\n", dump=dump, conf="secureClientPort=2281\n")
        self.assertEqual(self.doctor("/job", servers)["problems"], [])

    def test_a_session_that_the_leader_does_not_list_is_no_reason_to_delete_the_znode(self):
        _, znode = self.contender()
        problem, = self.doctor("/job", self.through_relay(cons="\n", dump="SessionTracker dump:\n"))["problems"]
        self.assertEqual(problem["about"], znode)
        self.assertNotIn("zkr rm", problem["advice"])
        self.assertIn("leader does not list its session", problem["problem"])

    def test_the_advice_for_a_disconnected_holder_is_to_wait(self):
        session, znode = self.contender()
        session.close()
        problem, = wait_until(lambda: self.doctor("/job")["problems"], "the disconnect")
        self.assertEqual((problem["about"], problem["advice"]),
                         (znode, "wait; the server deletes the znode when the session expires"))

    def test_the_advice_for_a_persistent_contender_is_a_break_command_that_can_be_pasted(self):
        for lock, directory, marker in (("/ann's job", "/ann's job", "lock-"), ("/permits", "/permits/leases", "lease-")):
            znode = self.succeeds("create", "-p", f"{directory}/{protected(0, marker)}", "--mode", "sequential").strip()
            problem, = self.doctor(lock)["problems"]
            self.assertEqual(shlex.split(problem["advice"].split(" run ")[-1]), ["zkr", "break", lock, znode.split("/")[-1]])

    def test_a_lease_outside_a_semaphore_is_no_contender(self):
        self.succeeds("create", "-p", "/job/lease-0000000000")
        self.assertIn("not a contender: /job/lease-0000000000", self.succeeds("who", "/job"))
        self.assertEqual(self.doctor("/job")["problems"], [])

    def test_a_queue_that_mixes_kinds_of_locks_is_a_warning(self):
        session = self.session()
        queues = {"/a": ("lock-", "__READ__"), "/b": ("latch-", "__lock__"), "/c": ("__WRIT__", "__rlock__"),
                  "/d": ("lock-", "latch-"), "/e": ("__READ__", "__WRIT__"), "/f": ("__lock__", "__rlock__")}
        self.create_all(session, ["/jobs"] + [f"/jobs{path}" for path in queues], flags=0)
        self.create_all(session, [f"/jobs{path}/{protected(0, marker)}" for path, markers in queues.items() for marker in markers])
        report = self.doctor("/jobs")
        self.assertEqual((report["problems"], [one["about"] for one in report["warnings"]]), ([], ["/jobs/a", "/jobs/b", "/jobs/c"]))
        self.assertIn("mixes different kinds of locks", report["warnings"][0]["problem"])
        self.assertIn("recreate a container", str(report["warnings"][0]))


class breaking(contenders_test):
    def who(self, path):
        contenders = json.loads(self.succeeds("who", path, "--json"))["contenders"]
        return [(one["state"], one["node"], one.get("being_broken", False)) for one in contenders]

    def expect_being_broken(self, path, holder, waiters):
        self.assertEqual(self.who(path), [("holds", holder, True)] + [("waits", one, False) for one in waiters])
        self.assertRegex(self.succeeds("who", path), rf"(?m)^being broken.*: {holder}$")
        report = self.doctor(path)
        self.assertEqual((report["problems"], [one["about"] for one in report["warnings"]]), ([], [holder]))
        self.assertIn("is being broken", report["warnings"][0]["problem"])

    def mark_and_hide(self, path, holder, waiters):
        self.assertEqual(self.who(path)[0], ("holds", holder, False))
        self.succeeds("set", holder, "__BREAK__ host-1")
        self.expect_being_broken(path, holder, waiters)
        self.succeeds("acl", "set", holder, "world:anyone:a")
        self.assertNotIn("being broken", self.says("who", path)[1])

    def test_the_holder_of_a_lock(self):
        for version in ("3.8", "3.9"):  # 3.9 also hides the stat of an unreadable znode.
            self.use_server("--compat", version, "--max-session-timeout", "60s")
            session, holder = self.contender()
            self.mark_and_hide("/job", holder, self.create_all(session, ["/job/" + protected(1, "lock-")]))

    def test_the_holder_of_a_permit(self):
        self.succeeds("create", "-p", "/permits/leases")
        holder, = self.create_all(self.session(), ["/permits/leases/" + protected(0, "lease-")])
        self.mark_and_hide("/permits", holder, [])

    def test_a_znode_that_was_always_private_is_not_being_broken(self):
        self.succeeds("create", "/job")
        private = create("/job/" + protected(0, "lock-"), flags=EPHEMERAL_SEQUENTIAL, who=[(31, b"digest", b"ann:x")])
        self.assertEqual(self.session().call_all([private])[0][0], 0)
        self.assertNotIn("being broken", self.says("who", "/job")[1])
        report = self.doctor("/job")
        self.assertEqual((report["problems"], report["warnings"]), ([], []))
        self.assertIn("no READ permission", report["not_looked_at"][0])
        self.assertIn("1 server, incomplete: 1 check skipped", self.says("doctor", "/job")[1])

    def test_the_queue_of_another_program_is_an_unknown_layout(self):
        self.succeeds("create", "/e")
        self.create_all(self.session(), ["/e/leader_election-"] * 2)
        self.assertEqual(self.succeeds("who", "/e").splitlines()[-1], "unknown layout: cannot tell who holds or waits")


class semaphores(contenders_test):
    def setUp(self):
        super().setUp()
        self.client = self.session()
        self.create_all(self.client, ["/s", "/s/locks", "/s/leases"], flags=0)

    def join(self, *numbers):
        return self.create_all(self.client, ["/s/locks/" + protected(one, "lock-") for one in numbers])

    def lease(self, *numbers):
        self.create_all(self.client, ["/s/leases/" + protected(one, "lease-") for one in numbers])

    def states(self):
        return [one["state"] for one in json.loads(self.succeeds("who", "/s", "--json"))["contenders"]]

    def test_all_leases_of_a_waiting_acquisition_wait(self):
        first, = self.join(0)
        self.lease(1)
        delete_unasked(self.servers, first)
        self.join(2)
        self.lease(3)
        self.succeeds("create", "/unrelated")
        self.lease(4, 5)
        self.assertEqual(self.states(), ["holds", "waits", "waits", "waits"])

    def test_an_earlier_acquisition_of_the_same_session_holds(self):
        first, _ = self.join(0, 1)
        self.lease(2, 3)
        delete_unasked(self.servers, first)
        self.lease(4, 5)
        self.join(6)
        self.assertEqual(self.states(), ["holds", "holds", "waits", "waits", "waits"])


class counters(contenders_test):
    def setUp(self):
        super().setUp()
        words = self.use_server()
        self.faults, self.token = words[5], words[7]
        self.succeeds("create", "-p", "/jobs/nightly")

    def set_counter(self, number, path="/jobs/nightly"):
        body = json.dumps({"path": path, "number": number}).encode()
        request = urllib.request.Request(f"{self.faults}/set_next_sequence", body, {"Authorization": f"Bearer {self.token}"})
        urllib.request.urlopen(request).close()

    def findings(self):
        report = self.doctor("/jobs")
        return [f"{kind}: {one['about']}: {one['problem']}" for kind in ("problems", "warnings") for one in report.get(kind, [])]

    def test_a_warning_from_half_of_the_range_on(self):
        self.set_counter(2**30 - 1)
        self.assertEqual(self.findings(), [])
        expected = ["warnings: /jobs/nightly: its sequence counter has used 50% of its range (1073741824 of 2147483647)"]
        child = self.succeeds("create", "/jobs/nightly/n-", "--mode", "sequential").strip()
        self.assertEqual(self.findings(), expected)
        self.succeeds("rm", child)  # Now cversion has overflowed.
        self.assertEqual(self.findings(), expected)
        self.assertRegex(self.succeeds("doctor", "/jobs"), r"^warning: /jobs/nightly: .*\n1 server, no problem, 1 warning\n$")

    def test_a_problem_shortly_before_the_end(self):
        self.set_counter(LAST_NUMBER - 1)
        self.assertEqual(self.findings(), ["problems: /jobs/nightly: its sequence counter has used 99% of its range "
                                           "(2147483646 of 2147483647)"])

    def test_an_exhausted_counter_and_its_remedy(self):
        self.set_counter(LAST_NUMBER)
        problem, = self.doctor("/jobs")["problems"]
        self.assertIn("its sequence counter is exhausted", problem["problem"])
        self.assertRegex(problem["advice"], "has no children, run zkr rm /jobs/nightly .*its ACL")
        self.succeeds("rm", "/jobs/nightly")
        self.succeeds("lock", "/jobs/nightly", "--", "true")
        self.assertEqual(self.findings(), [])

    def test_the_remedy_keeps_the_data_of_the_znode(self):
        self.set_counter(LAST_NUMBER)
        self.succeeds("set", "/jobs/nightly", "next=7")
        problem, = self.doctor("/jobs")["problems"]
        commands = problem["advice"].split(", run ")[1].replace("saved.jsonl", str(self.folder / "saved.jsonl"))
        for command in commands.split(" && "):
            self.assertEqual(self.zkr(*command.split()[1:]).returncode, 0)
        self.assertEqual((self.succeeds("get", "/jobs/nightly"), self.findings()), ("next=7", []))

    def test_the_remedy_for_a_work_queue_keeps_its_tasks(self):
        self.succeeds("queue", "put", "/jobs/q", "a", "b")
        self.set_counter(LAST_NUMBER - 3, "/jobs/q/tasks")
        problem, = self.doctor("/jobs")["problems"]
        self.assertIn("its sequence counter has used 99%", problem["problem"])
        commands = problem["advice"].split(" run ")[1].replace("saved.jsonl", str(self.folder / "saved.jsonl"))
        for command in commands.split(" && "):
            self.assertEqual(self.zkr(*command.split()[1:]).returncode, 0)
        self.assertEqual(self.succeeds("queue", "work", "/jobs/q", "--until-empty", "--", "cat"), "ab")
        self.assertEqual(self.findings(), [])

    def test_a_counter_that_has_wrapped_around(self):
        self.set_counter(-2**31)
        self.create_all(self.session(), ["/jobs/nightly/" + protected(0, "lock-")])
        finding, = self.findings()
        self.assertIn("problems: /jobs/nightly: its sequence counter is exhausted", finding)


if __name__ == "__main__":
    unittest.main()
