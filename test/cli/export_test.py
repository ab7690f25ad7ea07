"""`zkr export` and `zkr import`: a tree in a file, and the same tree again. The tool is the first argument."""

import base64
import hashlib
import json
import re
import unittest
import urllib.request

from durable import acl, connection, durable_server, string
from tool import FACTOR, TICK_MS, TOOL, tool_test, wait_until

OPEN = ["world:anyone:cdrwa"]
READ_ONLY = (1, b"world", b"anyone")


def lines(text):
    """The znodes of an export, without the fields that transfer_test.py covers."""
    return [{name: value for name, value in json.loads(line).items() if name not in ("next_sequence", "export_start", "export_end")}
            for line in text.splitlines()]


def line(path, **members):
    return json.dumps({"path": path} | members) + "\n"


class export_test(tool_test):
    def setUp(self):
        super().setUp()
        self.env["XDG_STATE_HOME"] = str(self.folder)
        self.file = self.folder / "export.jsonl"

    def second_server(self, *options):
        """Gives its address."""
        server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms", *options)
        return wait_until(lambda: server.out().endswith("\n") and server.out(), "the server's address").split()[-1]

    def write(self, text):
        self.file.write_bytes(text.encode() if isinstance(text, str) else text)
        return str(self.file)


class there_and_back(export_test):
    def test_everything_comes_back(self):
        data = {"/app": b"hello", "/app/text": 'zwei\nZeilen "ü"\t'.encode(), "/app/bytes": bytes(range(256)),
                "/app/nul": b"\0", "/app/empty": b"", "/app-2": b"x", "/app/ä b'\"{}": b"odd name", "/app/text/below": b"1",
                "/app/control": b"\x1b[31m", "/app/half": b"\xc3\n\xa9"}
        for path, value in sorted(data.items()):
            self.succeeds("create", path, "--file", "-", data=value)
        exported = self.succeeds("export", "/")
        found = {one["path"]: one for one in lines(exported)}
        self.assertEqual(list(found), ["/", "/app", "/app/bytes", "/app/control", "/app/empty", "/app/half", "/app/nul",
                                       "/app/text", "/app/text/below", "/app/ä b'\"{}", "/app-2"])
        self.assertEqual(found["/app"], {"path": "/app", "acl": OPEN, "data": "hello"})
        self.assertEqual(found["/app/control"]["data_base64"], "G1szMW0=")
        self.assertNotIn("data", found["/app/empty"])
        other = {"ZKR_SERVERS": self.second_server()}
        self.assertEqual(self.succeeds("import", env=other, data=exported.encode()), "created 10 nodes\n")
        self.assertEqual(self.succeeds("export", env=other), exported)
        for path, value in data.items():
            self.assertEqual(self.zkr("get", path, env=other).stdout, value)

    def test_below_another_node(self):
        self.succeeds("create", "-p", "/app/a", "1")
        exported = self.write(self.succeeds("export", "/app"))
        self.assertEqual(self.succeeds("import", exported, "--under", "/copies/monday"), "created 2 nodes\n")
        self.assertEqual(self.succeeds("get", "/copies/monday/app/a"), "1")
        self.assertEqual(lines(self.succeeds("export", "/copies"))[-1], {"path": "/copies/monday/app/a", "acl": OPEN, "data": "1"})

    def test_a_folder_tells_kinds_apart(self):
        folder = str(self.folder / "data")
        server = durable_server(folder)
        self.addCleanup(server.kill)
        at = {"ZKR_SERVERS": server.address}
        self.succeeds("create", "/brief", "--mode", "ttl", "--ttl", "1h", env=at)
        self.succeeds("create", "/box", "--mode", "container", env=at)
        self.succeeds("create", "/plain", "x", env=at)
        session = connection(server.address)
        session.create(1, "/mine", ephemeral=True)
        session.receive()
        live = {one["path"]: one.get("kind") for one in lines(self.succeeds("export", env=at))}
        self.assertEqual(live, {"/": None, "/box": None, "/brief": None, "/mine": "ephemeral", "/plain": None})
        server.kill()
        done = self.zkr("data", "export", folder)
        self.assertEqual((done.returncode, done.stderr), (0, b""))
        found = {one["path"]: (one.get("kind"), one.get("ttl_ms")) for one in lines(done.stdout.decode())}
        self.assertEqual(found, {"/": (None, None), "/box": ("container", None), "/brief": ("ttl", 3_600_000),
                                 "/mine": ("ephemeral", None), "/plain": (None, None)})
        self.assertEqual(self.succeeds("data", "export", folder, "/plain"),
                         '{"path":"/plain","acl":["world:anyone:cdrwa"],"data":"x","export_start":true,"export_end":1}\n')
        self.assertEqual(self.zkr("import", data=done.stdout).stdout.decode(), "created 3 nodes, left out 1 ephemeral\n")
        self.fails(1, "no_node", "data", "export", folder, "/nowhere")

    def test_large_nodes(self):
        config = self.folder / "zoo.cfg"
        config.write_text("jute.maxbuffer=6000000\n", encoding="ascii")
        large = {"ZKR_SERVERS": self.second_server(str(config), "--data", str(self.folder / "large"))}
        data = b"\xfe\0" * 900_000
        text = line("/large", data_base64=base64.b64encode(data).decode())
        self.succeeds("import", env=large, data=text.encode())
        self.assertEqual(self.zkr("get", "/large", env=large).stdout, data)
        exported = self.zkr("export", env=large).stdout
        run = self.zkr("import", data=line("/first").encode() + exported)
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stderr.decode(), r"/large: connection_loss \(.*about 1800\d+ bytes exceeds the server's jute.maxbuffer.*created at least 1 nodes")


class files(export_test):
    def test_a_file_appears_whole_or_not_at_all(self):
        self.succeeds("create", "/a", "new")
        path = self.write("old\n")
        self.fails(1, "no_node", "export", "/nowhere", "-o", path)
        self.assertEqual(self.file.read_text(encoding="ascii"), "old\n")
        self.assertEqual(self.succeeds("export", "/a", "-o", path), "")
        self.assertEqual(lines(self.file.read_text(encoding="ascii")), [{"path": "/a", "acl": OPEN, "data": "new"}])
        self.assertEqual([one.name for one in self.folder.glob("export*")], ["export.jsonl"])

    def test_what_an_editor_saved_reads_the_same(self):
        text = "\r\n".join(["\ufeff" + '{"path": "/a/b", "data": "é"}', '{"path":"/a"}', "", " "]) + "\r\n"
        self.assertEqual(self.succeeds("import", self.write(text)), "created 2 nodes\n")
        self.assertEqual(self.succeeds("get", "/a/b"), "é")

    def test_a_wrong_line_is_named_and_nothing_done(self):
        for wrong, says in (  # the second of two lines
                            ('{"path": "/b"', "expected a JSON object"), ('{"path": "/b", "dat": ""}', "unknown field 'dat'"),
                            ('{"data": ""}', "'path' is missing"), ('{"path": "b"}', "'path'"),
                            ('{"path": "/b", "acl": ["anyone:r"]}', "not an ACL entry"),
                            ('{"path": "/b", "acl": ["digest:ann:x:r"]}', "in place of the password hash"),
                            ('{"path": "/b", "data_base64": "a"}', "not valid base64"), ('{"path": "/b", "kind": "ttl"}', "ttl_ms"),
                            ('{"path": "/b", "data": "a\tb"}', "expected a JSON object")):
            self.assertRegex(self.zkr("import", self.write(line("/a") + wrong + "\n")).stderr.decode(),
                             f"^zkr: [^\n]*: line 2: [^\n]*{says}[^\n]*\n$")
        self.fails(1, "/a appears twice, in lines 1 and 3", "import", self.write(line("/a") + line("/b") + line("/a")))
        self.fails(1, "contains no znodes", "import", data=b"")
        self.fails(1, "No such file", "import", "/nowhere/x")
        self.assertEqual(self.succeeds("ls", "/"), "zookeeper\n")


class nodes_that_exist(export_test):
    def setUp(self):
        super().setUp()
        self.succeeds("create", "/a", "old")
        self.path = self.write(line("/a", data="new", acl=["world:anyone:cdra"]) + line("/a/b", data="b", acl=OPEN))

    def test_refused(self):
        self.fails(1, "nothing was done: 1 of 2 znodes already exist (the first is /a)", "import", self.path)
        self.assertEqual(self.succeeds("ls", "/a"), "")

    def test_kept(self):
        self.assertEqual(self.succeeds("import", self.path, "--keep", "--dry-run"), "+ /a/b\nwould create 1 nodes, set 0\n")
        self.assertEqual(self.succeeds("import", self.path, "--keep"), "created 1 nodes, kept 1\n")
        self.assertEqual((self.succeeds("get", "/a"), self.succeeds("get", "/a/b")), ("old", "b"))

    def test_replaced(self):
        self.assertEqual(self.succeeds("import", self.path, "--replace", "-n"), "~ /a\n+ /a/b\nwould create 1 nodes, set 1\n")
        self.assertEqual(self.succeeds("get", "/a"), "old")
        self.assertEqual(self.succeeds("import", self.path, "--replace"), "created 1 nodes, set 1\n")
        self.assertEqual(lines(self.succeeds("export", "/a")), [{"path": "/a", "acl": ["world:anyone:cdra"], "data": "new"},
                                                                {"path": "/a/b", "acl": OPEN, "data": "b"}])


class access_lists(export_test):
    def test_lists_that_shut_out_the_import_itself(self):
        hash_of_ann = "digest:ann:" + "A" * 27 + "=:cdrwa"
        nodes = [{"path": "/shut", "acl": ["world:anyone:r", hash_of_ann]}, {"path": "/shut/a", "acl": ["world:anyone:r"]},
                 {"path": "/shut/a/b", "acl": ["world:anyone:r"], "data": "x"}]
        folder = str(self.folder / "data")
        server = durable_server(folder)
        self.addCleanup(server.kill)
        text = "".join(map(json.dumps, nodes)).replace("}{", "}\n{") + "\n"
        self.assertEqual(self.succeeds("import", env={"ZKR_SERVERS": server.address}, data=text.encode()), "created 3 nodes\n")
        server.kill()
        self.assertEqual(lines(self.succeeds("data", "export", folder, "/shut")), nodes)

    def test_a_list_that_is_not_shown_whole_is_not_exported(self):
        ann = {"ZKR_AUTH": "digest:ann:secret"}
        session = connection(self.servers)
        who = b"ann:" + base64.b64encode(hashlib.sha1(b"ann:secret").digest())
        created = (1, string("/hers") + string("x") + acl([READ_ONLY, (31, b"digest", who)]) + bytes(4))
        self.assertEqual(session.call_all([created])[0][0], 0)
        self.fails(1, "ZKR_AUTH", "export", "/hers")
        self.assertIn(f'"digest:{who.decode()}:cdrwa"', self.succeeds("export", "/hers", env=ann))


class interrupted(export_test):
    def test_goes_on_where_it_ended(self):
        server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms", "--faults")
        said = wait_until(lambda: server.out().count("\n") == 2 and server.out(), "the server's addresses")
        at = {"ZKR_SERVERS": said.split()[2]}
        url, token = re.search(r"faults on (\S+) token (\S+)", said).groups()
        rule = {"at": "create", "path": "/shut/500", "action": "close_before"}
        urllib.request.urlopen(urllib.request.Request(url + "/faults", json.dumps(rule).encode(),
                                                      {"Authorization": f"Bearer {token}"})).close()
        path = self.write(line("/shut", acl=["world:anyone:r"]) + "".join(line(f"/shut/{i:03}", acl=OPEN) for i in range(1000)))
        run = self.zkr("import", path, env=at)
        self.assertEqual((run.returncode, run.stdout), (1, b""))
        said = re.search(r"connection_loss .*; created at least (\d+) nodes of 1001; to continue, run the command again with --keep and ZKR_AUTH=(\S+)\n$",
                         run.stderr.decode())
        self.assertIsNotNone(said, run.stderr)
        self.assertGreater(int(said[1]), 0)
        done = self.succeeds("import", path, "--keep", env=at | {"ZKR_AUTH": said[2]})
        created, kept = map(int, re.fullmatch(r"created (\d+) nodes, kept (\d+)\n", done).groups())
        self.assertEqual(created + kept, 1001)
        exported = lines(self.succeeds("export", "/shut", env=at))
        self.assertEqual((len(exported), exported[0]["acl"]), (1001, ["world:anyone:r"]))


if __name__ == "__main__":
    unittest.main()
