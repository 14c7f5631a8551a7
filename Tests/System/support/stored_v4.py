"""The features of release 0.3.0 (feature version 4): one binary stores data, another checks it.

The release fixtures hold what `write` stored, so `Check` must keep accepting that record.
"""

import json
from contextlib import closing

from botocore.exceptions import ClientError

import features_v3
from access_case import policy, statement
from all_in_one import AllInOneCluster
from bucket_record import differences, record
from cluster import s3_client, wait_until
from content import content
from event_receivers import Webhook, is_signed
from features_v3 import plain
from iam_case import aws_client, create_role, create_user, key_of, trust
from replication_case import configure, rule, versioned
from targets import delivery_status, run, wait_drained

ACCOUNT = "tenant"
CODED, SHARED, QUEUED = "v4-coded", "v4-shared", "v4-queued"
# Both have the same events queued, so that a test can deliver them at two stages of an upgrade.
WEBHOOKS = ("early", "late")
REPLICA, REPLICA_KEY = "replica", ("replica-root", "secret-of-the-replica")
# Targets are paused, and get a real address when they resume.
UNUSED_URL = "http://127.0.0.1:1"
# The objects of SHARED that each IAM identity may read.
READABLE = {
    "built-in": {"inline", "group/allowed", "group/denied", "role"},
    "inline": {"inline"},
    "member": {"group/allowed"},
    "inactive": set(),
    "role": {"role"},
}


def reading(key, effect="Allow"):
    return statement(effect, "s3:GetObject", [f"{SHARED}/{key}"])


def replica_store():
    """Not started."""
    key, secret = REPLICA_KEY
    store = AllInOneCluster("replica", METADATA_RANGES=1, ROOT_ACCESS_KEY=key, ROOT_SECRET_KEY=secret)
    store.access_key, store.secret_key = key, secret
    return store


def write(cluster, dstnode, profile, coded_bytes):
    """Returns the record for `Check`. `dstnode` runs a command and returns its output."""
    dstnode("account", "create", ACCOUNT)
    dstnode("account", "limit", ACCOUNT, "--size", "1GiB")
    created = json.loads(dstnode("key", "create", "--json", "--account", ACCOUNT))
    key = (created["id"], created["secret"])
    s3, iam = s3_client(cluster.endpoint, *key), aws_client("iam", cluster.endpoint, key)
    for bucket in (CODED, SHARED):
        s3.create_bucket(Bucket=bucket)
    dstnode("erasure", "set", profile, "--bucket", CODED)
    for name in sorted(READABLE["built-in"]):
        s3.put_object(Bucket=SHARED, Key=name, Body=name.encode())
    # The built-in account must register an issuer first.
    for account in (aws_client("iam", cluster.endpoint, (cluster.access_key, cluster.secret_key)), iam):
        account.create_open_id_connect_provider(Url="https://127.0.0.1:1/issuer", ClientIDList=["application"])
    identities, queues = write_identities(iam), write_queues(cluster, dstnode, s3)
    s3.put_object(Bucket=CODED, Key="coded", Body=content("coded", coded_bytes), ChecksumAlgorithm="SHA512")
    dstnode("erasure", "--wait")
    users = json.loads(dstnode("account", "list", "--json"))["users"]
    (account,) = (user for user in users if user["name"] == ACCOUNT)
    return {
        "key": key,
        "account": account,
        "buckets": {bucket: record(s3, bucket) for bucket in (CODED, SHARED, QUEUED)},
        "responses": responses(s3, iam),
        **identities,
        **queues,
    }


def responses(s3, iam):
    return {
        "users": plain(iam.list_users()),
        "groups": plain(iam.list_groups()),
        "roles": plain(iam.list_roles()),
        "policies": plain(iam.list_policies(Scope="Local")),
        "providers": [
            plain(iam.get_open_id_connect_provider(OpenIDConnectProviderArn=provider["Arn"]))
            for provider in iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]
        ],
        "notification": plain(s3.get_bucket_notification_configuration(Bucket=QUEUED)),
        "replication": plain(s3.get_bucket_replication(Bucket=QUEUED)),
    }


def write_identities(iam):
    users = {
        "built-in": create_user(iam, name="built-in", attach=["AmazonS3ReadOnlyAccess"]),
        "inline": create_user(iam, reading("inline"), name="inline"),
        "member": create_user(iam, reading("group/denied", "Deny"), name="member"),
        "inactive": create_user(iam, reading("*"), name="inactive"),
    }
    iam.update_access_key(UserName="inactive", AccessKeyId=users["inactive"]["Key"][0], Status="Inactive")
    managed = iam.create_policy(PolicyName="managed", PolicyDocument=policy(reading("*")))["Policy"]["Arn"]
    iam.create_policy_version(PolicyArn=managed, PolicyDocument=policy(reading("group/*")), SetAsDefault=True)
    iam.create_group(GroupName="group")
    iam.attach_group_policy(GroupName="group", PolicyArn=managed)
    iam.add_user_to_group(GroupName="group", UserName="member")
    role = create_role(iam, trust(users["inline"]["Arn"]), reading("role"), name="role")
    return {"keys": {name: user["Key"] for name, user in users.items()}, "role": role["Arn"]}


def write_queues(cluster, dstnode, s3):
    """Leaves events and replication queued for paused targets."""

    def add_paused(name, *flags):
        added = json.loads(dstnode("target", "add", name, "--account", ACCOUNT, "--no-check", "--json", *flags))
        dstnode("target", "pause", name)
        return added

    versioned(s3, QUEUED)
    hooks = {name: add_paused(name, "--type", "webhook", "--url", UNUSED_URL) for name in WEBHOOKS}
    kinds = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]
    rules = [{"Id": name, "QueueArn": hook["arn"], "Events": kinds} for name, hook in hooks.items()]
    s3.put_bucket_notification_configuration(
        Bucket=QUEUED, NotificationConfiguration={"QueueConfigurations": rules}, SkipDestinationValidation=True
    )
    flags = []
    for name, secret in zip(("access-key", "secret-key"), REPLICA_KEY, strict=True):
        (cluster.directory / name).write_text(secret)
        flags += ["--secret-file", f"{name}={cluster.directory / name}"]
    with closing(replica_store()) as store:
        store.nodes[0].command = cluster.nodes[0].command
        versioned(store.start().s3(), QUEUED)
        add_paused(REPLICA, "--type", "s3", "--url", store.endpoint, *flags)
        # A scan for existing objects would hide a lost queue.
        configure(s3, QUEUED, rule(REPLICA, QUEUED, ExistingObjectReplication={"Status": "Disabled"}))
        dstnode("target", "update", REPLICA, "--url", UNUSED_URL, "--keep-secrets", "--no-check")
    where = {"Bucket": QUEUED, "Key": "changed"}
    events = [["ObjectCreated:Put", s3.put_object(**where, Body=body)["VersionId"]] for body in (b"one", b"two")]
    events.append(["ObjectRemoved:DeleteMarkerCreated", s3.delete_object(**where)["VersionId"]])
    return {"events": events, "signing_secrets": {name: hook["signingSecret"] for name, hook in hooks.items()}}


class Check:
    """Checks a record through one gateway. `run` leaves the cluster's content unchanged."""

    assert_contains = features_v3.Check.assert_contains

    def __init__(self, test, cluster, stored, gateway=0):
        self.test, self.cluster, self.stored, self.gateway = test, cluster, stored, gateway
        self.endpoint = cluster.endpoints[gateway]
        self.s3 = s3_client(self.endpoint, *stored["key"])

    def run(self):
        self.contents()
        self.definitions()
        self.access()

    def contents(self):
        for bucket, expected in self.stored["buckets"].items():
            self.assert_contains(record(self.s3, bucket), expected, bucket)

    def definitions(self):
        iam = aws_client("iam", self.endpoint, self.stored["key"])
        self.assert_contains(responses(self.s3, iam), self.stored["responses"], "responses")
        users = json.loads(run(self.cluster, "account", "list", "--json", gateway=self.gateway).stdout)["users"]
        self.assert_contains({user["name"]: user for user in users}, {ACCOUNT: self.stored["account"]}, "users")

    def assume_role(self, user):
        sts = aws_client("sts", self.endpoint, self.stored["keys"][user])
        return key_of(sts.assume_role(RoleArn=self.stored["role"], RoleSessionName="test"))

    def access(self):
        keys = {**self.stored["keys"], "role": self.assume_role("inline")}
        self.test.assertRaisesRegex(ClientError, "AccessDenied", self.assume_role, "member")
        for name, readable in READABLE.items():
            s3 = aws_client("s3", self.endpoint, keys[name])
            refusal = "is disabled" if name == "inactive" else "AccessDenied"
            for key in sorted(readable):
                self.test.assertEqual(s3.get_object(Bucket=SHARED, Key=key)["Body"].read(), key.encode())
            for key in sorted(READABLE["built-in"] - readable):
                with self.test.assertRaisesRegex(ClientError, refusal, msg=(name, key)):
                    s3.get_object(Bucket=SHARED, Key=key)
            self.test.assertRaisesRegex(ClientError, refusal, s3.put_object, Bucket=SHARED, Key="inline")

    def drain(self, kind, target, url):
        """Resumes a target at a new address, with its stored secrets."""
        queued = wait_until("the queue's status", lambda: delivery_status(self.cluster, kind, target=target))
        self.test.assertEqual(queued["total"]["backlog"], len(self.stored["events"]))
        run(self.cluster, "target", "update", target, "--url", url, "--keep-secrets", gateway=self.gateway)
        run(self.cluster, "target", "resume", target, gateway=self.gateway)
        total = wait_drained(self.cluster, kind, target=target)
        self.test.assertEqual((total["failed"], total["gap"]), (0, 0))

    def deliver_events(self, target):
        """Once for each of WEBHOOKS."""
        with Webhook() as hook:
            self.drain("notification", target, hook.url)
        # Delivery is at least once, and a repeated event has the same ID.
        bodies = {message.id: message.body for message in hook.messages()}.values()
        events = [event for body in bodies for event in json.loads(body)["Records"]]
        self.test.assertEqual(
            [[event["eventName"], event["s3"]["object"]["versionId"]] for event in events], self.stored["events"]
        )
        source = {"configurationId": target, "bucket": {"name": QUEUED}, "object": {"key": "changed"}}
        for event in events:
            self.assert_contains(event["s3"], source, "event")
        for request in hook.requests:
            self.test.assertTrue(is_signed(request, self.stored["signing_secrets"][target]))

    def replicate(self, needs_review):
        """Only once, and with this release. Rules need a review if release 0.3.0 stored them."""
        for kind in ("notification", "replication"):
            queues = delivery_status(self.cluster, kind, QUEUED)["queues"]
            self.test.assertEqual({queue.get("needsReview", False) for queue in queues}, {needs_review})
            note = f"review the {kind} rules of bucket {QUEUED}"
            wait_until(note, lambda note=note: (note in run(self.cluster, "status", code=None).stdout) == needs_review)
        with closing(replica_store()) as store:
            remote = store.start().s3()
            versioned(remote, QUEUED)
            self.drain("replication", REPLICA, store.endpoint)
            self.test.assertEqual(differences(record(self.s3, QUEUED), record(remote, QUEUED)), [])
