#!/usr/bin/env python3
"""Runs services under `zkr elect` as the manual configures them, through reloads and handoffs. Usage: services_test.py ZKR"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import unittest
from pathlib import Path

from servers import reserve_port
from tool import FACTOR, TOOL, tool_test, wait_until

ROOT = Path(__file__).resolve().parents[2]
needs_packages = unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")


def code_block(page, language):
    return re.search(rf"```{language}\n(.*?)```", (ROOT / "docs" / page).read_text("utf-8"), re.DOTALL)[1]


class services(tool_test):
    def candidate(self, name, *words):
        one = self.elect("/primary", "--id", name, *words, session_ms=30_000)
        wait_until(lambda: name.encode() in self.zkr("who", "/primary").stdout, "the candidate")
        return one

    @needs_packages
    def test_postgresql_reloads_stays_checked_and_hands_off_cleanly(self):
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/postgres")).parent
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] * (os.geteuid() == 0)  # It refuses to run as root.
        if user:
            os.chown(self.folder, 65534, 65534)
        user += ["env", "-C", self.folder, "LC_ALL=C"]
        subprocess.run([*user, programs / "initdb", "--no-sync", "-U", "postgres", "data"], check=True, capture_output=True)

        # Both use one data directory, so PostgreSQL's own lock file would expose an overlap.
        first, second = (self.candidate(name, "--restart", "--stop-signal", "INT", "--check", f"test ! -e {self.folder}/{name}",
                                        "--check-interval", "100ms", "--", *user, programs / "postgres", "-F", "-D", "data", "-h", "",
                                        "-k", self.folder) for name in ("host-1", "host-2"))

        def serves(one, times):
            wait_until(lambda: one.err().count("ready to accept connections") == times, "PostgreSQL to start")
            client = self.start(programs / "psql", "-X", "-h", self.folder, "-U", "postgres", "-c", "select 1", "-c", "select pg_sleep(600)")
            wait_until(client.out, "a connected client")

        serves(first, 1)
        first.send(signal.SIGHUP)
        wait_until(lambda: "reloading configuration" in first.err(), "the reload")
        (self.folder / "host-1").touch()
        serves(second, 1)
        (self.folder / "host-1").unlink()
        wait_until(lambda: "host-1" in self.succeeds("who", "/primary"), "the first host to rejoin")
        self.zkr("handoff", "/primary").check_returncode()
        serves(first, 2)
        for one, status, terms in ((second, 110, 1), (first, 0, 2)):
            one.send(signal.SIGTERM)
            self.assertEqual(one.wait(), status, one.err())
            self.assertEqual(one.err().count("database system is shut down"), terms, one.err())
            self.assertNotRegex(one.err(), "lock file|not properly shut down")

    @needs_packages
    def test_a_pooled_connection_leaves_the_old_primary_after_haproxy_has_reloaded(self):
        service = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        service.settimeout(0.2)
        check = reserve_port()
        primary = self.candidate("host-1", "--http", f"127.0.0.1:{check}")
        text = re.sub(r" *server [bc] .*\n", "", code_block("operating/production.md", "text"))
        rise, fall = map(int, re.search(r"rise (\d+) fall (\d+)", text).groups())
        self.assertGreater(rise, fall)
        for old, new in ((":8000", f"{self.folder}/front"), (" 8008", f" {check}"), ("10.0.0.1:8080", f"127.0.0.1:{service.getsockname()[1]}")):
            text = text.replace(old, new)
        (self.folder / "haproxy.cfg").write_text(text)
        words = (shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-n", "100", "-f", self.folder / "haproxy.cfg")

        def connect():
            with contextlib.suppress(OSError):
                self.enterContext(socket.socket(socket.AF_UNIX)).connect(f"{self.folder}/front")
                return self.enterContext(service.accept()[0])

        old = self.start(*words)
        pooled = wait_until(connect, "a connection to the primary")
        self.start(*words, "-sf", str(old.pid))
        wait_until(lambda: "stopped" in old.err() or not old.running(), "the reload")
        wait_until(connect, "a connection after the reload")
        primary.send(signal.SIGTERM)
        pooled.settimeout(20 * FACTOR)
        with contextlib.suppress(ConnectionResetError):
            self.assertEqual(pooled.recv(1), b"")

    def test_the_systemd_unit_outlasts_failures_and_restarts(self):
        for text in ((ROOT / "packaging/debian/zkr-server.service").read_text("utf-8"), code_block("operating/production.md", "ini")):
            self.assertRegex(text, r"(?s)\nStartLimitIntervalSec=0\n.*\[Service\].*\nRestartSec=[1-9]s\n")
        unit = dict(re.findall(r"(?m)^(\w+)=(.*)$", text))
        words = shlex.split(unit["ExecStart"].replace("/var/lib/primary", str(self.folder)))[1:-1]
        self.assertEqual(self.zkr(*words, "false").returncode, 1)
        for _ in range(2):
            tool = self.start(TOOL, *words, "sh", "-c", "echo up; exec sleep 600", env=self.env)
            wait_until(tool.out, "the service")
            tool.send(signal.SIGTERM)
            self.assertIn(str(tool.wait()), unit["SuccessExitStatus"].split())


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The tool would inherit that nohup ignores it.
    unittest.main()
