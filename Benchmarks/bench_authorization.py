"""Measures what a bucket policy of 20 statements costs in small-GET throughput.

    scripts/bench authorization

Each round loads three buckets through one gateway in random order: two without a policy, read by
their owner, and one that only the last of its 20 statements opens to the reader. Every statement
names s3:GetObject and the reader, so none is skipped early. Rates are divided by that of the first
bucket; the ratio of the second, "control", shows the noise. Then it times revocations. Prints JSON.
"""

import argparse
import json
import random
import statistics
import subprocess
import time

from botocore.exceptions import ClientError

from access_case import policy, statement
from cluster import DSTNODE, Cluster, s3_client


def twenty_statements(bucket):
    objects, get = [f"{bucket}/*"], "s3:GetObject"
    conditions = [
        {"IpAddress": {"aws:SourceIp": ["192.0.2.0/24", "198.51.100.0/24"]}},
        {"StringLike": {"aws:Referer": "https://*.example.com/*"}},
        {"StringEquals": {"s3:signatureversion": "AWS"}},
        {"DateLessThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"}},
    ]
    return policy(
        *(statement("Allow", get, [f"{bucket}/team-{n}/*"], "reader") for n in range(10)),
        *(statement("Deny", get, [f"{bucket}/*.secret{n}"], "*") for n in range(5)),
        *(statement("Deny", get, objects, "*", Condition=one) for one in conditions),
        statement("Allow", "s3:*", [bucket, *objects], "reader"),
    )


def get_rate(cluster, key, bucket, seconds):
    output = cluster.directory / "bench.json"
    credentials = {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"]}
    subprocess.run(
        [
            DSTNODE, "bench", "--bucket", bucket, "--operations", "get", "--sizes", "1KiB",
            "--duration", f"{seconds}s", "--pids", str(cluster.of("gateway")[0].pid),
            "--json", str(output),
        ],
        env={**cluster.client_environment(), **credentials}, stdout=subprocess.DEVNULL, check=True,
        timeout=600,
    )
    (result,) = json.loads(output.read_text())
    assert not result["failures"], result["failures"]
    return result["operationsPerSecond"], result["serverCPUMillisecondsPerOperation"]


def throughput(cluster, key, arguments):
    runs = {"none": [], "control": [], "policy": []}
    for _ in range(arguments.rounds):
        for bucket in random.sample(list(runs), len(runs)):
            runs[bucket].append(get_rate(cluster, key, bucket, arguments.seconds))
    return summarize(runs)


def summarize(runs):
    report = {}
    for name, results in runs.items():
        ratios = [rate / base for (rate, _), (base, _) in zip(results, runs["none"])]
        report[name] = {
            "getsPerSecond": round(statistics.median(rate for rate, _ in results)),
            "ratio": round(statistics.median(ratios), 3),
            "ratioRange": [round(min(ratios), 3), round(max(ratios), 3)],
            "gatewayCPUMicrosecondsPerGet": round(
                1000 * statistics.median(cpu for _, cpu in results), 1
            ),
        }
    return report


def revocation(cluster, key):
    """From the start of DeleteBucketPolicy until another gateway has denied a request."""
    root, reader = cluster.s3(), s3_client(cluster.endpoints[1], key["id"], key["secret"])
    times = []
    for _ in range(20):
        root.put_bucket_policy(Bucket="policy", Policy=twenty_statements("policy"))
        reader.list_objects_v2(Bucket="policy")
        start = time.monotonic()
        root.delete_bucket_policy(Bucket="policy")
        try:
            reader.list_objects_v2(Bucket="policy")
        except ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDenied", error
            times.append(1000 * (time.monotonic() - start))
        else:
            raise AssertionError("a revoked permission was honoured")
    return {"medianMs": round(statistics.median(times)), "maxMs": round(max(times))}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    arguments = parser.parse_args()
    cluster = Cluster("bench-authorization", storage=3)
    try:
        cluster.start()
        cluster.dstnode("account", "create", "reader").check_returncode()
        key = json.loads(cluster.dstnode("key", "create", "--account", "reader", "--json").stdout)
        cluster.s3().create_bucket(Bucket="policy")
        cluster.s3().put_bucket_policy(Bucket="policy", Policy=twenty_statements("policy"))
        report = throughput(cluster, key, arguments)
        print(json.dumps({**report, "revocation": revocation(cluster, key)}, indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
