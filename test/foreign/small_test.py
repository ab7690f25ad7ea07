"""Counters and barriers that ours share with Curator and with kazoo, on both servers.

usage: small_test.py ZKR SMALL_MEMBER
"""

import pathlib
import struct
import subprocess
import sys
import tempfile

from kazoo.client import KazooClient
from servers import CURATOR, FAST_JVM, JARS, apache, bundled

PROGRAM = pathlib.Path(__file__).with_name("CuratorSmall.java")
TIMES = 167  # of each of three
ROUNDS = 4
LIMIT_S = 150


class players:
    """Our member and Curator's, told the same."""

    def __init__(self, member, port, classes):
        self.our_command = [member, f"127.0.0.1:{port}"]
        self.curators_command = ["java", *FAST_JVM, "-cp", f"{JARS}:{CURATOR}:{classes}", "CuratorSmall",
                                 f"127.0.0.1:{port}"]

    def start(self, whose, *words):
        command = self.our_command if whose == "ours" else self.curators_command
        return subprocess.Popen([*command, *map(str, words)], stdout=subprocess.PIPE, text=True)

    def run(self, whose, *words):
        end(self.start(whose, *words))


def end(program):
    if program.wait(LIMIT_S) != 0:
        raise RuntimeError(f"{program.args} ended with {program.returncode}")
    program.stdout.close()


def count(with_whom, kazoo, form, decode):
    path = f"/count-{form}"
    all_of_them = [with_whom.start("ours", "add", form, path, TIMES) for _ in range(2)]
    expected = 3 * TIMES
    if form == "text":
        counter = kazoo.Counter(path)
        for _ in range(TIMES):
            counter += 1
    else:
        all_of_them.append(with_whom.start("curator", "add", form, path, TIMES))
    for one in all_of_them:
        end(one)
    found = decode(kazoo.get(path)[0])
    if found != expected:
        raise AssertionError(f"{form}: {found} counted, not {expected}")
    if kazoo.get_children(path):
        raise AssertionError(f"{form}: left behind: {kazoo.get_children(path)}")


def hold_up(with_whom, setter, waiter):
    path = f"/barrier-{setter}"
    with_whom.run(setter, "set", path)
    waiting = with_whom.start(waiter, "wait", path)
    if waiting.stdout.readline() != "waiting\n" or waiting.poll() is not None:
        raise AssertionError("it did not wait")
    with_whom.run(setter, "lift", path)
    end(waiting)


def meet(with_whom, kazoo, journal):
    journal.touch()
    members = [with_whom.start(whose, "rounds", "/round", 4, ROUNDS, journal) for whose in ("ours", "curator") * 2]
    for one in members:
        end(one)
    seen = {}
    for line in journal.read_text(encoding="ascii").splitlines():
        word, number = line.split()
        for first, then in (("come", "begin"), ("go", "end")):
            if word == then and seen.get((first, number)) != 4:
                raise AssertionError(f"round {number}: {then} when {seen.get((first, number))} had said {first}")
        word = "end" if word == "left" else word
        seen[word, number] = seen.get((word, number), 0) + 1
    if len(seen) != 4 * ROUNDS or set(seen.values()) != {4}:
        raise AssertionError(f"not all have been there: {seen}")
    left = [name for i in range(ROUNDS) if kazoo.exists(f"/round-{i}") for name in kazoo.get_children(f"/round-{i}")]
    if left:
        raise AssertionError(f"left behind: {left}")


def play(member, port, folder):
    with_whom = players(member, port, folder)
    kazoo = KazooClient(f"127.0.0.1:{port}")
    kazoo.start()
    count(with_whom, kazoo, "int64", lambda data: struct.unpack(">q", data)[0])
    count(with_whom, kazoo, "int32", lambda data: struct.unpack(">i", data)[0])
    count(with_whom, kazoo, "text", int)
    hold_up(with_whom, "ours", "curator")
    hold_up(with_whom, "curator", "ours")
    meet(with_whom, kazoo, pathlib.Path(folder, "journal"))
    kazoo.stop()
    kazoo.close()


def main(tool, member):
    for name, server in (("apache", apache()), ("bundled", bundled(tool))):
        with server as port, tempfile.TemporaryDirectory() as folder:
            subprocess.run(["javac", "-cp", f"{JARS}:{CURATOR}", "-d", folder, str(PROGRAM)], check=True)
            play(member, port, folder)
            print(f"{name}: counters in three formats, barriers both ways, {ROUNDS} rounds of two of ours and two of Curator's")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
