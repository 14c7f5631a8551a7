"""Real nginx and Traefik in front of a gateway, configured as docs/deploy/load-balancer.md says."""

import getpass
import grp
import gzip
import http.client
import os
import secrets
import ssl
import subprocess
import time
import unittest
from urllib.parse import urlsplit

import pytest
from botocore.exceptions import ClientError

from certificates import Authority
from cluster import Cluster, s3_client, wait_until
from cluster_case import ClusterCase
from manual import DOCS, adapt, examples
from ports import free_ports

pytestmark = pytest.mark.extended

PAGE = "deploy/load-balancer.md"
TOOLS = DOCS.parent / ".build/reverse-proxies"
KEYS = ["a//b", "a/./b", "a/../b", "/a", "a/", "100%", "a%2Fb", "a;b?c#d\\e", "a b+c=d&é", "é" * 500]
METADATA = {"user_id": "1", "app.version": "2"}


class ProxyTests:
    @classmethod
    def make_cluster(cls):
        install = '. "$0" && install_conda_packages "$1" nginx=1.31.1 traefik=3.7.1'
        if subprocess.run(["bash", "-c", install, DOCS.parent / "scripts/lib.sh", TOOLS], check=False).returncode:
            raise unittest.SkipTest("nginx and Traefik come from conda-forge: install micromamba")
        settings = {"REPLICATION_FACTOR": 1, "TRUSTED_PROXIES": "127.0.0.1"}
        return Cluster(cls.__name__.lower(), coordinators=1, storage=1, gateways=1, **settings)

    def start(self, without=None):
        """Starts the proxy, less the lines of the example that contain `without`. Returns a client."""
        (self.port,) = free_ports(1)
        self.directory = self.cluster.directory / f"proxy-{self.port}"
        self.authority, self.name = Authority(self.directory), self.bucket()
        self.gateway = urlsplit(self.cluster.endpoint).netloc
        lines = examples(PAGE, self.heading)[0].splitlines(keepends=True)
        example = "".join(line for line in lines if not without or without not in line)
        with (self.cluster.directory / "proxy.log").open("a") as log:
            process = subprocess.Popen(self.command(example, self.authority.issue()), stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        wait_until("the proxy routes", lambda: self.send("GET", "/health")[0] == 200)
        keys = self.cluster.access_key, self.cluster.secret_key
        options = {"attempts": 1, "verify": str(self.authority.file), "signature_version": "s3v4"}
        return s3_client(f"https://127.0.0.1:{self.port}", *keys, **options)

    def write(self, name, text):
        (self.directory / name).write_text(text)
        return self.directory / name

    def send(self, method, url, body=None, length=None):
        """Without the Accept-Encoding header that most libraries add."""
        context = ssl.create_default_context(cafile=self.authority.file)
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=30, context=context)
        try:
            connection.putrequest(method, url.split(f":{self.port}")[-1], skip_accept_encoding=True)
            if body:
                connection.putheader("Content-Length", length)
            connection.endheaders(body)
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def url(self, s3, operation, key):
        return s3.generate_presigned_url(operation, {"Bucket": self.name, "Key": key})

    def assert_metadata(self, s3, key, metadata):
        returned = {self.returned_name(name): value for name, value in metadata.items()}
        self.assertEqual(s3.head_object(Bucket=self.name, Key=key)["Metadata"], returned)

    def test_keys_and_headers(self):
        s3 = self.start()
        for key in KEYS:
            s3.put_object(Bucket=self.name, Key=key, Body=key.encode(), Metadata=METADATA)
            self.assert_metadata(s3, key, METADATA)
            self.assertEqual(self.send("GET", self.url(s3, "get_object", key)), (200, key.encode()))
        self.assertCountEqual([entry["Key"] for entry in s3.list_objects_v2(Bucket=self.name)["Contents"]], KEYS)
        many = {f"key-{number:02}": "v" * 35 for number in range(45)}
        s3.put_object(Bucket=self.name, Key="headers", Metadata=many, ContentDisposition="x" * 1900)
        self.assert_metadata(s3, "headers", many)

    def test_bodies(self):
        s3, body = self.start(), gzip.compress(secrets.token_bytes(20 << 20), 1)
        s3.put_object(Bucket=self.name, Key="large", Body=body, ContentEncoding="gzip")
        self.assertTrue(s3.get_object(Bucket=self.name, Key="large")["Body"].read() == body)
        self.assertTrue(self.send("GET", self.url(s3, "get_object", "large")) == (200, body))

    def test_an_upload_outlasts_a_minute(self):
        def slowly():
            for _ in range(65):
                time.sleep(1)
                yield bytes(1 << 16)

        url = self.url(self.start(), "put_object", "slow")
        self.assertEqual(self.send("PUT", url, slowly(), 65 << 16), (200, b""))

    def test_metrics_are_private(self):
        self.start()
        for path in "/metrics", "/ready":
            self.assertIn(self.send("GET", path)[0], (403, 404))


class Nginx(ProxyTests, ClusterCase):
    heading, returned_name = "nginx", staticmethod(str.lower)

    def command(self, example, certificate):
        changes = {
            "listen 443": f"listen 127.0.0.1:{self.port}",
            "10.0.0.11:9000": self.gateway,
            "10.0.0.12:9000": self.gateway,
            "/etc/ssl/s3.crt": certificate.chain,
            "/etc/ssl/s3.key": certificate.key,
        }
        user = f"{getpass.getuser()} {grp.getgrgid(os.getgid()).gr_name}"
        main = f"daemon off; master_process off; user {user}; pid {self.directory}/pid; events {{}}"
        file = self.write("nginx.conf", f"{main} http {{ access_log off; {adapt(example, changes)} }}")
        return [TOOLS / "bin/nginx", "-e", "stderr", "-c", file]

    def test_the_default_drops_headers(self):
        s3 = self.start(without="ignore_invalid_headers")
        for name in METADATA:
            with self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch"):
                s3.put_object(Bucket=self.name, Key="a", Metadata={name: "1"})


class Traefik(ProxyTests, ClusterCase):
    heading, returned_name = "Traefik", staticmethod(str.capitalize)

    def command(self, example, certificate):
        changes = {
            "s3.example.com": "127.0.0.1",
            "10.0.0.11:9000": self.gateway,
            "10.0.0.12:9000": self.gateway,
            "/etc/ssl/s3.crt": certificate.chain,
            "/etc/ssl/s3.key": certificate.key,
        }
        routes = self.write("routes.yml", adapt(examples(PAGE, "Traefik")[1], changes))
        return [
            TOOLS / "bin/traefik",
            "--global.checkNewVersion=false",
            f"--providers.file.filename={routes}",
            f"--entryPoints.websecure.address=127.0.0.1:{self.port}",
            *example.split(),
        ]

    def test_the_default_rewrites_paths(self):
        s3 = self.start(without="sanitizePath")
        with self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch"):
            s3.put_object(Bucket=self.name, Key="a//b")
