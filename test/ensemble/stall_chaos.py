#!/usr/bin/env python3
"""stall_chaos.py ZKR STALL_WORKER

Runs locks, both elections, counters and partition checkpoints behind a load balancer that chooses at random among three Apache servers
and an observer, which follows a follower. In each round, a follower or the observer is paused, or its link towards the leader stalls,
for less than syncLimit. The writes that it holds can then be applied after their clients have gone on at another server.

No grant may have two holders or stay blocked, each sum must be right, and no checkpoint may replace a later one. The test goes on until
it has seen a bare create that was applied late.

ZKR_TEST_STALL_SECONDS: inject stalls for this long (default: three rounds). ZKR_TEST_STALL_SEED: the seed of the choices (default: 1);
the timing still differs between runs. It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

from held_leaderships import ENVIRONMENT, PATIENCE_S, ensemble, free_ports, run
from polling import wait_until
from tcp_proxy import proxy

WORKER = sys.argv[2]
VOTERS, OBSERVER = (1, 2, 3), 4
MEMBERS = (*VOTERS, OBSERVER)
LEAST_ROUNDS, MOST_ROUNDS_WITHOUT_LATE_WRITE = 3, 40


class link(proxy):
    """Carries a server's connection to the one that it follows, while the event `flowing` is set."""

    class gated_socket(socket.socket):
        def recv(self, size):
            self.flowing.wait()
            return super().recv(size)

    def __init__(self, flowing, *ports):
        self.flowing = flowing
        super().__init__(*(f"127.0.0.1:{port}" for port in ports))
        self.port = self.server_address[1]

    def get_request(self):
        accepted, peer = super().get_request()
        gated = self.gated_socket(fileno=accepted.detach())
        gated.flowing = self.flowing
        return gated, peer


class stalling_ensemble(ensemble):
    def __init__(self, folder):
        self.folder = folder
        first = free_ports(16)
        client, quorum, election, master = ({one: first + 4 * kind + one - 1 for one in MEMBERS} for kind in range(4))
        self.hosts = [f"127.0.0.1:{port}" for port in client.values()]
        self.flowing = {one: threading.Event() for one in MEMBERS}
        run("ensemble", "init", "--dir", folder, 4, "--client-port", client[1], "--quorum-port", quorum[1], "--election-port", election[1])
        for member, flowing in self.flowing.items():
            flowing.set()
            master_port = link(flowing, *(master[one] for one in VOTERS)).port if member == OBSERVER else master[member]
            lines = ["tickTime=500", "initLimit=40", "syncLimit=40", "maxSessionTimeout=30000", "forceSync=no", f"observerMasterPort={master_port}"]
            for other in MEMBERS:
                port = quorum[other] if other == member or OBSERVER in (member, other) else link(flowing, quorum[other]).port
                lines.append(f"server.{other}=127.0.0.1:{port}:{election[other]}:{'observer' if other == OBSERVER else 'participant'}")
            with (folder / f"member-{member}/zoo.cfg").open("a") as config:
                print(*lines, sep="\n", file=config)

    def leader(self):
        with contextlib.suppress(RuntimeError):
            roles = [one["role"] for one in json.loads(run("status", ",".join(self.hosts), "--json"))["members"]]
            if sorted(roles) == ["follower", "follower", "leader", "observer"]:
                return roles.index("leader") + 1
        return None

    @contextlib.contextmanager
    def stalled(self, member, paused):
        self.signal(member, signal.SIGSTOP) if paused else self.flowing[member].clear()
        try:
            yield
        finally:
            self.signal(member, signal.SIGCONT) if paused else self.flowing[member].set()


def play_round(servers, balancer, choices, number):
    """Returns the lines that the worker has printed."""
    leader = wait_until(servers.leader, "four servers that serve")
    member = choices.choice([one for one in MEMBERS if one != leader])
    paused, seconds = choices.random() < 0.25, choices.uniform(2, 8)
    log = servers.folder / "worker"
    command = [WORKER, balancer.address, servers.hosts[leader - 1], servers.hosts[member - 1], f"/round-{number}", str(choices.getrandbits(31))]
    with log.open("w") as output, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, bufsize=0, env=ENVIRONMENT) as worker:
        try:
            wait_until(lambda: "ready" in log.read_text() or worker.poll() is not None, "the clients")
            with servers.stalled(member, paused):
                worker.stdin.write(b"stalled\n")
                time.sleep(seconds)  # the fault itself
            worker.stdin.write(b"resumed\n")
            assert worker.wait(PATIENCE_S) == 0, f"the worker has exited with status {worker.returncode}"
        finally:
            worker.kill()
    lines = log.read_text().splitlines()
    print(f"round {number}: {'the observer' if member == OBSERVER else 'a follower'} {'was paused' if paused else 'had a stalled link'} "
          f"for {seconds:.1f} s, and {lines.count('late')} bare creates were late",
          *(line for line in lines if line.startswith("fault")), sep="\n", flush=True)
    return lines


def play(servers, choices, seconds):
    """Counts the worker's lines by their first word."""
    balancer, seen = proxy(*servers.hosts), collections.Counter()
    end = time.monotonic() + seconds
    while time.monotonic() < end or seen["ready"] < (LEAST_ROUNDS if seen["late"] else MOST_ROUNDS_WITHOUT_LATE_WRITE):
        seen.update(line.split()[0] for line in play_round(servers, balancer, choices, seen["ready"] + 1))
    return seen


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    seed = int(os.environ.get("ZKR_TEST_STALL_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="zkr-stalls-") as folder:
        servers = stalling_ensemble(pathlib.Path(folder))
        ENVIRONMENT["ZKR_SERVERS"] = ",".join(servers.hosts)
        try:
            servers.start()
            seen = play(servers, random.Random(seed), float(os.environ.get("ZKR_TEST_STALL_SECONDS", "0")))
        finally:
            servers.stop()
    print(f"seed {seed}: {seen['ready']} stalls, {seen['grant']} grants, {seen['addition']} additions, {seen['checkpoint']} checkpoints, "
          f"{seen['late']} late bare creates, {seen['fault']} faults")
    return 0 if not seen["fault"] and all(seen[one] for one in ("grant", "addition", "checkpoint", "late")) else 1


if __name__ == "__main__":
    sys.exit(main())
