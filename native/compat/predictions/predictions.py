"""Runs pairs of deployment and failure in the simulator and on real servers, and prints a table. It needs root.

The environment variable ZEBU names the program, and ZEBU_TEST_DIR the folder for logs and data.
"""

import argparse
import json
import math
import os
import pathlib
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in (".", "faults", "../tests/kazoo")]

from apache import store
from figures import COUNTS, Figures, cell, differences, excesses, values
from hosts import run
from measurement import measure
from pairs import PAIRS, Json, Pair

SEEDS = 9
HEADING = """\
| Deployment | Failure | Without writes, s | Longest wait, s | Disconnected / expired / locks lost | Differs in |
|---|---|---|---|---|---|"""

# The runs of a pair, or why they have failed.
Runs = list[Figures] | BaseException


def predict(pair: Pair, folder: pathlib.Path) -> list[Figures]:
    file = folder / f"{pair.deployment['name']}.json"
    file.write_text(json.dumps(pair.deployment))
    output = run(os.environ["ZEBU"], "explore", file, "--fault", json.dumps(pair.faults), "--seeds", SEEDS, "--json")
    return [figures_of(one) for one in json.loads(output)["reports"][0]["rows"][-1]["runs"]]


def figures_of(simulated: Json) -> Figures:
    def seconds(microseconds: int | None) -> float:
        return math.inf if microseconds is None else microseconds / 1e6

    sites = simulated["sites"]
    return Figures(
        outage=seconds(simulated["outage_us"]),
        wait=max(seconds(site["write_wait_us"]) for site in sites),
        read_wait=max(seconds(site["read_wait_us"]) for site in sites),
        disconnected=sum(site["disconnected"] for site in sites),
        lost_locks=sum(site["locks_lost"] for site in sites),
        expired=simulated["sessions_lost"],
        catch_up=seconds(simulated.get("catch_up_us", 0)),
    )


def measure_all(pairs: list[Pair], options: argparse.Namespace, folder: pathlib.Path) -> list[Runs]:
    library = folder / "sync_time.so"
    run("cc", "-shared", "-fPIC", pathlib.Path(__file__).with_name("sync_time.c"), "-o", library)

    with ProcessPoolExecutor(options.jobs, max_tasks_per_child=1) as pool:
        futures = [
            [
                pool.submit(measure, pair, turn / options.runs, folder / pair.name / str(turn), library, options.apache)
                for turn in range(options.runs)
            ]
            for pair in pairs
        ]
    errors = [next((error for future in runs if (error := future.exception())), None) for runs in futures]
    return [error or [future.result() for future in runs] for error, runs in zip(errors, futures, strict=True)]


def row(pair: Pair, predicted: list[Figures], measured: list[Figures], differing: list[str]) -> str:
    def both(name: str, *, with_range: bool = False) -> str:
        return " → ".join(cell(runs, name, with_range=with_range) for runs in (predicted, measured))

    waits = both("wait", with_range=True)
    for name, words in (("read_wait", "reads"), ("catch_up", "server back")):
        waits += f"; {words} {both(name)}" if any(values(predicted + measured, name)) else ""
    counts = " → ".join("/".join(cell(runs, name) for name in COUNTS) for runs in (predicted, measured))
    outages = both("outage", with_range=True)
    cells = [pair.deployment["name"], pair.failure, outages, waits, counts, ", ".join(differing)]
    return f"| {' | '.join(cells)} |"


def compare(pairs: list[Pair], options: argparse.Namespace, folder: pathlib.Path) -> int:
    """Prints the table, and returns the number of pairs that pass. Apache's servers may differ."""
    predictions = [predict(pair, folder) for pair in pairs]
    measurements = measure_all(pairs, options, folder)

    print(f"Each cell has: predicted → measured\n\n{HEADING}")
    passed, lags = 0, []
    for pair, predicted, measured in zip(pairs, predictions, measurements, strict=True):
        if isinstance(measured, BaseException):
            print(f"FAILED {pair.name}: {measured!r}")
            continue

        differing = differences(predicted, measured, pair.tick)
        if pair.is_bounded and not options.apache:
            differing += excesses(predicted, measured, pair.tick)
        if options.store:
            store(pair, options.store, measured[0], differing)

        print(row(pair, predicted, measured, differing))
        stops = {math.isinf(outage) for outage in values(predicted + measured, "outage")}
        passed += bool(options.apache) or (not differing and len(stops) == 1)
        lags += values(measured, "relay_lag")

    print(f"\nThe relay was late by at most {max(lags, default=0) * 1000:.0f} ms.")
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("only", nargs="*", help="run only the pairs whose name contains one of these texts")
    parser.add_argument("--runs", type=int, default=3, help="the number of real runs of each pair")
    parser.add_argument("--jobs", type=int, default=12, help="the number of runs at the same time")
    parser.add_argument("--apache", metavar="CLASS_PATH", help="measure Apache's servers")
    parser.add_argument("--store", metavar="VERSION", help="keep the runs of that version for the marks of reports")
    options = parser.parse_args()
    if options.store and not (options.apache and options.runs == 1):
        parser.error("--store needs --apache and --runs=1")
    if "ZEBU" not in os.environ:
        parser.error("set ZEBU to the path of the program")
    if min(options.runs, options.jobs) < 1:
        parser.error("--runs and --jobs must be at least 1")

    pairs = [pair for pair in PAIRS if not options.only or any(part in pair.name for part in options.only)]
    if not pairs:
        parser.error(f"no pair has one of {options.only} in its name")

    folder = pathlib.Path(tempfile.mkdtemp(prefix="predictions-", dir=os.environ.get("ZEBU_TEST_DIR"))).resolve()
    passed = compare(pairs, options, folder)
    print(f"{passed} passed, {len(pairs) - passed} failed")
    return 0 if passed == len(pairs) else 1


if __name__ == "__main__":
    sys.exit(main())
