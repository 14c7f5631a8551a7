"""Programs that few tests need. They are installed into .build at their first use, not by the suites' set-up."""

import fcntl
import os
import shutil
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / ".build"


def _install(name: str, script: str, *arguments: str | Path) -> Path:
    """Runs a script with the functions of scripts/lib.sh. Test classes in other processes wait meanwhile."""
    BUILD.mkdir(exist_ok=True)
    with (BUILD / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        command = ["bash", "-c", f'. "$0"; {script}', ROOT / "scripts/lib.sh", *arguments]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"cannot install {name}: {done.stdout}{done.stderr}"
    return BUILD / name


def _require(installer: str, what: str) -> None:
    if not shutil.which(installer) and os.environ.get("CI") != "true":
        raise unittest.SkipTest(f"{installer} is needed to install {what}")


def from_conda(name: str, *packages: str) -> Path:
    """The directory of the programs of these conda-forge packages."""
    _require("micromamba", " ".join(packages))
    return _install(name, 'install_conda_packages "$@"', BUILD / name, *packages) / "bin"


def from_debian(package: str) -> Path:
    """The root of the package's files. It is only unpacked, so it starts no service."""
    _require("apt-get", package)
    return _install(package, 'unpack_package "$1"', package)


def debian_dependency(package: str, prefix: str) -> str:
    """The name of a versioned package, such as the postgresql-15 of postgresql."""
    _require("apt-get", package)
    _install(package, 'apt-cache show "$1" >/dev/null 2>&1 || apt_get update', package)
    listed = subprocess.run(["apt-cache", "depends", package], capture_output=True, text=True, check=True)
    return next(word for word in listed.stdout.split() if word.startswith(prefix))


def from_pypi(name: str, *requirements: str) -> Path:
    """A virtual environment with exactly these packages, without their dependencies."""
    script = """
        prefix=$1 && shift
        [ ! -f "$prefix/packages.txt" ] || [ "$(<"$prefix/packages.txt")" != "$*" ] || exit 0
        PATH=/usr/bin:$PATH python3 -m venv --clear "$prefix"
        "$prefix/bin/pip" install --quiet --no-deps "$@"
        echo "$*" >"$prefix/packages.txt"
    """
    return _install(name, script, BUILD / name, *requirements)
