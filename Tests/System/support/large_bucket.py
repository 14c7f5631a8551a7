"""Fills a bucket with millions of objects in minutes, where PUTs would take hours.

It stops the cluster, and copies the rows of one uploaded object in the catalogue's file.
"""

import hashlib
import shutil

from slow_nodes import wait_for_health
from sqlite_files import connect

BODY = hashlib.sha512().digest()
# Slots of Sources/Metadata/Catalogue/Registers.swift.
OBJECT_COUNT, OBJECT_BYTES, LAST_BODY = 11, 12, 16
# More than a log keeps for followers, and enough for a checkpoint beyond that.
LOG_ENTRIES = 24_000
NUMBERS = "WITH RECURSIVE numbers(n) AS (SELECT :first UNION ALL SELECT n + 1 FROM numbers WHERE n < :last)"


def key(number):
    return f"bench/64/{number:09}"


class LargeBucket:
    """The only bucket of its cluster."""

    def __init__(self, cluster, name):
        self.cluster, self.name, self.count = cluster, name, 0
        cluster.s3().create_bucket(Bucket=name)
        cluster.s3().put_object(Bucket=name, Key="a-template", Body=BODY)

    def truncate_logs(self):
        """A new coordinator must get a snapshot, because the copied rows are in no log entry."""
        while self.commit_index() < LOG_ENTRIES:
            options = ["--operations", "put", "--sizes", "4KiB", "--connections", "64", "--duration", "5s"]
            done = self.cluster.dstnode("bench", "--bucket", self.name, *options)
            assert done.returncode == 0, done.stderr

    def commit_index(self):
        return max(one["commitIndex"] for one in self.cluster.status()["ranges"])

    def grow(self, count):
        """Adds the keys from `key(self.count)` to before `key(count)`."""
        coordinators = self.cluster.of("coordinator")
        wait_for_health(self.cluster)
        for node in reversed(self.cluster.nodes):
            node.terminate()
        # A store may lag behind its log, but must not be ahead of it.
        replicas = [path for node in coordinators for path in node.data.glob("catalogue/range*.sqlite")]
        replicas = sorted((path for path in replicas if register(path, OBJECT_COUNT)), key=register)
        assert len(replicas) == len(coordinators), replicas
        add_rows(replicas[0], self.count, count)
        for path in replicas[1:]:
            shutil.copyfile(replicas[0], path)
        self.count, self.file = count, replicas[0].name
        wait_for_health(self.cluster.start(seconds=600))
        assert self.cluster.s3().get_object(Bucket=self.name, Key=key(count - 1))["Body"].read() == BODY


def register(path, slot=1):
    """By default, the applied index."""
    with connect(path) as database:
        return database.execute("SELECT max(value) FROM registers WHERE slot = ?", [slot]).fetchone()[0] or 0


def add_rows(path, first, end):
    count = end - first
    values = {"first": first, "last": end - 1, "base": register(path, LAST_BODY) + 1 - first}
    with connect(path) as database:
        database.executescript("""
            PRAGMA journal_mode = OFF;
            CREATE TEMP TABLE template AS
                SELECT *, (SELECT body FROM bodies WHERE row = body_row) AS content FROM heads LIMIT 1;
        """)
        database.execute(
            f"""{NUMBERS} INSERT INTO heads SELECT bucket, CAST(printf('bench/64/%09d', n) AS BLOB), 0, size,
            modified, etag, checksum, kind, :base + n, head, NULL FROM numbers CROSS JOIN template""", values,
        )
        database.execute(f"{NUMBERS} INSERT INTO bodies SELECT :base + n, content FROM numbers CROSS JOIN template", values)
        for slot, more in ((OBJECT_COUNT, count), (OBJECT_BYTES, count * len(BODY)), (LAST_BODY, count)):
            database.execute("UPDATE registers SET value = value + ? WHERE slot = ?", [more, slot])
        database.execute(
            "UPDATE bucket_usage SET objects = objects + ?, object_bytes = object_bytes + ?", [count, count * len(BODY)]
        )
        database.commit()
        database.execute("PRAGMA journal_mode = WAL")
