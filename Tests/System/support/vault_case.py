"""What the tests of a key ring in Vault share."""

import json
import re

from cluster import http_get, wait_until
from cluster_case import ClusterCase
from test_recovery import Checks
from vault_server import VaultServer, needs_vault

KEY = "dstorage-ring"


class VaultSteps(Checks):
    @property
    def gateway(self):
        return self.cluster.of("gateway")[0]

    def restart_with(self, node, **settings):
        node.terminate()
        node.environment.update(settings)
        return node.start()

    def encryption(self):
        return json.loads(self.succeed(self.cluster.dstnode("encryption", "status", "--json")))

    def wait_wrapped(self, version, key=KEY):
        """Until only this version of the transit key opens the ring; with None, only ENCRYPTION_KEY."""

        def complete():
            status = self.encryption()
            found = [(slot["name"], slot["version"]) for slot in status.get("transitKeys", [])]
            self.assertEqual(found, [(key, version)] if version else [])
            self.assertEqual(len(status["clusterKeys"]), 1)
            return status["ring"]["isRotationComplete"] and status

        self.cluster.wait_ready([self.gateway])
        return wait_until("the rotation", complete)

    def wait_unready(self, node, reason):
        wait_until("the reason", lambda: self.assertIn(reason, http_get(node.address, "/ready")[1]) is None)
        self.assertFalse(node.is_ready())


@needs_vault
class VaultCase(VaultSteps, ClusterCase):
    @classmethod
    def make_vault(cls):
        return VaultServer()

    @classmethod
    def setUpClass(cls):
        cls.vault = cls.make_vault()
        cls.addClassCleanup(cls.vault.close)
        cls.vault.create_key(KEY)
        super().setUpClass()

    @classmethod
    def vault_alone(cls, *more_keys):
        return {**cls.vault.settings(KEY, *more_keys), "KMS_VAULT_RING_KEY": KEY, "ENCRYPTION_KEY": ""}

    def metric(self, pattern):
        return int(re.search(rf"^{pattern}\S* (\d+)", http_get(self.gateway.address, "/metrics")[1], re.MULTILINE)[1])

    def wait_problem(self, reason):
        text = f"Vault at {self.vault.url} {reason}"
        wait_until("status names Vault", lambda: self.assertIn(text, self.cluster.dstnode("status").stdout) is None)
        self.assertEqual((self.cluster.status_code(), self.metric("dst_vault_failing")), (2, 1))

    def wait_recovered(self):
        self.cluster.wait_ready()
        wait_until("the metric", lambda: self.metric("dst_vault_failing") == 0)
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 90, 0.3)

    def back_up(self, name):
        target = str(self.cluster.directory / name)
        self.succeed(self.cluster.dstnode("backup", "create", "--to", target))
        return target

    def salvage(self):
        """The content of the one object that a restore has lost."""
        self.succeed(self.cluster.dstnode("salvage"))
        s3 = self.cluster.s3()
        (found,) = s3.list_objects_v2(Bucket="lost-found", Prefix="data/")["Contents"]
        return s3.get_object(Bucket="lost-found", Key=found["Key"])["Body"].read()
