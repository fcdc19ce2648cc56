"""The table of shortages. Each ensemble has three voters, and server 3 leads at first."""

from dataclasses import dataclass

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30

FOLLOWER, LEADER, FOLLOWERS, LEADER_AND_FOLLOWER, ALL = (1,), (3,), (1, 2), (3, 1), (1, 2, 3)
NEARLY_FULL, FULL = 512 * KIB, 0


@dataclass(frozen=True)
class Load:
    """What one more client writes during the shortage."""

    value_bytes: int
    # None for a client that writes without end.
    total_bytes: int | None
    # It creates znodes up to this size, and then updates them. None if it only creates.
    tree_bytes: int | None = None


@dataclass(frozen=True)
class Situation:
    name: str
    # The servers that get short.
    short: tuple[int, ...]
    # The bytes that another program leaves free on their disks. None if there is no such program.
    left: int | None = None
    # After this time that program removes its file. None if the ensemble has to do without that.
    seconds: float | None = None
    # The bytes of memory that the short servers have.
    memory: int | None = None
    disk: int = 256 * MIB
    autopurge: bool = False
    load: Load | None = None
    # The order in which the servers of an older program are replaced during the shortage.
    upgrade: tuple[int, ...] = ()

    def has_quorum_with_room(self) -> bool:
        return len(self.short) < 2

    def is_endless(self) -> bool:
        return self.load is not None and self.load.total_bytes is None


# More than the room that a log has taken in advance.
UPDATES = Load(50_000, total_bytes=4 * MIB, tree_bytes=500_000)
MANY_UPDATES = Load(200_000, total_bytes=100 * MIB, tree_bytes=12 * MIB)
LARGE_TREE = Load(200_000, total_bytes=110 * MIB)
ENDLESS_CREATES = Load(100_000, total_bytes=None)
ENDLESS_SMALL_CREATES = Load(2000, total_bytes=None)
ENDLESS_UPDATES = Load(100_000, total_bytes=None, tree_bytes=MIB)

COMPARED = [
    Situation("follower-nearly-full", FOLLOWER, NEARLY_FULL),
    Situation("follower-full", FOLLOWER, FULL, load=UPDATES),
    Situation("follower-full-for-seconds", FOLLOWER, FULL, seconds=4),
    Situation("leader-nearly-full", LEADER, NEARLY_FULL, autopurge=True),
    Situation("leader-full", LEADER, FULL, load=UPDATES),
    Situation("leader-full-for-seconds", LEADER, FULL, seconds=4),
    Situation("followers-nearly-full", FOLLOWERS, NEARLY_FULL),
    Situation("followers-full-for-seconds", FOLLOWERS, FULL, seconds=4),
    Situation("leader-and-follower-nearly-full", LEADER_AND_FOLLOWER, NEARLY_FULL, autopurge=True),
    Situation("leader-and-follower-full", LEADER_AND_FOLLOWER, FULL, load=UPDATES),
    Situation("all-nearly-full", ALL, NEARLY_FULL),
    Situation("all-nearly-full-for-seconds", ALL, NEARLY_FULL, seconds=4, autopurge=True),
    Situation("all-full-for-seconds", ALL, FULL, seconds=4),
    Situation("shared-disks-full", ALL, FULL, disk=20 * GIB, load=UPDATES),
    Situation("shared-disks-nearly-full", ALL, 160 * MIB, disk=20 * GIB, load=MANY_UPDATES),
    Situation("shared-disks-nearly-full-autopurge", ALL, 160 * MIB, disk=20 * GIB, load=MANY_UPDATES, autopurge=True),
    Situation("follower-has-less-memory", FOLLOWER, memory=96 * MIB, disk=GIB, load=LARGE_TREE),
    Situation("leader-has-less-memory", LEADER, memory=96 * MIB, disk=GIB, load=LARGE_TREE),
    Situation("endless-creates-fill-the-memory", ALL, memory=96 * MIB, disk=GIB, load=ENDLESS_CREATES),
    Situation("endless-creates-fill-the-disks", ALL, disk=48 * MIB, load=ENDLESS_CREATES),
    Situation("endless-small-creates-autopurge", ALL, disk=16 * MIB, load=ENDLESS_SMALL_CREATES, autopurge=True),
    Situation("endless-updates", ALL, disk=48 * MIB, load=ENDLESS_UPDATES),
    Situation("endless-updates-autopurge", ALL, disk=48 * MIB, load=ENDLESS_UPDATES, autopurge=True),
]

UPGRADES = [
    Situation("upgrade", (), upgrade=(1, 2, 3)),
    Situation("upgrade-short-follower-first", FOLLOWER, NEARLY_FULL, upgrade=(1, 2, 3)),
    Situation("upgrade-short-follower-last", FOLLOWER, NEARLY_FULL, upgrade=(3, 2, 1)),
    Situation("upgrade-short-leader-first", LEADER, NEARLY_FULL, upgrade=(3, 2, 1)),
    Situation("upgrade-short-leader-last", LEADER, NEARLY_FULL, upgrade=(1, 2, 3)),
    Situation("upgrade-all-short", ALL, NEARLY_FULL, upgrade=(1, 2, 3)),
]
