"""Users, their keys, restricted keys and BLOCK_PUBLIC_ACCESS, as an operator manages them."""

import json
import unittest
import urllib.parse

import pytest
from botocore.exceptions import ClientError

from cluster import Cluster, http_get, s3_client, wait_until
from cluster_case import ClusterCase
from raw_s3 import RawS3
from rollback import copy_coordinators, put_coordinators_back


def policy(effect, action, resource, **more):
    statement = {"Effect": effect, "Action": action, "Resource": f"arn:aws:s3:::{resource}", **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def outcome(operation, **arguments):
    try:
        operation(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


class Users(ClusterCase):
    """Changes go through the first gateway, and are expected on the second without any wait."""

    @classmethod
    def make_cluster(cls):
        return Cluster("users", coordinators=1, storage=1, gateways=2, REPLICATION_FACTOR=1)

    def succeed(self, *words):
        done = self.cluster.dstnode(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refuse(self, text, *words, code=1):
        done = self.cluster.dstnode(*words)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        self.assertIn(text, done.stderr)

    def key(self, *flags):
        key = json.loads(self.succeed("key", "create", "--json", *flags))
        return key["id"], s3_client(self.cluster.endpoints[1], key["id"], key["secret"], attempts=1)

    def listed(self, command):
        return json.loads(self.succeed(command, "list", "--json"))[{"account": "users", "key": "keys"}[command]]

    def file(self, content):
        path = self.cluster.directory / "policy.json"
        path.write_bytes(content)
        return str(path)

    def anonymous(self, path):
        return http_get(urllib.parse.urlsplit(self.cluster.endpoints[1]).netloc, path)[0]

    @pytest.mark.core("user-delete")
    def test_the_life_of_a_user(self):
        name = "a+b@example.org"
        self.succeed("account", "create", name, "--email", "Alice@Example.org")
        key, s3 = self.key("--account", name)
        s3.create_bucket(Bucket="hers")
        others = self.bucket()
        self.assertEqual([b["Name"] for b in s3.list_buckets()["Buckets"]], ["hers"])
        self.assertEqual(outcome(s3.list_objects_v2, Bucket=others), "AccessDenied")
        self.assertEqual(outcome(self.key()[1].list_objects_v2, Bucket=others), "ok")
        user = next(u for u in self.listed("account") if u["name"] == name)
        self.assertEqual((user["email"], user["keyCount"], user["bucketCount"]), ("alice@example.org", 1, 1))

        self.succeed("account", "disable", name)
        self.assertEqual(outcome(s3.list_buckets), "AccessDenied")
        self.assertRegex(self.succeed("key", "list"), key + " +user-disabled .* a.b@example.org")
        self.succeed("account", "enable", name)
        self.refuse("owns buckets, such as hers", "account", "delete", name)
        s3.delete_bucket(Bucket="hers")
        self.succeed("account", "delete", name)
        self.assertNotIn(name, self.succeed("account", "list"))
        self.refuse("--reuse-name", "account", "create", name)
        self.succeed("account", "create", name, "--reuse-name")
        self.assertEqual(outcome(s3.list_buckets), "InvalidAccessKeyId")

    def test_bad_users_are_refused(self):
        self.succeed("account", "create", "bob", "--email", "bob@example.org")
        self.refuse("exists", "account", "create", "Bob")
        self.refuse("has the address", "account", "create", "bob2", "--email", "BOB@example.org")
        self.refuse("local@domain", "account", "create", "bob2", "--email", "bob")
        self.refuse("reserved", "account", "create", "dstorage")
        self.refuse("built-in", "account", "disable", "dstorage")
        self.refuse("NoSuchUser", "account", "enable", "nobody")
        self.refuse("NoSuchUser", "key", "create", "--account", "nobody")
        self.refuse("not a user name", "account", "create", "a/b", code=64)

    def test_keys_for_a_bucket_or_a_prefix(self):
        bucket, other = self.bucket("shared"), self.bucket("not-shared")
        for name in ("logs/a", "secret"):
            self.cluster.s3().put_object(Bucket=bucket, Key=name, Body=b"x")

        def rights(*flags):
            s3 = self.key("--bucket", bucket, *flags)[1]
            outcomes = {
                "read": outcome(s3.get_object, Bucket=bucket, Key="logs/a"),
                "list": outcome(s3.list_objects_v2, Bucket=bucket, Prefix="logs/"),
                "write": outcome(s3.put_object, Bucket=bucket, Key="logs/b"),
                "read-all": outcome(s3.get_object, Bucket=bucket, Key="secret"),
                "list-all": outcome(s3.list_objects_v2, Bucket=bucket),
                "other": outcome(s3.list_objects_v2, Bucket=other),
                "settings": outcome(s3.delete_bucket_policy, Bucket=bucket),
            }
            self.assertLessEqual(set(outcomes.values()), {"ok", "AccessDenied"})
            return {right for right, result in outcomes.items() if result == "ok"}

        self.assertEqual(rights(), {"read", "list", "write", "read-all", "list-all"})
        self.assertEqual(rights("--prefix", "logs/"), {"read", "list", "write"})
        self.assertEqual(rights("--prefix", "logs/", "--read-only"), {"read", "list"})

    def test_a_policy_narrows_and_never_widens(self):
        self.succeed("account", "create", "carol")
        text = policy("Allow", "s3:*", "*") + "\n" * 18_000
        key, s3 = self.key("--account", "carol", "--policy", self.file(text.encode()))
        self.assertEqual(outcome(s3.create_bucket, Bucket="carols"), "ok")
        self.assertEqual(outcome(s3.list_objects_v2, Bucket=self.bucket()), "AccessDenied")
        self.assertEqual(self.succeed("key", "policy", key), text + "\n")
        self.refuse("has no policy", "key", "policy", self.key()[0])

    def test_a_bad_restriction_creates_no_key(self):
        before = len(self.listed("key"))
        unknown = policy("Allow", "s3:Fly", "*").encode()
        for content in (b"", b"{", b"\xff", unknown, policy("Allow", "s3:*", "*").encode() + b" " * 30_000):
            self.refuse("MalformedPolicy", "key", "create", "--policy", self.file(content))
        self.refuse("cannot read", "key", "create", "--policy", str(self.cluster.directory / "none"))
        for flags in (["--read-only"], ["--prefix", "a"], ["--bucket", "*"], ["--bucket", ""], ["--account", ""],
                      ["--bucket", "abc", "--policy", "p"]):
            self.refuse("Error", "key", "create", *flags, code=64)
        raw = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)
        for path, field in (("keys", "user"), ("keys", "policy"), ("users/dstorage/keys", "bucket")):
            body = json.dumps({"label": "", field: "abc"}).encode()
            self.assertEqual(raw.request("POST", f"/-/admin/v1/{path}", body=body).status, 400)
        self.assertEqual(len(self.listed("key")), before)

    def test_the_cluster_setting_overrides_a_public_policy(self):
        bucket, s3 = self.bucket("public"), self.cluster.s3()
        s3.put_object(Bucket=bucket, Key="a")
        s3.put_bucket_policy(Bucket=bucket, Policy=policy("Allow", "s3:GetObject", "public/*", Principal="*"))
        self.assertEqual(self.anonymous("/public/a"), 200)
        shown = self.succeed("settings", "set", "BLOCK_PUBLIC_ACCESS", "true")
        self.assertRegex(shown, "BLOCK_PUBLIC_ACCESS +true")
        self.assertEqual(self.anonymous("/public/a"), 403)
        self.refuse("true or false", "settings", "set", "BLOCK_PUBLIC_ACCESS", "maybe")
        self.succeed("settings", "set", "block-public-access", "false")
        self.assertEqual(self.anonymous("/public/a"), 200)

    def test_a_running_gateway_forgets_what_a_rollback_undid(self):
        bucket, s3 = self.bucket("rolled-back"), self.cluster.s3(attempts=10)

        def publish(key):
            s3.put_object(Bucket=bucket, Key=key)
            s3.put_bucket_policy(
                Bucket=bucket, Policy=policy("Allow", "s3:GetObject", f"{bucket}/{key}", Principal="*")
            )
            self.assertEqual(self.anonymous(f"/{bucket}/{key}"), 200)

        s3.put_object(Bucket=bucket, Key="later")
        publish("earlier")
        copy_coordinators(self.cluster)
        publish("later")
        put_coordinators_back(self.cluster)
        wait_until("the earlier policy", lambda: self.anonymous(f"/{bucket}/earlier") == 200)
        self.assertEqual(self.anonymous(f"/{bucket}/later"), 403)


if __name__ == "__main__":
    unittest.main()
