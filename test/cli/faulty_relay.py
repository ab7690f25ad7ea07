"""Runs the tool through TCP relays that lose one of its requests or replies, or kill it at that request. An
application can also act between two of its requests."""

import contextlib
import dataclasses
import os
import select
import socket
import struct
import subprocess
import tempfile
import time

from durable import string
from tool import FACTOR

WRITES = {1, 2, 5, 7, 14, 15, 19, 21}
PING, SYNC = 11, 9
BARRIER_XID = 0x7FFFFFF0
EVENT_XID = b"\xff" * 4


@dataclasses.dataclass
class fault:
    skip: int  # The number of matching requests that pass first. The fault has happened once this is negative.
    only_writes: bool
    applied: bool  # The server receives the request, and only the reply is lost.
    kills: bool

    def hits(self, opcode):
        if opcode == PING or (self.only_writes and opcode not in WRITES):
            return False
        self.skip -= 1
        return self.skip == -1


class bystander:
    """Acts while the tool runs. The servers have answered every earlier request when `act` is called."""

    def wants(self, frame):
        """Returns whether to act before the server receives this request."""
        return False

    def act(self, frame):
        pass


def split_frames(buffer):
    """Removes the complete frames from a bytearray and yields them, each with its length."""
    while len(buffer) >= 4 and len(buffer) >= (end := 4 + int.from_bytes(buffer[:4], "big")):
        yield bytes(buffer[:end])
        del buffer[:end]


class link:
    """One connection of the tool, and the connection to the server behind it."""

    def __init__(self, client, port):
        self.client = client
        self.server = socket.create_connection(("127.0.0.1", port), timeout=20 * FACTOR)
        for end in (self.client, self.server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.requests, self.replies = bytearray(), bytearray()
        self.has_handshake = False
        self.unanswered = 0

    def forward_requests(self, planned, other, links):
        """Returns False at the end of the connection or at the fault."""
        received = self.client.recv(1 << 16)
        self.requests += received
        passed, is_hit = [], False
        for frame in split_frames(self.requests):
            if self.has_handshake and other.wants(frame):
                self.send(passed)
                for one in links:
                    one.await_replies()
                other.act(frame)
            is_hit = self.has_handshake and planned is not None and planned.hits(struct.unpack_from(">i", frame, 8)[0])
            self.has_handshake = True
            if not is_hit or planned.applied:
                passed.append(frame)
            if is_hit:
                break
        self.send(passed)
        return bool(received) and not is_hit

    def send(self, frames):
        self.unanswered += len(frames)
        self.server.sendall(b"".join(frames))
        frames.clear()

    def await_replies(self):
        with contextlib.suppress(ConnectionError):
            while self.unanswered > 0 and self.forward_replies():
                pass

    def forward_replies(self):
        received = self.server.recv(1 << 16)
        self.replies += received
        frames = list(split_frames(self.replies))
        self.unanswered -= sum(frame[4:8] != EVENT_XID for frame in frames)
        self.client.sendall(b"".join(frames))
        return bool(received)

    def close(self):
        """Waits until the server has applied every forwarded request, so that none takes effect later."""
        barrier = struct.pack(">ii", BARRIER_XID, SYNC) + string("/")
        with contextlib.suppress(ConnectionError):
            if self.has_handshake:
                self.server.sendall(string(barrier))
            while self.has_handshake and (received := self.server.recv(1 << 16)):
                self.replies += received
                if any(frame[4:8] == barrier[:4] for frame in split_frames(self.replies)):
                    break
        self.server.close()
        self.client.close()


class relays:
    """Gives a server any number of additional addresses, which work while `run` is running."""

    def __init__(self):
        self.ports = {}

    def add(self, address):
        listener = socket.create_server(("127.0.0.1", 0))
        self.ports[listener] = int(address.split(":")[1])
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def redirect(self, old, new):
        """Makes the addresses of one server lead to another one."""
        old, new = (int(address.split(":")[1]) for address in (old, new))
        self.ports = {listener: new if port == old else port for listener, port in self.ports.items()}

    def close(self):
        for listener in self.ports:
            listener.close()

    def run(self, words, env, planned=None, other=bystander()):
        """Returns the exit status and the standard error of a command."""
        with tempfile.TemporaryFile() as errors:
            process = subprocess.Popen(words, env=env, stdin=subprocess.DEVNULL,
                                       stdout=subprocess.DEVNULL, stderr=errors)
            ended = os.pidfd_open(process.pid)
            links = []
            try:
                deadline = time.monotonic() + 60 * FACTOR
                while True:
                    ends = [ended, *self.ports, *(end for one in links for end in (one.client, one.server))]
                    ready = select.select(ends, [], [], 60 * FACTOR)[0]
                    assert ready and time.monotonic() < deadline, f"the tool hangs: {os.pread(errors.fileno(), 1 << 16, 0)}"
                    if not self.relay(ready, links, planned, other) or ended in ready:
                        break
            finally:
                process.kill()
                status = process.wait()
                os.close(ended)
                for one in links:
                    one.close()
            errors.seek(0)
            return status, errors.read().decode()

    def relay(self, ready, links, planned, other):
        """Returns False if the tool is to be killed."""
        for one in list(links):
            try:
                is_open = one.client not in ready or one.forward_requests(planned, other, links)
                # A bystander's turn may have consumed the replies.
                if is_open and one.server in ready and select.select([one.server], [], [], 0)[0]:
                    is_open = one.forward_replies()
            except ConnectionError:
                is_open = False
            if planned and planned.kills and planned.skip < 0:
                return False
            if not is_open:
                links.remove(one)
                one.close()
        links += [link(listener.accept()[0], port) for listener, port in self.ports.items() if listener in ready]
        return True
