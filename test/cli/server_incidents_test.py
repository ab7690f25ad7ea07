#!/usr/bin/env python3
"""Incidents of servers, and what `zkr check`, `zkr doctor` and the shipped alert rules make of them.

Usage: server_incidents_test.py ZKR [CLASS...]"""

import itertools
import json
import os
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from ensemble_test import free_ports
from operators_test import srvr, words_server
from prometheus_tools import ROOT, program, prometheus, samples
from tool import FACTOR, TOOL, wait_until
from verdicts_test import NOT_SERVING, SHORT, fake_ensemble

HANGING_SYNC = r"""
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

extern "C" int fdatasync(int file) {
  while (access(getenv("HANG_WHILE"), F_OK) == 0) usleep(10000);
  return reinterpret_cast<decltype(&fdatasync)>(dlsym(RTLD_NEXT, "fdatasync"))(file);
}
"""


class replies(dict):
    """The answers of a words_server that treats everything else, such as a handshake, in one way."""

    def __init__(self, known, otherwise):
        super().__init__(known)
        self.otherwise = otherwise

    def get(self, word, _=None):
        answer = super().get(word, self.otherwise)
        return answer() if callable(answer) else answer


# What a server answers in each state, given its answers when it is healthy. None is silence, and "" closes the connection.
STATES = {
    "healthy": lambda healthy: healthy,
    "not serving": lambda _: replies({}, NOT_SERVING),
    "closing": lambda _: replies({}, ""),
    "frozen": lambda _: replies({}, None),
    "hung disk": lambda healthy: replies(healthy | {"hash": ""}, None),
    "srvr forbidden": lambda _: {},
    "terse": lambda healthy: healthy | {"srvr": re.search("Mode: .*\n", healthy["srvr"])[0]},
}


class incidents(fake_ensemble):
    def ensemble_in(self, *states):
        servers = self.make()
        for server, state in zip(servers.values(), states):
            server.answers = STATES[state](server.answers)
        return list(servers.values())

    def scrape(self, servers):
        return self.expect(0, "", servers, *SHORT, "check", "--prometheus")

    def start_server(self, *options, env=None):
        server = self.start(TOOL, "server", "--port", "0", *options, env=env)
        return wait_until(lambda: server.out().endswith("\n") and server.out(), "the server's address").split()[-1]


class hung_disks(incidents):
    def hanging_disk(self):
        """Returns the environment for a server, and a file. The server's disk hangs while that file exists."""
        library, flag = self.folder / "hang.so", self.folder / "hang"
        subprocess.run(["c++", "-shared", "-fPIC", "-x", "c++", "-", "-o", library], input=HANGING_SYNC.encode(), check=True)
        return {"LD_PRELOAD": str(library), "HANG_WHILE": str(flag)}, flag

    def test_the_bundled_server(self):
        env, flag = self.hanging_disk()
        address = self.start_server("--data", self.folder / "data", env=env)
        flag.touch()
        self.assertEqual(samples(self.scrape([address]))["zkr_check_status"], 2)

    @unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
    def test_apache_zookeeper(self):
        env, flag = self.hanging_disk()
        port = free_ports(1)
        address = f"127.0.0.1:{port}"
        self.succeeds("ensemble", "init", "1", "--dir", self.folder, "--client-port", str(port))
        self.addCleanup(self.zkr, "ensemble", "stop", "--dir", self.folder)
        self.addCleanup(flag.unlink, missing_ok=True)
        self.succeeds("ensemble", "start", "--dir", self.folder, env=env)
        self.assertEqual(samples(self.expect(0, "", [address], "--timeout", "20s", "check", "--prometheus"))["zkr_ensemble_quorum"], 1)
        flag.touch()
        wait_until(lambda: "\nzkr_ensemble_quorum 0\n" in self.scrape([address]), "the verdict")
        for status, command in ((2, "check"), (1, "status"), (1, "doctor")):
            self.expect(status, "no writes: the server is running", [address], *SHORT, command)
        flag.unlink()
        wait_until(lambda: self.says("check", address)[0] == 0, "the recovery")

    def test_an_ensemble_is_critical_but_its_servers_stay_behind_a_load_balancer(self):
        servers = self.ensemble_in("hung disk", "hung disk", "not serving")
        self.expect(2, "no writes: 2 of 3 servers", servers, *SHORT, "check")
        self.expect(1, f"check the disks and the logs of {servers[0].address} and {servers[1].address}", servers, *SHORT, "doctor")
        self.expect(0, "is serving as follower", [servers[1]], *SHORT, "check")

    def test_a_probe_that_times_out_while_other_writes_commit_raises_no_alarm(self):
        servers = self.ensemble_in("hung disk", "hung disk", "hung disk")
        zxids = itertools.count(0x100000008)
        servers[0].answers["srvr"] = lambda: srvr("leader", zxid=hex(next(zxids)))
        self.expect(0, "OK - all 3", servers, *SHORT, "check")

    def test_only_the_metrics_write_to_an_idle_standalone_server(self):
        def zxid():
            return json.loads(self.succeeds("status", "--json"))["members"][0]["zxid"]

        before = zxid()
        self.succeeds("check")
        self.assertEqual(zxid(), before)
        self.succeeds("check", "--prometheus")
        self.assertEqual(zxid(), before + 3)


class series(incidents):
    def names(self, servers):
        """The sorted series, in which each listed server is called by its position."""
        text = self.scrape(servers)
        for number, server in enumerate(servers):
            text = text.replace(f'"{server.address}"', f'"{number}"')
        return sorted(re.sub(',role=.*"', "", name) for name in re.findall(r"(?m)^(zkr_.*) \S+$", text))

    def test_every_state_has_the_same_series_and_each_once(self):
        healthy = self.names(self.ensemble_in())
        self.assertEqual(len(healthy), len(set(healthy)))
        cases = [(leader, *followers) for leader in STATES for followers in itertools.combinations_with_replacement(STATES, 2)
                 if len({leader, *followers}) <= 2]
        ensembles = [self.ensemble_in(*case) for case in cases]
        with ThreadPoolExecutor(8) as pool:
            for case, names in zip(cases, pool.map(self.names, ensembles)):
                with self.subTest(case):
                    self.assertEqual(names, healthy)

    def test_a_server_that_is_listed_twice_or_under_two_names(self):
        servers = self.ensemble_in()
        self.assertEqual(self.names([*servers, servers[1]]), self.names(servers))
        alias = self.serve(words_server(servers[1].answers))
        with_alias = self.names([*servers, alias])
        alias.answers = replies({}, "")
        self.assertEqual(self.names([*servers, alias]), with_alias)

    def test_servers_behind_sidecars_publish_one_client_address(self):
        servers, sidecar = self.ensemble_in(), self.nobody()
        healthy = self.names(servers)
        for server in servers:
            server.answers["conf"] = re.sub(";.*", f";{sidecar}", server.answers["conf"])
        self.assertEqual(len(set(self.names(servers[:1]))), len(healthy))
        servers[2].answers = replies({}, NOT_SERVING)
        self.assertEqual(self.names(servers), healthy)


@unittest.skipUnless(program("prometheus"), "needs scripts/setup --foreign")
class alerts(incidents):
    def play(self, servers, *steps):
        """Returns the metrics of each step, which gives the states of the servers, and doctor's report on the last step."""
        healthy, pages = [server.answers for server in servers], {}
        for step in dict.fromkeys(steps):
            for server, answers, state in zip(servers, healthy, step):
                server.answers = STATES[state](answers)
            pages[step] = self.scrape(servers)
        return [pages[step] for step in steps], self.says(*SHORT, "doctor", servers=[one.address for one in servers])[1]

    def test_each_incident_raises_its_alerts_and_doctor_names_the_cause(self):
        def last(state):
            return "healthy", "healthy", state

        well, hung = last("healthy"), ("hung disk", "hung disk", "hung disk")
        # The steps repeat, one each minute. {0} and {2} stand for the first and the last server.
        cases = {
            "healthy ensemble": ([well], "", None),
            "no writes": ([hung], "QuorumLost", "no writes: 3 of 3 .* check the disks and the logs of {0}"),
            "no writes at times": ([well, hung], "QuorumFlapping", "no writes"),
            "no quorum, or unknown": ([("healthy", "closing", "not serving"), ("healthy", "not serving", "not serving")],
                                      "QuorumLost ServerDown", "no quorum"),
            "full disk": ([last("closing"), *[last("not serving")] * 3], "ServerDown", "{2}: is not serving"),
            "crash loop": ([well, last("frozen")], "ServerFlapping", "{2}: accepts connections but does not reply"),
            "cannot be checked": ([last("srvr forbidden")], "CheckIncomplete ServerDown", "not checked: {2}: srvr is not executed"),
            "only server down": ([("frozen",)], "CheckCritical ServerDown", "{0}: accepts connections but does not reply"),
        }
        ensembles = {case: self.ensemble_in()[:len(steps[0])] for case, (steps, _, _) in cases.items()}
        with ThreadPoolExecutor(len(cases)) as pool:
            played = dict(zip(cases, pool.map(lambda case: self.play(ensembles[case], *cases[case][0]), cases)))
        for case, (_, _, cause) in cases.items():
            if cause:
                self.assertRegex(played[case][1], cause.format(*(one.address for one in ensembles[case])), case)

        pages = {case: pages for case, (pages, _) in played.items()}
        pages["healthy server"] = [self.expect(0, "", [self.servers], "check", "--prometheus")]
        monitor = prometheus(self, {case: itertools.cycle(steps).__next__ for case, steps in pages.items()}, minute_ms=200 * FACTOR)
        expected = {(case, f"ZooKeeper{name}") for case, (_, names, _) in cases.items() for name in names.split()}
        wait_until(lambda: len(monitor.values("count_over_time(zkr_check_status[1h])>6")) == len(pages), "7 scrapes", limit=60)
        wait_until(lambda: monitor.fired() >= expected, "all alerts", limit=60)
        # A slow machine can miss a scrape, so a flapping quorum may also count as lost.
        self.assertEqual(monitor.fired() - {("no writes at times", "ZooKeeperQuorumLost")}, expected)


class skipped_checks(incidents):
    def skipped(self, servers, *words, **more):
        run = self.zkr("--servers", ",".join(getattr(one, "address", one) for one in servers), *SHORT, "doctor", "--json", *words, **more)
        self.assertNotEqual(run.returncode, 0, run.stdout)
        return json.loads(run.stdout)["not_looked_at"]

    def test_each_missing_input_is_reported(self):
        servers = self.ensemble_in()
        for server in servers:
            server.answers["mntr"] = "zk_max_fsynctime\t3\nzk_open_file_descriptor_count\t9\nzk_max_file_descriptor_count\t99\n"
            server.answers["conf"] += "\ntickTime=2000\n"
        odd, complete = servers[2], servers[2].answers
        self.assertEqual([one for one in self.skipped(servers) if odd.address in one], [])
        for command, line, check in (("mntr", "zk_max_fsynctime", "fsync times"), ("mntr", "zk_open_file", "file descriptors"),
                                     ("mntr", "zk_max_file", "file descriptors"), ("conf", "tickTime", "session timeout"),
                                     ("srvr", "Zookeeper version", "version"), ("srvr", "Zxid", "lag"),
                                     ("srvr", "Outstanding", "request queue"), ("srvr", "Node count", "the data of"),
                                     *((command, answer, "disks") for command in ("mntr", "conf") for answer in (None, ""))):
            with self.subTest(command=command, line=line):
                odd.answers = complete | {command: line and re.sub(f"(?m)^{line}.*\n", "", complete[command])}
                self.assertTrue([one for one in self.skipped(servers) if odd.address in one and check in one])
        odd.answers = complete | {"srvr": srvr(zxid="0x100000008")}
        self.assertTrue([one for one in self.skipped(servers) if one.startswith(f"the data of {odd.address}")])
        odd.answers = complete
        servers[0].answers = {}
        self.assertTrue([one for one in self.skipped(servers) if one.startswith("the servers' lag")])

    def test_a_job_whose_time_zone_this_host_lacks(self):
        self.succeeds("lock", "/jobs/backup", "--schedule", "30 2 * * *", "--time-zone", "Europe/Berlin", "--", "true")
        self.succeeds("doctor", "/jobs")
        self.assertIn("/jobs/backup", "".join(self.skipped([self.servers], "/jobs", env={"TZDIR": str(self.folder)})))

    def test_replies_in_an_unknown_format_are_not_taken_for_empty_lists(self):
        for command in ("cons", "dump"):
            server = self.plays(srvr("standalone"), **{"cons": "\n", "dump": "\n", command: "<html>\n"})
            self.assertRegex(" ".join(json.loads(self.expect(1, "", [server], "sessions", "--json"))["problems"]), f"{command} .* format")


class keeper(incidents):
    """The replies are those that the source code of ClickHouse Keeper prints."""

    @staticmethod
    def srvr(mode, zxid, connections=2, znodes=9):
        return (f"ClickHouse Keeper version: v25.8.1.1-lts-0123abc\nLatency min/avg/max: 0/1/9\nReceived: 40\nSent: 40\n"
                f"Connections: {connections}\nOutstanding: 0\nZxid: {zxid}\nMode: {mode}\nNode count: {znodes}\n")

    def test_status_and_sessions(self):
        cons = "".join(f" {client}(recved=20,sent=20,sid={number:#018x},lop=Create,est=179781738629{number},to=20000)\n"
                       for number, client in ((1, "127.0.0.1:40001"), (2, "[::1]:40002")))
        dump = ("Sessions dump (2):\n0x0000000000000001\n0x0000000000000002\n"
                "Sessions with Ephemerals (1):\n0x0000000000000002\n\t/lock/a\n")
        for zxid in ("0x00000019", "25"):
            server = self.plays(self.srvr("standalone", zxid), cons=cons, dump=dump)
            member, = json.loads(self.expect(0, "", [server], "status", "--json"))["members"]
            self.assertEqual((member["version"], member["connections"], member["zxid"]), ("v25.8.1.1", 2, 25))
        self.assertEqual([(one["client"], one["ephemerals"]) for one in json.loads(self.succeeds("sessions", server, "--json"))["sessions"]],
                         [("127.0.0.1:40001", 0), ("[::1]:40002", 1)])

    def test_an_empty_reply_lists_no_connections_only_if_there_are_none(self):
        for status, connections in ((0, 0), (1, 2)):
            server = self.plays(self.srvr("standalone", "25", connections), cons="", dump="Sessions dump (0):\n")
            self.expect(status, "0 sessions", [server], "sessions")

    def test_servers_at_different_transactions_do_not_differ(self):
        servers = [self.plays(self.srvr("leader", "26", znodes=10)), *(self.plays(self.srvr("follower", "25")) for _ in range(2))]
        self.expect(0, " lag=1;", servers, "check")

    def test_a_create_without_times_is_no_clock_skew(self):
        self.expect(0, "no problem", [self.start_server("--compat", "keeper-25")], "doctor")


class whitelists(incidents):
    def test_the_shipped_configurations_allow_every_command_that_the_tool_sends(self):
        existing = re.search(r"known_words\[\] = \{(.*?)\}", (ROOT / "src/server/admin/four_letter_words.cpp").read_text(), re.S)[1]
        source = "".join(path.read_text() for part in ("cli", "ensemble") for path in (ROOT / "src" / part).rglob("*.cpp")
                         if "four_letter" in path.read_text() or "query_servers(" in path.read_text())
        sent = {word for word in [*re.findall(r"\w+", existing), "hash"] if f'"{word}"' in source}
        self.assertGreaterEqual(sent, {"srvr", "wchp"})
        self.succeeds("ensemble", "init", "1", "--dir", self.folder)
        for file in (ROOT / "compose/standalone.yml", ROOT / "compose/ensemble3.yml", self.folder / "member-1/zoo.cfg"):
            self.assertEqual(sent - set(re.search(r"(?i)commands.whitelist(?:=|: )(.*)", file.read_text())[1].split(",")), set(), file)


if __name__ == "__main__":
    unittest.main()
