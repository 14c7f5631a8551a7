"""The build's shell functions, and the guards that keep mutations out of release files."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import DSTNODE

ROOT = Path(__file__).resolve().parents[2]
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
            swiftc -package-name dstorage -emit-module -module-name Core '{ROOT}/Sources/Core/Hook.swift'
            swiftc -package-name dstorage -I . -parse-as-library -c User.swift""")
        self.assertTrue((self.scratch / "User.o").exists())

    def test_a_binary_with_mutations_is_not_packed(self):
        self.shell(f"refuse_mutations '{DSTNODE}'")
        mutated = self.scratch / "dstnode"
        # The source has the text that only such a binary contains.
        shutil.copy(ROOT / "Sources/CLI/Commands/BuiltInBug.swift", mutated)
        mutated.chmod(0o755)
        for command in ("docker/build --program", "packaging/build-deb --binary", "scripts/release --binary"):
            output = "" if "docker" in command else "--output out"
            self.assertIn("contains mutations", self.shell(f"'{ROOT}'/{command} ./dstnode {output}", code=1))
