"""A ZooKeeper client without a library, which knows exactly when each request was sent and answered.

It can send requests before earlier ones are answered.
"""

from __future__ import annotations

import collections
import pathlib
import random
import socket
import struct
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from types import ModuleType
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/kazoo"))

import raw  # noqa: E402
from hosts import CLIENTS, address  # noqa: E402

CREATE, GET_DATA, SET_DATA, CHILDREN, SYNC, PING = 1, 4, 5, 8, 9, 11
SET_WATCHES = 101
EPHEMERAL, SEQUENCE = 1, 2
NO_NODE, BAD_VERSION, NODE_EXISTS, SESSION_EXPIRED = -101, -103, -110, -112
PORT = 2181
CONNECT_PATIENCE = 2.0
# The offset of the version in a Stat, and the length of a Stat.
VERSION_AT, STAT_LENGTH = 32, 68


class Lost(Exception):
    """The connection is lost. Requests without a response may have been carried out or not."""


class Expired(Exception):
    """The session has expired."""


def create_body(path: str, data: bytes = b"", flags: int = 0) -> bytes:
    world = struct.pack(">ii", 1, 31) + raw.string("world") + raw.string("anyone")
    return raw.string(path) + struct.pack(">i", len(data)) + data + world + struct.pack(">i", flags)


def set_body(path: str, data: bytes, version: int) -> bytes:
    return raw.string(path) + struct.pack(">i", len(data)) + data + struct.pack(">i", version)


def read_body(path: str, watch: bool = False) -> bytes:
    return raw.string(path) + bytes([watch])


def data_and_version(body: bytes) -> tuple[bytes, int]:
    """The data and the version in the response to a read."""
    (length,) = struct.unpack(">i", body[:4])
    end = 4 + max(length, 0)
    return body[4:end], struct.unpack(">i", body[end + VERSION_AT : end + VERSION_AT + 4])[0]


class Answer:
    """The response to a request, with the caller's note and the times of the request and the response."""

    __slots__ = ("note", "sent", "came", "zxid", "error", "body")

    def __init__(self, note: Any, sent: int, zxid: int, error: int, body: bytes) -> None:
        self.note, self.sent, self.came = note, sent, time.monotonic_ns()
        self.zxid, self.error, self.body = zxid, error, body


class Session:
    """A session with any of the given servers. `chance` selects the next server to try."""

    def __init__(
        self,
        server_ids: Sequence[int],
        timeout_ms: int = 10000,
        went_back: Callable[[Session, int], None] | None = None,
        source: str = CLIENTS,
        chance: random.Random | ModuleType = random,
    ) -> None:
        self.server_ids, self.chance = server_ids, chance
        self.asked_timeout_ms, self.timeout_ms, self.source = timeout_ms, timeout_ms, source
        self.id, self.password, self.last_zxid = 0, bytes(16), 0
        # Called if a response has a lower zxid than an earlier one.
        self.went_back = went_back
        # Called with the path of each watch event.
        self.on_event: Callable[[str], None] | None = None
        self.socket: socket.socket | None = None
        self.server_id: int | None = None
        self.waiting: collections.deque[tuple[int, Any, int]] = collections.deque()
        # When the last answered request was sent.
        self.heard = time.monotonic()
        self._received, self._leaving, self._xid = bytearray(), b"", 0

    def connect(self, avoided: Iterable[int] = ()) -> None:
        """Connects to the next server. Raises Lost if that fails, and Expired if the session has expired."""
        self.drop()
        possible = [server_id for server_id in self.server_ids if server_id not in avoided]
        if not possible:
            raise Lost("there is no server to be tried")
        self.server_id = self.chance.choice(possible)
        sent = time.monotonic()
        try:
            self.socket = socket.create_connection((address(self.server_id), PORT), CONNECT_PATIENCE, (self.source, 0))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            request = raw.connect_request(self.asked_timeout_ms, self.id, self.password, self.last_zxid)
            self.socket.sendall(raw.frame(request))
        except OSError as error:
            self.drop()
            raise Lost(error) from None
        answer = self._frame(sent + CONNECT_PATIENCE)
        if answer is None:
            self.drop()
            raise Lost("no answer to the connect request")
        _, timeout_ms, session = struct.unpack(">iiq", answer[:16])
        if session == 0 or timeout_ms <= 0:
            self.drop()
            raise Expired
        self.id, self.timeout_ms, self.password, self.heard = session, timeout_ms, answer[20:36], sent

    def drop(self) -> list[tuple[Any, int]]:
        """Closes the connection but keeps the session. Returns (note, sent) for each unanswered request."""
        if self.socket is not None:
            self.socket.close()
        self.socket = None
        lost = [(note, sent) for _, note, sent in self.waiting]
        self.waiting.clear()
        self._received.clear()
        self._leaving = b""
        return lost

    def forget(self) -> None:
        """Makes the next connection open a new session."""
        self.id, self.password, self.last_zxid = 0, bytes(16), 0

    def send(self, opcode: int, body: bytes = b"", note: Any = None, more: bool = False) -> None:
        """Sends a request. With `more`, it is sent together with the next one."""
        xid = raw.PING_XID if opcode == PING else self._xid + 1
        self._xid = max(self._xid, xid)
        sent = time.monotonic_ns()
        self.waiting.append((xid, note, sent))
        self._leaving += raw.frame(struct.pack(">ii", xid, opcode) + body)
        if more:
            return
        leaving, self._leaving = self._leaving, b""
        try:
            self.socket.settimeout(CONNECT_PATIENCE)
            self.socket.sendall(leaving)
        except OSError as error:
            raise Lost(error) from None

    def receive(self, until: float) -> Answer | None:
        """Returns the next response, or None if there is none by the time `until`."""
        data = self._frame(until)
        while data is not None and self.on_event and struct.unpack(">i", data[:4])[0] == raw.EVENT_XID:
            self.on_event(raw.event(data[16:])[1])
            data = self._frame(until)
        if data is None:
            return None
        xid, zxid, error = struct.unpack(">iqi", data[:16])
        if error == SESSION_EXPIRED:
            raise Expired
        if not self.waiting or self.waiting[0][0] != xid:
            raise Lost(f"an answer to request {xid}, and {list(self.waiting)[:1]} is waited for")
        _, note, sent = self.waiting.popleft()
        self.heard = sent / 1e9
        if xid > 0 and zxid > 0:
            if zxid < self.last_zxid and self.went_back:
                self.went_back(self, zxid)
            self.last_zxid = max(zxid, self.last_zxid)
        return Answer(note, sent, zxid, error, data[16:])

    def call(self, opcode: int, body: bytes, patience: float) -> Answer:
        """Sends a request and returns its response. No other request may be pending."""
        self.send(opcode, body)
        answer = self.receive(time.monotonic() + patience)
        if answer is None:
            raise Lost("no answer in time")
        return answer

    def _frame(self, until: float) -> bytes | None:
        while True:
            if len(self._received) >= 4:
                (length,) = struct.unpack(">i", self._received[:4])
                if len(self._received) >= 4 + length:
                    data = bytes(self._received[4 : 4 + length])
                    del self._received[: 4 + length]
                    return data
            left = until - time.monotonic()
            if left <= 0:
                return None
            try:
                self.socket.settimeout(left)
                chunk = self.socket.recv(1 << 16)
            except TimeoutError:
                return None
            except OSError as error:
                raise Lost(error) from None
            if not chunk:
                raise Lost("the server closed the connection")
            self._received += chunk
