"""Chosen damage to a catalogue: nothing is deleted for it, a replica heals, and a single node recovers."""

import re
import shutil

import pytest

from all_in_one import AllInOneCluster
from cluster import wait_until
from rollback import total
from rot_case import RotCase
from sqlite_files import connect, flip_bit, leaf_pages, zero_page


def range_file(node):
    """Of the bucket `plain`, whose rows have no versions."""
    for path in sorted(node.data.glob("coordinator/catalogue/range-*.sqlite")):
        with connect(path, "ro") as database:
            if database.execute("SELECT 1 FROM bucket_usage WHERE objects > 0 AND markers = 0").fetchall():
                return path
    raise AssertionError("no range has the bucket")


class ThreeMachines(RotCase):
    @pytest.mark.early
    def test_a_leader_that_forgets_references_deletes_nothing(self):
        """The pages have valid checksums, so only a second replica can tell."""
        self.start(AllInOneCluster("witness", 3, METADATA_RANGES=1, SWEEP_AGE="4s"))
        self.write(10, sizes=[20_000])
        leader = self.cluster.leader("range-1")
        with connect(range_file(leader)) as database, database:
            database.execute("DELETE FROM named")
        leader.wait_for_log("catalogue replica rebuilt")
        self.wait_healthy()
        self.assertEqual(self.errors(), {})
        self.assertEqual(total(self.cluster, "dst_chunks_swept_total"), 0)

    def test_a_damaged_log_is_replaced_while_the_node_serves(self):
        self.start(AllInOneCluster("log", 3, METADATA_RANGES=1))
        self.write(10)
        self.node.terminate()
        zero_page(min(self.node.data.glob("coordinator/raft-log/*")), 8192)
        self.cluster.start()
        self.node.wait_for_log("rejoining as a new member: delete")
        self.wait_healthy()
        self.cluster.nodes[1].kill()
        self.write(1)
        self.assertEqual(self.errors(), {})


class OneMachine(RotCase):
    def setUp(self):
        self.start(AllInOneCluster("single", METADATA_RANGES=2))

    def zero(self, table):
        self.node.terminate()
        path = range_file(self.node)
        zero_page(path, leaf_pages(path, table)[0])

    @pytest.mark.early
    def test_a_zeroed_page_is_rebuilt_from_owner_records(self):
        self.write(40, sizes=[20_000])
        self.empty_log()
        self.zero("heads")
        self.cluster.start()
        self.assertEqual({bucket for bucket, _ in self.errors(self.hasty)}, {"plain"})
        wait_until("the report", lambda: "dstnode recover" in self.cluster.dstnode("status").stdout)
        self.assertEqual(self.cluster.dstnode("fsck").returncode, 2)
        self.assertNotEqual(self.cluster.dstnode("backup", "create", "--to", self.cluster.directory / "b").returncode, 0)
        self.assertIn("restored from its owner records", self.recover())
        self.write(1)
        self.assertEqual(self.errors(), {})
        self.assertTrue(list(self.node.data.glob("coordinator/damaged-*/range-*.sqlite")))

    def test_inline_bodies_come_from_a_backup_or_are_named(self):
        backups = str(self.cluster.directory / "backups")
        self.write(10, sizes=[1500])
        self.ok("backup", "create", "--to", backups)
        self.empty_log()
        self.zero("bodies")
        self.recover()
        self.assertEqual(self.errors(), {})
        self.zero("bodies")
        shutil.rmtree(backups)
        self.assertRaisesRegex(AssertionError, "name it with --from", self.recover)
        lost = re.findall(r"lost: (plain)/(\S+)", self.recover("--accept-loss"))
        self.assertIn(len(lost), (1, 2))
        for name in lost:
            del self.objects[name]
        self.assertEqual(self.errors(), {})

    def test_lost_tags_need_consent(self):
        self.write(1)
        self.empty_log()
        self.s3.put_object(Bucket="plain", Key="tagged", Tagging="class=secret")
        self.zero("tags")
        self.assertRaisesRegex(AssertionError, "denies access by tag", self.recover)
        self.recover("--accept-loss")
        self.assertEqual(self.s3.get_object_tagging(Bucket="plain", Key="tagged")["TagSet"][0]["Value"], "secret")

    def test_a_short_history_and_a_flipped_bit_lose_nothing(self):
        self.write(10)
        self.zero("heads")
        self.cluster.start()
        self.assertEqual(self.errors(self.hasty), {})
        self.empty_log()
        self.node.terminate()
        path = range_file(self.node)
        flip_bit(path, leaf_pages(path, "bodies")[0] + 3000)
        self.assertIn("nothing is lost", self.recover())
        self.assertEqual(self.errors(), {})

    def test_the_scrub_finds_damage_in_unused_pages(self):
        self.write(10)
        for path, table in ((self.node.data / "storage/chunks/index.sqlite", "chunks"), (range_file(self.node), "uploads")):
            flip_bit(path, leaf_pages(path, table)[0] + 1000)
        self.ok("scrub", "start")
        wait_until("the report", lambda: "dstnode recover" in self.cluster.dstnode("status").stdout)
        wait_until("a new index", lambda: self.node.log.read_text().count("added to the chunk index") == 1)
        self.assertEqual(self.errors(), {})


class ThreeDisks(RotCase):
    def test_the_node_starts_without_the_disk_that_was_recovered(self):
        cluster = AllInOneCluster("disks", METADATA_RANGES=1, REQUIRE_MOUNTS="false")
        settings = cluster.nodes[0].environment
        settings["DATA_PATHS"] = settings.pop("DATA_PATH") + "/disk{1...3}"
        self.start(cluster)
        self.empty_log()
        self.write(3)
        may_fail = cluster.status()["mayFail"]["overall"]
        self.assertEqual((may_fail["disks"], may_fail["machines"]), (1, 0))
        self.node.kill()
        shutil.rmtree(next(self.node.data.glob("disk?/coordinator*/recovery.json")).parents[1])
        cluster.start()
        self.write(1)
        self.assertEqual(self.errors(), {})
