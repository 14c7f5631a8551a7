"""The tests of test_live on NODE_TYPE=all, where one scrape target has three roles."""

import subprocess
import urllib.request

import test_live
from all_in_one import AllInOneCluster


class ThreeNodes(test_live.Live):
    @classmethod
    def make_nodes(cls):
        return AllInOneCluster("monitoring", 3, METRICS_TOKEN=cls.token)

    def test_quorum(self):
        """the loss of two nodes pages"""
        self.assert_alerts(self.cluster.nodes[1:], [("/pager", {"alertname": "DstorageQuorumLost"})])


class OneNode(test_live.Live):
    # A node without seeds has no discovery source, and one without DATA_PATHS reports no disks.
    inapplicable_rules = ("DstorageDiscoveryFailing", "DstorageDiskFailed")

    @classmethod
    def make_nodes(cls):
        return AllInOneCluster("monitoring", METRICS_TOKEN=cls.token)

    def test_exposition(self):
        """promtool accepts /metrics, and no series appears twice"""
        request = urllib.request.Request(
            f"{self.cluster.endpoint}/metrics", headers={"Authorization": f"Bearer {self.token}"}
        )
        with urllib.request.urlopen(request, timeout=60) as response:
            text = response.read().decode()
        done = subprocess.run(
            ["promtool", "check", "metrics"], input=text, capture_output=True, text=True, timeout=60,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        series = [line.rpartition(" ")[0] for line in text.splitlines() if not line.startswith("#")]
        self.assertCountEqual(series, set(series))
        self.assertEqual(text.count("\nprocess_start_time_seconds{"), 1)

    def test_killed_node(self):
        """the loss of the only node pages"""
        self.assert_alerts(self.cluster.nodes, [("/pager", {"alertname": "DstorageClusterUnreachable"})])
