"""The ways to authenticate to a real Vault, over HTTPS and with a mount of another name."""

import base64
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

from all_in_one import AllInOneCluster
from cluster import wait_until
from vault_case import VaultCase
from vault_server import VaultServer

ACCOUNT = "system:serviceaccount:s3:dstorage"
ROLE = {"token_policies": [VaultServer.POLICY], "token_no_default_policy": True}


class TokenReviews(BaseHTTPRequestHandler):
    """Stands in for Kubernetes' API server, which Vault asks about a service account's token."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        is_valid = review["spec"]["token"] == self.server.valid_token
        status = {"authenticated": is_valid, "user": {"username": ACCOUNT, "uid": "1"}, "audiences": ["vault"]}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({**review, "status": status}).encode())

    def log_message(self, *_):
        pass


def service_account_token(number):
    pod = {"namespace": "s3", "serviceaccount": {"name": "dstorage", "uid": "1"}}
    claims = {"sub": ACCOUNT, "aud": ["vault"], "iat": 1, "nbf": 1, "exp": 2**33, "kubernetes.io": pod}
    parts = ({"alg": "RS256"}, claims, f"signature {number}")
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)


class Login(VaultCase):
    @classmethod
    def make_vault(cls):
        return VaultServer(https=True, mount="team/keys")

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("vault-login", **cls.vault_alone())

    def setUp(self):
        self.addCleanup(setattr, self.gateway, "environment", dict(self.gateway.environment))
        self.file = self.cluster.directory / "credential"

    def log_in(self, **settings):
        return self.restart_with(self.gateway, KMS_VAULT_TOKEN="", **settings)

    def outlive(self, lifetime):
        """Waits until a token that nothing renews has expired."""
        accessor = self.vault.call("POST", "auth/token/create", ttl=lifetime)["auth"]["accessor"]
        wait_until("expiry", lambda: accessor not in self.vault.call("LIST", "auth/token/accessors")["data"]["keys"], pause=0.5)

    def test_token_file(self):
        """a token is renewed, and a replaced file is read without a restart"""
        first, second = self.vault.token(), self.vault.token()
        self.file.write_text(first + "\n")
        self.cluster.wait_ready([self.log_in(KMS_VAULT_TOKEN_FILE=str(self.file))])
        self.vault.call("POST", "auth/token/revoke", token=first)
        self.wait_problem("does not accept the token")
        self.file.write_text(second)
        self.wait_recovered()
        periodic = self.vault.token(period="8s")
        self.file.write_text(periodic)
        self.outlive("9s")
        self.assertIn("last_renewal", self.vault.call("POST", "auth/token/lookup", token=periodic)["data"])
        for token in (first, second, periodic):
            self.assertNotIn(token, self.gateway.log.read_text())

    def test_approle(self):
        """a gateway logs in again before its token's maximum lifetime, and after a revocation"""
        self.vault.call("POST", "sys/auth/machines", type="approle")
        role = "auth/machines/role/dstorage"
        self.vault.call("POST", role, **ROLE, token_ttl="4s", token_max_ttl="6s")
        self.file.write_text("mistyped")
        self.log_in(
            KMS_VAULT_ROLE_ID=self.vault.call("GET", f"{role}/role-id")["data"]["role_id"],
            KMS_VAULT_SECRET_ID_FILE=str(self.file), KMS_VAULT_AUTH_MOUNT="machines",
        )
        self.wait_unready(self.gateway, "refuses the login at auth/machines/login")
        self.file.write_text(self.vault.call("POST", f"{role}/secret-id")["data"]["secret_id"])
        self.wait_recovered()

        def count(result):
            return self.metric(rf'dst_vault_requests_total\S*result="{result}"')

        refused = count("unauthenticated")
        self.outlive("7s")
        self.vault.call("PUT", "sys/leases/revoke-prefix/auth/machines")
        served = count("ok")
        wait_until("more requests", lambda: count("ok") > served + 2)
        self.assertEqual(count("unauthenticated"), refused)

    def test_kubernetes(self):
        """the service account's token is read again for each login"""
        api = HTTPServer(("127.0.0.1", 0), TokenReviews)
        api.valid_token = service_account_token(2)
        threading.Thread(target=api.serve_forever).start()
        self.addCleanup(api.server_close)
        self.addCleanup(api.shutdown)
        self.vault.call("POST", "sys/auth/kubernetes", type="kubernetes")
        self.vault.call(
            "POST", "auth/kubernetes/config", kubernetes_host=f"http://127.0.0.1:{api.server_port}",
            disable_local_ca_jwt=True, kubernetes_ca_cert=self.vault.ca_file.read_text(),
        )
        self.vault.call(
            "POST", "auth/kubernetes/role/dstorage", **ROLE, audience="vault",
            bound_service_account_names="dstorage", bound_service_account_namespaces="s3",
        )
        self.file.unlink(missing_ok=True)
        self.log_in(KMS_VAULT_KUBERNETES_ROLE="dstorage", KMS_VAULT_JWT_FILE=str(self.file))
        self.wait_unready(self.gateway, f"{self.file}, which cannot be read")
        self.file.write_text(service_account_token(1))
        self.wait_unready(self.gateway, "refuses the login at auth/kubernetes/login")
        self.file.write_text(api.valid_token)
        self.wait_recovered()

    def test_wrong_settings(self):
        """a wrong mount and an unknown CA are named"""
        self.wait_unready(self.restart_with(self.gateway, KMS_VAULT_MOUNT="transit"), "denies transit/decrypt/")
        self.wait_unready(self.restart_with(self.gateway, KMS_VAULT_CA_FILE=""), "the certificate is not trusted")
