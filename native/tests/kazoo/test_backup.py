"""`zebu backup`, `zebu restore`, and AdminServer's `snapshot` and `restore`."""

import gzip
import os
import shutil
import signal
import subprocess
from datetime import UTC, datetime, timedelta

from backups import ADMIN, BackupTest, admin_port, post, znodes
from command_line import zebu_result
from ensemble import PATIENCE, Ensemble, free_ports, wait_for
from test_operator import ask_http
from trees import CONFIG

OVERWRITE = {"admin.restore.enabled": "true"}


class Backups(BackupTest):
    def new(self, size=3, **settings):
        self.ensemble = Ensemble(self._testMethodName, size=size, **{**ADMIN, **settings})
        self.addCleanup(self.ensemble.close)
        return self.ensemble

    def small_backup(self, path="/saved"):
        source = self.new(1).start()
        source.client().create(path, b"in the backup")
        return self.backup(source[1])[0], znodes(source, source[1])

    def restore_on_leader(self, ensemble, file, query=""):
        def restored():
            status, answer = post(ensemble.all_serve(), file.read_bytes(), query)
            # On a busy machine, another server can win the election.
            self.assertTrue(status == 200 or "try again" in answer["error"] or "the leader" in answer["error"], answer)
            return answer.get("last_zxid")

        return wait_for("the backup is restored", restored)

    def restart(self, ensemble):
        for server in ensemble.servers.values():
            server.kill()
        ensemble.start()

    def test_a_backup_under_load_is_restored_in_both_ways(self):
        source = self.new(reconfigEnabled="true", snapCount=100).start()
        file, zxid, expected = self.backup_under_load(source, 300)
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        source.close()

        stopped = self.new(reconfigEnabled="true", dataLogDir=lambda server: server.folder / "log")
        for server in stopped.servers.values():
            self.zebu("restore", file, server.config)
        self.assert_has(stopped.start(), expected)

        # The backup has protected znodes, and the requests have no login.
        running = self.new(4, observers=1, reconfigEnabled="true", **OVERWRITE, **{"admin.checkEveryAcl": "false"})
        running.start()
        self.assertEqual(self.restore_on_leader(running, file), zxid)
        running.all_serve()
        self.assertEqual(post(running[4], file.read_bytes())[0], 200, "it has this backup already")
        self.restart(running)
        self.assert_has(running, expected)

        for ensemble in (stopped, running):
            client = ensemble.client()
            self.assertGreater(client.set("/deep", b"").mzxid >> 32, (zxid >> 32) + 1000)
            members = client.get(CONFIG)[0].decode()
            self.assertIn(f":{ensemble[1].quorum_port}:", members)
            self.assertNotIn(f":{source[1].quorum_port}:", members)

    def test_ttl_nodes_survive_servers_that_have_them_switched_off(self):
        source = self.new(1, extendedTypesEnabled="true").start()
        for path in ("/ttl", "/parent"):
            self.zebu("cli", "-s", source[1].address, "create", "-t", 90_000_000, path)
        source.client().create("/parent/child")
        file = self.backup(source[1])[0]
        source.close()

        stopped = self.new(1)
        self.zebu("restore", file, stopped[1].config)
        running = self.new().start()
        self.restore_on_leader(running, file)

        for ensemble in (stopped.start(), running):
            ensemble.all_serve()
            for server in ensemble.servers.values():
                server.wait_for_log("Set extendedTypesEnabled=true")
                server.config.write_text(server.config.read_text() + "extendedTypesEnabled=true\n")
            self.restart(ensemble)

            client = ensemble.client()
            client.create("/ttl/child")
            self.assertEqual(client.get_children("/parent"), ["child"])

    def test_existing_data_is_only_replaced_on_request(self):
        file, expected = self.small_backup()
        ensemble = self.new(**OVERWRITE).start()
        ensemble.client().create("/acknowledged")
        leader, absent = ensemble.leader(), ensemble.followers()[0]
        before = znodes(ensemble, leader)
        for server, query, reason in ((leader, "", "would delete"), (absent, "?overwrite=true", "to the leader")):
            status, answer = post(server, file.read_bytes(), query)
            self.assertEqual(status, 409)
            self.assertIn(reason, answer["error"])
        self.assertIn("stop all servers", self.zebu("restore", file, absent.config, code=1))
        self.assert_has(ensemble, before)

        absent.kill()
        wait_for("the leader notices it", lambda: leader.monitored()["zk_synced_followers"] == "1")
        self.assertIn("is not in sync", post(leader, file.read_bytes(), "?overwrite=true")[1]["error"])
        self.restore_on_leader(ensemble.start(), file, "?overwrite=true")
        self.assertTrue(list(ensemble.folder.glob("*/version-2/replaced-by.*/log.*")))
        self.assert_has(ensemble, expected)

    def test_one_restored_member_does_not_replace_the_data_of_the_others(self):
        file, _ = self.small_backup()
        ensemble = self.new().start()
        ensemble.client().create("/acknowledged")
        before = znodes(ensemble, ensemble[1])
        self.assert_has(ensemble, before)
        for server in ensemble.servers.values():
            server.stop()
        self.assertIn("is not empty", self.zebu("restore", file, ensemble[3].config, code=1))
        shutil.rmtree(ensemble[3].folder / "version-2")
        self.zebu("restore", file, ensemble[3].config)
        for server in ensemble.servers.values():
            server.start()
        ensemble[3].wait_for_log("belongs to another ensemble")
        ensemble[3].stop()
        shutil.rmtree(ensemble[3].folder / "version-2")
        self.assert_has(ensemble.start(), before)

    def test_members_with_different_backups_of_one_zxid_end_with_the_same_data(self):
        (one, first), (other, second) = self.small_backup("/one"), self.small_backup("/other")
        ensemble = self.new()
        for server, file in zip(ensemble.servers.values(), (one, other, one), strict=True):
            self.zebu("restore", file, server.config)
        # A server with another backup may stay out if it comes after the election.
        ensemble[1].start()
        ensemble[2].start()
        ensemble.all_serve()
        chosen = znodes(ensemble.start(), ensemble[1])
        self.assertIn(chosen, (first, second))
        self.assert_has(ensemble, chosen)

    def test_a_standalone_server_refuses_bad_backups_and_takes_a_good_one(self):
        file, expected = self.small_backup()
        good = file.read_bytes()
        stopped, running = self.new(1), self.new(1).start()
        for bad in (b"", b"{}", good[:100], good[:-1], good.replace(b"in the", b"In the")):
            file.write_bytes(bad)
            self.assertEqual(post(running[1], bad)[0], 400)
            self.assertIn("not a usable backup", self.zebu("restore", file, stopped[1].config, code=1))
        self.assertEqual(post(running[1], gzip.compress(bytes(17 << 20)))[0], 413)
        self.assertEqual(list(running.folder.rglob("*.tmp")), [])
        self.assertEqual(ask_http(running[1].admin_port, "/commands/restore", "POST", body=good)[0], 401)
        file.write_bytes(gzip.compress(good))
        self.zebu("restore", file, stopped[1].config)
        self.restore_on_leader(running, file)
        self.assertEqual(post(running[1], good, "?overwrite=true")[0], 409, "zoo.cfg doesn't allow it")
        self.assertEqual(post(running[1], b"{}")[0], 409, "a server with data doesn't read the body")
        for ensemble in (stopped.start(), running):
            self.assert_has(ensemble, expected)
            self.restart(ensemble)
            self.assert_has(ensemble, expected)

    def test_commands_are_limited_and_can_be_disabled(self):
        file, _ = self.small_backup()
        server = self.new(1, **{"admin.rateLimiterIntervalInMS": 3_600_000}).start()[1]
        self.assertEqual([post(server, file.read_bytes())[0] for _ in range(2)], [200, 429])
        made, _ = self.backup(server)
        content, address = made.read_bytes(), f"127.0.0.1:{server.admin_port}"
        self.assertIn("exists", self.zebu("backup", made, "-s", address, code=1))
        self.assertIn("next snapshot is allowed", self.zebu("backup", made, "-s", address, "--overwrite", code=1))
        self.assertEqual((made.read_bytes(), list(server.folder.glob("*.tmp"))), (content, []))
        for name in ("snapshot_rate_limited_count", "restore_rate_limited_count", "cnt_restore_time"):
            self.assertEqual(server.monitored()[f"zk_{name}"], "1")
        disabled = self.new(1, **{"admin.restore.enabled": "false"}).start()[1]
        self.assertEqual(post(disabled, content)[0], 503)

    def test_a_backup_authenticates_and_tries_the_next_server(self):
        server = self.new(1).start()[1]
        self.zebu("cli", "-s", server.address, "--auth", "digest:root:a b", "setAcl", "/", "auth::cdrwa")
        ports = (*free_ports(1), server.client_port, admin_port(server))
        backup = ("backup", server.folder / "backup", "-s", ",".join(f"127.0.0.1:{port}" for port in ports))
        self.assertRegex(self.zebu(*backup, code=1), "can't connect.*\n.*this is a client port.*\n.*access denied")
        (server.folder / "auth").write_text("digest:root:a b\n")
        self.assertIn("digest matches", self.zebu(*backup, "--auth-file", server.folder / "auth"))

    def test_an_interrupted_backup_leaves_no_file(self):
        server = self.new(1).start()[1]
        command = [os.environ["ZEBU"], "backup", server.folder / "backup", "-s", f"127.0.0.1:{admin_port(server)}"]
        server.pause()

        for stop in signal.SIGINT, signal.SIGTERM:
            with subprocess.Popen(command) as backup:
                wait_for("it has begun", lambda: list(server.folder.glob("backup.*.tmp")))
                backup.send_signal(stop)
                self.assertEqual(backup.wait(PATIENCE), 128 + stop)
            self.assertEqual(list(server.folder.glob("backup*")), [])

    def test_an_interrupted_restore_can_be_repeated(self):
        file, expected = self.small_backup()
        for settings in ({}, {"dataLogDir": lambda server: server.folder / "log"}):
            target = self.new(1, **settings)
            self.zebu("restore", file, target[1].config)
            # The last step of a restore gives the snapshot its name.
            (snapshot,) = target[1].folder.glob("version-2/snapshot.*")
            snapshot.rename(f"{snapshot}.tmp")

            self.zebu("restore", file, target[1].config)
            self.assertEqual(list(target[1].folder.glob("version-2/*.tmp")), [])
            self.assert_has(target.start(), expected)

    def test_a_snapshot_without_streaming_is_written_on_the_server(self):
        server = self.new(1).start()[1]
        written = self.ensemble.client().set("/", b"x").mzxid
        for _ in range(2):
            path = "/commands/snapshot?streaming=false"
            status, headers, _ = ask_http(admin_port(server), path, headers={"Authorization": "ip"})
            self.assertEqual((status, int(headers["last_zxid"], 16)), (200, written))
            file = server.folder / f"version-2/snapshot.{written:x}"
            self.assertEqual(file.stat().st_size, int(headers["snapshot_size"]))

    def test_a_data_directory_gives_the_state_before_a_delete(self):
        source = self.new(1, dataLogDir=lambda server: server.folder / "log").start()
        client, server = source.client(), source[1]
        _, stat = client.create("/saved", b"only in the log", include_data=True)
        before = znodes(source, server)
        wait_for("a later millisecond", lambda: client.set("/saved", b"wrong").mtime > stat.mtime)
        client.delete("/saved")
        after = znodes(source, server)
        server.kill()
        files = {path: path.read_bytes() for path in server.folder.glob("**/version-2/*")}

        file, logs = server.folder / "backup", ("--log-dir", server.folder / "log")
        time = (datetime(1970, 1, 1, tzinfo=UTC) + timedelta(milliseconds=stat.mtime)).isoformat()
        self.assertIn("--log-dir", self.zebu("backup", file, "--from", server.folder, code=1))
        self.assertIn("--log-dir", self.zebu("data", "verify", server.folder, code=2))
        self.zebu("data", "verify", server.folder, *logs)
        too_early = self.zebu("backup", file, "--from", server.config, "--until-time", "2020-01-01T00:00Z", code=1)
        self.assertIn("before the first transaction", too_early)
        self.assertFalse(file.exists())
        self.zebu("backup", file, "--until-time", time, code=2)
        self.zebu("backup", file, "--until-time", time, "-s", f"127.0.0.1:{server.admin_port}", code=2)
        said = self.zebu("backup", file, "--from", server.folder, *logs, "--until-zxid", stat.czxid)
        self.assertRegex(said, f'digest matches\nlast transaction included: +{stat.czxid:#x} .* "/saved"')
        self.zebu("backup", file, "--from", server.config, "--until-time", time, "--overwrite")
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)

        for backup, options, expected in [(file, (), before), (server.folder, logs, after)]:
            target = self.new(1)
            self.zebu("restore", backup, target[1].config, *options)
            self.assert_has(target.start(), expected)
        self.assertTrue(files == {path: path.read_bytes() for path in server.folder.glob("**/version-2/*")})

    def test_a_restore_of_a_snapshot_warns_of_newer_logs(self):
        for settings in ({}, {"dataLogDir": lambda server: server.folder / "log"}):
            source = self.new(1, **settings).start()
            source.client().create("/only-in-the-log")
            said = self.zebu("restore", source[1].folder / "version-2/snapshot.0", self.new(1)[1].config, "--json")
            self.assertRegex(said, "newer transactions.*NOT restored")

    def test_a_restore_warns_of_a_standalone_server_that_still_runs(self):
        file, server = self.small_backup()[0], self.new(1).start()[1]
        # Otherwise it may write its small files at the same moment as the restore.
        server.process.send_signal(signal.SIGSTOP)
        (server.folder / "version-2").rename(server.folder / "away")
        self.assertIn("a server is running on port", self.zebu("restore", file, server.config, "--json"))

        server.kill()
        shutil.rmtree(server.folder / "version-2")
        self.assertNotIn("a server is running", self.zebu("restore", file, server.config, "--json"))

    def test_no_command_leaves_out_a_log_that_was_not_moved_yet(self):
        ensemble = self.new(1).start()
        server = ensemble[1]
        ensemble.client().create("/only-in-the-log")
        server.stop()
        (server.folder / "log/version-2").mkdir(parents=True)
        server.config.write_text(f"{server.config.read_text()}dataLogDir={server.folder / 'log'}\n")

        for command in (
            ("backup", server.folder / "backup", "--from", server.config),
            ("restore", server.config, self.new(1)[1].config),
            ("data", "verify", server.config),
            ("purge", server.config),
        ):
            code, said = zebu_result(*command)
            self.assertNotEqual(code, 0, command)
            self.assertRegex(said, "log.100000001.*(would be left out|found a log file in the snapshot directory)")

    def test_a_snapshot_is_made_from_memory_if_a_log_was_removed(self):
        ensemble = self.new(1).start()
        server = ensemble[1]
        ensemble.client().create("/first-run")
        self.restart(ensemble)
        expected = znodes(ensemble, server)
        (server.folder / "version-2/log.100000001").unlink()

        self.assertIn("/first-run", self.zebu("snapshot", "dump", self.backup(server)[0]))
        status, *_ = ask_http(server.admin_port, "/commands/snapshot?streaming=false", "GET", {"Authorization": "ip"})
        self.assertEqual(status, 200)
        self.restart(ensemble)
        self.assert_has(ensemble, expected)

    def test_a_server_without_its_directory_gives_a_backup_and_warns_of_an_empty_start(self):
        ensemble, restored = self.new(1).start(), self.new(1)
        server, client = ensemble[1], ensemble.client()
        # A removal file by file would race with the server's own temporary files.
        (server.folder / "version-2").rename(server.folder / "away")
        client.create("/only-in-memory")
        expected = znodes(ensemble, server)

        self.assertIn("lacks_files", server.four_letters("hlth"))
        server.wait_for_log('first follow "Removed files"')
        self.zebu("restore", self.backup(server)[0], restored[1].config)
        self.assert_has(restored.start(), expected)

        ask_http(server.admin_port, "/commands/snapshot?streaming=false", "GET", {"Authorization": "ip"})
        client.create_async("/needs-a-new-log")
        self.assertEqual(server.process.wait(PATIENCE), 3)
        server.kill()
        self.assertIn("may start empty", server.log.read_text())
