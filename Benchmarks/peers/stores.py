"""Starts each store on loopback, without update checks or telemetry."""

import base64
import json
import os
import re
import secrets
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from itertools import combinations
from pathlib import Path

from s3_connection import ACCESS_KEY, HOST, REGION, SECRET_KEY, BenchError
from slow_disks import SlowDisks, run

INSTALLED = Path(__file__).resolve().parents[2] / ".build/peers"
STORAGE_NODES = 5
LAYOUTS = {
    "separate": ["coordinator"] * 3 + ["storage"] * STORAGE_NODES + ["gateway"] * 2,
    "all": ["all"] * STORAGE_NODES,
    "single": ["all"],
}
MINIO = {
    "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
    "MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off",
}
START_SECONDS = 180
# Longer than the pause between two batches of moves.
BALANCED_SECONDS = 12
# Below the ephemeral range, so that no outgoing connection takes a port before its server starts.
_PORTS = iter(range(18000, 19000))


def free_port() -> int:
    for port in _PORTS:
        try:
            socket.create_server((HOST, port)).close()
        except OSError:
            continue
        return port
    raise BenchError("no free port from 18000 to 18999")


def http_get(port: int, path: str, tls: ssl.SSLContext | None = None) -> bytes:
    client = HTTPSConnection(HOST, port, timeout=5, context=tls) if tls else HTTPConnection(HOST, port, timeout=5)
    with closing(client) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise BenchError(f"GET {path} got {response.status}")
        return response.read()


class Processes:
    """The processes of one store. They inherit no proxy, credentials or configuration."""

    def __init__(self, binary: Path, directory: Path, syncs: bool) -> None:
        self.binary, self.directory, self.syncs = binary, directory, syncs
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self._environment = {
            **{key: os.environ[key] for key in ("PATH", "LD_LIBRARY_PATH") if key in os.environ},
            "HOME": str(directory), "TMPDIR": str(directory), "AWS_EC2_METADATA_DISABLED": "true",
        }
        # Trusts the store's certificate, once it has one.
        self.tls: ssl.SSLContext | None = None
        self.certificates = directory / "certificates"
        self._disks: SlowDisks | None = None
        self._data: list[Path] = []
        self._cleanup = ExitStack()

    def create_certificate(self) -> None:
        """Under the names that MinIO expects."""
        public, authorities = self.certificates / "public.crt", self.certificates / "CAs"
        authorities.mkdir(parents=True)
        run(
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
            "-days", "1", "-subj", "/CN=bench", "-addext", f"subjectAltName=IP:{HOST}",
            "-keyout", self.certificates / "private.key", "-out", public,
        )
        shutil.copy(public, authorities)
        self.tls = ssl.create_default_context(cafile=public)

    def slow_down_disks(self, flush_ms: float, seek_ms: float) -> None:
        self._disks = SlowDisks(self.directory, flush_ms, seek_ms, self._cleanup)

    def data(self, name: str) -> Path:
        path = self.directory / name
        if not path.exists():
            path.mkdir()
            if self._disks:
                self._disks.mount(path)
            self._data.append(path)
        return path

    def drop_caches(self) -> None:
        """Evicts the content of the store's files from the page cache. Their inodes stay cached."""
        os.sync()
        for directory in self._data:
            for folder, _, names in os.walk(directory):
                for path in (Path(folder, name) for name in names):
                    with suppress(FileNotFoundError):
                        if path.is_file():
                            with path.open("rb", buffering=0) as file:
                                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def start(self, name: str, *arguments: str, **settings: str) -> None:
        with open(self.directory / f"{name}.log", "wb") as log:
            self.running[name] = subprocess.Popen(
                [self.binary, *arguments], env=self._environment | settings, cwd=self.directory,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
            )

    def run(self, *arguments: str) -> str:
        result = subprocess.run(
            [self.binary, *arguments], env=self._environment, cwd=self.directory,
            capture_output=True, text=True, timeout=60, check=False,
        )
        if result.returncode:
            raise BenchError(f"{self.binary.name} failed: {result.stderr[-400:]}")
        return result.stdout.strip()

    def check_running(self) -> None:
        for name, process in self.running.items():
            if process.poll() is not None:
                log = (self.directory / f"{name}.log").read_text(errors="replace")
                raise BenchError(f"{name} exited with code {process.returncode}: {log[-800:]}")

    def wait_for(self, probe: Callable[..., object], *arguments: object) -> None:
        """Repeats a probe until it raises no error."""
        deadline = time.monotonic() + START_SECONDS
        while True:
            self.check_running()
            try:
                probe(*arguments)
                return
            except (BenchError, HTTPException, OSError) as error:
                if time.monotonic() > deadline:
                    raise BenchError(f"not ready within {START_SECONDS} s: {error}") from error
            time.sleep(0.3)

    def usage(self) -> tuple[float, int]:
        """CPU seconds so far, and resident bytes."""
        ticks = pages = 0
        for process in self.running.values():
            fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12])
            pages += int(fields[21])
        return ticks / os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE")

    def keep_logs(self) -> Path:
        kept = INSTALLED / "logs" / self.directory.name
        kept.mkdir(parents=True)
        for name in self.running:
            shutil.copy(self.directory / f"{name}.log", kept)
        return kept

    def close(self) -> None:
        for process in self.running.values():
            process.kill()
            process.wait()
        self._cleanup.close()


def start_dstorage(nodes: Processes, layout: str = "separate", **settings: str) -> int:
    roles = LAYOUTS[layout]
    ports = [free_port() for _ in roles]
    common = {
        "SEED_NODES": ",".join(f"{HOST}:{port}" for port in ports[:3]),
        "CLUSTER_SECRET": secrets.token_hex(32), "ENCRYPTION_KEY": secrets.token_hex(32),
        "ROOT_ACCESS_KEY": ACCESS_KEY, "ROOT_SECRET_KEY": SECRET_KEY, "CAPACITY_GB": "auto",
        **settings,
    }
    if nodes.tls:
        common["TLS_CERT_FILE"] = str(nodes.certificates / "public.crt")
        common["TLS_KEY_FILE"] = str(nodes.certificates / "private.key")
    if layout == "single":
        del common["SEED_NODES"]
    else:
        common |= {"BOOTSTRAP_EXPECT": "3", "REPLICATION_FACTOR": "3"}
    for number, (role, port) in enumerate(zip(roles, ports, strict=True)):
        name = f"{role}-{number}"
        nodes.start(
            name, "start", NODE_TYPE=role, NODE_ID=name, LISTEN_ADDRESS=f"{HOST}:{port}",
            DATA_PATH=str(nodes.data(name)), ZONE=f"zone-{number % STORAGE_NODES}", **common,
        )
    for port in ports:
        nodes.wait_for(http_get, port, "/ready")
    if settings.get("ERASURE_CODING", "off") != "off":
        nodes.wait_for(check_profile, ports[-1], settings["ERASURE_CODING"])
    nodes.wait_for(check_balanced, ports)
    return ports[-1]


def check_balanced(ports: list[int]) -> None:
    """Nodes that joined after the first placement receive partitions in the background."""
    for _ in range(BALANCED_SECONDS):
        metrics = b"".join(http_get(port, "/metrics") for port in ports)
        if not re.search(rb"^dst_partitions_moving\S* 0(\.0)?$", metrics, re.MULTILINE):
            raise BenchError("partitions are still moving")
        time.sleep(1)


def check_profile(port: int, profile: str) -> None:
    if f'profile="{profile}"'.encode() not in http_get(port, "/metrics"):
        raise BenchError(f"the cluster does not use {profile}")


def minio_options(nodes: Processes) -> tuple[list[str], dict[str, str]]:
    """With a certificate: TLS to clients and between nodes, and encryption at rest."""
    if not nodes.tls:
        return ["server"], MINIO
    key = base64.b64encode(secrets.token_bytes(32)).decode()
    encryption = {"MINIO_KMS_SECRET_KEY": f"bench:{key}", "MINIO_KMS_AUTO_ENCRYPTION": "on"}
    return ["server", "--certs-dir", str(nodes.certificates)], MINIO | encryption


def start_single_minio(nodes: Processes) -> int:
    port, (command, settings) = free_port(), minio_options(nodes)
    nodes.start("minio", *command, "--address", f"{HOST}:{port}", str(nodes.data("drive")), **settings)
    nodes.wait_for(http_get, port, "/minio/health/cluster", nodes.tls)
    return port


def start_minio(nodes: Processes) -> int:
    ports = [free_port() for _ in range(STORAGE_NODES)]
    scheme, (command, settings) = "https" if nodes.tls else "http", minio_options(nodes)
    drives = [f"{scheme}://{HOST}:{port}{nodes.data(f'drive-{port}')}" for port in ports]
    common = {**settings, "MINIO_STORAGE_CLASS_STANDARD": "EC:2"}
    if is_on_root_disk(nodes.data(f"drive-{ports[0]}")):
        common["MINIO_CI_CD"] = "1"
    for port in ports:
        address = f"{HOST}:{port}"
        # In a container, MinIO does not take a loopback address as its own unless it is told to.
        nodes.start(
            f"minio-{port}", *command, "--address", address, *drives,
            _MINIO_SERVER_LOCAL=address, **common,
        )
    for port in ports:
        # The plain check passes with a bare quorum, when a PUT would write fewer shards.
        nodes.wait_for(http_get, port, "/minio/health/cluster?maintenance=true", nodes.tls)
    return ports[0]


def is_on_root_disk(directory: Path) -> bool:
    """MinIO accepts such a drive only in its CI mode, which has smaller buffer pools."""
    return directory.stat().st_dev == Path("/").stat().st_dev


def start_seaweedfs(nodes: Processes) -> int:
    def start(role: str, ports: tuple[int, int], *flags: str) -> None:
        nodes.start(
            f"{role}-{ports[0]}", "-logtostderr=true", role, f"-ip.bind={HOST}",
            f"-port={ports[0]}", f"-port.grpc={ports[1]}", *flags,
        )

    def data(name: str) -> Path:
        # SeaweedFS has no setting that syncs S3 writes, so the file system has to.
        if nodes.syncs:
            subprocess.run(["chattr", "+S", nodes.data(name)], check=True)
        return nodes.data(name)

    def check_volume_servers() -> None:
        if http_get(masters[0][0], "/dir/status").count(b'"Url"') < STORAGE_NODES:
            raise BenchError("a volume server has not joined")

    filer, gateway, *masters = [(free_port(), free_port()) for _ in range(2 + 3)]
    peers = ",".join(f"{HOST}:{http}.{grpc}" for http, grpc in masters)
    for number, ports in enumerate(masters):
        start(
            "master", ports, f"-ip={HOST}", f"-peers={peers}", "-defaultReplication=002",
            f"-mdir={nodes.data(f'master-{number}')}", "-telemetry=false", "-telemetry.url=",
        )
    member = [f"-ip={HOST}", f"-master={peers}"]
    for number in range(STORAGE_NODES):
        volumes = data(f"volume-{number}")
        start("volume", (free_port(), free_port()), *member, f"-dir={volumes}", "-max=100")
    nodes.wait_for(check_volume_servers)
    # A new leader creates no volumes for 15 s, and a PUT in that time makes later ones fail too.
    time.sleep(16)
    start(
        "filer", filer, *member, f"-defaultStoreDir={data('filer')}",
        "-defaultReplicaPlacement=002", "-localSocket=filer.sock",
    )
    nodes.wait_for(http_get, filer[0], "/healthz")
    key = {"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}
    identity = {"name": "bench", "credentials": [key], "actions": ["Admin"]}
    (nodes.directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
    start(
        "s3", gateway, f"-filer={HOST}:{filer[0]}.{filer[1]}", "-config=s3.json",
        "-port.iceberg=0", "-localSocket=s3.sock",
    )
    nodes.wait_for(http_get, gateway[0], "/status")
    return gateway[0]


def start_garage(nodes: Processes) -> int:
    def garage(port: int, *arguments: str) -> str:
        return nodes.run("-c", f"{port}.toml", *arguments)

    def check_health(port: int) -> None:
        health = json.loads(garage(port, "json-api", "GetClusterHealth"))
        if health["status"] != "healthy" or health["storageNodes"] != STORAGE_NODES:
            raise BenchError(f"the cluster is incomplete: {health}")

    ports = [free_port() for _ in range(STORAGE_NODES)]
    secret = secrets.token_hex(32)
    for port in ports:
        rpc = f"{HOST}:{free_port()}"
        settings = {
            "metadata_dir": str(nodes.data(f"meta-{port}")), "metadata_fsync": nodes.syncs,
            "data_dir": str(nodes.data(f"data-{port}")), "data_fsync": nodes.syncs,
            "db_engine": "lmdb", "replication_factor": 3, "compression_level": "none",
            "rpc_secret": secret, "rpc_bind_addr": rpc, "rpc_public_addr": rpc,
            "s3_api.api_bind_addr": f"{HOST}:{port}", "s3_api.s3_region": REGION,
        }
        lines = [f"{name} = {json.dumps(value)}\n" for name, value in settings.items()]
        (nodes.directory / f"{port}.toml").write_text("".join(lines))
        nodes.start(f"garage-{port}", "-c", f"{port}.toml", "server", RUST_LOG="warn")
        nodes.wait_for(garage, port, "status")
    ids = {port: garage(port, "node", "id", "-q") for port in ports}
    for port, other in combinations(ports, 2):
        nodes.wait_for(garage, port, "node", "connect", ids[other])
    for port, node in ids.items():
        garage(ports[0], "layout", "assign", "-z", f"zone-{port}", "-c", "20G", node.split("@")[0])
    garage(ports[0], "layout", "apply", "--version", "1")
    for port in ports:
        nodes.wait_for(check_health, port)
    garage(ports[0], "key", "import", "--yes", "-n", "bench", ACCESS_KEY, SECRET_KEY)
    garage(ports[0], "key", "allow", "--create-bucket", ACCESS_KEY)
    return ports[0]


@dataclass(frozen=True)
class Store:
    name: str
    program: str
    # Returns the S3 port.
    start: Callable[[Processes], int]
    conda_package: str | None = None
    version_argument: str = "--version"

    def version(self, nodes: Processes) -> str:
        # conda-forge's Garage does not print its release, so the package's record comes first.
        records = nodes.binary.parent.parent.glob(f"conda-meta/{nodes.binary.name}-[0-9]*.json")
        text = " ".join([*(path.name for path in records), nodes.run(self.version_argument)])
        found = re.search(r"\d{4}-\d\d-\d\d|\d+(\.\d+)+", text)
        return found[0] if found else "(unknown version)"

    def find_binary(self) -> Path:
        """Takes the program from PATH, or else installs it from conda-forge."""
        prefix = INSTALLED / self.name.lower()
        if found := shutil.which(self.program) or shutil.which(self.program, path=prefix / "bin"):
            return Path(found).absolute()
        if self.conda_package is None:
            raise BenchError(f"{self.program} is not an executable file")
        if not shutil.which("micromamba"):
            raise BenchError(f"put {self.program} on PATH, or micromamba to install it")
        install = ["micromamba", "create", "--yes", "--quiet", "--override-channels"]
        subprocess.run(
            [*install, "--channel", "conda-forge", "--prefix", prefix, self.conda_package],
            stdout=subprocess.DEVNULL, check=True,
        )
        return prefix / "bin" / self.program


DSTORAGE = Store("dstorage", os.environ.get("DSTNODE", "dstnode"), start_dstorage)
# What docs/performance.md says about syncs holds for these versions.
PEERS = {
    "minio": Store("MinIO", "minio", start_minio, "minio-server=2025.01.20"),
    "seaweedfs": Store("SeaweedFS", "weed", start_seaweedfs, "seaweedfs=4.18", "version"),
    "garage": Store("Garage", "garage", start_garage, "garage=2.2.0"),
}
