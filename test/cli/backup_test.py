#!/usr/bin/env python3
"""Runs the commands of docs/operating/backup.md on three Apache servers that have clients. Usage: backup_test.py ZKR"""

import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from ensemble_config_test import local_ensemble
from ensemble_test import free_ports
from procedures_test import commands_of
from tool import FACTOR, PLAIN, TOOL, wait_until

SESSION_S = 8


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class backup(local_ensemble):
    def follow(self, heading, page="backup.md", wait=1.5 * SESSION_S, options=""):
        script = commands_of(page, heading, self.env["ZKR_SERVERS"])
        # The page's wait depends on the longest session timeout, which is shorter here.
        script = script.replace("sleep 60", f"sleep {wait}").replace("zkr ensemble start\n", f"zkr ensemble start {options}\n")
        environment = PLAIN | self.env | {"PATH": f"{Path(TOOL).resolve().parent}:{PLAIN['PATH']}"}
        done = subprocess.run(["bash", "-exo", "pipefail", "-c", script], cwd=self.folder, env=environment, capture_output=True,
                              text=True, timeout=240 * FACTOR, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def tokens(self):
        """Returns the fencing token of each step of work, in the order of time."""
        return [int(line) for line in self.work.read_text().split()]

    def wait_for_token_above(self, token):
        return wait_until(lambda: max(self.tokens(), default=0) > token and max(self.tokens()), "a new leader", limit=60)

    def test_clients_continue_with_larger_tokens_after_a_restore(self):
        self.init()
        self.env |= {"ZKR_SERVERS": ",".join(f"127.0.0.1:{self.port + i}" for i in range(3)), "JVMFLAGS": "-Dzookeeper.forceSync=no -XX:+UseParallelGC"}
        self.assertEqual(self.ensemble("start").returncode, 0)
        self.work = self.folder / "work"
        self.work.touch()
        candidates = [self.elect("/primary", "--id", name, "--restart", "--", "sh", "-c",
                                 f'while :; do echo "$ZKR_FENCING_TOKEN" >>{self.work}; sleep 0.05; done', session_ms=SESSION_S * 1000)
                      for name in ("one", "two")]
        self.wait_for_token_above(0)
        self.succeeds("create", "/kept", "before the backup")

        drill = self.folder / "drill"
        shutil.copytree(self.folder / "member-1", drill / "member-1")
        self.succeeds("ensemble", "stop", "--dir", str(drill))  # The original keeps running, which the backup checks.
        self.follow("Making a backup")

        # A new epoch has tokens that the backup's next epoch would repeat.
        # Server 1 stays down, so the next two procedures start with one server that is down and an epoch behind.
        self.ensemble("stop")
        for number in ("2", "3"):
            self.assertEqual(self.ensemble("start", "--member", number).returncode, 0)
        self.succeeds("create", "/lost")
        latest = int(self.succeeds("lock", "/other", "--", "sh", "-c", "echo $ZKR_FENCING_TOKEN"))

        zxids = [int(one, 16) for one in re.findall(r"up to (0x\w+)", self.follow("Going back to one server", "ensemble.md"))]
        self.assertEqual([one >= latest for one in zxids], [False, True, True])
        self.follow("Restoring a backup")

        self.assertEqual(self.succeeds("get", "/kept"), "before the backup")
        self.fails(1, "/lost", "get", "/lost")
        self.wait_for_token_above(latest | 0xFFFFFFFF)  # the last zxid of that epoch
        wait_until(lambda: "1 holds, 1 waits" in self.run_tool("who", "/primary").stdout, "both candidates", limit=60)
        self.assertTrue(all(one.running() for one in candidates))
        self.assertEqual(self.tokens(), sorted(self.tokens()), "a former leader worked after its successor had started")

    def restore_each_kind_of_backup(self, has_log_directory):
        self.init()
        self.env |= {"ZKR_SERVERS": ",".join(f"127.0.0.1:{self.port + i}" for i in range(3)), "JVMFLAGS": "-Dzookeeper.forceSync=no"}
        backup = self.folder / "backup"
        for member in self.folder.glob("member-*") if has_log_directory else ():
            with (member / "zoo.cfg").open("a") as config:
                print(f"dataLogDir={member}/logs", file=config)
        self.assertEqual(self.ensemble("start").returncode, 0)
        self.succeeds("create", "/first", "kept")
        self.succeeds("create", "/second")
        first = json.loads(self.succeeds("stat", "--json", "/first"))["stat"]["czxid"]
        self.follow("Making a backup")

        def restore(children, options=""):
            self.succeeds("create", "/lost")
            self.follow("Restoring a backup", wait=0, options=options)  # No client holds a lock.
            self.assertEqual(sorted(self.succeeds("ls", "/").split()), [*children, "zookeeper"])
            self.assertEqual(self.succeeds("get", "/first"), "kept")
            self.assertEqual(len({log.parents[2] for log in self.folder.glob("member-*/*/version-2/log.*")}), 3)

        restore(["first", "second"])
        whole = backup.rename(self.folder / "whole")
        self.assertEqual(self.run_tool("data", "restore", whole, "--to", hex(first), "-o", backup).returncode, 0)
        restore(["first"], "--new")
        for epoch in backup.glob("version-2/*Epoch"):  # The admin command `snapshot` returns only a snapshot.
            epoch.unlink()
        restore(["first"], "--new")

        self.ensemble("stop")
        for log in self.folder.glob("member-*/*/version-2/log.*"):
            log.unlink()
        self.fails(1, "no transaction log", "ensemble", "start", "--dir", self.folder)

    def test_each_kind_of_backup_is_restored(self):
        self.restore_each_kind_of_backup(False)

    def test_each_kind_of_backup_is_restored_with_a_log_directory(self):
        self.restore_each_kind_of_backup(True)

    def test_a_standalone_server_goes_back_to_an_earlier_state(self):
        """Follows "Restoring an earlier state" in docs/operating/backup.md."""
        for keys in ["dataDir"], ["dataDir", "dataLogDir"]:
            home, port = self.folder / keys[-1], free_ports(1)
            self.env["ZKR_SERVERS"] = f"127.0.0.1:{port}"
            self.succeeds("ensemble", "init", "1", "--dir", home, "--client-port", str(port))
            self.addCleanup(self.zkr, "ensemble", "stop", "--dir", home)
            config = home / "member-1/zoo.cfg"
            config.write_text(config.read_text() + "".join(f"{key}={home}/old-{key}\n" for key in keys))
            self.assertEqual(self.run_tool("ensemble", "start", "--dir", home).returncode, 0)
            self.succeeds("create", "/good")
            self.succeeds("create", "/bad")
            good = json.loads(self.succeeds("stat", "--json", "/good"))["stat"]["czxid"]
            self.succeeds("ensemble", "stop", "--dir", home)
            done = self.run_tool("data", "restore", home / "old-dataDir", "--data-log", home / f"old-{keys[-1]}", "--to", hex(good),
                                 "-o", home / "new-dataDir")
            self.assertEqual(done.returncode, 0, done.stderr)
            config.write_text(config.read_text().replace("/old-", "/new-"))
            self.fails(1, "give --new", "ensemble", "start", "--dir", home)
            self.assertEqual(self.run_tool("ensemble", "start", "--new", "--dir", home).returncode, 0)
            self.assertEqual(self.succeeds("ls", "/").split(), ["good", "zookeeper"])
            self.succeeds("ensemble", "stop", "--dir", home)


if __name__ == "__main__":
    unittest.main()
