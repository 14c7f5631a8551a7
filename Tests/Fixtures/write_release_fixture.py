#!/usr/bin/env python3
"""Writes a small stopped cluster with a released binary: write_release_fixture.py DSTNODE

Creates release-VERSION.tar.xz (the data directories and a backup), release-VERSION.json (the
cluster's throw-away secrets and what it holds) and release-VERSION-metrics.txt beside this script.
Needs release 0.2.0 or later, boto3, GNU tar and xz.
Tests/Integration/test_release_fixture.py opens every fixture with the current binary.

Run it once per release, and never replace the fixture of an earlier one.

Stored data is encrypted and does not compress, and every part but the last has at least 5 MiB.
So the completed multipart object has one part, and the open upload holds only its last part: the
test adds the first.
"""

import json
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "Integration"))

import features_v3
from chunk_counts import wait_for_chunks
from cluster import Cluster, wait_until
from content import KIB, content
from exposition import Scrape
from key_rotation import rotate_encryption_key

ARCHIVE_BYTES_MAX = 1_900_000
SECRETS = ("CLUSTER_SECRET", "ENCRYPTION_KEY", "ROOT_ACCESS_KEY", "ROOT_SECRET_KEY")
BUCKET, OTHER_BUCKET, DELETED_BUCKET = "fixture", "fixture-other", "fixture-deleted"
ATTRIBUTES: dict[str, Any] = {
    "ContentType": "text/x-fixture",
    "CacheControl": "max-age=60",
    "ContentDisposition": 'attachment; filename="a b.txt"',
    "Metadata": {"owner": "release", "note": "two words"},
}
# The longest that a token may live.
TOKEN_LIFETIME = "3660d"

Record = dict[str, Any]


class Writer:
    """Fills a cluster and keeps the manifest of what it holds."""

    def __init__(self, binary: str, cluster: Any) -> None:
        self.binary, self.cluster = binary, cluster
        self.s3 = cluster.s3()
        self.objects: list[Record] = []
        self.deleted: list[str] = []
        for node in cluster.nodes:
            node.command = [binary, "start"]

    def dstnode(self, *arguments: str) -> str:
        return subprocess.check_output(
            [self.binary, *arguments], env=self.cluster.client_environment(), text=True, timeout=60
        )

    def start(self) -> None:
        """Storage node s3 joins with a token, so that it has a certificate on disk."""
        joiner = self.cluster.node("s3")
        others = [node.start() for node in self.cluster.nodes if node is not joiner]
        self.cluster.wait_ready([node for node in others if node.role != "gateway"])
        command = ["token", "create", "--role", "storage", "--label", "used"]
        token = wait_until("a join token", lambda: self.dstnode(*command), pause=1)
        joiner.environment.update(JOIN_TOKEN=token.strip(), CLUSTER_SECRET="")
        self.cluster.start()
        wait_until("three copies", self.is_settled, 180, 1)

    def is_settled(self) -> bool:
        partitions = json.loads(self.dstnode("status", "--json"))["partitions"]
        return not partitions["moving"] and not partitions["underReplicated"]

    def stop(self) -> None:
        for node in reversed(self.cluster.nodes):
            if node.terminate() != 0:
                sys.exit(f"{node.name} did not stop cleanly: {node.tail()}")

    def record(self, bucket: str, key: str, size: int) -> None:
        head = self.s3.head_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED")
        head["LastModified"] = head["LastModified"].isoformat()
        kept = ("ETag", "LastModified", "Checksum", *ATTRIBUTES)
        headers = {name: value for name, value in head.items() if name.startswith(kept)}
        self.objects.append({"bucket": bucket, "key": key, "size": size, "headers": headers})

    def put(self, key: str, size: int, bucket: str = BUCKET, **options: Any) -> None:
        self.s3.put_object(Bucket=bucket, Key=key, Body=content(key, size), **options)
        self.record(bucket, key, size)

    def put_and_delete(self, key: str, size: int) -> None:
        self.s3.put_object(Bucket=BUCKET, Key=key, Body=content(key, size))
        self.s3.delete_object(Bucket=BUCKET, Key=key)
        self.deleted.append(key)

    def upload(self, key: str, number: int, size: int) -> Record:
        """Starts a multipart upload and adds one part."""
        target = {"Bucket": BUCKET, "Key": key, "ChecksumAlgorithm": "CRC32"}
        upload = self.s3.create_multipart_upload(**target, **ATTRIBUTES)["UploadId"]
        part = self.s3.upload_part(
            **target, UploadId=upload, PartNumber=number, Body=content(key, size)
        )
        entry = {"PartNumber": number, "ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"]}
        return {"key": key, "id": upload, "size": size, "part": entry, "headers": ATTRIBUTES}

    def write_objects(self) -> int:
        """Returns the number of chunks written."""
        self.put("empty", 0)
        self.put("inline/small", 100, ChecksumAlgorithm="SHA1", **ATTRIBUTES)
        self.put("inline/large", 8000)
        self.put("names/grüße + 東京", 10)
        self.put("chunked/small", 8 * KIB + 1)
        self.put("chunked/three-blocks", 140 * KIB, ChecksumAlgorithm="SHA256", **ATTRIBUTES)
        self.put("elsewhere", 10 * KIB, bucket=OTHER_BUCKET)
        upload = self.upload("multipart", 1, 70 * KIB)
        self.s3.complete_multipart_upload(
            Bucket=BUCKET,
            Key=upload["key"],
            UploadId=upload["id"],
            MultipartUpload={"Parts": [upload["part"]]},
        )
        self.record(BUCKET, upload["key"], upload["size"])
        return 4

    def write_credentials(self) -> Record:
        key, disabled = (
            json.loads(self.dstnode("key", "create", "--json", "--label", label))
            for label in ("application", "disabled")
        )
        self.dstnode("key", "disable", disabled["id"])
        token = self.dstnode(
            "token", "create", "--json", "--role", "gateway", "--expires", TOKEN_LIFETIME
        )
        return {"key": key, "disabled_key": disabled, "token": json.loads(token)}

    def run_jobs(self) -> str:
        """Runs a scrub, a census and a backup. Returns the backup's ID."""
        self.dstnode("scrub", "start")
        self.dstnode("fsck")
        target = str(self.cluster.directory / "backups")
        created = self.dstnode("backup", "create", "--json", "--pin", "366d", "--to", target)
        return json.loads(created)["id"]

    def metrics(self) -> list[str]:
        """The role and the signature of each metric. Some exist only after a job has run."""
        self.start()
        self.s3.create_bucket(Bucket=BUCKET)
        self.run_jobs()

        def exported() -> list[str]:
            nodes = self.cluster.nodes
            lines = {f"{node.role} {one}" for node in nodes for one in Scrape(node).signatures()}
            for job in ("backup", "census", "scrub_last"):
                assert any(f"dst_{job}_age_seconds" in line for line in lines), job
            return sorted(lines)

        return wait_until("the metrics of all jobs", exported, 120, 1)

    def write(self) -> Record:
        """Returns the manifest. The cluster is stopped afterwards."""
        self.start()
        for bucket in (BUCKET, OTHER_BUCKET, DELETED_BUCKET):
            self.s3.create_bucket(Bucket=bucket)
        self.s3.delete_bucket(Bucket=DELETED_BUCKET)
        live = self.write_objects()
        # The objects so far have an earlier key of the ring than those that follow.
        rotate_encryption_key(self.cluster)
        features = features_v3.write(self.cluster, self.dstnode)
        live += features["chunks"]
        wait_for_chunks(self.cluster, live)
        # Collected at once: it leaves tombstones on the storage nodes.
        self.put_and_delete("deleted/collected", 12 * KIB)
        wait_for_chunks(self.cluster, live)
        self.stop()
        for node in self.cluster.nodes:
            node.environment["GARBAGE_GRACE"] = "7d"
        self.cluster.start()
        # These two chunks stay in the garbage queue.
        self.put_and_delete("deleted/queued", 12 * KIB)
        self.s3.put_object(Bucket=BUCKET, Key="overwritten", Body=content("old", 12 * KIB))
        self.put("overwritten", 9 * KIB)
        self.put_and_delete("deleted/inline", 10)
        upload = self.upload("open-upload", 2, 20 * KIB)
        live, garbage = live + 2, 2
        credentials = self.write_credentials()
        wait_for_chunks(self.cluster, live + garbage)
        backup = self.run_jobs()
        report = json.loads(self.dstnode("status", "--json"))
        self.stop()
        return {
            "secrets": {name: self.cluster.node("c1").environment[name] for name in SECRETS},
            "cluster": report["cluster"],
            "nodes": {node["label"]: node["id"] for node in report["nodes"]},
            "buckets": [BUCKET, OTHER_BUCKET],
            "objects": self.objects,
            "deleted": self.deleted,
            "upload": upload,
            "chunks": {"live": live, "garbage": garbage},
            "features_v3": features,
            "backup": backup,
            **credentials,
        }


def pack(cluster: Any, archive: Path) -> None:
    """Segments are preallocated; their zeros become holes."""
    subprocess.run(
        ["tar", "--create", "--xz", "--sparse", "--hole-detection=raw", "--sort=name"]
        + ["--owner=0", "--group=0", "--numeric-owner", "--exclude=lock"]
        + ["--file", str(archive), "--directory", str(cluster.directory)]
        + ["backups", *(node.name for node in cluster.nodes)],
        check=True,
    )
    size = archive.stat().st_size
    if size > ARCHIVE_BYTES_MAX:
        archive.unlink()
        sys.exit(f"the archive has {size} bytes; the limit is {ARCHIVE_BYTES_MAX}")


def main(binary: str) -> None:
    version = subprocess.check_output([binary, "--version"], text=True).strip()
    archive = HERE / f"release-{version}.tar.xz"
    if archive.exists():
        sys.exit(f"{archive} exists; the fixture of a release is written once")
    shape = {"storage": 3, "gateways": 1, "capacity": "1GiB"}
    with closing(Cluster("metrics", **shape, https=True)) as cluster:
        metrics = Writer(binary, cluster).metrics()
    # Each range adds a file to the backup, which does not compress.
    settings = {"GARBAGE_GRACE": "1s", "METADATA_RANGES": 2, **features_v3.SETTINGS}
    with closing(Cluster("fixture", **shape, **settings)) as cluster:
        manifest = Writer(binary, cluster).write()
        pack(cluster, archive)
    (HERE / f"release-{version}-metrics.txt").write_text("\n".join(metrics) + "\n")
    text = json.dumps(manifest, indent=2, sort_keys=True)
    (HERE / f"release-{version}.json").write_text(text + "\n")
    print(f"{archive}: {archive.stat().st_size} bytes")


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    main(str(Path(sys.argv[1]).resolve()))
