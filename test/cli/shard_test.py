#!/usr/bin/env python3
"""Tests of `zkr shard` and `zkr partitions`, and of `who`, `doctor` and `break` on a partition group. Usage: shard_test.py ZKR"""

import collections
import json
import os
import unittest
from pathlib import Path

from tool import FACTOR, alive, signal, tool_test, wait_until

Run = collections.namedtuple("Run", "id partition token pid checkpoint")
# flock fails if a process of the partition's previous command is still alive.
START = """exec 9>"$DIR/lock-$ZKR_PARTITION"; flock -n 9 || echo "$ZKR_PARTITION" >>"$DIR/overlaps"
{setup}
echo "$ZKR_ID $ZKR_PARTITION $ZKR_FENCING_TOKEN $$ [$(cat "$ZKR_CHECKPOINT_FILE")]" >>"$DIR/runs"
{rest}"""
SAVES = """trap 'printf "from-$ZKR_ID" >"$ZKR_CHECKPOINT_FILE"; exit' TERM"""
STUBBORN = "trap '' TERM"
WAITS = "setsid sleep 1000 & wait"


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()[1])


class shard(tool_test):
    def setUp(self):
        super().setUp()
        self.env |= {"DIR": str(self.folder), "TMPDIR": str(self.folder)}
        (self.folder / "runs").touch()
        self.members = []

    def tearDown(self):
        self.assertFalse((self.folder / "overlaps").exists(), "two commands ran for one partition")
        for one in self.members:
            self.assertNotIn("Sanitizer", one.err())
            if one.running():
                one.kill_with_companion()
        wait_until(lambda: not list(self.folder.glob("zkr-shard-*")), "the checkpoint directories to be removed")

    def member(self, name, *options, count=2, setup=SAVES, rest=WAITS, session_ms=30000):
        self.members.append(self.elect("/g", "--count", str(count), "--id", name, *options, "--", "sh", "-c",
                                       START.format(setup=setup, rest=rest), verb="shard", session_ms=session_ms))
        return self.members[-1]

    def runs(self, count=0):
        """Waits until exactly `count` commands have started, and returns them."""
        def read():
            return [line.split() for line in (self.folder / "runs").read_text().splitlines()]

        wait_until(lambda: len(read()) >= count, f"{count} commands to start")
        found = [Run(name, *map(int, numbers), checkpoint[1:-1]) for name, *numbers, checkpoint in read()]
        self.assertEqual(len(found), count or len(found), found)
        return found

    def status(self, *options):
        return json.loads(self.succeeds("partitions", "/g", "--json", *options))

    def test_a_member_exits_if_its_settings_allow_no_lease(self):
        for is_planner in (True, False):
            if not is_planner:
                self.member("healthy")
                self.runs(2)
            done = self.zkr("--servers", f"zk://{self.env['ZKR_SERVERS']}?lease_margin=19s", "shard", "/g", "--count", "2", "--", "true")
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertEqual(done.stderr.count(b"leaves no time to renew"), 1, done.stderr)

    def test_only_moving_partitions_are_interrupted_and_checkpoints_follow_them(self):
        first = self.member("a", count=4)
        before = {run.partition: run for run in self.runs(4)}
        self.assertEqual(sorted(before), [0, 1, 2, 3])
        self.member("b", "--zone", "west", "--address", "b:80", count=4)
        moved = self.runs(6)[4:]
        for run in moved:
            self.assertEqual((run.id, run.checkpoint), ("b", "from-a"))
            self.assertGreater(run.token, before.pop(run.partition).token)
        self.assertTrue(all(alive(run.pid) for run in before.values()))

        partitions = self.status("--wait")["partitions"]
        for run in (*moved, *before.values()):
            self.assertEqual(partitions[run.partition], {"number": run.partition, "owner": run.id, "fencing_token": run.token,
                                                         "target": run.id, "standbys": []})
        self.assertRegex(self.succeeds("partitions", "/g"),
                         r"\nb +active +1 +west +b:80 +2 +\d[-,]\d\n4 partitions on 2 members: 0 moving, 0 without an owner\n$")
        self.assertRegex(self.succeeds("partitions", "/g", "--each"), rf"\n +{moved[0].partition} +b +{moved[0].token} +b +-\n")

        first.send(signal.SIGTERM)
        self.assertEqual((first.wait(), first.err()), (0, ""))
        self.assertEqual({(run.id, run.checkpoint) for run in self.runs(8)[6:]}, {("b", "from-a")})

    def test_a_command_that_ignores_sigterm_is_killed_before_the_release(self):
        self.member("a", "--drain-timeout", "300ms", setup=STUBBORN)
        self.runs(2)
        self.member("b")
        self.runs(3)

    def test_the_checkpoint_of_a_killed_command_is_not_stored(self):
        tool = self.member("a", "--drain-timeout", "200ms", count=1, setup=STUBBORN + '; printf half >"$ZKR_CHECKPOINT_FILE"')
        self.runs(1)
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 1)
        self.assertIn("keeps its previous checkpoint: its command got SIGKILL", tool.err())
        self.assertEqual(self.succeeds("ls", "/g/checkpoints"), "")

    def test_the_checkpoint_of_a_crashed_command_is_not_stored(self):
        tool = self.member("a", count=1, setup="""ulimit -c 0; trap 'printf half >"$ZKR_CHECKPOINT_FILE"; kill -SEGV $$' TERM""")
        self.runs(1)
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 1)
        self.assertIn("keeps its previous checkpoint: its command got SIGSEGV", tool.err())
        self.assertEqual(self.succeeds("ls", "/g/checkpoints"), "")

    def test_a_renamed_checkpoint_is_stored_while_the_command_runs_but_not_one_that_is_written_in_place(self):
        steps = """F=$ZKR_CHECKPOINT_FILE; printf 4711 >$F.new; mv $F.new $F
                   until [ -e "$DIR/go" ]; do sleep 0.05; done
                   if [ $ZKR_PARTITION = 0 ]; then rm $F; printf 48 >$F; touch "$DIR/half"
                   else until [ -e "$DIR/half" ]; do sleep 0.05; done; printf 4812 >$F.new; mv $F.new $F; fi; """ + WAITS
        tool = self.member("a", "--checkpoint-every", "50ms", setup="", rest=steps)

        def stored():
            return [self.zkr("get", f"/g/checkpoints/{number}").stdout for number in (0, 1)]

        wait_until(lambda: stored() == [b"4711", b"4711"], "the first checkpoints")
        (self.folder / "go").touch()
        wait_until(lambda: stored()[1] == b"4812", "the second checkpoint")
        os.kill(next(run.pid for run in self.runs(2) if run.partition == 0), signal.SIGKILL)
        tool.wait()
        self.assertEqual(stored(), [b"4711", b"4812"])
        self.assertIn("partition 0 keeps its previous checkpoint", tool.err())

    def test_checkpoints_that_are_written_in_place_cause_one_warning(self):
        steps = 'while :; do printf 1 >$ZKR_CHECKPOINT_FILE; sleep 0.05; done'
        tool = self.member("a", "--checkpoint-every", "50ms", setup="", rest=steps)
        self.runs(2)
        wait_until(lambda: "in place" in tool.err(), "the warning")
        tool.send(signal.SIGTERM)
        tool.wait()
        self.assertEqual(tool.err().count("in place"), 1)

    def test_renamed_checkpoints_and_the_last_write_in_place_cause_no_warning(self):
        earlier = self.member("earlier", count=1)  # It leaves a checkpoint, which the next tool writes into the file.
        self.runs(1)
        earlier.send(signal.SIGTERM)
        earlier.wait()
        steps = 'F=$ZKR_CHECKPOINT_FILE; sleep 0.3; for i in $(seq 10); do printf $i >$F.new; sleep 0.05; mv $F.new $F; done; ' + WAITS
        tool = self.member("a", "--checkpoint-every", "50ms", count=1, rest=steps)
        wait_until(lambda: self.zkr("get", "/g/checkpoints/0").stdout == b"10", "the last checkpoint")
        tool.send(signal.SIGTERM)
        self.assertEqual((tool.wait(), self.succeeds("get", "/g/checkpoints/0")), (0, "from-a"))
        self.assertNotIn("in place", tool.err())

    def test_a_command_can_return_to_the_checkpoint_that_it_started_with(self):
        steps = 'F=$ZKR_CHECKPOINT_FILE; printf 1 >$F.new; mv $F.new $F; until [ -e "$DIR/go" ]; do sleep 0.05; done; : >$F'
        tool = self.member("a", "--checkpoint-every", "50ms", count=1, setup="", rest=steps)
        wait_until(lambda: self.zkr("get", "/g/checkpoints/0").stdout == b"1", "the checkpoint")
        (self.folder / "go").touch()
        self.assertEqual((tool.wait(), self.succeeds("get", "/g/checkpoints/0")), (0, ""))

    def test_a_stopped_planner_is_named_as_the_cause_of_a_slow_exit(self):
        planner = self.member("a")
        self.runs(2)
        tool = self.member("b", "--timeout", f"{2 * FACTOR}s")
        self.runs(3)
        planner.send(signal.SIGSTOP)
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 0)
        planner.send(signal.SIGCONT)
        self.assertIn("the planner has not answered", tool.err())

    def test_a_checkpoint_that_is_lost_in_an_outage_is_reported(self):
        tool = self.member("a", count=1, session_ms=1200 * FACTOR)
        self.runs(1)
        self.server.end()
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 1)
        self.assertIn("its previous checkpoint", tool.err())

    def test_a_command_that_fails_while_it_is_terminated_is_reported(self):
        tool = self.member("a", count=1, setup="trap 'exit 5' TERM")
        self.runs(1)
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 0)
        self.assertIn("partition 0 exited with status 5", tool.err())

    def test_a_member_of_a_deleted_group_leaves_without_blaming_the_server(self):
        tool = self.member("a", "--timeout", "10m", count=1)
        self.runs(1)
        self.succeeds("rm", "/g/config")
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 0, tool.err())
        self.assertNotIn("has not answered", tool.err())
        self.assertEqual(self.succeeds("ls", "/g/members"), "")

    def test_a_member_exits_if_its_group_stays_deleted(self):
        tool = self.member("a", "--restart", count=1, session_ms=2000)
        self.runs(1)
        self.succeeds("rm", "/g/config")
        self.assertEqual(tool.wait(), 1, tool.err())
        self.assertIn("the partition group was deleted", tool.err())

    def test_a_member_reports_a_group_that_was_recreated_with_fewer_partitions(self):
        tool = self.member("a", "--restart", count=2, session_ms=2000 * FACTOR)
        self.runs(2)
        tool.send(signal.SIGSTOP)
        wait_until(lambda: self.succeeds("ls", "/g/members") == "", "its session to expire")
        wait_until(lambda: not any(alive(int(one.pid)) for one in self.runs(2)), "its commands to be killed")
        self.succeeds("rm", "-r", "/g")
        self.member("b", count=1)
        wait_until(lambda: self.zkr("get", "/g/config").returncode == 0, "the new group")
        tool.send(signal.SIGCONT)
        wait_until(lambda: "count is 1, but it was at least 2" in tool.err(), "a warning")

    def test_tables_stay_aligned_with_wide_characters(self):
        self.member("日本日本")
        self.runs(2)
        title, row = self.succeeds("partitions", "/g", "--wait").splitlines()[:2]
        self.assertEqual(title.index("STATE"), row.index("active") + 4)
        title, row = self.succeeds("who", "/g").splitlines()[:2]
        self.assertEqual(title.index("HOST"), row.index("127.0.0.1") + 4)

    def test_the_commands_of_a_stopped_tool_end_with_the_lease(self):
        stopped = self.member("a", setup=STUBBORN, session_ms=1200 * FACTOR)
        self.runs(2)
        stopped.send(signal.SIGSTOP)
        self.member("b")
        self.runs(4)
        stopped.send(signal.SIGCONT)
        self.assertEqual(self.runs(5)[4].id, "a")
        self.assertIn("was lost", stopped.err())

    def test_the_partitions_of_a_killed_tool_move_before_its_session_expires(self):
        killed = self.member("a", session_ms=60000)
        self.runs(2)
        self.member("b")
        self.runs(3)
        killed.send(signal.SIGKILL)
        self.assertEqual(self.runs(4)[3].id, "b")

    def test_a_killed_supervisor_ends_the_tool(self):
        tool = self.member("a")
        runs = self.runs(2)
        os.kill(parent_of(runs[0].pid), signal.SIGKILL)
        self.assertEqual(tool.wait(), 1)
        self.assertFalse(any(alive(run.pid) for run in runs))

    def test_a_command_that_exits_ends_the_tool_or_is_run_again(self):
        tool = self.member("a", count=1, rest='head -c 4097 /dev/zero >"$ZKR_CHECKPOINT_FILE"; exit 7')
        self.assertEqual(tool.wait(), 7)
        self.assertIn("larger than 4096 bytes", tool.err())
        self.member("a", "--restart", count=1, rest=f'test -s "$ZKR_CHECKPOINT_FILE" && {{ {WAITS}; }}; printf x >"$ZKR_CHECKPOINT_FILE"')
        _, second, third = self.runs(3)
        self.assertEqual((second.checkpoint, third.checkpoint), ("", "x"))
        self.assertGreater(third.token, second.token)

    def test_a_restart_keeps_the_partitions(self):
        self.member("a")
        self.runs(2)
        restarted = self.member("b", "--restart-grace", "5m")
        own = self.runs(3)[2].partition
        restarted.send(signal.SIGTERM)
        self.assertEqual(restarted.wait(), 0)
        waited = self.zkr("--timeout", "300ms", "partitions", "/g", "--wait")
        self.assertEqual(waited.returncode, 1)
        self.assertIn(f"waiting for b: {own}\n", waited.stdout.decode())
        self.assertIn("reserved for the absent member b", self.zkr("doctor", "/g").stdout.decode())
        self.member("b")
        self.assertEqual(self.runs(4)[3][:2], ("b", own))

    def test_waiting_names_a_grace_period(self):
        self.member("a")
        self.runs(2)
        tool = self.member("b", "--restart-grace", "1h")
        self.runs(3)
        tool.send(signal.SIGTERM)
        self.assertEqual(tool.wait(), 0)
        self.assertIn(b"partitions are reserved for b", self.zkr("--timeout", "1s", "partitions", "/g", "--wait").stderr)

    def test_draining_pausing_and_growing(self):
        self.member("a")
        self.runs(2)
        self.assertEqual(self.succeeds("partitions", "/g", "--pause"), "")
        self.member("b")
        wait_until(lambda: len(self.status()["members"]) == 2, "b to join")
        self.assertEqual([one["owner"] for one in self.status("--wait")["partitions"]], ["a", "a"])
        who = json.loads(self.succeeds("who", "/g", "--json"))
        self.assertEqual([who["recipe"], *((one["state"], one["node"], one["data"]) for one in who["contenders"])],
                         ["partition_group", ("holds", "/g/owners/0", "a"), ("holds", "/g/owners/1", "a"), ("waits", "/g/members/b", "")])
        self.fails(1, "cannot be broken", "break", "/g/owners/0", "--lease", "1s")

        self.assertEqual([one["owner"] for one in self.status("--drain", "a", "--wait")["partitions"]], ["b", "b"])
        self.succeeds("create", "/g/owners/9")
        findings = json.loads(self.zkr("doctor", "/", "--json").stdout)
        self.assertIn("/g/owners/9", [one["about"] for one in findings["problems"]])
        self.assertRegex(str(findings["warnings"]), "rebalancing is paused.*member a is drained")
        self.succeeds("rm", "/g/owners/9")
        for options in ("--undrain", "a"), ("--resume",), ("--grow", "4"):
            self.succeeds("partitions", "/g", *options)
        wait_until(lambda: sorted(str(one["owner"]) for one in self.status()["partitions"]) == list("aabb"), "a balanced group")

    def test_bad_input(self):
        for says, *words in [("missing COMMAND", "--count", "2"), ("--count", "--count", "20001", "--", "true"),
                             ("--weight", "--weight", "0", "--", "true"), ("need --id", "--restart-grace", "1s", "--", "true")]:
            self.fails(2, says, "shard", "/g", *words)
        self.fails(2, "excludes", "partitions", "/g", "--pause", "--resume")
        self.fails(127, "no-such-program", "shard", "/g", "--count", "2", "--", "no-such-program")
        self.fails(1, "--count", "shard", "/g", "--", "true")
        self.fails(1, "no_node", "partitions", "/g")
        self.member("a")
        self.runs(2)
        self.fails(1, "invalid_argument", "shard", "/g", "--count", "3", "--", "true")
        self.fails(1, "its own --id", "shard", "/g", "--id", "a", "--id-wait", "0s", "--", "true")
        self.fails(1, "no_node", "partitions", "/g", "--drain", "nobody")
        self.fails(1, "is not drained", "partitions", "/g", "--undrain", "nobody")
        self.fails(1, "invalid_argument", "partitions", "/g", "--grow", "1")
        self.fails(2, "20000", "partitions", "/g", "--grow", "0")
        self.assertIn(b"no active member", self.zkr("--timeout", "1s", "partitions", "/g", "--drain", "a", "--wait").stderr)


if __name__ == "__main__":
    unittest.main()
