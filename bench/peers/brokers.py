"""The part `brokers` of bench/host-failure. Partition groups with different session timeouts share three hosts, and so each fault."""

import argparse
import collections
import contextlib
import dataclasses
import json
import random
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

import report
from elections import ENVIRONMENT
from hosts import TOOL, Election, ZooKeeper, new_hosts, output, wait_until
from namespaces import Host, cut_off
from report import BUILD

TOPIC, PARTITIONS = "/topics/orders", 4  # as in the guide's programs
SESSIONS_S = (4, 6, 8, 10, 20, 40)
LONGEST_OUTAGE_S = 12  # of Apache's sample configuration, if its leader stalls
FAULT_S = 15
MOST_FAILOVER_S = 13
GAIN = re.compile(r"(?:^gained \d+|partition) (\d+)")
PLAN = re.compile(r"^controller.*brokers(.*)")


@dataclasses.dataclass(frozen=True)
class State:
    """What the servers have stored of a group."""
    sessions: dict[str, int]  # of each member
    owners: dict[str, tuple[int, int]]  # the session and the fencing token of each partition

    def is_balanced(self) -> bool:
        return len(self.owners) == PARTITIONS and len(self.sessions) == 3 and {one for one, _ in self.owners.values()} == set(self.sessions.values())


class Group:
    """One member on each host, with the host's number as its ID. The group has a chroot of its own."""

    def __init__(self, name: str, chroot: str, servers: ZooKeeper, hosts: list[Host], example: str = "", **variables: str) -> None:
        self.name, self.chroot = name, chroot
        self.gains: dict[str, tuple[float, int]] = {}  # the time and the member of each partition's last gain
        self.plans: list[tuple[float, int, list[int]]] = []  # the time, the controller and the brokers of each plan
        address = servers.addresses() + chroot
        output(TOOL, "--servers", servers.addresses(), "create", "-p", chroot)
        for number, host in enumerate(hosts):
            command = ([BUILD / f"examples/example_{example}", address, number, 9092, servers.directory / f"{example}-{number}.session"] if example
                       else [BUILD / "test/support/partition_member", TOPIC, PARTITIONS, 0])
            with (servers.directory / f"member{chroot.replace('/', '-')}-{number}.err").open("w") as errors:
                process = subprocess.Popen([*host.prefix, *map(str, command)], env=ENVIRONMENT | {"ZKR_SERVERS": address} | variables,
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
            if not example:
                print("join", number, 1, number, file=process.stdin, flush=True)
            threading.Thread(target=self.read, args=(process, number), daemon=True).start()

    def read(self, process: subprocess.Popen[str], number: int) -> None:
        for line in process.stdout or ():
            if gain := GAIN.search(line):
                self.gains[gain[1]] = time.monotonic(), number
            elif plan := PLAN.search(line):
                self.plans.append((time.monotonic(), number, [int(one) for one in plan[1].split()]))


class Brokers:
    """All groups, and what the faults have cost them."""

    def __init__(self, servers: ZooKeeper) -> None:
        self.servers, self.hosts = servers, new_hosts()
        settings = [(f"{seconds} s", {"ZKR_SESSION_TIMEOUT": f"{seconds}s"}) for seconds in SESSIONS_S]
        settings += [(f"{seconds} s, `loss_timeout` {LONGEST_OUTAGE_S + seconds} s",
                      {"ZKR_SESSION_TIMEOUT": f"{seconds}s", "ZKR_LOSS_TIMEOUT": f"{LONGEST_OUTAGE_S + seconds}s"})
                     for seconds in SESSIONS_S if seconds < LONGEST_OUTAGE_S]
        self.groups = [Group(name, f"/brokers/{number}", servers, self.hosts, **variables) for number, (name, variables) in enumerate(settings)]
        self.broker = Group("the guide's broker", "/brokers/broker", servers, self.hosts, "broker")
        self.controller = Group("the guide's controller", "/brokers/controller", servers, self.hosts, "controller")
        self.groups += [self.broker, self.controller]
        self.failovers: dict[Group, list[float]] = collections.defaultdict(list)
        self.plan_times: list[float] = []
        self.interruptions: dict[tuple[Group, str], list[bool]] = collections.defaultdict(list)
        self.losses: dict[tuple[Group, str], list[bool]] = collections.defaultdict(list)

    def read_states(self, without: Host | None = None) -> dict[Group, State]:
        znodes = json.loads(output(TOOL, "--servers", self.servers.addresses(without), "find", "/brokers", "--json") or "[]")

        def children(group: Group, directory: str) -> Iterator[tuple[str, int, int]]:
            for one in znodes:
                if found := re.fullmatch(rf"{group.chroot}{TOPIC}/{directory}/(\d+)", one["path"]):
                    yield found[1], one["stat"]["ephemeral_owner"], one["stat"]["czxid"]

        return {group: State({name: session for name, session, _ in children(group, "members")},
                             {name: (session, token) for name, session, token in children(group, "owners")}) for group in self.groups}

    def settle(self, without: Host | None = None) -> dict[Group, State]:
        """Waits until all groups are balanced, and have not changed for 2 s."""
        def steady_states() -> dict[Group, State] | None:
            states = self.read_states(without)
            if not all(one.is_balanced() for one in states.values()):
                return None
            time.sleep(2)
            return states if states == self.read_states(without) else None

        return wait_until(steady_states, "balanced groups", 0.5)

    def fail_host(self) -> None:
        """Cuts the controller's host off, and waits until its partitions in all groups have new owners."""
        states = self.settle()
        time.sleep(2 * random.random())  # The result depends on the servers' tick.
        victim = wait_until(lambda: self.controller.plans, "a plan")[-1][1]
        orphans = {group: [name for name, (owner, _) in state.owners.items() if owner == state.sessions[str(victim)]] for group, state in states.items()}
        began = time.monotonic()
        with cut_off(self.hosts[victim]):
            wait_until(lambda: all(group.gains[name][1] != victim for group, names in orphans.items() for name in names), "new owners", 0.2)
            for group, names in orphans.items():
                self.failovers[group].append(max(group.gains[name][0] for name in names) - began)
            self.plan_times.append(wait_until(lambda: [at for at, _, ids in self.controller.plans if at > began and victim not in ids], "a plan")[0] - began)
        print(time.strftime("%T"), "failover:", *(f"{times[-1]:.1f}" for times in self.failovers.values()), file=sys.stderr)

    @contextlib.contextmanager
    def counting(self, fault: str, without: Host | None = None) -> Iterator[None]:
        """Counts the partitions that are claimed again, and the sessions that are replaced."""
        before = self.settle(without)
        yield
        for group, after in self.settle(without).items():
            self.interruptions[group, fault] += [after.owners[name] != owner for name, owner in before[group].owners.items()]
            self.losses[group, fault] += [after.sessions[name] != session for name, session in before[group].sessions.items()]
        print(time.strftime("%T"), f"{fault}:", *(self.costs(group, fault) for group in self.groups), sep="  ", file=sys.stderr)

    def costs(self, group: Group, fault: str) -> str:
        return f"{sum(self.interruptions[group, fault])} / {sum(self.losses[group, fault])}"

    def disturb_servers(self, turn: int) -> None:
        """Each fault comes at a random time since the last renewals, because settle() takes a varying time."""
        servers = self.servers
        with self.counting("the ZooKeeper leader restarts"):
            servers.restart(wait_until(servers.leader, "the servers"), pause=3)  # The start of a JVM would slow the election down.
        with self.counting("the leader stalls"), servers.stalled(wait_until(servers.leader, "the servers")):
            time.sleep(FAULT_S)
        leader: Host = wait_until(servers.leader, "the servers")
        follower = max((host for host in servers.hosts if host is not leader), key=servers.connections)
        with contextlib.ExitStack() as fault:
            with self.counting("a follower fails", follower):
                fault.enter_context(servers.stalled(follower) if turn % 2 else cut_off(follower))
                time.sleep(FAULT_S)
            with self.counting("the follower returns", follower):
                fault.close()
                servers.catch_up()


def brokers(options: argparse.Namespace, servers: ZooKeeper) -> tuple[list[str], list[Election]]:
    cluster = Brokers(servers)
    for turn in range(options.rounds):
        cluster.fail_host()
        cluster.disturb_servers(turn)
    faults = list(dict.fromkeys(fault for _, fault in cluster.losses))
    rows = [[group.name, report.Median(times).text("{:.1f}".format), *(cluster.costs(group, fault) for fault in faults),
             report.target(max(times), MOST_FAILOVER_S if group is cluster.broker else None)] for group, times in cluster.failovers.items()]
    plan = report.Median(cluster.plan_times).text("{:.1f}".format)
    return [report.table(["session timeout", "failover (s)", *faults, "target"], rows),
            f"A cell such as 20 / 0 counts the interrupted partitions, out of {PARTITIONS * options.rounds}, and the lost sessions, out of "
            f"{3 * options.rounds}. The controller's successor has stored its plan after {plan} s. {report.method(options.rounds)}"], []
