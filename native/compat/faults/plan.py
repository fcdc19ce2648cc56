"""Plans the faults of a round. The same seed always gives the same plan."""

import dataclasses
import random
from collections.abc import Sequence

# The kinds of faults, with their relative frequencies.
KINDS = {
    "kill": 6,
    "restart": 2,
    "pause": 5,
    "pause until replaced": 4,
    "cut one way": 4,
    "cut both ways": 4,
    "isolate": 4,
    "deaf": 2,
    "mute": 2,
    "refuse": 3,
    "forget connections": 5,
    "cut clients": 2,
    "slow link": 3,
    "full disk": 3,
    "hung disk": 3,
    "clock jump": 4,
    "little memory": 3,
    "empty disk": 6,
    "power cut": 3,
    "power cut of all": 2,
    "torn power cut": 3,
    "torn power cut of all": 4,
}
TARGETS = ("leader", "leader", "follower", "any")
# What an operator does. See `actions.py`.
ACTIONS = (
    "grow",
    "shrink",
    "promote observer",
    "replace machine",
    "change ports",
    "foreign directory",
    "old directory",
    "delete file",
    "restore",
)
ACTIONS_PER_CALM = 2


@dataclasses.dataclass
class Fault:
    """A fault that begins after `at` seconds and lasts for `length` seconds.

    `target` is the role of the affected server. `choice`, a number from 0 to 1, decides the remaining details.
    """

    at: float
    kind: str
    length: float
    target: str
    choice: float


@dataclasses.dataclass
class Action:
    """An action of the operator after `at` seconds. `choice`, a number from 0 to 1, decides its details."""

    at: float
    kind: str
    choice: float


@dataclasses.dataclass
class Plan:
    seed: int
    # The number of voters at the start. There is also one observer.
    servers: int
    seconds: float
    settings: dict[str, int]
    # When the clients start.
    clients_at: float
    faults: list[Fault]
    # The times at which all faults end and all servers must serve again.
    calms: list[float]
    actions: list[Action]
    # Whether the operator changes the members with `reconfig`, or by rolling restarts.
    reconfig: bool


def length_of(kind: str, chance: random.Random) -> float:
    if kind == "forget connections":
        return chance.uniform(30, 60)
    if kind == "pause":
        # Some are shorter and some are longer than the timeout of the other servers.
        return chance.choice((chance.uniform(0.2, 2), chance.uniform(3, 4.8), chance.uniform(5.5, 9)))
    return chance.uniform(0.5, 8)


def lost_disk(chance: random.Random, at: float) -> list[Fault]:
    """A server loses its disk while another one can't reach the leader.

    Writes that only the first server and the leader have acknowledged must not be lost.
    """
    wait = chance.uniform(0.3, 1.2)
    return [
        Fault(at, "cut from leader", 3 + wait, "follower", 0.0),
        Fault(at + wait, "refuse quorum port", chance.uniform(1, 8), "follower", 0.99),
        Fault(at + wait, "empty disk", 0.0, "follower", 0.99),
        Fault(at + wait + chance.uniform(0.0, 0.8), "kill", chance.uniform(2, 8), "leader", 0.0),
    ]


def burst(chance: random.Random, at: float) -> list[Fault]:
    """Several faults in a short time."""
    if chance.random() < 0.2:
        return lost_disk(chance, at)
    faults = []
    for _ in range(chance.choice((1, 1, 2, 2, 3, 4))):
        kind = chance.choices(list(KINDS), list(KINDS.values()))[0]
        faults.append(Fault(at, kind, length_of(kind, chance), chance.choice(TARGETS), chance.random()))
        if kind == "forget connections":
            # An election needs the connections, so it shows whether the servers notice the loss.
            faults.append(Fault(at + chance.uniform(0.5, 2), "kill", chance.uniform(1, 30), "leader", 0.0))
        at += chance.uniform(0, 1.5)
    return faults


def make(seed: int, seconds: float, servers: int | None = None, kinds: Sequence[str] = ()) -> Plan:
    """Makes the plan for a seed. By default, the seed also decides the number of voters and the kinds of actions."""
    chance = random.Random(seed)
    size = chance.choice((3, 3, 5))
    size = servers or size
    settings = {
        "snapCount": chance.choice((1000, 5000, 20000)),
        "preAllocSize": chance.choice((0, 256, 4096)),
        "tickTime": 500,
        "clientThreads": (1, 8, 2)[seed % 3],
        "initLimit": 20,
        "syncLimit": 10,
    }
    faults, calms = [], []
    at = clients_at = 0.0
    if chance.random() < 0.4:
        # The leader changes before the first write. Soon after the first writes, a disk is lost.
        faults.append(Fault(2.0, "kill", 0.5, "leader", 0.0))
        clients_at = 4.0
        at = clients_at + chance.uniform(1, 3)
        faults += lost_disk(chance, at)
        at += 8
    calm = 30.0
    while at < seconds:
        if at > calm:
            calms.append(at)
            calm = at + 30
            at += 1
        faults += burst(chance, at)
        at += chance.uniform(3, 9)
    faults = [fault for fault in faults if fault.at < seconds]
    faults.sort(key=lambda fault: fault.at)

    if kinds:
        step = (seconds - clients_at) / (len(kinds) + 1)
        times = [(clients_at + step * number, kind) for number, kind in enumerate(kinds, 1)]
    else:
        times = [(calm, kind) for calm in calms for kind in chance.sample(ACTIONS, ACTIONS_PER_CALM)]
    actions = [Action(at, kind, chance.random()) for at, kind in times]
    return Plan(seed, size, seconds, settings, clients_at, faults, calms, actions, reconfig=seed % 2 == 1)
