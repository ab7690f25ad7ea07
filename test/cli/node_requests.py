"""Requests about nodes as (type, body) pairs for durable.connection, and a whole tree by them."""

import contextlib
import struct

from durable import EVERYBODY, acl, connection, string

CREATE, DELETE, SET_DATA, SET_ACL, GET_DATA, GET_ACL, GET_CHILDREN, CHECK = 1, 2, 5, 7, 4, 6, 8, 13
MULTI, CREATE_CONTAINER, CREATE_TTL = 14, 19, 21
LISTED = [(31, b"world", b"anyone"), (1, b"ip", b"127.0.0.1")]


def create(path, data="", kind=CREATE, flags=0, who=None):
    body = string(path) + string(data) + acl(who or EVERYBODY) + struct.pack(">i", flags)
    return (kind, body + struct.pack(">q", 3_600_000) if kind == CREATE_TTL else body)


def multi(operations):
    parts = [struct.pack(">ibi", kind, 0, -1) + body for kind, body in operations]
    return (MULTI, b"".join(parts) + struct.pack(">ibi", -1, 1, -1))


def send(address, request):
    with contextlib.closing(connection(address)) as session:
        (code, _), = session.call_all([request])
    assert code == 0, code


def delete_unasked(address, path):
    """Deletes a znode as zkCli does, even that of a holder."""
    send(address, (DELETE, string(path) + struct.pack(">i", -1)))


def overwrite(address, path, data):
    """Sets the data of a znode as zkCli does, even that of a configuration store."""
    send(address, (SET_DATA, string(path) + string(data) + struct.pack(">i", -1)))


def everything(session):
    """Path to the replies about data, stat and lists, byte for byte."""
    found = {}
    todo = ["/"]
    while todo:
        asked = [one for path in todo for one in ((GET_DATA, string(path) + b"\0"), (GET_ACL, string(path)))]
        replies = session.call_all(asked)
        found |= {path: (replies[2 * i], replies[2 * i + 1]) for i, path in enumerate(todo)}
        # Of the stat at the end of the data: the number of children.
        parents = [path for path in todo if struct.unpack_from(">i", found[path][0][1], len(found[path][0][1]) - 12)[0]]
        todo = []
        for path, (code, names) in zip(parents, session.call_all([(GET_CHILDREN, string(one) + b"\0") for one in parents])):
            assert code == 0
            at = 4
            while at < len(names):
                length = struct.unpack_from(">i", names, at)[0]
                todo.append(path.rstrip("/") + "/" + names[at + 4:at + 4 + length].decode())
                at += 4 + length
    return found


__all__ = ["CHECK", "CREATE", "CREATE_CONTAINER", "CREATE_TTL", "DELETE", "GET_ACL", "GET_CHILDREN", "GET_DATA", "LISTED",
           "MULTI", "SET_ACL", "SET_DATA", "create", "delete_unasked", "everything", "multi", "overwrite"]
