#!/usr/bin/env python3
"""failover_chaos.py ZKR

Runs one election on three Apache servers, among `zkr elect` processes with priorities, failback and health checks, and Curator
LeaderLatch processes. Each round plays every scenario once, in a random order: kills, stops, failing checks, handoffs and
failbacks. No two terms may overlap, and the fencing token must rise from term to term.

ZKR_TEST_FAILOVER_SECONDS: play further rounds for this long (default: one round). ZKR_TEST_FAILOVER_SEED: the seed of the
scenarios' choices (default: 1); the timing still differs between runs. It runs only with ZKR_TEST_APACHE=1.
ZKR_TEST_FAILOVER_OLDER: the `zkr` of an earlier release that has handoffs. Half of the candidates and of the handoffs then use it,
and each round also kills and restarts a server. A candidate of 0.8.0 cannot overtake newer ones. So, as the changelog advises, the best
candidate and the successor of a handoff that has to succeed always run the new release.
"""

import collections
import dataclasses
import functools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile
import time

import polling
from held_leaderships import ZKR, ensemble, now_ns, run
from servers import CURATOR, JARS, java

PATH = "/chaos"
SESSION_MS = 2000
PATIENCE_S = 30 * float(os.environ.get("ZKR_TEST_TIME_FACTOR", "1"))
# As text, these priorities sort differently than as numbers.
PRIORITIES = {"best": 100, "good": 20, "equal": 20, "worst": 3}
WITH_COMMAND = ("good", "worst")
OLDER_ZKR = os.environ.get("ZKR_TEST_FAILOVER_OLDER")
BOOT_MINUS_MONOTONIC_NS = now_ns() - time.monotonic_ns()

wait_until = functools.partial(polling.wait_until, timeout_s=PATIENCE_S, interval_s=0.01)


@dataclasses.dataclass
class term:
    name: str
    granted: int
    token: int | None
    is_older: bool = False
    valid_until: float = float("inf")  # Curator has no lease.
    ended: float = float("inf")
    reason: str = ""

    @property
    def end(self):
        return min(self.ended, self.valid_until)


class candidate:
    """One process, and the terms that it has reported."""

    def __init__(self, name, command, log):
        self.name, self.log = name, log
        self.is_curator = name not in PRIORITIES
        self.terms, self.listings = [], []
        self.bytes_read = 0
        with log.open("wb") as events, log.with_suffix(".err").open("wb") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=events, stderr=errors, bufsize=0)

    def read_events(self):
        with self.log.open("rb") as file:
            file.seek(self.bytes_read)
            lines = [line for line in file if line.endswith(b"\n")]
        self.bytes_read += sum(map(len, lines))
        for event in map(json.loads, lines):
            at = event["at_ns"] + BOOT_MINUS_MONOTONIC_NS * self.is_curator
            if event["event"] == "granted":
                self.terms.append(term(self.name, at, event.get("token"), self.process.args[0] == OLDER_ZKR))
            elif event["event"] == "token":
                self.terms[-1].token = event["token"]
            elif event["event"] == "ended":
                self.terms[-1].ended, self.terms[-1].reason = at, event.get("reason", "resigned")
            elif event["event"] == "participants":
                self.listings.append(event["ids"])
            if "valid_until_ns" in event:
                self.terms[-1].valid_until = event["valid_until_ns"]

    def leads(self):
        self.read_events()
        return bool(self.terms) and self.terms[-1].end > now_ns()

    def led_since(self, moment):
        self.read_events()
        return bool(self.terms) and self.terms[-1].granted > moment

    def send(self, command):
        self.process.stdin.write(f"{command}\n".encode())

    def participants(self):
        self.listings.clear()
        self.send("participants")
        return wait_until(lambda: self.read_events() or self.listings, f"{self.name} to list the participants")[0]

    def end(self, number):
        """Sends SIGKILL or SIGTERM, and waits for the exit. Only SIGKILL excuses a term without an `ended` event."""
        assert self.process.poll() is None, f"{self.name} has exited by itself, with status {self.process.returncode}"
        sent = now_ns()
        self.process.send_signal(number)
        self.process.wait(PATIENCE_S)
        self.process.stdin.close()
        self.read_events()
        if self.terms and not self.terms[-1].reason:
            assert number == signal.SIGKILL, f"{self.name} exited without ending its term"
            self.terms[-1].ended, self.terms[-1].reason = max(sent, self.terms[-1].granted), "killed"


class election:
    """The candidates. Between scenarios, all `zkr` candidates are in the queue and Curator's are not."""

    def __init__(self, folder, hosts):
        self.folder, self.servers = folder, ",".join(hosts)
        self.running = {}
        self.everyone = []
        self.uses = collections.Counter()

    def next_zkr(self, role):
        """Each role alternates between the releases."""
        self.uses[role] += 1
        return OLDER_ZKR if OLDER_ZKR and self.uses[role] % 2 == 0 else ZKR

    def start(self, name, upgraded=False):
        if name in PRIORITIES:
            tool = ZKR if upgraded or name == "best" else self.next_zkr("candidate")
            command = [tool, "--servers", self.servers, "--session-timeout", f"{SESSION_MS}ms", "elect", PATH,
                       "--id", name, "--events", "--priority", str(PRIORITIES[name]), "--failback", "300ms",
                       "--check", f"test ! -e '{self.sick_file(name)}'", "--check-interval", "100ms", "--check-failures", "2",
                       *(["--restart", "--", "sleep", "100000"] if name in WITH_COMMAND else [])]
        else:
            command = java("CuratorCandidate", self.servers, PATH, name, str(SESSION_MS),
                           class_path=f"{self.folder}:{JARS}:{CURATOR}")
        self.running[name] = candidate(name, command, self.folder / f"{len(self.everyone)}-{name}.events")
        self.everyone.append(self.running[name])
        return self.running[name]

    def end(self, one, number):
        self.running.pop(one.name).end(number)

    def curator(self, name):
        """Returns a Curator candidate, once it is in the queue."""
        one = self.running.get(name) or self.start(name)
        one.send("join")
        wait_until(lambda: name in self.names(), f"{name} to join")
        return one

    def sick_file(self, name):
        return self.folder / f"{name}.sick"

    def queue(self):
        """(znode, ID) of each candidate, in the order of the sequence numbers."""
        listed = subprocess.run([ZKR, "--servers", self.servers, "who", PATH, "--json"], capture_output=True, text=True,
                                check=False, timeout=PATIENCE_S)
        contenders = json.loads(listed.stdout)["contenders"] if listed.stdout else []
        return sorted(((one["node"], one["data"]) for one in contenders), key=lambda one: one[0][-10:])

    def names(self):
        return [name for _, name in self.queue()]

    def leader(self, other_than=None):
        return wait_until(lambda: next((one for one in self.running.values() if one is not other_than and one.leads()), None),
                          "a leader" if other_than is None else f"a successor of {other_than.name}")

    def hand_off(self, name):
        return subprocess.Popen([self.next_zkr("handoff"), "--servers", self.servers, "--timeout", "3s", "handoff", PATH, "--to", name],
                                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def settle(self):
        """Waits until the best candidate leads, with all others behind it."""
        for one in self.running.values():
            if one.is_curator:
                one.send("leave")
        best = self.running["best"]
        wait_until(lambda: best.leads() and sorted(self.names()) == sorted(PRIORITIES) and best.leads(),
                   "the best candidate to lead a complete queue")
        return best

    def terms(self):
        for one in self.everyone:
            one.read_events()
        return sorted((held for one in self.everyone for held in one.terms), key=lambda held: held.granted)


class scenarios:
    """Each `play_` method starts with a settled election, and receives its leader."""

    def __init__(self, candidates, servers, seed):
        self.election, self.servers = candidates, servers
        self.random = random.Random(seed)
        self.counts = collections.Counter()
        self.current = "the start"

    def run_round(self):
        names = [name for name in dir(self) if name.startswith("play_")] + (["restart_server"] if OLDER_ZKR else [])
        for name in self.random.sample(names, len(names)):
            leader = self.election.settle()
            self.current = name
            getattr(self, name)(leader)
        self.counts["rounds"] += 1

    def end(self, one, number):
        self.counts[f"{number.name} of {'Curator' if one.is_curator else 'zkr'}"] += 1
        self.election.end(one, number)

    def restart(self, one, number):
        self.end(one, number)
        self.election.start(one.name)

    def any_signal(self):
        return self.random.choice((signal.SIGKILL, signal.SIGTERM))

    def play_crash_and_failback(self, best):
        self.end(best, signal.SIGKILL)
        deputy = self.election.leader()
        held = deputy.terms[-1]
        self.counts["fast failovers"] += held.granted < best.terms[-1].valid_until  # The session cannot have expired yet.
        wait_until(self.election.start("best").leads, "the failback")
        deputy.read_events()
        self.counts["failbacks"] += held.reason == "resigned"

    def play_stop(self, best):
        best.process.send_signal(signal.SIGSTOP)
        self.counts["SIGSTOP until the session expired"] += 1
        self.election.leader(other_than=best)
        best.process.send_signal(signal.SIGCONT)

    def play_failing_check(self, best):
        self.election.sick_file("best").touch()
        self.election.leader(other_than=best)
        wait_until(lambda: "best" not in self.election.names(), "the unhealthy candidate to leave the queue")
        self.counts["unhealthy leaders replaced"] += 1
        self.election.sick_file("best").unlink()

    def play_handoff(self, _):
        successor = self.election.running[self.random.choice(("good", "equal", "worst"))]
        if successor.process.args[0] == OLDER_ZKR:
            self.end(successor, signal.SIGTERM)
            successor = self.election.start(successor.name, upgraded=True)
            self.election.settle()
        began = now_ns()
        request = self.election.hand_off(successor.name)
        problem = request.communicate(timeout=PATIENCE_S)[1]
        assert request.returncode == 0, f"the handoff to {successor.name} failed: {problem}"
        wait_until(lambda: successor.led_since(began), f"{successor.name} to lead after the handoff")
        self.counts["handoffs"] += 1

    def play_handoff_past_curator(self, best):
        self.election.curator("curator-1")
        self.restart(self.election.running["worst"], signal.SIGTERM)
        wait_until(lambda: "worst" in self.election.names(), "the successor to join behind Curator")
        self.compare_queues()
        held = best.terms[-1]
        request = self.election.hand_off("worst")
        request.communicate(timeout=PATIENCE_S)
        assert request.returncode != 0, "a handoff past a Curator candidate succeeded"
        assert best.leads() and best.terms[-1] is held, "the leader did not stay after a rejected handoff"
        self.counts["handoffs rejected because of Curator"] += 1

    def compare_queues(self):
        curator = self.election.running["curator-1"]
        wait_until(lambda: curator.participants() == self.election.names(), "Curator to sort the queue by sequence number")
        for node, name in self.election.queue():
            assert name not in PRIORITIES or re.search(rf"-p{PRIORITIES[name]}-latch-\d{{10}}$", node), f"{name} has {node}"
        self.counts["queues that Curator sorted correctly"] += 1

    def play_curator_leads(self, _):
        curator = self.election.curator("curator-1")
        while (leader := self.election.leader()) is not curator:
            self.restart(leader, self.any_signal())
        wait_until(lambda: curator.leads() and curator.terms[-1].token, "Curator's token")
        # A new JVM is slow to start, so the first round keeps this one.
        if self.counts["rounds"] and (number := self.random.choice((signal.SIGKILL, signal.SIGTERM, None))):
            self.end(curator, number)
        else:
            curator.send("leave")
        self.election.leader(other_than=curator)

    def restart_server(self, _):
        """Kills a server in the middle of a handoff."""
        member = self.random.randint(1, 3)
        request = self.election.hand_off(self.random.choice(("good", "equal", "worst")))
        time.sleep(self.random.uniform(0, 0.1))  # This places the fault; it does not wait for anything.
        self.servers.signal(member, signal.SIGKILL)
        request.communicate(timeout=PATIENCE_S)
        self.election.leader()
        self.servers.start("--member", member)
        self.counts["servers killed and restarted"] += 1

    def play_burst(self, _):
        """Faults and handoffs in quick succession, so that they hit handoffs and failbacks in progress."""
        if self.counts["rounds"] and self.random.random() < 0.5:
            self.election.curator("curator-2")
        requests, stopped = [], []
        for _ in range(12):
            leading = [name for name in PRIORITIES if self.election.running[name].leads()]
            one = self.election.running[self.random.choice([*PRIORITIES, *leading * 2])]
            action = self.random.choice(("signal", "signal", "handoff", "handoff", "stop", "check", "curator"))
            if one in stopped:
                one.process.send_signal(signal.SIGCONT)
                stopped.remove(one)
            elif action == "signal":
                self.restart(one, self.any_signal())
            elif action == "handoff":
                requests.append(self.election.hand_off(one.name))
            elif action == "stop":
                one.process.send_signal(signal.SIGSTOP)
                stopped.append(one)
                self.counts["SIGSTOP for a moment"] += 1
            elif action == "check":
                self.election.sick_file(one.name).touch()
            elif "curator-2" in self.election.running:
                self.election.running["curator-2"].send("handoff")
            time.sleep(self.random.expovariate(1 / 0.04))  # This spaces the faults; it does not wait for anything.
        for one in stopped:
            one.process.send_signal(signal.SIGCONT)
        for name in PRIORITIES:
            self.election.sick_file(name).unlink(missing_ok=True)
        for request in requests:
            request.communicate(timeout=PATIENCE_S)
            assert request.returncode in (0, 1), f"zkr handoff exited with status {request.returncode}"
            self.counts[f"handoffs amid faults that {'failed' if request.returncode else 'succeeded'}"] += 1


def violations(terms):
    latest = None
    for held in terms:
        if latest and held.granted < latest.end:
            yield f"overlap: {latest} and {held}"
        latest = held if not latest or held.end > latest.end else latest
    # Curator reads its token after it is elected, which is too late for a very short term.
    known = [held for held in terms if held.token is not None]
    for earlier, later in zip(known, known[1:]):
        if later.token <= earlier.token:
            yield f"the token did not rise: {earlier} and {later}"


def print_diagnosis(candidates):
    print("queue:", *candidates.queue(), "last terms:", *candidates.terms()[-12:], sep="\n  ")
    for one in candidates.everyone[-12:]:
        print(f"--- {one.log.stem}\n{one.log.with_suffix('.err').read_text()[-1000:]}", end="")


def play(candidates, servers, seed, seconds):
    """Returns what is wrong."""
    script = scenarios(candidates, servers, seed)
    for name in (*PRIORITIES, "curator-1"):
        candidates.start(name)
    candidates.running["curator-1"].participants()
    deadline = time.monotonic() + seconds
    problems = []
    try:
        while not script.counts["rounds"] or time.monotonic() < deadline:
            script.run_round()
        candidates.settle()
    except (AssertionError, subprocess.TimeoutExpired) as problem:
        problems.append(f"{problem} (round {script.counts['rounds'] + 1}, {script.current})")
        print_diagnosis(candidates)
    terms = candidates.terms()
    script.counts.update(f"terms of {'zkr' if held.name in PRIORITIES else 'Curator'}" for held in terms)
    script.counts.update("terms of the older zkr" for held in terms if held.is_older)
    for what, count in sorted(script.counts.items()):
        print(f"{count:6} {what}")
    expected = ["fast failovers", "failbacks", "handoffs", "terms of Curator", *(["terms of the older zkr"] if OLDER_ZKR else [])]
    missing = [what for what in expected if not script.counts[what]]
    return problems + list(violations(terms)) + [f"there were no {what}" for what in missing]


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    seed = int(os.environ.get("ZKR_TEST_FAILOVER_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="zkr-failover-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        for config in servers.folder.glob("member-*/zoo.cfg"):
            config.write_text(f"{config.read_text()}\ntickTime=200\ninitLimit=100\nsyncLimit=25\nforceSync=no\n")
        candidates = election(folder, servers.hosts)
        source = pathlib.Path(__file__).with_name("CuratorCandidate.java")
        try:
            with subprocess.Popen(["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{JARS}:{CURATOR}",
                                   "-d", folder, source]) as compiler:
                servers.start()
            assert compiler.returncode == 0, f"{source} does not compile"
            run("--servers", candidates.servers, "create", PATH)
            problems = play(candidates, servers, seed, float(os.environ.get("ZKR_TEST_FAILOVER_SECONDS", "0")))
        finally:
            for one in candidates.everyone:
                one.process.kill()
                one.process.wait()
            servers.stop()
    print(*problems, f"seed {seed}: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
