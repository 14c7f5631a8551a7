"""Stops single threads of a node that the test started, as a debugger does."""

import ctypes
import os
import re
from pathlib import Path

DETACH, SEIZE, INTERRUPT = 17, 0x4206, 0x4207
WAIT_ALL = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def ptrace(request, thread):
    if LIBC.ptrace(request, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), f"ptrace of thread {thread}")


class FrozenThreads:
    """Within `with`, the threads whose names match `pattern` do not run."""

    def __init__(self, node, pattern):
        self.node, self.pattern = node, pattern
        self.threads = set()

    def __enter__(self):
        self.freeze()
        assert self.threads, f"no thread is named {self.pattern}"
        return self

    def freeze(self):
        """May be repeated, for a pool that starts more threads."""
        for task in Path(f"/proc/{self.node.pid}/task").iterdir():
            thread = int(task.name)
            # Popen would take a stop of the main thread for the exit of the process.
            if thread in self.threads or thread == self.node.pid:
                continue
            try:
                if not re.fullmatch(self.pattern, (task / "comm").read_text().strip()):
                    continue
                ptrace(SEIZE, thread)
                ptrace(INTERRUPT, thread)
            except (FileNotFoundError, ProcessLookupError):
                continue  # The thread has exited.
            if os.WIFSTOPPED(os.waitpid(thread, WAIT_ALL)[1]):
                self.threads.add(thread)

    def __exit__(self, *_):
        for thread in self.threads:
            try:
                ptrace(DETACH, thread)
            except ProcessLookupError:
                os.waitpid(thread, WAIT_ALL)  # The process has exited.
