"""Measures Zebu alone while a large tree grows, is written to a snapshot, and is sent to a follower."""

import pathlib
import re
import time
from collections.abc import Iterator

from harness import ZNODES, bench, hosts, median, running  # first, because it extends the path
from results import Figure

# isort: split
from ensemble import Server, wait_for

PATIENCE = 600.0
PEAK_BY_USUAL = 1.25
SNAPSHOT_WRITTEN = re.compile(r"snapshot of \d+ znodes at \S+ written in (\d+) ms")
WRITES = ("mix", "--reads", 0, "--warm-up", 0, "--root", "/writes")


def peak_kib(server: Server) -> int:
    """The largest resident memory since the start, or since `reset_peak`."""
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0])


def reset_peak(server: Server) -> None:
    pathlib.Path(f"/proc/{server.process.pid}/clear_refs").write_text("5")


def snapshot_seconds(server: Server) -> list[float]:
    """How long each snapshot so far has taken."""
    return [int(ms) / 1000 for ms in SNAPSHOT_WRITTEN.findall(server.log.read_text())]


def start(server: Server, znodes: int) -> float:
    """Returns the seconds until the server serves clients."""
    begun = time.monotonic()
    server.start()
    wait_for("the server serves", lambda: server.mode() or not server.alive(), PATIENCE)
    if int(server.fields().get("Node count", 0)) < znodes:
        raise SystemExit(f"the server did not start with all znodes; see {server.log}")
    return time.monotonic() - begun


def large_tree() -> Iterator[Figure]:
    znodes = 10 * ZNODES
    with running("zebu", size=1) as [ensemble]:
        server = ensemble.leader()
        report = bench("memory", "--znodes", znodes, "--keep", "-s", server.address, "--name", "zebu")
        slowest = median(report, "zebu", "create max")
        yield Figure(f"Slowest request while growing to {znodes:,} znodes (ms)", slowest, floor=200)
        yield Figure("Peak memory meanwhile (GB)", peak_kib(server) * 1024 / 1e9, floor=4)

        # A new process has no memory left over from earlier snapshots, which would hide what the next one needs.
        server.kill()
        yield Figure("Start with that tree after `kill -9` (s)", start(server, znodes), floor=30)
        usual, known = server.resident_kib(), len(snapshot_seconds(server))
        reset_peak(server)

        def write() -> list[float]:
            load = ("--rate", 10_000, "--size", 100, "--znodes", 10_000, "--duration", 3)
            bench(*WRITES, *load, "-s", server.address, show=False)
            return snapshot_seconds(server)[known:]

        yield Figure("Snapshot of that tree (s)", wait_for("a snapshot is written", write, PATIENCE)[0], floor=20)
        yield Figure("Peak memory during the snapshot ÷ usual", peak_kib(server) / usual, floor=PEAK_BY_USUAL)


def catch_up() -> Iterator[Figure]:
    with running("zebu") as [ensemble]:
        bench("memory", "--znodes", ZNODES, "--keep", "-s", hosts(ensemble), show=False)
        leader, follower = ensemble.leader(), ensemble.followers()[0]
        usual = {server: server.resident_kib() for server in (leader, follower)}

        # The follower misses more bytes of log than the tree has, so it gets a snapshot.
        follower.kill()
        enough = leader.zxid() + ZNODES // 4
        while leader.zxid() < enough:
            bench(*WRITES, "--duration", 1, "-s", hosts(ensemble), show=False)

        reset_peak(leader)
        yield Figure(f"Start and catch-up of a follower with {ZNODES:,} znodes (s)", start(follower, ZNODES))
        for role, server in (("follower", follower), ("leader", leader)):
            ratio = peak_kib(server) / usual[server]
            yield Figure(f"Peak memory of the {role} meanwhile ÷ usual", ratio, floor=PEAK_BY_USUAL)
