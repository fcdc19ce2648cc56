"""An Apache leader sometimes has other digests, because of a bug or of its charset. Zebu servers must continue."""

import os
import random
import struct
import unittest
from unittest import mock

from mixed import MixedTest, become, zebu

import callers
from raw import CONTAINER, CREATE_CONTAINER, EPHEMERAL, RawClient, create_record, frame, string

CREATE, SET_DATA, DELETE = 1, 5, 2


def request(xid, opcode, body):
    return frame(struct.pack(">ii", xid, opcode) + body)


def any_write(chance, in_multi=False):
    """A write that may fail, change the root, or have a type that Apache's leader gets wrong."""
    parent = chance.choice(["/a", "/b", "/é"])
    path = chance.choice([parent, parent, f"{parent}/c"])
    path_or_root = chance.choice([path] * 9 + ["/"])
    writes = [
        callers.create(path, flags=chance.choice([0, 0, EPHEMERAL, CONTAINER])),
        callers.create(path, flags=chance.choice([0, CONTAINER]), name="createContainer"),
        callers.delete(path),
        callers.set_data(path_or_root),
    ]
    if not in_multi:
        writes.append(("setACL", string(path_or_root) + callers.OPEN + callers.ANY_VERSION))
        writes.append(callers.multi(any_write(chance, in_multi=True) for _ in range(chance.randrange(1, 4))))
    return chance.choice(writes)


class Digests(MixedTest):
    def test_followers_of_an_apache_leader_survive_any_mix_of_writes(self):
        ensemble = self.led_by_the_last("zebu", "zebu", "apache", maxSessionTimeout=callers.HOUR_MS)
        # Apache's leader sometimes sleeps through a commit, until its next request. The pings of this client end that.
        ensemble.client(ensemble.leader())
        chance = random.Random(1)
        for _ in range(300):
            session = callers.Session(ensemble.leader())
            writes = [any_write(chance) for _ in range(chance.randrange(2, 40))]
            answers = session.exchange([*writes, ("closeSession", b"")])
            session.close()
            self.assertEqual(ensemble.log_lines("data tree digest mismatch"), [])
            self.assertEqual(len(answers), len(writes) + 1)

        self.assertTrue(ensemble.log_lines("ignored a wrong digest"), "the leader sent no wrong digest")
        self.same_trees()
        for server in ensemble.servers.values():
            server.stop()
            zebu("data", "verify", server.folder)

    def test_wrong_digests_of_an_apache_leader_are_ignored(self):
        ensemble = self.led_by_the_last("zebu", "zebu", "apache")
        client = RawClient(ensemble.leader().client_port, timeout_ms=30_000)
        self.addCleanup(client.close)
        batch = []

        def ask(opcode, body):
            batch.append(request(len(batch) + 1, opcode, body))

        # All requests are sent at once, so that the error in one digest continues in the next ones.
        for number in range(20):
            plain, container, brief = f"/plain{number}", f"/container{number}", f"/brief{number}"
            ask(CREATE, create_record(plain, CONTAINER))
            ask(CREATE_CONTAINER, create_record(container, 0))
            ask(CREATE_CONTAINER, create_record(brief, EPHEMERAL))
            ask(CREATE, create_record(f"/right{number}", 0))
            ask(SET_DATA, string(plain) + struct.pack(">i", 1) + b"x" + struct.pack(">i", -1))
            ask(DELETE, string(brief) + struct.pack(">i", -1))
        client.socket.sendall(b"".join(batch))
        errors = [client.read_answer()[1] for _ in batch]
        self.assertEqual(set(errors), {0})
        ensemble.all_serve()
        told = ensemble.log_lines("ignored a wrong digest")
        self.assertTrue(told, "the leader sent no wrong digest, so nothing was tested")
        self.same_trees()

    @mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS="-Dfile.encoding=US-ASCII")
    def test_an_apache_server_may_encode_paths_in_ascii(self):
        ensemble = self.led_by_the_last("zebu", "zebu", "apache", snapCount=20)
        apache = ensemble.leader()
        client = ensemble.client()
        for number in range(10):
            path = f"/配置/café{number}"
            client.create(path, bytes(100 * number), makepath=True)
            client.create(f"{path}/ü", ephemeral=True)
            client.create(f"{path}/gone")
            client.set(path, bytes(300))
            client.set_acls(path, client.get_acls("/")[0])
            client.delete(f"{path}/gone")
        client.stop()
        self.same_trees()
        self.assertEqual(self.wrong_digests(), {})

        apache.stop()
        zebu("data", "verify", apache.folder)
        zebu("backup", apache.folder / "all.snapshot", "--from", apache.folder)
        become(apache, "zebu")
        apache.start()
        ensemble.all_serve()
        ensemble.client().set("/配置", b"with digests in UTF-8")

        # Now the logs have both kinds.
        for server in ensemble.servers.values():
            server.stop()
            zebu("data", "verify", server.folder)
        ensemble.start()
        self.same_trees()
        self.assertEqual(self.wrong_digests(), {})


if __name__ == "__main__":
    unittest.main()
