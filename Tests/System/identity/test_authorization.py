"""The enforcement of access decisions, where it is easy to get wrong."""

import http.client
import json
import urllib.error
import urllib.request

from access_case import AccessCase, policy, statement
from cluster import wait_until
from raw_s3 import RawS3


def fetch(url, headers=None):
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers or {})) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        error.close()
        return error.code


class Authorization(AccessCase):
    @classmethod
    def make_cluster(cls):
        cluster = super().make_cluster(TRUSTED_PROXIES="127.0.0.1")
        cls.audit_file = cluster.directory / "audit.jsonl"
        cls.audited = cluster.add("gateway", "audited", AUDIT_LOG=str(cls.audit_file))
        return cluster

    def setUp(self):
        self.name = self.new_bucket()
        self.where = {"Bucket": self.name, "Key": "key"}
        self.alice.put_object(**self.where, Body=b"data")
        self.url = f"{self.cluster.endpoint}/{self.name}/key"

    def allow(self, actions, principal="bob", keys="*", **more):
        return statement("Allow", actions, [self.name, f"{self.name}/{keys}"], principal, **more)

    def deny(self, actions, principal="*", keys="*", **more):
        return {**self.allow(actions, principal, keys, **more), "Effect": "Deny"}

    def set_policy(self, *statements):
        self.root.put_bucket_policy(Bucket=self.name, Policy=policy(*statements))

    def test_users_see_and_keep_their_own_buckets(self):
        own = self.new_bucket(self.carol)
        listing = self.carol.list_buckets()
        self.assertEqual(listing["Owner"]["ID"], "carol")
        names = [bucket["Name"] for bucket in listing["Buckets"]]
        self.assertIn(own, names)
        self.assertNotIn(self.name, names)
        with self.refused("BucketAlreadyExists"):
            self.carol.create_bucket(Bucket=self.name)
        self.alice.create_bucket(Bucket=self.name)
        with self.refused("BucketAlreadyOwnedByYou"):
            self.alice.create_bucket(Bucket=self.name, ACL="public-read")
        public = self.new_bucket(ACL="public-read")
        with self.refused("BucketAlreadyOwnedByYou"):
            self.alice.create_bucket(Bucket=public, ACL="private")

    def test_a_name_that_changes_hands_keeps_no_rights(self):
        name = self.new_bucket(ACL="public-read-write")
        self.alice.delete_bucket(Bucket=name)
        self.client(self.keys["bob"], gateway=1).create_bucket(Bucket=name)
        self.bob.put_object(Bucket=name, Key="key", Body=b"bob")
        for client in (self.alice, self.anonymous):
            with self.refused():
                client.put_object(Bucket=name, Key="key", Body=b"")

    def test_a_policy_is_returned_as_it_was_put(self):
        document = policy(self.allow("s3:GetObject", "*")).replace(", ", ",\n ")
        self.alice.put_bucket_policy(Bucket=self.name, Policy=document)
        self.assertEqual(self.alice.get_bucket_policy(Bucket=self.name)["Policy"], document)
        status = self.alice.get_bucket_policy_status(Bucket=self.name)["PolicyStatus"]
        self.assertTrue(status["IsPublic"])
        for bad in ("", "{", document + " " * 21000, document.replace(self.name, "another")):
            with self.refused("MalformedPolicy"):
                self.alice.put_bucket_policy(Bucket=self.name, Policy=bad)
        self.assertEqual(fetch(self.url), 200)
        self.alice.delete_bucket_policy(Bucket=self.name)
        for endpoint in self.cluster.endpoints:
            self.assertEqual(fetch(f"{endpoint}/{self.name}/key"), 403)

    def test_the_root_key_repairs_a_locked_bucket(self):
        self.set_policy(self.deny("s3:*"))
        with self.refused():
            self.alice.delete_bucket_policy(Bucket=self.name)
        with self.refused():
            self.root.get_object(**self.where)
        self.root.delete_bucket_policy(Bucket=self.name)
        self.alice.get_object(**self.where)

    def test_a_missing_key_is_revealed_only_with_list_bucket(self):
        mine = self.new_bucket(self.bob)
        missing = {"Bucket": self.name, "Key": "missing"}
        for actions, code in (
            (["s3:GetObject"], "AccessDenied"),
            (["s3:GetObject", "s3:ListBucket"], "NoSuchKey"),
            (["s3:ListBucket"], "NoSuchKey"),
        ):
            self.set_policy(self.allow(actions))
            with self.refused(code):
                self.bob.get_object(**missing)
            with self.refused(code):
                self.bob.copy_object(Bucket=mine, Key="copy", CopySource=missing)

    def test_conditions_reveal_nothing_to_a_denied_client(self):
        etag = self.alice.head_object(**self.where)["ETag"]
        for headers in ({"If-None-Match": etag}, {"If-Match": '"0"'}, {"Range": "bytes=9-"}):
            self.assertEqual(fetch(self.url, headers), 403)
        self.set_policy(self.allow(["s3:PutObject", "s3:DeleteObject"]))
        with self.refused():
            self.bob.put_object(**self.where, IfMatch='"0"')
        with self.refused():
            self.bob.delete_object(**self.where, IfMatch=etag)
        with self.refused("PreconditionFailed"):
            self.bob.put_object(**self.where, IfNoneMatch="*")

    def test_a_copy_needs_its_source(self):
        target = {"Bucket": self.new_bucket(self.bob), "Key": "copy", "CopySource": self.where}
        upload = self.bob.create_multipart_upload(Bucket=target["Bucket"], Key="copy")["UploadId"]
        with self.refused():
            self.bob.copy_object(**target)
        with self.refused():
            self.bob.upload_part_copy(**target, UploadId=upload, PartNumber=1)
        self.alice.put_object_acl(**self.where, GrantRead="id=bob")
        self.bob.copy_object(**target, ExpectedBucketOwner="bob", ExpectedSourceBucketOwner="alice")
        self.bob.upload_part_copy(**target, UploadId=upload, PartNumber=1)
        for expectation in ("ExpectedBucketOwner", "ExpectedSourceBucketOwner"):
            with self.refused():
                self.bob.copy_object(**target, **{expectation: "carol"})

    def test_each_key_of_a_batch_is_decided_and_audited(self):
        self.set_policy(self.allow("s3:DeleteObject"), self.deny("s3:DeleteObject", keys="key"))
        bob = self.client(self.keys["bob"], gateway=2)
        objects = [{"Key": "key"}, {"Key": "other"}, {"Key": "key", "VersionId": "null"}]
        result = bob.delete_objects(Bucket=self.name, Delete={"Objects": objects})
        self.assertEqual([entry["Key"] for entry in result["Deleted"]], ["other"])
        self.assertEqual([entry["Code"] for entry in result["Errors"]], ["AccessDenied"] * 2)
        self.alice.head_object(**self.where)
        record = self.record(result)
        self.assertEqual([o["outcome"] for o in record["objects"]], ["denied", "success", "denied"])
        self.assertEqual(record["objects"][0]["reason"], "denied by Statement[1] of the bucket policy")

    def record(self, response):
        request = response["ResponseMetadata"]["RequestId"]

        def lines():
            whole = self.audit_file.read_text().split("\n")[:-1]
            return [line for line in whole if request in line]

        wait_until("the audit record", lines)
        return json.loads(lines()[0])

    def test_the_audit_log_gives_the_reason(self):
        self.set_policy(self.allow("s3:PutObject", Sid="Upload"))
        bob = self.client(self.keys["bob"], gateway=2)
        record = self.record(bob.put_object(Bucket=self.name, Key="new"))
        self.assertEqual(
            (record["user"], record["action"], record["reason"]),
            ("bob", "s3:PutObject", "allowed by Statement[0] (Upload) of the bucket policy"))
        with self.assertRaises(bob.exceptions.ClientError) as caught:
            bob.get_object(**self.where)
        record = self.record(caught.exception.response)
        self.assertEqual(
            (record["outcome"], record["action"], record["reason"]),
            ("denied", "s3:GetObject", "denied: no policy or ACL allows it"))

    def test_naming_the_null_version_evades_no_deny(self):
        self.set_policy(self.deny(["s3:GetObject", "s3:DeleteObject"]))
        for call in (self.alice.get_object, self.alice.delete_object):
            with self.refused():
                call(**self.where, VersionId="null")

    def test_an_upload_belongs_to_its_initiator(self):
        self.set_policy(self.allow("s3:PutObject"), self.allow("s3:PutObject", "carol"))
        upload = {**self.where, "UploadId": self.bob.create_multipart_upload(**self.where)["UploadId"]}
        part = self.bob.upload_part(**upload, PartNumber=1, Body=b"bob")
        parts = {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}
        for call, more in (
            (self.carol.upload_part, {"PartNumber": 1, "Body": b"carol"}),
            (self.carol.complete_multipart_upload, {"MultipartUpload": parts}),
            (self.carol.list_parts, {}),
            (self.carol.abort_multipart_upload, {}),
        ):
            with self.refused():
                call(**upload, **more)
        self.assertEqual(self.bob.list_parts(**upload)["Initiator"]["ID"], "bob")
        self.bob.complete_multipart_upload(**upload, MultipartUpload=parts)
        self.assertEqual(self.alice.get_object(**self.where)["Body"].read(), b"bob")
        (entry,) = self.alice.list_objects(Bucket=self.name)["Contents"]
        self.assertEqual(entry["Owner"]["ID"], "bob")

    def test_parts_are_judged_by_the_headers_of_their_upload(self):
        unencrypted = {"Null": {"s3:x-amz-server-side-encryption": "true"}}
        self.set_policy(self.deny("s3:PutObject", Condition=unencrypted))
        with self.refused():
            self.alice.create_multipart_upload(**self.where)
        created = self.alice.create_multipart_upload(**self.where, ServerSideEncryption="AES256")
        upload = {**self.where, "UploadId": created["UploadId"]}
        part = self.alice.upload_part(**upload, PartNumber=1, Body=b"data")
        parts = {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}
        self.alice.complete_multipart_upload(**upload, MultipartUpload=parts)

    def test_a_repeated_completion_is_answered_as_the_first(self):
        self.set_policy(
            self.allow("s3:PutObject", Condition={"StringEquals": {"s3:x-amz-acl": "bucket-owner-read"}}),
            self.deny("s3:PutObject", Condition={"Null": {"s3:x-amz-server-side-encryption": "true"}}))
        for client in (self.alice, self.bob):
            created = client.create_multipart_upload(**self.where, ServerSideEncryption="AES256", ACL="bucket-owner-read")
            upload = {**self.where, "UploadId": created["UploadId"]}
            part = client.upload_part(**upload, PartNumber=1, Body=b"data")
            request = {**upload, "MultipartUpload": {"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]}}
            first, second = ({**client.complete_multipart_upload(**request), "ResponseMetadata": 0} for _ in "12")
            self.assertEqual(first, second)
            with self.refused("NoSuchUpload"):
                client.upload_part(**upload, PartNumber=2)
            with self.refused():
                self.carol.complete_multipart_upload(**request)

    def test_the_rights_of_an_uploader_end_with_its_write_permission(self):
        self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        writes = self.allow("s3:PutObject", Condition={"StringEquals": {"s3:x-amz-acl": "private"}})
        self.set_policy(writes)
        version = {**self.where, "VersionId": self.bob.put_object(**self.where, ACL="private")["VersionId"]}
        upload = {**self.where, "UploadId": self.bob.create_multipart_upload(**self.where, ACL="private")["UploadId"]}
        calls = [
            (self.bob.get_object, self.where),
            (self.bob.get_object, version),
            (self.bob.get_object_acl, self.where),
            (self.bob.put_object_acl, {**version, "ACL": "private"}),
            (self.bob.copy_object, {"Bucket": self.new_bucket(self.bob), "Key": "copy", "CopySource": self.where}),
            (self.bob.list_parts, upload),
            (self.bob.abort_multipart_upload, upload),
        ]
        for statements in (
            [],
            [self.allow("s3:PutObject", "carol")],
            [self.allow(["s3:PutObject", "s3:ListBucket"], keys="other/*")],
            [self.allow("s3:PutObject", Condition={"DateLessThan": {"aws:CurrentTime": "2020-01-01"}})],
            [self.allow("s3:PutObject", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})],
            [writes, self.deny("s3:PutObject", "bob")],
        ):
            if statements:
                self.set_policy(*statements)
            else:
                self.alice.delete_bucket_policy(Bucket=self.name)
            for call, arguments in calls:
                with self.subTest(call.__name__, policy=statements), self.refused():
                    call(**arguments)
        self.set_policy(writes)
        for call, arguments in calls:
            call(**arguments)

    def test_the_owner_of_a_bucket_can_make_any_object_private(self):
        self.set_policy(self.allow(["s3:PutObject", "s3:PutObjectAcl"]))
        for ownership in (None, "ObjectWriter", "BucketOwnerPreferred"):
            if ownership:
                controls = {"Rules": [{"ObjectOwnership": ownership}]}
                self.alice.put_bucket_ownership_controls(Bucket=self.name, OwnershipControls=controls)
            self.bob.put_object(**self.where)
            self.bob.put_object_acl(**self.where, ACL="public-read")
            self.assertEqual(fetch(self.url), 200)
            self.alice.put_object_acl(**self.where, ACL="private")
            self.assertEqual(fetch(self.url), 403)
            self.assertEqual(self.alice.get_object_acl(**self.where)["Owner"]["ID"], "alice")
            with self.refused():
                self.bob.get_object(**self.where)

    def test_a_deny_names_keys_that_exist_and_outlives_them(self):
        def deny(arn):
            self.set_policy({**self.deny("s3:GetObject"), "Principal": {"AWS": f"arn:aws:iam::{arn}"}})

        key = self.new_key("alice")
        for arn in ("dstorage:user/alice", f"bob:user/{key[0]}"):
            with self.refused("MalformedPolicy"):
                deny(arn)
        deny(f"dstorage:user/{self.cluster.access_key}")
        deny(f"alice:user/{key[0]}")
        with self.refused():
            self.client(key).get_object(**self.where)
        self.admin("DELETE", f"/keys/{key[0]}")
        self.client(self.keys["alice"], gateway=1).get_object(**self.where)
        explanation = self.admin("POST", "/policy/explain", {"action": "s3:ListBucket", "resource": self.name})
        self.assertIn("has no access key", explanation["notes"][0])

    def test_conditions_see_the_region_and_the_tags_of_a_new_bucket(self):
        condition = {"StringEquals": {"aws:RequestedRegion": "us-east-1", "aws:RequestTag/team": "a"}}
        key = self.new_key("alice", policy(statement("Allow", "s3:*", ["*"], Condition=condition)))
        for team, status in (("b", 403), ("a", 200)):
            tags = f"<Tags><Tag><Key>team</Key><Value>{team}</Value></Tag></Tags>"
            body = f"<CreateBucketConfiguration>{tags}</CreateBucketConfiguration>".encode()
            answer = RawS3(self.cluster.endpoint, *key).request("PUT", f"/{self.name}-2", body=body)
            self.assertEqual(answer.status, status)

    def test_a_backup_key_sets_retention_and_cannot_shorten_it(self):
        bucket = self.new_bucket(ObjectLockEnabledForBucket=True)

        def client(*flags):
            done = self.cluster.dstnode("key", "create", "--account", "alice", "--bucket", bucket, "--json", *flags)
            key = json.loads(done.stdout)
            return self.client((key["id"], key["secret"]))

        where, backup = {"Bucket": bucket, "Key": "key"}, client("--allow-retention")
        lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": "2090-01-01"}
        with self.refused():
            client().put_object(**where, **lock)
        backup.put_object(**where, **lock)
        backup.put_object_retention(**where, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": "2091-01-01"})
        with self.refused():
            backup.put_object_retention(**where, Retention={}, BypassGovernanceRetention=True)

    def test_sharing_a_new_object_needs_put_object_acl(self):
        self.set_policy(self.allow("s3:PutObject"))
        self.bob.put_object(**self.where, ACL="bucket-owner-full-control")
        with self.refused():
            self.bob.put_object_acl(**self.where, ACL="public-read")
        with self.refused():
            self.bob.put_object(**self.where, ACL="public-read")
        self.set_policy(self.allow(["s3:PutObject", "s3:PutObjectAcl"]))
        self.bob.put_object(**self.where, ACL="public-read")
        self.assertEqual(fetch(self.url), 200)

    def test_a_revocation_ends_an_upload_in_progress(self):
        self.set_policy(self.allow("s3:PutObject"))
        url = self.bob.generate_presigned_url("put_object", self.where)
        host, path = url.removeprefix("http://").split("/", 1)
        connection = http.client.HTTPConnection(host, timeout=60)
        self.addCleanup(connection.close)
        connection.putrequest("PUT", "/" + path)
        connection.putheader("Content-Length", "3")
        connection.putheader("Expect", "100-continue")
        connection.endheaders()
        # The request has been authorized once the gateway asks for its body.
        self.assertIn(b" 100 ", connection.sock.recv(1024))
        self.root.delete_bucket_policy(Bucket=self.name)
        connection.send(b"bob")
        self.assertEqual(connection.getresponse().status, 403)
        self.assertEqual(self.alice.get_object(**self.where)["Body"].read(), b"data")

    def test_anonymous_requests(self):
        self.set_policy(self.allow("s3:GetObject", "*"))
        self.assertEqual(fetch(self.url), 200)
        self.assertEqual(fetch(self.url + "?response-content-type=text/html"), 400)
        self.assertEqual(fetch(self.url + "?X-Amz-Signature=0"), 403)
        self.assertEqual(fetch(f"{self.cluster.endpoint}/no-such-bucket/key"), 404)
        with self.refused("InvalidAccessKeyId"):
            self.client(("UNKNOWN", "secret")).get_object(**self.where)
        with self.refused():
            self.anonymous.delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": "key"}]})

    def test_a_presigned_url_has_the_rights_of_its_signer(self):
        for version in ("s3v4", "s3"):
            bob = self.client(self.keys["bob"], signature_version=version)
            url = bob.generate_presigned_url("get_object", self.where)
            self.set_policy(self.allow("s3:GetObject"))
            self.assertEqual(fetch(url), 200)
            presigned = {"StringEquals": {"s3:authType": "REST-QUERY-STRING"}}
            self.set_policy(self.allow("s3:GetObject"), self.deny("s3:*", Condition=presigned))
            self.assertEqual(fetch(url), 403)
            self.bob.get_object(**self.where)

    def test_address_and_transport_come_from_the_trusted_proxy(self):
        condition = {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}, "Bool": {"aws:SecureTransport": "true"}}
        self.set_policy(self.allow("s3:GetObject", "*", Condition=condition))
        for chain, scheme, status in (
            ("192.0.2.7", "https", 200),
            ("192.0.2.7", "http", 403),
            ("198.51.100.1", "https", 403),
            ("192.0.2.7, 198.51.100.1", "https", 403),
        ):
            headers = {"X-Forwarded-For": chain, "X-Forwarded-Proto": scheme}
            self.assertEqual(fetch(self.url, headers), status, headers)

    def test_a_key_policy_only_narrows(self):
        everything = self.client(self.new_key("bob", policy(statement("Allow", "s3:*", ["*"]))))
        with self.refused():
            everything.get_object(**self.where)
        done = self.cluster.dstnode(
            "key", "create", "--account", "alice", "--bucket", self.name, "--prefix", "in/", "--json")
        key = json.loads(done.stdout)
        narrow = self.client((key["id"], key["secret"]))
        narrow.head_bucket(Bucket=self.name)
        narrow.put_object(Bucket=self.name, Key="in/a")
        narrow.list_objects_v2(Bucket=self.name, Prefix="in/")
        with self.refused("NoSuchKey"):
            narrow.get_object(Bucket=self.name, Key="in/missing")
        with self.refused():
            narrow.list_objects_v2(Bucket=self.name)
        with self.refused():
            narrow.copy_object(Bucket=self.name, Key="in/copy", CopySource=self.where)
