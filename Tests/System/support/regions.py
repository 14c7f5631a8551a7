"""Regions as network namespaces, joined by a router that delays packets.

The router is this file, run as a process. It moves IP packets between TUN devices, so TCP behaves
as on a long link, and the kernel needs no netem. The test has a namespace of its own, which reaches
every region without delay.
"""

import fcntl
import heapq
import itertools
import os
import select
import struct
import subprocess
import sys
import time

from cluster import Cluster
from network import enter, ip, leave

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
# Large packets keep the router's CPU time out of the measurements.
MTU = 9000
PACKETS_MAX = 50_000


def address(region):
    """Region 0 is the test."""
    return f"10.31.0.{region + 1}"


class Regions(Cluster):
    """Three regions with a coordinator, a storage node and a gateway each. Every gateway has a zone
    of its own, so zone names do not tell it which copy is near. With `gateway_apart` there is one
    gateway, alone in a fourth region."""

    def __init__(self, round_trip_ms, gateway_apart=False):
        self.namespaces, self.router, self.home = [], None, None
        super().__init__("regions", coordinators=3, storage=3, gateways=1 if gateway_apart else 3)
        try:
            self._connect(round_trip_ms, 4 if gateway_apart else 3)
        except BaseException:
            self.close()
            raise
        for node in self.nodes:
            region = 4 if gateway_apart and node.role == "gateway" else int(node.name[1:])
            node.address = node.address.replace("127.0.0.1", address(region))
            node.command = ["ip", "netns", "exec", self.namespaces[region], *node.command]
            node.environment["LISTEN_ADDRESS"] = node.address
            node.environment["ZONE"] = f"region-{region}{'b' if node.role == 'gateway' else 'a'}"
        for node in self.nodes:
            node.environment["SEED_NODES"] = ",".join(c.address for c in self.of("coordinator"))

    def _connect(self, round_trip_ms, regions):
        devices = []
        for region in range(1 + regions):
            name = f"dst-{os.getpid()}-region-{region}"
            ip("netns", "add", name)
            self.namespaces.append(name)
            home = enter(name)
            try:
                devices.append(os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK))
                fcntl.ioctl(devices[-1], TUNSETIFF, struct.pack("16sH", b"wan", IFF_TUN | IFF_NO_PI))
            finally:
                leave(home)
            ip("-n", name, "address", "add", f"{address(region)}/24", "dev", "wan")
            ip("-n", name, "link", "set", "wan", "mtu", str(MTU), "txqueuelen", "5000", "up")
            ip("-n", name, "link", "set", "lo", "up")
        self.router = subprocess.Popen(
            [sys.executable, __file__, *map(str, devices)], stdin=subprocess.PIPE, pass_fds=devices
        )
        for device in devices:
            os.close(device)
        self.set_round_trip(round_trip_ms)
        self.home = enter(self.namespaces[0])

    def set_round_trip(self, milliseconds):
        self.router.stdin.write(struct.pack("I", milliseconds))
        self.router.stdin.flush()

    def close(self, keep=False):
        super().close(keep)
        if self.home is not None:
            leave(self.home)
            self.home = None
        if self.router:
            self.router.stdin.close()
            self.router.wait(30)
        while self.namespaces:
            ip("netns", "delete", self.namespaces.pop())


def route(devices):
    """Until standard input ends; it brings the round-trip time between regions."""
    queue, order, delay = [], itertools.count(), 0
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        for source in select.select([0, *devices], [], [], timeout)[0]:
            if source == 0:
                setting = os.read(0, 4)
                if not setting:
                    return
                delay = struct.unpack("I", setting)[0] / 2000
                continue
            packet = os.read(source, MTU)
            region = packet[19] - 1
            if packet[0] >> 4 != 4 or region not in range(len(devices)) or len(queue) > PACKETS_MAX:
                continue
            is_far = region != 0 and source != devices[0]
            due = time.monotonic() + (delay if is_far else 0)
            heapq.heappush(queue, (due, next(order), devices[region], packet))
        while queue and queue[0][0] <= time.monotonic():
            os.write(*heapq.heappop(queue)[2:])


if __name__ == "__main__":
    route([int(word) for word in sys.argv[1:]])
