#!/usr/bin/env python3
"""Published files for Apache ZooKeeper: `zkr server` makes of them what Apache does, or says why not.
Usage: configurations_test.py ZKR

configurations/apache.tsv is what Apache's parser made of them; with ZKR_TEST_APACHE=1 it is asked again.
"""

import os
import subprocess
import unittest
from pathlib import Path

from servers import FAST_JVM, JARS, apache_installed
from tool import FACTOR, TOOL

HERE = Path(__file__).parent
FILES = HERE / "configurations"
# What this server cannot obey, or will not: docs/reference/server-fidelity.md.
REFUSED = {"ansible-openstack": "ensemble", "bitnami-tls": "TLS needs a certificate", "strimzi": "ensemble", "bitnami-sasl": "cannot enforce this security setting",
           "docker-three": "ensemble", "wurstmeister": "ensemble", "kubernetes": "purgeInteval: unknown key",
           "nifi-unfilled": "is not HOST:PORT:PORT"}


def recorded():
    """FILE -> KEY -> VALUE."""
    found = {}
    for line in (FILES / "apache.tsv").read_text(encoding="utf-8").splitlines():
        file, setting = line.split("\t")
        key, value = setting.split("=", 1)
        found.setdefault(file.removesuffix(".cfg"), {})[key] = value
    return found


class published(unittest.TestCase):
    maxDiff = None

    def printed(self, name):
        return subprocess.run([TOOL, "server", f"{name}.cfg", "--print-config"], cwd=FILES, capture_output=True, text=True,
                              check=False, timeout=60 * FACTOR)

    def test_mean_what_they_mean_to_apache(self):
        for name, apaches in recorded().items():
            with self.subTest(name):
                run = self.printed(name)
                if name in REFUSED:
                    self.assertEqual(run.returncode, 2)
                    self.assertIn(REFUSED[name], run.stderr)
                    continue
                self.assertEqual((run.returncode, run.stderr), (0, ""))
                if "refused" in apaches:
                    self.assertEqual((name, apaches["refused"]), ("solr", "dataDir is not set"))
                    continue
                ours = dict(line.split("=", 1) for line in run.stdout.splitlines() if not line.startswith("#"))
                ours.setdefault("dataLogDir", ours["dataDir"])
                self.assertEqual({key: ours.get(key) for key in apaches if key != "members"},
                                 {key: value for key, value in apaches.items() if key != "members"})

    def test_are_all_recorded(self):
        self.assertEqual(sorted(recorded()), sorted(file.stem for file in FILES.glob("*.cfg")))

    @unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1" and apache_installed(), "only with scripts/test --apache")
    def test_apache_still_says_so(self):
        asked = ["java", *FAST_JVM, "-cp", JARS, str(HERE / "ReadConfigurations.java"),
                 *sorted(file.name for file in FILES.glob("*.cfg"))]
        said = subprocess.run(asked, cwd=FILES, capture_output=True, text=True, check=True, timeout=120 * FACTOR).stdout
        self.assertEqual(said, (FILES / "apache.tsv").read_text(encoding="utf-8"))


if __name__ == "__main__":
    unittest.main()
