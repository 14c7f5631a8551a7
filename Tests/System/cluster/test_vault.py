"""A transit key of a real Vault wraps the key ring, as in docs/operate/vault.md."""

import json
import secrets
import shutil
import unittest
from pathlib import Path

from botocore.exceptions import ClientError

import test_release_fixture
from all_in_one import AllInOneCluster
from cluster import Cluster, http_get, s3_client, wait_until
from content import KIB, content
from iam_case import BUILT_IN, aws_client, create_user
from test_key_rotation import BalancedLoad
from test_recovery import BUCKET, offline
from vault_case import KEY, VaultCase, VaultSteps
from vault_server import VaultServer, least_policy, needs_vault


class Manual(unittest.TestCase):
    def test_policy(self):
        """the manual gives the policy that these tests use"""
        self.assertIn(least_policy(KEY), (Path(__file__).parents[3] / "docs/operate/vault.md").read_text())


class Move(VaultCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("vault-move", coordinators=1, storage=3, gateways=2, **cls.vault.settings(KEY))

    def roll(self, load, **settings):
        for number, node in enumerate(self.cluster.of("gateway")):
            with load.without(number):
                self.cluster.wait_ready([self.restart_with(node, **settings)])

    def assert_locked_out(self, load, reason, **settings):
        """Afterwards the second gateway has only what the cluster has moved to."""
        node = self.cluster.node("g2")
        kept = {**node.environment, "KMS_VAULT_OLD_RING_KEY": ""}
        if kept["KMS_VAULT_RING_KEY"]:
            kept["ENCRYPTION_KEY"] = ""
        with load.without(1):
            self.wait_unready(self.restart_with(node, **settings), reason)
            self.cluster.wait_ready([self.restart_with(node, **kept)])

    def test_both_directions(self):
        """no request fails on the way to Vault and back, and the old means no longer opens the ring"""
        objects = self.fill()
        old = self.gateway.environment["ENCRYPTION_KEY"]
        active = {self.encryption()["ring"]["activeKey"]}
        with BalancedLoad(self.cluster) as load:
            self.roll(load, KMS_VAULT_RING_KEY=KEY)
            status = self.wait_wrapped(1)
            self.assertEqual(status["ring"]["removableKeys"], status["gatewayKeys"][1:])
            active.add(status["ring"]["activeKey"])
            self.assert_locked_out(load, f"transit key {KEY}", KMS_VAULT_RING_KEY="", ENCRYPTION_KEY=old)
            self.roll(load, KMS_VAULT_RING_KEY="", KMS_VAULT_OLD_RING_KEY=KEY, ENCRYPTION_KEY=secrets.token_hex(32))
            active.add(self.wait_wrapped(None)["ring"]["activeKey"])
            self.assert_locked_out(
                load, "the ENCRYPTION_KEY with id", KMS_VAULT_RING_KEY=KEY, KMS_VAULT_OLD_RING_KEY="", ENCRYPTION_KEY=old
            )
        self.assertEqual(load.errors, [])
        self.assertEqual(len(active), 3)
        self.assert_readable({**objects, **load.written})


class Restore(VaultCase):
    @classmethod
    def make_cluster(cls):
        cls.vault.create_key("records")
        return Cluster("vault-restore", coordinators=1, storage=3, gateways=1, **cls.vault_alone("records"))

    def test_with_vault_alone(self):
        """after a restore, a group's member reads an SSE-KMS object, and salvage finds a later one"""
        cluster, coordinator = self.cluster, self.cluster.node("c1")
        objects, body = self.fill(), content("kms", 100 * KIB)
        kms = {"Bucket": BUCKET, "Body": body, "ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "records"}
        cluster.s3().put_object(Key="kms", **kms)
        iam = aws_client("iam", cluster.endpoint, (cluster.access_key, cluster.secret_key))
        member = s3_client(cluster.endpoint, *create_user(iam, name="ann")["Key"])
        iam.create_group(GroupName="readers")
        iam.attach_group_policy(GroupName="readers", PolicyArn=BUILT_IN + "readonly")
        iam.add_user_to_group(GroupName="readers", UserName="ann")
        target = self.back_up("backups")
        cluster.s3().put_object(Key="later", **kms)
        verified = self.succeed(offline(coordinator, "backup", "verify", target, "--json"))
        self.assertTrue(json.loads(verified)["isDecrypted"])

        cluster.kill_all()
        shutil.rmtree(coordinator.data)
        restore = ("restore", "--from", target, "--yes")
        self.assert_refused(
            f"transit key {KEY}", coordinator, *restore, KMS_VAULT_RING_KEY="", ENCRYPTION_KEY=secrets.token_hex(32)
        )
        self.vault.seal()
        self.assert_refused(f"Vault at {self.vault.url} is sealed", coordinator, *restore)
        self.vault.unseal()
        self.succeed(offline(coordinator, *restore))
        cluster.start()
        self.assert_readable(objects)
        read = member.get_object(Bucket=BUCKET, Key="kms")
        self.assertEqual((read["SSEKMSKeyId"], read["Body"].read()), ("records", body))
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            member.put_object(Key="kms", **kms)
        self.assertEqual(self.salvage(), body)


class Rotation(VaultCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("vault-rotation", coordinators=1, storage=3, gateways=2, **cls.vault_alone("other"))

    def test_min_decryption_version(self):
        """gateways follow new versions under load, and an older backup then needs a later ring"""
        cluster, coordinator = self.cluster, self.cluster.node("c1")
        objects = self.fill()
        active = {self.wait_wrapped(1)["ring"]["activeKey"]}
        with BalancedLoad(cluster) as load:
            for version in (2, 3):
                self.vault.rotate(KEY)
                active.add(self.wait_wrapped(version)["ring"]["activeKey"])
                load.progress()
        self.assertEqual((load.errors, len(active)), ([], 3))
        target = self.back_up("backups")
        # Without waiting, which running gateways survive.
        self.vault.rotate(KEY)
        self.vault.configure_key(KEY, min_decryption_version=4)
        self.wait_wrapped(4)
        self.assertIn(f"(transit key {KEY}, version 4)", self.succeed(cluster.dstnode("encryption", "status")))
        later = content("later", 100 * KIB)
        cluster.s3().put_object(Bucket=BUCKET, Key="later", Body=later)
        exported, copy = cluster.directory / "exported", cluster.node("s1").data / "key-ring"
        self.succeed(cluster.dstnode("encryption", "export", "--to", str(exported)))
        wait_until("the storage node's copy", lambda: copy.read_bytes() == exported.read_bytes())

        cluster.kill_all()
        shutil.rmtree(coordinator.data)
        restore = ("restore", "--from", target, "--yes")
        self.assert_refused("(too old)). After a rotation", coordinator, *restore)
        self.succeed(offline(coordinator, *restore, "--key-ring", str(copy)))
        cluster.start()
        self.assertEqual(self.salvage(), later)

        self.vault.create_key("other", derived=True)
        for node in cluster.of("gateway"):
            cluster.wait_ready([self.restart_with(node, KMS_VAULT_RING_KEY="other", KMS_VAULT_OLD_RING_KEY=KEY)])
        self.wait_wrapped(1, "other")
        self.vault.delete_key(KEY)
        cluster.wait_ready([self.restart_with(self.gateway)])
        self.assert_readable({**objects, **load.written})


class Outages(VaultCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("vault-outages", **cls.vault_alone())

    def check_outage(self, begin, reason, end):
        """A running node goes on and reports it. After a restart it waits, and stores nothing."""
        s3, target = self.cluster.s3(attempts=1), {"Bucket": self.bucket(), "Key": "key"}
        begin()
        try:
            self.wait_problem(reason)
            s3.put_object(**target, Body=b"kept")
            self.assertEqual(s3.get_object(**target)["Body"].read(), b"kept")
            self.back_up(target["Bucket"])
            self.assertEqual(http_get(self.gateway.address, "/ready?redundancy")[0], 200)
            self.wait_unready(self.restart_with(self.gateway), f"Vault at {self.vault.url} {reason}")
            self.assertEqual(http_get(self.gateway.address, "/health")[0], 200)
            with self.assertRaisesRegex(ClientError, "ServiceUnavailable.*Vault at"):
                s3.put_object(**target, Body=b"refused")
            self.assertIn("Vault at", self.cluster.dstnode("encryption", "adopt", "--force").stderr)
        finally:
            end()
        self.wait_recovered()
        self.assertEqual(s3.get_object(**target)["Body"].read(), b"kept")

    def test_sealed(self):
        self.check_outage(self.vault.seal, "is sealed", self.vault.unseal)

    def test_unresponsive(self):
        self.check_outage(self.vault.pause, "did not respond in time", self.vault.resume)

    def test_revoked(self):
        """the decrypted ring outlives its revocation until the process exits"""
        self.check_outage(self.vault.allow, f"denies transit/decrypt/{KEY}", lambda: self.vault.allow(KEY))

    def test_deleted_key(self):
        """even the root token creates no key, and a running gateway adopts a new one of that name"""
        objects = self.fill()
        token = self.gateway.environment["KMS_VAULT_TOKEN"]
        self.cluster.wait_ready([self.restart_with(self.gateway, KMS_VAULT_TOKEN=self.vault.root_token)])
        self.vault.delete_key(KEY)
        self.wait_problem(f"has no transit key {KEY}")
        with self.assertRaisesRegex(AssertionError, "404"):
            self.vault.call("GET", f"transit/keys/{KEY}")
        self.vault.create_key(KEY)
        self.wait_problem("refuses transit/decrypt")
        self.succeed(self.cluster.dstnode("encryption", "adopt", "--force"))
        self.restart_with(self.gateway, KMS_VAULT_TOKEN=token)
        self.wait_recovered()
        self.assert_readable(objects)

    def test_no_generated_key(self):
        """a single node generates no ENCRYPTION_KEY, not even when it loses its Vault settings"""
        self.assertEqual(self.restart_with(self.gateway, KMS_VAULT_RING_KEY="").process.wait(60), 78)
        self.cluster.wait_ready([self.restart_with(self.gateway, KMS_VAULT_RING_KEY=KEY)])
        names = sorted(path.name for path in (self.gateway.data / "secrets").iterdir())
        self.assertEqual(names, ["cluster-secret", "cluster-secret.copy"])

    def test_new_cluster_does_not_fall_back(self):
        """with both settings and a missing transit key, a new cluster waits"""
        settings = {**self.vault_alone("late"), "KMS_VAULT_RING_KEY": "late", "ENCRYPTION_KEY": secrets.token_hex(32)}
        self.cluster = AllInOneCluster("vault-late", **settings)
        self.addCleanup(self.cluster.close)
        self.wait_unready(self.gateway.start(), "has no transit key late")
        self.assertNotIn("ring", json.loads(self.cluster.dstnode("encryption", "status", "--json").stdout))
        self.vault.create_key("late")
        self.wait_wrapped(1, "late")


class SingleNode(VaultCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("vault-single", **cls.vault.settings(KEY))

    def test_generated_key(self):
        """a node moves from its generated key to Vault, and restores a backup from before that"""
        objects, target, node = self.fill(), self.back_up("backups"), self.gateway
        (first,) = Path(target).iterdir()
        self.restart_with(node, KMS_VAULT_RING_KEY=KEY)
        self.wait_wrapped(1)
        self.back_up("backups")
        (node.data / "secrets/encryption-key").unlink()
        node.terminate()
        shutil.rmtree(node.data / "coordinator")
        self.succeed(offline(node, "restore", "--from", target, "--id", first.name, "--yes"))
        self.cluster.start()
        self.assert_readable(objects)


@needs_vault
class Upgrade(VaultSteps, test_release_fixture.FixtureCase):
    release = "0.2.0"

    def test_ring_from_before_vault(self):
        """the ring of release 0.2.0 gets a transit key"""
        vault = VaultServer()
        self.addCleanup(vault.close)
        vault.create_key(KEY)
        self.cluster.start(seconds=120)
        self.assertNotIn("transitKeys", self.encryption())
        self.cluster.wait_ready([self.cluster.add("gateway", "g2", **vault.settings(KEY), KMS_VAULT_RING_KEY=KEY).start()])
        self.restart_with(self.gateway, **vault.settings(KEY), KMS_VAULT_RING_KEY=KEY, ENCRYPTION_KEY="")
        self.wait_wrapped(1)
        self.check_objects(self.cluster.s3())
