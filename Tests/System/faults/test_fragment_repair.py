"""What a storage node does for its own fragments, and what that costs."""

from cluster import http_get, wait_until
from content import MIB
from disk_case import metric, segments
from erasure_case import ErasureCase
from fragments import WAIT_SECONDS, wait_for_fragments

STORED, RECONSTRUCTED = "dst_fragments_stored", "dst_repair_reconstructed_fragments_total"


class FragmentRepair(ErasureCase):
    def fill(self, **settings):
        self.start(**settings)
        for number, size in enumerate((MIB, MIB + 1, 2 * MIB, 8 * MIB)):
            self.put(f"key-{number}", size)
        return self.fragments()

    def test_disk_damage(self):
        """two nodes lose their segments and one its index, and they recover at a low REPAIR_RATE"""
        fragments = self.fill(REPAIR_RATE="2MiB")
        running, restarted, reindexed = self.cluster.of("storage")[:3]
        for node in (restarted, reindexed):
            node.terminate()
        for path in (*segments(running), *segments(restarted), *reindexed.data.glob("chunks/index.sqlite*")):
            path.unlink()
        self.cluster.wait_ready([reindexed.start(), restarted.start()], WAIT_SECONDS)
        wait_until("the catch-up", lambda: http_get(restarted.address, "/ready?redundancy")[0] == 200, WAIT_SECONDS)
        wait_for_fragments(self.cluster, fragments)
        self.wait_healthy()
        for node in (running, restarted):
            self.assertEqual(metric(node, STORED), len(fragments))
            self.assertEqual(metric(node, RECONSTRUCTED), len(fragments))
        self.assertEqual(metric(reindexed, RECONSTRUCTED), 0)
        self.destroy("s4", "s5")
        self.read_all()

    def test_moves_only_copy(self):
        """a drain reconstructs nothing, and the drained node drops its fragments"""
        fragments = self.fill()
        self.cluster.wait_ready([self.cluster.add_storage("s6").start()], WAIT_SECONDS)
        self.command("drain", "s1")
        wait_for_fragments(self.cluster, fragments)
        self.assertEqual([metric(node, RECONSTRUCTED) for node in self.cluster.of("storage")], [0] * 6)
        wait_until("no strays", lambda: metric(self.cluster.node("s1"), STORED) == 0, WAIT_SECONDS, 1)
