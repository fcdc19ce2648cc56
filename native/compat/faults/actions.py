"""What an operator does to the ensemble, on purpose or by mistake, while the clients keep working.

An action begins when all faults have ended. It takes only steps after which a correct protocol still has all
acknowledged writes. Later faults meet the ensemble as the action has left it.
"""

from __future__ import annotations

import json
import random
import shutil
import time
from collections.abc import Callable, Iterable

import command_line
import machines
from machines import OBSERVER, STEP_SECONDS, VOTER, within
from plan import Action
from servers import REJOIN_LIMIT, HostEnsemble, HostServer
from workloads import World


class Failed(Exception):
    """The servers don't behave as an action requires."""


class Operator:
    """Each kind of action is a method. It returns the server that still has to recover its data, if there is one."""

    def __init__(self, ensemble: HostEnsemble, world: World, action: Action) -> None:
        self.ensemble, self.world, self.record = ensemble, world, world.record
        self.kind, self.chance = action.kind, random.Random(action.choice)

    def act(self) -> HostServer | None:
        self.expect_write()
        return getattr(self, self.kind.replace(" ", "_"))()

    # -- Steps

    def expect(self, what: str, condition: Callable[[], object]) -> None:
        if not within(REJOIN_LIMIT, condition):
            raise Failed(f"{self.kind}: not within {REJOIN_LIMIT:.0f} s: {what}")

    def expect_write(self) -> None:
        """Waits for a new write. Then a quorum of the running servers has all earlier ones too."""
        now = time.monotonic_ns()
        self.expect("a write succeeds", lambda: any(sent > now for sent, _, _ in self.world.writes[-10:]))

    def expect_to_serve(self, servers: Iterable[HostServer]) -> None:
        for server in servers:
            self.expect(f"server {server.id} serves", server.mode)

    def shuffled(self, servers: Iterable[HostServer]) -> list[HostServer]:
        servers = sorted(servers, key=lambda server: server.id)
        return self.chance.sample(servers, len(servers))

    def stop(self, server: HostServer) -> None:
        self.record.happened(f"server {server.id} is stopped")
        self.ensemble.kill_one(server)

    def start(self, server: HostServer) -> None:
        self.record.happened(f"server {server.id} is started")
        self.ensemble.start_one(server)

    def dispensable(self) -> HostServer:
        """A member without which the others have a quorum."""
        if len(self.ensemble.voters()) == 1:
            self.grow()
        return self.chance.choice(self.ensemble.members())

    def take_out(self, server: HostServer) -> None:
        """Stops a server, and waits until no acknowledged write depends on its disk."""
        self.stop(server)
        self.expect_write()

    # -- Members

    def grow(self) -> None:
        """From one voter to three, or from three to four or five."""
        if len(self.ensemble.voters()) > 3:
            self.shrink()
        count = 2 if len(self.ensemble.voters()) == 1 else self.chance.choice((1, 2))
        self.change(self.ensemble.roles | dict.fromkeys(self.spares()[:count], VOTER))

    def shrink(self) -> None:
        """From more voters to three, or from three to one."""
        if len(self.ensemble.voters()) == 1:
            self.grow()
        voters = self.shuffled(self.ensemble.voters())
        leaving = voters[3 if len(voters) > 3 else 1 :]
        self.change({server: role for server, role in self.ensemble.roles.items() if server not in leaving})

    def promote_observer(self) -> None:
        """The observer becomes the fourth voter, and a new server observes."""
        if len(self.ensemble.voters()) > 3:
            self.shrink()
        elif len(self.ensemble.voters()) == 1:
            self.grow()
        self.change(dict.fromkeys(self.ensemble.roles, VOTER))
        self.change(self.ensemble.roles | {self.spares()[0]: OBSERVER})

    def replace_machine(self) -> None:
        """A member comes back empty and with another address."""
        server = self.dispensable()
        self.take_out(server)
        shutil.rmtree(server.data())
        server.move_ports()
        if self.ensemble.reconfig:
            roles = self.ensemble.roles
            self.change({other: role for other, role in roles.items() if other is not server})
            self.change(roles)
        else:
            self.change(self.ensemble.roles)

    def change_ports(self) -> None:
        members = self.shuffled(self.ensemble.members())
        for server in members[: self.chance.choice((1, len(members)))]:
            server.move_ports()
        self.change(self.ensemble.roles)

    def spares(self) -> list[HostServer]:
        return self.shuffled(set(self.ensemble.servers.values()) - set(self.ensemble.roles))

    def change(self, roles: dict[HostServer, str]) -> None:
        """Gives the ensemble these members, with their present ports."""
        ensemble = self.ensemble
        joining = self.shuffled(roles.keys() - ensemble.roles.keys())
        leaving = self.shuffled(ensemble.roles.keys() - roles.keys())
        method = "reconfig" if ensemble.reconfig else "restart"
        self.record.happened(f"new members by {method}: {' '.join(ensemble.member_lines(roles))}")
        before, after = len(ensemble.voters()), list(roles.values()).count(VOTER)
        self.record.faults[f"{before} to {after} voters by {method}"] += 1

        for server in joining:
            if server.data().exists():
                shutil.rmtree(server.data())
        (self.by_reconfig if ensemble.reconfig else self.by_restart)(roles, joining, leaving)
        ensemble.roles = roles

        for server, role in roles.items():
            modes = ("observer",) if role == OBSERVER else ("leader", "follower")
            self.expect(f"server {server.id} serves as {role}", lambda one=server, modes=modes: one.mode() in modes)
        self.world.server_ids = [server.id for server in ensemble.members()]
        self.expect_write()

    def by_reconfig(self, roles: dict[HostServer, str], joining: list[HostServer], leaving: list[HostServer]) -> None:
        for server in joining:
            self.ensemble.write_config(server, self.ensemble.roles | {server: roles[server]})
            self.start(server)
        self.expect_to_serve(joining)

        machines.reconfigure(self.shuffled(roles.keys() - joining)[0], self.ensemble.member_lines(roles))
        self.expect_write()
        for server in leaving:
            self.stop(server)

    def by_restart(self, roles: dict[HostServer, str], joining: list[HostServer], leaving: list[HostServer]) -> None:
        """Uses an order in which the old and the new list never elect a leader each."""
        voters = self.ensemble.voters()
        for stopped, server in enumerate(leaving, 1):
            self.stop(server)
            if 2 * stopped < len(voters):
                self.expect_write()

        staying = sorted(self.shuffled(roles.keys() - joining), key=lambda server: server.mode() == "leader")
        # If the new servers are a majority, they must not be alone with the new list.
        for server in staying + joining if len(joining) > len(voters) else joining + staying:
            self.stop(server)
            self.ensemble.write_config(server, roles)
            self.start(server)
            self.expect(f"server {server.id} opens its port", lambda one=server: one.four_letters("ruok"))
            within(STEP_SECONDS, server.mode)

    # -- Data directories

    def foreign_directory(self) -> HostServer:
        """A member starts with the data of another ensemble. It must stay out, also in the next election."""
        server = self.dispensable()
        self.take_out(server)
        shutil.rmtree(server.data())
        machines.make_foreign_data(server.data(), server.id, epochs=self.chance.choice((1, 4, 12)))
        files, known = machines.history_files(server.data()), len(server.logged(machines.FOREIGN))

        self.start(server)
        self.expect(f"server {server.id} says why it stays out", lambda: server.logged(machines.FOREIGN)[known:])
        for leader in [voter for voter in self.ensemble.voters() if voter.mode() == "leader"]:
            self.stop(leader)
            time.sleep(self.chance.uniform(0, STEP_SECONDS))
            self.start(leader)
        self.expect_write()

        if server.mode():
            raise Failed(f"server {server.id} serves although its data was foreign")
        if changed := machines.changed_files(server.data(), files):
            raise Failed(f"server {server.id} has changed its foreign data: {changed}")
        self.stop(server)
        shutil.rmtree(server.data())
        self.start(server)
        return server

    def old_directory(self) -> HostServer:
        """A member gets back a copy of its own directory from before an election."""
        server = self.dispensable()
        self.stop(server)
        copy = shutil.copytree(server.data(), server.folder / "copy")
        self.start(server)
        self.expect_to_serve([server])
        for leader in [voter for voter in self.ensemble.voters() if voter.mode() == "leader"]:
            self.take_out(leader)
            self.start(leader)
        self.expect_to_serve(self.ensemble.members())

        self.take_out(server)
        shutil.rmtree(server.data())
        shutil.move(copy, server.data())
        server.sync_disk()
        self.start(server)
        return server

    def delete_file(self) -> HostServer:
        server = self.dispensable()
        self.take_out(server)
        file = self.chance.choice(sorted(file for file in server.data().iterdir() if file.is_file()))
        self.record.happened(f"{file.name} of server {server.id} is deleted")
        file.unlink()
        server.sync_disk()
        self.start(server)
        return server

    def restore(self) -> None:
        """All members get a backup of the longest log, which has every acknowledged write."""
        members = self.shuffled(self.ensemble.members())
        for server in members:
            self.stop(server)
        newest = max(self.ensemble.voters(), key=self.back_up)

        for server in members:
            shutil.rmtree(server.data())
            self.zebu("restore", newest.folder / "backup", server.config)
        for server in members:
            self.start(server)
        self.expect_to_serve(members)

    def back_up(self, server: HostServer) -> int:
        """Makes a backup from the directory of a stopped server, and returns its zxid."""
        report = self.zebu("backup", server.folder / "backup", "--from", server.config, "--overwrite", "--json")
        return int(str(json.loads(report)["zxid"]), 0)

    def zebu(self, *arguments: object) -> str:
        done = command_line.zebu(*arguments)
        if done.returncode != 0:
            raise Failed(f"`{' '.join(done.args)}` failed: {(done.stdout + done.stderr).strip()}")
        return done.stdout
