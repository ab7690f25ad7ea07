"""A TCP proxy on loopback, for the tests that cut a client off from its servers or put the servers behind one address."""

import contextlib
import random
import select
import socket
import socketserver
import threading


class proxy(socketserver.ThreadingTCPServer):
    """Forwards each connection to a random one of `hosts`. Set `drops` to "replies" or "everything" to lose that data."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, *hosts):
        super().__init__(("127.0.0.1", 0), forwarder)
        self.targets = [("127.0.0.1", int(one.rpartition(":")[2])) for one in hosts]
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.drops = None
        self.generation = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def heal(self):
        """Closes the present connections, and forwards new ones."""
        self.drops = None
        self.generation += 1


class forwarder(socketserver.BaseRequestHandler):
    def handle(self):
        generation = self.server.generation
        with contextlib.suppress(OSError), socket.create_connection(random.choice(self.server.targets)) as target:
            destinations = {self.request: target, target: self.request}
            for one in destinations:
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while generation == self.server.generation:
                for source in select.select(list(destinations), [], [], 0.05)[0]:
                    if self.server.drops == "everything" or (self.server.drops == "replies" and source is target):
                        del destinations[source]  # Nothing more passes in this direction, not even the end of the stream.
                    elif data := source.recv(65536):
                        destinations[source].sendall(data)
                    else:
                        return
