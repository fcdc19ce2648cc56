"""The network of a story: the hosts of the fault tests, with IPv6, names and proxies."""

import contextlib
import pathlib
import socket
import threading

import hosts
from choices import Story
from hosts import run

QUORUM_PORT, ELECTION_PORT, CLIENT_PORT = 2888, 3888, 2181
# The last part of an address. That of a server is its id.
CLIENTS, FIRST_PROXY = 100, 50


def name(server_id: int) -> str:
    return f"zk{server_id}.test"


def bracketed(host: str) -> str:
    return f"[{host}]" if ":" in host else host


class Network:
    """Moves this process into namespaces of its own, which have no route and no name server."""

    def __init__(self, story: Story, server_ids: list[int], folder: pathlib.Path) -> None:
        self.story = story
        hosts.own_namespaces()
        self.links = hosts.Network(server_ids)

        self._add_addresses([], "hub", CLIENTS)
        for server_id in server_ids:
            run(*hosts.inside(server_id), "ip", "-4", "address", "flush", "dev", "eth0")
            self._add_addresses(hosts.inside(server_id), "eth0", server_id)
            if story.route == "proxy":
                self._start_proxy(server_id)

        lines = [f"{address} {name(one)}" for one in server_ids for address in self.listed_addresses(one)]
        local = f"127.0.0.1 localhost {socket.gethostname()}"
        for file, text in {"hosts": "\n".join([local, *lines]), "nsswitch.conf": "hosts: files"}.items():
            (folder / file).write_text(text + "\n")
            run("mount", "--bind", folder / file, f"/etc/{file}")

    def addresses(self, number: int) -> list[str]:
        ipv4, ipv6 = hosts.address(number), f"fd00::{number}"
        return {"ipv4": [ipv4], "ipv6": [ipv6], "both": [ipv4, ipv6]}[self.story.family]

    def listed_addresses(self, server_id: int) -> list[str]:
        """Where the other servers reach this one."""
        return self.addresses(server_id + (FIRST_PROXY if self.story.route == "proxy" else 0))

    def listed_host(self, server_id: int, reader: int | None) -> str:
        """The host of a server in the configuration of `reader`."""
        if self.story.lists_wildcard and server_id == reader:
            return "[::]" if self.story.family == "ipv6" and server_id % 2 else "0.0.0.0"
        if self.story.addresses == "literal":
            addresses = self.listed_addresses(server_id)
            return bracketed(addresses[server_id % len(addresses)])
        return name(server_id)

    def _add_addresses(self, inside: list[str], device: str, number: int) -> None:
        for address in self.addresses(number):
            options = [f"{address}/64", "nodad"] if ":" in address else [f"{address}/24"]
            run(*inside, "ip", "address", "replace", *options, "dev", device)

    def _start_proxy(self, server_id: int) -> None:
        self._add_addresses([], "hub", FIRST_PROXY + server_id)
        for listed, real in zip(self.listed_addresses(server_id), self.addresses(server_id), strict=True):
            family = socket.AF_INET6 if ":" in listed else socket.AF_INET
            for port in (QUORUM_PORT, ELECTION_PORT):
                listener = socket.create_server((listed, port), family=family)
                threading.Thread(target=proxy, args=(listener, (real, port)), daemon=True).start()


def proxy(listener: socket.socket, target: tuple[str, int]) -> None:
    """Accepts every connection, as a sidecar does, and closes it if the server refuses."""
    while True:
        caller, _ = listener.accept()
        try:
            server = socket.create_connection(target)
        except OSError:
            caller.close()
            continue

        for ends in ((caller, server), (server, caller)):
            threading.Thread(target=forward, args=ends, daemon=True).start()


def forward(source: socket.socket, target: socket.socket) -> None:
    # Servers are killed all the time.
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
