"""A client sends reads and writes without waiting for the responses, and sees them happen in order."""

import random
import struct
import threading

import raw
from ensemble import SharedEnsembleTest

SET_DATA = 5


def get_data(path):
    return raw.GET_DATA, raw.string(path) + b"\0"


def set_data(path, text):
    return SET_DATA, raw.string(path) + raw.string(text) + struct.pack(">i", -1)


def frames(requests):
    return b"".join(raw.frame(struct.pack(">ii", xid, op) + body) for xid, (op, body) in enumerate(requests, 1))


def data_of(frame):
    (length,) = struct.unpack(">i", frame[16:20])
    return frame[20 : 20 + length].decode()


class Pipelining(SharedEnsembleTest):
    def connect(self, server):
        client = raw.RawClient(server.client_port, timeout_ms=20_000)
        self.addCleanup(client.close)
        return client

    def send(self, client, requests):
        """Sends from another thread, because the server stops reading when its responses are not read."""
        sender = threading.Thread(target=client.socket.sendall, args=(frames(requests),))
        sender.start()
        self.addCleanup(sender.join)

    def test_each_read_shows_the_write_before_it(self):
        for server in (self.ensemble.leader(), self.ensemble.followers()[0]):
            draw = random.Random(server.id)
            requests, expected, value = [], [], None
            for number in range(3000):
                is_write = value is None or draw.random() < (0.5 if number < 2000 else 0.05)
                value = str(number) if is_write else value
                requests.append(set_data(self.top, value) if is_write else get_data(self.top))
                expected.append(None if is_write else value)
            client = self.connect(server)
            self.send(client, requests)
            for xid, value in enumerate(expected, 1):
                frame = client.read_frame()
                answered, _, error = struct.unpack(">iqi", frame[:16])
                self.assertEqual((answered, error), (xid, 0))
                if value is not None:
                    self.assertEqual(data_of(frame), value, f"request {xid}")

    def test_a_read_shows_exactly_the_changes_whose_events_came_before_it(self):
        client = self.connect(self.ensemble.followers()[0])
        self.assertEqual(client.request(1, raw.ADD_WATCH, raw.string(self.top) + struct.pack(">i", raw.PERSISTENT)), 0)
        writes = 1000
        pairs = [(set_data(self.top, str(number)), get_data(self.top)) for number in range(1, writes + 1)]
        self.send(client, [request for pair in pairs for request in pair])
        events = 0
        for _ in range(3 * writes):
            frame = client.read_frame()
            (xid,) = struct.unpack(">i", frame[:4])
            if xid == raw.EVENT_XID:
                events += 1
            elif xid % 2 == 0:
                self.assertEqual(data_of(frame), str(events), f"request {xid}")
        self.assertEqual(events, writes)

    def test_many_large_reads_between_two_writes_keep_the_connection(self):
        large = "x" * 1_000_000
        client = self.connect(self.ensemble.leader())
        # After small responses, the server answers the next reads before the client has read the earlier ones.
        for xid in range(1, 100):
            self.assertEqual(client.request(xid, *get_data(self.top)), 0)
        requests = [set_data(self.top, large), *[get_data(self.top)] * 15] * 6 + [set_data(self.top, "")]
        self.send(client, requests)
        for xid, (op, _) in enumerate(requests, 1):
            answered, error, body = client.read_answer()
            self.assertEqual((answered, error, len(body) > len(large)), (xid, 0, op == raw.GET_DATA))
