"""The requests that docs/minio/users.md lets a cluster deny although MinIO allows them."""

import re
from fnmatch import fnmatchcase


def names(statement, *actions):
    def lists(element):
        return any(fnmatchcase("s3:" + action, entry) for action in actions for entry in statement.get(element, []))

    return (
        lists("Action")
        or "NotAction" in statement
        and any(not any(fnmatchcase("s3:" + action, entry) for entry in statement["NotAction"]) for action in actions)
    )


def withholds(statement, *actions):
    """By a Deny, or by the exception of an Allow."""
    if statement["Effect"] == "Deny":
        return names(statement, *actions)
    return names({"Action": statement.get("NotAction", [])}, *actions)


def has_key(statement, pattern):
    return any(re.search(pattern, key) for keys in statement.get("Condition", {}).values() for key in keys)


def has_resource(statement, pattern):
    resources = statement.get("Resource", []) + statement.get("NotResource", [])
    return any(re.search(pattern, resource.removeprefix("arn:aws:s3:::")) for resource in resources)


def is_deny(statement):
    return statement["Effect"] == "Deny"


ACLS = ["GetObjectAcl", "PutObjectAcl", "GetBucketAcl", "PutBucketAcl", "GetBucketPolicy", "PutBucketPolicy"]
TAGGING = ["PutObjectTagging", "GetObjectTagging", "GetObjectVersionTagging"]
WITH_TAGS = "new-red|new-tags|copy-"
# A pattern of requests, and a test of a statement that explains their denial.
DIFFERENCES = [
    (r"\?acl", lambda one: withholds(one, *ACLS) or has_resource(one, r"^[^/]*[*?][^*]")),
    (r"\?website", lambda one: withholds(one, "GetBucketWebsite")),
    (r"\?logging", lambda one: withholds(one, "GetBucketLogging")),
    (
        r"versionId|x-id=Version|copy-3",
        lambda one: withholds(
            one, "GetObjectVersion", "DeleteObjectVersion", "GetObjectVersionTagging", "PutObjectVersionTagging"
        ),
    ),
    (
        r"^SEE |^\w+ [\w-]+($|\?)",
        lambda one: (
            is_deny(one)
            and has_resource(one, r"^[^/]*[*?][^/]*$")
            and not has_resource(one, r"^\*$")
            or is_deny(one)
            and has_resource(one, r"^(\*-logs|d\?ta)$")
        ),
    ),
    (r"tagging|retention|legal-hold|attributes|\?acl|" + WITH_TAGS, lambda one: has_key(one, "ObjectTag")),
    (
        "",
        lambda one: (
            is_deny(one)
            and any(
                one.get("Condition", {}).get("Null", {}).get(key) == [True]
                for key in ("aws:Referer", "aws:UserAgent", "s3:versionid")
            )
        ),
    ),
    ("", lambda one: has_key(one, "Tag/(Team|TEAM)")),
    (r"copy-|\?delete", lambda one: has_key(one, "versionid|copy-source")),
    (r"legal-hold|retention|new-held|new-retained", lambda one: has_key(one, "object-lock")),
    ("", lambda one: has_key(one, "signatureAge")),
    ("%C3%A9", lambda one: has_resource(one, r"\?$")),
    (r"versions", lambda one: withholds(one, "ListBucket", "ListBucketVersions")),
    (WITH_TAGS, lambda one: withholds(one, *TAGGING)),
    (r"DELETE .*\?cors|new-held|attributes&", lambda one: not is_deny(one)),
    # MinIO ignores the resources of the action *.
    ("", lambda one: not is_deny(one) and one.get("Action") == ["*"]),
]


def is_documented(request, statements):
    # docs/minio/admin-api.md: a policy grants no admin rights, and self-service needs a policy that does not deny it.
    return request.startswith("ADMIN") or any(
        re.search(pattern, request) and any(map(explains, statements)) for pattern, explains in DIFFERENCES
    )
