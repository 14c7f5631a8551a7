"""Measures how many objects a lifecycle rule expires in a second.

    scripts/bench lifecycle --objects 200000

Three coordinators and three storage nodes share this machine. The time runs from the request that
stores the rule until the bucket is empty. Prints JSON.
"""

import argparse
import datetime
import json
import time

from bench_backup import fill
from cluster import Cluster, wait_until


def measure(cluster, arguments):
    fill(cluster, arguments.objects, arguments.size)
    s3 = cluster.s3()
    bucket = "fill-0"
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    count = sum(page["KeyCount"] for page in pages)
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": datetime.datetime(2020, 1, 1)}}
    start = time.monotonic()
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    wait_until("an empty bucket", lambda: not s3.list_objects_v2(Bucket=bucket, MaxKeys=1)["KeyCount"], 3600)
    seconds = time.monotonic() - start
    return {"objects": count, "seconds": round(seconds, 2), "objects_per_second": round(count / seconds)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=100_000)
    parser.add_argument("--size", default="100B", help="of each object")
    parser.add_argument("--rate", default="", help="LIFECYCLE_RATE, if not the default")
    arguments = parser.parse_args()
    settings = {"LIFECYCLE_RATE": arguments.rate} if arguments.rate else {}
    cluster = Cluster("bench-lifecycle", storage=3, gateways=1, **settings)
    try:
        print(json.dumps(measure(cluster.start(), arguments), indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
