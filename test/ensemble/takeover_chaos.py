#!/usr/bin/env python3
"""takeover_chaos.py ZKR

Runs one election with `--takeover-after 1s` on three Apache servers with the sample timing. Leaders are cut off or stopped until a
standby deposes them, among handoffs, pauses and restarts of servers. No two terms may overlap, the fencing token must rise, and a
leader without the option must never be deposed. At the end, the script deletes a leader's znode too early, which its check must notice.

ZKR_TEST_TAKEOVERS: play further rounds until there were this many takeovers (default: one round). ZKR_TEST_FAILOVER_SEED: the seed.
ZKR_TEST_FAILOVER_OLDER: the `zkr` of an earlier release, for the candidate without the option. It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import contextlib
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time

import failover_chaos
from failover_chaos import OLDER_ZKR, PATH, candidate, print_diagnosis, violations, wait_until
from held_leaderships import ZKR, ensemble, now_ns, run
from servers import CURATOR, JARS, java
from tcp_proxy import proxy

TAKEOVER_S = 1
NAMES = ("a", "b", "c", "d")


class campaign(failover_chaos.election):
    """Each `play_` method starts with all of NAMES in the queue, and receives the leader."""

    def __init__(self, folder, servers, seed):
        super().__init__(folder, servers.hosts)
        self.ensemble, self.random = servers, random.Random(seed)
        self.networks = {name: proxy(*servers.hosts) for name in NAMES}
        self.counts = collections.Counter()

    def start(self, name):
        if name == "curator":
            command = java("CuratorCandidate", self.servers, PATH, name, "40000", class_path=f"{self.folder}:{JARS}:{CURATOR}")
        elif name == "plain":
            command = [OLDER_ZKR or ZKR, "--servers", self.servers, "elect", PATH, "--id", name, "--events"]
        else:
            command = [ZKR, "--servers", self.networks[name].address, "elect", PATH, "--id", name, "--events", "--takeover-after", f"{TAKEOVER_S}s"]
        one = self.running[name] = candidate(name, command, self.folder / f"{len(self.everyone)}-{name}.events")
        one.is_curator = name == "curator"
        self.everyone.append(one)
        return one

    def settle(self):
        wait_until(lambda: sorted(self.names()) == sorted(NAMES), "a complete queue")
        time.sleep(self.random.uniform(0.1, 0.3))  # This places the next fault; it does not wait for anything.
        return self.leader()

    def takeovers(self):
        return sum(one.log.with_suffix(".err").read_text().count("deposed the leader") for one in self.everyone)

    @contextlib.contextmanager
    def failed(self, one):
        fault = self.random.choice(("everything", "everything", "replies", "SIGSTOP", "SIGSTOP"))
        self.counts[fault if fault == "SIGSTOP" else f"cuts of {fault}"] += 1
        if fault == "SIGSTOP":
            one.process.send_signal(signal.SIGSTOP)
        else:
            self.networks[one.name].drops = fault
        yield
        one.process.send_signal(signal.SIGCONT)
        if fault != "SIGSTOP":
            self.networks[one.name].heal()

    def replace(self, leader):
        """The limit of the wait is below the session timeout."""
        with self.failed(leader):
            self.leader(other_than=leader)

    def play_failures(self, _):
        for _ in range(8):
            self.replace(self.settle())

    def play_near_misses(self, _):
        """The leader returns at about the time of the takeover."""
        for _ in range(4):
            with self.failed(self.settle()):
                time.sleep(self.random.uniform(0.6, 1.1) * TAKEOVER_S)

    def play_handoffs(self, _):
        for is_disturbed in (False, True, True):
            leader = self.settle()
            request = subprocess.Popen([ZKR, "--servers", self.servers, "--timeout", "5s", "handoff", PATH, "--to",
                                        self.random.choice([name for name in NAMES if name != leader.name])],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            if is_disturbed:
                time.sleep(self.random.uniform(0, 0.1))
                self.replace(leader)
            assert request.wait() in (0, 1), f"zkr handoff exited with status {request.returncode}"
            self.counts[f"handoffs that {'failed' if request.returncode else 'succeeded'}"] += 1

    def play_pause(self, _):
        run("--servers", self.servers, "pause", PATH, "--for", "1h")
        primary, began = self.leader(), now_ns()
        wait_until(lambda: primary.leads() and primary.terms[-1].valid_until > began + TAKEOVER_S * 1e9, "a lease record")
        with self.failed(primary):
            wait_until(lambda: primary.name not in self.names(), "the deletion of the paused leader's znode")
        run("--servers", self.servers, "resume", PATH)
        early = [held for held in self.terms() if held.name != primary.name and began < held.granted < primary.terms[-1].granted]
        assert not early, f"a standby has led during a pause: {early}"
        self.counts["pauses"] += 1

    def play_server_restart(self, leader):
        member = self.random.randint(1, 3)
        with self.failed(leader):
            time.sleep(self.random.uniform(0, 1.2 * TAKEOVER_S))
            self.ensemble.signal(member, signal.SIGKILL)
            self.leader(other_than=leader)
        self.ensemble.start("--member", member)
        self.counts["servers killed and restarted"] += 1

    def play_guests(self, _):
        """A candidate without the option comes to the front, and then stalls while a stale record is in the path."""
        for name in ("curator", "plain"):
            self.settle()
            guest = self.curator(name) if name == "curator" else self.start(name)
            wait_until(lambda: name in self.names(), f"{name} to join")
            while (leader := self.leader()) is not guest:
                if name in self.names()[:2]:  # The guest would wait for the leader's session.
                    self.end(leader, signal.SIGTERM)
                    self.start(leader.name)
                else:
                    self.replace(leader)
            wait_until(lambda: guest.leads() and guest.terms[-1].token, "the guest's token")
            guest.process.send_signal(signal.SIGSTOP)
            time.sleep(3 * TAKEOVER_S)
            assert self.names()[0] == name, f"{name} was deposed"
            guest.process.send_signal(signal.SIGCONT)
            if guest.is_curator:
                guest.send("leave")
            else:
                self.end(guest, signal.SIGTERM)
            self.counts[f"stalls of {name} without a takeover"] += 1

    def plant_fault(self):
        """Acts as a standby that does not wait."""
        from kazoo.client import KazooClient  # The script must be able to skip itself without kazoo.
        with contextlib.closing(KazooClient(self.servers)) as client:
            client.start()
            leader = self.settle()
            znode = self.queue()[0][0]
            leader.process.send_signal(signal.SIGSTOP)
            client.delete(znode)
            self.leader(other_than=leader)
            client.stop()

    def play(self, wanted):
        """Returns what is wrong."""
        for name in NAMES:
            self.start(name)
        scenarios = [name for name in dir(self) if name.startswith("play_")]
        while not self.counts["rounds"] or self.takeovers() < wanted:
            for name in self.random.sample(scenarios, len(scenarios)):
                getattr(self, name)(self.settle())
            self.counts["rounds"] += 1
        terms = self.terms()
        self.counts.update({"takeovers": self.takeovers(), "terms": len(terms)})
        for what, count in sorted(self.counts.items()):
            print(f"{count:6} {what}")
        problems = [*violations(terms), *["there were no takeovers"] * (not self.takeovers())]
        self.plant_fault()
        planted = list(violations(self.terms()[len(terms) - 1:]))
        print("the planted fault:", *planted)
        return problems + ["the check has missed the planted fault"] * (not planted)


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    seed = int(os.environ.get("ZKR_TEST_FAILOVER_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="zkr-takeover-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        for config in servers.folder.glob("member-*/zoo.cfg"):
            config.write_text(f"{config.read_text()}\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n")
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{JARS}:{CURATOR}", "-d", folder,
                        pathlib.Path(__file__).with_name("CuratorCandidate.java")], check=True)
        game = campaign(folder, servers, seed)
        try:
            servers.start()
            run("--servers", game.servers, "create", PATH)
            problems = game.play(int(os.environ.get("ZKR_TEST_TAKEOVERS", "0")))
        except AssertionError as problem:
            print_diagnosis(game)
            for log in sorted(servers.folder.glob("member-*/log")):
                print(f"--- {log.parent.name}\n{log.read_text(errors='replace')[-8000:]}")
            problems = [str(problem), *violations(game.terms())]
        finally:
            for one in game.everyone:
                one.process.kill()
                one.process.wait()
            servers.stop()
    print(*problems, f"seed {seed}: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
