"""The workloads of one client that does one thing at a time. Reads start with a cold page cache."""

import random
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from machine_limits import Machine, seconds_of
from s3_connection import KIB, MIB, Connection
from workloads import Bucket, Sample

LARGE = 128 * MIB
# Of a workload of ranges or medium objects.
REQUESTS = 32

Requests = Sequence[Callable[[Connection], None]]
# The seconds that each stage needs for one request.
Stages = dict[str, float]


@dataclass(frozen=True)
class Stream:
    name: str
    size: int
    requests: Callable[[Bucket, int], Requests]
    stages: Callable[[Machine, int], Stages]
    connections = 1

    @property
    def unit(self) -> str:
        return "MiB/s" if self.size >= MIB else "requests/s"

    def measure(self, bucket: Bucket, seconds: float) -> Sample:
        """Sends a fixed number of requests, however long they take."""
        requests = self.requests(bucket, self.size)
        bucket.nodes.drop_caches()
        # A store may still be busy with what was written before.
        time.sleep(0.2)
        with bucket.connect() as s3:
            latencies = [seconds_of(partial(request, s3)) for request in requests]
        return Sample(self._rate(sum(latencies) / len(latencies)), latencies)

    def limits(self, machine: Machine) -> dict[str, float]:
        return {stage: self._rate(seconds) for stage, seconds in self.stages(machine, self.size).items()}

    def _rate(self, seconds: float) -> float:
        return (self.size / MIB if self.unit == "MiB/s" else 1) / seconds


def put(bucket: Bucket, size: int) -> Requests:
    return [partial(bucket.put, size=size)]


def get(bucket: Bucket, size: int) -> Requests:
    objects = bucket.stored(size, 1 if size == LARGE else REQUESTS)
    random.shuffle(objects)
    return [partial(Connection.verify, key=key, expected=body) for key, body in objects]


def copy(bucket: Bucket, size: int) -> Requests:
    ((source, body),) = bucket.stored(size, 1)
    key, _ = bucket.new_object(size)
    bucket.written[size].append((key, body))
    return [partial(Connection.copy, source=source, key=key)]


def ranges(bucket: Bucket, size: int) -> Requests:
    ((key, body),) = bucket.stored(LARGE, 1)
    starts = [start + random.randrange(MIB) for start in range(0, LARGE, LARGE // REQUESTS)]
    random.shuffle(starts)
    return [partial(Connection.verify, key=key, expected=body, part=range(at, at + size)) for at in starts]


def put_stages(machine: Machine, size: int) -> Stages:
    return {"MD5": machine.md5(size), "disks": machine.write(size), "two hops": machine.hops(size, 1)}


def get_stages(machine: Machine, size: int) -> Stages:
    if size == LARGE:
        return {"disks": machine.read(size, 1), "two hops": machine.hops(size, 1)}
    # A short request has nothing to overlap.
    return {"disks, then two hops": machine.read(size, REQUESTS) + machine.hops(size, REQUESTS)}


def copy_stages(machine: Machine, size: int) -> Stages:
    return {"disks": machine.read(size, 1) + machine.write(size), "two hops": machine.hops(size, 1)}


STREAM_READS = [
    Stream("cold GET 128 MiB", LARGE, get, get_stages),
    Stream("cold GET 1 MiB", MIB, get, get_stages),
    Stream("cold range of 8 KiB", 8 * KIB, ranges, get_stages),
    Stream("cold range of 2 MiB", 2 * MIB, ranges, get_stages),
]
STREAM_WRITES = [
    Stream("PUT 128 MiB", LARGE, put, put_stages),
    Stream("cold copy of 128 MiB", LARGE, copy, copy_stages),
]
