#!/usr/bin/env python3
"""kazoo_migration.py ZKR

Migrates three kazoo Election processes to `zkr elect` and back, one at a time, on three Apache servers. After each step, one leader
is killed, and the next is paused until its session has expired. No two terms may overlap. kazoo has no lease, so its term counts
only until its pause. It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import os
import pathlib
import signal
import sys
import tempfile

from failover_chaos import PATH, candidate, election, print_diagnosis, wait_until
from held_leaderships import ZKR, ensemble, now_ns

SESSION_MS = 3000
SIZE = 3


class fleet(election):
    def start(self, kind):
        name = f"{kind}-{len(self.everyone)}"
        command = ["/usr/bin/python3", "-B", pathlib.Path(__file__).with_name("kazoo_candidate.py"), self.servers, PATH, name, str(SESSION_MS)]
        if kind == "zkr":
            command = [ZKR, "--servers", self.servers, "--session-timeout", f"{SESSION_MS}ms", "elect", PATH, "--id", name, "--events",
                       "--own-pattern", "__lock__"]
        one = self.running[name] = candidate(name, command, self.folder / f"{name}.events")
        one.is_curator = False
        self.everyone.append(one)
        wait_until(lambda: name in self.names(), f"{name} to join")

    def replace(self, one, kind):
        self.end(one, signal.SIGKILL)
        self.start(kind)

    def pause(self, leader):
        held = leader.terms[-1]
        leader.process.send_signal(signal.SIGSTOP)
        if kind_of(leader) == "kazoo":
            held.valid_until = now_ns()
        self.leader(other_than=leader)
        leader.process.send_signal(signal.SIGCONT)
        wait_until(lambda: leader.name in self.names(), f"{leader.name} to join again")


def kind_of(one):
    return one.name.partition("-")[0]


def migrate(processes):
    counts = collections.Counter()
    for _ in range(SIZE):
        processes.start("kazoo")
    for kind in ["zkr"] * SIZE + ["kazoo"] * SIZE:
        processes.replace(next(one for one in processes.running.values() if kind_of(one) != kind), kind)
        killed = processes.leader()
        processes.replace(killed, kind_of(killed))
        paused = processes.leader()
        processes.pause(paused)
        counts.update([f"kills of {kind_of(killed)}", f"pauses of {kind_of(paused)}"])
    terms = processes.terms()
    for earlier, later in zip(terms, terms[1:]):
        assert earlier.end <= later.granted, f"{earlier} overlaps {later}"
        counts[f"handoffs from {kind_of(earlier)} to {kind_of(later)}"] += 1
    print(*(f"{count:4} {what}" for what, count in sorted(counts.items())), sep="\n")
    assert counts["handoffs from kazoo to zkr"] and counts["handoffs from zkr to kazoo"]


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    with tempfile.TemporaryDirectory(prefix="zkr-migration-") as name:
        servers = ensemble(pathlib.Path(name, "ensemble"))
        for config in servers.folder.glob("member-*/zoo.cfg"):
            config.write_text(f"{config.read_text()}\ntickTime=200\ninitLimit=100\nsyncLimit=25\nforceSync=no\n")
        processes = fleet(pathlib.Path(name), servers.hosts)
        try:
            servers.start()
            migrate(processes)
        except AssertionError:
            print_diagnosis(processes)
            raise
        finally:
            for one in processes.everyone:
                one.process.kill()
                one.process.wait()
            servers.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
