"""A cluster with the users alice, bob and carol, for tests of access control."""

import contextlib
import json
import secrets

from botocore import UNSIGNED
from botocore.exceptions import ClientError

from cluster import Cluster, s3_client
from cluster_case import ClusterCase
from raw_s3 import RawS3

ADMIN = "/-/admin/v1"


def statement(effect, actions, resources, principal=None, **more):
    """Resources are given without `arn:aws:s3:::`; a principal is a user's name or `*`."""
    result = {"Effect": effect, "Resource": [f"arn:aws:s3:::{r}" for r in resources], **more}
    if actions:
        result["Action"] = actions
    if principal:
        result["Principal"] = "*" if principal == "*" else {"AWS": f"arn:aws:iam::{principal}:root"}
    return result


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


class AccessCase(ClusterCase):
    @classmethod
    def make_cluster(cls, **settings):
        return Cluster(cls.__name__.lower(), coordinators=1, storage=3, **settings)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.keys = {}
            for name in ("alice", "bob", "carol"):
                cls.admin("POST", "/users", {"name": name})
                cls.keys[name] = cls.new_key(name)
            cls.alice, cls.bob, cls.carol = (cls.client(key) for key in cls.keys.values())
            cls.root = cls.cluster.s3()
            cls.anonymous = cls.client(("", ""), signature_version=UNSIGNED)
        except BaseException:
            cls.cluster.close(keep=True)
            raise

    @classmethod
    def admin(cls, method, path, body=None):
        root = RawS3(cls.cluster.endpoint, cls.cluster.access_key, cls.cluster.secret_key)
        answer = root.request(method, ADMIN + path, body=json.dumps(body).encode() if body else b"")
        assert answer.status < 300, answer.body
        return json.loads(answer.body or "{}")

    @classmethod
    def new_key(cls, user, document=None):
        body = {"label": "", **({"policy": document} if document else {})}
        key = cls.admin("POST", f"/users/{user}/keys", body)
        return key["id"], key["secret"]

    @classmethod
    def client(cls, key, gateway=0, **options):
        options.setdefault("signature_version", "s3v4")
        return s3_client(cls.cluster.endpoints[gateway], *key, **options)

    def new_bucket(self, client=None, **options):
        """Of alice, unless another client is given."""
        name = f"access-{secrets.token_hex(6)}"
        (client or self.alice).create_bucket(Bucket=name, **options)
        return name

    @contextlib.contextmanager
    def refused(self, code="AccessDenied"):
        with self.assertRaises(ClientError) as caught:
            yield
        self.assertEqual(caught.exception.response["Error"]["Code"], code)
