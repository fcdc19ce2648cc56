"""One server that is short of disk or memory never stops the others, and returns by itself."""

import os
import signal

from ensemble import PATIENCE, Ensemble, EnsembleTest, synced, wait_for
from scarcity import Filler, fill_disk, is_refusing, mount_disk, peak_kib

AUTOPURGE = {"autopurge.purgeInterval": 1}


class ShortServers(EnsembleTest):
    def begin(self, disks, **settings):
        """One server for each size of a disk in MiB; None for a large disk."""
        self.ensemble = Ensemble(self._testMethodName, size=len(disks), **settings)
        for server, mib in zip(self.ensemble.servers.values(), disks, strict=True):
            if mib:
                mount_disk(self, server.folder / "version-2", mib)
        self.addCleanup(self.ensemble.close)
        return self.ensemble.start()

    def outgrow_and_shrink(self, small, rounds):
        """Writes more than `small` can hold, and deletes it again."""
        large = [server for server in self.ensemble.servers.values() if server is not small]
        filler = Filler(self.ensemble.client(*large), 200_000, 5)
        self.assertFalse(any(filler.write_some() for _ in range(rounds)), "a write was refused")
        small.wait_for_log("stepping aside")
        self.assertTrue(small.alive())

        while len(filler.created) > 3:
            filler.client.delete(filler.created.pop())
        self.ensemble.all_serve()
        self.assertEqual(filler.lost(self.ensemble.client(small)), set())

    def test_a_server_with_a_small_disk_steps_aside_until_the_data_fits(self):
        self.outgrow_and_shrink(self.begin([32, None, None], **AUTOPURGE)[1], rounds=60)

    def test_a_server_with_a_small_disk_does_not_fill_it_with_what_it_has_missed(self):
        # The leader has all that in its memory.
        self.outgrow_and_shrink(self.begin([32, None, None], **AUTOPURGE)[1], rounds=36)

    def test_a_server_with_less_memory_steps_aside_until_the_data_fits(self):
        limits = {"memoryLimitInKb": lambda server: (128 if server.id == 1 else 4096) << 10}
        small = self.begin([None, None, None], forceSync="no", **limits)[1]
        self.outgrow_and_shrink(small, rounds=200)
        self.assertLess(peak_kib(small), 128 << 10)

    def test_a_sync_does_not_take_the_last_room_of_a_server(self):
        ensemble = self.begin([32, None, None], **AUTOPURGE)
        small = ensemble[1]
        for number in range(20):
            ensemble.client(small).create(f"/{number}", bytes(500_000))
        small.stop()
        fill_disk(small, leave=6 << 20)

        # No snapshot fits, the data stays as large, and the leader has these in its memory.
        client = ensemble.client(ensemble.leader())
        for _ in range(24):
            client.set("/0", bytes(500_000))
        small.start()
        small.wait_for_log("stepping aside")

        for number in range(20):
            client.delete(f"/{number}")
        ensemble.all_serve()

    def test_a_short_leader_hands_over_and_follows(self):
        ensemble = self.begin([32, 32, 32])
        leader = ensemble.leader()
        ensemble.client(leader).create("/before")

        fill_disk(leader, leave=512 << 10)
        wait_for("another server leads", lambda: ensemble.leader() is not leader)
        ensemble.client(ensemble.leader()).create("/large", bytes(100_000))

        (leader.folder / "version-2/other").unlink()
        ensemble.all_serve()
        self.assertTrue(synced(ensemble.client(leader)).exists("/large"))

    def test_writes_to_a_full_standalone_server_wait_for_room(self):
        self.write_to_full_disks(1)

    def test_writes_to_a_full_ensemble_wait_for_room(self):
        self.write_to_full_disks(3)

    def write_to_full_disks(self, size):
        ensemble = self.begin([32] * size, syncLimit=100)
        client = ensemble.client()
        for server in ensemble.servers.values():
            fill_disk(server, leave=0)

        requests = [client.create_async("/lock", bytes(3000), ephemeral=True, sequence=True) for _ in range(100)]
        ensemble.leader().wait_for_log("the disk is full")
        for server in ensemble.servers.values():
            (server.folder / "version-2/other").unlink()

        self.assertEqual(len({request.get(timeout=PATIENCE) for request in requests}), 100)
        self.assertTrue(all(server.alive() for server in ensemble.servers.values()))

    def test_a_server_that_waits_for_room_can_be_stopped_and_started(self):
        server = self.begin([32])[1]
        client = self.ensemble.client()
        client.create("/before")
        fill_disk(server, leave=0)
        for _ in range(100):
            client.create_async("/lock", bytes(3000), ephemeral=True, sequence=True)
        server.wait_for_log("the disk is full")

        self.assertEqual(server.stop(), 0)
        (server.folder / "version-2/other").unlink()
        self.assertTrue(self.ensemble.start().client().exists("/before"))

    def test_two_small_disks_limit_the_ensemble(self):
        ensemble = self.begin([32, 32, None], **AUTOPURGE)
        filler = Filler(ensemble.client(ensemble[3]), 200_000, 5)
        filler.fill()
        ensemble[3].wait_for_log("the servers that have room are no quorum")

        filler.delete_most()
        filler.await_room()
        ensemble.all_serve()

    def test_a_follower_that_is_overrun_in_a_pause_stays_up(self):
        ensemble = self.begin([32, None, None], syncLimit=100, **AUTOPURGE)
        small, client, value = ensemble[1], ensemble.client(ensemble[2], ensemble[3]), os.urandom(500_000)
        if ensemble.leader() is small:
            small.stop()
            ensemble.leader()
            ensemble.start()
        synced(client).create("/state")

        small.pause()
        for _ in range(100):
            client.set("/state", value)
        small.process.send_signal(signal.SIGCONT)

        wait_for("it has caught up", lambda: small.mode() and small.zxid() >= client.exists("/state").mzxid)
        self.assertFalse(is_refusing(ensemble.leader()))
