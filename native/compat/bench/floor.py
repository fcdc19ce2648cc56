"""Measures what no server can avoid in a synchronous write: one sync of the disk, and round trips on the network."""

import mmap
import multiprocessing
import os
import pathlib
import socket
import statistics
import time
from collections.abc import Callable

BLOCK = 4096
SAMPLES = 2000


def median_ms(action: Callable[[int], None]) -> float:
    times = []
    for number in range(SAMPLES):
        begun = time.perf_counter()
        action(number)
        times.append(time.perf_counter() - begun)
    return 1000 * statistics.median(times)


def sync_ms(folder: pathlib.Path) -> float:
    """The time to write and sync one block of a file whose space is already written, as in the log at low load."""
    path = folder / "sync"
    path.write_bytes(bytes(BLOCK * SAMPLES))
    try:
        file = os.open(path, os.O_WRONLY | os.O_DIRECT)
    except OSError:
        # Not every file system supports O_DIRECT. The log then uses the page cache too.
        file = os.open(path, os.O_WRONLY)
    block = mmap.mmap(-1, BLOCK)

    def write(number: int) -> None:
        os.pwrite(file, block, number * BLOCK)
        os.fdatasync(file)

    try:
        os.fsync(file)
        return median_ms(write)
    finally:
        os.close(file)
        path.unlink()


def echo(address: tuple[str, int]) -> None:
    with socket.create_connection(address) as connection:
        while byte := connection.recv(1):
            connection.sendall(byte)


def round_trip_ms() -> float:
    """The time of a round trip to another process on this machine."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        other = multiprocessing.Process(target=echo, args=(listener.getsockname(),), daemon=True)
        other.start()
        with listener.accept()[0] as connection:

            def ask(_: int) -> None:
                connection.sendall(b"?")
                connection.recv(1)

            took = median_ms(ask)
        other.join()
        return took
