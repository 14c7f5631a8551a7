"""Runs `dstnode bench` against ten separate processes, with the given arguments."""

import subprocess
import sys

from cluster import DSTNODE, Cluster


def main():
    cluster = Cluster("bench", capacity="20GB")
    try:
        cluster.start()
        pids = ",".join(str(node.pid) for node in cluster.nodes)
        command = [DSTNODE, "bench", "--endpoint", cluster.endpoint, "--pids", pids]
        return subprocess.run(
            command + sys.argv[1:], env=cluster.client_environment()
        ).returncode
    finally:
        cluster.close()


if __name__ == "__main__":
    sys.exit(main())
