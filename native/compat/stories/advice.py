"""Compares what a server logs about its lack of a leader with what the story has really done."""

import re

from member import Member

SERVERS = r"servers? (\d+(?:, \d+)*)"
UNREACHED = re.compile(SERVERS + r"(?: can't be reached|, which this server can't reach| was elected, but this server)")
WITHOUT_DATA = re.compile(SERVERS + " can't vote")
OTHER_LIST = re.compile(SERVERS + " was last seen with other voters")
SIGNS_OF_LOOKUPS = re.compile("resolve|name lookups|does not (connect back|respond)|certificate")
# No story cuts a link or stops the only server with a commit.
NEVER_TRUE = re.compile("has a longer log|has committed transactions that")


def mistake(warning: str, author: Member, servers: dict[int, Member]) -> str | None:
    """What is untrue in a warning that `author` has just logged."""
    story = author.network.story

    def named(pattern: re.Pattern[str]) -> list[Member]:
        return [servers[int(one)] for ids in pattern.findall(warning) for one in ids.split(", ")]

    # A peer that can't look up a name can neither call back nor check a certificate.
    blames_lookups = story.lookups != "quick" and SIGNS_OF_LOOKUPS.search(warning)
    for server in named(UNREACHED):
        if server.is_settled() and not blames_lookups:
            return f"server {server.id} runs, and can be reached"
    for server in named(WITHOUT_DATA):
        if server.has_data:
            return f"server {server.id} has its data"
    for server in named(OTHER_LIST):
        if server.is_settled() and server.members == author.members:
            return f"server {server.id} has the same voters"

    if "waits for its disk" in warning and not author.has_slow_disk:
        return "its disk is quick"
    if "belongs to another ensemble" in warning and story.state not in ("old-file", "ran-alone"):
        return "there is only one history"
    return "the story has no such fault" if NEVER_TRUE.search(warning) else None
