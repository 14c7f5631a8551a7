"""Policies whose meaning in MinIO differs from AWS's, and requests that tell the difference."""

import hashlib
import http.client
import urllib.parse
from base64 import b64encode
from xml.etree import ElementTree

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials


def statement(effect, actions, resources, **conditions):
    """Words without their prefixes. A leading ! gives NotAction or NotResource."""
    result = {"Effect": effect, **({"Condition": conditions} if conditions else {})}
    for name, words, prefix in (("Action", actions, "s3:"), ("Resource", resources, "arn:aws:s3:::")):
        result["Not" * words.startswith("!") + name] = [prefix + word for word in words.lstrip("!").split()]
    return result


def allow(actions, resources="*", **conditions):
    return statement("Allow", actions, resources, **conditions)


def deny(actions, resources="*", **conditions):
    return statement("Deny", actions, resources, **conditions)


def document(statements):
    return {"Version": "2012-10-17", "Statement": statements}


ALL = allow("*")
HOME = [
    allow("GetObject PutObject", "data/${aws:username}/*"),
    allow("ListBucket", "data", StringLike={"s3:prefix": ["${aws:userid}/*"]}),
]
EXACT = {
    "objects-only": [allow("*", "data/*")],
    "bucket-only": [allow("*", "data")],
    "prefix-only": [allow("*", "data/open/*")],
    "suffix": [allow("*", "*-logs")],
    "suffix-objects": [allow("ListBucket GetObject", "*-logs/*")],
    "plain": [allow("GetObject PutObject DeleteObject ListBucket GetObjectTagging", "data data/*")],
    "versions": [allow("GetObjectVersion DeleteObjectVersion ListBucketVersions *VersionTagging")],
    "version-wildcard": [allow("GetObjectV*")],
    "attributes": [allow("GetObject GetObjectAttributes GetObjectVersionAttributes")],
    "wildcards": [allow("GetObject* PutObject*")],
    "settings": [allow("GetBucket* PutBucketPolicy", "data")],
    "not-resource": [allow("GetObject ListBucket", "!data/*")],
    "deny-plain": [ALL, deny("GetObject DeleteObject GetBucketPolicy PutBucketPolicy", "data/*")],
    "deny-versions": [ALL, deny("GetObjectVersion DeleteObjectVersion", "data/*")],
    "deny-objects": [ALL, deny("*", "data/*")],
    "deny-not-resource": [ALL, deny("*", "!data/*")],
    "version-id": [ALL, deny("DeleteObject", StringNotEquals={"s3:versionid": [""]})],
    "referer-like": [ALL, deny("GetObject", StringLike={"aws:Referer": ["*"]})],
    "referer-null": [allow("GetObject", Null={"aws:Referer": [True]})],
    "referer-empty": [allow("GetObject", StringNotEquals={"aws:Referer": [""]})],
    "max-keys": [allow("ListBucket", NumericNotEquals={"s3:max-keys": [7]})],
    "all-values": [allow("ListBucket", **{"ForAllValues:StringNotEquals": {"s3:prefix": ["secret/"]}})],
    "address": [allow("GetObject", IpAddress={"aws:SourceIp": ["127.0.0.0/8"]})],
    "tagged": [allow("GetObject GetObjectTagging PutObjectTagging", StringEquals={"s3:ExistingObjectTag/team": ["red"]})],
    "deny-tagged": [allow("PutObject"), deny("PutObject", StringEquals={"s3:RequestObjectTag/team": ["red"]})],
    "by-id": [ALL, deny("GetObject", StringEquals={"aws:userid": ["by-id"]})],
    "long": [allow("GetObject ListBucket", f"data/{number}/*") for number in range(150)] + [allow("PutObject")],
}
NOT_ACTION = {
    "not-action": [allow("!GetObject DeleteObject PutBucketPolicy")],
    "deny-not-action": [ALL, deny("!GetObject DeleteObject")],
}
NARROWED = {
    "type-allow": [allow("GetObject", StringEquals={"aws:principaltype": ["User"]})],
    "groups-deny": [ALL, deny("GetObject", StringEquals={"aws:groups": ["interns"]})],
    "variable-deny": [ALL, deny("GetObject", "data/${ldap:user}/*")],
    "deny-version-list": [ALL, deny("ListBucketVersions")],
}
BUCKETS = ("data", "app-logs")
TAGS = b"<Tagging><TagSet><Tag><Key>team</Key><Value>red</Value></Tag></TagSet></Tagging>"


def fill(s3, bucket):
    """Returns the version id of open/a."""
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="secret/a", Body=b"secret")
    s3.put_object(Bucket=bucket, Key="retagged", Tagging="team=red")
    return s3.put_object(Bucket=bucket, Key="open/a", Body=b"open", Tagging="team=red")["VersionId"]


def requests(home):
    """Method, target within a bucket, headers and body. None changes the outcome of another."""
    settings = "location versions uploads versioning policy acl tagging lifecycle cors website encryption"
    for query in ("", "prefix=open%2F", f"prefix={home.replace('/', '%2F')}%2F", "max-keys=3", *settings.split()):
        yield "GET", "?" + query, {}, b""
    for version in ("", "&versionId={version}"):
        for query in ("x-id=GetObject", "tagging", "acl"):
            yield "GET", f"/open/a?{query}{version}", {}, b""
        yield "GET", "/open/a?attributes" + version, {"x-amz-object-attributes": "ETag"}, b""
        yield "PUT", "/open/a?tagging" + version, {}, TAGS
        yield "DELETE", "/open/gone?x-id=DeleteObject" + version, {}, b""
    yield "HEAD", "", {}, b""
    yield "GET", "/secret/a", {}, b""
    yield "HEAD", "/secret/a", {"referer": "page"}, b""
    yield "PUT", "?acl", {"x-amz-acl": "private"}, b""
    yield "PUT", "/open/a?acl", {"x-amz-acl": "private"}, b""
    yield "PUT", f"/{home}/new", {}, b"new"
    yield "PUT", "/open/tagged", {"x-amz-tagging": "team=red"}, b"new"
    yield "PUT", "/retagged?tagging", {}, TAGS.replace(b"red", b"blue")
    yield "PUT", "/retagged?tagging&x-id=PutObjectTagging", {}, TAGS
    yield "PUT", "/open/public", {"x-amz-acl": "public-read"}, b"new"
    yield "PUT", "/open/copy", {"x-amz-copy-source": "data/open/a"}, b""
    yield "POST", "/open/parts?uploads", {}, b""


def send(url, key, method, target, headers=(), body=b""):
    """Anonymous without a key. Returns the status and the body."""
    checksum = {"content-md5": b64encode(hashlib.md5(body).digest()).decode()} if body else {}
    request = AWSRequest(method, url + target, {**dict(headers), **checksum}, body)
    if key:
        S3SigV4Auth(Credentials(*key), "s3", "us-east-1").add_auth(request)
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=60)
    try:
        connection.request(method, target, body, {name: value.encode() for name, value in request.headers.items()})
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def allowed(url, key, user, versions):
    """The requests that the server does not deny. `versions` has the result of `fill` for each bucket."""
    result = set()
    for bucket, version in versions.items():
        for method, target, headers, body in requests(urllib.parse.quote(user)):
            status, text = send(url, key, method, f"/{bucket}{target.format(version=version)}", headers, body)
            assert status in (200, 204, 403, 404), (url, method, target, status, text)
            assert b"SignatureDoesNotMatch" not in text, (url, method, target)
            if status != 403:
                result.add(f"{method} {bucket}{target}")
    status, text = send(url, key, "GET", "/")
    names = {name.text for name in ElementTree.fromstring(text).findall(".//{*}Name")} if status == 200 else set()
    return result | {f"sees {name}" for name in names & set(versions)}
