"""A member with an older or a damaged directory neither hides writes nor loses the only copy of them."""

import shutil

from command_line import zebu
from ensemble import EnsembleTest, synced, wait_for
from machines import FOREIGN, Machines, changed_files, history_files, voters

THREE = voters((1, 2, 3))
ROLLED_BACK = "server 1 came back with older data than server 3 has seen there"


def seen_zxid(witness, server_id):
    """How far `witness` has stored that the other server has come."""
    for word in (witness.data() / "zebu.manifest").read_text().split():
        if word.startswith(f"seen={server_id:x},"):
            return int(word.rsplit(",", 1)[1], 16)
    return 0


class Rollback(EnsembleTest):
    def setUp(self):
        self.ensemble = Machines(self._testMethodName, size=3)
        self.addCleanup(self.ensemble.close)
        for server_id in THREE:
            self.ensemble.restart(server_id, THREE)
        self.ensemble.all_serve()
        self.create("/first")

    def create(self, path):
        """Returns the zxid of the write."""
        client = self.ensemble.client(self.ensemble.leader())
        _, stat = client.create(path, include_data=True)
        client.stop()
        return stat.czxid

    def names(self, server):
        wait_for(f"server {server.id} serves", server.mode)
        client = synced(self.ensemble.client(server))
        names = set(client.get_children("/")) - {"zookeeper"}
        client.stop()
        return names

    def stop_all(self):
        for server in self.ensemble.running():
            server.stop()

    def copy_and_go_on(self, server, path):
        """Copies the directory of a member, and waits until the others know that it has a later write."""
        server.stop()
        shutil.copytree(server.data(), server.folder / "copy")
        server.start()
        self.ensemble.all_serve()

        zxid = self.create(path)
        for other in self.ensemble.running():
            if other is not server:
                wait_for("the position is stored", lambda other=other: seen_zxid(other, server.id) >= zxid)

    def put_copy_back(self, server):
        shutil.rmtree(server.data())
        (server.folder / "copy").rename(server.data())

    def test_a_rolled_back_member_and_a_stale_one_wait_for_the_third(self):
        old, newest, stale = (self.ensemble[server_id] for server_id in THREE)
        self.copy_and_go_on(old, "/second")
        stale.stop()
        self.create("/third")
        self.stop_all()
        self.put_copy_back(old)

        old.start()
        stale.start()
        for server in (old, stale):
            server.wait_for_log(ROLLED_BACK)
            self.assertRegex(server.logged(ROLLED_BACK)[0], "Start server 2.*stop server 1, run `zebu data accept")
            self.assertEqual(server.mode(), "")

        newest.start()
        for server in (old, stale):
            self.assertEqual(self.names(server), {"first", "second", "third"})

    def test_an_accepted_rollback_needs_no_third_member(self):
        old, _, witness = (self.ensemble[server_id] for server_id in THREE)
        self.copy_and_go_on(old, "/second")
        self.stop_all()
        self.put_copy_back(old)

        accepted = zebu("data", "accept", str(old.config))
        self.assertEqual(accepted.returncode, 0, accepted.stderr)
        old.start()
        witness.start()
        self.assertEqual(self.names(old), {"first", "second"})

    def test_copies_that_were_made_one_after_the_other_serve_the_newest(self):
        first, second, last = (self.ensemble[server_id] for server_id in (3, 2, 1))
        self.copy_and_go_on(first, "/second")
        self.copy_and_go_on(second, "/third")
        self.stop_all()
        self.put_copy_back(first)
        self.put_copy_back(second)

        for server in (first, second, last):
            server.start()
        self.assertEqual(self.names(first), {"first", "second", "third"})

    def test_a_damaged_survivor_keeps_its_data_beside_empty_servers(self):
        survivor, *emptied = (self.ensemble[server_id] for server_id in THREE)
        self.create("/second")
        self.names(survivor)
        self.stop_all()

        log = min(survivor.data().glob("log.*"))
        log.write_bytes(log.read_bytes().replace(b"/first", b"/fi_st"))
        files = history_files(survivor.data())
        for server in emptied:
            shutil.rmtree(server.data())
            (server.folder / "zebu.used").unlink()
            server.start()
        self.ensemble.all_serve()

        survivor.start()
        wait_for("the survivor decides", lambda: survivor.mode() or survivor.logged(FOREIGN))
        self.assertEqual((survivor.mode(), changed_files(survivor.data(), files)), ("", []))
        self.assertIn("has continued without transaction", survivor.logged(FOREIGN)[0])
