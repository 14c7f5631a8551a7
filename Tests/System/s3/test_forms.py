"""Uploads by HTML forms, signed by boto3 or anonymous."""

import base64
import hashlib
import json
import unittest
from xml.etree import ElementTree

from cluster import Cluster, s3_client, wait_until
from content import MIB, content
from form_upload import END, begin, finish, leading, post
from s3_case import S3Case

# A quarter of the requests that a gateway has in flight.
UNAUTHENTICATED_MAX = 256


class Forms(S3Case):
    @classmethod
    def make_cluster(cls):
        return Cluster("forms", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def form(
        self, key="up/${filename}", fields=None, conditions=(), version="s3v4", signer=None, seconds=600
    ):
        signer = signer or (self.cluster.access_key, self.cluster.secret_key)
        client = s3_client(self.cluster.endpoint, *signer, signature_version=version)
        exact = [{name: value} for name, value in (fields or {}).items()]
        return client.generate_presigned_post(
            self.name, key, dict(fields or {}), [*exact, *conditions], seconds
        )

    def key(self, *flags):
        made = json.loads(self.cluster.dstnode("key", "create", "--json", *flags).stdout)
        return made["id"], made["secret"]

    def test_a_form_stores_its_file_and_attributes(self):
        fields = {"Content-Type": "image/png", "Cache-Control": "no-cache", "x-amz-meta-by": "me"}
        for version, size in (("s3v4", 0), ("s3", 100), ("s3v4", 3 * MIB + 1)):
            data = content("form", size)
            form = self.form(
                fields=fields, version=version, conditions=[["starts-with", "$x-amz-meta-name", "é"]]
            )
            response = post(form, data, {"x-amz-meta-name": "${filename}"}, filename="C:\\photos\\é a.png")
            self.assertEqual(response.outcome, 204)
            stored = self.s3.get_object(Bucket=self.name, Key="up/é a.png")
            self.assertEqual(stored["Body"].read(), data)
            self.assertEqual((stored["ContentType"], stored["CacheControl"]), ("image/png", "no-cache"))
            self.assertEqual(stored["Metadata"]["by"], "me")
            self.assertEqual(response.getheader("ETag"), f'"{hashlib.md5(data).hexdigest()}"')
            self.assertEqual(
                response.getheader("Location"), f"{self.cluster.endpoint}/{self.name}/up/%C3%A9%20a.png"
            )

    def test_success_actions(self):
        for status, expected in (("200", 200), ("201", 201), ("404", 204)):
            response = post(self.form(fields={"success_action_status": status}))
            self.assertEqual((response.status, bool(response.body)), (expected, expected == 201))
            if response.body:
                self.assertEqual(ElementTree.fromstring(response.body).findtext("Key"), "up/photo.png")
        response = post(self.form(fields={"success_action_redirect": "https://app.example/done?a=1"}))
        query = f"a=1&bucket={self.name}&key=up%2Fphoto.png&etag=%22{hashlib.md5(b'data').hexdigest()}%22"
        self.assertEqual(
            (response.status, response.getheader("Location")), (303, f"https://app.example/done?{query}")
        )

    def test_a_file_of_the_wrong_size_replaces_nothing(self):
        self.put("k", b"old")
        form = self.form("k", conditions=[["content-length-range", 2 * MIB, 3 * MIB]])
        for size, code in (
            (0, "EntityTooSmall"),
            (2 * MIB - 1, "EntityTooSmall"),
            (3 * MIB + 1, "EntityTooLarge"),
        ):
            self.assertEqual(post(form, bytes(size)).outcome, code)
        self.assertEqual(post(form, bytes(2 * MIB + 99), end=b"").outcome, "MalformedPOSTRequest")
        self.assertEqual(self.read("k"), b"old")
        for size in (2 * MIB, 3 * MIB):
            self.assertEqual(post(form, bytes(size)).outcome, 204)

    def test_an_oversized_file_is_refused_before_it_ends(self):
        form = self.form(conditions=[["content-length-range", 0, 1000]])
        start = leading(form["fields"])
        announced = begin(form["url"], 100 * MIB)
        announced.send(start)
        streamed = begin(form["url"])
        streamed.send(b"%x\r\n%s\r\n" % (len(start) + 2000, start + bytes(2000)))
        self.assertEqual([finish(announced).outcome, finish(streamed).outcome], ["EntityTooLarge"] * 2)

    def test_a_form_that_was_changed_is_refused(self):
        form = self.form(fields={"acl": "private"})
        other = self.form("other")["fields"]["policy"]
        for changes, code in (
            ({"key": "elsewhere"}, "AccessDenied"),
            ({"acl": "public-read"}, "AccessDenied"),
            ({"Content-Type": "text/html"}, "AccessDenied"),
            ({"policy": other}, "SignatureDoesNotMatch"),
            ({"policy": None}, "InvalidArgument"),
            ({"x-amz-signature": None}, "InvalidArgument"),
            ({"key": None}, "InvalidArgument"),
            ({"x-amz-security-token": "token"}, "InvalidToken"),
            ({"x-ignore-a": "x" * 21_000}, "MaxPostPreDataLengthExceededError"),
            ({"x-amz-checksum-sha256": base64.b64encode(bytes(32)).decode()}, "BadDigest"),
        ):
            self.assertEqual(post(form, changes=changes).outcome, code, list(changes))
        second = f"{self.cluster.endpoint}/{self.bucket('forms-second')}"
        self.assertEqual(post({**form, "url": second}, changes={"bucket": self.name}).outcome, "AccessDenied")
        self.assertEqual(post(self.form(seconds=-60)).outcome, "AccessDenied")
        self.assertEqual(
            post(self.form(conditions=[["ends-with", "$key", ""]])).outcome, "InvalidPolicyDocument"
        )
        self.assertEqual(
            post(self.form(fields={"x-amz-server-side-encryption": "aws:kms"})).outcome, "NotImplemented"
        )
        self.assertEqual(self.keys(), [])

    def test_a_form_can_be_create_only(self):
        form = self.form(fields={"If-None-Match": "*"})
        self.assertEqual([post(form).outcome, post(form).outcome], [204, "PreconditionFailed"])

    def test_a_form_has_the_rights_of_its_key_until_it_commits(self):
        key = self.key("--bucket", self.name, "--prefix", "up/")
        self.assertEqual(post(self.form("other", signer=key)).outcome, "AccessDenied")
        self.assertEqual(post(self.form(signer=key)).outcome, 204)
        form = self.form("up/late", signer=key)
        start = leading(form["fields"]) + bytes(2 * MIB)
        connection = begin(form["url"], len(start + END))
        connection.send(start)
        self.cluster.dstnode("key", "disable", key[0])
        connection.send(END)
        self.assertEqual(finish(connection).outcome, "AccessDenied")
        self.assertEqual(self.keys(), ["up/photo.png"])

    def test_an_anonymous_form_needs_a_grant(self):
        form = {"url": f"{self.cluster.endpoint}/{self.name}", "fields": {"key": "inbox/a", "acl": "private"}}
        self.assertEqual(post(form).outcome, "AccessDenied")
        statement = {
            "Effect": "Allow",
            "Principal": "*",
            "Action": "s3:PutObject",
            "Resource": f"arn:aws:s3:::{self.name}/inbox/*",
            "Condition": {"StringEquals": {"s3:x-amz-acl": "private"}},
        }
        self.s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps({"Statement": [statement]}))
        self.assertEqual(post(form, changes={"key": "b"}).outcome, "AccessDenied")
        self.assertEqual(post(form, changes={"acl": "public-read"}).outcome, "AccessDenied")
        self.assertEqual(post(form).outcome, 204)
        stored = self.s3.head_object(Bucket=self.name, Key="inbox/a")
        self.assertEqual(stored["ContentType"], "binary/octet-stream")

    def test_stalled_forms_leave_the_gateway_to_others(self):
        form = self.form()
        stalled = [begin(form["url"], 1000) for _ in range(UNAUTHENTICATED_MAX - 1)]
        try:

            def is_full():
                stalled.append(begin(form["url"], 1000))
                return post(form).outcome == "SlowDown"

            wait_until("forms are refused", is_full)
            self.put("k")
        finally:
            for connection in stalled:
                connection.close()
            wait_until("forms are accepted", lambda: post(form).outcome == 204)


if __name__ == "__main__":
    unittest.main()
