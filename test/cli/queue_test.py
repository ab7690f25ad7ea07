#!/usr/bin/env python3
"""Tests of `zkr queue`, and of what `who` and `doctor` say about a work queue. Usage: queue_test.py ZKR"""

import json
import os
import unittest

from node_requests import overwrite
from tool import alive, signal, tool_test, wait_until


class queue(tool_test):
    def status(self):
        return json.loads(self.succeeds("queue", "status", "/q", "--dead", "--json"))

    def drain(self, *words):
        run = self.zkr("queue", "work", "/q", "--until-empty", "--retry-delay", "0s", *words)
        self.assertEqual(run.returncode, 0, run.stderr)
        return run

    def hold_a_task(self, script="sleep 600"):
        """Returns a worker, and the PID of its command."""
        worker = self.elect("work", "/q", "--id", "ann", "--", "sh", "-c", f"echo $$; {script}", verb="queue")
        return worker, int(wait_until(worker.out, "the command"))

    def test_each_command_reads_its_task_from_standard_input(self):
        self.assertEqual(self.succeeds("queue", "put", "/q", "a long task", "b"), "1\n2\n")
        self.assertEqual(self.succeeds("queue", "put", "/q", "--file", "-", data=b"\0\xff\n"), "3\n")
        self.assertEqual(self.succeeds("queue", "put", "/q", "--lines", "--file", "-", data=b"c\n\nd"), "4\n5\n")
        self.assertEqual(self.succeeds("queue", "put", "/q", "--", "-e"), "6\n")
        run = self.drain("--", "sh", "-c", 'printf "$ZKR_TASK_ID.$ZKR_TASK_ATTEMPT="; cat; printf ";"')
        self.assertEqual(run.stdout, b"1.1=a long task;2.1=b;3.1=\0\xff\n;4.1=c;5.1=d;6.1=-e;")
        self.assertEqual((self.status()["stored"], self.status()["total_put"]), (0, 6))

    def test_failed_tasks_become_dead_letters_that_can_be_retried_or_discarded(self):
        self.succeeds("queue", "put", "/q", "3", "65")
        run = self.drain("--attempts", "2", "--dead-letter-status", "65", "--", "sh", "-c", "exit $(cat)")
        self.assertIn(b"task 1, attempt 1: the command exited with status 3; it will be retried", run.stderr)
        self.assertEqual([(one["id"], one["attempts"], one["data"]) for one in self.status()["dead_letters"]],
                         [(1, 2, "3"), (2, 1, "65")])
        self.assertIn("exited with status 65", self.succeeds("queue", "status", "/q", "--dead"))
        self.assertIn(b"has 2 dead letters", self.zkr("doctor", "/").stdout)
        self.assertEqual(self.succeeds("queue", "discard", "/q", "2"), "discarded 1 dead letter\n")
        self.assertIn(b"task 2 is not a dead letter", self.zkr("queue", "retry", "/q", "2").stderr)
        self.assertEqual(self.succeeds("queue", "retry", "/q", "--all"), "retried 1 dead letter\n")
        self.assertIn(b"1 unfinished task and no worker", self.zkr("doctor", "/q").stdout)
        self.assertEqual(self.drain("--", "cat").stdout, b"3")

    def test_many_dead_letters_are_retried_in_order_and_counted_up_to_a_failure(self):
        self.succeeds("queue", "put", "/q", *(str(n) for n in range(1, 13)))
        self.drain("--attempts", "1", "--", "false")
        run = self.zkr("queue", "discard", "/q", "1", "2", "2", "99", "3")
        self.assertEqual((run.returncode, run.stdout, run.stderr.count(b"is not a dead letter")), (1, b"discarded 3 dead letters\n", 2))
        self.succeeds("create", "/q/dead/7/obstacle")
        run = self.zkr("queue", "retry", "/q", "--all")
        self.assertEqual((run.returncode, run.stdout), (1, b"retried 3 dead letters\n"))
        self.assertEqual([one["id"] for one in self.status()["dead_letters"]], list(range(7, 13)))
        self.succeeds("rm", "/q/dead/7/obstacle")
        self.assertEqual(self.succeeds("queue", "retry", "/q", "--all"), "retried 6 dead letters\n")
        self.assertEqual(self.drain("--", "printenv", "ZKR_TASK_ID").stdout.decode().split(), [str(n) for n in range(4, 13)])

    def test_the_longest_retry_delay_also_limits_the_first(self):
        self.succeeds("queue", "put", "/q", "x")
        run = self.zkr("queue", "work", "/q", "--retry-delay", "1h", "--max-retry-delay", "10ms", "--max-tasks", "2", "--", "false")
        self.assertIn(b"task 1, attempt 2", run.stderr)

    def test_arguments_are_taken_literally(self):
        data = ["[a,b]", "[]", "++", '[{"id":1,"n":2}]', "010", "", "status"]
        self.succeeds("queue", "put", "/q", *data, "--", "-v", "[x]", "--", "")
        self.assertEqual(self.drain("--", "sh", "-c", "cat; echo").stdout.decode().splitlines(), [*data, "-v", "[x]", "--", ""])
        self.assertIn(b"task 10 is not a dead letter", self.zkr("queue", "discard", "/q", "010").stderr)
        self.succeeds("queue", "put", "/q", "--max-task-bytes", "010", "x" * 10)

    def test_lines_rejects_a_list_with_nul_bytes(self):
        put = ("queue", "put", "/q", "--lines", "--file", "-")
        for data in (b"1\x002\x003\0", b"1\x002\x003", b"./a\0./b\0", b"a\nb\0c\n"):
            self.fails(1, "xargs -0", *put, data=data)
        self.fails(1, "must be UTF-8 text", *put, data="12\r\n3\r\n".encode("utf-16"))
        self.succeeds(*put, data="12\r\n3\r\n".encode("utf-8-sig"))
        self.assertEqual(self.drain("--", "sh", "-c", "cat; echo").stdout, b"12\n3\n")

    def test_a_broken_worker_costs_no_attempts(self):
        self.succeeds("queue", "put", "/q", "a", "b")
        script = self.folder / "script"
        script.write_text("#!/nope -x\n", "ascii")
        script.chmod(0o755)
        work = ("work", "/q", "--until-empty", "--attempts", "1", "--")
        self.fails(127, "its interpreter /nope: No such file", "queue", *work, str(script))
        script.write_text('#!/bin/sh\nrm "$0"\n', "ascii")  # it finishes the first task
        self.assertEqual(self.zkr("queue", *work, str(script)).returncode, 127)
        reader, writer = os.pipe()
        os.close(reader)
        self.assertEqual(self.elect(*work, "cat", verb="queue", stdout=writer).wait(), 1)
        os.close(writer)
        self.assertEqual(self.drain("--", "printenv", "ZKR_TASK_ID", "ZKR_TASK_ATTEMPT").stdout, b"2\n1\n")

    def test_a_worker_whose_command_always_fails_makes_no_dead_letters_beside_healthy_ones(self):
        for command in (("sleep", "0.2"), ("sleep", "0.2"), ("false",)):
            self.elect("work", "/q", "--retry-delay", "0s", "--", *command, verb="queue")
        wait_until(lambda: b"idle_workers  3" in self.zkr("queue", "status", "/q").stdout, "the workers to wait")
        self.succeeds("queue", "put", "/q", *"0123456789")
        wait_until(lambda: (now := self.status())["stored"] == now["dead"], "the queue to become empty")
        self.assertEqual(self.status()["dead"], 0)

    def test_new_znodes_get_the_acl_of_the_queue(self):
        ann = ("--auth", "digest:ann:secret")
        self.succeeds(*ann, "queue", "put", "/q", "a", "--acl", "auth::cdrwa")
        self.succeeds(*ann, "queue", "put", "/q", "b")
        self.drain(*ann, "--attempts", "1", "--", "false")
        self.succeeds(*ann, "queue", "retry", "/q", "1")
        for path in ("/q/tasks/2", "/q/dead/2", "/q/later/1-0-0"):
            self.fails(1, "permission", "set", path, "changed")
        self.succeeds(*ann, "queue", "put", "/hidden", "a", "--acl", "auth::cdrw")
        self.succeeds(*ann, "queue", "put", "/hidden", "b")
        self.fails(1, "permission", "get", "/hidden/tasks/2")

    def test_an_unreadable_task_is_reported_and_hides_no_other(self):
        self.succeeds("queue", "put", "/q", "a")
        self.zkr("--auth", "digest:ann:secret", "queue", "put", "/q", "b", "--acl", "auth::cdrwa")
        self.assertIn(b"cannot read task 2", self.drain("--attempts", "1", "--", "false").stderr)
        self.assertEqual([one.get("data") for one in self.status()["dead_letters"]], ["a", None])
        self.assertIn("(no permission to read)", self.succeeds("queue", "status", "/q", "--dead"))

    def test_a_producer_sees_the_quota_of_its_chroot(self):
        self.succeeds("create", "/app")
        self.succeeds("create", "-p", "/zookeeper/quota/app/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=20")
        self.succeeds("create", "/zookeeper/quota/app/zookeeper_stats", "count=0,bytes=0")
        put = ("--servers", self.servers + "/app", "queue", "put", "/q")
        self.fails(1, "/app uses 10 of 20 znodes of its hard quota", *put, *"abcd")
        self.succeeds(*put, *"abc")

    def test_wrong_paths_are_reported(self):
        self.fails(1, "there is no work queue", "queue", "work", "/q", "--until-empty", "--", "true")
        self.assertEqual(json.loads(self.succeeds("history", "/job", "--json")), [])
        empty = self.zkr("history", "/job")
        self.assertEqual((empty.returncode, empty.stderr), (0, b"zkr: history: no run of a job is recorded at /job; check the path\n"))
        self.assertNotRegex(empty.stdout, rb"\d")
        self.succeeds("lock", "/job", "--once-per", "1h", "true")
        self.fails(1, "belongs to a scheduled job", "queue", "put", "/job-runs", "a")
        self.fails(1, "belongs to a scheduled job", "queue", "work", "/job", "--", "true")
        self.succeeds("queue", "put", "/outer", "a")
        for name in "tasks", "dead", "workers":
            self.fails(1, "is part of the work queue /outer", "queue", "put", f"/outer/{name}", "a")
        self.succeeds("queue", "put", "/other/dead", "a")

    def test_limits_and_mistakes_are_reported(self):
        self.fails(1, "there is no work queue", "queue", "status", "/q")
        self.succeeds("queue", "put", "/q", "--capacity", "2", "a", "b")
        self.fails(1, "is a work queue", "break", "/q")
        self.fails(75, "capacity of 2", "queue", "put", "/q", "--capacity", "2", "c")
        self.assertIn(b"uses 2 of its 2 places", self.zkr("doctor", "/q").stdout)
        self.fails(1, "4097 bytes", "queue", "put", "/q", "x" * 4097)
        self.fails(2, "either DATA or --file", "queue", "put", "/q")
        self.fails(2, "no COMMAND", "queue", "work", "/q")
        self.fails(2, "or --all", "queue", "retry", "/q")
        self.fails(110, "timed out", "--timeout", "300ms", "queue", "work", "/empty", "--", "true")
        overwrite(self.servers, "/q/taken", "nonsense")
        self.fails(1, "does not belong to a work queue", "queue", "work", "/q", "--", "true")
        self.assertIn(b"/q/taken: does not have the data", self.zkr("doctor", "/q").stdout)

    def test_a_command_is_terminated_at_the_time_limit(self):
        self.succeeds("queue", "put", "/q", "a")
        run = self.drain("--attempts", "1", "--time-limit", "500ms", "--", "sh", "-c",
                         "trap 'sleep 0.1; echo tidy; exit 0' TERM; sleep 600 & wait")
        self.assertEqual(run.stdout, b"tidy\n")  # the time to exit follows the limit
        self.assertEqual(self.status()["dead_letters"][0]["reason"], "the task exceeded its time limit")

    def test_a_task_includes_its_background_processes_but_no_daemon(self):
        self.succeeds("queue", "put", "/q", "setsid sleep 600 & echo daemon", "(sleep 4; echo work) &")
        self.assertEqual(self.drain("--attempts", "1", "--", "sh").stdout, b"daemon\nwork\n")
        self.assertEqual(self.status()["stored"], 0)
        self.succeeds("queue", "put", "/q", "sleep 600 &")
        self.drain("--attempts", "1", "--time-limit", "1s", "--", "sh")
        self.assertEqual(self.status()["dead_letters"][0]["reason"], "the task exceeded its time limit")

    def test_the_task_of_a_stopped_worker_returns_without_a_failed_attempt(self):
        self.succeeds("queue", "put", "/q", "a")
        worker, _ = self.hold_a_task("exec sleep 600")
        self.assertRegex(self.succeeds("who", "/q"), r"holds +task .* ann +1-1-(?s:.*)work_queue: 1 holds, 0 wait")
        worker.send(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0, worker.err())
        self.assertEqual(self.drain("--", "printenv", "ZKR_TASK_ATTEMPT").stdout, b"1\n")

    def test_the_task_of_a_killed_worker_runs_again_after_its_command_is_gone(self):
        self.succeeds("queue", "put", "/q", "a")
        worker, command = self.hold_a_task()
        worker.send(signal.SIGKILL)
        self.assertEqual(self.drain("--", "printenv", "ZKR_TASK_ATTEMPT").stdout, b"2\n")
        self.assertFalse(alive(command))

    def test_until_empty_needs_no_help_from_a_stopped_worker_that_is_oldest_and_first(self):
        stopped = self.elect("work", "/q", "--", "true", verb="queue", session_ms=60000)
        wait_until(lambda: b"idle_workers  1" in self.zkr("queue", "status", "/q").stdout, "the worker to wait")
        stopped.send(signal.SIGSTOP)
        self.succeeds("queue", "put", "/q", "a")
        self.assertEqual(self.drain("--", "sh", "-c", "echo $ZKR_TASK_ATTEMPT; test $ZKR_TASK_ATTEMPT = 2").stdout, b"1\n2\n")
        self.assertEqual(self.status()["workers"], 1, "its session has not expired")
        stopped.send(signal.SIGCONT)

    def test_an_idle_worker_is_listed_and_exits_after_its_tasks(self):
        worker = self.elect("work", "/q", "--id", "bob", "--max-tasks", "1", "--", "cat", verb="queue")
        wait_until(lambda: b"bob" in self.zkr("who", "/q").stdout, "the worker to wait")
        self.succeeds("queue", "put", "/q", "a", "b")
        self.assertEqual((worker.wait(), worker.out(), self.status()["ready"]), (0, "a", 1))


if __name__ == "__main__":
    unittest.main()
