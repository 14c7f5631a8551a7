"""Measures `dstnode fsck` on objects of one chunk each.

    scripts/bench fsck --chunks 1000000

All nodes share this machine. A million chunks need about 40 GB of disk. Prints JSON.
"""

import argparse
import json

from bench_backup import RUNS, fill, measured, summary
from cluster import DSTNODE, Cluster, wait_until


def measure(cluster, arguments):
    fill(cluster, arguments.chunks, arguments.size)
    wait_until("a healthy cluster", lambda: cluster.status_code() == 0, 600, 1)
    environment = cluster.client_environment()
    runs = [measured([DSTNODE, "fsck"], environment, cluster.nodes) for _ in range(RUNS)]
    result = {"chunks": cluster.status()["census"]["chunks"], "fsck": summary(runs)}
    if arguments.deep:
        deep = measured([DSTNODE, "fsck", "--deep"], environment, cluster.nodes)
        result["deep"] = summary([deep])
    return result


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--chunks", type=int, default=20_000)
    parser.add_argument("--size", default="8200B", help="of each object; above the inline limit")
    parser.add_argument("--deep", action="store_true", help="also measure fsck --deep")
    arguments = parser.parse_args()
    cluster = Cluster("bench-fsck", storage=3, gateways=1, capacity=f"{2048 + arguments.chunks // 64}MiB")
    try:
        print(json.dumps(measure(cluster.start(), arguments), indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
