"""Runs the recipes in Kafka's formats beside a real Kafka broker, on Apache ZooKeeper and on the bundled server. scripts/test-kafka starts it.

usage: real_kafka.py ZKR KAFKA_MEMBER KAFKA_CLASS_PATH [TEST...]

Kafka's controller connects to every registered broker, so the test registers only ports that it has bound itself.
"""

import contextlib
import json
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

import servers

TOOL, MEMBER, KAFKA = sys.argv[1:4]
PATIENCE_S = 3 * servers.PATIENCE_S
METADATA, DESCRIBE_CONFIGS, ALTER_CONFIGS = 3, 32, 33
BROKER_RESOURCE = b"\x04"
MULTI = 14
OUR_CLAIM = '{"version":2,"brokerid":2,"timestamp":"1","kraftControllerEpoch":-1}'


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def array(*items):
    return struct.pack(">i", len(items)) + b"".join(items)


def framed(body):
    return struct.pack(">i", len(body)) + body


def read_frame(stream):
    """Kafka and ZooKeeper frame their messages alike. Returns b"" at the end."""
    return stream.read(int.from_bytes(stream.read(4), "big"))


class reply:
    """Reads the fields of a reply from Kafka."""

    def __init__(self, body):
        self.body = body

    def take(self, count):
        taken, self.body = self.body[:count], self.body[count:]
        return taken

    def number(self, size=4):
        return int.from_bytes(self.take(size), "big", signed=True)

    def string(self):
        size = self.number(2)
        return None if size < 0 else self.take(size).decode()


class kafka_broker:
    def __init__(self, stack, broker_id, hosts):
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="zkr-kafka-")))
        self.port = servers.reserve_port()
        settings = {"broker.id": broker_id, "broker.rack": "kafka", "listeners": f"PLAINTEXT://127.0.0.1:{self.port}", "log.dirs": folder / "data",
                    "zookeeper.connect": hosts, "zookeeper.session.timeout.ms": 30000, "log.cleaner.enable": "false"}
        (folder / "settings").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        self.log_file = folder / "log"
        with self.log_file.open("w") as log:
            command = servers.java("kafka.Kafka", folder / "settings", properties=["log4j2.level=INFO"], class_path=KAFKA)
            self.process = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log, cwd=folder))
        stack.callback(self.process.kill)

    def log(self):
        return self.log_file.read_text("utf-8", "replace")

    def request(self, key, version, body):
        with socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE_S) as to, to.makefile("rb") as replies:
            to.sendall(framed(struct.pack(">hhi", key, version, 1) + string("test") + body))
            return reply(read_frame(replies)[4:])

    def metadata(self):
        """Returns the brokers and the controller's ID, as Kafka tells them to its clients."""
        fields = self.request(METADATA, 1, array())
        brokers = [(fields.number(), fields.string(), fields.number(), fields.string()) for _ in range(fields.number())]
        return sorted(brokers), fields.number()

    def setting(self, name):
        fields = self.request(DESCRIBE_CONFIGS, 0, array(BROKER_RESOURCE + string("1") + array(string(name))))
        return reply(fields.body.partition(string(name))[2]).string()

    def alter_setting(self, name, value):
        """Returns Kafka's error code."""
        fields = self.request(ALTER_CONFIGS, 0, array(BROKER_RESOURCE + string("1") + array(string(name) + string(value))) + b"\0")
        fields.take(8)  # the throttle time, and the number of results
        return fields.number(2)


class relayed_connection(socketserver.StreamRequestHandler):
    """Forwards to ZooKeeper. If the relay's `loses_claim` is set, it ends the connection in place of the reply to our next claim."""

    def handle(self):
        self.lost_xid = None
        with socket.create_connection(("127.0.0.1", self.server.target)) as server, contextlib.suppress(OSError):
            threading.Thread(target=self.forward_replies, args=(server.makefile("rb"),), daemon=True).start()
            while frame := read_frame(self.rfile):
                if self.server.loses_claim and frame[4:8] == struct.pack(">i", MULTI) and OUR_CLAIM.encode() in frame:
                    self.server.loses_claim, self.lost_xid = False, frame[:4]
                server.sendall(framed(frame))
            server.shutdown(socket.SHUT_RDWR)

    def forward_replies(self, replies):
        with replies, contextlib.suppress(OSError):
            while (frame := read_frame(replies)) and frame[:4] != self.lost_xid:
                self.request.sendall(framed(frame))
            self.server.lost_replies += bool(frame)
            self.request.shutdown(socket.SHUT_RDWR)


class beside_kafka:
    """The tests of a class share one server and one Kafka broker with the ID 1, because Kafka takes long to start."""

    @classmethod
    def setUpClass(cls):
        cls.stack = stack = cls.enterClassContext(contextlib.ExitStack())
        port = stack.enter_context(cls.server())
        cls.hosts = f"127.0.0.1:{port}"
        cls.kafka = kafka_broker(stack, 1, cls.hosts)
        cls.wait_until(lambda: "] started" in cls.kafka.log(), "Kafka to start")
        cls.our_port = stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        cls.relay = stack.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), relayed_connection))
        cls.relay.target, cls.relay.loses_claim, cls.relay.lost_replies = port, False, 0
        threading.Thread(target=cls.relay.serve_forever, daemon=True).start()
        stack.callback(cls.relay.shutdown)

    def setUp(self):
        self.member = self.enterContext(subprocess.Popen([MEMBER, f"127.0.0.1:{self.relay.server_address[1]}"], stdin=subprocess.PIPE,
                                                         stdout=subprocess.PIPE, text=True))

    @classmethod
    def wait_until(cls, holds, what):
        deadline = time.monotonic() + PATIENCE_S
        while not holds():
            if time.monotonic() > deadline or cls.kafka.process.poll() is not None:
                raise AssertionError(f"waited in vain for {what}; Kafka's log ends with:\n{cls.kafka.log()[-4000:]}")
            time.sleep(0.1)

    def ours(self, *words):
        print(*words, file=self.member.stdin, flush=True)
        return self.member.stdout.readline().strip()

    def zkr(self, *words):
        return subprocess.run([TOOL, "--servers", self.hosts, *words], stdout=subprocess.PIPE, text=True, check=True).stdout

    def epoch_of_broker(self, number):
        return json.loads(self.zkr("stat", "--json", f"/brokers/ids/{number}"))["stat"]["czxid"]

    def kafka_lists(self, *others):
        expected = [(1, "127.0.0.1", self.kafka.port, "kafka"), *others]
        self.wait_until(lambda: self.kafka.metadata()[0] == expected, f"Kafka to list {expected}")

    def test_brokers_of_both_kinds_see_each_other(self):
        epoch = self.ours("register", 2, self.our_port)
        self.assertEqual(self.ours("brokers").split(), [f"1:{self.epoch_of_broker(1)}:127.0.0.1:{self.kafka.port}:kafka",
                                                        f"2:{epoch}:127.0.0.1:{self.our_port}:ours"])
        self.kafka_lists((2, "127.0.0.1", self.our_port, "ours"))
        # Other tools read the fields that Kafka itself ignores.
        theirs, ours = ({name: type(value) for name, value in json.loads(self.zkr("get", f"/brokers/ids/{number}")).items()} for number in (1, 2))
        self.assertEqual({name: ours.get(name) for name in theirs}, theirs)
        self.assertEqual(self.ours("unregister"), "done")
        self.kafka_lists()

    def test_a_duplicate_id_fails_both_ways(self):
        kafkas_epoch = self.epoch_of_broker(1)
        self.assertEqual(self.ours("register", 1, self.our_port), "node_exists")
        our_epoch = int(self.ours("register", 2, self.our_port))
        duplicate = kafka_broker(self.enterContext(contextlib.ExitStack()), 2, self.hosts)
        self.assertEqual(duplicate.process.wait(PATIENCE_S), 1)
        self.assertIn("NodeExists", duplicate.log())
        self.assertEqual((self.epoch_of_broker(1), self.epoch_of_broker(2)), (kafkas_epoch, our_epoch))

    def test_notifications_arrive_both_ways(self):
        notice = '{"version":2,"entity_path":"brokers/1"}'
        self.assertEqual(self.kafka.alter_setting("message.max.bytes", "123456"), 0)
        self.wait_until(lambda: self.ours("notices") == notice, "Kafka's notification")
        self.wait_until(lambda: self.kafka.setting("message.max.bytes") == "123456", "Kafka to apply its own change")
        self.assertEqual(self.ours("publish", "/config/brokers/1", '{"version":1,"config":{"message.max.bytes":"654321"}}', notice), "done")
        self.wait_until(lambda: self.kafka.setting("message.max.bytes") == "654321", "Kafka to apply our change")
        self.wait_until(lambda: self.ours("notices").split() == [notice] * 2, "our own notification")

    def test_the_controller_passes_to_us_and_back_with_rising_epochs(self):
        for loses_reply in (False, True):
            epoch, resignations = int(self.zkr("get", "/controller_epoch")), self.kafka.log().count("Resigned")
            self.assertEqual(json.loads(self.ours("claim", OUR_CLAIM))["brokerid"], 1)
            self.relay.loses_claim = loses_reply
            self.kafka.process.send_signal(signal.SIGSTOP)  # Otherwise Kafka could win the election again.
            try:
                threads = Path(f"/proc/{self.kafka.process.pid}/task")
                self.wait_until(lambda: all(") T " in one.read_text() for one in threads.glob("*/stat")), "Kafka to stop")
                self.zkr("rm", "/controller")
                self.assertEqual(self.ours("claim", OUR_CLAIM), "ours")
            finally:
                self.kafka.process.send_signal(signal.SIGCONT)
            self.assertEqual(self.relay.lost_replies, int(loses_reply))
            self.wait_until(lambda: self.kafka.log().count("Resigned") > resignations, "Kafka to resign")
            self.assertEqual((self.zkr("get", "/controller"), int(self.zkr("get", "/controller_epoch")), self.ours("holds")), (OUR_CLAIM, epoch + 1, "yes"))
            self.assertEqual(self.ours("resign"), "done")
            self.wait_until(lambda: f"Ready to serve as the new controller with epoch {epoch + 2}" in self.kafka.log(), "Kafka to be the controller")
            self.assertEqual((json.loads(self.zkr("get", "/controller"))["brokerid"], int(self.zkr("get", "/controller_epoch"))), (1, epoch + 2))


class on_apache(beside_kafka, unittest.TestCase):
    server = staticmethod(servers.apache)


class on_bundled_server(beside_kafka, unittest.TestCase):
    @staticmethod
    def server():
        return servers.bundled(TOOL)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "--verbose", *sys.argv[4:]])
