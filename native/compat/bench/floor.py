"""Measures what no server can avoid: a sync of the disk, a round trip, and the kernel's work for a watch event."""

import contextlib
import mmap
import multiprocessing
import os
import pathlib
import resource
import select
import socket
import statistics
import time
from collections.abc import Callable

BLOCK = 4096
SAMPLES = 2000
# About the size of a watch event with a short path.
EVENT = bytes(50)


def median_ms(action: Callable[[int], None]) -> float:
    times = []
    for number in range(SAMPLES):
        begun = time.perf_counter()
        action(number)
        times.append(time.perf_counter() - begun)
    return 1000 * statistics.median(times)


def sync_ms(folder: pathlib.Path) -> float:
    """The time to write and sync one block of a file whose space is already written, as in the log at low load."""
    path = folder / f"sync.{os.getpid()}"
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


def quorum_sync_ms(folder: pathlib.Path) -> float:
    """The same while a second process syncs too. A commit needs two syncs, and here the servers share one disk."""
    with multiprocessing.Pool(2) as pool:
        return min(pool.map(sync_ms, [folder] * 2))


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


def event_us(watchers: int, changes: int) -> float:
    """The CPU time that the kernel needs to send one event over TCP, and to receive it. One thread does both, so this
    includes no wake-up, and no time of any program."""
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        ready = stack.enter_context(select.epoll())
        senders, receivers = [], []
        for _ in range(watchers):
            receivers.append(stack.enter_context(socket.create_connection(listener.getsockname())))
            senders.append(stack.enter_context(listener.accept()[0]))
            senders[-1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            ready.register(receivers[-1], select.EPOLLIN)
        before = resource.getrusage(resource.RUSAGE_THREAD).ru_stime
        for _ in range(changes):
            for sender in senders:
                sender.send(EVENT)
            ready.poll(0, watchers)
            for receiver in receivers:
                # At best, the ACK is sent with the client's next request and needs no segment of its own.
                receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
                receiver.recv(len(EVENT))
        return 1e6 * (resource.getrusage(resource.RUSAGE_THREAD).ru_stime - before) / (watchers * changes)
