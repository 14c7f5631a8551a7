"""Real file systems as disks, in a mount namespace that ends with the test."""

import contextlib
import fcntl
import os
import shutil
import struct
import subprocess
import unittest
from collections.abc import Iterator
from pathlib import Path

from cluster import Node, wait_until

EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2


class Mounts:
    """Each disk stays mounted on a shelf, so it keeps its data while it is unplugged."""

    def __init__(self, directory: Path) -> None:
        if subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
            raise unittest.SkipTest("needs the right to mount a file system")
        self.directory = directory.resolve()
        self.count = 0
        self.holder = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", "echo && exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        assert self.holder.stdout
        self.holder.stdout.readline()
        self.inside = ["nsenter", "--mount", "--wd", f"--target={self.holder.pid}"]

    def close(self) -> None:
        self.holder.communicate()

    def run(self, *command: str | Path) -> None:
        subprocess.run([*self.inside, *command], check=True, timeout=60)

    def path(self, name: str) -> Path:
        """A mount point."""
        path = self.directory / "mnt" / name
        path.mkdir(parents=True, exist_ok=True)
        return path

    def seen(self, name: str) -> Path:
        """What is mounted there, for this process."""
        return Path(f"/proc/{self.holder.pid}/root{self.path(name)}")

    def blank(self, name: str, megabytes: int = 400, ext4: bool = False) -> str:
        """Plugs in a new disk, and returns its place on the shelf."""
        self.count += 1
        shelf = f"shelf{self.count}"
        if ext4:
            self.format(shelf, "ext4", megabytes)
        else:
            self.run("mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "disk", self.path(shelf))
        self.plug(shelf, name)
        return shelf

    def format(self, name: str, kind: str, megabytes: int) -> None:
        """Mounts a new file system of this kind from a loop device."""
        if not (shutil.which(f"mkfs.{kind}") and os.access("/dev/loop-control", os.W_OK)):
            raise unittest.SkipTest(f"needs mkfs.{kind} and loop devices")
        image = self.directory / f"{name}.img"
        with image.open("wb") as file:
            file.truncate(megabytes << 20)
        self.run(f"mkfs.{kind}", "-q", image)
        try:
            self.run("mount", "-o", "loop", image, self.path(name))
        except subprocess.CalledProcessError:
            # Only the attempt loads the kernel's module.
            if kind not in Path("/proc/filesystems").read_text().split():
                raise unittest.SkipTest(f"needs a kernel with {kind}") from None
            raise

    @contextlib.contextmanager
    def pooled(self, branch: str, name: str, options: str) -> Iterator[None]:
        """Mounts a mergerfs pool of one branch."""
        if not (shutil.which("mergerfs") and os.access("/dev/fuse", os.W_OK)):
            raise unittest.SkipTest("needs mergerfs and a kernel with FUSE")
        command = ["mergerfs", "-f", "-o", f"minfreespace=1M,{options}", self.path(branch), self.path(name)]
        with subprocess.Popen([*self.inside, *command]) as server:
            try:
                wait_until("the pool is mounted", lambda: self.require_own(name) is None)
                yield
            finally:
                self.unmount(name)
                server.kill()

    def plug(self, shelf: str, name: str) -> None:
        self.run("mount", "--bind", self.path(shelf), self.path(name))

    def unplug(self, name: str) -> None:
        self.run("umount", "--lazy", self.path(name))

    def unmount(self, name: str) -> bool:
        """Fails while a file is open there."""
        return subprocess.run([*self.inside, "umount", self.path(name)], capture_output=True, check=False).returncode == 0

    def require_own(self, name: str) -> None:
        """A fault on an empty mount point would hit the machine's own file system."""
        assert self.seen(name).stat().st_dev != self.directory.stat().st_dev, f"{name} is not mounted"

    def fail(self, name: str) -> None:
        """All I/O on this ext4 disk fails from now on."""
        self.require_own(name)
        descriptor = os.open(self.seen(name), os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def turn_read_only(self, name: str) -> None:
        """The kernel finds an error on this ext4 disk, and stops all writes to it."""
        self.require_own(name)
        self.run("mount", "-o", "remount,errors=remount-ro", self.path(name))
        number = self.seen(name).stat().st_dev
        device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve().name
        trigger = Path(f"/sys/fs/ext4/{device}/trigger_fs_error")
        if not os.access(trigger, os.W_OK):
            raise unittest.SkipTest("needs a writable /sys/fs/ext4")
        trigger.write_text("injected by a test")

    @contextlib.contextmanager
    def hung(self, name: str) -> Iterator[None]:
        """Writes to this ext4 disk block in the kernel."""
        self.require_own(name)
        self.run("fsfreeze", "--freeze", self.path(name))
        try:
            yield
        finally:
            self.run("fsfreeze", "--unfreeze", self.path(name))

    def enter(self, node: Node) -> None:
        """The node sees these mounts from its next start on."""
        if node.command[0] != self.inside[0]:
            node.command = self.inside + node.command

    def give(self, node: Node, *names: str) -> Node:
        """Sets the node's DATA_PATHS."""
        self.enter(node)
        node.environment["DATA_PATHS"] = ",".join(str(self.path(name)) for name in names)
        node.environment.pop("CAPACITY_GB", None)
        return node
