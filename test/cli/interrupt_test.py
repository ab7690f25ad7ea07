#!/usr/bin/env python3
"""Crosses the stop signals with the subcommands that run no COMMAND, in a script on a terminal. Usage: interrupt_test.py ZKR

host_faults_test.py has the other subcommands."""

import contextlib
import itertools
import os
import select
import signal
import unittest

from durable import connection
from faulty_relay import WRITES, bystander, relays
from node_requests import create
from tool import FACTOR, PLAIN, TOOL, tool_test, wait_until

CTRL_C = "Ctrl-C"
# These are interrupted at their first write. {0} is a tree, and {1} has a lock.
CHANGING = ("cp {0} {0}-new", "mv {0} {0}-new", "mirror {0} {0}-new", "import tree --under {0}-new",
            "rm -r {1}", "break {1}/lock")
# These run until they are stopped, which is no failure. Each is interrupted when it has printed something.
FOLLOWING = ("watch {0}", "config watch /config", "elect {1}/lock --observe", "elect {1}/other --events", "register {1}/host", "top",
             "overview {1} --watch", "server --port 0")


class interrupter(bystander):
    def __init__(self, interrupt):
        self.interrupt = interrupt

    def wants(self, frame):
        return self.interrupt and frame[11] in WRITES and b"-probe" not in frame

    def act(self, frame):
        self.interrupt()
        self.interrupt = None


class interrupts(tool_test):
    def setUp(self):
        super().setUp()
        self.screen, terminal = os.openpty()
        self.terminal = os.ttyname(terminal)
        for fd in (self.screen, terminal):
            self.addCleanup(os.close, fd)
        self.numbers = itertools.count()

    def script(self, line):
        """Creates the znodes for a line. Returns a script that runs it, and then exits with 100 more than its status."""
        tree, held = (f"/n{next(self.numbers)}" for _ in range(2))
        session = self.enterContext(contextlib.closing(connection(self.servers)))
        session.call_all([create(tree), *(create(f"{tree}/{n}") for n in range(20)), create(held), create(f"{held}/lock"),
                          create(f"{held}/lock/_c_0-lock-", flags=3)])
        self.succeeds("export", tree, "-o", self.folder / "tree")
        # A session leader gets the first terminal that it opens.
        return ["env", "-C", self.folder, "--default-signal", "setsid", "bash", "-c",
                f"exec 3<>{self.terminal}; (echo $BASHPID >pid; exec {os.path.abspath(TOOL)} {line.format(tree, held)}); exit $((100 + $?))"]

    def interrupt(self, how):
        if how != CTRL_C:
            return os.kill(int((self.folder / "pid").read_text()), how)
        os.write(self.screen, b"\x03")
        self.assertTrue(select.select([self.screen], [], [], 20 * FACTOR)[0])  # The echo follows the signal.
        os.read(self.screen, 100)

    def test_only_ctrl_c_stops_the_script_of_a_change(self):
        network = self.enterContext(contextlib.closing(relays()))
        env = PLAIN | {"ZKR_SERVERS": network.add(self.servers), "XDG_STATE_HOME": str(self.folder)}
        for line, how in itertools.product(CHANGING, (CTRL_C, signal.SIGTERM, signal.SIGHUP)):
            with self.subTest(line=line, how=how):
                status, said = network.run(self.script(line), env, other=interrupter(lambda: self.interrupt(how)))
                self.assertIn(status, [-signal.SIGINT] if how == CTRL_C else [100, 101], said)

    def test_ctrl_c_stops_the_script_of_an_unfinished_task_although_the_command_handles_it(self):
        self.succeeds("queue", "put", "/q", "task")
        line = """queue work /q --until-empty -- sh -c 'trap "exit 130" INT; echo ready; while :; do sleep 0.05; done'"""
        shell = self.start(*self.script(line), env=self.env)
        wait_until(shell.out, "the command")
        self.interrupt(CTRL_C)
        self.assertEqual(shell.wait(), -signal.SIGINT, shell.err())

    def test_every_stop_signal_is_the_normal_end_of_a_command_that_follows(self):
        self.succeeds("config", "set", "/config", "a=b")
        for line, how in itertools.product(FOLLOWING, (CTRL_C, signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)):
            if line.startswith("server") and how in (signal.SIGHUP, signal.SIGQUIT):  # It reloads, or dumps its core.
                continue
            with self.subTest(line=line, how=how):
                shell = self.start(*self.script(line), env=self.env)
                wait_until(shell.out, "the first line")
                self.interrupt(how)
                self.assertEqual(shell.wait(), 100, shell.err())


if __name__ == "__main__":
    unittest.main()
