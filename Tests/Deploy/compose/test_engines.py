"""What differs between Docker, Docker Desktop and Podman. A stand-in plays the engine."""

import json
import re
import shutil
import tempfile
import unittest
from pathlib import Path

import pytest

from engine import CHECKOUT, run

DOCKER = {"CpuCfsQuota": True, "SecurityOptions": ["name=seccomp"]}
# Like Docker Desktop, it reports mounts by their paths in its VM. Like Podman, it rejects `.Label`.
STAND_IN = r"""#!/bin/bash
case "$*" in
'info --format {{json .}}') echo "$INFO" ;;
*RemoteSocket*) echo /no/podman.sock ;;
'compose version') echo "${VERSION-}" ;;
compose*' up '*) echo "cpus=${NODE_CPUS-} restart=${RESTART_POLICY-}" ;;
compose*' down '*) echo "$*" ;;
*'.Label '*) exit 125 ;;
*.Mounts*) echo /host_mnt/Users/someone/tls ;;
inspect*compose.service*) echo gateway-1 ;;
inspect*tls-directory*) echo "${TLS_DIRECTORY:-./secrets/tls}" ;;
inspect*.Config.Env*) echo "TLS_CA_FILE=${TLS_CA_FILE-/etc/dstorage/tls/ca.pem}" ;;
exec*load-balancer:8405) exit "${BALANCER_CODE:-0}" ;;
ps*) echo 0123abcd ;;
port*) echo 127.0.0.1:9000 ;;
'exec 0123abcd cat '*) echo "content of $4" ;;
esac
"""
COMPOSE_COMMAND = """#!/bin/sh
case $1 in version) echo "$VERSION" ;; *) echo "$@" >>"$HOME/calls" ;; esac
"""


def podman(*controllers, remote=True, selinux=False):
    host = {"buildahVersion": "1.28.2", "cgroupControllers": controllers, "serviceIsRemote": remote}
    return {"host": host | {"security": {"selinuxEnabled": selinux}}}


class Files(unittest.TestCase):
    def test_images_name_their_registry(self):
        """Podman has no default registry; only the images that are built here have short names"""
        files = [*CHECKOUT.glob("compose/*.yaml"), *CHECKOUT.glob("docker/**/Dockerfile")]
        pattern = r"(?m)(?:IMAGE:-|IMAGE=|^FROM (?!\$)|^ *image: (?!\$))([^\s}]+)"
        images = {image for file in files for image in re.findall(pattern, file.read_text())}
        self.assertEqual(
            {image for image in images if not re.match(r"\w+\.\w+/", image)},
            {"dstorage", "dstorage-load-balancer", "runtime-base", "scratch"},
        )

    def test_only_the_default_layout_limits_cpus(self):
        """and the scripts can lift that limit"""
        limits = {
            (file.name, limit) for file in CHECKOUT.glob("compose/*.yaml")
            for limit in re.findall(r"(?m)^ *cpus: (.*)", file.read_text()) if not limit.endswith(":-0}")
        }
        self.assertEqual(limits, {("compose.yaml", "${NODE_CPUS:-1}")})

    def test_no_address_of_dockers_resolver(self):
        self.assertNotIn("127.0.0.11", (CHECKOUT / "compose/haproxy/haproxy.cfg").read_text())


class Scripts(unittest.TestCase):
    def setUp(self):
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dst engines ")))
        self.compose = self.home / "compose"
        shutil.copytree(CHECKOUT / "compose", self.compose, ignore=shutil.ignore_patterns("secrets", ".*"))
        self.install("docker", STAND_IN)

    def install(self, name, script):
        (self.home / name).write_text(script)
        (self.home / name).chmod(0o755)

    def script(self, *command, info=DOCKER, check=True, **variables):
        environment = {
            "PATH": f"{self.home}:/usr/bin:/bin", "HOME": str(self.home),
            "INFO": json.dumps(info, indent=2), **variables,
        }
        done = run(self.compose / command[0], *command[1:], env=environment, check=check)
        return done.stdout if check else done.stderr

    def authority(self, **variables):
        self.script("up", "https", **variables)
        script = '. secrets/client.env; printf %s "${AWS_CA_BUNDLE-}"'
        return run("bash", "-ec", script, cwd=self.compose, env={}).stdout

    def test_clients_get_the_ca_by_its_path_on_this_machine(self):
        self.assertEqual(self.authority(), f"{self.compose}/secrets/tls/ca.pem")
        (self.home / "own").mkdir()
        for directory in (f"{self.home}/own", "../own", "~/own"):
            self.assertEqual(self.authority(TLS_DIRECTORY=directory), f"{self.home}/own/ca.pem")
        self.assertEqual(self.authority(TLS_CA_FILE=""), "")
        copy = Path(self.authority(TLS_CA_FILE="/elsewhere/ca.pem"))
        self.assertEqual(copy.read_text(), "content of /elsewhere/ca.pem\n")

    def test_defaults_follow_the_engine(self):
        for info, expected in (
            (DOCKER, "cpus= restart="),
            ({"CpuCfsQuota": False}, "cpus=0 restart="),
            (podman("cpuset", "cpu", "memory"), "cpus= restart=always"),
            (podman("cpuset", "memory"), "cpus=0 restart=always"),
        ):
            self.assertEqual(self.script("ctl", "up", "-d", info=info).strip(), expected, info)

    def test_own_values_are_kept(self):
        (self.compose / ".env").write_text("RESTART_POLICY=no\n")
        self.assertEqual(self.script("ctl", "up", "-d", info=podman(), NODE_CPUS="2"), "cpus=2 restart=\n")

    def test_refusals(self):
        for options, message in (
            ({"info": {"ServerErrors": ["Cannot connect"]}}, "does not answer"),
            ({"info": podman(), "VERSION": "podman-compose version 1.3.0"}, "install docker-compose"),
            ({"info": podman(remote=False)}, "/no/podman.sock is missing"),
        ):
            self.assertIn(message, self.script("up", check=False, **options))

    def test_compose_1_is_refused_where_it_would_stop_the_nodes(self):
        self.install("docker", STAND_IN.replace('echo "${VERSION-}"', "exit 1"))
        self.install("docker-compose", COMPOSE_COMMAND)
        calls = self.home / "calls"
        for engine in ({"ServerVersion": "26.0.0"}, {"ServerVersion": "29.1.3"}, {}):
            for command in (["up"], ["ctl", "up", "-d"], ["ctl", "--profile", "more", "up"]):
                message = self.script(*command, info=DOCKER | engine, check=False, VERSION="1.29.2")
                self.assertIn("install the docker compose plugin", message)
                self.assertFalse(calls.exists())
        current = DOCKER | {"ServerVersion": "29.1.3"}
        for command, info, version in (
            (["ctl", "up"], DOCKER | {"ServerVersion": "20.10.24+dfsg1"}, "1.29.2"),
            (["ctl", "up"], podman(), "1.29.2"),
            (["ctl", "up"], current, "2.26.1"),
            (["ctl", "exec", "gateway-1", "dstnode", "bucket", "create"], current, "1.29.2"),
            (["down"], current, "1.29.2"),
        ):
            self.script(*command, info=info, VERSION=version)
            self.assertIn(command[-1], calls.read_text().split())
            calls.unlink()

    @pytest.mark.core("compose-down")
    def test_down_removes_volumes_only_on_request_and_only_those_of_its_project(self):
        self.assertEqual(self.script("down").partition(" down ")[2].split(), ["--remove-orphans", "--timeout", "30"])
        self.assertIn("unknown argument", self.script("down", "--volume", check=False))
        self.assertRegex(self.script("down", "--volumes", COMPOSE_PROJECT_NAME="mine"), "--project-name mine .* down .*--volumes")

    def test_up_waits_for_the_load_balancer(self):
        """its address is the endpoint that the script prints"""
        self.assertIn("https://127.0.0.1", self.script("up", "load-balancer"))
        self.assertIn("not ready after", self.script("up", "load-balancer", check=False, BALANCER_CODE="1"))

    def test_mounted_files_are_labelled_under_selinux(self):
        self.install("selinuxenabled", "#!/bin/sh\n")
        self.install("chcon", '#!/bin/sh\necho "chcon $*"\n')
        self.assertNotIn("chcon", self.script("up"))
        for info in ({"SecurityOptions": ["name=selinux"]}, podman(selinux=True)):
            self.assertIn(f"-t container_file_t {self.compose}/secrets ", self.script("up", info=info))
