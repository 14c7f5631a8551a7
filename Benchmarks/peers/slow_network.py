"""Moves the benchmark into a network namespace in which every packet is delayed. Needs root.

Packets to the loopback address are routed out of a TUN device, and a program returns them later.
TCP therefore behaves as between machines, and the kernel needs no netem.
"""

import ctypes
import fcntl
import os
import struct
import subprocess
from contextlib import ExitStack
from pathlib import Path

from s3_connection import HOST, BenchError
from slow_disks import run

CLONE_NEWNET = 0x40000000
TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR, TUN_F_CSUM = 0x0001, 0x1000, 0x4000, 1


def delay_packets(directory: Path, round_trip_ms: float, cleanup: ExitStack) -> None:
    """Applies to this thread, and to the threads and processes that it starts afterwards."""
    program = directory / "slow-network"
    run("gcc", "-O2", "-o", program, Path(__file__).with_name("slow_network.c"))
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise BenchError(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}")
    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    cleanup.callback(os.close, device)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"wire", IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
    # Large packets without checksums, as on loopback, keep the CPU time of the detour low.
    fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM)
    for setting in ("wire/route_localnet=1", "wire/accept_local=1", "wire/rp_filter=0", "all/rp_filter=0"):
        name, _, value = setting.partition("=")
        Path("/proc/sys/net/ipv4/conf", name).write_text(value)
    for command in (
        "link set lo up",
        "link set wire mtu 65000 txqueuelen 5000 up",
        f"route add {HOST} dev wire src {HOST} table 100",
        "rule add preference 10 iif lo ipproto tcp table 100",
        "rule add preference 20 table local",
        "rule delete preference 0",
    ):
        run("ip", *command.split())
    arguments = [str(device), str(round(500 * round_trip_ms))]
    cleanup.enter_context(subprocess.Popen([program, *arguments], stdin=subprocess.PIPE, pass_fds=[device]))
