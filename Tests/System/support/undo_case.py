"""What the tests of `dstnode undo` share."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from targets import run


def instant():
    """A time that lies between the requests before and after this call."""
    time.sleep(0.005)
    now = datetime.now(UTC).isoformat()
    time.sleep(0.005)
    return now


def undo(cluster, *arguments, code=0):
    """Runs a subcommand, and returns its JSON, or its error if it prints none."""
    flags = ["--yes"] if arguments[0] in ("restore", "rewind", "purge") else []
    done = run(cluster, "undo", *arguments, *flags, "--json", code=code)
    return json.loads(done.stdout) if done.stdout else done.stderr


def keys(s3, bucket):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


def state(s3, bucket, **options):
    """All that a client sees of each current object, except its version id."""

    def read(key):
        found = s3.get_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED", **options)
        tags = s3.get_object_tagging(Bucket=bucket, Key=key)["TagSet"] if found.get("TagCount") else []
        seen = {name: value for name, value in found.items() if name not in ("ResponseMetadata", "VersionId")}
        return key, seen | {"Body": found["Body"].read(), "Tags": tags}

    with ThreadPoolExecutor(8) as pool:
        return dict(pool.map(read, keys(s3, bucket)))


def delete_bucket(s3, bucket):
    """As `mc rb --force` does: the newest version of each key first."""
    while True:
        page = s3.list_object_versions(Bucket=bucket)
        versions = page.get("DeleteMarkers", []) + page.get("Versions", [])
        if not versions:
            break
        objects = [{"Key": version["Key"], "VersionId": version["VersionId"]} for version in versions]
        assert "Errors" not in s3.delete_objects(Bucket=bucket, Delete={"Objects": objects})
    s3.delete_bucket(Bucket=bucket)
