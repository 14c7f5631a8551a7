"""Lifecycle rules of buckets, on a cluster whose day lasts a second."""

import datetime
import email.utils
import os
import re
import subprocess
import unittest

import pytest

from cluster import Cluster, clock_ahead, http_get, wait_until
from s3_case import S3Case

DAY = {"Days": 1}
NEVER = {"Days": 100_000}
TAG = {"Key": "class", "Value": "temp"}
MC = os.environ.get("MINIO_CLIENT")


def rule(name, where=None, **actions):
    return {"ID": name, "Filter": where or {}, "Status": "Enabled", **actions}


class RulesCase(S3Case):
    def rules(self, *rules):
        self.s3.put_bucket_lifecycle_configuration(
            Bucket=self.name, LifecycleConfiguration={"Rules": list(rules)}
        )

    def tearDown(self):
        self.s3.delete_bucket_lifecycle(Bucket=self.name)

    def expect_keys(self, *keys):
        wait_until(f"only {keys} to remain", lambda: self.keys() == list(keys))

    def metric(self, name, label=""):
        text = http_get(self.cluster.node("c1").address, "/metrics")[1]
        return float(re.search(rf"(?m)^dst_lifecycle_{name}{{\S*{label}\S*}} (\S+)", text)[1])


class LifecycleRules(RulesCase):
    @classmethod
    def make_cluster(cls):
        # With this rate a page has 20 rows.
        return Cluster(
            "rules", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1,
            LIFECYCLE_DAY="1s", LIFECYCLE_RATE=20,
        )

    def versions(self):
        page = self.s3.list_object_versions(Bucket=self.name)
        return {entry["VersionId"] for kind in ("Versions", "DeleteMarkers") for entry in page.get(kind, [])}

    def test_a_refused_configuration_changes_nothing(self):
        with self.refused("NoSuchLifecycleConfiguration"):
            self.s3.get_bucket_lifecycle_configuration(Bucket=self.name)
        where = {"And": {"Prefix": "ü&<", "Tags": [TAG], "ObjectSizeGreaterThan": 0}}
        rules = [rule(f"r{number}", where, Expiration=NEVER) for number in range(1000)]
        self.rules(*rules)
        for code, wrong in (
            ("NotImplemented", rule("a", Transitions=[{"Days": 1, "StorageClass": "GLACIER"}])),
            ("InvalidArgument", rule("a", Expiration={"Days": 0})),
            ("MalformedXML", rule("a", {"Prefix": "a", "Tag": TAG}, Expiration=DAY)),
        ):
            with self.refused(code):
                self.rules(wrong)
        self.assertEqual(self.s3.get_bucket_lifecycle_configuration(Bucket=self.name)["Rules"], rules)

    def test_responses_name_the_date_and_the_rule(self):
        self.rules(
            rule('by "tag"', {"Tag": TAG}, Expiration=NEVER),
            rule("parts", {"Prefix": "p"}, AbortIncompleteMultipartUpload={"DaysAfterInitiation": 9000}),
        )
        self.assertNotIn("Expiration", self.put("plain"))
        where = {"Bucket": self.name, "Key": "a"}
        written = self.put("a", Tagging="class=temp")
        head = self.s3.head_object(**where)
        copied = self.s3.copy_object(Bucket=self.name, Key="b", CopySource=where)
        upload = self.begin("p", Tagging="class=temp")
        part = {"PartNumber": 1, "ETag": self.s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]}
        created = self.s3.create_multipart_upload(Bucket=self.name, Key="p2")
        for response in (created, self.s3.list_parts(**upload)):
            self.assertEqual(response["AbortRuleId"], "parts")
            self.assertIn((response["AbortDate"] - head["LastModified"]).days, (9000, 9001))
        completed = self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        for response in (written, head, self.s3.get_object(**where), copied, completed):
            date, name = re.fullmatch('expiry-date="(.+)", rule-id="(.+)"', response["Expiration"]).groups()
            self.assertEqual(name, "by%20%22tag%22")
            left = email.utils.parsedate_to_datetime(date) - head["LastModified"]
            self.assertIn(left.days, (100_000, 100_001))

    @pytest.mark.early
    def test_filters_select_what_expires(self):
        for key in ("date/a", "day", "later/a", "off/a", "size/small", "tag/b"):
            self.put(key)
        for number in range(25):
            self.put(f"days/{number}")
        self.put("size/large", bytes(20_000))
        self.put("tag/a", Tagging="class=temp&other=1")
        for key in ("upload/a", "z"):
            self.begin(key)
        self.rules(
            rule("date", {"Prefix": "date/"}, Expiration={"Date": datetime.datetime(2020, 1, 1)}),
            rule("days", {"Prefix": "days/"}, Expiration=DAY),
            rule("later", {"Prefix": "later/"}, Expiration=NEVER),
            {**rule("off", Expiration=DAY), "Status": "Disabled"},
            rule("size", {"And": {"Prefix": "size/", "ObjectSizeGreaterThan": 4}}, Expiration=DAY),
            rule("tag", {"And": {"Prefix": "tag/", "Tags": [TAG]}}, Expiration=DAY),
            rule("up", {"Prefix": "upload/"}, AbortIncompleteMultipartUpload={"DaysAfterInitiation": 1}),
        )
        self.expect_keys("day", "later/a", "off/a", "size/small", "tag/b")
        wait_until("the abort", lambda: self.metric("expired_total", "upload") == 1)
        uploads = self.s3.list_multipart_uploads(Bucket=self.name)["Uploads"]
        self.assertEqual([upload["Key"] for upload in uploads], ["z"])

    @pytest.mark.core("lifecycle")
    def test_old_versions_go_unless_they_are_locked(self):
        self.name += "-lock"
        self.s3.create_bucket(Bucket=self.name, ObjectLockEnabledForBucket=True)
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=1)
        retained = self.put("keep", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until)
        held = self.put("keep", ObjectLockLegalHoldStatus="ON")["VersionId"]
        newest = [self.put("keep")["VersionId"] for _ in range(5)][-3:]
        self.put("gone")
        self.rules(
            rule(
                "keep", {"Prefix": "keep"},
                NoncurrentVersionExpiration={"NoncurrentDays": 1, "NewerNoncurrentVersions": 2},
            ),
            rule("gone", {"Prefix": "gone"}, Expiration=DAY, NoncurrentVersionExpiration={"NoncurrentDays": 1}),
        )
        left = {retained["VersionId"], *newest}
        wait_until("the old versions to go", lambda: self.versions() == left | {held})
        wait_until("the metric", lambda: self.metric("skipped_total", "locked") > 0)
        self.s3.put_object_legal_hold(Bucket=self.name, Key="keep", VersionId=held, LegalHold={"Status": "OFF"})
        wait_until("the released version to go", lambda: self.versions() == left)

    def test_nothing_expires_on_hold(self):
        self.put("a")
        self.cluster.dstnode("hold", "set", "--reason", "test").check_returncode()
        self.addCleanup(self.cluster.dstnode, "hold", "release")
        self.rules(rule("all", Expiration={"Date": datetime.datetime(2020, 1, 1)}))
        wait_until("a backlog", lambda: self.metric("backlog_seconds") >= 1)
        self.assertEqual(self.keys(), ["a"])
        self.cluster.dstnode("hold", "release").check_returncode()
        self.expect_keys()

    @unittest.skipUnless(MC or os.environ.get("CI") == "true", "MINIO_CLIENT is not set")
    def test_the_minio_client_adds_rules(self):
        credentials = f"//{self.cluster.access_key}:{self.cluster.secret_key}@"
        environment = {
            **self.cluster.client_environment(), "MC_HOST_d": self.cluster.endpoint.replace("//", credentials),
        }
        for options in (
            "--expire-days 9000",
            "--prefix a/ --tags k=v --size-gt 1MiB --noncurrent-expire-days 9 --noncurrent-expire-newer 2",
            "--expire-delete-marker",
        ):
            command = [MC, "-C", self.cluster.directory / "mc", "ilm", "rule", "add", f"d/{self.name}"]
            subprocess.run(
                command + options.split(), env=environment, check=True, timeout=60, stdout=subprocess.DEVNULL
            )
        self.assertEqual(len(self.s3.get_bucket_lifecycle_configuration(Bucket=self.name)["Rules"]), 3)


class LeaderClockAhead(RulesCase):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster(
            "rules-clock", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1, LIFECYCLE_DAY="1s"
        )
        cluster.node("c1").environment.update(clock_ahead(cluster.directory, 600))
        return cluster

    def test_nothing_expires_early(self):
        for key in ("early", "due"):
            self.put(key)
        self.rules(
            rule("early", {"Prefix": "early"}, Expiration={"Days": 500}),
            rule("due", {"Prefix": "due"}, Expiration=DAY),
        )
        self.expect_keys("early")
        passes = self.metric("passes_total")
        wait_until("the pass to end", lambda: self.metric("passes_total") > passes)
        self.assertEqual(self.keys(), ["early"])


if __name__ == "__main__":
    unittest.main()
