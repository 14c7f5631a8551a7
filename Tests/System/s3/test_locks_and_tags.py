"""Object lock and tags, and the policies that depend on them."""

import datetime
import urllib.parse

import pytest
from botocore.exceptions import ClientError

from access_case import AccessCase, policy, statement
from cluster import wait_until
from form_upload import post
from raw_s3 import RawS3


def after(**period):
    """In whole seconds, since boto3 drops a fraction from a header."""
    now = datetime.datetime.now(datetime.timezone.utc)
    return now.replace(microsecond=0) + datetime.timedelta(**period)


def retained(mode, until):
    return {"ObjectLockMode": mode, "ObjectLockRetainUntilDate": until}


def tag_set(**tags):
    return {"TagSet": [{"Key": key, "Value": value} for key, value in tags.items()]}


class LocksAndTags(AccessCase):
    def setUp(self):
        self.name = self.new_bucket(ObjectLockEnabledForBucket=True)

    def put(self, key="k", client=None, **options):
        """The arguments that name the new version."""
        where = {"Bucket": self.name, "Key": key}
        result = (client or self.alice).put_object(**where, Body=b"data", **options)
        return {**where, "VersionId": result["VersionId"]}

    def upload(self, key, **options):
        where = {"Bucket": self.name, "Key": key}
        upload = {**where, "UploadId": self.alice.create_multipart_upload(**where, **options)["UploadId"]}
        etag = self.alice.upload_part(**upload, PartNumber=1, Body=b"data")["ETag"]
        parts = {"Parts": [{"PartNumber": 1, "ETag": etag}]}
        result = self.alice.complete_multipart_upload(**upload, MultipartUpload=parts)
        return {**where, "VersionId": result["VersionId"]}

    def copy(self, source, key, client=None, **options):
        where = {"Bucket": self.name, "Key": key}
        result = (client or self.alice).copy_object(**where, CopySource=dict(source), **options)
        return {**where, "VersionId": result["VersionId"]}

    def form(self, key, fields):
        conditions = [{name: value} for name, value in fields.items()]
        answer = post(self.alice.generate_presigned_post(self.name, key, fields, conditions))
        self.assertEqual(answer.outcome, 204)
        return {"Bucket": self.name, "Key": key, "VersionId": answer.getheader("x-amz-version-id")}

    def retain(self, version, mode, until, client=None, **options):
        retention = {"Mode": mode, "RetainUntilDate": until} if mode else {}
        (client or self.alice).put_object_retention(**version, Retention=retention, **options)

    def tags(self, version):
        return {tag["Key"]: tag["Value"] for tag in self.alice.get_object_tagging(**version)["TagSet"]}

    def rules(self, *rules):
        """The bucket's policy: for bob, each (effect, actions without `s3:`, condition)."""
        statements = [
            statement(
                effect, [f"s3:{action}" for action in actions.split()], [f"{self.name}/*"], "bob",
                **({"Condition": condition} if condition else {}),
            )
            for effect, actions, condition in rules
        ]
        self.alice.put_bucket_policy(Bucket=self.name, Policy=policy(*statements))

    @pytest.mark.core("delete")
    def test_compliance_retention_holds_against_every_caller(self):
        until = after(days=1)
        version = self.put(**retained("COMPLIANCE", until))
        for client in (self.alice, self.client(self.keys["alice"], gateway=1), self.root):
            with self.refused():
                client.delete_object(**version, BypassGovernanceRetention=True)
            for change in (("COMPLIANCE", after(hours=1)), ("GOVERNANCE", after(days=2)), (None, None)):
                with self.refused():
                    self.retain(version, *change, client, BypassGovernanceRetention=True)
        with self.refused("InvalidBucketState"):
            self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Suspended"})
        self.copy(version, "k", MetadataDirective="REPLACE")
        self.assertTrue(self.alice.delete_object(Bucket=self.name, Key="k")["DeleteMarker"])
        with self.refused("BucketNotEmpty"):
            self.alice.delete_bucket(Bucket=self.name)
        got = self.alice.get_object(**version)
        self.assertEqual(
            (got["Body"].read(), got["ObjectLockMode"], got["ObjectLockRetainUntilDate"]),
            (b"data", "COMPLIANCE", until),
        )
        self.retain(version, "COMPLIANCE", until := after(days=2, milliseconds=250))
        self.assertEqual(self.alice.get_object_retention(**version)["Retention"]["RetainUntilDate"], until)

    def test_a_retention_ends(self):
        def succeeds(call):
            try:
                return call()
            except ClientError as error:
                # A slow machine can miss the date.
                self.assertIn(error.response["Error"]["Code"], ("AccessDenied", "InvalidArgument"))

        def put_briefly():
            until = after(seconds=2)
            return self.put(**retained("COMPLIANCE", until)), until

        version, until = wait_until("a short retention", lambda: succeeds(put_briefly))
        wait_until("its end", lambda: succeeds(lambda: self.alice.delete_object(**version)))
        self.assertGreaterEqual(datetime.datetime.now(datetime.timezone.utc), until)

    def test_bypass_needs_the_header_and_the_permission(self):
        first, second, third = (self.put(key, **retained("GOVERNANCE", after(days=1))) for key in "abc")

        def delete_both():
            listed = [{"Key": one["Key"], "VersionId": one["VersionId"]} for one in (first, second)]
            result = self.bob.delete_objects(
                Bucket=self.name, Delete={"Objects": listed}, BypassGovernanceRetention=True)
            return [(error["Key"], error["Code"]) for error in result.get("Errors", [])]

        self.rules(("Allow", "DeleteObjectVersion PutObjectRetention", None))
        with self.refused():
            self.bob.delete_object(**first, BypassGovernanceRetention=True)
        with self.refused():
            self.retain(first, None, None, self.bob, BypassGovernanceRetention=True)
        self.assertEqual(delete_both(), [("a", "AccessDenied"), ("b", "AccessDenied")])
        self.retain(first, "GOVERNANCE", after(days=2), self.bob)

        self.alice.put_bucket_policy(Bucket=self.name, Policy=policy(
            statement("Allow", ["s3:DeleteObjectVersion", "s3:PutObjectRetention"], [f"{self.name}/*"], "bob"),
            statement("Allow", "s3:BypassGovernanceRetention", [f"{self.name}/a", f"{self.name}/c"], "bob"),
        ))
        with self.refused():
            self.bob.delete_object(**first)
        self.assertEqual(delete_both(), [("b", "AccessDenied")])
        self.retain(third, None, None, self.bob, BypassGovernanceRetention=True)
        with self.refused("NoSuchObjectLockConfiguration"):
            self.alice.get_object_retention(**third)
        self.bob.delete_object(**third)

    def test_every_write_takes_a_lock_and_tags_and_a_hold_outlasts_bypass(self):
        until = after(days=1)
        options = {**retained("GOVERNANCE", until), "ObjectLockLegalHoldStatus": "ON", "Tagging": "a=b+%C3%BC"}
        plain = self.put("plain")
        versions = [
            self.put(**options), self.upload("parts", **options),
            self.copy(plain, "copy", TaggingDirective="REPLACE", **options),
            self.form("form", {
                "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-legal-hold": "ON",
                "x-amz-object-lock-retain-until-date": until.isoformat(),
                "tagging": "<Tagging><TagSet><Tag><Key>a</Key><Value>b ü</Value></Tag></TagSet></Tagging>",
            }),
        ]
        copied = self.copy(versions[0], "inherits", Tagging="ignored=1")
        self.assertEqual(self.tags(copied), {"a": "b ü"})
        self.alice.delete_object(**copied)
        self.assertEqual(self.tags(self.copy(versions[0], "bare", TaggingDirective="REPLACE")), {})
        for version in versions:
            with self.subTest(version["Key"]):
                self.assertEqual(self.tags(version), {"a": "b ü"})
                self.assertEqual(self.alice.head_object(**version)["ObjectLockRetainUntilDate"], until)
                with self.refused():
                    self.alice.delete_object(**version, BypassGovernanceRetention=True)
                self.alice.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
                self.assertEqual(self.alice.get_object_legal_hold(**version)["LegalHold"], {"Status": "OFF"})
                self.alice.delete_object(**version, BypassGovernanceRetention=True)

    def test_a_default_retention_applies_to_later_versions_of_an_existing_bucket(self):
        self.name = self.new_bucket()
        where = {"Bucket": self.name, "Key": "k"}
        self.alice.put_object(**where, Body=b"old")
        configuration = {
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Years": 1}}}
        with self.refused("InvalidBucketState"):
            self.alice.put_object_lock_configuration(Bucket=self.name, ObjectLockConfiguration=configuration)
        with self.refused("InvalidRequest"):
            self.put(ObjectLockLegalHoldStatus="ON")
        self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        self.alice.put_object_lock_configuration(Bucket=self.name, ObjectLockConfiguration=configuration)
        other = self.client(self.keys["alice"], gateway=1)
        self.assertEqual(
            other.get_object_lock_configuration(Bucket=self.name)["ObjectLockConfiguration"], configuration)
        null = {**where, "VersionId": "null"}
        versions = [self.put(client=other), self.upload("parts"), self.copy(null, "copy"), self.form("form", {})]
        self.assertEqual(
            self.alice.head_object(**self.put(**retained("GOVERNANCE", after(days=1))))["ObjectLockMode"],
            "GOVERNANCE")
        self.alice.put_object_lock_configuration(
            Bucket=self.name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
        self.alice.delete_object(**self.put())
        for version in versions:
            until = self.alice.get_object_retention(**version)["Retention"]["RetainUntilDate"]
            self.assertLess(abs(until - after(days=365)), datetime.timedelta(hours=1))
        self.assertNotIn("ObjectLockMode", self.alice.head_object(**null))
        self.alice.put_object_legal_hold(**null, LegalHold={"Status": "ON"})
        with self.refused():
            self.alice.delete_object(**null)

    def test_bad_input_changes_nothing(self):
        version = self.put(Tagging="a=1")
        raw = RawS3(self.cluster.endpoint, *self.keys["alice"])
        mode, date = "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"
        past = "<Mode>GOVERNANCE</Mode><RetainUntilDate>2020-01-01T00:00:00Z</RetainUntilDate>"
        for query, headers, body, code in [
            ("", {mode: "COMPLIANCE"}, "", "InvalidArgument"),
            ("", {mode: "COMPLIANCE", date: "2020-01-01T00:00:00Z"}, "", "InvalidArgument"),
            ("", {"x-amz-object-lock-legal-hold": "yes"}, "", "InvalidArgument"),
            ("", {"x-amz-tagging": "a=1&a=2"}, "", "InvalidArgument"),
            ("", {"x-amz-tagging": "aws:a=1"}, "", "InvalidTag"),
            ("?retention", {}, f"<Retention>{past}</Retention>", "InvalidArgument"),
            ("?retention", {}, "<Retention><Mode>COMPLIANCE</Mode></Retention>", "MalformedXML"),
            ("?legal-hold", {}, "<LegalHold><Status>on</Status></LegalHold>", "MalformedXML"),
            ("?tagging", {}, "<Tagging/>", "MalformedXML"),
            ("?tagging", {"Content-MD5": "A" * 22 + "=="}, "<Tagging><TagSet/></Tagging>", "BadDigest"),
        ]:
            with self.subTest(query=query, headers=headers, body=body):
                answer = raw.request("PUT", f"/{self.name}/k{query}", headers, body.encode())
                self.assertIn(f"<Code>{code}</Code>".encode(), answer.body)
        head = self.alice.head_object(Bucket=self.name, Key="k")
        self.assertEqual((head["VersionId"], self.tags(version)), (version["VersionId"], {"a": "1"}))
        self.assertEqual([name for name in head if name.startswith("ObjectLock")], [])

    def test_tags_belong_to_a_version(self):
        old, new = self.put(Tagging="a=1"), self.put()
        before = self.alice.head_object(**old)
        result = self.alice.put_object_tagging(**old, Tagging=tag_set(b="2", c=""))
        self.assertEqual(result["VersionId"], old["VersionId"])
        self.assertEqual((self.tags(old), self.tags(new)), ({"b": "2", "c": ""}, {}))
        got = self.alice.get_object(**old)
        self.assertEqual(
            (got["Body"].read(), got["TagCount"], got["ETag"], got["LastModified"]),
            (b"data", 2, before["ETag"], before["LastModified"]),
        )
        self.alice.delete_object_tagging(**old)
        self.assertEqual(self.tags(old), {})
        where = {"Bucket": self.name, "Key": "k"}
        marker = {**where, "VersionId": self.alice.delete_object(**where)["VersionId"]}
        with self.refused("MethodNotAllowed"):
            self.alice.put_object_tagging(**marker, Tagging=tag_set(a="1"))
        with self.refused("MethodNotAllowed"):
            self.alice.put_object_legal_hold(**marker, LegalHold={"Status": "ON"})
        with self.refused("NoSuchKey"):
            self.alice.put_object_tagging(Bucket=self.name, Key="missing", Tagging=tag_set(a="1"))

    def test_the_longest_tags_fit_every_write(self):
        most = {f"{number}" + "k" * 127: "v" * 100 + "ü" * 156 for number in range(10)}
        header = urllib.parse.urlencode(most)
        for version in (self.put(Tagging=header), self.upload("parts", Tagging=header)):
            self.assertEqual(self.tags(self.copy(version, "copy")), most)

    def test_bucket_tags(self):
        other = self.client(self.keys["alice"], gateway=1)
        most = tag_set(**{f"{number:02d}" + "鍵" * 126: "値" * 256 for number in range(50)})
        for remove in (
            lambda: self.alice.delete_bucket_tagging(Bucket=self.name),
            lambda: self.alice.put_bucket_tagging(Bucket=self.name, Tagging=tag_set()),
        ):
            self.alice.put_bucket_tagging(Bucket=self.name, Tagging=most)
            with self.refused("InvalidTag"):
                self.alice.put_bucket_tagging(Bucket=self.name, Tagging=tag_set(a="*"))
            self.assertEqual(other.get_bucket_tagging(Bucket=self.name)["TagSet"], most["TagSet"])
            remove()
            with self.refused("NoSuchTagSet"):
                other.get_bucket_tagging(Bucket=self.name)

    def test_locks_and_tags_need_their_own_permissions(self):
        asked = [retained("GOVERNANCE", after(days=1)), {"ObjectLockLegalHoldStatus": "ON"}, {"Tagging": "a=1"}]
        everything = {name: value for options in asked for name, value in options.items()}
        self.put(**everything)

        def shown():
            headers = self.bob.head_object(Bucket=self.name, Key="k")["ResponseMetadata"]["HTTPHeaders"]
            return sum("object-lock" in name or "tagging" in name for name in headers)

        self.rules(("Allow", "GetObject PutObject", None))
        self.assertEqual(shown(), 0)
        for options in asked:
            with self.refused():
                self.put(client=self.bob, **options)
        self.rules(("Allow", "GetObject PutObject *ObjectRetention *ObjectLegalHold *ObjectTagging", None))
        self.put(client=self.bob, **everything)
        self.assertEqual(shown(), 4)

    def test_policies_see_existing_and_requested_tags(self):
        self.rules(
            ("Allow", "GetObject GetObjectTagging", {"StringEquals": {"s3:ExistingObjectTag/class": "public"}}),
            ("Allow", "PutObject PutObjectTagging", {
                "StringEquals": {"s3:RequestObjectTag/team": "b"},
                "ForAllValues:StringEquals": {"s3:RequestObjectTagKeys": ["team", "note"]},
            }),
        )
        where = {"Bucket": self.name, "Key": "k"}
        self.put(Tagging="class=secret")
        with self.refused():
            self.bob.get_object(**where)
        with self.refused():
            self.copy(where, "copy", self.bob, TaggingDirective="REPLACE", Tagging="team=b")
        with self.refused():
            self.bob.put_object_tagging(**where, Tagging=tag_set(team="b", **{"class": "public"}))
        self.alice.put_object_tagging(**where, Tagging=tag_set(**{"class": "public"}))
        self.assertEqual(self.bob.get_object(**where)["Body"].read(), b"data")
        self.copy(where, "copy", self.bob, TaggingDirective="REPLACE", Tagging="team=b")
        with self.refused():
            # Without the directive the header is ignored, so it satisfies no condition.
            self.copy(where, "copy", self.bob, Tagging="team=b")
        for options in ({}, {"Tagging": "team=a"}, {"Tagging": "team=b&other=1"}):
            with self.refused():
                self.put("new", self.bob, **options)
        self.put("new", self.bob, Tagging="team=b&note=1")
        self.bob.put_object_tagging(Bucket=self.name, Key="new", Tagging=tag_set(team="b"))

    def test_policies_limit_a_lock(self):
        self.rules(
            ("Allow", "PutObject PutObjectRetention PutObjectLegalHold", None),
            ("Deny", "PutObjectRetention", {"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": "10"}}),
            ("Deny", "PutObjectRetention", {"StringEquals": {"s3:object-lock-mode": "COMPLIANCE"}}),
            ("Deny", "PutObjectLegalHold", {"StringEquals": {"s3:object-lock-legal-hold": "OFF"}}),
        )
        version = self.put(client=self.bob, **retained("GOVERNANCE", after(days=1)))
        for lock in (("GOVERNANCE", after(days=10, hours=1)), ("COMPLIANCE", after(days=2))):
            with self.refused():
                self.put(client=self.bob, **retained(*lock))
            with self.refused():
                self.retain(self.put(), *lock, self.bob)
        self.retain(version, "GOVERNANCE", after(days=9), self.bob)
        self.bob.put_object_legal_hold(**version, LegalHold={"Status": "ON"})
        with self.refused():
            self.bob.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
