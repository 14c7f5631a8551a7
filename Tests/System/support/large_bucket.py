"""Fills a bucket with millions of objects in minutes, where PUTs would take days.

It stops the cluster, and copies the catalogue rows and the extents of uploaded objects. The files end up as
after PUTs with random keys: neighbouring keys lie in unrelated pages, and have unrelated bodies and chunks.
"""

import bisect
import itertools
import math
import os
import random
import shutil
import sqlite3
import struct
import time
import uuid
from contextlib import closing

from chunk_files import SegmentWriter, stored_extents
from slow_nodes import wait_for_health
from sqlite_files import PAGE, connect, node_library, wait_for_checksums

PREFIX = "bench/64/"
# Slots of Sources/Metadata/Catalogue/Store/Registers.swift.
APPLIED, OBJECT_COUNT, OBJECT_BYTES, LAST_BODY = 1, 11, 12, 16
# More than a log keeps for followers, and enough for a checkpoint beyond that.
LOG_ENTRIES = 24_000
KEY_SPACE, MIXER = 1 << 60, 2654435761
NUMBERS = "WITH RECURSIVE numbers(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < :count)"
HEADS = f"""
    {NUMBERS} INSERT INTO heads SELECT bucket,
        CAST(printf('{PREFIX}%015x', n * :gap + n * {MIXER} % :gap) AS BLOB), 0, size, modified, etag,
        checksum, kind, iif(kind = 1, :base + (n - n / :period - 1) * :stride % :inline, NULL), head,
        iif(kind = 2, chunked_body(n / :period), NULL)
    FROM numbers CROSS JOIN template ON kind = iif(n % :period = 0, 2, 1)"""


def stride(count):
    """Multiplying by it permutes the numbers below `count`, and separates neighbours."""
    return next(one for one in itertools.count(int(count * 0.618)) if math.gcd(one, max(count, 1)) == 1)


def drop_caches(directory):
    """Evicts its files from the page cache."""
    os.sync()
    for path in directory.rglob("*"):
        try:
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        except (FileNotFoundError, IsADirectoryError):
            continue


class LargeBucket:
    """The only bucket of its cluster. One in `period` objects has a chunk; the others are inline."""

    def __init__(self, cluster, name, count, period=1, chunk_bytes=1000):
        self.cluster, self.name, self.count, self.period = cluster, name, count, period
        self.chunk_count = -(-count // period)
        self.bodies = {"chunked": os.urandom(chunk_bytes), "inline": os.urandom(64)}
        # The sweep leaves recent chunks out.
        self.born = int(time.time()) - 2 * 86400 - self.chunk_count // 1000
        cluster.s3().create_bucket(Bucket=name)

    def key(self, number):
        gap = KEY_SPACE // self.count
        return f"{PREFIX}{number * gap + number * MIXER % gap:015x}"

    def body(self, number):
        return self.bodies["inline" if number % self.period else "chunked"]

    def count_with(self, prefix):
        numbers = range(self.count)
        start, end = (bisect.bisect(numbers, text, key=self.key) for text in (prefix, prefix + "~"))
        return end - start

    def truncate_logs(self):
        """A new coordinator must get a snapshot, because the copied rows are in no log entry."""
        while max(one["commitIndex"] for one in self.cluster.status()["ranges"]) < LOG_ENTRIES:
            options = ["--operations", "put", "--sizes", "4KiB", "--connections", "64", "--duration", "5s"]
            done = self.cluster.dstnode("bench", "--bucket", self.name, *options)
            assert done.returncode == 0, done.stderr

    def fill(self, lost=None):
        """Leaves the cluster running, with cold caches. The storage node `lost` stays down, with an empty disk."""
        self._put_templates()
        wait_for_health(self.cluster)
        wait_for_checksums(self.cluster)
        names = {uuid.UUID(node["id"]).bytes: node["label"] for node in self.cluster.status()["nodes"]}
        for node in reversed(self.cluster.nodes):
            node.terminate()
        coordinators = self.cluster.of("coordinator")
        # A store may lag behind its log, but must not be ahead of it.
        replicas = [path for node in coordinators for path in node.data.glob("catalogue/range*.sqlite")]
        replicas = sorted((path for path in replicas if register(path, OBJECT_COUNT)), key=register)
        assert len(replicas) == len(coordinators), replicas
        self.file = replicas[0].name
        self._add_chunks(replicas[0].with_name("system.sqlite"), names, lost)
        self._add_rows(replicas[0])
        for path in replicas[1:]:
            shutil.copyfile(replicas[0], path)
        started = [node.start() for node in self.cluster.nodes if node is not lost]
        # A gateway is ready once it can write, which may take the lost node.
        self.cluster.wait_ready([node for node in started if not lost or node.role != "gateway"], seconds=7200)
        if lost:
            shutil.rmtree(lost.data)
        else:
            wait_for_health(self.cluster, seconds=7200)
        for number in (0, self.count - 1, *random.sample(range(self.count), 20)):
            stored = self.cluster.s3().get_object(Bucket=self.name, Key=self.key(number))["Body"].read()
            assert stored == self.body(number), number
        drop_caches(self.cluster.directory)
        return self

    def _put_templates(self):
        gateway = self.cluster.of("gateway")[0]
        usual = gateway.environment
        for name, limit in (("chunked", {"INLINE_LIMIT": "0"}), ("inline", {})):
            gateway.terminate()
            gateway.environment = {**usual, **limit}
            self.cluster.wait_ready([gateway.start()])
            self.cluster.s3().put_object(Bucket=self.name, Key=f"a-{name}", Body=self.bodies[name])

    def _chunk(self, number):
        """The id of the chunk that was written as that one."""
        bits = (number + 1) * 0x9E3779B97F4A7C15F39CC0605CEDC835 % (1 << 128)
        prefix = (bits >> 116) % self.partitions << 4 | self.template_id[1] & 15
        return struct.pack(">HI", prefix, self.born + number // 1000) + (bits >> 32).to_bytes(12, "big")[2:]

    def _add_chunks(self, system, names, lost):
        nodes = {node.name: node for node in self.cluster.of("storage")}
        extents = [extent for node in nodes.values() for extent in stored_extents(node)]
        (self.template_id,) = {extent.chunk for extent in extents}
        by_slot, profile = {extent.slot: extent for extent in extents}, self.template_id[1] & 15
        with connect(system) as database:
            query = "SELECT nodes FROM partitions WHERE partition >> 12 = ? ORDER BY partition"
            places = [ids for (ids,) in database.execute(query, [profile])]
        self.partitions = len(places)
        writers = {name: SegmentWriter(node, is_large=profile > 0) for name, node in nodes.items()}
        places = [
            [(writers[names[ids[at : at + 16]]], by_slot[at // 16 if profile else None])
             for at in range(0, len(ids), 16) if nodes[names[ids[at : at + 16]]] is not lost]
            for ids in places
        ]
        for number in range(self.chunk_count):
            chunk = self._chunk(number)
            for writer, extent in places[chunk[0] << 4 | chunk[1] >> 4]:
                writer.add(extent, chunk)
        for writer in writers.values():
            writer.seal()

    def _add_rows(self, path):
        inline, spread = self.count - self.chunk_count, stride(self.chunk_count)
        values = {
            "count": self.count, "gap": KEY_SPACE // self.count, "period": self.period, "inline": inline,
            "stride": stride(inline), "base": register(path, LAST_BODY) + 1,
        }
        with connect(path) as database:
            database.execute("PRAGMA journal_mode = OFF")
            (schema,) = database.execute("SELECT sql FROM sqlite_schema WHERE name = 'heads'").fetchone()
            templates = database.execute("SELECT * FROM heads").fetchall()
            before, after = templates[0][-1].split(self.template_id)
            ids = map(self._chunk, range(self.chunk_count))
            keys = ([chunk[2:6] + chunk[:2] + chunk[6:]] for chunk in ids)
            database.executemany("INSERT INTO named VALUES (?)", keys)
            # The other bodies belong to the undo history.
            (body,) = database.execute("SELECT bodies.body FROM bodies JOIN heads ON row = body_row").fetchone()
            database.execute(
                f"""{NUMBERS} INSERT INTO bodies SELECT :base + n, :body FROM numbers WHERE :count > 0""",
                {**values, "count": inline, "body": body},
            )
            database.commit()

        def add_heads(database, count):
            database.create_function(
                "chunked_body", 1, lambda n: before + self._chunk(n * spread % self.chunk_count) + after
            )
            database.execute("CREATE TEMP TABLE template AS SELECT * FROM heads LIMIT 0")
            database.executemany(f"INSERT INTO template VALUES ({','.join('?' * 11)})", templates)
            database.execute(HEADS, {**values, "count": count})

        with closing(sqlite3.connect(":memory:")) as sample:
            sample.execute(schema)
            add_heads(sample, sampled := min(self.count, 50_000))
            pages = sample.execute("PRAGMA page_count").fetchone()[0] * self.count // sampled
        add_shuffled_free_pages(path, pages * 95 // 100)
        size = inline * len(self.bodies["inline"]) + self.chunk_count * len(self.bodies["chunked"])
        with connect(path) as database:
            database.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")
            add_heads(database, self.count)
            for slot, more in ((OBJECT_COUNT, self.count), (OBJECT_BYTES, size), (LAST_BODY, inline)):
                database.execute("UPDATE registers SET value = value + ? WHERE slot = ?", [more, slot])
            query = "UPDATE bucket_usage SET objects = objects + ?, object_bytes = object_bytes + ?"
            database.execute(query, [self.count, size])
            database.commit()
            database.execute("PRAGMA journal_mode = WAL")


def register(path, slot=APPLIED):
    with connect(path) as database:
        return database.execute("SELECT max(value) FROM registers WHERE slot = ?", [slot]).fetchone()[0] or 0


def add_shuffled_free_pages(path, count):
    """Extends the file, so that SQLite puts its next `count` pages in random places."""
    with open(path, "r+b", buffering=0) as file:

        def write(number, content):
            page = bytes(content).ljust(PAGE, b"\0")
            node_library().dst_trailer_write(page, number, 0, 0)
            os.pwrite(file.fileno(), page, (number - 1) * PAGE)

        header = bytearray(file.read(PAGE))
        assert header[52:56] == bytes(4), "the catalogue needs a file system of 16 GiB or more"
        size, trunk, free = struct.unpack_from(">III", header, 28)
        # SQLite never uses the page at 1 GiB.
        pages = [number for number in range(size + 1, size + count + 1) if number != (1 << 30) // PAGE + 1]
        os.posix_fallocate(file.fileno(), 0, (size + count) * PAGE)
        random.shuffle(pages)
        for start in range(0, len(pages), 1000):
            first, *leaves = pages[start : start + 1000]
            write(first, struct.pack(f">II{len(leaves)}I", trunk, len(leaves), *leaves))
            trunk = first
        struct.pack_into(">III", header, 28, size + count, trunk, free + len(pages))
        write(1, header)
