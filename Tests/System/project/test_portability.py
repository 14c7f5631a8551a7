"""Scripts that run on an operator's machine must suit macOS: bash 3.2, BSD tools and LibreSSL."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
SCRIPTS = (
    "compose/up", "compose/down", "compose/ctl", "compose/init", "compose/lib.sh", "docker/build",
    "packaging/build-deb", "packaging/pack-in-container", "scripts/lib.sh", "scripts/release",
    "cloud/aws/roll", "cloud/gcp/roll", "cloud/azure/roll", "cloud/common/roll.sh",
    "cloud/gcp/roll-gateways.sh",
)
# Each pattern, by an example of what macOS rejects.
UNPORTABLE = {
    "mapfile -t lines": r"\b(mapfile|readarray|coproc)\b",
    "local -A table": r"\b(declare|local|typeset) +-\w*[Aglnu]",
    "${name,,}": r"\$\{\w+(\[.\])?(,|\^|@[A-Za-z])",
    "${list[-1]}": r"\$\{\w+\[-",
    "[[ -v name ]]": r"\[ -v |\bwait -n|\bEPOCH(SECONDS|REALTIME)|\bBASHPID",
    "a |& b": r"\|&|&>>|;&",
    "shopt -s globstar": r"\b(globstar|lastpipe|inherit_errexit)\b",
    "sed -n '/a/{s/b//p}'": r"\bsed .*/[dgp]\}",
    "sed -i s/a/b/": r"\b(sed -i |grep -\w*P|stat -c|date -d)",
}
# OpenSSL with the defaults of LibreSSL 3.3: explicit curve parameters, and no extensions for a CA.
LIBRESSL = """#!/bin/bash
case "$*" in
*ec_param_enc*) ;;
*ec_paramgen_curve*) set -- "$@" -pkeyopt ec_param_enc:explicit ;;
esac
OPENSSL_CONF=/dev/null exec {openssl} "$@"
"""


class Portability(unittest.TestCase):
    def test_shell_features(self):
        """no script for operators uses a feature of bash 4 or of GNU tools"""
        lines = [
            (name, line) for name in SCRIPTS for line in (ROOT / name).read_text().splitlines()
            if not line.lstrip().startswith("#")
        ]
        for example, pattern in UNPORTABLE.items():
            with self.subTest(example):
                self.assertRegex(example, pattern)
                self.assertEqual([(name, line) for name, line in lines if re.search(pattern, line)], [])

    def test_certificates(self):
        """compose/init makes a valid chain on named curves, whatever the defaults of openssl are"""
        with tempfile.TemporaryDirectory() as scratch:
            secrets, stand_in = Path(scratch, "secrets"), Path(scratch, "openssl")
            stand_in.write_text(LIBRESSL.format(openssl=shutil.which("openssl")))
            stand_in.chmod(0o755)
            environment = {"PATH": f"{scratch}:{os.environ['PATH']}", "DSTORAGE_SECRETS": str(secrets)}
            subprocess.check_output([ROOT / "compose/init"], env=environment, timeout=60)

            def openssl(arguments):
                command = ["openssl", *arguments.split()]
                return subprocess.check_output(command, cwd=secrets, text=True, timeout=60)

            for arguments in ("x509 -in ca.pem", "x509 -in tls/cert.pem", "pkey -in tls/key.pem"):
                self.assertIn("ASN1 OID: prime256v1", openssl(f"{arguments} -noout -text"))
            self.assertIn("OK", openssl("verify -x509_strict -purpose sslserver -CAfile ca.pem tls/cert.pem"))
