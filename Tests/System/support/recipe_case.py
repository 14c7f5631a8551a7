"""Runs the pages of docs/applications against one process with all roles, in place of their container."""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import DSTNODE, s3_client, scratch
from cluster_case import OwnClusterCase
from manual import DOCS, adapt, examples

CA = "/path/to/ca.pem"
SHELL_SECONDS = 480


class RecipeCase(OwnClusterCase):
    """The shell has a home of its own, and no key or CA but those that the page gives it."""

    page = heading = ""
    # The first test of a class also installs its programs.
    seconds_max = 1200

    def start(self, **settings):
        """The node serves both HTTP and HTTPS, and has the bucket of the README."""
        self.cluster = AllInOneCluster("recipe", https=True, DEFAULT_BUCKETS="uploads", **settings)
        self.cluster.start()
        self.address, self.s3 = self.cluster.nodes[0].address, self.cluster.s3()
        self.home = Path(tempfile.mkdtemp(prefix="dst-recipe-home-", dir=scratch()))
        self.addCleanup(shutil.rmtree, self.home, ignore_errors=True)
        self.ca = shutil.copy(self.cluster.authority.file, self.home / "ca.pem")
        (self.home / "bin").mkdir()
        self.environment = {
            "HOME": str(self.home),
            "PATH": f"{self.home}/bin:{os.environ['PATH']}",
            "LC_ALL": "C.UTF-8",
            "AWS_EC2_METADATA_DISABLED": "true",
            "MC_UPDATE": "off",
        }
        root = [f"{name}={value}" for name, value in self.cluster.client_environment().items() if name[:4] == "AWS_"]
        self.stand_in("docker", f"""
            [ "$2" != -i ] && exec </dev/null || set -- "$1" "${{@:3}}"
            [ "${{*:1:3}}" = 'exec dstorage dstnode' ]
            exec env {shlex.join([*root, os.path.abspath(shutil.which(DSTNODE))])} "${{@:4}}"
        """)

    def stand_in(self, name, script):
        path = self.home / "bin" / name
        path.write_text(f"#!/bin/bash\nset -eu\n{script}\n")
        path.chmod(0o755)

    def use(self, *programs):
        for program in programs:
            (self.home / "bin" / Path(program).name).symlink_to(program)

    def blocks(self, heading=None):
        return examples(self.page, heading or self.heading)

    def quoted(self, text):
        """Text that the section gives as inline code, such as a change for HTTPS."""
        section = re.split(rf"(?m)^##+ {re.escape(self.heading)}\n", (DOCS / self.page).read_text())[1]
        self.assertIn(f"`{text}`", re.split(r"(?m)^##+ ", section)[0])
        return text

    def shell(self, *blocks, changes=None, within=()):
        """Runs the blocks in one shell, and returns their output. What they leave running is killed."""
        script = adapt("\n".join(blocks), changes or {})
        script = script.replace(":9000", f":{self.address.split(':')[1]}").replace(CA, str(self.ca))
        # Files, since a program in the background would keep a pipe open.
        with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
            process = subprocess.Popen(
                [*within, "bash", "-euo", "pipefail", "-c", script], cwd=self.home, env=self.environment,
                stdin=subprocess.DEVNULL, stdout=output, stderr=errors, start_new_session=True,
            )
            with contextlib.suppress(subprocess.TimeoutExpired):
                try:
                    process.wait(SHELL_SECONDS)
                finally:
                    with contextlib.suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
            code = process.wait()
            output.seek(0)
            errors.seek(0)
            printed = output.read()
            self.assertEqual(code, 0, f"{script}\n{printed[-4000:]}\n{errors.read()[-8000:]}")
        return printed

    def client(self, exports):
        """For the key that `dstnode key create` has printed."""
        key = (re.search(f"export {name}=(.+)", exports)[1] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))
        return s3_client(f"http://{self.address}", *key)

    def assert_denied(self, operation, **parameters):
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            operation(**parameters)
