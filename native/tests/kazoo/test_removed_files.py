"""The steps of "Removed files" in `docs/troubleshooting.md`."""

import json
import shutil

import manifests
from backups import ADMIN, BackupTest, admin_port, znodes
from command_line import zebu
from ensemble import PATIENCE, Ensemble, wait_for
from kazoo.security import make_digest_acl
from load import Load
from test_operator import ask_http

READ_ONLY = {"readonlymode.enabled": "true"}


def take_files(server):
    # A removal file by file would race with the server's own temporary files.
    (server.folder / "version-2").rename(server.folder / "away")
    (server.folder / "version-2").mkdir()


def backup_command(server):
    return "backup", server.folder / "rescue", "-s", f"127.0.0.1:{admin_port(server)}"


class RemovedFiles(BackupTest):
    def new(self, size=3, **settings):
        self.ensemble = Ensemble(self._testMethodName, size=size, **{**ADMIN, **settings})
        self.addCleanup(self.ensemble.close)
        return self.ensemble

    def rescue(self, server):
        """Returns the zxid and the file of a backup from the server's memory."""
        result = json.loads(self.zebu(*backup_command(server), "--allow-stale", "--json"))
        return int(result["zxid"], 16), result["file"]

    def restore(self, ensemble, file):
        for server in ensemble.servers.values():
            if server.process is not None:
                server.stop()
        for server in ensemble.servers.values():
            (server.folder / "version-2").rename(server.folder / "old")
            self.zebu("restore", file, server.config)
        ensemble.start()

    def leave_alone(self, ensemble, last):
        for server in ensemble.servers.values():
            if server is not last and server.process is not None:
                server.kill()
        wait_for("it has no leader", lambda: last.mode() not in ("leader", "follower"))

    def test_servers_that_have_lost_all_files_under_load_lose_no_write(self):
        for size in (1, 3):
            ensemble = self.new(size).start()
            load = Load(ensemble)
            load.wait_for_more(200)
            for server in ensemble.servers.values():
                take_files(server)
            load.wait_for_more(200)
            load.stop()

            self.restore(ensemble, max(map(self.rescue, ensemble.servers.values()))[1])
            load.check(self, ensemble)

    def test_the_last_member_is_saved_without_a_leader(self):
        for role, settings in (("leader", {}), ("follower", {}), ("follower", READ_ONLY)):
            ensemble = self.new(**settings).start()
            last = next(server for server in ensemble.servers.values() if server.mode() == role)
            self.fill(ensemble)
            expected = znodes(ensemble, last)
            self.leave_alone(ensemble, last)
            take_files(last)

            self.assertIn("use --allow-stale", self.zebu(*backup_command(last), code=1))
            self.restore(ensemble, self.rescue(last)[1])
            self.assert_has(ensemble, expected)

    def test_a_server_saves_its_memory_when_it_stops_without_any_one_needed_file(self):
        for pattern in ("log.*", "*Epoch", "snapshot.*"):
            ensemble = self.new().start()
            last = ensemble.leader()
            self.fill(ensemble)
            expected = znodes(ensemble, last)
            self.leave_alone(ensemble, last)
            for file in last.folder.glob(f"version-2/{pattern}"):
                file.unlink()

            self.assertEqual(last.stop(), 0)
            (file,) = last.folder.glob("from-memory.*")
            self.restore(ensemble, file)
            self.assert_has(ensemble, expected)
            last.wait_for_log(f"{file.name}: a server wrote this backup")

    def test_a_removed_manifest_is_written_again_at_a_stop(self):
        ensemble = self.new().start()
        server = ensemble.leader()
        self.fill(ensemble)
        zxid = server.zxid()
        (server.folder / "version-2" / manifests.NAME).unlink()

        self.assertEqual(server.stop(), 0)
        self.assertEqual(list(server.folder.glob("from-memory.*")), [])
        self.assertGreaterEqual(int(manifests.value(server.folder / "version-2", "floor"), 16), zxid)

    def test_servers_that_have_had_an_election_without_files_serve_after_a_restart(self):
        for settings in ({}, {"dataLogDir": lambda server: server.folder / "log"}):
            ensemble = self.new(**settings).start()
            leader, followers = ensemble.leader(), ensemble.followers()
            self.fill(ensemble)
            for server in ensemble.servers.values():
                for folder in server.folder.glob("**/version-2"):
                    folder.rename(folder.with_name("away"))
                    folder.mkdir()

            leader.stop()
            wait_for("the others serve", lambda two=followers: {one.mode() for one in two} == {"leader", "follower"})
            ensemble.client(followers[0]).create("/after-the-election")
            # A session that moved to the last server would leave a proposal there that is not in its tree.
            for client in ensemble.clients:
                client.stop()
            expected = znodes(ensemble, followers[0])
            for server in followers:
                server.stop()
            self.assert_has(ensemble.start(), expected)

    def test_a_server_with_all_its_files_saves_nothing(self):
        for size in (1, 3):
            ensemble = self.new(size, snapCount=20).start()
            load = Load(ensemble)
            load.wait_for_more(300)
            for server in ensemble.servers.values():
                server.stop()
                self.assertEqual(list(server.folder.glob("from-memory.*")), [])
                server.start()
                ensemble.all_serve()
            load.stop()

    def test_the_last_member_saves_its_memory_when_an_election_makes_it_exit(self):
        ensemble = self.new().start()
        last, (behind, _) = ensemble.leader(), ensemble.followers()
        behind.stop()
        ensemble.client(last, timeout=600).create("/only-in-memory")
        expected = znodes(ensemble, last)
        self.leave_alone(ensemble, last)
        (last.folder / "version-2").rename(last.folder / "away")

        behind.start()
        self.assertEqual(last.process.wait(PATIENCE), 3)
        last.kill()
        (last.folder / "version-2").mkdir()
        self.restore(ensemble, next(last.folder.glob("from-memory.*")))
        self.assert_has(ensemble, expected)

    def test_with_db_autocreate_true_a_standalone_server_starts_beside_its_backup_and_warns(self):
        ensemble = self.new(1, **{"db.autocreate": "true"}).start()
        server = ensemble[1]
        self.fill(ensemble)
        expected = znodes(ensemble, server)
        take_files(server)
        server.stop()
        (file,) = server.folder.glob("from-memory.*")

        interrupted = file.rename(f"{file}.tmp")
        ensemble.start()
        server.wait_for_log(f"{interrupted.name} (incomplete")
        server.stop()
        interrupted.rename(file)

        self.assertIn(file.name, self.zebu("backup", server.folder / "empty", "--from", server.config, "--json"))
        verified = zebu("data", "verify", server.config)
        self.assertEqual(verified.returncode, 0)
        self.assertIn(file.name, verified.stderr)
        ensemble.start()
        server.wait_for_log(f"{file.name}: a server wrote this backup")
        self.assertEqual(ensemble.client().get_children("/"), ["zookeeper"])
        self.restore(ensemble, file)
        self.assert_has(ensemble, expected)

    def test_a_failed_backup_of_the_directory_names_the_one_from_memory(self):
        ensemble = self.new(1).start()
        server = ensemble[1]
        self.fill(ensemble)
        next(server.folder.glob("version-2/log.*")).unlink()
        server.stop()

        self.assertIn("from-memory.", self.zebu("backup", server.folder / "new", "--from", server.config, code=1))

    def test_a_server_whose_data_directory_is_gone_saves_its_memory_elsewhere(self):
        for gone, place in ((["data"], "log"), (["data", "log"], "")):
            ensemble = self.new(1)
            server = ensemble[1]
            with server.config.open("a") as config:
                config.write(f"dataDir={server.folder / 'data'}\ndataLogDir={server.folder / 'log'}\n")
            (server.folder / "data").mkdir()
            shutil.copy(server.folder / "myid", server.folder / "data")
            self.fill(ensemble.start())
            expected = znodes(ensemble, server)

            for name in gone:
                (server.folder / name).rename(server.folder / f"{name}-away")
            server.stop()
            (file,) = (server.folder / place).glob("from-memory.*")
            shutil.rmtree(server.folder / "log/version-2", ignore_errors=True)
            (server.folder / "data").mkdir()
            shutil.copy(server.folder / "myid", server.folder / "data")

            ensemble.start()
            server.wait_for_log(f"{file.name}: a server wrote this backup")
            server.stop()
            for name in ("data", "log"):
                shutil.rmtree(server.folder / name / "version-2")
            self.zebu("restore", file, server.config)
            self.assert_has(ensemble.start(), expected)

    def test_a_server_that_cant_save_its_memory_anywhere_exits_with_an_error(self):
        ensemble = self.new(1).start()
        server = ensemble[1]
        self.fill(ensemble)

        # This folder also has the configuration, beside which the server tries last.
        away = server.folder.rename(ensemble.folder / "away")
        code = server.stop()
        away.rename(server.folder)
        self.assertEqual(code, 3)
        self.assertIn("the data in memory is lost", server.log.read_text())

    def test_with_db_autocreate_false_a_standalone_server_starts_empty_only_on_request(self):
        ensemble = self.new(1, **{"db.autocreate": "false"})
        server = ensemble[1]
        for _ in range(2):
            self.assertIn("db.autocreate is false", self.zebu("serve", server.config, code=3))

        (server.folder / "initialize").touch()
        ensemble.start()
        self.assertFalse((server.folder / "initialize").exists())
        server.stop()
        self.fill(ensemble.start())
        expected = znodes(ensemble, server)
        file, _ = self.backup(server)

        server.stop()
        take_files(server)
        self.assertIn("this server has had znodes", self.zebu("serve", server.config, code=3))
        self.restore(ensemble, file)
        self.assert_has(ensemble, expected)

    def test_a_log_without_snapshots_adds_what_a_stale_backup_lacks(self):
        ensemble = self.new().start()
        leader = ensemble.leader()
        zxid, file = self.rescue(ensemble.followers()[0])
        self.fill(ensemble)
        expected = znodes(ensemble, leader)
        leader.stop()
        for snapshot in leader.folder.glob("version-2/snapshot.*"):
            snapshot.unlink()

        command = ("backup", leader.folder / "newest", "--from", leader.config)
        self.assertIn("copy one of its snapshots", self.zebu(*command, code=1))
        shutil.copy(file, leader.folder / f"version-2/snapshot.{zxid:x}")
        self.zebu(*command)
        self.restore(ensemble, leader.folder / "newest")
        self.assert_has(ensemble, expected)

    def test_a_restarted_server_shows_its_whole_log_in_read_only_mode(self):
        ensemble = self.new(**READ_ONLY).start()
        last = ensemble.leader()
        self.fill(ensemble)
        expected = znodes(ensemble, last)
        self.leave_alone(ensemble, last)

        last.stop()
        last.start()
        wait_for("it serves reads", lambda: last.mode() == "read-only")
        self.zebu(*backup_command(last), "--allow-stale")
        last.stop()
        self.restore(ensemble, last.folder / "rescue")
        self.assert_has(ensemble, expected)

    def test_acls_hold_without_a_leader_and_after_a_restart(self):
        ensemble = self.new().start()
        last = ensemble.leader()
        ensemble.client(last).set_acls("/", [make_digest_acl("owner", "secret", all=True)])
        self.leave_alone(ensemble, last)

        path = "/commands/snapshot?allowStale=true"
        self.assertIn("access denied", self.zebu(*backup_command(last), "--allow-stale", code=1))
        self.assertIn("last_zxid", ask_http(last.admin_port, path, "GET", {"Authorization": "digest owner:secret"})[1])

        # In its snapshot, the root is still open.
        last.stop()
        last.start()
        self.assertIn("with --from", self.zebu(*backup_command(last), "--allow-stale", code=1))
