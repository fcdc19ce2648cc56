"""A server that starts with counters near their limit."""

import struct
import zlib

from ensemble import Ensemble, EnsembleTest
from kazoo.exceptions import BadArgumentsError
from raw import string

LIMIT = 2**31 - 1


def znode(path, version=0, cversion=0):
    return string(path) + string("") + struct.pack(">qqqqqiiiqq", -1, 1, 1, 1, 1, version, cversion, 0, 0, 1)


def snapshot(*znodes):
    body = b"ZKSN" + struct.pack(">iqii", 2, -1, 0, 0) + znode("") + b"".join(znodes) + string("/")
    return body + struct.pack(">q", zlib.adler32(body)) + string("/")


def log(zxids):
    """A session for each zxid, as Apache's server writes them."""
    sessions = [struct.pack(">qiqqii", zxid, 0, zxid, 1000, -10, 30000) for zxid in zxids]
    records = [struct.pack(">qi", zlib.adler32(session), len(session)) + session + b"B" for session in sessions]
    return b"ZKLG" + struct.pack(">iq", 2, 0) + b"".join(records)


class Counters(EnsembleTest):
    def test_the_log_of_a_standalone_server_may_pass_32_bits(self):
        for last in (2**32 - 1, 2**32, 2**32 + 2):
            self.ensemble = Ensemble("zxids", size=1)
            self.addCleanup(self.ensemble.close)
            server = self.ensemble[1]
            (server.folder / "version-2").mkdir()
            (server.folder / "version-2/snapshot.fffffffc").write_bytes(snapshot())
            (server.folder / "version-2/log.fffffffd").write_bytes(log(range(0xFFFFFFFD, last + 1)))
            self.ensemble.start().client().create("/after")

            server.kill()
            self.assertGreater(self.ensemble.start().client().exists("/after").czxid, last)

    def test_a_server_warns_then_refuses_and_the_remedy_works(self):
        self.ensemble = Ensemble("counters", size=1)
        self.addCleanup(self.ensemble.close)
        server = self.ensemble[1]
        (server.folder / "version-2").mkdir()
        content = snapshot(znode("/data", version=10**9), znode("/lock", cversion=LIMIT - 1))
        (server.folder / "version-2/snapshot.1").write_bytes(content)
        client = self.ensemble.start().client()

        def metrics():
            return [int(server.monitored()[name]) for name in ("zk_znode_counters_high", "zk_znode_counter_max")]

        server.wait_for_log('"/data": its data version counter is 1000000000')
        self.assertEqual(metrics(), [2, LIMIT - 1])

        self.assertEqual(client.create("/lock/a", sequence=True), f"/lock/a{LIMIT - 1}")
        for _ in range(3):
            with self.assertRaises(BadArgumentsError):
                client.create("/lock/b", sequence=True)
        self.assertEqual(len(self.ensemble.log_lines('"/lock": refusing')), 1)
        self.assertEqual(client.create("/lock/plain"), "/lock/plain")

        client.delete("/lock", recursive=True)
        self.assertEqual(client.create("/lock/a", sequence=True, makepath=True), "/lock/a0000000000")
        self.assertEqual(metrics(), [1, 0])
