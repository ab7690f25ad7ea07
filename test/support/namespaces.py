"""Hosts in network namespaces, on a network that has no route to anything else. All of it ends with the process."""

import contextlib
import os
import re
import socket
import subprocess
import sys
from pathlib import Path

OWN_ADDRESS = "10.0.0.254"
UNSHARE = ["unshare", *["--map-root-user"] * (os.geteuid() != 0), "--net", "--pid", "--mount-proc", "--kill-child"]
TUTORIAL = Path(__file__).resolve().parents[2] / "docs/operating/production.md"
BACKEND = """
import contextlib, socket, sys
listener = socket.create_server(("", 8080))
while True:
    with contextlib.suppress(ConnectionError), listener.accept()[0] as caller:
        caller.sendall(sys.argv[1].encode())
"""


def ip(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def has_namespaces():
    return subprocess.run([*UNSHARE, "ip", "link", "add", "name", "main", "type", "bridge"], check=False).returncode == 0


def enter_private_network():
    """Runs this program again as the first process of new namespaces, so that its end also ends all that it has started."""
    if os.environ.pop("IN_PRIVATE_NETWORK", None) is None:
        os.execvpe("unshare", [*UNSHARE, *sys.orig_argv], os.environ | {"IN_PRIVATE_NETWORK": "1", "PATH": os.environ["PATH"] + ":/usr/sbin"})
    ip("link set lo up", "link add name main address 02:00:00:00:00:fe up type bridge", "link add name apart up type bridge",
       f"address add {OWN_ADDRESS}/24 dev main")


class Host:
    """The host 10.0.0.NUMBER. A command that starts with `prefix` runs on it."""

    def __init__(self, number):
        self.address, self.link = f"10.0.0.{number}", f"host{number}"
        self.keeper = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
        with self.keeper.stdout as started:
            started.readline()
        self.prefix = ["nsenter", f"--net=/proc/{self.keeper.pid}/ns/net"]
        ip(f"link add name {self.link} master main up type veth peer name eth0 netns {self.keeper.pid}")
        ip("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up", prefix=self.prefix)


@contextlib.contextmanager
def cut_off(*hosts):
    """The hosts reach only each other, like the processes of one machine. All other packets vanish without an error."""
    ip(*(f"link set {host.link} master apart" for host in hosts))
    try:
        yield
    finally:
        ip(*(f"link set {host.link} master main" for host in hosts))


def start_load_balancer(hosts, directory):
    """Starts HAProxy as the tutorial configures it, and on each host a service that replies with the host's address."""
    configuration = Path(directory, "haproxy.cfg")
    configuration.write_text(re.search(r"```text\n(global\n.*?)```", TUTORIAL.read_text("utf-8"), re.DOTALL)[1])
    services = [subprocess.Popen([*host.prefix, sys.executable, "-c", BACKEND, host.address]) for host in hosts]
    return [*services, subprocess.Popen(["haproxy", "-q", "-db", "-n", "200", "-f", configuration])]


def served_by(timeout=0.02):
    """Sends a request to the load balancer. Returns the address of the host that replies, or an empty string."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 8000), timeout) as connection:
        return connection.recv(100).decode()
    return ""
