"""Compares the request and transfer rates of two binaries, in alternating pairs.

    MINIO_SERVER=... scripts/bench pairs OTHER_DSTNODE

Each run has a new cluster of ten processes. Prints DSTNODE's rates over the other's, as Markdown.
"""

import argparse
import json
import os
import secrets
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest.mock import patch

from bench_migration import fill, migrate
from cluster import DSTNODE, Cluster, wait_until
from source_stores import MinIO
from targets import add_target

OBJECTS, OBJECT_BYTES = 24, 8 << 20
SMALL_OBJECTS = 1500


def replicate(cluster):
    """Seconds to deliver a backlog of small objects to a second cluster."""
    with closing(Cluster("pairs-peer", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)) as peer:
        for site in (cluster, peer.start()):
            site.s3().create_bucket(Bucket="replicas")
            site.s3().put_bucket_versioning(Bucket="replicas", VersioningConfiguration={"Status": "Enabled"})
        key = {"access-key": peer.access_key, "secret-key": peer.secret_key}
        add_target(cluster, "peer", "s3", peer.endpoint, secrets=key)
        rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": "arn:dstorage:replication::peer:replicas"}}
        s3 = cluster.s3()
        s3.put_bucket_replication(Bucket="replicas", ReplicationConfiguration={"Role": "", "Rules": [rule]})
        cluster.dstnode("target", "pause", "peer").check_returncode()
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda n: s3.put_object(Bucket="replicas", Key=str(n), Body=bytes(4096)), range(SMALL_OBJECTS)))
        began, last = time.monotonic(), peer.s3()
        cluster.dstnode("target", "resume", "peer").check_returncode()
        pages = last.get_paginator("list_objects_v2").paginate
        wait_until("the last replica", lambda: last.list_objects_v2(Bucket="replicas", Prefix=str(SMALL_OBJECTS - 1))["KeyCount"])
        wait_until("all replicas", lambda: sum(page["KeyCount"] for page in pages(Bucket="replicas")) == SMALL_OBJECTS)
        return time.monotonic() - began


def measure(binary, duration, source):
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
        for bucket in ("small", "large"):
            rates[f"migration, {bucket} objects"] = 1 / migrate(cluster, source, bucket, 32)
            cluster.dstnode("migrate", "cancel", "--yes").check_returncode()
        rates["replication"] = 1 / replicate(cluster)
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
    with closing(MinIO()) as source:
        fill(source.start(), SMALL_OBJECTS, 2)
        for pair in range(options.pairs):
            order = -1 if pair % 2 else 1
            pairs.append([measure(one, options.duration, source) for one in (DSTNODE, options.other)[::order]][::order])
    print("| workload | median ratio | range |\n|---|---|---|")
    for name in pairs[0][0]:
        ratios = [ours[name] / theirs[name] for ours, theirs in pairs]
        print(f"| {name} | {statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")


if __name__ == "__main__":
    main()
