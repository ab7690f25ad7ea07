"""Runs Debian's Prometheus and promtool for the tests of `zkr check --prometheus`."""

import http.server
import json
import os
import re
import shutil
import threading
import urllib.request
from pathlib import Path

from tool import FACTOR, wait_until

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "packaging/prometheus"


def program(name):
    """Returns the path of `prometheus` or `promtool`, installed or unpacked by scripts/setup. None if it is missing."""
    return shutil.which(name, path=f"{os.environ['PATH']}:{ROOT}/build/prometheus/usr/bin")


def samples(text):
    """Parses metrics into a dict whose keys include the labels."""
    return {name: float(value) for name, value in re.findall(r"(?m)^(zkr_.*) (\S+)$", text)}


class prometheus:
    """A Prometheus that scrapes the result of `metrics()` and evaluates the server rules without their `for` delays."""

    def __init__(self, test, metrics):
        class handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.end_headers()
                self.wfile.write(metrics().encode())

            def log_message(self, *_):
                pass

        target = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=target.serve_forever, daemon=True).start()
        test.addCleanup(target.server_close)
        test.addCleanup(target.shutdown)
        rules = test.folder / "rules.yml"
        rules.write_text(re.sub(r"(?m)^ +for: .*\n", "", (RULES / "zkr-servers.rules.yml").read_text()))
        config = test.folder / "prometheus.yml"
        config.write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "500ms"},
            "rule_files": [str(rules)],
            "scrape_configs": [{"job_name": "zkr", "static_configs": [{"targets": [f"127.0.0.1:{target.server_port}"]}]}]}))
        self.process = test.start(program("prometheus"), f"--config.file={config}", "--web.listen-address=127.0.0.1:0",
                                  f"--storage.tsdb.path={test.folder}/tsdb")

    def get(self, path):
        address = wait_until(lambda: "Server is ready" in (log := self.process.err())
                             and re.search(r'"Listening on" address=(\S+)', log), "Prometheus to start")[1]
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{address}/api/v1/{path}", timeout=20 * FACTOR) as reply:
            return json.load(reply)["data"]

    def values(self, metric):
        return [one["value"][1] for one in self.get(f"query?query={metric}")["result"]]

    def firing(self):
        return {one["labels"]["alertname"] for one in self.get("alerts")["alerts"] if one["state"] == "firing"}
