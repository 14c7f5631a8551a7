"""What cloud/up remembers about a cluster, and the directory that holds it."""

from __future__ import annotations

import fcntl
import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from .console import Failure

CLOUD = Path(__file__).resolve().parent.parent
CHECKOUT = CLOUD.parent
ROLES = ("coordinator", "storage", "gateway")
COORDINATORS = 3
GATEWAYS = 2
COORDINATOR_DISK_GB = 20
ROOT_ACCESS_KEY = "root"
# Its value is the --name.
NAME_TAG = "dst-quickstart"


@dataclass(frozen=True)
class Package:
    sha256: str
    version: str
    architecture: str
    # The state of the checkout that it was built from; empty if the operator chose the package.
    revision: str = ""

    @property
    def key(self) -> str:
        return f"packages/{self.sha256}/dstnode.deb"

    @property
    def release(self) -> str | None:
        """The version that its nodes report: 0.3.0 for 1:0.3.0~git1-2. None if it names none."""
        found = re.match(r"(?:\d+:)?(\d+\.\d+\.\d+)", self.version)
        return found[1] if found else None


@dataclass
class Deployment:
    """The content of deployment.json. It holds no secret."""

    name: str
    # The name with a random suffix, because clouds reserve the names of deleted resources.
    cluster: str
    account: str
    region: str
    architecture: str = ""
    zones: list[str] = field(default_factory=list)
    instance_type: str = ""
    image: str = ""
    # Named with --image, so its operating system is unknown.
    is_custom_image: bool = False
    storage_nodes: int = 3
    storage_disk_gb: int = 50
    allow: list[str] = field(default_factory=lambda: ["auto"])
    detected_address: str = ""
    endpoint: str = ""
    # From --set.
    settings: dict[str, Any] = field(default_factory=dict)
    form_until: str = ""
    package: Package | None = None
    # The last two packages that passed the smoke test, oldest first.
    served: list[Package] = field(default_factory=list)
    # A digest of what the machines were last launched with; empty before the first apply.
    launched: str = ""
    has_secrets: bool = False
    is_formed: bool = False
    needs_roll: bool = False
    is_rollback: bool = False
    is_being_removed: bool = False

    @property
    def counts(self) -> dict[str, int]:
        return {
            "coordinator": self.settings.get("coordinator_count", COORDINATORS),
            "storage": self.storage_nodes,
            "gateway": self.settings.get("gateway_min", GATEWAYS),
        }

    @property
    def machines(self) -> int:
        return sum(self.counts.values())


def write_private(path: Path, content: bytes, mode: int = 0o600) -> None:
    """Replaces a file atomically."""
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    draft = path.with_name(f"{path.name}.new")
    draft.unlink(missing_ok=True)
    with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode), "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)


def default_state_root() -> Path:
    return Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state") / "dstorage"


class StateDirectory:
    """Lives outside the checkout, so that `git clean` or a new clone does not lose a cluster."""

    def __init__(self, root: Path, cloud: str, name: str) -> None:
        self.path = root.expanduser().resolve() / f"{cloud}-{name}"
        self.record = self.path / "deployment.json"
        self.client_env = self.path / "client.env"
        self.secrets = self.path / "secrets"

    @contextmanager
    def locked(self) -> Iterator[None]:
        self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise Failure(f"another cloud/up or cloud/down is using {self.path}") from None
            self.path.chmod(0o700)
            try:
                yield
            finally:
                if self.path.is_dir() and not any(self.path.iterdir()):
                    self.path.rmdir()
        finally:
            os.close(descriptor)

    def load(self) -> Deployment | None:
        if not self.record.exists():
            return None
        try:
            fields = json.loads(self.record.read_text(encoding="utf-8"))
            fields["package"] = fields["package"] and Package(**fields["package"])
            fields["served"] = [Package(**package) for package in fields["served"]]
            return Deployment(**fields)
        except (ValueError, TypeError, KeyError) as error:
            raise Failure(
                f"{self.record} is damaged, or was written by a newer release: {error}"
            ) from None

    def save(self, deployment: Deployment) -> None:
        write_private(self.record, f"{json.dumps(asdict(deployment), indent=2)}\n".encode())
