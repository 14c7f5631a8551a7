"""docs/deploy/systemd.md on a machine without cloud-init, whose data disks are late or missing."""

from content import MIB, content
from guest_case import Client, GuestCase
from guide import block

UNITS = ("dstnode", "dstnode@second")
# A second node, with a DATA_PATH of its own. Its directory is writable even without the disk, and no unit
# knows of the mount, so only the node itself can keep it from starting on the system disk.
SECOND_NODE = """
mkfs.xfs -q -L second /dev/disk/by-id/scsi-*_second
echo 'LABEL=second /opt/dstorage/data xfs nofail,x-systemd.device-timeout=60 0 0' >>/etc/fstab
install -d -o dstnode -g dstnode /opt/dstorage/data
mount /opt/dstorage/data
chown dstnode: /opt/dstorage/data
sed 's/:9000$/:9001/; s|^DATA_PATH=.*|DATA_PATH=/opt/dstorage/data|' /etc/dstnode/dstnode.env >/etc/dstnode/second.env
systemctl enable --now dstnode@second
"""
BODY = content("object", 2 * MIB)


class SystemdGuide(GuestCase):
    def test_disks_reboot_and_library_update(self):
        disks = [self.lab.disk(name, f"scsi-hd,device_id={name}") for name in ("first", "second")]
        self.guest = guest = self.lab.guest("n1", "10.0.0.11", disks=disks).start().wait_booted()
        guest.put(self.package.name, self.package.read_bytes())
        guest.run("apt-get update")
        for name in ("install", "secrets", "all", "check"):
            guest.run(block(name))
        guest.run("disk=$(ls /dev/disk/by-id/scsi-*_first)\n" + block("disk"))
        guest.run(block("start") + SECOND_NODE)
        key = guest.run("cat root-secret-key").strip()
        self.clients = [Client(f"{guest.address}:{port}", key) for port in (9000, 9001)]
        self.wait_ready()
        for client in self.clients:
            client.s3().create_bucket(Bucket="mine")
            client.s3().put_object(Bucket="mine", Key="object", Body=BODY)
        self.report("both nodes serve")

        self.update_library()
        self.report("a library update restarts no node")
        guest.reboot().wait_booted()
        self.check_objects()
        self.report("both nodes serve after a reboot")
        self.boot_without_disks(disks)

    def wait_ready(self):
        for port in (9000, 9001):
            self.guest.run(f"dstnode health --ready --wait 10m --endpoint 127.0.0.1:{port}")

    def check_objects(self):
        self.wait_ready()
        for client in self.clients:
            self.assertTrue(client.s3().get_object(Bucket="mine", Key="object")["Body"].read() == BODY)

    def processes(self):
        return set(self.guest.run(f"systemctl show --property=MainPID --value {' '.join(UNITS)}").split())

    def update_library(self):
        """needrestart in its automatic mode, as Ubuntu 24.04 runs it after each update."""
        guest, before = self.guest, self.processes()
        guest.run("apt-get install --yes --no-install-recommends needrestart")
        guest.put("/etc/needrestart/conf.d/automatic.conf", "$nrconf{restart} = 'a';\n")
        output = guest.run("apt-get install --yes --reinstall libsqlite3-0")
        self.assertRegex(
            output, r"(?s)Service restarts being deferred:.*dstnode\.service.*dstnode@second\.service"
        )
        self.assertEqual(self.processes(), before)
        # The package's file is what prevents it.
        guest.run(
            "rm /etc/needrestart/conf.d/dstnode.conf; needrestart -l; rm /etc/needrestart/conf.d/automatic.conf"
        )
        self.assertEqual(self.processes() & before, set())

    def boot_without_disks(self, disks):
        guest = self.guest
        guest.shut_down()
        guest.disks.clear()
        guest.start()
        refusal = (
            "belongs on the disk that /etc/fstab lists at /opt/dstorage/data, but that disk is not mounted"
        )
        guest.wait(
            "the second node refuses",
            lambda: refusal in guest.run("journalctl -b -u dstnode@second"),
            pause=10,
        )
        # Longer than systemd waits for a device by default.
        guest.wait(
            "two minutes have passed", lambda: float(guest.run("cat /proc/uptime").split()[0]) > 120, pause=10
        )
        self.assertEqual(guest.run("find /var/lib/dstorage /opt/dstorage/data -mindepth 1"), "")
        self.assertIn("not starting dstnode.service", guest.run("dpkg --install dstnode_*.deb"))

        for disk in disks:
            guest.attach(disk)
        # The guide's line of /etc/fstab still waits for its disk. The second has timed out.
        guest.wait("the second disk is mounted", lambda: guest.run("mount /opt/dstorage/data") is not None)
        self.check_objects()
        self.report("both nodes serve once their disks are there")
