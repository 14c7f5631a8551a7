"""The scrape configurations: valid, and selecting the machines that the templates in cloud/ tag."""

import json
import re
import tempfile
import unittest
import urllib.parse
from pathlib import Path

from servers import http_server
from shipped import PROMETHEUS, ROOT, edited, tool

CLUSTER_TAG, ROLE_TAG = "dst-cluster", "dst-role"
EC2_INSTANCE = """<item><instancesSet><item><instanceId>{id}</instanceId><imageId>ami-1</imageId>
<instanceState><name>running</name></instanceState><instanceType>m7g.large</instanceType>
<placement><availabilityZone>us-east-1a</availabilityZone></placement>
<privateIpAddress>127.0.0.2</privateIpAddress><tagSet>{tags}</tagSet></item></instancesSet>
<ownerId>1</ownerId></item>"""


def discovered(config):
    """The public labels and the address of each target that survives relabeling. Nothing is scraped."""
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory) / "prometheus.yml"
        file.write_text(config)
        # promtool always waits for the whole timeout.
        for seconds in (1, 5, 30):
            found = json.loads(
                tool(
                    "promtool",
                    "check",
                    "service-discovery",
                    f"--timeout={seconds}s",
                    file,
                    "dstorage",
                    AWS_EC2_METADATA_DISABLED="true",
                )
            )
            if found:
                break
    return [
        {name: value for name, value in target["labels"].items() if name[0] != "_" or name == "__address__"}
        for target in found
        if target["labels"]
    ]


def with_machines(cloud, kind, machines):
    """A cloud's configuration, with given meta labels in place of the calls to that cloud."""
    groups = [{"targets": ["127.0.0.2:9000"], "labels": labels} for labels in machines]
    config = edited(
        (PROMETHEUS / f"{cloud}.yml").read_text(),
        (rf"^    {kind}_sd_configs:\n(?: {{6}}.*\n)+", f"    static_configs: {json.dumps(groups)}\n"),
    )
    assert "_sd_configs" not in config, config
    return config


def tag_labels(prefix, cluster, role):
    return {
        prefix + tag.replace("-", "_"): value for tag, value in ((CLUSTER_TAG, cluster), (ROLE_TAG, role))
    }


def target(**labels):
    return {"__address__": "127.0.0.2:9000", "job": "dstorage", "cluster": "c1", **labels}


class Discovery(unittest.TestCase):
    def test_valid(self):
        """promtool accepts each configuration, and finds the rules beside it"""
        for name in ("static", "aws", "gcp", "azure"):
            self.assertIn("rules found", tool("promtool", "check", "config", PROMETHEUS / f"{name}.yml"))

    def test_templates_set_the_tags(self):
        """each cloud's template sets the tags that discovery reads"""
        for cloud in ("aws", "gcp", "azure"):
            text = "".join(path.read_text() for path in (ROOT / "cloud" / cloud).glob("*.tf"))
            self.assertTrue(
                re.search(rf"{CLUSTER_TAG} += var.cluster_name\n +{ROLE_TAG} += role", text), cloud
            )

    def test_aws(self):
        """against a fake EC2 API: running nodes are asked for, and labelled from their tags"""
        requests = []
        instances = {"i-1": {CLUSTER_TAG: "c1", ROLE_TAG: "storage"}, "i-2": {ROLE_TAG: "storage"}}

        def respond(_, body):
            request = dict(urllib.parse.parse_qsl(body.decode()))
            if request["Action"] != "DescribeInstances":
                return "<DescribeAvailabilityZonesResponse/>"
            requests.append(request)
            items = "".join(
                EC2_INSTANCE.format(
                    id=name,
                    tags="".join(
                        f"<item><key>{key}</key><value>{value}</value></item>" for key, value in tags.items()
                    ),
                )
                for name, tags in instances.items()
            )
            reservations = f"<reservationSet>{items}</reservationSet>"
            return f"<DescribeInstancesResponse>{reservations}</DescribeInstancesResponse>"

        with http_server(respond) as address:
            fake = "".join(
                f"\n        {line}"
                for line in (f"endpoint: http://{address}", "access_key: a", "secret_key: b")
            )
            found = discovered(edited((PROMETHEUS / "aws.yml").read_text(), ("port: 9000", r"\g<0>" + fake)))
        self.assertEqual(found, [target(node_role="storage", zone="us-east-1a", instance="i-1")])
        self.assertEqual(
            [value for name, value in sorted(requests[0].items()) if name.startswith("Filter.")],
            [f"tag:{ROLE_TAG}", "coordinator", "storage", "gateway", "instance-state-name", "running"],
        )

    def test_gcp(self):
        """relabeling keeps running nodes only"""
        machines = [
            {
                **tag_labels("__meta_gce_label_", cluster, role),
                "__meta_gce_instance_status": status,
                "__meta_gce_instance_name": f"vm-{number}",
                "__meta_gce_zone": "projects/p/zones/us-central1-a",
            }
            for number, (cluster, role, status) in enumerate(
                [
                    ("c1", "gateway", "RUNNING"),
                    ("c1", "gateway", "TERMINATED"),
                    ("c1", "", "RUNNING"),
                    ("", "gateway", "RUNNING"),
                ]
            )
        ]
        self.assertEqual(
            discovered(with_machines("gcp", "gce", machines)),
            [target(node_role="gateway", zone="us-central1-a", instance="vm-0")],
        )

    def test_azure(self):
        """relabeling keeps nodes only"""
        machines = [
            {**tag_labels("__meta_azure_machine_tag_", *tags), "__meta_azure_machine_name": f"vm-{number}"}
            for number, tags in enumerate([("c1", "coordinator"), ("c1", ""), ("", "storage")])
        ]
        self.assertEqual(
            discovered(with_machines("azure", "azure", machines)),
            [target(node_role="coordinator", instance="vm-0")],
        )
