"""The documented rotation of ENCRYPTION_KEY."""

import json
import secrets
import subprocess

from cluster import wait_until


def rotate_encryption_key(cluster):
    """Afterwards the nodes have only the new value."""
    gateways = cluster.of("gateway")
    old, new = gateways[0].environment["ENCRYPTION_KEY"], secrets.token_hex(32)

    def is_complete():
        command = [gateways[0].command[0], "encryption", "status", "--json"]
        status = subprocess.check_output(command, env=cluster.client_environment(), timeout=60)
        return json.loads(status).get("ring", {}).get("isRotationComplete")

    for value in (f"{new},{old}", new):
        for node in cluster.nodes:
            node.environment["ENCRYPTION_KEY"] = value
        for node in gateways:
            node.terminate()
            cluster.wait_ready([node.start()], seconds=120)
        wait_until("the rotation is complete", is_complete, 120, 0.3)
