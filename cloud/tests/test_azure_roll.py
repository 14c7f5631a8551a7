"""cloud/azure/roll against a simulated scale set, in which Azure chooses the zones."""

import json
import sys
from pathlib import Path

import jmespath

import fake_az
from test_scripts import CLOUD, ScriptCase

# Machines of the model `broken` have no package. Only a gateway with the root key can drain.
DSTNODE = """
[ "$MODEL" != broken ] || exit 127
[ "$1" != health ] || exit 0
case "$ROLE $*" in "gateway "*"--access-key admin --region eu "*) ;; *) exit 1 ;; esac
[ ! -f "$D/stuck" ] || { echo 12 partitions left; exit 2; }"""


class AzureRollTests(ScriptCase):
    def setUp(self):
        super().setUp()
        # A roll starts it dozens of times, and -S shortens each start.
        python = f'PYTHONPATH="{Path(jmespath.__file__).parents[1]}" exec "{sys.executable}" -S'
        self.stand_in("az", f'{python} "{fake_az.__file__}" "$@"')
        self.stand_in("dstnode", DSTNODE)
        self.stand_in("journalctl")
        # The cluster does not miss a machine that never joined.
        self.stand_in("status")
        (self.directory / "dstnode.env").write_text("ROOT_ACCESS_KEY=admin\nS3_REGION=eu\n")
        (self.directory / "cloud-init-output.log").write_text("checksum did NOT match\n")

    def create(self, role, zones, model="new", prefer="123", extra=None, size=None):
        """A scale set of `model`, with an old machine in each of `zones`."""
        tags = {"dst-cluster": "c1", "dst-role": role, "dst-size": str(size or len(zones))}
        old = tags | {"dst-model": "old"}
        machines = [fake_az.machine(f"old{i}", zone, old) for i, zone in enumerate(zones)]
        machines.append(fake_az.machine("other", "1", old | {"dst-cluster": "c2", "dst-role": "x"}))
        if role != "gateway":
            machines.append(fake_az.machine("gateway", "1", old | {"dst-role": "gateway"}))
        if extra:
            machines.append(fake_az.machine("extra", "1", tags | {"dst-model": extra}))
        self.role = role
        state = {"tags": tags | {"dst-model": model}, "prefer": list(prefer), "events": []}
        (self.directory / "azure.json").write_text(json.dumps(state | {"machines": machines}))

    def roll(self, *options):
        done = self.run_script(
            CLOUD / "azure/roll", "--resource-group", "r", *options, f"c1-{self.role}", "status",
            DST_ROLL_PAUSE="0", DST_ROLL_TIMEOUT="0", DST_ROLL_START_TIMEOUT="0",
        )
        state = json.loads((self.directory / "azure.json").read_text())
        self.events = state["events"]
        own = [vm for vm in state["machines"] if vm["tags"]["dst-role"] == self.role]
        self.machines = sorted((vm["zones"][0], vm["tags"]["dst-model"]) for vm in own)
        return done

    def test_coordinators_stay_in_three_zones(self):
        self.create("coordinator", "123", prefer="321")
        done = self.roll()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.machines, [("1", "new"), ("2", "new"), ("3", "new")])
        zones = list("123")
        for action, _, zone in (event for event in self.events if event[0] != "remove"):
            (zones.append if action == "add" else zones.remove)(zone)
            self.assertEqual(set(zones), set("123"), self.events)

    def test_a_storage_node_is_drained_before_its_machine_is_deleted(self):
        self.create("storage", "1231")
        done = self.roll()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([model for _, model in self.machines], ["new"] * 4)
        for name in (f"old{index}" for index in range(4)):
            actions = [event[0] for event in self.events if event[1] == name]
            self.assertEqual(actions, ["drain", "delete", "remove"])

    def test_a_lower_count_drains_machines_of_the_fullest_zones(self):
        self.create("storage", "11223", model="old", size=3)
        done = self.roll("--outdated")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([zone for zone, _ in self.machines], list("123"))
        self.assertEqual([event[0] for event in self.events], ["drain", "delete", "remove"] * 2)

    def test_a_missing_machine_is_added_although_the_cluster_is_unhealthy(self):
        self.create("coordinator", "12", model="old", size=3)
        self.stand_in("status", 'grep -q "vmss scale" "$D/calls"')
        done = self.roll("--outdated")
        self.assertEqual((done.returncode, self.events), (0, [["add", "new0", "3"]]), done.stderr)

    def test_gateways_that_do_not_work_are_replaced(self):
        self.create("gateway", "1", extra="broken")
        self.stand_in("status", 'grep -q "vmss scale" "$D/calls"')
        done = self.roll("--outdated")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([model for _, model in self.machines], ["new"] * 2)

    def test_old_machines_are_replaced_even_if_their_tags_follow_the_scale_set(self) -> None:
        self.create("gateway", "1")
        (self.directory / "tags-follow").touch()
        done = self.roll("--outdated")
        self.assertEqual((done.returncode, self.machines), (0, [("2", "new")]), done.stderr)

    def test_an_unfinished_drain_keeps_the_machine(self):
        self.create("storage", "123")
        (self.directory / "stuck").touch()
        done = self.roll()
        self.assertEqual(done.returncode, 1)
        self.assertIn("12 partitions left", done.stderr)
        self.assertEqual([event[0] for event in self.events], ["add"])

    def test_a_package_that_never_starts_deletes_no_old_machine(self):
        for role in ("coordinator", "storage", "gateway"):
            with self.subTest(role):
                self.create(role, "123", model="broken")
                done = self.roll()
                self.assertEqual(done.returncode, 1)
                self.assertIn("checksum did NOT match", done.stderr)
                self.assertEqual(self.machines, [("1", "old"), ("2", "old"), ("3", "old")])
        self.assertEqual(self.events[0], ["autoscale", "false"])
        self.assertEqual(self.events[-1], ["autoscale", "true"])

    def test_a_broken_machine_of_an_interrupted_roll_stands_in_for_none(self):
        self.create("storage", "123", model="broken", extra="broken")
        done = self.roll("--outdated")
        self.assertEqual((done.returncode, self.events), (1, []))
        self.assertIn("extra is not ready", done.stderr)

    def test_an_interrupted_roll_resumes_and_a_finished_one_does_nothing(self):
        self.create("coordinator", "123", prefer="231", extra="new")
        self.assertEqual(self.roll("--outdated").returncode, 0)
        self.assertEqual(self.events[0], ["delete", "old0", "1"])
        self.assertEqual(self.machines, [("1", "new"), ("2", "new"), ("3", "new")])
        events = self.events
        self.assertEqual((self.roll("--outdated").returncode, self.events), (0, events))

    def test_a_zone_without_capacity_keeps_its_machine(self):
        self.create("coordinator", "123", prefer="12")
        done = self.roll()
        self.assertEqual(done.returncode, 1)
        self.assertIn("no machine in the zone of old2", done.stderr)
        self.assertEqual(self.machines, [("1", "new"), ("2", "new"), ("3", "old")])

    def test_an_unhealthy_cluster_loses_no_machine(self):
        self.create("coordinator", "123")
        self.stand_in("status", '! grep -q "vmss scale" "$D/calls"')
        self.assertEqual(self.roll().returncode, 1)
        self.assertEqual([event[0] for event in self.events], ["add"])

    def test_missing_arguments_print_the_usage(self):
        done = self.run_script(CLOUD / "azure/roll", "group")
        self.assertEqual(done.returncode, 64)
        self.assertIn("cloud/azure/roll --resource-group", done.stderr)
