#!/usr/bin/env python3
"""The C library's real resolver behind search domains, with a name server in private namespaces. Usage: dns_test.py ZKR"""

import re
import signal
import socket
import struct
import subprocess
import threading
import unittest

from namespaces import enter_private_network, has_namespaces
from tool import TOOL, tool_test, wait_until

NO_ERROR, SERVER_FAILURE, NO_SUCH_NAME = 0, 2, 3
TYPE_A, TYPE_CNAME = 1, 5
TEMPORARY = "Temporary failure"  # glibc's text for EAI_AGAIN
HOST, ALIAS = "zk.prod.corp.test", "zk.alias.test"


class name_server(threading.Thread):
    """Has one address record, and an alias of it. `zones` maps a domain to the response code for all names in it, or to None for silence."""

    def __init__(self):
        super().__init__(daemon=True)
        self.zones = {}
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        self.start()

    def run(self):
        while True:
            query, sender = self.socket.recvfrom(512)
            labels, end = [], 12
            while query[end]:
                labels.append(query[end + 1:end + 1 + query[end]].decode())
                end += 1 + query[end]
            name = ".".join(labels).lower()
            usual = NO_ERROR if name in (HOST, ALIAS) else NO_SUCH_NAME
            code = next((code for zone, code in self.zones.items() if name.endswith("." + zone)), usual)
            if code is None:
                continue
            has_record = code == usual == NO_ERROR and query[end + 2] == TYPE_A
            records = []
            if has_record:
                host = b"".join(bytes([len(label)]) + label.encode() for label in HOST.split(".")) + b"\0"
                if name == ALIAS:
                    records.append(struct.pack("!HHHIH", 0xC00C, TYPE_CNAME, 1, 0, len(host)) + host)
                records.append(host + struct.pack("!HHIH4B", TYPE_A, 1, 0, 4, 127, 0, 0, 1))
            header = query[:2] + struct.pack("!5H", 0x8180 | code, 1, len(records), 0, 0)
            self.socket.sendto(header + query[12:end + 5] + b"".join(records), sender)


class search_domains(tool_test):
    dns = None

    def setUp(self):
        if self.dns is None:
            self.skipTest("this process may not create namespaces")
        super().setUp()
        self.port = self.servers.split(":")[1]
        for name, text in (("nsswitch.conf", "passwd: files\nhosts: files dns\n"),
                           ("resolv.conf", "nameserver 127.0.0.1\nsearch first.test corp.test. .\noptions timeout:1 attempts:1\n")):
            (self.folder / name).write_text(text, encoding="ascii")
            subprocess.run(["mount", "--bind", self.folder / name, f"/etc/{name}"], check=True)
            self.addCleanup(subprocess.run, ["umount", f"/etc/{name}"], check=True)

    def test_a_command_outlasts_the_outage_of_a_search_domain(self):
        for zones in ({"corp.test": SERVER_FAILURE}, {"corp.test": None}, {"prod": NO_ERROR, "corp.test": SERVER_FAILURE}):
            with self.subTest(zones):
                self.dns.zones = zones
                waiting = self.start(TOOL, "--verbose", "--servers", f"zk.prod:{self.port}", "--timeout", "10m", "ls", "/")
                wait_until(lambda one=waiting: "DNS lookup of zk.prod" in one.err() or not one.running(), "a failed lookup")
                self.dns.zones = {}
                self.assertEqual(waiting.wait(), 0, waiting.err())

    def lookup_after_a_disconnect(self, name, zones):
        """Returns what a running command says of `name` once `zones` apply. One search domain fails all the time."""
        self.dns.zones = {"first.test": SERVER_FAILURE}
        server = self.start(TOOL, "server", "--port", "0")
        port = wait_until(lambda: server.out().endswith("\n") and server.out(), "the server").split(":")[-1].strip()
        candidate = self.start(TOOL, "--verbose", "--servers", f"{name}:{port}", "elect", "/primary", "--events")
        wait_until(lambda: candidate.events("granted"), "the leadership")
        self.dns.zones |= zones
        server.send(signal.SIGKILL)
        said = wait_until(lambda: re.search(r"DNS lookup of .*\n", candidate.err()), "a failed lookup")[0]
        candidate.end()
        return said

    def test_a_failing_search_domain_does_not_hide_a_deleted_name(self):
        for name in HOST, HOST.upper(), "zk.prod", ALIAS:
            with self.subTest(name):
                said = self.lookup_after_a_disconnect(name, {"corp.test": NO_SUCH_NAME, "alias.test": NO_SUCH_NAME})
                self.assertNotIn(TEMPORARY, said)

    def test_an_outage_does_not_count_as_the_deletion_of_a_known_name(self):
        for name, zone in (HOST, "corp.test"), ("zk.prod", "corp.test"), (ALIAS, "alias.test"):
            with self.subTest(name):
                self.assertIn(TEMPORARY, self.lookup_after_a_disconnect(name, {zone: SERVER_FAILURE}))

    def test_a_mistyped_name_fails_at_once(self):
        for name, zones in (("zk.prdo", {}), ("zk", {}), ("zk.prdo", {"first.test": NO_ERROR}), ("zk.prdo.", {"corp.test": SERVER_FAILURE})):
            with self.subTest(name=name, zones=zones):
                self.dns.zones = zones
                self.fails(1, "none of the servers could be resolved", "--servers", f"{name}:{self.port}", "--timeout", "10m", "ls", "/")


if __name__ == "__main__":
    if has_namespaces():
        enter_private_network()
        search_domains.dns = name_server()
    unittest.main()
