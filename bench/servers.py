"""The two servers that are compared, as processes: the bundled one, and Apache ZooKeeper from Debian's package."""

import atexit
import contextlib
import json
import pathlib
import re
import resource
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from report import BUILD

JARS = [f"/usr/share/java/{name}.jar" for name in ("zookeeper", "slf4j-api")]
CURATOR = ":".join(f"/usr/share/java/{name}.jar" for name in (
    "curator-recipes", "curator-framework", "curator-client", "guava", "zookeeper", "slf4j-api", "commons-cli", "metrics-core",
    "snappy-java"))
PATIENCE_S = 60
# What both read; the bundled server keeps its nodes in memory unless it is told a folder. Forced syncs are what makes
# Apache durable; without a folder to be compared in, it does without.
CONFIGURATION = """tickTime=2000
maxSessionTimeout=600000
clientPort={port}
clientPortAddress=127.0.0.1
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=*
"""
BUNDLED_OPTIONS = {"tickTime": "--tick-time={}ms", "maxSessionTimeout": "--max-session-timeout={}ms", "clientPort": "--port={}",
                   "clientPortAddress": "--address={}", "maxClientCnxns": "--max-client-connections={}",
                   "4lw.commands.whitelist": "--four-letter-words={}", "secureClientPort": "--tls-port={}",
                   "ssl.keyStore.location": "--tls-certificate={}", "ssl.clientAuth": "--tls-client-auth={}"}


def session(port: int, timeout: float = PATIENCE_S) -> socket.socket | None:
    """A socket with a session of ten minutes, or None where nobody gives one."""
    try:
        to = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        to.sendall(struct.pack(">iiqiqi16s?", 45, 0, 0, 600_000, 0, 16, bytes(16), False))
        reply = b""
        while len(reply) < 41:
            part = to.recv(41 - len(reply))
            if not part:
                return None
            reply += part
        return to if struct.unpack_from(">q", reply, 12)[0] else None
    except OSError:
        return None


def is_alive(session_socket: socket.socket) -> bool:
    """Whether a ping is answered."""
    try:
        session_socket.sendall(struct.pack(">iii", 8, -2, 11))
        with session_socket.makefile("rb") as replies:  # The reply may arrive in parts.
            return len(replies.read(20)) == 20
    except OSError:
        return False


def version(address: str, port: int) -> str:
    with socket.create_connection((address, port), PATIENCE_S) as to, to.makefile() as reply:
        to.sendall(b"srvr")
        found = re.search(r"version: ([\d.]+)", reply.read())
    return found[1] if found else sys.exit(f"the server on port {port} does not report its version")


def check_session_timeout(address: str, port: int, timeout_ms: int) -> None:
    """Exits unless the server accepts this session timeout as it is."""
    with socket.create_connection((address, port), PATIENCE_S) as to, to.makefile("rb") as replies:
        to.sendall(struct.pack(">iiqiqi16s?", 45, 0, 0, timeout_ms, 0, 16, bytes(16), False))
        negotiated = struct.unpack_from(">i", replies.read(41), 8)[0]
        to.sendall(struct.pack(">iii", 8, 1, -11))  # closeSession
        replies.read(20)
    if negotiated != timeout_ms:
        sys.exit(f"the server {address}:{port} changes a session timeout of {timeout_ms} ms to {negotiated} ms")


def round_trip_us(port: int, pings: int = 50) -> float:
    """Measures the median time of a ping."""
    times = []
    with session(port) or sys.exit(f"no server answers on port {port}") as to:
        for _ in range(pings):
            began = time.perf_counter()
            if not is_alive(to):
                sys.exit(f"the server on port {port} does not answer a ping")
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


class counting_proxy(subprocess.Popen[str]):
    """A running bench_delay. The comment in proxy/delay.cpp lists its commands."""

    def __init__(self, port: int, delay_us: float) -> None:
        super().__init__([str(BUILD / "bench/bench_delay"), str(port), str(round(delay_us))],
                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.stdout
        self.port = int(self.stdout.readline())

    def command(self, line: str) -> dict[str, int]:
        assert self.stdout
        print(line, file=self.stdin, flush=True)
        return json.loads(self.stdout.readline())


@contextlib.contextmanager
def proxy(port: int, delay_us: float) -> Iterator[int]:
    with counting_proxy(port, delay_us) as running:
        yield running.port


def delayed(port: int, delay_us: float) -> contextlib.AbstractContextManager[int]:
    """Provides a port that leads to `port`, and adds `delay_us` to each round trip, including the proxy's own overhead."""
    if not delay_us:
        return contextlib.nullcontext(port)
    with proxy(port, delay_us) as trial:
        overhead = round_trip_us(trial) - round_trip_us(port) - delay_us
    return proxy(port, delay_us - min(max(overhead, 0), delay_us / 2))


class server:
    """A server that was started, until its first session; how long that took is `start_s`."""

    def __init__(self, name: str, command: list[Any], port: int) -> None:
        self.name = name
        self.port = port
        began = time.monotonic()
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.pid = self.process.pid
        while (first := session(port, 0.2)) is None:
            if self.process.poll() is not None or time.monotonic() - began > PATIENCE_S:
                sys.exit(f"{name} does not serve")
            time.sleep(0.0005)
        self.start_s = time.monotonic() - began
        first.close()

    def resident(self, collected: bool = True) -> int:
        """Resident memory in bytes; of Java, what is left of it after a collection."""
        if collected and self.name == "Apache":
            subprocess.run(["jcmd", str(self.pid), "GC.run"], check=True, stdout=subprocess.DEVNULL)
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text(encoding="ascii").splitlines():
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
        return 0

    def load(self, *words: object) -> Any:
        """Runs the load program against this server; gives what it measured."""
        return load(words[0], "--port", str(self.port), "--pid", str(self.pid), *words[1:])

    def end(self) -> None:
        self.process.kill()
        self.process.wait()


def load(*words: object) -> Any:
    done = subprocess.run([BUILD / "bench/bench_load", *map(str, words)], check=False, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"bench_load {' '.join(map(str, words))}: {done.stderr}")
    return json.loads(done.stdout) if done.stdout else None


def free_port() -> int:
    """Reserves a port until this process exits. Only a server with SO_REUSEADDR can listen on it."""
    reserved = socket.socket()
    atexit.register(reserved.close)
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    return reserved.getsockname()[1]


def check_installed(apache: bool = True, programs: str = "bench_load") -> None:
    if not (BUILD / "zkr").exists() or not all((BUILD / "bench" / program).exists() for program in programs.split()):
        sys.exit(f"build it first: cmake --preset release && cmake --build --preset release --target zkr {programs}")
    # Thousands of connections: as many descriptors as the system allows, for the servers too.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    if apache and not (shutil.which("jcmd") and all(pathlib.Path(jar).exists() for jar in JARS)):
        sys.exit("Apache ZooKeeper or Java is not installed: scripts/setup --apache --foreign")


@contextlib.contextmanager
def bundled(data: str | None = None, more: str = "", build: pathlib.Path = BUILD) -> Iterator[server]:
    """The bundled server; with a folder for its data it is durable. `more`: further lines of zoo.cfg."""
    port = free_port()
    settings = dict(line.split("=", 1) for line in (CONFIGURATION.format(port=port) + more).splitlines())
    del settings["admin.enableServer"]
    # A server with a zoo.cfg needs a data directory, so the settings become options.
    words = [BUNDLED_OPTIONS[key].format(value) for key, value in settings.items()] + ([f"--data={data}"] if data else [])
    running = server("bundled", [build / "zkr", "server", *words], port)
    try:
        yield running
    finally:
        running.end()


@contextlib.contextmanager
def apache(data: str | None = None, more: str = "", as_ensemble: bool = False) -> Iterator[server]:
    """Apache ZooKeeper, with the heap that its own scripts give it (1000 MB). With `as_ensemble`, it leads an ensemble of one."""
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="zkr-bench-") as folder:
        config = pathlib.Path(folder, "zoo.cfg")
        main = "ZooKeeperServerMain"
        if as_ensemble:
            main = "quorum.QuorumPeerMain"
            more += f"standaloneEnabled=false\ninitLimit=50\nsyncLimit=2\nserver.1=127.0.0.1:{free_port()}:{free_port()}\n"
            pathlib.Path(data or folder, "myid").write_text("1", encoding="ascii")
        config.write_text(CONFIGURATION.format(port=port) + more +
                          (f"dataDir={data}\n" if data else f"dataDir={folder}\nforceSync=no\n"), encoding="ascii")
        running = server("Apache", ["java", "-Xmx1000m", "-cp", ":".join(JARS), f"org.apache.zookeeper.server.{main}", str(config)], port)
        try:
            yield running
        finally:
            running.end()
