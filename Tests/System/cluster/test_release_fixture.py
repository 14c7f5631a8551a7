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
from contextlib import contextmanager
from pathlib import Path

import pytest
from botocore import UNSIGNED
from botocore.exceptions import ClientError

import features_v3
import stored_v4
from all_in_one import AllInOneCluster
from bucket_record import version_listing
from chunk_counts import wait_for_chunks
from cluster import Cluster, clock_ahead, free_ports, http_get, s3_client, wait_until
from content import MIB, content
from exposition import Scrape
from first_release import FirstReleaseChecks
from fragments import coded_chunks, inspect, live_chunks, set_profile, wait_for_none
from half_upload import HalfUpload
from key_rotation import rotate_encryption_key
from sqlite_files import has_checksums
from stalling_source import StallingSource
from test_recovery import offline

HERE = Path(__file__).resolve().parent
FIXTURES = HERE.parents[1] / "Fixtures"
BUCKET = "fixture"


class FixtureCase(unittest.TestCase):
    """Each test has its own copy of the fixture of `release`, whose logs stay if it fails."""

    release = None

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
        subprocess.run(["tar", "-xmJf", archive, "-C", cluster.directory], check=True)
        return cluster

    def start_healthy(self):
        self.cluster.start(seconds=120)
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 120, 0.5)
        report = self.cluster.status()
        self.assertEqual(report["cluster"], self.manifest["cluster"])
        self.assertEqual({n["label"]: n["id"] for n in report["nodes"]}, self.manifest["nodes"])

    def check_unfinalized(self, feature_version):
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
        self.assertEqual(self.admin("upgrade", "status")["activeFeatureVersion"], feature_version)

    def admin(self, *command):
        def run():
            done = self.cluster.dstnode(*command, "--json")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return json.loads(done.stdout)

        return wait_until(" ".join(command), run, pause=0.5)

    def finalize(self):
        wait_until("finalization", lambda: not self.admin("upgrade", "finalize")["isPending"], pause=0.5)
        files = [*self.cluster.directory.glob("**/catalogue/*.sqlite"), *self.cluster.directory.glob("**/index.sqlite")]
        wait_until("page checksums in every file", lambda: files and all(map(has_checksums, files)), 120)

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
            answer = self.cluster.dstnode("bucket", "list", "--owner", "dstorage", "--json")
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
        """A gateway goes by the key ring or, as 0.1.0 has none, by the stored objects."""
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


@pytest.mark.quick
class Release010(FirstReleaseChecks, FixtureCase):
    release = "0.1.0"

    def test_everything_reads_back(self):
        """all data and keys of 0.1.0 work; later features are refused until finalization"""
        (stored,) = (o for o in self.manifest["objects"] if o["bucket"] != BUCKET)
        old, body = {"Bucket": stored["bucket"], "Key": stored["key"]}, content(stored["key"], stored["size"])
        self.check_unfinalized(feature_version=2)
        self.check_acls_are_disabled("finish the upgrade")
        self.assert_new_features_refused(old, body)
        self.check_finalized()
        self.check_acls_are_disabled("AccessControlListNotSupported")
        self.check_access_control(old["Bucket"])
        self.check_null_version(old, body)
        self.publish()

    def check_acls_are_disabled(self, refusal):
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
            with self.assertRaisesRegex(ClientError, f"(?i){refusal}"):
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

    def check_features(self):
        features_v3.Check(self, self.cluster, self.manifest["features_v3"]).run()

    @pytest.mark.quick
    def test_everything_reads_back(self):
        """all data of 0.2.0 is read, and its policies and locks hold, before and after finalization"""
        self.check_unfinalized(feature_version=3)
        self.check_features()
        self.check_finalized()
        self.check_features()
        backups = self.admin("backup", "list")["backups"]
        self.assertEqual([backup["id"] for backup in backups], [self.manifest["backup"]])

    def test_erasure_coding(self):
        """chunks of 0.2.0 convert to 3+2 after finalization, and read back without two of its nodes"""
        cluster = self.cluster
        for name in ("s4", "s5"):
            cluster.add_storage(name)
        # The fixture's chunks are below the usual minimum. The largest has a block for each data fragment.
        self.restart(DST_TEST_CODED_BYTES_MIN="1")
        self.assertIn("finish the upgrade", cluster.dstnode("erasure", "set", "3+2").stderr.lower())
        self.assertIn("feature version 4", cluster.dstnode("erasure", "pause").stderr)
        self.assertIn("cluster: off", cluster.dstnode("erasure").stdout)
        self.finalize()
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

    @pytest.mark.quick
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
        self.assertEqual((report["finalizedUpgrade"], report["outdatedNodes"]), (False, []))
        cluster.start(seconds=120)
        self.assertEqual(self.admin("hold", "status")["hold"]["cause"], "restore")
        self.assertEqual(self.admin("upgrade", "status")["activeFeatureVersion"], 3)
        self.check_keys()
        self.check_features()


class Version4Tests:
    """The tests that both fixtures of a release share, from 0.3.0 on."""

    feature_version = 4

    def unpack(self, archive):
        cluster = super().unpack(archive)
        for node in cluster.nodes:
            node.environment["DST_TEST_CODED_BYTES_MIN"] = "1"
        return cluster

    def start_source(self):
        """Call before the fixture starts. Waits while another test of this fixture has the source's address."""
        migration = self.manifest["migration"]
        what = f"{migration['host']}:{StallingSource.PORT} is free"
        source = wait_until(what, lambda: StallingSource(migration["host"], migration["copied"]), 600)
        self.addCleanup(source.close)
        self.addCleanup(self.cluster.kill_all)
        return source

    def stored(self):
        return stored_v4.Check(self, self.cluster, self.manifest["features_v4"])

    def check_features(self):
        self.check_keys()
        features_v3.Check(self, self.cluster, self.manifest["features_v3"]).run()
        self.stored().run()

    def migrate_up_to(self, source, versions):
        def is_copied():
            status = self.admin("migrate", "status")
            found = (status["id"], status["state"], status["copied"]["versions"], status["failures"])
            self.assertEqual(found, (self.manifest["migration"]["id"], "running", versions, 0), status)
            return True

        source.allow(versions)
        wait_until(f"{versions} versions are copied", is_copied, pause=0.3)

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

    @pytest.mark.quick
    def test_everything_reads_back(self):
        """data, fragments and IAM work, and events and the migration continue, before and after finalization"""
        source = self.start_source()
        self.start_healthy()
        self.check_features()
        self.stored().deliver_events("early")
        self.migrate_up_to(source, 2 * self.manifest["migration"]["copied"])
        self.check_degraded_reads()
        self.start_healthy()
        self.assertEqual(self.admin("upgrade", "status")["activeFeatureVersion"], self.feature_version)
        self.finalize()
        self.assertGreater(self.admin("upgrade", "status")["activeFeatureVersion"], self.feature_version)
        self.check_features()
        self.stored().deliver_events("late")
        self.stored().replicate()
        self.finish_migration(source)
        self.assertEqual([one["id"] for one in self.admin("backup", "list")["backups"]], [self.manifest["backup"]])
        self.check_degraded_reads()

    @pytest.mark.quick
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


class Release030(Version4Tests, FixtureCase):
    release = "0.3.0"

    def encryption_key(self):
        return self.manifest["secrets"]["ENCRYPTION_KEY"]

    @contextmanager
    def without_data_fragments(self):
        """The profile is 2+1."""
        self.cluster.node(self.manifest["fragments"][0]).kill()
        yield

    def test_maintenance(self):
        """an index rebuild, garbage collection, the sweep and a key rotation lose nothing of 0.3.0"""
        source = self.start_source()
        source.allow(source.VERSIONS)
        self.check_unfinalized(self.feature_version)
        self.check_finalized()
        self.stored().run()
        # With each node down in turn, every fragment is needed.
        for node in self.cluster.of("storage"):
            node.kill()
            self.stored().contents()
            self.cluster.start()


class Release030SingleNode(Version4Tests, FixtureCase):
    release = "0.3.0-all"

    def make_cluster(self, **settings):
        cluster = AllInOneCluster("release", REQUIRE_MOUNTS="false", CAPACITY_GB="1GiB", **settings)
        paths = [str(cluster.directory / disk) for disk in self.manifest["disks"]]
        cluster.nodes[0].environment["DATA_PATHS"] = ",".join(paths)
        return cluster

    def encryption_key(self):
        return self.cluster.secrets()["ENCRYPTION_KEY"]

    @contextmanager
    def without_data_fragments(self):
        """The profile is 3+2."""
        (node,) = self.cluster.nodes
        lost = [self.cluster.directory / disk for disk in self.manifest["fragments"][:2]]
        node.terminate()
        for disk in lost:
            disk.rename(disk.with_suffix(".lost"))
        self.cluster.start()
        self.assertEqual([Scrape(node).value("dst_disk_up", disk=str(disk)) for disk in lost], [0, 0])
        yield
        node.terminate()
        for disk in lost:
            disk.with_suffix(".lost").rename(disk)


class EveryRelease(unittest.TestCase):
    @pytest.mark.quick
    def test_each_fixture_has_tests(self):
        own = [case for case in FixtureCase.__subclasses__() if case.__module__ == __name__]
        self.assertCountEqual(
            [f"release-{case.release}.json" for case in own],
            [path.name for path in FIXTURES.glob("release-*.json")],
        )

    @pytest.mark.extended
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
