"""The source of the unfinished migration in a release fixture."""

import re
import threading

from synthetic_source import SyntheticSource


class StallingSource(SyntheticSource):
    """Responds for its first `available` versions, and stalls requests for the others.

    Its address is fixed: giving a migration another URL would replace the stored key and cursor.
    """

    VERSIONS, PER_KEY = 30, 2
    # Below the ports of `free_ports` and of outgoing connections.
    PORT = 7643
    allow_reuse_address = True

    def __init__(self, host, available):
        self.available, self.requested, self.changed = available, set(), threading.Condition()
        super().__init__(self.VERSIONS, self.PER_KEY, (host, self.PORT))

    def allow(self, available):
        with self.changed:
            self.available = available
            self.changed.notify_all()

    def close(self):
        self.allow(self.VERSIONS)
        super().close()

    def respond(self, target):
        if version := re.search(r"\?versionId=(\d+)$", target):
            with self.changed:
                self.requested.add(int(version[1]))
                self.changed.wait_for(lambda: int(version[1]) < self.available)
        return super().respond(target)
