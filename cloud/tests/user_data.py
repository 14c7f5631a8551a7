"""What must hold for the user-data of every role on every cloud."""

import base64
import functools
import gzip
import re
import subprocess
import tempfile
from pathlib import Path

import yaml

# cloud-init takes an unknown top-level key without a word, and does nothing.
KEYS = {"write_files", "runcmd"}
BYTES_MAX = 16384
REFERENCE = re.compile(r"(aws:arn:|gcp:projects/|azure:https://)\S+")
SCRIPTS = {
    "/usr/local/sbin/dstnode-install",
    "/usr/local/sbin/dstnode-fetch-secrets",
    "/usr/local/sbin/dstnode-prepare-disk",
    "/usr/local/sbin/dstnode-report-boot",
}
# Settings that would hold a secret itself; references and names of files are in other places.
SECRET_SETTINGS = re.compile(
    r"(?m)^(CLUSTER_SECRET|JOIN_TOKEN|ENCRYPTION_KEY|ROOT_SECRET_KEY|AWS_SECRET\w*)(_FILE)?="
)


def files(text):
    """The files that user-data writes, by path."""
    return {file["path"]: content(file) for file in yaml.safe_load(text)["write_files"]}


def content(file):
    if file.get("encoding") == "gz+b64":
        return gzip.decompress(base64.b64decode(file["content"])).decode()
    return file["content"]


def settings(text):
    """The node's environment file."""
    return dict(line.split("=", 1) for line in files(text)["/etc/dstnode/dstnode.env.new"].splitlines())


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, **options)


@functools.cache
def shellcheck(script):
    """All roles and clouds share the scripts, so each text is checked once."""
    return run("shellcheck", "-", input=script)


def check(test, text, role, cloud):
    """Fails the test where the user-data is not what a machine of this role needs."""
    test.assertLess(len(text.encode()), BYTES_MAX)
    document = yaml.safe_load(text)
    test.assertEqual(set(document), KEYS)
    written = files(text)
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "user-data")
        path.write_text(text)
        done = run("cloud-init", "schema", "--config-file", str(path))
        test.assertEqual(done.returncode, 0, done.stdout + done.stderr)

        for name in SCRIPTS & set(written):
            done = shellcheck(written[name])
            test.assertEqual(done.returncode, 0, done.stdout)
    test.assertEqual({name for name in written if "sbin" in name}, scripts_of(role))
    check_settings(test, settings(text), role, cloud)
    check_secrets(test, text, written)
    check_reporting(test, document["runcmd"], written)


def check_reporting(test, commands, written):
    """The console's reporter starts first, and each script's errors are warnings that it selects."""
    report, install = commands
    test.assertEqual(report[:3], ["systemctl", "enable", "--now"])
    test.assertIn(f"/etc/systemd/system/{report[-1]}", written)
    test.assertEqual(install[3:7], ["systemd-cat", "-t", "dstnode-install", "--stderr-priority=warning"])
    test.assertEqual(install[7:], ["/usr/local/sbin/dstnode-install"])
    test.assertIn(install[7], written)
    reporter = "/usr/local/sbin/dstnode-report-boot"
    for script in SCRIPTS - {reporter}:
        test.assertIn(f"SYSLOG_IDENTIFIER={Path(script).name} ", written[reporter])
    for path, text in written.items():
        if path.endswith(("-secrets.service", "-disk.service")):
            test.assertIn("SyslogLevel=warning\n", text)


def scripts_of(role):
    """Gateways have no data disk."""
    return SCRIPTS - ({"/usr/local/sbin/dstnode-prepare-disk"} if role == "gateway" else set())


def check_settings(test, settings, role, cloud):
    test.assertEqual(settings["NODE_TYPE"], role)
    test.assertEqual(settings["DISCOVERY_METHOD"], cloud)
    test.assertEqual(settings["LIFECYCLE"], cloud)
    test.assertEqual(settings["ZONE"], "auto")
    test.assertEqual("FORM_CLUSTER" in settings, role == "coordinator")
    test.assertNotEqual(settings.get("FORM_CLUSTER"), "auto")
    test.assertEqual("JOIN_TOKEN_SOURCE" in settings, role != "coordinator")
    for name, value in settings.items():
        if name.endswith(("_TOKEN_SOURCE", "_TOKEN_TARGET")):
            test.assertRegex(value, rf"^{REFERENCE.pattern}$")


def check_secrets(test, text, written):
    """References only; and what is fetched is what the service reads."""
    test.assertNotRegex(text, r"(?i)BEGIN [A-Z ]*PRIVATE KEY|AKIA[0-9A-Z]{16}")
    test.assertNotRegex(written["/etc/dstnode/dstnode.env.new"], SECRET_SETTINGS)
    # Nothing as long as a key: the only such text is the package's checksum.
    for found in re.findall(r"\b[0-9a-f]{40,}\b", text):
        test.assertIn(found, text.split("runcmd:")[1])
    names = []
    for line in written["/etc/dstnode/secrets"].splitlines():
        name, reference = line.split()
        test.assertRegex(reference, rf"^{REFERENCE.pattern}$")
        names.append(name)
    # Without DISCOVERY_AZURE_CLIENT_ID, a machine with two identities gets no secret.
    unit = written["/etc/systemd/system/dstnode-secrets.service"]
    test.assertIn("EnvironmentFile=-/etc/dstnode/dstnode.env\n", unit)
    dropin = written["/etc/systemd/system/dstnode.service.d/cloud.conf"]
    loaded = re.findall(r"(?m)^LoadCredential=(.*)$", dropin)
    test.assertEqual(loaded, ["", *(f"{name}:/run/dstnode-secrets/{name}" for name in names)])
