"""Compares the request and transfer rates of two binaries, in alternating pairs.

    scripts/bench pairs OTHER_DSTNODE

Each run has a new cluster of ten processes. Prints DSTNODE's rates over the other's, as Markdown.
"""

import argparse
import json
import os
import secrets
import statistics
import subprocess
import time
from contextlib import closing
from unittest.mock import patch

from cluster import DSTNODE, Cluster

OBJECTS, OBJECT_BYTES = 24, 8 << 20


def measure(binary, duration):
    key, rates = secrets.token_hex(32), {}
    with patch("cluster.DSTNODE", binary), closing(Cluster("pairs", ENCRYPTION_KEY=key)) as cluster:
        cluster.start()

        def seconds(*command):
            began = time.monotonic()
            environment = cluster.client_environment() | {"ENCRYPTION_KEY": key}
            done = subprocess.run(command, env=environment, capture_output=True, timeout=600, check=False)
            assert done.returncode == 0, done.stderr
            return time.monotonic() - began

        s3, body = cluster.s3(), os.urandom(OBJECT_BYTES)
        s3.create_bucket(Bucket="saved")
        for number in range(OBJECTS):
            s3.put_object(Bucket="saved", Key=str(number), Body=body)
        backup, results = cluster.directory / "backup", cluster.directory / "results.json"
        backup.mkdir()
        rates["backup with data"] = 1 / seconds(binary, "backup", "create", "--to", backup, "--with-data")
        rates["restore"] = 1 / seconds(binary, "backup", "restore", backup, "--bucket", "saved", "--as", "new")
        # The same client for both.
        seconds(
            DSTNODE, "bench", "--sizes", "1KiB,16KiB,4MiB", "--operations", "put,get",
            "--duration", duration, "--warm-up", "300ms", "--json", results,
        )
        for one in json.loads(results.read_text()):
            assert not one["failures"], one
            rates[f"{one['operation'].upper()} {one['objectBytes'] >> 10} KiB"] = one["operationsPerSecond"]
    return rates


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", type=os.path.abspath)
    parser.add_argument("--pairs", type=int, default=6)
    parser.add_argument("--duration", default="2s", help="of each workload")
    options = parser.parse_args()
    pairs = []
    for pair in range(options.pairs):
        order = -1 if pair % 2 else 1
        pairs.append([measure(one, options.duration) for one in (DSTNODE, options.other)[::order]][::order])
    print("| workload | median ratio | range |\n|---|---|---|")
    for name in pairs[0][0]:
        ratios = [ours[name] / theirs[name] for ours, theirs in pairs]
        print(f"| {name} | {statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")


if __name__ == "__main__":
    main()
