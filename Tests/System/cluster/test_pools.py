"""The partitions of an erasure profile as storage nodes come and go."""

import unittest

from cluster import Cluster, wait_until
from content import MIB
from erasure_case import BUCKET, SETTINGS, ErasureCase
from fragments import WAIT_SECONDS, wait_for_coded_writes


class Pools(ErasureCase):
    def form(self, setting, storage):
        settings = {**SETTINGS, "ERASURE_CODING": setting}
        self.cluster = Cluster("pools", coordinators=1, storage=storage, gateways=1, **settings)
        self.cluster.start(WAIT_SECONDS)
        self.reader = self.s3 = self.cluster.s3()
        self.s3.create_bucket(Bucket=BUCKET)

    def join(self, name):
        self.cluster.wait_ready([self.cluster.add_storage(name).start()])

    def fill(self):
        for number in range(4):
            self.put(f"k{number}", MIB + number)

    def wait_status(self, text):
        wait_until(text, lambda: text in self.cluster.dstnode("status").stdout, WAIT_SECONDS, 0.5)

    def wait_retired(self):
        log = self.cluster.node("c1").log
        wait_until("the pool is retired", lambda: "erasure profile retired" in log.read_text(), WAIT_SECONDS, 0.5)

    def test_profile_waits_for_its_nodes(self):
        """ERASURE_CODING=3+2 is a problem on four nodes and applies on five; a later value is noted"""
        self.form("3+2", 4)
        self.assertIn("3+2 needs 5 disks, and the cluster has 4", self.command("status", code=2).stdout)
        self.put("copies", MIB)
        self.join("s5")
        wait_for_coded_writes(self.cluster, BUCKET)
        coordinator = self.cluster.node("c1")
        coordinator.terminate()
        coordinator.environment["ERASURE_CODING"] = "4+2"
        self.cluster.wait_ready([coordinator.start()])
        self.wait_status("ERASURE_CODING=4+2 applies only when a cluster forms, and this cluster has 3+2")
        self.wait_healthy()
        self.read_all()

    def test_auto_follows_joining_nodes(self):
        """auto is 2+2 on four nodes and 3+2 once a fifth joins, and the first pool is retired"""
        self.form("auto", 4)
        wait_for_coded_writes(self.cluster, BUCKET)
        self.assertEqual(self.report("erasure")["profile"], "2+2")
        self.join("s5")
        self.wait_retired()
        self.assertEqual(self.report("erasure")["profile"], "3+2")

    def test_shrinking_after_conversion(self):
        """a drain waits until the last fragment is gone, even one of an open upload"""
        self.start()
        self.fill()
        upload = {"Bucket": BUCKET, "Key": "open"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        self.s3.upload_part(**upload, PartNumber=1, Body=bytes(MIB))
        self.command("erasure", "set", "off")
        self.command("erasure", "status", "--wait")
        self.wait_collected()
        self.command("drain", "s1", "--wait", "3s", code=2)
        self.assertIn("wait for conversion", self.cluster.dstnode("repair", "status").stdout)
        self.s3.abort_multipart_upload(**upload)
        self.wait_retired()
        self.command("drain", "s1")
        self.destroy("s1")
        self.read_all()

    def test_one_spare_for_two_removed_nodes(self):
        """one new node rebuilds one of two missing fragments, so that a third node may fail"""
        self.start()
        self.fill()
        self.destroy("s1", "s2")
        for name in ("s1", "s2"):
            self.command("node", "remove", name, "--force")
        self.join("s6")

        def is_rebuilt():
            held = sum(node["partitions"] for node in self.cluster.status()["nodes"] if node["state"] == "up")
            return held == 3 * 4096 + 4 * 1024 and not self.cluster.status()["partitions"]["moving"]

        wait_until("four slots of each partition are filled", is_rebuilt, WAIT_SECONDS, 1)
        self.destroy("s3")
        self.read_all()


if __name__ == "__main__":
    unittest.main()
