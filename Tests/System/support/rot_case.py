"""What the tests of damaged files share: objects of every kind, and a check of every answer."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from cluster import DSTNODE, http_get, wait_until
from cluster_case import OwnClusterCase
from content import content
from sqlite_files import has_checksums

BUCKETS = ("plain", "versioned")


class RotCase(OwnClusterCase):
    def start(self, cluster):
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.objects, self.deleted = {}, []
        self.s3, self.hasty = cluster.s3(attempts=10), cluster.s3(attempts=1)
        cluster.start()
        for bucket in BUCKETS:
            self.s3.create_bucket(Bucket=bucket)
        self.s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        self.wait_healthy()

    def wait_healthy(self):
        def is_healthy():
            self.assertEqual(self.cluster.status()["health"]["problems"], [])
            files = [*self.cluster.directory.glob("**/*.sqlite")]
            return files and all(has_checksums(file) for file in files if "damaged" not in str(file))

        wait_until("a healthy status, and checksums", is_healthy, 180, 0.3)

    def write(self, count, sizes=(40, 3000, 20_000)):
        """Writes to each bucket, and deletes one more object."""
        first = len(self.objects) + len(self.deleted)
        for bucket in BUCKETS:
            for number in range(first, first + count + 1):
                key = f"key-{number:05}"
                self.objects[bucket, key] = content(bucket + key, sizes[number % len(sizes)])
                self.s3.put_object(Bucket=bucket, Key=key, Body=self.objects[bucket, key])
            self.s3.delete_object(Bucket=bucket, Key=key)
            self.deleted.append((bucket, key))
            del self.objects[bucket, key]

    def get(self, name, s3):
        """The content; None for a missing key; or the server's error."""
        try:
            return s3.get_object(Bucket=name[0], Key=name[1])["Body"].read()
        except ClientError as error:
            if error.response["Error"]["Code"] == "NoSuchKey":
                return None
            self.assertGreaterEqual(error.response["ResponseMetadata"]["HTTPStatusCode"], 500, error)
            return error
        except (BotoCoreError, HTTPError) as error:
            return error

    def errors(self, s3=None):
        """The requests that fail. Every other answer must be right."""
        s3, names = s3 or self.s3, [*self.objects, *self.deleted]
        with ThreadPoolExecutor(16) as pool:
            answers = dict(zip(names, pool.map(lambda name: self.get(name, s3), names)))
        failed = {name: answer for name, answer in answers.items() if isinstance(answer, Exception)}
        self.assertEqual([name for name in names if name not in failed and answers[name] != self.objects.get(name)], [])
        for bucket in BUCKETS:
            expected = sorted((key, len(body)) for (own, key), body in self.objects.items() if own == bucket)
            try:
                pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
                self.assertEqual([(o["Key"], o["Size"]) for page in pages for o in page.get("Contents", [])], expected)
                self.assertIn(http_get(self.node.address, f"/{bucket}", 30)[0], (403, 500, 503))
            except ClientError as error:
                self.assertGreaterEqual(error.response["ResponseMetadata"]["HTTPStatusCode"], 500, error)
                failed[bucket, ""] = error
        return failed

    def ok(self, *command):
        answer = self.cluster.dstnode(*command)
        self.assertEqual(answer.returncode, 0, answer.stdout + answer.stderr)
        return answer.stdout

    def recover(self, *options):
        """Runs `dstnode recover` on the first node, starts it, and returns what the command printed."""
        self.node.terminate()
        answer = subprocess.run(
            [DSTNODE, "recover", "--yes", *options], env={**os.environ, **self.node.environment},
            capture_output=True, text=True, timeout=120, check=False,
        )
        self.assertEqual(answer.returncode, 0, answer.stdout + answer.stderr)
        self.cluster.start()
        return answer.stdout + answer.stderr

    def empty_log(self):
        """Leaves the Raft log without the writes so far, as in a cluster with a long history."""
        self.recover()
        wait_until("the release", lambda: self.cluster.dstnode("hold", "release").returncode == 0)
        self.wait_healthy()
