#!/usr/bin/env python3
"""Tests that the bundled server and `zkr data` refuse what would lose or leak data, and nothing else. Usage: server_safety_test.py ZKR [CLASS]"""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import struct
import unittest
from pathlib import Path

from admin_test import SUPER, SUPER_DIGEST, admin_test
from durable import connection, missing, renumber, string
from node_requests import SET_DATA, create
from purge_test import PURGE, data_test, files_in, zxid_of
from tool import FACTOR, TOOL, wait_until


def greeting(address, session, zxid):
    """Returns the session timeout in the server's reply, or None if the server closes the connection without one."""
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=20 * FACTOR) as link:
        link.sendall(string(struct.pack(">iqiqi", 0, zxid, 30000, session.session, 16) + session.password))
        reply = link.recv(12, socket.MSG_WAITALL)
    return struct.unpack_from(">i", reply, 8)[0] if reply else None


class missing_logs(data_test):
    def assert_refuses(self, *settings):
        """Returns the file that the message tells the operator to delete."""
        server = self.serve(*settings)
        self.assertEqual((server.out(), server.wait()), ("", 1))
        self.assertIn("transaction logs are missing", server.err())
        return re.search(r"delete (\S+)", server.err())[1]

    def test_a_server_waits_for_the_disk_of_its_logs(self):
        logs = self.folder / "logs"
        self.write_history(1, f"dataLogDir={logs}", "snapCount=1000")
        self.assert_refuses()
        self.assertIn("a server would refuse to start", self.says("data", "check", self.data)[1])
        logs.rename(self.folder / "disk")
        for _ in range(2):
            self.assert_refuses(f"dataLogDir={logs}")
        shutil.rmtree(logs)
        (self.folder / "disk").rename(logs)
        self.assert_serves_everything(self.serve(f"dataLogDir={logs}"))

    def test_the_operator_can_accept_that_logs_are_lost(self):
        self.write_history(3)
        for log in files_in(self.data, "log")[1:]:
            log.unlink()
        os.unlink(self.assert_refuses().rstrip(")"))
        self.assertEqual(missing(self.session(self.serve()), ["/0"]), [])

    def test_a_directory_of_an_earlier_release_is_protected_from_its_first_start(self):
        self.write_history(1, f"dataLogDir={self.folder}/logs")
        (self.data / "version-2/zkrecipes-has-logs").unlink()
        self.stop(self.serve(f"dataLogDir={self.folder}/logs"))
        self.assert_refuses()

    def test_a_server_that_has_had_no_write_starts_again(self):
        self.assertEqual(self.start(TOOL, "server", "--data", self.data, "--port", self.servers.split(":")[1]).wait(), 1)
        for _ in range(2):
            self.stop(self.serve())

    def test_an_unused_restored_directory_starts_again(self):
        self.write_history(1)
        self.succeeds("data", "restore", self.data, "--to", "2", "-o", self.folder / "restored")
        self.data = self.folder / "restored"
        for _ in range(2):
            self.stop(self.serve())

    def test_a_server_starts_again_after_all_its_snapshots_and_logs_were_deleted(self):
        self.write_history(1)
        for file in files_in(self.data):
            file.unlink()
        for _ in range(2):
            self.stop(self.serve())


class doubtful_states(data_test):
    def assert_refuses_and_names_a_way_out(self, why):
        server = self.serve()
        self.assertEqual((server.out(), server.wait()), ("", 1))
        self.assertIn(why, server.err())
        advice = re.search(r"zkr data restore DIR (.*) -o NEW_DIR", server.err())[1].split()
        self.assertEqual(self.says("data", "restore", self.data, *advice, "-o", self.folder / "new")[0], 0)
        self.data = self.folder / "new"
        self.write(self.session(self.serve()))

    def snapshot_after(self, zxid):
        self.succeeds("data", "restore", self.data, "--to", str(zxid), "-o", self.folder / "restored")
        return renumber(self.folder / "restored", zxid)

    def test_a_snapshot_that_is_ahead_of_the_logs(self):
        self.write_history(1, "snapCount=1000")
        snapshot = self.snapshot_after(3)
        self.data = self.folder / "restored"
        snapshot.rename(snapshot.with_suffix(".2"))
        self.assert_refuses_and_names_a_way_out("the snapshot holds parts of the transactions")

    def test_a_snapshot_from_another_directory(self):
        self.write_history(1, "snapCount=1000")
        snapshot = self.snapshot_after(2)
        shutil.rmtree(self.data)
        (self.data / "version-2").mkdir(parents=True)
        for file in snapshot, Path(__file__).parents[1] / "server/apache-3.8.0/log.1":  # Only Apache's logs have digests.
            shutil.copy(file, self.data / "version-2")
        self.assert_refuses_and_names_a_way_out("does not match the digest")


class histories(data_test):
    def test_a_server_in_memory_tells_a_client_of_its_earlier_run_that_the_session_has_expired(self):
        earlier = self.enterContext(contextlib.closing(connection(self.servers)))
        self.assertEqual(greeting(self.address(self.launch()), earlier, 1000), 0)
        self.assertIsNone(greeting(self.servers, earlier, 1000), "a session that the server knows has not expired")

    def test_a_server_on_the_wrong_directory_leaves_the_client_its_session(self):
        earlier = self.enterContext(contextlib.closing(connection(self.servers)))
        self.assertIsNone(greeting(self.address(self.serve()), earlier, 1000))

    def token(self, address):
        return int(self.succeeds("--servers", address, "lock", "/job", "--", "printenv", "ZKR_FENCING_TOKEN"))

    def test_tokens_of_a_server_in_memory_stay_small(self):
        self.assertLess(self.token(self.servers), 100)

    def test_tokens_rise_from_a_server_in_memory_to_one_with_a_longer_history(self):
        before = self.token(self.servers)
        server = self.serve()
        self.session(server).call_all([create(f"/{n}") for n in range(20)])
        self.succeeds("lock", "/app/job", "--once-per", "24h", "--", "true")
        self.succeeds("cp", "/app", f"{self.address(server)}/app")  # without a warning that tokens can decrease
        self.assertGreater(self.token(self.address(server)), before)

    def test_a_restore_raises_the_tokens_and_keeps_the_sessions(self):
        server = self.serve()
        holder = self.session(server)
        holder.call_all([create("/held", flags=1)])
        self.assertEqual(self.says("data", "restore", self.data, "--to", "2", "-o", self.folder / "restored")[0], 0)
        holder.call_all([create(f"/later-{n}") for n in range(50)])  # The old server is still running.
        before = self.token(self.address(server))
        self.stop(server)
        self.data = self.folder / "restored"
        server = self.serve()
        self.assertEqual(missing(self.session(server), ["/held", "/later-0"]), ["/later-0"])
        self.assertTrue(before < self.token(self.address(server)) < 1 << 32)

    def test_a_restore_exceeds_the_newest_file_and_stays_in_its_epoch(self):
        self.write_history(1)
        for number, (newest, least, most) in enumerate(((0x300000005, 0x300001000, 0x3FFFFFFFF), (0x3FFFFFFF0, 0x3FFFFFFF1, 0x3FFFFFFFF))):
            (self.data / f"version-2/snapshot.{newest:x}").touch()
            self.succeeds("data", "restore", self.data, "--to", "2", "-o", self.folder / str(number))
            self.assertTrue(least <= zxid_of(files_in(self.folder / str(number))[0]) <= most)

    def test_a_purge_keeps_the_copies_of_an_operator_and_does_not_count_them(self):
        self.write_history(6)
        snapshots, logs = files_in(self.data, "snapshot"), files_in(self.data, "log")
        copies = [shutil.copy(file, f"{file}.before-upgrade") for file in (snapshots[1], snapshots[-1], logs[0])]
        compressed = snapshots[0].rename(f"{snapshots[0]}.gz")
        for _ in range(2):  # The copy of a log is listed only once its original is gone.
            self.stop(self.serve(PURGE))
        self.assertEqual([file for file in (*copies, *snapshots, compressed, logs[0]) if os.path.exists(file)], [*copies, *snapshots[-3:]])

    def test_a_write_that_is_too_large_is_logged(self):
        server = self.serve("jute.maxbuffer=50000000")
        session = self.session(server)
        self.assertEqual(session.call_all([(SET_DATA, string("/") + string("x" * 3_000_000) + b"\xff" * 4)])[0][0], -5)
        wait_until(lambda: "too large for the transaction log" in server.err(), "the log line")
        with self.assertRaises(OSError):
            session.call_all([(SET_DATA, string("/") + string("x" * 40_000_000) + b"\xff" * 4)])
        wait_until(lambda: "too large for the server's input buffer" in server.err(), "the log line")


class permissions(data_test):
    def setUp(self):
        super().setUp()
        self.addCleanup(os.umask, os.umask(0o022))

    def mode(self, path):
        return path.stat().st_mode & 0o777

    def test_other_users_cannot_read_new_directories_and_exports(self):
        logs, restored = self.folder / "logs", self.folder / "restored"
        self.write_history(1, f"dataLogDir={logs}")
        restored.mkdir()
        self.succeeds("data", "restore", self.data, "--data-log", logs, "--to", "2", "-o", restored)
        self.assertEqual([self.mode(one / "version-2") for one in (self.data, logs, restored)], [0o750] * 3)
        self.succeeds("data", "export", restored, "-o", self.folder / "offline")
        self.succeeds("export", "-o", self.folder / "online")
        self.assertEqual([self.mode(self.folder / name) for name in ("offline", "online")], [0o640] * 2)

    def test_an_existing_directory_keeps_its_mode_but_gets_private_files(self):
        (self.data / "version-2").mkdir(parents=True)
        self.write_history(2)
        self.assertEqual(self.mode(self.data / "version-2"), 0o755)
        self.assertEqual({self.mode(file) for file in files_in(self.data)}, {0o640})


class settings(data_test):
    TLS = ("secureClientPort=0", "ssl.keyStore.location=/me.pem", "ssl.trustStore.location=/ca.pem")

    def config(self, *lines):
        (self.folder / "zoo.cfg").write_text("\n".join(lines))
        return self.folder / "zoo.cfg"

    def test_a_file_needs_a_data_directory(self):
        self.fails(2, "dataDir is not set", "server", self.config("tickTime=2000"), "--port", "0")
        self.stop(self.launch(self.config("tickTime=2000"), "--data", self.data))

    def test_a_comment_does_not_become_the_name_of_a_directory(self):
        for key in "dataDir", "dataLogDir":
            for comment in "  # on the new disk", "\t#new":
                self.fails(2, f"zoo.cfg:2: {key}: the text from #", "server", "--port", "0",
                           self.config(f"dataDir={self.data}", f"{key}={self.data}{comment}"))
        self.assertEqual(list(self.folder.glob("data*")), [])

    def test_the_syntax_of_a_shell_does_not_become_the_name_of_a_directory(self):
        for value, part in ((f'"{self.data}"', "the quotes"), ("~/zk", "the character ~"), ("${HOME}/zk", "the name of the variable"),
                            (f"{self.data} ; new", "the text from ; on")):
            self.fails(2, f"dataDir: {part}", "server", "--print-config", self.config(f"dataDir={value}"))

    def test_a_directory_may_have_a_number_sign_in_its_name(self):
        self.stop(self.launch(self.config(), "--data", self.folder / "data #1"))
        for name in "data #1", "data#2":
            self.stop(self.launch(self.config(f"dataDir={self.folder / name}")))

    def test_a_restriction_of_tls_is_refused_only_with_tls(self):
        for line in ("ssl.enabledProtocols=TLSv1.3", "ssl.protocol=TLSv1.3", "zookeeper.ssl.ciphersuites=TLS_AES_256_GCM_SHA384",
                     "ssl.authProvider=mine", "ssl.clientHostnameVerification=true"):
            self.fails(2, "zoo.cfg:4: ssl.", "server", "--print-config", self.config(*self.TLS, line))
            self.succeeds("server", "--print-config", self.config(line, "ssl.trustStore.type=PEM", "ssl.clientAuth=want"))

    def test_harmless_keys_are_accepted(self):
        self.succeeds("server", "--print-config", self.config(
            *self.TLS, "ssl.trustStore.password=", "ssl.hostnameVerification=true", "ssl.enabledProtocols=TLSv1.2,TLSv1.3",
            "ssl.protocol=TLSv1.3", "admin.idleTimeout=30000", "admin.portUnification=false", "admin.rateLimiterIntervalInMS=1000"))

    def test_a_key_in_the_wrong_case_is_refused(self):
        for key in "datadir.autoCreate", "ssl.cipherSuites", "ssl.clientauth", "admin.snapshot.Enabled":
            self.fails(2, "the correct spelling is", "server", "--print-config", self.config(f"{key}=false"))

    def test_no_plaintext_server_starts_in_the_place_of_a_protected_one(self):
        for line in self.TLS[1:]:
            self.fails(2, "there is no TLS port", "server", "--port", "0", self.config(f"dataDir={self.data}", line))
        for words in (["--tls-certificate", "/me.pem"], ["--tls-clients", "/ca.pem"], ["--tls-client-auth", "need"], ["--tls"],
                      ["--cert", "/me.pem"], ["--auth", "digest:ann:secret"], ["--snap-count", "10"]):
            self.fails(2, words[0], "server", "--port", "0", *words)

    def test_many_keys_are_read_in_linear_time(self):
        self.succeeds("server", "--print-config", self.config(*(f"admin.key{n}=1" for n in range(200_000))))


class admin_port(admin_test):
    def config(self, *lines):
        (self.folder / "users").write_text('user_ann="secret"\n')
        (self.folder / "zoo.cfg").write_text("\n".join([f"dataDir={self.folder}/data", f"zkrecipes.saslUsers={self.folder}/users", *lines]))
        return self.folder / "zoo.cfg"

    def serve_admin(self, *words):
        return self.serve("--admin", "0", "--super-digest", SUPER_DIGEST, *words)

    def test_an_open_root_gives_no_caller_all_data(self):
        self.serve_admin()
        for who in "digest made:up", "ip":
            self.assertEqual(self.get(f"{self.url}/snapshot", who=who)[0], 403)
            status, said = self.get(f"{self.url}/restore", "POST", b"x", who)
            self.assertEqual(status, 403)
            self.assertIn("--super-digest", said)
        self.assertEqual(self.get(f"{self.url}/snapshot", who=SUPER)[0], 200)

    def test_the_commands_for_all_data_can_be_turned_off(self):
        self.serve_admin(self.config("admin.snapshot.enabled=false", "admin.restore.enabled=false"))
        self.assertEqual(self.get(f"{self.url}/snap", who=SUPER)[0], 503)
        self.assertEqual(self.get(f"{self.url}/rest", "POST", b"x", SUPER)[0], 503)

    def test_a_server_starts_again_after_a_restore(self):
        server = self.serve_admin(self.config())
        self.succeeds("create", "/a")
        self.assertEqual(self.get(f"{self.url}/restore", "POST", (self.folder / "data/version-2/snapshot.0").read_bytes(), SUPER)[0], 200)
        server.process.terminate()
        server.wait()
        self.serve_admin(self.config())
        self.assertEqual(self.succeeds("ls", "/"), "zookeeper\n")

    def revealed(self):
        """Returns the commands that name znodes or sessions to anybody, on the client port and on the admin port."""
        words = ["cons", "dump", "wchc", "wchp"]
        return ([word for word in words if "whitelist" not in self.word(word)],
                [name for name in (*words, "connections", "watches", "watches_by_path") if self.get(f"{self.url}/{name}")[0] == 200])

    def test_only_a_server_that_requires_sasl_hides_znodes_and_sessions(self):
        server = self.serve_admin(self.config())
        self.assertEqual([len(one) for one in self.revealed()], [4, 7])
        self.succeeds("sessions")
        self.config("sessionRequireClientSASLAuth=true")
        server.send(signal.SIGHUP)
        wait_until(lambda: "settings_read" in server.err(), "the reload")
        self.assertEqual(self.revealed(), ([], []))
        self.assertIn("zk_znode_count", self.word("mntr"))
        self.assertIsNone(self.command("monitor")["error"])
        self.assertIsNone(json.loads(self.get(f"{self.url}/dump", who=SUPER)[1])["error"])

    def test_the_operator_can_allow_those_four_letter_commands(self):
        for words, count in ("*", 4), ("dump", 1):
            server = self.serve_admin(self.config(), "--require-sasl", "--four-letter-words", words)
            self.assertEqual([len(one) for one in self.revealed()], [count, 0])
            server.process.terminate()
            server.wait()
        self.assertNotIn("4lw", self.succeeds("server", "--require-sasl", "--print-config"), "a printed * would allow them")


if __name__ == "__main__":
    unittest.main()
