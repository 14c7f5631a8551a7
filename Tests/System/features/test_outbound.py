"""Requests to other systems: through an HTTP proxy, and with a private CA."""

import base64
import select
import socket
import socketserver
import subprocess
import threading
from contextlib import suppress

import targets
from all_in_one import AllInOneCluster
from certificates import Authority
from cluster import DSTNODE, wait_until
from event_receivers import Webhook
from iam_case import aws_client, create_role, trust
from migration_case import MigrationCase
from replication_case import configure, rule, versioned
from source_stores import MinIO
from token_issuer import AUDIENCE, TokenIssuer
from vault_server import VaultServer, needs_vault

HOST = "behind-proxy.test"


class Tunnel(socketserver.StreamRequestHandler):
    """Takes only CONNECT to HOST, which it alone resolves, to loopback."""

    def handle(self):
        method, target, _ = self.rfile.readline().decode().split()
        lines = list(iter(lambda: self.rfile.readline().strip(), b""))
        host, port = target.split(":")
        if not any(line.endswith(b"Basic " + base64.b64encode(b"user:p@ss")) for line in lines):
            self.wfile.write(b"HTTP/1.1 407 No\r\nContent-Length: 0\r\n\r\n")
        elif (method, host) != ("CONNECT", HOST):
            self.wfile.write(b"HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n")
        else:
            with suppress(OSError), socket.create_connection(("127.0.0.1", int(port))) as far:
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                peers = {far: self.connection, self.connection: far}
                while (ready := select.select(list(peers), [], [], 120)[0]) and (
                    data := ready[0].recv(1 << 16)
                ):
                    peers[ready[0]].sendall(data)


def proxied(url):
    return url.replace("127.0.0.1", HOST)


class Outbound(MigrationCase):
    @classmethod
    def make_cluster(cls):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.proxy = f"http://user:p%40ss@127.0.0.1:{server.server_address[1]}"
        return AllInOneCluster("outbound", HTTP_PROXY=cls.proxy, https_proxy=cls.proxy)

    def back_up(self, store, url, **variables):
        settings = {"ENDPOINT": url, "ACCESS_KEY": store.access_key, "SECRET_KEY": store.secret_key}
        environment = self.cluster.client_environment() | {
            f"BACKUP_S3_{name}": value for name, value in settings.items()
        }
        done = subprocess.run(
            [DSTNODE, "backup", "create", "--to", "s3://backups/main"],
            env=environment | variables,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        return done.returncode, done.stderr

    def test_backup(self):
        self.source_bucket("backups")
        url = proxied(self.source.url)
        self.assertEqual(self.back_up(self.source, url, HTTP_PROXY=self.proxy)[0], 0)
        # Loopback never goes through a proxy.
        self.assertEqual(self.back_up(self.source, self.source.url, HTTP_PROXY="http://127.0.0.1:1")[0], 0)

    def test_backup_with_a_private_ca(self):
        store = MinIO(https=True).start()
        self.addCleanup(store.close)
        store.client().create_bucket(Bucket="backups")
        self.assertIn("BACKUP_S3_CA_FILE", self.back_up(store, store.url, BACKUP_S3_CA_FILE=__file__)[1])
        self.assertEqual(self.back_up(store, store.url, BACKUP_S3_CA_FILE=str(store.ca_file))[0], 0)

    def test_migration_and_replication(self):
        bucket = self.source_bucket(versioned=True)
        self.old.put_object(Bucket=bucket, Key="k", Body=bytes(1 << 20))
        self.start("--bucket", bucket, url=proxied(self.source.url))
        self.migrate("finish")
        secrets = {"access-key": self.source.access_key, "secret-key": self.source.secret_key}
        targets.add_target(self.cluster, "far", "s3", proxied(self.source.url), secrets=secrets)
        configure(self.new, bucket, rule("far", versioned(self.old, "copy")))
        targets.wait_drained(self.cluster, "replication", bucket)
        self.assertEqual(self.old.head_object(Bucket="copy", Key="k")["ContentLength"], 1 << 20)
        error = self.start("--dry-run", url="http://elsewhere.test", code=1).stderr
        self.assertIn("CONNECT was refused, through the proxy 127.0.0.1:", error)

    def test_webhook(self):
        with Webhook() as hook:
            name = self.bucket()
            targets.subscribe(
                self.new, name, targets.add_target(self.cluster, "hook", hook.type, proxied(hook.url))["arn"]
            )
            self.new.put_object(Bucket=name, Key="k")
            self.assertEqual(
                wait_until("the event", hook.events)[0]["Records"][0]["s3"]["object"]["key"], "k"
            )

    def test_identity_provider(self):
        authority = Authority(self.cluster.directory / "authority")
        issuer = TokenIssuer(authority.issue(f"DNS:{HOST}"))
        self.addCleanup(issuer.close)
        issuer.url = proxied(issuer.url)
        targets.run(
            self.cluster,
            "iam",
            "provider",
            "create",
            issuer.url,
            "--client-id",
            AUDIENCE,
            "--ca-file",
            authority.file,
        )
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        role = create_role(
            iam, trust(iam.list_open_id_connect_providers()["OpenIDConnectProviderList"][0]["Arn"])
        )
        sts = aws_client("sts", self.cluster.endpoint, ("unused", "unused"))
        session = sts.assume_role_with_web_identity(
            RoleArn=role["Arn"], RoleSessionName="test", WebIdentityToken=issuer.token()
        )
        self.assertEqual(session["SubjectFromWebIdentityToken"], "alice")

    @needs_vault
    def test_vault(self):
        vault = VaultServer()
        self.addCleanup(vault.close)
        vault.create_key("data")
        settings = vault.settings("data") | {"KMS_VAULT_URL": proxied(vault.url), "HTTP_PROXY": self.proxy}
        cluster = AllInOneCluster("outbound-vault", **settings)
        self.addCleanup(cluster.close)
        s3 = cluster.start().s3()
        s3.create_bucket(Bucket="secret")
        s3.put_object(
            Bucket="secret", Key="k", Body=b"data", ServerSideEncryption="aws:kms", SSEKMSKeyId="data"
        )
        self.assertEqual(s3.get_object(Bucket="secret", Key="k")["Body"].read(), b"data")
