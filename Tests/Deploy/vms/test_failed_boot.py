"""A machine that cannot become a node says why: on its serial console, at `log_url`, and in `cloud/up`."""

import re

from quickstart.boot_reasons import reasons

import up_with_consoles
from cloud_account import LOG_URL, Account, receive_logs
from guest_case import GuestCase


class FailedBoot(GuestCase):
    """Each wait is limited to 900 s, after which the AWS module's launch hook discards a machine."""

    def setUp(self):
        super().setUp()
        self.logs = receive_logs(self.lab)

    def account(self, cloud):
        return Account(self.lab, cloud, self.package, log_url=LOG_URL, settings={"BOOTSTRAP_EXPECT": "1"})

    def assert_reported(self, cloud, guest, pattern):
        def shown():
            return [reason for reason in reasons(guest.console()) if re.search(pattern, reason)]

        guest.wait(f"the console shows {pattern}", shown)
        guest.wait(
            f"log_url gets {pattern}", lambda: re.search(pattern.encode(), self.logs.get(guest.address, b""))
        )
        # The real script, with a stand-in for the cloud's CLI that returns this guest's console.
        self.assertRegex(up_with_consoles.run(cloud, [guest.serial]), pattern)
        self.report(f"{guest.name}: {shown()[0]}")

    def test_denied_calls_and_a_missing_secret(self):
        """One machine meets each obstacle in turn, and goes on by itself once it is removed."""
        account = self.account("aws")
        denied = {"status": 403, "count": 1 << 30}
        download = denied | {"path": "/packages/", "code": "AccessDenied"}
        discovery = denied | {"path": "Action=DescribeInstances", "code": "UnauthorizedOperation"}
        account.fake.state["failures"] += [download, discovery]
        account.set_secret("cluster-secret", None)
        guest = account.launch("c1")

        self.assert_reported("aws", guest, r"cannot download s3://packages/\S+: .*403")
        download["count"] = 0
        self.assert_reported("aws", guest, "c1-cluster-secret")
        # The first installation has ended, and neither does another wait for the secret.
        self.assertIn("status: done", guest.run("cloud-init status --wait"))
        guest.put("again.deb", self.package.read_bytes())
        self.assertIn("not starting dstnode.service", guest.run("dpkg --install again.deb"))

        account.set_secret("cluster-secret", account.keys["cluster-secret"])
        self.assert_reported("aws", guest, "ec2:DescribeInstances")
        discovery["count"] = 0
        guest.wait_for_console("dstnode-boot: ready")
        for secret in account.keys.values():
            self.assertNotIn(secret, guest.console())
            self.assertNotIn(secret.encode(), self.logs[guest.address])

    def test_a_wrong_checksum_and_an_absent_disk(self):
        gcp, azure = self.account("gcp"), self.account("azure")
        wrong = gcp.launch("g1", deb_sha256="0" * 64)
        diskless = azure.launch("s1", has_disk=False)

        self.assert_reported("gcp", wrong, f"is {gcp.variables['deb_sha256']}, but deb_sha256 is 0{{64}}")
        self.assertEqual(wrong.attempt("command -v dstnode")[0], 1)
        wrong.cut_power()
        self.assert_reported("azure", diskless, r"there is no data disk \(/dev/disk/azure/scsi1/lun0")
        # Neither the system disk nor the temporary disk has been used instead.
        self.assertEqual(
            diskless.run("ls -A /var/lib/dstorage; lsblk --noheadings --output FSTYPE /dev/sda").strip(), ""
        )
