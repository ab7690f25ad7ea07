#!/usr/bin/env python3
"""Tests of `zkr acl set --recursive` and `zkr find --world-writable`. Usage: tree_acl_test.py ZKR"""

import base64
import hashlib
import json
import os
import re
import unittest
import urllib.request

from tool import TOOL, tool_test, wait_until

ZNODES = int(os.environ.get("ZKR_TEST_ACL_ZNODES", "3000"))
OPEN = "world:anyone:cdrwa"


def digest_id(user):
    return f"{user}:{base64.b64encode(hashlib.sha1(f'{user}:secret'.encode()).digest()).decode()}"


def only(user, permissions="cdrwa"):
    return f"digest:{digest_id(user)}:{permissions}"


def as_user(user):
    return {"ZKR_AUTH": f"digest:{user}:secret"}


class tree_acls(tool_test):
    def setUp(self):
        super().setUp()
        self.serve()

    def serve(self, *options):
        self.server = self.start(TOOL, "server", "--port", "0", "--faults", "--super-digest", digest_id("super"), *options)
        said = wait_until(lambda: re.search(r"on (\S+)\nfaults on (\S+) token (\S+)\n", self.server.out()), "the server")
        self.servers, self.faults, self.token = said.groups()
        self.env = {"ZKR_SERVERS": self.servers}

    def fault_port(self, path, body=None, method=None):
        request = urllib.request.Request(self.faults + path, body and json.dumps(body).encode(),
                                         {"Authorization": f"Bearer {self.token}"}, method=method)
        urllib.request.urlopen(request).close()

    def create(self, acls):
        lines = "".join(json.dumps({"path": path, "acl": acl.split()}) + "\n" for path, acl in acls.items())
        done = self.zkr("import", "-", data=lines.encode(), env=as_user("super"))
        self.assertEqual(done.returncode, 0, done.stderr)

    def acls(self, top="/app"):
        lines = self.succeeds("export", top, env=as_user("super")).splitlines()
        return {znode["path"]: " ".join(znode["acl"]) for znode in map(json.loads, lines)}

    def create_wide_tree(self, count, acl=OPEN):
        paths = ["/app", *(f"/app/{i}" for i in range(10)), *(f"/app/{i % 10}/{i}" for i in range(count))]
        self.create(dict.fromkeys(paths, acl))
        return paths

    def test_acl_that_locks_the_caller_out_reaches_a_large_tree(self):
        paths = self.create_wide_tree(ZNODES)
        self.create({"/apple": OPEN})
        self.assertEqual(len(self.succeeds("find", "/app", "--world-writable").split()), len(paths))
        self.succeeds("acl", "set", "--recursive", "/app", only("bob"))
        self.assertEqual(self.acls(), dict.fromkeys(paths, only("bob")))
        self.assertEqual(self.acls("/apple"), {"/apple": OPEN})
        self.assertEqual(self.succeeds("find", "/app", "--world-writable", env=as_user("bob")), "")

    def test_subtrees_that_the_new_acl_makes_readable_are_included(self):
        for version in ("3.8", "3.9"):
            with self.subTest(version):
                self.serve("--compat", version)
                paths = self.create_wide_tree(200, only("ann", "a"))
                self.succeeds("acl", "set", "-r", "/app", "auth::cdrwa", env=as_user("ann"))
                self.assertEqual(self.acls(), dict.fromkeys(paths, only("ann")))

    def test_forbidden_znodes_are_named_and_the_rest_is_done(self):
        self.create({"/app": OPEN, "/app/private": only("bob"), "/app/private/hidden": OPEN,
                     "/app/read-only": "world:anyone:r", "/app/read-only/child": OPEN})
        done = self.zkr("acl", "set", "-r", "/app", only("ann"))
        self.assertEqual(done.returncode, 1)
        for says in ("/app/private: cannot list the children", "/app/private: cannot set the ACL",
                     "/app/read-only: cannot set the ACL", "2 of 4 znodes, and could not list the children of 1"):
            self.assertIn(says, done.stderr.decode())
        self.assertEqual([path for path, acl in self.acls().items() if acl == only("ann")], ["/app", "/app/read-only/child"])

    def test_children_that_stay_hidden_are_a_failure(self):
        self.create({"/app": "world:anyone:a", "/app/hidden": OPEN})
        done = self.zkr("acl", "set", "-r", "/app", only("bob"))
        self.assertEqual(done.returncode, 1)
        self.assertIn("/app: cannot list the children", done.stderr.decode())

    def test_second_run_succeeds_without_the_admin_permission(self):
        self.create_wide_tree(30)
        for _ in range(2):
            self.succeeds("acl", "set", "-r", "/app", "world:anyone:r")
        done = self.zkr("acl", "set", "-r", "/app", OPEN)
        self.assertEqual(done.returncode, 1)
        self.assertIn("21 more problems are not shown\nzkr: acl: set the ACL of 0 of 41 znodes;", done.stderr.decode())

    def test_lost_requests_and_replies_are_resolved(self):
        for action in ("close_before", "close_after", "expire_session", "throttle_request"):
            with self.subTest(action):
                self.serve()
                paths = self.create_wide_tree(100)
                self.fault_port("/faults", {"at": "set_acl", "skip": 20, "action": action})
                self.succeeds("acl", "set", "-r", "/app", only("bob"))
                self.fault_port("/faults/1/wait")
                self.assertEqual(self.acls(), dict.fromkeys(paths, only("bob")))

    def test_znodes_that_vanish_are_no_failure(self):
        self.create_wide_tree(100)
        self.fault_port("/faults", {"at": "set_acl", "action": "drop_request", "times": "always"})
        setter = self.start(TOOL, "acl", "set", "-r", "/app", only("bob"), env=self.env)
        self.fault_port("/faults/1/wait")
        self.succeeds("rm", "-r", "/app/3")
        self.fault_port("/faults", method="DELETE")
        self.fault_port("/drop_connections", method="POST")
        self.assertEqual((setter.wait(), setter.err()), (0, ""))
        self.assertEqual(list(self.acls().values()), [only("bob")] * 100)

    def test_server_that_keeps_failing_stops_the_command(self):
        self.create_wide_tree(100)
        self.fault_port("/faults", {"at": "set_acl", "skip": 20, "action": "close_before", "times": "always"})
        self.fails(1, "of 111 znodes; run the command again", "acl", "set", "-r", "/app", only("bob"))
        self.assertEqual(self.acls()["/app"], OPEN)

    def test_root_skips_the_servers_znodes_but_a_chroot_does_not(self):
        self.create({"/app": OPEN, "/app/zookeeper": OPEN})
        for servers in self.servers, self.servers + "/app":
            self.fails(2, "use --allow-root", "--servers", servers, "acl", "set", "-r", "/", only("ann"))
        self.assertEqual(set(self.acls().values()), {OPEN})
        self.succeeds("--servers", self.servers + "/app", "acl", "set", "-r", "--allow-root", "/", only("ann"))
        self.assertEqual(set(self.acls().values()), {only("ann")})
        done = self.zkr("acl", "set", "-r", "--allow-root", "/", OPEN, env=as_user("super"))
        self.assertEqual((done.returncode, done.stderr), (0, b"zkr: acl: skipping /zookeeper, which belongs to the servers\n"))
        self.assertEqual(set(self.acls().values()), {OPEN})
        self.assertEqual(self.succeeds("acl", "get", "/zookeeper/config"), "world:anyone:r\n")

    def test_bad_input_gets_one_error_and_changes_nothing(self):
        self.create_wide_tree(30)
        self.fails(1, "no_node", "acl", "set", "-r", "/missing", OPEN)
        self.fails(1, "the scheme auth needs credentials", "acl", "set", "-r", "/app", "auth::cdrwa")
        self.fails(2, "excludes", "acl", "set", "-r", "--version", "0", "/app", only("bob"))
        self.assertEqual(set(self.acls().values()), {OPEN})

    def test_find_matches_every_way_of_being_open(self):
        writable = {f"/app/{letter}": f"world:anyone:r{letter}" for letter in "acdw"}
        writable |= {"/app/x-any-address": "world:anyone:r ip:0.0.0.0/0:w"}
        self.create({"/app": "world:anyone:r", "/app/network": "world:anyone:r ip:127.0.0.0/8:w",
                     "/app/owned": f"world:anyone:r {only('ann')}"} | writable)
        self.assertEqual(self.succeeds("find", "/app", "--world-writable").split(), list(writable))
        found = json.loads(self.succeeds("find", "/app", "--world-writable", "--name", "w", "--json"))
        self.assertEqual([znode["path"] for znode in found], ["/app/w"])

    def test_find_does_not_call_an_unreadable_znode_safe(self):
        self.create({"/app": "world:anyone:r", "/app/admin": "world:anyone:a", "/app/drop-box": "world:anyone:w"})
        done = self.zkr("find", "/app", "--world-writable")
        self.assertEqual((done.returncode, done.stdout), (1, b"/app/admin\n"))
        self.assertIn("/app/drop-box", done.stderr.decode())


if __name__ == "__main__":
    unittest.main()
