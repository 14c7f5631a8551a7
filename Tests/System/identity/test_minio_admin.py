"""Users, groups, policies and service accounts through MinIO's admin API, compared with a real MinIO."""

import contextlib
import datetime
import http.client
import json
from concurrent.futures import ThreadPoolExecutor

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from minio.error import MinioAdminException

from cluster import wait_until
from iam_case import aws_client, create_role, create_user, key_of, trust
from minio_admin_case import API, POLICIES, SECRET, AdminCase, encrypted
from minio_rights import ALL, EXACT, NARROWED, allow, deny, document, send

INIT = """
user add s app password-1
user add s member password-1
policy create s plain plain.json
policy create s home home.json
policy attach s plain --user app
group add s staff member
policy attach s home readonly --group staff
user svcacct add s app --access-key job --secret-key password-1 --policy prefix-only.json
accesskey create s member --access-key inherits --secret-key password-1
"""

READS_AND_MISTAKES = """
user info s app
user info s member
user list s
group info s staff
group list s
policy list s
policy info s plain
policy info s writeonly
policy info s consoleAdmin
policy entities s
policy entities s --user member --group staff --policy plain
user policy s app
user svcacct info s job
user svcacct list s app
user info s nobody
user info s job
user remove s nobody
user remove s job
user disable s nobody
user add s ab password-1
user add s short secret
user add s job password-1
user add s a=b password-1
group add s staff nobody
group info s nothing
group remove s staff
group remove s nothing
policy info s nothing
policy remove s plain
policy remove s nothing
policy attach s nothing --user app
policy attach s readonly,writeonly --user app
policy attach s plain --user nobody
policy attach s plain --group nothing
policy detach s home --user app
policy create s bad misspelt.json
policy create s bad lower-case.json
user svcacct add s nobody
user svcacct add s app --access-key member --secret-key password-1
user svcacct info s nothing
user svcacct remove s nothing
"""

CHANGES = """
user disable s app; group disable s staff
user enable s app; group enable s staff
policy create s plain long.json; policy detach s readonly --group staff
policy attach s writeonly --user member; policy create s writeonly tagged.json
policy create s plain deny-plain.json; user svcacct disable s inherits
user svcacct edit s job --policy wildcards.json --name nightly; user svcacct enable s inherits
user add s app password-2; group remove s staff member; group remove s staff
user remove s app; policy remove s plain; user add s app password-1
"""

KEYS = {"app": "app", "job": "app", "member": "member", "inherits": "member"}


class Everyday(AdminCase):
    def test_a_script_leaves_the_same_access_decisions(self):
        self.on_both(INIT)
        for key, user in KEYS.items():
            self.assertTrue(self.compare(key, user))
        for key, status in ("member", 404), ("job", 403):
            for url in self.source.url, self.cluster.endpoint:
                self.assertEqual(send(url, (key, SECRET), "HEAD", "/data/missing")[0], status, (key, url))

    def test_self_service_gains_nothing(self):
        ann = self.user("ann", "readonly")
        ann.add_service_account(access_key="wide", secret_key=SECRET, policy=document([ALL]))
        self.assertEqual((self.get("wide"), self.get("wide", "/data")), (200, 403))
        expiry = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)).isoformat()
        ann.add_service_account(access_key="expiring", secret_key=SECRET, expiration=expiry)
        session = key_of(aws_client("sts", self.cluster.endpoint, ("ann", SECRET)).get_session_token())
        for restricted in self.sdk("wide"), self.sdk("expiring"), self.sdk(*session):
            with self.fails("AccessDenied"):
                restricted.add_service_account()
            with self.fails("AccessDenied"):
                restricted.user_add("ann", "password-2")
        with self.fails("AccessDenied"):
            ann.update_service_account(access_key="wide", name="other")
        with self.fails("AccessDenied"):
            ann.policy_set("readwrite", user="ann")
        with self.fails("XMinioInvalidIAMCredentials"):
            ann.add_service_account(access_key=self.key[0], secret_key=SECRET)
        self.assertEqual(self.mc(f"user svcacct add s {self.key[0]}", ("ann", SECRET)), (1, ["AccessDenied"]))

        # A policy may name a user that does not exist yet.
        arn = [f"arn:aws:iam::dstorage:user/{name}" for name in ("wide", "given")]
        self.mc(f"user svcacct add s ann --access-key given --secret-key {SECRET}")
        self.new.create_bucket(Bucket="named")
        statements = [
            {**allow("ListBucket", "named"), "Principal": {"AWS": arn}},
            {**deny("GetObject", "named/*", ArnNotEquals={"aws:PrincipalArn": arn}), "Principal": "*"},
        ]
        self.new.put_object(Bucket="named", Key="a")
        self.new.put_bucket_policy(Bucket="named", Policy=json.dumps(document(statements)))
        self.assertEqual((self.get("wide", "/named"), self.get("wide", "/named/a")), (403, 403))
        self.assertEqual((self.get("given", "/named"), self.get("given", "/named/a")), (200, 200))

        ann.delete_service_account("wide")
        ann.user_add("ann", "password-2")
        self.assertEqual((self.get("wide"), self.get("ann"), self.get("ann", secret="password-2")), (403, 403, 200))

    def test_audit(self):
        self.user("audited", "readonly")
        self.assertEqual(send(self.cluster.endpoint, ("audited", SECRET), "GET", API + "/groups")[0], 403)
        self.cluster.nodes[0].wait_for_log(f"Admin GET {API}/groups")
        log = self.cluster.nodes[0].log.read_text()
        records = [json.loads(line) for line in log.splitlines() if '"audited"' in line]
        self.assertEqual(
            [(one["operation"], one.get("resource"), one.get("related"), one["outcome"]) for one in records],
            [
                (f"Admin PUT {API}/add-user", "audited", None, "success"),
                (f"Admin PUT {API}/set-user-or-group-policy", "audited", "readonly", "success"),
                (f"Admin GET {API}/groups", None, None, "denied"),
            ],
        )
        self.assertNotIn(SECRET, log)


class Scripts(AdminCase):
    def test_commands_answer_as_in_minio(self):
        self.on_both(INIT)
        self.on_both(INIT)
        self.on_both(READS_AND_MISTAKES)
        for line in CHANGES.strip().splitlines():
            self.on_both(line)
            for key, user in KEYS.items():
                with self.subTest(after=line, key=key):
                    if key == "app" and "password-2" in line:
                        self.assertEqual(self.get(key, "/data"), 403)
                    else:
                        self.compare(key, user)


class Meanings(AdminCase):
    def test_policies(self):
        # The import's tests cover the translation itself.
        for name in ("objects-only", "by-id", "long", "readwrite", "diagnostics", "consoleAdmin"):
            if name in EXACT:
                self.on_both(f"policy create s {name} {name}.json")
            self.on_both(f"user add s {name} {SECRET}; policy attach s {name} --user {name}")
            self.compare(name, name)
        self.cluster.nodes[0].wait_for_log("MinIO policy grants less here than in MinIO")
        self.assertEqual(json.loads(self.root.policy_info("long")), document(EXACT["long"]))

    def test_names_that_iam_does_not_allow(self):
        self.on_both("policy create s home home.json")
        for name in ("Carol", "carol", "jürgen", "team/app", "x" * 100):
            self.on_both(f"user add s {name} {SECRET}; policy attach s home --user {name}; user info s {name}")
            self.assertTrue(self.compare(name, name))

    def test_actions_that_only_minio_has(self):
        for name in (
            "HeadBucket", "ListenNotification", "ListenBucketNotification", "ResetBucketReplicationState",
            "PutObjectFanOut", "RestoreObject", "GetObjectVersionForReplication", "ForceDeleteBucket",
            "GetBucketCors", "PutBucketCors", "DeleteBucketCors",
        ):
            with self.subTest(name=name):
                self.root.policy_add("rare", policy=document([allow(name)]))
                self.assertIn(name, self.root.policy_info("rare"))

    def test_a_key_policy_needs_no_version(self):
        self.root.add_service_account(access_key="bare", secret_key=SECRET, policy={"Statement": EXACT["prefix-only"]})
        self.assertEqual((self.get("bare", "/data/open/a"), self.get("bare")), (200, 403))

    def test_without_the_argon2_library(self):
        node, broken = self.cluster.nodes[0], self.source.directory / "libargon2.so.1"
        broken.touch()
        node.terminate()
        node.environment["LD_LIBRARY_PATH"] = str(broken.parent)
        self.cluster.wait_ready([node.start()])
        with self.assertRaisesRegex(MinioAdminException, "cannot load libargon2"):
            self.root.user_add("late", SECRET)
        broken.unlink()
        self.user("late", "readonly")
        self.assertEqual(self.get("late"), 200)

    def test_policies_without_an_equivalent_are_refused(self):
        for name in ("type-allow", "groups-deny", "variable-deny"):
            with self.fails("XMinioMalformedIAMPolicy"):
                self.root.policy_add(name, policy=document(NARROWED[name]))


class Clients(AdminCase):
    nodes = 3

    def test_service_accounts_change_on_every_gateway(self):
        policy = document(EXACT["prefix-only"])
        created = json.loads(self.root.add_service_account(name="ci", description="Builds"))["credentials"]
        key, secret = created["accessKey"], created["secretKey"]

        def reads():
            return [self.get(key, f"/data/{folder}/a", secret, gateway=2) for folder in ("open", "secret")]

        self.assertEqual(reads(), [200, 200])
        for change, expected in (
            ({"policy": policy}, [200, 403]), ({"status": "off"}, [403, 403]), ({"status": "on"}, [200, 403]),
        ):
            self.root.update_service_account(access_key=key, **change)
            self.assertEqual(reads(), expected, change)
        info = json.loads(self.root.get_service_account(key))
        self.assertEqual(
            (info["parentUser"], info["name"], info["description"], json.loads(info["policy"])),
            (self.key[0], "ci", "Builds", policy),
        )
        self.assertIn(key, self.root.list_service_account(self.key[0]))
        self.assertIn(key, str(self.mc("accesskey list s")))
        self.assertEqual(self.mc(f"accesskey info s {key}")[1][0]["name"], "ci")
        self.root.update_service_account(access_key=key, policy={"Version": "", "Statement": None})
        self.assertEqual(reads(), [200, 200])
        self.root.update_service_account(access_key=key, secret_key=SECRET)
        self.assertEqual((reads(), self.get(key)), ([403, 403], 200))
        expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=10)
        self.root.update_service_account(access_key=key, expiration=expiry.isoformat())
        wait_until("the key expires", lambda: self.get(key) == 403)

    def test_concurrent_scripts(self):
        def run(number):
            admin = self.sdk(*self.key, gateway=number % 3)
            admin.user_add("shared", f"password-{number}")
            admin.user_add(f"worker{number}", SECRET)
            admin.group_add("workers", [f"worker{number}", "shared"])
            admin.policy_set("readonly", group="workers")

        with ThreadPoolExecutor(9) as pool:
            list(pool.map(run, range(9)))
        self.assertEqual(len(json.loads(self.root.group_info("workers"))["members"]), 10)
        self.assertEqual([self.get("shared", secret=f"password-{number}") for number in range(9)].count(200), 1)

    def test_admin_rights(self):
        self.root.policy_add("no-keys", policy=document(POLICIES["no-keys"]))
        self.user("chief", "administrator").add_service_account(access_key="deputy", secret_key=SECRET)
        self.sdk("deputy").user_add("hired", SECRET)
        viewer, barred = self.user("watcher", "viewer"), self.user("barred", "no-keys")
        self.assertIn("hired", json.loads(viewer.user_list()))
        self.assertEqual([one["user"] for one in self.mc("accesskey list s", ("barred", SECRET))[1]], ["barred"])
        self.cluster.dstnode("account", "create", "tenant")
        issued = json.loads(self.cluster.dstnode("key", "create", "--account", "tenant", "--json").stdout)
        tenant = self.sdk(issued["id"], issued["secret"])
        guard = create_user(self.iam, {"Effect": "Allow", "Action": "admin:DisableAccess", "Resource": "*"})
        guard = self.sdk(*guard["Key"])
        guard.user_disable("hired")
        for caller in viewer, barred, tenant, guard:
            for method, *arguments in (
                ("user_add", "chief", SECRET), ("user_remove", "chief"), ("user_enable", "hired"),
                ("group_add", "team", ["watcher"]), ("group_enable", "team"), ("policy_remove", "no-keys"),
                ("attach_policy", ["administrator"], "watcher"), ("delete_service_account", "deputy"),
            ):
                with self.subTest(method=method), self.fails("AccessDenied"):
                    getattr(caller, method)(*arguments)
        for caller in barred, tenant, guard:
            for method, *arguments in (
                ("add_service_account",), ("user_list",), ("policy_list",), ("user_info", "chief"),
                ("get_service_account", "deputy"), ("list_service_account", "chief"),
            ):
                with self.subTest(method=method), self.fails("AccessDenied"):
                    getattr(caller, method)(*arguments)
        with self.fails("XMinioInvalidIAMCredentials"):
            self.root.user_add(issued["id"], SECRET)
        self.root.user_disable("chief")
        for request in self.sdk("deputy").user_list, self.sdk("deputy").add_service_account:
            with self.fails("AccessDenied"):
                request()

    def test_one_population(self):
        native = create_user(self.iam, name="native")["Key"]
        self.root.attach_policy(["readonly"], user="native")
        self.assertEqual(self.get(native[0], secret=native[1]), 200)
        self.root.user_remove("native")
        self.assertEqual(self.get(native[0], secret=native[1]), 403)
        self.user("local", "readonly")
        self.assertEqual(self.iam.list_access_keys(UserName="local")["AccessKeyMetadata"][0]["AccessKeyId"], "local")

        for line in (*INIT.strip().splitlines(), "user disable s app", "group disable s staff"):
            self.source.mc("admin", *line.replace(" s ", " source ").split())
        self.source.mc("admin", "cluster", "iam", "export", "source", "--output", "iam.zip")
        command = ("import-iam", self.source.directory / "iam.zip", "--allow-bucket=*")
        self.root.policy_add("plain", policy=document([ALL]))
        self.assertIn("would replace the policy plain", self.migrate(*command, code=1).stderr)
        self.root.policy_remove("plain")
        self.migrate(*command[:-1])
        self.assertEqual(self.get("local"), 200)
        self.user("later", "readwrite")
        for policy in document([ALL]), document([ALL, deny("PutObject")]):
            self.root.policy_add("readwrite", policy=policy)
            self.assertEqual(self.get("later"), 403, "the bucket did not come from MinIO")
        self.migrate(*command)
        self.assertEqual((self.get("local"), self.get("job", "/data/open/a"), self.get("inherits")), (200, 403, 403))
        self.on_both("user info s app; policy info s home; user svcacct info s job")
        self.on_both("user enable s app; group enable s staff; group info s staff")
        for key, user in KEYS.items():
            self.assertTrue(self.compare(key, user))

    def test_bodies(self):
        def add(body, key=self.key, api=API):
            status, text = send(self.cluster.endpoint, key, "PUT", api + "/add-user?accessKey=raw", body=body)
            return status, text and json.loads(text)["Code"]

        plain = json.dumps({"secretKey": SECRET, "status": "enabled"}).encode()
        for scheme in 1, 2:
            body = encrypted(plain, self.key[1], scheme)
            self.assertEqual(add(body), (200, b""))
        unknown = encrypted(plain.replace(b"status", b"state"), self.key[1], 2)
        for damaged in b"", plain, body[:-1], body + b"x", encrypted(plain, "another", 2), unknown:
            self.assertEqual(add(damaged), (400, "XMinioAdminConfigBadJSON"))
        self.assertEqual(add(body, key=None), (403, "AccessDenied"))
        self.assertEqual(add(body, key=(self.key[0], "wrong")), (403, "SignatureDoesNotMatch"))
        self.assertEqual(add(body, api="/minio/admin/v4")[0], 426)
        # Several fragments in each direction.
        names = [letter * 1000 for letter in "abcdefghijklmnopq"]
        for name in names:
            self.root.policy_add(name, policy=document([ALL]))
        self.assertEqual(json.loads(self.root.attach_policy(names, user="raw"))["policiesAttached"], names)

    def test_a_bucket_named_minio(self):
        self.new.create_bucket(Bucket="minio")
        self.addCleanup(self.new.delete_bucket, Bucket="minio")
        with self.refused("NotImplemented"):
            self.new.put_object(Bucket="minio", Key="admin/v3/update-group-members", Body=b'{"group":"uploaded"}')
        with self.assertRaisesRegex(MinioAdminException, "NotImplemented"):
            self.sdk(*self.key, region="us-east-1").group_add("uploaded", [])
        self.root.group_add("made", [])
        groups = json.loads(self.sdk(*self.key, region="us-east-1").group_list())
        self.assertEqual({"made", "uploaded"} & set(groups), {"made"})


class Revocation(AdminCase):
    def test_a_request_in_flight_ends_with_its_secret(self):
        self.user("slow", "readonly")
        target, url = API + "/add-user?accessKey=slow", self.cluster.endpoint
        body = encrypted(json.dumps({"secretKey": SECRET, "status": "enabled"}).encode(), SECRET, 2)
        request = AWSRequest("PUT", url + target, {"content-length": str(len(body))}, body)
        S3SigV4Auth(Credentials("slow", SECRET), "s3", "us-east-1").add_auth(request)
        with contextlib.closing(http.client.HTTPConnection(url.removeprefix("http://"), timeout=60)) as connection:
            connection.request("PUT", target, headers={**request.headers, "expect": "100-continue"})
            self.assertIn(b"100 Continue", connection.sock.recv(4096))
            self.root.user_add("slow", "password-2")
            connection.send(body)
            self.assertEqual(connection.getresponse().status, 403)
        self.assertEqual((self.get("slow"), self.get("slow", secret="password-2")), (403, 200))

    def test_role_sessions(self):
        self.user("actor", "writeonly").add_service_account(access_key="acting", secret_key=SECRET)
        self.root.group_add("cast", ["actor"])
        role = create_role(self.iam, trust(self.iam.get_user(UserName="actor")["User"]["Arn"]), attach=["readonly"])
        sts = aws_client("sts", self.cluster.endpoint, ("acting", SECRET))
        session = key_of(sts.assume_role(RoleArn=role["Arn"], RoleSessionName="one"))
        for change, name, status in (
            (self.root.user_disable, "actor", 403), (self.root.user_enable, "actor", 200),
            (self.root.group_disable, "cast", 403), (self.root.group_enable, "cast", 200),
        ):
            change(name)
            self.assertEqual(send(self.cluster.endpoint, session, "GET", "/data")[0], status, change)
        self.root.policy_add("quarantine", policy=document([{**deny("*"), "Action": "*"}]))
        self.root.policy_set("quarantine", user="actor")
        with self.refused("AccessDenied"):
            sts.assume_role(RoleArn=role["Arn"], RoleSessionName="two")

    def test_sessions_end_when_a_key_loses_its_policy(self):
        self.user("wide", "readwrite")
        (self.source.directory / "empty.json").write_text("{}")
        self.mc("user svcacct add s wide --access-key narrow --secret-key password-1 --policy prefix-only.json")
        sts = aws_client("sts", self.cluster.endpoint, ("narrow", SECRET))
        session = key_of(sts.get_session_token())
        self.assertEqual(send(self.cluster.endpoint, session, "GET", "/data/open/a")[0], 200)
        self.assertEqual(self.mc("user svcacct edit s narrow --policy empty.json")[0], 0)
        self.assertEqual(self.get("narrow"), 200)
        self.assertIn(send(self.cluster.endpoint, session, "GET", "/data/secret/a")[0], (400, 403))

    def test_a_status_covers_all_keys_of_the_user(self):
        self.user("leaver", "readonly").add_service_account(access_key="leaver-job", secret_key=SECRET)
        for key, status in ("leaver", "enabled"), ("leaver-job", "disabled"):
            self.cluster.dstnode("key", "disable", key).check_returncode()
            self.assertEqual(json.loads(self.root.user_info("leaver"))["status"], status)
        self.cluster.dstnode("key", "expire", "leaver", "--in", "1s").check_returncode()
        self.cluster.dstnode("key", "enable", "leaver").check_returncode()
        wait_until("the key has expired", lambda: self.get("leaver") != 200)
        for change in lambda: self.root.user_enable("leaver"), lambda: self.root.user_add("leaver", SECRET):
            with self.assertRaisesRegex(MinioAdminException, "has expired"):
                change()

    def test_provisioning_enables_no_user(self):
        self.user("declared", "readonly").add_service_account(access_key="declared-job", secret_key=SECRET)
        self.root.user_disable("declared")
        path = self.source.directory / "provision.json"
        user = {"name": "declared", "inline_policies": {"all": document([ALL])}}
        path.write_text(json.dumps({"iam": {"users": [user]}}))
        done = self.cluster.dstnode("apply", str(path))
        self.assertEqual((done.returncode, self.get("declared-job", "/data")), (0, 403), done)
        self.root.user_enable("declared")
        self.assertEqual(self.get("declared-job", "/data"), 200)

    def test_service_accounts_of_a_former_root_key(self):
        self.root.add_service_account(access_key="of-root", secret_key=SECRET)
        holder = next(one["UserName"] for one in self.iam.list_users()["Users"] if "root" in one["UserName"])
        with self.fails("XMinioInvalidIAMCredentials"):
            self.root.user_add(holder, SECRET)
        node = self.cluster.nodes[0]
        for root, status in ("another-root", 403), (self.key[0], 200):
            node.terminate()
            node.environment["ROOT_ACCESS_KEY"] = root
            self.cluster.wait_ready([node.start()])
            self.assertEqual(self.get("of-root"), status)

    def test_admin_actions_in_policies(self):
        with self.fails("AccessDenied"):
            self.user("bare", "").add_service_account()
        self.root.policy_add("no-groups", policy=document([{"Effect": "Deny", "Action": "admin:EnableGroup"}]))
        with self.fails("AccessDenied"):
            self.user("almost", "administrator,no-groups").group_enable("any")
        with self.fails("XMinioIAMPolicyInUse"):
            self.root.policy_add("administrator", policy=document([ALL]))
        for name, status in ("diagnostics", 200), ("consoleAdmin", 200), ("readwrite", 403):
            with self.assertRaisesRegex(MinioAdminException, "AccessDenied.*attach viewer"):
                self.user(name, name).user_list()
            token = self.mc("prometheus generate s", (name, SECRET))[1][0]["bearerToken"]
            headers = {"authorization": "Bearer " + token}
            self.assertEqual(send(self.cluster.endpoint, None, "GET", "/minio/v2/metrics/cluster", headers)[0], status)
