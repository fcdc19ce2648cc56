"""Asks whether a server of a story can stop, as the manual's script for a restart does."""

import dataclasses
import json

from command_line import zebu
from member import Member


@dataclasses.dataclass
class Answer:
    # Whether the script goes on to the restart.
    ends_script: bool
    # Whether the others are said to be a working quorum.
    promises_writes: bool
    reason: str


def can_stop(server: Member, members: list[Member]) -> Answer:
    addresses = ",".join(one.address for one in members)
    done = zebu("status", addresses, f"--can-stop={server.address}", "--probe", "--best-effort", "--json")
    if not done.stdout:
        return Answer(ends_script=False, promises_writes=False, reason=done.stderr.strip())

    found = json.loads(done.stdout)["canStop"]
    promises_writes = found["answer"] == "yes" and "already" not in found["reason"]
    return Answer(done.returncode == 0, promises_writes, found["reason"])
