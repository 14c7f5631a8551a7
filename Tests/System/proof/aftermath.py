"""What is looked at once nobody writes any more: that all agree; that a bad disk does no harm; that
nodes give back what they took."""

import sqlite3
import unittest
from contextlib import contextmanager

from audit import Audit
from cluster import wait_until
from usage import greed, growth, held
from writers import verify

# More than gateways' clocks were ahead and the longest grace; less than the hour that certificates
# begin in the past.
LATER_SECONDS = 50 * 60
SWEEP_AGE = "8s"
AGREE_SECONDS_MAX = 75
REPLACED_SECONDS_MAX = 40
# Well within the minute after which former holders hand on what a move has left with them.
IN_PLACE_SECONDS_MAX = 30
# Gateways close what a client has left open after 75 s.
GIVEN_BACK_SECONDS_MAX = 90


def restart_later(trial):
    """Starts everybody again at a time when all that was deleted, or never named, is due to go.

    Gateways keep their time: clients' signatures have one.
    """
    cluster = trial.cluster
    for node in cluster.nodes:
        if node.role != "gateway":
            node.clock.set(LATER_SECONDS)
        node.environment["SWEEP_AGE"] = SWEEP_AGE
    cluster.skewed = cluster.of("gateway")
    cluster.restart()
    cluster.wait_well()


def repair(trial, among=None, seconds=AGREE_SECONDS_MAX):
    """Until each chunk has its copies: also of objects that were overwritten since, for a while."""

    def are_there():
        missing = list(_audit(trial).missing(among))
        assert not missing, missing[:4]
        return True

    wait_until("missing copies are made", are_there, seconds, 0.5)


@contextmanager
def copies_in_place(trial):
    """What is written meanwhile, without a fault, has all its copies where the map says."""

    def named():
        return wait_until("an audit", lambda: _audit(trial)).named()

    before = named()
    yield
    repair(trial, named() - before, IN_PLACE_SECONDS_MAX)


def settle(trial):
    """Until catalogue and disks agree, in all that `audit` looks at."""

    def agree():
        wrong = _audit(trial).wrong()
        assert not wrong, wrong[:4]
        return True

    wait_until("catalogue and disks agree", agree, AGREE_SECONDS_MAX, 0.5)
    audit = _audit(trial)
    odd = audit.odd_copies()
    assert not odd, f"{len(odd)} copies are other bytes than their siblings: {sorted(odd)[:2]}"
    trial.tell("agree", f"catalogue and disks, on {len(audit.named())} chunks")


def rot(trial):
    """One disk rots, and a storage node is away: everything is read all the same, and bad copies
    that were come upon are replaced."""
    cluster, random = trial.cluster, trial.random
    # A gateway reads from its own zone first, so it comes upon what has rotted there.
    zone = cluster.node("g1").zone
    rotten = random.choice([node for node in cluster.of("storage") if node.zone == zone])
    away = random.choice([node for node in cluster.of("storage") if node.zone != zone])
    audit = _audit(trial)
    places = audit.places()
    for chunk, place in audit.held[rotten.name].items():
        # What is left where its partition was before is no copy any more, and is not made good.
        if rotten.name in audit.holders(chunk, places):
            _flip_a_bit(rotten, place, random)
    before = _audit(trial).odd_copies()
    trial.tell("rot", f"{len(before)} copies on {rotten.name}; {away.name} is away")
    away.kill()
    case = unittest.TestCase()
    for gateway in (0, 1):
        verify(case, cluster, trial.writers, gateway)
    cluster.restart()
    cluster.wait_well()

    def some_are_replaced():
        left = _audit(trial).odd_copies()
        assert left <= before, f"other copies have gone bad: {sorted(left - before)[:2]}"
        assert len(left) < len(before), f"all {len(left)} rotten copies are as they were"
        return True

    if before:
        wait_until("bad copies are replaced", some_are_replaced, REPLACED_SECONDS_MAX, 1)
    trial.tell("read", "all, and bad copies are replaced")


def rest(trial, before):
    """Until no node holds much more than `before`, though all was read again: what grows by that
    would grow for ever."""

    def is_given_back():
        greedy = [text for node in before for text in greed(node) + growth(node, before[node])]
        assert not greedy, greedy
        return True

    wait_until("memory and files are given back", is_given_back, GIVEN_BACK_SECONDS_MAX, 1)
    trial.tell("rest", "; ".join(f"{node.name} {held(node)}" for node in before))


def _audit(trial):
    try:
        return Audit(trial.cluster)
    except sqlite3.Error as error:
        # A checkpoint may be in the way; whoever waits asks again.
        raise AssertionError(f"no audit: {error}") from error


def _flip_a_bit(node, place, random):
    segment, offset, header, size = place
    at = offset + header + random.randrange(size)
    with open(node.data / "chunks" / "segments" / f"segment-{segment:08x}", "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << random.randrange(8)]))
