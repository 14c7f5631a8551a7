"""Install, misconfigure, remove and purge on a machine that has seen nothing of dstorage."""

import shutil
import unittest

from cluster import wait_until
from guide import block
from package import OLD, package
from vm_cluster import VMCluster

CONFIG = 78
KEYS = "cluster-secret encryption-key root-secret-key"


class Installation(unittest.TestCase):
    """Each test has a fresh machine; the rest of the cluster is not there."""

    def setUp(self):
        self.cluster = VMCluster()
        self.addCleanup(self.close)
        self.cluster.write_secrets()
        self.machine = self.cluster.add("new", "10.0.0.21").boot().wait_booted()
        shutil.copy(package(OLD), self.machine.root / "root")
        self.machine.run(block("install"))

    def close(self):
        outcome = self._outcome.result
        failed = any(test is self for test, _ in outcome.failures + outcome.errors)
        self.cluster.close(keep=failed)

    # Installed

    def test_unconfigured(self):
        """an installed node without configuration is enabled, down and no failure"""
        self.assertEqual(self.machine.run("systemctl is-enabled dstnode").strip(), "enabled")
        self.machine.run("systemctl start dstnode")
        shown = self.machine.show("dstnode", "ActiveState", "Result", "NRestarts")
        self.assertEqual(
            shown, {"ActiveState": "inactive", "Result": "success", "NRestarts": "0"}
        )
        self.assertEqual(self.machine.run("systemctl --failed --no-legend"), "")
        self.assertIn(":/usr/sbin/nologin", self.machine.run("getent passwd dstnode"))

    def test_removed(self):
        """remove stops the node and keeps all; installing again starts it as it was"""
        self.configure()
        self.machine.run("systemctl start dstnode")
        identity = self.machine.run("cat /var/lib/dstorage/node.json")
        self.machine.run("apt-get remove --yes dstnode")
        self.assertEqual(self.machine.run("pgrep --count dstnode", check=False).strip(), "0")
        self.machine.run("test -e /etc/dstnode/dstnode.env -a -e /etc/dstnode/cluster-secret")
        self.machine.run(block("install"))
        self.assertEqual(self.state(), "active")
        self.assertEqual(self.machine.run("cat /var/lib/dstorage/node.json"), identity)

    def test_purged(self):
        """purge removes the configuration, and data with its keys never"""
        self.configure()
        self.machine.run("systemctl start dstnode")
        identity = self.machine.run("cat /var/lib/dstorage/node.json")
        said = self.machine.run("apt-get purge --yes dstnode")
        self.assertIn("kept the node's data in /var/lib/dstorage and the keys", said)
        self.machine.run("test ! -e /etc/dstnode/dstnode.env -a -e /etc/dstnode/cluster-secret")
        self.assertEqual(self.machine.run("cat /var/lib/dstorage/node.json"), identity)

    def test_purged_elsewhere(self):
        """purge keeps the keys of data that is elsewhere"""
        self.machine.run("install -d -o dstnode -g dstnode -m 0700 /opt/dstorage/data")
        self.configure(DATA_PATH="/opt/dstorage/data")
        self.machine.run("systemctl start dstnode")
        said = self.machine.run("apt-get purge --yes dstnode")
        self.assertIn("kept the node's data in /opt/dstorage/data", said)
        self.machine.run("test -e /opt/dstorage/data/node.json -a -e /etc/dstnode/cluster-secret")

    def test_purged_unused(self):
        """purge of what never ran leaves nothing"""
        self.configure()
        self.machine.run("apt-get purge --yes dstnode")
        left = self.machine.run(
            "find / -xdev ( -path /proc -o -path /sys -o -path /root -o -path /var/lib/apt "
            "-o -path /var/log -o -path /run -o -path /tmp ) -prune -o "
            "( -name '*dstnode*' -o -name '*dstorage*' ) -print".replace("(", r"\(")
            .replace(")", r"\)")
        )
        self.assertEqual(left, "")

    # Set up wrongly

    def configure(self, **settings):
        """The guide's storage node, with some settings of this test's."""
        self.machine.run(block("storage"))
        self.cluster.edit(self.machine, settings)

    def state(self):
        return self.machine.show("dstnode", "ActiveState")["ActiveState"]

    def assert_refused(self, *texts):
        """The start fails at once, stays down, and its last line says why."""
        self.machine.run("systemctl reset-failed dstnode; systemctl start dstnode", check=False)
        wait_until("the service has failed", lambda: self.state() == "failed", 30)
        shown = self.machine.show("dstnode", "ExecMainStatus", "NRestarts")
        self.assertEqual(shown, {"ExecMainStatus": str(CONFIG), "NRestarts": "0"})
        last = self.machine.journal()[-1]
        for text in texts:
            self.assertIn(text, last)

    def test_wrong_settings(self):
        """a wrong setting, a missing secret: down at once, with what to write instead"""
        self.configure()
        self.machine.run("rm /etc/dstnode/cluster-secret")
        self.assert_refused(
            "CLUSTER_SECRET: is not set", "openssl rand -hex 32", "/etc/dstnode/cluster-secret"
        )
        self.machine.run("echo hunter2 > /etc/dstnode/cluster-secret")
        self.assert_refused("CLUSTER_SECRET: has 7 characters, and character 1 is not a hex digit")
        self.configure(CAPACITY_GB="lots")
        self.assert_refused("environment CAPACITY_GB: 'lots' is not a size")
        self.configure(NODE_TYPE="storrage")
        self.assert_refused("did you mean storage?")

    def test_wrong_machine(self):
        """a taken port: down at once"""
        self.configure()
        self.machine.run(
            "systemd-run --unit=squatter perl -MIO::Socket::INET -e "
            "'@kept = IO::Socket::INET->new(LocalPort => 9000, Listen => 1) or die; sleep'"
        )
        wait_until("the port is taken", lambda: ":9000" in self.machine.run("ss -ltn"), 20)
        self.assert_refused("0.0.0.0:9000 is in use by another process", "set LISTEN_ADDRESS")

    def test_late_network(self):
        """a network, or an address of it, that is there late: started again until it is there"""

        def wait_said(text):
            wait_until(
                f"the journal says '{text}'",
                lambda: text in "\n".join(self.machine.journal()), 30, pause=0.3,
            )

        def wait_active():
            wait_until("the service runs", lambda: self.state() == "active", 30, pause=0.3)

        self.configure()
        self.machine.run("ip link set host0 down; systemctl start --no-block dstnode")
        wait_said("no route to SEED_NODES")
        self.machine.run("ip link set host0 up; ip route add default via 10.0.0.1")
        wait_active()
        self.assertIn("10.0.0.21:9000", self.machine.run("journalctl --unit=dstnode"))
        self.configure(LISTEN_ADDRESS="10.0.0.99:9000")
        self.machine.run("systemctl restart --no-block dstnode")
        wait_said("10.0.0.99:9000 is not an address of this machine")
        self.machine.run("ip address add 10.0.0.99/24 dev host0")
        wait_active()

    def test_wrong_directory(self):
        """a directory of another role, foreign, too small, read-only or out of reach: down"""
        self.configure()
        data = "/var/lib/dstorage"
        self.machine.run(f"echo precious > {data}/thesis.txt")
        self.assert_refused("thesis.txt", "give another one as DATA_PATH")
        self.machine.run(f"rm {data}/thesis.txt")
        # A gateway's identity.
        self.machine.run(
            f"""echo '{{"format": 1, "node": "{'0' * 31}1", "role": "gateway"}}' > {data}/node.json"""
        )
        self.assert_refused("belongs to a gateway node", "set NODE_TYPE=gateway")
        self.machine.run(f"rm {data}/node.json")
        owner = "uid=$(id -u dstnode),gid=$(id -g dstnode),mode=0700"
        self.machine.run(f"mount -t tmpfs -o size=8m,{owner} tmpfs {data}")
        self.assert_refused("has too little free space", "free up space")
        self.machine.run(f"umount {data}; mount -t tmpfs -o ro,{owner} tmpfs {data}")
        self.assert_refused("can't be written", "mounted read-only")
        self.machine.run(f"umount {data}; install -d -o dstnode -m 0700 /srv/data")
        self.configure(DATA_PATH="/srv/data")
        self.assert_refused("/srv/data can't be written", "ReadWritePaths")

    def test_missing_disk(self):
        """a node that insists on its data disk does not begin anew without it"""
        self.configure()
        folder = "/etc/systemd/system/dstnode.service.d"
        self.machine.run(
            f"mkdir -p {folder}; cp /usr/share/doc/dstnode/examples/data-disk.conf {folder}; "
            "systemctl daemon-reload"
        )
        said = self.machine.run("systemctl start dstnode", check=False)
        self.assertIn("Assertion failed", said)
        self.machine.run("test ! -e /var/lib/dstorage/node.json")
        self.machine.run("mount -t tmpfs -o size=4g tmpfs /var/lib/dstorage")
        self.machine.run("systemctl start dstnode")
        self.assertEqual(self.state(), "active")

    def test_unmounted_disk(self):
        """a node does not start blank beneath a disk of /etc/fstab, and starts once it is mounted"""
        data = "/opt/dstorage/data"
        self.machine.run(
            f"install -d -o dstnode {data}; "
            f"echo tmpfs {data} tmpfs size=4g,uid=$(id -u dstnode),mode=0700,nofail >>/etc/fstab"
        )
        # Through a link, to a directory that does not exist yet.
        self.machine.run(f"ln -s {data} /opt/dstorage/link")
        self.configure(DATA_PATH="/opt/dstorage/link/node")
        self.machine.run("systemctl start --no-block dstnode")
        self.wait_for_refusal("that disk is not mounted")
        self.assertEqual(self.machine.run(f"ls -A {data}"), "")
        self.machine.run(f"mount {data}")
        wait_until("the service runs", lambda: self.state() == "active", 30)
        self.machine.run(f"test -e {data}/node/node.json")

    def test_unmounted_bind_mount(self):
        """nor where /etc/fstab binds a directory of a late disk, which a dangling link leads to"""
        self.machine.run(
            "install -d -o dstnode /opt/dstorage/data /mnt/big/objects; "
            "ln -s data/node /opt/dstorage/link; "
            "echo tmpfs /mnt/big tmpfs size=4g,nofail >>/etc/fstab; "
            "echo /mnt/big/objects /opt/dstorage/data none bind,nofail >>/etc/fstab"
        )
        self.configure(DATA_PATH="/opt/dstorage/link")
        self.machine.run("systemctl start --no-block dstnode")
        self.wait_for_refusal("lists at /opt/dstorage/data, but that disk is not mounted")
        # Too early: this binds the directory beneath the disk.
        self.machine.run("mount /opt/dstorage/data")
        self.wait_for_refusal("lists at /mnt/big, but that disk is not mounted")
        self.assertEqual(self.machine.run("find /mnt/big/objects -mindepth 1"), "")
        self.machine.run(
            "systemctl stop dstnode; umount /opt/dstorage/data; mount /mnt/big; "
            "install -d -o dstnode /mnt/big/objects/node; mount /opt/dstorage/data; systemctl start dstnode"
        )
        self.machine.run("test -e /mnt/big/objects/node/node.json")

    def test_unreadable_fstab(self):
        """a blank node on the system disk starts only once it can see that it belongs there"""
        self.configure()
        self.machine.run("touch /etc/fstab; chmod 0600 /etc/fstab; systemctl start --no-block dstnode")
        self.wait_for_refusal("cannot read /etc/fstab")
        self.machine.run("chmod 0644 /etc/fstab; systemctl restart dstnode")
        self.machine.run("chmod 0600 /etc/fstab; systemctl restart dstnode")

    def wait_for_refusal(self, text):
        wait_until(f"the journal has {text!r}", lambda: text in "".join(self.machine.journal()), 30)

    def test_all_disks_late(self):
        """a node is restarted until one of its disks in /etc/fstab is mounted"""
        self.configure(DATA_PATHS="/opt/dstorage/disk{1...2}")
        self.machine.run(
            "for disk in /opt/dstorage/disk{1,2}; do mkdir -p $disk; "
            "echo tmpfs $disk tmpfs size=4g,uid=$(id -u dstnode),mode=0700,nofail >>/etc/fstab; done; "
            "systemctl start --no-block dstnode"
        )
        wait_until("an exit", lambda: self.machine.show("dstnode", "ExecMainStatus")["ExecMainStatus"] == "75", 30)
        self.machine.run("mount --all")
        wait_until("the service runs", lambda: self.state() == "active", 30)

    def test_purged_without_disk(self):
        """purge keeps the keys of a data disk that is not mounted"""
        self.configure()
        self.machine.run("echo LABEL=dstorage /var/lib/dstorage xfs nofail >>/etc/fstab")
        self.assertIn("kept the keys", self.machine.run("dpkg --purge dstnode"))
        self.machine.run("test -e /etc/dstnode/cluster-secret")

    def test_purged_with_a_link_to_a_missing_disk(self):
        """and of one that the data directory is a link to"""
        self.configure(DATA_PATH="/opt/link")
        self.machine.run("ln -s /mnt/big/data /opt/link")
        self.assertIn("kept the keys", self.machine.run("dpkg --purge dstnode"))
        self.machine.run("test -e /etc/dstnode/cluster-secret")

    def test_purged_on_a_blank_disk(self):
        """purge leaves an empty mount point"""
        self.configure()
        self.machine.run("mkdir -p /var/lib/dstorage; mount -t tmpfs disk /var/lib/dstorage; dpkg --purge dstnode")

    def test_upgraded_on_own_disk(self):
        """an upgrade restarts an instance whose mount unit has an escaped name"""
        self.machine.run(
            "cp cluster-secret /etc/dstnode; mkdir /var/lib/dstorage-disk2; "
            "echo tmpfs /var/lib/dstorage-disk2 tmpfs size=4g >>/etc/fstab; systemctl daemon-reload\n"
            + block("instance")
        )
        before = self.machine.show("dstnode@disk2", "MainPID")
        self.assertNotIn("not starting", self.machine.run("dpkg --install dstnode_*.deb"))
        self.assertNotIn(self.machine.show("dstnode@disk2", "MainPID"), (before, {"MainPID": "0"}))

    def test_failed_restart_fails_the_upgrade(self):
        """dpkg fails while a node that it stopped is down, and its further tries stop no other node"""
        self.configure()
        self.machine.run("systemctl start dstnode\n" + block("instance"))
        other = self.machine.show("dstnode@disk2", "MainPID")
        self.cluster.edit(self.machine, {"CAPACITY_GB": "lots"})
        for command in ("dpkg --install dstnode_*.deb", "dpkg --configure dstnode"):
            self.assertIn("no further node is restarted. Start dstnode.service", self.machine.run(f"! {command}"))
            self.assertEqual(self.machine.show("dstnode@disk2", "MainPID"), other)
        self.configure()
        self.machine.run("dpkg --configure dstnode")
        self.assertEqual(self.state(), "active")
        self.assertNotIn(self.machine.show("dstnode@disk2", "MainPID"), (other, {"MainPID": "0"}))

    def test_failed_instance_that_is_not_enabled(self):
        """dpkg's helper skips such a unit, which must not count as a start; the message's way out works"""
        self.configure()
        self.machine.run(block("instance").replace("enable --now", "start"))
        self.machine.run("echo LOG_LEVEL=wrong >>/etc/dstnode/disk2.env; ! dpkg --install dstnode_*.deb")
        self.assertIn("deleting /run/dstnode-stopped-by-upgrade", self.machine.run("! dpkg --configure dstnode"))
        self.machine.run("rm /run/dstnode-stopped-by-upgrade; dpkg --configure dstnode")

    def test_instance_beside_a_gateway(self):
        """a storage node gets the machine's root secret key too, and ignores it"""
        self.configure()
        self.machine.run("install -m 0600 root-secret-key /etc/dstnode/\n" + block("instance"))

    def test_upgraded_beside_a_failed_node(self):
        """a node that was down before keeps neither the upgrade nor the other nodes back"""
        self.configure(CAPACITY_GB="lots")
        self.machine.run(block("instance"))
        other = self.machine.show("dstnode@disk2", "MainPID")
        self.assertIn("cannot restart dstnode.service", self.machine.run("dpkg --install dstnode_*.deb"))
        self.assertNotIn(self.machine.show("dstnode@disk2", "MainPID"), (other, {"MainPID": "0"}))

    def test_dpkg_does_not_wait(self):
        """an upgrade ends while the node waits for a unit, and the node starts after that unit"""
        self.configure()
        units = self.machine.root / "etc/systemd/system"
        (units / "late.service").write_text(
            "[Service]\nType=oneshot\nRemainAfterExit=yes\n"
            "ExecStart=/bin/sh -c 'until [ -e /run/go ]; do sleep 0.1; done'\n"
        )
        (units / "dstnode.service.d").mkdir()
        (units / "dstnode.service.d/late.conf").write_text("[Unit]\nRequires=late.service\nAfter=late.service\n")
        self.machine.run("systemctl daemon-reload; systemctl start --no-block dstnode")
        self.assertIn("not starting dstnode.service", self.machine.run("dpkg --install dstnode_*.deb", seconds=60))
        self.machine.run("touch /run/go")
        wait_until("the service runs", lambda: self.state() == "active", 30)
