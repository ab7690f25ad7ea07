"""Folders that Apache ZooKeeper wrote under load until it was killed: our server serves what Apache serves of them, and
Apache what ours leaves. The tool is the first argument.

Only where ZKR_TEST_APACHE=1 asks for it. Needs Debian's zookeeper."""

import contextlib
import os
import random
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from apache import INSTALLED, WANTED, apache_server
from durable import EVERYBODY, acl, connection, durable_server, missing, string, write_until_the_end
from node_requests import DELETE, SET_ACL, SET_DATA, create, everything, multi
from tool import TOOL, wait_until

if not WANTED or not INSTALLED:
    print("skipped: only with scripts/test --apache, and where Apache ZooKeeper is")
    sys.exit(77)

FOLDERS = int(os.environ.get("ZKR_TEST_FOLDERS", "2"))
CLOSE_SESSION = -11
EXISTS = 3
LARGE = 4_000_000
SETTINGS = ["jute.maxbuffer=8000000"]
QUOTA = "/zookeeper/quota/busy"
USAGE = f"{QUOTA}/zookeeper_stats"


def any_version(path, body=b""):
    return string(path) + body + struct.pack(">i", -1)


def until_the_end(work):
    """A thread that works until its server is gone."""
    def run():
        with contextlib.suppress(OSError):
            work()
    thread = threading.Thread(target=run)
    thread.start()
    return thread


class folder_under_load:
    """What Apache wrote while sessions come and go, and nodes, their data, lists and quotas change; until kill -9."""

    def __init__(self, folder, seed):
        self.dice = random.Random(seed)
        self.acknowledged = []
        server = apache_server(folder, *SETTINGS, f"zookeeper.snapCount={self.dice.randint(40, 1500)}")
        self.address = server.address
        try:
            first = connection(self.address)
            made = first.call_all([create("/busy"), create("/large"), create("/here"), create(QUOTA),
                                   create(f"{QUOTA}/zookeeper_limits", "count=100000,bytes=-1"),
                                   create(f"{QUOTA}/zookeeper_stats", "count=0,bytes=0")])
            assert all(code == 0 for code, _ in made), made
            works = [self.change_nodes, self.change_nodes, self.come_and_go, self.write_large]
            writers = [until_the_end(one) for one in works]
            writers += [threading.Thread(target=write_until_the_end, args=(self.address, f"/{i}", self.acknowledged))
                        for i in range(2)]
            for one in writers[len(works):]:
                one.start()
            enough = self.dice.randint(100, 3000)
            wait_until(lambda: len(self.acknowledged) >= enough, "acknowledgements")
        finally:
            server.process.kill()
        for one in writers:
            one.join()

    def change_nodes(self):
        session = connection(self.address)
        while True:
            path = f"/busy/{self.dice.randint(0, 40)}"
            who = [(self.dice.randint(1, 31), b"ip", b"127.0.0.1"), *EVERYBODY][self.dice.randint(0, 1):]
            session.call_all(self.dice.choices([
                create(path, "x" * self.dice.randint(0, 300), who=who),
                create(f"{path}/below"),
                create("/busy/numbered-", flags=2),
                (SET_DATA, any_version(path, string(str(self.dice.random())))),
                (SET_ACL, any_version(path, acl(who))),
                (DELETE, any_version(path)),
                (DELETE, any_version(f"{path}/below")),
                multi([create(f"{path}-m"), (SET_DATA, any_version(path, string("m"))), (DELETE, any_version(f"{path}-m"))]),
            ], k=8))

    def come_and_go(self):
        """Half of them say goodbye; what the others made stands until their time is over."""
        while True:
            one = connection(self.address, timeout_ms=60_000)
            one.call_all([create("/here/m-", flags=3) for _ in range(self.dice.randint(1, 5))])
            if self.dice.random() < 0.5:
                one.call_all([(CLOSE_SESSION, b"")])
            one.close()

    def write_large(self):
        session = connection(self.address)
        for i in range(8):
            data = self.dice.randbytes(1000) * (LARGE // 1000)
            session.call_all([create(f"/large/{i % 3}", data), (SET_DATA, any_version(f"/large/{i % 3}", string(data)))])


class loaded_folders(unittest.TestCase):
    def same(self, first, second, seed):
        """But for the usage of the quota: Apache sometimes counts what it reads twice."""
        different = sorted(path for path in (first.keys() | second.keys()) - {USAGE} if first.get(path) != second.get(path))
        self.assertEqual([(path, first.get(path), second.get(path)) for path in different[:3]], [], f"seed {seed}")

    def check_usage(self, nodes, seed):
        """The quota's, of what our server serves."""
        data = {path: body[4:4 + max(0, struct.unpack_from(">i", body)[0])] for path, ((_, body), *_) in nodes.items()}
        below = [len(one) for path, one in data.items() if f"{path}/".startswith("/busy/")]
        self.assertEqual(data[USAGE].decode(), f"count={len(below)},bytes={sum(below)}", f"seed {seed}")

    def served(self, server):
        """All that it serves; and no transaction led to another tree than its log says."""
        session = connection(server.address)
        found = everything(session)
        unlisted = [path for number in range(41) if (path := f"/busy/{number}/below") not in found]
        if any(code == 0 for code, _ in session.call_all([(EXISTS, string(path) + b"\0") for path in unlisted])):
            raise RuntimeError("a znode is missing from its parent")
        session.call_all([(CLOSE_SESSION, b"")])
        return found

    def served_by_apache(self, folder):
        server = apache_server(folder, *SETTINGS)
        try:
            return self.served(server)
        finally:
            server.process.kill()

    def served_by_its_author(self, folder):
        """None: Apache's 3.8 cannot read all snapshots that it wrote while access lists changed, nor a log that it had only just
        created. 3.9.6 can leave a child out of a znode that was recreated during a snapshot."""
        try:
            return self.served_by_apache(folder)
        except RuntimeError as refused:
            if not any(known in str(refused) for known in ("Failed to fetch acls", "FileHeader.deserialize", "missing from its parent")):
                raise
            print("Apache cannot load its own folder", flush=True)
            return None

    def move(self, seed):
        with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory() as copy:
            written = folder_under_load(folder, seed)
            shutil.copytree(Path(folder, "version-2"), Path(copy, "version-2"))
            apaches = self.served_by_its_author(copy)
            checked = subprocess.run([TOOL, "data", "check", folder], capture_output=True, text=True, check=False).stdout
            self.assertNotIn("does not match the digest", checked, f"seed {seed}")
            ours = durable_server(folder, "--snap-count", "100")
            self.addCleanup(ours.process.end)
            served = self.served(ours)
            self.check_usage(served, seed)
            if apaches is not None:
                self.same(apaches, served, seed)
            session = connection(ours.address)
            self.assertEqual(missing(session, written.acknowledged), [], f"seed {seed}")
            session.call_all([create("/back"), *(create(f"/back/{i}", str(i)) for i in range(150)),
                              *((DELETE, any_version(f"/back/{i}")) for i in range(20)),
                              (SET_DATA, any_version("/large/0", string("small now")))])
            before = everything(session)
            ours.kill()
            self.same(before, self.served_by_apache(folder), seed)
            return len(before), len(list(Path(folder, "version-2").glob("snapshot.*")))

    def test_there_and_back(self):
        first = int(os.environ.get("ZKR_TEST_SEED", random.randrange(1 << 30)))
        for seed in range(first, first + FOLDERS):
            nodes, snapshots = self.move(seed)
            print(f"seed {seed}: {nodes} nodes, {snapshots} snapshots", flush=True)


if __name__ == "__main__":
    unittest.main()
