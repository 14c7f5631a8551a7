"""The figures of `dstnode status`, REPAIR_DELAY on a running cluster, and the scale relief."""

import json
import re
import subprocess
import time
from pathlib import Path

from cluster import Cluster, clock_ahead, http_get, wait_until
from cluster_case import ClusterCase
from undo_case import undo


def chunk_copies(cluster):
    """Copies that the storage nodes have written since they started."""
    return sum(
        int(float(line.split()[-1]))
        for node in cluster.of("storage")
        for line in http_get(node.address, "/metrics")[1].splitlines()
        if line.startswith("dst_chunks_written_total")
    )


class StatusCase(ClusterCase):
    def healthy(self, seconds=60):
        wait_until("status exits 0", lambda: self.cluster.status_code() == 0, seconds, 0.3)

    def reported(self, label):
        return next(node for node in self.cluster.status()["nodes"] if node["label"] == label)

    def tolerates(self, coordinators, storage):
        wanted = {"coordinators": coordinators, "storageNodes": storage}
        wait_until(
            f"tolerates {wanted}", lambda: self.cluster.status()["failuresTolerated"] == wanted
        )

    def settings(self, *arguments):
        done = self.cluster.dstnode("settings", *arguments, "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def restart(self, node, **environment):
        node.terminate()
        node.environment.update(environment)
        node.start()
        self.cluster.wait_ready()


class Figures(StatusCase):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster("figures", storage=3, METADATA_RANGES=4)
        cluster.node("g2").environment["INLINE_LIMIT"] = "1KiB"
        library = cluster.directory / "free_space.so"
        source = Path(__file__).resolve().parents[1] / "support/free_space.c"
        subprocess.run(
            ["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"],
            check=True,
        )
        cls.free_space = cluster.directory / "free-space"
        cls.free_space.write_text(str(50 << 30))
        for node in cluster.of("coordinator"):
            node.environment.update(LD_PRELOAD=str(library), FREE_SPACE_FILE=str(cls.free_space))
        return cluster

    def is_inline(self, bucket, size, gateway=0):
        """Stores an object and reads it back."""
        s3, before = self.cluster.s3(gateway), chunk_copies(self.cluster)
        s3.put_object(Bucket=bucket, Key="key", Body=b"x" * size)
        self.assertEqual(s3.get_object(Bucket=bucket, Key="key")["Body"].read(), b"x" * size)
        wait_until("no repair", lambda: self.cluster.status()["partitions"]["missingCopies"] == 0)
        return chunk_copies(self.cluster) == before

    def test_buckets_are_spread(self):
        """buckets that are created in a row go to different ranges, and avoid the fullest"""
        s3 = self.cluster.s3()

        def commits():
            ranges = self.cluster.status()["ranges"]
            return {r["name"]: r["commitIndex"] for r in ranges if r["name"] != "system"}

        def fill(bucket, count):
            before = commits()
            for number in range(count):
                s3.put_object(Bucket=bucket, Key=str(number), Body=b"x")
            after = commits()
            return max(after, key=lambda name: after[name] - before[name])

        self.healthy()
        fullest = fill(self.bucket("large"), 120)
        buckets = [self.bucket(f"spread-{number}") for number in range(3)]
        self.assertEqual(
            sorted(fill(bucket, 20) for bucket in buckets), sorted(set(commits()) - {fullest})
        )

    def test_totals(self):
        """objects, bytes, free space and tolerated failures, as text and JSON"""
        bucket = self.bucket()
        self.healthy()
        for other in undo(self.cluster, "list")["buckets"]:
            undo(self.cluster, "purge", other["name"], "--id", other["id"])
        before = self.cluster.status()["usage"]
        for key, size in (("a", 100), ("b", 200_000), ("b", 300_000), ("a", 0)):
            self.cluster.s3().put_object(Bucket=bucket, Key=key, Body=b"x" * size)
        report = self.cluster.status()
        self.assertEqual(
            report["usage"], {"objects": before["objects"] + 2, "bytes": before["bytes"] + 300_000}
        )
        free = [node["freeBytes"] for node in report["nodes"] if node["role"] == "storage"]
        self.assertEqual(report["space"]["freeBytes"], sum(free))
        # The overwritten chunk is in the undo history, which gives way to new objects.
        self.assertEqual(report["space"]["usableBytes"], min(free) - (64 << 20) + 200_000)
        self.tolerates(1, 2)
        text = self.cluster.dstnode("status").stdout
        self.assertIn(f"stored: {before['objects'] + 2} objects", text)
        self.assertIn("further failures tolerated: coordinators 1, storage nodes 2", text)
        stopped = [self.cluster.node("c3"), self.cluster.node("s3")]
        for node in stopped:
            node.terminate()
        # The copy that this write cannot place is the same loss as the stopped node.
        self.cluster.s3().put_object(Bucket=bucket, Key="c", Body=b"x" * 20_000)
        self.tolerates(0, 1)
        self.cluster.start()
        self.tolerates(1, 2)

    def test_clock_skew(self):
        """a wrong clock is a problem of its node until it is corrected"""
        node = self.cluster.node("g2")
        for seconds, words in ((90, "ahead of"), (-90, "behind")):
            self.restart(node, **clock_ahead(self.cluster.directory, seconds))
            wait_until(
                "the skew is measured",
                lambda s=seconds: abs(self.reported("g2").get("clockSkewMilliseconds", 0) - s * 1000)
                < 2000,
            )
            done = self.cluster.dstnode("status")
            self.assertEqual(done.returncode, 2)
            self.assertRegex(done.stdout, rf"g2: clock skew: its clock is \d+ s {words} the leader")
            self.assertEqual(done.stdout.count("its clock is"), 1)
        self.restart(node, CLOCK_AHEAD_SECONDS="0")
        self.healthy()

    def test_inline_limit(self):
        """INLINE_LIMIT applies, and drops to 0 while coordinators are low on space"""
        bucket = self.bucket()
        self.assertTrue(self.is_inline(bucket, 4000))
        self.assertTrue(self.is_inline(bucket, 1000, gateway=1))
        self.assertFalse(self.is_inline(bucket, 4000, gateway=1))
        self.free_space.write_text(str(1500 << 20))
        wait_until("small objects become chunks", lambda: not self.is_inline(bucket, 1))
        self.assertTrue(self.is_inline(bucket, 0))
        self.assertIn("coordinators low on space", self.cluster.dstnode("status").stdout)
        self.free_space.write_text(str(50 << 30))
        wait_until("small objects are inline again", lambda: self.is_inline(bucket, 4000))

    def test_repair_delay(self):
        """the command outlasts a restart; a new setting on all coordinators replaces it"""
        for name, value, reason in (
            ("REPLICATION_FACTOR", "2", "add --force"),
            ("REPLICATION_FACTOR", "9", "from 1 to 8"),
            ("METADATA_RANGES", "2", "fixed when the cluster forms"),
            ("GARBAGE_GRACE", "1h", "only REPAIR_DELAY"),
            ("REPAIR_DELAY", "5s", "from 10s to 7d"),
        ):
            done = self.cluster.dstnode("settings", "set", name, value)
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stderr)
        changed = self.settings("set", "REPAIR_DELAY", "30m")
        self.assertEqual(changed["repairDelayMilliseconds"], 1_800_000)
        self.assertRegex(self.cluster.dstnode("settings", "show").stdout, r"REPAIR_DELAY +30m")

        def stays(configured):
            wait_until(
                "the coordinators report their settings",
                lambda: configured
                == [c["repairDelayMilliseconds"] for c in self.settings("show")["coordinators"]],
            )
            time.sleep(1)
            self.assertEqual(self.settings("show")["repairDelayMilliseconds"], 1_800_000)

        self.restart(self.cluster.leader())
        stays([600_000] * 3)
        self.restart(self.cluster.node("c1"), REPAIR_DELAY="5m")
        stays([300_000, 600_000, 600_000])
        for name in ("c2", "c3"):
            self.restart(self.cluster.node(name), REPAIR_DELAY="5m")
        wait_until(
            "the setting applies",
            lambda: self.settings("show")["repairDelayMilliseconds"] == 300_000,
        )


class LostNodes(StatusCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("lost-nodes", coordinators=1, storage=3, gateways=2)

    def test_replacement_under_another_name(self):
        """a shorter delay marks a dead node lost; it is a problem until it has been replaced"""
        bucket, s3 = self.bucket(), self.cluster.s3()
        for number in range(10):
            s3.put_object(Bucket=bucket, Key=str(number), Body=b"x" * 20_000)
        self.healthy()
        self.cluster.node("s3").kill()
        wait_until("s3 misses heartbeats", lambda: self.reported("s3")["state"] != "up")
        self.cluster.node("g2").kill()
        self.settings("set", "REPAIR_DELAY", "10s")
        wait_until("s3 is lost", lambda: self.reported("s3")["membership"] == "lost", 90, 0.5)
        # s3 might be isolated and accept chunks until its write lease ends. A gateway has no
        # lease, so it is marked lost first, although it died later.
        log, lost = self.cluster.node("c1").log, re.compile(r"node marked lost: .*\b(g2|s3) ")
        wait_until("the loss of s3 is logged", lambda: "s3" in lost.findall(log.read_text()))
        self.assertEqual(lost.findall(log.read_text()), ["g2", "s3"])
        self.cluster.node("g2").start()
        done = self.cluster.dstnode("status")
        self.assertEqual(done.returncode, 2)
        self.assertIn("s3 is down", done.stdout)
        self.tolerates(0, 1)
        self.cluster.add_storage("s4").start()
        self.healthy(240)
        self.assertEqual(self.reported("s3")["membership"], "lost")
        self.tolerates(0, 2)
