"""kazoo's side of bench/work-queue: a LockingQueue. Arguments: HOST:PORT PATH drain DEPTH SECONDS CLIENTS 1.

Each worker is a process of its own, so that the workers do not share Python's global lock.
"""

import json
import multiprocessing
import sys
import time
from typing import Any

from kazoo.client import KazooClient


def open_queue() -> Any:
    client = KazooClient(hosts=sys.argv[1], timeout=30.0)
    client.start()
    return client.LockingQueue(sys.argv[2])


def work(start: Any, finished: Any) -> None:
    queue = open_queue()
    start.wait()
    while True:
        if queue.get(1) is not None and queue.consume():
            with finished.get_lock():
                finished.value += 1


def main() -> None:
    depth, seconds, count = int(sys.argv[4]), float(sys.argv[5]), int(sys.argv[6])
    start = multiprocessing.Barrier(count + 1)
    finished: Any = multiprocessing.Value("i", 0)
    workers = [multiprocessing.Process(target=work, args=(start, finished), daemon=True) for _ in range(count)]
    for worker in workers:
        worker.start()
    queue = open_queue()
    for put in range(0, depth, 500):
        queue.put_all([bytes(100)] * min(500, depth - put))
    print("READY", flush=True)
    sys.stdin.readline()
    start.wait()
    began = time.monotonic()
    while finished.value < depth and time.monotonic() - began < seconds:
        time.sleep(0.005)
    print(json.dumps({"tasks": finished.value, "seconds": time.monotonic() - began}), flush=True)
    for worker in workers:
        worker.kill()
    sys.stdin.readline()


if __name__ == "__main__":
    main()
