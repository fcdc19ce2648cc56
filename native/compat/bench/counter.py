"""A client that knows one server, counts its own writes, and never repeats one: `counter.py LIBRARY ADDRESS PATH`.

In each round it sets a watch, writes, and waits for the event. For each line of input it prints a `Tally` as JSON, and
begins a new one. `Counter.java` does the same with Curator.
"""

import base64
import ctypes
import dataclasses
import http.client
import json
import logging
import sys
import threading
import time
from collections.abc import Callable
from typing import Protocol

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss
from kazoo.protocol.states import EventType

SESSION_SECONDS = 30
PAUSE_SECONDS = 0.005
EVENT_SECONDS = 5

Callback = Callable[[], None]


@dataclasses.dataclass
class Tally:
    """What a client has experienced."""

    answers: int = 0
    errors: int = 0
    disconnects: int = 0
    missed_events: int = 0
    # Writes that were carried out, although the client got no answer for them.
    unanswered_writes: int = 0
    # For one round, with the rounds that have failed before it.
    longest_wait_us: int = 0


class Library(Protocol):
    def increment(self, on_event: Callback) -> int | None:
        """Watches the counter and writes it. Returns its new version, or None after an error."""


class Kazoo:
    def __init__(self, address: str, path: str, on_disconnect: Callback) -> None:
        logging.disable(logging.CRITICAL)
        retry = {"max_tries": -1, "delay": 0.05, "backoff": 1, "max_delay": 0.2}
        self.client, self.path = KazooClient(address, SESSION_SECONDS, connection_retry=retry), path
        self.client.add_listener(lambda state: None if state == KazooState.CONNECTED else on_disconnect())
        self.client.start()
        self.client.create(path)

    def increment(self, on_event: Callback) -> int | None:
        try:
            self.client.exists(self.path, lambda event: on_event() if event.type == EventType.CHANGED else None)
            return int(self.client.set(self.path, b"").version)
        except ConnectionLoss:
            return None


class C:
    """Apache's C client, through its synchronous functions."""

    WATCHER = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_int, ctypes.c_int, ctypes.c_char_p, ctypes.c_void_p)
    CHANGED_EVENT, SESSION_EVENT, CONNECTED_STATE = 3, -1, 3
    # The version follows the four 64-bit fields of a Stat.
    STAT, VERSION_INDEX = ctypes.c_int32 * 20, 8

    def __init__(self, address: str, path: str, on_disconnect: Callback) -> None:
        self.library, self.path = ctypes.CDLL("libzookeeper_mt.so.2"), path.encode()
        self.on_disconnect, self.on_event = on_disconnect, lambda: None
        self.watcher = self.WATCHER(self.watch)

        self.library.zoo_set_debug_level(0)
        self.library.zookeeper_init.restype = ctypes.c_void_p
        handle = self.library.zookeeper_init(address.encode(), self.watcher, SESSION_SECONDS * 1000, None, None, 0)
        self.handle = ctypes.c_void_p(handle)
        acl = ctypes.byref(ctypes.c_char.in_dll(self.library, "ZOO_OPEN_ACL_UNSAFE"))
        if code := self.library.zoo_create(self.handle, self.path, b"", 0, acl, 0, None, 0):
            sys.exit(f"the C client can't create {path}: error {code}")

    def watch(self, _handle: int, kind: int, state: int, _path: bytes, _context: int) -> None:
        if kind == self.CHANGED_EVENT:
            self.on_event()
        elif kind == self.SESSION_EVENT and state != self.CONNECTED_STATE:
            self.on_disconnect()

    def increment(self, on_event: Callback) -> int | None:
        self.on_event, stat = on_event, self.STAT()
        if self.library.zoo_exists(self.handle, self.path, 1, stat):
            return None
        if self.library.zoo_set2(self.handle, self.path, b"", 0, -1, stat):
            return None
        return int(stat[self.VERSION_INDEX])


class Etcd:
    """A client of etcd's HTTP gateway. It sets no watch."""

    def __init__(self, address: str, path: str, on_disconnect: Callback) -> None:
        self.connection, self.on_disconnect = http.client.HTTPConnection(address), on_disconnect
        self.request = json.dumps({"key": base64.b64encode(path.encode()).decode(), "prev_kv": True})

    def increment(self, on_event: Callback) -> int | None:
        try:
            self.connection.request("POST", "/v3/kv/put", self.request)
            response = self.connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException):
            self.connection.close()
            self.on_disconnect()
            return None

        if response.status != http.HTTPStatus.OK:
            return None
        on_event()
        return int(json.loads(body).get("prev_kv", {}).get("version", 0)) + 1


LIBRARIES: dict[str, Callable[[str, str, Callback], Library]] = {"kazoo": Kazoo, "c": C, "etcd": Etcd}


class Counter:
    def __init__(self, library: str, address: str, path: str) -> None:
        self.tally, self.lock = Tally(), threading.Lock()
        self.library = LIBRARIES[library](address, path, self.on_disconnect)

    def on_disconnect(self) -> None:
        with self.lock:
            self.tally.disconnects += 1

    def count(self) -> None:
        version, began = 0, None
        while True:
            time.sleep(PAUSE_SECONDS)
            began, event = began or time.monotonic(), threading.Event()
            new_version = self.library.increment(event.set)
            wait_us = round((time.monotonic() - began) * 1e6)
            has_event = new_version is not None and event.wait(EVENT_SECONDS)

            with self.lock:
                if new_version is None:
                    self.tally.errors += 1
                    continue
                self.tally.answers += 1
                self.tally.missed_events += not has_event
                self.tally.unanswered_writes += new_version - version - 1
                self.tally.longest_wait_us = max(self.tally.longest_wait_us, wait_us)
            version, began = new_version, None

    def take_tally(self) -> Tally:
        with self.lock:
            tally, self.tally = self.tally, Tally()
        return tally


def main() -> None:
    counter = Counter(*sys.argv[1:])
    threading.Thread(target=counter.count, daemon=True).start()
    for _ in sys.stdin:
        print(json.dumps(dataclasses.astuple(counter.take_tally())), flush=True)


if __name__ == "__main__":
    main()
