"""What the tests of disk damage and of the scrub share: three storage nodes that each hold all."""

import json
import random
import re
from typing import ClassVar

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from sqlite_files import wait_for_checksums

SIZE = 100_000


def body(key):
    return random.Random(key).randbytes(SIZE)


def metric(node, name):
    found = re.search(rf"^{name}\S* (\S+)$", http_get(node.address, "/metrics")[1], re.MULTILINE)
    return float(found.group(1)) if found else None


def segments(node):
    return sorted((node.data / "chunks" / "segments").glob("segment-*"))


def chunk_offsets(node):
    """Where the extents of the node's first segment begin, by chunk id."""
    data = segments(node)[0].read_bytes()
    pages = range(0, len(data), 4096)
    return {data[at + 16 : at + 32]: at for at in pages if data[at + 4 : at + 8] == b"DSTC"}


def corrupt(node, chunk):
    """Flips a bit in the middle of a chunk."""
    segment = segments(node)[0]
    offset = chunk_offsets(node)[chunk] + SIZE // 2
    with open(segment, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))


class DiskCase(ClusterCase):
    settings: ClassVar = {}

    @classmethod
    def make_cluster(cls):
        return Cluster("disk", coordinators=1, storage=3, gateways=1, **cls.settings)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.keys = []
        cls.storage = cls.cluster.of("storage")

    def setUp(self):
        self.wait_healthy()
        if not self.keys:
            self.cluster.s3().create_bucket(Bucket="data")
            self.put(20)
        wait_for_checksums(self.cluster)

    def put(self, count):
        client = self.cluster.s3()
        for _ in range(count):
            key = f"key-{len(self.keys)}"
            client.put_object(Bucket="data", Key=key, Body=body(key))
            self.keys.append(key)

    def wait_healthy(self):
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0, 120, 0.3)

    def wait_problem(self, text):
        wait_until(f"'{text}' in the status", lambda: text in json.dumps(self.cluster.status()))

    def restart(self, node):
        node.terminate()
        self.cluster.wait_ready([node.start()])

    def scrub(self, *words):
        answer = self.cluster.dstnode("scrub", *words, "--json")
        self.assertEqual(answer.returncode, 0, answer.stderr)
        return {node["label"]: node for node in json.loads(answer.stdout)["nodes"]}

    def wait_scrubbed(self):
        """The round that each node has completed."""

        def finished():
            nodes = self.scrub("status")
            return all(node["state"] == "idle" for node in nodes.values()) and nodes

        nodes = wait_until("the end of the scrub", finished, 120, 0.3)
        return {label: node.get("last") for label, node in nodes.items()}
