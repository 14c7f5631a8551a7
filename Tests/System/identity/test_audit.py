"""The audit log of real gateways: what is recorded, and what a failing sink does."""

import json
import os
import re
import resource
import subprocess
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path

from botocore.exceptions import ClientError

from audit_collector import Collector
from certificates import Authority
from cluster import Cluster, http_get, s3_client, wait_until
from cluster_case import ClusterCase
from exposition import Scrape
from raw_s3 import RawS3, response

MANUAL = Path(__file__).resolve().parents[3] / "docs/operate/audit-log.md"
# Escaped, it makes a record longer than the 4,096 bytes that a pipe writes atomically.
LONG = "\x01" * 900


def records_in(text):
    """The records among the complete lines of a gateway's output."""
    return [json.loads(line) for line in text.split("\n")[:-1] if line.startswith('{"type":"audit"')]


def request_id(result):
    return result["ResponseMetadata"]["RequestId"]


class Audit(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("audit", coordinators=1, storage=3, gateways=1)

    def setUp(self):
        self.name, self.s3, self.g1 = self.bucket(), self.cluster.s3(), self.cluster.node("g1")
        self.raw = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)

    def find(self, gateway=None, **fields):
        log = (gateway or self.g1).log
        return wait_until(
            f"a record with {fields}",
            lambda: [r for r in records_in(log.read_text()) if fields.items() <= r.items()],
        )

    def check(self, identifier, gateway=None, **fields):
        (record,) = self.find(gateway, requestId=identifier)
        self.assertEqual({name: record.get(name) for name in fields}, fields)
        for name in record:
            self.assertIn(f"`{name}`", MANUAL.read_text())
        return record

    def refused(self, code, call, **arguments):
        with self.assertRaises(ClientError) as caught:
            call(Bucket=self.name, **arguments)
        self.assertEqual(caught.exception.response["Error"]["Code"], code)
        return request_id(caught.exception.response)

    def output(self):
        """g1's output, with the records of all requests so far."""
        self.check(request_id(self.s3.delete_object(Bucket=self.name, Key="marker")))
        return self.g1.log.read_text()

    def gateway(self, name, streams=None, **settings):
        """A further gateway and a client that never retries. `streams`: arguments of Popen."""
        node = self.cluster.add("gateway", name, **settings)
        self.addCleanup(node.kill)
        if streams is None:
            node.start()
        else:
            with open(node.log, "ab") as log:
                node.process = subprocess.Popen(
                    node.command, env={**os.environ, **node.environment},
                    **{"stdin": subprocess.DEVNULL, "stderr": log, **streams},
                )
        self.cluster.wait_ready([node])
        keys = self.cluster.access_key, self.cluster.secret_key
        client = s3_client(f"http://{node.address}", *keys, attempts=1)
        self.addCleanup(client.close)
        return node, client

    def collector(self, certificate=None):
        collector = Collector(certificate)
        self.addCleanup(collector.close)
        return collector

    def put_long_keys(self, client, count):
        keys = [f"{number}{LONG}" for number in range(count)]
        for key in keys:
            client.put_object(Bucket=self.name, Key=key, Body=b"")
        return keys

    def wait_for(self, node, metric, condition=lambda value: value > 0):
        wait_until(metric, lambda: condition(Scrape(node).value(f"dst_audit_{metric}")))

    def test_writes(self):
        """writes are recorded with their fields, failed ones too; reads are not"""
        key = 'a"}\n{"type":"audit",\\\u2028\x1b[2Jé'
        put = self.s3.put_object(Bucket=self.name, Key=key, Body=b"12345")
        record = self.check(
            request_id(put), version=1, node="g1", accessKey=self.cluster.access_key,
            authenticated=True, clientAddress="127.0.0.1", method="PUT", operation="PutObject",
            bucket=self.name, key=key, status=200, outcome="success", error=None, bytesReceived=5,
        )
        time = datetime.strptime(record["time"], "%Y-%m-%dT%H:%M:%S.%f%z")
        self.assertLess(abs((datetime.now(timezone.utc) - time).total_seconds()), 600)
        self.assertGreater(record["durationMs"], 0)
        copy = self.s3.copy_object(
            Bucket=self.name, Key="copy", CopySource={"Bucket": self.name, "Key": key}
        )
        self.check(request_id(copy), operation="CopyObject", sourceBucket=self.name, sourceKey=key)
        upload = self.s3.create_multipart_upload(Bucket=self.name, Key="parts")
        self.check(request_id(upload), uploadId=upload["UploadId"])
        part = self.s3.upload_part(
            Bucket=self.name, Key="parts", UploadId=upload["UploadId"], PartNumber=7, Body=b"x"
        )
        self.check(request_id(part), uploadId=upload["UploadId"], partNumber=7)
        failed = self.refused("BucketNotEmpty", self.s3.delete_bucket)
        self.check(failed, status=409, outcome="failed", error="BucketNotEmpty", key=None)
        read = request_id(self.s3.head_object(Bucket=self.name, Key=key))
        missing = self.refused("NoSuchKey", self.s3.get_object, Key="missing")
        for absent in (read, missing, "\x1b", "\u2028"):
            self.assertNotIn(absent, self.output())

    def test_delete_objects(self):
        """DeleteObjects records each key's outcome, in lines that Docker and journald keep whole"""
        self.s3.put_object(Bucket=self.name, Key="kept", Body=b"x")
        objects = [{"Key": "gone"}, {"Key": "kept", "ETag": "0" * 32}]
        done = self.s3.delete_objects(Bucket=self.name, Delete={"Objects": objects, "Quiet": True})
        self.check(request_id(done), objects=[
            {"key": "gone", "outcome": "success"},
            {"key": "kept", "outcome": "failed", "error": "PreconditionFailed"},
        ])
        keys = [f"{number:0100}" for number in range(1000)]
        done = self.s3.delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": k} for k in keys]})
        self.assertLessEqual(max(map(len, self.output().encode().split(b"\n"))), 16_000)
        lines = self.find(requestId=request_id(done))
        self.assertEqual([line["line"] for line in lines], list(range(1, lines[0]["lines"] + 1)))
        self.assertEqual([entry["key"] for line in lines for entry in line["objects"]], keys)

    def test_denials(self):
        """a denied read names the key and operation that it claimed, but no misplaced secret"""
        root, secret = self.cluster.access_key, self.cluster.secret_key
        for access_key, code, shown in (
            (root, "SignatureDoesNotMatch", root),
            ("STRANGER", "InvalidAccessKeyId", "STRANGER"),
            (secret, "InvalidAccessKeyId", "<redacted>"),
        ):
            client = s3_client(self.cluster.endpoint, access_key, "wrong-secret")
            self.check(
                self.refused(code, client.get_object, Key="k"), accessKey=shown,
                authenticated=False, operation="GetObject", key="k", outcome="denied", error=code,
            )
        self.assertEqual(http_get(self.g1.address, f"/{self.name}/anonymous")[0], 403)
        self.find(key="anonymous", accessKey=None, outcome="denied")
        with self.raw.connect() as connection:
            connection.sendall(b"GET /b/k HTTP/1.1\r\nHost: h\r\nAuthorization: AWS OLD:c2lnbmVk\r\n\r\n")
            identifier = response(connection).headers["x-amz-request-id"]
        self.check(identifier, accessKey="OLD", status=400, outcome="denied")
        self.assertNotRegex(self.output(), f"{re.escape(secret)}|c2lnbmVk")

    def test_presigned(self):
        """presigned requests are recorded without their signatures"""
        for version, parameter in (("s3v4", "X-Amz-Signature"), ("s3", "Signature")):
            url = urllib.parse.urlsplit(self.cluster.s3(signature_version=version).generate_presigned_url(
                "put_object", {"Bucket": self.name, "Key": version}
            ))
            for method, outcome in (("PUT", "success"), ("GET", "denied")):
                with self.raw.connect() as connection:
                    connection.sendall(
                        f"{method} {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n"
                        "Content-Length: 0\r\n\r\n".encode()
                    )
                    identifier = response(connection).headers["x-amz-request-id"]
                self.check(
                    identifier, accessKey=self.cluster.access_key, presigned=True, outcome=outcome
                )
            (signature,) = urllib.parse.parse_qs(url.query)[parameter]
            self.assertNotIn(signature, urllib.parse.unquote(self.output()))

    def test_aborted_upload(self):
        """an upload that the client abandons is recorded as failed"""
        with self.raw.connect() as connection:
            headers = {"Expect": "100-continue"}
            connection.sendall(self.raw.head("PUT", f"/{self.name}/half", headers, 1 << 20))
            self.assertIn(b" 100 ", connection.recv(1000))
            connection.sendall(b"x" * 1000)
        (record,) = self.find(bucket=self.name, key="half")
        self.assertEqual((record["outcome"], record["clientAddress"]), ("failed", "127.0.0.1"))
        self.assertLessEqual(record["bytesReceived"], 1000)

    def test_admin(self):
        """admin changes name their route and resource, and never a secret that they create"""
        def post(path, body=None, raw=self.raw):
            done = raw.request("POST", f"/-/admin/v1{path}", body=json.dumps(body).encode() if body else b"")
            return done.headers["x-amz-request-id"], done.body

        identifier, body = post("/keys", {"label": "audited"})
        key = json.loads(body)
        self.check(identifier, operation="Admin POST /keys", resource=key["id"], bucket=None)
        identifier, body = post("/tokens", {"role": "storage", "expiresSeconds": 600, "label": "t"})
        token = json.loads(body)
        self.check(identifier, operation="Admin POST /tokens", resource=token["id"])
        identifier, _ = post("/hold", raw=RawS3(self.cluster.endpoint, key["id"], key["secret"]))
        self.check(
            identifier, operation="Admin POST /hold", accessKey=key["id"], authenticated=True,
            outcome="denied",
        )
        identifier, _ = post(f"/keys/{key['id']}/disable")
        self.check(identifier, operation="Admin POST /keys/{id}/disable", resource=key["id"], status=204)
        misplaced = self.raw.request("DELETE", f"/-/admin/v1/tokens/{token['token']}")
        self.check(misplaced.headers["x-amz-request-id"], resource="<redacted>", outcome="failed")
        for secret in (key["secret"], token["token"][-64:]):
            self.assertNotIn(secret, self.output())

    def test_reads_and_off(self):
        """AUDIT_READS adds reads, and AUDIT_LOG=off records nothing"""
        silent, client = self.gateway("off", AUDIT_LOG="off")
        client.put_object(Bucket=self.name, Key="k", Body=b"abc")
        client.close()
        node, client = self.gateway("reads", AUDIT_READS="true")
        got = client.get_object(Bucket=self.name, Key="k")
        self.check(request_id(got), node, operation="GetObject", bytesSent=3, outcome="success")
        self.assertEqual(len(records_in(node.log.read_text())), 1, "health checks are not recorded")
        self.assertEqual(silent.terminate(), 0)
        self.assertEqual(records_in(silent.log.read_text()), [])

    def test_file(self):
        """the file is rotated between lines, survives a failing disk, and is flushed at shutdown"""
        path = self.cluster.directory / "audit.jsonl"
        node, client = self.gateway(
            "file", {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL},
            AUDIT_LOG=str(path), AUDIT_ROTATE_SIZE="64KiB", AUDIT_ROTATE_KEEP="2",
        )
        unlimited = resource.prlimit(node.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (30_000, unlimited[1]))
        keys = self.put_long_keys(client, 10)
        self.wait_for(node, "sink_errors_total")
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, unlimited)
        self.wait_for(node, "records_total", lambda value: value == 10)
        self.assertEqual([record["key"] for record in records_in(path.read_text())], keys)
        keys = self.put_long_keys(client, 40)
        client.close()
        self.assertEqual(node.terminate(), 0)
        files = sorted(path.parent.glob("audit.jsonl*"), reverse=True)
        self.assertEqual([file.suffix for file in files], [".2", ".1", ".jsonl"])
        self.assertLessEqual(max(file.stat().st_size for file in files), 64 << 10)
        kept = [json.loads(line)["key"] for file in files for line in file.read_text().splitlines()]
        self.assertEqual(kept, keys[-len(kept):])

    def test_unusable_file(self):
        """a file that cannot be opened stops the gateway at start"""
        node = self.cluster.add("gateway", "bad", AUDIT_LOG=str(self.cluster.directory / "no/log"))
        self.addCleanup(node.kill)
        self.assertEqual(node.start().process.wait(60), 78)
        self.assertIn("AUDIT_LOG: cannot open", node.tail())

    def test_endpoint_key_types(self):
        """an HTTPS endpoint may have a P-521 or an Ed25519 certificate"""
        authority = Authority(self.cluster.directory / "key-types-ca")
        for key_type in ("p521", "ed25519"):
            with self.subTest(key_type):
                collector = self.collector(authority.issue(key_type=key_type))
                node, client = self.gateway(
                    key_type, AUDIT_LOG=collector.url, TLS_CA_FILE=str(authority.file)
                )
                client.put_object(Bucket=self.name, Key=key_type, Body=b"")
                self.wait_for(node, "records_total")
                self.assertEqual([record["key"] for record in collector.records()], [key_type])

    def test_endpoint_drop(self):
        """a failing HTTPS endpoint costs records beyond the buffer, counted, and no request"""
        authority = Authority(self.cluster.directory / "ca")
        collector = self.collector(authority.issue())
        collector.status = 503
        node, client = self.gateway(
            "drop", AUDIT_LOG=f"{collector.url}/in?key=hush1", AUDIT_TOKEN="hush2",
            AUDIT_BUFFER="64KiB", TLS_CA_FILE=str(authority.file),
        )
        keys = self.put_long_keys(client, 30)
        self.wait_for(node, "sink_errors_total")
        scrape = Scrape(node)
        self.assertEqual(scrape.value("dst_audit_buffer_limit_bytes"), 64 << 10)
        self.assertTrue(0 < scrape.value("dst_audit_buffer_bytes") <= 64 << 10)
        collector.status = 200
        self.wait_for(node, "buffer_bytes", lambda value: value == 0)
        received = [record["key"] for record in collector.records()]
        self.assertEqual(received[:10], keys[:10])
        self.assertLess(len(collector.batches), len(received))
        self.assertEqual(Scrape(node).value("dst_audit_records_total"), len(received))
        self.assertEqual(Scrape(node).value("dst_audit_dropped_total"), 30 - len(received))
        self.assertLess(len(received), 30)
        path, headers = collector.requests[0]
        self.assertEqual(
            (path, headers["Authorization"], headers["Content-Type"]),
            ("/in?key=hush1", "Bearer hush2", "application/x-ndjson"),
        )
        client.delete_object(Bucket=self.name, Key="last")
        client.close()
        self.assertEqual(node.terminate(), 0)
        self.assertEqual(collector.records()[-1]["key"], "last")
        self.assertIn("audit records dropped", node.log.read_text())
        self.assertNotIn("hush", node.log.read_text())

    def test_endpoint_block(self):
        """with AUDIT_OVERFLOW=block, every change has a record, however long the endpoint stalls"""
        collector = self.collector()
        collector.is_open.clear()
        node, client = self.gateway(
            "block", AUDIT_LOG=collector.url, AUDIT_BUFFER="64KiB", AUDIT_OVERFLOW="block"
        )

        def put(key):
            try:
                client.put_object(Bucket=self.name, Key=key, Body=b"")
            except ClientError as error:
                self.assertIn("audit log is full", error.response["Error"]["Message"])
                return None
            return key

        with ThreadPoolExecutor(20) as pool:
            stored = set(pool.map(put, [f"{number}{LONG}" for number in range(20)])) - {None}
        self.assertTrue(0 < len(stored) < 20, len(stored))
        self.assertLessEqual(Scrape(node).value("dst_audit_buffer_bytes"), 64 << 10)
        listed = client.list_objects_v2(Bucket=self.name)["Contents"]
        self.assertEqual({entry["Key"] for entry in listed}, stored)
        collector.is_open.set()
        self.wait_for(node, "buffer_bytes", lambda value: value == 0)
        self.assertEqual({record["key"] for record in collector.records()}, stored)
        # Its records are larger than the whole buffer.
        objects = [{"Key": f"{number:0200}"} for number in range(1000)]
        client.delete_objects(Bucket=self.name, Delete={"Objects": objects})
        self.wait_for(node, "buffer_bytes", lambda value: value == 0)
        self.assertEqual(sum(len(r.get("objects", [])) for r in collector.records()), 1000)
        self.assertEqual(Scrape(node).value("dst_audit_dropped_total"), 0)

    def test_shared_pipe(self):
        """an unread pipe for both outputs stalls nothing, and then yields only whole lines"""
        node, client = self.gateway(
            "pipe", {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT},
            LOG_FORMAT="json", LOG_LEVEL="debug",
        )
        keys = self.put_long_keys(client, 40)
        self.wait_for(node, "sink_errors_total")
        self.assertEqual(client.list_objects_v2(Bucket=self.name)["KeyCount"], 40)
        client.close()
        with ThreadPoolExecutor(1) as pool, node.process.stdout as pipe:
            output = pool.submit(pipe.read)
            try:
                self.wait_for(node, "records_total", lambda value: value == 40)
            finally:
                self.assertEqual(node.terminate(), 0)
            lines = [json.loads(line) for line in output.result().splitlines() if line[:6] != b"Failed"]
        self.assertEqual([line["key"] for line in lines if line.get("type") == "audit"], keys)
        self.assertEqual(sum(line.get("operation") == "PutObject" for line in lines), 80)

    def test_broken_output(self):
        """a standard output that is closed or never read stops neither requests nor shutdown"""
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        nodes = []
        for name, streams, reason in (
            ("unread", {"stdout": subprocess.PIPE}, "is not being read"),
            ("broken", {"stdout": writer}, "broken pipe"),
            ("closed", {"preexec_fn": lambda: os.close(1)}, "bad file descriptor"),
        ):
            node, client = self.gateway(name, streams)
            if node.process.stdout:
                self.addCleanup(node.process.stdout.close)
            self.put_long_keys(client, 20)
            client.close()
            nodes.append((node, reason))
        for node, _ in nodes:
            self.wait_for(node, "sink_errors_total")
            node.process.terminate()
        for node, reason in nodes:
            self.assertEqual(node.process.wait(60), 0)
            self.assertIn(reason, node.log.read_text())
            self.assertIn("audit records lost", node.tail())
