"""What a node's process has taken of the machine's memory, and what its role may take."""

import re
from pathlib import Path

from content import KIB, MIB

SOURCES = Path(__file__).resolve().parents[3] / "Sources"
# Beside its budgets: the program itself, its connections, and what malloc keeps for later.
ALLOWANCE_BYTES = 128 * MIB
# METADATA_RANGES, and the system's.
RANGES = 4 + 1


def resident(node):
    """Bytes just now, and at most since the process began; 0 of one that has ended."""
    try:
        status = Path(f"/proc/{node.pid}/status").read_text()
    except OSError:
        return 0, 0
    found = dict(re.findall(r"^(VmRSS|VmHWM):\s+(\d+) kB$", status, re.M))
    return tuple(int(found.get(name, 0)) * KIB for name in ("VmRSS", "VmHWM"))


def limit(file, name):
    """A number that the program bounds itself by, from its source."""
    [path] = SOURCES.glob(f"*/{file}.swift")
    text = path.read_text()
    found = re.search(rf" (?:let|var) {name} = (\d+)(?: << (\d+))?$", text, re.M)
    assert found, f"{file}.swift has no plain number {name}"
    return int(found[1]) << int(found[2] or 0)


def resident_max(role):
    """Bytes that a node may ever take: its budgets, all of them used up, and the allowance."""
    if role == "gateway":
        budget = limit("ObjectStore/ObjectStoreLimits", "memoryBytesMax")
    elif role == "storage":
        budget = limit("ChunkStore/ChunkStoreLimits", "waitingImageBytesMax")
    else:
        catalogue, raft = "Catalogue/CatalogueLimits", "Raft/RaftConfiguration"
        readers = limit(catalogue, "readersMax") * limit(catalogue, "readerCacheKiB")
        caches = (limit(catalogue, "writerCacheKiB") + readers) * KIB
        entries = limit(raft, "unappliedBytesMax") + limit(raft, "tailBytesMax")
        messages = limit("RaftGroups/RaftHostLimits", "messageBytesQueuedMax")
        budget = RANGES * (caches + entries) + messages
    return budget + ALLOWANCE_BYTES
