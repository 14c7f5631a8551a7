"""Installs the files of a release in new containers, with the commands of docs/deploy/releases.md."""

import contextlib
import re

from cluster import wait_until
from engine import CHECKOUT, docker, run
from images import RUNTIME_IMAGE


def documented(name):
    page = (CHECKOUT / "docs/deploy/releases.md").read_text()
    return re.search(rf"<!-- run: {name} -->\n```sh\n(.*?)```", page, re.DOTALL)[1]


@contextlib.contextmanager
def container(image):
    name = docker("run", "--detach", "--rm", "--entrypoint", "sleep", image, "900")
    try:
        yield name
    finally:
        docker("rm", "--force", name)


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

    test.assertIn("Intel Corporation", shell("cat /usr/lib/dstnode/copyright.isa-l").stdout)
    version = shell("dstnode-*/bin/dstnode --version").stdout
    shell("sh dstnode-*/install")
    refused = shell("truncate --size 0 dstnode-*/bin/libisal.so.2; sh dstnode-*/install", check=False)
    test.assertEqual(refused.returncode, 1)
    test.assertIn("nothing was replaced", refused.stderr)
    test.assertEqual(shell("dstnode --version").stdout, version)


def check_release(test, directory):
    """The checksums cover all three files, and each serves an object."""
    verified = run("bash", "-ec", documented("verify"), cwd=directory).stdout
    test.assertEqual(verified.count(": OK"), 3, verified)
    test.assertEqual(len(list(directory.iterdir())), 4)

    for kind in ("tarball", "package"):
        with test.subTest(kind), container(RUNTIME_IMAGE) as name:
            docker("cp", directory, f"{name}:/release")
            docker("exec", "--workdir", "/release", name, "bash", "-ec", documented(kind))
            check_serves(test, name)
            binary = directory.parent / f"dstnode-of-{kind}"
            docker("cp", "--follow-link", f"{name}:{docker('exec', name, 'which', 'dstnode')}", binary)
            test.assertNotIn(".symtab", run("readelf", "--sections", binary).stdout)
            if kind == "tarball":
                check_tarball_upgrade(test, name)

    (archive,) = directory.glob("dstorage-image-*")
    tag = "dstorage:" + re.fullmatch(r"dstorage-image-(.+)-\w+\.tar\.gz", archive.name)[1]
    docker("image", "rm", "--no-prune", tag)
    run("bash", "-ec", documented("image"), cwd=directory)
    with test.subTest("image"), container(tag) as name:
        check_serves(test, name)
        test.assertIn("Intel Corporation", docker("exec", name, "cat", "/usr/share/doc/libisal2/copyright"))
