"""Carries out one story on real servers."""

import dataclasses
import enum
import itertools
import math
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from advice import mistake
from certificates import Authority
from choices import Story
from member import Member, MemberList
from network import Network
from stopping import can_stop
from writer import FAILURES, TIMEOUT, Writer, session

OBSERVER = 9
# Like three seconds with the usual timeouts.
SLOW_SYNC = 1.5
# More transactions than a leader keeps in memory.
FAR = 700
# The seconds within which a reconfiguration is usually committed.
RECONFIG_TIME = 0.03


class Ending(enum.StrEnum):
    SERVES = "serves"
    REFUSES = "does not serve"
    LOSES = "loses writes"
    # Zebu can't keep one of Apache's servers from following another.
    APACHE_LOSES = "loses writes on Apache's server"
    DAMAGES = "leaves damaged files"
    MISLEADS = "logs a wrong reason"
    MISJUDGES = "misjudges a stop"


@dataclasses.dataclass
class Result:
    ending: Ending
    details: str
    # How often all servers have served until then.
    checks: int = 0
    # From the event until all servers have taken a write.
    seconds: float = 0
    # The servers that were chosen for a fault, in order.
    victims: tuple[int, ...] = ()


class EndedError(Exception):
    """The story can't go on. The argument is its result."""


class Telling:
    def __init__(self, story: Story, repeats: Result | None, folder: pathlib.Path) -> None:
        """`repeats` is Zebu's result if this is the same story with Apache's servers."""
        self.story, self.folder, self.chance = story, folder, random.Random(str(story))
        self.step, self.writer = "first start", Writer()
        self.checks = 0
        self.victims: list[int] = []
        self.is_oracle = repeats is not None
        self.given_victims = iter(repeats.victims if repeats else ())
        self.patience = 90 if "slow" in str(story) else 40

        voters = int(story.voters)
        self.final = self._list_of(voters)
        self.first = self._list_of(self._first_size(voters))
        ids = sorted({*self.first.ids, *self.final.ids})

        self.network, authority = Network(story, ids, folder), Authority(folder)
        programs = self._programs(ids, is_oracle=repeats is not None)
        self.later_programs = programs if not repeats and self._must_grow_without_apache(programs) else {}
        first = dict.fromkeys(ids, "zebu") if self.later_programs else programs
        self.servers = {one: Member(one, first[one], self.network, authority) for one in ids}

    def _list_of(self, voters: int) -> MemberList:
        story = self.story
        needs_two = story.programs != "zebu" or story.event == "far-behind" or story.state == "emptied-disk"
        has_observer = story.roles == "observer" or (story.voters == "1" and needs_two)
        return MemberList(list(range(1, voters + 1)), [OBSERVER] * has_observer, story.roles == "weights")

    def _first_size(self, voters: int) -> int:
        if self.story.state.startswith("grown") or self.story.state == "old-file":
            return {2: 1, 3: 1, 4: 3, 5: 3}[voters]
        return voters + self.story.state.startswith("shrunk")

    def _programs(self, ids: list[int], is_oracle: bool) -> dict[int, str]:
        mixed = self.chance.sample(self.final.ids, len(self.final.ids) // 2)
        if is_oracle:
            return dict.fromkeys(ids, self.story.programs.replace("zebu", "3.8"))
        return {one: self.story.programs if one in mixed else "zebu" for one in ids}

    def _must_grow_without_apache(self, programs: dict[int, str]) -> bool:
        """Whether the manual forbids this mix while one server gets new voters that are a quorum without it.

        Apache's empty servers found a new ensemble unless they hear the old server within 200 ms. And if Apache's
        server was the only voter but not standalone, the others can't tell that from the loss of their own disks.
        """
        story, new = self.story, self.final.voters[1:]
        by_files = story.state == "grown-by-files" or (story.state == "old-file" and story.files == "static")
        was_only_voter = by_files and self.first.voters == [1]

        if self.final.is_quorum([one for one in new if programs[one] != "zebu"]):
            return was_only_voter or story.state == "ran-alone"
        return was_only_voter and programs[1] != "zebu" and self.final.is_quorum(new)

    def tell(self) -> Result:
        try:
            self._begin()
            self.step = self.story.state
            self._reach_state()

            self.step = self.story.event
            (self.folder / self.story.lookups).touch()
            self._cause_event()
            began = time.monotonic()
            self._require_service()
            seconds = time.monotonic() - began
            if not self.is_oracle:
                self._stop_with_permission()
        except EndedError as ended:
            return dataclasses.replace(ended.args[0], checks=self.checks, victims=tuple(self.victims))
        finally:
            self.writer.ended.set()
            self._kill(list(self.servers))
        return self._damage() or Result(Ending.SERVES, f"{len(self.writer.acknowledged)} writes", seconds=seconds)

    def _begin(self) -> None:
        if self.story.state == "ran-alone":
            self._run_alone()
        self._start(self.first.ids, self.first)
        self._use(self.first.ids)
        self._require_service()
        self.writer.start()
        if self.story.state == "ran-alone":
            self._switch_programs()

    def _switch_programs(self) -> None:
        for one, program in self.later_programs.items():
            if program != self.servers[one].program:
                self._require_service()
                self._kill([one])
                self.servers[one].program = program
                self._start([one], self.final)

    def _run_alone(self) -> None:
        """A package has started each server before it was configured, one of them twice. Only server 1 had clients."""
        for server in [*self.servers.values(), self.chance.choice(list(self.servers.values()))]:
            self._start([server.id], None)
            self._wait(f"server {server.id} alone", server.mode)
            if server.id == 1:
                self._require_write(server)
            server.stop()

    def _reach_state(self) -> None:
        match self.story.state:
            case "all-slow-disks":
                self._slow_down(self.final.ids)
            case "some-slow-disks":
                self._slow_down(self.chance.sample(self.final.voters, (len(self.final.voters) + 1) // 2))
            case "emptied-disk":
                self._empty_disk()
            case "regenerated-files":
                self._restart_in_turn(self.final)
            case "grown-by-files" | "shrunk-by-files":
                self._change_files()
            case "grown-by-reconfig" | "shrunk-by-reconfig":
                self._reconfigure()
            case "old-file":
                self._return_with_old_file()
        self._require_service()

    def _slow_down(self, ids: list[int]) -> None:
        for one in ids:
            self.servers[one].set_sync_time(SLOW_SYNC)

    def _empty_disk(self) -> None:
        server = self._victim(self._learner())
        server.kill()
        shutil.rmtree(server.folder / "version-2")
        server.has_data = False
        server.start()

    def _restart_in_turn(self, members: MemberList) -> None:
        halfway = self.chance.choice(members.voters)
        for one in members.observers + members.voters:
            crashing = self._crashing() if one == halfway else []
            self._kill([one])
            self._crash([other for other in crashing if other != one])
            self._start([one], members)
            self._require_service_while_lists_differ()

    def _require_service_while_lists_differ(self) -> None:
        """Beside Apache, a server may stay out until all lists are equal. The manual says to go on if writes work."""
        if self.story.programs == "zebu" or all(server.members == self.final for server in self._running()):
            self._require_service()
        else:
            written = len(self.writer.acknowledged)
            self._wait("writes while the lists differ", lambda: len(self.writer.acknowledged) > written + 1)

    def _crashing(self) -> list[int]:
        """The servers that are to crash. They are chosen while there still is a leader."""
        match self.story.halfway:
            case "leader-crashes":
                return [self._victim(self._leader()).id]
            case "learner-crashes":
                return [self._victim(self._learner()).id]
            case "all-crash":
                return [server.id for server in self.servers.values() if server.process]
        return []

    def _crash(self, ids: list[int]) -> None:
        """The servers return at once, with the files that they have."""
        self._kill(ids)
        self._start_in_order(ids)

    def _change_files(self) -> None:
        crashing = [one for one in self._crashing() if one in self.final.ids]
        self._use(self.final.ids)
        self._kill([one for one in self.first.ids if one not in self.final.ids])
        if self.story.files == "static" and min(len(self.first.voters), len(self.final.voters)) >= 3:
            self._start([one for one in self.final.ids if one not in self.first.ids], self.final)
            self._require_service()
            self._restart_in_turn(self.final)
        else:
            self._kill(self.first.ids)
            self._accept_only_voter()
            self._start(self.final.ids, self.final)
            self._crash(crashing)
            self._switch_programs()

    def _accept_only_voter(self) -> None:
        """One of two voters may go on alone. With weights it can't know that it was one, so its data is accepted."""
        server = self.servers[self.final.voters[0]]
        is_needed = len(self.final.voters) == 1 and self.final.has_weights and server.program == "zebu"
        # The command takes a proxy on the election port for a running server. Such a story fails with the refusal.
        if is_needed and self.story.route != "proxy":
            server.configure(self.final)
            server.accept_data()

    def _reconfigure(self) -> None:
        for one in [one for one in self.final.ids if one not in self.first.ids]:
            self._start([one], dataclasses.replace(self._list_of(one - 1), observers=[one, *self.final.observers]))
            self._require_write(self.servers[one])
            self._request_members(self._list_of(one))
        if len(self.final.ids) < len(self.first.ids):
            self._request_members(self.final)
        self._kill([one for one in self.first.ids if one not in self.final.ids])

    def _request_members(self, members: MemberList) -> None:
        crashing = self._crashing()

        def is_confirmed() -> bool:
            try:
                with session(self.servers[1]) as client:
                    answer = client.reconfig_async(None, None, ",".join(members.lines(self.network)), -1)
                    time.sleep(self.chance.uniform(0, RECONFIG_TIME))
                    self._crash(crashing)
                    crashing.clear()
                    self._start_joiners_again()
                    answer.get(timeout=TIMEOUT)
            except FAILURES:
                return False
            return True

        self._wait("reconfig", is_confirmed)
        self._use(members.ids)
        self._require_service()

    def _start_joiners_again(self) -> None:
        """Like Apache's, a new server that hadn't stored its addition ends at its start. It asks for its first list."""
        for server in self.servers.values():
            if server.id not in self.first.ids and server.process and not server.alive():
                self._kill([server.id])
                self._start([server.id], server.members)

    def _return_with_old_file(self) -> None:
        """Server 1 may then lead by itself, so clients avoid it. The others must go on if they are a quorum."""
        grow = self._reconfigure if self.story.files == "dynamic" else self._change_files
        grow()
        self._require_service()

        others = self.final.ids[1:]
        self._use(others)
        self._kill([1])
        if self.final.is_quorum(others):
            self._require_service()
        self._start([1], self.first)
        time.sleep(3)

        if self.story.files == "dynamic" and not self.final.is_quorum(others):
            self._undo_removal()

    def _undo_removal(self) -> None:
        """The old file has done what a rescue does: it removed the other voter. Apache's server then no longer starts.

        Whether server 1 hears of the newer list first is a race, also among Apache's servers. Its log names the
        way back. Zebu's server refuses to start alone if it was killed before it had stored who the other voter is.
        """
        if self.story.programs != "zebu" or not self.servers[1].alive():
            self._kill(self.final.ids)
            self._start(self.final.ids, self.final)

    def _cause_event(self) -> None:
        match self.story.event:
            case "leader-killed":
                leader = self._victim(self._leader())
                leader.kill()
                if not self._has_quorum():
                    leader.start()
            case "far-behind":
                learner = self._victim(self._learner())
                learner.kill()
                if self._has_quorum():
                    self._require_write(self._running()[0], FAR)
                learner.start()
            case "all-restart":
                self._kill(self.final.ids)
                for one in self.final.ids:
                    self.servers[one].start()

    def _stop_with_permission(self) -> None:
        """The script must end for a server that is down, and for each one of a healthy ensemble. A "yes" must hold."""
        members = [self.servers[one] for one in self.final.ids]
        is_healthy = members == self._running() and not any(one.has_slow_disk for one in members)

        allowed = []
        for server in members:
            end = time.monotonic() + self.patience
            while not (answer := can_stop(server, members)).ends_script and (is_healthy or not server.process):
                if time.monotonic() > end:
                    raise EndedError(Result(Ending.MISJUDGES, f"server {server.id} may never stop: {answer.reason}"))
                time.sleep(1)
            allowed += [server] * (answer.promises_writes and server in self._running())

        if allowed:
            stopped = next((one for one in allowed if one.mode() == "leader"), self.chance.choice(allowed))
            self.step = f"the stop of server {stopped.id}"
            stopped.kill()
            self._require_writes_after_yes()

    def _require_writes_after_yes(self) -> None:
        try:
            self._require_service()
        except EndedError as ended:
            result = ended.args[0]
            raise EndedError(Result(Ending.MISJUDGES, f"after a yes it {result.ending}: {result.details}")) from None

    def _start(self, ids: list[int], members: MemberList | None) -> None:
        for one in ids:
            self.servers[one].configure(members)
        self._start_in_order(ids)

    def _start_in_order(self, ids: list[int]) -> None:
        # As the manual says: a quorum of empty servers that hears nobody with data takes that for a first start.
        # And Java starts slowly. Otherwise Zebu's servers would always elect before Apache's can take part.
        def turn(server: Member) -> tuple[bool, bool]:
            return not server.has_data, server.program == "zebu"

        for _, servers in itertools.groupby(sorted((self.servers[one] for one in ids), key=turn), turn):
            self._start_together(list(servers))

    def _start_together(self, servers: list[Member]) -> None:
        for server in servers:
            server.start()
        # A server may end at once because it has been removed. Any other is missed when it has to serve.
        self._wait("the start", lambda: all(one.takes_votes() or one.mode() or not one.alive() for one in servers))

    def _kill(self, ids: list[int]) -> None:
        for one in ids:
            if self.servers[one].process:
                self.servers[one].kill()

    def _use(self, ids: list[int]) -> None:
        self.writer.members = [self.servers[one] for one in ids]

    def _running(self) -> list[Member]:
        return [server for server in self.writer.members if server.process]

    def _has_quorum(self) -> bool:
        return self.final.is_quorum([server.id for server in self._running()])

    def _victim(self, chosen: Member) -> Member:
        """Apache may have another leader. It must lose the same server, or it may have a quorum where Zebu had none."""
        self.victims.append(next(self.given_victims, chosen.id))
        return self.servers[self.victims[-1]]

    def _leader(self) -> Member:
        servers = [*self._running(), *self.servers.values()]
        return self._wait("a leader", lambda: next((one for one in servers if one.mode() == "leader"), None))

    def _learner(self) -> Member:
        leader = self._leader()
        return self.chance.choice([server for server in self._running() if server is not leader] or [leader])

    def _wait(self, what: str, condition: Callable[[], object]) -> object:
        end = time.monotonic() + self.patience
        while not (value := condition()):
            if time.monotonic() > end:
                raise EndedError(Result(Ending.REFUSES, f"{self.step}, {what}"))
            time.sleep(0.25)
        return value

    def _require_write(self, server: Member, count: int = 1) -> None:
        checked = len(server.warnings())

        def has_all() -> bool:
            nonlocal checked
            for warning in server.warnings()[checked:]:
                self._require_truth(warning, server)
                checked += 1

            missing = self.writer.missing_at(server, count)
            if missing:
                ending = Ending.LOSES if server.program == "zebu" else Ending.APACHE_LOSES
                raise EndedError(Result(ending, f"{self.step}, server {server.id} lacks {len(missing)}"))
            return missing is not None

        try:
            self._wait(f"server {server.id} ({server.program})", has_all)
        except EndedError:
            # The server stands by its last warning, and by now no other one is still starting.
            for warning in server.warnings()[-1:]:
                self._require_truth(warning, server)
            raise
        server.has_data = True

    def _require_truth(self, warning: str, server: Member) -> None:
        if wrong := mistake(warning, server, self.servers):
            raise EndedError(Result(Ending.MISLEADS, f'{self.step}, server {server.id}: "{warning}", but {wrong}'))

    def _require_service(self) -> None:
        """Each running member takes a write, and has all that were acknowledged. A refusal is the mildest end."""
        with ThreadPoolExecutor(len(self.servers)) as pool:
            checks = [pool.submit(self._require_write, server) for server in self._running()]

        errors = [error for check in checks if (error := check.exception())]
        if errors:
            mildness = {Ending.APACHE_LOSES: 1, Ending.REFUSES: 2}
            raise min(errors, key=lambda one: mildness.get(one.args[0].ending, 0) if isinstance(one, EndedError) else 0)
        self.checks += 1

    def _damage(self) -> Result | None:
        for one in self.final.ids:
            command = [os.environ["ZEBU"], "data", "verify", self.servers[one].folder]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            if done.returncode != 0 and not self._is_damage_among_apache(one, done.stdout + done.stderr):
                return Result(Ending.DAMAGES, f"server {one}: {(done.stdout + done.stderr).strip()[-300:]}")
        return None

    def _is_damage_among_apache(self, server: int, report: str) -> bool:
        """Apache 3.8 may log transactions twice as it joins a leader. That counts only if Zebu may have led then."""
        if "does not directly follow" not in report or self.servers[server].program != "3.8":
            return False

        logs = "".join(one.log.read_text(errors="replace") for one in self.servers.values())
        led_by_zebu = [int(epoch) for epoch in re.findall(r"leading epoch (\d+)", logs)]
        zxids = self._logged_zxids(server)
        repetitions = [(first, second) for first, second in itertools.pairwise(zxids) if second <= first]
        for before, repeated in repetitions:
            # It was sent again in its own epoch, or at the latest by the leader of the next one in this log.
            earliest, reached = repeated >> 32, before >> 32
            latest = min((zxid >> 32 for zxid in zxids if zxid >> 32 > reached), default=math.inf)
            if any(earliest <= epoch <= latest for epoch in led_by_zebu):
                return False
        return bool(repetitions)

    def _logged_zxids(self, server: int) -> list[int]:
        """In the order of the log."""
        files = self.servers[server].folder.glob("version-2/log.*")
        zxids = []
        for file in sorted(files, key=lambda file: int(file.suffix[1:], 16)):
            command = [os.environ["ZEBU"], "log", "dump", file]
            dump = subprocess.run(command, capture_output=True, text=True, check=False).stdout
            zxids += [int(zxid, 16) for zxid in re.findall(r"(?m)^0x([0-9a-f]+) ", dump)]
        return zxids
