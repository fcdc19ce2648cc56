"""Signals during the start, the work and the shutdown of a server, and signals to a recipe."""

import contextlib
import os
import signal
import subprocess

from ensemble import PATIENCE, OwnEnsembleTest, wait_for


class Signals(OwnEnsembleTest):
    settings = {"size": 1}

    def test_a_server_survives_sighup(self):
        server, client = self.ensemble[1], self.ensemble.client()
        server.process.send_signal(signal.SIGHUP)
        server.wait_for_log("received SIGHUP")
        self.assertEqual(client.create("/after"), "/after")

    def test_more_signals_do_not_disturb_the_shutdown(self):
        server = self.ensemble[1]

        def has_ended():
            server.process.terminate()
            server.process.send_signal(signal.SIGHUP)
            return not server.alive()

        wait_for("the server ends", has_ended)
        self.assertEqual(server.process.returncode, 0)
        self.assertIn("stopped", server.log.read_text())

    def test_a_start_that_hangs_can_be_stopped(self):
        server = self.ensemble[1]
        server.stop()
        server.config.unlink()
        os.mkfifo(server.config)

        def open_pipe():
            with contextlib.suppress(OSError):
                return os.open(server.config, os.O_WRONLY | os.O_NONBLOCK)
            return None

        server.start()
        self.addCleanup(os.close, wait_for("the server reads its configuration", open_pipe))
        server.process.send_signal(signal.SIGHUP)
        server.wait_for_log("received SIGHUP")
        self.assertEqual(server.stop(), 0)

    def hold_lock(self, env_option):
        """A recipe whose command runs until its input ends, and the process id of that command."""
        recipe = [os.environ["ZEBU"], "recipe", "--server", self.ensemble[1].address, "lock", "/lock"]
        command = ["env", env_option, *recipe, "--", "sh", "-c", "echo pid $$; exec cat"]
        process = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        return process, next(int(line[4:]) for line in process.stdout if line.startswith(b"pid "))

    def test_sighup_leaves_no_command_running_without_its_lock(self):
        recipe, command = self.hold_lock("--default-signal=HUP")
        recipe.send_signal(signal.SIGHUP)
        self.assertEqual(recipe.wait(PATIENCE), 143)
        self.assertFalse(os.path.exists(f"/proc/{command}"))

    def test_a_recipe_under_nohup_goes_on(self):
        recipe, _ = self.hold_lock("--ignore-signal=HUP")
        recipe.send_signal(signal.SIGHUP)
        recipe.stdin.close()
        self.assertEqual(recipe.wait(PATIENCE), 0)
