"""`dstnode policy explain` gives the answer that the real request gets, and the reason."""

import json

from botocore.exceptions import ClientError

from cluster import s3_client
from iam_case import BUILT_IN, allow, aws_client, create_role, create_user, trust
from s3_case import S3Case


class PolicyExplain(S3Case):
    def command(self, *arguments):
        done = self.cluster.dstnode(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def explain(self, *arguments):
        return json.loads(self.command("policy", "explain", *arguments, "--json"))

    def new_key(self, *arguments):
        key = json.loads(self.command("key", "create", *arguments, "--json"))
        return key["id"], s3_client(self.cluster.endpoint, key["id"], key["secret"], attempts=1)

    def test_agrees(self):
        """policies, ACLs and a key's restriction are explained as they are enforced"""
        self.command("account", "create", "bob")
        arn = f"arn:aws:s3:::{self.name}"
        read = {"Principal": {"AWS": "bob"}, "Action": "s3:GetObject"}
        statements = [
            {**read, "Sid": "Logs", "Effect": "Allow", "Resource": f"{arn}/logs/*"},
            {**read, "Sid": "Secret", "Effect": "Deny", "Resource": f"{arn}/logs/secret"},
            {
                **read, "Effect": "Allow", "Resource": f"{arn}/office",
                "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}},
            },
        ]
        self.s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps({"Statement": statements}))
        for name in ("logs/1", "logs/secret", "office"):
            self.put(name)
        self.put("shared", GrantRead="id=bob")
        plain = self.new_key("--account", "bob")
        narrow = self.new_key("--account", "bob", "--bucket", self.name, "--prefix", "logs/")
        for (key, client), name, allowed, reason in [
            (plain, "logs/1", True, "(Logs)"),
            (plain, "logs/secret", False, "(Secret)"),
            (plain, "office", False, ""),
            (plain, "shared", True, "ACL"),
            (narrow, "logs/1", True, "(Logs)"),
            (narrow, "shared", False, "key"),
        ]:
            with self.subTest(name=name, narrow=key == narrow[0]):
                answer = self.explain("s3:GetObject", f"{self.name}/{name}", "--key", key)
                self.assertEqual(answer["isAllowed"], allowed, answer)
                self.assertIn(reason, answer["reason"])
                if allowed:
                    client.head_object(Bucket=self.name, Key=name)
                else:
                    self.assertRaises(ClientError, client.head_object, Bucket=self.name, Key=name)

        office = ["s3:GetObject", f"{self.name}/office", "--account", "bob"]
        self.assertIn("aws:SourceIp is absent", self.command("policy", "explain", *office))
        self.assertTrue(self.explain(*office, "--condition", "aws:SourceIp=10.1.2.3")["isAllowed"])
        self.assertFalse(self.explain("GetObject", f"{self.name}/shared", "--anonymous")["isAllowed"])
        self.assertTrue(self.explain("ListAllMyBuckets", "--account", "bob")["isAllowed"])
        self.command("account", "disable", "bob")
        answer = self.explain("s3:GetObject", f"{self.name}/logs/1", "--key", plain[0])
        self.assertEqual((answer["isAllowed"], answer["reason"]), (False, "denied: the user is disabled"))

    def test_iam_principals(self):
        """the deciding policy and group are named, for the actions of every service"""
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        user = create_user(iam, allow("iam:*"), {**allow("kms:Decrypt"), "Effect": "Deny"}, name="dana")
        iam.create_group(GroupName="dev")
        iam.attach_group_policy(GroupName="dev", PolicyArn=BUILT_IN + "readonly")
        iam.add_user_to_group(GroupName="dev", UserName="dana")
        role = create_role(
            iam, trust(user["Arn"], Condition={"StringEquals": {"sts:ExternalId": "7"}}),
            allow("s3:PutObject", "arn:aws:s3:::*/${jwt:sub}"), name="ci", attach=["viewer"])["Arn"]
        dana, key = "--iam-user dana", f"--key {user['Key'][0]}"
        for question, allowed, reason in [
            (f"s3:ListBucket {self.name} {dana}", True, "policy readonly of group dev"),
            (f"s3:PutObject {self.name}/k {key}", False, "identity policies"),
            (f"s3:PutObject {self.name}/k --role ci", False, "identity policies"),
            (f"s3:PutObject {self.name}/k --role ci --condition jwt:sub=k", True, "of role ci"),
            ("admin:GetStatus --role ci --account dstorage", True, "policy viewer of role ci"),
            ("admin:DrainNode --role ci", False, "identity policies"),
            ("admin:GetStatus --account dstorage", False, "only the root key"),
            (f"iam:GetRole {role} --role ci", True, "policy viewer"),
            (f"iam:GetRole {role} --anonymous", False, "no policy"),
            (f"iam:DeleteRole {role} {key}", False, "needs an administrator"),
            (f"iam:CreateAccessKey arn:aws:iam:::user/dana {key}", True, "of user dana"),
            (f"sts:AssumeRole {role} {dana}", False, "denied"),
            (f"sts:AssumeRole {role} {dana} --condition sts:ExternalId=7", True, "trust policy"),
            (f"kms:Decrypt arn:aws:kms:us-east-1::key/a {dana}", False, "Statement[1]"),
        ]:
            with self.subTest(question):
                answer = self.explain(*question.split())
                self.assertEqual(answer["isAllowed"], allowed, answer)
                self.assertIn(reason, answer["reason"])
        text = self.command("policy", "explain", "sts:AssumeRole", role, *dana.split())
        self.assertIn(f"as {user['Arn']}", text)
        self.assertRegex(text, "trust .* sts:ExternalId is absent")

    def test_bad_questions(self):
        """a question that names nothing real is refused, not answered with a denial"""
        for arguments, message in [
            (["s3:Nothing", self.name, "--anonymous"], "action is unknown"),
            (["s3:GetObject", self.name, "--anonymous"], "BUCKET/KEY"),
            (["s3:ListBucket", "no-such-bucket", "--anonymous"], "does not exist"),
            (["s3:ListBucket", self.name, "--account", "nobody"], "no such user"),
            (["s3:ListBucket", self.name, "--role", "nobody"], "no IAM role"),
            (["admin:GetStatus", self.name, "--anonymous"], "takes no resource"),
            (["iam:GetUser", "dana", "--anonymous"], "Give an ARN"),
            (["s3:ListBucket", self.name], "give one of"),
            (["s3:ListBucket", self.name, "--anonymous", "--condition", "aws:SourceIp=x"], "type"),
        ]:
            with self.subTest(arguments):
                done = self.cluster.dstnode("policy", "explain", *arguments)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(message, done.stderr)
