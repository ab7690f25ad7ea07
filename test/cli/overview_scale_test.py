#!/usr/bin/env python3
"""Measures `zkr overview` for two sizes of a tree, and for two depths of a queue. Usage: overview_scale_test.py ZKR

ZKR_TEST_OVERVIEW_ZNODES sets the larger number of znodes, among which there is one recipe per hundred. With ZKR_TEST_APACHE=1, the
server is Apache ZooKeeper.
"""

import json
import os
import re
import select
import socket
import threading
import time
import unittest

import apache
from cost import HAS_GNU_TIME, check_linear_growth, measure
from node_requests import create, multi, overwrite
from overview_test import EPHEMERAL_SEQUENTIAL, contender, fleet_test, instance
from servers import ask
from tool import FACTOR, TOOL

ZNODES = int(os.environ.get("ZKR_TEST_OVERVIEW_ZNODES", "8000"))
EPHEMERAL = 1


def contenders(path, marker):
    return [create(path), *(create(f"{path}/{contender(marker)}", f"host-{n}", flags=EPHEMERAL_SEQUENTIAL) for n in range(3))]


def job(path):
    hour = int(time.time()) // 3600 * 3_600_000
    runs = [{"id": "host-1", "scheduled_ms": hour - n * 3_600_000, "started_ms": hour - n * 3_600_000, "took_ms": 5, "status": 0,
             "outcome": "succeeded", "fencing_token": 4_294_967_296 + n, "schedule": "CRON_TZ=UTC 0 * * * *"} for n in range(100)]
    return [create(path + "-runs", json.dumps(runs))]


def queue(path):
    data = {"tasks": "next=1 capacity=10", "taken": "next=1"}
    return [create(path), *(create(f"{path}/{name}", data.get(name, ""))
                            for name in ("tasks", "taken", "later", "dead", "workers", "idle", "producers"))]


def group(path):
    terms = "weight=1\nzone=\ngrace_ms=0\ndraining=0\n"
    return [create(path), create(f"{path}/config", "partition_group=1\ncount=16\nstandbys=0\npaused=0\n"),
            *(create(f"{path}/{name}") for name in ("members", "drained", "plan", "owners", "epochs", "checkpoints", "routes")),
            *contenders(f"{path}/planner", "latch-"), create(f"{path}/members/a", terms, flags=EPHEMERAL),
            create(f"{path}/plan/a", terms + "owns=0-15\nstandby=\n"), create(f"{path}/routes/a", "7=0-15\n", flags=EPHEMERAL),
            *(create(f"{path}/epochs/{n}") for n in range(16)),
            *(create(f"{path}/owners/{n}", "id=a\n", flags=EPHEMERAL) for n in range(16))]


def members(path, data):
    return [create(path), *(create(f"{path}/{n}", data(n), flags=EPHEMERAL) for n in range(5))]


def configuration(path):
    uuid = "01234567-89ab-cdef-0123-456789abcdef"
    return [create(path, f"zkr-config 1\n1 {uuid} 1 4 0123456789abcdef 0\n"), create(f"{path}/data-{uuid}-0", "a=1\n")]


RECIPES = [lambda path: contenders(path, "lock-"), lambda path: contenders(path, "latch-"), job, queue, group, configuration,
           lambda path: members(path, lambda n: instance("shop", n)), lambda path: members(path, lambda n: "10.0.0.1")]


class overview_scale(fleet_test):
    def setUp(self):
        super().setUp()
        if apache.WANTED:
            server = apache.apache_server(self.folder)
            self.addCleanup(server.stop)
            self.servers = self.env["ZKR_SERVERS"] = server.address

    def requests(self):
        return int(re.search(r"Received: (\d+)", ask(int(self.servers.rsplit(":", 1)[1]), "srvr"))[1])

    def costs(self, count):
        top = f"/{count}"
        self.create_all(create(top))
        for number in range(count // 100):  # one recipe, and ordinary znodes in directories of ten
            app = f"{top}/app-{number}"
            znodes = [create(app), *RECIPES[number % len(RECIPES)](f"{app}/recipe")]
            znodes += [create(f"{app}/d{n // 10}" + (f"/n{n}" if n % 10 else ""), "x" * 200) for n in range(100 - len(znodes))]
            self.create_all(multi(znodes))
        self.assertEqual([one["state"] for one in self.overview(top)["recipes"]], ["ok"] * (count // 100))
        before = self.requests()
        self.succeeds("overview", top)
        requests = self.requests() - before
        print(f"overview, {count} znodes: {requests} requests")
        self.assertLess(requests, count / 3)
        found = {}
        for form in ((), ("--json",), ("--prometheus",)):
            name = " ".join(("overview", *form))
            started = time.monotonic()
            found[name] = measure([TOOL, "overview", top, *form], self.env)
            seconds = time.monotonic() - started
            self.assertTrue(self.session.exists(top))  # which keeps the session of the ephemeral znodes alive
            print(f"{name}, {count} znodes: {seconds:.2f} s elapsed")
            if count <= 100_000:
                self.assertLess(seconds, 5 * FACTOR)
                self.assertLess(found[name][1], 95)
        return found

    @unittest.skipUnless(HAS_GNU_TIME, "needs GNU time")
    def test_ten_times_the_znodes_cost_about_ten_times_as_much(self):
        check_linear_growth(self, self.costs, ZNODES, "znodes")

    def bytes_received_by(self, *words):
        """Runs the tool through a relay."""
        host, port = self.servers.rsplit(":", 1)
        received = []

        def relay(listener):
            with listener.accept()[0] as tool, socket.create_connection((host, int(port))) as server:
                while data := (source := select.select([tool, server], [], [])[0][0]).recv(65536):
                    (server if source is tool else tool).sendall(data)
                    received.append(len(data) if source is server else 0)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            thread = threading.Thread(target=relay, args=(listener,), daemon=True)
            thread.start()
            self.succeeds("--servers", f"127.0.0.1:{listener.getsockname()[1]}", *words)
            thread.join()
        return sum(received)

    def test_the_data_of_large_znodes_is_not_read(self):
        self.create_all(create("/large"), *(create(f"/large/{n}", "x" * 200_000) for n in range(50)))
        self.assertLess(self.bytes_received_by("overview", "/large"), 2_000_000)

    def test_the_cost_of_a_queue_does_not_depend_on_its_depth(self):
        for path, depth in (("/a", 3), ("/b", 3000)):
            self.create_all(multi(queue(path)))
            third = depth // 3
            self.create_all(*(create(f"{path}/tasks/{n + 1}") for n in range(depth)),
                            *(create(f"{path}/dead/{n + 1}", "5 failed") for n in range(third)),
                            *(create(f"{path}/later/{third + n + 1}-1-1") for n in range(third)))
            overwrite(self.servers, f"{path}/tasks", f"next={depth + 1} capacity=10000")
            overwrite(self.servers, f"{path}/taken", f"next={2 * third + 1}")
            self.assertEqual(self.recipes(path)[path]["findings"], ["dead_letters", "no_worker"])
        for view in (("overview",), ("queue", "status")):
            self.assertAlmostEqual(self.bytes_received_by(*view, "/a"), self.bytes_received_by(*view, "/b"), delta=100)


if __name__ == "__main__":
    unittest.main()
