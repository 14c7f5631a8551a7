"""What nodes take of their machines, memory and open files, judged by what they may take."""

import os

from content import MIB
from memory import resident, resident_max

MEMORY, FILES = "MiB of memory", "open files"
# Three connections each way with each of ten neighbours, as many that broke a moment ago, those of
# clients, seven SQLite connections to each of five ranges, and what event loops need: some 250.
FILES_MAX = 512
# How many MiB, and how many files, a node may hold more when all has been read once more: caches
# that were not full, pieces that malloc keeps; second connections to neighbours, the last clients'.
GROWTH_MAX = 64


def open_files(node):
    """How many files and sockets a node has open; 0 where it has ended.

    Those of the disk that we play do not count, nor do segments of chunks, which may all be open;
    but those that were removed do.
    """
    directory, played = f"/proc/{node.pid}/fd", f"{node.disk.state.resolve()}/"
    count = 0
    try:
        numbers = os.listdir(directory)
    except OSError:
        return 0
    for number in numbers:
        try:
            path = os.readlink(f"{directory}/{number}")
        except OSError:
            # Closed meanwhile.
            continue
        is_segment = "/chunks/segments/" in path and not path.endswith(" (deleted)")
        count += not is_segment and not path.startswith(played)
    return count


def held(node):
    """What it holds just now."""
    return {MEMORY: resident(node)[0] // MIB, FILES: open_files(node)}


def greed(node):
    """What it has taken beyond its limits since its process began, in words. Of files, those that
    are open now: leaks add up."""
    taken = {MEMORY: resident(node)[1] // MIB, FILES: open_files(node)}
    return _beyond(node, taken, {MEMORY: resident_max(node.role) // MIB, FILES: FILES_MAX})


def growth(node, before):
    """What it holds beyond what it held `before`, and a little more, in words."""
    return _beyond(node, held(node), {what: count + GROWTH_MAX for what, count in before.items()})


def _beyond(node, taken, allowed):
    return [
        f"{node.name} has {count} {what}, {allowed[what]} are allowed"
        for what, count in taken.items() if count > allowed[what]
    ]
