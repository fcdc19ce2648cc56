"""Measures steal time: the time in which a virtual machine wanted to run, but its host ran something else."""

import itertools
import os
import pathlib
import shutil
import threading
from collections.abc import Callable
from typing import NamedTuple, TypeVar

# Above this share of the CPU time, a measurement counts as disturbed.
QUIET = 0.03
# A short disturbance hardly changes the average, so the worst period of this length is printed too.
PERIOD_SECONDS = 3
ATTEMPTS = int(os.environ.get("ZEBU_BENCH_ATTEMPTS", "3"))

Result = TypeVar("Result")


class Ticks(NamedTuple):
    """Times of all cores together since the machine started."""

    stolen: int
    total: int


def ticks() -> Ticks:
    # The later fields count time that is already part of these eight.
    _, *times = pathlib.Path("/proc/stat").read_text().split()[:9]
    return Ticks(int(times[-1]), sum(map(int, times)))


def share(before: Ticks, after: Ticks) -> float:
    return (after.stolen - before.stolen) / max(1, after.total - before.total)


def once(measure: Callable[[], Result]) -> tuple[Result, float, float]:
    """The result of a measurement, the share of steal time while it ran, and the share in its worst period."""
    samples, done = [ticks()], threading.Event()

    def sample() -> None:
        while not done.wait(PERIOD_SECONDS):
            samples.append(ticks())

    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        result = measure()
    finally:
        done.set()
        sampler.join()
    average = share(samples[0], ticks())
    return result, average, max([average, *itertools.starmap(share, itertools.pairwise(samples))])


def free_bytes() -> int:
    return shutil.disk_usage(os.environ["ZEBU_TEST_DIR"]).free


def watched(measure: Callable[[], Result]) -> Result:
    """Runs a measurement and prints the steal time. Repeats it while that is too high. Returns the quietest result."""
    attempts: list[tuple[float, Result]] = []
    repeats = True
    while repeats:
        free_before = free_bytes()
        result, average, worst = once(measure)
        attempts.append((average, result))
        # The servers keep their logs, and later measurements need space too.
        has_space = free_bytes() > 3 * (free_before - free_bytes())
        repeats = average > QUIET and len(attempts) < ATTEMPTS and has_space
        outcome = "the measurement is repeated" if repeats else "these figures are not reliable"
        warning = f"; the machine was not quiet, so {outcome}" if average > QUIET else ""
        print(f"  steal time: {average:.1%}, in the worst {PERIOD_SECONDS} s {worst:.0%}{warning}", flush=True)
    return min(attempts, key=lambda attempt: attempt[0])[1]
