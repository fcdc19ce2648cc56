"""Routine work doesn't fill the disk, and a server on a full disk makes room."""

import contextlib
import functools
import os
import threading

from command_line import zebu
from ensemble import PATIENCE, Ensemble, EnsembleTest, synced, wait_for
from kazoo.exceptions import KazooException
from scarcity import is_refusing, mount_disk


def lock_and_release(client, times):
    requests = []
    for _ in range(times):
        requests += [client.create_async("/lock", bytes(1000), ephemeral=True), client.delete_async("/lock")]
    requests[-1].get(timeout=PATIENCE)


class DiskSpace(EnsembleTest):
    def begin(self, size, **settings):
        self.ensemble = Ensemble(self._testMethodName, size=size, **settings)
        self.addCleanup(self.ensemble.close)

    def expect_nothing_set_aside(self):
        self.assertEqual(list(self.ensemble.folder.glob("*/version-2/replaced-by.*")), [])

    def test_a_server_that_was_only_behind_keeps_nothing(self):
        self.begin(3, snapCount=100, commitLogCount=10, snapshotSizeFactor=-1)
        self.ensemble.start()
        for role in ("follower", "leader"):
            away = self.ensemble.leader() if role == "leader" else self.ensemble.followers()[0]
            client = self.ensemble.client(*(server for server in self.ensemble.servers.values() if server is not away))
            lock_and_release(synced(client), 100)
            away.stop()
            self.ensemble.all_serve()
            lock_and_release(synced(client), 100)
            client.stop()

            known = len(away.log.read_text())
            self.ensemble.start()
            away.wait_for_log("replacing all data", known)
        self.expect_nothing_set_aside()

    def test_a_leader_that_is_stopped_under_load_needs_no_truncation(self):
        self.begin(3)
        self.ensemble.start().client().create("/busy")

        def write(client, end):
            while not end.is_set():
                with contextlib.suppress(KazooException):
                    [client.set_async("/busy", bytes(50000)) for _ in range(50)][-1].wait(1)

        for _ in range(3):
            leader, end = self.ensemble.leader(), threading.Event()
            client, before = self.ensemble.client(leader), leader.zxid()
            writer = threading.Thread(target=write, args=(client, end))
            writer.start()
            wait_for("the writes flow", lambda leader=leader, before=before: leader.zxid() > before + 100)
            self.assertEqual(leader.stop(), 0)
            end.set()
            writer.join()
            client.stop()
            self.ensemble.all_serve()
            self.ensemble.start()
        self.expect_nothing_set_aside()

    def test_a_leader_with_an_unacknowledged_write_keeps_only_that(self):
        self.begin(3, snapCount=100, commitLogCount=10, snapshotSizeFactor=-1)
        self.ensemble.start().client().create("/state")
        # With few writes meanwhile its log is truncated, and with many it gets a snapshot.
        for writes in (1, 100):
            leader, followers = self.ensemble.leader(), self.ensemble.followers()
            client = self.ensemble.client(leader)
            client.set("/state", b"acknowledged")
            for follower in followers:
                follower.pause()
            client.set_async("/state", b"dropped%d" % writes)
            wait_for("it is logged", functools.partial(has_logged, leader.config, f"dropped{writes}"))
            for server in [*followers, leader]:
                server.kill()
            client.stop()

            for follower in followers:
                follower.start()
            lock_and_release(self.ensemble.client(*followers), writes)
            self.ensemble.start()
            kept = max(leader.folder.glob("version-2/replaced-by.*"))
            self.assertEqual([file.name[:4] for file in kept.iterdir()], ["log."])
            self.assertTrue(has_logged(kept, f"dropped{writes}"))

    def test_a_new_member_without_a_leader_misses_no_files(self):
        self.begin(3)
        self.ensemble[1].start()
        checkup = wait_for("it answers", lambda: self.ensemble[1].four_letters("hlth"))
        self.assertNotIn("lacks_files", checkup)

    def test_a_server_on_a_full_disk_purges_before_it_writes(self):
        self.begin(1, snapCount=20)
        server, disk = self.ensemble[1], self.ensemble[1].folder / "version-2"
        mount_disk(self, disk, 16)

        client = self.ensemble.start().client()
        client.create("/data")
        wait_for("there are old files", lambda: client.set("/data", bytes(9000)) and len(snapshots(disk)) > 8)
        client.stop()
        server.stop()
        fill(disk)

        self.ensemble.configure(server, {"snapCount": 20, "autopurge.purgeInterval": 1})
        client = self.ensemble.start().client()
        (disk / "other").unlink()
        wait_for("there is room", lambda: not is_refusing(server))
        # The interval is far from over, but the log fills the disk.
        oldest = snapshots(disk)[0]
        wait_for("the server purges again", lambda: client.set("/data", bytes(100_000)) and not oldest.exists())

    def test_the_commands_that_free_a_disk_work_on_a_full_one(self):
        self.begin(1)
        server, disk = self.ensemble[1], self.ensemble[1].folder / "version-2"
        mount_disk(self, disk, 32)
        reset = [["data", "reset", "--new", server.config], ["purge", "--replaced", server.config]]
        for commands in [reset, [["purge", server.config], ["data", "move-log", server.config, server.folder / "log"]]]:
            client = self.ensemble.start().client()
            client.create("/large", bytes(1_000_000))
            client.stop()
            server.stop()
            fill(disk)

            for command in commands:
                done = zebu(*command)
                self.assertEqual(done.returncode, 0, done.stderr)
            self.assertGreater(os.statvfs(disk).f_bavail * os.statvfs(disk).f_bsize, 1_000_000)
            (disk / "other").unlink()

    def test_servers_that_start_on_full_disks_name_them(self):
        self.begin(2)
        servers = list(self.ensemble.servers.values())
        for server in servers:
            mount_disk(self, server.folder / "version-2", 32)
        self.ensemble.start().client().create("/a")
        for server in servers:
            server.stop()
            fill(server.folder / "version-2")

        servers[0].start()
        servers[0].wait_for_log("not serving clients, and a server without room")
        self.assertIn("without a quorum, and short of disk", zebu("status", servers[0].address).stdout)


def fill(disk):
    with open(disk / "other", "wb") as other:
        os.posix_fallocate(other.fileno(), 0, os.statvfs(disk).f_bavail * os.statvfs(disk).f_bsize)


def has_logged(place, text):
    return text in zebu("log", "dump", place).stdout


def snapshots(folder):
    found = [file for file in folder.glob("snapshot.*") if file.suffix != ".tmp"]
    return sorted(found, key=lambda file: int(file.suffix[1:], 16))
