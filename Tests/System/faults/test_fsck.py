"""`dstnode fsck` and the background census, against disks that are really damaged."""

import itertools
import json
import os
import random
import subprocess
import sys
import time
import unittest
from collections import Counter
from pathlib import Path

from botocore.exceptions import ClientError

from cluster import DSTNODE, Cluster, wait_until
from cluster_case import ClusterCase
from content import MIB, content
from rollback import metric, put_many
from sqlite_files import connect, wait_for_checksums
from writers import Writers

sys.path.append(str(Path(__file__).resolve().parent.parent / "proof"))

from audit import Audit, segment_path


def edit(path, statement, *parameters):
    with connect(path) as connection, connection:
        return connection.execute(statement, parameters).fetchall()


def forget(node, place):
    """Takes a copy out of a stopped node's index, which the node itself cannot detect."""
    index = node.data / "chunks" / "index.sqlite"
    edit(index, "DELETE FROM chunks WHERE segment = ? AND offset = ?", *place[:2])


def middle(place):
    _, offset, header, size = place
    return offset + header + size // 2


def overwrite(node, place):
    path = segment_path(node, place[0])
    if path.exists() and path.stat().st_size > middle(place) + 8:
        with open(path, "r+b") as file:
            file.seek(middle(place))
            file.write(b"bit rot!")


def cut(node, place):
    path = segment_path(node, place[0])
    if path.exists() and path.stat().st_size > middle(place):
        os.truncate(path, middle(place))


def unlink(node, place):
    segment_path(node, place[0]).unlink(missing_ok=True)


def keys(result):
    return {found["key"] for found in result["damagedObjects"]}


class FsckCase(ClusterCase):
    def fsck(self, *flags, code=0):
        answer = self.cluster.dstnode("fsck", "--json", *flags)
        self.assertIn(answer.returncode, (0, 2) if code is None else (code,), answer)
        return json.loads(answer.stdout)

    def wait_healthy(self):
        def is_healthy():
            report = self.cluster.status()
            assert not report["partitions"]["moving"] and not report["partitions"]["missingCopies"]
            answer = self.cluster.dstnode("status")
            assert answer.returncode == 0, answer.stdout.partition("partitions:")[2]
            return True

        wait_until("a healthy cluster", is_healthy, 60, 0.3)

    def stop_storage(self):
        """Returns the audit of the stopped nodes."""
        self.wait_healthy()
        wait_for_checksums(self.cluster)
        for node in self.cluster.of("storage"):
            node.terminate()
        return Audit(self.cluster)

    def start_storage(self):
        self.cluster.start()
        wait_until("all up", lambda: {n["state"] for n in self.cluster.status()["nodes"]} == {"up"})

    def put_parts(self, bucket, key, completes=True):
        client, named = self.cluster.s3(), {"Bucket": bucket, "Key": key}
        named["UploadId"] = client.create_multipart_upload(**named)["UploadId"]
        parts = []
        for number, size in ((1, 5 * MIB), (2, 20_000), (3, 100))[: 2 if completes else 3]:
            part = client.upload_part(**named, PartNumber=number, Body=content(key, size))
            parts.append({"PartNumber": number, "ETag": part["ETag"]})
        if completes:
            client.complete_multipart_upload(**named, MultipartUpload={"Parts": parts})
        return named


class FsckSilentLoss(FsckCase):
    """On its own cluster: a corrupt copy from another test starts a census that repairs the loss first."""

    @classmethod
    def make_cluster(cls):
        return Cluster("fsck-silent", coordinators=1, storage=3, gateways=1)

    def test_silently_missing_copies_are_counted_and_repaired(self):
        bucket = self.bucket()
        put_many(self.cluster, bucket, [f"silent{n}" for n in range(20)])
        put_many(self.cluster, bucket, ["inline"], size=100)
        put_many(self.cluster, bucket, ["empty"], size=0)
        audit = self.stop_storage()
        checksums, objects = audit.checksums(), audit.objects()
        for name, count in (("s1", 7), ("s2", 3)):
            for number in range(count):
                (chunk,) = objects[f"silent{number}"]
                forget(self.cluster.node(name), audit.held[name][chunk])
        lacking, _ = Audit(self.cluster).shortfall(checksums)
        self.start_storage()
        result = self.fsck(code=2)
        missing = {name: copies["missing"] for name, copies in result["nodes"].items()}
        self.assertEqual(missing, Counter(name for name, _ in lacking))
        self.assertEqual((result["repairedCopies"], result["repairsLeft"]), (10, 0))
        self.assertEqual(self.cluster.status()["census"]["missingCopies"], 0)
        self.wait_healthy()
        requested = time.time()
        result = self.fsck("--deep")
        self.assertEqual(result["presentCopies"], 3 * result["chunks"])
        self.assertEqual(self.cluster.status()["census"]["objects"], len(objects))
        self.assertIn("census: ", self.cluster.dstnode("status").stdout)
        coordinator = self.cluster.node("c1")
        self.assertEqual(metric(coordinator, "dst_census_chunks"), result["chunks"])
        age = metric(coordinator, "dst_census_age_seconds")
        self.assertGreaterEqual(time.time() - age, requested - 1, "the age is that of this census")


class Fsck(FsckCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("fsck", coordinators=1, storage=3, gateways=1)

    def test_objects_without_a_copy_are_named_until_they_are_replaced(self):
        bucket, client = self.bucket(), self.cluster.s3(attempts=1)
        names = ["read", "deleted", "line\nbreak"]
        put_many(self.cluster, bucket, [*names, "rotten", "kept"])
        self.put_parts(bucket, "parts")
        known = set(self.stop_storage().checksums())
        self.start_storage()
        upload = self.put_parts(bucket, "unfinished", completes=False)
        audit = self.stop_storage()
        objects = audit.objects()
        chunks = [min(objects[key]) for key in [*names, "parts"]]
        chunks.append(min(set(audit.checksums()) - known))
        for node in self.cluster.of("storage"):
            overwrite(node, audit.held[node.name][min(objects["rotten"])])
            for chunk in chunks:
                forget(node, audit.held[node.name][chunk])
        self.start_storage()
        with self.assertRaises(ClientError):
            client.get_object(Bucket=bucket, Key="read")
        self.assertIn("read", keys(self.fsck("--damaged", code=2)))
        self.assertEqual(self.cluster.status_code(), 2)
        expected = {*names, "parts", "unfinished", "rotten"}
        self.assertEqual(keys(self.fsck("--deep", code=2)), expected)
        for node in self.cluster.of("storage"):
            node.terminate()
        self.start_storage()
        result = self.fsck(code=2)
        self.assertEqual(keys(result), expected, "a census must keep what only reading shows")
        self.assertIn(upload["UploadId"], [one.get("uploadId") for one in result["damagedObjects"]])
        text = self.cluster.dstnode("fsck", "--damaged").stdout
        self.assertEqual(len(text.splitlines()), len(expected))
        self.assertIn(f"{bucket}/deleted (data lost", text)
        put_many(self.cluster, bucket, ["read", "line\nbreak"])
        for key in ("deleted", "parts", "rotten"):
            client.delete_object(Bucket=bucket, Key=key)
        client.abort_multipart_upload(**upload)
        self.assertEqual(keys(self.fsck("--damaged")), set())
        self.wait_healthy()
        self.fsck("--deep")

    def test_a_node_that_is_down_is_unknown(self):
        bucket = self.bucket()
        put_many(self.cluster, bucket, ["last copy", "other"])
        audit = self.stop_storage()
        for name in ("s1", "s2"):
            forget(self.cluster.node(name), audit.held[name][min(audit.objects()["last copy"])])
            self.cluster.node(name).start()
        self.cluster.wait_ready(self.cluster.of("storage")[:2])
        wait_until("a ready gateway", self.cluster.node("g1").is_ready)
        result = self.fsck("--deep", code=2)
        self.assertEqual(result["nodes"]["s3"], {"missing": 0, "unknown": result["chunks"]})
        self.assertEqual((keys(result), result["unverifiedChunks"]), (set(), 1))
        text = self.cluster.dstnode("fsck").stdout
        self.assertIn("unknown on s3", text)
        self.assertNotIn("lost", text)
        self.start_storage()
        wait_until("a new census", lambda: not self.cluster.status()["census"]["unknownCopies"])
        self.wait_healthy()
        self.fsck()

    def test_an_inline_body_that_cannot_be_decrypted_is_named(self):
        bucket, coordinator = self.bucket(), self.cluster.node("c1")
        put_many(self.cluster, bucket, ["garbled"], size=500)
        coordinator.terminate()
        for path in (coordinator.data / "catalogue").glob("range-*.sqlite"):
            query = "SELECT row, bodies.body FROM heads JOIN bodies ON row = body_row WHERE key = ?"
            for row, body in edit(path, query, b"garbled"):
                edit(path, "UPDATE bodies SET body = ? WHERE row = ?", body[:-8] + bytes(8), row)
        self.start_storage()
        self.wait_healthy()
        self.fsck()
        (found,) = self.fsck("--deep", code=2)["damagedObjects"]
        self.assertEqual((found["key"], found["damage"]), ("garbled", "undecryptable"))
        self.cluster.s3().delete_object(Bucket=bucket, Key="garbled")
        self.assertEqual(self.cluster.status()["census"]["damagedObjects"], 0)

    def test_bad_input_is_refused(self):
        self.assertEqual(self.cluster.dstnode("fsck", "--deep", "--damaged").returncode, 64)
        answer = self.cluster.dstnode("fsck", "--json", "--access-key", "nobody")
        self.assertEqual((answer.returncode, answer.stdout), (1, ""))


class FsckSingleCopy(FsckCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(
            "fsck-single", coordinators=1, storage=2, gateways=1, REPLICATION_FACTOR=1,
            REPAIR_DELAY="10s", FSCK_INTERVAL="2s",
        )

    def test_the_schedule_names_the_objects_of_a_lost_node_and_clears_them(self):
        put_many(self.cluster, self.bucket(), [f"single{n}" for n in range(20)])
        # The audit reads the indexes on disk, which lag behind running nodes.
        node, audit = self.cluster.node("s2"), self.stop_storage()
        self.start_storage()
        expected = {key for key, (chunk,) in audit.objects().items() if chunk in audit.held["s2"]}
        self.assertTrue(expected)

        def damage():
            found = self.fsck("--damaged", code=None)["damagedObjects"]
            return {one["key"]: one["damage"] for one in found}

        node.kill()
        unavailable = dict.fromkeys(expected, "unavailable")
        wait_until("unavailable objects", lambda: damage() == unavailable, 90, 0.5)
        node.start()
        wait_until("the records are cleared", lambda: not damage(), 90, 0.5)
        node.kill()
        remove = ("node", "remove", "--force", "s2")
        wait_until("the removal", lambda: self.cluster.dstnode(*remove).returncode == 0, 90, 0.5)
        copies = Audit(self.cluster)
        gone = {key for key in expected if not copies.objects()[key] & set(copies.held["s1"])}
        wait_until("no copy", lambda: damage() == dict.fromkeys(gone, "noCopy"), 90, 0.5)


class FsckUnderLoad(FsckCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("fsck-load", coordinators=3, storage=3, gateways=1, GARBAGE_GRACE="1s")

    def test_nothing_false_under_writes_deletes_and_a_rebalance(self):
        bucket = self.bucket()
        put_many(self.cluster, bucket, [f"still{n}" for n in range(200)])
        self.wait_healthy()
        with Writers(
            self.cluster, bucket, count=3, large=False, overwrite=True, delete=True,
            pause_seconds=0.01,
        ) as writers:
            writers.wait_for(20)
            command, environment = [DSTNODE, "fsck", "--deep"], self.cluster.client_environment()
            with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as process:
                time.sleep(0.5)
                process.terminate()
            self.cluster.add_storage("s4").start()

            def has_rebalanced():
                self.assertGreaterEqual(self.fsck(*next(flags))["chunks"], 200)
                return any(n["label"] == "s4" and n["partitions"] > 1000 for n in nodes())

            def nodes():
                return self.cluster.status()["nodes"]

            flags, end = itertools.cycle(([], ["--deep"], [])), time.monotonic() + 600
            while not has_rebalanced():
                self.assertLess(time.monotonic(), end, "the rebalance hangs")
            self.fsck("--deep")


class FsckRandomDamage(FsckCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("fsck-random", coordinators=1, storage=4, gateways=1)

    def test_fsck_agrees_with_the_audit(self):
        """DST_FSCK_SEEDS=3,4,5 runs other damage."""
        bucket = self.bucket()
        for seed in os.environ.get("DST_FSCK_SEEDS", "1,2").split(","):
            with self.subTest(seed=seed):
                self.damage_and_compare(bucket, seed)

    def damage_and_compare(self, bucket, seed):
        dice, nodes = random.Random(seed), self.cluster.of("storage")
        self.put_parts(bucket, f"parts{seed}")
        put_many(self.cluster, bucket, [f"large{seed}"], size=9 * MIB)
        put_many(self.cluster, bucket, [f"small{seed}-{n}" for n in range(40)], size=70_000)
        audit = self.stop_storage()
        checksums, objects = audit.checksums(), audit.objects()
        live = set().union(*objects.values())
        kinds = (unlink, cut, dice.choice((cut, overwrite)))
        for node, damage in zip(dice.sample(nodes, 3), kinds):
            held = audit.held[node.name]
            damage(node, dice.choice(sorted(held[chunk] for chunk in live & set(held))))
        for key in dice.sample(sorted(objects), 6):
            chunk = min(objects[key])
            holders = [node for node in nodes if chunk in audit.held[node.name]]
            for node in dice.sample(holders, dice.choice((1, 2, 3, 3))):
                overwrite(node, audit.held[node.name][chunk])
        lacking, lost = Audit(self.cluster).shortfall(checksums)
        self.start_storage()

        # The nodes repair some damage by themselves before fsck sees it.
        result = self.fsck("--deep", code=2 if lost else None)
        self.assertEqual(keys(result), lost)
        self.assertEqual((result["chunks"], result["unknownCopies"]), (len(live), 0))
        for name, copies in result["nodes"].items():
            self.assertLessEqual(copies["missing"], sum(node == name for node, _ in lacking))
        self.assertEqual(self.cluster.status_code() if lost else 2, 2)
        for key in lost:
            self.cluster.s3().delete_object(Bucket=bucket, Key=key)
        audit = self.stop_storage()
        self.assertEqual(audit.shortfall(checksums), (set(), set()))
        self.start_storage()
        chunks = sum(map(len, audit.objects().values()))
        self.assertEqual(self.fsck("--deep")["presentCopies"], 3 * chunks)


if __name__ == "__main__":
    unittest.main()
