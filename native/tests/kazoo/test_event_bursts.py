"""Clients that read get every event of a burst. Those that don't read can't take more memory than the limit."""

import struct

import raw
from ensemble import OwnEnsembleTest
from test_pipelining import set_data

TIMEOUT_MS = 600_000


class EventBursts(OwnEnsembleTest):
    settings = {"size": 1, "clientMemoryLimitInKb": 100 << 10, "maxSessionTimeout": TIMEOUT_MS, "forceSync": "no"}

    def connect(self, watched=None):
        client = raw.RawClient(self.ensemble[1].client_port, timeout_ms=TIMEOUT_MS, receive_buffer=1 << 18)
        self.addCleanup(client.close)
        if watched:
            watch = raw.string(watched) + struct.pack(">i", raw.RECURSIVE)
            self.assertEqual(client.request(1, raw.ADD_WATCH, watch), 0)
        return client

    def test_all_watchers_get_a_burst_that_fits_into_the_limit_only_once(self):
        owner = self.connect()
        paths = [f"/{number:04}" + "x" * (number % 4 == 0) * 200_000 for number in range(800)]
        for path in paths:
            self.assertEqual(owner.create(1, path, raw.EPHEMERAL), 0)
        watchers, of_one = [self.connect("/") for _ in range(5)], self.connect(paths[2])

        self.assertEqual(owner.request(2, raw.CLOSE), 0)
        for watcher, expected in [(of_one, [paths[2]]), *((watcher, paths) for watcher in watchers)]:
            self.assertTrue(sorted(watcher.read_events(len(expected))) == [(raw.DELETED, path) for path in expected])
            self.assertEqual(watcher.request(raw.PING_XID, raw.PING), 0)

    def test_only_watchers_that_do_not_read_are_disconnected(self):
        writer, path = self.connect(), "/" + "x" * 500_000
        self.assertEqual(writer.create(1, path), 0)
        reader, *stalled = [self.connect("/") for _ in range(10)]

        for _ in range(220):
            self.assertEqual(writer.request(2, *set_data(path, "")), 0)
            self.assertTrue(reader.read_events(1) == [(raw.CHANGED, path)])
        self.ensemble[1].wait_for_log("(clientMemoryLimitInKb)")
        self.assertTrue(all(raw.is_closed(watcher.socket) for watcher in stalled))
