"""cloud/azure with the real azurerm provider, against a stand-in for Azure Resource Manager."""

import base64
import re

import fake_control_planes
from provider_case import ProviderCase, applies

GROUP = f"/subscriptions/{fake_control_planes.GUID}/resourceGroups/g"
SUBNET = f"{GROUP}/providers/Microsoft.Network/virtualNetworks/n/subnets/s"
VARIABLES = {
    "cluster_name": "c1",
    "resource_group": "g",
    "location": "westeurope",
    "subnet_id": SUBNET,
    "key_vault_id": f"{GROUP}/providers/Microsoft.KeyVault/vaults/vault",
    "admin_ssh_public_key":
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDl5lhazqO/t4KV6t/00i4dbwpZaeVQnne5Tbv13ntM3",
    "client_cidrs": ["10.0.0.0/16", "10.2.0.0/16"],
    "scraper_cidrs": ["10.9.0.0/24"],
    "image_id": "Canonical:0001-com-ubuntu-server-jammy:22_04-lts-gen2:latest",
    "storage_disk_gb": 64,
    "deb_url": "https://example.com/1.deb",
    "deb_sha256": "1" * 64,
} | {
    f"{name}_secret": name.replace("_", "-")
    for name in (
        "cluster", "encryption_key", "root_secret_key", "storage_join_token", "gateway_join_token"
    )
}
NEW_OFFER = "Canonical:ubuntu-24_04-lts:server:latest"


class AzureProviderTests(ProviderCase):
    def setUp(self):
        self.module = self.copy_cloud("azure")

    def test_the_module_and_its_examples_are_valid(self):
        self.check_module_and_examples(self.module)

    @applies
    def test_create_upgrade_and_destroy(self):
        self.create()
        self.terraform("plan", "-detailed-exitcode")
        self.assertTrue(self.profile("storage")["diagnosticsProfile"]["bootDiagnostics"]["enabled"])
        self.check_tokens_and_backups()
        self.assertIn("Changing zones", self.terraform("plan", code=1, zones=["1", "2", "4"]))
        self.check_upgrade()
        self.check_new_disk_with_new_image()
        self.check_refused("-destroy")

        self.variables["deletion_protection"] = False
        self.apply()
        self.apply("-destroy")
        self.assertEqual(self.stored("/virtualmachinescalesets/"), {})

    def create(self):
        example = (self.module / "examples/minimal/main.tf").read_text()
        provider = re.search(r'(?ms)^provider "azurerm" \{.*?^\}\n', example)[0]
        (self.module / "provider.tf").write_text(provider)
        self.initialize(self.module)
        self.use(fake_control_planes.Azure(self.directory))
        subnet = {
            "addressPrefix": "10.1.0.0/24",
            "privateLinkServiceNetworkPolicies": "Enabled",
            "privateEndpointNetworkPolicies": "Enabled",
        }
        self.server.resources |= {
            GROUP.lower(): {"id": GROUP, "name": "g", "location": "westeurope"},
            SUBNET.lower(): {"id": SUBNET, "properties": subnet},
        }
        self.variables = dict(VARIABLES)
        self.apply()

    def scale_set(self, role):
        return self.stored("/virtualmachinescalesets/")[f"c1-{role}"]

    def profile(self, role):
        return self.scale_set(role)["properties"]["virtualMachineProfile"]

    def check_upgrade(self):
        """A new package, a new image offer and a lower count delete no scale set or machine."""
        tags = dict(self.scale_set("storage")["tags"])
        self.server.machines = [{"id": f"{GROUP}/{index}", "tags": tags} for index in range(5)]
        self.variables |= {"image_id": NEW_OFFER, "deb_sha256": "2" * 64, "storage_count": 3}

        # Do what the refusal says.
        output = self.terraform("plan", code=1)
        commands = re.findall(r"az vmss update \S+ g --name c1-(\w+) --set((?: \S+=\S+)+)", output)
        self.assertEqual(len(commands), 3, output)
        for role, assignments in commands:
            image = dict(re.findall(r"imageReference\.(\w+)=(\S+)", assignments))
            self.profile(role)["storageProfile"]["imageReference"] = image

        self.apply()
        self.assertEqual(self.server.deleted(), [])
        storage = self.scale_set("storage")
        self.assertEqual((storage["sku"]["capacity"], storage["tags"]["dst-size"]), (5, "3"))
        self.assertNotEqual(storage["tags"]["dst-model"], tags["dst-model"])
        self.assertIn("2" * 64, self.user_data("storage"))

    def check_new_disk_with_new_image(self):
        self.variables |= {"image_id": NEW_OFFER.replace("latest", "1.0.0"), "storage_disk_gb": 128}
        self.assertIn("Apply again", self.apply(code=1))
        self.apply()
        self.assertEqual(self.server.deleted(), [])
        (disk,) = self.profile("storage")["storageProfile"]["dataDisks"]
        self.assertEqual(disk["diskSizeGB"], 128)

    def user_data(self, role):
        return base64.b64decode(self.profile(role)["osProfile"]["customData"]).decode()

    def holders(self, scope):
        """The roles whose identity has an assignment on `scope`."""
        roles = {
            identity["properties"]["principalId"]: name.removeprefix("c1-")
            for name, identity in self.stored("/userassignedidentities/").items()
        }
        grants = self.stored(f"{scope}/providers/microsoft.authorization/roleassignments/")
        return {roles[grant["properties"]["principalId"]] for grant in grants.values()}

    def check_tokens_and_backups(self):
        for role in ("storage", "gateway"):
            self.assertEqual(self.holders(f"/{role}-join-token"), {role, "coordinator"})
        self.assertEqual(self.holders("/encryption-key"), {"gateway"})
        self.assertEqual(self.holders("/containers/backups"), {"gateway", "coordinator"})

        (account,) = (item for item in self.stored("/storageaccounts/").values() if "sku" in item)
        self.assertFalse(account["properties"]["allowSharedKeyAccess"])
        service = self.stored("/blobservices/")["default"]
        self.assertTrue(service["properties"]["isVersioningEnabled"])

        token = "azure:https://vault.vault.azure.net/secrets/storage-join-token\n"
        self.assertIn(f"STORAGE_TOKEN_TARGET={token}", self.user_data("coordinator"))
        self.assertIn(f"JOIN_TOKEN_SOURCE={token}", self.user_data("storage"))
        target = f"https://{account['name']}.blob.core.windows.net/backups/catalogue"
        self.assertIn(f"BACKUP_TARGET={target}\n", self.user_data("gateway"))
