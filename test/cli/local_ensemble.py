"""A base class for tests that run Apache ZooKeeper with settings of their own."""

import contextlib
import os
import shutil
import unittest

from ensemble_test import ensemble_test, free_ports
from servers import ask


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class local_ensemble(ensemble_test):
    @contextlib.contextmanager
    def configured(self, count, *options, settings=()):
        """Creates the files of an ensemble, in which `settings` override the usual ones. Stops its servers at the end."""
        first = free_ports(4 * count)
        self.ports = list(range(first, first + count))
        self.env = {"ZKR_SERVERS": ",".join(f"127.0.0.1:{port}" for port in self.ports),
                    "JVMFLAGS": " ".join(one for one in settings if one.startswith("-D"))}
        self.must("init", count, "--client-port", first, "--quorum-port", first + count, "--election-port", first + 2 * count, *options)
        for index, config in enumerate(self.configs()):
            own = [line.replace("PORT", str(first + 3 * count + index)) for line in settings if not line.startswith("-D")]
            config.write_text(config.read_text() + "\n".join(["forceSync=no", *own, ""]))
        try:
            yield
        finally:
            self.ensemble("stop")
            for config in self.configs():
                shutil.rmtree(config.parent)

    def configs(self):
        return sorted(self.folder.glob("member-*/zoo.cfg"))

    def must(self, action, *words):
        done = self.ensemble(action, *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done

    def ports_of(self, mode):
        return [port for port in self.ports if f"Mode: {mode}" in ask(port, "srvr")]
