"""Measures large objects with ERASURE_CODING=3+2, with three copies, and on MinIO with 3+2.

The three clusters run at once and are loaded in turns. Prints Markdown.
"""

import argparse
import errno
import os
import re
import tempfile
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from statistics import median

from compare import parse_options, run
from report import table
from s3_connection import KIB, MIB, BenchError, Connection
from stores import DSTORAGE, PEERS, Processes, Store, http_get, start_dstorage
from workloads import READS, WRITES, Bucket, Workload

CODED = replace(DSTORAGE, start=partial(start_dstorage, ERASURE_CODING="3+2"))
# More than the default GATEWAY_MEMORY admits at once.
MEMORY_LOAD = Workload("PUT 8 MiB", Bucket.put, 8 * MIB, 40)


def start(store: Store, parent: Path, stack: ExitStack) -> tuple[Processes, Bucket]:
    directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="dst-peers-", dir=parent))
    nodes = Processes(store.find_binary(), Path(directory).resolve(), syncs=True)
    stack.callback(nodes.close)
    bucket = Bucket(store.start(nodes), nodes)
    nodes.wait_for(bucket.create)
    if store is CODED:
        nodes.wait_for(check_coded, bucket)
    nodes.wait_for(bucket.fill)
    return nodes, bucket


def check_coded(bucket: Bucket) -> None:
    with closing(Connection(bucket.port)) as s3:
        bucket.put(s3, MIB)
    metrics = http_get(bucket.port, "/metrics")
    if not re.search(rb"\ndst_erasure_coded_chunks_total\S* [1-9]", metrics):
        raise BenchError("the cluster still writes copies")


def written_bytes(path: Path) -> int:
    """Without the space that a segment has only reserved."""
    total = end = 0
    with path.open("rb", buffering=0) as file:
        # Reserved space counts as data while read-ahead has it in the page cache.
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        while True:
            try:
                first = file.seek(end, os.SEEK_DATA)
            except OSError as error:
                if error.errno != errno.ENXIO:
                    raise
                return total
            end = file.seek(first, os.SEEK_HOLE)
            total += end - first


def space_row(nodes: Processes, bucket: Bucket, size: int) -> list[str]:
    def used() -> int:
        return sum(map(written_bytes, nodes.directory.glob("storage-*/**/segment-*")))

    before, total = used(), 64 * MIB // size * size
    with closing(Connection(bucket.port)) as s3:
        for _ in range(total // size):
            bucket.put(s3, size)
    ratio = (used() - before) / total
    return [f"bytes on disk per byte, objects of {size // KIB} KiB", f"{ratio:.3f}"]


def memory_row(nodes: Processes, bucket: Bucket) -> list[str]:
    process = Path(f"/proc/{list(nodes.running.values())[-1].pid}")

    def mebibytes(field: str) -> int:
        return int((process / "status").read_text().partition(f"{field}:")[2].split()[0]) // 1024

    before = mebibytes("VmRSS")
    MEMORY_LOAD.measure(bucket, 2)
    name = f"gateway's resident MiB, before and at the peak of {MEMORY_LOAD.connections} uploads"
    return [name, f"{before}, {mebibytes('VmHWM')}"]


def rate_rows(
    workloads: list[Workload], buckets: list[Bucket], options: argparse.Namespace, note: str = ""
) -> list[list[str]]:
    rows = []
    for workload in (one for one in workloads if one.size >= MIB):
        rounds = [
            [workload.measure(bucket, options.seconds).rate for bucket in buckets]
            for _ in range(options.rounds)
        ]
        rates = [f"{median(column):,.0f}" for column in zip(*rounds, strict=True)]
        ratios = [f"{median(one[0] / one[other] for one in rounds):.2f}" for other in (1, 2)]
        rows.append([workload.name + note, *rates, *ratios])
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench --erasure", description=__doc__)
    options = parse_options(parser)
    with ExitStack() as stack:
        nodes, coded = start(CODED, options.directory, stack)
        others = [start(store, options.directory, stack) for store in (DSTORAGE, PEERS["minio"])]
        buckets = [coded, *(bucket for _, bucket in others)]
        rows = rate_rows(READS + WRITES, buckets, options)
        costs = [space_row(nodes, coded, size * KIB) for size in (128, 300, 1024, 4096, 65536)]
        costs.append(memory_row(nodes, coded))
        storage = [name for name in nodes.running if name.startswith("storage-")]
        for count, name in enumerate(storage[:2], 1):
            nodes.running[name].kill()
            nodes.running.pop(name).wait()
            rows += rate_rows(READS, buckets, options, f", {count} of 5 down")
        for bucket in buckets:
            bucket.verify_last_writes()
    print(table(["MiB/s", "3+2", "copies", "MinIO", "ratio to copies", "ratio to MinIO"], rows))
    print("\nOnly the 3+2 cluster has nodes down.\n")
    print(table(["cost of 3+2", "result"], costs))


if __name__ == "__main__":
    run(main)
