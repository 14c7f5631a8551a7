"""Latency and throughput of one client in a cluster across three regions. Needs root.

    scripts/bench regions [ROUND_TRIP_MS ...]

A gateway is near if the leader of the bucket's range is in its region, and far otherwise.
"""

import argparse
import statistics
import time

from cluster import wait_until
from content import KIB, MIB, content
from exposition import Scrape
from regions import Regions

SIZES = {"1 KiB": (KIB, 9), "100 KiB": (100 * KIB, 9), "16 MiB": (16 * MIB, 3)}


def median_ms(count, call):
    times = []
    for _ in range(count):
        began = time.monotonic()
        call()
        times.append(time.monotonic() - began)
    return statistics.median(times) * 1000


def measure(s3, size, count):
    target, body = {"Bucket": "bench", "Key": str(size)}, content("bench", size)
    return (
        median_ms(count, lambda: s3.put_object(**target, Body=body)),
        median_ms(count, lambda: s3.get_object(**target)["Body"].read()),
    )


def elections(cluster):
    return sum(Scrape(c).value("dst_raft_elections_total") for c in cluster.of("coordinator"))


def run(round_trip_ms):
    cluster = Regions(round_trip_ms)
    try:
        cluster.start(seconds=120)
        wait_until("healthy", lambda: cluster.status_code() == 0, 120, 0.3)
        cluster.s3().create_bucket(Bucket="bench")
        clients = [cluster.s3(number, attempts=1) for number in range(3)]
        before = elections(cluster)
        for label, (size, count) in SIZES.items():
            clients.sort(key=lambda s3: measure(s3, KIB, 3)[1])
            for place, s3 in (("near", clients[0]), ("far", clients[-1])):
                put, get = measure(s3, size, count)
                print(f"{round_trip_ms:3} ms  {label:8} {place:4}  PUT {put:6.0f} ms  GET {get:6.0f} ms")
        print(f"{round_trip_ms:3} ms  elections meanwhile: {elections(cluster) - before:.0f}", flush=True)
    finally:
        cluster.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("round_trip_ms", nargs="*", type=int, default=[0, 80, 150])
    for milliseconds in parser.parse_args().round_trip_ms:
        run(milliseconds)
