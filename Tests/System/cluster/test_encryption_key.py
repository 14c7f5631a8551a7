"""A gateway serves only with the cluster's ENCRYPTION_KEY."""

import json
import secrets
import unittest

import pytest
from botocore.exceptions import ClientError

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase


class EncryptionKeyTests(ClusterCase):
    """Each test leaves both gateways with `key`, the cluster's newest."""

    @classmethod
    def make_cluster(cls):
        cluster = Cluster("key", coordinators=1, storage=3, gateways=2)
        cls.key = cluster.node("g1").environment["ENCRYPTION_KEY"]
        return cluster

    def setUp(self):
        self.first, self.second = self.cluster.of("gateway")
        wait_until("a key is recorded", lambda: self.keys(0)["clusterKeys"])

    def keys(self, gateway):
        return json.loads(self.cluster.dstnode("encryption", "status", "--json", gateway=gateway).stdout)

    def restart(self, node, value, serves=True):
        node.terminate()
        node.environment["ENCRYPTION_KEY"] = value
        node.start()
        if serves:
            self.cluster.wait_ready([node])
        else:
            self.wait_refusing(node)

    def wait_refusing(self, node):
        wait_until("the reason", lambda: "is not the cluster's" in http_get(node.address, "/ready")[1])

    def assert_readable_by_both(self, bucket, key, writer):
        self.cluster.s3(writer).put_object(Bucket=bucket, Key=key, Body=key.encode())
        for reader in (0, 1):
            body = self.cluster.s3(reader).get_object(Bucket=bucket, Key=key)["Body"].read()
            self.assertEqual(body, key.encode())

    def test_a_wrong_key_stores_nothing_and_says_why(self):
        bucket = self.bucket()
        self.restart(self.second, secrets.token_hex(32), serves=False)
        with self.assertRaises(ClientError) as caught:
            self.cluster.s3(1, attempts=1).put_object(Bucket=bucket, Key="k", Body=b"x")
        self.assertEqual(caught.exception.response["Error"]["Code"], "ServiceUnavailable")
        self.assertIn("ENCRYPTION_KEY", str(caught.exception))
        self.assertEqual(self.cluster.s3().list_objects_v2(Bucket=bucket)["KeyCount"], 0)
        backup = self.cluster.dstnode("backup", "list", gateway=1)
        self.assertIn("ENCRYPTION_KEY", backup.stderr)
        wait_until("status", lambda: "ENCRYPTION_KEY" in self.cluster.dstnode("status").stdout)
        self.assertEqual(self.cluster.dstnode("encryption", "status", gateway=1).returncode, 2)
        self.restart(self.second, self.key)
        wait_until("healthy", lambda: self.cluster.status_code() == 0)

    def test_a_new_first_key_is_used_only_once_all_gateways_have_it(self):
        bucket, old, new = self.bucket(), self.key, secrets.token_hex(32)
        self.restart(self.second, f"{new},{old}")
        new_id, old_id = self.keys(1)["gatewayKeys"]
        self.assertEqual(self.keys(1)["activeKey"], old_id)
        self.assertFalse(self.keys(1)["ring"]["isRotationComplete"])
        self.assert_readable_by_both(bucket, "before", writer=1)
        self.restart(self.first, f"{new},{old}")
        for gateway in (0, 1):
            wait_until("the new key", lambda g=gateway: self.keys(g)["activeKey"] == new_id)
        self.assert_readable_by_both(bucket, "after", writer=0)
        self.restart(self.second, old, serves=False)
        self.restart(self.second, new)
        self.assert_readable_by_both(bucket, "new-only", writer=0)
        self.assertEqual(self.cluster.s3(1).get_object(Bucket=bucket, Key="before")["Body"].read(), b"before")
        type(self).key = new

    @pytest.mark.core("adopt")
    def test_an_operator_can_adopt_another_key(self):
        bucket, new = self.bucket(), secrets.token_hex(32)
        self.assert_readable_by_both(bucket, "earlier", writer=0)
        self.restart(self.second, new, serves=False)
        self.assertEqual(self.cluster.dstnode("encryption", "adopt", gateway=1).returncode, 64)
        done = self.cluster.dstnode("encryption", "adopt", "--force", gateway=1)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cluster.wait_ready([self.second])
        self.wait_refusing(self.first)
        self.restart(self.first, new)
        self.assert_readable_by_both(bucket, "k", writer=0)
        with self.assertRaises(ClientError):
            self.cluster.s3(1, attempts=1).get_object(Bucket=bucket, Key="earlier")
        self.assertTrue(self.keys(1)["ring"]["missingKeys"])
        self.restart(self.first, f"{new},{self.key}")
        wait_until("the earlier ring is merged", lambda: not self.keys(1)["ring"]["missingKeys"])
        self.assertEqual(self.cluster.s3(1).get_object(Bucket=bucket, Key="earlier")["Body"].read(), b"earlier")
        self.restart(self.first, new)
        type(self).key = new


if __name__ == "__main__":
    unittest.main()
