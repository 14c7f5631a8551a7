"""Measures client errors and latency while one node is stopped, slow or restarting.

    scripts/bench slow-node

Each fault begins with its measurement and lasts to its end. Prints Markdown.
"""

import argparse
import contextlib
import sys
import time

from cluster import Cluster
from slow_nodes import busiest_range, slow_disk, stopped, wait_for_health, with_slow_disks
from steady_load import SteadyLoad


@contextlib.contextmanager
def rolling_restart(cluster):
    """Of all nodes but the gateway in use, which a load balancer would have to take out."""
    for node in cluster.nodes:
        if node.name != "g1":
            node.terminate()
            cluster.wait_ready([node.start()])
    yield


def faults(cluster):
    def leader():
        return cluster.leader(busiest_range(cluster))

    def follower():
        leaders = leader(), cluster.leader()
        return next(node for node in cluster.of("coordinator") if node not in leaders)

    storage = cluster.node("s1")
    return {
        "none": contextlib.nullcontext,
        "storage node stopped": lambda: stopped(storage),
        "storage node's disk stalled": lambda: slow_disk(storage),
        "follower stopped": lambda: stopped(follower()),
        "follower's disk stalled": lambda: slow_disk(follower()),
        "leader stopped": lambda: stopped(leader()),
        "leader's disk stalled": lambda: slow_disk(leader()),
        "leader's syncs take 300 ms": lambda: slow_disk(leader(), 300),
        "system leader stopped": lambda: stopped(cluster.leader()),
        "rolling restart": lambda: rolling_restart(cluster),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=20, help="of each fault")
    parser.add_argument("--kibibytes", type=int, default=16, help="of each object")
    parser.add_argument("--rate", type=int, default=150, help="requests a second")
    parser.add_argument("--erasure-coding", default="off")
    parser.add_argument("--only", nargs="+", default=[""], help="parts of the faults' names")
    options = parser.parse_args()
    cluster = with_slow_disks(Cluster("bench-slow", ERASURE_CODING=options.erasure_coding))
    try:
        wait_for_health(cluster.start())
        cluster.s3().create_bucket(Bucket="steady")
        load = SteadyLoad(cluster, "steady", options.kibibytes << 10, options.rate)
        print("| fault | errors | GET p99, ms | GET max | PUT p99, ms | PUT max |\n|---|" + "--:|" * 5)
        for name, prepare in faults(cluster).items():
            if not any(part in name for part in options.only):
                continue
            wait_for_health(cluster)
            fault, end = prepare(), time.monotonic() + options.seconds
            with load, fault:
                time.sleep(max(0, end - time.monotonic()))
            print(f"| {name} |", " | ".join(f"{value:,}" for value in load.summary().values()), "|", flush=True)
            if load.errors:
                print(load.errors[0], file=sys.stderr)
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
