"""Bucket settings in the forms that tools send: each is accepted and reads back as written."""

from datetime import datetime, timezone

from access_case import AccessCase, policy, statement
from raw_s3 import RawS3

TAGS = [{"Key": "stage", "Value": ""}, {"Key": "team", "Value": "a"}]
RULE = {"ID": "rule", "Status": "Enabled", "Expiration": {"Days": 1}}
MIDNIGHT = datetime(2100, 1, 1, tzinfo=timezone.utc)


def tagged(*pairs):
    tags = "".join(f"<Tag><Key>{key}</Key><Value>{value}</Value></Tag>" for key, value in pairs)
    return f"<CreateBucketConfiguration><Tags>{tags}</Tags></CreateBucketConfiguration>"


class BucketSettings(AccessCase):
    def setUp(self):
        self.name = self.new_bucket()

    def send(self, method, target, body="", headers=None, key=None):
        return RawS3(self.cluster.endpoint, *(key or self.keys["alice"])).request(method, target, headers, body.encode())

    def put(self, setting, **arguments):
        return getattr(self.alice, f"put_bucket_{setting}")(Bucket=self.name, **arguments)

    def get(self, setting):
        """Through the other gateway."""
        response = getattr(self.client(self.keys["alice"], 1), f"get_bucket_{setting}")(Bucket=self.name)
        del response["ResponseMetadata"]
        return response

    def test_a_new_bucket_takes_tags(self):
        self.name += "-tagged"
        for invalid in ([("a", "1"), ("a", "2")], [("aws:a", "1")], [(n, "") for n in range(51)]):
            self.assertIn(b"<Code>InvalidTag<", self.send("PUT", f"/{self.name}", tagged(*invalid)).body)
        self.assertEqual(self.send("HEAD", f"/{self.name}").status, 404)
        for team, status in [("a", 200), ("a", 200), ("b", 409)]:
            self.assertEqual(self.send("PUT", f"/{self.name}", tagged(("team", team), ("stage", ""))).status, status)
            self.assertEqual(self.get("tagging"), {"TagSet": TAGS})
        self.name += "-empty"
        self.assertEqual(self.send("PUT", f"/{self.name}", tagged()).status, 200)
        with self.refused("NoSuchTagSet"):
            self.get("tagging")

    def test_tags_of_a_new_bucket_need_a_permission(self):
        def allow(action, **more):
            return statement("Allow", action, ["*"], **more)

        for index, (statements, status) in enumerate([
            ([], 403),
            ([allow("s3:PutBucketTagging")], 200),
            ([allow("s3:*"), statement("Deny", "s3:TagResource", ["*"])], 403),
            ([allow("s3:TagResource", Condition={"StringEquals": {"aws:RequestTag/team": "a"}})], 200),
            ([allow("s3:TagResource", Condition={"StringEquals": {"aws:RequestTag/team": "b"}})], 403),
        ]):
            key = self.new_key("alice", policy(allow("s3:CreateBucket"), *statements))
            response = self.send("PUT", f"/{self.name}-{index}", tagged(("team", "a")), key=key)
            self.assertEqual(response.status, status, statements)

    def test_unsupported_features_can_be_put_as_off(self):
        self.assertEqual(self.get("accelerate_configuration"), {})
        for setting, argument, off, on in [
            ("notification_configuration", "NotificationConfiguration", {}, {"EventBridgeConfiguration": {}}),
            ("logging", "BucketLoggingStatus", {}, {"LoggingEnabled": {"TargetBucket": "logs", "TargetPrefix": ""}}),
            ("request_payment", "RequestPaymentConfiguration", {"Payer": "BucketOwner"}, {"Payer": "Requester"}),
            ("accelerate_configuration", "AccelerateConfiguration", {"Status": "Suspended"}, {"Status": "Enabled"}),
            ("versioning", "VersioningConfiguration",
             {"Status": "Enabled"}, {"Status": "Suspended", "MFADelete": "Enabled"}),
            ("versioning", "VersioningConfiguration",
             {"Status": "Enabled", "MFADelete": "Disabled"}, {"Status": "Enabled", "MFADelete": "Enabled"}),
        ]:
            with self.subTest(setting):
                self.put(setting, **{argument: off})
                with self.refused("NotImplemented"):
                    self.put(setting, **{argument: on})
                self.assertEqual(self.get(setting), off)
        for query, body, status in [
            ("abac", "<AbacStatus><Status>Disabled</Status></AbacStatus>", 200),
            ("abac", "<AbacStatus><Status>Enabled</Status></AbacStatus>", 501),
            ("abac", "<AbacStatus><Status>off</Status></AbacStatus>", 400),
            ("logging", "", 400),
            ("logging", "<NotificationConfiguration/>", 400),
            ("logging", "<BucketLoggingStatus>on</BucketLoggingStatus>", 400),
            ("requestPayment", "<RequestPaymentConfiguration/>", 400),
        ]:
            self.assertEqual(self.send("PUT", f"/{self.name}?{query}", body).status, status, body)

    def test_lifecycle_rules_keep_their_form(self):
        rules = [{**RULE, "ID": str(index), **form} for index, form in enumerate([
            {}, {"Prefix": ""}, {"Prefix": " a"}, {"Filter": {}}, {"Filter": {"Prefix": ""}},
            {"Filter": {"Prefix": "", "Tag": TAGS[0]}}, {"Filter": {"ObjectSizeGreaterThan": 0}},
            {"Filter": {"And": {"Prefix": "", "Tags": TAGS[::-1], "ObjectSizeLessThan": 5}}},
            {"Filter": {"Prefix": "", "And": {"Prefix": "a"}}},
            {"Expiration": {"Days": 2, "ExpiredObjectDeleteMarker": False}},
            {"Expiration": {"ExpiredObjectDeleteMarker": False}}, {"Expiration": {"Date": MIDNIGHT}},
        ])]
        self.put("lifecycle_configuration", LifecycleConfiguration={"Rules": rules})
        self.assertEqual(self.get("lifecycle_configuration")["Rules"], rules)

    def test_the_transition_minimum_is_replaced_with_the_rules(self):
        name, varies = "TransitionDefaultMinimumObjectSize", "varies_by_storage_class"
        rules = {"LifecycleConfiguration": {"Rules": [{**RULE, "Filter": {}}]}}
        for sent in ({name: varies}, {}, {name: varies}):
            expected = sent.get(name, "all_storage_classes_128K")
            self.assertEqual(self.put("lifecycle_configuration", **rules, **sent)[name], expected)
            self.assertEqual(self.get("lifecycle_configuration")[name], expected)
        with self.refused("InvalidRequest"):
            self.put("lifecycle_configuration", **rules, **{name: "small"})
        self.alice.delete_bucket_lifecycle(Bucket=self.name)
        with self.refused("NoSuchLifecycleConfiguration"):
            self.get("lifecycle_configuration")

    def test_offsets_without_a_colon(self):
        self.name, date = self.new_bucket(ObjectLockEnabledForBucket=True), "2100-01-01T05:30:00.000+0530"
        rule = f"<Rule><Filter/><Status>Enabled</Status><Expiration><Date>{date}</Date></Expiration></Rule>"
        self.send("PUT", f"/{self.name}?lifecycle", f"<LifecycleConfiguration>{rule}</LifecycleConfiguration>")
        self.assertEqual(self.get("lifecycle_configuration")["Rules"][0]["Expiration"], {"Date": MIDNIGHT})
        lock = {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": date}
        self.send("PUT", f"/{self.name}/key", headers={**lock, "x-amz-checksum-crc32": "AAAAAA=="})
        self.assertEqual(self.alice.head_object(Bucket=self.name, Key="key")["ObjectLockRetainUntilDate"], MIDNIGHT)
        before = {"DateLessThan": {"aws:CurrentTime": date}}
        self.put("policy", Policy=policy(statement("Allow", "s3:ListBucket", [self.name], "bob", Condition=before)))
        self.assertEqual(self.bob.list_objects_v2(Bucket=self.name)["KeyCount"], 1)

    def test_subresources_of_other_servers_are_refused(self):
        self.alice.put_object(Bucket=self.name, Key="key", Body=b"data")
        for status, targets in [
            (501, "/?events=a /?usage"),
            (404, "/B?replication-metrics=2"),
            (400, "/B?events /B?events=a&events=b&ping=10&prefix="),
            (501, "/B?replication-check /B?replication-reset-status&arn=a /B/key?lambdaArn=a"),
            (200, "/?prefix= /B?prefix=&marker=&delimiter= /B?1700000000 /B?cache=1 /B?x-trace /B/key?events"),
            (200, "/B?list-type=2&metadata=true /B/key?download /B?nocache"),
        ]:
            for target in targets.split():
                self.assertEqual(self.send("GET", target.replace("/B", f"/{self.name}")).status, status, target)

    def test_s3_control_is_not_taken_for_a_bucket(self):
        self.alice.create_bucket(Bucket="v20180820")
        self.alice.put_object(Bucket="v20180820", Key="accesspoint/a", Body=b"data")
        for method in ("GET", "PUT", "POST", "DELETE"):
            response = self.send(method, "/v20180820/accesspoint/a", headers={"x-amz-account-id": "alice"})
            self.assertIn(b"<ErrorResponse><Error><Code>MethodNotAllowed<", response.body)
        self.assertEqual(self.send("GET", "/v20180820/accesspoint/a").body, b"data")
