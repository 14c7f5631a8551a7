"""A full cluster tells clients and operators that it is full."""

from botocore.exceptions import ClientError

from cluster import Cluster, wait_until
from content import MIB
from s3_case import S3Case


class FullCluster(S3Case):
    @classmethod
    def make_cluster(cls):
        return Cluster("full", coordinators=1, storage=3, capacity="200MiB")

    def test_error_and_status(self):
        errors = []

        def is_reported():
            try:
                self.put(f"k{len(self.keys())}", bytes(8 * MIB))
            except ClientError as error:
                errors.append(error.response["Error"])
            return errors and "The cluster is full" in errors[-1]["Message"]

        wait_until("a PUT is told that the cluster is full", is_reported)
        self.assertEqual(errors[-1]["Code"], "SlowDown")
        self.assertIn("the cluster is full", " ".join(self.cluster.status()["problems"]))
        self.assertEqual(self.read("k0"), bytes(8 * MIB))
