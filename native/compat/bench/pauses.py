"""Finds pauses of the machine itself.

A host may give a virtual machine a CPU quota that also has to cover the emulation of its disk. A load that keeps all
cores busy and syncs often exceeds it. The host then stops the machine until the next period begins. A few percent of
steal time look harmless, but such pauses can decide the 99th percentile of a short latency.
"""

import itertools
import os
import pathlib
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from statistics import median
from typing import NamedTuple

STEP_SECONDS = 0.001
# Shorter delays are normal for a timer.
SHORTEST_SECONDS = 0.002
# Together these are the usual period of a CPU quota.
RUN_SECONDS, REST_SECONDS = 0.07, 0.03


class Pause(NamedTuple):
    end: float
    # The true length is up to one step more.
    seconds: float


def during(load: Callable[[], object]) -> str:
    """Runs the load and describes the pauses. A pause delays a sleeping thread although it doesn't wait for a core."""
    found: list[Pause] = []
    done = threading.Event()

    def watch() -> None:
        with open("/proc/thread-self/schedstat", "rb") as counts:

            def clock() -> float:
                """Stands still while the thread waits for a core."""
                while True:
                    before, now = os.pread(counts.fileno(), 100, 0).split()[1], time.monotonic()
                    if before == os.pread(counts.fileno(), 100, 0).split()[1]:
                        return now - int(before) / 1e9

            last = clock()
            while not done.is_set():
                time.sleep(STEP_SECONDS)
                now = clock()
                if (late := now - last - STEP_SECONDS) >= SHORTEST_SECONDS:
                    found.append(Pause(time.monotonic(), late))
                last = now

    begun = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            load()
        finally:
            done.set()
        watcher.result()
    return describe(found, time.monotonic() - begun)


def describe(found: list[Pause], seconds: float) -> str:
    rate = f"{len(found) / seconds:.1f} per second"
    periods = [later.end - earlier.end for earlier, later in itertools.pairwise(found)]
    if not periods:
        return rate
    length = median(pause.seconds for pause in found)
    return f"{rate}; medians: {1000 * length:.1f} ms long, {1000 * median(periods):.0f} ms apart"


def run_with_rests(command: list[str]) -> bytes:
    """Runs a load generator, and stops it regularly so that the machine stays within its quota. Returns its output.

    Each rest delays only the requests in flight. So the median latency is valid, but the rate and the p99 are not.
    """
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        while True:
            try:
                output, _ = process.communicate(timeout=RUN_SECONDS)
                break
            except subprocess.TimeoutExpired:
                try:
                    process.send_signal(signal.SIGSTOP)
                    time.sleep(REST_SECONDS)
                finally:
                    process.send_signal(signal.SIGCONT)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command)
    return output


def spin(until: float) -> None:
    while time.monotonic() < until:
        pass


def sync(until: float, path: pathlib.Path) -> None:
    with path.open("wb") as file:
        path.unlink()
        while time.monotonic() < until:
            os.pwrite(file.fileno(), b"x", 0)
            os.fdatasync(file)


def without_servers(seconds: int, synced: pathlib.Path | None) -> str:
    """The pauses while empty loops keep all cores busy. Another process syncs the file `synced` again and again."""
    until = time.monotonic() + seconds
    cores = len(os.sched_getaffinity(0))
    with ProcessPoolExecutor(cores + 1) as pool:
        tasks = [pool.submit(spin, until) for _ in range(cores)]
        if synced:
            tasks.append(pool.submit(sync, until, synced))
        return during(lambda: [task.result() for task in tasks])
