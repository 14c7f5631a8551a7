"""Measures what five IAM groups cost in small-GET throughput, and times revocations. Prints JSON.

    scripts/bench iam

Each round loads one gateway with three keys in random order: two of the account, whose ratio shows the noise, and one of
an IAM user. Each of its groups has a policy with a Deny and two Allows for s3:GetObject. Only the last Allow applies.
"""

import argparse
import json
import random
import statistics
import time

from botocore.exceptions import ClientError

from access_case import policy, statement
from bench_authorization import get_rate, summarize
from cluster import Cluster
from iam_case import aws_client, create_user

GROUPS = [f"team-{number}" for number in range(5)]


def join_groups(iam, user):
    for group in GROUPS:
        document = policy(
            statement("Deny", "s3:GetObject", [f"*/private/{group}/*"]),
            statement("Allow", "s3:GetObject", [f"shared/{group}/*"]),
            statement("Allow", "s3:*", [f"{group}-*"]),
        )
        iam.create_group(GroupName=group)
        arn = iam.create_policy(PolicyName=group, PolicyDocument=document)["Policy"]["Arn"]
        iam.attach_group_policy(GroupName=group, PolicyArn=arn)
        iam.add_user_to_group(GroupName=group, UserName=user)


def revocation(iam, user, reader):
    """From the start of RemoveUserFromGroup until another gateway has denied a request."""
    bucket, membership = f"{GROUPS[-1]}-revoked", {"GroupName": GROUPS[-1], "UserName": user}
    reader.create_bucket(Bucket=bucket)
    times = []
    for _ in range(20):
        reader.list_objects_v2(Bucket=bucket)
        start = time.monotonic()
        iam.remove_user_from_group(**membership)
        try:
            reader.list_objects_v2(Bucket=bucket)
        except ClientError as error:
            assert error.response["Error"]["Code"] == "AccessDenied", error
            times.append(1000 * (time.monotonic() - start))
        else:
            raise AssertionError("a revoked permission was honoured")
        iam.add_user_to_group(**membership)
    return {"medianMs": round(statistics.median(times)), "maxMs": round(max(times))}


def measure(cluster, arguments):
    iam = aws_client("iam", cluster.endpoint, (cluster.access_key, cluster.secret_key))
    keys = {name: json.loads(cluster.dstnode("key", "create", "--json").stdout) for name in ("none", "control")}
    member = create_user(iam, name="member")["Key"]
    join_groups(iam, "member")
    keys["groups"] = {"id": member[0], "secret": member[1]}
    runs = {name: [] for name in keys}
    for _ in range(arguments.rounds):
        for name in random.sample(list(keys), len(keys)):
            runs[name].append(get_rate(cluster, keys[name], f"{GROUPS[-1]}-{name}", arguments.seconds))
    return {**summarize(runs), "revocation": revocation(iam, "member", aws_client("s3", cluster.endpoints[1], member))}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    arguments = parser.parse_args()
    cluster = Cluster("bench-iam", storage=3)
    try:
        cluster.start()
        print(json.dumps(measure(cluster, arguments), indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
