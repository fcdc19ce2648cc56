"""Failed multi requests. After applying one, an Apache server sends and logs it with errors in place of the operations,
but with the old bodies. Zebu must be able to read such a transaction. And Apache's servers must be able to apply each multi
that Zebu logs.
"""

import json
import struct
import unittest

from mixed import MixedTest, become, zebu

from ensemble import synced
from raw import RawClient, create_record, string

ROUNDS = 20
CREATE, SET_DATA, MULTI, CREATE2 = 1, 5, 14, 15


def multi_of(*operations):
    parts = [struct.pack(">i?i", opcode, False, -1) + record for opcode, record in operations]
    return b"".join(parts) + struct.pack(">i?i", -1, True, -1)


class Multis(MixedTest):
    def fail_some(self, client, name):
        """Sends multi requests with failing operations, and successful writes between them."""
        client.ensure_path(f"/{name}")
        for number in range(ROUNDS):
            client.create(f"/{name}/{number}", b"stays")
            failing = client.transaction()
            failing.create(f"/{name}/never", b"x" * number, ephemeral=number % 2 == 0)
            failing.set_data(f"/{name}", b"never")
            failing.delete(f"/{name}/{number}")
            failing.check(f"/{name}", 7)
            failing.create(f"/{name}/nor")
            results = [type(result).__name__ for result in failing.commit()]
            before = ["RolledBackError"] * 3
            self.assertEqual(results, before + ["BadVersionError", "RuntimeInconsistency"])

    def readable(self, server):
        """Reads all logs of a server and returns the number of multi transactions."""
        lines = zebu("log", "dump", server.folder, "--json").splitlines()
        return sum(json.loads(line)["type"] == "multi" for line in lines)

    def test_failed_multis_of_an_apache_leader_reach_every_server(self):
        ensemble = self.led_by_the_last("zebu", "apache", "apache")
        ours, leader = ensemble[1], ensemble.leader()
        (follower,) = (server for server in ensemble.followers() if server is not ours)
        client = ensemble.client()
        client.create("/known", b"by all, so that a DIFF can begin behind it")
        ensemble.all_serve()
        self.same_trees()
        snaps = len(ensemble.log_lines("by SNAP"))
        ours.stop()
        self.fail_some(client, "first")
        ours.start()
        ensemble.all_serve()
        self.same_trees()
        self.assertEqual(len(ensemble.log_lines("by SNAP")), snaps, "the server must receive the transactions, not a snapshot")
        follower.stop()
        self.fail_some(client, "second")
        leader.stop()
        self.assertEqual(self.readable(leader), 2 * ROUNDS)
        become(leader, "zebu")
        leader.start()
        follower.start()
        ensemble.all_serve()
        self.same_trees()
        client.stop()
        for server in ensemble.servers.values():
            server.stop()
            self.assertGreaterEqual(self.readable(server), ROUNDS)

    def test_apache_applies_all_of_a_multi_with_create2(self):
        """Before 3.7.2 and 3.8.2, it drops a create2 in a logged multi, and all operations after it."""
        ensemble = self.led_by_the_last("apache", "zebu", "zebu")
        leader = ensemble.leader()
        ensemble.client(leader).create("/app")

        # kazoo sends no create2 in a multi.
        raw = RawClient(leader.client_port, timeout_ms=10_000)
        self.addCleanup(raw.close)
        multi = multi_of(
            (CREATE, create_record("/app/first", 0)),
            (CREATE2, create_record("/app/second", 0)),
            (SET_DATA, string("/app") + string("done") + struct.pack(">i", -1)),
        )
        self.assertEqual(raw.request(1, MULTI, multi), 0)

        def applied(server):
            client = synced(ensemble.client(server))
            return sorted(client.get_children("/app")), client.get("/app")[0]

        for server in ensemble.servers.values():
            self.assertEqual(applied(server), (["first", "second"], b"done"), f"server {server.id}")

        # Apache's server also replays the log that Zebu has written.
        leader.stop()
        become(leader, "apache")
        ensemble.start()
        self.assertEqual(applied(leader), (["first", "second"], b"done"))


if __name__ == "__main__":
    unittest.main()
