"""An instance refresh of the coordinators, with REPAIR_DELAY at its default."""

import unittest

from cluster import Cluster, free_ports, wait_until
from cluster_case import ClusterCase


class InstanceRefresh(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("refresh", storage=1, gateways=1, REPLICATION_FACTOR=1)

    def start_coordinators(self, *names):
        """Starts new coordinators and waits until all coordinators are ready."""
        seeds = ",".join(node.address for node in self.cluster.of("coordinator"))
        for name, port in zip(names, free_ports(len(names)), strict=True):
            self.cluster._add("coordinator", name, port, SEED_NODES=seeds).start()
        self.cluster.wait_ready(self.cluster.of("coordinator"))

    def kill(self, *nodes):
        for node in nodes:
            node.kill()
            self.cluster.nodes.remove(node)

    def wait_for_voters(self, *names):
        def voters():
            report = self.cluster.status()
            labels = {node["id"]: node["label"] for node in report["nodes"]}
            return {
                frozenset(labels.get(voter) for voter in group["voters"])
                for group in report["ranges"]
            }

        wait_until(f"the voters are {names}", lambda: voters() == {frozenset(names)}, pause=0.5)

    def test_a_refresh_keeps_three_voters(self):
        """coordinators that are replaced one by one, then all at once, leave three live voters"""
        bucket, s3 = self.bucket(), self.cluster.s3()
        s3.put_object(Bucket=bucket, Key="before", Body=b"before")

        # A surge of one. The leader goes first, by kill -9; the others get SIGTERM.
        leader = self.cluster.leader()
        followers = [node for node in self.cluster.of("coordinator") if node is not leader]
        self.start_coordinators("second-1")
        self.kill(leader)
        for name, old in zip(("second-2", "second-3"), followers, strict=True):
            self.start_coordinators(name)
            self.assertEqual(old.terminate(), 0)
            self.cluster.nodes.remove(old)
        self.wait_for_voters("second-1", "second-2", "second-3")

        # Two more coordinators make five voters. With a third, the old ones may all stop at once.
        old = self.cluster.of("coordinator")
        self.start_coordinators("third-1", "third-2")
        self.wait_for_voters("second-1", "second-2", "second-3", "third-1", "third-2")
        self.start_coordinators("third-3")
        self.kill(*old)
        self.wait_for_voters("third-1", "third-2", "third-3")

        def is_removed():
            return self.cluster.dstnode("node", "remove", "second-1").returncode == 0

        wait_until("a stopped coordinator is removed without force", is_removed, pause=0.5)

        # Any one of the three may fail.
        self.kill(self.cluster.node("third-1"))
        s3.put_object(Bucket=bucket, Key="after", Body=b"after")
        for key in ("before", "after"):
            self.assertEqual(s3.get_object(Bucket=bucket, Key=key)["Body"].read(), key.encode())


if __name__ == "__main__":
    unittest.main()
