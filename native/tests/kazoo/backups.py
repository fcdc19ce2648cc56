"""What the tests of backups share, with and without Apache's server."""

import json
import os
import pathlib
import socket

from command_line import zebu
from ensemble import Ensemble, EnsembleTest, Server, wait_for
from kazoo.security import make_acl
from load import Load
from test_operator import ask_http
from trees import CONFIG, tree_of

ADMIN = {
    "admin.enableServer": "true",
    "admin.serverAddress": "127.0.0.1",
    "admin.serverPort": lambda server: server.admin_port,
    "admin.rateLimiterIntervalInMS": 0,
    # Restored sessions must not expire during a test.
    "maxSessionTimeout": 600_000,
}


def admin_port(server: Server) -> int:
    """The port of AdminServer, once it is open. That can be later than the client port."""

    def is_open() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((server.host, server.admin_port)) == 0

    wait_for("AdminServer listens", is_open)
    return server.admin_port


def post(server: Server, body: bytes, query: str = "") -> tuple[int, dict]:
    """Sends a backup to AdminServer. Returns the status and the fields of the response."""
    headers = {"Authorization": "ip", "Content-Type": "application/octet-stream"}
    status, _, answer = ask_http(admin_port(server), f"/commands/restore{query}", "POST", headers, body)
    return status, json.loads(answer)


def znodes(ensemble: Ensemble, server: Server) -> dict[str, tuple]:
    """All znodes that a backup restores."""
    return {path: node for path, node in tree_of(ensemble, server).items() if path != CONFIG}


class BackupTest(EnsembleTest):
    """A test that makes and restores backups."""

    def zebu(self, *arguments: object, code: int = 0) -> str:
        """Runs a command that must end with this exit code. Returns its output, or its errors if it failed."""
        done = zebu(*arguments)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else done.stdout

    def backup(self, server: Server, name: str = "backup") -> tuple[pathlib.Path, int]:
        """Makes a backup. Returns its file and its zxid."""
        file = server.folder / name
        result = json.loads(self.zebu("backup", file, "-s", f"127.0.0.1:{admin_port(server)}", "--json"))
        self.assertEqual(result["consistency"], "exact")
        return file, int(result["zxid"], 16)

    def fill(self, ensemble: Ensemble) -> None:
        """Creates znodes of several kinds."""
        client = ensemble.client(timeout=600)
        client.create("/large", os.urandom(300_000))
        client.create("/read-only", b"x", acl=[make_acl("world", "anyone", read=True)])
        client.create("/ephemeral", ephemeral=True)
        client.create("/deep/er", None, makepath=True)
        client.set("/deep", b"changed")

    def backup_under_load(self, ensemble: Ensemble, writes: int) -> tuple[pathlib.Path, int, dict[str, tuple]]:
        """Returns a backup of a follower, its zxid, and the znodes that the ensemble had at this zxid."""
        self.fill(ensemble)
        load = Load(ensemble)
        load.wait_for_more(writes)
        file, zxid = self.backup(ensemble.followers()[0])
        load.wait_for_more(200)
        load.stop()
        # The load only creates znodes, so the earlier state follows from the last one, without the backup.
        last = znodes(ensemble, ensemble.leader())
        earlier = {path: node for path, node in last.items() if node[1][0] <= zxid}
        for path in earlier.keys() & {load.top, *load.folders}:
            data, stat, acl = earlier[path]
            created = [node[1][0] for child, node in earlier.items() if child.rpartition("/")[0] == path]
            count, pzxid = len(created), max(created, default=stat[0])
            earlier[path] = (data, (*stat[:5], count, *stat[6:9], count, pzxid), acl)
        return file, zxid, earlier

    def assert_has(self, ensemble: Ensemble, expected: dict[str, tuple]) -> None:
        """Checks the data, the Stat and the ACL of every znode on all servers."""
        ensemble.all_serve()
        for server in ensemble.servers.values():
            found = znodes(ensemble, server)
            differing = sorted(path for path in found.keys() | expected.keys() if found.get(path) != expected.get(path))
            self.assertEqual(differing[:5], [], f"server {server.id} differs in {len(differing)} znodes")
