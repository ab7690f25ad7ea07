#!/usr/bin/env python3
"""Tests that `zkr ensemble start` starts no server in a way that can lose writes. Usage: ensemble_safety_test.py ZKR [CLASS]"""

import json
import os
import re
import shutil
import socket
import sys
import unittest

from ensemble_test import ensemble_test, free_ports
from operators_test import operators_test, srvr
from servers import ask
from tool import FACTOR, wait_until

GUARD = "-Dzookeeper.db.autocreate=false"
# The tool takes only the usual spellings of a loopback address for its own host.
OTHER_HOST = "LOCALHOST"
# Stands in for Java. It records its arguments, and answers srvr with the content of the file `srvr`. A handshake creates a log.
JAVA = """
import json, os, pathlib, re, socket, sys
if sys.argv[-1].endswith(".Version"):
    print(os.environ["RELEASE"])
    sys.exit()
config = pathlib.Path(sys.argv[-1])
config.with_name("arguments").write_text(json.dumps(sys.argv))
server = socket.create_server(("127.0.0.1", int(re.search(r"(?m)^clientPort=(.*)", config.read_text())[1])))
while True:
    with server.accept()[0] as link:
        if link.recv(4).startswith(b"\\0"):
            (config.parent / "data/version-2/log.1").touch()
        link.sendall((config.parents[1] / "srvr").read_bytes())
"""


class hosts_test(ensemble_test):
    def init(self, count=3, *options):
        self.port = free_ports(9)
        done = self.ensemble("init", count, "--client-port", self.port, "--quorum-port", self.port + 3, "--election-port", self.port + 6, *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.addCleanup(self.ensemble, "stop")

    def move_to_own_host(self, number, host):
        """Leaves member `number` alone in the directory `host`, and returns its directory."""
        member = host / f"member-{number}"
        if host != self.folder:
            host.mkdir()
            shutil.move(self.folder / member.name, member)
        text = (member / "zoo.cfg").read_text().replace(f"={self.folder}/", f"={host}/")
        (member / "zoo.cfg").write_text(re.sub(rf"(server\.[^{number}]=)127.0.0.1", rf"\g<1>{OTHER_HOST}", text))
        return member

    def on(self, host, action, seconds=60):
        return self.run_tool("--timeout", f"{seconds}s", "ensemble", *action.split(), "--dir", host)


class without_java(hosts_test):
    def setUp(self):
        super().setUp()
        java = self.folder / "bin/java"
        java.parent.mkdir()
        java.write_text(f"#!{sys.executable} -S{JAVA}")
        java.chmod(0o755)
        self.env |= {"PATH": f"{java.parent}:{os.environ['PATH']}", "RELEASE": "3.9.4", "ZKRECIPES_ZOOKEEPER": str(java)}
        self.member = self.folder / "member-1"
        self.answer("This ZooKeeper instance is not currently serving requests\n")

    def answer(self, text):
        (self.folder / "srvr").write_text(text)

    def keep_only_first(self):
        self.init()
        self.move_to_own_host(1, self.folder)
        for number in (2, 3):
            shutil.rmtree(self.folder / f"member-{number}")

    def add_lines(self, *lines):
        with (self.member / "zoo.cfg").open("a") as config:
            print(*lines, sep="\n", file=config)

    def start_first(self, *words):
        """Starts member 1 and stops it again. Returns the arguments of Java and what the tool has printed."""
        done = self.ensemble("start", "--member", 1, *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.ensemble("stop")
        return json.loads((self.member / "arguments").read_text()), done.stdout + done.stderr

    def test_a_local_ensemble_starts_without_data_and_without_the_marker(self):
        self.init()
        (self.member / "data/initialize").unlink()
        self.assertNotIn(GUARD, self.start_first()[0])

    def store(self, directory, *names):
        """Creates the files that a server would write."""
        (directory / "version-2").mkdir(parents=True)
        for name in names:
            (directory / "version-2" / name).touch()

    def refuses(self, says, *words):
        """Checks that the start fails, and neither starts a server nor changes a file."""
        before = sorted(self.folder.rglob("*"))
        said = self.fails(1, says, "ensemble", "start", "--dir", self.folder, *words)
        self.assertEqual(sorted(self.folder.rglob("*")), before)
        return said

    def markers(self):
        return [file.parent.name for file in self.member.glob("*/initialize")]

    def test_a_local_ensemble_starts_after_its_data_was_deleted(self):
        self.init()
        self.start_first()
        for data in self.folder.glob("member-*/data"):
            (data / "initialize").unlink()
            shutil.rmtree(data / "version-2", ignore_errors=True)
        self.assertNotIn(GUARD, self.start_first()[0])

    def test_the_only_voter_does_not_start_without_its_data_directory(self):
        self.init(1)
        self.answer(srvr("standalone"))
        shutil.rmtree(self.member / "data")
        self.refuses("mount its disk")
        (self.member / "data").mkdir()
        self.refuses("To accept the loss, give --new")
        self.start_first("--new")

    def test_a_quorum_does_not_start_without_its_data_directories(self):
        self.init()
        self.store(self.folder / "member-3/data", "snapshot.0", "log.1")
        for number in (1, 2):
            shutil.rmtree(self.folder / f"member-{number}/data")
        self.refuses("the data of member 1")
        self.start_first("--new")

    def test_the_data_directory_can_be_changed_before_the_first_start(self):
        self.init(1)
        self.answer(srvr("standalone"))
        self.add_lines(f"dataDir={self.folder}/disk/data")
        self.start_first()
        shutil.rmtree(self.folder / "disk")
        self.refuses("mount its disk")

    def test_the_only_voter_serves_a_snapshot_without_logs_only_on_request(self):
        self.init(1)
        self.answer(srvr("standalone"))
        self.store(self.member / "data", "snapshot.0")
        self.refuses(f"no transaction log in {self.member}/data/version-2")
        self.assertNotIn("warning", self.start_first("--new")[1])
        self.start_first()  # The session has created a log.
        self.refuses("start it without --new", "--new")
        self.add_lines(f"dataLogDir={self.member}/logs")
        self.refuses(f"no transaction log in {self.member}/logs/version-2")
        self.store(self.member / "logs")
        self.assertNotRegex(self.refuses("give --new"), r"\b(move|delete)\b")

    def test_a_voter_without_logs_needs_other_voters_that_can_elect_a_leader(self):
        self.init()
        self.store(self.member / "data", "snapshot.0")
        self.store(self.folder / "member-2/data", "snapshot.0", "log.1")
        self.refuses("member 1 has a snapshot, but no transaction log")  # Member 3 is empty.
        self.store(self.folder / "member-3/data", "snapshot.0")
        self.refuses("member 1 has a snapshot, but no transaction log")
        (self.folder / "member-3/data/version-2/log.1").touch()
        (self.member / "data/version-2/snapshot.5").touch()
        self.refuses("start it once the other voters have a leader", "--member", "1")
        self.assertIn("timed out", self.on(self.folder, "start", 3 * FACTOR).stderr)
        self.assertEqual(sorted(file.parent.name for file in self.folder.glob("*/pid")), ["member-2", "member-3"])
        self.answer(srvr("follower"))
        with socket.create_server(("127.0.0.1", self.port + 4)):  # The second server leads.
            done = self.on(self.folder, "start --member 1", 3 * FACTOR)
        self.assertTrue((self.member / "pid").exists(), done.stderr)

    def test_a_voter_without_logs_waits_for_a_leader_on_another_host(self):
        self.keep_only_first()
        self.store(self.member / "data", "snapshot.5")
        self.answer(srvr("follower"))
        with socket.create_server(("127.0.0.1", self.port + 7)):  # The second server is looking for a leader.
            self.refuses("no transaction log")
        with socket.create_server(("127.0.0.1", self.port + 4)):
            self.start_first()

    def test_new_is_accepted_while_one_member_has_no_log(self):
        self.init()
        for number in (1, 2, 3):
            self.store(self.folder / f"member-{number}/data", "snapshot.5", "log.1")
        self.refuses("start it without --new", "--new")
        (self.folder / "member-3/data/version-2/log.1").unlink()
        self.start_first("--new")

    def test_an_observer_starts_without_its_logs(self):
        self.init()
        for config in self.folder.glob("member-*/zoo.cfg"):
            config.write_text(re.sub(r"(?m)^server\.1=.*", r"\g<0>:observer", config.read_text()))
        self.add_lines(f"dataLogDir={self.member}/logs")
        self.store(self.member / "data", "snapshot.0")
        self.start_first()

    def test_a_voter_beside_other_hosts_needs_data_to_vote(self):
        self.keep_only_first()
        (self.member / "data/initialize").unlink()
        arguments, said = self.start_first()
        self.assertIn(GUARD, arguments)
        self.assertIn("no quorum yet", said)
        self.assertIn("start it with --new", said)

    def test_the_files_of_init_do_not_allow_a_vote_beside_other_hosts(self):
        self.keep_only_first()
        self.refuses("If the whole ensemble is new, give --new")
        self.answer(srvr("follower"))
        with socket.create_server(("127.0.0.1", self.port + 4)):  # The second server leads.
            self.assertIn(GUARD, self.start_first()[0])
        self.assertEqual(self.markers(), [])

    def test_the_marker_follows_the_transaction_logs_and_counts_for_one_start(self):
        self.keep_only_first()
        self.add_lines(f"dataLogDir={self.member}/logs")
        self.start_first("--new")
        self.assertEqual(self.markers(), ["logs"])
        self.start_first()
        self.assertEqual(self.markers(), [])

    def test_a_voter_with_data_starts_only_without_the_option(self):
        self.keep_only_first()
        self.store(self.member / "data", "snapshot.0", "log.1")
        self.refuses("start it without --new", "--new")
        self.start_first()

    def test_the_epoch_of_a_server_without_a_vote_is_forgotten(self):
        self.keep_only_first()
        (self.member / "data/version-2").mkdir()
        (self.member / "data/version-2/currentEpoch").write_text("-1")
        (self.member / "data/version-2/acceptedEpoch").write_text("7")
        self.start_first("--new")
        self.assertEqual(os.listdir(self.member / "data/version-2"), ["acceptedEpoch"])

    def test_start_waits_for_service_if_a_quorum_can_be_reached(self):
        self.keep_only_first()
        self.store(self.member / "data", "snapshot.0", "log.1")
        for port_of_second in self.port + 4, self.port + 7:  # It leads, or it takes part in elections.
            with socket.create_server(("127.0.0.1", port_of_second)):
                done = self.on(self.folder, "start", 2 * FACTOR)
            self.assertEqual(done.returncode, 1)
            self.assertIn("a quorum of the voters is running, but no server on this host is serving", done.stdout)
        self.answer(srvr("follower"))
        self.assertRegex(self.start_first()[1], r"\nquorum: 1 of 1 server on this host serving; 2 voters on other hosts\n")

    def test_quorum_tls_closes_sockets_on_another_thread(self):
        self.init()
        self.add_lines("sslQuorum=true")
        self.assertLessEqual({f"-Dzookeeper.{role}.closeSocketAsync=true" for role in ("leader", "learner")}, set(self.start_first()[0]))

    def test_a_comment_does_not_become_an_empty_data_directory(self):
        self.init()
        self.add_lines(f"dataDir={self.member}/data # on the new disk")
        self.fails(1, "the text from # on", "ensemble", "start", "--dir", self.folder)

    def test_other_users_cannot_read_the_data(self):
        self.addCleanup(os.umask, os.umask(0o022))
        self.init()
        self.add_lines(f"dataLogDir={self.member}/logs")
        self.start_first()
        self.assertEqual([(self.member / name).stat().st_mode & 0o777 for name in ("data", "data/version-2", "logs/version-2")], [0o750] * 3)

    @unittest.skipUnless(os.path.exists("/usr/share/java/zookeeper.jar"), "needs Debian's package zookeeper")
    def test_several_voters_run_a_release_that_loses_writes_only_on_request(self):
        self.env |= {"RELEASE": "3.8.0", "ZKRECIPES_ZOOKEEPER": ""}
        self.init()
        said = self.fails(1, "--zookeeper system", "ensemble", "start", "--dir", self.folder)
        self.assertIn("https://zookeeper.apache.org/releases.html", said)
        self.assertEqual(list(self.folder.glob("member-*/pid")), [])
        self.assertIn("can lose committed writes", self.start_first("--zookeeper", "system")[1])
        self.start_first()

    @unittest.skipUnless(os.path.exists("/usr/share/java/zookeeper.jar"), "needs Debian's package zookeeper")
    def test_a_single_server_runs_any_release(self):
        self.env |= {"RELEASE": "3.8.0", "ZKRECIPES_ZOOKEEPER": ""}
        self.init(1)
        self.answer(srvr("standalone"))
        self.assertNotIn("can lose", self.start_first()[1])


class doctor(operators_test):
    def test_an_ensemble_with_tls_is_asked_for_both_settings(self):
        for mode, port, expected in ("leader", 2281, True), ("leader", -1, False), ("standalone", 2281, False):
            said = self.says("doctor", servers=[self.plays(srvr(mode), conf=f"secureClientPort={port}\ntickTime=1000\n")])[1]
            self.assertEqual("leader.closeSocketAsync=true and learner.closeSocketAsync=true" in said, expected, said)


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class on_apache(hosts_test):
    def setUp(self):
        super().setUp()
        self.env["JVMFLAGS"] = "-Xmx128m -Dzookeeper.forceSync=no -Dzookeeper.preAllocSize=64"
        self.init()
        self.members = {number: self.move_to_own_host(number, self.folder / f"host-{number}") for number in (1, 2, 3)}
        for member in self.members.values():
            self.addCleanup(self.on, member.parent, "stop")

    def must(self, action, *numbers):
        for number in numbers:
            done = self.on(self.members[number].parent, action, 60 * FACTOR)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def at(self, number, *words):
        return self.succeeds("--servers", f"127.0.0.1:{self.port + number - 1}", *words)

    def start_without_a_vote(self, number):
        """Another voter is running, so the command waits for service in vain. Returns its output."""
        host = self.members[number].parent
        return wait_until(lambda: (done := self.on(host, "start", 5)).returncode == 1 and "a quorum of" in done.stdout and done.stdout,
                          "a start that fails", limit=60)

    def test_an_emptied_server_does_not_elect_one_that_is_behind(self):
        self.must("start --new", 1, 3)
        self.at(3, "create", "/earlier")
        self.must("stop", 3)
        self.must("start --new", 2)
        self.at(2, "create", "/committed", "yes")
        self.must("stop", 1, 2)
        shutil.rmtree(self.members[2] / "data")
        self.must("start", 3)
        self.assertIn("member 2 has no data", self.start_without_a_vote(2))
        self.must("start", 1)
        wait_until(lambda: "Mode:" in ask(self.port + 1, "srvr"), "the emptied server", limit=60)
        self.assertEqual(self.at(2, "get", "/committed"), "yes")

    def test_the_advice_starts_a_new_ensemble_that_has_no_marker(self):
        (self.members[2] / "data/initialize").unlink()
        self.must("start --new", 1)
        self.assertIn("start it with --new", self.start_without_a_vote(2))
        self.must("stop", 2)
        self.must("start --new", 2)
        self.at(2, "create", "/a")


if __name__ == "__main__":
    unittest.main()
