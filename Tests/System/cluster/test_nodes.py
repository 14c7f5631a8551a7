"""What an operator decides about nodes: drain, undrain, remove."""

import unittest

import pytest

from cluster import Cluster, free_ports, wait_until
from cluster_case import ClusterCase
from raw_s3 import RawS3, response
from writers import Writers, verify


class NodeCase(ClusterCase):
    """What the classes share."""

    def dstnode(self, *arguments):
        return self.cluster.dstnode(*arguments)

    def report(self, label):
        nodes = self.cluster.status()["nodes"]
        return next((node for node in nodes if node["label"] == label), None)


class Nodes(NodeCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("nodes", storage=4, gateways=1, REPAIR_DELAY="60s")

    def test_one_coordinator_is_enough_to_be_found(self):
        """a node that knows of one coordinator alone finds the leader through it, whichever it is"""
        for coordinator in self.cluster.of("coordinator"):
            node = self.cluster._add(
                "gateway", f"by-{coordinator.name}", free_ports(1)[0],
                SEED_NODES=coordinator.address,
            )
            try:
                node.start()
                self.cluster.wait_ready([node], seconds=30)
            finally:
                node.kill()
                self.cluster.nodes.remove(node)

    def test_a_begun_drain_is_taken_back(self):
        """a storage node that was undrained takes its share again"""
        self.assertIn(self.dstnode("drain", "s3", "--wait", "0s").returncode, (0, 2))
        self.assertEqual(self.report("s3")["membership"], "draining")
        self.assertEqual(self.dstnode("node", "undrain", "s3").returncode, 0)
        wait_until("s3 has its share", lambda: self.report("s3")["partitions"] > 2000)
        self.assertEqual(self.report("s3")["membership"], "member")

    @pytest.mark.core("node-remove")
    def test_a_drained_node_holds_nothing_and_is_removed_for_good(self):
        """a storage node is drained under load, stopped, removed, and not let in again"""
        bucket = self.bucket()
        with Writers(self.cluster, bucket) as writers:
            writers.wait_for(50)
            drained = self.dstnode("drain", "s4", "--wait", "120s")
            self.assertEqual(drained.returncode, 0, drained.stdout + drained.stderr)
            writers.wait_for(50)
        report = self.report("s4")
        self.assertEqual((report["membership"], report["partitions"]), ("draining", 0))
        running = self.dstnode("node", "remove", "s4")
        self.assertNotEqual(running.returncode, 0)
        self.assertIn("is running", running.stderr)
        node = self.cluster.node("s4")
        self.assertEqual(node.terminate(), 0)
        # A drained node that is gone is nothing to complain of.
        wait_until("all is well", lambda: self.cluster.status_code() == 0)
        removed = self.dstnode("node", "remove", "s4")
        self.assertEqual(removed.returncode, 0, removed.stderr)
        self.assertEqual(self.report("s4")["membership"], "left")
        verify(self, self.cluster, writers)
        node.start()
        wait_until("the removed node ends", lambda: not node.is_running, 60)
        self.assertIn("was removed from the cluster", node.tail())
        self.cluster.nodes.remove(node)


class Replaced(NodeCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("replaced", storage=4, gateways=1, REPAIR_DELAY="10s")

    def test_a_drained_node_that_is_gone_is_removed(self):
        """a drained node whose machine is gone leaves nothing behind to complain of"""
        drained = self.dstnode("drain", "s4", "--wait", "120s")
        self.assertEqual(drained.returncode, 0, drained.stdout + drained.stderr)
        node = self.cluster.node("s4")
        node.kill()
        self.cluster.nodes.remove(node)
        wait_until("s4 is removed", lambda: self.report("s4")["membership"] == "left", 90)
        wait_until("all is well", lambda: self.cluster.status_code() == 0)


class LostEarlier(NodeCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("lost-earlier", coordinators=1, storage=4, gateways=1, REPAIR_DELAY="10s")

    def test_a_node_that_was_lost_before_the_leaders_term_can_be_removed(self):
        """a new leader has never heard from a lost node, and must not take it to be running"""
        node = self.cluster.node("s3")
        node.kill()
        self.cluster.nodes.remove(node)
        wait_until("s3 holds nothing", lambda: self.report("s3")["partitions"] == 0, 120)
        self.assertEqual(self.report("s3")["membership"], "lost")
        coordinator = self.cluster.node("c1")
        coordinator.kill()
        coordinator.start()
        self.cluster.wait_ready()
        removed = self.dstnode("node", "remove", "s3")
        self.assertEqual(removed.returncode, 0, removed.stderr)
        self.assertEqual(self.report("s3")["membership"], "left")


class TooFew(NodeCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("too-few", storage=3, gateways=1)

    def test_what_would_lose_copies_is_refused(self):
        """no drain below the number of copies, none of nodes without data"""
        for name, reason in (
            ("s1", "add one first"),
            ("c1", "holds no chunks"),
            ("g1", "holds no chunks"),
            ("nobody", "No node has the name"),
        ):
            answer = self.dstnode("drain", name, "--wait", "0s")
            self.assertNotEqual(answer.returncode, 0, name)
            self.assertIn(reason, answer.stderr)

    @pytest.mark.early
    def test_who_holds_copies_is_not_removed(self):
        """a stopped node that is still a replica node is removed by force only"""
        node = self.cluster.node("s3")
        self.assertEqual(node.terminate(), 0)
        wait_until("s3 is stopped", lambda: self.report("s3")["state"] == "stopped")
        answer = self.dstnode("node", "remove", "s3")
        self.assertNotEqual(answer.returncode, 0)
        self.assertIn("is still a replica node", answer.stderr)
        node.start()
        self.cluster.wait_ready([node])


class LaggingGateway(NodeCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("lagging", coordinators=1, storage=2, gateways=2, REPLICATION_FACTOR=1)

    def drain_through_paused_gateway(self, name, change):
        """Sends the drain to g2, which is paused from before `change` until the request has arrived."""
        gateway = self.cluster.node("g2")
        client = RawS3(self.cluster.endpoints[1], self.cluster.access_key, self.cluster.secret_key)
        path = f"/-/admin/v1/nodes/{name}/drain"
        with client.connect() as connection:
            # The gateway has accepted the connection before it is paused.
            connection.sendall(client.head("GET", "/"))
            self.assertEqual(response(connection).status, 200)
            gateway.pause()
            try:
                change()
                connection.sendall(client.head("POST", path))
            finally:
                gateway.resume()
            answer = response(connection)
        if answer.status != 503:
            return answer
        # After a pause of several seconds, the gateway refuses requests until it has caught up.
        self.cluster.wait_ready([gateway])
        return client.request("POST", path)

    def test_a_drain_is_checked_against_the_leaders_state(self):
        """a lagging gateway refuses to drain the last node, and accepts the drain once another has joined"""

        def drain_s1():
            # The gateway's pending watch is answered with the first of these changes.
            for command in (("drain", "s2", "--wait", "0s"), ("node", "undrain", "s2"), ("drain", "s1", "--wait", "0s")):
                done = self.dstnode(*command)
                self.assertIn(done.returncode, (0, 2), done.stderr)

        refused = self.drain_through_paused_gateway("s2", drain_s1)
        self.assertEqual(refused.status, 400, refused.body)
        self.assertIn(b"add one first", refused.body)
        self.assertEqual(self.report("s2")["membership"], "member")

        def add_s3():
            # Likewise, the pending watch is answered when g3 joins.
            self.cluster.wait_ready([self.cluster.add("gateway", "g3").start()])
            self.cluster.wait_ready([self.cluster.add_storage("s3").start()])

        accepted = self.drain_through_paused_gateway("s2", add_s3)
        self.assertLess(accepted.status, 300, accepted.body)
        self.assertEqual(self.report("s2")["membership"], "draining")


class Alone(NodeCase):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster("alone", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)
        del cluster.node("c1").environment["SEED_NODES"]
        return cluster

    def test_a_lone_coordinator_needs_no_seeds(self):
        """a coordinator that forms a cluster alone is ready without SEED_NODES"""
        bucket = self.bucket()
        s3 = self.cluster.s3()
        s3.put_object(Bucket=bucket, Key="k", Body=b"one of each")
        self.assertEqual(s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"one of each")
        self.assertEqual(self.cluster.status_code(), 0)


if __name__ == "__main__":
    unittest.main()
