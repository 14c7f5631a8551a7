"""The binary, its SQL and the manual against packaging/systems.json, the table of supported systems."""

import json
import platform
import re
import sys
import tempfile
import unittest
from pathlib import Path

from cluster import DSTNODE
from engine import CHECKOUT, run

sys.path.append(str(CHECKOUT / "cloud"))

from quickstart import machine_os

CHECK = CHECKOUT / "packaging/check-systems"
SYSTEMS = json.loads((CHECKOUT / "packaging/systems.json").read_text())
COLUMNS = ("libc6", "libstdc++6", "libssl3", "libsqlite3-0", "systemd")
# Added to SQLite after 3.34.1.
NEWER_SQL = re.compile(
    r"\b(RETURNING|STRICT|MATERIALIZED|DROP COLUMN|(RIGHT|FULL)( OUTER)? JOIN|DISTINCT FROM|table_list)\b|->>"
    r"|(?<![.\w])(unixepoch|unhex|octet_length|timediff|string_agg|concat(_ws)?|jsonb?_\w+)\(|ON CONFLICT DO UPDATE"
)
TOO_NEW = """
void arc4random(void), sqlite3_changes64(void), EVP_sm3(void), zlibVersion(void), pthread_create(void);
int main(void) { arc4random(); sqlite3_changes64(); EVP_sm3(); zlibVersion(); pthread_create(); }
"""
RELEASE = platform.freedesktop_os_release()
on_debian_12 = unittest.skipUnless(
    (RELEASE["ID"], RELEASE.get("VERSION_ID")) == ("debian", "12"), "releases are linked on Debian 12"
)


class Systems(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="dst-systems-")
        self.addCleanup(scratch.cleanup)
        self.scratch = Path(scratch.name)

    def problems(self, path):
        done = run(CHECK, path, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr.splitlines()

    @on_debian_12
    def test_the_binary_fits(self):
        run(CHECK, DSTNODE)

    @on_debian_12
    def test_newer_symbols_and_functions_are_refused(self):
        source, program = self.scratch / "new.c", self.scratch / "new"
        source.write_text(TOO_NEW)
        run("cc", "-w", "-o", program, source, "-lsqlite3", "-lcrypto", "-lz")
        problems = self.problems(program)
        self.assertEqual(len(problems), 3, problems)
        for expected in ("GLIBC_2.36 (arc4random), which is not in Ubuntu 22.04; RHEL", "changes64", "EVP_sm3"):
            self.assertIn(expected, "\n".join(problems))

    def test_newer_dependencies_are_refused(self):
        control, package = self.scratch / "root/DEBIAN/control", self.scratch / "new.deb"
        control.parent.mkdir(parents=True)
        control.write_text(
            "Package: new\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n"
            "Depends: libssl3 (>= 3.0.20), libc6 (>= 2.35), libssl3t64, other | systemd (>= 247)\n"
        )
        run("dpkg-deb", "--build", control.parents[1], package)
        newer, renamed = self.problems(package)
        self.assertIn("libssl3 (>= 3.0.20), which is not in Debian 12; Ubuntu 22.04; Ubuntu 24.04", newer)
        self.assertIn("libssl3t64, which is not in Debian 12", renamed)

    def test_no_sql_needs_a_newer_sqlite(self):
        self.assertRegex("DELETE FROM t RETURNING a", NEWER_SQL)
        texts = {path: path.read_text() for path in (CHECKOUT / "Sources").rglob("*.swift")}
        found = [
            f"{path.name}: {line.strip()}" for path, text in texts.items() if re.search("import C?SQLite", text)
            for line in text.splitlines() if NEWER_SQL.search(line.partition("//")[0])
        ]
        self.assertEqual(found, [])

    def test_the_manual_and_cloud_up_follow_the_table(self):
        rows = "".join(
            f"| {name} | {'package or tarball' if system['takes_package'] else 'tarball'} | "
            f"{' | '.join(system['versions'][column] for column in COLUMNS)} |\n"
            for name, system in SYSTEMS.items()
        )
        self.assertIn(f"---|\n{rows}\n", (CHECKOUT / "docs/deploy/releases.md").read_text())
        self.assertEqual(machine_os.VERSIONS, SYSTEMS[machine_os.NAME]["versions"])
