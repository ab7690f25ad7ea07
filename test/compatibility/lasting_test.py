#!/usr/bin/env python3
"""Continues the reservations and pauses that lasting_record.py recorded from earlier releases. Usage: lasting_test.py ZKR"""

import json
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

import lasting_record
from lasting_record import OWNER, token_of
from recipe_record import SHELL, children, running, server, until

TOOL = sys.argv.pop(1)


class recorded:
    """Each test starts a server on a copy of the recorded data."""

    record = None

    def setUp(self):
        data = Path(self.enterContext(tempfile.TemporaryDirectory()), "data")
        shutil.copytree(self.record / "data", data)
        self.zkr = self.enterContext(server(TOOL, data))
        self.tokens = json.loads((self.record / "tokens.json").read_bytes())


class reservations(recorded):
    def test_the_lock_is_held_until_its_owner_releases_it(self):
        self.zkr("release", "/lasting", "other", status=111)
        self.zkr("lock", "/lasting", "--try", "--", "true", status=110)
        self.zkr("release", "/lasting", OWNER)
        self.assertGreater(token_of(self.zkr, "lock", "/lasting", "--try"), self.tokens["/lasting"])

    def test_the_owner_keeps_its_token_and_its_next_step_follows_the_recorded_two(self):
        self.assertEqual(int(self.zkr("reserve", "/lasting", OWNER, "--idle-limit", "never", "--try")), self.tokens["/lasting"])
        token, step = map(int, self.zkr("lock", "/lasting", "--reserved", OWNER, *SHELL, 'echo "$ZKR_FENCING_TOKEN $ZKR_STEP"').split())
        self.assertEqual(token, self.tokens["/lasting"])
        self.assertGreater(step, 2)

    def test_the_idle_limit_still_applies(self):
        self.assertEqual(len(children(self.zkr, "/expired")), 1)
        self.assertGreater(token_of(self.zkr, "lock", "/expired"), self.tokens["/expired"])


class pauses(recorded):
    def test_only_the_paused_id_leads_until_the_pause_is_ended(self):
        before = len(children(self.zkr, "/lasting"))
        with running(self.zkr, "elect", "/lasting", "--id", "standby", *SHELL, 'echo "$ZKR_FENCING_TOKEN"') as standby:
            until(lambda: len(children(self.zkr, "/lasting")) > before)
            token = token_of(self.zkr, "elect", "/lasting", "--id", OWNER)
            self.zkr("resume", "/lasting", "--now")
            self.assertGreater(token, self.tokens["/lasting"])
            self.assertGreater(int(standby.communicate(timeout=120)[0]), token)

    def test_the_limit_still_applies(self):
        self.assertEqual(len(children(self.zkr, "/expired")), 2)
        self.assertGreater(token_of(self.zkr, "elect", "/expired", "--id", "standby"), self.tokens["/expired"])


def load_tests(loader, *_):
    """Includes a record of the tool itself, so that a change cannot break the script for the next release."""
    current = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(current.cleanup)
    lasting_record.main(TOOL, Path(current.name, "current"), *lasting_record.KINDS)
    cases = []
    for kind in reservations, pauses:
        released = sorted(Path(__file__).parent.glob(f"[0-9]*/{kind.__name__}"))
        assert released, f"no release has recorded its {kind.__name__}"
        cases += [type(f"{record.parent.name}.{record.name}", (kind, unittest.TestCase), {"record": record})
                  for record in (*released, Path(current.name, "current", kind.__name__))]
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == "__main__":
    unittest.main()
