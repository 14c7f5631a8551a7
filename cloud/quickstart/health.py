"""Decides whether a cluster is healthy.

The roll scripts run it as `python3 -m quickstart.health CLIENT.ENV [ROLE=COUNT]...`.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from .console import Failure, run_command
from .gateway import Gateway


def problems(report: Mapping[str, Any]) -> list[str]:
    """What `dstnode status` reports, and repairs that are still queued."""
    found = list(report.get("problems", []))
    if report.get("isStale"):
        return found or ["the coordinators have no leader"]
    voters = {voter for item in report["ranges"] for voter in item["voters"]}
    for node in report["nodes"]:
        membership, state = node["membership"], node["state"]
        is_needed = node["partitions"] > 0 or node["id"] in voters
        if membership == "left" or (membership == "lost" and not is_needed):
            continue
        is_stopped_gateway = node["role"] == "gateway" and state == "stopped"
        is_drained = membership == "draining" and node["partitions"] == 0
        if membership == "lost":
            found.append(f"{node['label']} is lost and not yet replaced")
        elif state != "up" and not is_stopped_gateway and not is_drained:
            found.append(f"{node['label']} is {state}")
        found += [f"{node['label']}: {problem}" for problem in node["problems"]]
    found += [f"{r['name']} has no leader" for r in report["ranges"] if not r.get("leader")]
    if count := report["partitions"]["underReplicated"]:
        found.append(f"{count} partitions are under-replicated")
    if count := report["partitions"].get("missingCopies"):
        found.append(f"{count} chunk copies await repair")
    return found


def missing_nodes(report: Mapping[str, Any], counts: Mapping[str, int]) -> dict[str, str]:
    """By role. A cluster does not miss a node that never joined, so `problems` lacks these."""
    roles = [
        node["role"]
        for node in report["nodes"]
        if node["state"] == "up" and node["membership"] == "member"
    ]
    return {
        role: f"{roles.count(role)} of {count} {role} nodes are up"
        for role, count in counts.items()
        if roles.count(role) < count
    }


def outdated_nodes(report: Mapping[str, Any], release: str) -> list[str]:
    return [
        f"{node['label']} runs dstnode {node['version']}, but the package is {release}"
        for node in report["nodes"]
        if node["state"] == "up" and node["membership"] == "member" and node["version"] != release
    ]


def _check() -> None:
    report = Gateway.from_client_env(Path(sys.argv[1])).status()
    counts = {role: int(count) for role, count in (word.split("=") for word in sys.argv[2:])}
    if found := [*missing_nodes(report, counts).values(), *problems(report)]:
        raise Failure("; ".join(found))


if __name__ == "__main__":
    sys.exit(run_command("cluster health", _check))
