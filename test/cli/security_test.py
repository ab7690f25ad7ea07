#!/usr/bin/env python3
"""Tests of the tool's TLS and logins. Usage: security_test.py ZKR CERTIFICATES

CERTIFICATES is a program that makes ca.pem, server.pem, alice.pem and others in a folder."""

import re
import shutil
import subprocess
import sys
import unittest

CERTIFICATES = sys.argv.pop(2)

from tool import FACTOR, PLAIN, TOOL, tool_test, wait_until  # noqa: E402  (it takes the tool from the arguments)


class security(tool_test):
    def setUp(self):
        super().setUp()
        subprocess.run([CERTIFICATES, self.folder], check=True, timeout=60 * FACTOR)
        (self.folder / "users").write_text('user_bob="secret"\n', encoding="utf-8")
        (self.folder / "password").write_text("secret\r\n", encoding="utf-8")

    def file(self, name):
        return str(self.folder / name)

    def serve(self, *words, lines=2, **more):
        """@return the port for TLS."""
        server = self.start(TOOL, "server", "--tls-certificate", self.file("server.pem"), "--tls-clients", self.file("ca.pem"),
                            "--sasl-users", self.file("users"), *words, **more)
        said = wait_until(lambda: server.out().count("\n") == lines and server.out(), "its addresses")
        return int(said.splitlines()[-1].removesuffix(", by TLS").replace(":", " ").split()[-1])

    def test_each_end_of_a_copy_has_its_own_settings(self):
        secure = f"localhost:{self.serve('--port', '0', '--tls-port', '0', '--require-sasl')}"
        self.succeeds("create", "/a", "x")
        self.succeeds("cp", "/a", f"{secure}/a", "--target-cacert", self.file("ca.pem"), "--target-cert", self.file("alice.pem"),
                      "--target-login", "bob", "--target-password-file", self.file("password"))
        self.succeeds("mirror", f"{secure}/a", "/b", "--source-tls", env={
            "ZKR_SOURCE_TLS_CA_FILE": self.file("ca.pem"), "ZKR_SOURCE_TLS_CERTIFICATE_FILE": self.file("alice.pem"),
            "ZKR_SOURCE_LOGIN_USER": "bob", "ZKR_SOURCE_PASSWORD": "secret"})
        known = ("--cacert", self.file("ca.pem"), "--cert", self.file("alice.pem"), "--login", "bob", "--password-file",
                 self.file("password"))
        self.fails(1, "rejected our certificate, or requires one", *known, "cp", f"{secure}/a", "/c", "--source-cacert",
                   self.file("ca.pem"))
        self.fails(1, "--source-auth or --source-login", *known, "mv", f"{secure}/a", "/c", "--target-no-tls", "--target-no-auth")
        self.succeeds(*known, "--servers", secure, "mv", "/a", f"{self.servers}/c", "--target-no-tls")
        self.assertEqual([self.succeeds("get", path) for path in ("/b", "/c")], ["x", "x"])

    def test_the_message_about_an_outage_names_the_tls_error(self):
        def serve(port):
            server = self.start(TOOL, "server", "--port", "0", "--tls-port", port, "--tls-certificate", self.file("server.pem"),
                                "--tls-client-auth", "none", "--data", self.file("data"))
            return server, wait_until(server.out, "its addresses").split()[-1]

        server, port = serve("0")
        holder = self.start(TOOL, "--servers", f"localhost:{port}", "--cacert", self.file("ca.pem"), "--session-timeout", "40s",
                            "lock", "/a", "--", "sh", "-c", "echo held; exec sleep infinity")
        wait_until(holder.out, "the lock")
        shutil.copy(self.file("other.pem"), self.file("ca.pem"))
        server.end()
        serve(port)
        wait_until(lambda: "the certificate of the server localhost was rejected" in holder.err(), "the cause", limit=30)

    def test_the_systems_authorities_are_found_where_openssl_does_not_look(self):
        unshare = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*unshare, "mount", "--bind", self.folder, "/etc"], capture_output=True, check=False).returncode != 0:
            self.skipTest("this process may not create namespaces")
        port = self.serve("--port", "0", "--tls-port", "0")
        (self.folder / "etc/pki/tls/certs").mkdir(parents=True)  # as on RHEL 8
        shutil.copy(self.file("ca.pem"), self.folder / "etc/pki/tls/certs/ca-bundle.crt")
        (self.folder / "etc/hosts").write_text("127.0.0.1 localhost\n", encoding="utf-8")
        words = [*unshare, "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', self.folder / "etc", TOOL, "--servers", f"localhost:{port}",
                 "--tls", "--cert", self.file("alice.pem"), "ls", "/"]
        environment = {name: value for name, value in PLAIN.items() if not name.startswith("SSL_CERT_")}
        for status, more in ((0, {}), (1, {"SSL_CERT_FILE": self.file("other.pem")})):
            done = subprocess.run(words, env=environment | more, capture_output=True, text=True, timeout=60 * FACTOR, check=False)
            self.assertEqual((done.returncode, "was rejected" in done.stderr), (status, status == 1), done.stderr)

    def test_a_higher_minimum_version_of_the_system_applies(self):
        def system(option):
            file = self.folder / option
            file.write_text(f"openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n{option}\n", encoding="ascii")
            return {"OPENSSL_CONF": str(file)}

        port = self.serve("--port", "0", "--tls-port", "0", env=system("MaxProtocol=TLSv1.2"))
        words = ("--servers", f"localhost:{port}", "--cacert", self.file("ca.pem"), "--cert", self.file("alice.pem"))
        self.succeeds(*words, "ls", "/", env=system("MinProtocol=TLSv1"))
        self.fails(1, "protocol version", *words, "--timeout", f"{FACTOR}s", "ls", "/", env=system("MinProtocol=TLSv1.3"))

    def test_a_command_gets_the_servers_only_together_with_tls(self):
        secure = f"localhost:{self.serve('--port', '0', '--tls-port', '0')}"
        ca, own = self.file("ca.pem"), self.file("alice.pem")
        uri = f"zk://{secure}?tls_ca_file={ca}&tls_certificate_file={own}"
        (self.folder / "defaults").write_text(f'cacert = "{ca}"\ncert = "{own}"\n', encoding="utf-8")
        show = 'echo "[$ZKR_SERVERS]"'
        for options, env, under_lock, under_watch in (
                (["--servers", secure, "--cacert", ca, "--cert", own], {}, "", ""),
                (["--servers", secure, "--config", self.file("defaults")], {}, "", ""),
                (["--servers", uri], {}, "", uri),
                (["--servers", secure, "--cert", own], {"ZKR_TLS_CA_FILE": ca}, secure, secure),
                (["--cacert", ca, "--cert", own], {"ZKR_SERVERS": secure}, secure, secure),
                (["--servers", self.servers], {}, self.servers, self.servers)):
            with self.subTest(options):
                self.env = {"ZKR_SERVERS": "", "ZKR_DEFAULT_ACL": "open"} | env
                self.assertEqual(self.succeeds(*options, "lock", "/l", "-c", show), f"[{under_lock}]\n")
                watch = self.start(TOOL, *options, "watch", "/l", "--exec", show, env=self.env)
                self.assertEqual(wait_until(lambda: re.search(r"\[(.*)]", watch.out()), "the command")[1], under_watch)

    def test_who_we_are(self):
        port = self.serve("--port", "0", "--tls-port", "0")
        self.env = {"ZKR_SERVERS": f"localhost:{port}", "ZKR_TLS_CA_FILE": self.file("ca.pem")}
        known = ("--cert", self.file("alice.pem"), "--login", "bob", "--auth", "digest:ann:pw", "--auth", "digest:joe:pw")
        said = self.succeeds(*known, "--password-file", self.file("password"), "whoami")
        self.assertEqual(sorted(said.splitlines()),
                         ["digest:ann", "digest:joe", "ip:127.0.0.1", "sasl:bob", "x509:CN=alice,OU=dev,O=Example"])
        self.assertIn("sasl:bob", self.succeeds(*known, "whoami", env={"ZKR_PASSWORD": "secret"}))
        self.fails(1, "rejected the SASL authentication of bob", *known, "get", "/", env={"ZKR_PASSWORD": "guess"})
        self.fails(1, "was rejected: ", "--cacert", self.file("other.pem"), "get", "/")
        self.fails(1, "rejected our certificate, or requires one", "get", "/")
        self.fails(1, "check that this is a TLS port", "--servers", self.servers, "--timeout", "300ms", "get", "/")
        self.fails(1, "this port requires TLS", "--timeout", "300ms", "get", "/", env={"ZKR_TLS_CA_FILE": ""})

    def test_by_tls_alone(self):
        config = self.folder / "zoo.cfg"
        config.write_text(f"secureClientPort=0\nssl.keyStore.location={self.file('server.pem')}\nssl.clientAuth=none\n"
                          f"zkrecipes.saslUsers={self.file('users')}\n", encoding="utf-8")
        server = self.start(TOOL, "server", str(config), "--data", self.file("data"))
        said = wait_until(lambda: server.out().endswith("\n") and server.out(), "its address")
        self.assertRegex(said, r"^listening on 127\.0\.0\.1:\d+, by TLS\n$")
        defaults = self.folder / "defaults"
        defaults.write_text(f"servers = {said.split()[2][:-1]}\r\ncacert = {self.file('ca.pem')}\r\n", encoding="utf-8-sig")
        self.env = {"ZKR_CONFIG": str(defaults)}
        self.succeeds("create", "/a", "1")
        self.assertEqual(self.succeeds("get", "/a"), "1")

    def test_access_lists(self):
        self.env = {"ZKR_SERVERS": self.servers, "ZKR_AUTH": "digest:ann:pw"}
        self.succeeds("create", "/hers", "--acl", "world:anyone:cdrwa")
        self.assertEqual(self.succeeds("acl", "get", "/hers"), "world:anyone:cdrwa\n")
        self.succeeds("acl", "set", "/hers", "auth::cdrwa", "ip:10.0.0.0/8:r")
        self.assertRegex(self.succeeds("acl", "get", "/hers"), r"^digest:ann:\S{28}:cdrwa\nip:10\.0\.0\.0/8:r\n$")
        self.fails(1, "no_auth", "get", "/hers", env={"ZKR_AUTH": "digest:joe:pw"})
        self.fails(1, "bad_version", "acl", "set", "/hers", "world:anyone:r", "--version", "7")
        self.fails(2, "is not an ACL entry", "acl", "set", "/hers", "world:anyone")
        self.fails(2, "SCHEME:CREDENTIALS", "--auth", "ann", "get", "/")

    def test_without_a_password_nobody_is_kept_waiting(self):
        done = subprocess.run(["setsid", TOOL, "--servers", self.servers, "--login", "bob", "get", "/"], capture_output=True,
                              text=True, check=False, timeout=60 * FACTOR, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, 1)
        self.assertIn("no password was given for bob", done.stderr)


if __name__ == "__main__":
    unittest.main()
