"""Disks that are slow or hang, in every role."""

import contextlib
import struct
import sys
import time

import raw
from ensemble import PATIENCE, EnsembleTest, synced, wait_for
from slow_disk import EnsembleWithSwitches

SET_DATA = 5
VALUE = bytes(1_000_000)
# Each test offers this many values. A server may keep 64 MiB for its disk, and as much in its queue of packets.
OFFERED = 200
MOST_GROWTH_MIB = 165


class SlowDisks(EnsembleTest):
    def begin(self, **settings):
        # The long limits show that memory is limited by bytes, and not only by a timeout.
        settings = {"syncLimit": 240, "initLimit": 240, "maxSessionTimeout": 300_000, **settings}
        self.ensemble = EnsembleWithSwitches(self._testMethodName, **settings)
        self.addCleanup(self.ensemble.close)
        self.leader = self.ensemble.start().leader()
        self.client = self.ensemble.client(self.leader, timeout=300)
        self.client.create("/a")

    def write(self, count):
        for result in [self.client.set_async("/a", VALUE) for _ in range(count)]:
            result.get(timeout=PATIENCE)

    @contextlib.contextmanager
    def hung(self, *servers):
        before = {server: server.resident_kib() for server in servers}
        for server in servers:
            (server.folder / "hung").touch()
        yield
        for server in servers:
            grown = (server.resident_kib() - before[server]) >> 10
            print(f"\nserver {server.id} has grown by {grown} MiB", file=sys.stderr)
            self.assertLess(grown, MOST_GROWTH_MIB)
            (server.folder / "hung").unlink()

    def assert_caught_up(self, server):
        self.assertEqual(synced(self.ensemble.client(server)).exists("/a"), self.client.exists("/a"))

    def test_slow_disks_acknowledge_while_more_is_waiting(self):
        self.begin()
        for server in self.ensemble.servers.values():
            (server.folder / "slow").touch()
        results = [self.client.set_async("/a", VALUE) for _ in range(14)]
        results[3].get(timeout=PATIENCE)
        self.assertGreater(self.leader.unsynced_mib(), 0)

    def test_learners_with_hung_disks_stop_receiving(self):
        self.begin(size=4, observers=1)
        learners = [self.ensemble.followers()[0], self.ensemble[4]]
        with self.hung(*learners):
            self.write(OFFERED)
        for server in learners:
            self.assert_caught_up(server)

    def test_a_disk_that_hangs_during_a_sync_stops_the_transfer(self):
        self.begin(syncLimit=10)
        follower = self.ensemble.followers()[0]
        self.assert_caught_up(follower)
        before = follower.resident_kib()
        follower.stop()
        self.write(OFFERED)

        (follower.folder / "hung").touch()
        follower.start()
        follower.wait_for_log("the disk has completed no write")
        grown = (follower.resident_kib() - before) >> 10
        print(f"\nserver {follower.id} has grown by {grown} MiB", file=sys.stderr)
        self.assertLess(grown, MOST_GROWTH_MIB)

        (follower.folder / "hung").unlink()
        self.assert_caught_up(follower)

    def check_clients_that_leave_their_writes_behind(self, via):
        clients = [raw.RawClient(via.client_port, timeout_ms=300_000) for _ in range(OFFERED)]
        request = raw.string("/a") + raw.frame(VALUE) + struct.pack(">i", -1)
        with self.hung(self.leader):
            for client in clients:
                client.socket.settimeout(1 if self.leader.unsynced_mib() < 64 else 0.02)
                with contextlib.closing(client), contextlib.suppress(TimeoutError):
                    client.send(1, SET_DATA, request)
                if client is clients[0]:
                    # For this long, a leader takes its disk for slow and not for hung.
                    time.sleep(1)
            wait_for("the backlog is full", lambda: self.leader.unsynced_mib() >= 64)
            self.assertTrue(self.client.exists("/a"))
        self.write(1)

    def test_a_standalone_server_with_a_hung_disk_only_reads(self):
        self.begin(size=1)
        self.check_clients_that_leave_their_writes_behind(self.leader)

    def test_a_leader_with_a_hung_disk_stops_taking_forwarded_writes(self):
        self.begin()
        self.check_clients_that_leave_their_writes_behind(self.ensemble.followers()[0])
