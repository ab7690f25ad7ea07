"""`zkr data restore`: earlier states of a folder, each in a new one. The tool is the first argument."""

import datetime
import functools
import json
import os
import resource
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from data_test import files_of, zkr
from durable import connection, durable_server, renumber, string
from tool import TOOL, background, wait_until

SET_DATA = 5


class restore_test(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data = self.folder / "data"
        self.made = 0

    def serve(self, data, *options):
        server = durable_server(str(data), *options)
        self.addCleanup(server.kill)
        return server

    def restore(self, moment):
        """Gives the new folder, and what the tool said."""
        self.made += 1
        new = self.folder / f"new-{self.made}"
        before = files_of(self.data)
        done = zkr("data", "restore", str(self.data), "--to", moment, "-o", str(new))
        self.assertEqual(files_of(self.data), before)
        return new, done

    def refused(self, moment, says, status=1):
        new, done = self.restore(moment)
        self.assertEqual((done.returncode, done.stdout), (status, ""))
        self.assertRegex(done.stderr, rf"^zkr: [^\n]*{says}[^\n]*\n$")
        self.assertFalse(new.exists())

    def values(self, moment):
        """Path to data, of the nodes of clients."""
        new, done = self.restore(moment)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        exported = zkr("data", "export", str(new)).stdout.splitlines()
        return {one["path"]: one.get("data", "") for one in map(json.loads, exported) if one["path"] != "/"}

    def log(self):
        return [json.loads(one) for one in zkr("data", "log", str(self.data), "--json").stdout.splitlines()]


class one_log(restore_test):
    def setUp(self):
        super().setUp()
        server = self.serve(self.data)
        for words in (["create", "/a", "1"], ["set", "/a", "2"], ["create", "/b"], ["rm", "/a"], ["create", "/c"]):
            done = subprocess.run([*zkr_at(server), *words], capture_output=True, check=True)
            self.assertEqual(done.stderr, b"")
        server.kill()
        self.writes = [one for one in self.log() if one["type"] in ("create", "set", "delete")]

    def test_every_transaction(self):
        expected = [{"/a": "1"}, {"/a": "2"}, {"/a": "2", "/b": ""}, {"/b": ""}, {"/b": "", "/c": ""}]
        self.assertEqual([self.values(hex(one["zxid"])) for one in self.writes], expected)
        self.assertEqual(self.values("0"), {})

    def test_a_time(self):
        removed = next(one for one in self.writes if one["type"] == "delete")
        before = datetime.datetime.fromtimestamp((removed["time_ms"] - 1) / 1000, datetime.timezone.utc)
        last = max(one["zxid"] for one in self.log() if one["time_ms"] < removed["time_ms"])
        for zone in (datetime.timezone.utc, datetime.timezone(datetime.timedelta(hours=-3, minutes=-30))):
            text = before.astimezone(zone).isoformat(timespec="milliseconds").replace("+00:00", "Z")
            _, done = self.restore(text)
            self.assertIn(f" has the state after transaction {hex(last)}: ", done.stdout, (text, done.stderr))
        self.refused("2001-02-03T04:05:06Z", r"the logs begin at 20\S+Z \(0x1\)")
        self.refused("yesterday", "must be a zxid", 2)
        self.refused("2001-02-03T04:05:06", "must be a zxid", 2)

    def test_a_server_goes_on_from_there(self):
        new, _ = self.restore(hex(self.writes[1]["zxid"]))
        server = self.serve(new)
        self.assertEqual(subprocess.run([*zkr_at(server), "get", "/a"], capture_output=True, check=True).stdout, b"2")
        subprocess.run([*zkr_at(server), "create", "/a/more"], capture_output=True, check=True)

    def test_damage_behind_the_moment_does_not_matter(self):
        path = next(self.data.glob("version-2/log.*"))
        content = bytearray(path.read_bytes())
        content[content.index(b"/c")] ^= 1
        path.write_bytes(content)
        self.assertEqual(self.values(hex(self.writes[2]["zxid"])), {"/a": "2", "/b": ""})
        self.refused(hex(self.writes[4]["zxid"]), "at byte")
        self.refused("2099-01-01T00:00:00Z", "is damaged after 0x")

    def test_no_server_starts_on_an_interrupted_restore(self):
        def limit_file_size(handler):
            signal.signal(signal.SIGXFSZ, handler)
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))

        # The write that exceeds the limit either kills the tool or fails, as on a full disk.
        for handler, status in ((signal.SIG_DFL, -signal.SIGXFSZ), (signal.SIG_IGN, 1)):
            new = self.folder / handler.name
            words = ["data", "restore", str(self.data), "--to", hex(self.writes[1]["zxid"]), "-o", str(new)]
            done = subprocess.run([TOOL, *words], capture_output=True, check=False,
                                  preexec_fn=functools.partial(limit_file_size, handler))
            self.assertEqual(done.returncode, status, done.stderr)
            server = background(TOOL, "server", "--port", "0", "--data", str(new))
            self.addCleanup(server.end)
            wait_until(lambda one=server: one.out() or not one.running(), "the server's start or exit")
            self.assertEqual(server.out(), "")
            self.assertEqual(server.wait(), 1)
            self.assertIn("version-2", server.err())
            self.assertEqual(zkr("data", "check", str(new)).returncode, 1)
            self.assertIn("a restore that was interrupted", zkr(*words).stderr)
        new, _ = self.restore("1")
        self.assertEqual(os.listdir(new), ["version-2"])

    def test_what_there_is_not(self):
        self.refused("0x1000", "there is no transaction 0x1000; the last one before it is 0x")
        done = zkr("data", "restore", str(self.data), "--to", "1", "-o", str(self.data))
        self.assertEqual(done.returncode, 1)
        self.assertIn("already exists", done.stderr)


class several_snapshots(restore_test):
    def setUp(self):
        super().setUp()
        server = self.serve(self.data, "--snap-count", "20", "--snapshots-kept", "100")
        session = connection(server.address)
        session.create(1, "/a")
        session.receive()
        for i in range(100):
            session.call_all([(SET_DATA, string("/a") + string(str(i)) + b"\xff\xff\xff\xff")])
        wait_until(lambda: len(self.snapshots()) > 1, "a snapshot")
        server.kill()
        self.first = next(one["zxid"] for one in self.log() if one["type"] == "set")

    def snapshots(self):
        return sorted(self.data.glob("version-2/snapshot.*"), key=number_of)

    def test_no_further_back_than_the_oldest_snapshot(self):
        self.snapshots()[0].unlink()
        oldest = number_of(self.snapshots()[0])
        self.refused(hex(oldest - 1), f"only go back to zxid {oldest:#x}")
        self.assertEqual(self.values(hex(oldest)), {"/a": str(oldest - self.first)})
        self.assertEqual(self.values(hex(oldest + 1)), {"/a": str(oldest + 1 - self.first)})

    def test_a_time_that_only_a_snapshot_covers(self):
        late = "2099-01-01T00:00:00Z"
        newest = renumber(self.restore(late)[0], self.log()[-1]["zxid"])
        for older in self.snapshots()[1:]:
            older.unlink()
        newest = newest.rename(self.data / "version-2/snapshot.100000000")
        self.assertEqual(self.values(late), {"/a": "99"})
        for log in self.data.glob("version-2/log.*"):
            if number_of(log) > 1:
                log.unlink()
        self.refused(late, "the logs may lack transactions between")
        whole = newest.read_bytes()
        newest.write_bytes(whole[:len(whole) // 2])
        self.refused(late, "snapshot.100000000.*\n.*the logs may lack transactions between")
        newest.write_bytes(whole)
        newest.rename(newest.with_name("snapshot.100000005"))
        self.refused(late, "the logs may lack transactions between")

    def test_a_snapshot_that_holds_parts_of_what_came_later(self):
        """As Apache makes them while clients go on: named by the first transaction that it may lack."""
        newest = self.snapshots()[-1]
        until = number_of(newest)
        os.rename(newest, newest.with_name(f"snapshot.{until - 5:x}"))
        self.assertEqual(self.values(hex(until - 3)), {"/a": str(until - 3 - self.first)})
        for one in self.snapshots()[:-1]:
            one.unlink()
        self.refused(hex(until - 3), f"only go back to zxid {until:#x}")
        self.assertEqual(self.values(hex(until)), {"/a": str(until - self.first)})


class fuzzy_snapshot(restore_test):
    def test_every_start_of_the_replay_gives_the_same_tree(self):
        """A snapshot of Apache can hold a recreated znode, with its children, while the log still changes the former znode."""
        server = self.serve(self.data)
        for line in ("create -p /a/b/c", "set /a old", "create /a/d", "rm -r /a", "create /a new", "create -p /a/e/f"):
            subprocess.run([*zkr_at(server), *line.split()], capture_output=True, check=True)
        server.kill()
        expected = zkr("data", "dump", str(self.data), "--data").stdout
        last = self.log()[-1]["zxid"]
        snapshot = renumber(self.restore(hex(last))[0], last)
        for start in range(1, last):
            snapshot = snapshot.rename(self.data / f"version-2/snapshot.{start:x}")
            self.assertEqual(zkr("data", "dump", str(self.data), "--data").stdout, expected, start)


def number_of(path):
    return int(path.name.split(".")[1], 16)


def zkr_at(server):
    return [server.process.process.args[0], "--servers", server.address]


if __name__ == "__main__":
    unittest.main()
