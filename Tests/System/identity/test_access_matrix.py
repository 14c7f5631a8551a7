"""Every S3 and admin operation, as each kind of caller. An operation without an entry fails.

test_access_matrix_iam.py tries the same tables, and IAM and STS, as IAM principals.
"""

import base64
import hashlib
import http.client
import json
import re
import secrets
import time
import unittest
import urllib.parse
from collections import namedtuple
from pathlib import Path

from botocore.auth import S3SigV4PostAuth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from access_case import ADMIN, AccessCase, policy, statement
from raw_s3 import RawS3

ROOT = Path(__file__).resolve().parents[3]

# `actions` are all that another user needs. `answer` is the status for a caller that is allowed.
Entry = namedtuple("Entry", "request actions answer body headers", defaults=(200, "", {}))

COPY = {"x-amz-copy-source": "{b}/source"}
PRIVATE = {"x-amz-acl": "private"}
OWNERSHIP = (
    "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>"
    "</OwnershipControls>"
)
BLOCK = (
    "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
    "</PublicAccessBlockConfiguration>"
)
CORS = (
    "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
    "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>"
)
WEBSITE = (
    "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
    "</WebsiteConfiguration>"
)
COMPLETE = (
    "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
    f"<ETag>{hashlib.md5(b'data').hexdigest()}</ETag></Part></CompleteMultipartUpload>"
)
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
LOCK = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"
RETENTION = (
    "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2100-01-01T00:00:00Z</RetainUntilDate>"
    "</Retention>"
)
TAGS = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
LIFECYCLE = (
    "<LifecycleConfiguration><Rule><Filter/><Status>Disabled</Status>"
    "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"
)
ENCRYPTION = (
    "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
    "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
    "</ServerSideEncryptionConfiguration>"
)
POLICY = policy(statement("Allow", "s3:GetObject", ["{b}/*"], "bob"))

BUCKET_OPERATIONS = {
    "HeadBucket": Entry("HEAD /{b}", "ListBucket"),
    "DeleteBucket": Entry("DELETE /{b}", "DeleteBucket", 204),
    "ListObjects": Entry("GET /{b}", "ListBucket"),
    "ListObjectsV2": Entry("GET /{b}?list-type=2", "ListBucket"),
    "ListObjectVersions": Entry("GET /{b}?versions", "ListBucketVersions"),
    "ListMultipartUploads": Entry("GET /{b}?uploads", "ListBucketMultipartUploads"),
    "GetBucketLocation": Entry("GET /{b}?location", "GetBucketLocation"),
    "GetBucketVersioning": Entry("GET /{b}?versioning", "GetBucketVersioning"),
    "PutBucketVersioning": Entry("PUT /{b}?versioning", "PutBucketVersioning", 200, VERSIONING),
    "GetBucketLogging": Entry("GET /{b}?logging", "GetBucketLogging"),
    "GetBucketEncryption": Entry("GET /{b}?encryption", "GetEncryptionConfiguration"),
    "PutBucketEncryption": Entry(
        "PUT /{b}?encryption", "PutEncryptionConfiguration", 200, ENCRYPTION),
    "DeleteBucketEncryption": Entry("DELETE /{b}?encryption", "PutEncryptionConfiguration", 204),
    "GetBucketRequestPayment": Entry("GET /{b}?requestPayment", "GetBucketRequestPayment"),
    "GetBucketAccelerateConfiguration": Entry("GET /{b}?accelerate", "GetAccelerateConfiguration"),
    "GetBucketNotificationConfiguration": Entry("GET /{b}?notification", "GetBucketNotification"),
    # The unknown event is refused after authorization, and keeps the response from streaming.
    "ListenBucketNotification": Entry("GET /{b}?events=unknown", "ListenBucketNotification", 400),
    "GetBucketAbac": Entry("GET /{b}?abac", "GetBucketAbac"),
    "ListBucketAnalyticsConfigurations": Entry("GET /{b}?analytics", "GetAnalyticsConfiguration"),
    "ListBucketInventoryConfigurations": Entry("GET /{b}?inventory", "GetInventoryConfiguration"),
    "ListBucketMetricsConfigurations": Entry("GET /{b}?metrics", "GetMetricsConfiguration"),
    "ListBucketIntelligentTieringConfigurations": Entry(
        "GET /{b}?intelligent-tiering", "GetIntelligentTieringConfiguration"
    ),
    "PutBucketAbac": Entry("PUT /{b}?abac", "PutBucketAbac", 200, "<AbacStatus/>"),
    "PutBucketLogging": Entry("PUT /{b}?logging", "PutBucketLogging", 200, "<BucketLoggingStatus/>"),
    "PutBucketNotificationConfiguration": Entry(
        "PUT /{b}?notification", "PutBucketNotification", 200, "<NotificationConfiguration/>"),
    "PutBucketAccelerateConfiguration": Entry(
        "PUT /{b}?accelerate", "PutAccelerateConfiguration", 200, "<AccelerateConfiguration/>"),
    "PutBucketRequestPayment": Entry(
        "PUT /{b}?requestPayment", "PutBucketRequestPayment", 200,
        "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>"),
    "GetObjectLockConfiguration": Entry(
        "GET /{b}?object-lock", "GetBucketObjectLockConfiguration"),
    "PutObjectLockConfiguration": Entry(
        "PUT /{b}?object-lock", "PutBucketObjectLockConfiguration", 200, LOCK),
    "PutBucketLifecycleConfiguration": Entry(
        "PUT /{b}?lifecycle", "PutLifecycleConfiguration", 200, LIFECYCLE),
    "GetBucketLifecycleConfiguration": Entry(
        "GET /{b}?lifecycle", "GetLifecycleConfiguration", 404),
    "DeleteBucketLifecycle": Entry("DELETE /{b}?lifecycle", "PutLifecycleConfiguration", 204),
    "GetBucketReplication": Entry("GET /{b}?replication", "GetReplicationConfiguration", 404),
    "GetBucketReplicationMetrics": Entry("GET /{b}?replication-metrics=2", "GetReplicationConfiguration", 404),
    # A document without rules is refused after authorization, and needs no target.
    "PutBucketReplication": Entry(
        "PUT /{b}?replication", "PutReplicationConfiguration", 400, "<ReplicationConfiguration/>"),
    "DeleteBucketReplication": Entry("DELETE /{b}?replication", "PutReplicationConfiguration", 204),
    "GetBucketTagging": Entry("GET /{b}?tagging", "GetBucketTagging", 404),
    "PutBucketTagging": Entry("PUT /{b}?tagging", "PutBucketTagging", 204, TAGS),
    "DeleteBucketTagging": Entry("DELETE /{b}?tagging", "PutBucketTagging", 204),
    "GetBucketPolicy": Entry("GET /{b}?policy", "GetBucketPolicy"),
    "PutBucketPolicy": Entry("PUT /{b}?policy", "PutBucketPolicy", 204, POLICY),
    "DeleteBucketPolicy": Entry("DELETE /{b}?policy", "DeleteBucketPolicy", 204),
    "GetBucketPolicyStatus": Entry("GET /{b}?policyStatus", "GetBucketPolicyStatus"),
    "GetBucketAcl": Entry("GET /{b}?acl", "GetBucketAcl"),
    "PutBucketAcl": Entry("PUT /{b}?acl", "PutBucketAcl", headers=PRIVATE),
    "GetBucketOwnershipControls": Entry(
        "GET /{b}?ownershipControls", "GetBucketOwnershipControls", 404),
    "PutBucketOwnershipControls": Entry(
        "PUT /{b}?ownershipControls", "PutBucketOwnershipControls", 200, OWNERSHIP),
    "DeleteBucketOwnershipControls": Entry(
        "DELETE /{b}?ownershipControls", "PutBucketOwnershipControls", 204),
    "GetPublicAccessBlock": Entry("GET /{b}?publicAccessBlock", "GetBucketPublicAccessBlock", 404),
    "PutPublicAccessBlock": Entry(
        "PUT /{b}?publicAccessBlock", "PutBucketPublicAccessBlock", 200, BLOCK),
    "DeletePublicAccessBlock": Entry(
        "DELETE /{b}?publicAccessBlock", "PutBucketPublicAccessBlock", 204),
    "GetBucketCors": Entry("GET /{b}?cors", "GetBucketCORS", 404),
    "PutBucketCors": Entry("PUT /{b}?cors", "PutBucketCORS", 200, CORS),
    "DeleteBucketCors": Entry("DELETE /{b}?cors", "PutBucketCORS", 204),
    "GetBucketWebsite": Entry("GET /{b}?website", "GetBucketWebsite", 404),
    "PutBucketWebsite": Entry("PUT /{b}?website", "PutBucketWebsite", 200, WEBSITE),
    "DeleteBucketWebsite": Entry("DELETE /{b}?website", "DeleteBucketWebsite", 204),
    "GetObject": Entry("GET /{b}/source", "GetObject"),
    "HeadObject": Entry("HEAD /{b}/source", "GetObject"),
    "GetObjectAttributes": Entry(
        "GET /{b}/source?attributes", "GetObject GetObjectAttributes",
        headers={"x-amz-object-attributes": "ETag"}),
    "GetObjectAcl": Entry("GET /{b}/source?acl", "GetObjectAcl"),
    "PutObjectAcl": Entry("PUT /{b}/source?acl", "PutObjectAcl", headers=PRIVATE),
    "GetObjectTagging": Entry("GET /{b}/source?tagging", "GetObjectTagging"),
    "PutObjectTagging": Entry("PUT /{b}/source?tagging", "PutObjectTagging", 200, TAGS),
    "DeleteObjectTagging": Entry("DELETE /{b}/source?tagging", "DeleteObjectTagging", 204),
    "GetObjectRetention": Entry("GET /{b}/source?retention", "GetObjectRetention", 404),
    "PutObjectRetention": Entry("PUT /{b}/source?retention", "PutObjectRetention", 200, RETENTION),
    "GetObjectLegalHold": Entry("GET /{b}/source?legal-hold", "GetObjectLegalHold", 404),
    "PutObjectLegalHold": Entry(
        "PUT /{b}/source?legal-hold", "PutObjectLegalHold", 200,
        "<LegalHold><Status>ON</Status></LegalHold>"),
    "ListObjectAnnotations": Entry("GET /{b}/source?annotation", "ListObjectAnnotations"),
    "PutObject": Entry("PUT /{b}/key", "PutObject", 200, "data"),
    "PostObject": Entry("POST /{b}", "PutObject", 204),
    "CopyObject": Entry("PUT /{b}/key", "PutObject GetObject", headers=COPY),
    "DeleteObject": Entry("DELETE /{b}/key", "DeleteObject", 204),
    "DeleteObjects": Entry(
        "POST /{b}?delete", "DeleteObject", 200, "<Delete><Object><Key>key</Key></Object></Delete>"),
    "CreateMultipartUpload": Entry("POST /{b}/key?uploads", "PutObject"),
    "UploadPart": Entry("PUT /{b}/key?partNumber=1&uploadId={u}", "PutObject", 200, "data"),
    "UploadPartCopy": Entry(
        "PUT /{b}/key?partNumber=1&uploadId={u}", "PutObject GetObject", headers=COPY),
    "CompleteMultipartUpload": Entry("POST /{b}/key?uploadId={u}", "PutObject", 200, COMPLETE),
    "AbortMultipartUpload": Entry("DELETE /{b}/key?uploadId={u}", "AbortMultipartUpload", 204),
    "ListParts": Entry("GET /{b}/key?uploadId={u}", "ListMultipartUploadParts"),
}

# What the root key may do to another user's bucket.
REPAIRS = re.compile(r"Bucket(Policy|Acl|OwnershipControls|Location)|PublicAccessBlock")

# The status for the owner, another user, a restricted key and an anonymous client.
OTHER_OPERATIONS = {
    "ListBuckets": ("GET /", (200, 200, 403, 403)),
    "CreateBucket": ("PUT /{b}", (200, 200, 403, 403)),
    # A browser sends it without credentials, so only the bucket's CORS rules decide.
    "OptionsObject": ("OPTIONS /{b}/key", (200, 200, 200, 200)),
    # The credentials have no more rights than the key that asked for them.
    "STS": ("POST /", (200, 200, 200, 403)),
}

# Of account keys, each takes only the root key. The test sends invalid bodies, and ids that name nothing.
ADMIN_OPERATIONS = """
    GET /status, GET /traffic, GET /trace
    GET /keys, POST /keys, DELETE /keys/{id}, POST /keys/{id}/disable, POST /keys/{id}/enable
    PUT /keys/{id}/expiry, DELETE /keys/{id}/expiry, POST /keys/reseal, GET /keys/{id}/policy
    GET /users, POST /users, DELETE /users/{id}, POST /users/{id}/enable, POST /users/{id}/disable
    POST /users/{id}/keys, GET /users/{id}/limits, PUT /users/{id}/limits
    GET /buckets, GET /buckets/{id}, PUT /buckets/{id}/quota
    POST /policy/explain, POST /provision, POST /provision/plan, POST /iam-import
    GET /tokens, POST /tokens, DELETE /tokens/{id}
    POST /nodes/{id}/drain, POST /nodes/{id}/undrain, POST /nodes/{id}/remove
    GET /upgrade, POST /upgrade/finalize
    GET /hold, POST /hold, POST /hold/accept-rollback, DELETE /hold
    GET /backups, POST /backups, POST /backups/{id}/stream, POST /backups/{id}/renew
    POST /backups/{id}/finish, DELETE /backups/{id}, POST /backups/authenticate
    DELETE /backups/schedule, POST /backups/start, POST /backups/{id}/chunks, POST /backups/accept-target
    POST /salvage, POST /salvage/poll, POST /restore/cluster, POST /restore/bucket, POST /restore/chunks
    POST /fsck, GET /fsck, POST /fsck/deep, POST /fsck/damaged
    GET /scrub, GET /scrub/{id}, POST /scrub, POST /scrub/{id}, GET /repair
    GET /migration, GET /migration/failures, POST /migration/start, POST /migration/pause
    POST /migration/resume, POST /migration/finish, POST /migration/cancel
    POST /migration/survey, POST /migration/survey-bucket, POST /migration/survey-space
    POST /migration/verify, POST /migration/verify-bucket, GET /migration/reclaim, POST /migration/reclaim
    GET /targets, GET /targets/{id}, PUT /targets/{id}, POST /targets/{id}/update, DELETE /targets/{id}
    POST /targets/{id}/test, POST /targets/{id}/pause, POST /targets/{id}/resume
    POST /notifications/retry, POST /notifications/{id}/retry, POST /replication/retry, POST /replication/{id}/retry
    GET /notifications/status, GET /notifications/{id}/status, GET /replication/status, GET /replication/{id}/status
    GET /notifications/failures, GET /notifications/{id}/failures
    GET /replication/failures, GET /replication/{id}/failures
    POST /notifications/clear, POST /notifications/{id}/clear, POST /replication/clear, POST /replication/{id}/clear
    POST /replication/resync, POST /replication/{id}/resync, POST /replication/{id}/verify
    GET /replication/confirm, GET /replication/{id}/confirm
    GET /undo, GET /undo/{id}, POST /undo/{id}/restore, POST /undo/{id}/rewind, POST /undo/{id}/purge
    PUT /undo/{id}/window
    GET /settings, POST /settings
    GET /erasure, POST /erasure, POST /erasure/pause, POST /erasure/resume, POST /erasure/rate
    GET /encryption, GET /encryption/ring, POST /encryption/adopt
"""
ADMIN_ROUTES = re.findall(r"([A-Z]+) (/[^\s,]+)", ADMIN_OPERATIONS)
ANY_KEY_ROUTES = [("POST", "/permissions"), ("GET", "/permissions")]


def read(pattern):
    return "\n".join(path.read_text() for path in sorted(ROOT.glob(pattern)))


class Completeness(unittest.TestCase):
    def test_every_s3_operation_has_an_entry(self):
        # CompatibilityPageTests keeps this table equal to what the router does.
        page = (ROOT / "docs/s3-compatibility.md").read_text()
        rows = re.findall(r"(?m)^\| (supported|fixed value|never set|succeeds)[^|]*\| (.*) \|$", page)
        names = {name for _, row in rows for name in row.split(", ")}
        names |= set(re.findall(r'case \.\w+: "(\w+)"', read("Sources/Protocols/S3/S3Operation.swift")))
        names -= {"PutBucketSetting", "DeleteBucketSetting", "NotImplemented", "MethodNotAllowed"}
        self.assertEqual(names, {*BUCKET_OPERATIONS, *OTHER_OPERATIONS})

    def test_every_admin_route_has_an_entry(self):
        # RouteTableTests keeps this file equal to the route table.
        routes = {
            (method.upper(), re.sub(r"\{\w+\}", "{id}", path.removeprefix(ADMIN)))
            for path, methods in json.loads(read("docs/reference/openapi.json"))["paths"].items()
            for method in methods
        }
        self.assertEqual(routes, {*ADMIN_ROUTES, *ANY_KEY_ROUTES})


class MatrixCase(AccessCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        reads = statement("Allow", ["s3:Get*", "s3:List*"], ["access-*"])
        cls.keys["restricted"] = cls.new_key("alice", policy(reads))
        cls.keys["root"] = (cls.cluster.access_key, cls.cluster.secret_key)
        cls.keys["anonymous"] = None

    def send(self, caller, method, target, headers=None, body=b""):
        """The status; 403 also for a DeleteObjects that denies its key."""
        key, headers = self.keys[caller], dict(headers or {})
        if target == ADMIN + "/trace":
            # It is refused after authorization, and keeps the response from streaming.
            target += "?threshold=invalid"
        if body:
            headers["Content-MD5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        if key:
            answer = RawS3(self.cluster.endpoint, *key).request(method, target, headers, body)
            status, text = answer.status, answer.body
        else:
            status, text = self.send_unsigned(method, target, headers, body)
        return 403 if b"<Code>AccessDenied</Code>" in text else status

    def send_query(self, caller, service, action, **parameters):
        """The status and the body of an IAM or STS call."""
        version = {"iam": "2010-05-08", "sts": "2011-06-15"}[service]
        body = urllib.parse.urlencode({"Action": action, "Version": version, **parameters})
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        request = AWSRequest("POST", self.cluster.endpoint + "/", headers, body)
        if self.keys[caller]:
            SigV4Auth(Credentials(*self.keys[caller]), service, "us-east-1").add_auth(request)
        return self.send_unsigned("POST", "/", dict(request.headers), body.encode())

    def send_unsigned(self, method, target, headers, body):
        connection = http.client.HTTPConnection(self.cluster.of("gateway")[0].address, timeout=60)
        try:
            connection.request(method, target, body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()
        finally:
            connection.close()

    def form_fields(self, key, bucket):
        request = AWSRequest("POST", f"{self.cluster.endpoint}/{bucket}")
        request.context["s3-presign-post-fields"] = fields = {"key": "key"}
        request.context["s3-presign-post-policy"] = {
            "expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600)),
            "conditions": [{"bucket": bucket}, {"key": "key"}],
        }
        S3SigV4PostAuth(Credentials(*key), "s3", "us-east-1").add_auth(request)
        return fields

    def post_form(self, caller, bucket):
        key, fields = self.keys[caller], {"key": "key"}
        if key:
            fields = self.form_fields(key, bucket)
        parts = [f'name="{name}"\r\n\r\n{value}' for name, value in fields.items()]
        parts.append('name="file"; filename="file"\r\n\r\ndata')
        body = "".join(f"--B\r\nContent-Disposition: form-data; {part}\r\n" for part in parts)
        headers = {"Content-Type": "multipart/form-data; boundary=B"}
        return self.send_unsigned("POST", f"/{bucket}", headers, f"{body}--B--\r\n".encode())[0]

    def attempt(self, name, caller, bucket, initiator=None):
        """Performs the operation; an upload that it needs is created by `initiator` or alice."""
        entry, upload = BUCKET_OPERATIONS[name], ""
        if name == "PostObject":
            return self.post_form(caller, bucket)
        if "{u}" in entry.request:
            client, where = initiator or self.alice, {"Bucket": bucket, "Key": "key"}
            upload = client.create_multipart_upload(**where)["UploadId"]
            if name == "CompleteMultipartUpload":
                client.upload_part(**where, UploadId=upload, PartNumber=1, Body=b"data")

        def fill(text):
            return text.replace("{b}", bucket).replace("{u}", upload)

        headers = {header: fill(value) for header, value in entry.headers.items()}
        return self.send(caller, *fill(entry.request).split(), headers, fill(entry.body).encode())

    def bucket_for(self, name, *statements):
        """A bucket of alice. `statements` take the resources."""
        needs_lock = re.search("ObjectLock|Retention|LegalHold", name) is not None
        bucket = self.new_bucket(ObjectLockEnabledForBucket=needs_lock)
        if name != "DeleteBucket":
            self.alice.put_object(Bucket=bucket, Key="source", Body=b"data")
        if statements:
            self.grant(bucket, *statements)
        return bucket

    def grant(self, bucket, *statements):
        resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
        document = policy(*({**one, "Resource": resources} for one in statements))
        self.root.put_bucket_policy(Bucket=bucket, Policy=document)


class Matrix(MatrixCase):
    def test_a_private_bucket(self):
        for name, entry in BUCKET_OPERATIONS.items():
            with self.subTest(name):
                bucket = self.bucket_for(name)
                answer = 404 if name == "GetBucketPolicy" else entry.answer
                is_read = entry.request.startswith(("GET", "HEAD"))
                expected = {
                    "bob": 403,
                    "anonymous": 403,
                    "restricted": answer if is_read else 403,
                    "root": answer if REPAIRS.search(name) else 403,
                    "alice": answer,
                }
                actual = {caller: self.attempt(name, caller, bucket) for caller in expected}
                self.assertEqual(actual, expected)

    def test_the_listed_actions_are_necessary_and_sufficient(self):
        for name, entry in BUCKET_OPERATIONS.items():
            actions = [f"s3:{action}" for action in entry.actions.split()]
            with self.subTest(name):
                bucket = self.bucket_for(name)
                for action in actions:
                    self.grant(
                        bucket,
                        statement("Allow", actions, [], "bob"),
                        statement("Allow", None, [], "carol", NotAction=action),
                        statement("Deny", action, [], "*", Condition={
                            "StringEquals": {"aws:PrincipalType": "Anonymous"}}),
                        statement("Allow", "s3:*", [], "*", Condition={
                            "StringEquals": {"aws:PrincipalType": "Anonymous"}}))
                    self.assertEqual(self.attempt(name, "carol", bucket), 403, action)
                    self.assertEqual(self.attempt(name, "anonymous", bucket), 403, action)
                initiator = self.bob if "PutObject" in entry.actions.split() else None
                self.assertEqual(self.attempt(name, "bob", bucket, initiator), entry.answer)

    def other_operation(self, name, caller):
        method, target = OTHER_OPERATIONS[name][0].split()
        bucket, headers = f"access-{secrets.token_hex(6)}", {}
        if name == "OptionsObject":
            bucket = self.new_bucket()
            self.assertEqual(self.attempt("PutBucketCors", "alice", bucket), 200)
            headers = {"Origin": "http://app.test", "Access-Control-Request-Method": "GET"}
        if name != "STS":
            return self.send(caller, method, target.replace("{b}", bucket), headers)
        return self.send_query(caller, "sts", "GetSessionToken")[0]

    def test_operations_outside_a_bucket(self):
        for name, (_, expected) in OTHER_OPERATIONS.items():
            with self.subTest(name):
                callers = ("alice", "bob", "restricted", "anonymous")
                self.assertEqual(tuple(self.other_operation(name, c) for c in callers), expected)

    def test_every_key_may_ask_for_its_own_permissions(self):
        body = json.dumps({"bucket": "any", "checks": [{"action": "s3:CreateBucket"}]}).encode()
        for method, path in ANY_KEY_ROUTES:
            for caller, status in (("root", 200), ("bob", 200), ("restricted", 200), ("anonymous", 403)):
                self.assertEqual(self.send(caller, method, ADMIN + path, body=body), status, caller)

    def test_the_admin_api_takes_the_root_key_only(self):
        created = self.admin("POST", "/keys", {"label": "of the built-in user"})
        self.keys["built-in"] = (created["id"], created["secret"])
        for method, path in ADMIN_ROUTES:
            with self.subTest(f"{method} {path}"):
                target = ADMIN + path.replace("{id}", "20260101T000000Z-00000000")
                body = b"" if method in ("GET", "DELETE") else json.dumps([]).encode()
                for caller in ("alice", "bob", "restricted", "built-in", "anonymous"):
                    self.assertEqual(self.send(caller, method, target, body=body), 403, caller)
                # 405 would mean that there is no such route.
                self.assertNotIn(self.send("root", method, target, body=body), (403, 405))
