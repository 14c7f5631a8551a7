"""Erasure coding with 3+2 on five storage nodes, through the loss of nodes, disks and the catalogue."""

import itertools
import shutil

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from cluster import wait_until
from content import KIB, MIB
from erasure_case import BUCKET, CHUNK, ErasureCase
from fragments import (
    WAIT_SECONDS,
    coded_chunks,
    inspect,
    is_coded,
    large_copies,
    live_chunks,
    set_profile,
    wait_for_fragments,
    wait_for_none,
)
from rollback import copy_coordinators, put_coordinators_back
from test_fsck import keys, overwrite
from test_recovery import offline


@pytest.mark.early
class TwoAndTwo(ErasureCase):
    def test_four_of_five_nodes_are_destroyed(self):
        """two nodes are destroyed and rebuilt, then two others: everything reads at each step"""
        self.start()
        wait_until("the disks are empty", lambda: self.disk_bytes() < MIB / 4)
        self.put("large", 3 * CHUNK)
        self.wait_collected()
        ratio = self.disk_bytes() / (3 * CHUNK)
        print(f"bytes on disk per byte: {ratio:.3f}")
        self.assertTrue(5 / 3 <= ratio <= 1.72, ratio)
        fragments = self.put_assortment()
        self.assertEqual([len(set(slots)) for slots in fragments.values()], [5] * 17)
        self.read_all()

        destroyed = self.destroy("s1", "s2")
        self.read_all()
        self.put("degraded", 2 * MIB)
        self.assertEqual(list(map(is_coded, inspect(self.cluster).objects()["degraded"])), [False])

        self.replace(destroyed)
        wait_for_fragments(self.cluster, fragments)
        self.wait_healthy()
        self.destroy("s3", "s4")
        self.read_all()


class Space(ErasureCase):
    def usable_share(self):
        space = self.cluster.status()["space"]
        return space["usableBytes"] / space["freeBytes"]

    def test_space_follows_the_sizes_of_objects(self):
        """objects of 300 KiB are coded, and `status` promises the profile's ratio only for sizes that get it"""
        self.start()
        self.assertAlmostEqual(self.usable_share(), 3 / 5, delta=0.02)
        for number in range(250):
            self.put(f"copies-{number}", 63 * KIB)
        wait_until("the estimate is that of copies", lambda: self.usable_share() < 0.35)
        before = self.disk_bytes()
        for number in range(200):
            self.put(f"photo-{number}", 300 * KIB)
        ratio = (self.disk_bytes() - before) / (200 * 300 * KIB)
        self.assertTrue(5 / 3 <= ratio <= 1.8, ratio)
        wait_until("the estimate is that of the mix", lambda: 0.45 < self.usable_share() < 0.55)


class Outages(ErasureCase):
    def test_every_pair_down(self):
        """everything reads without any two of the five nodes"""
        self.start()
        self.put_assortment()
        for pair in itertools.combinations(self.cluster.of("storage"), 2):
            with self.subTest([node.name for node in pair]):
                for node in pair:
                    node.kill()
                self.read_all()
            self.cluster.start()
            self.wait_healthy()

    def test_fallback_copies_are_converted(self):
        """a write during an outage is stored as copies, and coded once the node is back"""
        self.start()
        for name in ("s1", "s2"):
            self.cluster.node(name).kill()
        self.put("whole", CHUNK + 2 * MIB)
        self.put_parts("parts", (5 * MIB, MIB))
        self.assertEqual(len(large_copies(inspect(self.cluster))), 4)
        self.cluster.start()
        wait_for_none(self.cluster, large_copies)
        self.assertEqual(len(coded_chunks(inspect(self.cluster))), 4)
        self.wait_healthy()
        self.destroy("s3", "s4")
        self.read_all()

    def test_stopped_node(self):
        """reads and writes go around a node that hangs, which then gets what it missed"""
        self.start()
        self.put_assortment()
        for name, work in (("s1", self.read_all), ("s2", lambda: self.put("meanwhile", 2 * CHUNK))):
            self.cluster.node(name).pause()
            work()
            self.cluster.node(name).resume()
            self.wait_healthy()
        self.destroy("s3", "s4")
        self.read_all()

    def test_rebuild_without_a_gateway(self):
        """fragments are rebuilt while no running process has the encryption key"""
        self.start()
        fragments = self.put_assortment()
        self.cluster.node("g1").terminate()
        self.replace(self.destroy("s2", "s5"))
        wait_for_fragments(self.cluster, fragments)


class Damage(ErasureCase):
    def corrupt(self, key, *slots):
        audit = inspect(self.cluster)
        (chunk,) = audit.objects()[key]
        for name in (audit.slots(chunk)[slot] for slot in slots):
            overwrite(self.cluster.node(name), audit.held[name][chunk])

    def assert_unreadable(self, key):
        """The read fails, and all bytes before the failure are right."""
        received = bytearray()
        with self.assertRaises((ClientError, BotoCoreError)):
            for piece in self.reader.get_object(Bucket=BUCKET, Key=key)["Body"].iter_chunks(4096):
                received += piece
        self.assertTrue(self.objects.pop(key)[0].startswith(received))

    def test_corrupt_fragments(self):
        """fsck --deep, the scrub and a read each find corrupt fragments, which are then rebuilt"""
        self.start()
        for key in ("fsck", "scrub", "read"):
            self.put(key, 2 * MIB)
        fragments = self.fragments()

        # No healthy read touches parity.
        self.corrupt("fsck", 4)
        report = self.report("fsck", "--deep", code=2)
        self.assertEqual(report["corruptCopies"], 1)
        self.assertEqual(keys(report), set())
        wait_for_fragments(self.cluster, fragments)

        self.corrupt("scrub", 1, 3)
        self.command("scrub", "start")
        wait_for_fragments(self.cluster, fragments)

        self.corrupt("read", 0, 2)
        self.read_all()
        wait_for_fragments(self.cluster, fragments)
        self.wait_healthy()
        self.command("fsck", "--deep")

    def test_three_corrupt_fragments(self):
        """with three bad blocks in a stripe, the read fails and fsck names only that object"""
        self.start()
        for key in ("lost", "kept"):
            self.put(key, 3 * MIB)
        self.wait_collected()
        self.corrupt("lost", 0, 1, 4)
        self.assert_unreadable("lost")
        self.read_all()
        self.assertEqual(keys(self.report("fsck", "--deep", code=2)), {"lost"})

    def test_three_nodes_destroyed(self):
        """with two fragments left, a read fails and fsck names the object until it is deleted"""
        self.start()
        self.put("lost", 2 * MIB)
        self.put("inline", 100)
        destroyed = self.destroy("s1", "s2", "s3")
        self.assert_unreadable("lost")
        self.read_all()
        # The nodes may still return.
        self.assertEqual(self.report("fsck", code=2)["unverifiedChunks"], 1)
        old = [node["id"] for node in self.cluster.status()["nodes"] if node["label"] in ("s1", "s2", "s3")]
        self.replace(destroyed)
        self.assertEqual(keys(self.report("fsck", code=2)), {"lost"})
        for node in old:
            self.command("node", "remove", "--force", node)
        self.assertEqual(keys(self.report("fsck", code=2)), {"lost"})
        self.s3.delete_object(Bucket=BUCKET, Key="lost")
        self.wait_healthy()
        self.command("fsck")


class Operations(ErasureCase):
    def test_drain_needs_a_spare(self):
        """a drain is refused on five nodes; with a sixth, it leaves every fragment in its slot"""
        self.start()
        fragments = self.put_assortment()
        refusal = self.command("drain", "s1", code=1).stderr
        for number in (r"3\+2", r"\b5\b", r"\b4\b"):
            self.assertRegex(refusal, number)
        self.cluster.wait_ready([self.cluster.add_storage("s6").start()])
        self.command("drain", "s1")
        self.destroy("s1")
        for name in ("s2", "s3"):
            self.cluster.node(name).kill()
        self.read_all()
        self.cluster.start()
        wait_for_fragments(self.cluster, fragments)

    def test_deletion_frees_the_space(self):
        """deleted and overwritten objects and aborted uploads leave no fragment, even on a node that was down"""
        self.start()
        self.put_assortment()
        upload = {"Bucket": BUCKET, "Key": "aborted"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        self.s3.upload_part(**upload, PartNumber=1, Body=bytes(5 * MIB))
        self.put("parts", 2 * MIB)
        full = self.disk_bytes()
        self.cluster.node("s1").kill()
        self.s3.abort_multipart_upload(**upload)
        for key in self.objects:
            self.s3.delete_object(Bucket=BUCKET, Key=key)
        self.cluster.start()
        self.wait_collected()
        self.assertEqual([len(held) for held in inspect(self.cluster).held.values()], [0] * 5)
        wait_until("the space is free", lambda: self.disk_bytes() < full / 20, WAIT_SECONDS, 0.5)


class Recovery(ErasureCase):
    def check_restore_after_conversion(self, before, after, unconverted):
        self.start(ERASURE_CODING=before)
        cluster = self.cluster
        self.put_assortment()
        chunks = live_chunks(inspect(cluster))
        backup = self.report("backup", "create", "--to", cluster.directory / "backups")
        set_profile(cluster, after)
        wait_for_none(cluster, unconverted)
        self.assertEqual(len(chunks - live_chunks(inspect(cluster))), 14)
        self.read_all()

        coordinator = cluster.node("c1")
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        key = cluster.node("g1").environment["ENCRYPTION_KEY"]
        restored = offline(coordinator, "restore", "--from", backup["location"], "--yes", ENCRYPTION_KEY=key)
        self.assertEqual(restored.returncode, 0, restored.stderr)
        cluster.start(WAIT_SECONDS)
        wait_until("the cluster is on hold", lambda: cluster.status().get("hold"))
        self.assertEqual(live_chunks(inspect(cluster)), chunks)
        self.read_all()
        self.command("hold", "release")
        self.wait_healthy()
        self.command("fsck", "--deep")

    def test_restore_of_copies(self):
        """a backup keeps the copies that were converted to fragments after it"""
        self.check_restore_after_conversion("off", "3+2", large_copies)

    def test_restore_of_fragments(self):
        """a backup keeps the fragments that were converted to copies after it"""
        self.check_restore_after_conversion("3+2", "off", coded_chunks)

    def check_salvage(self):
        self.put("whole", CHUNK + MIB + 1)
        self.put("mixed", CHUNK + 20_000)
        self.put_parts("parts", (5 * MIB, MIB + 1))
        set_profile(self.cluster, "3+2")
        wait_for_none(self.cluster, large_copies)
        self.assertEqual(len(self.fragments()), 5)
        put_coordinators_back(self.cluster)
        self.assertEqual(self.s3.list_objects_v2(Bucket=BUCKET)["KeyCount"], 0)
        salvaged = self.report("salvage")["objects"]
        self.assertCountEqual([entry["key"] for entry in salvaged], self.objects)
        for entry in salvaged:
            body, etag, _ = self.objects[entry["key"]]
            got = self.reader.get_object(Bucket="lost-found", Key=entry["salvagedKey"])
            self.assertTrue(got["Body"].read() == body, entry)
            self.assertEqual(got["ETag"], etag)

    def test_salvage(self):
        """coded objects that the restored catalogue lacks are salvaged"""
        self.start()
        copy_coordinators(self.cluster)
        self.wait_healthy()
        self.check_salvage()

    def test_salvage_without_the_pool(self):
        """so are converted ones, although the restored catalogue is from before erasure coding"""
        self.start(ERASURE_CODING="off")
        copy_coordinators(self.cluster)
        self.wait_healthy()
        self.check_salvage()
