"""Inspects a Debian package."""

from __future__ import annotations

import hashlib
import io
import lzma
import re
import tarfile
from pathlib import Path

from .console import Failure
from .deployment import Package
from .process import capture, require

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64", "arm64": "arm64"}
# Release 0.1.0 cannot fetch join tokens or complete a launch hook.
OLDEST_RELEASE = (0, 2)
AR_MAGIC = b"!<arch>\n"
AR_HEADER_BYTES = 60
CONTROL_BYTES_MAX = 1 << 20


def _control_archive(path: Path) -> tuple[str, bytes]:
    """The name and content of control.tar.*. Also checks that no member is cut short."""
    found, has_data, size = None, False, path.stat().st_size
    with path.open("rb") as file:
        if file.read(len(AR_MAGIC)) != AR_MAGIC:
            raise ValueError("it is not an ar archive")
        while header := file.read(AR_HEADER_BYTES):
            if len(header) < AR_HEADER_BYTES or not header[48:58].strip().isdigit():
                raise ValueError("a header is damaged")
            name, length = header[:16].decode("ascii").rstrip(" /"), int(header[48:58])
            end = file.tell() + length
            if end > size:
                raise ValueError("it is truncated")
            if name.startswith("control.tar") and length <= CONTROL_BYTES_MAX:
                found = name, file.read(length)
            has_data = has_data or name.startswith("data.tar")
            file.seek(end + length % 2)
    if not found or not has_data:
        raise ValueError("it lacks control.tar or data.tar")
    return found


def _control_file(path: Path) -> str:
    name, content = _control_archive(path)
    if name.endswith(".zst"):
        require({"dpkg-deb": "needed to read a package that is compressed with zstd"})
        return capture(["dpkg-deb", "--field", str(path.resolve())])
    with tarfile.open(fileobj=io.BytesIO(content)) as archive:
        for member in archive:
            if member.name in ("control", "./control") and (file := archive.extractfile(member)):
                return file.read(CONTROL_BYTES_MAX).decode()
    raise ValueError("it has no control file")


def inspect(path: Path, revision: str = "") -> Package:
    if not path.is_file():
        raise Failure(f"the package {path} is not a file")
    try:
        fields = dict(re.findall(r"^([\w-]+): *(\S+)", _control_file(path), re.MULTILINE))
    except (ValueError, EOFError, tarfile.TarError, lzma.LZMAError) as error:
        raise Failure(f"{path} is not a Debian package: {error}") from None
    if fields.get("Package") != "dstnode":
        raise Failure(f"{path} is the package {fields.get('Package')}, not dstnode")
    version, architecture = fields.get("Version", ""), fields.get("Architecture", "")
    release = re.match(r"(?:\d+:)?(\d+)\.(\d+)", version)
    if release and (int(release[1]), int(release[2])) < OLDEST_RELEASE:
        raise Failure(f"{path} is release {version}; cloud/up needs 0.2.0 or later")
    if architecture not in ARCHITECTURES.values():
        raise Failure(f"{path} is built for {architecture}; use amd64 or arm64")
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(1 << 20):
            digest.update(block)
    return Package(digest.hexdigest(), version, architecture, revision)


def depends(path: Path) -> str:
    """The Depends and Pre-Depends of a package that `inspect` has accepted."""
    fields = re.findall(r"(?im)^(?:Pre-)?Depends:(.*(?:\n[ \t].*)*)", _control_file(path))
    return " ".join(",".join(fields).split())
