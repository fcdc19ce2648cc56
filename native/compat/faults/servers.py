"""Servers that each have their own host, disk, clock and memory limit, and a monitor for the whole ensemble."""

from __future__ import annotations

import contextlib
import itertools
import os
import pathlib
import shutil
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import hosts
from disks import Disk
from ensemble import Ensemble
from machines import OBSERVER, RECONFIG, VOTER, Machine, member_line, write_config
from record import Record
from session import PORT

ROLES = ("leader", "follower", "observer")
CGROUPS = pathlib.Path("/sys/fs/cgroup/memory")
# The delay before a process that ended by itself is restarted, as a service manager does.
RESTART_AFTER = 1.0
# After all faults have ended, each server must serve within the first limit. The second one is for a new leader.
REJOIN_LIMIT = 60.0
LEADER_LIMIT = 20.0
LOOK_EVERY = 0.2
LOOK_PATIENCE = 1.0
# The limit for each server's recording.
RECORDING_MIB = 128
SETTINGS = {
    "recording.maxSizeInMb": RECORDING_MIB,
    "standaloneEnabled": "false",
    "maxClientCnxns": 0,
    "admin.enableServer": "false",
    "4lw.commands.whitelist": "*",
}


def fake_clock() -> pathlib.Path | None:
    """The library that changes a program's clock, from Debian's package `faketime`, if it is installed."""
    return next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)


class HostServer(Machine):
    """One server, with its own host, disk and clock."""

    def __init__(self, server_id: int, folder: pathlib.Path) -> None:
        super().__init__(server_id, folder)
        self.host = hosts.address(server_id)
        self.client_port, self.quorum_port, self.election_port = PORT, 2888, 3888
        self.disk = Disk("/dev/shm", f"disk{server_id}").make()
        # Allocates the image now, so that its memory isn't charged to the server that writes to it first.
        hosts.run("fallocate", "--length", self.disk.image.stat().st_size, self.disk.image)
        # Outside the server's disk, which faults fill and erase.
        self.recording = folder / "recording"
        self.clock = folder / "clock"
        self.clock.write_text("+0\n")
        self.cgroup = None
        if CGROUPS.is_dir() and (CGROUPS / "memory.limit_in_bytes").exists():
            self.cgroup = CGROUPS / f"zebu-faults-{os.getppid()}-{os.getpid()}-{server_id}"
            self.cgroup.mkdir()
        # The active faults of this server, by their keys.
        self.troubles: dict[int, str] = {}
        self.wanted = False
        self.lock = threading.RLock()
        self.ended: list[int] = []

    def command(self) -> list[str]:
        command = ["env", f"RUST_LOG={os.environ.get('RUST_LOG', 'info')}"]
        if clock := fake_clock():
            # Only the date is changed, because a monotonic clock never jumps.
            command += [f"LD_PRELOAD={clock}", f"FAKETIME_TIMESTAMP_FILE={self.clock}", "FAKETIME_CACHE_DURATION=1",
                        "FAKETIME_DONT_FAKE_MONOTONIC=1", "DONT_FAKE_MONOTONIC=1"]
        command += super().command()
        if self.cgroup:
            join = 'echo $$ > "$0" && exec "$@"'
            command = ["sh", "-c", join, str(self.cgroup / "cgroup.procs"), *command]
        return [*hosts.inside(self.id), *command]

    def connect(self) -> socket.socket:
        return socket.create_connection((self.host, self.client_port), LOOK_PATIENCE, (hosts.WATCHER, 0))

    def data(self) -> pathlib.Path:
        return self.disk.folder / "version-2"

    def sync_disk(self) -> None:
        hosts.run("sync", "--file-system", self.disk.folder)

    def uncache_recording(self) -> None:
        """Removes the recording from the page cache, which counts towards the server's memory limit."""
        for path in self.recording.glob("recording.*"):
            # The server renames and deletes files meanwhile.
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.fdatasync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def remove_cgroup(self) -> None:
        if self.cgroup:
            remove_cgroup(self.cgroup)


def remove_cgroup(folder: pathlib.Path) -> None:
    """Removes a control group. It retries, because killed processes take a moment to disappear."""
    deadline = time.monotonic() + 10
    while folder.is_dir():
        try:
            folder.rmdir()
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


class HostEnsemble(Ensemble):
    """An ensemble that restarts its servers and monitors them. Hosts without a member are spare."""

    server_class = HostServer

    def __init__(self, network: hosts.Network, record: Record, size: int, reconfig: bool, **settings: Any) -> None:
        self.network, self.record, self.reconfig = network, record, reconfig
        self.settings = {**SETTINGS, **(RECONFIG if reconfig else {}), **settings}
        super().__init__("servers", size=len(network.server_ids))
        # The role of each member. Other threads read this, so it is replaced and never changed.
        self.roles = {self[server_id]: VOTER for server_id in range(1, size + 1)} | {self[size + 1]: OBSERVER}
        # Whether an operator is at work. An action has its own time limits.
        self.in_action = False
        for server in self.servers.values():
            shutil.copy(server.folder / "myid", server.disk.folder / "myid")
            server.sync_disk()
            self.write_config(server, self.roles)
        # The kernel kills a server when the thread that started it ends, so one permanent thread starts all servers.
        self._starter = ThreadPoolExecutor(1)
        self.modes: dict[int, tuple[str, float]] = {}
        # Servers that haven't served yet. Once the others have written something, they count as servers without data.
        self.new = set(self.voters())
        self.watch = Watch(self)
        self._end = threading.Event()
        self._keepers = [threading.Thread(target=self._keep, args=(server,), daemon=True)
                         for server in self.servers.values()]

    def members(self) -> list[HostServer]:
        return list(self.roles)

    def voters(self) -> list[HostServer]:
        return [server for server, role in self.roles.items() if role == VOTER]

    def member_lines(self, roles: dict[HostServer, str]) -> list[str]:
        return sorted(member_line(server, role) for server, role in roles.items())

    def write_config(self, server: HostServer, roles: dict[HostServer, str]) -> None:
        settings = {**self.settings, "dataDir": server.disk.folder, "recording.dir": server.recording}
        write_config(server, settings, self.member_lines(roles))

    def begin(self) -> None:
        for server in self.members():
            self.start_one(server)
        for keeper in self._keepers:
            keeper.start()
        self.watch.thread.start()

    def start_one(self, server: HostServer) -> None:
        with server.lock:
            server.wanted = True
            if server.process is None:
                self._starter.submit(server.start).result()

    def kill_one(self, server: HostServer) -> None:
        with server.lock:
            server.wanted = False
            if server.process is not None:
                server.kill()

    def _keep(self, server: HostServer) -> None:
        """Polls the role of a server, and restarts the server if it ended by itself."""
        while not self._end.wait(LOOK_EVERY):
            asked = time.monotonic()
            mode = server.mode()
            self.modes[server.id] = (mode, asked)
            if mode in ROLES:
                self.new.discard(server)
            with server.lock:
                ended = server.wanted and server.process is not None and server.process.poll() is not None
                if ended:
                    code, server.process = server.process.returncode, None
                    server.ended.append(code)
                    self.record.happened(f"server {server.id} ended by itself with exit code {code}; active faults: "
                                         f"{', '.join(server.troubles.values()) or 'none'}")
            if ended and not self._end.wait(RESTART_AFTER) and server.wanted:
                self.start_one(server)

    def mode_of(self, server: HostServer) -> str:
        mode, at = self.modes.get(server.id, ("", 0))
        return mode if time.monotonic() - at < 2 * LOOK_PATIENCE + LOOK_EVERY else ""

    def leading(self) -> HostServer | None:
        """The server that claims to be the leader, if most voters serve."""
        modes = {server: self.mode_of(server) for server in self.voters()}
        if sum(mode in ROLES for mode in modes.values()) * 2 <= len(modes):
            return None
        return next((server for server, mode in modes.items() if mode == "leader"), None)

    def healthy_quorum(self) -> tuple[int, ...] | None:
        """A majority of voters without faults that are connected to each other, or None."""
        voters = self.voters()
        new = self.new if len(self.new) < len(voters) else ()
        sound = [server for server in voters if not server.troubles and server not in new]
        for some in itertools.combinations(sound, len(voters) // 2 + 1):
            if all(self.network.connected(one.id, other.id) for one, other in itertools.combinations(some, 2)):
                return tuple(server.id for server in some)
        return None

    def expect_all_to_serve(self, stop: Callable[[], bool]) -> None:
        """Checks that all servers serve soon after all faults have ended."""
        begun = time.monotonic()
        while not stop():
            late = [server.id for server in self.members()
                    if self.modes[server.id][1] < begun or self.mode_of(server) not in ROLES]
            if not late:
                return
            if time.monotonic() - begun > REJOIN_LIMIT:
                self.record.violation(f"server(s) {late} don't serve {REJOIN_LIMIT:.0f} s after all faults ended")
                return
            time.sleep(LOOK_EVERY)

    def finish(self) -> None:
        """Stops the servers. Their disks stay mounted."""
        self._end.set()
        self.watch.end.set()
        for server in self.servers.values():
            self.kill_one(server)
        for keeper in self._keepers:
            keeper.join()
        for server in self.servers.values():
            server.remove_cgroup()
        self._starter.shutdown()


class Watch:
    """Measures how long the ensemble has no leader although a quorum is healthy."""

    def __init__(self, ensemble: HostEnsemble) -> None:
        self.ensemble = ensemble
        self.end = threading.Event()
        self.longest, self.now = 0.0, 0.0
        self.quorum: tuple[int, ...] | None = None
        self.thread = threading.Thread(target=self._run, daemon=True)

    def _run(self) -> None:
        since, looked = None, time.monotonic()
        while not self.end.wait(LOOK_EVERY):
            now = time.monotonic()
            late, looked = now - looked > 5 * LOOK_EVERY, now
            self.quorum = self.ensemble.healthy_quorum()
            if self.ensemble.leading() or self.quorum is None or self.ensemble.in_action or late:
                # If this process was delayed, it can't know whether there was a leader.
                since = None
            elif since is None:
                since = now
            self.now = now - since if since else 0.0
            self.longest = max(self.longest, self.now)
            if self.now > LEADER_LIMIT:
                self.ensemble.record.violation(
                    f"no leader for {self.now:.0f} s, although servers {self.quorum} are healthy and connected")
                return
