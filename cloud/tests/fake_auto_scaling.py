"""A stand-in for Auto Scaling that plays instance refreshes, which moto lacks.

Each description of a group moves its refresh one step on: launch, in service, terminate, gone.
`fault` of a group is how its next replacement goes wrong.
"""


def instance(name, version, zone, state="InService"):
    return {
        "InstanceId": name,
        "LifecycleState": state,
        "AvailabilityZone": zone,
        "LaunchTemplate": {"Version": version},
    }


def group(name, version, latest):
    return {
        "AutoScalingGroupName": name,
        "LaunchTemplate": {"LaunchTemplateId": name, "Version": latest},
        "DesiredCapacity": 3,
        "AvailabilityZones": list("abc"),
        "Instances": [instance(f"i-{name}-{zone}", version, zone) for zone in "abc"],
        "latest": int(latest),
        "hooks": ["dst-launching", "dst-terminating"],
        "refresh": None,
        "activities": [],
        "fault": None,
    }


def retains(group: dict) -> bool:
    triggers = group.get("InstanceLifecyclePolicy", {}).get("RetentionTriggers", {})
    return triggers.get("TerminateHookAbandon") == "retain"


def abandon(group: dict, leaving: dict) -> None:
    """The termination hook times out, as it also does after a launch whose node never ran."""
    if retains(group):
        leaving["LifecycleState"] = "Terminating:Retained"
    else:
        group["Instances"].remove(leaving)


def step(group):
    instances, version = group["Instances"], group["LaunchTemplate"]["Version"]
    by_state = {i["LifecycleState"]: i for i in instances}
    serving = [i for i in instances if i["LifecycleState"] == "InService"]
    old = [i for i in serving if i["LaunchTemplate"]["Version"] != version]
    if group["fault"] == "failed":
        group["refresh"] = "Failed"
    elif new := by_state.get("Pending:Wait"):
        if group["fault"] == "never starts":
            abandon(group, new)
            group["activities"].append({
                "ActivityId": f"a-{len(group['activities'])}",
                "Description": f"Launching a new EC2 instance: {new['InstanceId']}",
                "StatusMessage": "Lifecycle Action with token t was abandoned: Heartbeat Timeout",
            })
        elif group["fault"] != "never ready":
            new["LifecycleState"] = "InService"
    elif leaving := by_state.get("Terminating:Wait"):
        if group["fault"] == "never drains":
            abandon(group, leaving)
        else:
            instances.remove(leaving)
    elif len(serving) > group["DesiredCapacity"]:
        old[0]["LifecycleState"] = "Terminating:Wait"
    elif old:
        zone = "a" if group["fault"] == "one zone" else old[0]["AvailabilityZone"]
        instances.append(instance(old[0]["InstanceId"] + "-new", version, zone, "Pending:Wait"))
    else:
        group["refresh"] = "Successful"


def answer(groups, operation, parameters):
    if operation == "describe-launch-templates":
        return {"LaunchTemplates": [
            {"LaunchTemplateId": name, "LatestVersionNumber": groups[name]["latest"]}
            for name in parameters["LaunchTemplateIds"]
        ]}
    if operation == "describe-auto-scaling-groups":
        found = [groups[name] for name in parameters["AutoScalingGroupNames"] if name in groups]
        for group in found:
            if group["refresh"] == "InProgress":
                step(group)
        return {"AutoScalingGroups": found}
    group = groups[parameters["AutoScalingGroupName"]]
    if operation == "update-auto-scaling-group":
        group.update(parameters)
        return {}
    if operation in ("start-instance-refresh", "cancel-instance-refresh"):
        starts = operation.startswith("start")
        if starts == (group["refresh"] == "InProgress"):
            raise AssertionError(f"{operation}: the refresh is {group['refresh']}")
        group["Instances"] = [i for i in group["Instances"] if i["LifecycleState"] != "Pending:Wait"]
        group["refresh"] = "InProgress" if starts else "Cancelled"
        return {}
    return {
        "describe-lifecycle-hooks": {"LifecycleHooks": [{"LifecycleHookName": h} for h in group["hooks"]]},
        "describe-scaling-activities": {"Activities": group["activities"]},
        "describe-instance-refreshes": {
            "InstanceRefreshes": [{"Status": group["refresh"]}] if group["refresh"] else []
        },
    }[operation]
