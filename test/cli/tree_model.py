"""A model of what the tree commands do to an ensemble, and a raw client that reads and writes such trees.

A tree is a dict from the whole path to a `znode`. It leaves out the server's own /zookeeper."""

import base64
import hashlib
import struct
from typing import NamedTuple, Optional

from durable import acl, connection, string
from node_requests import CREATE, DELETE, GET_ACL, GET_CHILDREN, GET_DATA, SET_ACL, SET_DATA, multi

OPEN = ((31, b"world", b"anyone"),)
EXISTS = 3
ANY_VERSION = struct.pack(">i", -1)


class znode(NamedTuple):
    data: Optional[bytes] = b""
    acl: tuple = OPEN
    counter: int = 0  # The number of the next sequential child.


def digest_entry(credentials):
    user = credentials.split(b":")[0]
    return (31, b"digest", user + b":" + base64.b64encode(hashlib.sha1(credentials).digest()))


def parent(path):
    return path.rsplit("/", 1)[0] or "/"


def join(top, rest):
    return (top.rstrip("/") + rest).rstrip("/") or "/"


def is_within(path, top):
    return top in ("/", path) or path.startswith(top + "/")


def is_guard(path):
    """Whether this is one of the ephemeral znodes with which mv protects a deletion."""
    return "/_zkr_mv_" in path


def subtree(tree, top):
    """Returns the znodes at or below `top`, by their paths relative to it."""
    return {path[len(top.rstrip("/")):] or "/": node for path, node in tree.items() if is_within(path, top)}


def create(tree, path, node):
    """Adds a znode and its missing parents, and counts the creation as a server does."""
    above = parent(path)
    if above not in tree:
        create(tree, above, znode())
    tree[above] = tree[above]._replace(counter=tree[above].counter + 1)
    tree[path] = node._replace(counter=0)


def copied(tree, wanted, root, mode):
    """Returns `tree` after the znodes `wanted` were written to it, or None if the command must refuse.

    `root` is the target's chroot or "/". `mode` is "new", "same" (as for mv), "keep" or "replace"."""
    if root == "/" and "/zookeeper" in wanted:
        return None
    after = dict(tree)
    for path, node in sorted(wanted.items()):
        there = tree.get(path)
        if there is None:
            create(after, path, node)
        elif mode == "replace":
            after[path] = node._replace(counter=there.counter)
        elif path == root and node.acl in (OPEN, there.acl) and not (node.data and there.data and node.data != there.data):
            after[path] = there._replace(data=there.data or node.data)
        elif mode == "new" or (mode == "same" and node[:2] != there[:2]):
            return None
    for path, node in wanted.items():
        after[path] = after[path]._replace(counter=max(node.counter, after[path].counter))
    return after


def nullable(data):
    return struct.pack(">i", -1) if data is None else string(data)


def create_request(path, data=b"", flags=0):
    return (CREATE, string(path) + nullable(data) + acl(OPEN) + struct.pack(">i", flags))


def take_string(body, at):
    length = struct.unpack_from(">i", body, at)[0]
    return (None, at + 4) if length < 0 else (body[at + 4:at + 4 + length], at + 4 + length)


class tree_client(connection):
    """Shares no code with the tool."""

    def authenticate(self, credentials):
        self.send(struct.pack(">iii", -4, 100, 0) + string("digest") + string(credentials))
        self.receive()

    def succeed(self, requests):
        replies = self.call_all(requests)
        assert not any(code for code, _ in replies), [code for code, _ in replies]
        return [body for _, body in replies]

    def write(self, tree):
        """Writes a tree whose ancestors exist. A counter ends up at least as high as the number of children."""
        requests = []
        for path, node in sorted(tree.items()):
            requests.append((SET_DATA, string(path) + nullable(node.data) + ANY_VERSION) if path == "/" else
                            create_request(path, node.data))
            gap = node.counter - sum(parent(other) == path != other for other in tree)
            scratch = join(path, "/gap")
            requests += [create_request(scratch), (DELETE, string(scratch) + ANY_VERSION)] * gap
        self.succeed(requests + [(SET_ACL, string(path) + acl(node.acl) + ANY_VERSION)
                                 for path, node in tree.items() if node.acl != OPEN])

    def tree(self, top="/"):
        found, level = {}, [top]
        while level:
            bodies = self.succeed([request for path in level for request in (
                (GET_DATA, string(path) + b"\0"), (GET_ACL, string(path)), (GET_CHILDREN, string(path) + b"\0"))])
            below = []
            for i, path in enumerate(level):
                got, listed, names = bodies[3 * i:3 * i + 3]
                data, at = take_string(got, 0)
                cversion, children = struct.unpack_from(">36xi16xi", got, at)
                entries, at = [], 4
                for _ in range(struct.unpack_from(">i", listed)[0]):
                    permissions = struct.unpack_from(">i", listed, at)[0]
                    scheme, at = take_string(listed, at + 4)
                    who, at = take_string(listed, at)
                    entries.append((permissions, scheme, who))
                found[path] = znode(data, tuple(entries), (cversion + children) // 2)
                at = 4
                while at < len(names):
                    name, at = take_string(names, at)
                    below.append(join(path, "/" + name.decode()))
            level = [path for path in below if path != "/zookeeper"]
        return found

    def stat(self, path):
        """Returns the czxid, the version and the owner of a znode, or None."""
        (code, body), = self.call_all([(EXISTS, string(path) + b"\0")])
        return None if code else struct.unpack_from(">q24xi8xq", body)

    def commit(self, requests):
        """Returns whether a transaction was applied."""
        (code, body), = self.call_all([multi(requests)])
        return code == 0 and struct.unpack_from(">i", body)[0] != -1

    def next_numbers(self, paths):
        """Creates a sequential child of each znode, and returns the numbers that the server assigned."""
        return [int(body[-10:]) for body in self.succeed([create_request(join(path, "/probe-"), flags=2) for path in paths])]
