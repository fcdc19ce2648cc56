"""The commands that change the files of a stopped server: `data reset`, `restore --replace`, `data move-log` and
`data accept`."""

import itertools
import json
import os
import shutil
import socket
import stat
import subprocess
import unittest

from command_line import zebu, zebu_result
from ensemble import PATIENCE, EnsembleTest, synced
from machines import Machines, make_foreign_data
from procedures import THREE

# Each call that changes a name or an owner. A kill before each of them interrupts each step.
CALLS = ("mkdir", "mkdirat", "linkat", "rename", "renameat", "unlink", "unlinkat", "rmdir", "lchown", "fchown", "fsync")
OWNER = 4242


def report(*arguments):
    done = zebu(*arguments, "--json")
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


class StoppedServer(EnsembleTest):
    """A standalone server with several snapshots and logs, whose files belong to another user if that is possible."""

    def begin(self, has_log_dir):
        machines = self.ensemble = Machines(self._testMethodName, 1)
        self.addCleanup(machines.close)
        self.server, self.config = machines[1], machines[1].config
        self.home = self.server.folder
        machines.settings["snapCount"] = 8
        if has_log_dir:
            machines.settings["dataLogDir"] = self.home / "log"
        machines.begin({})
        machines.writer.pause()
        self.server.stop()
        self.backup = machines.folder / "backup.snapshot"
        self.backup_digest = report("backup", self.backup, "--from", self.config)["digest"]

        self.server.start()
        machines.expect_members({1: "participant"})
        machines.writer.pause()
        self.server.stop()
        self.digest = self.digest_in(self.config)
        self.assertNotEqual(self.digest, self.backup_digest)
        self.give_away()

    def give_away(self):
        for path in (self.home, *self.home.rglob("*")):
            if path.is_file():
                path.chmod(0o600)
            if os.geteuid() == 0:
                os.chown(path, OWNER, OWNER)

    def digest_in(self, source, *options):
        return report("backup", self.ensemble.folder / "check", "--overwrite", "--from", source, *options)["digest"]

    def kept_digests(self):
        digests = []
        for folder in self.server.data().glob("replaced-by.*"):
            logs = self.home.glob(f"*/version-2/{folder.name}")
            # An interrupted command may also have kept a part of the files a second time.
            options = [word for found in logs for word in ("--log-dir", found)]
            done = zebu("backup", self.ensemble.folder / "check", "--overwrite", "--json", "--from", folder, *options)
            digests += [json.loads(done.stdout)["digest"]] if done.returncode == 0 else []
        return digests

    def expect_owner_and_modes(self):
        owner = self.home.stat().st_uid
        # The next version of the manifest replaces this file, whoever owns it.
        files = [path for path in self.home.rglob("*") if path.name != "zebu.manifest.tmp"]
        self.assertEqual([path for path in files if path.stat().st_uid != owner], [])
        for pattern in ("log.*", "snapshot.*", "zoo.cfg"):
            modes = {stat.S_IMODE(file.stat().st_mode) for file in self.home.rglob(pattern)}
            self.assertLessEqual(modes, {0o600, 0o640})
        self.assertEqual(stat.S_IMODE(self.config.stat().st_mode), 0o600)

    def kill_at_each_step(self, command, expect_done, finished_digest):
        """Between the kill and the repetition, a server must have its old data, its new data, or refuse to start."""
        if not shutil.which("strace") or subprocess.run(["strace", "-qq", "-o", os.devnull, "true"]).returncode:
            raise unittest.SkipTest("needs strace")
        original = self.ensemble.folder / "original"
        subprocess.run(["cp", "-a", self.home, original], check=True)

        kills = 0
        for call in CALLS:
            for number in itertools.count(1):
                inject = ["-e", f"trace=?{call}", "-e", f"inject=?{call}:signal=KILL:when={number}"]
                traced = ["strace", "-qq", "-o", os.devnull, *inject, os.environ["ZEBU"], *map(str, command)]
                done = subprocess.run(traced, capture_output=True, text=True, timeout=PATIENCE)
                self.assertIn(done.returncode, (0, -9), done.stderr)

                if done.returncode:
                    kills += 1
                    self.expect_safe_start(f"at {call} {number}", finished_digest)
                    code, said = zebu_result(*command)
                    self.assertEqual(code, 0, f"after {call} {number}: {said}")
                expect_done()
                self.assertEqual(report("data", "verify", self.config)["verdict"], "serves")

                shutil.rmtree(self.home)
                subprocess.run(["cp", "-a", original, self.home], check=True)
                if not done.returncode:
                    break
        self.assertGreater(kills, 10)

    def expect_safe_start(self, when, finished_digest):
        facts = report("data", "verify", self.config)
        if facts["verdict"] == "refuses":
            self.assertIn("`zebu ", json.dumps(facts["start"]), when)
        else:
            self.assertIn(facts["start"]["treeDigest"], (self.tree_digest, finished_digest), when)

    def remember_tree(self):
        self.tree_digest = report("data", "verify", self.config)["start"].get("treeDigest")

    def result_of(self, command):
        """The digest with which a server starts after this command."""
        saved = self.ensemble.folder / "saved"
        subprocess.run(["cp", "-a", self.home, saved], check=True)
        code, said = zebu_result(*command)
        self.assertEqual(code, 0, said)
        digest = report("data", "verify", self.config)["start"]["treeDigest"]
        shutil.rmtree(self.home)
        saved.rename(self.home)
        return digest

    def check(self, command, expect_done):
        self.remember_tree()
        before = contents(self.home)
        self.assertEqual(zebu(*command, "--dry-run").returncode, 0)
        self.assertEqual(contents(self.home), before)

        def expect_all():
            expect_done()
            self.expect_owner_and_modes()

        self.kill_at_each_step(command, expect_all, self.result_of(command))

    def test_reset_is_finished_after_any_kill(self):
        def expect_done():
            self.assertEqual([*self.home.glob("version-2/snapshot.*"), *self.home.glob("log/version-2/log.*")], [])
            self.assertIn(self.digest, self.kept_digests())

        self.begin(has_log_dir=True)
        self.config.write_text(self.config.read_text() + "db.autocreate=true\n")
        self.check(["data", "reset", self.config, "--discard"], expect_done)

    def test_a_new_beginning_is_finished_after_any_kill(self):
        def expect_done():
            self.assertTrue((self.home / "initialize").exists())
            self.assertIn(self.digest, self.kept_digests())

        self.begin(has_log_dir=False)
        self.config.write_text(self.config.read_text() + "db.autocreate=false\n")
        self.check(["data", "reset", self.config, "--new"], expect_done)

    def test_restore_is_finished_after_any_kill(self):
        def expect_done():
            self.assertEqual(self.digest_in(self.config), self.backup_digest)
            self.assertIn(self.digest, self.kept_digests())

        self.begin(has_log_dir=True)
        self.check(["restore", "--replace", self.backup, self.config], expect_done)

    def test_accept_is_finished_after_any_kill(self):
        self.begin(has_log_dir=False)
        log = max(self.server.data().glob("log.*"), key=lambda file: int(file.suffix[1:], 16))
        damaged = log.read_bytes()[:40] + b"damage" + log.read_bytes()[46:]
        log.write_bytes(damaged)

        def expect_done():
            kept = [file.read_bytes().rstrip(b"\0") for file in self.server.data().glob(f"replaced-by.*/{log.name}")]
            self.assertIn(damaged.rstrip(b"\0"), kept)

        self.check(["data", "accept", self.config], expect_done)

    def check_move(self, target, *options):
        def expect_done():
            self.assertEqual({file.parent for file in self.home.glob("**/version-2/log.*")}, {target / "version-2"})
            self.assertEqual(self.config.read_text().count("dataLogDir"), int(target != self.home))
            self.assertEqual(self.digest_in(self.config), self.digest)
            self.assertEqual(self.kept_digests(), kept)

        kept = self.kept_digests()
        self.check(["data", "move-log", self.config, target, *options], expect_done)

    def test_a_move_to_another_disk_is_finished_after_any_kill(self):
        self.begin(has_log_dir=False)
        self.check_move(self.home / "fast")

    def test_a_move_back_takes_the_replaced_data_along(self):
        self.begin(has_log_dir=True)
        self.assertEqual(zebu("restore", "--replace", self.backup, self.config).returncode, 0)
        self.server.start()
        self.ensemble.expect_members({1: "participant"})
        self.ensemble.writer.pause()
        self.server.stop()
        for half in list(self.home.glob("**/replaced-by.*")):
            half.rename(f"{half}.keep")
        self.assertEqual(self.kept_digests(), [self.digest])

        self.digest = self.digest_in(self.config)
        self.give_away()
        self.check_move(self.home)

    def test_a_move_between_two_disks_can_follow_the_new_setting(self):
        self.begin(has_log_dir=True)
        self.config.write_text(self.config.read_text().replace(str(self.home / "log"), str(self.home / "fast")))
        self.assertIn("nothing to move", zebu_result("data", "move-log", self.config, self.home / "fast")[1])
        self.check_move(self.home / "fast", "--from", self.home / "log")

    def test_the_refusal_of_a_new_log_directory_names_the_move(self):
        self.begin(has_log_dir=False)
        self.config.write_text(self.config.read_text() + f"dataLogDir={self.home / 'new disk'}\n")
        self.server.start()
        self.assertEqual(self.server.process.wait(PATIENCE), 3)
        self.server.kill()

        advice = self.server.logged("move-log")[0].split("`")[1]
        subprocess.run(advice.replace("zebu", '"$ZEBU"', 1), shell=True, check=True)
        self.server.start()
        self.ensemble.expect_members({1: "participant"})
        self.ensemble.expect_no_loss()

    def test_a_server_notices_the_moved_log_without_the_new_setting(self):
        self.begin(has_log_dir=False)
        before = self.config.read_text()
        zebu("data", "move-log", self.config, self.home / "fast").check_returncode()
        self.config.write_text(before)

        code, said = zebu_result("serve", self.config)
        self.assertEqual(code, 3)
        self.assertIn("previously used a separate dataLogDir", said)

    def test_the_server_can_reach_a_new_directory_by_the_name_in_its_settings(self):
        self.begin(has_log_dir=False)
        given = self.home / "gone/../new/deep/log/version-2"
        self.assertEqual(zebu("data", "move-log", self.config, given).returncode, 0)
        self.assertIn(f"dataLogDir={self.home}/new/deep/log\n", self.config.read_text())
        self.expect_owner_and_modes()

    def test_a_restore_gives_a_new_log_directory_to_the_server(self):
        self.begin(has_log_dir=True)
        shutil.rmtree(self.home / "log")
        self.assertEqual(zebu("restore", "--replace", self.backup, self.config).returncode, 0)
        self.expect_owner_and_modes()

    def test_the_warning_after_a_restore_of_an_own_snapshot_has_a_remedy(self):
        self.begin(has_log_dir=True)
        warning = zebu("restore", "--replace", self.server.data() / "snapshot.0", self.config).stderr
        _, *remedy = warning.split("`")[1].replace("ZOO_CFG", str(self.config)).split()
        self.assertEqual(zebu(*remedy).returncode, 0)
        self.assertEqual(self.digest_in(self.config), self.digest)

    def test_a_log_that_was_not_mounted_does_not_undo_a_restore(self):
        self.begin(has_log_dir=True)
        (self.home / "log").rename(self.home / "unmounted")
        self.assertIn("not mounted", zebu("restore", "--replace", self.backup, self.config).stderr)

        shutil.rmtree(self.home / "log")
        (self.home / "unmounted").rename(self.home / "log")
        self.assertIn("would undo it", report("data", "verify", self.config)["start"]["why"])
        self.assertIn("applied to the restored data", zebu("data", "accept", "--dry-run", self.config).stdout)

    def test_no_command_works_on_a_relative_directory_of_another_place(self):
        self.begin(has_log_dir=False)
        self.config.write_text(self.config.read_text().replace(f"dataDir={self.home}", "dataDir=not-here"))
        for command in (
            ["data", "reset", self.config, "--discard"],
            ["data", "accept", self.config],
            ["restore", "--replace", self.backup, self.config],
            ["data", "move-log", self.config, self.home / "fast"],
        ):
            code, said = zebu_result(*command)
            self.assertTrue(code and "in the directory where it is started" in said, said)

    def test_a_former_member_can_discard_its_data(self):
        self.begin(has_log_dir=False)
        self.config.write_text(self.config.read_text() + "server.2=a:1:2\nserver.3=b:1:2\n")
        self.assertTrue(report("data", "reset", "--discard", self.config)["reset"])
        self.assertEqual(self.kept_digests(), [self.digest])

    def test_a_log_that_was_given_up_is_refused_also_without_digests(self):
        self.begin(has_log_dir=False)
        self.config.write_text(self.config.read_text() + "digest.enabled=false\nsnapCount=1000\n")

        def write(path):
            self.server.start()
            self.ensemble.all_serve()
            client = self.ensemble.client(self.server)
            client.create(path)
            client.stop()
            self.server.stop()

        write("/lost")
        log = max(self.server.data().glob("log.*"), key=lambda file: int(file.suffix[1:], 16))
        lost = log.rename(self.home / "lost")
        self.assertEqual(zebu("data", "accept", self.config).returncode, 0)
        write("/later")

        lost.rename(log)
        self.assertIn("take it away again", report("data", "verify", self.config)["start"]["why"])
        self.assertIn("take it away again", zebu("backup", self.home / "mixed", "--from", self.config).stderr)
        log.unlink()
        self.assertEqual(report("data", "verify", self.config)["verdict"], "serves")

    def test_refusals_change_nothing(self):
        self.begin(has_log_dir=True)
        shutil.copytree(self.home / "log", self.home / "used")
        (self.home / "cut.snapshot").write_bytes(self.backup.read_bytes()[:-20])
        before = contents(self.home)
        for command, reason in (
            (["data", "reset", self.config], "only copy"),
            (["restore", self.backup, self.config], "add --replace"),
            (["restore", "--replace", self.home / "cut.snapshot", self.config], "not a usable backup"),
            (["data", "move-log", self.config, self.home / "used"], "already has logs"),
        ):
            code, said = zebu_result(*command)
            self.assertTrue(code and reason in said, said)
            self.assertEqual(contents(self.home), before)

    def test_no_command_touches_a_running_server(self):
        self.begin(has_log_dir=False)
        self.server.start()
        self.ensemble.all_serve()
        self.expect_all_to_refuse()
        self.ensemble.expect_no_loss()

    def test_no_command_touches_a_server_that_takes_no_lock(self):
        self.begin(has_log_dir=False)
        log = max(self.server.data().glob("log.*"), key=lambda file: int(file.suffix[1:], 16))
        # That is all that Apache's server shows.
        with socket.create_server((self.server.host, self.server.client_port)), log.open("ab"):
            self.expect_all_to_refuse()
            code, said = zebu_result("log", "cut", "--yes", "--after", int(log.suffix[1:], 16) - 1, log)
            self.assertTrue(code == 2 and "stop the server first" in said, said)

    def expect_all_to_refuse(self):
        for command in (
            ["data", "reset", self.config, "--discard"],
            ["data", "accept", self.config],
            ["restore", "--replace", self.backup, self.config],
            ["data", "move-log", self.config, self.home / "fast"],
        ):
            code, said = zebu_result(*command)
            self.assertTrue(code and "is running" in said, said)


class Member(EnsembleTest):
    def setUp(self):
        self.ensemble = Machines(self._testMethodName, 3)
        self.addCleanup(self.ensemble.close)
        self.ensemble.begin(THREE)

    def test_each_member_is_reset_in_turn_under_writes(self):
        for server in self.ensemble.running():
            server.stop()
            facts = report("data", "reset", server.config)
            self.assertEqual(facts["leader"], self.ensemble.leader().id)
            self.assertEqual(list(server.data().glob("log.*")), [])
            self.assertIn("nothing to reset", zebu("data", "reset", server.config).stdout)

            server.start()
            self.ensemble.expect_members(THREE)
        self.ensemble.expect_no_loss()

    def test_the_log_of_a_member_that_has_none_yet_is_moved(self):
        machines, server = self.ensemble, self.ensemble[3]
        machines.writer.pause()
        server.kill()
        shutil.rmtree(server.data())
        machines.start()
        server.stop()
        self.assertEqual(list(server.data().glob("log.*")), [])

        zebu("data", "move-log", server.config, server.folder / "fast").check_returncode()
        server.start()
        machines.expect_members(THREE)
        machines.expect_no_loss()
        self.assertEqual(server.logged("all data will be copied"), [])

    def test_a_log_that_comes_back_after_its_loss_was_accepted_counts_as_damage(self):
        machines = self.ensemble

        def run_until_a_write():
            for server in machines.servers.values():
                server.start()
            machines.expect_members(THREE)
            stop_all()

        def stop_all():
            machines.writer.pause()
            for server in machines.running():
                synced(machines.client(server)).stop()
            for server in machines.running():
                server.stop()

        stop_all()
        run_until_a_write()
        lost = {}
        for server in machines.servers.values():
            log = max(server.data().glob("log.*"), key=lambda file: int(file.suffix[1:], 16))
            lost[server.id] = (log, log.read_bytes())
            log.unlink()
            self.assertIsNotNone(report("data", "accept", server.config)["missingUpTo"])
        run_until_a_write()

        log, content = lost[3]
        log.write_bytes(content)
        self.assertEqual(report("data", "verify", machines[3].config)["verdict"], "waits")

    def test_reset_refuses_without_a_quorum_of_the_others(self):
        for server_id in (2, 3):
            self.ensemble[server_id].stop()
        before = contents(self.ensemble[3].data())

        code, said = zebu_result("data", "reset", self.ensemble[3].config)
        self.assertEqual(code, 2, said)
        self.assertRegex(said, "no leader with a quorum .server 1 runs, but has no leader; server 2")
        self.assertEqual(contents(self.ensemble[3].data()), before)

    def test_reset_refuses_data_that_the_others_never_had(self):
        server = self.ensemble[3]
        server.stop()
        shutil.rmtree(server.data())
        make_foreign_data(server.data(), server.id, epochs=1)

        code, said = zebu_result("data", "reset", server.config)
        self.assertTrue(code == 2 and "another history" in said and "--discard" in said, said)
        self.assertEqual(zebu("data", "reset", server.config, "--discard").returncode, 0)
        server.start()
        self.ensemble.expect_members(THREE)
        self.assertIsNone(synced(self.ensemble.client(server)).exists("/foreign-0"))
