#!/usr/bin/env python3
"""queue_chaos.py ZKR QUEUE_WORKER

Runs one work queue on three Apache servers while its workers are killed with SIGKILL, and stopped with SIGSTOP for less and for
more than their session timeout. Every fifth fault restarts a server. Three workers use the library, and create a sequential
znode below /done in the transaction that finishes a task. The fourth is `zkr queue work`, whose command logs its task.

In the end the queue must be empty, no task may have two znodes, and each task must have a znode or a line in the log.

ZKR_TEST_QUEUE_SECONDS: inject faults for this long (default: one of each kind). ZKR_TEST_QUEUE_SEED: the seed of the choices
(default: 1); the timing still differs between runs. It runs only with ZKR_TEST_APACHE=1.
ZKR_TEST_QUEUE_OLDER: the QUEUE_WORKER of an earlier release, for two of the four workers.
"""

import collections
import itertools
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time

from held_leaderships import ENVIRONMENT, ZKR, ensemble, run
from polling import wait_until

WORKER = sys.argv[2]
OLDER_WORKER = os.environ.get("ZKR_TEST_QUEUE_OLDER", WORKER)
PATH = "/queue"
SESSION_MS = 1500
WORKERS = 4
PARTS = 10  # the directories below /done, as in queue_worker.cpp


class chaos:
    def __init__(self, folder, servers, seed):
        self.servers, self.hosts, self.random = servers, ",".join(servers.hosts), random.Random(seed)
        self.log = folder / "commands"
        self.log.touch()
        self.errors = (folder / "errors").open("wb")
        self.workers = [self.start(number) for number in range(WORKERS)]
        self.confirmed, self.in_doubt = set(), set()
        self.stop_putting = threading.Event()

    def zkr(self, *words):
        return subprocess.run([ZKR, "--servers", self.hosts, *words], capture_output=True, text=True, check=False, env=ENVIRONMENT)

    def start(self, number):
        command = [OLDER_WORKER if number % 2 else WORKER, self.hosts, PATH, str(SESSION_MS)]
        if number == 0:
            command = [ZKR, "--servers", self.hosts, "--session-timeout", f"{SESSION_MS}ms", "queue", "work", PATH, "--attempts",
                       "1000", "--retry-delay", "0s", "--", "sh", "-c", f'echo "$(cat)" >> {self.log}']
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=self.errors, env=ENVIRONMENT)

    def put_tasks(self):
        names = map(str, itertools.count())
        while not self.stop_putting.is_set():
            batch = list(itertools.islice(names, 100))
            done = self.zkr("queue", "put", PATH, "--capacity", "500", *batch)
            if done.returncode == 0:
                self.confirmed.update(batch)
            elif "outcome unknown" in done.stderr:
                self.in_doubt.update(batch)
            else:
                self.stop_putting.wait(0.1)

    def status(self):
        done = self.zkr("queue", "status", PATH, "--json")
        return json.loads(done.stdout) if done.returncode == 0 else collections.defaultdict(lambda: -1)

    def await_progress(self):
        before = len(self.confirmed)
        wait_until(lambda: len(self.confirmed) > before, "the workers to make room for more tasks")

    def kill(self, number):
        assert self.workers[number].poll() is None, f"worker {number} has exited with status {self.workers[number].returncode}"
        self.workers[number].kill()
        self.workers[number].wait()
        self.workers[number] = self.start(number)

    def stop(self, number, sessions):
        self.workers[number].send_signal(signal.SIGSTOP)
        time.sleep(SESSION_MS / 1000 * sessions)  # the fault itself
        self.workers[number].send_signal(signal.SIGCONT)

    def restart_server(self):
        member = self.random.randrange(3) + 1
        self.servers.signal(member, signal.SIGKILL)
        self.servers.stop("--member", member)
        self.servers.start("--member", member)

    def inject_faults(self, seconds):
        faults = [lambda: self.kill(self.random.randrange(1, WORKERS)), lambda: self.kill(0),
                  lambda: self.stop(self.random.randrange(WORKERS), self.random.uniform(0.1, 0.9)),
                  lambda: self.stop(self.random.randrange(WORKERS), self.random.uniform(1.1, 1.6))]
        until = time.monotonic() + seconds
        for count in itertools.count(1):
            self.await_progress()
            self.restart_server() if count % 5 == 0 else faults[count % 5 - 1]()
            if count >= len(faults) and time.monotonic() > until:
                break
        # A fault can hit a worker between two tasks. The run proves nothing until one has interrupted a task.
        for count in range(count, count + 30):
            self.await_progress()
            if any(attempt != "1" for _, attempt, _ in self.marks()):
                break
            self.stop(self.random.randrange(1, WORKERS), 1.5)
        return count

    def marks(self):
        leader = self.servers.hosts[wait_until(self.servers.leader, "a ZooKeeper leader") - 1]  # a follower may lag
        return [name.split("-") for part in range(PARTS) for name in run("--servers", leader, "ls", f"/done/{part}").split()]

    def play(self, seconds):
        producer = threading.Thread(target=self.put_tasks)
        producer.start()
        try:
            faults = self.inject_faults(seconds)
        finally:
            self.stop_putting.set()
            producer.join()
        wait_until(lambda: self.status()["stored"] == 0, "the queue to become empty")
        marks = self.marks()
        finished = collections.Counter(task for task, _, _ in marks)
        logged = set(self.log.read_text().split())
        repeated = sum(attempt != "1" for _, attempt, _ in marks)
        print(f"{faults} faults, {len(self.confirmed)} tasks put, {len(self.in_doubt)} in doubt, {len(marks)} finished by the "
              f"library, {repeated} of them after an interrupted attempt, {len(logged)} run by zkr queue work")
        return [*(f"task {task} was finished {count} times" for task, count in finished.items() if count > 1),
                *(f"task {task} was lost" for task in self.confirmed - set(finished) - logged),
                *(f"task {task} ran although its put failed" for task in (set(finished) | logged) - self.confirmed - self.in_doubt),
                *(["no fault interrupted a task"] if not repeated else [])]


def main():
    if os.environ.get("ZKR_TEST_APACHE") != "1":
        print("only with scripts/test --apache")
        return 77
    seed = int(os.environ.get("ZKR_TEST_QUEUE_SEED", "1"))
    with tempfile.TemporaryDirectory(prefix="zkr-queue-") as name:
        folder = pathlib.Path(name)
        servers = ensemble(folder / "ensemble")
        for config in servers.folder.glob("member-*/zoo.cfg"):
            config.write_text(f"{config.read_text()}\ntickTime=200\ninitLimit=100\nsyncLimit=25\nforceSync=no\n")
        game = None
        try:
            servers.start()
            for part in range(PARTS):
                run("--servers", ",".join(servers.hosts), "create", "--parents", f"/done/{part}")
            game = chaos(folder, servers, seed)
            problems = game.play(float(os.environ.get("ZKR_TEST_QUEUE_SECONDS", "0")))
        finally:
            for worker in game.workers if game else ():
                worker.kill()
                worker.wait()
            servers.stop()
    print(*problems[:50], f"seed {seed}: {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
