"""Real MinIO, SeaweedFS and Garage on loopback, one process each, as sources of a migration.

scripts/test installs them and sets MINIO_SERVER, SEAWEEDFS_SERVER, GARAGE_SERVER and MINIO_CLIENT to their paths.

    source = MinIO().start()
    self.addCleanup(source.close)
"""

import json
import os
import secrets
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from botocore.handlers import add_expect_header

from certificates import Authority
from cluster import http_get, scratch, wait_until
from ports import free_ports
from source_proxy import SourceProxy

__all__ = ["Garage", "MinIO", "SeaweedFS", "SourceProxy", "needs_sources"]

HOST = "127.0.0.1"
needs_sources = unittest.skipUnless(
    os.environ.get("MINIO_SERVER") or os.environ.get("CI") == "true",
    "MinIO, SeaweedFS and Garage are not installed: they need micromamba",
)


def installed(variable):
    assert os.environ.get(variable), f"{variable} is not set: micromamba is required where CI=true"
    return os.environ[variable]


class SourceStore:
    """Keeps its port and data across restarts. It inherits no proxy, credentials or configuration."""

    region = "us-east-1"
    ca_file = None

    def __init__(self):
        self.name = type(self).__name__
        self.directory = Path(tempfile.mkdtemp(prefix=f"dst-{self.name.lower()}-", dir=scratch()))
        self.log = self.directory / "server.log"
        self.port = free_ports(1)[0]
        self.address = f"{HOST}:{self.port}"
        self.url = f"http://{self.address}"
        # Garage accepts only keys of this form.
        self.access_key, self.secret_key = "GK" + secrets.token_hex(12), secrets.token_hex(32)
        self.environment = {
            "PATH": os.environ["PATH"], "HOME": str(self.directory), "TMPDIR": str(self.directory),
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        self.command = []
        self.process = None

    @property
    def credentials(self):
        """The environment of `dstnode migrate start`."""
        return {"SOURCE_ACCESS_KEY": self.access_key, "SOURCE_SECRET_KEY": self.secret_key}

    def client(self, access_key=None, secret_key=None, attempts=3, **options):
        config = Config(
            retries={"total_max_attempts": attempts, "mode": "standard"}, s3={"addressing_style": "path"},
            max_pool_connections=32, proxies={}, **options,
        )
        client = boto3.client(
            "s3", endpoint_url=self.url, aws_access_key_id=access_key or self.access_key,
            aws_secret_access_key=secret_key or self.secret_key, region_name=self.region,
            verify=self.ca_file and str(self.ca_file), config=config,
        )
        # After an empty PUT with `Expect`, botocore's next request to MinIO hangs for 30 seconds.
        client.meta.events.unregister("before-call.s3", add_expect_header)
        return client

    def start(self):
        """Returns when the store serves requests."""
        assert self.process is None or self.process.poll() is not None, f"{self.name} is running"
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command, env=self.environment, cwd=self.directory,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )
        try:
            self._prepare()
            self._wait_for(self.client(attempts=1).list_buckets)
        except BaseException:
            self.kill()
            raise
        return self

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def restart(self):
        self.kill()
        return self.start()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def close(self):
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def _prepare(self):
        """Runs between the start of the process and the first S3 request."""

    def _wait_for(self, probe):
        def attempt():
            if self.process.poll() is not None:
                raise RuntimeError(f"{self.name} exited: {self.log.read_text(errors='replace')[-2000:]}")
            try:
                return probe()
            except (BotoCoreError, ClientError) as error:
                raise AssertionError(error) from None

        return wait_until(f"{self.name} has started", attempt, seconds=120, pause=0.05)

    def _run(self, *command, stdin="", **environment):
        done = subprocess.run(
            command, env=self.environment | environment, cwd=self.directory, input=stdin,
            capture_output=True, text=True, timeout=120, check=False,
        )
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout


class MinIO(SourceStore):
    """SSE-C needs `https`. `kms` enables SSE-S3, and SSE-KMS with KMS_KEY. `settings` are environment variables."""

    ALIAS, KMS_KEY = "source", "source-key"

    def __init__(self, https=False, kms=False, console=False, **settings):
        super().__init__()
        self.data = self.directory / "data"
        certificates = self.directory / "certs"
        self.command = [
            installed("MINIO_SERVER"), "server", "--address", self.address, "--certs-dir", certificates, self.data,
        ]
        self.environment |= {
            "MINIO_ROOT_USER": self.access_key, "MINIO_ROOT_PASSWORD": self.secret_key, "MINIO_CI_CD": "1",
            "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "on" if console else "off",
            **({"MINIO_KMS_SECRET_KEY": f"{self.KMS_KEY}:{secrets.token_hex(21)}A="} if kms else {}), **settings,
        }
        self.region = settings.get("MINIO_SITE_REGION", self.region)
        if https:
            authority = Authority(self.directory / "authority")
            certificates.mkdir()
            authority.issue().install(certificates / "public.crt", certificates / "private.key")
            self.url, self.ca_file = f"https://{self.address}", authority.file
        if console:
            address = f"{HOST}:{free_ports(1)[0]}"
            self.command += ["--console-address", address]
            self.console_url = self.url.replace(self.address, address)

    def mc(self, *arguments, stdin=""):
        """Runs mc in `directory`, with this server as the alias `source`, and returns its output."""
        environment = {
            f"MC_HOST_{self.ALIAS}": self.url.replace("://", f"://{self.access_key}:{self.secret_key}@"),
            "MC_UPDATE": "off", **({"SSL_CERT_FILE": str(self.ca_file)} if self.ca_file else {}),
        }
        return self._run(installed("MINIO_CLIENT"), *arguments, stdin=stdin, **environment)

    def await_targets(self, count):
        """MinIO loads its event targets after it has begun to serve requests."""
        wait_until("MinIO has its targets", lambda: self.mc("admin", "info", "--json", self.ALIAS).count("arn:minio:sqs") >= count)
        return self


class SeaweedFS(SourceStore):
    """It holds all writes but the first until 15 s after its start."""

    def __init__(self):
        super().__init__()
        key = {"accessKey": self.access_key, "secretKey": self.secret_key}
        identity = {"name": "source", "credentials": [key], "actions": ["Admin"]}
        (self.directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        names = [f"{role}.port{kind}" for role in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")]
        self._ports = dict(zip(names, free_ports(len(names)), strict=True)) | {"s3.port": self.port}
        self.command = [
            installed("SEAWEEDFS_SERVER"), "-logtostderr=true", "server", f"-dir={self.directory}", f"-ip={HOST}",
            f"-ip.bind={HOST}", *(f"-{name}={port}" for name, port in self._ports.items()),
            "-master.peers=none", "-master.telemetry=false", "-master.telemetry.url=",
            "-volume.max=200", "-volume.preStopSeconds=0", "-filer.localSocket=filer.sock",
            "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock",
        ]

    def close(self):
        super().close()
        # No flag moves these sockets.
        for name, port in self._ports.items():
            Path(f"/tmp/seaweedfs-{name.split('.')[0]}-grpc-{port}.sock").unlink(missing_ok=True)

    def _prepare(self):
        self._wait_for(lambda: '"Url"' in http_get(f"{HOST}:{self._ports['master.port']}", "/dir/status")[1])


class Garage(SourceStore):
    """It refuses a signature for any region but its own."""

    region = "garage"

    def __init__(self):
        super().__init__()
        rpc = f"{HOST}:{free_ports(1)[0]}"
        settings = {
            "metadata_dir": str(self.directory / "meta"), "data_dir": str(self.directory / "data"),
            "db_engine": "sqlite", "replication_factor": 1,
            "rpc_secret": secrets.token_hex(32), "rpc_bind_addr": rpc, "rpc_public_addr": rpc,
            "s3_api.api_bind_addr": self.address, "s3_api.s3_region": self.region,
        }
        lines = [f"{name} = {json.dumps(value)}\n" for name, value in settings.items()]
        (self.directory / "garage.toml").write_text("".join(lines))
        self.environment |= {"GARAGE_CONFIG_FILE": "garage.toml", "RUST_LOG": "warn"}
        self.command = [installed("GARAGE_SERVER"), "server"]

    def garage(self, *arguments):
        return self._run(self.command[0], *arguments)

    def _prepare(self):
        if "NO ROLE ASSIGNED" not in self._wait_for(lambda: self.garage("status")):
            return
        self.garage("layout", "assign", "-z", "zone", "-c", "20G", self.garage("node", "id", "-q").split("@")[0])
        self.garage("layout", "apply", "--version", "1")
        self.garage("key", "import", "--yes", "-n", "source", self.access_key, self.secret_key)
        self.garage("key", "allow", "--create-bucket", self.access_key)
