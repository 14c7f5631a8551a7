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
            docker("cp", f"{name}:{docker('exec', name, 'which', 'dstnode')}", binary)
            test.assertNotIn(".symtab", run("readelf", "--sections", binary).stdout)

    (archive,) = directory.glob("dstorage-image-*")
    tag = "dstorage:" + re.fullmatch(r"dstorage-image-(.+)-\w+\.tar\.gz", archive.name)[1]
    docker("image", "rm", "--no-prune", tag)
    run("bash", "-ec", documented("image"), cwd=directory)
    with test.subTest("image"), container(tag) as name:
        check_serves(test, name)
