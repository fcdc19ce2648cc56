"""Stores the runs of Apache's servers. `native/tests/apache_marks.rs` makes the marks of reports from them."""

import json
import math
import pathlib

from figures import COUNTS, TIMES, Figures
from pairs import Json, Pair

FILE = pathlib.Path(__file__).with_suffix(".json")


def figure(run: Figures, name: str) -> int | None:
    """A number, or microseconds. A time that doesn't end is `None`."""
    value = getattr(run, name)
    return None if math.isinf(value) else round(value * 10) * 100_000 if name in TIMES else round(value)


def store(pair: Pair, version: str, run: Figures, differing: list[str]) -> None:
    """Replaces the earlier run of this pair with this version."""
    stored: list[Json] = json.loads(FILE.read_text())
    pairs = entry(stored, {"deployment": pair.deployment, "pairs": []})["pairs"]
    runs = entry(pairs, {"faults": pair.faults, "runs": []})["runs"]

    own = entry(runs, {"version": version})
    own["figures"] = {name: figure(run, name) for name in TIMES + COUNTS if getattr(run, name)}
    own["differs"] = differing
    FILE.write_text("[\n" + ",\n".join(map(lines_of, stored)) + "\n]\n")


def entry(entries: list[Json], new: Json) -> Json:
    """The entry whose first field is that of `new`. It is added if there is none."""
    key = next(iter(new))
    if all(one[key] != new[key] for one in entries):
        entries.append(new)
    return next(one for one in entries if one[key] == new[key])


def lines_of(measured: Json) -> str:
    """Each pair has a line, so that a change of its figures is easy to see."""
    pairs = ",\n".join(f"  {json.dumps(pair)}" for pair in measured["pairs"])
    return f'{{"deployment": {json.dumps(measured["deployment"])}, "pairs": [\n{pairs}\n]}}'
