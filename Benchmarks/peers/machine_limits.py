"""Measures the stages that any store needs for one stream. The slowest is this machine's limit."""

import hashlib
import mmap
import os
import socket
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from s3_connection import HOST, KIB, MIB, BenchError, Body
from stores import STORAGE_NODES, Processes

# The disks move as many bytes as 3+2 needs, which is the least of the stores compared.
DATA_DISKS = 3
FILE_BYTES = 48 * MIB
PIECE_BYTES = 4 * MIB


def seconds_of(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def receive(source: socket.socket, size: int, destination: socket.socket | None = None) -> None:
    buffer = memoryview(bytearray(min(size, 256 * KIB)))
    while size:
        if not (count := source.recv_into(buffer[:size])):
            raise BenchError("a connection of the relay closed")
        if destination:
            destination.sendall(buffer[:count])
        size -= count


def connected_pair(stack: ExitStack) -> tuple[socket.socket, socket.socket]:
    with socket.create_server((HOST, 0)) as server:
        ends = socket.create_connection(server.getsockname()), server.accept()[0]
    for end in ends:
        stack.enter_context(end).setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return ends


class Machine:
    """Each method returns the seconds that one operation on `size` bytes takes."""

    def __init__(self, scratch: Processes) -> None:
        """`scratch` has no processes, but gives out disks like those of the stores."""
        self.scratch = scratch
        self._files = [scratch.data(f"disk-{number}") / "file" for number in range(STORAGE_NODES)]
        self.write(DATA_DISKS * FILE_BYTES)

    def md5(self, size: int) -> float:
        return seconds_of(lambda: hashlib.md5(Body.new(size).content))

    def write(self, size: int) -> float:
        """Overwrites a third of the size on each of the five disks at once, and syncs."""

        def write_file(path: os.PathLike[str]) -> None:
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT), "wb", buffering=0) as file:
                file.writelines(memoryview(piece)[:left] for left in range(length, 0, -PIECE_BYTES))
                os.fdatasync(file)

        length = size // DATA_DISKS // mmap.PAGESIZE * mmap.PAGESIZE
        piece = mmap.mmap(-1, PIECE_BYTES)
        piece.write(Body.new(PIECE_BYTES).content)
        with ThreadPoolExecutor(STORAGE_NODES) as pool:
            return seconds_of(lambda: list(pool.map(write_file, self._files)))

    def read(self, size: int, count: int) -> float:
        """Bypasses the page cache. From 1 MiB on, three disks read a third each."""
        disks = DATA_DISKS if size >= MIB else 1
        length = size // disks // mmap.PAGESIZE * mmap.PAGESIZE

        def read_file(path: os.PathLike[str]) -> None:
            piece = memoryview(mmap.mmap(-1, PIECE_BYTES))
            with open(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb", buffering=0) as file:
                # Backwards, so that no read continues the one before it.
                for number in reversed(range(count)):
                    file.seek(number * FILE_BYTES // count // MIB * MIB)
                    for left in range(length, 0, -PIECE_BYTES):
                        file.readinto(piece[:left])

        with ThreadPoolExecutor(disks) as pool:
            return seconds_of(lambda: list(pool.map(read_file, self._files[:disks]))) / count

    def hops(self, size: int, count: int) -> float:
        """A request and its response pass through a relay, as through a gateway."""

        def serve() -> None:
            for _ in range(2 * count):
                receive(server, 1)
                server.sendall(content)

        def relay() -> None:
            for _ in range(2 * count):
                receive(front, 1, back)
                receive(back, size, front)

        def request() -> None:
            for _ in range(count):
                client.sendall(b"?")
                receive(client, size)

        content = Body.new(size).content
        with ThreadPoolExecutor(2) as pool, ExitStack() as stack:
            (client, front), (back, server) = connected_pair(stack), connected_pair(stack)
            others = [pool.submit(serve), pool.submit(relay)]
            # The first pass opens TCP's windows.
            request()
            seconds = seconds_of(request)
            for other in others:
                other.result()
        return seconds / count
