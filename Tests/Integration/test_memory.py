"""Who asks for more than there is memory for is told so; the gateway does not grow."""

import select
import unittest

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

    def test_more_uploads_than_memory(self):
        """of too many uploads at once some are told to slow down; the others are served"""
        limits = "ObjectStore/ObjectStoreLimits"
        budget = limit(limits, "memoryBytesMax")
        room = (budget - budget // limit(limits, "smallShare")) // limit(limits, "putStreamBytes")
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


if __name__ == "__main__":
    unittest.main()
