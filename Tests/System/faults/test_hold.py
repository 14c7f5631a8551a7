"""The hold, rollback detection, and the status report without a quorum."""

import json
import re
import shutil
import subprocess
import time
import unittest

import pytest
from botocore.exceptions import ClientError

from chunk_counts import chunk_counts, wait_for_chunks
from cluster import Cluster, http_get, wait_until
from content import KIB, content

BUCKET = "data"
SIZE = 100 * KIB
# Several times GARBAGE_GRACE and the pause between rounds of garbage collection.
QUIET_SECONDS = 6


class HoldCase(unittest.TestCase):
    """A cluster for each test, whose logs stay if it fails."""

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.cluster = Cluster("hold", storage=3, gateways=1, GARBAGE_GRACE="1s")
        try:
            return super().run(result)
        finally:
            self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def setUp(self):
        self.cluster.start()
        self.coordinators, self.gateway = self.cluster.of("coordinator"), self.cluster.node("g1")
        self.wait_status(0, "all is well")
        self.s3 = self.cluster.s3()
        self.s3.create_bucket(Bucket=BUCKET)

    def dstnode(self, *arguments, code=0):
        answer = self.cluster.dstnode(*arguments)
        self.assertEqual(answer.returncode, code, answer.stdout + answer.stderr)
        return answer.stdout + answer.stderr

    def wait_status(self, code, text):
        def status():
            said = self.dstnode("status", code=code)
            self.assertIn(text, said)
            return said

        return wait_until(f"status says '{text}'", status, 90, 0.3)

    def hold(self):
        return json.loads(self.dstnode("hold", "status", "--json"))

    def put(self, key):
        self.s3.put_object(Bucket=BUCKET, Key=key, Body=content(key, SIZE))

    def keys(self):
        keys = [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=BUCKET)["Contents"]]
        for key in keys:
            self.assertEqual(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read(), content(key, SIZE))
        return keys

    def assert_unavailable(self):
        with self.assertRaisesRegex(ClientError, "ServiceUnavailable"):
            self.cluster.s3(attempts=1).list_objects_v2(Bucket=BUCKET)

    def lose_newest_write(self, restored):
        """Stops all coordinators; `restored` get a copy of their directory that lacks one write."""
        self.put("before")
        for node in self.coordinators:
            node.terminate()
        for node in restored:
            subprocess.run(["cp", "-a", "--sparse=always", node.data, f"{node.data}.copy"], check=True)
        self.cluster.start()
        self.put("after")
        wait_for_chunks(self.cluster, 2)
        # A watch lasts a second, and brings the nodes the catalogue's position.
        time.sleep(3)
        for node in self.coordinators:
            node.kill()
        for node in restored:
            shutil.rmtree(node.data)
            shutil.move(f"{node.data}.copy", node.data)


class Hold(HoldCase):
    @pytest.mark.core("hold")
    def test_operator(self):
        """a hold stops garbage collection and survives restarts; its release resumes it"""
        self.assertEqual(self.hold(), {})
        self.assertIn("sweep brake", self.dstnode("hold", "release"))
        self.assertIn("no rollback to accept", self.dstnode("hold", "set", "--accept-rollback", code=1))
        for reason in ("x" * 256, "two\nlines"):
            self.assertIn("A reason has", self.dstnode("hold", "set", "--reason", reason, code=1))
        self.put("kept")
        self.put("deleted")
        wait_for_chunks(self.cluster, 2)
        self.dstnode("hold", "set", "--reason", "disk audit")
        self.assertIn("an operator set the hold (disk audit)", self.dstnode("status", code=2))
        hold = self.hold()
        self.assertEqual(json.loads(self.dstnode("hold", "set", "--reason", "other", "--json")), hold)
        self.s3.delete_object(Bucket=BUCKET, Key="deleted")
        self.cluster.kill_all()
        self.cluster.start()
        time.sleep(QUIET_SECONDS)
        self.assertEqual(set(chunk_counts(self.cluster).values()), {2})
        self.assertEqual(self.cluster.status()["hold"], hold["hold"])
        newest = json.loads(self.dstnode("upgrade", "status", "--json"))["targetFeatureVersion"]
        self.wait_metrics(hold=1, feature_version=newest)
        self.assertIn("the cluster now deletes", self.dstnode("hold", "release"))
        self.assertEqual(self.hold(), {})
        wait_for_chunks(self.cluster, 1)
        self.wait_status(0, "all is well")
        self.wait_metrics(hold=0)
        self.assertEqual(self.keys(), ["kept"])

    def wait_metrics(self, **values):
        def are_reported():
            text = http_get(self.coordinators[0].address, "/metrics")[1]
            found = dict(re.findall(r"^dst_(\w+)\{.*\} (.+)$", text, re.MULTILINE))
            return all(float(found.get(name, -1)) == value for name, value in values.items())

        wait_until(f"metrics {values}", are_reported)

    def test_all_directories_replaced(self):
        """coordinators started on older copies serve on hold, and status says what to do"""
        self.lose_newest_write(self.coordinators)
        self.cluster.start()
        said = self.wait_status(2, "the catalogue was rolled back to an older copy")
        for text in ("are paused", "are missing", "valid again", "dstnode salvage", "dstnode hold release"):
            self.assertIn(text, said)
        self.assertEqual(self.hold()["hold"]["cause"], "rollback")
        self.put("new")
        self.assertEqual(self.keys(), ["before", "new"])
        wait_for_chunks(self.cluster, 3)
        self.assertIn("not salvaged", self.dstnode("hold", "release"))
        self.wait_status(0, "all is well")

    @pytest.mark.early
    def test_survivor_absent(self):
        """two restored coordinators are refused without the third, until the rollback is accepted"""
        survivor, *restored = self.coordinators
        self.lose_newest_write(restored)
        for node in restored:
            node.start()
        said = self.wait_status(2, "dstnode hold set --accept-rollback")
        self.assertIn(f"{survivor.name} ({survivor.address})", said)
        wait_until("the gateway is not ready", lambda: not self.gateway.is_ready())
        self.assertIn(survivor.name, self.hold()["unresolvedRollback"])
        self.assert_unavailable()
        self.assertIn("503", self.dstnode("hold", "release", code=1))
        for _ in range(2):
            self.assertIn("rolled back", self.dstnode("hold", "set", "--accept-rollback"))
        self.assertEqual(self.keys(), ["before"])
        self.assertEqual(self.hold().keys(), {"hold"})
        wait_for_chunks(self.cluster, 2)


class WithoutQuorum(HoldCase):
    def check_one_survivor(self):
        survivor, *gone = self.coordinators
        said = self.wait_status(2, "the quorum is lost")
        self.assertIn("missing: " + ", ".join(f"{node.name} ({node.address})" for node in gone), said)
        self.assertIn(f"`dstnode recover` on {survivor.name}", said)
        report = self.cluster.status()
        states = {node["label"]: node["state"] for node in report["nodes"]}
        unknown = dict.fromkeys(("s1", "s2", "s3", "g1"), "unknown")
        self.assertEqual(states, {"c1": "up", "c2": "down", "c3": "down", **unknown})
        self.assertTrue(report["isStale"])
        self.assertEqual(self.hold(), {"isStale": True})

    def test_status(self):
        """status names the missing coordinators, also through a restarted gateway"""
        survivor, unresponsive, dead = self.coordinators
        unresponsive.pause()
        dead.kill()
        self.check_one_survivor()
        # The paused node never responds, so a report shows that status does not wait for it.
        self.assertIn(f"missing: {unresponsive.name} ", self.dstnode("status", code=2))
        unresponsive.kill()
        self.assert_unavailable()
        self.assertIn("503", self.dstnode("key", "list", code=1))
        self.assertIn("see `dstnode status`", self.dstnode("node", "list", code=1))

        # It knows no state, and discovery finds only the survivor.
        self.gateway.kill()
        self.gateway.environment["SEED_NODES"] = survivor.address
        self.gateway.start()
        self.check_one_survivor()

        survivor.kill()
        said = self.wait_status(2, "dstnode restore")
        self.assertIn(survivor.address, said)
        self.gateway.kill()
        self.gateway.start()
        self.wait_status(2, f"no coordinator answers: {survivor.address} is unreachable\n")

        self.cluster.start()
        self.wait_status(0, "all is well")
