"""A watch event carries the zxid of its transaction, as since ZooKeeper 3.9."""

import struct

import raw
from ensemble import SharedEnsembleTest


class EventZxid(SharedEnsembleTest):
    def test_each_event_has_its_own_transaction(self):
        watcher = raw.RawClient(self.ensemble.followers()[0].client_port, timeout_ms=10_000)
        self.addCleanup(watcher.close)
        self.assertEqual(watcher.request(1, raw.ADD_WATCH, raw.string(self.top) + struct.pack(">i", raw.PERSISTENT)), 0)
        for write in [self.client.set_async(self.top, b"") for _ in range(20)]:
            self.assertEqual(struct.unpack(">iq", watcher.read_frame()[:12]), (raw.EVENT_XID, write.get().mzxid))
