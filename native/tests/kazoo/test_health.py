"""Readiness, links behind proxies, and servers that hang."""

import contextlib
import fcntl
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import time
from unittest import mock

import yaml
from command_line import zebu_result
from ensemble import PATIENCE, Ensemble, EnsembleTest, Server, end_with_parent, free_ports, wait_for
from raw import CLOSE, RawClient
from slow_disk import EnsembleWithSwitches
from test_operator import OPERATED, scrape

PACKAGING = pathlib.Path(__file__).resolve().parents[3] / "packaging"


def ask(port, path, method="GET"):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as connection:
        connection.request(method, path, headers={"Host": "balancer.example" if "ready" in path else "localhost"})
        response = connection.getresponse()
        return response.status, response.read().decode()


class HealthTest(EnsembleTest):
    def create(self, size, kind=Ensemble, **settings):
        self.ensemble = kind(self._testMethodName, size, **settings)
        self.addCleanup(self.ensemble.close)
        return self.ensemble


class Readiness(HealthTest):
    def expect(self, server, status, text):
        server.wait_for_log("AdminServer: listening")
        wait_for(f"server {server.id} says {text!r}", lambda: text in ask(server.metrics_port, "/ready")[1])

        routes = [
            (server.metrics_port, "/ready"),
            (server.admin_port, "/ready"),
            (server.admin_port, "/commands/ready"),
        ]
        statuses = {ask(*route, method)[0] for route in routes for method in ("GET", "HEAD", "OPTIONS")}
        self.assertEqual(statuses, {status})
        self.assertEqual({ask(server.admin_port, f"/commands/{old}")[0] for old in ("ruok", "health")}, {200})

    def test_only_a_server_with_a_leader_is_ready(self):
        ensemble = self.create(3, observers=1, **OPERATED)
        ensemble.configure(ensemble[2], OPERATED | {"readonlymode.enabled": "true"})
        ensemble[1].start()
        self.expect(ensemble[1], 503, "has no leader")

        for server in ensemble.start().servers.values():
            self.expect(server, 200, "ready")
            self.assertEqual(scrape(server)["read_only_mode"], 0)
        ensemble[1].kill()
        self.expect(ensemble[2], 503, "read-only")
        self.assertEqual(scrape(ensemble[2])["read_only_mode"], 1)

    def test_a_leader_that_takes_no_clients_is_not_ready(self):
        ensemble = self.create(2, leaderServes="no", **OPERATED).start()
        self.expect(ensemble.leader(), 503, "leaderServes")
        self.expect(ensemble.followers()[0], 200, "ready")

    def test_a_server_is_not_ready_while_its_disk_hangs(self):
        server = self.create(1, EnsembleWithSwitches, syncLimit=2, **OPERATED).start()[1]
        client = self.ensemble.client()
        (server.folder / "hung").touch()
        client.create_async("/a")
        expected = (503, "not ready: the disk completes no writes\n")
        wait_for("it notices", lambda: ask(server.metrics_port, "/ready") == expected)

        checks = [("status", server.address), ("probe", server.config)]
        for code, text in (zebu_result(*check) for check in checks):
            self.assertEqual((code, "hangs" in text), (1, True), text)
        self.assertEqual(zebu_result("status", "--alive", server.address)[0], 0, "a restart would not help")

        (server.folder / "hung").unlink()
        wait_for("it is ready again", lambda: ask(server.metrics_port, "/ready") == (200, "ready\n"))
        self.assertEqual([zebu_result(*check)[0] for check in checks], [0, 0])


class MissingFiles(HealthTest):
    def test_a_metric_shows_each_removed_file(self):
        server = self.create(3, **OPERATED).start().leader()
        self.ensemble.client(server).create("/a")
        folder = server.folder / "version-2"
        wait_for("it has a log", lambda: list(folder.glob("log.*")))

        for pattern in ("log.*", "snapshot.*", "acceptedEpoch", "currentEpoch", "../myid"):
            file = max(folder.glob(pattern))
            self.expect(server, 0, "no file is missing")
            moved = file.rename(server.folder / "moved")
            self.expect(server, 1, f"{file.name} is missing")
            moved.rename(file)

    def expect(self, server, value, what):
        # A disk that doesn't respond in time gives no value.
        wait_for(what, lambda: scrape(server).get("data_files_missing") == value)


class Proxy:
    """Like HAProxy while it retries, it keeps a connection open that it can't pass on."""

    def __init__(self, target):
        (self.port,) = free_ports(1)
        self.listener, self.target, self.sockets = socket.create_server(("127.0.0.1", self.port)), target, []
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                self.sockets.append(near)
                self.forward(near)

    def forward(self, near):
        with contextlib.suppress(OSError):
            self.sockets.append(far := socket.create_connection(("127.0.0.1", self.target)))
            for pair in [(near, far), (far, near)]:
                threading.Thread(target=self.copy, args=pair, daemon=True).start()

    def copy(self, source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        for connection in [self.listener, *self.sockets]:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
            connection.close()


class Links(HealthTest):
    def test_a_proxy_is_not_taken_for_its_server(self):
        ensemble = self.create(4, observers=1)
        for server in ensemble.servers.values():
            text = server.config.read_text()
            for other in ensemble.servers.values():
                for port in (other.quorum_port, other.election_port) if other is not server else ():
                    proxy = Proxy(port)
                    self.addCleanup(proxy.close)
                    text = text.replace(f":{port}:", f":{proxy.port}:")
            server.config.write_text(text)

        def reach(expected):
            for server in filter(Server.alive, ensemble.servers.values()):
                others = sorted(expected - {server.id})
                wait_for(
                    f"server {server.id} reaches {others}",
                    lambda server=server, others=others: json.loads(server.four_letters("hlth"))["reached"] == others,
                )

        ensemble.start()
        reach({1, 2, 3})
        dead = ensemble.followers()[0]
        dead.kill()
        reach({1, 2, 3} - {dead.id})
        ensemble.start()
        reach({1, 2, 3})


class Hangs(HealthTest):
    def quicken_watchdogs(self):
        library = f"{self.enterContext(tempfile.TemporaryDirectory())}/quick_watchdog.so"
        source = pathlib.Path(__file__).with_name("quick_watchdog.c")
        subprocess.run(["cc", "-shared", "-fPIC", source, "-o", library], check=True)
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=library))

    def with_blocked_log(self):
        """A server whose protocol thread waits, since nobody reads its log."""
        server = self.create(1)[1]
        unread, log = os.pipe()
        self.addCleanup(os.close, unread)
        self.addCleanup(os.close, log)
        server.process = subprocess.Popen(server.command(), stderr=log, preexec_fn=end_with_parent)
        self.ensemble.all_serve()

        # The expiry of this session is logged.
        RawClient(server.client_port, timeout_ms=3000).close()
        os.read(unread, 1 << 20)
        os.write(log, bytes(fcntl.fcntl(log, fcntl.F_GETPIPE_SZ)))
        return server

    def with_hung_shutdown(self):
        server = self.create(1, EnsembleWithSwitches).start()[1]
        client = RawClient(server.client_port)
        self.addCleanup(client.close)
        (server.folder / "hung").touch()
        client.send(1, CLOSE)
        wait_for("the disk has something to write", lambda: int(server.monitored()["zk_unsynced_bytes"]))
        server.process.terminate()
        return server

    def test_a_server_that_hangs_ends_and_others_do_not(self):
        self.quicken_watchdogs()
        paused, idle, leaderless = self.create(1).start()[1], self.create(1).start()[1], self.create(3)[1]
        leaderless.start()
        paused.pause()
        blocked, stopping = self.with_blocked_log(), self.with_hung_shutdown()

        self.assertEqual([server.process.wait(PATIENCE) for server in (stopping, blocked)], [1, 1])
        self.assertIn("the shutdown has not ended after 30 s", stopping.log.read_text())

        paused.process.send_signal(signal.SIGCONT)
        # These are four checks of its watchdog.
        time.sleep(1)
        self.assertEqual([server.stop() for server in (paused, idle, leaderless)], [0, 0, 0])

    def test_kubernetes_kills_a_server_that_does_not_answer_within_a_minute(self):
        documents = yaml.safe_load_all((PACKAGING / "kubernetes.yaml").read_text())
        pod = next(found for found in documents if found["kind"] == "StatefulSet")["spec"]["template"]["spec"]
        liveness, startup = (pod["containers"][0][f"{kind}Probe"] for kind in ("liveness", "startup"))

        # The hang may begin just after a probe. The kubelet adds 2 s if preStop has used up the grace period.
        noticed = liveness["periodSeconds"] + liveness["failureThreshold"] * liveness["timeoutSeconds"]
        self.assertLessEqual(liveness["periodSeconds"], liveness["timeoutSeconds"])
        self.assertLess(noticed + liveness["terminationGracePeriodSeconds"] + 2, 60)

        self.assertGreaterEqual(startup["periodSeconds"] * startup["failureThreshold"], 1800)
        self.assertLess(startup["terminationGracePeriodSeconds"], 60)
        self.assertGreaterEqual(pod["terminationGracePeriodSeconds"], 1800)
