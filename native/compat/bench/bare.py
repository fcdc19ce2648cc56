"""Compares Zebu's CPU time at a low rate with the least that is possible: see `bare.c`."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from harness import FOLDER, ROUNDS, SECONDS, bench, hosts, pids, running, workloads  # first: it extends the path
from results import Figure

# isort: split
from ensemble import free_ports


@contextlib.contextmanager
def bare_servers() -> Iterator[tuple[str, str]]:
    """Their addresses, with the leader last, and their process ids."""
    program = FOLDER / "bare"
    subprocess.run(["cc", "-O2", "-o", program, pathlib.Path(__file__).with_name("bare.c")], check=True)

    ports = [str(port) for port in free_ports(3)]
    with contextlib.ExitStack() as stack:
        processes = []
        for number, port in enumerate(ports):
            command = [str(program), str(number), port, ports[0], str(FOLDER / f"bare{number}.log")]
            process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            stack.callback(process.kill)
            if not (process.stdout and process.stdout.readline()):
                raise SystemExit(f"{program} did not start")
            processes.append(process)
        yield ",".join(f"127.0.0.1:{port}" for port in reversed(ports)), ",".join(str(one.pid) for one in processes)


def bare() -> Iterator[Figure]:
    with running("zebu") as [ensemble], bare_servers() as (addresses, processes):
        both = ("--compare", hosts(ensemble), addresses, "--pids", pids(ensemble), "--pids", processes)
        report = bench(*workloads(SECONDS)["steady"], *both, "--name", "zebu", "--name", "bare", "--rounds", ROUNDS)

    ratio = next(entry["median"] for entry in report["ratios"] if entry["name"] == "server CPU")
    yield Figure("CPU at 1,000 writes per second ÷ that of three bare programs", ratio, floor=3)
