"""Checks on a cluster that release 0.1.0 (feature version 2) wrote, before and after finalization."""

import json

import boto3
from botocore.exceptions import ClientError

from cluster import http_get, s3_client
from form_upload import post


def public_policy(bucket):
    return json.dumps({"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}"}
    ]})


class FirstReleaseChecks:
    """Assertions on `self.cluster`, whose last gateway runs the current binary."""

    def assert_refused(self, text, *command, gateway=-1):
        answer = self.cluster.dstnode(*command, gateway=gateway)
        self.assertEqual(answer.returncode, 1, answer.stdout + answer.stderr)
        self.assertIn(text, answer.stderr)

    def assert_new_features_refused(self, old, body):
        """`old` names the only object of a bucket, and `body` is its content."""
        bucket = old["Bucket"]
        self.assert_refused("finish the upgrade", "hold", "set")
        self.assert_refused("finish the upgrade", "hold", "release")
        self.assert_refused("finish the upgrade", "fsck")
        self.assert_refused("finish the upgrade", "key", "create", "--expires", "1d")
        self.assert_refused("finish the upgrade", "account", "create", "alice")
        self.assert_refused("finish the upgrade", "key", "create", "--bucket", bucket)
        self.assert_refused("finish the upgrade", "settings", "set", "BLOCK_PUBLIC_ACCESS", "true")
        s3 = self.cluster.s3(gateway=-1)
        with self.assertRaisesRegex(ClientError, "finish the upgrade"):
            s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket))
        with self.assertRaisesRegex(ClientError, "finish the upgrade"):
            s3.delete_public_access_block(Bucket=bucket)
        self.assertIn(b"finish the upgrade", post(s3.generate_presigned_post(bucket, "form")).body)
        root = boto3.Session(self.cluster.access_key, self.cluster.secret_key, region_name="us-east-1")
        with self.assertRaisesRegex(ClientError, "finish the upgrade"):
            root.client("sts", endpoint_url=self.cluster.endpoints[-1]).get_session_token()
        target = self.cluster.directory / "backups"
        self.assert_refused("finish the upgrade", "backup", "create", "--to", str(target))
        self.assert_object_features_refused(s3, old, body)

    def assert_object_features_refused(self, s3, old, body):
        """What the release answered keeps its answer, and everything new is refused."""
        bucket = {"Bucket": old["Bucket"]}
        new = {**bucket, "Key": "new"}
        tags = {"TagSet": [{"Key": "a", "Value": "b"}]}
        rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
        encryption = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
        customer_key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
        for call, arguments in (
            (s3.put_bucket_versioning, {**bucket, "VersioningConfiguration": {"Status": "Enabled"}}),
            (s3.create_bucket, {"Bucket": "locked", "ObjectLockEnabledForBucket": True}),
            (s3.put_bucket_lifecycle_configuration, {**bucket, "LifecycleConfiguration": {"Rules": [rule]}}),
            (s3.put_bucket_tagging, {**bucket, "Tagging": tags}),
            (s3.put_bucket_encryption, {**bucket, "ServerSideEncryptionConfiguration": encryption}),
            (s3.put_object_tagging, {**old, "Tagging": tags}),
            (s3.put_object_legal_hold, {**old, "LegalHold": {"Status": "ON"}}),
            (s3.put_object, {**new, "Tagging": "a=b"}),
            (s3.put_object, {**new, "ObjectLockLegalHoldStatus": "ON"}),
            (s3.put_object, {**new, **customer_key}),
            (s3.create_multipart_upload, {**new, "Tagging": "a=b"}),
            (s3.create_multipart_upload, {**new, **customer_key}),
            (s3.copy_object, {**new, "CopySource": old, "TaggingDirective": "REPLACE", "Tagging": "a=b"}),
        ):
            with self.assertRaisesRegex(ClientError, "(?i)finish the upgrade", msg=(call.__name__, arguments)):
                call(**arguments)
        self.assertNotIn("Status", s3.get_bucket_versioning(**bucket))
        self.assertEqual(s3.get_object_tagging(**old)["TagSet"], [])
        s3.get_bucket_encryption(**bucket)
        self.assertEqual(s3.get_object(**old, VersionId="null")["Body"].read(), body)
        s3.put_object(**new, Body=b"new", ServerSideEncryption="AES256")
        s3.delete_object(**new, VersionId="null")
        self.assertEqual(self.versions(s3, old), [("null", True)])

    def versions(self, s3, old):
        listed = s3.list_object_versions(Bucket=old["Bucket"])["Versions"]
        return [(version["VersionId"], version["IsLatest"]) for version in listed]

    def check_null_version(self, old, body):
        """An object of the release stays readable behind newer versions, and returns."""
        s3 = self.cluster.s3()
        s3.put_bucket_versioning(Bucket=old["Bucket"], VersioningConfiguration={"Status": "Enabled"})
        newer = s3.put_object(**old, Body=b"newer")["VersionId"]
        self.assertEqual(self.versions(s3, old), [(newer, True), ("null", False)])
        self.assertEqual(s3.get_object(**old, VersionId="null")["Body"].read(), body)
        s3.delete_object(**old, VersionId=newer)
        self.assertEqual(s3.get_object(**old)["Body"].read(), body)

    def check_access_control(self, bucket):
        """A bucket of the release belongs to the built-in user, and blocks public access."""
        cluster, s3 = self.cluster, self.cluster.s3()
        self.assertEqual(cluster.dstnode("account", "create", "alice").returncode, 0)
        key = json.loads(cluster.dstnode("key", "create", "--account", "alice", "--json").stdout)
        alice = s3_client(cluster.endpoints[-1], key["id"], key["secret"])
        self.assertEqual(alice.list_buckets()["Buckets"], [])
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            alice.list_objects_v2(Bucket=bucket)
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket))
        s3.delete_public_access_block(Bucket=bucket)
        s3.put_bucket_policy(Bucket=bucket, Policy=public_policy(bucket))
        self.assertEqual(http_get(cluster.of("gateway")[-1].address, f"/{bucket}")[0], 200)
        rules = s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]["Rules"]
        self.assertEqual(rules, [{"ObjectOwnership": "BucketOwnerEnforced"}])
