"""The base of the tests of MinIO's admin API: a cluster, a real MinIO, and clients for both."""

import contextlib
import hashlib
import json
import os
import shlex
import subprocess

from argon2.low_level import Type, hash_secret_raw
from Crypto.Cipher import AES, ChaCha20_Poly1305
from minio import MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException

from all_in_one import AllInOneCluster
from iam_case import aws_client
from migration_case import MigrationCase
from minio_rights import ALL, EXACT, HOME, allowed, deny, document, fill, send
from source_stores import installed

SECRET = "password-1"
API = "/minio/admin/v3"
POLICIES = EXACT | {
    "home": HOME,
    "misspelt": [ALL, deny("GetObjekt")],
    "lower-case": [ALL, deny("getobject")],
    "no-keys": [ALL, {"Effect": "Deny", "Action": ["admin:CreateServiceAccount"]}],
}


def comparable(value):
    """A response without its times, its wording of errors and the order of its lists."""
    if isinstance(value, list):
        return sorted(map(comparable, value), key=lambda one: json.dumps(one, sort_keys=True))
    if not isinstance(value, dict):
        return value
    if value.get("status") == "error":
        return value["error"]["cause"]["error"].get("Code")
    ignored = ("timestamp", "CreateDate", "UpdateDate")
    return {name: comparable(one) for name, one in value.items() if name not in ignored}


def encrypted(plain, secret, scheme):
    """A body of one fragment, in the schemes that the Python SDK does not write."""
    salt, nonce = os.urandom(32), os.urandom(8)
    if scheme == 2:
        key = hashlib.pbkdf2_hmac("sha256", secret.encode(), salt, 8192)
    else:
        key = hash_secret_raw(secret.encode(), salt, 1, 65536, 4, 32, Type.ID)

    def cipher(number):
        full = nonce + number.to_bytes(4, "little")
        return AES.new(key, AES.MODE_GCM, full) if scheme == 2 else ChaCha20_Poly1305.new(key=key, nonce=full)

    fragment = cipher(1)
    fragment.update(b"\x80" + cipher(0).digest())
    return salt + bytes([scheme]) + nonce + b"".join(fragment.encrypt_and_digest(plain))


class AdminCase(MigrationCase):
    nodes = 1

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster(cls.__name__.lower(), cls.nodes, GATEWAY_MEMORY="96MiB", S3_REGION="us-east-1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.key = (cls.cluster.access_key, cls.cluster.secret_key)
        cls.root, cls.iam = cls.sdk(*cls.key), aws_client("iam", cls.cluster.endpoint, cls.key)
        cls.old_versions, cls.new_versions = ({"data": fill(s3, "data")} for s3 in (cls.old, cls.new))
        for name, statements in POLICIES.items():
            text = json.dumps(document(statements), separators=(",", ":"))
            (cls.source.directory / f"{name}.json").write_text(text)

    @classmethod
    def sdk(cls, key, secret=SECRET, token=None, gateway=0, region=""):
        address = cls.cluster.endpoints[gateway].removeprefix("http://")
        return MinioAdmin(endpoint=address, credentials=StaticProvider(key, secret, token), secure=False, region=region)

    def mc(self, line, key=None, url=None):
        """Returns the exit code and the output of `mc admin`."""
        alias = (url or self.cluster.endpoint).replace("://", "://" + ":".join(key or self.key) + "@")
        done = subprocess.run(
            [installed("MINIO_CLIENT"), "--json", "admin", *shlex.split(line)], cwd=self.source.directory,
            env={"MC_HOST_s": alias, "MC_UPDATE": "off", "HOME": str(self.source.directory), "PATH": os.defpath},
            capture_output=True, text=True, timeout=60, check=False,
        )
        return done.returncode, comparable([json.loads(one) for one in done.stdout.splitlines()])

    def on_both(self, script):
        for line in script.replace(";", "\n").strip().splitlines():
            expected = self.mc(line, (self.source.access_key, self.source.secret_key), self.source.url)
            with self.subTest(line=line):
                self.assertEqual(self.mc(line), expected)

    def compare(self, key, user):
        """Returns what the key may do."""
        old = allowed(self.source.url, (key, SECRET), user, self.old_versions)
        # A documented difference: the attributes of a version need the right to read it.
        old = {one for one in old if one.replace("attributes&", "x-id=GetObject&") in old}
        self.assertEqual(allowed(self.cluster.endpoint, (key, SECRET), user, self.new_versions), old, key)
        return old

    def get(self, key, target="/data/secret/a", secret=SECRET, gateway=0):
        return send(self.cluster.endpoints[gateway], (key, secret), "GET", target)[0]

    def user(self, name, policies):
        self.root.user_add(name, SECRET)
        self.root.policy_set(policies, user=name)
        return self.sdk(name)

    @contextlib.contextmanager
    def fails(self, code):
        with self.assertRaisesRegex(MinioAdminException, f'"Code":"{code}"'):
            yield
