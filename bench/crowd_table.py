"""The workloads of bench/crowd, and the bounds of their counts."""

from typing import NamedTuple


class Workload(NamedTuple):
    """`name` is a workload of the programs, and the form of its callers.

    `requests` is the most that a unit may cost at the usual size, with room for races. `commands` are run with zkr after the program
    has finished, and only the last one is counted. With `at_once`, `size` processes run it. The peers are C for Curator and k for kazoo.
    """
    name: str
    usual: int
    size_is: str
    unit: str
    requests: float | None = None
    peers: str = ""
    commands: tuple[str, ...] = ()
    at_once: bool = False

    @property
    def title(self) -> str:
        return "zkr " + self.commands[-1] if self.commands else self.name


class Target(NamedTuple):
    """A bound at a particular size. Those with a `text` are the rows of the table in bench/README.md."""
    title: str
    size: int
    measure: str
    most: float
    text: str = ""
    least: float = 0


def on_tree(requests: float, *commands: str) -> Workload:
    return Workload("tree threads", 10_000, "znodes", "znode", requests, commands=commands)


WORKLOADS = (
    Workload("mutex clients", 10, "contenders", "turn", 8, "Ck"),
    Workload("mutex threads", 10, "contenders", "turn", 8),
    Workload("mutex callbacks", 10, "contenders", "turn", 8),
    Workload("mutex coroutines", 10, "contenders", "turn", 8),
    Workload("held-mutexes callbacks", 100, "locks", "lock", 9),
    Workload("reserve-waiters clients", 20, "waiting calls", "call and second"),
    Workload("readers clients", 30, "readers behind a writer", "reader", 6, "Ck"),
    Workload("free-permits clients", 10, "permits", "permit", peers="Ck"),
    Workload("free-permits threads", 10, "permits", "permit"),
    Workload("free-permits coroutines", 10, "permits", "permit"),
    Workload("released-permits clients", 10, "permits", "permit", peers="Ck"),
    Workload("released-permits callbacks", 10, "permits", "permit"),
    Workload("multi-lock threads", 10, "locks", "lock", 3, "C"),
    Workload("barrier clients", 30, "waiters", "waiter", 5, "Ck"),
    Workload("double-barrier clients", 30, "members", "member", 24, "Ck"),
    Workload("election clients", 10, "candidates", "term", 15, "Ck"),
    Workload("claim-election clients", 10, "candidates", "term", 45),
    Workload("observed-joins clients", 20, "candidates", "join and observer"),
    Workload("observed-handoffs clients", 20, "candidates", "handoff and observer"),
    Workload("counter clients", 4, "adders", "addition", peers="Ck"),
    Workload("counter threads", 4, "adders", "addition"),
    Workload("counter callbacks", 200, "calls", "addition"),
    Workload("counter coroutines", 200, "calls", "addition"),
    Workload("shared-value clients", 4, "writers", "update", 10),
    Workload("shared-value threads", 4, "writers", "update", 10),
    Workload("shared-value callbacks", 20, "writers", "update", 3),
    Workload("publishers clients", 10, "publishers", "publication"),
    Workload("config-readers clients", 10, "readers", "reader", 4),
    Workload("config-values callbacks", 100, "values", "value", 2),
    Workload("notifications clients", 900, "retained", "notification and reader"),
    Workload("expiry clients", 10, "readers", "notification"),
    Workload("members clients", 30, "members", "member", 25, "C"),
    Workload("services clients", 30, "instances", "instance", 26),
    Workload("brokers clients", 30, "brokers", "broker", 32),
    Workload("broker-changes clients", 100, "brokers", "change and broker"),
    Workload("persistent-nodes callbacks", 100, "znodes", "znode", 3),
    Workload("partitions clients", 5, "members", "member", 70),
    Workload("jobs threads", 10, "jobs", "job", 20),
    Workload("producers clients", 20, "producers", "put", peers="Ck"),
    Workload("producers threads", 20, "producers", "put", 1),
    Workload("producers callbacks", 100, "producers", "put", 1),
    Workload("producers coroutines", 100, "producers", "put", 1),
    Workload("paused-producer clients", 20, "producers", "put"),
    Workload("workers clients", 16, "workers", "task", peers="Ck"),
    Workload("burst clients", 10, "idle workers", "task", peers="Ck"),
    Workload("held-tasks clients", 12, "workers", "task"),
    Workload("single-tasks clients", 20, "idle workers", "task"),
    Workload("backlog threads", 4, "processes", "task", commands=("queue work /queue --until-empty -- sleep 0.02",), at_once=True),
    Workload("read-tree threads", 10_000, "znodes", "znode"),
    Workload("remove-tree threads", 10_000, "znodes", "znode"),
    Workload("tree-cache threads", 10_000, "znodes", "znode", 0.05, "Ck"),
    Workload("cache-reconnect threads", 10_000, "znodes", "znode", 0.05),
    Workload("node-caches callbacks", 100, "caches", "cache", 2),
    on_tree(0.05, "tree /tree"),
    on_tree(0.05, "find /tree --larger 1k"),
    on_tree(1.2, "grep x /tree"),
    on_tree(2.2, "export /tree"),
    on_tree(1.5, "export /tree -o tree.jsonl", "create /copy", "import --under /copy tree.jsonl"),
    on_tree(3.5, "cp /tree /copy"),
    on_tree(5.5, "mv /tree /copy"),
    on_tree(3.5, "mirror /tree /copy"),
    on_tree(1.2, "acl set -r /tree world:anyone:cdra"),
    on_tree(0.05, "rm -r /tree"),
    Workload("held-mutexes callbacks", 100, "locks", "lock", 4.5, commands=("overview /locks",)),
    Workload("mutex-waiters callbacks", 100, "contenders", "contender", 2, commands=("who /lock",)),
    Workload("dead-letters threads", 100, "dead letters", "task", 1, commands=("queue status --dead /queue",)),
    Workload("dead-letters threads", 100, "dead letters", "task", 0.3, commands=("queue retry --all /queue",)),
    Workload("dead-letters threads", 100, "dead letters", "task", 0.3, commands=("queue discard --all /queue",)),
)

TARGETS = (
    Target("free-permits clients", 100, "round trips", 20, "100 clients take 100 free permits"),
    Target("free-permits threads", 100, "round trips", 20),
    Target("released-permits clients", 100, "round trips", 60, "100 permits go to 100 waiters"),
    Target("released-permits callbacks", 100, "round trips", 60),
    Target("counter threads", 40, "requests each", 2.5, "40 threads add to a counter"),
    Target("counter callbacks", 2000, "round trips", 100, "2,000 calls of `async_add`"),
    Target("counter coroutines", 2000, "round trips", 100),
    Target("counter clients", 40, "requests each", 12, "40 clients add to a counter"),
    Target("observed-joins clients", 200, "bytes each", 1000, "an election with 200 candidates"),
    Target("observed-handoffs clients", 200, "bytes each", 2000, "the same"),
    # Parsing a record takes about 40 allocations.
    Target("broker-changes clients", 1000, "allocations each", 12, "a view of 1,000 brokers"),
    Target("read-tree threads", 40_000, "round trips", 250, "`read_tree` of 40,000 znodes"),
    Target("remove-tree threads", 40_000, "round trips", 250, "`remove_tree` of the same"),
    Target("publishers clients", 40, "requests each", 60, "40 clients publish a configuration"),
    Target("notifications clients", 9000, "bytes each", 2000, "9,000 retained notifications"),
    Target("expiry clients", 10, "writes each", 2, "notifications with 10 readers expire"),
    Target("producers clients", 1, "round trips each", 1, "1 producer", least=1),
    Target("producers clients", 200, "requests each", 8, "200 producers"),
    Target("paused-producer clients", 20, "slowest call (s)", 2, "20 producers, the first in line paused"),
    Target("workers clients", 1, "round trips each", 1.1, "1 worker"),  # Waking the idle worker adds a few round trips.
    Target("workers clients", 16, "round trips each", 0.5, "16 workers"),
    Target("workers clients", 64, "round trips each", 0.16, "64 workers"),
    Target("burst clients", 100, "round trips", 12, "100 tasks reach 100 idle workers"),
    Target("held-tasks clients", 12, "bytes each", 5000),
    Target("single-tasks clients", 200, "bytes each", 20_000),
    Target("zkr queue work /queue --until-empty -- sleep 0.02", 40, "requests each", 15),
    Target("reserve-waiters clients", 200, "bytes each", 300),
    Target("zkr overview /locks", 1000, "round trips", 100),
    Target("zkr queue retry --all /queue", 1000, "round trips", 30),
    Target("zkr queue discard --all /queue", 1000, "round trips", 30),
    # A proxy that counted too little would meet all other bounds.
    Target("producers clients", 1, "requests each", 1.2, least=1),
    Target("producers clients", 1, "writes each", 1, least=1),
    Target("producers clients", 1, "bytes each", 1000, least=100),
    Target("broker-changes clients", 100, "allocations each", 100, least=0.01),
)
