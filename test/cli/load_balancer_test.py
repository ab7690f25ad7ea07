#!/usr/bin/env python3
"""Follows docs/operating/production.md, with HAProxy and three hosts. Usage: load_balancer_test.py ZKR"""

import os
import re
import shlex
import tempfile
import unittest

from namespaces import OWN_ADDRESS, TUTORIAL, Host, cut_off, enter_private_network, has_namespaces, served_by, start_load_balancer
from tool import SESSION_MS, TOOL, background, wait_until

IS_ENABLED = os.environ.get("ZKR_TEST_APACHE") == "1"


@unittest.skipUnless(IS_ENABLED, "only with scripts/test --apache")
class load_balancer(unittest.TestCase):
    def test_requests_follow_the_primary(self):
        if not has_namespaces():
            self.skipTest("this process may not create namespaces")
        server = background(TOOL, "server", "--address", OWN_ADDRESS, "--port", "0", "--tick-time", f"{SESSION_MS // 10}ms")
        env = {"ZKR_SERVERS": wait_until(server.out, "the server").split()[-1]}
        line = re.search(r"^zkr (elect .*)", TUTORIAL.read_text("utf-8"), re.MULTILINE)[1]
        words = shlex.split(line)
        words[words.index("--check") + 1] = "true"  # The hosts' service does not speak HTTP.
        candidates = {host: background(*host.prefix, TOOL, *words, "--events", env=env) for host in map(Host, (1, 2, 3))}
        self.processes = start_load_balancer(candidates, self.enterContext(tempfile.TemporaryDirectory()))

        def serving_primary(other_than=None):
            leaders = [host for host, one in candidates.items() if len(one.events("granted")) > len(one.events("ended"))]
            return leaders and leaders[0] is not other_than and all(served_by(1) == leaders[0].address for _ in range(10)) and leaders[0]

        for _ in range(2):
            old = wait_until(serving_primary, "requests to reach only the primary")
            with cut_off(old):
                wait_until(lambda: serving_primary(old), "requests to reach only the successor")


if __name__ == "__main__":
    if IS_ENABLED and has_namespaces():
        enter_private_network()
    unittest.main()
