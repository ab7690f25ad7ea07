#!/usr/bin/env python3
"""Checks that no test of the tool passes if /bin/false takes the place of zkr. Usage: check_false_tool.py BUILD_DIR"""

import concurrent.futures
import json
import os
import subprocess
import sys
from pathlib import Path


def status_without_tool(test, tool):
    properties = {one["name"]: one["value"] for one in test["properties"]}
    command = ["/bin/false" if word == tool else word for word in test["command"]]
    if any(word.endswith("run_unittest.py") for word in command):
        command.append("--failfast")
    environment = os.environ | dict(one.split("=", 1) for one in properties.get("ENVIRONMENT", []))
    return subprocess.run(command, cwd=properties["WORKING_DIRECTORY"], env=environment, capture_output=True, check=False, timeout=600).returncode


def main():
    build = Path(sys.argv[1]).resolve()
    tool = str(build / "zkr")
    listing = json.loads(subprocess.check_output(["ctest", "--test-dir", build, "--show-only=json-v1"]))
    tests = [test for test in listing["tests"] if tool in test.get("command", [])]
    with concurrent.futures.ThreadPoolExecutor(32) as pool:  # most of them wait for a server that never starts
        statuses = list(pool.map(lambda test: status_without_tool(test, tool), tests))
    passed = [test["name"] for test, status in zip(tests, statuses) if status == 0]
    print(f"Of {len(tests)} tests of the tool, {statuses.count(77)} were skipped and {len(passed)} passed without it.", *passed, sep="\n")
    return 0 if tests and not passed else 1


if __name__ == "__main__":
    sys.exit(main())
