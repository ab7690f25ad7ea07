"""kazoo_candidate.py HOSTS PATH ID SESSION_MS: an unmodified kazoo Election, which prints its terms as `zkr elect --events` does.

As kazoo's manual advises, it stops leading when it hears that its connection is lost.
"""

import contextlib
import json
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

hosts, path, name, session_ms = sys.argv[1:]


def say(event):
    print(json.dumps({"event": event, "at_ns": time.clock_gettime_ns(time.CLOCK_BOOTTIME)}), flush=True)


def lead(disconnected):
    say("granted")
    disconnected.wait()
    say("ended")


while True:
    client = KazooClient(hosts, timeout=int(session_ms) / 1000)
    client.start(60)
    changed = threading.Event()
    client.add_listener(lambda _, changed=changed: changed.set())
    with contextlib.suppress(KazooException):
        client.Election(path, name).run(lead, changed)
    client.stop()
    client.close()
