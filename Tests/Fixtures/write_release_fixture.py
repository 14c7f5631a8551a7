#!/usr/bin/env python3
"""Writes small stopped clusters with a released binary: write_release_fixture.py DSTNODE

Creates release-VERSION.tar.xz (the data directories and a backup), release-VERSION.json (the
cluster's throw-away secrets and what it holds) and release-VERSION-metrics.txt beside this script.
release-VERSION-all.tar.xz and .json hold one node with NODE_TYPE=all and five disks.
The fixtures -disks, -layers, -order, -takeover, -undo and -killed hold one format each: see format_writers.py.
Needs release 0.5.0 or later, boto3, cc, GNU tar and xz, and MinIO and mc as MINIO_SERVER and MINIO_CLIENT.
Tests/System/cluster/test_release_fixture.py opens every fixture with the current binary.

Run it once per release, and never replace the fixture of an earlier one.

Stored data is encrypted and does not compress, and every part but the last has at least 5 MiB.
So the completed multipart object has one part, and the open upload holds only its last part: the
test adds the first. For the same reason, DST_TEST_CODED_BYTES_MIN gives a small chunk the stripes
of a large one, except in the fixture -disks.
"""

import json
import os
import secrets
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "System" / part) for part in ("support", "cluster", "faults")]

import cluster as cluster_module
import features_v3
import format_writers
import stored_v4
import stored_v5
import stored_v6
import targets
from all_in_one import AllInOneCluster
from chunk_counts import wait_for_chunks
from cluster import Cluster, wait_until
from content import KIB, content
from event_receivers import Webhook
from exposition import Scrape
from format_writers import BUCKET, STRIPE_DISKS, Record, identity, stop, wait_for_checksums
from key_rotation import rotate_encryption_key
from stalling_source import StallingSource
from test_metrics import documented

ARCHIVE_BYTES_MAX = 1_900_000
OTHER_BUCKET, DELETED_BUCKET = "fixture-other", "fixture-deleted"
ATTRIBUTES: dict[str, Any] = {
    "ContentType": "text/x-fixture",
    "CacheControl": "max-age=60",
    "ContentDisposition": 'attachment; filename="a b.txt"',
    "Metadata": {"owner": "release", "note": "two words"},
}
# The longest that a token may live.
TOKEN_LIFETIME = "3660d"
DISKS = [f"disk{number}" for number in range(1, 6)]
MIGRATED_VERSIONS = 10


class Writer:
    """Fills a cluster and keeps the manifest of what it holds."""

    def __init__(self, binary: str, cluster: Any) -> None:
        self.binary, self.cluster = binary, cluster
        self.s3 = cluster.s3()
        self.objects: list[Record] = []
        self.deleted: list[str] = []

    def dstnode(self, *arguments: str, **variables: str) -> str:
        environment = {**self.cluster.client_environment(), **variables}
        return subprocess.check_output([self.binary, *arguments], env=environment, text=True, timeout=120)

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
        for bucket in (BUCKET, OTHER_BUCKET, DELETED_BUCKET):
            self.s3.create_bucket(Bucket=bucket)
        self.s3.delete_bucket(Bucket=DELETED_BUCKET)
        self.put("empty", 0)
        self.put("inline/small", 100, ChecksumAlgorithm="SHA1", **ATTRIBUTES)
        self.put("inline/large", 8000)
        self.put("names/grüße + 東京", 10)
        self.put("chunked/small", 8 * KIB + 1)
        self.put("chunked/three-blocks", 140 * KIB, ChecksumAlgorithm="SHA256", **ATTRIBUTES)
        self.put("elsewhere", 10 * KIB, bucket=OTHER_BUCKET)
        upload = self.upload("multipart", 1, 10 * KIB)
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
        """Runs a scrub, a census and a backup with data. Returns the backup's ID."""
        self.dstnode("scrub", "start")
        self.dstnode("fsck")
        target = str(self.cluster.directory / "backups")
        created = self.dstnode("backup", "create", "--json", "--with-data", "--pin", "366d", "--to", target)
        return json.loads(created)["id"]

    def metrics(self) -> list[str]:
        """The role and the signature of each metric. Some exist only after a job has run."""
        # Only the schedule reads backups back, which has a metric.
        self.cluster.node("g1").environment["BACKUP_TARGET"] = str(self.cluster.directory / "scheduled")
        self.start()
        self.s3.create_bucket(Bucket=BUCKET)
        with Webhook() as hook:
            added = self.dstnode("target", "add", "hook", "--type", "webhook", "--url", hook.url, "--json")
            targets.subscribe(self.s3, BUCKET, json.loads(added)["arn"])
            self.put("event", 0)
            hook.wait_for(1)
        self.run_jobs()

        def exported() -> list[str]:
            nodes = self.cluster.nodes
            lines = {f"{node.role} {one}" for node in nodes for one in Scrape(node).signatures()}
            missing = documented() - {line.partition(" ")[2] for line in lines}
            # Only a process with DATA_PATHS has this one: the test of the single node checks it.
            assert missing == {"dst_disk_up{disk} gauge"}, missing
            return sorted(lines)

        return wait_until("all documented metrics", exported, 120, 1)

    def stop_during_migration(self) -> Record:
        """Each fixture's source has its own loopback address, so that their tests can run in parallel."""
        host = "127." + ".".join(str(1 + secrets.randbelow(254)) for _ in range(3))
        self.dstnode("account", "create", "importer")
        key = json.loads(self.dstnode("key", "create", "--json", "--account", "importer"))

        def copied() -> Record:
            status = json.loads(self.dstnode("migrate", "status", "--json"))
            assert status["copied"]["versions"] == MIGRATED_VERSIONS, status
            return status

        with closing(StallingSource(host, MIGRATED_VERSIONS)) as source:
            flags = ["--from", source.url, "--account", "importer"]
            self.dstnode("migrate", "start", *flags, **source.credentials)
            status = wait_until("the first versions are copied", copied, pause=0.5)
            stop(self.cluster)
        return {"id": status["id"], "host": host, "copied": MIGRATED_VERSIONS, "key": (key["id"], key["secret"])}

    def finish(self) -> Record:
        """Takes the backup and stops the cluster. Returns what all manifests have."""
        wait_for_checksums(self.cluster)
        credentials, backup, names = self.write_credentials(), self.run_jobs(), identity(self.cluster)
        migration = self.stop_during_migration()
        (fragments,) = stored_v5.stored_fragments(self.cluster.directory)
        return {
            **names,
            "buckets": [BUCKET, OTHER_BUCKET],
            "objects": self.objects,
            "deleted": self.deleted,
            "fragments": [directory for directory, _ in fragments],
            "backup": backup,
            "migration": migration,
            **credentials,
        }

    def write_single_node(self) -> Record:
        """Returns the manifest. The node generates its own secrets, and is stopped afterwards."""
        paths = ",".join(str(self.cluster.directory / disk) for disk in DISKS)
        self.cluster.nodes[0].environment.update(DATA_PATHS=paths, REQUIRE_MOUNTS="false", CAPACITY_GB="1GiB")
        format_writers.start(self.cluster)
        wait_until("three copies", self.is_settled, 180, 1)
        self.write_objects()
        self.put_and_delete("deleted/queued", 12 * KIB)
        return {
            "disks": DISKS,
            "upload": self.upload("open-upload", 2, 20 * KIB),
            "features_v3": features_v3.write(self.cluster, self.dstnode),
            "features_v4": stored_v4.write(self.cluster, self.dstnode, "3+2", 130 * KIB),
            **self.finish(),
        }

    def write_cluster(self) -> Record:
        """Returns the manifest. The cluster is stopped afterwards."""
        self.start()
        live = self.write_objects()
        # The objects so far have an earlier key of the ring than those that follow.
        rotate_encryption_key(self.cluster)
        features = features_v3.write(self.cluster, self.dstnode)
        newer_features = stored_v4.write(self.cluster, self.dstnode, "2+1", 70 * KIB)
        # Each of the three storage nodes has one fragment.
        live += features["chunks"] + 1
        wait_for_chunks(self.cluster, live)
        # Collected at once: it leaves tombstones on the storage nodes.
        self.put_and_delete("deleted/collected", 12 * KIB)
        wait_for_chunks(self.cluster, live)
        stop(self.cluster)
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
        wait_for_chunks(self.cluster, live + garbage)
        return {
            "upload": upload,
            "chunks": {"live": live, "garbage": garbage},
            "features_v3": features,
            "features_v4": newer_features,
            **self.finish(),
        }


def pack(name: str, cluster: Any, manifest: Record) -> dict[str, bytes]:
    """A fixture's files. Segments and logs are preallocated; their zeros become holes."""
    directories = [path for path in cluster.directory.iterdir() if path.is_dir()]
    sparse = cluster.directory / "sparse"
    sparse.mkdir()
    subprocess.run(["cp", "--archive", "--sparse=always", *directories, sparse], check=True)
    archive = subprocess.check_output(
        ["tar", "--create", "--xz", "--sparse", "--hole-detection=raw", "--sort=name"]
        + ["--owner=0", "--group=0", "--numeric-owner", "--exclude=lock"]
        + ["--file", "-", "--directory", str(sparse), *sorted(path.name for path in directories)],
        # The dictionary must span all copies of a chunk.
        env={**os.environ, "XZ_OPT": "-9e"},
    )
    if len(archive) > ARCHIVE_BYTES_MAX:
        sys.exit(f"{name} has {len(archive)} bytes; the limit is {ARCHIVE_BYTES_MAX}")
    text = json.dumps(manifest, indent=2, sort_keys=True) + "\n"
    return {f"{name}.tar.xz": archive, f"{name}.json": text.encode()}


def main(binary: str) -> None:
    name = "release-" + subprocess.check_output([binary, "--version"], text=True).strip()
    if (HERE / f"{name}.tar.xz").exists():
        sys.exit(f"{name}.tar.xz exists; the fixtures of a release are written once")
    # Nodes and commands of the test helpers run this binary.
    cluster_module.DSTNODE = targets.DSTNODE = binary
    settings = {"DST_TEST_CODED_BYTES_MIN": 1, "DST_TESTS": 1, **features_v3.SETTINGS}
    # Each range adds a file to the backup, which does not compress.
    with closing(AllInOneCluster("fixture", **settings, METADATA_RANGES=1)) as node:
        files = pack(f"{name}-all", node, Writer(binary, node).write_single_node())
    shape = {"storage": 3, "gateways": 1, "capacity": "1GiB"}
    with closing(Cluster("fixture", **shape, **settings, METADATA_RANGES=2, GARBAGE_GRACE="1s")) as cluster:
        files |= pack(name, cluster, Writer(binary, cluster).write_cluster())
    with closing(stored_v5.node_with_disks("fixture", STRIPE_DISKS, METADATA_RANGES=1)) as node:
        files |= pack(f"{name}-disks", node, format_writers.write_disks(node))
    with closing(AllInOneCluster("fixture", METADATA_RANGES=1)) as node:
        files |= pack(f"{name}-layers", node, format_writers.write_layers(node))
    with closing(AllInOneCluster("fixture", METADATA_RANGES=1)) as node:
        files |= pack(f"{name}-order", node, format_writers.write_order(node))
    with closing(stored_v5.node_on_volume("fixture", "root-test", secrets.token_hex(20), METADATA_RANGES="1")) as node:
        files |= pack(f"{name}-takeover", node, format_writers.write_takeover(node))
    with closing(AllInOneCluster("fixture", METADATA_RANGES=1, **stored_v6.MINIO_VARIABLES)) as node:
        files |= pack(f"{name}-undo", node, format_writers.write_undo(node))
    with closing(Cluster("fixture", 3, 1, 1, "1GiB", METADATA_RANGES=1, REPLICATION_FACTOR=1)) as cluster:
        files |= pack(f"{name}-killed", cluster, format_writers.write_killed(cluster))
    with closing(Cluster("metrics", **shape, https=True)) as cluster:
        files[f"{name}-metrics.txt"] = ("\n".join(Writer(binary, cluster).metrics()) + "\n").encode()
    for file, data in files.items():
        (HERE / file).write_bytes(data)
        print(f"{HERE / file}: {len(data)} bytes")


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    main(str(Path(sys.argv[1]).resolve()))
