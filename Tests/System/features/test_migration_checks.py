"""Bucket settings, `migrate start --dry-run` and `migrate verify`, against real sources."""

import json
import os
import unittest
import urllib.error
import urllib.request
from datetime import datetime, timedelta, timezone

from all_in_one import AllInOneCluster
from cluster import wait_until
from migration_case import MigrationCase, put_parts
from minio_sample import fill_history, fill_locked, fill_plain
from raw_s3 import RawS3
from source_stores import Garage, MinIO, SeaweedFS, SourceProxy

CORS = [{"AllowedOrigins": ["https://app.example"], "AllowedMethods": ["GET", "PUT"], "MaxAgeSeconds": 60}]
RULE = {"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}


def tagging(value):
    return {"TagSet": [{"Key": "team", "Value": value}]}


def subjects(report, bucket):
    return sorted(omission["subject"] for omission in report["omissions"] if omission["bucket"] == bucket)


class ChecksCase(MigrationCase):
    def dry_run(self, bucket, *arguments, url=None, **options):
        command = ("start", "--dry-run", "--json", "--from", url or self.source.url, "--bucket", bucket)
        return json.loads(self.migrate(*command, *arguments, **options).stdout)

    def copy(self, bucket, *arguments, **options):
        self.start("--bucket", bucket, "--wait", "--interval", "1h", *arguments, **options)

    def verify(self, *arguments, **options):
        return json.loads(self.migrate("verify", "--json", *arguments, **options).stdout)

    def differences(self, *arguments):
        return [(one.get("key"), one["kind"]) for one in self.verify(*arguments, code=2)["differences"]]

    def command(self, *arguments):
        done = self.cluster.dstnode(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)

    def anonymous(self, path, method="GET"):
        request = urllib.request.Request(f"{self.cluster.endpoints[0]}/{path}", method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
                return response.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code

    def proxy(self):
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        return proxy


class MigrationChecks(ChecksCase):
    def test_settings_follow_the_source_until_a_client_changes_them(self):
        bucket = self.source_bucket("settings", locked=True)
        for key in ("public/a", "private"):
            self.old.put_object(Bucket=bucket, Key=key, Body=b"data")
        self.source.mc("anonymous", "set", "download", f"source/{bucket}/public/")
        self.source.mc("retention", "set", "--default", "governance", "2d", f"source/{bucket}")
        self.old.put_bucket_tagging(Bucket=bucket, Tagging=tagging("old"))
        self.old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [RULE]})
        self.copy(bucket)
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"], [RULE])
        self.assertEqual(self.new.get_bucket_tagging(Bucket=bucket)["TagSet"], tagging("old")["TagSet"])
        lock = self.new.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"]
        self.assertEqual(lock["Rule"], {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 2}})
        self.assertEqual([self.anonymous(f"{bucket}/{key}") for key in ("public/a", "private")], [200, 403])
        self.assertEqual(self.anonymous(f"{bucket}/public/a", "DELETE"), 403)

        self.new.put_bucket_tagging(Bucket=bucket, Tagging=tagging("mine"))
        self.old.put_bucket_tagging(Bucket=bucket, Tagging=tagging("theirs"))
        self.old.delete_bucket_policy(Bucket=bucket)
        self.source.mc("retention", "clear", "--default", f"source/{bucket}")
        details = [one["detail"].split(":")[0] for one in self.verify(code=2)["differences"]]
        self.assertEqual(details, ["object lock", "policy"])
        self.copy(bucket)
        self.assertEqual(self.anonymous(f"{bucket}/public/a"), 403)
        self.assertEqual(self.new.get_bucket_tagging(Bucket=bucket)["TagSet"], tagging("mine")["TagSet"])
        self.assertEqual(self.verify()["localChanges"], 1)

    def test_a_dry_run_counts_and_names_what_is_lost(self):
        bucket = self.source_bucket("survey", versioned=True)
        for key, size in [("a", 100), ("a", 100_000), ("gone", 0)]:
            self.old.put_object(Bucket=bucket, Key=key, Body=bytes(size), StorageClass="REDUCED_REDUNDANCY")
        self.old.delete_object(Bucket=bucket, Key="gone")
        self.old.create_multipart_upload(Bucket=bucket, Key="open")
        self.source.mc("version", "enable", f"source/{bucket}", "--excluded-prefixes", "tmp/")
        self.source.mc("ilm", "rule", "add", f"source/{bucket}", "--expire-days", "9", "--expire-all-object-versions")
        self.source.mc("quota", "set", f"source/{bucket}", "--size", "1GiB")
        proxy, before = self.proxy(), self.status()["state"]
        report = self.dry_run(bucket, url=proxy.url)
        counts = {"objects": 1, "versions": 3, "deleteMarkers": 1, "bytes": 100_100}
        self.assertEqual((report["buckets"], report["total"], report["fits"]), ({bucket: counts}, counts, True))
        # The chunk of 100,000 bytes takes whole pages.
        self.assertEqual(report["space"]["storage"]["neededBytes"], 25 * 4096)
        self.assertGreater(report["space"]["coordinator"]["neededBytes"], 100)
        self.assertEqual(
            subjects(report, bucket),
            ["keys under gone/", "lifecycle", "multipart uploads", "quota", "versioning"])
        self.assertEqual(subjects(self.dry_run(self.source_bucket("empty")), "empty"), [])
        self.assertEqual(subjects(report, ""), ["CORS", "unlisted keys"])
        self.assertLessEqual(set(proxy.methods), {"GET", "HEAD"})
        self.assertEqual(self.status()["state"], before)
        with self.refused("404"):
            self.new.head_bucket(Bucket=bucket)

        self.command("account", "create", "small")
        self.command("account", "limit", "small", "--size", "50KiB")
        done = self.migrate(
            "start", "--dry-run", "--from", self.source.url, "--bucket", bucket, "--account", "small", code=1
        )
        self.assertRegex(done.stdout, rf"{bucket} +1 +3 +1 ")
        self.assertIn("The account's quota is too low", done.stderr)
        self.assertTrue(self.dry_run(bucket, code=1, SOURCE_SECRET_KEY="wrong-secret")["refusals"])

    def test_verify_names_differences_and_counts_local_changes(self):
        bucket = self.source_bucket("compared", locked=True)
        keys = ("bytes", "deleted", "edited", "held", "removed", "retained", "tagged")
        ids = {key: self.old.put_object(Bucket=bucket, Key=key, Body=bytes(20_000))["VersionId"] for key in keys}
        proxy = self.proxy()
        self.copy(bucket, url=proxy.url)
        self.new.put_object(Bucket=bucket, Key="written", Body=b"here")
        self.new.delete_object(Bucket=bucket, Key="deleted", VersionId=ids["deleted"])
        self.new.put_object_tagging(Bucket=bucket, Key="edited", Tagging=tagging("mine"))
        report = self.verify("--deep")
        self.assertEqual([report[name] for name in ("versions", "comparedBytes", "localChanges")], [5, 120_000, 3])

        odd = "new\x1b[2J\nline"
        self.old.put_object(Bucket=bucket, Key=odd, Body=b"there")
        self.old.delete_object(Bucket=bucket, Key="removed", VersionId=ids["removed"])
        self.old.put_object_tagging(Bucket=bucket, Key="tagged", Tagging=tagging("theirs"))
        self.old.put_object_legal_hold(Bucket=bucket, Key="held", LegalHold={"Status": "ON"})
        retention = {"Mode": "GOVERNANCE", "RetainUntilDate": datetime.now(timezone.utc) + timedelta(days=1)}
        self.old.put_object_retention(Bucket=bucket, Key="retained", Retention=retention)
        proxy.corrupt(rf"GET /{bucket}/bytes\?versionId=[^&]*$")
        expected = [
            ("held", "legalHold"), (odd, "missing"), ("removed", "extra"), ("retained", "retention"), ("tagged", "tags"),
        ]
        self.assertEqual(self.differences(), expected)
        self.assertEqual(self.differences("--deep"), [("bytes", "content"), *expected])
        text = self.migrate("verify", code=2).stdout
        self.assertIn(rf"{bucket}/new\u001b[2J\nline (version ", text)
        self.assertIn("5 differences", text)


class SpaceAfterStart(unittest.TestCase):
    def first_estimate(self, cluster):
        demand = dict.fromkeys(("objects", "bytes", "inlineBytes", "replicatedBytes"), 1)
        body = json.dumps({"demand": {**demand, "metadataBytes": 1 << 60, "codedBytes": {}}}).encode()
        root = RawS3(cluster.endpoint, cluster.access_key, cluster.secret_key)

        def estimate():
            response = root.request("POST", "/-/admin/v1/migration/survey-space", body=body)
            self.assertEqual(response.status, 200, response.body)
            return json.loads(response.body)

        cluster.nodes[0].start()
        return wait_until("an estimate", estimate, pause=0.002)

    def test_the_first_estimate_knows_the_space_of_every_role(self):
        cluster = AllInOneCluster("space-after-start")
        self.addCleanup(cluster.close)
        for _ in range(3):
            shortages = self.first_estimate(cluster)["shortages"]
            self.assertEqual([text.split(":")[0] for text in shortages], ["A coordinator has too little space"])
            cluster.kill_all()


class MigrationCheckEdges(ChecksCase):
    def test_samples_are_equal_before_and_after_finish(self):
        for name, fill in {"plain": fill_plain, "history": fill_history, "locked": fill_locked}.items():
            fill(self.old, name)
            self.assertEqual(self.dry_run(name)["findings"], [])
            self.copy(name)
        repeated = json.loads(self.migrate("start", "--dry-run", "--json", "--from", self.source.url).stdout)
        self.assertEqual(list(repeated["buckets"]), ["history", "locked", "plain"])
        self.assertEqual(repeated["space"]["storage"]["neededBytes"], 0)
        report = self.verify("--deep")
        self.assertEqual(report["comparedBytes"], repeated["total"]["bytes"])
        self.migrate("finish")
        self.assertIn("--from", self.migrate("verify", code=1).stderr)
        self.assertEqual(self.verify("--deep", "--from", self.source.url), report)

    def test_a_bucket_that_was_not_migrated_differs(self):
        bucket = self.source_bucket()
        where = ("--from", self.source.url, "--bucket", bucket)
        self.assertEqual(self.differences(*where), [(None, "missing")])
        self.new.create_bucket(Bucket=bucket)
        self.old.put_object(Bucket=bucket, Key="a", Body=b"theirs")
        self.command("bucket", "quota", bucket, "--size", "5")
        self.assertIn("quota of bucket", self.dry_run(bucket, code=1)["space"]["shortages"][0])
        self.new.put_object(Bucket=bucket, Key="a", Body=b"mine")
        self.assertEqual(self.differences(*where), [(None, "notCompared")])
        self.assertIn("already holds data", self.dry_run(bucket, code=1)["refusals"][0])

    def test_several_slices_cover_each_version_once(self):
        bucket = self.source_bucket(versioned=True)
        for number in range(2_100):
            self.old.put_object(Bucket=bucket, Key=f"key-{number % 70}", Body=b"x")
        self.assertEqual(self.dry_run(bucket)["total"], {"objects": 70, "versions": 2_100, "deleteMarkers": 0, "bytes": 2_100})
        self.copy(bucket)
        self.assertEqual(self.verify("--deep")["comparedBytes"], 2_100)

    def test_faults_of_the_source_never_pass(self):
        bucket, proxy = self.source_bucket(), self.proxy()
        put_parts(self.old, bucket, "large", [os.urandom(9 << 20)] * 2)
        self.old.put_object(Bucket=bucket, Key="small", Body=b"data")
        self.old.put_bucket_tagging(Bucket=bucket, Tagging=tagging("old"))
        self.copy(bucket, url=proxy.url)
        proxy.fail(r"\?tagging", status=403, code="AccessDenied")
        self.copy(bucket, url=proxy.url)
        self.assertEqual(self.new.get_bucket_tagging(Bucket=bucket)["TagSet"], tagging("old")["TagSet"])
        proxy.corrupt(r"GET .*/large\?versionId=null$")
        proxy.fail("/small")
        self.assertEqual(self.differences("--deep"), [(None, "notCompared"), ("large", "content"), ("small", "notCompared")])
        proxy.fail(r"\?object-lock", status=403, code="AccessDenied")
        self.assertIn("object lock", self.dry_run(self.source_bucket("other"), url=proxy.url, code=1)["refusals"][0])
        proxy.fail(".")
        self.assertIn("unavailable", self.migrate("verify", code=1).stderr)

    def test_too_much_data_does_not_fit(self):
        bucket, proxy = self.source_bucket(), self.proxy()
        for number in range(20):
            self.old.put_object(Bucket=bucket, Key=f"huge-{number}", Body=b"data")
        proxy.rewrite(r"[?&]versions", lambda body: body.replace(b"<Size>4<", b"<Size>%d<" % (5 << 40)))
        report = self.dry_run(bucket, url=proxy.url, code=1)
        self.assertEqual((report["total"]["bytes"], report["fits"], report["refusals"]), (100 << 40, False, []))
        self.assertIn("storage nodes have too little space", report["space"]["shortages"][-1])

    def test_an_archived_object_cannot_be_copied(self):
        bucket, proxy = self.source_bucket(), self.proxy()
        self.old.put_object(Bucket=bucket, Key="cold", Body=b"data")
        proxy.fail("GET .*/cold", status=403, code="InvalidObjectState")
        self.assertIn("archive", self.dry_run(bucket, url=proxy.url)["findings"][0]["detail"])

    def test_the_public_access_block_of_the_cluster_holds(self):
        bucket = self.source_bucket()
        self.source.mc("anonymous", "set", "public", f"source/{bucket}")
        self.command("settings", "set", "BLOCK_PUBLIC_ACCESS", "true")
        self.addCleanup(self.command, "settings", "set", "BLOCK_PUBLIC_ACCESS", "false")
        self.assertIn("policy", subjects(self.dry_run(bucket), bucket))
        self.copy(bucket)
        with self.refused("NoSuchBucketPolicy"):
            self.new.get_bucket_policy(Bucket=bucket)
        self.command("settings", "set", "BLOCK_PUBLIC_ACCESS", "false")
        self.copy(bucket)
        self.assertEqual([self.anonymous(f"{bucket}/a", method) for method in ("PUT", "GET", "DELETE")], [200, 200, 204])

    def test_rules_from_mc_are_kept_and_cancel_disables_them(self):
        bucket = self.source_bucket(versioned=True)
        for flags in (
            "--expire-days 3", "--expire-delete-marker", "--noncurrent-expire-days 2 --noncurrent-expire-newer 3",
            "--prefix a/ --tags k=v&l=w --size-gt 1KiB --expire-days 4", "--size-lt 1MiB --expire-days 5",
        ):
            self.source.mc("ilm", "rule", "add", f"source/{bucket}", *flags.split())
        self.copy(bucket)
        rules = self.old.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"], rules)
        self.migrate("cancel", "--yes")
        disabled = [rule | {"Status": "Disabled"} for rule in rules]
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"], disabled)

    def test_settings_that_minio_lacks_come_from_another_cluster(self):
        other = AllInOneCluster("checks-source")
        self.addCleanup(other.close)
        other.start()
        old, where = other.s3(), {"Bucket": "site"}
        old.create_bucket(**where, ObjectOwnership="ObjectWriter", ACL="public-read")
        old.put_object(**where, Key="open", Body=b"data", ACL="public-read")
        old.put_object(**where, Key="private", Body=b"data")
        old.put_bucket_cors(**where, CORSConfiguration={"CORSRules": CORS})
        old.put_bucket_website(**where, WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
        old.put_public_access_block(**where, PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
        allow = {"Effect": "Allow", "Principal": {"AWS": "alice"}, "Action": "s3:*", "Resource": "arn:aws:s3:::site/*"}
        old.put_bucket_policy(**where, Policy=json.dumps({"Statement": [allow]}))
        source = {"url": other.endpoints[0], "SOURCE_ACCESS_KEY": other.access_key, "SOURCE_SECRET_KEY": other.secret_key}
        report = self.dry_run("site", **source)
        self.assertEqual(subjects(report, "site"), ["ACL", "policy"])
        self.assertEqual([(one["key"], one["kind"]) for one in report["findings"]], [("open", "acl")])
        self.copy("site", **source)
        for name in ("bucket_cors", "bucket_website", "public_access_block", "bucket_ownership_controls"):
            theirs, ours = (getattr(s3, "get_" + name)(**where) | {"ResponseMetadata": 0} for s3 in (old, self.new))
            self.assertEqual(ours, theirs)
        with self.refused("NoSuchBucketPolicy"):
            self.new.get_bucket_policy(**where)
        self.assertEqual(self.verify("--deep")["versions"], 2)


class MigrationCheckEncrypted(ChecksCase):
    @classmethod
    def make_source(cls):
        return MinIO(https=True, kms=True)

    def test_sse_c_and_sse_kms_are_reported(self):
        bucket, trust = self.source_bucket(), ("--source-ca-file", self.source.ca_file)
        self.old.put_object(Bucket=bucket, Key="c", Body=b"data", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.source.mc("encrypt", "set", "sse-kms", self.source.KMS_KEY, f"source/{bucket}")
        self.old.put_object(Bucket=bucket, Key="kms", Body=b"data")
        put_parts(self.old, bucket, "parts", [bytes(5 << 20), b"end"])
        self.assertIn("certificate", self.dry_run(bucket, code=1)["refusals"][0])
        report = self.dry_run(bucket, *trust)
        self.assertEqual([(one["key"], "SSE-C" in one["detail"]) for one in report["findings"]], [("c", True)])
        self.assertEqual(subjects(report, bucket), ["SSE-KMS", "default encryption"])
        self.copy(bucket, *trust, code=2)
        self.assertEqual(self.differences("--deep"), [("c", "missing")])


class MigrationCheckGarage(ChecksCase):
    @classmethod
    def make_source(cls):
        return Garage()

    def test_cors_and_lifecycle_are_carried_over(self):
        bucket = self.source_bucket()
        put_parts(self.old, bucket, "dir/parts", [bytes(5 << 20), b"end"])
        self.old.put_object(Bucket=bucket, Key="empty", Body=b"")
        self.old.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": CORS})
        self.old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [RULE]})
        if isinstance(self.source, Garage):
            self.old.put_bucket_website(Bucket=bucket, WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
        report = self.dry_run(bucket)
        self.assertEqual((report["omissions"], report["findings"]), ([], []))
        self.copy(bucket)
        self.assertEqual(self.new.get_bucket_cors(Bucket=bucket)["CORSRules"], CORS)
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"], [RULE])
        self.assertEqual(self.verify("--deep")["comparedBytes"], (5 << 20) + 3)


class MigrationCheckSeaweedFS(MigrationCheckGarage):
    @classmethod
    def make_source(cls):
        return SeaweedFS()
