"""Injects faults into real servers and checks the histories of their clients. `xtask/src/compat/faults.rs` starts it.

Without arguments, it runs rounds until the time is over or a round fails. Each round is a process with its own seed.
These environment variables configure it:

ZEBU                  the server program
ZEBU_HISTORY_CHECKER  the program that checks histories
ZEBU_TEST_DIR         the folder for logs and data
ZEBU_FAULTS_SECONDS   the duration of all rounds
ZEBU_FAULTS_SEED      the seed of the first round
ZEBU_FAULTS_SERVERS   the number of voters at the start; by default the seed decides
ZEBU_FAULTS_ACTIONS   the operator's actions in each round, such as `grow,restore` or `all`; by default the seed decides
ZEBU_FAULTS_ROUND     the duration of a single round, to repeat a failure
"""

from __future__ import annotations

import collections
import json
import os
import pathlib
import random
import shlex
import shutil
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Iterable, Mapping
from typing import Any

import session  # noqa: F401  (first, because it adds the folder of the modules `disks` and `ensemble` to the path)

# isort: split
import actions
import checks
import hosts
import plan as plans
import servers as host_servers
import workloads
from ensemble import end_with_parent
from injector import Injector
from record import Record

ROUND_SECONDS = 60
# In a long run, every fifth round is longer, because some faults need servers that have run for a while.
LONG_ROUND_SECONDS, LONG_ROUND_EVERY = 300, 5
# An ensemble grows to at most so many voters.
MOST_VOTERS = 5
SUMMARY = "summary.json"
LAB_LINK = "http://127.0.0.1:8080/#/live"


def chosen_actions() -> list[str]:
    """The kinds of actions that the environment asks for."""
    text = os.environ.get("ZEBU_FAULTS_ACTIONS", "")
    kinds = list(plans.ACTIONS) if text == "all" else [kind for kind in text.split(",") if kind]
    if unknown := set(kinds) - set(plans.ACTIONS):
        sys.exit(f"ZEBU_FAULTS_ACTIONS has unknown actions {sorted(unknown)}; choose from {plans.ACTIONS}")
    return kinds


def one_round(seed: int, seconds: int, servers: int | None, folder: pathlib.Path) -> dict[str, Any]:
    """Runs one round in this process and returns its summary."""
    hosts.own_namespaces()
    os.environ["ZEBU_TEST_DIR"] = str(folder)
    plan = plans.make(seed, seconds, servers, chosen_actions())
    record = Record(echo="ZEBU_FAULTS_ECHO" in os.environ)
    record.happened(f"{plan.servers} voters and an observer, {plan.settings}")
    network = hosts.Network(range(1, max(plan.servers, MOST_VOTERS) + 2))
    ensemble = host_servers.HostEnsemble(network, record, plan.servers, plan.reconfig, **plan.settings)
    world = workloads.World(record, ensemble.servers, seed)
    world.server_ids = [server.id for server in ensemble.members()]
    injector = Injector(ensemble, world)
    try:
        play(ensemble, world, injector, plan)
    except (checks.Unanswered, actions.Failed) as failure:
        record.violation(str(failure))
    except Exception:
        record.broken.append(traceback.format_exc())
    finally:
        injector.heal()
        world.end_sessions()
        ensemble.finish()
        if record.violations or record.broken or sys.exc_info()[0]:
            keep(ensemble, world, record, folder)
    return {
        "violations": record.violations,
        "broken": record.broken,
        "operations": world.counts,
        "faults": record.faults,
        "longest": ensemble.watch.longest,
        "ended": [f"{code}" for server in ensemble.servers.values() for code in server.ended],
        "lines": record.lines,
        "recordings": [str(server.recording) for server in ensemble.servers.values() if server.recording.is_dir()],
        "at": record.date(record.violated_at),
    }


def play(ensemble: host_servers.HostEnsemble, world: workloads.World, injector: Injector, plan: plans.Plan) -> None:
    """Injects the faults and runs all checks. Stops early after a violation."""
    record = world.record

    def stop() -> bool:
        return bool(record.violations or record.broken)

    ensemble.begin()
    injector.play(plan, stop)
    record.happened("all faults are over")
    ensemble.expect_all_to_serve(stop)
    world.end()
    if not stop():
        checks.check_final(world)
        checks.check_sessions_end(world)
    for line in ensemble.log_lines("panicked at"):
        record.violation(f"a server's log says: {line}")
    checks.check_order(world)
    checks.check_registers(world, os.environ["ZEBU_HISTORY_CHECKER"])


def keep(ensemble: host_servers.HostEnsemble, world: workloads.World, record: Record, folder: pathlib.Path) -> None:
    """Copies the data of all servers, because their disks disappear with this process."""
    for server in ensemble.servers.values():
        ignored = shutil.ignore_patterns("lost+found", "filler")
        shutil.copytree(server.disk.folder, folder / f"data{server.id}", ignore=ignored, dirs_exist_ok=True)
    (folder / "faults.log").write_text("\n".join(record.lines) + "\n")
    (folder / "histories.json").write_text("".join(
        json.dumps({"key": path, "events": events}) + "\n" for path, events in world.histories.items()))


def remove_cgroups() -> None:
    """Removes the control groups of rounds whose process has ended."""
    for group in pathlib.Path("/sys/fs/cgroup/memory").glob("zebu-faults-*"):
        if not pathlib.Path(f"/proc/{group.name.split('-')[3]}").exists():
            host_servers.remove_cgroup(group)


def command_for(seed: int, seconds: int, servers: int | None) -> str:
    more = f" ZEBU_FAULTS_SERVERS={servers}" if servers else ""
    if kinds := chosen_actions():
        more += f" ZEBU_FAULTS_ACTIONS={shlex.quote(','.join(kinds))}"
    return f"ZEBU_FAULTS_SEED={seed} ZEBU_FAULTS_ROUND={seconds}{more} cargo xtask compat --only faults"


def lab_command(recordings: Iterable[str], at: str) -> str:
    """The command that opens the servers' recordings in the lab."""
    options = [word for folder in recordings for word in ("--recording", folder)]
    return shlex.join(["zebu", "lab", *options, "--at", at])


def tell(summary: dict[str, Any], seed: int, seconds: int, servers: int | None, folder: pathlib.Path) -> None:
    """Prints everything that helps to understand a failure."""
    for text, history in summary["violations"]:
        print(f"\nVIOLATION: {text}")
        print("\n".join(history))
    for text in summary["broken"]:
        print(f"\nError in the test itself: {text}")
    print("\nFaults and other events:")
    print("\n".join(summary["lines"][-80:]))
    print(f"\nThe servers' logs and data are in {folder}")
    print(f"To repeat the same faults: {command_for(seed, seconds, servers)}")
    if summary["recordings"]:
        print(f"To see it in the lab: {lab_command(summary['recordings'], summary['at'])}")
        print(f"Then open {LAB_LINK}")


def table(title: str, counts: Mapping[str, int]) -> None:
    print(f"\n{title}")
    for name, count in sorted(counts.items()):
        print(f"  {name:<34} {count:>10}")


def all_rounds() -> int:
    total = int(os.environ.get("ZEBU_FAULTS_SECONDS", "240"))
    servers = int(os.environ.get("ZEBU_FAULTS_SERVERS", "0")) or None
    seed = int(os.environ.get("ZEBU_FAULTS_SEED") or random.SystemRandom().randrange(1_000_000))
    parent = pathlib.Path(os.environ["ZEBU_TEST_DIR"])
    begun = time.monotonic()
    operations: collections.Counter[str] = collections.Counter()
    faults: collections.Counter[str] = collections.Counter()
    longest, passed = 0.0, 0
    failed = False
    only = int(os.environ.get("ZEBU_FAULTS_ROUND", "0"))
    while not failed and (passed == 0 or time.monotonic() - begun < total and not only):
        long = total >= 2 * LONG_ROUND_EVERY * ROUND_SECONDS and passed % LONG_ROUND_EVERY == LONG_ROUND_EVERY - 1
        seconds = only or (LONG_ROUND_SECONDS if long else min(total, ROUND_SECONDS))
        folder = parent / f"seed{seed}"
        folder.mkdir(parents=True)
        print(f"Running seed {seed}, {seconds} s", flush=True)
        command = [sys.executable, "-B", __file__, str(seed), str(seconds), str(servers or 0), str(folder)]
        process = subprocess.Popen(command, preexec_fn=end_with_parent)
        try:
            code = process.wait(10 * seconds + 600)
        finally:
            # Everything else that the process created ends with it.
            process.kill()
            process.wait()
            remove_cgroups()
        if not (folder / SUMMARY).exists():
            print(f"seed {seed}: the round ended with exit code {code} and wrote no summary; see {folder}")
            failed = True
            break
        summary = json.loads((folder / SUMMARY).read_text())
        operations.update(summary["operations"])
        faults.update(summary["faults"])
        longest = max(longest, summary["longest"])
        if summary["violations"] or summary["broken"]:
            tell(summary, seed, seconds, servers, folder)
            failed = True
        else:
            shutil.rmtree(folder)
            passed += 1
            seed += 1
    table("Operations", operations)
    table("Faults and actions", faults)
    print(f"\nLongest time without a leader while a quorum was healthy: {longest:.1f} s")
    print(f"Acknowledged writes lost: {'see above' if failed else 'none'}; {time.monotonic() - begun:.0f} s")
    print(f"{passed} passed, {int(failed)} failed")
    return 1 if failed else 0


def main() -> int:
    if len(sys.argv) == 1:
        return all_rounds()
    seed, seconds, servers = map(int, sys.argv[1:4])
    folder = pathlib.Path(sys.argv[4])
    summary = one_round(seed, seconds, servers or None, folder)
    (folder / SUMMARY).write_text(json.dumps(summary))
    return 0


if __name__ == "__main__":
    # Both signals clean up, even if the parent process ignores them.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main())
