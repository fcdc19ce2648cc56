"""`zebu demo`: three servers and the lab, from start to a clean end."""

import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import unittest

from kazoo.client import KazooClient

from ensemble import PATIENCE, end_with_parent, free_ports, wait_for


class Demo:
    """A running `zebu demo` and what it has printed so far."""

    def __init__(self, data, ports, *options, hangup="--default-signal=HUP"):
        self.http, self.client_ports, quorum, election, self.admin = ports
        self.lines = []
        self.process = subprocess.Popen(
            [
                "env",
                hangup,
                os.environ["ZEBU"],
                "demo",
                f"--data={data}",
                f"--http=127.0.0.1:{self.http}",
                f"--client-ports={self.client_ports}-{self.client_ports + 2}",
                f"--quorum-port={quorum}",
                f"--election-port={election}",
                f"--admin-port={self.admin}",
                *options,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            preexec_fn=end_with_parent,
        )
        self.reader = threading.Thread(target=lambda: self.lines.extend(self.process.stdout), daemon=True)
        self.reader.start()

    def says(self, words):
        return wait_for(
            f"the demo says {words!r}, not only {self.lines}",
            lambda: next((line for line in list(self.lines) if words in line), None),
        )

    def end(self):
        if self.process.poll() is None:
            self.process.terminate()
        self.ended()

    def ended(self):
        code = self.process.wait(PATIENCE)
        self.reader.join(PATIENCE)
        self.process.stdout.close()
        return code, "".join(self.lines)


def runs_of_ports():
    """A free port for the lab, and the firsts of four runs of three free ports."""

    def run():
        while True:
            (first,) = free_ports(1)
            try:
                for port in range(first, first + 3):
                    with socket.socket() as probe:
                        probe.bind(("127.0.0.1", port))
                return first
            except OSError:
                continue

    firsts = []
    while len(firsts) < 5:
        first = run()
        if all(abs(first - other) >= 3 for other in firsts):
            firsts.append(first)
    return firsts


class DemoTest(unittest.TestCase):
    def setUp(self):
        self.data = pathlib.Path(tempfile.mkdtemp(prefix="demo-", dir=os.environ.get("ZEBU_TEST_DIR")))
        self.addCleanup(shutil.rmtree, self.data, ignore_errors=True)
        self.ports = runs_of_ports()

    def start(self, *options):
        demo = Demo(self.data, self.ports, *options)
        self.addCleanup(demo.end)
        return demo

    def client(self, demo):
        hosts = ",".join(f"127.0.0.1:{port}" for port in range(demo.client_ports, demo.client_ports + 3))
        client = KazooClient(hosts=hosts, timeout=10.0)
        client.start(timeout=PATIENCE)
        self.addCleanup(client.stop)
        return client

    def get(self, demo, path, port=None, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", port or demo.http, timeout=PATIENCE)
        connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        response = connection.getresponse()
        body = response.read()
        connection.close()
        return response, body

    def command(self, demo, name, **fields):
        connection = http.client.HTTPConnection("127.0.0.1", demo.http, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", "/live/command", json.dumps({name: fields}), {"zebu-lab": "1"})
        response = connection.getresponse()
        return response.status, response.read().decode()

    def wait_until_all_serve(self, demo):
        hosts = ",".join(f"127.0.0.1:{port}" for port in range(demo.client_ports, demo.client_ports + 3))
        status = [os.environ["ZEBU"], "status", hosts]
        wait_for("all servers serve", lambda: subprocess.run(status, capture_output=True, check=False).returncode == 0)

    def test_serves_stops_cleanly_and_finds_its_data_again(self):
        demo = self.start()
        demo.says(f"http://127.0.0.1:{demo.http}/")
        demo.says(str(self.data))
        demo.says("leads")
        demo.says(f" status 127.0.0.1:{demo.client_ports},")
        demo.says(f"http://127.0.0.1:{demo.admin}/commands")
        for port in range(demo.admin, demo.admin + 3):

            def listens(port=port):
                with socket.socket() as probe:
                    return probe.connect_ex(("127.0.0.1", port)) == 0

            wait_for("AdminServer listens", listens)
            response, body = self.get(demo, "/commands/ruok", port)
            self.assertEqual((response.status, b'"command" : "ruok"' in body), (200, True))
        client = self.client(demo)
        client.create("/kept", b"here")
        client.stop()
        demo.process.send_signal(signal.SIGINT)
        code, said = demo.ended()
        self.assertEqual(code, 0, said)
        for port in range(demo.client_ports, demo.client_ports + 3):
            with self.assertRaises(OSError):
                socket.create_connection(("127.0.0.1", port), timeout=5)

        again = self.start()
        again.says("leads")
        self.assertEqual(self.client(again).get("/kept")[0], b"here")

    def test_each_printed_command_works_also_with_old_data(self):
        for _ in range(2):
            demo = self.start()
            demo.says("kills the leader")
            commands = [line for line in list(demo.lines) if line.startswith("  ")]
            self.assertEqual(len(commands), 3, commands)
            status = commands[0]
            wait_for("all servers serve", lambda: subprocess.run(status, shell=True, capture_output=True).returncode == 0)
            for command in commands[1:]:
                done = subprocess.run(command, shell=True, capture_output=True, text=True, timeout=PATIENCE)
                self.assertEqual(done.returncode, 0, command + done.stdout + done.stderr)
            wait_for("a new leader", lambda: sum(" leads, epoch" in line for line in list(demo.lines)) > 1)
            demo.end()

    def test_a_closed_terminal_ends_everything_too(self):
        demo = self.start()
        demo.says("leads")
        demo.process.send_signal(signal.SIGHUP)
        code, said = demo.ended()
        self.assertEqual(code, 0, said)
        for port in range(demo.client_ports, demo.client_ports + 3):
            with self.assertRaises(OSError):
                socket.create_connection(("127.0.0.1", port), timeout=5)

    def test_a_demo_under_nohup_goes_on(self):
        demo = Demo(self.data, self.ports, hangup="--ignore-signal=HUP")
        self.addCleanup(demo.end)
        demo.says("Press Ctrl-C")
        demo.process.send_signal(signal.SIGHUP)
        self.client(demo).create("/after")
        self.assertEqual(self.get(demo, "/")[0].status, 200)
        self.assertNotIn("stopping", "".join(demo.lines))

    def test_the_servers_end_with_a_demo_that_is_killed(self):
        demo = self.start()
        demo.says("leads")
        demo.process.kill()
        for server in (1, 2, 3):
            log = self.data / f"server{server}" / "zebu.log"
            wait_for(f"server {server} stops", lambda log=log: log.read_text().endswith(" stopped\n"))

    def test_a_server_that_dies_is_told_and_the_rest_goes_on(self):
        demo = self.start()
        demo.says("leads")
        client = self.client(demo)
        client.create("/before")
        # A server that has never joined has an empty disk, and no vote.
        self.wait_until_all_serve(demo)
        children = subprocess.run(
            ["pgrep", "-P", str(demo.process.pid)], capture_output=True, text=True, check=True
        ).stdout.split()
        self.assertEqual(len(children), 3)
        os.kill(int(children[0]), signal.SIGKILL)
        line = demo.says("SIGKILL")
        self.assertIn(children[0], line)
        wait_for("the client is connected", lambda: client.connected)
        client.retry(client.ensure_path, "/after")
        self.assertIsNone(demo.process.poll())

    def test_the_lab_stays_when_all_servers_were_killed_by_hand(self):
        demo = self.start()
        demo.says("kills the leader")
        children = subprocess.check_output(["pgrep", "-P", str(demo.process.pid)], text=True).split()
        for pid in children:
            os.kill(int(pid), signal.SIGKILL)
            demo.says(f"(pid {pid}) was")
        self.assertEqual(self.get(demo, "/")[0].status, 200)

        demo.process.send_signal(signal.SIGINT)
        code, said = demo.ended()
        self.assertEqual((len(children), code), (3, 0), said)

    def test_the_lab_restarts_a_server_whose_directory_was_deleted(self):
        demo = self.start()
        self.wait_until_all_serve(demo)
        self.command(demo, "kill", server=1)
        demo.says("was killed in the lab")
        shutil.rmtree(self.data / "server1")

        self.assertEqual(self.command(demo, "restart", server=1), (200, ""))
        demo.says("was restarted in the lab")
        self.wait_until_all_serve(demo)

    def test_no_control_pretends_to_work_on_a_server_that_was_started_by_hand(self):
        demo = self.start()
        self.wait_until_all_serve(demo)
        self.command(demo, "kill", server=1)
        demo.says("was killed in the lab")
        self.assertEqual(self.command(demo, "partition", groups=[[1], [2, 3]]), (200, ""))

        serve = [os.environ["ZEBU"], "serve", self.data / "server1/zoo.cfg"]
        self.addCleanup(self.enterContext(subprocess.Popen(serve, stderr=subprocess.DEVNULL)).kill)
        demo.says("all links are healed: server 1")
        self.wait_until_all_serve(demo)

        controls = {name: {"server": 1} for name in ("kill", "pause", "resume", "restart")}
        controls |= {"cut": {"from": 1, "to": 2, "both": True}, "partition": {"groups": [[1, 2], [3]]}}
        for name, fields in controls.items():
            self.assertEqual(self.command(demo, name, **fields)[0], 409, name)

        demo.process.terminate()
        self.assertIn("server 1 was started by hand and still runs", demo.ended()[1])
        self.assertIn("server 1 of another demo", self.start().ended()[1])

    def test_data_that_was_moved_is_not_said_to_be_there(self):
        demo = self.start()
        self.wait_until_all_serve(demo)
        self.command(demo, "kill", server=1)
        demo.says("was killed in the lab")
        self.addCleanup(shutil.rmtree, self.data.rename(f"{self.data}-moved"))

        self.assertIn("move it back", self.command(demo, "restart", server=1)[1])
        demo.process.terminate()
        self.assertIn("was moved or deleted", demo.ended()[1].splitlines()[-1])

    def test_the_lab_is_served_as_a_browser_wants_it(self):
        demo = self.start()
        demo.says("http://")
        page, body = self.get(demo, "/")
        self.assertEqual((page.status, page.getheader("content-type")), (200, "text/html; charset=utf-8"))
        names = [part.split('"')[0] for part in body.decode().split('"./')[1:]]
        program = next(name for name in names if name.endswith(".wasm"))
        plain, code = self.get(demo, "/" + program)
        self.assertEqual((plain.getheader("content-type"), code[:4]), ("application/wasm", b"\0asm"))
        self.assertIn("immutable", plain.getheader("cache-control"))
        packed, smaller = self.get(demo, "/" + program, accept_encoding="gzip")
        self.assertEqual(packed.getheader("content-encoding"), "gzip")
        self.assertLess(len(smaller), len(code))
        packed, smallest = self.get(demo, "/" + program, accept_encoding="gzip, br")
        self.assertEqual(packed.getheader("content-encoding"), "br")
        self.assertLess(len(smallest), len(smaller))
        known, nothing = self.get(demo, "/", if_none_match=page.getheader("etag"))
        self.assertEqual((known.status, nothing), (304, b""))
        self.assertEqual(self.get(demo, "/deep/link")[0].status, 200)
        self.assertEqual(self.get(demo, "/missing.js")[0].status, 404)
        self.assertEqual(self.get(demo, "/../Cargo.toml")[0].status, 404)

    def refused(self, *words, options=()):
        demo = self.start(*options)
        code, said = demo.ended()
        self.assertNotEqual(code, 0)
        self.assertEqual(len(said.splitlines()), 1, said)
        for word in words:
            self.assertIn(word, said)

    def test_a_taken_port_is_one_clear_line(self):
        for port, option in zip(self.ports, ("--http", "--client-ports", "--quorum-port", "--election-port")):
            with self.subTest(option=option), socket.socket() as other:
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                other.bind(("127.0.0.1", port))
                other.listen()
                self.refused(f"127.0.0.1:{port}", option)

    def test_a_second_demo_leaves_the_data_of_the_first_alone(self):
        self.start().says("leads")
        config = self.data / "server1" / "zoo.cfg"
        before = config.read_text()
        self.ports = runs_of_ports()
        self.refused("another demo", str(self.data), "--data")
        self.assertEqual(config.read_text(), before)

    def test_the_log_filter_is_checked_and_reaches_the_servers(self):
        self.refused("invalid log filter", options=["--log=zebu=loud"])
        self.start("--log=debug").says("leads")
        self.assertIn("DEBUG", (self.data / "server1" / "zebu.log").read_text())

    def test_with_port_0_the_real_address_of_the_lab_is_printed(self):
        self.ports[0] = 0
        demo = self.start()
        port = int(demo.says("lab ").rpartition(":")[2].strip("/\n"))
        self.assertEqual(self.get(demo, "/", port)[0].status, 200)

    def test_the_admin_page_of_another_program_is_not_printed(self):
        with socket.create_server(("127.0.0.1", self.ports[4])):
            demo = self.start()
            line = demo.says("admin  ")
        self.assertIn("none for server 1", line)
        self.assertNotIn(f":{demo.admin}/", line)
        self.assertIn(f":{demo.admin + 1}/commands", line)

    def test_a_folder_that_cannot_be_is_one_clear_line(self):
        file = self.data / "file"
        file.write_text("")
        self.data = file / "below"
        self.refused(str(file), "--data")


if __name__ == "__main__":
    unittest.main()
