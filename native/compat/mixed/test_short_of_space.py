"""Zebu servers with small disks stay up beside one of Apache's, whoever leads and wherever the client writes."""

# First, because it adds the folder of `scarcity` to the path.
from mixed import Mixed, MixedTest, kind_of

# isort: split
from ensemble import wait_for
from scarcity import Filler, mount_disk


class Scarcity(MixedTest):
    def fill(self, leading: str, writing: str) -> None:
        kinds = ["zebu", "zebu", "apache"] if leading == "apache" else ["apache", "zebu", "zebu"]
        ensemble = self.ensemble = Mixed(self._testMethodName, kinds, **{"autopurge.purgeInterval": 1})
        ours = [server for server in ensemble.servers.values() if kind_of(server) == "zebu"]
        for server in ours:
            mount_disk(self, server.folder / "version-2", 40)
        self.addCleanup(ensemble.close)

        early = ensemble.start().leader()
        if kind_of(early) != leading:
            early.kill()
            wait_for(f"{leading} leads", lambda: kind_of(ensemble.leader()) == leading)
            ensemble.start()

        target = next(server for server in ensemble.servers.values() if kind_of(server) == writing)
        filler = Filler(ensemble.client(target, timeout=30.0), 100_000, 10)
        for _ in range(2):
            filler.fill()
            ensemble.all_serve()
            filler.delete_most()
            filler.await_room()

        for server in ours:
            self.assertTrue(server.alive())
            self.assertEqual(filler.lost(ensemble.client(server)), set())

    def test_a_client_of_apaches_leader(self):
        self.fill("apache", "apache")

    def test_a_client_of_our_follower(self):
        self.fill("apache", "zebu")

    def test_a_client_of_apaches_follower(self):
        self.fill("zebu", "apache")
