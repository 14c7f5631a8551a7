"""Bucket notifications as boto3 and mc configure them, and as a webhook receives them."""

import hashlib
import json
from datetime import datetime, timezone
from urllib.parse import quote_plus

import form_upload
from access_case import policy, statement
from cluster import wait_until
from event_receivers import Webhook
from notification_case import TAGS, NotificationCase, needs_mc, summary
from raw_s3 import RawS3
from targets import add_target, delivery_status, run, wait_drained

ARN = "arn:dstorage:sqs::hook:webhook"
MINIO_ARN = "arn:minio:sqs::HOOK:webhook"
EVERYTHING = "ObjectCreated:* ObjectRemoved:* ObjectTagging:* ObjectAcl:Put LifecycleExpiration:*"


def rule(events=EVERYTHING, arn=ARN, name=None, field="QueueArn", **filters):
    result = {field: arn, "Events": [f"s3:{event}" for event in events.split()], **({"Id": name} if name else {})}
    if filters:
        result["Filter"] = {"Key": {"FilterRules": [{"Name": kind, "Value": text} for kind, text in filters.items()]}}
    return result


class Notifications(NotificationCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.hook = cls.enterClassContext(Webhook())
            add_target(cls.cluster, "hook", "webhook", cls.hook.url, "--account", "alice")
            add_target(cls.cluster, "webhook", "webhook", cls.hook.url, "--account", "alice")
        except BaseException:
            cls.cluster.close(keep=True)
            raise

    def configure(self, *rules, client=None, **others):
        (client or self.alice).put_bucket_notification_configuration(
            Bucket=self.name, NotificationConfiguration={"QueueConfigurations": list(rules), **others})

    def configuration(self):
        response = self.client(self.keys["alice"], 1).get_bucket_notification_configuration(Bucket=self.name)
        del response["ResponseMetadata"]
        return response

    def arrived(self):
        """The bucket's events without repetitions, in the order of their changes."""
        own = [event for event in self.hook.events() if event["Key"].startswith(f"{self.name}/")]
        unique = {event["Records"][0]["s3"]["object"]["sequencer"]: event for event in own}
        return [unique[sequencer] for sequencer in sorted(unique)]

    def records(self):
        wait_drained(self.cluster, "notification", self.name)
        return [event["Records"][0] for event in self.arrived()]

    def paused_target(self, *flags):
        arn = add_target(self.cluster, self.name, "webhook", self.hook.url, "--account", "alice", *flags)["arn"]
        run(self.cluster, "target", "pause", self.name)
        return arn

    def test_an_event_has_the_format_of_s3(self):
        self.configure(rule(name='a "rule"'))
        key = 'a/b c+%"\\\n\u2028é😀'
        response = self.client(self.keys["alice"], 1).put_object(Bucket=self.name, Key=key, Body=b"data")
        (record,) = self.records()
        self.assertRegex(record["eventTime"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        sequencer = record["s3"]["object"]["sequencer"]
        self.assertRegex(sequencer, "^[0-9A-F]{32}$")
        self.assertEqual(self.arrived(), [{"EventName": "s3:ObjectCreated:Put", "Key": f"{self.name}/{key}", "Records": [{
            "eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": "us-east-1",
            "eventTime": record["eventTime"], "eventName": "ObjectCreated:Put",
            "userIdentity": {"principalId": "alice"}, "requestParameters": {"sourceIPAddress": "127.0.0.1"},
            "responseElements": {"x-amz-request-id": response["ResponseMetadata"]["RequestId"], "x-amz-id-2": ""},
            "s3": {
                "s3SchemaVersion": "1.0", "configurationId": 'a "rule"',
                "bucket": {"name": self.name, "ownerIdentity": {"principalId": "alice"}, "arn": f"arn:aws:s3:::{self.name}"},
                "object": {
                    "key": quote_plus(key, safe="/"), "size": 4, "eTag": hashlib.md5(b"data").hexdigest(),
                    "contentType": "binary/octet-stream", "userMetadata": {"content-type": "binary/octet-stream"},
                    "sequencer": sequencer},
            },
        }]}])

    def test_events_carry_metadata_as_in_minio(self):
        self.configure(rule("ObjectCreated:* ObjectRemoved:*", MINIO_ARN))
        where = {"Bucket": self.name, "Key": "a"}
        self.alice.put_object(**where, ContentType="text/plain", CacheControl="no-cache", Metadata={"my-key": 'a "b"'})
        self.alice.put_object_tagging(**where, Tagging=TAGS)
        self.alice.delete_object(**where)
        expected = "text/plain", {"content-type": "text/plain", "cache-control": "no-cache", "X-Amz-Meta-My-Key": 'a "b"'}
        objects = [record["s3"]["object"] for record in self.records()]
        self.assertEqual(
            [(one.get("contentType"), one.get("userMetadata")) for one in objects], [expected, expected, (None, None)])

    def test_every_change_sends_one_event(self):
        s3, where = self.alice, {"Bucket": self.name, "Key": "a"}
        self.configure(rule())
        self.put("a")
        with self.refused("PreconditionFailed"):
            s3.put_object(**where, IfNoneMatch="*")
        self.assertEqual(form_upload.post(s3.generate_presigned_post(self.name, "form")).status, 204)
        s3.copy_object(**where, CopySource=where, MetadataDirective="REPLACE")
        upload = {**where, "UploadId": s3.create_multipart_upload(**where)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=bytes(100_000))["ETag"]}
        for _ in range(2):
            etag = s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})["ETag"]
        s3.copy_object(Bucket=self.name, Key="copy", CopySource=where)
        s3.put_object_tagging(**where, Tagging=TAGS)
        s3.delete_object_tagging(**where)
        s3.put_object_acl(**where, GrantRead="id=bob")
        s3.delete_object(**where)
        s3.delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": "absent"}, {"Key": "copy"}]})
        records = self.records()
        self.assertEqual(summary(records), [
            ("ObjectCreated:Put", "a"), ("ObjectCreated:Post", "form"), ("ObjectCreated:Copy", "a"),
            ("ObjectCreated:CompleteMultipartUpload", "a"), ("ObjectCreated:Copy", "copy"), ("ObjectTagging:Put", "a"),
            ("ObjectTagging:Delete", "a"), ("ObjectAcl:Put", "a"), ("ObjectRemoved:Delete", "a"),
            ("ObjectRemoved:Delete", "copy")])
        self.assertEqual({record["userIdentity"]["principalId"] for record in records}, {"alice"})
        completed = records[3]["s3"]["object"]
        self.assertEqual((completed["size"], completed["eTag"]), (100_000, etag.strip('"')))

    def test_versions_and_locks(self):
        self.name = self.new_bucket(ObjectLockEnabledForBucket=True)
        s3, where = self.alice, {"Bucket": self.name, "Key": "a"}
        self.configure(rule(f"{EVERYTHING} ObjectCreated:PutRetention ObjectCreated:PutLegalHold"))
        version = s3.put_object(**where)["VersionId"]
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        until = datetime(2100, 1, 1, tzinfo=timezone.utc)
        s3.put_object_retention(**where, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
        with self.refused():
            s3.delete_object(**where, VersionId=version)
        marker = s3.delete_object(**where)["VersionId"]
        s3.delete_object(**where, VersionId=marker)
        self.assertEqual([(record["eventName"], record["s3"]["object"]["versionId"]) for record in self.records()], [
            ("ObjectCreated:Put", version), ("ObjectCreated:PutLegalHold", version),
            ("ObjectCreated:PutRetention", version), ("ObjectRemoved:DeleteMarkerCreated", marker),
            ("ObjectRemoved:Delete", marker)])

    def test_lifecycle_rules(self):
        self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        self.configure(rule("LifecycleExpiration:*", name="expired"), rule("ObjectRemoved:*", name="deleted"))
        self.put("a")
        self.alice.put_bucket_lifecycle_configuration(Bucket=self.name, LifecycleConfiguration={"Rules": [{
            "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1},
            "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]})
        wait_until("the version expires", lambda: len(self.arrived()) >= 2)
        self.assertEqual(
            [(r["eventName"], r["s3"]["configurationId"], r["userIdentity"]["principalId"]) for r in self.records()[:2]],
            [(f"LifecycleExpiration:{name}", "expired", "s3.amazonaws.com") for name in ("DeleteMarkerCreated", "Delete")])

    def test_the_principal_is_the_writer(self):
        self.alice.put_bucket_policy(
            Bucket=self.name, Policy=policy(statement("Allow", "s3:PutObject", [f"{self.name}/*"], "*")))
        self.configure(rule())
        for client in (self.bob, self.anonymous):
            self.put("a", client=client)
        self.assertEqual([record["userIdentity"]["principalId"] for record in self.records()], ["bob", "anonymous"])

    def test_rules_filter_and_read_back(self):
        queue = rule(name="jpg", Prefix="a+b%2B/", suffix=".jpg")
        others = {
            "TopicConfigurations": [rule(arn="arn:aws:sns:eu:1:hook", name="png", field="TopicArn", suffix=".png")],
            "LambdaFunctionConfigurations": [
                rule(arn="arn:aws:lambda:eu:1:function:webhook", name="c", field="LambdaFunctionArn", prefix="c")],
        }
        self.configure(queue, **others)
        self.assertEqual(self.configuration(), {"QueueConfigurations": [queue], **others})
        self.put("a b+/1.jpg", "a b+/1.gif", "1.jpg", "c.png")
        expected = [("jpg", "a+b%2B/1.jpg"), ("png", "c.png"), ("c", "c.png")]
        self.assertCountEqual([(r["s3"]["configurationId"], r["s3"]["object"]["key"]) for r in self.records()], expected)
        self.configure()
        self.put("d.png")
        self.assertEqual((self.configuration(), len(self.records())), ({}, 3))

    def test_an_invalid_configuration_changes_nothing(self):
        self.configure(rule())
        before = self.configuration()
        self.assertTrue(before["QueueConfigurations"][0]["Id"])
        arns = ["hook", "arn:dstorage:sqs::absent:webhook", "arn:dstorage:sqs::hook:nats", "arn:aws:s3:::hook"]
        for code, cases in {
            "InvalidArgument": [
                *([rule(arn=arn)] for arn in arns), [rule("ObjectCreated:Typo")], [rule(name="a" * 256)],
                [rule(infix="a")], [rule(prefix="a", Prefix="b")], [rule(prefix="a" * 1025)], [rule(suffix="%")],
                [rule(arn=MINIO_ARN, prefix="a*b")], [rule(prefix="a"), rule(arn=MINIO_ARN, prefix="b")],
                [rule(prefix="a"), rule("ObjectCreated:Put", suffix="b")], [rule(suffix="ab"), rule(suffix="b")],
                [rule(name="a", prefix="a"), rule(name="a", prefix="b")], [rule(prefix=f"{n}/") for n in range(101)],
            ],
            "NotImplemented": [[rule("ObjectAccessed:*")], [rule("ObjectCreated:* Replication:*")]],
            "MalformedXML": [[rule("")]],
            "MaxMessageLengthExceeded": [[rule(prefix=f"{n}/" * 300) for n in range(100)]],
        }.items():
            for rules in cases:
                with self.subTest(rules[:2]), self.refused(code):
                    self.configure(*rules)
        for body in (b"", b"<Other/>", b"<NotificationConfiguration><Queue/></NotificationConfiguration>"):
            raw = RawS3(self.cluster.endpoint, *self.keys["alice"])
            self.assertEqual(raw.request("PUT", f"/{self.name}?notification", body=body).status, 400)
        self.assertEqual(self.configuration(), before)

    def test_a_target_serves_only_the_buckets_of_its_accounts(self):
        self.name = self.new_bucket(self.bob)
        self.bob.put_bucket_policy(Bucket=self.name, Policy=policy(statement("Allow", "s3:*", [self.name], "alice")))
        for client in (self.bob, self.alice):
            with self.refused("InvalidArgument"):
                self.configure(rule(), client=client)

    @needs_mc
    def test_mc_event_and_the_format_of_minio(self):
        place = (f"s/{self.name}", "arn:minio:sqs::_:webhook")
        self.mc("event", "add", *place, "--prefix", "a+/")
        self.assertIn("overlapping", self.mc("event", "add", *place, code=1))
        self.mc("event", "add", *place, "--ignore-existing")
        self.assertEqual(json.loads(self.mc("event", "list", *place))["prefix"], "a+/")
        self.put("a+/b c", "other")
        self.alice.head_object(Bucket=self.name, Key="a+/b c")
        self.alice.put_object_tagging(Bucket=self.name, Key="a+/b c", Tagging=TAGS)
        self.assertEqual(
            summary(self.records()), [(f"s3:ObjectCreated:{name}", "a%2B%2Fb+c") for name in ("Put", "PutTagging")])
        self.mc("event", "remove", *place, "--event", "put,delete,get", "--prefix", "a+/")
        self.assertEqual(self.configuration(), {})

    def test_a_full_queue_counts_its_gap(self):
        self.configure(rule(arn=self.paused_target("--queue-limit", "16KiB")))
        self.put(*(f"{number:01000}" for number in range(30)))
        status = delivery_status(self.cluster, "notification", self.name)
        gap = status["total"]["gap"]
        self.assertTrue(0 < gap < 30 and status["problems"], status)
        run(self.cluster, "target", "resume", self.name)
        self.assertEqual([int(key) for _, key in summary(self.records())], list(range(30 - gap)))
        self.put("after")
        self.assertEqual(summary(self.records())[-1], ("ObjectCreated:Put", "after"))

    def test_a_backlog_outlasts_its_rule_and_its_bucket(self):
        arn = self.paused_target()
        self.configure(rule("ObjectCreated:*", arn))
        self.put("a")
        self.configure(rule("ObjectRemoved:*", arn))
        self.alice.delete_object(Bucket=self.name, Key="a")
        self.alice.delete_bucket(Bucket=self.name)
        self.alice.create_bucket(Bucket=self.name)
        self.assertEqual(self.configuration(), {})
        run(self.cluster, "target", "resume", self.name)
        wait_drained(self.cluster, "notification", target=self.name)
        self.assertEqual(summary(self.records()), [("ObjectCreated:Put", "a"), ("ObjectRemoved:Delete", "a")])
