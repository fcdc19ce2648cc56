"""Disks of a given size, which another program fills. They vanish with the mount namespace of this process."""

import errno
import os
import pathlib
import shutil

from disks import run

PAGE = 4096

# A larger disk is a sparse image with ext4, where the other program's file takes no real space.
MAX_TMPFS_BYTES = 1 << 30


class Volume:
    def __init__(self, folder: pathlib.Path, size: int) -> None:
        self.folder, self.size = folder, size
        self.other_file = folder / "another-program"
        folder.mkdir()
        if size <= MAX_TMPFS_BYTES:
            run("mount", "-t", "tmpfs", "-o", f"size={size}", "disk", folder)
            return

        image = folder.with_suffix(".img")
        run("truncate", "--size", size, image)
        run("mkfs.ext4", "-q", "-m", "0", "-N", "4096", "-E", "lazy_journal_init=1", image)
        run("mount", "-t", "ext4", "-o", "loop,noinit_itable", image, folder)
        image.unlink()

    def free(self) -> int:
        return shutil.disk_usage(self.folder).free

    def fill(self, left: int) -> None:
        with open(self.other_file, "ab") as file:
            step = self.size
            while (step := min(step, self.free() - left)) >= PAGE:
                try:
                    os.posix_fallocate(file.fileno(), self.other_file.stat().st_size, step)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    # The server has written meanwhile, or the file system needs blocks for itself.
                    step //= 2

    def make_room(self) -> None:
        """Removes the other program's file. Without one, the disk grows."""
        if self.other_file.exists():
            self.other_file.unlink()
        elif self.size <= MAX_TMPFS_BYTES:
            run("mount", "-o", f"remount,size={MAX_TMPFS_BYTES}", self.folder)

    def unmount(self) -> None:
        run("umount", "--lazy", self.folder)
