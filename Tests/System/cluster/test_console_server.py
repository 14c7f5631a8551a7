"""The gateway's side of the web console: its files, the sandbox, and the admin routes that it needs."""

import gzip
import http.client
import json
import urllib.parse
from pathlib import Path
from xml.etree import ElementTree

import boto3

from cluster import Cluster, wait_until
from iam_case import allow, aws_client, create_user
from raw_s3 import RawS3
from s3_case import S3Case

ASSETS = Path(__file__).resolve().parents[3] / "Sources/Server/CConsole/Assets"
CONSOLE = "/-/console/"
POLICY = "Content-Security-Policy"
SANDBOX = "sandbox allow-downloads"
GZIP = {"Accept-Encoding": "gzip, deflate, br, zstd"}


def policy_of(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def error_fields(response, *names):
    return tuple(map(ElementTree.fromstring(response.body).findtext, names))


class ConsoleServer(S3Case):
    """g1 has the console and a backup target; g2 has neither."""

    @classmethod
    def make_cluster(cls):
        cluster = Cluster(
            "console-server", coordinators=1, storage=1, gateways=0, REPLICATION_FACTOR=1,
            S3_DOMAIN="s3.test", WEBSITE_DOMAIN="web.test")
        cls.target = cluster.directory / "backups"
        cluster.add("gateway", "g1", BACKUP_TARGET=str(cls.target))
        cluster.add("gateway", "g2", CONSOLE="false")
        return cluster

    def fetch(self, target, headers=None, method="GET", gateway=0):
        connection = http.client.HTTPConnection(self.cluster.of("gateway")[gateway].address, timeout=60)
        try:
            connection.request(method, target, headers=headers or {})
            response = connection.getresponse()
            response.body = response.read()
            return response
        finally:
            connection.close()

    def admin(self, method, path, gateway=0, body=None):
        root = RawS3(self.cluster.endpoints[gateway], self.cluster.access_key, self.cluster.secret_key)
        return root.request(method, "/-/admin/v1" + path, body=json.dumps(body).encode() if body else b"")

    def report(self, path, gateway=0):
        response = self.admin("GET", path, gateway)
        self.assertEqual(response.status, 200, response.body)
        return json.loads(response.body)

    def test_every_asset_is_served_as_it_is_in_the_repository(self):
        files = [path for path in ASSETS.rglob("[!.]*") if path.is_file()]
        self.assertIn(ASSETS / "app.js", files)
        for path in files:
            name = str(path.relative_to(ASSETS))
            response = self.fetch(CONSOLE + name.removesuffix("index.html"))
            self.assertEqual((response.status, response.body), (200, path.read_bytes()), name)
            self.assertEqual(response.headers["X-Content-Type-Options"], "nosniff")
            self.assertIn("frame-ancestors 'none'", response.headers[POLICY])
            compressed = self.fetch(CONSOLE + name.removesuffix("index.html"), GZIP)
            self.assertEqual(gzip.decompress(compressed.body), response.body, name)
            self.assertEqual(compressed.headers[POLICY], response.headers[POLICY])

    def test_the_encoding_follows_the_weights(self):
        for encoding, headers in {
            "gzip": ["gzip", "GZIP ; Q=0.001", "x-gzip", "*", "identity;q=0.4, gzip;q=0.5", "*;q=0,gzip"],
            None: ["", "br", "gzip;q=0", "*, gzip;q=0.000", "gzip;q=0.5, identity", "gzip;q=nan", ";,", "nogzip"],
        }.items():
            for header in headers:
                response = self.fetch(CONSOLE, {"Accept-Encoding": header})
                found = (response.status, response.headers["Content-Encoding"], response.headers["Vary"])
                self.assertEqual(found, (200, encoding, "Accept-Encoding"), header)
        self.assertEqual(self.fetch(CONSOLE, {"Accept-Encoding": "br, *;q=0"}).status, 406)

    def test_each_encoding_has_its_own_etag(self):
        page = self.fetch(CONSOLE, GZIP)
        tag = page.headers["ETag"]
        self.assertEqual(self.fetch(CONSOLE, GZIP, "HEAD").headers["Content-Length"], str(len(page.body)))
        self.assertEqual(self.fetch(CONSOLE, {"If-None-Match": tag}).status, 200)
        for cached in (tag, f'"older", W/{tag}', "*"):
            response = self.fetch(CONSOLE, {**GZIP, "If-None-Match": cached})
            found = (response.status, response.headers["ETag"], response.headers["Vary"])
            self.assertEqual(found, (304, tag, "Accept-Encoding"))

    def new_key(self, user="dstorage", **fields):
        response = self.admin("POST", f"/users/{user}/keys", body={"label": "", **fields})
        self.assertEqual(response.status, 200, response.body)
        key = json.loads(response.body)
        return RawS3(self.cluster.endpoint, key["id"], key["secret"])

    def temporary_key(self, parent, **options):
        key = parent.signer.credentials
        session = boto3.Session(key.access_key, key.secret_key, region_name="us-east-1")
        issued = session.client("sts", endpoint_url=self.cluster.endpoint).assume_role(
            RoleArn="arn:aws:iam::dstorage:role/any", RoleSessionName="console", **options)["Credentials"]
        client = RawS3(self.cluster.endpoint, issued["AccessKeyId"], issued["SecretAccessKey"])
        client.signer.credentials.token = issued["SessionToken"]
        return client

    def ask(self, client, checks, **fields):
        body = json.dumps({"bucket": self.name, "checks": checks, **fields}).encode()
        return client.request("POST", "/-/admin/v1/permissions", body=body)

    def test_permissions_agree_with_real_requests(self):
        arn = f"arn:aws:s3:::{self.name}"
        self.put("team/a")
        self.put("tagged", Tagging="secret=yes")
        self.admin("POST", "/users", body={"name": "guest"})
        guest = {"Effect": "Allow", "Principal": {"AWS": "guest"}, "Resource": f"{arn}/*"}
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy_of(
            {**guest, "Action": "s3:GetObject", "Condition": {"Null": {"s3:ExistingObjectTag/secret": "true"}}},
            {**guest, "Action": "s3:PutObject", "Condition": {"Null": {"s3:if-none-match": "false"}}},
            {**guest, "Action": "s3:DeleteObject", "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}}))
        team = policy_of(
            {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": f"{arn}/team/*"},
            {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": arn,
             "Condition": {"StringLike": {"s3:prefix": "team/*"}}})
        reader = policy_of({
            "Effect": "Allow", "Action": "s3:GetObject", "Resource": "*",
            "Condition": {"StringEquals": {"aws:RequestedRegion": "us-east-1"}}})
        requests = {
            "read": ("GET", {"action": "s3:GetObject", "key": "team/a"}),
            "tagged": ("GET", {"action": "s3:GetObject", "key": "tagged"}),
            "missing": ("GET", {"action": "s3:GetObject", "key": "missing"}),
            "version": ("GET", {
                "action": "s3:GetObject", "key": "team/a", "versionId": "null", "query": "versionId=null"}),
            "create": ("PUT", {"action": "s3:PutObject", "key": "team/b", "headers": {"If-None-Match": "*"}}),
            "replace": ("PUT", {"action": "s3:PutObject", "key": "team/b"}),
            "delete": ("DELETE", {"action": "s3:DeleteObject", "key": "team/b"}),
            "folder": ("GET", {"action": "s3:ListBucket", "query": "prefix=team%2F"}),
            "list": ("GET", {"action": "s3:ListBucket"}),
            "policy": ("GET", {"action": "s3:GetBucketPolicy", "query": "policy"}),
        }
        for client, expected in [
            (self.raw, list(requests)),
            (self.new_key(policy=team), ["read", "create", "replace", "folder"]),
            (self.temporary_key(self.raw, Policy=team), ["read", "create", "replace", "folder"]),
            (self.new_key(policy=reader), ["read", "tagged"]),
            (self.new_key("guest"), ["read", "create", "delete"]),
        ]:
            response = self.ask(client, [check for _, check in requests.values()])
            self.assertEqual(response.status, 200, response.body)
            self.assertEqual(json.loads(response.body), {"allowed": [name in expected for name in requests]})
            for name, (method, check) in requests.items():
                target = f"/{self.name}/{check.get('key', '')}?{check.get('query', '')}"
                status = client.request(method, target, check.get("headers")).status
                self.assertIn(status, (200, 204, 404, 412) if name in expected else (403,), name)

    def test_a_caller_learns_its_admin_and_iam_rights(self):
        def caller(key):
            return json.loads(RawS3(self.cluster.endpoint, *key).request("GET", "/-/admin/v1/permissions").body)

        root = (self.cluster.access_key, self.cluster.secret_key)
        iam = aws_client("iam", self.cluster.endpoint, root)
        everything = caller(root)["actions"]
        self.assertLessEqual({"admin:Administer", "admin:GetStatus", "iam:CreateRole"}, set(everything))
        user = create_user(iam, attach=["administrator"])
        expected = {"account": "dstorage", "isRoot": False, "name": user["UserName"], "actions": everything}
        self.assertEqual(caller(user["Key"]), expected)
        user = create_user(iam, allow(["*", "admin:GetStatus", "admin:Administer"]))
        self.assertEqual(caller(user["Key"])["actions"], ["admin:GetStatus", "iam:GetAccountAuthorizationDetails"])
        self.assertEqual(self.fetch("/-/admin/v1/permissions").status, 403)

    def test_permissions_for_a_new_bucket_and_bad_checks(self):
        client = self.new_key(policy=policy_of(
            {"Effect": "Allow", "Action": ["s3:CreateBucket", "s3:PutBucketVersioning"], "Resource": "*"}))
        checks = [{"action": name} for name in ("CreateBucket", "PutBucketVersioning", "ListAllMyBuckets")]
        response = self.ask(client, checks, bucket="not-yet", isNew=True)
        self.assertEqual(json.loads(response.body), {"allowed": [True, True, False]})
        self.assertEqual(self.ask(client, checks, bucket="not-yet").status, 404)
        self.assertEqual(self.ask(client, checks, user="dstorage").status, 400)
        self.assertEqual([self.ask(client, checks[:1] * count).status for count in (250, 251)], [200, 400])
        for check in [
            {"action": "Fly"}, {"action": "GetObject"}, {"action": "ListBucket", "key": "k"},
            {"action": "GetObject", "key": "k" * 1025}, {"action": "GetObject", "key": "k", "versionId": "?"},
            {"action": "ListBucket", "query": "prefix=%"}, {"action": "AbortMultipartUpload", "key": "k"},
        ]:
            self.assertEqual(self.ask(client, [check]).status, 400, check)
        self.assertEqual(self.fetch("/-/admin/v1/permissions", method="POST").status, 403)

    def test_errors_that_share_a_code_have_a_reason(self):
        self.admin("POST", "/users", body={"name": "first", "email": "first@example.com"})
        client, brief = self.new_key("first"), self.new_key(expiresSeconds=1)
        temporary = self.temporary_key(client)
        key = f"/keys/{client.signer.credentials.access_key}"
        for change, sender, reason in [
            (f"{key}/disable", client, "AccessKeyDisabled"),
            (f"{key}/enable", temporary, "SessionRevoked"),
            ("/users/first/disable", client, "UserDisabled"),
        ]:
            self.admin("POST", change)
            self.assertEqual(error_fields(self.ask(sender, []), "Code", "Reason"), ("AccessDenied", reason))
        self.admin("POST", "/users", body={"name": "gone"})
        self.admin("DELETE", "/users/gone")
        for user, reason in [
            ({"name": "FIRST", "email": "first@example.com"}, "UserExists"),
            ({"name": "gone", "email": "first@example.com"}, "EmailInUse"),
            ({"name": "second", "email": "none"}, "InvalidEmail"),
            ({"name": "gone"}, "NameOfDeletedUser"),
        ]:
            response = self.admin("POST", "/users", body=user)
            self.assertEqual(error_fields(response, "Code", "Reason"), ("InvalidRequest", reason))
        wait_until("the key's expiry", lambda: error_fields(brief.request("GET", "/"), "Reason") == ("AccessKeyExpired",))

    def test_a_malformed_policy_has_its_line(self):
        deny = json.dumps({
            "Effect": "Deny", "Principal": {"AWS": "no-such-user"}, "Action": "s3:*",
            "Resource": f"arn:aws:s3:::{self.name}"})
        for statement in ("nonsense", deny):
            response = self.raw.request("PUT", f"/{self.name}?policy", body=f'{{\n"Statement":\n{statement}}}'.encode())
            self.assertEqual(error_fields(response, "Code", "Line"), ("MalformedPolicy", "3"))

    def test_revalidation_and_requests_for_anything_else(self):
        page = self.fetch(CONSOLE)
        self.assertEqual(page.headers["Cache-Control"], "no-cache")
        self.assertEqual(self.fetch(CONSOLE, {"If-None-Match": page.headers["ETag"]}).status, 304)
        self.assertEqual(self.fetch(CONSOLE, {"If-None-Match": '"older"'}).status, 200)
        self.assertEqual(self.fetch(CONSOLE, method="HEAD").headers["Content-Length"], str(len(page.body)))
        self.assertEqual(self.fetch("/-/console").headers["Location"], CONSOLE)
        self.assertEqual(self.fetch(CONSOLE, method="PUT").status, 405)
        self.put("x.js", ACL="public-read")
        for name in ("lib", "lib/", f"../../{self.name}/x.js", f"..%2F..%2F{self.name}/x.js"):
            self.assertEqual(self.fetch(CONSOLE + name).status, 404, name)

    def test_the_setting_turns_off_the_console_and_the_sandbox(self):
        response = self.fetch(CONSOLE, gateway=1)
        self.assertEqual(response.status, 404)
        self.assertIn(b"CONSOLE=false", response.body)
        self.put("page", ContentType="text/html", ACL="public-read")
        response = self.fetch(f"/{self.name}/page", gateway=1)
        self.assertEqual((response.status, response.headers[POLICY]), (200, None))

    def test_the_sandbox_goes_by_the_type_that_is_sent(self):
        self.put("page", ContentType="text/html")
        self.put("paper", ContentType="application/pdf")
        as_html = urllib.parse.urlencode({"response-content-type": "text/html"})
        for target, headers, status, policy in [
            ("page", {}, 200, SANDBOX),
            ("page", {"Range": "bytes=1-2"}, 206, SANDBOX),
            ("paper", {}, 200, None),
            (f"paper?{as_html}", {}, 200, SANDBOX),
            ("?acl", {}, 200, SANDBOX),
            ("missing", {}, 404, SANDBOX),
        ]:
            response = self.raw.request("GET", f"/{self.name}/{target}", headers)
            self.assertEqual((response.status, response.headers[POLICY]), (status, policy), target)

    def test_hosts_of_buckets_and_websites_have_keys_instead_of_the_console(self):
        index = {"IndexDocument": {"Suffix": "index.html"}}
        self.s3.put_bucket_website(Bucket=self.name, WebsiteConfiguration=index)
        self.put("-/console/app.js", b"stored", ContentType="text/html", ACL="public-read")
        for domain in ("s3.test", "web.test"):
            host = {"Host": f"{self.name}.{domain}"}
            response = self.fetch(CONSOLE + "app.js", host)
            self.assertEqual((response.body, response.headers[POLICY]), (b"stored", None), domain)
            self.assertIn(self.fetch(CONSOLE, host).status, (403, 404))
            self.assertEqual(self.fetch(CONSOLE, {"Host": domain}).status, 200)
        self.assertEqual(self.fetch(f"/{self.name}/-/console/app.js").body, b"stored")

    def traffic(self, gateway):
        """The totals of both gateways, as one of them reports them."""

        def complete():
            gateways = self.report("/traffic", gateway)["gateways"]
            return len(gateways) == 2 and gateways

        return wait_until("both gateways' traffic", complete, seconds=120)

    def test_each_gateway_reports_the_traffic_of_all(self):
        second = RawS3(self.cluster.endpoints[1], self.cluster.access_key, self.cluster.secret_key)
        before = self.traffic(0)[1]
        self.assertEqual(second.request("PUT", f"/{self.name}/key", body=bytes(1000)).status, 200)
        self.assertEqual(second.request("GET", f"/{self.name}/key").status, 200)
        missing = second.request("GET", f"/{self.name}/missing")
        self.fetch(CONSOLE, gateway=1)
        expected = {
            "requests": 3, "clientErrors": 1, "serverErrors": 0, "receivedBytes": 1000,
            "sentBytes": 1000 + len(missing.body),
        }

        def has_counted(gateway):
            after = self.traffic(gateway)[1]
            assert sum(after["latencyCounts"]) == after["requests"]
            return {name: after[name] - before[name] for name in expected} == expected

        # A request is counted after its response is sent.
        wait_until("g2's own count", lambda: has_counted(1))
        self.assertTrue(has_counted(0))

    def test_health_has_the_lines_of_dstnode_status(self):
        wait_until("health", lambda: self.report("/status")["health"] == {"isHealthy": True, "problems": []})
        node = self.cluster.node("s1")
        self.addCleanup(self.cluster.wait_ready)
        self.addCleanup(node.start)
        node.kill()

        def agreed():
            health = self.report("/status")["health"]
            printed = self.cluster.dstnode("status").stdout.partition("problems:\n")[2]
            lines = [problem["text"] for problem in health["problems"]]
            return "s1 is down" in lines and lines == [line.strip() for line in printed.splitlines()] and health

        health = wait_until("s1 to be reported as down by both", agreed, seconds=180)
        self.assertFalse(health["isHealthy"])
        problem = next(problem for problem in health["problems"] if problem["text"] == "s1 is down")
        self.assertEqual(problem["node"], "s1")
        self.assertIn("Start it", problem["remedy"])

    def test_a_gateway_backs_up_to_its_own_target_on_request(self):
        def complete():
            backups = self.report("/backups")["backups"]
            return {backup["id"] for backup in backups if backup["state"] == "complete"}

        wait_until("the first scheduled backup", complete, seconds=180)
        self.assertEqual(self.report("/backups")["configuredTarget"], str(self.target))
        response = self.admin("POST", "/backups/start")
        self.assertEqual(response.status, 202, response.body)
        record = json.loads(response.body)
        self.assertEqual((record["isScheduled"], record["target"]), (False, str(self.target)))
        wait_until("the requested backup", lambda: record["id"] in complete(), seconds=180)
        verified = self.cluster.dstnode("backup", "verify", str(self.target), "--id", record["id"])
        self.assertEqual(verified.returncode, 0, verified.stderr)

        self.assertNotIn("configuredTarget", self.report("/backups", gateway=1))
        refused = self.admin("POST", "/backups/start", gateway=1)
        self.assertEqual(refused.status, 400)
        self.assertIn(b"no BACKUP_TARGET", refused.body)
