"""What MinIO's clients add to S3 is performed or refused."""

import datetime
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import pytest

from all_in_one import AllInOneCluster
from iam_case import allow, aws_client, create_user
from raw_s3 import RawS3
from s3_case import S3Case
from source_stores import installed, needs_sources

FORCE = {"x-minio-force-delete": "true"}
LATER = datetime.datetime(2200, 1, 1, tzinfo=datetime.timezone.utc)


class Extensions(S3Case):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("extensions")

    def mc(self, *arguments):
        url = self.cluster.endpoint.replace("://", f"://{self.cluster.access_key}:{self.cluster.secret_key}@")
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.cluster.directory),
            "MC_HOST_s": url,
            "MC_UPDATE": "off",
        }
        return subprocess.run(
            [installed("MINIO_CLIENT"), *arguments],
            env=environment,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )

    def user(self, *statements):
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        return RawS3(self.cluster.endpoint, *create_user(iam, *statements)["Key"])

    def enable_versioning(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})

    def versions(self):
        pages = list(self.s3.get_paginator("list_object_versions").paginate(Bucket=self.name))
        return sorted(
            one["Key"]
            for page in pages
            for kind in ("Versions", "DeleteMarkers")
            for one in page.get(kind, [])
        )

    @pytest.mark.core("purge")
    @needs_sources
    def test_purge_removes_a_key_and_its_folder(self):
        self.put("k")
        self.enable_versioning()
        for key in "k", "k/a", "k/a", "k/b/c", "k-1", "k0", "other/a":
            self.put(key)
        self.s3.delete_object(Bucket=self.name, Key="k")
        self.assertEqual(self.mc("rm", "--force", "--purge", f"s/{self.name}/k").returncode, 0)
        self.assertEqual(self.versions(), ["k-1", "k0", "other/a"])

    def test_purge_of_several_pages(self):
        self.enable_versioning()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self.put, ["k"] * 2100 + [f"k/{n % 400}" for n in range(1200)] + ["kept"]))
        self.assertEqual(self.raw.request("DELETE", f"/{self.name}/k", FORCE).status, 204)
        self.assertEqual(self.versions(), ["kept"])

    @pytest.mark.early
    def test_a_refused_purge_deletes_nothing(self):
        self.enable_versioning()
        self.s3.put_object_lock_configuration(
            Bucket=self.name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"}
        )
        self.put("k/locked", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=LATER)
        for key in "k", "k/locked", "k/secret":
            self.put(key)
        before, bypass = self.versions(), {**FORCE, "x-amz-bypass-governance-retention": "true"}
        everything = allow("s3:*")
        for sender, headers in (
            (self.raw, FORCE),
            (self.user(everything, allow("s3:BypassGovernanceRetention", Effect="Deny")), bypass),
            (self.user(everything, allow("s3:DeleteObjectVersion", Effect="Deny")), bypass),
            (
                self.user(
                    everything, allow("s3:Delete*", f"arn:aws:s3:::{self.name}/k/secret", Effect="Deny")
                ),
                bypass,
            ),
        ):
            for path in f"/{self.name}/k", f"/{self.name}":
                response = sender.request("DELETE", path, headers)
                self.assertEqual((response.status, b"secret" in response.body), (403, False))
        self.assertEqual(
            self.raw.request("DELETE", f"/{self.name}/k", {**bypass, "If-Match": "a"}).status, 400
        )
        self.assertEqual(
            self.raw.request("DELETE", f"/{self.name}/k", {"x-minio-force-delete": "maybe"}).status, 400
        )
        self.assertEqual(self.versions(), before)
        self.assertEqual(self.raw.request("DELETE", f"/{self.name}", bypass).status, 204)
        with self.refused("404"):
            self.s3.head_bucket(Bucket=self.name)

    @pytest.mark.core("force-delete")
    def test_a_forced_delete_of_a_bucket_needs_its_own_right(self):
        self.put("k")
        for statements, status in (
            ([allow("s3:*"), allow("s3:ForceDeleteBucket", Effect="Deny")], 403),
            ([allow("s3:Delete*")], 403),
            ([allow(["s3:Delete*", "s3:ForceDeleteBucket"])], 204),
        ):
            self.assertEqual(self.user(*statements).request("DELETE", f"/{self.name}", FORCE).status, status)

    def test_a_bucket_policy_may_name_the_forced_delete_with_objects(self):
        denial = allow("s3:ForceDeleteBucket", f"arn:aws:s3:::{self.name}/*", Effect="Deny", Principal="*")
        policy = json.dumps({"Version": "2012-10-17", "Statement": [denial]})
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy)
        self.assertEqual(self.s3.get_bucket_policy(Bucket=self.name)["Policy"], policy)

    @needs_sources
    def test_find_by_tag_and_metadata(self):
        self.put("wanted", Tagging="a=b c", Metadata={"my-key": "v", "odd$name": "<&>"})
        self.put("other")
        for flag, value in ("--tags", "a=b c"), ("--metadata", "X-Amz-Meta-My-Key=v"):
            for versions in [], ["--versions"]:
                found = self.mc("find", f"s/{self.name}", flag, value, *versions).stdout
                self.assertEqual(
                    ("wanted" in found, "other" in found), (True, False), (flag, versions, found)
                )

    def test_listed_metadata_needs_the_rights_to_read_it(self):
        for key, tags in ("open", "a=b"), ("secret", "secret=yes"):
            self.put(key, Tagging=tags, Metadata={"a": "b"})

        def listed(sender, query="list-type=2"):
            root = ElementTree.fromstring(sender.request("GET", f"/{self.name}?{query}&metadata=true").body)
            entries = root.findall("{*}Contents") + root.findall("{*}Version")
            return [
                (one.findtext("{*}UserMetadata/{*}X-Amz-Meta-A"), one.findtext("{*}UserTags"))
                for one in entries
            ]

        self.assertEqual(listed(self.raw, "versions"), [("b", "a=b"), ("b", "secret=yes")])
        self.assertEqual(listed(self.user(allow("s3:ListBucket"))), [(None, None)] * 2)
        deny = allow(
            "s3:GetObject", Effect="Deny", Condition={"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}}
        )
        reader = self.user(allow(["s3:List*", "s3:GetObject"]), deny)
        self.assertEqual(listed(reader), [("b", None), (None, None)])
        self.assertEqual(listed(reader, "versions"), [(None, None)] * 2)

    def test_other_extensions_are_refused_by_name(self):
        self.put("k")
        for method, target, name in (
            ("PUT", "", "x-minio-force-create"),
            ("GET", "/k", "x-minio-extract"),
            ("GET", "", "x-minio-extract"),
            ("PUT", "/k", "x-minio-source-mtime"),
            ("PUT", "/k", "x-minio-meta-a"),
            ("PUT", "/k", "x-minio-force-delete"),
            ("DELETE", "/k", "x-minio-source-deletemarker"),
            ("PUT", "/k", "x-amz-meta-snowball-auto-extract"),
        ):
            response = self.raw.request(method, f"/{self.name}{target}", {name: "true"})
            self.assertEqual((response.status, name.encode() in response.body), (501, True), name)
        for name in "qos", "qos-metrics", "minio-inventory", "replication-check":
            response = self.raw.request("GET", f"/{self.name}?{name}")
            self.assertEqual((response.status, name.encode() in response.body), (501, True), name)
        self.assertEqual(self.raw.request("DELETE", f"/{self.name}/k?x-minio-force-delete=true").status, 501)
        self.assertEqual(self.read("k"), b"data")

    @needs_sources
    def test_admin_requests_are_no_objects(self):
        self.name = self.bucket("minio")
        self.put("admin/notes")
        stored = {"Bucket": "minio", "Key": "admin/v3/info"}
        self.s3.copy_object(**stored, CopySource="minio/admin/notes")
        for line, error in (
            ("group add s team nobody", "user does not exist"), ("user remove s nobody", "user does not exist"),
            ("config set s api requests_max=10", "admin API"),
        ):
            done = self.mc("admin", *line.split())
            self.assertEqual((done.returncode, error in done.stdout + done.stderr), (1, True), done)
        self.assertEqual(self.keys(), ["admin/notes", stored["Key"]])
        self.assertEqual(self.read(stored["Key"]), b"data")
        self.s3.delete_objects(Bucket="minio", Delete={"Objects": [{"Key": stored["Key"]}]})
        self.assertEqual(self.keys(), ["admin/notes"])
