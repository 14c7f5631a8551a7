"""What a noisy account gets under its limits, and what a quiet one gets beside it.

    scripts/bench account-limits [SECONDS]

The noisy account downloads on 96 connections, which pause for 0.1 s after SlowDown. The quiet one
downloads 1 MiB at a time through the first gateway.
"""

import argparse
import json
import statistics
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from http.client import HTTPConnection
from urllib.parse import urlsplit

from cluster import Cluster, s3_client
from content import MIB

CONNECTIONS = 96
WARM_UP_SECONDS = 3
SIZES = {"1KiB": 1024, "1MiB": MIB, "8MiB": 8 * MIB}
# The noisy account's object, gateways, request rate and bandwidth.
RUNS = [
    ("1KiB", 0, "none", "none"),
    ("1KiB", 1, "none", "none"),
    ("1KiB", 1, "100", "none"),
    ("1KiB", 3, "100", "none"),
    ("8MiB", 1, "none", "none"),
    ("8MiB", 1, "none", "20MiB"),
    ("8MiB", 3, "none", "20MiB"),
]


def download(url: str, start: float, end: float) -> tuple[list[float], int, int]:
    """Returns the latencies, bytes and refusals between the two times."""
    parts = urlsplit(url)
    connection = HTTPConnection(parts.netloc, timeout=120)
    latencies, size, refusals = [], 0, 0
    while (began := time.monotonic()) < end:
        connection.request("GET", f"{parts.path}?{parts.query}")
        response = connection.getresponse()
        assert response.status in (200, 503), response.read()
        if response.status == 503:
            response.read()
            refusals += time.monotonic() >= start
            time.sleep(0.1)
            continue
        while (piece := response.read(64 << 10)) and time.monotonic() < end:
            size += len(piece) if time.monotonic() >= start else 0
        if start <= time.monotonic() < end:
            latencies.append(time.monotonic() - began)
    connection.close()
    return latencies, size, refusals


def make_noise(urls: list[str], start: float, end: float) -> str:
    with ThreadPoolExecutor(CONNECTIONS) as pool:
        results = list(pool.map(lambda url: download(url, start, end), (urls * CONNECTIONS)[:CONNECTIONS]))
    requests, size = sum(len(result[0]) for result in results), sum(result[1] for result in results)
    return f"{requests / (end - start):.0f} requests/s, {size / MIB / (end - start):.1f} MiB/s"


def create_account(cluster: Cluster, name: str) -> dict[str, list[str]]:
    """Returns each object's presigned URL at each gateway."""
    cluster.dstnode("account", "create", name).check_returncode()
    key = json.loads(cluster.dstnode("key", "create", "--account", name, "--json").stdout)
    clients = [s3_client(url, key["id"], key["secret"], signature_version="s3v4") for url in cluster.endpoints]
    clients[0].create_bucket(Bucket=name)
    for label, size in SIZES.items():
        clients[0].put_object(Bucket=name, Key=label, Body=bytes(size))
    return {
        label: [client.generate_presigned_url("get_object", {"Bucket": name, "Key": label}) for client in clients]
        for label in SIZES
    }


def main(seconds: float) -> None:
    cluster = Cluster("bench-account-limits", coordinators=1, storage=3, gateways=3)
    try:
        cluster.start()
        noisy, quiet = create_account(cluster, "noisy"), create_account(cluster, "quiet")
        for label, gateways, rate, bandwidth in RUNS:
            cluster.dstnode("account", "limit", "noisy", "--requests", rate, "--bandwidth", bandwidth).check_returncode()
            start = time.monotonic() + WARM_UP_SECONDS
            with ProcessPoolExecutor(1) as pool:
                noise = pool.submit(make_noise, noisy[label][:gateways], start, start + seconds)
                latencies, _, refusals = download(quiet["1MiB"][0], start, start + seconds)
            median = f"{statistics.median(latencies) * 1000:.1f} ms" if latencies else "none"
            print(
                f"{label} on {gateways} gateways, requests {rate}, bandwidth {bandwidth}: "
                f"noisy {noise.result()}; quiet median {median}, {refusals} refused",
                flush=True,
            )
    finally:
        cluster.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seconds", nargs="?", type=float, default=10)
    main(parser.parse_args().seconds)
