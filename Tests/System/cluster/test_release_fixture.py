"""The current binary opens the data directories that each release wrote (Tests/Fixtures)."""

import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
from botocore import UNSIGNED
from botocore.exceptions import ClientError

import features_v3
import minio_sample
import stored_v4
import stored_v5
import stored_v6
from all_in_one import AllInOneCluster
from bucket_record import differences, record, version_listing
from chunk_counts import wait_for_chunks
from cluster import Cluster, clock_ahead, free_ports, http_get, s3_client, wait_until
from content import MIB, content
from exposition import Scrape
from fragments import coded_chunks, inspect, live_chunks, set_profile, wait_for_none
from half_upload import HalfUpload
from key_rotation import rotate_encryption_key
from raft_files import make_leader, range_logs, unapplied_commands
from sqlite_files import connect, has_checksums
from stalling_source import StallingSource
from takeover_case import contents
from targets import run
from test_recovery import offline
from undo_case import instant, undo

HERE = Path(__file__).resolve().parent
FIXTURES = HERE.parents[1] / "Fixtures"
BUCKET = "fixture"
# A cluster of an earlier release reaches this feature version by itself, before it serves.
FLOOR = 6


class FixtureCase(unittest.TestCase):
    """Each test has its own copy of the fixture of `release`, whose logs stay if it fails."""

    release = None
    # The files get the time of the extraction.
    tar_flags = ("--touch",)

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.manifest = json.loads((FIXTURES / f"release-{self.release}.json").read_text())
        self.cluster = self.unpack(FIXTURES / f"release-{self.release}.tar.xz")
        try:
            return super().run(result)
        finally:
            self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def make_cluster(self, **settings):
        cluster = Cluster("release", storage=3, gateways=1, capacity="1GiB", **settings)
        # s3 joined with a token. This one is not valid, so only its certificate lets it in.
        token = f"dst1.storage.{'00' * 32}.{'00' * 8}.{'00' * 32}"
        cluster.node("s3").environment.update(CLUSTER_SECRET="", JOIN_TOKEN=token)
        return cluster

    def unpack(self, archive):
        cluster = self.make_cluster(
            FORM_CLUSTER="never",
            GARBAGE_GRACE="1s",
            STALE_UPLOADS_EXPIRY="off",
            **features_v3.SETTINGS,
            **self.manifest["secrets"],
        )
        cluster.access_key = self.manifest["secrets"]["ROOT_ACCESS_KEY"]
        cluster.secret_key = self.manifest["secrets"]["ROOT_SECRET_KEY"]
        subprocess.run(["tar", *self.tar_flags, "-xJf", archive, "-C", cluster.directory], check=True)
        return cluster

    def start_healthy(self):
        self.cluster.start(seconds=120)
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 120, 0.5)
        report = self.cluster.status()
        self.assertEqual(report["cluster"], self.manifest["cluster"])
        nodes = {n["label"]: n["id"] for n in report["nodes"]}
        # One machine of 0.3.0 adds catalogue replicas on its other disks.
        added = {label for label in nodes if self.release == "0.3.0-all" and label.startswith("n1-coordinator-")}
        self.assertEqual({label: nodes[label] for label in nodes.keys() - added}, self.manifest["nodes"])

    def check_features(self):
        """Everything that the fixture holds, except the open upload."""
        self.check_keys()
        if "features_v3" in self.manifest:
            features_v3.Check(self, self.cluster, self.manifest["features_v3"]).run()
        if "features_v4" in self.manifest:
            self.stored().run()

    def stored(self):
        return stored_v4.Check(self, self.cluster, self.manifest["features_v4"])

    def read_back(self):
        self.start_healthy()
        self.check_features()
        self.complete_upload()

    def check_unfinalized(self):
        """Starts the cluster on other ports, and checks what every fixture holds."""
        chunks = self.manifest["chunks"]
        # s2 rebuilds its index from the segments, where only tombstones hide deleted chunks.
        index = list(self.cluster.node("s2").data.glob("chunks/index.sqlite*"))
        self.assertTrue(index)
        for file in index:
            file.unlink()
        # Without coordinators no garbage is collected.
        for node in self.cluster.of("storage"):
            node.start()
        wait_for_chunks(self.cluster, chunks["live"] + chunks["garbage"])
        self.start_healthy()
        wait_for_chunks(self.cluster, chunks["live"])
        self.check_objects(self.cluster.s3())
        self.check_keys()
        self.check_token()
        self.check_wrong_encryption_key()
        self.sweep(chunks["live"])
        self.check_objects(self.cluster.s3())
        self.assertEqual(self.feature_version(), FLOOR)

    def admin(self, *command):
        def run():
            done = self.cluster.dstnode(*command, "--json")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return json.loads(done.stdout)

        return wait_until(" ".join(command), run, pause=0.5)

    def feature_version(self):
        return self.admin("upgrade", "status")["activeFeatureVersion"]

    def wait_for_checksums(self):
        files = stored_v5.database_files(self.cluster.directory)
        wait_until("page checksums in every file", lambda: files and all(map(has_checksums, files)), 120)

    def finalize(self):
        self.assertEqual(self.feature_version(), FLOOR)
        self.wait_for_checksums()
        wait_until("finalization", lambda: not self.admin("upgrade", "finalize")["isPending"], pause=0.5)
        self.assertGreater(self.feature_version(), FLOOR)

    def check_finalized(self):
        """Finalizes the upgrade, and replaces the release's ENCRYPTION_KEY."""
        self.finalize()
        self.check_objects(self.cluster.s3())
        rotate_encryption_key(self.cluster)
        self.check_objects(self.cluster.s3())
        self.check_usage(uploads=1, uploadBytes=self.manifest["upload"]["size"])
        self.complete_upload()

    def check_usage(self, **open_uploads):
        """What release 0.1.0 stored without counting is counted in the background."""

        def counted():
            answer = self.cluster.dstnode("bucket", "list", "--account", "dstorage", "--json")
            buckets = json.loads(answer.stdout)["buckets"] if answer.returncode == 0 else []
            return None if any(bucket["isCounting"] for bucket in buckets) else buckets

        buckets = wait_until("the usage is counted", counted, pause=0.3)
        self.assertEqual([bucket["name"] for bucket in buckets], self.manifest["buckets"])
        for bucket in buckets:
            sizes = [o["size"] for o in self.manifest["objects"] if o["bucket"] == bucket["name"]]
            expected = {"owner": "dstorage", "objects": len(sizes), "bytes": sum(sizes)}
            expected.update(open_uploads if bucket["name"] == BUCKET else {})
            self.assertEqual({name: bucket[name] for name in expected}, expected)

    def check_objects(self, s3):
        buckets = [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]
        self.assertEqual(buckets, self.manifest["buckets"])
        listed = [
            (bucket, entry["Key"], entry["Size"])
            for bucket in buckets
            for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]
        ]
        objects = self.manifest["objects"]
        self.assertEqual(listed, sorted((o["bucket"], o["key"], o["size"]) for o in objects))
        for stored in objects:
            got = s3.get_object(Bucket=stored["bucket"], Key=stored["key"], ChecksumMode="ENABLED")
            self.assertEqual(got["Body"].read(), content(stored["key"], stored["size"]))
            got["LastModified"] = got["LastModified"].isoformat()
            self.assertEqual({name: got.get(name) for name in stored["headers"]}, stored["headers"])
        for key in self.manifest["deleted"]:
            with self.assertRaisesRegex(ClientError, "NoSuchKey"):
                s3.get_object(Bucket=BUCKET, Key=key)

    def check_keys(self):
        key, disabled = self.manifest["key"], self.manifest["disabled_key"]
        self.check_objects(s3_client(self.cluster.endpoint, key["id"], key["secret"]))
        with self.assertRaises(ClientError) as raised:
            s3_client(self.cluster.endpoint, disabled["id"], disabled["secret"]).list_buckets()
        self.assertEqual(raised.exception.response["ResponseMetadata"]["HTTPStatusCode"], 403)

    def check_token(self):
        """A gateway joins with the token, which lives ten years; later it is refused."""
        token = self.manifest["token"]
        gateway = self.cluster._add(
            "gateway", "g2", free_ports(1)[0], JOIN_TOKEN=token["token"], CLUSTER_SECRET=""
        ).start()
        if time.time() * 1000 < token["expiresMilliseconds"]:
            self.cluster.wait_ready([gateway])
            self.check_objects(self.cluster.s3(gateway=1))
        else:
            wait_until("the refusal", lambda: "expired" in http_get(gateway.address, "/ready")[1])
        self.remove(gateway)

    def check_wrong_encryption_key(self):
        gateway = self.cluster.add("gateway", "g3", ENCRYPTION_KEY=secrets.token_hex(32)).start()
        wait_until("the refusal", lambda: "not the cluster's" in http_get(gateway.address, "/ready")[1])
        self.remove(gateway)

    def remove(self, gateway):
        """A gateway that is merely down would block the rotation of the encryption key."""
        gateway.terminate()
        self.cluster.nodes.remove(gateway)
        if any(node["label"] == gateway.name for node in self.cluster.status()["nodes"]):
            wait_until("the removal", lambda: not self.cluster.dstnode("node", "remove", gateway.name).returncode)

    def sweep(self, live):
        """Once a newer unreferenced chunk is swept, the fixture's chunks have been checked too."""
        stray = HalfUpload(self.cluster, BUCKET, "stray", content("stray", 20 * MIB), gateway=0)
        stray.send(9 * MIB)
        wait_for_chunks(self.cluster, live + 1)
        self.restart(SWEEP_AGE="5s")
        stray.close()
        wait_for_chunks(self.cluster, live)
        self.restart(SWEEP_AGE="24h")

    def restart(self, **settings):
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            node.environment.update(settings)
        self.cluster.start(seconds=120)

    def complete_upload(self):
        s3, upload = self.cluster.s3(), self.manifest["upload"]
        target = {"Bucket": BUCKET, "Key": upload["key"], "UploadId": upload["id"]}
        uploads = s3.list_multipart_uploads(Bucket=BUCKET)["Uploads"]
        self.assertEqual([entry["UploadId"] for entry in uploads], [upload["id"]])
        parts = s3.list_parts(**target)["Parts"]
        self.assertEqual(
            [{name: p[name] for name in upload["part"]} for p in parts], [upload["part"]]
        )
        head = content("first part", 5 * MIB)
        added = s3.upload_part(**target, PartNumber=1, Body=head, ChecksumAlgorithm="CRC32")
        first = {"PartNumber": 1, "ETag": added["ETag"], "ChecksumCRC32": added["ChecksumCRC32"]}
        s3.complete_multipart_upload(**target, MultipartUpload={"Parts": [first, upload["part"]]})
        got = s3.get_object(Bucket=BUCKET, Key=upload["key"])
        self.assertTrue(got["Body"].read() == head + content(upload["key"], upload["size"]))
        self.assertEqual({name: got[name] for name in upload["headers"]}, upload["headers"])


@pytest.mark.early
class Release010(FixtureCase):
    release = "0.1.0"

    @pytest.mark.core("releases")
    @pytest.mark.quick
    def test_everything_reads_back(self):
        """the objects, keys and open upload of 0.1.0 work"""
        self.read_back()

    @pytest.mark.early
    def test_later_features(self):
        """all data and keys of 0.1.0 work, and its buckets stay private until their settings change"""
        (stored,) = (o for o in self.manifest["objects"] if o["bucket"] != BUCKET)
        old, body = {"Bucket": stored["bucket"], "Key": stored["key"]}, content(stored["key"], stored["size"])
        self.check_unfinalized()
        self.check_finalized()
        self.check_acls_are_disabled()
        self.check_access_control(old["Bucket"])
        features_v3.check_null_version(self, self.cluster.s3(), old, body)
        self.publish()

    def test_wrong_key_at_the_first_start(self):
        """0.1.0 has no key ring, so a gateway goes by the stored objects, and creates no ring from a wrong key"""
        gateway = self.cluster.node("g1")
        key, gateway.environment["ENCRYPTION_KEY"] = gateway.environment["ENCRYPTION_KEY"], secrets.token_hex(32)
        for node in self.cluster.nodes:
            node.start()
        wait_until("the refusal", lambda: "not the cluster's" in http_get(gateway.address, "/ready")[1], 120)
        gateway.terminate()
        gateway.environment["ENCRYPTION_KEY"] = key
        self.read_back()

    def check_access_control(self, bucket):
        """A bucket of the release belongs to the built-in account, and blocks public access."""
        cluster, s3 = self.cluster, self.cluster.s3()
        run(cluster, "account", "create", "alice")
        key = self.admin("key", "create", "--account", "alice")
        alice = s3_client(cluster.endpoint, key["id"], key["secret"])
        self.assertEqual(alice.list_buckets()["Buckets"], [])
        self.assertRaisesRegex(ClientError, "AccessDenied", alice.list_objects_v2, Bucket=bucket)
        statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}"}
        public = {"Bucket": bucket, "Policy": json.dumps({"Statement": [statement]})}
        self.assertRaisesRegex(ClientError, "AccessDenied", s3.put_bucket_policy, **public)
        s3.delete_public_access_block(Bucket=bucket)
        s3.put_bucket_policy(**public)
        self.assertEqual(http_get(cluster.node("g1").address, f"/{bucket}")[0], 200)
        rules = s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]["Rules"]
        self.assertEqual(rules, [{"ObjectOwnership": "BucketOwnerEnforced"}])

    def check_acls_are_disabled(self):
        """A bucket of the release keeps the settings that it reported, and accepts the same ACLs."""
        s3 = self.cluster.s3()
        rules = s3.get_bucket_ownership_controls(Bucket=BUCKET)["OwnershipControls"]["Rules"]
        self.assertEqual(rules, [{"ObjectOwnership": "BucketOwnerEnforced"}])
        blocks = s3.get_public_access_block(Bucket=BUCKET)["PublicAccessBlockConfiguration"]
        self.assertEqual(list(blocks.values()), [True] * 4)
        where = {"Bucket": BUCKET, "Key": "acl"}
        for canned in ["private", "bucket-owner-read", "bucket-owner-full-control"]:
            s3.put_object(**where, ACL=canned)
        acl = s3.get_object_acl(**where)
        s3.put_object_acl(**where, AccessControlPolicy={"Owner": acl["Owner"], "Grants": acl["Grants"]})
        for call in [s3.put_object, s3.put_object_acl]:
            with self.assertRaisesRegex(ClientError, "AccessControlListNotSupported"):
                call(**where, ACL="public-read")
        s3.delete_object(**where)

    def publish(self):
        """An object of the release becomes public only after both settings are deleted."""
        s3 = self.cluster.s3()
        stored = next(o for o in self.manifest["objects"] if o["bucket"] == BUCKET)
        where = {"Bucket": BUCKET, "Key": stored["key"]}
        s3.delete_bucket_ownership_controls(Bucket=BUCKET)
        with self.assertRaisesRegex(ClientError, "BlockPublicAcls"):
            s3.put_object_acl(**where, ACL="public-read")
        s3.delete_public_access_block(Bucket=BUCKET)
        s3.put_object_acl(**where, ACL="public-read")
        got = self.cluster.s3(signature_version=UNSIGNED).get_object(**where)
        self.assertEqual(got["Body"].read(), content(stored["key"], stored["size"]))


class Release020(FixtureCase):
    release = "0.2.0"

    @pytest.mark.core("releases")
    @pytest.mark.quick
    def test_everything_reads_back(self):
        """all data of 0.2.0 is read, and its policies and locks hold"""
        self.read_back()

    @pytest.mark.early
    def test_later_features(self):
        """all data of 0.2.0 is read, and its policies and locks hold, before and after finalization"""
        self.check_unfinalized()
        self.check_features()
        self.check_finalized()
        features_v3.Check(self, self.cluster, self.manifest["features_v3"]).run()
        backups = self.admin("backup", "list")["backups"]
        self.assertEqual([backup["id"] for backup in backups], [self.manifest["backup"]])

    @pytest.mark.core("conversion")
    def test_erasure_coding(self):
        """chunks of 0.2.0 convert to 3+2, and read back without two of its nodes"""
        cluster = self.cluster
        for name in ("s4", "s5"):
            cluster.add_storage(name)
        # The fixture's chunks are below the usual minimum. The largest has a block for each data fragment.
        self.restart(DST_TEST_CODED_BYTES_MIN="1", DST_TESTS="1")
        self.assertIn("cluster: off", cluster.dstnode("erasure").stdout)
        self.wait_for_checksums()
        large = [stored["key"] for stored in self.manifest["objects"] if stored["size"] > MIB // 8]
        copies = {chunk for key in large for chunk in inspect(cluster).objects()[key]}
        self.assertTrue(copies)

        def unfinished_chunks(audit):
            return [*(copies & live_chunks(audit)), *audit.missing(live_chunks(audit))]

        set_profile(cluster, "3+2")
        wait_for_none(cluster, unfinished_chunks)
        self.assertEqual(len(coded_chunks(inspect(cluster))), len(copies))
        self.check_features()
        for name in ("s1", "s2"):
            cluster.node(name).kill()
        self.check_objects(cluster.s3())

    @pytest.mark.early
    def test_dead_nodes(self):
        """a coordinator and a storage node that never start delay only finalization"""
        cluster, dead = self.cluster, ["c1", "s1"]
        cluster.wait_ready([node.start() for node in cluster.nodes if node.name not in dead], seconds=120)
        self.check_features()
        status = self.admin("upgrade", "status")
        self.assertEqual((status["activeFeatureVersion"], status["blockers"]), (FLOOR, dead))
        self.assertIn("c1, s1", run(cluster, "upgrade", "finalize", code=1).stderr)
        self.start_healthy()
        self.finalize()
        self.check_features()

    @pytest.mark.early
    def test_backup(self):
        """the backup of 0.2.0 is verified, and restored after the loss of all coordinators"""
        cluster, first = self.cluster, self.cluster.node("c1")
        backup = cluster.directory / "backups" / self.manifest["backup"]
        for node in cluster.of("coordinator"):
            shutil.rmtree(node.data)
        verified = offline(first, "backup", "verify", backup, **cluster.client_environment())
        self.assertEqual(verified.returncode, 0, verified.stderr)
        self.assertIn("every block", verified.stdout)
        restored = offline(first, "restore", "--from", backup, "--yes", "--json")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        report = json.loads(restored.stdout)
        self.assertEqual(report["cluster"], self.manifest["cluster"])
        self.assertEqual((report["finalizedUpgrade"], "s1" in report["outdatedNodes"]), (True, True))
        cluster.start(seconds=120)
        self.assertEqual(self.admin("hold", "status")["hold"]["cause"], "restore")
        self.assertEqual(self.feature_version(), FLOOR)
        self.check_features()


class Version4Tests:
    """The tests that the two general fixtures of a release share, from 0.3.0 on."""

    def unpack(self, archive):
        cluster = super().unpack(archive)
        for node in cluster.nodes:
            node.environment.update(DST_TEST_CODED_BYTES_MIN="1", DST_TESTS="1")
        return cluster

    def start_source(self):
        """Call before the fixture starts. Waits while another test of this fixture has the source's address."""
        migration = self.manifest["migration"]
        what = f"{migration['host']}:{StallingSource.PORT} is free"
        source = wait_until(what, lambda: StallingSource(migration["host"], migration["copied"]), 600)
        self.addCleanup(source.close)
        self.addCleanup(self.cluster.kill_all)
        return source

    def migrate_up_to(self, source, versions):
        def is_copied():
            status = self.admin("migrate", "status")
            found = (status["id"], status["state"], status["copied"]["versions"], status["failures"])
            self.assertEqual(found, (self.manifest["migration"]["id"], "running", versions, 0), status)
            return True

        source.allow(versions)
        wait_until(f"{versions} versions are copied", is_copied, pause=0.3)

    @contextmanager
    def migration_paused(self):
        """A running migration would count the stalled versions as failures after about 100 seconds."""
        self.admin("migrate", "pause")
        yield
        self.admin("migrate", "resume")

    def finish_migration(self, source):
        self.migrate_up_to(source, source.VERSIONS)
        self.assertEqual(source.requested, set(source.numbers[self.manifest["migration"]["copied"] :]))
        self.assertEqual(self.admin("migrate", "finish")["state"], "finished")
        source.requested.clear()
        s3 = s3_client(self.cluster.endpoint, *self.manifest["migration"]["key"])
        expected = [(source.key(number), str(number)) for number in source.numbers]
        self.assertEqual([(one["Key"], one["VersionId"]) for one in version_listing(s3, source.BUCKET)], expected)
        for key, version in expected:
            got = s3.get_object(Bucket=source.BUCKET, Key=key, VersionId=version)
            self.assertEqual((got["Body"].read().decode(), got["ETag"]), (source.BODY, source.ETAG))
        self.assertEqual(source.requested, set())

    def check_degraded_reads(self):
        def reconstructed():
            return Scrape(self.cluster.of("gateway")[0]).value("dst_erasure_reconstructed_blocks_total")

        with self.without_data_fragments():
            before = reconstructed()
            self.stored().contents()
            self.assertGreater(reconstructed(), before)
            self.check_objects(self.cluster.s3())

    def test_queues_and_migration_continue(self):
        """data, fragments and IAM work, and events and the migration continue, before and after finalization"""
        source = self.start_source()
        self.start_healthy()
        self.migrate_up_to(source, 2 * self.manifest["migration"]["copied"])
        with self.migration_paused():
            self.check_features()
            self.stored().deliver_events("early")
            self.check_degraded_reads()
            self.start_healthy()
        self.finalize()
        with self.migration_paused():
            self.check_features()
            self.stored().deliver_events("late")
            self.stored().replicate(needs_review=self.release.startswith("0.3.0"))
        self.finish_migration(source)
        self.assertEqual([one["id"] for one in self.admin("backup", "list")["backups"]], [self.manifest["backup"]])
        self.check_degraded_reads()

    @pytest.mark.early
    def test_backup_with_data(self):
        """the backup is verified, and restored into a new cluster with other secrets"""
        backups, key = self.cluster.directory / "backups", self.encryption_key()
        self.addCleanup(self.cluster.close)
        self.cluster = AllInOneCluster("restored", METADATA_RANGES=1, STALE_UPLOADS_EXPIRY="off", **features_v3.SETTINGS)
        (node,) = self.cluster.start().nodes
        for command in ("verify", "restore"):
            done = offline(node, "backup", command, backups, **self.cluster.client_environment(), ENCRYPTION_KEY=key)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.check_features()
        self.complete_upload()


class ClusterTests(Version4Tests):
    def encryption_key(self):
        return self.manifest["secrets"]["ENCRYPTION_KEY"]

    @contextmanager
    def without_data_fragments(self):
        """The profile is 2+1."""
        self.cluster.node(self.manifest["fragments"][0]).kill()
        yield

    def read_back(self):
        self.start_source()
        super().read_back()

    def test_maintenance(self):
        """an index rebuild, garbage collection, the sweep and a key rotation lose nothing of the release"""
        source = self.start_source()
        source.allow(source.VERSIONS)
        self.check_unfinalized()
        self.check_finalized()
        self.stored().run()
        # With each node down in turn, every fragment is needed.
        for node in self.cluster.of("storage"):
            node.kill()
            self.stored().contents()
            self.cluster.start()


class SingleNodeTests(Version4Tests):
    def make_cluster(self, **settings):
        cluster = AllInOneCluster("release", REQUIRE_MOUNTS="false", CAPACITY_GB="1GiB", **settings)
        paths = [str(cluster.directory / disk) for disk in self.manifest["disks"]]
        cluster.nodes[0].environment["DATA_PATHS"] = ",".join(paths)
        return cluster

    def encryption_key(self):
        return self.cluster.secrets()["ENCRYPTION_KEY"]

    def disks_to_lose(self):
        return self.manifest["fragments"][:2]

    @contextmanager
    def without_data_fragments(self):
        """The profile is 3+2."""
        (node,) = self.cluster.nodes
        lost = [self.cluster.directory / disk for disk in self.disks_to_lose()]
        node.terminate()
        for disk in lost:
            disk.rename(disk.with_suffix(".lost"))
        self.cluster.start()
        self.assertEqual([Scrape(node).value("dst_disk_up", disk=str(disk)) for disk in lost], [0, 0])
        yield
        node.terminate()
        for disk in lost:
            disk.with_suffix(".lost").rename(disk)


class Release030(ClusterTests, FixtureCase):
    release = "0.3.0"

    @pytest.mark.core("releases")
    @pytest.mark.quick
    def test_everything_reads_back(self):
        """all data of 0.3.0 is read, and its policies, locks and IAM identities hold"""
        self.read_back()


class Release030SingleNode(SingleNodeTests, FixtureCase):
    release = "0.3.0-all"


class Version5Tests:
    """The tests of every fixture from 0.4.0 on."""

    # Catalogue files and chunk indexes.
    database_count = None

    @pytest.mark.early
    def test_page_checksums(self):
        """every catalogue file and chunk index has page checksums, which the current code accepts"""
        files = stored_v5.database_files(self.cluster.directory)
        self.assertEqual(len(files), self.database_count)
        for file in files:
            self.assertTrue(has_checksums(file), file)
            with connect(file, "ro") as database:
                self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)], file)


class Release040(Version5Tests, ClusterTests, FixtureCase):
    release, database_count = "0.4.0", 3 * 3 + 3

    @pytest.mark.core("releases")
    @pytest.mark.quick
    def test_everything_reads_back(self):
        """all data of 0.4.0 is read, and its policies, locks and IAM identities hold"""
        self.read_back()


class Release040SingleNode(Version5Tests, SingleNodeTests, FixtureCase):
    release, database_count = "0.4.0-all", 3 * 2 + 5

    def disks_to_lose(self):
        """Those without a catalogue replica, data fragments first. The replica in DATA_PATH counts for the first disk."""
        replicas = [*stored_v5.replica_places(self.cluster.directory), self.manifest["disks"][0]]
        return [disk for disk in self.manifest["fragments"] if disk not in replicas][:2]


@pytest.mark.early
class Release040Disks(Version5Tests, FixtureCase):
    """Catalogue replicas on three of four disks, and both stripe layouts without DST_TEST_CODED_BYTES_MIN."""

    release, database_count = "0.4.0-disks", 3 * 2 + 4

    def make_cluster(self, **settings):
        return stored_v5.node_with_disks("release", self.manifest["disks"], **settings)

    def check_contents(self):
        self.assertEqual(differences(self.manifest["objects"], record(self.cluster.s3(), BUCKET)), [])

    def check_without(self, disk):
        """The node starts, reads and writes without a disk."""
        (node,), s3, lost = self.cluster.nodes, self.cluster.s3(), self.cluster.directory / disk
        node.kill()
        shutil.rmtree(lost)
        self.cluster.start(seconds=120)
        self.assertEqual(Scrape(node).value("dst_disk_up", disk=str(lost)), 0)
        self.check_contents()
        s3.put_object(Bucket=BUCKET, Key="new", Body=b"new")
        self.assertEqual(s3.get_object(Bucket=BUCKET, Key="new")["Body"].read(), b"new")
        s3.delete_object(Bucket=BUCKET, Key="new")

    @pytest.mark.early
    def test_stored_formats(self):
        """three disks have a replica and the secrets, and only the small chunk's last stripe is split"""
        directory, block = self.cluster.directory, 64 * 1024 + 16
        places = stored_v5.replica_places(directory)
        self.assertEqual(len(set(places) & set(self.manifest["disks"])), 3)
        self.assertEqual(len({(directory / disk / "secrets/encryption-key").read_text() for disk in places}), 1)
        small, large = ([size for _, size in chunk] for chunk in stored_v5.stored_fragments(directory))
        # After one stripe, 1,026 bytes and a tag are left.
        self.assertEqual(small, [block + 348, block + 348, block + 346, block + 348])
        self.assertEqual(large, [6 * block, 5 * block, 5 * block, 6 * block])

    def test_both_layouts(self):
        """both layouts are read before and after finalization, and decoded without a replica's disk"""
        directory = self.cluster.directory
        small, large = ({disk for disk, _ in chunk[:3]} for chunk in stored_v5.stored_fragments(directory))
        # At most two of the three replicas share a disk with a parity fragment.
        lost = max(small & large & set(stored_v5.replica_places(directory)))
        self.start_healthy()
        self.check_contents()
        self.finalize()
        self.check_contents()
        self.check_without(lost)
        self.assertGreater(Scrape(self.cluster.nodes[0]).value("dst_erasure_reconstructed_blocks_total"), 0)

    @pytest.mark.early
    def test_without_the_first_disk(self):
        """before finalization, the release's copies of the catalogue and the secrets replace the originals"""
        self.check_without(next(self.cluster.directory.glob("*/coordinator")).parent.name)
        self.assertEqual(self.cluster.status()["cluster"], self.manifest["cluster"])
        self.assertEqual(self.feature_version(), FLOOR)


class LayerTests(Version5Tests):
    """Three scheduled backups with data, of which each adds a layer to every range."""

    database_count = 2 + 1

    def make_cluster(self, **settings):
        cluster = AllInOneCluster("release", **settings)
        self.target = cluster.directory / "backups"
        return cluster

    def succeed(self, node, *command, **settings):
        done = offline(node, *command, **settings)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def verify(self, backup):
        key = self.cluster.secrets()["ENCRYPTION_KEY"]
        report = self.succeed(self.cluster.nodes[0], "backup", "verify", self.target, "--id", backup, ENCRYPTION_KEY=key)
        self.assertIn("every block", report)

    def check_restore(self, backup, expected):
        """Into a new cluster with other secrets."""
        key = self.cluster.secrets()["ENCRYPTION_KEY"]
        with closing(AllInOneCluster("restored", METADATA_RANGES=1)) as restored:
            settings = {**restored.start().client_environment(), "ENCRYPTION_KEY": key}
            self.succeed(restored.nodes[0], "backup", "restore", self.target, "--id", backup, **settings)
            self.assertEqual(differences(expected, record(restored.s3(), BUCKET)), [])

    @pytest.mark.early
    def test_backups(self):
        """every backup of the chain is verified, and the last is restored with its data"""
        ids = [backup["id"] for backup in self.manifest["backups"]]
        chains = [stored_v5.layer_chains(manifest) for manifest in stored_v5.backup_manifests(self.target)]
        self.assertEqual(chains, [[ids[:length]] * 2 for length in (1, 2, 3)])
        for name in ("system", "range-1"):
            base, *layers = (next(self.target.glob(f"data/*/catalogue/{name}-{one}.layer")).stat().st_size for one in ids)
            self.assertTrue(all(0 < size < base for size in layers), (base, layers))
        for backup in ids:
            self.verify(backup)
        self.check_restore(ids[-1], self.manifest["backups"][-1]["objects"])

    def test_earlier_backups(self):
        """the base and the first layer are restored without the changes that followed"""
        for backup in self.manifest["backups"][:-1]:
            self.check_restore(backup["id"], backup["objects"])

    def test_catalogue_restore(self):
        """the catalogue is restored from its layers, and is not finalized"""
        (node,) = self.cluster.nodes
        shutil.rmtree(node.data / "coordinator")
        self.succeed(node, "restore", "--from", self.target, "--yes")
        self.cluster.start(seconds=120)
        self.assertEqual(self.admin("hold", "status")["hold"]["cause"], "restore")
        self.assertEqual(self.feature_version(), FLOOR)
        self.assertEqual(differences(self.manifest["backups"][-1]["objects"], record(self.cluster.s3(), BUCKET)), [])

    def test_chain_continues(self):
        """scheduled backups add to the release's layers, before and after finalization"""
        ids = [backup["id"] for backup in self.manifest["backups"]]
        # It is not healthy, because its next scheduled backup is overdue.
        self.cluster.start(seconds=120)
        self.assertEqual(differences(self.manifest["backups"][-1]["objects"], record(self.cluster.s3(), BUCKET)), [])
        before = stored_v5.scheduled_backup(self.cluster, self.target)
        self.assertEqual(stored_v5.layer_chains(before), [[*ids, before["id"]]] * 2)
        self.cluster.start(seconds=120)
        self.finalize()
        self.cluster.s3().put_object(Bucket=BUCKET, Key="finalized", Body=content("finalized", 9000))
        expected = record(self.cluster.s3(), BUCKET)
        after = stored_v5.scheduled_backup(self.cluster, self.target)
        self.assertIn(ids, [chain[: len(ids)] for chain in stored_v5.layer_chains(after)])
        self.verify(after["id"])
        self.check_restore(after["id"], expected)


class Release040Layers(LayerTests, FixtureCase):
    release = "0.4.0-layers"

    def record_this_target(self):
        """The records of the backups name the directory in which the fixture was written, after its length."""
        old, new = b"/tmp/dst-fixture-ibeygxpn/backups", bytes(self.target)
        old, new = bytes([len(old)]) + old, bytes([len(new) % 128 + 128, len(new) // 128]) + new
        with connect(self.cluster.nodes[0].data / "coordinator/catalogue/system.sqlite") as database, database:
            for row, value in database.execute("SELECT row, value FROM backups").fetchall():
                self.assertIn(old, value)
                database.execute("UPDATE backups SET value = ? WHERE row = ?", [value.replace(old, new), row])

    def test_target_without_a_marker(self):
        """the release's target is missed while it is absent; then it gets a marker, and its backups restore"""
        cluster, (node,), first = self.cluster, self.cluster.nodes, self.manifest["backups"][0]
        self.assertEqual(list(self.target.glob("target-*")), [])
        self.record_this_target()
        aside = self.target.rename(cluster.directory / "share")
        node.environment.update(stored_v5.LAYERED_BACKUPS, BACKUP_TARGET=str(self.target), BACKUP_INTERVAL="4s")
        s3 = cluster.start(seconds=120).s3()
        wait_until("the problem", lambda: "is absent" in "".join(cluster.status()["backup"]["problems"]))
        s3.put_object(Bucket=BUCKET, Key="new", Body=content("new", 9000))
        self.finalize()
        self.assertFalse(self.target.exists())
        offset = node.log.stat().st_size
        aside.rename(self.target)
        wait_until("a read-back", lambda: "readBackAgeSeconds" in cluster.status()["backup"], 120)
        self.assertNotIn(b"scheduled backup failed", node.log.read_bytes()[offset:])
        self.assertEqual((cluster.status()["backup"]["problems"], len(list(self.target.glob("target-*")))), ([], 1))
        expected = record(s3, BUCKET)
        self.assertEqual(node.terminate(), 0)
        self.check_restore(stored_v5.backup_manifests(self.target)[-1]["id"], expected)
        self.check_restore(first["id"], first["objects"])

    def test_undo_is_off_until_told(self):
        """a cluster from before undo keeps no history until it has a window"""
        cluster, (node,) = self.cluster, self.cluster.nodes
        # This setting would turn undo off in a new cluster too.
        del node.environment["GARBAGE_GRACE"]
        s3 = cluster.start(seconds=120).s3()
        objects = contents(s3, BUCKET)
        self.assertIn("Undo is off", undo(cluster, "restore", BUCKET, "--since", "1h", code=1))
        too_early = instant()
        self.restart(UNDO_WINDOW="1h")
        wait_until("the window", lambda: undo(cluster, "list", BUCKET)["bucket"]["windowMilliseconds"] == 3_600_000)
        at = instant()
        s3.delete_object(Bucket=BUCKET, Key="kept/chunked")
        s3.put_object(Bucket=BUCKET, Key="kept/inline", Body=b"new")
        self.assertIn("complete only since", undo(cluster, "rewind", BUCKET, "--at", too_early, code=1))
        undo(cluster, "rewind", BUCKET, "--at", at)
        self.assertEqual(contents(s3, BUCKET), objects)


@pytest.mark.early
class Release040Takeover(Version5Tests, FixtureCase):
    """A paused take-over, with the volume that MinIO wrote."""

    release, database_count = "0.4.0-takeover", 2 + 1
    # Later times on the volume would mean that MinIO has run again.
    tar_flags = ("--warning=no-timestamp",)

    def make_cluster(self, **settings):
        cluster = stored_v5.node_on_volume("release", settings["ROOT_ACCESS_KEY"], settings["ROOT_SECRET_KEY"])
        self.volume = cluster.directory / "volume"
        return cluster

    def check_contents(self):
        found = features_v3.plain({bucket: record(self.cluster.s3(), bucket) for bucket in self.manifest["buckets"]})
        for bucket, expected in self.manifest["buckets"].items():
            self.assertEqual(differences(expected, found[bucket]), [])
        reader = s3_client(self.cluster.endpoint, *minio_sample.USER)
        self.assertEqual(reader.get_object(Bucket="early", Key="locked")["Body"].read(), b"locked")
        self.assertRaisesRegex(ClientError, "AccessDenied", reader.put_object, Bucket="late", Key="new")
        s3_client(self.cluster.endpoint, *minio_sample.SERVICE_ACCOUNT).head_object(Bucket="late", Key="parts")

    def migrate(self, *arguments, code=0):
        return json.loads(run(self.cluster, "migrate", *arguments, "--json", code=code).stdout)

    def minio_keys(self, bucket):
        directory = self.volume / bucket
        return {str(path.parent.relative_to(directory)) for path in directory.rglob("xl.meta")}

    def start_paused(self):
        self.cluster.start(seconds=120)
        self.assertEqual(self.cluster.status()["cluster"], self.manifest["cluster"])
        status = self.migrate("status")
        self.assertEqual((status["id"], status["state"], status["isPaused"]), (self.manifest["migration"], "running", True))
        self.assertNotIn("MinIO has run on this volume again", self.cluster.nodes[0].log.read_text())
        self.check_contents()

    def finish(self):
        self.migrate("resume", "--rate", "unlimited")
        status = self.migrate("status", "--wait")
        self.assertEqual((status["id"], status["state"], status["failures"]), (self.manifest["migration"], "finished", 0))

    @pytest.mark.early
    def test_stored_formats(self):
        """MinIO's files are all there, and the catalogue has only some of their keys"""
        layout = json.loads((self.volume / ".minio.sys/format.json").read_text())
        state = json.loads((self.volume / ".dstorage/.takeover").read_text().partition("\n")[2])
        self.assertEqual((layout["format"], state["source"]), ("xl-single", f"minio-volume://{layout['id']}"))
        self.assertEqual((state["isFinished"], state["needsStart"]), (False, False))
        keys = self.minio_keys("late")
        self.assertEqual(keys, {entry["Key"] for entry in self.manifest["buckets"]["late"]} | {"later/deleted"})
        stored = set(stored_v5.stored_keys(self.volume))
        self.assertLessEqual({"history", "locked", "file/1", "file/2", "later/replaced"}, stored)
        self.assertLessEqual({"later/grüße + 東京", "parts"}, keys - stored)

    @pytest.mark.early
    def test_finishes_and_is_reclaimed(self):
        """copied and uncopied objects and MinIO's users work; the take-over finishes, is verified and reclaimed"""
        self.start_paused()
        self.finalize()
        self.check_contents()
        self.finish()
        # After the finish, a client's deletion is a difference, and a reclaim keeps the key on a copied volume.
        verified = self.migrate("verify", "--deep", code=2)
        self.assertEqual([(one["key"], one["kind"]) for one in verified["differences"]], [("later/deleted", "missing")])
        reclaimed = self.migrate("reclaim", "--yes", "--accept-failures", code=2)
        self.assertEqual([one["key"] for one in reclaimed["kept"]], ["later/deleted"])
        self.assertEqual((self.minio_keys("early"), self.minio_keys("late")), (set(), {"later/deleted"}))
        self.restart()
        self.check_contents()

    @pytest.mark.early
    def test_reclaims_in_steps(self):
        """a reclaim deletes just what the release has copied or recorded as changed, and a second one the rest"""
        self.start_paused()
        # The failures of the release's first pass are still listed.
        self.assertIn("Nothing was deleted", self.migrate("reclaim", "--yes", code=1)["error"])
        self.assertEqual(self.migrate("reclaim", "--yes", "--accept-failures")["keptCount"], 0)
        uncopied = {entry["Key"] for entry in self.manifest["buckets"]["late"]} - set(self.manifest["copied"])
        self.assertEqual((self.minio_keys("early"), self.minio_keys("late")), (set(), uncopied))
        self.check_contents()
        self.finish()
        self.assertTrue(self.migrate("reclaim", "--yes")["isComplete"])
        self.assertEqual([path.name for path in self.volume.iterdir()], [".dstorage"])
        self.restart()
        self.check_contents()
        self.finalize()
        self.check_contents()


class Release050(Release040):
    release = "0.5.0"

    @pytest.mark.core("releases")
    @pytest.mark.quick
    def test_everything_reads_back(self):
        """all data of 0.5.0 is read, and its policies, locks and IAM identities hold"""
        self.read_back()


class Release050SingleNode(Release040SingleNode):
    release = "0.5.0-all"


class Release050Disks(Release040Disks):
    release = "0.5.0-disks"

    def test_lineage(self):
        """each replica has recorded a quorum that it was part of"""
        # The content follows a version and a checksum.
        lineages = [json.loads(path.read_bytes()[5:]) for path in self.cluster.directory.glob("*/*/lineage")]
        self.assertEqual([one["confirmed"] in one["known"] for one in lineages], [True] * 3)


class Release050Layers(LayerTests, FixtureCase):
    release = "0.5.0-layers"

    def test_target_identity(self):
        """the release's marker stays when a backup is added"""
        (marker,) = self.target.glob("target-*")
        written = marker.read_bytes()
        self.cluster.start(seconds=120)
        stored_v5.scheduled_backup(self.cluster, self.target)
        self.assertEqual([path.read_bytes() for path in self.target.glob("target-*")], [written])


class Release050Order(FixtureCase):
    """Two backups, of which the first has the later date."""

    release = "0.5.0-order"

    def make_cluster(self, **settings):
        return AllInOneCluster("release", **settings)

    def test_newest_backup(self):
        """a restore chooses the backup that records that it follows the other"""
        (node,), (first, second), target = self.cluster.nodes, self.manifest["backups"], self.cluster.directory / "backups"
        self.assertGreater(first, second)
        self.assertIn(first, (target / second / "follows").read_text())
        shutil.rmtree(node.data / "coordinator")
        restored = offline(node, "restore", "--from", target, "--yes")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.cluster.start(seconds=120)
        self.assertEqual(differences(self.manifest["objects"], record(self.cluster.s3(), BUCKET)), [])

    def test_order_without_a_record(self):
        """without `follows`, which releases before 0.5.0 did not write, a restore does not guess"""
        (node,), target = self.cluster.nodes, self.cluster.directory / "backups"
        (target / self.manifest["backups"][1] / "follows").unlink()
        shutil.rmtree(node.data / "coordinator")
        self.assertIn("select one with --id", offline(node, "restore", "--from", target, "--yes").stderr)


class Release050Takeover(Release040Takeover):
    release = "0.5.0-takeover"


@pytest.mark.early
class Release050Undo(Version5Tests, FixtureCase):
    """An undo history, which the deletion hold keeps from expiring."""

    release, database_count = "0.5.0-undo", 2 + 1

    def make_cluster(self, **settings):
        return AllInOneCluster("release", **settings)

    def start(self):
        """It is not healthy, because of the hold."""
        self.cluster.start(seconds=120)
        return stored_v6.Check(self, self.cluster, self.manifest["features_v6"])

    def test_before_finalization(self):
        """removed objects, versions and a bucket come back; the queued event and the upload's condition are kept"""
        stored = self.start()
        stored.history()
        stored.bring_back()
        stored.deliver_event()
        stored.complete_upload()
        self.assertEqual(self.feature_version(), FLOOR)

    def test_after_finalization(self):
        """the history is restored after finalization, and the objects outlive the rest of it"""
        stored = self.start()
        self.finalize()
        stored.history()
        stored.bring_back()
        self.admin("hold", "release")
        for bucket in stored_v6.WITH_HISTORY:
            undo(self.cluster, "purge", bucket)
        live = [one for objects in stored.stored["before"].values() for one in objects if one["Size"] == stored_v6.CHUNKED]
        wait_for_chunks(self.cluster, len(live))
        stored.earlier_objects()


@pytest.mark.early
class Release050Killed(Version5Tests, FixtureCase):
    """Killed while only c1 had applied the last acknowledged requests. c3 had caught up by snapshots."""

    release, database_count = "0.5.0-killed", 3 * 2 + 1

    def make_cluster(self, **settings):
        return Cluster("release", 3, 1, 1, "1GiB", REPLICATION_FACTOR=1, **settings)

    def check_contents(self):
        """With a key that was also created in the last requests."""
        s3 = s3_client(self.cluster.endpoint, self.manifest["key"]["id"], self.manifest["key"]["secret"])
        for bucket, expected in self.manifest["buckets"].items():
            self.assertEqual(differences(expected, record(s3, bucket)), [])

    @pytest.mark.early
    def test_stored_formats(self):
        """no log begins at the first entry, that of c3 follows snapshots, and two catalogues lag their logs"""
        for node in self.cluster.of("coordinator"):
            logs, lags = range_logs(node.data), node.name != "c1"
            found = {name: (log.compacted > 0, log.snapshot > 0) for name, log in logs.items()}
            self.assertEqual(found, dict.fromkeys(("system", "range-1"), (True, node.name == "c3")), node.name)
            self.assertEqual([count > 0 for count in unapplied_commands(node.data).values()], [lags] * 2, node.name)
            self.assertEqual("parts" in stored_v5.stored_keys(node.data), not lags, node.name)

    def test_replay(self):
        """without c1, every acknowledged request is replayed from the logs; c3 serves from its snapshots"""
        self.cluster.wait_ready([node.start() for node in self.cluster.nodes if node.name != "c1"], seconds=120)
        self.check_contents()
        self.start_healthy()
        make_leader(self.cluster, self.cluster.node("c3"))
        self.check_contents()
        self.start_healthy()
        self.finalize()
        self.check_contents()


class EveryRelease(unittest.TestCase):
    seconds_max = 1800

    @pytest.mark.early
    def test_each_fixture_has_tests(self):
        own = [case for name, case in globals().items() if name.startswith("Release")]
        self.assertCountEqual(
            [f"release-{case.release}.json" for case in own],
            [path.name for path in FIXTURES.glob("release-*.json")],
        )

    @pytest.mark.long
    def test_twenty_years_later(self):
        """the same tests once every certificate, token, pin and tombstone has expired"""
        with tempfile.TemporaryDirectory() as directory:
            later = subprocess.run(
                [sys.executable, "-m", "unittest", "test_release_fixture", "-k", "test_release_fixture.Release"],
                cwd=HERE,
                env={
                    **os.environ,
                    "PYTHONPATH": f"{HERE.parent / 'support'}:{HERE.parent / 'faults'}",
                    **clock_ahead(Path(directory), 20 * 366 * 86400),
                },
                capture_output=True,
                text=True,
                check=False,
            )
        self.assertEqual(later.returncode, 0, later.stdout + later.stderr)
