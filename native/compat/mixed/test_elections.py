"""The smallest quorum elects a leader, whichever kind of server wins."""

from mixed import MixedTest, kind_of


class Elections(MixedTest):
    def test_two_voters_elect_apaches_server(self):
        self.assertEqual(kind_of(self.of("zebu", "apache").leader()), "apache")

    def test_two_voters_elect_zebu(self):
        self.assertEqual(kind_of(self.of("apache", "zebu").leader()), "zebu")

    def test_apaches_server_takes_over_when_only_one_zebu_is_left(self):
        ensemble = self.of("zebu", "apache", "zebu")
        ensemble[3].kill()
        self.assertEqual(kind_of(ensemble.leader()), "apache")
