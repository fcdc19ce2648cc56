"""Clients that record their requests and the responses."""

from __future__ import annotations

import collections
import random
import socket
import struct
import threading
import time
import traceback
from collections.abc import Iterable, Sequence
from typing import Any

from record import Record
from session import (
    BAD_VERSION,
    CHILDREN,
    CREATE,
    EPHEMERAL,
    GET_DATA,
    NO_NODE,
    NODE_EXISTS,
    PING,
    SEQUENCE,
    SET_DATA,
    SET_WATCHES,
    SYNC,
    Answer,
    Expired,
    Lost,
    Session,
    create_body,
    data_and_version,
    raw,
    read_body,
    set_body,
)

# The timeout for a response. It is longer than a server is paused, so that its late responses are checked too.
PATIENCE = 12.0
FOLDERS = ("/registers", "/set", "/numbers", "/live")
PER_FOLDER = 1000
# Sizes of znodes. A few are large enough for several blocks of a log, but snapshots stay small.
SIZES = (*[0, 10, 50, 100] * 5, 3000, 9000)
# After this many bytes of data, all new znodes are small. Four snapshots and their logs must fit on a server's disk,
# however fast the machine is. A window of small creates still covers more than one block of a log.
DATA_BUDGET, SMALL = 12 << 20, 50
# The number of registers in use at a time, and the interval in seconds at which a new one replaces the oldest.
REGISTERS, REGISTER_SECONDS = 4, 2.0
# Znodes that change in turn, so that watches on them last for seconds.
FLAGS, FLAG_SECONDS = [f"/flag{number}" for number in range(20)], 0.2
# The time that an ensemble needs to notice that a server is isolated. Until then, that server answers pings.
UNNOTICED = 5.0
# Faults that don't isolate a server from the others.
HARMLESS = {"pause", "clock jump", "cut clients", "pause until replaced"}

# An operation on a register, as the checker reads it.
Event = dict[str, Any]
# When a request was sent and answered, and the zxid or number in the answer.
Operation = tuple[int, int, int]


class World:
    """The data that all clients share: the record, and the histories of their requests."""

    def __init__(self, record: Record, server_ids: Iterable[int], seed: int) -> None:
        self.record, self.hosts, self.seed = record, list(server_ids), seed
        # The hosts that have a member now. Clients connect to no others.
        self.server_ids = self.hosts
        self.stop, self.last_stop = threading.Event(), threading.Event()
        self.counts: collections.Counter[str] = collections.Counter()
        # The operations on each register, in the format of the checker.
        self.histories: dict[str, list[Event]] = {}
        self.registers: list[str] = []
        # For each acknowledged write: when it was sent and answered, and its zxid.
        self.writes: list[Operation] = []
        # The paths of acknowledged creates. For each sequential one: when it was sent and answered, and its number.
        self.created: list[str] = []
        self.numbers: list[Operation] = []
        # The ephemeral znodes of live sessions, and those of dead clients with the time of death.
        self.living: dict[str, str] = {}
        self.abandoned: dict[str, float] = {}
        self.last_write = time.monotonic()
        # While this is set, clients write more at once than fits into one block of a log.
        self.surge = False
        # Clients send no new writes to the first servers, and no new reads to the second ones.
        self.no_writes: frozenset[int] = frozenset()
        self.no_reads: frozenset[int] = frozenset()
        self.workers: list[Worker] = []

    def wrote(self, kind: str, answer: Answer) -> None:
        self.counts[f"{kind}: acknowledged"] += 1
        self.writes.append((answer.sent, answer.came, answer.zxid))
        self.last_write = time.monotonic()

    def went_back(self, session: Session, zxid: int) -> None:
        self.record.violation(f"session {session.id:#x} has seen zxid {session.last_zxid:#x}, but server "
                              f"{session.server_id} shows it the older state {zxid:#x}")

    def begin(self) -> None:
        """Creates the folders and starts all clients."""
        kinds = [Setup, Rotation, Writer, Writer, Creator, Numberer, Numberer, Leaver, Flagger]
        clients = [(kind, self.hosts, 10000) for kind in kinds]
        # These clients use only one server each, so that every server always has readers and writers.
        clients += [(kind, [server_id], 10000) for server_id in self.hosts for kind in (Writer, Reader, Reader)]
        clients += [(Pinger, self.hosts, timeout_ms) for timeout_ms in (4000, 10000) * 3]
        clients += [(kind, self.hosts, 10000) for kind in (Watcher, SlowWatcher) * 2]
        self.workers = [kind(self, f"{kind.__name__.lower()}{n}", server_ids, timeout_ms)
                        for n, (kind, server_ids, timeout_ms) in enumerate(clients)]
        for worker in self.workers:
            worker.start()

    def end(self) -> None:
        """Stops all clients except those that keep sessions alive. `end_sessions` stops those."""
        self.stop.set()
        for worker in self.workers:
            if not isinstance(worker, Pinger):
                worker.join()

    def end_sessions(self) -> None:
        self.stop.set()
        self.last_stop.set()
        for worker in self.workers:
            worker.join()


class Worker(threading.Thread):
    """A client that repeats its step and reconnects when the connection is lost."""

    writes = True

    def __init__(self, world: World, name: str, server_ids: Sequence[int], timeout_ms: int) -> None:
        super().__init__(name=name, daemon=True)
        self.world, self.record = world, world.record
        self.chance = random.Random(f"{world.seed}/{name}")
        self.session = Session(server_ids, timeout_ms, world.went_back, chance=self.chance)
        self.done, self.ends = False, world.stop

    def run(self) -> None:
        try:
            while not self.ends.is_set() and not self.done:
                try:
                    quiet = self.world.no_writes if self.writes else ()
                    if self.session.socket is None:
                        # A new session is a write, too.
                        spare = set(self.world.hosts) - set(self.world.server_ids)
                        self.session.connect(avoided=spare.union(quiet))
                        self.connected()
                    if self.session.server_id in quiet:
                        time.sleep(0.02)
                    else:
                        self.step()
                except Lost:
                    self.lose()
                    time.sleep(0.02)
                except Expired:
                    self.lose()
                    self.expired()
                    self.session.forget()
            self.lose()
        except Exception:
            self.record.broken.append(f"{self.name}: {traceback.format_exc()}")

    def lose(self) -> None:
        for note, sent in self.session.drop():
            if note is not None:
                self.lost(note, sent)

    def ask(self, opcode: int, body: bytes, note: Any = None) -> Answer:
        """Sends a request and returns its response."""
        self.session.send(opcode, body, note)
        answer = self.session.receive(time.monotonic() + PATIENCE)
        if answer is None:
            raise Lost("no answer in time")
        return answer

    def must_exist(self, path: str) -> None:
        """Creates a znode. It may exist already, if the response to an earlier request was lost."""
        answer = self.ask(CREATE, create_body(path))
        if answer.error not in (0, NODE_EXISTS):
            raise Lost(f"error {answer.error}")

    def connected(self) -> None:
        """Called after each connect, which may have opened a new session."""

    def expired(self) -> None:
        """Called when the session has expired."""

    def lost(self, note: Any, sent: int) -> None:
        """Called for each request that was sent but not answered."""

    def step(self) -> None:
        raise NotImplementedError


class Setup(Worker):
    """Creates the folders."""

    def step(self) -> None:
        for folder in FOLDERS:
            self.must_exist(folder)
        self.done = True


class Rotation(Worker):
    """Creates new registers, so that each history is short enough to be checked."""

    made = 0

    def step(self) -> None:
        path = f"/registers/{self.made:05d}"
        self.must_exist(path)
        # A new register is empty, which is read as 0.
        self.world.histories[path] = []
        self.world.registers = [*self.world.registers, path][-REGISTERS:]
        self.made += 1
        if self.made > REGISTERS:
            self.world.stop.wait(REGISTER_SECONDS)


class RegisterClient(Worker):
    """A client that records its operations on registers."""

    def noted(self, path: str, sent: int, answered: int | None, **action: Any) -> None:
        event = {"call": sent, "answer": answered, "client": self.name, "server": self.session.server_id, **action}
        self.world.histories[path].append(event)

    def read_answered(self, path: str, answer: Answer) -> int | None:
        """Records a read after a sync. `answer.sent` is the time at which the sync was sent."""
        self.world.counts["sync and read"] += 1
        if answer.error == NO_NODE:
            self.noted(path, answer.sent, answer.came, kind="read", version=-1, value=0)
        elif answer.error == 0:
            data, version = data_and_version(answer.body)
            self.noted(path, answer.sent, answer.came, kind="read", version=version, value=int(data or 0))
            return version
        return None


class Writer(RegisterClient):
    """Writes to registers. Half of the writes require that the version hasn't changed."""

    def __init__(self, *arguments: Any, **more: Any) -> None:
        super().__init__(*arguments, **more)
        self.known: dict[str, int] = {}
        self.value = 1 + self.chance.randrange(1 << 20) * 1_000_000

    def step(self) -> None:
        if not self.world.registers:
            time.sleep(0.05)
            return
        path = self.chance.choice(self.world.registers)
        if path not in self.known or self.chance.random() < 0.2:
            self.session.send(SYNC, raw.string(path))
            answer = self.ask_after_sync(path)
            self.known[path] = self.read_answered(path, answer) or 0
        expect = self.known[path] if self.chance.random() < 0.5 else -1
        self.value += 1
        note = (path, expect, self.value)
        answer = self.ask(SET_DATA, set_body(path, b"%d" % self.value, expect), note)
        if answer.error == 0:
            self.world.wrote("set", answer)
            (version,) = struct.unpack(">i", answer.body[32:36])
            self.known[path] = version
            self.write_noted(note, answer.sent, answer.came, {"done": version})
        elif answer.error == BAD_VERSION:
            self.world.counts["set: refused"] += 1
            del self.known[path]
            self.write_noted(note, answer.sent, answer.came, "refused")
        elif answer.error == NO_NODE:
            self.noted(path, answer.sent, answer.came, kind="read", version=-1, value=0)
        else:
            self.lost(note, answer.sent)
            raise Lost(f"error {answer.error}")
        time.sleep(self.chance.uniform(0, 0.01))

    def ask_after_sync(self, path: str) -> Answer:
        """Sends a read right after a pending sync. The time of the response's request is that of the sync."""
        self.session.send(GET_DATA, read_body(path))
        until = time.monotonic() + PATIENCE
        synced, answer = self.session.receive(until), self.session.receive(until)
        if synced is None or answer is None or synced.error != 0:
            raise Lost("no answer in time")
        answer.sent = synced.sent
        return answer

    def write_noted(self, note: Any, sent: int, answered: int | None, outcome: Any) -> None:
        path, expect, value = note
        self.noted(path, sent, answered, kind="set", expect=expect, value=value, outcome=outcome)

    def lost(self, note: Any, sent: int) -> None:
        self.world.counts["set: no answer"] += 1
        self.write_noted(note, sent, None, "unknown")


class Reader(RegisterClient):
    """Reads from one server continuously, without waiting for responses."""

    writes = False

    def step(self) -> None:
        if not self.world.registers or self.session.server_id in self.world.no_reads:
            time.sleep(0.01)
            return
        path = self.chance.choice(self.world.registers)
        self.session.send(SYNC, raw.string(path), ("sync", path))
        self.session.send(GET_DATA, read_body(path), ("read", path))
        next_at = time.monotonic() + self.chance.uniform(0.02, 0.2)
        while answer := self.session.receive(next_at):
            what, path = answer.note
            if what == "sync":
                if answer.error != 0:
                    raise Lost(f"error {answer.error}")
                self.synced = answer.sent
            else:
                answer.sent = self.synced
                self.read_answered(path, answer)
        if self.session.waiting and time.monotonic_ns() - self.session.waiting[0][2] > PATIENCE * 1e9:
            raise Lost("no answer in time")


class Watcher(Worker):
    """Watches the registers and their folder. No read may show a change before its event has arrived.

    After a reconnect it sets its watches again, as client libraries do. It keeps reading, so a lost event is noticed.
    """

    FOLDER = "/registers"
    writes = False

    def __init__(self, *arguments: Any, **more: Any) -> None:
        super().__init__(*arguments, **more)
        # For each watch that has not fired: the version of its register, or the number of children of the folder.
        self.watched: dict[str, int] = {}
        self.session.on_event = self.fired

    def connected(self) -> None:
        data = raw.strings(*self.watched.keys() - {self.FOLDER})
        children = raw.strings(*self.watched.keys() & {self.FOLDER})
        answer = self.ask(SET_WATCHES, struct.pack(">q", self.session.last_zxid) + data + raw.strings() + children)
        if answer.error != 0:
            raise Lost(f"error {answer.error}")
        self.world.counts["watch: kept over a reconnect"] += len(self.watched)

    def expired(self) -> None:
        self.watched.clear()

    def fired(self, path: str) -> None:
        self.world.counts["watch: event"] += 1
        self.watched.pop(path, None)

    def step(self) -> None:
        if self.session.server_id in self.world.no_reads:
            time.sleep(0.01)
            return

        current = {self.FOLDER, *self.paths()}
        # The reads wait behind the sync, so that some are in the server's queue when it loses its leader.
        self.session.send(SYNC, raw.string("/"), more=True)
        self.queue_reads(current)
        self.session.send(CHILDREN, read_body(self.FOLDER, watch=True), self.FOLDER)

        while self.session.waiting and not self.ends.is_set():
            answer = self.take()
            if (path := answer.note) and answer.error == 0:
                state = int.from_bytes(answer.body[:4]) if path == self.FOLDER else data_and_version(answer.body)[1]
                self.saw(path, state, watches=path in current)
        time.sleep(self.chance.uniform(0, 0.04))

    def paths(self) -> list[str]:
        return self.world.registers

    def queue_reads(self, current: set[str]) -> None:
        """Registers that are no longer in use are read a last time, without a new watch."""
        for path in (current | self.watched.keys()) - {self.FOLDER}:
            self.session.send(GET_DATA, read_body(path, watch=path in current), path, more=True)

    def take(self) -> Answer:
        answer = self.session.receive(time.monotonic() + PATIENCE)
        if answer is None:
            raise Lost("no answer in time")
        return answer

    def saw(self, path: str, state: int, watches: bool) -> None:
        before = self.watched.pop(path, state)
        if before != state:
            self.record.violation(f"session {self.session.id:#x} watches {path}, and server {self.session.server_id} "
                                  f"shows it the change from {before} to {state} without an event")
        if watches:
            self.watched[path] = state


class SlowWatcher(Watcher):
    """Asks for more than the network buffers hold, and takes it slowly. So its reads stay queued during an election."""

    LARGE, LARGE_BYTES, LARGE_READS = "/large", 100_000, 200

    def connected(self) -> None:
        super().connected()
        self.session.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        if self.ask(GET_DATA, read_body(self.LARGE)).error == NO_NODE:
            self.ask(CREATE, create_body(self.LARGE, bytes(self.LARGE_BYTES)))

    def paths(self) -> list[str]:
        return FLAGS

    def queue_reads(self, current: set[str]) -> None:
        for _ in range(self.LARGE_READS):
            self.session.send(GET_DATA, read_body(self.LARGE), more=True)
        super().queue_reads(current)

    def take(self) -> Answer:
        answer = super().take()
        if len(answer.body) >= self.LARGE_BYTES:
            time.sleep(0.02)
        return answer


class Flagger(Worker):
    """Changes one flag after the other."""

    turn = 0

    def step(self) -> None:
        path = FLAGS[self.turn % len(FLAGS)]
        if self.ask(SET_DATA, set_body(path, b"", -1)).error == NO_NODE:
            self.must_exist(path)
        self.turn += 1
        time.sleep(FLAG_SECONDS)


class Creator(Worker):
    """Creates many znodes, several at once."""

    WINDOW = 40
    sent, data_bytes, folder = 0, 0, None

    def step(self) -> None:
        if self.folder is None or self.sent % PER_FOLDER == 0:
            folder = f"/set/{self.sent // PER_FOLDER:05d}"
            self.must_exist(folder)
            self.folder = folder
        for number in range(self.WINDOW):
            path = f"{self.folder}/{self.sent:08d}"
            self.sent += 1
            more = number < self.WINDOW - 1
            size = 3000 if self.world.surge else self.chance.choice(SIZES)
            if self.data_bytes > DATA_BUDGET:
                size = SMALL
            self.data_bytes += size
            self.session.send(CREATE, create_body(path, b"x" * size), path, more)
        while self.session.waiting:
            self.take(time.monotonic() + PATIENCE)
        if not self.world.surge:
            # The rate decreases over time, so that snapshots stay small.
            time.sleep(self.chance.uniform(0, 0.2 + self.sent / 10_000))

    def take(self, until: float) -> None:
        answer = self.session.receive(until)
        if answer is None:
            raise Lost("no answer in time")
        if answer.error == 0:
            self.world.wrote("create", answer)
            self.world.created.append(answer.note)
        elif answer.error == NODE_EXISTS:
            self.record.violation(f"{answer.note} exists before its first create")
        else:
            self.lost(answer.note, answer.sent)

    def lost(self, _note: Any, _sent: int) -> None:
        self.world.counts["create: no answer"] += 1


class Numberer(Worker):
    """Creates sequential znodes, whose numbers must be unique."""

    def step(self) -> None:
        answer = self.ask(CREATE, create_body("/numbers/n-", flags=SEQUENCE), "n")
        if answer.error != 0:
            raise Lost(f"error {answer.error}")
        self.world.wrote("sequential create", answer)
        self.world.numbers.append((answer.sent, answer.came, int(answer.body[-10:])))
        time.sleep(self.chance.uniform(0, 0.02))

    def lost(self, _note: Any, _sent: int) -> None:
        self.world.counts["sequential create: no answer"] += 1


class Pinger(Worker):
    """Keeps a session alive. The session must not expire meanwhile."""

    path, answered_soon = None, 0.0
    writes = False

    def __init__(self, world: World, *arguments: Any, **more: Any) -> None:
        super().__init__(world, *arguments, **more)
        self.ends = world.last_stop

    def connected(self) -> None:
        if self.path is None:
            path = f"/live/{self.name}-{self.session.id:x}"
            answer = self.ask(CREATE, create_body(path, flags=EPHEMERAL))
            if answer.error not in (0, NODE_EXISTS):
                raise Lost(f"error {answer.error}")
            self.path = path
            self.world.living[path] = self.name
        self.answered_soon = max(self.answered_soon, self.session.heard)

    def step(self) -> None:
        self.session.send(PING)
        answer = self.session.receive(time.monotonic() + self.session.timeout_ms / 2000)
        if answer is None:
            raise Lost("no answer in time")
        self.world.counts["ping"] += 1
        if answer.came - answer.sent < 5e8:
            # Late responses don't count: after a pause, a server answers old pings that no other server has seen.
            self.answered_soon = answer.sent / 1e9
        time.sleep(self.session.timeout_ms / 6000)

    def expired(self) -> None:
        self.world.living.pop(self.path, None)
        self.path = None
        self.world.counts["session expired"] += 1
        now, timeout = time.monotonic(), self.session.timeout_ms / 1000
        silent = now - self.answered_soon
        kinds = self.record.kinds_between(now - timeout - 2 * UNNOTICED, now)
        least = timeout - 2 if kinds <= HARMLESS else timeout - UNNOTICED - 1.5
        self.record.happened(f"a session of {timeout:.0f} s expired {silent:.1f} s after an answered ping")
        if silent < least:
            self.record.violation(f"session {self.session.id:#x} with a timeout of {timeout:.0f} s expired "
                                  f"{silent:.1f} s after an answered ping; faults at that time: "
                                  f"{sorted(kinds) or 'none'}")


class Leaver(Worker):
    """Opens sessions and abandons them without closing them."""

    def step(self) -> None:
        path = f"/live/leaver-{self.session.id:x}"
        answer = self.ask(CREATE, create_body(path, flags=EPHEMERAL))
        if answer.error == 0:
            self.world.abandoned[path] = time.monotonic()
        self.session.drop()
        self.session.forget()
        self.world.stop.wait(3)


def children(session: Session, path: str, patience: float = PATIENCE) -> list[str]:
    """The names of a znode's children at this server, after a sync."""
    session.call(SYNC, raw.string(path), patience)
    answer = session.call(CHILDREN, read_body(path), patience)
    if answer.error != 0:
        raise Lost(f"error {answer.error}")
    (count,) = struct.unpack(">i", answer.body[:4])
    names, at = [], 4
    for _ in range(count):
        (length,) = struct.unpack(">i", answer.body[at : at + 4])
        names.append(answer.body[at + 4 : at + 4 + length].decode())
        at += 4 + length
    return names
