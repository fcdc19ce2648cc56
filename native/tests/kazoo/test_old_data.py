"""Data directories of servers that have never made a snapshot."""

from command_line import zebu_result
from ensemble import PATIENCE, Ensemble, EnsembleTest

TRUST = {"snapshot.trust.empty": "true"}


class LogWithoutSnapshot(EnsembleTest):
    def only_logs(self, size):
        """Stopped servers that have the same log and no other file."""
        source = Ensemble("source", size=1)
        self.addCleanup(source.close)
        client = source.start().client()
        client.create("/kept", b"here")
        client.stop()
        source[1].stop()
        (log,) = source[1].folder.glob("version-2/log.*")
        self.ensemble = Ensemble(self._testMethodName, size=size, **TRUST)
        self.addCleanup(self.ensemble.close)
        for server in self.ensemble.servers.values():
            (server.folder / "version-2").mkdir()
            (server.folder / "version-2" / log.name).write_bytes(log.read_bytes())
        return self.ensemble

    def assert_refuses(self, server):
        server.start()
        self.assertEqual(server.process.wait(PATIENCE), 3)
        server.kill()
        self.assertRegex(server.log.read_text(), "there is no snapshot before.*snapshot.trust.empty=true")

    def test_an_ensemble_starts(self):
        ensemble = self.only_logs(3).start()
        for server in ensemble.servers.values():
            self.assertEqual(ensemble.client(server).get("/kept")[0], b"here")

    def test_the_setting_is_needed_once(self):
        ensemble = self.only_logs(1)
        ensemble.configure(ensemble[1])
        self.assert_refuses(ensemble[1])
        for settings in (TRUST, {}):
            ensemble.configure(ensemble[1], settings)
            client = ensemble.start().client()
            self.assertEqual(client.get("/kept")[0], b"here")
            client.stop()
            ensemble[1].stop()

    def test_a_check_follows_the_setting_and_changes_nothing(self):
        server = self.only_logs(1)[1]
        code, text = zebu_result("data", "verify", server.config)
        self.assertEqual(code, 0, text)
        self.assertIn("would start with an empty tree", text)

        self.ensemble.configure(server)
        code, text = zebu_result("data", "verify", server.config)
        self.assertEqual(code, 1, text)
        self.assertIn("snapshot.trust.empty=true", text)

    def test_a_log_without_its_start_is_not_trusted(self):
        server = self.only_logs(1)[1]
        (log,) = server.folder.glob("version-2/log.*")
        log.rename(log.with_name("log.100000009"))
        self.assert_refuses(server)
