"""A cluster with one node under valgrind's callgrind, whose counts hardly depend on the machine's load."""

import http.client
import re
import subprocess
from contextlib import closing
from dataclasses import dataclass

from cluster import Cluster

BATCHES, REQUESTS = 5, 20


@dataclass(frozen=True, order=True)
class Count:
    """For one request. The profile covers the whole batch."""

    instructions: int
    allocations: int
    profile: str


def send(connection, request, count):
    for _ in range(count):
        connection.request(*request)
        response = connection.getresponse()
        content = response.read()
        assert response.status == 200, content


class CountedCluster(Cluster):
    def __init__(self, role="gateway"):
        super().__init__("instructions", coordinators=1, storage=3, gateways=1)
        self._counted = self.of(role)[0]
        self._counted.command[:0] = [
            "valgrind", "--tool=callgrind", "--fair-sched=yes", "--compress-strings=no",
            f"--callgrind-out-file={self.directory / 'callgrind'}",
        ]

    def prepare(self):
        self.start(seconds=300).s3().create_bucket(Bucket="counted")

    def count(self, method, kibibytes):
        """Presigned requests, one at a time. Of several batches, the one with the least background work counts."""
        url = self.s3(signature_version="s3v4").generate_presigned_url(
            f"{method.lower()}_object", {"Bucket": "counted", "Key": f"folder/object-{kibibytes}"}
        )
        request = method, url.removeprefix(self.endpoint), bytes(kibibytes << 10) if method == "PUT" else None
        return min(self._batch(request) for _ in range(BATCHES))

    def _control(self, action):
        subprocess.run(["vgdb", f"--pid={self._counted.pid}", action], check=True, capture_output=True)

    def _batch(self, request):
        with closing(http.client.HTTPConnection(self.node("g1").address, timeout=60)) as connection:
            send(connection, request, 2)
            self._control("zero")
            send(connection, request, REQUESTS)
            self._control("dump")
        [file] = self.directory.glob("callgrind.*")
        profile = file.read_text()
        file.unlink()
        instructions = int(re.search(r"^totals: (\d+)", profile, re.MULTILINE)[1])
        allocations = sum(map(int, re.findall(r"^cfn=[mc]alloc(?:'\d+)?\ncalls=(\d+)", profile, re.MULTILINE)))
        return Count(instructions // REQUESTS, allocations // REQUESTS, profile)
