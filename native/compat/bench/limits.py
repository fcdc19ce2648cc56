"""Shows what this machine allows: runs each workload against Zebu, Apache ZooKeeper and the bare server in turn.

The bare server (`bare_server/`) does only the work that no server can avoid. BARE_SERVER names its program.
"""

import contextlib
import os
import pathlib
import random
import statistics
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

import floor
from bench import QUICK, ROUNDS, SECONDS, Pair, bench, median  # before ensemble, because it extends the path

# isort: split
from ensemble import Ensemble, end_with_parent, free_ports


class Workload(NamedTuple):
    name: str
    arguments: tuple[object, ...]
    rate: str
    p99: str


def mix(name: str, reads: int) -> Workload:
    load = ("--connections", 32, "--in-flight", 16, "--duration", SECONDS, "--warm-up", 0)
    return Workload(name, ("mix", "--reads", reads, *load), "throughput", "read p99" if reads == 100 else "write p99")


CREATES = Workload(
    "creates, deletes",
    ("create", "--connections", 1, "--duration", SECONDS, "--warm-up", 0),
    "throughput",
    "create p99",
)
WORKLOADS = [
    mix("writes", 0),
    mix("reads", 100),
    mix("half reads", 50),
    mix("90 % reads", 90),
    CREATES,
    Workload("watch events", ("watch", "--watchers", 1000, "--changes", 50), "events", "change to event p99"),
    Workload("sessions", ("sessions", "--duration", SECONDS), "sessions opened and closed", "open a session p99"),
]
# Each is faster for some workloads.
BARE_OPTIONS = {
    "bare": [],
    "bare, log thread": ["--log-thread"],
    "bare, polling": ["--busy-poll"],
    "bare, log thread, polling": ["--log-thread", "--busy-poll"],
}


@contextlib.contextmanager
def bare_servers(folder: pathlib.Path, options: list[str]) -> Iterator[str]:
    """Runs three bare servers and yields their addresses. The leader comes last."""
    folder.mkdir()
    quorum_port, *ports = free_ports(4)
    processes: list[subprocess.Popen[bytes]] = []

    def await_line(process: subprocess.Popen[bytes]) -> None:
        if not (process.stdout and process.stdout.readline()):
            raise SystemExit(f"a bare server ended with exit code {process.wait()}")

    try:
        for number, port in enumerate(ports):
            command = [os.environ["BARE_SERVER"], number, port, quorum_port, folder / f"log.{number}", *options]
            processes.append(
                subprocess.Popen(list(map(str, command)), stdout=subprocess.PIPE, preexec_fn=end_with_parent)
            )
            await_line(processes[-1])
        await_line(processes[0])
        yield ",".join(f"127.0.0.1:{port}" for port in reversed(ports))
    finally:
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()


def leader_last(ensemble: Ensemble) -> str:
    """The addresses of the servers. The same clients are then connected to the leader in all systems."""
    servers = sorted(ensemble.servers.values(), key=lambda server: server.mode() == "leader")
    return ",".join(server.address for server in servers)


def measure(workload: Workload, systems: dict[str, str], metrics: list[str]) -> dict[tuple[str, str], list[float]]:
    """The value of each round, by system and metric. An additional first round warms the systems up."""
    values: dict[tuple[str, str], list[float]] = {}
    for number in range(ROUNDS + 1):
        # In changing order, since a system may still be busy while the next one is measured.
        for name, addresses in random.Random(number).sample(list(systems.items()), len(systems)):
            report = bench(*workload.arguments, "-s", addresses, "--name", name, show=False)
            if errors := report["targets"][0]["rounds"][0]["errors"]:
                raise SystemExit(f"{name} refused requests of the workload {workload.name}: {errors}")
            for metric in metrics if number else []:
                values.setdefault((name, metric), []).append(median(report, name, metric))
    return values


def median_ratio(ones: list[float], others: list[float]) -> float:
    return statistics.median(one / other for one, other in zip(ones, others, strict=True))


def print_row(workload: Workload, values: dict[tuple[str, str], list[float]]) -> None:
    best = max(BARE_OPTIONS, key=lambda name: statistics.median(values[name, workload.rate]))
    zebu, bare, apache = (values[name, workload.rate] for name in ("zebu", best, "apache"))
    p99, own_p99 = (median_ratio(values[name, workload.p99], values["apache", workload.p99]) for name in (best, "zebu"))
    rates = "".join(f"{statistics.median(rounds):11,.0f}" for rounds in (zebu, bare, apache))
    ratios = f"{median_ratio(zebu, bare):12.2f}{median_ratio(bare, apache):14.1f}{p99:14.2f}{own_p99:12.2f}"
    each = sorted(one / other for one, other in zip(bare, apache, strict=True))
    print(f"{workload.name:17}{rates}{ratios}   {best}, {each[0]:.1f} to {each[-1]:.1f}")


def print_creates(values: dict[tuple[str, str], list[float]], folder: pathlib.Path) -> None:
    least = floor.sync_ms(folder) + 3 * floor.round_trip_ms()
    times = (f"{name} {statistics.median(values[name, 'create p50']) / least:.1f}" for name in ("zebu", *BARE_OPTIONS))
    print(f"  times a sync and three round trips ({least:.2f} ms): {'; '.join(times)}")


def main() -> None:
    with Pair() as pair, contextlib.ExitStack() as stack:
        systems = {"zebu": leader_last(pair.zebu), "apache": leader_last(pair.apache)}
        for number, (name, options) in enumerate(BARE_OPTIONS.items()):
            systems[name] = stack.enter_context(bare_servers(pair.zebu.folder / f"bare{number}", options))
        for reads in (0, 100):
            bench("mix", "--reads", reads, "--duration", 3 if QUICK else 30, "-s", systems["apache"], show=False)
        rates = f"{'zebu':>11}{'bare':>11}{'apache':>11}"
        ratios = f"{'zebu/bare':>12}{'bare/apache':>14}{'p99 of that':>14}{'of zebu':>12}"
        print(f"{'per second':17}{rates}{ratios}   variant, all rounds")
        for workload in WORKLOADS:
            metrics = [workload.rate, workload.p99, *(["create p50"] if workload is CREATES else [])]
            values = measure(workload, systems, metrics)
            print_row(workload, values)
            if workload is CREATES:
                print_creates(values, pair.zebu.folder)
    print(f"{len(WORKLOADS)} passed, 0 failed")


if __name__ == "__main__":
    main()
