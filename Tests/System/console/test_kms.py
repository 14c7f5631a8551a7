"""A bucket's default KMS key, with a real Vault."""

from playwright.sync_api import expect

from cluster import Cluster
from console_case import FormCase
from vault_server import VaultServer, needs_vault


@needs_vault
class DefaultEncryption(FormCase):
    @classmethod
    def make_cluster(cls):
        vault = VaultServer()
        cls.addClassCleanup(vault.close)
        vault.create_key("reports")
        return Cluster("console-kms", coordinators=1, storage=3, gateways=1, **vault.settings("reports"))

    def test_the_default_is_changed_and_a_copy_keeps_its_key(self):
        bucket = self.bucket()
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BucketKeyEnabled": True}
        self.s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})

        def rules():
            return self.s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]

        def save():
            self.press("Save encryption")
            expect(self.page.locator(".busy")).to_have_count(0)

        before = rules()
        self.sign_in()
        self.open(f"#/buckets/{bucket}/settings")
        self.control("Encrypt with").select_option("aws:kms")
        self.control("KMS key").fill("reports")
        save()
        self.s3.put_object(Bucket=bucket, Key="a", Body=b"text")
        self.assert_accessible()
        self.control("Encrypt with").select_option("AES256")
        save()
        self.assertEqual(rules(), before)

        self.open(f"#/buckets/{bucket}/objects?key=a")
        expect(self.page.locator("dt:text-is('KMS key') + dd")).to_contain_text("reports")
        self.change("Edit metadata", {"Content type": "text/csv"})
        head = self.s3.head_object(Bucket=bucket, Key="a")
        self.assertEqual((head["ContentType"], head["ServerSideEncryption"]), ("text/csv", "aws:kms"))
        self.assertTrue(head["SSEKMSKeyId"].endswith("reports"))
