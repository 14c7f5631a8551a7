"""Installs the files of a release in new containers, with the commands of docs/deploy/releases.md."""

import contextlib
import functools
import http.server
import itertools
import os
import re
import threading

from cluster import wait_until
from engine import CHECKOUT, docker, run
from images import SYSTEM_IMAGES


def documented(name):
    page = (CHECKOUT / "docs/deploy/releases.md").read_text()
    return re.search(rf"<!-- run: {name} -->\n```sh\n(.*?)```", page, re.DOTALL)[1]


@contextlib.contextmanager
def container(image):
    name = docker("run", "--detach", "--rm", "--entrypoint", "sleep", image, "900")
    try:
        yield name
    finally:
        docker("rm", "--force", "--volumes", name)


def check_serves(test, name):
    home = ("--home", "/tmp/cluster")
    docker("exec", "--detach", name, "dstnode", "dev", *home)
    ready = ("docker", "exec", name, "dstnode", "health", "--ready", *home)
    wait_until("the cluster is ready", lambda: run(*ready), 120, 0.5)
    test.assertIn("equal", docker("exec", name, "dstnode", "prove", *home))


def check_tarball_upgrade(test, name):
    """The script replaces a running binary, but not with one that does not start."""

    def shell(script, **options):
        return run("docker", "exec", "--workdir", "/release", name, "bash", "-ec", script, **options)

    test.assertIn("Intel Corporation", shell("cat /usr/libexec/dstnode/copyright.isa-l").stdout)
    version = shell("dstnode-*/bin/dstnode --version").stdout
    shell("sh dstnode-*/install")
    refused = shell("truncate --size 0 dstnode-*/bin/libisal.so.2; sh dstnode-*/install", check=False)
    test.assertEqual(refused.returncode, 1)
    test.assertIn("nothing was replaced", refused.stderr)
    test.assertEqual(shell("dstnode --version").stdout, version)


def check_tarball_service(test, name):
    """Without a booted systemd, so the unit is verified but not started."""
    script = "apt-get install --yes --no-install-recommends systemd >/dev/null\n" + documented("service")
    docker("exec", "--workdir", "/release", name, "bash", "-ec", script)
    docker("exec", name, "cp", "/usr/share/doc/dstnode/examples/all.env", "/etc/dstnode/dstnode.env")
    docker("exec", name, "systemd-analyze", "verify", "--man=no", "dstnode.service")
    test.assertEqual(docker("exec", name, "systemctl", "is-enabled", "dstnode"), "enabled")
    test.assertEqual(docker("exec", name, "stat", "--format=%U", "/var/lib/dstorage"), "dstnode")


def check_chart(test, directory, image):
    """Helm takes the chart from a URL, and every pod runs this image."""
    script = '. scripts/lib.sh; if install_helm >&2; then echo "$HELM"; fi'
    helm = run("bash", "-c", script, cwd=CHECKOUT).stdout.strip()
    if not helm:
        test.skipTest("helm is not installed: it needs micromamba")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=directory)
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            (chart,) = directory.glob("dstorage-chart-*.tgz")
            url = f"http://127.0.0.1:{server.server_port}/{chart.name}"
            environment = {"HOME": str(directory.parent), "KUBECONFIG": os.devnull}
            manifests = run(helm, "install", "s3", url, "--dry-run=client", env=environment).stdout
        finally:
            server.shutdown()
    test.assertEqual(set(re.findall(r'(?m)^[ -]*image: "(.*)"$', manifests)), {image})


def check_release(test, directory, repository="dstorage"):
    """The checksums cover all five files. The chart installs, and each of the others serves an object."""
    verified = run("bash", "-ec", documented("verify"), cwd=directory).stdout
    test.assertEqual(verified.count(": OK"), 5, verified)
    test.assertEqual(len(list(directory.iterdir())), 6)
    run(CHECKOUT / "packaging/check-systems", *directory.glob("*.deb"))

    for kind, system in itertools.product(("tarball", "package"), SYSTEM_IMAGES):
        with test.subTest(kind, system=system), container(system) as name:
            docker("cp", directory, f"{name}:/release")
            docker("exec", "--workdir", "/release", name, "bash", "-ec", documented(kind))
            check_serves(test, name)
            binary = directory.parent / f"dstnode-of-{kind}"
            docker("cp", "--follow-link", f"{name}:{docker('exec', name, 'which', 'dstnode')}", binary)
            test.assertNotIn(".symtab", run("readelf", "--sections", binary).stdout)
            if kind == "tarball":
                check_tarball_service(test, name)
                check_tarball_upgrade(test, name)

    (archive,) = directory.glob("dstorage-image-*")
    tag = "dstorage:" + re.fullmatch(r"dstorage-image-(.+)-\w+\.tar\.gz", archive.name)[1]
    with test.subTest("chart"):
        check_chart(test, directory, tag.replace("dstorage", repository))
    variant = tag.replace(":", "-minio:")
    docker("image", "rm", "--no-prune", variant, tag)
    run("bash", "-ec", documented("image"), cwd=directory)
    with test.subTest("image"), container(tag) as name:
        check_serves(test, name)
        test.assertIn("Intel Corporation", docker("exec", name, "cat", "/usr/share/doc/libisal2/copyright"))

    run("bash", "-ec", documented("minio-image"), cwd=directory)
    sums = {docker("run", "--rm", "--entrypoint", "sha256sum", image, "/usr/bin/dstnode") for image in (tag, variant)}
    test.assertEqual(len(sums), 1, "both images have the same binary")
    users = docker("image", "inspect", "--format", "{{.Config.User}}", tag, variant).split()
    test.assertEqual(users, ["10001:10001", "0:0"])
    with test.subTest("variant"), container(variant) as name:
        check_serves(test, name)
