"""Measures dstorage, MinIO, SeaweedFS and Garage in turn on this machine, and prints Markdown.

The peers come from PATH (minio, weed, garage), or else micromamba installs them in .build/peers.
A failed measurement ends the run. docs/performance.md lists what is not like for like.
"""

import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from statistics import geometric_mean, median

from s3_connection import MIB, BenchError
from stores import (
    DSTORAGE,
    LAYOUTS,
    PEERS,
    Processes,
    Store,
    is_on_root_disk,
    start_dstorage,
    start_single_minio,
)
from workloads import READS, WRITES, Bucket, Sample, Workload

# A ratio within this factor of 1 counts as level. docs/performance.md gives its basis.
NOISE: float = 4 / 3
# To settle, and again to measure.
IDLE_SECONDS = 10


@dataclass(frozen=True)
class Result:
    name: str
    version: str
    samples: dict[Workload, list[Sample]]
    costs: dict[str, str]

    def rate(self, workload: Workload) -> float:
        return median(sample.rate for sample in self.samples[workload])


def measure(store: Store, nodes: Processes, options: argparse.Namespace) -> Result:
    print(f"{store.name}: starting", file=sys.stderr)
    rounds, seconds = options.rounds, options.seconds
    if options.encrypted:
        nodes.create_certificate()
    if options.flush_delay:
        nodes.delay_flushes(options.flush_delay)
    bucket = Bucket(store.start(nodes), nodes.tls)
    # A new cluster can pass its health checks before it accepts writes.
    nodes.wait_for(bucket.create)
    nodes.wait_for(bucket.fill)
    if options.encrypted:
        bucket.check_encrypted()
    time.sleep(IDLE_SECONDS)
    cpu_before_idle, _ = nodes.usage()
    time.sleep(IDLE_SECONDS)
    cpu_before_load, resident = nodes.usage()
    client_before_load = time.process_time()
    samples: dict[Workload, list[Sample]] = {}
    # Reads go first, because writes leave background work behind that would slow them.
    for name, workloads in (("reads", READS), ("writes", WRITES))[options.writes_only:]:
        for number in range(1, rounds + 1):
            print(f"{store.name}: {name}, round {number} of {rounds}", file=sys.stderr)
            for workload in workloads:
                samples.setdefault(workload, []).append(workload.measure(bucket, seconds))
    bucket.verify_last_writes()
    nodes.check_running()
    idle = (cpu_before_load - cpu_before_idle) / IDLE_SECONDS
    client, servers = time.process_time() - client_before_load, nodes.usage()[0] - cpu_before_load
    costs = {
        "processes": str(len(nodes.running)),
        "idle CPU, % of one core": f"{100 * idle:.1f}",
        "idle resident memory, MiB": f"{resident / MIB:,.0f}",
        "the client's share of CPU time under load, %": f"{100 * client / (client + servers):.0f}",
    }
    return Result(store.name, store.version(nodes), samples, costs)


def table(headings: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in [headings, *rows]]
    lines.insert(1, "|---|" + "--:|" * (len(headings) - 1))
    return "\n".join(lines)


def comparison(results: list[Result]) -> str:
    ours, *peers = results
    names = [result.name for result in results]
    ratios, rows = [], []
    for workload in ours.samples:
        ratios.append(ours.rate(workload) / max(peer.rate(workload) for peer in peers))
        times = sorted(1000 * t for sample in ours.samples[workload] for t in sample.latencies)
        rows.append([
            workload.name, str(workload.connections), workload.unit,
            *(f"{result.rate(workload):,.0f}" for result in results),
            f"{ratios[-1]:.2f}", f"{median(times):.1f} / {times[len(times) * 99 // 100]:.1f}",
        ])
    verdict = (
        f"{ours.name} is ahead in {sum(one > NOISE for one in ratios)} and behind in "
        f"{sum(one < 1 / NOISE for one in ratios)} of {len(ratios)} workloads, and level in the others. "
        "The geometric mean of its rate over the best other store's is "
        f"{geometric_mean(ratios):.2f}."
    )
    headings = ["workload", "connections", "unit", *names, "ratio to best"]
    rates = table([*headings, "dstorage median / p99, ms"], rows)
    costs = [[name, *(result.costs[name] for result in results)] for name in ours.costs]
    return "\n\n".join([verdict, rates, table(["cost", *names], costs)])


def conditions(results: list[Result], options: argparse.Namespace) -> str:
    model = re.search(r"model name\s*: (.+)", Path("/proc/cpuinfo").read_text())
    file_system = subprocess.check_output(["df", "--output=fstype", options.directory], text=True)
    lines = [
        "Versions: " + ", ".join(f"{result.name} {result.version}" for result in results) + ".",
        f"Machine: {os.cpu_count()} CPUs ({model[1] if model else os.uname().machine}), "
        + f"with the data on {file_system.split()[-1]}.",
        f"Each rate is the median of {options.rounds} rounds of {options.seconds:g} s.",
        "SeaweedFS and Garage do not sync, as they are shipped; dstorage and MinIO always do."
        if options.no_sync
        else "All stores sync before they answer a PUT. As shipped, SeaweedFS and Garage do not.",
    ]
    if options.encrypted:
        lines.append("Clients use HTTPS. Both stores use TLS between nodes, and encrypt objects at rest.")
    if options.flush_delay:
        lines.append(f"Each data directory is an XFS volume whose flushes take {options.flush_delay:g} ms.")
    elif "minio" in options.only and is_on_root_disk(options.directory):
        lines.append("On the root file system, MinIO runs in CI mode, with smaller buffer pools.")
    return "\n".join(lines)


def parse_options(parser: argparse.ArgumentParser) -> argparse.Namespace:
    """Adds the options that all comparisons have."""
    add = parser.add_argument
    add("--rounds", type=int, default=3, help="measurements of each workload (default: 3)")
    add("--seconds", type=float, default=1.5, help="length of one measurement (default: 1.5)")
    add(
        "--directory", type=Path, default=Path("/var/tmp"),
        help="for temporary data, on ext4 or XFS with 15 GB free or more (default: /var/tmp)",
    )
    options = parser.parse_args()
    if options.rounds < 1 or not 0 < options.seconds <= 60:
        parser.error("--rounds must be at least 1, and --seconds above 0 and at most 60")
    if not options.directory.is_dir():
        parser.error(f"{options.directory} is not a directory")
    return options


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench --peers", description=__doc__)
    add = parser.add_argument
    add("--only", nargs="+", choices=PEERS, help="the peers to compare with")
    add(
        "--encrypted", action="store_true",
        help="compare with MinIO under TLS and encryption at rest, with HTTPS from the client to both",
    )
    add(
        "--flush-delay", type=float, default=0, metavar="MS",
        help="give each node a disk whose flushes take this long, as in a cloud (needs root)",
    )
    add("--writes-only", action="store_true", help="leave out the workloads that only read")
    add("--direct-reads", action="store_true", help="also measure the last profile with DIRECT_READS")
    add("--no-sync", action="store_true", help="run SeaweedFS and Garage without syncs, as shipped")
    add(
        "--layout", choices=LAYOUTS, default="separate",
        help="ten nodes (default), five of NODE_TYPE=all, or one of them beside one MinIO",
    )
    add(
        "--erasure-coding", nargs="+", choices=["off", "3+2"], default=["off"],
        help="measure dstorage once with each of these (default: off)",
    )
    options = parse_options(parser)
    options.only = options.only or (["minio"] if options.encrypted else list(PEERS))
    if options.encrypted and options.only != ["minio"]:
        parser.error("--encrypted compares with MinIO only")
    if not 0 <= options.flush_delay <= 100:
        parser.error("--flush-delay must be from 0 to 100")
    ours = [
        replace(
            DSTORAGE, name="dstorage" if profile == "off" else f"dstorage {profile}",
            start=partial(start_dstorage, layout=options.layout, ERASURE_CODING=profile),
        )
        for profile in options.erasure_coding
    ]
    if options.direct_reads:
        start = partial(
            start_dstorage, layout=options.layout, ERASURE_CODING=options.erasure_coding[-1], DIRECT_READS="true",
        )
        ours.append(replace(DSTORAGE, name=f"{ours[-1].name}, direct", start=start))
    stores = [*ours, *(PEERS[name] for name in options.only)]
    if options.layout == "single":
        if options.erasure_coding != ["off"] or options.only != ["minio"]:
            parser.error("--layout single needs --only minio, and has no erasure coding")
        stores[-1] = replace(stores[-1], start=start_single_minio)
    binaries = {store: store.find_binary() for store in stores}
    results = []
    for store, binary in binaries.items():
        with (
            tempfile.TemporaryDirectory(prefix="dst-peers-", dir=options.directory) as directory,
            closing(Processes(binary, Path(directory).resolve(), not options.no_sync)) as nodes,
        ):
            try:
                results.append(measure(store, nodes, options))
            except (BenchError, OSError) as error:
                raise BenchError(f"{store.name}: {error}\nlogs: {nodes.keep_logs()}") from error
    for own in results[:len(ours)]:
        print(comparison([own, *results[len(ours):]]), end="\n\n")
    print(conditions(results, options))


def run(benchmark: Callable[[], None]) -> None:
    # Exit by an exception, so that the servers are stopped and their data is removed.
    for name in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(name, lambda number, _: sys.exit(128 + number))
    try:
        benchmark()
    except (BenchError, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"scripts/bench: {error}")


if __name__ == "__main__":
    run(main)
