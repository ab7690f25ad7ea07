#!/usr/bin/env python3
"""Tests of the option --acl of `zkr lock`, `elect`, `register`, `create` and `config`.

Usage: acl_option_test.py ZKR [CLASS...]"""

import json
import signal
import unittest

import apache
from tool import TOOL, tool_test, wait_until

ANN = {"ZKR_AUTH": "digest:ann:secret"}
PRIVATE = ("--acl", "auth::cdrwa")
OPEN = ["world:anyone:cdrwa"]

# The commands that hold a znode while COMMAND runs, without their PATH, and how many znodes they create with /app/sub.
HOLDERS = {("lock",): 4, ("lock", "--shared"): 4, ("lock", "--permits", "2"): 6, ("elect",): 4, ("elect", "--claim"): 5,
           ("register",): 3, ("register", "--service", "shop"): 5}


class bundled(tool_test):
    def acls(self, top):
        """Returns the ACL of every znode at or below `top`."""
        lines = self.succeeds("export", top, env=ANN).splitlines()
        return {znode["path"]: znode["acl"] for znode in map(json.loads, lines)}

    def assert_private(self, top, at_least):
        acls = self.acls(top)
        self.assertGreaterEqual(len(acls), at_least, acls)
        for path, acl in acls.items():
            self.assertRegex(" ".join(acl), r"^digest:ann:\S+:cdrwa$", path)

    def hold(self, *words):
        """Returns the tool and the path of its znode, once its command runs."""
        holder = self.start(TOOL, *words, "--", "sh", "-c", "echo $ZKR_NODE; exec sleep 600", env=self.env | ANN)
        wait_until(lambda: holder.out().endswith("\n") or not holder.running(), "the command")
        self.assertTrue(holder.running(), holder.err())
        return holder, holder.out().strip()

    def test_holders_protect_every_znode_that_they_create(self):
        for number, (words, created) in enumerate(HOLDERS.items()):
            with self.subTest(words):
                path = f"/app{number}/sub/x"
                holder, znode = self.hold(*words, path, *PRIVATE)
                self.assert_private(f"/app{number}", created)
                self.fails(1, "no_auth", "rm", znode)
                self.fails(1, "no_auth", "set", znode, "other")
                self.fails(1, "no_auth", "create", znode.rpartition("/")[0] + "/lock-0000000000")
                holder.send(signal.SIGTERM)
                self.assertEqual((holder.wait(), holder.err()), (128 + signal.SIGTERM, ""))
                self.succeeds(*words, path, *PRIVATE, "--", "true", env=ANN)  # no warning about its own znodes

    def test_anonymous_client_can_neither_queue_nor_break(self):
        holder, _ = self.hold("lock", "/app/x", *PRIVATE, "--acl", "world:anyone:r")
        self.fails(1, "no_auth", "lock", "/app/x", "--", "true")
        self.assertEqual(self.zkr("break", "/app/x", "--lease", "100ms").returncode, 1)
        self.assertRegex(self.succeeds("who", "/app/x"), r"\nholds ")
        self.assertTrue(holder.running())

    def test_job_history(self):
        self.assertEqual(self.zkr("lock", "/app/x", "--once-per", "1h", *PRIVATE, "false", env=ANN).returncode, 1)
        self.succeeds("lock", "/app/x", "--once-per", "1h", *PRIVATE, "true", env=ANN)
        self.assertEqual(len(json.loads(self.succeeds("history", "/app/x", "--json", env=ANN))), 2)
        self.assert_private("/app/x-runs", 1)

    def test_create(self):
        self.succeeds("create", *PRIVATE, "-p", "/app/sub/x", "data", env=ANN)
        self.succeeds("create", *PRIVATE, "--mode", "sequential", "-p", "/app/queue/", env=ANN)
        self.assert_private("/app", 5)
        self.assertEqual(self.succeeds("get", "/app/sub/x", env=ANN), "data")
        self.succeeds("create", "-p", "/other", "--acl", "world:anyone:r", "--acl", "ip:10.0.0.0/8:cd")
        self.assertEqual(self.succeeds("acl", "get", "/other"), "world:anyone:r\nip:10.0.0.0/8:cd\n")

    def test_config(self):
        self.succeeds("config", "set", "/app/settings", *PRIVATE, "a=1", env=ANN)
        self.succeeds("config", "publish", "/app/settings", *PRIVATE, data=b"a=2\n", env=ANN)
        self.succeeds("config", "rollback", "/app/settings", *PRIVATE, "1", env=ANN)
        self.assert_private("/app", 5)
        self.fails(1, "no_auth", "config", "get", "/app/settings")

    def test_config_without_the_option_copies_the_acl_of_the_store(self):
        self.succeeds("config", "set", "/settings", *PRIVATE, "a=1", env=ANN)
        self.succeeds("config", "set", "/settings", "b=1", env=ANN)
        self.succeeds("config", "publish", "/settings", data=b"a=2\n", env=ANN)
        self.succeeds("config", "rollback", "/settings", "1", env=ANN)
        self.assert_private("/settings", 5)

    def test_config_without_admin_permission_never_opens_a_generation(self):
        self.succeeds("config", "set", "/settings", "--acl", "auth::cdrw", "a=1", env=ANN)
        self.succeeds("config", "set", "/settings", "b=1", env=ANN)
        self.assertEqual(self.succeeds("config", "get", "/settings", env=ANN), "a=1\nb=1\n")
        for piece in self.succeeds("ls", "/settings", env=ANN).split():
            self.fails(1, "no_auth", "get", f"/settings/{piece}")
        shared = ("--acl", "auth::cdrw", "--acl", "digest:bob:aGFzaA==:r")
        self.succeeds("config", "set", "/shared", *shared, "a=1", env=ANN)
        self.fails(1, "requires ADMIN permission", "config", "set", "/shared", "b=1", env=ANN)
        self.succeeds("config", "set", "/shared", *shared, "b=1", env=ANN)

    def test_errors_name_the_option_that_helps(self):
        self.fails(1, "the parent znode /app does not exist); use --parents", "create", "/app/x")
        self.succeeds("create", "-p", "/app/x", *PRIVATE, env=ANN)
        self.fails(1, "use --recursive", "rm", "/app", env=ANN)
        self.fails(1, "use ZKR_AUTH", "get", "/app/x")

    def test_without_the_option_znodes_are_open(self):
        self.hold("lock", "/app/x")
        self.assertEqual(list(self.acls("/app").values()), [OPEN] * 3)

    def test_existing_znode_with_a_wider_acl_is_warned_of(self):
        self.succeeds("create", "/open")
        for words, path in [(("lock", "/open"), "/open"), (("lock", "/open", "--permits", "2"), "/open"),
                            (("elect", "/open/x", "--claim"), "/open"), (("register", "/open/y"), "/open"),
                            (("lock", "/job", "--once-per", "1h"), "/")]:
            run = self.zkr(*words, *PRIVATE, "--", "true", env=ANN)
            self.assertEqual((run.returncode, run.stderr.decode()),
                             (0, f"zkr: warning: {path} already exists, and its ACL allows more than --acl does "
                                 "(world:anyone:cdwa); restrict it with zkr acl set\n"), words)
        self.assertEqual(self.acls("/open")["/open"], OPEN)

    def test_other_users_are_warned_of_but_readers_are_not(self):
        self.succeeds("create", "/shared", *PRIVATE, "--acl", "world:anyone:r", "--acl", "digest:bob:aGFzaA==:d", env=ANN)
        run = self.zkr("lock", "/shared", *PRIVATE, "true", env=ANN)
        self.assertIn("(digest:bob:aGFzaA==:d)", run.stderr.decode())
        self.succeeds("lock", "/shared", *PRIVATE, "--acl", "digest:bob:aGFzaA==:cdr", "true", env=ANN)

    def test_acl_that_locks_the_holder_out_is_rejected(self):
        before = self.succeeds("ls", "/")
        for words in HOLDERS:
            for entry in ["auth::cdwa", "auth::drwa", "auth::crwa", "digest:bob:aGFzaA==:cdrwa", "ip:10.0.0.0/8:cdrwa"]:
                self.fails(1, "would lock this client out", *words, "/app/x", "--acl", entry, "--", "true", env=ANN)
        for words in [("lock", "/app/x", "--once-per", "1h", "-c", "true"), ("elect", "/app/x", "--claim"), ("register", "/app/x"),
                      ("config", "set", "/app/x", "a=1")]:
            self.fails(1, "give the permissions cdrw to", *words, "--acl", "auth::cdr", env=ANN)
        self.fails(1, "give the permissions c to", "create", "-p", "/app/x", "--acl", "world:anyone:r")
        self.assertEqual(self.succeeds("ls", "/"), before)

    def test_least_permissions_are_enough(self):
        self.succeeds("lock", "/a/x", "--acl", "auth::cdr", "true", env=ANN)
        self.succeeds("lock", "/b/x", "--acl", "auth::r", "--acl", "ip:127.0.0.0/8:cd", "--permits", "2", "true", env=ANN)
        self.succeeds("elect", "/c/x", "--claim", "--acl", "auth::cdrw", "--", "true", env=ANN)

    def test_acl_that_the_server_rejects(self):
        for words in [("lock", "/app/x", "-c", "true"), ("elect", "/app/x"), ("register", "/app/x"), ("create", "-p", "/app/x"),
                      ("config", "set", "/app/x", "a=1")]:
            self.fails(1, "the scheme auth needs credentials", *words, *PRIVATE)
            self.fails(1, "the server rejects this ACL; check each scheme", *words, "--acl", "nosuch:ann:cdrwa")

    def test_usage_errors(self):
        self.fails(2, "--acl: the value must not be empty", "create", "/x", "--acl", "")
        for entry in ["world:anyone", "world:anyone:rx"]:
            self.fails(2, "is not an ACL entry", "create", "/x", "--acl", entry)
        self.fails(2, "give the real hash", "create", "/x", "--acl", "digest:ann:x:cdrwa")
        self.fails(2, "--observe cannot be used with --acl", "elect", "/x", "--observe", *PRIVATE)

    def test_file_of_defaults(self):
        defaults = self.folder / "defaults"
        defaults.write_text("[lock]\nacl = auth::cdrwa world:anyone:r\n[config.set]\nacl = auth::cdrwa\n", "ascii")
        self.env |= {"ZKR_CONFIG": str(defaults)}
        _, znode = self.hold("lock", "/a/x")
        self.assertRegex(" ".join(self.acls(znode)[znode]), r"^digest:ann:\S+:cdrwa world:anyone:r$")
        self.hold("lock", "/b/x", *PRIVATE)
        self.assert_private("/b", 3)
        self.succeeds("config", "set", "/c", "a=1", env=ANN)
        self.assert_private("/c", 2)


@unittest.skipUnless(apache.WANTED and apache.INSTALLED, "only with scripts/test --apache")
class on_apache(bundled):
    """The tool lets the server evaluate an ACL in a transaction that fails, so Apache has to behave in the same way."""

    def setUp(self):
        super().setUp()
        server = apache.apache_server(self.folder)
        self.addCleanup(server.stop)
        self.env = {"ZKR_SERVERS": server.address}


if __name__ == "__main__":
    unittest.main()
