"""cloud/gcp with the real google provider, against a stand-in for Google's APIs."""

import re

import fake_control_planes
from provider_case import ProviderCase, applies

ZONES = ["europe-west1-b", "europe-west1-c", "europe-west1-d"]
VARIABLES = {
    "cluster_name": "c1",
    "project": "project",
    "region": "europe-west1",
    "zones": ZONES,
    "network_id": "projects/project/global/networks/n",
    "subnet_id": "projects/project/regions/europe-west1/subnetworks/s",
    "client_cidrs": ["10.0.0.0/16"],
    "scraper_cidrs": ["10.9.0.0/24"],
    "image_id": "projects/ubuntu-os-cloud/global/images/ubuntu-2404",
    "storage_disk_gb": 50,
    "deb_url": "gs://packages/1/dstnode.deb",
    "deb_sha256": "1" * 64,
} | {
    f"{name}_secret": f"projects/project/secrets/{name}"
    for name in (
        "cluster", "encryption_key", "root_secret_key", "storage_join_token", "gateway_join_token"
    )
}

# conda-forge has no google-beta. The module needs it only for graceful_shutdown.
BETA_ONLY = re.compile(
    r'^( *)(google-beta = |run "graceful_shutdown" |provider "google-beta" '
    r'|dynamic "graceful_shutdown" (?=\{\s+for_each = local.shutdown_periods\n))'
    r"\{\n.*?^\1\}\n"
    r'|^ *(provider += google-beta|(mock_)?provider "google-beta" \{\})\n',
    re.MULTILINE | re.DOTALL,
)


class GcpProviderTests(ProviderCase):
    def setUp(self):
        self.module = self.copy_cloud("gcp")
        for path in [*self.module.rglob("*.tf"), *self.module.rglob("*.hcl")]:
            path.write_text(BETA_ONLY.sub("", path.read_text()))

    def test_the_module_and_its_examples_are_valid(self):
        self.check_module_and_examples(self.module)

    @applies
    def test_create_upgrade_and_destroy(self):
        self.initialize(self.module)
        self.use(fake_control_planes.Google())
        self.variables = dict(VARIABLES)
        self.apply()
        self.terraform("plan", "-detailed-exitcode")
        self.check_tokens_and_backups()
        self.assertEqual(self.disk_rules(), ["NEVER"] * 2)

        self.variables |= {"deb_url": "gs://packages/2/dstnode.deb", "deb_sha256": "2" * 64}
        self.apply()
        self.assertEqual({path.split("/")[-2] for path in self.server.deleted()},
                         {"instanceTemplates"})

        output = self.terraform("plan", code=1, zones=[*ZONES, "europe-west1-a"])
        self.assertIn("Changing zones", output)
        self.check_refused("-destroy")
        group = 'google_compute_region_instance_group_manager.stateful["storage"]'
        self.check_refused(f"-replace={group}")

        self.variables["deletion_protection"] = False
        self.apply()
        self.assertEqual(self.disk_rules(), ["ON_PERMANENT_INSTANCE_DELETION"] * 2)
        self.apply("-destroy")
        self.assertEqual([path for path in self.server.resources if "#policy" not in path], [])

    def disk_rules(self):
        return [
            group["statefulPolicy"]["preservedState"]["disks"]["dstorage"]["autoDelete"]
            for name, group in self.stored("/instanceGroupManagers/").items()
            if name != "c1-gateway"
        ]

    def grants(self, resource):
        """Pairs of a node's role and its IAM role on `resource`."""
        (policy,) = self.stored(resource).values()
        return {
            (re.search(r"c1-(\w+)@", member)[1], binding["role"].split(".")[1])
            for binding in policy["bindings"]
            for member in binding["members"]
        }

    def check_tokens_and_backups(self):
        writer = {("coordinator", "secretAccessor"), ("coordinator", "secretVersionManager")}
        for role in ("storage", "gateway"):
            reader = {(role, "secretAccessor")}
            self.assertEqual(self.grants(f"/{role}_join_token#"), writer | reader)
        self.assertEqual(self.grants("/encryption_key#"), {("gateway", "secretAccessor")})

        (bucket,) = (item for item in self.stored("/b/dst-").values() if "versioning" in item)
        self.assertTrue(bucket["versioning"]["enabled"])
        self.assertEqual(
            self.grants(f"/{bucket['name']}/iam"),
            {("gateway", "objectUser"), ("coordinator", "objectViewer")},
        )
        user_data = {
            name.split("-")[1]: item["value"]
            for name, template in self.stored("/instanceTemplates/").items()
            for item in template["properties"]["metadata"]["items"]
            if item["key"] == "user-data"
        }
        token = "gcp:projects/project/secrets/storage_join_token/versions/latest\n"
        self.assertIn(f"STORAGE_TOKEN_TARGET={token}", user_data["coordinator"])
        self.assertIn(f"JOIN_TOKEN_SOURCE={token}", user_data["storage"])
        self.assertIn(f"BACKUP_TARGET=gs://{bucket['name']}/catalogue\n", user_data["gateway"])
