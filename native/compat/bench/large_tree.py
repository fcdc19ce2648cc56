"""Measures the memory of one server with ten million znodes of 100 bytes, and how long it takes to start."""

import pathlib
import sys
import time

import steal
from bench import QUICK, SETTINGS, Requirement, bench, hosts, pids, summarize  # first, because it extends the path

# isort: split
from ensemble import Ensemble, Server, wait_for

ZNODES = 200_000 if QUICK else 10_000_000
PATIENCE = 600.0
MEMORY_GB = 4.0
START_SECONDS = 30.0


def peak_gb(server: Server) -> float:
    """The largest resident memory of the process so far."""
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024 / 1e9


def restart(server: Server, source: str) -> float:
    """Returns the seconds until the server serves clients again."""
    server.stop()
    begun, ticks = time.monotonic(), steal.ticks()
    server.start()
    wait_for("the server serves", server.mode, PATIENCE)
    took = time.monotonic() - begun
    if int(server.fields()["Node count"]) < ZNODES:
        sys.exit(f"znodes are missing after the start from {source}")
    print(f"the start from {source} took {took:.1f} s; steal time: {steal.share(ticks, steal.ticks()):.1%}")
    return took


def main() -> int:
    ensemble = Ensemble("large", size=1, **SETTINGS | {"snapCount": 4 * ZNODES})
    server = ensemble[1]
    try:
        ensemble.start()
        bench("memory", "--znodes", ZNODES, "--keep", "-s", hosts(ensemble), "--name", "zebu", "--pids", pids(ensemble))
        requirements = [Requirement(f"GB of memory for {ZNODES:,} znodes", peak_gb(server), MEMORY_GB, False)]
        # With the default, a snapshot is due directly after the start.
        ensemble.configure(server, SETTINGS | {"snapCount": None})
        # The time has no bound, since a server with the usual settings never has to replay so much.
        restart(server, "the log")
        requirements.append(Requirement("GB of memory to start from the log", peak_gb(server), MEMORY_GB, False))
        newest = server.zxid()

        def has_snapshot() -> bool:
            return (server.folder / "version-2" / f"snapshot.{newest:x}").exists()

        wait_for("the server has made a snapshot", has_snapshot, PATIENCE)
        took = restart(server, "a snapshot")
        requirements.append(Requirement("seconds to start from a snapshot", took, START_SECONDS, False))
        requirements.append(Requirement("GB of memory to start from a snapshot", peak_gb(server), MEMORY_GB, False))
    finally:
        ensemble.close()
    return summarize(requirements)


if __name__ == "__main__":
    sys.exit(main())
