"""Counts a node's instructions and allocations for each small request.

    scripts/bench instructions

The node runs under valgrind's callgrind. Prints Markdown.
"""

import argparse
import re
from contextlib import closing
from pathlib import Path

from instruction_counts import REQUESTS, CountedCluster

CHECKSUM_CALL = r"^cfn=(?:dst_trailer_write|dst_page_is_valid)\ncalls=.*\n\S+ (\d+)"
WORKLOADS = [("PUT", 1), ("PUT", 16), ("GET", 1), ("GET", 16), ("HEAD", 16)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keep", type=Path, help="a directory for the profiles")
    parser.add_argument("--role", choices=["gateway", "coordinator"], default="gateway")
    options = parser.parse_args()
    with closing(CountedCluster(options.role)) as cluster:
        cluster.prepare()
        print("| request | instructions | allocations | page checksums |\n|---|--:|--:|--:|")
        for method, kibibytes in WORKLOADS:
            count = cluster.count(method, kibibytes)
            checksums = sum(map(int, re.findall(CHECKSUM_CALL, count.profile, re.MULTILINE))) / REQUESTS
            print(
                f"| {method} {kibibytes} KiB | {round(count.instructions, -3):,} | {count.allocations} "
                f"| {checksums / count.instructions:.1%} |"
            )
            if options.keep:
                (options.keep / f"{method}-{kibibytes}.callgrind").write_text(count.profile)


if __name__ == "__main__":
    main()
