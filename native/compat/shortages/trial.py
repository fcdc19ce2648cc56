"""Runs one situation on one system. It needs a process of its own, for its namespaces."""

import contextlib
import ctypes
import faulthandler
import os
import pathlib
import subprocess
import time
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field

from applications import Activity, Curator, LoadWriter, SmallWriter, Worker, Writer, connect, kazoo_recipes
from disks import own_mounts, run
from ensemble import PATIENCE, Ensemble, Server, wait_for
from kazoo.client import KazooClient
from programs import apache
from situations import KIB, MIB, Situation
from volumes import Volume

CLONE_NEWNET = 0x40000000
AMPLE_MEMORY = 512 * MIB

# The servers have noticed a shortage after this time. Then the second group of recipes starts.
NOTICE_SECONDS = 1.5
# A shortage for good lasts for longer than `syncLimit` before the clients are judged.
SETTLE_SECONDS = 12
# How long clients are watched that need not work.
WATCH_SECONDS = 10
LOAD_SECONDS = 240

WRITES, LOAD, RECIPES = "writes", "load", "recipes"


@dataclass
class Result:
    # For each activity, what kept it from being served during the shortage. None if it was served.
    hindrances: dict[str, str | None] = field(default_factory=dict)
    longest_pause: float = 0.0
    load_bytes: int = 0
    restarted: list[int] = field(default_factory=list)
    # What went wrong apart from that.
    fault: str | None = None

    def served(self) -> set[str]:
        return {name for name, hindrance in self.hindrances.items() if hindrance is None}


class Member(Server):
    """A server of `zebu`, of `apache`, or of the `old` Zebu."""

    system = "zebu"
    memory = AMPLE_MEMORY

    def command(self) -> list[str]:
        if self.system == "apache":
            # Apache's start script also ends a server that is out of memory.
            options = [f"-Xmx{self.memory}", "-XX:+ExitOnOutOfMemoryError"]
            return [*apache(os.environ["APACHE_CLASS_PATH"], *options), str(self.config)]
        return [os.environ["ZEBU_OLD" if self.system == "old" else "ZEBU"], "serve", str(self.config)]

    def peak_memory(self) -> int:
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) * KIB


class Members(Ensemble):
    server_class = Member


def kind_of(name: str) -> str:
    return name if name in (WRITES, LOAD) else RECIPES


def is_among(name: str, wanted: set[str]) -> bool:
    """`wanted` has names of activities, and kinds of them."""
    return name in wanted or kind_of(name) in wanted


def watch(condition: Callable[[], bool], seconds: float) -> None:
    """Waits for something that need not happen."""
    deadline = time.monotonic() + seconds
    while not condition() and time.monotonic() < deadline:
        time.sleep(0.1)


class Trial:
    def __init__(self, situation: Situation, system: str, wanted: set[str], cleanup: contextlib.ExitStack) -> None:
        self.situation, self.system, self.wanted, self.cleanup = situation, system, wanted, cleanup
        self.result = Result()
        self.activities: list[Activity] = []
        self.writers: list[Writer] = []
        self.load: LoadWriter | None = None

        self.ensemble = Members(system)
        self.servers = list(self.ensemble.servers.values())
        self.short = [self.ensemble[server_id] for server_id in situation.short]
        self.volumes = {server: Volume(server.folder / "version-2", situation.disk) for server in self.servers}
        for server in self.servers:
            self.configure(server)
            cleanup.callback(self.volumes[server].unmount)
        cleanup.callback(self.ensemble.close)
        # Clients can't close their sessions on servers that hang.
        cleanup.callback(self.kill_servers)

        self.curator = Curator(self.ensemble.folder / "curator.log")
        cleanup.callback(self.curator.close)

    def configure(self, server: Member) -> None:
        server.system = "old" if self.situation.upgrade else self.system
        if self.situation.memory and server in self.short:
            server.memory = self.situation.memory
        settings = {
            "tickTime": 2000,
            "initLimit": 10,
            "syncLimit": 5,
            "autopurge.purgeInterval": int(self.situation.autopurge),
            "memoryLimitInKb": server.memory // KIB,
        }
        self.ensemble.configure(server, settings)

    def kill_servers(self) -> None:
        for server in self.servers:
            if server.process is not None:
                server.kill()

    def run(self) -> None:
        self.start_servers()
        self.start_clients()
        began = time.monotonic()
        self.cause_shortage()
        self.judge_service(began)
        self.end_shortage()
        self.check_recovery()
        self.check_writes()

    def start_servers(self) -> None:
        for server_id in 3, 2:
            self.ensemble[server_id].start()
        self.ensemble.all_serve()
        assert self.ensemble.start().leader().id == 3, "server 3 doesn't lead at first"

    def beginning_with(self, first: list[Member]) -> list[Member]:
        return first + [server for server in self.servers if server not in first]

    def client(self, first: list[Member]) -> KazooClient:
        client = connect(self.beginning_with(first))
        self.ensemble.clients.append(client)
        return client

    def adopt(self, worker: Worker) -> Activity:
        self.cleanup.callback(setattr, worker, "is_stopped", True)
        return worker.activity

    def start_recipes(self, group: str) -> None:
        self.activities += self.curator.start(group, self.beginning_with(self.short))
        self.activities += map(self.adopt, kazoo_recipes(group, self.client(self.short)))

    def start_clients(self) -> None:
        for server in self.servers:
            writer = SmallWriter(f"/writer{server.id}", self.client([server]))
            self.writers.append(writer)
            self.activities.append(self.adopt(writer.start(WRITES)))
        if self.situation.load:
            self.load = LoadWriter("/load", self.client([self.ensemble[2]]), self.situation.load)
            self.writers.append(self.load)

        # The older program ends recipes in any shortage.
        if not (self.situation.upgrade and self.short):
            self.start_recipes("early")
        self.expect_all_to_work("before the shortage")

    def cause_shortage(self) -> None:
        if self.situation.left is not None:
            for server in self.short:
                self.volumes[server].fill(self.situation.left)
        filled = time.monotonic()
        time.sleep(NOTICE_SECONDS)

        if self.load:
            self.write_load(self.load)
        if self.situation.upgrade:
            self.upgrade()
        self.start_recipes("late")

        duration = self.situation.seconds or SETTLE_SECONDS
        time.sleep(max(0.0, filled + duration - time.monotonic()))
        if self.situation.seconds:
            self.make_room()

    def write_load(self, load: LoadWriter) -> None:
        """Returns when the load is written, or when the ensemble takes no more of it. It goes on in that case."""
        activity, began = self.adopt(load.start()), time.monotonic()
        patience = PATIENCE if LOAD in self.wanted else SETTLE_SECONDS

        def has_ended() -> bool:
            is_stuck = time.monotonic() - max([began, *activity.rounds[-1:]]) > patience
            # Purges may make room for ever.
            is_plenty = self.situation.is_endless() and load.written > 3 * self.situation.disk
            return load.is_complete() or load.refusals > 0 or is_stuck or is_plenty or self.has_lost_quorum()

        wait_for("the load is written or refused", has_ended, LOAD_SECONDS)

    def upgrade(self) -> None:
        for server_id in self.situation.upgrade:
            server = self.ensemble[server_id]
            server.stop()
            server.system = "zebu"
            server.start()
            # A short server may leave the service to the others.
            if server in self.short and self.situation.has_quorum_with_room():
                wait_for(f"server {server_id} runs again", lambda server=server: server.four_letters("ruok"))
            else:
                wait_for(f"server {server_id} serves with the new program", server.mode)
            self.ensemble.leader()

        # The older program has refused these.
        for activity in self.activities if self.short else []:
            activity.refusals = 0

    def has_lost_quorum(self) -> bool:
        return sum(server.alive() for server in self.servers) < 2

    def hindrances(self, since: float) -> dict[str, str | None]:
        found: dict[str, str | None] = {}
        for activity in self.activities:
            hindrance = None
            if activity.error:
                hindrance = activity.error
            elif activity.refusals:
                hindrance = "refused"
            elif not activity.works_since(since):
                hindrance = "stuck"
            # The writers share a name.
            found[activity.name] = found.get(activity.name) or hindrance

        if self.load and self.load.refusals:
            found[LOAD] = "refused"
        elif self.load:
            is_served = self.load.is_complete() or self.load.worker.activity.works_since(since)
            found[LOAD] = None if is_served else "stuck"
        return found

    def judge_service(self, began: float) -> None:
        since = time.monotonic()

        def stuck() -> list[str]:
            if self.has_lost_quorum():
                return []
            return [name for name, hindrance in self.hindrances(since).items() if hindrance == "stuck"]

        watch(lambda: not stuck(), WATCH_SECONDS)
        watch(lambda: not any(is_among(name, self.wanted) for name in stuck()), PATIENCE)

        self.result.hindrances = self.hindrances(since)
        self.result.longest_pause = max(one.longest_pause(began) for one in self.activities if one.name == WRITES)
        self.result.load_bytes = self.load.written if self.load else 0

    def make_room(self) -> None:
        for server in self.short:
            self.volumes[server].make_room()

    def end_shortage(self) -> None:
        if self.load:
            self.load.stop()
        self.make_room()
        if self.system == "apache":
            self.restart_failed_servers()
        if self.load and self.situation.memory:
            self.load.delete_most()

    def restart_failed_servers(self) -> None:
        """What the operator of Apache's servers has to do. Zebu's get no such help."""
        watch(lambda: all(server.mode() or not server.alive() for server in self.servers), WATCH_SECONDS)
        for server in [server for server in self.servers if not server.mode()]:
            server.kill()
            server.memory = AMPLE_MEMORY
            server.start()
            self.result.restarted.append(server.id)

    def expect_all_to_work(self, when: str) -> None:
        since = time.monotonic()
        watch(lambda: all(one.error or one.works_since(since) for one in self.activities), PATIENCE)
        failed = [f"{one.name} ({one.error or 'stuck'})" for one in self.activities if not one.works_since(since)]
        assert not failed, f"{when}, these don't work: {', '.join(failed)}"

    def check_recovery(self) -> None:
        self.ensemble.all_serve()
        self.expect_all_to_work("with room again")
        if self.system == "apache":
            return

        # Nothing enforces the limit here, but the system would have ended such a server.
        for server in self.servers:
            peak = server.peak_memory()
            assert peak <= server.memory, f"server {server.id} took {peak // MIB} of {server.memory // MIB} MiB"

    def check_writes(self) -> None:
        for server in self.servers:
            reader = self.ensemble.client(server, timeout=30.0)
            lost = [path for writer in self.writers for path in writer.lost(reader)]
            assert not lost, f"server {server.id} has lost writes to {len(lost)} znodes, such as {lost[0]}"

    def keep_evidence(self) -> None:
        """Saves where the clients wait, and the transactions, since the disks will vanish."""
        with open(self.ensemble.folder / "threads.txt", "w") as file:
            print(traceback.format_exc(), file=file, flush=True)
            faulthandler.dump_traceback(file)
        for server in self.servers:
            with open(server.folder / "transactions.txt", "w") as file:
                command = [os.environ["ZEBU"], "log", "dump", server.folder]
                subprocess.run(command, stdout=file, stderr=file, check=False)


def isolate() -> None:
    own_mounts()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "can't create a network namespace")
    run("ip", "link", "set", "lo", "up")


def run_trial(situation: Situation, system: str, wanted: set[str], folder: pathlib.Path) -> Result:
    """`wanted` is what has to be served, and therefore gets more time."""
    isolate()
    os.environ["ZEBU_TEST_DIR"] = str(folder)
    with contextlib.ExitStack() as cleanup:
        trial = Trial(situation, system, wanted, cleanup)
        try:
            trial.run()
        except Exception as error:
            trial.keep_evidence()
            trial.result.fault = str(error) or type(error).__name__
        return trial.result
