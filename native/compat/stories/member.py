"""One server of a story: its program, its configuration and its disk."""

import dataclasses
import os
import pathlib
import re
import time

import hosts
import programs
from certificates import Authority
from ensemble import Server
from network import CLIENT_PORT, ELECTION_PORT, QUORUM_PORT, Network, bracketed, name

# Half of the usual times.
SETTINGS = {
    "tickTime": 1000,
    "initLimit": 10,
    "syncLimit": 5,
    "maxSessionTimeout": 60_000,
    "preAllocSize": 256,
    "admin.enableServer": "false",
    "skipACL": "yes",
}
# The seconds after which a server has been noticed by the others, even if Java starts on a busy machine.
START_TIME = 20
PRELOAD = pathlib.Path(os.environ["ZEBU_TEST_DIR"]) / "preload.so"


def build_preload() -> None:
    """Compiles the library that makes the lookups and syncs of a server slow."""
    compat = pathlib.Path(__file__).resolve().parents[1]
    sources = [compat / "stories/lookups.c", compat / "predictions/sync_time.c"]
    hosts.run("cc", "-shared", "-fPIC", *sources, "-o", PRELOAD, "-ldl")


@dataclasses.dataclass
class MemberList:
    voters: list[int]
    observers: list[int]
    has_weights: bool

    @property
    def ids(self) -> list[int]:
        return self.voters + self.observers

    def weight(self, voter: int) -> int:
        return 2 if self.has_weights and voter == 2 else 1

    def is_quorum(self, ids: list[int]) -> bool:
        return 2 * sum(self.weight(one) for one in self.voters if one in ids) > sum(map(self.weight, self.voters))

    def lines(self, network: Network, reader: int | None = None) -> list[str]:
        lines = []
        for one in self.ids:
            host, role = network.listed_host(one, reader), "participant" if one in self.voters else "observer"
            lines.append(f"server.{one}={host}:{QUORUM_PORT}:{ELECTION_PORT}:{role};{CLIENT_PORT}")
        if self.has_weights:
            lines.append("group.1=" + ":".join(map(str, self.voters)))
            lines += [f"weight.{one}={self.weight(one)}" for one in self.voters]
        return lines


class Member(Server):
    def __init__(self, server_id: int, program: str, network: Network, authority: Authority) -> None:
        super().__init__(server_id, authority.folder / f"server{server_id}")
        self.program, self.network, self.authority = program, network, authority
        self.host, self.client_port = network.addresses(server_id)[0], CLIENT_PORT
        # Whether it has taken a write since its disk was empty.
        self.has_data = False
        self.members: MemberList | None = None
        self._started_at = 0.0

        self.folder.mkdir()
        self.write_id()
        self.set_sync_time(0)

        certified = network.addresses(server_id) if network.story.addresses == "literal" else [name(server_id)]
        (self.folder / "key.pem").write_bytes(authority.store(name(server_id), hosts=certified))

    @property
    def address(self) -> str:
        return f"{bracketed(self.host)}:{self.client_port}"

    def command(self) -> list[str]:
        lookups = [f"LOOKUP_SWITCHES={self.folder.parent}", f"OWN_NAME={name(self.id)}"]
        return [*hosts.inside(self.id), *programs.with_sync_time(PRELOAD, self.folder), *lookups, *self._program()]

    def _program(self) -> list[str]:
        if self.program == "zebu":
            return super().command()
        class_path = os.environ["APACHE_3_9_CLASS_PATH" if self.program == "3.9" else "APACHE_CLASS_PATH"]
        return [*programs.apache(class_path, "-Dzookeeper.jmx.log4j.disable=true"), str(self.config)]

    def start(self) -> None:
        self._started_at = time.monotonic()
        super().start()

    def accept_data(self) -> None:
        hosts.run(*hosts.inside(self.id), os.environ["ZEBU"], "data", "accept", str(self.config))

    def is_settled(self) -> bool:
        return self.alive() and time.monotonic() - self._started_at > START_TIME

    def warnings(self) -> list[str]:
        """What it has logged about its lack of a leader."""
        return re.findall(r"no leader for \d+ seconds: (.*)\n", self.log.read_text(errors="replace"))

    def takes_votes(self) -> bool:
        return bool(hosts.run(*hosts.inside(self.id), "ss", "-Hlt", f"sport = {ELECTION_PORT}"))

    def set_sync_time(self, seconds: float) -> None:
        self.has_slow_disk = seconds > 0
        programs.set_sync_time(self.folder, int(seconds * 1e6))

    def configure(self, members: MemberList | None, **settings: object) -> None:
        """Generates its configuration, as a container does. Without members it is a standalone server."""
        self.members = members
        for old in self.folder.glob("zoo.cfg*"):
            old.unlink()

        own = self._ensemble_settings() if members else {"clientPort": CLIENT_PORT}
        member_lines = members.lines(self.network, self.id) if members else []
        self.write_config(SETTINGS | {"dataDir": self.folder} | own | settings, member_lines)

    def _ensemble_settings(self) -> dict[str, object]:
        story = self.network.story
        listens_on_all = story.route == "proxy" or (story.addresses == "wildcard" and not story.lists_wildcard)
        settings = {
            "standaloneEnabled": "false",
            "reconfigEnabled": str(story.files == "dynamic").lower(),
            "quorumListenOnAllIPs": str(listens_on_all).lower(),
        }
        tls = {
            "sslQuorum": "true",
            "ssl.quorum.protocol": story.tls,
            "ssl.quorum.enabledProtocols": story.tls,
            "ssl.quorum.ciphersuites": "TLS_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
            "ssl.quorum.keyStore.location": self.folder / "key.pem",
            "ssl.quorum.trustStore.location": self.authority.path,
            # A proxy hides who calls.
            "ssl.quorum.hostnameVerification": str(story.route == "direct").lower(),
        }
        return settings if story.tls == "plain" else settings | tls
