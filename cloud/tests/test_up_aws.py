"""cloud/up aws and cloud/down with the real AWS CLI, Terraform and AWS provider, against moto.

moto boots no machine, so --endpoint names a cluster on this machine: `dstnode dev` with the secrets
from moto if DSTNODE is set, otherwise a stand-in.
"""

import os
import shutil
import socket
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from unittest import mock

from botocore.exceptions import ClientError

import aws_module
import warm_aws_cli
from moto_stack import REGION, MotoServer
from up_case import ADDRESS, UpCase

ROLES = ("coordinator", "gateway", "storage")
# Records each call. moto has no quotas for EC2, so EC2_QUOTA can stand in for them, and no account plans.
WRAPPER = """#!/bin/sh
echo "${0##*/} $*" >>"$HOME/calls"
case ${EC2_QUOTA:+$*} in *--service-code=ec2*)
    echo '{"Quota": {"Value": '"$EC2_QUOTA}}" && exit
esac
[ "$1" != freetier ] || { echo '{"accountPlanType": "PAID"}' && exit; }
"""


def free_ports(count):
    with ExitStack() as stack:
        taken = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [str(listener.getsockname()[1]) for listener in taken]


def running_version() -> str:
    binary = os.environ.get("DSTNODE")
    return subprocess.check_output([binary, "--version"], text=True).strip() if binary else "0.2.0"


class UpAwsTests(UpCase):
    cloud = "aws"

    def setUp(self):
        if "DST_PROVIDERS" not in os.environ and os.environ.get("CI") != "true":
            self.skipTest("needs the providers that cloud/tests/check installs with micromamba")
        super().setUp()
        self.moto = MotoServer()
        self.addCleanup(self.moto.stop)
        self.environment |= self.moto.environment()
        self.environment["TF_CLI_CONFIG_FILE"] = os.environ["TF_CLI_CONFIG_FILE"]
        self.environment["GOGC"] = os.environ.get("GOGC", "100")
        commands = {"aws": self.start_cli(), "terraform": f'"{shutil.which("terraform")}"'}
        for tool, command in commands.items():
            (self.bin / tool).write_text(f'{WRAPPER}exec {command} "$@"\n')
            (self.bin / tool).chmod(0o755)
        self.ec2 = self.moto.client("ec2")
        self.secrets = self.moto.client("secretsmanager")

    def start_cli(self) -> str:
        """Returns the shell command that runs the AWS CLI."""
        path = str(self.home / "aws.socket")
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind(path)
            listener.listen()
            process = subprocess.Popen(
                [sys.executable, warm_aws_cli.__file__, "serve", str(listener.fileno())],
                env=self.environment, pass_fds=[listener.fileno()],
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return f'"{sys.executable}" -IS "{warm_aws_cli.__file__}" call "{path}"'

    def secret_id(self, name):
        return f"{self.record()['cluster']}/{name}/value"

    def secret(self, name):
        return self.secrets.get_secret_value(SecretId=self.secret_id(name))["SecretString"]

    def terraform(self, *arguments):
        return subprocess.run(
            ["terraform", *arguments], cwd=self.state / "terraform/aws/examples/quickstart",
            env=self.environment, capture_output=True, text=True, timeout=900, check=False,
        )

    def groups(self):
        groups = self.moto.client("autoscaling").describe_auto_scaling_groups()["AutoScalingGroups"]
        return {
            group["AutoScalingGroupName"]: (
                group["CreatedTime"], sorted(item["InstanceId"] for item in group["Instances"])
            )
            for group in groups
        }

    def start_cluster(self):
        """Does what the machines would do, and returns a gateway's URL."""
        token = self.secret_id("gateway-join-token")
        self.secrets.put_secret_value(SecretId=token, SecretString="token")
        if not os.environ.get("DSTNODE"):
            return self.gateway.url
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        home = Path(directory.name)
        (home / "secrets").mkdir()
        (home / "secrets/root-access-key").write_text("root")
        for name in ("cluster-secret", "encryption-key", "root-secret-key"):
            (home / "secrets" / name).write_text(self.secret(name))
        ports = free_ports(10)
        environment = {
            "CLUSTER_NAME": self.record()["cluster"],
            "DST_GATEWAY_PORTS": ",".join(ports[:2]),
            "DST_NODE_PORTS": ",".join(ports[2:]),
            "DST_CAPACITY": "1GB",
            "LOG_LEVEL": "error",
        }
        command = [os.environ["DSTNODE"], "dev", "--home", home]
        process = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return f"http://127.0.0.1:{ports[0]}"

    def check_refusals(self):
        with mock.patch.dict(self.environment, AWS_ACCESS_KEY_ID="root"):
            self.assertIn("has read a client.env", self.up(self.package(), code=1))
        self.assertNotIn("aws ", (self.home / "calls").read_text())
        with mock.patch.dict(self.environment, EC2_QUOTA="5.0"):
            output = self.up(self.package(), code=1)
        self.assertIn("L-1216C47A): the limit is 5 and 0 are in use; raise it to 18", output)
        self.assertEqual(self.moto.client("s3").list_buckets()["Buckets"], [])

    def test_create_repeat_upgrade_and_remove(self):
        self.check_refusals()
        # moto does not have Canonical's public parameters.
        image = self.ec2.describe_images(Owners=["amazon"])["Images"][0]["ImageId"]
        options = ("--set=gateway_min=1", "--no-wait")
        output = self.up(self.package(running_version()), f"--image={image}", *options)
        self.assertIn("quotas suffice: VPCs", output)
        cluster, groups = self.record()["cluster"], self.groups()
        self.assertEqual(
            {name: len(instances) for name, (_, instances) in groups.items()},
            {f"{cluster}-{role}": 1 if role == "gateway" else 3 for role in ROLES},
        )
        self.check_exposure(cluster)
        aws_module.check_deployment(self, self.moto, self.terraform, cluster)

        output = self.up(f"--endpoint={self.start_cluster()}", "--timeout=600")
        self.assertIn("the infrastructure is current", output)
        self.assertIn("stored an object and read it back", output)
        self.assertIn("aws ec2 get-console-output", (self.home / "calls").read_text())
        self.assertNotIn("cannot read the console", output)
        for role in ("coordinator", "storage"):
            with self.assertRaisesRegex(ClientError, "retention trigger is set to retain"):
                self.moto.client("autoscaling").delete_auto_scaling_group(
                    AutoScalingGroupName=f"{cluster}-{role}", ForceDelete=True
                )

        # moto has no instance refresh, so the upgrade ends after Terraform.
        self.assertIn("replace outdated machines", self.up(self.package("99.0.0"), "--no-wait"))
        self.assertEqual(self.groups(), groups)
        templates = self.ec2.describe_launch_templates()["LaunchTemplates"]
        self.assertEqual([template["LatestVersionNumber"] for template in templates], [2] * 3)
        self.check_secrets_are_confined((self.home / "calls").read_text())
        self.check_removal(cluster)

    def check_exposure(self, cluster):
        (balancer,) = self.moto.client("elbv2").describe_load_balancers()["LoadBalancers"]
        self.assertNotEqual(balancer.get("Scheme"), "internal")
        self.assertIn(balancer["DNSName"], (self.state / "client.env").read_text())
        admitted = {
            item["CidrIp"]
            for group in self.ec2.describe_security_groups()["SecurityGroups"]
            for rule in group["IpPermissions"]
            for item in rule["IpRanges"]
        }
        self.assertEqual(admitted, {f"{ADDRESS}/32"})
        bucket = f"dstorage-packages-{cluster}"
        block = self.moto.client("s3").get_public_access_block(Bucket=bucket)
        self.assertEqual(list(block["PublicAccessBlockConfiguration"].values()), [True] * 4)

    def check_removal(self, cluster):
        s3 = self.moto.client("s3")
        for bucket in s3.list_buckets()["Buckets"]:
            # The backup bucket's policy requires TLS, which moto does not speak.
            s3.delete_bucket_policy(Bucket=bucket["Name"])
            s3.put_object(Bucket=bucket["Name"], Key="catalogue/backup", Body=b"content")
        for owner in (cluster, "another"):
            tags = {"ResourceType": "volume", "Tags": [{"Key": "dst-cluster", "Value": owner}]}
            kept = self.ec2.create_volume(
                AvailabilityZone=f"{REGION}a", Size=1, TagSpecifications=[tags]
            )
        self.down(answer=f"{cluster}\n")
        self.assertEqual(self.groups(), {})
        self.assertEqual(s3.list_buckets()["Buckets"], [])
        self.assertEqual(self.secrets.list_secrets()["SecretList"], [])
        self.assertEqual([v for v in self.ec2.describe_vpcs()["Vpcs"] if not v["IsDefault"]], [])
        # moto does not tag a launch template's volumes, so the coordinators' disks stay.
        tagged = [{"Name": "tag-key", "Values": ["dst-cluster"]}]
        volumes = self.ec2.describe_volumes(Filters=tagged)["Volumes"]
        self.assertEqual([volume["VolumeId"] for volume in volumes], [kept["VolumeId"]])
        self.assertFalse(self.state.exists())
