"""Temporary credentials. They are issued by the first gateway and used on the second."""

import json
import secrets
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

import boto3
from botocore.auth import S3SigV4Auth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from cluster import Cluster, clock_ahead, wait_until
from form_upload import post
from s3_case import S3Case

ROLE = {"RoleArn": "arn:aws:iam::any:role/ignored", "RoleSessionName": "test"}


def allow(action, resource):
    statement = {"Effect": "Allow", "Action": action, "Resource": f"arn:aws:s3:::{resource}"}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def outcome(operation, **arguments):
    try:
        operation(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


def fetch(url, method="GET", headers=None, body=None):
    try:
        with urllib.request.urlopen(
            urllib.request.Request(url, body, headers or {}, method=method), timeout=60
        ) as got:
            return got.status, got.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def triple(response):
    return tuple(response["Credentials"][name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))


class TemporaryCredentials(S3Case):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster(
            "sts", coordinators=1, storage=1, gateways=2, REPLICATION_FACTOR=1, LOG_LEVEL="debug"
        )
        for node in cluster.of("gateway"):
            node.environment["AUDIT_LOG"] = str(cluster.directory / f"{node.name}.audit")
        return cluster

    def setUp(self):
        super().setUp()
        self.root = (self.cluster.access_key, self.cluster.secret_key)
        self.put("in/a")

    def client(self, credentials, service="s3", **options):
        return boto3.client(
            service,
            endpoint_url=self.cluster.endpoints[service == "s3"],
            region_name="us-east-1",
            config=Config(retries={"total_max_attempts": 1}, parameter_validation=False, **options),
            **dict(
                zip(
                    ("aws_access_key_id", "aws_secret_access_key", "aws_session_token"),
                    credentials,
                    strict=False,
                )
            ),
        )

    def assume(self, parent, **options):
        return triple(self.client(parent, "sts").assume_role(**ROLE, **options))

    def admin(self, *words):
        done = self.cluster.dstnode(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def key(self, *flags):
        made = json.loads(self.admin("key", "create", "--json", *flags))
        return made["id"], made["secret"]

    def get(self, credentials, key="in/a"):
        return outcome(self.client(credentials).get_object, Bucket=self.name, Key=key)

    def signed(self, credentials, path, method="GET", body=b"", service="s3", sent=None):
        request = AWSRequest(method, self.cluster.endpoint + path, data=body)
        (S3SigV4Auth if service == "s3" else SigV4Auth)(Credentials(*credentials), service, "").add_auth(
            request
        )
        return fetch(request.url, method, dict(request.headers), sent or body or None)

    def test_tokens_work_in_headers_urls_and_forms(self):
        sts = self.client(self.key(), "sts")
        for response, seconds in ((sts.assume_role(**ROLE), 3600), (sts.get_session_token(), 43200)):
            self.assertAlmostEqual(
                response["Credentials"]["Expiration"].timestamp(), time.time() + seconds, delta=600
            )
            self.assertEqual(self.get(triple(response)), "ok")
            for version in ("s3v4", "s3"):
                s3 = self.client(triple(response), signature_version=version)
                url = s3.generate_presigned_url("get_object", {"Bucket": self.name, "Key": "in/a"})
                self.assertEqual(fetch(url), (200, "data"))
                self.assertEqual(post(s3.generate_presigned_post(self.name, "form")).outcome, 204)
        self.assertIn(
            "<SessionToken>", fetch(sts.generate_presigned_url("get_session_token", HttpMethod="GET"))[1]
        )

    def test_a_session_policy_only_narrows(self):
        self.put("out/b")
        reader = self.assume(self.root, Policy=allow("s3:GetObject", f"{self.name}/in/*"))
        self.assertEqual([self.get(reader), self.get(reader, "out/b")], ["ok", "AccessDenied"])
        s3 = self.client(reader)
        self.assertEqual(outcome(s3.delete_bucket_policy, Bucket=self.name), "AccessDenied")
        self.assertEqual(post(s3.generate_presigned_post(self.name, "in/c")).outcome, "AccessDenied")
        wide = self.assume(self.key("--bucket", self.name, "--prefix", "in/"), Policy=allow("s3:*", "*"))
        self.assertEqual([self.get(wide), self.get(wide, "out/b")], ["ok", "AccessDenied"])
        self.admin("account", "create", "stranger")
        stranger = self.assume(self.key("--account", "stranger"), Policy=allow("s3:*", "*"))
        self.assertEqual(self.get(stranger), "AccessDenied")
        self.assertEqual(self.client(stranger, "sts").get_caller_identity()["Account"], "stranger")

    def test_the_three_parts_belong_together(self):
        narrow, wide = self.assume(self.root, Policy=allow("s3:GetObject", "none/*")), self.assume(self.root)
        altered = wide[2][:60] + ("B" if wide[2][60] == "A" else "A") + wide[2][61:]
        self.assertEqual(self.get(wide), "ok")
        for credentials, code in (
            (wide[:2], "InvalidAccessKeyId"),
            ((*narrow[:2], wide[2]), "InvalidToken"),
            ((wide[0], narrow[1], wide[2]), "SignatureDoesNotMatch"),
            ((*wide[:2], altered), "InvalidToken"),
            ((*self.root, wide[2]), "InvalidToken"),
        ):
            self.assertEqual(self.get(credentials), code)

    def test_they_neither_administer_nor_extend_themselves(self):
        session = self.assume(self.root)
        self.assertEqual(
            [self.signed(who, "/-/admin/v1/keys")[0] for who in (self.root, session)], [200, 403]
        )
        sts = self.client(session, "sts")
        self.assertEqual(
            [outcome(sts.assume_role, **ROLE), outcome(sts.get_session_token)], ["AccessDenied"] * 2
        )

    def test_they_end_with_their_key_or_user_and_do_not_revive(self):
        self.admin("account", "create", "alice")
        key = self.key("--account", "alice")

        def start():
            s3 = self.client(self.assume(key))
            self.assertEqual(outcome(s3.list_buckets), "ok")
            return s3.list_buckets

        for kind, name in (("key", key[0]), ("account", "alice")):
            request = start()
            for action in ("disable", "enable"):
                self.admin(kind, action, name)
                self.assertEqual(outcome(request), "AccessDenied", (kind, action))
        request = start()
        self.admin("key", "expire", key[0], "--in", "1s")
        wait_until("the expiry", lambda: outcome(request) == "AccessDenied")
        self.admin("key", "expire", key[0], "--in", "2h")
        self.assertEqual(outcome(request), "AccessDenied")
        expiry = self.client(key, "sts").get_session_token()["Credentials"]["Expiration"]
        self.assertLessEqual(expiry.timestamp(), time.time() + 7201)
        request = start()
        self.admin("key", "delete", key[0])
        self.assertEqual(outcome(request), "InvalidAccessKeyId")

    def test_they_expire(self):
        gateway = self.cluster.of("gateway")[1]
        sessions = [self.assume(self.root, DurationSeconds=seconds) for seconds in (900, 7200)]
        parameters = {"Bucket": self.name, "Key": "in/a"}
        urls = [self.client(one).generate_presigned_url("get_object", parameters, 7200) for one in sessions]
        before = gateway.environment

        def restart(environment):
            gateway.kill()
            gateway.environment = environment
            gateway.start()
            self.cluster.wait_ready([gateway])

        self.addCleanup(restart, before)
        restart({**before, **clock_ahead(self.cluster.directory, 1000)})
        self.assertIn("<Code>ExpiredToken</Code>", fetch(urls[0])[1])
        self.assertEqual(fetch(urls[1]), (200, "data"))

    def test_session_tags_and_other_services_grant_nothing(self):
        self.put("a")
        document = json.loads(allow("s3:GetObject", "*"))
        tagged = {"StringEquals": {"aws:PrincipalTag/team": "a"}}
        document["Statement"] += [
            {"Effect": "Allow", "Action": "kms:*", "Resource": "arn:aws:kms:us-east-1:1:key/1"},
            {"Effect": "Allow", "Action": "s3:*", "Resource": "*", "Condition": tagged},
        ]
        sts = self.client(self.root, "sts")
        for options in (
            {"Tags": [{"Key": "team", "Value": "a"}], "TransitiveTagKeys": ["team"], "SourceIdentity": "me"},
            {"Tags": [], "TransitiveTagKeys": [], "PolicyArns": []},
        ):
            s3 = self.client(triple(sts.assume_role(**ROLE, **options, Policy=json.dumps(document))))
            self.assertEqual(outcome(s3.get_object, Bucket=self.name, Key="a"), "ok")
            self.assertEqual(outcome(s3.put_object, Bucket=self.name, Key="a"), "AccessDenied")

    def test_bad_requests_are_refused(self):
        sts = self.client(self.root, "sts")
        for options, code in (
            ({"DurationSeconds": 899}, "ValidationError"),
            ({"DurationSeconds": 366 * 86400}, "ValidationError"),
            ({"Policy": ""}, "MalformedPolicyDocument"),
            ({"Policy": allow("s3:Frobnicate", "*")}, "MalformedPolicyDocument"),
            ({"Policy": allow("s3:*", "*") + " " * 2048}, "MalformedPolicyDocument"),
            ({"Policy": "x" * 20_000}, "ValidationError"),
            ({"PolicyArns": [{"arn": "arn:aws:iam::aws:policy/ReadOnlyAccess"}]}, "InvalidParameterValue"),
        ):
            self.assertEqual(outcome(sts.assume_role, **ROLE, **options), code, list(options))
        self.assertEqual(outcome(sts.get_federation_token, Name="name"), "InvalidAction")
        self.assertEqual(
            outcome(self.client(("NOBODY", "x"), "sts").get_session_token), "InvalidClientTokenId"
        )
        # As MinIO's clients send it: without a role, and signed for no region.
        body = b"Action=AssumeRole&Version=2011-06-15"
        narrowed = body + b"&Policy=" + urllib.parse.quote(allow("s3:GetObject", "*")).encode()
        self.assertEqual(self.signed(self.root, "/", "POST", body, "sts")[0], 200)
        self.assertIn(
            "SignatureDoesNotMatch", self.signed(self.root, "/", "POST", narrowed, "sts", sent=body)[1]
        )
        self.assertEqual(fetch(self.cluster.endpoint, "POST", body=body)[0], 403)

    def test_only_their_ids_are_logged(self):
        key = self.key()
        session = self.assume(key)
        s3 = self.client(session, signature_version="s3v4")
        form = s3.generate_presigned_post(self.name, "form")
        self.assertEqual(post(form, changes={"key": "other"}).outcome, "AccessDenied")
        self.assertEqual(
            fetch(s3.generate_presigned_url("delete_object", {"Bucket": self.name, "Key": "x"}))[0], 403
        )
        last = secrets.token_hex(8)
        s3.put_object(Bucket=self.name, Key=last, Body=b"")

        def written(pattern):
            return "".join(path.read_text() for path in sorted(self.cluster.directory.glob(pattern)))

        wait_until(
            "the audit records", lambda: last in written("g2.audit") and session[0] in written("g1.audit")
        )
        records = {
            r["operation"]: r
            for r in map(json.loads, written("*.audit").splitlines())
            if session[0] in r.values()
        }
        self.assertEqual(
            (records["AssumeRole"]["accessKey"], records["AssumeRole"]["createdAccessKey"]), (key[0], session[0])
        )
        self.assertEqual(records["PutObject"]["parentAccessKey"], key[0])
        self.assertEqual(
            (records["PostObject"]["key"], records["PostObject"]["outcome"]), ("other", "denied")
        )
        self.assertIn("Policy Condition failed", records["PostObject"]["reason"])
        self.cluster.node("g2").wait_for_log(last)
        everything = urllib.parse.unquote(written("*.audit") + written("*.log"))
        for secret in session[1:]:
            self.assertNotIn(secret, everything)


if __name__ == "__main__":
    unittest.main()
