"""Where cloud/up builds the package, and whether the machines can install it."""

import platform
import sys
import unittest

from up_case import CLOUD, package_bytes
from up_stand_in_case import StandInCase, write_script

sys.path.append(str(CLOUD))

from quickstart import machine_os
from quickstart.deployment import Package
from quickstart.package import ARCHITECTURES

TOO_NEW = "systemd,\n libc6 (>= 2.41)"
BUILD = """#!/bin/sh
echo "build-deb $1"
for last; do :; done
/bin/cp "$HOME/built.deb" "$last/dstnode_1.deb"
"""


class UpPackageTests(StandInCase):
    cloud = "gcp"

    def setUp(self) -> None:
        super().setUp()
        self.environment["PATH"] = str(self.bin)
        write_script(self.scripts.parent / "packaging/build-deb", BUILD)

    def tool(self, name: str, body: str = "") -> None:
        write_script(self.bin / name, f"#!/bin/sh\n{body}\n")

    def test_without_swift_docker_builds_for_its_own_architecture(self) -> None:
        self.assertIn("not on the PATH: docker", self.up(code=1))
        self.tool("docker", "echo Cannot connect to the Docker daemon >&2; exit 1")
        self.assertIn("Cannot connect", self.up(code=1))
        self.check_empty()
        self.tool("docker", "echo arm64")
        (self.home / "built.deb").write_bytes(package_bytes(architecture="arm64"))
        self.assertIn("build-deb --container", self.up("--no-wait"))
        self.assertEqual(self.account["applied"]["instance_type"], "t2a-standard-2")

    def test_the_hosts_libc_selects_the_builder_and_the_result_is_checked(self) -> None:
        architecture = ARCHITECTURES[platform.machine()]
        (self.home / "built.deb").write_bytes(package_bytes("0.2.0", architecture, depends=TOO_NEW))
        self.tool("swift")
        for libc, docker, first_option in (
            ("echo 2.39-0ubuntu8.4", f"echo {architecture}", "--output"),
            ("echo 2.41-12", f"echo {architecture}", "--container"),
            ("exit 1", f"echo {architecture}", "--container"),
            ("echo 2.41-12", "exit 1", "--output"),
        ):
            with self.subTest(libc=libc, docker=docker):
                self.tool("dpkg-query", libc)
                self.tool("docker", docker)
                output = self.up("--skip-quota-check", code=1)
                self.assertIn(f"build-deb {first_option}", output)
                self.assertIn("needs libc6 (>= 2.41), which Ubuntu 24.04 does not have", output)
                self.check_empty()

    def test_a_package_for_a_newer_system_needs_a_custom_image(self) -> None:
        package = self.package(depends=f"{TOO_NEW}, libother1")
        output = self.up(package, code=1)
        self.assertIn("build-deb --container", output)
        self.assertIn("libother1, which is not checked", output)
        self.check_empty()
        self.assertIn("unless your --image does", self.up(package, "--image=newer", "--no-wait"))


class UpVersionTests(unittest.TestCase):
    def test_dependencies(self) -> None:
        met = [
            "libc6 (>= 2.4)", "libc6:any (>=2.39)", "libc6 (>> 2.39)", "libc6 (<< 2.40)", "systemd",
            "libstdc++6 (>= 14)", "zlib1g (>= 1:1.1.4)", "systemd (>= 257) | other", "libc6 (>= x)", "",
        ]
        unmet = ["libc6 (>= 2.40)", "libc6 (<< 2.37)", "libssl3t64 (>= 3.2.0~a)", "libc6 (>= 1:2.0)"]
        self.assertEqual(machine_os.unmet(", ".join(met + unmet)), unmet)

    def test_the_release_in_a_package_version(self) -> None:
        for version, release in {"0.3.0~git2030.a1": "0.3.0", "1:0.3.10-2": "0.3.10", "2030": None}.items():
            self.assertEqual(Package("", version, "amd64").release, release)
