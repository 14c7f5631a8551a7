"""Measures the jobs that visit every object: fsck, backups, restore, pruning, a replication scan, conversion.

    scripts/bench jobs --objects 100000 1000000

A bulk loader fills one bucket with objects of one chunk, in three copies. The chunks have 1,000 bytes, so the
figures show the cost per object, not per byte. Before the second backup, one object in 100 is replaced. Conversion has a
cluster of its own, where one object in 20 has a chunk of 128 KiB. A million objects need 30 GB of disk. Every
measurement starts with cold caches. All nodes and the target share this machine. Prints JSON. Needs Linux.
"""

import argparse
import contextlib
import json
import random
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from bench_backup import MIB, measured
from cluster import DSTNODE, Cluster
from large_bucket import LargeBucket, drop_caches
from slow_nodes import wait_for_health
from targets import add_target, run

BUCKET = "jobs"
JOBS = ("fsck", "backup", "scan", "conversion")


@contextlib.contextmanager
def started(**options):
    cluster = Cluster("bench-jobs", **{"storage": 3, "gateways": 1, "capacity": "auto", **options})
    try:
        wait_for_health(cluster.start())
        yield cluster
    finally:
        cluster.close(keep=sys.exc_info()[0] is not None)


def job(cluster, *words):
    drop_caches(cluster.directory)
    environment = {**cluster.client_environment(), "ENCRYPTION_KEY": cluster.node("g1").environment["ENCRYPTION_KEY"]}
    return {name: round(value, 1) for name, value in measured([DSTNODE, *words], environment, cluster.nodes).items()}


def backups(bucket):
    cluster, s3 = bucket.cluster, bucket.cluster.s3()
    target = cluster.directory / "backups"

    def target_mebibytes():
        return round(sum(path.stat().st_size for path in target.rglob("*") if path.is_file()) / MIB)

    create = ("backup", "create", "--with-data", "--to", target)
    yield "completeBackup", {**job(cluster, *create), "targetMiB": (first := target_mebibytes())}
    with ThreadPoolExecutor(8) as pool:
        keys = map(bucket.key, random.sample(range(bucket.count), bucket.count // 100))
        list(pool.map(lambda key: s3.put_object(Bucket=BUCKET, Key=key, Body=bytes(10_000)), keys))
    yield "secondBackup", {**job(cluster, *create), "targetMiB": target_mebibytes() - first}
    yield "restore", job(cluster, "backup", "restore", target, "--bucket", BUCKET, "--as", "restored")
    for manifest in target.glob("*/manifest"):
        subprocess.run(["rm", "-r", manifest.parent], check=True)
    yield "prune", job(cluster, "backup", "prune", target)


def replication_scan(cluster):
    """The rule selects no object, so nothing is sent."""
    with started(coordinators=1, storage=1, REPLICATION_FACTOR=1) as other:
        other.s3().create_bucket(Bucket="copy")
        for one, name in ((cluster, BUCKET), (other, "copy")):
            one.s3().put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        secrets = {"access-key": other.access_key, "secret-key": other.secret_key}
        add_target(cluster, "other", "s3", other.endpoint, secrets=secrets)
        run(cluster, "target", "pause", "other")
        rule = {
            "Status": "Enabled", "Priority": 1, "Filter": {"Tag": {"Key": "absent", "Value": "absent"}},
            "Destination": {"Bucket": "arn:dstorage:replication::other:copy"},
            "DeleteMarkerReplication": {"Status": "Disabled"}, "ExistingObjectReplication": {"Status": "Enabled"},
        }
        cluster.s3().put_bucket_replication(Bucket=BUCKET, ReplicationConfiguration={"Role": "", "Rules": [rule]})
        drop_caches(cluster.directory)
        run(cluster, "target", "resume", "other")
        return job(cluster, "replication", "wait", BUCKET, "--timeout", "24h")


def measure(count, jobs):
    if set(jobs) - {"conversion"}:
        with started() as cluster:
            bucket = LargeBucket(cluster, BUCKET, count).fill()
            if "fsck" in jobs:
                yield "fsck", job(cluster, "fsck")
            if "backup" in jobs:
                yield from backups(bucket)
            if "scan" in jobs:
                yield "replicationScan", replication_scan(cluster)
    if "conversion" in jobs:
        with started(REPLICATION_FACTOR=2) as cluster:
            LargeBucket(cluster, BUCKET, count, period=20, chunk_bytes=128 << 10).fill()
            run(cluster, "erasure", "rate", "unlimited")
            run(cluster, "erasure", "set", "2+1")
            yield "conversion", job(cluster, "erasure", "--wait")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, nargs="+", default=[100_000])
    parser.add_argument("--only", nargs="+", choices=JOBS, default=JOBS)
    arguments = parser.parse_args()
    report = {}
    for count in arguments.objects:
        for name, value in measure(count, arguments.only):
            report.setdefault(count, {})[name] = value
            print(count, name, value, file=sys.stderr)
    print(json.dumps(report, indent=2))


if __name__ == "__main__":
    main()
