"""Runs dstnode with a terminal as its standard output."""

import errno
import os
import pty
import subprocess

from cluster import DSTNODE


def on_terminal(environment, *arguments):
    """The exit code and the output."""
    ours, theirs = pty.openpty()
    output = b""
    with (
        os.fdopen(ours, "rb", buffering=0) as screen,
        subprocess.Popen([DSTNODE, *arguments], env=environment, stdout=theirs) as process,
    ):
        os.close(theirs)
        try:
            while part := screen.read(1 << 16):
                output += part
        except OSError as error:
            # A terminal reports its end this way.
            if error.errno != errno.EIO:
                raise
    return process.returncode, output.decode().replace("\r\n", "\n")
