"""Random policies, users, groups and service accounts, applied to a cluster and to a real MinIO by the admin API.

POLICY_SEEDS=FIRST-LAST chooses the seeds.
"""

import datetime
import json
import os
import random
from xml.etree import ElementTree

from botocore.exceptions import ClientError

import random_policies
from iam_case import aws_client
from minio_admin_case import API, SECRET, AdminCase, encrypted
from minio_differences import is_documented
from minio_rights import send
from random_policies import BUCKETS, EMPTY_POLICIES, policy

FIRST, LAST = map(int, os.environ.get("POLICY_SEEDS", "1-4").split("-"))
UNTIL = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=30)).strftime("%Y-%m-%dT%H:%M:%SZ")


class Server:
    def __init__(self, url, key, s3, is_ours=False):
        self.url, self.key, self.is_ours, self.ids = url, key, is_ours, {}
        for bucket in BUCKETS:
            version = random_policies.fill(s3, bucket)
            upload = s3.create_multipart_upload(Bucket=bucket, Key="open/parts")["UploadId"]
            self.ids[bucket] = {"version": version, "upload": upload}

    def admin(self, method, target, body=None, encrypts=False):
        """Returns whether the server accepts the request."""
        data = b"" if body is None else json.dumps(body).encode()
        status, text = send(
            self.url, self.key, method, API + target, body=encrypted(data, self.key[1], 2) if encrypts else data
        )
        # MinIO reports a service account's invalid policy as its own fault.
        assert status in (200, 204, 400) or status == 500 and not self.is_ours, (self.url, target, text)
        return status < 300

    def add_user(self, name, policies=()):
        assert self.admin(
            "PUT", f"/add-user?accessKey={name}", {"secretKey": SECRET, "status": "enabled"}, encrypts=True
        )
        self.attach(name, policies)

    def attach(self, name, policies, is_group=False):
        query = f"userOrGroup={name}&isGroup={str(is_group).lower()}&policyName={'%2C'.join(policies)}"
        assert not policies or self.admin("PUT", "/set-user-or-group-policy?" + query)

    def add_key(self, parent, name, **fields):
        body = {"targetUser": parent, "accessKey": name, "secretKey": SECRET, **fields}
        return self.admin("PUT", "/add-service-account", body, encrypts=True)

    def allowed(self, key, user, more=()):
        """The requests that it does not deny, with HOME for the user's name."""
        result, credentials = set(), (key, SECRET)
        for bucket, ids in self.ids.items():
            for method, target, headers, body in [*random_policies.requests(user, UNTIL), *more]:
                filled = {name: value.format(source=self.ids["data"]["version"]) for name, value in headers.items()}
                status, text = send(self.url, credentials, method, f"/{bucket}{target.format(**ids)}", filled, body)
                assert status != 400 or b"AccessDenied" in text or b"NoSuch" in text or b"NotFound" in text, (
                    self.url,
                    method,
                    target,
                    text,
                )
                assert status not in (500, 503) and b"SignatureDoesNotMatch" not in text, (self.url, method, target)
                # A bulk delete reports each key, and MinIO denies a retention with status 400.
                if status != 403 and b"AccessDenied" not in text and not (status == 200 and b"<Error>" in text):
                    result.add(f"{method} {bucket}{target.replace(user, 'HOME')}")
        for target in f"/user-info?accessKey={user}", f"/list-service-accounts?user={user}", "/groups":
            if send(self.url, credentials, "GET", API + target)[0] == 200:
                result.add("ADMIN " + target.replace(user, "HOME"))
        status, text = send(self.url, credentials, "GET", "/")
        names = ElementTree.fromstring(text).findall(".//{*}Bucket/{*}Name") if status == 200 else []
        return result | {f"SEE {name.text}" for name in names if name.text in BUCKETS}


class Comparison(AdminCase):
    @classmethod
    def setUpClass(cls):
        super(AdminCase, cls).setUpClass()
        cls.key = (cls.cluster.access_key, cls.cluster.secret_key)
        cls.iam = aws_client("iam", cls.cluster.endpoint, cls.key)
        cls.ours = Server(cls.cluster.endpoint, cls.key, cls.new, is_ours=True)
        cls.minio = Server(cls.source.url, (cls.source.access_key, cls.source.secret_key), cls.old)

    def run_seed(self, chance, prefix):
        both, shared = (self.ours, self.minio), {}
        for name in (f"{prefix}-{number}" for number in range(4)):
            text = policy(chance)
            is_ours, is_minios = (server.admin("PUT", f"/add-canned-policy?name={name}", text) for server in both)
            if is_ours and is_minios:
                shared[name] = text["Statement"]
            elif is_ours:
                self.compare_with_iam(name, text, lambda user, name=name: self.ours.add_user(user, [name]) or user)
        names = [*shared, "readonly", "readwrite"]
        user, group = f"user-{prefix}", f"group-{prefix}"
        own = chance.sample(list(shared), min(len(shared), chance.randint(1, 2)))
        inherited = chance.sample(names, chance.choice([0, 0, 1, 2]))
        disabled = chance.choice(
            [f"/set-user-status?accessKey={user}", f"/set-group-status?group={group}", *[None] * 18]
        )
        for server in both:
            server.add_user(user, own)
            assert server.admin("PUT", "/update-group-members", {"group": group, "members": [user]})
            server.attach(group, inherited, is_group=True)
        statements = [one for name in own + inherited for one in shared.get(name, [])]
        keys = {user: statements}
        key, text = f"key-{prefix}", chance.choice(EMPTY_POLICIES) if chance.random() < 0.2 else policy(chance)
        is_ours, is_minios = (server.add_key(user, key, policy=text) for server in both)
        if is_ours and is_minios:
            keys[key] = statements + ((text or {}).get("Statement") or [])
        elif is_ours:
            self.assertNotIn(text, EMPTY_POLICIES)

            def add_key(parent):
                self.ours.add_user(parent, ["readwrite"])
                self.assertTrue(self.ours.add_key(parent, key + "-own", policy=text))
                return key + "-own"

            self.compare_with_iam(key, text, add_key)
        for server in both:
            assert not disabled or server.admin("PUT", disabled + "&status=disabled")
        for key, applied in keys.items():
            here, there = (server.allowed(key, user) for server in both)
            context = json.dumps([key, own, inherited, disabled, applied])
            self.assertEqual(sorted(here - there), [], f"only MinIO denies these: {context}")
            self.assertEqual(sorted(one for one in there - here if not is_documented(one, applied)), [], context)

    def compare_with_iam(self, name, text, add_holder):
        """For a policy that MinIO refuses. `add_holder` creates a user of that name, and returns a key with the policy."""
        try:
            arn = self.iam.create_policy(PolicyName="iam-" + name, PolicyDocument=json.dumps(text))["Policy"]["Arn"]
        except ClientError as error:
            self.fail(f"only `mc admin` accepts {json.dumps(text)}: {error}")
        user, twin = f"user-{name}-mc", f"user-{name}-iam"
        self.ours.add_user(twin)
        self.iam.attach_user_policy(UserName=twin, PolicyArn=arn)
        more = list(random_policies.own_requests())
        gained = self.ours.allowed(add_holder(user), user, more) - self.ours.allowed(twin, twin, more)
        self.assertEqual(sorted(gained), [], f"only `dstnode iam` denies these: {json.dumps(text)}")


for seed in range(FIRST, LAST + 1):
    setattr(Comparison, f"test_seed_{seed}", lambda self, seed=seed: self.run_seed(random.Random(seed), f"s{seed}"))
