"""A stand-in for the AWS CLI, for the account conditions that moto lacks. See up_stand_ins.py."""

import json

import fake_auto_scaling
from up_stand_ins import Refused, console, create, machines, present, read

ZONES = [f"eu-west-1{letter}" for letter in "abc"]


def autoscaling(account: dict, operation: str, words: list[str], flags: dict) -> object:
    is_old = account.get("has_old_cli")
    if "generate-cli-skeleton" in flags:
        return {"AutoScalingGroupName": ""} | ({} if is_old else {"InstanceLifecyclePolicy": {}})
    if "cli-input-json" not in flags:
        error = account.get("launch_error")
        return {"Activities": [{"StatusCode": "Failed", "StatusMessage": error}] if error else []}
    parameters = json.loads(next(word for word in words if word.startswith("{")))
    if is_old and "InstanceLifecyclePolicy" in parameters:
        raise Refused('Unknown parameter in input: "InstanceLifecyclePolicy"')
    return fake_auto_scaling.answer(account["scaling_groups"], operation, parameters)


def ec2(account: dict, operation: str, words: list[str]) -> object:
    instances = [{
        "InstanceId": machine["name"],
        "LaunchTime": machine["created"],
        "Tags": [{"Key": key, "Value": value} for key, value in machine["tags"].items()],
    } for machine in machines(account) if machine["is_running"] or "pending" in " ".join(words)]
    instance_type = {
        "ProcessorInfo": {"SupportedArchitectures": ["x86_64"]},
        "VCpuInfo": {"DefaultVCpus": 2},
        "FreeTierEligible": "m7i-flex.large" in words,
    }
    zones = [{"ZoneName": zone, "ZoneType": "availability-zone", "State": "available"} for zone in ZONES]
    return {
        "describe-instance-type-offerings": {"InstanceTypeOfferings": [{"Location": z} for z in ZONES]},
        "describe-instance-types": {"InstanceTypes": [instance_type]},
        "describe-availability-zones": {"AvailabilityZones": zones},
        "describe-instances": {"Reservations": [{"Instances": instances}]},
        "describe-volumes": {"Volumes": []},
    }[operation]


def secretsmanager(secrets: dict, operation: str, flags: dict) -> object:
    if operation == "list-secrets":
        return {"SecretList": []}
    name = flags.get("name") or flags["secret-id"]
    if operation == "create-secret":
        create(secrets, name, {})
    secret = present(secrets, name, "(ResourceNotFoundException)")
    if operation == "put-secret-value":
        secret["value"] = read(flags["secret-string"].removeprefix("file://"))
    elif operation == "delete-secret":
        del secrets[name]
    return {"ARN": f"arn:{name}", "SecretString": secret.get("value")}


def aws(account: dict, words: list[str], flags: dict) -> object:
    match words:
        case ["sts", "get-caller-identity"]:
            return {"Account": account["id"]}
        case ["freetier", "get-account-plan-state"]:
            return {"accountPlanType": present(account, "account_plan", "(ResourceNotFoundException)")}
        case ["ssm", "get-parameter"]:
            return {"Parameter": {"Value": "ami-1"}}
        case ["autoscaling", operation, *rest] | ["ec2", "describe-launch-templates" as operation, *rest]:
            return autoscaling(account, operation, rest, flags)
        case ["ec2", "get-console-output"] if "latest" in flags:
            output = console(account, flags["instance-id"]).decode(errors="replace")
            return {"InstanceId": flags["instance-id"]} | ({"Output": output} if output else {})
        case ["ec2", operation, *rest]:
            return ec2(account, operation, rest)
        case ["secretsmanager", operation, *_]:
            return secretsmanager(account["secrets"], operation, flags)
        case ["s3api", "create-bucket"]:
            return create(account["stores"], flags["bucket"], {})
        case ["s3api", "head-bucket" | "put-public-access-block" | "put-bucket-tagging"]:
            return present(account["stores"], flags["bucket"], "(404)")
        case ["s3", "cp", path, url]:
            return account["packages"].update({url: read(path)})
        case ["s3", "rb", _]:
            return account.update(stores={}, packages={})
    raise Refused(f"the stand-in does not know {words}")
