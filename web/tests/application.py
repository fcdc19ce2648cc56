"""A kazoo application for the tests of Live: application.py HOSTS ZNODES.

It creates the znodes, takes a lock, sets watches and keeps writing. Then it prints what it knows about itself as a line
of JSON, and answers each command on its input with another one.
"""

import json
import logging
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_digest_acl

LOCK = "/app/locks/billing"
CONFIG = "/app/config"
BATCH = 1000

logging.getLogger("kazoo").setLevel(logging.CRITICAL)


def connect(timeout: float = 30.0) -> KazooClient:
    client = KazooClient(sys.argv[1], timeout=timeout)
    client.start(60)
    return client


def describe(client: KazooClient) -> dict[str, str]:
    """The session and the address that the servers see. Kazoo has no public way to its socket."""
    client.retry(client.exists, "/")
    host, port = client._connection._socket.getsockname()
    return {"session": hex(client.client_id[0]), "address": f"{host}:{port}"}


def fill(client: KazooClient, count: int) -> None:
    client.ensure_path("/many")
    for start in range(0, count, BATCH):
        transaction = client.transaction()
        for number in range(start, min(count, start + BATCH)):
            transaction.create(f"/many/n{number:06}", str(number).encode())
        transaction.commit()

    client.create(CONFIG, b'{"retries":3,"hosts":["<b>a</b>"]}', makepath=True)
    client.create("/app/large", bytes(range(256)) * 3900)
    client.create("/app/secret", b"swordfish", acl=[make_digest_acl("owner", "password", all=True)])
    client.create("/app/counter")


def repeat(pause: float, request: Callable[[], object]) -> None:
    def loop() -> None:
        while True:
            try:
                request()
            except KazooException:
                # The leader is killed on purpose.
                time.sleep(0.1)
            time.sleep(pause)

    threading.Thread(target=loop, daemon=True).start()


def main() -> None:
    clients = {name: connect() for name in ("holder", "waiter", "watcher", "writer", "reader", "editor")}
    fill(clients["editor"], int(sys.argv[2]))

    held = clients["holder"].Lock(LOCK, "worker-17")
    held.acquire()
    threading.Thread(target=clients["waiter"].Lock(LOCK, "worker-18").acquire, daemon=True).start()
    clients["watcher"].sync(CONFIG)
    clients["watcher"].DataWatch(CONFIG, lambda *_: None)
    repeat(0.01, lambda: clients["writer"].set("/app/counter", b"1"))
    repeat(0.2, lambda: clients["reader"].get("/many/n000001"))

    def edit() -> dict[str, int]:
        stat = clients["editor"].retry(clients["editor"].set, CONFIG, b'{"retries":4,"hosts":["<b>a</b>"]}')
        return {"counter": stat.mzxid & 0xFFFFFFFF, "epoch": stat.mzxid >> 32, "version": stat.version}

    commands: dict[str, Callable[[], Any]] = {
        "clients": lambda: {name: describe(client) for name, client in clients.items()},
        "edit": edit,
        "release": held.release,
    }
    print(json.dumps(commands["clients"]()), flush=True)
    for line in sys.stdin:
        print(json.dumps(commands[line.strip()]()), flush=True)


if __name__ == "__main__":
    main()
