"""Reads that a server answers in steps have the same results as short ones."""

import contextlib
import struct

import callers
from callers import Session, create, multi, set_data
from ensemble import Ensemble, EnsembleTest
from raw import CHANGED, CREATED, DELETED, event, string, strings

COUNT = 1000
PATHS = [f"/a/{n:04}" for n in range(COUNT)]


def events_in(frames):
    return [event(reply[16:]) for reply in frames[:-1]]


class LongReads(EnsembleTest):
    def setUp(self):
        self.ensemble = Ensemble("long-reads", size=1, **callers.SETTINGS)
        self.addCleanup(self.ensemble.close)
        server = self.ensemble.start()[1]
        self.writer, self.reader = (self.enterContext(contextlib.closing(Session(server))) for _ in range(2))
        self.zxid = self.writer.do(create("/a"), multi(map(create, PATHS)))[-1][4:12]

    def test_each_watch_of_a_long_list_fires_once(self):
        missed, later = PATHS[::2], PATHS[1::2]
        self.writer.do(multi(map(set_data, missed)))

        lists = strings(*PATHS) + strings("/a", "/new") + strings("/gone") + strings() + strings("/tree")
        frames = self.reader.do(("setWatches2", self.zxid + lists))
        self.assertEqual(events_in(frames), [(CHANGED, p) for p in missed] + [(CREATED, "/a"), (DELETED, "/gone")])

        new = ["/new", "/tree", "/tree/below"]
        self.writer.do(multi(map(set_data, PATHS)), *map(create, new))
        expected = [(CHANGED, path) for path in later] + [(CREATED, path) for path in new]
        self.assertEqual(events_in(self.reader.do(("ping", b""))), expected)

    def test_a_count_stands_between_the_writes_of_its_client(self):
        count = ("getAllChildrenNumber", string("/a"))
        replies = self.reader.do(count, create("/a/one"), count, create("/a/one/two"), count)
        self.assertEqual([struct.unpack(">i", reply[16:])[0] for reply in replies[::2]], [COUNT, COUNT + 1, COUNT + 2])
