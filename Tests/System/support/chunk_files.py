"""Reads and writes the segment files of a stopped storage node. The formats are those of ChunkStore."""

import ctypes
import functools
import os
import struct
from typing import NamedTuple

from sqlite_files import PAGE, connect, node_library

# As many as a segment of a large disk holds of 1 MiB each.
EXTENTS_PER_SEGMENT = 1024


class Extent(NamedTuple):
    chunk: bytes
    slot: int | None
    header: bytes
    rest: bytes


@functools.cache
def crc32c():
    function = node_library().dst_crc32c
    function.argtypes, function.restype = [ctypes.c_uint32, ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint32
    return function


def with_checksum(fields):
    return struct.pack("<I", crc32c()(0, fields, len(fields))) + fields


def stored_extents(node):
    with connect(node.data / "chunks/index.sqlite") as index:
        rows = index.execute("SELECT segment, offset, header, bytes FROM chunks WHERE segment > 0").fetchall()
    for segment, offset, header, payload in rows:
        tag, header = divmod(header, 1 << 16)
        with open(node.data / f"chunks/segments/segment-{segment:08x}", "rb") as file:
            extent = os.pread(file.fileno(), -(-(header + payload) // PAGE) * PAGE, offset)
        yield Extent(extent[16:32], tag - 1 if tag else None, extent[:header], extent[header:])


class SegmentWriter:
    """Adds sealed segments, which the node finds at its next start."""

    def __init__(self, node, is_large):
        self.directory, self.kind = node.data / "chunks/segments", 2 if is_large else 1
        self.store = (self.directory / "store").read_bytes()[16:32]
        self.number = 1000
        self._begin()

    def _begin(self):
        self.number, self.identity, self.pieces, self.end = self.number + 1, os.urandom(16), [], PAGE

    def add(self, extent, chunk):
        """A copy of `extent` under another id. Its ciphertext and owner record stay valid."""
        header = extent.header
        fields = header[4:16] + chunk + self.identity + struct.pack("<Q", self.end) + header[56:]
        self.pieces += (with_checksum(fields), extent.rest)
        self.end += len(header) + len(extent.rest)
        if len(self.pieces) == 2 * EXTENTS_PER_SEGMENT:
            self.seal()

    def seal(self):
        if not self.pieces:
            return
        values = (1, self.kind, self.number, self.store, self.identity, self.end, 1)
        header = with_checksum(b"DSTS" + struct.pack("<HHI16s16sQB7x", *values))
        with open(self.directory / f"segment-{self.number:08x}", "wb") as file:
            file.write(b"".join([header.ljust(PAGE, b"\0"), *self.pieces]))
        self._begin()
