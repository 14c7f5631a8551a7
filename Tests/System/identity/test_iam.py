"""The IAM API through boto3 and the AWS CLI. IAMAPITests has the rules for rights and bad input."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError

from access_case import policy
from cluster import Cluster, wait_until
from iam_case import BUILT_IN, IAMCase, allow, create_role, create_user, key_of, trust, unique
from token_issuer import TokenIssuer

LISTING = policy(allow("s3:ListAllMyBuckets"))
# Has what both percent-encoding and XML must escape.
READING = policy(allow("s3:GetObject", "arn:aws:s3:::bucket/a+b %41&<c>"))


class IAM(IAMCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("iam", coordinators=1, storage=1, REPLICATION_FACTOR=1)

    def setUp(self):
        self.account = unique("account")
        self.admin("POST", "/users", {"name": self.account})
        self.key = self.new_key(self.account)
        self.iam = self.aws("iam", self.key)

    def cli(self, key, *arguments):
        names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
        done = subprocess.run(
            [os.environ.get("AWS_CLI_2", "aws"), *arguments, "--output", "json"],
            env={**self.cluster.client_environment(), **dict(zip(names, key, strict=False))},
            capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout or "{}")

    def test_aws_cli(self):
        """aws iam creates a user, group, policy, role and key that work"""
        def iam(command, *values):
            return self.cli(self.key, "iam", *command.split(), *values)

        user = iam("create-user --user-name ann")["User"]
        iam("create-group --group-name dev")
        iam("add-user-to-group --group-name dev --user-name ann")
        arn = iam("create-policy --policy-name listing --policy-document", LISTING)["Policy"]["Arn"]
        iam("attach-group-policy --group-name dev --policy-arn", arn)
        role = iam("create-role --role-name writer --assume-role-policy-document", trust(user["Arn"]))["Role"]
        iam("attach-role-policy --role-name writer --policy-arn", BUILT_IN + "readwrite")
        key = key_of(iam("create-access-key --user-name ann"))
        s3 = self.aws("s3", key, gateway=1)
        with self.refused():
            self.new_bucket(s3)
        bucket = self.new_bucket(self.aws("s3", self.assume(key, role)))
        self.assertEqual([each["Name"] for each in s3.list_buckets()["Buckets"]], [bucket])

    def test_changes_apply_on_every_gateway(self):
        iam, member = self.iam, {"GroupName": "dev", "UserName": "ann"}
        s3 = self.aws("s3", create_user(iam, name="ann")["Key"], gateway=1)
        managed = {"PolicyArn": iam.create_policy(PolicyName="p", PolicyDocument=LISTING)["Policy"]["Arn"]}
        iam.create_group(GroupName="dev")
        iam.add_user_to_group(**member)
        iam.attach_group_policy(GroupName="dev", **managed)
        s3.list_buckets()
        iam.create_policy_version(**managed, PolicyDocument=READING, SetAsDefault=True)
        with self.refused():
            s3.list_buckets()
        version = iam.get_policy_version(**managed, VersionId="v2")["PolicyVersion"]
        self.assertEqual((version["Document"], version["IsDefaultVersion"]), (json.loads(READING), True))
        iam.set_default_policy_version(**managed, VersionId="v1")
        iam.update_user(UserName="ann", NewUserName="anne", NewPath="/staff/")
        iam.update_group(GroupName="dev", NewGroupName="ops")
        s3.list_buckets()
        iam.remove_user_from_group(GroupName="ops", UserName="anne")
        with self.refused():
            s3.list_buckets()

    def test_access_keys(self):
        iam = self.iam
        create_user(iam, name="ann", attach=["readonly"])
        for owner in ({"UserName": "ann"}, {}):
            created = iam.create_access_key(**owner)
            key = key_of(created)
            del created["AccessKey"]["SecretAccessKey"]
            self.assertEqual(iam.list_access_keys(**owner)["AccessKeyMetadata"][1:], [created["AccessKey"]])
            s3 = self.aws("s3", key)
            self.assertNotIn("LastUsedDate", iam.get_access_key_last_used(AccessKeyId=key[0])["AccessKeyLastUsed"])
            s3.list_buckets()
            self.assertIn("LastUsedDate", iam.get_access_key_last_used(AccessKeyId=key[0])["AccessKeyLastUsed"])
            iam.update_access_key(**owner, AccessKeyId=key[0], Status="Inactive")
            with self.refused():
                s3.list_buckets()
            iam.delete_access_key(**owner, AccessKeyId=key[0])
            with self.refused("InvalidClientTokenId"):
                self.aws("iam", key, gateway=1).list_users()

    def test_listings(self):
        iam = self.iam
        user = create_user(iam, allow("s3:*"), name="ann", attach=["readonly"])
        create_role(iam, trust(user["Arn"]), name="reader", attach=["readonly"])
        iam.create_group(GroupName="dev")
        iam.add_user_to_group(GroupName="dev", UserName="ann")
        iam.create_policy(PolicyName="readonly", PolicyDocument=READING)
        tags = [{"Key": f"k{n:02}", "Value": "é"} for n in range(50)]
        iam.tag_user(UserName="ann", Tags=tags)

        def pages(action, **options):
            return iam.get_paginator(action).paginate(**options, PaginationConfig={"PageSize": 1}).build_full_result()

        details = pages("get_account_authorization_details")
        (ann,), (role,), (group,) = (details[f"{kind}DetailList"] for kind in ("User", "Role", "Group"))
        self.assertEqual((ann["GroupList"], ann["Tags"]), ([group["GroupName"]], tags))
        self.assertEqual(ann["UserPolicyList"][0]["PolicyDocument"]["Statement"], [allow("s3:*")])
        self.assertEqual(role["AssumeRolePolicyDocument"], json.loads(trust(user["Arn"])))
        self.assertEqual([p["AttachmentCount"] for p in details["Policies"] if p["PolicyName"] == "readonly"], [0, 2])
        holders = pages("list_entities_for_policy", PolicyArn=BUILT_IN + "readonly")
        self.assertEqual([len(holders[f"Policy{kind}s"]) for kind in ("User", "Group", "Role")], [1, 0, 1])
        attached = pages("list_policies", OnlyAttached=True)["Policies"]
        self.assertEqual([each["Arn"] for each in attached], [BUILT_IN + "readonly"])
        self.assertEqual(iam.get_account_summary()["SummaryMap"]["Users"], 1)

    def test_concurrent_changes(self):
        """none is lost between gateways, and a burst does not pass the limit on keys"""
        self.iam.create_user(UserName="ann")
        clients = [self.iam, self.aws("iam", self.key, gateway=1)]

        def change(number):
            clients[number % 2].put_user_policy(UserName="ann", PolicyName=f"p{number}", PolicyDocument=LISTING)

        def create_key(_):
            try:
                return self.iam.create_access_key(UserName="ann")["AccessKey"]["Status"]
            except ClientError as error:
                return error.response["Error"]["Code"]

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(change, range(8)))
            self.assertEqual(sorted(pool.map(create_key, range(8))), ["Active"] * 2 + ["LimitExceeded"] * 6)
        self.assertEqual(len(self.iam.list_user_policies(UserName="ann")["PolicyNames"]), 8)

    def test_callers(self):
        session = key_of(self.aws("sts", self.key).get_session_token())
        built_in = key_of(self.root_iam.create_access_key())
        for key in (session, built_in, self.new_key(self.account, policy(allow("*")))):
            with self.refused():
                self.iam_call(key, "CreateAccessKey")
        with self.refused("SignatureDoesNotMatch"):
            self.iam_call((self.key[0], "wrong"), "ListUsers")
        with self.refused("EntityAlreadyExists"):
            self.root_iam.create_user(UserName=self.cluster.access_key)
        for account in ("alice", "absent"):
            with self.refused():
                self.iam_call(self.key, "ListUsers", Account=account)
        with self.refused("NoSuchEntity"):
            self.iam_call(self.root_key, "ListUsers", Account="absent")
        self.iam_call(self.root_key, "CreateUser", UserName="ann", Account=self.iam.get_user()["User"]["UserId"])
        self.assertEqual([user["UserName"] for user in self.iam.list_users()["Users"]], ["ann"])
        with self.assertRaisesRegex(ClientError, "larger than 204800 bytes"):
            self.iam_call(self.key, "CreateUser", UserName="a" * 204800)

    def test_audit(self):
        user = create_user(self.iam, attach=["readonly"])
        self.iam.get_user(UserName=user["UserName"])
        issuer = TokenIssuer()
        self.addCleanup(issuer.close)
        provider = self.root_iam.create_open_id_connect_provider(Url=issuer.url)["OpenIDConnectProviderArn"]
        self.put_settings(self.root_key, provider, console={"clientId": "console", "clientSecret": "client-secret"})
        self.root_iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=provider)
        with self.refused():
            self.iam_call(user["Key"], "ListUserTags", UserName=user["UserName"].upper())
        log = self.cluster.directory / "g1.log"
        wait_until("the denial is recorded", lambda: "iam:ListUserTags" in log.read_text())
        text = log.read_text()
        records = [json.loads(line) for line in text.splitlines() if f'"entity":"{user["Arn"]}"' in line]
        self.assertCountEqual(
            [(r["action"], r["outcome"], r.get("related") or r.get("createdAccessKey")) for r in records],
            [
                ("iam:CreateUser", "success", None),
                ("iam:AttachUserPolicy", "success", BUILT_IN + "readonly"),
                ("iam:CreateAccessKey", "success", user["Key"][0]),
                ("iam:ListUserTags", "denied", None),
            ])
        for secret in (user["Key"][1], "client-secret"):
            self.assertNotIn(secret, text)
