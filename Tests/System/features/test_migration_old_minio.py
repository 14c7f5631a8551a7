"""A migration skips no keys of an old MinIO, and its checks do not rely on its own listing."""

import json

import pytest

from all_in_one import AllInOneCluster
from cluster_case import ClusterCase
from old_minio import OldMinIO
from takeover_case import contents

KEYS = [".env", "0f3a9c", "2021/03/a.jpg", "2021/03/a.jpg.bak", "9b1e77", "IMG_0001.jpg", "README.md", "avatar.png"]


class OldRelease(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("old-minio")

    def setUp(self):
        self.source = OldMinIO(self.id().split(".test_")[-1].replace("_", "-")[:40].strip("-"), KEYS)
        self.addCleanup(self.source.close)

    def migrate(self, *arguments, code=0):
        done = self.cluster.dstnode("migrate", *arguments, SOURCE_ACCESS_KEY="user", SOURCE_SECRET_KEY="password")
        self.assertIn(code, (done.returncode, None), done.stdout + done.stderr)
        return json.loads(done.stdout) if "--json" in arguments else done.stdout + done.stderr

    def start(self):
        self.addCleanup(self.migrate, "cancel", "--yes", code=None)
        self.migrate("start", "--from", self.source.url, "--wait")

    def assert_finishes_with(self, keys):
        self.migrate("finish")
        self.assertEqual(contents(self.cluster.s3(), self.source.bucket), {key: key.encode() for key in keys})

    @pytest.mark.early
    def test_markers_are_plain_text(self):
        self.start()
        self.assertEqual(self.migrate("verify", "--deep", "--json")["versions"], len(KEYS))
        self.assertEqual(self.migrate("status", "--json")["buckets"][0]["omissions"], [])
        self.assert_finishes_with(KEYS)
        self.assertEqual([request for request in self.source.requests if "minio_cache" in request], [])

    def test_listing_without_etags(self):
        self.source.omits_etags = True
        self.start()
        self.migrate("verify", "--deep")
        self.assert_finishes_with(KEYS)

    def test_keys_that_only_a_plain_listing_has(self):
        self.source.unversioned = {KEYS[0], KEYS[6]}
        self.start()
        differences = self.migrate("verify", "--json", code=2)["differences"]
        self.assertEqual([(one["kind"], one["key"]) for one in differences], [("missing", KEYS[0]), ("missing", KEYS[6])])
        self.cluster.s3().delete_object(Bucket=self.source.bucket, Key=KEYS[0])
        self.assert_finishes_with(KEYS[1:])

    def test_a_second_start_copies_what_a_finished_migration_has_skipped(self):
        self.source.unlisted = set(KEYS[:6])
        self.start()
        self.assert_finishes_with(KEYS[6:])
        self.source.unlisted = set()
        self.assertEqual(self.migrate("verify", "--from", self.source.url, "--json", code=2)["differenceCount"], 6)
        self.start()
        self.assert_finishes_with(KEYS)

    def test_keys_that_only_the_count_has(self):
        self.source.unlisted, self.source.count = set(KEYS[:2]), len(KEYS)
        self.start()
        self.assertIn("counts 8 objects", self.migrate("verify", code=2))
        self.migrate("finish", code=2)
        self.assertIn("has listed only 6", self.migrate("failures"))
        self.source.unlisted = set()
        self.assert_finishes_with(KEYS)

    def test_overwritten_keys_do_not_stand_for_missing_ones(self):
        self.source.unlisted, self.source.count = set(KEYS[:2]), len(KEYS)
        self.start()
        self.source.seconds.update(KEYS[2:])
        self.migrate("finish", code=2)
        self.assertEqual(self.migrate("status", "--json")["copied"]["versions"], 12)
        self.assertIn("has listed only 6", self.migrate("failures"))
        self.assertIn("has listed only 6", self.migrate("verify", code=2))

    def test_a_count_from_before_a_deletion_is_no_failure(self):
        self.source.count = len(KEYS)
        self.start()
        self.source.keys.remove(KEYS[0])
        self.assert_finishes_with(KEYS[1:])
