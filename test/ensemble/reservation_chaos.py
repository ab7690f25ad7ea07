#!/usr/bin/env python3
"""reservation_chaos.py ZKR

Runs pipelines on one lock of three Apache servers, beside waiters of `zkr lock` and Curator. Each pipeline reserves the lock, runs two
steps and releases it, except that every fifth one leaves its reservation to the idle limit. Meanwhile the pipelines' commands, the
waiters and the ZooKeeper leader are killed with SIGKILL. A pipeline repeats a command that has failed.

No two steps or holders may overlap, no fencing token may go back, and no reservation without a limit may be lost.

ZKR_TEST_RESERVATION_PIPELINES: how many pipelines (default: 20; the long form has 500). ZKR_TEST_RESERVATION_OLDER: the zkr of an
earlier release, for two further waiters. It runs only with ZKR_TEST_APACHE=1.
"""

import collections
import itertools
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from held_leaderships import ENVIRONMENT, PATIENCE_S, ZKR, ensemble
from polling import wait_until
from servers import CURATOR, JARS, java

PIPELINES = int(os.environ.get("ZKR_TEST_RESERVATION_PIPELINES", "20"))
OLDER_ZKR = os.environ.get("ZKR_TEST_RESERVATION_OLDER")
PATH = "/deploy"
SESSION_MS = 12_000  # Curator has no lease, so its session has to outlast an election.
# The kernel frees the file's lock when a command is killed, so only a real overlap finds it taken.
WORK = """flock -n -E 99 "$0/busy" sh -c 'echo "$1 $ZKR_FENCING_TOKEN" >> "$0/log"; sleep 0.1' "$0" "$1"
[ $? != 99 ] || echo "$1 $ZKR_FENCING_TOKEN" >> "$0/overlaps"
"""


class chaos:
    def __init__(self, folder, servers):
        self.folder, self.servers = folder, servers
        self.hosts = ",".join(servers.hosts)
        self.running = {}  # the kind of each process
        self.kills = collections.Counter()
        self.finished = []
        self.guard = threading.Lock()
        self.is_over = threading.Event()
        for name in ("log", "overlaps"):
            (folder / name).touch()

    def call(self, kind, *command):
        """Runs a process that may be killed. Returns its status, its output and its errors."""
        with self.guard:
            if self.is_over.is_set():
                raise InterruptedError
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                       env=ENVIRONMENT)
            self.running[process] = kind
        out, err = process.communicate()
        with self.guard:
            del self.running[process]
        return process.returncode, out, err

    def zkr(self, kind, *words, tool=ZKR):
        return self.call(kind, tool, "--servers", self.hosts, "--session-timeout", f"{SESSION_MS}ms", *words)

    def work(self, name):
        return ["sh", "-c", WORK, str(self.folder), name]

    def run_pipeline(self, number):
        name, has_limit = f"pipeline-{number}", number % 5 == 4
        while (reserved := self.zkr("reserve", "reserve", PATH, name, "--idle-limit", "1s" if has_limit else "never"))[0] != 0:
            assert reserved[0] in (1, -signal.SIGKILL), reserved
        for _ in range(2):
            while (step := self.zkr("step", "lock", PATH, "--reserved", name, "--", *self.work(name)))[0] != 0:
                if "is not reserved" in step[2]:
                    assert has_limit, f"{name} has lost its reservation: {step[2]}"
                    break
        for attempt in () if has_limit else itertools.count():
            released = self.zkr("release", "release", PATH, name)
            if released[0] in (0, 111):
                assert released[0] == 0 or attempt > 0, f"{name} has lost its reservation: {released[2]}"
                break
        self.finished.append(number)
        return name, int(reserved[1])

    def keep_waiting(self, kind, tool):
        while tool:
            self.zkr(kind, "lock", PATH, "--", *self.work(kind), tool=tool)
        while True:
            self.call(kind, *java("CuratorHolder", self.hosts, PATH, str(SESSION_MS), *self.work(kind),
                                  class_path=f"{self.folder}:{JARS}:{CURATOR}"))

    def kill(self, kind):
        with self.guard:
            victims = [process for process, its_kind in self.running.items() if its_kind == kind]
            if victims:
                random.choice(victims).kill()
                self.kills[kind] += 1
        return bool(victims)

    def kill_leader(self):
        member = wait_until(self.servers.leader, "a ZooKeeper leader")
        self.servers.signal(member, signal.SIGKILL)
        self.kills["leader"] += 1
        self.servers.stop("--member", member)
        self.servers.start("--member", member)

    def inject_faults(self, kinds, is_done):
        """One fault follows each pipeline, so that the faults cannot starve the pipelines."""
        for kind in itertools.cycle(kinds):
            before = len(self.finished)
            wait_until(lambda: is_done() or len(self.finished) > before, "a pipeline to finish", PATIENCE_S)
            time.sleep(random.uniform(0, 0.5))  # to strike at any point of the next pipeline
            if is_done():
                return
            if kind == "leader":
                self.kill_leader()
            else:
                wait_until(lambda: is_done() or self.kill(kind), f"a process of the kind {kind}", PATIENCE_S, 0.002)

    def log(self):
        return [(name, int(token)) for name, token in map(str.split, (self.folder / "log").read_text().splitlines())]

    def play(self):
        waiters = [("zkr", ZKR), ("curator", None), *([("older", OLDER_ZKR)] * 2 if OLDER_ZKR else [])]
        kinds = list(dict(waiters))
        with ThreadPoolExecutor(len(waiters)) as waiting, ThreadPoolExecutor(3) as runners:
            try:
                loops = [waiting.submit(self.keep_waiting, *one) for one in waiters]
                wait_until(lambda: {name for name, _ in self.log()} == set(kinds), "each kind of waiter to get the lock")
                pipelines = [runners.submit(self.run_pipeline, number) for number in range(PIPELINES)]
                self.inject_faults(["step", "reserve", *kinds, "step", "leader", "release"],
                                   lambda: all(one.done() for one in pipelines) or any(one.done() and one.exception() for one in pipelines + loops))
                for one in pipelines + loops:
                    if one.done():
                        one.result()
                tokens = dict(one.result() for one in pipelines)
            finally:
                with self.guard:
                    self.is_over.set()
                    for process in self.running:
                        process.kill()
        log = self.log()
        overlaps = (self.folder / "overlaps").read_text()
        assert not overlaps, f"these found the lock in use:\n{overlaps}"
        for before, after in itertools.pairwise(log):
            assert before[1] < after[1] or (before == after and after[0] in tokens), f"{after} follows {before}"
        assert all(token == tokens.get(name, token) for name, token in log), "a step does not have the token of its reservation"
        assert set(self.kills) >= {"step", "reserve", "leader", *kinds}, f"some faults are missing: {self.kills}"
        turns = collections.Counter(name.split("-")[0] for name, _ in log)
        print(f"{PIPELINES} pipelines without an overlap; turns: {dict(turns)}; kills: {dict(self.kills)}")


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    with tempfile.TemporaryDirectory(prefix="zkr-reservation-") as name:
        folder = pathlib.Path(name)
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{JARS}:{CURATOR}", "-d", folder,
                        pathlib.Path(__file__).with_name("CuratorHolder.java")], check=True)
        servers = ensemble(folder / "ensemble")
        try:
            servers.start()
            chaos(folder, servers).play()
        finally:
            servers.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
