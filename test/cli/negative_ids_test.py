#!/usr/bin/env python3
"""The tool on a server whose session ids are negative. Usage: negative_ids_test.py ZKR NEGATIVE_ID_SERVER"""

import json
import subprocess
import sys
import unittest

from tool import tool_test, wait_until

SERVER = sys.argv.pop(1)


def unsigned(session):
    return f"{session % 2**64:#x}"


class negative_ids(tool_test):
    def setUp(self):
        server = self.start(SERVER, stdin=subprocess.PIPE)
        self.addCleanup(server.process.stdin.close)
        self.servers = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server's address").strip()
        self.env = {"ZKR_SERVERS": self.servers}

    def owner(self, path):
        wait_until(lambda: self.zkr("stat", path).returncode == 0, path)
        session = json.loads(self.succeeds("stat", path, "--json"))["stat"]["ephemeral_owner"]
        self.assertLess(session, 0)
        return session

    def hold_lock(self):
        """Returns the holder's znode and session."""
        self.elect("/job", "--", "sleep", "600", verb="lock", session_ms=30000)
        znode = "/job/" + wait_until(lambda: self.zkr("ls", "/job").stdout.decode().strip(), "a holder")
        return znode, self.owner(znode)

    def who(self, path):
        seen = json.loads(self.succeeds("who", path, "--json"))
        return seen["recipe"], [(one["state"], one["session"]) for one in seen["contenders"]]

    def test_who_shows_the_session_of_a_lock(self):
        _, session = self.hold_lock()
        self.assertEqual(self.who("/job"), ("mutex", [("holds", session)]))
        self.assertRegex(self.succeeds("who", "/job"), rf"(?m)^holds +exclusive +{unsigned(session)} .* 127\.0\.0\.1:\d+$")

    def test_who_shows_the_leader_of_a_claim_election(self):
        self.elect("/controller", "--claim", session_ms=30000)
        session = self.owner("/controller")
        self.assertEqual(self.who("/controller"), ("claim_election", [("holds", session)]))

    def test_who_shows_the_members_of_a_group(self):
        self.elect("/group/one", verb="register", session_ms=30000)
        session = self.owner("/group/one")
        self.assertEqual(self.who("/group"), ("membership", [("holds", session)]))

    def test_doctor_finds_nothing_wrong_with_a_live_holder(self):
        self.hold_lock()
        self.assertEqual(self.succeeds("doctor", "/job"), "1 server, no problem\n")

    def test_tree_marks_an_ephemeral_znode(self):
        _, session = self.hold_lock()
        self.assertIn(f"ephemeral of {unsigned(session)}", self.succeeds("tree", "/job"))

    def test_find_accepts_the_session_as_text_and_json_print_it(self):
        znode, session = self.hold_lock()
        for condition in ("--ephemeral", f"--owner={unsigned(session)}", f"--owner={session}"):
            self.assertEqual(self.succeeds("find", "/job", condition), znode + "\n")
        self.fails(2, "--owner", "find", "/job", f"--owner={-2**63 - 1}")

    def test_each_session_id_in_json_has_a_string_that_find_accepts(self):
        znode, _ = self.hold_lock()
        self.elect("/job", "--", "true", verb="lock", session_ms=30000)
        wait_until(lambda: b'"watchers":[{' in self.zkr("who", znode, "--watchers", "--json").stdout, "the waiter's watch")

        def sessions_in(value):
            """Yields the number and the string of each field that has a session ID."""
            for name, inner in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
                if isinstance(inner, int) and inner < -2**53:
                    yield inner, value[f"{name}_hex"]
                yield from sessions_in(inner)

        for line in (f"stat {znode}", f"get {znode}", "tree /job", "find /job", "who /job", f"who {znode} --watchers", "sessions"):
            found = list(sessions_in(json.loads(self.succeeds(*line.split(), "--json"))))
            self.assertTrue(found, line)
            self.assertEqual(found, [(number, unsigned(number)) for number, _ in found], line)
        for path, owned in (znode, znode + "\n"), ("/job", ""):
            owner = json.loads(self.succeeds("stat", path, "--json"))["stat"]["ephemeral_owner_hex"]
            self.assertEqual(self.succeeds("find", "/job", "--owner", owner), owned)

    def test_sessions_stat_and_export(self):
        znode, session = self.hold_lock()
        listed = {one["session"]: one for one in json.loads(self.succeeds("sessions", "--json"))["sessions"]}
        self.assertEqual((listed[session]["server"], listed[session]["ephemerals"]), (self.servers, 1))
        self.assertIn(f"ephemeral_owner {unsigned(session)}\n", self.succeeds("stat", znode))
        exported = [json.loads(line) for line in self.zkr("export", "/job").stdout.splitlines()]
        self.assertEqual([one["path"] for one in exported if one.get("kind") != "ephemeral"], ["/job"])


if __name__ == "__main__":
    unittest.main()
