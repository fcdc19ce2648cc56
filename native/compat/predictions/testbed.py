"""Sets a deployment up with real servers, each in its own network namespace."""

import itertools
import pathlib

from ensemble import wait_for
from machines import OBSERVER, VOTER, Machine, member_line, write_config
from pairs import Json
from relay import Link, Relay
from writers import Client

SETTINGS = {"preAllocSize": 64, "admin.enableServer": "false", "standaloneEnabled": "false"}


class Host(Machine):
    def __init__(self, member: Json, folder: pathlib.Path, library: pathlib.Path) -> None:
        super().__init__(member["id"], folder / f"server{member['id']}")
        self.host = f"10.0.1.{self.id + 1}"
        self.role = OBSERVER if member.get("observer") else VOTER
        self._library, self._boots = library, 0
        self.folder.mkdir(parents=True)
        (self.folder / "myid").write_text(str(self.id))

    def boot(self, relay: Relay) -> None:
        """Gives it a new namespace, which knows none of the earlier connections."""
        self._boots += 1
        relay.attach([self.host], self._namespace())

    def command(self) -> list[str]:
        variables = [f"LD_PRELOAD={self._library}", f"SYNC_TIME_FILE={self.folder}/sync-time"]
        return ["nsenter", f"--net=/run/netns/{self._namespace()}", "env", *variables, *super().command()]

    def set_sync_time(self, microseconds: int) -> None:
        draft = self.folder / "sync-time.new"
        draft.write_text(str(microseconds))
        draft.replace(self.folder / "sync-time")

    def _namespace(self) -> str:
        return f"server{self.id}-{self._boots}"


class Testbed:
    def __init__(self, deployment: Json, folder: pathlib.Path, library: pathlib.Path) -> None:
        self.deployment = deployment
        self.hosts = [Host(member, folder, library) for member in deployment["servers"]]
        self._sources = {site["name"]: f"10.0.2.{number}" for number, site in enumerate(deployment["sites"], 1)}
        # The site of each address.
        self.sites = {address: name for name, address in self._sources.items()}
        self.sites |= {host.host: one["site"] for host, one in zip(self.hosts, deployment["servers"], strict=True)}

        links = itertools.product(self.sites, self.sites)
        self.relay = Relay({link: self._round_trip_us(link) / 2e6 for link in links})
        self.relay.attach(list(self._sources.values()))
        for host in self.hosts:
            host.boot(self.relay)
            host.set_sync_time(deployment["sync_us"])
            self._configure(host)
        self.relay.start()

    def start(self) -> None:
        """Starts the servers under the deployment's leader. It wins the election because it has the latest epoch."""
        (leader,) = self.hosts_at({"server": self.deployment["leader"]})
        self._start_with(leader)
        if leader.mode() != "leader":
            self.close()
            (leader.data() / "zebu.epochs").unlink()
            for name in ("acceptedEpoch", "currentEpoch"):
                (leader.data() / name).write_text("100")
            self._start_with(leader)
        assert leader.mode() == "leader", f"server {leader.id} was not elected"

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
                client = Client(self._sources[site["name"]], servers[first:] + servers[:first], session_ms)
                placed.append((number / site["clients"], client))
        return [client for _, client in sorted(placed, key=lambda entry: entry[0])]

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
        settings = SETTINGS | {keys[name]: value for name, value in self.deployment["timeouts"].items()}

        grouped = [member for member in self.deployment["servers"] if "group" in member]
        for member in grouped:
            ids = [str(other["id"]) for other in grouped if other["group"] == member["group"]]
            settings[f"group.{member['group']}"] = ":".join(ids)
            settings[f"weight.{member['id']}"] = member.get("weight", 1)

        write_config(host, settings | {"dataDir": host.folder}, [member_line(one, one.role) for one in self.hosts])
