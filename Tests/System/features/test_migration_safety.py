"""What a migration from a real MinIO must not lose, revive or allow: hidden keys, undeletes, restarts and rights."""

import json
import os
import re
import shutil
import subprocess
from datetime import datetime, timedelta, timezone

import pytest
from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import DSTNODE, http_get, s3_client, wait_until
from event_receivers import Webhook
from migration_case import MigrationCase
from source_stores import MinIO, SourceProxy
from targets import add_target, run, wait_drained
from vault_server import VaultServer, needs_vault

TAGS = {"TagSet": [{"Key": "kept", "Value": "yes"}]}
RULE = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 30}}


def read(s3, bucket, key, **options):
    """The object's bytes, or the error's code."""
    try:
        return s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()
    except ClientError as error:
        return error.response["Error"]["Code"]


def contents(s3, bucket):
    listed = s3.list_objects_v2(Bucket=bucket).get("Contents", [])
    return {entry["Key"]: read(s3, bucket, entry["Key"]) for entry in listed}


def rule_status(s3, bucket):
    return s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"][0]["Status"]


def put(s3, bucket, *keys, body=b"old", **options):
    """Returns the last version id."""
    return [s3.put_object(Bucket=bucket, Key=key, Body=body, **options).get("VersionId") for key in keys][-1]


class SafetyCase(MigrationCase):
    def copy(self, *buckets):
        return self.start(*[f"--bucket={name}" for name in buckets], "--interval", "1h", "--wait")

    def paused(self, *buckets):
        self.copy(*buckets)
        self.migrate("pause")

    def failed_keys(self):
        return [failure["key"] for failure in json.loads(self.migrate("failures", "--json").stdout)["failures"]]


class HiddenKeys(SafetyCase):
    @pytest.mark.core("migrate")
    def test_what_clients_have_read_survives(self):
        bucket = self.source_bucket(versioned=True)
        hidden = ["w/sales/1", "w/sales/2", "w/direct", "w/sales/n/deep/1", "w/sales/n/deep/2", "a/m/x/1"]
        put(self.old, bucket, *hidden, "w/sales/n", "w", "a/m", "w-1", "w0")
        self.old.delete_object(Bucket=bucket, Key="a/m")
        self.copy(bucket)
        self.assertEqual(self.new.list_objects_v2(Bucket=bucket, Prefix="w/sales/")["KeyCount"], 3)
        for key in ("w/direct", "w/sales/n/deep/1", "a/m/x/1"):
            self.assertEqual(read(self.new, bucket, key), b"old")
        self.assertIn("w/sales/2", self.migrate("verify", code=2).stdout)
        self.assertIn("--accept-hidden-keys", self.migrate("finish", code=2).stdout)
        self.assertEqual(self.failed_keys(), ["a/m/", "w/", "w/sales/n/"])
        self.migrate("finish", "--accept-hidden-keys")
        self.assertEqual(sorted(contents(self.new, bucket)), sorted([*hidden, "w/sales/n", "w", "w-1", "w0"]))
        self.migrate("verify", "--deep", "--from", self.source.url, "--bucket", bucket)

    def test_an_empty_object_with_the_name_of_a_folder_is_suspect(self):
        bucket = self.source_bucket()
        put(self.old, bucket, "lake/warehouse", "_SUCCESS", "empty.txt", body=b"")
        report = json.loads(self.start("--bucket", bucket, "--dry-run", "--json").stdout)
        self.assertEqual([each["subject"] for each in report["omissions"] if each["bucket"]], ["keys under lake/warehouse/"])
        self.copy(bucket)
        self.migrate("finish", code=2)
        self.assertEqual(self.failed_keys(), ["lake/warehouse/"])
        self.assertIn("backup create --with-data", self.migrate("finish", "--accept-hidden-keys").stdout)

    def test_a_lone_delete_marker_and_an_empty_partition_are_suspect(self):
        bucket = self.source_bucket()
        self.old.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        put(self.old, bucket, "day=1", body=b"")
        put(self.old, bucket, "reports/1", "deleted")
        version = put(self.old, bucket, "reports")
        for key in ("reports", "deleted"):
            self.old.delete_object(Bucket=bucket, Key=key)
        self.old.delete_object(Bucket=bucket, Key="reports", VersionId=version)
        self.copy(bucket)
        self.migrate("finish", code=2)
        self.assertEqual(sorted(self.failed_keys()), ["day=1/", "reports/"])

    def test_a_folder_object_reveals_its_keys(self):
        bucket, keys = self.source_bucket(), ["f", "f/", "f/1", "f/a", "f/sub/b", "g"]
        put(self.old, bucket, *keys, body=b"")
        report = json.loads(self.start("--bucket", bucket, "--dry-run", "--json").stdout)
        self.assertEqual(report["total"]["objects"], len(keys))
        self.copy(bucket)
        self.migrate("finish", "--accept-hidden-keys")
        self.assertEqual(list(contents(self.new, bucket)), keys)

    def test_copies_follow_the_source_after_they_become_hidden(self):
        bucket = self.source_bucket(versioned=True)
        put(self.old, bucket, "w/changed", "w/deleted", "w/deleted-later", "w/sub/1")
        self.old.delete_object(Bucket=bucket, Key="w/deleted")
        self.paused(bucket)
        put(self.old, bucket, "w", "w/changed", "w/sub/2", body=b"new")
        self.old.delete_object(Bucket=bucket, Key="w/deleted-later")
        self.migrate("finish", code=2)
        self.migrate("finish", "--accept-hidden-keys")
        self.assertEqual(
            contents(self.new, bucket), {"w": b"new", "w/changed": b"new", "w/sub/1": b"old", "w/sub/2": b"new"})

    def test_the_versions_of_a_hidden_key_keep_their_order(self):
        bucket = self.source_bucket(versioned=True)
        put(self.old, bucket, "w")
        self.paused(bucket)
        older = {key: put(self.old, bucket, key) for key in ("w/tagged", "w/uncovered", "w/deleted")}
        marker = self.old.delete_object(Bucket=bucket, Key="w/deleted")["VersionId"]
        newer = {key: put(self.old, bucket, key, body=b"new") for key in older}
        self.new.put_object_tagging(Bucket=bucket, Key="w/tagged", VersionId=older["w/tagged"], Tagging=TAGS)
        with self.refused("InvalidRequest"):
            self.new.delete_object(Bucket=bucket, Key="w/uncovered", VersionId=newer["w/uncovered"])
        self.assertEqual(read(self.new, bucket, "w/uncovered", VersionId=older["w/uncovered"]), b"old")
        self.assertEqual(read(self.new, bucket, "w/deleted", VersionId=marker), "MethodNotAllowed")
        for key in ("w/uncovered", "w/deleted"):
            self.new.delete_object(Bucket=bucket, Key=key, VersionId=newer[key])
        expected = {"w/tagged": b"new", "w/uncovered": b"old", "w/deleted": "NoSuchKey"}
        self.assertEqual({key: read(self.new, bucket, key) for key in expected}, expected)
        self.migrate("finish", "--accept-hidden-keys")
        self.assertEqual({key: read(self.new, bucket, key) for key in expected}, expected)
        self.assertEqual(read(self.new, bucket, "w/deleted", VersionId=marker), "MethodNotAllowed")


class LostCopies(SafetyCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("lost-copies", REPLICATION_FACTOR=1, REQUIRE_MOUNTS="false")
        cluster.nodes[0].environment["DATA_PATHS"] = f"{cluster.directory}/disk{{1...3}}"
        return cluster

    def test_finish_copies_again_what_a_disk_has_lost(self):
        bucket, data = self.source_bucket(), os.urandom(300_000)
        plain, tagged = ([f"{name}-{number}" for number in range(40)] for name in ("plain", "tagged"))
        put(self.old, bucket, *plain, *tagged, body=data)
        self.copy(bucket)
        for key in tagged:
            self.new.put_object_tagging(Bucket=bucket, Key=key, Tagging=TAGS)
        self.cluster.kill_all()
        shutil.rmtree(self.cluster.directory / "disk3")
        (self.cluster.directory / "disk3").mkdir()
        self.cluster.start()

        def lost_node():
            nodes = json.loads(run(self.cluster, "status", "--json", code=None).stdout)["nodes"]
            return next((node["id"] for node in nodes if node.get("membership") == "lost"), None)

        lost = wait_until("the disk is marked lost", lost_node)
        self.assertIn(f"node remove {lost} --force", self.migrate("finish", "--timeout", "3s", code=1).stderr)
        run(self.cluster, "node", "remove", lost, "--force")
        self.migrate("finish", code=2)
        failed = self.failed_keys()
        self.assertTrue(failed and set(failed) < set(tagged), failed)
        put(self.new, bucket, *failed, body=data)
        self.migrate("finish")
        self.assertEqual(contents(self.new, bucket), dict.fromkeys(plain + tagged, data))


class ClientChanges(SafetyCase):
    def test_an_uncovered_delete_marker_follows_the_source(self):
        bucket = self.source_bucket(versioned=True)
        put(self.old, bucket, "key")
        marker = self.old.delete_object(Bucket=bucket, Key="key")["VersionId"]
        self.paused(bucket)
        self.new.delete_object(Bucket=bucket, Key="key", VersionId=put(self.new, bucket, "key", body=b"new"))
        self.old.delete_object(Bucket=bucket, Key="key", VersionId=marker)
        self.migrate("finish")
        self.assertEqual(read(self.new, bucket, "key"), b"old")

    def test_a_version_that_a_client_depends_on_survives_its_expiry(self):
        bucket, expiring = self.source_bucket(versioned=True), {}

        def fill(name):
            """Returns the newer versions, which the client deletes."""
            for kind in ("undeleted", "uncovered", "tagged"):
                expiring[f"{kind}-{name}"] = put(self.old, bucket, f"{kind}-{name}")
            put(self.old, bucket, f"tagged-{name}", body=b"new")
            marker = self.old.delete_object(Bucket=bucket, Key=f"undeleted-{name}")["VersionId"]
            newer = [put(self.old, bucket, f"uncovered-{name}", body=b"new") for _ in range(2)]
            return [{"Key": f"undeleted-{name}", "VersionId": marker}] + [
                {"Key": f"uncovered-{name}", "VersionId": version} for version in newer]

        deleted = fill("copied")
        self.paused(bucket)
        deleted += fill("uncopied")
        self.assertNotIn("Errors", self.new.delete_objects(Bucket=bucket, Delete={"Objects": deleted}))
        for key, version in expiring.items():
            if key.startswith("tagged"):
                self.new.put_object_tagging(Bucket=bucket, Key=key, VersionId=version, Tagging=TAGS)
            self.old.delete_object(Bucket=bucket, Key=key, VersionId=version)
        self.migrate("finish")
        for key, version in expiring.items():
            named = {"VersionId": version} if key.startswith("tagged") else {}
            self.assertEqual(read(self.new, bucket, key, **named), b"old", key)

    def test_deleting_what_is_not_copied_sends_one_event(self):
        plain, versioned = self.source_bucket("events"), self.source_bucket("events-versions", versioned=True)
        put(self.old, plain, "copied")
        self.paused(plain, versioned)
        hook = self.enterContext(Webhook())
        add_target(self.cluster, "app", hook.type, hook.url)
        rule = {"QueueArn": "arn:dstorage:sqs::app:webhook", "Events": ["s3:ObjectRemoved:*"]}
        for name in (plain, versioned):
            self.new.put_bucket_notification_configuration(
                Bucket=name, NotificationConfiguration={"QueueConfigurations": [rule]})
        put(self.old, plain, "single", "batch")
        version = put(self.old, versioned, "by-id")
        for _ in range(2):
            for key in ("copied", "single", "absent"):
                self.new.delete_object(Bucket=plain, Key=key)
            self.new.delete_objects(Bucket=plain, Delete={"Objects": [{"Key": "batch"}, {"Key": "absent-too"}]})
            self.new.delete_object(Bucket=versioned, Key="by-id", VersionId=version)
        wait_drained(self.cluster, "notification")
        objects = [record["s3"]["object"] for event in hook.events() for record in event["Records"]]
        self.assertEqual(sorted(each["key"] for each in objects), ["batch", "by-id", "copied", "single"])
        self.assertIn(version, [each.get("versionId") for each in objects])


class TakenUpAgain(SafetyCase):
    def changed(self):
        """A bucket in a paused migration, and what it must hold in the end."""
        bucket = self.source_bucket()
        put(self.old, bucket, "kept", "deleted", "replaced", "tagged")
        self.paused(bucket)
        put(self.old, bucket, "uncopied", "deleted-uncopied")
        put(self.new, bucket, "replaced", "written", body=b"new")
        self.new.put_object_tagging(Bucket=bucket, Key="tagged", Tagging=TAGS)
        for key in ("deleted", "deleted-uncopied"):
            self.new.delete_object(Bucket=bucket, Key=key)
        return bucket, {"kept": b"old", "replaced": b"new", "tagged": b"old", "uncopied": b"old", "written": b"new"}

    def back_up(self, backups):
        """Returns the warnings."""
        return run(self.cluster, "backup", "create", "--with-data", "--to", backups).stderr

    def restore(self, cluster, *arguments):
        environment = {**cluster.client_environment(), "ENCRYPTION_KEY": self.cluster.secrets()["ENCRYPTION_KEY"]}
        subprocess.run([DSTNODE, "backup", "restore", *arguments], env=environment, check=True, timeout=300)

    def assert_finishes(self, bucket, expected, notice):
        self.assertIn(notice, self.start("--bucket", bucket, "--dry-run").stdout)
        self.assertIn(notice, self.copy(bucket).stdout)
        self.assertEqual(contents(self.new, bucket), expected)
        self.migrate("verify", "--deep")
        self.migrate("finish")
        self.assertEqual(contents(self.new, bucket), expected)
        self.assertEqual(self.new.get_object_tagging(Bucket=bucket, Key="tagged")["TagSet"], TAGS["TagSet"])

    def test_after_cancel(self):
        bucket, expected = self.changed()
        self.migrate("cancel", "--yes")
        self.new.delete_object(Bucket=bucket, Key="kept")
        put(self.new, bucket, "uncopied", body=b"later")
        put(self.old, bucket, "added")
        del expected["kept"]
        self.assert_finishes(bucket, expected | {"uncopied": b"later", "added": b"old"}, "It continues")

    def test_after_a_restore_into_a_new_cluster(self):
        bucket, expected = self.changed()
        self.old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [RULE]})
        self.copy(bucket)
        backups = self.cluster.directory / "whole-backups"
        self.assertIn("a migration is running", self.back_up(backups))
        self.cluster.nodes[0].wait_for_log("the backup lacks the objects that the running migration has not copied")
        other = AllInOneCluster("migration-restored")
        self.addCleanup(other.close)
        other.start()
        self.restore(other, backups)
        run(other, "hold", "release")
        s3, there = other.s3(), other.client_environment()
        self.assertEqual(rule_status(s3, bucket), "Disabled")
        self.migrate("start", "--from", self.source.url, "--bucket", bucket, **there)
        self.migrate("finish", **there)
        self.assertEqual((contents(s3, bucket), rule_status(s3, bucket)), (expected, "Enabled"))

    def test_a_restore_remembers_the_hidden_keys_that_clients_have_read(self):
        bucket, backups = self.source_bucket(), self.cluster.directory / "hidden-backups"
        put(self.old, bucket, "w/sales/1", "w/sales/2", "w/top", "w")
        self.paused(bucket)
        self.assertEqual([read(self.new, bucket, key) for key in ("w/sales/1", "w/top")], [b"old"] * 2)
        self.back_up(backups)
        other = AllInOneCluster("migration-hidden")
        self.addCleanup(other.close)
        self.restore(other.start(), backups, "--bucket", bucket)
        there = other.client_environment()
        self.migrate("start", "--from", self.source.url, "--bucket", bucket, **there)
        self.migrate("finish", code=2, **there)
        self.migrate("finish", "--accept-hidden-keys", **there)
        self.assertEqual(list(contents(other.s3(), bucket)), ["w", "w/sales/1", "w/sales/2", "w/top"])

    def test_copies_that_were_edited_before_the_finish_stay_visible_and_are_verified(self):
        bucket = self.source_bucket(versioned=True)
        version = put(self.old, bucket, "kept", "expired")
        self.copy(bucket)
        self.new.put_object_tagging(Bucket=bucket, Key="expired", Tagging=TAGS)
        self.old.delete_object(Bucket=bucket, Key="expired", VersionId=version)
        self.migrate("finish")
        self.copy(bucket)
        self.assertEqual(contents(self.new, bucket), {"expired": b"old", "kept": b"old"})
        self.assertEqual(json.loads(self.migrate("verify", "--deep", "--json").stdout)["comparedBytes"], len(b"old"))

    def test_a_version_that_a_peer_has_deleted_stays_deleted(self):
        bucket = self.source_bucket(versioned=True)
        version = put(self.old, bucket, "kept", "deleted")
        self.copy(bucket)
        self.migrate("cancel", "--yes")
        peer = AllInOneCluster("migration-peer")
        self.addCleanup(peer.close)
        peer.start().s3().create_bucket(Bucket=bucket)
        peer.s3().put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        rule = {
            "Status": "Enabled", "Prefix": "", "ExistingObjectReplication": {"Status": "Enabled"},
            "Destination": {"Bucket": f"arn:dstorage:mirror::peer:{bucket}"}}
        for site, other in ((self.cluster, peer), (peer, self.cluster)):
            add_target(site, "peer", "s3", other.endpoint, secrets={"access-key": other.access_key, "secret-key": other.secret_key})
            site.s3().put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": "", "Rules": [rule]})
            run(site, "replication", "wait", bucket)
        peer.s3().delete_object(Bucket=bucket, Key="deleted", VersionId=version)
        run(peer, "replication", "wait", bucket)
        self.assertIn("has a replication configuration", self.start("--bucket", bucket, code=1).stderr)
        self.new.delete_bucket_replication(Bucket=bucket)
        self.copy(bucket)
        self.migrate("finish")
        self.assertEqual(list(contents(self.new, bucket)), ["kept"])

    def test_deletes_bind_although_nothing_was_copied(self):
        bucket = self.source_bucket()
        self.paused(bucket)
        put(self.old, bucket, "deleted", "kept")
        self.new.delete_object(Bucket=bucket, Key="deleted")
        self.migrate("cancel", "--yes")
        self.copy(bucket)
        self.assertEqual(list(contents(self.new, bucket)), ["kept"])

    def test_without_a_record_the_operator_is_told_that_deleted_objects_return(self):
        bucket, expected = self.changed()
        put(self.old, bucket, "unreadable")
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        proxy.fail(f"/{bucket}/unreadable", 403, "AccessDenied")
        self.start("--bucket", bucket, url=proxy.url)
        self.migrate("finish", "--accept-failures")
        returned = dict.fromkeys(["deleted", "deleted-uncopied", "unreadable"], b"old")
        self.assert_finishes(bucket, expected | returned, "objects that were deleted here return")

    def test_after_a_restore_of_a_finished_one(self):
        bucket, expected = self.changed()
        self.migrate("finish")
        self.new.delete_object(Bucket=bucket, Key="kept")
        backups = self.cluster.directory / "backups"
        self.back_up(backups)
        for key in contents(self.new, bucket):
            self.new.delete_object(Bucket=bucket, Key=key)
        self.new.delete_bucket(Bucket=bucket)
        self.restore(self.cluster, backups, "--bucket", bucket)
        self.old.delete_object(Bucket=bucket, Key="uncopied")
        put(self.old, bucket, "added")
        del expected["kept"]
        self.assert_finishes(bucket, expected | {"added": b"old"}, "It had finished")

    def test_locks_and_settings(self):
        bucket = self.source_bucket(locked=True)
        until = datetime.now(timezone.utc) + timedelta(days=9)
        put(self.old, bucket, "first", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
        self.old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [RULE]})
        self.source.mc("anonymous", "set", "download", f"source/{bucket}")
        self.copy(bucket)
        self.migrate("cancel", "--yes")
        self.new.delete_bucket_policy(Bucket=bucket)
        put(self.old, bucket, "second")
        self.copy(bucket)
        self.migrate("finish")
        self.assertEqual(list(contents(self.new, bucket)), ["first", "second"])
        self.assertEqual(rule_status(self.new, bucket), "Enabled")
        self.assertEqual(http_get(self.cluster.nodes[0].address, f"/{bucket}/first")[0], 403)

    def test_another_source_is_refused(self):
        bucket, _ = self.changed()
        self.migrate("cancel", "--yes")
        for key in contents(self.old, bucket):
            self.old.delete_object(Bucket=bucket, Key=key)
        self.old.delete_bucket(Bucket=bucket)
        put(self.old, self.source_bucket(bucket), "kept", body=b"other")
        self.assertIn("from another source", self.start("--bucket", bucket, code=1).stderr)


@needs_vault
class Encrypted(SafetyCase):
    @classmethod
    def make_source(cls):
        return MinIO(kms=True)

    @classmethod
    def make_cluster(cls):
        cls.vault = VaultServer()
        cls.addClassCleanup(cls.vault.close)
        cls.vault.create_key(MinIO.KMS_KEY)
        return AllInOneCluster("migration-rights", **cls.vault.settings(MinIO.KMS_KEY))

    def kms_bucket(self):
        bucket = self.source_bucket()
        self.source.mc("encrypt", "set", "sse-kms", MinIO.KMS_KEY, f"source/{bucket}")
        self.source.mc("anonymous", "set", "download", f"source/{bucket}")
        return bucket

    def test_a_kms_deny_binds_before_and_after_the_copy(self):
        bucket = self.kms_bucket()
        put(self.old, bucket, "copied")
        self.paused(bucket)
        put(self.old, bucket, "uncopied")
        policy = self.cluster.directory / "no-kms.json"
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
            {"Effect": "Deny", "Action": "kms:Decrypt", "Resource": "*"}]}))
        key = json.loads(run(self.cluster, "key", "create", "--json", "--policy", str(policy)).stdout)
        denied = s3_client(self.cluster.endpoint, key["id"], key["secret"])
        target = {"Bucket": self.bucket("plain-target"), "Key": "copy"}
        upload = {**target, "UploadId": self.new.create_multipart_upload(**target)["UploadId"], "PartNumber": 1}
        for name in ("copied", "uncopied"):
            where = {"Bucket": bucket, "Key": name}
            self.assertEqual(read(self.new, bucket, name), b"old")
            self.assertEqual(read(denied, bucket, name), "AccessDenied")
            self.assertEqual(denied.head_object(**where)["ContentLength"], 3)
            self.assertEqual(http_get(self.cluster.nodes[0].address, f"/{bucket}/{name}")[0], 403)
            with self.refused("403"):
                denied.head_object(**where, ChecksumMode="ENABLED")
            with self.refused("AccessDenied"):
                denied.get_object_attributes(**where, ObjectAttributes=["Checksum"])
            with self.refused("AccessDenied"):
                denied.copy_object(**target, CopySource=where)
            with self.refused("AccessDenied"):
                denied.upload_part_copy(**upload, CopySource=where)

    def test_the_dry_run_reports_anonymous_downloads_that_would_stop(self):
        by_default, by_object = self.kms_bucket(), self.source_bucket("public-with-one-kms-object")
        self.source.mc("anonymous", "set", "download", f"source/{by_object}")
        put(self.old, by_object, "k", ServerSideEncryption="aws:kms", SSEKMSKeyId=MinIO.KMS_KEY)
        text = self.start("--bucket", by_default, "--bucket", by_object, "--dry-run").stdout
        self.assertEqual(sorted(re.findall(r"(\S+): anonymous access", text)), sorted([by_default, by_object]))

    def test_an_encrypted_folder_object(self):
        bucket = self.source_bucket()
        self.source.mc("encrypt", "set", "sse-s3", f"source/{bucket}")
        put(self.old, bucket, "folder/", "tagged/", body=b"")
        self.copy(bucket)
        self.migrate("verify", "--deep")
        self.new.put_object_tagging(Bucket=bucket, Key="tagged/", Tagging=TAGS)
        self.assertEqual(read(self.new, bucket, "folder/"), b"")
        self.migrate("finish")
