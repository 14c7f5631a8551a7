"""CORS_ALLOWED_ORIGINS, and the redirect of browsers to the console."""

import http.client
import itertools
from contextlib import closing

from all_in_one import AllInOneCluster
from cluster_case import ClusterCase
from source_stores import MinIO

ORIGINS = "https://*.example.test,http://localhost:300?"
ALLOWED = "https://app.example.test"
ALLOW_ORIGIN = "Access-Control-Allow-Origin"
BROWSER = {"User-Agent": "Mozilla/5.0"}


def ask(address, method, path, headers):
    with closing(http.client.HTTPConnection(address, timeout=30)) as connection:
        connection.request(method, path, headers=headers)
        return connection.getresponse()


def preflight(origin, method="PUT"):
    return {"Origin": origin, "Access-Control-Request-Method": method, "Access-Control-Request-Headers": "a,x-b"}


class Browsers(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster(
            "server-cors", CORS_ALLOWED_ORIGINS=ORIGINS, DEFAULT_BUCKETS="plain,ruled",
            S3_DOMAIN="s3.test", WEBSITE_DOMAIN="web.test",
        )

    def ask(self, method, path, headers):
        return ask(self.cluster.nodes[0].address, method, path, headers)

    def allowed(self, path, origin):
        """The origins that a preflight and a GET allow."""
        requests = (("OPTIONS", preflight(origin, "GET")), ("GET", {"Origin": origin}))
        return [self.ask(method, path, headers).getheader(ALLOW_ORIGIN) for method, headers in requests]

    def test_responses_match_minio(self):
        minio = MinIO(MINIO_API_CORS_ALLOW_ORIGIN=ORIGINS)
        self.addCleanup(minio.close)
        minio.start().client().create_bucket(Bucket="plain")

        def summary(response, method):
            names = ("Origin", "Credentials", "Methods", "Headers")
            exposed = response.getheader("Access-Control-Expose-Headers", "").lower().split(", ")
            return (
                method == "OPTIONS" and response.status, "Origin" in response.getheader("Vary", ""),
                [response.getheader(f"Access-Control-Allow-{name}") for name in names],
                {"*", "etag", "content-range"} & set(exposed),
            )

        origins = (ALLOWED, "http://localhost:3001", ALLOWED + ".other", "null")
        paths = ("/", "/plain/key", "/missing/key", "/x/key", "/minio/health/live")
        for origin, path in itertools.product(origins, paths):
            for method, headers in (
                ("OPTIONS", preflight(origin)), ("OPTIONS", preflight(origin, "TRACE")),
                ("GET", {"Origin": origin}), ("GET", {}),
            ):
                expected = summary(ask(minio.address, method, path, headers), method)
                self.assertEqual(summary(self.ask(method, path, headers), method), expected, (method, path, headers))

    def test_rules_of_a_bucket_win(self):
        s3, own = self.cluster.s3(), "https://own.test"
        rule = {"AllowedOrigins": [own], "AllowedMethods": ["GET"], "AllowedHeaders": ["*"]}
        s3.put_bucket_cors(Bucket="ruled", CORSConfiguration={"CORSRules": [rule]})
        self.assertEqual(self.allowed("/ruled/key", own), [own, own])
        for path in ("/ruled/key", "/%72uled/key"):
            self.assertEqual(self.allowed(path, ALLOWED), [None, None])
        s3.delete_bucket_cors(Bucket="ruled")
        self.assertEqual(self.allowed("/ruled/key", ALLOWED), [ALLOWED, ALLOWED])

    def test_console_and_admin_api_stay_closed(self):
        for path in ("/-/console/", "/-/sso/", "/-/admin/v1/status", "/metrics"):
            self.assertIsNone(self.allowed(path, ALLOWED)[1], path)
        self.assertEqual(self.allowed("/-/admin/v1/status", ALLOWED), [None, None])

    def test_only_a_browser_at_the_root_is_redirected(self):
        response = self.ask("GET", "/", {**BROWSER, "Host": "mapped.test:1234"})
        self.assertEqual((response.status, response.getheader("Location")), (307, "/-/console/"))
        for path, headers, status in (
            ("/", {"User-Agent": "curl/8"}, 403), ("/", {"Origin": ALLOWED}, 403), ("/plain", {}, 403),
            ("/", {"Host": "plain.s3.test"}, 403), ("/", {"Host": "plain.web.test"}, 404),
        ):
            self.assertEqual(self.ask("GET", path, BROWSER | headers).status, status, (path, headers))
        s3 = self.cluster.s3()
        s3.meta.events.register("before-send.s3", lambda request, **_: request.headers.update(BROWSER))
        self.assertEqual(len(s3.list_buckets()["Buckets"]), 2)

    def test_both_can_be_off(self):
        for setting in ("CONSOLE", "CONSOLE_REDIRECT"):
            with closing(AllInOneCluster("no-redirect", **{setting: "false"})) as cluster:
                cluster.start()
                address = cluster.nodes[0].address
                self.assertEqual(ask(address, "GET", "/", BROWSER).status, 403)
                self.assertIsNone(ask(address, "GET", "/", {"Origin": ALLOWED}).getheader(ALLOW_ORIGIN))
