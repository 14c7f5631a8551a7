"""Chunks that nothing names go, and nothing else does."""

import re
import time
import unittest

import pytest
from botocore.exceptions import ClientError

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from content import MIB, content
from exposition import Scrape
from half_upload import HalfUpload
from rollback import copy_coordinators, metric, put_coordinators_back, put_many, total
from writers import Writers, verify


SWEEP_AGE = 10
# Longer than chunks live that nothing names.
STEADY_SECONDS = 2 * SWEEP_AGE


class Sweep(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("sweep", storage=3, SWEEP_AGE=f"{SWEEP_AGE}s", GARBAGE_GRACE="2s")

    def setUp(self):
        self.cluster.start()

    def used(self):
        """Bytes in use, by the storage nodes themselves: heartbeats come later."""
        total = 0
        for node in self.cluster.of("storage"):
            text = http_get(node.address, "/metrics")[1]
            total += int(float(re.search(r"^dst_used_bytes\{.*\} (.+)$", text, re.MULTILINE)[1]))
        return total

    def settled(self):
        """Bytes in use once nothing comes or goes any more: garbage and sweeps are through."""
        seen = [None, time.monotonic()]

        def is_steady():
            now = self.used()
            if now != seen[0]:
                seen[:] = [now, time.monotonic()]
            return time.monotonic() - seen[1] > STEADY_SECONDS

        wait_until("nothing comes or goes", is_steady, 180, 0.5)
        return seen[0]

    @pytest.mark.early
    def test_a_gateway_dies_in_mid_put(self):
        """what a killed gateway had written and not named goes; all that was acknowledged stays"""
        bucket = self.bucket()
        with Writers(self.cluster, bucket, count=4) as writers:
            writers.wait_for(60)
        before = self.settled()
        bodies = [content(f"half{number}", 40 * MIB) for number in range(3)]
        halves = [
            HalfUpload(self.cluster, bucket, f"half{number}", body, gateway=1)
            for number, body in enumerate(bodies)
        ]
        for half in halves:
            half.send(25 * MIB)
        # Two whole chunks of each, three copies.
        wait_until("the chunks are there", lambda: self.used() >= before + 3 * 3 * 16 * MIB, 60, 0.5)
        self.cluster.node("g2").kill()
        for half in halves:
            half.close()
        wait_until("the space is back", lambda: self.used() <= before, 120, 1)
        verify(self, self.cluster, writers)
        self.cluster.kill_all()
        self.cluster.start()
        verify(self, self.cluster, writers, gateway=1)
        wait_until("as much is in use as before", lambda: self.used() == before, 60, 1)

    @pytest.mark.core("garbage")
    def test_a_put_slower_than_the_sweep(self):
        """a PUT whose chunks were swept meanwhile is refused, never half there"""
        bucket = self.bucket()
        before = self.settled()
        body = content("slow", 20 * MIB)
        upload = HalfUpload(self.cluster, bucket, "slow", body, gateway=0)
        upload.send(17 * MIB)
        wait_until("the chunks are there", lambda: self.used() >= before + 3 * 16 * MIB, 60, 0.5)
        wait_until("they are swept", lambda: self.used() <= before, 120, 1)
        status, text = upload.finish()
        self.assertEqual(status, 503, text)
        self.assertIn("SlowDown", text)
        with self.assertRaises(ClientError) as raised:
            self.cluster.s3().get_object(Bucket=bucket, Key="slow")
        self.assertEqual(raised.exception.response["Error"]["Code"], "NoSuchKey")
        wait_until("nothing of it stays", lambda: self.used() <= before, 120, 1)
        self.cluster.s3().put_object(Bucket=bucket, Key="slow", Body=body)
        got = self.cluster.s3().get_object(Bucket=bucket, Key="slow")["Body"].read()
        self.assertEqual(got == body, True)

    def test_parts_wait_for_their_upload(self):
        """parts of an upload that stays open for longer than SWEEP_AGE are kept"""
        bucket = self.bucket()
        client = self.cluster.s3()
        body = content("parts", 10 * MIB)
        upload = client.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
        named = {"Bucket": bucket, "Key": "m", "UploadId": upload}
        parts = []
        for number in (1, 2):
            piece = body[(number - 1) * 5 * MIB : number * 5 * MIB]
            etag = client.upload_part(**named, PartNumber=number, Body=piece)["ETag"]
            parts.append({"PartNumber": number, "ETag": etag})
        before = self.settled()
        # What comes after the parts and is swept shows that they have been looked at too.
        stray = HalfUpload(self.cluster, bucket, "stray", content("stray", 20 * MIB), gateway=1)
        stray.send(9 * MIB)
        wait_until("a chunk is there", lambda: self.used() >= before + 3 * 8 * MIB, 60, 0.5)
        self.cluster.node("g2").kill()
        stray.close()
        wait_until("it is swept", lambda: self.used() <= before, 120, 1)
        client.complete_multipart_upload(**named, MultipartUpload={"Parts": parts})
        got = client.get_object(Bucket=bucket, Key="m")["Body"].read()
        self.assertEqual(got == body, True)


@pytest.mark.early
class Brake(ClusterCase):
    # More than one batch of the sweep.
    KEYS = [f"k{number}" for number in range(1020)]

    @classmethod
    def make_cluster(cls):
        return Cluster(
            "brake", coordinators=1, storage=3, gateways=1, SWEEP_AGE="10s", GARBAGE_GRACE="1s"
        )

    def brake_problems(self):
        return self.cluster.dstnode("status").stdout.count("the sweep brake is engaged")

    def test_an_undetected_rollback(self):
        """the sweep deletes nothing and says why, until the operator releases the hold"""
        cluster = self.cluster
        bucket = self.bucket()
        put_many(cluster, bucket, ["kept"])
        copy_coordinators(cluster)
        # That released the hold. The brake does not count chunks of the same second as a release.
        released = int(time.time())
        wait_until("the next second", lambda: int(time.time()) > released)
        put_many(cluster, bucket, self.KEYS)
        # The sweep fence must pass all of them at once, as it does for a copy older than a day.
        time.sleep(12)
        put_coordinators_back(cluster, detected=False)
        wait_until("every node reports the brake", lambda: self.brake_problems() >= 3, 90, 0.5)
        self.assertNotIn("hold", cluster.status())
        self.assertEqual(cluster.status_code(), 2)
        self.assertRegex(cluster.dstnode("status").stdout, r"10\d\d of 10\d\d chunks.*hold release")
        self.assertEqual(total(cluster, "dst_sweep_brake_engaged"), 3)
        self.assertEqual(total(cluster, "dst_chunks_swept_total"), 0)

        # The advice of the problem. The results take more than one page.
        self.assertEqual(cluster.dstnode("hold", "set").returncode, 0)
        listed = cluster.dstnode("salvage", "--dry-run").stdout
        self.assertEqual(
            sorted(re.findall(r"^would copy: [^/]+/(k\d+)~", listed, re.MULTILINE)), sorted(self.KEYS)
        )
        self.assertEqual(cluster.dstnode("hold", "release").returncode, 0)
        wait_until("the problem is gone", lambda: self.brake_problems() == 0, 20)
        wait_until("the chunks are swept", lambda: total(cluster, "dst_chunks_stored") == 3, 90, 0.5)
        body = cluster.s3().get_object(Bucket=bucket, Key="kept")["Body"].read()
        self.assertEqual(body, content("kept", 9000))


class ReturningNode(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(
            "returning", coordinators=1, storage=3, gateways=1, SWEEP_AGE="10s",
            GARBAGE_GRACE="1s", REPAIR_DELAY="15s",
        )

    def test_missed_deletions(self):
        """a node that missed many deletions sweeps them: the other nodes' tombstones explain them"""
        cluster, returning = self.cluster, self.cluster.node("s3")
        bucket = self.bucket()
        put_many(cluster, bucket, Brake.KEYS)
        wait_until("it has them", lambda: metric(returning, "dst_chunks_stored") >= len(Brake.KEYS))
        returning.kill()
        for keys in (Brake.KEYS[:1000], Brake.KEYS[1000:]):
            cluster.s3().delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": k} for k in keys]})
        wait_until(
            "it is marked lost",
            lambda: any(node["membership"] == "lost" for node in cluster.status()["nodes"]),
            90, 0.5,
        )
        wait_until("the others deleted them", lambda: total(cluster, "dst_chunks_stored") == 0)
        # Garbage collection no longer waits for it, and empties its queue.
        coordinator = cluster.node("c1")
        wait_until("an empty queue", lambda: Scrape(coordinator).value("dst_garbage_queue_entries") == 0)
        cluster.start()
        wait_until("it has swept them", lambda: metric(returning, "dst_chunks_stored") == 0, 90, 0.5)
        self.assertGreaterEqual(metric(returning, "dst_chunks_swept_total"), 1000)
        self.assertNotIn("sweep brake", returning.log.read_text())


if __name__ == "__main__":
    unittest.main()
