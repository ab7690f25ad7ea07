#!/usr/bin/env python3
"""partition_chaos.py ZKR PARTITION_MEMBER

Runs a partition group of real processes on three Apache servers. Each round plays every fault once, in a random order, and
several faults overlap. No partition may have two owners at once, its fencing token must rise from owner to owner, no confirmed
checkpoint may be lost, and after each round every partition must have an owner again.

ZKR_TEST_PARTITION_SECONDS: play rounds for this long (default: one short round without server faults).
ZKR_TEST_PARTITION_SEED: the seed of the choices (default: 1); the timing still differs between runs.
ZKR_TEST_PARTITION_OLDER: the PARTITION_MEMBER of an earlier release, for every other process that is started.
It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import polling
from held_leaderships import ZKR, ensemble, now_ns
from tcp_proxy import proxy

MEMBERS = [os.path.abspath(one) for one in (sys.argv[2], os.environ.get("ZKR_TEST_PARTITION_OLDER", sys.argv[2]))]
PATH = "/chaos"
COUNT = 48
WEIGHTS = {"a": 1, "b": 1, "c": 2, "d": 1, "e": 3}
SECONDS = float(os.environ.get("ZKR_TEST_PARTITION_SECONDS", "0"))
SESSION_S = 4 if SECONDS else 2
PATIENCE_S = 180 if SECONDS else 40 * float(os.environ.get("ZKR_TEST_TIME_FACTOR", "1"))
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ZKR_")}

wait_until = functools.partial(polling.wait_until, timeout_s=PATIENCE_S, interval_s=0.1)


@dataclasses.dataclass
class term:
    owner: str
    number: int
    token: int
    gained: int
    valid_until: int
    received: tuple  # the checkpoint, as (token, sequence)
    saved: int = 0  # the highest confirmed sequence number
    ended: float = float("inf")

    @property
    def end(self):
        return min(self.ended, self.valid_until)


class member:
    """One process, and the terms that it has reported."""

    def __init__(self, program, name, hosts, log):
        self.name, self.log = name, log
        self.terms, self.said, self.bytes_read = {}, set(), 0
        # The sessions of the other members have to expire.
        environment = {"ZKR_SERVERS": hosts, "ZKR_SESSION_TIMEOUT": f"{SESSION_S}s",
                       "ZKR_CLOSE_ON_CRASH": "true" if name in "abc" else "false"}
        with log.open("wb") as events, log.with_suffix(".err").open("wb") as errors:
            self.process = subprocess.Popen([program, PATH, str(COUNT), "1", "checkpoints"], stdin=subprocess.PIPE, stdout=events,
                                            stderr=errors, bufsize=0, env=ENVIRONMENT | environment)
        self.send(f"join {name} {WEIGHTS[name]} zone-{ord(name) % 2}")

    def send(self, command):
        self.process.stdin.write(f"{command}\n".encode())

    def read_events(self):
        with self.log.open("rb") as file:
            file.seek(self.bytes_read)
            lines = [line for line in file if line.endswith(b"\n")]
        self.bytes_read += sum(map(len, lines))
        for kind, _, *words in (line.decode().split() for line in lines):
            assert kind != "failed", f"{self.name} failed: {' '.join(words)}"
            self.said.add(kind)
            if kind == "gained":
                held = term(self.name, *map(int, words[:4]), tuple(map(int, words[4].split(":"))))
                self.terms[held.number, held.token] = held
            elif words:
                number, token, value, *was_held = map(int, words)
                held = self.terms[number, token]
                if kind == "saved":
                    held.saved = max(held.saved, value)
                if kind == "renewed" or was_held == [1]:
                    held.valid_until = value
                if kind == "ended":
                    held.ended = value

    def has(self, event):
        self.read_events()
        return event in self.said

    def owned(self):
        assert self.process.poll() is None, f"{self.name} has exited by itself, with status {self.process.returncode}"
        self.read_events()
        now = now_ns()
        return [held.number for held in self.terms.values() if held.end > now]

    def kill(self):
        sent = now_ns()
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.read_events()
        for held in self.terms.values():
            held.ended = min(held.ended, max(sent, held.gained))


class chaos:
    """Each `play_` method is a generator that causes a fault, yields, and then ends the fault."""

    def __init__(self, folder, servers, seed):
        self.folder, self.servers = folder, servers
        self.random = random.Random(seed)
        self.proxies = {name: [proxy(host) for host in servers.hosts] for name in WEIGHTS}
        self.running, self.everyone = {}, []
        self.counts = collections.Counter()
        self.planners = set()

    def start(self, name):
        self.running[name] = member(MEMBERS[len(self.everyone) % 2], name, ",".join(one.address for one in self.proxies[name]),
                                    self.folder / f"{len(self.everyone)}-{name}.events")
        self.everyone.append(self.running[name])

    def zkr(self, *words):
        """Returns the output, or None if the command has failed, as it may while the servers elect a leader."""
        done = subprocess.run([ZKR, "--servers", ",".join(self.servers.hosts), *words], capture_output=True, text=True,
                              check=False, timeout=PATIENCE_S, env=ENVIRONMENT)
        return done.stdout if done.returncode == 0 else None

    def admin(self, *words):
        wait_until(lambda: self.zkr("partitions", PATH, *words) is not None, f"zkr partitions {' '.join(words)}")

    def planner(self):
        queue = wait_until(lambda: json.loads(self.zkr("who", f"{PATH}/planner", "--json") or "{}").get("contenders"), "a planner")
        self.planners.add(queue[0]["node"])
        return queue[0]["data"]

    def play_kill(self, name):
        self.running.pop(name).kill()
        yield
        self.start(name)

    def play_stop(self, name):
        self.running[name].process.send_signal(signal.SIGSTOP)
        yield
        self.running[name].process.send_signal(signal.SIGCONT)

    def leave(self, name, how):
        one = self.running[name]
        one.send(f"{how} {name}")
        yield
        yield  # It can leave only after the other faults have ended.
        wait_until(lambda: one.has("left"), f"{name} to leave ({how})")
        one.kill()
        self.start(name)

    def play_drain(self, name):
        return self.leave(name, "drain")

    def play_restart(self, name):
        return self.leave(name, "restart")

    def play_cut(self, name):
        for one in self.proxies[name]:
            one.drops = "everything"
        yield
        for one in self.proxies[name]:
            one.heal()

    def play_lost_replies(self, name):
        for one in self.proxies[name]:
            one.drops = "replies"
        yield
        for one in self.proxies[name]:
            one.heal()

    def play_operator(self, name):
        paused = self.random.random() < 0.3
        if paused:
            self.admin("--pause")
        self.zkr("partitions", PATH, "--drain", name)  # It fails if the member has just lost its session.
        yield
        yield
        self.admin("--undrain", name)
        if paused:
            self.admin("--resume")

    def play_server_restart(self, _):
        number = self.random.choice((self.servers.leader() or 1, self.random.randint(1, 3)))
        self.servers.signal(number, signal.SIGKILL)
        yield
        self.servers.stop("--member", number)
        self.servers.start("--member", number)

    def play_together(self, faults, at_planner, seconds):
        """Plays the faults on different members. With `at_planner`, the first one hits the planner."""
        names = self.random.sample(sorted(WEIGHTS), len(WEIGHTS))
        if at_planner:
            names.sort(key=self.planner().__ne__)
            self.counts[f"{faults[0]} of the planner"] += 1
        playing = [getattr(self, f"play_{fault}")(name) for fault, name in zip(faults, names)]
        for one in self.random.sample(playing, len(playing)):
            next(one)
            time.sleep(self.random.expovariate(1 / 0.03))  # This spaces the faults; it does not wait for anything.
        time.sleep(seconds)
        for one in playing * 2:
            next(one, None)
        self.counts.update(faults)
        wait_until(lambda: all(one.has("joined") for one in self.running.values()), "all members to join")

    def run_round(self):
        if not SECONDS:
            self.play_together(["kill", "lost_replies", "drain"], True, 0.3)
            self.settle()
            self.play_together(["stop", "cut", "restart"], True, 1.5 * SESSION_S)
        else:
            faults = [name.removeprefix("play_") for name in dir(self) if name.startswith("play_") and name != "play_together"]
            faults += ["kill", "stop"]
            self.random.shuffle(faults)
            while faults:
                size = self.random.randint(1, 3)
                seconds = self.random.choice((0.05, 0.3, 0.7, 1.5)) * SESSION_S
                self.play_together(faults[:size], self.random.random() < 0.4 and faults[0] != "server_restart", seconds)
                del faults[:size]
                time.sleep(self.random.choice((0, 0.1, 1, 2)))
        self.settle()
        self.counts["rounds"] += 1

    def settle(self):
        def is_balanced():
            owned = {name: one.owned() for name, one in self.running.items()}
            return sorted(sum(owned.values(), [])) == list(range(COUNT)) and all(
                abs(len(numbers) - COUNT * WEIGHTS[name] / sum(WEIGHTS.values())) <= 1 for name, numbers in owned.items())

        wait_until(is_balanced, "every partition to have an owner, in proportion to the weights")

    def terms(self):
        return [held for one in self.everyone for held in one.terms.values()]


def violations(terms):
    by_number = collections.defaultdict(list)
    for held in terms:
        by_number[held.number].append(held)
    for history in by_number.values():
        # A stopped process can report a partition after it has lost it. Such a term is empty, and has no place in time.
        in_time = sorted((held for held in history if held.end > held.gained), key=lambda held: held.gained)
        for earlier, later in zip(in_time, in_time[1:]):
            if later.gained < earlier.end:
                yield f"two owners: {earlier} and {later}"
            if later.token <= earlier.token:
                yield f"the token did not rise: {earlier} and {later}"
        confirmed = (0, 0)
        for held in sorted(history, key=lambda held: held.token):
            if held.end > held.gained and not confirmed <= held.received < (held.token, 0):
                yield f"the checkpoint {confirmed} was confirmed, but the next owner received another: {held}"
            confirmed = (held.token, held.saved) if held.saved else confirmed


def play(script):
    """Returns what is wrong."""
    problems = []
    deadline = time.monotonic() + SECONDS
    try:
        for name in WEIGHTS:
            script.start(name)
        script.settle()
        while not script.counts["rounds"] or time.monotonic() < deadline:
            script.run_round()
        script.planner()
    except (AssertionError, RuntimeError, subprocess.TimeoutExpired) as problem:
        problems.append(f"{problem} (round {script.counts['rounds'] + 1})")
        print(script.zkr("partitions", PATH))
        for one in script.everyone[-8:]:
            print(f"--- {one.log.stem}\n{one.log.read_text()[-400:]}{one.log.with_suffix('.err').read_text()[-1000:]}", end="")
    for one in script.running.values():
        with contextlib.suppress(AssertionError):
            one.kill()
    terms = script.terms()
    script.counts.update({"terms": len(terms), "planners seen": len(script.planners),
                          "terms with a confirmed checkpoint": sum(held.saved > 0 for held in terms),
                          "terms that ended with their lease": sum(held.valid_until < held.ended for held in terms)})
    for what, count in sorted(script.counts.items()):
        print(f"{count:7} {what}")
    if len(script.planners) < 2 or not script.counts["terms with a confirmed checkpoint"]:
        problems.append("the planner never changed, or no checkpoint was confirmed")
    return problems + list(violations(terms))


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # Stop the servers in that case too.
    seed = int(os.environ.get("ZKR_TEST_PARTITION_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="zkr-partitions-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        for config in servers.folder.glob("member-*/zoo.cfg"):
            config.write_text(f"{config.read_text()}\ntickTime=200\ninitLimit=200\nsyncLimit=25\nforceSync=no\n")
        script = chaos(folder, servers, seed)
        try:
            servers.start()
            problems = play(script)
        finally:
            for one in script.everyone:
                one.process.kill()
                one.process.wait()
            servers.stop()
        if problems and SECONDS:
            print("the logs are in", shutil.copytree(folder, f"{name}-failed"))
    print(*problems[:50], f"seed {seed}: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
