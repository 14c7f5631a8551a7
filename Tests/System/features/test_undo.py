"""`dstnode undo` against a real cluster: what comes back, what is refused, and who may do it."""

import json
import time
from datetime import UTC, datetime, timedelta

import pytest

from access_case import AccessCase, policy, statement
from all_in_one import AllInOneCluster
from cluster import wait_until
from content import MIB, content
from event_receivers import Webhook
from rollback import metric, put_many
from targets import add_target, run, subscribe
from undo_case import delete_bucket, instant, keys, state, undo

CUSTOMER = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}


class UndoCase(AccessCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster(cls.__name__.lower(), SSE_C_ALLOW_HTTP="true", LIFECYCLE_DAY="1s")
        cls.audit_file = cluster.directory / "audit.log"
        cluster.nodes[0].environment["AUDIT_LOG"] = str(cls.audit_file)
        return cluster

    def undo(self, *arguments, code=0):
        return undo(self.cluster, *arguments, code=code)

    def fill(self, bucket, text="old", **options):
        """An empty, an inline, a chunked and a multipart object."""
        s3 = self.alice
        headers = {"ContentType": f"text/{text}", "Metadata": {"note": text}, "Tagging": f"age={text}", **options}
        for key, size in (("empty", 0), ("dir/inline", 100), ("dir/chunked ü", 100_000)):
            s3.put_object(Bucket=bucket, Key=key, Body=content(text + key, size), **headers)
        upload = {"Bucket": bucket, "Key": "parts"}
        upload["UploadId"] = s3.create_multipart_upload(**upload, **headers)["UploadId"]
        parts = [
            {"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=content(text, size), **options)["ETag"]}
            for number, size in ((2, 5 * MIB), (7, 10))
        ]
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}, **options)
        return state(s3, bucket, **options)

    def versioned_bucket(self, **options):
        bucket = self.new_bucket(**options)
        self.alice.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        return bucket

    def delete_all(self, bucket):
        objects = [{"Key": key} for key in keys(self.alice, bucket)]
        self.alice.delete_objects(Bucket=bucket, Delete={"Objects": objects})


@pytest.mark.early
class Changes(UndoCase):
    def test_restore_touches_only_missing_keys(self):
        for bucket in (self.new_bucket(), self.versioned_bucket()):
            self.alice.put_object(Bucket=bucket, Key="earlier", Body=b"x")
            self.alice.delete_object(Bucket=bucket, Key="earlier")
            before, since = self.fill(bucket), instant()
            self.delete_all(bucket)
            self.alice.put_object(Bucket=bucket, Key="empty", Body=b"new")
            before["empty"] = state(self.alice, bucket)["empty"]
            missing = [entry["key"] for entry in self.undo("list", bucket, "--since", since)["objects"] if entry["isMissing"]]
            self.assertEqual(missing, ["dir/chunked ü", "dir/inline", "parts"])
            self.assertEqual(self.undo("restore", bucket, "--since", since, "--dry-run")["restored"], 3)
            self.assertIn("--yes", run(self.cluster, "undo", "restore", bucket, "--since", since, code=1).stderr)
            self.assertEqual(keys(self.alice, bucket), ["empty"])
            self.assertEqual(self.undo("restore", f"s3://{bucket}/dir/", "--since", since)["restored"], 2)
            done = self.undo("restore", bucket, "--since", since)
            self.assertEqual((done["restored"], done["copiedBytes"]), (1, 0))
            self.assertEqual(state(self.alice, bucket), before)

    def test_rewinds_in_any_order(self):
        for bucket in (self.new_bucket(), self.versioned_bucket()):
            states = {instant(): {}}
            for text in ("first", "second"):
                found = self.fill(bucket, text)
                states[instant()] = found
            source = {"Bucket": bucket, "Key": "dir/inline"}
            self.alice.copy_object(**source, CopySource=source, MetadataDirective="REPLACE", ContentType="a/b")
            self.alice.delete_object(Bucket=bucket, Key="parts")
            self.alice.put_object(Bucket=bucket, Key="later", Body=b"later")
            states[instant()] = state(self.alice, bucket)
            times = list(states)
            for index in (2, 1, 3, 0, 2, 3):
                self.undo("rewind", bucket, "--at", times[index])
                self.assertEqual(state(self.alice, bucket), states[times[index]], index)
                again = self.undo("rewind", bucket, "--at", times[index], "--dry-run")
                self.assertEqual(again["changes"], [])

    def test_a_rewind_into_another_bucket_needs_no_customer_key(self):
        bucket = self.new_bucket()
        before, at = self.fill(bucket, **CUSTOMER), instant()
        after, later = self.fill(bucket, "new", **CUSTOMER), instant()
        copy = f"{bucket}-copy"
        self.undo("rewind", bucket, "--at", at, "--to", copy)
        self.assertEqual(state(self.alice, copy, **CUSTOMER), before)
        self.alice.put_object(Bucket=copy, Key="extra", Body=b"")
        self.undo("rewind", bucket, "--at", later, "--to", copy)
        self.assertEqual([state(self.alice, name, **CUSTOMER) for name in (bucket, copy)], [after, after])
        self.assertEqual(self.alice.list_multipart_uploads(Bucket=copy).get("Uploads"), None)

    def test_a_deleted_bucket_returns_private(self):
        for bucket in (self.new_bucket(), self.versioned_bucket()):
            versioning = self.alice.get_bucket_versioning(Bucket=bucket).get("Status")
            self.alice.put_object(Bucket=bucket, Key="hidden", Body=b"x")
            self.alice.delete_object(Bucket=bucket, Key="hidden")
            self.fill(bucket, "first")
            self.fill(bucket, "second")
            self.alice.put_object_acl(Bucket=bucket, Key="parts", ACL="public-read")
            self.alice.put_bucket_policy(Bucket=bucket, Policy=policy(statement("Allow", "s3:GetObject", [f"{bucket}/*"], "*")))
            before, since = state(self.alice, bucket), instant()
            delete_bucket(self.alice, bucket)
            self.assertIn(bucket, [entry["name"] for entry in self.undo("list")["buckets"] if "deletedMilliseconds" in entry])
            self.undo("restore", bucket, "--since", since)
            self.assertFalse(self.undo("restore", f"{bucket}/dir/", "--since", "1h")["isIncomplete"])
            self.assertEqual(state(self.alice, bucket), before)
            self.assertEqual(self.alice.get_bucket_versioning(Bucket=bucket).get("Status"), versioning)
            with self.refused():
                self.anonymous.get_object(Bucket=bucket, Key="parts")
            delete_bucket(self.alice, bucket)
            self.undo("rewind", bucket, "--at", since)
            self.assertEqual(state(self.alice, bucket), before)

    def test_a_deleted_bucket_returns_with_its_protections(self):
        s3, bucket = self.alice, {"Bucket": self.new_bucket(ObjectOwnership="BucketOwnerEnforced")}
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BucketKeyEnabled": True}
        s3.put_public_access_block(**bucket, PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
        s3.put_bucket_encryption(**bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})

        def protections():
            reads = (s3.get_public_access_block, s3.get_bucket_ownership_controls, s3.get_bucket_encryption)
            return [read(**bucket) | {"ResponseMetadata": None} for read in reads]

        before = protections()
        s3.delete_bucket(**bucket)
        self.undo("restore", bucket["Bucket"], "--since", "1h")
        self.assertEqual(protections(), before)

    def test_a_new_owner_of_the_name_gets_nothing(self):
        bucket = self.new_bucket()
        before, since = self.fill(bucket), instant()
        delete_bucket(self.alice, bucket)
        self.bob.create_bucket(Bucket=bucket)
        self.assertEqual(self.undo("list", bucket)["objects"], [])
        self.assertIn("Another bucket has the name", self.undo("restore", bucket, "--since", since, code=1))
        self.assertEqual(keys(self.bob, bucket), [])
        self.undo("restore", bucket, "--since", since, "--to", f"{bucket}-old")
        self.assertEqual(state(self.alice, f"{bucket}-old"), before)

    def test_a_bucket_that_its_owner_has_created_again_gets_copies(self):
        bucket = self.new_bucket()
        before = self.fill(bucket)
        delete_bucket(self.alice, bucket)
        self.alice.create_bucket(Bucket=bucket, ACL="public-read")
        (earlier,) = self.undo("list", bucket)["earlierBuckets"]
        self.assertIn(f"--id {earlier['id']}", run(self.cluster, "undo", "list", bucket).stdout)
        self.assertIn("not private", self.undo("restore", bucket, "--since", "1h", code=1))
        self.alice.put_bucket_acl(Bucket=bucket, ACL="private")
        self.undo("restore", bucket, "--since", "1h")
        self.assertEqual(state(self.alice, bucket), before)

    def test_a_later_account_of_the_same_name_gets_nothing(self):
        self.admin("POST", "/users", {"name": "dave"})
        dave = self.client(self.new_key("dave"))
        bucket = self.new_bucket(dave)
        dave.put_object(Bucket=bucket, Key="secret", Body=b"x")
        delete_bucket(dave, bucket)
        self.admin("DELETE", "/users/dave")
        run(self.cluster, "account", "create", "dave", "--reuse-name")
        for flags in ([], ["--to", "for-dave"]):
            self.assertIn("has been deleted", self.undo("restore", bucket, "--since", "1h", *flags, code=1))


class Limits(UndoCase):
    def test_quotas_ignore_the_history_and_limit_a_restore(self):
        bucket = self.new_bucket()
        run(self.cluster, "bucket", "quota", bucket, "--objects", 2)
        for key in "ab":
            self.alice.put_object(Bucket=bucket, Key=key, Body=b"x")
        self.delete_all(bucket)
        self.alice.put_object(Bucket=bucket, Key="c", Body=b"x")
        done = self.undo("restore", bucket, "--since", "1h", code=1)
        self.assertEqual(done["failures"], [{"key": "b", "reason": "the bucket's quota would be exceeded"}])
        run(self.cluster, "bucket", "quota", bucket, "--objects", "none")
        again = self.undo("restore", bucket, "--since", "1h")
        self.assertEqual((again["restored"], again["time"]), (1, done["time"]))

        bucket = self.new_bucket(self.carol)
        for key in "ab":
            self.carol.put_object(Bucket=bucket, Key=key, Body=bytes(1000))
            self.carol.delete_object(Bucket=bucket, Key=key)
        run(self.cluster, "account", "limit", "carol", "--size", 1500)
        done = self.undo("restore", bucket, "--since", "1h", code=1)
        self.assertEqual(done["failures"], [{"key": "b", "reason": "the account's quota would be exceeded"}])

    def test_a_lifecycle_rule_is_undone(self):
        bucket = self.new_bucket()
        before = self.fill(bucket)
        rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
        self.alice.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
        wait_until("expiry", lambda: not keys(self.alice, bucket))
        self.assertEqual({entry["cause"] for entry in self.undo("list", bucket)["objects"]}, {"expired"})
        self.assertIn("lifecycle rules", self.undo("restore", bucket, "--since", "1h", "--dry-run")["notes"][0])
        self.alice.delete_bucket_lifecycle(Bucket=bucket)
        self.undo("restore", bucket, "--since", "1h")
        self.assertEqual(state(self.alice, bucket), before)

    def test_locks_stay(self):
        bucket = self.new_bucket(ObjectLockEnabledForBucket=True)
        lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": datetime.now(UTC) + timedelta(days=1)}
        first = self.alice.put_object(Bucket=bucket, Key="k", Body=b"first", **lock)["VersionId"]
        at = instant()
        second = self.alice.put_object(Bucket=bucket, Key="k", Body=b"second", **lock)["VersionId"]
        self.alice.delete_object(Bucket=bucket, Key="k", VersionId=first, BypassGovernanceRetention=True)
        self.undo("rewind", bucket, "--at", at)
        self.undo("purge", bucket)
        current = self.alice.get_object(Bucket=bucket, Key="k")
        self.assertEqual((current["Body"].read(), current["ObjectLockMode"]), (b"first", "GOVERNANCE"))
        self.assertEqual(self.alice.get_object(Bucket=bucket, Key="k", VersionId=second)["Body"].read(), b"second")

    def test_a_copied_version_has_its_lock(self):
        bucket, until = self.new_bucket(ObjectLockEnabledForBucket=True), datetime.now(UTC).replace(microsecond=0) + timedelta(days=1)
        lock = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": until, "ObjectLockLegalHoldStatus": "ON"}
        self.alice.put_object(Bucket=bucket, Key="k", Body=b"first", **lock)
        at = instant()
        self.alice.put_object(Bucket=bucket, Key="k", Body=b"second")
        self.undo("rewind", bucket, "--at", at)
        current = self.alice.head_object(Bucket=bucket, Key="k")
        self.assertEqual({name: current.get(name) for name in lock}, lock)
        self.undo("rewind", bucket, "--at", at, "--to", f"{bucket}-copy")
        self.assertFalse(lock.keys() & self.alice.head_object(Bucket=f"{bucket}-copy", Key="k").keys())

    def test_a_restore_has_events(self):
        with Webhook() as hook:
            arn = add_target(self.cluster, "hook", "webhook", hook.url)["arn"]
            for count, versioning in enumerate(("Suspended", "Enabled"), start=1):
                bucket = self.new_bucket(self.root)
                self.root.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": versioning})
                self.root.put_object(Bucket=bucket, Key="k", Body=b"x")
                self.root.delete_object(Bucket=bucket, Key="k")
                subscribe(self.root, bucket, arn)
                self.undo("restore", bucket, "--since", "1h")

                def created(count=count):
                    names = [record["eventName"] for event in hook.events() for record in event.get("Records", [])]
                    return len(names) == count and all("ObjectCreated" in name for name in names)

                wait_until("the event", created)

    @pytest.mark.core("undo")
    def test_a_purge_makes_earlier_instants_incomplete(self):
        bucket = self.new_bucket()
        before, at = self.fill(bucket), instant()
        after = self.fill(bucket, "new")
        self.assertEqual(self.undo("purge", f"{bucket}/dir/")["purged"], 2)
        self.assertEqual([entry["key"] for entry in self.undo("list", bucket)["objects"]], ["empty", "parts"])
        self.assertIn("--accept-incomplete", self.undo("rewind", bucket, "--at", at, code=1))
        self.assertEqual(self.undo("rewind", bucket, "--at", at, "--accept-incomplete")["undecided"], 2)
        self.assertEqual(state(self.alice, bucket), after | {key: before[key] for key in ("empty", "parts")})
        delete_bucket(self.alice, bucket)
        self.undo("purge", bucket)
        self.assertIn("no deleted one", self.undo("list", bucket, code=1))

    def test_a_selection_leaves_an_interrupted_run_on_record(self):
        bucket, names = "interrupted", [f"{number:04}" for number in range(1100)]
        self.cluster.s3().create_bucket(Bucket=bucket)
        put_many(self.cluster, bucket, names, size=1)
        for part in (names[:1000], names[1000:]):
            self.cluster.s3().delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in part]})
        self.assertIn("next", self.admin("POST", f"/undo/{bucket}/restore", {"time": "1h"}))
        unfinished = self.undo("list", f"{bucket}/none")["bucket"]["unfinished"]
        self.assertEqual(self.admin("POST", f"/undo/{bucket}/restore", {"time": "1h", "keys": names[-1:]})["restored"], 1)
        self.assertIn(unfinished, str(self.cluster.status()["notes"]))
        self.undo("restore", bucket, "--since", "1h")
        self.assertNotIn(unfinished, str(self.cluster.status().get("notes")))
        self.assertEqual(keys(self.cluster.s3(), bucket), names)

    @pytest.mark.core("undo")
    def test_windows_and_the_hold(self):
        bucket = self.new_bucket()
        self.assertEqual(self.cluster.status()["undo"]["windowMilliseconds"], 3 * 86_400_000)
        self.fill(bucket)
        self.delete_all(bucket)
        run(self.cluster, "hold", "set")
        self.assertIn("--yes", run(self.cluster, "undo", "window", bucket, "1s", code=1).stderr)
        self.undo("window", bucket, "1s", "--yes")
        self.assertIn("on hold", self.undo("purge", bucket, code=1))
        # Longer than the window and a round of the worker together.
        time.sleep(3.5)
        self.assertEqual(len(self.undo("list", bucket)["objects"]), 4)
        self.assertIn("undo: window 3d", run(self.cluster, "status", code=None).stdout)
        self.assertGreaterEqual(metric(self.cluster.nodes[0], "dst_undo_complete_seconds"), 0)
        run(self.cluster, "hold", "release")
        wait_until("expiry", lambda: self.undo("list", bucket)["bucket"]["versions"] == 0)
        self.assertTrue(self.undo("restore", bucket, "--since", "1h", code=2)["isIncomplete"])
        self.undo("restore", bucket, "--since", "1h", "--accept-incomplete")
        self.undo("window", bucket, "off")
        self.fill(bucket)
        self.delete_all(bucket)
        self.assertIn("Undo is off", self.undo("restore", bucket, "--since", "1h", code=1))

    def test_bad_input(self):
        bucket = self.new_bucket()
        for arguments, message in [
            (["rewind", bucket, "--at", "2020-01-01"], "neither an age"),
            (["rewind", bucket, "--at", "2999-01-01T00:00:00Z"], "in the future"),
            (["rewind", bucket, "--at", "2d"], "did not exist"),
            (["rewind", bucket, "--at", "0", "--to", bucket], "the bucket itself"),
            (["restore", "nothing", "--since", "1h"], "no bucket nothing"),
            (["restore", bucket, "--since", "1h", "--id", "12"], "16 hex digits"),
            (["window", bucket, "2y"], "default, or a duration"),
        ]:
            self.assertIn(message, self.undo(*arguments, code=1))

    def test_rights_and_audit(self):
        bucket = self.new_bucket(self.root)
        self.root.put_object(Bucket=bucket, Key="k", Body=b"x")
        self.root.delete_object(Bucket=bucket, Key="k")
        commands = {
            "list": ["undo", "list", bucket],
            "restore": ["undo", "restore", bucket, "--since", "1h", "--dry-run"],
            "rewind": ["undo", "rewind", bucket, "--at", "0", "--dry-run"],
            "copy": ["undo", "restore", bucket, "--since", "1h", "--to", "elsewhere", "--dry-run"],
            "purge": ["undo", "purge", bucket, "--dry-run"],
            "window": ["undo", "window", bucket, "default"],
            "setting": ["settings", "set", "UNDO_WINDOW", "3d"],
        }

        def allowed(name, *statements):
            path = self.cluster.directory / f"{name}.json"
            path.write_text(policy(*({"Effect": effect, "Action": action, "Resource": "*"} for effect, action in statements)))
            run(self.cluster, "iam", "policy", "create", name, path)
            run(self.cluster, "iam", "user", "create", name, "--policy", name)
            key = json.loads(run(self.cluster, "key", "create", "--iam-user", name, "--json").stdout)
            variables = {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"]}
            results = {name: self.cluster.dstnode(*words, **variables) for name, words in commands.items()}
            for result in results.values():
                self.assertTrue(result.returncode == 0 or "403" in result.stderr, result.stderr)
            return {name for name, result in results.items() if result.returncode == 0}

        self.assertEqual(allowed("application", ("Allow", "s3:*")), set())
        self.assertEqual(allowed("undoer", ("Allow", "admin:UndoChanges")), {"list", "restore", "rewind"})
        self.assertEqual(allowed("careful", ("Allow", "admin:UndoChanges"), ("Deny", "s3:DeleteObject")), {"list", "restore"})
        self.assertEqual(allowed("purger", ("Allow", "admin:PurgeHistory")), {"purge", "window"})
        self.assertEqual(allowed("admin", ("Allow", "admin:*"), ("Deny", "admin:PurgeHistory")), {"list", "restore", "rewind", "copy"})

        def is_audited():
            records = [json.loads(line) for line in self.audit_file.read_text().splitlines()]
            found = {(record["operation"], record["outcome"]) for record in records if record.get("resource") == bucket}
            for name in ("GET /undo/{id}", "POST /undo/{id}/rewind", "POST /undo/{id}/purge", "PUT /undo/{id}/window"):
                assert {(f"Admin {name}", "success"), (f"Admin {name}", "denied")} <= found, found
            return any(f"undo restore {bucket} --since" in record.get("related", "") for record in records)

        wait_until("the audit records", is_audited, 10)
