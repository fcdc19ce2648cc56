"""What one run has shown, and whether the runs of two systems agree."""

import dataclasses
import math
from statistics import median

TOLERANCE = 0.2
TIMES = ("outage", "wait", "read_wait", "catch_up")
COUNTS = ("disconnected", "expired", "lost_locks")


@dataclasses.dataclass
class Figures:
    """Times are seconds. One that has not ended with the run is infinite."""

    # The longest time without any confirmed write.
    outage: float
    # The longest wait of one client for a write, and for a read.
    wait: float
    read_wait: float
    # Numbers of clients, and of sessions.
    disconnected: int
    lost_locks: int
    expired: int
    # From the start of a server with an empty disk until it serves.
    catch_up: float
    relay_lag: float = 0.0


def values(runs: list[Figures], name: str) -> list[float]:
    return [getattr(run, name) for run in runs]


def is_close(one: float, other: float, tick: float) -> bool:
    return one == other or (math.isfinite(one + other) and abs(one - other) <= max(TOLERANCE * other, tick))


def differences(expected: list[Figures], measured: list[Figures], tick: float) -> list[str]:
    """The figures whose measured median is outside of the expected runs. A few runs can differ by chance."""
    found = []
    for name in TIMES + COUNTS:
        range_, middle = values(expected, name), median(values(measured, name))
        nearest = min(max(middle, min(range_)), max(range_))
        # Whether one client reconnects just before or just after its timeout is chance too.
        if not (is_close(nearest, middle, tick) if name in TIMES else abs(nearest - middle) <= 1):
            found.append(name)
    return found


def excesses(expected: list[Figures], measured: list[Figures], tick: float) -> list[str]:
    """The times in which any real run is more than a tick above the worst of the expected ones."""
    names = ("outage", "wait")
    return [f"worst {name}" for name in names if max(values(measured, name)) > max(values(expected, name)) + tick]


def cell(runs: list[Figures], name: str, *, with_range: bool = False) -> str:
    found = values(runs, name)
    if name in COUNTS:
        return f"{median(found):.0f}"

    middle, low, high = ("∞" if math.isinf(time) else f"{time:.1f}" for time in (median(found), min(found), max(found)))
    return f"{middle} ({low}–{high})" if with_range and low != high else middle
