"""Every listing returns what existed throughout exactly once and in order, whatever changes between pages."""

import itertools
import random
from xml.etree import ElementTree

from cluster import Cluster
from s3_case import S3Case

KEYS = ["a", "a/", "a/1", "a/2", "a0", "b +&", "c/d/e", "c/é", "é"]
SCOPES = [{}, {"Delimiter": "/"}, {"Prefix": "a"}, {"Prefix": "c/", "Delimiter": "/"}]


class Paging(S3Case):
    @classmethod
    def make_cluster(cls):
        return Cluster("paging", coordinators=1, storage=3, gateways=1)

    def setUp(self):
        super().setUp()
        self.random = random.Random(self.id())

    def check(self, page, change):
        """`page(cursor, limit)` returns entries and the next cursor; `change(entry)` deletes or replaces one."""
        before, _ = page({}, 1000)
        self.assertTrue(before)
        stable = self.stable = set(before)
        listed, cursor = [], {}
        for _ in range(200):
            entries, cursor = page(cursor, self.random.choice([1, 1, 2, 3]))
            listed += entries
            if not cursor:
                break
            change(entries[-1] if self.random.random() < 0.6 else self.random.choice(before))
            stable &= set(page({}, 1000)[0])
        self.assertFalse(cursor, "the listing does not end")
        self.assertEqual([e for e in listed if e in stable], [e for e in before if e in stable])

    def test_objects(self):
        def entries(reply):
            keys = [entry["Key"] for entry in reply.get("Contents", [])]
            return sorted(keys + [entry["Prefix"] for entry in reply.get("CommonPrefixes", [])])

        def first_version(cursor, limit):
            reply = self.s3.list_objects(Bucket=self.name, MaxKeys=limit, **scope, **cursor)
            return entries(reply), reply["IsTruncated"] and {"Marker": reply.get("NextMarker", entries(reply)[-1])}

        def second_version(cursor, limit):
            reply = self.s3.list_objects_v2(Bucket=self.name, MaxKeys=limit, **scope, **cursor)
            return entries(reply), reply["IsTruncated"] and {"ContinuationToken": reply["NextContinuationToken"]}

        def delete(entry):
            is_prefix = "Delimiter" in scope and entry.endswith("/")
            for key in [key for key in KEYS if key.startswith(entry)] if is_prefix else [entry]:
                self.s3.delete_object(Bucket=self.name, Key=key)

        for scope, page in itertools.product(SCOPES, [first_version, second_version]):
            with self.subTest(scope=scope, page=page.__name__):
                for key in KEYS:
                    self.put(key)
                self.check(page, delete)

    def set_versioning(self, status):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": status})

    def test_versions(self):
        """null versions and null delete markers are at any position, and are deleted or replaced"""

        def page(cursor, limit):
            # The SDK separates versions from delete markers, which loses their order.
            query = "".join(f"&{name}={value}" for name, value in {**scope, **cursor}.items()).replace("/", "%2F")
            root = ElementTree.fromstring(self.raw.request("GET", f"/{self.name}?versions&max-keys={limit}{query}").body)
            entries = [
                tuple(entry.findtext(f"{{*}}{name}") for name in ("Key", "VersionId", "LastModified", "ETag"))
                for entry in root.findall("*/{*}VersionId/..")
            ] + [(prefix.text, None) for prefix in root.findall("{*}CommonPrefixes/{*}Prefix")]
            return sorted(entries, key=lambda entry: entry[0]), root.findtext("{*}IsTruncated") == "true" and {
                "key-marker": root.findtext("{*}NextKeyMarker"),
                "version-id-marker": root.findtext("{*}NextVersionIdMarker", ""),
            }

        def write(key):
            if self.random.random() < 0.25:
                self.s3.delete_object(Bucket=self.name, Key=key)
            else:
                self.put(key, self.random.randbytes(8))

        def change(entry):
            key, version = entry[:2]
            if version == "null" and self.random.random() < 0.5:
                # A new null delete marker can look just like the one that it replaces.
                self.stable.discard(entry)
                write(key)
            elif version == "null" or (version and self.random.random() < 0.3):
                self.s3.delete_object(Bucket=self.name, Key=key, VersionId=version)

        keys = ["a", "b", "c/d", "e"]
        for number, scope in enumerate([{}, {"delimiter": "/"}] * 3):
            with self.subTest(number=number, scope=scope):
                self.name = self.bucket(f"versions-{number}")
                for status in ["Enabled", "Suspended", "Enabled", "Suspended"]:
                    for key in self.random.choices(keys, k=5):
                        write(key)
                    self.set_versioning(status)
                self.check(page, change)

    def test_deleted_null_version_as_the_clients_own_marker(self):
        self.put("a")
        self.put("b")
        self.set_versioning("Enabled")
        self.put("a")
        self.s3.delete_object(Bucket=self.name, Key="a", VersionId="null")
        rest = self.s3.list_object_versions(Bucket=self.name, KeyMarker="a", VersionIdMarker="null")
        self.assertEqual([version["Key"] for version in rest["Versions"]], ["b"])

    def test_uploads(self):
        def page(cursor, limit):
            reply = self.s3.list_multipart_uploads(Bucket=self.name, MaxUploads=limit, **scope, **cursor)
            entries = [(upload["Key"], upload["UploadId"]) for upload in reply.get("Uploads", [])]
            entries += [(entry["Prefix"], None) for entry in reply.get("CommonPrefixes", [])]
            return sorted(entries, key=lambda entry: entry[0]), reply["IsTruncated"] and {
                "KeyMarker": reply["NextKeyMarker"], "UploadIdMarker": reply.get("NextUploadIdMarker", ""),
            }

        def abort(entry):
            for upload in list(uploads):
                if upload["UploadId"] == entry[1] or (not entry[1] and upload["Key"].startswith(entry[0])):
                    uploads.remove(upload)
                    self.s3.abort_multipart_upload(**upload)

        uploads = [self.begin(key) for key in KEYS]
        for scope in SCOPES:
            with self.subTest(scope=scope):
                uploads += [self.begin(key) for key in KEYS]
                self.check(page, abort)

    def test_parts(self):
        """parts cannot be deleted, only replaced"""

        def page(cursor, limit):
            reply = self.s3.list_parts(**upload, MaxParts=limit, **cursor)
            numbers = [part["PartNumber"] for part in reply["Parts"]]
            return numbers, reply["IsTruncated"] and {"PartNumberMarker": reply["NextPartNumberMarker"]}

        def send(number):
            self.s3.upload_part(**upload, PartNumber=number, Body=self.random.randbytes(8))

        upload = self.begin("k")
        for number in [1, 2, 3, 10, 11, 100, 9999, 10000]:
            send(number)
        self.check(page, send)

    def test_buckets(self):
        def page(cursor, limit):
            reply = self.s3.list_buckets(Prefix="paged", MaxBuckets=limit, **cursor)
            token = reply.get("ContinuationToken")
            return [bucket["Name"] for bucket in reply["Buckets"]], token and {"ContinuationToken": token}

        def delete(name):
            if name in names:
                names.remove(name)
                self.s3.delete_bucket(Bucket=name)

        names = [self.bucket(f"paged{end}") for end in ["", "-a", "-a-b", ".a", "0", "a", "aa", "b"]]
        self.check(page, delete)
