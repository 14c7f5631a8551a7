"""Random policies in MinIO's language, and requests that tell their meanings apart."""

import urllib.parse

from minio_rights import TAGS, document


def words(text):
    """A word that is repeated is chosen more often."""
    return text.split()


ARN = "arn:aws:s3:::"
BUCKETS = ("data", "app-logs")
ACTIONS = words("""
    * * * Get* Put* List* Delete* GetObject* PutObject* *Tagging GetBucket* *Object GetObject GetObject PutObject PutObject
    DeleteObject ListBucket ListBucket GetObjectVersion DeleteObjectVersion ListBucketVersions GetObjectTagging
    PutObjectTagging DeleteObjectTagging GetObjectVersionTagging PutObjectVersionTagging GetObjectAttributes
    GetObjectVersionAttributes GetBucketLocation GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetBucketPolicyStatus
    ListAllMyBuckets ListBucketMultipartUploads ListMultipartUploadParts AbortMultipartUpload CreateBucket DeleteBucket
    GetBucketVersioning PutBucketVersioning GetBucketTagging PutBucketTagging GetLifecycleConfiguration
    PutLifecycleConfiguration GetBucketCors DeleteBucketCors PutBucketCors GetObjectRetention PutObjectRetention
    GetObjectLegalHold PutObjectLegalHold BypassGovernanceRetention GetEncryptionConfiguration GetBucketNotification
    GetReplicationConfiguration GetBucketObjectLockConfiguration HeadBucket
""")
# MinIO refuses these.
AWS_ACTIONS = words("""
    PutObjectAcl PutBucketAcl GetObjectAcl GetBucketAcl *Acl PutBucketPublicAccessBlock GetBucketPublicAccessBlock
    PutBucketOwnershipControls PutBucketWebsite DeleteBucketWebsite *Website GetBucketLogging GetObjectTorrent
""")
OTHER_ACTIONS = words("""
    * admin:* admin:GetUser admin:ListGroups admin:ServerInfo admin:CreateServiceAccount kms:* kms:Status kms:Decrypt
    sts:AssumeRoleWithWebIdentity
""")
RESOURCES = words("""
    * * * data data data/* data/* data/* data* d?ta d?ta/* *-logs *-logs/* app-logs app-logs/* data/open/* data/secret/*
    data/open/a data/open data/*/a */open/* data/open/? data/open/?? data/${aws:username}/* data/${aws:userid}*
""")
TEXTS = {
    "s3:prefix": ["", "open/", "open/*", "secret/", "${aws:username}/*", "?????", "*"],
    "s3:delimiter": ["/", ""],
    "s3:versionid": ["", "null", "*", "?*"],
    "aws:Referer": ["", "page", "PAGE", "*", "p*"],
    "aws:UserAgent": ["", "tool", "*"],
    "aws:username": ["${aws:userid}", "user*", "other"],
    "s3:authType": ["REST-HEADER", "REST-QUERY-STRING"],
    "s3:x-amz-copy-source": ["data/open/a", "/data/open/a", "data/open/*", "/data/secret/*"],
    "s3:x-amz-metadata-directive": ["COPY", "REPLACE"],
    "s3:x-amz-storage-class": ["STANDARD", "REDUCED_REDUNDANCY"],
    "s3:x-amz-server-side-encryption": ["AES256"],
    "s3:object-lock-mode": ["GOVERNANCE", "COMPLIANCE"],
    "s3:object-lock-legal-hold": ["ON", "OFF"],
    "s3:ExistingObjectTag/team": ["red", "blue", "r*"],
    "s3:ExistingObjectTag/Team": ["red"],
    "s3:RequestObjectTag/team": ["red", "blue"],
    "s3:RequestObjectTag/TEAM": ["red"],
    "s3:RequestObjectTagKeys": ["team", "size", "t*"],
}
TEXT_TESTS = words("""
    StringEquals StringEquals StringNotEquals StringLike StringLike StringNotLike StringEqualsIgnoreCase
    StringNotEqualsIgnoreCase ForAllValues:StringEquals ForAnyValue:StringEquals ForAllValues:StringNotEquals
    ForAnyValue:StringNotLike ForAllValues:StringLike StringEqualsIfExists
""")
ORDERS = words("Equals NotEquals LessThan LessThanEquals GreaterThan GreaterThanEquals")
EMPTY_POLICIES = [
    {},
    [],
    "",
    {"Statement": []},
    {"Statement": None},
    {"Statement": ""},
    {"Version": "2012-10-17"},
    document([]),
    {"Version": "", "Statement": None},
    {"Version": "", "Statement": []},
    {"Id": "none", "Statement": None},
]


def condition(random):
    """An operator, a key and its values."""
    kind = random.random()
    if kind < 0.68:
        key = random.choice(list(TEXTS))
        return random.choice(TEXT_TESTS), key, random.sample(TEXTS[key], random.randint(1, min(2, len(TEXTS[key]))))
    if kind < 0.8:
        return "Null", random.choice(list(TEXTS)), [random.random() < 0.5]
    if kind < 0.9:
        key = random.choice(["s3:max-keys", "s3:object-lock-remaining-retention-days", "s3:signatureAge"])
        return "Numeric" + random.choice(ORDERS), key, [random.choice([3, 100_000]) if "Age" not in key else 100_000]
    return random.choice(
        [
            ("Bool", "aws:SecureTransport", [random.choice(["true", "false"])]),
            (
                random.choice(["IpAddress", "NotIpAddress"]),
                "aws:SourceIp",
                [random.choice(["127.0.0.0/8", "10.0.0.0/8"])],
            ),
            ("Date" + random.choice(ORDERS), "aws:CurrentTime", ["2020-01-01T00:00:00Z"]),
        ]
    )


def statement(random, effect):
    result = {"Effect": effect}
    if random.random() < 0.08:
        result["Action"] = [random.choice(OTHER_ACTIONS)]
        if result["Action"] != ["*"]:
            return result
    else:
        has_conditions = random.random() < 0.45
        # MinIO takes every key with s3:*, and only some with other actions.
        names = ["*"] if has_conditions and random.random() < 0.5 else random.sample(ACTIONS, random.randint(1, 4))
        if random.random() < 0.12:
            names.append(random.choice(AWS_ACTIONS))
        result["NotAction" if random.random() < 0.1 else "Action"] = ["s3:" + name for name in sorted(set(names))]
        for _ in range(random.choice([1, 1, 2]) if has_conditions else 0):
            test, key, values = condition(random)
            result.setdefault("Condition", {}).setdefault(test, {})[key] = values
    paths = sorted(set(random.sample(RESOURCES, random.randint(1, 3))))
    return result | {"NotResource" if random.random() < 0.1 else "Resource": [ARN + path for path in paths]}


def policy(random):
    everything = {"Effect": "Allow", "Action": ["s3:*"], "Resource": [ARN + "*"]}
    allows = (
        [everything] if random.random() < 0.35 else [statement(random, "Allow") for _ in range(random.randint(1, 3))]
    )
    return document(allows + [statement(random, "Deny") for _ in range(random.choice([0, 1, 1, 2]))])


def fill(s3, bucket):
    """Returns the version id of open/a."""
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    for key, tags in ("secret/a", ""), ("open/é", ""), ("open/blue", "team=blue"), ("retagged", "team=red"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"x", **({"Tagging": tags} if tags else {}))
    return s3.put_object(Bucket=bucket, Key="open/a", Body=b"x", Tagging="team=red")["VersionId"]


def requests(home, until):
    """Method, target within a bucket, headers and body. None changes the outcome of another."""
    home = urllib.parse.quote(home)
    settings = "location versions uploads versioning policy policyStatus acl tagging lifecycle cors website encryption"
    for query in (
        *settings.split(),
        "notification",
        "replication",
        "object-lock",
        "logging",
        "max-keys=3",
        "list-type=2",
    ):
        yield "GET", "?" + query, {}, b""
    for prefix in "open%2F", "secret%2F&delimiter=%2F", f"{home}%2F", "open%2F&versions", "open%2F&uploads":
        yield "GET", "?prefix=" + prefix, {}, b""
    for version in "", "&versionId={version}":
        for query in "x-id=GetObject", "tagging", "acl", "retention", "legal-hold":
            yield "GET", f"/open/a?{query}{version}", {}, b""
        yield "GET", "/open/a?attributes" + version, {"x-amz-object-attributes": "ETag"}, b""
        yield "PUT", "/open/a?tagging" + version, {}, TAGS
        yield "PUT", "/open/a?legal-hold" + version, {}, b"<LegalHold><Status>OFF</Status></LegalHold>"
        yield "DELETE", "/open/gone?x-id=DeleteObject" + version, {}, b""
    retention = f"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>{until}</RetainUntilDate></Retention>"
    yield "PUT", "/open/blue?retention", {}, retention.encode()
    yield "POST", "?delete", {}, b"<Delete><Object><Key>open/gone</Key></Object></Delete>"
    yield (
        "POST",
        "?delete&x-id=Version",
        {},
        b"<Delete><Object><Key>open/gone</Key><VersionId>null</VersionId></Object></Delete>",
    )
    yield "DELETE", "/secret/a?tagging", {}, b""
    for target in "", "?policy", "?lifecycle", "?tagging", "?cors", "?encryption":
        yield "DELETE", target, {}, b""
    yield "PUT", "?versioning", {}, b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    yield "HEAD", "", {}, b""
    for key in "secret/a", "open/%C3%A9", "open/blue":
        yield "GET", "/" + key, {}, b""
    yield "HEAD", "/secret/a", {"referer": "page", "user-agent": "tool"}, b""
    yield "PUT", "?acl", {"x-amz-acl": "private"}, b""
    yield "PUT", "/open/a?acl", {"x-amz-acl": "private"}, b""
    yield "PUT", f"/{home}/new", {}, b"new"
    for name, headers in {
        "red": {"x-amz-tagging": "team=red"},
        "tags": {"x-amz-tagging": "team=blue&size=1"},
        "class": {"x-amz-storage-class": "STANDARD"},
        "held": {"x-amz-object-lock-legal-hold": "ON"},
        "retained": {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": until},
    }.items():
        yield "PUT", f"/open/new-{name}", headers, b"new"
    for name, source in enumerate(["data/open/a", "/data/open/a", "/data/secret/a", "data/open/a?versionId={source}"]):
        yield "PUT", f"/open/copy-{name}", {"x-amz-copy-source": source}, b""
    yield "POST", "/open/parts?uploads", {}, b""
    yield "GET", "/open/parts?uploadId={upload}", {}, b""


def own_requests():
    """Those that MinIO does not have."""
    block = b"<PublicAccessBlockConfiguration><BlockPublicAcls>false</BlockPublicAcls></PublicAccessBlockConfiguration>"
    yield "PUT", "?publicAccessBlock", {}, block
    for query in "publicAccessBlock", "ownershipControls":
        yield "GET", "?" + query, {}, b""
    for query in "publicAccessBlock", "ownershipControls", "website":
        yield "DELETE", "?" + query, {}, b""
