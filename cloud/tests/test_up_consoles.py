"""cloud/up prints why machines do not boot, with stand-ins for the programs that it calls."""

import tempfile
import unittest
from pathlib import Path

import up_with_consoles
from up_stand_in_case import write_script

CHECKSUM = f"dstnode-install: the SHA-256 of 'größe.deb' is {'1' * 64}, but deb_sha256 is {'2' * 64}"
HOOK = 'node: cannot answer the launch hook; retrying error="AccessDenied"'
NOT_READY = "Machines that did not become ready report:\n"


def write_log(path: Path, *texts: str) -> Path:
    lines = "".join(f"\x1b[0mhost login: dstnode-boot: {text}\r\n" for text in ("started", *texts))
    path.write_bytes(b"\xff\xfe firmware\r\n" + lines.encode())
    return path


class UpConsoleOutputTests(unittest.TestCase):
    def test_each_cloud_shows_a_shared_reason_once_and_repeats_it_in_the_error(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        logs = [
            write_log(directory / "storage-a.log", CHECKSUM, CHECKSUM),
            write_log(directory / "storage-b.log", CHECKSUM),
            write_log(directory / "coordinator-a.log", "obsolete", "ready"),
        ]
        line = f"storage-a, storage-b: {CHECKSUM}\n"
        for cloud in ("aws", "gcp", "azure"):
            with self.subTest(cloud):
                output = up_with_consoles.run(cloud, logs)
                self.assertEqual(output.count(f"console of {line}"), 1, output)
                self.assertTrue(output.endswith(f"{NOT_READY}  {line}"), output)
                self.assertNotRegex(output, "obsolete|warning|\x1b")


class UpConsoleWaitTests(up_with_consoles.ConsoleCase):
    cloud = "gcp"

    def test_a_failed_apply_and_a_denied_call(self) -> None:
        self.attach([write_log(self.home / f"storage-{name}.log", CHECKSUM) for name in "ab"])
        # Other commands repeat a call for 15 minutes after this error.
        self.change(failures=[["get-serial-port-output", "SERVICE_DISABLED", 99]])
        output = self.up_until_timeout()
        self.assertIn("not ready after 1 s", output)
        self.assertEqual(output.count("SERVICE_DISABLED"), 1, output)
        self.assertIn("Consoles that were not read: storage-a, storage-b", output)

        self.fail_once("apply")
        self.assertIn(f"Error: injected\n{NOT_READY}  storage-a, storage-b: {CHECKSUM}", self.up(code=1))

    def test_a_roll_keeps_the_reason_of_a_machine_that_it_deletes(self) -> None:
        self.attach([write_log(self.home / "coordinator-a.log", "ready", HOOK)])
        self.assertIn(f"console of coordinator-a: {HOOK}", self.up(self.package()))

        log = write_log(self.home / "new.log", CHECKSUM)
        write_script(self.scripts / "gcp/roll", f"""#!/usr/bin/env python3
import fcntl, json, os, pathlib, sys, time
file = pathlib.Path(os.environ["ACCOUNT"])

def set_consoles(consoles):
    lock = os.open(file.parent, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    file.write_text(json.dumps(json.loads(file.read_text()) | dict(consoles=consoles, calls=[])))
    os.close(lock)

set_consoles({{"gateway-new": "{log}"}})
deadline = time.monotonic() + 30
while '"get-serial-port-output", "gateway-new"' not in file.read_text() and time.monotonic() < deadline:
    time.sleep(0.05)
set_consoles({{}})
sys.exit(1)
""")
        self.environment["DST_CONSOLE_PAUSE"] = "0"
        output = self.up(self.package("0.2.1"), code=1)
        self.assertIn("the roll stopped", output)
        self.assertIn(f"{NOT_READY}  gateway-new (removed): {CHECKSUM}", output)
