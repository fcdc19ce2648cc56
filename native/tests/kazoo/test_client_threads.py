"""Clients see the same behaviour with one and with eight client threads."""

import struct
from concurrent.futures import ThreadPoolExecutor

import raw
from ensemble import OwnEnsembleTest, synced, wait_for
from test_pipelining import data_of, frames, get_data, set_data

GET_CHILDREN = 8
CLIENTS = 12
WRITES = 150


class MixedWork:
    def connect(self, server):
        client = raw.RawClient(server.client_port, timeout_ms=120_000)
        self.addCleanup(client.close)
        return client

    def write_read_and_watch(self, server, path):
        """Responses keep their order, and each read shows exactly the changes whose events came before it."""
        client = self.connect(server)
        self.assertEqual(client.create(1, path, raw.EPHEMERAL), 0)
        self.assertEqual(client.request(2, raw.ADD_WATCH, raw.string(path) + struct.pack(">i", raw.PERSISTENT)), 0)

        requests = []
        for number in range(1, WRITES + 1):
            requests += [set_data(path, str(number)), get_data(path)]
            if number % 50 == 0:
                requests.append((GET_CHILDREN, raw.string("/") + b"\0"))
        client.socket.sendall(frames(requests))

        events = 0
        for xid, (op, _) in enumerate(requests, 1):
            while (frame := client.read_frame()).startswith(struct.pack(">i", raw.EVENT_XID)):
                events += 1
            self.assertEqual(struct.unpack(">i8xi", frame[:16]), (xid, 0))
            if op == raw.GET_DATA:
                self.assertEqual(data_of(frame), str(events))
        self.assertEqual(events, WRITES)

        client.send(len(requests) + 1, raw.CLOSE)
        self.assertTrue(raw.is_closed(client.socket))

    def open_short_sessions(self, server):
        for _ in range(30):
            client = self.connect(server)
            self.assertEqual(server.four_letters("ruok"), "imok")
            self.assertEqual(client.request(1, raw.CLOSE), 0)
            client.close()

    def work(self, servers):
        with ThreadPoolExecutor(CLIENTS + len(servers)) as pool:
            jobs = [pool.submit(self.open_short_sessions, server) for server in servers]
            jobs += [pool.submit(self.write_read_and_watch, servers[n % len(servers)], f"/{n}") for n in range(CLIENTS)]
            for job in jobs:
                job.result()

    def test_order_watches_and_sessions_hold_before_and_after_the_leader_is_killed(self):
        leader, followers = self.ensemble.leader(), self.ensemble.followers()
        leader.wait_for_log(f"clientThreads {self.settings['clientThreads']},")
        survivor = self.ensemble.client(leader, *followers, timeout=120)
        survivor.create("/survivor", ephemeral=True)
        self.work([leader, *followers])

        leader.kill()
        self.ensemble.leader()
        self.work(followers)
        self.assertCountEqual(synced(survivor).get_children("/"), ["survivor", "zookeeper"])

        survivor.stop()
        wait_for(
            "only mntr is connected",
            lambda: all(server.monitored().get("zk_num_alive_connections") == "1" for server in followers),
        )


class OneThread(MixedWork, OwnEnsembleTest):
    settings = {"clientThreads": 1, "maxSessionTimeout": 120_000}


class EightThreads(MixedWork, OwnEnsembleTest):
    settings = {"clientThreads": 8, "maxSessionTimeout": 120_000}
