"""Shows where the servers spend their time, by thread, wake-up, lock and function: `cargo xtask bench --profile`."""

import os
import pathlib
import re
import subprocess
import sys
import time

import threads
from harness import MULTIS, SECONDS, bench, hosts, pids, running, workloads  # first, because it extends the path

# isort: split
from ensemble import Ensemble

FUNCTIONS = 20
# These functions only run if another thread has the lock or waits for it.
CONTENDED = re.compile(r"RawMutex::\w+_slow|RawRwLock::(\w+_slow|wait_for_readers)|(lock|read|write)_contended")
WORKLOADS = workloads(SECONDS) | {"multi": MULTIS}


def shares(samples: pathlib.Path, keys: str) -> list[str]:
    """The lines of perf's report, the largest share first."""
    command = ["perf", "report", "--input", str(samples), "--stdio", "--quiet", "--sort", keys]
    report = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [line.rstrip() for line in report.splitlines() if line.strip()]


def wake_ups(ensemble: Ensemble, workload: tuple[object, ...]) -> list[str]:
    """Runs the load without perf, whose start and end would count as idle time, and returns a table of threads."""
    servers = [server.process.pid for server in ensemble.servers.values()]
    before, begun = threads.sample(servers), time.monotonic()
    bench(*workload, "-s", hosts(ensemble), show=False)
    return threads.table(before, threads.sample(servers), time.monotonic() - begun)


def profile(ensemble: Ensemble, workload: tuple[object, ...]) -> None:
    """Runs a workload while perf samples the servers, and prints its figures and the shares of the CPU time."""
    samples = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / "perf.data"
    record = ["perf", "record", "--quiet", "--no-buildid-cache", "--freq", "2000", "--output", str(samples)]
    load = [os.environ["ZEBU"], "bench", *map(str, workload), "-s", hosts(ensemble), "--pids", pids(ensemble)]
    if subprocess.run([*record, "--pid", pids(ensemble), "--", *load], check=False).returncode != 0:
        sys.exit("perf or the load failed. Without root, perf needs `sysctl kernel.perf_event_paranoid=1`.")
    functions = shares(samples, "comm,symbol")
    contended = sum(float(line.split("%")[0]) for line in functions if CONTENDED.search(line))
    print(f"\nCPU time in contended locks, without the kernel's part: {contended:.2f}%")
    print("\nBy thread:", *shares(samples, "comm"), sep="\n")
    print("\nBy program, library and kernel:", *shares(samples, "dso"), sep="\n")
    print("\nBy function ([k] is the kernel):", *(line[:150] for line in functions[:FUNCTIONS]), "", sep="\n")


def main() -> None:
    names = sys.argv[1:] or WORKLOADS
    for name in names:
        size = 1 if name == "multi" else 3
        with running("zebu", size=size) as [ensemble]:
            profile(ensemble, WORKLOADS[name])
        with running("zebu", size=size) as [ensemble]:
            table = wake_ups(ensemble, WORKLOADS[name])
            print("\nThe threads of all servers together; 100% is one core:", *table, sep="\n")
    print(f"{len(names)} measured, 0 missed")


if __name__ == "__main__":
    main()
