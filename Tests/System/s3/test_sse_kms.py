"""SSE-KMS with a real Vault."""

import base64
import contextlib
import hashlib
import itertools
import json
import os
import subprocess
import time
import unittest
import urllib.error
import urllib.request
import zlib

from botocore.exceptions import ClientError

from access_case import policy
from cluster import Cluster, s3_client, wait_until
from content import MIB, content
from erasure_case import BUCKET, CHUNK, ErasureCase
from form_upload import post
from fragments import WAIT_SECONDS
from iam_case import aws_client, create_user, unique
from minio_rights import send
from rollback import copy_coordinators, put_coordinators_back
from s3_case import S3Case
from vault_server import VaultServer, needs_vault

PREFIX = "x-amz-server-side-encryption"
KEY_ID = f"{PREFIX}-aws-kms-key-id"
CUSTOMER = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
MISSING, UNUSABLE = "KMS.NotFoundException", "KMS.KMSInvalidStateException"
CACHE_SECONDS = 1


def encoded(data):
    return base64.b64encode(data).decode()


def kms(key, **context):
    options = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}
    return {**options, "SSEKMSEncryptionContext": encoded(json.dumps(context).encode())} if context else options


def fetch(url, method="GET", body=None, headers=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        response = opener.open(urllib.request.Request(url, body, headers or {}, method=method), timeout=60)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.read()


@needs_vault
class KMS(S3Case):
    """The gateways cache keys not at all, briefly and for an hour; the last has no Vault."""

    @classmethod
    def make_cluster(cls):
        cls.vault = VaultServer()
        cls.addClassCleanup(cls.vault.close)
        cls.vault.create_key("key-default")
        cls.vault.create_key("key-ring")
        settings = cls.vault.settings("key-*")
        cluster = Cluster("kms", coordinators=1, storage=1, gateways=0, REPLICATION_FACTOR=1, SSE_C_ALLOW_HTTP="true")
        cluster.add("gateway", "g1", **settings, SSE_KMS_CACHE_TTL="0s", SSE_KMS_DEFAULT_KEY="key-default")
        cluster.add("gateway", "g2", **settings, SSE_KMS_CACHE_TTL=f"{CACHE_SECONDS}s")
        cluster.add("gateway", "g3", **settings, SSE_KMS_CACHE_TTL="1h", KMS_VAULT_OLD_RING_KEY="key-ring")
        cluster.add("gateway", "g4")
        return cluster

    def setUp(self):
        super().setUp()
        self.key, self.where = self.new_key(), {"Bucket": self.name, "Key": "k"}

    def new_key(self, **options):
        name = unique("key")
        self.vault.create_key(name, **options)
        return name

    def assert_names(self, response, key):
        self.assertEqual((response["ServerSideEncryption"], response["SSEKMSKeyId"]), ("aws:kms", key))
        self.assertNotIn("SSECustomerAlgorithm", response)

    def set_default(self, key, **more):
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}, **more}
        self.s3.put_bucket_encryption(Bucket=self.name, ServerSideEncryptionConfiguration={"Rules": [rule]})
        return rule

    def rule(self):
        return self.s3.get_bucket_encryption(Bucket=self.name)["ServerSideEncryptionConfiguration"]["Rules"][0]

    def upload(self, key, **options):
        upload = self.begin(key, **options)
        parts = [{"PartNumber": 1, "ETag": self.s3.upload_part(**upload, PartNumber=1, Body=b"data")["ETag"]}]
        return self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})

    def can_use_a_new_key(self):
        probe = {"Bucket": self.name, "Key": "probe", **kms(self.new_key())}
        try:
            return all(self.cluster.s3(gateway, attempts=1).put_object(**probe) for gateway in range(3))
        except ClientError:
            return False

    def test_objects_are_readable_until_their_key_is_deleted(self):
        forms = {0: "", 1: "alias/", 100: "arn:aws:kms:", MIB + 1: "arn:aws:kms:eu-west-1:111122223333:key/"}
        for size, form in forms.items():
            data, options = content("kms", size), kms(form + self.key, team="a")
            where, checksum = {"Bucket": self.name, "Key": str(size)}, encoded(hashlib.sha256(data).digest())
            put = self.s3.put_object(**where, Body=data, ChecksumAlgorithm="SHA256", **options)
            self.assertEqual(put["SSEKMSEncryptionContext"], options["SSEKMSEncryptionContext"])
            self.assertNotIn(hashlib.md5(data).hexdigest(), put["ETag"])
            got = self.s3.get_object(**where, ChecksumMode="ENABLED")
            self.assertEqual(got["Body"].read(), data)
            for response in (put, got, self.s3.head_object(**where, ChecksumMode="ENABLED")):
                self.assert_names(response, form + self.key)
                self.assertEqual((response["ETag"], response["ChecksumSHA256"]), (put["ETag"], checksum))
            found = self.s3.get_object_attributes(**where, ObjectAttributes=["Checksum"])
            self.assertEqual(found["Checksum"]["ChecksumSHA256"], checksum)
        self.assertEqual(self.s3.get_object(**where, Range="bytes=65530-65540")["Body"].read(), data[65530:65541])
        with self.refused("InvalidRequest"):
            self.s3.get_object(**where, **CUSTOMER)
        self.vault.delete_key(self.key)
        for code in (MISSING, UNUSABLE):
            for size in forms:
                with self.assertRaisesRegex(ClientError, f"{code}.*{self.key}"):
                    self.read(str(size))
            self.vault.create_key(self.key)
        self.assertEqual(self.s3.head_object(**where)["ContentLength"], MIB + 1)
        for command in (("status",), ("fsck", "--deep")):
            wait_until(f"{command} finds nothing", lambda command=command: not self.cluster.dstnode(*command).returncode)

    def test_an_unusable_key_stores_nothing(self):
        for key, code in (
            ("key-absent", MISSING), ("../keys/key-default", MISSING), ("forbidden", "AccessDenied"),
            (self.new_key(type="rsa-2048"), UNUSABLE), (self.new_key(type="ed25519"), UNUSABLE),
        ):
            for write in (self.put, self.begin):
                with self.subTest(key), self.refused(code):
                    write("k", **kms(key))
        with self.refused("InvalidArgument"):
            self.put("k", **kms(self.key, number=1))
        self.s3 = self.cluster.s3(2)
        with self.assertRaisesRegex(ClientError, "SSE_KMS_DEFAULT_KEY"):
            self.put("k", ServerSideEncryption="aws:kms")
        with self.assertRaisesRegex(ClientError, "reserved"):
            self.put("k", **kms("alias/key-ring"))
        with self.assertRaisesRegex(ClientError, "reserved"):
            self.set_default("key-ring")
        self.assertEqual(self.keys(), [])

    def test_a_copy_depends_only_on_its_own_key(self):
        data, kinds = content("copy", 20_000), ("s3", "customer", "kms")
        for old, new, target in itertools.product(kinds, kinds, ("k", "copy")):
            if "kms" not in (old, new):
                continue
            first, second = self.new_key(), self.new_key()
            self.put("k", data, **{"customer": CUSTOMER, "kms": kms(first)}.get(old, {}))
            source = {"CopySource" + name: value for name, value in CUSTOMER.items() if old == "customer"}
            where = {"Bucket": self.name, "Key": target, **(CUSTOMER if new == "customer" else {})}
            copied = self.s3.copy_object(
                **where, CopySource=self.where, MetadataDirective="REPLACE", **source,
                **(kms(second) if new == "kms" else {}),
            )
            self.vault.delete_key(first)
            self.assertEqual(self.s3.get_object(**where)["Body"].read(), data)
            if new == "kms":
                self.assert_names(copied, second)
                self.vault.delete_key(second)
                with self.refused(MISSING):
                    self.s3.copy_object(**where, CopySource=where, MetadataDirective="REPLACE")

    def test_parts_use_the_key_of_their_upload(self):
        first, last = content("first", 5 * MIB), content("last", 100)
        self.put("source", last, **kms("key-default"))
        upload = self.begin("k", ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT", **kms(self.key))
        self.assert_names(self.cluster.s3(1).upload_part(**upload, PartNumber=1, Body=first), self.key)
        self.assert_names(self.s3.upload_part_copy(**upload, PartNumber=2, CopySource=f"{self.name}/source"), self.key)
        fields = ("PartNumber", "ETag", "ChecksumCRC32")
        parts = [{name: part[name] for name in fields} for part in self.s3.list_parts(**upload)["Parts"]]
        for _ in range(2):
            done = self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
            self.assert_names(done, self.key)
            self.assertEqual(done["ChecksumCRC32"], encoded(zlib.crc32(first + last).to_bytes(4, "big")))
        self.assertEqual(self.read("k"), first + last)
        upload = self.begin("open", **kms(self.key))
        self.vault.delete_key(self.key)
        with self.refused(MISSING):
            self.s3.get_object(**self.where, PartNumber=2)
        with self.refused(MISSING):
            self.s3.upload_part(**upload, PartNumber=1)
        self.s3.abort_multipart_upload(**upload)

    def test_a_bucket_default_covers_every_write(self):
        self.assert_names(self.put("k", ServerSideEncryption="aws:kms"), "key-default")
        rule = self.set_default(self.key, BucketKeyEnabled=True)
        self.assertLessEqual(rule.items(), self.rule().items())
        self.assertEqual(self.put("k", ServerSideEncryption="AES256")["ServerSideEncryption"], "AES256")
        self.assertNotIn("SSEKMSKeyId", self.put("put", **CUSTOMER))
        s3 = self.cluster.s3(signature_version="s3v4")
        self.put("put")
        self.upload("parts")
        s3.copy_object(**self.where, CopySource=self.where)
        post(s3.generate_presigned_post(self.name, "form"), b"data")
        for key in ("put", "parts", "k", "form"):
            got = s3.get_object(Bucket=self.name, Key=key)
            self.assert_names(got, self.key)
            self.assertEqual((got["Body"].read(), got["BucketKeyEnabled"]), (b"data", True))
        self.s3 = self.cluster.s3(3)
        for call in (self.put, self.begin, self.read):
            with self.refused("NotImplemented"):
                call("k")

    def test_provisioning_sets_the_default_and_keeps_the_rest(self):
        document = (
            b"<ServerSideEncryptionConfiguration><Rule><BlockedEncryptionTypes><EncryptionType>SSE-C"
            b"</EncryptionType></BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>"
        )
        self.assertEqual(self.raw.request("PUT", f"/{self.name}?encryption", body=document).status, 200)
        file = self.cluster.directory / "kms.yaml"
        for value, key in (({"kms_key": self.key}, self.key), ("sse-kms", "key-default"), ("sse-s3", None)):
            file.write_text(json.dumps({"buckets": [{"name": self.name, "encryption": value}]}))
            for changes in (1, 0):
                report = json.loads(self.cluster.dstnode("apply", str(file), "--json").stdout)
                self.assertEqual(len(report["changes"]), changes)
            self.assertEqual(self.upload("k").get("SSEKMSKeyId"), key)
        with self.refused("AccessDenied"):
            self.put("k", **CUSTOMER)

    def test_forms_and_presigned_urls_work_but_anonymous_requests_do_not(self):
        s3, fields = self.cluster.s3(signature_version="s3v4"), {PREFIX: "aws:kms", KEY_ID: self.key}
        form = s3.generate_presigned_post(self.name, "k", dict(fields), [dict([item]) for item in fields.items()])
        self.assertEqual(post(form, b"form").getheader(KEY_ID), self.key)
        url = s3.generate_presigned_url("put_object", {**self.where, **kms(self.key)})
        self.assertEqual(fetch(url, "PUT", b"url", fields)[0], 200)
        self.assertEqual(fetch(s3.generate_presigned_url("get_object", self.where)), (200, b"url"))
        public = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{self.name}/*"}
        s3.put_bucket_policy(Bucket=self.name, Policy=policy(public))
        url = f"{self.cluster.endpoint}/{self.name}/k"
        self.assertEqual([fetch(url)[0], fetch(url, "PUT", b"x", fields)[0], fetch(url, "PUT", b"x")[0]], [403, 403, 200])

    def test_a_bucket_policy_can_require_a_key(self):
        statement = {
            "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{self.name}/*",
            "Condition": {"StringNotEquals": {f"s3:{KEY_ID}": self.key}},
        }
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy(statement))
        made = json.loads(self.cluster.dstnode("key", "create", "--json").stdout)
        self.s3 = s3_client(self.cluster.endpoint, made["id"], made["secret"])
        for options in ({}, kms("key-default")):
            with self.refused("AccessDenied"):
                self.put("k", **options)
        self.assert_names(self.upload("k", **kms(self.key)), self.key)

    def test_a_deny_holds_through_minios_admin_api(self):
        self.put("named", **kms(self.key))
        self.put("default", **kms("key-default"))
        root = (self.cluster.access_key, self.cluster.secret_key)
        user = create_user(aws_client("iam", self.cluster.endpoint, root), attach=["readwrite"])
        self.s3 = s3_client(self.cluster.endpoint, *user["Key"])
        for denial, readable in (
            ({"Action": "kms:*"}, []), ({"Action": "kms:Decrypt", "Resource": "*"}, []),
            ({"Action": "kms:*", "Resource": f"arn:minio:kms:::{self.key}"}, ["default"]),
            ({"Action": "kms:*", "NotResource": f"arn:aws:kms:*:*:key/{self.key}"}, ["named"]),
            ({"Action": "kms:Status"}, ["default", "named"]),
        ):
            for target, body in (
                ("add-canned-policy?name=no-keys", policy({"Effect": "Deny", **denial}).encode()),
                (f"set-user-or-group-policy?isGroup=false&policyName=no-keys%2Creadwrite&userOrGroup={user['UserName']}", b""),
            ):
                self.assertEqual(send(self.cluster.endpoint, root, "PUT", "/minio/admin/v3/" + target, body=body), (200, b""))
            for key in "default", "named":
                expected = contextlib.nullcontext() if key in readable else self.refused("AccessDenied")
                with self.subTest(denial=denial, key=key), expected:
                    self.read(key)

    def test_a_deny_holds_for_a_cached_key_in_any_spelling(self):
        user = create_user(
            aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key)),
            {"Effect": "Deny", "Action": "kms:GenerateDataKey", "Resource": f"arn:aws:kms:*:*:key/{self.key}"},
            {
                "Effect": "Deny", "Action": "kms:Decrypt", "Resource": "*",
                "Condition": {"StringEquals": {"kms:EncryptionContext:team": "b"}},
            },
            {"Effect": "Deny", "Action": "kms:*", "NotResource": "arn:aws:kms:*:*:key/key-*"},
            attach=["readwrite"],
        )
        self.s3 = self.cluster.s3(2)
        for team in "ab":
            self.put(team, **kms(self.key, team=team))
        upload = self.begin("k", **kms(self.key))
        self.set_default(self.key)
        self.s3 = s3_client(self.cluster.endpoints[2], *user["Key"])
        self.assertEqual(self.read("a"), b"data")
        self.put("k", **kms("key-default"))
        for action, call in (
            ("GenerateDataKey", lambda: self.put("k")),
            ("GenerateDataKey", lambda: self.put("k", **kms(f"alias/{self.key}"))),
            ("GenerateDataKey", lambda: self.s3.upload_part(**upload, PartNumber=1)),
            ("GenerateDataKey", lambda: self.put("k", **kms("other"))),
            ("Decrypt", lambda: self.read("b")),
            ("Decrypt", lambda: self.s3.copy_object(**self.where, CopySource=f"{self.name}/b", **kms("key-default"))),
        ):
            with self.assertRaisesRegex(ClientError, f"AccessDenied.*kms:{action}"):
                call()

    def test_versions_outlast_a_rotation_until_their_key_version_is_retired(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        old = {**self.where, "VersionId": self.put("k", **kms(self.key))["VersionId"]}
        self.vault.rotate(self.key)
        self.s3.copy_object(**self.where, CopySource=self.where, **kms(self.key))
        self.vault.configure_key(self.key, min_decryption_version=2)
        self.assertEqual(self.read("k"), b"data")
        with self.refused(UNUSABLE):
            self.s3.get_object(**old)
        self.vault.configure_key(self.key, min_decryption_version=1)
        self.assertEqual(self.s3.get_object(**old)["Body"].read(), b"data")

    def test_a_key_in_use_ends_one_cache_lifetime_after_its_revocation(self):
        self.s3 = self.cluster.s3(1, attempts=1)
        self.put("k", **kms(self.key))
        self.read("k")
        self.addCleanup(self.vault.allow, "key-*")
        self.vault.allow("key-ring")
        deadline = time.monotonic() + CACHE_SECONDS
        while time.monotonic() < deadline:
            with contextlib.suppress(ClientError):
                self.read("k")
        with self.refused("AccessDenied"):
            self.read("k")
        with self.refused("AccessDenied"):
            self.put("new", **kms(self.key))

    def test_a_sealed_vault_stops_only_requests_that_need_it(self):
        cached = self.cluster.s3(2, attempts=1)
        cached.put_object(**self.where, Body=b"data", **kms(self.key))
        cached.get_object(**self.where)["Body"].read()
        self.set_default(self.key)
        self.vault.seal()
        try:
            for call in (self.put, self.begin, self.read):
                with self.assertRaisesRegex(ClientError, "ServiceUnavailable.*Vault is sealed"):
                    call("k")
            self.put("plain", ServerSideEncryption="AES256")
            self.assertEqual(self.read("plain"), b"data")
            cached.put_object(**self.where, Body=b"cached")
            self.assertEqual(cached.get_object(**self.where)["Body"].read(), b"cached")
        finally:
            self.vault.unseal()
            wait_until("the gateways use Vault again", self.can_use_a_new_key)
        self.assertEqual(self.read("k"), b"cached")

    def test_the_aws_cli(self):
        data, file, url = content("cli", 9 * MIB), self.cluster.directory / "file", f"s3://{self.name}/k"
        file.write_bytes(data)
        for arguments in ((file, url, "--sse", "aws:kms", "--sse-kms-key-id", self.key), (url, "-")):
            done = subprocess.run(
                [os.environ.get("AWS_CLI_2", "aws"), "s3", "cp", *arguments], env=self.cluster.client_environment(),
                capture_output=True, timeout=300, check=False,
            )
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(done.stdout == data)
        self.assert_names(self.s3.head_object(**self.where), self.key)


@needs_vault
class WithoutVault(ErasureCase):
    """While Vault denies the key, or does not respond."""

    def begin(self):
        self.vault = VaultServer()
        self.addCleanup(self.vault.close)
        self.vault.create_key("records")
        self.start(ERASURE_CODING="off", SSE_KMS_CACHE_TTL="0s", **self.vault.settings("records"))
        default = {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "records"}
        self.s3.put_bucket_encryption(
            Bucket=BUCKET, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": default}]}
        )

    def write_and_revoke(self):
        self.put("single", CHUNK + 5)
        self.put_parts("parts", (5 * MIB, MIB))
        self.vault.allow()

    def test_conversion_repair_fsck_and_backup(self):
        self.begin()
        self.put("inline", 100)
        self.write_and_revoke()
        self.command("erasure", "set", "2+2")
        self.assertEqual(self.report("erasure", "--wait")["conversion"]["convertedChunks"], 3)
        self.wait_collected()
        self.cluster.node("s1").kill()
        wait_until("s1 is removed", lambda: self.command("node", "remove", "s1", "--force"))
        wait_until("its fragments are rebuilt", lambda: self.command("fsck"), WAIT_SECONDS, 2)
        self.assertGreater(self.report("fsck", "--deep")["customerKeyBytes"], 14 * MIB)
        self.command("backup", "create", "--to", self.cluster.directory / "backups")
        self.vault.allow("records")
        self.read_all()

    def test_a_vault_that_hangs_is_an_error(self):
        self.begin()
        self.vault.pause()
        with self.assertRaisesRegex(ClientError, "ServiceUnavailable.*Vault did not respond"):
            self.reader.put_object(Bucket=BUCKET, Key="kms")
        self.reader.put_object(Bucket=BUCKET, Key="plain", ServerSideEncryption="AES256")
        self.assertEqual([entry["Key"] for entry in self.s3.list_objects_v2(Bucket=BUCKET)["Contents"]], ["plain"])

    def test_salvage(self):
        self.begin()
        copy_coordinators(self.cluster)
        self.write_and_revoke()
        put_coordinators_back(self.cluster, detected=False)
        self.wait_healthy()
        self.command("hold", "set")
        copies = {entry["key"]: entry["salvagedKey"] for entry in self.report("salvage")["objects"]}
        with self.assertRaisesRegex(ClientError, "Vault denies"):
            self.s3.get_object(Bucket="lost-found", Key=copies["single"])
        self.vault.allow("records")
        for key, (body, _, _) in self.objects.items():
            got = self.s3.get_object(Bucket="lost-found", Key=copies[key])
            self.assertEqual((got["Body"].read() == body, got["SSEKMSKeyId"]), (True, "records"))


if __name__ == "__main__":
    unittest.main()
