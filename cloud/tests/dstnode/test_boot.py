"""The user-data of a cluster's machines, booted: by cloud-init on machines that run systemd.

Of Google's module; `BOOT_CLOUDS="aws gcp azure"` names others, whose user-data differ in where
disks and secrets are.
"""

import os
import subprocess
import time
import unittest

from boot_account import ADDRESSES, BACKUPS, DISK_BYTES, ROOT, Account, LogReceiver
from cluster import DSTNODE, plain_environment, wait_until
from guide import BLOCK
from machines import call

CLOUDS = os.environ.get("BOOT_CLOUDS", "gcp").split()


def blocks():
    return dict(BLOCK.findall((ROOT / "cloud/RESTORE.md").read_text()))


@unittest.skipUnless(os.environ.get("DSTNODE"), "DSTNODE is not set: there is nothing to package")
@unittest.skipUnless(os.geteuid() == 0, "machines and their disks need root")
class BootTests(unittest.TestCase):
    def test_from_an_empty_account_to_a_working_cluster(self):
        """user-data makes nodes of blank machines, with tokens, logs and backups that restore"""
        for cloud in CLOUDS:
            with self.subTest(cloud):
                self.failed = True
                self.account = Account(cloud)
                try:
                    self.work()
                    self.failed = False
                finally:
                    self.account.close(keep=self.failed)

    def work(self):
        began = time.monotonic()
        account = self.account
        account.open()
        for machine in account.machines.values():
            machine.boot()
        for machine in account.of("c"):
            self.wait_active(machine, "dstnode")
            machine.wait_ready()
        print(f"      coordinators ready after {time.monotonic() - began:.0f} s")
        for machine in [*account.of("s"), *account.of("g")]:
            self.wait_active(machine, "dstnode")
            machine.wait_ready()
            self.assertIn("ok", machine.run("curl --silent --fail http://127.0.0.1:9000/health"))
        print(f"      all ready after {time.monotonic() - began:.0f} s")
        # Only now, so the uploaders have had to try again.
        account.logs = LogReceiver(account.packages.directory)
        self.prove()
        for machine in account.machines.values():
            self.check_cloud_init(machine)
        self.check_disk(account.machines["s1"])
        self.check_secrets_stay_in_memory()
        self.reboot(account.machines["s2"])
        self.prove()
        self.check_logs()
        self.restore()
        print(f"      {account.cloud}: done after {time.monotonic() - began:.0f} s")

    def wait_active(self, machine, unit, seconds=240):
        def is_active():
            return machine.run(f"systemctl is-active {unit}", check=False).strip() == "active"

        wait_until(f"{unit} of {machine.name} is active", is_active, seconds, pause=0.5)

    def check_logs(self):
        def have_arrived():
            entries = self.account.logs.entries
            return all(b"SYSLOG_IDENTIFIER=dstnode\n" in entries.get(one, b"") for one in ADDRESSES.values())

        wait_until("the logs of all nodes have arrived", have_arrived, 120, pause=0.5)

    def restore(self):
        """All coordinators lose their data, and cloud/RESTORE.md brings the scheduled backup back."""
        account, location = self.account, BACKUPS[self.account.cloud]
        exports = "".join(f"export {name}={value}\n" for name, value in account.fake.services().items())
        first = account.machines["c1"]
        wait_until("a backup", lambda: first.run(f"{exports}dstnode backup verify {location}"), 240, pause=1)
        for machine in account.of("c"):
            machine.run(
                "systemctl stop dstnode; find /var/lib/dstorage -mindepth 1 -delete; "
                "sed -i 's/^FORM_CLUSTER=.*/FORM_CLUSTER=never/' /etc/dstnode/dstnode.env"
            )
        for machine in account.of("c"):
            machine.run("systemctl start dstnode")
        key = account.secrets["encryption-key"]
        first.run(f"{exports}location={location} key={key}\n{blocks()['restore']}", seconds=300)
        for machine in account.machines.values():
            machine.wait_ready(240)
        self.assertIn("hold", self.client("hold", "release"))
        self.prove()

    def prove(self):
        self.client("prove", "--timeout", "60s")

    def client(self, *arguments):
        """From another place of the network, with the root key."""
        return call(
            DSTNODE, *arguments,
            env={
                **plain_environment(),
                "AWS_ENDPOINT_URL": f"http://{ADDRESSES['g1']}:9000",
                "AWS_ACCESS_KEY_ID": "root",
                "AWS_SECRET_ACCESS_KEY": self.account.secrets["root-secret-key"],
                "AWS_REGION": "us-east-1",
            },
        )

    def check_cloud_init(self, machine):
        """It is through with all it was told, and has nothing to complain of."""
        status = machine.run("cloud-init status --wait --long", check=False)
        self.assertIn("status: done", status, machine.name)
        self.assertIn("DataSourceNoCloud", status, machine.name)
        # Nothing that must not be changed by hand, and no leftover of the way there.
        self.assertFalse((machine.root / "etc/dstnode/dstnode.env.new").exists())

    def check_disk(self, machine):
        mount = machine.run("findmnt --noheadings --output FSTYPE,OPTIONS /var/lib/dstorage")
        for word in ("xfs", "noexec", "nosuid"):
            self.assertIn(word, mount)
        capacity = machine.run("cat /run/dstnode-disk/capacity.env").strip()
        mebibytes = int(capacity.removeprefix("CAPACITY_GB=").removesuffix("MiB"))
        self.assertTrue(DISK_BYTES >> 21 < mebibytes < DISK_BYTES >> 20, capacity)

    def check_secrets_stay_in_memory(self):
        """No file of a machine's disks holds a secret; what a node's own state holds is its own."""
        secrets = "\n".join(self.account.fake.read("secrets").values())
        for machine in self.account.machines.values():
            top = self.account.lan.directory / f"{machine.name}.top"
            found = subprocess.run(
                ["grep", "--recursive", "--files-with-matches", "--fixed-strings", "--file=-",
                 str(top)],
                input=secrets, capture_output=True, text=True,
            )
            self.assertEqual(found.stdout, "", machine.name)

    def reboot(self, machine):
        """The same node with the same disk, without another look at the user-data."""
        identity = machine.run("cat /var/lib/dstorage/node.json")
        machine.reboot()
        self.wait_active(machine, "dstnode")
        machine.wait_ready()
        self.assertEqual(machine.run("cat /var/lib/dstorage/node.json"), identity)


if __name__ == "__main__":
    unittest.main()
