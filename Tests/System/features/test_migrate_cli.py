"""`dstnode migrate`: its arguments, output and exit codes, and how it waits."""

import json
import os
import pty
import subprocess
import termios

from cluster import DSTNODE, wait_until
from iam_case import aws_client, create_user
from migration_case import MigrationCase
from source_stores import SourceProxy


class MigrateCommand(MigrationCase):
    def setUp(self):
        super().setUp()
        self.proxy = SourceProxy(self.source.url)
        self.addCleanup(self.proxy.close)
        self.name = self.source_bucket()
        self.old.put_object(Bucket=self.name, Key="object", Body=b"content")

    def begin(self, *arguments, **options):
        return self.start("--bucket", self.name, *arguments, url=self.proxy.url, **options)

    def on_terminal(self, *arguments):
        """Runs the command on a terminal of 40 columns. Returns it, the terminal, and a wait for output."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        termios.tcsetwinsize(theirs, (24, 40))
        os.set_blocking(ours, False)
        process = subprocess.Popen(
            [DSTNODE, "migrate", *arguments], env=self.cluster.client_environment(),
            stdin=theirs, stdout=theirs, stderr=theirs,
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        output = bytearray()

        def has_shown(text):
            if text not in output:
                output.extend(os.read(ours, 1 << 16))
            return text in output and bytes(output)

        return process, ours, lambda text: wait_until(repr(text), lambda: has_shown(text), seconds=120)

    def test_bad_arguments_are_refused_before_any_request(self):
        empty = self.cluster.directory / "empty"
        empty.touch()
        for arguments, variables, code, text in [
            (["--rate", "0"], {}, 64, "from 1 KiB to 1 TiB, or unlimited"),
            (["--concurrency", "0"], {}, 64, "from 1 to 256"),
            (["--interval", "1500ms"], {}, 64, "whole seconds"),
            (["--timeout", "soon"], {}, 64, "is not a duration"),
            (["--source-ca-file", empty], {}, 1, "no PEM certificate"),
            ([], {"SOURCE_SECRET_KEY": None}, 64, "SOURCE_SECRET_KEY not set"),
            ([], {"SOURCE_SECRET_KEY_FILE": str(empty)}, 64, "keep one of them"),
            ([], {"SOURCE_SESSION_TOKEN_FILE": str(empty)}, 1, "is empty"),
        ]:
            done = self.migrate("start", "--from", self.proxy.url, *arguments, code=code, **variables)
            self.assertIn(text, done.stderr)
        self.assertIn("with --from", self.migrate("start", code=64).stderr)
        self.assertEqual(self.proxy.requests, [])

    def test_a_failure_is_listed_and_is_no_success(self):
        self.old.put_object(Bucket=self.name, Key="bad\x1b[2J\nnext: rm", Body=b"x")
        self.proxy.fail(f" /{self.name}/bad", 403, "AccessDenied")
        secret = self.cluster.directory / "source-secret"
        secret.write_text(self.source.secret_key + "\r\n")
        done = self.begin("--wait", code=2, SOURCE_SECRET_KEY=None, SOURCE_SECRET_KEY_FILE=str(secret))
        listed = rf"(?im)^  {self.name}/bad\\u001b\[2J\\\w+next: rm: .*denied"
        self.assertRegex(done.stdout, listed)
        self.assertNotIn(self.source.secret_key, done.stdout + done.stderr)
        self.assertRegex(self.migrate("failures").stdout, listed)
        self.assertIn(f"migration from {self.proxy.url}", self.cluster.dstnode("status").stdout)

        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        key, secret = create_user(iam, attach=["viewer"])["Key"]
        done = self.migrate("status", "--wait", code=2, AWS_ACCESS_KEY_ID=key, AWS_SECRET_ACCESS_KEY=secret)
        self.assertIn("cannot list the failures", done.stderr)

        done = self.migrate("finish", "--json", code=2)
        self.assertEqual(json.loads(done.stdout)["state"], "running")
        self.assertRegex(done.stderr, listed)
        done = self.migrate("finish", "--accept-failures")
        self.assertRegex(done.stdout, listed)
        self.assertIn("next: keep the source", done.stdout)
        self.migrate("status", "--wait", code=2)

    def test_a_wait_ends_at_a_pause_or_its_timeout(self):
        stall = self.proxy.stall(f"GET /{self.name}/object")
        self.assertIn("waits again", self.begin("--wait", "--timeout", "1s", "--rate", "5MiB", code=1).stderr)
        self.assertIn(": paused", self.migrate("pause").stdout)
        self.assertIn("migrate resume", self.migrate("status", "--wait", code=1).stderr)
        stall.end()
        self.assertIn("rate 5 MiB/s, concurrency 3", self.migrate("resume", "--concurrency", 3).stdout)
        self.assertIn("rate unlimited, concurrency 3", self.migrate("resume", "--rate", "unlimited").stdout)
        self.assertIn("next: switch the clients", self.migrate("status", "--wait").stdout)

    def test_a_wait_outlasts_the_source_and_the_gateway(self):
        self.begin("--wait")
        outage = self.proxy.fail("")
        process, _, shown = self.on_terminal("finish")
        shown(b"waiting: ")
        [node] = self.cluster.of("gateway")
        node.kill()
        shown(b"retrying for up to 60 s")
        outage.end()
        node.start()
        output = shown(b"the source is no longer read")
        self.assertEqual(process.wait(60), 0)
        rewritten = [line.decode() for line in output.split(b"\r\x1b[K") if b"\n" not in line]
        self.assertEqual(max(map(len, rewritten)), 39)

    def test_a_revoked_key_fails_the_finish_with_its_remedy(self):
        self.begin("--wait")
        self.proxy.fail("", 403, "InvalidAccessKeyId")
        output = self.migrate("finish", code=2).stdout
        self.assertRegex(output, "next: .*replaces the source's key")
        self.assertNotIn("--accept-failures", output)

    def test_cancel_needs_a_confirmation(self):
        self.begin()
        self.assertIn("--yes", self.migrate("cancel", code=1).stderr)
        for answer, code, state in [(b"no\n", 1, "running"), (b"yes\n", 0, "cancelled")]:
            process, terminal, shown = self.on_terminal("cancel")
            shown(b'Type "yes"')
            os.write(terminal, answer)
            self.assertEqual((process.wait(60), self.status()["state"]), (code, state))
        self.assertIn("was cancelled", self.migrate("status", "--wait", code=1).stderr)
