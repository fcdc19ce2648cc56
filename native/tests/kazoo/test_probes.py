"""Metrics and health checks of a server in trouble."""

import shutil
import time
import unittest

import test_limits
from ensemble import Ensemble, wait_for
from kazoo.exceptions import QuotaExceededError
from raw import RawClient, open_port
from test_operator import OPERATED, command, monitor, scrape

EVENTS = b"GET /commands/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: digest a:b\r\n\r\n"


class Probes(unittest.TestCase):
    def standalone(self, kind=Ensemble, **settings):
        self.ensemble = kind(self._testMethodName, size=1, **OPERATED, **settings)
        self.addCleanup(self.ensemble.close)
        server = self.ensemble.servers[1]
        server.start()
        wait_for("it serves", lambda: server.mode() and "AdminServer: listening" in server.log.read_text())
        return server

    def hold(self, port, count, sent=b""):
        for _ in range(count):
            connection = self.enterContext(open_port(port))
            connection.sendall(sent)
        return connection

    def assert_reachable(self, server):
        begun = time.monotonic()
        self.assertEqual(server.four_letters("ruok\n"), "imok")
        self.assertIn("znode_count", monitor(server))
        self.assertIn("open_file_descriptor_count", scrape(server))
        self.assertIsNone(command(server, "ruok")["error"])
        self.assertLess(time.monotonic() - begun, 15, "it waited for the timeouts of other connections")

    def test_idle_and_slow_connections_give_way_but_a_stream_stays(self):
        server = self.standalone()
        stream = self.hold(server.admin_port, 1, EVENTS)
        self.assertIn(b"200 OK", stream.recv(100))

        post = b"POST /commands/shed HTTP/1.1\r\nHost: localhost\r\nAuthorization: digest a:b\r\n"
        for sent in (b"", b"GET /metr", post + b"Content-Length: 9\r\n\r\n{", EVENTS):
            self.hold(server.admin_port, 70, sent)
            self.hold(server.metrics_port, 70, sent)
            self.assert_reachable(server)

        self.ensemble.client().create("/afterwards")
        seen = b""
        while b"/afterwards" not in seen:
            piece = stream.recv(65536)
            self.assertTrue(piece, "the stream has ended")
            seen += piece

    def test_only_probes_pass_the_limits_of_clients(self):
        for key in ("maxCnxns", "maxClientCnxns"):
            with self.subTest(key):
                server = self.standalone(**{key: 2, "nio.sessionlessCnxnTimeout": 600_000})
                self.hold(server.client_port, 100)
                self.assert_reachable(server)
                self.assertEqual(server.four_letters("dump"), "")
                self.assertRaises((EOFError, ConnectionError), RawClient, server.client_port)
                self.assertGreater(monitor(server)["connection_rejected"], 0)

    def test_no_port_takes_all_descriptors(self):
        server = self.standalone(test_limits.FewDescriptorsEnsemble)
        self.hold(server.client_port, 300)
        self.hold(server.admin_port, 70)
        self.hold(server.metrics_port, 70)
        self.assert_reachable(server)
        self.assertNotIn("can't accept", server.log.read_text())

    def test_a_member_without_a_leader_reports_its_voters_and_disks(self):
        ensemble = Ensemble(self._testMethodName, **OPERATED)
        self.addCleanup(ensemble.close)
        server = ensemble.servers[1]
        server.start()
        wait_for("it runs", lambda: server.four_letters("ruok"))

        samples = scrape(server)
        self.assertEqual(samples["quorum_size"], 3)
        self.assertNotIn("leader_uptime", samples)
        total = shutil.disk_usage(server.folder).total
        for key in ("datadir", "logdir"):
            self.assertEqual(samples[f'disk_total_bytes{{key="{key}"}}'], total)
            self.assertTrue(0 < samples[f'disk_free_bytes{{key="{key}"}}'] < total)

    def test_quotas_add_up_and_every_refusal_counts(self):
        server = self.standalone(enforceQuota="true")
        client = self.ensemble.client()
        for path, limits in [("/team/hard", b"count=9,bytes=5=;countHardLimit=1"), ("/team/soft", b"count=1,bytes=7")]:
            client.create(path, b"abc", makepath=True)
            client.create(f"/zookeeper/quota{path}/zookeeper_limits", limits, makepath=True)
            client.create(f"/zookeeper/quota{path}/zookeeper_stats")

        client.create("/team/soft/more")
        for _ in range(3):
            self.assertRaises(QuotaExceededError, client.create, "/team/hard/more")

        numbers, samples = monitor(server), scrape(server)
        wanted = {"count_limit": 2, "count_usage": 3, "bytes_limit": 12, "bytes_usage": 6, "exceeded_error": 3}
        for name, value in wanted.items():
            self.assertEqual(numbers[f"team_quota_{name}_per_namespace"], value, name)
            self.assertEqual(samples[f'quota_{name}_per_namespace{{key="team"}}'], value, name)
