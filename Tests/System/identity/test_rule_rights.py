"""A rule, or a name that was imported from MinIO, gives nobody more than their policies do."""

import json

from access_case import policy, statement
from event_receivers import Webhook
from iam_case import allow, create_user
from targets import add_target, delivery_status, run, subscribe
from test_iam_import import zipped
from web_identity_case import WebIdentityCase


def whole(bucket):
    return [bucket, f"{bucket}/*"]


class Rights(WebIdentityCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        credentials = {"access-key": cls.cluster.access_key, "secret-key": cls.cluster.secret_key}
        add_target(cls.cluster, "peer", "s3", cls.cluster.endpoint, secrets=credentials)
        cls.hook = add_target(cls.cluster, "hook", "webhook", cls.enterClassContext(Webhook()).url)["arn"]

    def versioned_bucket(self):
        name = self.new_bucket(self.root)
        self.root.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        return name

    def user(self, *statements):
        """It has s3:* on the test's bucket."""
        return self.aws("s3", create_user(self.root_iam, statement("Allow", "s3:*", whole(self.name)), *statements)["Key"])

    def replicate(self, s3, destination, prefix="", bucket=None):
        rule = {"Status": "Enabled", "Prefix": prefix, "Destination": {"Bucket": f"arn:dstorage:replication::peer:{destination}"}}
        s3.put_bucket_replication(Bucket=bucket or self.name, ReplicationConfiguration={"Role": "", "Rules": [rule]})

    def test_replication(self):
        self.name, photos, copy, other = (self.versioned_bucket() for _ in range(4))
        self.replicate(self.root, copy, bucket=photos)
        use = allow("dstorage:UseTarget", f"arn:dstorage:replication::peer:{other}")
        denied = statement("Deny", "s3:*", whole(photos))
        restricted_key = self.client(self.new_key("dstorage", policy(allow("s3:*"))))
        secret = statement("Deny", "s3:GetObject", [f"{self.name}/secret/*"])
        self.root.put_bucket_policy(Bucket=self.name, Policy=policy(statement("Allow", "s3:*", whole(self.name), "bob")))
        for s3, destination, reason in (
            (self.user(), other, "dstorage:UseTarget"), (restricted_key, other, "dstorage:UseTarget"),
            (self.user(use), copy, "dstorage:UseTarget"), (self.bob, other, "not open to your account"),
            (self.user(use, secret), other, "s3:GetObject"),
            (self.user(allow("*"), denied), photos, "s3:PutObject"), (self.user(allow("*"), denied), copy, "s3:PutObject"),
            (self.user(use, statement("Deny", "s3:PutObjectTagging", whole(other))), other, "s3:PutObjectTagging"),
            (self.user(use, statement("Deny", "s3:GetObjectVersionTagging", whole(self.name))), other, "VersionTagging"),
        ):
            with self.subTest(reason), self.fails("AccessDenied", reason):
                self.replicate(s3, destination)
        self.assertEqual(delivery_status(self.cluster, "replication", self.name)["queues"], [])
        self.replicate(self.user(use, secret, denied), other, prefix="public/")
        self.replicate(self.client(self.new_key("dstorage")), other)
        self.replicate(self.aws("s3", create_user(self.root_iam, attach=["administrator"])["Key"]), other)
        self.assertNotIn("review", run(self.cluster, "status", code=None).stdout)

    def test_notifications(self):
        use = allow("dstorage:UseTarget", self.hook)
        for denial, reason in (("s3:GetObject", f"{self.name}/secret"), ("s3:ListBucket", self.name)):
            with self.fails("AccessDenied", denial):
                subscribe(self.user(use, statement("Deny", denial, [reason])), self.name, self.hook)
        with self.fails("AccessDenied", "dstorage:UseTarget"):
            subscribe(self.user(), self.name, self.hook)
        subscribe(self.user(use), self.name, self.hook)

    def test_lifecycle(self):
        def expire(prefix):
            rule = {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Days": 1}}
            s3.put_bucket_lifecycle_configuration(Bucket=self.name, LifecycleConfiguration={"Rules": [rule]})

        s3 = self.user(statement("Deny", "s3:DeleteObject", [f"{self.name}/kept/*"]))
        with self.fails("AccessDenied", "s3:DeleteObject"):
            expire("")
        expire("tmp/")

    def test_a_claim_names_the_imported_policy(self):
        listing, writing = (statement("Allow", action, whole(self.name)) for action in ("s3:ListBucket", "s3:PutObject"))
        policies = {"administrator": [listing], "operator": [writing], "frozen": [{**writing, "Effect": "Deny"}]}
        archive = self.cluster.directory / "iam.zip"
        archive.write_bytes(zipped(policies={name: json.loads(policy(*own)) for name, own in policies.items()}))
        run(self.cluster, "migrate", "import-iam", archive)
        issuer, arn = self.new_issuer(policyClaim="policy", mappings=[])
        for claim, expected in (("administrator", "r"), ("operator", "w"), (["operator", "administrator, frozen"], "r")):
            session = self.exchange(issuer.token(policy=claim), arn)
            self.assertEqual(self.rights(session), expected)
            with self.fails("AccessDenied"):
                self.aws("iam", session).list_users()
        for claim in ("viewer", "readwrite", "Operator"):
            with self.fails("AccessDenied", "map to no policy"):
                self.exchange(issuer.token(policy=claim), arn)
