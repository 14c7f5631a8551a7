"""Large hard disks: a slow start causes no rebuild, and an idle disk is left alone."""

import contextlib
import fcntl
import signal

from cluster import Cluster, wait_until
from cluster_case import OwnClusterCase
from content import MIB, content
from slow_nodes import wait_for_health


@contextlib.contextmanager
def blocking_the_start(node):
    """A lease on the store's first file makes the node wait while it opens its disk, for up to 45 s."""
    with (node.data / "chunks/segments/store").open("r+b") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield


class QuietDisks(OwnClusterCase):
    def start(self, **settings):
        self.cluster = Cluster("quiet-disks", coordinators=1, gateways=1, **settings)
        wait_for_health(self.cluster.start())
        self.cluster.s3().create_bucket(Bucket="bucket")
        self.cluster.s3().put_object(Bucket="bucket", Key="key", Body=content("key", MIB))
        return self.cluster.of("storage")

    def reported(self, node):
        return next(one for one in self.cluster.status()["nodes"] if one["label"] == node.name)

    def test_a_start_that_outlasts_the_repair_delay_causes_no_rebuild(self):
        starting, dead, *_ = self.start(storage=5, REPAIR_DELAY="20s")
        starting.kill()
        with blocking_the_start(starting):
            starting.start()
            wait_until("the start is announced", lambda: self.reported(starting)["state"] == "stopped", pause=0.5)
            dead.kill()
            wait_until("the dead node is lost", lambda: self.reported(dead)["membership"] == "lost", pause=0.5)
            self.assertEqual(self.reported(starting)["membership"], "member")
            self.assertFalse(starting.is_ready())
            status = self.cluster.dstnode("status")
            self.assertNotEqual(status.returncode, 0)
            self.assertIn("it is starting, and is still reading its disk", status.stdout)
            self.assertEqual(self.cluster.s3().get_object(Bucket="bucket", Key="key")["Body"].read(), content("key", MIB))
        self.cluster.wait_ready([starting])
        self.assertEqual(self.reported(starting)["problems"], [])
        self.assertNotIn("lost node rejoined", self.cluster.leader().tail(10_000))

    def test_an_idle_disk_is_written_only_by_its_probe(self):
        (node,) = self.start(storage=1, REPLICATION_FACTOR=1, REPAIR_DELAY="5m", SCRUB_INTERVAL="off")
        probe = node.data / "node.json.probe"

        def next_probe():
            last = probe.stat().st_mtime
            return wait_until("a probe", lambda: (now := probe.stat().st_mtime) != last and now, pause=0.5)

        def other_files():
            files = (path for path in node.data.rglob("*") if path.is_file())
            return {path: path.stat().st_mtime_ns for path in files if not path.name.startswith(probe.name)}

        # The first probes still follow the upload.
        times = [next_probe(), next_probe()]
        before = other_files()
        times.append(next_probe())
        self.assertGreater(times[2] - times[1], 25)
        self.assertEqual(other_files(), before)
