"""One cluster in three regions, formed from static seeds."""

import unittest

from cluster import wait_until
from cluster_case import ClusterCase
from content import KIB, content
from exposition import Scrape
from regions import Regions
from writers import Writers, verify


class ThreeRegions(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Regions(round_trip_ms=80)

    def setUp(self):
        wait_until("healthy", lambda: self.cluster.status_code() == 0, 120, 0.3)

    def test_reads_prefer_the_nearest_copy(self):
        """at 80 ms, a gateway reads only from the storage node of its own region"""
        bucket = self.bucket()
        objects = {f"k{number}": content(f"k{number}", 40 * KIB) for number in range(10)}
        writer, reader = self.cluster.s3(0), self.cluster.s3(1)
        for key, body in objects.items():
            writer.put_object(Bucket=bucket, Key=key, Body=body)

        def read_bytes():
            return [Scrape(n).value("dst_chunks_read_bytes_total") for n in self.cluster.of("storage")]

        def is_local():
            before = read_bytes()
            for key, body in objects.items():
                if reader.get_object(Bucket=bucket, Key=key)["Body"].read() != body:
                    raise ValueError(f"{key}: other bytes")
            return [new > old for old, new in zip(before, read_bytes())] == [False, True, False]

        wait_until("all reads are local", is_local, 40)

    def test_the_loss_of_a_region(self):
        """at 150 ms, writes continue without the leader's region, which then catches up"""
        self.cluster.set_round_trip(150)
        self.addCleanup(self.cluster.set_round_trip, 80)
        with Writers(self.cluster, self.bucket(), count=4, large=False) as writers:
            writers.wait_for(8)
            region = self.cluster.leader().name[1:]
            lost = [node for node in self.cluster.nodes if node.name[1:] == region]
            for node in lost:
                node.kill()
            writers.wait_for(12)
        self.cluster.start(seconds=120)
        wait_until("healthy", lambda: self.cluster.status_code() == 0, 120, 0.3)
        verify(self, self.cluster, writers, gateway=int(region) - 1)


if __name__ == "__main__":
    unittest.main()
