"""Forms of requests that real clients and proxies produce, although no current SDK does by default."""

import base64
import hashlib
import subprocess
import urllib.parse
from secrets import token_hex
from unittest import mock

import botocore.auth
import urllib3
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from access_case import policy
from all_in_one import AllInOneCluster
from s3_case import S3Case
from source_stores import installed, needs_sources

HTTP = urllib3.PoolManager(retries=False, timeout=60)


class Forms(S3Case):
    """The second node allows Signature Version 2 in headers."""

    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("forms")
        cluster.add("gateway", "g2", SEED_NODES=cluster.nodes[0].address)
        secrets = {"CLUSTER_SECRET": token_hex(32), "ENCRYPTION_KEY": token_hex(32)}
        cluster.nodes[0].environment.update(secrets)
        cluster.nodes[1].environment.update(secrets, S3_ALLOW_SIGV2="true")
        return cluster

    def signed(self, method, target, headers=None, signer=botocore.auth.S3SigV4QueryAuth):
        request = AWSRequest(method, f"{self.cluster.endpoint}/{self.name}/{target}", headers or {})
        with mock.patch.object(botocore.auth, "SIGNED_HEADERS_BLACKLIST", []):
            signer(Credentials(self.cluster.access_key, self.cluster.secret_key), "s3", "us-east-1").add_auth(
                request
            )
        return request

    def test_signed_headers_in_the_query_are_acted_on(self):
        md5 = base64.b64encode(hashlib.md5(b"data").digest()).decode()
        headers = {"x-amz-meta-a": "b", "Content-MD5": md5, "Cache-Control": "no-store"}
        url = self.signed("PUT", "k?" + urllib.parse.urlencode(headers), headers).url
        self.assertIn(b"BadDigest", HTTP.request("PUT", url, body=b"other").data)
        self.assertEqual(HTTP.request("PUT", url, body=b"data", headers={"x-amz-meta-a": "c"}).status, 403)
        self.assertEqual(HTTP.request("PUT", url, body=b"data").status, 200)
        head = self.s3.head_object(Bucket=self.name, Key="k")
        self.assertEqual((head["Metadata"], head["CacheControl"]), ({"a": "b"}, "no-store"))

    def test_content_headers_in_the_query_that_are_not_listed_as_signed(self):
        md5 = base64.b64encode(hashlib.md5(b"data").digest()).decode()
        query = urllib.parse.urlencode({"Content-Type": "image/png", "Content-MD5": md5})
        url = self.signed("PUT", f"k?{query}").url
        self.assertIn(b"BadDigest", HTTP.request("PUT", url, body=b"other").data)
        self.assertEqual(HTTP.request("PUT", url, body=b"data").status, 200)
        self.assertEqual(self.s3.head_object(Bucket=self.name, Key="k")["ContentType"], "image/png")

    def test_only_a_signature_makes_a_parameter_a_header(self):
        self.s3.put_object(Bucket=self.name, Key="k", Body=b"data")
        page = {"StringEquals": {"aws:Referer": "page"}}
        everything = {"Principal": "*", "Resource": f"arn:aws:s3:::{self.name}/*"}
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy(
            {**everything, "Effect": "Allow", "Action": "s3:GetObject", "Condition": page},
            {**everything, "Effect": "Allow", "Action": "s3:PutObject", "Condition": {"Null": {"s3:x-amz-acl": "false"}}},
        ))
        url = f"{self.cluster.endpoint}/{self.name}/k"
        self.assertEqual(HTTP.request("GET", url, headers={"referer": "page"}).status, 200)
        self.assertEqual(HTTP.request("GET", url + "?X-Amz-SignedHeaders=referer&referer=page").status, 403)
        self.assertEqual(HTTP.request("PUT", url + "?x-amz-acl=private").status, 403)
        # Ignoring the parameter would replace the object with an empty one.
        private = {"x-amz-acl": "private"}
        self.assertEqual(HTTP.request("PUT", f"{url}?x-amz-copy-source={self.name}/k", headers=private).status, 403)
        self.assertEqual(HTTP.request("PUT", url, headers=private).status, 200)

        url = self.cluster.s3(signature_version="s3").generate_presigned_url("put_object", {"Bucket": self.name, "Key": "k"})
        self.assertEqual(HTTP.request("PUT", url + "&Content-Disposition=attachment", body=b"x").status, 200)
        self.assertNotIn("ContentDisposition", self.s3.head_object(Bucket=self.name, Key="k"))

    def test_version_2_signs_every_content_type(self):
        where = {"Bucket": self.name, "Key": "k", "ContentType": "image/png"}
        url = self.cluster.s3(signature_version="s3").generate_presigned_url("put_object", where)
        self.assertEqual(HTTP.request("PUT", url + "&Content-Type=text/html", body=b"x").status, 403)
        twice = urllib3.HTTPHeaderDict([("Content-Type", "image/png"), ("Content-Type", "text/html")])
        self.assertEqual(HTTP.request("PUT", url, body=b"x", headers=twice).status, 403)
        self.assertEqual(HTTP.request("PUT", url, body=b"x").status, 200)

    def test_a_signed_length_limits_the_body(self):
        for length in "0", "4":
            url = self.signed("PUT", f"k?content-length={length}", {"content-length": length}).url
            self.assertEqual(HTTP.request("PUT", url, body=iter([b"longer"]), chunked=True).status, 403)
        self.assertEqual(self.keys(), [])

    def test_parameters_of_the_application(self):
        self.assertEqual(
            HTTP.request("PUT", self.signed("PUT", "k?filename=a.jpg").url, body=b"data").status, 200
        )
        for query in (
            "brandNew",
            "brandNew=",
            "restore=1",
            "UploadId=1&PartNumber=1",
            "VersionId=1",
            "version_id=1",
            "If-Match=a",
        ):
            for method in "PUT", "DELETE":
                status = HTTP.request(method, self.signed(method, "k?" + query).url, body=b"x").status
                self.assertEqual(status, 501, (method, query))
        self.assertEqual(self.raw.request("PUT", f"/{self.name}/k?filename=a.jpg", body=b"x").status, 501)
        self.assertEqual(self.read("k"), b"data")

    def test_signed_headers_that_a_proxy_consumes(self):
        for name, value in (
            ("expect", "100-continue"),
            ("transfer-encoding", "chunked"),
            ("connection", "keep-alive"),
        ):
            request = self.signed("PUT", name, {name: value}, botocore.auth.S3SigV4Auth)
            headers = {**{k: v for k, v in request.headers.items() if k != name}, "connection": "close"}
            response = HTTP.request("PUT", request.url, body=b"", headers=headers)
            self.assertEqual((response.status, response.headers["connection"]), (200, "close"), name)
        url = self.signed("PUT", "k", {"content-type": "image/png"}).url
        self.assertEqual(HTTP.request("PUT", url, body=b"x").status, 403)

    def test_a_copy_source_that_is_encoded_whole(self):
        self.put("a/b c")
        source = urllib.parse.quote(f"/{self.name}/a/b c", safe="")
        self.assertEqual(
            self.raw.request("PUT", f"/{self.name}/copy", {"x-amz-copy-source": source}).status, 200
        )
        self.assertEqual(self.read("copy"), b"data")

    def test_root_elements_of_older_sdks(self):
        where = {"Bucket": self.name + "-lock", "Key": "k"}
        self.s3.create_bucket(Bucket=where["Bucket"], ObjectLockEnabledForBucket=True)
        upload = self.s3.create_multipart_upload(**where)["UploadId"]
        etag = self.s3.upload_part(**where, UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
        retention = "<Mode>GOVERNANCE</Mode><RetainUntilDate>2200-01-01T00:00:00Z</RetainUntilDate>"
        for method, query, root, inner in (
            (
                "POST",
                f"uploadId={upload}",
                "CompletedMultipartUpload",
                f"<Part><ETag>{etag}</ETag><PartNumber>1</PartNumber></Part>",
            ),
            ("PUT", "legal-hold", "ObjectLockLegalHold", "<Status>ON</Status>"),
            ("PUT", "retention", "ObjectLockRetention", retention),
        ):
            for name, status in ("Other", 400), (root, 200):
                body = f"<{name}>{inner}</{name}>".encode()
                self.assertEqual(
                    self.raw.request(method, f"/{where['Bucket']}/k?{query}", body=body).status, status
                )
        head = self.s3.head_object(**where)
        self.assertEqual((head["ObjectLockLegalHoldStatus"], head["ObjectLockMode"]), ("ON", "GOVERNANCE"))

    def test_a_presigned_delete_does_nothing_else(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        version = self.put("k")["VersionId"]
        for signature in "s3", "s3v4":
            s3 = self.cluster.s3(signature_version=signature)
            url = s3.generate_presigned_url("delete_object", {"Bucket": self.name, "Key": "k"})
            self.assertEqual(HTTP.request("DELETE", f"{url}&versionId={version}").status, 403)
            self.assertIn(
                HTTP.request("DELETE", url, headers={"x-minio-force-delete": "true"}).status, (400, 403)
            )
            self.assertEqual(HTTP.request("DELETE", url).status, 204)
        listing = self.s3.list_object_versions(Bucket=self.name)
        self.assertEqual((len(listing["Versions"]), len(listing["DeleteMarkers"])), (1, 2))

    def test_version_2_in_headers(self):
        with self.assertRaisesRegex(ClientError, "InvalidRequest.*S3_ALLOW_SIGV2"):
            self.cluster.s3(signature_version="s3").list_buckets()
        s3 = self.cluster.s3(gateway=1, signature_version="s3")
        where = {"Bucket": self.name, "Key": "a b/é"}
        s3.put_object(**where, Body=b"data", Metadata={"a": "b"})
        s3.put_object_tagging(**where, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        self.assertEqual(s3.list_objects(Bucket=self.name, Prefix="a")["Contents"][0]["Key"], where["Key"])
        self.assertEqual(s3.get_object(**where)["Body"].read(), b"data")

        def send(path, secret=self.cluster.secret_key, suffix=""):
            request = AWSRequest("GET", self.cluster.endpoints[1] + path)
            botocore.auth.HmacV1Auth(Credentials(self.cluster.access_key, secret)).add_auth(request)
            return HTTP.request("GET", request.url + suffix, headers=dict(request.headers)).data

        self.assertIn(b"SignatureDoesNotMatch", send("/", secret="wrong"))
        self.assertIn(b"SignatureDoesNotMatch", send("/", suffix="?x-amz-acl=public-read"))
        self.assertIn(b"AWS4-HMAC-SHA256", send("/-/admin/v1/status"))
        with mock.patch.object(
            botocore.auth.HmacV1Auth, "_get_date", lambda _: "Mon, 01 Jan 2024 00:00:00 GMT"
        ):
            self.assertIn(b"RequestTimeTooSkewed", send("/"))

    @needs_sources
    def test_mc_with_version_2(self):
        self.put("k")
        mc = [installed("MINIO_CLIENT"), "--config-dir", str(self.cluster.directory / "mc")]
        alias = [
            "alias",
            "set",
            "old",
            self.cluster.endpoints[1],
            self.cluster.access_key,
            self.cluster.secret_key,
        ]
        path = f"old/{self.name}"
        for command in (
            [*alias, "--api", "S3v2"],
            ["cp", f"{path}/k", f"{path}/copy"],
            ["encrypt", "info", path],
        ):
            done = subprocess.run([*mc, *command], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.keys(), ["copy", "k"])
