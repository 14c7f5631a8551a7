"""Builds the Debian package from the checkout, on this machine or in a container."""

from __future__ import annotations

import hashlib
import os
import platform
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from . import machine_os
from .console import Failure, say, warn
from .deployment import CHECKOUT
from .package import ARCHITECTURES
from .process import CommandFailed, capture, require

BUILD_INPUTS = ("Package.swift", "Sources", "packaging", "docker/Dockerfile", "docker/bin")
DOCKER_SECONDS = 60


@dataclass(frozen=True)
class Builder:
    architecture: str
    uses_container: bool

    def build(self, directory: Path) -> Path:
        say(f"building the package from this checkout{' in a container' if self.uses_container else ''}")
        options = ["--container"] if self.uses_container else []
        command = [str(CHECKOUT / "packaging/build-deb"), *options, "--output", str(directory)]
        # It keeps the terminal, since it may call sudo.
        if subprocess.call(command) != 0:
            raise CommandFailed(command, "see its output above")
        built = sorted(directory.glob("dstnode_*.deb"))
        if len(built) != 1:
            raise Failure(f"packaging/build-deb left {len(built)} packages in {directory}, not one")
        return built[0]


def choose_builder() -> Builder:
    """Prefers this machine, where builds are incremental, if its packages suit the cluster's."""
    libc = _toolchain_libc()
    if not libc or machine_os.unmet(f"libc6 (>= {libc})"):
        try:
            return Builder(_docker_architecture(), uses_container=True)
        except Failure as failure:
            if not libc:
                raise Failure(
                    f"cannot build the package: {failure}\nIt needs a running Docker engine, or"
                    " Debian or Ubuntu with the Swift toolchain. Or pass a package with --package."
                ) from None
            # A binary depends only on the symbols that it uses, so the package may still suit.
            warn(f"building with libc {libc}, which is newer than {machine_os.NAME}'s: {failure}")
    return Builder(ARCHITECTURES[platform.machine()], uses_container=False)


def _toolchain_libc() -> str | None:
    """The version of libc, if this is Debian or Ubuntu with Swift."""
    architecture = ARCHITECTURES.get(platform.machine())
    if not (architecture and shutil.which("swift") and shutil.which("dpkg-query")):
        return None
    try:
        return capture(["dpkg-query", "-W", "-f=${Version}", f"libc6:{architecture}"]).strip()
    except CommandFailed:
        # Other systems can have dpkg too, but it does not manage their libc.
        return None


def _docker_architecture() -> str:
    require({"docker": "https://docs.docker.com/get-docker/"})
    command = ["docker", "version", "--format", "{{.Server.Arch}}"]
    architecture = capture(command, seconds=DOCKER_SECONDS).strip()
    if architecture not in ARCHITECTURES.values():
        raise Failure(f"the Docker engine is {architecture!r}, not amd64 or arm64")
    return architecture


def checkout_revision() -> str:
    """A digest of the sources, so that an unchanged checkout is not built and rolled again."""
    digest = hashlib.sha256()
    for name in BUILD_INPUTS:
        top = CHECKOUT / name
        for path in sorted([top, *top.rglob("*")]):
            if path.is_file():
                digest.update(os.fsencode(path.relative_to(CHECKOUT)) + b"\0")
                digest.update(hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()
