"""Servers that were started and tried before they got their final configuration."""

import contextlib

from ensemble import EnsembleTest, synced, wait_for
from kazoo.exceptions import NoNodeError
from machines import Machines, voters

THREE = voters((1, 2, 3))


class TriedServers(EnsembleTest):
    def try_alone(self, has_log_dir=False, **settings):
        """Each server gets other transactions under the same zxids, but no znode."""
        self.ensemble = Machines(self._testMethodName, size=3)
        self.addCleanup(self.ensemble.close)
        self.ensemble.settings |= settings
        self.has_log_dir = has_log_dir
        for server in self.ensemble.servers.values():
            self.restart(server, {})
            for _ in range(server.id):
                client = self.ensemble.client(server)
                with contextlib.suppress(NoNodeError):
                    client.delete("/missing")
                client.stop()
        return self.ensemble

    def restart(self, server, members):
        if self.has_log_dir:
            self.ensemble.settings["dataLogDir"] = server.folder / "log"
        self.ensemble.restart(server.id, members)

    def join(self, *order):
        for server in self.ensemble.running():
            server.stop()
        for server_id in order:
            self.restart(self.ensemble[server_id], THREE)
        self.ensemble.all_serve()

    def assert_one_history(self, *names):
        """A follower checks the digest of each transaction, so the last write compares the trees."""
        clients = [self.ensemble.client(server) for server in self.ensemble.running()]
        clients[0].create("/last")
        for client in clients:
            self.assertCountEqual(synced(client).get_children("/"), ["zookeeper", "last", *names])
        for field in ("zk_global_sessions", "zk_znode_count", "zk_digest_mismatches_count"):
            self.assertEqual(len({server.monitored()[field] for server in self.ensemble.running()}), 1, field)
        self.assertEqual(len({server.zxid() for server in self.ensemble.running()}), 1)
        self.assertEqual(self.ensemble.log_lines("mismatch", "another ensemble", "replaced-by"), [])

    def test_they_form_an_ensemble(self):
        for settings in ({}, {"has_log_dir": True}, {"snapCount": 2}):
            self.try_alone(**settings)
            self.join(1, 2, 3)
            self.assert_one_history()
            self.ensemble.close()

    def test_one_of_them_keeps_its_znodes(self):
        for owner, has_log_dir in ((1, False), (2, True), (3, False)):
            ensemble = self.try_alone(has_log_dir)
            client = ensemble.client(ensemble[owner])
            client.create("/kept")
            client.stop()
            self.join(1, 2, 3)
            self.assert_one_history("kept")
            ensemble.close()

    def test_one_of_them_joins_a_running_ensemble(self):
        ensemble = self.try_alone()
        self.join(1, 2)
        ensemble.client(ensemble[1]).create("/kept")
        self.restart(ensemble[3], THREE)
        self.assert_one_history("kept")

    def test_a_client_that_stays_connected_gets_a_new_session(self):
        for settings in ({}, {"snapCount": 2}):
            ensemble = self.try_alone(**settings)
            # The ensemble will begin with a lower epoch than this server has now.
            self.restart(ensemble[2], {})
            client = ensemble.client(ensemble[2])
            client.exists("/")
            old = client.client_id

            self.join(1, 2, 3)
            wait_for("it has a new session", lambda client=client, old=old: client.client_id not in (None, old))
            client.create("/new")
            ensemble.close()
