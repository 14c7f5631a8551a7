"""What must hold for a deployment of the AWS module in moto; test_up_aws.py makes one."""

import base64

import user_data

ROLES = ("coordinator", "storage", "gateway")


def check_deployment(test, server, terraform, cluster):
    """`terraform(*arguments)` runs in the applied directory and returns the finished process."""
    for role in ROLES:
        with test.subTest(role):
            check_group(test, server, f"{cluster}-{role}", role)
    check_backup_bucket(test, server, cluster)
    check_destroy_is_refused(test, terraform)


def check_group(test, server, name, role):
    autoscaling = server.client("autoscaling")
    (group,) = autoscaling.describe_auto_scaling_groups(AutoScalingGroupNames=[name])["AutoScalingGroups"]
    (version,) = server.client("ec2").describe_launch_template_versions(
        LaunchTemplateName=name, Versions=[group["LaunchTemplate"]["Version"]]
    )["LaunchTemplateVersions"]
    data = version["LaunchTemplateData"]
    text = base64.b64decode(data["UserData"]).decode()
    user_data.check(test, text, role, "aws")

    # The node knows the hooks as the group has them.
    settings = user_data.settings(text)
    hooks = autoscaling.describe_lifecycle_hooks(AutoScalingGroupName=name)["LifecycleHooks"]
    hooks = {hook["LifecycleHookName"]: hook for hook in hooks}
    test.assertEqual(set(hooks), {settings["LAUNCH_HOOK"], "dst-terminating"})
    test.assertEqual(hooks[settings["LAUNCH_HOOK"]]["DefaultResult"], "ABANDON")
    test.assertEqual(settings["TERMINATION_HOOK_TIMEOUT"], f"{hooks['dst-terminating']['HeartbeatTimeout']}s")
    if role == "gateway":
        return
    test.assertEqual(hooks["dst-terminating"]["DefaultResult"], "ABANDON")
    # Until the cluster has formed, an instance that fails to boot must not be retained.
    test.assertNotIn("InstanceLifecyclePolicy", group)
    (disk,) = data["BlockDeviceMappings"]
    test.assertEqual(disk["Ebs"]["DeleteOnTermination"], role == "storage")


def check_backup_bucket(test, server, cluster):
    s3 = server.client("s3")
    names = [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]
    (name,) = [name for name in names if name.startswith(f"{cluster}-backups-")]
    test.assertEqual(s3.get_bucket_versioning(Bucket=name)["Status"], "Enabled")
    blocks = s3.get_public_access_block(Bucket=name)["PublicAccessBlockConfiguration"]
    test.assertEqual(set(blocks.values()), {True})


def check_destroy_is_refused(test, terraform):
    """And it is refused before anything is removed."""
    before = terraform("state", "list").stdout
    test.assertIn("aws_autoscaling_group.stateful", before)
    done = terraform("destroy", "-auto-approve", "-no-color", "-refresh=false")
    test.assertEqual(done.returncode, 1, done.stdout)
    test.assertIn("Refusing to delete", done.stdout + done.stderr)
    removed = set(before.split()) - set(terraform("state", "list").stdout.split())
    # What the caller has beside the module is not guarded.
    test.assertEqual({name for name in removed if name.startswith("module.") and ".data." not in name}, set())
