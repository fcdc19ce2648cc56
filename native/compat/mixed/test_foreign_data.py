"""Apache's server sends no lineage. Its foreign data must still not replace that of a working quorum."""

import re
import shutil

from mixed import MixedTest, become, zebu


class ForeignData(MixedTest):
    def test_a_later_epoch_of_another_ensemble_does_not_win(self):
        other = self.of("zebu", "zebu", "zebu")
        for _ in range(6):
            other.leader().kill()
            other.start()
        other.client(other[3]).create("/foreign")
        other[3].stop()

        ensemble = self.of("zebu", "zebu", "zebu")
        ensemble[3].stop()
        ensemble.client(ensemble[1]).create("/live")
        shutil.rmtree(ensemble[3].folder / "version-2")
        shutil.copytree(other[3].folder / "version-2", ensemble[3].folder / "version-2")
        become(ensemble[3], "apache")
        ensemble[3].start()

        for server in (ensemble[1], ensemble[2]):
            server.wait_for_log("ignoring server 3")
        for server in (ensemble[1], ensemble[2]):
            server.stop()
            server.start()
            self.assertCountEqual(ensemble.client(server).get_children("/"), ["live", "zookeeper"])
        self.assertEqual(ensemble[3].mode(), "")

    def test_a_former_standalone_server_does_not_follow_another_leader_of_its_epoch(self):
        alone = self.of("zebu")
        alone.client(alone[1]).create("/old")
        alone[1].stop()

        ensemble = self.of("zebu", "apache", "apache")
        ensemble[1].stop()
        for number in range(10):
            ensemble.client(ensemble[2]).create(f"/new{number}")
        shutil.rmtree(ensemble[1].folder / "version-2")
        shutil.copytree(alone[1].folder / "version-2", ensemble[1].folder / "version-2")

        ensemble[1].start()
        ensemble[1].wait_for_log("another ensemble")
        self.assertEqual(ensemble[1].mode(), "")
        ensemble[1].stop()
        zebu("data", "verify", ensemble[1].folder)

    def test_a_member_that_wrote_alone_does_not_lead_those_that_went_on(self):
        for meets_a_leader in (True, False):
            ensemble = self.of("zebu", "apache", "apache")
            ensemble[1].stop()
            ensemble.client(ensemble[2]).create("/quorum")

            together = ensemble[1].config.read_text()
            ensemble[1].config.write_text(re.sub(r"server\.[23]=.*", "", together))
            zebu("data", "accept", ensemble[1].config)
            for number in range(3):
                ensemble[1].start()
                ensemble.client(ensemble[1]).create(f"/alone{number}")
                ensemble[1].stop()
            ensemble[1].config.write_text(together)

            if meets_a_leader:
                ensemble[1].start()
                ensemble[1].wait_for_log("another ensemble")
            for server in (ensemble[2], ensemble[3]):
                server.kill()
            for server in ensemble.servers.values():
                if not server.process:
                    server.start()
            self.assertCountEqual(ensemble.client(ensemble[2]).get_children("/"), ["quorum", "zookeeper"])
