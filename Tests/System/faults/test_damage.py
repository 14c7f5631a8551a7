"""A storage node finds damage to its own files, reports it, and repairs it without being asked."""

import os
import shutil

import pytest
from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import wait_until
from cluster_case import OwnClusterCase
from disk_case import SIZE, DiskCase, body, metric, segments


class DamageCase(DiskCase):
    def assert_repaired(self, *nodes):
        """Once the status is healthy, each of the nodes has a good copy of every chunk."""
        self.wait_healthy()
        for node in nodes:
            self.assertEqual(metric(node, "dst_chunks_stored"), len(self.keys))
            self.assertEqual(metric(node, "dst_disk_damage_pending"), 0)
        self.scrub("start")
        for last in self.wait_scrubbed().values():
            self.assertEqual((last["chunks"], last["corrupt"]), (len(self.keys), 0))
        client = self.cluster.s3()
        for key in self.keys:
            self.assertEqual(client.get_object(Bucket="data", Key=key)["Body"].read(), body(key))


class RunningNodes(DamageCase):
    @pytest.mark.early
    def test_segments_that_are_unlinked_or_cut_under_writes(self):
        unlinked, cut, _ = self.storage
        segments(unlinked)[0].unlink()
        self.put(3)
        self.wait_problem("was deleted")
        damaged = segments(cut)[0]
        os.truncate(damaged, 1_000_000)
        self.wait_problem("was truncated")
        self.cluster.wait_ready()
        self.put(3)
        self.assert_repaired(unlinked, cut)
        self.assertLessEqual(damaged.stat().st_size, 1_000_000)

    def test_a_deleted_chunks_directory_and_a_deleted_index(self):
        emptied, unindexed, _ = self.storage
        (emptied.data / "chunks").rename(self.cluster.directory / "removed")
        (unindexed.data / "chunks" / "index.sqlite").unlink()
        for node in (emptied, unindexed):
            wait_until("damage", lambda node=node: metric(node, "dst_disk_damage_pending") == 1)
        self.wait_problem("disk damage")
        self.assert_repaired(emptied, unindexed)


class StoppedNodes(DamageCase):
    def test_the_report_outlasts_a_restart_and_a_peer_that_is_down(self):
        node, emptied, peer = self.storage
        for each in self.storage:
            each.terminate()
        os.truncate(segments(node)[0], 0)
        shutil.rmtree(emptied.data / "chunks")
        self.cluster.wait_ready([node.start(), emptied.start()])
        self.wait_problem("lost their segment file")
        self.wait_problem("emptied or replaced")
        self.assertEqual(metric(node, "dst_chunks_stored"), 0)
        node.kill()
        self.cluster.wait_ready([node.start()])
        self.assertEqual(metric(node, "dst_disk_damage_pending"), 1)
        self.cluster.wait_ready([peer.start()])
        self.assert_repaired(node, emptied)

    def test_a_directory_that_is_swapped_for_an_older_copy(self):
        node = self.storage[0]
        older = self.cluster.directory / "older"
        node.terminate()
        shutil.copytree(node.data, older)
        self.cluster.wait_ready([node.start()])
        self.wait_healthy()
        self.put(5)
        self.restart(node)
        self.assertEqual(metric(node, "dst_disk_damage_found_total"), 0)
        node.data.rename(self.cluster.directory / "newer")
        older.rename(node.data)
        self.assertNotEqual(node.process.wait(60), 0)
        self.assertIn("was deleted or replaced", node.tail(20))
        self.cluster.wait_ready([node.start()])
        self.wait_problem("older copy")
        self.assert_repaired(node)

    def test_a_kill_is_no_damage(self):
        self.put(5)
        self.cluster.kill_all()
        self.cluster.start()
        self.wait_healthy()
        for node in self.storage:
            self.assertEqual(metric(node, "dst_disk_damage_found_total"), 0)


class OnlyCopy(OwnClusterCase):
    def readable(self, keys):
        client, found = self.cluster.s3(attempts=1), []
        for key in keys:
            try:
                self.assertEqual(client.get_object(Bucket="data", Key=key)["Body"].read(), body(key))
                found.append(key)
            except ClientError as error:
                self.assertGreaterEqual(error.response["ResponseMetadata"]["HTTPStatusCode"], 500)
        return found

    @pytest.mark.early
    def test_a_segment_that_is_whole_again_gives_its_chunks_back(self):
        """as when the node is started twice on a copy of its directory that is still in progress"""
        self.cluster = AllInOneCluster("segment", GARBAGE_GRACE="1s").start()
        node, client = self.cluster.nodes[0], self.cluster.s3()
        client.create_bucket(Bucket="data")
        keys = [f"key-{number}" for number in range(6)]
        for key in keys:
            client.put_object(Bucket="data", Key=key, Body=body(key))
        self.assertEqual(node.terminate(), 0)
        (segment,) = (node.data / "storage/chunks/segments").glob("segment-*")
        size = segment.stat().st_size
        with segment.open("rb") as file:
            written = file.read(2 * len(keys) * SIZE)

        def start_with(length):
            self.assertEqual(node.terminate(), 0)
            segment.write_bytes(written[:length])
            os.truncate(segment, length)
            self.cluster.start()

        start_with(2 * SIZE + SIZE // 2)
        self.assertEqual(self.readable(keys), keys[:2])
        start_with(4 * SIZE + SIZE // 2)
        self.assertEqual(self.readable(keys), keys[:4])
        client.put_object(Bucket="data", Key="newer", Body=body("newer"))
        keys.append("newer")
        # A chunk that was taken back and then deleted must not return with the others.
        client.delete_object(Bucket="data", Key=keys.pop(2))
        wait_until("the chunk is deleted", lambda: metric(node, "dst_chunks_stored") == 4)
        start_with(size)
        self.assertEqual(self.readable(keys), keys)
        self.assertEqual(metric(node, "dst_chunks_stored"), len(keys))
        node.kill()
        self.cluster.start()
        self.assertEqual(self.readable(keys), keys)
        check = self.cluster.dstnode("fsck", "--deep")
        self.assertEqual(check.returncode, 0, check.stdout + check.stderr)
