"""Runs pairs of deployment and failure in the simulator and on real servers, and prints a table. It needs root.

The environment variable ZEBU names the program, and ZEBU_TEST_DIR the folder for logs and data.
"""

import argparse
import dataclasses
import json
import os
import pathlib
import sys
import tempfile
from concurrent.futures import Future, ProcessPoolExecutor
from statistics import median

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / folder) for folder in ("compat/faults", "tests/kazoo")]

from hosts import run
from measurement import Measurement, measure
from pairs import PAIRS, Pair

SEEDS = 9
TOLERANCE = 0.2


@dataclasses.dataclass
class Comparison:
    pair: Pair
    # The outage of each run in seconds, or None if writes have stopped.
    predicted: list[float | None]
    measured: list[float | None]

    def meets_target(self) -> bool:
        runs = self.predicted + self.measured
        if None in runs:
            return set(runs) == {None}
        return self._is_close(median(self.predicted), median(self.measured))

    def passes(self) -> bool:
        """Some failures have two very different outcomes. Then the medians of a few runs can differ by chance."""
        if None in self.predicted + self.measured:
            return self.meets_target()
        return self.meets_target() or any(self._is_close(one, median(self.measured)) for one in self.predicted)

    def row(self) -> str:
        verdict = "yes" if self.meets_target() else "no" if self.passes() else "FAILED"
        cells = [self.pair.deployment["name"], self.pair.failure, cell(self.predicted), cell(self.measured), verdict]
        return f"| {' | '.join(cells)} |"

    def _is_close(self, predicted: float, measured: float) -> bool:
        return abs(predicted - measured) <= max(TOLERANCE * measured, self.pair.tick)


def cell(outages: list[float | None]) -> str:
    if stops := outages.count(None):
        return "stops" if stops == len(outages) else f"stops in {stops} of {len(outages)} runs"
    return f"{median(outages):.1f} ({min(outages):.1f}–{max(outages):.1f})"


def predict(pair: Pair, folder: pathlib.Path) -> list[float | None]:
    file = folder / f"{pair.deployment['name']}.json"
    file.write_text(json.dumps(pair.deployment))
    output = run(os.environ["ZEBU"], "explore", file, "--fault", json.dumps(pair.faults), "--seeds", SEEDS, "--json")

    runs = json.loads(output)["reports"][0]["rows"][-1]["runs"]
    return [one["outage_us"] / 1e6 if one["keeps_taking_writes"] else None for one in runs]


def measure_all(pairs: list[Pair], runs: int, jobs: int, folder: pathlib.Path) -> list[list[Future[Measurement]]]:
    library = folder / "sync_time.so"
    run("cc", "-shared", "-fPIC", pathlib.Path(__file__).with_name("sync_time.c"), "-o", library)

    with ProcessPoolExecutor(jobs, max_tasks_per_child=1) as pool:
        return [
            [pool.submit(measure, pair, turn / runs, folder / pair.name / str(turn), library) for turn in range(runs)]
            for pair in pairs
        ]


def compare(pairs: list[Pair], runs: int, jobs: int, folder: pathlib.Path) -> int:
    """Prints the table, and returns the number of pairs that pass."""
    predictions = [predict(pair, folder) for pair in pairs]
    measurements = measure_all(pairs, runs, jobs, folder)

    print("| Deployment | Failure | Predicted, s | Measured, s | Within the target |\n|---|---|---:|---:|---|")
    passed, lags = 0, []
    for pair, predicted, futures in zip(pairs, predictions, measurements, strict=True):
        if errors := [future.exception() for future in futures if future.exception()]:
            print(f"FAILED {pair.name}: {errors[0]!r}")
            continue

        results = [future.result() for future in futures]
        comparison = Comparison(pair, predicted, [one.outage if one.keeps_taking_writes else None for one in results])
        print(comparison.row())
        passed += comparison.passes()
        lags += [one.worst_lag for one in results]

    print(f"\nThe relay was late by at most {max(lags, default=0) * 1000:.0f} ms.")
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("only", nargs="*", help="run only the pairs whose name contains one of these texts")
    parser.add_argument("--runs", type=int, default=3, help="the number of real runs of each pair")
    parser.add_argument("--jobs", type=int, default=8, help="the number of runs at the same time")
    options = parser.parse_args()
    if "ZEBU" not in os.environ:
        parser.error("set ZEBU to the path of the program")
    if min(options.runs, options.jobs) < 1:
        parser.error("--runs and --jobs must be at least 1")

    pairs = [pair for pair in PAIRS if not options.only or any(part in pair.name for part in options.only)]
    if not pairs:
        parser.error(f"no pair has one of {options.only} in its name")

    folder = pathlib.Path(tempfile.mkdtemp(prefix="predictions-", dir=os.environ.get("ZEBU_TEST_DIR"))).resolve()
    passed = compare(pairs, options.runs, options.jobs, folder)
    print(f"{passed} passed, {len(pairs) - passed} failed")
    return 0 if passed == len(pairs) else 1


if __name__ == "__main__":
    sys.exit(main())
