"""Secrets are replaced while the cluster serves, in the steps of docs/operate/secrets.md."""

import json
import secrets
import subprocess
import unittest

import boto3
from botocore.exceptions import ClientError

from cluster import DSTNODE, Cluster, s3_client, wait_until
from cluster_case import ClusterCase
from iam_case import iam_call
from token_issuer import TokenIssuer
from iam_case import aws_client, create_role, key_of, trust


class Secrets(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("secrets", storage=1, REPLICATION_FACTOR=1)

    def restarted(self, nodes, **settings):
        """One node after the other starts anew with other settings; yields when it is ready."""
        for node in nodes:
            self.assertEqual(node.terminate(), 0, node.tail())
            node.environment.update(settings)
            node.start()
            self.cluster.wait_ready([node])
            yield node

    def key(self, *words):
        """What `dstnode key` says."""
        done = subprocess.run(
            [DSTNODE, "key", *words],
            env=self.cluster.client_environment(),
            capture_output=True,
            text=True,
            timeout=60,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def store_client_secret(self):
        issuer = TokenIssuer()
        self.addCleanup(issuer.close)
        root = (self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        arn = iam_call(*root, "CreateOpenIDConnectProvider", Url=issuer.url).findtext(".//{*}OpenIDConnectProviderArn")
        settings = json.dumps({"console": {"clientId": "console", "clientSecret": "secret"}})
        iam_call(*root, "PutOpenIDConnectProviderSettings", OpenIDConnectProviderArn=arn, Settings=settings)

    def test_cluster_secret(self):
        """CLUSTER_SECRET is replaced node by node, and a key and its session outlive the old value"""
        made = json.loads(self.key("create", "--json"))
        clients = [s3_client(at, made["id"], made["secret"]) for at in self.cluster.endpoints]
        sts = boto3.Session(made["id"], made["secret"], region_name="us-east-1").client(
            "sts", endpoint_url=self.cluster.endpoint
        )
        issued = sts.get_session_token()["Credentials"]
        session = boto3.Session(
            issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"], "us-east-1"
        )
        clients += [session.client("s3", endpoint_url=at) for at in self.cluster.endpoints]
        root = (self.cluster.access_key, self.cluster.secret_key)
        role = create_role(aws_client("iam", self.cluster.endpoint, root), trust("dstorage"), attach=["readonly"])
        assumed = aws_client("sts", self.cluster.endpoint, root).assume_role(RoleArn=role["Arn"], RoleSessionName="ab")
        clients.append(aws_client("s3", self.cluster.endpoint, key_of(assumed)))

        def is_taken():
            try:
                return all(client.list_buckets() for client in clients)
            except ClientError as error:
                raise AssertionError(f"{error}") from None

        self.store_client_secret()
        nodes = self.cluster.nodes
        old, new = nodes[0].environment["CLUSTER_SECRET"], secrets.token_hex(32)
        for value in (f"{old},{new}", f"{new},{old}"):
            for node in self.restarted(nodes, CLUSTER_SECRET=value):
                wait_until(f"the key is taken, {node.name} being back", is_taken, 30)
        self.assertEqual(self.key("reseal"), "2 re-encrypted\n")
        role_session = clients.pop()
        for node in self.restarted(nodes, CLUSTER_SECRET=new):
            wait_until(f"the key is taken, {node.name} being back", is_taken, 30)
        self.assertRaisesRegex(ClientError, "InvalidToken", role_session.list_buckets)
        # It fails if the new value does not decrypt the client secret.
        self.assertEqual(self.key("reseal"), "0 re-encrypted\n")


if __name__ == "__main__":
    unittest.main()
