"""Inspects erasure-coded data in the nodes' files, independently of what the cluster reports."""

import sqlite3
import sys
from pathlib import Path

from cluster import wait_until
from content import MIB

sys.path.append(str(Path(__file__).resolve().parent.parent / "proof"))

from audit import Audit, is_coded

WAIT_SECONDS = 240
# 128 KiB and two tags.
CODED_BYTES_MIN = (128 << 10) + 2 * 16


def inspect(cluster):
    def read():
        try:
            return Audit(cluster)
        except sqlite3.Error as error:
            raise AssertionError(f"a checkpoint or a start is in progress: {error}") from error

    return wait_until("the nodes' files can be read", read)


def live_chunks(audit):
    return set().union(*audit.objects().values())


def coded_chunks(audit):
    return set(filter(is_coded, live_chunks(audit)))


def large_copies(audit):
    """Replicated chunks of objects that are not known to be below 128 KiB; an index lags its node's writes."""
    small = {chunk for held in audit.held.values() for chunk, place in held.items() if place[3] < CODED_BYTES_MIN}
    return {chunk for chunk in live_chunks(audit) - small if not is_coded(chunk)}


def set_profile(cluster, profile):
    """Retries, since the command is refused until enough nodes have joined."""

    def is_set():
        done = cluster.dstnode("erasure", "set", profile)
        assert done.returncode == 0, done.stdout + done.stderr
        return True

    wait_until(f"erasure set {profile}", is_set, pause=0.5)


def wait_for_none(cluster, find):
    """Waits until `find`, which takes an audit, returns nothing."""

    def has_none():
        found = list(find(inspect(cluster)))
        assert not found, f"{len(found)} left, such as {found[0]}"
        return True

    wait_until(f"no {find.__name__.replace('_', ' ')}", has_none, WAIT_SECONDS, 0.5)


def wait_for_fragments(cluster, expected):
    """Waits until each slot's node holds the same bytes as in an earlier `Audit.fragments()`."""
    assert expected, "nothing is coded"

    def missing_fragments(audit):
        found = audit.fragments()
        return [(chunk.hex(), found.get(chunk)) for chunk in expected if found.get(chunk) != expected[chunk]]

    wait_for_none(cluster, missing_fragments)


def wait_for_coded_writes(cluster, bucket):
    """Gateways write copies until they have seen a pool whose nodes are all up."""
    where = {"Bucket": bucket, "Key": "probe"}
    for gateway in range(len(cluster.endpoints)):
        client = cluster.s3(gateway, attempts=10)

        def is_write_coded(client=client):
            client.put_object(**where, Body=bytes(MIB))
            return any(map(is_coded, inspect(cluster).objects().get("probe", ())))

        wait_until("a coded write", is_write_coded, WAIT_SECONDS, 0.5)
        client.delete_object(**where)
