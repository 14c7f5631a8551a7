"""`dstnode backup restore`: a whole cluster or one bucket, from a backup with data."""

import base64
import json
import secrets
import shutil
import subprocess
import tempfile
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from access_case import policy
from all_in_one import AllInOneCluster
from bucket_record import differences, record, version_listing
from cluster import DSTNODE, Cluster, s3_client, wait_until
from content import KIB, MIB, content
from erasure_case import CUSTOMER_KEY
from event_receivers import Webhook
from fragments import inspect, wait_for_coded_writes
from iam_case import aws_client, create_user
from source_stores import MinIO, needs_sources
from targets import add_target, delivery_status, run, subscribe, wait_drained
from vault_server import VaultServer, needs_vault

SETTINGS = {"SSE_C_ALLOW_HTTP": "true", "METADATA_RANGES": 2, "GARBAGE_GRACE": "1s"}
RULES = {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 30}}]}
GETTERS = (
    "get_bucket_versioning", "get_object_lock_configuration", "get_bucket_tagging", "get_bucket_acl",
    "get_bucket_lifecycle_configuration", "get_bucket_policy",
)


def report(cluster, *arguments, code=0):
    return json.loads(run(cluster, *arguments, "--json", code=code).stdout)


def settings_of(s3, bucket):
    return {name: {**getattr(s3, name)(Bucket=bucket), "ResponseMetadata": None} for name in GETTERS}


def set_versioning(s3, bucket, status="Enabled"):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def upload_parts(s3, sizes, **where):
    """Returns the arguments that complete the upload."""
    where["UploadId"] = s3.create_multipart_upload(**where)["UploadId"]
    parts = [
        {"PartNumber": n, "ETag": s3.upload_part(**where, PartNumber=n, Body=content(f"part-{n}", size))["ETag"]}
        for n, size in enumerate(sizes, 1)
    ]
    return {**where, "MultipartUpload": {"Parts": parts}}


def fill_locked(s3, name):
    """Returns the address of a version under compliance retention."""
    bucket = {"Bucket": name}
    s3.create_bucket(**bucket, ObjectLockEnabledForBucket=True)
    s3.complete_multipart_upload(**upload_parts(s3, (5 * MIB, 100), **bucket, Key="history"))
    s3.delete_object(**bucket, Key="history")
    for size in (0, 100, 20 * KIB):
        s3.put_object(
            **bucket, Key="history", Body=content("history", size), Tagging=f"size={size}", Metadata={"a": "b"},
            ContentType="text/plain", ChecksumAlgorithm="SHA256", StorageClass="STANDARD_IA",
        )
    locked = s3.put_object(
        **bucket, Key="locked é", Body=content("locked", MIB + 1), ObjectLockLegalHoldStatus="ON",
        ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=datetime.now(timezone.utc) + timedelta(days=9),
    )
    s3.delete_object(**bucket, Key="locked é")
    rule = {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}
    s3.put_object_lock_configuration(**bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})
    s3.put_bucket_tagging(**bucket, Tagging={"TagSet": [{"Key": "team", "Value": "a"}]})
    s3.put_bucket_lifecycle_configuration(**bucket, LifecycleConfiguration=RULES)
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{name}/denied"}
    s3.put_bucket_policy(**bucket, Policy=policy(deny))
    return {**bucket, "Key": "locked é", "VersionId": locked["VersionId"]}


class RestoreCase(unittest.TestCase):
    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.clusters = []
        self.target = Path(tempfile.mkdtemp(prefix="dst-restore-"))
        self.key = {"ENCRYPTION_KEY": secrets.token_hex(32)}
        try:
            return super().run(result)
        finally:
            shutil.rmtree(self.target)
            for cluster in self.clusters:
                cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def start(self, cluster):
        self.clusters.append(cluster)
        return cluster.start(180)

    def single(self, **settings):
        return self.start(AllInOneCluster("restore", **SETTINGS, **settings))

    def back_up(self, cluster):
        return report(cluster, "backup", "create", "--with-data", "--to", self.target)["id"]

    def launch(self, cluster, *flags, key=None):
        process = subprocess.Popen(
            [DSTNODE, "backup", "restore", self.target, "--json", "--work-dir", cluster.directory, *flags],
            env={**cluster.client_environment(), **(self.key if key is None else key)},
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        )
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0):
        """Returns the report, or the message of a failure."""
        output, errors = process.communicate(timeout=400)
        self.assertEqual(process.returncode, code, output + errors)
        return json.loads(output) if code in (0, 2) else errors

    def restore(self, cluster, *flags, code=0, key=None):
        return self.finish(self.launch(cluster, *flags, key=key), code)

    def assert_bucket(self, s3, bucket, expected):
        self.assertEqual(differences(expected, record(s3, bucket)), [])

    def assert_denied(self, call, **arguments):
        self.assertRaisesRegex(ClientError, "AccessDenied", call, **arguments)


class WholeCluster(RestoreCase):
    """Five storage nodes with copies and fragments lose every disk, and their CLUSTER_SECRET."""

    def setUp(self):
        old = self.start(Cluster("lost", 1, 5, 1, ERASURE_CODING="3+2", **SETTINGS, **self.key))
        s3 = old.s3()
        s3.create_bucket(Bucket="plain")
        wait_for_coded_writes(old, "plain")
        run(old, "erasure", "set", "3+2", "--bucket", "plain")
        s3.put_object(Bucket="plain", Key="large", Body=content("large", 8 * MIB + 5))
        s3.put_object(Bucket="plain", Key="null", Body=b"first")
        for status in ("Enabled", "Suspended", "Enabled"):
            set_versioning(s3, "plain", status)
            s3.put_object(Bucket="plain", Key="null", Body=content(status, 30 * KIB))
        self.upload = upload_parts(s3, (MIB,), Bucket="plain", Key="open")
        s3.create_bucket(Bucket="secret")
        for size in (10, MIB):
            s3.put_object(Bucket="secret", Key=str(size), Body=content("secret", size), **CUSTOMER_KEY)
        run(old, "bucket", "quota", "secret", "--size", "1KiB")
        self.create_identities(old)
        self.locked = fill_locked(self.owner(old, "hers"), "hers")
        self.assertTrue(inspect(old).fragments())
        self.expected = {name: record(self.owner(old, name), name) for name in ("plain", "hers")}
        self.described = self.describe(old)
        self.back_up(old)
        old.close()

    def owner(self, cluster, bucket):
        return s3_client(cluster.endpoint, *self.alice) if bucket == "hers" else cluster.s3()

    def create_identities(self, old):
        for command in (("create", "alice"), ("create", "gone"), ("delete", "gone"), ("limit", "alice", "--size", "1GiB")):
            run(old, "account", *command)
        keys = [report(old, "key", "create", *flags) for flags in (("--account", "alice"), ("--bucket", "secret"), ())]
        self.alice, self.restricted, self.disabled = [(key["id"], key["secret"]) for key in keys]
        run(old, "key", "disable", self.disabled[0])
        iam = aws_client("iam", old.endpoint, (old.access_key, old.secret_key))
        self.reader = create_user(iam, {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"})["Key"]

    def describe(self, cluster):
        s3 = cluster.s3()
        return {
            "buckets": s3.list_buckets()["Buckets"],
            "usage": report(cluster, "bucket", "list"),
            "settings": settings_of(self.owner(cluster, "hers"), "hers"),
            "uploads": s3.list_multipart_uploads(Bucket="plain")["Uploads"],
            "users": report(cluster, "account", "list"),
            "keys": [{**key, "lastUsedMilliseconds": 0} for key in report(cluster, "key", "list")["keys"]],
            "iam": aws_client("iam", cluster.endpoint, (cluster.access_key, cluster.secret_key)).list_users()["Users"],
        }

    def check_identities(self, new):
        alice, restricted, disabled, reader = (
            s3_client(new.endpoint, *key) for key in (self.alice, self.restricted, self.disabled, self.reader)
        )
        self.assert_denied(alice.put_object, Bucket="hers", Key="denied")
        self.assert_denied(alice.delete_object, **self.locked)
        newest = alice.put_object(Bucket="hers", Key="history", Body=b"new")["VersionId"]
        ids = [entry["VersionId"] for entry in self.expected["hers"]]
        self.assertEqual([entry["VersionId"] for entry in version_listing(alice, "hers")], [newest, *ids])
        self.assertEqual(restricted.list_objects_v2(Bucket="secret")["KeyCount"], 2)
        self.assert_denied(restricted.list_objects_v2, Bucket="plain")
        self.assertRaisesRegex(ClientError, "is disabled", disabled.list_buckets)
        reader.head_object(Bucket="plain", Key="large")
        self.assert_denied(reader.put_object, Bucket="plain", Key="large")
        self.assertIn("--reuse-name", run(new, "account", "create", "gone", code=1).stderr)

    def restore_onto(self, new):
        result = self.restore(new)
        self.assertEqual(sorted(result["buckets"]), ["hers", "plain", "secret"])
        self.maxDiff = None
        self.assertEqual(self.describe(new), self.described)
        s3 = new.s3()
        for name, expected in self.expected.items():
            self.assert_bucket(self.owner(new, name), name, expected)
        for size in (10, MIB):
            body = s3.get_object(Bucket="secret", Key=str(size), **CUSTOMER_KEY)["Body"].read()
            self.assertTrue(body == content("secret", size))
        self.assertRaisesRegex(ClientError, "QuotaExceeded", s3.put_object, Bucket="secret", Key="more", Body=b"1")
        s3.complete_multipart_upload(**self.upload)
        self.assertTrue(s3.get_object(Bucket="plain", Key="open")["Body"].read() == content("part-1", MIB))
        self.check_identities(new)
        self.assertEqual(self.restore(new)["buckets"], [])
        self.assertIn(result["backup"], new.status()["hold"]["reason"])
        run(new, "hold", "release")
        wait_until("a healthy cluster", lambda: new.status_code() == 0, 120)
        self.assertTrue(report(new, "fsck", "--deep")["isClean"])
        return " ".join(result["notes"])

    @pytest.mark.early
    def test_onto_one_node(self):
        self.assertIn("3+2 does not fit", self.restore_onto(self.single()))

    def test_onto_fewer_nodes(self):
        self.restore_onto(self.start(Cluster("fewer", 1, 3, 1, **{**SETTINGS, "METADATA_RANGES": 1})))

    def test_onto_more_nodes(self):
        new = self.start(Cluster("more", 3, 6, 2, ERASURE_CODING="4+2", **{**SETTINGS, "METADATA_RANGES": 3}))
        new.s3().create_bucket(Bucket="probe")
        wait_for_coded_writes(new, "probe")
        new.s3().delete_bucket(Bucket="probe")
        self.assertNotIn("does not fit", self.restore_onto(new))
        self.assertTrue(inspect(new).fragments())
        for name in ("s1", "s2"):
            new.node(name).kill()
        self.assertTrue(self.owner(new, "hers").get_object(**self.locked)["Body"].read() == content("locked", MIB + 1))


class OneBucket(RestoreCase):
    def test_into_its_own_cluster_and_another(self):
        old = self.single(**self.key)
        run(old, "account", "create", "alice")
        key = report(old, "key", "create", "--account", "alice")
        s3 = s3_client(old.endpoint, key["id"], key["secret"])
        locked = fill_locked(s3, "hers")
        s3.create_bucket(Bucket="deleted")
        s3.put_object(Bucket="deleted", Key="k", Body=content("k", 50 * KIB))
        expected, deleted = record(s3, "hers"), record(s3, "deleted")
        self.back_up(old)
        s3.delete_object(Bucket="deleted", Key="k")
        s3.delete_bucket(Bucket="deleted")
        self.restore(old, "--bucket", "deleted")
        self.assert_bucket(s3, "deleted", deleted)

        self.assertIn("bucket hers exists", self.restore(old, "--bucket", "hers", code=1))
        self.restore(old, "--bucket", "hers", "--as", "copy")
        self.assertEqual(str(settings_of(s3, "copy")), str(settings_of(s3, "hers")).replace(":hers/", ":copy/"))
        self.assert_denied(s3.put_object, Bucket="copy", Key="denied")
        self.assert_denied(s3.delete_object, **{**locked, "Bucket": "copy"})
        self.assert_bucket(s3, "copy", expected)
        self.assert_bucket(s3, "hers", expected)

        other = self.single()
        self.assertIn("--account", self.restore(other, "--bucket", "hers", code=1))
        self.restore(other, "--bucket", "hers", "--account", "dstorage", "--without", "lifecycle")
        self.assert_bucket(other.s3(), "hers", expected)
        for call in (other.s3().get_bucket_policy, other.s3().get_bucket_lifecycle_configuration):
            self.assertRaisesRegex(ClientError, "NoSuch", call, Bucket="hers")

    def test_refusals_change_nothing(self):
        old = self.single(**self.key)
        old.s3().create_bucket(Bucket="one")
        deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::on*"}
        old.s3().put_bucket_policy(Bucket="one", Policy=policy(deny))
        run(old, "backup", "create", "--to", self.target)
        self.assertIn("holds only the catalogue", self.restore(old, code=1))
        backup = ("--id", self.back_up(old))
        self.assertIn("the cluster has buckets", self.restore(old, *backup, code=1))
        self.assertIn("Its buckets: one", self.restore(old, *backup, "--bucket", "two", code=1))
        self.assertIn("--without policy", self.restore(old, *backup, "--bucket", "one", "--as", "two", code=1))
        self.assertIn("set ENCRYPTION_KEY", self.restore(old, *backup, key={}, code=1))
        self.assertIn("wrong key", self.restore(old, *backup, key={"ENCRYPTION_KEY": secrets.token_hex(32)}, code=1))
        self.assertIn("--work-dir", self.restore(old, *backup, "--work-dir", self.target / "none", code=1))
        for flags in (("--as", "two"), ("--bucket", "one", "--as", "A"), ("--rate", "0"), ("--concurrency", "0")):
            self.restore(old, *flags, code=64)
        self.assertIn("not being restored", run(old, "backup", "cancel-restore", "--bucket", "one", "--yes", code=1).stderr)
        self.assertEqual([bucket["Name"] for bucket in old.s3().list_buckets()["Buckets"]], ["one"])
        self.assertNotIn("hold", old.status())
        self.assertEqual(list(old.directory.glob("dstnode-restore-*")), [])

    @needs_vault
    def test_with_keys_in_vault(self):
        vault = VaultServer()
        self.addCleanup(vault.close)
        for name in ("key-ring", "key-data"):
            vault.create_key(name)
        self.key = {**vault.settings("key-*"), "KMS_VAULT_RING_KEY": "key-ring"}
        old = self.single(**self.key)
        where = {"Bucket": "kms", "ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "key-data"}
        where["SSEKMSEncryptionContext"] = base64.b64encode(b'{"a": "b"}').decode()
        old.s3().create_bucket(Bucket="kms")
        for size in (10, MIB):
            old.s3().put_object(**where, Key=str(size), Body=content("kms", size))
        self.back_up(old)
        new = self.single(**vault.settings("key-*"))
        self.assertIn("SSE-KMS", self.restore(new, "--bucket", "kms", "--as", "copy")["notes"][0])
        self.assert_bucket(new.s3(), "copy", record(old.s3(), "kms"))
        self.assertEqual(new.s3().head_object(Bucket="copy", Key="10")["SSEKMSKeyId"], "key-data")


class Interruptions(RestoreCase):
    def back_up_two_batches(self, size):
        """The first batch has the object `a`, and the second has `z` of this size."""
        old = self.single(**self.key)
        s3 = old.s3()
        s3.create_bucket(Bucket="data", ObjectLockEnabledForBucket=True)
        s3.put_object(Bucket="data", Key="a", Body=content("a", 20 * KIB), ObjectLockLegalHoldStatus="ON")
        s3.delete_objects(Bucket="data", Delete={"Objects": [{"Key": f"m{n}"} for n in range(997)]})
        # The first batch ends between its part and its version.
        s3.complete_multipart_upload(**upload_parts(s3, (10 * KIB,), Bucket="data", Key="parts"))
        s3.put_object(Bucket="data", Key="z", Body=content("z", size))
        self.expected = record(s3, "data")
        self.back_up(old)
        return old

    def flip_a_bit(self):
        pack = max(self.target.rglob("*.pack"), key=lambda path: path.stat().st_size)
        stored = bytearray(pack.read_bytes())
        stored[len(stored) // 2] ^= 1
        pack.write_bytes(stored)

    def assert_unavailable(self, cluster, bucket):
        self.assertIn(f"unavailable buckets: {bucket}", " ".join(cluster.status()["problems"]))
        s3 = cluster.s3(attempts=1)
        for call in (s3.get_object, s3.put_object, s3.delete_object):
            self.assertRaisesRegex(ClientError, "being restored", call, Bucket=bucket, Key="a")
        for call in (s3.list_objects_v2, s3.delete_bucket):
            self.assertRaisesRegex(ClientError, "being restored", call, Bucket=bucket)

    @pytest.mark.core("cancel-restore")
    def test_damage_stops_it_until_it_is_cancelled_repaired_or_accepted(self):
        cluster = self.back_up_two_batches(MIB)
        s3, copy = cluster.s3(attempts=1), ("--bucket", "data", "--as", "copy")
        self.flip_a_bit()
        self.assertRegex(self.restore(cluster, *copy, code=1), "data/z .* is damaged")
        self.assert_unavailable(cluster, "copy")
        self.assertIn("the same options", self.restore(cluster, *copy, "--account", "dstorage", code=1))
        run(cluster, "backup", "cancel-restore", code=1)
        run(cluster, "backup", "cancel-restore", "--yes")
        self.assertRaisesRegex(ClientError, "NoSuchBucket", s3.list_objects_v2, Bucket="copy")

        self.restore(cluster, *copy, code=1)
        self.assertEqual(self.restore(cluster, "--bucket", "data", "--as", "rest", "--allow-damaged", code=2)["damaged"], 1)
        self.assertRaisesRegex(ClientError, "InternalError", s3.get_object, Bucket="rest", Key="z")
        self.flip_a_bit()
        self.assertEqual(self.restore(cluster, *copy)["resumedBytes"], 30 * KIB)
        self.assert_bucket(s3, "copy", self.expected)
        damaged = report(cluster, "fsck", "--deep", code=2)["damagedObjects"]
        self.assertEqual([(entry["bucket"], entry["key"]) for entry in damaged], [("rest", "z")])

    def test_the_command_and_then_the_cluster_are_killed(self):
        self.back_up_two_batches(24 * MIB).close()
        new = self.single()
        first = self.launch(new, "--rate", "1MiB")
        wait_until("the first batch", lambda: new.status().get("usage", {}).get("objects"), 120)
        first.kill()
        self.assert_unavailable(new, "data")
        second = self.launch(new, "--rate", "4MiB")
        self.assertIn("restoring from", second.stderr.readline())
        new.kill_all()
        self.assertIn("retrying", second.stderr.readline())
        new.start()
        self.assertEqual(self.finish(second)["resumedBytes"], 30 * KIB)
        self.assert_bucket(new.s3(), "data", self.expected)
        self.assertTrue(report(new, "fsck", "--deep")["isClean"])


class Batches(RestoreCase):
    def test_more_records_and_small_chunks_than_one_request_takes(self):
        old, new = self.single(**self.key), self.single()
        s3 = old.s3()
        before, after = (aws_client("iam", c.endpoint, (c.access_key, c.secret_key)) for c in (old, new))
        s3.create_bucket(Bucket="data")
        for number in range(110):
            before.create_user(UserName=f"user-{number}")
            s3.put_object(Bucket="data", Key=str(number), Body=content(str(number), 9 * KIB + number))
        self.back_up(old)
        self.restore(new)
        self.assertEqual(after.list_users(MaxItems=200)["Users"], before.list_users(MaxItems=200)["Users"])
        self.assert_bucket(new.s3(), "data", record(s3, "data"))


class Continuity(RestoreCase):
    def provision_file(self, name, **declared):
        (self.target / name).write_text(json.dumps(declared))
        return str(self.target / name)

    @pytest.mark.early
    def test_revocations_and_sequencers_outlast_two_restores(self):
        file = self.provision_file(
            "all.json", keys=[{"access_key": name, "secret": "a-provisioned-secret"} for name in ("leaked", "kept")],
            iam={"users": [{"name": "former"}]})
        site, hook = self.single(PROVISION_FILE=file), self.enterContext(Webhook())
        self.key = {"ENCRYPTION_KEY": site.secrets()["ENCRYPTION_KEY"]}
        run(site, "key", "delete", "leaked")
        run(site, "iam", "user", "delete", "former")
        site.s3().create_bucket(Bucket="data")
        subscribe(site.s3(), "data", add_target(site, "hook", hook.type, hook.url)["arn"])
        self.assertIn("ENCRYPTION_KEY", run(site, "backup", "create", "--to", self.target).stderr)
        self.assertIn("keep a copy of secrets/", run(site, "status", code=None).stdout)
        for _ in range(2):
            backup = self.back_up(site)
            for _ in range(5):
                site.s3().put_object(Bucket="data", Key="k")
            wait_drained(site, "notification")
            site.kill_all()
            site = self.single(**self.key)
            self.restore(site, "--id", backup)
            run(site, "target", "resume", "hook")
        site.nodes[0].terminate()
        site.nodes[0].environment["PROVISION_FILE"] = file
        site.start()
        site.s3().put_object(Bucket="data", Key="k")
        wait_drained(site, "notification")
        sequencers = [event["Records"][0]["s3"]["object"]["sequencer"] for event in hook.events()]
        self.assertEqual((len(sequencers), sequencers), (11, sorted(set(sequencers))))
        s3_client(site.endpoint, "kept", "a-provisioned-secret").list_buckets()
        with self.assertRaisesRegex(ClientError, "InvalidAccessKeyId"):
            s3_client(site.endpoint, "leaked", "a-provisioned-secret").list_buckets()
        self.assertEqual(aws_client("iam", site.endpoint, (site.access_key, site.secret_key)).list_users()["Users"], [])

    def test_a_deleted_key_that_the_new_cluster_has_stops_the_restore(self):
        file = self.provision_file("keys.json", keys=[{"access_key": "leaked", "secret": "a-provisioned-secret"}])
        old, new = self.single(PROVISION_FILE=file, **self.key), self.single(PROVISION_FILE=file)
        run(old, "key", "delete", "leaked")
        self.assertNotIn("ENCRYPTION_KEY", run(old, "backup", "create", "--with-data", "--to", self.target).stderr)
        self.assertIn("leaked was deleted before the backup", self.restore(new, code=1))
        run(new, "key", "delete", "leaked")
        self.restore(new)

    @needs_sources
    def test_a_deleted_backup_is_not_listed_in_a_versioned_bucket(self):
        site, store = self.single(), MinIO().start()
        self.addCleanup(store.close)
        store.client().create_bucket(Bucket="backups", ObjectLockEnabledForBucket=True)
        environment = {
            **site.client_environment(), "BACKUP_S3_ENDPOINT": store.url,
            "BACKUP_S3_ACCESS_KEY": store.access_key, "BACKUP_S3_SECRET_KEY": store.secret_key}

        def backup(*arguments):
            return json.loads(subprocess.check_output([DSTNODE, "backup", *arguments, "--json"], env=environment))

        first, second = (backup("create", "--to", "s3://backups/main")["id"] for _ in range(2))
        backup("delete", first)
        self.assertEqual([one["id"] for one in backup("list", "s3://backups/main")["backups"]], [second])


class Targets(RestoreCase):
    def test_they_come_back_paused_and_then_get_what_was_pending(self):
        old, site, hook = self.single(**self.key), self.single(), self.enterContext(Webhook())
        for cluster in (old, site):
            cluster.s3().create_bucket(Bucket="data")
            set_versioning(cluster.s3(), "data")
        add_target(old, "site", "s3", site.endpoint, secrets={"access-key": site.access_key, "secret-key": site.secret_key})
        rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": "arn:dstorage:replication::site:data"}}
        old.s3().put_bucket_replication(Bucket="data", ReplicationConfiguration={"Role": "", "Rules": [rule]})
        run(old, "target", "pause", "site")
        old.s3().put_object(Bucket="data", Key="pending", Body=content("pending", 20 * KIB))
        queue = {"QueueArn": add_target(old, "hook", hook.type, hook.url)["arn"], "Events": ["s3:ObjectCreated:*"]}
        old.s3().put_bucket_notification_configuration(Bucket="data", NotificationConfiguration={"QueueConfigurations": [queue]})
        self.back_up(old)
        old.close()

        new = self.single()
        self.restore(new)
        new.s3().put_object(Bucket="data", Key="later")
        for name, kind in (("site", "replication"), ("hook", "notification")):
            self.assertEqual([target["state"] for target in delivery_status(new, kind)["targets"] if target["name"] == name], ["paused"])
            run(new, "target", "resume", name)
            wait_drained(new, kind)
        self.assertEqual({event["Key"] for event in hook.events()}, {"data/later"})
        self.assert_bucket(site.s3(), "data", record(new.s3(), "data"))
