"""The images that the release tests build with, and their clean-up."""

import os

import engine
from engine import docker, run

# The supported systems on which the tests install a release.
SYSTEM_IMAGES = (
    os.environ.get("PACKAGE_IMAGE", "debian:bookworm-slim"), os.environ.get("RUNTIME_IMAGE", "debian:trixie-slim"),
)


def build_image():
    """BUILD_IMAGE, or the official one. A host without a registry makes that from its own toolchain."""
    engine.prepare()
    if "BUILD_IMAGE" not in os.environ and engine.HOST_SETUP.exists():
        run(engine.HOST_SETUP, "--with-swift", seconds=1200)
    return os.environ.get("BUILD_IMAGE", "swift:6.3-bookworm")


def remove_new_tags(test):
    """After the test, removes the tags of dstorage that it added. Their layers stay, as a cache."""

    def tags():
        listing = ("image", "ls", "--format", "{{.Repository}}:{{.Tag}}")
        return {tag for name in ("dstorage", "dstorage-minio") for tag in docker(*listing, name).split()}

    def remove(before):
        for tag in tags() - before:
            docker("image", "rm", "--force", "--no-prune", tag)

    engine.prepare()
    test.addCleanup(remove, tags())
