"""Every S3, admin, IAM and STS operation, as each kind of IAM principal."""

import json
import re
from collections import namedtuple

from access_case import ADMIN, policy, statement
from iam_case import BUILT_IN, IAMCase, allow, create_role, create_user, key_of, trust, unique
from test_access_matrix import ADMIN_ROUTES, BUCKET_OPERATIONS, REPAIRS, MatrixCase, read
from token_issuer import TokenIssuer

ALL, NONE, READS = ".*", "", "(Get|List).*"
WRITES = "PutObject|AbortMultipartUpload|ListMultipartUploadParts|GetBucketLocation"

# `s3` and `iam` match the actions that its own policies allow. `assumes`: a trust in its account suffices.
Rights = namedtuple("Rights", "account s3 iam assumes cluster", defaults=(NONE, NONE, False, None))

CALLERS = {
    "no policy": Rights("alice"),
    "named by the resource": Rights("alice"),
    "in a group": Rights("alice", ALL),
    "denied by a group": Rights("alice"),
    "readonly": Rights("alice", READS, READS),
    "writeonly": Rights("alice", WRITES),
    "user with *": Rights("alice", ALL, ALL, True),
    "narrowed session": Rights("alice", READS),
    "key with *": Rights("alice", ALL),
    "alice": Rights("alice", ALL, ALL, True),
    "role session": Rights("alice", ALL, ALL, True),
    "web identity session": Rights("alice", READS),
    "federated session": Rights("alice", WRITES),
    "cross-account": Rights("bob", ALL, ALL, True),
    "cross-account without policy": Rights("bob"),
    "cross-account without grant": Rights("carol", ALL, ALL, True),
    "built-in key": Rights("dstorage", ALL),
    "built-in key with *": Rights("dstorage", ALL),
    "built-in user with *": Rights("dstorage", ALL, READS, True),
    "viewer": Rights("dstorage", cluster="viewer"),
    "operator": Rights("dstorage", cluster="operator"),
    "administrator": Rights("dstorage", ALL, ALL, True, "administrator"),
    "narrowed administrator": Rights("dstorage", READS),
    "federated administrator": Rights("dstorage", ALL, ALL, True, "administrator"),
}

VIEWER = """
    GET /status, GET /traffic, GET /hold, GET /upgrade, GET /repair, GET /fsck, GET /scrub, GET /scrub/{id}
    GET /erasure, GET /migration, GET /settings, GET /encryption, GET /users, GET /users/{id}/limits, GET /keys
    GET /keys/{id}/policy, GET /buckets, GET /buckets/{id}, GET /backups, POST /backups/authenticate, GET /tokens
    GET /notifications/status, GET /notifications/{id}/status, GET /replication/status, GET /replication/{id}/status
    GET /replication/confirm, GET /replication/{id}/confirm
"""
# POST /settings and POST /backups/{id}/finish are an operator's only with certain bodies.
OPERATOR = VIEWER + """
    POST /policy/explain, POST /fsck, POST /fsck/deep, POST /fsck/damaged, POST /scrub, POST /scrub/{id}
    POST /backups/start, POST /nodes/{id}/drain, POST /nodes/{id}/undrain, POST /nodes/{id}/remove
    POST /hold, DELETE /hold, POST /upgrade/finalize, POST /erasure, POST /erasure/pause, POST /erasure/resume
    POST /erasure/rate, PUT /buckets/{id}/quota, PUT /users/{id}/limits, DELETE /tokens/{id}
    POST /targets/{id}/test, POST /targets/{id}/pause, POST /targets/{id}/resume
    POST /notifications/retry, POST /notifications/{id}/retry, POST /replication/retry, POST /replication/{id}/retry
"""
ROUTES = {
    None: [],
    "viewer": re.findall(r"([A-Z]+) (/[^\s,]+)", VIEWER),
    "operator": re.findall(r"([A-Z]+) (/[^\s,]+)", OPERATOR),
    "administrator": ADMIN_ROUTES,
}

IAM_EXTENSIONS = {
    "GetOpenIDConnectProviderSettings": ["OpenIDConnectProviderArn"],
    "PutOpenIDConnectProviderSettings": ["OpenIDConnectProviderArn", "Settings"],
}
# Any other parameter is "absent", so that a call which is allowed changes no caller's rights.
IAM_PARAMETERS = {
    "PolicyArn": "arn:aws:iam:::policy/absent",
    "OpenIDConnectProviderArn": "arn:aws:iam:::oidc-provider/absent.test",
    "PolicyDocument": policy(allow("s3:GetObject")),
    "AssumeRolePolicyDocument": trust("alice"),
    "VersionId": "v1",
    "Status": "Active",
    "Settings": "{}",
    "Tags": {"Tags.member.1.Key": "a", "Tags.member.1.Value": "b"},
    "TagKeys": {"TagKeys.member.1": "a"},
    "ThumbprintList": {"ThumbprintList.member.1": "0" * 40},
}


class IAMMatrix(MatrixCase, IAMCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.issuer = TokenIssuer()
            cls.addClassCleanup(cls.issuer.close)
            cls.create_long_term_keys()
            cls.create_sessions()
        except BaseException:
            cls.cluster.close(keep=True)
            raise

    @classmethod
    def create_long_term_keys(cls):
        alice, root, star = cls.alice_iam, cls.root_iam, allow("*")
        bob, carol = (cls.aws("iam", cls.keys[name]) for name in ("bob", "carol"))
        users = {
            "no policy": create_user(alice, name="bob"),
            "named by the resource": create_user(alice),
            "in a group": create_user(alice),
            "denied by a group": create_user(alice, star),
            "readonly": create_user(alice, attach=["readonly", "IAMReadOnlyAccess"]),
            "writeonly": create_user(alice, attach=["writeonly"]),
            "user with *": create_user(alice, star),
            "cross-account": create_user(bob, star),
            "cross-account without policy": create_user(bob),
            "cross-account without grant": create_user(carol, star, name="alice"),
            "built-in user with *": create_user(root, star),
            **{name: create_user(root, attach=[name]) for name in ("viewer", "operator", "administrator")},
        }
        cls.keys.update({name: user["Key"] for name, user in users.items()})
        for group, member in (("writers", "in a group"), ("suspended", "denied by a group")):
            alice.create_group(GroupName=group)
            alice.add_user_to_group(GroupName=group, UserName=users[member]["UserName"])
        alice.attach_group_policy(GroupName="writers", PolicyArn=BUILT_IN + "readwrite")
        alice.put_group_policy(GroupName="suspended", PolicyName="p", PolicyDocument=policy({**star, "Effect": "Deny"}))
        everything = policy(allow(["*", "admin:*", "iam:*"]))
        cls.keys["key with *"] = cls.new_key("alice", everything)
        cls.keys["built-in key with *"] = cls.new_key("dstorage", everything)
        cls.keys["built-in key"] = cls.new_key("dstorage")
        named = ("named by the resource", "denied by a group", "cross-account without policy")
        cls.grantees = {"AWS": ["alice", "bob", *(users[name]["Arn"] for name in named)]}

    @classmethod
    def create_sessions(cls):
        no_role, reads = {"Arn": "arn:xxx:xxx:xxx:xxxx"}, policy(allow(["s3:Get*", "s3:List*"]))
        cls.keys["narrowed session"] = cls.assume(cls.keys["user with *"], no_role, Policy=reads)
        cls.keys["narrowed administrator"] = cls.assume(cls.keys["administrator"], no_role, Policy=reads)
        cls.keys["role session"] = cls.assume(cls.keys["carol"], create_role(cls.alice_iam, trust("carol"), allow("*")))
        sts = cls.aws("sts", cls.root_key)

        def sign_in(arn, **claims):
            token = cls.issuer.token(**claims)
            return key_of(sts.assume_role_with_web_identity(RoleArn=arn, RoleSessionName="web", WebIdentityToken=token))

        for caller, manager, iam, mapped in (
            ("federated administrator", "root", cls.root_iam, "administrator"),
            ("federated session", "alice", cls.alice_iam, "writeonly"),
        ):
            created = iam.create_open_id_connect_provider(Url=cls.issuer.url, ClientIDList=["dstorage"])
            provider = created["OpenIDConnectProviderArn"]
            mapping = {"claim": "groups", "value": mapped, "policies": [mapped]}
            cls.put_settings(cls.keys[manager], provider, mappings=[mapping])
            cls.keys[caller] = sign_in(provider, groups=[mapped])
        subject = {"StringEquals": {f"{cls.issuer.name}:sub": "alice"}}
        cls.web_role = create_role(cls.alice_iam, trust(provider, Condition=subject), attach=["readonly"])["Arn"]
        cls.keys["web identity session"] = sign_in(cls.web_role)

    def check(self, attempt, is_allowed, answer=200):
        """Every caller gets `answer` if it is allowed, and otherwise 403."""
        expected = {caller: answer if is_allowed(caller, rights) else 403 for caller, rights in CALLERS.items()}
        actual = {caller: attempt(caller) for caller in CALLERS}
        self.assertEqual({caller: status for caller, status in actual.items() if status != expected[caller]}, {})

    def check_bucket_operation(self, name, is_shared):
        entry, bucket = BUCKET_OPERATIONS[name], None
        grants = [statement("Allow", "s3:*", [], Principal=self.grantees)] if is_shared else []

        def attempt(caller):
            nonlocal bucket
            bucket = bucket or self.bucket_for(name, *grants)
            initiator = self.bob if is_shared and CALLERS[caller].account == "bob" else None
            status = self.attempt(name, caller, bucket, initiator)
            if status != 403 and name in ("DeleteBucket", "PutBucketPolicy", "DeleteBucketPolicy"):
                bucket = None
            return status

        def is_allowed(caller, rights):
            if rights.cluster == "administrator":
                return REPAIRS.search(name)
            if caller == "named by the resource":
                return is_shared
            reaches = rights.account == "alice" or (is_shared and rights.account == "bob")
            return reaches and all(re.fullmatch(rights.s3, action) for action in entry.actions.split())

        self.check(attempt, is_allowed, 404 if name == "GetBucketPolicy" and not is_shared else entry.answer)

    def test_a_private_bucket(self):
        for name in BUCKET_OPERATIONS:
            with self.subTest(name):
                self.check_bucket_operation(name, is_shared=False)

    def test_a_shared_bucket(self):
        for name in BUCKET_OPERATIONS:
            with self.subTest(name):
                self.check_bucket_operation(name, is_shared=True)

    def test_operations_outside_a_bucket(self):
        self.check(lambda c: self.send(c, "GET", "/"), lambda _, r: re.fullmatch(r.s3, "ListAllMyBuckets"))
        self.check(lambda c: self.send(c, "PUT", "/" + unique("new")), lambda _, r: re.fullmatch(r.s3, "CreateBucket"))
        body = json.dumps({"bucket": "any", "checks": [{"action": "s3:CreateBucket"}]}).encode()
        self.check(lambda c: self.send(c, "POST", ADMIN + "/permissions", body=body), lambda *_: True)

    def check_route(self, method, path):
        target = ADMIN + path.replace("{id}", "20260101T000000Z-00000000")

        def attempt(caller):
            status = self.send(caller, method, target, body=b"" if method in ("GET", "DELETE") else b"[]")
            return status if status in (403, 405, 500) else 200

        self.check(attempt, lambda _, rights: (method, path) in ROUTES[rights.cluster])

    def test_admin_routes(self):
        for method, path in ADMIN_ROUTES:
            with self.subTest(f"{method} {path}"):
                self.check_route(method, path)

    def iam_operations(self):
        """The parameters of each action of AWS's model that the gateway supports, and of its own."""
        model, operations = self.root_iam.meta.service_model, dict(IAM_EXTENSIONS)
        for action in model.operation_names:
            if b"InvalidAction" not in self.send_query("no policy", "iam", action)[1]:
                shape = model.operation_model(action).input_shape
                members = shape.members if shape else []
                operations[action] = [name for name in members if name in (*shape.required_members, "UserName")]
        for action, names in operations.items():
            default = "created" if re.fullmatch("Create(User|Group|Role|Policy)", action) else "absent"
            parameters = {}
            for name in names:
                value = self.issuer.url if name == "Url" else IAM_PARAMETERS.get(name, default)
                parameters |= value if isinstance(value, dict) else {name: value}
            yield action, parameters

    def check_iam_operation(self, action, parameters, account):
        def attempt(caller):
            other = {} if CALLERS[caller].account == account else {"Account": account}
            status, body = self.send_query(caller, "iam", action, **parameters, **other)
            return 200 if re.search(b"<Code>(NoSuchEntity|EntityAlreadyExists)<", body) else status

        def is_allowed(_, rights):
            if rights.cluster:
                return rights.cluster == "administrator" or re.fullmatch(READS, action)
            return rights.account == account and re.fullmatch(rights.iam, action)

        self.check(attempt, is_allowed)
        self.assertEqual(self.send_query("anonymous", "iam", action, **parameters)[0], 403)

    def test_iam_operations(self):
        operations = dict(self.iam_operations())
        declared = re.findall(r'Self\(\s*"([^"]+)"', read("Sources/Identity/IAMAPI/IAMAction+Table.swift"))
        self.assertIn("CreateUser", declared)
        for name in declared:
            pattern = re.sub(r"\\\(.*?\)", ".+", name)
            self.assertTrue(any(re.fullmatch(pattern, action) for action in operations), name)
        for action, parameters in operations.items():
            for account in ("alice", "dstorage"):
                with self.subTest(action, account=account):
                    self.check_iam_operation(action, parameters, account)

    def test_sts_operations(self):
        tried = set()

        def check(action, is_allowed, **parameters):
            tried.add(action)
            if "RoleArn" in parameters:
                parameters["RoleSessionName"] = "matrix"
            with self.subTest(action, role=parameters.get("RoleArn")):
                self.check(lambda caller: self.send_query(caller, "sts", action, **parameters)[0], is_allowed)

        check("GetCallerIdentity", lambda *_: True)
        check("GetSessionToken", lambda caller, _: len(self.keys[caller]) == 2)
        shared = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": self.grantees})
        check(
            "AssumeRole", lambda c, r: c == "named by the resource" or (r.assumes and r.account in ("alice", "bob")),
            RoleArn=create_role(self.alice_iam, shared)["Arn"])
        check(
            "AssumeRole", lambda _, rights: rights.assumes and rights.account == "dstorage",
            RoleArn=create_role(self.root_iam, trust("dstorage"))["Arn"])
        check("AssumeRole", lambda *_: False, RoleArn=self.web_role)
        # The token alone decides, whoever signs the request.
        own, other = self.issuer.token(), self.issuer.token(sub="other")
        check("AssumeRoleWithWebIdentity", lambda *_: True, RoleArn=self.web_role, WebIdentityToken=own)
        check("AssumeRoleWithWebIdentity", lambda *_: False, RoleArn=self.web_role, WebIdentityToken=other)
        self.assertEqual(tried, set(re.findall(r'case \w+ = "(\w+)"', read("Sources/Protocols/S3/STS/STSRequest.swift"))))

    def test_parts_inherit_the_headers_that_an_identity_policy_demands(self):
        demand = allow("s3:PutObject", Condition={"StringEquals": {"s3:x-amz-acl": "private"}})
        user = create_user(self.alice_iam, demand)
        s3, where = self.client(user["Key"]), {"Bucket": self.new_bucket(), "Key": "key"}
        upload = s3.create_multipart_upload(**where, ACL="private")["UploadId"]
        s3.upload_part(**where, UploadId=upload, PartNumber=1, ExpectedBucketOwner=user["Arn"].split(":")[4])
        with self.refused():
            s3.upload_part(**where, UploadId=upload, PartNumber=1, ExpectedBucketOwner="111122223333")
        upload = self.alice.create_multipart_upload(**where)["UploadId"]
        with self.refused():
            s3.upload_part(**where, UploadId=upload, PartNumber=1)

    def test_a_policy_that_would_miss_its_principal_is_refused(self):
        bucket = self.bucket_for("GetObject")
        for effect, arn in (("Deny", "arn:aws:iam::alice:role/absent"), ("Allow", "arn:aws:iam::carol:user/alice")):
            with self.refused("MalformedPolicy"):
                self.grant(bucket, statement(effect, "s3:*", [], Principal={"AWS": arn}))
        self.grant(bucket, statement("Deny", "s3:*", [], Principal={"AWS": self.web_role}))
        self.assertEqual([self.attempt("GetObject", c, bucket) for c in ("web identity session", "readonly")], [403, 200])
