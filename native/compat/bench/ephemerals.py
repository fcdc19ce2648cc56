"""Measures how long other clients wait while a session with many ephemeral znodes ends."""

import statistics
import struct
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from harness import ROUNDS, ZNODES, running  # first, because it extends the path
from results import Figure

# isort: split
import raw

EPHEMERALS = ZNODES // 5
IN_FLIGHT = 1000
SET_DATA = 5
TIMEOUT_MS = 40_000


def owner_of_ephemerals(port: int) -> raw.RawClient:
    owner = raw.RawClient(port, TIMEOUT_MS)
    for first in range(0, EPHEMERALS, IN_FLIGHT):
        for number in range(first, first + IN_FLIGHT):
            owner.send(1, raw.CREATE, raw.create_record(f"/members/node-{number:010}", raw.EPHEMERAL))
        if errors := {owner.read_answer()[1] for _ in range(IN_FLIGHT)} - {0}:
            raise SystemExit(f"can't create the ephemeral znodes: errors {errors}")
    return owner


def slowest_write_ms(port: int) -> float:
    owner, other = owner_of_ephemerals(port), raw.RawClient(port, TIMEOUT_MS)
    write, slowest = raw.string("/") + raw.string("x") + struct.pack(">i", -1), 0.0

    with ThreadPoolExecutor(1) as thread:
        closing, is_last = thread.submit(owner.request, 1, raw.CLOSE), False
        while not is_last:
            # The server frees some memory after its answer.
            is_last, begun = closing.done(), time.monotonic()
            if error := other.request(1, SET_DATA, write) or (is_last and closing.result()):
                raise SystemExit(f"a request failed with error {error}")
            slowest = max(slowest, time.monotonic() - begun)

    owner.close()
    other.close()
    return slowest * 1000


def ephemerals() -> Iterator[Figure]:
    for size, servers, floor in ((1, "one server", 300), (3, "three servers", None)):
        with running("zebu", size=size) as [ensemble]:
            ensemble.client().create("/members")
            slowest = statistics.median(slowest_write_ms(ensemble.leader().client_port) for _ in range(ROUNDS))
        name = f"Slowest write while a session with {EPHEMERALS:,} ephemerals ends, {servers} (ms)"
        yield Figure(name, slowest, floor=floor)
