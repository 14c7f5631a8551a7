"""Policies from `mc admin` mean what they say, although release 0.4.0 stored translations that lack denials."""

import json
import re
import unittest

from minio import MinioAdmin
from minio.credentials import StaticProvider

from all_in_one import AllInOneCluster
from cluster import wait_until
from minio_rights import ALL, deny, document, send
from sqlite_files import connect, has_checksums
from stored_v5 import database_files

PASSWORD = "password-1"
# Release 0.4.0 stored each of these sources with a translation that lacks the last statement.
INCOMPLETE = {
    "acl": [ALL, deny("PutObjectAcl")],
    "tags": [ALL, deny("DeleteObject", StringEquals={"s3:ExistingObjectTag/sealed": ["on"]})],
    "large": [ALL, *(deny("GetObject", f"data/{number}/*") for number in range(190)), deny("PutObjectAcl")],
}
PLAIN = [ALL, deny("GetObject PutBucketPolicy", "other/*", Bool={"aws:SecureTransport": ["false"]})]
# What release 0.4.0 stored for `mc admin policy attach administrator`.
ADMINISTRATOR_ID = b"ANPABUILTIN0ADMINISTRATOR"


def placeholder(statements):
    """Its translation lacks the last statement, and its source has space for that."""
    return {**document(statements[:-1]), "Id": "x" * len(json.dumps(statements[-1]))}


class StoredByAnEarlierRelease(unittest.TestCase):
    def setUp(self):
        cluster = self.cluster = AllInOneCluster("stored-policies", METADATA_RANGES=1)
        self.addCleanup(cluster.close)
        cluster.start().s3().create_bucket(Bucket="data")
        credentials = StaticProvider(cluster.access_key, cluster.secret_key)
        self.admin = MinioAdmin(endpoint=cluster.nodes[0].address, credentials=credentials, secure=False)

    def store_as_the_release_did(self):
        """Writes placeholders, and replaces their sources in the stopped node's catalogue."""
        admin, sources = self.admin, {}
        admin.policy_add("plain", policy=document(PLAIN))
        for name, statements in INCOMPLETE.items():
            admin.policy_add(name, policy=placeholder(statements))
            sources[admin.policy_info(name)] = json.dumps(document(statements), separators=(",", ":"))
        for name in [*INCOMPLETE, "plain", "arn:aws:iam::aws:policy/administrator"]:
            user = name.rpartition("/")[2] + "-user"
            admin.user_add(user, PASSWORD)
            admin.policy_set(name, user=user)
        admin.add_service_account(access_key="acl-key", secret_key=PASSWORD, policy=placeholder(INCOMPLETE["acl"]))
        # A key's document holds its source as a JSON string.
        sources |= {json.dumps(old)[1:-1]: json.dumps(new)[1:-1] for old, new in sources.items()}
        (file,) = (path for path in database_files(self.cluster.directory) if path.name == "system.sqlite")
        wait_until("the new file is rewritten", lambda: has_checksums(file))
        self.assertEqual(self.cluster.nodes[0].terminate(), 0)
        with connect(file) as database, database:
            self.assertTrue(database.execute("SELECT 1 FROM iam WHERE instr(value, ?)", [ADMINISTRATOR_ID]).fetchall())
            for table, column in (("iam", "value"), ("documents", "content")):
                for (value,) in database.execute(f"SELECT {column} FROM {table}").fetchall():
                    changed = value
                    for old, new in sources.items():
                        changed = changed.replace(old.encode(), new.ljust(len(old)).encode())
                    database.execute(f"UPDATE {table} SET {column} = ? WHERE {column} = ?", [changed, value])
        self.cluster.start()

    def rights(self, key):
        self.cluster.s3().put_object(Bucket="data", Key="a", Tagging="sealed=on")
        requests = ("GET", "/data/a", {}), ("PUT", "/data/a?acl", {"x-amz-acl": "private"}), ("DELETE", "/data/a", {})
        return " ".join(one[0] for one in requests if send(self.cluster.endpoint, (key, PASSWORD), *one)[0] < 300)

    def listed(self):
        return set(re.findall(r"(?:policy|key) ([\w-]+)[,.]", " ".join(self.cluster.status().get("notes", []))))

    def test_denials_are_enforced_and_listed_until_written_again(self):
        self.store_as_the_release_did()
        expected = dict.fromkeys(["acl-user", "large-user", "acl-key"], "GET DELETE") | {"tags-user": "GET PUT"}
        expected |= dict.fromkeys(["plain-user", "administrator-user"], "GET PUT DELETE")
        self.assertEqual({key: self.rights(key) for key in expected}, expected)
        self.assertEqual(self.listed(), {"acl", "tags", "large", "acl-key"})
        for name in [*INCOMPLETE, "plain"]:
            self.admin.policy_add(name, policy=json.loads(self.admin.policy_info(name)))
        self.admin.update_service_account(access_key="acl-key", policy=document(INCOMPLETE["acl"]))
        self.assertEqual({key: self.rights(key) for key in expected}, expected)
        self.assertEqual(self.listed(), {"tags"}, "its Deny stays wider than it was written")
