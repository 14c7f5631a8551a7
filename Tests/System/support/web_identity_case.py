"""A cluster with an audit log, for tests of roles and identity providers."""

import json
import re

from botocore.exceptions import ClientError

from cluster import Cluster, wait_until
from iam_case import IAMCase, key_of
from token_issuer import AUDIENCE, TokenIssuer


def mapping(value, *policies, claim="groups", groups=()):
    return {"claim": claim, "value": value, "policies": policies, "groups": groups}


class WebIdentityCase(IAMCase):
    """Credentials are issued by the first gateway and used on the second."""

    @classmethod
    def make_cluster(cls):
        cluster = Cluster(cls.__name__.lower(), coordinators=1, storage=1, REPLICATION_FACTOR=1, LOG_LEVEL="debug")
        for node in cluster.of("gateway"):
            node.environment["AUDIT_LOG"] = str(cluster.directory / f"{node.name}.audit")
        return cluster

    def setUp(self):
        self.sts = self.aws("sts", ("unused", "unused"))
        self.name = self.new_bucket(self.root)

    def new_issuer(self, certificate=None, **settings):
        issuer = TokenIssuer(certificate)
        self.addCleanup(issuer.close)
        return issuer, self.register(issuer.url, **settings)

    def register(self, url, key=None, audience=AUDIENCE, **settings):
        """Returns the provider's ARN. By default the subject alice may read."""
        key = key or self.root_key
        iam = self.aws("iam", key)
        arn = iam.create_open_id_connect_provider(Url=url, ClientIDList=[audience])["OpenIDConnectProviderArn"]
        self.addCleanup(iam.delete_open_id_connect_provider, OpenIDConnectProviderArn=arn)
        self.put_settings(key, arn, **{"mappings": [mapping("alice", "readonly", claim="sub")], **settings})
        return arn

    def exchange(self, token, arn, **options):
        arguments = {"RoleArn": arn, "RoleSessionName": "test", "WebIdentityToken": token, **options}
        return key_of(self.sts.assume_role_with_web_identity(**arguments))

    def rights(self, key, path="a", bucket=None):
        """Whether the key may list (r) and upload (w)."""
        s3, found = self.aws("s3", key, gateway=1), ""
        for letter, call, more in ("r", s3.list_objects_v2, {}), ("w", s3.put_object, {"Key": path}):
            try:
                call(Bucket=bucket or self.name, **more)
                found += letter
            except ClientError as error:
                self.assertEqual(error.response["Error"]["Code"], "AccessDenied")
        return found

    def fails(self, code, text=""):
        return self.assertRaisesRegex(ClientError, rf"\({code}\).*{re.escape(text)}")

    def written(self, pattern):
        return "".join(path.read_text() for path in self.cluster.directory.glob(pattern))

    def audited(self, **fields):
        """Waits for the one record with these fields. Gateways write their records in no common order."""

        def matches():
            files = self.cluster.directory.glob("*.audit")
            records = (json.loads(line) for file in files for line in file.read_text().split("\n")[:-1])
            return [record for record in records if fields.items() <= record.items()]

        (record,) = wait_until(f"an audit record with {fields}", matches)
        return record
