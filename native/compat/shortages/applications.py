"""The clients that work during a shortage: writers, and the recipes of kazoo and Curator."""

import contextlib
import itertools
import os
import pathlib
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from ensemble import PATIENCE, Server, end_with_parent, synced, wait_for
from kazoo.client import KazooClient
from kazoo.exceptions import BadArgumentsError, ConnectionLoss, NoNodeError, SessionExpiredError
from programs import JAVA
from situations import Load

SESSION_SECONDS = 30
PAUSE_SECONDS = 0.4
FOREVER = {"max_tries": -1, "delay": 0.1, "backoff": 1, "max_delay": 0.2}
CURATOR_RECIPES = ("LeaderLatch", "InterProcessMutex", "ServiceDiscovery")
# So many bytes of a load are in flight.
WINDOW_BYTES = 400_000


@dataclass
class Activity:
    """What a client does in rounds."""

    name: str
    rounds: list[float] = field(default_factory=list)
    refusals: int = 0
    # The exception that has ended it.
    error: str | None = None

    def complete_round(self) -> None:
        self.rounds.append(time.monotonic())

    def works_since(self, moment: float) -> bool:
        # The first round may have begun earlier.
        return self.error is None and len(self.rounds) > 1 and self.rounds[-2] > moment

    def longest_pause(self, since: float) -> float:
        moments = [since, *(moment for moment in self.rounds if moment > since), time.monotonic()]
        return max(later - earlier for earlier, later in itertools.pairwise(moments))


class Worker:
    """Repeats a round in a thread. Like an application, it tries again after a lost connection."""

    def __init__(self, name: str, client: KazooClient, one_round: Callable[[], bool]) -> None:
        self.activity, self.client, self.is_stopped = Activity(name), client, False
        self.thread = threading.Thread(target=self.repeat, args=[one_round], daemon=True)
        self.thread.start()

    def repeat(self, one_round: Callable[[], bool]) -> None:
        while not self.client.connected and not self.is_stopped:
            time.sleep(0.1)
        while not self.is_stopped:
            try:
                if one_round():
                    self.activity.complete_round()
            except (ConnectionLoss, SessionExpiredError):
                time.sleep(0.1)
            except Exception as error:
                self.activity.error = type(error).__name__
                return


def connect(servers: list[Server]) -> KazooClient:
    """A client that tries the servers in this order. It may not be connected yet."""
    hosts = ",".join(server.address for server in servers)
    client = KazooClient(hosts, SESSION_SECONDS, randomize_hosts=False, connection_retry=FOREVER, command_retry=FOREVER)
    client.start_async()
    return client


def kazoo_recipes(group: str, client: KazooClient) -> list[Worker]:
    lock = client.Lock(f"/{group}/Lock")
    election = client.Election(f"/{group}/Election")
    party = client.Party(f"/{group}/Party", "member")

    def hold_lock() -> bool:
        if not lock.acquire():
            return False
        time.sleep(PAUSE_SECONDS)
        return bool(lock.release())

    def lead() -> bool:
        has_led = []

        def as_leader() -> None:
            # kazoo also calls this if it has given up after lost connections.
            has_led.append(election.lock.is_acquired)
            time.sleep(PAUSE_SECONDS)

        election.run(as_leader)
        return any(has_led)

    def take_part() -> bool:
        party.join()
        time.sleep(PAUSE_SECONDS)
        is_listed = "member" in list(party)
        party.leave()
        return is_listed

    rounds = {"Lock": hold_lock, "Election": lead, "Party": take_part}
    return [Worker(f"{group} {name}", client, one_round) for name, one_round in rounds.items()]


class Curator:
    """The process of Recipes.java."""

    def __init__(self, log: pathlib.Path) -> None:
        self.activities: dict[str, Activity] = {}
        with open(log, "w") as errors:
            self.process = subprocess.Popen(
                [*JAVA, "-cp", os.environ["CURATOR_CLASS_PATH"], "Recipes"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
                preexec_fn=end_with_parent,
            )
        threading.Thread(target=self.listen, daemon=True).start()

    def start(self, group: str, servers: list[Server]) -> list[Activity]:
        started = [Activity(f"{group} {recipe}") for recipe in CURATOR_RECIPES]
        self.activities |= {activity.name: activity for activity in started}
        print(group, ",".join(server.address for server in servers), file=self.process.stdin, flush=True)
        return started

    def listen(self) -> None:
        for line in self.process.stdout:
            group, recipe, *error = line.split()
            activity = self.activities[f"{group} {recipe}"]
            if error:
                activity.error = error[0]
            else:
                activity.complete_round()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Writer:
    """Creates and updates znodes below one path, and remembers what was acknowledged."""

    def __init__(self, path: str, client: KazooClient) -> None:
        self.path, self.client = path, client
        # The last acknowledged version of each znode.
        self.versions: dict[str, int] = {}
        self.names = itertools.count()
        wait_for("the writer is connected", lambda: client.connected)
        client.retry(client.ensure_path, path)

    def write(self, value: bytes, creates: int, updates: list[str]) -> tuple[int, int]:
        """Sends these writes together. Returns how many were acknowledged, and how many refused."""
        paths = [f"{self.path}/{next(self.names)}" for _ in range(creates)]
        requests = [(path, self.client.create_async(path, value)) for path in paths]
        requests += [(path, self.client.set_async(path, value)) for path in updates]

        acknowledged = refused = 0
        for path, request in requests:
            try:
                result = request.get()
            except BadArgumentsError:
                refused += 1
            except (ConnectionLoss, SessionExpiredError):
                time.sleep(0.02)
            else:
                self.versions[path] = result.version if path in updates else 0
                acknowledged += 1
        return acknowledged, refused

    def lost(self, reader: KazooClient) -> list[str]:
        """The znodes that the server of this client lacks, or has in an older version."""
        versions = dict(self.versions)
        synced(reader)
        requests = {path: reader.exists_async(path) for path in versions}
        stats = {path: request.get(timeout=PATIENCE) for path, request in requests.items()}
        return [path for path, stat in stats.items() if stat is None or stat.version < versions[path]]


class SmallWriter(Writer):
    """An ordinary application: one create and one update of 100 bytes in each round."""

    def start(self, name: str) -> Worker:
        self.worker = Worker(name, self.client, self.one_round)
        return self.worker

    def one_round(self) -> bool:
        time.sleep(PAUSE_SECONDS)
        acknowledged, refused = self.write(bytes(100), 1, list(self.versions)[:1])
        self.worker.activity.refusals += refused
        return acknowledged > 0 and refused == 0


class LoadWriter(Writer):
    """Writes a load as fast as the ensemble takes it."""

    def __init__(self, path: str, client: KazooClient, load: Load) -> None:
        super().__init__(path, client)
        self.load, self.value = load, os.urandom(load.value_bytes)
        self.written = self.refusals = 0

    def start(self) -> Worker:
        self.worker = Worker("load", self.client, self.one_round)
        return self.worker

    def is_complete(self) -> bool:
        return self.load.total_bytes is not None and self.written >= self.load.total_bytes

    def one_round(self) -> bool:
        if self.is_complete():
            time.sleep(PAUSE_SECONDS)
            return True

        count, size = WINDOW_BYTES // len(self.value), len(self.versions) * len(self.value)
        if self.load.tree_bytes is None or size < self.load.tree_bytes:
            acknowledged, refused = self.write(self.value, count, [])
        else:
            acknowledged, refused = self.write(self.value, 0, list(self.versions)[:count])
        self.written += acknowledged * len(self.value)
        self.refusals += refused
        if refused:
            time.sleep(PAUSE_SECONDS)
        return acknowledged > 0

    def stop(self) -> None:
        self.worker.is_stopped = True

    def delete_most(self) -> None:
        """Deletes three of every four znodes."""
        wait_for("the last writes of the load are answered", lambda: not self.worker.thread.is_alive())
        doomed = [path for number, path in enumerate(self.versions) if number % 4]
        for path in doomed:
            del self.versions[path]

        def delete_next() -> bool:
            with contextlib.suppress(ConnectionLoss, SessionExpiredError):
                while doomed:
                    with contextlib.suppress(NoNodeError):
                        self.client.delete_async(doomed[-1]).get(timeout=PATIENCE)
                    doomed.pop()
            return not doomed

        wait_for("the znodes of the load are deleted", delete_next)
