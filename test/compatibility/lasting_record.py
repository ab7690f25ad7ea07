#!/usr/bin/env python3
"""Records a release's reservations and pauses, which outlast the processes that made them.

Usage: lasting_record.py ZKR RELEASE_DIR KIND... `keep` runs this script. It writes a directory in RELEASE_DIR for each KIND, which
lasting_test.py checks later releases against. Needs test/support in PYTHONPATH.
"""

import json
import shutil
import sys
import tempfile
from pathlib import Path

from recipe_record import SHELL, server

OWNER = 'caf\u00e9 "1"'
# A later release finds the first without a limit, and the second after its limit has passed.
LIMITS = {"/lasting": "never", "/expired": "1s"}


def token_of(zkr, *command):
    return int(zkr(*command, *SHELL, 'echo "$ZKR_FENCING_TOKEN"'))


def reserve(zkr, path, limit):
    token = int(zkr("reserve", path, OWNER, "--idle-limit", limit))
    for _ in range(2):
        zkr("lock", path, "--reserved", OWNER, "--", "true")
    return token


def pause(zkr, path, limit):
    return int(zkr("elect", path, "--id", OWNER, *SHELL, f'zkr pause {path} --for {limit} >&2 && echo "$ZKR_FENCING_TOKEN"'))


KINDS = {"reservations": reserve, "pauses": pause}


def main(path, release, *kinds):
    for kind in kinds:
        into = Path(release, kind)
        shutil.rmtree(into, ignore_errors=True)
        with tempfile.TemporaryDirectory() as scratch, server(path, f"{scratch}/data") as zkr:
            tokens = {znode: KINDS[kind](zkr, znode, limit) for znode, limit in LIMITS.items()}
            shutil.copytree(f"{scratch}/data", into / "data")
        (into / "tokens.json").write_text(json.dumps(tokens, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
