"""A memory limit for a node, in a cgroup that ends with the test."""

import os
import re
import secrets
import unittest
from pathlib import Path

from cluster import Node

ROOT = Path("/sys/fs/cgroup")


class MemoryCgroup:
    """Works with both versions of cgroups. The node gets no swap."""

    def __init__(self, limit_bytes: int) -> None:
        own = re.search(r"^\d+:memory:/(.*)$", Path("/proc/self/cgroup").read_text(), re.MULTILINE)
        self.is_version_1 = own is not None
        parent = ROOT
        if own:
            # A container may have its own cgroup mounted as the root.
            parent = next((path for path in (ROOT / "memory" / own[1], ROOT / "memory") if path.is_dir()), ROOT)
        self.path = parent / f"dst-test-{secrets.token_hex(4)}"
        if not os.access(parent, os.W_OK):
            raise unittest.SkipTest("needs the right to create a cgroup")
        self.path.mkdir()
        limit = self.path / ("memory.limit_in_bytes" if own else "memory.max")
        if not limit.exists():
            self.close()
            raise unittest.SkipTest("needs the memory controller of cgroups")
        limit.write_text(str(limit_bytes))
        swap = self.path / ("memory.swappiness" if own else "memory.swap.max")
        if swap.exists():
            swap.write_text("0")

    def close(self) -> None:
        self.path.rmdir()

    def enclose(self, node: Node) -> Node:
        """The node starts in this cgroup from now on."""
        node.command = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.path), *node.command]
        return node

    def kills(self) -> int:
        """How often the kernel has killed a process here for lack of memory."""
        events = (self.path / ("memory.oom_control" if self.is_version_1 else "memory.events")).read_text()
        return int(dict(line.split() for line in events.splitlines())["oom_kill"])
