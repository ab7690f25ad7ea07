#!/usr/bin/env python3
"""No output quotes the password of a mistyped connection string. Usage: secrets_test.py ZKR CONNECTING_PROGRAM"""

import itertools
import os
import re
import subprocess
import sys
import unittest

from help_test import below, commands, output, usage
from tool import FACTOR, PLAIN, TOOL, tool_test, wait_until

PROGRAM = sys.argv.pop(1)
SECRET = "hunter2x"
# The arguments for the placeholders in a usage line. Every other required one gets a path.
ARGUMENTS = {"COMMAND": "true", "SCHEDULE": "@daily", "GENERATION": "1", "ENTRY": "world:anyone:cdrwa", "SHELL": "bash",
             "DIR": "missing", "TARGET": "/target"}
# What a command needs beside them to get as far as the connection.
OPTIONS = {("shard",): ["--count", "1"], ("queue", "put"): ["task"], ("queue", "retry"): ["1"], ("queue", "discard"): ["1"],
           ("config", "set"): ["a=1"], ("set",): ["data"], ("ls",): ["/"], ("tree",): ["/"], ("export",): ["/"],
           ("ensemble", "init"): ["--dir", "/dev/null/missing"], ("server",): ["--port", "0"], ("pause",): ["--for", "1h"]}


def spellings(server):
    auth = f"auth=digest:ann:{SECRET}"
    return [f'"zk://{server}/app?{auth}"', f"zookeeper://{server}/app?{auth}", f"zk:/{server}?{auth}",
            f"{server}/app?{auth}", f"{server}?{auth}", f"{server}/app?login_user=ann&login_password={SECRET}",
            f"ann:{SECRET}@{server}/app", f"zk://ann:{SECRET}/{SECRET}@{server}", f"zk://ann:{SECRET}?{SECRET}@{server}",
            f"zk://{server}/app&{auth}", f"zk://{server}/app?{auth}&{SECRET}", f"zk://{server}?auth:digest:ann:{SECRET}",
            f"zk://{server}/app%3Fauth%3Ddigest%3Aann%3A{SECRET}", f"zk://{server}?tls_ca_file=ca.pem;{auth}"]


def every_command():
    return [command for command in commands() if command and not below(command)]


def valid_line(command):
    required = re.sub(r"\[.*?\]+", "", usage(command)).split()[1 + len(command):]
    words = [word if word == "--" else ARGUMENTS.get(word.rstrip("."), "/app") for word in required]
    end = words.index("--") if "--" in words else len(words)
    return [*command, *words[:end], *OPTIONS.get(command, []), *words[end:]]


class secrets_test(tool_test):
    def setUp(self):
        super().setUp()
        self.succeeds("create", "/app")
        self.wrong = spellings(self.servers)

    def all_output(self, *words, env=None):
        """Stops the commands that run until a signal, once they have printed their first result."""
        environment = {name: value for name, value in PLAIN.items() if not name.startswith("ZKR_")} | self.env | (env or {})
        with subprocess.Popen([os.path.abspath(words[0]), *words[1:]], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, cwd=self.folder, env=environment, text=True) as process:
            first = process.stdout.readline() if {"server", "top"} & set(words) else ""
            if first:
                process.terminate()
            try:
                said = first + process.communicate(timeout=60 * FACTOR)[0]
            finally:
                process.kill()
        self.assertNotIn(SECRET, said, (words, env))
        return said

    def test_no_command_quotes_a_mistyped_connection_string(self):
        """Each command gets each string. The source of the string and the kind of output change from run to run."""
        defaults = self.folder / "defaults"
        variants = itertools.cycle(itertools.product(("option", "variable", "file"), ("", "--verbose", "--json", "", "--verbose")))
        for command in every_command():
            has_json = "\n  --json " in output(*command, "--help")
            for text in self.wrong:
                source, flag = next(variants)
                defaults.write_text(f"servers = '{text}'\n")
                given = {"option": ["--servers", text], "variable": [], "file": ["--config", defaults]}[source]
                line = valid_line(command)
                line[len(command):len(command)] = [flag] if flag == "--verbose" or (flag and has_json) else []
                said = self.all_output(TOOL, *given, *line, env={"ZKR_SERVERS": text} if source == "variable" else {})
                self.assertTrue(said, (command, text))

    def test_no_command_quotes_a_connection_string_among_its_arguments(self):
        """It takes the place of each argument, such as HOSTS, SOURCE, TARGET or FILE. The server is never reached."""
        right = f"zk://{self.servers}/app?auth=digest:ann:{SECRET}"
        texts = itertools.cycle([right, *self.wrong])
        for command in every_command():
            line = valid_line(command)
            end = line.index("--") if "--" in line else len(line)
            takes_servers = re.search("HOSTS|SOURCE", usage(command))
            for at in range(len(command), end + 1):
                for text in itertools.islice(texts, len(self.wrong) + 1 if takes_servers else 2):
                    self.all_output(TOOL, *line[:at], text, *line[at + (at < end):], env={"ZKR_SERVERS": ","})

    def test_no_usage_error_quotes_a_connection_string(self):
        for text in [f"zk://{self.servers}?auth=digest:ann:{SECRET}", f"digest:ann:{SECRET}", *self.wrong]:
            for words in ([text, "ls", "/"], ["--server", text, "ls", "/"], [f"-s{text}", "ls", "/"], ["help", text],
                          [f"--servers {text}", "ls", "/"], [f"--timeout={text}", "ls", "/"], ["--config", text, "ls", "/"],
                          ["create", "/a", "--acl", text]):
                self.assertRegex(self.all_output(TOOL, *words), "^zkr: ")
            self.assertRegex(self.all_output(TOOL, "ls", "/", env={"ZKR_CONFIG": text}), "^zkr: ")

    def test_the_library_does_not_quote_a_mistyped_connection_string(self):
        for text in self.wrong:
            said = self.all_output(PROGRAM, self.servers, env={"ZKR_SERVERS": text})
            for way in "validate", "connect", "async_connect", "background", "from_uri", "from_env", "set_servers":
                self.assertRegex(said, rf"(?m)^{way}: .*invalid_argument", text)

    def test_a_password_does_not_become_the_name_of_a_znode(self):
        text = f"{self.servers}/app?auth=digest:ann:{SECRET}"
        self.fails(1, "zk:// is missing", "--servers", text, "ls", "/")
        self.fails(2, "must not contain credentials", "cp", "/app", text)
        self.fails(2, "must not contain credentials", "--servers", f"zk://{text.replace('?', '&')}?chroot=create", "ls", "/")
        self.assertEqual(self.succeeds("ls", "/").split(), ["app", "zookeeper"])

    def test_a_rejected_string_is_not_quoted(self):
        for text in self.wrong[0], f"ann:{SECRET}@{self.servers}", f"ann:{SECRET}":
            self.assertNotIn(SECRET, self.fails(1, "cannot use the connection string: ", "--servers", text, "ls", "/"))

    def test_options_without_the_scheme_are_neither_used_nor_quoted(self):
        for query in f"token={SECRET}", f"passwx=ann:{SECRET}", "session_timeout=40s":
            text = f"{self.servers}/app?{query}"
            for status, words in (1, ["ls", "/"]), (1, ["lock", "/l", "true"]), (2, ["doctor"]), (2, ["status"]):
                self.assertNotIn(query, self.fails(status, "zk:// is missing", "--servers", text, *words))
            self.assertNotIn(query, self.fails(2, "HOSTS/PATH must not contain", "cp", "/app", text))

    def test_a_chroot_may_have_other_characters_of_a_uri(self):
        for chroot in ("/a=c&d=e", "/a@b", "/a:b@c", "/oauth=1", "/auth=on", "/digest:a:b", "/ldap/cn=a,login=b", "/ldap/env=prod;auth=none",
                       "/r&password_policy=1", "/a&auth=true"):
            self.succeeds("create", "-p", chroot + "/x", chroot)
            self.assertEqual(self.succeeds("--servers", self.servers + chroot, "get", "/x"), chroot)
            self.fails(1, f"cannot use {self.servers}{chroot}/y: ", "--servers", f"{self.servers}{chroot}/y", "get", "/x")

    def test_a_path_is_quoted_as_it_is(self):
        for path in "/hosts/a=1,auth=none/b", "/what?password=x", "/a:b@c", "/digest:a:b":
            self.fails(1, f"{path}: no_node", "get", path)

    def test_a_password_file_needs_a_user(self):
        for servers in self.servers, f"zk://{self.servers}":
            self.fails(2, "--password-file needs a user name", "--servers", servers, "--password-file", "password", "create", "/x")
        self.fails(1, "no_node", "get", "/x")

    def test_no_message_quotes_a_password_that_follows_its_user_or_fills_a_file(self):
        (self.folder / "password").write_text(SECRET + "\n")
        pair = f"ann:{SECRET}"
        for words in (["--auth", "digest", pair], ["--auth=digest", pair], ["--config", "password"],
                      *(["--servers", f"{self.servers}/app?{query}"] for query in (f"user=ann&pass={SECRET}", f"digest={pair}"))):
            self.assertRegex(self.all_output(TOOL, *words, "ls", "/"), "^zkr: ")
        for words in ["--login", pair], [f"--login={pair}"]:
            self.assertRegex(self.all_output(TOOL, *words, "ls", "/", env={"ZKR_PASSWORD": ""}), "^zkr: .*ann:")

    def test_a_mistyped_acl_of_a_principal_is_shown(self):
        self.fails(2, "sasl:ann@EXAMPLE.COM:cdrwz", "create", "/a", "--acl", "sasl:ann@EXAMPLE.COM:cdrwz")

    def test_a_command_that_needs_no_servers_ignores_a_mistyped_list(self):
        env = {"ZKR_SERVERS": self.wrong[0]}
        self.succeeds("status", self.servers, env=env)
        server = self.start(TOOL, "server", "--port", "0", env=env)
        wait_until(lambda: "listening" in server.out(), "the server")


if __name__ == "__main__":
    unittest.main()
