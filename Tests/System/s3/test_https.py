"""HTTPS on the gateway's port, trusted proxies, and the token of /metrics."""

import base64
import contextlib
import http.client
import json
import os
import re
import secrets
import signal
import socket
import ssl
import subprocess
import tempfile
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from botocore.exceptions import ClientError

from certificates import Authority
from cluster import DSTNODE, Cluster, DevCluster, http_get, plain_environment, s3_client, wait_until
from cluster_case import ClusterCase
from content import KIB, MIB, content
from memory import resident
from raw_s3 import RawS3, response

TOKEN = secrets.token_hex(16)
PROXY = "127.0.0.2"


def dstnode(*arguments, **environment):
    """Exit code and output of a command."""
    done = subprocess.run(
        [DSTNODE, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False,
        env={**plain_environment(), **{name: str(value) for name, value in environment.items()}},
    )
    return done.returncode, done.stdout + done.stderr


def logged(node, pattern):
    """Waits for a match in the node's log, and returns it."""
    return wait_until(pattern, lambda: re.search(pattern, node.log.read_text(), re.MULTILINE))[0]


class HTTPSCase(ClusterCase):
    """g1 serves HTTPS and plain HTTP; g2 requires HTTPS."""

    @classmethod
    def make_cluster(cls):
        cluster = Cluster(
            cls.__name__.lower(), coordinators=1, storage=1, https=True, REPLICATION_FACTOR=1,
            METRICS_TOKEN=TOKEN, TRUSTED_PROXIES=f"{PROXY},10.0.0.0/8",
        )
        cluster.node("g2").environment["TLS_REQUIRED"] = "true"
        return cluster

    def setUp(self):
        self.g1, self.g2 = self.cluster.of("gateway")
        self.authority = self.cluster.authority
        self.keys = (self.cluster.access_key, self.cluster.secret_key)
        self.s3 = self.cluster.s3(attempts=1)
        self.raw = RawS3(self.cluster.endpoint, *self.keys)

    def connect(self, node, source="127.0.0.1"):
        host, port = node.address.split(":")
        return socket.create_connection((host, int(port)), 60, (source, 0))

    def secure(self, node, context=None):
        context = context or self.authority.context()
        return context.wrap_socket(self.connect(node), server_hostname="127.0.0.1")

    def scrape(self, node, authorization=f"Bearer {TOKEN}", path="/metrics"):
        with contextlib.closing(http.client.HTTPConnection(node.address, timeout=60)) as connection:
            connection.request("GET", path, headers={"Authorization": authorization})
            reply = connection.getresponse()
            reply.text = reply.read().decode()
            return reply

    def metric(self, name):
        return float(re.search(rf"^{name}{{.*}} (\S+)$", self.scrape(self.g1).text, re.MULTILINE)[1])


class Serving(HTTPSCase):
    def test_objects(self):
        """objects of every size cross between HTTPS and plain HTTP on one port"""
        bucket, plain = self.bucket(), s3_client(f"http://{self.g1.address}", *self.keys)
        for size in (0, 1, 16 * KIB, 60 * KIB + 1, MIB, 9 * MIB + 5):
            body = content(str(size), size)
            self.s3.put_object(Bucket=bucket, Key="k", Body=body)
            for client in (self.s3, plain):
                self.assertTrue(client.get_object(Bucket=bucket, Key="k")["Body"].read() == body)
        where = {"Bucket": bucket, "Key": "parts"}
        where["UploadId"] = self.s3.create_multipart_upload(**where)["UploadId"]
        part = {"PartNumber": 1, "ETag": self.s3.upload_part(**where, PartNumber=1, Body=b"x")["ETag"]}
        done = self.s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [part]})
        self.assertEqual(done["Location"], f"https://{self.g1.address}/{bucket}/parts")

    def test_aws_cli(self):
        """the AWS CLI uploads in parts and downloads through a gateway that requires HTTPS"""
        source, target = self.cluster.directory / "source", self.cluster.directory / "target"
        source.write_bytes(content("aws", 9 * MIB))
        url = f"s3://{self.bucket()}/file"
        for cli in filter(None, ["aws", os.environ.get("AWS_CLI_2")]):
            for paths in ((source, url), (url, target)):
                done = subprocess.run(
                    [cli, "s3", "cp", *paths], env=self.cluster.client_environment(gateway=1),
                    capture_output=True, text=True, timeout=300, check=False,
                )
                self.assertEqual(done.returncode, 0, done.stderr)
            self.assertTrue(target.read_bytes() == source.read_bytes())
            target.unlink()

    def test_versions(self):
        """TLS 1.2 and 1.3 are served; older versions and CBC ciphers are refused"""
        def handshake(version, ciphers="ALL:@SECLEVEL=0"):
            context = self.authority.context()
            context.set_ciphers(ciphers)
            context.set_alpn_protocols(["h2", "http/1.1"])
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", DeprecationWarning)
                context.minimum_version = context.maximum_version = ssl.TLSVersion[version]
            with self.secure(self.g1, context) as connection:
                return connection.version(), connection.selected_alpn_protocol()

        self.assertEqual(handshake("TLSv1_2"), ("TLSv1.2", "http/1.1"))
        self.assertEqual(handshake("TLSv1_3"), ("TLSv1.3", "http/1.1"))
        for version in ("TLSv1", "TLSv1_1"):
            self.assertRaisesRegex(ssl.SSLError, "ALERT_PROTOCOL_VERSION", handshake, version)
        self.assertRaisesRegex(ssl.SSLError, "ALERT_HANDSHAKE_FAILURE", handshake, "TLSv1_2", "SHA1")

    def test_required(self):
        """TLS_REQUIRED refuses plain S3 and admin requests, but not probes"""
        plain = s3_client(f"http://{self.g2.address}", *self.keys)
        with self.assertRaisesRegex(ClientError, "AccessDenied.*requires HTTPS"):
            plain.put_object(Bucket=self.bucket(), Key="k", Body=b"data")
        refused = self.cluster.dstnode("key", "list", "--endpoint", f"http://{self.g2.address}")
        self.assertIn("requires HTTPS", refused.stderr)
        self.assertEqual(http_get(self.g2.address, "/ready")[0], 200)
        self.assertEqual(self.scrape(self.g2).status, 200)

    def test_proxies(self):
        """only a trusted proxy sets the client address and the scheme"""
        bucket, raw = self.bucket(), RawS3(f"http://{self.g2.address}", *self.keys)
        for number, (source, scheme, status, client) in enumerate([
            (PROXY, "https", 200, "192.0.2.1"), (PROXY, "http", 403, "192.0.2.1"),
            ("127.0.0.3", "https", 403, "127.0.0.3"),
        ]):
            headers = {"X-Forwarded-For": "198.51.100.1, 192.0.2.1, 10.1.2.3", "X-Forwarded-Proto": scheme}
            with self.connect(self.g2, source) as connection:
                connection.sendall(raw.head("PUT", f"/{bucket}/{number}", headers))
                reply = response(connection)
            self.assertEqual(reply.status, status)
            pattern = rf'^{{.*"requestId":"{reply.getheader("x-amz-request-id")}".*}}$'
            self.assertEqual(json.loads(logged(self.g2, pattern))["clientAddress"], client)

    def test_metrics_token(self):
        """every role requires METRICS_TOKEN for /metrics, and for nothing else"""
        for node in self.cluster.nodes:
            self.assertEqual(http_get(node.address, "/metrics")[0], 401)
            for wrong in ("Bearer", f"Bearer {TOKEN}x", f"Bearer {TOKEN[:-1]}", f"Basic {TOKEN}"):
                reply = self.scrape(node, wrong)
                self.assertEqual(reply.status, 401)
                self.assertRegex(reply.getheader("WWW-Authenticate"), "^Bearer")
                self.assertNotIn("dst_", reply.text)
            self.assertIn("dst_", self.scrape(node, f"bearer {TOKEN}").text)
            self.assertEqual(self.scrape(node, "Bearer other", "/health").status, 200)
            self.assertNotIn(TOKEN, node.log.read_text())
        self.assertEqual(self.s3.list_objects(Bucket=self.bucket("metrics"))["Name"], "metrics")

    def test_commands(self):
        """commands verify the certificate, and trust a private CA when told to"""
        url, ca = self.cluster.endpoints[1], self.authority.file
        keys = {"AWS_ACCESS_KEY_ID": self.keys[0], "AWS_SECRET_ACCESS_KEY": self.keys[1]}
        other = Authority(self.cluster.directory / "other").file
        for command in (["health", "--ready", "--endpoint", url], ["key", "list", "--endpoint", url]):
            for flags, environment, failure in [
                (["--tls-ca-file", ca], {"TLS_CA_FILE": other}, None),
                ([], {"TLS_CA_FILE": ca, "AWS_CA_BUNDLE": other}, None),
                ([], {"AWS_CA_BUNDLE": ca}, None),
                ([], {}, "--tls-ca-file"),
                (["--tls-ca-file", other], {}, "not trusted"),
                (["--tls-ca-file", "/nonexistent"], {}, "/nonexistent can't be read"),
            ]:
                code, text = dstnode(*command, *flags, **keys, **environment)
                self.assertEqual(code, 1 if failure else 0, (command, flags, environment, text))
                self.assertIn(failure or "", text)
        for command in (
            ["prove", "--also", self.cluster.endpoint, self.g1.address],
            ["bench", "--sizes", "128KiB", "--operations", "put", "--connections", "2",
             "--duration", "1s", "--warm-up", "0s"],
        ):
            done = self.cluster.dstnode(*command, gateway=1)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_unreadable_request(self):
        """a client that is still sending after a malformed request reads its 400"""
        with self.secure(self.g1) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\nbad header\r\n\r\n" + bytes(512 * KIB))
            self.assertEqual(response(connection).status, 400)
            self.assertEqual(connection.recv(1), b"")

    def test_slow_readers(self):
        """stalled downloads hold a bounded amount of memory, and then complete"""
        bucket, body, count = self.bucket(), content("slow", 24 * MIB), 12
        self.s3.put_object(Bucket=bucket, Key="k", Body=body)
        before = resident(self.g1)[0]
        with contextlib.ExitStack() as stack:
            replies = []
            for _ in range(count):
                connection = stack.enter_context(self.secure(self.g1))
                connection.sendall(self.raw.head("GET", f"/{bucket}/k", {"Connection": "close"}))
                replies.append(stack.enter_context(http.client.HTTPResponse(connection)))
                replies[-1].begin()
            for reply in replies[:3]:
                self.assertTrue(reply.read() == body)
            self.assertLess(resident(self.g1)[0] - before, count * 6 * MIB)


class Reloading(HTTPSCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # Opened here, so that its timeout passes while other tests run.
        host, port = cls.cluster.node("g2").address.split(":")
        cls.stalled = cls.enterClassContext(socket.create_connection((host, int(port)), 60))
        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            cls.cluster.authority.context().wrap_bio(ssl.MemoryBIO(), hello, False, host).do_handshake()
        cls.stalled.sendall(hello.read())

    def test_unfinished_handshake(self):
        """a client that does not finish its handshake is disconnected"""
        with self.stalled.makefile("rb") as stream:
            self.assertEqual(stream.read()[:1], b"\x16", "a handshake record, then the end")

    def test_under_load(self):
        """certificates change under load without a failed request or a closed connection"""
        bucket, stop = self.bucket(), []

        def work():
            count = 0
            while not stop:
                with self.secure(self.g1) as connection:
                    connection.sendall(self.raw.head("PUT", f"/{bucket}/k", length=1) + b"x")
                    self.assertEqual(response(connection).status, 200)
                count += 1
            return count

        intermediate = Authority(self.cluster.directory / "intermediate", self.authority, days=20)
        chained = intermediate.issue(key_type="rsa")
        with self.secure(self.g1) as old, ThreadPoolExecutor() as pool:
            load = pool.submit(work)
            try:
                renewed = self.cluster.renew_certificate(days=60)
                expiry = "dst_tls_certificate_expiry_timestamp_seconds"
                self.assertEqual(self.metric(expiry), renewed.expires.timestamp())
                chained.install(*self.cluster.tls_files)
                wait_until("the chain", lambda: self.authority.served(self.g1.address) == chained.der)
                self.assertLess(self.metric(expiry), chained.expires.timestamp())
            finally:
                stop.append(True)
            self.assertGreater(load.result(), 0)
            old.sendall(self.raw.head("GET", f"/{bucket}/k"))
            self.assertEqual(response(old).body, b"x")

    def test_bad_files(self):
        """a bad certificate is reported, and the previous one stays in use"""
        good, (chain, key) = self.cluster.renew_certificate(), self.cluster.tls_files
        expired, other = self.authority.issue(days=-1), self.authority.issue()
        failures = self.metric("dst_tls_reload_failures_total")
        for text, change in [
            ("expired at", lambda: expired.install(chain, key)),
            ("does not match", lambda: chain.write_bytes(other.chain.read_bytes())),
            ("can't be read", key.unlink),
        ]:
            change()
            if text != "expired at":
                self.g1.process.send_signal(signal.SIGHUP)
            logged(self.g1, f"not reloaded.*{text}")
            self.assertEqual(self.authority.served(self.g1.address), good.der)
        self.assertGreaterEqual(self.metric("dst_tls_reload_failures_total"), failures + 3)
        wait_until("a problem", lambda: "was not reloaded" in self.cluster.dstnode("status").stdout)
        self.cluster.renew_certificate()
        wait_until("no problem", lambda: "was not reloaded" not in self.cluster.dstnode("status").stdout)

    def test_hangup(self):
        """SIGHUP checks the files of a gateway, and stops no node"""
        for node in self.cluster.nodes:
            node.process.send_signal(signal.SIGHUP)
        logged(self.g2, "certificate unchanged")
        self.cluster.wait_ready()

    def test_other_name(self):
        """a certificate for another name is refused, except by commands in a gateway's environment"""
        elsewhere = self.authority.issue("DNS:s3.example.com", key_type="ed25519")
        elsewhere.install(*self.cluster.tls_files)
        self.addCleanup(self.cluster.renew_certificate)
        serial = subprocess.check_output(["openssl", "x509", "-in", elsewhere.chain, "-noout", "-serial"], text=True)
        for node in (self.g1, self.g2):
            logged(node, serial.removeprefix("serial=").strip().lower())
        self.assertIn("that the certificate lists", self.cluster.dstnode("key", "list").stderr)
        local = {**self.g2.environment, "TLS_CA_FILE": self.authority.file}
        for command in (["prove", "--also", self.g2.address], ["health", "--tls-ca-file", self.authority.file]):
            code, text = dstnode(*command, **local)
            self.assertEqual(code, 0, text)
        self.assertIn("not trusted", dstnode("key", "list", **self.g2.environment)[1])

    def test_stop(self):
        """a gateway that stops completes an HTTPS download, and does not wait for idle clients"""
        bucket, body = self.bucket(), content("stop", 12 * MIB)
        self.s3.put_object(Bucket=bucket, Key="k", Body=body)
        self.addCleanup(self.cluster.start)
        with self.secure(self.g1) as idle:
            download = self.s3.get_object(Bucket=bucket, Key="k")["Body"]
            self.g1.process.terminate()
            self.assertEqual(idle.recv(1), b"")
            self.assertTrue(download.read() == body)
            self.assertEqual(self.g1.process.wait(60), 0)
        self.assertNotIn("shutdown timed out", self.g1.log.read_text())


class Settings(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.authority = Authority(self.directory / "it's a CA")
        self.good = self.authority.issue()
        cluster = Cluster("tls-settings", coordinators=1, storage=0, gateways=1)
        self.addCleanup(cluster.close)
        self.settings = {
            **cluster.node("g1").environment,
            "TLS_CERT_FILE": self.good.chain, "TLS_KEY_FILE": self.good.key,
        }

    def file(self, data):
        path = self.directory / secrets.token_hex(4)
        path.write_bytes(data)
        return path

    def test_refused_at_start(self):
        """bad certificates and settings exit with code 78 and say why"""
        def pair(certificate):
            return {"TLS_CERT_FILE": certificate.chain, "TLS_KEY_FILE": certificate.key}

        def dated(date):
            der = self.good.der.replace(f"{self.good.expires:%y%m%d%H%M%SZ}".encode(), date)
            pem = b"-----BEGIN CERTIFICATE-----\n%s-----END CERTIFICATE-----\n"
            return {"TLS_CERT_FILE": self.file(pem % base64.encodebytes(der))}

        os.mkfifo(self.directory / "pipe")
        encrypted = subprocess.check_output(["openssl", "pkey", "-in", self.good.key, "-aes256", "-passout", "pass:test"])
        old_issuer = Authority(self.directory / "old", self.authority, days=-1)
        for changes, expected in [
            (pair(self.authority.issue(days=-1)), "TLS_CERT_FILE: the certificate in .* expired at"),
            (pair(self.authority.issue(starts=1)), "is not valid before"),
            (pair(old_issuer.issue()), "certificate 2 of the chain .* expired"),
            ({"TLS_KEY_FILE": self.authority.issue().key}, "TLS_KEY_FILE: .* does not match"),
            ({"TLS_KEY_FILE": self.authority.issue(key_type="rsa").key}, "does not match"),
            ({"TLS_KEY_FILE": self.file(encrypted)}, "is encrypted"),
            ({"TLS_KEY_FILE": self.good.chain}, "no usable PEM private key"),
            ({"TLS_KEY_FILE": self.file(b"")}, "no usable PEM private key"),
            ({"TLS_KEY_FILE": self.directory / "missing"}, "TLS_KEY_FILE: .* can't be read"),
            ({"TLS_KEY_FILE": ""}, "TLS_KEY_FILE: is not set"),
            ({"TLS_CERT_FILE": ""}, "TLS_CERT_FILE: is not set"),
            ({"TLS_CERT_FILE": self.file(b"")}, "no PEM certificate"),
            ({"TLS_CERT_FILE": self.file(self.good.der)}, "no PEM certificate"),
            ({"TLS_CERT_FILE": self.file(self.good.chain.read_bytes()[:300])}, "damaged"),
            (dated(b"491399999999Z"), "damaged|malformed dates"),
            ({"TLS_CERT_FILE": self.directory / "pipe"}, "not a regular file"),
            ({"TLS_CERT_FILE": self.file(bytes(MIB + 1))}, "at most 1 MiB"),
            ({"TLS_CA_FILE": self.good.key}, "TLS_CA_FILE: .* no PEM certificate"),
            ({"TLS_CERT_FILE": "", "TLS_KEY_FILE": "", "TLS_REQUIRED": "true"}, "every request"),
            ({"TLS_REQUIRED": "maybe"}, "not a boolean"),
            ({"TRUSTED_PROXIES": "10.0.0.1,10.0.0.0/33"}, "'10.0.0.0/33' is not an IP address"),
            ({"METRICS_TOKEN": "two words"}, "METRICS_TOKEN: is not a valid token"),
        ]:
            with self.subTest(expected):
                code, text = dstnode("start", **{**self.settings, **changes})
                self.assertRegex(text, expected)
                self.assertEqual(code, 78)

    def test_accepted(self):
        """one file may hold both parts, a proxy may terminate TLS, and other roles ignore the files"""
        both = self.file(self.good.key.read_bytes() + self.good.chain.read_bytes())
        for changes in [
            {"TLS_CERT_FILE": both, "TLS_KEY_FILE": both},
            {"TLS_CERT_FILE": "", "TLS_KEY_FILE": "", "TLS_REQUIRED": "true", "TRUSTED_PROXIES": "::1"},
            {"NODE_TYPE": "storage", "TLS_KEY_FILE": "/nonexistent", "TLS_REQUIRED": "true"},
        ]:
            code, text = dstnode("config", "check", **{**self.settings, **changes}, METRICS_TOKEN=TOKEN)
            self.assertEqual(code, 0, text)
            self.assertNotIn(TOKEN, text)

    def test_dev_cluster(self):
        """a dev cluster that requires HTTPS points its clients at it"""
        dev = DevCluster("dev-https")
        self.addCleanup(dev.close)
        settings = {
            **dev.settings(), "TLS_CERT_FILE": str(self.good.chain), "TLS_REQUIRED": "true",
            "TLS_KEY_FILE": str(self.good.key), "TLS_CA_FILE": str(self.authority.file),
        }
        dev.settings = lambda: settings
        code, text = dstnode("prove", "--home", dev.start().home)
        self.assertEqual((code, text.count("https://")), (0, 3), text)
        shell = ["sh", "-c", '. "$0" && printf %s "$AWS_CA_BUNDLE"', dev.home / "client.env"]
        self.assertEqual(subprocess.check_output(shell, text=True), str(self.authority.file))
