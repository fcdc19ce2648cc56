"""Reads what Linux counts for each thread: its wake-ups, and how long it has run or waited for a core."""

import operator
import pathlib
from collections.abc import Iterable
from typing import NamedTuple


class Counts(NamedTuple):
    wake_ups: int = 0
    # How often it had to give its core to another thread, or has yielded it.
    preemptions: int = 0
    running_ns: int = 0
    # The time in which it could have run, but had no core.
    waiting_ns: int = 0


# By the id and the name of a thread.
Sample = dict[tuple[str, str], Counts]


def sample(pids: Iterable[int]) -> Sample:
    """The counts of all threads of these processes since they started."""
    found: Sample = {}
    for thread in (thread for pid in pids for thread in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        try:
            lines, times = (thread / "status").read_text().splitlines(), (thread / "schedstat").read_text().split()
        except (FileNotFoundError, ProcessLookupError):
            if thread.exists():
                raise SystemExit(f"can't read {thread}/schedstat; the kernel needs CONFIG_SCHED_INFO") from None
            continue
        status = dict(line.split(":", 1) for line in lines)
        switches = (int(status[f"{kind}_ctxt_switches"]) for kind in ("voluntary", "nonvoluntary"))
        found[thread.name, status["Name"].strip()] = Counts(*switches, *map(int, times[:2]))
    return found


def by_name(before: Sample, after: Sample) -> dict[str, Counts]:
    """What was counted between two samples. Threads with the same name are added up. Ended threads are left out."""
    sums: dict[str, Counts] = {}
    for (number, name), counts in after.items():
        added = map(operator.sub, counts, before.get((number, name), Counts()))
        sums[name] = Counts(*map(operator.add, sums.get(name, Counts()), added))
    return sums


def table(before: Sample, after: Sample, seconds: float) -> list[str]:
    """A line for each kind of thread that has run, the busiest first."""
    lines = [f"{'':18}{'wake-ups/s':>12}{'preemptions/s':>15}{'running':>10}{'waiting for a core':>20}"]
    for name, counts in sorted(by_name(before, after).items(), key=lambda entry: -entry[1].running_ns):
        wake_ups, preemptions, running_ns, waiting_ns = (count / seconds for count in counts)
        if running_ns:
            lines.append(
                f"    {name:14}{wake_ups:12,.0f}{preemptions:15,.0f}{running_ns / 1e9:10.0%}{waiting_ns / 1e9:20.0%}"
            )
    return lines
