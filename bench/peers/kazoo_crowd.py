"""kazoo's side of bench/crowd, with the workloads of bench/crowds. Arguments: WORKLOAD FORM SIZE SERVER PROXY."""

import os
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.recipe.cache import TreeCache, TreeEvent

PAYLOAD = bytes(100)


def connect(hosts: str) -> Any:
    client = KazooClient(hosts=hosts, timeout=300.0, command_retry={"max_tries": 30, "delay": 0.01, "max_delay": 1})
    client.start()
    return client


def tell(line: str) -> None:
    print(line, flush=True)
    if not sys.stdin.readline():
        os._exit(0)


def start() -> None:
    tell("settle")
    tell("reset")


def until(condition: Callable[[], object]) -> None:
    while not condition():
        time.sleep(0.005)


class Crowd:
    """Each workload is a method, and returns its units of work."""

    def __init__(self, form: str, size: int, server: str, proxy: str) -> None:
        self.size = size
        self.direct = connect(server)
        self.clients = [connect(proxy) for _ in range(size if form == "clients" else 1)]
        self.threads: list[threading.Thread] = []
        self.failures: list[Exception] = []

    def launch(self, repeats: int, work: Callable[[Any], object]) -> None:
        together = threading.Barrier(len(self.clients))

        def call(client: Any) -> None:
            together.wait()
            for _ in range(repeats):
                try:
                    work(client)
                except KazooException as failure:
                    self.failures.append(failure)

        self.threads = [threading.Thread(target=call, args=(client,), daemon=True) for client in self.clients]
        for thread in self.threads:
            thread.start()

    def all(self, repeats: int, work: Callable[[Any], object]) -> int:
        start()
        self.launch(repeats, work)
        return repeats * self.size

    def until_children(self, path: str, count: int) -> None:
        until(lambda: (stat := self.direct.exists(path)) and stat.numChildren == count)

    def mutex(self) -> int:
        return self.all(3, lambda client: (lock := client.Lock("/lock")).acquire() and lock.release())

    def readers(self) -> int:
        with self.direct.WriteLock("/lock"):
            self.all(1, lambda client: client.ReadLock("/lock").acquire())
            self.until_children("/lock", self.size + 1)
            tell("settle")
        return self.size

    def take_permit(self, client: Any) -> Any:
        permit = client.Semaphore("/pool", max_leases=self.size)
        permit.acquire()
        return permit

    def free_permits(self) -> int:
        self.take_permit(self.direct).release()
        return self.all(1, self.take_permit)

    def released_permits(self) -> int:
        held = [self.take_permit(self.direct) for _ in range(self.size)]
        self.launch(1, self.take_permit)
        self.until_children("/pool-__lock__", self.size)
        start()
        for permit in held:
            permit.release()
        return self.size

    def barrier(self) -> int:
        self.direct.Barrier("/barrier").create()
        self.all(1, lambda client: client.Barrier("/barrier").wait())
        tell("settle")
        self.direct.Barrier("/barrier").remove()
        return self.size

    def double_barrier(self) -> int:
        return self.all(1, lambda client: ((barrier := client.DoubleBarrier("/barrier", self.size)).enter(), barrier.leave()))

    def election(self) -> int:
        return self.all(1, lambda client: client.Election("/election").run(lambda: None))

    def counter(self) -> int:
        counters = {client: client.Counter("/counter") for client in self.clients}
        for counter in counters.values():
            assert counter.value == 0  # The first use creates the znode.
        return self.all(5, lambda client: counters[client] + 1)

    def producers(self) -> int:
        queues = {client: client.LockingQueue("/queue") for client in self.clients}
        for queue in queues.values():
            queue.put(PAYLOAD)
        return self.all(5, lambda client: queues[client].put(PAYLOAD))

    def feed_workers(self, tasks: int, work_s: float) -> int:
        begun: list[bytes] = []

        def work(client: Any) -> None:
            queue = client.LockingQueue("/queue")
            while True:
                begun.append(queue.get())
                time.sleep(work_s)
                queue.consume()

        self.launch(1, work)
        self.threads.clear()
        start()
        self.direct.LockingQueue("/queue").put_all([PAYLOAD] * tasks)
        enough = time.monotonic() + 10
        until(lambda: len(begun) >= tasks or (len(begun) > self.size and time.monotonic() > enough))
        return len(begun)

    def workers(self) -> int:
        return self.feed_workers(min(max(25 * self.size, 100), 1000), 0.02)

    def burst(self) -> int:
        return self.feed_workers(self.size, 3600)

    def tree_cache(self) -> int:
        for left in range(self.size - 1, 0, -1000):
            parent, batch = self.direct.create(f"/tree/{left}", makepath=True), self.direct.transaction()
            for _ in range(min(left, 1000) - 1):
                batch.create(f"{parent}/n", PAYLOAD, sequence=True)
            batch.commit()
        cache, loaded = TreeCache(self.clients[0], "/tree"), threading.Event()
        cache.listen(lambda event: loaded.set() if event.event_type == TreeEvent.INITIALIZED else None)
        start()
        cache.start()
        loaded.wait()
        return self.size


def main() -> None:
    crowd = Crowd(sys.argv[2], int(sys.argv[3]), sys.argv[4], sys.argv[5])
    units = getattr(crowd, sys.argv[1].replace("-", "_"))()
    for thread in crowd.threads:
        thread.join()
    tell(f"done {units} 0 0 {len(crowd.failures)} ")


if __name__ == "__main__":
    main()
