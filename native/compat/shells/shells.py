"""Controls the shells of Apache's Java and C clients: sends one command after the other and collects the output.

A shell doesn't say when a command is finished, so each command is followed by `sync`. Its response comes after everything
that the server sent before, including events. `sync` changes no data and uses no zxid.
"""

import contextlib
import os
import queue
import re
import subprocess
import threading

from systems import c_certificates

TIMEOUT = 30.0
# TLS and SASL for the Java client, with the files in a folder.
JAVA_SECURITY = (
    "zookeeper.client.secure=true",
    "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
    "zookeeper.ssl.keyStore.location={}/client.pem",
    "zookeeper.ssl.trustStore.location={}/ca.pem",
    "java.security.auth.login.config={}/jaas.conf",
)


class ShellEnded(Exception):
    """The shell has ended. The argument is its last output."""


class Shell:
    """A running shell, started with `command_line`."""

    # The marker: the commands sent after each command, the last line of their output, and the line before it.
    marker = ()
    marker_end = None
    marker_begin = None

    def __init__(self, command_line, environment=None):
        self.process = subprocess.Popen(
            command_line,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, "TZ": "UTC", "LC_ALL": "C", **(environment or {})},
            text=True,
            errors="replace",
        )
        self.lines = queue.Queue()
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self):
        for line in self.process.stdout:
            self.lines.put(line.rstrip("\n"))
        self.lines.put(None)

    def send(self, *commands):
        self.process.stdin.write("".join(f"{command}\n" for command in commands))
        self.process.stdin.flush()

    def run(self, command):
        """Runs a command and returns its output, without that of the marker."""
        with contextlib.suppress(BrokenPipeError):
            self.send(command, *self.marker)
        # A marker command can also be part of the session.
        ends = 1 + (command == self.marker[-1])
        answer = []
        while True:
            line = self.next_line(answer)
            if line is None:
                raise ShellEnded([*answer, f"exit code {self.process.wait(TIMEOUT)}"])
            ends -= bool(self.marker_end.match(line))
            if ends == 0:
                return self.without_marker(answer)
            answer.append(line)

    def next_line(self, before):
        try:
            return self.lines.get(timeout=TIMEOUT)
        except queue.Empty:
            raise ShellEnded([*before, f"silent for {TIMEOUT:.0f} s"]) from None

    def without_marker(self, answer):
        """Removes the last line that belongs to the marker."""
        places = [place for place, line in enumerate(answer) if self.marker_begin.match(line)]
        return [line for place, line in enumerate(answer) if place not in places[-1:]]

    def quit(self):
        """Ends the shell. Returns its last lines, and its exit code as another line."""
        with contextlib.suppress(BrokenPipeError):
            self.send("quit")
        answer = []
        while (line := self.next_line(answer)) is not None:
            answer.append(line)
        return [*answer, f"exit code {self.process.wait(TIMEOUT)}"]

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()


class ZkCli(Shell):
    """Apache's Java shell."""

    name = "zkcli"
    # Without a connection, only the second command has an output of its own.
    marker = ("sync /", "printwatches")
    marker_begin = re.compile(r"Sync is OK$")
    marker_end = re.compile(r"printwatches is (on|off)$")

    def __init__(self, server, secrets=None):
        command = [os.environ["ZKCLI"]]
        if secrets:
            # The class path of Debian's script lacks parts of Netty.
            flags = [f"-D{flag.format(secrets)}" for flag in JAVA_SECURITY]
            command = ["java", *flags, "-cp", os.environ["APACHE_CLASS_PATH"], "org.apache.zookeeper.ZooKeeperMain"]
        super().__init__([*command, "-server", server], {"JVMFLAGS": "-Xmx96m"})


class CliMt(Shell):
    """The shell of Apache's C client."""

    name = "cli_mt"
    marker = ("sync /end-of-answer",)
    marker_begin = re.compile(r"\[/end-of-answer\]: rc = 0$")
    marker_end = re.compile(r"\tname = /end-of-answer$")

    def __init__(self, server, secrets=None):
        # This client can't use SASL over TLS (ZOOKEEPER-3482).
        tls = ["--ssl", c_certificates(secrets)] if secrets else []
        # The shell writes to both output streams. They stay in order only without buffering.
        super().__init__(["stdbuf", "--output=0", os.environ["CLI_MT"], "-h", server, *tls])


SHELLS = {shell.name: shell for shell in (ZkCli, CliMt)}
