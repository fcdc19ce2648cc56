"""Compares three Zebu servers with three etcd servers. The load for etcd comes from h2load, as gRPC requests.

h2load repeats one request, so each etcd server gets requests for one key. Zebu gets them for three znodes.
"""

import contextlib
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import urllib.request
from typing import NamedTuple

from harness import FOLDER, ROUNDS, SECONDS, bench, hosts, median, running  # first, because it extends the path

# isort: split
from ensemble import Ensemble, end_with_parent, free_ports, wait_for

VALUE_BYTES = 1024


class Workload(NamedTuple):
    name: str
    method: str
    connections: int
    in_flight: int


WORKLOADS = [
    Workload("writes", "Put", 33, 16),
    Workload("reads", "Range", 33, 16),
    Workload("writes of 3 clients", "Put", 3, 1),
]


def grpc_message(method: str, key: bytes) -> bytes:
    """A Put of 1 KB, or a serializable Range. Like a read of ZooKeeper, that is answered without asking the leader."""
    value = bytes([0x12, 0x80 | VALUE_BYTES & 0x7F, VALUE_BYTES >> 7]) + bytes(VALUE_BYTES)
    serializable = bytes([0x38, 1])
    message = bytes([0x0A, len(key)]) + key + (value if method == "Put" else serializable)
    return bytes([0]) + len(message).to_bytes(4, "big") + message


class Etcd:
    """Three servers with default settings. Only the limit of the database is higher, since every write adds to it."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.urls = [f"http://127.0.0.1:{port}" for port in free_ports(3)]
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        self.folder.mkdir()
        peers = {f"e{number}": f"http://127.0.0.1:{port}" for number, port in enumerate(free_ports(3))}
        for (name, peer), url in zip(peers.items(), self.urls, strict=True):
            options = {
                "name": name,
                "data-dir": self.folder / name,
                "listen-client-urls": url,
                "advertise-client-urls": url,
                "listen-peer-urls": peer,
                "initial-advertise-peer-urls": peer,
                "initial-cluster": ",".join(f"{name}={peer}" for name, peer in peers.items()),
                "quota-backend-bytes": 8 << 30,
            }
            command = ["etcd", *(f"--{option}={value}" for option, value in options.items())]
            with open(self.folder / f"{name}.log", "wb") as log:
                self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=end_with_parent))
        wait_for("etcd serves", self.revision)

    def close(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        for data in self.folder.glob("*/member"):
            shutil.rmtree(data)

    def revision(self) -> int:
        """The number of writes so far, plus one; 0 while etcd doesn't serve."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with direct.open(f"{self.urls[0]}/v3/kv/range", b'{"key": "aw=="}', timeout=30) as response:
                return int(json.load(response)["header"]["revision"])
        except OSError:
            return 0

    def rate(self, workload: Workload) -> float:
        """Operations per second. h2load doesn't see the errors of gRPC, so the results are checked here."""
        urls = self.urls
        before, loads = self.revision(), []
        for number, url in enumerate(urls):
            body = self.folder / f"request{number}"
            body.write_bytes(grpc_message(workload.method, f"/bench/{number}".encode()))
            command = ["h2load", "-c", workload.connections // len(urls), "-m", workload.in_flight, "-D", SECONDS]
            command += ["-H", "content-type: application/grpc", "-H", "te: trailers", "-d", body]
            command.append(f"{url}/etcdserverpb.KV/{workload.method}")
            loads.append(subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, text=True))
        text = "".join(load.communicate()[0] for load in loads)
        answered = sum(map(int, re.findall(r"(\d+) succeeded", text)))
        if workload.method == "Put":
            confirmed = self.revision() - before
        else:
            confirmed = sum(map(int, re.findall(r"\((\d+)\) data", text))) // VALUE_BYTES
        if not 0 < answered <= confirmed:
            sys.exit(f"etcd answered {answered} requests, but carried out only {confirmed}:\n{text}")
        return answered / SECONDS


def zebu_rate(ensemble: Ensemble, workload: Workload) -> float:
    load = ("--connections", workload.connections, "--in-flight", workload.in_flight, "--znodes", 3, "--warm-up", 0)
    reads = 0 if workload.method == "Put" else 100
    report = bench("mix", "--reads", reads, *load, "--duration", SECONDS, "-s", hosts(ensemble), "--name", "zebu")
    return median(report, "zebu", "throughput")


def main() -> None:
    lines = []
    with contextlib.closing(Etcd(FOLDER / "etcd")) as etcd, running("zebu") as [ensemble]:
        etcd.start()
        for workload in WORKLOADS:
            pairs = [(zebu_rate(ensemble, workload), etcd.rate(workload)) for _ in range(ROUNDS)]
            ours, theirs = map(statistics.median, zip(*pairs, strict=True))
            ratios = sorted(one / other for one, other in pairs)
            spread = f"{statistics.median(ratios):.1f} | {ratios[0]:.1f} to {ratios[-1]:.1f}"
            lines.append(f"| {workload.name} | {ours:,.0f} | {theirs:,.0f} | {spread} |")
    print(subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout.splitlines()[0])
    print("| Per second | Zebu | etcd | Ratio | All rounds |", "|---|---:|---:|---:|---|", *lines, sep="\n")
    print(f"{len(lines)} measured, 0 missed")


if __name__ == "__main__":
    main()
