#!/usr/bin/env python3
"""The verdict and the exit status of each command for operators, in each state of three Apache ZooKeeper servers.

Usage: verdict_table_test.py ZKR [CLASS...]. By default, only the plaintext ensemble runs, and only through the states that need
no further server start. ZKR_TEST_VERDICTS=all runs the whole table, also on a TLS-only ensemble that requires SASL."""

import contextlib
import json
import os
import re
import shlex
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from ensemble_config_test import local_ensemble
from faulty_relay import fault, relays
from prometheus_tools import prometheus
from tool import FACTOR, PLAIN, TOOL, wait_until
from tree_acl_test import as_user, digest_id, only

WHOLE_TABLE = os.environ.get("ZKR_TEST_VERDICTS") == "all"
WHITELIST = "4lw.commands.whitelist=srvr,mntr,conf,cons,dump,hash,wchp\n"
COMMANDS = {
    "status": ["status"], "check": ["check"], "metrics": ["check", "--prometheus"], "sessions": ["sessions"],
    "top": ["top", "--count", "1"], "doctor": ["doctor", "/job"], "who": ["who", "/job"],
    "watchers": ["who", "/job", "--watchers"], "ensemble": ["ensemble", "status"],
}

# For each state and command: the exit status, and a regular expression that the output must contain.
ALL_SERVE = "quorum: all 3 servers are serving"
TWO_SERVE = "2 of 3 servers are serving"
SILENT = "accepts connections but does not reply"
REMOVED = r"\(server.1\) is no longer a member(?s:.*)lacks the voter"
HEALTHY = {
    "status": (0, ALL_SERVE), "check": (0, "OK - all 3"), "metrics": (0, "zkr_check_status 0\n"),
    "sessions": (0, r"\d sessions?\b"), "top": (0, ALL_SERVE),
    "doctor": (0, "^(warning: .* can lose .*\n3 servers, no problem, 1 warning|3 servers, no problem)\n"),
    "who": (0, "1 holds"), "watchers": (0, "1 holds"), "ensemble": (0, ALL_SERVE),
}
PRIVATE_ZNODE = HEALTHY | {
    "doctor": (3, "no READ permission"), "who": (1, "1 holds, 1 waits"), "watchers": (1, "no READ permission"),
}
ONE_FROZEN = HEALTHY | {
    "status": (0, TWO_SERVE), "check": (1, TWO_SERVE), "metrics": (0, "zkr_check_status 1\n"),
    "sessions": (1, r"\d sessions?.*incomplete"), "top": (0, TWO_SERVE), "doctor": (1, SILENT),
    "watchers": (1, "watchers is incomplete"), "ensemble": (0, TWO_SERVE),
}
QUORUM_LOST = {
    "status": (1, "no quorum"), "check": (2, "no quorum"), "metrics": (0, "zkr_ensemble_quorum 0\n"),
    "sessions": (1, "quorum"), "top": (0, "no quorum"), "doctor": (1, "no quorum"), "who": (1, "^zkr: "),
    "watchers": (1, "^zkr: "), "ensemble": (1, "no quorum"),
}
DEFAULT_WHITELIST = HEALTHY | {
    "sessions": (1, "add cons to 4lw"), "doctor": (3, "incomplete: .* the others passed"),
    "watchers": (1, "wchp is not executed"),
}
WITHOUT_CREDENTIALS = {
    "status": (0, "cannot read the ensemble's configuration"), "check": (3, "cannot read the ensemble's configuration"),
    "metrics": (0, "zkr_check_complete 0\n"), "doctor": (3, "incomplete"),
}
REPLACED = HEALTHY | {
    "status": (0, REMOVED), "check": (1, REMOVED), "metrics": (0, "zkr_ensemble_unlisted_voters 1\n"),
    "top": (0, REMOVED), "doctor": (1, REMOVED),
}
NEW_VOTER_FROZEN = ONE_FROZEN | {"doctor": (1, REMOVED)}
# The configuration has no TLS ports, and these servers share a host, so the tool cannot find the unlisted voter.
NEW_VOTER_OUT_OF_REACH = {"sessions": (1, "does not give its TLS port"), "watchers": (1, "does not give its TLS port")}


class lost_reconfig(fault):
    def hits(self, opcode):
        return opcode == 16 and super().hits(opcode)


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class verdict_table(local_ensemble):
    timeout_s = 10 * FACTOR  # New servers take seconds for their first TLS handshakes.

    def configure(self, *options, more=""):
        printed = self.init(*options)
        self.env["ZKR_SERVERS"] = ",".join(self.address(number) for number in (1, 2, 3))
        self.env["JVMFLAGS"] = "-Dzookeeper.forceSync=no"  # A slow disk would be a finding of doctor.
        self.edit(r"4lw.*\n", f"{WHITELIST}reconfigEnabled=true\n{more}"
                              f"DigestAuthenticationProvider.superDigest={digest_id('super')}\n")
        return printed

    def address(self, number):
        return f"127.0.0.1:{self.port + number - 1}"

    def edit(self, pattern, replacement):
        for path in self.folder.glob("member-*/zoo.cfg"):
            path.write_text(re.sub(pattern, replacement, path.read_text()))

    def start_servers(self):
        done = self.ensemble("start")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def restart_with(self, pattern, replacement):
        self.ensemble("stop")
        self.edit(pattern, replacement)
        self.start_servers()

    def hold_lock(self):
        """A persistent contender would be a finding of doctor, so a process holds the lock."""
        self.holder = self.elect("/job", "--", "sleep", "600", verb="lock", session_ms=40000)
        wait_until(lambda: "1 holds" in self.run_tool("who", "/job").stdout, "the holder")

    def release_lock(self):
        self.holder.send(signal.SIGTERM)
        self.holder.wait()

    def followers(self):
        members = json.loads(self.ensemble("status", "--json").stdout)["members"]
        return [int(one["address"].split(":")[1]) - self.port + 1 for one in members if one["role"] == "follower"]

    @contextlib.contextmanager
    def frozen(self, *numbers):
        pids = [int((self.folder / f"member-{number}/pid").read_text().split()[0]) for number in numbers]
        try:
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            with mock.patch.object(self, "timeout_s", 2 * FACTOR):  # Each command waits this long for a frozen server.
                yield
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)

    def expect(self, state, row):
        """Runs all commands at once, so that they wait for a frozen server together. Returns their outputs."""
        def run(name):
            words = COMMANDS[name] + (["--dir", self.folder] if name == "ensemble" else [])
            if name in ("who", "watchers") and row is not QUORUM_LOST:
                # The client may try a frozen server first, and gives it a share of the session timeout.
                return self.run_tool("--session-timeout", "4s", "--timeout", f"{self.timeout_s + 2 + FACTOR}s", *words)
            return self.run_tool("--timeout", f"{self.timeout_s}s", *words)

        with ThreadPoolExecutor(len(row)) as pool:
            runs = dict(zip(row, pool.map(run, row)))
        for name, (status, pattern) in row.items():
            with self.subTest(state=state, command=name):
                output = runs[name].stdout + runs[name].stderr
                self.assertEqual(runs[name].returncode, status, output)
                self.assertRegex(output, pattern)
        return {name: one.stdout for name, one in runs.items()}

    def states_without_a_restart(self):
        metrics = [""]
        monitor = prometheus(self, lambda: metrics[0])
        self.start_servers()
        self.hold_lock()
        metrics[0] = self.expect("healthy", HEALTHY)["metrics"]

        private = self.start(TOOL, "lock", "/job", "--acl", only("ann"), "--", "true", env=self.env | as_user("ann"))
        wait_until(lambda: "1 waits" in self.run_tool("who", "/job").stdout, "the private contender")
        self.expect("a private znode", PRIVATE_ZNODE)
        private.send(signal.SIGTERM)
        private.wait()

        first, second = self.followers()
        with self.frozen(first):
            self.expect("one server frozen", ONE_FROZEN)
            wait_until(lambda: monitor.values("zkr_ensemble_quorum") == ["1"] and not monitor.firing(), "a scrape without alerts")
            with self.frozen(second):
                metrics[0] = self.expect("quorum lost", QUORUM_LOST)["metrics"]
                wait_until(lambda: "ZooKeeperQuorumLost" in monitor.firing(), "the alert")
        self.release_lock()

    def default_whitelist(self):
        self.restart_with(WHITELIST, "")
        self.succeeds("rm", "-r", "/job")
        self.hold_lock()
        self.expect("default whitelist", DEFAULT_WHITELIST)
        if user := self.env.pop("ZKR_LOGIN_USER", None):
            password = self.env.pop("ZKR_PASSWORD")
            self.expect("default whitelist, no SASL credentials", WITHOUT_CREDENTIALS)
            self.env |= {"ZKR_LOGIN_USER": user, "ZKR_PASSWORD": password}
        with self.frozen(*self.followers()):
            self.expect("default whitelist, quorum lost", QUORUM_LOST)
        self.release_lock()
        self.restart_with("reconfigEnabled=true\n", r"\g<0>" + WHITELIST)
        self.succeeds("rm", "-r", "/job")

    def replace_server(self, new_line, out_of_reach):
        self.succeeds("reconfig", "--add", new_line, env=as_user("super"))
        self.start_servers()
        everyone = as_user("super") | {"ZKR_SERVERS": f"{self.env['ZKR_SERVERS']},{self.address(4)}"}
        self.succeeds("reconfig", "--remove", "1", env=everyone)
        wait_until(lambda: json.loads(self.zkr("status", "--json", env=everyone).stdout)["serving"] == 3
                   and self.run_tool("check", self.address(1)).returncode == 0, "all servers, including the removed one")
        self.hold_lock()
        self.expect("a server replaced", REPLACED | out_of_reach)
        if 4 not in self.followers():  # The table expects a frozen follower.
            self.ensemble("stop", "--member", "4")
            wait_until(lambda: self.ensemble("status").returncode == 0, "another leader")
            self.start_servers()
            wait_until(lambda: self.run_tool("check", self.address(1)).returncode == 0, "the removed server")
        with self.frozen(4):
            row = NEW_VOTER_FROZEN | out_of_reach
            if out_of_reach:  # Only the leader can tell, and it drops a follower after syncLimit ticks.
                wait_until(lambda: TWO_SERVE in self.run_tool("status").stdout, "the leader to notice", limit=40)
            self.expect("the new voter frozen", row)


class plaintext(verdict_table):
    def test_table(self):
        self.configure()
        self.states_without_a_restart()
        if WHOLE_TABLE:
            self.default_whitelist()
            self.replace_server(f"{self.line(4)};{self.address(4)}", {})


@unittest.skipUnless(WHOLE_TABLE, "only with ZKR_TEST_VERDICTS=all")
class tls_and_sasl(verdict_table):
    def test_table(self):
        printed = self.configure("--tls", more="sessionRequireClientSASLAuth=true\n"
                                 "authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n")
        self.env |= dict(word.split("=", 1) for word in shlex.split(printed.splitlines()[-1])[1:])
        jaas = self.folder / "jaas.conf"
        jaas.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required\n'
                        'user_bob="secret"; };\n')
        self.env["JVMFLAGS"] += f" -Djava.security.auth.login.config={jaas} -Dzookeeper.fips-mode=false"
        self.env |= {"ZKR_LOGIN_USER": "bob", "ZKR_PASSWORD": "secret"}
        self.states_without_a_restart()
        self.default_whitelist()
        self.replace_server(self.line(4), NEW_VOTER_OUT_OF_REACH)


@unittest.skipUnless(WHOLE_TABLE, "only with ZKR_TEST_VERDICTS=all")
class reconfig(verdict_table):
    def test_dry_run_lost_replies_and_disabled_reconfiguration(self):
        self.configure()
        # The relay below cannot forward four-letter commands, so the tool needs the client addresses of the configuration.
        self.edit(r"(?m)^server\.(\d)=.*", lambda line: f"{line[0]};{self.address(int(line[1]))}")
        self.start_servers()
        self.env |= as_user("super")
        observer = f"{self.line(4)}:observer;{self.address(4)}"
        before = self.succeeds("reconfig")
        self.assertIn(observer, self.succeeds("reconfig", "--dry-run", "--add", observer))
        for host in ("127.0.0.1", "localhost"):
            changed = self.line(1).replace("127.0.0.1", host) + ":observer"
            self.assertIn(f"{changed};{self.address(1)}", self.succeeds("reconfig", "--dry-run", "--add", changed))
        self.assertEqual(self.succeeds("reconfig"), before)

        relay = relays()
        self.addCleanup(relay.close)
        through = ["--servers", relay.add(self.address(1))]
        for applied, change in ((True, ["--add", observer]), (False, ["--remove", "4"])):
            planned = lost_reconfig(skip=0, only_writes=False, applied=applied, kills=False)
            self.assertEqual(relay.run([TOOL, *through, "reconfig", *change], PLAIN | self.env, planned), (0, ""))
            self.assertLess(planned.skip, 0)
            self.assertEqual("server.4" in self.succeeds("reconfig"), "--add" in change)

        self.restart_with("reconfigEnabled=true", "reconfigEnabled=false")
        self.fails(1, "set reconfigEnabled=true", "reconfig", "--add", observer)

    def test_the_default_whitelist_is_enough(self):
        self.configure()
        self.edit(WHITELIST, "")
        self.start_servers()
        self.assertNotIn("server.3", self.succeeds("reconfig", "--remove", "3", env=as_user("super")))


if __name__ == "__main__":
    unittest.main()
