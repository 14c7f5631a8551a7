"""What a client sees of a bucket, read with boto3 alone, so that two stores can be compared."""

import hashlib
from urllib.parse import unquote_plus
from xml.etree import ElementTree

HEADERS = {
    "cache-control", "content-disposition", "content-encoding", "content-language", "content-length",
    "content-type", "etag", "expires", "last-modified", "x-amz-tagging-count", "x-amz-website-redirect-location",
    "x-amz-storage-class",
}
LOCK = ("ObjectLockMode", "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus")
LISTED = ("VersionId", "IsLatest", "LastModified")


def version_listing(s3, bucket, **options):
    """Versions and delete markers in the order of the XML, which boto3 splits into two lists."""
    entries = []

    def parse(http_response, **_):
        root = ElementTree.fromstring(http_response.content)
        decode = unquote_plus if root.findtext("{*}EncodingType") == "url" else str
        for element in root:
            kind = element.tag.rpartition("}")[2]
            if kind in ("Version", "DeleteMarker"):
                fields = (*LISTED, "ETag", "Size") if kind == "Version" else LISTED
                entry = {name: element.findtext("{*}" + name) for name in fields}
                entries.append({"Key": decode(element.findtext("{*}Key")), "Kind": kind, **entry})

    s3.meta.events.register("after-call.s3.ListObjectVersions", parse)
    try:
        list(s3.get_paginator("list_object_versions").paginate(Bucket=bucket, **options))
    finally:
        s3.meta.events.unregister("after-call.s3.ListObjectVersions", parse)
    return entries


def object_listing(s3, bucket, **options):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, **options)
    return [
        {name: entry[name] for name in ("Key", "LastModified", "ETag", "Size")}
        for page in pages for entry in page.get("Contents", [])
    ]


def version_record(s3, **where):
    """Headers, checksum, lock, tags, part sizes and a digest of the bytes of one version."""
    response = s3.get_object(**where, ChecksumMode="ENABLED")
    headers = response["ResponseMetadata"]["HTTPHeaders"]
    found = {
        name: value for name, value in headers.items()
        if name in HEADERS or name.startswith(("x-amz-meta-", "x-amz-checksum-crc", "x-amz-checksum-sha"))
    }
    found["bytes"] = hashlib.sha256(response["Body"].read()).hexdigest()
    found.update({name: response[name] for name in LOCK if name in response})
    if response.get("TagCount"):
        found["tags"] = {tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(**where)["TagSet"]}
    if count := response["ETag"].strip('"').partition("-")[2]:
        numbers = range(1, int(count) + 1)
        found["parts"] = [s3.head_object(**where, PartNumber=number)["ContentLength"] for number in numbers]
    return found


def record(s3, bucket, versions=True):
    """The bucket's listing, each entry with its `version_record`. `versions=False`: only current objects."""
    entries = (version_listing if versions else object_listing)(s3, bucket)
    for entry in entries:
        if entry.get("Kind") != "DeleteMarker":
            where = {name: entry[name] for name in ("Key", "VersionId") if name in entry}
            entry.update(version_record(s3, Bucket=bucket, **where))
    return entries


def differences(expected, found, ignore=()):
    """One line for each difference between two records or listings. `ignore`: names of fields."""
    left, right = ([(entry["Key"], entry.get("VersionId")) for entry in side] for side in (expected, found))
    by_name = dict(zip(right, found))
    lines = [f"{name}: missing" for name in left if name not in by_name]
    lines += [f"{name}: unexpected" for name in sorted(set(right) - set(left))]
    if not lines and left != right:
        first = next((pair for pair in zip(left, right) if pair[0] != pair[1]), "the end")
        lines.append(f"out of order or repeated at {first}")
    for name, entry in zip(left, expected):
        other = by_name.get(name, entry)
        lines += [
            f"{name}: {field} is {other.get(field)!r}, not {entry.get(field)!r}"
            for field in sorted({*entry, *other} - set(ignore)) if entry.get(field) != other.get(field)
        ]
    return lines
