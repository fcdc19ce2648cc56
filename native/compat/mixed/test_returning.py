"""A server returns to a leader of the other kind after it missed more transactions than the leader keeps in memory."""

# First, because it adds the folder of `load` to the path.
from mixed import MixedTest, kind_of

# isort: split
from load import Load

# More than commitLogCount (500), and several snapshots.
MISSED = 5000


class Returning(MixedTest):
    def returns(self, returning: str, leading: str, factor: int) -> list[str]:
        """Lets a server of one kind return to a leader of the other kind. Returns the log lines about it."""
        ensemble = self.led_by_the_last(returning, leading, leading, snapshotSizeFactor=factor)
        server = ensemble[1]
        self.assertEqual(kind_of(server), returning)
        load = Load(ensemble)
        load.wait_for_more(300)
        server.kill()
        load.wait_for_more(MISSED)
        server.start()
        ensemble.all_serve()
        load.wait_for_more(300)
        load.stop()
        load.check(self, ensemble)
        self.assertGreater(self.same_trees(), MISSED)
        self.assertEqual(self.wrong_digests(), {})
        return ensemble.log_lines("synchronising server 1 from")

    def test_one_of_apache_gets_our_log(self):
        self.assertIn("by DIFF, in the background", self.returns("apache", "zebu", 100)[-1])

    def test_one_of_apache_gets_our_snapshot(self):
        self.assertIn("by SNAP, in the background", self.returns("apache", "zebu", -1)[-1])

    def test_a_zebu_gets_apaches_log(self):
        self.returns("zebu", "apache", 100)

    def test_a_zebu_gets_apaches_snapshot(self):
        self.returns("zebu", "apache", -1)
