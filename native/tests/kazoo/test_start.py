"""`zebu init` and `zebu status`: from an empty directory to a running ensemble."""

import json
import os
import pathlib
import random
import subprocess
import tempfile
import time
import unittest

from command_line import zebu_result
from ensemble import PATIENCE, Ensemble, free_ports, wait_for


class StartTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("ZEBU_TEST_DIR"), prefix="a b ")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def serve(self, folder):
        log = (folder / "zebu.log").open("wb")
        self.addCleanup(log.close)
        server = subprocess.Popen([os.environ["ZEBU"], "serve", folder / "zoo.cfg"], stderr=log)
        self.addCleanup(server.wait, PATIENCE)
        self.addCleanup(server.terminate)
        return server

    def test_a_new_server_runs_with_the_written_configuration(self):
        client, admin = free_ports(2)
        folder = self.folder / "new"
        code, output = zebu_result("init", folder, "--client-port", client, "--admin-port", admin)
        self.assertEqual(code, 0, output)
        self.assertIn(f"zebu serve '{folder}/zoo.cfg'", output)

        code, output = zebu_result("status", f"127.0.0.1:{client}")
        self.assertEqual(code, 1)
        self.assertIn("down: connection refused; is the server running?", output)

        self.serve(folder)
        wait_for("the server has the role standalone", lambda: zebu_result("status", f"127.0.0.1:{client}")[0] == 0)
        self.assertNotIn("WARN", (folder / "zebu.log").read_text())

    def test_a_server_continues_when_nobody_reads_its_log(self):
        """As after `zebu serve zoo.cfg 2>&1 | head`."""
        client, admin = free_ports(2)
        folder = self.folder / "unread"
        self.assertEqual(zebu_result("init", folder, "--client-port", client, "--admin-port", admin)[0], 0)
        command = [os.environ["ZEBU"], "serve", folder / "zoo.cfg", "--log", "debug"]
        server = subprocess.Popen(command, stderr=subprocess.PIPE)
        self.addCleanup(server.wait, PATIENCE)
        self.addCleanup(server.terminate)
        server.stderr.readline()
        server.stderr.close()
        wait_for("the server serves clients", lambda: zebu_result("status", f"127.0.0.1:{client}")[0] == 0)
        self.assertEqual(zebu_result("cli", "-s", f"127.0.0.1:{client}", "create", "/a", "1")[0], 0)
        self.assertIsNone(server.poll())

    def test_a_new_ensemble_is_healthy_until_a_server_stops(self):
        ports = free_ports(12)
        members = ",".join(f"127.0.0.1:{ports[n]}:{ports[n + 3]}" for n in range(3))
        clients = [f"127.0.0.1:{port}" for port in ports[6:9]]
        servers = []
        for n in range(3):
            folder = self.folder / str(n + 1)
            own = ["--id", n + 1, "--client-port", ports[6 + n], "--admin-port", ports[9 + n]]
            code, output = zebu_result("init", folder, "--servers", members, *own)
            self.assertEqual(code, 0, output)
            servers.append(self.serve(folder))

        status = ["status", ",".join(clients), "--json"]
        wait_for("all servers respond and one leads", lambda: zebu_result(*status)[0] == 0)
        report = json.loads(zebu_result(*status)[1])
        self.assertEqual(sorted(server["role"] for server in report["servers"]), ["follower", "follower", "leader"])
        self.assertEqual([server["sessions"] for server in report["servers"]], [0, 0, 0])

        down = clients.index(next(s["server"] for s in report["servers"] if s["role"] == "follower"))
        servers[down].terminate()
        servers[down].wait(PATIENCE)
        code, output = zebu_result(*status)
        report = json.loads(output)
        self.assertEqual((code, report["healthy"]), (1, False))
        self.assertIn("connection refused", report["servers"][down]["error"])
        self.assertIn(report["leader"], clients)

    def test_servers_that_start_one_after_the_other_find_the_same_leader(self):
        """Elections can end early, so that some voters choose a server before they hear of a better one. Such a server
        must not wait for initLimit, which is 100 s here. The time is far below that even on a busy machine."""
        chance = random.Random(1)
        for start in range(8):
            ensemble = Ensemble(f"staggered-{start}", tickTime=2000, initLimit=50)
            try:
                for server in chance.sample(list(ensemble.servers.values()), 3):
                    server.start()
                    time.sleep(chance.random() * 0.15)
                started = time.monotonic()
                ensemble.all_serve()
                self.assertLess(time.monotonic() - started, 50, ensemble.tails())
            finally:
                ensemble.close()


if __name__ == "__main__":
    unittest.main()
