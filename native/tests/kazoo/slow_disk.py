"""Servers whose disks a test slows down or hangs, with files in their folders as switches. See slow_disk.c."""

import os
import pathlib
import subprocess
from typing import Any

from ensemble import Ensemble, Server

SOURCE = pathlib.Path(__file__).with_name("slow_disk.c")


class ServerWithSwitches(Server):
    def command(self) -> list[str]:
        preload = f"{self.folder.parent}/disk.so {os.environ.get('LD_PRELOAD', '')}"
        return ["env", f"LD_PRELOAD={preload}", f"DISK_SWITCHES={self.folder}", *super().command()]

    def unsynced_mib(self) -> int:
        return int(self.monitored().get("zk_unsynced_bytes", 0)) >> 20


class EnsembleWithSwitches(Ensemble):
    server_class = ServerWithSwitches

    def __init__(self, name: str, size: int = 3, **settings: Any) -> None:
        super().__init__(name, size, **settings)
        subprocess.run(["cc", "-shared", "-fPIC", SOURCE, "-o", self.folder / "disk.so"], check=True)
