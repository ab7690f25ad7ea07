"""Runs every cell of the table in docs/recipes/sharing.md, with the library and with the tool, and with either side as the holder.

usage: sharing_test.py ZKR SHARING_MEMBER FOLDER [CLASS_PATH]

FOLDER is for what Go builds. With the CLASS_PATH of another Curator than Debian's, only Curator's rows run.
"""

import contextlib
import itertools
import pathlib
import re
import select
import subprocess
import sys
import tempfile
import time

from kazoo.client import KazooClient
from servers import CURATOR, JARS, PATIENCE_S, apache, ask, build_go, java

HERE = pathlib.Path(__file__).parent
PATHS = (f"/case-{number}" for number in itertools.count())
READ_WRITE_LOCKS = ("shared_mutex", "InterProcessReadWriteLock")
READERS = ("reader", "ReadLock", "zkr lock --shared")


def hold_with_kazoo(hosts):
    def hold():
        print("holds", flush=True)
        sys.stdin.readline()

    client = KazooClient(hosts, timeout=30)
    client.start(PATIENCE_S)
    for path, recipe in map(str.split, sys.stdin):
        if recipe == "Election":
            client.Election(path).run(hold)
        else:
            with getattr(client, recipe)(path):
                hold()


def names_in(cell):
    names = re.findall(r"`(.+?)`", cell)
    return names + ["reader" for one in names if one in READ_WRITE_LOCKS]


def cases():
    """Yields the other client, its recipe, our recipe and the cell."""
    lines = (HERE.parents[1] / "docs/recipes/sharing.md").read_text("utf-8").splitlines()
    heading, *rows = [line.strip("| ").split(" | ") for line in lines if line.startswith("| ")]
    for other, *cells in rows:
        for column, cell in zip(heading[1:], cells, strict=True):
            for theirs, ours in itertools.product(names_in(other), names_in(column)):
                if theirs not in READERS or ours not in READERS:
                    yield other.split()[0], theirs, ours, cell


class holders:
    """A holder reads `PATH RECIPE`, prints `holds` when it does, and releases at the next line."""

    def __init__(self, stack, tool, port, commands):
        self.stack, self.tool, self.port = stack, tool, port
        self.hosts = f"127.0.0.1:{port}"
        self.programs = {name: self.start(*command, self.hosts) for name, command in commands.items()}

    def start(self, *command):
        program = self.stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.stack.callback(program.terminate)
        return program

    def acquire(self, path, client, recipe, *patterns):
        if recipe.startswith("zkr "):
            options = itertools.chain(*zip(("--own-pattern", "--extra-pattern"), patterns))
            return self.start(self.tool, "--servers", self.hosts, "--session-timeout", "30s", *recipe.split()[1:], path, *options,
                              "--", "sh", "-c", "echo holds; read line")
        self.programs[client].stdin.write(f"{' '.join((path, recipe, *patterns))}\n".encode())
        return self.programs[client]

    def waits_for(self, first, second):
        """A contender that waits sets a watch on the holder's znode. A candidate always watches the flag of a pause."""
        def says(program, within=PATIENCE_S):
            return program.stdout.readline() if select.select([program.stdout], [], [], within)[0] else None

        path = next(PATHS)
        holder = self.acquire(path, *first)
        assert says(holder) == b"holds\n", first
        waiter = self.acquire(path, *second)
        deadline = time.monotonic() + PATIENCE_S
        while (said := says(waiter, 0.01)) is None and not re.search(rf"(?m)^{path}/(?!0-pause).*0{{10}}$", ask(self.port, "wchp")):
            assert time.monotonic() < deadline, (first, second)
        holder.stdin.write(b"\n")
        assert said or says(waiter) == b"holds\n", (first, second)
        waiter.stdin.write(b"\n")
        return not said

    def exclude(self, one, other):
        return self.waits_for(one, other) and self.waits_for(other, one)


def main(tool, member, folder, other_curator=None):
    curator = other_curator or f"{JARS}:{CURATOR}"
    with contextlib.ExitStack() as stack:
        classes = stack.enter_context(tempfile.TemporaryDirectory())
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", curator, "-d", classes, HERE / "CuratorSharing.java"], check=True)
        commands = {"ours": [member], "zkrecipes": [member], "kazoo": [sys.executable, "-B", __file__],
                    "Curator": java("CuratorSharing", class_path=f"{curator}:{classes}")}
        if not other_curator:
            commands["go-zookeeper"] = [build_go(HERE / "sharing.go", folder)]
        play = holders(stack, tool, stack.enter_context(apache()), commands)
        wrong, pairs = [], [one for one in cases() if not other_curator or one[0] == "Curator"]
        for client, theirs, ours, cell in pairs:
            patterns = names_in(cell)
            if play.exclude(("ours", ours, *patterns), (client, theirs)) == (cell == "never"):
                wrong.append(f"{ours} beside {client} {theirs}: {cell} is wrong")
            # The tool knows more patterns than the library, so it may need fewer.
            if patterns and not ours.startswith("zkr ") and play.exclude(("ours", ours), (client, theirs)):
                wrong.append(f"{ours} beside {client} {theirs}: {cell} is not needed")
    print(*wrong, f"{len(pairs)} pairs, {len(wrong)} wrong", sep="\n")
    return 1 if wrong or not pairs else 0


if __name__ == "__main__":
    sys.exit(hold_with_kazoo(sys.argv[1]) if len(sys.argv) == 2 else main(*sys.argv[1:]))
