"""Over TLS, clients that poll the socket before each packet get every packet at once."""

import json
import os
import socket
import struct
import subprocess

import raw
from certificates import Authority
from ensemble import PATIENCE, Ensemble, EnsembleTest
from secured import connect, context, equip

EXISTS, SET_DATA, GET_DATA = 3, 5, 4


class Records(EnsembleTest):
    def setUp(self):
        self.ensemble = Ensemble("tls-records", size=1)
        self.addCleanup(self.ensemble.close)
        server, authority = self.ensemble[1], Authority(self.ensemble.folder)
        equip(server, authority)
        stores = {"ssl.keyStore.location": server.folder / "key.pem", "ssl.trustStore.location": authority.path}
        self.ensemble.configure(server, stores | {"client.portUnification": "true", "ssl.clientAuth": "none"})
        self.client = self.ensemble.start().client()

        self.link = connect(server.client_port, context(authority, None))
        self.addCleanup(self.link.close)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.link.settimeout(PATIENCE)
        self.link.sendall(raw.frame(raw.connect_request(10000)))
        self.packet()

    def exactly(self, count):
        data = b""
        while len(data) < count:
            data += self.link.recv(count - len(data)) or self.fail("the server has closed the connection")
        return data

    def packet(self):
        body = self.exactly(int.from_bytes(self.exactly(4)))
        self.assertEqual(self.link.pending(), 0, "the record has a part of the next packet")
        return body

    def send(self, *requests):
        self.link.sendall(b"".join(raw.frame(struct.pack(">ii", 1, op) + body) for op, body in requests))

    def test_an_event_and_a_reply_have_a_record_each(self):
        self.client.create("/a")
        write = SET_DATA, raw.string("/a") + raw.string("x") + struct.pack(">i", -1)
        for _ in range(10):
            self.send((EXISTS, raw.string("/a") + b"\1"), write, write)
            self.assertEqual([struct.unpack(">i", self.packet()[:4])[0] for _ in range(4)], [1, -1, 1, 1])

    def test_pipelined_replies_of_any_size_end_with_their_record(self):
        sizes = [0, 100, 16384 - 92, 16384, 70000, 1000000]
        for size in sizes:
            self.client.create(f"/{size}", bytes(size))
        self.send(*[(GET_DATA, raw.string(f"/{size}") + b"\0") for size in sizes * 10])
        self.assertEqual([len(self.packet()) - 88 for _ in sizes * 10], sizes * 10)

    def bench(self, *arguments, ca=None):
        where = ["-s", self.ensemble[1].address, "--ca", ca or self.ensemble[1].folder / "trust.pem", "--json", "-"]
        return subprocess.run([os.environ["ZEBU"], "bench", *arguments, *where], capture_output=True, text=True)

    def test_the_benchmark_works_over_tls(self):
        brief = ["--duration", "1", "--connections", "2"]
        large = ["mix", "--warm-up", "0", "--size", "900000", "--znodes", "3", *brief]
        for arguments in (large, ["sessions", *brief], ["watch", "--watchers", "5", "--changes", "3"]):
            done = self.bench(*arguments)
            self.assertEqual(done.returncode, 0, done.stderr)
            [result] = json.loads(done.stdout)["targets"][0]["rounds"]
            self.assertTrue(result["operations"] > 0 and not result["errors"], result)

        self.assertEqual(self.bench("--cert", self.ensemble[1].folder / "key.pem", "sessions", *brief).returncode, 0)
        refused = self.bench("mix", ca=Authority(self.ensemble.folder, "Stranger").path)
        self.assertIn("is not signed by an authority in the trust store", refused.stderr)

    def test_tls_at_a_plain_port_is_named_on_both_sides(self):
        server = self.ensemble[1]
        server.stop()
        self.ensemble.configure(server)
        self.ensemble.start()
        command = [os.environ["ZEBU"], "status", server.address, "--ca", server.folder / "trust.pem"]
        self.assertIn("is this a TLS port?", subprocess.run(command, capture_output=True, text=True).stdout)
        server.wait_for_log("the client uses TLS, but this port does not")
