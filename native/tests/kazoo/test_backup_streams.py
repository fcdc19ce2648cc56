"""Backups through pipes, and backups of servers that are behind their leader."""

import gzip
import json
import os
import pty
import signal
import subprocess

from backups import ADMIN, BackupTest, admin_port, znodes
from command_line import zebu
from ensemble import PATIENCE, Ensemble
from test_operator import ask_http


def piped(*arguments, data=b""):
    command = [os.environ["ZEBU"], *map(str, arguments)]
    return subprocess.run(command, input=data, capture_output=True, timeout=PATIENCE, check=False)


def admin(server):
    return f"127.0.0.1:{admin_port(server)}"


class Streams(BackupTest):
    def start(self, size, **settings):
        self.ensemble = Ensemble(self._testMethodName, size=size, **ADMIN, **settings)
        self.addCleanup(self.ensemble.close)
        return self.ensemble.start()

    def test_a_backup_is_streamed_out_and_in(self):
        ensemble = self.start(1, **{"admin.restore.enabled": "true", "admin.checkEveryAcl": "false"})
        server = ensemble[1]
        self.fill(ensemble)
        expected = znodes(ensemble, server)

        for name in ["-", "/dev/stdout"]:
            done = piped("backup", name, "-s", admin(server), "--json")
            self.assertEqual((done.returncode, json.loads(done.stderr)["consistency"]), (0, "exact"))
            self.assertEqual(piped("snapshot", "verify", "-", data=done.stdout).returncode, 0)
        backup = done.stdout

        ensemble.client().create("/later")
        self.assertEqual(
            piped("restore", "--running", "--replace", "-", "-s", admin(server), data=backup).returncode, 0
        )
        self.assert_has(ensemble, expected)

        ensemble.client().create("/later")
        server.stop()
        self.assertIn(
            b'"/later"',
            piped("snapshot", "dump", "-", data=piped("backup", "-", "--from", server.config).stdout).stdout,
        )
        joined = [backup * 2, gzip.compress(backup) * 2]
        for wrong in [b"", b"no backup", backup[:-1], backup[: len(backup) // 2], *joined]:
            self.assertEqual(piped("restore", "--replace", "-", server.config, data=wrong).returncode, 1)
        in_two_parts = gzip.compress(backup[:50]) + gzip.compress(backup[50:])
        for right in [gzip.compress(backup), in_two_parts, gzip.compress(backup) + bytes(512)]:
            self.assertEqual(piped("restore", "--replace", "-", server.config, data=right).returncode, 0)
        self.assert_has(ensemble.start(), expected)

    def test_a_stream_that_reaches_nobody_is_a_failure(self):
        ensemble = self.start(1)
        self.fill(ensemble)
        command = [os.environ["ZEBU"], "backup", "-", "-s", admin(ensemble[1])]
        reader, without_reader = os.pipe()
        os.close(reader)
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)

        full = os.open("/dev/full", os.O_WRONLY)
        for output, expected in [(without_reader, "Broken pipe"), (full, "No space"), (terminal, "terminal")]:
            done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, check=False)
            os.close(output)
            self.assertEqual(done.returncode, 1)
            self.assertIn(expected, done.stderr)

    def test_a_follower_catches_up_before_its_backup(self):
        ensemble = self.start(3, syncLimit=60)
        follower, client = ensemble.followers()[0], ensemble.client(ensemble.leader())
        address = admin(follower)
        follower.pause()
        for write in [client.create_async(f"/{number}", bytes(5000)) for number in range(500)]:
            write.get(timeout=PATIENCE)

        command = [os.environ["ZEBU"], "backup", follower.folder / "backup", "-s", address, "--json"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as backup:
            follower.process.send_signal(signal.SIGCONT)
            result = json.load(backup.stdout)
        self.assertGreaterEqual(int(result["zxid"], 16), client.exists("/499").czxid)
        self.assertEqual(result["warnings"], [])

    def test_a_server_that_is_cut_off_gives_a_backup_only_on_request(self):
        ensemble = self.start(3, syncLimit=4)
        ensemble.client().create("/old")
        alone, other = ensemble.followers()
        address, file = admin(alone), alone.folder / "backup"
        for server in [ensemble.leader(), other]:
            server.pause()

        # It has not noticed yet that its leader is silent.
        status, _, answer = ask_http(alone.admin_port, "/commands/snapshot", "GET", {"Authorization": "ip"})
        self.assertIsNotNone(json.loads(answer)["error"], status)
        self.assertIn("--allow-stale", self.zebu("backup", file, "-s", address, code=1))
        self.assertFalse(file.exists())

        done = zebu("backup", file, "-s", address, "--allow-stale")
        self.assertEqual(done.returncode, 0)
        self.assertIn("may lack the writes after 20", done.stderr)
