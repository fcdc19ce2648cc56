"""Measures what clients feel when the leader is killed, and in a rolling restart: `elections.py compare`.

`elections.py check` kills and stops Zebu's leader 100 times each. It fails if a client of another server notices more
than a wait, or if a stop carries out a write without answering it.

Each client knows only one server. Those of a server that ends always lose their connections, so the figures are about
the clients of the other servers.
"""

import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from typing import NamedTuple, Protocol

from harness import FOLDER, QUICK, ROUNDS, running, whole_number  # first, because it extends the path

# isort: split
from counter import Tally
from ensemble import Ensemble, end_with_parent, wait_for
from etcd import Etcd
from programs import JAVA

HERE = pathlib.Path(__file__).parent
CHECKED_ROUNDS = whole_number("ZEBU_BENCH_ROUNDS", 1 if QUICK else 100)
SERVERS = range(3)


class Cluster(Protocol):
    """Three servers, numbered from 0."""

    libraries: tuple[str, ...]

    def address(self, server: int) -> str: ...
    def leader(self) -> int: ...
    def end(self, server: int, *, kill: bool) -> None: ...
    def start(self, server: int) -> None: ...


class ZooKeeperCluster:
    libraries: tuple[str, ...] = ("curator", "kazoo", "c")

    def __init__(self, ensemble: Ensemble) -> None:
        self.ensemble = ensemble

    def address(self, server: int) -> str:
        return str(self.ensemble[server + 1].address)

    def leader(self) -> int:
        return int(self.ensemble.leader().id) - 1

    def end(self, server: int, *, kill: bool) -> None:
        if kill:
            self.ensemble[server + 1].kill()
        else:
            self.ensemble[server + 1].stop()

    def start(self, server: int) -> None:
        self.ensemble[server + 1].start()
        self.ensemble.all_serve()


class EtcdCluster:
    libraries: tuple[str, ...] = ("etcd", "etcd", "etcd")

    def __init__(self, etcd: Etcd) -> None:
        self.etcd = etcd

    def address(self, server: int) -> str:
        return self.etcd.urls[server].removeprefix("http://")

    def leads(self, server: int) -> bool:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{self.etcd.urls[server]}/v3/maintenance/status", b"{}", timeout=30) as response:
            status = json.load(response)
        return bool(status.get("leader") == status["header"]["member_id"])

    def leader(self) -> int:
        return int(wait_for("etcd has a leader", lambda: [server for server in SERVERS if self.leads(server)])[0])

    def end(self, server: int, *, kill: bool) -> None:
        process = self.etcd.processes[server]
        if kill:
            process.kill()
        else:
            process.terminate()
        process.wait()

    def start(self, server: int) -> None:
        with open(self.etcd.folder / f"e{server}.log", "ab") as log:
            command = self.etcd.processes[server].args
            self.etcd.processes[server] = subprocess.Popen(command, stdout=log, stderr=log, preexec_fn=end_with_parent)


class Client:
    """A process of `counter.py` or `Counter.java`."""

    def __init__(self, library: str, server: int, address: str, path: str) -> None:
        self.library, self.server = library, server
        if library == "curator":
            command = [*JAVA, "-cp", f"{FOLDER / 'classes'}:{os.environ['CURATOR_CLASS_PATH']}", "Counter"]
        else:
            command = [sys.executable, "-B", str(HERE / "counter.py"), library]
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(
            [*command, address, path], stdin=pipe, stdout=pipe, text=True, preexec_fn=end_with_parent
        )

    def take_tally(self) -> Tally:
        assert self.process.stdin and self.process.stdout
        print(file=self.process.stdin, flush=True)
        return Tally(*json.loads(self.process.stdout.readline()))

    def await_answers(self) -> list[Tally]:
        """What has happened since the last call, until a write that began after this call is answered."""
        tallies = [self.take_tally()]

        def has_answers() -> bool:
            tallies.append(self.take_tally())
            return sum(tally.answers for tally in tallies[1:]) >= 2

        wait_for(f"{self.library} writes at server {self.server + 1}", has_answers)
        return tallies


class Experience(NamedTuple):
    """What one client has felt while one server ended and came back."""

    client: Client
    is_own_server: bool
    tallies: list[Tally]

    def is_disturbed(self) -> bool:
        return any(tally.errors or tally.disconnects or tally.missed_events for tally in self.tallies)

    def unanswered_writes(self) -> int:
        return sum(tally.unanswered_writes for tally in self.tallies)

    def longest_wait_ms(self) -> float:
        return max(tally.longest_wait_us for tally in self.tallies) / 1000


@contextlib.contextmanager
def clients_of(cluster: Cluster) -> Iterator[list[Client]]:
    clients = [
        Client(library, server, cluster.address(server), f"/counter-{server}-{number}")
        for server in SERVERS
        for number, library in enumerate(cluster.libraries)
    ]
    try:
        for client in clients:
            client.await_answers()
        # Java compiles its code meanwhile.
        time.sleep(0 if QUICK else 10)
        yield clients
    finally:
        for client in clients:
            client.process.kill()
            client.process.wait()


def restart(cluster: Cluster, clients: list[Client], server: int, *, kill: bool) -> list[Experience]:
    """Ends a server, and starts it again when the clients of the others write again."""
    for client in clients:
        client.take_tally()
    cluster.end(server, kill=kill)
    before = [[] if client.server == server else client.await_answers() for client in clients]

    cluster.start(server)
    return [
        Experience(client, client.server == server, tallies + client.await_answers())
        for client, tallies in zip(clients, before, strict=True)
    ]


def of_others(experiences: list[Experience]) -> list[Experience]:
    return [experience for experience in experiences if not experience.is_own_server]


def longest_wait_ms(experiences: list[Experience]) -> float:
    return max(experience.longest_wait_ms() for experience in of_others(experiences))


def kill_leader(cluster: Cluster, clients: list[Client]) -> list[Experience]:
    return restart(cluster, clients, cluster.leader(), kill=True)


def stop_leader(cluster: Cluster, clients: list[Client]) -> list[Experience]:
    return restart(cluster, clients, cluster.leader(), kill=False)


def restart_all(cluster: Cluster, clients: list[Client]) -> list[Experience]:
    """A rolling restart with the leader last, as the manual has it."""
    leader = cluster.leader()
    order = sorted(SERVERS, key=lambda server: server == leader)
    return [experience for server in order for experience in restart(cluster, clients, server, kill=False)]


def cells(rounds: list[list[Experience]]) -> str:
    disturbed = statistics.median_high(sum(one.is_disturbed() for one in of_others(each)) for each in rounds)
    return f"{disturbed} | {statistics.median(map(longest_wait_ms, rounds)):,.0f}"


def measure(name: str, cluster: Cluster) -> str:
    with clients_of(cluster) as clients:
        kills = [kill_leader(cluster, clients) for _ in range(ROUNDS)]
        restarts = [restart_all(cluster, clients) for _ in range(ROUNDS)]
    return f"| {name} | {cells(kills)} | {cells(restarts)} |"


def compare() -> None:
    rows = []
    for name in ("Zebu", "Apache"):
        with running(name.lower()) as [ensemble]:
            rows.append(measure(name, ZooKeeperCluster(ensemble)))
    with contextlib.closing(Etcd(FOLDER / "etcd")) as etcd:
        etcd.start()
        rows.append(measure("etcd", EtcdCluster(etcd)))

    print("| | Kill: disturbed, of 6 | Longest wait (ms) | Rolling restart: disturbed | Longest wait (ms) |")
    print("|---|---:|---:|---:|---:|", *rows, sep="\n")
    print(f"{len(rows)} measured, 0 missed")


def is_wrong(experience: Experience, *, is_kill: bool) -> bool:
    if experience.is_own_server:
        return not is_kill and experience.unanswered_writes() != 0
    return experience.is_disturbed() or experience.unanswered_writes() != 0


def check() -> None:
    failed = 0
    with running("zebu") as [ensemble], clients_of(cluster := ZooKeeperCluster(ensemble)) as clients:
        for name, end_leader in (("kills", kill_leader), ("stops", stop_leader)):
            rounds = [end_leader(cluster, clients) for _ in range(CHECKED_ROUNDS)]
            wrong = [one for each in rounds for one in each if is_wrong(one, is_kill=name == "kills")]
            for client, _, tallies in wrong:
                print(f"{name}: {client.library} at server {client.server + 1}: {tallies}")
            failed += bool(wrong)

            waits = sorted(map(longest_wait_ms, rounds))
            answers = sum(tally.answers for each in rounds for one in each for tally in one.tallies)
            print(f"{len(rounds)} {name}, {answers:,} answers, {len(wrong)} exceptions; longest wait at other servers:")
            print(f"  median {statistics.median(waits):.0f} ms, worst {waits[-1]:.0f} ms")
        print(*ensemble.log_lines("disconnected"), sep="\n")
    print(f"2 measured, {failed} missed")
    sys.exit(bool(failed))


if __name__ == "__main__":
    compile_java = ["javac", "-cp", os.environ["CURATOR_CLASS_PATH"], "-d", str(FOLDER / "classes")]
    subprocess.run([*compile_java, str(HERE / "Counter.java")], check=True)
    {"compare": compare, "check": check}[sys.argv[1]]()
