"""The audit log has a line for every write of a client."""


from ensemble import PATIENCE, Ensemble, EnsembleTest, wait_for
from kazoo.exceptions import NoNodeError
from kazoo.security import make_digest_acl


def events(file):
    lines = [line.split(" AUDIT ", 1)[1] for line in file.read_text().split("\n")[:-1] if " AUDIT " in line]
    return [dict(field.split("=", 1) for field in line.split("\t")) for line in lines]


def summary(file):
    return [(event["operation"], event.get("znode"), event["result"]) for event in events(file)]


class Audit(EnsembleTest):
    def make(self, size=1, **settings):
        self.ensemble = Ensemble(self._testMethodName, size=size, **{"audit.enable": "true", **settings})
        self.addCleanup(self.ensemble.close)
        return self.ensemble

    def test_writes_are_logged_with_user_and_result(self):
        server = self.make().start()[1]
        client = self.ensemble.client(auth_data=[("digest", "bob\tx=1\n:secret")])
        session = hex(client.client_id[0])
        path = client.create("/e", ephemeral=True, sequence=True)
        client.set(path, b"data")
        client.sync(path)
        client.get(path)
        client.set_acls(path, [make_digest_acl("ann", "secret", read=True)])
        self.assertRaises(NoNodeError, client.delete, "/none")
        for deleted in ("/m", "/none"):
            multi = client.transaction()
            multi.create("/m")
            multi.delete(deleted)
            multi.commit()
        client.stop()
        wait_for("the session has ended", lambda: "ephemeralZNodeDeletion" in server.log.read_text())
        server.stop()
        expected = [
            ("serverStart", None, "success"),
            ("create", path, "success"),
            ("setData", path, "success"),
            ("setAcl", path, "success"),
            ("delete", "/none", "failure"),
            ("create", "/m", "success"),
            ("delete", "/m", "success"),
            ("multiOperation", None, "failure"),
            ("ephemeralZNodeDeletionOnSessionCloseOrExpire", path, "success"),
            ("serverStop", None, "invoked"),
        ]
        self.assertEqual(summary(server.log), expected)
        _, create, _, set_acl, *_ = events(server.log)
        self.assertEqual((create["session"], create["user"]), (session, r"127.0.0.1,bob\tx=1\n"))
        self.assertEqual((create["znode_type"], set_acl["acl"]), ("ephemeral_sequential", "digest:ann:x:r"))

    def test_each_ephemeral_is_logged_once_also_if_the_transaction_names_only_some(self):
        server = self.make(size=3).start().followers()[0]
        client = self.ensemble.client(server)
        paths = [client.create(f"/{number:02}{'x' * 100_000}", ephemeral=True) for number in range(20)]
        client.stop()
        server.stop()
        self.ensemble.start().client(server).create("/later")
        server.stop()
        logged = [path for operation, path, _ in summary(server.log) if operation.startswith("ephemeral")]
        self.assertEqual([path[:3] for path in logged], [path[:3] for path in paths])

    def test_a_write_without_a_response_is_logged(self):
        leader = self.make(size=2, syncLimit=60).start().leader()
        follower = self.ensemble.followers()[0]
        client = self.ensemble.client(leader)
        follower.pause()
        client.create_async("/unanswered")
        logs = list(leader.folder.glob("version-2/log.*"))
        wait_for("the write is proposed", lambda: any(b"/unanswered" in log.read_bytes() for log in logs))
        follower.kill()
        wait_for("the write is logged", lambda: ("create", "/unanswered", "invoked") in summary(leader.log))

    def test_no_line_is_lost_when_the_file_is_rotated_or_fails(self):
        server = self.make(**{"audit.file": lambda server: server.folder / "audit/log"})[1]
        file = server.folder / "audit/log"
        server.start()
        self.assertEqual(server.process.wait(PATIENCE), 2)
        server.kill()
        file.parent.mkdir()
        client = self.ensemble.start().client()
        file.parent.rename(server.folder / "old")
        client.create("/a")
        file.parent.mkdir()
        client.create("/b")
        self.assertEqual(summary(server.folder / "old/log"), [("serverStart", None, "success")])
        self.assertEqual(summary(server.log), [("create", "/a", "success")])
        self.assertEqual(summary(file), [("create", "/b", "success")])
