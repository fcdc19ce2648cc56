"""Both kinds of server agree on a znode whose counters pass their limit, whichever leads."""

from mixed import PATIENCE, Mixed, MixedTest, become, kind_of, wait_for, zebu
from test_counters import LIMIT, snapshot, znode


class CounterLimits(MixedTest):
    def pass_the_limits(self, leader, follower):
        """Returns the versions of a znode that wraps, and of one that reaches -1."""
        ensemble = self.ensemble = Mixed(self._testMethodName, (follower, leader))
        self.addCleanup(ensemble.close)
        built_in = map(znode, ("/zookeeper", "/zookeeper/config", "/zookeeper/quota"))
        high = znode("/wraps", version=LIMIT), znode("/skips", version=-2), znode("/full", cversion=LIMIT)
        content = snapshot(*built_in, *high)
        for server in ensemble.servers.values():
            (server.folder / "version-2").mkdir()
            (server.folder / "version-2/snapshot.1").write_bytes(content)
        self.assertEqual(kind_of(ensemble.start().leader()), leader)

        client = ensemble.client()
        versions = [client.set(path, b"x").version for path in ("/wraps", "/skips")]
        client.create("/full/a")
        # At once, so that the leader computes each digest from the one before.
        pending = [client.create_async(f"/full/{number}") for number in range(50)]
        pending += [client.delete_async("/full/a"), client.set_async("/full", b"x"), client.create_async("/full/b")]
        for request in pending:
            request.get(PATIENCE)
        client.create("/later")
        self.same_trees()
        return versions

    def test_the_trees_agree_if_zebu_leads(self):
        self.assertEqual(self.pass_the_limits("zebu", "apache"), [-LIMIT - 1, 0])
        self.assertEqual(self.wrong_digests(*self.ensemble.servers.values()), {})

    def test_the_trees_agree_if_apache_leads(self):
        self.assertEqual(self.pass_the_limits("apache", "zebu")[0], -LIMIT - 1)

    def test_zebu_continues_a_log_that_apache_wrote_past_32_bits(self):
        ensemble = self.ensemble = Mixed(self._testMethodName, ("apache",))
        self.addCleanup(ensemble.close)
        (server,) = ensemble.servers.values()
        built_in = map(znode, ("/zookeeper", "/zookeeper/config", "/zookeeper/quota"))
        (server.folder / "version-2").mkdir()
        (server.folder / "version-2/snapshot.fffffff0").write_bytes(snapshot(*built_in))

        server.start()
        wait_for("Apache serves alone", lambda: server.mode() == "standalone")
        client = ensemble.client(server)
        zxids = {f"/n{number}": client.create(f"/n{number}", include_data=True)[1].czxid for number in range(30)}
        self.assertLess({0xFFFF_FFFF, 0x1_0000_0000, 0x1_0000_0001}, set(zxids.values()))
        client.stop()
        server.kill()

        become(server, "zebu")
        zebu("data", "verify", server.folder)
        server.start()
        wait_for("Zebu serves", server.mode)
        client = ensemble.client(server)
        self.assertEqual({path: client.exists(path).czxid for path in zxids}, zxids)
        self.assertGreater(client.create("/later", include_data=True)[1].czxid, max(zxids.values()))
