"""Shows where three servers spend their time, by thread, wake-up, lock and function: `cargo xtask bench --profile`."""

import os
import pathlib
import re
import subprocess
import sys
import time

import threads
from bench import SECONDS, SETTINGS, hosts, pids  # first, because it adds the folder of `ensemble` to the path

# isort: split
from ensemble import Ensemble

FUNCTIONS = 20
# These functions only run if another thread has the lock or waits for it.
CONTENDED = re.compile(r"RawMutex::\w+_slow|RawRwLock::(\w+_slow|wait_for_readers)|(lock|read|write)_contended")
MIX = ("--connections", "32", "--in-flight", "16", "--duration", str(SECONDS))
WORKLOADS = [
    *(("mix", "--reads", str(reads), *MIX) for reads in (0, 10, 50, 90, 100)),
    ("create", "--connections", "1", "--duration", str(SECONDS)),
    ("watch", "--watchers", "1000", "--changes", "100"),
    ("sessions", "--duration", str(SECONDS)),
]


def shares(samples: pathlib.Path, keys: str) -> list[str]:
    """The lines of perf's report, the largest share first."""
    command = ["perf", "report", "--input", str(samples), "--stdio", "--quiet", "--sort", keys]
    report = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [line.rstrip() for line in report.splitlines() if line.strip()]


def wake_ups(ensemble: Ensemble, load: list[str]) -> list[str]:
    """Runs the load without perf, whose start and end would count as idle time, and returns a table of threads."""
    servers = [server.process.pid for server in ensemble.servers.values()]
    before, begun = threads.sample(servers), time.monotonic()
    subprocess.run(load, stdout=subprocess.DEVNULL, check=True)
    return threads.table(before, threads.sample(servers), time.monotonic() - begun)


def profile(ensemble: Ensemble, workload: tuple[str, ...]) -> None:
    """Runs a workload while perf samples the servers, and prints its figures and the shares of the CPU time."""
    samples = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / "perf.data"
    record = ["perf", "record", "--quiet", "--no-buildid-cache", "--freq", "2000", "--output", str(samples)]
    load = [os.environ["ZEBU"], "bench", *workload, "-s", hosts(ensemble), "--name", "zebu", "--pids", pids(ensemble)]
    if subprocess.run([*record, "--pid", pids(ensemble), "--", *load], check=False).returncode != 0:
        sys.exit("perf or the load failed. Without root, perf needs `sysctl kernel.perf_event_paranoid=1`.")
    functions = shares(samples, "comm,symbol")
    contended = sum(float(line.split("%")[0]) for line in functions if CONTENDED.search(line))
    print("\nThe threads of all servers together; 100% is one core:", *wake_ups(ensemble, load), sep="\n")
    print(f"\nCPU time in contended locks, without the kernel's part: {contended:.2f}%")
    print("\nBy thread:", *shares(samples, "comm"), sep="\n")
    print("\nBy program, library and kernel:", *shares(samples, "dso"), sep="\n")
    print("\nBy function ([k] is the kernel):", *(line[:150] for line in functions[:FUNCTIONS]), "", sep="\n")


def main() -> None:
    ensemble = Ensemble("profile", **SETTINGS)
    try:
        ensemble.start()
        for workload in WORKLOADS:
            profile(ensemble, workload)
    finally:
        ensemble.close()
    print(f"{len(WORKLOADS)} passed, 0 failed")


if __name__ == "__main__":
    main()
