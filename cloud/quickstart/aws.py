"""Amazon Web Services."""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar

from .console import Failure, say, wait_for, warn
from .deployment import CLOUD, NAME_TAG, ROLES, ROOT_ACCESS_KEY, Deployment, Package, StateDirectory
from .process import CLI, SLOW_COMMAND_SECONDS, CommandFailed, supervise
from .provider import Demand, InstanceType, Machine, Provider, Quota

NOT_FOUND = r"\((404|NoSuchBucket|ResourceNotFoundException|InvalidVolume\.NotFound)\)"
IMAGE = "/aws/service/canonical/ubuntu/server/24.04/stable/current/{}/hvm/ebs-gp3/ami-id"
# The families that count as "Standard (A, C, D, H, I, M, R, T, Z) instances".
STANDARD_FAMILY = re.compile(r"(?!dl|hpc|inf|mac|trn)[acdhimrtz]")
VOLUME_RELEASE_SECONDS = 900
FREE_PLAN_TYPE = "m7i-flex.large"
FREE_PLAN_RESTRICTION = (
    f"the AWS Free plan allows only a few types, such as {FREE_PLAN_TYPE} (amd64) and t4g.small"
    " (arm64, 2 GiB); the paid plan allows all"
)


def _cli(region: str | None) -> CLI:
    arguments = [f"--region={region}"] if region else []
    variables = {"AWS_PAGER": "", "AWS_CLI_AUTO_PROMPT": "off"}
    return CLI("aws", arguments, "--output=json", NOT_FOUND, variables=variables)


class AWS(Provider):
    name = "aws"
    account_noun = "account"
    tools: ClassVar = {"aws": "https://aws.amazon.com/cli/"}
    default_instance_types: ClassVar = {
        "amd64": ("m6i.large", "m7i.large", "m5.large", FREE_PLAN_TYPE),
        "arm64": ("m7g.large", "m6g.large"),
    }
    # It also turns on the retention of instances whose drain was abandoned.
    always_rolls = True

    def __init__(self, deployment: Deployment, state: StateDirectory) -> None:
        super().__init__(deployment, state)
        self.cli = _cli(self.region)
        self.bucket = f"dstorage-packages-{self.cluster}"
        self.in_bucket = (
            f"--bucket={self.bucket}", f"--expected-bucket-owner={deployment.account}"
        )
        self.tag_list = [{"Key": key, "Value": value} for key, value in self.tags.items()]
        self.in_cluster = f"Name=tag:dst-cluster,Values={self.cluster}"

    @classmethod
    def signed_in_account(cls, project: str | None, region: str) -> str:
        if os.environ.get("AWS_ACCESS_KEY_ID") == ROOT_ACCESS_KEY:
            raise Failure(
                "this shell has read a client.env, so the AWS CLI talks to a dstorage cluster"
                " instead of AWS; run the command in another shell"
            )
        try:
            return str(_cli(region).json("sts", "get-caller-identity")["Account"])
        except CommandFailed as failure:
            raise Failure(f"{failure}\nSign in with `aws configure` or `aws sso login`.") from None

    @classmethod
    def default_region(cls) -> str:
        if region := os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION"):
            return region
        try:
            return _cli(None).text("configure", "get", "region").strip()
        except CommandFailed:
            # The command also fails when no region is set.
            return "us-east-1"

    def check_cli(self) -> None:
        skeleton = self.cli.text("autoscaling", "update-auto-scaling-group", "--generate-cli-skeleton")
        if "InstanceLifecyclePolicy" not in skeleton:
            raise Failure(
                "the AWS CLI is too old to set an instance lifecycle policy; install one from"
                f" December 2025 or later: {self.tools['aws']}"
            )

    def set_retention(self, retains: bool) -> None:
        # The checkout's script: the copy in a state directory of release 0.2.0 lacks this option.
        command = [sys.executable, str(CLOUD / "aws/roll"), "--region", self.region]
        command += ["--retention", "on" if retains else "off", self.cluster]
        if supervise(command, self.cli.environment) != 0:
            raise CommandFailed(command, "see its output above")

    def launch_errors(self) -> list[str]:
        return [
            f"{role}: {activity.get('StatusMessage', activity['StatusCode'])}"
            for role in ROLES
            for activity in self.cli.json(
                "autoscaling", "describe-scaling-activities", "--max-items=1",
                f"--auto-scaling-group-name={self.cluster}-{role}",
            )["Activities"]
            if activity["StatusCode"] in ("Failed", "Cancelled")
        ]

    @cached_property
    def _is_on_free_plan(self) -> bool:
        try:
            plan = self.cli.find_json("freetier", "get-account-plan-state")
        except CommandFailed as failure:
            warn(f"cannot tell whether the account is on the Free plan: {failure.stderr.strip()}")
            return False
        return bool(plan and plan["accountPlanType"] == "FREE")

    def enable_services(self) -> None:
        """AWS has no services to enable."""

    def clusters_with_same_name(self) -> list[str]:
        listed = self.cli.json(
            "secretsmanager", "list-secrets", "--filters", f"Key=tag-key,Values={NAME_TAG}"
        )
        tags = [{t["Key"]: t["Value"] for t in secret["Tags"]} for secret in listed["SecretList"]]
        return sorted({t["dst-cluster"] for t in tags if t.get(NAME_TAG) == self.deployment.name})

    def instance_type(self, name: str) -> InstanceType | None:
        offerings = self.cli.json(
            "ec2", "describe-instance-type-offerings", "--location-type=availability-zone",
            "--filters", f"Name=instance-type,Values={name}",
        )["InstanceTypeOfferings"]
        if not offerings:
            return None
        (details,) = self.cli.json(
            "ec2", "describe-instance-types", "--instance-types", name
        )["InstanceTypes"]
        if details.get("InstanceStorageSupported"):
            raise Failure(f"{name} has local disks, so a node cannot tell which is its data disk")
        zones = self.cli.json("ec2", "describe-availability-zones")["AvailabilityZones"]
        usable = {
            zone["ZoneName"]
            for zone in zones
            if zone["ZoneType"] == "availability-zone" and zone["State"] == "available"
        }
        is_arm = "arm64" in details["ProcessorInfo"]["SupportedArchitectures"]
        is_running = self.deployment.is_formed and name == self.deployment.instance_type
        is_allowed = is_running or details.get("FreeTierEligible") or not self._is_on_free_plan
        return InstanceType(
            name, details["VCpuInfo"]["DefaultVCpus"], "arm64" if is_arm else "amd64",
            sorted(usable & {offering["Location"] for offering in offerings}),
            "standard" if STANDARD_FAMILY.match(name) else "other",
            "" if is_allowed else FREE_PLAN_RESTRICTION,
        )

    def current_image(self) -> str:
        name = IMAGE.format(self.deployment.architecture)
        try:
            parameter = self.cli.json("ssm", "get-parameter", f"--name={name}")["Parameter"]
        except CommandFailed as failure:
            raise Failure(f"{failure}\nName an Ubuntu 24.04 AMI with --image.") from None
        return str(parameter["Value"])

    def quotas(self, demand: Demand) -> list[Quota]:
        quotas = []
        if demand.instance_type.family == "standard":
            used = sum(
                cpus.get("CoreCount", 0) * cpus.get("ThreadsPerCore", 1)
                for instance in self._instances()
                if STANDARD_FAMILY.match(instance["InstanceType"])
                and instance.get("InstanceLifecycle") != "spot"
                for cpus in [instance.get("CpuOptions", {})]
            )
            vcpus = demand.instance_type.vcpus
            quotas += self._quota(
                "On-Demand Standard vCPUs", "ec2", "L-1216C47A",
                used, demand.machines * vcpus, vcpus
            )
        else:
            warn(f"the vCPU quota for {demand.instance_type.name} is not checked")
        if demand.needs_network:
            vpcs = self.cli.json("ec2", "describe-vpcs")["Vpcs"]
            quotas += self._quota("VPCs", "vpc", "L-F678F1CE", len(vpcs), 1)
            addresses = self.cli.json("ec2", "describe-addresses")["Addresses"]
            used = sum("ServiceManaged" not in address for address in addresses)
            quotas += self._quota("Elastic IPs", "ec2", "L-0263D0A3", used, 1)
        return quotas

    def _quota(
        self, name: str, service: str, code: str, used: int, needed: int, to_upgrade: int = 0
    ) -> list[Quota]:
        try:
            quota = self.cli.json(
                "service-quotas", "get-service-quota",
                f"--service-code={service}", f"--quota-code={code}",
            )["Quota"]
        except CommandFailed as failure:
            warn(f"the quota of {name} is not checked: {failure.stderr.strip()}")
            return []
        return [Quota(f"{name} ({service} {code})", int(quota["Value"]), used, needed, to_upgrade)]

    def quota_remedy(self) -> str:
        return (
            f"aws service-quotas request-service-quota-increase --region {self.region}"
            " --service-code SERVICE --quota-code CODE --desired-value LIMIT"
        )

    def create_stores(self) -> None:
        if self.cli.find("s3api", "head-bucket", *self.in_bucket) is None:
            # us-east-1 refuses to be named.
            location = f"--create-bucket-configuration=LocationConstraint={self.region}"
            located = [] if self.region == "us-east-1" else [location]
            self.cli.text("s3api", "create-bucket", f"--bucket={self.bucket}", *located)
        self.cli.text(
            "s3api", "put-public-access-block", *self.in_bucket,
            "--public-access-block-configuration=BlockPublicAcls=true,IgnorePublicAcls=true,"
            "BlockPublicPolicy=true,RestrictPublicBuckets=true",
        )
        tagging = json.dumps({"TagSet": self.tag_list})
        self.cli.text("s3api", "put-bucket-tagging", *self.in_bucket, f"--tagging={tagging}")

    def upload(self, package: Package, path: Path) -> None:
        self.cli.text(
            "s3", "cp", str(path), f"s3://{self.bucket}/{package.key}", "--only-show-errors",
            seconds=SLOW_COMMAND_SECONDS,
        )

    def _secret(self, name: str) -> str:
        # Secrets Manager takes a name that ends in "-" and six characters for a partial ARN.
        return f"{self.cluster}/{name}/value"

    def secret_reference(self, name: str) -> str | None:
        secret = self.cli.find_json(
            "secretsmanager", "describe-secret", f"--secret-id={self._secret(name)}"
        )
        return None if not secret or secret.get("DeletedDate") else str(secret["ARN"])

    def create_secret(self, name: str) -> str:
        created = self.cli.json(
            "secretsmanager", "create-secret", f"--name={self._secret(name)}",
            f"--tags={json.dumps(self.tag_list)}",
        )
        return str(created["ARN"])

    def read_secret(self, name: str) -> str | None:
        secret = self.cli.find_json(
            "secretsmanager", "get-secret-value", f"--secret-id={self._secret(name)}"
        )
        return secret and secret.get("SecretString") or None

    def write_secret(self, name: str, path: Path) -> None:
        self.cli.text(
            "secretsmanager", "put-secret-value", f"--secret-id={self._secret(name)}",
            f"--secret-string=file://{path}",
        )

    def variables(self, package: Package) -> dict[str, Any]:
        return {"account": self.deployment.account, "deb_url": f"s3://{self.bucket}/{package.key}"}

    def terraform_credentials(self) -> Mapping[str, str]:
        """The provider reads the CLI's profiles and variables."""
        return {}

    def _instances(self, *filters: str) -> list[dict[str, Any]]:
        listed = self.cli.json(
            "ec2", "describe-instances",
            "--filters", "Name=instance-state-name,Values=pending,running", *filters,
        )
        return [instance for item in listed["Reservations"] for instance in item["Instances"]]

    def machine_count(self) -> int:
        return len(self._instances(self.in_cluster))

    def running_machines(self) -> list[Machine]:
        listed = self.cli.quick_json(
            "ec2", "describe-instances",
            "--filters", "Name=instance-state-name,Values=running", self.in_cluster,
        )
        return [
            Machine(instance["InstanceId"], tags.get("dst-role", ""), instance["LaunchTime"])
            for reservation in listed["Reservations"]
            for instance in reservation["Instances"]
            for tags in [{tag["Key"]: tag["Value"] for tag in instance["Tags"]}]
        ]

    def console_output(self, machine: Machine) -> str:
        # Without --latest, the output ends shortly after the instance's start. The CLI decodes the Base64.
        result = self.cli.quick_json("ec2", "get-console-output", f"--instance-id={machine.name}", "--latest")
        return str(result.get("Output") or "")

    def roll_arguments(self, groups: Sequence[str], health: Sequence[str]) -> list[list[str]]:
        # Launch hooks do the health checks, and the script orders the groups.
        return [["--region", self.region, self.cluster]]

    def boot_log_hint(self) -> str:
        return (
            f"  aws autoscaling describe-scaling-activities --region {self.region}"
            f" --auto-scaling-group-name {self.cluster}-coordinator\n"
            f"  aws ec2 get-console-output --region {self.region} --latest --output text"
            " --instance-id INSTANCE"
        )

    def delete_leftovers(self) -> None:
        def delete_released() -> str | None:
            volumes = self.cli.json("ec2", "describe-volumes", "--filters", self.in_cluster)
            attached = 0
            for volume in volumes["Volumes"]:
                if volume["State"] in ("available", "error"):
                    say(f"  deleting the volume {volume['VolumeId']}")
                    self.cli.find("ec2", "delete-volume", f"--volume-id={volume['VolumeId']}")
                elif volume["State"] not in ("deleting", "deleted"):
                    attached += 1
            return f"{attached} of the cluster's volumes are still attached" if attached else None

        if obstacle := wait_for(delete_released, VOLUME_RELEASE_SECONDS):
            raise Failure(f"{obstacle}; detach those tagged dst-cluster={self.cluster}, and retry")

    def delete_stores(self, secrets: Sequence[str]) -> None:
        if self.cli.find("s3api", "head-bucket", *self.in_bucket) is not None:
            self.cli.text("s3", "rb", f"s3://{self.bucket}", "--force")
        for name in secrets:
            self.cli.find(
                "secretsmanager", "delete-secret", f"--secret-id={self._secret(name)}",
                "--force-delete-without-recovery",
            )
