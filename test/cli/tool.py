"""What the tests of the tool share: running it, a server, waiting. The tool's path is the first argument of each test."""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from stuck_processes import report_timeouts, threads_of

report_timeouts()

TOOL = sys.argv.pop(1) if len(sys.argv) > 1 else "build/check/zkr"
# Without what is said to tests: programs that read their options from there take it for a mistake.
PLAIN = {name: value for name, value in os.environ.items() if not name.startswith("ZKR_TEST_")}
FACTOR = int(os.environ.get("ZKR_TEST_TIME_FACTOR", "1"))
# Short, so that the tests are; of 10 ticks, as is advised.
TICK_MS = 200
SESSION_MS = 2000 * FACTOR
LONG_SESSION_MS = min(20000 * FACTOR, 60000)  # An election warns if it asks for more than the server's maximum.


def wait_until(holds, what, limit=20):
    """Looks until holds() gives something true, which is returned."""
    deadline = time.monotonic() + limit * FACTOR
    while True:
        found = holds()
        if found:
            return found
        if time.monotonic() > deadline:
            raise AssertionError("\n".join([f"waited in vain: {what}", *threads_of(os.getpid())]))
        time.sleep(0.01)


LOG_LINE = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (debug|info|warn|error) (event=.*)")
LOG_PAIR = re.compile(r'([a-z_]+)=([!#-<>-\[\]-~]+|"(?:[ !#-\[\]-~]|\\["\\]|\\x[0-9a-f]{2})*")(?: |$)')


def log_lines(text):
    """The log of a server, strictly: each line's pairs in a dict, with its level. Quoted values keep their quotes."""
    found = []
    for line in text.splitlines():
        _, level, rest = LOG_LINE.fullmatch(line).groups()
        pairs = LOG_PAIR.findall(rest)
        if " ".join(f"{key}={value}" for key, value in pairs) != rest:
            raise AssertionError(f"no line of a log: {line!r}")
        found.append(dict(pairs) | {"level": level})
    return found


def warnings(text):
    return [line for line in log_lines(text) if line["level"] in ("warn", "error")]


def boot_ns():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME)


class background:
    """A process in the background, with what it prints in files."""

    def __init__(self, *words, env=None, stdin=subprocess.DEVNULL, stdout=None):
        self.out_file = tempfile.TemporaryFile()
        self.err_file = tempfile.TemporaryFile()
        self.process = subprocess.Popen(words, stdin=stdin, stdout=stdout or self.out_file, stderr=self.err_file,
                                        env=PLAIN | (env or {}))
        self.pid = self.process.pid

    @staticmethod
    def read(file):
        return os.pread(file.fileno(), 1 << 24, 0).decode()

    def out(self):
        return self.read(self.out_file)

    def err(self):
        return self.read(self.err_file)

    def events(self, kind=None):
        lines = self.out().splitlines(keepends=True)
        found = [json.loads(line) for line in lines if line.endswith("\n") and line.startswith("{")]
        return [event for event in found if kind in (None, event["event"])]

    def send(self, number):
        self.process.send_signal(number)
        if number == signal.SIGSTOP:  # The other threads run on until one of them has taken the signal.
            wait_until(lambda: not self.running() or stopped(self.pid), "the tool to stop")

    def stops_and_goes_on_with(self, pid):
        """As with Ctrl-Z and fg: the process `pid` does the same."""
        self.send(signal.SIGTSTP)
        wait_until(lambda: stopped(self.pid) and stopped(pid), "both to stop")
        self.send(signal.SIGCONT)
        wait_until(lambda: not stopped(self.pid) and not stopped(pid), "both to go on")

    def wait(self, limit=20):
        """The exit status; -N for signal N."""
        status = self.process.wait(limit * FACTOR)
        if "Sanitizer" in self.err():
            raise AssertionError(self.err())
        return status

    def running(self):
        return self.process.poll() is None

    def kill_with_companion(self):
        """As when the whole container is killed: the session stays open until it expires."""
        with contextlib.suppress(ProcessLookupError):
            if companion := companion_of(self.pid):
                os.kill(companion, signal.SIGKILL)
        self.process.kill()

    def end(self):
        if self.running():
            self.kill_with_companion()  # a companion would go on connecting to a port that another test may use next
        self.process.wait()
        self.out_file.close()
        self.err_file.close()


class tool_test(unittest.TestCase):
    """A test with a server of its own; whatever it starts is ended with it."""

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.server = self.start(TOOL, "server", "--port", "0", "--tick-time", f"{TICK_MS * FACTOR}ms",
                                 "--max-session-timeout", "60s")
        line = wait_until(lambda: self.server.out().endswith("\n") and self.server.out(), "the server's address")
        self.assertRegex(line, r"^listening on 127\.0\.0\.1:\d+\n$")
        self.servers = line.split()[-1]
        self.env = {"ZKR_SERVERS": self.servers}

    def start(self, *words, **more):
        process = background(*words, **more)
        self.addCleanup(process.end)
        return process

    def zkr(self, *words, env=None, data=None):
        """Runs the tool to its end."""
        return subprocess.run([TOOL, *words], input=data, capture_output=True, check=False, timeout=60 * FACTOR,
                              env=os.environ | self.env | (env or {}))

    def succeeds(self, *words, **more):
        run = self.zkr(*words, **more)
        self.assertEqual((run.returncode, run.stderr.decode()), (0, ""), words)
        return run.stdout.decode()

    def fails(self, status, says, *words, **more):
        """One line on standard error, nothing else, and this exit status."""
        run = self.zkr(*words, **more)
        self.assertEqual(run.returncode, status, (words, run.stderr))
        self.assertEqual(run.stdout, b"", words)
        said = run.stderr.decode()
        self.assertRegex(said, r"^zkr: [^\n]*\n$", words)
        self.assertIn(says, said, words)
        return said

    def elect(self, *words, session_ms=SESSION_MS, verb="elect", **more):
        return self.start(TOOL, "--session-timeout", f"{session_ms}ms", verb, *words, env=self.env, **more)


def alive(pid):
    """Whether a process exists and is no zombie."""
    try:
        return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def companion_of(pid):
    """Returns the PID of the zkr-companion that the process has started, or None."""
    for entry in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{entry}/comm", "rb") as name:
            if name.read() == b"zkr-companion\n" and Path(f"/proc/{entry}/cmdline").read_bytes().split(b"\0")[1:2] == [b"%d" % pid]:
                return int(entry)
    return None


def stopped(pid):
    """Whether a process is stopped: T. Or D: a shell waits so for a child that was stopped between vfork and exec."""
    return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()[0] in "TD"


__all__ = ["FACTOR", "SESSION_MS", "TICK_MS", "TOOL", "alive", "background", "boot_ns", "log_lines", "signal", "tool_test",
           "wait_until", "warnings"]
