"""Measures a storage node with many chunks, and counts the seeks and syncs of each operation.

    scripts/bench disk --chunks 1000000 10000000

A bulk loader writes chunks of 1,000 bytes, 1,024 to a segment as on a disk of 1 MiB chunks. Each takes 4.5 kB
of disk with its catalogue rows. The run with fragments has a hundredth as many chunks, of 128 KiB in 2+1. Every
measurement starts with cold caches. Work that takes longer than --seconds is ended there, and its rate is that of the
part that was done. All nodes share this machine. Prints JSON. Needs Linux and a C compiler.
"""

import argparse
import contextlib
import json
import struct
import subprocess
import sys
import time
from pathlib import Path

from bench_backup import memory
from bench_scale import idle_percent
from cluster import Cluster, wait_until
from large_bucket import LargeBucket, drop_caches
from slow_nodes import wait_for_health
from test_repair import metric

COUNTERS = ("segmentSeeks", "indexWriteSeeks", "indexReads", "syncs")
SCENARIOS = ("node", "copies", "fragments")


def count_seeks(node):
    library = node.cluster.directory / "count_seeks.so"
    if not library.exists():
        source = Path(__file__).with_name("count_seeks.c")
        subprocess.run(["cc", "-O2", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source], check=True)
    file = node.cluster.directory / f"{node.name}.seeks"
    file.write_bytes(bytes(8 * len(COUNTERS)))
    node.environment.update(LD_PRELOAD=str(library), SEEK_COUNTS_FILE=str(file))
    return node


def counts(node):
    return struct.unpack(f"{len(COUNTERS)}Q", Path(node.environment["SEEK_COUNTS_FILE"]).read_bytes())


def run(cluster, *words):
    done = cluster.dstnode(*words, seconds=86400)
    assert done.returncode == 0, done.stdout + done.stderr


def measured(cluster, total, begin, progress=None, seconds=86400):
    """Calls `begin`, and then waits until `progress` returns `total`."""
    nodes = cluster.of("storage")
    drop_caches(cluster.directory)
    before, start = {node: counts(node) for node in nodes}, time.monotonic()
    begin()
    done = total
    while progress and (done := min(progress(), total)) < total and time.monotonic() < start + seconds:
        time.sleep(0.5)
    elapsed = time.monotonic() - start
    result = {"seconds": round(elapsed, 1), "chunks": int(done), "chunksPerSecond": round(done / elapsed)}
    for node in nodes:
        used = (after - first for after, first in zip(counts(node), before[node], strict=True))
        result[f"{node.name} per 1,000 chunks"] = {
            name: round(1000 * count / max(done, 1), 1) for name, count in zip(COUNTERS, used, strict=True)
        }
    result["peakMiB"] = round(max(memory(node.pid, "VmHWM") for node in nodes if node.is_running))
    return result


def one_node(cluster, count, seconds):
    LargeBucket(cluster, "disk", count).fill()
    (node,) = cluster.of("storage")

    def start():
        cluster.wait_ready([node.start()], seconds=86400)

    node.kill()
    yield "startAfterKill", measured(cluster, count, start)
    # Until the first comparison with other nodes is over.
    time.sleep(min(seconds, 45))
    yield "idle", {"percentOfCore": idle_percent(cluster, 10), "heapMiB": round(memory(node.pid, "RssAnon"))}
    yield "fsck", measured(cluster, count, lambda: run(cluster, "fsck"))
    yield "scrub", measured(
        cluster, count, lambda: run(cluster, "scrub", "start"), lambda: metric(node, "chunks_scrubbed"), seconds
    )
    node.terminate()
    next(node.data.rglob("scrub-state")).unlink()
    # The first sweep follows after a quarter of it.
    node.environment["SWEEP_AGE"] = "8s"
    start()
    yield "sweep", measured(cluster, count, lambda: None, lambda: metric(node, "chunks_sweep_examined"), seconds)
    node.terminate()
    del node.environment["SWEEP_AGE"]
    for path in node.data.glob("chunks/index.sqlite*"):
        path.unlink()
    yield "indexRebuild", measured(cluster, count, start)
    wait_for_health(cluster, seconds=86400)
    other = count_seeks(cluster.add_storage("s2"))

    def drain():
        cluster.wait_ready([other.start()])
        assert cluster.dstnode("drain", node.name, "--wait", "0s").returncode in (0, 2)

    yield "drain", measured(cluster, count, drain, lambda: metric(other, "chunks_stored"), seconds)


def lost_disk(cluster, count, seconds, chunk_bytes):
    lost = cluster.of("storage")[-1]
    LargeBucket(cluster, "disk", count, chunk_bytes=chunk_bytes).fill(lost)

    def is_down():
        return any(one["label"] == lost.name and one["state"] != "up" for one in cluster.status()["nodes"])

    wait_until("a node that is down", is_down)
    # Its name is free once its process has been gone for so long.
    time.sleep(10)
    return measured(
        cluster, count, lambda: cluster.wait_ready([lost.start()]), lambda: metric(lost, "chunks_stored"), seconds
    )


@contextlib.contextmanager
def started(storage, **settings):
    cluster = Cluster(
        "bench-disk", coordinators=1, storage=storage, gateways=1, capacity="auto", REPAIR_DELAY="24h",
        SCRUB_INTERVAL="off", **settings,
    )
    try:
        for node in cluster.of("storage"):
            count_seeks(node)
        wait_for_health(cluster.start())
        yield cluster
    finally:
        cluster.close(keep=sys.exc_info()[0] is not None)


def measure(count, arguments):
    if "node" in arguments.only:
        with started(1, REPLICATION_FACTOR=1) as cluster:
            yield from one_node(cluster, count, arguments.seconds)
    if "copies" in arguments.only:
        with started(2, REPLICATION_FACTOR=2) as cluster:
            yield "lostDiskOfCopies", lost_disk(cluster, count, arguments.seconds, 1000)
    if "fragments" in arguments.only:
        with started(3, REPLICATION_FACTOR=2, ERASURE_CODING="2+1") as cluster:
            yield "lostDiskOfFragments", lost_disk(cluster, count // 100, arguments.seconds, 128 << 10)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--chunks", type=int, nargs="+", default=[100_000])
    parser.add_argument("--seconds", type=int, default=120, help="of a scrub, a sweep, a drain or a rebuild, at most")
    parser.add_argument("--only", nargs="+", choices=SCENARIOS, default=SCENARIOS)
    arguments = parser.parse_args()
    report = {}
    for count in arguments.chunks:
        for name, value in measure(count, arguments):
            report.setdefault(count, {})[name] = value
            print(count, name, value, file=sys.stderr)
    print(json.dumps(report, indent=2))


if __name__ == "__main__":
    main()
