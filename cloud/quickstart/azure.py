"""Microsoft Azure. Each cluster has a resource group of its own."""

from __future__ import annotations

import ast
import base64
import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, ClassVar

from .console import Failure, say, warn
from .deployment import NAME_TAG, Deployment, Package, StateDirectory
from .process import CLI, SLOW_COMMAND_SECONDS, CommandFailed, capture
from .provider import Demand, InstanceType, Machine, Provider, Quota

AZ = CLI(
    "az", ["--only-show-errors"], "--output=json",
    not_found=r"\((SecretNotFound|ResourceNotFound|ResourceGroupNotFound)\)",
    # A new role assignment takes minutes to reach Key Vault and Blob Storage.
    propagating=r"ForbiddenByRbac|You do not have the required permissions",
)
NAMESPACES = ("Compute", "Insights", "KeyVault", "ManagedIdentity", "Network", "Storage")
# An Owner of the subscription has neither of these.
OPERATOR_ROLES = ("Key Vault Secrets Officer", "Storage Blob Data Contributor")
IMAGES = {
    "amd64": "Canonical:ubuntu-24_04-lts:server",
    "arm64": "Canonical:ubuntu-24_04-lts:server-arm64",
}
CONTAINER = "packages"
# A Key Vault secret cannot exist without a value.
PLACEHOLDER = "pending"
UPGRADE_MACHINES = 3


class Azure(Provider):
    name = "azure"
    account_noun = "subscription"
    tools: ClassVar = {
        "az": "https://learn.microsoft.com/cli/azure/install-azure-cli",
        "ssh-keygen": "part of OpenSSH",
    }
    default_instance_types: ClassVar = {
        "amd64": ("Standard_D2s_v5", "Standard_D2as_v5", "Standard_D2s_v4"),
        "arm64": ("Standard_D2ps_v5",),
    }

    def __init__(self, deployment: Deployment, state: StateDirectory) -> None:
        super().__init__(deployment, state)
        self.group = f"dstorage-{self.cluster}"
        self.group_id = f"/subscriptions/{deployment.account}/resourceGroups/{self.group}"
        # Both names are global, and have at most 24 characters.
        self.vault = f"dstkv-{self.cluster}"
        self.storage_account = f"dstpkg{self.cluster.replace('-', '')}"
        self.in_group = f"--resource-group={self.group}"
        self.location = f"--location={self.region}"

    @classmethod
    def signed_in_account(cls, project: str | None, region: str) -> str:
        try:
            # Unlike `account show`, this fails when the login has expired.
            return str(AZ.json("account", "get-access-token")["subscription"])
        except CommandFailed as failure:
            raise Failure(f"{failure}\nSign in with `az login`.") from None

    @classmethod
    def default_region(cls) -> str:
        if region := os.environ.get("AZURE_DEFAULTS_LOCATION"):
            return region
        try:
            return str(AZ.json("config", "get", "defaults.location")["value"])
        except CommandFailed:
            # The command also fails when no location is set.
            return "eastus2"

    def enable_services(self) -> None:
        registered = {
            item["namespace"].lower()
            for item in AZ.json("provider", "list")
            if item["registrationState"] == "Registered"
        }
        for namespace in (f"Microsoft.{name}" for name in NAMESPACES):
            if namespace.lower() not in registered:
                say(f"registering {namespace}")
                AZ.text("provider", "register", f"--namespace={namespace}", "--wait")

    def clusters_with_same_name(self) -> list[str]:
        groups = AZ.json("group", "list", f"--tag={NAME_TAG}={self.deployment.name}")
        return sorted(group["name"].removeprefix("dstorage-") for group in groups)

    def instance_type(self, name: str) -> InstanceType | None:
        listed = AZ.json("vm", "list-skus", self.location, f"--size={name}", "--all")
        sku = next((sku for sku in listed if sku["name"].lower() == name.lower()), None)
        if not sku:
            return None
        zones = {zone for item in sku["locationInfo"] for zone in item.get("zones") or []}
        for restriction in sku.get("restrictions") or []:
            if restriction["type"] == "Location":
                return None
            zones -= set(restriction["restrictionInfo"].get("zones") or [])
        capabilities = {item["name"]: item["value"] for item in sku["capabilities"]}
        is_arm = capabilities.get("CpuArchitectureType") == "Arm64"
        return InstanceType(
            sku["name"], int(capabilities["vCPUs"]), "arm64" if is_arm else "amd64",
            sorted(zones), sku["family"],
        )

    def current_image(self) -> str:
        image = IMAGES[self.deployment.architecture]
        version = AZ.json("vm", "image", "show", self.location, f"--urn={image}:latest")["name"]
        return f"{image}:{version}"

    def quotas(self, demand: Demand) -> list[Quota]:
        vcpus = demand.instance_type.vcpus
        return [
            Quota(
                item["name"]["localizedValue"], int(item["limit"]), int(item["currentValue"]),
                demand.machines * vcpus, UPGRADE_MACHINES * vcpus,
                is_per_family=item["name"]["value"].lower() != "cores",
            )
            for item in AZ.json("vm", "list-usage", self.location)
            if item["name"]["value"].lower() in ("cores", demand.instance_type.family.lower())
        ]

    def quota_remedy(self) -> str:
        return f"the Azure portal, under Quotas, Compute, for the region {self.region}"

    def create_stores(self) -> None:
        tags = ["--tags", *(f"{key}={value}" for key, value in self.tags.items())]
        if not self._has_group():
            AZ.text("group", "create", f"--name={self.group}", self.location, *tags)
        self._assign_operator_roles()
        vault = (f"--name={self.vault}", self.in_group)
        if AZ.find("keyvault", "show", *vault) is None:
            AZ.text(
                "keyvault", "create", *vault, self.location, "--enable-rbac-authorization=true",
                *tags,
            )
        account = (f"--name={self.storage_account}", self.in_group)
        if AZ.find("storage", "account", "show", *account) is None:
            AZ.text(
                "storage", "account", "create", *account, self.location, "--sku=Standard_ZRS",
                "--kind=StorageV2", "--allow-blob-public-access=false",
                "--allow-shared-key-access=false", "--min-tls-version=TLS1_2", *tags,
            )
        AZ.text(
            "storage", "container-rm", "create", f"--name={CONTAINER}", self.in_group,
            f"--storage-account={self.storage_account}", "--public-access=off",
        )

    def _has_group(self) -> bool:
        return bool(AZ.json("group", "exists", f"--name={self.group}"))

    def _assign_operator_roles(self) -> None:
        # The token names the caller. Asking Microsoft Graph would need further permissions.
        claims = AZ.json("account", "get-access-token")["accessToken"].split(".")[1]
        principal = json.loads(base64.urlsafe_b64decode(claims + "=="))["oid"]
        is_user = AZ.json("account", "show")["user"]["type"] == "user"
        for role in OPERATOR_ROLES:
            try:
                AZ.text(
                    "role", "assignment", "create", f"--role={role}", f"--scope={self.group_id}",
                    f"--assignee-object-id={principal}",
                    f"--assignee-principal-type={'User' if is_user else 'ServicePrincipal'}",
                )
            except CommandFailed as failure:
                # CLIs from before September 2025 report an existing assignment as an error.
                if "(RoleAssignmentExists)" not in failure.stderr:
                    raise

    def _blob(self, package: Package) -> str:
        return package.key.removeprefix(f"{CONTAINER}/")

    def upload(self, package: Package, path: Path) -> None:
        AZ.text(
            "storage", "blob", "upload", f"--account-name={self.storage_account}",
            f"--container-name={CONTAINER}", f"--name={self._blob(package)}", f"--file={path}",
            "--auth-mode=login", "--overwrite", "--no-progress", seconds=SLOW_COMMAND_SECONDS,
        )

    def _secret(self, name: str) -> tuple[str, str]:
        return f"--vault-name={self.vault}", f"--name={name}"

    def secret_reference(self, name: str) -> str | None:
        found = AZ.find("keyvault", "secret", "show", *self._secret(name), "--output=none")
        return None if found is None else name

    def create_secret(self, name: str) -> str:
        AZ.text("keyvault", "secret", "set", *self._secret(name), f"--value={PLACEHOLDER}")
        return name

    def read_secret(self, name: str) -> str | None:
        secret = AZ.find_json("keyvault", "secret", "show", *self._secret(name))
        return None if not secret or secret["value"] in ("", PLACEHOLDER) else str(secret["value"])

    def write_secret(self, name: str, path: Path) -> None:
        AZ.text("keyvault", "secret", "set", *self._secret(name), f"--file={path}", "--output=none")

    def variables(self, package: Package) -> dict[str, Any]:
        providers = f"{self.group_id}/providers"
        return {
            "subscription": self.deployment.account,
            "resource_group": self.group,
            "key_vault_id": f"{providers}/Microsoft.KeyVault/vaults/{self.vault}",
            "package_container_id": f"{providers}/Microsoft.Storage/storageAccounts/"
            f"{self.storage_account}/blobServices/default/containers/{CONTAINER}",
            "deb_url": f"https://{self.storage_account}.blob.core.windows.net/{package.key}",
            "admin_ssh_public_key": self._ssh_public_key(),
        }

    def _ssh_public_key(self) -> str:
        """Azure requires a key, although no firewall rule admits SSH."""
        key = self.state.path / "ssh-key"
        if not key.exists():
            capture(["ssh-keygen", "-q", "-t", "rsa", "-N", "", "-C", "", "-f", str(key)])
        return capture(["ssh-keygen", "-y", "-f", str(key)]).strip()

    def terraform_credentials(self) -> Mapping[str, str]:
        """The provider asks the CLI for tokens."""
        return {}

    def machine_count(self) -> int:
        machines = AZ.find_json("vm", "list", self.in_group) or []
        return sum((item.get("tags") or {}).get("dst-cluster") == self.cluster for item in machines)

    def running_machines(self) -> list[Machine]:
        return [
            Machine(item["name"], tags.get("dst-role", ""), item.get("timeCreated") or "")
            for item in AZ.quick_json("vm", "list", self.in_group)
            for tags in [item.get("tags") or {}]
            if tags.get("dst-cluster") == self.cluster
            and item.get("provisioningState") not in ("Creating", "Deleting")
        ]

    def console_output(self, machine: Machine) -> str:
        # As JSON, the CLI fails on a log that is not valid UTF-8. As TSV, it prints a Python bytes
        # literal, or plain text if the log is in a storage account of the operator's.
        output = AZ.quick_text(
            "vm", "boot-diagnostics", "get-boot-log", f"--name={machine.name}", self.in_group, "--output=tsv"
        )
        if not output.startswith(("b'", 'b"')):
            return output
        try:
            return bytes(ast.literal_eval(output)).decode(errors="replace")
        except (SyntaxError, TypeError, ValueError):
            raise Failure("az returned a malformed boot log") from None

    def roll_arguments(self, groups: Sequence[str], health: Sequence[str]) -> list[list[str]]:
        return [["--resource-group", self.group, "--outdated", group, *health] for group in groups]

    def boot_log_hint(self) -> str:
        return (
            f"  az vm list --resource-group {self.group} --output table\n"
            f"  az vm boot-diagnostics get-boot-log --resource-group {self.group} --name MACHINE\n"
            f"  az vm run-command invoke --resource-group {self.group} --name MACHINE"
            " --command-id RunShellScript"
            " --scripts 'tail /var/log/cloud-init-output.log; journalctl -n 20 -u dstnode*'"
        )

    def delete_leftovers(self) -> None:
        """Disks are deleted with their machines."""

    def delete_stores(self, secrets: Sequence[str]) -> None:
        if self._has_group():
            name = f"--name={self.group}"
            AZ.text("group", "delete", name, "--yes", seconds=SLOW_COMMAND_SECONDS)
        try:
            deleted = AZ.json("keyvault", "list-deleted", "--resource-type=vault")
            if any(vault["name"] == self.vault for vault in deleted):
                AZ.text("keyvault", "purge", f"--name={self.vault}", self.location)
        except CommandFailed as failure:
            warn(f"the vault {self.vault} stays recoverable for 90 days: {failure}")
