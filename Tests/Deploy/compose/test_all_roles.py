"""one-node.yaml and three-nodes.yaml, with the scripts and the commands of docs/deploy/compose.md."""

import json
import os
import re
import shutil
import unittest

from cluster import s3_client, wait_until
from content import KIB, content
from engine import CHECKOUT, compose_command, compose_commands, run
from patient import PatientClients
from project import Project, project_containers

NODES = ("node-1", "node-2", "node-3")
SECONDS_MAX = 900


def guide_block(text):
    page = (CHECKOUT / "docs/deploy/compose.md").read_text()
    return next(block for block in re.findall(r"(?ms)^```sh\n(.*?)^```$", page) if text in block)


class Files(unittest.TestCase):
    def test_settings(self):
        """both layouts pass on every setting that compose.yaml does"""
        wanted = set(re.findall(r"(?m)^  (\w+): \$\{\1:-", (CHECKOUT / "compose/compose.yaml").read_text()))
        self.assertIn("AUDIT_LOG", wanted)
        for layout in ("one-node", "three-nodes"):
            text = (CHECKOUT / f"compose/{layout}.yaml").read_text()
            self.assertEqual(wanted - set(re.findall(r"(?m)^  (\w+):", text)), set())

    def test_overlays(self):
        """both layouts combine with their overlays, without a warning"""
        for command in compose_commands():
            for layout in ("one-node", "three-nodes"):
                names = (layout, f"{layout}-https", "load-balancer", "monitoring")
                files = [word for name in names for word in ("-f", CHECKOUT / f"compose/{name}.yaml")]
                done = run(*command, *files, "config")
                self.assertIn("/etc/dstorage/tls/cert.pem", done.stdout)
                self.assertEqual(done.stderr, "")

    def test_profiles_that_do_not_fit(self):
        """compose/up counts the layout's storage nodes and zones before it starts anything"""
        script = '. compose/lib.sh; find_compose; add_overlays "$@"; check_erasure_coding "$@"'
        for profile, overlays, refusal in (
            ("3+2", [], ""), ("4+2", ["more"], ""), ("2+1", ["three-nodes"], ""),
            ("4+2", [], "needs 6 storage nodes or disks, but this layout has 5"),
            ("2+1", ["single"], "has 1"), ("2+1", ["one-node"], "has 1"),
            ("3+1", [], "one of the 3 zones"), ("5+5", [], "use off, auto or one of"),
        ):
            with self.subTest(profile, overlays=overlays):
                done = run(
                    "bash", "-c", script, "up", *overlays,
                    cwd=CHECKOUT, env={**os.environ, "ERASURE_CODING": profile}, check=False,
                )
                self.assertEqual(done.returncode, bool(refusal), done.stderr)
                self.assertIn(refusal, done.stderr)


class Layouts(unittest.TestCase):
    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        self.projects, self.keys = [], []
        try:
            return super().run(result)
        finally:
            for project in reversed(self.projects):
                project.close(failed=len(result.failures) + len(result.errors) > before)

    def project(self, **options):
        project = Project("all", ["one-node.yaml"], **options)
        (project.directory / "compose/.env").write_text("DEFAULT_BUCKETS=data\n")
        self.projects.append(project)
        return project

    def shell(self, script, **options):
        project = self.projects[0]
        return run(
            "bash", "-euc", script, env=project.environment, cwd=project.directory, seconds=SECONDS_MAX,
            **options,
        )

    def wait_redundant(self, node):
        wait_until(
            f"{node.service} is redundant",
            lambda: node.execute("dstnode", "health", "--redundant", "--wait", "30s"), SECONDS_MAX, 1,
        )

    def assert_serves(self, s3):
        """Writes one more object, and reads all."""
        self.keys.append(f"key-{len(self.keys)}")
        s3.put_object(Bucket="data", Key=self.keys[-1], Body=content(self.keys[-1], 100 * KIB))
        for key in self.keys:
            self.assertTrue(s3.get_object(Bucket="data", Key=key)["Body"].read() == content(key, 100 * KIB))

    def test_three_nodes(self):
        """clients work while any one node is stopped or replaced, and through the rolling restart"""
        cluster = self.project()
        self.shell("compose/up three-nodes load-balancer")

        def client():
            authority = str(cluster.directory / "compose/secrets/ca.pem")
            return cluster.s3(endpoint=f"https://127.0.0.1:{cluster.ports[3]}", verify=authority, attempts=10)

        self.assert_serves(client())
        replace = guide_block("docker volume rm").replace("dstorage_", f"{cluster.name}_")
        self.shell(replace.replace("storage-3", "node-3"))
        self.assert_serves(client())
        self.wait_redundant(cluster.node("node-3"))
        for node in map(cluster.node, NODES):
            node.kill_for_good()
            self.assert_serves(client())
            node.start()
            self.wait_redundant(node)
        with PatientClients(client, "data", threads=1) as clients:
            self.assertEqual(self.shell(guide_block("--force-recreate")).stdout.count("200 ok"), 3)
            clients.wait_for()
        self.assertEqual(clients.failures, [])
        cluster.wait_well()
        self.shell("compose/down --volumes")
        self.assertEqual(project_containers(cluster.name), [])

    def test_growth(self):
        """one-node keeps its data through compose/down, becomes three-nodes, and no other layout"""
        cluster = self.project()
        self.shell("compose/up one-node https")
        self.shell(". compose/secrets/client.env; AWS_EC2_METADATA_DISABLED=true aws s3 ls s3://data")
        self.assert_serves(cluster.s3())
        self.shell("compose/down")
        for words, message in (
            ("", "another layout"), ("single", "another layout"), ("one-node more", "does not apply"),
            ("one-node three-nodes", "only one of"),
        ):
            self.assertIn(message, self.shell(f"! compose/up {words}").stderr)
        self.shell(guide_block("REPLICATION_FACTOR 3"))
        self.assertIn("another layout", self.shell("! compose/up one-node").stderr)
        cluster.wait_well(SECONDS_MAX)
        self.shell("compose/up three-nodes https")
        cluster.lose_volume("node-1")
        self.assert_serves(cluster.s3(gateway=1, attempts=10))

    def test_erasure_coding(self):
        """the variable in .env is refused where it does not fit, and otherwise forms a coded cluster"""
        cluster = self.project()
        self.shell("echo ERASURE_CODING=2+1 >> compose/.env")
        self.assertIn("needs 3 storage nodes", self.shell("! compose/up one-node").stderr)
        self.assertEqual(project_containers(cluster.name), [])
        self.shell("compose/up three-nodes")
        body = content("large", 2048 * KIB)
        cluster.s3().put_object(Bucket="data", Key="large", Body=body)
        status = "compose/ctl exec -T node-1 dstnode erasure status --wait --json"
        wait_until("2+1 is in effect", lambda: json.loads(self.shell(status).stdout)["profile"] == "2+1")
        cluster.node("node-3").kill_for_good()
        self.assertTrue(cluster.s3(attempts=10).get_object(Bucket="data", Key="large")["Body"].read() == body)

    def test_copied_file(self):
        """a file works alone in an empty directory"""
        cluster = self.project(DEFAULT_BUCKETS="data")
        commands = guide_block("mkdir -m 0700").replace("docker compose", " ".join(compose_command()))
        self.shell(f"mkdir own; cp compose/one-node.yaml own/compose.yaml; cd own\n{commands}")
        self.wait_redundant(cluster.node("node-1"))
        secret = (cluster.directory / "own/secrets/root-secret-key").read_text().strip()
        self.assert_serves(s3_client(cluster.endpoints[0], "root", secret))

    def test_three_projects(self):
        """three copies of one-node.yaml form one cluster, as on three machines"""
        names = ("first", "second", "third")
        for name in names:
            project = self.project(
                NODE_ID=name, ZONE=name, ADVERTISE_ADDRESS=f"{name}:9000",
                SEED_NODES=",".join(f"{seed}:9000" for seed in names),
            )
            first = self.projects[0]
            project.add({"services": {"node-1": {"networks": {"nodes": {"aliases": [name]}}}}})
            if project is not first:
                project.add({"networks": {"nodes": {"external": True, "name": f"{first.name}_nodes"}}})
                secrets = "compose/secrets"
                shutil.copytree(first.directory / secrets, project.directory / secrets, dirs_exist_ok=True)
            project.up()
        for project in self.projects:
            project.wait_ready([project.node("node-1")])
        self.assert_serves(first.s3(attempts=10))
        first.lose_volume("node-1")
        self.assert_serves(project.s3(attempts=10))
