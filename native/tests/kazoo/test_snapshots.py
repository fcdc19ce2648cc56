"""Snapshots from memory, and what may happen while one is written, sent or received."""

import os
import pathlib
import shutil

from backups import ADMIN, BackupTest, znodes
from ensemble import PATIENCE, synced, wait_for
from slow_disk import EnsembleWithSwitches

SNAP_COUNT = 400
SIZE = 500_000


def files(server, pattern):
    return sorted((server.folder / "version-2").glob(pattern))


class Snapshots(BackupTest):
    def begin(self, size, count=12, **settings):
        self.ensemble = EnsembleWithSwitches(self._testMethodName, size, snapCount=SNAP_COUNT, **ADMIN, **settings)
        self.addCleanup(self.ensemble.close)
        self.leader = self.ensemble.start().leader()
        self.client = self.ensemble.client(self.leader, timeout=300)
        for number in range(count):
            self.client.create(f"/n{number:03}", os.urandom(SIZE))

    def make_snapshot_due(self):
        for result in [self.client.set_async("/", b"x") for _ in range(SNAP_COUNT)]:
            result.get(timeout=PATIENCE)

    def hold_snapshots(self):
        """Stops each server in the middle of a snapshot, and changes znodes that it has not written yet."""
        for server in self.ensemble.servers.values():
            (server.folder / "snapshot-hung").touch()
        self.make_snapshot_due()
        wait_for(
            "all write a snapshot", lambda: all(files(s, "snapshot.*.tmp") for s in self.ensemble.servers.values())
        )
        self.client.set("/n009", b"changed")
        self.client.delete("/n010")
        self.client.create("/n011/new")

    def restart_and_compare(self, expected):
        for server in self.ensemble.servers.values():
            if server.process:
                server.kill()
            (server.folder / "snapshot-hung").unlink(missing_ok=True)
        for server in self.ensemble.start().servers.values():
            self.assertTrue(znodes(self.ensemble, server) == expected, f"server {server.id} has other znodes")

    def test_a_snapshot_has_the_state_of_its_zxid_while_writes_and_a_backup_go_on(self):
        self.begin(1)
        self.hold_snapshots()
        file = files(self.leader, "snapshot.*.tmp")[0].with_suffix("")
        self.backup(self.leader)
        (self.leader.folder / "snapshot-hung").unlink()
        wait_for("the snapshot is complete", file.exists)

        self.leader.stop()
        moved, replayed = file.rename(self.leader.folder / file.name), self.leader.folder / "replayed"
        self.zebu("backup", replayed, "--from", self.leader.config, "--until-zxid", f"0x{file.suffix[1:]}")
        self.assertEqual(self.zebu("snapshot", "dump", moved), self.zebu("snapshot", "dump", replayed))

    def test_kills_and_a_new_leader_during_snapshots_lose_nothing(self):
        self.begin(3)
        self.hold_snapshots()
        self.leader.kill()
        leader = self.ensemble.leader()
        self.ensemble.client(leader).delete("/n008")
        expected = znodes(self.ensemble, leader)
        self.assertIn("/n011/new", expected)

        (leader.folder / "snapshot-hung").unlink()
        leader.wait_for_log("written in")
        self.restart_and_compare(expected)

    def test_a_snapshot_on_a_full_disk_is_removed_and_repeated(self):
        self.begin(1)
        (self.leader.folder / "snapshot-full").touch()
        self.make_snapshot_due()
        self.leader.wait_for_log("No space left")
        self.client.create("/meanwhile")
        wait_for("the incomplete file is removed", lambda: not files(self.leader, "snapshot.*.tmp"))
        self.assertEqual(self.leader.monitored()["zk_snapshot_pending"], "1")

        (self.leader.folder / "snapshot-full").unlink()
        self.leader.wait_for_log("written in")
        wait_for("no snapshot is pending", lambda: self.leader.monitored()["zk_snapshot_pending"] == "0")
        self.assertLess(int(self.leader.monitored()["zk_last_snapshot_age_seconds"]), PATIENCE)
        self.restart_and_compare(znodes(self.ensemble, self.leader))

    def test_a_snapshot_makes_damaged_files_unnecessary(self):
        self.begin(1)
        files(self.leader, "snapshot.0")[0].write_bytes(b"damaged")
        with files(self.leader, "log.*")[0].open("r+b") as log:
            log.seek(SIZE // 2)
            log.write(b"damaged")
        self.make_snapshot_due()
        self.leader.wait_for_log("written in")
        self.restart_and_compare(znodes(self.ensemble, self.leader))

    def test_a_follower_that_is_killed_during_a_compressed_snap_gets_another(self):
        self.begin(3, **{"snapshot.compression.method": "snappy"})
        away = self.ensemble.followers()[0]
        away.kill()
        shutil.rmtree(away.folder / "version-2")
        (away.folder / "snapshot-hung").touch()
        away.start()
        wait_for("it receives a snapshot", lambda: files(away, "snapshot.received*"))
        self.client.delete("/n010")

        self.restart_and_compare(znodes(self.ensemble, self.leader))
        self.assertEqual(files(away, "snapshot.received*"), [])

    def test_a_returning_follower_never_has_the_data_twice_in_memory(self):
        self.begin(3, count=300, commitLogCount=1, snapshotSizeFactor=-1)
        away = self.ensemble.followers()[0]
        synced(self.ensemble.client(away)).stop()
        usual = away.resident_kib()
        away.kill()
        self.make_snapshot_due()

        self.ensemble.start()
        self.leader.wait_for_log("sending a snapshot")
        self.assertEqual(self.ensemble.client(away).get("/n299"), self.client.get("/n299"))
        status = pathlib.Path(f"/proc/{away.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]), 1.6 * usual)
