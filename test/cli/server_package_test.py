#!/usr/bin/env python3
"""Installs and upgrades the package zkr-server with dpkg in a temporary root, and checks which installations purge old files.

Usage: server_package_test.py CMAKE. The package has its real maintainer scripts and zoo.cfg, but no program."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CMAKE = sys.argv.pop(1)
SOURCE = Path(__file__).resolve().parents[2]
DEBIAN = SOURCE / "packaging/debian"
CONFIG = "etc/zkr-server/zoo.cfg"
# Up to release 0.5.0, this was a conffile.
OLD_CONFIG = "tickTime=2000\ndataDir=/var/lib/zkr-server\nclientPort=2181\nclientPortAddress=127.0.0.1\n"


@unittest.skipUnless(shutil.which("dpkg-deb"), "needs dpkg")
class installations(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.folder / "root"
        self.config = self.root / CONFIG
        self.data = self.root / "var/lib/zkr-server"
        for name in ("info", "updates"):
            (self.root / "var/lib/dpkg" / name).mkdir(parents=True)
        (self.root / "var/lib/dpkg/status").touch()
        (self.folder / "bin").mkdir()
        for name in ("adduser", "systemctl"):  # They would change this host.
            (self.folder / "bin" / name).symlink_to(shutil.which("true"))

    def run_program(self, *words):
        run = subprocess.run(words, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL, umask=0o022,
                             env=os.environ | {"PATH": f"{self.folder}/bin:{os.environ['PATH']}"})
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)
        return run.stderr

    def dpkg(self, *words):
        return self.run_program("dpkg", f"--root={self.root}", f"--log={self.folder}/log",
                                "--force-script-chrootless,not-root,bad-path,unsafe-io", *words)

    def install(self, version):
        tree = Path(tempfile.mkdtemp(dir=self.folder)) / "server"
        for directory in (tree / "DEBIAN", (tree / CONFIG).parent):
            directory.mkdir(parents=True)
        (tree / "DEBIAN").chmod(0o755)
        if version == "0.5.0":
            (tree / CONFIG).write_text(OLD_CONFIG)
            (tree / "DEBIAN/conffiles").write_text(f"/{CONFIG}\n")
        else:
            shutil.copy(DEBIAN / "zoo.cfg", tree / CONFIG)
            self.run_program("env", f"DESTDIR={tree}", CMAKE, f"-DCPACK_TEMPORARY_DIRECTORY={tree.parent}", "-P",
                             SOURCE / "cmake/package_policy.cmake")  # as CPack does
            for name in re.search(r"set\(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA (.*)\)", (SOURCE / "cmake/packages.cmake").read_text())[1].split():
                Path(shutil.copy(DEBIAN / name, tree / "DEBIAN")).chmod(0o755)
        (tree / "DEBIAN/control").write_text(f"Package: zkr-server\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: test\n")
        self.run_program("dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, f"{tree}.deb")
        return self.dpkg("--install", f"{tree}.deb")

    def settings(self):
        return dict(re.findall(r"(?m)^([^#\n]+)=(.*)$", self.config.read_text()))

    def test_a_new_installation_purges_and_limits_its_logs(self):
        (self.data / "lost+found").mkdir(parents=True)
        self.install("1")
        settings = self.settings()
        self.assertEqual((settings["dataDir"], settings["autopurge.purgeInterval"]), ("/var/lib/zkr-server", "1"))
        self.assertLess((int(settings["autopurge.snapRetainCount"]) + 1) * int(settings["snapSizeLimitInKb"]), 100_000)
        self.assertEqual(self.config.stat().st_mode & 0o777, 0o644)
        self.install("2")
        self.assertEqual(self.settings(), settings)

    def test_an_upgrade_leaves_an_unedited_file_as_it_is(self):
        self.install("0.5.0")
        for version in ("1", "1", "2"):
            self.assertNotIn("warning: unable", self.install(version))
            self.assertEqual(self.config.read_text(), OLD_CONFIG)

    def test_an_upgrade_keeps_the_edits(self):
        for version in ("0.5.0", "1"):
            self.install(version)
            self.config.write_text("dataDir=/srv/zk\n")
            self.install("2")
            self.assertEqual(self.config.read_text(), "dataDir=/srv/zk\n")
            self.dpkg("--purge", "zkr-server")

    def test_an_installation_after_a_removal_is_not_new(self):
        self.install("0.5.0")
        for version in ("1", "2"):
            self.dpkg("--remove", "zkr-server")
            self.install(version)
            self.assertEqual(self.config.read_text(), OLD_CONFIG)

    def test_a_deleted_file_comes_back_without_purging(self):
        self.install("0.5.0")
        self.config.unlink()
        self.install("1")
        self.assertEqual(set(self.settings()), {"tickTime", "dataDir", "clientPort", "clientPortAddress"})

    def test_an_installation_over_existing_data_does_not_purge(self):
        (self.data / "version-2").mkdir(parents=True)
        self.assertIn("set autopurge.purgeInterval=1", self.install("1"))
        self.assertEqual(set(self.settings()), {"tickTime", "dataDir", "clientPort", "clientPortAddress"})

    def test_a_file_that_was_there_before_the_package_stays(self):
        self.config.parent.mkdir(parents=True)
        self.config.write_text("dataDir=/srv/zk\n")
        self.install("1")
        self.assertEqual(self.config.read_text(), "dataDir=/srv/zk\n")

    def test_purging_the_package_removes_the_configuration_and_keeps_the_data(self):
        (self.data / "version-2").mkdir(parents=True)
        for versions in (["1"], ["0.5.0", "1"]):
            for version in versions:
                self.install(version)
            self.dpkg("--purge", "zkr-server")
            self.assertEqual((self.config.parent.exists(), (self.data / "version-2").exists()), (False, True))


if __name__ == "__main__":
    unittest.main()
