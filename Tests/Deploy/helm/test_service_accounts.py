"""A service account token of a real API server assumes a role. No pod runs."""

import json

from certificates import Authority
from cluster import DSTNODE, wait_until
from control_plane import ControlPlane, control_plane
from iam_case import create_role, trust
from manual import adapt, examples, run_example
from token_issuer import TokenIssuer
from web_identity_case import WebIdentityCase

PAGE = "access/single-sign-on.md"
ROLE = "arn:aws:iam::dstorage:role/uploader"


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


class WithoutAnonymousAccess(WebIdentityCase):
    """The manual's commands, with an API server configured as on Talos, k3s and RKE2."""

    def start(self, option):
        """Follows the general recipe, and returns a token."""
        self.plane = ControlPlane(option)
        self.addCleanup(self.plane.close)
        wait_until("the CA is published", lambda: self.shell("kubectl get configmap kube-root-ca.crt"))
        self.shell(examples(PAGE, "Kubernetes service accounts")[0])
        self.addCleanup(self.shell, f"dstnode iam provider delete {self.plane.url}")
        self.addCleanup(self.shell, "dstnode iam role delete uploader --force")
        self.shell("kubectl create namespace shop; kubectl create serviceaccount uploader -n shop")
        return self.shell("kubectl create token uploader -n shop --audience dstorage")

    def shell(self, script):
        script = script.replace("kubernetes.default.svc.cluster.local", self.plane.url.removeprefix("https://"))
        directory = self.plane.directory
        environment = self.cluster.client_environment()
        environment |= {"HOME": str(directory), "KUBECONFIG": str(self.plane.kubeconfig)}
        return run_example(script, directory, environment, dstnode=DSTNODE, kubectl=self.plane.tools / "kubectl")

    def test_two_open_paths(self):
        file = self.cluster.directory / "authentication.yaml"
        file.write_text(examples(PAGE, "Talos, k3s and RKE2")[0])
        self.assertEqual(self.rights(self.exchange(self.start(f"--authentication-config={file}"), ROLE)), "w")

    def test_a_copy_of_the_keys(self):
        token = self.start("--anonymous-auth=false")
        with self.fails("IDPCommunicationError", "status 401"):
            self.exchange(token, ROLE)
        authority = Authority(self.plane.directory / "ca")
        server = TokenIssuer(authority.issue())
        self.addCleanup(server.close)
        self.shell(f"dstnode iam provider delete {self.plane.url}")
        location = {"https://keys.example.com/jwks.json": f"{server.url}/keys --ca-file {authority.file}"}
        self.shell(adapt(examples(PAGE, "Talos, k3s and RKE2")[1], location))
        server.keys = json.loads((self.plane.directory / "jwks.json").read_text())["keys"]
        self.assertEqual(self.rights(self.exchange(token, ROLE)), "w")
