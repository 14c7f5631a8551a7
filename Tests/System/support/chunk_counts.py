"""Counts chunks on the storage nodes themselves: the cluster's status lags by a heartbeat."""

import re
from typing import Any

from cluster import http_get, wait_until


def chunk_counts(cluster: Any) -> dict[str, int | None]:
    """By storage node; None while a node is still opening its store."""
    counts = {}
    for node in cluster.of("storage"):
        metrics = http_get(node.address, "/metrics")[1]
        found = re.search(r"^dst_chunks_stored\{.*\} (.+)$", metrics, re.MULTILINE)
        counts[node.name] = int(float(found[1])) if found else None
    return counts


def wait_for_chunks(cluster: Any, count: int) -> None:
    """Waits until every storage node holds exactly `count` chunks."""

    def is_reached() -> bool:
        counts = chunk_counts(cluster)
        assert set(counts.values()) == {count}, counts
        return True

    wait_until(f"{count} chunks on each storage node", is_reached, 180, 0.2)
