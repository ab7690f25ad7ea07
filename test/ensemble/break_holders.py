#!/usr/bin/env python3
"""break_holders.py ZKR LOCK_HOLDER [EARLIER_ZKR EARLIER_LOCK_HOLDER]

Runs `zkr break` on three Apache servers that differ in maxSessionTimeout, against every kind of holder (library and tool;
running, stopped and partitioned), each with a library waiter behind it. The waiter must get the lock, and only after the holder's
last step. With the programs of an earlier release, it runs every combination of the two releases as holder and as waiter.

It runs only with ZKR_TEST_APACHE=1.
"""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from held_leaderships import ZKR, ensemble, run
from polling import wait_until
from tcp_proxy import proxy

LONGEST_SESSIONS_MS = (12_000, 8_000, 8_000)
LIBRARY = ("mutex", "shared_mutex", "semaphore", "leader_election", "claim_election")
TOOL = {"mutex": ["lock"], "leader_election": ["elect"], "claim_election": ["elect", "--claim"]}


def steps(file):
    """(time, valid_until) of each step that a holder has taken."""
    return [tuple(map(int, line.split())) for line in file.read_text().splitlines(keepends=True) if line.endswith("\n")]


def contenders(servers, path):
    return json.loads(run("--servers", servers, "who", path, "--json"))["contenders"]


def try_case(number, folder, hosts, case):
    """Returns a line for the table, and whether the result is right."""
    (holder_release, (tool, program)), (waiter_release, (_, waiter_program)), (by, kind), state = case
    path, servers, timeout = f"/break/{number}", ",".join(hosts), LONGEST_SESSIONS_MS[0]
    first, second = folder / f"holder-{number}", folder / f"waiter-{number}"
    network = proxy(hosts[0])
    with contextlib.ExitStack() as stack:
        def start(output, *command):
            process = subprocess.Popen(list(map(str, command)), stdout=stack.enter_context(output.open("wb")),
                                       stderr=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
            return process

        if by == "tool":
            holder = start(first, tool, "--servers", network.address, "--session-timeout", f"{timeout}ms", *TOOL[kind], path,
                           "--", program)
        else:
            holder = start(first, program, network.address, kind, path, timeout)
        wait_until(lambda: steps(first), f"the holder of {path}")
        start(second, waiter_program, servers, kind, path, timeout)
        wait_until(lambda: kind == "claim_election" or len(contenders(servers, path)) == 2, f"the waiter of {path}")
        if state == "stopped":
            holder.send_signal(signal.SIGSTOP)
        if state == "partitioned":
            network.drops = "everything"
        began = time.monotonic()
        run("--servers", servers, "break", path)
        took = time.monotonic() - began
        wait_until(lambda: steps(second), f"the waiter to get {path}")
        holder.send_signal(signal.SIGCONT)
        seen = len(steps(second))
        wait_until(lambda: len(steps(second)) > seen + 100, "the waiter to keep the lock")
    network.heal()
    last_step, promised = steps(first)[-1]
    # An earlier release deletes its znode as soon as held() is false. This one also honours the last valid_until().
    gap_ms = (steps(second)[0][0] - (promised if holder_release == "this" else last_step)) / 1e6
    return (f"{holder_release:8}{by:8}{kind:16}{state:12}waiter: {waiter_release:8}break took {took:5.1f} s, "
            f"gap {gap_ms:8.1f} ms"), gap_ms > 0


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    releases = {"this": (ZKR, sys.argv[2])} | ({"earlier": tuple(sys.argv[3:5])} if len(sys.argv) > 3 else {})
    holders = [("library", kind) for kind in LIBRARY] + [("tool", kind) for kind in TOOL]
    cases = list(itertools.product(releases.items(), releases.items(), holders, ("running", "stopped", "partitioned")))
    with tempfile.TemporaryDirectory(prefix="zkr-break-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        for member, longest in enumerate(LONGEST_SESSIONS_MS, 1):
            config = servers.folder / f"member-{member}/zoo.cfg"
            config.write_text(f"{config.read_text()}\ntickTime=1000\nmaxSessionTimeout={longest}\nmaxClientCnxns=0\n")
        try:
            servers.start()
            with ThreadPoolExecutor(24) as pool:
                results = list(pool.map(lambda one: try_case(one[0], folder, servers.hosts, one[1]), enumerate(cases)))
        finally:
            servers.stop()
    for line, right in results:
        print(line + ("" if right else "  OVERLAP"))
    wrong = sum(not right for _, right in results)
    print(f"{len(results)} cases, {wrong} with an overlap")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
