"""What cloud/up and cloud/down need from a cloud."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

from .deployment import NAME_TAG, Deployment, Package, StateDirectory


@dataclass(frozen=True)
class InstanceType:
    name: str
    vcpus: int
    architecture: str
    # The zones of the region in which this account may use it.
    zones: Sequence[str]
    # The quota that its vCPUs count against.
    family: str
    # Why this account cannot launch it although the region offers it.
    restriction: str = ""


@dataclass(frozen=True)
class Machine:
    name: str
    role: str
    # An ISO 8601 time. On Google Cloud, a recreated machine has the name of its predecessor.
    created: str
    # Only where the cloud needs it to find the machine.
    zone: str = ""

    @property
    def label(self) -> str:
        return self.name if self.role in self.name else f"{self.role} {self.name}"


@dataclass(frozen=True)
class Demand:
    """Resources that do not exist yet."""

    instance_type: InstanceType
    machines: int
    data_disk_gb: int
    needs_network: bool


@dataclass(frozen=True)
class Quota:
    name: str
    limit: int
    used: int
    needed: int
    # In addition, while an upgrade starts new machines before it stops old ones.
    needed_to_upgrade: int = 0
    # Whether another of the default instance types may count against a different quota.
    is_per_family: bool = False

    @property
    def is_short(self) -> bool:
        return self.needed > 0 and self.used + self.needed > self.limit


class Provider(ABC):
    """One cloud, reached through its CLI. Each method that changes something is idempotent."""

    name: ClassVar[str]
    account_noun: ClassVar[str]
    # Programs, each with a hint on installing it.
    tools: ClassVar[Mapping[str, str]]
    # By architecture, in order of preference.
    default_instance_types: ClassVar[Mapping[str, Sequence[str]]]
    # Whether the roll script has work to do even when no machine is outdated.
    always_rolls: ClassVar[bool] = False

    def __init__(self, deployment: Deployment, state: StateDirectory) -> None:
        self.deployment = deployment
        self.state = state
        self.cluster = deployment.cluster
        self.region = deployment.region
        self.tags = {NAME_TAG: deployment.name, "dst-cluster": deployment.cluster}

    @classmethod
    @abstractmethod
    def signed_in_account(cls, project: str | None, region: str) -> str:
        """Checks the credentials and returns the account that they act on."""

    @classmethod
    @abstractmethod
    def default_region(cls) -> str:
        """The CLI's configured region, or a common one."""

    def check_cli(self) -> None:
        """Fails if the CLI lacks something that is first needed after resources exist."""

    def set_retention(self, retains: bool) -> None:
        """Whether groups keep machines that did not drain. It must be off to delete a group."""

    def launch_errors(self) -> list[str]:
        """Why groups cannot create machines, on clouds where Terraform does not wait for them."""
        return []

    @abstractmethod
    def enable_services(self) -> None:
        """Turns on the APIs that a new account lacks."""

    @abstractmethod
    def clusters_with_same_name(self) -> list[str]:
        """The clusters that cloud/up created with this --name."""

    @abstractmethod
    def instance_type(self, name: str) -> InstanceType | None:
        """None if the region does not offer it."""

    @abstractmethod
    def current_image(self) -> str:
        """An immutable reference to the newest Ubuntu 24.04 image."""

    @abstractmethod
    def quotas(self, demand: Demand) -> list[Quota]: ...

    @abstractmethod
    def quota_remedy(self) -> str: ...

    @abstractmethod
    def create_stores(self) -> None:
        """Creates the private package bucket, and whatever must hold the secrets."""

    @abstractmethod
    def upload(self, package: Package, path: Path) -> None: ...

    @abstractmethod
    def secret_reference(self, name: str) -> str | None:
        """The text by which the module refers to a secret, or None if it does not exist."""

    @abstractmethod
    def create_secret(self, name: str) -> str:
        """Creates a secret without a value, and returns its reference."""

    @abstractmethod
    def read_secret(self, name: str) -> str | None:
        """None if the secret has no value."""

    @abstractmethod
    def write_secret(self, name: str, path: Path) -> None: ...

    @abstractmethod
    def variables(self, package: Package) -> dict[str, Any]:
        """The variables of examples/quickstart that differ between clouds."""

    @abstractmethod
    def terraform_credentials(self) -> Mapping[str, str]:
        """Environment variables with which Terraform acts as the CLI's user."""

    @abstractmethod
    def machine_count(self) -> int: ...

    @abstractmethod
    def running_machines(self) -> list[Machine]:
        """The cluster's machines that have a console to read."""

    @abstractmethod
    def console_output(self, machine: Machine) -> str:
        """The recent output of the machine's serial console, which is untrusted."""

    @abstractmethod
    def roll_arguments(self, groups: Sequence[str], health: Sequence[str]) -> list[list[str]]:
        """The arguments for each run of the cloud's roll script."""

    @abstractmethod
    def boot_log_hint(self) -> str:
        """Commands that show why a machine does not become a node."""

    @abstractmethod
    def delete_leftovers(self) -> None:
        """Deletes the cluster's disks that outlive `terraform destroy`."""

    @abstractmethod
    def delete_stores(self, secrets: Sequence[str]) -> None: ...
