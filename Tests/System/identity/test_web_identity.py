"""Sessions of roles and of web identities."""

import json
import subprocess
import time
import urllib.parse
import uuid
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import urllib3
from botocore.exceptions import ClientError

import minio_rights
from access_case import policy
from certificates import Authority
from cluster import wait_until
from iam_case import BUILT_IN, allow, create_role, create_user, key_of, trust, unique
from oidc_provider import CLIENT_SECRET, CONFIDENTIAL_CLIENT, PUBLIC_CLIENT, OIDCProvider
from token_issuer import TokenIssuer
from web_identity_case import WebIdentityCase, mapping

REDIRECT = "http://127.0.0.1:9001/-/console/"
GROUPS = [str(uuid.UUID(int=number)) for number in range(600)]


def send(url, body=None):
    with urllib3.PoolManager(retries=False, timeout=60) as pool:
        response = pool.request("GET" if body is None else "POST", url, body=body)
    if response.status != 200:
        error = ElementTree.fromstring(response.data)
        raise ClientError({"Error": {n: error.findtext(".//{*}" + n) for n in ("Code", "Message")}}, url)
    return response.data


def sso(cluster, route, **body):
    """A sign-in finishes on another gateway than it starts on."""
    url = f"{cluster.endpoints[route == 'finish']}/-/sso/{route}"
    return json.loads(send(url, json.dumps(body) if body else None))


def session_key(session):
    return session["accessKey"], session["secretKey"], session["sessionToken"]


class Sessions(WebIdentityCase):
    def test_a_role_has_conditions_and_limits(self):
        user = create_user(self.root_iam)
        condition = {"StringEquals": {"sts:ExternalId": "right"}}
        role = create_role(self.root_iam, trust(user["Arn"], Condition=condition), attach=["readwrite"])
        for key, external in (user["Key"], "wrong"), (self.keys["bob"], "right"):
            with self.refused():
                self.assume(key, role, ExternalId=external)
        with self.fails("ValidationError", "the limit is 3600"):
            self.assume(user["Key"], role, ExternalId="right", DurationSeconds=3601)
        narrow = self.assume(user["Key"], role, ExternalId="right", Policy=policy(allow("s3:PutObject")))
        self.assertEqual(self.rights(narrow), "w")
        self.root_iam.update_role(RoleName=role["RoleName"], MaxSessionDuration=7200)
        session = self.assume(user["Key"], role, ExternalId="right", DurationSeconds=7200)
        self.assertEqual(self.rights(session), "rw")
        self.assertEqual(self.aws("sts", session).get_caller_identity()["UserId"], role["RoleId"] + ":test")

        second = create_role(self.root_iam, trust(role["Arn"]), attach=["readonly"])
        self.root_iam.update_role(RoleName=second["RoleName"], MaxSessionDuration=7200)
        with self.fails("ValidationError", "role chaining"):
            self.assume(session, second, DurationSeconds=3601)
        self.assertEqual(self.rights(self.assume(session, second)), "r")
        with self.refused():
            self.aws("sts", session).get_session_token()
        with self.refused():
            self.assume(session, {"Arn": "arn:xxx:xxx:xxx:xxxx"})

    def test_without_a_role_a_key_gets_its_own_rights(self):
        user = create_user(self.root_iam, attach=["readonly"])
        missing = {"Arn": "arn:aws:iam::dstorage:role/missing"}
        with self.refused():
            self.assume(user["Key"], missing)
        self.assertEqual(self.rights(self.assume(self.root_key, missing)), "rw")
        for session in (
            self.assume(user["Key"], {"Arn": "arn:xxx:xxx:xxx:xxxx"}),
            self.assume(user["Key"], {"Arn": "arn:aws:iam::123456789012:role/any"}),
            key_of(self.aws("sts", user["Key"]).get_session_token()),
        ):
            self.assertEqual(self.rights(session), "r")
        self.assertEqual(self.aws("sts", session).get_caller_identity()["Arn"], user["Arn"])

    def test_session_tags_need_the_trust_policy(self):
        issuer, arn = self.new_issuer()
        user = create_user(self.root_iam)
        token = issuer.token(**{"https://aws.amazon.com/tags": {"principal_tags": {"team": ["red"]}}})
        own = allow("s3:PutObject", f"arn:aws:s3:::{self.name}/${{aws:PrincipalTag/team}}")
        for principal, obtain in (
            (arn, lambda role: self.exchange(token, role["Arn"])),
            (user["Arn"], lambda role: self.assume(user["Key"], role, Tags=[{"Key": "team", "Value": "red"}])),
        ):
            with self.refused():
                obtain(create_role(self.root_iam, trust(principal)))
            tagging = trust(principal, Action="sts:*", Condition={"StringEquals": {"aws:RequestTag/team": "red"}})
            session = obtain(create_role(self.root_iam, tagging, own))
            self.assertEqual([self.rights(session, path) for path in ("red", "blue")], ["w", ""])

    def test_claims_are_conditions_of_a_role(self):
        issuer, _ = self.new_issuer()
        arn = self.register(issuer.url, self.keys["alice"], audience="ci")
        claims = {f"{issuer.name}:sub": "repo:shop:*", f"{issuer.name}:job.ref": "main"}
        role = create_role(self.alice_iam, trust(arn, Condition={"StringLike": claims}), attach=["readwrite"])["Arn"]
        good = {"aud": ["other", "ci"], "sub": "repo:shop:1", "job": {"ref": "main"}}
        session = self.exchange(issuer.token(**good), role)
        self.assertEqual((self.rights(session, bucket=self.new_bucket()), self.rights(session)), ("rw", ""))
        record = self.audited(createdAccessKey=session[0])
        self.assertLessEqual({issuer.url, "repo:shop:1", role}, set(record.values()))
        for change, target, code in (
            ({"sub": "repo:blog:1"}, role, "AccessDenied"),
            ({"job": None}, role, "AccessDenied"),
            ({"sub": "alice"}, role + "-missing", "AccessDenied"),
            ({"aud": "dstorage"}, role, "InvalidIdentityToken"),
            ({}, "arn:aws:iam::bob:role/any", "InvalidIdentityToken"),
        ):
            with self.refused(code):
                self.exchange(issuer.token(**good | change), target)

    def test_a_claim_selects_no_stronger_policy_by_accident(self):
        issuer, arn = self.new_issuer(policyClaim="policy", mappings=[])
        own = self.root_iam.create_policy(PolicyName="AmazonS3FullAccess", PolicyDocument=policy(allow("s3:ListBucket")))
        session = self.exchange(issuer.token(policy="AmazonS3FullAccess"), arn)
        self.assertEqual(self.rights(session), "r")
        self.root_iam.delete_policy(PolicyArn=own["Policy"]["Arn"])
        self.assertEqual(self.rights(session), "")
        for claim in "administrator", "Administrator", "operator", "viewer", "amazons3fullaccess":
            with self.fails("AccessDenied", "map to no policy"):
                self.exchange(issuer.token(policy=claim), arn)
        self.assertEqual(self.rights(self.exchange(issuer.token(policy=BUILT_IN + "administrator"), arn)), "rw")

    def test_a_policy_from_minio_can_deny_a_sign_in(self):
        issuer, arn = self.new_issuer(policyClaim="policy", mappings=[])
        longer = {"NumericGreaterThan": {"sts:DurationSeconds": "1800"}}
        denial = {"Effect": "Deny", "Action": "sts:AssumeRoleWithWebIdentity", "Condition": longer}
        text = policy(allow("s3:*", "arn:aws:s3:::*"), denial)
        target = "/minio/admin/v3/add-canned-policy?name=brief"
        self.assertEqual(minio_rights.send(self.cluster.endpoint, self.root_key, "PUT", target, body=text.encode())[0], 200)
        self.assertEqual(self.rights(self.exchange(issuer.token(policy="brief"), arn, DurationSeconds=1800)), "rw")
        with self.fails("AccessDenied", "denies sts:AssumeRoleWithWebIdentity"):
            self.exchange(issuer.token(policy="brief"), arn, DurationSeconds=1801)

    def test_claims_map_to_policies(self):
        group = unique("group")
        self.root_iam.create_group(GroupName=group)
        self.root_iam.attach_group_policy(GroupName=group, PolicyArn=BUILT_IN + "writeonly")
        issuer, arn = self.new_issuer(policyClaim="policy", mappings=[mapping("dev", groups=[group])])
        for claims, expected in (
            ({"policy": "readonly"}, "r"),
            ({"policy": "unknown, readonly,writeonly"}, "rw"),
            ({"groups": ["sales", "dev"]}, "w"),
        ):
            session = self.exchange(issuer.token(**claims), arn)
            self.assertEqual(self.rights(session), expected)
        caller = self.aws("sts", session).get_caller_identity()
        self.assertEqual(caller["Arn"], f"arn:aws:sts::{caller['Account']}:federated-user/alice")
        self.assertRegex(caller["UserId"], r"^\w+:alice$")
        with self.fails("AccessDenied", "map to no policy"):
            self.exchange(issuer.token(groups=["Dev"], policy="unknown"), arn)
        token = issuer.token(policy="readwrite")
        self.assertEqual(self.rights(self.exchange(token, arn, Policy=policy(allow("s3:List*")))), "r")
        # As MinIO's clients send it: without a role, in the body or in the query.
        form = f"Action=AssumeRoleWithWebIdentity&Version=2011-06-15&WebIdentityToken={token}"
        for query, body in ("", form), ("?" + form, ""):
            self.assertIn(b"<SessionToken>", send(f"{self.cluster.endpoint}/{query}", body))
        self.put_settings(self.root_key, arn)
        self.assertEqual(self.rights(session), "")
        self.assertNotIn(token.split(".")[2], self.written("*.audit") + self.written("*.log"))

    def test_hundreds_of_groups_keep_their_effect(self):
        name = unique("policy")
        document = policy(
            allow("s3:*"),
            allow("s3:PutObject", Effect="Deny", Condition={"ForAnyValue:StringLike": {"jwt:groups": "guest-*"}}),
            allow("s3:List*", Effect="Deny", Condition={"ForAllValues:StringLike": {"jwt:groups": "0000*"}}),
        )
        self.root_iam.create_policy(PolicyName=name, PolicyDocument=document)
        issuer, arn = self.new_issuer(mappings=[mapping(GROUPS[400], name)])
        for more, expected in ([], "w"), (["staff"], "rw"), (["staff", "guest-1"], "r"):
            session = self.exchange(issuer.token(groups=GROUPS + more), arn)
            self.assertLess(len(session[2]), 1000)
            self.assertEqual(self.rights(session), expected)

    def test_a_withheld_claim_lifts_no_deny(self):
        deny = allow("s3:PutObject", Effect="Deny", Condition={"ForAnyValue:StringEquals": {"jwt:groups": "guests"}})
        overflow = {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {"endpoint": "https://graph.test"}}}
        everyone = mapping("alice", "readwrite", claim="sub")
        issuer, arn = self.new_issuer(mappings=[everyone])
        distrust = json.loads(trust(arn))
        distrust["Statement"].append({**distrust["Statement"][0], "Effect": "Deny", "Condition": deny["Condition"]})
        roles = (
            create_role(self.root_iam, trust(arn), allow("s3:*"), deny),
            create_role(self.root_iam, json.dumps(distrust), allow("s3:*")),
        )
        for claims in overflow, {"hasgroups": True}:
            self.assertEqual(self.rights(self.exchange(issuer.token(**claims), arn)), "rw")
            for role in roles:
                with self.fails("AccessDenied", "left the claim 'groups' out"):
                    self.exchange(issuer.token(**claims), role["Arn"])

        statement = {**deny, "Principal": "*", "Resource": f"arn:aws:s3:::{self.name}/*"}
        self.root.put_bucket_policy(Bucket=self.name, Policy=policy(statement))
        for claims, expected in ({}, "rw"), ({"groups": ["staff"]}, "rw"), (overflow, "r"), ({"groups": [*GROUPS, "guests"]}, "r"):
            self.assertEqual(self.rights(self.exchange(issuer.token(**claims), arn)), expected)
        self.put_settings(self.root_key, arn, mappings=[everyone, mapping("guests", "readonly")])
        with self.fails("AccessDenied", "over 200 groups"):
            self.exchange(issuer.token(**overflow), arn)

    def test_an_issuer_without_sign_in(self):
        """EKS names a URN as its authorization endpoint, and SPIRE nothing."""
        for endpoint in "urn:kubernetes:programmatic_authorization", "":
            issuer = TokenIssuer()
            self.addCleanup(issuer.close)
            issuer.discovery = {"authorization_endpoint": endpoint}
            self.assertEqual(self.rights(self.exchange(issuer.token(), self.register(issuer.url))), "r")

    def test_bad_tokens_are_refused_and_audited(self):
        issuer, arn = self.new_issuer()
        other = TokenIssuer()
        self.addCleanup(other.close)
        invalid = "InvalidIdentityToken"
        for token, code, text in (
            (issuer.token(exp=int(time.time()) - 1), "ExpiredTokenException", "has expired"),
            (issuer.token({"alg": "none"}).rsplit(".", 1)[0] + ".", invalid, "not signed"),
            (issuer.token({"alg": "HS256"}), invalid, "its algorithm"),
            (issuer.token(padding="x" * 50_000), invalid, "the limit is 65536"),
            (issuer.token(padding="x" * 70_000), "ValidationError", "larger than"),
            (issuer.token(aud="elsewhere"), invalid, "its audience 'elsewhere'"),
            (issuer.token(aud=None), invalid, "its audience"),
            (other.token(), invalid, "no OIDC provider"),
            (other.token({"jku": other.url + "/keys"}, iss=issuer.url), invalid, "no current key"),
            ("not-a-token", invalid, "JSON Web Token"),
        ):
            with self.fails(code, text) as caught:
                self.exchange(token, arn)
            record = self.audited(requestId=caught.exception.response["ResponseMetadata"]["RequestId"])
            self.assertEqual(
                [record[name] for name in ("operation", "outcome", "error", "authenticated")],
                ["AssumeRoleWithWebIdentity", "denied", code, False],
            )
            self.assertIn(text, record["reason"])
        self.assertEqual(other.requests, [])

    def test_sign_in(self):
        issuer, _ = self.new_issuer(console={"clientId": "web", "clientSecret": "s3cret", "displayName": "Corp"})
        issuer.client_secret = "s3cret"
        issuer.user_info |= {"groups": ["dev"], "preferred_username": "Alice"}
        self.register(issuer.url, self.keys["alice"], "web", mappings=[mapping("dev", "readwrite")])
        self.register(issuer.url, self.keys["bob"])
        self.assertEqual(sso(self.cluster, "providers"), {"providers": [{"name": issuer.name, "displayName": "Corp"}]})
        with self.refused("InvalidArgument"):
            sso(self.cluster, "start", provider=issuer.name, redirectUri="http://127.0.0.1/bucket/page")
        mine, other = (sso(self.cluster, "start", provider=issuer.name, redirectUri=REDIRECT) for _ in range(2))
        response = issuer.authorize(mine["url"])
        session = sso(self.cluster, "finish", flow=mine["flow"], **response)
        self.assertEqual((session["name"], self.rights(session_key(session))), ("Alice", "r"))
        self.assertEqual([entry["account"] for entry in session["others"]], ["alice"])
        record = self.audited(createdAccessKey=session["accessKey"])
        self.assertEqual((record["operation"], record["related"]), ("SignIn", session["others"][0]["accessKey"]))
        for returned, code in (
            (response, "IDPRejectedClaim"),
            (issuer.authorize(other["url"]), "InvalidArgument"),
            (issuer.authorize(other["url"]) | {"state": mine["state"]}, "IDPRejectedClaim"),
            (issuer.authorize(mine["url"]) | {"iss": issuer.url + "/other"}, "InvalidArgument"),
            (issuer.authorize(mine["url"], nonce="other"), "InvalidIdentityToken"),
            (issuer.authorize(mine["url"], aud="dstorage"), "InvalidIdentityToken"),
            (issuer.authorize(mine["url"], sub="bob"), "InvalidIdentityToken"),
        ):
            with self.refused(code):
                sso(self.cluster, "finish", flow=mine["flow"], **returned)
        for secret in ("s3cret", response["code"], *session_key(session)[1:]):
            self.assertNotIn(secret, self.written("*.audit") + self.written("*.log"))


class Providers(WebIdentityCase):
    def test_an_outage_is_in_the_status_until_it_ends(self):
        issuer, arn = self.new_issuer()
        old = issuer.token()
        session = self.exchange(old, arn)
        issuer.rotate()
        issuer.mode = "down"
        with self.fails("IDPCommunicationError", f"{issuer.url} is unavailable"):
            self.exchange(issuer.token(), arn)
        wait_until("the status names it", lambda: issuer.url in self.cluster.dstnode("status", gateway=1).stdout)
        self.assertEqual([self.rights(key) for key in (session, self.exchange(old, arn))], ["r", "r"])
        issuer.mode = "up"
        wait_until("the status is clear", lambda: issuer.url not in self.cluster.dstnode("status").stdout)
        self.assertEqual(self.rights(self.exchange(issuer.token(), arn)), "r")
        with self.refused("InvalidIdentityToken"):
            self.exchange(old, arn)

    def test_bad_responses(self):
        def attempt(token, arn, text):
            with self.fails("IDPCommunicationError", text):
                self.exchange(token, arn)

        for mode, text in ("stall", "in time"), ("redirect", "status 302"), ("up", "more than 524288 bytes"):
            issuer, arn = self.new_issuer()
            issuer.mode, issuer.keys = mode, issuer.keys * 2000
            token = issuer.token()
            with ThreadPoolExecutor(8) as pool:
                attempts = [pool.submit(attempt, token, arn, text) for _ in range(8)]
                self.assertEqual(self.rights(self.root_key), "rw")
            for done in attempts:
                done.result()
            self.assertLess(len(issuer.requests), 8)
            self.assertNotIn("/elsewhere", issuer.requests)
        self.doCleanups()
        wait_until("deleted providers are no problem", lambda: self.cluster.dstnode("status").returncode == 0)

    def test_a_private_ca(self):
        authority = Authority(self.cluster.directory / "provider-ca")
        issuer, arn = self.new_issuer(authority.issue())
        with self.fails("IDPCommunicationError", "not trusted"):
            self.exchange(issuer.token(), arn)
        self.put_settings(self.root_key, arn, policyClaim="policy", caCertificates=authority.file.read_text())
        self.assertEqual(self.rights(self.exchange(issuer.token(policy="readonly"), arn)), "r")
        issuer, arn = self.new_issuer(authority.issue("DNS:other.test"), caCertificates=authority.file.read_text())
        with self.fails("IDPCommunicationError", "not trusted"):
            self.exchange(issuer.token(), arn)

    def test_glewlwyd(self):
        provider = OIDCProvider({"alice": ["dev", "sales"], "bob": []}, [REDIRECT]).start()
        self.addCleanup(provider.close)
        mappings = [mapping("dev", "readonly")]
        arn = self.register(provider.issuer, audience=PUBLIC_CLIENT, mappings=mappings)
        with self.refused():
            self.exchange(provider.id_token("bob"), arn)
        provider.rotate_key()
        file = self.cluster.directory / "token"
        file.write_text(provider.id_token("alice") + "\n")
        environment = {k: v for k, v in self.cluster.client_environment().items() if "ACCESS_KEY" not in k}
        environment |= {
            "HOME": str(self.cluster.directory),
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_ENDPOINT_URL": self.cluster.endpoint,
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(file),
        }
        for role in arn, create_role(self.root_iam, trust(arn), attach=["readonly"])["Arn"]:
            environment["AWS_ROLE_ARN"] = role
            self.assertIn(self.name, subprocess.check_output(["aws", "s3", "ls"], env=environment, text=True))
        for client in {"clientId": PUBLIC_CLIENT}, {"clientId": CONFIDENTIAL_CLIENT, "clientSecret": CLIENT_SECRET}:
            self.put_settings(self.root_key, arn, mappings=mappings, console=client)
            started = sso(self.cluster, "start", provider=arn.split("/", 1)[1], redirectUri=REDIRECT)
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(started["url"]).query))
            session = sso(self.cluster, "finish", flow=started["flow"], **provider.authorize("alice", **query))
            self.assertEqual((session["name"], self.rights(session_key(session))), ("alice", "r"))
        provider.stop()
        with self.fails("IDPCommunicationError", "connection refused"):
            sso(self.cluster, "start", provider=arn.split("/", 1)[1], redirectUri=REDIRECT)
