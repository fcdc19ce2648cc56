"""Servers of `zebu init` whose members, files or secrets are not those of their ensemble."""

import os
import pathlib
import re
import shutil
import signal
import tempfile
import unittest

from command_line import zebu, zebu_result
from ensemble import PATIENCE, Server, free_ports, wait_for
from test_session_secret import connect


class Installed(unittest.TestCase):
    def setUp(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("ZEBU_TEST_DIR"))))
        self.servers = [Server(number, top / f"server{number}") for number in (1, 2, 3)]
        self.addCleanup(lambda: [server.kill() for server in self.servers if server.process])

    def good(self, *arguments):
        code, said = zebu_result(*arguments)
        self.assertEqual(code, 0, said)
        return said

    def init(self, server, *options):
        self.good(
            "init", server.folder, "--client-port", server.client_port, "--admin-port", server.admin_port, *options
        )
        server.config.write_text(server.config.read_text().replace("tickTime=2000", "tickTime=500"))

    def found(self, servers):
        self.init(servers[0], "--id", 1, "--servers", ",".join(map(address, servers)))
        for server in servers[1:]:
            self.init(server, "--id", server.id, "--join", servers[0].folder / "ensemble.join")
        serve(*servers)

    def create(self, server, path):
        self.good("cli", "-s", server.address, "create", path)

    def expect_refusal(self, server, text):
        server.start()
        self.assertEqual(server.process.wait(PATIENCE), 3)
        server.process = None
        self.assertIn(text, server.log.read_text())

    def test_a_member_that_has_lost_the_others_starts_only_on_purpose(self):
        self.found(self.servers)
        self.create(self.servers[0], "/shared")
        for server in self.servers:
            self.good("cli", "-s", server.address, "sync", "/")
        for server in self.servers:
            server.stop()

        for server, rest in zip(self.servers, ["", "", "standaloneEnabled=false\nserver.3={}\n"], strict=True):
            without = re.sub(r"(?m)^(server\.|dynamicConfigFile|standaloneEnabled).*\n", "", server.config.read_text())
            server.config.write_text(without + rest.format(address(server)))
            self.expect_refusal(server, "this is the data of a member of an ensemble")
            self.assertEqual(zebu("data", "verify", server.config).returncode, 1)
            self.assertEqual(zebu("check", server.config).returncode, 1)

            self.assertIn("goes on alone", self.good("data", "accept", server.config))
            for name in ["/first", "/second"]:
                serve(server)
                self.create(server, f"/shared{name}")
                server.kill()

    def test_going_to_one_server_is_one_command(self):
        self.found(self.servers)
        first = self.servers[0]
        self.good("member", "remove", 2, 3, "-s", first.config)
        for server in self.servers:
            server.kill()
        serve(first)
        self.create(first, "/alone")

    def test_a_restored_machine_stops_leading_when_its_ensemble_reaches_it(self):
        first, *others = self.servers
        self.found([first])
        self.create(first, "/early")
        first.pause()
        saved = shutil.copytree(first.folder, first.folder.with_name("saved"))
        first.process.send_signal(signal.SIGCONT)

        for server in others:
            join = saved.with_name(f"{server.id}.join")
            self.good(
                "member", "add", address(server), "--client-port", server.client_port, "-s", first.config, "-o", join
            )
            self.init(server, "--join", join)
            server.start()
        self.good("member", "promote", 2, 3, "-s", first.config)
        first.kill()
        wait_for("the others elect a leader", lambda: {server.mode() for server in others} == {"leader", "follower"})

        shutil.rmtree(first.folder)
        saved.rename(first.folder)
        first.start()
        wait_for("it has the new members", lambda: "server.3" in max(first.folder.glob("*.dynamic.*")).read_text())
        wait_for("it stops leading", lambda: first.mode() != "leader")
        self.create(others[0], "/late")

    def test_servers_that_were_tried_alone_form_an_ensemble_whose_sessions_can_move(self):
        for server in self.servers:
            self.init(server)
            serve(server)
            self.good("cli", "-s", server.address, "ls", "/")
            server.stop()

            members = "".join(f"server.{member.id}={address(member)}\n" for member in self.servers)
            server.config.write_text(server.config.read_text() + members)
            (server.folder / "data/myid").write_text(f"{server.id}\n")
        serve(*self.servers)
        self.expect_sessions_to_move()
        self.servers[0].wait_for_log("lacks this server's session secret")

    def expect_sessions_to_move(self):
        for home in self.servers:
            session = connect(home)
            self.assertEqual([connect(other, *session) for other in self.servers], [session] * 3)

    def test_members_from_one_join_file_keep_their_secret(self):
        self.found(self.servers)
        self.expect_sessions_to_move()
        for server in self.servers:
            self.assertIn("session secret fingerprints", server.log.read_text())
            self.assertNotIn("lacks", server.log.read_text())

    def test_members_that_were_set_up_one_by_one_do_without_the_secret(self):
        for server in self.servers:
            self.init(server, "--id", server.id, "--servers", ",".join(map(address, self.servers)))
        serve(*self.servers)
        self.expect_sessions_to_move()

    def test_a_plain_server_that_has_had_znodes_serves_no_empty_tree(self):
        server = self.servers[0]
        server.folder.mkdir()
        settings = {"dataDir": server.folder, "clientPort": server.client_port, "admin.serverPort": free_ports(1)[0]}
        server.write_config(settings)

        def lose_files(path):
            serve(server)
            if path:
                self.create(server, path)
            server.stop()
            shutil.rmtree(server.folder / "version-2")

        lose_files(None)
        lose_files("/precious")
        self.expect_refusal(server, "this server has had znodes")

        server.write_config(settings | {"db.autocreate": "true"})
        lose_files("/precious")
        server.write_config(settings)
        self.good("data", "reset", "--new", server.config)
        serve(server)

        self.create(server, "/precious")
        server.stop()
        backup = server.folder.with_name("backup")
        self.good("backup", backup, "--from", server.config)
        self.assertIn("zebu data reset --new", self.good("data", "reset", "--discard", server.config))
        self.expect_refusal(server, "this server has had znodes")

        self.good("data", "reset", "--new", server.config)
        self.good("restore", backup, server.config)
        self.assertIn("zebu data reset --new", self.good("data", "reset", "--discard", server.config))

    def test_data_that_was_set_aside_is_purged_before_the_next_start(self):
        server = self.servers[0]
        self.found([server])
        self.create(server, "/old")
        server.stop()
        self.good("data", "reset", "--new", server.config)
        self.assertIn("removed", self.good("purge", "--replaced", server.config))
        self.assertEqual(list(server.folder.rglob("replaced-by.*")), [])
        serve(server)


def address(server):
    return f"127.0.0.1:{server.quorum_port}:{server.election_port}"


def serve(*servers):
    for server in servers:
        server.start()
    for server in servers:
        wait_for(f"server {server.id} serves", server.mode)
