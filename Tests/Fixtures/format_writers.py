"""The fixtures that hold one stored format each, for write_release_fixture.py.

Each writer takes a cluster that has not started, leaves it stopped, and returns its manifest.
"""

import json
import subprocess
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import minio_sample
import stored_v5
import stored_v6
from bucket_record import record, version_listing, version_record
from cluster import clock_ahead, wait_until
from content import KIB, MIB, content
from features_v3 import RETAIN_UNTIL, plain
from frozen_threads import FrozenThreads
from migration_case import put_parts
from raft_files import catch_up_by_snapshot, make_leader, unapplied_commands
from source_stores import MinIO
from sqlite_files import has_checksums
from undo_case import instant, undo

SECRETS = ("CLUSTER_SECRET", "ENCRYPTION_KEY", "ROOT_ACCESS_KEY", "ROOT_SECRET_KEY")
BUCKET = "fixture"
STRIPE_DISKS = [f"disk{number}" for number in range(1, 5)]

Record = dict[str, Any]


def dstnode(cluster: Any, *arguments: str, code: int = 0) -> Record:
    done = cluster.dstnode(*arguments, "--json")
    assert done.returncode == code, f"{arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return json.loads(done.stdout)


def start(cluster: Any) -> None:
    cluster.start()
    wait_until("a healthy cluster", lambda: cluster.status_code() == 0, 180, 0.5)


def wait_for_checksums(cluster: Any) -> None:
    """A new cluster creates its files without them, and rewrites them at feature version 5."""

    def are_rewritten() -> bool:
        files = stored_v5.database_files(cluster.directory)
        return bool(files) and all(has_checksums(file) and not Path(f"{file}.backlog").exists() for file in files)

    wait_until("page checksums in every file", are_rewritten, 120)


def stop(cluster: Any) -> None:
    for node in reversed(cluster.nodes):
        assert node.terminate() == 0, f"{node.name} did not stop cleanly: {node.tail()}"


def identity(cluster: Any) -> Record:
    """What every manifest has."""
    report, settings = cluster.status(), cluster.nodes[0].environment
    root = {"ROOT_ACCESS_KEY": cluster.access_key, "ROOT_SECRET_KEY": cluster.secret_key}
    return {
        "secrets": {name: settings[name] for name in SECRETS if name in settings} | root,
        "cluster": report["cluster"],
        "nodes": {node["label"]: node["id"] for node in report["nodes"]},
    }


def write_disks(cluster: Any) -> Record:
    """Three catalogue replicas, and a chunk of each stripe layout at its real size.

    3+1 is the profile with which both fit. At 1 MiB the large layout begins. The small chunk has a
    complete stripe, and a last one that does not divide by three.
    """
    start(cluster)
    s3 = cluster.s3()
    s3.create_bucket(Bucket=BUCKET)
    dstnode(cluster, "erasure", "set", "3+1", "--force")
    dstnode(cluster, "erasure", "--wait")
    for key, size in {"inline": 100, "small-stripes": 193 * KIB + 2, "large-stripes": MIB}.items():
        s3.put_object(Bucket=BUCKET, Key=key, Body=content(key, size))
    wait_for_checksums(cluster)
    manifest = {**identity(cluster), "disks": STRIPE_DISKS, "objects": record(s3, BUCKET)}
    stop(cluster)
    return manifest


def write_layers(cluster: Any) -> Record:
    """Three scheduled backups with data: a base, and two layers that add, replace and delete objects."""
    start(cluster)
    s3, target, (node,) = cluster.s3(), cluster.directory / "backups", cluster.nodes
    s3.create_bucket(Bucket=BUCKET)
    wait_for_checksums(cluster)
    changes: list[dict[str, int | None]] = [
        {"kept/inline": 100, "kept/chunked": 9 * KIB, "replaced": 9 * KIB, "deleted": 9 * KIB},
        # These make the range longer than its base.
        {"replaced": 10 * KIB, **{f"added/{number}": 8000 for number in range(4)}},
        {"deleted": None, "added/0": None, "added/last": 11 * KIB},
    ]
    backups: list[Record] = []

    def finished() -> list[Record]:
        listed = dstnode(cluster, "backup", "list")["backups"]
        return [one for one in listed[len(backups) :] if one["state"] == "complete"]

    for sizes in changes:
        for key, size in sizes.items():
            if size is None:
                s3.delete_object(Bucket=BUCKET, Key=key)
            else:
                s3.put_object(Bucket=BUCKET, Key=key, Body=content(f"{key} {size}", size))
        stop(cluster)
        node.environment.update(stored_v5.LAYERED_BACKUPS, BACKUP_TARGET=str(target), BACKUP_INTERVAL="20s")
        cluster.start()
        (backup,) = wait_until("a scheduled backup", finished, pause=0.3)
        backups.append({"id": backup["id"], "objects": record(s3, BUCKET)})
        wait_until("a read-back", lambda: "readBackAgeSeconds" in cluster.status()["backup"], pause=0.3)
        stop(cluster)
        node.environment["BACKUP_TARGET"] = ""
        start(cluster)
    manifest = {**identity(cluster), "backups": backups}
    stop(cluster)
    return manifest


def fill_volume(minio: Any) -> Record:
    """Returns what a client sees of each bucket. Keys are unique over all buckets, and copied in their order."""
    s3 = minio.client()
    s3.create_bucket(Bucket="early", ObjectLockEnabledForBucket=True)
    for size in (100, 9 * KIB):
        s3.put_object(Bucket="early", Key="history", Body=content("history", size), Tagging=f"size={size}")
    s3.put_object(Bucket="early", Key="marker", Body=b"hidden")
    s3.delete_object(Bucket="early", Key="marker")
    lock = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": RETAIN_UNTIL}
    s3.put_object(Bucket="early", Key="locked", Body=b"locked", **lock)
    s3.create_bucket(Bucket="late")
    # MinIO keeps objects below 128 KiB in xl.meta, and these in part files.
    for key in ("file/1", "file/2", "file/3", "later/deleted", "later/grüße + 東京", "later/replaced"):
        s3.put_object(Bucket="late", Key=key, Body=stored_v5.compressible(key, 130 * KIB), **minio_sample.HEADERS)
    put_parts(s3, "late", "parts", [stored_v5.compressible("parts", 5 * MIB), b"the last part"])
    minio_sample.add_users(minio, "late")
    return plain({bucket: record(s3, bucket) for bucket in ("early", "late")})


def write_takeover(cluster: Any) -> Record:
    """A take-over that is paused within a pass, after a client has changed keys that were not copied."""
    volume, s3 = cluster.directory / "volume", cluster.s3()
    with closing(MinIO(MINIO_ROOT_USER=cluster.access_key, MINIO_ROOT_PASSWORD=cluster.secret_key)) as minio:
        minio.access_key, minio.secret_key, minio.command[-1] = cluster.access_key, cluster.secret_key, volume
        source = fill_volume(minio.start())
        minio.stop()
        version = subprocess.check_output([minio.command[0], "--version"], text=True).splitlines()[0]

    # A take-over copies at full speed from its start. To slow it down in time, the data of the
    # bucket `late` is unreadable during the first pass.
    parts = volume.glob("late/**/part.*")
    aside = {path: path.rename(cluster.directory / f"aside-{number}") for number, path in enumerate(list(parts))}
    cluster.start(seconds=120)
    dstnode(cluster, "migrate", "status", "--wait", code=2)
    dstnode(cluster, "migrate", "pause")
    wait_for_checksums(cluster)
    stop(cluster)
    for path, moved in aside.items():
        moved.rename(path)

    cluster.start()
    s3.delete_object(Bucket="late", Key="later/deleted")
    where = {"Bucket": "late", "Key": "later/replaced"}
    s3.put_object(**where, Body=b"written during the take-over")
    replaced = {**version_listing(s3, "late", Prefix=where["Key"])[0], **version_record(s3, **where)}
    late = [replaced if one["Key"] == where["Key"] else one for one in source["late"] if one["Key"] != "later/deleted"]
    dstnode(cluster, "migrate", "resume", "--rate", "32KiB", "--concurrency", "1")
    wait_until("two large objects are copied", lambda: "file/2" in stored_v5.stored_keys(volume), 120)
    status = dstnode(cluster, "migrate", "pause")
    manifest = {**identity(cluster), "minio": version, "migration": status["id"], "buckets": {**source, "late": late}}
    stop(cluster)
    return {**manifest, "copied": stored_v5.stored_keys(volume)}


def write_undo(cluster: Any) -> Record:
    """An undo history, an event for a target of MinIO's variables, and a conditional upload."""
    start(cluster)
    wait_for_checksums(cluster)
    manifest = {**identity(cluster), "features_v6": stored_v6.write(cluster)}
    stop(cluster)
    return manifest


def write_order(cluster: Any) -> Record:
    """Two backups, of which the first has the later date, because the clock was an hour ahead."""
    start(cluster)
    s3, target, (node,) = cluster.s3(), cluster.directory / "backups", cluster.nodes
    s3.create_bucket(Bucket=BUCKET)
    wait_for_checksums(cluster)
    names = identity(cluster)
    for seconds in (3600, 0):
        s3.put_object(Bucket=BUCKET, Key=f"before-{seconds}", Body=b"inline")
        objects = record(s3, BUCKET)
        node.environment.update(clock_ahead(cluster.directory, seconds))
        stored_v5.scheduled_backup(cluster, target)
        node.environment.update(clock_ahead(cluster.directory, 0))
        cluster.start()
    stop(cluster)
    second, first = (manifest["id"] for manifest in stored_v5.backup_manifests(target))
    return {**names, "backups": [first, second], "objects": objects}


def write_killed(cluster: Any) -> Record:
    """c3 has caught up by snapshots. All nodes are killed when only c1 has applied the last requests."""
    leader, *followers = cluster.of("coordinator")
    s3 = cluster.s3(attempts=10)

    def put(bucket: str, key: str, size: int) -> None:
        s3.put_object(Bucket=bucket, Key=key, Body=content(f"{key} {size}", size))

    start(cluster)
    wait_for_checksums(cluster)
    names = identity(cluster)
    assert followers[-1].terminate() == 0
    s3.create_bucket(Bucket=BUCKET)
    for key, size in {"inline": 100, "chunked": 9 * KIB, "replaced": 9 * KIB, "deleted": 100, "restored": 9 * KIB}.items():
        put(BUCKET, f"snapshot/{key}", size)
    catch_up_by_snapshot(cluster, followers[-1])
    make_leader(cluster, leader)
    start(cluster)
    with ExitStack() as frozen:
        for node in followers:
            frozen.enter_context(FrozenThreads(node, r"apply-\d+"))
        at = instant()
        s3.create_bucket(Bucket="unapplied")
        put("unapplied", "inline", 100)
        put("unapplied", "chunked", 9 * KIB)
        put_parts(s3, "unapplied", "parts", [content("parts", 9 * KIB)])
        put(BUCKET, "snapshot/replaced", 10 * KIB)
        for key in ("deleted", "restored"):
            s3.delete_object(Bucket=BUCKET, Key=f"snapshot/{key}")
        undo(cluster, "restore", f"{BUCKET}/snapshot/restored", "--since", at)
        key = dstnode(cluster, "key", "create")
        buckets = {bucket["Name"]: record(s3, bucket["Name"]) for bucket in s3.list_buckets()["Buckets"]}
        # A process with a traced thread can be waited for only after the block.
        for node in cluster.nodes:
            node.process.kill()
    cluster.kill_all()
    for node in followers:
        assert min(unapplied_commands(node.data).values()) > 0, f"{node.name} has applied everything"
    return {**names, "key": key, "buckets": buckets}
