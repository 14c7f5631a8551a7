"""A running cluster gains nodes, voters and copies, and gives copies up."""

import itertools
import json
import shutil
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from all_in_one import AllInOneCluster
from cluster import DSTNODE, Cluster, plain_environment, wait_until
from cluster_case import ClusterCase
from content import KIB, MIB, content
from disk_case import segments

RAISE = ("settings", "set", "REPLICATION_FACTOR")
BUCKET = {"Bucket": "grow"}
PART = 5 * MIB
# Inline, chunked, and streamed.
SIZES = [0, 100, 3 * KIB, *[20 * KIB, 70 * KIB] * 8, 3 * MIB]


class GrowthCase(ClusterCase):
    def setUp(self):
        self.bucket("grow")
        self.s3 = self.cluster.s3(attempts=1)
        self.sizes = {}
        for number, size in enumerate(SIZES * 2):
            self.put(f"before-{number}", size)

    def put(self, key, size):
        self.s3.put_object(**BUCKET, Key=key, Body=content(key, size))
        self.sizes[key] = size

    def begin_upload(self, key):
        """Uploads the first part, and returns a function that finishes the upload."""
        body = content(key, PART + 30 * KIB)
        upload = {**BUCKET, "Key": key, "UploadId": self.s3.create_multipart_upload(**BUCKET, Key=key)["UploadId"]}

        def part(number, data):
            return {"PartNumber": number, "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=data)["ETag"]}

        first = part(1, body[:PART])

        def finish():
            self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [first, part(2, body[PART:])]})
            self.sizes[key] = len(body)

        return finish

    def read(self, key):
        body = self.s3.get_object(**BUCKET, Key=key)["Body"].read()
        self.assertTrue(body == content(key, self.sizes[key]), f"{key} differs")

    def read_all(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(**BUCKET)
        self.assertEqual({entry["Key"]: entry["Size"] for entry in pages.search("Contents")}, self.sizes)
        for key in self.sizes:
            self.read(key)

    @contextmanager
    def load(self):
        """Writes and reads without retries; any failed request fails the test."""
        stop = threading.Event()

        def work(name):
            for number in itertools.count():
                if number % 100 == 10:
                    self.begin_upload(f"{name}-{number}")()
                else:
                    self.put(f"{name}-{number}", SIZES[number % len(SIZES)])
                self.read(f"{name}-{number // 2}")
                # Every object is copied and read back twice, so a steady pace would give a slower machine more work.
                if stop.wait(max(0.05, number / 500)):
                    return number

        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(work, f"during-{name}") for name in "ab"]
            try:
                yield
            finally:
                stop.set()
            for worker in workers:
                self.assertGreater(worker.result(), 10)

    def command(self, *arguments, code=0):
        done = self.cluster.dstnode(*map(str, arguments), seconds=600)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr if code == 1 else done.stdout

    def settings(self):
        return json.loads(self.command("settings", "show", "--json"))

    def assert_refused(self, factor, reason):
        before = self.settings()["replicationFactor"]
        self.assertIn(reason, self.command(*RAISE, factor, code=1))
        after = self.settings()
        self.assertEqual((after["replicationFactor"], after.get("replicationChange")), (before, None))

    def wait_for_members(self, voters, learners=0):
        def counts():
            return {(len(group["voters"]), len(group["learners"])) for group in self.cluster.status()["ranges"]}

        wait_until(f"{voters} voters", lambda: counts() == {(voters, learners)}, pause=0.3)

    def healthy_status(self):
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, pause=0.3)
        return self.command("status")

    def destroy(self, name):
        node = self.cluster.node(name)
        node.kill()
        shutil.rmtree(node.data)
        self.cluster.nodes.remove(node)
        self.s3 = self.cluster.s3()


class OneToThree(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("grow")

    def test_growth(self):
        """one node grows to three under load, and every object survives the first one's disk"""
        cluster = self.cluster
        self.begin_upload("multipart")()
        finish_upload = self.begin_upload("open-throughout")
        self.assertRegex(self.healthy_status(), "(?s)1 copy.*no redundancy.*one voter")
        self.assert_refused(3, "3 copies need 3 storage nodes, and the cluster has 1")
        with self.load():
            cluster.join("n2")
            cluster.start()
            self.wait_for_members(voters=1, learners=1)
            cluster.join("n3")
            cluster.start()
            self.wait_for_members(voters=3)
            self.assertIn("Run `dstnode settings set REPLICATION_FACTOR 3`", self.healthy_status())
            output = self.command(*RAISE, 3)
        self.assertRegex(output, "(?s)partitions copied.*every chunk has 3 copies")
        self.assertNotRegex(output, "one voter|no redundancy")
        self.assert_refused(2, "add --force")
        self.assertEqual(json.loads(self.command(*RAISE, 3, "--json"))["replicationFactor"], 3)

        self.destroy("n1")
        finish_upload()
        self.read_all()

        # Their only seed is gone, and the setting of a new cluster does not apply.
        cluster.kill_all()
        for node in cluster.nodes:
            node.environment["REPLICATION_FACTOR"] = "1"
        cluster.start()
        self.assertEqual(self.settings()["replicationFactor"], 3)
        self.put("after", MIB)
        self.read_all()


class SingleRolesJoin(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("grow-roles")

    def test_growth(self):
        """single-role nodes join an `all` node, and restart after that seed is gone"""
        cluster = self.cluster
        cluster.join("s2", "storage", CAPACITY_GB="4GiB")
        cluster.start()
        self.assertRegex(self.command(*RAISE, 2), "(?s)every chunk has 2 copies.*metadata has one voter")
        cluster.join("s3", "storage", CAPACITY_GB="4GiB")
        cluster.join("g2", "gateway")
        for name in ("c2", "c3"):
            cluster.join(name, "coordinator", FORM_CLUSTER="never")
        cluster.start()
        self.wait_for_members(voters=3)
        self.command(*RAISE, 3)
        self.destroy("n1")
        cluster.kill_all()
        cluster.start()
        self.put("after", MIB)
        self.read_all()


class Interrupted(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("grow-faults", gateways=1)

    def test_three_to_five(self):
        """a raise waits for a node that is down, outlasts the leader, and puts everything on each node"""
        cluster = self.cluster
        started = json.loads(self.command(*RAISE, 5, "--wait", "0s", "--json", code=2))
        cluster.node("s5").kill()
        self.assertEqual((started["replicationFactor"], started["replicationChange"]["target"]), (3, 5))
        self.assertIn("for 5 copies", self.command("drain", "s1", code=1))
        wait_until("s5 is named", lambda: "s5 is" in str(cluster.status()["replicationChange"]["blockers"]))
        self.assertIn("waiting: s5 is", self.command(*RAISE, 5, "--wait", "2s", code=2))
        for number in range(20):
            self.put(f"during-{number}", 20 * KIB)
        cluster.leader().kill()
        cluster.start()
        wait_until("a leader responds", lambda: cluster.dstnode("settings", "show").returncode == 0)
        self.command(*RAISE, 5)
        for name in ("s1", "s2", "s3", "s4"):
            self.destroy(name)
        self.read_all()


@pytest.mark.core("force-remove")
class SurvivorOfTwo(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("survivor")

    def test_writes_again(self):
        """a node that grew to two and lost the second goes back to one copy"""
        self.cluster.join("s2", "storage", CAPACITY_GB="4GiB")
        self.cluster.start()
        self.command(*RAISE, 2)
        self.destroy("s2")
        wait_until("s2 is missed", lambda: "node remove --force" in self.command(*RAISE, 1, code=1))
        self.command("node", "remove", "--force", "s2")
        self.assertIn("settings set REPLICATION_FACTOR 1", self.command("status", code=2))
        self.command(*RAISE, 1)
        self.put("after", MIB)
        self.read_all()
        self.healthy_status()


@pytest.mark.core("lower-factor")
class Lowered(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("lower", coordinators=1, storage=4, gateways=1)

    def test_three_to_one(self):
        """a raise is cancelled, and corrupt copies are replaced before the good ones are given up"""
        self.command(*RAISE, 4, "--wait", "0s", code=2)
        self.command(*RAISE, 3)
        self.assert_refused(2, "add --force")
        with self.load():
            self.assertRegex(self.command(*RAISE, 2, "--force"), "(?s)partitions verified.*the factor is 2")
        for segment in segments(self.cluster.node("s1")):
            data = segment.read_bytes()
            with segment.open("r+b") as file:
                for at in range(0, len(data), 4 * KIB):
                    if data[at + 4 : at + 8] == b"DSTC":
                        file.seek(at + 2 * KIB)
                        file.write(b"corrupt!")
        self.command(*RAISE, 1, "--force")
        self.assertEqual(sum(node["partitions"] for node in self.cluster.status()["nodes"]), 4096)
        self.read_all()
        self.command("fsck", "--deep")


class OlderBackup(GrowthCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("grow-restore", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1, GARBAGE_GRACE="1s")

    def test_restore(self):
        """chunks that only a backup pins are copied too; its restore brings back the old factor"""
        cluster = self.cluster
        backups = cluster.directory / "backups"
        self.command("backup", "create", "--to", backups)
        self.s3.delete_object(**BUCKET, Key="before-5")
        cluster.add_storage("s2")
        cluster.add_storage("s3")
        cluster.start()
        self.command(*RAISE, 3)
        self.s3.put_object(**BUCKET, Key="later", Body=content("later", MIB))
        self.destroy("s1")
        coordinator = cluster.node("c1")
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        subprocess.run(
            [DSTNODE, "restore", "--from", backups, "--yes"],
            env={**plain_environment(), **coordinator.environment}, check=True, capture_output=True, timeout=120,
        )
        cluster.start()
        wait_until("all nodes are known", lambda: "any of the 3 storage nodes" in cluster.dstnode("status").stdout)
        self.read_all()
        salvage = cluster.dstnode("salvage", "--dry-run", seconds=600)
        self.assertEqual(salvage.returncode, 2, salvage.stderr)
        self.assertIn("s1 was not scanned", salvage.stderr)
        self.assertIn("would copy: grow/later~", salvage.stdout)
        self.command("node", "remove", "--force", "s1")
        self.command(*RAISE, 2)
        self.destroy("s2")
        self.read_all()


if __name__ == "__main__":
    unittest.main()
