"""The CLI against endpoints that are down, slow or hostile, and `version` and `node list`."""

import json
import secrets
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster import DSTNODE, Cluster, free_ports, plain_environment
from cluster_case import ClusterCase

# After this long without a response from /health, the CLI reports an endpoint as unreachable.
UNREACHABLE_SECONDS = 4
COMMANDS = [
    "status",
    "node list",
    "node undrain s1",
    "node remove s1",
    "drain s1",
    "key create",
    "key list",
    "key delete k",
    "key reseal",
    "token create --role storage",
    "token list",
    "prove",
    "bench",
]


def dstnode(command, endpoint="", **variables):
    environment = {
        **plain_environment(),
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_ACCESS_KEY_ID": "root",
        "AWS_SECRET_ACCESS_KEY": "secret-of-the-test",
        **variables,
    }
    return subprocess.run(
        [DSTNODE, *command.split()],
        env=environment,
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
    )


class Endpoints(unittest.TestCase):
    def assert_reports(self, reason, command, endpoint="", code=1, **variables):
        done = dstnode(command, endpoint, **variables)
        output = done.stdout + done.stderr
        self.assertEqual(done.returncode, code, output)
        self.assertIn(reason, output.lower())
        self.assertNotRegex(output, r"NIO|HTTPClient|errno|\wError")

    def silent_address(self):
        """The kernel accepts connections to it, and nothing reads them."""
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def serve(self, body, delay=0):
        """A server that answers /health at once, and all else after `delay` seconds."""
        self.paths = paths = []

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                paths.append(self.path)
                time.sleep(0 if self.path == "/health" else delay)
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_GET

            def log_message(self, *arguments):
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_closed_port(self):
        """every command reports a closed port"""
        address = f"127.0.0.1:{free_ports(1)[0]}"
        for command in [*COMMANDS, f"health --endpoint {address}"]:
            with self.subTest(command):
                self.assert_reports("connection refused", command, f"http://{address}")

    def test_unknown_name(self):
        """a name that does not resolve is reported"""
        # The label is too long for DNS, so the lookup fails without a query.
        self.assert_reports("does not resolve", "status", f"http://{'a' * 70}.invalid:9000")

    def test_silent_listener(self):
        """a listener that never responds is reported"""
        address = self.silent_address()
        self.assert_reports(f"no response within {UNREACHABLE_SECONDS} s", "status", f"http://{address}")
        self.assert_reports("may still take effect", "prove", f"http://{address}")
        self.assert_reports("timed out", "key list", f"https://{address}")
        self.assert_reports("timed out", f"health --endpoint {address}")
        self.assert_reports(
            "cannot reach a coordinator",
            "token list",
            NODE_TYPE="coordinator",
            CLUSTER_SECRET=secrets.token_hex(32),
            LISTEN_ADDRESS=address,
            BOOTSTRAP_EXPECT="1",
        )

    def test_silent_secret_manager(self):
        """secret fetch reports a metadata service that never responds"""
        address = self.silent_address()
        with tempfile.TemporaryDirectory() as directory:
            self.assert_reports(
                "did not respond",
                f"secret fetch gcp:projects/p/secrets/s/versions/1 --output {directory}/s --timeout 1s",
                code=75,
                GCE_METADATA_HOST=address,
                DST_GCP_SECRETS_ENDPOINT=f"http://{address}",
            )

    def test_slow_operation(self):
        """a slow operation of a live server is not mistaken for an unreachable endpoint"""
        done = dstnode("key list --json", self.serve(b'{"keys": []}', delay=UNREACHABLE_SECONDS + 2))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(json.loads(done.stdout), {"keys": []})

    def test_another_server(self):
        """a server that is not a gateway, and a missing key file, are reported in plain words"""
        endpoint = self.serve(b"<html>")
        self.assert_reports("not from the admin api", "status", endpoint)
        self.assert_reports("no such file", "status --secret-key-file /nonexistent", endpoint)

    def test_names_stay_in_their_path_segment(self):
        """a node name cannot select another operation"""
        done = dstnode("node undrain s1/remove?force#", self.serve(b""))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("/-/admin/v1/nodes/s1%2Fremove%3Fforce%23/undrain", self.paths)

    def test_labels_stay_text(self):
        """control characters from the server do not reach the terminal, and JSON keeps them"""
        label = "a\x1b[2J\n\x9b\u202eb"
        key = {"id": "K", "label": label, "isEnabled": True, "createdMilliseconds": 0}
        key |= {"isExpired": False, "user": "dstorage", "isUserDisabled": False, "hasPolicy": False}
        endpoint = self.serve(json.dumps({"keys": [key]}).encode())
        table = dstnode("key list", endpoint).stdout
        self.assertTrue(table.endswith("a\\u001b[2J\\n\\u009b\\u202eb\n"), table)
        text = dstnode("key list --json", endpoint).stdout
        self.assertTrue(text.isascii(), text)
        self.assertEqual(json.loads(text), {"keys": [key]})


class NodeList(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("node-list", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def test_nodes_and_versions(self):
        """node list shows every node with the version that `dstnode version` prints"""
        version = json.loads(dstnode("version --json").stdout)
        self.assertEqual(dstnode("--version").stdout, version["version"] + "\n")
        self.assertEqual(
            dstnode("version").stdout, "dstnode {version} (commit {commit})\n".format(**version)
        )
        nodes = json.loads(self.cluster.dstnode("node", "list", "--json").stdout)["nodes"]
        self.assertEqual(
            [(node["label"], node["address"], node["version"]) for node in nodes],
            [(n, self.cluster.node(n).address, version["version"]) for n in ("c1", "g1", "s1")],
        )
        listed = self.cluster.dstnode("node", "list")
        self.assertEqual(listed.returncode, 0, listed.stderr)
        rows = [line.split() for line in listed.stdout.splitlines()[1:]]
        self.assertEqual(
            [(row[0], row[-2], row[-1]) for row in rows],
            [(node["label"], node["id"], node["version"]) for node in nodes],
        )
