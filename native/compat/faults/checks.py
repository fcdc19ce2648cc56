"""Checks the responses that clients received. A separate program checks that registers are linearizable."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Callable, Iterable
from typing import TypeVar

import workloads
from session import GET_DATA, NO_NODE, SYNC, Answer, Expired, Lost, Session, data_and_version, raw, read_body
from workloads import Event, Operation, World

T = TypeVar("T")

# The time limits for each server to answer after all faults ended, and for dead sessions to expire.
PATIENCE = 60.0
GONE_AFTER = 20.0
# The number of operations to show before the impossible one.
SHOWN = 12


def in_order(operations: Iterable[Operation], what: str) -> tuple[str, Operation] | None:
    """Checks that a request that was sent after a response gets a higher number than that response.

    Each operation is (sent, answered, number). Returns a description of the first error and its operation, or None.
    """
    by_sent = sorted(operations)
    by_answer = sorted(operations, key=lambda one: one[1])
    numbers: dict[int, Operation] = {}
    for one in by_sent:
        if one[2] in numbers:
            return f"{what} {one[2]:#x} is given twice: {numbers[one[2]]} and {one}", one
        numbers[one[2]] = one
    highest, at = None, 0
    for one in by_sent:
        while by_answer[at][1] < one[0]:
            if highest is None or by_answer[at][2] > highest[2]:
                highest = by_answer[at]
            at += 1
        if highest is not None and highest[2] > one[2]:
            return (
                f"{what} {one[2]:#x} is given to a request that was sent after {highest[2]:#x} was answered: "
                f"{highest} and {one}"
            ), one
    return None


class Unanswered(Exception):
    """A server claims to serve but doesn't answer."""


class Final:
    """Reads the final data of one server."""

    def __init__(self, world: World, server_id: int) -> None:
        self.world, self.server_id = world, server_id
        self.session = Session([server_id], went_back=world.went_back)

    def retry(self, work: Callable[[Session], T]) -> T:
        """Calls `work` with a session, and repeats it with a new connection if the connection breaks."""
        deadline = time.monotonic() + PATIENCE
        while True:
            try:
                if self.session.socket is None:
                    self.session.connect()
                return work(self.session)
            except Lost as lost:
                self.session.drop()
                if time.monotonic() > deadline:
                    raise Unanswered(f"server {self.server_id} does not answer at the end: {lost}") from None
                time.sleep(0.1)
            except Expired:
                self.session.forget()

    def children(self, path: str) -> list[str]:
        return self.retry(lambda session: workloads.children(session, path))

    def read_registers(self) -> None:
        """Reads every register and adds the result to its history."""
        for path, history in list(self.world.histories.items()):

            def read(session: Session, path: str = path) -> tuple[int, Answer]:
                begun = session.call(SYNC, raw.string(path), workloads.PATIENCE).sent
                return begun, session.call(GET_DATA, read_body(path), workloads.PATIENCE)

            begun, answer = self.retry(read)
            version, value = -1, 0
            if answer.error != NO_NODE:
                data, version = data_and_version(answer.body)
                value = int(data or 0)
            history.append({"call": begun, "answer": answer.came, "client": "final", "server": self.server_id,
                            "kind": "read", "version": version, "value": value})


def check_final(world: World) -> None:
    """Checks that each server has all acknowledged writes, and that all servers have the same data."""
    record = world.record
    acknowledged = set(world.created)
    seen = {}
    for server_id in world.server_ids:
        final = Final(world, server_id)
        folders = [f"/set/{folder}" for folder in final.children("/set")]
        names = {f"{folder}/{name}" for folder in folders for name in final.children(folder)}
        if lost := sorted(acknowledged - names):
            record.violation(f"server {server_id} lacks {len(lost)} of {len(acknowledged)} acknowledged creates: "
                             f"{', '.join(lost[:5])}")
        numbers = {int(name[-10:]) for name in final.children("/numbers")}
        if lost := sorted({number for _, _, number in world.numbers} - numbers):
            record.violation(f"server {server_id} lacks {len(lost)} acknowledged sequential znodes: {lost[:5]}")
        living = set(world.living)
        live = {f"/live/{name}" for name in final.children("/live")}
        # A client learns of an expiry when it next connects. It then judges that expiry itself.
        deadline = time.monotonic() + workloads.UNNOTICED
        while living & set(world.living) - live and time.monotonic() < deadline:
            time.sleep(0.1)
        if lost := sorted(living & set(world.living) - live):
            record.violation(f"server {server_id} lacks ephemeral znodes of sessions that live: {lost}")
        seen[server_id] = (names, numbers)
        final.read_registers()
        final.session.drop()
    first = world.server_ids[0]
    for server_id in world.server_ids[1:]:
        pairs = zip(seen[first], seen[server_id], strict=True)
        if differ := [sorted(one ^ other)[:5] for one, other in pairs if one != other]:
            record.violation(f"servers {first} and {server_id} differ in {differ}")


def check_sessions_end(world: World) -> None:
    """Checks that the sessions of dead clients expire."""
    final = Final(world, world.server_ids[0])
    deadline = time.monotonic() + GONE_AFTER
    while left := set(world.abandoned) & {f"/live/{name}" for name in final.children("/live")}:
        if time.monotonic() > deadline:
            ages = {path: round(time.monotonic() - world.abandoned[path]) for path in left}
            world.record.violation(f"sessions of clients that died so many seconds ago are not over: {ages}")
            break
        time.sleep(0.2)
    final.session.drop()


def check_order(world: World) -> None:
    for operations, what in ((world.writes, "zxid"), (world.numbers, "number")):
        if wrong := in_order(operations, what):
            text, (_, answered, _) = wrong
            world.record.violation(text, at=answered / 1e9)


def check_registers(world: World, checker: str) -> None:
    """Checks the histories of all registers with the external checker."""
    lines = "".join(json.dumps({"key": path, "events": events}) + "\n" for path, events in world.histories.items())
    done = subprocess.run([checker], input=lines, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"the checker failed: {done.stderr}")
    for line in done.stdout.splitlines():
        verdict = json.loads(line)
        events = world.histories[verdict["key"]]
        if verdict["result"] == "violation":
            impossible = verdict["impossible"]
            world.record.violation(f"{verdict['key']} is not linearizable", shown(world, events, impossible),
                                   at=events[impossible]["answer"] / 1e9)
        elif verdict["result"] != "linearizable":
            world.record.happened(f"{verdict['key']}: the search took too long for {len(events)} operations")
            world.counts["histories undecided"] += 1
        world.counts["histories checked"] += 1


def shown(world: World, events: list[Event], impossible: int) -> list[str]:
    """Describes the impossible operation and those before it, one per line."""
    last = events[impossible]
    before = [event for event in events if event["call"] <= last["answer"] and event is not last]
    before.sort(key=lambda event: event["answer"] or event["call"])
    # Writes are the most useful ones. Of the reads, only the newest are shown.
    writes = [event for event in before if event["kind"] == "set" and event["outcome"] != "refused"][-SHOWN:]
    some = [event for event in before if event in writes or event in before[-SHOWN:]]
    return [describe(world, event) for event in some] + [describe(world, last) + "   <- no order explains this answer"]


def describe(world: World, event: Event) -> str:
    if event["kind"] == "read":
        what = f"read -> version {event['version']}, {event['value']}"
    else:
        condition = "" if event["expect"] == -1 else f" if version {event['expect']}"
        what = f"set {event['value']}{condition} -> {event['outcome']}"
    begun = world.record.seconds(event["call"] / 1e9)
    ended = f"{world.record.seconds(event['answer'] / 1e9):.3f}" if event["answer"] else "?"
    return f"  {begun:.3f} to {ended} s  {event['client']} at server {event['server']}: {what}"
