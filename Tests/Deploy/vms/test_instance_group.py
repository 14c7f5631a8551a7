"""The life of Auto Scaling groups with three coordinators and three storage nodes, under a checking client."""

import os
import unittest
from contextlib import contextmanager

from cloud_account import Account
from cloud_cluster import ZONES
from cluster import wait_until
from guest_case import GuestCase, previous_package
from guests import WAIT_SECONDS
from guide import block
from writers import Writers, verify


@unittest.skipUnless(os.environ.get("DSTNODE_PREVIOUS"), "DSTNODE_PREVIOUS does not name release 0.5.0")
class InstanceGroup(GuestCase):
    seconds_max = 3 * 3600

    def test_life(self):
        self.account = account = Account(self.lab, "aws", previous_package())
        self.form_cluster()
        self.client, self.loads = account.client("g1"), []

        with self.load("upgrade of coordinators and storage nodes"):
            for name in ("c1", "c2", "c3", "s1", "s2", "s3", "s4"):
                self.upgrade(account.guests[name])
        with self.load("upgrade of the only gateway"):
            self.upgrade(account.guests["g1"])
            self.assertEqual(self.client.dstnode("upgrade", "finalize").returncode, 0)
        account.publish(self.package)

        with self.load("scaling in"):
            done = self.client.dstnode("drain", "s4")
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            account.terminate("s4")
        with self.load("replacement of a storage machine"):
            self.replace("s1", "s5")
        with self.load("replacement of the leading coordinator"):
            self.replace(self.leader(), "c4")
        self.check_fault_tolerance()

        with self.load("reboots"):
            for name in (self.leader(), "s3"):
                self.restart([account.guests[name]], lambda guest: guest.shut_down())
        with self.load("power cut"):
            self.restart(list(account.guests.values()), lambda guest: guest.cut_power())
        self.check_fault_tolerance()

        # Each bucket again, now that the machines that first stored it are gone.
        for writers in self.loads:
            verify(self, self.client, writers)
        self.check_copies()

    def check_copies(self):
        """Exit code 1 means that the check could not run, as when its load starves an emulated leader."""
        for _ in range(3):
            done = self.client.dstnode("fsck")
            self.report(f"fsck exits with code {done.returncode}")
            if done.returncode != 1:
                break
            self.client.wait_healthy()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def form_cluster(self):
        """Two guests boot at a time, or systemd's timeouts would expire on a small host.

        The fourth storage machine is there to be scaled in. Adding it later would cost another rebalancing.
        """
        for pair in (("s1", "s2"), ("s3", "s4"), ("g1", "c1"), ("c2", "c3")):
            guests = [self.account.launch(name, zone=(int(name[1]) - 1) % 3) for name in pair]
            for guest in guests:
                guest.wait_booted()
        for name in self.account.guests:
            self.account.await_launch(name)
        self.report("the groups are in service")

    @contextmanager
    def load(self, what):
        """Writes, overwrites and deletes without retries. The step must lose none that was acknowledged."""
        bucket = f"load-{len(self.loads)}"
        self.client.s3().create_bucket(Bucket=bucket)
        writers = Writers(
            self.client, bucket, count=1, large=False, overwrite=True, delete=True, pause_seconds=3
        )
        self.loads.append(writers)
        with writers:
            writers.wait_for(3, WAIT_SECONDS)
            yield
            self.client.wait_healthy()
            writers.wait_for(3, WAIT_SECONDS)
        self.report(f"{what}: {len(writers.acked)} objects written, {len(writers.errors)} requests failed")
        for error in writers.errors[:3]:
            self.report(f"    {error}")
        verify(self, self.client, writers)

    def upgrade(self, guest):
        guest.put(self.package.name, self.package.read_bytes())
        guest.run(block("upgrade"))
        running = guest.run('/proc/"$(systemctl show --property=MainPID --value dstnode)"/exe --version')
        self.assertEqual(running.strip(), self.package.name.split("_")[1])

    def leader(self):
        status = self.client.status()
        (leader,) = (group["leader"] for group in status["ranges"] if group["name"] == "system")
        return next(node["label"] for node in status["nodes"] if node["id"] == leader)

    def replace(self, old, new):
        """As an instance refresh does: the new machine first, in the same zone."""
        self.account.launch(new, zone=ZONES["aws"].index(self.account.instances[old]["zone"]))
        self.account.await_launch(new)
        self.account.terminate(old)

    def restart(self, guests, stop):
        """Each machine returns as the same node, and fetches its secrets again."""
        stateful = [guest for guest in guests if not guest.name.startswith("g")]
        identities = [guest.run("cat /var/lib/dstorage/node.json") for guest in stateful]
        for guest in guests:
            stop(guest)
        offsets = [len(guest.console()) for guest in guests]
        for guest in guests:
            guest.start()
        for guest, offset in zip(guests, offsets):
            guest.wait_for_console("dstnode-boot: ready", offset)
        self.client.wait_healthy()
        self.assertEqual([guest.run("cat /var/lib/dstorage/node.json") for guest in stateful], identities)

    def check_fault_tolerance(self):
        def check():
            status = self.client.status()
            names = {node["id"]: node["label"] for node in status["nodes"]}
            coordinators = {name for name in self.account.guests if name.startswith("c")}
            for group in status["ranges"]:
                self.assertEqual({names[voter] for voter in group["voters"]}, coordinators)
            self.assertEqual(status["failuresTolerated"], {"coordinators": 1, "storageNodes": 2})
            return True

        wait_until("full fault tolerance", check, WAIT_SECONDS, pause=5)
