"""What a story can consist of, and a seeded list of stories in which every possible pair of choices occurs."""

import dataclasses
import itertools
import random
from collections.abc import Iterator

# The first choice of each list is the usual one.
CHOICES = {
    "voters": ["3", "1", "2", "4", "5"],
    "roles": ["equal", "observer", "weights"],
    "files": ["static", "dynamic"],
    "programs": ["zebu", "3.8", "3.9"],
    "addresses": ["names", "wildcard", "literal"],
    "family": ["ipv4", "ipv6", "both"],
    "lookups": ["quick", "failing", "slow"],
    "route": ["direct", "proxy"],
    "tls": ["plain", "TLSv1.2", "TLSv1.3"],
    "state": [
        "healthy",
        "some-slow-disks",
        "all-slow-disks",
        "emptied-disk",
        "ran-alone",
        "old-file",
        "regenerated-files",
        "grown-by-files",
        "shrunk-by-files",
        "grown-by-reconfig",
        "shrunk-by-reconfig",
    ],
    # Which servers crash and return halfway through a change of the members.
    "halfway": ["undisturbed", "leader-crashes", "learner-crashes", "all-crash"],
    "event": ["leader-killed", "far-behind", "all-restart"],
}
IMPOSSIBLE = [
    {"static", "grown-by-reconfig"},
    {"static", "shrunk-by-reconfig"},
    {"1", "grown-by-files"},
    {"1", "grown-by-reconfig"},
    {"1", "old-file"},
    *({state, crash} for state in CHOICES["state"] if "-by-" not in state for crash in CHOICES["halfway"][1:]),
]


@dataclasses.dataclass(frozen=True)
class Story:
    voters: str
    roles: str
    files: str
    programs: str
    addresses: str
    family: str
    lookups: str
    route: str
    tls: str
    state: str
    halfway: str
    event: str

    @staticmethod
    def named(name: str) -> "Story":
        """Reads choices with commas between them. Those that are left out are the usual ones."""
        words = set(name.split(","))
        story = Story(*(next((one for one in among if one in words), among[0]) for among in CHOICES.values()))
        if not words <= set(story.words) or not is_possible(story.words):
            raise ValueError(name)
        return story

    @property
    def words(self) -> tuple[str, ...]:
        return tuple(vars(self).values())

    @property
    def lists_wildcard(self) -> bool:
        """Whether a server lists itself as 0.0.0.0.

        With dynamic files, Apache's servers take over that line from any leader, and then find it only by luck. So
        mixed ensembles use `quorumListenOnAllIPs` there, as the manual says.
        """
        return self.addresses == "wildcard" and (self.files == "static" or self.programs == "zebu")

    @property
    def pairs(self) -> set[tuple[str, str]]:
        return set(itertools.combinations(self.words, 2))

    def __str__(self) -> str:
        usual = {among[0] for among in CHOICES.values()} - {self.voters, self.event}
        return ",".join(word for word in self.words if word not in usual)


def is_possible(words: tuple[str, ...]) -> bool:
    return not any(pair <= set(words) for pair in IMPOSSIBLE)


def all_pairs() -> set[tuple[str, str]]:
    lists = itertools.combinations(CHOICES.values(), 2)
    return {pair for one, other in lists for pair in itertools.product(one, other) if is_possible(pair)}


def random_stories(chance: random.Random) -> Iterator[Story]:
    while True:
        words = tuple(chance.choice(among) for among in CHOICES.values())
        if is_possible(words):
            yield Story(*words)


def draw(seed: int, count: int) -> list[Story]:
    """As many stories as all pairs need, and then more of only Zebu, which take far less processor time."""
    candidates, missing, stories = random_stories(random.Random(seed)), all_pairs(), []
    while missing:
        best = max(itertools.islice(candidates, 500), key=lambda story: len(story.pairs & missing))
        if best.pairs & missing:
            missing -= best.pairs
            stories.append(best)

    further = (story for story in candidates if story.programs == "zebu" and story not in stories)
    while len(stories) < count:
        stories.append(next(further))
    return stories
