"""Whole jobs of restic and DuckDB. The limit of each is the same job on a local directory."""

import filecmp
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from machine_limits import Machine
from programs import from_conda, from_pypi
from s3_connection import ACCESS_KEY, BUCKET, HOST, MIB, REGION, SECRET_KEY, BenchError
from stores import Processes
from workloads import Bucket, Sample

FILES, FILE_BYTES = 64, 2 * MIB
ROWS = 2_000_000


@dataclass(frozen=True)
class Destination:
    nodes: Processes
    # None for a local directory.
    port: int | None

    @property
    def certificate(self) -> Path | None:
        return self.nodes.certificates / "public.crt" if self.nodes.tls else None

    def run(self, *command: str | Path) -> tuple[float, str]:
        """Returns the command's seconds and its output."""
        environment = {
            "HOME": str(self.nodes.directory), "AWS_EC2_METADATA_DISABLED": "true", "RESTIC_PASSWORD": "bench",
            "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_DEFAULT_REGION": REGION,
        }
        self.nodes.drop_caches()
        start = time.monotonic()
        done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=600, check=False)
        if done.returncode:
            raise BenchError(f"{command[0]} failed: {done.stderr[-400:]}")
        return time.monotonic() - start, done.stdout


@dataclass(frozen=True)
class Job:
    name: str
    unit: str
    # The job's size, in the unit without "/s".
    amount: float
    install: Callable[[], Path]
    # Takes the program, and returns the job's seconds.
    run: Callable[[Path, Destination], float]
    # The application chooses them.
    connections = None

    def measure(self, bucket: Bucket, seconds: float) -> Sample:
        taken = self.run(self.install(), Destination(bucket.nodes, bucket.port))
        return Sample(self.amount / taken, [taken])

    def limits(self, machine: Machine) -> dict[str, float]:
        return {"local directory": self.amount / self.run(self.install(), Destination(machine.scratch, None))}


@cache
def install_restic() -> Path:
    return Path(shutil.which("restic") or from_conda("restic", "restic=0.18.1") / "restic")


@cache
def install_duckdb() -> Path:
    return Path(from_pypi("duckdb", "duckdb-cli==1.5.5", "duckdb-extension-httpfs==1.5.5"))


def back_up_and_restore(program: Path, to: Destination) -> float:
    with tempfile.TemporaryDirectory(dir=to.nodes.directory) as directory:
        source, restored = Path(directory, "source"), Path(directory, "restored")
        source.mkdir()
        names = [str(number) for number in range(FILES)]
        for name in names:
            (source / name).write_bytes(os.urandom(FILE_BYTES))
        repository = str(to.nodes.data("disk-0") if to.port is None else f"{HOST}:{to.port}/{BUCKET}")
        if to.port:
            repository = f"s3:{'https' if to.certificate else 'http'}://{repository}"
        restic: list[str | Path] = [program, "--no-cache", "--repo", f"{repository}/{Path(directory).name}"]
        restic += ["--cacert", to.certificate] if to.certificate else []
        to.run(*restic, "init")
        seconds = to.run(*restic, "backup", source)[0] + to.run(*restic, "restore", "latest", "-t", restored)[0]
        if filecmp.cmpfiles(source, f"{restored}{source}", names, shallow=False)[0] != names:
            raise BenchError("restic restored other bytes than it backed up")
    return seconds


def write_and_query(packages: Path, to: Destination) -> float:
    name = f"sales-{time.monotonic_ns()}"
    (extension,) = packages.glob("lib/**/httpfs.duckdb_extension")
    setup = f"SET autoinstall_known_extensions = false; LOAD '{extension}';"
    if to.certificate:
        setup += f"SET ca_cert_file = '{to.certificate}';"
    if to.port:
        setup += f"""CREATE SECRET (
            TYPE s3, ENDPOINT '{HOST}:{to.port}', USE_SSL {bool(to.certificate)}, URL_STYLE 'path',
            REGION '{REGION}', KEY_ID '{ACCESS_KEY}', SECRET '{SECRET_KEY}');"""
    table = f"s3://{BUCKET}/{name}" if to.port else to.nodes.data("disk-0") / name
    duckdb = [str(packages / "bin/duckdb"), "-csv", "-noheader", "-c"]
    rows = f"SELECT range AS id, range % 4 AS shop, md5(range::VARCHAR) AS receipt FROM range({ROWS})"
    writing, _ = to.run(*duckdb, f"{setup} COPY ({rows}) TO '{table}' (FORMAT parquet, PARTITION_BY (shop))")
    query = f"SELECT sum(id), sum(length(receipt)) FROM '{table}/*/*.parquet'"
    reading, result = to.run(*duckdb, setup + query)
    if result.split()[-1] != f"{ROWS * (ROWS - 1) // 2},{32 * ROWS}":
        raise BenchError(f"DuckDB's query returned {result!r}")
    return writing + reading


JOBS = [
    Job("restic: backup, cold restore", "MiB/s", FILES * FILE_BYTES / MIB, install_restic, back_up_and_restore),
    Job("DuckDB: Parquet export, cold query", "1,000 rows/s", ROWS / 1000, install_duckdb, write_and_query),
]
