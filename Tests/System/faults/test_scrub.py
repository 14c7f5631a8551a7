"""`dstnode scrub`, the scrub's settings, and its position across restarts."""

import json
import time
from typing import ClassVar

import pytest

from cluster import wait_until
from disk_case import DiskCase, chunk_offsets, corrupt, metric


class Requested(DiskCase):
    settings: ClassVar = {"SCRUB_INTERVAL": "off"}

    @pytest.mark.early
    def test_a_corrupt_copy_is_replaced(self):
        corrupt(self.storage[1], min(chunk_offsets(self.storage[1])))
        requested = time.time()
        self.assertEqual(list(self.scrub("start", "s2")), ["s2"])
        last = self.wait_scrubbed()
        totals = [last["s2"][name] for name in ("chunks", "corrupt", "repaired")]
        self.assertEqual(totals, [20, 1, 1])
        self.assertIsNone(last["s1"])
        age = metric(self.storage[1], "dst_scrub_last_age_seconds")
        self.assertGreaterEqual(time.time() - age, requested - 1, "the age is that of this scrub")
        self.assertIn("never", self.cluster.dstnode("scrub", "status").stdout)

    def test_a_node_that_is_down_or_unknown(self):
        for name in ("s9", "g1", "a/b"):
            answer = self.cluster.dstnode("scrub", "start", name)
            self.assertEqual(answer.returncode, 1)
            self.assertIn(f"No storage node has the name or id '{name}'", answer.stderr)
        self.storage[2].kill()
        self.assertEqual(self.scrub("status")["s3"]["state"], "down")
        self.assertEqual(self.cluster.dstnode("scrub", "start", "s3").returncode, 2)
        self.cluster.wait_ready([self.storage[2].start()])

    def test_copies_that_cannot_be_replaced_go_to_the_census(self):
        chunk = max(chunk_offsets(self.storage[0]))
        for node in self.storage:
            node.terminate()
            corrupt(node, chunk)
        self.cluster.start()
        wait_until("all nodes", lambda: self.cluster.dstnode("scrub", "start").returncode == 0)
        self.wait_scrubbed()
        self.wait_problem("corrupt chunks")
        self.restart(self.storage[0])
        self.assertEqual(metric(self.storage[0], "dst_chunks_corrupt"), 1)
        wait_until(
            "the census to take over",
            lambda: "corrupt chunks" not in json.dumps(self.cluster.status()),
            120,
        )
        self.assertEqual(self.cluster.status_code(), 2)
        self.assertIn("key-", self.cluster.dstnode("fsck").stdout)


class Scheduled(DiskCase):
    settings: ClassVar = {"SCRUB_INTERVAL": "2s", "SCRUB_RATE": "200KiB"}

    def test_the_position_survives_a_restart(self):
        def halfway():
            current = self.scrub("status", "s1")["s1"].get("current", {})
            return 8 <= current.get("chunks", 0) <= 14 and current

        before = wait_until("half of a round", halfway, 120)
        self.restart(self.storage[0])
        node = wait_until("s1", lambda: (n := self.scrub("status")["s1"]).get("last") and n)
        same = [
            found for found in (node.get("current"), node["last"])
            if found and found["startedMilliseconds"] == before["startedMilliseconds"]
        ]
        self.assertGreaterEqual(same[0]["chunks"], before["chunks"])
        wait_until(
            "the end of that round",
            lambda: self.scrub("status")["s1"]["last"]["startedMilliseconds"]
            >= before["startedMilliseconds"],
        )
        self.assertLess(metric(self.storage[0], "dst_chunks_scrubbed_total"), 20)
