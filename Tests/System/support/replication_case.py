"""What the tests of bucket replication share."""

from botocore.exceptions import ClientError

import targets
from bucket_record import differences, record
from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from source_stores import MinIO, needs_sources

ON, OFF = {"Status": "Enabled"}, {"Status": "Disabled"}
ORIGIN = "x-amz-meta-dstorage-version"


def rule(target, bucket, **changes):
    """Replicates everything."""
    return {
        **ON, "Filter": {}, "Destination": {"Bucket": f"arn:dstorage:replication::{target}:{bucket}"},
        "DeleteMarkerReplication": ON, "ExistingObjectReplication": ON, **changes,
    }


def configure(s3, bucket, *rules, role="", deletes=False):
    """`deletes` adds MinIO's DeleteReplication, which boto3 does not know."""

    def extend(params, **_):
        if deletes:
            element = b"<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
            params["body"] = params["body"].replace(b"</Rule>", element + b"</Rule>")

    s3.meta.events.register_first("before-call.s3.PutBucketReplication", extend)
    try:
        s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": role, "Rules": list(rules)})
    finally:
        s3.meta.events.unregister("before-call.s3.PutBucketReplication", extend)


def versioned(s3, bucket, lock=False):
    s3.create_bucket(Bucket=bucket, **({"ObjectLockEnabledForBucket": True} if lock else {}))
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration=ON)
    return bucket


def portable(entries, merges_markers):
    """A bucket's record with positions in place of ids, and without what only some stores keep."""
    positions, result = {}, []
    for entry, older in zip(entries, [*entries[1:], {}]):
        hides_version = (older.get("Key"), older.get("Kind")) == (entry["Key"], "Version")
        if merges_markers and entry["Kind"] == "DeleteMarker" and not hides_version:
            continue
        positions[entry["Key"]] = positions.get(entry["Key"], 0) + 1
        dropped = ("IsLatest", "LastModified", "last-modified", "x-amz-checksum-", ORIGIN)
        result.append({name: value for name, value in entry.items() if not name.startswith(dropped)})
        result[-1]["VersionId"] = positions[entry["Key"]]
    return result


@needs_sources
class ReplicationCase(ClusterCase):
    """One MinIO is two targets: `minio`, and `plain` without its extensions. Each has a bucket for the test."""

    TARGETS = ("minio", "plain")
    maxDiff = None

    @classmethod
    def make_cluster(cls, **settings):
        return Cluster("replication", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1, **settings)

    @classmethod
    def make_store(cls):
        return MinIO()

    @classmethod
    def setUpClass(cls):
        cls.store = cls.make_store()
        cls.addClassCleanup(cls.store.close)
        cls.store.start()
        super().setUpClass()
        cls.addClassCleanup(cls.cluster.kill_all)
        cls.s3, cls.remote = cls.cluster.s3(), cls.store.client()
        cls.url = cls.store_url()
        cls.add_target("minio")
        cls.add_target("plain", protocol="s3")

    @classmethod
    def store_url(cls):
        return cls.store.url

    @classmethod
    def add_target(cls, name, *flags, url=None, key=None, **options):
        secrets = dict(zip(("access-key", "secret-key"), key or (cls.store.access_key, cls.store.secret_key)))
        trust = ["--target-ca-file", cls.store.ca_file] if cls.store.ca_file else []
        targets.add_target(cls.cluster, name, "s3", url or cls.url, *trust, *flags, options=options, secrets=secrets)

    def setUp(self):
        self.name = self.id().rpartition(".test_")[2].replace("_", "-")[:50].strip("-")

    def create(self, names=TARGETS, lock=False):
        versioned(self.s3, self.name, lock)
        self.copies = {name: versioned(self.remote, f"{name}-{self.name}", lock) for name in names}

    def replicate(self, deletes=False, **changes):
        configure(self.s3, self.name, *(rule(*pair, **changes) for pair in self.copies.items()), deletes=deletes)

    def put(self, key, body=b"body", **options):
        """Returns the arguments that name the new version."""
        where = {"Bucket": self.name, "Key": key}
        return where | {"VersionId": self.s3.put_object(**where, Body=body, **options).get("VersionId", "null")}

    def status(self, version):
        return self.s3.head_object(**version).get("ReplicationStatus")

    def wait_status(self, version, status):
        wait_until(f"{version} is {status}", lambda: self.status(version) == status)

    def command(self, *arguments):
        return targets.run(self.cluster, *arguments).stdout

    def failures(self):
        return targets.run(self.cluster, "replication", "failures", self.name, "--json", code=None).stdout

    def drain(self, failed=0):
        total = targets.wait_drained(self.cluster, "replication", self.name, seconds=180)
        if (total["failed"], total["gap"]) != (failed, 0):
            self.fail(f"{total}: {self.failures()}")

    def assert_equal(self):
        self.drain()
        expected = record(self.s3, self.name)
        for target, copy in self.copies.items():
            # In MinIO, a plain DELETE adds a delete marker only on top of a version.
            sides = (portable(side, merges_markers=target == "plain") for side in (expected, record(self.remote, copy)))
            self.assertEqual(differences(*sides)[:20], [], copy)

    def assert_refused(self, code, text, *rules, s3=None):
        with self.assertRaisesRegex(ClientError, rf"\({code}\).*{text}"):
            configure(s3 or self.s3, self.name, *rules)
