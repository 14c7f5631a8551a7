"""A trial is as good as what it notices: known bugs are put back, one at a time."""

import os
import unittest

import pytest

from cluster import DSTNODE
from on_request import on_request
from test_power import deleted_stays_deleted
from trial import NotBegun, knows_bugs, run

pytestmark = pytest.mark.long

# A build that knows bugs (scripts/test mutations).
PROGRAM = os.environ.get("DSTNODE_BUGS") or DSTNODE
SECONDS = 10
# What is told of bytes that were acknowledged and are gone, by whoever looks first: the audit, the
# history, the writers, the crowd.
LOST = r"miss their copy|key-|\d+ of \d+ objects|once-"


@unittest.skipUnless(
    os.environ.get("DSTNODE_BUGS") or knows_bugs(PROGRAM), "needs a build with mutations: DSTNODE_BUGS"
)
class Bugs(unittest.TestCase):
    """Those that a trial notices whatever its seed: each by another of its means."""

    seconds_max = 1200

    def setUp(self):
        self.assertTrue(knows_bugs(PROGRAM), f"{PROGRAM} has no mutations")

    def notices(self, bug, seed=1):
        with self.assertRaises(AssertionError, msg=f"{bug} goes unnoticed") as raised:
            run(seed, SECONDS, bug, PROGRAM)
        self.assertNotIsInstance(raised.exception, NotBegun, f"{raised.exception}")
        return f"{raised.exception}"

    def test_skip_if_match(self):
        """of two who change the same version both succeed: the history is not linearizable"""
        self.assertIn("key-", self.notices("skip-if-match"))

    @on_request
    def test_read_without_round(self):
        """a leader that was cut off reads what is stale: the history is not linearizable"""
        self.assertIn("key-", self.notices("read-without-round"))

    @on_request
    def test_ack_before_log_sync(self):
        """entries are acknowledged before the log is synced: a power cut takes them"""
        self.assertRegex(self.notices("ack-before-log-sync"), LOST)

    @on_request
    def test_ack_before_chunk_sync(self):
        """a chunk is acknowledged before its segment is synced: a power cut takes it"""
        self.assertRegex(self.notices("ack-before-chunk-sync"), LOST)

    @on_request
    def test_apply_twice(self):
        """a command whose answer was lost is applied again: a writer or the integrity check finds out"""
        self.assertRegex(self.notices("apply-twice"), "key-|once-|miss their copy|the table of references")

    @on_request
    def test_unknown_is_unavailable(self):
        """a gateway that gives up removes chunks that were named: objects can't be read"""
        self.assertRegex(self.notices("unknown-is-unavailable"), LOST)

    @on_request
    def test_overwrite_leaks_chunks(self):
        """an overwritten object's chunks are never removed: the audit or the integrity check finds them"""
        self.assertRegex(self.notices("overwrite-leaks-chunks"), r"no object's|records \d+ chunk references")

    @on_request
    def test_tombstone_unsynced(self):
        """tombstones are not synced: after a power cut deleted chunks are back"""
        with self.assertRaises(AssertionError) as raised:
            deleted_stays_deleted(program=PROGRAM, DST_BUG="tombstone-unsynced")
        self.assertIn("named by nothing", f"{raised.exception}")

    @on_request
    def test_read_unverified(self):
        """a corrupt copy is taken for good: it is never replaced"""
        self.assertIn("rotten", self.notices("read-unverified"))


if __name__ == "__main__":
    unittest.main()
