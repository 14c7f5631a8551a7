"""NKeys and JWTs for a NATS server in operator mode, signed with the openssl command."""

import base64
import binascii
import json
import secrets
import subprocess
import tempfile

PREFIXES = {"operator": 14 << 3, "account": 0, "user": 20 << 3}
SEED_PREFIX = 18 << 3
PKCS8_ED25519 = bytes.fromhex("302e020100300506032b657004220420")


def encoded(raw):
    return base64.b32encode(raw + binascii.crc_hqx(raw, 0).to_bytes(2, "little")).decode().rstrip("=")


def base64url(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=")


class NKey:
    def __init__(self, kind):
        self.kind, prefix, raw = kind, PREFIXES[kind], secrets.token_bytes(32)
        self._der = PKCS8_ED25519 + raw
        self.seed = encoded(bytes([SEED_PREFIX | prefix >> 5, (prefix & 31) << 3]) + raw)
        self.public = encoded(bytes([prefix]) + self._openssl("pkey -inform DER -pubout -outform DER")[-32:])

    def _openssl(self, words, *arguments):
        return subprocess.check_output(["openssl", *words.split(), *arguments], input=self._der)

    def issue(self, subject, **claims):
        """A JWT for the other key."""
        body = {"iss": self.public, "sub": subject.public, "nats": {"type": subject.kind, "version": 2, **claims}}
        parts = ({"typ": "JWT", "alg": "ed25519-nkey"}, body)
        signed = b".".join(base64url(json.dumps(part).encode()) for part in parts)
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(signed)
            signature = self._openssl("pkeyutl -sign -rawin -keyform DER -inkey /dev/stdin -in", file.name)
        return (signed + b"." + base64url(signature)).decode()


def operator_mode():
    """A server's configuration, a bearer login for the test, and a user's .creds file."""
    operator, system, account, user = map(NKey, ("operator", "account", "account", "user"))
    unlimited = dict.fromkeys(("subs", "data", "payload"), -1)
    limits = {**unlimited, **dict.fromkeys(("conn", "mem_storage", "disk_storage", "streams"), -1)}
    accounts = {system.public: operator.issue(system), account.public: operator.issue(account, limits=limits)}
    configuration = (
        f'operator: "{operator.issue(operator)}"\nsystem_account: {system.public}\n'
        f"resolver: MEMORY\nresolver_preload: {json.dumps(accounts)}"
    )
    sections = (("NATS USER JWT", account.issue(user, **unlimited)), ("USER NKEY SEED", user.seed))
    creds = "\n".join(f"-----BEGIN {name}-----\n{text}\n------END {name}------\n" for name, text in sections)
    return configuration, {"jwt": account.issue(user, bearer_token=True, **unlimited)}, creds
