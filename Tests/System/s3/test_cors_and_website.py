"""CORS and static websites, as a browser meets them."""

import http.client
import json
import unittest
import urllib.parse

from cluster import Cluster, wait_until
from s3_case import S3Case

APP = "https://app.example.com"


class CorsAndWebsite(S3Case):
    """Changes go through the first gateway, and are expected on the second without any wait."""

    @classmethod
    def make_cluster(cls):
        return Cluster(
            "website",
            coordinators=1,
            storage=1,
            gateways=2,
            REPLICATION_FACTOR=1,
            S3_DOMAIN="s3.test",
            WEBSITE_DOMAIN="web.test",
            AUDIT_LOG="stdout",
        )

    def fetch(self, target, headers=None, method="GET"):
        connection = http.client.HTTPConnection(
            urllib.parse.urlsplit(self.cluster.endpoints[1]).netloc, timeout=60
        )
        try:
            connection.request(method, target, headers=headers or {})
            response = connection.getresponse()
            response.body = response.read()
            return response
        finally:
            connection.close()

    def visit(self, target, headers=None, method="GET"):
        return self.fetch(target, {"Host": f"{self.name}.web.test", **(headers or {})}, method)

    def expect(self, response, status, body=None, **headers):
        self.assertEqual(response.status, status, response.body)
        if body is not None:
            self.assertEqual(response.body, body)
        for name, value in headers.items():
            self.assertEqual(response.headers[name.replace("_", "-")], value, name)

    def allow_origin(self, **more):
        rules = [{"AllowedOrigins": ["https://*.example.com"], "AllowedMethods": ["GET", "PUT"], **more}]
        self.s3.put_bucket_cors(Bucket=self.name, CORSConfiguration={"CORSRules": rules})
        return rules

    def publish(self, pattern="*", **more):
        resource = f"arn:aws:s3:::{self.name}/{pattern}"
        statement = {
            "Effect": "Allow",
            "Principal": "*",
            "Action": "s3:GetObject",
            "Resource": resource,
            **more,
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy)

    def host(self, **more):
        configuration = {"IndexDocument": {"Suffix": "index.html"}, **more}
        self.s3.put_bucket_website(Bucket=self.name, WebsiteConfiguration=configuration)
        return configuration

    def test_preflight(self):
        target = f"/{self.name}/key?X-Amz-Signature=unchecked"
        asking = {
            "Origin": APP,
            "Access-Control-Request-Method": "PUT",
            "Access-Control-Request-Headers": "X-Amz-Acl",
        }
        self.expect(self.fetch(target, asking, "OPTIONS"), 403)
        rules = self.allow_origin(
            ID="app", AllowedHeaders=["x-amz-*"], ExposeHeaders=["ETag"], MaxAgeSeconds=60
        )
        self.assertEqual(self.s3.get_bucket_cors(Bucket=self.name)["CORSRules"], rules)
        for path, host in [
            (target, "127.0.0.1"),
            ("/", f"{self.name}.s3.test"),
            ("/", f"{self.name}.web.test"),
        ]:
            self.expect(
                self.fetch(path, {**asking, "Host": host}, "OPTIONS"),
                200,
                b"",
                access_control_allow_origin=APP,
                access_control_allow_methods="GET, PUT",
                access_control_allow_headers="x-amz-acl",
                access_control_max_age="60",
            )
        for name in asking:
            refused = self.fetch(target, {**asking, name: "other"}, "OPTIONS")
            self.expect(refused, 403, access_control_allow_origin=None)
        self.expect(self.fetch(target, {"Origin": APP}, "OPTIONS"), 400)
        self.expect(self.fetch("/no-such-bucket/key", asking, "OPTIONS"), 403)
        with self.refused("MaxMessageLengthExceeded"):
            self.allow_origin(AllowedHeaders=["a" * 70_000])
        self.s3.delete_bucket_cors(Bucket=self.name)
        self.expect(self.fetch(target, asking, "OPTIONS"), 403)
        with self.refused("NoSuchCORSConfiguration"):
            self.s3.get_bucket_cors(Bucket=self.name)

    def test_cors_headers_on_every_response(self):
        etag = self.put("public/a")["ETag"]
        self.put("private")
        self.publish("public/*")
        self.expect(self.fetch(f"/{self.name}/public/a", {"Origin": APP}), 200, vary=None)
        self.allow_origin(ExposeHeaders=["ETag"])
        for key, headers, status in [
            ("public/a", {}, 200),
            ("public/a", {"If-None-Match": etag}, 304),
            ("public/a", {"Range": "bytes=9-"}, 416),
            ("public/a", {"Authorization": "AWS4-HMAC-SHA256 nonsense"}, 400),
            ("private", {}, 403),
            ("%zz", {}, 400),
        ]:
            response = self.fetch(f"/{self.name}/{key}", {"Origin": APP, **headers})
            self.expect(
                response, status, access_control_allow_origin=APP, access_control_expose_headers="ETag"
            )
        for headers in [{}, {"Origin": "https://example.org"}]:
            response = self.fetch(f"/{self.name}/public/a", headers)
            self.expect(response, 200, access_control_allow_origin=None)
            self.assertIn("Origin", response.headers["Vary"])
        self.host()
        self.expect(self.visit("/private", {"Origin": APP}), 403, access_control_allow_origin=APP)

    def test_pages_and_folders(self):
        self.assertIn(b"NoSuchWebsiteConfiguration", self.visit("/").body)
        self.host()
        self.publish()
        etag = self.put("index.html", b"home", ContentType="text/html")["ETag"]
        self.put("a b/index.html", b"folder")
        self.expect(self.visit("/?response-content-type=a/b&acl"), 200, b"home", content_type="text/html")
        self.expect(self.visit("/", method="HEAD"), 200, b"", content_length="4")
        self.expect(self.visit("/", {"If-None-Match": etag}), 304)
        self.expect(self.visit("/", {"Range": "bytes=1-2"}), 206, b"om")
        self.expect(self.visit("/", {"Range": "bytes=9-"}), 416, content_range="bytes */4")
        self.expect(self.visit("/a%20b?q=1"), 302, location="/a%20b/?q=1")
        self.expect(self.visit("/a%20b/"), 200, b"folder")
        self.expect(self.visit("/" + "k" * 1024), 404)
        self.expect(self.visit("/index.html", method="DELETE"), 405)
        self.s3.delete_bucket_website(Bucket=self.name)
        self.expect(self.visit("/"), 404, x_amz_error_code="NoSuchWebsiteConfiguration")
        self.expect(
            self.fetch("/", {"Host": "no-such-bucket.web.test"}), 404, x_amz_error_code="NoSuchBucket"
        )

    def test_errors(self):
        self.host(ErrorDocument={"Key": "error.html"})
        self.publish()
        response = self.visit("/%3Cscript%3E%22&")
        self.expect(response, 404, content_type="text/html; charset=utf-8")
        self.assertIn(b"<li>Key: &lt;script&gt;&quot;&amp;</li>", response.body)
        self.assertIn(b"<li>Key: error.html</li>", response.body)
        self.expect(self.visit("/missing", method="HEAD"), 404, b"")
        etag = self.put("error.html", b"sorry", ContentType="text/plain")["ETag"]
        response = self.visit("/missing", {"Range": "bytes=0-1", "If-None-Match": etag})
        self.expect(response, 404, b"sorry", content_type="text/plain", x_amz_error_code="NoSuchKey")

    def test_only_what_is_public(self):
        self.host(ErrorDocument={"Key": "error.html"})
        self.put("error.html", b"sorry")
        self.put("secret/index.html", b"secret")
        self.put("link", WebsiteRedirectLocation="/secret/")
        for path in ["/secret", "/secret/", "/link", "/missing"]:
            response = self.visit(path)
            self.expect(response, 403, location=None)
            self.assertNotIn(b"sorry", response.body)
        self.s3.put_object_acl(Bucket=self.name, Key="error.html", ACL="public-read")
        response = self.visit("/secret/")
        self.expect(response, 403, b"sorry")
        record = self.audit_record(response.headers["x-amz-request-id"])
        self.assertEqual((record["key"], record["outcome"]), ("secret/index.html", "denied"))
        self.assertIn("denied", record["reason"])
        self.publish(Condition={"StringLike": {"aws:Referer": APP + "/*"}})
        self.expect(self.visit("/secret/"), 403)
        self.expect(self.visit("/secret/", {"Referer": APP + "/page"}), 200, b"secret")

    def audit_record(self, request_id):
        def line():
            complete = self.cluster.node("g2").log.read_text().split("\n")[:-1]
            return next((line for line in complete if f'"requestId":"{request_id}"' in line), None)

        return json.loads(wait_until("the audit record", line))

    def test_redirects(self):
        rules = [
            {"Condition": {"KeyPrefixEquals": "docs/"}, "Redirect": {"ReplaceKeyPrefixWith": "manual/"}},
            {
                "Condition": {"HttpErrorCodeReturnedEquals": "404"},
                "Redirect": {"HostName": "example.org", "Protocol": "https", "HttpRedirectCode": "307"},
            },
        ]
        configuration = self.host(RoutingRules=rules, ErrorDocument={"Key": "error.html"})
        stored = self.s3.get_bucket_website(Bucket=self.name)
        self.assertEqual({name: stored[name] for name in configuration}, configuration)
        self.publish()
        self.expect(self.visit("/docs/a"), 301, b"", location=f"http://{self.name}.web.test/manual/a")
        self.expect(self.visit("/missing"), 307, location="https://example.org/missing")
        etag = self.put("moved", b"", WebsiteRedirectLocation="/new")["ETag"]
        for headers in [{}, {"If-None-Match": etag}, {"If-Match": '"other"'}, {"Range": "bytes=5-"}]:
            self.expect(self.visit("/moved", headers), 301, b"", location="/new")
        self.expect(self.fetch(f"/{self.name}/moved"), 200, x_amz_website_redirect_location="/new")

    def test_redirect_all_until_nothing_may_be_public(self):
        everything = {"RedirectAllRequestsTo": {"HostName": "example.org"}}
        self.s3.put_bucket_website(Bucket=self.name, WebsiteConfiguration=everything)
        self.expect(self.visit("/a/b?c=d"), 301, location="http://example.org/a/b?c=d")
        self.addCleanup(self.cluster.dstnode, "settings", "set", "BLOCK_PUBLIC_ACCESS", "false")
        self.assertEqual(self.cluster.dstnode("settings", "set", "BLOCK_PUBLIC_ACCESS", "true").returncode, 0)
        self.expect(self.visit("/a/b"), 403)

    def test_node_endpoints_do_not_shadow_keys(self):
        self.host()
        self.publish()
        for key in ["health", "ready", "metrics", "-/admin/v1/status"]:
            self.put(key, b"object")
            for domain in ["s3.test", "web.test"]:
                self.expect(self.fetch(f"/{key}", {"Host": f"{self.name}.{domain}"}), 200, b"object")
        for host in ["s3.test", "web.test", "gateway-1.s3.test"]:
            self.expect(self.fetch("/health", {"Host": host}), 200, b"ok\n")


if __name__ == "__main__":
    unittest.main()
