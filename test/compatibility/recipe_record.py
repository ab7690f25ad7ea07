#!/usr/bin/env python3
"""Records the znodes of a release's recipes while they are in use, with the session files of their processes.

Usage: recipe_record.py ZKR RELEASE_DIR. `keep` runs this script. It writes RELEASE_DIR/recipes, which recipe_test.py checks later
releases against. Needs test/support in PYTHONPATH.
"""

import contextlib
import json
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tool_record import tool

VIEWS = ("queue status /queue --dead", "who /queue", "partitions /group", "history /job", "who /election")
JOB = ("cron", "/job", "@every 1s", "--attempts", "1")
PARTITIONS = 4
SHELL = ("--", "sh", "-c")


def until(condition):
    """Polls until the condition returns a true value, and returns that value."""
    deadline = time.monotonic() + 120
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise AssertionError("timed out")
        time.sleep(0.05)
    return value


@contextlib.contextmanager
def running(zkr, *arguments):
    """Runs the tool in the background, and kills it at the end."""
    with subprocess.Popen([zkr.path, *arguments], env=zkr.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def server(path, data_dir):
    """Runs a server whose sessions outlast every test, and yields the tool connected to it."""
    options = ("--port", "0", "--data", data_dir, "--max-session-timeout", "1h", "--log-level", "error")
    with running(tool(path), "server", *options) as process:
        yield tool(path, int(process.stdout.readline().rsplit(":", 1)[1]))


def view(zkr, command):
    """Returns the JSON that a command prints, or None if the command fails."""
    run = subprocess.run([zkr.path, *command.split(), "--json"], env=zkr.env, capture_output=True, timeout=120, check=False)
    return json.loads(run.stdout) if run.returncode == 0 else None


def children(zkr, path):
    return view(zkr, f"ls {path}") or []


def use_recipes(zkr, start):
    """Brings each recipe into a state with every kind of znode. `start(name, arguments...)` starts a process that stays."""
    # The job's first run succeeds, and the others fail.
    with running(zkr, *JOB, "--id", "old-host", *SHELL, "zkr create /first-run 2>/dev/null") as host:
        until(lambda: {0, 1} <= {run["status"] for run in view(zkr, "history /job") or []})
        host.terminate()
        host.wait()

    # The first member stores its checkpoints when it is drained.
    shard = ("shard", "/group", "--count", str(PARTITIONS), *SHELL)
    start("drained", *shard, 'echo "position $ZKR_PARTITION" >"$ZKR_CHECKPOINT_FILE"; '
                             'zkr create -p "/started/$ZKR_PARTITION"; exec sleep 3600')
    until(lambda: len(children(zkr, "/started")) == PARTITIONS)
    start("owner", *shard, "exec sleep 3600")
    zkr("partitions", "/group", "--drain", "drained", "--wait")

    zkr("queue", "put", "/queue", "finished", "dead", "delayed", "claimed", "ready")
    for status in (0, 9, 1):
        zkr("queue", "work", "/queue", "--max-tasks", "1", "--dead-letter-status", "9", "--retry-delay", "20s", *SHELL,
            f"exit {status}")
    start("worker", "queue", "work", "/queue", "--", "sleep", "3600")
    until(lambda: children(zkr, "/queue/taken"))

    # The leader's command ignores SIGTERM, so the handoff stays pending.
    for count, name in enumerate(("leader", "successor"), 1):
        start(name, "elect", "/election", *SHELL, "trap '' TERM; exec sleep 3600")
        until(lambda: len(children(zkr, "/election")) == count)


def main(path, release):
    path, into = Path(path).absolute(), Path(release).absolute() / "recipes"
    shutil.rmtree(into, ignore_errors=True)
    with tempfile.TemporaryDirectory() as scratch, server(path, f"{scratch}/data") as zkr:
        sessions = Path(scratch, "sessions")
        sessions.mkdir()
        with contextlib.ExitStack() as processes:

            def start(name, *arguments):
                at = arguments.index("--")
                own = ("--id", name, "--session-file", sessions / name)
                processes.enter_context(running(zkr, "--session-timeout", "1h", *arguments[:at], *own, *arguments[at:]))

            use_recipes(zkr, start)
            processes.enter_context(running(zkr, "--session-timeout", "1h", "handoff", "/election"))
            until(lambda: zkr.status_of("zkr get /election_handoff | grep -q accepted") == 0)
            views = {command: view(zkr, command) for command in VIEWS}
            shutil.copytree(f"{scratch}/data", into / "data")
            shutil.copytree(sessions, into / "sessions", ignore=shutil.ignore_patterns("*.lock"))
        # The companions of the killed processes need the server, or they would keep trying for an hour.
        until(lambda: not any(children(zkr, parent) for parent in ("/election", "/queue/workers", "/group/members")))
    (into / "views.json").write_text(json.dumps(views, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
