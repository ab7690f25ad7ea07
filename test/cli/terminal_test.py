#!/usr/bin/env python3
"""Tests of `zkr` under an interactive shell in a terminal. Usage: terminal_test.py ZKR"""

import contextlib
import fcntl
import itertools
import os
import pty
import select
import signal
import struct
import sys
import termios
import time
import unittest

from tool import FACTOR, TOOL, alive, stopped, tool_test, wait_until

# Like openssl, it catches the signals with which a process asks for the terminal, and gives up if it gets one.
PROMPT = """
import getpass, os, signal, sys
for number in signal.SIGTTIN, signal.SIGTTOU:
    signal.signal(number, lambda *_: os._exit(1))
if sys.argv[1:]:
    input()
print(f"<{len(getpass.getpass())}>", file=sys.stderr)
"""


class terminal(tool_test):
    """A bash with job control. What was typed is echoed; so scripts write what is waited for in two halves."""

    def setUp(self):
        super().setUp()
        self.seen = b""
        self.shell, self.screen = pty.fork()
        if self.shell == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # who was started in the background has it ignored
            os.environ |= self.env | {"Z": TOOL, "PS1": "$ ", "TERM": "dumb", "HISTFILE": "/dev/null"}
            os.execvp("bash", ["bash", "--norc", "--noprofile", "-i"])
        self.addCleanup(self.end)
        fcntl.ioctl(self.screen, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 500, 0, 0))
        self.shows("$ ")

    def end(self):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.shell, signal.SIGHUP)
        os.close(self.screen)
        os.waitpid(self.shell, 0)

    def type(self, text):
        os.write(self.screen, text.encode())

    def shows(self, text, again=""):
        """Waits for it, typing `again` after each silent second; returns what came before."""
        deadline = time.monotonic() + 30 * FACTOR
        while text.encode() not in self.seen:
            if time.monotonic() > deadline:
                raise AssertionError(f"waited for {text!r}, and saw {self.seen.decode(errors='replace')!r}")
            if select.select([self.screen], [], [], 1)[0]:
                self.seen += os.read(self.screen, 4096)
            else:
                self.type(again)
        before, _, self.seen = self.seen.partition(text.encode())
        return before.decode()

    def test_command_reads_what_is_typed(self):
        self.type("$Z lock /j -- sh -c 'echo re\"\"ady; read x; echo \"<$x>\"'\n")
        self.shows("ready")
        self.type("hello\n")
        self.shows("<hello>")

    def test_command_reads_through_every_wrapper_in_every_position(self):
        wrappers = "", "timeout --foreground 600", "$Z lock /inner --", "$Z lock /inner -- timeout --foreground 600"
        positions = "{}", "{} | cat", 'v=$({}); echo "$v"', "sh -c 'exec \"$@\"' sh {}"
        for number, (wrapper, position) in enumerate(itertools.product(wrappers, positions)):
            reader = "sh -c 'echo re\"\"ady >&2; read x; echo \"<$x>\"'"
            self.type(position.format(f"$Z lock /j -- {wrapper} {reader}") + "\n")
            self.shows("ready")
            self.type(f"line{number}\n")
            self.shows(f"<line{number}>")
            self.shows("$ ")

    def test_late_request_for_the_terminal_does_not_suspend_the_job(self):
        self.type("$Z lock /j -- sh -c 'echo re\"\"ady; read x; kill -TTIN $$; echo \"<$x>\"'\n")
        self.shows("ready")
        self.type("hello\n")
        self.shows("<hello>")

    def test_nested_tools_in_the_foreground_never_stop_their_groups(self):
        """Such a stop could come after the outer tool has lent the terminal. The script between the tools reports it."""
        between = "sh -c 'trap \"echo sto\"\"pped\" TTIN; \"$@\"; exit' sh"
        for depth, start in itertools.product((1, 2, 3), ("", "trap : TTOU; stty sane;")):
            nested = " ".join(f"{between} $Z lock /inner{level} --" for level in range(depth))
            self.type(f"$Z lock /j -- {nested} sh -c '{start} echo re\"\"ady; read x; echo \"<$x>\"'\n")
            self.shows("ready")
            self.type("hello\n")
            self.assertNotIn("stopped", self.shows("<hello>") + self.shows("$ "))

    def test_nested_tools_stop_if_the_command_reads_in_the_background(self):
        nested = " ".join(f"$Z --session-timeout 60s lock /{name} --" for name in "abc")
        self.type(f"{nested} sh -c 'echo re\"\"ady$$.; read x; echo \"<$x>\"'\n")
        self.has_the_terminal()
        self.type("\x1a")
        self.shows("Stopped", again="\x1a")
        self.type("bg; wait %%; echo =$?\n")
        self.shows(f"={128 + signal.SIGTTIN}")
        self.type("echo ba\"\"ck; fg\n")
        self.shows("back")
        self.type("hello\n")
        self.shows("<hello>")

    def test_password_is_asked_for(self):
        """As sudo does: on /dev/tty, without an echo, and behind a pipe, too."""
        self.type("$Z lock /j -- sh -c 'stty -echo </dev/tty; echo re\"\"ady; read x </dev/tty; stty echo </dev/tty; echo \"<$x>\"'"
                  " | cat\n")
        self.shows("ready")
        self.type("secret\n")
        self.assertNotIn("secret", self.shows("<secret>"))

    def script(self, name, text):
        (self.folder / name).write_text(text)
        return f"sh {self.folder / name}"

    def prompt(self):
        (self.folder / "prompt.py").write_text(PROMPT)
        return f"{sys.executable} {self.folder / 'prompt.py'}"

    def test_password_does_not_reach_the_shell(self):
        for line in "{}", "{} </dev/null >/dev/null", "$Z lock /inner -- {}":
            self.type(f"$Z lock /j -- {line.format(self.prompt())}; echo =$?\n")
            self.shows("Password:")
            self.type("hunter2\n")
            self.assertNotIn("hunter2", self.shows("<7>") + self.shows("=0"))

    def test_prompt_behind_a_pipe_keeps_the_terminal(self):
        self.type(f"$Z lock /j -- yes | {self.prompt()} after-a-line\n")
        self.shows("Password:")
        self.type("hunter2\n")
        self.assertNotIn("hunter2", self.shows("<7>"))

    def test_interrupt_does_not_record_a_job_as_done(self):
        job = self.script("job", "trap 'exit 0' INT TERM; echo ready; while :; do sleep 0.05; done")
        self.type(f"$Z lock /j --once-per 24h -- {job}\n")
        self.shows("ready")
        self.type("\x03")
        self.shows("$ ")
        self.assertEqual(self.succeeds("lock", "/j", "--once-per", "24h", "--", "echo", "again"), "again\n")

    def test_interrupt_reaches_the_calling_script_if_the_command_catches_it(self):
        job = self.script("job", "trap 'exit 1' INT TERM; echo ready; while :; do sleep 0.05; done")
        self.type(self.script("loop", f"trap 'echo interrupted; exit' INT; for n in 1 2; do $Z lock /j -- {job}; done") + "\n")
        self.shows("ready")
        self.type("\x03")
        self.assertNotIn("ready", self.shows("interrupted"))

    def test_interrupt_reaches_a_script_whose_lock_runs_in_the_background(self):
        job = self.script("job", "echo ready; exec sleep 600")
        self.type(self.script("all", f"trap 'kill $!; wait; echo interrupted; exit' INT; $Z lock /j -- {job} & wait") + "\n")
        self.shows("ready")
        self.type("\x03")
        self.shows("interrupted")

    def test_interrupt_ends_the_wait_for_background_processes(self):
        self.type("$Z lock /j -- sh -c 'sleep 600 &'\n")
        self.shows("keeping the lock")
        self.type("\x03")
        self.shows("$ ")
        self.type("echo =$?\n")
        self.shows("=130")

    def test_interrupt_reaches_the_job_of_setsid(self):
        job = self.script("job", "trap 'echo caught; exit' INT; echo ready; while :; do sleep 0.05; done")
        self.type(f"$Z lock /j -- setsid {job}\n")
        self.shows("ready")
        self.type("\x03")
        self.shows("caught", again="\x03")

    def test_child_has_time_to_clean_up_after_an_interrupt(self):
        child = self.script("child", "trap '' TERM; trap 'sleep 2; echo clean; exit' INT; echo ready; while :; do sleep 0.05; done")
        parent = "import os, signal, sys; signal.signal(2, signal.SIG_DFL); os.spawnvp(os.P_WAIT, \"sh\", sys.argv[1:])"
        self.type(f"$Z lock /j -- {sys.executable} -c '{parent}' {child}\n")
        self.shows("ready")
        self.type("\x03")
        self.shows("clean")

    def asker(self):
        """Reads from the terminal, prints the answer, and asks again once the file `go` exists."""
        return self.script("asker", f"""echo first? >&2; read x </dev/tty; echo "$x"; echo $$ >{self.folder}/pid
                                        until [ -e {self.folder}/go ]; do sleep 0.05; done
                                        echo second? >&2; read x </dev/tty; echo "$x" """)

    def test_command_and_pager_take_turns_at_the_terminal(self):
        """A pager configures the terminal, which raises SIGTTOU, and reads from it, which raises SIGTTIN."""
        for wrapper, setup in itertools.product(("", "timeout --foreground 600", "$Z lock /inner --"), ("", "stty echo </dev/tty")):
            (self.folder / "go").unlink(missing_ok=True)
            pager = self.script("pager", f"""read line; {setup}
                                             echo more?; read key </dev/tty; touch {self.folder}/go
                                             read next; read last </dev/tty; echo "<$line $key $next $last>" """)
            self.type(f"$Z lock /j -- {wrapper} {self.asker()} | {pager}; echo =$?\n")
            for prompt, answer in ("first?", "a\n"), ("more?", "b\n"), ("second?", "c\nd\n"):
                self.assertNotIn("Stopped", self.shows(prompt))
                self.type(answer)
            self.assertNotIn("Stopped", self.shows("<a b c d>") + self.shows("=0"))

    def test_script_that_reads_beside_the_tool_does_not_cost_the_lock(self):
        """The kernel stops the script, so the user has to type fg. Until then, the tool has to renew its lease."""
        script = self.script("outer", f"""$Z --session-timeout {2 * FACTOR}s lock /j -- {self.asker()} &
                                          until [ -e {self.folder}/pid ]; do sleep 0.05; done
                                          read x; echo "<$x>"; touch {self.folder}/go; wait $!; echo =$?""")
        self.type(script + "\n")
        self.shows("first?")
        self.type("a\n")
        wait_until((self.folder / "pid").exists, "the answer")
        self.fails(110, "timed out", "lock", "/j", "--wait", f"{3 * FACTOR}s", "true")
        self.type("fg\nb\n")
        self.shows("second?")
        self.type("c\nd\n")
        self.shows("=0")

    def test_two_tools_of_one_script_both_read(self):
        (self.folder / "go").touch()
        script = self.script("outer", f"""$Z lock /a -- sh -c 'read x </dev/tty; touch {self.folder}/read
                                                               until [ -e {self.folder}/pid ]; do sleep 0.05; done' &
                                          until [ -e {self.folder}/read ]; do sleep 0.05; done
                                          $Z lock /b -- sh -c 'read x; echo "<$x>"; touch {self.folder}/pid'; wait; echo =$?""")
        self.type(script + "\na\nb\n")
        self.assertNotIn("Stopped", self.shows("<b>") + self.shows("=0"))

    def test_pager_in_the_background_does_not_stop_the_tool_and_continues_after_fg(self):
        command = self.script("command", f"trap 'touch {self.folder}/signalled' USR1; echo up; while :; do sleep 0.05; done")
        for starter, setup in itertools.product(("lock /j", "shard /s --count 1"), ("", "stty echo </dev/tty")):
            pid = self.folder / "pager.pid"
            pid.unlink(missing_ok=True)
            pager = self.script("pager", f"""read line; echo $$ >{pid}.new; mv {pid}.new {pid}; {setup}
                                             read key </dev/tty; echo "<$key>" """)
            self.type(f"$Z {starter} -- {command} | {pager} &\n")
            wait_until(lambda: pid.exists() and stopped(int(pid.read_text())), "the stop of the pager")
            tool = os.getpgid(int(pid.read_text()))
            os.kill(tool, signal.SIGUSR1)
            wait_until((self.folder / "signalled").exists, "that the tool forwards the signal")
            (self.folder / "signalled").unlink()
            self.type("fg\nkey\n")
            self.shows("<key>")
            self.type("\x03")
            wait_until(lambda: not alive(tool), "the end of the tool")

    def test_command_has_a_process_group_of_its_own(self):
        """In the tool's group, it would get signals twice, bypass --stop-signal, and kill its caller with `kill 0`."""
        counter = self.script("counter", """trap 'echo "<INT>"' INT; trap 'echo "<TERM>"' TERM; trap 'echo "<USR1>"' USR1
                                             trap 'echo "<end>"; exit' USR2; echo "<$$>"; while :; do sleep 0.05; done""")
        for option, act, expected in (("", lambda tool: self.type("\x03"), "<INT>"),
                                      ("--stop-signal USR1", lambda tool: os.killpg(tool, signal.SIGTERM), "<USR1>")):
            self.type(f"$Z lock /j {option} -- {counter} | (trap '' INT TERM; cat)\n")
            self.shows("<")
            command, tool = int(self.shows(">")), os.tcgetpgrp(self.screen)
            self.assertNotEqual(os.getpgid(command), tool)
            act(tool)
            before = self.shows(expected)
            os.kill(tool, signal.SIGUSR2)
            self.assertNotIn("<", before + self.shows("<end>"))
            self.shows("$ ")
        self.type(self.script("outer", """$Z lock /j -- sh -c 'trap "" TERM; kill 0'; echo "<next step>" """) + "\n")
        self.shows("<next step>")

    def test_interrupt_ends_command_and_script(self):
        for script, waits in [("exec sleep 600", lambda: self.shows("ready")), ("read x", self.has_the_terminal)]:
            self.type(f"sh -c '$Z lock /j -- sh -c \"echo re\\\"\\\"ady\\$\\$.; {script}\"; echo af\"\"ter'\n")
            waits()
            self.type("\x03")
            self.assertNotIn("after", self.shows("$ "))
            self.type("echo =$?\n")
            self.shows("=130")
            self.shows("$ ")
        self.assertEqual(self.succeeds("ls", "/j"), "")

    def has_the_terminal(self):
        """Waits until the command, which has printed its process behind `ready`, has it: it leads its group."""
        self.shows("ready")
        command = int(self.shows("."))
        wait_until(lambda: os.tcgetpgrp(self.screen) == command, "that the command reads")

    def test_stop_and_go_on(self):
        self.type("$Z --session-timeout 60s lock /j -- sh -c 'echo re\"\"ady$$.; read x; echo \"<$x>\"'\n")
        self.has_the_terminal()
        self.type("\x1a")
        self.shows("Stopped")
        self.shows("$ ")
        self.type("echo free\n")
        self.shows("\nfree")
        self.type("fg\n")
        self.shows("lock /j")
        self.type("again\n")
        self.shows("<again>")

    def all_sleep(self, pid):
        """Whether a process and its ancestors below the shell sleep. It looks in the order in which they pass signals on."""
        def status():
            with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
                return file.read().rpartition(")")[2].split()

        return pid == self.shell or (self.all_sleep(int(status()[1])) and status()[0] == "S")

    def test_every_wrapper_can_be_suspended_and_resumed(self):
        lock = "$Z --session-timeout 60s lock"
        wrappers = ["timeout --foreground 600", f"{lock} /inner --"]
        if os.geteuid() == 0:
            wrappers += ["/sbin/runuser -u root --", f"{lock} /inner -- /sbin/runuser -u root --"]
        for wrapper in wrappers:
            self.type(f"{lock} /j -- {wrapper} sh -c 'echo re\"\"ady$$.; while read x; do echo \"<$x>\"; done'\n")
            self.shows("ready")
            command = int(self.shows("."))
            for line in "one", "two":
                self.type(f"{line}\n")
                self.shows(f"<{line}>")
                wait_until(lambda: self.all_sleep(command), "that the wrappers have forwarded the last SIGCONT")
                self.type("\x1a")
                self.shows("Stopped", again="\x1a")
                wait_until(lambda: stopped(command), "the stop of the command, which could still read the next line")
                self.shows("$ ")
                self.type("fg\n")
                self.shows("lock /j")
            self.type("last\n")
            self.shows("<last>")
            self.type("\x04")
            self.shows("$ ")

    @unittest.skipUnless(os.geteuid() == 0, "su would ask for a password")
    def test_wrapper_that_has_never_had_the_terminal_is_resumed(self):
        wrappers = "su root", "/sbin/runuser -u root -- sh", "timeout 600 su root"
        for wrapper, resume, _ in itertools.product(wrappers, ("fg", "bg; wait %%"), range(2)):
            self.type(f"$Z --session-timeout 60s lock /j -- {wrapper} -c 'echo re\"\"ady$$.; exec sleep 600' > >(cat)\n")
            self.shows("ready")
            command = int(self.shows("."))
            self.type("\x1a")
            self.shows("Stopped")
            wait_until(lambda: stopped(command), "the stop of the command")
            self.type(f"{resume}; echo =$?\n")
            wait_until(lambda: not stopped(command), "that the command continues")
            os.kill(command, signal.SIGTERM)
            self.shows("=143")

    def test_suspended_command_ends_with_the_lease_of_either_nested_lock(self):
        for outer, inner in ("60s", "2s"), ("2s", "60s"):
            self.type(f"$Z --session-timeout {outer} lock /outer{outer} -- $Z --session-timeout {inner} lock /inner{inner} -- "
                      "sh -c 'echo re\"\"ady$$.; exec sleep 600'\n")
            self.shows("ready")
            command = int(self.shows("."))
            self.type("\x1a")
            self.shows("Stopped")
            wait_until(lambda: not os.path.exists(f"/proc/{command}"), "the end of the command")
            self.type("fg; echo =$?\n")
            self.shows("=111")

    def test_command_in_the_background_reads_nothing(self):
        self.type("$Z lock /j -- sh -c 'read x; echo \"<$x>\"' &\n")
        self.shows("<>")

    def test_window_changes_are_the_commands(self):
        self.type("$Z lock /j -- sh -c 'trap \"stty size </dev/tty\" WINCH; echo re\"\"ady$$.; read x; while :; do sleep 0.05; done'\n")
        self.has_the_terminal()
        fcntl.ioctl(self.screen, termios.TIOCSWINSZ, struct.pack("HHHH", 33, 444, 0, 0))
        self.type("\n")
        self.shows("33 444")
        self.type("\x03")

    def test_killed_command_leaves_no_raw_terminal(self):
        self.type("$Z lock /j -- sh -c 'stty raw -echo; kill -9 $$'; stty -a\n")
        self.assertNotIn("-icanon", self.shows("$ "))


if __name__ == "__main__":
    unittest.main()
