"""The Debian 12 system disk that guests boot. It is built once for each recipe, and cached."""

import fcntl
import hashlib
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from machines import ROOTS, SUITE, call, mirror

HERE = Path(__file__).resolve().parent
# What a cloud's image has, and socat for the tests' shell. Name servers and SSH are left out.
PACKAGES = [
    "systemd",
    "systemd-sysv",
    "udev",
    "dbus",
    "kmod",
    "linux-image-cloud-amd64",
    "cloud-init",
    "python3-cffi-backend",
    "curl",
    "ca-certificates",
    "openssl",
    "xfsprogs",
    "e2fsprogs",
    "fdisk",
    "iproute2",
    "netbase",
    "procps",
    "socat",
]
# In the repository that guests reach, with what they need: the package's dependencies and the log uploader.
REPOSITORY = "libisal2 libargon2-1 librdkafka1 libsqlite3-0 systemd-journal-remote needrestart"
# The names under which the guests trust the tests' HTTPS server.
HOSTS = ("account.blob.core.windows.net", "logs.test")
HOST_ADDRESS = "10.0.0.1"
PARTITION_TABLE_ID = "d5704a6e"
DISK_GIB = 8


@dataclass(frozen=True)
class Image:
    directory: Path

    @property
    def disk(self):
        return self.directory / "disk.raw"

    @property
    def kernel(self):
        return self.directory / "vmlinuz"

    @property
    def repository(self):
        return self.directory / "repository"

    @property
    def certificate(self):
        """The files of the certificate for HOSTS, and of its key."""
        return self.directory / "certificate.pem", self.directory / "key.pem"


def image(*packages):
    """The image with these further Debian packages. Building it needs Debian's mirror, so call this before
    the test enters its network."""
    recipe = [Path(__file__), *sorted(path for path in (HERE / "root").rglob("*") if path.is_file())]
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in recipe)).hexdigest()[:12]
    family = f"vm-{hashlib.sha256(' '.join(packages).encode()).hexdigest()[:8]}"
    directory = ROOTS / f"{family}-{digest}"
    ROOTS.mkdir(parents=True, exist_ok=True)
    with (ROOTS / f"{family}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not directory.exists():
            for outdated in ROOTS.glob(f"{family}-*"):
                shutil.rmtree(outdated)
            building = Path(tempfile.mkdtemp(prefix=f"{family}-", dir=ROOTS))
            build(Image(building), packages)
            building.rename(directory)
    return Image(directory)


def build(result, packages):
    root, archive = result.directory / "root", result.directory / "root.tar"
    result.directory.chmod(0o755)
    result.repository.mkdir()
    certificate, key = result.certificate
    call(
        *f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN={HOSTS[1]}".split(),
        *("-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in HOSTS)),
        *("-keyout", key, "-out", certificate),
    )
    hooks = [
        f"sync-in {HERE / 'root'} /",
        f"upload {certificate} /usr/local/share/ca-certificates/tests.crt",
        f'echo "{HOST_ADDRESS} {" ".join(HOSTS)}" >>"$1/etc/hosts"',
        'chroot "$1" sh /usr/local/sbin/finish-image',
        'rm -f "$1"/var/cache/apt/archives/*.deb',
        f"APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get --yes --download-only --reinstall install {REPOSITORY}",
        f'cp "$1"/var/cache/apt/archives/*.deb {result.repository}',
    ]
    # A tar file, because mmdebstrap then leaves nothing mounted below the cache if it is killed.
    call(
        *("mmdebstrap", "--variant=apt", f"--include={','.join([*PACKAGES, *packages])}"),
        *(f"--customize-hook={hook}" for hook in hooks),
        *(SUITE, archive, mirror()),
        seconds=1800,
    )
    root.mkdir()
    call("tar", "--extract", "--numeric-owner", "--file", archive, "--directory", root, seconds=600)
    archive.unlink()
    (root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] http://{HOST_ADDRESS}/repository ./\n")
    (root / "etc/resolv.conf").write_text("")
    index = call("dpkg-scanpackages", ".", cwd=result.repository)
    (result.repository / "Packages").write_text(index)
    (kernel,) = (root / "boot").glob("vmlinuz-*")
    shutil.copy(kernel, result.kernel)
    write_disk(root, result.disk)
    shutil.rmtree(root)


def write_disk(root, disk):
    """One partition, which the kernel finds by its id without an initial RAM disk."""
    with disk.open("wb") as file:
        file.truncate((DISK_GIB << 30) + (1 << 20))
    call("sfdisk", "--quiet", disk, input=f"label: dos\nlabel-id: 0x{PARTITION_TABLE_ID}\nstart=2048\n")
    options = "offset=1048576,lazy_itable_init=0,lazy_journal_init=0"
    call("mkfs.ext4", "-q", "-E", options, "-d", root, disk, f"{DISK_GIB}G", seconds=600)
