"""The work of a gateway for a small request stays within a budget."""

import platform

import pytest

from cluster_case import OwnClusterCase
from instruction_counts import CountedCluster

# A quarter above the counts in docs/internals/performance.md, for the background work on a busy machine.
BUDGETS = {"PUT": 600_000, "GET": 440_000, "HEAD": 375_000}


@pytest.mark.skipif(platform.machine() != "x86_64", reason="the budgets are for x86-64")
class Instructions(OwnClusterCase):
    def test_small_requests(self):
        self.cluster = CountedCluster()
        self.cluster.prepare()
        for method, budget in BUDGETS.items():
            with self.subTest(method):
                instructions = self.cluster.count(method, 1).instructions
                print(f"{method}: {instructions} instructions")
                self.assertLess(instructions, budget)
