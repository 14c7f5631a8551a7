"""One request for each feature of release 0.3.0, which a cluster accepts at every step of an upgrade."""

import json

import boto3
from botocore.exceptions import ClientError

from cluster import wait_until
from iam_case import aws_client
from raw_s3 import RawS3
from replica_requests import send

BUCKET = {"Bucket": "version-4"}
SETTING = ("settings", "set", "DEFAULT_OBJECT_OWNERSHIP", "none")
BUILT_IN_ID = "625843471264"
FACTOR = ("settings", "set", "REPLICATION_FACTOR", "8")
LIMIT = ("account", "limit", "dstorage", "--size", "1TiB")
TARGET = ("target", "add", "gate", "--type", "webhook", "--url", "http://127.0.0.1:1", "--no-check")
ERASURE = (("erasure", "set", "off"), ("erasure", "rate", "64MiB"), ("erasure", "resume"))


def policy(**fields):
    statement = {"Effect": "Deny", "Action": "s3:RestoreObject", "Resource": "arn:aws:s3:::version-4/*", **fields}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def requests(cluster):
    """Through the last gateway, which the tests upgrade first."""
    s3 = cluster.s3(gateway=-1)
    sts = boto3.client(
        "sts", endpoint_url=cluster.endpoints[-1], region_name="us-east-1",
        aws_access_key_id=cluster.access_key, aws_secret_access_key=cluster.secret_key,
    )
    iam = aws_client("iam", cluster.endpoints[-1], (cluster.access_key, cluster.secret_key))
    plain = {**BUCKET, "Key": "plain"}
    summed = {**BUCKET, "Key": "summed", "ChecksumAlgorithm": "SHA512"}
    s3.create_bucket(**BUCKET)
    s3.put_object(**plain)
    upload = s3.create_multipart_upload(**plain)["UploadId"]
    rules = {"Rules": [{"Status": "Enabled", "Expiration": {"Days": 3650}}]}
    return [
        (iam.list_users, {}),
        (iam.create_user, {"UserName": "from-the-api"}),
        (iam.create_access_key, {"UserName": "from-the-api"}),
        (s3.put_object, summed),
        (s3.copy_object, {**summed, "CopySource": plain}),
        (s3.create_multipart_upload, summed),
        (s3.upload_part, {**summed, **plain, "UploadId": upload, "PartNumber": 1}),
        (s3.put_bucket_policy, {**BUCKET, "Policy": policy(Principal={"AWS": BUILT_IN_ID}, Action="s3:PutObjectAcl")}),
        (s3.put_bucket_policy, {**BUCKET, "Policy": policy(Principal="*")}),
        (s3.put_bucket_lifecycle_configuration, {**BUCKET, "LifecycleConfiguration": rules}),
        (s3.put_bucket_accelerate_configuration, {**BUCKET, "AccelerateConfiguration": {"Status": "Suspended"}}),
        (sts.assume_role, {"RoleArn": "arn:aws:iam::any:role/any", "RoleSessionName": "test", "Policy": policy()}),
    ]


def assert_kms_needs_vault(case, cluster):
    s3 = cluster.s3(gateway=-1)
    rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]}
    with case.assertRaisesRegex(ClientError, "KMS_VAULT_URL"):
        s3.put_object(**BUCKET, Key="kms", ServerSideEncryption="aws:kms")
    with case.assertRaisesRegex(ClientError, "KMS_VAULT_URL"):
        s3.put_bucket_encryption(**BUCKET, ServerSideEncryptionConfiguration=rules)


def exchange_token(cluster):
    sts = boto3.client(
        "sts", endpoint_url=cluster.endpoints[-1], region_name="us-east-1",
        aws_access_key_id="unused", aws_secret_access_key="unused",
    )
    sts.assume_role_with_web_identity(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="test", WebIdentityToken="none")


def provision_user(cluster):
    file = cluster.directory / "version-4.yaml"
    file.write_text("users: [{name: version-4}]")
    return cluster.dstnode("apply", str(file), gateway=-1)


def back_up_data(cluster):
    return cluster.dstnode("backup", "create", "--with-data", "--to", str(cluster.directory / "version-4"), gateway=-1)


def put_replica(cluster):
    return send(RawS3(cluster.endpoints[-1], cluster.access_key, cluster.secret_key), "put", "version-4/k", "null").body


def replicate(cluster):
    cluster.s3(gateway=-1).put_bucket_replication(**BUCKET, ReplicationConfiguration={"Role": "", "Rules": []})


def import_iam(cluster):
    return cluster.dstnode("migrate", "import-iam", __file__, gateway=-1)


def notify(cluster, *arns):
    """Returns how many rules the bucket has afterwards."""
    s3, rules = cluster.s3(gateway=-1), [{"QueueArn": arn, "Events": ["s3:ObjectAcl:Put"]} for arn in arns]
    s3.put_bucket_notification_configuration(**BUCKET, NotificationConfiguration={"QueueConfigurations": rules})
    return len(s3.get_bucket_notification_configuration(**BUCKET).get("QueueConfigurations", []))


def assert_accepted(case, cluster):
    wait_until("the setting is stored", lambda: cluster.dstnode(*SETTING, gateway=-1).returncode == 0)
    case.assertIn("8 copies need 8 storage nodes", cluster.dstnode(*FACTOR, gateway=-1).stderr)
    for call, arguments in requests(cluster):
        call(**arguments)
    case.assertRaisesRegex(ClientError, "InvalidIdentityToken", exchange_token, cluster)
    case.assertIn("1 TiB", cluster.dstnode(*LIMIT, gateway=-1).stdout)
    case.assertIn("arn:dstorage:sqs::gate:webhook", cluster.dstnode(*TARGET, gateway=-1).stdout)
    case.assertEqual((notify(cluster, "arn:aws:sqs:::gate"), notify(cluster)), (1, 0))
    case.assertIn("not a zip file", import_iam(cluster).stderr)
    case.assertIn("had to be copied", back_up_data(cluster).stdout)
    case.assertIn("no restore is unfinished", cluster.dstnode("backup", "cancel-restore", gateway=-1).stderr)
    case.assertEqual(provision_user(cluster).returncode, 0)
    for command in ERASURE:
        case.assertIn("conversion: complete", cluster.dstnode(*command, gateway=-1).stdout)
    case.assertIn("No migration is running", cluster.dstnode("migrate", "pause", gateway=-1).stderr)
    case.assertIn(b"only with versioning", put_replica(cluster))
    case.assertRaisesRegex(ClientError, "MalformedXML", replicate, cluster)
    assert_kms_needs_vault(case, cluster)
    s3 = cluster.s3()
    case.assertIn("ChecksumSHA512", s3.head_object(**BUCKET, Key="summed", ChecksumMode="ENABLED"))
    case.assertIn("RestoreObject", s3.get_bucket_policy(**BUCKET)["Policy"])
    case.assertEqual(s3.get_bucket_accelerate_configuration(**BUCKET)["Status"], "Suspended")
    # So that this check can be repeated.
    iam = aws_client("iam", cluster.endpoints[-1], (cluster.access_key, cluster.secret_key))
    (key,) = iam.list_access_keys(UserName="from-the-api")["AccessKeyMetadata"]
    iam.delete_access_key(UserName="from-the-api", AccessKeyId=key["AccessKeyId"])
    iam.delete_user(UserName="from-the-api")
    wait_until("the target is removed", lambda: cluster.dstnode("target", "remove", "gate").returncode == 0)
