"""Compares three Zebu servers with three Apache ZooKeeper servers, using `zebu bench`.

Both ensembles have the same settings and use the same disk. They run all the time and are measured in turn. At the end,
each figure with a required value is printed. The environment variables APACHE_CLASS_PATH and ZEBU name the programs.
`QUICK=1` only checks that everything works; its figures are meaningless.
"""

import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import floor  # noqa: E402
import steal  # noqa: E402
from systems import ApacheServer  # noqa: E402

from ensemble import Ensemble, wait_for  # noqa: E402

QUICK = bool(os.environ.get("QUICK"))
ROUNDS = 2 if QUICK else int(os.environ.get("ZEBU_BENCH_ROUNDS", "9"))
SECONDS = 2 if QUICK else int(os.environ.get("ZEBU_BENCH_SECONDS", "10"))
ZNODES = 20_000 if QUICK else 1_000_000
# For watch events: the sessions that watch a znode, and how often it changes in each round.
WATCHERS = 1000
CHANGES = 50
KILLS = 2 if QUICK else 7
# For the benchmark of snapshots: pairs of measurements, operations per second, and writes between two snapshots.
PAIRS = 1 if QUICK else 5
RATE = 4000
OFTEN = 2_000 if QUICK else 5_000
# The values of Apache's manual and zoo_sample.cfg. No snapshot is ever due, so that none disturbs a measurement.
SETTINGS = {
    "tickTime": 2000,
    "initLimit": 10,
    "syncLimit": 5,
    "preAllocSize": 65536,
    "snapCount": 1_000_000_000,
    "snapSizeLimitInKb": 1 << 30,
    "forceSync": "yes",
    "4lw.commands.whitelist": "*",
}


class WarmApacheServer(ApacheServer):
    """Apache's server with a larger heap, as in the reference measurements."""

    def command(self):
        command = super().command()
        return [word if word != "-Xmx128m" else "-Xmx1500m" for word in command]


class Apache(Ensemble):
    server_class = WarmApacheServer


class Requirement:
    """A figure with its required bound. Most are ratios of Zebu to Apache ZooKeeper."""

    def __init__(self, what, ratio, bound, at_least):
        self.what, self.ratio, self.bound, self.at_least = what, ratio, bound, at_least

    def holds(self):
        return self.ratio >= self.bound if self.at_least else self.ratio <= self.bound

    def __str__(self):
        sign = ">=" if self.at_least else "<="
        return f"{'holds' if self.holds() else 'FAILS'}  {self.what:58} {self.ratio:6.2f}  ({sign} {self.bound:.2f})"


def hosts(ensemble):
    """The addresses of the servers. The leader comes last, so that it gets the same clients in all systems."""
    servers = sorted(ensemble.servers.values(), key=lambda server: server.mode() == "leader")
    return ",".join(server.address for server in servers)


def pids(ensemble):
    return ",".join(str(server.process.pid) for server in ensemble.servers.values())


def bench(*arguments, show=True):
    """Runs `zebu bench`, prints its table if `show`, and returns its report."""
    report = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / "report.json"
    command = [os.environ["ZEBU"], "bench", *map(str, arguments), "--json", str(report)]
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 0, f"{' '.join(command)} ended with {done.returncode}"
    if show:
        print(f"\n{done.stdout.rstrip()}", flush=True)
    return json.loads(report.read_text())


def unrefused(report: dict) -> dict:
    """Returns the report, unless a server has refused requests. A refusal is cheaper than the request."""
    for target in report["targets"]:
        if errors := [one["errors"] for one in target["rounds"] if one["errors"]]:
            raise SystemExit(f"{target['name']} refused requests, so its figures are not valid: {errors}")
    return report


def ratio(report, name):
    return next(entry["median"] for entry in report["ratios"] if entry["name"] == name)


def median(report, system, name):
    """The median of one system's figure over all rounds."""
    rounds = next(target["rounds"] for target in report["targets"] if target["name"] == system)
    return statistics.median(metric["value"] for one in rounds for metric in one["metrics"] if metric["name"] == name)


class Pair:
    """Both ensembles."""

    def __init__(self, size=3):
        self.zebu, self.apache = Ensemble("zebu", size, **SETTINGS), Apache("apache", size, **SETTINGS)

    def __enter__(self):
        try:
            self.zebu.start()
            self.apache.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.zebu.close()
        self.apache.close()

    def compare(self, *arguments, with_pids=True):
        both = (self.zebu, self.apache)
        options = [word for ensemble in both for word in ("--pids", pids(ensemble))] if with_pids else []
        names = ("--name", "zebu", "--name", "apache")
        return bench(*arguments, "--compare", *map(hosts, both), *names, *options)

    def compare_quietly(self, *arguments: object) -> dict:
        """Like `compare`, for a load that leaves the servers as they were, so that it can be repeated."""
        return steal.watched(lambda: unrefused(self.compare(*arguments)))

    def restart_dead(self):
        for ensemble in (self.zebu, self.apache):
            for server in ensemble.servers.values():
                if not server.alive():
                    server.process.wait()
                    server.process = None
                    server.start()

    def kill(self, address):
        for ensemble in (self.zebu, self.apache):
            for server in ensemble.servers.values():
                if server.address == address:
                    server.process.kill()


def one_second(ensemble: Ensemble, metric: str, *arguments: object) -> float:
    """One figure of a short measurement. Figures that are divided by each other must be close in time."""
    report = bench(*arguments, "--duration", 1, "--warm-up", 0, "-s", hosts(ensemble), "--name", "zebu", show=False)
    return median(unrefused(report), "zebu", metric)


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.2f} (all rounds: {min(values):.2f} to {max(values):.2f})"


def mixes_by_writes(ensemble: Ensemble) -> None:
    """Prints how much faster the mixed workloads are than writes alone."""
    mix = ("mix", "--connections", 32, "--in-flight", 16, "--reads")
    print()
    orders = ((50, 0, 90) if number % 2 else (90, 0, 50) for number in range(ROUNDS))
    rounds = [{reads: one_second(ensemble, "throughput", *mix, reads) for reads in order} for order in orders]
    for reads in (50, 90):
        print(f"zebu, {reads} % reads by writes alone: {spread([rates[reads] / rates[0] for rates in rounds])}")


def creates_by_floor(ensemble: Ensemble) -> None:
    """Prints how much longer a synchronous create takes than the disk and the network need."""
    # The client uses the first server, a follower. So there are round trips to it, to the leader, and to a follower.
    trips = 3
    creates, floors = [], []
    for _ in range(ROUNDS):
        creates.append(one_second(ensemble, "create p50", "create", "--connections", 1))
        floors.append(floor.sync_ms(ensemble.folder) + trips * floor.round_trip_ms())
    print(f"\nms for a create: {spread(creates)}")
    print(f"ms for a sync and {trips} round trips: {spread(floors)}")
    print(f"their ratio: {spread([one / least for one, least in zip(creates, floors, strict=True)])}")


def warm_up(ensemble: Ensemble) -> None:
    """Runs each kind of load for a while. Java compiles code only after it has run many times."""
    seconds = 1 if QUICK else 30
    loads = [("mix", "--reads", reads, "--duration", seconds) for reads in (0, 100)]
    loads += [("create", "--connections", 1, "--duration", 1 + seconds // 3), ("sessions", "--duration", seconds)]
    for arguments in (*loads, ("watch", "--watchers", WATCHERS, "--changes", 10 * seconds)):
        bench(*arguments, "-s", hosts(ensemble), show=False)


def load(pair):
    """Throughput and CPU time with only writes and only reads, then other workloads without requirements."""
    common = ("--connections", 32, "--in-flight", 16, "--duration", SECONDS, "--rounds", ROUNDS)
    snapshots = snapshots_made(pair.zebu)
    warm_up(pair.apache)
    for reads, what in ((0, "writes"), (100, "reads")):
        report = pair.compare_quietly("mix", "--reads", reads, *common)
        yield Requirement(f"throughput at 100 % {what}", ratio(report, "throughput"), 3.0, True)
        yield Requirement(f"server CPU of one of 100 % {what}", ratio(report, "server CPU"), 1 / 3, False)
    for reads in (50, 90):
        pair.compare_quietly("mix", "--reads", reads, *common)
    steal.watched(lambda: mixes_by_writes(pair.zebu))
    pair.compare_quietly("create", "--connections", 1, "--duration", SECONDS, "--rounds", ROUNDS)
    steal.watched(lambda: creates_by_floor(pair.zebu))
    pair.compare_quietly("watch", "--watchers", WATCHERS, "--changes", CHANGES, "--rounds", ROUNDS)
    pair.compare_quietly("sessions", "--duration", SECONDS, "--rounds", ROUNDS)
    assert snapshots_made(pair.zebu) == snapshots, "a snapshot has disturbed the measurements"


def live_heap(server):
    """The size of a Java process's live heap in bytes, after a full garbage collection."""
    pid = str(server.process.pid)
    subprocess.run(["jcmd", pid, "GC.run"], stdout=subprocess.DEVNULL, check=True)
    histogram = subprocess.run(["jcmd", pid, "GC.class_histogram"], capture_output=True, text=True, check=True).stdout
    total = next(line for line in histogram.splitlines() if line.startswith("Total"))
    return int(total.split()[2])


def memory(pair):
    """Resident memory per znode. If the JDK's jcmd is installed, also prints the live heap of Apache's server, which is
    what a server with the smallest possible heap needs."""
    before = None
    try:
        before = [live_heap(server) for server in pair.apache.servers.values()]
    except FileNotFoundError:
        print("jcmd is not installed (package default-jdk-headless), so only resident memory is compared")
    report = pair.compare("memory", "--znodes", ZNODES, "--keep", "--rounds", 1)
    yield Requirement("resident memory of 100-byte znodes", ratio(report, "resident memory of a znode"), 0.5, False)
    resident = median(report, "zebu", "resident memory of a znode")
    yield Requirement("bytes of resident memory for a 100-byte znode", resident, 250, False)
    if before is not None:
        after = [live_heap(server) for server in pair.apache.servers.values()]
        live = sum(then - now for then, now in zip(after, before)) / len(after) / ZNODES
        print(f"a 100-byte znode: {resident:.0f} bytes resident in zebu, {live:.0f} bytes live in Java\n")


def gap(pair):
    """Time without writes after `kill -9` of the leader. `zebu bench` asks this process to kill and restart servers."""
    requests = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / "kill"
    signal.signal(signal.SIGUSR1, lambda *_: pair.kill(requests.read_text().strip()))
    signal.signal(signal.SIGUSR2, lambda *_: pair.restart_dead())
    kill = f'echo "$ZEBU_BENCH_LEADER" > {requests}; kill -USR1 {os.getpid()}'
    restart = f"kill -USR2 {os.getpid()}"
    report = pair.compare("kill", "--kill", kill, "--restart", restart, "--rounds", KILLS, with_pids=False)
    yield Requirement("longest gap in writes, kill -9 of the leader", ratio(report, "longest gap in writes"), 1 / 3, False)


def again(ensemble, snap_count):
    """Restarts all servers with this `snapCount`."""
    for server in ensemble.servers.values():
        server.stop()
        ensemble.configure(server, SETTINGS | {"snapCount": snap_count})
    ensemble.start()


def snapshots_made(ensemble):
    """The number of snapshots that each server has."""
    return [len(list(server.folder.glob("version-2/snapshot.*"))) for server in ensemble.servers.values()]


def tail(ensemble, name):
    """The p99.9 latency of writes in ms, at a moderate rate and after a warm-up."""
    common = ("--reads", 50, "--rate", RATE, "-s", hosts(ensemble), "--name", name)
    bench("mix", "--duration", 2 if QUICK else 6, *common)
    report = bench("mix", "--duration", SECONDS, *common)
    metrics = report["targets"][0]["rounds"][0]["metrics"]
    return next(metric["value"] for metric in metrics if metric["name"] == "write p99.9")


def snapshot(pair):
    """Latency of writes while snapshots of many znodes are made, compared with the latency without snapshots."""
    for name, ensemble in (("zebu", pair.zebu), ("apache", pair.apache)):
        bench("memory", "--znodes", ZNODES, "--keep", "-s", hosts(ensemble), "--name", name)
        ratios = []
        for number in range(PAIRS):
            found = {}
            for busy in (True, False) if number % 2 else (False, True):
                again(ensemble, OFTEN if busy else SETTINGS["snapCount"])
                before = snapshots_made(ensemble)
                found[busy] = tail(ensemble, f"{name}{'+' if busy else '-'}snaps")

                def made():
                    return [now - then for now, then in zip(snapshots_made(ensemble), before)]

                if busy:
                    wait_for("each server has made a snapshot", lambda: all(made()))
                else:
                    assert not any(made()), f"snapshots made: {made()}"
            ratios.append(found[True] / found[False])
            print(f"{name}: p99.9 {found[True]:.1f} ms with, {found[False]:.1f} ms without: {ratios[-1]:.2f}", flush=True)
        ratios.sort()
        middle = ratios[len(ratios) // 2]
        if name == "zebu":
            yield Requirement("p99.9 of writes, with snapshots by without", middle, 3.0, False)
        else:
            print(f"Apache's p99.9 of writes, with snapshots by without: {middle:.2f}\n")


PARTS = {"load": load, "gap": gap, "memory": memory, "snapshot": snapshot}


def main():
    names = sys.argv[1:] or list(PARTS)
    requirements = []
    for name in names:
        # Each benchmark has new servers, because memory that an earlier one used would distort the results.
        with Pair() as pair:
            requirements += PARTS[name](pair)
    return summarize(requirements)


def summarize(requirements):
    """Prints the requirements and returns the exit code."""
    print()
    for requirement in requirements:
        print(requirement)
    failed = sum(not requirement.holds() for requirement in requirements)
    print(f"{len(requirements) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
