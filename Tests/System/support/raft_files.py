"""What a coordinator's Raft log and catalogue files hold, and how to bring about snapshots and leaders."""

import struct
from dataclasses import dataclass, field
from pathlib import Path

from cluster import wait_until
from sqlite_files import connect

SEGMENTS = "raft-log/raft-*.log"
RESTARTS_MAX = 10
# As RecordHeader.swift and LogItem.swift describe them, without the fields that are not needed here.
RECORD, ITEM = struct.Struct("<6xH16xII"), struct.Struct("<BB2xII4x")
BATCH = 2
ENTRY, MARK, RESET = 1, 3, 4
COMMAND = 1


@dataclass
class RangeLog:
    """Indexes in the log of one range."""

    # The entries up to here are only in the catalogue.
    compacted: int = 0
    # Of the last snapshot that a leader has sent.
    snapshot: int = 0
    last: int = 0
    commands: list[int] = field(default_factory=list)


def log_items(segment: Path):
    """The kind, payload kind, range and body of each item."""
    with segment.open("rb") as file:
        while len(header := file.read(RECORD.size)) == RECORD.size and any(header):
            record_kind, length, count = RECORD.unpack(header)
            payload = file.read(length + -length % 8)
            # The head of a segment begins with two numbers.
            offset = 0 if record_kind == BATCH else 8
            for _ in range(count):
                kind, payload_kind, number, size = ITEM.unpack_from(payload, offset)
                offset += ITEM.size + size
                yield kind, payload_kind, number, payload[offset - size : offset]


def range_logs(coordinator: Path) -> dict[str, RangeLog]:
    """By the name of the range."""
    logs: dict[str, RangeLog] = {}
    for segment in sorted(coordinator.glob(SEGMENTS)):
        for kind, payload_kind, number, body in log_items(segment):
            log = logs.setdefault(f"range-{number}" if number else "system", RangeLog())
            if kind == ENTRY:
                log.last = int.from_bytes(body[8:16], "little")
                log.commands = [index for index in log.commands if index < log.last]
                log.commands += [log.last] if payload_kind == COMMAND else []
            elif kind in (MARK, RESET):
                log.compacted = int.from_bytes(body[:8], "little")
                log.last = max(log.last, log.compacted)
                if kind == RESET:
                    log.snapshot, log.last, log.commands = log.compacted, log.compacted, []
    return logs


def applied_index(coordinator: Path, name: str) -> int:
    with connect(coordinator / f"catalogue/{name}.sqlite", "ro") as database:
        return database.execute("SELECT value FROM registers WHERE slot = 1").fetchone()[0]


def unapplied_commands(coordinator: Path) -> dict[str, int]:
    """For each range, how many commands are in the log and not in the catalogue."""
    counts = {}
    for name, log in range_logs(coordinator).items():
        applied = applied_index(coordinator, name)
        counts[name] = sum(index > applied for index in log.commands)
    return counts


def catch_up_by_snapshot(cluster, follower):
    """Starts a stopped coordinator once the two others have dropped entries that it lacks, in every range."""
    others = [node for node in cluster.of("coordinator") if node is not follower]
    known = range_logs(follower.data)

    def is_beyond(node, position):
        logs = range_logs(node.data)
        return all(getattr(logs[name], position) > log.last for name, log in known.items())

    # Each start begins a segment, and a log of more than three segments is compacted.
    for _ in range(RESTARTS_MAX):
        lagging = [node for node in others if not is_beyond(node, "compacted")]
        if not lagging:
            break
        for node in lagging:
            assert node.terminate() == 0, node.tail()
        cluster.wait_ready([node.start() for node in lagging], 120)
        for node in lagging:
            wait_until("the compaction", lambda node=node: len(list(node.data.glob(SEGMENTS))) <= 3)
    cluster.wait_ready([follower.start()], 120)
    wait_until(f"{follower.name} has a snapshot of each range", lambda: is_beyond(follower, "snapshot"))


def make_leader(cluster, leader):
    """Of three coordinators with one data range. `leader` alone gets the newest entries, and one other stays down."""
    behind, absent = (node for node in cluster.of("coordinator") if node is not leader)
    behind.terminate()
    bucket, s3 = f"led-by-{leader.name}", cluster.s3(attempts=10)
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="newest", Body=b"entry")
    absent.kill()
    behind.start()
    cluster.wait_ready([behind, *cluster.of("gateway")])
