"""An Apache observer with observerMasterPort reaches leaders of both kinds through a Zebu follower."""

# First, because it adds the folder of `ensemble` to the path.
from mixed import Mixed, MixedTest, kind_of

# isort: split
from ensemble import free_ports, wait_for


class ObserverMaster(MixedTest):
    def observes(self, leading):
        (port,) = free_ports(1)
        # All servers have the same address, so only one voter can open the port.
        settings = {"observerMasterPort": lambda server: port if server.id in (1, 4) else None}
        kinds = ("zebu", leading, leading, "apache")
        ensemble = self.ensemble = Mixed(self._testMethodName, kinds, observers=1, **settings)
        self.addCleanup(ensemble.close)
        ensemble[2].start()
        ensemble[3].start()
        wait_for("server 2 or 3 leads", ensemble[2].mode)
        self.assertEqual(kind_of(ensemble.start().leader()), leading)
        client = ensemble.client(ensemble[4])
        client.create("/before")
        ensemble[1].kill()
        ensemble.start()
        client.retry(client.ensure_path, "/after")
        ensemble.all_serve()
        self.same_trees()
        self.assertGreaterEqual(len(ensemble.log_lines("observerMasterPort: forwarding")), 2)

    def test_the_observer_reaches_an_apache_leader(self):
        self.observes("apache")

    def test_the_observer_reaches_a_zebu_leader(self):
        self.observes("zebu")
