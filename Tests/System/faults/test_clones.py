"""One identity, one process: a clone is refused, and a node that moves is not."""

import shutil
import unittest

from cluster import Cluster, free_ports, http_get, wait_until
from cluster_case import ClusterCase
from content import content

SIZE = 20_000


def copy_of(cluster, original, name):
    """A node at another address, with a copy of the running original's directory."""
    clone = cluster.add(original.role, name)
    original.pause()
    try:
        shutil.copytree(original.data, clone.data)
    finally:
        original.resume()
    return clone


class CloneCase(ClusterCase):
    def assert_refused(self, clone, original):
        def has_exited():
            if clone.is_running:
                self.was_ready |= http_get(clone.address, "/ready")[0] == 200
            return not clone.is_running

        self.was_ready = False
        pid = original.pid
        clone.start()
        wait_until(f"{clone.name} exits", has_exited)
        self.cluster.nodes.remove(clone)
        self.assertEqual(clone.process.returncode, 78, clone.tail())
        self.assertIn("this data directory is a clone", clone.tail())
        self.assertTrue(original.is_running and original.pid == pid, original.tail())
        wait_until("healthy", lambda: self.cluster.status_code() == 0)
        self.assertNotIn(clone.name, [node["label"] for node in self.cluster.status()["nodes"]])


class CloneTests(CloneCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("clones", storage=3, gateways=2)

    def test_a_clone_of_any_role_is_refused_before_it_listens(self):
        for name in ("c1", "s1", "g2"):
            original = self.cluster.node(name)
            clone = copy_of(self.cluster, original, f"{name}-clone")
            self.assert_refused(clone, original)
            self.assertNotIn("listening", clone.log.read_text())

    def test_the_leader_refuses_a_clone_that_does_not_find_its_original(self):
        for name in ("c2", "s2", "g2"):
            original = self.cluster.node(name)
            clone = copy_of(self.cluster, original, f"{name}-blind")
            (clone.data / "last-start.json").unlink()
            self.assert_refused(clone, original)
            self.assertFalse(self.was_ready, name)

    def test_a_node_that_changes_its_address_keeps_its_identity(self):
        bucket = self.bucket("moved")
        self.cluster.s3().put_object(Bucket=bucket, Key="k", Body=content("k", SIZE))
        before = {node["label"]: node["id"] for node in self.cluster.status()["nodes"]}
        moved = [self.cluster.node(name) for name in ("c3", "s3", "g2")]
        for node, port in zip(moved, free_ports(3), strict=True):
            node.kill()
            node.address = node.environment["LISTEN_ADDRESS"] = f"127.0.0.1:{port}"
            node.start()
        self.cluster.wait_ready()
        wait_until("healthy", lambda: self.cluster.status_code() == 0)
        nodes = {node["label"]: node for node in self.cluster.status()["nodes"]}
        for node in moved:
            self.assertEqual(nodes[node.name]["id"], before[node.name])
            self.assertEqual(nodes[node.name]["address"], node.address)
        body = self.cluster.s3(1).get_object(Bucket=bucket, Key="k")["Body"].read()
        self.assertEqual(body, content("k", SIZE))


class SoleCoordinatorCloneTests(CloneCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("clones", coordinators=1, storage=3, gateways=1)

    def test_a_clone_that_leads_itself_stops(self):
        original = self.cluster.node("c1")
        clone = copy_of(self.cluster, original, "c1-blind")
        (clone.data / "last-start.json").unlink()
        self.assert_refused(clone, original)


if __name__ == "__main__":
    unittest.main()
