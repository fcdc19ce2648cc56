"""Runs one pair on real servers, and finds the longest time without a confirmed write."""

import asyncio
import contextlib
import dataclasses
import itertools
import os
import pathlib
import shutil
import time

import hosts
from ensemble import PATIENCE, end_with_parent
from failures import inject
from pairs import Pair
from testbed import Testbed
from writers import Client, write_steadily

NICENESS = -10
WARM_UP_SECONDS = 2
# A run lasts this long after its last change. That covers `syncLimit`, `initLimit` and the last part.
OBSERVED_TICKS = 25
# An ensemble that confirms no write in the last part of a run has stopped.
LAST_TICKS = 8
# A run without writes gets more time, for a second attempt after `initLimit`.
EXTRA_TICKS = 15


@dataclasses.dataclass
class Measurement:
    keeps_taking_writes: bool
    outage: float
    worst_lag: float


def measure(pair: Pair, phase: float, folder: pathlib.Path, library: pathlib.Path) -> Measurement:
    """Needs a process of its own, which it moves to new namespaces. The faults are later by `phase` ticks."""
    hosts.own_namespaces()
    hosts.run("ip", "link", "set", "lo", "up")
    # The simulator has no waits for a CPU or for a shared disk, so other work must not cause any here.
    raise_priority()
    in_memory = pathlib.Path("/dev/shm")

    try:
        with contextlib.closing(Testbed(pair.deployment, in_memory, library)) as testbed:
            testbed.start()
            return asyncio.run(observe(testbed, pair, phase))
    finally:
        shutil.copytree(in_memory, folder)


def raise_priority() -> None:
    os.nice(NICENESS)
    # Some kernels share the CPU between sessions first. The caller's session keeps its priority.
    group = pathlib.Path("/proc/self/autogroup")
    if group.exists():
        os.setsid()
        end_with_parent()
        group.write_text(str(NICENESS))


async def observe(testbed: Testbed, pair: Pair, phase: float) -> Measurement:
    clients = testbed.clients()
    interval = 1 / pair.deployment["load"]["writes_per_second"]
    last_change = max(fault.get("after_ms", 0) + fault.get("for_ms", 0) for fault in pair.faults) / 1000

    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(client.run()) for client in clients]
        tasks.append(group.create_task(write_steadily(clients, interval)))
        await first_writes(clients)
        await asyncio.sleep(WARM_UP_SECONDS + phase * pair.tick)

        began, testbed.relay.worst_lag = time.monotonic(), 0.0
        tasks += [group.create_task(inject(testbed, fault)) for fault in pair.faults]
        await asyncio.sleep(last_change + OBSERVED_TICKS * pair.tick)
        if all(client.confirmed[-1] < time.monotonic() - LAST_TICKS * pair.tick for client in clients):
            await asyncio.sleep(EXTRA_TICKS * pair.tick)

        ended, confirmed = time.monotonic(), sorted(at for client in clients for at in client.confirmed)
        for task in tasks:
            task.cancel()

    assert testbed.relay.is_alive(), "the relay has failed"
    assert all(host.alive() for host in testbed.hosts if host.process), "a server has ended by itself"
    gap = max(later - earlier for earlier, later in itertools.pairwise([*confirmed, ended]) if later > began)
    return Measurement(confirmed[-1] > ended - LAST_TICKS * pair.tick, gap - interval, testbed.relay.worst_lag)


async def first_writes(clients: list[Client]) -> None:
    async with asyncio.timeout(PATIENCE):
        while not all(client.confirmed for client in clients):
            await asyncio.sleep(0.1)
