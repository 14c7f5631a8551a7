"""How MinIO services start: certificate directories, mkdir, root users, static keys, drives and server URLs."""

import base64
import hashlib
import hmac
import json
import os
import shutil
import subprocess
import unittest

import boto3
import urllib3
from botocore.config import Config
from botocore.exceptions import ClientError
from minio import MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException

from all_in_one import AllInOneCluster
from cluster import DSTNODE, http_get, plain_environment, s3_client, wait_until
from manual import adapt, examples, run_example

LARGE = os.urandom(3 << 20)


def static_key(name="key"):
    return f"{name}:{base64.b64encode(os.urandom(32)).decode()}"


def bucket_names(s3):
    return {bucket["Name"] for bucket in s3.list_buckets()["Buckets"]}


def restart(node, **variables):
    node.terminate()
    node.environment.update(variables)
    return node.cluster.wait_ready([node.start()])


class ServiceCase(unittest.TestCase):
    def service(self, count=1, drives="", user="root+a/b=", https=False, **variables):
        """Not started. Several servers get URLs."""
        cluster = AllInOneCluster("minio-start", count, https=https)
        self.addCleanup(cluster.close)
        cluster.access_key = user
        places = [f"{f'http://{node.address}' if count > 1 else ''}{node.data}{drives}" for node in cluster.nodes]
        for node in cluster.nodes:
            node.command = [DSTNODE, "server", "--address", node.address, *places]
            node.environment = {
                "MINIO_ROOT_USER": user, "MINIO_ROOT_PASSWORD": cluster.secret_key, "HOME": str(cluster.directory),
                "MINIO_DEFAULT_BUCKETS": "first", "LOG_FORMAT": "text", **variables,
            }
        return cluster, cluster.nodes[0]

    def assert_refused(self, node, text):
        self.assertEqual(node.start().process.wait(60), 78)
        self.assertIn(text, node.tail())

    def assert_holds(self, s3, *keys):
        for key in keys:
            self.assertEqual(s3.get_object(Bucket="first", Key=key)["Body"].read(), LARGE)

    def store(self, s3, key, **options):
        s3.put_object(Bucket="first", Key=key, Body=LARGE, **options)

    def wait_for_profile(self, cluster, profile):
        wait_until(profile, lambda: json.loads(cluster.dstnode("erasure", "--json").stdout)["profile"] == profile)

    def wait_healthy(self, cluster):
        def is_healthy():
            status = cluster.dstnode("status")
            self.assertEqual(status.returncode, 0, status.stdout)
            return all(http_get(node.address, "/ready?redundancy")[0] == 200 for node in cluster.nodes)

        wait_until("the cluster is healthy", is_healthy, 600, pause=3)


class SingleNode(ServiceCase):
    def test_a_placeholder_is_refused_as_a_secret_unless_the_node_exists(self):
        cluster, node = self.service()
        node.environment["MINIO_ROOT_PASSWORD"] = "${MINIO_ROOT_PASSWORD}"
        self.assert_refused(node, "is a placeholder")
        restart(node, MINIO_ROOT_PASSWORD=cluster.secret_key)
        cluster.secret_key = "${MINIO_ROOT_PASSWORD}"
        restart(node, MINIO_ROOT_PASSWORD=cluster.secret_key, METRICS_TOKEN="$METRICS_TOKEN_1")
        status = cluster.dstnode("status")
        self.assertEqual(status.returncode, 2)
        for name in "ROOT_SECRET_KEY", "METRICS_TOKEN":
            self.assertIn(f"{name} is a placeholder", status.stdout)

    def test_https_is_never_turned_off_by_a_missing_certificate(self):
        cluster, node = self.service(https=True)
        certificates = cluster.directory / "certs"
        node.command += ["-S", certificates]
        cluster.start()
        self.assertIn("serves unencrypted HTTP", node.wait_for_log(f"http://{node.address}/-/console/"))
        restart(node)
        certificates.mkdir()
        for file, name in zip(cluster.tls_files, ("public.crt", "private.key"), strict=True):
            file.rename(certificates / name)
        self.assertEqual(bucket_names(restart(node).s3()), {"first"})
        node.terminate()
        shutil.rmtree(certificates)
        self.assert_refused(node, "may have served HTTPS before")
        cluster.authority = None
        self.assertEqual(bucket_names(restart(node, MINIO_SCHEME="http").s3()), {"first"})

    def test_a_directory_becomes_a_bucket_once(self):
        for profile, name in (("standard", "late"), ("minio", "storage")):
            with self.subTest(profile):
                cluster, node = self.service(DEFAULTS_PROFILE=profile)
                s3 = cluster.start().s3()
                (node.data / name).mkdir()
                s3.put_object(Bucket=name, Key="key", Body=b"at once")
                for other in ("empty/prefix", "used", "lost+found", ".hidden"):
                    (node.data / other).mkdir(parents=True)
                self.assertEqual(bucket_names(s3), {"first", name, "empty", "used"})
                (node.data / "used/file").write_text("kept")
                s3.delete_bucket(Bucket="used")
                s3.delete_bucket(Bucket="empty")
                self.assertFalse((node.data / "empty").exists())
                node.kill()
                cluster.start()
                self.assertEqual(bucket_names(s3), {"first", name})
                self.assertEqual((node.data / "used/file").read_text(), "kept")
                for other in ("Not_Valid", "empty"):
                    (node.data / other).mkdir()
                s3.head_bucket(Bucket="empty")
                node.wait_for_log("its name is not a valid bucket name")

    def test_the_first_request_that_connects_works(self):
        cluster, node = self.service()
        s3 = cluster.s3(attempts=1)
        for first in lambda: self.store(s3, "key"), lambda: self.assert_holds(s3, "key"):
            node.start()
            wait_until("the port serves HTTP", lambda: http_get(node.address, "/metrics")[0] == 200, pause=0.002)
            first()
            node.kill()

    def test_a_service_restart_fails_if_it_would_apply_a_file(self):
        cluster, node = self.service(user="root")
        password, certificate = cluster.directory / "password", cluster.directory / ".minio/certs/public.crt"
        password.write_text(node.environment.pop("MINIO_ROOT_PASSWORD"))
        node.environment["MINIO_ROOT_PASSWORD_FILE"] = str(password)
        cluster.start()
        admin = MinioAdmin(endpoint=node.address, credentials=StaticProvider("root", cluster.secret_key), secure=False)
        admin.service_restart()
        certificate.parent.mkdir(parents=True)
        for path in certificate, password:
            path.write_text("something-new-0123456789")
            with self.assertRaisesRegex(MinioAdminException, f"{path.name}.*Restart the process"):
                admin.service_restart()
            path.unlink()

    def test_only_minios_defaults_allow_the_names_that_aws_reserves(self):
        cluster, node = self.service()
        s3, names = cluster.start().s3(), {"xn--abc", "abc-s3alias", "warehouse--table-s3"}
        for name in names:
            self.assertRaisesRegex(ClientError, "InvalidBucketName", s3.create_bucket, Bucket=name)
        restart(node, DEFAULTS_PROFILE="minio")
        for name in names:
            s3.create_bucket(Bucket=name)
        self.assertEqual(bucket_names(s3), names | {"first"})

    def test_a_generated_root_user_signs_in_every_way(self):
        cluster, _ = self.service(user="a+b/c=:%2F&#@!$" + "x" * 110, S3_ALLOW_SIGV2="true")
        self.assertEqual(cluster.start().dstnode("bucket", "list").returncode, 0)
        root = boto3.Session(cluster.access_key, cluster.secret_key, region_name="us-east-1")
        issued = root.client("sts", endpoint_url=cluster.endpoint).get_session_token()["Credentials"]
        temporary = boto3.Session(issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"], "us-east-1")
        web = urllib3.PoolManager()
        for key, session, version in (("v4", root, "s3v4"), ("v2", root, "s3"), ("sts", temporary, "s3v4")):
            with self.subTest(key):
                s3 = session.client("s3", endpoint_url=cluster.endpoint, config=Config(signature_version=version))
                form = s3.generate_presigned_post("first", key)
                self.assertEqual(web.request("POST", form["url"], fields={**form["fields"], "file": ("f", LARGE)}).status, 204)
                self.assert_holds(s3, key)
                url = s3.generate_presigned_url("get_object", {"Bucket": "first", "Key": key})
                self.assertEqual(web.request("GET", url).data, LARGE)

    def test_a_static_key_stays_off_the_volume_and_restores_a_backup(self):
        key = static_key()
        cluster, node = self.service(MINIO_KMS_SECRET_KEY=key, MINIO_KMS_AUTO_ENCRYPTION="on", DEFAULTS_PROFILE="minio")
        s3, own = cluster.start().s3(), node.data / ".dstorage"
        node.wait_for_log(f"\nAPI: {cluster.endpoint}\n")
        self.store(s3, "key", ServerSideEncryption="AES256")
        with self.assertRaisesRegex(ClientError, "NotImplemented.*MINIO_KMS_SECRET_KEY"):
            self.store(s3, "kms", ServerSideEncryption="aws:kms", SSEKMSKeyId="key")
        self.assertEqual({file.stem for file in (own / "secrets").iterdir()}, {"cluster-secret"})
        backups = cluster.directory / "backups"
        self.assertEqual(cluster.dstnode("backup", "create", "--to", backups).returncode, 0)
        node.terminate()
        node.environment["MINIO_KMS_SECRET_KEY"] = ""
        self.assert_refused(node, "MINIO_KMS_SECRET_KEY")
        shutil.rmtree(own / "coordinator")
        key_file = cluster.directory / "key"
        key_file.write_text(key + "\n")
        node.environment["MINIO_KMS_SECRET_KEY_FILE"] = str(key_file)
        offline = {**node.environment, "NODE_TYPE": "all", "DATA_PATH": str(node.data), "LISTEN_ADDRESS": node.address}
        for command, variables, succeeds in (
            (["backup", "verify", backups], {"MINIO_KMS_SECRET_KEY": static_key()}, False),
            (["backup", "verify", backups], {"MINIO_KMS_SECRET_KEY": key}, True),
            (["restore", "--from", backups, "--yes"], offline, True),
        ):
            done = subprocess.run([DSTNODE, *command], env={**plain_environment(), **variables}, capture_output=True, check=False)
            self.assertEqual(done.returncode == 0, succeeds, done.stderr)
        self.assert_holds(cluster.start().s3(), "key")

    def test_a_static_key_is_added_rotated_and_replaced(self):
        cluster, node = self.service()
        self.store(cluster.start().s3(), "key")
        old, new, own = static_key(), static_key(), os.urandom(32).hex()

        def rotate(**variables):
            node.log.unlink()
            restart(node, **variables)
            node.wait_for_log("older ENCRYPTION_KEY values retired")

        rotate(MINIO_KMS_SECRET_KEY=old)
        for wrong in ("", new):
            node.terminate()
            node.environment["MINIO_KMS_SECRET_KEY"] = wrong
            node.start()
            wait_until("the key is refused", lambda: "MINIO_KMS_SECRET_KEY" in http_get(node.address, "/ready")[1])
        (node.data / "secrets/encryption-key").unlink()
        rotate(MINIO_KMS_SECRET_KEY=f"{new},{old}")
        rotate(MINIO_KMS_SECRET_KEY=new, ENCRYPTION_KEY=own)
        self.assert_holds(restart(node, MINIO_KMS_SECRET_KEY="").s3(), "key")

    def test_drives_on_one_file_system_survive_the_loss_of_the_first(self):
        cluster, node = self.service(drives="/d{1...4}", DEFAULTS_PROFILE="minio")
        node.command += ["-S", cluster.directory / "certs"]
        self.wait_for_profile(cluster.start(), "2+2")
        node.wait_for_log("share one file system")
        self.store(cluster.s3(), "before")
        self.wait_healthy(cluster)
        node.kill()
        shutil.rmtree(node.data / "d1")
        self.store(cluster.start().s3(), "degraded")
        self.assert_holds(cluster.s3(), "before", "degraded")
        (node.data / "d1").mkdir()
        self.wait_healthy(cluster)


class ServerURLs(ServiceCase):
    def test_minio_data_is_refused_untouched(self):
        _, node = self.service(4)
        (node.data / ".minio.sys").mkdir(parents=True)
        self.assert_refused(node, "dstnode migrate start")
        self.assertEqual([path.name for path in node.data.rglob("*")], [".minio.sys"])

    def test_formation_waits_for_a_server_with_a_wrong_password(self):
        cluster, node = self.service(4)
        node.environment["MINIO_ROOT_PASSWORD"] = "a mistyped password"
        for each in cluster.nodes:
            each.start()
        node.wait_for_log("secrets derived from the root password")
        cluster.nodes[1].wait_for_log("waiting for 4 coordinators that can reach each other, 3 found")
        restart(node, MINIO_ROOT_PASSWORD=cluster.secret_key).wait_ready()
        self.store(cluster.s3(), "key")
        self.assert_holds(cluster.s3(3), "key")
        # A node of a later release must derive the same.
        salt = f"dstorage cluster secrets 1 {cluster.access_key}".encode()
        master = hashlib.scrypt(cluster.secret_key.encode(), salt=salt, n=1 << 15, r=8, p=4, maxmem=64 << 20, dklen=32)
        for name, secret in cluster.secrets().items():
            self.assertEqual(secret, hmac.digest(hmac.digest(bytes(32), master, "sha256"), name.encode() + b"\1", "sha256").hex())

    def test_a_server_and_a_drive_are_replaced_and_the_password_changes(self):
        cluster, node = self.service(4, "/d{1...2}", DEFAULTS_PROFILE="minio")
        self.wait_for_profile(cluster.start(), "4+4")
        self.store(cluster.s3(), "before")
        node.kill()
        self.store(cluster.s3(1), "degraded")
        self.assert_holds(cluster.s3(2), "before", "degraded")
        shutil.rmtree(node.data)
        self.wait_healthy(cluster.start(120))
        key = StaticProvider(cluster.access_key, cluster.secret_key)
        admin = MinioAdmin(endpoint=node.address, credentials=key, secure=False)
        wait_until("the old drives no longer count", lambda: json.loads(admin.info())["backend"]["offlineDisks"] == 0)
        cluster.kill_all()
        shutil.rmtree(cluster.nodes[1].data / "d1/.dstorage")
        cluster.secret_key = "another long password"
        for each in reversed(cluster.nodes):
            each.environment["MINIO_ROOT_PASSWORD"] = cluster.secret_key
            each.start()
        self.wait_healthy(cluster.wait_ready(seconds=120))
        self.assert_holds(cluster.s3(1), "before", "degraded")

    def test_the_manual_ends_the_use_of_a_former_password(self):
        cluster, node = self.service(3, "/d{1...2}", DEFAULTS_PROFILE="minio")
        self.store(cluster.start().s3(), "before")
        leaked, note = cluster.secret_key, "a former root password still yields CLUSTER_SECRET and ENCRYPTION_KEY"
        self.assertNotIn("password", cluster.dstnode("status").stdout)
        key = json.loads(cluster.dstnode("key", "create", "--json").stdout)
        cluster.secret_key = "another long password"
        for each in cluster.nodes:
            restart(each, MINIO_ROOT_PASSWORD=cluster.secret_key)
        wait_until("each server is named", lambda: cluster.dstnode("status").stdout.count(note) == 3)

        values, *rounds = examples("minio/replace.md", "After a change of the root password")
        values = adapt(values, {"/data1": node.data / "d1"})
        for script in rounds:
            if "dstnode" in script:
                run_example(script, cluster.directory, cluster.client_environment(), dstnode=DSTNODE)
                wait_until("the rotation", lambda: "rotation: complete" in cluster.dstnode("encryption", "status").stdout)
                continue
            if values.startswith("OLD"):
                values = run_example(values + "declare -p ${!OLD_@} ${!NEW_@}", cluster.directory, plain_environment())
            for each in cluster.nodes:
                each.terminate()
                own = script.replace("/data{1..2}", f"{each.data}/d{{1..2}}") + "echo $CLUSTER_SECRET $ENCRYPTION_KEY"
                secret, encryption_key = run_example(values + own, cluster.directory, plain_environment()).split()
                restart(each, CLUSTER_SECRET=secret, ENCRYPTION_KEY=encryption_key)
        wait_until("the note is gone", lambda: "password" not in cluster.dstnode("status").stdout)
        self.assert_holds(s3_client(cluster.endpoints[1], key["id"], key["secret"]), "before")

        intruder = cluster.add("all", "n4")
        places = [*node.command[4:], f"http://{intruder.address}{intruder.data}/d{{1...2}}"]
        intruder.command = [DSTNODE, "server", "--address", intruder.address, *places]
        intruder.environment = {**node.environment, "MINIO_ROOT_PASSWORD": leaked, "CLUSTER_SECRET": "", "ENCRYPTION_KEY": ""}
        intruder.start().wait_for_log("issued under a different CLUSTER_SECRET")
        self.assertFalse(intruder.is_ready())

    def test_a_new_pool_waits_for_the_old_servers_over_https(self):
        cluster, _ = self.service(6, https=True)
        for file, name in zip(cluster.tls_files, ("public.crt", "private.key"), strict=True):
            file.rename(cluster.directory / name)
        urls = [f"https://{node.address.replace('127.0.0.1', 'localhost')}{node.data}" for node in cluster.nodes]

        def start(nodes, listed):
            for node in nodes:
                node.command[4:] = ["-S", cluster.directory, *listed]
            return [node.start() for node in nodes]

        old, new = cluster.nodes[:3], cluster.nodes[3:]
        self.store(cluster.wait_ready(start(old, urls[:3])).s3(), "key")
        cluster.kill_all()
        for node in start(new, urls):
            node.wait_for_log("waiting for 6 coordinators that can reach each other, 3 found")
        start(old, urls)
        self.assert_holds(cluster.wait_ready().s3(5), "key")

    def test_two_servers_form_one_cluster(self):
        cluster, node = self.service(2, "/d{1...2}", DEFAULTS_PROFILE="minio")
        self.wait_for_profile(cluster.start(), "2+2")
        self.store(cluster.s3(), "key")
        node.wait_for_log("the cluster stops while one of them is down")
        cluster.kill_all()
        self.assert_holds(cluster.start().s3(1), "key")
