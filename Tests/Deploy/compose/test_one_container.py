"""The image on its own: `docker run`, and services that were written for MinIO."""

import json
import os
import re
import secrets
import tempfile
import unittest
from pathlib import Path

import pytest

from cluster import http_get, s3_client, wait_until
from engine import CHECKOUT, compose_command, docker, inspect, run
from image import image, minio_image
from source_stores import MinIO

USER, PASSWORD = "admin", "minioadmin"
OWN_KEY = ("-e", f"ROOT_ACCESS_KEY={USER}", "-e", f"ROOT_SECRET_KEY={PASSWORD}")
MINIO_KEY = ("-e", f"MINIO_ROOT_USER={USER}", "-e", f"MINIO_ROOT_PASSWORD={PASSWORD}")
MC = os.environ.get("MINIO_CLIENT")


class ContainerCase(unittest.TestCase):
    image = staticmethod(image)

    def setUp(self):
        self.name = f"dst-minio-{secrets.token_hex(4)}"
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dst-minio-")))
        self.addCleanup(docker, "volume", "rm", "--force", self.name)
        self.addCleanup(self.remove)

    def remove(self):
        docker("rm", "--force", "--volumes", self.name, check=False)

    def start(self, *options, command=(), port=9000):
        """Replaces the container with a new one, which has a new host name."""
        self.remove()
        ports = ("-p", f"127.0.0.1::{port}", "-p", "127.0.0.1::9001")
        docker("run", "--detach", "--name", self.name, *ports, *options, self.image(), *command)

    def address(self, port):
        return docker("port", self.name, port)

    def client(self, port=9000):
        """Waits as MinIO's health check does."""
        ready = run("docker", "exec", self.name, "mc", "ready", "local", check=False)
        self.assertEqual(ready.returncode, 0, ready.stdout + self.log())
        return s3_client(f"http://{self.address(port)}", USER, PASSWORD)

    def log(self):
        done = run("docker", "logs", self.name)
        return done.stdout + done.stderr

    def assert_refused(self, text):
        self.assertEqual(docker("wait", self.name, seconds=60), "78")
        self.assertIn(text, self.log())

    def assert_kept(self):
        self.assertEqual(self.client().get_object(Bucket="files", Key="key")["Body"].read(), b"x" * 100_000)

    def write(self, port=9000):
        self.client(port).put_object(Bucket="files", Key="key", Body=b"x" * 100_000)


@pytest.mark.early
class OneContainer(ContainerCase):
    def test_minio_service_then_plain_run(self):
        """any user, a read-only root and a new volume, whose data the next container serves"""
        restricted = ("--user", "4321:4321", "--read-only", "--cap-drop", "ALL")
        script = 'mkdir -p /data/files && minio server --address ":9100" --console-address ":9001" /data'
        self.start(*restricted, *MINIO_KEY, "-v", f"{self.name}:/data", "--entrypoint", "sh", command=("-c", script), port=9100)
        self.write(port=9100)
        docker("exec", self.name, "curl", "-f", "http://localhost:9100/minio/health/live")
        docker("exec", self.name, *inspect(self.name)["Config"]["Healthcheck"]["Test"][1:])
        wait_until("status is healthy", lambda: docker("exec", self.name, "dstnode", "status"))
        self.assertIn("<html", http_get(self.address(9001), "/")[1])
        docker("stop", "-t", "30", self.name)
        self.assertEqual(inspect(self.name)["State"]["ExitCode"], 0, "SIGTERM reaches the node through sh -c")
        self.start(*restricted, *OWN_KEY, "-v", f"{self.name}:/var/lib/dstorage")
        self.assert_kept()


class MinIODefaults(ContainerCase):
    image = staticmethod(minio_image)
    service = (*MINIO_KEY, "-e", "MINIO_DEFAULT_BUCKETS=files")

    @pytest.mark.early
    def test_entry_point_on_a_mount_of_root(self):
        script = f"""minio server srv/objects &
            until mc alias set s http://localhost:9000 {USER} {PASSWORD}; do sleep 1; done
            mc mb s/files && mc anonymous set download s/files && echo provisioned; wait"""
        self.start(*MINIO_KEY, "-v", f"{self.directory}/new:/srv/objects", "--entrypoint", "sh", command=("-c", script))
        wait_until("the script has run", lambda: "\nprovisioned" in self.log())
        self.write()
        headers = docker("exec", self.name, "curl", "-fI", "-H", "Origin: http://a.test", "localhost:9000/files/key")
        self.assertIn("access-control-allow-origin: http://a.test", headers.lower())
        s3 = self.client()
        self.assertRaises(s3.exceptions.BucketAlreadyOwnedByYou, s3.create_bucket, Bucket="files")
        self.assertTrue(any((self.directory / "new").iterdir()))

    def test_anonymous_volume_outlives_the_container(self):
        options = (*self.service, "--user", "4321:4321", "--read-only", "--cap-drop", "ALL")
        self.start(*options, command=("server", "./data"))
        self.write()
        self.assertIn("anonymous volume", self.log())
        old = f"{self.name}-old"
        docker("stop", self.name)
        docker("rename", self.name, old)
        self.addCleanup(docker, "rm", "--volumes", old)
        self.addCleanup(self.remove)
        self.start(*options, "--volumes-from", old, command=("server", "/data"))
        self.assert_kept()

    def test_bitnami_service_passes_over_the_anonymous_volume(self):
        self.start(*self.service, "-v", f"{self.name}:/bitnami/minio/data")
        self.write()
        self.assertEqual(docker("exec", self.name, "ls", "-A", "/data"), "")
        self.start(*MINIO_KEY, "-v", f"{self.name}:/data")
        self.assert_kept()

    def test_bitnami_service_inherits_its_anonymous_volume(self):
        """Compose hands on the volumes that both images declare."""
        self.start(*self.service, "-e", "DATA_PATH=/bitnami/minio/data")
        self.write()
        volume = next(one["Name"] for one in inspect(self.name)["Mounts"] if one["Destination"] == "/bitnami/minio/data")
        old = f"{self.name}-old"
        docker("stop", self.name)
        docker("rename", self.name, old)
        self.addCleanup(docker, "rm", "--volumes", old)
        self.addCleanup(self.remove)
        self.start(*self.service, "-v", f"{volume}:/bitnami/minio/data")
        self.assert_kept()

    def test_user_from_variables(self):
        user = (f"--env=MINIO_{pair}" for pair in ("USERNAME=a", "GROUPNAME=a", "UID=4321", "GID=4322"))
        self.start(*self.service, *user, command=("server", "/tmp/objects"))
        self.write()
        self.assertEqual(docker("exec", self.name, "stat", "--format=%u:%g", "/tmp/objects"), "4321:4322")

    def test_drives_without_volumes(self):
        self.start(*self.service, command=("server", "/data{1...4}"))
        self.write()
        self.assertIn("all objects are lost", self.log())

    def test_guide(self):
        """takes over a real MinIO's volume, goes back to MinIO, returns, and frees the space"""
        minio = MinIO(MINIO_ROOT_USER=USER, MINIO_ROOT_PASSWORD=PASSWORD)
        minio.access_key, minio.secret_key = USER, PASSWORD
        self.addCleanup(minio.close)
        self.addCleanup(self.remove)
        minio.start().client().create_bucket(Bucket="files")
        minio.client().put_object(Bucket="files", Key="key", Body=b"x" * 100_000)
        minio.kill()
        self.start(*MINIO_KEY, "-v", f"{minio.data}:/data", command=("server", "/data"))
        self.assert_kept()
        docker("stop", self.name)
        self.assertEqual(minio.start().client().get_object(Bucket="files", Key="key")["Body"].read(), b"x" * 100_000)
        minio.kill()
        docker("start", self.name)
        self.assert_kept()
        page = (CHECKOUT / "docs/minio/replace.md").read_text()
        for command in re.findall(r"(?m)^docker compose exec minio (.+)", page):
            docker("exec", self.name, "sh", "-c", command, seconds=300)
        self.assertFalse((minio.data / ".minio.sys").exists())
        self.assert_kept()

    def test_no_default_password(self):
        self.start(command=("server", "/data"))
        self.assert_refused("MINIO_ROOT_USER")


class Variants(ContainerCase):
    def test_new_host_name_and_address(self):
        options = ("--user", "4321", "--read-only", *OWN_KEY, "-v", f"{self.name}:/var/lib/dstorage")
        self.start(*options, "-e", "DEFAULT_BUCKETS=files")
        self.write()
        docker("network", "create", self.name)
        self.addCleanup(docker, "network", "rm", self.name)
        self.addCleanup(self.remove)
        self.start(*options, "--network", self.name)
        self.assert_kept()
        wait_until("status is healthy", lambda: docker("exec", self.name, "dstnode", "status"))

    def test_bitnami_service_uses_its_volume(self):
        self.start(*MINIO_KEY, "-e", "MINIO_DEFAULT_BUCKETS=files", "-v", f"{self.name}:/bitnami/minio/data")
        self.write()
        self.assertIn("<html", http_get(self.address(9001), "/")[1])
        self.start(*MINIO_KEY, "-v", f"{self.name}:/data")
        self.assert_kept()
        self.start(*MINIO_KEY, "-v", f"{self.name}:/data", command=("minio", "server", "data"))
        self.assert_kept()

    def test_several_disks(self):
        """four new volumes take 2+2, and the next container serves their data with one of them missing"""
        mounts = []
        for number in range(1, 5):
            self.addCleanup(docker, "volume", "rm", "--force", f"{self.name}-{number}")
            mounts += ["-v", f"{self.name}-{number}:/mnt/disk{number}"]
        self.addCleanup(self.remove)
        settings = ("DATA_PATHS=/mnt/disk{1...4}", "REQUIRE_MOUNTS=false", "ERASURE_CODING=2+2", "DEFAULT_BUCKETS=files")
        options = ("--user", "4321", "--read-only", *OWN_KEY, *(f"--env={setting}" for setting in settings))
        self.start(*options, *mounts)
        body = os.urandom(2 << 20)
        self.client().put_object(Bucket="files", Key="large", Body=body)
        status = ("exec", self.name, "dstnode", "erasure", "status", "--wait", "--json")
        wait_until("2+2 is in effect", lambda: json.loads(docker(*status))["profile"] == "2+2")
        self.start(*options, *mounts[:-2])
        self.assertTrue(self.client().get_object(Bucket="files", Key="large")["Body"].read() == body)

    def test_no_volume(self):
        self.start(*MINIO_KEY, "--init", command=("server", "/data", "--address=:9100"), port=9100)
        self.client(9100).create_bucket(Bucket="files")
        wait_until("the warning", lambda: "all objects are lost" in self.log())
        self.assertIn("unsupported command", run("docker", "exec", self.name, "mc", "cp", "x", check=False).stderr)
        self.start(*OWN_KEY)
        self.assert_refused("no volume is mounted")

    def test_bind_mount_of_root(self):
        self.directory.chmod(0o755)
        options = (*MINIO_KEY, "-e", "MINIO_DEFAULT_BUCKETS=files", "-v", f"{self.directory}:/data")
        (self.directory / ".minio.sys").mkdir()
        marker = self.directory / ".minio.sys/format.json"
        marker.write_text('{"version": "1", "format": "unknown"}')
        self.start(*options, command=("server", "/data"))
        self.assert_refused("cannot take over MinIO's volume")
        marker.unlink()
        (self.directory / ".minio.sys").rmdir()
        self.start(*options, command=("server", "/data"))
        self.assert_refused("chown -R 10001:10001")
        self.start(*options, "--user", "0", command=("server", "/data"))
        self.write()
        self.remove()
        run("chown", "-R", "10001:10001", self.directory)
        self.start(*options, command=("server", "/data"))
        self.assert_kept()

    def test_unreadable_certificates_are_not_passed_over(self):
        self.start(*MINIO_KEY, "-v", f"{self.directory}:/root/.minio/certs", command=("server", "/data"))
        self.assert_refused("/root/.minio/certs/public.crt")

    @unittest.skipUnless(MC or os.environ.get("CI") == "true", "mc is not installed: it needs micromamba")
    def test_compose_with_secret_and_init_container(self):
        (self.directory / "password").write_text(PASSWORD + "\n")
        (self.directory / "password").chmod(0o644)
        script = f"mc alias set s http://127.0.0.1:9000 {USER} {PASSWORD}; mc mb s/files; mc anonymous set download s/files"
        services = {
            "minio": {
                "image": image(), "container_name": self.name, "command": 'server /data --console-address ":9001"',
                "environment": {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD_FILE": "password", "MINIO_REGION": "eu-west-1"},
                "secrets": ["password"], "volumes": ["data:/data"], "ports": ["127.0.0.1::9000"],
                "healthcheck": {"test": "curl -f http://localhost:9000/minio/health/live", "interval": "1s", "retries": 60},
            },
            "init": {
                "image": image(), "entrypoint": ["sh", "-ec", script], "network_mode": "service:minio",
                "environment": {"MC_UPDATE": "off"}, "volumes": [f"{MC}:/usr/local/bin/mc:ro"],
                "depends_on": {"minio": {"condition": "service_healthy"}}, "container_name": f"{self.name}-init",
            },
        }
        file = self.directory / "compose.yaml"
        file.write_text(json.dumps({"services": services, "volumes": {"data": {}}, "secrets": {"password": {"file": "password"}}}))
        compose = (*compose_command(), "-p", self.name, "-f", file)
        self.addCleanup(run, *compose, "down", "--volumes")
        run(*compose, "up", "--detach")
        self.assertEqual(docker("wait", f"{self.name}-init"), "0", run(*compose, "logs", "init").stdout)
        self.assertEqual(http_get(self.address(9000), "/files")[0], 200)
        wait_until("status is healthy", lambda: docker("exec", self.name, "dstnode", "status"))
