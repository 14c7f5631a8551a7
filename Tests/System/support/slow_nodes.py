"""Stops a node of a test cluster, or slows its disk down."""

import contextlib
import struct
import subprocess
from pathlib import Path

from cluster import wait_until

STALLED = 3_600_000


def with_slow_disks(cluster):
    """Prepares a cluster that has not started for `slow_disk`."""
    library = cluster.directory / "slow_disk.so"
    source = Path(__file__).with_name("slow_disk.c")
    subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source], check=True)
    for node in cluster.nodes:
        file = cluster.directory / f"{node.name}.delay"
        file.write_bytes(bytes(4))
        node.environment.update(LD_PRELOAD=str(library), SLOW_DISK_FILE=str(file))
        if node.role == "storage":
            node.environment["SLOW_DISK_UNCACHED"] = "1"
    return cluster


@contextlib.contextmanager
def slow_disk(node, milliseconds=STALLED):
    with open(node.environment["SLOW_DISK_FILE"], "r+b", buffering=0) as file:
        file.write(struct.pack("I", milliseconds))
        try:
            yield
        finally:
            file.seek(0)
            file.write(bytes(4))


@contextlib.contextmanager
def stopped(node):
    node.pause()
    try:
        yield
    finally:
        node.resume()


def busiest_range(cluster):
    """The name of the data range with the longest log."""
    ranges = [one for one in cluster.status()["ranges"] if one["name"] != "system"]
    return max(ranges, key=lambda one: one["commitIndex"])["name"]


def wait_for_health(cluster, seconds=120):
    def is_healthy():
        return cluster.status_code() == 0 and cluster.status()["partitions"]["missingCopies"] == 0

    wait_until("a healthy cluster", is_healthy, seconds, pause=0.5)
