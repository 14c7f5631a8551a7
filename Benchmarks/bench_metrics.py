"""Measures a scrape of /metrics on each role.

    scripts/bench metrics

Times are the client's, over one connection on loopback, as Prometheus keeps one. The coordinator
is the system leader, which exports the most. Prints JSON.
"""

import argparse
import http.client
import json
import statistics
import time
from contextlib import closing, suppress

from botocore.exceptions import ClientError

from cluster import Cluster, wait_until
from exposition import Scrape


def use_operations(s3):
    """Each operation adds a histogram to the gateway's response."""
    bucket, key = {"Bucket": "bench"}, {"Bucket": "bench", "Key": "key"}
    s3.create_bucket(**bucket)
    s3.put_object(**key, Body=b"x" * 100_000)
    s3.copy_object(**bucket, Key="copy", CopySource=key)
    upload = {**key, "UploadId": s3.create_multipart_upload(**key)["UploadId"]}
    s3.upload_part(**upload, PartNumber=1, Body=b"x")
    s3.list_parts(**upload)
    s3.abort_multipart_upload(**upload)
    s3.list_buckets()
    s3.delete_objects(**bucket, Delete={"Objects": [{"Key": "copy"}]})
    for call in (s3.get_object, s3.head_object, s3.get_object_tagging, s3.delete_object) * 2:
        with suppress(ClientError):  # In the second round the object is gone.
            call(**key)
    for call in (
        s3.head_bucket, s3.list_objects, s3.list_objects_v2, s3.list_object_versions,
        s3.list_multipart_uploads, s3.get_bucket_location, s3.get_bucket_versioning,
    ):
        call(**bucket)


def measure(node, count):
    times = []
    with closing(http.client.HTTPConnection(node.address, timeout=30)) as connection:
        for _ in range(count):
            start = time.perf_counter()
            connection.request("GET", "/metrics")
            response = connection.getresponse()
            body = response.read()
            times.append((time.perf_counter() - start) * 1000)
            assert response.status == 200, response.status
    return {
        "series": len(Scrape(node).samples),
        "bytes": len(body),
        "median_ms": round(statistics.median(times), 2),
        "p99_ms": round(statistics.quantiles(times, n=100)[98], 2),
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scrapes", type=int, default=1000, help="of each role")
    parser.add_argument("--ranges", type=int, help="METADATA_RANGES")
    arguments = parser.parse_args()
    settings = {"METADATA_RANGES": arguments.ranges} if arguments.ranges else {}
    cluster = Cluster("bench-metrics", storage=3, gateways=1, **settings)
    try:
        use_operations(cluster.start(180).s3())
        nodes = [cluster.leader(), cluster.node("s1"), cluster.node("g1")]
        wait_until("the status", lambda: Scrape(nodes[-1]).value("dst_cluster_problems") == 0)
        print(json.dumps({node.role: measure(node, arguments.scrapes) for node in nodes}, indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
