"""Zebu and Apache ZooKeeper 3.9 restore each other's backups."""

import os
import unittest

# First, because it adds the folder of `backups` to the path.
from mixed import Mixed, MixedTest

# isort: split
from backups import ADMIN, BackupTest, post, znodes
from ensemble import wait_for
from test_operator import command

HAS_COMMANDS = not os.environ.get("APACHE_VERSION", "3.8").startswith("3.8")


@unittest.skipUnless(HAS_COMMANDS, "ZooKeeper 3.8 has neither snapshot nor restore")
class Backups(MixedTest, BackupTest):
    def restored(self, kind, file):
        """A new ensemble that `zebu restore` has filled."""
        self.ensemble = Mixed(f"restored-{kind}", [kind] * 3)
        self.addCleanup(self.ensemble.close)
        for server in self.ensemble.servers.values():
            self.zebu("restore", file, server.config)
        return self.ensemble.start()

    def test_apache_restores_a_backup_of_zebu_under_load(self):
        source = self.of("zebu", "zebu", "zebu", **ADMIN)
        file, zxid, expected = self.backup_under_load(source, 1000)
        source.close()

        alone = self.of("apache", **ADMIN)
        wait_for("AdminServer knows the server", lambda: command(alone[1], "ruok")["error"] is None)
        status, answer = post(alone[1], file.read_bytes())
        self.assertEqual((status, answer["last_zxid"]), (200, zxid))
        self.assert_has(alone, expected)
        alone.close()

        for kind in ("apache", "zebu"):
            ensemble = self.restored(kind, file)
            self.assert_has(ensemble, expected)
            self.assertGreater(ensemble.client().set("/deep", b"").mzxid, zxid)
            ensemble.close()

    def test_zebu_restores_a_compressed_backup_of_apache(self):
        source = self.of("zebu", "zebu", "apache", **ADMIN, **{"snapshot.compression.method": "snappy"})
        self.fill(source)
        expected = znodes(source, source[3])
        file, zxid = self.backup(source[3])
        source.close()
        self.assert_has(self.restored("zebu", file), expected)
        alone = self.of("zebu", **ADMIN)
        self.assertEqual(post(alone[1], file.read_bytes())[1]["last_zxid"], zxid)
        self.assert_has(alone, expected)
