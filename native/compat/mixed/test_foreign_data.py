"""Apache's server sends no lineage. Its foreign data must still not replace that of a working quorum."""

import shutil

from mixed import MixedTest, become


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
