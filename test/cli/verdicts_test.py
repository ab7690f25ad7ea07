#!/usr/bin/env python3
"""Tests of the verdicts of the commands for operators, against servers that only answer four-letter commands.

Usage: verdicts_test.py ZKR [CLASS...]. verdict_table_test.py tests the same commands on Apache ZooKeeper."""

import itertools
import json
import re
import socket
import ssl
import struct
import subprocess
import threading
import time
import unittest
from pathlib import Path

from operators_test import FORBIDDEN, operators_test, srvr, words_server
from prometheus_tools import RULES, program, samples
from tool import FACTOR, TOOL, wait_until
from tree_acl_test import as_user

NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n"
SHORT = ("--timeout", f"{400 * FACTOR}ms")


class fake_ensemble(operators_test):
    def serve(self, server):
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def make(self, count=3, members=(1, 2, 3), observers=(), quorum_port=2000):
        """Returns servers by their IDs. Server 1 is the leader, and all of them publish `members`."""
        servers = {number: self.serve(words_server({})) for number in range(1, count + 1)}
        lines = "".join(f"server.{number}=127.0.0.1:{quorum_port + number}:{3000 + number}:"
                        f"{'observer' if number in observers else 'participant'};{servers[number].address}\n"
                        for number in members)
        for number, server in servers.items():
            mode = "leader" if number == 1 else "observer" if number in observers else "follower"
            server.answers = {"srvr": srvr(mode), "conf": f"serverId={number}\nmembership: \n{lines}version=100000000",
                              "mntr": "zk_version\t3.8.0\n", "cons": "\n", "dump": "\n", "wchp": "\n"}
        return servers

    @staticmethod
    def freeze(*servers):
        for server in servers:
            server.answers = dict.fromkeys(server.answers)

    def expect(self, status, text, servers, *words):
        """Runs a command on these servers, and returns its output. Both streams together must contain `text`."""
        found, out, err = self.says(*words, servers=[getattr(one, "address", one) for one in servers])
        self.assertEqual(found, status, out + err)
        self.assertIn(text, out + err)
        return out


class membership(fake_ensemble):
    def test_a_correct_list_raises_no_alarm(self):
        servers = self.make(4, members=(1, 2, 3, 4), observers=(4,))
        for listed in (servers.values(), [servers[1], servers[2], servers[3]]):
            self.expect(0, "OK - all", listed, "check")
            self.assertEqual(json.loads(self.expect(0, "", listed, "status", "--json"))["notes"], [])
            self.expect(0, "0 sessions\n", listed, "sessions")

    def test_observers_are_never_counted_as_voters(self):
        servers = self.make(observers=(3,))
        self.expect(0, "0 of 2 voters can fail", servers.values(), "status")
        self.assertIn("it has only 2 voters", self.says(*SHORT, "doctor", servers=[one.address for one in servers.values()])[1])
        for server in servers.values():
            server.answers = dict.fromkeys(server.answers, "This ZooKeeper instance is not currently serving requests\n")
        self.expect(1, "it is unknown which servers vote", servers.values(), "status")

    def test_a_server_without_digests_does_not_differ(self):
        servers = self.make()
        for number, server in servers.items():
            server.answers["hash"] = f"100000080: {0 if number == 1 else 77}\n"
        self.expect(0, "OK - all", servers.values(), "check")

    def test_doctor_checks_the_premises_of_a_lease(self):
        servers = self.make()
        for number, server in servers.items():
            server.answers["conf"] += f"\ntickTime={number}000\nsyncLimit=5\nminSessionTimeout=4000\nmaxSessionTimeout={number}0000\n"
        uri = f"zk://{','.join(one.address for one in servers.values())}?tick_time=2s"
        said = self.zkr(*SHORT, "--servers", uri, "doctor").stdout.decode()
        for text in ("less than twice its tickTime", "use tick_time=3000ms", "differ in tickTime",
                     "differ in maxSessionTimeout", "option tick_time"):
            self.assertEqual(said.count(text), 1, (text, said))

    def test_a_removed_server_and_an_unlisted_voter(self):
        servers = self.make(4, members=(1, 2, 4))
        listed = [servers[1], servers[2], servers[3]]
        for status, *words in ((1, "check"), (0, "status"), (0, "top", "--count", "1", "--interval", "100ms")):
            out = self.expect(status, f"{servers[3].address} (server.3) is no longer a member", listed, *words)
            self.assertIn(f"lacks the voter {servers[4].address} (server.4)", out)
            self.assertIn("all 3 servers are serving", out)
        self.expect(1, "server list: lacks the voter", listed, *SHORT, "doctor")
        rows = json.loads(self.expect(0, "", listed, "status", "--json"))["members"]
        self.assertEqual([(one["id"], one["relation"], one["listed"]) for one in rows],
                         [(1, "member", True), (2, "member", True), (3, "removed", True), (4, "member", False)])

        self.freeze(servers[4])
        self.expect(1, "one more failure would stop the service", listed, *SHORT, "check")
        self.expect(1, f"{servers[4].address}: accepts connections but does not reply", listed, *SHORT, "sessions")
        self.freeze(servers[2])  # The leader and the removed server are no quorum.
        self.expect(2, "no quorum: 1 of 3", listed, *SHORT, "check")

    def test_a_server_that_is_down_stays_a_member_if_replication_has_other_addresses(self):
        for answer in (None, NOT_SERVING):
            servers = self.make()
            for_clients = [self.serve(words_server(one.answers)) for one in servers.values()]
            listed = [one.address for one in for_clients]
            self.expect(0, "OK - all 3", listed, "check")
            servers[3].answers["srvr"] = answer
            for one in () if answer else (servers[3], for_clients[2]):
                one.shutdown()
                one.server_close()
            for words in (["doctor"], ["check"]):
                self.assertNotRegex(self.expect(1, listed[2], listed, *words), "remove it|lacks the voter|not in the ensemble")
            self.expect(0, "quorum: 2 of 3", listed, "status")

    def test_doctor_does_not_advise_to_drop_an_address_that_may_be_a_voters(self):
        servers = self.make()
        out = self.expect(1, "if it is another address of a voter", [servers[1], servers[2], self.nobody()], "doctor")
        self.assertNotIn("remove it", out)
        self.expect(1, "remove it from the server list", [*servers.values(), self.nobody()], "doctor")

    def test_two_names_of_one_server_count_once(self):
        servers = self.make()
        alias = self.serve(words_server(servers[1].answers))
        self.freeze(servers[2], servers[3])
        out = self.expect(2, "no quorum: 1 of 3", [servers[1], alias, servers[2]], *SHORT, "check")
        self.assertIn(f"{alias.address} is the same server as {servers[1].address}", out)

    def test_a_server_of_another_ensemble_is_critical(self):
        ours, theirs = self.make(), self.make(quorum_port=4000)
        self.expect(2, f"{theirs[3].address} belongs to another ensemble", [ours[1], ours[2], theirs[3]], "check")

    def test_a_listed_standalone_server_is_critical_and_hides_no_outage(self):
        servers = self.make()
        stray = self.serve(words_server({"srvr": srvr("standalone")}))
        listed = [*servers.values(), stray]
        self.expect(1, f"{stray.address}: is a standalone server", listed, *SHORT, "doctor")
        for frozen in ([], servers.values()):
            self.freeze(*frozen)
            self.expect(2, "the list includes a standalone server", listed, *SHORT, "check")
            self.expect(1, "the list includes a standalone server", listed, *SHORT, "status")

    def test_one_server_is_judged_alone(self):
        servers = self.make()
        self.freeze(servers[3])
        self.expect(0, "is serving as follower", [servers[2]], "check")
        self.expect(0, "quorum: 2 of 3", [servers[1]], *SHORT, "status")
        self.expect(1, "quorum: 2 of 3", [servers[2]], *SHORT, "status")

    def test_the_leader_vouches_for_a_voter_that_this_host_cannot_reach(self):
        servers = self.make()
        for server in servers.values():
            server.answers["conf"] = server.answers["conf"].replace(servers[3].address, "0.0.0.0:x")
        self.expect(1, "1 could not be examined", [servers[1], servers[2]], "check")
        servers[1].answers["mntr"] = "zk_synced_followers\t2\n"
        self.expect(1, "the leader reports that it is in sync", [servers[1], servers[2]], "check")


class incomplete(fake_ensemble):
    def test_a_leader_without_followers_is_no_quorum(self):
        servers = self.make()
        self.freeze(servers[2], servers[3])
        for status, *words in ((2, "check"), (1, "status"), (1, "sessions"), (1, "doctor"), (0, "top", "--count", "1")):
            self.expect(status, "no quorum: 1 of 3 servers are serving", servers.values(), *SHORT, *words)

    def test_servers_that_reset_each_connection_are_not_called_down(self):
        def reset(request, _):
            request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            request.close()

        servers = self.make()
        for server in servers.values():
            server.process_request = reset
        for _ in range(5):
            self.expect(3, "maxClientCnxns", servers.values(), "check")

    def test_unknown_roles_are_neither_a_quorum_nor_its_loss(self):
        servers = self.make()
        servers[3].answers["srvr"] = FORBIDDEN.format("srvr")
        self.expect(3, "2 of 3 servers are serving", servers.values(), "check")
        for server in servers.values():
            server.answers["srvr"] = FORBIDDEN.format("srvr")
        for status, command in ((3, "check"), (1, "status"), (3, "doctor")):
            self.expect(status, "quorum unknown", servers.values(), command)
        self.assertIsNone(json.loads(self.expect(1, "", servers.values(), "status", "--json"))["quorum"])
        servers[1].answers["srvr"] = servers[2].answers["srvr"] = NOT_SERVING
        self.expect(2, "no quorum", servers.values(), "check")

    def test_servers_that_open_no_session_and_hide_their_membership(self):
        class stalling(dict):
            def get(self, command, _):
                return {"srvr": self["srvr"], "conf": FORBIDDEN.format("conf")}.get(command)

        servers = self.make()
        for server in servers.values():
            server.answers = stalling(server.answers)
        self.expect(2, "no writes: 3 of 3", servers.values(), *SHORT, "check")
        self.expect(1, "cannot read the ensemble's configuration", servers.values(), *SHORT, "status")
        self.expect(0, "quorum unknown", servers.values(), *SHORT, "top", "--count", "1", "--interval", "100ms")

    def test_watchers_of_a_server_that_was_not_queried(self):
        self.succeeds("create", "/a")
        self.expect(0, "0 hold", [self.servers], "who", "/a", "--watchers")
        self.expect(1, "the list of watchers is incomplete", [self.servers, self.nobody()], "who", "/a", "--watchers")

    def test_a_private_contender_does_not_hide_the_others(self):
        private = ("--acl", "auth::cdrwa")
        self.succeeds("create", "/job")
        self.succeeds("create", "/job/_c_1-lock-", "--mode", "sequential", *private, env=as_user("ann"))
        self.succeeds("create", "/job/_c_2-lock-", "--mode", "sequential")
        out = self.expect(1, "no READ permission: /job/_c_1-lock-0000000000\nmutex: 1 holds, 1 waits", [], "who", "/job")
        self.assertNotIn("being broken", out)
        self.assertEqual(len(json.loads(self.expect(1, "", [], "who", "/job", "--json"))["problems"]), 1)

        self.succeeds("create", "/group")
        self.env |= as_user("ann")
        self.elect("/group/a", *private, verb="register", session_ms=30000)
        self.elect("/group/b", "--acl", "world:anyone:cdrwa", verb="register", session_ms=30000)
        wait_until(lambda: "2 hold" in self.succeeds("who", "/group"), "both members")
        del self.env["ZKR_AUTH"]
        self.expect(1, "no READ permission: /group/a\nmembership: 2 hold", [], "who", "/group")


class differing_data(fake_ensemble):
    def doctor(self, servers, kind, pattern):
        """Returns the findings that match. These servers open no sessions, which is a problem too."""
        report = json.loads(self.expect(1, "", servers.values(), *SHORT, "doctor", "--json"))
        return [one for one in report[kind] if re.search(pattern, one["problem"])]

    def with_digests(self, *replies):
        servers = self.make(len(replies), members=range(1, len(replies) + 1))
        for server, reply in zip(servers.values(), replies):
            server.answers["hash"] = reply
        return servers

    def test_the_odd_server_is_named_whichever_server_leads(self):
        for odd in (1, 2, 3):
            servers = self.with_digests(*(f"100000080: 5\n100000100: {-7 if number == odd else 6}\n" for number in (1, 2, 3)))
            for number in (2, 3):  # These followers disagree with the leader, rightly or not.
                servers[number].answers["mntr"] = f"zk_digest_mismatches_count\t{int(odd in (1, number))}\n"
            self.expect(2, f"the data of {servers[odd].address} differs from that of", servers.values(), "check")
            self.expect(0, "zkr_check_status 2\n", servers.values(), "check", "--prometheus")
            finding, = self.doctor(servers, "problems", "data")
            self.assertEqual(re.findall(r"127\.0\.0\.1:\d+", finding["advice"]), [servers[odd].address])
            self.assertIn("keep those files", finding["advice"])

    def test_no_server_is_to_be_emptied_without_a_majority(self):
        for replies in (("80: 1\n", "80: 2\n", "80: 3\n"), ("80: 1\n", "80: 2\n", ""), ("80: 1\n", "80: 1\n", "80: 2\n", "", "")):
            servers = self.with_digests(*replies)
            self.expect(2, "no majority agrees", servers.values(), "check")
            self.assertIn("do not delete any server's data", self.doctor(servers, "problems", "data")[0]["advice"])

    def test_lag_an_earlier_difference_and_strange_replies_raise_no_alarm(self):
        for replies in (("80: 1\n100: 2\n180: 3\n", "80: 1\n100: 2\n", "100: 2\n180: 3\n"),
                        ("80: 1\n100: 2\n", "80: 9\n100: 2\n", "80: 1\n100: 2\n"),
                        ("80: 12\n", "80: 1", NOT_SERVING), ("", "", "")):
            self.expect(0, "OK - all 3", self.with_digests(*replies).values(), "check")

    def test_the_numbers_of_znodes_are_compared_without_hash(self):
        servers = self.make()
        self.assertIn("add hash to", self.doctor(servers, "warnings", "number of znodes")[0]["advice"])
        servers[1].answers["srvr"] = srvr("leader").replace("count: 5", "count: 6")
        self.expect(2, f"the data of {servers[1].address} differs", servers.values(), "check")
        servers[1].answers["srvr"] = srvr("leader", zxid="0x100000008").replace("count: 5", "count: 6")
        self.expect(0, "OK - all 3", servers.values(), "check")

    def test_a_number_of_znodes_from_the_middle_of_a_transaction_raises_no_alarm(self):
        class changing(dict):
            replies = [srvr("leader", zxid="0x100000008").replace("count: 5", "count: 6"), srvr("leader").replace("count: 5", "count: 6")]

            def get(self, command, default):
                return self.replies.pop() if command == "srvr" and self.replies else super().get(command, default)

        servers = self.make()
        servers[1].answers = changing(servers[1].answers)
        self.expect(0, "OK - all 3", servers.values(), "check")

    def test_the_counter_of_mismatches_alone_condemns_no_server(self):
        for reply, kind in (("80: 1\n", "warnings"), ("", "problems")):
            servers = self.with_digests(reply, reply, reply)
            servers[2].answers["mntr"] = "zk_digest_mismatches_count\t3\n"
            advice = self.doctor(servers, kind, "mismatches")[0]["advice"]
            self.assertIn("do not delete any server's data", advice)
            self.assertEqual("now agree" in advice, kind == "warnings")

    def test_versions_that_lose_writes_are_a_warning(self):
        servers = self.make()
        for version, loses in (("3.5.10", True), ("3.8.6", True), ("3.9.3", True), ("3.9.4", False), ("3.10.0", False),
                               ("4.0.0", False), ("v25.8.1.1", False)):
            for number, server in servers.items():
                server.answers["srvr"] = srvr("leader" if number == 1 else "follower", version=version)
            self.assertEqual(len(self.doctor(servers, "warnings", f"{version} can lose committed writes")), loses, version)
            self.expect(0, "OK - all 3", servers.values(), "check")


class tls_words_server(words_server):
    def __init__(self, pem):
        super().__init__({"srvr": srvr("standalone")})
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(pem)

    def get_request(self):
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True), address


class certificates(fake_ensemble):
    def openssl(self, *words, data=None):
        return subprocess.run(["openssl", *words], input=data, cwd=self.folder, capture_output=True, check=True).stdout

    def setUp(self):
        super().setUp()
        self.openssl("ecparam", "-genkey", "-name", "prime256v1", "-noout", "-out", "key")
        self.openssl("req", "-x509", "-key", "key", "-subj", "/CN=ca", "-days", "400", "-out", "ca.pem")
        self.env["ZKR_TLS_CA_FILE"] = str(self.folder / "ca.pem")

    def issue(self, days):
        request = self.openssl("req", "-new", "-key", "key", "-subj", '/CN=a"b', "-addext", "subjectAltName=IP:127.0.0.1")
        # Only `openssl ca` can issue an expired certificate in every version of OpenSSL.
        (self.folder / "request").write_bytes(request)
        (self.folder / "index").write_text("")
        (self.folder / "ca.cnf").write_text("[own]\ndatabase=index\nserial=serial\npolicy=any\ncopy_extensions=copy\n[any]\ncommonName=supplied\n")
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + 86400 * one)) for one in (-30, days))
        signed = self.openssl("ca", "-batch", "-notext", "-config", "ca.cnf", "-name", "own", "-cert", "ca.pem", "-keyfile", "key", "-md",
                              "sha256", "-rand_serial", "-outdir", ".", "-startdate", start, "-enddate", end, "-in", "request")
        path = self.folder / f"{days}.pem"
        path.write_bytes((self.folder / "key").read_bytes() + signed)
        return path

    def server_with(self, days):
        return [self.serve(tls_words_server(self.issue(days)))]

    def doctor(self, server, *words):
        report = json.loads(self.says(*SHORT, "doctor", "--json", *words, servers=[server[0].address])[1])
        return [(kind, one["about"]) for kind in ("problems", "warnings") for one in report[kind]
                if one["problem"].startswith("the certificate")]

    def test_a_warning_from_21_days_before_the_end(self):
        self.expect(0, "OK", self.server_with(22), "check")
        server = self.server_with(20)
        self.assertRegex(self.expect(1, "WARNING", server, "check"), "expires in (19|20) days")
        self.expect(0, "OK", server, "check", "--cert-days", "0")
        self.assertEqual(self.doctor(server), [("warnings", server[0].address)])
        self.assertEqual(self.doctor(server, "--cert-days", "10"), [])
        self.fails(2, "--cert-days", "check", "--cert-days", "-1")

    def test_an_expired_certificate_is_critical(self):
        server = self.server_with(-1)
        self.expect(2, "expired at", server, "check", "--cert-days", "0")
        self.assertEqual(self.doctor(server), [("problems", server[0].address)])

    def test_the_certificates_of_the_client_and_of_the_ca_count_too(self):
        self.expect(1, "client: the certificate", self.server_with(90), "--cert", self.issue(3), "check")
        self.expect(1, "CN=ca expires", self.server_with(900), "check", "--cert-days", "500")

    def test_the_expiry_is_a_metric(self):
        out = self.expect(0, "", self.server_with(20), "check", "--prometheus")
        expires, = (value for name, value in samples(out).items() if name.startswith("zkr_certificate_expiry"))
        self.assertAlmostEqual(expires, time.time() + 20 * 86400, delta=600)
        if program("promtool"):
            subprocess.run([program("promtool"), "check", "metrics"], input=out.encode(), check=True)


class metrics(fake_ensemble):
    def scrape(self, servers):
        return self.expect(0, "", servers, *SHORT, "check", "--prometheus")

    def test_values_follow_the_state_and_an_unknown_quorum_is_nan(self):
        servers = self.make()
        names = ("zkr_check_status", "zkr_ensemble_quorum", "zkr_check_complete",
                 f'zkr_server_serving{{server="{servers[3].address}"}}')

        def values():
            found = samples(self.scrape(servers.values()))
            return " ".join(f"{found[name]:g}" for name in names)

        self.assertEqual(values(), "0 1 1 1")
        self.freeze(servers[2], servers[3])
        self.assertEqual(values(), "2 0 1 0")
        servers[3].answers = {}
        self.assertEqual(values(), "1 nan 0 0")

    def test_all_views_agree_and_none_counts_an_observer_as_a_voter(self):
        servers = self.make(4, members=(1, 2, 3, 4), observers=(4,))
        healthy = {number: one.answers for number, one in servers.items()}
        listed = [one.address for one in servers.values()]
        for down in [*itertools.chain(*(itertools.combinations((2, 3, 4), count) for count in range(4))), (1, 2, 3, 4)]:
            with self.subTest(down=down):
                for number, one in servers.items():
                    one.answers = dict.fromkeys(one.answers, NOT_SERVING) if number in down else healthy[number]
                is_lost = {2, 3} <= set(down)
                verdict = 2 if is_lost else int(bool(down))
                found = samples(self.expect(0, "", listed, "check", "--prometheus"))
                self.assertEqual((found["zkr_check_status"], found["zkr_ensemble_quorum"]), (verdict, not is_lost))
                self.assertEqual(f"{found['zkr_ensemble_voters']:g}", "nan" if 1 in down else "3")
                self.assertEqual(found["zkr_ensemble_serving_voters"], len({1, 2, 3} - set(down)))
                for status, *words in ((verdict, "check"), (int(is_lost), "status"), (1, *SHORT, "doctor")):  # No fake opens a session.
                    self.assertEqual("no quorum" in self.expect(status, "", listed, *words), is_lost, words)

    def test_the_alerts_have_the_thresholds_of_the_tool(self):
        rules = "".join(path.read_text() for path in RULES.glob("*.yml"))
        source = "".join(path.read_text("utf-8") for path in (RULES.parents[1] / "src/cli").rglob("*.?pp"))
        for alert, constant in ((r"outstanding_requests > (\d+)", r"many_outstanding = (\d+);"),
                                (r"time\(\) < (\d+) \* 86400", r"default_certificate_days = (\d+);"),
                                (r"queue_stalled_seconds > (\d+)", r"stuck_queue_ms = (\d+)'000;")):
            self.assertEqual(re.search(alert, rules)[1], re.search(constant, source)[1], alert)

    @unittest.skipUnless(program("promtool"), "needs scripts/setup --foreign")
    def test_promtool_accepts_the_metrics_and_the_rules(self):
        out = self.scrape(self.make().values())
        subprocess.run([program("promtool"), "check", "metrics"], input=out.encode(), check=True)
        subprocess.run([program("promtool"), "check", "rules", *RULES.glob("*.yml")], check=True)
        subprocess.run([program("promtool"), "test", "rules", Path(__file__).with_name("alert_rules_test.yml")], check=True)

        # promtool cannot know whether the rules name metrics that exist.
        def used(file):
            return set(re.findall(r"zkr_[a-z_]+", (RULES / file).read_text()))

        self.assertEqual(used("zkr-servers.rules.yml") - set(re.findall(r"# TYPE (\w+)", out)),
                         {"zkr_certificate_expiry_timestamp_seconds"})
        source = "".join(path.read_text() for path in (RULES.parents[1] / "src/prometheus").glob("*.cpp"))
        for name in used("zkr-clients.rules.yml"):
            self.assertIn('"' + re.sub("_(bucket|sum|count)$", "", name) + '"', source)


# Makes the lookup of the name "slow.invalid" hang, without any DNS traffic. "both.invalid" has two addresses on a host
# without IPv6. "half.invalid" has the IPv6 address first. With DROPPING_PORT, all IPv6 connections go to that local port.
SLOW_LOOKUP = r"""
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
  if (strcmp(host, "slow.invalid") == 0) {
    (void)!write(2, "<lookup>", 8);
    sleep(30);
    return EAI_AGAIN;
  }
  const auto next = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  if (strcmp(host, "late.invalid") == 0 && (hints->ai_flags & AI_NUMERICHOST) == 0) {
    (void)!write(2, "<lookup>", 8);
    return next("127.0.0.1", service, hints, found);
  }
  if (strcmp(host, "half.invalid") == 0) {
    if ((hints->ai_flags & AI_NUMERICHOST) != 0) return EAI_NONAME;
    addrinfo any = *hints;
    any.ai_flags &= ~AI_ADDRCONFIG;
    return next("::1", service, &any, found) != 0 ? EAI_FAIL : next("127.0.0.1", service, &any, &(*found)->ai_next);
  }
  if (strcmp(host, "both.invalid") != 0) return next(host, service, hints, found);
  return next("127.0.0.1", service, hints, found) != 0 ? EAI_FAIL : next("::1", service, hints, &(*found)->ai_next);
}

extern "C" int socket(int family, int type, int protocol) noexcept {
  if (family == AF_INET6 && getenv("DROPPING_PORT") != nullptr) family = AF_INET;
  if (family == AF_INET6) return errno = EAFNOSUPPORT, -1;
  return reinterpret_cast<decltype(&socket)>(dlsym(RTLD_NEXT, "socket"))(family, type, protocol);
}

extern "C" int connect(int from, const sockaddr* to, socklen_t size) {
  const auto next = reinterpret_cast<decltype(&connect)>(dlsym(RTLD_NEXT, "connect"));
  if (to->sa_family != AF_INET6) return next(from, to, size);
  const sockaddr_in dropping{AF_INET, htons(atoi(getenv("DROPPING_PORT"))), {htonl(INADDR_LOOPBACK)}};
  return next(from, reinterpret_cast<const sockaddr*>(&dropping), sizeof dropping);
}
"""


class slow_names(fake_ensemble):
    def preload_lookups(self):
        library = self.folder / "slow.so"
        subprocess.run(["c++", "-shared", "-fPIC", "-x", "c++", "-", "-o", library], input=SLOW_LOOKUP.encode(), check=True)
        self.env["LD_PRELOAD"] = str(library)

    def test_the_most_telling_failure_of_a_name_is_reported(self):
        self.preload_lookups()
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            self.assertIn(b"Connection refused", self.zkr("status", f"both.invalid:{unused.getsockname()[1]}").stdout)

    def test_an_address_that_drops_packets_is_not_blamed_on_the_server(self):
        self.preload_lookups()
        full = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))  # It drops all later connection requests.
        self.enterContext(socket.create_connection(full.getsockname()))
        self.env["DROPPING_PORT"] = str(full.getsockname()[1])
        self.succeeds("ensemble", "init", "1", "--tls", "--dir", self.folder)
        server = self.start(TOOL, "server", "--port", "0", "--tls-port", "0", "--tls-certificate", self.folder / "tls/server.pem",
                            "--tls-clients", self.folder / "tls/ca.pem")
        plain, secure = re.findall(r"(?m)\d+$", wait_until(lambda: server.out().count("\n") == 2 and server.out(), "the ports"))
        tls = f"tls_ca_file={self.folder}/tls/ca.pem&tls_certificate_file={self.folder}/tls/client.pem&tls_check_names=false"
        for servers in (f"half.invalid:{plain}", f"zk://half.invalid:{secure}?{tls}"):
            for _ in range(2):  # A client chooses its first address at random.
                run = self.zkr("--timeout", f"{600 * FACTOR}ms", "--servers", servers, "doctor", "/")
                self.assertEqual((run.returncode, run.stderr), (0, b""), run.stdout)

    def test_a_name_is_resolved_only_once(self):
        self.preload_lookups()
        for words in (["check", "--prometheus"], ["doctor", "/"], ["status"]):
            run = self.zkr("--servers", self.servers.replace("127.0.0.1", "late.invalid"), *words)
            self.assertEqual(run.stderr, b"<lookup>", words)

    def test_a_slow_name_costs_only_its_own_deadline(self):
        self.preload_lookups()
        servers = self.make()
        started = time.monotonic()
        listed = ["slow.invalid", servers[1], servers[2]]
        self.expect(0, "timed out while resolving", listed, *SHORT, "status")

        self.succeeds("ensemble", "init", "3", "--dir", self.folder)
        for number, address in enumerate(("slow.invalid:1", servers[1].address, servers[2].address), 1):
            config = self.folder / f"member-{number}/zoo.cfg"
            host, port = address.split(":")
            config.write_text(re.sub(r"(?m)^clientPort.*\n", "", config.read_text())
                              + f"clientPort={port}\nclientPortAddress={host}\n")
        out = self.expect(0, "timed out while resolving", [], *SHORT, "ensemble", "status", "--dir", self.folder)
        self.assertIn("quorum: 2 of 3", out)
        self.assertLess(time.monotonic() - started, 25)

        for server in servers.values():  # the configuration has the slow name too
            server.answers["conf"] = server.answers["conf"].replace(servers[3].address, "slow.invalid:2181")
        run = self.zkr(*SHORT, "check", f"slow.invalid,{servers[1].address},{servers[2].address}")
        self.assertIn(b"timed out while resolving", run.stdout)
        self.assertEqual(run.stderr, b"<lookup>")


if __name__ == "__main__":
    unittest.main()
