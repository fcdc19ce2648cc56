"""Shows what this machine allows: runs each workload against Zebu, Apache ZooKeeper and the bare server in turn.

The bare server (`bare_server/`) does only the work that no server can avoid. BARE_SERVER names its program.
"""

import contextlib
import functools
import json
import math
import os
import pathlib
import random
import signal
import subprocess
from collections.abc import Iterator, Sequence
from statistics import median, quantiles
from typing import NamedTuple, TypeVar

import floor
import pauses
import steal
from bench import CHANGES, ROUNDS, WATCHERS, Pair, bench, hosts, spread, unrefused, warm_up  # extends the path

# isort: split
from ensemble import end_with_parent, free_ports

# Six systems take turns, so longer turns would take hours.
TURN_SECONDS = 1
IN_FLIGHT = 16
# How long each load runs while pauses of the machine are counted.
PAUSES_SECONDS = 5

Turn = TypeVar("Turn")
# The value of each round, by system and metric.
Values = dict[tuple[str, str], list[float]]


class Workload(NamedTuple):
    name: str
    arguments: tuple[object, ...]
    rate: str
    p99: str


def mix(name: str, reads: int, in_flight: int = IN_FLIGHT) -> Workload:
    load = ("--connections", 32, "--in-flight", in_flight, "--duration", TURN_SECONDS, "--warm-up", 0)
    return Workload(name, ("mix", "--reads", reads, *load), "throughput", "read p99" if reads == 100 else "write p99")


CREATES = Workload(
    "creates, deletes",
    ("create", "--connections", 1, "--duration", TURN_SECONDS, "--warm-up", 0),
    "throughput",
    "create p99",
)
EVENTS = Workload(
    "watch events",
    ("watch", "--watchers", WATCHERS, "--changes", CHANGES),
    "events",
    "change to event p99",
)
SESSIONS = Workload(
    "sessions", ("sessions", "--duration", TURN_SECONDS), "sessions opened and closed", "open a session p99"
)
WORKLOADS = [
    mix("writes", 0),
    mix("reads", 100),
    mix("half reads", 50),
    mix("90 % reads", 90),
    CREATES,
    EVENTS,
]
SYNCS = {"a sync": floor.sync_ms, "two syncs at once": floor.quorum_sync_ms}
# Each is faster for some workloads.
BARE_OPTIONS = {
    "bare": [],
    "bare, log thread": ["--log-thread"],
    "bare, polling": ["--busy-poll"],
    "bare, log thread, polling": ["--log-thread", "--busy-poll"],
}
# Zebu has batches only for sessions.
SESSION_OPTIONS = {name: [*options, "--batches"] for name, options in BARE_OPTIONS.items()}
# One second has only a few thousand sessions, so their p99 varies more than that of other workloads.
SESSION_ROUNDS = 3 * ROUNDS
# The time of a sync changes from second to second.
FLOOR_ROUNDS = 3 * ROUNDS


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
        # Otherwise one may report that another has ended.
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()


def turns(systems: Sequence[Turn], number: int) -> list[Turn]:
    """The order of a round. It changes, since a system may still be busy while the next one is measured."""
    return random.Random(number).sample(systems, len(systems))


def figures_of(report: dict) -> dict[str, float]:
    return {metric["name"]: metric["value"] for metric in unrefused(report)["targets"][0]["rounds"][0]["metrics"]}


def figures(workload: Workload, addresses: str) -> dict[str, float]:
    return figures_of(bench(*workload.arguments, "-s", addresses, show=False))


def measure(workload: Workload, systems: dict[str, str]) -> Values:
    """Measures all systems, and the workload's floor, in each round. An additional first round warms them up."""
    values: Values = {}
    for number in range((SESSION_ROUNDS if workload is SESSIONS else ROUNDS) + 1):
        found = {name: figures(workload, systems[name]) for name in turns(list(systems), number)}
        if workload is EVENTS:
            found["floor"] = {"us": floor.event_us(WATCHERS, CHANGES)}
        for name, metrics in found.items() if number else []:
            for metric, value in metrics.items():
                values.setdefault((name, metric), []).append(value)
    return values


def ratios(ones: list[float], others: list[float]) -> list[float]:
    return [one / other for one, other in zip(ones, others, strict=True)]


def print_row(workload: Workload, values: Values) -> None:
    def by_apache(name: str, metric: str) -> list[float]:
        return ratios(values[name, metric], values["apache", metric])

    best = max(BARE_OPTIONS, key=lambda name: median(values[name, workload.rate]))
    zebu, bare, apache = (values[name, workload.rate] for name in ("zebu", best, "apache"))
    each = by_apache(best, workload.rate)
    p99 = min(median(by_apache(name, workload.p99)) for name in BARE_OPTIONS)
    rates = "".join(f"{median(rounds):11,.0f}" for rounds in (zebu, bare, apache))
    speed = f"{median(ratios(zebu, bare)):12.2f}{median(each):14.1f}"
    latency = f"{p99:14.2f}{median(by_apache('zebu', workload.p99)):12.2f}"
    print(f"{workload.name:17}{rates}{speed}{latency}   {best}, {min(each):.1f} to {max(each):.1f}")


def print_events(values: Values) -> None:
    cores, each_us = len(os.sched_getaffinity(0)), values["floor", "us"]
    most = ratios([1e6 * cores / us for us in each_us], values["apache", EVENTS.rate])
    print(f"  the kernel needs {median(each_us):.1f} us for each; {cores} cores allow {spread(most)} times apache")


def print_sessions(values: Values) -> None:
    for name in ("zebu", *SESSION_OPTIONS):
        rate, p99 = (spread(ratios(values[name, key], values["apache", key])) for key in (SESSIONS.rate, SESSIONS.p99))
        print(f"  {name}, by apache: rate {rate}, p99 {p99}")


def print_pauses(systems: dict[str, str], folder: pathlib.Path) -> None:
    print("  pauses of the machine:")
    print(f"    no server, busy cores: {pauses.without_servers(PAUSES_SECONDS, None)}")
    print(f"    no server, busy cores and syncs: {pauses.without_servers(PAUSES_SECONDS, folder / 'synced')}")
    for name, addresses in systems.items():
        load = functools.partial(bench, "sessions", "--duration", PAUSES_SECONDS, "-s", addresses, show=False)
        print(f"    sessions, {name}: {pauses.during(load)}")


def compare(workload: Workload, systems: dict[str, str]) -> None:
    values = measure(workload, systems)
    print_row(workload, values)
    if workload is EVENTS:
        print_events(values)
    if workload is SESSIONS:
        print_sessions(values)


def creates_with_rests(systems: dict[str, str], folder: pathlib.Path) -> None:
    """Prints how much longer a synchronous create takes than the disk and the network need."""
    command = [os.environ["ZEBU"], "bench", *map(str, CREATES.arguments), "--json", "-", "-s"]
    creates: dict[str, list[float]] = {name: [] for name in ("zebu", *BARE_OPTIONS)}
    floors: dict[str, list[float]] = {syncs: [] for syncs in SYNCS}
    for number in range(FLOOR_ROUNDS):
        for name in turns(list(creates), number):
            report = json.loads(pauses.run_with_rests([*command, systems[name]]))
            creates[name].append(figures_of(report)["create p50"])
        trips = 3 * floor.round_trip_ms()
        for syncs, sync_ms in SYNCS.items():
            floors[syncs].append(sync_ms(folder) + trips)
    for syncs, least in floors.items():
        print(f"a create by {syncs} and three round trips ({median(least):.2f} ms):")
        for name, times in creates.items():
            each = ratios(times, least)
            low, _, high = quantiles(each)
            print(f"  {name}: {spread(each)}, quartiles {low:.2f} and {high:.2f}")


def free_reads(name: str, addresses: str) -> None:
    """Prints how much faster the mixed workloads are than writes alone, and how much faster they would be if reads cost
    nothing.

    Responses keep their order. So the oldest request in flight is a write, and the others are reads and writes in the
    proportion of the mix. The mix can't do more writes than a load of only that many writes in flight.
    """
    alone = mix("writes", 0)
    mixes = {reads: mix("mixed", reads) for reads in (50, 90)}
    only_writes = {reads: mix("its writes", 0, math.ceil(1 + (IN_FLIGHT - 1) * (1 - reads / 100))) for reads in mixes}
    rates: dict[Workload, list[float]] = {load: [] for load in (alone, *mixes.values(), *only_writes.values())}
    for number in range(ROUNDS):
        for load in turns(list(rates), number):
            rates[load].append(figures(load, addresses)[load.rate])
    for reads, load in mixes.items():
        most = [rate / (1 - reads / 100) for rate in rates[only_writes[reads]]]
        measured, free = (spread(ratios(rounds, rates[alone])) for rounds in (rates[load], most))
        print(f"{name}, {reads} % reads by writes alone: {measured}; with free reads {free}")


@contextlib.contextmanager
def all_systems(pair: Pair, variants: dict[str, list[str]]) -> Iterator[dict[str, str]]:
    """Runs these variants of the bare server, and yields the addresses of all systems by name."""
    with contextlib.ExitStack() as stack:
        systems = {"zebu": hosts(pair.zebu), "apache": hosts(pair.apache)}
        for name, options in variants.items():
            systems[name] = stack.enter_context(bare_servers(pair.zebu.folder / f"bare{''.join(options)}", options))
        yield systems


def main() -> None:
    with Pair() as pair:
        warm_up(pair.apache)
        rates = f"{'zebu':>11}{'bare':>11}{'apache':>11}"
        compared = f"{'zebu/bare':>12}{'bare/apache':>14}{'its best p99':>14}{'of zebu':>12}"
        print(f"{'per second':17}{rates}{compared}   variant, all rounds")
        with all_systems(pair, SESSION_OPTIONS) as systems:
            steal.watched(functools.partial(compare, SESSIONS, systems))
            print_pauses(systems, pair.zebu.folder)
        with all_systems(pair, BARE_OPTIONS) as systems:
            for workload in WORKLOADS:
                steal.watched(functools.partial(compare, workload, systems))
            steal.watched(functools.partial(creates_with_rests, systems, pair.zebu.folder))
            for name in ("zebu", "bare, log thread"):
                steal.watched(functools.partial(free_reads, name, systems[name]))
    print(f"{len([SESSIONS, *WORKLOADS])} passed, 0 failed")


if __name__ == "__main__":
    main()
