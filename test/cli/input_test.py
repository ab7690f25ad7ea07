#!/usr/bin/env python3
"""Tests of the tool's arguments and of the files that it reads. Usage: input_test.py ZKR [CLASS]"""

import base64
import contextlib
import functools
import gzip
import json
import os
import pty
import re
import resource
import subprocess
import tty
import unittest
import urllib.request
from pathlib import Path

from ensemble_test import free_ports
from tool import FACTOR, TOOL, tool_test, wait_until

# The ways in which editors, PowerShell and other tools save the same text.
SAVED = {
    "UTF-8": lambda text: text.encode(),
    "UTF-8 with BOM": lambda text: text.encode("utf-8-sig"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "mixed line endings": lambda text: text.replace("\n", "\r", 1).encode(),
    "no final newline": lambda text: text.rstrip("\n").encode(),
    "empty lines at the end": lambda text: text.encode() + b"\n\r\n",
    "joined files with BOM": lambda text: b"".join(line.encode("utf-8-sig") for line in text.splitlines(True)),
}
# The ways that put NUL bytes into the file. All get the same message.
SAVE_AS_UTF8 = "must be UTF-8 text"
UNREADABLE = {
    "UTF-16LE with CRLF": lambda text: ("\ufeff" + text.replace("\n", "\r\n")).encode("utf-16-le"),
    "UTF-16BE": lambda text: ("\ufeff" + text).encode("utf-16-be"),
    "UTF-16LE without BOM": lambda text: text.encode("utf-16-le"),
    "UTF-32": lambda text: text.encode("utf-32"),
    "gzip": lambda text: gzip.compress(text.encode()),
    "a UTF-16 file appended": lambda text: text.encode() + text.encode("utf-16"),
}


class input_test(tool_test):
    def write(self, name, content):
        file = self.folder / name
        file.write_bytes(content if isinstance(content, bytes) else content.encode())
        return str(file)

    def another_server(self, *words):
        """Returns the address of a new server, and all that it has printed."""
        server = self.start(TOOL, "server", "--port", "0", *words)
        said = wait_until(lambda: server.out().endswith("\n") and server.out() or not server.running(), "the address")
        self.assertTrue(server.running(), server.err())
        return re.search(r"listening on (\S+)", said)[1], said

    def content(self, path="/c"):
        return json.loads(self.succeeds("config", "get", path, "--json"))["content"]


class arguments(input_test):
    def options_with_values(self, *command, placeholder="[A-Z]+"):
        """Yields (command, option) for the command and those below it, as --help lists them."""
        below, _, options = self.succeeds(*command, "--help").partition("\nOptions:")
        for option in re.findall(rf"^  (?:-\w,)?(--[a-z-]+) {placeholder}\b", options, re.MULTILINE):
            yield command, option
        for name in re.findall(r"^  ([a-z]+) {2,}", below, re.MULTILINE):
            yield from self.options_with_values(*command, name, placeholder=placeholder)

    def test_every_option_rejects_an_empty_value(self):
        found = list(self.options_with_values())
        self.assertLessEqual({(("data", "restore"), "--output"), (("reconfig",), "--add"), (("server",), "--compat"),
                              (("cp",), "--source-auth"), (("mirror",), "--target-cacert")}, set(found))
        for command, option in found:
            if option not in ("--payload", "--four-letter-words"):
                words = [*(command or ["whoami"]), option, ""]
                # Since version 2.6, CLI11 reports missing arguments before invalid ones.
                for _ in range(4):
                    said = self.fails(2, "", *words)
                    if not (missing := re.search(r"(\S+) is required|requires (--[a-z-]+)", said)):
                        break
                    name = missing[1] or missing[2]
                    words += [name, "/p" if name == "--job" else "1"] if name.startswith("--") else ["/p"]
                self.assertIn(f"{option}: the value must not be empty", said, words)

    def test_no_integer_option_is_octal(self):
        found = list(self.options_with_values(placeholder="(?:N|K|PORT)"))
        self.assertIn((("cron",), "--attempts"), found)
        for command, option in found:  # 08 is no octal number, and the unknown option keeps the command from running
            run = self.zkr(*command, option, "08", "--unknown")
            self.assertEqual(run.returncode, 2, (command, option))
            self.assertNotIn(b"08", run.stderr)

    def test_an_empty_value_changes_nothing(self):
        self.succeeds("create", "/a", "precious")
        self.succeeds("config", "set", "/c", "a=1")
        for words in (["set", "/a", "--file", ""], ["set", "--file=", "/a"], ["--servers=", "set", "/a", "x"],
                      ["set", "/a", "x", "--version", ""], ["rm", "/a", ""], ["config", "publish", "/c", ""],
                      ["config", "get", "/c", ""], ["config", "set", "/c", "a=2", "--expect="], ["import", ""],
                      ["data", "check", ""], ["server", "", "--print-config"], ["status", ""], ["man", ""],
                      ["acl", "set", "--recursive", "/a", ""], ["acl", "set", "--recursive", "", "world:anyone:r"],
                      ["ensemble", "init", "", "--tls", "--dir", str(self.folder / "new")], ["cp", "/a", ""], ["mv", "", "/b"],
                      ["break", "/a", ""], ["lock", "/l", "--", ""], ["lock", "/l", ""]):
            self.fails(2, "must not be empty", *words, data=b"a=3\n")
        self.fails(2, "unknown command ''", "", "ls", "/")
        self.assertEqual((self.succeeds("get", "/a"), self.content()), ("precious", {"a": "1"}))

    def test_dashes_at_the_end_belong_to_the_command(self):
        for dashes in (["--"], []):
            self.assertEqual(self.succeeds("lock", "/l", *dashes, "echo", "a", "--"), "a --\n")
        self.fails(2, "echo", "lock", "/l", "--id", "my", "echo", "--", "true")

    def test_empty_values_that_have_a_meaning(self):
        self.succeeds("create", "/a", "")
        self.succeeds("create", "/b", "x")
        self.assertEqual(self.succeeds("grep", "", "/b"), "/b:x\n")
        self.assertIn("4lw.commands.whitelist=\n", self.succeeds("server", "--four-letter-words", "", "--print-config"))
        for dashes in (["--"], []):
            self.assertEqual(self.zkr("lock", "/l", *dashes, "printf", "[%s]", "", "--id=").stdout, b"[][--id=]")
        self.succeeds("ls", "/", env={"ZKR_CONFIG": "", "ZKR_TLS": "", "ZKR_LOGIN_USER": ""})

    def test_combined_short_options_before_the_path_of_a_lock(self):
        self.assertEqual(self.zkr("lock", "-xw", "50", "/l", "echo", "-n", "ran").stdout, b"ran")

    def test_standard_input_is_read_only_once(self):
        self.succeeds("create", "/a", "precious")
        self.fails(1, "two arguments read from standard input", "--login", "ann", "--password-file", "-", "set", "/a",
                   "--file", "-", data=b"secret\nnew data")

    def test_closed_standard_input_is_not_empty_data(self):
        self.succeeds("create", "/a", "precious")
        for name in ("-", "/dev/stdin"):
            run = subprocess.run([TOOL, "--servers", self.servers, "set", "/a", "--file", name], capture_output=True,
                                 preexec_fn=lambda: os.close(0), check=False)
            self.assertEqual((run.returncode, run.stderr), (1, b"zkr: cannot read standard input: it is closed\n"))
        self.assertEqual(self.succeeds("get", "/a").strip(), "precious")

    def test_an_empty_pipe_replaces_only_empty_data(self):
        self.succeeds("create", "/a", "precious")
        for name in ("-", "/dev/stdin"):
            self.fails(1, "the pipe is empty", "set", "/a", "--file", name, data=b"")
        self.assertEqual(self.succeeds("get", "/a"), "precious")
        self.succeeds("set", "/a", "--file", self.write("empty", b""))
        self.assertEqual(self.succeeds("set", "/a", "--file", "-", data=b""), "2\n")
        self.fails(1, "version", "set", "/a", "--version", "1", "--file", "-", data=b"")

    def test_a_compressed_export_is_named_as_a_cause(self):
        self.fails(1, "compressed", "import", "-", data=gzip.compress(b'{"path": "/a"}'))

    def test_a_malformed_credential_is_named(self):
        self.fails(2, "--source-auth and ZKR_SOURCE_AUTH", "cp", "/a", "/b", "--source-auth", "secret")

    def test_a_path_that_can_match_nothing(self):
        self.fails(2, "missing leading '/'", "data", "log", str(self.folder), "--path", "app")


class defaults(input_test):
    def identities(self, text):
        return {line for line in self.succeeds("--config", self.write("defaults", text), "whoami").splitlines()
                if line.startswith("digest:")}

    def test_several_servers(self):
        other, _ = self.another_server()
        self.succeeds("--servers", other, "create", "/other")
        for line in (f"servers={other},{other}", f'servers = "{other},{other}" ; both', f"servers = {other} # one",
                     f'[default]\n"servers" = ["{other}"]', f"servers=zk://{other},{other}"):
            self.assertEqual(self.succeeds("--config", self.write("defaults", line), "ls", "/"), "other\nzookeeper\n", line)

    def test_a_password_is_taken_whole(self):
        for i, password in enumerate(["a;b", "a,b", "a b c", "a#b", "a=b", "it's", "[a]", "a,b:c", "a\\n", "a,"]):
            self.succeeds("--auth", f"digest:ann:{password}", "create", f"/p{i}", "--acl", "auth::cdrwa")
            self.succeeds("--config", self.write("defaults", f"auth = digest:ann:{password}\n"), "get", f"/p{i}")
        self.succeeds("--auth", "digest:ann:a ; b", "create", "/q", "--acl", "auth::cdrwa")
        self.succeeds("--config", self.write("defaults", "auth = 'digest:ann:a ; b' ; a comment\n"), "get", "/q")

    def test_lists(self):
        for text in ("auth = digest:a:1 digest:b:2", "auth=digest:a:1,digest:b:2", "auth=digest:a:1\nverbose=false\nauth=digest:b:2",
                     'auth = ["digest:a:1", "digest:b:2"]', "auth = [digest:a:1,\n  digest:b:2]"):
            self.assertEqual(self.identities(text), {"digest:a", "digest:b"}, text)

    def test_a_section_applies_only_to_its_command(self):
        file = self.write("defaults", "create.parents\n[lock]\nwait = 0\n[server]\nport = 1\n[config.publish]\nformat = env\n")
        self.assertEqual(self.succeeds("--config", file, "create", "/a/b"), "/a/b\n")
        self.succeeds("--config", file, "config", "publish", "/c", data=b'A="x"\n')
        self.assertEqual(self.content(), {"A": "x"})

    def test_a_typed_limit_of_the_wait_beats_the_file(self):
        wait_until(self.elect("/l", "--events").events, "the holder")
        limit = f"{FACTOR}s"
        for text, typed in [*((text, "--wait") for text in ("lock.try = true", "lock.try = false", "lock.wait = 1h", "timeout = 1h")),
                            *((text, "--timeout") for text in ("lock.try = false", "lock.wait = 1h", "timeout = 1h"))]:
            self.fails(110, f"timed out after {limit}", "--config", self.write("defaults", text), "lock", "/l", typed, limit, "--", "true")
        run = self.zkr("--config", self.write("defaults", "lock.wait = 1h"), "lock", "/l", "--try", "--", "true")
        self.assertEqual((run.returncode, run.stderr), (110, b""))

    def test_a_shell_test_is_not_a_list(self):
        for key in ("elect.check", "lock.command", "watch.exec"):
            for value in ("[ ! -e / ]", "[[ -e / ]]", "[ -e / ] && true", "[ -e / ] && true\n[lock]", '[ "a" = b ]', "[ echo yes ]", '["echo yes"]'):
                self.fails(2, "in quotes", "--config", self.write("defaults", f"{key} = {value}"), "ls", "/")
        defaults = self.write("defaults", "lock.command = '[ -e / ] && echo yes'")
        self.assertEqual(self.succeeds("--config", defaults, "lock", "/l"), "yes\n")

    def test_a_flag_that_is_off_conflicts_with_nothing(self):
        self.succeeds("--config", self.write("defaults", "lock.shared = false"), "lock", "/l", "--permits", "2", "--", "true")

    def test_mistakes_are_errors(self):
        for text, says in [("server=a", "line 1: unknown key 'server' (did you mean 'servers'?)"), ("\nacl=auth::r", "line 2: unknown key 'acl'"),
                           ("[lock]\nalc=x", "zkr lock has no such option"), ("[lokc]\nacl=x", "no such command (did you mean 'lock'?)"),
                           ("[lock]\nservers=a", "move it before the first section"), ("servers=", "has no value"),
                           ("servers", "has no value"), ("servers=a\nservers=b", "line 2: 'servers' is already set in line 1"),
                           ("auth: digest:ann:secret=", "line 1: expected KEY = VALUE"), ('auth="digest:ann:secret', "quote"),
                           ('servers=["a", "b"]', "takes one value"), ("auth=[digest:ann:secret,", "no closing ]"),
                           ("config=other", "cannot be set in a file"), ("timeout=soon", "is not a duration")]:
            file = self.write("defaults", text)
            self.fails(2, says, "--config", file, "create", "/a")
            run = self.zkr("create", "/a", env={"ZKR_CONFIG": file})
            self.assertEqual(run.returncode, 2, text)
            self.assertNotIn(b"secret", run.stderr)
        self.assertEqual(self.succeeds("ls", "/"), "zookeeper\n")
        self.succeeds("ls", "--help", env={"ZKR_CONFIG": self.write("defaults", "server=a")})


class formats(input_test):
    def publish(self, name, text, *words):
        """Returns the published content and the warnings."""
        run = self.zkr("config", "publish", "/c", self.write(name, text), *words)
        self.assertEqual(run.returncode, 0, (text, run.stderr))
        return self.content(), run.stderr.decode()

    def test_junk_replaces_nothing_under_any_name(self):
        self.succeeds("config", "set", "/c", "db=jdbc:x?ssl=true", "limit=20")
        good = self.succeeds("config", "get", "/c", "--json")
        junk = [good[:-8], good.replace("}}", ",}}"), good + good, json.dumps(json.loads(good), indent=2)[:-1], '["a=b"]',
                "{'db': 'x?ssl=true'}", '<html><a href="/login">502</a></html>\n', '<?xml version="1.0"?>\n',
                "---\ndb: x?ssl=true\n", "db:\n  url: x?ssl=true\n", "- name=x\n", "[db]\nurl=x\n", "404 page not found\n",
                "db:\n\n  # comment\n  url: x\n", "db: |\n  a=b\n", '[{"a":"b=c"}]', "{db=x, limit=20}\n",
                "404: Not Found", "Forbidden", "a=1\n<<<<<<< HEAD\nb=2\n=======\nb=3\n>>>>>>> other\n", b"\0" * 100]
        for name in ("app", "app.properties", "app.env", "app.json"):
            for text in junk:
                says = "line " if isinstance(text, str) and "\n" in text else ""
                self.fails(1, says, "config", "publish", "/c", self.write(name, text))
        for name in ("app", "app.properties", "app.env"):
            self.fails(1, "", "config", "publish", "/c", self.write(name, '{"message":"Not Found","status":"404"}'))
        for text in ("db: jdbc:x?ssl=true\n", "Moved to http://host/login?next=/\n", 'name = "x"\n', "path=C:\\temp\n",
                     'PASS="a b"\n', "LIMIT=20 # checked\n", '{"error": "not found"}', "db: x\n",
                     "dir=C:\\\nport=80\n"):
            self.fails(1, "--format", "config", "publish", "/c", data=text.encode())
        self.assertEqual(self.succeeds("config", "get", "/c", "--json"), good)

    def test_dotenv(self):
        text = ('# comment\nexport DB=shop\n  PASS = "a b # c" # d\nLIMIT=20 # checked\nCOLOR=#fff\nNONE= # nothing\n'
                "RAW='a\\n$B\"'\nESCAPES=\"a\\n\\\"\\\\\\$B\\d\"\nPEM=\"one\ntwo\"\nWIN=C:\\temp \nexport=1\nURL=a=b#c\n")
        meant = {"DB": "shop", "PASS": "a b # c", "LIMIT": "20", "COLOR": "#fff", "NONE": "", "RAW": 'a\\n$B"',
                 "ESCAPES": 'a\n"\\$B\\d', "PEM": "one\ntwo", "WIN": "C:\\temp", "export": "1", "URL": "a=b#c"}
        for name in (".env", ".env.production", "settings"):
            self.assertEqual(self.publish(name, text), (meant, ""))
        self.assertEqual(self.publish("x", 'A="x"\n', "--format", "env"), ({"A": "x"}, ""))
        self.assertEqual(self.publish(".env", 'A="x"\n', "--format", "lines"), ({"A": '"x"'}, ""))
        content, warnings = self.publish(".env", "A=1\nB=${A}\nA=2\n", "--format", "env")
        self.assertEqual(content, {"A": "2", "B": "${A}"})
        self.assertRegex(warnings, "line 2: variables are not expanded.*\n.*line 3: the key appears more than once")
        for text, says in [('A="1\n2"\nB="x\n', "line 3: the value has no closing quote"), ("A='x'y\n", "line 1: only a comment"),
                           ('A=1\nB="x\n', "line 2: the value has no closing quote")]:
            self.fails(1, says, "config", "publish", "/c", self.write(".env", text))

    def test_shell_statements_are_not_values(self):
        for line in ("export B=1 C=2", "B=1; export B", "set B=1", "B+=2"):
            self.fails(1, "line 2: ", "config", "publish", "/c", self.write(".env", f"A=1\n{line}\n"))
        self.assertEqual(self.publish(".env", "OPTS=-Da=1 b=2\nDSN=a=1;b=2\n"), ({"OPTS": "-Da=1 b=2", "DSN": "a=1;b=2"}, ""))

    def test_a_doubt_is_an_error_unless_the_format_is_given(self):
        doubts = [(".env", "A=${B}\n", "env", "variables are not expanded"), ("app", "export A=$B\n", "env", "variables are not expanded"),
                  ("app", "limit=20 # per host\n", "lines", "the comment would be part"), ("app", 'etag="abc"\n', "lines", "the quotes"),
                  ("app", "limit=20 \n", "lines", "surrounding spaces"), ("app", b"city=Z\xfcrich\n", "lines", "is not UTF-8"),
                  ("backup.env", "a=1\\n2\n", "env", "use --format lines if zkr config get wrote the file")]
        doubts += [(name, f"A=1\n{character}B=2\n", form, "zero-width character") for character in "\u00a0\u200b"
                   for name, form in ((".env", "env"), ("app.properties", "properties"), ("app", "lines"))]
        for number, (name, text, form, says) in enumerate(doubts):
            words = ["config", "publish", f"/c{number}", self.write(name, text)]
            self.assertIn("--format", self.fails(1, says, *words))
            self.fails(1, "no_node", "stat", f"/c{number}")
            self.assertEqual(self.zkr(*words, "--format", form).returncode, 0, text)

    def test_what_a_format_prescribes_is_only_a_warning(self):
        content, warnings = self.publish("app.properties", b"city=Z\xfcrich\nlimit=1\nlimit=2\n")
        self.assertEqual(content, {"city": "Z\u00fcrich", "limit": "2"})
        self.assertRegex(warnings, "more than once.*\n.*ISO 8859-1")

    def test_a_configuration_is_copied_through_a_pipe(self):
        self.succeeds("config", "set", "/source", "db:port=5432")
        self.succeeds("config", "publish", "/c", data=self.succeeds("config", "get", "/source").encode())
        self.assertEqual(self.content(), {"db:port": "5432"})

    def test_java_properties(self):
        stored = "#Mon Mar 02\n! comment\nlimit = 20\nurl=jdbc\\:x\\=y\nname=caf\\u00e9\nlist=a,\\\n    b\na\\ b\\:c=\\ x \n"
        meant = {"limit": "20", "url": "jdbc:x=y", "name": "caf\u00e9", "list": "a,b", "a b:c": " x "}
        for name in ("app.properties", "settings"):
            self.assertEqual(self.publish(name, stored), (meant, ""))
        self.assertEqual(self.publish("app.properties", 'a: 1\nb 2\nc\nd="x" # y\ne=\\t\\q\n'),
                         ({"a": "1", "b": "2", "c": "", "d": '"x" # y', "e": "\tq"}, ""))
        content, warnings = self.publish("app.properties", "a=caf\u00e9\n".encode("latin-1"))
        self.assertEqual(content, {"a": "caf\u00e9"})
        self.assertIn("ISO 8859-1", warnings)
        self.fails(1, "line 2: \\u must be", "config", "publish", "/c", self.write("app.properties", "a=1\nb=C:\\users\n"))
        self.fails(1, "--format lines", "config", "publish", "/c", self.write("app.properties", "db:host=x\n"))

    def test_json(self):
        flat = '{"a": "x", "b": 1.10, "c": true, "d": 123456789012345678901234567890}'
        meant = {"a": "x", "b": "1.10", "c": "true", "d": "123456789012345678901234567890"}
        self.assertEqual(self.publish("app.json", flat), (meant, ""))
        self.assertEqual(self.publish("app", "\n " + flat, "--format", "json"), (meant, ""))
        for text, says in [('{"a": {"b": 1}}', "'a' is a JSON object"), ('{"a": null}', "'a' is a JSON null"),
                           ('{"a": 1, "a": 2}', "more than once"), ('{"content": {"a": "1"}, "b": "2"}', "'b' would be ignored"),
                           ('{"a=b": "1"}', "invalid key")]:
            self.fails(1, says, "config", "publish", "/c", self.write("app.json", text))

    def test_the_output_of_get_is_read_back(self):
        pairs = {"{tenant}.limit": "1", "my key": "a\\b\nc", "db:host": "<x>", "list[0]": '{"a": "b"}', "colour": "#fff"}
        self.succeeds("config", "set", "/source", *(f"{key}={value}" for key, value in pairs.items()))
        for name in ("backup", "backup.json", "backup.env"):
            for form in ([], ["--json"]):
                self.assertEqual(self.publish(name, self.succeeds("config", "get", "/source", *form)), (pairs, ""))

    def test_a_json_backup_keeps_bytes_that_are_not_utf8(self):
        changes = json.loads(self.succeeds("config", "set", "/source", b"a=caf\xe9", "b=1", "--json"))["changes"]
        self.assertEqual(base64.b64decode(changes[0]["after_base64"]), b"caf\xe9")
        backup = self.succeeds("config", "get", "/source", "--json")
        self.publish("backup", backup)
        self.assertEqual(self.zkr("config", "get", "/c", "a").stdout, b"caf\xe9")
        self.fails(1, "different values", "config", "publish", "/c", data=backup.replace("caf", "tea").encode())
        self.succeeds("config", "set", "/source", b"\xe9=1")
        self.fails(1, "is not UTF-8", "config", "get", "/source", "--json")


class saved_files(input_test):
    """Every kind of file, saved in every way, gives the same result or a message that names the cause."""

    def check_readable(self, name, text, result_of, expected):
        for way, save in SAVED.items():
            with self.subTest(way):
                self.assertEqual(result_of(self.write(name, save(text))), expected)

    def check(self, name, text, result_of, expected, command):
        self.check_readable(name, text, result_of, expected)
        for way, save in UNREADABLE.items():
            with self.subTest(way):
                run = self.zkr(*command, self.write(name, save(text)))
                self.assertIn(run.returncode, (1, 2))
                self.assertIn(SAVE_AS_UTF8, run.stderr.decode())

    def test_configurations(self):
        def published(file):
            self.succeeds("config", "publish", "/c", file)
            return self.content()

        for name, text in [("app", "a=caf\u00e9\nb=1\\n2\n"), ("app.env", 'export a=caf\u00e9\nb="1\n2"\n'),
                           ("app.properties", "a = caf\u00e9\nb = 1\\n\\\n  2\n"),
                           ("app.json", '{\n"a": "caf\u00e9",\n"b": "1\\n2"}\n')]:
            self.check(name, text, published, {"a": "caf\u00e9", "b": "1\n2"}, ["config", "publish", "/c"])

    def test_defaults(self):
        self.check("defaults", "auth = digest:j\u00fcrgen:x\ntimeout = 50s\n",
                   lambda file: "digest:j\u00fcrgen\n" in self.succeeds("whoami", "--config", file), True, ["whoami", "--config"])

    def test_server_configuration(self):
        printed = lambda file: re.findall("^(?:tickTime|dataDir)=.*", self.succeeds("server", "--print-config", file), re.MULTILINE)
        self.check("zoo.cfg", "tickTime=1234\ndataDir=/caf\u00e9\n", lambda file: set(printed(file)),
                   {"tickTime=1234", "dataDir=/caf\u00e9"}, ["server", "--print-config"])

    def test_password(self):
        address, _ = self.another_server("--sasl-users", self.write("users", 'user_ann="secret"\n'))
        login = ["--servers", address, "whoami", "--login", "ann", "--password-file"]
        self.check("password", "secret\n", lambda file: "sasl:ann\n" in self.succeeds(*login, file), True, login)

    def test_sasl_users(self):
        def accepts_bob(file):
            address, _ = self.another_server("--sasl-users", file)
            return "sasl:bob\n" in self.succeeds("--servers", address, "--login", "bob", "whoami", env={"ZKR_PASSWORD": "b"})

        self.check("users", 'user_ann="a"\nuser_bob="b";\n', accepts_bob, True, ["server", "--port", "0", "--sasl-users"])

    def test_export(self):
        self.succeeds("create", "-p", "/from/a", "caf\u00e9\r\n")

        def imported(file):
            self.succeeds("import", "--keep", file)
            data = self.succeeds("get", "/from/a")
            self.succeeds("rm", "/from/a")
            return data

        exported = self.succeeds("export", "/from")
        self.succeeds("rm", "/from/a")
        self.check("export", exported, imported, "caf\u00e9\r\n", ["import"])

    def test_pem(self):
        made = self.zkr("ensemble", "init", "1", "--tls", "--dir", str(self.folder / "ensemble"))
        if b"zkr_tls.so" in made.stderr:
            self.skipTest("the tool is built without TLS")
        self.assertEqual(made.returncode, 0, made.stderr)
        ca, client, server = (str(self.folder / "ensemble/tls" / name) for name in ("ca.pem", "client.pem", "server.pem"))

        def serve(certificate):
            _, said = self.another_server("--tls-port", "0", "--tls-certificate", certificate, "--tls-clients", ca)
            return ["whoami", "--servers", "127.0.0.1:" + re.search(r"by TLS on port (\d+)", said)[1]]

        def is_authenticated(*words):
            return "x509:CN=client\n" in self.succeeds(*words)

        whoami = serve(server)
        for file, words in [(ca, [*whoami, "--cert", client, "--cacert"]), (client, [*whoami, "--cacert", ca, "--cert"]),
                            (client, [*whoami, "--cacert", ca, "--cert", client, "--key"])]:
            self.check("saved.pem", Path(file).read_text("ascii"), functools.partial(is_authenticated, *words), True, words)
        text = Path(server).read_text("ascii")
        self.check_readable("saved.pem", text, lambda file: is_authenticated(*serve(file), "--cacert", ca, "--cert", client), True)
        for save in UNREADABLE.values():
            started = self.start(TOOL, "server", "--port", "0", "--tls-port", "0", "--tls-clients", ca, "--tls-certificate",
                                 self.write("saved.pem", save(text)))
            wait_until(started.out, "the address")
            self.assertRegex(started.err(), f"warn event=tls_files_unusable .*saved.pem.*{SAVE_AS_UTF8}")

    def test_files_that_apache_zookeeper_reads(self):
        """The tool cannot decode these files for the server, so it names the cause before it starts one."""
        port = free_ports(9)
        self.succeeds("ensemble", "init", "3", "--dir", str(self.folder), "--client-port", str(port),
                      "--quorum-port", str(port + 3), "--election-port", str(port + 6))
        # Only the other servers have data, so a start that accepts the files ends with a refusal and needs no JVM.
        for number in (2, 3):
            (self.folder / f"member-{number}/data/version-2").mkdir()
            self.write(f"member-{number}/data/version-2/log.1", "")
        start = ["ensemble", "start", "--member", "1", "--dir", str(self.folder)]
        for name in ("member-1/data/myid", "member-1/zoo.cfg"):
            text = (self.folder / name).read_text().lstrip("#").replace(" Member", "a=", 1)
            for way, save in SAVED.items():
                with self.subTest(way, file=name):
                    file = self.write(name, save(text))
                    says = f"{file}: Apache ZooKeeper cannot read a byte order mark" if "BOM" in way else "start member 2 first"
                    self.fails(1, says, *start)
            for save in UNREADABLE.values():
                self.write(name, save(text))
                self.fails(1, SAVE_AS_UTF8, *start)
            self.write(name, text)
        for text in ("1 \r\n", "", "\n1\n", "myid=1\n"):  # `echo 1 > myid` in cmd.exe writes the first of these
            self.write("member-1/data/myid", text)
            self.fails(1, "myid: the first line must contain only the server's number", *start)

    def test_the_data_of_a_znode_stays_exact(self):
        self.succeeds("create", "/a")
        for save in (SAVED | UNREADABLE).values():
            saved = save("caf\u00e9\nx\n")
            self.succeeds("set", "/a", "--file", self.write("data", saved))
            self.assertEqual(self.zkr("get", "/a").stdout, saved)

    def test_edit_removes_what_the_editor_adds(self):
        self.succeeds("create", "/a", "old")
        for way in ("UTF-8 with BOM", "CRLF"):
            self.succeeds("edit", "/a", env={"VISUAL": "cp " + self.write("new", SAVED[way](way + "\n"))})
            self.assertEqual(self.succeeds("get", "/a"), way)

    def test_edit_rejects_nul_bytes_unless_the_znode_has_some(self):
        self.succeeds("create", "/a", "old")
        editor = {"VISUAL": "cp " + self.write("new", "new".encode("utf-16")), "TMPDIR": str(self.folder)}
        run = self.zkr("edit", "/a", env=editor)
        self.assertEqual((run.returncode, self.succeeds("get", "/a")), (1, "old"))
        self.assertIn(SAVE_AS_UTF8, run.stderr.decode())
        self.succeeds("set", "/a", "--file", self.write("data", b"a\0b"))
        self.succeeds("edit", "/a", env=editor)
        self.assertEqual(self.zkr("get", "/a").stdout, "new".encode("utf-16"))


class output(input_test):
    def on_terminal(self, *words):
        ours, theirs = pty.openpty()
        tty.setraw(theirs)
        with open(ours, "rb", buffering=0) as terminal:
            subprocess.run([TOOL, *words], stdout=theirs, env=os.environ | self.env, check=True)
            os.close(theirs)
            shown = b""
            with contextlib.suppress(OSError):  # EIO marks the end
                while piece := terminal.read(65536):
                    shown += piece
        return shown

    def test_data_cannot_control_a_terminal(self):
        data = b"a\x1b[2J\xc2\x9b\rb\tc\xc3\xa9\r\n"
        self.succeeds("create", "/a", data)
        self.succeeds("config", "set", "/c", b"k=" + data)
        self.assertEqual(self.on_terminal("get", "/a"), b"a\\x1b[2J\\xc2\\x9b\\x0db\tc\xc3\xa9\r\n")
        self.assertEqual(self.zkr("get", "/a").stdout, data)
        for words in (["config", "get", "/c"], ["config", "get", "/c", "k"], ["grep", "a", "/a"], ["get", "/a", "--json"]):
            self.assertNotRegex(self.on_terminal(*words), rb"\x1b|\x9b", words)

    def test_a_job_whose_id_is_not_utf8_is_recorded(self):
        self.assertEqual(self.zkr("lock", "/job", "--once-per", "1h", "--id", b"caf\xe9", "--", "true").returncode, 0)
        self.assertEqual([run["id"] for run in json.loads(self.succeeds("history", "/job", "--json"))], ["caf\ufffd"])

    def test_a_lost_reply_is_reported_as_an_unknown_outcome(self):
        self.env["ZKR_SERVERS"], said = self.another_server("--faults")
        url, token = re.search(r"faults on (\S+) token (\S+)", said).groups()
        self.succeeds("create", "/a", "old")
        editor = {"VISUAL": "cp " + self.write("new", "edited"), "TMPDIR": str(self.folder)}
        for at, words in [("set", ["set", "/a", "x"]), ("create", ["create", "/b"]), ("remove", ["rm", "/b"]),
                          ("set", ["edit", "/a"])]:
            rule = json.dumps({"at": at, "action": "close_after"}).encode()
            request = urllib.request.Request(url + "/faults", rule, {"Authorization": "Bearer " + token})
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
            run = self.zkr(*words, env=editor)
            self.assertEqual(run.returncode, 1, words)
            self.assertIn(b"outcome unknown", run.stderr)
            self.assertNotIn(b"nothing was", run.stderr)
        self.assertEqual(self.succeeds("get", "/a"), "edited")


class limits(input_test):
    def test_a_huge_file_is_rejected_without_being_read(self):
        huge = self.write("huge", "")
        os.truncate(huge, 2 << 30)
        for words, limit in [(["create", "/a", "--file"], 256), (["config", "publish", "/c"], 256), (["ls", "/", "--config"], 16),
                             (["server", "--print-config"], 16), (["server", "--port", "0", "--sasl-users"], 16),
                             (["ls", "/", "--login", "ann", "--password-file"], 16)]:
            run = subprocess.run([TOOL, *words, huge], capture_output=True, check=False, env=os.environ | self.env,
                                 preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30)))
            self.assertIn(run.returncode, (1, 2), words)
            self.assertIn(f"larger than the limit of {limit} MiB", run.stderr.decode())

    def test_a_job_history_with_numbers_out_of_range(self):
        self.succeeds("create", "/job-runs")
        for wrong in ({"status": 1 << 32}, {"scheduled_ms": -1 << 63}, {"scheduled_ms": (1 << 64) - 1}):
            run = {"id": "a", "scheduled_ms": 1, "started_ms": 1, "took_ms": 1, "status": 0} | wrong
            self.succeeds("set", "/job-runs", json.dumps([run]))
            self.fails(1, "not a job history", "history", "/job")

    def test_deep_json_is_rejected(self):
        deep = "[" * 400000 + "]" * 400000
        self.succeeds("create", "/job-runs", "--file", self.write("deep", deep))
        self.fails(1, "not a job history", "history", "/job")
        run = self.zkr("lock", "/job", "--once-per", "1h", "--", "true")
        self.assertEqual(run.returncode, 1)
        self.assertIn(b"not a job history", run.stderr)
        self.fails(1, "limit of 200 levels", "config", "publish", "/c", data=('{"content":{"a":' + deep + "}}").encode())


if __name__ == "__main__":
    unittest.main()
