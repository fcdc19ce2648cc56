"""With `db.autocreate=false`, only a directory that is marked as new becomes the beginning of a tree."""

import json
import re
import shutil
import socket

from command_line import zebu_result
from ensemble import Ensemble, EnsembleTest, synced, wait_for
from machines import member_line, reconfigure, within


def data_dir(server):
    return server.folder / "data"


def is_marked(server):
    return (data_dir(server) / "initialize").exists()


class NewDirectories(EnsembleTest):
    def new(self, size, **settings):
        """Servers whose data directories don't exist."""
        strict = {"db.autocreate": "false", "dataDir": data_dir, "tickTime": 100, "cnxTimeout": 500}
        self.ensemble = Ensemble(self._testMethodName, size=size, **strict, **settings)
        self.addCleanup(self.ensemble.close)
        return self.ensemble

    def marked(self, size, **settings):
        for server in self.new(size, **settings).servers.values():
            data_dir(server).mkdir()
            shutil.copy(server.folder / "myid", data_dir(server))
            self.zebu("data", "reset", "--new", server.config)
        return self.ensemble

    def zebu(self, *words, code=0):
        found, text = zebu_result(*words)
        self.assertEqual(found, code, text)
        return text

    def run_advice(self, text, beginning):
        self.zebu(*re.search(f"`zebu ({beginning}[^`]*)`", text)[1].split())

    def start_alone(self, server):
        server.start()
        wait_for("it opens its port", lambda: server.four_letters("ruok"))

    def write(self, server, name):
        client = self.ensemble.client(server)
        client.create(name)
        client.stop()

    def names_at(self, server):
        return set(synced(self.ensemble.client(server)).get_children("/")) - {"zookeeper"}

    def test_the_mark_outlasts_a_failed_start_and_is_gone_when_the_server_serves(self):
        server = self.marked(1)[1]
        with socket.create_server((server.host, server.client_port)):
            self.zebu("serve", server.config, code=14)
        self.assertTrue(is_marked(server))

        self.ensemble.start()
        self.assertFalse(is_marked(server))
        server.kill()
        self.ensemble.start()

    def test_founders_start_one_by_one_with_restarts(self):
        for order in ((1, 2, 3), (3, 1, 2)):
            ensemble = self.marked(3)
            first, second, last = (ensemble[server_id] for server_id in order)
            for server in (first, second, last):
                for end in (server.stop, server.kill):
                    self.start_alone(server)
                    end()
                self.assertTrue(is_marked(server))

            self.start_alone(first)
            second.start()
            self.ensemble.all_serve()
            self.assertEqual([is_marked(server) for server in (first, second, last)], [False, False, True])
            self.write(first, "/early")

            last.start()
            self.assertEqual((self.names_at(last), is_marked(last)), ({"early"}, False))
            self.ensemble.close()

    def test_a_marked_member_that_has_lost_its_disk_helps_no_stale_one_to_lead(self):
        ensemble = self.marked(3).start()
        self.write(ensemble[1], "/everywhere")
        self.assertEqual(self.names_at(ensemble[3]), {"everywhere"})
        ensemble[3].stop()
        ensemble.all_serve()
        self.write(ensemble[1], "/late")
        ensemble[1].kill()
        ensemble[2].kill()

        self.zebu("data", "reset", "--new", ensemble[2].config)
        ensemble[2].start()
        ensemble[3].start()
        self.assertFalse(within(2, ensemble[3].mode))
        ensemble.start()
        self.assertEqual(self.names_at(ensemble[2]), {"everywhere", "late"})

    def test_a_missing_or_empty_directory_stays_as_it_is(self):
        for size, code in ((1, 3), (3, 2)):
            server = self.new(size)[1]
            for words, expected in ((["serve"], code), (["check"], 1)):
                text = self.zebu(*words, server.config, code=expected)
                self.assertRegex(text, "directory does not exist.* mount it.* correct dataDir")
            self.assertFalse(data_dir(server).exists())

            data_dir(server).mkdir()
            self.assertIn("mount it", self.zebu("serve", server.config, code=code))
            self.assertEqual(list(data_dir(server).iterdir()), [])

    def test_an_empty_member_without_a_mark_joins_a_leader(self):
        ensemble = self.marked(3)
        (data_dir(ensemble[3]) / "initialize").unlink()
        self.write(ensemble.start()[1], "/known")
        self.assertEqual(self.names_at(ensemble[3]), {"known"})

    def test_each_message_for_an_empty_server_has_a_command_that_works(self):
        server = self.new(1)[1]
        self.run_advice(self.zebu("serve", server.config, code=3), "data reset")
        self.write(self.ensemble.start()[1], "/old")
        server.stop()

        after_reset = self.zebu("data", "reset", "--discard", server.config)
        self.assertIn("reset --new", self.zebu("data", "accept", server.config, code=2))
        self.run_advice(after_reset, "data reset")
        self.assertEqual(self.names_at(self.ensemble.start()[1]), set())

    def test_members_without_a_mark_say_how_to_found_an_ensemble(self):
        for size in (1, 3):
            servers = self.marked(size, standaloneEnabled="false").servers.values()
            for server in servers:
                (data_dir(server) / "initialize").unlink()
                server.start()
            for server in servers:
                server.wait_for_log("not marked as new")
            self.assertFalse(within(1, self.ensemble[1].mode))

            for server in servers:
                server.stop()
                self.run_advice(server.log.read_text(), "data reset")
            self.ensemble.start().close()

    def test_an_ensemble_starts_over_also_after_a_change_of_members(self):
        ensemble = self.marked(3, reconfigEnabled="true", skipACL="yes").start()

        def change(server, role):
            reconfigure(ensemble[1], [member_line(ensemble[1]), member_line(ensemble[2]), member_line(server, role)])
            wait_for(f"server 3 is a {role}", lambda: (server.mode() == "observer") == (role == "observer"))

        ensemble.leader().stop()
        self.write(ensemble.start()[1], "/old")
        change(ensemble[3], "observer")
        for server in ensemble.servers.values():
            server.stop()
            self.assertIn("replaced-by", self.zebu("data", "reset", "--new", server.config))

        self.assertEqual(self.names_at(ensemble.start()[1]), set())
        change(ensemble[3], "participant")
        for server in ensemble.servers.values():
            server.stop()
        ensemble.start()
        self.assertIn(ensemble[3].mode(), ("leader", "follower"))

    def test_a_standalone_server_that_accepts_the_loss_of_everything_starts(self):
        server = self.marked(1).start()[1]
        self.write(server, "/lost")
        server.stop()
        for file in data_dir(server).glob("version-2/[sl]*"):
            file.unlink()

        self.zebu("data", "accept", server.config)
        self.assertEqual(self.names_at(self.ensemble.start()[1]), set())

    def test_a_dry_run_marks_nothing(self):
        server = self.new(1)[1]
        self.assertIn("will be marked as new", self.zebu("data", "reset", "--new", "--dry-run", server.config))
        self.assertFalse(data_dir(server).exists())

    def test_a_restore_removes_the_mark(self):
        server = self.marked(1).start()[1]
        self.write(server, "/saved")
        server.stop()
        self.zebu("backup", server.folder / "backup", "--from", server.config)

        self.zebu("data", "reset", "--new", server.config)
        self.zebu("restore", server.folder / "backup", server.config)
        self.assertFalse(is_marked(server))
        self.assertEqual(self.names_at(self.ensemble.start()[1]), {"saved"})

    def test_the_commands_know_a_server_that_has_never_run(self):
        server = self.marked(1)[1]
        shutil.rmtree(data_dir(server) / "version-2")
        for source in (server.config, server.folder, data_dir(server)):
            self.assertEqual(json.loads(self.zebu("data", "verify", "--json", source))["verdict"], "serves")
            self.assertIn("marked as new", self.zebu("backup", server.folder / "backup", "--from", source, code=1))
        self.zebu("check", server.config)

        self.zebu("data", "move-log", server.config, server.folder / "logs")
        self.write(self.ensemble.start()[1], "/first")
        self.assertTrue(list(server.folder.glob("logs/version-2/log.*")))

    def test_each_command_that_takes_a_configuration_takes_its_directory(self):
        server = self.marked(1).start()[1]
        self.write(server, "/saved")
        config = server.folder / "etc"
        config.mkdir()
        server.config.rename(config / "zoo.cfg")
        self.zebu("probe", config)
        server.stop()

        backup = server.folder / "backup"
        for words in (
            ["check"],
            ["migrate", "check"],
            ["data", "verify"],
            ["data", "accept"],
            ["log", "dump"],
            ["log", "verify"],
            ["snapshot", "verify"],
            ["purge"],
            ["backup", backup, "--from"],
            ["restore", "--replace", config],
            ["data", "reset", "--discard"],
            ["data", "reset", "--new"],
            ["restore", backup],
        ):
            self.zebu(*words, config)
        self.zebu("data", "move-log", config, server.folder / "logs")

        # Only the directories are read of a file that no server accepts.
        with open(config / "zoo.cfg", "a") as file:
            file.write("oraclePath=x\n")
        self.assertIn("oraclePath", self.zebu("data", "reset", "--discard", config))
