"""zkr status, and zkr ensemble: files without Java, servers with scripts/test --apache."""

import json
import os
import random
import re
import shutil
import socket
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from tool import FACTOR, TICK_MS, TOOL, signal, tool_test, wait_until

# Several voters run Debian's release only on request.
os.environ["ZKRECIPES_ZOOKEEPER"] = os.environ.get("ZKRECIPES_ZOOKEEPER") or "system"


def free_ports(count):
    """The first of `count` ports in a row that are free. Connections of others are given none of these by the system: it
    takes 32768 and more for them (ip_local_port_range)."""
    while True:
        port = random.randrange(10_000, 32_000)
        try:
            for i in range(count):
                with socket.socket() as one:
                    one.bind(("127.0.0.1", port + i))
            return port
        except OSError:
            continue


class ensemble_test(tool_test):
    def run_tool(self, *words):
        """Runs the tool to its end; its output as text."""
        return subprocess.run([TOOL, *map(str, words)], capture_output=True, check=False, timeout=120 * FACTOR, text=True,
                              env=os.environ | self.env)

    def ensemble(self, action, *words):
        return self.run_tool("--timeout", f"{60 * FACTOR}s", "ensemble", action, "--dir", self.folder, *words)


class status(ensemble_test):
    def test_a_standalone_server(self):
        done = self.run_tool("status")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("standalone", done.stdout)
        self.assertIn("a standalone server", done.stdout)

    def test_nobody_there(self):
        port = free_ports(2)
        done = self.run_tool("--timeout", "2s", "status", f"127.0.0.1:{port},127.0.0.1:{port + 1}")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Connection refused", done.stdout)
        self.assertIn("no quorum: 0 of 2 servers are serving; a majority of the voters must be running", done.stdout)

    def test_connections_are_those_of_others(self):
        leader = self.elect("/e")
        wait_until(lambda: " leads, " in leader.out(), "a leader")
        self.assertEqual(json.loads(self.succeeds("status", "--json"))["members"][0]["connections"], 1)

    def test_json(self):
        said = json.loads(self.succeeds("status", "--json"))
        self.assertEqual(said["members"][0]["role"], "standalone")
        self.assertEqual(said["serving"], 1)

    def plays(self, answer):
        """A server that gives one answer. @return its address."""
        server = socket.create_server(("127.0.0.1", 0))

        def play():
            with server, server.accept()[0] as asker:
                asker.recv(4)
                asker.sendall(answer.encode())

        playing = threading.Thread(target=play)
        playing.start()
        self.addCleanup(playing.join)
        return f"127.0.0.1:{server.getsockname()[1]}"

    def test_one_that_may_not_be_asked(self):
        done = self.run_tool("status", self.plays("srvr is not executed because it is not in the whitelist.\n"))
        self.assertEqual(done.returncode, 1)
        self.assertIn("srvr is not executed because it is not in the whitelist", done.stdout)

    def test_observers_count_for_no_majority(self):
        hosts = [self.plays(f"Zookeeper version: 3.8.0-x\nZxid: 0x100000001\nMode: {mode}\nNode count: 5\n")
                 for mode in ("leader", "follower", "observer", "observer")]
        done = self.run_tool("status", ",".join([*hosts, f"127.0.0.1:{free_ports(1)}"]))
        self.assertIn(f"quorum: 2 of 3 voters are serving; the leader is {hosts[0]}; it is unknown how many more can fail\n", done.stdout)

    def test_one_that_accepts_and_says_nothing(self):
        with socket.create_server(("127.0.0.1", 0)) as mute:
            done = self.run_tool("--timeout", "200ms", "status", f"127.0.0.1:{mute.getsockname()[1]}")
        self.assertEqual(done.returncode, 1)
        self.assertIn("timed out", done.stdout)

    def test_bad_hosts(self):
        done = self.run_tool("status", "a:b")
        self.assertEqual(done.returncode, 2)
        self.assertIn("the port is not a number", done.stderr)


class files(ensemble_test):
    def test_init_writes_files_and_says_where_clients_go(self):
        done = self.ensemble("init", "3", "--client-port", "3181")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("servers: 127.0.0.1:3181,127.0.0.1:3182,127.0.0.1:3183\n", done.stdout)
        for number in (1, 2, 3):
            self.assertEqual((self.folder / f"member-{number}/data/myid").read_text(), f"{number}\n")
            text = (self.folder / f"member-{number}/zoo.cfg").read_text()
            self.assertIn(f"clientPort={3180 + number}\n", text)
            self.assertIn("server.2=127.0.0.1:2889:3889\n", text)
            # What fits the client's defaults: docs/operating/ensemble.md.
            self.assertIn("\ntickTime=1000\n", text)
            self.assertIn("\nsyncLimit=3\n", text)
            self.assertIn("\nmaxSessionTimeout=40000\n", text)

    def test_a_tick_that_is_asked_for_comes_with_the_limits_of_apaches_sample(self):
        self.assertEqual(self.ensemble("init", "1", "--tick-time", "2s").returncode, 0)
        text = (self.folder / "member-1/zoo.cfg").read_text()
        for line in ("tickTime=2000", "initLimit=10", "syncLimit=5"):
            self.assertIn(f"\n{line}\n", text)
        self.assertNotIn("maxSessionTimeout=", text)

    def test_a_short_tick_leaves_time_to_copy_data_and_allows_long_sessions(self):
        self.assertEqual(self.ensemble("init", "3", "--tick-time", "50ms").returncode, 0)
        text = (self.folder / "member-1/zoo.cfg").read_text()
        composed = (Path(__file__).resolve().parents[2] / "compose/fast.yml").read_text().split("EXTRA: >-")[1].split("JVMFLAGS")[0]
        for line in ("tickTime=50", "initLimit=400", "syncLimit=4", "maxSessionTimeout=40000",
                     *(line for line in composed.split() if "closeSocketAsync" not in line)):
            self.assertIn(f"\n{line}\n", text)

    def test_what_is_there_stays(self):
        (self.folder / "member-3").mkdir()
        done = self.ensemble("init", "3")
        self.assertEqual(done.returncode, 1)
        self.assertIn("member-3", done.stderr)
        self.assertIn("already exists", done.stderr)
        self.assertFalse((self.folder / "member-1").exists())

    def test_even_numbers_are_no_gain(self):
        self.assertIn("4 servers tolerate no more failures than 3", self.ensemble("init", "4").stdout)

    def test_wrong_usage(self):
        for words, says in [(("init", "0"), "not in range"), (("init", "3", "--client-port", "65535"), "65535"),
                            (("restart",), "subcommand")]:
            done = self.ensemble(*words)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(says, done.stderr)
        for action in ("start", "stop", "status"):
            done = self.ensemble(action)
            self.assertEqual(done.returncode, 1)
            self.assertIn("create it with zkr ensemble init", done.stderr)

    def test_a_broken_configuration_is_named(self):
        self.ensemble("init", "1")
        (self.folder / "member-1/zoo.cfg").write_text("tickTime=2000\n")
        done = self.ensemble("status")
        self.assertEqual(done.returncode, 1)
        self.assertIn("member-1/zoo.cfg", done.stderr)
        self.assertIn("clientPort is missing or invalid", done.stderr)

    def test_what_would_lose_data_is_refused(self):
        """Two empty members of three are a majority, and throw away what the third has."""
        self.ensemble("init", "3", "--client-port", str(free_ports(3)))
        (self.folder / "member-3/data/version-2").mkdir()
        (self.folder / "member-3/data/version-2/log.1").touch()
        bystander = self.start("sleep", "1000")
        started = Path(f"/proc/{bystander.pid}/stat").read_text().rsplit(")", 1)[1].split()[19]
        (self.folder / "member-1/pid").write_text(f"{bystander.pid} {started}\n")
        self.addCleanup(lambda: self.ensemble("stop", "--member", "2"))
        done = self.ensemble("start", "--member", "2")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(done.stderr,
                         "zkr: ensemble: start member 3 first; otherwise servers without data could form a quorum and discard its data\n")
        self.assertFalse((self.folder / "member-2/pid").exists())

    def test_a_lost_folder_is_written_again_and_not_started_where_that_would_lose_data(self):
        self.ensemble("init", "3", "--client-port", str(free_ports(3)))
        before = (self.folder / "member-2/zoo.cfg").read_text()
        for number in (1, 3):
            (self.folder / f"member-{number}/data/version-2").mkdir()
            (self.folder / f"member-{number}/data/version-2/log.1").touch()
        shutil.rmtree(self.folder / "member-2")
        self.assertIn("0 of 3 servers are serving", self.ensemble("status").stdout)
        done = self.ensemble("start", "--member", "2")
        self.assertEqual(done.returncode, 1)
        self.assertEqual(done.stderr,
                         "zkr: ensemble: recreated the missing directory of member 2; it will copy the data from the other servers\n"
                         "zkr: ensemble: start member 1 first; otherwise servers without data could form a quorum and discard its data\n")
        self.assertEqual((self.folder / "member-2/zoo.cfg").read_text(), before)
        self.assertEqual((self.folder / "member-2/data/myid").read_text(), "2\n")
        self.assertFalse((self.folder / "member-2/pid").exists())

    def test_members_of_other_machines_are_none_of_this_one(self):
        self.ensemble("init", "3", "--client-port", str(free_ports(3)))
        for number in (1, 3):
            shutil.rmtree(self.folder / f"member-{number}")
        configuration = self.folder / "member-2/zoo.cfg"
        configuration.write_text(re.sub(r"(server\.[13]=)127\.0\.0\.1", r"\g<1>192.0.2.1", configuration.read_text()))
        self.assertEqual(len(json.loads(self.ensemble("status", "--json").stdout)["members"]), 1)
        self.assertEqual(self.ensemble("stop", "--member", "3").returncode, 2)
        self.assertEqual(self.ensemble("stop", "--member", "2").returncode, 0)
        self.assertFalse((self.folder / "member-3").exists())

    def test_stop_waits_for_the_threads_that_outlive_the_main_thread(self):
        self.ensemble("init", "1")
        program = ("import ctypes, threading; "
                   "threading.Thread(target=threading.Event().wait).start(); ctypes.CDLL(None).pthread_exit(None)")
        server = subprocess.Popen([sys.executable, "-c", program])
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        stat = Path(f"/proc/{server.pid}/stat")
        wait_until(lambda: stat.read_text().split()[2] == "Z", "the end of the main thread")
        (self.folder / "member-1/pid").write_text(f"{server.pid} {stat.read_text().split()[21]}\n")
        self.assertEqual(self.ensemble("stop").returncode, 0)
        self.assertEqual(server.poll(), -signal.SIGTERM)

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "only root can start a process as another user")
    def test_stop_fails_if_a_server_keeps_running(self):
        self.ensemble("init", "1")
        server = self.start("setpriv", "--reuid=65534", "sleep", "1000")
        stat = Path(f"/proc/{server.pid}/stat")
        wait_until(lambda: "(sleep)" in stat.read_text(), "the change of user")
        (self.folder / "member-1/pid").write_text(f"{server.pid} {stat.read_text().split()[21]}\n")
        tool = self.start("setpriv", "--bounding-set=-kill", "--inh-caps=-kill", TOOL, "ensemble", "stop", "--dir", self.folder,
                          env=self.env)
        self.assertEqual(tool.wait(30), 1)
        self.assertIn(f"the server (PID {server.pid}) is still running", tool.err())
        self.assertEqual(self.ensemble("stop").returncode, 0)
        self.assertFalse(server.running())

    def test_stop_finds_a_server_whose_pid_file_is_lost(self):
        self.ensemble("init", "1")
        server = self.start(sys.executable, "-c", "import signal; signal.pause()",
                            "org.apache.zookeeper.server.quorum.QuorumPeerMain", self.folder / "member-1/zoo.cfg")
        self.assertEqual(self.ensemble("stop").returncode, 0)
        self.assertEqual(server.process.poll(), -signal.SIGTERM)

    def test_a_pid_that_is_somebody_elses_is_left_alone(self):
        self.ensemble("init", "1", "--client-port", str(free_ports(1)))
        bystander = self.start("sleep", "1000")
        (self.folder / "member-1/pid").write_text(f"{bystander.pid} 1\n")
        self.assertEqual(self.ensemble("stop").returncode, 0)
        self.assertIsNone(bystander.process.poll())


@unittest.skipUnless(os.environ.get("ZKR_TEST_APACHE") == "1", "only with scripts/test --apache")
class servers(ensemble_test):
    def setUp(self):
        super().setUp()
        self.addCleanup(lambda: self.ensemble("stop"))
        client = free_ports(9)
        self.hosts = ",".join(f"127.0.0.1:{client + i}" for i in range(3))
        done = self.ensemble("init", "3", "--client-port", client, "--quorum-port", client + 3,
                             "--election-port", client + 6, "--tick-time", f"{TICK_MS * FACTOR}ms")
        self.assertEqual(done.returncode, 0, done.stderr)

    def logs(self):
        """The members' last words."""
        return "".join(f"{path}:\n{path.read_text(errors='replace')[-2000:]}\n" for path in self.folder.glob("member-*/log"))

    def members(self):
        return json.loads(self.run_tool("status", self.hosts, "--json").stdout)

    def test_from_an_empty_folder_to_a_quorum_and_its_loss(self):
        done = self.ensemble("start")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr + self.logs())
        self.assertIn("quorum: all 3 servers are serving", done.stdout)
        self.assertRegex((self.folder / "member-1/log").read_text(), r"(?m)^\d{4}-\d\d-\d\dT[\d:.]{12}(Z|[-+][\d:]{5}) .* INFO ")
        roles = sorted(one["role"] for one in self.members()["members"])
        self.assertEqual(roles, ["follower", "follower", "leader"])

        self.assertEqual(self.run_tool("--servers", self.hosts, "create", "/a", "x").returncode, 0)
        first = self.members()["leader"]
        number = self.hosts.split(",").index(first) + 1
        self.assertEqual(self.ensemble("stop", "--member", number).returncode, 0)
        second = wait_until(lambda: self.members()["leader"], "another leader", limit=60)
        self.assertNotEqual(second, first)
        self.assertIn("2 of 3 servers are serving", self.run_tool("status", self.hosts).stdout)
        self.assertEqual(self.run_tool("--servers", self.hosts, "get", "/a").stdout, "x")

        other = self.hosts.split(",").index(second) + 1
        self.assertEqual(self.ensemble("stop", "--member", other).returncode, 0)
        wait_until(lambda: self.members()["serving"] == 0, "the loss of the quorum", limit=60)
        done = self.ensemble("status")
        self.assertEqual(done.returncode, 1)
        self.assertIn("no quorum: 0 of 3 servers are serving; 2 must be running", done.stdout)

        done = self.ensemble("start")
        self.assertIn("quorum: all 3 servers are serving", done.stdout)
        self.assertEqual(self.run_tool("--servers", self.hosts, "get", "/a").stdout, "x")
        self.assertEqual(self.ensemble("stop").returncode, 0)
        self.assertEqual([one["role"] for one in self.members()["members"]], ["unreachable"] * 3)

    def kill(self, number):
        os.kill(int((self.folder / f"member-{number}/pid").read_text().split()[0]), signal.SIGKILL)

    def test_a_start_right_after_a_kill_and_beside_another_start(self):
        self.assertEqual(self.ensemble("start").returncode, 0, self.logs())
        for number in (1, 2, 3):
            self.kill(number)
            starts = [self.start(TOOL, "--timeout", f"{60 * FACTOR}s", "ensemble", "start", "--dir", self.folder, *words)
                      for words in (("--member", str(number)), ())]
            for one in starts:
                self.assertEqual(one.wait(60), 0, one.out() + one.err())
                self.assertIn("all 3 servers are serving", one.out())

    def test_a_lost_folder_comes_back_with_the_others_data(self):
        self.assertEqual(self.ensemble("start").returncode, 0, self.logs())
        self.assertEqual(self.run_tool("--servers", self.hosts, "create", "/a", "x").returncode, 0)
        lost = self.hosts.split(",").index(self.members()["leader"])
        shutil.rmtree(self.folder / f"member-{lost + 1}")  # while it runs
        done = self.ensemble("start")
        self.assertIn("all 3 servers are serving", done.stdout, done.stderr)
        self.assertIn(f"zkr: ensemble: recreated the missing directory of member {lost + 1}; "
                      "it will copy the data from the other servers\n", done.stderr)
        self.assertEqual(self.run_tool("--servers", self.hosts.split(",")[lost], "get", "/a").stdout, "x")

    def give_old_data(self, member):
        """Those of a single server, with a node."""
        data = self.folder / "single"
        single = self.start(TOOL, "server", "--port", "0", "--data", data)
        line = wait_until(lambda: single.out().endswith("\n") and single.out(), "the server's address")
        self.assertEqual(self.run_tool("--servers", line.split()[-1], "create", "/old", "kept").returncode, 0)
        single.send(signal.SIGTERM)
        self.assertEqual(single.wait(), 0)
        shutil.copytree(data / "version-2", self.folder / f"member-{member}/data/version-2")

    def test_from_one_server_to_three_with_its_data(self):
        self.give_old_data(1)
        self.assertIn("no quorum", self.ensemble("start", "--member", "1").stdout)
        self.assertIn("2 of 3 servers are serving", self.ensemble("start", "--member", "2").stdout)
        self.assertIn("all 3 servers are serving", self.ensemble("start").stdout)
        third = self.hosts.split(",")[2]
        self.assertEqual(self.run_tool("--servers", third, "get", "/old").stdout, "kept")

    def test_from_one_server_to_three_at_once(self):
        """The one with data is the last of them: the others are not to elect one of themselves meanwhile."""
        self.give_old_data(3)
        done = self.ensemble("start")
        self.assertIn("all 3 servers are serving", done.stdout, done.stderr + self.logs())
        self.assertEqual(self.run_tool("--servers", self.hosts, "get", "/old").stdout, "kept")

    def test_observers_have_no_vote(self):
        for path in self.folder.glob("member-*/zoo.cfg"):
            path.write_text(re.sub(r"(?m)^(server\.3=.*)$", r"\1:observer", path.read_text()))
        self.assertIn("all 3 servers are serving", self.ensemble("start").stdout, self.logs())
        self.assertEqual([one["role"] for one in self.members()["members"]].count("observer"), 1)
        self.assertEqual(self.ensemble("stop", "--member", "3").returncode, 0)
        self.assertIn("2 of 2 voters are serving; ", self.ensemble("status").stdout)

    def test_from_one_server_to_three_and_back_and_to_three_again(self):
        """Each ensemble begins a new epoch, which is the upper half of its transactions' ids."""
        version_2 = [self.folder / f"member-{number}/data/version-2" for number in (1, 2, 3)]

        def at_ours(name, before):
            folder = self.folder / "single"
            single = self.start(TOOL, "server", "--port", "0", "--data", folder)
            servers = wait_until(lambda: single.out().endswith("\n") and single.out(), "the server's address").split()[-1]
            epoch = self.create(servers, name, before)
            single.send(signal.SIGTERM)
            self.assertEqual(single.wait(), 0)
            for member in version_2:
                shutil.rmtree(member, ignore_errors=True)
                shutil.copytree(folder / "version-2", member)
            return epoch

        def at_apaches(name, before):
            self.assertIn("all 3 servers are serving", self.ensemble("start").stdout)
            epoch = self.create(self.hosts, name, before)
            leader = self.hosts.split(",").index(self.members()["leader"])
            self.assertEqual(self.ensemble("stop").returncode, 0)
            for kind in ("currentEpoch", "acceptedEpoch"):
                self.assertEqual((version_2[leader] / kind).read_text(), str(epoch))
            shutil.rmtree(self.folder / "single")
            shutil.copytree(version_2[leader], self.folder / "single/version-2")
            return epoch

        self.assertEqual([at_ours("/a", []), at_apaches("/b", ["/a"]), at_ours("/c", ["/a", "/b"]),
                          at_apaches("/d", ["/a", "/b", "/c"]), at_ours("/e", ["/a", "/b", "/c", "/d"])], [0, 1, 1, 2, 2])

    def create(self, servers, name, before):
        """Creates a node where those must be. Gives the epoch in which it came."""
        for one in before:
            self.assertEqual(self.run_tool("--servers", servers, "get", one).stdout, one)
        self.assertEqual(self.run_tool("--servers", servers, "create", name, name).returncode, 0)
        return json.loads(self.run_tool("--servers", servers, "stat", "--json", name).stdout)["stat"]["czxid"] >> 32

    def test_a_member_that_cannot_run_is_reported_with_its_log(self):
        (self.folder / "member-2/data/myid").write_text("7\n")
        done = self.ensemble("start", "--new")  # Server 2 now seems to be on another host.
        self.assertEqual(done.returncode, 1)
        self.assertIn("a server has exited; see", done.stderr)
        self.assertIn("member-*/log", done.stderr)


if __name__ == "__main__":
    unittest.main()
