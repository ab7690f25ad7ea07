"""kazoo_candidate.py HOSTS PATH ID SESSION_TIMEOUT_MS

A candidate in kazoo's Election, for bench/failover. elections.py describes its commands and events.
"""

import json
import signal
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState


def report(event: str, **fields: object) -> None:
    sys.stdout.write(json.dumps({"event": event, "at_ns": time.monotonic_ns(), **fields}) + "\n")
    sys.stdout.flush()


def main(hosts: str, path: str, name: str, timeout_ms: str) -> None:
    client = KazooClient(hosts, timeout=int(timeout_ms) / 1000)
    resign, exiting, idle = threading.Event(), threading.Event(), threading.Event()
    idle.set()

    def on_state(state: str) -> None:
        # An Election does not tell its leader about a lost connection, so the application has to listen.
        if state != KazooState.CONNECTED:
            resign.set()

    def lead() -> None:
        resign.clear()
        idle.clear()
        report("granted")
        resign.wait()
        report("ended")
        idle.set()

    def campaign() -> None:
        while not exiting.is_set():
            client.Election(path, name).run(lead)

    client.add_listener(on_state)
    client.start()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    threading.Thread(target=campaign, daemon=True).start()
    try:
        for line in sys.stdin:
            command = line.split()[0]
            if command == "handoff":
                resign.set()
            elif command == "participants":
                report("participants", ids=client.Election(path).contenders())
    finally:
        exiting.set()
        resign.set()
        idle.wait()
        client.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
