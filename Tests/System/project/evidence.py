"""The tables of docs/internals/testing.md, generated from the marker `core` of the Python tests.

A topic also names Swift tests and simulator scenarios. test_evidence.py checks that CI always runs those.
`evidence.py LOG...` fails unless these logs of pytest show that each cited Python test has passed.
"""

import ast
import re
import sys
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
SUITES = ("Tests", "cloud/tests")


class Topic(NamedTuple):
    title: str
    swift_tests: str = ""
    scenarios: str = ""


GUARANTEES = {
    "durability": Topic("acknowledged writes stay readable", "ObjectStoreTests ChunkStoreTests RaftLogTests", "mixed"),
    "single-node": Topic("a single node survives crashes and a full volume", "CatalogueBudgetTests AutomaticCapacityTests"),
    "consistency": Topic("linearizable keys, exact listings", "RangeModelTests", "mixed"),
    "consensus": Topic("one cluster, one leader per term, no forgotten vote", "RaftTests", "mixed"),
    "lost-disk": Topic("a lost disk loses nothing", "PlacementTests PartitionPlannerTests", "lost-disk"),
    "erasure": Topic("erasure coding survives M lost nodes", "ErasureCodingTests ObjectStoreTests", "erasure-loss"),
    "corruption": Topic("corrupt bytes are never served, and are replaced", "ChunkStoreTests StorageNodeTests"),
    "catalogue-damage": Topic(
        "a damaged catalogue deletes nothing, and heals or is reported", "PageChecksumTests RangeRepairTests ChunkSweepTests"
    ),
    "one-machine": Topic("one machine survives the loss of a disk", "ReplicaPlanTests VoterPlanTests"),
    "slow-disks": Topic("slow disks elect a leader", "SlowDiskTests SyncTimeTests"),
    "access": Topic("no access without a signature or certificate", "S3Tests GatewayTests WireTests"),
    "bounds": Topic("bounded queues and memory", "GatewayTests WireTests"),
    "clients": Topic("stock S3 clients work", "S3Tests"),
    "releases": Topic("each release's data stays readable", "SupportedFeatureVersionsTests UpgradePlanTests"),
    "rollback": Topic("an older catalogue deletes nothing", "RollbackPlanTests", "restore"),
    "delivery": Topic("every change reaches its targets", "ChangeLogTests DeliveryTests ReplicaTests"),
    "backup": Topic("a backup with data survives the loss of every disk", "BackupTests RestoreTests"),
    "keys": Topic("a discarded encryption key loses nothing", "KeyRingTests"),
}
DELETIONS = {
    "delete": Topic("S3's deletes, which object lock stops"),
    "purge": Topic("MinIO's forced delete of a prefix"),
    "force-delete": Topic("MinIO's forced delete of a bucket"),
    "lifecycle": Topic("lifecycle rules"),
    "garbage": Topic("garbage collection and the sweep"),
    "undo": Topic("the undo history's expiry, `undo rewind` and `undo purge`"),
    "hold": Topic("`hold release` and `hold set --accept-rollback`"),
    "node-remove": Topic("`node drain` and `node remove`"),
    "force-remove": Topic("`node remove --force`"),
    "disk-remove": Topic("`disk drain` and `disk remove`"),
    "lower-factor": Topic("lowering `REPLICATION_FACTOR`"),
    "conversion": Topic("`erasure set`, whose conversion deletes the old copies"),
    "recover": Topic("`restore` and `recover`, which replace a catalogue"),
    "prune": Topic("`backup delete`, `backup prune` and the schedule's retention"),
    "backup-cancel": Topic("`backup cancel`"),
    "cancel-restore": Topic("`backup cancel-restore`"),
    "migrate": Topic("a migration, which follows its source's deletions, and `migrate cancel`"),
    "reclaim": Topic("`migrate reclaim`"),
    "migrate-rollback": Topic("the rollback of a migration or a take-over"),
    "replicate": Topic("replication of deletions"),
    "target-remove": Topic("`target remove --force`"),
    "clear": Topic("`notification clear` and `replication clear`"),
    "user-delete": Topic("`account delete`, `key delete` and `iam user delete`"),
    "adopt": Topic("`encryption adopt`, which replaces the key ring"),
    "compose-down": Topic("`compose/down --volumes`"),
    "package-purge": Topic("purging the package, which may delete the keys"),
    "destroy": Topic("destroying a cloud deployment"),
    "format": Topic("formatting a cloud instance's disk"),
}
TOPICS = GUARANTEES | DELETIONS


def marks(path):
    """Yields a topic and a filter for each argument of the marker `core` on a class or a test."""
    for case in ast.parse(path.read_text()).body:
        if isinstance(case, ast.ClassDef):
            methods = [(f"{case.name}.{one.name}", one) for one in case.body if isinstance(one, ast.FunctionDef)]
            for name, node in [(case.name, case), *methods]:
                for decorator in node.decorator_list:
                    if isinstance(decorator, ast.Call) and ast.unparse(decorator.func) == "pytest.mark.core":
                        yield from ((ast.literal_eval(topic), f"{path.stem}.{name}") for topic in decorator.args)


def cited_tests():
    """By topic, the path and the filter of each marked class or test."""
    found = defaultdict(list)
    for suite in SUITES:
        for path in sorted((ROOT / suite).rglob("test_*.py")):
            for topic, name in marks(path):
                found[topic].append((path.relative_to(ROOT), name))
    return found


def without_a_pass(cited, log):
    """Those of the cited classes and tests that pytest's summary does not list as passed."""
    passed = re.findall(r"(?m)^PASSED (\S+)", log)
    identifiers = {"::".join((str(path), *name.split(".")[1:])) for path, name in cited}
    return sorted(one for one in identifiers if not any(f"{test}::".startswith(f"{one}::") for test in passed))


def tables():
    tests = cited_tests()

    def spans(names):
        return ", ".join(f"`{name}`" for name in names.split())

    def table(heading, topics, *columns):
        rows = [[heading, *columns]]
        for key, topic in topics.items():
            cells = {
                "Swift tests": spans(topic.swift_tests),
                "scenarios": spans(topic.scenarios),
                "real processes": ", ".join(f"[`{name}`](../../{path})" for path, name in tests[key]),
            }
            rows.append([topic.title, *(cells[column] for column in columns)])
        lines = ["| " + " | ".join(row) + " |\n" for row in rows]
        return "".join([lines[0], "|---" * len(rows[0]) + "|\n", *lines[1:]])

    return "\n".join((
        table("guarantee", GUARANTEES, "Swift tests", "scenarios", "real processes"),
        table("way to delete data", DELETIONS, "real processes"),
    ))


if __name__ == "__main__":
    every_test = [test for tests in cited_tests().values() for test in tests]
    if missing := without_a_pass(every_test, "\n".join(Path(log).read_text(errors="replace") for log in sys.argv[1:])):
        sys.exit("\n".join(f"error: the manual cites {test}, which did not pass in the core" for test in missing))
