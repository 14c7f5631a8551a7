"""Nodes that are short of CPU time keep their leader."""

import time

from all_in_one import AllInOneCluster
from cluster import wait_until
from cluster_case import ClusterCase
from slow_nodes import wait_for_health

# Less than the election timeout of 1 s, so that no follower campaigns, but more than half of it.
PERIOD_SECONDS = 0.6


def run_in_turns(first, second, periods):
    """The two sets of nodes share one CPU, whose time slices are half a period long."""
    try:
        for running, waiting in [(first, second), (second, first)] * periods:
            for node in waiting:
                node.pause()
            for node in running:
                node.resume()
            time.sleep(PERIOD_SECONDS / 2)
    finally:
        for node in first + second:
            node.resume()


class SharedCPU(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("starvation", 3, METADATA_RANGES=1)

    def setUp(self):
        wait_for_health(self.cluster.start())

    def keeps_its_leader(self):
        leader = self.cluster.leader()
        offset = len(leader.log.read_text())
        run_in_turns([leader], [node for node in self.cluster.nodes if node is not leader], 15)
        return "no longer leading a group group=system" not in leader.log.read_text()[offset:]

    def test_a_leader_that_reads_its_replies_late_stays(self):
        # A busy test machine can stretch a period beyond the election timeout, so there are several attempts.
        wait_until("15 periods with one leader", self.keeps_its_leader, 40)
