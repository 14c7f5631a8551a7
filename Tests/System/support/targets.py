"""Targets of notifications and replication, through `dstnode`."""

import json
import subprocess

from cluster import DSTNODE, wait_until


def run(cluster, *arguments, secrets=None, code=0, gateway=0):
    """Runs `dstnode`, and checks its exit code unless `code` is None."""
    environment, flags = cluster.client_environment(gateway), []
    for number, (name, value) in enumerate((secrets or {}).items()):
        environment[f"TARGET_SECRET_{number}"] = value
        flags += ["--secret-env", f"{name}=TARGET_SECRET_{number}"]
    done = subprocess.run(
        [DSTNODE, *map(str, arguments), *flags], env=environment, stdin=subprocess.DEVNULL,
        capture_output=True, text=True, timeout=300, check=False,
    )
    assert code in (None, done.returncode), f"{arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return done


def add_target(cluster, name, kind, url, *flags, options=None, secrets=None, gateway=0):
    """Returns the JSON of `target add`, which has `arn` and, for a webhook, `signingSecret`."""
    pairs = [word for pair in (options or {}).items() for word in ("--option", "{}={}".format(*pair))]
    arguments = ["target", "add", name, "--type", kind, "--url", url, "--json", *pairs, *flags]
    return json.loads(run(cluster, *arguments, secrets=secrets, gateway=gateway).stdout)


def delivery_status(cluster, kind, bucket=None, target=None, gateway=0):
    """`kind` is notification or replication."""
    selection = ([bucket] if bucket else []) + (["--target", target] if target else [])
    return json.loads(run(cluster, kind, "status", *selection, "--json", gateway=gateway).stdout)


def wait_drained(cluster, kind, bucket=None, target=None, gateway=0, seconds=120):
    """Waits until no backlog and no scan is left. Returns the counts, such as `delivered`, `failed` and `gap`."""

    def check():
        status = delivery_status(cluster, kind, bucket, target, gateway)
        assert status["total"]["backlog"] == status["total"]["scans"] == 0, status
        return status["total"]

    return wait_until(f"the {kind} queues drain", check, seconds, pause=0.25)


def subscribe(s3, bucket, arn):
    """Notifies the target of each object that is created in the bucket."""
    queue = {"QueueArn": arn, "Events": ["s3:ObjectCreated:*"]}
    s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [queue]})
