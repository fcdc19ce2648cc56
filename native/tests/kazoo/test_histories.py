"""Data that looks like that of the ensemble, and is not: forks, and directories without a stored lineage."""

import shutil

from command_line import zebu
from ensemble import Ensemble, EnsembleTest, wait_for

STAYS_OUT = "This server keeps its data and serves no clients"
ALONE = {f"server.{n}" for n in (1, 2)}


class Histories(EnsembleTest):
    def new(self, **settings):
        self.ensemble = Ensemble(self._testMethodName, **settings)
        self.addCleanup(self.ensemble.close)
        return self.ensemble.start()

    def write(self, server, name, count=1):
        client = self.ensemble.client(server)
        client.ensure_path(name)
        for result in [client.create_async(f"{name}/n", sequence=True) for _ in range(count)]:
            result.get()
        client.stop()

    def assert_serves(self, server, *names):
        client = self.ensemble.client(server)
        client.sync("/")
        self.assertCountEqual(client.get_children("/"), ["zookeeper", *names])
        client.stop()

    def assert_third_stays_out(self, *names):
        """Also when the other two are killed and it is the first that each of them finds."""
        first, second, third = self.ensemble.servers.values()
        third.start()
        third.wait_for_log(STAYS_OUT)
        for order in ((first, second), (second, first)):
            first.kill()
            second.kill()
            for server in order:
                known = len(server.log.read_text())
                server.start()
                server.wait_for_log("election round", known)
            self.assert_serves(first, *names)
            self.assert_serves(second, *names)
        self.assertEqual((third.alive(), third.mode()), (True, ""))

    def with_third_behind(self):
        ensemble = self.new()
        self.write(ensemble[3], "/both")
        ensemble[3].stop()
        self.write(ensemble[1], "/quorum")
        return ensemble

    def start_third_alone(self):
        third = self.ensemble[3]
        lines = third.config.read_text().splitlines(keepends=True)
        third.config.write_text("".join(line for line in lines if line.split("=")[0] not in ALONE))
        self.assertEqual(zebu("data", "accept", third.config).returncode, 0)
        third.start()

    def test_a_member_that_ran_alone_keeps_its_writes_and_replaces_nothing(self):
        ensemble = self.with_third_behind()
        for _ in range(3):
            self.start_third_alone()
            self.write(ensemble[3], "/alone")
            ensemble[3].stop()

        ensemble.configure(ensemble[3], {"readonlymode.enabled": "true"})
        self.assert_third_stays_out("both", "quorum")

        ensemble[3].stop()
        self.start_third_alone()
        self.assert_serves(ensemble[3], "both", "alone")

    def test_a_member_that_ran_alone_without_a_write_returns(self):
        ensemble = self.with_third_behind()
        for _ in range(3):
            self.start_third_alone()
            wait_for("it serves alone", ensemble[3].mode)
            ensemble[3].stop()

        ensemble[2].stop()
        ensemble.configure(ensemble[3], {})
        ensemble[3].start()
        self.assert_serves(ensemble[3], "both", "quorum")

    def test_a_survivor_that_ran_alone_without_a_write_leads_empty_servers(self):
        ensemble = self.new()
        self.write(ensemble[3], "/both")
        for server in ensemble.servers.values():
            server.stop()
        self.start_third_alone()
        wait_for("it serves alone", ensemble[3].mode)
        ensemble[3].stop()

        ensemble.configure(ensemble[3], {})
        ensemble[3].start()
        for server in (ensemble[1], ensemble[2]):
            shutil.rmtree(server.folder / "version-2")
            server.start()
        self.assert_serves(ensemble[3], "both")

    def test_a_foreign_snapshot_without_a_lineage_stays_out(self):
        other = self.new(snapCount=50)
        self.write(other[3], "/foreign", 400)
        other[3].stop()
        (other[3].folder / "version-2/zebu.manifest").unlink()

        ensemble = self.new()
        self.write(ensemble[1], "/live", 5)
        ensemble[3].stop()
        shutil.rmtree(ensemble[3].folder / "version-2")
        shutil.copytree(other[3].folder / "version-2", ensemble[3].folder / "version-2")
        self.assert_third_stays_out("live")

    def test_own_data_needs_no_stored_lineage(self):
        ensemble = self.new(snapCount=50)
        for server in ensemble.servers.values():
            self.write(server, "/live", 100)
            server.stop()
            (server.folder / "version-2/zebu.manifest").unlink()
            ensemble.start()
            self.assert_serves(server, "live")
        self.assertEqual(ensemble.log_lines("another ensemble"), [])
