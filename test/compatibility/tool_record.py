#!/usr/bin/env python3
"""Records the files that a release's tool writes, its metrics and its exit statuses.

Usage: tool_record.py ZKR RELEASE_DIR SOURCE. `keep` runs this script. It writes tool/ in RELEASE_DIR, and replaces metrics.txt,
declared-metrics.txt and exit-statuses.txt beside RELEASE_DIR. tool_test.py checks later tools against them. Needs test/support in PYTHONPATH.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

import servers

USER = "digest:ann:secret"
# Two jobs, by the exit statuses of their runs. The first is done for its period, and the second is still due.
JOBS = {"done": (3, 0), "due": (3, 4)}
# More than a century, so that the period of the recorded runs never ends.
JOB_PERIOD = "1000000h"

# The znodes below /app, with their data.
ZNODES = {
    "/app/text": "caf\u00e9 \"quoted\" \\ \t\r\n\U0001f512".encode(),
    "/app/binary": bytes(range(256)),
    "/app/empty": b"",
    "/app/looks-like-json": b'{"path":"/elsewhere","data":"x"}\n',
    "/app/with space/and \"quotes\"": b"1",
    "/app/back\\slash": b"2",
    "/app/caf\u00e9-\u65e5\u672c": b"3",
    "/app/-dash/.dot/a:b=c,d%20": b"4",
    "/app/private/child": b"only for ann",
    "/app/read-only/child": b"5",
    "/app/by-address": b"6",
}
ACLS = {
    "/app/private/child": ["auth::cdrwa"],
    "/app/private": ["auth::cdrwa"],
    "/app/read-only": ["world:anyone:r"],
    "/app/by-address": ["ip:127.0.0.0/8:rw", "ip:10.1.2.3:cd", "auth::a"],
}

# A file of defaults as a user writes it. The test replaces SERVERS with the address of its server.
DEFAULTS = f"""\
# A comment, and one in the other style:
; both spellings of an assignment follow.
servers = SERVERS
session-timeout=7s
timeout = "30s"

auth={USER}
"""

# Shell commands whose exit statuses scripts rely on. They run in this order against one server.
COMMANDS = """\
zkr create /a one
zkr create /a two
zkr get /missing
zkr get
zkr get not-a-path
zkr no-such-command
zkr grep one /a
zkr grep two /a
zkr import /no/such/file
zkr status
zkr check
zkr lock /lock -- true
zkr lock /lock sh -c 'exit 7'
zkr lock /lock -c 'kill -TERM $$'
zkr lock /lock -c 'test -n "$ZKR_FENCING_TOKEN" -a -n "$ZKR_NODE" -a -n "$ZKR_ID" -a "$ZKR_PATH" = /lock'
zkr lock /lock -- /dev/null
zkr lock /lock -- /no/such/program
zkr lock /lock -x -- zkr lock /lock -n -- true
zkr lock /lock -- zkr lock /lock -w 1s -- true
zkr lock /lock -- zkr lock /lock -n -E 42 -- true
zkr lock /lock -s -- zkr lock /lock -s -- true
zkr lock /permits --permits 1 -- zkr lock /permits --permits 1 --try -- true
zkr --session-timeout 4s lock /lost -c 'zkr rm -r /lost; sleep 600'
zkr elect /election -- sh -c 'exit 3'
zkr elect /election -- zkr --timeout 1s elect /election -- true
zkr register /member -- sh -c 'exit 4'
zkr register /member -- zkr register /member --no-wait -- true
zkr queue status /tasks
zkr queue work /tasks --until-empty -- true
zkr queue put /tasks one two
zkr queue put /tasks three --capacity 2
zkr queue put /tasks too-long --max-task-bytes 2
zkr queue work /tasks -- /no/such/program
zkr queue work /tasks --max-tasks 1 --dead-letter-status 9 -- sh -c 'exit 9'
zkr queue retry /tasks 99
zkr queue discard /tasks --all
zkr queue work /tasks --until-empty -- sh -c 'test -n "$ZKR_TASK_ID" -a -n "$ZKR_TASK_ATTEMPT" -a -n "$ZKR_FENCING_TOKEN"'
zkr --timeout 1s queue work /tasks -- true
zkr partitions /group
zkr shard /group --count 1 -- sh -c 'test "$ZKR_PARTITION" = 0 -a -f "$ZKR_CHECKPOINT_FILE" && exit 5'
zkr shard /group --count 2 -- true
zkr partitions /group --drain nobody
zkr partitions /group --pause
zkr cron /job 'not a schedule' -- true
zkr lock /job --schedule '@every 1000000h' -- sh -c 'exit 6'
zkr check --job /job
zkr check --job /missing
zkr handoff /missing
zkr elect /alone -- zkr handoff /alone
""".splitlines()


class tool:
    """A zkr executable, connected to one server as USER."""

    def __init__(self, path, port=None):
        self.path = Path(path).absolute()
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("ZKR_")}
        self.env["PATH"] = f"{self.path.parent}:{self.env['PATH']}"
        if port:
            self.env |= {"ZKR_SERVERS": f"127.0.0.1:{port}", "ZKR_AUTH": USER, "ZKR_DEFAULT_ACL": "open"}

    def __call__(self, *arguments, data=b"", status=0):
        """Runs the tool and returns its standard output. Any other exit status than `status` is an error."""
        run = subprocess.run([self.path, *arguments], input=data, capture_output=True, env=self.env, timeout=120, check=False)
        if run.returncode != status:
            raise AssertionError(f"zkr {arguments} exited with {run.returncode}: {run.stderr.decode()}")
        return run.stdout

    def status_of(self, command):
        """Runs a shell command in which `zkr` is this tool, and returns its exit status."""
        return subprocess.run(command, shell=True, stdin=subprocess.DEVNULL, capture_output=True, env=self.env, timeout=120,
                              check=False).returncode


def metric_names(path):
    """Returns the name and the type of each metric of `zkr check --prometheus` and of the bundled server, one per line."""
    with subprocess.Popen([path, "server", "--port", "0", "--admin", "0", "--log-level", "error"], stdout=subprocess.PIPE,
                          text=True) as server:
        try:
            port, admin = (re.search(r":(\d+)", server.stdout.readline())[1] for _ in range(2))
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{admin}/metrics") as page:
                text = page.read() + tool(path, port)("check", "--prometheus")
        finally:
            server.kill()
    return sorted(set(re.findall(r"^# TYPE (.*)$", text.decode(), re.MULTILINE)))


def declared_metrics(source):
    """Returns the names of all metrics in the source of the client and the tool. Each is a string that its description follows."""
    text = "".join(file.read_text("utf-8") for file in Path(source, "src").rglob("*.cpp"))
    return sorted(set(re.findall(r'\("(zkr_\w+)",\s*"[^"]* ', text)))


def record_exports(path, into):
    with tempfile.TemporaryDirectory() as data_dir, servers.bundled(path, "--data", data_dir, "--log-level", "warn") as port:
        zkr = tool(path, port)
        for znode, data in ZNODES.items():
            zkr("create", "-p", znode, "--file", "-", data=data)
        zkr("create", "/app/item-", "--mode", "sequential")
        zkr("create", "/app/container", "--mode", "container")
        zkr("create", "/app/container/child")
        zkr("create", "/app/ttl", "--mode", "ttl", "--ttl", "240000h")
        for znode, acl in ACLS.items():
            zkr("acl", "set", znode, *acl)
        # The exports run while a session owns an ephemeral znode.
        for export, file in ((["export"], "export.jsonl"), (["data", "export", data_dir], "data-export.jsonl")):
            zkr("register", "/app/ephemeral", "of a session", "--", path, *export, "/app", "-o", into / file)


def record_job_histories(zkr, into):
    for job, statuses in JOBS.items():
        for host, status in zip(("first-host", "caf\u00e9 \"2\""), statuses):
            zkr("lock", f"/jobs/{job}", "--once-per", JOB_PERIOD, "--id", host, "-c", f"exit {status}", status=status)
        (into / f"job-{job}.znode").write_bytes(zkr("get", f"/jobs/{job}-runs"))
        (into / f"job-{job}.json").write_bytes(zkr("history", f"/jobs/{job}", "--json"))


def main(path, release, source):
    path, into = Path(path).absolute(), Path(release).absolute() / "tool"
    shutil.rmtree(into, ignore_errors=True)
    into.mkdir(parents=True)
    current = into.parent.parent
    (current / "declared-metrics.txt").write_text("".join(f"{name}\n" for name in declared_metrics(source)), "utf-8")
    (current / "metrics.txt").write_text("".join(f"{line}\n" for line in metric_names(path)), "utf-8")
    record_exports(path, into)
    with servers.bundled(path, "--log-level", "warn") as port:
        zkr = tool(path, port)
        record_job_histories(zkr, into)
        (current / "exit-statuses.txt").write_text("".join(f"{zkr.status_of(line)} {line}\n" for line in COMMANDS), "utf-8")
        (into / "defaults.conf").write_text(DEFAULTS, "utf-8")
        defaults = DEFAULTS.replace("SERVERS", f"127.0.0.1:{port}").encode()
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(defaults)
            (into / "defaults-whoami.txt").write_bytes(tool(path)("--config", file.name, "whoami"))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
