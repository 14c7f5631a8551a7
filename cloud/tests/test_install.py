"""install with the real curl, against stand-ins for metadata services and buckets on loopback."""

import hashlib
import json
import shutil
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from test_scripts import COMMON, ScriptCase

PACKAGE = b"a package"
KEYS = {"AccessKeyId": "ASIAEXAMPLE", "SecretAccessKey": "se/cr+et", "Token": "to/k+en=="}
BLOB = "https://account.blob.core.windows.net/packages/d.deb"
AZURE_TOKEN = (
    "/metadata/identity/oauth2/token?api-version=2018-02-01&resource=https%3A%2F%2Fstorage.azure.com%2F"
)
TOKEN = json.dumps({"access_token": "bearer.token", "token_type": "Bearer"})
IMDS = {"X-aws-ec2-metadata-token": "session=="}
# Path: the headers that it needs, and its answer.
ANSWERS = {
    "/latest/api/token": ({"X-aws-ec2-metadata-token-ttl-seconds": "60"}, "session=="),
    "/latest/dynamic/instance-identity/document": (IMDS, '{\n  "region" : "eu-west-1",\n  "x" : "y"\n}'),
    "/latest/meta-data/iam/security-credentials/": (IMDS, "node"),
    "/latest/meta-data/iam/security-credentials/node": (IMDS, json.dumps(KEYS, indent=2)),
    "/computeMetadata/v1/instance/service-accounts/default/token": ({"Metadata-Flavor": "Google"}, TOKEN),
    f"{AZURE_TOKEN}&client_id=known": ({"Metadata": "true"}, TOKEN),
    "/bucket/gcs/d.deb": ({"Authorization": "Bearer bearer.token"}, PACKAGE.decode()),
    "/packages/d.deb": (
        {"Authorization": "Bearer bearer.token", "x-ms-version": "2021-08-06"}, PACKAGE.decode()
    ),
    "/public/d.deb": ({"Authorization": None}, PACKAGE.decode()),
}


class Services(BaseHTTPRequestHandler):
    def do_GET(self):
        headers, text = ANSWERS.get(self.path, ({}, None))
        if self.path == "/my.bucket/packages/a_~1/d.deb" and self.is_signed():
            text = PACKAGE.decode()
        allowed = text is not None and all(self.headers[name] == value for name, value in headers.items())
        self.send_response(200 if allowed else 403)
        self.end_headers()
        self.wfile.write(text.encode() if allowed else b"")

    do_PUT = do_GET

    def is_signed(self):
        """As botocore would have signed it."""
        names = ("host", "x-amz-content-sha256", "x-amz-date", "x-amz-security-token")
        headers = {name: self.headers[name] for name in names}
        request = AWSRequest("GET", f"http://{headers['host']}{self.path}", headers)
        request.context["timestamp"] = headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(*KEYS.values()), "s3", "eu-west-1")
        signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        return (
            headers["x-amz-security-token"] == KEYS["Token"]
            and headers["x-amz-content-sha256"] == hashlib.sha256().hexdigest()
            and f"Credential={KEYS['AccessKeyId']}/" in self.headers["Authorization"]
            and self.headers["Authorization"].endswith(f"Signature={signature}")
        )

    def log_message(self, *_):
        pass


class PrivatePackageTests(ScriptCase):
    def setUp(self):
        super().setUp()
        server = HTTPServer(("127.0.0.1", 0), Services)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.host = f"127.0.0.1:{server.server_port}"
        for name in ("apt-get", "mkfs.xfs", "systemctl"):
            self.stand_in(name)
        # A failed attempt ends the script, which would otherwise try for a day.
        self.stand_in("sleep", "exit 3")
        # Every https URL leads to the stand-ins too.
        self.stand_in("curl", f"""
            for argument; do
                shift
                case $argument in
                https://*) argument=http://{self.host}/${{argument#https://*/}} ;;
                =https) argument='=http' ;;
                esac
                set -- "$@" "$argument"
            done
            exec {shutil.which("curl")} "$@" """)

    def install(self, url, *settings, code=0):
        (self.directory / "dstnode.env.new").write_text("".join(f"{line}\n" for line in settings))
        endpoints = ("AWS_IMDS", "AWS_S3", "GCP_STORAGE", "AZURE_IMDS")
        done = self.run_script(
            COMMON / "install", url, hashlib.sha256(PACKAGE).hexdigest(),
            DST_CONFIGURATION=str(self.directory), DST_SYSTEMD_CONFIGURATION=str(self.directory / "systemd"),
            GCE_METADATA_HOST=self.host, **{f"DST_{name}_ENDPOINT": f"http://{self.host}" for name in endpoints},
        )
        self.assertEqual(done.returncode, code, done.stderr)
        for secret in (KEYS["SecretAccessKey"], KEYS["Token"], "session==", "bearer.token"):
            self.assertNotIn(secret, self.calls.read_text() + done.stdout + done.stderr)
        return [call for call in self.called() if call.startswith("curl")]

    def test_s3_with_the_instance_role(self):
        self.install("s3://my.bucket/packages/a_~1/d.deb")

    def test_cloud_storage_with_the_service_account(self):
        self.install("gs://bucket/gcs/d.deb")

    def test_a_blob_with_the_managed_identity(self):
        self.install(BLOB, "DISCOVERY_METHOD=azure", "DISCOVERY_AZURE_CLIENT_ID=known")

    def test_a_public_blob_without_it(self):
        self.install(BLOB.replace("packages", "public"), "DISCOVERY_METHOD=azure")

    def test_no_token_is_requested_for_other_urls(self):
        for cloud, url in (
            ("aws", BLOB.replace("packages", "public")),
            ("azure", "https://account.blob.core.windows.net.example/public/d.deb"),
        ):
            with self.subTest(url):
                self.calls.write_text("")
                self.assertEqual(len(self.install(url, f"DISCOVERY_METHOD={cloud}")), 1)

    def test_a_refused_download_starts_no_node(self):
        self.install("s3://my.bucket/other.deb", code=3)
        self.assertFalse((self.directory / "dstnode.env").exists())

    def test_the_log_uploader_starts_although_the_download_fails(self):
        (self.directory / "log-url").write_text("https://logs.example:9428/insert/journald")
        self.stand_in("systemctl", '[ "$1" != cat ]')
        self.install("s3://my.bucket/other.deb", code=3)
        calls = self.called()
        before = calls[: calls.index("systemctl restart --no-block systemd-journal-upload.service")]
        self.assertTrue(any(call.endswith("install systemd-journal-remote") for call in before), before)
        written = (self.directory / "systemd/journal-upload.conf.d/dstnode.conf").read_text()
        self.assertIn("[Upload]\nURL=https://logs.example:9428/insert/journald\n", written)

    def test_the_node_does_not_wait_for_the_log_uploader(self):
        (self.directory / "log-url").write_text("https://logs.example")
        self.stand_in("systemctl", '[ "$1" != cat ]')
        self.stand_in("apt-get", 'case $* in *journal-remote) [ -e "$D/dstnode.env" ] ;; esac')
        self.install("gs://bucket/gcs/d.deb")
        calls = self.called()
        self.assertIn("systemctl restart --no-block dstnode.service", calls)
        self.assertEqual(calls[-1], "systemctl restart --no-block systemd-journal-upload.service")
