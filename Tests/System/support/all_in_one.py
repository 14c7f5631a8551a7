"""Clusters of NODE_TYPE=all processes."""

from cluster import Cluster

SECRETS = {"CLUSTER_SECRET": "cluster-secret", "ENCRYPTION_KEY": "encryption-key"}


class AllInOneCluster(Cluster):
    """Nodes n1, n2, ... One node starts alone and generates its secrets; more form a cluster together."""

    def __init__(self, name, count=1, https=False, **settings):
        super().__init__(name, 0, 0, 0, https=https, **settings)
        for setting in ["SEED_NODES", "BOOTSTRAP_EXPECT", "CAPACITY_GB", *(SECRETS if count == 1 else [])]:
            if setting not in settings:
                del self._common[setting]
        for number in range(1, count + 1):
            self.add("all", f"n{number}")
        if count > 1:
            for node in self.nodes:
                node.environment["SEED_NODES"] = ",".join(peer.address for peer in self.nodes)

    def of(self, role):
        return [node for node in self.nodes if node.role in (role, "all")]

    def node(self, name):
        """By its NODE_ID, or by the name of one of its roles."""
        return next(node for node in self.nodes if node.name in (name, name.rpartition("-")[0]))

    def secrets(self):
        """The first node's secrets, as settings."""
        first = self.nodes[0]
        return {
            setting: first.environment.get(setting) or (first.data / "secrets" / file).read_text().strip()
            for setting, file in SECRETS.items()
        }

    def join(self, name, role="all", **settings):
        """A further node with the first as its seed, not started."""
        return self.add(role, name, **{"SEED_NODES": self.nodes[0].address, **self.secrets(), **settings})
