#!/usr/bin/env python3
"""Tests that `zkr lock`, `elect` and `register` terminate all descendants of their command, and no other process.

Usage: process_tree_test.py ZKR [CLASS...]"""

import contextlib
import fcntl
import json
import os
import shutil
import signal
import sys
import unittest
from pathlib import Path

from node_requests import delete_unasked
from tool import FACTOR, LONG_SESSION_MS, SESSION_MS, TOOL, alive, boot_ns, tool_test, wait_until

# Each worker leaves the command's process group in another way. All of them ignore SIGTERM.
WORKERS = ("timeout", "setsid", "nohup", "double_fork", "job_control", "stopped")
ESCAPING = """
timeout 1h sh worker timeout &
setsid sh worker setsid &
nohup setsid sh worker nohup >/dev/null 2>&1 &
(setsid sh -c 'sh worker double_fork &' &)
bash -c 'set -m; sh worker job_control & wait' 2>/dev/null &
setsid sh worker stopped &
"""

# The PID and the session of this process change as fast as it can fork. It gives up when the test's directory is gone.
HOPPER = """
import os, signal
signal.signal(signal.SIGTERM, signal.SIG_IGN)
with open("hopper.pid", "w") as file:
    print(os.getpid(), file=file)
while os.path.exists("worker"):
    if os.fork():
        os._exit(0)
    os.setsid()
"""

# Prints who sends each SIGTERM, until SIGUSR1 arrives.
COUNTER = """
import os, signal
wanted = {signal.SIGTERM, signal.SIGUSR1}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print(os.getpid(), flush=True)
while (info := signal.sigwaitinfo(wanted)).si_signo == signal.SIGTERM:
    print("SIGTERM from", "the parent" if info.si_pid == os.getppid() else "another process", flush=True)
"""


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text("ascii").rsplit(")", 1)[1].split()[1])


def kill_through(handle):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(handle, signal.SIGKILL)
    os.close(handle)


class tree_test(tool_test):
    """The command takes a flock(2) on the file `busy`, and all of its descendants inherit it. So the file is locked
    exactly as long as one of them is alive."""

    verb = "lock"
    tool = (TOOL,)

    def setUp(self):
        super().setUp()
        (self.folder / "worker").write_text("trap '' TERM; echo $$ >$1.pid; exec sleep 600\n", "ascii")
        (self.folder / "hopper.py").write_text(HOPPER, "ascii")
        os.mkfifo(self.folder / "finish")

    def pid_of(self, name):
        """Waits for the file NAME.pid."""
        file = self.folder / f"{name}.pid"
        return int(wait_until(lambda: file.exists() and file.read_text("ascii"), name))

    def adopt(self, name):
        """The same, and kills the process after the test if the tool has not."""
        pid = self.pid_of(name)
        self.addCleanup(kill_through, os.pidfd_open(pid))
        return pid

    def run_script(self, script, *options, session_ms=LONG_SESSION_MS, status=0):
        """Runs the script under the tool. The command then waits for `finish()`, and exits with `status`."""
        whole = f"cd {self.folder}; exec 9>busy; flock 9\n{script}\necho $$ >command.pid; read line <finish; exit {status}"
        holder = self.start(*self.tool, "--session-timeout", f"{session_ms}ms", self.verb, "/j/x", *options,
                            "--", "sh", "-c", whole, env=self.env)
        self.command = self.adopt("command")
        return holder

    def run_workers(self, *options, **more):
        holder = self.run_script(ESCAPING, *options, **more)
        self.workers = {name: self.adopt(name) for name in WORKERS}
        os.kill(self.workers["stopped"], signal.SIGSTOP)
        self.assertTrue(self.busy())
        return holder

    def finish(self):
        (self.folder / "finish").write_text("\n", "ascii")

    def busy(self):
        with open(self.folder / "busy", encoding="ascii") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def znodes(self):
        return self.zkr("ls", "/j" if self.verb == "register" else "/j/x").stdout.decode().split()

    def next_holder(self):
        """Starts a contender whose command fails if a process of the first command is still alive."""
        contender = self.start(TOOL, self.verb, "/j/x", "--", "flock", "-n", str(self.folder / "busy"), "true", env=self.env)
        if self.verb != "register":
            wait_until(lambda: len(self.znodes()) == 2, "the second contender")
        return contender

    def assert_handoff(self, holder, status, action):
        contender = self.next_holder()
        action()
        self.assertEqual(holder.wait(), status, holder.err())
        self.assertEqual(contender.wait(60), 0, "the next holder ran at the same time as the first command")


class registering(tree_test):
    verb = "register"

    def test_command_exits(self):
        status = 3 if self.verb == "lock" else 0  # After status 0, a lock waits for the workers.
        holder = self.run_workers(status=status)
        self.assert_handoff(holder, status, self.finish)
        self.assertRegex(holder.err(), r"^zkr: terminated the processes that the command left running: \d+ \([^\n]*\n$")

    def test_sigterm(self):
        holder = self.run_workers()
        self.assert_handoff(holder, 128 + signal.SIGTERM, lambda: holder.send(signal.SIGTERM))

    def test_sigterm_reaches_other_sessions_when_the_command_has_exited(self):
        holder = self.run_script("setsid sh -c 'trap \"echo $$ >term.pid; exit\" TERM; echo $$ >child.pid; sleep 600 & wait' &")
        child = self.adopt("child")
        holder.send(signal.SIGTERM)
        self.assertEqual((holder.wait(), self.pid_of("term")), (128 + signal.SIGTERM, child))

    def test_descendants_may_finish_after_the_command(self):
        holder = self.run_script("(while kill -0 $$ 2>/dev/null; do sleep 0.01; done; echo whole >out) &")
        self.assert_handoff(holder, 0, self.finish)
        self.assertEqual(((self.folder / "out").read_text("ascii"), holder.err()), ("whole\n", ""))

    def test_tool_killed(self):
        holder = self.run_workers(session_ms=2 * SESSION_MS)
        self.assert_handoff(holder, -signal.SIGKILL, lambda: holder.send(signal.SIGKILL))

    def test_supervisor_killed(self):
        holder = self.run_workers()
        self.assert_handoff(holder, 1, lambda: os.kill(parent_of(self.command), signal.SIGKILL))
        self.assertIn("a supervising process was killed, so the command was terminated", holder.err())

    def test_reaper_killed(self):
        holder = self.run_workers()
        self.assert_handoff(holder, 1, lambda: os.kill(parent_of(parent_of(self.command)), signal.SIGKILL))

    def test_supervisor_killed_while_the_tool_is_stopped(self):
        holder = self.run_workers()
        holder.send(signal.SIGSTOP)
        os.kill(parent_of(self.command), signal.SIGKILL)
        wait_until(lambda: not self.busy(), "all processes to exit")

    def test_processes_that_keep_forking(self):
        holder = self.run_script(f"{sys.executable} hopper.py 2>/dev/null &\n"
                                 "setsid sh -c 'trap \"\" TERM; echo $$ >breeder.pid; "
                                 "while [ -e worker ]; do setsid sleep 1 & sleep 0.01; done' 2>/dev/null &")
        self.pid_of("hopper")
        self.adopt("breeder")
        self.assert_handoff(holder, 0, self.finish)

    def test_ctrl_z_stops_other_sessions_too(self):
        holder = self.run_workers()
        holder.stops_and_goes_on_with(self.workers["double_fork"])


class locking(registering):
    verb = "lock"

    def test_znode_deleted(self):
        holder = self.run_workers(session_ms=3 * SESSION_MS)
        delete_unasked(self.servers, f"/j/x/{self.znodes()[0]}")
        self.assertEqual(holder.wait(), 111)
        self.assertFalse(self.busy())

    def assert_killed_within_the_lease(self, holder):
        wait_until(lambda: not self.busy(), "all processes to exit")
        now = boot_ns()
        self.assertLess(now, max(event.get("valid_until_ns", 0) for event in holder.events()))

    def test_server_stopped(self):
        holder = self.run_workers("--events", "--warn-before", f"{SESSION_MS}ms", session_ms=3 * SESSION_MS)
        self.server.send(signal.SIGSTOP)
        self.assert_killed_within_the_lease(holder)

    def test_tool_and_supervisor_stopped(self):
        holder = self.run_workers("--events", "--warn-before", f"{SESSION_MS}ms", session_ms=3 * SESSION_MS)
        holder.send(signal.SIGSTOP)
        os.kill(parent_of(self.command), signal.SIGSTOP)
        self.assert_killed_within_the_lease(holder)
        holder.send(signal.SIGCONT)
        self.assertEqual(holder.wait(), 111)


class electing(locking):
    verb = "elect"


class leftovers(tree_test):
    def start_setsid(self, *options):
        """COMMAND is setsid. Its job exits with status 7 after `finish()`."""
        job = f"cd {self.folder}; exec 9>busy; flock 9; echo $$ >job.pid; read line <finish; exit 7"
        holder = self.start(TOOL, "lock", "/j/x", *options, "--", "env", "setsid", "sh", "-c", job, env=self.env)
        self.adopt("job")
        return holder

    def test_job_of_setsid_runs_to_its_end_under_the_lock(self):
        holder = self.start_setsid("--once-per", "1h")
        contender = self.next_holder()
        self.zkr("lock", "/other", "-c", "setsid sleep 600 &")  # takes as long as the tool waits for leftovers
        self.assertTrue(holder.running() and self.busy(), holder.err())
        self.finish()
        self.assertEqual((holder.wait(), holder.err(), contender.wait()), (7, "", 0))
        self.assertEqual([run["status"] for run in json.loads(self.succeeds("history", "/j/x", "--json"))], [7])

    def test_job_of_setsid_is_terminated(self):
        holder = self.start_setsid()
        self.assert_handoff(holder, 128 + signal.SIGTERM, lambda: holder.send(signal.SIGTERM))

    def test_run_whose_daemon_was_cut_off_is_not_recorded_in_silence(self):
        holder = self.run_script("setsid sleep 600 & echo $! >child.pid", "--once-per", "1h")
        child = self.adopt("child")
        self.finish()
        self.assertEqual(holder.wait(), 0)
        self.assertIn(f"left running: {child} (sleep);", holder.err())
        self.assertIn("warning: this run is recorded as done", holder.err())

    def test_sigterm_reaches_the_job_of_a_nested_lock_once(self):
        (self.folder / "count.py").write_text(COUNTER, "ascii")
        holder = self.start(TOOL, "lock", "/a", "--", TOOL, "lock", "/b", "--", sys.executable, str(self.folder / "count.py"),
                            env=self.env)
        wait_until(lambda: holder.out().endswith("\n"), "the job")
        inner_tool = parent_of(parent_of(parent_of(int(holder.out()))))
        holder.send(signal.SIGTERM)
        wait_until(lambda: holder.out().count("\n") > 1, "SIGTERM")
        os.kill(inner_tool, signal.SIGUSR1)
        self.assertEqual(holder.wait(), 0)
        self.assertEqual(holder.out().splitlines()[1:], ["SIGTERM from the parent"])


class unfinished_work(tree_test):
    """The command exits with status 0 while a child is still working."""

    WORK = "sh -c 'echo $$ >work.pid; until [ -e go ]; do sleep 0.05; done; echo whole >out'"

    def start_work(self, *options, wrapper="", **more):
        holder = self.run_script(f"{wrapper} {self.WORK} &", *options, **more)
        self.adopt("work")
        self.finish()
        wait_until(lambda: not os.path.exists(f"/proc/{self.command}"), "the end of the command")
        return holder

    def statuses(self):
        return [run["status"] for run in json.loads(self.succeeds("history", "/j/x", "--json"))]

    def assert_finishes(self, holder):
        contender = self.next_holder()
        wait_until(holder.err, "the message")
        self.zkr("elect", "/other", "--", "sh", "-c", "sleep 600 &")  # takes as long as the tool waits for other leftovers
        self.assertTrue(self.busy() and contender.running())
        (self.folder / "go").touch()
        self.assertEqual((contender.wait(), (self.folder / "out").read_text("ascii")), (0, "whole\n"))
        self.assertRegex(holder.err(), r"^zkr: the command has exited; keeping the lock on /j/x until .*, such as \d+ \(\w+\)\n(.*were given up.*\n)?$")

    def test_lock_is_kept_until_the_work_has_finished(self):
        holder = self.start_work()
        self.assert_finishes(holder)
        self.assertEqual(holder.wait(), 0)

    def test_cron_waits_for_work_in_another_process_group(self):
        self.verb = "cron"
        holder = self.start_work("@every 1h", "--start-within", "2h", wrapper="timeout 600")
        self.verb = "lock"
        self.assert_finishes(holder)

    def test_lock_is_kept_for_work_whose_session_leader_has_exited(self):
        """`su -c` starts its command in this way."""
        holder = self.start_work(wrapper="""setsid -w sh -c '"$@" &' -""")
        self.assert_finishes(holder)
        self.assertEqual(holder.wait(), 0)

    def test_daemon_that_has_forked_twice_does_not_keep_the_lock(self):
        for errors, self.tool in (("2>/dev/null", (TOOL,)), ("2<>/dev/null", ("sh", "-c", 'exec "$@" 2>/dev/null', "-", TOOL))):
            run = self.start(*self.tool, "lock", "/j/x", "-c", f"setsid -w sh -c 'sleep 600 {errors} &'", env=self.env)
            self.assertEqual(run.wait(), 0)

    def test_work_that_outlasts_a_period_fails_the_run(self):
        for self.verb, options in (("lock", ["--once-per", "1s"]), ("lock", ["--schedule", "@every 1s"]), ("cron", ["@every 1s"])):
            self.zkr("rm", "-r", "/j")
            holder = self.start(TOOL, self.verb, "/j/x", *options, "--", "sh", "-c", "sleep 600 & echo ran", env=self.env)
            if self.verb == "cron":
                wait_until(lambda: holder.out().count("ran") > 1, "the next firing")
            else:
                self.assertEqual(holder.wait(), 128 + signal.SIGTERM)
            self.assertRegex(holder.err(), r"left running: \d+ \(sleep\)")
            self.assertIn(128 + signal.SIGTERM, self.statuses())

    def test_signal_fails_the_run(self):
        holder = self.start_work()
        self.assert_handoff(holder, 128 + signal.SIGTERM, lambda: holder.send(signal.SIGTERM))

    def test_break_fails_the_run(self):
        holder = self.start_work("--once-per", "1h", session_ms=3 * SESSION_MS)
        self.assertEqual(self.zkr("break", "/j/x").returncode, 0)
        self.assertEqual(holder.wait(), 111)
        self.assertFalse(self.busy())
        self.assertNotIn(0, self.statuses())

    def test_time_limit_fails_the_run(self):
        holder = self.start_work("--once-per", "1h", "--time-limit", f"{3 * FACTOR}s", session_ms=3 * SESSION_MS)
        self.assertEqual(holder.wait(), 124)
        self.assertFalse(self.busy())

    def test_failed_command_does_not_wait_for_its_helper(self):
        self.assertEqual(self.start_work(status=3).wait(), 3)
        self.assertFalse(self.busy())

    def test_sidecar_does_not_keep_the_leadership(self):
        self.verb = "elect"
        self.assertEqual(self.start_work().wait(), 0)
        self.assertFalse(self.busy())

    def test_sidecar_of_a_crashed_primary_does_not_delay_the_failover(self):
        self.verb = "elect"
        holder = self.run_script(f"{self.WORK} &")
        self.adopt("work")
        self.assert_handoff(holder, 128 + signal.SIGKILL, lambda: os.kill(self.command, signal.SIGKILL))

    def test_daemon_does_not_keep_the_lock(self):
        self.assertEqual(self.start_work(wrapper="setsid").wait(), 0)
        self.assertFalse(self.busy())


class bystanders(tree_test):
    def test_children_that_the_tool_inherits_are_not_signalled(self):
        self.tool = ("sh", "-c", f'cd {self.folder}; sleep 600 & echo $! >inherited.pid; exec "$@"', "sh", os.path.abspath(TOOL))
        holder = self.run_workers()
        inherited = self.adopt("inherited")
        self.assertEqual(parent_of(inherited), holder.pid)
        os.kill(parent_of(self.command), signal.SIGKILL)
        self.assertEqual(holder.wait(), 1)
        self.assertFalse(self.busy())
        self.assertTrue(alive(inherited))

    def test_other_signals_go_to_the_process_group_only(self):
        holder = self.run_script("setsid sh worker detached &\ntrap 'echo $$ >hangup.pid; read line <finish' HUP")
        detached = self.adopt("detached")
        holder.send(signal.SIGHUP)
        self.pid_of("hangup")
        holder.stops_and_goes_on_with(detached)  # so it has handled any earlier signal
        self.assertTrue(alive(detached))


@unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "only root can start a process as another user")
class survivors(tree_test):
    """The tool may not signal processes of other users, as if its command had used sudo."""

    tool = ("setpriv", "--bounding-set=-kill", "--inh-caps=-kill", TOOL)
    as_other_user = "setpriv --reuid=65534 sleep 600"

    def run_survivor(self, *options, prefix="setsid ", suffix="& echo $! >survivor.pid", **more):
        holder = self.run_script(f"{prefix}{self.as_other_user} {suffix}", *options, **more)
        self.survivor = self.adopt("survivor")
        wait_until(lambda: Path(f"/proc/{self.survivor}/comm").read_text("ascii") == "sleep\n", "the change of user")
        return holder

    def assert_reported(self, holder, consequence):
        wait_until(lambda: consequence in holder.err(), consequence)
        self.assertIn(f"cannot kill all processes of the command: {self.survivor} (sleep);", holder.err())
        self.assertTrue(holder.running())

    def test_lock_is_kept_until_the_survivor_exits(self):
        holder = self.run_survivor("--events", session_ms=3 * SESSION_MS)
        contender = self.next_holder()
        self.finish()
        self.assert_reported(holder, "keeping the lock on /j/x until these processes exit")
        renewals = len(holder.events("renewed"))
        wait_until(lambda: len(holder.events("renewed")) > renewals, "a renewal")
        self.assertTrue(contender.running())
        os.kill(self.survivor, signal.SIGKILL)
        self.assertEqual((holder.wait(), contender.wait()), (0, 0))

    def test_registration_is_kept_too(self):
        self.verb = "register"
        holder = self.run_survivor()
        self.finish()
        self.assert_reported(holder, "keeping the registration of /j/x")
        self.assertEqual(self.znodes(), ["x"])

    def test_sigterm_stops_the_wait_without_a_release(self):
        holder = self.run_survivor()
        self.finish()
        self.assert_reported(holder, "keeping the lock")
        holder.send(signal.SIGTERM)
        self.assertEqual(holder.wait(), 1)
        self.assertIn("not releasing the lock on /j/x", holder.err())
        self.assertEqual(len(self.znodes()), 1)

    def test_loss_after_a_successful_command_is_no_success(self):
        holder = self.run_survivor(session_ms=3 * SESSION_MS)
        self.finish()
        self.assert_reported(holder, "keeping the lock")
        delete_unasked(self.servers, f"/j/x/{self.znodes()[0]}")
        self.assert_reported(holder, "may run at the same time as the next holder")
        os.kill(self.survivor, signal.SIGKILL)
        self.assertEqual(holder.wait(), 111)

    def test_command_that_cannot_be_killed_is_not_restarted(self):
        holder = self.run_survivor("--events", "--restart", prefix="echo $$ | tee command.pid >survivor.pid; exec ", suffix="",
                                   session_ms=3 * SESSION_MS)
        delete_unasked(self.servers, f"/j/x/{self.znodes()[0]}")
        self.assert_reported(holder, "may run at the same time as the next holder")
        self.assertEqual((len(holder.events("granted")), self.znodes()), (1, []))

    def test_check_that_cannot_be_killed_fails(self):
        hangs = self.folder / "hangs"
        check = f"[ ! -e {hangs} ] || {{ echo $$ >{self.folder}/survivor.pid; exec {self.as_other_user}; }}"
        options = ("--session-timeout", "60s", "elect", "/e", "--session-file", self.folder / "session")
        leader = self.start(*self.tool, *options, "--check", check, "--check-timeout", f"{FACTOR}s", "--check-interval", "50ms",
                            "--check-failures", "3", "--", "sh", "-c", f"touch {hangs}; exec sleep 600", env=self.env)
        wait_until(lambda: "cannot kill" in leader.err(), "the check to survive")
        survivor = self.adopt("survivor")
        self.assertEqual(leader.wait(), 111)
        self.assertIn("because the health check failed", leader.err())
        self.assertTrue(alive(survivor))
        self.succeeds(*options, "--", "true")

    def test_survivor_of_a_killed_supervisor(self):
        holder = self.run_survivor()
        self.assert_handoff(holder, 1, lambda: self.kill_supervisor_then_survivor(holder))

    def kill_supervisor_then_survivor(self, holder):
        os.kill(parent_of(self.command), signal.SIGKILL)
        self.assert_reported(holder, "keeping the lock")
        os.kill(self.survivor, signal.SIGKILL)

    def test_both_supervising_processes_killed(self):
        holder = self.run_survivor()
        supervisor = parent_of(self.command)
        reaper = parent_of(supervisor)
        os.kill(supervisor, signal.SIGKILL)
        os.kill(reaper, signal.SIGKILL)
        self.assertEqual(holder.wait(), 1)
        self.assertIn("may still be running; not releasing the lock on /j/x", holder.err())
        self.assertEqual(len(self.znodes()), 1)


if __name__ == "__main__":
    unittest.main()
