"""ACLs, ownership controls and public access blocks, through boto3 and stock clients."""

import json
import os
import subprocess
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from cluster import s3_client
from content import MIB, content
from s3_case import S3Case

MC = os.environ.get("MINIO_CLIENT")
EVERYONE = "http://acs.amazonaws.com/groups/global/AllUsers"


def grants(acl):
    return {(grant["Grantee"].get("ID") or grant["Grantee"]["URI"], grant["Permission"]) for grant in acl["Grants"]}


class Acls(S3Case):
    """The bucket is the built-in user's. Anonymous requests and bob's go to the other gateway."""

    key = None

    def setUp(self):
        super().setUp()
        if not self.key:
            self.dstnode("account", "create", "bob", "--email", "bob@example.com")
            type(self).key = json.loads(self.dstnode("key", "create", "--account", "bob", "--json"))
        self.bob = s3_client(self.cluster.endpoints[1], self.key["id"], self.key["secret"], attempts=1)

    def dstnode(self, *arguments):
        done = self.cluster.dstnode(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def shell(self, *command, **environment):
        done = subprocess.run(
            list(map(str, command)),
            env={**self.cluster.client_environment(), **environment},
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}\n{done.stderr}")
        return done.stdout

    def anonymous(self, key="", method="GET", body=None):
        """The status of a request without a signature."""
        request = urllib.request.Request(f"{self.cluster.endpoints[1]}/{self.name}/{key}", body, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                response.read()
                return response.status
        except urllib.error.HTTPError as error:
            with error:
                return error.code

    def set_ownership(self, name):
        self.s3.put_bucket_ownership_controls(
            Bucket=self.name, OwnershipControls={"Rules": [{"ObjectOwnership": name}]}
        )

    def block(self, **settings):
        self.s3.put_public_access_block(Bucket=self.name, PublicAccessBlockConfiguration=settings)

    def test_aws_cli(self):
        """aws s3 cp --acl public-read publishes a file, whole or in parts"""
        for name, size in [("small", 100), ("large", 9 * MIB)]:
            file = self.cluster.directory / name
            file.write_bytes(content(name, size))
            cli = os.environ.get("AWS_CLI_2", "aws")
            self.shell(cli, "s3", "cp", file, f"s3://{self.name}/", "--acl", "public-read", "--no-progress")
            self.assertEqual(self.anonymous(name), 200)
        self.assertEqual((self.anonymous(), self.anonymous("small?acl")), (403, 403))

    def s3cmd(self, *arguments):
        host = self.cluster.endpoints[0].removeprefix("http://")
        keys = [f"--access_key={self.cluster.access_key}", f"--secret_key={self.cluster.secret_key}"]
        place = [f"--host={host}", f"--host-bucket={host}", "--no-ssl", "--region=us-east-1"]
        return self.shell("s3cmd", "--config=/dev/null", *keys, *place, *arguments)

    def test_s3cmd(self):
        """s3cmd setacl publishes, grants and revokes"""
        self.put("a")
        target = f"s3://{self.name}/a"
        self.s3cmd("setacl", "--acl-public", f"s3://{self.name}", target)
        self.assertEqual((self.anonymous(), self.anonymous("a")), (200, 200))
        self.s3cmd("setacl", "--acl-private", "--acl-grant=read:bob@example.com", target)
        self.assertEqual(self.anonymous("a"), 403)
        self.bob.head_object(Bucket=self.name, Key="a")
        self.s3cmd("setacl", "--acl-revoke=read:bob", target)
        with self.refused("AccessDenied"):
            self.bob.get_object(Bucket=self.name, Key="a")

    def test_s3cmd_copies_with_acls_disabled(self):
        """s3cmd cp sends the source's ACL after the copy"""
        self.set_ownership("BucketOwnerEnforced")
        self.put("a", ACL="private")
        self.s3cmd("cp", f"s3://{self.name}/a", f"s3://{self.name}/b")
        self.assertEqual(self.keys(), ["a", "b"])

    @unittest.skipUnless(MC or os.environ.get("CI") == "true", "mc is not installed: it needs micromamba")
    def test_mc(self):
        """mc anonymous set download publishes a prefix or a bucket"""
        self.assertTrue(MC, "MINIO_CLIENT is not set: micromamba is required where CI=true")
        alias = self.cluster.endpoints[0].replace("://", f"://{self.cluster.access_key}:{self.cluster.secret_key}@")

        def mc(*arguments):
            return self.shell(MC, "--config-dir", self.cluster.directory / "mc", "anonymous", *arguments, MC_HOST_s=alias, MC_UPDATE="off")

        self.put("open/a")
        self.put("b")
        mc("set", "download", f"s/{self.name}/open")
        self.assertEqual((self.anonymous("open/a"), self.anonymous("b")), (200, 403))
        mc("set", "download", f"s/{self.name}")
        self.assertIn("download", mc("get", f"s/{self.name}"))
        self.assertEqual((self.anonymous(), self.anonymous("b"), self.anonymous("c", "PUT", b"x")), (200, 200, 403))
        mc("set", "none", f"s/{self.name}")
        self.assertEqual(self.anonymous("b"), 403)

    def test_object_acl_belongs_to_one_write(self):
        """Neither a copy nor an overwrite inherits an ACL, and changing it leaves the object alone"""
        self.put("a", ACL="public-read", Metadata={"m": "1"})
        source = {"Bucket": self.name, "Key": "a"}
        self.s3.copy_object(Bucket=self.name, Key="plain", CopySource=source)
        self.s3.copy_object(Bucket=self.name, Key="open", CopySource=source, GrantRead=f'uri="{EVERYONE}"')
        self.assertEqual([self.anonymous(key) for key in ["a", "plain", "open"]], [200, 403, 200])
        self.put("open")
        self.assertEqual(self.anonymous("open"), 403)

        def facts():
            listed = self.s3.list_objects_v2(Bucket=self.name)["Contents"][0]
            return listed, self.s3.head_object(**source)["Metadata"], self.read("a")

        before = facts()
        self.s3.put_object_acl(**source, GrantReadACP='emailAddress="Bob@example.com"')
        self.assertEqual((facts(), self.anonymous("a")), (before, 403))
        self.assertEqual(grants(self.bob.get_object_acl(**source)), {("bob", "READ_ACP")})
        with self.refused("AccessDenied"):
            self.bob.put_object_acl(**source, ACL="public-read")
        with self.refused("NoSuchKey"):
            self.s3.put_object_acl(Bucket=self.name, Key="missing", ACL="private")

    def test_create_bucket(self):
        """CreateBucket takes an ACL and ownership controls, or creates nothing"""
        name = self.name + "-2"
        with self.refused("InvalidBucketAclWithObjectOwnership"):
            self.bob.create_bucket(Bucket=name, ACL="public-read", ObjectOwnership="BucketOwnerEnforced")
        with self.refused("InvalidArgument"):
            self.bob.create_bucket(Bucket=name, GrantRead="id=nobody")
        self.assertEqual(self.bob.list_buckets()["Buckets"], [])
        self.bob.create_bucket(Bucket=name, ACL="public-read", ObjectOwnership="ObjectWriter")
        self.assertEqual(grants(self.bob.get_bucket_acl(Bucket=name)), {("bob", "FULL_CONTROL"), (EVERYONE, "READ")})
        rules = self.bob.get_bucket_ownership_controls(Bucket=name)["OwnershipControls"]["Rules"]
        self.assertEqual(rules, [{"ObjectOwnership": "ObjectWriter"}])
        with self.refused("BucketAlreadyOwnedByYou"):
            self.bob.create_bucket(Bucket=name, ACL="private")

    def test_disabling_acls_is_reversible(self):
        """BucketOwnerEnforced hides owners and grants, and they return when it is removed"""
        where = {"Bucket": self.name, "Key": "a"}
        self.s3.put_bucket_acl(Bucket=self.name, GrantWrite="id=bob")
        self.bob.put_object(**where, Body=b"data", ACL="public-read")
        with self.refused("InvalidBucketAclWithObjectOwnership"):
            self.set_ownership("BucketOwnerEnforced")
        self.s3.put_bucket_acl(Bucket=self.name, ACL="private")
        self.set_ownership("BucketOwnerEnforced")
        self.assertEqual(self.anonymous("a"), 403)
        self.assertEqual(grants(self.s3.get_object_acl(**where)), {("dstorage", "FULL_CONTROL")})
        with self.refused("AccessDenied"):
            self.bob.get_object(**where)
        with self.refused("AccessControlListNotSupported"):
            self.put("b", ACL="public-read")
        self.s3.delete_bucket_ownership_controls(Bucket=self.name)
        with self.refused("OwnershipControlsNotFoundError"):
            self.s3.get_bucket_ownership_controls(Bucket=self.name)
        self.assertEqual((self.anonymous("a"), self.s3.get_object_acl(**where)["Owner"]["ID"]), (200, "bob"))
        self.s3cmd("setacl", "--acl-private", f"s3://{self.name}/a")
        self.assertEqual(self.anonymous("a"), 403)
        with self.refused("AccessDenied"):
            self.bob.get_object(**where)

    def test_default_ownership(self):
        """DEFAULT_OBJECT_OWNERSHIP applies to new buckets that ask for no other"""
        setting = ("settings", "set", "DEFAULT_OBJECT_OWNERSHIP")
        self.assertIn("ObjectWriter or none", self.cluster.dstnode(*setting, "mine").stderr)
        self.addCleanup(self.dstnode, *setting, "none")
        self.assertRegex(self.dstnode(*setting, "BucketOwnerEnforced"), "OWNERSHIP +BucketOwnerEnforced")
        for expected, options in [("BucketOwnerEnforced", {}), ("ObjectWriter", {"ObjectOwnership": "ObjectWriter"})]:
            name = f"{self.name}-{len(options)}"
            self.s3.create_bucket(Bucket=name, **options)
            rules = self.s3.get_bucket_ownership_controls(Bucket=name)["OwnershipControls"]["Rules"]
            self.assertEqual(rules, [{"ObjectOwnership": expected}])
        self.s3.create_bucket(Bucket=self.name)
        self.put("a", ACL="public-read")

    def check_public_acls_are_refused(self):
        where = {"Bucket": self.name, "Key": "a"}
        for call, arguments in [
            (self.s3.put_bucket_acl, {"Bucket": self.name}),
            (self.s3.put_object_acl, where),
            (self.s3.put_object, where),
            (self.s3.create_multipart_upload, where),
            (self.s3.copy_object, {**where, "Key": "b", "CopySource": where}),
        ]:
            with self.subTest(call.__name__), self.refused("AccessDenied"):
                call(**arguments, ACL="authenticated-read")

    def test_public_access_block(self):
        """BlockPublicAcls refuses new public ACLs, and IgnorePublicAcls suspends stored ones"""
        self.put("a", ACL="public-read")
        self.block(BlockPublicAcls=True)
        self.check_public_acls_are_refused()
        self.assertEqual(self.anonymous("a"), 200)
        self.block(IgnorePublicAcls=True)
        stored = self.s3.get_public_access_block(Bucket=self.name)["PublicAccessBlockConfiguration"]
        self.assertEqual([name for name, is_on in stored.items() if is_on], ["IgnorePublicAcls"])
        self.assertEqual(self.anonymous("a"), 403)
        self.s3.delete_public_access_block(Bucket=self.name)
        self.assertEqual(self.anonymous("a"), 200)

    def test_cluster_setting(self):
        """BLOCK_PUBLIC_ACCESS overrides every bucket, and leaves grants to named users alone"""
        self.put("a", ACL="public-read")
        self.put("named", GrantRead="id=bob")
        self.block(BlockPublicAcls=False)
        self.dstnode("settings", "set", "BLOCK_PUBLIC_ACCESS", "true")
        try:
            self.assertEqual(self.anonymous("a"), 403)
            with self.refused("AccessDenied"):
                self.bob.get_object(Bucket=self.name, Key="a")
            self.bob.head_object(Bucket=self.name, Key="named")
            self.check_public_acls_are_refused()
            with self.refused("AccessDenied"):
                self.s3.create_bucket(Bucket=self.name + "-2", ACL="public-read")
        finally:
            self.dstnode("settings", "set", "BLOCK_PUBLIC_ACCESS", "false")
        self.assertEqual(self.anonymous("a"), 200)

    def test_concurrent_changes(self):
        """Many clients set the same ACL at once, and all succeed"""
        s3 = self.cluster.s3()
        with ThreadPoolExecutor(20) as pool:
            list(pool.map(lambda _: s3.put_bucket_acl(Bucket=self.name, ACL="public-read"), range(20)))
        self.assertEqual(self.anonymous(), 200)
