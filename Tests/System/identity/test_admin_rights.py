"""Admin rights by policy, `dstnode iam`, and provisioned identities."""

import json
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from access_case import ADMIN, policy
from cluster import DSTNODE, Cluster, wait_until
from iam_case import BUILT_IN, IAMCase, allow, create_role, create_user, key_of, trust
from raw_s3 import RawS3, response
from token_issuer import TokenIssuer

DOCS = Path(__file__).resolve().parents[3] / "docs"
MANUAL = (DOCS / "access/admin-rights.md").read_text()
ACTIONS = ["admin:" + name for name in re.findall(r"(?m)^\| `([A-Z]\w+)` \|", MANUAL)]
EXAMPLE = re.search(r"(?s)```yaml\n(iam:.*?)```", (DOCS / "deploy/provisioning.md").read_text())[1]
SECRET = "s3cr3t/of+the=test"
RESERVED = """POST /keys, POST /keys/k/enable, PUT /keys/k/expiry, DELETE /keys/k/expiry, DELETE /keys/k,
    POST /keys/reseal, POST /users, POST /users/dstorage/keys, POST /users/u/enable, DELETE /users/u, POST /tokens,
    POST /provision, POST /provision/plan, POST /backups, POST /backups/b/stream, POST /backups/b/renew,
    GET /encryption/ring, POST /encryption/adopt, POST /salvage, POST /salvage/poll, POST /hold/accept-rollback,
    POST /nodes/n/remove?force, POST /nodes/n/remove?chunks-only&force, POST /erasure?force, GET /unknown"""


class RightsCase(IAMCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(cls.__name__.lower(), 1, 1, 2, REPLICATION_FACTOR=1)

    def cli(self, line, key=(), code=0, text="", gateway=0):
        variables = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"), key, strict=False))
        result = subprocess.run(
            [DSTNODE, *line.split()], input=text, capture_output=True, text=True, timeout=90, check=False,
            env={**self.cluster.client_environment(gateway), "APP_SECRET": SECRET, "SSO_SECRET": SECRET, **variables},
        )
        output = result.stdout + result.stderr
        self.assertEqual(result.returncode, code, output)
        self.assertNotIn(SECRET, output)
        return output if code else result.stdout

    def show(self, line, key=()):
        return json.loads(self.cli(line + " --json", key))

    def request(self, key, route="GET /status"):
        method, path = route.split()
        return RawS3(self.cluster.endpoint, *key).request(method, ADMIN + path)

    def logs(self):
        return "".join(node.log.read_text() for node in self.cluster.of("gateway"))

    def record(self, **fields):
        def find():
            records = map(json.loads, re.findall(r'\{"type":"audit".*\}\n', self.logs()))
            return next((record for record in records if fields.items() <= record.items()), None)

        return wait_until(f"an audit record with {fields}", find, seconds=20)


class AdminRights(RightsCase):
    def test_the_manuals_administrator_replaces_the_root_key(self):
        for line in re.findall(r"(?m)^dstnode (.*)", MANUAL):
            output = self.cli(line)
        admin = re.findall(r"=(.*)", output)
        self.assertIn("dstorage/first-admin", self.cli("key list", admin))
        account = re.fullmatch(r"arn:aws:iam::(\d{12}):user/first-admin\n", self.cli("iam whoami", admin))[1]
        self.assertIn(account, self.cli("account list", admin))
        self.assertIn("has no IAM user", self.cli("key create --iam-user nobody", admin, code=1))
        operator = re.findall(r"=(.*)", self.cli("key create --iam-user night-shift", admin))
        for line in ("hold set", "hold release", "settings set REPAIR_DELAY 20m", "iam user list --account alice"):
            self.cli(line, operator)
        self.assertIn("no BACKUP_TARGET", self.cli("backup start", operator, code=1))
        self.assertIn("administrator", self.cli("settings set BLOCK_PUBLIC_ACCESS false", operator, code=1))
        self.cli("iam user detach night-shift --group on-call", admin)
        self.assertIn("admin:GetStatus", self.cli("node list", operator, code=1, gateway=1))

    def test_a_viewer_only_reads_and_its_denials_are_audited(self):
        user = create_user(self.root_iam, attach=["viewer"])
        for line in ("node list", "bucket list", "token list", "backup list", "encryption status"):
            self.cli(line, user["Key"])
        self.assertIn("admin:SetHold is denied", self.cli("hold set", user["Key"], code=1))
        self.record(principal=user["Arn"], action="admin:SetHold", outcome="denied")
        with self.refused():
            self.client(user["Key"]).list_buckets()
        self.record(principal=user["Arn"], operation="ListBuckets", user="dstorage")

    def test_a_denied_deletion_leaves_a_backups_files(self):
        target = self.cluster.directory / "backups"
        target.mkdir()
        backup = self.show(f"backup create --to {target}")["id"]
        operator, admin = (create_user(self.root_iam, attach=[name])["Key"] for name in ("operator", "administrator"))
        self.assertIn("admin:DeleteBackup", self.cli(f"backup delete {backup}", operator, code=1))
        self.assertTrue(self.show(f"backup delete {backup}", admin)["filesDeleted"])

    def test_only_all_actions_together_yield_further_rights(self):
        for statements, missing in [
            ([allow(ACTIONS)], b"admin:Administer"),
            ([allow("admin:Administer")], b"admin:GetStatus"),
            ([allow("admin:*"), allow("admin:RunFsck", Effect="Deny")], b"admin:RunFsck"),
        ]:
            user = create_user(self.root_iam, allow("*"), *statements)
            for route in RESERVED.split(","):
                answer = self.request(user["Key"], route)
                self.assertEqual((answer.status, missing in answer.body), (403, True), route)
            iam = self.aws("iam", user["Key"])
            with self.refused():
                iam.attach_user_policy(UserName=user["UserName"], PolicyArn=BUILT_IN + "administrator")

    def test_wildcards_and_account_keys_grant_nothing(self):
        keys = [self.new_key("dstorage", text) for text in (None, policy(allow("*")), policy(allow("admin:*")))]
        keys += [create_user(iam, allow("*"))["Key"] for iam in (self.root_iam, self.alice_iam)]
        keys += [key_of(self.aws("sts", self.root_key).get_session_token()), self.keys["alice"]]
        self.assertEqual([self.request(key).status for key in keys], [403] * 7)

    def test_a_held_back_body_does_not_outlast_its_rights(self):
        user = create_user(self.root_iam, attach=["administrator"])
        raw, body = RawS3(self.cluster.endpoint, *user["Key"]), b'{"label": "late"}'
        with raw.connect() as connection:
            connection.sendall(raw.head("POST", ADMIN + "/keys", {"Expect": "100-continue"}, len(body)))
            self.assertIn(b" 100 ", connection.recv(1024))
            self.root_iam.detach_user_policy(UserName=user["UserName"], PolicyArn=BUILT_IN + "administrator")
            connection.sendall(body)
            self.assertEqual(response(connection).status, 403)

    def test_commands_take_temporary_credentials(self):
        role = create_role(self.root_iam, trust("arn:aws:iam::dstorage:root"), attach=["administrator"])
        session = self.assume(self.root_key, role)
        self.cli("iam group create by-session", session)
        self.record(principal=self.cli("iam whoami", session).strip(), operation="CreateGroup")
        self.cli("node list --session-token-file /dev/stdin", session[:2], text=session[2] + "\n")
        self.cli("node list", (*self.root_key, session[2]))
        narrow = self.assume(self.root_key, role, Policy=policy(allow("admin:Get*")))
        self.cli("node list", narrow)
        self.assertIn("session policy", self.cli("key create", narrow, code=1))

    def test_an_account_manages_its_entities(self):
        key, document = self.keys["bob"], policy(allow("s3:List*"))
        self.cli("iam policy create lists -", key, text=policy(allow("s3:Get*")))
        for _ in range(5):
            self.cli("iam policy update lists -", key, text=document)
        self.assertIn(document, self.cli("iam policy show lists", key))
        self.assertIn("did you mean lists?", self.cli("iam group create dev --policy lsts", key, code=1))
        self.cli("iam group create dev --policy lists", key)
        arn = self.show("iam user create a+b --group dev --policy writeonly", key)["arn"]
        self.aws("iam", key).put_user_policy(UserName="a+b", PolicyName="own", PolicyDocument=document)
        self.client(re.findall(r"=(.*)", self.cli("iam user create-key a+b", key))).list_buckets()
        self.assertRegex(self.cli("iam user list --account bob"), r"a\+b .* dev +writeonly +own")
        self.cli("iam role create job --trust - --policy readonly --description nightly", key, text=trust(arn))
        for line in ("update job --max-session 2h", "attach job --policy lists", "detach job --policy readonly"):
            self.cli("iam role " + line, key)
        role = self.show("iam role show job", key)
        self.assertEqual((role["policies"], role["maxSessionSeconds"], role["description"]), (["lists"], 7200, "nightly"))
        for line in ("policy delete lists", "group delete dev", "user delete a+b"):
            self.cli("iam " + line, key, code=1)
            self.cli(f"iam {line} --force", key)
        self.assertEqual(self.show("iam user list", key), {"users": []})

    def test_a_providers_settings_change_one_by_one(self):
        url = "https://127.0.0.1:1/realm"
        self.cli(f"iam provider create {url} --client-id a --console-client-id c --console-secret-file /dev/stdin", text=SECRET)
        self.cli(f"iam provider attach {url} --claim groups=cn=ops --policy operator --policy readonly")
        self.cli(f"iam provider detach {url} --claim groups=cn=ops --policy readonly")
        self.cli(f"iam provider detach {url} --claim groups=other", code=1)
        self.cli(f"iam provider update {url} --client-id b --display-name Corp")
        provider = self.show(f"iam provider show {url}")
        self.assertEqual(provider["clientIds"], ["b"])
        self.assertEqual(provider["settings"], {
            "console": {"clientId": "c", "displayName": "Corp", "hasClientSecret": True, "scopes": []},
            "mappings": [{"claim": "groups", "value": "cn=ops", "policies": ["operator"], "groups": []}],
        })
        self.cli(f"iam provider delete {url}", code=1)
        self.cli(f"iam provider delete {url} --force")
        self.assertNotIn("realm", self.cli("iam provider list"))

    def test_provisioned_identities_work(self):
        issuer = TokenIssuer()
        self.addCleanup(issuer.close)
        text = EXAMPLE.replace("https://login.example.com", issuer.url).replace("login.example.com", issuer.name)
        self.assertIn("would create iam-user reporting: groups", self.cli("apply --dry-run -", text=text))
        self.assertIn("6 changes applied", self.cli("apply -", text=text))
        self.assertEqual(self.cli("apply -", text=text, gateway=1), "nothing to change\n")
        self.record(operation="Provision create role", resource="nightly")
        self.client(("reporting", SECRET)).create_bucket(Bucket="reports")
        session = self.aws("sts", ("", "")).assume_role_with_web_identity(
            RoleArn="arn:aws:iam::dstorage:role/nightly", RoleSessionName="run",
            WebIdentityToken=issuer.token(sub="nightly-job"),
        )
        self.aws("s3", key_of(session)).put_object(Bucket="reports", Key="k")
        self.record(key="k", principal=session["AssumedRoleUser"]["Arn"], issuer=issuer.url, subject="nightly-job")
        self.assertEqual(self.request(("reporting", SECRET)).status, 200)
        self.cli("apply -", text=text.replace(", viewer", ""))
        self.assertEqual(self.request(("reporting", SECRET)).status, 403)
        self.assertNotIn(SECRET, self.logs())

    def test_two_gateways_create_each_entity_once(self):
        users = [{"name": f"u{number}", "account": "carol", "policies": "readonly"} for number in range(150)]
        text = json.dumps({"users": [{"name": "carol"}], "iam": {"users": users}})
        with ThreadPoolExecutor() as pool:
            outputs = pool.map(lambda gateway: self.cli("apply -", text=text, gateway=gateway), (0, 1))
        self.assertEqual("".join(outputs).count("created iam-user carol/"), 150)
        self.assertEqual(len(self.show("iam user list --account carol")["users"]), 150)


class WithoutRootKey(RightsCase):
    def restart(self, **settings):
        gateway = self.cluster.of("gateway")[0]
        gateway.terminate()
        gateway.environment.update(settings)
        gateway.start()
        self.cluster.wait_ready([gateway])

    def test_an_administrator_is_provisioned_and_sees_an_outage(self):
        key, file = ("boss", SECRET), self.cluster.directory / "provision.json"
        file.write_text(json.dumps({
            "iam": {"users": [{"name": name, "policies": ["administrator"]} for name in ("boss", "gone")]},
            "keys": [{"access_key": name, "iam_user": name, "secret": SECRET} for name in ("boss", "gone")],
        }))
        nobody = create_user(self.root_iam, allow("*"))["Key"]
        self.restart(ROOT_ACCESS_KEY="", ROOT_SECRET_KEY="", PROVISION_FILE=str(file))
        self.assertEqual(self.request(self.root_key).status, 403)
        self.cli("iam user delete gone --force", key)
        self.restart()
        self.assertNotIn("gone", self.cli("iam user list", key))

        self.cluster.of("coordinator")[0].kill()
        wait_until("the loss of contact", lambda: self.request(key, "GET /users").status == 503)
        self.assertTrue(json.loads(self.request(key).body)["isStale"])
        self.assertEqual(self.request(nobody).status, 403)
        for route in ("GET /encryption/ring", "POST /hold/accept-rollback"):
            self.assertEqual(self.request(key, route).status, 503)


if __name__ == "__main__":
    unittest.main()
