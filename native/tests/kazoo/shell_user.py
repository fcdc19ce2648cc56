"""Uses `zebu cli` as a script does, and checks its work with kazoo."""

import json
import os
import queue
import subprocess
import threading
from typing import Any

from ensemble import PATIENCE
from kazoo.client import KazooClient


class Running:
    """A shell whose input stays open."""

    def __init__(self, command: list[str]) -> None:
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)
        self.lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=lambda: list(map(self.lines.put, self.process.stdout or ())), daemon=True).start()

    def send(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def next(self) -> dict[str, Any]:
        return dict(json.loads(self.lines.get(timeout=PATIENCE)))

    def ask(self, line: str) -> dict[str, Any]:
        self.send(line)
        return self.next()

    def event(self) -> tuple[str, str]:
        event = self.next()["event"]
        return event["type"], event["path"]


class ShellUser:
    """Works below a chroot of its own, unless `server` has none."""

    def __init__(self, server: str, client: KazooClient) -> None:
        self.server, self.client = server, client
        self.started: list[Running] = []

    def command(self, *words: object) -> list[str]:
        return [os.environ["ZEBU"], "cli", "-s", self.server, *map(str, words)]

    def run(self, *words: object, data: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(self.command(*words), input=data, capture_output=True, timeout=5 * PATIENCE, check=False)

    def good(self, *words: object, data: bytes = b"") -> bytes:
        done = self.run(*words, data=data)
        assert (done.returncode, done.stderr) == (0, b""), words
        return done.stdout

    def bad(self, *words: object, data: bytes = b"") -> str:
        done = self.run(*words, data=data)
        assert done.returncode == 1, (words, done)
        return done.stderr.decode()

    def json(self, *words: object) -> dict[str, Any]:
        return dict(json.loads(self.good("--json", *words)))

    def script(self, *lines: str) -> list[str]:
        return self.good(data="\n".join(lines).encode()).decode().splitlines()

    def start(self, *words: object) -> Running:
        self.started.append(Running(self.command("--json", *words)))
        return self.started[-1]

    def close(self) -> None:
        for running in self.started:
            running.process.kill()
            running.process.wait()
        self.client.stop()
