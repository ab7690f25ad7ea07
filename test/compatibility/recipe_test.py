#!/usr/bin/env python3
"""Continues the recipes that recipe_record.py recorded from earlier releases. Usage: recipe_test.py ZKR"""

import json
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from recipe_record import JOB, PARTITIONS, SHELL, children, running, server, until, view

TOOL = sys.argv.pop(1)
RECORDS = sorted(Path(__file__).parent.glob("[0-9]*/recipes"))


def as_recorded(found, recorded):
    """Returns `found` without the fields that were added after the recording."""
    if isinstance(found, dict) and isinstance(recorded, dict):
        return {field: as_recorded(found[field], value) for field, value in recorded.items() if field in found}
    if isinstance(found, list) and isinstance(recorded, list) and len(found) == len(recorded):
        return [as_recorded(new, old) for new, old in zip(found, recorded)]
    return found


class recorded_recipes:
    """Each test starts a server on a copy of the recorded data, in which the old processes still have their sessions."""

    record = None
    maxDiff = None

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(self.record / "data", self.directory / "data")
        self.zkr = self.enterContext(server(TOOL, self.directory / "data"))
        self.views = json.loads((self.record / "views.json").read_bytes())

    def session_file_of(self, name):
        """Returns the session file of an old process. A file names its own inode, so the copy needs the new number."""
        file = self.directory / name
        file.touch(0o600)
        file.write_text(re.sub(r"(?m)^inode \d+$", f"inode {file.stat().st_ino}", (self.record / "sessions" / name).read_text()))
        return file

    def close_sessions(self, *names):
        for name in names:
            self.zkr("lock", "/successor", "--session-file", self.session_file_of(name), "--", "true")

    def test_the_tool_shows_the_same_state(self):
        for command, recorded in self.views.items():
            with self.subTest(command):
                found = view(self.zkr, command)
                # The old processes are no longer connected, so the server does not know their hosts.
                for contender in recorded["contenders"] if "contenders" in recorded else []:
                    del contender["host"]
                self.assertEqual(as_recorded(found, recorded), recorded)

    def test_a_session_file_closes_its_own_session_only(self):
        self.close_sessions("leader")
        self.assertEqual([one["data"] for one in view(self.zkr, "who /election")["contenders"]], ["successor"])

    def test_every_task_is_finished_once(self):
        self.zkr("queue", "put", "/queue", "new")
        self.zkr("queue", "retry", "/queue", "--all")
        done = self.zkr("queue", "work", "/queue", "--until-empty", "--session-file", self.session_file_of("worker"), *SHELL,
                        'echo "$(cat) $ZKR_TASK_ATTEMPT"')
        self.assertCountEqual(done.decode().splitlines(), ["ready 1", "delayed 2", "claimed 2", "dead 1", "new 1"])
        self.assertEqual(view(self.zkr, "queue status /queue")["stored"], 0)

    def test_a_new_owner_gets_the_checkpoints_and_the_drained_member_stays_drained(self):
        self.close_sessions("owner", "drained")
        script = f'cp "$ZKR_CHECKPOINT_FILE" {self.directory}/got-$ZKR_PARTITION; zkr create -p /got/$ZKR_PARTITION; exec sleep 3600'
        with running(self.zkr, "shard", "/group", "--id", "drained", "--", "false") as drained, \
                running(self.zkr, "shard", "/group", "--id", "new", *SHELL, script) as new:
            until(lambda: len(children(self.zkr, "/got")) == PARTITIONS and len(children(self.zkr, "/group/members")) == 2)
            self.zkr("partitions", "/group", "--wait")
            partitions = view(self.zkr, "partitions /group")["partitions"]
            for member in (drained, new):
                member.terminate()
                self.assertEqual(member.wait(), 0)
        for old, now in zip(self.views["partitions /group"]["partitions"], partitions, strict=True):
            self.assertEqual((self.directory / f"got-{old['number']}").read_text(), f"position {old['number']}\n")
            self.assertEqual(now["owner"], "new")
            self.assertGreater(now["fencing_token"], old["fencing_token"])

    def test_the_history_of_a_job_is_continued(self):
        recorded = self.views["history /job"]
        with running(self.zkr, *JOB, "--id", "new", "--", "true") as host:
            until(lambda: any(run["id"] == "new" and run["status"] == 0 for run in view(self.zkr, "history /job")))
            host.terminate()
            host.wait()
        ran = [run for run in recorded if run["status"] >= 0]
        self.assertEqual(as_recorded(view(self.zkr, "history /job")[-len(ran):], ran), ran)

    def test_a_pending_handoff_is_respected_and_does_not_block_new_candidates(self):
        request = self.zkr("get", "/election_handoff")
        self.zkr("handoff", "/election", status=1)
        self.assertEqual(self.zkr("get", "/election_handoff"), request)
        self.close_sessions("leader", "successor")
        self.zkr("elect", "/election", "--", "true")


def load_tests(loader, *_):
    assert RECORDS, "no release has recorded its recipes"
    cases = [type(record.parent.name, (recorded_recipes, unittest.TestCase), {"record": record}) for record in RECORDS]
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == "__main__":
    unittest.main()
