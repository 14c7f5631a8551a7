"""Who asks for more than there is memory for is told so; the gateway does not grow."""

import select
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from content import MIB, content
from half_upload import HalfUpload
from memory import limit, resident, resident_max

# What docs/deploy/sizing.md tells operators to give a node of any role.
DOCUMENTED_BYTES = 512 * MIB
TOO_MANY = 16


class Budgets(unittest.TestCase):
    def test_budgets_fit_the_machine(self):
        """no role's budgets add up to more memory than operators are told to give it"""
        for role in ("coordinator", "storage", "gateway"):
            self.assertLessEqual(resident_max(role), DOCUMENTED_BYTES, role)


class Crowd(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("crowd", storage=3, gateways=1)

    @pytest.mark.early
    def test_more_uploads_than_memory(self):
        """of too many uploads at once some are told to slow down; the others are served"""
        limits = "ObjectStore/ObjectStoreLimits"
        budget = limit(limits, "memoryBytesMax")
        room = (budget - budget // limit(limits, "smallRequestDivisor")) // limit(limits, "putStreamBytes")
        bucket = self.bucket()
        # Large enough to count as a whole stream.
        body = content("crowd", 2 * MIB)
        uploads = [
            HalfUpload(self.cluster, bucket, f"k{number}", body, gateway=0)
            for number in range(room + TOO_MANY)
        ]

        def refused():
            """Those that are answered before they have sent a byte, having waited a while."""
            sockets = [upload.connection.sock for upload in uploads]
            ready = select.select(sockets, [], [], 0)[0]
            found = [upload for upload in uploads if upload.connection.sock in ready]
            assert len(found) == TOO_MANY, f"{len(found)} of {len(uploads)}"
            return found

        # Meanwhile small requests are served.
        s3 = self.cluster.s3(attempts=1)
        s3.put_object(Bucket=bucket, Key="small", Body=body[:1000])
        self.assertEqual(s3.get_object(Bucket=bucket, Key="small")["Body"].read(), body[:1000])
        for upload in wait_until("those without room are refused", refused, 30):
            uploads.remove(upload)
            status, text = upload.answer()
            self.assertEqual(status, 503, text)
            self.assertIn("SlowDown", text)
        for upload in uploads:
            upload.send(MIB)
        for upload in uploads:
            status, text = upload.finish()
            self.assertEqual(status, 200, text)
        # All that they held is free again.
        self.cluster.s3(attempts=1).put_object(Bucket=bucket, Key="later", Body=body)
        peak = resident(self.cluster.node("g1"))[1]
        self.assertLessEqual(peak, resident_max("gateway"), "bytes that g1 has taken at most")

    def test_downloads_reuse_their_buffers(self):
        """a gateway does not fault new pages in for each large GET"""
        s3, bucket, body = self.cluster.s3(), self.bucket(), content("reused", 4 * MIB)
        s3.put_object(Bucket=bucket, Key="large", Body=body)
        stat = Path(f"/proc/{self.cluster.node('g1').pid}/stat")

        def download(_):
            self.assertTrue(s3.get_object(Bucket=bucket, Key="large")["Body"].read() == body)

        def minor_faults_after(downloads):
            with ThreadPoolExecutor(4) as pool:
                list(pool.map(download, range(downloads)))
            return int(stat.read_text().rpartition(")")[2].split()[7])

        warm = minor_faults_after(40)
        # An object is 1,024 pages.
        self.assertLess((minor_faults_after(200) - warm) / 200, 40)


if __name__ == "__main__":
    unittest.main()
