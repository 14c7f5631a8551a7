"""Clients and a cluster for tests of IAM. A key is (id, secret) or (id, secret, session token)."""

import json
import secrets
import urllib.parse
from xml.etree import ElementTree

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError
from botocore.httpsession import URLLib3Session

from access_case import AccessCase, policy

BUILT_IN = "arn:aws:iam::aws:policy/"


def aws_client(service, endpoint, key):
    credentials = dict(zip(("aws_access_key_id", "aws_secret_access_key", "aws_session_token"), key, strict=False))
    config = Config(retries={"total_max_attempts": 1}, proxies={})
    return boto3.client(service, endpoint_url=endpoint, region_name="us-east-1", config=config, **credentials)


def iam_call(endpoint, key, action, **parameters):
    """For what boto3 does not know. Returns the response's XML: `.findtext(".//{*}Settings")`."""
    body = urllib.parse.urlencode({"Action": action, "Version": "2010-05-08", **parameters})
    request = AWSRequest("POST", endpoint + "/", {"Content-Type": "application/x-www-form-urlencoded"}, body)
    SigV4Auth(Credentials(*key), "iam", "us-east-1").add_auth(request)
    session = URLLib3Session()
    try:
        response = session.send(request.prepare())
    finally:
        session.close()
    document = ElementTree.fromstring(response.content)
    if response.status_code != 200:
        raise ClientError({"Error": {name: document.findtext(".//{*}" + name) for name in ("Code", "Message")}}, action)
    return document


def allow(actions, resources="*", **more):
    """A statement of an identity policy, with whole ARNs."""
    return {"Effect": "Allow", "Action": actions, "Resource": resources, **more}


def trust(principal, **more):
    """A trust policy for an account, a user, a role or an OIDC provider."""
    is_provider = ":oidc-provider/" in principal
    kind, action = ("Federated", "sts:AssumeRoleWithWebIdentity") if is_provider else ("AWS", "sts:AssumeRole")
    return policy({"Effect": "Allow", "Principal": {kind: principal}, "Action": action, **more})


def unique(prefix):
    return f"{prefix}-{secrets.token_hex(4)}"


def key_of(response):
    """Of CreateAccessKey or of STS."""
    fields = response.get("AccessKey") or response["Credentials"]
    return tuple(fields[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken") if name in fields)


def create_user(iam, *statements, name=None, attach=()):
    """With an inline policy and built-in ones. Returns CreateUser's `User`, and its key as `Key`."""
    name = name or unique("user")
    user = iam.create_user(UserName=name)["User"]
    if statements:
        iam.put_user_policy(UserName=name, PolicyName="inline", PolicyDocument=policy(*statements))
    for built_in in attach:
        iam.attach_user_policy(UserName=name, PolicyArn=BUILT_IN + built_in)
    return {**user, "Key": key_of(iam.create_access_key(UserName=name))}


def create_role(iam, trust_policy, *statements, name=None, attach=()):
    """Returns CreateRole's `Role`."""
    name = name or unique("role")
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust_policy)["Role"]
    if statements:
        iam.put_role_policy(RoleName=name, PolicyName="inline", PolicyDocument=policy(*statements))
    for built_in in attach:
        iam.attach_role_policy(RoleName=name, PolicyArn=BUILT_IN + built_in)
    return role


class IAMCase(AccessCase):
    """`root_iam` manages the built-in account, and `alice_iam` the account alice."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.root_key = (cls.cluster.access_key, cls.cluster.secret_key)
        cls.root_iam = cls.aws("iam", cls.root_key)
        cls.alice_iam = cls.aws("iam", cls.keys["alice"])

    @classmethod
    def aws(cls, service, key, gateway=0):
        return aws_client(service, cls.cluster.endpoints[gateway], key)

    @classmethod
    def iam_call(cls, key, action, **parameters):
        return iam_call(cls.cluster.endpoint, key, action, **parameters)

    @classmethod
    def put_settings(cls, key, provider_arn, **settings):
        parameters = {"OpenIDConnectProviderArn": provider_arn, "Settings": json.dumps(settings)}
        cls.iam_call(key, "PutOpenIDConnectProviderSettings", **parameters)

    @classmethod
    def assume(cls, key, role, **options):
        return key_of(cls.aws("sts", key).assume_role(RoleArn=role["Arn"], RoleSessionName="test", **options))
