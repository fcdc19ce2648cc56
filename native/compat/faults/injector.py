"""Injects the faults of a plan. Each kind is a generator method that starts the fault, yields, and then ends it."""

from __future__ import annotations

import heapq
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from actions import Operator
from disks import Disk
from hosts import run
from plan import Action, Fault, Plan
from servers import HostEnsemble, HostServer
from workloads import World

FILLER = "filler"
# Some plans make a snapshot of 25 MB each second, on disks of 256 MB.
PURGE_EVERY = 2.0
SECTOR, BLOCK = 512, 4096
# The time limit for a server to reach the sync at which its power fails.
TRACE_SECONDS = 3.0
# The maximum number of bytes that strace prints of a write. It is the size of the log's buffer.
TRACED_BYTES = str(2 << 20)
WROTE = re.compile(r'pwrite64\(\d+<([^>]*)>, "([^"]*)", \d+, (\d+)\) += \d+')
SYNCED = re.compile(r"fdatasync\(\d+<([^>]*)>\) += 0")
# Faults during which a server can't be stopped or started.
HELD = {"down", "paused", "its disk hangs"}
# An active fault: its key, its kind, and the generator that ends it.
Active = tuple[int, str, Iterator[str]]


class Injector:
    def __init__(self, ensemble: HostEnsemble, world: World) -> None:
        self.ensemble, self.network, self.world, self.record = ensemble, ensemble.network, world, world.record
        self.emptied: dict[HostServer, tuple[int, float]] = {}
        self._active: list[Active] = []
        self._keys = itertools.count(1)

    # -- Affected servers

    @property
    def servers(self) -> list[HostServer]:
        return self.ensemble.members()

    def pick(self, fault: Fault) -> HostServer:
        """The server that a fault affects. If there are several candidates, `choice` decides."""
        leader = self.ensemble.leading()
        some = self.servers
        if fault.target == "leader" and leader:
            some = [leader]
        elif fault.target == "follower" and leader:
            some = [server for server in self.ensemble.voters() if server is not leader] or some
        return some[int(fault.choice * len(some))]

    def others(self, server: HostServer) -> list[HostServer]:
        return [other for other in self.servers if other is not server]

    def held(self, server: HostServer) -> set[str]:
        return HELD & set(server.troubles.values())

    def trouble(self, key: int, server: HostServer, what: str) -> None:
        server.troubles[key] = what

    # -- Schedule

    def play(self, plan: Plan, stop: Callable[[], bool]) -> None:
        """Injects all faults at their times. Ends early when `stop` returns true."""
        begun = time.monotonic()
        order = itertools.count()
        queue = [(fault.at, next(order), "begin", fault) for fault in plan.faults]
        queue += [(calm, next(order), "calm", None) for calm in plan.calms]
        queue += [(action.at, next(order), "action", action) for action in plan.actions]
        queue.append((plan.clients_at, next(order), "clients", None))
        heapq.heapify(queue)
        purge_at = PURGE_EVERY
        while not stop():
            self.forget_recovered()
            self.free_disks()
            now = time.monotonic() - begun
            if now >= purge_at:
                self.purge()
                purge_at = now + PURGE_EVERY
            if now >= plan.seconds:
                break
            if not queue or queue[0][0] > now:
                time.sleep(min(0.05, plan.seconds - now))
                continue
            _, _, what, subject = heapq.heappop(queue)
            if what == "begin":
                if active := self.begin(subject):
                    heapq.heappush(queue, (now + subject.length, next(order), "end", active))
            elif what == "end":
                self.end(subject)
            elif what == "clients":
                self.world.begin()
            elif what == "action":
                self.operate(subject, stop)
                # The plan waits for the operator. Otherwise the faults of this time would all begin at once.
                begun = time.monotonic() - now
            else:
                self.calm(stop)
        # Slow faults can use up the time before all actions have had their turn.
        for _, _, what, subject in sorted(queue):
            if what == "action" and self.world.workers and not stop():
                self.operate(subject, stop)
        self.heal()
        self.free_disks()
        self.purge()

    def begin(self, fault: Fault) -> Active | None:
        key = next(self._keys)
        going = getattr(self, fault.kind.replace(" ", "_"))(key, fault)
        said = next(going, None)
        if said is None:
            return None
        self.record.fault(fault.kind, key, f"{said} for {fault.length:.1f} s" if fault.length else said)
        active = (key, fault.kind, going)
        self._active.append(active)
        return active

    def end(self, active: Active) -> None:
        if active in self._active:
            self._active.remove(active)
            key, kind, going = active
            next(going, None)
            for server in self.servers:
                server.troubles.pop(key, None)
            self.record.healed(kind, key)

    def heal(self, but: Iterable[str] = ()) -> None:
        for active in list(self._active):
            if active[1] not in but:
                self.end(active)

    def calm(self, stop: Callable[[], bool]) -> None:
        """Ends all faults and waits until all servers serve.

        Forgotten connections stay forgotten, because new connections work.
        """
        self.heal(but=("forget connections",))
        self.record.happened("all faults have ended")
        self.free_disks()
        self.purge()
        self.ensemble.expect_all_to_serve(stop)

    def operate(self, action: Action, stop: Callable[[], bool]) -> None:
        """Ends all faults and carries out an action of the operator."""
        self.heal()
        self.calm(stop)
        self.forget_recovered()
        if stop():
            return

        key = next(self._keys)
        self.record.fault(action.kind, key, f"the operator begins: {action.kind}")
        self.ensemble.in_action = True
        if recovering := Operator(self.ensemble, self.world, action).act():
            self.emptied[recovering] = (key, time.monotonic())
            self.trouble(key, recovering, "has lost data")
        else:
            self.record.healed(action.kind, key)
        self.ensemble.in_action = False

    def free_disks(self) -> None:
        """Removes the files that filled disks. A stopped server's disk may be missing, and a hung one would block."""
        for server in self.servers:
            if not self.held(server) and "has a full disk" not in server.troubles.values():
                (server.disk.folder / FILLER).unlink(missing_ok=True)

    def forget_recovered(self) -> None:
        """Ends the fault of each server that had lost data and serves again."""
        for server, (key, at) in list(self.emptied.items()):
            mode, asked = self.ensemble.modes.get(server.id, ("", 0))
            if mode and asked > at:
                del self.emptied[server]
                server.troubles.pop(key, None)
                self.record.healed(self.record.spans[key][0], key)

    def purge(self) -> None:
        """Removes old snapshots and logs with `zebu purge`, as operators do."""
        for server in self.servers:
            if not self.held(server) and server.data().is_dir():
                command = [os.environ["ZEBU"], "purge", server.disk.folder]
                done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
                if done.returncode != 0:
                    self.record.happened(f"`zebu purge` of server {server.id}: {(done.stdout + done.stderr).strip()}")

    # -- Processes

    def kill(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server):
            return
        self.trouble(key, server, "down")
        self.ensemble.kill_one(server)
        yield f"server {server.id} ({fault.target}) is killed"
        self.ensemble.start_one(server)

    def restart(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server):
            return
        self.trouble(key, server, "down")
        with server.lock:
            server.wanted = False
            if server.process is not None:
                server.stop()
        yield f"server {server.id} is stopped"
        self.ensemble.start_one(server)

    def pause(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server) or not server.alive():
            return
        process = server.process
        self.trouble(key, server, "paused")
        process.send_signal(signal.SIGSTOP)
        yield f"server {server.id} ({fault.target}) is paused"
        process.send_signal(signal.SIGCONT)

    def pause_until_replaced(self, key: int, fault: Fault) -> Iterator[str]:
        """The leader is paused until another leader has committed a write, and resumes before it can notice that.

        No requests are pending at that moment, so it could answer new ones at once.
        """
        leader = self.ensemble.leading()
        if leader is None or self.held(leader) or not leader.alive() or len(self.ensemble.voters()) == 1:
            return
        process, world = leader.process, self.world
        world.no_writes, world.no_reads = frozenset(self.ensemble.servers), frozenset([leader.id])
        time.sleep(0.3)
        self.trouble(key, leader, "paused")
        process.send_signal(signal.SIGSTOP)
        self.record.fault(fault.kind, key, f"leader {leader.id} is paused until it is replaced")
        deadline = time.monotonic() + 15
        try:
            while not any(other.mode() == "leader" for other in self.others(leader)) and time.monotonic() < deadline:
                time.sleep(0.005)
            replaced = time.monotonic()
            world.no_writes = frozenset([leader.id])
            while world.last_write < replaced and time.monotonic() < deadline:
                time.sleep(0.002)
            world.no_reads = frozenset()
            time.sleep(0.02)
        finally:
            process.send_signal(signal.SIGCONT)
            world.no_writes = world.no_reads = frozenset()
            del leader.troubles[key]
            self.record.healed(fault.kind, key)
        return
        yield

    def little_memory(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server) or server.cgroup is None or not server.alive():
            return
        server.uncache_recording()
        lines = (server.cgroup / "memory.stat").read_text().splitlines()
        used = int(dict(line.split() for line in lines)["total_rss"])
        allowed = int(used * (1.02 + fault.choice / 4)) + (1 << 20)
        limit = server.cgroup / "memory.limit_in_bytes"
        try:
            limit.write_text(str(allowed))
        except OSError:
            # The server already uses more, and the kernel can't reclaim it.
            return
        self.trouble(key, server, "has little memory")
        yield f"server {server.id} may use {allowed >> 10} KiB and uses {used >> 10}"
        limit.write_text("-1")

    def clock_jump(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        days = 86400
        jumps = (-3600, 3600, 12, -12, -400 * days, 400 * days, 15 * 365 * days)
        seconds = jumps[int(fault.choice * len(jumps))]
        server.clock.write_text(f"{seconds:+d}\n")
        yield f"the clock of server {server.id} is wrong by {seconds} s"
        server.clock.write_text("+0\n")

    # -- Network

    def cut_pairs(self, key: int, pairs: list[tuple[int, int]], what: str, **how: Any) -> Iterator[str]:
        self.network.cut(key, pairs, **how)
        yield what
        self.network.heal(key)

    def pair(self, fault: Fault) -> tuple[int, int]:
        server = self.pick(fault)
        others = self.others(server)
        return server.id, others[int(fault.choice * 7919 % len(others))].id

    def cut_one_way(self, key: int, fault: Fault) -> Iterator[str]:
        one, other = self.pair(fault)
        return self.cut_pairs(key, [(one, other)], f"server {other} no longer hears server {one}")

    def cut_both_ways(self, key: int, fault: Fault) -> Iterator[str]:
        one, other = self.pair(fault)
        return self.cut_pairs(key, [(one, other), (other, one)], f"servers {one} and {other} don't hear each other")

    def cut_from_leader(self, key: int, fault: Fault) -> Iterator[str]:
        leader, server = self.ensemble.leading(), self.pick(fault)
        if leader is None or leader is server:
            return iter(())
        pairs = [(leader.id, server.id), (server.id, leader.id)]
        return self.cut_pairs(key, pairs, f"server {server.id} and leader {leader.id} don't hear each other")

    def refuse_quorum_port(self, key: int, fault: Fault) -> Iterator[str]:
        leader, server = self.ensemble.leading(), self.pick(fault)
        if leader is None or leader is server:
            return iter(())
        what = f"server {server.id} can't reach the quorum port of leader {leader.id}"
        return self.cut_pairs(key, [(server.id, leader.id)], what, refused=True, port=leader.quorum_port)

    def refuse(self, key: int, fault: Fault) -> Iterator[str]:
        one, other = self.pair(fault)
        pairs = [(one, other), (other, one)]
        return self.cut_pairs(key, pairs, f"servers {one} and {other} refuse each other", refused=True)

    def isolate(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        pairs = [pair for other in self.others(server) for pair in ((server.id, other.id), (other.id, server.id))]
        return self.cut_pairs(key, pairs, f"server {server.id} ({fault.target}) is isolated")

    def deaf(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        pairs = [(other.id, server.id) for other in self.others(server)]
        return self.cut_pairs(key, pairs, f"server {server.id} ({fault.target}) hears nobody")

    def mute(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        pairs = [(server.id, other.id) for other in self.others(server)]
        return self.cut_pairs(key, pairs, f"nobody hears server {server.id} ({fault.target})")

    def forget_connections(self, key: int, _fault: Fault) -> Iterator[str]:
        pairs = [(one.id, other.id) for one, other in itertools.combinations(self.servers, 2)]
        count = self.network.forget(key, pairs)
        yield f"the network forgets all {count} connections between servers"
        self.network.heal(key)

    def cut_clients(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        self.network.cut_clients(key, server.id)
        yield f"server {server.id} no longer hears clients"
        self.network.heal(key)

    def slow_link(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if "has a slow link" in server.troubles.values():
            return
        kilobits = int(100 * 20**fault.choice)
        self.trouble(key, server, "has a slow link")
        self.network.slow(server.id, kilobits)
        yield f"server {server.id} sends {kilobits} kbit/s"
        self.network.slow(server.id, None)

    # -- Disks

    def full_disk(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server) or "has a full disk" in server.troubles.values():
            return
        self.trouble(key, server, "has a full disk")
        fill(server.disk.folder / FILLER)
        yield f"the disk of server {server.id} is full"

    def hung_disk(self, key: int, fault: Fault) -> Iterator[str]:
        server = self.pick(fault)
        if self.held(server):
            return
        self.trouble(key, server, "its disk hangs")
        run("fsfreeze", "--freeze", server.disk.folder)
        yield f"the disk of server {server.id} ({fault.target}) hangs"
        run("fsfreeze", "--unfreeze", server.disk.folder)

    def empty_disk(self, key: int, fault: Fault) -> Iterator[str]:
        """Empties less than half of the disks at a time, because acknowledged writes are on more than half of them."""
        self.forget_recovered()
        server = self.pick(fault)
        empty = self.ensemble.new | set(self.emptied)
        if self.held(server) or server in empty or len(empty) >= (len(self.ensemble.voters()) - 1) // 2:
            return
        self.ensemble.kill_one(server)
        shutil.rmtree(server.data())
        self.emptied[server] = (key, time.monotonic())
        self.record.fault("empty disk", key, f"the disk of server {server.id} ({fault.target}) is emptied")
        self.trouble(key, server, "its disk was emptied")
        self.ensemble.start_one(server)
        return
        yield

    def power_cut(self, key: int, fault: Fault) -> Iterator[str]:
        yield from self.power_cut_of([self.pick(fault)], key)

    def power_cut_of_all(self, key: int, _fault: Fault) -> Iterator[str]:
        yield from self.power_cut_of(self.servers, key)

    def torn_power_cut(self, key: int, fault: Fault) -> Iterator[str]:
        yield from self.torn_power_cut_at([self.pick(fault)], key, fault)

    def torn_power_cut_of_all(self, key: int, fault: Fault) -> Iterator[str]:
        yield from self.torn_power_cut_at(self.servers, key, fault)

    def torn_power_cut_at(self, servers: Iterable[HostServer], key: int, fault: Fault) -> Iterator[str]:
        """The power fails while logs are being synced. Any of the sectors written since the last sync may be lost."""
        servers = [server for server in servers if not self.held(server) and server.alive()]
        if not servers:
            return
        chance = random.Random(fault.choice)
        self.world.surge = True
        tracers = []
        for server in servers:
            self.trouble(key, server, "down")
            server.wanted = False
            # The kernel kills the process instead of syncing.
            end = f"inject=fdatasync:signal=SIGKILL:when={chance.randint(2, 12)}"
            command = ["strace", "-f", "-y", "-xx", "-s", TRACED_BYTES, "-e", "trace=pwrite64,fdatasync", "-e", end]
            command += ["-o", server.folder / "trace", "-p", str(server.process.pid)]
            tracers.append(subprocess.Popen(command, stderr=subprocess.DEVNULL))
        deadline, told = time.monotonic() + TRACE_SECONDS, []
        for server, tracer in zip(servers, tracers, strict=True):
            try:
                server.process.wait(max(0.0, deadline - time.monotonic()))
                in_sync = True
            except subprocess.TimeoutExpired:
                # Without the other servers, there may be nothing to sync. Earlier writes may be durable by now.
                in_sync = False
                tracer.terminate()
            tracer.wait()
            self.ensemble.kill_one(server)
            self.put_in_place(server, server.disk.cut("/dev/shm", f"after{server.id}"))
            if in_sync:
                lost, written = Unsynced((server.folder / "trace").read_text()).lose(chance)
                told.append(f"the power of server {server.id} fails during a sync, and {lost} of {written} new sectors "
                            "or blocks are lost")
            else:
                told.append(f"the power of server {server.id} fails")
        self.world.surge = False
        yield "; ".join(told)
        for server in servers:
            self.ensemble.start_one(server)

    def put_in_place(self, server: HostServer, disk: Disk) -> None:
        """Replaces the disk of a stopped server."""
        server.disk.unmount()
        os.replace(disk.image, server.disk.image)
        run("fallocate", "--length", server.disk.image.stat().st_size, server.disk.image)
        server.disk.mount()

    def power_cut_of(self, servers: Iterable[HostServer], key: int) -> Iterator[str]:
        """The power of all these servers fails at the same moment. Data that isn't on their disks yet is lost."""
        servers = [server for server in servers if not self.held(server) and server.alive()]
        if not servers:
            return
        for server in servers:
            self.trouble(key, server, "down")
        for server in servers:
            server.process.send_signal(signal.SIGSTOP)
        for server in servers:
            os.waitpid(server.process.pid, os.WUNTRACED)
        after = [server.disk.cut("/dev/shm", f"after{server.id}") for server in servers]
        for server, disk in zip(servers, after, strict=True):
            self.ensemble.kill_one(server)
            self.put_in_place(server, disk)
        yield f"the power of server(s) {', '.join(str(server.id) for server in servers)} fails"
        for server in servers:
            self.ensemble.start_one(server)


def unescaped(hexadecimal: str) -> bytes:
    """Decodes bytes that strace printed as `\\x` and two digits each."""
    return bytes.fromhex(hexadecimal.replace("\\x", ""))


def text(hexadecimal: str) -> str:
    return unescaped(hexadecimal).decode()


class Unsynced:
    """The blocks of log files that were written but not synced, and their earlier content, from a trace of strace."""

    def __init__(self, trace: str) -> None:
        self.blocks, durable = {}, {}
        for line in trace.splitlines():
            if wrote := WROTE.search(line):
                path, data, start = text(wrote[1]), unescaped(wrote[2]), int(wrote[3])
                if pathlib.Path(path).name.startswith("log."):
                    for at in range(0, len(data), BLOCK):
                        self.blocks[path, start + at] = data[at : at + BLOCK]
            elif synced := SYNCED.search(line):
                done = {key: data for key, data in self.blocks.items() if key[0] == text(synced[1])}
                durable.update(done)
                for key in done:
                    del self.blocks[key]
        # Before a block is written, it contains zeros. Without a sync in the trace, the earlier content is unknown.
        first = min((at for _, at in durable), default=None)
        self.before = {key: durable.get(key, bytes(BLOCK)) for key in self.blocks if first is not None}

    def lose(self, chance: random.Random) -> tuple[int, int]:
        """Restores the earlier content of some sectors. Returns the number of lost and of all unsynced sectors."""
        lost = total = 0
        unit = chance.choice((SECTOR, BLOCK))
        for (path, at), before in self.before.items():
            if not os.path.exists(path):
                continue
            with open(path, "r+b") as log:
                for part in range(0, min(BLOCK, os.path.getsize(path) - at), unit):
                    log.seek(at + part)
                    if log.read(unit) == before[part : part + unit]:
                        continue
                    total += 1
                    if chance.random() < 0.5:
                        log.seek(at + part)
                        log.write(before[part : part + unit])
                        lost += 1
        return lost, total


def fill(path: pathlib.Path) -> None:
    """Creates a file that uses all free space."""
    with open(path, "wb") as filler:
        step, end = 1 << 26, 0
        while step >= 1024:
            try:
                os.posix_fallocate(filler.fileno(), end, step)
                end += step
            except OSError:
                step //= 2
