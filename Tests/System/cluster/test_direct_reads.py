"""DIRECT_READS: ciphertext travels without TLS, and nothing on that path can spoil a read or a copy."""

import socket

from cluster import Cluster, wait_until
from cluster_case import OwnClusterCase
from content import MIB, content
from direct_relay import DirectRelay
from exposition import Scrape
from fragments import inspect, wait_for_coded_writes
from test_fsck import overwrite

BUCKET = "data"
BAD_COPY = "a copy of a chunk is missing or corrupt"


class DirectCase(OwnClusterCase):
    def start(self, **settings):
        self.cluster = Cluster("direct", coordinators=1, storage=3, gateways=1, METADATA_RANGES=1, **settings)
        self.gateway, self.relays = self.cluster.node("g1"), []
        for node in self.cluster.of("storage"):
            self.relays.append(DirectRelay(node.address))
            self.addCleanup(self.relays[-1].close)
            node.environment["ADVERTISE_ADDRESS"] = self.relays[-1].address
        self.cluster.start()
        self.s3 = self.cluster.s3(attempts=1)
        self.cluster.s3().create_bucket(Bucket=BUCKET)
        if "ERASURE_CODING" in settings:
            wait_for_coded_writes(self.cluster, BUCKET)
        self.bodies = {f"key-{number}": content(f"key-{number}", 3 * MIB + number) for number in range(4)}
        for key, body in self.bodies.items():
            self.cluster.s3().put_object(Bucket=BUCKET, Key=key, Body=body)

    def counted(self, name):
        return Scrape(self.gateway).value(f"dst_gateway_{name}_total")

    def read_all(self):
        """Returns the share of the bytes that came directly."""
        before = self.counted("direct_read_bytes")
        for key, body in self.bodies.items():
            self.assertTrue(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == body, key)
        return (self.counted("direct_read_bytes") - before) / sum(map(len, self.bodies.values()))

    def set_mode(self, mode):
        for relay in self.relays:
            relay.mode = mode

    def disturb(self):
        wait_until("reads are direct", lambda: self.read_all() > 0.9)
        self.assertEqual(self.counted("repeated_reads"), 0)
        seen = b"".join(relay.seen for relay in self.relays)
        self.assertFalse(any(body[1000:1032] in seen for body in self.bodies.values()))

        self.set_mode("flip")
        self.read_all()
        self.assertGreater(self.counted("repeated_reads"), 0)
        self.set_mode("drop")
        self.read_all()
        self.gateway.wait_for_log("no direct connection")
        self.assertEqual(self.read_all(), 0)
        self.assertNotIn(BAD_COPY, self.gateway.tail(10_000))


class Copies(DirectCase):
    def test_wrong_and_missing_bytes(self):
        """reads succeed while the direct connections corrupt or lose bytes, and no copy is reported"""
        self.start(DIRECT_READS="true")
        self.disturb()
        node, relay = next(pair for pair in zip(self.cluster.of("storage"), self.relays) if pair[1].prefaces)
        host, port = node.address.split(":")
        with socket.create_connection((host, int(port)), timeout=30) as again:
            again.sendall(relay.prefaces[0])
            self.assertEqual(again.recv(100), b"", "a token is valid once")

    def test_off_by_default(self):
        """without the setting on both sides, everything travels over TLS"""
        self.start()
        self.assertEqual([self.read_all(), self.read_all()], [0, 0])
        self.gateway.terminate()
        self.gateway.environment["DIRECT_READS"] = "true"
        self.cluster.start()
        self.read_all()
        self.gateway.wait_for_log("DIRECT_READS is off on this node")
        self.assertEqual(self.read_all(), 0)
        self.assertEqual([relay.prefaces for relay in self.relays], [[], [], []])


class Fragments(DirectCase):
    def test_wrong_and_missing_bytes(self):
        """the same with erasure coding"""
        self.start(DIRECT_READS="true", ERASURE_CODING="2+1")
        self.disturb()

    def test_corrupt_fragment(self):
        """a fragment that is corrupt on its disk is still found by a read, and rebuilt"""
        self.start(DIRECT_READS="true", ERASURE_CODING="2+1")
        wait_until("reads are direct", lambda: self.read_all() > 0.9)

        def complete():
            audit = inspect(self.cluster)
            return all(None not in slots for slots in audit.fragments().values()) and audit

        audit = wait_until("the indexes have all fragments", complete)
        (chunk,), before = audit.objects()["key-0"], audit.fragments()
        name = audit.slots(chunk)[0]
        overwrite(self.cluster.node(name), audit.held[name][chunk])
        self.read_all()
        wait_until("the fragment is rebuilt", lambda: inspect(self.cluster).fragments()[chunk] == before[chunk])
