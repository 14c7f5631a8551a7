"""A real MinIO, and a node that is started on its drives with its command line."""

import hashlib
import json
import unittest
from pathlib import Path

from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import DSTNODE, wait_until
from source_stores import MinIO, needs_sources


def successor(minio: MinIO, **variables: str) -> AllInOneCluster:
    """Not started."""
    cluster = AllInOneCluster("takeover")
    cluster.access_key, cluster.secret_key = minio.access_key, minio.secret_key
    node = cluster.nodes[0]
    node.command = [DSTNODE, "server", "--address", node.address, minio.command[-1]]
    node.data = Path(minio.command[-1]) / ".dstorage"
    node.environment = {
        "MINIO_ROOT_USER": minio.access_key, "MINIO_ROOT_PASSWORD": minio.secret_key, "MINIO_CI_CD": "1",
        "HOME": str(cluster.directory), **variables,
    }
    return cluster


def minio_files(directory):
    return {
        path: (path.stat().st_mtime_ns, hashlib.sha256(path.read_bytes()).digest())
        for path in directory.rglob("*") if ".dstorage" not in path.parts and path.is_file()
    }


def contents(s3, bucket):
    keys = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket).search("Contents[].Key")
    return {key: s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys if key}


def put_all(s3, bucket, bodies):
    for key, body in bodies.items():
        s3.put_object(Bucket=bucket, Key=key, Body=body)


@needs_sources
class TakeoverCase(unittest.TestCase):
    """`old` is a client of MinIO, and `new` one of the node."""

    maxDiff = None

    def setUp(self):
        self.minio = MinIO()
        self.addCleanup(self.minio.close)
        self.old = self.minio.client()

    def fill(self, **buckets):
        self.minio.start()
        for bucket, bodies in buckets.items():
            self.old.create_bucket(Bucket=bucket)
            put_all(self.old, bucket, bodies)

    def prepare(self, **variables):
        self.cluster = successor(self.minio, **variables)
        self.addCleanup(self.cluster.close)
        self.node, self.new = self.cluster.nodes[0], self.cluster.s3(attempts=1)
        self.addCleanup(lambda: print(self.node.tail(15)))

    def restart(self):
        self.minio.kill()
        self.node.kill()
        wait_until("the node is ready", self.node.start().is_ready, pause=0.02)

    def take_over(self, **variables):
        self.prepare(**variables)
        self.restart()

    def migrate(self, *arguments, code=0):
        done = self.cluster.dstnode("migrate", *arguments)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return json.loads(done.stdout) if "--json" in arguments else done.stdout + done.stderr

    def failures(self):
        """Once the job has stopped short of success."""
        self.migrate("status", "--wait", code=2)
        return {f"{one['bucket']}/{one.get('key', '')}" for one in self.migrate("failures", "--json")["failures"]}

    def error(self, call, **arguments):
        with self.assertRaises(ClientError) as caught:
            call(**arguments)
        return caught.exception.response["ResponseMetadata"]["HTTPStatusCode"]
