"""The plain restore procedure: the coordinators' directories are replaced with older copies."""

import re
import shutil
from concurrent.futures import ThreadPoolExecutor

from cluster import http_get, wait_until
from content import content


def metric(node, name):
    text = http_get(node.address, "/metrics")[1]
    return int(float(re.search(rf"^{name}\S* (.+)$", text, re.MULTILINE)[1]))


def total(cluster, name):
    """The sum of a metric over the running storage nodes."""
    return sum(metric(node, name) for node in cluster.of("storage") if node.is_running)


def put_many(cluster, bucket, keys, size=9000):
    """Objects of one chunk each."""
    client = cluster.s3(attempts=10)
    with ThreadPoolExecutor(16) as pool:
        list(
            pool.map(
                lambda key: client.put_object(Bucket=bucket, Key=key, Body=content(key, size)), keys
            )
        )


def copy_coordinators(cluster):
    wait_until(
        "the newest feature version is active",
        lambda: cluster.dstnode("hold", "release").returncode == 0,
    )
    for node in cluster.of("coordinator"):
        node.kill()
        shutil.copytree(node.data, f"{node.data}.copy", dirs_exist_ok=True)
    cluster.start()


def put_coordinators_back(cluster, detected=True):
    """`detected=False` also removes the marks by which the cluster would notice."""
    for node in cluster.of("coordinator") if detected else cluster.nodes:
        node.kill()
        if node.role == "coordinator":
            shutil.rmtree(node.data)
            shutil.copytree(f"{node.data}.copy", node.data)
        else:
            (node.data / "catalogue-mark").unlink(missing_ok=True)
    cluster.start()
    if detected:
        wait_until("the cluster is on hold", lambda: cluster.status().get("hold"))
        cluster.wait_ready()
