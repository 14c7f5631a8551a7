"""The repair budget, `dstnode repair status`, and moves that cannot copy a chunk."""

import json
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from chunk_counts import chunk_counts, wait_for_chunks
from cluster import DSTNODE, Cluster, http_get, wait_until
from content import KIB, content

BUCKET = "data"
MIB = KIB * KIB


def metric(node, name):
    text = http_get(node.address, "/metrics", seconds=30)[1]
    found = re.search(rf"^dst_{name}(?:_total)?(?:\{{.*\}})? (.+)$", text, re.MULTILINE)
    assert found, f"{node.name} has no metric {name}"
    return float(found[1])


class Repair(unittest.TestCase):
    """Three storage nodes and a cluster for each test, whose logs stay if it fails."""

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.cluster = Cluster("repair", coordinators=1, storage=3, gateways=1, REPAIR_DELAY="10s")
        try:
            return super().run(result)
        finally:
            self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def start(self):
        self.cluster.start()
        wait_until("nothing to repair", lambda: self.report()["isFinished"], 90)
        self.s3 = self.cluster.s3()
        self.s3.create_bucket(Bucket=BUCKET)

    def command(self, *arguments):
        done = self.cluster.dstnode("repair", "status", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def report(self):
        return json.loads(self.command("--json"))

    def wait_for_blocker(self, text):
        def blocked():
            report = self.report()
            assert any(text in blocker for blocker in report["blockers"]), report
            return report

        return wait_until(f"repair is blocked by '{text}'", blocked, 90, 0.3)

    def put(self, sizes):
        def put(key):
            self.s3.put_object(Bucket=BUCKET, Key=key, Body=content(key, sizes[key]))

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(put, sizes))

    def assert_readable(self, sizes):
        for key, size in sizes.items():
            body = self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()
            self.assertTrue(body == content(key, size), key)

    def assert_throttled(self, nodes, rate):
        """Transfers waited for a budget of at most `rate`. StorageNodeTests check its arithmetic."""
        for node in nodes:
            self.assertLessEqual(metric(node, "repair_allowed_bytes_per_second"), rate)
        self.assertTrue(any(metric(node, "repair_throttled_seconds") for node in nodes))

    def test_a_lost_node_is_rebuilt_within_the_rate(self):
        self.start()
        self.assertIn("nothing to repair", self.command("--watch"))
        sizes = {f"small-{n}": 20 * KIB for n in range(100)} | {"large": 4 * MIB}
        self.put(sizes)
        wait_until("no queued repairs", lambda: self.report()["isFinished"])
        count = chunk_counts(self.cluster)["s1"]
        lost = self.cluster.node("s3")
        lost.kill()

        waiting = self.wait_for_blocker("REPAIR_DELAY (10s): s3 is down, and no other disk can take its copies")
        self.assertAlmostEqual(waiting["awaitingDelay"]["chunks"], count, delta=1)
        self.assertTrue(waiting["left"]["isEstimate"])
        self.assertNotIn("estimatedSeconds", waiting)
        self.wait_for_blocker("3 storage nodes are needed")
        self.assertRegex(self.command(), r"left: ~\d+ chunks, ~\d.* MiB\n(?s:.*)blocked: ")

        new = self.cluster.add_storage("s4", REPAIR_RATE="1MiB").start()
        reports = [json.loads(line) for line in self.command("--watch", "--json").splitlines()]
        self.assert_throttled([new], MIB)
        self.assertEqual([r["isFinished"] for r in reports].index(True), len(reports) - 1)
        self.assertTrue(any(r["bytesPerSecond"] and r.get("estimatedSeconds") for r in reports))
        self.assertTrue(any(r["moving"]["partitions"] for r in reports))
        self.assertEqual(metric(new, "repair_received_chunks"), count)
        self.assertGreaterEqual(metric(new, "repair_received_bytes"), sum(sizes.values()))
        self.assertEqual(metric(new, "repair_pending_chunks"), 0)
        self.assertEqual(metric(self.cluster.node("c1"), "repair_incomplete_moves"), 0)
        for name in ("s1", "s2"):
            self.cluster.node(name).kill()
        self.assert_readable(sizes)

    def test_queued_repairs_respect_the_rate_of_their_sources(self):
        for node in self.cluster.nodes:
            node.environment["REPAIR_DELAY"] = "10m"
        sources = [self.cluster.node("s1"), self.cluster.node("s2")]
        for node in sources:
            node.environment["REPAIR_RATE"] = "1MiB"
        self.start()
        absent = self.cluster.node("s3")
        absent.terminate()
        sizes = {f"key-{n}": 32 * KIB for n in range(200)}
        self.put(sizes)
        report = self.wait_for_blocker("queued repairs wait for nodes that are down or full: s3")
        self.assertEqual(report["queued"]["chunks"], len(sizes))
        self.assertFalse(report["queued"]["isEstimate"])

        absent.start()
        wait_for_chunks(self.cluster, len(sizes))
        self.assert_throttled(sources, MIB)
        wait_until("an empty queue", lambda: self.report()["isFinished"], 90)
        sent = sum(metric(node, "repair_sent_bytes") for node in sources)
        self.assertGreaterEqual(sent, sum(sizes.values()))

        def allowed():
            return min(metric(node, "repair_allowed_bytes_per_second") for node in sources)

        options = ["--operations", "put", "--sizes", "16KiB", "--connections", "2", "--duration", "1h"]
        with subprocess.Popen(
            [DSTNODE, "bench", *options], env=self.cluster.client_environment(), stdout=subprocess.DEVNULL
        ) as clients:
            try:
                wait_until("repair yields to clients", lambda: MIB / 8 <= allowed() < MIB / 2)
            finally:
                clients.kill()
        wait_until("the full rate again", lambda: allowed() == MIB)

    def test_a_move_that_cannot_copy_a_chunk_records_it(self):
        self.start()
        self.put({"damaged": 200 * KIB})
        wait_for_chunks(self.cluster, 1)
        for node in self.cluster.of("storage"):
            (segment,) = (node.data / "chunks" / "segments").glob("segment-*")
            with open(segment, "r+b") as file:
                file.seek(100 * KIB)
                file.write(b"damage" * 10)
        self.put({"intact": 200 * KIB})
        new = self.cluster.add_storage("s4").start()
        self.cluster.wait_ready([new])
        self.assertEqual(self.cluster.dstnode("node", "drain", "s3").returncode, 0)

        leader = self.cluster.node("c1")
        wait_until("an incomplete move", lambda: metric(leader, "repair_incomplete_moves") >= 1, 180)
        leader.wait_for_log("chunks of a partition have no readable copy left")
        self.assertGreaterEqual(metric(new, "repair_uncopied_chunks"), 1)
        wait_until("the other moves", lambda: metric(leader, "repair_pending_partitions") == 0, 180)
        # The partition moves twice if the new node has taken another node's copy before the drain began.
        self.assertIn(metric(leader, "repair_incomplete_moves"), (1, 2))
        self.assert_readable({"intact": 200 * KIB})
        # The commit has requested a census, and that keeps the cluster from looking healthy.
        self.assertEqual(self.cluster.status_code(), 2)
