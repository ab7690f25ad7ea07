#!/usr/bin/env python3
"""Runs the table of settings in docs/reference/compatibility.md on Apache ZooKeeper. Usage: server_settings_test.py ZKR"""

import concurrent.futures
import re
import unittest
from pathlib import Path

from local_ensemble import local_ensemble
from tool import FACTOR, TOOL, wait_until

PAGE = (Path(__file__).resolve().parents[2] / "docs/reference/compatibility.md").read_text("utf-8").partition("## Server settings")[2]
ROWS = [(re.findall("`(.*?)`", settings), name.strip(" `")) for settings, name in re.findall(r"(?m)^\| (`.*?) \|(.*?)\|", PAGE)]
USES = (["elect", "/app/election", "--", "true"], ["lock", "/app/lock", "--", "true"], ["status"], ["check"], ["doctor"], ["watch"])
# The other settings show on a single server.
NEED_THREE = ("4lw.commands.whitelist", "tickTime", "localSessionsUpgradingEnabled", "leaderServes", "read-only")


class table(local_ensemble):
    def failure_of(self, words, timeout):
        """Returns the output if the command fails."""
        if words == ["watch"]:
            return self.failure_of_cache(timeout)
        done = self.run_tool("--timeout", timeout, *words)
        return done.returncode != 0 and (done.stdout + done.stderr or "no message")

    def failure_of_cache(self, timeout):
        if failure := self.failure_of(["create", "/cached"], timeout):
            return failure
        cache = self.start(TOOL, "--timeout", timeout, "watch", "--tree", "/cached", env=self.env)

        def has_seen_a_write():
            self.run_tool("create", "--mode", "sequential", "/cached/child-")
            return cache.out().count("child-") > 1 or not cache.running()

        wait_until(has_seen_a_write, "the cache")
        failure = not cache.running() and cache.err()
        cache.process.terminate()
        return failure

    def failures(self, seconds):
        with concurrent.futures.ThreadPoolExecutor(len(USES)) as pool:
            found = pool.map(lambda words: self.failure_of(words, f"{seconds * FACTOR}s"), USES)
        return {words[0]: text for words, text in zip(USES, found) if text}

    def test_everything_works_with_all_harmless_settings(self):
        settings = [one for row, name in ROWS if not name for one in row]
        self.assertGreater(len(settings), 15)
        special = [one for one in settings if one.startswith("peerType")]
        with self.configured(4, settings=[one for one in settings if one not in special]):
            for config in self.configs():
                text = re.sub(r"(?m)^server\.4=.*", r"\g<0>:observer", config.read_text())
                config.write_text(text + special[0] if config.parent.name == "member-4" else text)
            # The servers share a host, so each has its own port for observers. Server 1 is not elected while 2 and 3 run.
            first, *_, observer = self.configs()
            observer.write_text(observer.read_text() + "\n" + re.search("observerMasterPort=.*", first.read_text())[0])
            self.assertIn("1 of 3 voters can fail", self.must("start").stdout)
            self.assertEqual(self.failures(20), {})
            self.assertFalse(self.failure_of(["--servers", f"127.0.0.1:{self.ports[3]}", *USES[1]], "20s"))
            self.assertEqual(self.run_tool("doctor").stdout.count("has observers behind it"), 1)

    def test_an_edited_membership_is_known_without_conf(self):
        with self.configured(3, settings=["4lw.commands.whitelist=srvr"]):
            for action in ("start", "stop", "start", "stop"):  # the second start writes /zookeeper/config to the snapshots
                self.must(action)
            for config in self.configs():
                config.write_text(re.sub(r"(?m)^server\.3=.*", r"\g<0>:observer", config.read_text()))
            self.must("start")
            self.assertIn("0 of 2 voters can fail", self.run_tool("status").stdout)
            self.assertNotIn("disagrees", self.run_tool("doctor").stdout)

    def bring_into_effect(self, name):
        """Starts the servers, and creates the situation in which the setting matters."""
        if name == "fips-mode":
            jaas = self.folder / "jaas.conf"
            jaas.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };')
            self.env |= {"JVMFLAGS": f"-Djava.security.auth.login.config={jaas}", "ZKR_LOGIN_USER": "ann", "ZKR_PASSWORD": "secret"}
        if name == "read-only":
            self.must("start", "--member", 1)
            wait_until(lambda: self.ports_of("read-only"), "the read-only mode")
            return
        self.must("start")
        if name == "quota":
            for path, data in (("/app", ""), ("/zookeeper/quota/app/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=1"),
                               ("/zookeeper/quota/app/zookeeper_stats", "count=0,bytes=0")):
                self.succeeds("create", "-p", path, data)
        if name.endswith("Cnxns"):
            holder = self.elect("/occupant", "--events", session_ms=20_000)
            wait_until(lambda: holder.events("granted"), "the only connection")

    def test_each_failure_names_its_setting(self):
        for settings, name in (row for row in ROWS if row[1]):
            with self.subTest(name), self.configured(3 if name in NEED_THREE else 1, settings=settings):
                self.bring_into_effect(name)
                failures = self.failures(3 if name in ("read-only", "maxClientCnxns", "maxCnxns") else 15)
                self.assertTrue(failures or name == "fips-mode")  # older releases do not have that setting
                self.assertFalse({use: text for use, text in failures.items() if name not in text})


if __name__ == "__main__":
    unittest.main()
