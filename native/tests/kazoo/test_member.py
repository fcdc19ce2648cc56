"""`zebu member` with real servers that `zebu init` has set up, while a client writes."""

import json
import os
import pty
import re
import shlex
import socket
import stat
import subprocess
import unittest

from containers import own_network
from ensemble import PATIENCE, Ensemble, EnsembleTest, Server, free_ports, wait_for
from load import Load
from test_reconfig import SETTINGS
from test_where_and_who import UNPRIVILEGED, needs_namespaces


def zebu(*words, **options):
    command = [os.environ["ZEBU"], *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=3 * PATIENCE, **options)


def line(server):
    return f"{server.host}:{server.quorum_port}:{server.election_port}"


def spare_line(host=Server.host):
    quorum_port, election_port = free_ports(2)
    return f"{host}:{quorum_port}:{election_port}"


def dynamic_files(server):
    """All lists of members that a server has committed."""
    return "".join(file.read_text() for file in server.folder.glob("zoo.cfg.dynamic.*[0-9a-f]"))


class MemberTest(EnsembleTest):
    def setUp(self):
        self.ensemble = Ensemble(self._testMethodName, size=0)
        self.addCleanup(self.ensemble.close)

    def succeeds(self, result):
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def fails(self, result, text):
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        self.assertIn(text, result.stderr)

    def new_server(self, server_id):
        server = Server(server_id, self.ensemble.folder / f"server{server_id}")
        self.ensemble.servers[server_id] = server
        return server

    def init(self, server, *words, **options):
        ports = ["--client-port", server.client_port, "--admin-port", server.admin_port]
        self.succeeds(zebu("init", server.folder, *ports, *words, **options))
        text = server.config.read_text()
        server.config.write_text(text.replace("tickTime=2000", "tickTime=500\npreAllocSize=1024"))

    def found(self, size):
        """Servers that were set up one by one, so that each accepts only its own login."""
        servers = [self.new_server(server_id) for server_id in range(1, size + 1)]
        for server in servers:
            self.init(server, "--servers", ",".join(map(line, servers)), "--id", server.id)
        self.ensemble.start()
        return servers

    def by_hand(self, **settings):
        self.ensemble = Ensemble(self._testMethodName, **{**SETTINGS, **settings})
        self.addCleanup(self.ensemble.close)
        self.login = self.ensemble.folder / "login"
        self.login.write_text("digest:super:test\n")
        return self.ensemble

    def member(self, server, *words):
        return zebu("member", *words, "-s", server.folder, cwd=self.ensemble.folder)

    def listed(self, server):
        return {member["id"]: member for member in json.loads(self.member(server, "list", "--json").stdout)["members"]}

    def kinds(self, server):
        return {server_id: member["kind"] for server_id, member in self.listed(server).items()}

    def add(self, through, server_id, *words):
        """Adds a server and sets it up, but doesn't start it."""
        server = self.new_server(server_id)
        result = self.member(through, "add", line(server), "--output", "-", *words)
        self.init(server, "--join", "-", input=self.succeeds(result))
        self.assertIn(f"added server {server_id} ", result.stderr)
        return server

    def follow(self, advice, server):
        """Runs the indented commands that `zebu member add` has printed."""
        ports = iter([server.client_port, server.admin_port])
        for step in re.findall(r"^  zebu (.*)", advice, flags=re.M):
            words = [next(ports) if it == "PORT" else it.replace("DIR", str(server.folder)) for it in shlex.split(step)]
            if words == ["serve", str(server.folder)]:
                server.start()
            else:
                self.succeeds(zebu(*words, cwd=self.ensemble.folder))

    def move_client_port(self, server):
        [server.client_port] = free_ports(1)
        words = ["add", line(server), "--id", server.id, "--move", "--client-port", server.client_port]
        self.assertIn(f";0.0.0.0:{server.client_port}\n", self.succeeds(self.member(server, *words)))
        self.succeeds(zebu("status", "-s", server.folder, "--wait"))

    def begin_load(self):
        """The writes go on through the whole test, but leave the processors to the servers."""
        self.load = Load(self.ensemble, limit=200)
        self.addCleanup(self.end_load)

    def end_load(self):
        load, self.load = self.load, None
        if load is not None:
            load.stop()
        return load

    def under_load(self, server, *words):
        self.load.limit = self.load.count() + 2000
        output = self.succeeds(self.member(server, *words))
        self.load.write_more(50)
        return output

    def check_load(self):
        self.load.write_more(50)
        self.end_load().check(self, self.ensemble)

    def retire(self, server):
        server.stop()
        del self.ensemble.servers[server.id]


class Changes(MemberTest):
    def test_a_standalone_server_grows_to_three_and_shrinks_to_another_one(self):
        first = self.new_server(1)
        self.init(first)
        self.ensemble.start()
        self.ensemble.client().create("/old", b"data")
        first.config.chmod(0o640)

        before = first.config.read_text()
        self.assertIn("would add", self.succeeds(self.member(first, "add", spare_line(), "--dry-run")))
        self.assertEqual(first.config.read_text(), before)
        second = self.add(first, 2, "--own-host", line(first))
        third = self.add(first, 3)
        self.assertEqual(stat.S_IMODE(first.config.stat().st_mode), 0o640)
        self.fails(self.member(first, "promote", "2"), "still runs standalone")

        second.start()
        first.stop()
        self.ensemble.start()
        self.begin_load()
        self.under_load(second, "promote", "2", "3")
        self.assertEqual(sorted(server.mode() for server in (first, second, third)), ["follower", "follower", "leader"])
        self.assertEqual({member["weight"] for member in self.listed(third).values()}, {None})

        self.assertIn("tolerates no failure", self.under_load(first, "remove", "1", "2"))
        self.retire(first)
        self.retire(second)
        third.kill()
        self.ensemble.start()
        self.assertEqual(self.ensemble.client().get("/old")[0], b"data")
        self.check_load()

    def test_two_new_servers_on_one_host_get_a_join_file_each(self):
        first = self.new_server(1)
        self.init(first)
        lines = {2: spare_line(), 3: spare_line()}
        for server_id, name in [(2, "127.0.0.1.join"), (3, "127.0.0.1-3.join"), (2, "127.0.0.1.join")]:
            self.assertIn(f"wrote {name};", self.succeeds(self.member(first, "add", lines[server_id])))
            self.assertEqual(json.loads((self.ensemble.folder / name).read_text())["id"], server_id)

    def test_the_own_host_can_be_corrected_before_the_restart(self):
        first = self.new_server(1)
        self.init(first)
        self.ensemble.start()
        self.succeeds(self.member(first, "add", spare_line(), "--own-host", spare_line()))

        third = self.new_server(3)
        self.succeeds(self.member(first, "add", line(third)))
        result = self.member(first, "add", line(third), "--own-host", line(first), "--output", "-")
        self.init(third, "--join", "-", input=self.succeeds(result))
        self.assertIn(f"the new address of server 1 is {line(first)}", result.stderr)
        self.assertIn("The join file of server 2 has this server's old address", result.stderr)

        first.stop()
        self.ensemble.start()
        self.assertEqual(third.mode(), "observer")

    def test_an_own_host_that_the_new_servers_would_not_accept_is_refused(self):
        self.enterContext(own_network())
        plain, secure = self.new_server(1), self.new_server(2)
        self.init(plain)
        self.init(secure, "--secure")
        add = ["add", "192.0.2.50", "--own-host"]

        self.fails(self.member(secure, *add, "192.0.2.254"), "but not 192.0.2.254")
        self.succeeds(self.member(plain, *add, "192.0.2.254"))
        before = plain.config.read_text()
        self.fails(self.member(plain, *add, "localhost"), "localhost is a loopback address")
        self.assertEqual(plain.config.read_text(), before)

    def test_three_grow_to_five_with_restarts_and_a_member_that_is_down(self):
        first, second, third = self.found(3)
        self.begin_load()
        third.kill()
        fourth = self.add(first, 4)
        fifth = self.add(second, 5)

        result = self.member(first, "promote", "4", "--timeout", "3500")
        self.fails(result, "gave up waiting for server 4")
        self.assertIn("zebu member: waiting for", result.stderr)
        self.assertEqual(self.kinds(first)[4], "observer")

        fourth.start()
        wait_for("server 4 observes", lambda: fourth.mode() == "observer")
        fourth.kill()
        fourth.start()
        self.assertIn("odd number", self.under_load(fourth, "promote", "4"))
        fifth.start()
        self.under_load(fifth, "promote", "5")
        self.assertIn("already a voter", self.under_load(fifth, "promote", "5"))

        self.ensemble.start()
        wait_for("server 3 has the new list", lambda: f"{line(fifth)}:participant" in dynamic_files(third))
        self.assertEqual(self.kinds(third), dict.fromkeys(range(1, 6), "voter"))
        self.check_load()

    def test_a_promotion_that_is_killed_halfway_is_finished_by_repeating_it(self):
        (first,) = self.found(1)
        second = self.add(first, 2)
        self.ensemble.start()
        self.begin_load()

        command = [os.environ["ZEBU"], "member", "promote", "2", "-s", str(first.folder)]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as promotion:
            wait_for("server 2 has the weight 0", lambda: "weight.2=0" in dynamic_files(first))
            promotion.kill()
        second.kill()
        second.start()

        self.under_load(second, "promote", "2")
        self.assertEqual([(it["kind"], it["weight"]) for it in self.listed(first).values()], [("voter", None)] * 2)
        self.check_load()

    def test_the_leader_and_a_dead_member_can_be_removed_but_not_the_quorum(self):
        self.found(5)
        self.begin_load()
        leader = self.ensemble.leader()
        dead, third, *others = self.ensemble.followers()

        self.assertIn("still runs", self.under_load(leader, "remove", leader.id))
        leader.wait_for_log("not a member of its ensemble any more")
        self.assertIn("nothing to remove", self.under_load(leader, "remove", leader.id))
        self.retire(leader)

        dead.kill()
        del self.ensemble.servers[dead.id]
        self.fails(self.member(third, "remove", *(server.id for server in others)), "no working quorum")
        self.under_load(third, "remove", dead.id)

        # The leader counts a silent server for a while.
        frozen = self.ensemble.followers()[0]
        stays, leaves = (server for server in self.ensemble.servers.values() if server is not frozen)
        frozen.pause()
        self.fails(self.member(stays, "remove", leaves.id), f"no working quorum, because of server {frozen.id}")
        frozen.kill()
        self.ensemble.start()
        self.check_load()

    def test_the_client_port_of_another_member_is_refused(self):
        first, second, third = self.found(3)
        for server in [spare_line()], [line(second), "--id", 2, "--move"]:
            result = self.member(first, "add", *server, "--client-port", third.client_port)
            self.fails(result, "server 3 (127.0.0.1) already uses one of these ports")

    def test_a_member_is_not_moved_to_a_port_of_another_program(self):
        first, second, _ = self.found(3)
        [port] = free_ports(1)
        self.enterContext(socket.create_server((second.host, port)))

        for moved in [
            f"{second.host}:{port}:{second.election_port}",
            f"{second.host}:{second.quorum_port}:{port}",
            f"{line(second)};{port}",
        ]:
            self.fails(self.member(first, "add", moved, "--id", 2, "--move"), f"another process uses port {port} ")

    def test_each_member_moves_its_own_client_port(self):
        for server in self.found(3):
            self.move_client_port(server)

    def test_a_member_whose_port_is_taken_at_its_start_hears_how_to_move_it(self):
        [server] = self.found(1)
        self.move_client_port(server)
        server.stop()

        for port in server.quorum_port, server.election_port, server.client_port:
            with socket.create_server((server.host, port)):
                result = zebu("serve", server.config)
            self.assertEqual(result.returncode, 14)
            self.assertIn("or move this server with `zebu member add --move`", result.stderr)

    def test_a_stopped_member_that_is_moved_starts_without_its_old_ports(self):
        first, second, third = servers = self.found(3)
        # Only then do the files of a stopped server tell where the others are.
        for server in servers:
            self.move_client_port(server)
        third.stop()
        for port in third.quorum_port, third.election_port, third.client_port:
            self.enterContext(socket.create_server((third.host, port)))
        self.succeeds(zebu("cli", "-s", first.folder, "create", "/missed"))

        third.quorum_port, third.election_port, third.client_port = free_ports(3)
        words = ["add", line(third), "--id", 3, "--move", "--client-port", third.client_port]
        self.assertIn("Repeat this command with its own zoo.cfg", self.succeeds(self.member(first, *words)))
        self.assertIn("from its next start", self.succeeds(self.member(third, *words)))

        third.start()
        self.succeeds(zebu("status", "-s", first.folder, "--can-stop", "--wait"))
        first.stop()
        wait_for("the others serve", lambda: second.mode() and third.mode())
        self.assertIn("missed", self.ensemble.client(third).get_children("/"))

    def test_the_only_member_moves_its_client_port(self):
        [server] = self.found(1)
        self.move_client_port(server)
        self.move_client_port(server)

    def test_a_machine_is_replaced_without_a_quorum_and_a_member_is_moved(self):
        first, second, third = self.found(3)
        moved = spare_line()
        self.fails(self.member(first, "add", moved, "--id", "3"), "add --move")
        for said in f"moved server 3 to {moved}\n", f"server 3 at {moved} is already a member\n":
            self.assertEqual(self.succeeds(self.member(first, "add", moved, "--id", "3", "--move")), said)
            self.assertEqual(self.listed(first)[3]["address"], moved)
            wait_for("all serve", lambda: all(member["serving"] for member in self.listed(first).values()))
        self.assertEqual(list(self.ensemble.folder.glob("*.join")), [])

        second.kill()
        third.kill()
        wait_for("server 1 has no quorum", lambda: not first.mode())
        self.assertIn("No leader answers", self.succeeds(self.member(first, "list")))
        self.assertIn("already a member", self.succeeds(self.member(first, "add", "3")))
        file = self.ensemble.folder / "127.0.0.1.join"
        self.assertEqual(stat.S_IMODE(file.stat().st_mode), 0o600)

        third.folder = self.ensemble.folder / "replacement"
        self.init(third, "--join", file)
        self.ensemble.start()

    def test_the_printed_steps_work_on_one_host(self):
        (first,) = self.found(1)
        second = self.new_server(2)
        (self.ensemble.folder / "other place").mkdir()
        self.follow(self.succeeds(self.member(first, "add", line(second), "-o", "other place/2.join")), second)
        self.assertEqual(self.kinds(first), {1: "voter", 2: "voter"})

    def test_a_removal_is_undone_whether_the_server_runs_or_not(self):
        self.found(3)
        self.ensemble.client().create("/old")
        stays, (_, removed) = self.ensemble.leader(), self.ensemble.followers()

        def remove():
            self.succeeds(self.member(stays, "remove", removed.id))
            wait_for("it knows", lambda: "not a member any more" in self.member(removed, "add", stays.id).stderr)

        remove()
        self.assertIn("would add server 4 ", self.succeeds(self.member(stays, "add", spare_line(), "--dry-run")))
        said = self.succeeds(self.member(stays, "add", line(removed)))
        self.assertRegex(said, f"added server {removed.id} .* again.*\nIt still runs")
        self.assertEqual(list(self.ensemble.folder.glob("*.join")), [])
        self.succeeds(self.member(stays, "promote", removed.id))
        removed.stop()
        self.ensemble.start()

        remove()
        removed.stop()
        self.assertIn("on the host of a member", zebu("serve", removed.folder).stderr)
        self.assertIn("empty, and not a member", zebu("data", "reset", "--discard", removed.folder).stdout)
        self.follow(self.succeeds(self.member(stays, "add", line(removed))), removed)
        self.assertEqual(self.kinds(stays), dict.fromkeys([1, 2, 3], "voter"))
        self.assertTrue(self.ensemble.client(removed).exists("/old"))

    def test_a_member_is_known_by_its_address_also_after_its_removal(self):
        (first,) = self.found(1)
        by_name = spare_line("localhost")
        self.succeeds(self.member(first, "add", by_name))
        by_address = by_name.replace("localhost", "127.0.0.1")
        self.assertIn("removed server 2 (localhost)", self.succeeds(self.member(first, "remove", by_address)))
        self.assertIn("the members are server 1 ", self.succeeds(self.member(first, "remove", by_address)))

    def test_a_member_that_was_down_learns_the_members_from_a_removed_one(self):
        first, second, third = self.found(3)
        third.stop()
        for server_id in 4, 5:
            self.add(first, server_id).start()
        self.succeeds(self.member(first, "promote", "4", "5"))
        self.assertIn("start it before you stop the removed", self.succeeds(self.member(first, "remove", "1", "2")))
        self.retire(second)
        third.start()
        wait_for("server 3 follows", lambda: third.mode() in ("follower", "leader"))

    def test_a_server_that_cannot_write_its_files_is_noticed(self):
        (first,) = self.found(1)
        self.assertNotIn("has not written", self.member(first, "add", spare_line()).stderr)
        # No mode stops root, so the file is put back instead.
        before = first.config.read_text()
        self.succeeds(self.member(first, "add", spare_line()))
        first.config.write_text(before)
        self.assertIn("has not written its present members", self.member(first, "remove", "2", "--dry-run").stderr)

    def test_a_line_beside_the_dynamic_file_has_a_remedy(self):
        (first,) = self.found(1)
        wait_for("it has a dynamic file", lambda: "dynamicConfigFile=" in first.config.read_text())
        first.stop()
        first.config.write_text(first.config.read_text() + f"server.2={spare_line()}\n")
        self.assertIn("change the members with `zebu member`", zebu("serve", first.folder).stderr)

    def test_the_id_of_a_dead_removed_server_is_not_given_to_another(self):
        first, _, third = self.found(3)
        self.retire(third)
        self.succeeds(self.member(first, "remove", "3"))
        self.assertIn("added server 4 ", self.succeeds(self.member(first, "add", spare_line())))

    def test_a_port_for_tls_stays_out_of_the_list_that_java_clients_parse(self):
        first, second = self.new_server(1), self.new_server(2)
        self.init(first, "--secure", "--servers", line(first), "--id", 1)
        first.start()
        self.succeeds(zebu("status", "-s", first.folder, "--wait"))

        added = self.member(first, "add", line(second), "--client-port", second.client_port, "--output", "-")
        join_file = self.succeeds(added)
        self.assertIn(f"secureClientPort={second.client_port}", join_file)
        self.init(second, "--join", "-", input=join_file)
        second.start()
        self.assertIn(f"secureClientPort={second.client_port}\n", second.config.read_text())
        self.succeeds(zebu("status", "-s", second.folder, "--wait"))

        moved = spare_line()
        said = self.succeeds(self.member(first, "add", moved, "--id", "2", "--move", "--client-port", 2281))
        self.assertIn("Set secureClientPort=2281 in its zoo.cfg", said)
        self.succeeds(self.member(first, "promote", "2"))

        members = self.succeeds(zebu("cli", "-s", second.folder, "config"))
        self.assertIn(f"server.2={moved}:participant\n", members)

    def test_a_secure_standalone_server_grows(self):
        first = self.new_server(1)
        self.init(first, "--secure")
        first.start()
        self.succeeds(zebu("cli", "-s", first.folder, "--wait-for-connection", "create", "/old", "data"))
        self.fails(self.member(first, "add", spare_line(), "--own-host", "127.0.0.2"), "but not 127.0.0.2")

        second = self.add(first, 2, "--own-host", line(first))
        first.stop()
        first.start()
        second.start()
        self.succeeds(self.member(second, "promote", "2"))
        self.assertEqual(self.succeeds(zebu("cli", "-s", second.folder, "get", "/old")), "data\n")

        first.kill()
        wait_for("server 2 has no quorum", lambda: not self.listed(second)[2]["serving"])
        self.assertEqual(self.listed(second)[1]["address"], line(first))
        join = json.loads(self.succeeds(self.member(second, "add", "1", "--output", "-")))
        self.assertIn(f"server.1={line(first)}:participant", join["members"])


class Mistakes(MemberTest):
    def test_swapped_arguments_of_a_restore_are_named(self):
        (server,) = self.found(1)
        backup = self.ensemble.folder / "backup"
        self.succeeds(zebu("backup", backup, "-s", server.folder))
        self.fails(zebu("restore", server.folder, backup), "the backup comes first")

    def test_a_dry_run_of_a_restore_is_refused_like_the_real_one(self):
        (server,) = self.found(1)
        backup = self.ensemble.folder / "backup"
        self.succeeds(zebu("backup", backup, "-s", server.folder))
        restore = ["restore", backup, "--running", "--dry-run", "-s", server.folder]
        self.succeeds(zebu(*restore))

        self.ensemble.client().create("/new")
        self.fails(zebu(*restore), "add --replace")
        self.fails(zebu(*restore, "--replace"), "Set admin.restore.enabled=true")
        self.fails(zebu(*restore[:-1], f"127.0.0.1:{server.admin_port}", "--auth", "other:x"), "access denied")

    @needs_namespaces
    def test_a_user_without_rights_hears_that(self):
        (server,) = self.found(1)
        home, data, backup = server.folder, server.folder / "data", self.ensemble.folder / "backup"
        self.ensemble.client().create("/old")
        self.succeeds(zebu("backup", backup, "-s", home))
        server.stop()
        log, snapshot = (next(data.glob(f"version-2/{kind}.*")) for kind in ("log", "snapshot"))

        def expect_denial(*words):
            command = [*UNPRIVILEGED, os.environ["ZEBU"], *words]
            result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, cwd=self.ensemble.folder)
            self.assertNotEqual(result.returncode, 0, words)
            self.assertIn("permission denied; run this command as root or as the server's user", result.stderr, words)

        for closed in home, server.config, data, data / "version-2":
            mode = closed.stat().st_mode
            closed.chmod(0)
            for place in home, server.config:
                for words in "data verify", "data accept", "data reset", "purge", "log dump", "snapshot verify":
                    expect_denial(*words.split(), place)
                expect_denial("data", "move-log", place, "logs")
                expect_denial("backup", "other", "--from", place)
                expect_denial("restore", "--replace", backup, place)
            if closed != server.config:
                expect_denial("log", "verify", log)
                expect_denial("log", "cut", log, "--after", "1:1")
                expect_denial("snapshot", "dump", snapshot)
            closed.chmod(mode)

        for closed in home / "operator.login", data / "myid":
            closed.chmod(0)
        expect_denial("member", "add", spare_line(), "-s", home)


class HandMade(MemberTest):
    def test_client_ports_groups_and_weights_are_kept(self):
        ensemble = self.by_hand()
        for server in ensemble.servers.values():
            text = server.config.read_text()
            for peer in ensemble.servers.values():
                text = text.replace(f"{line(peer)}:participant", f"{line(peer)};{peer.address}")
            server.config.write_text(text + "group.1=1:2\ngroup.2=3\nweight.1=2\n")
        ensemble.start()
        first = ensemble[1]
        login = ["--auth-file", self.login]

        fourth = self.new_server(4)
        self.fails(self.member(first, "add", line(fourth), *login), "already uses one of these ports")
        join = self.succeeds(self.member(first, "add", f"{line(fourth)};{fourth.client_port}", "-o", "-", *login))
        self.init(fourth, "--join", "-", input=join)
        fourth.start()
        self.fails(self.member(first, "promote", "4", *login), "choose one with --group")
        self.succeeds(zebu("member", "promote", "4", "--group", "2", "-s", first.address, *login))

        text = ensemble.client(first).get("/zookeeper/config")[0].decode()
        lines = [f"server.{it.id}={line(it)}:participant;{it.address}" for it in ensemble.servers.values()]
        self.assertEqual(text.splitlines()[:7], [*lines, "group.1=1:2", "group.2=3:4", "weight.1=2"])

    def test_no_wildcard_is_passed_on_and_the_leader_need_not_serve(self):
        ensemble = self.by_hand(leaderServes="no")
        for server in ensemble.servers.values():
            text = server.config.read_text()
            server.config.write_text(text.replace(f"server.{server.id}=127.0.0.1", f"server.{server.id}=0.0.0.0"))
            server.start()
        wait_for("a leader", lambda: any(server.mode() == "follower" for server in ensemble.servers.values()))

        for server in ensemble.servers.values():
            words = ["add", spare_line(), "-o", "-", "--own-host", "127.0.0.1"]
            self.assertNotIn("=0.0.0.0", self.succeeds(self.member(server, *words, "--auth-file", self.login)))
        self.assertEqual(len(self.listed(ensemble[1])), 6)

    def test_disabled_reconfiguration_has_a_remedy_and_still_gives_a_join_file(self):
        first = self.by_hand(reconfigEnabled=None).start()[1]
        self.fails(self.member(first, "remove", "3", "--auth-file", self.login), "#change-members-by-restart")
        self.assertIn("already a member", self.succeeds(self.member(first, "add", "3")))

    def test_bad_input_changes_nothing(self):
        self.by_hand().start()
        first = self.ensemble[1]
        login = ["--auth-file", self.login]
        wrong_login = self.ensemble.folder / "wrong"
        wrong_login.write_text("digest:super:wrong\n")
        before = self.ensemble.client(first).get("/zookeeper/config")

        for words, message in [
            (["remove", "3"], "needs a superuser's login"),
            (["remove", "3", "--dry-run", "--auth-file", wrong_login], "may not change the members"),
            (["remove", "127.0.0.1", *login], "has the servers 1, 2, 3"),
            (["remove", "localhost", *login], "has the address of server 1"),
            (["remove", "3", "9", *login], "server 9 is not a member, and is not known as a former one"),
            (["remove", "127.0.0.9", *login], "The members are server 1 (127.0.0.1), server 2"),
            (["remove", "1", "2", "3", *login], "no voter would remain"),
            (["remove", "2", "3", *login], "standaloneEnabled=false"),
            (["promote", "4", *login], "server 4 is not a member"),
            (["add", spare_line("0.0.0.0"), *login], "stands for all addresses"),
            (["add", "192.0.2.1", "--dry-run", *login], "loopback address"),
            (["add", spare_line(), "--move", *login], "--move needs a member"),
            (["add", spare_line(), "--output", first.config, *login], "is no join file"),
            (["add", spare_line(), "--output", "missing/file", *login], "can't write the join file"),
        ]:
            with self.subTest(words):
                self.fails(self.member(first, *words), message)
        self.fails(zebu("member", "add", spare_line(), "-s", first.address), "run this on a member's host")
        self.fails(zebu("member", "remove", "3", "-s", f"127.0.0.1:{free_ports(1)[0]}"), "no server answers")
        self.assertIn("would remove server 3", self.succeeds(self.member(first, "remove", "3", "--dry-run", *login)))

        reader, terminal = pty.openpty()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, terminal)
        command = [os.environ["ZEBU"], "member", "add", "3", "-o", "-", "-s", first.folder]
        result = subprocess.run(command, stdout=terminal, stderr=subprocess.PIPE, text=True, timeout=PATIENCE)
        self.assertEqual((result.returncode, "not printed on a terminal" in result.stderr), (1, True))

        self.assertEqual(self.ensemble.client(first).get("/zookeeper/config"), before)


if __name__ == "__main__":
    unittest.main()
