"""Each cloud's user data takes three blank machines to a serving cluster."""

from datetime import datetime, timedelta, timezone

from cloud_account import Account
from cloud_cluster import ZONES
from content import MIB, content
from guest_case import GuestCase


class FirstBoot(GuestCase):
    def form_cluster(self, cloud):
        """One machine of each role, which the modules' `settings` and `replication_factor` allow."""
        account = Account(
            self.lab, cloud, self.package, replication_factor=1, settings={"BOOTSTRAP_EXPECT": "1"}
        )
        for zone, name in enumerate(("c1", "s1", "g1")):
            account.launch(name, zone)
        for guest in account.guests.values():
            guest.wait_for_console("dstnode-boot: ready")
        self.report("all nodes are ready")

        client, body = account.client("g1"), content("object", 3 * MIB)
        client.s3().create_bucket(Bucket="mine")
        client.s3().put_object(Bucket="mine", Key="object", Body=body)
        self.assertTrue(client.s3().get_object(Bucket="mine", Key="object")["Body"].read() == body)
        zones = {node["label"]: node["zone"] for node in client.status()["nodes"]}
        self.assertEqual([zones[name][-1] for name in account.guests], [zone[-1] for zone in ZONES[cloud]])
        for guest in account.guests.values():
            guest.wait_booted()
            self.assertEqual(guest.run("systemctl --failed --no-legend"), "", guest.name)
        self.check_disk(account.guests["s1"], cloud)
        return account

    def check_disk(self, guest, cloud):
        """The object is on the cloud's data disk, and not on Azure's temporary one."""
        source, used = guest.run(
            "df --output=source /var/lib/dstorage | tail -1; du -sm /var/lib/dstorage"
        ).split()[:2]
        names = {
            "aws": "nvme-*_vol0123456789abcdef0",
            "gcp": "google-dstorage",
            "azure": "../azure/scsi1/lun0",
        }
        self.assertEqual(guest.run(f"readlink -f /dev/disk/by-id/{names[cloud]}").strip(), source)
        self.assertGreaterEqual(int(used), 3)

    def test_aws(self):
        account = self.form_cluster("aws")
        for name in account.guests:
            account.await_launch(name)
        account.terminate("g1")

    def test_gcp(self):
        account = self.form_cluster("gcp")
        # A guest ends a graceful shutdown by powering off. The storage node has the only copy, so it must not.
        for name in ("s1", "g1"):
            account.instances[name]["stop_state"] = "PENDING_STOP"
        account.guests["g1"].wait_stopped()
        self.assertIn("termination notice received", account.guests["s1"].run("journalctl --unit=dstnode"))

    def test_azure(self):
        account = self.form_cluster("azure")
        deadline = datetime.now(timezone.utc) + timedelta(minutes=15)
        event = {"EventType": "Terminate", "EventStatus": "Scheduled", "ResourceType": "VirtualMachine"}
        event["NotBefore"] = deadline.strftime("%a, %d %b %Y %H:%M:%S GMT")
        events = [event | {"EventId": name, "Resources": [f"i-{name}"]} for name in ("s1", "g1")]
        account.fake.state.update(incarnation=2, events=events)
        account.guests["g1"].wait("the termination is approved", lambda: account.fake.acknowledged)
        # The storage node has the only copy, so it keeps its machine until the deadline.
        self.assertIn("termination notice received", account.guests["s1"].run("journalctl --unit=dstnode"))
        self.assertEqual(set(account.fake.acknowledged), {"g1"})
