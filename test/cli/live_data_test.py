#!/usr/bin/env python3
"""Tests that `zkr data` reads a consistent state from a directory that a server is writing to. Usage: live_data_test.py ZKR

ZKR_TEST_DATA_READS is the number of runs of each command against each server."""

import contextlib
import itertools
import json
import math
import os
import shutil
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path

import apache
from durable import durable_server, renumber
from live_model import set_data
from node_requests import create, multi
from tool import FACTOR, PLAIN, TOOL, wait_until
from tree_model import tree_client

READS = int(os.environ.get("ZKR_TEST_DATA_READS", "5"))
FILLERS = 300  # A snapshot has these between the two znodes that must be equal.
# On a busy machine, an unlimited writer makes each log longer, and so each command slower, than the one before.
FAST_WRITES_PER_COMMAND = 1000


class live_directory(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder = self.top / "data"
        self.folder.mkdir()
        self.acknowledged = 0
        self.last_fast_write = math.inf

    def speed_writer_up(self):
        self.last_fast_write = self.acknowledged + FAST_WRITES_PER_COMMAND

    def data(self, verb, *words, folder=None):
        self.speed_writer_up()
        run = subprocess.run([TOOL, "data", verb, folder or self.folder, *words], capture_output=True, text=True, env=PLAIN,
                             check=False, timeout=120 * FACTOR)
        self.assertEqual(run.returncode, 0, run.stderr + run.stdout[-3000:])
        self.assertEqual([line for line in run.stderr.splitlines() if "a server is using" not in line], [])
        return run.stdout

    def is_incomplete(self, why, verb, *words):
        for status, *more in ((1,), (0, "--allow-incomplete")):
            run = subprocess.run([TOOL, "data", verb, self.folder, *words, *more], capture_output=True, text=True, env=PLAIN, check=False)
            self.assertEqual(run.returncode, status, (verb, run.stderr))
            self.assertIn(why, run.stdout + run.stderr)

    def warns_of_no_logs(self, *words):
        for verb in ("check", "dump", "export", "log"):
            self.is_incomplete("if the server has a dataLogDir, pass it with --data-log", verb, *words)

    @contextlib.contextmanager
    def writing(self, address, between=lambda: None):
        """Sets /app/a and /app/z to the same rising number in one transaction, again and again."""
        client = self.enterContext(contextlib.closing(tree_client(address)))
        client.succeed([create("/app"), create("/app/a", "0"), create("/app/z", "0"),
                        *(create(f"/app/m{i}", "x" * 200) for i in range(FILLERS))])
        stop = threading.Event()

        def write():
            for first in itertools.takewhile(lambda _: not stop.is_set(), itertools.count(1, 4)):
                client.succeed([multi([set_data(f"/app/{name}", str(number)) for name in "az"]) for number in range(first, first + 4)])
                self.acknowledged = first + 3
                between()
                if self.acknowledged >= self.last_fast_write:
                    stop.wait(0.25)  # If it stopped writing, its session would expire during a slow command.

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_until(lambda: self.acknowledged > 300, "log rolls and snapshots", limit=60)
            yield
            self.assertTrue(writer.is_alive())
        finally:
            stop.set()
            writer.join()

    def check_state(self, lines, least):
        found = {node.get("path"): node.get("data") for node in map(json.loads, lines.splitlines())}
        self.assertEqual(found["/app/a"], found["/app/z"])
        self.assertGreaterEqual(int(found["/app/a"]), least)
        self.assertIn(f"/app/m{FILLERS - 1}", found)

    def read_repeatedly(self):
        for _ in range(READS):
            least = self.acknowledged
            self.assertNotRegex(self.data("check"), "damaged|torn|truncat|would report|refuse|digest|parts of")
            self.check_state(self.data("dump", "--json", "--data"), least)
            self.check_state(self.data("export"), least)
            zxids = [json.loads(line)["zxid"] for line in self.data("log", "--json").splitlines()]
            zxids = [int(one, 0) if isinstance(one, str) else one for one in zxids]
            self.assertEqual(zxids, list(range(zxids[0], zxids[0] + len(zxids))))
            self.restore(zxids[-1], least)

    def restore(self, zxid, least):
        restored = self.top / "restored"
        self.speed_writer_up()
        run = subprocess.run([TOOL, "data", "restore", self.folder, "--to", str(zxid), "-o", restored], capture_output=True,
                             text=True, env=PLAIN, check=False, timeout=120 * FACTOR)
        if run.returncode == 1 and ("only go back to" in run.stderr or "no snapshot is old enough" in run.stderr):
            return  # The server has purged that moment.
        self.assertEqual(run.returncode, 0, run.stderr)
        self.check_state(self.data("export", folder=restored), least)
        shutil.rmtree(restored)

    def test_the_bundled_server(self):
        server = durable_server(str(self.folder), "--snap-count", "100")
        self.addCleanup(server.process.end)
        with self.writing(server.address):
            self.read_repeatedly()

    @unittest.skipUnless(apache.WANTED and apache.INSTALLED, "only with scripts/test --apache")
    def test_apache(self):
        server = apache.apache_server(str(self.folder), "zookeeper.snapCount=200")
        self.addCleanup(server.process.kill)

        def purge():
            """As Apache's autopurge does, which runs at most once an hour."""
            files = {kind: sorted((int(one.suffix[1:], 16), one) for one in self.folder.glob(f"version-2/{kind}.*"))
                     for kind in ("snapshot", "log")}
            if len(files["snapshot"]) > 12:
                oldest = files["snapshot"][-8][0]
                for _, one in files["snapshot"][:-8] + [log for log in files["log"] if log[0] <= oldest][:-1]:
                    one.unlink()

        with self.writing(server.address, purge):
            self.read_repeatedly()

    def stopped_directory(self):
        server = durable_server(str(self.folder), "--snap-count", "100")
        self.addCleanup(server.process.end)
        with self.writing(server.address):
            wait_until(lambda: len(list(self.folder.glob("version-2/snapshot.*"))) > 1, "a second snapshot")
        server.kill()
        for one in self.folder.glob("version-2/*"):
            os.utime(one, (time.time() - 60,) * 2)
        return [max(self.folder.glob(f"version-2/{kind}.*"), key=lambda one: int(one.suffix[1:], 16)) for kind in ("snapshot", "log")]

    def test_unfinished_files_are_no_damage_while_a_process_writes_there(self):
        snapshot, log = self.stopped_directory()
        snapshot.with_suffix(".ffffff").write_bytes(snapshot.read_bytes()[:1000])
        with log.open("ab", buffering=0) as open_log:  # Apache ZooKeeper takes no lock.
            open_log.write(b"\0\0\0\0\1\2\3\4\0\0\0\x50abc")
            self.assertEqual(self.data("check").count("being written"), 2)
            self.check_state(self.data("export"), self.acknowledged)
            self.data("log")
        stopped = subprocess.run([TOOL, "data", "check", self.folder], capture_output=True, text=True, env=PLAIN, check=False)
        self.assertEqual(stopped.returncode, 1)
        self.assertRegex(stopped.stdout, "(?s)the snapshot is incomplete.*torn end")

    def test_a_forgotten_log_directory_is_reported(self):
        logs = self.top / "logs"
        server = durable_server(str(self.folder), "--data-log", str(logs))
        self.addCleanup(server.process.end)
        self.enterContext(contextlib.closing(tree_client(server.address))).succeed([create("/app")])
        (self.top / "empty/version-2").mkdir(parents=True)
        self.warns_of_no_logs()
        self.warns_of_no_logs("--data-log", self.top / "empty")
        self.assertIn('"/app"', self.data("export", "--data-log", logs))

    def write_a_log(self, path):
        server = durable_server(str(self.folder))  # Each start begins a log.
        self.addCleanup(server.process.end)
        with contextlib.closing(tree_client(server.address)) as client:
            client.succeed([create(path)])
        server.kill()

    def use_restored_directory(self):
        """Returns its only file, a snapshot in which transaction 2 has created a znode."""
        self.write_a_log("/a")
        self.data("restore", "--to", "2", "-o", self.top / "restored")
        self.folder = self.top / "restored"
        return renumber(self.folder, 2)

    def test_a_directory_without_logs_may_be_complete(self):
        self.use_restored_directory().with_name("currentEpoch").write_text("0")
        self.warns_of_no_logs()
        self.is_incomplete("no readable log has the transactions from 0x2 on", "log", "--from", "2")

    def purge_the_epoch_before(self, zxid):
        snapshot = self.use_restored_directory()
        snapshot.rename(snapshot.with_suffix(f".{zxid:x}"))
        self.write_a_log("/b")
        self.data("log")
        self.data("log", "--from", str(zxid + 1))
        self.is_incomplete(f"no readable log has the transactions 0x2 to {zxid:#x}", "log", "--from", "2")

    def test_a_log_shows_that_an_earlier_epoch_was_purged(self):
        self.purge_the_epoch_before(0x100000005)

    def test_a_snapshot_shows_that_an_earlier_epoch_was_purged(self):
        self.purge_the_epoch_before(0x100000000)
        self.data("log", "--from", "3")

    def test_a_gap_between_two_logs_is_reported(self):
        for name in "abc":
            self.write_a_log(f"/{name}")
        first, after = sorted(int(one.suffix[1:], 16) for one in self.folder.glob("version-2/log.*"))[-2:]
        self.data("log")
        (self.folder / f"version-2/log.{first:x}").unlink()
        gap = f"no readable log has the transactions {first:#x} to {after - 1:#x}\n"
        self.is_incomplete(gap, "log")
        self.data("log", "--from", str(after))
        self.data("log", "--to", str(first - 1))
        for log in self.folder.glob("version-2/log.*"):  # as a purge does
            if int(log.suffix[1:], 16) < first:
                log.unlink()
        self.data("log")
        self.is_incomplete(gap, "log", "--from", str(first))

    def test_a_gap_between_the_last_log_and_a_snapshot_is_reported(self):
        snapshot, _ = self.stopped_directory()
        snapshot.rename(snapshot.with_suffix(".ffffff"))
        self.is_incomplete("no readable log has the transactions from", "log")
        self.data("log", "--to", "5")

    def test_logs_that_end_before_the_newest_snapshot_are_reported(self):
        for name in "abc":
            self.write_a_log(f"/{name}")
        logs = sorted(self.folder.glob("version-2/log.*"), key=lambda one: int(one.suffix[1:], 16))
        self.data("restore", "--to", f"0x{logs[-1].suffix[1:]}", "-o", self.top / "restored")
        shutil.copy(renumber(self.top / "restored", int(logs[-1].suffix[1:], 16)), self.folder / "version-2")
        self.assertIn('"/c"', self.data("export"))
        logs[-1].unlink()
        for one in self.folder.glob("version-2/*"):
            os.utime(one, (time.time() - 60,) * 2)
        for verb in ("check", "dump", "export"):
            self.is_incomplete("newer logs with later changes may be missing", verb)

    def test_a_snapshot_that_is_ahead_of_the_logs_is_reported(self):
        snapshot, _ = self.stopped_directory()
        snapshot.rename(snapshot.with_suffix(f".{int(snapshot.suffix[1:], 16) - 1:x}"))
        for log in self.folder.glob("version-2/log.*"):
            log.unlink()
        for verb in ("check", "dump", "export"):
            self.is_incomplete("the snapshot holds parts of the transactions up to", verb)


if __name__ == "__main__":
    unittest.main()
