"""`dstnode migrate import-iam`, with archives that a real MinIO exports and compared with its decisions."""

import datetime
import io
import json
import secrets
import zipfile

from iam_case import aws_client, create_user
from migration_case import MigrationCase
from minio_rights import (
    ALL,
    BUCKETS,
    EXACT,
    HOME,
    NARROWED,
    NOT_ACTION,
    allow,
    allowed,
    deny,
    document,
    fill,
    send,
)

SECRET = "8 ch/r+s"
FILES = ("policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings")


def zipped(**files):
    """In the format of the export. A file that is None is left out."""
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in ({name: {} for name in FILES} | files).items():
            if content is not None:
                text = content if isinstance(content, str) else json.dumps(content)
                archive.writestr(f"iam-assets/{name}.json", text)
    return output.getvalue()


def users(policies):
    """The files for users, from the names of their policies."""
    return {
        "users": {name: {"secretKey": SECRET, "status": "enabled"} for name in policies},
        "user_mappings": {name: {"version": 1, "policy": names} for name, names in policies.items() if names},
    }


class ImportCase(MigrationCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.old_versions = {bucket: fill(cls.old, bucket) for bucket in BUCKETS}
        cls.new_versions = {bucket: fill(cls.new, bucket) for bucket in BUCKETS}
        cls.new.create_bucket(Bucket="payroll")
        cls.iam = aws_client("iam", cls.cluster.endpoint, (cls.cluster.access_key, cls.cluster.secret_key))

    def file(self, content):
        path = self.source.directory / secrets.token_hex(4)
        path.write_bytes(content)
        return str(path)

    def admin(self, command, *arguments):
        return self.source.mc("admin", *command.split(), "source", *arguments)

    def populate(self, policies, mappings, **files):
        """One run of mc instead of several for each user. Returns the archive that it loads."""
        documents = {name: document(statements) for name, statements in policies.items()}
        archive = self.file(zipped(policies=documents, **users(mappings), **files))
        self.admin("cluster iam import", archive)
        return archive

    def service_account(self, parent, key, *options, statements=None):
        if statements:
            options += ("--policy", self.file(json.dumps(document(statements)).encode()))
        self.admin("user svcacct add", parent, "--access-key", key, "--secret-key", SECRET, *options)

    def export(self):
        path = self.source.directory / f"{secrets.token_hex(4)}.zip"
        self.admin("cluster iam export", "--output", str(path))
        return path

    def run_import(self, archive, *options, code=0):
        """Returns the outcomes by kind and name."""
        buckets = [f"--allow-bucket={bucket}" for bucket in BUCKETS]
        done = self.migrate("import-iam", archive, "--json", *buckets, *options, code=code)
        self.assertNotIn(SECRET, done.stdout + done.stderr)
        return {f"{one['kind']} {one['name']}": one["outcome"] for one in json.loads(done.stdout)["entities"]}

    def get(self, key, target, secret=SECRET):
        return send(self.cluster.endpoint, key and (key, secret), "GET", target)[0]

    def compare(self, key, user=None, narrowed=False, versions=None, lost=()):
        """Returns what the key may do here."""
        credentials, user = key and (key, SECRET), user or key
        old = allowed(self.source.url, credentials, user, versions or self.old_versions)
        new = allowed(self.cluster.endpoint, credentials, user, versions or self.new_versions)
        # A documented difference: the attributes of a version need the right to read it.
        old = {one for one in old if one.replace("attributes&", "x-id=GetObject&") in old}
        with self.subTest(key=key):
            self.assertEqual(sorted(new - old), [], "rights were gained")
            if narrowed:
                self.assertLess(new, old)
            else:
                self.assertCountEqual(old - new, lost, "rights were lost")
            self.assertEqual(self.get(key, "/payroll"), 403)
            self.assertEqual(self.get(key, "/-/admin/v1/status"), 403)
        return new


class Importing(ImportCase):
    def test_credentials_keep_their_rights(self):
        self.populate({"home": HOME}, {"bob": "readonly", "ann@example.com": "home", "admin": "consoleAdmin"})
        self.service_account("admin", "backup", statements=EXACT["plain"])
        archive = self.export()
        self.assertIn("imported  user ann@example.com", self.migrate("import-iam", archive, "--dry-run").stdout)
        self.assertEqual(self.iam.list_users()["Users"], [])

        self.assertEqual(self.run_import(archive)["policy consoleAdmin"], "narrowed")
        for key in ("bob", "ann@example.com", "admin", "backup"):
            self.assertTrue(self.compare(key))
        self.assertEqual(self.get(None, "/data/open/public"), 403)
        with self.refused("AccessDenied"):
            aws_client("iam", self.cluster.endpoint, ("admin", SECRET)).list_users()
        self.assertEqual(set(self.run_import(archive).values()), {"unchanged"})

    def test_damaged_archives_change_nothing(self):
        files = users({"eve": "readwrite"})
        whole = zipped(**files)
        wide = {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": ["*"] * 30_000}]}
        before = self.iam.list_users()["Users"]
        for content, message in (
            (b"", "empty"),
            (whole[:-30], "truncated"),
            (whole[:55] + b"\xff" + whole[56:], "damaged"),
            (bytes(9 << 20), "limit of 8388608"),
            (zipped(**files, groups=" " * (17 << 20)), "the limit is 16777216"),
            (zipped(**files, groups='{"g": [' + "0," * 7_000_000 + "0]}"), "limit of 50000 values"),
            (zipped(**files, groups='{"g": "' + "a" * (2 << 20) + '"}'), "limit of 1048576 bytes"),
            (zipped(**users({f"user{n}": "readwrite" for n in range(10_001)})), "limit of 10000 entries"),
            (zipped(**files, groups={"g" * 2000: {}}), "limit of 1024 bytes in a name"),
            (zipped(**files, policies=dict.fromkeys("abcdefg", wide)), "over 200000 statements"),
            (zipped(**files, group_mappings={"g": {"policy": "a," * 2000}}), "limit of 1000 policies"),
            (zipped(**files, groups="{}" + " " * (15 << 20), svcaccts="{}" + " " * (15 << 20)), "bytes in all files"),
            (zipped(**files, group_mappings=None), "group_mappings.json: the file is missing"),
            (zipped(**files, svcaccts='{"a": {"secretKey": "' + SECRET), "invalid JSON"),
            (zipped(**files, groups={"g": {"status": "paused", "members": []}}), "expected disabled or"),
        ):
            error = self.migrate("import-iam", self.file(content), code=1).stderr
            self.assertIn(message, error)
            self.assertNotIn(SECRET, error)
        self.assertIn("no account", self.migrate("import-iam", self.file(whole), "--account", "none", code=1).stderr)
        self.assertEqual(self.iam.list_users()["Users"], before)


class AllRights(ImportCase):
    def test_policies(self):
        policies = EXACT | NARROWED
        names = [*policies, "readwrite", "writeonly", "diagnostics"]
        self.populate(policies, {name: name for name in names})
        outcomes = self.run_import(self.export())
        for name in names:
            self.compare(name, narrowed=name in NARROWED)
        self.assertEqual({outcomes[f"user {name}"] for name in NARROWED}, {"narrowed"})

    def test_not_action(self):
        # This release of MinIO evaluates NotAction, but exports nothing while a policy has it.
        self.addCleanup(self.populate, {name: [ALL] for name in NOT_ACTION}, {})
        self.run_import(self.populate(NOT_ACTION, {name: name for name in NOT_ACTION}))
        for name in NOT_ACTION:
            self.assertTrue(self.compare(name))

    def test_principals(self):
        odd = ["Carol", "carol", "o'neil#1", "jürgen", "team/app", "DSTKEY", "x" * 100]
        groups = {"staff": ["member", "suspended", *odd], "former": ["suspended"]}
        self.populate(
            {"home": HOME}, {name: "" for name in groups["staff"]} | {"off": "readwrite", "suspended": "readonly"},
            groups={name: {"status": "enabled", "members": members} for name, members in groups.items()},
            group_mappings={"staff": {"policy": "home"}, "former": {"policy": "readwrite"}},
        )
        root = self.source.access_key
        working = {"inherits": ("member", None), "wider": ("member", [ALL]), "of-root": (root, None)}
        working |= {"root-home": (root, HOME), "of-renamed": ("carol", HOME)}
        idle = {"of-off": ("off", None), "of-suspended": ("suspended", None), "paused": ("member", None)}
        idle["admin-only"] = (root, [{"Effect": "Allow", "Action": ["admin:*"]}])
        for key, (parent, statements) in (working | idle).items():
            self.service_account(parent, key, statements=statements)
        expiry = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=2)
        self.service_account("member", "expiring", "--expiry", expiry.isoformat())
        self.admin("user svcacct disable", "paused")
        self.admin("user disable", "off")
        self.admin("group disable", "former")
        self.run_import(self.export())
        for key in ("member", *odd):
            self.assertTrue(self.compare(key), key)
        for key, (parent, _) in working.items():
            self.assertTrue(self.compare(key, parent), key)
        for key in ("off", "suspended", *idle):
            self.assertFalse(self.compare(key), key)
        keys = {key["id"]: key for key in json.loads(self.cluster.dstnode("key", "list", "--json").stdout)["keys"]}
        self.assertEqual(keys["expiring"]["expiresMilliseconds"], expiry.timestamp() * 1000)

    def test_bucket_policies(self):
        versions = {bucket: fill(self.old, bucket) for bucket in ("custom", "download")}
        everyone = [
            allow("GetObject* ListBucket", "custom custom/*"), allow("PutObject", "custom/open/*"),
            deny("GetObject", "custom/secret/*"),
        ]
        statements = [{**one, "Principal": "*"} for one in everyone]
        statements.append({**allow("*", "custom/*"), "Principal": {"AWS": ["stranger"]}})
        self.old.put_bucket_policy(Bucket="custom", Policy=json.dumps(document(statements)))
        self.source.mc("anonymous", "set", "download", "source/download")
        self.populate({}, {"stranger": "", "reader": "readonly"})
        self.start("--bucket", "custom", "--bucket", "download", "--wait")
        self.run_import(self.export())
        self.assertFalse(self.compare("stranger", versions=versions))
        self.assertIn("GET custom/secret/a", self.compare("reader", versions=versions))
        # The documented differences: ACL headers, and versions under a policy that keeps its statements.
        lost = [
            "PUT custom/open/public", "GET download?versions", "GET download/open/a?x-id=GetObject&versionId={version}",
        ]
        self.compare(None, "anonymous", versions=versions, lost=lost)


class Repeating(ImportCase):
    def test_reduced_rights(self):
        self.populate({"app": [ALL]}, {name: "readwrite" for name in ("gone", "detached", "kept")} | {"app": "app"})
        for key in ("limited", "rotated", "deleted", "stopped"):
            self.service_account("kept", key)
        self.run_import(self.export())
        keys = ("gone", "detached", "app", "limited", "rotated", "deleted", "stopped")
        self.assertEqual({self.get(key, "/data/secret/a") for key in keys}, {200})
        self.assertEqual(send(self.cluster.endpoint, ("kept", SECRET), "PUT", "/later")[0], 200)

        less = self.file(json.dumps(document([allow("GetObject", "data/open/*")])).encode())
        self.admin("policy create", "app", less)
        self.admin("user remove", "gone")
        self.admin("policy detach", "readwrite", "--user", "detached")
        self.admin("user svcacct edit", "limited", "--policy", less)
        self.admin("user svcacct edit", "rotated", "--secret-key", "another-secret")
        self.admin("user svcacct remove", "deleted")
        self.cluster.dstnode("key", "disable", "stopped")
        self.assertEqual(self.run_import(self.export())["user gone"], "removed")
        self.assertEqual({self.get(key, "/data/secret/a") for key in keys}, {403})
        self.assertEqual({self.get(key, "/data/open/a") for key in ("app", "limited")}, {200})
        self.assertEqual(self.get("rotated", "/later", "another-secret"), 200)

    def test_existing_entities_are_left_alone(self):
        local = create_user(self.iam, name="Dave", attach=["administrator"])["Key"]
        taken = ["dave", local[0], self.cluster.access_key]
        external = {"parent": "uid=a", "secretKey": SECRET, "status": "on"}
        external["claims"] = {"ldapUser": "uid=a", "sa-policy": "inherited-policy"}
        files = users({name: "all" for name in (*taken, "free")})
        archive = self.file(zipped(policies={"all": document([ALL])}, svcaccts={"ldap": external}, **files))
        outcomes = self.run_import(archive, code=2)
        self.assertEqual(list(outcomes.values()).count("skipped"), 4)
        self.assertEqual({self.get(key, "/data") for key in (*taken, "ldap")}, {403})
        self.assertEqual((self.get("free", "/data"), self.get(local[0], "/payroll", local[1])), (200, 200))

    def test_thousands_of_users_in_another_account(self):
        self.cluster.dstnode("account", "create", "tenant")
        policies = {f"p{number}": document([allow("*", f"bucket-{number}/*")]) for number in range(1600)}
        mappings = {f"user{number}": f"p{number % 1600}" for number in range(5100)}
        mappings["many"] = ",".join(list(policies)[:200])
        groups = {f"g{number}": {"status": "enabled", "members": ["many"]} for number in range(30)}
        archive = self.file(zipped(policies=policies, groups=groups, **users(mappings)))
        self.assertEqual(set(self.run_import(archive, "--account", "tenant").values()), {"imported"})
        for number in (198, 199):
            self.assertEqual(send(self.cluster.endpoint, ("many", SECRET), "PUT", f"/bucket-{number}")[0], 200)
        self.assertEqual([self.get(key, "/bucket-199") for key in ("user4999", "user5000")], [200, 403])
        pages = aws_client("s3", self.cluster.endpoint, ("many", SECRET)).get_paginator("list_buckets")
        names = [[one["Name"] for one in page["Buckets"]] for page in pages.paginate(MaxBuckets=1)]
        self.assertEqual(names, [["bucket-198"], ["bucket-199"]])
        self.assertEqual(set(self.run_import(archive, "--account", "tenant").values()), {"unchanged"})
