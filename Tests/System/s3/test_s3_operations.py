"""Operations behave as the S3 API Reference describes them."""

import base64
import hashlib
import zlib
from concurrent.futures import ThreadPoolExecutor

from content import MIB, content
from s3_case import S3Case

ALL_ATTRIBUTES = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"]


def encoded(digest):
    return base64.b64encode(digest).decode()


class Operations(S3Case):
    def complete(self, upload, bodies, algorithm=None, **options):
        """Uploads the parts and lists each with the checksum that it was sent with."""
        parts = []
        for number, body in enumerate(bodies, 1):
            part = self.s3.upload_part(
                PartNumber=number, Body=body, ChecksumAlgorithm=algorithm or "CRC32", **upload
            )
            sums = {name: value for name, value in part.items() if name.startswith("Checksum")}
            parts.append({"PartNumber": number, "ETag": part["ETag"], **sums})
        return self.s3.complete_multipart_upload(MultipartUpload={"Parts": parts}, **upload, **options)

    def test_default_checksum(self):
        check = self.raw.request("PUT", f"/{self.name}/check", body=b"123456789")
        self.assertEqual(check.getheader("x-amz-checksum-crc64nvme"), "rosUhgp5mIg=")
        bodies = [content("first", 5 * MIB), b"second"]
        whole = self.raw.request("PUT", f"/{self.name}/whole", body=b"".join(bodies))
        crc = whole.getheader("x-amz-checksum-crc64nvme")
        upload = self.begin("k")
        with self.refused("BadDigest"):
            self.complete(upload, bodies, ChecksumCRC64NVME="rosUhgp5mIg=")
        with self.refused("BadDigest"):
            self.complete(upload, bodies, ChecksumType="COMPOSITE")
        self.complete(upload, bodies, ChecksumCRC64NVME=crc)
        head = self.s3.head_object(Bucket=self.name, Key="k", ChecksumMode="ENABLED")
        self.assertEqual((head["ChecksumCRC64NVME"], head["ChecksumType"]), (crc, "FULL_OBJECT"))

    def test_checksums_of_feature_version_4(self):
        body = b"123456789"
        sums = {
            "sha512": encoded(hashlib.sha512(body).digest()), "md5": encoded(hashlib.md5(body).digest()),
            "xxhash64": "jLhB20DmroM=", "xxhash3": "ctyxi2ehff8=", "xxhash128": "MxGUd+3l3NXpcWQnaB1YYA==",
        }
        for name, value in sums.items():
            header, path = f"x-amz-checksum-{name}", f"/{self.name}/{name}"
            self.assertIn(b"BadDigest", self.raw.request("PUT", path, {header: value}, b"other").body)
            self.assertEqual(self.raw.request("PUT", path, {header: value}, body).getheader(header), value)
            self.s3.copy_object(Bucket=self.name, Key="copy", CopySource=path)
            head = self.raw.request("HEAD", f"/{self.name}/copy", {"x-amz-checksum-mode": "ENABLED"})
            self.assertEqual(head.getheader(header), value)
            listed = self.s3.list_objects_v2(Bucket=self.name, Prefix=name)["Contents"][0]
            self.assertEqual(listed["ChecksumAlgorithm"], [name.upper()])
            with self.refused("InvalidRequest"):
                self.begin("k", ChecksumAlgorithm=name.upper(), ChecksumType="FULL_OBJECT")
        done = self.complete(self.begin("k", ChecksumAlgorithm="SHA512"), [body], "SHA512")
        composite = hashlib.sha512(hashlib.sha512(body).digest()).digest()
        self.assertEqual(done["ChecksumSHA512"], encoded(composite) + "-1")

    def test_empty_fields_of_a_delete_entry_delete_nothing(self):
        self.put("k")
        entries = [{"Key": "k", "VersionId": ""}, {"Key": "k", "ETag": ""}]
        errors = self.s3.delete_objects(Bucket=self.name, Delete={"Objects": entries})["Errors"]
        self.assertEqual([error["Code"] for error in errors], ["NoSuchVersion", "PreconditionFailed"])
        self.assertEqual(self.keys(), ["k"])

    def test_over_long_input_is_not_repeated(self):
        self.put("k")
        upload = self.begin("k")["UploadId"]
        for long in ['"' * 100_000, "e" + "\u0301" * 50_000]:
            entries = [(f"<Key>{long}</Key>", "KeyTooLongError")] + [
                (f"<Key>k</Key><{name}>{long}</{name}>", code)
                for name, code in [("VersionId", "NoSuchVersion"), ("ETag", "PreconditionFailed"),
                                   ("Size", "InvalidArgument"), ("LastModifiedTime", "InvalidArgument")]
            ]
            requests = [("?delete", f"<Delete><Object>{entry}</Object></Delete>", code) for entry, code in entries]
            part = f"<Part><PartNumber>{'0' * 100_000}</PartNumber><ETag>{long}</ETag></Part>"
            requests += [
                (f"/k?uploadId={upload}", f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>", "InvalidArgument"),
                (f"/{'k' * 10_000}?uploads", "", "KeyTooLongError"),
            ]
            for target, body, code in requests:
                digest = {"Content-MD5": encoded(hashlib.md5(body.encode()).digest())}
                reply = self.raw.request("POST", f"/{self.name}{target}", digest, body.encode()).body
                self.assertLess(len(reply), 2000, body[:60])
                self.assertIn(f"<Code>{code}</Code>", reply.decode())
        self.assertEqual(self.keys(), ["k"])

    def test_part_with_another_algorithm(self):
        upload = self.begin("k", ChecksumAlgorithm="SHA256")
        with self.refused("InvalidRequest"):
            self.s3.upload_part(PartNumber=1, Body=b"x", ChecksumAlgorithm="CRC32", **upload)

    def test_attributes_and_checksums_of_parts(self):
        bodies = [content("first", 5 * MIB), b"second"]
        sums = [hashlib.sha256(body).digest() for body in bodies]
        composite = encoded(hashlib.sha256(b"".join(sums)).digest())
        upload = self.begin("k", ChecksumAlgorithm="SHA256")
        with self.refused("BadDigest"):
            self.complete(upload, bodies, "SHA256", ChecksumSHA256=composite + "-3")
        etag = self.complete(upload, bodies, "SHA256", ChecksumSHA256=composite + "-2")["ETag"]
        where = {"Bucket": self.name, "Key": "k"}
        got = self.s3.get_object_attributes(ObjectAttributes=ALL_ATTRIBUTES, MaxParts=1, **where)
        self.assertEqual((got["ETag"], got["ObjectSize"]), (etag.strip('"'), 5 * MIB + 6))
        self.assertEqual(got["Checksum"], {"ChecksumSHA256": composite, "ChecksumType": "COMPOSITE"})
        page = got["ObjectParts"]
        self.assertEqual((page["TotalPartsCount"], page["IsTruncated"]), (2, True))
        got = self.s3.get_object_attributes(
            ObjectAttributes=["ObjectParts"], PartNumberMarker=page["NextPartNumberMarker"], **where
        )
        self.assertNotIn("ETag", got)
        self.assertEqual(
            got["ObjectParts"]["Parts"], [{"PartNumber": 2, "Size": 6, "ChecksumSHA256": encoded(sums[1])}]
        )
        part = self.s3.get_object(PartNumber=2, ChecksumMode="ENABLED", **where)
        self.assertEqual((part["Body"].read(), part["ChecksumSHA256"]), (b"second", encoded(sums[1])))
        beyond = self.raw.request("GET", f"/{self.name}/{where['Key']}?partNumber=3")
        self.assertEqual(beyond.status, 416)
        self.assertIn(b"<Code>InvalidPartNumber<", beyond.body)

    def test_copy_onto_itself(self):
        self.put("k", Metadata={"a": "b"}, ChecksumAlgorithm="SHA1")
        where = {"Bucket": self.name, "Key": "k"}
        with self.refused("InvalidRequest"):
            self.s3.copy_object(CopySource=where, **where)
        for change in [{"StorageClass": "STANDARD"}, {"ServerSideEncryption": "AES256"}]:
            self.s3.copy_object(CopySource=where, **where, **change)
        self.s3.copy_object(CopySource=where, ChecksumAlgorithm="CRC32", **where)
        got = self.s3.get_object(**where)
        self.assertEqual((got["Body"].read(), got["Metadata"]), (b"data", {"a": "b"}))
        self.assertEqual(got["ChecksumCRC32"], encoded(zlib.crc32(b"data").to_bytes(4, "big")))

    def test_put_if_none_match_an_etag(self):
        etag = self.put("k", IfNoneMatch='"other"')["ETag"]
        with self.refused("PreconditionFailed"):
            self.put("k", b"new", IfNoneMatch=f'"other", {etag}')
        with self.refused("PreconditionFailed"):
            self.complete(self.begin("k"), [b"new"], IfNoneMatch=etag)
        self.assertEqual(self.read("k"), b"data")
        self.put("k", b"new", IfNoneMatch='"other"')
        self.assertEqual(self.read("k"), b"new")

    def test_one_of_racing_conditional_puts_wins(self):
        etag = f'"{hashlib.md5(b"data").hexdigest()}"'

        def put(_):
            return self.raw.request("PUT", f"/{self.name}/k", {"If-None-Match": etag}, b"data").status

        self.put("k", b"old")
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(sorted(pool.map(put, range(8))), [200] + [412] * 7)

    def test_conditional_delete(self):
        where = {"Bucket": self.name, "Key": "k"}
        etag = self.put("k")["ETag"]
        for condition in [{"IfMatch": '"other"'}, {"IfMatchSize": 5}, {"IfMatch": etag, "IfMatchSize": 5}]:
            with self.refused("PreconditionFailed"):
                self.s3.delete_object(**where, **condition)
        self.s3.delete_object(IfMatch=etag, IfMatchSize=4, **where)
        self.s3.delete_object(IfMatchSize=4, **where)
        with self.refused("NoSuchKey"):
            self.s3.delete_object(IfMatch=etag, **where)

    def test_conditional_delete_of_many(self):
        keys = [f"{number:03}" for number in range(150)]
        entries = [{"Key": key, "ETag": self.put(key, key.encode())["ETag"]} for key in keys]
        entries[1] = {"Key": "001", "Size": 4}
        entries[140]["ETag"] = "x" * 2 * MIB
        result = self.s3.delete_objects(Bucket=self.name, Delete={"Objects": entries})
        self.assertEqual(
            [(error["Key"], error["Code"]) for error in result["Errors"]],
            [("001", "PreconditionFailed"), ("140", "PreconditionFailed")],
        )
        self.assertEqual((len(result["Deleted"]), self.keys()), (148, ["001", "140"]))

    def test_versions_of_an_unversioned_bucket(self):
        for key in ["a", "b/1", "b/2", "c d"]:
            self.put(key)
        pages = self.s3.get_paginator("list_object_versions").paginate(
            Bucket=self.name, Delimiter="/", PaginationConfig={"PageSize": 1}
        )
        result = pages.build_full_result()
        versions = [{"Key": entry["Key"], "VersionId": entry["VersionId"]} for entry in result["Versions"]]
        self.assertEqual(versions, [{"Key": "a", "VersionId": "null"}, {"Key": "c d", "VersionId": "null"}])
        self.assertEqual(result["CommonPrefixes"], [{"Prefix": "b/"}])
        deleted = self.s3.delete_objects(Bucket=self.name, Delete={"Objects": versions})["Deleted"]
        self.assertEqual((deleted, self.keys()), (versions, ["b/1", "b/2"]))

    def test_uploads_of_a_key_are_listed_by_age(self):
        created = [self.begin("k")["UploadId"] for _ in range(12)]
        pages = self.s3.get_paginator("list_multipart_uploads").paginate(
            Bucket=self.name, PaginationConfig={"PageSize": 5}
        )
        self.assertEqual([upload["UploadId"] for upload in pages.search("Uploads")], created)

    def test_listing_larger_than_its_first_reservation(self):
        keys = [f"{number:03}" + "&" * 1000 for number in range(300)]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self.put, keys))
        listing = self.raw.request("GET", f"/{self.name}")
        self.assertEqual((listing.status, listing.body.count(b"&amp;")), (200, 300_000))

    def test_create_own_bucket_again(self):
        self.put("k")
        self.s3.create_bucket(Bucket=self.name)
        self.assertEqual(self.keys(), ["k"])
        buckets = self.s3.list_buckets(Prefix=self.name)["Buckets"]
        self.assertEqual([bucket["BucketRegion"] for bucket in buckets], ["us-east-1"])
