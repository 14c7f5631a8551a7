"""The workloads of the comparison, and how one is measured."""

import random
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from itertools import count
from xml.etree import ElementTree

from s3_connection import KIB, MIB, BenchError, Body, Connection
from stores import Processes

# Objects to read, by size. Every store gets the same number, however fast it writes.
READ_SET = {KIB: 200, 16 * KIB: 64, 128 * KIB: 32, 4 * MIB: 8, 64 * MIB: 2}
LIST_KEYS = 100
PART_SIZE = 8 * MIB


class Bucket:
    """The objects in one store, and the operations on them."""

    def __init__(self, port: int, nodes: Processes) -> None:
        self.port, self.nodes = port, nodes
        self.written: dict[int, list[tuple[str, Body]]] = defaultdict(list)
        self._numbers = count()
        self._readable = {
            size: [(f"read/{size}/{number:04}", Body.new(size)) for number in range(objects)]
            for size, objects in READ_SET.items()
        }

    def connect(self) -> closing[Connection]:
        return closing(Connection(self.port, self.nodes.tls))

    def check_encrypted(self) -> None:
        with self.connect() as s3:
            if b"x-amz-server-side-encryption" not in s3.request("HEAD", self._readable[KIB][0][0]).headers:
                raise BenchError("objects are not encrypted at rest")

    def create(self) -> None:
        with self.connect() as s3:
            s3.request("PUT", "")

    def fill(self) -> None:
        def store(item: tuple[str, Body]) -> None:
            with self.connect() as s3:
                s3.request("PUT", item[0], content=item[1].content)

        with ThreadPoolExecutor(8) as pool:
            for objects in self._readable.values():
                list(pool.map(store, objects))

    def verify_last_writes(self) -> None:
        with self.connect() as s3:
            for objects in self.written.values():
                for key, body in objects[-2:]:
                    s3.verify(key, body)

    def new_object(self, size: int) -> tuple[str, Body]:
        return f"write/{size}/{next(self._numbers)}", Body.new(size)

    def put(self, s3: Connection, size: int) -> None:
        key, body = self.new_object(size)
        s3.request("PUT", key, content=body.content)
        self.written[size].append((key, body))

    def stored(self, size: int, number: int) -> list[tuple[str, Body]]:
        """Objects of this size for cold reads. The first call writes them."""
        with self.connect() as s3:
            while len(self.written[size]) < number:
                self.put(s3, size)
        return self.written[size][:number]

    def multipart(self, s3: Connection, size: int) -> None:
        key, body = self.new_object(size)
        created = ElementTree.fromstring(s3.request("POST", key, {"uploads": ""}).text)
        upload = {"uploadId": created.findtext("{*}UploadId", "")}
        parts = b""
        for number, start in enumerate(range(0, size, PART_SIZE), 1):
            query = {**upload, "partNumber": str(number)}
            part = s3.request("PUT", key, query, body.content[start : start + PART_SIZE])
            etag = part.headers[b"etag"]
            parts += b"<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>" % (number, etag)
        document = b"<CompleteMultipartUpload>%s</CompleteMultipartUpload>" % parts
        result = s3.request("POST", key, upload, document).text
        if b"<Error" in result:
            raise BenchError(f"completing {key} failed: {result!r}")
        self.written[size].append((key, body))

    def get(self, s3: Connection, size: int) -> None:
        s3.verify(*random.choice(self._readable[size]))

    def head(self, s3: Connection, size: int) -> None:
        key, _ = random.choice(self._readable[size])
        if int(s3.request("HEAD", key).headers[b"content-length"]) != size:
            raise BenchError(f"HEAD {key} returned a wrong size")

    def list_page(self, s3: Connection, size: int) -> None:
        after, _ = random.choice(self._readable[size][:-LIST_KEYS])
        query = {"list-type": "2", "prefix": f"read/{size}/", "max-keys": str(LIST_KEYS)}
        keys = s3.request("GET", "", {**query, "start-after": after}).text.count(b"<Key>")
        if keys != LIST_KEYS:
            raise BenchError(f"a listing returned {keys} of {LIST_KEYS} keys")

    def delete(self, s3: Connection, size: int) -> None:
        s3.request("DELETE", self.written[size].pop()[0])

    def mixed(self, s3: Connection, size: int) -> None:
        choices = [(self.get, size), (self.put, size), (self.head, size), (self.list_page, KIB)]
        operation, chosen_size = random.choices(choices, weights=[70, 20, 8, 2])[0]
        operation(s3, chosen_size)


@dataclass(frozen=True)
class Sample:
    rate: float
    latencies: list[float]


@dataclass(frozen=True)
class Workload:
    name: str
    operation: Callable[[Bucket, Connection, int], None]
    size: int
    connections: int

    @property
    def unit(self) -> str:
        return "MiB/s" if self.size >= MIB else "requests/s"

    def measure(self, bucket: Bucket, seconds: float) -> Sample:
        """Keeps one request in flight on each connection, and waits for the last ones."""
        limit = float("inf")
        if self.operation is Bucket.delete:
            # The round before may have deleted everything.
            replace(self, operation=Bucket.put).measure(bucket, seconds)
            limit = len(bucket.written[self.size])
        tickets = count()
        latencies: list[float] = []

        def load(s3: Connection) -> None:
            while next(tickets) < limit:
                sent = time.monotonic()
                self.operation(bucket, s3, self.size)
                answered = time.monotonic()
                latencies.append(answered - sent)
                if answered - start >= seconds:
                    break

        with ExitStack() as stack, ThreadPoolExecutor(self.connections) as pool:
            connections = [stack.enter_context(bucket.connect()) for _ in range(self.connections)]
            start = time.monotonic()
            list(pool.map(load, connections))
            rate = len(latencies) / (time.monotonic() - start)
        return Sample(rate * self.size / MIB if self.unit == "MiB/s" else rate, latencies)


READS = [
    Workload("GET 1 KiB", Bucket.get, KIB, 16),
    Workload("GET 16 KiB", Bucket.get, 16 * KIB, 1),
    Workload("GET 16 KiB", Bucket.get, 16 * KIB, 16),
    Workload("GET 16 KiB", Bucket.get, 16 * KIB, 64),
    Workload("GET 128 KiB", Bucket.get, 128 * KIB, 16),
    Workload("GET 4 MiB", Bucket.get, 4 * MIB, 4),
    Workload("GET 64 MiB", Bucket.get, 64 * MIB, 2),
    Workload("HEAD", Bucket.head, 16 * KIB, 16),
    Workload(f"LIST, {LIST_KEYS} keys", Bucket.list_page, KIB, 8),
]
WRITES = [
    Workload("PUT 1 KiB", Bucket.put, KIB, 16),
    Workload("PUT 16 KiB", Bucket.put, 16 * KIB, 1),
    Workload("PUT 16 KiB", Bucket.put, 16 * KIB, 16),
    Workload("PUT 128 KiB", Bucket.put, 128 * KIB, 16),
    Workload("PUT 4 MiB", Bucket.put, 4 * MIB, 4),
    Workload("multipart upload, 2 × 8 MiB", Bucket.multipart, 2 * PART_SIZE, 4),
    Workload("mixed, 16 KiB", Bucket.mixed, 16 * KIB, 16),
    # Last, because it deletes what the others wrote.
    Workload("DELETE 16 KiB", Bucket.delete, 16 * KIB, 16),
]
