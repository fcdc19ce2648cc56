"""Small disks for servers, and a client that writes until it is refused."""

import contextlib
import errno
import os
import pathlib
import shutil
import subprocess
import unittest

from ensemble import PATIENCE, Server, synced, wait_for
from kazoo.client import KazooClient
from kazoo.exceptions import BadArgumentsError, ConnectionLoss, NoNodeError, SessionExpiredError

# Without a refusal after so many writes, a test fails.
MAX_WRITES = 2_000_000


def mount_disk(test: unittest.TestCase, folder: pathlib.Path, mib: int) -> None:
    """Makes the folder a disk of its own, until the test ends."""
    folder.mkdir(parents=True)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "disk", folder], check=False).returncode:
        test.skipTest("needs the right to mount a file system")
    test.addCleanup(subprocess.run, ["umount", "--lazy", folder], check=True)


def fill_disk(server: Server, leave: int) -> None:
    """Another program takes all but so many bytes of the server's disk, with the file `other`."""
    folder = server.folder / "version-2"
    with open(folder / "other", "wb") as other:
        while (missing := shutil.disk_usage(folder).free - leave) > 0:
            try:
                os.posix_fallocate(other.fileno(), 0, missing)
                return
            except OSError as error:
                # The server has written since the measurement.
                if error.errno != errno.ENOSPC:
                    raise


def peak_kib(server: Server) -> int:
    assert server.process
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0])


def is_refusing(server: Server) -> bool:
    return bool(server.monitored().get("zk_refusing_growth") == "1")


class Filler:
    """Creates znodes below /fill, and remembers which were acknowledged."""

    def __init__(self, client: KazooClient, size: int, in_flight: int, name: str = "") -> None:
        self.client, self.value, self.in_flight = client, os.urandom(size), in_flight
        self.created: list[str] = []
        self.name, self.tried = name, 0
        client.ensure_path("/fill")

    def write_some(self) -> bool:
        """Returns whether a write was refused."""
        paths = [f"/fill/{self.name}{number}" for number in range(self.tried, self.tried + self.in_flight)]
        self.tried += self.in_flight
        assert self.tried < MAX_WRITES, "no write was refused"

        is_refused = False
        for path, request in [(path, self.client.create_async(path, self.value)) for path in paths]:
            try:
                request.get(timeout=PATIENCE)
                self.created.append(path)
            except BadArgumentsError:
                is_refused = True
            except (ConnectionLoss, SessionExpiredError):
                pass
        return is_refused

    def fill(self) -> None:
        """Writes until ten rounds in a row are refused."""
        refused = 0
        while refused < 10:
            refused = refused + 1 if self.write_some() else 0

    def delete_most(self) -> None:
        """Deletes two of every three znodes, so that their memory is scattered."""
        doomed = [path for number, path in enumerate(self.created) if number % 3]
        self.created = self.created[::3]
        for request in [self.client.delete_async(path) for path in doomed]:
            with contextlib.suppress(NoNodeError):
                request.get(timeout=PATIENCE)

    def await_room(self) -> None:
        def has_written() -> bool:
            before = len(self.created)
            self.write_some()
            return len(self.created) > before

        wait_for("writes go on", has_written)

    def lost(self, client: KazooClient) -> set[str]:
        """The acknowledged znodes that the server of this client lacks."""
        return set(self.created) - {f"/fill/{name}" for name in synced(client).get_children("/fill")}
