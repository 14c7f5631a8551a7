"""MinIO's clients against a cluster of two gateways."""

import json
import os
import subprocess

from cluster import Cluster
from iam_case import aws_client
from s3_case import S3Case
from source_stores import installed, needs_sources


def with_key(url, key):
    return url.replace("://", f"://{':'.join(key)}@")


@needs_sources
class OperationsCase(S3Case):
    """The alias `s` is the first gateway."""

    @classmethod
    def make_cluster(cls):
        return Cluster(cls.__name__.lower(), 1, 1, 2, REPLICATION_FACTOR=1)

    def setUp(self):
        super().setUp()
        self.root = (self.cluster.access_key, self.cluster.secret_key)
        self.iam = aws_client("iam", self.cluster.endpoint, self.root)

    def mc_process(self, line, key=None):
        """The arguments of Popen. The configuration replaces mc's public aliases."""
        home = self.cluster.directory / ".mc"
        if not home.exists():
            home.mkdir()
            (home / "config.json").write_text('{"version": "10", "aliases": {}}')
        alias = with_key(self.cluster.endpoint, key or self.root)
        return {
            "args": [installed("MINIO_CLIENT"), "--config-dir", home, *line.split()],
            "env": {"PATH": os.environ["PATH"], "HOME": str(home), "MC_HOST_s": alias, "MC_UPDATE": "off"},
            "stdin": subprocess.DEVNULL,
            "cwd": home,
        }

    def mc(self, line, key=None, code=0):
        done = subprocess.run(**self.mc_process(line, key), capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, (line, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def mc_json(self, line, key=None):
        return json.loads(self.mc("--json " + line, key))
