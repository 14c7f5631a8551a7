"""Fills a MinIO with everything that a migration must carry over."""

import json
from datetime import datetime, timedelta, timezone

from content import KIB, MIB, content
from migration_case import put_parts

ODD_KEYS = [
    "a b", "a+b", "a%2Fb", "100%", "what?x=1&y#z", "<&>\"'", "tab\there", "line\nbreak", "bell\x07", " edges ",
    "back\\slash", "caf\u00e9", "cafe\u0301", "\uff5e", "\U0001f600", "folder/", "folder/inside", "folder-1", "folder.2",
    "folder0", "empty/", "null", "/".join(["x" * 200] * 4),
]
HEADERS = {
    "ContentType": "text/csv; charset=utf-8", "CacheControl": "max-age=60", "ContentLanguage": "de",
    "ContentDisposition": 'attachment; filename="a b.csv"', "ContentEncoding": "gzip",
    "Expires": datetime(2040, 1, 2, tzinfo=timezone.utc), "Metadata": {"owner": "a, b", "Mixed-Case": "Yes"},
}
PARTS = [5 * MIB + 1, 9 * MIB + 77, 3]
USER, SERVICE_ACCOUNT = ("reader", "reader-password"), ("RESTICKEY", "restic-secret-key")


def set_versioning(s3, bucket, status):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def fill_plain(s3, bucket):
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": "team", "Value": "data"}]})
    for key in ODD_KEYS:
        s3.put_object(Bucket=bucket, Key=key, Body=b"" if key.endswith("/") else key.encode())
    for size in (0, 8 * KIB, 8 * KIB + 1, MIB):
        s3.put_object(Bucket=bucket, Key=f"size/{size}", Body=content("size", size))
    s3.put_object(Bucket=bucket, Key="headers", Body=b"not really gzip", Tagging="a=1&b%20c=d%2Be", **HEADERS)
    for algorithm in ("CRC32", "SHA1", "SHA256"):
        s3.put_object(Bucket=bucket, Key=f"checksum/{algorithm}", Body=b"checked", ChecksumAlgorithm=algorithm)
    parts = [content(f"part {size}", size) for size in PARTS]
    put_parts(s3, bucket, "parts/uneven", parts, ChecksumAlgorithm="SHA256", Tagging="kind=large", **HEADERS)
    put_parts(s3, bucket, "parts/one", [b"a single part"])


def fill_history(s3, bucket):
    """Null versions and null delete markers end up first, last and in the middle of a history."""
    def put(*keys):
        for key in keys:
            written.append(key)
            body = content(str(len(written)), 500 * len(written))
            s3.put_object(Bucket=bucket, Key=key, Body=body, Tagging=f"write={len(written)}")

    def delete(*keys):
        for key in keys:
            s3.delete_object(Bucket=bucket, Key=key)

    written = []
    s3.create_bucket(Bucket=bucket)
    put("null-only", "null-oldest")
    set_versioning(s3, bucket, "Enabled")
    put("null-oldest", "null-middle", "null-newest", "null-marker", "deleted", "revived", *["many"] * 12)
    delete("deleted", "revived")
    put("revived", "a b+c%", "a b+c%")
    put_parts(s3, bucket, "parts", [content("old part", 5 * MIB + 9), b"end"], ChecksumAlgorithm="CRC32")
    set_versioning(s3, bucket, "Suspended")
    put("null-middle", "null-newest")
    delete("null-marker")
    set_versioning(s3, bucket, "Enabled")
    put("null-middle", "parts")
    set_versioning(s3, bucket, "Suspended")


def fill_locked(s3, bucket):
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=3)
    for key, lock in {
        "free": {}, "held-later": {}, "held": {"ObjectLockLegalHoldStatus": "ON"},
        "governance": {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until},
        "compliance": {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": until},
    }.items():
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode(), **lock)
    rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 2}}
    s3.put_object_lock_configuration(
        Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule}
    )
    s3.put_object(Bucket=bucket, Key="by-default", Body=b"by-default")
    s3.delete_object(Bucket=bucket, Key="compliance")


def fill_expiring(s3, bucket):
    s3.create_bucket(Bucket=bucket)
    for key in ("keep", "logs/old"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"data")
    rule = {"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})


def add_users(minio, bucket):
    """USER may download, through a group. SERVICE_ACCOUNT may do anything in `bucket`, as its parent may."""
    resources = [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]
    statement = {"Effect": "Allow", "Action": ["s3:*"], "Resource": resources}
    (minio.directory / "backups.json").write_text(json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    for command in (
        f"user add source {USER[0]} {USER[1]}",
        f"group add source readers {USER[0]}",
        "policy attach source readonly --group readers",
        "user add source backup backup-password",
        "policy create source backups backups.json",
        "policy attach source backups --user backup",
        f"user svcacct add source backup --access-key {SERVICE_ACCOUNT[0]} --secret-key {SERVICE_ACCOUNT[1]}",
    ):
        minio.mc("admin", *command.split())
