"""What the chart renders, as the API server accepts it."""

import base64
import json
import re
import shutil
from pathlib import Path

from engine import CHECKOUT, CommandFailed, run
from manual import examples
from pod_spec import expand
from release import CHART, NAME, ReleaseCase

REFUSALS = {
    "mode=cluster": "mode",
    "replicaCount=3": "replicaCount",
    "replicas=3": "need mode=distributed",
    "mode=distributed,replicas=0": "replicas",
    "mode=distributed,replicas=2": "at least 3 replicas",
    "mode=distributed,replicationFactor=4": "only 3 replicas",
    "erasureCoding=3+2": "needs mode=distributed and at least 5 replicas",
    "mode=distributed,erasureCoding=5+5": "erasureCoding",
    "mode=distributed,replicas=4,erasureCoding=3+2": "needs 5 replicas, but there are only 4",
    "mode=distributed,replicas=5,replicationFactor=2,erasureCoding=3+2": "replicationFactor of 3",
    "settings.ERASURE_CODING=auto": "erasureCoding",
    "mode=distributed,persistence.enabled=false": "a claim for each pod",
    "persistence.size=10GB": "size",
    "auth.rootSecretKey=short": "rootSecretKey",
    "auth.rootAccessKey=admin,auth.existingSecret=root": "either",
    "defaultBuckets=Not_Valid": "Not_Valid",
    "provisioning.buckets[0].name=Not_Valid": "name",
    "settings.ENCRYPTION_KEY=0": "keys.existingSecret",
    "extraEnv[0].name=DATA_PATH": "the chart sets DATA_PATH",
    "vault.ringKey=ring": "need vault.url",
    "vault.url=https://vault,vault.roleId=a": "needs vault.existingSecret",
    "settings.KMS_VAULT_RING_KEY=ring": "use the value 'vault'",
    "tls.required=true": "need tls.existingSecret",
    "ingress.enabled=true": "needs ingress.hosts",
    "metrics.prometheusRule.enabled=true,metrics.prometheusRule.disabledAlerts={Typo}": "no such alert: Typo",
}


def pod_of(workload):
    return workload["spec"]["template"]["spec"]


def variables(workload):
    entries = pod_of(workload)["containers"][0]["env"]
    return {entry["name"]: expand(entry["value"], {}) for entry in entries if "value" in entry}


class Values(ReleaseCase):
    def render(self, *arguments, release="s3", chart=CHART, **values):
        """The objects by kind and name. An unknown field or a Pod Security warning fails."""
        file = self.write("values.json", json.dumps(values))
        manifest = self.write(
            "all.yaml", self.helm("template", release, chart, "-f", file, *arguments).stdout
        )
        done = self.kubectl("apply", "--server-side", "--dry-run=server", "-o", "json", "-f", manifest)
        self.assertNotIn("PodSecurity", done.stderr)
        return {(item["kind"], item["metadata"]["name"]): item for item in json.loads(done.stdout)["items"]}

    def define_operator_kind(self, kind):
        group, plural = "monitoring.coreos.com", f"{kind.lower()}s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        self.plane.request(
            "POST",
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
            {
                "metadata": {"name": f"{plural}.{group}"},
                "spec": {
                    "group": group,
                    "scope": "Namespaced",
                    "names": {"kind": kind, "plural": plural},
                    "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
                },
            },
        )
        self.kubectl("wait", "--for=condition=Established", f"crd/{plural}.{group}")

    def test_erasure_coding(self):
        """the profile reaches a new cluster and the upgrade hook, and changing it restarts no pod"""
        pods = []
        for value, expected in (("3+2", "3+2"), (False, "off"), (None, "")):
            objects = self.render(mode="distributed", replicas=5, erasureCoding=value)
            self.assertEqual(objects["ConfigMap", f"{NAME}-mode"]["data"].get("ERASURE_CODING", ""), expected)
            self.assertEqual(variables(objects["Job", f"{NAME}-after-upgrade"]).get("CHART_PROFILE", ""), expected)
            pods.append(objects["StatefulSet", NAME]["spec"]["template"])
        self.assertEqual(pods, pods[:1] * 3)

    def test_vault(self):
        """each way to log in finds its files, and no encryption key is generated or required"""
        vault = {"url": "https://vault:8200", "ringKey": "ring", "caSecret": "ca"}
        for login, setting in (
            ({"kubernetesRole": "s3"}, "JWT"),
            ({"existingSecret": "login"}, "TOKEN"),
            ({"existingSecret": "login", "roleId": "id"}, "SECRET_ID"),
        ):
            objects = self.render(vault=vault | login)
            self.assertEqual(list(objects["Secret", f"{NAME}-keys"]["data"]), ["cluster-secret"])
            pod, settings = pod_of(objects["StatefulSet", NAME]), variables(objects["StatefulSet", NAME])
            volumes = {volume["name"]: volume for volume in pod["volumes"]}
            self.assertNotIn("items", volumes["keys"]["secret"])
            (mount,) = (m["mountPath"] for m in pod["containers"][0]["volumeMounts"] if m["name"] == "vault")
            files = [
                f"{mount}/{(source.get('serviceAccountToken') or source['secret']['items'][0])['path']}"
                for source in volumes["vault"]["projected"]["sources"]
            ]
            self.assertEqual(files, [settings[f"KMS_VAULT_{name}_FILE"] for name in (setting, "CA")])
            self.assertEqual(settings["KMS_VAULT_RING_KEY"], "ring")

    def test_outbound_examples(self):
        """the manual's CA is mounted where its setting points, and a new role restarts the pods"""
        private, eks = examples("deploy/kubernetes.md", "Backups, private CAs and proxies")
        workload = self.render("-f", self.write("private.yaml", private))["StatefulSet", NAME]
        mounts = [mount["mountPath"] for mount in pod_of(workload)["containers"][0]["volumeMounts"]]
        self.assertIn(str(Path(variables(workload)["BACKUP_S3_CA_FILE"]).parent), mounts)
        self.assertIn("HTTPS_PROXY", variables(workload))
        first, second = (self.render("-f", self.write("eks.yaml", text)) for text in (eks, eks.replace("role/", "role/2")))
        self.assertIn("eks.amazonaws.com/role-arn", first["ServiceAccount", NAME]["metadata"]["annotations"])
        self.assertNotEqual(*(objects["StatefulSet", NAME]["spec"]["template"] for objects in (first, second)))

    def test_overloaded_pod(self):
        """a late response to /health restarts no pod, and stopping one runs no command where that is possible"""

        def container(*arguments, **values):
            return pod_of(self.render(*arguments, **values)["StatefulSet", NAME])["containers"][0]

        current = container("--kube-version=1.30.0-eks-1")
        self.assertGreaterEqual(current["livenessProbe"]["timeoutSeconds"], 30)
        self.assertEqual(current["lifecycle"], {"preStop": {"sleep": {"seconds": 5}}})
        old = container("--kube-version=1.29.9")
        self.assertEqual(old["lifecycle"], {"preStop": {"exec": {"command": ["sleep", "5"]}}})
        # Kubernetes before 1.33 refuses to sleep for 0 s.
        self.assertNotIn("lifecycle", container(shutdownDelaySeconds=0))

    def test_repair_rights(self):
        """the repair Job knows the pods' template, and may touch only them and their StatefulSet"""
        objects = self.render(mode="distributed")
        annotations = objects["StatefulSet", NAME]["spec"]["template"]["metadata"]["annotations"]
        self.assertEqual(variables(objects["Job", f"{NAME}-repair"])["CHART_TEMPLATE"], annotations["checksum/template"])
        self.assertEqual(
            [(rule["resourceNames"], rule["verbs"]) for rule in objects["Role", f"{NAME}-repair"]["rules"]],
            [([f"{NAME}-{ordinal}" for ordinal in range(3)], ["get", "delete"]), ([NAME], ["get", "delete"])],
        )

    def test_everything(self):
        """every optional object is valid, numbers keep their digits, and alerts cover only this release"""
        self.define_operator_kind("ServiceMonitor")
        self.define_operator_kind("PrometheusRule")
        objects = self.render("-f", Path(__file__).with_name("everything.yaml"))
        self.assertEqual(variables(objects["Deployment", f"{NAME}-gateway"])["LIFECYCLE_RATE"], "1000000")
        file = objects["Secret", f"{NAME}-provisioning"]["data"]["provisioning.json"]
        self.assertIn(b'"objects": 10000000', base64.b64decode(file))
        self.assertIn(b'"operator"', base64.b64decode(file))
        self.assertEqual(len(objects["Ingress", NAME]["spec"]["rules"]), 2)
        annotations = objects["Ingress", NAME]["metadata"]["annotations"]
        for name, value in ("buffer-size", "8k"), ("next-upstream", "off"):
            self.assertEqual(annotations[f"nginx.ingress.kubernetes.io/proxy-{name}"], value)

        monitor = objects["ServiceMonitor", NAME]["spec"]
        scraped = [
            name
            for (kind, name), item in objects.items()
            if kind == "Service"
            and monitor["selector"]["matchLabels"].items() <= item["metadata"]["labels"].items()
        ]
        self.assertEqual(scraped, [NAME])
        labels = {
            rule["targetLabel"]: rule.get("replacement") for rule in monitor["endpoints"][0]["relabelings"]
        }
        self.assertEqual(labels["job"], "dstorage")

        spec = objects["PrometheusRule", NAME]["spec"]
        run("promtool", "check", "rules", self.write("rules.json", json.dumps(spec)))
        rules = {rule["alert"]: rule["expr"] for group in spec["groups"] for rule in group["rules"]}
        shipped = "".join(path.read_text() for path in CHECKOUT.glob("monitoring/prometheus/rules/*.yml"))
        self.assertEqual(set(re.findall(r"- alert: (\w+)", shipped)) - set(rules), {"DstorageS3Slow"})
        for expression in rules.values():
            self.assertNotRegex(
                expression, rf'\b(up|dst_\w+|process_\w+)\b(?!{{cluster="{labels["cluster"]}")'
            )

    def test_refusals(self):
        """invalid and contradictory values are refused by name"""
        for values, message in REFUSALS.items():
            with self.subTest(values), self.assertRaisesRegex(CommandFailed, f"(?s)Error: .*{message}"):
                self.helm("template", "s3", CHART, "--set", values)

    def test_text_stays_text(self):
        """quotes, templates and variable references in values reach the pod unchanged"""
        text = "a: \"b\" 'c' #d {{ fail }} $(NODE_ID) $$ \\ é\n---\nkind: Pod"
        objects = self.render(
            settings={"AUDIT_LOG": text}, auth={"rootSecretKey": text}, podAnnotations={"a": text}
        )
        workload = objects["StatefulSet", NAME]
        self.assertEqual(variables(workload)["AUDIT_LOG"], text)
        self.assertEqual(workload["spec"]["template"]["metadata"]["annotations"]["a"], text)
        self.assertEqual(
            base64.b64decode(objects["Secret", f"{NAME}-root"]["data"]["root-secret-key"]).decode(), text
        )

    def test_names(self):
        """long, numeric and dotted release names give valid, distinct names"""
        names = set()
        for release in ("x" * 52 + "a", "x" * 52 + "b", "1.5"):
            objects = self.render(release=release, mode="distributed", gateway={"replicas": 1})
            names |= {name for kind, name in objects if kind == "StatefulSet"}
        self.assertEqual(len(names), 3)
        self.assertLessEqual(max(len(f"{name}-23-coordinator") for name in names), 64)

    def test_subchart(self):
        """a parent chart uses it under aliases, with global values, conditions and its named templates"""
        aliases = ("objectStore", "cache", "unused")
        dependencies = [
            {"name": "dstorage", "version": "*", "alias": alias, "condition": f"{alias}.enabled"}
            for alias in aliases
        ]
        chart = {"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": dependencies}
        parent = self.write("app/Chart.yaml", json.dumps(chart)).parent
        shutil.copytree(CHART, parent / "charts/dstorage")
        self.write(
            "app/values.yaml",
            json.dumps(
                {
                    "global": {
                        "imageRegistry": "registry.example.com",
                        "imagePullSecrets": ["pull"],
                        "other": 1,
                    },
                    "objectStore": {"enabled": True, "auth": {"existingSecret": "{{ .Release.Name }}-own"}},
                    "cache": {"persistence": {"enabled": False}, "platformAssignsIDs": True},
                    "unused": {"enabled": False},
                }
            ),
        )
        self.write(
            "app/templates/app.yaml",
            """{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {
            url: {{ include "dstorage.endpoint" .Subcharts.objectStore | quote }},
            secret: {{ include "dstorage.authSecret" .Subcharts.objectStore }} }}""",
        )
        objects = self.render(chart=parent)
        self.assertEqual(
            {name for kind, name in objects if kind == "StatefulSet"}, {"s3-objectstore", "s3-cache"}
        )
        url = f"http://s3-objectstore.{self.namespace}.svc.cluster.local:9000"
        self.assertEqual(objects["ConfigMap", "app"]["data"], {"url": url, "secret": "s3-own"})
        pod = pod_of(objects["StatefulSet", "s3-cache"])
        self.assertRegex(pod["containers"][0]["image"], r"^registry\.example\.com/dstorage:\d")
        self.assertEqual(pod["imagePullSecrets"], [{"name": "pull"}])
        self.assertNotIn("runAsUser", pod["securityContext"])
