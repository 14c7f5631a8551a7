"""Counts a node's instructions and allocations for each small request.

    scripts/bench instructions

The node runs under valgrind's callgrind, so the counts hardly depend on the machine's load.
Requests are presigned, and come one at a time. Of several batches, the one with the least
background work counts. Prints Markdown.
"""

import argparse
import http.client
import re
import subprocess
from contextlib import closing
from pathlib import Path

from cluster import Cluster

BATCHES, REQUESTS = 5, 20
CHECKSUM_CALL = r"^cfn=(?:dst_trailer_write|dst_page_is_valid)\ncalls=.*\n\S+ (\d+)"
WORKLOADS = [("PUT", 1), ("PUT", 16), ("GET", 1), ("GET", 16), ("HEAD", 16)]


def send(connection, request, count):
    for _ in range(count):
        connection.request(*request)
        response = connection.getresponse()
        content = response.read()
        assert response.status == 200, content


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keep", type=Path, help="a directory for the profiles")
    parser.add_argument("--role", choices=["gateway", "coordinator"], default="gateway")
    options = parser.parse_args()
    cluster = Cluster("bench-instructions", coordinators=1, storage=3, gateways=1)
    gateway, node, output = cluster.node("g1"), cluster.of(options.role)[0], cluster.directory / "callgrind"
    node.command[:0] = [
        "valgrind", "--tool=callgrind", "--fair-sched=yes", "--compress-strings=no", f"--callgrind-out-file={output}"
    ]

    def control(action):
        subprocess.run(["vgdb", f"--pid={node.pid}", action], check=True, capture_output=True)

    def batch(method, kibibytes):
        url = cluster.s3(signature_version="s3v4").generate_presigned_url(
            f"{method.lower()}_object", {"Bucket": "counted", "Key": f"folder/object-{kibibytes}"}
        )
        request = method, url.removeprefix(cluster.endpoint), bytes(kibibytes << 10) if method == "PUT" else None
        with closing(http.client.HTTPConnection(gateway.address, timeout=60)) as connection:
            send(connection, request, 2)
            control("zero")
            send(connection, request, REQUESTS)
            control("dump")
        [file] = cluster.directory.glob("callgrind.*")
        profile = file.read_text()
        file.unlink()
        return int(re.search(r"^totals: (\d+)", profile, re.MULTILINE)[1]), profile

    try:
        cluster.start(seconds=300).s3().create_bucket(Bucket="counted")
        print("| request | instructions | allocations | page checksums |\n|---|--:|--:|--:|")
        for method, kibibytes in WORKLOADS:
            instructions, profile = min(batch(method, kibibytes) for _ in range(BATCHES))
            allocations = sum(map(int, re.findall(r"^cfn=[mc]alloc(?:'\d+)?\ncalls=(\d+)", profile, re.MULTILINE)))
            checksums = sum(map(int, re.findall(CHECKSUM_CALL, profile, re.MULTILINE)))
            print(
                f"| {method} {kibibytes} KiB | {round(instructions // REQUESTS, -3):,} | {allocations // REQUESTS} "
                f"| {checksums / instructions:.1%} |"
            )
            if options.keep:
                (options.keep / f"{method}-{kibibytes}.callgrind").write_text(profile)
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
