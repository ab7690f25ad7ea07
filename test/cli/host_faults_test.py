#!/usr/bin/env python3
"""Crosses every subcommand that runs a COMMAND with every fault of its surroundings. Usage: host_faults_test.py ZKR [CLASS]

The table COMMANDS has the differences that zkr-lock(1) explains. Each test runs all of its rows at the same time."""

import concurrent.futures
import contextlib
import dataclasses
import fcntl
import functools
import itertools
import json
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from tool import FACTOR, PLAIN, TOOL, alive, companion_of, stopped, tool_test, wait_until

ZKR = os.path.abspath(TOOL)


@dataclasses.dataclass(frozen=True)
class row:
    name: str
    words: str  # the script follows
    repeats: bool = False  # it runs COMMAND again and again, and exits with 0 after a signal
    has_terminal: bool = True
    before_start: int = 0  # the exit status after a signal that arrives before there is a connection


COMMANDS = [
    row("lock", "lock {} -- sh -c", before_start=110),
    row("elect", "elect {} -- sh -c", before_start=110),
    row("register", "register {} -- sh -c", before_start=110),
    row("cron", "cron {} '@every 1s' --retry-delay 0s -- sh -c", repeats=True),
    row("queue", "queue work {} --retry-delay 0s -- sh -c", repeats=True),
    row("shard", "shard {} --count 1 --restart --drain-timeout 10s -- sh -c", repeats=True, has_terminal=False),
    row("watch", "watch {} --exec", repeats=True),
]
BEGIN = 'echo $$ >>"$DIR/runs"'
SLEEPS = f"{BEGIN}; exec sleep 600"
AWAITS_GO = f'{BEGIN}; until [ -e "$DIR/go" ]; do sleep 0.05; done'


class trial:
    """One row in one surrounding, with a znode and a directory of its own."""

    def __init__(self, test, command, variant):
        self.test, self.command = test, command
        self.path = f"/{command.name}{variant}/x"
        self.folder = test.folder / f"{command.name}{variant}"
        for name in ("cwd", "tmp"):
            (self.folder / name).mkdir(parents=True)
        self.process = self.screen = None
        if command.name == "queue":
            test.succeeds("queue", "put", self.path, "task")
        elif command.name == "watch":
            test.succeeds("create", "-p", self.path)

    def start(self, script, *, line="exec {}", options=(), own="", **streams):
        """Runs `line` with bash, where {} stands for the tool. `own` has options of the subcommand."""
        words = [ZKR, "--session-timeout", "60s", *options, *shlex.split(self.command.words.format(f"{self.path} {own}")), script]
        with open(self.folder / "said", "ab") as said:
            self.process = subprocess.Popen(
                ["env", "--default-signal", "setsid", *(["--ctty"] if self.screen else []), "bash", "-c",
                 line.format(shlex.join(words))],
                **{"stdin": subprocess.DEVNULL, "stdout": said, "stderr": said} | streams, cwd=self.folder / "cwd",
                env=PLAIN | self.test.env | {"DIR": str(self.folder), "TMPDIR": str(self.folder / "tmp")})

    def start_on_terminal(self, script, **more):
        self.screen, terminal = os.openpty()
        os.set_blocking(self.screen, False)
        self.start(script, stdin=terminal, stdout=terminal, stderr=terminal, **more)
        os.close(terminal)

    def read(self, name):
        with contextlib.suppress(FileNotFoundError):
            return (self.folder / name).read_text(errors="replace")
        return ""

    def said(self):
        if self.screen:
            with contextlib.suppress(OSError), open(self.folder / "said", "ab") as said:
                said.write(os.read(self.screen, 65536))
        return self.read("said")

    def says(self, text):
        wait_until(lambda: text in self.said(), text)

    def pid(self, name="runs"):
        return int(wait_until(lambda: self.read(name).endswith("\n") and self.read(name), name).split()[0])

    def go(self):
        (self.folder / "go").touch()

    def exits_with(self, status):
        self.test.assertEqual(self.process.wait(20 * FACTOR), status)

    def ends_after(self, number):
        pid = self.pid()
        self.process.send_signal(number)
        self.exits_with(0 if self.command.repeats else 128 + number)
        self.test.assertFalse(alive(pid))

    def has_run_once_at_no_cost(self):
        self.test.assertEqual(len(self.read("runs").split()), 1)
        if self.command.name == "queue":
            attempt = self.test.succeeds("queue", "work", self.path, "--until-empty", "--", "printenv", "ZKR_TASK_ATTEMPT")
            self.test.assertEqual(attempt, "1\n")
        if self.command.name == "cron":
            runs = json.loads(self.test.succeeds("get", self.path + "-runs"))
            self.test.assertEqual([run for run in runs if run["status"] > 0 and not run.get("given_back")], [])

    def blames_the_host(self, reason=None):
        """After a command that has failed with status 3."""
        if self.command.name == "watch":  # it has no attempts to lose
            wait_until(lambda: not alive(self.pid()), "the command to fail")
            self.process.terminate()
            return self.exits_with(0)
        self.exits_with(1 if self.command.repeats else 3)
        self.has_run_once_at_no_cost()
        if self.command.repeats and reason:
            self.test.assertIn(reason, self.said())

    def end(self):
        if self.screen:
            os.close(self.screen)
        if self.process and self.process.poll() is None:
            with contextlib.suppress(ProcessLookupError):  # it would go on connecting to a port that another test may use
                if companion := companion_of(self.process.pid):
                    os.kill(companion, signal.SIGKILL)
            self.process.kill()
            self.process.wait()
        for name in self.read("runs").split():
            wait_until(lambda name=name: not alive(int(name)), "the command to die with the tool")
        wait_until(lambda: not list(self.folder.glob("tmp/zkr-shard-*")), "the checkpoint directory to be removed")


def for_each_command(*variants):
    """Turns scenario(self, trial[, variant]) into a test of all rows."""
    def decorate(scenario):
        def run_row(self, command, number, arguments):
            one = trial(self, command, number)
            try:
                scenario(self, one, *arguments)
                self.assertNotIn("Sanitizer", one.said())
            except Exception as problem:
                raise AssertionError(f"the tool said {one.said()!r}") from problem
            finally:
                one.end()

        @functools.wraps(scenario)
        def test(self):
            for number, arguments in enumerate([(one,) for one in variants] or [()]):
                with concurrent.futures.ThreadPoolExecutor(len(COMMANDS)) as pool:
                    results = [pool.submit(run_row, self, command, number, arguments) for command in COMMANDS]
                for command, result in zip(COMMANDS, results):
                    with self.subTest(command=command.name, variant=arguments):
                        result.result()
        return test
    return decorate


class terminals(tool_test):
    @for_each_command("", f"{ZKR} lock --shared /outer --")
    def test_ctrl_c(self, one, outer):
        one.start_on_terminal(SLEEPS, line=outer + " {}; exit $?")
        one.pid()
        os.write(one.screen, b"\x03")
        one.exits_with(-signal.SIGINT)
        one.has_run_once_at_no_cost()

    @for_each_command("", f"{ZKR} lock --shared /outer --")
    def test_ctrl_c_during_the_wait_stops_a_script_that_relies_on_the_command(self, one, outer):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            one.start_on_terminal(SLEEPS, line=outer + " {}; exit $?",
                                  options=["--servers", f"127.0.0.1:{unused.getsockname()[1]}", "--timeout", "10m"])
            one.says("still waiting")
            os.write(one.screen, b"\x03")
            one.exits_with(0 if one.command.name in ("cron", "queue") else -signal.SIGINT)

    @for_each_command("", "trap 'exit 130' INT;")
    def test_ctrl_c_while_the_command_has_the_terminal(self, one, trap):
        one.start_on_terminal(f'{trap} if true </dev/tty; then read a </dev/tty; else a=nothing; fi; {BEGIN}; echo "<$a>"; '
                              "while :; do sleep 0.05; done")
        os.write(one.screen, b"yes\n")
        one.says("<yes>" if one.command.has_terminal else "<nothing>")
        os.write(one.screen, b"\x03")
        one.exits_with(-signal.SIGINT if not trap or not one.command.has_terminal else 0 if one.command.repeats else 130)
        one.has_run_once_at_no_cost()

    @for_each_command()
    def test_ctrl_z_and_fg(self, one):
        one.start_on_terminal(SLEEPS, line='set -m; {}; echo "<stopped>"; read line; fg')
        pid = one.pid()
        os.write(one.screen, b"\x1a")
        one.says("<stopped>")
        wait_until(lambda: stopped(pid), "the command to stop")
        os.write(one.screen, b"\n")
        wait_until(lambda: not stopped(pid), "the command to continue")
        os.write(one.screen, b"\x03")
        one.process.wait(20 * FACTOR)
        self.assertFalse(alive(pid))

    @for_each_command()
    def test_background_job_does_not_read_the_terminal(self, one):
        one.start_on_terminal(f"cat; {SLEEPS}", line='set -m; {} & read line; kill $!; wait $!')
        one.pid()
        os.write(one.screen, b"\n")
        one.exits_with(0 if one.command.repeats else 128 + signal.SIGTERM)

    @for_each_command()
    def test_closed_terminal(self, one):
        one.start_on_terminal(SLEEPS)
        one.pid()
        os.close(one.screen)
        one.screen = None
        self.assertIn(one.process.wait(20 * FACTOR), (0, 1) if one.command.repeats else (128 + signal.SIGHUP,))
        one.has_run_once_at_no_cost()


class signals(tool_test):
    DETACHES = f"""setsid sh -c 'trap "" TERM HUP; echo $$ >"$DIR/child"; exec sleep 600' & {SLEEPS}"""

    @for_each_command(signal.SIGTERM, signal.SIGHUP)
    def test_signal_ends_descendants_in_other_sessions(self, one, number):
        one.start(self.DETACHES)
        child = one.pid("child")
        one.ends_after(number)
        self.assertFalse(alive(child))
        one.says(f"left running: {child}")
        one.has_run_once_at_no_cost()

    @for_each_command("", "setsid")
    def test_program_behind_a_wrapper_has_time_to_clean_up(self, one, detach):
        worker = f'''trap 'sleep 1.5; echo clean >"$DIR/end"; exit' TERM; {AWAITS_GO}'''
        one.start(f"{detach} sh -c {shlex.quote(worker)}; exit 1")
        one.ends_after(signal.SIGTERM)
        self.assertEqual(one.read("end"), "clean\n")
        self.assertNotIn("left running", one.said())

    @for_each_command("", "trap '' INT;")
    def test_stop_signal_replaces_sigterm(self, one, ignore):
        if one.command.name == "watch":
            return
        one.start(f"trap 'exit 7' INT; {AWAITS_GO}", own="--stop-signal INT", line=ignore + "exec {}")
        one.pid()
        one.process.terminate()
        one.exits_with(0 if one.command.repeats else 7)
        if one.command.name == "shard":
            one.says("status 7")

    @for_each_command(signal.SIGHUP, signal.SIGQUIT)
    def test_handler_that_exits_with_0_has_not_done_the_work(self, one, number):
        one.start(f"ulimit -c 0; trap 'exit 0' HUP QUIT; {AWAITS_GO}")
        one.pid()
        one.process.send_signal(number)
        one.exits_with(0)
        one.has_run_once_at_no_cost()

    @for_each_command()
    def test_signals_that_the_command_survives_stop_no_service_and_finish_no_task(self, one):
        if one.command.name in ("shard", "watch"):  # they do not forward these signals
            return
        one.start(f"trap '' HUP QUIT USR1 USR2; {AWAITS_GO}; sleep {10 + 2 * FACTOR}")  # longer than signal_survival_time
        one.pid()
        for number in (signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1, signal.SIGUSR2):
            one.process.send_signal(number)
        one.go()
        one.exits_with(0)
        if one.command.repeats:  # Status 0 may come from a slow handler, so it does not finish a job or a task.
            one.has_run_once_at_no_cost()
        else:
            self.assertNotRegex(one.said(), "failed|stopped")

    @for_each_command()
    def test_orphans_that_the_tool_adopts_are_reaped(self, one):
        # A child subreaper adopts orphans as PID 1 does, and needs no privileges.
        adopt = "import ctypes, os, sys; ctypes.CDLL(None).prctl(36, ctypes.c_ulong(1)); os.execv(sys.argv[1], sys.argv[1:])"
        one.start(SLEEPS, line='(until [ -e "$DIR/go" ]; do sleep 0.05; done; sleep 0.1 & echo $! >"$DIR/orphan") & '
                               f"exec {sys.executable} -c '{adopt}' {{}}")
        one.pid()
        one.go()
        orphan = one.pid("orphan")
        wait_until(lambda: not os.path.exists(f"/proc/{orphan}"), "the zombie to be reaped")
        one.ends_after(signal.SIGTERM)

    @for_each_command()
    def test_killed_tool_leaves_nothing_behind(self, one):
        one.start(self.DETACHES)
        child, pid = one.pid("child"), one.pid()
        one.process.kill()
        wait_until(lambda: not alive(child) and not alive(pid), "both to die")

    @for_each_command()
    def test_killed_supervisor_costs_no_attempt(self, one):
        if one.command.name not in ("cron", "queue"):
            return
        one.start('echo $PPID >"$DIR/supervisor"; ' + SLEEPS)
        one.pid()
        os.kill(one.pid("supervisor"), signal.SIGKILL)
        one.exits_with(1)
        one.has_run_once_at_no_cost()
        if one.command.name == "cron":
            self.assertTrue(json.loads(self.succeeds("get", one.path + "-runs"))[0].get("given_back"))


class streams(tool_test):
    def fails_to_write(self, one, fd, reason, **how):
        one.start(f"trap '' PIPE; {BEGIN}; echo text >&{fd} || exit 3", **how)
        if one.command.name == "watch" and fd == 1:  # it prints the event first
            return one.exits_with(1)
        one.blames_the_host(f"standard output {reason}" if fd == 1 else None)

    @for_each_command(1, 2)
    def test_closed(self, one, fd):
        self.fails_to_write(one, fd, "was closed", line=f"exec {{}} {fd}>&-")

    @for_each_command(1, 2)
    def test_full(self, one, fd):
        self.fails_to_write(one, fd, "is full", line=f"exec {{}} {fd}>/dev/full")

    @for_each_command(1, 2)
    def test_reader_gone(self, one, fd):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        self.fails_to_write(one, fd, "was closed", **{"stdout" if fd == 1 else "stderr": writer})

    def stalled_pipe(self):
        reader, writer = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, bytes(4096))
        os.set_blocking(writer, True)
        return writer

    @for_each_command()
    def test_stalled_reader_of_standard_error(self, one):
        one.start(SLEEPS, options=["--verbose"], stderr=self.stalled_pipe())
        one.ends_after(signal.SIGTERM)

    def test_stalled_reader_of_standard_output_does_not_delay_a_signal(self):
        for words in ("elect", "/e", "--events"), ("register", "/r/x"):
            tool = self.start(TOOL, *words, env=self.env, stdout=self.stalled_pipe())
            wait_until(lambda: self.zkr("ls", words[1][:2]).stdout, "its znode")
            tool.send(signal.SIGTERM)
            self.assertIn(tool.wait(), (0, 1, 110))  # it is 1 unless the signal has arrived before the first line

    def test_stalled_reader_of_events_does_not_keep_the_grant(self):
        for name, command in itertools.product(("lock", "elect"), ((), ("--", "sleep", "600"))):
            if name == "lock" and not command:
                continue
            tool = self.start(TOOL, "--session-timeout", "1s", name, "/held", "--events", *command, env=self.env,
                              stdout=self.stalled_pipe())
            self.assertEqual(tool.wait(), 1)
            self.succeeds("lock", "/held", "--try", "--", "true")

    def test_reader_that_stalls_between_two_terms_ends_the_candidate(self):
        reader, writer = os.pipe()
        with open(reader, "rb", 0) as lines, open(writer, "wb") as output:
            fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)  # one unread line makes this pipe unwritable
            tool = self.start(TOOL, "--session-timeout", "2s", "elect", "/held", env=self.env, stdout=output)
            self.assertTrue(any(b"fencing token" in line for line in lines))
            self.assertEqual(self.start(TOOL, "rm", "-r", "/held", env=self.env).wait(), 0)
            self.assertEqual(tool.wait(), 1)

    def test_stalled_reader_of_standard_output_does_not_keep_watch_running(self):
        tool = self.start(TOOL, "watch", "/", env=self.env, stdout=self.stalled_pipe())
        wait_until(lambda: "Total watches:1" in self.four_letters(b"wchs"), "its watch")
        tool.send(signal.SIGTERM)
        self.assertIn(tool.wait(), (0, 1))

    def four_letters(self, word):
        host, port = self.servers.split(":")
        with socket.create_connection((host, int(port))) as server, server.makefile() as reply:
            server.sendall(word)
            return reply.read()

    @for_each_command()
    def test_closed_input(self, one):
        one.start(f"cat && {SLEEPS}", line="exec {} <&-")
        one.ends_after(signal.SIGTERM)


class directories(tool_test):
    @for_each_command(("cwd", "working"), ("tmp", "temporary"))
    def test_removed(self, one, directory):
        name, meaning = directory
        if (one.command.name, name) == ("shard", "tmp"):
            return self.keeps_its_checkpoint(one)
        one.start(f"{AWAITS_GO}; exit 3")
        one.pid()
        shutil.rmtree(one.folder / name)
        one.go()
        one.blames_the_host(f"the {meaning} directory was removed")

    def keeps_its_checkpoint(self, one):
        one.start(f"""trap 'printf 4711 >"$ZKR_CHECKPOINT_FILE"; exit' TERM; {BEGIN}; sleep 600 & wait""")
        one.pid()
        directory, = one.folder.glob("tmp/*")
        one.process.send_signal(signal.SIGSTOP)  # or it would recreate the directory in the middle of the removal
        wait_until(lambda: stopped(one.process.pid), "the tool to stop")
        shutil.rmtree(directory.parent)
        one.process.send_signal(signal.SIGCONT)
        wait_until(directory.exists, "the directory to return")
        one.ends_after(signal.SIGTERM)
        self.assertEqual(self.zkr("shard", one.path, "--", "sh", "-c", 'cat "$ZKR_CHECKPOINT_FILE"').stdout, b"4711")


class programs(tool_test):
    def test_program_that_cannot_be_loaded_costs_no_attempt(self):
        program = self.folder / "program"
        program.write_bytes(Path("/bin/true").read_bytes().replace(b"/ld-", b"/no-", 1))  # its loader is missing
        program.chmod(0o700)
        self.succeeds("queue", "put", "/q", "task")
        for words in (("queue", "work", "/q", "--until-empty", "--attempts", "1"), ("cron", "/c", "@every 1s"),
                      ("shard", "/g", "--count", "1", "--restart")):
            tool = self.start(TOOL, *words, "--", program, env=self.env)
            self.assertEqual(tool.wait(), 127, words)
            self.assertIn("the command could not be started", tool.err())
        job = ("lock", "/l", "--schedule", "@every 1000000h", "--attempts", "1", "--")
        self.assertEqual(self.zkr(*job, program).returncode, 127)
        self.assertEqual(self.succeeds(*job, "printenv", "ZKR_ATTEMPT"), "1\n")
        run = self.zkr("queue", "work", "/q", "--until-empty", "--attempts", "1", "--", "sh", "-c", "exit 127")
        self.assertEqual(run.returncode, 0)
        self.assertIn(b"attempt 1: the command exited with status 127; it becomes a dead letter", run.stderr)
        self.assertEqual(run.stderr.count(b"a dead letter"), 1)


class servers(tool_test):
    @for_each_command()
    def test_none_at_the_start(self, one):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{unused.getsockname()[1]}"
            one.start(SLEEPS, options=["--servers", address, "--timeout", "10m"])
            one.says(f"zkr: no server has answered yet at {address}; still waiting\n")
            one.process.terminate()
            one.exits_with(one.command.before_start)

    @for_each_command()
    def test_none_later(self, one):
        one.start(SLEEPS)
        one.pid()
        wait_until(lambda: len(list(self.folder.glob("*/runs"))) == len(COMMANDS), "the other rows")
        self.server.process.kill()
        one.says(f"zkr: the connection was lost, and no server answers at {self.servers}; still waiting\n")

    def test_wait_for_a_second_server_is_not_called_an_outage(self):
        with socket.socket() as second, socket.socket() as third:
            for unused in (second, third):
                unused.bind(("127.0.0.1", 0))
            ports = [self.servers.split(":")[1], second.getsockname()[1], third.getsockname()[1]]
            self.env["ZKR_SERVERS"] = ",".join(f"localhost:{port}" for port in ports)
            screen, terminal = os.openpty()  # there, the tool explains a wait after 1 s
            self.addCleanup(os.close, screen)
            os.set_blocking(screen, False)
            with open(terminal, "wb") as errors:
                leader = self.start("sh", "-c", f'exec "$@" 2>{os.ttyname(errors.fileno())}', "sh", TOOL, "--session-timeout", "4s",
                                    "elect", "/e", "--restart", "--events", "--", "sleep", "600", env=self.env)
                wait_until(lambda: leader.events("granted"), "the first term")
                leader.send(signal.SIGSTOP)
                wait_until(lambda: not self.zkr("ls", "/e").stdout, "the session to expire")
                leader.send(signal.SIGCONT)
                wait_until(lambda: len(leader.events("granted")) == 2, "the second term")
                self.assertIn(f"zkr: {self.servers}: the server has created a new session; waiting up to half the session timeout "
                              "for a second server to confirm it", os.read(screen, 65536).decode())

    @for_each_command()
    def test_denied(self, one):
        self.zkr("create", os.path.dirname(one.path))
        self.zkr("acl", "set", "--recursive", os.path.dirname(one.path), "world:anyone:a")
        one.start(SLEEPS)
        one.exits_with(1)
        self.assertRegex(one.said(), "no_auth")

    def test_worker_that_may_not_store_a_failure_says_so_and_exits(self):
        self.succeeds("queue", "put", "/q", "task")
        self.succeeds("acl", "set", "/q/later", "world:anyone:r")
        run = self.zkr("queue", "work", "/q", "--until-empty", "--", "false")
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stderr.decode(), r"warning: .*no_auth(?s:.*)lacks the permission to store that result")
        self.assertNotIn(b"will be retried", run.stderr)

    def test_denied_watch_is_reported_once(self):
        self.succeeds("create", "/a", "--acl", "world:anyone:a")
        self.fails(1, "no_auth", "watch", "/a", "--tree")

    def test_other_children_of_a_lock_cause_no_warning(self):
        self.succeeds("create", "-p", "/jobs/nightly")
        self.succeeds("lock", "/jobs", "true")

    def test_terminal_shows_what_a_command_waits_for(self):
        self.succeeds("create", "-p", f"/lock0/x/{'0' * 32}__lock__0000000000")
        one = trial(self, COMMANDS[0], 0)
        self.addCleanup(one.end)
        one.start_on_terminal(SLEEPS)
        one.says("zkr: waiting for the lock on /lock0/x")


class other_processes(tool_test):
    """The command of --check, and the editor."""

    def detaching(self, rest):
        file = self.folder / "child"
        script = f"setsid sh -c 'echo $$ >{file}; exec sleep 600' >/dev/null 2>&1 & until [ -s {file} ]; do sleep 0.02; done; {rest}"
        return script, lambda: int(wait_until(lambda: file.exists() and file.read_text(), "the child"))

    def edit(self, editor):
        self.zkr("create", "/a", "one")
        return self.start(TOOL, "edit", "/a", env=self.env | {"VISUAL": editor, "TMPDIR": str(self.folder)})

    def test_check_leaves_nothing_behind(self):
        script, child = self.detaching("true")
        leader = self.elect("/e", "--check", script, "--check-interval", "1h", "--check-timeout", "1h", session_ms=60000)
        wait_until(lambda: " leads" in leader.out(), "the election")
        self.assertFalse(alive(child()))
        self.assertNotIn("left running", leader.err())

    def test_editor_ends_with_the_tool(self):
        for number, status in (signal.SIGTERM, 1), (signal.SIGKILL, -signal.SIGKILL):
            script, child = self.detaching("exec sleep 600 #")
            tool = self.edit(script)
            pid = child()
            tool.send(number)
            self.assertEqual(tool.wait(), status)
            wait_until(lambda: not alive(pid), "the editor's child to die")
            (self.folder / "child").unlink()

    def test_editor_may_leave_a_process_when_it_exits_by_itself(self):
        script, child = self.detaching("echo two >")
        self.assertEqual(self.edit(script).wait(), 0)
        self.assertTrue(alive(child()))
        os.kill(child(), signal.SIGKILL)
        self.assertEqual(self.succeeds("get", "/a"), "two")

    def test_editor_has_the_terminal_and_gives_it_back(self):
        self.succeeds("create", "/a", "one")
        one = trial(self, row("edit", "edit"), 0)
        self.addCleanup(one.end)
        self.env["VISUAL"] = "trap '' TTIN; head -n 1 >"
        one.start_on_terminal("/a", line='{} && read line && echo "<$line>"')
        os.write(one.screen, b"two\nthree\n")
        one.says("<three>")
        self.assertEqual(self.succeeds("get", "/a"), "two")

    def edit_on_terminal(self, editor, **more):
        self.succeeds("create", "/a", "one")
        (self.folder / "editor").write_text(editor)
        self.env["VISUAL"] = f"sh {self.folder}/editor"
        one = trial(self, row("edit", "edit"), 0)
        self.addCleanup(one.end)
        one.start_on_terminal("/a", **more)
        return one

    def test_editor_may_handle_ctrl_c(self):
        one = self.edit_on_terminal("""trap 'echo two >"$1"; exit 0' INT; echo "<ready>"; while :; do sleep 0.05; done""")
        one.says("<ready>")
        os.write(one.screen, b"\x03")
        one.exits_with(0)
        self.assertEqual(self.succeeds("get", "/a"), "two")

    def test_ctrl_c_that_kills_the_editor_ends_edit(self):
        one = self.edit_on_terminal(f'echo "$1" >{self.folder}/name; echo "<ready>"; read line')
        one.says("<ready>")
        os.write(one.screen, b"\x03")
        one.exits_with(-signal.SIGINT)
        self.assertFalse(os.path.exists((self.folder / "name").read_text().strip()))

    def test_editor_gets_the_terminal_under_a_lock(self):
        one = self.edit_on_terminal('head -n 1 >"$1"', line=f"set -m; {ZKR} lock /l -- {{}}; exit $?")
        os.write(one.screen, b"two\n")
        one.exits_with(0)
        self.assertEqual(self.succeeds("get", "/a"), "two")

    def test_ctrl_c_ends_edit_while_it_connects(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            one = self.edit_on_terminal("", options=["--servers", f"127.0.0.1:{unused.getsockname()[1]}", "--timeout", "10m"])
            one.says("still waiting")
            os.write(one.screen, b"\x03")
            one.exits_with(-signal.SIGINT)


class changes(tool_test):
    def test_too_few_file_descriptors_are_an_error(self):
        for limit in range(5, 32):
            for words in (["ls", "/"], ["lock", "/few", "--", "true"]):
                run = subprocess.run(["sh", "-c", f'ulimit -n {limit}; exec "$@"', "sh", ZKR, "--timeout", "300ms", *words],
                                     env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
                self.assertGreaterEqual(run.returncode, 0, (limit, words, run.stderr))
                self.assertTrue(run.returncode == 0 or run.stderr, (limit, words))

    def test_change_is_reported_if_its_result_cannot_be_printed(self):
        saved = self.folder / "saved"
        self.succeeds("create", "/s")
        self.zkr("export", "/s", "-o", saved)
        with open("/dev/full", "wb") as full:
            for says, *words in [("/a was created", "create", "/a"), ("/a was written", "set", "/a", "x"),
                                 ("tasks 1 to 2 were added", "queue", "put", "/q", "a", "b"),
                                 ("retried 0 dead letters", "queue", "retry", "/q", "--all"),
                                 ("generation 1 of /c is the current one", "config", "set", "/c", "a=1"),
                                 ("created 1 nodes", "cp", "/a", "/b"), ("moved 1 nodes", "mv", "/b", "/d"),
                                 ("created 1 nodes", "mirror", "/a", "/e"),
                                 ("created 1 nodes", "import", saved, "--under", "/d"),
                                 (f"the servers' files were created in {self.folder}", "ensemble", "init", "--dir", self.folder)]:
                tool = self.start(TOOL, *words, env=self.env, stdout=full)
                self.assertEqual(tool.wait(), 1, words)
                self.assertIn(f"zkr: {says}, but", tool.err())

    def test_lease_at_risk_costs_no_attempt(self):
        self.succeeds("queue", "put", "/q", "task")
        script = (f"[ -e {self.folder}/ran ] && exit; echo $$ >{self.folder}/ran; "
                  f"kill -STOP {self.server.pid}; exec sleep 600")
        worker = self.elect("work", "/q", "--until-empty", "--attempts", "1", "--", "sh", "-c", script, verb="queue",
                            session_ms=4000 * FACTOR)
        ran = self.folder / "ran"
        wait_until(lambda: ran.exists() and ran.read_text() and not alive(int(ran.read_text())), "the command to be terminated")
        self.server.send(signal.SIGCONT)
        self.assertEqual(worker.wait(), 0)
        dead = json.loads(self.succeeds("queue", "status", "/q", "--json"))["dead"]
        # On a busy machine the lease can run out before the worker has stored the result, and the worker has to say that.
        self.assertIn("the attempt may count as failed" if dead else "about to be lost", worker.err())


if __name__ == "__main__":
    unittest.main()
