"""Sets a deployment up with real servers, each in its own network namespace."""

import contextlib
import itertools
import math
import os
import pathlib
import shutil

import programs
from ensemble import wait_for
from hosts import run
from kazoo.client import KazooClient
from machines import OBSERVER, VOTER, Machine, member_line, write_config
from pairs import Json
from relay import Link, Relay
from writers import Client

SETTINGS = {"preAllocSize": 64, "admin.enableServer": "false", "standaloneEnabled": "false"}
READ_ONLY = dict.fromkeys(["readonlymode.enabled", "localSessionsEnabled", "localSessionsUpgradingEnabled"], "true")
# No fault affects this address, from which the servers are asked for their state.
MONITOR = "10.0.2.200"
LAST_BYTES = 1 << 20


class Host(Machine):
    def __init__(self, member: Json, folder: pathlib.Path, library: pathlib.Path) -> None:
        super().__init__(member["id"], folder / f"server{member['id']}")
        self.host = f"10.0.1.{self.id + 1}"
        self.role = OBSERVER if member.get("observer") else VOTER
        self.may_exit = self.is_paused = False
        self._library, self._boots = library, 0
        self.folder.mkdir(parents=True)
        run("mount", "-t", "tmpfs", "tmpfs", self.folder)
        self.write_id()

    def boot(self, relay: Relay) -> None:
        """Gives it a new namespace, which knows none of the earlier connections."""
        self._boots += 1
        relay.attach([self.host], self._namespace())

    def command(self) -> list[str]:
        slowed = programs.with_sync_time(self._library, self.folder)
        return ["nsenter", f"--net=/run/netns/{self._namespace()}", *slowed, *super().command()]

    def set_sync_time(self, microseconds: int) -> None:
        programs.set_sync_time(self.folder, microseconds)

    def fill_disk(self) -> None:
        if self.program:
            # Apache's server doesn't measure its disk. It exits at the first write that fails.
            self.set_sync_time(-1)
            self.may_exit = True
            return

        # The server may still write before the new size counts.
        size = shutil.disk_usage(self.folder).used + LAST_BYTES
        run("mount", "-o", f"remount,size={size}", self.folder)
        with (self.folder / "other-files").open("wb", buffering=0) as file:
            # It writes as much as fits.
            file.write(bytes(size))

    def _namespace(self) -> str:
        return f"server{self.id}-{self._boots}"


class Testbed:
    def __init__(self, deployment: Json, folder: pathlib.Path, library: pathlib.Path, class_path: str | None) -> None:
        """With a class path, the servers are Apache's."""
        self.deployment = deployment
        # How long the last server with an empty disk took until it served.
        self.catch_up = 0.0
        self.hosts = [Host(member, folder, library) for member in deployment["servers"]]
        self._sources = {site["name"]: f"10.0.2.{number}" for number, site in enumerate(deployment["sites"], 1)}
        # The site of each address.
        self.sites = {address: name for name, address in self._sources.items()}
        self.sites |= {host.host: one["site"] for host, one in zip(self.hosts, deployment["servers"], strict=True)}

        delays = {link: self._round_trip_us(link) / 2e6 for link in itertools.product(self.sites, self.sites)}
        self.relay = Relay(delays | {link: 0.0 for one in self.sites for link in ((one, MONITOR), (MONITOR, one))})
        self.relay.attach([MONITOR, *self._sources.values()])
        # Apache's server takes this setting only as a system property.
        read_only = f"-Dreadonlymode.enabled={'read_only' in deployment}"
        for host in self.hosts:
            host.program = programs.apache(class_path, read_only) if class_path else None
            host.boot(self.relay)
            host.set_sync_time(deployment["sync_us"])
            self._configure(host)
        self.relay.start()

    def start(self) -> None:
        """Starts the servers under the deployment's leader. It wins the election because it has the latest epoch."""
        (leader,) = self.hosts_at({"server": self.deployment["leader"]})
        if leader.program:
            self._raise_epoch(leader)
        self._start_with(leader)
        if leader.mode() != "leader":
            self.close()
            self._raise_epoch(leader)
            self._start_with(leader)
        assert leader.mode() == "leader", f"server {leader.id} was not elected"

        self._add_data(leader)
        self.relay.bits_per_second = self.deployment.get("bandwidth_mbit", math.inf) * 1e6

    def close(self) -> None:
        for host in self.hosts:
            if host.process:
                host.kill()

    def addresses_at(self, location: Json) -> set[str]:
        if "server" in location:
            return {host.host for host in self.hosts if host.id == location["server"]}
        return {address for address, site in self.sites.items() if site == location["site"]}

    def hosts_at(self, location: Json) -> list[Host]:
        return [host for host in self.hosts if host.host in self.addresses_at(location)]

    def clients(self) -> list[Client]:
        """The clients begin at the servers of their own site. The sites take turns in the list."""
        servers = [(host.host, host.client_port) for host in self.hosts]
        session_ms = self.deployment["load"]["session_ms"]
        placed = []
        for site in self.deployment["sites"]:
            homes = itertools.cycle(self.hosts_at({"site": site["name"]}) or self.hosts)
            for number in range(site["clients"]):
                first = self.hosts.index(next(homes))
                source, own = self._sources[site["name"]], servers[first:] + servers[:first]
                client = Client(source, own, session_ms, read_only="read_only" in self.deployment)
                placed.append((number / site["clients"], client))
        return [client for _, client in sorted(placed, key=lambda entry: entry[0])]

    def _raise_epoch(self, host: Host) -> None:
        host.data().mkdir(exist_ok=True)
        for name in ("acceptedEpoch", "currentEpoch"):
            # Zebu takes another number in the same file for corruption, and puts the old one back.
            new = host.data() / f"{name}.tmp"
            new.write_text("100")
            new.replace(host.data() / name)

    def _add_data(self, leader: Host) -> None:
        if "data_mb" in self.deployment:
            with contextlib.closing(KazooClient(leader.address, timeout=60)) as client:
                client.start()
                for number in range(4 * self.deployment["data_mb"]):
                    client.create(f"/data{number}", os.urandom(250_000))
                client.stop()

    def _start_with(self, first: Host) -> None:
        for host in sorted(self.hosts, key=lambda host: host is not first):
            host.start()
            wait_for(f"server {host.id} opens its port", lambda host=host: host.four_letters("srvr"))
        for host in self.hosts:
            wait_for(f"server {host.id} serves", host.mode)

    def _round_trip_us(self, link: Link) -> int:
        sites = {self.sites[address] for address in link}
        for trip in self.deployment["round_trips"]:
            if {end["site"] for end in trip["between"]} == sites:
                return trip["us"]
        return self.deployment["local_round_trip_us" if len(sites) == 1 else "remote_round_trip_us"]

    def _configure(self, host: Host) -> None:
        keys = {"tick_ms": "tickTime", "init_limit": "initLimit", "sync_limit": "syncLimit"}
        keys["max_session_ms"] = "maxSessionTimeout"
        settings = SETTINGS | {keys[name]: value for name, value in self.deployment["timeouts"].items()}
        settings |= {"4lw.commands.whitelist": "*"} | (READ_ONLY if "read_only" in self.deployment else {})
        # The columns of a report are without it.
        settings["keepClients"] = "false"
        if self.deployment.get("admin"):
            settings |= {"admin.enableServer": "true", "admin.serverAddress": host.host}
            settings["admin.serverPort"] = host.admin_port

        grouped = [member for member in self.deployment["servers"] if "group" in member]
        for member in grouped:
            ids = [str(other["id"]) for other in grouped if other["group"] == member["group"]]
            settings[f"group.{member['group']}"] = ":".join(ids)
            settings[f"weight.{member['id']}"] = member.get("weight", 1)

        if not host.program:
            # Small writes go on in the space that a log has allocated. A full disk must show within seconds.
            settings["preAllocSize"] = 4
        write_config(host, settings | {"dataDir": host.folder}, [member_line(one, one.role) for one in self.hosts])
