"""What the tests of notifications and of listeners share."""

import os
import subprocess
import unittest

from access_case import AccessCase
from cluster import Cluster, plain_environment

MC = os.environ.get("MINIO_CLIENT")
needs_mc = unittest.skipUnless(MC or os.environ.get("CI") == "true", "mc is not installed: it needs micromamba")
TAGS = {"TagSet": [{"Key": "a", "Value": "b"}]}


def summary(records):
    return [(record["eventName"], record["s3"]["object"]["key"]) for record in records]


class NotificationCase(AccessCase):
    coordinators = 1

    @classmethod
    def make_cluster(cls):
        return Cluster(
            cls.__name__.lower(), coordinators=cls.coordinators, storage=1, REPLICATION_FACTOR=1, LIFECYCLE_DAY="1s")

    def setUp(self):
        self.name = self.new_bucket()

    def put(self, *keys, client=None):
        for key in keys:
            (client or self.alice).put_object(Bucket=self.name, Key=key, Body=b"data")

    def start_mc(self, *arguments, output=subprocess.PIPE):
        """As alice, whose alias is `s`."""
        alias = self.cluster.endpoint.replace("//", "//{}:{}@".format(*self.keys["alice"]))
        process = self.enterContext(subprocess.Popen(
            [MC, "--config-dir", self.cluster.directory / "mc", "--json", *arguments], text=True,
            env={**plain_environment(), "MC_HOST_s": alias, "MC_UPDATE": "off"},
            stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process

    def mc(self, *arguments, code=0):
        process = self.start_mc(*arguments)
        output = process.communicate(timeout=60)[0]
        self.assertEqual(process.returncode, code, output)
        return output
