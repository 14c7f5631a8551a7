"""One node is stopped or has a stalled disk: no request fails, and `status` names the node."""

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from slow_nodes import busiest_range, slow_disk, stopped, wait_for_health, with_slow_disks
from steady_load import SteadyLoad


class SlowNode(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return with_slow_disks(Cluster("slow-node", storage=3, gateways=1, METADATA_RANGES=1))

    def setUp(self):
        wait_for_health(self.cluster)
        self.load = SteadyLoad(self.cluster, self.bucket(), size=20_000, rate=30)

    def tearDown(self):
        self.assertEqual(self.load.errors, [])

    def wait_for_status(self, text):
        wait_until(f"status says '{text}'", lambda: text in self.cluster.dstnode("status").stdout, pause=0.5)

    def wait_for_writes(self):
        count = len(self.load.latencies["PUT"]) + 10
        wait_until("more writes", lambda: len(self.load.latencies["PUT"]) >= count)

    def test_stalled_storage_node(self):
        with self.load, slow_disk(self.cluster.node("s2")):
            self.wait_for_status("storage node s2 is slow")
            self.wait_for_status("its disk is stalled")
            named = [node["label"] for node in self.cluster.status()["nodes"] if node["problems"]]
            self.assertEqual(named, ["s2"])
        wait_for_health(self.cluster)
        done = self.cluster.dstnode("fsck")
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_leader_with_slow_disk(self):
        name = busiest_range(self.cluster)
        leader = self.cluster.leader(name)
        with self.load, slow_disk(leader, 400):
            self.wait_for_status(f"{leader.name}: its disk is slow")
            self.wait_for_writes()
            self.assertIsNot(self.cluster.leader(name), leader)

    def test_stopped_leader(self):
        with self.load, stopped(self.cluster.leader(busiest_range(self.cluster))):
            self.wait_for_writes()
