"""Connections move between the owner thread and the client threads, and their clients notice nothing."""

import struct
import threading

import raw
from ensemble import OwnEnsembleTest, wait_for
from test_pipelining import data_of, frames, get_data, set_data

GET_CHILDREN = 8
CLOSE_SESSION = -11
INLINE_MAX = 64
RETURN_AFTER = 1024


def get_children(path):
    return GET_CHILDREN, raw.string(path) + b"\0"


class InlineCase:
    def setUp(self):
        super().setUp()
        self.server = self.ensemble.followers()[0]

    def connect(self):
        client = raw.RawClient(self.server.client_port, timeout_ms=120_000)
        self.addCleanup(client.close)
        return client

    def metric(self, name):
        return int(self.server.monitored()[f"zk_{name}"])

    def expect_inline(self, count):
        wait_for(f"{count} inline connections", lambda: self.metric("inline_connections") == count)


class InlineTest(InlineCase, OwnEnsembleTest):
    settings = {"inlineConnections": "true", "busyPoll": "false", "maxSessionTimeout": 120_000}

    def test_a_connection_leaves_the_owner_thread_for_a_heavy_request(self):
        for request in [get_children("/"), set_data("/", "x" * 20_000)]:
            client = self.connect()
            self.expect_inline(1)
            self.assertEqual(client.request(1, *request), 0)
            self.assertEqual(self.metric("inline_connections"), 0)

    def test_more_connections_than_slots_are_served_and_release_their_slots(self):
        clients = [self.connect() for _ in range(INLINE_MAX + 10)]
        for number, client in enumerate(clients):
            self.assertEqual(client.create(1, f"/{number}"), 0)
            client.close()
        self.expect_inline(0)

    def test_requests_keep_their_order_while_the_connection_moves(self):
        client = self.connect()
        self.assertEqual(client.create(1, "/n"), 0)
        requests = []
        for number in range(4 * RETURN_AFTER):
            requests += [set_data("/n", str(number)), get_data("/n")]
            if number % RETURN_AFTER == 0:
                requests.append(get_children("/"))
        sender = threading.Thread(target=client.socket.sendall, args=(frames(requests),))
        sender.start()
        self.addCleanup(sender.join)
        values = []
        for xid, (op, _) in enumerate(requests, 1):
            frame = client.read_frame()
            got, _, error = struct.unpack(">iqi", frame[:16])
            self.assertEqual((got, error), (xid, 0))
            if op == raw.GET_DATA:
                values.append(int(data_of(frame)))
        self.assertEqual(values, list(range(4 * RETURN_AFTER)))

    def test_short_sessions_and_four_letter_words_in_quick_succession(self):
        for _ in range(300):
            client = self.connect()
            self.assertEqual(self.server.four_letters("ruok"), "imok")
            self.assertEqual(client.request(1, CLOSE_SESSION), 0)
            client.close()
        self.expect_inline(0)
        wait_for("only mntr is connected", lambda: self.metric("num_alive_connections") == 1)


class TurnedOffTest(InlineCase, OwnEnsembleTest):
    settings = {"inlineConnections": "false"}

    def test_no_connection_is_inline(self):
        self.assertEqual(self.connect().create(1, "/n"), 0)
        self.assertEqual(self.metric("inline_connections"), 0)
