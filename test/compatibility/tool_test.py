#!/usr/bin/env python3
"""Checks today's tool against what tool_record.py recorded from earlier releases. Usage: tool_test.py ZKR"""

import base64
import json
import sys
import tempfile
import unittest
from pathlib import Path

import servers
from tool_record import JOB_PERIOD, declared_metrics, metric_names, tool

TOOL = sys.argv.pop(1)
HERE = Path(__file__).parent


def json_lines(text):
    return [json.loads(line) for line in text.split(b"\n") if line]


def lines_of(name):
    return (HERE / name).read_text("utf-8").splitlines()


class earlier_releases(unittest.TestCase):
    def recorded(self, pattern):
        files = sorted(HERE.glob(f"[0-9]*/{pattern}"))
        self.assertTrue(files, f"no release has {pattern}")
        return files

    def start_server(self):
        """Starts an empty server, and returns the tool connected to it."""
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.port = self.enterContext(servers.bundled(TOOL, "--data", self.directory / "data", "--log-level", "error"))
        return tool(TOOL, self.port)

    def assert_same_records(self, found, expected):
        """Compares two lists of JSON objects. Today's objects may have additional fields."""
        self.assertEqual(len(found), len(expected))
        for new, old in zip(found, expected):
            self.assertEqual({field: new.get(field) for field in old}, old)

    def test_exit_statuses_are_the_same(self):
        zkr = self.start_server()
        for line in lines_of("exit-statuses.txt"):
            status, command = line.split(" ", 1)
            with self.subTest(command):
                self.assertEqual(zkr.status_of(command), int(status))

    def test_metrics_have_the_same_names_and_types(self):
        self.assertEqual(set(lines_of("metrics.txt")) - set(metric_names(TOOL)), set())

    def test_metrics_that_need_an_ensemble_or_a_program_are_still_declared(self):
        self.assertEqual(set(lines_of("declared-metrics.txt")) - set(declared_metrics(HERE.parent.parent)), set())

    def test_exports_are_imported_completely(self):
        for file in self.recorded("tool/*export.jsonl"):
            with self.subTest(file):
                zkr = self.start_server()
                zkr("import", file)
                znodes = [znode for znode in json_lines(file.read_bytes()) if znode.get("kind") != "ephemeral"]
                # The last line of an export counts the znodes, of which an import leaves out the ephemeral ones.
                if "export_end" in znodes[-1]:
                    znodes[-1]["export_end"] = len(znodes)
                for znode in znodes:
                    data = base64.b64decode(znode["data_base64"]) if "data_base64" in znode else znode.get("data", "").encode()
                    self.assertEqual(zkr("get", znode["path"]), data, znode["path"])
                # Only `data export` shows containers and TTLs. Both exports show the ACLs.
                self.assert_same_records(json_lines(zkr("data", "export", self.directory / "data", "/app")), znodes)
                self.assertEqual(len(json_lines(zkr("export", "/app"))), len(znodes))

    def test_job_histories_are_read_and_continued(self):
        for file in self.recorded("tool/job-*.znode"):
            with self.subTest(file):
                zkr = self.start_server()
                zkr("create", "/job-runs", "--file", file)
                runs = json.loads(file.with_suffix(".json").read_bytes())
                self.assert_same_records(json.loads(zkr("history", "/job", "--json")), runs)

                due = all(run["status"] != 0 for run in runs)
                output = zkr("lock", "/job", "--once-per", JOB_PERIOD, "--id", "today", "--", "echo", "ran")
                self.assertEqual(output, b"ran\n" if due else b"")
                added = [{"id": "today", "status": 0}] if due else []
                self.assert_same_records(json.loads(zkr("history", "/job", "--json")), added + runs)

    def test_files_of_defaults_are_applied(self):
        for file in self.recorded("tool/defaults.conf"):
            with self.subTest(file):
                self.start_server()("create", "/marker")
                defaults = self.directory / "defaults.conf"
                defaults.write_text(file.read_text("utf-8").replace("SERVERS", f"127.0.0.1:{self.port}"), "utf-8")
                identities = file.with_name("defaults-whoami.txt").read_bytes()
                # The file takes precedence over the environment, which names a second server and no user.
                zkr = self.start_server()
                del zkr.env["ZKR_AUTH"]
                self.assertEqual(zkr("--config", defaults, "whoami"), identities)
                zkr.env["ZKR_CONFIG"] = str(defaults)
                self.assertEqual(zkr("whoami"), identities)
                sessions = zkr("lock", "/marker", "--", "zkr", "sessions", "--json")
                self.assertRegex(sessions, rb'"timeout_ms": ?7000\b')
                self.assertEqual(zkr("ls", "/").split(), [b"marker", b"zookeeper"])


if __name__ == "__main__":
    unittest.main()
