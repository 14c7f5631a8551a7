"""The base of the migration tests: a cluster, a store to migrate from, and `dstnode migrate`."""

import contextlib
import json
import subprocess

from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from bucket_record import differences, record
from cluster import DSTNODE, wait_until
from cluster_case import ClusterCase
from source_stores import MinIO, needs_sources


def put_parts(s3, bucket, key, parts, **options):
    """Uploads `parts`, a list of bytes, as one multipart object."""
    where = {"Bucket": bucket, "Key": key}
    where["UploadId"] = s3.create_multipart_upload(**where, **options)["UploadId"]
    algorithm = options.get("ChecksumAlgorithm")
    checksum = {"ChecksumAlgorithm": algorithm} if algorithm else {}
    fields = ["ETag", f"Checksum{algorithm}"] if algorithm else ["ETag"]
    done = []
    for number, body in enumerate(parts, 1):
        response = s3.upload_part(**where, PartNumber=number, Body=body, **checksum)
        done.append({"PartNumber": number, **{field: response[field] for field in fields}})
    return s3.complete_multipart_upload(**where, MultipartUpload={"Parts": done})


@needs_sources
class MigrationCase(ClusterCase):
    """One node and one MinIO for the class. `old` and `new` are clients of the source and of the cluster."""

    maxDiff = None

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster(cls.__name__.lower())

    @classmethod
    def make_source(cls):
        """Not started. Its scanner must not count objects that a test deletes before its migration."""
        return MinIO(MINIO_SCANNER_SPEED="slowest")

    @classmethod
    def setUpClass(cls):
        cls.source = cls.make_source()
        cls.addClassCleanup(cls.source.close)
        cls.source.start()
        super().setUpClass()
        cls.old, cls.new = cls.source.client(), cls.cluster.s3()

    def source_bucket(self, name=None, versioned=False, locked=False):
        """A fresh bucket at the source, by default named after the test."""
        name = name or self.id().split(".")[-1].replace("_", "-").lower()[:60].strip("-")
        self.old.create_bucket(Bucket=name, **({"ObjectLockEnabledForBucket": True} if locked else {}))
        if versioned:
            self.old.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        return name

    @classmethod
    def migrate(cls, *arguments, code=0, gateway=0, seconds=300, **variables):
        """Runs `dstnode migrate` with the source's key, and checks its exit code unless `code` is None."""
        environment = {**cls.cluster.client_environment(gateway), **cls.source.credentials, **variables}
        done = subprocess.run(
            [DSTNODE, "migrate", *map(str, arguments)], stdin=subprocess.DEVNULL,
            env={name: value for name, value in environment.items() if value is not None},
            capture_output=True, text=True, timeout=seconds, check=False,
        )
        assert code in (None, done.returncode), f"{arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
        return done

    def start(self, *arguments, url=None, **options):
        """`migrate start`. The migration is cancelled after the test, so that the next can start its own."""
        self.addCleanup(self.migrate, "cancel", "--yes", code=None)
        return self.migrate("start", "--from", url or self.source.url, *arguments, **options)

    @classmethod
    def status(cls, gateway=0):
        done = cls.migrate("status", "--json", code=None, gateway=gateway)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    @classmethod
    def wait_for_status(cls, what, condition, gateway=0, seconds=120):
        def check():
            status = cls.status(gateway)
            assert condition(status), status
            return status

        return wait_until(what, check, seconds, pause=0.2)

    def assert_same(self, bucket, expected=None, versions=True, ignore=()):
        """Compares the cluster's bucket with a `record`, by default the source's now.

        Until `finish`, gateways read through to the source, so this does not show that anything was copied.
        """
        expected = record(self.old, bucket, versions) if expected is None else expected
        self.assertEqual(differences(expected, record(self.new, bucket, versions), ignore), [])

    @contextlib.contextmanager
    def refused(self, code):
        with self.assertRaises(ClientError) as caught:
            yield
        self.assertEqual(caught.exception.response["Error"]["Code"], code)
