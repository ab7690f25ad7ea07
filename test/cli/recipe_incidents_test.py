#!/usr/bin/env python3
"""Plays every incident of a recipe at once, under a real Prometheus with the shipped rules. Usage: recipe_incidents_test.py ZKR

A minute of the rules takes half a second. For the incidents that take hours, `zkr overview` runs with its clock two days ahead.
"""

import json
import re
import subprocess
import tempfile
import threading
import unittest
import urllib.parse

from node_requests import delete_unasked
from overview_test import CRASHES_IN_PARTITION_1, fleet_test
from periods_test import CLOCK
from prometheus_tools import RULES, program, prometheus, samples
from tool import FACTOR, TOOL, signal, wait_until

MINUTE_MS = 500 * FACTOR
DAY_MS = 86_400_000

# For each path: its alert, and what `zkr overview` says about it.
INCIDENTS = {
    "/elections/abandoned": ("ElectionWithoutLeader", r"/elections/abandoned: all processes have left -> .*election without candidates"),
    "/elections/flapping": ("LeaderFlapping", "candidates keep leaving"),
    "/now/brokers/ids": ("RegistryEmpty", "all brokers have left"),
    "/now/wanted": ("ExpectedRecipeMissing", "does not exist"),
    "/now/claim": ("ElectionWithoutLeader", "the election has no leader"),
    "/now/unattended": ("QueueStuck", "1 unfinished task and no worker"),
    "/now/poisoned": ("QueueDeadLetters", "has 1 dead letter"),
    "/now/damaged": ("RecipeProblem", "/later: is missing"),
    "/now/deserted": ("PartitionUnowned", "no partition has an owner"),
    "/now/crashing": ("PartitionCrashLooping", "the partition 1 is crash-looping"),
    "/later/overdue": ("JobOverdue", "succeeded; overdue since"),
    "/later/hanging": ("JobHanging", "is still going on; overdue since"),
    "/later/blocked": ("QueueStuck", "no worker has taken one for 2d"),
    "/later/paused": ("PauseForgotten", "paused for 2d"),
}


def clocks(folder, *days_ahead):
    library = folder / "clock.so"
    subprocess.run(["c++", "-shared", "-fPIC", "-x", "c++", "-", "-o", library], input=CLOCK.encode(), check=True)
    return [{"LD_PRELOAD": str(library), "CLOCK_IS_AHEAD_MS": str(days * DAY_MS)} for days in days_ahead]


class old_locks(fleet_test):
    def test_a_forgotten_pause_excuses_no_missing_leader(self):
        self.succeeds("elect", "/e", "--", TOOL, "pause", "/e", "--for", "never")
        self.assertEqual(self.recipes()["/e"]["findings"], ["failover_paused"])
        self.assertEqual(self.recipes(env=clocks(self.folder, 1)[0])["/e"]["findings"], ["failover_paused", "no_leader"])

    def test_an_old_reservation_is_a_warning_and_each_lock_has_an_age(self):
        for path, limit in (("/hung", "30m"), ("/long", "7d")):
            self.succeeds("reserve", path, "run", "--idle-limit", limit)
        for words in (["/hung", "--reserved", "run"], ["/plain"]):
            wait_until(self.elect(*words, "-c", "echo in; exec sleep 600", verb="lock").out, "the holder")
        self.assertNotIn("zkr_recipe_finding", self.succeeds("overview", "--prometheus"))
        found = samples(self.succeeds("overview", "--prometheus", env=clocks(self.folder, 3)[0]))
        self.assertEqual([name for name in found if name.startswith("zkr_recipe_finding")],
                         ['zkr_recipe_finding{path="/hung",finding="old_reservation",level="warning"}'])
        for path in ("/hung", "/long", "/plain"):
            self.assertEqual(found[f'zkr_lock_age_seconds{{path="{path}"}}'] // 86_400, 3)


@unittest.skipUnless(program("prometheus"), "needs Prometheus; see scripts/setup --foreign")
class incidents(fleet_test):
    maxDiff = None

    def use_server_that_removes_containers(self):
        server = self.start(self.server.process.args[0], "server", "--port", "0", "--max-session-timeout", "60s",
                            "--container-check-interval", "1s")
        self.env = {"ZKR_SERVERS": wait_until(lambda: server.out().endswith("\n") and server.out(), "a server").split()[-1]}

    def repeat(self, step, pause_ms=MINUTE_MS):
        """Repeats a step about once per minute of the rules, as the systemd timer does."""
        over = threading.Event()

        def run():
            while not over.wait(pause_ms / 1000):
                step()
        step()
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(over.set)

    def textfile(self, *words, env=None):
        texts = []
        self.repeat(lambda: texts.append(self.zkr("overview", *words, "--prometheus", env=env).stdout.decode()))
        return lambda: texts[-1]

    def play_incidents(self):
        self.start_group("/now/crashing", "a", *CRASHES_IN_PARTITION_1)
        self.start_group("/now/deserted", "a", "sleep", "600").process.kill()
        self.zkr("elect", "/now/claim", "--claim", "--", "true")
        self.succeeds("queue", "put", "/now/unattended", "a")
        self.succeeds("create", "-p", "/now/brokers/ids")
        self.succeeds("register", "/now/brokers/ids/1", "data", "--", "true")
        self.make_dead_letter("/now/poisoned")
        self.succeeds("queue", "put", "/now/damaged", "a")
        delete_unasked(self.env["ZKR_SERVERS"], "/now/damaged/later")

        self.succeeds("lock", "/later/overdue", "--schedule", "@every 24h", "--", "true")
        self.run_in_background("lock", "/later/hanging", "--schedule", "@every 24h", "--", "sleep", "600")
        self.succeeds("queue", "put", "/later/blocked", "a", "b")
        self.run_in_background("queue", "work", "/later/blocked", "--", "sleep", "600")
        self.start_group("/later/paused", "a", "sleep", "600")
        self.succeeds("partitions", "/later/paused", "--pause")
        self.until("/later/hanging", "running")
        self.until("/later/blocked", "1 running")
        crashes = f"sleep {1.2 * MINUTE_MS / 1000}; exit 1"
        for name in "ab":  # each leader's command crashes, and its service manager starts it again
            self.repeat(lambda name=name: self.zkr("elect", "/elections/flapping", "--id", name, "--", "sh", "-c", crashes), pause_ms=0)

    def test_each_incident_fires_its_alert_and_a_healthy_fleet_fires_none(self):
        self.use_server_that_removes_containers()
        later, earlier = clocks(self.folder, 2, -2)
        self.start_healthy_fleet("/healthy")
        leader, = self.start_election("/elections/abandoned", "a")
        self.play_incidents()

        healthy = self.textfile("/healthy")
        old = self.zkr("overview", "/healthy/primary", "--prometheus", env=earlier).stdout.decode()
        server = prometheus(self, {
            "healthy": healthy, "elections": self.textfile("/elections"), "now": self.textfile("/now", "--expect", "/now/wanted"),
            "later": self.textfile("/later", env=later), "stale": lambda: old,
            "outage": self.textfile("--servers", "127.0.0.1:1", "--timeout", "100ms"),
            # overview_test.py shows when the tool sets this gauge.
            "truncated": lambda: re.sub(r"(?m)^(zkr_overview_omitted_recipes) 0", r"\1 1", healthy())},
            files=("zkr-recipes.rules.yml",), minute_ms=MINUTE_MS)

        def query(text):
            return [one["metric"] for one in server.get("query?query=" + urllib.parse.quote(text))["result"]]

        def fired():
            return {(one.get("path", one["case"]), one["alertname"].removeprefix("ZooKeeper"))
                    for one in query('count_over_time(ALERTS{alertstate="firing",case!=""}[1h])')}
        wait_until(lambda: query('zkr_election_leaders{path="/elections/abandoned"}'), "the first scrape", limit=40)
        leader.send(signal.SIGTERM)
        expected = {(path, alert) for path, (alert, _) in INCIDENTS.items()}
        expected |= {("stale", "OverviewStale"), ("outage", "OverviewIncomplete"), ("truncated", "OverviewTruncated")}
        try:
            wait_until(lambda: fired() >= expected, "all alerts", limit=40)
        finally:
            self.assertEqual(fired(), expected)
        self.assertEqual({"ZooKeeper" + alert for _, alert in expected},
                         set(re.findall(r"alert: (\w+)", (RULES / "zkr-recipes.rules.yml").read_text())))
        self.assertEqual(len(query('zkr_overview_complete{case="healthy"} == 1')), 1)

        for path, (_, cause) in INCIDENTS.items():
            with self.subTest(path):
                env = later if path.startswith("/later") else None
                wait_until(lambda: re.search(cause, self.zkr("overview", path, env=env).stdout.decode()), cause)


@unittest.skipUnless(program("promtool"), "needs Prometheus; see scripts/setup --foreign")
class unsteady_incidents(unittest.TestCase):
    """Incidents whose findings come and go. Each series has one value per minute."""

    def assert_fires(self, alert, series, count=1, ever=False):
        inputs = [{"series": name, "values": values} for name, values in series.items()]
        alerts = f'ALERTS{{alertname="ZooKeeper{alert}",alertstate="firing"}}'
        firing = {"expr": f"count({f'count_over_time({alerts}[1h])' if ever else alerts}) or vector(0)", "eval_time": "35m",
                  "exp_samples": [{"labels": "{}", "value": count}]}
        case = {"rule_files": [str(RULES / "zkr-recipes.rules.yml")],
                "tests": [{"interval": "1m", "input_series": inputs, "promql_expr_test": [firing]}]}
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump(case, file)
            file.flush()
            done = subprocess.run([program("promtool"), "test", "rules", file.name], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_alert_tells_an_incident_from_routine_work(self):
        def finding(code, level="problem"):
            return f'zkr_recipe_finding{{path="/p",level="{level}",finding="{code}"}}'
        gauge = 'zkr_{}{{path="/p"}}'.format
        lasting, passing = "_x10 1x30", "_x10 1 1 stale"
        cases = {  # the series, its values in the incident, and its values during the routine work
            "ElectionWithoutLeader": (gauge("election_leaders"), "1x15 stale", "1x15 stale 1x20"),  # the only candidate restarts
            "RegistryEmpty": (gauge("registry_members"), "3x15 stale", "3x15 stale _x4 3x20"),  # all members are redeployed
            "ExpectedRecipeMissing": (finding("expected"), lasting, passing),  # a member restarts
            "LeaderFlapping": (gauge("election_fencing_token"), "1+1x40", "1x10 2+1x7 9x20"),  # eight candidates restart in turn
            "JobOverdue": (finding("job_overdue"), lasting, passing),  # a missed firing is caught up
            "JobHanging": (finding("job_hanging"), lasting, passing),  # a late run finishes
            "QueueStuck": (finding("no_worker", "warning"), lasting, "_x10 1x5 stale"),  # the workers are redeployed
            "QueueDeadLetters": ('zkr_queue_tasks{path="/p",state="dead"}', lasting, "0x10 1 1 0x25"),  # a dead letter is retried
            "PartitionUnowned": (finding("partitions_unowned"), lasting, passing),  # a member is replaced
            "PartitionCrashLooping": (gauge("group_crash_looping_partitions"), lasting, "0x10 1 1 0x25"),  # a release is rolled back
            "PauseForgotten": (gauge("job_paused_seconds"), "21000+60x40", "0+60x30 stale"),  # half an hour of maintenance
            "RecipeProblem": (finding("queue_damaged"), lasting, passing),  # a queue is being moved
            "OverviewTruncated": ("zkr_overview_omitted_recipes", lasting, "0x10 1 1 0x25"),  # a burst of recipes
            "OverviewIncomplete": ("zkr_overview_complete", "1x10 0x30", "1x10 0 0 1x25"),  # the servers restart
            "OverviewStale": ("zkr_overview_timestamp_seconds", "0x40", "0+60x10 600 600 780+60x25"),  # the monitoring host reboots
        }
        self.assertEqual(set(cases), set(re.findall(r"alert: ZooKeeper(\w+)", (RULES / "zkr-recipes.rules.yml").read_text())))
        steady = {"zkr_overview_up": "1x40", "zkr_overview_omitted_recipes": "0x40", gauge("election_waiters"): "7x40"}
        for alert, (series, incident, routine) in cases.items():
            with self.subTest(alert):
                self.assert_fires(alert, steady | {series: incident})
                self.assert_fires(alert, steady | {series: routine}, 0, ever=True)

    def test_a_paused_election(self):
        paused = {'zkr_election_leaders{path="/e"}': "0x40", 'zkr_election_paused_seconds{path="/e"}': "1+60x40"}
        self.assert_fires("ElectionWithoutLeader", paused, 0, ever=True)
        self.assert_fires("ElectionWithoutLeader", paused | {'zkr_recipe_finding{path="/e",level="problem",finding="no_leader"}': "1x40"})
        self.assert_fires("ElectionWithoutLeader", paused | {'zkr_election_paused_seconds{path="/e"}': "0x40"})
        self.assert_fires("PauseForgotten", {'zkr_election_paused_seconds{path="/e"}': "21000+60x40"})

    def test_a_retried_job(self):
        name = 'zkr_recipe_finding{{path="/j",level="problem",finding="{}"}}'.format
        self.assert_fires("JobOverdue", {name("job_overdue"): "1 stale " * 20, name("job_hanging"): "stale 1 " * 20})
        self.assert_fires("JobOverdue", {name("job_overdue"): "_x32 1 stale"}, 0)

    def test_workers_that_finish_nothing(self):
        backlog = {'zkr_queue_oldest_ready_seconds{path="/q"}': "0+60x40", 'zkr_queue_stalled_seconds{path="/q"}': "1x40"}
        self.assert_fires("QueueStuck", backlog | {'zkr_queue_ended_tasks{path="/q"}': "7x40"})
        self.assert_fires("QueueStuck", backlog | {'zkr_queue_ended_tasks{path="/q"}': "7+1x40"}, 0)

    def test_an_election_that_ends_beside_an_unreadable_znode(self):
        self.assert_fires("ElectionWithoutLeader", {
            'zkr_election_leaders{path="/e"}': "1x20 stale", "zkr_overview_up": "1x40", "zkr_overview_omitted_recipes": "0x40",
            "zkr_overview_complete": "1x10 0x30"})


if __name__ == "__main__":
    unittest.main()
