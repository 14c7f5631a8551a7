"""Access keys expire, and show when they were last used."""

import json
import time
import unittest

from botocore.exceptions import ClientError

from cluster import Cluster, s3_client, wait_until
from cluster_case import ClusterCase


class KeyExpiry(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("key-expiry", coordinators=1, storage=1, gateways=2, REPLICATION_FACTOR=1)

    def key(self, *words):
        done = self.cluster.dstnode("key", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def listed(self, key):
        return next(k for k in json.loads(self.key("list", "--json"))["keys"] if k["id"] == key["id"])

    def refusal(self, key, secret=None):
        """Of the second gateway; None if it accepts the key."""
        try:
            s3_client(self.cluster.endpoints[1], key["id"], secret or key["secret"]).list_buckets()
        except ClientError as error:
            return str(error)
        return None

    def test_a_key_works_until_it_expires(self):
        key = json.loads(self.key("create", "--expires", "90d", "--json"))
        self.assertAlmostEqual(key["expiresMilliseconds"] / 1000 - time.time(), 90 * 86400, delta=600)
        self.assertEqual(self.listed(key)["expiresMilliseconds"], key["expiresMilliseconds"])
        self.assertIsNone(self.refusal(key))
        self.key("expire", key["id"], "--in", "1s")
        wait_until("the expiry", lambda: self.refusal(key))
        self.assertRegex(self.refusal(key), "AccessDenied.*has expired")
        self.assertRegex(self.key("list"), key["id"] + " +expired")
        self.key("expire", key["id"], "--never")
        self.assertIsNone(self.refusal(key))
        self.assertNotIn("expiresMilliseconds", self.listed(key))

    def test_bad_expiries_are_refused(self):
        before = self.key("list", "--json").count('"id"')
        for words in (["create", "--expires", "0s"], ["create", "--expires", "soon"], ["expire", "K"]):
            self.assertEqual(self.cluster.dstnode("key", *words).returncode, 64, words)
        self.assertEqual(self.cluster.dstnode("key", "expire", "K", "--in", "1d").returncode, 1)
        self.assertEqual(self.key("list", "--json").count('"id"'), before)

    def test_the_last_use_on_another_gateway_is_listed(self):
        used, unused = (json.loads(self.key("create", "--json")) for _ in range(2))
        self.assertIn("SignatureDoesNotMatch", self.refusal(unused, secret="wrong"))
        self.assertIsNone(self.refusal(used))
        wait_until("the use is recorded", lambda: "lastUsedMilliseconds" in self.listed(used))
        self.assertNotIn("lastUsedMilliseconds", self.listed(unused))
        earlier = self.listed(used)["lastUsedMilliseconds"]
        self.assertIsNone(self.refusal(used))
        node = self.cluster.of("gateway")[1]
        node.terminate()
        node.start()
        self.cluster.wait_ready([node])
        self.assertGreaterEqual(self.listed(used)["lastUsedMilliseconds"], earlier)


if __name__ == "__main__":
    unittest.main()
