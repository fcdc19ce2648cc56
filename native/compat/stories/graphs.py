"""Cuts links between five real servers, and prints how long Zebu and Apache ZooKeeper take to confirm writes again.

The servers have the usual timeouts, and server 5 leads. The environment variable ZEBU names the server program,
APACHE_CLASS_PATH the classes of Apache's, and ZEBU_TEST_DIR the folder for logs and data.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import os
import pathlib
import re
import shutil
import socket
import struct
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in (".", "faults", "../tests/kazoo")]

import hosts
from certificates import Authority
from choices import Story
from member import Member, MemberList, build_preload
from network import Network

SERVERS = range(1, 6)
LEADER = 5
TICK, SYNC_LIMIT = 2, 5
# Zebu must confirm a write within this time after the cuts, and keep that leader.
BOUND = TICK * (SYNC_LIMIT + 2)
# After three times initLimit, a case counts as stalled.
PATIENCE = 60
# "12" cuts the link between servers 1 and 2, and "1>2" only what 1 sends to 2. "x" kills the leader after the cuts.
GRAPHS = [
    "15 25 35",
    "15 25 35 45",
    "12 15 25 35",
    "13 15 35 45",
    "14 24 x",
    "12 34 x",
    "12 13 24 x",
    "12 14 15 24 25 45",
    "23 24 25 34 35 45",
    "13 14 15 34 35 45",
    "13 14 15 24 25 35",
    "14 15 24 25 35",
    "12 13 15 25 35 45",
    "15 24 25 34 35",
    "14 15 23 25 34 35",
    "13 15 24 25 45",
    "1>5 2>5 3>5 4>5",
    "5>1 5>2 5>3",
    "1>5 2>5 3>5 1>4 2>4",
    "5>1 2>5 3>5 4>1 2>4",
]


@dataclasses.dataclass
class Result:
    # Seconds from the cuts to a confirmed write. None after `PATIENCE`.
    seconds: float | None
    stays: bool

    def __str__(self) -> str:
        if self.seconds is None:
            return "none"
        return f"{self.seconds:.1f} s" + ("" if self.stays else ", then another leader")


def ask(server_id: int, request: bytes) -> bytes:
    """Sends a request to the client port. A server that is down or doesn't serve gives an empty answer."""
    with contextlib.suppress(OSError), socket.create_connection((hosts.address(server_id), 2181), 0.5) as connection:
        connection.sendall(request)
        return connection.recv(4096)
    return b""


def term(server_id: int) -> int | None:
    """The epoch in which this server leads."""
    status = ask(server_id, b"srvr").decode()
    zxid = re.search(r"Zxid: 0x(\w+)", status)
    return int(zxid[1], 16) >> 32 if zxid and "Mode: leader" in status else None


def writing_leader() -> tuple[int, int] | None:
    """The leader that confirms a write, with its epoch. A new session is a write."""
    connect = struct.pack(">iiqiqi16s", 44, 0, 0, 40000, 0, 16, b"")
    for server_id in SERVERS:
        if (epoch := term(server_id)) is not None and any(ask(server_id, connect)[12:20]):
            return server_id, epoch
    return None


def wait(holds: Callable[[], object], limit: float) -> float | None:
    began = time.monotonic()
    while time.monotonic() - began < limit:
        if holds():
            return time.monotonic() - began
        time.sleep(0.1)
    return None


def cut_pairs(graph: str) -> Iterator[tuple[int, int]]:
    for source, one_way, target in re.findall(r"(\d)(>?)(\d)", graph):
        yield int(source), int(target)
        if not one_way:
            yield int(target), int(source)


def measure(program: str, graph: str, folder: pathlib.Path) -> Result:
    folder.mkdir(parents=True)
    members = MemberList(list(SERVERS), [], has_weights=False)
    network, authority = Network(Story.named("5,literal"), members.ids, folder), Authority(folder)
    servers: dict[int, Member] = {}
    try:
        # The first three are a quorum only with the leader.
        for group in ((3, 4, LEADER), (1, 2)):
            for server_id in group:
                servers[server_id] = Member(server_id, program, network, authority)
                servers[server_id].configure(members, tickTime=TICK * 1000, syncLimit=SYNC_LIMIT)
                servers[server_id].start()
            serving = wait(lambda: all(server.mode() for server in servers.values()), 2 * PATIENCE)
            assert serving is not None, "the servers don't start"
        assert writing_leader() == (LEADER, term(LEADER)), f"server {LEADER} doesn't lead"
        time.sleep(TICK)

        network.links.cut(0, list(cut_pairs(graph)))
        if "x" in graph:
            servers[LEADER].kill()

        seconds, leader = wait(writing_leader, PATIENCE), writing_leader()
        time.sleep(0 if seconds is None else 2 * BOUND)
        return Result(seconds, writing_leader() == leader)
    finally:
        for server in servers.values():
            if server.process:
                server.kill()


def run_case(program: str, graph: str) -> Result:
    """Runs in a thread of its own, since namespaces belong to threads."""
    folder = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / f"{program}-{GRAPHS.index(graph) + 1}"
    with ThreadPoolExecutor(1) as thread:
        result = thread.submit(measure, program, graph, folder).result()

    if program != "zebu" or is_good(result):
        shutil.rmtree(folder)
    else:
        print(f"FAILED {graph}: {result}\n  The logs are in {folder}", flush=True)
    return result


def is_good(result: Result) -> bool:
    return result.seconds is not None and result.seconds <= BOUND and result.stays


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=3, help="the number of cases that run at the same time")
    jobs = parser.parse_args().jobs

    build_preload()
    with ThreadPoolExecutor(jobs) as pool:
        zebu = list(pool.map(lambda graph: run_case("zebu", graph), GRAPHS))
        apache = list(pool.map(lambda graph: run_case("3.8", graph), GRAPHS))

    print("| Cut links | Zebu | Apache |\n|---|---:|---:|")
    for graph, ours, theirs in zip(GRAPHS, zebu, apache, strict=True):
        print(f"| {graph.replace(' x', ', and the leader is killed')} | {ours} | {theirs} |")

    failed = sum(not is_good(result) for result in zebu)
    print(f"\n{len(GRAPHS) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
