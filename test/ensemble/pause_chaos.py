#!/usr/bin/env python3
"""pause_chaos.py ZKR LOCK_HOLDER

Restarts the primary of an election on three Apache servers, each time between `zkr pause` and `zkr resume`. No standby may get a term.
In turn, the standbys are connected, cut off or stopped while the pause is set and the primary leaves, or the ZooKeeper leader is killed
during the pause. A third of the restarts kill the primary and its companion, so that its znode stays while `zkr resume` waits. In another
third, one more standby is dead while its znode remains. At the end, a standby must take over from a primary that leaves without a pause.
One standby is a program with default options, which takes its turn without a listing if it knows of no pause.

ZKR_TEST_PAUSE_RESTARTS: how many restarts (default: 7). It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

from held_leaderships import PATIENCE_S, ZKR, ensemble, run
from polling import wait_until
from tcp_proxy import proxy

RESTARTS = int(os.environ.get("ZKR_TEST_PAUSE_RESTARTS", "7"))
PATH = "/db/primary"
LOCK_HOLDER = sys.argv[2]
PROGRAM = "program"
STANDBYS = (PROGRAM, "tool")
DEAD = "dead"
DEATHS = ("none", "primary", "standby")
FAULTS = ("none", "cut", "stop", "cut and stop")
RESTARTS_PER_LEADER_KILL = 20


class chaos:
    def __init__(self, folder, servers):
        self.folder, self.servers = folder, servers
        self.hosts = ",".join(servers.hosts)
        self.network = proxy(*servers.hosts)  # of the standbys
        self.running = {}

    def zkr(self, *words):
        return run("--servers", self.hosts, "--timeout", f"{PATIENCE_S - 10}s", *words)

    def start(self, name, *options, env=None):
        hosts = self.network.address if name in STANDBYS else self.hosts
        command = [LOCK_HOLDER, hosts, "leader_election", PATH, "40000"] if name == PROGRAM else \
            [ZKR, "--servers", hosts, *options, "elect", PATH, "--id", name, "--events"]
        with (self.folder / name).open("ab") as log:
            self.running[name] = subprocess.Popen(command, stdout=log, stderr=subprocess.DEVNULL, env=env)

    def start_without_companion(self, name, session_timeout):
        self.start(name, "--session-timeout", session_timeout, env=os.environ | {"ZKR_CLOSE_ON_CRASH": "false"})

    def stop_primary(self, number):
        self.running["alpha"].send_signal(number)
        self.running["alpha"].wait(PATIENCE_S)

    def standby_has_led(self):
        return (self.folder / PROGRAM).stat().st_size > 0 or self.tokens("tool")

    def tokens(self, name):
        lines = (self.folder / name).read_text().splitlines()
        return [json.loads(line)["token"] for line in lines if '"granted"' in line and line.endswith("}")]

    def await_queue(self, *names):
        def is_complete():
            assert not self.standby_has_led(), "a standby has had a term"
            listed = subprocess.run([ZKR, "--servers", self.hosts, "who", PATH, "--json"], capture_output=True, check=False).stdout
            return listed and sorted(one["data"] or PROGRAM for one in json.loads(listed)["contenders"]) == sorted(names)
        wait_until(is_complete, f"the candidates {names}", interval_s=0.01)

    def signal_standbys(self, number):
        for name in STANDBYS:
            self.running[name].send_signal(number)

    def restart_primary(self, fault, death, next_death):
        if death == "standby":
            self.start_without_companion(DEAD, "40s")
            self.await_queue("alpha", DEAD, *STANDBYS)
            self.running[DEAD].kill()
            self.running[DEAD].wait()
        terms = len(self.tokens("alpha"))
        if "cut" in fault:
            self.network.drops = "everything"
        if "stop" in fault:
            self.signal_standbys(signal.SIGSTOP)
        self.zkr("pause", PATH, "--for", "1h")
        member = wait_until(self.servers.leader, "a ZooKeeper leader") if "leader" in fault else None
        self.stop_primary(signal.SIGTERM if death == "none" else signal.SIGKILL)
        resume = subprocess.Popen([ZKR, "--servers", self.hosts, "resume", PATH], stdout=subprocess.DEVNULL)
        self.running["resume"] = resume
        if member:
            self.servers.signal(member, signal.SIGKILL)
            self.servers.stop("--member", member)
            self.servers.start("--member", member)
        self.await_queue(*STANDBYS, *[DEAD] * (death == "standby"))
        if "cut" in fault:
            self.network.heal()  # The standbys have missed both events, and the servers now report the deletion first.
        self.signal_standbys(signal.SIGCONT)
        assert resume.poll() is None, "zkr resume has ended before the primary was back"
        if next_death == "primary":
            self.start_without_companion("alpha", "8s")
        else:
            self.start("alpha")
        assert resume.wait(PATIENCE_S) == 0, "zkr resume has failed"
        wait_until(lambda: len(self.tokens("alpha")) > terms or self.standby_has_led(), "the next term", interval_s=0.01)
        self.await_queue("alpha", *STANDBYS)

    def play(self):
        self.start("alpha")
        wait_until(lambda: self.tokens("alpha"), "the first term")
        for name in STANDBYS:
            self.start(name)
        self.await_queue("alpha", *STANDBYS)
        counts = collections.Counter()
        for restart, (death, next_death) in zip(range(RESTARTS), itertools.pairwise(itertools.cycle(DEATHS))):
            fault = "kill of the leader" if restart % RESTARTS_PER_LEADER_KILL == len(FAULTS) + 2 else FAULTS[restart % len(FAULTS)]
            self.restart_primary(fault, death, next_death)
            counts.update([fault, f"dead: {death}"])
        tokens = self.tokens("alpha")
        assert tokens == sorted(set(tokens)), f"the tokens do not rise: {tokens}"
        self.stop_primary(signal.SIGTERM)
        wait_until(self.standby_has_led, "an ordinary failover")
        print(f"{RESTARTS} restarts and {len(tokens)} terms of the primary, and no term of a standby; faults: {dict(counts)}")


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    with tempfile.TemporaryDirectory(prefix="zkr-pause-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        game = chaos(folder, servers)
        try:
            servers.start()
            game.play()
        finally:
            for process in game.running.values():
                process.kill()
                process.wait()
            servers.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
