"""Puts real servers into random states, asks for each whether it can stop, and stops one with "yes". It needs root.

Writes must resume, a healthy ensemble must get "yes", and no outage in Live may be longer than the clients' own.
The environment variable ZEBU names the program, and ZEBU_TEST_DIR the folder for logs.
"""

import argparse
import asyncio
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from subprocess import DEVNULL, PIPE, Popen

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in (".", "faults", "../tests/kazoo")]

import hosts
from command_line import zebu
from ensemble import PATIENCE, wait_for
from failures import inject
from measurement import first_writes
from pairs import Json, at, deployment, fault, link, slow
from testbed import Host, Testbed
from writers import Client, ask_steadily

KINDS = ["cut link", "deaf", "cut off", "hung disk", "full disk", "paused", "crashed", "lost files", "new member"]
# Every fifth state is healthy.
HEALTHY_EVERY = 5
WRITE_INTERVAL = 0.05
# The clocks of a client and of a server's journal see one event at slightly different times.
TOLERANCE_MS = 300
ANSWERS = {0: "yes", 1: "no", 3: "unknown"}
REASONS_FOR_YES = ("observer", "quorum_remains", "election")


class State:
    """One ensemble with its clients, its faults and a `zebu lab` that watches it."""

    def __init__(self, testbed: Testbed, lab: str, dice: random.Random) -> None:
        self.testbed, self.lab, self.dice = testbed, lab, dice
        self.clients: list[Client] = testbed.clients()

    async def harm(self, kind: str, host: Host) -> None:
        other = self.dice.choice([one for one in self.testbed.hosts if one is not host])
        faults = {
            "cut link": fault("cut-link", link(host.id, other.id)),
            "deaf": fault("cut-incoming", at(host.id)),
            "cut off": fault("cut-off", at(host.id)),
            "hung disk": slow("disk", host.id, 600_000),
            "full disk": fault("full-disk", at(host.id)),
            "paused": fault("pause", at(host.id)),
            "crashed": fault("crash", at(host.id)),
        }
        if kind in faults:
            await inject(self.testbed, faults[kind][0])
        elif kind == "lost files":
            shutil.rmtree(host.data())
        else:
            # Halfway through "Add by restart": this server lists a voter that doesn't run.
            host.kill()
            host.config.write_text(f"{host.config.read_text()}server.9=10.0.1.99:2888:3888\n")
            host.start()

    def command_says(self, host: Host) -> str:
        addresses = [one.address for one in self.dice.sample(self.testbed.hosts, len(self.testbed.hosts))]
        done = zebu("status", ",".join(addresses), f"--can-stop={host.id}")
        # That answer allows a restart, and promises nothing about the others.
        return "out" if "already down or without a leader" in done.stdout else ANSWERS[done.returncode]

    def page_says(self, host: Host) -> str:
        verdicts = [one["verdict"] for one in ask(self.lab, "health")["servers"] if one["server"] == host.id]
        return "yes" if verdicts and any(reason in verdicts[0] for reason in REASONS_FOR_YES) else "not yes"

    def stop_one(self, *, is_healthy: bool) -> str:
        """Asks for each server. Servers that work come first, because stopping them is the risk."""
        answers = {host: (self.command_says(host), self.page_says(host)) for host in self.testbed.hosts}
        told = ", ".join(f"{host.id}: {command}" for host, (command, _) in answers.items())
        distinct = set(answers.values())
        assert not is_healthy or distinct == {("yes", "yes")}, f"a healthy ensemble gets {distinct}"

        allowed = [host for host, both in answers.items() if "yes" in both and host.alive()]
        self.dice.shuffle(allowed)
        for host in sorted(allowed, key=lambda host: host.is_paused or not host.mode()):
            # The state may have changed while the others were asked.
            if (self.command_says if answers[host][0] == "yes" else self.page_says)(host) == "yes":
                host.kill()
                return f"{told} | {host.id}"
        return f"{told} | none"

    async def writes_resume(self) -> None:
        # A write that was committed before the stop may still be confirmed.
        since = time.monotonic() + 1
        while all(client.confirmed[-1] < since for client in self.clients):
            assert time.monotonic() < since + PATIENCE, f"no write for {PATIENCE:.0f} s after a yes"
            await asyncio.sleep(0.1)

    def check_outages(self, incidents: list[Json]) -> str:
        """Each time in Live is a lower bound, so the clients' own outage must be at least as long."""
        to_wall_ms = (time.time() - time.monotonic()) * 1000
        confirmed = sorted(moment * 1000 + to_wall_ms for client in self.clients for moment in client.confirmed)
        gaps = list(itertools.pairwise([0, *confirmed, time.time() * 1000]))

        told = []
        for incident in incidents:
            least, first, last = incident["least_ms"], incident["from_ms"], incident["to_ms"] or time.time() * 1000
            if least and last > confirmed[0]:
                lengths = [end - begin for begin, end in gaps if begin <= last and end >= first]
                measured = sum(length for length in lengths if length > 2000 * WRITE_INTERVAL)
                assert least <= measured + TOLERANCE_MS, f"the clients measured {measured:.0f} ms: {incident}"
                told.append(f"{least / 1000:.1f} ≤ {measured / 1000:.1f}")
        return ", ".join(told)


def ask(lab: str, question: str) -> Json:
    address, key = lab.split(" ")
    request = urllib.request.Request(f"{address}live/{question}", headers={"zebu-lab": key})
    with urllib.request.urlopen(request, timeout=PATIENCE) as response:
        answer: Json = json.load(response)["Ok"]
        return answer


@contextlib.contextmanager
def running_lab(addresses: list[str]) -> Iterator[str]:
    """Yields its address and its key."""
    command = [os.environ["ZEBU"], "lab", "--http", "127.0.0.1:0", "-s", ",".join(addresses)]
    with Popen(command, stdout=PIPE, stderr=DEVNULL, text=True) as process:
        try:
            found = process.stdout and re.search(r"(http://\S+/)(?:\?key=(\w+))?#", process.stdout.readline())
            assert found, "zebu lab has printed no address"
            lab = f"{found[1]} {found[2] or 1}"
            wait_for("the lab sees all servers", lambda: ask(lab, "health")["spare"])
            yield lab
        finally:
            process.kill()


async def exercise(state: State, kinds: list[str]) -> str:
    """Returns a row of the table."""
    dice, is_idle = state.dice, state.dice.random() < 0.25
    harmed = list(zip(kinds, dice.sample(state.testbed.hosts, len(kinds)), strict=True))
    faults = ", ".join(f"{host.id} {kind}" for kind, host in harmed) or "healthy"

    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(client.run()) for client in state.clients]
        load = group.create_task(ask_steadily(state.clients, WRITE_INTERVAL, reads=False))
        await first_writes(state.clients)
        if is_idle:
            load.cancel()
        tasks += [group.create_task(state.harm(kind, host)) for kind, host in harmed]
        await asyncio.sleep(dice.choice([0.2, 1, 3, 8]))

        answers = await asyncio.to_thread(state.stop_one, is_healthy=not kinds)
        if is_idle:
            load = group.create_task(ask_steadily(state.clients, WRITE_INTERVAL, reads=False))
        if not answers.endswith("none"):
            await state.writes_resume()

        await asyncio.sleep(3)
        outages = state.check_outages((await asyncio.to_thread(ask, state.lab, "incidents"))["incidents"])
        for task in (*tasks, load):
            task.cancel()
    return f"{faults}{', idle' * is_idle} | {answers} | {outages}"


def run_seed(seed: int, folder: pathlib.Path, library: pathlib.Path) -> str:
    """Needs a process of its own, which it moves to new namespaces."""
    hosts.own_namespaces()
    hosts.run("ip", "link", "set", "lo", "up")
    dice, in_memory = random.Random(seed), pathlib.Path("/dev/shm")
    ids = list(range(1, dice.choice([3, 3, 5]) + 1))
    kinds = []
    if seed % HEALTHY_EVERY:
        kinds = [KINDS[seed % len(KINDS)], *dice.sample(KINDS, dice.randrange(len(ids) // 2 + 1))]
    # With the admin server the lab gets streams and journals, and without it samples.
    has_streams = seed % 2 == 0
    description = deployment("Random", dice.choice(ids), {"A": ids}, tick_ms=500) | {"admin": has_streams}

    try:
        with contextlib.closing(Testbed(description, in_memory, library, None)) as testbed:
            testbed.start()
            ports = [f"{host.host}:{host.admin_port if has_streams else host.client_port}" for host in testbed.hosts]
            with running_lab(ports) as lab:
                row = asyncio.run(exercise(State(testbed, lab, dice), kinds))
                return f"| {seed} | {description['leader']} | {row} |"
    finally:
        shutil.copytree(in_memory, folder)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=range(1, 61), help="the states [default: 1 to 60]")
    parser.add_argument("--jobs", type=int, default=6, help="the number of states at the same time")
    options = parser.parse_args()

    folder = pathlib.Path(tempfile.mkdtemp(prefix="can-stop-", dir=os.environ.get("ZEBU_TEST_DIR"))).resolve()
    library = folder / "sync_time.so"
    hosts.run("cc", "-shared", "-fPIC", pathlib.Path(__file__).with_name("sync_time.c"), "-o", library)

    print("| Seed | Leader | State | Answers | Stopped | Outages, s: Live ≤ clients |\n|---|---|---|---|---|---|")
    failed = 0
    with ProcessPoolExecutor(options.jobs, max_tasks_per_child=1) as pool:
        futures = {seed: pool.submit(run_seed, seed, folder / str(seed), library) for seed in options.seeds}
        for seed, future in futures.items():
            error = future.exception()
            failed += error is not None
            print(f"FAILED seed {seed}: {error!r}" if error else future.result(), flush=True)

    print(f"{len(futures) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
