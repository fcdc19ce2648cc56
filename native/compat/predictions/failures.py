"""Does to real servers what `core/sim/src/sim/timed_fault` does to simulated ones.

Each function begins a failure, and ends it after `duration`. Failures at the same time must not share a link.
"""

import asyncio
import contextlib
import itertools
import math
import shutil
import signal
import time
from collections.abc import Iterator

from pairs import Json
from relay import Link
from testbed import Testbed


async def inject(testbed: Testbed, fault: Json) -> None:
    ((kind, details),) = fault["what"].items()
    await asyncio.sleep(fault.get("after_ms", 0) / 1000)
    await KINDS[kind](testbed, details, fault.get("for_ms", math.inf) / 1000)


async def crash(testbed: Testbed, location: Json, duration: float) -> None:
    hosts = testbed.hosts_at(location)
    for host in hosts:
        host.kill()
    # Faults begin in their order. So this blocks the next one until the relay has the packets that close connections.
    time.sleep(0.02)

    await asyncio.sleep(duration)
    for host in hosts:
        host.start()


async def power_off(testbed: Testbed, location: Json, duration: float) -> None:
    with dropping(testbed, both_ways(set(itertools.product(testbed.sites, testbed.addresses_at(location))))):
        boots = [asyncio.to_thread(host.boot, testbed.relay) for host in testbed.hosts_at(location)]
        await asyncio.gather(crash(testbed, location, duration), *boots)


async def pause(testbed: Testbed, location: Json, duration: float) -> None:
    for host in testbed.hosts_at(location):
        host.process.send_signal(signal.SIGSTOP)
        host.is_paused = True
    await asyncio.sleep(duration)
    for host in testbed.hosts_at(location):
        host.process.send_signal(signal.SIGCONT)
        host.is_paused = False


async def full_disk(testbed: Testbed, location: Json, duration: float) -> None:
    assert math.isinf(duration), "the disk stays full"
    for host in testbed.hosts_at(location):
        host.fill_disk()


async def lost_disk(testbed: Testbed, location: Json, duration: float) -> None:
    hosts, testbed.catch_up = testbed.hosts_at(location), math.inf
    for host in hosts:
        host.kill()
        shutil.rmtree(host.data())
    await asyncio.sleep(duration)

    started = time.monotonic()
    for host in hosts:
        host.start()
    for host in hosts:
        while not await asyncio.to_thread(host.mode):
            await asyncio.sleep(0.1)
    testbed.catch_up = time.monotonic() - started


async def lossy_network(testbed: Testbed, details: Json, duration: float) -> None:
    servers = {host.host for host in testbed.hosts}
    links = {link for link in both_ways(links_into(testbed, details["of"])) if set(link) <= servers}
    testbed.relay.losses |= dict.fromkeys(links, details["percent"] / 100)
    await asyncio.sleep(duration)
    testbed.relay.losses |= dict.fromkeys(links, 0)


async def slow_disk(testbed: Testbed, details: Json, duration: float) -> None:
    for host in testbed.hosts_at(details["of"]):
        host.set_sync_time(testbed.deployment["sync_us"] + details["delay_ms"] * 1000)
    await asyncio.sleep(duration)
    for host in testbed.hosts_at(details["of"]):
        host.set_sync_time(testbed.deployment["sync_us"])


async def cut_off(testbed: Testbed, location: Json, duration: float) -> None:
    with dropping(testbed, both_ways(links_into(testbed, location))):
        await asyncio.sleep(duration)


async def cut_incoming(testbed: Testbed, location: Json, duration: float) -> None:
    with dropping(testbed, links_into(testbed, location)):
        await asyncio.sleep(duration)


async def cut_link(testbed: Testbed, ends: list[Json], duration: float) -> None:
    with dropping(testbed, links_between(testbed, ends)):
        await asyncio.sleep(duration)


async def flapping_link(testbed: Testbed, details: Json, duration: float) -> None:
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(duration):
            while True:
                await cut_link(testbed, details["between"], details["down_ms"] / 1000)
                await asyncio.sleep(details["up_ms"] / 1000)


async def slow_network(testbed: Testbed, details: Json, duration: float) -> None:
    await delay(testbed, both_ways(links_into(testbed, details["of"])), details["delay_ms"], duration)


async def slow_link(testbed: Testbed, details: Json, duration: float) -> None:
    await delay(testbed, links_between(testbed, details["between"]), details["delay_ms"], duration)


async def delay(testbed: Testbed, links: set[Link], delay_ms: int, duration: float) -> None:
    testbed.relay.added |= dict.fromkeys(links, delay_ms / 1000)
    await asyncio.sleep(duration)
    testbed.relay.added |= dict.fromkeys(links, 0)


@contextlib.contextmanager
def dropping(testbed: Testbed, links: set[Link]) -> Iterator[None]:
    testbed.relay.cuts |= links
    try:
        yield
    finally:
        testbed.relay.cuts -= links


def links_into(testbed: Testbed, location: Json) -> set[Link]:
    inside = testbed.addresses_at(location)
    return set(itertools.product(testbed.sites.keys() - inside, inside))


def links_between(testbed: Testbed, ends: list[Json]) -> set[Link]:
    return both_ways(set(itertools.product(testbed.addresses_at(ends[0]), testbed.addresses_at(ends[1]))))


def both_ways(links: set[Link]) -> set[Link]:
    return links | {(receiver, sender) for sender, receiver in links}


KINDS = {
    "crash": crash,
    "power-off": power_off,
    "pause": pause,
    "slow-disk": slow_disk,
    "full-disk": full_disk,
    "lost-disk": lost_disk,
    "lossy-network": lossy_network,
    "cut-off": cut_off,
    "cut-incoming": cut_incoming,
    "cut-link": cut_link,
    "flapping-link": flapping_link,
    "slow-network": slow_network,
    "slow-link": slow_link,
}
