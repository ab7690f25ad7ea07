"""kazoo_member.py PATH COUNT QUIET_SECONDS: one member of kazoo's SetPartitioner, for bench/partitions.

It has the commands `join` and `drain`, and the output, of test/support/partition_member.cpp. Its tokens are times.
"""

import os
import sys
import threading
import time

from kazoo.client import KazooClient


def now_ns() -> int:
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


def main() -> None:
    name = sys.stdin.readline().split()[1]
    client = KazooClient(os.environ["ZKR_SERVERS"], timeout=40)
    client.start()
    changed, leaving = threading.Event(), threading.Event()

    def wait_for_drain() -> None:
        sys.stdin.readline()
        leaving.set()
        changed.set()

    def report(event: str) -> None:
        at = now_ns()
        print("".join(f"{event} {name} {number} {token} {at}\n" for number in owned), end="", flush=True)

    partitioner = client.SetPartitioner(sys.argv[1], range(int(sys.argv[2])), identifier=name, time_boundary=float(sys.argv[3]),
                                        state_change_event=changed)
    print("joined", name, flush=True)
    threading.Thread(target=wait_for_drain, daemon=True).start()
    owned: list[int] = []
    token = 0
    while not leaving.is_set():
        changed.wait(1)
        changed.clear()
        if partitioner.failed:
            sys.exit("the SetPartitioner has failed")
        if partitioner.release:
            report("ended")
            owned = []
            partitioner.release_set()
        elif partitioner.acquired and not owned:
            owned, token = list(partitioner), now_ns()
            report("gained")
    report("ended")
    client.stop()  # Closing the session releases all locks at once, which is faster than finish().
    print("left", name, flush=True)
    os._exit(0)


if __name__ == "__main__":
    main()
