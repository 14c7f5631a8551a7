"""Measures what old versions and delete markers cost a plain GET and a listing.

    scripts/bench versions

get:  a 1 KiB key with --count versions, against one in an unversioned bucket.
list: ListObjectsV2 of a bucket whose ten objects are spread among --count deleted keys, each with
      a version and a delete marker, against the same ten objects in an unversioned bucket.

Each round sends every request once, in random order, presigned and over one connection. Median
latencies are divided by that of the plain case; the ratio of "control", a second unversioned
bucket, shows the noise. Prints JSON.
"""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import random
import statistics
import time
import urllib.parse

from cluster import Cluster
from raw_s3 import RawS3, response

BODY = bytes(1024)
WRITERS = 16
LIVE = 10


def put_all(cluster, bucket, keys):
    raw = RawS3(cluster.endpoint, cluster.access_key, cluster.secret_key)

    def put_some(some):
        with raw.connect() as connection:
            for key in some:
                connection.sendall(raw.head("PUT", f"/{bucket}/{key}", length=len(BODY)) + BODY)
                answer = response(connection)
                assert answer.status == 200, answer.body

    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(put_some, (keys[start:start + 500] for start in range(0, len(keys), 500))))


def fill(cluster, count):
    s3 = cluster.s3()
    deleted = [f"key-{number:09d}" for number in range(count)]
    live = [deleted[count * number // LIVE] + f"-live-{number}" for number in range(LIVE)]
    for case in ("plain", "control", "versioned"):
        for bucket, keys in ((f"get-{case}", ["key"]), (f"list-{case}", live)):
            s3.create_bucket(Bucket=bucket)
            if case == "versioned":
                s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
            put_all(cluster, bucket, keys)
    put_all(cluster, "get-versioned", ["key"] * (count - 1))
    put_all(cluster, "list-versioned", deleted)
    for start in range(0, count, 1000):
        batch = [{"Key": key} for key in deleted[start:start + 1000]]
        result = s3.delete_objects(Bucket="list-versioned", Delete={"Objects": batch})
        assert sum(entry["DeleteMarker"] for entry in result["Deleted"]) == len(batch), result


def measure(cluster, rounds):
    s3 = cluster.s3(signature_version="s3v4")
    targets = {}
    for case in ("plain", "control", "versioned"):
        for name, method, more in (("get", "get_object", {"Key": "key"}), ("list", "list_objects_v2", {})):
            url = s3.generate_presigned_url(method, {"Bucket": f"{name}-{case}", **more})
            targets[name, case] = url.removeprefix(cluster.endpoint)
    times = {request: [] for request in targets}
    address = urllib.parse.urlsplit(cluster.endpoint).netloc
    with contextlib.closing(http.client.HTTPConnection(address, timeout=60)) as connection:
        for _ in range(rounds):
            for request in random.sample(list(targets), len(targets)):
                start = time.perf_counter()
                connection.request("GET", targets[request])
                body = connection.getresponse().read()
                times[request].append(time.perf_counter() - start)
                assert body == BODY if request[0] == "get" else body.count(b"<Key>") == LIVE, body
    report = {"get": {}, "list": {}}
    for (name, case), seconds in times.items():
        median = statistics.median(seconds)
        report[name][case] = {
            "medianMicroseconds": round(median * 1e6),
            "ratio": round(median / statistics.median(times[name, "plain"]), 3),
        }
    return report


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=100_000, help="versions, and delete markers")
    parser.add_argument("--rounds", type=int, default=2000)
    arguments = parser.parse_args()
    cluster = Cluster("bench-versions", coordinators=1, storage=3, gateways=1)
    try:
        cluster.start()
        fill(cluster, arguments.count)
        print(json.dumps({"count": arguments.count, **measure(cluster, arguments.rounds)}, indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
