"""What the tests of cloud/up share: packages, a stand-in gateway, and running the commands."""

import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

CLOUD = Path(__file__).resolve().parent.parent
ADDRESS = "192.0.2.7"
DEPENDS = "ca-certificates, systemd (>= 247), libc6 (>= 2.35), libisal2 (>= 2.15.0), libssl3 (>= 3.0.0)"
COUNTS = {"coordinator": 3, "storage": 3, "gateway": 2}


def package_bytes(version="0.2.0", architecture="amd64", name="dstnode", depends=DEPENDS):
    control = f"Package: {name}\nVersion: {version}\nArchitecture: {architecture}\n".encode()
    control += f"Depends: {depends}\n".encode()
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:xz", preset=0) as tar:
        member = tarfile.TarInfo("./control")
        member.size = len(control)
        tar.addfile(member, io.BytesIO(control))
    members = {"debian-binary": b"2.0\n", "control.tar.xz": archive.getvalue(), "data.tar": b"data"}
    return b"!<arch>\n" + b"".join(
        f"{name:<16}{0:<12}{0:<6}{0:<6}{644:<8}{len(data):<10}`\n".encode()
        + data + b"\n" * (len(data) % 2)
        for name, data in members.items()
    )


def status_report(**counts):
    nodes = [
        {
            "id": f"{role}{index}", "label": f"{role}{index}", "role": role, "state": "up",
            "membership": "member", "partitions": 9 if role == "storage" else 0, "problems": [],
        }
        for role, count in (COUNTS | counts).items()
        for index in range(count)
    ]
    voters = [node["id"] for node in nodes if node["role"] == "coordinator"]
    return {
        "name": "", "nodes": nodes, "problems": [], "partitions": {"underReplicated": 0},
        "ranges": [{"name": "system", "leader": voters[0], "voters": voters}],
    }


class GatewayHandler(BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, reply = self.result(body)
        self.send_response(status)
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_PUT = do_DELETE = respond

    def result(self, body):
        server = self.server
        if self.path == "/address":
            return 200, f"{server.client_address}\n".encode()
        if not self.is_signed(body):
            return 403, b"<Error><Code>SignatureDoesNotMatch</Code></Error>"
        if self.path == "/-/admin/v1/status":
            nodes = [node | {"version": server.version(node["role"])} for node in server.report["nodes"]]
            return 200, json.dumps(server.report | {"nodes": nodes}).encode()
        server.requests.append(self.command)
        if self.command == "PUT":
            server.objects[self.path] = body
        elif self.command == "DELETE":
            del server.objects[self.path]
        return 200, server.objects[self.path][server.bytes_lost:] if self.command == "GET" else b""

    def is_signed(self, body):
        """botocore must arrive at the same signature."""
        headers = {"content-type": self.headers["content-type"]}
        request = AWSRequest(self.command, self.server.url + self.path, headers, body)
        request.context["timestamp"] = self.headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials("root", self.server.secret_key()), "s3", "us-east-1")
        signer._modify_request_before_signing(request)
        text = signer.string_to_sign(request, signer.canonical_request(request))
        return self.headers["authorization"].endswith(f"={signer.signature(text, request)}")

    def log_message(self, *arguments):
        """The requests are in `server.requests`."""


class StandInGateway(ThreadingHTTPServer):
    """Also tells a client its public address, under /address."""

    def __init__(self, secret_key):
        super().__init__(("127.0.0.1", 0), GatewayHandler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.secret_key = secret_key
        self.client_address = ADDRESS
        self.report = status_report()
        self.version = lambda role: "0.2.0"
        self.requests, self.objects, self.bytes_lost = [], {}, 0
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()


class UpCase(unittest.TestCase):
    """A subclass sets `cloud` and provides `secret`. No setting of the caller reaches a command."""

    maxDiff = None
    scripts = CLOUD

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.home = Path(directory.name).resolve()
        self.state = self.home / f".local/state/dstorage/{self.cloud}-dst"
        self.bin = self.home / "bin"
        self.bin.mkdir()
        self.gateway = StandInGateway(lambda: self.secret("root-secret-key"))
        self.addCleanup(self.gateway.stop)
        self.environment = {
            "PATH": f"{self.bin}:{os.environ['PATH']}",
            "HOME": str(self.home),
            "DST_ADDRESS_URL": f"{self.gateway.url}/address",
            "AWS_EC2_METADATA_DISABLED": "true",
            "CHECKPOINT_DISABLE": "1",
        }
        self.printed = ""

    def package(self, version="0.2.0", **fields):
        path = self.home / f"dstnode_{version}.deb"
        path.write_bytes(package_bytes(version, **fields))
        return f"--package={path}"

    def run_command(self, script, *arguments, code=0, answer=""):
        """Checks the exit code, and returns standard output followed by standard error."""
        done = subprocess.run(
            [sys.executable, self.scripts / script, *arguments], env=self.environment,
            input=answer, capture_output=True, text=True, timeout=1800, check=False,
        )
        output = done.stdout + done.stderr
        self.printed += output
        self.assertEqual(done.returncode, code, output)
        self.assertNotIn("Traceback", output)
        return output

    def up(self, *arguments, **expected):
        return self.run_command("up", self.cloud, *arguments, **expected)

    def down(self, *arguments, **expected):
        return self.run_command("down", *arguments, **expected)

    def record(self):
        return json.loads((self.state / "deployment.json").read_text())

    def check_secrets_are_confined(self, command_lines):
        """Only the owner's client.env and secrets/ hold a secret."""
        names = ("cluster-secret", "encryption-key", "root-secret-key")
        values = [self.secret(name) for name in names]
        self.assertEqual([len(value) for value in set(values) if len(value) == 64], [64, 64])
        holders = set()
        for path in self.home.rglob("*"):
            if path.is_file() and ".terraform" not in path.parts and path.name != "account.json":
                content = path.read_bytes()
                holders |= {path for value in values if value.encode() in content}
        copies = {self.state / "secrets" / name for name in names}
        self.assertEqual(holders, copies | {self.state / "client.env"})
        self.assertEqual({path.stat().st_mode & 0o777 for path in holders}, {0o600})
        self.assertEqual(self.state.stat().st_mode & 0o777, 0o700)
        for value in values:
            self.assertNotIn(value, self.printed + command_lines)
