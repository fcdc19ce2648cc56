"""Two running servers have one id, as after a machine was cloned."""

from ensemble import OwnEnsembleTest, Server, synced


class SameId(OwnEnsembleTest):
    def test_they_name_the_cause_and_the_others_go_on(self):
        # The clone needs the largest id, since nobody would call it back. So that server has to follow.
        original = self.ensemble[3]
        original.kill()
        leader = self.ensemble.leader()
        original.start()
        self.ensemble.all_serve()

        clone = Server(original.id, self.ensemble.folder / "clone")
        clone.folder.mkdir()
        clone.write_id()
        text = original.config.read_text().replace(str(original.folder), str(clone.folder))
        for name in ("client_port", "quorum_port", "election_port", "admin_port", "metrics_port"):
            text = text.replace(str(getattr(original, name)), str(getattr(clone, name)))
        clone.config.write_text(text)

        clone.start()
        try:
            clone.wait_for_log("another server also has 3 in its myid")
            self.ensemble.client(leader).create("/meanwhile")
        finally:
            clone.kill()
        self.assertTrue(synced(self.ensemble.client(original)).exists("/meanwhile"))
