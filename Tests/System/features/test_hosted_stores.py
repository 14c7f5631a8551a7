"""Migration from, and replication to, stores that deviate from S3."""

import gzip
from datetime import datetime

from bucket_record import version_listing
from hosted_stores import BUCKET, R2, CloudStorage, moment
from migration_case import MigrationCase, put_parts
from raw_s3 import RawS3
from replication_case import ReplicationCase, rule
from source_stores import SourceProxy
from targets import run

ZIPPED = gzip.compress(b"text" * 1000)


class Compressed:
    def body(self, key, **options):
        return self.new.get_object(Bucket=BUCKET, Key=key, **options)["Body"].read()

    def test_compressed_objects_keep_their_bytes(self):
        self.source.put("plain", b"plain", x_amz_storage_class="NEARLINE")
        self.source.put("copied", ZIPPED, content_encoding="gzip")
        self.assertIn("NEARLINE objects become STANDARD", self.start("--dry-run").stdout)
        self.start("--wait")
        self.migrate("pause")
        self.source.put("read-through", ZIPPED, content_encoding="gzip")
        self.assertEqual(self.body("read-through", Range="bytes=2-9"), ZIPPED[2:10])
        self.migrate("resume")
        self.migrate("verify", "--deep", code=None)
        self.migrate("finish")
        self.source.generations.clear()
        self.assertEqual(
            [self.body(key) for key in ("plain", "copied", "read-through")], [b"plain", ZIPPED, ZIPPED]
        )
        self.assertEqual(self.new.head_object(Bucket=BUCKET, Key="copied")["ContentEncoding"], "gzip")
        self.assertEqual({entry["VersionId"] for entry in version_listing(self.new, BUCKET)}, {"null"})


class FromR2(Compressed, MigrationCase):
    make_source = R2


class FromCloudStorage(Compressed, MigrationCase):
    make_source = CloudStorage


class FromVersionedCloudStorage(MigrationCase):
    make_source = CloudStorage

    def test_generations_become_versions(self):
        store, expected = self.source, []
        store.is_versioned, store.page_max = True, 3
        self.start("--wait")
        self.migrate("pause")
        for key, count, is_deleted in (
            ("a", 1, False),
            ("b/gone", 2, True),
            ("b/long", 11, False),
            ("c", 1, True),
        ):
            ids = [store.put(key, f"{key}{n}".encode(), x_goog_meta_n=str(n)) for n in range(count)]
            if is_deleted:
                store.delete(key)
                ids.append(f"deleted-{ids[-1]}")
            expected += [(key, one, str(one == ids[-1]).lower()) for one in reversed(ids)]

        def check():
            for page in 2, 1000:
                listing = version_listing(self.new, BUCKET, MaxKeys=page)
                self.assertEqual(
                    [(one["Key"], one["VersionId"], one["IsLatest"]) for one in listing], expected
                )
            self.assertEqual(
                datetime.fromisoformat(listing[-2]["LastModified"]), moment(store.generations[-1].deleted)
            )
            self.assertEqual(
                [one["Key"] for one in self.new.list_objects_v2(Bucket=BUCKET)["Contents"]], ["a", "b/long"]
            )
            with self.refused("NoSuchKey"):
                self.new.get_object(Bucket=BUCKET, Key="b/gone")
            for one in store.generations:
                found = self.new.get_object(Bucket=BUCKET, Key=one.key, VersionId=str(one.number))
                self.assertEqual(
                    (found["Body"].read(), found["Metadata"]), (one.body, {"n": one.headers["x-goog-meta-n"]})
                )

        # The source may serve keys that it does not list.
        forced = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key).request(
            "DELETE", f"/{BUCKET}/b", {"x-minio-force-delete": "true"}
        )
        self.assertEqual((forced.status, b"migration" in forced.body), (400, True))
        check()
        self.migrate("resume")
        self.migrate("finish")
        check()


class Backblaze(SourceProxy):
    """Refuses tags and storage classes as B2 does."""

    def refusal(self, request, headers):
        for name in "x-amz-tagging", "x-amz-storage-class":
            if name in headers:
                return f"Unsupported header '{name}' received for this API call."
        return "Backblaze B2 does not support this API call: tagging" if "tagging" in request else None


class ToOtherStores(ReplicationCase):
    def test_a_store_without_tags_or_classes(self):
        proxy = Backblaze(self.store.url)
        self.addCleanup(proxy.close)
        self.add_target("b2", url=proxy.url, protocol="s3")
        self.create(["b2"])
        self.replicate()
        version = self.put("tagged", Tagging="a=b", StorageClass="STANDARD_IA")
        self.drain(failed=1)
        self.assertIn("tags=omit", self.failures())
        run(self.cluster, "target", "update", "b2", "--option", "tags=omit")
        self.command("replication", "retry", self.name)
        self.wait_status(version, "COMPLETED")
        self.s3.put_object_tagging(**version, Tagging={"TagSet": [{"Key": "c", "Value": "d"}]})
        self.drain()
        self.command("replication", "verify", self.name)
        self.assertEqual(
            self.remote.get_object(Bucket=self.copies["b2"], Key="tagged")["Body"].read(), b"body"
        )

    def test_minio_keeps_the_one_class_that_it_has(self):
        self.create()
        self.replicate()
        self.put("reduced", StorageClass="REDUCED_REDUNDANCY")
        self.put("infrequent", bytes(3 << 20), StorageClass="STANDARD_IA")
        put_parts(self.s3, self.name, "parts", [b"part"], StorageClass="ONEZONE_IA")
        self.drain()
        for copy in self.copies.values():
            found = {
                one["Key"]: one["StorageClass"]
                for one in self.remote.list_objects_v2(Bucket=copy)["Contents"]
            }
            self.assertEqual(
                found, {"infrequent": "STANDARD", "parts": "STANDARD", "reduced": "REDUCED_REDUNDANCY"}
            )

    def test_cloud_storage_is_refused(self):
        store = CloudStorage()
        store.is_versioned = True
        store.start()
        self.addCleanup(store.close)
        self.add_target("google", url=store.url)
        self.create([])
        self.assert_refused("InvalidRequest", "Google Cloud Storage", rule("google", BUCKET))
