"""Locks and elections that ours share with Curator, go-zookeeper and kazoo, on both servers: each gets its turns, in the
order of the nodes, and never two at once. Curator's lists of participants show ours.

usage: locks_test.py ZKR LOCKS_MEMBER FOLDER    FOLDER is for what Go builds
"""

import math
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time

from kazoo.client import KazooClient
from kazoo.recipe.lock import Lock
from servers import CURATOR, FAST_JVM, JARS, apache, build_go, bundled

HERE = pathlib.Path(__file__).parent
TURNS = 500  # in each story, of all who take part
TOOL_TURNS = 10
LIMIT_S = 150


class player:
    """A program that is told `PATH TURNS WAY...`, a contender each, and says ready; told to begin, it says done at the end."""

    def __init__(self, *command, last_word="done"):
        self.last_word = last_word
        self.program = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def prepare(self, path, turns, ways):
        print(path, turns, *ways, file=self.program.stdin, flush=True)
        self.expect("ready")

    def expect(self, word):
        said = self.program.stdout.readline().strip()
        if said != word:
            raise AssertionError(f"{self.program.args} said {said!r}, not {word!r}")

    def begin(self):
        print(file=self.program.stdin, flush=True)

    def finish(self):
        self.expect(self.last_word)

    def close(self):
        self.program.communicate(timeout=LIMIT_S)


class curators_name(Lock):
    """A kazoo lock that Curator waits for, and Go: both know others by this name alone."""

    _NODE_NAME = "-lock-"


class in_threads:
    """The same for contenders of this process: kazoo's, and the tool."""

    def __init__(self, tool, port, journal):
        self.tool = tool
        self.port = port
        self.journal = journal
        self.threads = []
        self.problems = []

    def prepare(self, path, turns, ways):
        works = {"mutex": self.kazoo, "kazoo": self.kazoo}
        self.threads = [threading.Thread(target=self.run, args=(works.get(way, self.by_tool), path, turns, way, f"here-{i}"))
                        for i, way in enumerate(ways)]

    def run(self, work, *arguments):
        try:
            work(*arguments)
        except Exception as problem:  # of a thread: for the one that waits for it
            self.problems.append(problem)

    def begin(self):
        for thread in self.threads:
            thread.start()

    def finish(self):
        for thread in self.threads:
            thread.join(LIMIT_S)
        if self.problems:
            raise self.problems[0]

    def write(self, *words):
        with self.journal.open("a", encoding="ascii") as file:
            file.write(" ".join(words) + "\n")

    def kazoo(self, path, turns, way, name):
        client = KazooClient(f"127.0.0.1:{self.port}", timeout=30)
        client.start(60)
        lock = (curators_name if way == "mutex" else Lock)(client, path, "kazoo", extra_lock_patterns=["-lock-"])
        for _ in range(turns):
            with lock:
                self.write("enter", way, name, lock.node)
                self.write("leave", way, name)
        client.stop()
        client.close()

    def by_tool(self, path, _, way, name):
        options = {"tool-read": ["--shared"], "tool-permit": ["--permits", "2"]}.get(way, [])
        way = way.removeprefix("tool-")
        script = f'echo enter {way} {name} "$ZKR_NODE" >>{self.journal}; echo leave {way} {name} >>{self.journal}'
        for _ in range(TOOL_TURNS):
            subprocess.run([self.tool, "--servers", f"127.0.0.1:{self.port}", "--session-timeout", "30s", "lock", path, *options, "--", "/bin/sh", "-c",
                            script], check=True, timeout=LIMIT_S)


def check(journal):
    """Whether nobody was inside together with one who may not share, and all came in their order. Gives the turns of each."""
    inside = {}  # who, and how
    turns = {}
    last = -1  # of those who were alone
    highest = -1
    for line in journal.read_text(encoding="ascii").splitlines():
        word, way, who, *node = line.split()
        if word == "leave":
            del inside[who]
            continue
        if word == "share":
            inside[who] = "read"
            continue
        turns[who] = turns.get(who, 0) + 1
        inside[who] = "write" if way == "downgrade" else way
        ways = list(inside.values())
        if len(ways) > 1 and set(ways) != {"read"} and ways != ["permit", "permit"]:
            raise AssertionError(f"together: {inside}, at turn {sum(turns.values())}")
        number = int(node[0][-10:])
        if way == "permit":
            continue
        if number < last or (way != "read" and number <= highest):
            raise AssertionError(f"{who} came in by {number}, behind {highest}")
        highest = max(highest, number)
        last = last if way == "read" else number
    if inside:
        raise AssertionError(f"still inside: {inside}")
    return turns


def play(title, path, journal, cast):
    """`cast`: the ways of each player's contenders."""
    journal.write_text("", encoding="ascii")
    each = math.ceil(TURNS / sum(not way.startswith("tool") for ways in cast.values() for way in ways))
    for one, ways in cast.items():
        one.prepare(path, each, ways)
    began = time.monotonic()
    # Curator must find ours in the queue, so it begins first. Ours could otherwise be done before it has started.
    first = [one for one in cast if getattr(one, "last_word", None) == "done, beside ours"]
    for one in first:
        one.begin()
    while first and not journal.stat().st_size and time.monotonic() < began + LIMIT_S:
        time.sleep(0.01)
    for one in cast:
        if one not in first:
            one.begin()
    for one in cast:
        one.finish()
    turns = check(journal)
    contenders = sum(map(len, cast.values()))
    few = [who for who, count in turns.items() if count not in (each, TOOL_TURNS)]
    if len(turns) != contenders or few or sum(turns.values()) < TURNS:
        raise AssertionError(f"turns: {turns}")
    print(f"{title}: {sum(turns.values())} turns in {time.monotonic() - began:.1f} s, never two at once, in their order")


def main(tool, member, folder):
    turns_in_go = build_go(HERE / "locks.go", folder)
    with tempfile.TemporaryDirectory() as classes:
        subprocess.run(["javac", "-cp", f"{JARS}:{CURATOR}", "-d", classes, str(HERE / "CuratorLocks.java")], check=True)
        for name, server in (("apache", apache()), ("bundled", bundled(tool))):
            journal = pathlib.Path(classes, f"journal-{name}")
            journal.touch()
            with server as port:
                where = [f"127.0.0.1:{port}", str(journal)]
                ours = player(member, *where)
                curator = player("java", *FAST_JVM, "-cp", f"{JARS}:{CURATOR}:{classes}", "CuratorLocks", *where,
                                 last_word="done, beside ours")
                go = player(turns_in_go, *where)
                here = in_threads(tool, port, journal)
                two = ["mutex", "mutex"]
                play(f"{name}: a mutex, with Curator and Go", "/go", journal,
                     {ours: two, curator: two, go: ["mutex"], here: ["tool-mutex"]})
                play(f"{name}: a mutex, with Curator and kazoo", "/kazoo", journal,
                     {ours: two, curator: two, here: ["mutex", "tool-mutex"]})
                play(f"{name}: a mutex, with kazoo as it is", "/kazoos", journal,
                     {ours: ["kazoo", "kazoo"], here: ["kazoo", "kazoo", "tool-mutex"]})
                play(f"{name}: a leader election, with Curator", "/latch", journal,
                     {ours: ["leader", "leader"], curator: ["leader", "leader"]})
                # Curator's own downgrade lets a writer in that waits (CURATOR-621, also in 5.4.0).
                play(f"{name}: a shared mutex and its downgrade, with Curator", "/shared", journal,
                     {ours: ["read", "write", "downgrade", "downgrade"], curator: ["read", "write"], here: ["tool-read"]})
                play(f"{name}: two permits, with Curator", "/permits", journal,
                     {ours: ["permit"] * 2, curator: ["permit"] * 2, here: ["tool-permit"]})
                for one in (ours, curator, go):
                    one.close()
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
