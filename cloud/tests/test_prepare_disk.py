"""prepare-disk on real block devices: files behind loop devices. As root."""

import os
import random
import struct
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

SCRIPT = Path(__file__).resolve().parent.parent / "common" / "prepare-disk"
# The smallest that mkfs.xfs takes is 300 MiB.
DISK_BYTES = 400 << 20


def call(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


@unittest.skipUnless(os.geteuid() == 0, "loop devices and mounting need root")
class PrepareDiskTests(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.mount_point = self.directory / "mount"
        self.state = self.directory / "state"

    def disk(self, name="disk"):
        file = self.directory / name
        with file.open("wb") as handle:
            handle.truncate(DISK_BYTES)
        device = call("losetup", "--find", "--show", str(file))
        self.addCleanup(subprocess.run, ["losetup", "--detach", device])
        # Before the device goes, what is mounted of it.
        self.addCleanup(self.unmount)
        return device

    def unmount(self):
        if os.path.ismount(self.mount_point):
            call("umount", str(self.mount_point))

    def prepare(self, *arguments, path="", **env):
        return subprocess.run(
            [str(SCRIPT), *arguments], capture_output=True, text=True, timeout=60,
            env={
                "PATH": path + os.environ["PATH"] + ":/sbin:/usr/sbin",
                "DST_MOUNT_POINT": str(self.mount_point),
                "DST_DISK_STATE": str(self.state),
                "DST_DISK_WAIT": "1",
                **env,
            },
        )

    def refused(self, device, words, **env):
        """The disk is as it was, nothing is mounted, and the reason is said."""
        before = Path(device).read_bytes()[: 4 << 20]
        done = self.prepare(device, **env)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(words, done.stderr)
        self.assertEqual(Path(device).read_bytes()[: 4 << 20], before)
        self.assertFalse(os.path.ismount(self.mount_point))

    @pytest.mark.early
    def test_a_new_disk_and_every_boot_after(self):
        device = self.disk()
        done = self.prepare("/dev/not-this-one", device)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(os.path.ismount(self.mount_point))
        options = call("findmnt", "-no", "OPTIONS", str(self.mount_point))
        for option in ("noatime", "nodev", "nosuid", "noexec"):
            self.assertIn(option, options)
        data = self.mount_point / "node.json"
        data.write_text("{}")

        done = self.prepare(device)
        self.assertEqual((done.returncode, done.stdout), (0, ""), done.stderr)
        call("umount", str(self.mount_point))
        done = self.prepare(device)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(data.read_text(), "{}")
        self.assertNotIn("new", done.stdout)

    def test_what_the_node_may_fill_follows_the_disk(self):
        device = self.disk()
        self.assertEqual(self.prepare(device).returncode, 0)
        capacity = self.state / "capacity.env"
        small = int(capacity.read_text().removeprefix("CAPACITY_GB=").removesuffix("MiB\n"))
        self.assertTrue(250 < small < 360, small)
        os.truncate(self.directory / "disk", 2 * DISK_BYTES)
        call("losetup", "--set-capacity", device)
        self.assertEqual(self.prepare(device).returncode, 0)
        large = int(capacity.read_text().removeprefix("CAPACITY_GB=").removesuffix("MiB\n"))
        self.assertGreater(large, 1.8 * small)

    @pytest.mark.core("format")
    def test_foreign_file_systems_are_not_touched(self):
        device = self.disk()
        for command in (["mkfs.ext4", "-q"], ["mkfs.xfs", "-q", "-f", "-L", "other"], ["mkswap", "-f"]):
            with self.subTest(command[0]):
                call(*command, device)
                self.refused(device, "it is not touched")

    def test_a_partition_table_is_not_touched(self):
        device = self.disk()
        subprocess.run(["sfdisk", "-q", device], input=b"label: gpt\n,100M\n", check=True, stderr=subprocess.DEVNULL)
        self.refused(device, "it is not touched")

    def test_unknown_bytes_are_not_touched(self):
        device = self.disk()
        with open(device, "r+b") as handle:
            handle.seek(500_000)
            handle.write(b"somebody's data")
        self.refused(device, "it is not touched")

    def write(self, device, offset, data):
        with open(device, "r+b") as handle:
            handle.seek(offset)
            handle.write(data)

    def random_disk(self):
        """As a new encrypted EBS volume may read: at its ends, and in the places in between."""
        device, source = self.disk(), random.Random(1)
        for mib in (0, 1, 99, 199, 399):
            self.write(device, mib << 20, source.randbytes(1 << 20))
        return device

    def test_a_new_disk_may_read_as_random_bytes(self):
        device = self.random_disk()
        done = self.prepare(device)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(os.path.ismount(self.mount_point))

    def test_random_bytes_may_look_like_an_atari_partition_table(self):
        device = self.random_disk()
        self.write(device, 0x1C2, struct.pack(">IB3sII", DISK_BYTES // 512, 1, b"x7Q", 2, 1000))
        self.write(device, 0x1F6, bytes(8))
        self.assertEqual(call("blkid", "--probe", "--match-tag=PTTYPE", "--output=value", device), "atari")
        done = self.prepare(device)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(os.path.ismount(self.mount_point))

    def test_random_bytes_are_not_new_where_new_disks_are_zeros(self):
        self.refused(self.random_disk(), "it is not touched", DST_DISK_NEW="zeros")

    def test_random_bytes_before_other_data_are_not_touched(self):
        device = self.random_disk()
        self.write(device, 399 << 20, b"somebody's data" * 1000)
        self.refused(device, "it is not touched")

    def test_a_disk_that_was_overwritten_after_its_first_mount_is_not_touched(self):
        device = self.random_disk()
        self.assertEqual(self.prepare(device).returncode, 0)
        self.unmount()
        for mib in (0, 1, 99, 199, 399):
            self.write(device, mib << 20, random.Random(mib).randbytes(1 << 20))
        self.refused(device, "it is not touched")

    def test_no_disk_is_an_error(self):
        done = self.prepare("/dev/there-is-no-such-disk")
        self.assertEqual(done.returncode, 1)
        self.assertIn("there is no data disk", done.stderr)
        self.assertFalse(self.mount_point.exists())

    def test_files_below_the_mount_point_are_not_hidden(self):
        device = self.disk()
        self.mount_point.mkdir()
        (self.mount_point / "node.json").write_text("{}")
        done = self.prepare(device)
        self.assertEqual(done.returncode, 1)
        self.assertIn("would hide", done.stderr)

    def lsblk(self, *disks):
        """A stand-in: the system's disk, one in use, one read-only, and the given ones."""
        directory = self.directory / "bin"
        directory.mkdir()
        names = "".join(f"{name} disk 0\\n" for name in ("vda", "vdm", *disks))
        script = directory / "lsblk"
        script.write_text(f"""#!/bin/sh
            case $* in
            *--nodeps*) printf '{names}vdr disk 1\\nloop7 loop 0\\nsr0 rom 0\\n' ;;
            *MOUNTPOINT*vdm) echo /mnt ;;
            *MOUNTPOINT*) echo ;;
            *NAME*vda) printf 'vda\\nvda1\\n' ;;
            *NAME*) echo one ;;
            esac""")
        script.chmod(0o755)
        return f"{directory}:"

    def test_auto_takes_the_only_free_disk(self):
        done = self.prepare("auto", path=self.lsblk("there-is-no-such"))
        # It is chosen, and then it can't be read.
        self.assertEqual(done.returncode, 1)
        self.assertIn("/dev/there-is-no-such holds bytes", done.stderr)

    def test_auto_does_not_guess(self):
        done = self.prepare("auto", path=self.lsblk("vdx", "vdy"))
        self.assertEqual(done.returncode, 1)
        self.assertIn("more than one disk is free", done.stderr)

    def test_auto_waits_and_then_says_that_there_is_none(self):
        done = self.prepare("auto", path=self.lsblk())
        self.assertEqual(done.returncode, 1)
        self.assertIn("there is no data disk (auto) after 1 s", done.stderr)
