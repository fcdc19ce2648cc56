"""Ensembles that contain Zebu servers and Apache ZooKeeper servers, with the same zoo.cfg and the same data.

The programs are named by the environment variables APACHE_CLASS_PATH and ZEBU.
"""

import pathlib
import subprocess
import sys
import os

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from systems import ApacheServer  # noqa: E402

import command_line  # noqa: E402
from ensemble import PATIENCE, Ensemble, EnsembleTest, Server, wait_for  # noqa: E402
from trees import CONFIG, tree_of  # noqa: E402

KINDS = {"apache": ApacheServer, "zebu": Server}


def become(server, kind):
    """Changes the program of a stopped server. The id, the ports and the data stay the same."""
    assert server.process is None, f"server {server.id} still runs"
    server.__class__ = KINDS[kind]


def kind_of(server):
    return "apache" if isinstance(server, ApacheServer) else "zebu"


class Mixed(Ensemble):
    """An ensemble with a given kind for each server, in the order of the ids."""

    def __init__(self, name, kinds, observers=0, **settings):
        # A low snapCount, so that snapshots are taken often.
        settings = {"snapCount": 2000, "4lw.commands.whitelist": "*", **settings}
        super().__init__(name, size=len(kinds), observers=observers, **settings)
        for server, kind in zip(self.servers.values(), kinds):
            become(server, kind)


class MixedTest(EnsembleTest):
    """A test with an ensemble of its own, made by `of`."""

    # Shows the complete difference between trees.
    maxDiff = None

    def of(self, *kinds, **options):
        self.ensemble = Mixed(self._testMethodName, kinds, **options)
        self.addCleanup(self.ensemble.close)
        return self.ensemble.start()

    def led_by_the_last(self, *kinds, **options):
        """Starts an ensemble whose leader is of the last given kind.

        The last server has the highest id, so it is normally elected. If it starts too late, because Java is slow, the
        leader is killed to repeat the election.
        """
        ensemble = self.of(*kinds, **options)
        early = ensemble.leader()
        if kind_of(early) != kinds[-1]:
            early.kill()
            wait_for(f"{kinds[-1]} leads", lambda: kind_of(ensemble.leader()) == kinds[-1])
            early.start()
            ensemble.all_serve()
        self.assertEqual(kind_of(ensemble.leader()), kinds[-1])
        return ensemble

    def same_trees(self):
        """Checks that all servers have the same znodes, data, ACLs and Stats. Returns the number of znodes."""
        trees = {server.id: tree_of(self.ensemble, server) for server in self.ensemble.servers.values()}
        # Each Apache server writes this znode at its start, with its own time and not by a transaction.
        for tree in trees.values():
            tree.pop(CONFIG, None)
        first, *others = trees
        for other in others:
            differing = {path for path in trees[first].keys() | trees[other].keys()
                         if trees[first].get(path) != trees[other].get(path)}
            shown = {path: (trees[first].get(path), trees[other].get(path)) for path in sorted(differing)[:5]}
            self.assertEqual(shown, {}, f"server {first} and server {other} differ in {len(differing)} znodes")
        return len(trees[first])

    def wrong_digests(self, *servers):
        """The number of digest mismatches of each server since its start, without servers that had none.

        By default, only Zebu servers are checked, because Apache servers also count mismatches after a snapshot that was
        taken during writes. The logs must not contain any mismatch, however old.
        """
        told = self.ensemble.log_lines("ignored a wrong digest", "data tree digest mismatch")
        self.assertEqual(told, [])
        servers = servers or [server for server in self.ensemble.servers.values() if kind_of(server) == "zebu"]
        counts = {
            f"{kind_of(server)} {server.id}": server.monitored().get("zk_digest_mismatches_count", "0")
            for server in servers
        }
        return {name: count for name, count in counts.items() if count != "0"}


def java(main, *arguments):
    """Runs one of Apache's tools and returns its output. It must succeed."""
    command = ["java", "-Xmx256m", "-cp", os.environ["APACHE_CLASS_PATH"], main, *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, f"{main} ended with {done.returncode}:\n{done.stdout[-2000:]}\n{done.stderr[-2000:]}"
    return done.stdout


def zebu(*arguments, code=0):
    """Runs a `zebu` command and returns its output. It must end with this exit code."""
    done = command_line.zebu(*arguments)
    assert done.returncode == code, f"{done.args} ended with {done.returncode}:\n{done.stdout[-2000:]}\n{done.stderr}"
    return done.stdout
