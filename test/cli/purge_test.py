#!/usr/bin/env python3
"""Tests when the bundled server deletes old files, when it must not, and who warns if they pile up. Usage: purge_test.py ZKR"""

import contextlib
import datetime
import itertools
import json
import re
import shutil
import subprocess
import unittest
from pathlib import Path

import apache
from durable import connection, missing, string
from node_requests import SET_DATA, create, multi
from operators_test import operators_test, srvr
from servers import apache_process
from tool import TOOL, wait_until, warnings

PURGE = "autopurge.purgeInterval=1"
UNSHARE = ["unshare", "--map-root-user", "--mount"]


def zxid_of(file):
    return int(file.suffix[1:], 16)


def files_in(data, kind="[ls]*"):
    """Returns the snapshots and logs, the oldest first."""
    return sorted(data.glob(f"version-2/{kind}.*"), key=lambda file: (zxid_of(file), file.name))


def damage(snapshot):
    """The snapshot still looks complete afterwards."""
    with snapshot.open("r+b") as file:
        file.seek(100)
        file.write(b"XXXXXXXX")


def tear(log):
    """Appends the beginning of an entry, as a write to a full disk does."""
    log.write_bytes(log.read_bytes() + log.read_bytes()[16:40])


class data_test(operators_test):
    def setUp(self):
        super().setUp()
        self.data = self.folder / "data"
        self.written = []

    def launch(self, *words, prefix=()):
        """Returns the server once it listens or has exited."""
        server = self.start(*prefix, TOOL, "server", "--port", "0", *words)
        wait_until(lambda: server.out().endswith("\n") or not server.running(), "the server's start")
        return server

    def serve(self, *settings, prefix=()):
        config = self.folder / "zoo.cfg"
        config.write_text("\n".join([f"dataDir={self.data}", *settings]))
        return self.launch(config, prefix=prefix)

    def address(self, server):
        self.assertIn("listening", server.out(), server.err())
        return server.out().split()[-1]

    def session(self, server):
        return self.enterContext(contextlib.closing(connection(self.address(server))))

    def stop(self, server):
        server.process.terminate()
        self.assertEqual(server.wait(), 0, server.err())

    def write(self, session, data=""):
        self.written.append(f"/{len(self.written)}")
        self.assertEqual(session.call_all([create(self.written[-1], data)])[0][0], 0)

    def write_history(self, snapshots, *settings):
        """Returns the server, which has stopped."""
        server = self.serve("snapCount=3", *settings)
        session = self.session(server)
        wait_until(lambda: self.write(session) or len(files_in(self.data, "snapshot")) >= snapshots, "the snapshots")
        self.write(session)
        self.stop(server)
        return server

    def assert_serves_everything(self, server):
        session = self.session(server)
        self.assertEqual(missing(session, self.written), [])
        self.write(session)

    def warned(self, server):
        return [line["event"] for line in warnings(server.err())]


class at_start(data_test):
    def setUp(self):
        super().setUp()
        self.write_history(8)
        self.before = files_in(self.data)

    def assert_nothing_was_deleted(self):
        self.assertEqual([file for file in self.before if not file.exists()], [])

    def test_purging_deletes_old_files_before_the_first_write(self):
        newest = files_in(self.data, "snapshot")[-3:]
        server = self.serve(PURGE)
        self.assertEqual(files_in(self.data, "snapshot"), newest)
        self.assertLessEqual(len(files_in(self.data, "log")), 5)
        self.assert_serves_everything(server)
        self.assertEqual(self.warned(server), [])

    def test_the_option_for_the_number_of_snapshots_also_asks_for_it(self):
        self.launch("--data", self.data, "--snapshots-kept", "2")
        self.assertEqual(len(files_in(self.data, "snapshot")), 2)

    def test_the_history_stays_unless_purging_is_set(self):
        self.stop(self.launch("--data", self.data))
        for settings in ([], ["autopurge.snapRetainCount=3"], ["autopurge.purgeInterval=0"]):
            self.stop(self.serve(*settings))
        self.assert_nothing_was_deleted()
        self.succeeds("data", "restore", self.data, "--to", "2", "-o", self.folder / "restored")

    def test_damaged_snapshots_make_no_file_obsolete(self):
        for snapshot in files_in(self.data, "snapshot")[-3:]:
            damage(snapshot)
        for settings in ([], ["autopurge.snapRetainCount=1"], []):
            server = self.serve(PURGE, *settings)
            self.assert_serves_everything(server)
            self.stop(server)

    def test_a_load_that_fails_deletes_nothing(self):
        for day in range(3):
            shutil.copy(files_in(self.data, "snapshot")[1], self.data / f"version-2/snapshot.2026122{day}")
        self.assertEqual(self.serve(PURGE).wait(), 1)
        self.assert_nothing_was_deleted()

    def test_snapshots_that_no_log_reaches_make_no_file_obsolete(self):
        for log in files_in(self.data, "log")[-3:]:
            log.unlink()
        self.before = files_in(self.data)
        self.assertEqual(self.serve(PURGE).wait(), 1)
        (self.data / "version-2/zkrecipes-has-logs").unlink()
        server = self.serve(PURGE)
        self.stop(server)
        self.assert_nothing_was_deleted()
        self.assertEqual(self.warned(server), ["logs_may_be_missing"])

    def test_a_file_that_cannot_be_purged_does_not_prevent_the_start(self):
        if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
            self.skipTest("needs mount namespaces")
        server = self.serve(PURGE, prefix=[*UNSHARE, "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', self.before[0]])
        self.assert_serves_everything(server)
        self.assertIn("old files could not be deleted", server.err())


class full_disk(data_test):
    def setUp(self):
        super().setUp()
        if subprocess.run([*UNSHARE, "mount", "-t", "tmpfs", "disk", self.folder], check=False).returncode != 0:
            self.skipTest("needs mount namespaces")
        server = self.serve("snapSizeLimitInKb=500")
        session = self.session(server)
        self.write(session)
        # Each log but the last has at least 600 kB, and the snapshots are small.
        large = multi([(SET_DATA, string("/0") + string(data) + b"\xff" * 4) for data in ("x" * 600_000, "")])
        for count in range(2, 9):
            session.call_all([large])
            wait_until(lambda wanted=count: self.write(session) or len(files_in(self.data, "snapshot")) == wanted, "a snapshot")
        self.write(session)
        self.stop(server)

    def serve_on_full_disk(self, *settings, disk=None):
        fill = 'cd "$0" && mount -t tmpfs -o size=8m disk "$0" && cp -r version-2 "$0" && ! cat /dev/zero 2>&- >"$0/filler" && cd "$OLDPWD"'
        return self.serve(*settings, prefix=[*UNSHARE, "sh", "-c", fill + ' && exec "$@"', disk or self.data])

    def snapshots_of(self, server):
        return len(files_in(Path(f"/proc/{server.pid}/root{self.data}"), "snapshot"))

    def test_the_log_ends_cleanly(self):
        server = self.serve_on_full_disk(PURGE)
        self.assert_serves_everything(server)
        self.assertEqual((self.snapshots_of(server), self.warned(server)), (3, []))

    def test_the_last_entry_is_torn(self):
        tear(files_in(self.data, "log")[-1])
        without_purging = self.serve_on_full_disk()
        self.assertEqual(without_purging.wait(), 1)
        self.assertIn("No space left on device", without_purging.err())
        server = self.serve_on_full_disk(PURGE)
        self.assert_serves_everything(server)
        self.assertEqual((self.snapshots_of(server), self.warned(server)), (3, ["repaired"]))

    def test_the_files_that_are_to_be_kept_fill_the_disk(self):
        self.stop(self.serve(PURGE))
        tear(files_in(self.data, "log")[-1])
        server = self.serve_on_full_disk(PURGE)
        self.assert_serves_everything(server)
        self.assertLess(self.snapshots_of(server), 3)
        self.assertIn("the disk was full", server.err())

    def test_a_history_that_the_operator_has_asked_for_stays(self):
        server = self.serve_on_full_disk(PURGE, "autopurge.snapRetainCount=10")
        self.assertEqual(self.snapshots_of(server), 8)

    def test_a_full_disk_of_logs_costs_no_snapshot(self):
        self.stop(self.serve(PURGE))
        logs = self.folder / "logs/version-2"
        logs.mkdir(parents=True)
        for log in files_in(self.data, "log"):
            log.rename(logs / log.name)
        server = self.serve_on_full_disk(PURGE, f"dataLogDir={logs.parent}", disk=logs.parent)
        self.assert_serves_everything(server)
        self.assertEqual(self.snapshots_of(server), 3)

    def test_the_newest_snapshots_are_damaged(self):
        tear(files_in(self.data, "log")[-1])
        for snapshot in files_in(self.data, "snapshot")[-5:]:
            damage(snapshot)
        self.assert_serves_everything(self.serve_on_full_disk(PURGE))

    def test_nothing_is_deleted_that_the_state_needs(self):
        for snapshot in files_in(self.data, "snapshot")[2:]:
            damage(snapshot)
        server = self.serve_on_full_disk(PURGE)
        self.assert_serves_everything(server)
        self.assertEqual(self.snapshots_of(server), 7)


class size_limit(data_test):
    def snapshot_zxids(self):
        return [zxid_of(file) for file in files_in(self.data, "snapshot")]

    def test_the_bytes_of_earlier_runs_count(self):
        for _ in range(3):
            server = self.serve("snapSizeLimitInKb=25")
            self.write(self.session(server), "x" * 10_000)
            if len(self.written) < 3:
                self.stop(server)
        wait_until(lambda: len(self.snapshot_zxids()) > 1, "a snapshot")
        self.assertEqual(self.snapshot_zxids(), [0, 6])
        self.assertNotIn("keys_not_needed", server.err())

    def test_each_snapshot_starts_the_count_again(self):
        session = self.session(self.serve("snapSizeLimitInKb=25"))
        wait_until(lambda: self.write(session, "x" * 10_000) or len(self.snapshot_zxids()) > 3, "the snapshots")
        self.assertGreaterEqual(min(b - a for a, b in itertools.pairwise(self.snapshot_zxids())), 3)

    def test_the_server_starts_with_every_value(self):
        for value, in_effect, events in (("0", 0, []), ("-1", 0, []), (2**63 - 1, 2**53 - 1, []), ("4G", 4194304, ["setting_ignored"]),
                                         ("", 4194304, ["setting_ignored"])):
            with self.subTest(value):
                server = self.serve(f"zookeeper.snapSizeLimitInKb={value}")
                self.write(self.session(server), "x" * 10_000)
                self.write(self.session(server))
                self.stop(server)
                self.assertEqual((self.warned(server), self.snapshot_zxids()), (events, [0]))
                self.assertIn(f"\nsnapSizeLimitInKb={in_effect}\n", self.succeeds("server", self.folder / "zoo.cfg", "--print-config"))

    def test_snapshots_rest_however_small_the_limit_is(self):
        server = self.serve("snapSizeLimitInKb=1", PURGE)
        session = self.session(server)
        session.call_all([create(f"/large-{number}", "x" * 50_000) for number in range(100)])

        def enough_snapshots():
            self.write(session, "x" * 2000)
            made = re.findall(r"(?m)^(\S+) info event=snapshot .* took_ms=(\d+)\n", server.err())
            return len(made) > 6 and made

        made = wait_until(enough_snapshots, "the snapshots", limit=60)
        # All of them are made after the server's start, and before the last one is logged.
        elapsed = datetime.datetime.fromisoformat(made[-1][0]) - datetime.datetime.fromisoformat(server.err().split()[0])
        self.assertGreaterEqual(elapsed.total_seconds() * 1000, 4.5 * sum(int(took) for _, took in made[:-1]))


class piles(data_test):
    def doctor_warnings(self, address):
        report = json.loads(self.says("doctor", "--json", servers=[address])[1])
        return [json.dumps(one) for one in report["warnings"] if "snapshots and logs" in json.dumps(one)]

    def test_many_snapshots_are_reported_once_and_again_at_the_next_start(self):
        self.assertEqual(self.warned(self.write_history(8)), ["files_pile_up"])
        server = self.serve()
        wait_until(lambda: "files_pile_up" in server.err(), "the warning")
        self.assertIn(PURGE, server.err())
        self.assertRegex("".join(self.doctor_warnings(self.address(server))), f"never deletes old ones.*{PURGE}")

    def test_a_long_log_is_reported_without_any_snapshot(self):
        server = self.serve()
        session = self.session(server)
        self.write(session)
        self.assertEqual((self.doctor_warnings(self.address(server)), self.warned(server)), ([], []))
        session.call_all([(SET_DATA, string("/0") + string("x" * 1_000_000) + b"\xff" * 4)] * 50)
        wait_until(lambda: "files_pile_up" in server.err(), "the warning")
        self.assertIn("take 50.0 MB", "".join(self.doctor_warnings(self.address(server))))

    def test_a_server_that_purges_may_keep_many_files(self):
        settings = PURGE, "autopurge.snapRetainCount=20"
        self.assertEqual(self.warned(self.write_history(8, *settings)), [])
        self.assertEqual(self.doctor_warnings(self.address(self.serve(*settings))), [])

    def test_other_servers_are_judged_by_their_size(self):
        for log_dir, size, data, expected in (("/a", 1.5e9, 0, ""), ("/b", 1.5e9, 0, "3000.0 MB"), ("/a", 5e9, 0, "5000.0 MB"),
                                              ("/a", 5e9, 1e9, "")):
            with self.subTest(log_dir=log_dir, size=size, data=data):
                conf = f"dataDir=/a\ndataDirSize={size:.0f}\ndataLogDir={log_dir}\ndataLogSize={size:.0f}\ntickTime=2000\n"
                found = self.doctor_warnings(self.plays(srvr("standalone"), conf=conf, mntr=f"zk_approximate_data_size\t{data:.0f}\n"))
                self.assertEqual([expected in one for one in found], [True] if expected else [])


class logs_elsewhere(data_test):
    def restore(self):
        """Replaces the data directory with a restored one, and returns its only file."""
        self.write_history(1)
        self.succeeds("data", "restore", self.data, "--to", "2", "-o", self.folder / "restored")
        self.data = self.folder / "restored"
        return files_in(self.data)[0]

    def assert_everyone_warns(self):
        for verb, *words in (["check"], ["dump"], ["export"], ["log"], ["restore", "--to", "2099-01-01T00:00:00Z", "-o", self.folder / "new"]):
            status, _, said = self.says("data", verb, self.data, *words)
            self.assertEqual(status, 1, said)
            self.assertIn("pass it with --data-log", said)
        before = files_in(self.data)
        (self.data / "version-2/zkrecipes-has-logs").unlink(missing_ok=True)  # as in a directory of Apache ZooKeeper
        server = self.serve(PURGE)
        self.stop(server)
        self.assertIn("logs_may_be_missing", self.warned(server))
        self.assertEqual(files_in(self.data), before)

    def test_a_restored_directory_is_complete(self):
        self.restore()
        self.assertIn('"/0"', self.succeeds("data", "export", self.data))
        for _ in range(2):
            server = self.serve(f"dataLogDir={self.folder}/logs")
            self.assertEqual(missing(self.session(server), ["/0"]), [])
            self.stop(server)
            self.assertEqual(self.warned(server), [])
        self.assert_everyone_warns()

    def test_a_server_without_a_second_snapshot(self):
        self.write_history(1, f"dataLogDir={self.folder}/logs", "snapCount=1000")
        self.assert_everyone_warns()

    def test_a_server_with_many_snapshots(self):
        self.write_history(5, f"dataLogDir={self.folder}/logs")
        self.assert_everyone_warns()

    def test_a_snapshot_that_records_no_zxid_is_exported_only_on_request(self):
        snapshot = self.restore()
        digest_and_seal = 8 + 4 + 8 + 8 + 5
        snapshot.write_bytes(snapshot.read_bytes()[:-digest_and_seal])
        self.assertIn('"/0"', self.says("data", "export", self.data, "--allow-incomplete")[1])
        self.assert_everyone_warns()

    @unittest.skipUnless(apache.WANTED and apache.INSTALLED, "only with scripts/test --apache")
    def test_apache_has_run_on_a_restored_directory(self):
        self.restore()
        server = apache_process(self.data, [f"dataLogDir={self.folder}/logs", "preAllocSize=64"])
        self.addCleanup(server.kill)
        server.wait()
        self.write(self.enterContext(contextlib.closing(connection(f"127.0.0.1:{server.port}"))))
        server.kill()
        self.assertIn(f'"{self.written[-1]}"', self.succeeds("data", "export", self.data, "--data-log", self.folder / "logs"))
        self.assert_everyone_warns()


if __name__ == "__main__":
    unittest.main()
