"""A service account token of a real API server assumes a role. No pod runs."""

import pytest

from control_plane import control_plane
from iam_case import create_role, trust
from web_identity_case import WebIdentityCase

pytestmark = pytest.mark.extended


class ServiceAccounts(WebIdentityCase):
    def test_a_token_assumes_a_role(self):
        plane = control_plane()

        def create(*words):
            return plane.run(plane.tools / "kubectl", "create", *words).stdout

        create(
            "clusterrolebinding",
            "oidc-discovery",
            "--clusterrole=system:service-account-issuer-discovery",
            "--group=system:unauthenticated",
        )
        create("namespace", "shop")
        for name in ("uploader", "other"):
            create("serviceaccount", name, "--namespace=shop")
        arn = self.register(plane.url, caCertificates=plane.certificate.read_text())
        provider = arn.split("/", 1)[1]
        claims = {
            f"{provider}:sub": "system:serviceaccount:shop:uploader",
            f"{provider}:kubernetes.io.namespace": "shop",
        }
        role = create_role(self.root_iam, trust(arn, Condition={"StringEquals": claims}), attach=["writeonly"])

        def exchange(*words):
            return self.exchange(create("token", "--namespace=shop", *words), role["Arn"])

        self.assertEqual(self.rights(exchange("uploader", "--audience=dstorage")), "w")
        with self.refused():
            exchange("other", "--audience=dstorage")
        with self.fails("InvalidIdentityToken", "its audience"):
            exchange("uploader")
