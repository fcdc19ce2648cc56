"""Tests a build of Zebu on any system. The helpers of the other process tests only work on Linux.

ZEBU is the program, ZEBU_RUNNER an emulator with its options, and ZEBU_TEST_DIR the folder for data and logs.
"""

import itertools
import json
import logging
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path

from kazoo.client import KazooClient

RUNNER = os.environ.get("ZEBU_RUNNER", "")
ZEBU = [*RUNNER.split(), str(Path(os.environ["ZEBU"]).resolve())]
IS_WINDOWS_BUILD = ZEBU[-1].endswith(".exe")
HOST = "127.0.0.1"
TIMEOUT = 120
# Below the range of outgoing connections, which could take the port of a stopped server.
FIRST_PORTS = itertools.count(12000 + os.getpid() % 50 * 100, 3)

if sys.platform == "win32":
    INTERRUPT, CREATION_FLAGS = signal.CTRL_BREAK_EVENT, subprocess.CREATE_NEW_PROCESS_GROUP
else:
    INTERRUPT, CREATION_FLAGS = signal.SIGINT, 0

logging.getLogger("kazoo").setLevel(logging.CRITICAL)


def three_ports() -> range:
    while True:
        first = next(FIRST_PORTS)
        with suppress(OSError):
            for port in range(first, first + 3):
                socket.create_server((HOST, port)).close()
            return range(first, first + 3)


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timeout while waiting for {what}")
        time.sleep(0.2)


def ask(port: int, word: str = "srvr") -> str:
    """The answer to a four-letter word; empty if the server is down."""
    with suppress(OSError), socket.create_connection((HOST, port), TIMEOUT) as connection:
        connection.sendall(word.encode())
        return connection.makefile(encoding="utf-8").read()
    return ""


def wait_until_serving(*ports: int) -> None:
    wait_for(f"servers on {ports}", lambda: all("Mode: " in ask(port) for port in ports))


@contextmanager
def session(port: int) -> Iterator[KazooClient]:
    client = KazooClient(f"{HOST}:{port}", timeout=40)
    client.start(TIMEOUT)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def kill(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


def command_demo(port: int, action: str) -> int:
    """Does to server 1 what a button of the lab does, and returns the HTTP status."""
    with closing(HTTPConnection(HOST, port, timeout=TIMEOUT)) as lab:
        lab.request("POST", "/live/command", json.dumps({action: {"server": 1}}), {"zebu-lab": "1"})
        return lab.getresponse().status


class Platform(unittest.TestCase):
    def setUp(self) -> None:
        # On Windows, this path has a "\u", which is an escape in zoo.cfg.
        self.dir = Path(tempfile.mkdtemp(prefix="user files ", dir=os.environ.get("ZEBU_TEST_DIR")))
        self.ports, self.quorum, self.election, self.admin = (three_ports() for _ in range(4))
        self.written: dict[str, bytes] = {}

    def start(self, log: str, arguments: str) -> subprocess.Popen[bytes]:
        # Wine's own background processes would keep a pipe open.
        with open(self.dir / log, "wb") as output:
            process = subprocess.Popen(
                ZEBU + shlex.split(arguments),
                cwd=self.dir,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                creationflags=CREATION_FLAGS,
            )
        self.addCleanup(kill, process)
        return process

    def read(self, log: str) -> str:
        return (self.dir / log).read_text(encoding="utf-8", errors="replace")

    def zebu(self, arguments: str, code: int = 0) -> str:
        self.assertEqual(self.start("command.log", arguments).wait(TIMEOUT), code, self.read("command.log"))
        return self.read("command.log")

    def init(self, n: int, options: str = "") -> None:
        self.zebu(f"init s{n} --client-port {self.ports[n]} --admin-port {self.admin[n]} {options}")
        with open(self.dir / f"s{n}/zoo.cfg", "a") as config:
            config.write(f"clientPortAddress={HOST}\nsnapCount=20\npreAllocSize=64\nrecording.dir=recording{n}\n")
            config.write(f"audit.enable=true\naudit.file=audit{n}.log\n")

    def serve(self, n: int) -> subprocess.Popen[bytes]:
        return self.start(f"s{n}.log", f"serve s{n}")

    def interrupt(self, process: subprocess.Popen[bytes]) -> None:
        process.send_signal(INTERRUPT)
        self.assertEqual(process.wait(TIMEOUT), 0)

    def write(self, n: int, count: int) -> None:
        with session(self.ports[n]) as client:
            for _ in range(count):
                data = os.urandom(1000)
                self.written[client.create("/n", data, sequence=True)] = data

    def check_data(self, *ports: int) -> None:
        wait_until_serving(*ports)
        for port in ports:
            with session(port) as client:
                client.sync("/")
                self.assertEqual({path: client.get(path)[0] for path in self.written}, self.written)

    def test_an_ensemble_keeps_its_data_when_servers_are_killed(self) -> None:
        members = ",".join(f"{HOST}:{self.quorum[n]}:{self.election[n]}" for n in range(3))
        for n in range(3):
            self.init(n, f"--servers {members} --id {n + 1}")
        servers = [self.serve(n) for n in range(3)]
        wait_until_serving(*self.ports)
        self.write(0, 40)

        leader = next(n for n in range(3) if "Mode: leader" in ask(self.ports[n]))
        kill(servers[leader])
        wait_for("a new leader", lambda: any("Mode: leader" in ask(port) for port in self.ports))
        self.write((leader + 1) % 3, 40)
        servers[leader] = self.serve(leader)
        self.check_data(*self.ports)

        for server in servers:
            kill(server)
        # A server without its logs sets its other files aside and copies the leader's snapshot.
        for log in self.dir.glob("s0/data/version-2/log.*"):
            log.unlink()
        for n in range(3):
            self.serve(n)
        self.check_data(*self.ports)

    def test_data_survives_purge_backup_and_restore(self) -> None:
        self.init(0)
        server = self.serve(0)
        self.write(0, 150)
        self.zebu(f"backup online -s {HOST}:{self.admin[0]}")
        self.interrupt(server)

        logs = set(self.dir.glob("s0/data/version-2/log.*"))
        self.zebu("purge s0/data --keep 3")
        self.assertLess(set(self.dir.glob("s0/data/version-2/log.*")), logs)
        self.zebu("data verify s0/data")
        self.zebu("replay recording0")
        self.zebu("backup offline --from s0/data --until-time '2099-01-01 00:00 Europe/Berlin'")

        for n, source in enumerate(["online", "s0/data"], 1):
            self.init(n)
            self.zebu(f"restore {source} s{n}/zoo.cfg")
            self.serve(n)
            self.check_data(self.ports[n])

    def test_commands_reach_a_server(self) -> None:
        self.init(0)
        self.serve(0)
        wait_until_serving(self.ports[0])
        address = f"{HOST}:{self.ports[0]}"

        self.zebu(f"cli -s {address} create /hello world")
        self.assertIn("world", self.zebu(f"cli -s {address} get -s /hello"))
        self.assertIn("/hello", self.read("audit0.log"))
        self.assertIn("standalone", self.zebu(f"status {address}"))
        self.assertIn("zk_max_file_descriptor_count", ask(self.ports[0], "mntr"))
        # The program starts itself as the supervisor, and qemu doesn't emulate child processes.
        if "qemu" not in RUNNER:
            self.zebu(f"recipe -s {address} lock /lock -- {'cmd /C exit 0' if IS_WINDOWS_BUILD else 'true'}")
        self.zebu(f"bench mix -s {address} --znodes 10 --connections 2 --duration 1 --warm-up 0")

    def test_a_second_server_gets_neither_the_directory_nor_the_port(self) -> None:
        self.init(0)
        self.serve(0)
        wait_until_serving(self.ports[0])
        self.assertIn("another server is running", self.zebu("serve s0", code=3))

        other = shutil.copy(self.dir / "s0/zoo.cfg", self.dir / "other.cfg")
        with open(other, "a") as config:
            config.write("dataDir=other\ndb.autocreate=true\n")
        self.assertIn("another process uses this port", self.zebu("serve other.cfg", code=14))

    @unittest.skipIf("qemu" in RUNNER, "qemu doesn't emulate child processes")
    def test_the_demo_controls_its_servers(self) -> None:
        http = three_ports()[0]
        demo = self.start(
            "demo.log",
            f"demo --http {HOST}:{http} --client-ports {self.ports[0]}-{self.ports[2]} --admin-port {self.admin[0]} "
            f"--quorum-port {self.quorum[0]} --election-port {self.election[0]}",
        )
        try:
            wait_until_serving(*self.ports)
            self.write(0, 3)
            for action in ["pause", "resume"]:
                self.assertEqual(command_demo(http, action), 409 if IS_WINDOWS_BUILD else 200)

            self.assertEqual(command_demo(http, "kill"), 200)
            wait_for("the end of server 1", lambda: "was killed in the lab" in self.read("demo.log"))
            self.assertEqual(command_demo(http, "restart"), 200)
            self.check_data(*self.ports)
        finally:
            self.interrupt(demo)

        for n in [1, 2, 3]:
            self.assertIn("shutting down", self.read(f"demo-data/server{n}/zebu.log"))
