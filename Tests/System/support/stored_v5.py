"""The formats of release 0.4.0 (feature version 5): nodes that write them, and what their files hold.

The release fixtures are written and read with these settings, so keep them.
"""

import json
from pathlib import Path

from all_in_one import AllInOneCluster
from cluster import wait_until
from content import KIB, content
from sqlite_files import connect

# Each range of a scheduled backup is stored as layers, and no backup is pruned.
LAYERED_BACKUPS = {"BACKUP_INCREMENTAL_SIZE": "4KiB", "BACKUP_KEEP": "48", "BACKUP_WITH_DATA": "true"}


def node_with_disks(name, disks, **settings):
    """An `all` node without DATA_PATH, so that the catalogue and the secrets are on its disks. Not started."""
    cluster = AllInOneCluster(name, REQUIRE_MOUNTS="false", CAPACITY_GB="1GiB", **settings)
    environment = cluster.nodes[0].environment
    environment["DATA_PATHS"] = ",".join(str(cluster.directory / disk) for disk in disks)
    del environment["DATA_PATH"]
    return cluster


def node_on_volume(name, access_key, secret_key, **settings):
    """A node with MinIO's command line, for the directory `volume` of the cluster. Not started."""
    cluster = AllInOneCluster(name)
    cluster.access_key, cluster.secret_key = access_key, secret_key
    (node,) = cluster.nodes
    volume = cluster.directory / "volume"
    node.command = [node.command[0], "server", "--address", node.address, str(volume)]
    node.data = volume / ".dstorage"
    node.environment = {
        "MINIO_ROOT_USER": access_key, "MINIO_ROOT_PASSWORD": secret_key, "MINIO_CI_CD": "1",
        "HOME": str(cluster.directory), "NODE_ID": node.name, **settings,
    }
    return cluster


def compressible(name, size):
    """Like `content`, for large objects in a fixture's MinIO volume. `size` is a multiple of 1 KiB."""
    return content(name, KIB) * (size // KIB)


def database_files(directory):
    """The catalogue files and the chunk indexes."""
    return sorted([*directory.glob("**/catalogue/*.sqlite"), *directory.glob("**/chunks/index.sqlite")])


def replica_places(directory):
    """The top-level directory of each catalogue replica."""
    return sorted(path.relative_to(directory).parts[0] for path in directory.glob("**/catalogue/system.sqlite"))


def stored_keys(directory):
    """The keys of the current objects, in the only catalogue replica below `directory`."""
    keys = []
    for path in directory.glob("**/catalogue/range-*.sqlite"):
        with connect(path, "ro") as database:
            keys += [key.decode() for (key,) in database.execute("SELECT key FROM heads")]
    return sorted(keys)


def stored_fragments(directory):
    """For each coded chunk, the smallest first: the top-level directory and the bytes of each fragment, by slot."""
    chunks = {}
    query = "SELECT high, low, header >> 16, bytes FROM chunks WHERE segment > 0 AND header >> 16 > 0"
    for path in directory.glob("**/chunks/index.sqlite"):
        with connect(path, "ro") as index:
            for high, low, slot, size in index.execute(query):
                chunks.setdefault((high, low), {})[slot] = (path.relative_to(directory).parts[0], size)
    by_slot = [[fragments[slot] for slot in sorted(fragments)] for fragments in chunks.values()]
    return sorted(by_slot, key=lambda fragments: fragments[0][1])


def backup_manifests(target: Path):
    """Of the finished backups in a directory, the oldest first."""
    texts = [path.read_text() for path in sorted(target.glob("*/manifest"))]
    return [json.loads(text[text.index("{") : text.rindex("}") + 1]) for text in texts]


def layer_chains(manifest):
    """For each range that a backup stores as layers, the IDs of the backups that wrote them."""
    return [[layer["backup"] for layer in file["layers"]["chain"]] for file in manifest["files"] if "layers" in file]


def scheduled_backup(cluster, target):
    """Restarts a single node with a schedule until it has added a backup, and returns the manifest.

    The node is stopped afterwards and has no schedule: further backups would soon begin a new chain.
    """
    (node,) = cluster.nodes
    assert node.terminate() == 0, node.tail()
    known, offset = len(backup_manifests(target)), node.log.stat().st_size
    node.environment.update(LAYERED_BACKUPS, BACKUP_TARGET=str(target), BACKUP_INTERVAL="5s")
    cluster.start(seconds=120)
    wait_until("a scheduled backup", lambda: b"scheduled backup complete" in node.log.read_bytes()[offset:], 120)
    assert node.terminate() == 0, node.tail()
    node.environment["BACKUP_TARGET"] = ""
    return backup_manifests(target)[known]
