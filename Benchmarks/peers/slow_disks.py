"""Gives each data directory an XFS volume of its own, on a device whose flushes and seeks take a fixed time.

The delay is below the file system, so it also reaches a store that syncs with O_DSYNC or without
the C library. Needs root.
"""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

from s3_connection import BenchError

VOLUME_BYTES = 20 << 30


def run(*command: str | Path, **settings: str) -> str:
    result = subprocess.run(
        command, env=os.environ | settings, capture_output=True, text=True, timeout=120, check=False
    )
    if result.returncode:
        raise BenchError(f"{command[0]} failed: {result.stderr[-400:]}")
    return result.stdout.strip()


class SlowDisks:
    def __init__(self, directory: Path, flush_ms: float, seek_ms: float, cleanup: ExitStack) -> None:
        self._images, self._delayed, self._cleanup = directory / "images", directory / "delayed", cleanup
        self._images.mkdir()
        self._delayed.mkdir()
        program = directory / "slow-disk"
        flags = run("pkg-config", "--cflags", "--libs", "fuse3").split()
        run("gcc", "-O2", "-o", program, Path(__file__).with_name("slow_disk.c"), *flags)
        run(
            program, "-o", "max_threads=32", self._delayed, SLOW_DISK_DIRECTORY=str(self._images),
            SLOW_DISK_FLUSH_MICROSECONDS=str(round(1000 * flush_ms)),
            SLOW_DISK_SEEK_MICROSECONDS=str(round(1000 * seek_ms)),
        )
        # The kernel releases a loop device's file shortly after its volume is unmounted.
        cleanup.callback(run, "umount", "--lazy", self._delayed)

    def mount(self, path: Path) -> None:
        image = self._images / path.name
        with image.open("wb") as file:
            file.truncate(VOLUME_BYTES)
        run("mkfs.xfs", "-q", "-K", image)
        run("mount", "-o", "loop,noatime", self._delayed / path.name, path)
        self._cleanup.callback(run, "umount", path)
