"""Debian's Podman as on a machine of its own, so that it cannot disturb a Docker engine beside it.

It has private mount, network and process namespaces. There, `docker` runs Podman, as it does with the package
podman-docker, which cannot be installed together with Docker.
"""

import json
import os
import pwd
import resource
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import engine
from cluster import plain_environment, wait_until
from engine import CHECKOUT, docker, run

PACKAGES = "podman crun netavark aardvark-dns slirp4netns uidmap catatonit docker-compose iproute2"
BASE_IMAGES = ("debian:trixie-slim", "debian:bookworm-slim")
HUB = "docker.io/library"
USER = "nobody"
# Variables that would lead to another engine or its files.
FOREIGN = ("DOCKER_", "CONTAINER", "COMPOSE_", "DSTORAGE_", "XDG_")
BOOT = """
resolver=$(readlink -f /etc/resolv.conf) servers=$(cat /etc/resolv.conf)
mount -t tmpfs -o mode=0755 tmpfs /run
[ -e "$resolver" ] || install -D -m 0644 <(echo "$servers") "$resolver"
mount -t tmpfs tmpfs /dev/shm
mkdir -p /var/lib/containers /etc/containers/networks
mount --bind storage /var/lib/containers
mount -t tmpfs tmpfs /etc/containers/networks
ip link set lo up

# What adduser, udev and logind provide for a rootless user.
mount --bind subids /etc/subuid
mount --bind subids /etc/subgid
mount -t tmpfs -o mode=0755 tmpfs /dev/net
mknod -m 0666 /dev/net/tun c 10 200
install -d -m 0700 -o "$1" "/run/user/$(id -u "$1")"
touch booted
exec catatonit -P
"""


def install_podman():
    run("bash", "-c", f". scripts/lib.sh && install_packages {PACKAGES}", cwd=CHECKOUT, seconds=1200)
    if not shutil.which("podman"):
        assert os.environ.get("CI") != "true", f"the Podman tests need {PACKAGES}"
        raise unittest.SkipTest(f"install {PACKAGES}")


class PodmanHost:
    """`cleanup` registers a function to call after the tests, like addCleanup."""

    def __init__(self, cleanup):
        self.directory = Path(tempfile.mkdtemp(prefix="dst-podman-"))
        self.directory.chmod(0o755)
        cleanup(shutil.rmtree, self.directory)
        self.write_files()
        namespaces = ("--mount", "--net", "--pid", "--mount-proc", "--kill-child")
        self.holder = subprocess.Popen(
            ["unshare", *namespaces, "bash", "-ec", BOOT, "-", USER], cwd=self.directory
        )
        cleanup(self.power_off)
        wait_until("the namespaces are set up", (self.directory / "booted").exists, 30)
        self.pid = int(Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children").read_text())

    def power_off(self):
        """The kernel ends every process of the namespace, and unshare waits for that."""
        children = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children").read_text()
        for pid in children.split():
            os.kill(int(pid), 9)
        self.holder.wait(120)

    def write_files(self):
        for name in ("storage", "bin"):
            (self.directory / name).mkdir()
        for user in ("root", USER):
            for name in ("compose", "docker", "monitoring"):
                ignored = shutil.ignore_patterns("secrets", ".*")
                shutil.copytree(CHECKOUT / name, self.home(user) / name, ignore=ignored)
            run("chown", "-R", user, self.home(user))
        (self.directory / "subids").write_text(f"{USER}:200000:65536\n")
        (self.directory / "bin/docker").write_text(
            '#!/bin/sh\necho "Emulate Docker CLI using podman." >&2\nexec podman "$@"\n'
        )
        (self.directory / "bin/docker").chmod(0o755)
        # Podman's default limits may exceed those that this process is allowed.
        limits = [
            "{0}={1}:{1}".format(name, resource.getrlimit(kind)[1])
            for name, kind in (("nofile", resource.RLIMIT_NOFILE), ("nproc", resource.RLIMIT_NPROC))
        ]
        # crun refuses a machine that has controllers in both versions of cgroups. Docker brings runc.
        runtime = "runc" if Path("/sys/fs/cgroup/unified").exists() else "crun"
        for name, namespace in (("offline", "private"), ("online", "host")):
            (self.directory / f"{name}.conf").write_text(
                f'[containers]\ndefault_ulimits = {json.dumps(limits)}\nnetns = "{namespace}"\n'
                f'[engine]\nruntime = "{runtime}"\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n'
                '[network]\nnetwork_backend = "netavark"\n'
            )

    def home(self, user):
        """It holds a copy of the checkout's compose files. Its name has a space, as on many desktops."""
        return self.directory / f"{user} home"

    def shell(self, script, user="root", online=False, **options):
        """Runs bash in the user's home. `online` keeps this machine's network, for apt in image builds."""
        account = pwd.getpwnam(user)
        environment = {
            **{name: value for name, value in plain_environment().items() if not name.startswith(FOREIGN)},
            "AWS_EC2_METADATA_DISABLED": "true",
            "CONTAINERS_CONF": str(self.directory / ("online.conf" if online else "offline.conf")),
            "HOME": str(self.home(user)),
            "PATH": f"{self.directory}/bin:{os.environ['PATH']}",
            "USER": user,
        }
        if user != "root":
            environment["XDG_RUNTIME_DIR"] = f"/run/user/{account.pw_uid}"
        return run(
            "nsenter", "--target", self.pid, "--mount", "--pid", *(() if online else ("--net",)),
            "setpriv", "--reuid", account.pw_uid, "--regid", account.pw_gid, "--clear-groups",
            "bash", "-euo", "pipefail", "-c", f"cd; {script}",
            env=environment, **{"seconds": 900, **options},
        )

    def load_base_images(self):
        """From Docker, under the names that a pull would give them."""
        engine.prepare()
        for image in BASE_IMAGES:
            if run("docker", "image", "inspect", image, check=False).returncode != 0:
                docker("pull", image)
            docker("save", "--output", self.directory / "base.tar", image)
            self.shell(f"podman pull -q docker-archive:../base.tar | xargs -I ID podman tag ID {HUB}/{image}")

    def start_socket(self, user):
        """What podman.socket does under systemd."""
        socket = self.shell("podman info --format '{{.Host.RemoteSocket.Path}}'", user).stdout.strip()
        socket = Path(socket.removeprefix("unix://"))
        self.shell(f"mkdir -p {socket.parent}; setsid -f podman system service -t 0 >service.log 2>&1", user)
        wait_until("Podman listens", lambda: self.shell(f"test -S {socket}"), 60)
