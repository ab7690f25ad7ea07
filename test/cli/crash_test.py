#!/usr/bin/env python3
"""Tests that the session of a dead process is closed, and no other. Usage: crash_test.py ZKR HOLDER CERTIFICATES [CLASS...]

HOLDER is test/support/crash_holder. CERTIFICATES makes test certificates; it is `-` in a build without TLS. All sessions
outlast the tests' time limits, so a znode that disappears shows that its session was closed."""

import ctypes
import errno
import itertools
import os
import re
import shutil
import signal
import stat
import struct
import subprocess
import sys
import time
import unittest
from pathlib import Path

CERTIFICATES = sys.argv.pop(3)
HOLDER = os.path.abspath(sys.argv.pop(2))

from process_tree_test import parent_of, tree_test  # noqa: E402  (they take the tool from the arguments)
from servers import reserve_port  # noqa: E402
from tool import FACTOR, TOOL, alive, companion_of, stopped, tool_test, wait_until  # noqa: E402

SANITIZED = bool(os.environ.get("ZKR_TEST_SANITIZE"))
LIMIT = 30 / FACTOR  # half of the session timeout, once it is multiplied by FACTOR
MEGABYTES = int(os.environ.get("ZKR_TEST_CRASH_MEGABYTES", "200"))


def until_exited(pid):
    wait_until(lambda: not alive(pid), "the companion to exit", limit=LIMIT)


def status_of(pid, name):
    return int(re.search(rf"^{name}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text("ascii"), re.MULTILINE)[1])


def until_idle(pid):
    """Waits until the companion has handled all that has happened, and checks that it has not started a client."""
    wait_until(lambda: "\nState:\tS" in Path(f"/proc/{pid}/status").read_text("ascii"), "the companion to sleep")
    assert SANITIZED or status_of(pid, "Threads") == 1


def fail_pidfd_open(number):
    """Makes the system call fail with this errno, in this process and its children. See seccomp(2)."""
    load, if_equal, answer, pidfd_open, with_errno, allow = 0x20, 0x15, 0x06, 434, 0x50000, 0x7FFF0000
    steps = [(load, 0, 0, 0), (if_equal, 0, 1, pidfd_open), (answer, 0, 0, with_errno | number), (answer, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    no_new_privileges, seccomp, filtering = 38, 22, 2
    prctl = ctypes.CDLL(None).prctl
    assert prctl(no_new_privileges, *map(ctypes.c_ulong, (1, 0, 0, 0))) == 0
    assert prctl(seccomp, ctypes.c_ulong(filtering), struct.pack("HP", len(steps), ctypes.addressof(code))) == 0


class application_test(tool_test):
    option = "close_on_crash=true"

    def launch(self, query="", *words, servers=None, prefix=(), env=None):
        uri = f"zk://{servers or self.servers}?session_timeout=60s&{self.option}{query}"
        process = self.start(*prefix, HOLDER, uri, *words, stdin=subprocess.PIPE, env=env)
        self.addCleanup(process.process.stdin.close)
        process.first = wait_until(lambda: process.out().endswith("\n") and process.out(), "connect").strip()
        return process

    def tell(self, process, line):
        before = process.out()
        os.write(process.process.stdin.fileno(), f"{line}\n".encode())
        return wait_until(lambda: process.out()[len(before):], line).strip()

    def holder(self, *words, path="/held", **more):
        process = self.launch(*words, **more)
        self.assertEqual((process.first, self.tell(process, f"create {path}")), ("ok", "ok"))
        return process

    def held(self):
        return "held" in self.succeeds("ls", "/").split()

    def kill(self, process):
        process.send(signal.SIGKILL)
        process.wait()

    def assert_closed_after_kill(self, process):
        companion = companion_of(process.pid)
        self.assertTrue(self.held())
        self.kill(process)
        until_exited(companion)
        self.assertFalse(self.held())

    def serve(self, *words, port=0):
        server = self.start(TOOL, "server", "--port", str(port), "--max-session-timeout", "60s", *words)
        self.servers = wait_until(lambda: server.out().endswith("\n") and server.out(), "the address").split()[-1]
        self.env = {"ZKR_SERVERS": self.servers}
        return server

    def exit_while_the_server_is_down(self):
        """The holder closes its client and exits during a restart of the server. Returns its companion, if it has one."""
        data = str(self.folder / "data")
        first = self.serve("--data", data)
        process = self.holder()
        companion = companion_of(process.pid)
        self.kill(first)
        wait_until(lambda: self.tell(process, "state -") == "suspended", "the client to notice")
        self.tell(process, "close -")
        process.process.stdin.close()
        self.assertEqual(process.wait(), 0)
        self.serve("--data", data, port=self.servers.rsplit(":", 1)[1])
        return companion

    def assert_small_and_idle(self, process):
        companion = companion_of(process.pid)
        until_idle(companion)
        switches = status_of(companion, "voluntary_ctxt_switches")
        self.tell(process, f"touch {MEGABYTES}")
        self.tell(process, "create /other")
        rollup = Path(f"/proc/{companion}/smaps_rollup").read_text("ascii")
        private = sum(int(size) for size in re.findall(r"^Private_(?:Clean|Dirty):\s*(\d+) kB", rollup, re.MULTILINE))
        print(f"the companion has {private} kB of its own", file=sys.stderr)
        self.assertLessEqual(private, 2000)
        self.assertEqual(status_of(companion, "voluntary_ctxt_switches"), switches)


class companions(application_test):
    def test_session_of_a_killed_process_is_closed(self):
        self.assert_closed_after_kill(self.holder())
        self.assert_closed_after_kill(self.holder("", "async"))

    def test_off_by_default(self):
        self.option = "close_on_crash=false"
        self.assertIsNone(companion_of(self.holder().pid))

    def test_client_with_a_chroot_that_it_creates(self):
        process = self.holder("&chroot=create", servers=f"{self.servers}/app")
        companion = companion_of(process.pid)
        self.kill(process)
        until_exited(companion)
        self.assertEqual(self.succeeds("ls", "/app"), "")

    def test_delay_keeps_the_session_open(self):
        process = self.holder("&close_on_crash_delay=500ms")
        began = time.monotonic()
        self.kill(process)
        wait_until(lambda: not self.held(), "the session to be closed", limit=LIMIT)
        self.assertGreaterEqual(time.monotonic() - began, 0.5)

    def test_stopped_process_keeps_its_session(self):
        process = self.holder()
        process.send(signal.SIGSTOP)
        wait_until(lambda: stopped(process.pid), "the process to stop")
        until_idle(companion_of(process.pid))
        self.assert_closed_after_kill(process)

    def test_forked_children_neither_trigger_nor_dismiss_nor_delay_it(self):
        process = self.holder()
        self.tell(process, "fork exit")
        self.tell(process, "fork stay")
        until_idle(companion_of(process.pid))
        self.assert_closed_after_kill(process)

    def test_exec_is_not_death(self):
        process = self.holder()
        os.write(process.process.stdin.fileno(), b"exec -\n")
        wait_until(lambda: Path(f"/proc/{process.pid}/comm").read_text("ascii") == "cat\n", "exec")
        self.assertEqual(self.tell(process, "echo"), "echo")
        until_idle(companion_of(process.pid))
        self.assert_closed_after_kill(process)

    def test_follows_a_new_session(self):
        process = self.holder()
        self.tell(process, f"replace {self.servers}")
        self.assertEqual(self.tell(process, "create /held"), "ok")
        self.assert_closed_after_kill(process)

    def test_uses_the_current_server_list_if_the_last_server_is_gone(self):
        data = str(self.folder / "data")
        first = self.serve("--data", data)
        process = self.holder(servers=self.servers)
        companion = companion_of(process.pid)
        self.kill(first)
        port = reserve_port()  # the second server starts only when the client is dead
        self.assertEqual(self.tell(process, f"servers 127.0.0.1:{port}"), "ok")
        self.kill(process)
        self.serve("--data", data, port=port)
        until_exited(companion)
        self.assertFalse(self.held())

    def test_gives_up_when_the_session_must_have_expired(self):
        process = self.start(HOLDER, f"zk://{self.servers}?session_timeout={500 * FACTOR}ms&{self.option}", stdin=subprocess.PIPE)
        self.addCleanup(process.process.stdin.close)
        wait_until(process.out, "connect")
        companion = companion_of(process.pid)
        self.server.send(signal.SIGSTOP)
        self.kill(process)
        until_exited(companion)

    def test_closes_the_session_without_a_login_if_the_login_fails(self):
        users = self.folder / "users"
        users.write_text('user_bob="secret"\n', encoding="utf-8")
        data = ("--data", f"{self.folder}/data", "--max-session-timeout", "60s", "--sasl-users", str(users))
        server = self.start(TOOL, "server", "--port", "0", *data)
        servers = wait_until(lambda: re.search(r"(\S+:\d+)\n", server.out()), "the address")[1]
        process = self.holder("&transport=native&login_user=bob&login_password=secret&default_acl=open", servers=servers)
        process.send(signal.SIGSTOP)
        wait_until(lambda: stopped(process.pid), "the holder to stop")
        self.kill(server)
        users.write_text('user_bob="changed"\n', encoding="utf-8")
        server = self.start(TOOL, "server", "--port", servers.rpartition(":")[2], *data)
        wait_until(lambda: server.out().endswith("\n"), "the server to restart")
        self.env = {"ZKR_SERVERS": servers}
        self.assert_closed_after_kill(process)

    def test_exits_when_the_client_closes(self):
        process = self.holder()
        companion = companion_of(process.pid)
        self.tell(process, "fork stay")  # the child keeps the socket open
        self.tell(process, "close -")
        until_exited(companion)

    def test_exits_if_connect_fails(self):
        process = self.holder()
        self.tell(process, "close -")
        self.assertIn("auth_failed", self.tell(process, f"connect zk://{self.servers}?session_timeout=60s&{self.option}&auth=unknown:ann&default_acl=open"))
        wait_until(lambda: not companion_of(process.pid), "the companions to exit", limit=LIMIT)

    def test_closes_the_session_if_the_client_could_not(self):
        until_exited(self.exit_while_the_server_is_down())
        self.assertFalse(self.held())

    def test_is_invisible_to_the_application(self):
        process = self.holder("&auth=digest:ann:hush&default_acl=open", env={"APPLICATION_SECRET": "hush"})
        companion = companion_of(process.pid)
        proc = Path(f"/proc/{companion}")
        self.assertNotIn(b"hush", (proc / "cmdline").read_bytes() + (proc / "environ").read_bytes())
        files = sorted(re.sub(r":\[\d+\]", "", os.readlink(link)) for link in (proc / "fd").iterdir())
        self.assertEqual([file for file in files if "pidfd" not in file], ["/dev/null"] * 3 + ["socket"])
        self.assertEqual((os.readlink(proc / "cwd"), os.getsid(companion)), ("/", companion))
        self.tell(process, "close -")
        until_exited(companion)
        self.assertEqual(self.tell(process, "children -"), "0 none")

    def test_survives_the_signals_of_terminals_and_service_managers(self):
        process = self.holder()
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT, signal.SIGTSTP):
            os.kill(companion_of(process.pid), number)
        self.assert_closed_after_kill(process)

    def test_does_not_delay_a_service_manager_that_stops_the_service_in_an_outage(self):
        process = self.holder()
        companion = companion_of(process.pid)
        self.server.send(signal.SIGSTOP)
        os.kill(companion, signal.SIGTERM)
        self.kill(process)
        until_exited(companion)

    def test_application_survives_its_companion(self):
        process = self.holder()
        companion = companion_of(process.pid)
        os.kill(companion, signal.SIGKILL)
        until_exited(companion)
        self.tell(process, f"replace {self.servers}")
        self.assertEqual((self.tell(process, "create /held"), self.tell(process, "close -")), ("ok", "ok"))

    def test_missing_or_wrong_program_is_an_error(self):
        for program, says in ((str(self.folder / "none"), "No such file"), (shutil.which("true"), "did not start")):
            self.assertRegex(self.launch(env={"ZKRECIPES_COMPANION": program}).first, f"unsupported.*{program}.*{says}")

    @unittest.skipIf(SANITIZED, "a sanitizer needs much memory")
    def test_is_small_and_idle(self):
        self.assert_small_and_idle(self.holder())

    @unittest.skipIf(CERTIFICATES == "-", "this build has no TLS")
    def test_uses_the_same_tls_and_login(self):
        subprocess.run([CERTIFICATES, self.folder], check=True, timeout=60 * FACTOR)
        (self.folder / "users").write_text('user_bob="secret"\n', encoding="utf-8")
        server = self.start(TOOL, "server", "--port", "0", "--tls-port", "0", "--require-sasl", "--max-session-timeout", "60s",
                            "--tls-certificate", f"{self.folder}/server.pem", "--tls-clients", f"{self.folder}/ca.pem",
                            "--sasl-users", f"{self.folder}/users")
        said = wait_until(lambda: server.out().count("\n") == 2 and server.out(), "the addresses")
        plain, secure = re.findall(r"(\d+)(?:, by TLS)?\n", said)
        self.env = {"ZKR_SERVERS": f"127.0.0.1:{plain}", "ZKR_LOGIN_USER": "bob", "ZKR_PASSWORD": "secret",
                    "ZKRECIPES_TRANSPORT": "native"}
        process = self.holder("&default_acl=open&transport=native&tls_ca_file=ca.pem&tls_certificate_file=alice.pem&login_user=bob"
                              "&login_password=secret", servers=f"localhost:{secure}", prefix=("env", "-C", str(self.folder)))
        if not SANITIZED:
            self.assert_small_and_idle(process)
        self.assert_closed_after_kill(process)


class session_files(application_test):
    def setUp(self):
        super().setUp()
        self.file = self.folder / "session"
        self.option = f"session_file={self.file}"

    def test_session_of_the_predecessor_is_closed_before_connect_returns(self):
        for query in ("", "", "&on_session_loss=stay_closed"):
            self.kill(self.holder(query))
            self.assertTrue(self.held())
        self.assertEqual(stat.S_IMODE(self.file.stat().st_mode), 0o600)

    def test_successors_that_cannot_log_in_do_not_keep_the_session_alive(self):
        (self.folder / "users").write_text('user_bob="secret"\n', encoding="utf-8")
        server = self.start(TOOL, "server", "--port", "0", "--require-sasl", "--max-session-timeout", "60s",
                            "--sasl-users", f"{self.folder}/users")
        servers = wait_until(lambda: re.search(r"(\S+:\d+)\n", server.out()), "the address")[1]
        login = "&default_acl=open&transport=native&login_user=bob&login_password="
        self.kill(self.holder(f"{login}secret", servers=servers))
        dead = self.file.read_bytes()
        self.assertIn("auth_failed", self.launch(f"{login}wrong", servers=servers).first)
        self.assertNotEqual(self.file.read_bytes(), dead, "the next successor would renew the session again")

    def test_delay_applies_only_after_a_crash(self):
        self.kill(self.holder())
        began = time.monotonic()
        second = self.holder("&close_on_crash_delay=500ms")
        self.assertGreaterEqual(time.monotonic() - began, 0.5)
        self.tell(second, "fork stay")
        self.tell(second, "close -")
        self.holder("&close_on_crash_delay=59s")

    def test_successor_closes_the_session_if_the_client_could_not(self):
        self.exit_while_the_server_is_down()
        self.assertTrue(self.held())
        self.holder()

    def test_record_stays_without_its_lock_if_no_server_has_confirmed_the_close(self):
        first = self.holder()
        record = self.file.read_bytes()
        self.server.send(signal.SIGSTOP)
        wait_until(lambda: stopped(self.server.pid), "the server to stop")
        self.tell(first, "close -")
        self.assertEqual(self.file.read_bytes(), record)
        self.server.send(signal.SIGCONT)
        self.holder()

    def test_session_of_a_live_or_stopped_process_is_not_closed(self):
        first = self.holder()
        self.tell(first, "fork exit")
        first.send(signal.SIGSTOP)
        self.assertRegex(self.launch().first, "invalid_state.*is still using the file")
        self.assertTrue(self.held())

    def test_copy_of_a_live_file_closes_nothing(self):
        self.holder()
        self.option = f"session_file={shutil.copy(self.file, self.folder / 'copy')}"
        self.holder(path="/other")
        self.assertTrue(self.held())

    def test_useless_content_does_not_keep_the_client_from_starting(self):
        self.file.touch(0o666)
        unknown = f"zkrecipes-session 1 {'7' * 16} {'0' * 32}\ninode {self.file.stat().st_ino}\n"
        for content in ("", "\0" * 90, unknown[:10], unknown[:40], unknown):
            self.file.write_text(content, "ascii")
            self.assertEqual(self.tell(self.holder(), "close -"), "ok")
        self.assertEqual(stat.S_IMODE(self.file.stat().st_mode), 0o600)

    def test_other_files_are_not_overwritten(self):
        self.file.write_text("important\n", "ascii")
        self.assertRegex(self.launch().first, "invalid_argument.*is not a session file")
        self.assertEqual(self.file.read_text("ascii"), "important\n")
        self.option = f"session_file={self.folder}/none/session"
        self.assertRegex(self.launch().first, "io_error.*No such file")


class commands(tree_test):
    """`zkr lock` with a command, which `elect` and `register` run in the same way."""

    def hold(self, *options):
        holder = self.run_workers(*options, session_ms=60000)
        self.companion = companion_of(holder.pid)
        self.supervisor = parent_of(self.command)
        self.reaper = parent_of(self.supervisor)
        return holder

    def assert_fast_handoff(self, holder, *others):
        contender = self.next_holder()
        holder.send(signal.SIGSTOP)
        wait_until(lambda: stopped(holder.pid), "the tool to stop")
        for pid in (*others, holder.pid):
            os.kill(pid, signal.SIGKILL)
        self.assertEqual(contender.wait(LIMIT), 0, "the next holder ran at the same time as the first command")

    def test_tool_killed(self):
        for self.verb in ("lock", "elect", "register"):
            self.assert_fast_handoff(self.hold())
            for file in self.folder.glob("*.pid"):
                file.unlink()
            self.zkr("rm", "/j/x")

    def test_tool_and_supervisor_killed(self):
        self.assert_fast_handoff(self.hold(), self.supervisor)

    def test_tool_and_reaper_killed(self):
        self.assert_fast_handoff(self.hold(), self.reaper)

    def kill_all_three(self, holder):
        # A stopped reaper cannot resume the supervisor, and a dead tool cannot resume the reaper.
        for pid in (holder.pid, self.reaper, self.supervisor):
            os.kill(pid, signal.SIGSTOP)
            wait_until(lambda pid=pid: stopped(pid), "the process to stop")
        for pid in (self.supervisor, self.reaper, holder.pid):
            os.kill(pid, signal.SIGKILL)
        until_exited(self.companion)

    def test_session_stays_open_if_nothing_can_prove_that_the_command_is_gone(self):
        file = str(self.folder / "session")
        self.kill_all_three(self.hold("--session-file", file))
        self.assertEqual((self.busy(), len(self.znodes())), (True, 1))
        self.fails(1, "a process of its command is still running", "lock", "/j/x", "--session-file", file, "--", "true")
        self.assertEqual(len(self.znodes()), 1)

    def test_session_file_closes_the_session_after_everything_was_killed(self):
        uri = f"zk://{self.servers}?session_file={self.folder}/session"
        self.env = {"ZKR_SERVERS": uri}
        holder = self.run_script("", session_ms=60000)
        holder.kill_with_companion()
        self.assertEqual(len(self.znodes()), 1)
        self.succeeds("lock", "/j/x", "--try", "--", "true")

    def test_without_a_command_and_with_a_delay(self):
        leader = self.elect("/j/x", "--close-on-crash-delay", "300ms", session_ms=60000)
        wait_until(lambda: " leads, " in leader.out(), "a leader")
        began = time.monotonic()
        leader.send(signal.SIGKILL)
        self.succeeds("--timeout", "30s", "elect", "/j/x", "--", "true")
        self.assertGreaterEqual(time.monotonic() - began, 0.3)
        self.fails(2, "less than the session timeout", "elect", "/j/x", "--close-on-crash-delay", "40s")

    def test_works_without_the_companion_but_warns(self):
        run = self.zkr("lock", "/j/x", "--", "true", env={"ZKRECIPES_COMPANION": str(self.folder / "none")})
        self.assertEqual(run.returncode, 0)
        self.assertIn(b"warning: if zkr is killed, its session stays open", run.stderr)

    def test_a_kernel_without_pidfds_is_reported_only_on_request(self):
        for number, options in itertools.product((errno.ENOSYS, errno.EPERM), ([], ["--verbose"])):
            run = subprocess.run([TOOL, *options, "lock", "/j/x", "--", "true"], env=os.environ | self.env, capture_output=True,
                                 preexec_fn=lambda: fail_pidfd_open(number), timeout=60 * FACTOR, check=True)
            self.assertRegex(run.stderr, b"requires Linux 5.3" if options else b"^$")


if __name__ == "__main__":
    unittest.main()
