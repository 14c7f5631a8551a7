"""Coordinators keep join tokens in a cloud's secret store, and other nodes fetch them."""

import json
import unittest

from cloud_cluster import (
    DiscoveryCase,
    FakeCloud,
    empty_token_secrets,
    token_secret,
    use_token_secrets,
)
from cluster import Cluster, http_get, wait_until
from content import content


class JoinTokens(DiscoveryCase):
    def prepare(self, cloud, **settings):
        self.cloud = cloud
        self.finder = FakeCloud(cloud)
        self.finder.state(secrets=empty_token_secrets(cloud))
        self.cluster = Cluster(
            "tokens", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1,
            **self.finder.environment(), **settings,
        )
        for node in self.cluster.nodes:
            use_token_secrets(node, cloud)

    def token(self, role):
        return self.finder.read("secrets")[token_secret(self.cloud, role)[0]]

    def tokens(self):
        answer = self.cluster.dstnode("token", "list", "--json")
        self.assertEqual(answer.returncode, 0, answer.stderr)
        return {token["id"]: token for token in json.loads(answer.stdout)["tokens"]}

    def add_gateway(self, name):
        return use_token_secrets(self.cluster.add("gateway", name), self.cloud).start()

    def assert_serves(self, gateway=0):
        s3, body = self.cluster.s3(gateway), content("k", 100_000)
        s3.create_bucket(Bucket="kept")
        s3.put_object(Bucket="kept", Key="k", Body=body)
        self.assertEqual(s3.get_object(Bucket="kept", Key="k")["Body"].read(), body)
        logs = "".join(node.log.read_text() for node in self.cluster.nodes)
        for role in ("storage", "gateway"):
            self.assertNotIn(self.token(role).split(".")[-1], logs)

    def test_azure_nodes_wait_for_the_first_token(self):
        """nodes that start before the coordinator are healthy but not ready, and then join"""
        self.prepare("azure")
        gateway = self.cluster.node("g1").start()
        gateway.wait_for_log("holds none yet")
        self.assertEqual(http_get(gateway.address, "/health")[0], 200)
        self.assertEqual(http_get(gateway.address, "/ready")[0], 503)
        self.cluster.start(seconds=120)
        self.assert_serves()
        self.failed = False

    def test_gcp_tokens_are_renewed(self):
        """a gateway joins after the first token has expired, and old versions are destroyed"""
        self.prepare("gcp", JOIN_TOKEN_LIFETIME="10s")
        self.cluster.start(seconds=120)

        def is_renewed_twice():
            versions = self.finder.read("versions")["projects/p-1/secrets/gateway"]
            return len(versions) == 2 and 1 not in versions

        wait_until("the first version is destroyed", is_renewed_twice, 120)
        wait_until("expiry", lambda: "expired" in {t["state"] for t in self.tokens().values()})
        self.cluster.wait_ready([self.add_gateway("g2")], seconds=120)
        self.assert_serves(gateway=1)
        self.failed = False

    def test_aws_a_refused_node_fetches_again(self):
        """a revoked token is replaced, a failed write is reported, and the refused node joins"""
        self.prepare("aws")
        self.cluster.start(seconds=120)
        revoked = self.token("gateway")
        self.finder.state(failures=[{
            "path": "SecretString", "status": 400, "code": "AccessDeniedException", "share": 1,
        }])
        answer = self.cluster.dstnode("token", "revoke", revoked.split(".")[3])
        self.assertEqual(answer.returncode, 0, answer.stderr)
        gateway = self.add_gateway("g2")
        gateway.wait_for_log("was revoked")
        wait_until(
            "the status names the missing permission",
            lambda: "lacks secretsmanager:PutSecretValue" in json.dumps(self.cluster.status()),
        )
        self.finder.state(failures=[])
        self.cluster.wait_ready([gateway], seconds=180)
        self.assertNotEqual(self.token("gateway"), revoked)
        states = sorted(token["state"] for token in self.tokens().values())
        self.assertEqual(states, ["revoked", "valid", "valid"])
        self.assert_serves(gateway=1)
        self.failed = False


if __name__ == "__main__":
    unittest.main()
