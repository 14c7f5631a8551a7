"""Measures the rebuild of one of five storage nodes against a plain synced copy.

    scripts/bench repair --mebibytes 5120

Fills two clusters in turn. The first is rebuilt without clients, the second while a client measures
its latency. Times exclude REPAIR_DELAY. All nodes and the client share this machine. Prints JSON.
"""

import argparse
import json
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from bench_backup import MIB, RUNS, plain_copy
from cluster import Cluster, wait_until
from test_repair import metric

# Object sizes, and the share of the bytes that each has.
MIX = {16 << 10: 0.02, 128 << 10: 0.08, MIB: 0.2, 8 * MIB: 0.4, 32 * MIB: 0.3}
CLIENT = ["--operations", "mix", "--sizes", "64KiB", "--connections", "4", "--warm-up", "500ms"]


def fill(cluster, total):
    s3 = cluster.s3()
    s3.create_bucket(Bucket="data")
    sizes = [size for size, share in MIX.items() for _ in range(round(total * share / size))]
    bodies = {size: os.urandom(size) for size in MIX}
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda n: s3.put_object(Bucket="data", Key=str(n), Body=bodies[sizes[n]]), range(len(sizes))))
    wait_until("a healthy cluster", lambda: cluster.status_code() == 0, 300)
    os.sync()
    return len(sizes)


def lose_a_node(cluster):
    """Returns the surviving storage nodes once the first move has begun."""
    *survivors, lost = cluster.of("storage")
    lost.kill()
    logs = [node.log for node in cluster.of("coordinator")]
    wait_until("a lost node", lambda: any("marked lost" in log.read_text() for log in logs), 120, 0.02)
    return survivors


def is_rebuilding(cluster):
    return any(metric(node, "repair_pending_partitions") for node in cluster.of("coordinator"))


def received(nodes):
    return sum(metric(node, "repair_received_bytes") for node in nodes)


def synced_copy_seconds(cluster, count):
    source, block = cluster.directory / "plain", os.urandom(MIB)
    with open(source, "wb") as file:
        file.writelines(block for _ in range(round(count / MIB)))
    runs = [plain_copy([source], cluster.directory / "copy", sync=True) for _ in range(RUNS)]
    return statistics.median(runs)


def idle_rebuild(cluster, _arguments):
    survivors = lose_a_node(cluster)
    start = time.monotonic()
    wait_until("full redundancy", lambda: not is_rebuilding(cluster), 3600, 0.1)
    seconds, count = time.monotonic() - start, received(survivors)
    cluster.kill_all()
    plain = synced_copy_seconds(cluster, count)
    return {
        "rebuiltMiB": round(count / MIB),
        "seconds": round(seconds, 2),
        "syncedCopySeconds": round(plain, 2),
        "speedOfSyncedCopy": round(plain / seconds, 2),
    }


def client_p99(cluster, seconds):
    results = cluster.directory / "bench.json"
    done = cluster.dstnode("bench", *CLIENT, "--duration", f"{seconds}s", "--json", str(results), seconds=900)
    assert done.returncode == 0, done.stderr
    return json.loads(results.read_text())[0]["latencyMilliseconds"]["p99"]


def rebuild_with_clients(cluster, arguments):
    before = statistics.median(client_p99(cluster, arguments.seconds) for _ in range(RUNS))
    survivors = lose_a_node(cluster)
    start, samples = time.monotonic(), []
    while True:
        p99 = client_p99(cluster, arguments.seconds)
        if not is_rebuilding(cluster):
            break
        samples.append(p99)
    # Only measurements that repair accompanied to their end count, unless there is none.
    during = statistics.median(samples or [p99])
    return {
        "rebuiltMiB": round(received(survivors) / MIB),
        "secondsAtMost": round(time.monotonic() - start, 1),
        "completeSamples": len(samples),
        "p99Milliseconds": before,
        "p99DuringRepairMilliseconds": during,
        "worstP99DuringRepairMilliseconds": max(samples or [p99]),
        "p99Ratio": round(during / before, 2),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mebibytes", type=int, default=256, help="of all objects together")
    parser.add_argument("--seconds", type=int, default=5, help="of each latency measurement")
    parser.add_argument("--rate", default="256MiB", help="REPAIR_RATE")
    arguments = parser.parse_args()
    result = {}
    for name, measure in (("idle", idle_rebuild), ("withClients", rebuild_with_clients)):
        cluster = Cluster(
            "bench-repair", gateways=1, capacity=f"{2048 + 2 * arguments.mebibytes}MiB", REPAIR_DELAY="10s", REPAIR_RATE=arguments.rate
        )
        try:
            result["objects"] = fill(cluster.start(), arguments.mebibytes * MIB)
            result[name] = measure(cluster, arguments)
            print(f"{name}: {result[name]}", file=sys.stderr)
        finally:
            cluster.close()
    print(json.dumps(result, indent=2))


if __name__ == "__main__":
    main()
