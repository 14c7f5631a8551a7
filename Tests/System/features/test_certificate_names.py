"""No outbound connection sends anything to a server whose certificate names only its address."""

import contextlib
import socket
import socketserver
import ssl
import subprocess
import threading

from all_in_one import AllInOneCluster
from certificates import Authority
from cluster import DSTNODE, wait_until
from cluster_case import ClusterCase
from iam_case import aws_client
from targets import run
from token_issuer import AUDIENCE, TokenIssuer

RIGHT, WRONG = "DNS:localhost", "DNS:other.test,IP:127.0.0.1"
EMPTY_SETTINGS = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])


class Impostor(socketserver.ThreadingTCPServer):
    """Completes TLS handshakes, and records the first bytes of each connection. It can also be its own proxy."""

    daemon_threads = True

    def __init__(self, certificate, greeting=b""):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate.chain, certificate.key)
        self.greeting, self.received, self.port = greeting, [], self.server_address[1]
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, client_address):
        data = b""
        with contextlib.suppress(OSError):
            request.settimeout(30)
            request.sendall(self.greeting)
            if request.recv(7, socket.MSG_PEEK) == b"CONNECT":
                request.recv(4096)
                request.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            with self.context.wrap_socket(request, server_side=True) as secure:
                if secure.selected_alpn_protocol() == "h2":
                    secure.sendall(EMPTY_SETTINGS)
                    while more := secure.recv(4096):
                        data += more
                data += secure.recv(4096)
                secure.sendall(b"HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\nconnection: close\r\n\r\n")
        self.received.append(data)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Clients(ClusterCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("certificate-names")
        cls.authority = Authority(cluster.directory / "other-ca")
        cls.certificates = {names: cls.authority.issue(names) for names in (RIGHT, WRONG)}
        return cluster

    def check(self, connect, greeting=b"", certificates=None):
        """`connect` gets the port, and returns a process to end, if any."""
        for names, certificate in (certificates or self.certificates).items():
            with self.subTest(names=names), Impostor(certificate, greeting) as server:
                process = connect(server.port)
                try:
                    wait_until("a connection has ended", lambda server=server: server.received)
                finally:
                    if isinstance(process, subprocess.Popen):
                        process.kill()
                        process.wait()
                self.assertEqual(any(server.received), names == RIGHT, server.received)

    def command(self, *arguments, **variables):
        environment = {**self.cluster.client_environment(), **variables}
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        return subprocess.Popen([DSTNODE, *map(str, arguments)], env=environment, **quiet)

    def node(self, **settings):
        other = AllInOneCluster("certificate-client", **settings)
        self.addCleanup(other.close)
        return other, other.nodes[0].start().process

    def test_commands(self):
        for words in ["status"], ["bench", "--duration", "1s"]:
            self.check(
                lambda port, words=words: self.command(
                    *words, AWS_ENDPOINT_URL=f"https://localhost:{port}", AWS_CA_BUNDLE=str(self.authority.file)
                )
            )

    def list_backups(self, url, **variables):
        keys = {"BACKUP_S3_ACCESS_KEY": "key", "BACKUP_S3_SECRET_KEY": "secret"}
        return self.command(
            "backup",
            "list",
            "s3://backups",
            BACKUP_S3_ENDPOINT=url,
            BACKUP_S3_CA_FILE=str(self.authority.file),
            **keys,
            **variables,
        )

    def test_backups(self):
        self.check(lambda port: self.list_backups(f"https://localhost:{port}"))

    def test_names_behind_a_proxy(self):
        """each certificate also has the proxy's address, which satisfies the library"""
        for host, right, wrong in (
            ("store.test", "STORE.test", "store.test.other"),
            ("a.store.test", "*.store.test", "*.test"),
            ("a.store.test", "a.store.test", "*.a.store.test"),
        ):
            certificates = {
                key: self.authority.issue(f"DNS:{name},IP:127.0.0.1") for key, name in ((RIGHT, right), (WRONG, wrong))
            }
            self.check(
                lambda port, host=host: self.list_backups(f"https://{host}", HTTPS_PROXY=f"http://127.0.0.1:{port}"),
                certificates=certificates,
            )

    def test_vault(self):
        self.check(
            lambda port: self.node(
                KMS_VAULT_URL=f"https://localhost:{port}",
                KMS_VAULT_TOKEN="token",
                KMS_VAULT_RING_KEY="ring",
                KMS_VAULT_CA_FILE=self.authority.file,
            )[1]
        )

    def test_the_audit_log(self):
        def connect(port):
            cluster, process = self.node(AUDIT_LOG=f"https://localhost:{port}/", TLS_CA_FILE=self.authority.file)
            cluster.wait_ready().s3().create_bucket(Bucket="audited")
            return process

        self.check(connect)

    def test_http_2(self):
        with Impostor(self.certificates[WRONG]) as server:
            server.context.set_alpn_protocols(["h2"])
            done = self.cluster.dstnode(
                "status", "--endpoint", f"https://localhost:{server.port}", "--tls-ca-file", str(self.authority.file)
            )
            wait_until("a connection has ended", lambda: server.received)
        self.assertEqual(done.returncode, 1)
        self.assertIn("certificate does not name localhost", done.stderr)
        self.assertLess(max(map(len, server.received)), 100, "only the preface and settings")

    def test_targets(self):
        keys = {"access-key": "key", "secret-key": "a-long-secret"}
        for kind, scheme, greeting, secrets in (
            ("webhook", "https", b"", {}),
            ("s3", "https", b"", keys),
            ("redis", "rediss", b"", {"password": "secret"}),
            ("nats", "tls", b'INFO {"tls_required":true,"headers":true,"max_payload":1048576}\r\n', {}),
        ):
            options = {"redis": ["--option", "stream=events"], "nats": ["--option", "subject=events"]}.get(kind, [])
            with self.subTest(kind=kind):
                self.check(
                    lambda port, kind=kind, scheme=scheme, secrets=secrets, options=options: run(
                        self.cluster,
                        "target",
                        "add",
                        f"{kind}-{port}",
                        "--type",
                        kind,
                        "--url",
                        f"{scheme}://localhost:{port}",
                        "--target-ca-file",
                        self.authority.file,
                        *options,
                        secrets=secrets,
                        code=None,
                    ),
                    greeting,
                )

    def test_a_migration(self):
        self.check(
            lambda port: self.command(
                "migrate",
                "start",
                "--from",
                f"https://localhost:{port}",
                "--source-ca-file",
                self.authority.file,
                SOURCE_ACCESS_KEY="key",
                SOURCE_SECRET_KEY="a-long-secret",
            )
        )

    def test_an_identity_provider(self):
        issuer = TokenIssuer()
        self.addCleanup(issuer.close)

        def connect(port):
            url = f"https://localhost:{port}"
            run(
                self.cluster,
                "iam",
                "provider",
                "create",
                url,
                "--client-id",
                AUDIENCE,
                "--ca-file",
                self.authority.file,
            )
            sts = aws_client("sts", self.cluster.endpoint, ("unused", "unused"))
            with self.assertRaises(sts.exceptions.ClientError):
                sts.assume_role_with_web_identity(
                    RoleArn=f"arn:aws:iam::dstorage:oidc-provider/localhost:{port}",
                    RoleSessionName="test",
                    WebIdentityToken=issuer.token(iss=url),
                )

        self.check(connect)
