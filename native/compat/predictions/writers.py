"""Clients on real sockets that follow the rules of the simulated load in `core/sim/src/sim/load/clients.rs`."""

import asyncio
import contextlib
import itertools
import random
import struct
import time

import raw

SET_DATA, NODE_EXISTS = 5, -110
PATH = "/zebu-load"
MOST_PENDING = 100


class Client:
    """One session. It tries the servers in their order, and opens a new session if its own has expired."""

    def __init__(self, source: str, servers: list[tuple[str, int]], session_ms: int) -> None:
        self.pending = 0
        # The times at which writes were confirmed.
        self.confirmed: list[float] = []
        # It is set while a server serves this client.
        self.stream: asyncio.StreamWriter | None = None
        self._source, self._servers, self._timeout = source, servers, session_ms / 1000
        self._session, self._password, self._zxid = 0, bytes(16), 0
        self._xids = itertools.count(1)
        self._last_sent = 0.0

    def write(self) -> None:
        self.pending += 1
        if self.confirmed:
            self._send(next(self._xids), SET_DATA, raw.string(PATH) + raw.string("1") + struct.pack(">i", -1))
        else:
            self._send(next(self._xids), raw.CREATE, raw.create_record(PATH, 0))

    def ping_if_due(self) -> None:
        if self.stream and time.monotonic() > self._last_sent + self._timeout / 3:
            self._send(raw.PING_XID, raw.PING, b"")

    async def run(self) -> None:
        for server in itertools.cycle(self._servers):
            # A connection that fails or times out is what the faults are meant to cause.
            with contextlib.suppress(OSError, EOFError):
                while True:
                    await self._use_until_expired(server)
            self.stream, self.pending = None, 0
            await asyncio.sleep(random.random())

    async def _use_until_expired(self, server: tuple[str, int]) -> None:
        async with asyncio.timeout(self._timeout / len(self._servers)):
            reader, writer = await asyncio.open_connection(*server, local_addr=(self._source, 0))

        with contextlib.closing(writer):
            request = raw.connect_request(round(self._timeout * 1000), self._session, self._password, self._zxid)
            writer.write(raw.frame(request))
            _, granted_ms, self._session, _, self._password = struct.unpack_from(">iiqi16s", await self._read(reader))
            if granted_ms == 0:
                return

            self.stream, self._last_sent = writer, time.monotonic()
            while True:
                self._on_response(*struct.unpack_from(">iqi", await self._read(reader)))

    def _on_response(self, xid: int, zxid: int, error: int) -> None:
        if xid > 0:
            self.pending -= 1
            self._zxid = max(self._zxid, zxid)
            if error in (0, NODE_EXISTS):
                self.confirmed.append(time.monotonic())

    async def _read(self, reader: asyncio.StreamReader) -> bytes:
        async with asyncio.timeout(self._timeout * 2 / 3):
            return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))

    def _send(self, xid: int, opcode: int, body: bytes) -> None:
        assert self.stream, "the client is not connected"
        self.stream.write(raw.frame(struct.pack(">ii", xid, opcode) + body))
        self._last_sent = time.monotonic()


async def write_steadily(clients: list[Client], interval: float) -> None:
    """Gives each write to the next connected client that has the fewest pending ones."""
    turn = 0
    while True:
        await asyncio.sleep(interval - time.monotonic() % interval)
        ready = [one for one in clients[turn:] + clients[:turn] if one.stream and one.pending < MOST_PENDING]
        if ready:
            chosen = min(ready, key=lambda one: one.pending)
            chosen.write()
            turn = clients.index(chosen) + 1

        for client in clients:
            client.ping_if_due()
