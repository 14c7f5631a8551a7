"""Changes the nodes' SQLite files: by SQL with valid checksums, or by damage to their bytes."""

import ctypes
import functools
import sqlite3
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from cluster import wait_until

SOURCES = Path(__file__).resolve().parents[3] / "Sources/Base"
PAGE = 4096


@functools.cache
def node_library():
    """The nodes' own C code for checksums and for SQLite's files."""
    files = [*SOURCES.glob("CSQLite/*.c"), SOURCES / "CCore/checksums.c"]
    includes = [f"-I{SOURCES}/{module}/include" for module in ("CSQLite", "CCore")]
    with tempfile.TemporaryDirectory() as directory:
        library = f"{directory}/vfs.so"
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", *includes, *files, "-o", library, "-lsqlite3"], check=True)
        return ctypes.CDLL(library)


@functools.cache
def checksum_vfs():
    """Registers the nodes' own VFS with the SQLite of this process."""
    register = node_library().dst_checksum_vfs
    register.restype = ctypes.c_char_p
    return register(False).decode()


def connect(path, mode="rw"):
    return closing(sqlite3.connect(f"file:{path}?vfs={checksum_vfs()}&mode={mode}", uri=True, timeout=10))


def has_checksums(path):
    with open(path, "rb") as file:
        return file.read(21)[20:] == bytes([24])


def wait_for_checksums(cluster):
    """Nodes replace their new files soon after the start, which can undo a change from outside."""

    def are_replaced():
        files = [*cluster.directory.glob("*/catalogue/*.sqlite"), *cluster.directory.glob("*/chunks/*.sqlite")]
        return files and all(has_checksums(file) and not Path(f"{file}.backlog").exists() for file in files)

    wait_until("checksums in all files", are_replaced)


def leaf_pages(path, table):
    """Their offsets, in the order of the keys. Empties the write-ahead log first."""
    with connect(path) as database:
        database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        rows = database.execute("SELECT pageno FROM dbstat WHERE name = ? AND pagetype = 'leaf'", [table])
        return [(number - 1) * PAGE for (number,) in rows]


def zero_page(path, offset):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(bytes(min(PAGE, path.stat().st_size - offset)))


def flip_bit(path, offset, bit=0):
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << bit]))
