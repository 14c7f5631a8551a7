"""A small cluster with two gateways, and a fresh bucket for each test."""

import contextlib

from botocore.exceptions import ClientError

from cluster import Cluster
from cluster_case import ClusterCase
from raw_s3 import RawS3


class S3Case(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(cls.__name__.lower(), coordinators=1, storage=3)

    def setUp(self):
        self.s3 = self.cluster.s3(attempts=1)
        self.raw = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)
        self.name = self.bucket()

    def put(self, key, body=b"data", **options):
        return self.s3.put_object(Bucket=self.name, Key=key, Body=body, **options)

    def read(self, key):
        return self.s3.get_object(Bucket=self.name, Key=key)["Body"].read()

    def keys(self):
        return [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=self.name).get("Contents", [])]

    def begin(self, key, **options):
        """The arguments that name a new multipart upload."""
        where = {"Bucket": self.name, "Key": key}
        return {**where, "UploadId": self.s3.create_multipart_upload(**where, **options)["UploadId"]}

    @contextlib.contextmanager
    def refused(self, code):
        with self.assertRaises(ClientError) as caught:
            yield
        self.assertEqual(caught.exception.response["Error"]["Code"], code)
