"""The scripts that run on machines and beside them, with stand-ins for the programs they call."""

import hashlib
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

CLOUD = Path(__file__).resolve().parent.parent
COMMON = CLOUD / "common"


class ScriptCase(unittest.TestCase):
    """A directory with stand-ins; each writes its name and arguments into the file `calls`."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.bin = self.directory / "bin"
        self.bin.mkdir()
        self.calls = self.directory / "calls"
        self.calls.touch()

    def stand_in(self, name, body="true"):
        path = self.bin / name
        path.write_text(f'#!/bin/sh\necho "{name} $*" >>"{self.calls}"\n{body}\n')
        path.chmod(0o755)

    def run_script(self, script, *arguments, **env):
        return subprocess.run(
            [str(script), *arguments],
            capture_output=True, text=True, timeout=300, stdin=subprocess.DEVNULL,
            env={"PATH": f"{self.bin}:{os.environ['PATH']}", "D": str(self.directory), **env},
        )

    def called(self):
        return self.calls.read_text().splitlines()


class FetchSecretsTests(ScriptCase):
    def fetch(self):
        listed = self.directory / "secrets"
        listed.write_text("join-token aws:arn:x\nroot-secret-key aws:arn:y\n")
        self.secrets = self.directory / "run"
        self.secrets.mkdir()
        return self.run_script(
            COMMON / "fetch-secrets", DST_SECRETS_LIST=str(listed), DST_SECRETS_PAUSE="0",
            RUNTIME_DIRECTORY=str(self.secrets),
        )

    def test_each_by_its_name_where_only_root_reads(self):
        # It reads what it is given, so that it would swallow the rest of the list.
        self.stand_in("dstnode", 'cat >/dev/null\necho "of $3" >"$5"')
        done = self.fetch()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((self.secrets / "join-token").read_text(), "of aws:arn:x\n")
        self.assertEqual((self.secrets / "root-secret-key").read_text(), "of aws:arn:y\n")
        self.assertEqual((self.secrets / "join-token").stat().st_mode & 0o777, 0o600)

    def test_tries_again_and_says_so(self):
        self.stand_in("dstnode", '[ "$(wc -l <"$D/calls")" -ge 3 ] && echo x >"$5"')
        done = self.fetch()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(done.stderr.count("no join-token yet"), 2)
        self.assertTrue((self.secrets / "root-secret-key").exists())


class ReportBootTests(ScriptCase):
    def test_the_console_gets_each_line_and_the_readiness(self):
        self.stand_in("journalctl", "printf '%s\\n' 'no disk' 'a %s \\\\ b'")
        self.stand_in("dstnode", '[ "$(grep -c ^dstnode "$D/calls")" -ge 3 ]')
        self.stand_in("sleep")
        console = self.directory / "console"
        done = self.run_script(COMMON / "report-boot", DST_CONSOLE=str(console), DST_RUNTIME=str(self.bin))
        self.assertEqual(done.returncode, 0, done.stderr)
        first, *others = console.read_text().splitlines()
        self.assertEqual(first, "dstnode-boot: started")
        self.assertCountEqual(others, [f"dstnode-boot: {text}" for text in ("no disk", "a %s \\\\ b", "ready")])


class InstallTests(ScriptCase):
    def setUp(self):
        super().setUp()
        self.etc = self.directory / "etc"
        self.etc.mkdir()
        (self.etc / "dstnode.env.new").write_text("NODE_TYPE=storage\n")
        for name in ("apt-get", "mkfs.xfs"):
            self.stand_in(name)
        state = '[ -f "$D/etc/dstnode.env" ] && echo configured >>"$D/calls" || true'
        self.stand_in("systemctl", state)

    def install(self, *arguments, **env):
        return self.run_script(
            COMMON / "install", *arguments, DST_CONFIGURATION=str(self.etc), DST_INSTALL_PAUSE="0", **env
        )

    def test_attempts_are_limited_and_fewer_for_an_uninstallable_package(self):
        self.stand_in("apt-get", 'case $* in *.deb) exit 100 ;; esac')
        self.stand_in("sleep", '[ "$(grep -c ^sleep "$D/calls")" -lt 20 ] || exit 3')
        for curl, attempts, message in (("true", 10, "cannot be installed"), ("false", 12, "12 attempts")):
            self.calls.write_text("")
            self.stand_in("curl", curl)
            done = self.install("https://example.com/d.deb", hashlib.sha256().hexdigest(), DST_INSTALL_ATTEMPTS="12")
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(message, done.stderr)
            self.assertEqual(sum(call.startswith("curl") for call in self.called()), attempts)
            self.assertFalse((self.etc / "dstnode.env").exists())

    def test_standard_error_has_only_reasons_and_no_signature(self):
        self.stand_in("apt-get", 'echo "W: harmless" >&2; case $* in *.deb) echo "needs libfoo"; exit 100 ;; esac')
        for curl, reason in (
            ("true", "apt-get install failed: W: harmless needs libfoo"),
            ("echo 'error: 403' >&2; false", "cannot download https://example.com/d.deb: error: 403"),
        ):
            self.stand_in("curl", curl)
            done = self.install(
                DEB_URL="https://user:secret@example.com/d.deb?sig=secret",
                DEB_SHA256=hashlib.sha256().hexdigest(), DST_INSTALL_ATTEMPTS="1",
            )
            self.assertEqual(done.stderr.splitlines()[0].strip(), f"dstnode-install: {reason}")

    def test_an_image_that_has_all_needs_no_package_server(self):
        self.stand_in("dstnode")
        done = self.install("", "")
        self.assertEqual(done.returncode, 0, done.stderr)
        # systemd knows the drop-in before there is a configuration to start with.
        self.assertEqual(self.called(), [
            "systemctl daemon-reload",
            "systemctl enable --no-reload dstnode.service", "configured",
            "systemctl restart --no-block dstnode.service", "configured",
        ])

    def test_what_has_another_checksum_is_not_installed(self):
        # The first download is cut short, the second is right.
        self.stand_in("curl", '''
            for last; do case $previous in --output) file=$last ;; esac; previous=$last; done
            [ -f "$D/second" ] && printf right >"$file" || printf wrong >"$file"
            touch "$D/second"''')
        done = self.install("https://example.com/d.deb", hashlib.sha256(b"right").hexdigest())
        self.assertEqual(done.returncode, 0, done.stderr)
        installs = [call for call in self.called() if " install " in call]
        self.assertEqual(len(installs), 1, self.called())
        self.assertRegex(installs[0], r" install /\S+\.deb$")
        self.assertEqual(sum(call.startswith("curl") for call in self.called()), 2)
        self.assertIn("trying again", done.stdout)
        self.assertIn(f"is {hashlib.sha256(b'wrong').hexdigest()}, but deb_sha256 is", done.stderr)
        self.assertTrue((self.etc / "dstnode.env").exists())
