"""No request, word, command or route of the lab keeps another client waiting.

A wait is the CPU time that the server uses while a read or a write of another client is unanswered. Its limit is a
multiple of the CPU time of an ordinary multi, so it depends neither on the machine and its load, nor on the build.

This is a benchmark, which `cargo xtask compat --only stalls` runs. CI only checks that each entry has a case.
ZEBU_STALL_SCALE is the size of the server: 1 is the default, and that task takes 10.
"""

import contextlib
import itertools
import os
import resource
import statistics
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

import callers
from callers import ALL, ANY_VERSION, Lab, Session, acl, create, login, multi, read, set_data, set_watches, with_number
from ensemble import Ensemble, EnsembleTest, wait_for
from entries import all_entries
from raw import CONTAINER, EPHEMERAL, RECURSIVE, TTL, frame, string

SCALE = float(os.environ.get("ZEBU_STALL_SCALE", "1"))

CHILDREN = int(100_000 * SCALE)
ACLS = int(10_000 * SCALE)
EPHEMERALS = int(5000 * SCALE)
SESSIONS = int(300 * SCALE)
QUOTAS = int(100 * SCALE)
WATCHERS = int(100 * SCALE)
# Each of ten clients has so many watches.
WATCHES = int(7000 * SCALE)
# The operations of a multi, and the requests of a burst.
OPERATIONS = int(1500 * SCALE)
BURST = int(5000 * SCALE)
MEGABYTES = int(5 * SCALE)

# The unit of waits is the CPU time of a multi with so many creates.
UNIT_CREATES = 1000
# A wait may have so many units, or so many seconds: the scheduler hands out a few milliseconds at a time.
LIMIT_UNITS, LIMIT_SECONDS = 4, 0.025
# The median of so many measurements counts.
MEASUREMENTS = 3

NUMBERS = itertools.count()
# 31 entries, of which only the last lets the clients in.
LONG_ACL = acl(*((ALL, "ip", f"10.0.0.{n}") for n in range(30)), (ALL, "ip", "127.0.0.1"))


def child(number):
    return f"/wide/{number % CHILDREN:07}"


def in_chunks(items, size):
    items = list(items)
    return [items[at : at + size] for at in range(0, len(items), size)]


@dataclass
class Work:
    """What is measured. Clients must see a transaction at once, so a limit grows with its `operations`."""

    run: Callable[[], object]
    operations: int = 0


class LargeServer(contextlib.ExitStack):
    """A server with much of everything, and the makers of the work for each case."""

    def fill(self, server):
        self.server, self.sessions = server, []
        self.other, self.client = self.session(), self.session()
        self.client.do(*(create(path) for path in ("/other", "/wide", "/acls", "/locks", "/watched", "/large")))

        times = [self.cpu_time_of(multi(create(child(n)) for n in c)) for c in in_chunks(range(CHILDREN), UNIT_CREATES)]
        self.unit = statistics.median(times)

        own_acls = (
            acl((ALL, "ip", f"10.{n >> 16}.{n >> 8 & 255}.{n & 255}"), (ALL, "world", "anyone")) for n in range(ACLS)
        )
        self.in_multis(self.client, (create(f"/acls/{n}", access) for n, access in enumerate(own_acls)))
        self.client.do(*(create(f"/large/{n}", data=bytes(1_000_000)) for n in range(MEGABYTES)))
        self.add_quotas()
        self.owner = self.with_ephemerals()
        for _ in range(10):
            self.session().do(*self.watches("setWatches"))

        for number in range(SESSIONS):
            self.session().do(create(f"/locks/{number}"), create(f"/locks/{number}/{0:032}__lock__", flags=3))
        self.watchers = [self.session() for _ in range(WATCHERS)]
        for number, watcher in enumerate(self.watchers):
            watcher.do(login(f"user{number}:password"), with_number("addWatch", "/watched", RECURSIVE))
        self.lab = None

    def session(self):
        self.sessions.append(self.enter_context(contextlib.closing(Session(self.server))))
        return self.sessions[-1]

    def end_sessions_after(self, count):
        """Otherwise the server would grow with each case, or remove their watches during the next one."""
        if len(self.sessions) == count:
            return
        while len(self.sessions) > count:
            self.sessions.pop().close()

        before = None
        while before != (before := self.watch_count()):
            time.sleep(0.05)

    def cpu_time(self):
        # The clock of another process, as clock_getcpuclockid makes it.
        return time.clock_gettime(~self.server.process.pid << 3 | 2)

    def cpu_time_of(self, request):
        before = self.cpu_time()
        self.client.do(request)
        return self.cpu_time() - before

    def in_multis(self, session, requests):
        for chunk in in_chunks(requests, UNIT_CREATES):
            session.do(multi(chunk))

    def add_quotas(self):
        self.client.do(create("/zookeeper/quota/acls"))
        for quota in (f"/zookeeper/quota/acls/{n}" for n in range(QUOTAS)):
            limits = create(f"{quota}/zookeeper_limits", data=b"count=100,bytes=-1")
            self.client.do(create(quota), limits, create(f"{quota}/zookeeper_stats", data=b"count=0,bytes=0"))

    def with_ephemerals(self):
        session, parent = self.session(), f"/ephemerals{next(NUMBERS)}"
        session.do(create(parent))
        self.in_multis(session, (create(f"{parent}/{n}", flags=EPHEMERAL) for n in range(EPHEMERALS)))
        return session

    def watches(self, name, since=1 << 62, per_request=7000):
        """Java's client sends requests of up to 128 KiB."""
        paths = (child(next(NUMBERS)) for _ in range(WATCHES))
        return [set_watches(name, chunk, since) for chunk in in_chunks(paths, per_request)]

    def watch_count(self):
        return int(callers.word(self.server, "wchs").split(b":")[1])

    def longest_wait(self, work):
        waits, is_done, is_served = [], threading.Event(), threading.Event()

        def probe():
            for request in itertools.cycle([read("getData", "/other"), set_data("/other")]):
                before = self.cpu_time()
                error = self.other.request(1, callers.OPCODES[request[0]], request[1])
                waits.append((self.cpu_time() - before, error))
                if is_done.wait(0.001) and len(waits) >= 2:
                    break
            is_served.set()

        thread = threading.Thread(target=probe)
        thread.start()
        try:
            work.run()
        finally:
            is_done.set()
            thread.join()
        assert is_served.is_set() and not any(error for _, error in waits), "the other client is served"
        return max(wait for wait, _ in waits)

    def send(self, *requests, operations=0):
        return Work(lambda: self.client.do(*requests), operations)

    def burst(self, make):
        return self.send(*map(make, range(BURST)))

    def writes(self, make):
        """Another write waits for those that came before it."""
        return self.send(*(make(next(NUMBERS)) for _ in range(100)), operations=100)

    def refused(self, name, body=b""):
        session = self.session()
        return Work(lambda: session.exchange([(name, body)]))

    def together(self, requests_of_each):
        sessions = [(self.session(), requests) for requests in requests_of_each]

        def run():
            results = []
            threads = [threading.Thread(target=lambda s=s, r=r: results.append(len(s.do(*r)))) for s, r in sessions]
            for action in (threading.Thread.start, threading.Thread.join):
                for thread in threads:
                    action(thread)
            assert len(results) == len(sessions), "each is answered"

        return Work(run)

    def deletes(self):
        paths = [f"{child(n)}-{next(NUMBERS)}" for n in range(0, CHILDREN, CHILDREN // 100)]
        self.client.do(*map(create, paths))
        return self.send(*map(callers.delete, paths), operations=len(paths))

    def watched_multi(self, make_acl):
        """Sending an event takes a small part of the time of an operation."""
        creates = [create(f"/watched/{next(NUMBERS)}", make_acl(n)) for n in range(500)]

        def run():
            self.client.do(multi(creates))
            for watcher in self.watchers:
                assert len(watcher.do(("ping", b""))) == len(creates) + 1, "each watcher gets each event"

        return Work(run, operations=len(creates) * (4 + WATCHERS // 50))

    def identities(self):
        """Many identities meet a long ACL, whose last entry lets them in."""
        session, path = self.session(), f"/long-acl{next(NUMBERS)}"
        users = ((ALL, "digest", f"user{n:04}:{n:028}") for n in range(OPERATIONS))
        self.client.do(create(path, acl(*users, (ALL, "ip", "127.0.0.1"))))
        requests = [*(login(f"user{n:04}:wrong") for n in range(int(100 * SCALE))), read("getData", path)]
        return Work(lambda: session.do(*requests))

    def new_sessions(self):
        return Work(lambda: [Session(self.server).close() for _ in range(SESSIONS)])

    def session_end(self):
        session = self.with_ephemerals()
        return Work(lambda: session.do(("closeSession", b"")), operations=EPHEMERALS)

    def end_with_watches(self):
        before, session = self.watch_count(), self.session()
        for _ in range(3):
            session.do(*self.watches("setWatches"))

        def run():
            session.do(("closeSession", b""))
            wait_for("its watches are gone", lambda: self.watch_count() <= before)

        return Work(run)

    def word(self, name):
        def run():
            answer = callers.word(self.server, name)
            assert answer and b"not executed" not in answer, answer

        return Work(run)

    def command(self, query, body=None, status=200):
        def run():
            with callers.open_command(self.server, query, body) as response:
                answer = callers.start_of(response) if query.startswith("events") else response.read()
            assert response.status == status and b"Unknown command" not in answer[:200], answer[:200]

        return Work(run)

    def at_client_port(self, query):
        return Work(lambda: callers.ask_client_port(self.server, query))

    def restore(self):
        """Without `overwrite`, the server reads the backup and then refuses it. A restore disconnects all."""
        with callers.open_command(self.server, "snapshot") as response:
            backup = response.read()
        return self.command("restore", backup, status=409)

    def metrics(self):
        return Work(lambda: callers.open_http(self.server.metrics_port, "/metrics", {}).read())

    def ask_lab(self, query, status=200):
        self.lab = self.lab or self.enter_context(Lab(self.server, self.server.admin_port)).wait_for_tree()

        def run():
            answer = self.lab.ask(query)
            assert answer[0] == status and not answer[1].startswith(b'{"Err"'), answer[1][:200]

        return Work(run)


def each(kind, names, make):
    return {f"{kind} {name}": [lambda large, name=name: make(large, name)] for name in names.split()}


def creates(name, flags=0):
    return [lambda large: large.writes(lambda n: create(f"{child(n * 997)}-{n}", flags=flags, name=name))]


def lists(name):
    return [lambda large: large.send(read(name, "/wide"), create(f"/wide/new{next(NUMBERS)}"), read(name, "/wide"))]


def watches_again(name):
    return [
        lambda large: large.together([large.watches(name) for _ in range(10)]),
        # The requests are as large as `jute.maxbuffer` allows, and each watch has missed a change.
        lambda large: large.together([large.watches(name, since=0, per_request=60_000)]),
    ]


CASES = {
    "request create": creates("create"),
    "request create2": creates("create2"),
    "request createContainer": creates("createContainer", CONTAINER),
    "request createTTL": creates("createTTL", TTL),
    "request delete": [LargeServer.deletes],
    "request setData": [lambda large: large.writes(lambda n: set_data("/wide"))],
    "request setACL": [lambda large: large.writes(lambda n: ("setACL", string(child(n)) + LONG_ACL + ANY_VERSION))],
    "request sync": [lambda large: large.writes(lambda n: ("sync", string("/wide")))],
    "request multi": [
        lambda large: large.send(
            multi(create(f"/wide/m{next(NUMBERS)}") for _ in range(OPERATIONS)), operations=OPERATIONS
        ),
        lambda large: large.watched_multi(lambda n: LONG_ACL),
        lambda large: large.watched_multi(lambda n: acl((ALL, "digest", f"user{n}:x"), (ALL, "ip", "127.0.0.1"))),
    ],
    "request exists": [lambda large: large.burst(lambda n: read("exists", child(n), watch=True))],
    "request getData": [
        lambda large: large.burst(lambda n: read("getData", child(n))),
        lambda large: large.send(*(read("getData", f"/large/{n % MEGABYTES}") for n in range(10 * MEGABYTES))),
    ],
    "request getACL": [lambda large: large.burst(lambda n: ("getACL", string(f"/acls/{n}")))],
    "request getChildren": lists("getChildren"),
    "request getChildren2": lists("getChildren2"),
    "request getEphemerals": [lambda large: Work(lambda: large.owner.do(*[("getEphemerals", string("/"))] * 20))],
    "request getAllChildrenNumber": [
        lambda large: large.send(*[("getAllChildrenNumber", string("/wide"))] * 2),
        lambda large: large.together([[("getAllChildrenNumber", string("/acls"))]] * 30),
    ],
    "request multiRead": [
        lambda large: large.together(
            [[multi((read("getData", f"/large/{n}") for n in range(MEGABYTES)), "multiRead")]] * 3
        ),
        lambda large: large.send(multi([read("getChildren", "/wide")], "multiRead")),
        lambda large: large.send(
            multi((read("getData", child(n)) for n in range(2 * OPERATIONS)), "multiRead"), operations=OPERATIONS // 4
        ),
    ],
    "request addWatch": [lambda large: large.burst(lambda n: with_number("addWatch", f"/none/{n}", RECURSIVE))],
    "request checkWatches": [lambda large: large.burst(lambda n: with_number("checkWatches", f"/none/{n}", 3))],
    "request removeWatches": [
        lambda large: large.send(
            *(
                with_number(name, f"/none/{n}", 3 if name == "removeWatches" else RECURSIVE)
                for name in ("addWatch", "removeWatches")
                for n in range(BURST)
            )
        )
    ],
    "request setWatches": watches_again("setWatches"),
    "request setWatches2": watches_again("setWatches2"),
    "request auth": [LargeServer.identities],
    "request createSession": [LargeServer.new_sessions],
    "request closeSession": [LargeServer.session_end, LargeServer.end_with_watches],
    **each("request", "ping whoAmI", lambda large, name: large.burst(lambda n: (name, b""))),
    "request check": [lambda large: large.refused(*with_number("check", "/wide", -1))],
    "request deleteContainer": [lambda large: large.refused("deleteContainer", string("/wide"))],
    "request reconfig": [lambda large: large.refused("reconfig", string("x" * 500_000) + ANY_VERSION * 4)],
    "request sasl": [lambda large: large.refused("sasl", frame(bytes(500_000)))],
    **each(
        "word",
        "conf cons crst dirs dump envi gtmk hash hlth isro mntr ruok srst srvr stat stmk wchc wchp wchs",
        LargeServer.word,
    ),
    "word cmds": [lambda large: large.at_client_port("hosts"), lambda large: large.at_client_port("subtrees")],
    **each(
        "command",
        """activity configuration connection_stat_reset connections dirs dump environment get_trace_mask hash
        health incidents initial_configuration is_read_only last_snapshot leader monitor observer_connection_stat_reset
        observers ready ruok server_stats stat_reset stats subtrees system_properties view voting_view watch_summary
        watches watches_by_path zabstate""",
        LargeServer.command,
    ),
    "command events": [
        lambda large: large.command("events"),
        # A stream begins with the state of one moment. This is the largest one.
        lambda large: Work(large.command("events?znodes=20000").run, operations=10_000),
    ],
    "command hosts": [
        lambda large: large.command("hosts"),
        lambda large: large.command(f"hosts?session={large.owner.session}"),
    ],
    "command set_trace_mask": [lambda large: large.command("set_trace_mask?traceMask=0")],
    "command session_clients": [lambda large: large.command(f"session_clients?sessions={','.join('1' * 5000)}")],
    "command snapshot": [
        lambda large: large.command("snapshot"),
        lambda large: large.command("snapshot?streaming=false"),
    ],
    "command restore": [LargeServer.restore],
    "command znode": [lambda large: large.command(f"znode?path=/wide&children=200&from={CHILDREN // 2}")],
    "command znode_changes": [lambda large: large.command("znode_changes?path=/wide")],
    "command znode_search": [lambda large: large.command("znode_search?text=nowhere")],
    "command znode_watchers": [lambda large: large.command("znode_watchers?path=/watched/a/b/c")],
    "port metrics": [LargeServer.metrics],
    **each("lab", "applications events files health hosts incidents probe refusals subtrees", LargeServer.ask_lab),
    "lab command": [lambda large: large.ask_lab("command", status=403)],
    "lab tree": [lambda large: large.ask_lab("tree?open=/wide"), lambda large: large.ask_lab("tree?search=nowhere")],
    "lab znode": [lambda large: large.ask_lab("znode?path=/wide")],
    # The last one, since it takes connections away from the others.
    "command shed_connections": [lambda large: large.command("shed_connections", b'{"percentage": 50}')],
}


class Stalls(EnsembleTest):
    def test_each_entry_has_a_case(self):
        self.assertEqual(set(CASES), all_entries())

    def test_no_entry_keeps_another_client_waiting(self):
        large = self.large_server()
        for entry, makers in CASES.items():
            for number, make in enumerate(makers, 1):
                with self.subTest(entry, case=number):
                    self.check(f"{entry} ({number})", large, make)

    def check(self, name, large, make):
        waits = []
        for _ in range(MEASUREMENTS):
            sessions = len(large.sessions)
            work = make(large)
            limit = max(LIMIT_SECONDS, LIMIT_UNITS * large.unit) + 2 * large.unit * work.operations / UNIT_CREATES
            waits.append(large.longest_wait(work))
            large.end_sessions_after(sessions)

        wait = statistics.median(waits)
        print(f"{name:45} {wait * 1000:6.0f} ms, limit {limit * 1000:.0f}", flush=True)
        self.assertLessEqual(wait, limit, "seconds of the server's CPU time")

    def large_server(self):
        _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
        # The other client is a thread, and must see its reply soon.
        self.addCleanup(sys.setswitchinterval, sys.getswitchinterval())
        sys.setswitchinterval(0.0005)

        # With one client thread, a task that keeps it is noticed each time.
        settings = {"clientThreads": 1, "admin.checkEveryAcl": "true", "snapCount": 100_000_000}
        self.ensemble = Ensemble("stalls", size=1, **callers.SETTINGS, **callers.WITH_SUPERUSER, **settings)
        self.addCleanup(self.ensemble.close)
        large = self.enterContext(LargeServer())
        large.fill(self.ensemble.start()[1])
        return large
