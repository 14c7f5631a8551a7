"""Compares what the disks hold with what the catalogue says, past the program: by the SQLite files
of the nodes, which are read while these run, and by the bytes of the segments.

Once nobody writes and what is due to go has gone, the following holds. A client would not notice
otherwise, before the next disk fails:

- all replicas of a range hold the same rows;
- nothing waits to be removed or to be repaired;
- each chunk that is named belongs to an object, and is on the nodes that the map says; no chunk is
  anywhere that is not named;
- the copies of a chunk are the same bytes, and the fragments of a coded chunk all differ.

A copy that is left where its partition was before goes a minute later, which is not waited for.
"""

import hashlib
import sqlite3
from contextlib import closing

ID_BYTES = 16
# Of a replica itself, not of what is replicated.
OWN_TABLES = {"facts"}
APPLIED = 1


def rows(path, query):
    """Of one file, read as a further process."""
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True, timeout=10)) as connection:
        return connection.execute(query).fetchall()


def applied(path):
    """How many entries of its log a replica has applied; none where the file can't be read now."""
    try:
        return rows(path, f"SELECT value FROM registers WHERE slot = {APPLIED}")[0][0]
    except (sqlite3.Error, IndexError):
        return 0


def _tables(path):
    """Everything that is replicated in a file, from one state of it."""
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True, timeout=10)) as connection:
        connection.execute("BEGIN")
        names = [
            name
            for (name,) in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")
            if name not in OWN_TABLES and not name.startswith("sqlite_")
        ]
        return {
            name: sorted(connection.execute(f"SELECT * FROM {name}"), key=repr)
            for name in names
        }


class Audit:
    """What the nodes' disks hold now."""

    def __init__(self, cluster):
        self.coordinators = cluster.of("coordinator")
        self.storage = {node.name: node for node in cluster.of("storage")}
        self.replicas = {
            name: {node.name: _tables(node.data / "catalogue" / name) for node in self.coordinators}
            for name in sorted(file.name for file in self._catalogue().glob("*.sqlite"))
        }
        # Which chunks each storage node has, and where: segment, offset, header and payload bytes.
        self.held = {name: _held(node) for name, node in self.storage.items()}

    def _catalogue(self):
        return self.coordinators[0].data / "catalogue"

    def _table(self, file, name):
        """As the replica has it that is furthest."""
        return max(self.replicas[file].values(), key=_applied).get(name, [])

    @property
    def ranges(self):
        return [file for file in self.replicas if file.startswith("range-")]

    def named(self):
        """Chunks that a row of the catalogue names."""
        return {_id(key) for file in self.ranges for (key,) in self._table(file, "named")}

    def unowned(self):
        """Those of them whose id is in no row of an object, an upload, the undo history or garbage."""
        for file in self.ranges:
            cells = [
                cell
                for table in ("heads", "versions", "bodies", "parts", "garbage", "removed")
                for row in self._table(file, table)
                for cell in row
                if isinstance(cell, bytes)
            ]
            bodies = b"".join(cells)
            for (key,) in self._table(file, "named"):
                if _id(key) not in bodies:
                    yield _id(key).hex()

    def objects(self):
        """The chunks of each object, by key, which must be unique over all buckets. A noncurrent
        version is under `KEY?versionId=ID`."""
        found = {}
        for file in self.ranges:
            named = {_id(key) for (key,) in self._table(file, "named")}
            bodies = dict(self._table(file, "bodies"))
            parts = {}
            for upload, *_, body in self._table(file, "parts"):
                parts[upload] = parts.get(upload, b"") + body
            stored = [(row[1].decode(), row) for row in self._table(file, "heads")] + [
                (f"{row[1].decode()}?versionId={row[3].hex() or 'null'}", row)
                for row in self._table(file, "versions")
            ]
            for key, (*_, body_row, _, short) in stored:
                if not short and body_row is None:
                    continue  # a delete marker
                body = short or bodies[body_row]
                body += b"".join(rest for upload, rest in parts.items() if upload in body)
                found[key] = named & {body[at : at + ID_BYTES] for at in range(len(body))}
        return found

    def checksums(self):
        """Of each chunk, while its copies are intact."""
        return {
            chunk: _checksum(self.storage[name], place)
            for name, chunks in self.held.items()
            for chunk, place in chunks.items()
        }

    def shortfall(self, checksums):
        """By the bytes on disk: the copies that objects lack, as pairs of node and chunk, and the
        keys of the objects that have a chunk without any intact copy."""
        places, lacking, lost = self.places(), set(), set()
        for key, chunks in self.objects().items():
            for chunk in chunks:
                intact = {
                    name
                    for name, held in self.held.items()
                    if chunk in held
                    and _checksum(self.storage[name], held[chunk]) == checksums[chunk]
                }
                lacking |= {(name, chunk) for name in self.holders(chunk, places) - intact}
                if not intact:
                    lost.add(key)
        return lacking, lost

    def holders(self, chunk, places):
        """Who should have a chunk, by the map."""
        return set(places[_partition(chunk)])

    def fragments(self):
        """For each named coded chunk, the checksums of what the map's nodes hold, by slot; None
        where a node has nothing."""
        places = self.places()
        return {
            chunk: [
                _checksum(self.storage[name], self.held[name][chunk])
                if chunk in self.held.get(name, {}) else None
                for name in places[_partition(chunk)]
            ]
            for chunk in filter(is_coded, self.named())
        }

    def slots(self, chunk):
        """The names of a coded chunk's nodes, by slot."""
        return self.places()[_partition(chunk)]

    def places(self):
        labels = {row[0]: row[1] for row in self._table("system.sqlite", "nodes")}
        found = {}
        for partition, nodes, *_ in self._table("system.sqlite", "partitions"):
            ids = [nodes[at : at + ID_BYTES] for at in range(0, len(nodes), ID_BYTES)]
            found[partition] = [labels[node] for node in ids]
        return found

    # Verdicts: what is wrong, in words

    def wrong(self):
        return [*self._replicas(), *self._queues(), *self.missing(), *self._useless()]

    def _replicas(self):
        for file, replicas in self.replicas.items():
            first, *others = replicas
            if not _applied(replicas[first]):
                yield f"{file}: {first} has applied nothing"
            for other in others:
                if _applied(replicas[first]) != _applied(replicas[other]):
                    yield f"{file}: {first} and {other} have not applied the same"
                    continue
                for table, expected in replicas[first].items():
                    found = replicas[other].get(table, [])
                    if found != expected:
                        differing = set(map(repr, found)) ^ set(map(repr, expected))
                        yield (
                            f"{file}: {first} and {other} differ in {len(differing)} rows of "
                            f"{table}: {sorted(differing)[:2]}"[:400]
                        )

    def _queues(self):
        for file in self.ranges:
            for table, what in (("garbage", "removed"), ("repairs", "repaired")):
                count = len(self._table(file, table))
                if count:
                    yield f"{file}: {count} rows wait to be {what}"

    def missing(self, among=None):
        """Copies that are not where the map says: of all chunks, or of some."""
        named, places, missing = self.named(), self.places(), {}
        for chunk in named if among is None else named & among:
            for node in self.holders(chunk, places):
                if chunk not in self.held[node]:
                    missing.setdefault(node, []).append(chunk.hex())
        for where, chunks in sorted(missing.items()):
            yield f"{len(chunks)} of {len(named)} chunks miss their copy on {where}: {chunks[:2]}"

    def _useless(self):
        named = self.named()
        unowned = list(self.unowned())
        if unowned:
            yield f"{len(unowned)} of {len(named)} named chunks are no object's: {unowned[:2]}"
        for where, held in self.held.items():
            chunks = [chunk.hex() for chunk in held if chunk not in named]
            if chunks:
                yield f"{len(chunks)} chunks on {where} are named by nothing: {chunks[:2]}"

    def odd_copies(self):
        """Copies whose bytes are not those of most others, and fragments that two slots have: pairs of
        node and chunk."""
        sums = {}
        for name, chunks in self.held.items():
            for chunk, place in chunks.items():
                if not is_coded(chunk):
                    sums.setdefault(chunk, {})[name] = _checksum(self.storage[name], place)
        found = {
            (self.slots(chunk)[slot], chunk)
            for chunk, values in self.fragments().items()
            for slot, value in enumerate(values)
            if value and values.count(value) > 1
        }
        for chunk, by_node in sums.items():
            values = list(by_node.values())
            usual = max(set(values), key=values.count)
            found |= {(name, chunk) for name, value in by_node.items() if value != usual}
        return found


def is_coded(chunk):
    """An id starts with twelve bits of partition number and four of erasure profile."""
    return chunk[1] & 0xF != 0


def _partition(chunk):
    return (chunk[1] & 0xF) << 12 | int.from_bytes(chunk[:2], "big") >> 4


def _applied(tables):
    """A power cut may take all of a file, even its tables: the log fills it again."""
    return dict(tables.get("registers", [])).get(APPLIED, 0)


def _id(key):
    """The catalogue keeps the time of birth in front."""
    return key[4:6] + key[:4] + key[6:]


def _held(node):
    found = {}
    # The upper bits of `header` hold a fragment's slot.
    query = "SELECT high, low, segment, offset, header & 65535, bytes FROM chunks WHERE segment > 0"
    for high, low, *place in rows(node.data / "chunks" / "index.sqlite", query):
        # Numbers without a sign, in the order of SQLite's, which have one.
        halves = (half + (1 << 63) for half in (high, low))
        found[b"".join(half.to_bytes(8, "big") for half in halves)] = tuple(place)
    return found


def segment_path(node, segment):
    return node.data / "chunks" / "segments" / f"segment-{segment:08x}"


def _checksum(node, place):
    segment, offset, header, size = place
    if not segment_path(node, segment).exists():
        return None
    with open(segment_path(node, segment), "rb") as file:
        file.seek(offset + header)
        return hashlib.blake2b(file.read(size), digest_size=16).digest()
