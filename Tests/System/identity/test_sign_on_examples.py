"""The commands of docs/access/single-sign-on.md, against an issuer that behaves like the providers they name."""

import re
import uuid

from cluster import DSTNODE
from manual import DOCS, adapt, examples, run_example
from test_web_identity import REDIRECT, session_key, sso
from token_issuer import TokenIssuer, github_subject
from web_identity_case import WebIdentityCase


class Examples(WebIdentityCase):
    def follow(self, heading, host, path="", **variables):
        """Returns the issuer that stands in for `host`, and AWS_ROLE_ARN."""
        issuer = TokenIssuer(path=path)
        self.addCleanup(issuer.close)
        issuer.client_secret = "s3cret"
        (self.cluster.directory / "secret.txt").write_text("s3cret\n")
        local = issuer.name.removesuffix(path)
        script = adapt(examples("access/single-sign-on.md", heading)[0], {f"https://{host}": f"http://{local}"})
        script = script.replace(host, local) + 'echo "=${AWS_ROLE_ARN:-}"'
        environment = self.cluster.client_environment() | variables
        output = run_example(script, self.cluster.directory, environment, dstnode=DSTNODE)
        return issuer, output.splitlines()[-1][1:]

    def authorize(self, issuer, **claims):
        started = sso(self.cluster, "start", provider=issuer.name, redirectUri=REDIRECT)
        return {"flow": started["flow"], **issuer.authorize(started["url"], **claims)}

    def assert_signs_in(self, issuer, **claims):
        response = self.authorize(issuer, **claims)
        self.assertNotIn("error", response)
        self.assertEqual(self.rights(session_key(sso(self.cluster, "finish", **response))), "rw")

    def test_keycloak(self):
        issuer, _ = self.follow("Keycloak", "id.example.com", "/realms/corp")
        self.assert_signs_in(issuer, groups=["developers"])
        with self.fails("AccessDenied", "map to no policy"):
            self.assert_signs_in(issuer, groups=["/developers"])

    def test_entra(self):
        ids = {"TENANT_ID": str(uuid.uuid4()), "CLIENT_ID": str(uuid.uuid4())}
        issuer, _ = self.follow("Microsoft Entra ID", "login.microsoftonline.com", f"/{ids['TENANT_ID']}/v2.0", **ids)
        self.assert_signs_in(issuer, roles=["developers"])

    def test_scopes(self):
        """the scopes of the provisioning example exist, and `groups` does not"""
        (scope,) = re.findall(r"scopes: \[(\w+)\]", (DOCS / "deploy/provisioning.md").read_text())
        for name, error in (scope, None), ("groups", "invalid_scope"):
            issuer, _ = self.new_issuer(console={"clientId": "web", "scopes": [name]})
            self.assertEqual(self.authorize(issuer).get("error"), error)

    def test_github(self):
        issuer, arn = self.follow("CI jobs", "token.actions.githubusercontent.com")
        subject = github_subject(("example", 123456), ("shop", 456789), "main")
        self.assertEqual(self.rights(self.exchange(issuer.token(sub=subject), arn)), "w")
        recreated = github_subject(("example", 123456), ("shop", 999999), "main")
        with self.fails("AccessDenied", "map to no policy"):
            self.exchange(issuer.token(sub=recreated), arn)
