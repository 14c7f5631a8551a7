"""The features of release 0.2.0 (feature version 3): one binary stores data, another checks it.

The release fixture holds what `write` stored, so `Check` must keep accepting that record.
"""

import datetime
import json
import urllib.request

import boto3
from botocore import UNSIGNED
from botocore.exceptions import ClientError

from cluster import s3_client
from content import KIB, content
from form_upload import post

SETTINGS = {"SSE_C_ALLOW_HTTP": "true"}
SHARED, VERSIONED, LOCKED, FULL = "v3-shared", "v3-versioned", "v3-locked", "v3-full"
CHUNKED = 9 * KIB
CUSTOMER_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
RETAIN_UNTIL = datetime.datetime(2120, 1, 1, tzinfo=datetime.timezone.utc)
ORIGIN = "https://app.example"
TAGS = {"TagSet": [{"Key": "team", "Value": "two words"}]}
# The arguments of put_NAME, by bucket and NAME.
CONFIGURATIONS = {
    (SHARED, "bucket_policy"): {"Policy": json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": "guest"}, "Action": "s3:GetObject",
         "Resource": f"arn:aws:s3:::{SHARED}/policy/*"},
        {"Effect": "Deny", "Principal": {"AWS": "guest"}, "Action": "s3:GetObject",
         "Resource": f"arn:aws:s3:::{SHARED}/policy/denied"},
    ]})},
    (SHARED, "bucket_acl"): {"GrantRead": "id=guest", "GrantFullControl": "id=owner"},
    (SHARED, "bucket_tagging"): {"Tagging": TAGS},
    (SHARED, "bucket_cors"): {"CORSConfiguration": {
        "CORSRules": [{"AllowedOrigins": [ORIGIN], "AllowedMethods": ["GET"], "MaxAgeSeconds": 60}]
    }},
    (SHARED, "bucket_website"): {"WebsiteConfiguration": {"IndexDocument": {"Suffix": "index.html"}}},
    (VERSIONED, "bucket_versioning"): {"VersioningConfiguration": {"Status": "Enabled"}},
    (VERSIONED, "bucket_lifecycle_configuration"): {"LifecycleConfiguration": {"Rules": [{
        "ID": "old", "Status": "Enabled", "Filter": {"Prefix": "history"},
        "Expiration": {"Days": 36_000}, "NoncurrentVersionExpiration": {"NoncurrentDays": 36_000},
    }]}},
    (LOCKED, "object_lock_configuration"): {"ObjectLockConfiguration": {
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Years": 99}},
    }},
}
# The objects of SHARED that each key may read without a customer key.
READABLE = {
    "owner": {"private", "policy/allowed", "policy/denied", "acl/guest", "acl/public"},
    "guest": {"policy/allowed", "acl/guest", "acl/public"},
    "prefix": {"policy/allowed", "policy/denied"},
    "policy": {"private"},
    "disabled": set(),
    "anonymous": {"acl/public"},
}


def plain(response):
    """A boto3 response as JSON values."""
    fields = {name: value for name, value in response.items() if name != "ResponseMetadata"}
    return json.loads(json.dumps(fields, default=datetime.datetime.isoformat))


def write(cluster, dstnode):
    """Returns the record for `Check`. `dstnode` runs a command and returns its output."""
    keys = write_users(cluster, dstnode)
    s3 = s3_client(cluster.endpoint, keys["owner"]["id"], keys["owner"]["secret"])
    objects = write_buckets(s3)
    dstnode("bucket", "quota", FULL, "--objects", "1", "--size", "1MiB")
    requests = [(f"get_{name}", {"Bucket": bucket}) for bucket, name in CONFIGURATIONS]
    requests += [
        ("list_object_versions", {"Bucket": VERSIONED}),
        ("head_object", {"Bucket": VERSIONED, "Key": "history"}),
        ("get_object_tagging", {"Bucket": VERSIONED, "Key": "history"}),
        ("get_object_acl", {"Bucket": SHARED, "Key": "acl/guest"}),
        ("get_object_legal_hold", {"Bucket": LOCKED, "Key": "held"}),
        ("get_object_retention", {"Bucket": LOCKED, "Key": "compliance"}),
        ("get_object_retention", {"Bucket": LOCKED, "Key": "default"}),
    ]
    return {
        "keys": keys,
        "users": json.loads(dstnode("account", "list", "--json"))["users"],
        "objects": objects,
        "chunks": sum(stored["size"] == CHUNKED for stored in objects),
        "responses": [[call, where, plain(getattr(s3, call)(**where))] for call, where in requests],
    }


def write_users(cluster, dstnode):
    """Returns their keys, by the names of READABLE."""
    flags = {name: [name] for name in ("owner", "guest", "disabled")}
    for name in flags:
        dstnode("account", "create", name, "--email", f"{name}@example.org")
    policy = cluster.directory / "key-policy.json"
    policy.write_text(json.dumps({"Statement": [
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{SHARED}/private"}
    ]}))
    flags["policy"] = ["owner", "--policy", str(policy), "--expires", "36000d"]
    flags["prefix"] = ["owner", "--bucket", SHARED, "--prefix", "policy/", "--read-only"]
    keys = {name: json.loads(dstnode("key", "create", "--json", "--account", *flags[name])) for name in flags}
    dstnode("account", "disable", "disabled")
    return keys


def write_buckets(s3):
    """Returns the objects; the content of each follows from its position."""
    objects = []

    def put(bucket, key, size=100, **options):
        where = {"Bucket": bucket, "Key": key, **(CUSTOMER_KEY if key.startswith("sse-c/") else {})}
        response = s3.put_object(**where, Body=content(str(len(objects)), size), **options)
        objects.append({"where": {**where, "VersionId": response.get("VersionId", "null")}, "size": size})

    for bucket in (SHARED, VERSIONED, FULL):
        s3.create_bucket(Bucket=bucket)
    s3.create_bucket(Bucket=LOCKED, ObjectLockEnabledForBucket=True)
    # Before the configurations: a null version, and a legal hold without a retention.
    put(VERSIONED, "history")
    put(LOCKED, "held", ObjectLockLegalHoldStatus="ON")
    for (bucket, name), arguments in CONFIGURATIONS.items():
        getattr(s3, f"put_{name}")(Bucket=bucket, **arguments)
    put(VERSIONED, "history", CHUNKED)
    put(VERSIONED, "history", Tagging="state=newest")
    put(VERSIONED, "deleted", CHUNKED)
    s3.delete_object(Bucket=VERSIONED, Key="deleted")
    put(LOCKED, "compliance", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=RETAIN_UNTIL)
    put(LOCKED, "default")
    for key in ("private", "policy/allowed", "policy/denied", "sse-c/inline"):
        put(SHARED, key)
    put(SHARED, "sse-c/chunked", CHUNKED)
    put(SHARED, "acl/guest", GrantRead="id=guest", GrantFullControl="id=owner")
    put(SHARED, "acl/public", ACL="public-read")
    put(FULL, "only")
    return objects


class Check:
    """Checks a record through one gateway, and leaves the cluster's content unchanged."""

    def __init__(self, test, cluster, record, gateway=0):
        self.test, self.cluster, self.record, self.gateway = test, cluster, record, gateway
        self.endpoint = cluster.endpoints[gateway]
        self.clients = {
            name: s3_client(self.endpoint, key["id"], key["secret"]) for name, key in record["keys"].items()
        }
        self.clients["anonymous"] = cluster.s3(gateway, signature_version=UNSIGNED)
        self.s3 = self.clients["owner"]

    def run(self):
        self.contents()
        self.users()
        self.access()
        self.refusals()
        self.writes()
        self.temporary_credentials()

    def assert_contains(self, actual, expected, what):
        """A later release may add fields."""
        if isinstance(expected, dict):
            for name, value in expected.items():
                self.test.assertIn(name, actual, what)
                self.assert_contains(actual[name], value, f"{what}.{name}")
        elif isinstance(expected, list):
            self.test.assertEqual(len(actual), len(expected), what)
            for one, other in zip(actual, expected):
                self.assert_contains(one, other, what)
        else:
            self.test.assertEqual(actual, expected, what)

    def refused(self, code, call, **arguments):
        with self.test.assertRaisesRegex(ClientError, code, msg=arguments):
            call(**arguments)

    def contents(self):
        for number, stored in enumerate(self.record["objects"]):
            body = self.s3.get_object(**stored["where"])["Body"].read()
            self.test.assertTrue(body == content(str(number), stored["size"]), stored)
        for call, where, response in self.record["responses"]:
            self.assert_contains(plain(getattr(self.s3, call)(**where)), response, call)

    def users(self):
        done = self.cluster.dstnode("account", "list", "--json", gateway=self.gateway)
        self.test.assertEqual(done.returncode, 0, done.stderr)
        listed = {user["name"]: user for user in json.loads(done.stdout)["users"]}
        written = {user["name"]: user for user in self.record["users"] if user["name"] != "dstorage"}
        self.assert_contains(listed, written, "users")

    def access(self):
        for name, readable in READABLE.items():
            for key in sorted(READABLE["owner"]):
                try:
                    response = self.clients[name].head_object(Bucket=SHARED, Key=key)
                except ClientError as error:
                    response = error.response
                status = response["ResponseMetadata"]["HTTPStatusCode"]
                self.test.assertEqual(status, 200 if key in readable else 403, (name, key))
        self.clients["guest"].list_objects_v2(Bucket=SHARED)
        self.refused("AccessDenied", self.clients["guest"].list_objects_v2, Bucket=VERSIONED)
        for name in ("guest", "prefix", "policy", "anonymous"):
            self.refused("AccessDenied", self.clients[name].put_object, Bucket=SHARED, Key="policy/new")
        for origin, allowed in ((ORIGIN, ORIGIN), ("https://other.example", None)):
            request = urllib.request.Request(f"{self.endpoint}/{SHARED}/acl/public", headers={"Origin": origin})
            with urllib.request.urlopen(request, timeout=60) as response:
                self.test.assertEqual(response.headers["Access-Control-Allow-Origin"], allowed)

    def refusals(self):
        s3 = self.s3
        for where in (stored["where"] for stored in self.record["objects"]):
            if where["Bucket"] == LOCKED:
                bypass = where["Key"] != "default"
                self.refused("AccessDenied", s3.delete_object, **where, BypassGovernanceRetention=bypass)
            if "SSECustomerKey" in where:
                self.refused("InvalidRequest", s3.get_object, Bucket=SHARED, Key=where["Key"])
                self.refused("InvalidArgument", s3.get_object, **{**where, "SSECustomerKey": "x" * 32})
        self.refused("NoSuchKey", s3.get_object, Bucket=VERSIONED, Key="deleted")
        self.refused("QuotaExceeded", s3.put_object, Bucket=FULL, Key="second")

    def writes(self):
        """A new version gets the default retention, and can be tagged, held and deleted."""
        s3, where = self.s3, {"Bucket": LOCKED, "Key": "new"}
        s3.put_bucket_policy(Bucket=SHARED, **CONFIGURATIONS[SHARED, "bucket_policy"])
        where["VersionId"] = s3.put_object(**where, Body=b"new", **CUSTOMER_KEY)["VersionId"]
        self.test.assertEqual(s3.get_object(**where, **CUSTOMER_KEY)["Body"].read(), b"new")
        s3.put_object_tagging(**where, Tagging=TAGS)
        self.test.assertEqual(s3.get_object_tagging(**where)["TagSet"], TAGS["TagSet"])
        self.refused("AccessDenied", s3.delete_object, **where)
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        self.refused("AccessDenied", s3.delete_object, **where, BypassGovernanceRetention=True)
        s3.put_object_legal_hold(**where, LegalHold={"Status": "OFF"})
        s3.delete_object(**where, BypassGovernanceRetention=True)
        self.test.assertEqual(post(s3.generate_presigned_post(SHARED, "form")).status, 204)
        s3.delete_object(Bucket=SHARED, Key="form")

    def temporary_credentials(self):
        """Every gateway accepts those that this one issues."""

        def client(service, endpoint, key, secret, token=None):
            return boto3.client(
                service, endpoint_url=endpoint, region_name="us-east-1",
                aws_access_key_id=key, aws_secret_access_key=secret, aws_session_token=token,
            )

        key = self.record["keys"]["owner"]
        issued = client("sts", self.endpoint, key["id"], key["secret"]).get_session_token()["Credentials"]
        for endpoint in self.cluster.endpoints:
            s3 = client("s3", endpoint, issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"])
            s3.head_object(Bucket=SHARED, Key="private")


def check_null_version(test, s3, old, body):
    """An object from before versioning, the only one of its bucket, stays readable behind newer versions, and returns."""

    def versions():
        return [(one["VersionId"], one["IsLatest"]) for one in s3.list_object_versions(Bucket=old["Bucket"])["Versions"]]

    test.assertNotIn("Status", s3.get_bucket_versioning(Bucket=old["Bucket"]))
    test.assertEqual((versions(), s3.get_object_tagging(**old)["TagSet"]), ([("null", True)], []))
    s3.put_bucket_versioning(Bucket=old["Bucket"], VersioningConfiguration={"Status": "Enabled"})
    newer = s3.put_object(**old, Body=b"newer")["VersionId"]
    test.assertEqual(versions(), [(newer, True), ("null", False)])
    test.assertEqual(s3.get_object(**old, VersionId="null")["Body"].read(), body)
    s3.delete_object(**old, VersionId=newer)
    test.assertEqual(s3.get_object(**old)["Body"].read(), body)
