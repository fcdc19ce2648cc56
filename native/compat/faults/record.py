"""The log of a round: its faults with their times, and the violations that were found."""

import collections
import datetime
import threading
import time
from collections.abc import Iterable


class Record:
    def __init__(self, echo: bool = False) -> None:
        self.begun = time.monotonic()
        self.begun_date = datetime.datetime.now(datetime.UTC)
        self.echo = echo
        self.lines: list[str] = []
        self.faults: collections.Counter[str] = collections.Counter()
        # For each fault, by its key: its kind, its start, and its end or None.
        self.spans: dict[int, tuple[str, float, float | None]] = {}
        self.violations: list[tuple[str, list[str]]] = []
        # The monotonic time of the earliest violation. If only a final check shows one, this is the time of the check.
        self.violated_at: float | None = None
        # Errors in the test itself.
        self.broken: list[str] = []
        self._lock = threading.Lock()

    def seconds(self, monotonic: float | None = None) -> float:
        return (monotonic or time.monotonic()) - self.begun

    def date(self, monotonic: float | None = None) -> str:
        """A monotonic time, or the present, as RFC 3339."""
        date = self.begun_date + datetime.timedelta(seconds=self.seconds(monotonic))
        return date.isoformat(timespec="milliseconds").replace("+00:00", "Z")

    def happened(self, text: str) -> None:
        line = f"{self.seconds():8.2f} s  {text}"
        with self._lock:
            self.lines.append(line)
            if self.echo:
                print(line, flush=True)

    def fault(self, kind: str, key: int, text: str) -> None:
        self.faults[kind] += 1
        self.spans[key] = (kind, time.monotonic(), None)
        self.happened(f"[{key}] {text}")

    def healed(self, kind: str, key: int) -> None:
        self.spans[key] = (*self.spans[key][:2], time.monotonic())
        self.happened(f"[{key}] over: {kind}")

    def kinds_between(self, begin: float, end: float) -> set[str]:
        """The kinds of all faults that were active at any time between `begin` and `end`."""
        spans = list(self.spans.values())
        return {kind for kind, begun, ended in spans if begun <= end and (ended is None or ended >= begin)}

    def violation(self, text: str, history: Iterable[str] = (), at: float | None = None) -> None:
        """Notes a violation. `at` is its monotonic time, if it happened earlier."""
        at = at or time.monotonic()
        with self._lock:
            self.violated_at = min(at, self.violated_at or at)
            self.violations.append((text, list(history)))
        self.happened(f"VIOLATION: {text}")
