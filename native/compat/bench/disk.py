"""Purges old snapshots and logs during a benchmark, and limits its disk space.

The shortest interval of autopurge is an hour. So its rule is applied from here, in the same way to both systems. If
Zebu is measured alone, `zebu purge` does it.
"""

import contextlib
import os
import pathlib
import re
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

LIMIT_GB = 10
# The default of autopurge.snapRetainCount.
RETAINED = 3
INTERVAL_SECONDS = 0.5


def by_zxid(folder: pathlib.Path, kind: str) -> list[tuple[int, pathlib.Path]]:
    names = (re.fullmatch(rf"{kind}\.([0-9a-f]+)", path.name) for path in folder.iterdir())
    return sorted((int(name[1], 16), folder / name[0]) for name in names if name)


def purge(folder: pathlib.Path) -> None:
    """Keeps the newest snapshots, and the logs that the oldest of them needs."""
    snapshots = by_zxid(folder, "snapshot")
    if len(snapshots) < RETAINED:
        return

    oldest, _ = snapshots[-RETAINED]
    logs = [(zxid, path) for zxid, path in by_zxid(folder, "log") if zxid <= oldest]
    # The last of these logs may go on after the snapshot.
    for _, path in snapshots[:-RETAINED] + logs[:-1]:
        path.unlink(missing_ok=True)


def zebu_purge(folder: pathlib.Path) -> None:
    """The same with the code of autopurge, which frees a large file in steps."""
    if len(by_zxid(folder, "snapshot")) > RETAINED:
        subprocess.run([os.environ["ZEBU"], "purge", folder], stdout=subprocess.DEVNULL, check=True)


def used_gb(folder: pathlib.Path) -> float:
    blocks = 0
    for path in folder.rglob("*"):
        # The servers rename and remove files meanwhile.
        with contextlib.suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return blocks * 512 / 1e9


@contextlib.contextmanager
def purging(
    folder: pathlib.Path, stop_servers: Callable[[], None], purge: Callable[[pathlib.Path], None] = purge
) -> Iterator[None]:
    """Purges the data of all servers below `folder`. Stops them and fails if it grows beyond the limit anyway."""
    done = threading.Event()

    def watch() -> float:
        peak = 0.0
        try:
            while not done.wait(INTERVAL_SECONDS):
                peak = max(peak, used_gb(folder))
                if peak > LIMIT_GB:
                    raise SystemExit(f"stopped: {folder} took {peak:.1f} GB, and the limit is {LIMIT_GB} GB")
                for data in folder.glob("*/*/version-2"):
                    purge(data)
        except BaseException:
            stop_servers()
            raise
        return peak

    with ThreadPoolExecutor(1) as thread:
        watcher = thread.submit(watch)
        try:
            yield
        finally:
            done.set()
            print(f"\npeak disk space: {watcher.result():.1f} GB of {LIMIT_GB} GB")
