"""What the erasure-coding tests share: five storage nodes for each test, and objects that are checked."""

import json
import os
import shutil
import unittest

from cluster import Cluster, wait_until
from content import KIB, MIB, content
from disk_case import segments
from fragments import WAIT_SECONDS, inspect, wait_for_coded_writes, wait_for_none

BUCKET = "data"
BLOCK, CHUNK = 64 * KIB, 8 * MIB
STRIPE = 3 * BLOCK
CUSTOMER_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
SETTINGS = {"ERASURE_CODING": "3+2", "GARBAGE_GRACE": "1s", "METADATA_RANGES": 1, "SSE_C_ALLOW_HTTP": "true"}


def ranges(size):
    """Pairs of start and end: within a block, and across the edges of blocks, stripes and chunks."""
    pairs = [(edge - 7, edge + 9) for edge in (BLOCK, STRIPE, 5 * MIB, CHUNK)]
    pairs += [(2 * BLOCK + 1, 2 * BLOCK + 2), (size // 2, size // 2 + 2 * STRIPE), (size - 1, size)]
    return [(start, min(end, size)) for start, end in pairs if 0 <= start < size]


def written_bytes(path):
    """Without holes, and without space that is only reserved."""
    with open(path, "rb") as file:
        # Reserved space counts as data while read-ahead has it in the page cache.
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        total = end = 0
        while True:
            try:
                start = file.seek(end, os.SEEK_DATA)
            except OSError:
                return total
            end = file.seek(start, os.SEEK_HOLE)
            total += end - start


class ErasureCase(unittest.TestCase):
    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.cluster, self.objects = None, {}
        try:
            return super().run(result)
        finally:
            if self.cluster:
                self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def start(self, **settings):
        settings = {**SETTINGS, **settings}
        cluster = self.cluster = Cluster("erasure", coordinators=1, gateways=1, **settings)
        for node in (*cluster.of("coordinator"), *cluster.of("storage")):
            del node.environment["ENCRYPTION_KEY"]
        cluster.start(WAIT_SECONDS)
        self.wait_healthy()
        # A retry would hide a read that fails.
        self.reader, self.s3 = cluster.s3(attempts=1), cluster.s3()
        self.s3.create_bucket(Bucket=BUCKET)
        if settings["ERASURE_CODING"] != "off":
            wait_for_coded_writes(cluster, BUCKET)
            self.wait_collected()

    def command(self, *arguments, code=0):
        done = self.cluster.dstnode(*map(str, arguments), seconds=WAIT_SECONDS)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def report(self, *arguments, code=0):
        return json.loads(self.command(*arguments, "--json", code=code).stdout)

    def wait_healthy(self):
        def is_settled():
            report = self.cluster.status()
            assert report["health"]["isHealthy"], report["health"]["problems"]
            partitions = report["partitions"]
            assert not partitions["moving"] and not partitions["missingCopies"], partitions
            return True

        wait_until("a healthy cluster", is_settled, WAIT_SECONDS, 0.3)

    def wait_collected(self):
        def disagreements(audit):
            return audit.wrong()

        wait_for_none(self.cluster, disagreements)

    def put(self, key, size, **encryption):
        body = content(key, size)
        etag = self.s3.put_object(Bucket=BUCKET, Key=key, Body=body, **encryption)["ETag"]
        self.objects[key] = (body, etag, encryption)

    def put_parts(self, key, sizes, **encryption):
        upload = {"Bucket": BUCKET, "Key": key, **encryption}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        bodies = [content(f"{key}#{number}", size) for number, size in enumerate(sizes)]
        parts = [
            {"PartNumber": number, "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=body)["ETag"]}
            for number, body in enumerate(bodies, 1)
        ]
        etag = self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})["ETag"]
        self.objects[key] = (b"".join(bodies), etag, encryption)

    def put_assortment(self):
        """Returns the fragments of its coded chunks."""
        for size in (0, 100, 100 * KIB, 2 * BLOCK, STRIPE + 1, 300 * KIB, MIB - 1, MIB, 6 * STRIPE - 1, 6 * STRIPE,
                     6 * STRIPE + 1, 6 * STRIPE + BLOCK + 1, CHUNK + 5):
            self.put(f"size-{size}", size)
        self.put("customer-key", MIB + 17, **CUSTOMER_KEY)
        self.put_parts("parts", (5 * MIB + 3, CHUNK + MIB + 1, 20_000))
        return self.fragments()

    def fragments(self):
        self.wait_collected()
        return inspect(self.cluster).fragments()

    def read_all(self):
        for key, (body, etag, encryption) in self.objects.items():
            where = {"Bucket": BUCKET, "Key": key, **encryption}
            whole = self.reader.get_object(**where)
            self.assertTrue(whole["Body"].read() == body, key)
            self.assertEqual(whole["ETag"], etag)
            for start, end in ranges(len(body)):
                part = self.reader.get_object(**where, Range=f"bytes={start}-{end - 1}")
                self.assertTrue(part["Body"].read() == body[start:end], f"{key} from {start} to {end}")

    def disk_bytes(self):
        return sum(written_bytes(path) for node in self.cluster.of("storage") for path in segments(node))

    def destroy(self, *names):
        """Kills the nodes and deletes their disks. Returns them."""
        nodes = [self.cluster.node(name) for name in names]
        for node in nodes:
            node.kill()
            self.cluster.nodes.remove(node)
        for node in nodes:
            shutil.rmtree(node.data)
        return nodes

    def replace(self, nodes):
        """Starts empty nodes with the same names, again if they are refused, as a supervisor would."""
        self.cluster.nodes += nodes

        def are_ready():
            for node in nodes:
                if not node.is_running:
                    node.start()
            return all(node.is_ready() for node in nodes)

        wait_until("the replacements join", are_ready, WAIT_SECONDS, 0.5)
