"""No request, word, command or route of the lab names a path that its caller may not read."""

import contextlib
import json
import time

import callers
from backups import admin_port
from callers import ALL, ANY_VERSION, OPEN, READ, Lab, Session, acl, create, delete, login, multi, read, with_number
from ensemble import Ensemble, EnsembleTest, wait_for
from entries import all_entries
from kazoo.security import make_digest_acl_credential
from raw import CONTAINER, RECURSIVE, TTL, frame, open_port, string

OWNER = "owner:password"
PRIVATE = acl((ALL, "digest", make_digest_acl_credential(*OWNER.split(":"))))
LOCK = f"{0:032}__lock__"

# Every name that is hidden from a stranger has this text.
HIDDEN = "hidden-name"
# What a stranger asks about: a protected znode, one that is gone, and an open one in the place of a protected one.
PATHS = ["/", "/open", "/private", "/gone", "/again"]

# Apache's lists of paths, which operators' scripts rely on. docs/security.md says what protects them.
WHITELISTED_WORDS = {"word dump", "word wchc", "word wchp"}
COMMANDS_OF_APACHE = {"command dump", "command snapshot", "command watches", "command watches_by_path"}


def requests(make):
    return lambda caller: caller.requests([make(path) for path in PATHS])


def commands(*queries, body=None):
    return lambda caller: b"".join(caller.command(query, body) for query in queries)


def in_lab(*queries):
    return lambda caller: b"".join(lab.ask(query)[1] for lab in caller.labs for query in queries)


def for_paths(query):
    return [query.format(path) for path in PATHS]


def each(kind, names, make):
    return {f"{kind} {name}": make(name) for name in names.split()}


def creates(name, flags=0):
    return requests(lambda path: create(f"{path.rstrip('/')}/new", flags=flags, name=name))


CASES = {
    "request create": creates("create", flags=2),
    "request create2": creates("create2", flags=2),
    "request createContainer": creates("createContainer", CONTAINER),
    "request createTTL": creates("createTTL", TTL),
    "request setData": requests(callers.set_data),
    "request setACL": requests(lambda path: ("setACL", string(path) + OPEN + bytes([0, 0, 0, 9]))),
    "request multi": requests(lambda path: multi([with_number("check", path, -1), callers.set_data(path)])),
    "request multiRead": requests(lambda path: multi([read("getChildren", path), read("getData", path)], "multiRead")),
    "request addWatch": lambda caller: b"".join(caller.watcher.do(("ping", b""))),
    "request auth": requests(lambda path: login("owner:wrong")),
    "request sasl": requests(lambda path: ("sasl", frame(b""))),
    "request reconfig": requests(lambda path: ("reconfig", ANY_VERSION * 5)),
    **each("request", "exists getData getChildren getChildren2", lambda name: requests(lambda p: read(name, p, True))),
    **each(
        "request",
        "deleteContainer getACL getAllChildrenNumber getEphemerals sync",
        lambda name: requests(lambda path: (name, string(path))),
    ),
    **each(
        "request",
        "check checkWatches delete removeWatches",
        lambda name: requests(lambda path: with_number(name, path, 3 if "Watches" in name else 99)),
    ),
    **each("request", "setWatches setWatches2", lambda name: requests(lambda p: callers.set_watches(name, [p], 0))),
    **each("request", "closeSession createSession ping whoAmI", lambda name: requests(lambda path: (name, b""))),
    **each(
        "word",
        "conf cons crst dirs dump envi gtmk hash hlth isro mntr ruok srst srvr stat stmk wchc wchp wchs",
        lambda name: lambda caller: callers.word(caller.server, name),
    ),
    "word cmds": lambda caller: b"".join(map(caller.at_client_port, [*caller.about_hosts(), "subtrees"])),
    **each(
        "command",
        """activity configuration connection_stat_reset connections dirs dump environment get_trace_mask hash health
        initial_configuration is_read_only last_snapshot leader monitor observer_connection_stat_reset observers ready
        ruok server_stats snapshot stat_reset stats subtrees system_properties view voting_view watch_summary
        watches watches_by_path zabstate""",
        commands,
    ),
    "command events": lambda caller: caller.streams(),
    "command hosts": lambda caller: b"".join(map(caller.command, caller.about_hosts())),
    "command incidents": commands("incidents?earlier"),
    "command restore": commands("restore", body=b"no backup"),
    "command session_clients": lambda caller: caller.command(f"session_clients?sessions={caller.owner.session}"),
    "command set_trace_mask": commands("set_trace_mask?traceMask=0"),
    "command shed_connections": commands("shed_connections", body=b'{"percentage": 0}'),
    "command znode": commands(*for_paths("znode?children=200&path={}")),
    "command znode_changes": commands(*for_paths("znode_changes?path={}")),
    "command znode_search": commands(*for_paths("znode_search?text=name&path={}")),
    "command znode_watchers": commands(*for_paths("znode_watchers?path={}")),
    "port metrics": lambda caller: callers.open_http(caller.server.metrics_port, "/metrics", {}).read(),
    **each("lab", "applications command events files health incidents probe refusals subtrees", in_lab),
    "lab hosts": lambda caller: in_lab("hosts", f"hosts?find={caller.owner.session}")(caller),
    "lab tree": in_lab("tree?search=name", *for_paths("tree?open={}")),
    "lab znode": in_lab(*for_paths("znode?path={}")),
}


class Caller(contextlib.ExitStack):
    """Somebody who has begun to watch, to count and to stream before the owner does anything."""

    def begin(self, server, owner, user):
        self.server, self.owner, self.user = server, owner, user
        self.watcher = self.session()
        self.watcher.do(with_number("addWatch", "/", RECURSIVE))
        self.command("activity")
        self.stream = self.enter_context(callers.open_command(server, "events", user=user))

        options = ["--auth", f"digest:{user}"] if user else []
        ports = (server.admin_port, server.client_port)
        self.labs = [self.enter_context(Lab(server, port, *options)).wait_for_tree() for port in ports]

    def session(self):
        session = self.enter_context(contextlib.closing(Session(self.server)))
        if self.user:
            session.do(login(self.user))
        return session

    def requests(self, requests):
        return b"".join(reply for request in requests for reply in self.session().exchange([request]))

    def command(self, query, body=None):
        with callers.open_command(self.server, query, body, self.user) as response:
            answer = response.read()
        assert b"Unknown command" not in answer, answer
        return answer

    def at_client_port(self, query):
        return callers.command_after_word(open_port(self.server.client_port), query, self.user)[1]

    def about_hosts(self):
        return ["hosts", f"hosts?session={self.owner.session}"]

    def streams(self):
        with callers.open_command(self.server, "events", user=self.user) as new:
            return callers.start_of(self.stream) + callers.start_of(new)

    def naming(self):
        """The entries whose answers have a hidden name."""
        return {entry for entry, ask in CASES.items() if HIDDEN.encode() in ask(self)}


class HiddenPaths(EnsembleTest):
    def begin(self, user="", **settings):
        self.ensemble = Ensemble("hidden-paths", size=1, **callers.SETTINGS, **callers.WITH_SUPERUSER, **settings)
        self.addCleanup(self.ensemble.close)
        server = self.ensemble.start()[1]
        admin_port(server)

        self.owner = self.enterContext(contextlib.closing(Session(server)))
        self.owner.do(login(OWNER), create("/open"), create("/open/lock"), create(f"/open/lock/{LOCK}", flags=3))
        caller = self.enterContext(Caller())
        caller.begin(server, self.owner, user)
        return caller

    def protect(self):
        """Uses protected znodes in all ways that a server remembers."""
        for parent in ("/private", "/gone", "/again"):
            path = f"{parent}/{HIDDEN}"
            self.owner.do(create(parent, PRIVATE), create(path, PRIVATE), callers.set_data(path))
            self.owner.exchange([read("getData", path, watch=True), read("exists", f"{path}-missing", watch=True)])
        self.owner.do(create(f"/private/{HIDDEN}/{LOCK}", PRIVATE, flags=3))
        self.owner.do(*(delete(path) for top in ("/gone", "/again") for path in (f"{top}/{HIDDEN}", top)))
        self.owner.do(create("/again"))

        # A znode may be open although its name is not. This one is the largest of the tree.
        inner = f"/private/{HIDDEN}-open"
        self.owner.do(create(inner, PRIVATE, data=bytes(10_000)), create(f"{inner}/{LOCK}", PRIVATE, flags=3))
        self.owner.do(("setACL", string(inner) + acl((READ, "world", "anyone")) + ANY_VERSION))
        self.owner.do(read("getChildren", inner, watch=True))
        # The lab shows rates after a second of counting, and keeps a list of locks for half of that.
        time.sleep(1)

    def remove_protected(self):
        inner = f"/private/{HIDDEN}-open"
        with contextlib.closing(Session(self.ensemble[1])) as superuser:
            # A recursive watch would rightly report the end of a znode that its client may read.
            superuser.do(login(callers.SUPER), ("setACL", string(inner) + PRIVATE + ANY_VERSION))
            for parent in (inner, f"/private/{HIDDEN}"):
                superuser.do(delete(f"{parent}/{LOCK}{0:010}"), delete(parent))
            superuser.do(delete("/private"))

    def test_each_entry_has_a_case(self):
        self.assertEqual(set(CASES), all_entries())

    def test_by_default_only_whitelisted_words_name_a_hidden_path(self):
        stranger = self.begin()
        self.protect()
        self.assertEqual(stranger.naming(), WHITELISTED_WORDS)

        # The rest is still there.
        for lab in stranger.labs:
            locks = json.loads(lab.ask("applications")[1])["Ok"]["locks"]["Ok"]
            self.assertEqual(([lock["path"] for lock in locks["locks"]], locks["count"]), (["/open/lock"], 1))
        self.assertTrue(callers.start_of(stranger.stream))

        self.remove_protected()
        self.assertLessEqual(stranger.naming(), WHITELISTED_WORDS)

    def test_with_every_acl_checked_only_whitelisted_words_name_a_hidden_path(self):
        stranger = self.begin(**{"admin.checkEveryAcl": "true"})
        self.protect()
        self.assertEqual(stranger.naming(), WHITELISTED_WORDS)
        self.remove_protected()
        self.assertLessEqual(stranger.naming(), WHITELISTED_WORDS)

    def test_the_same_questions_show_the_paths_to_their_owner(self):
        owner = self.begin(OWNER, **{"admin.checkEveryAcl": "true"})
        self.protect()
        expected = {f"request {name}" for name in ("addWatch", "getChildren", "getChildren2", "multiRead")}
        expected |= {f"command {name}" for name in ("activity", "events", "znode", "znode_changes", "znode_search")}
        expected |= {"command hosts", "command subtrees"}
        expected |= {f"lab {name}" for name in ("applications", "events", "hosts", "subtrees", "tree", "znode")}
        wait_for("the lab has the stream", lambda: HIDDEN.encode() in owner.labs[0].ask("events")[1])
        self.assertEqual(owner.naming(), expected | WHITELISTED_WORDS | COMMANDS_OF_APACHE)

    def test_the_load_on_hidden_paths_counts_for_their_parent(self):
        stranger = self.begin()
        self.owner.do(create("/private", PRIVATE), *(create(f"/private/{HIDDEN}{n}", PRIVATE) for n in range(3)))
        self.owner.do(read("getData", "/open"), read("getData", "/open"))

        paths = json.loads(stranger.command("activity"))["paths"]
        counts = [(busy["of"], busy["reads"] + busy["writes"]) for busy in paths if busy["of"].startswith("/private")]
        self.assertEqual(counts, [("/private/*", 3), ("/private", 1)])
        self.assertIn("/open", [busy["of"] for busy in paths])
