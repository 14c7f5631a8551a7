"""Free ports that no other test process takes, also while the node that uses one is stopped."""

import errno
import itertools
import socket
from pathlib import Path

LOWEST, BLOCK = 10000, 500


def _reserve_block():
    """The socket whose name reserves a block for as long as this process lives, and the ports in turn."""
    # Outgoing connections take the ports from there on.
    end = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    reservation = socket.socket(socket.AF_UNIX)
    for first in range(LOWEST, max(end, 2 * LOWEST) - BLOCK, BLOCK):
        if _binds(reservation, f"\0dstorage-test-ports-{first}"):
            return reservation, itertools.cycle(range(first, first + BLOCK))
    raise AssertionError("other test processes have reserved all ports")


def _binds(unbound, address):
    try:
        unbound.bind(address)
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    return True


def _is_free(port):
    with socket.socket() as probe:
        return _binds(probe, ("127.0.0.1", port))


# At import, before a test enters another network namespace, where other processes would not see it.
_RESERVATION, _PORTS = _reserve_block()


def free_ports(count):
    candidates = itertools.islice(_PORTS, BLOCK)
    found = list(itertools.islice(filter(_is_free, candidates), count))
    assert len(found) == count, f"only {len(found)} of {count} ports are free"
    return found
