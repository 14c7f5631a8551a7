"""`dstnode salvage` after the coordinators were put back to an older copy."""

import json
import unittest
import urllib.parse

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from content import MIB, content
from half_upload import HalfUpload
from rollback import copy_coordinators, put_coordinators_back, put_many, total

LONG_KEY = "é" * 512


class Salvage(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("salvage", coordinators=1, storage=3, gateways=2, SWEEP_AGE="20s")

    def salvage(self, *flags, code=0):
        answer = self.cluster.dstnode("salvage", "--json", *flags)
        self.assertEqual(answer.returncode, code, answer.stderr)
        return json.loads(answer.stdout)

    def refusal(self, *flags):
        answer = self.cluster.dstnode("salvage", *flags)
        self.assertEqual((answer.returncode, answer.stdout), (1, ""), answer.stderr)
        return answer.stderr

    def upload(self, key, parts, upload=None):
        client = self.cluster.s3()
        named = {"Bucket": "old", "Key": key}
        upload = upload or client.create_multipart_upload(**named, ContentType="a/b")["UploadId"]
        for number, body in parts:
            client.upload_part(**named, UploadId=upload, PartNumber=number, Body=body)
        return upload

    def complete(self, key, upload):
        client = self.cluster.s3()
        named = {"Bucket": "old", "Key": key, "UploadId": upload}
        parts = [
            {"PartNumber": part["PartNumber"], "ETag": part["ETag"]}
            for part in client.list_parts(**named)["Parts"]
        ]
        return client.complete_multipart_upload(**named, MultipartUpload={"Parts": parts})["ETag"]

    def lose_writes(self):
        """Returns what must come back: (bucket, key, completeness, bytes, ETag), in order."""
        client = self.cluster.s3()
        client.create_bucket(Bucket="old")
        put_many(self.cluster, "old", ["kept"])
        head, tail = content("head", 5 * MIB), content("tail", 70_000)
        begun = self.upload("spans", [(1, head)])
        copy_coordinators(self.cluster)
        client.create_bucket(Bucket="new")
        client.put_object(Bucket="new", Key="inline", Body=b"not salvageable")
        lost = []
        for bucket, key, size in (
            ("new", "dir/large", 9 * MIB),
            ("new", "line\nbreak", 9000),
            ("new", LONG_KEY, 9000),
            ("old", "kept", 20_000),
            ("old", "kept", 30_000),
        ):
            body = content(key, size)
            etag = client.put_object(Bucket=bucket, Key=key, Body=body, ContentType="a/b")["ETag"]
            lost.append((bucket, key, "whole", body, etag))
        gap = self.upload("gap", [(1, head), (3, tail)])
        lost.append(("old", "gap", "incomplete", head + tail, self.complete("gap", gap)))
        self.upload("spans", [(2, content("replaced", 50_000)), (2, tail)], begun)
        lost.append(("old", "spans", "unconfirmed", head + tail, self.complete("spans", begun)))
        self.leave_half("broken").close()
        self.cluster.node("g2").start()
        put_coordinators_back(self.cluster)
        return sorted(lost, key=lambda entry: entry[:2])

    def leave_half(self, key, kill=True):
        before = total(self.cluster, "dst_chunks_stored")
        half = HalfUpload(self.cluster, "old", key, content(key, 10 * MIB), gateway=1)
        half.send(9 * MIB)
        # A write quorum: a node whose heartbeat a new leader has not seen yet gets no copy.
        wait_until(
            "its first chunk is stored",
            lambda: total(self.cluster, "dst_chunks_stored") >= before + 2,
        )
        if kill:
            self.cluster.node("g2").kill()
        return half

    def check_copies(self, report, lost):
        client = self.cluster.s3()
        copies = sorted(
            (entry for entry in report["objects"] if "salvagedKey" in entry),
            key=lambda entry: (entry["bucket"], entry["key"], entry["salvagedKey"]),
        )
        self.assertEqual(
            [(entry["bucket"], entry["key"], entry["completeness"]) for entry in copies],
            [entry[:3] for entry in lost],
        )
        listed = client.list_objects_v2(Bucket="lost-found")["Contents"]
        self.assertEqual({o["Key"] for o in listed}, {entry["salvagedKey"] for entry in copies})
        for entry, (bucket, key, completeness, body, etag) in zip(copies, lost):
            got = client.get_object(Bucket="lost-found", Key=entry["salvagedKey"])
            self.assertTrue(got["Body"].read() == body, key)
            self.assertEqual((got["ETag"], got["ContentType"]), (etag, "a/b"))
            self.assertEqual(got["Metadata"]["salvage-completeness"], completeness)
            rest = urllib.parse.unquote(got["Metadata"].get("salvage-key-rest", ""))
            self.assertEqual(entry["salvagedKey"].rsplit("~", 1)[0] + rest, f"{bucket}/{key}")

    def test_lost_objects_come_back(self):
        """lost PUTs and uploads are copied once, gaps are reported, and the copies outlast the sweep"""
        cluster, client = self.cluster, self.cluster.s3()
        self.assertIn("dstnode hold set", self.refusal())
        lost = self.lose_writes()
        # A restarted gateway refuses chunks until the new leader has heard from a quorum.
        cluster.s3(1, attempts=10).put_object(Bucket="old", Key="probe", Body=bytes(9000))
        in_flight = self.leave_half("in-flight", kill=False)

        dry = self.salvage("--dry-run")
        self.assertEqual(dry["summary"]["copiedBytes"], sum(len(entry[3]) for entry in lost))
        self.assertEqual([bucket["Name"] for bucket in client.list_buckets()["Buckets"]], ["old"])
        self.assertEqual(
            [(e["key"], e["completeness"]) for e in dry["objects"] if e["action"] == "skipped"],
            [("broken", "incomplete")],
        )
        self.assertEqual(dry["summary"]["leftOut"], 1)
        in_flight.close()

        client.create_bucket(Bucket="lost-found")
        self.assertIn("--bucket", self.refusal())
        self.assertEqual(self.salvage("--dry-run", "--bucket", "lost-found")["summary"]["copied"], 7)
        client.delete_bucket(Bucket="lost-found")
        self.assertIn("InvalidBucketName", self.refusal("--bucket", "Not/Valid"))

        report = self.salvage()
        self.check_copies(report, lost)
        cluster.node("s3").kill()
        again = self.salvage(code=2)["summary"]
        self.assertEqual((again["copied"], again["alreadyCopied"]), (0, 7))
        self.assertEqual(list(again["skippedNodes"]), ["s3"])
        cluster.start()
        text = cluster.dstnode("salvage", gateway=1).stdout
        self.assertIn("missing parts: 2", text)
        self.assertNotIn("line\nbreak", text)

        self.assertEqual(total(cluster, "dst_chunks_swept_total"), 0)
        self.assertEqual(cluster.dstnode("hold", "release").returncode, 0)
        # The chunks of the lost writes: 6 of PUTs, 4 of parts and 1 of the broken PUT.
        wait_until("they are swept", lambda: total(cluster, "dst_chunks_swept_total") >= 3 * 11, 120)
        self.check_copies(report, lost)


class MovedPartitions(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("moved", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def test_the_restored_map_names_only_replaced_nodes(self):
        """objects are read and salvaged from a node that the restored catalogue has never seen"""
        cluster = self.cluster
        bucket = self.bucket("moved")
        put_many(cluster, bucket, ["a", "b", "c"])
        copy_coordinators(cluster)
        put_many(cluster, bucket, ["lost"])
        cluster.add_storage("s2")
        cluster.start()
        drained = cluster.dstnode("drain", "s1", seconds=300)
        self.assertEqual(drained.returncode, 0, drained.stderr)
        cluster.node("s1").kill()
        cluster.nodes.remove(cluster.node("s1"))
        put_coordinators_back(cluster)
        client = cluster.s3(attempts=1)
        for key in "abc":
            body = client.get_object(Bucket=bucket, Key=key)["Body"].read()
            self.assertEqual(body, content(key, 9000))
        # Each read succeeded at its first attempt, without waiting for s1 to be marked lost.
        (old,) = (node for node in cluster.status()["nodes"] if node["label"] == "s1")
        self.assertEqual(old["membership"], "member")
        self.assertIn("would copy: moved/lost~", cluster.dstnode("salvage", "--dry-run").stdout)

        # Once the old node is removed, the map gives its partitions to the new one.
        wait_until("s1 is removed", lambda: not cluster.dstnode("node", "remove", "--force", "s1").returncode)
        wait_until("the cluster takes writes", lambda: not cluster.dstnode("salvage").returncode, 120, 1)
        (copy,) = client.list_objects_v2(Bucket="lost-found")["Contents"]
        body = client.get_object(Bucket="lost-found", Key=copy["Key"])["Body"].read()
        self.assertEqual(body, content("lost", 9000))


if __name__ == "__main__":
    unittest.main()
