"""A node that is started with MinIO's command line and variables."""

import http.client
import os
import subprocess
import unittest
from contextlib import closing

from all_in_one import AllInOneCluster
from cluster import DSTNODE, Cluster, http_get, plain_environment, s3_client, wait_until
from cluster_case import ClusterCase
from ports import free_ports

MC = os.environ.get("MINIO_CLIENT")
PROBES = ("live", "ready", "cluster", "cluster/read")


def minio_service(name, *flags, https=False, **variables):
    cluster = AllInOneCluster(name, https=https)
    cluster.access_key, cluster.secret_key = "me@example.com", "weak pässword"
    node = cluster.nodes[0]
    node.command = [DSTNODE, "server", "--address", node.address, node.data, *flags]
    node.environment = {
        "MINIO_ROOT_USER": cluster.access_key, "MINIO_ROOT_PASSWORD": cluster.secret_key,
        "HOME": str(cluster.directory), **variables,
    }
    return cluster


def request(address, method, path):
    with closing(http.client.HTTPConnection(address, timeout=30)) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.getheader("Location")


class Service(ClusterCase):
    @classmethod
    def make_cluster(cls):
        cls.console = f"127.0.0.1:{free_ports(1)[0]}"
        cluster = minio_service(
            "minio", f"--console-address={cls.console}", MINIO_DEFAULT_BUCKETS="minio;site:download", MINIO_UPDATE="off"
        )
        cls.node = cluster.nodes[0]
        (cls.node.data / "by-mkdir").mkdir(parents=True)
        return cluster

    def test_buckets_and_warnings(self):
        names = {bucket["Name"] for bucket in self.cluster.s3().list_buckets()["Buckets"]}
        self.assertEqual(names - {"by-mc"}, {"minio", "site", "by-mkdir"})
        log = self.node.wait_for_log("listening")
        self.assertIn("MINIO_ROOT_PASSWORD: is a weak password", log)
        self.assertIn("MINIO_UPDATE: is ignored", log)
        self.assertNotIn(self.cluster.secret_key, log)

    def test_probes_beside_a_bucket_named_minio(self):
        s3, address = self.cluster.s3(), self.node.address
        for probe in PROBES:
            key = {"Bucket": "minio", "Key": f"health/{probe}"}
            s3.put_object(**key, Body=b"object")
            self.assertEqual(s3.get_object(**key)["Body"].read(), b"object")
            self.assertEqual(s3.head_object(**key)["ContentLength"], 6)
            presigned = s3.generate_presigned_url("get_object", key).removeprefix(self.cluster.endpoint)
            self.assertEqual(http_get(address, presigned), (200, "object"))
            self.assertEqual(http_get(address, f"/minio/health/{probe}"), (200, "ok\n"))
            self.assertEqual(request(address, "HEAD", f"/minio/health/{probe}")[0], 200)
        self.assertEqual(request(address, "DELETE", "/minio/health/live")[0], 403)
        self.assertEqual(http_get(address, "/minio/health/other")[0], 403)
        self.assertEqual(http_get(address, "/minio/health/cluster?maintenance=true")[0], 412)

    def test_console_port(self):
        self.assertEqual(request(self.console, "GET", "/"), (302, "/-/console/"))
        self.assertIn("<html", http_get(self.console, "/login")[1])
        s3 = s3_client(f"http://{self.console}", self.cluster.access_key, self.cluster.secret_key)
        self.assertTrue(s3.list_buckets()["Buckets"])
        self.assertEqual(request(self.node.address, "GET", "/")[0], 403)

    @unittest.skipUnless(MC or os.environ.get("CI") == "true", "mc is not installed: it needs micromamba")
    def test_init_script(self):
        cluster = self.cluster
        for command in (
            ["alias", "set", "s", cluster.endpoint, cluster.access_key, cluster.secret_key],
            ["ready", "s"],
            ["mb", "s/by-mc"],
            ["mb", "--ignore-existing", "s/by-mc"],
            ["anonymous", "set", "public", "s/by-mc"],
            ["cp", __file__, "s/by-mc/file"],
        ):
            done = subprocess.run(
                [MC, "-C", cluster.directory / "mc", *command], env={**plain_environment(), "MC_UPDATE": "off"},
                capture_output=True, text=True, timeout=60, check=False,
            )
            self.assertEqual(done.returncode, 0, (command, done.stderr))
        self.assertEqual(http_get(self.node.address, "/by-mc/file")[0], 200)


class Start(unittest.TestCase):
    def test_certs_dir_requires_https(self):
        cluster = minio_service("minio-tls", https=True)
        self.addCleanup(cluster.close)
        node = cluster.nodes[0]
        for file, name in zip(cluster.tls_files, ("public.crt", "private.key"), strict=True):
            file.rename(cluster.directory / name)
        node.command += ["--certs-dir", cluster.directory]
        node.start()
        wait_until("live", lambda: http_get(node.address, "/minio/health/live")[0] == 200, pause=0.01)
        self.assertTrue(node.is_ready(), "clients start as soon as the node is live")
        cluster.s3().create_bucket(Bucket="secure")
        plain = s3_client(f"http://{node.address}", cluster.access_key, cluster.secret_key)
        self.assertRaisesRegex(plain.exceptions.ClientError, "HTTPS", plain.list_buckets)

    def test_gateway_without_coordinators_is_only_live(self):
        cluster = Cluster("minio-gateway", 1, 0, 1, MINIO_KMS_SECRET_KEY="of another service")
        self.addCleanup(cluster.close)
        address = cluster.node("g1").start().address
        wait_until("the port is open", lambda: http_get(address, "/health"))
        self.assertEqual([http_get(address, f"/minio/health/{probe}")[0] for probe in PROBES], [200, 503, 503, 503])

    def test_minio_data_is_refused_untouched(self):
        roles, service = Cluster("minio-data", 1, 1, 1), minio_service("minio-data")
        self.addCleanup(roles.close)
        self.addCleanup(service.close)
        for node in roles.nodes + service.nodes:
            with self.subTest(node.role):
                (node.data / ".minio.sys").mkdir(parents=True)
                (node.data / ".minio.sys/format.json").write_text('{"version":"1","format":"xl-single"}')
                (node.data / "bucket").mkdir()
                before = modification_times(node.data)
                self.assertEqual(node.start().process.wait(60), 78)
                self.assertRegex(node.tail(1), ("cannot take over" if node.role == "all" else "holds MinIO's data") + ".*dstnode migrate start")
                self.assertEqual(modification_times(node.data), before)


def modification_times(directory):
    return {path: path.stat().st_mtime_ns for path in [directory, *directory.rglob("*")]}
