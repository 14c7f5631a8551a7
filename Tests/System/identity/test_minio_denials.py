"""What MinIO's admin API must not lose or gain in translation: denials, names and empty policies."""

import json

from botocore.exceptions import ClientError
from minio.error import MinioAdminException

from iam_case import BUILT_IN, aws_client, create_user, unique
from minio_admin_case import API, SECRET, AdminCase, encrypted
from minio_rights import ALL, TAGS, allow, deny, document, send
from random_policies import EMPTY_POLICIES

SEALED = {"StringEquals": {"s3:ExistingObjectTag/sealed": ["on"]}}
PRIVATE = {"x-amz-acl": "private"}


class DenialCase(AdminCase):
    def holder(self, *statements):
        name = unique("holder")
        self.root.policy_add(name, policy=document(list(statements)))
        self.user(name, name)
        return name

    def status(self, user, method, target, headers=(), body=b""):
        return send(self.cluster.endpoint, (user, SECRET), method, target, headers, body)[0]


class Denials(DenialCase):
    def test_a_deny_of_an_action_that_minio_does_not_check_is_enforced(self):
        everything = self.holder(ALL)
        for action, resource, *request in (
            ("PutObjectAcl", "data/open/*", "PUT", "/data/open/a?acl", PRIVATE),
            ("PutObject*", "data/*", "PUT", "/data/open/a?acl", PRIVATE),
            ("*Acl", "data", "PUT", "/data?acl", PRIVATE),
            ("GetObjectAcl", "data/*", "GET", "/data/open/a?acl"),
            ("PutBucketPublicAccessBlock", "data", "DELETE", "/data?publicAccessBlock"),
            ("PutBucketOwnershipControls", "data", "DELETE", "/data?ownershipControls"),
            ("DeleteBucketWebsite", "data", "DELETE", "/data?website"),
            ("Delete*", "data", "DELETE", "/data?website"),
            ("GetObjectVersionTagging", "data/*", "GET", f"/data/open/a?tagging&versionId={self.new_versions['data']}"),
            ("ListBucket", "*ta", "GET", "/data"),
        ):
            with self.subTest(action=action):
                user = self.holder(ALL, deny(action, resource))
                self.assertLess(self.status(everything, *request), 300)
                self.assertEqual((self.status(user, *request), self.get(user)), (403, 200))
        self.assertEqual(self.status(self.holder(allow("!PutObjectAcl")), "PUT", "/data/open/a?acl", PRIVATE), 403)

    def test_a_deny_by_stored_tags(self):
        for key, tags in ("sealed", "sealed=on"), ("plain", "sealed=off"):
            self.new.put_object(Bucket="data", Key=key, Tagging=tags)
        user = self.holder(ALL, deny("PutObjectTagging DeleteObjectTagging", "data/*", **SEALED))
        for key, status in ("sealed", 403), ("plain", 200):
            self.assertEqual(self.status(user, "PUT", f"/data/{key}?tagging", body=TAGS), status)
        self.assertEqual(self.status(user, "PUT", "/data/new", {"x-amz-tagging": "team=red"}), 200)

    def test_a_deny_that_would_have_no_effect_is_refused(self):
        for statement in (
            *(deny(actions, "data/*", **SEALED) for actions in ("DeleteObject", "PutObject GetObject", "Delete*", "*")),
            deny("HeadBucket"),
            {**deny("*", "data/secret/*"), "Action": "*"},
            {"Effect": "Deny", "Action": "kms:Decrpyt"},
            {"Effect": "Deny", "Action": "kms:*", "Resource": "arn:aws:s3:::data/*"},
            {"Effect": "Deny", "Action": "sts:GetSessionToken"},
        ):
            with self.subTest(statement=statement):
                with self.fails("XMinioMalformedIAMPolicy"):
                    self.root.policy_add("refused", policy=document([ALL, statement]))
                with self.fails("XMinioMalformedIAMPolicy"):
                    self.root.add_service_account(policy=document([ALL, statement]))
        with self.fails("XMinioMalformedIAMPolicy"):
            self.root.policy_add("refused", policy={**document([ALL]), "statement": [deny("*")]})

    def test_a_policy_that_is_written_back_keeps_its_meaning(self):
        """MinIO's reading would add the bucket to data/*, and refuse the condition"""
        native = [allow("*", "data/*"), deny("GetObject", "data/secret/*", Bool={"aws:ViaAWSService": "false"})]
        arn = self.iam.create_policy(PolicyName="native", PolicyDocument=json.dumps(document(native)))["Policy"]["Arn"]
        self.user("reader", "native")
        path = self.source.directory / "native.json"
        path.write_text(json.dumps(document([native[0], deny("GetObject", "data/secret/*")])))
        key = json.loads(self.cluster.dstnode("key", "create", "--policy", str(path), "--json").stdout)
        for line in (
            "policy info s native --policy-file back.json",
            "policy create s native back.json",
            f"accesskey edit s {key['id']} --policy native.json",
        ):
            self.assertEqual(self.mc(line)[0], 0, line)
        self.root.update_service_account(
            access_key=key["id"], policy=json.loads(json.loads(self.root.get_service_account(key["id"]))["policy"])
        )
        self.assertEqual(self.iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"], "v1")
        for name, secret in ("reader", SECRET), (key["id"], key["secret"]):
            self.assertEqual(
                [self.get(name, "/data" + rest, secret) for rest in ("", "/open/a", "/secret/a")], [403, 200, 403]
            )

    def test_an_edit_does_not_widen_a_policy_of_iam(self):
        statements = [allow("*", "data/*")]
        self.iam.create_policy(PolicyName="edited", PolicyDocument=json.dumps(document(statements)))
        self.user("edited", "edited")
        for folder in "other", "secret":
            statements.append(deny("GetObject", f"data/{folder}/*"))
            self.root.policy_add("edited", policy=document(statements))
        self.assertEqual([self.get("edited", "/data" + rest) for rest in ("", "/open/a", "/secret/a")], [403, 200, 403])

    def test_an_empty_policy_means_no_more_than_in_minio(self):
        self.on_both(f"user add s parent {SECRET}; policy attach s readwrite --user parent")
        servers = (self.cluster.endpoint, self.key), (self.source.url, (self.source.access_key, self.source.secret_key))
        for number, policy in enumerate(EMPTY_POLICIES):
            found = []
            for url, root in servers:
                key = {"targetUser": "parent", "secretKey": SECRET}
                for method, target, body in (
                    ("PUT", "/add-service-account", {**key, "accessKey": f"new{number}", "policy": policy}),
                    (
                        "PUT",
                        "/add-service-account",
                        {**key, "accessKey": f"old{number}", "policy": document([allow("GetObject")])},
                    ),
                    ("POST", f"/update-service-account?accessKey=old{number}", {"newPolicy": policy}),
                ):
                    send(url, root, method, API + target, body=encrypted(json.dumps(body).encode(), root[1], 2))
                found.append(
                    {age for age in ("new", "old") if send(url, (f"{age}{number}", SECRET), "GET", "/data")[0] == 200}
                )
            self.assertLessEqual(found[0], found[1], policy)


class Names(DenialCase):
    def assert_not_attachable(self, name):
        user = unique("user")
        self.root.user_add(user, SECRET)
        for attach in (
            (lambda: self.root.policy_set(name, user=user)),
            lambda: self.root.attach_policy([name], user=user),
        ):
            with self.fails("XMinioAdminNoSuchPolicy"):
                attach()
        self.assertEqual(self.status(user, "GET", "/-/admin/v1/status"), 403)
        self.root.attach_policy([BUILT_IN + name], user=user)
        self.assertEqual(self.status(user, "GET", "/-/admin/v1/status"), 200)
        self.root.detach_policy([BUILT_IN + name], user=user)
        self.assertEqual(self.status(user, "GET", "/-/admin/v1/status"), 403)

    def test_reads_do_not_find_built_in_policies(self):
        for name in "viewer", "operator", "administrator", "IAMFullAccess":
            self.on_both(f"policy info s {name}")

    def test_a_removed_name_stays_without_rights(self):
        for _ in range(2):
            self.root.policy_add("administrator", policy=document([allow("*", "data/*")]))
            self.root.policy_remove("administrator")
            self.assert_not_attachable("administrator")
        self.assertNotIn("retired", self.root.policy_list() + str(self.iam.list_policies(Scope="Local")))

    def test_so_does_one_that_iam_has_deleted(self):
        created = self.iam.create_policy(PolicyName="Viewer", PolicyDocument=json.dumps(document([ALL])))
        self.iam.delete_policy(PolicyArn=created["Policy"]["Arn"])
        self.assert_not_attachable("viewer")
        with self.assertRaises(ClientError):
            aws_client("iam", self.cluster.endpoint, create_user(self.iam, attach=["viewer"])["Key"]).create_user(
                UserName="x"
            )

    def test_so_does_one_whose_policy_was_refused(self):
        """and its holders keep it"""
        self.user("earlier", "operator")
        with self.assertRaises(MinioAdminException):
            self.root.policy_add("operator", policy=document([allow("*", "data/*")]))
        self.assert_not_attachable("operator")
        self.root.policy_set("operator,readonly", user="earlier")
        self.assertEqual(self.status("earlier", "GET", "/-/admin/v1/status"), 200)
