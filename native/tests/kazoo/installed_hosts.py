"""Hosts as after `apt install zebu`, each with its own network, files and name. Needs root and Debian's programs.

All are inside the namespaces of one process, the hub, and end with it. Their network has no link to any other, and
their files are in memory. The folder `stand_ins` has the script that makes a host, and its systemctl, journalctl, ssh
and scp.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import shutil
import subprocess
import unittest
from collections.abc import Iterator, Mapping

from containers import CLONE_NEWNET, PACKAGING, line
from ensemble import PATIENCE, end_with_parent

STAND_INS = pathlib.Path(__file__).resolve().parent / "stand_ins"
# The last part of each host's address.
NUMBERS = {**{f"zk{number}": number for number in range(1, 7)}, "client": 100}


def address(host: str) -> str:
    return f"192.0.2.{NUMBERS[host]}"


def require_namespaces() -> None:
    has_programs = all(map(shutil.which, ("ip", "unshare", "setpriv", "useradd", "dpkg-statoverride")))
    if not has_programs or subprocess.run(["unshare", "--mount", "--net", "--pid", "true"], check=False).returncode:
        raise unittest.SkipTest("needs root, namespaces, and Debian with the program ip")


def hub_command(programs: Mapping[str, pathlib.Path]) -> list[str]:
    """The command of the hub, which prints a line when it is ready. Each host gets `programs` in /usr/bin."""
    names = "127.0.0.1 localhost\n" + "".join(f"{address(host)} {host}\n" for host in NUMBERS)
    script = [
        "umask 022; mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/hosts",
        line("cp", "-r", PACKAGING, "/run/hosts/packaging"),
        line("cp", "-r", STAND_INS, "/run/hosts/bin"),
        "mv /run/hosts/bin/make-host /run/hosts",
        line("printf", names) + " > /run/hosts/names",
    ]
    for name, program in programs.items():
        target = f"/run/hosts/bin/{name}"
        script += [line("touch", target), line("mount", "--bind", program, target)]
    script += [
        "ip link add name hub type bridge; ip link set hub up",
        "echo ready",
        # As the first process, it collects those that have ended.
        "while true; do sleep infinity & wait; done",
    ]
    return ["unshare", "--mount-proc", "--net", "--pid", "--kill-child", "sh", "-ec", "\n".join(script)]


class Hosts:
    """The hosts of the hub with this process id."""

    def __init__(self, hub: int) -> None:
        self.hub = hub

    def _in_hub(self, *words: object) -> list[str]:
        namespaces = ["--mount", "--net", f"--pid=/proc/{self.hub}/ns/pid_for_children"]
        return ["nsenter", f"--target={self.hub}", *namespaces, *map(str, words)]

    def install(self, host: str) -> None:
        """Makes a new host. An earlier one of this name loses its power, and is gone."""
        subprocess.run(self._in_hub("/run/hosts/make-host", host, NUMBERS[host]), check=True, timeout=PATIENCE)

    def command(self, host: str, script: str) -> list[str]:
        """The command that runs a script as root on a host."""
        return self._in_hub("/run/hosts/bin/ssh", host, script)

    def attempt(self, host: str, script: str) -> tuple[int, str]:
        """Runs a script up to its first failure. Returns its exit code, and its output with the errors."""
        done = subprocess.run(
            self.command(host, f"set -e -o pipefail\n{script}"),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=2 * PATIENCE,
            check=False,
        )
        return done.returncode, done.stdout

    def run(self, host: str, script: str) -> str:
        code, output = self.attempt(host, script)
        assert code == 0, f"exit code {code} on {host}: {script}\n{output}"
        return output

    def path(self, host: str, path: str) -> pathlib.Path:
        """A file of a host, as this process can reach it."""
        return self._process(host) / "root" / path.lstrip("/")

    def _process(self, host: str) -> pathlib.Path:
        root = pathlib.Path(f"/proc/{self.hub}/root")
        return root / "proc" / (root / "run/hosts" / host / "pid").read_text().strip()

    @contextlib.contextmanager
    def network_of(self, host: str) -> Iterator[None]:
        """Moves this thread, and the threads that it starts meanwhile, to the network of a host."""
        libc = ctypes.CDLL(None)
        with open("/proc/thread-self/ns/net") as before, open(self._process(host) / "ns/net") as network:
            assert libc.setns(network.fileno(), CLONE_NEWNET) == 0
            try:
                yield
            finally:
                assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


@contextlib.contextmanager
def own_hosts() -> Iterator[Hosts]:
    """A hub without hosts yet, for the program that the environment variable ZEBU names."""
    require_namespaces()
    command = hub_command({"zebu": pathlib.Path(os.environ["ZEBU"]).resolve()})
    with subprocess.Popen(command, stdout=subprocess.PIPE, preexec_fn=end_with_parent) as hub:
        try:
            assert hub.stdout and hub.stdout.readline(), "the hub has ended"
            yield Hosts(hub.pid)
        finally:
            hub.kill()
