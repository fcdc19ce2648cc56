"""Writes during a story, and remembers what was acknowledged."""

import contextlib
import itertools
import random
import threading
from collections.abc import Iterator

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from member import Member

FAILURES = (KazooException, KazooTimeoutError)
# The seconds that one request may take on slow disks.
TIMEOUT = 15


@contextlib.contextmanager
def session(member: Member) -> Iterator[KazooClient]:
    client = KazooClient(member.address, timeout=2 * TIMEOUT, connection_retry={"max_tries": -1, "max_delay": 0.5})
    client.start(TIMEOUT)
    try:
        yield client
    finally:
        client.stop()
        client.close()


class Writer(threading.Thread):
    def __init__(self) -> None:
        super().__init__(daemon=True)
        # The servers that clients are told to use.
        self.members: list[Member] = []
        self.acknowledged: set[str] = set()
        self.ended = threading.Event()
        self._names = (f"w{number}" for number in itertools.count())
        self._lock = threading.Lock()

    def run(self) -> None:
        while not self.ended.wait(0.2):
            member = random.choice(self.members)
            if member.mode():
                # A write that fails is not acknowledged. The next session may use another server.
                with contextlib.suppress(*FAILURES), session(member) as client:
                    while not self.ended.wait(0.1) and client.connected and member in self.members:
                        self.write(client, 1)

    def write(self, client: KazooClient, count: int) -> None:
        with self._lock:
            names = list(itertools.islice(self._names, count))
        for name, result in [(name, client.create_async(f"/{name}")) for name in names]:
            result.get(timeout=TIMEOUT)
            self.acknowledged.add(name)

    def missing_at(self, member: Member, count: int = 1) -> set[str] | None:
        """Writes at a server, and returns the acknowledged writes that it lacks. None if it takes no write."""
        expected = self.acknowledged.copy()
        if not member.mode():
            return None
        try:
            with session(member) as client:
                self.write(client, count)
                return expected - set(client.get_children_async("/").get(timeout=TIMEOUT))
        except FAILURES:
            return None
