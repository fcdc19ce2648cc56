"""A network that delays and drops IP packets, between the TUN devices of network namespaces.

Not every kernel has netem. Unlike a TCP proxy, this relay leaves handshakes, retransmissions and keepalive probes to
the kernel.
"""

import fcntl
import heapq
import math
import os
import random
import select
import socket
import struct
import threading
import time

from hosts import run

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
# A link with a limited bandwidth drops a packet that would wait for more seconds.
LONGEST_QUEUE = 0.05
# The addresses of the sender and the receiver.
Link = tuple[str, str]


class Relay(threading.Thread):
    def __init__(self, delays: dict[Link, float]) -> None:
        super().__init__(daemon=True)
        # Seconds in one direction. As in a simulated deployment, they vary by a tenth, and faults add to them.
        self._delays = delays
        self.added: dict[Link, float] = {}
        self._last_due = dict.fromkeys(delays, 0.0)
        self.cuts: set[Link] = set()
        # The share of packets that a link loses.
        self.losses: dict[Link, float] = {}
        self.bits_per_second = math.inf
        self._busy_until = dict.fromkeys(delays, 0.0)
        # The most that a packet was late. It shows whether the machine was too busy.
        self.worst_lag = 0.0
        self._devices: dict[str, int] = {}
        self._in_transit: list[tuple[float, Link, bytes]] = []

    def attach(self, addresses: list[str], namespace: str | None = None) -> None:
        """Gives the addresses to a new namespace, or to that of this process. Their former owner is disconnected."""
        device = os.open("/dev/net/tun", os.O_RDWR)
        name = f"relay{device}"
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
        if namespace:
            run("ip", "-batch", "-", given=f"netns add {namespace}\nlink set {name} netns {namespace}\n")

        script = [f"address add {address}/16 dev {name}" for address in addresses]
        script += ["link set lo up", f"link set {name} up", ""]
        run("ip", *(["-n", namespace] if namespace else []), "-batch", "-", given="\n".join(script))
        self._devices = self._devices | dict.fromkeys(addresses, device)

    def run(self) -> None:
        while True:
            wait = self._in_transit[0][0] - time.monotonic() if self._in_transit else 0.1
            readable, _, _ = select.select(set(self._devices.values()), [], [], max(wait, 0))
            for device in readable:
                self._accept(os.read(device, 2048))
            self._deliver()

    def _accept(self, packet: bytes) -> None:
        is_ipv4 = packet[0] >> 4 == 4
        link = socket.inet_ntoa(packet[12:16]), socket.inet_ntoa(packet[16:20])
        if not is_ipv4 or link not in self._delays or link in self.cuts or random.random() < self.losses.get(link, 0):
            return

        leaves = max(time.monotonic(), self._busy_until[link]) + len(packet) * 8 / self.bits_per_second
        if leaves < time.monotonic() + LONGEST_QUEUE:
            self._busy_until[link] = leaves
            due = leaves + self._delays[link] * random.uniform(0.9, 1.1) + self.added.get(link, 0)
            # No packet overtakes another.
            self._last_due[link] = max(due, self._last_due[link] + 1e-6)
            heapq.heappush(self._in_transit, (self._last_due[link], link, packet))

    def _deliver(self) -> None:
        while self._in_transit and self._in_transit[0][0] <= time.monotonic():
            due, link, packet = heapq.heappop(self._in_transit)
            self.worst_lag = max(self.worst_lag, time.monotonic() - due)
            if link not in self.cuts:
                os.write(self._devices[link[1]], packet)
