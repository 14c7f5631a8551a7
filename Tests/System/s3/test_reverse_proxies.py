"""Real Caddy, nginx and Traefik in front of a gateway, configured as docs/deploy/load-balancer.md says."""

import getpass
import grp
import gzip
import http.client
import json
import os
import secrets
import ssl
import subprocess
import time
from urllib.parse import urlsplit

from botocore.exceptions import ClientError

from certificates import Authority
from cluster import Cluster, s3_client, wait_until
from cluster_case import ClusterCase
from manual import adapt, examples
from ports import free_ports
from programs import from_conda, from_debian

PAGE = "deploy/load-balancer.md"
KEYS = ["a//b", "a/./b", "a/../b", "/a", "a/", "100%", "a%2Fb", "a;b?c#d\\e", "a b+c=d&é", "é" * 500]
METADATA = {"user_id": "1", "app.version": "2"}


class ProxyTests:
    packages, gateways = ("reverse-proxies", "nginx=1.31.1", "traefik=3.7.1"), 1

    @classmethod
    def make_cluster(cls):
        cls.programs = from_conda(*cls.packages)
        settings = {"REPLICATION_FACTOR": 1, "TRUSTED_PROXIES": "127.0.0.1"}
        return Cluster(cls.__name__.lower(), coordinators=1, storage=1, gateways=cls.gateways, **settings)

    def start(self, without=None):
        """Starts the proxy, less the lines of the example that contain `without`. Returns a client."""
        (self.port,) = free_ports(1)
        self.directory = self.cluster.directory / f"proxy-{self.port}"
        self.authority, self.name = Authority(self.directory), self.bucket()
        self.gateway = urlsplit(self.cluster.endpoint).netloc
        lines = examples(PAGE, self.heading)[0].splitlines(keepends=True)
        example = "".join(line for line in lines if not without or without not in line)
        self.launch("proxy", self.command(example, self.authority.issue()))
        wait_until("the proxy routes", lambda: self.send("GET", "/health")[0] == 200)
        keys = self.cluster.access_key, self.cluster.secret_key
        options = {"attempts": 1, "verify": str(self.authority.file), "signature_version": "s3v4"}
        return s3_client(f"https://127.0.0.1:{self.port}", *keys, **options)

    def launch(self, name, command):
        with (self.cluster.directory / f"{name}.log").open("a") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)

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
        return [self.programs / "nginx", "-e", "stderr", "-c", file]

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
            self.programs / "traefik",
            "--global.checkNewVersion=false",
            f"--providers.file.filename={routes}",
            f"--entryPoints.websecure.address=127.0.0.1:{self.port}",
            *example.split(),
        ]

    def test_the_default_rewrites_paths(self):
        s3 = self.start(without="sanitizePath")
        with self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch"):
            s3.put_object(Bucket=self.name, Key="a//b")


class CaddyTests(ProxyTests):
    packages, returned_name = ("caddy", "caddy=2.11.2"), staticmethod(str.capitalize)

    def command(self, example, certificate):
        site = f"127.0.0.1 {{\n tls {certificate.chain} {certificate.key}"
        return self.caddy(adapt(example, {"s3.example.com {": site}), f"http_port {free_ports(1)[0]}")

    def caddy(self, example, *options):
        """On loopback only. Its requests for any other host go to a proxy port where nothing listens."""
        gateways = (node.address for node in self.cluster.of("gateway"))
        options += ("admin off", "default_bind 127.0.0.1", f"https_port {self.port}", "grace_period 1s")
        sites = adapt(example, dict(zip(self.upstreams, gateways)))
        file = self.write("Caddyfile", "\n".join(["{", *options, "skip_install_trust", "}", sites]))
        variables = f"HOME={self.directory}", f"HTTPS_PROXY=http://127.0.0.1:{free_ports(1)[0]}"
        return ["env", "-i", *variables, self.programs / "caddy", "run", "--config", file]

    def curl(self, url, *options):
        command = ["curl", "-sS", "--noproxy", "*", "--max-time", "60", "--cacert", self.authority.file, *options, url]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout

    def test_the_gateway_learns_the_address_and_protocol_of_the_client(self):
        s3 = self.start()
        s3.put_object(Bucket=self.name, Key="a", Body=b"text")
        statement = {
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{self.name}/*",
            "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.2"}, "Bool": {"aws:SecureTransport": "true"}},
        }
        s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps({"Statement": [statement]}))
        url = f"https://127.0.0.1:{self.port}/{self.name}/a"
        self.assertEqual(self.curl(url, "--interface", "127.0.0.2"), "text")
        self.assertIn("AccessDenied", self.curl(url, "--interface", "127.0.0.3", "-H", "X-Forwarded-For: 127.0.0.2"))

    def test_a_refused_upload_is_not_sent(self):
        self.start()
        options = "--http1.1", "-H", "Expect: 100-continue", "--expect100-timeout", "30", "-T", self.write("a", "text")
        url = f"https://127.0.0.1:{self.port}/{self.name}/a"
        self.assertEqual(self.curl(url, *options, "-o", os.devnull, "-w", "%{http_code} %{size_upload}"), "403 0")


class CaddyForOneContainer(CaddyTests, ClusterCase):
    heading, upstreams = "Caddy for one container", ("127.0.0.1:9000",)

    def test_the_default_decompresses_objects(self):
        s3 = self.start(without="compression off")
        s3.put_object(Bucket=self.name, Key="a", Body=gzip.compress(b"text"), ContentEncoding="gzip")
        self.assertEqual(self.send("GET", self.url(s3, "get_object", "a")), (200, b"text"))

    def start_pebble(self, http_port):
        """An ACME server whose DNS resolves every name to 127.0.0.1. Returns its directory's URL and its root."""
        programs, certificate = from_debian("pebble") / "usr/bin", self.authority.issue()
        acme, management, dns, dns_management = (f"127.0.0.1:{port}" for port in free_ports(4))
        only_dns = f"-dns01={dns}", "-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="
        self.launch("dns", [programs / "pebble-challtestsrv", f"-management={dns_management}", *only_dns])
        settings = {
            "listenAddress": acme, "managementListenAddress": management, "httpPort": http_port, "tlsPort": self.port,
            "certificate": str(certificate.chain), "privateKey": str(certificate.key),
        }
        file = self.write("pebble.json", json.dumps({"pebble": settings}))
        steady = "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"
        self.launch("pebble", ["env", "-i", *steady, programs / "pebble", "-config", file, "-dnsserver", dns])
        for url in f"http://{dns_management}/", f"https://{acme}/dir":
            wait_until(f"{url} responds", lambda url=url: self.curl(url))
        root = wait_until("Pebble has a root", lambda: self.curl(f"https://{management}/roots/0", "--fail"))
        return f"https://{acme}/dir", self.write("pebble-root.pem", root)

    def test_a_certificate_from_an_acme_server(self):
        self.port, http_port = free_ports(2)
        self.directory = self.cluster.directory / "acme"
        self.authority, self.name = Authority(self.directory), self.bucket()
        directory, root = self.start_pebble(http_port)
        options = f"http_port {http_port}", f"acme_ca {directory}", f"acme_ca_root {self.authority.file}"
        self.launch("proxy", self.caddy(examples(PAGE, self.heading)[0], *options))

        route = "--cacert", root, "--connect-to", f"s3.example.com:443:127.0.0.1:{self.port}"
        check = ["sh", "-c", examples(PAGE, "Check Caddy")[0].strip() + ' "$@"', "sh", "--noproxy", "*", *route]
        wait_until(
            "Caddy serves its certificate",
            lambda: subprocess.run(check, capture_output=True, check=False).stdout == b"200\n",
            seconds=240, pause=0.5,
        )
        keys = self.cluster.access_key, self.cluster.secret_key
        signer = s3_client("https://s3.example.com", *keys, signature_version="s3v4")
        self.curl(self.url(signer, "put_object", "a"), *route, "--fail", "-T", self.write("a", "text"))
        self.assertEqual(self.curl(self.url(signer, "get_object", "a"), *route), "text")


class CaddyForSeveralGateways(CaddyTests, ClusterCase):
    heading, upstreams, gateways = "Caddy for several gateways", ("10.0.0.11:9000", "10.0.0.12:9000"), 2

    def test_either_gateway_can_be_lost(self):
        """The client does not retry."""
        s3 = self.start()
        for gateway in self.cluster.of("gateway"):
            gateway.kill()
            try:
                wait_until("Caddy has dropped its idle connections", lambda: self.send("GET", "/health")[0] == 200)
                for number in range(10):
                    body = f"{gateway.name} {number}".encode()
                    s3.put_object(Bucket=self.name, Key="a", Body=body)
                    self.assertEqual(s3.get_object(Bucket=self.name, Key="a")["Body"].read(), body)
            finally:
                self.cluster.start()
