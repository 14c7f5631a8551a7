"""Backups to each cloud's object storage, with the identity of the instance."""

import json
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from cloud_cluster import FakeCloud
from cluster import DSTNODE, Cluster, free_ports, wait_until
from cluster_case import ClusterCase
from content import content

LOCATIONS = {
    "aws": "s3://vault/a b",
    "gcp": "gs://my_vault/a b",
    "azure": "https://account.blob.core.windows.net/vault/a b",
}
# With these inline objects, the one range exceeds a part of 8 MiB.
OBJECTS, OBJECT_BYTES = 1100, 8000


class BackupTargets(ClusterCase):
    @classmethod
    def make_cluster(cls):
        cls.fakes = {cloud: FakeCloud(cloud) for cloud in LOCATIONS}
        # Every metadata endpoint is a fake's, so the role may be used.
        cls.settings = {"AWS_EC2_METADATA_DISABLED": "false", "DISCOVERY_AZURE_CLIENT_ID": "c-2"}
        for fake in cls.fakes.values():
            cls.addClassCleanup(fake.close)
            fake.state(buckets=["vault", "my_vault"], identities=["c-1", "c-2"])
            cls.settings.update(fake.environment())
        cluster = Cluster(
            "targets", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1,
            METADATA_RANGES=1, **cls.settings,
        )
        cluster.node("g1").environment["BACKUP_TARGET"] = "gs://my_vault/scheduled"
        return cluster

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        s3 = cls.cluster.s3()
        s3.create_bucket(Bucket="inline")

        def put(key):
            s3.put_object(Bucket="inline", Key=key, Body=content(key, OBJECT_BYTES))

        with ThreadPoolExecutor(16) as pool:
            list(pool.map(put, map(str, range(OBJECTS))))

        def is_scheduled_backup_complete():
            answer = cls.cluster.dstnode("backup", "list", "--json")
            assert answer.returncode == 0, answer.stderr
            return any(one["state"] == "complete" for one in json.loads(answer.stdout)["backups"])

        # It would hold the lease and take the injected failures.
        wait_until("the scheduled backup", is_scheduled_backup_complete, 120, 0.5)

    def dstnode(self, *arguments, code=0, **settings):
        key = {"ENCRYPTION_KEY": self.cluster.node("g1").environment["ENCRYPTION_KEY"]}
        done = subprocess.run(
            [DSTNODE, *arguments],
            env={**self.cluster.client_environment(), **self.settings, **key, **settings},
            capture_output=True, text=True, timeout=180, check=False,
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout if code == 0 else done.stderr

    def stored(self, location, **settings):
        answer = self.dstnode("backup", "list", location, "--json", **settings)
        return [backup["id"] for backup in json.loads(answer)["backups"]]

    def test_a_backup_is_written_restored_and_deleted(self):
        """on each cloud a backup is written in parts, despite an expired token, and restored"""
        for cloud, location in LOCATIONS.items():
            with self.subTest(cloud):
                fake, part = self.fakes[cloud], "blockid=" if cloud == "azure" else "partNumber="
                fake.state(failures=[{"path": part, "status": 401}, {"path": part, "status": 503}])
                before = len(fake.requests())
                created = json.loads(self.dstnode("backup", "create", "--to", location, "--json"))
                self.assertEqual(sum(part in one["raw_query"] for one in fake.requests()[before:]), 4)
                self.assertEqual(self.stored(location), [created["id"]])
                restored = self.cluster.directory / f"restored-{cloud}"
                settings = {**self.cluster.node("c1").environment, "DATA_PATH": str(restored)}
                self.dstnode("restore", "--from", location, "--yes", **settings)
                self.assertTrue((restored / "catalogue/system.sqlite").is_file())
                self.dstnode("backup", "delete", created["id"])
                self.assertEqual(self.stored(location), [])
        audiences = {one["query"].get("resource") for one in self.fakes["azure"].requests()}
        self.assertEqual(audiences, {None, "https://storage.azure.com/"})

    def test_a_complete_backup(self):
        """on each cloud packs are written, reused, verified and pruned"""
        s3, size = self.cluster.s3(), 9 << 20
        s3.put_object(Bucket="inline", Key="large", Body=content("large", size))
        for cloud, root in LOCATIONS.items():
            with self.subTest(cloud):
                create = ("backup", "create", "--to", root + "-data", "--with-data", "--json")
                backups = [json.loads(self.dstnode(*create)) for _ in range(2)]
                self.assertEqual([backup["data"]["copiedBytes"] for backup in backups], [size, 0])
                self.assertIn("freed 0 B", self.dstnode("backup", "delete", backups[0]["id"]))
                self.assertIn("9 MiB of data", self.dstnode("backup", "verify", backups[1]["location"]))
                self.assertIn("freed 9", self.dstnode("backup", "delete", backups[1]["id"]))

    def test_a_scheduled_backup(self):
        """a gateway writes scheduled backups with no setting but the target"""
        location = "gs://my_vault/scheduled"
        wait_until("a valid backup", lambda: self.dstnode("backup", "verify", location), pause=1)

    def test_pod_identities(self):
        """on EKS and AKS a backup uses the pod's token, and no metadata service"""
        file = self.cluster.directory / "pod-token"
        aws, azure = (f"http://{self.fakes[cloud].authority}" for cloud in ("aws", "azure"))
        closed = f"http://127.0.0.1:{free_ports(1)[0]}"
        common = {
            "DST_AWS_IMDS_ENDPOINT": closed, "DST_AZURE_IMDS_ENDPOINT": closed, "DST_AWS_STS_ENDPOINT": aws,
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "eu-west-1",
        }
        agent = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{aws}/v1/credentials", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(file)}
        for cloud, variables in (
            ("aws", {"AWS_ROLE_ARN": "arn:aws:iam::1:role/backup", "AWS_WEB_IDENTITY_TOKEN_FILE": str(file)}),
            ("aws", agent),
            ("azure", {
                "AZURE_AUTHORITY_HOST": azure + "/", "AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client",
                "AZURE_FEDERATED_TOKEN_FILE": str(file),
            }),
        ):
            location, settings = LOCATIONS[cloud] + "-pod", {**common, **variables}
            file.write_text("another")
            self.assertIn("not the pod's token", self.dstnode("backup", "list", location, code=1, **settings))
            file.write_text("pod-token\n")
            created = json.loads(self.dstnode("backup", "create", "--to", location, "--json", **settings))
            self.assertIn(created["id"], self.stored(location, **settings))
        remote = {**common, **agent, "AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://agent.invalid/v1/credentials"}
        self.assertIn("nor a local agent", self.dstnode("backup", "list", LOCATIONS["aws"], code=1, **remote))

    def test_failures_name_their_remedy(self):
        """a missing permission, another region and a missing identity are explained"""
        for cloud, advice in {
            "aws": "instance's role", "gcp": "objectUser", "azure": "Blob Data Contributor",
        }.items():
            self.fakes[cloud].state(failures=[{"path": "vault?", "status": 403}])
            self.assertIn(advice, self.dstnode("backup", "list", LOCATIONS[cloud], code=1))
        fake, listing = self.fakes["aws"], ("backup", "list", LOCATIONS["aws"])
        fake.state(bucket_region="us-west-2")
        self.addCleanup(fake.state, bucket_region="eu-west-1")
        self.assertIn("set BACKUP_S3_REGION", self.dstnode(*listing, code=1))
        self.assertEqual(self.stored(LOCATIONS["aws"], BACKUP_S3_REGION="us-west-2"), [])
        closed = f"http://127.0.0.1:{free_ports(1)[0]}"
        refusal = self.dstnode(*listing, code=1, DST_AWS_IMDS_ENDPOINT=closed)
        self.assertIn("outside EC2 and EKS, an S3 target needs BACKUP_S3_ENDPOINT", refusal)
        fake.forget()
        for setting in ({"AWS_EC2_METADATA_DISABLED": "true"}, {"BACKUP_S3_ENDPOINT": closed}):
            self.assertIn("BACKUP_S3_SECRET_KEY", self.dstnode(*listing, code=1, **setting))
        self.assertEqual(fake.requests(), [])


if __name__ == "__main__":
    unittest.main()
