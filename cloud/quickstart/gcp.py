"""Google Cloud."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, ClassVar

from .console import Failure, say
from .deployment import NAME_TAG, ROLES, Deployment, Package, StateDirectory
from .process import CLI, SLOW_COMMAND_SECONDS, CommandFailed
from .provider import Demand, InstanceType, Machine, Provider, Quota

SERVICES = ("cloudresourcemanager", "compute", "iam", "secretmanager", "storage")
# gcloud copies its output, which includes access tokens, into log files.
VARIABLES = {"CLOUDSDK_CORE_DISABLE_FILE_LOGGING": "true", "CLOUDSDK_CORE_LOG_HTTP": "false"}
BOOT_DISK_GB = 20
# A roll adds one gateway, and the group may add others to rebalance its zones.
UPGRADE_MACHINES = 3


def _cli(project: str | None) -> CLI:
    return CLI(
        "gcloud", ["--quiet", *([f"--project={project}"] if project else [])], "--format=json",
        not_found=r"\bNOT_FOUND\b|not found: 404",
        propagating=r"SERVICE_DISABLED",
        variables=VARIABLES,
    )


def _access_token(cli: CLI) -> str:
    # `auth print-access-token` may return a cached token that expires in five minutes.
    result = cli.json("config", "config-helper", "--min-expiry=55m")
    return str(result["credential"]["access_token"])


def _last_segment(url: str) -> str:
    return url.rpartition("/")[2]


class GCP(Provider):
    name = "gcp"
    account_noun = "project"
    tools: ClassVar = {"gcloud": "https://cloud.google.com/sdk/docs/install"}
    default_instance_types: ClassVar = {
        "amd64": ("e2-standard-2", "n2-standard-2"),
        "arm64": ("t2a-standard-2",),
    }

    def __init__(self, deployment: Deployment, state: StateDirectory) -> None:
        super().__init__(deployment, state)
        self.project = deployment.account
        self.cli = _cli(self.project)
        self.bucket = f"gs://dstorage-packages-{self.cluster}"

    @classmethod
    def signed_in_account(cls, project: str | None, region: str) -> str:
        cli = _cli(None)
        try:
            _access_token(cli)
        except CommandFailed as failure:
            raise Failure(f"{failure}\nSign in with `gcloud auth login`.") from None
        project = project or cli.text("config", "get", "project").strip()
        if not project:
            raise Failure("gcloud has no default project; pass --project")
        return project

    @classmethod
    def default_region(cls) -> str:
        return _cli(None).text("config", "get", "compute/region").strip() or "us-central1"

    def enable_services(self) -> None:
        listed = self.cli.json("services", "list", "--enabled")
        enabled = {item["config"]["name"] for item in listed}
        if missing := sorted({f"{service}.googleapis.com" for service in SERVICES} - enabled):
            say(f"enabling {', '.join(missing)}")
            self.cli.text("services", "enable", *missing)

    def _labelled(self, label: str, *command: str) -> list[dict[str, Any]]:
        # gcloud's filters also match parts of a value.
        listed = self.cli.json(*command, "list", f"--filter=labels.{label}={self.tags[label]}")
        return [item for item in listed if item.get("labels", {}).get(label) == self.tags[label]]

    def clusters_with_same_name(self) -> list[str]:
        secrets = self._labelled(NAME_TAG, "secrets")
        return sorted({secret["labels"]["dst-cluster"] for secret in secrets})

    def instance_type(self, name: str) -> InstanceType | None:
        offers = [
            offer
            for offer in self.cli.json("compute", "machine-types", "list", f"--filter=name={name}")
            if offer["name"] == name
            and _last_segment(offer["zone"]).rpartition("-")[0] == self.region
        ]
        if not offers:
            return None
        family = name.partition("-")[0].upper()
        is_arm = offers[0].get("architecture") == "ARM64" or family == "T2A"
        return InstanceType(
            name, offers[0]["guestCpus"], "arm64" if is_arm else "amd64",
            sorted(_last_segment(offer["zone"]) for offer in offers),
            "CPUS" if family in ("E2", "N1") else f"{family}_CPUS",
        )

    def current_image(self) -> str:
        image = _cli(None).json(
            "compute", "images", "describe-from-family",
            f"ubuntu-2404-lts-{self.deployment.architecture}", "--project=ubuntu-os-cloud",
        )
        return f"projects/ubuntu-os-cloud/global/images/{image['name']}"

    def quotas(self, demand: Demand) -> list[Quota]:
        vcpus = demand.instance_type.vcpus
        cpus = demand.machines * vcpus, UPGRADE_MACHINES * vcpus
        regional = {
            demand.instance_type.family: cpus,
            "INSTANCES": (demand.machines, UPGRADE_MACHINES),
            # pd-balanced counts as SSD.
            "SSD_TOTAL_GB": (
                demand.machines * BOOT_DISK_GB + demand.data_disk_gb,
                UPGRADE_MACHINES * BOOT_DISK_GB,
            ),
            # Cloud NAT and the load balancer.
            "IN_USE_ADDRESSES": (2 * demand.needs_network, 0),
        }
        project_wide = {"CPUS_ALL_REGIONS": cpus, "NETWORKS": (int(demand.needs_network), 0)}
        return [
            Quota(
                item["metric"], int(item["limit"]), int(item["usage"]), *needs[item["metric"]],
                is_per_family=item["metric"] == demand.instance_type.family,
            )
            for needs, command in [
                (regional, ("regions", "describe", self.region)),
                (project_wide, ("project-info", "describe")),
            ]
            for item in self.cli.json("compute", *command)["quotas"]
            if item["metric"] in needs
        ]

    def quota_remedy(self) -> str:
        return f"https://console.cloud.google.com/iam-admin/quotas?project={self.project}"

    def _has_bucket(self) -> bool:
        return self.cli.find("storage", "buckets", "describe", self.bucket) is not None

    def create_stores(self) -> None:
        if not self._has_bucket():
            self.cli.text(
                "storage", "buckets", "create", self.bucket, f"--location={self.region}",
                "--uniform-bucket-level-access", "--public-access-prevention",
            )

    def upload(self, package: Package, path: Path) -> None:
        target = f"{self.bucket}/{package.key}"
        self.cli.text("storage", "cp", str(path), target, seconds=SLOW_COMMAND_SECONDS)

    def _secret(self, name: str) -> str:
        return f"{self.cluster}-{name}"

    def _reference(self, name: str) -> str:
        return f"projects/{self.project}/secrets/{self._secret(name)}"

    def secret_reference(self, name: str) -> str | None:
        exists = self.cli.find("secrets", "describe", self._secret(name)) is not None
        return self._reference(name) if exists else None

    def create_secret(self, name: str) -> str:
        labels = ",".join(f"{key}={value}" for key, value in self.tags.items())
        self.cli.text(
            "secrets", "create", self._secret(name), f"--labels={labels}",
            "--replication-policy=user-managed", f"--locations={self.region}",
        )
        return self._reference(name)

    def read_secret(self, name: str) -> str | None:
        secret = f"--secret={self._secret(name)}"
        return self.cli.find("secrets", "versions", "access", "latest", secret) or None

    def write_secret(self, name: str, path: Path) -> None:
        self.cli.text("secrets", "versions", "add", self._secret(name), f"--data-file={path}")

    def variables(self, package: Package) -> dict[str, Any]:
        return {"project": self.project, "deb_url": f"{self.bucket}/{package.key}"}

    def terraform_credentials(self) -> Mapping[str, str]:
        """The provider does not read gcloud's login, only application default credentials."""
        return {"GOOGLE_OAUTH_ACCESS_TOKEN": _access_token(self.cli)}

    def machine_count(self) -> int:
        return len(self._labelled("dst-cluster", "compute", "instances"))

    def running_machines(self) -> list[Machine]:
        listed = self.cli.quick_json(
            "compute", "instances", "list", f"--filter=labels.dst-cluster={self.cluster}"
        )
        return [
            Machine(
                item["name"], labels.get("dst-role", ""), item["creationTimestamp"],
                _last_segment(item["zone"]),
            )
            for item in listed
            for labels in [item.get("labels", {})]
            if labels.get("dst-cluster") == self.cluster and item["status"] == "RUNNING"
        ]

    def console_output(self, machine: Machine) -> str:
        return self.cli.quick_text(
            "compute", "instances", "get-serial-port-output", machine.name, f"--zone={machine.zone}"
        )

    def launch_errors(self) -> list[str]:
        return [
            f"{role}: {item['error']['message']} ({item['timestamp']})"
            for role in ROLES
            for item in self.cli.json(
                "compute", "instance-groups", "managed", "list-errors", f"{self.cluster}-{role}",
                f"--region={self.region}", "--sort-by=~timestamp", "--limit=1",
            )
        ]

    def roll_arguments(self, groups: Sequence[str], health: Sequence[str]) -> list[list[str]]:
        options = ["--project", self.project, "--region", self.region, "--outdated"]
        # The script sees only that a machine's process runs, not that its node has joined.
        counts = [f"{role}={count}" for role, count in self.deployment.counts.items()]
        return [[*options, group, *health, *counts] for group in groups]

    def boot_log_hint(self) -> str:
        return (
            f"  gcloud compute instance-groups managed list-errors {self.cluster}-coordinator"
            f" --project {self.project} --region {self.region}\n"
            f"  gcloud compute instances get-serial-port-output INSTANCE --project {self.project}"
        )

    def delete_leftovers(self) -> None:
        for disk in self._labelled("dst-cluster", "compute", "disks"):
            say(f"  deleting the disk {disk['name']}")
            zone = _last_segment(disk["zone"])
            self.cli.text("compute", "disks", "delete", disk["name"], f"--zone={zone}")

    def delete_stores(self, secrets: Sequence[str]) -> None:
        if self._has_bucket():
            self.cli.text("storage", "rm", "--recursive", self.bucket)
        for name in secrets:
            self.cli.find("secrets", "delete", self._secret(name))
