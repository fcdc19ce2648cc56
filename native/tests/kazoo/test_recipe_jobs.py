"""A lock of `zebu recipe` holds for all processes of its command, whatever happens to `zebu` or to its network."""

import os
import pathlib
import pty
import signal
import subprocess

from ensemble import PATIENCE, OwnEnsembleTest, SharedEnsembleTest, synced, wait_for
from test_recipe import RecipeCase

# It leaves its parent, its group and its session, as a daemon does, and ignores SIGTERM.
STUBBORN = """(setsid sh -c 'trap "" TERM; echo $$ > {0}; while :; do sleep 0.05; done' &); sleep 100"""


def runs(pid):
    try:
        return "\nState:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


def supervisor_of(recipe):
    lists = pathlib.Path(f"/proc/{recipe.process.pid}/task").glob("*/children")
    return int("".join(children.read_text() for children in lists))


class JobCase(RecipeCase):
    def stubborn_holder(self, path, kind="lock", **options):
        """A holder, and the id of a process of its job."""
        file = self.folder() / "pid"
        holder = self.recipe(kind, path, "--", "sh", "-c", STUBBORN.format(file), **options)
        return holder, int(wait_for("the job runs", lambda: file.exists() and file.read_text()))

    def successor(self, path, pid, kind="lock", **options):
        """A waiting client. Its command succeeds only if that process is gone."""
        waiting = self.recipe(kind, path, "--", "sh", "-c", f"! grep -s '^State:.[^Z]' /proc/{pid}/status", **options)
        waiting.expect("waiting for")
        return waiting


class Jobs(JobCase, SharedEnsembleTest):
    def test_the_job_ends_before_the_next_whatever_ends_the_holder(self):
        ends = {
            "terminated": (lambda holder: holder.process.terminate(), 143),
            "killed": (lambda holder: holder.process.kill(), -9),
            "paused": (lambda holder: holder.process.send_signal(signal.SIGSTOP), 75),
            "unsupervised": (lambda holder: os.kill(supervisor_of(holder), signal.SIGKILL), 75),
        }
        started = {name: self.stubborn_holder(f"{self.top}/{name}") for name in ends}
        waiting = {name: self.successor(f"{self.top}/{name}", pid) for name, (_, pid) in started.items()}
        for name, (holder, _) in started.items():
            ends[name][0](holder)

        for name, (holder, _) in started.items():
            self.assertEqual(waiting[name].code(), 0, name)
            holder.process.send_signal(signal.SIGCONT)
            self.assertEqual(holder.code(), ends[name][1], holder.text())

    def test_a_lock_waits_for_what_its_command_has_left(self):
        go = self.folder() / "go"
        holder = self.recipe("lock", f"{self.top}/a", "--", "sh", "-c", f"until [ -e {go} ]; do sleep 0.05; done &")
        holder.expect("the command has ended, but its job goes on with sh")
        self.assertIsNotNone(synced(self.client).exists(f"{self.top}/a"))
        go.touch()
        self.assertEqual(holder.code(), 0)

    def test_only_a_barrier_leaves_a_process_and_only_after_a_success(self):
        for kind, code, is_left in [("election", 3, False), ("barrier", 3, False), ("barrier", 0, True)]:
            recipe = self.recipe(kind, f"{self.top}/a", "--", "sh", "-c", f"sleep 100 & echo pid $!.; exit {code}")
            self.assertEqual(recipe.code(), code)
            pid = int(recipe.text().partition("pid ")[2].partition(".")[0])
            self.assertEqual(runs(pid), is_left, kind)
            if is_left:
                os.kill(pid, signal.SIGKILL)

    def test_the_logger_of_a_failed_command_writes_its_last_lines(self):
        log = self.folder() / "log"
        script = f"exec > >(sleep 0.3; cat > {log}); echo the reason; exit 3"
        self.assertEqual(self.recipe("lock", f"{self.top}/a", "--", "bash", "-c", script).code(), 3)
        self.assertEqual(log.read_text(), "the reason\n")

    def test_a_script_that_the_system_cannot_start_is_explained(self):
        script = self.folder() / "script"
        for content in [b"#!/bin/sh\r\ntrue\r\n", b"true\n"]:
            script.write_bytes(content)
            script.chmod(0o755)
            recipe = self.recipe("lock", f"{self.top}/a", "--", script)
            self.assertEqual(recipe.code(), 1)
            self.assertIn("a first line such as #!/bin/sh", recipe.text())

    def test_a_dash_adds_standard_input_to_a_queue(self):
        command = [os.environ["ZEBU"], "recipe", "-s", self.servers(), "queue", f"{self.top}/q", "-"]
        for wrong in [b"a" * 1_000_001, b"\xff"]:
            self.assertEqual(subprocess.run(command, input=wrong, timeout=PATIENCE).returncode, 1)
        subprocess.run(command, input=b"two words\n", check=True, timeout=PATIENCE)
        (name,) = synced(self.client).get_children(f"{self.top}/q/items")
        self.assertEqual(self.client.get(f"{self.top}/q/items/{name}")[0], b"two words\n")

    def test_a_job_ends_when_its_znode_is_deleted(self):
        for kind in ["lock", "queue-lock"]:
            holder = self.recipe(kind, f"{self.top}/{kind}", "--", "sh", "-c", "echo up; sleep 100")
            holder.expect("up\n")
            self.client.delete(f"{self.top}/{kind}", recursive=True)
            self.assertEqual(holder.code(), 75)
            self.assertIn("its znode was deleted", holder.text())

    def test_a_job_keeps_its_terminal_and_cleans_up_after_ctrl_c(self):
        pid, terminal = pty.fork()
        if pid == 0:
            script = (
                "trap 'sleep 0.5 && echo cleaned up; exit' INT; "
                "echo ready; read word < /dev/tty; echo got $word; while :; do sleep 0.05; done"
            )
            os.execv(
                os.environ["ZEBU"], ["zebu", "recipe", "-s", self.servers(), "lock", "/tty", "--", "sh", "-c", script]
            )
        self.addCleanup(os.close, terminal)

        shown = b""
        for expected, keys in [(b"ready", b"yes\n"), (b"got yes", b"\x03"), (b"cleaned up", b"")]:
            while expected not in shown:
                shown += os.read(terminal, 1000)
            os.write(terminal, keys)
        # After an exit code, a calling shell would go on with its script.
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT)
        self.assertIsNone(synced(self.client).exists("/tty"))

    def test_an_exit_code_arrives_if_the_caller_ignores_its_children(self):
        command = [os.environ["ZEBU"], "recipe", "-s", self.servers(), "lock", "/ignored", "--", "sh", "-c", "exit 7"]
        done = subprocess.run(
            command, preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN), timeout=PATIENCE
        )
        self.assertEqual(done.returncode, 7)

    def test_a_recipe_that_would_not_run_its_command_refuses_it(self):
        for words in [["members"], ["naming"], ["collector"], ["assigner", "source"], ["queue", "element"]]:
            recipe = self.recipe(words[0], self.top, *words[1:], "--", "true")
            self.assertEqual(recipe.code(), 1)
            self.assertIn("runs no command", recipe.text())


class CutOff(JobCase, OwnEnsembleTest):
    settings = {"syncLimit": 60, "maxSessionTimeout": 14_000}

    def test_a_holder_whose_server_is_silent_ends_its_job_or_moves_on(self):
        leader, silent = self.ensemble.leader(), self.ensemble.followers()[0]
        stuck, pid = self.stubborn_holder("/stuck", servers=silent.address, timeout=14_000)
        waiting = self.successor("/stuck", pid, servers=leader.address)
        # Clients choose their server at random, so some of these are likely to be at the silent one.
        both = f"{silent.address},{leader.address}"
        command = ["--", "sh", "-c", "echo up; sleep 100"]
        movers = [self.recipe("lock", f"/mover{n}", *command, servers=both, timeout=14_000) for n in range(6)]
        for mover in movers:
            mover.expect("up\n")

        silent.pause()
        self.assertEqual((waiting.code(), stuck.code()), (0, 75))
        self.assertIn("no leader has answered in time", stuck.text())
        self.assertEqual([mover.interrupt() for mover in movers], [130] * len(movers))

    def test_a_follower_that_answers_pings_does_not_prolong_a_job(self):
        leader, near, other = self.ensemble.leader(), *self.ensemble.followers()
        candidate = self.recipe("election", "/boss", "--", "sh", "-c", "echo up; sleep 100", servers=near.address)
        candidate.expect("up\n")
        for server in [leader, other]:
            server.pause()
        candidate.expect("no leader has answered in time")
        self.assertEqual(near.mode(), "follower")

        for server in [leader, other]:
            server.process.send_signal(signal.SIGCONT)
        wait_for("it leads again", lambda: candidate.text().count("up\n") == 2)
