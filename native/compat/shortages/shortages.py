"""Runs ordinary shortages of disk and memory on Apache ZooKeeper and on Zebu. Zebu must serve whatever Apache serves,
lose no acknowledged write, and recover without help.

The environment variable ZEBU names the server program, ZEBU_OLD an older one to upgrade from, APACHE_CLASS_PATH and
CURATOR_CLASS_PATH the classes of these projects, and ZEBU_TEST_DIR the folder for logs.
"""

import argparse
import collections
import fnmatch
import multiprocessing
import os
import pathlib
import shutil
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in (".", "../tests/kazoo")]

from situations import COMPARED, MIB, UPGRADES, Situation
from trial import LOAD, RECIPES, WRITES, Result, is_among, kind_of, run_trial

FOLDER = pathlib.Path(os.environ["ZEBU_TEST_DIR"])


def compile_recipes() -> None:
    classes, source = FOLDER / "classes", pathlib.Path(__file__).with_name("Recipes.java")
    subprocess.run(["javac", "-cp", os.environ["CURATOR_CLASS_PATH"], "-d", classes, source], check=True)
    os.environ["CURATOR_CLASS_PATH"] += f":{classes}"


def run_apart(situation: Situation, system: str, wanted: set[str]) -> Result:
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
        return process.submit(run_trial, situation, system, wanted, FOLDER / situation.name).result()


def promised(situation: Situation) -> set[str]:
    """What Zebu must serve even if Apache doesn't."""
    if situation.has_quorum_with_room():
        return {WRITES, LOAD, RECIPES}
    if situation.is_endless() or situation.upgrade:
        return {RECIPES}
    return set()


def service(result: Result) -> str:
    """What was not served, by reason. The recipes are named only if they differ."""
    of_recipes = {hindrance for name, hindrance in result.hindrances.items() if kind_of(name) == RECIPES}
    names = collections.defaultdict(dict)
    for name, hindrance in result.hindrances.items():
        if hindrance:
            names[hindrance][kind_of(name) if len(of_recipes) == 1 else name] = None
    return "; ".join(f"{hindrance}: {', '.join(some)}" for hindrance, some in names.items()) or "serves all"


def describe(result: Result) -> str:
    facts = []
    if result.hindrances:
        facts += [service(result), f"longest pause {result.longest_pause:.1f} s"]
    if result.load_bytes:
        facts.append(f"took {result.load_bytes / MIB:.0f} MiB")
    if result.restarted:
        facts.append(f"{len(result.restarted)} restarted")
    return "; ".join([*facts, result.fault or "recovers, nothing lost"])


def judge(situation: Situation) -> bool:
    (FOLDER / situation.name).mkdir()
    lines, wanted, is_compared = [], promised(situation), True
    if not situation.upgrade:
        theirs = run_apart(situation, "apache", wanted=set())
        wanted |= theirs.served()
        # What becomes of Apache's servers is no fault of Zebu. But they must have got as far as the shortage.
        is_compared = bool(theirs.hindrances)
        lines.append(f"{'' if is_compared else 'FAILED':6} {situation.name:34} Apache {describe(theirs)}")

    ours = run_apart(situation, "zebu", wanted)
    missing = [name for name, hindrance in ours.hindrances.items() if hindrance and is_among(name, wanted)]
    has_passed = not missing and ours.fault is None
    lines.append(f"{'ok' if has_passed else 'FAILED':6} {situation.name:34} Zebu   {describe(ours)}")

    print("\n".join(lines), flush=True)
    if has_passed and is_compared:
        shutil.rmtree(FOLDER / situation.name)
    return has_passed and is_compared


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("only", nargs="*", default=["*"], help="situations by name, such as leader-full or 'upgrade*'")
    parser.add_argument("--jobs", type=int, default=4, help="how many situations run at once")
    options = parser.parse_args()

    known = {situation.name: situation for situation in COMPARED + UPGRADES}
    for pattern in options.only:
        if not fnmatch.filter(known, pattern):
            parser.error(f"no situation is called {pattern}; there are: {', '.join(known)}")
    chosen = [known[name] for name in known if any(fnmatch.fnmatch(name, pattern) for pattern in options.only)]
    if "ZEBU_OLD" not in os.environ and any(situation.upgrade for situation in chosen):
        print("upgrade ... skipped 'set ZEBU_OLD to the path of an older program'")
        chosen = [situation for situation in chosen if not situation.upgrade]

    compile_recipes()
    with ThreadPoolExecutor(options.jobs) as jobs:
        verdicts = list(jobs.map(judge, chosen))
    print(f"{verdicts.count(True)} passed, {verdicts.count(False)} failed")
    return int(not all(verdicts))


if __name__ == "__main__":
    sys.exit(main())
