"""Measures dstorage, MinIO, SeaweedFS and Garage on this machine, and prints Markdown.

The stores run at once and take turns at each workload, so that a ratio comes from the same minute.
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
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import partial
from pathlib import Path

from applications import JOBS, Job
from machine_limits import Machine
from report import AnyWorkload, Limits, Result, comparison
from s3_connection import MIB, BenchError
from slow_network import delay_packets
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
from streams import STREAM_READS, STREAM_WRITES
from workloads import READS, WRITES, Bucket, Workload

# To settle, and again to measure.
IDLE_SECONDS = 10
# The longest wait for the background work that a store does after its turn.
SETTLE_SECONDS = 10


def workspace(binary: Path, options: argparse.Namespace, stack: ExitStack) -> Processes:
    directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="dst-peers-", dir=options.directory))
    nodes = stack.enter_context(closing(Processes(binary, Path(directory).resolve(), not options.no_sync)))
    if options.flush_delay or options.seek_delay:
        nodes.slow_down_disks(options.flush_delay, options.seek_delay)
    return nodes


def start(store: Store, nodes: Processes, options: argparse.Namespace) -> Bucket:
    print(f"{store.name}: starting", file=sys.stderr)
    if options.encrypted:
        nodes.create_certificate()
    bucket = Bucket(store.start(nodes), nodes)
    # A new cluster can pass its health checks before it accepts writes.
    nodes.wait_for(bucket.create)
    nodes.wait_for(bucket.fill)
    if options.encrypted:
        bucket.check_encrypted()
    return bucket


def measure_idle(results: list[Result]) -> None:
    time.sleep(IDLE_SECONDS)
    before = [result.bucket.nodes.usage()[0] for result in results]
    time.sleep(IDLE_SECONDS)
    for result, earlier in zip(results, before, strict=True):
        cpu, resident = result.bucket.nodes.usage()
        result.costs["processes"] = str(len(result.bucket.nodes.running))
        result.costs["idle CPU, % of one core"] = f"{100 * (cpu - earlier) / IDLE_SECONDS:.1f}"
        result.costs["idle resident memory, MiB"] = f"{resident / MIB:,.0f}"


def settle(nodes: Processes) -> None:
    """Waits until the store uses less than a fifth of a core."""
    os.sync()
    for _ in range(4 * SETTLE_SECONDS):
        before, _ = nodes.usage()
        time.sleep(0.25)
        if nodes.usage()[0] - before < 0.05:
            return


def take_turns(
    workload: AnyWorkload, results: list[Result], machine: Machine, limits: Limits, options: argparse.Namespace
) -> None:
    print(workload.name, file=sys.stderr)
    for number in range(options.rounds):
        first = number % len(results)
        for result in results[first:] + results[:first]:
            try:
                sample = workload.measure(result.bucket, options.seconds)
            except (BenchError, OSError) as error:
                raise BenchError(f"{result.name}: {error}") from error
            result.samples.setdefault(workload, []).append(sample)
            settle(result.bucket.nodes)
        if not isinstance(workload, Workload):
            limits.setdefault(workload, []).append(workload.limits(machine))


def compare(ours: list[Store], peers: list[Store], options: argparse.Namespace) -> None:
    # Reads go first, because writes leave background work behind that would slow them.
    reads: list[AnyWorkload] = [] if options.writes_only else [*READS, *STREAM_READS]
    every: list[AnyWorkload] = [*reads, *STREAM_WRITES, *JOBS, *WRITES]
    if not (workloads := [one for one in every if re.search(options.workloads, one.name)]):
        raise BenchError("no workload has such a name")
    # Install everything now, because a slow network has no route to the outside.
    binaries = {store: store.find_binary() for store in (*ours, *peers)}
    for job in workloads:
        if isinstance(job, Job):
            job.install()
    limits: Limits = {}
    with ExitStack() as stack:
        machine = Machine(workspace(Path(), options, stack))
        if options.round_trip:
            delay_packets(machine.scratch.directory, options.round_trip, stack)
        stores = {store: workspace(binary, options, stack) for store, binary in binaries.items()}
        try:
            results = [Result(store.name, start(store, nodes, options)) for store, nodes in stores.items()]
            if not options.workloads:
                measure_idle(results)
            for workload in workloads:
                take_turns(workload, results, machine, limits, options)
            for result in results:
                result.bucket.verify_last_writes()
                result.bucket.nodes.check_running()
        except (BenchError, OSError) as error:
            logs = "".join(f"\nlogs of {store.name}: {nodes.keep_logs()}" for store, nodes in stores.items())
            raise BenchError(f"{error}{logs}") from error
        for own in results[:len(ours)]:
            print(comparison(own, results[len(ours):], limits), end="\n\n")
        print(conditions([f"{store.name} {store.version(nodes)}" for store, nodes in stores.items()], options))


def conditions(versions: list[str], options: argparse.Namespace) -> str:
    model = re.search(r"model name\s*: (.+)", Path("/proc/cpuinfo").read_text())
    file_system = subprocess.check_output(["df", "--output=fstype", options.directory], text=True)
    lines = [
        f"Versions: {', '.join(versions)}.",
        f"Machine: {os.cpu_count()} CPUs ({model[1] if model else os.uname().machine}), "
        + f"with the data on {file_system.split()[-1]}.",
        f"Each rate and ratio is the median of {options.rounds} rounds, and the spread is that of the ratios.",
        "SeaweedFS and Garage do not sync, as they are shipped; dstorage and MinIO always do."
        if options.no_sync
        else "All stores sync before they answer a PUT. As shipped, SeaweedFS and Garage do not.",
    ]
    if options.encrypted:
        lines.append("Clients use HTTPS. Both stores use TLS between nodes, and encrypt objects at rest.")
    if options.round_trip:
        lines.append(f"A round trip between any two processes takes {options.round_trip:g} ms more.")
    if options.flush_delay or options.seek_delay:
        lines.append(
            f"Each data directory is an XFS volume whose flushes take {options.flush_delay:g} ms, "
            f"and whose seeks take {options.seek_delay:g} ms."
        )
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
        help="for temporary data, on ext4 or XFS with 30 GB free or more (default: /var/tmp)",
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
    add(
        "--seek-delay", type=float, default=0, metavar="MS",
        help="give each node a hard disk of 200 MB/s whose seeks take this long (needs root)",
    )
    add(
        "--round-trip", type=float, default=0, metavar="MS",
        help="add this to each round trip between two processes (needs root)",
    )
    add("--workloads", default="", metavar="REGEX", help="measure only the workloads whose names match")
    add("--baseline", metavar="DSTNODE", help="compare with this other build, as with a peer")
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
    if not all(0 <= delay <= 100 for delay in (options.flush_delay, options.seek_delay, options.round_trip)):
        parser.error("a delay must be from 0 to 100 ms")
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
    peers = [PEERS[name] for name in options.only]
    if options.layout == "single":
        if options.erasure_coding != ["off"] or options.only != ["minio"]:
            parser.error("--layout single needs --only minio, and has no erasure coding")
        peers = [replace(peers[0], start=start_single_minio)]
    if options.baseline:
        peers.insert(0, replace(ours[-1], name="baseline", program=options.baseline))
    compare(ours, peers, options)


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
