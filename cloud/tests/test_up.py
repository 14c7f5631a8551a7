"""cloud/up and cloud/down on Google Cloud and Azure, with stand-ins for the programs they call.

What is the same on every cloud is tested on Google Cloud only.
"""

import fcntl
import json
import os
import signal
import subprocess
import sys
import unittest

from up_case import ADDRESS, CLOUD, package_bytes, status_report
from up_stand_in_case import StandInCase, write_script
from up_stand_ins import TOKEN

sys.path.append(str(CLOUD))

from quickstart import health

FORWARD = ["coordinator", "storage", "gateway"]


class EveryCloud:
    def test_create_repeat_upgrade_and_remove(self):
        output = self.up(self.package())
        self.assertIn("stored an object and read it back", output)
        self.assertEqual(self.gateway.requests, ["PUT", "PUT", "GET", "DELETE", "DELETE"])
        self.check_client_env()
        self.check_restore_guide_names_the_key()
        first = self.account
        self.assertEqual(first["applied"]["client_cidrs"], [f"{ADDRESS}/32"])
        self.assertEqual(first["applied"]["zones"], self.zones)
        self.assertEqual({store["is_private"] for store in first["stores"].values()}, {True})

        self.change(image=2)
        self.assertIn("the infrastructure is current", self.up())
        for part in ("applied", "secrets", "packages"):
            self.assertEqual(self.account[part], first[part])
        self.assertEqual(self.account["rolled"], [])

        self.up(self.package("0.2.1"))
        changed = {k for k, new in self.account["applied"].items() if first["applied"][k] != new}
        self.assertEqual(changed, {"deb_url", "deb_sha256"})
        self.assertEqual((self.deployed_version(), self.account["rolled"]), ("0.2.1", FORWARD))
        self.assertEqual(len(self.account["packages"]), 2)
        self.check_secrets_are_confined(self.command_lines())
        self.assertNotIn(TOKEN, self.printed + self.command_lines())
        self.check_real_roll_accepts_the_arguments()

        self.down(answer=f"{self.record()['cluster']}\n")
        self.check_empty()

    def check_client_env(self):
        script = '. "$0"; echo "$AWS_ENDPOINT_URL $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY"'
        shown = subprocess.check_output(["sh", "-c", script, self.state / "client.env"], text=True)
        self.assertEqual(shown.split(), [self.gateway.url, "root", self.secret("root-secret-key")])

    def check_real_roll_accepts_the_arguments(self):
        """It gets as far as describing the group, which the stand-in does not know."""
        arguments = next(call[1:] for call in self.account["calls"] if call[0] == "roll")
        self.change(calls=[], failures=[["", "enough", 9]])
        subprocess.run(
            [CLOUD / self.cloud / "roll", *arguments], env=self.environment, capture_output=True,
            timeout=60, check=False,
        )
        self.assertIn(f"{self.record()['cluster']}-coordinator", self.account["calls"][0])
        self.change(failures=[])

    def test_failed_checks_create_nothing(self):
        self.fail_once(self.login_check, "the login has expired")
        self.assertIn("Sign in with", self.up(self.package(), code=1))
        self.change(vcpus=10)
        output = self.up(self.package(), code=1)
        self.assertIn("the limit is 10 and 0 are in use; raise it to 22", output)
        self.check_empty()

    def test_an_interrupted_first_run_resumes_or_is_removed(self):
        self.fail_once("secrets/encryption-key")
        self.up(self.package(), code=1)
        cluster_secret = self.secret("cluster-secret")
        self.fail_once("apply")
        self.assertIn("Error: injected", self.up(self.package(), code=1))
        self.assertEqual(self.secret("cluster-secret"), cluster_secret)
        self.assertEqual(len(self.secret("encryption-key")), 64)

        elsewhere = f"--state={self.home}/elsewhere"
        self.assertIn("exists, but its state is not in", self.up(self.package(), elsewhere, code=1))
        self.fail_once(self.deletes_store)
        self.down("--yes", code=1)
        self.assertIn("partly removed", self.up(code=1))
        self.down("--yes")
        self.check_empty()


class UpAzureTests(EveryCloud, StandInCase):
    cloud, zones = "azure", ["1", "2", "3"]
    login_check, deletes_store = "get-access-token", "group delete"

    def test_a_default_size_without_quota_is_skipped(self) -> None:
        self.change(without_quota=["DSv5", "DASv5"])
        output = self.up(self.package(), "--instance-type=Standard_D2s_v5", code=1)
        self.assertIn("DSv5 Family vCPUs: the limit is 0", output)
        self.fail_once("role assignment", "(AuthorizationFailed)")
        self.assertIn("AuthorizationFailed", self.up(self.package(), code=1))
        self.assertEqual(self.record()["instance_type"], "Standard_D2s_v4")

    def test_restricted_sizes_slow_roles_and_the_longest_name(self):
        self.change(restricted=["Standard_D2s_v5"])
        self.fail_once("secret show", "ForbiddenByRbac")
        self.assertIn("propagates", self.up(self.package(), "--name=abcdefghijk"))
        self.assertEqual(self.account["applied"]["instance_type"], "Standard_D2as_v5")
        self.assertEqual(self.secret("storage-join-token"), "pending")

        self.change(id="account-2")
        for command in (self.up, self.down):
            self.assertIn("is in the subscription account-1", command("--name=abcdefghijk", code=1))


class UpGoogleTests(EveryCloud, StandInCase):
    cloud, zones = "gcp", ["europe-west1-b", "europe-west1-c", "europe-west1-d"]
    login_check, deletes_store = "config-helper", "storage rm"

    def test_bad_input_is_refused_before_any_call(self):
        for arguments in (
            ["--name=Big"], ["--name=abcdefghijkl"], ["--name=a--b"], ["--name=../a"],
            ["--allow=10.0.0.1/8"], ["--allow=::/0"], ["--storage-nodes=2"], ["--timeout=soon"],
            ["--endpoint=ftp://host"], ["--endpoint=http://host:99999"], ["--build", "--rollback"],
            ["--erasure-coding=5+5"], ["--set=log_url"], ["--set=scraper_cidrs=[10.0.0.0/8]"],
        ):
            with self.subTest(arguments):
                self.assertIn(arguments[0].split("=")[0], self.up(*arguments, code=64))
        self.run_command("up", "aws", "--project=project-1", code=64)
        path = self.home / "given.deb"
        self.assertIn("is not a file", self.up(f"--package={path}", code=1))
        for content, message in (
            (b"text", "not a Debian package"),
            (package_bytes()[:-3], "truncated"),
            (package_bytes(name="curl"), "not dstnode"),
            (package_bytes("0.1.0"), "needs 0.2.0"),
            (package_bytes(architecture="i386"), "use amd64 or arm64"),
        ):
            path.write_bytes(content)
            self.assertIn(message, self.up(f"--package={path}", code=1))
        self.assertIn("has no cluster named dst", self.down(code=1))
        self.assertEqual(self.account["calls"], [])

    def test_missing_prerequisites(self):
        for arguments, message in (
            (["--region=europe-west9"], "in three zones of europe-west9"),
            (["--instance-type=t2a-standard-2"], "is arm64, but the package is amd64"),
            (["--erasure-coding=3+2"], "needs 5 storage nodes, but there would be 3"),
        ):
            self.assertIn(message, self.up(self.package(), *arguments, code=1))
        self.gateway.client_address = "<html>"
        self.assertIn("--allow CIDR", self.up(self.package(), code=1))
        self.change(terraform_version="Terraform v1.4.7")
        self.assertIn("1.5 or later", self.up(self.package(), code=1))
        (self.bin / "gcloud").unlink()
        self.environment["PATH"] = str(self.bin)
        self.assertIn("not on the PATH: gcloud", self.up(self.package(), code=1))
        self.check_empty()

    def test_changes_that_could_lose_data_are_refused(self):
        self.up(self.package(), "--erasure-coding=2+1")
        (override,) = self.state.rglob("override.tf.json")
        self.assertIn('"erasure_coding": "2+1"', override.read_text())
        self.assertIn("dstnode erasure set off", self.up("--erasure-coding=off", code=1))
        applied = self.account["applied"]
        self.assertIn("cannot move", self.up("--region=us-east1", code=1))
        self.assertIn("cannot shrink", self.up("--storage-disk-gb=20", code=1))
        self.assertIn("is arm64", self.up(self.package("0.2.1", architecture="arm64"), code=1))
        self.assertIn("no earlier package", self.up("--rollback", code=1))
        self.assertIn("nothing was deleted", self.down(answer="yes\n", code=1))
        self.assertIn("--yes skips", self.down(code=1))

        for setting in ("scraper_cidr=[]", "deletion_protection=false", "gateway_min=many"):
            self.assertIn(setting.split("=")[0], self.up(f"--set={setting}", code=1))
        # The stand-in plans a replacement for this one.
        output = self.up("--set=data_disk_type=pd-ssd", code=1)
        self.assertIn("the plan would delete module.dstorage", output)

        secrets = self.account["secrets"]
        del secrets[f"{applied['cluster_name']}-encryption-key"]["value"]
        self.change(secrets=secrets)
        self.assertIn("encryption-key of", self.up(code=1))
        self.assertEqual((self.account["secrets"], self.account["applied"]), (secrets, applied))

        lock = os.open(self.state, os.O_RDONLY)
        fcntl.flock(lock, fcntl.LOCK_EX)
        self.assertIn("another cloud/up", self.down("--yes", code=1))
        os.close(lock)
        # The refused setting must not be part of what is destroyed, nor another cluster's disk.
        self.change(disks={
            name: {"name": name, "zone": "zones/b", "labels": {"dst-cluster": name}}
            for name in (applied["cluster_name"], f"{applied['cluster_name']}-2")
        })
        self.down("--yes")
        self.assertEqual(list(self.account["disks"]), [f"{applied['cluster_name']}-2"])

    def test_a_failed_upgrade_resumes_or_rolls_back(self):
        self.up(self.package())
        self.gateway.report = status_report(storage=2)
        output = self.up(self.package("0.2.1"), code=1)
        self.assertIn("2 of 3 storage nodes are up", output)
        self.assertIn("--rollback to return to dstnode 0.2.0", output)

        self.change(calls=[])
        self.up("--rollback", code=1)
        first_roll = next(call for call in self.account["calls"] if call[0] == "roll")
        self.assertIn(f"{self.record()['cluster']}-storage", first_roll)

        self.gateway.report = status_report()
        self.up()
        self.assertEqual(self.deployed_version(), "0.2.0")
        self.assertEqual(self.account["rolled"], FORWARD[::-1])
        self.assertIn("no earlier package", self.up("--rollback", code=1))

    def test_an_upgrade_that_leaves_old_nodes_fails_and_rolls_again(self) -> None:
        self.up(self.package(), "--set=graceful_shutdown=false")
        self.change(roll_skips="storage")
        output = self.up(self.package("0.2.1"), "--timeout=1", code=1)
        self.assertIn("storage0 runs dstnode 0.2.0, but the package is 0.2.1", output)
        self.assertEqual([package["version"] for package in self.record()["served"]], ["0.2.0"])

        # Without a gateway that serves, no other group could pass its health check.
        self.change(roll_skips=None, calls=[])
        ranges = self.gateway.report.pop("ranges")
        self.up("--timeout=1", code=1)
        self.assertRegex(self.command_lines(), r"--outdated \S+-gateway ")
        self.gateway.report["ranges"] = ranges
        self.up()

    def test_an_upgrade_within_a_release_says_what_it_cannot_check(self) -> None:
        self.assertNotIn("the same release", self.up(self.package("0.2.0~git1.aaaaaaa")))
        output = self.up(self.package("0.2.0~git2.bbbbbbb"))
        self.assertIn("the same release for 0.2.0~git1.aaaaaaa and 0.2.0~git2.bbbbbbb", output)
        self.assertEqual(self.account["rolled"], FORWARD)
        self.assertNotIn("the same release", self.up())

    def test_only_a_cluster_that_never_formed_starts_over(self):
        self.gateway.report = status_report(gateway=0)
        self.change(launch_error="The zone does not have enough resources")
        output = self.up(self.package(), "--timeout=1", code=1)
        self.assertIn("not ready after 1 s: 0 of 2 gateway nodes are up", output)
        self.assertIn("a launch failed for gateway: The zone does not have enough", output)
        self.assertIn("start over", self.up(self.package("0.2.1"), "--no-wait"))

        past = "2020-01-01T00:00:00Z"
        expired = json.dumps(self.record() | {"form_until": past})
        (self.state / "deployment.json").write_text(expired)
        self.assertIn("start over", self.up("--no-wait"))
        self.assertGreater(self.account["applied"]["form_cluster"], past)

        (self.state / "deployment.json").write_text(expired)
        secrets = self.account["secrets"]
        secrets[f"{self.record()['cluster']}-gateway-join-token"]["value"] = "token"
        self.change(secrets=secrets, calls=[])
        self.up(self.package("0.2.2"), "--no-wait")
        self.assertEqual(self.account["applied"]["form_cluster"], past)
        self.assertNotIn("destroy", self.command_lines())

    def test_the_checkout_is_built_when_it_has_changed(self):
        checkout = self.scripts.parent
        build = f'#!/bin/sh\ncp "{checkout}/Package.swift" "$2/dstnode_1.deb"\n'
        write_script(checkout / "packaging/build-deb", build)
        write_script(self.bin / "swift", "#!/bin/sh\n")
        write_script(self.bin / "dpkg-query", "#!/bin/sh\necho 2.36-9\n")
        architecture = "amd64" if os.uname().machine == "x86_64" else "arm64"
        (checkout / "Package.swift").write_bytes(package_bytes("0.2.0", architecture))
        self.assertIn("building", self.up())
        self.gateway.client_address = "192.0.2.8"
        self.assertNotIn("building", self.up("--no-wait", "--allow=auto", "--allow=10.0.0.0/8"))
        self.assertEqual(self.account["applied"]["client_cidrs"], ["10.0.0.0/8", "192.0.2.8/32"])
        (checkout / "Package.swift").write_bytes(package_bytes("0.2.1", architecture))
        self.assertIn("uploading dstnode 0.2.1", self.up("--no-wait"))

    def test_a_wrong_object_or_cluster_is_no_success(self):
        self.gateway.bytes_lost = 1
        self.assertIn("read back differs", self.up(self.package(), "--timeout=1", code=1))
        self.gateway.report["name"] = "other"
        self.assertIn("leads to another cluster", self.up(code=1))

    def test_terraform_may_finish_when_up_is_terminated(self):
        (self.bin / "terraform").rename(self.home / "terraform")
        write_script(self.bin / "terraform", f"""#!/bin/sh
[ "$2" = apply ] || exec "{self.home}/terraform" "$@"
trap 'read -r line <"$HOME/gate"; kill -0 $PPID && touch "$HOME/saved"; exit 1' INT
echo "group: Creation complete after 1s"
for poll in $(seq 3000); do sleep 0.1; done
""")
        os.mkfifo(self.home / "gate")
        gate = os.open(self.home / "gate", os.O_RDWR)
        self.addCleanup(os.close, gate)
        with subprocess.Popen(
            [sys.executable, self.scripts / "up", "gcp", self.package()], env=self.environment,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        ) as process:
            self.assertTrue(any("Creation complete" in line for line in process.stdout))
            process.send_signal(signal.SIGTERM)
            self.assertTrue(any("waiting for terraform to stop" in line for line in process.stdout))
            os.write(gate, b"save the state\n")
            self.assertIn("run it again", process.stdout.read())
        self.assertEqual(process.returncode, 130)
        self.assertTrue((self.home / "saved").exists())


class UpHealthTests(unittest.TestCase):
    def test_nodes(self):
        for label, change, expected in (
            ("storage0", {}, []),
            ("storage0", {"state": "down"}, ["storage0 is down"]),
            ("storage0", {"problems": ["disk is full"]}, ["storage0: disk is full"]),
            ("storage0", {"state": "stopped", "membership": "draining"}, ["storage0 is stopped"]),
            ("storage0", {"state": "stopped", "membership": "draining", "partitions": 0}, []),
            ("storage0", {"state": "down", "membership": "lost", "partitions": 0}, []),
            ("coordinator1", {"membership": "lost"}, ["coordinator1 is lost and not yet replaced"]),
            ("coordinator1", {"state": "stopped", "membership": "left"}, []),
            ("gateway0", {"state": "stopped"}, []),
        ):
            with self.subTest(label, **change):
                report = status_report()
                next(node for node in report["nodes"] if node["label"] == label).update(change)
                self.assertEqual(health.problems(report), expected)

    def test_cluster(self):
        replicated = {"underReplicated": 0}
        for change, expected in (
            ({"isStale": True}, "the coordinators have no leader"),
            ({"problems": ["clocks differ"]}, "clocks differ"),
            ({"ranges": [{"name": "system", "voters": []}]}, "system has no leader"),
            ({"partitions": {"underReplicated": 2}}, "2 partitions are under-replicated"),
            ({"partitions": replicated | {"missingCopies": 3}}, "3 chunk copies await repair"),
        ):
            self.assertEqual(health.problems(status_report() | change), [expected])
