"""Servers know where their data comes from: restores, copies, new disks, and member lists that an operator writes."""

import shutil
import signal
import socket
import time

import raw
from command_line import zebu
from ensemble import EnsembleTest, synced, wait_for
from machines import FOREIGN, OBSERVER, RECONFIG, Machines, reconfigure, voters

THREE, FOUR = voters((1, 2, 3)), voters((1, 2, 3, 4))


class Identity(EnsembleTest):
    def begin(self, members=THREE, **settings):
        self.ensemble = Machines(self._testMethodName)
        self.addCleanup(self.ensemble.close)
        self.ensemble.settings |= settings
        for server_id in members:
            self.ensemble.restart(server_id, members)
        self.ensemble.all_serve()
        self.create("/first")
        return self.ensemble

    def create(self, path):
        client = self.ensemble.client(self.ensemble.leader())
        client.create(path)
        client.stop()

    def read(self, server, what):
        wait_for(f"server {server.id} serves", server.mode)
        client = synced(self.ensemble.client(server))
        result = what(client)
        client.stop()
        return result

    def names(self, server):
        return set(self.read(server, lambda client: client.get_children("/"))) - {"zookeeper"}

    def members(self, server):
        text = self.read(server, lambda client: client.get("/zookeeper/config")[0].decode())
        return [line for line in text.splitlines() if line.startswith("server.")]

    def stop_all(self):
        for server in self.ensemble.running():
            server.stop()

    def restore(self, file, *servers):
        for server in servers:
            shutil.rmtree(server.data())
            self.assertEqual(zebu("restore", file, server.config).returncode, 0)

    def backup(self):
        file = self.ensemble.folder / "backup"
        self.stop_all()
        self.assertEqual(zebu("backup", file, "--from", self.ensemble[3].config).returncode, 0)
        return file

    def assert_third_stays_out(self):
        first, second, third = (self.ensemble[server_id] for server_id in THREE)
        known = len(third.log.read_text())
        for server in (third, first, second):
            server.start()
        third.wait_for_log(FOREIGN, known)
        self.assertEqual((self.names(first), self.names(second), third.mode()), ({"first"}, {"first"}, ""))

    def test_a_member_without_a_lineage_does_not_undo_a_restore(self):
        ensemble = self.begin()
        file = self.backup()
        for server_id in THREE:
            ensemble[server_id].start()
        self.create("/mistake")
        self.names(ensemble[3])

        self.stop_all()
        (ensemble[3].data() / "zebu.manifest").unlink()
        self.restore(file, ensemble[1], ensemble[2])
        self.assert_third_stays_out()

    def test_a_second_restore_of_the_same_backup_begins_another_history(self):
        ensemble = self.begin()
        file = self.backup()
        self.restore(file, *(ensemble[server_id] for server_id in THREE))
        for server_id in THREE:
            ensemble[server_id].start()
        ensemble.all_serve()
        self.create("/mistake")
        self.names(ensemble[3])

        self.stop_all()
        self.restore(file, ensemble[1], ensemble[2])
        self.assert_third_stays_out()

    def test_a_copy_with_other_members_forms_its_own_ensemble(self):
        ensemble = self.begin(**RECONFIG)
        ensemble.restart(4, FOUR)
        reconfigure(ensemble[1], ensemble.lines(FOUR))
        self.stop_all()

        # These stand in for the original.
        ports = [(ensemble[server_id].host, ensemble[server_id].election_port) for server_id in FOUR]
        originals = [self.enterContext(socket.create_server(port)) for port in ports]
        for server_id in THREE:
            ensemble[server_id].move_ports()
        for server_id in THREE:
            ensemble.restart(server_id, THREE)

        for _ in ("as the operator has written them", "as the servers have"):
            self.assertEqual((self.names(ensemble[1]), self.members(ensemble[2])), ({"first"}, ensemble.lines(THREE)))
            self.stop_all()
            for server_id in THREE:
                ensemble[server_id].start()

        self.assertTrue(ensemble[1].logged("the data has other members than the configuration"))
        for original in originals:
            original.setblocking(False)
            self.assertRaises(BlockingIOError, original.accept)

    def test_a_copy_without_reconfiguration_does_not_send_clients_to_the_original(self):
        ensemble = self.begin(FOUR, **RECONFIG)
        reconfigure(ensemble[1], ensemble.lines(THREE))
        self.names(ensemble[1])
        self.names(ensemble[2])
        self.stop_all()

        ensemble.settings |= {"reconfigEnabled": "false", "standaloneEnabled": "true"}
        for members in ([1, 2], []):
            if not members:
                ensemble[1].stop()
                ensemble.set_members(1, voters(members))
                self.assertEqual(zebu("data", "accept", ensemble[1].config).returncode, 0)
            for server_id in members or [1]:
                ensemble.restart(server_id, voters(members))
            self.assertEqual(self.members(ensemble[1]), ensemble.lines(voters(members)))

    def test_if_no_history_has_a_quorum_all_servers_say_so(self):
        ensemble = self.begin()
        self.restore(self.backup(), ensemble[1])
        shutil.rmtree(ensemble[2].data())
        ensemble[1].start()
        ensemble[3].start()
        ensemble[1].wait_for_log("Start server 2. The data that a quorum has will be served")

        ensemble[2].start()
        for server_id in THREE:
            ensemble[server_id].wait_for_log("2 can't vote because of lost or missing data. No data has a quorum")

    def test_configuration_files_that_cannot_be_written_do_not_undo_a_reconfiguration(self):
        ensemble = self.begin(FOUR, **RECONFIG)
        self.stop_all()
        for server_id in FOUR:
            # Even root can't replace this, so zoo.cfg keeps its server lines.
            (ensemble[server_id].folder / "zoo.cfg.tmp").mkdir()
            ensemble.restart(server_id, FOUR)
        ensemble.all_serve()
        reconfigure(ensemble[1], ensemble.lines(THREE))
        for server_id in THREE:
            self.assertEqual(self.members(ensemble[server_id]), ensemble.lines(THREE))

        self.stop_all()
        for server_id in (1, 2):
            ensemble[server_id].start()
        self.assertEqual(self.members(ensemble[1]), ensemble.lines(THREE))

        # Earlier versions have not stored that the change is committed. It takes a quorum of the old members, too.
        self.stop_all()
        for server_id in THREE:
            (ensemble[server_id].data() / "zebu.manifest").unlink()
            ensemble[server_id].start()
        self.assertEqual(self.members(ensemble[1]), ensemble.lines(THREE))

    def test_a_server_without_its_data_serves_no_reads_and_says_what_helps(self):
        ensemble = self.begin(**{"readonlymode.enabled": "true"})
        ensemble[3].stop()
        ensemble[2].stop()
        shutil.rmtree(ensemble[2].data())
        ensemble[2].start()

        wait_for("server 1 serves reads", lambda: ensemble[1].mode() == "read-only")
        time.sleep(1)
        with socket.create_connection((ensemble[2].host, ensemble[2].client_port), 5) as connection:
            connection.sendall(raw.frame(raw.connect_request(30000)[:44] + b"\x01"))
            self.assertEqual(connection.recv(4), b"")

        for server in (ensemble[1], ensemble[2]):
            server.wait_for_log("server 2 can't vote because of lost or missing data. Start server 3.")

    def test_empty_servers_wait_for_a_slow_server_that_has_the_data(self):
        ensemble = self.begin()
        self.stop_all()
        ensemble[1].start()
        wait_for("server 1 has started again", lambda: len(ensemble[1].logged("election port: listening")) == 2)
        ensemble[1].pause()
        for server in (ensemble[2], ensemble[3]):
            shutil.rmtree(server.data())
            server.start()

        time.sleep(1.5)
        ensemble[1].process.send_signal(signal.SIGCONT)
        ensemble[1].wait_for_log("can't vote because of lost or missing data")
        self.assertEqual([server.mode() for server in ensemble.running()], [""] * 3)

    def test_empty_voters_ask_an_observer_that_has_the_data(self):
        ensemble = self.begin(THREE | {4: OBSERVER})
        self.assertEqual(self.names(ensemble[4]), {"first"})
        emptied = [ensemble[server_id] for server_id in THREE]
        for server in emptied:
            server.stop()
            shutil.rmtree(server.data())

        # By now the observer repeats its question only rarely.
        time.sleep(4)
        for server in emptied:
            server.start()
        ensemble[3].wait_for_log("no leader for")
        self.assertEqual([server.mode() for server in emptied], [""] * 3)
