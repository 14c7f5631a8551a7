"""The build's shell functions, and the guards that keep mutations out of release files."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import DSTNODE

ROOT = Path(__file__).resolve().parents[3]
# Compiles as SwiftPM compiles BoringSSL.
COMPILE = """
precompile_headers
[ -f "$PREFIX_HEADER.pch" ] || { echo unsupported; exit; }
"$(dirname "$(realpath "$(command -v swiftc)")")/clang" -O2 -fblocks -fPIC -std=c++17 \
    -include "$PREFIX_HEADER" -c source.cc
stat -c %y "$PREFIX_HEADER" "$PREFIX_HEADER.pch"
"""


class Build(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(tempfile.mkdtemp(prefix="dst-build-"))
        self.addCleanup(shutil.rmtree, self.scratch)
        shutil.copytree(ROOT / "scripts", self.scratch / "scripts")

    def shell(self, script, code=0, **environment):
        done = subprocess.run(
            ["bash", "-c", f". scripts/lib.sh\n{script}"], cwd=self.scratch, env=os.environ | environment,
            capture_output=True, text=True, timeout=300, check=False,
        )
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def test_an_upgraded_system_header_is_precompiled_again(self):
        header = self.scratch / "include/linux/errno.h"
        header.parent.mkdir(parents=True)
        header.write_text("#include_next <linux/errno.h>\n#define UPGRADED 0\n")
        source = self.scratch / "source.cc"
        source.write_text("static_assert(UPGRADED == 0);\n")
        include = {"CPLUS_INCLUDE_PATH": str(self.scratch / "include")}
        first = self.shell(COMPILE, **include)
        if "unsupported" in first:
            self.skipTest("headers are not precompiled with this toolchain")
        self.assertEqual(self.shell(COMPILE, **include), first, "an unchanged header causes no rebuild")
        header.write_text("#include_next <linux/errno.h>\n#define UPGRADED 10\n")
        source.write_text("static_assert(UPGRADED == 10);\n")
        self.shell(COMPILE, **include)

    def test_another_toolchain_is_refused_before_anything_is_installed_or_built(self):
        wanted = Path(shutil.copy(ROOT / ".swift-version", self.scratch)).read_text().strip()
        series = wanted.rpartition(".")[0]
        swift = self.scratch / "swift"
        swift.write_text('#!/bin/sh\n[ "$1" = --version ] && echo "$OUTPUT" && exit "${CODE:-0}"\ntouch built\n')
        swift.chmod(0o755)
        path = f"{self.scratch}:{os.environ['PATH']}"
        for output, code, cause in (
            ("Swift version 6.4.4 (swift-6.4.4-RELEASE)", "0", "is Swift 6.4.4"),
            (f"Swift version {series}0.1", "0", f"is Swift {series}0.1"),
            ("python-swiftclient 4.1.0", "0", "is not the Swift compiler"),
            ("the selected toolchain is not installed", "1", "failed: the selected toolchain"),
        ):
            for command in ("scripts/up", "scripts/test"):
                message = self.shell(command, code=1, PATH=path, OUTPUT=output, CODE=code)
                self.assertIn(cause, message)
                self.assertIn(f"swiftly install {wanted}", message)
                self.assertNotIn("installing", message)
        self.assertFalse((self.scratch / "built").exists())
        for version in (wanted, series, f"{series}.9"):
            self.shell("require_toolchain", PATH=path, OUTPUT=f"Swift version {version} (swift-RELEASE)")

    def test_the_readme_the_image_and_the_workflow_name_the_pinned_toolchain(self):
        wanted = (ROOT / ".swift-version").read_text().strip()
        self.assertIn(f"swiftly install {wanted}", (ROOT / "README.md").read_text())
        for name in ("docker/Dockerfile", ".github/workflows/job.yml"):
            self.assertIn(f"swift:{wanted.rpartition('.')[0]}-", (ROOT / name).read_text())

    def test_a_warning_fails_and_its_file_is_compiled_again(self):
        source = self.scratch / "Sources/A.swift"
        source.parent.mkdir()
        source.touch()
        os.utime(source, (0, 0))
        script = '. scripts/testing/builds.sh; echo "$ROOT/{}/A.swift:1:1: warning: unused" | fail_on_warnings'
        self.shell(script.format(".build/checkouts/other/Sources"))
        self.assertIn("error: unused", self.shell(script.format("Sources"), code=1))
        self.assertGreater(source.stat().st_mtime, 0)

    def test_another_module_can_hold_a_hook_in_a_debug_build(self):
        (self.scratch / "User.swift").write_text("import Core\nfinal class User { let hook = Hook<Void>() }\n")
        self.shell(f"""
            swiftc -package-name dstorage -emit-module -module-name Core '{ROOT}/Sources/Base/Core/Hook.swift'
            swiftc -package-name dstorage -I . -parse-as-library -c User.swift""")
        self.assertTrue((self.scratch / "User.o").exists())

    def test_the_images_build_has_no_more_jobs_than_fit_into_memory(self):
        (self.scratch / "proc").mkdir()
        (self.scratch / "sys/fs/cgroup").mkdir(parents=True)
        for gib, limit, jobs in ((8, "max", 5), (64, "max", 12), (64, 3 << 30, 2), (1, 1 << 62, 1)):
            (self.scratch / "proc/meminfo").write_text(f"MemTotal:    {gib << 20} kB\nMemFree: 1 kB\n")
            (self.scratch / "sys/fs/cgroup/memory.max").write_text(f"{limit}\n")
            self.assertEqual(int(self.shell("nproc() { echo 12; }; jobs_for_memory .")), jobs)

    def test_an_image_is_built_for_the_given_platform_or_not_at_all(self):
        engine = self.scratch / "docker"
        engine.write_text('#!/bin/sh\ncase $1 in build) echo "$@" ;; image) echo linux/arm64 ;; esac\n')
        engine.chmod(0o755)
        (self.scratch / "arm64").write_bytes(b"\x7fELF".ljust(18, b"\0") + b"\xb7\0")
        (self.scratch / "arm64").chmod(0o755)
        build = f"PATH=$PWD:$PATH '{ROOT}/docker/build'"
        self.assertIn("--platform linux/arm64", self.shell(f"{build} --platform=linux/arm64"))
        for arguments, message in (
            ("--platform linux/amd64", "for linux/arm64 instead of linux/amd64"),
            ("--platform linux/amd64 --program ./arm64", "is not for linux/amd64"),
            ("--platform linux/amd64,linux/arm64", "takes linux/amd64 or linux/arm64"),
            ("--platform", "takes linux/amd64 or linux/arm64"),
        ):
            self.assertIn(message, self.shell(f"{build} {arguments}", code=1))

    def test_a_binary_with_mutations_is_not_packed(self):
        self.shell(f"refuse_mutations '{DSTNODE}'")
        mutated = self.scratch / "dstnode"
        # The source has the text that only such a binary contains.
        shutil.copy(ROOT / "Sources/Program/CLI/Commands/EnabledMutation.swift", mutated)
        mutated.chmod(0o755)
        for command in ("docker/build --program", "packaging/build-deb --binary", "scripts/release --binary"):
            output = "" if "docker" in command else "--output out"
            self.assertIn("contains mutations", self.shell(f"'{ROOT}'/{command} ./dstnode {output}", code=1))
