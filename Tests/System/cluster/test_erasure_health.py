"""`dstnode status`, fsck and the metrics of a 3+2 cluster whose nodes and fragments fail."""

import unittest

from cluster import wait_until
from content import MIB
from erasure_case import BUCKET, ErasureCase
from fragments import WAIT_SECONDS, inspect, wait_for_fragments
from rollback import metric
from test_fsck import forget


class ErasureHealth(ErasureCase):
    def wait_tolerated(self, count):
        """Each node is a disk, a machine and a zone."""

        def agrees():
            found = self.cluster.status()["mayFail"]["chunks"]
            self.assertEqual(found, {"disks": count, "machines": count, "zones": count})
            return True

        wait_until("the tolerance", agrees, WAIT_SECONDS, 0.3)

    def test_status_and_fsck_follow_the_fragments(self):
        self.start()
        self.put("kept", MIB)
        kept = self.fragments()
        self.put("lost", MIB)
        self.wait_healthy()
        self.check_healthy()
        storage = self.cluster.of("storage")

        storage[0].terminate()
        self.wait_tolerated(1)
        self.assertIn("new 3+2 chunks are stored as copies", self.command("status", code=2).stdout)
        gateway = self.cluster.node("g1")
        wait_until("the metric", lambda: metric(gateway, "dst_erasure_fallback_profiles") == 1)

        storage[1].terminate()
        storage[2].terminate()
        self.wait_tolerated(-1)
        result = self.report("fsck", code=2)
        self.assertEqual((result["unverifiedChunks"], result["damagedObjects"]), (2, []))

        audit = inspect(self.cluster)
        for key, count in (("kept", 2), ("lost", 3)):
            (chunk,) = audit.objects()[key]
            for node in storage[:count]:
                forget(node, audit.held[node.name][chunk])
        self.cluster.start(WAIT_SECONDS)
        wait_until("all up", lambda: {node["state"] for node in self.cluster.status()["nodes"]} == {"up"})
        damaged = self.report("fsck", code=2)["damagedObjects"]
        self.assertEqual([(one["key"], one["damage"]) for one in damaged], [("lost", "noCopy")])
        self.wait_tolerated(-1)
        wait_for_fragments(self.cluster, kept)

        self.s3.delete_object(Bucket=BUCKET, Key="lost")
        self.wait_healthy()
        self.wait_tolerated(2)
        self.assertEqual(self.report("fsck")["presentCopies"], 5)

    def check_healthy(self):
        self.wait_tolerated(2)
        self.assertEqual(self.report("fsck")["presentCopies"], 10)
        text = self.command("status").stdout
        self.assertIn("erasure coding: 3+2\n", text)
        self.assertIn("may fail: disks 0, machines 0, zones 0 (limited by the catalogue;", text)
        self.assertIn("partitions: 5120,", text)
        space = self.cluster.status()["space"]
        self.assertAlmostEqual(space["usableBytes"] / space["freeBytes"], 3 / 5, delta=0.02)
        self.assertGreaterEqual(metric(self.cluster.node("g1"), "dst_erasure_coded_chunks_total"), 2)


if __name__ == "__main__":
    unittest.main()
