"""Throughput of one large GET and one large PUT with delay between nodes. Needs root.

    scripts/bench latency [DELAY_MS ...]

The delay is one way, and the client has none. Coordinators and storage nodes are in three zones;
the gateway runs beside no storage node, so every chunk crosses a delayed link. A Python process
forwards all packets: compare the rows with each other, not with loopback.
"""

import argparse
import sys

from bench_regions import median_ms
from cluster import wait_until
from content import MIB, content
from regions import Regions

SIZE = 64 * MIB
RUNS = 3


def main(delays):
    cluster = Regions(0, gateway_apart=True)
    try:
        cluster.start(seconds=120)
        wait_until("healthy", lambda: cluster.status_code() == 0, 120, 0.3)
        s3 = cluster.s3(attempts=1)
        s3.create_bucket(Bucket="bench")
        target, body = {"Bucket": "bench", "Key": "large"}, content("bench", SIZE)
        s3.put_object(**target, Body=body)
        if s3.get_object(**target)["Body"].read() != body:
            sys.exit("GET returned other bytes than PUT stored")
        for delay in delays:
            cluster.set_round_trip(2 * delay)
            get = median_ms(RUNS, lambda: s3.get_object(**target)["Body"].read())
            put = median_ms(RUNS, lambda: s3.put_object(**target, Body=body))
            get, put = (SIZE / MIB * 1000 / milliseconds for milliseconds in (get, put))
            print(f"{delay:3} ms  GET {get:5.0f} MiB/s  PUT {put:5.0f} MiB/s", flush=True)
    finally:
        cluster.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("delay_ms", nargs="*", type=int, default=[0, 1])
    main(parser.parse_args().delay_ms)
