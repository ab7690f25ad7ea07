#!/usr/bin/env python3
"""held_leaderships.py ZKR

Eight leaderships of `zkr elect`, each with a command, at an ensemble of `zkr ensemble`, all with their defaults. In each round
a member is killed, one stands still for 30 s, and one is restarted, the leader among them. No leadership may end, nor even be
so near its end that its command is told. Prints for each fault how long a holder was without a renewal, and what was left of
its lease when it came.

ZKR_HELD_ROUNDS: how many rounds (1). ZKR_HELD_FREEZE: seconds (30). Runs with ZKR_TEST_APACHE=1 only, as root or not.
"""

import json
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time

from polling import wait_until

HOLDERS = 8
PATIENCE_S = 120
ZKR = os.path.abspath(sys.argv[1])
ENVIRONMENT = os.environ | {"JVMFLAGS": "-Xmx128m -XX:+UseSerialGC -XX:TieredStopAtLevel=1"}


def run(*words):
    done = subprocess.run([ZKR, *map(str, words)], capture_output=True, text=True, check=False, timeout=PATIENCE_S,
                          env=ENVIRONMENT)
    if done.returncode != 0:
        raise RuntimeError(f"zkr {' '.join(map(str, words))}: {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def free_ports(count):
    """The first of `count` free ports in a row, below those that the system gives to connections."""
    while True:
        first = random.randrange(10_000, 32_000)
        try:
            for port in range(first, first + count):
                with socket.socket() as one:
                    one.bind(("127.0.0.1", port))
            return first
        except OSError:
            continue


class ensemble:
    def __init__(self, folder):
        self.folder = folder
        first = free_ports(9)
        run("ensemble", "init", "--dir", folder, 3, "--client-port", first, "--quorum-port", first + 3,
            "--election-port", first + 6)
        self.hosts = [f"127.0.0.1:{first + i}" for i in range(3)]

    def start(self, *which):
        run("--timeout", f"{PATIENCE_S - 10}s", "ensemble", "start", "--dir", self.folder, *which)

    def stop(self, *which):
        run("ensemble", "stop", "--dir", self.folder, *which)

    def signal(self, member, number):
        os.kill(int((self.folder / f"member-{member}/pid").read_text().split()[0]), number)

    def leader(self):
        """The number of the leader, where all serve."""
        said = subprocess.run([ZKR, "status", ",".join(self.hosts), "--json"], capture_output=True, text=True, check=False,
                              timeout=PATIENCE_S)
        roles = [one["role"] for one in json.loads(said.stdout)["members"]]
        return roles.index("leader") + 1 if sorted(roles) == ["follower", "follower", "leader"] else None


class holder:
    """A leadership, and the command that runs as long as it is held."""

    def __init__(self, number, folder, hosts):
        self.log = folder / f"holder-{number}"
        turned = hosts[number % 3:] + hosts[:number % 3]  # some at each member
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([ZKR, "--servers", ",".join(turned), "elect", f"/held/{number}", "--events", "--",
                                             "sleep", "1000000"], stdout=log, stderr=log)

    def events(self):
        return [json.loads(line) for line in self.log.read_text().splitlines() if line.startswith("{")]

    def leads(self):
        return self.process.poll() is None and [one["event"] for one in self.events()].count("granted") == 1

    def renewals(self, since_ns):
        """(time without one, what was left), for each renewal since then."""
        found = []
        last = None
        for one in self.events():
            if last is not None and one["event"] == "renewed" and one["at_ns"] >= since_ns:
                found.append(((one["at_ns"] - last["at_ns"]) / 1e9, (last["valid_until_ns"] - one["at_ns"]) / 1e9))
            last = one
        return found


def now_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def kill(servers, member, _):
    servers.signal(member, signal.SIGKILL)
    time.sleep(5)
    servers.start("--member", member)


def freeze(servers, member, seconds):
    servers.signal(member, signal.SIGSTOP)
    time.sleep(seconds)
    servers.signal(member, signal.SIGCONT)


def restart(servers, member, _):
    servers.stop("--member", member)
    servers.start("--member", member)


def play(folder, rounds, seconds):
    servers = ensemble(folder)
    holders = []
    lost = 0
    try:
        servers.start()
        holders = [holder(number, folder, servers.hosts) for number in range(HOLDERS)]
        wait_until(lambda: all(one.leads() for one in holders), "eight leaderships")
        for turn in range(rounds):
            for place, fault in enumerate((kill, freeze, restart)):
                leader = wait_until(servers.leader, "three members that serve")
                began = now_ns()
                wait_until(lambda: all(len(one.renewals(began)) >= 4 for one in holders if one.leads()), "renewals")
                member = leader if (turn + place) % 2 else (leader + turn // 2 % 2) % 3 + 1
                began = now_ns()
                fault(servers, member, seconds)
                wait_until(servers.leader, "three members that serve")
                left = [one for one in holders if one.leads()]
                worst = [value for one in left for value in one.renewals(began)] or [(0, 0)]
                print(f"round {turn + 1}: {fault.__name__} {'the leader' if member == leader else 'a follower'}: "
                      f"{len(left)} of {len(holders)} lead; without a renewal for {max(w[0] for w in worst):.1f} s at most, "
                      f"{min(w[1] for w in worst):.1f} s left at least", flush=True)
                for one in holders:
                    if one not in left:
                        lost += 1
                        print("\n".join(one.log.read_text().splitlines()[-3:]), flush=True)
                        one.process.wait()
                holders = left
    finally:
        for one in holders:
            one.process.terminate()
        for one in holders:
            one.process.wait()
        servers.stop()
    print(f"{lost} of {HOLDERS} leaderships lost")
    return 1 if lost else 0


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    with tempfile.TemporaryDirectory(prefix="zkr-held-") as folder:
        return play(pathlib.Path(folder), int(os.environ.get("ZKR_HELD_ROUNDS", "1")),
                    float(os.environ.get("ZKR_HELD_FREEZE", "30")))


if __name__ == "__main__":
    sys.exit(main())
