"""cloud/aws/roll against a stand-in for Auto Scaling; botocore's model checks every call."""

import contextlib
import io
import json
import os
import runpy
import subprocess
import unittest
from pathlib import Path
from unittest import mock

import botocore.session
from botocore.validate import validate_parameters

import fake_auto_scaling

ROLL = Path(__file__).resolve().parent.parent / "aws/roll"
ROLES = ("coordinator", "storage", "gateway")
SESSION = botocore.session.get_session()


class AwsRollTests(unittest.TestCase):
    def setUp(self):
        self.groups = {role: fake_auto_scaling.group(f"c1-{role}", "9", "10") for role in ROLES}
        self.error = None

    def aws(self, command, **_):
        _, service, operation, *options = command
        options = dict(zip(options[::2], options[1::2]))
        self.assertEqual(options["--region"], "eu-west-1")
        if self.error:
            return subprocess.CompletedProcess(command, 254, "", self.error)
        parameters = json.loads(options["--cli-input-json"])
        model = SESSION.get_service_model(service).operation_model(operation.title().replace("-", ""))
        validate_parameters(parameters, model.input_shape)
        if not operation.startswith("describe"):
            self.changes.append((operation.split("-")[0], parameters["AutoScalingGroupName"][3:]))
        groups = {f"c1-{role}": group for role, group in self.groups.items()}
        answer = fake_auto_scaling.answer(groups, operation, parameters)
        return subprocess.CompletedProcess(command, 0, json.dumps(answer), "")

    def sleep(self, seconds):
        self.now += seconds

    def roll(self, code, *options, cluster="c1", timeout="600"):
        """Runs the script in this process, with a clock that only its pauses advance."""
        self.changes, self.now, output, ended = [], 0, io.StringIO(), 0
        with (
            mock.patch("sys.argv", ["roll", "--region", "eu-west-1", *options, cluster]),
            mock.patch.dict(os.environ, DST_ROLL_TIMEOUT=timeout),
            mock.patch("subprocess.run", self.aws),
            mock.patch.multiple("time", sleep=self.sleep, monotonic=lambda: self.now),
            contextlib.redirect_stdout(output),
            contextlib.redirect_stderr(output),
        ):
            try:
                runpy.run_path(str(ROLL), run_name="__main__")
            except SystemExit as end:
                print(end.code)
                ended = 1 if isinstance(end.code, str) else end.code
        self.assertEqual(ended, code, output.getvalue())
        return output.getvalue()

    def running(self, role):
        instances = self.groups[role]["Instances"]
        return [i["LaunchTemplate"]["Version"] for i in instances if i["LifecycleState"] == "InService"]

    def launching(self):
        return [self.groups[role]["LaunchTemplate"]["Version"] for role in ROLES]

    def make_current(self, *roles):
        for role in roles:
            self.groups[role] = fake_auto_scaling.group(f"c1-{role}", "10", "10")

    def test_retention_comes_first_and_then_one_role_after_the_other(self):
        self.roll(0)
        retention = [("update", "coordinator"), ("update", "storage")]
        self.assertEqual(self.changes, retention + [("start", role) for role in ROLES])
        for role in ROLES:
            self.assertEqual(self.running(role), ["10"] * 3)
        self.roll(0)
        self.assertEqual(self.changes, [])

    def retention(self) -> list[bool]:
        return [fake_auto_scaling.retains(group) for group in self.groups.values()]

    def test_instances_that_fail_their_first_boot_are_not_retained(self) -> None:
        self.make_current(*ROLES)
        storage = self.groups["storage"]
        for instance in storage["Instances"]:
            instance["LifecycleState"] = "Pending:Wait"
        self.assertIn("c1-storage: retention stays off", self.roll(0))
        self.assertEqual(self.retention(), [True, False, False])
        storage["Instances"][0]["LifecycleState"] = "InService"
        self.roll(0)
        self.assertEqual(self.retention(), [True, True, False])

    def test_the_retention_option_replaces_nothing_and_tolerates_a_partial_removal(self) -> None:
        self.roll(0, "--retention", "on")
        self.assertEqual(self.retention(), [True, True, False])
        del self.groups["gateway"], self.groups["coordinator"]
        self.assertIn("c1-coordinator does not exist", self.roll(0, "--retention", "off"))
        self.assertEqual((self.retention(), self.changes), ([False], [("update", "storage")]))
        self.assertIn("no Auto Scaling group", self.roll(1, "--retention", "on"))

    def test_a_package_that_never_starts_replaces_nothing_and_is_rolled_back(self):
        self.groups["coordinator"]["fault"] = "never starts"
        self.assertIn("never became ready", self.roll(1))
        self.assertEqual([self.running(role) for role in ROLES], [["9"] * 3] * 3)
        self.assertEqual(self.launching(), ["9"] * 3)
        self.assertEqual([self.groups[role]["refresh"] for role in ROLES], ["Cancelled", None, None])

        # The launch that was abandoned then does not fail another attempt.
        self.groups["coordinator"]["fault"] = None
        self.roll(0)
        self.assertEqual([self.running(role) for role in ROLES], [["10"] * 3] * 3)

    def test_a_drain_that_is_abandoned_stops_the_roll(self):
        self.make_current("coordinator")
        self.groups["storage"]["fault"] = "never drains"
        self.assertIn("i-c1-storage-a did not drain", self.roll(1))
        self.assertEqual(self.running("storage"), ["9", "9", "10"])
        self.assertEqual(self.launching(), ["10", "9", "9"])

    def test_a_refresh_that_fails_or_hangs_is_rolled_back(self):
        for fault, words in {"failed": "ended as Failed", "never ready": "timed out"}.items():
            with self.subTest(fault):
                self.groups["coordinator"]["fault"] = fault
                self.assertIn(words, self.roll(1))
                self.assertEqual(self.launching(), ["9"] * 3)
                self.assertNotEqual(self.groups["coordinator"]["refresh"], "InProgress")

    def test_a_running_refresh_is_followed(self):
        self.make_current("storage", "gateway")
        self.groups["coordinator"]["refresh"] = "InProgress"
        self.roll(0)
        self.assertNotIn(("start", "coordinator"), self.changes)
        self.assertEqual(self.running("coordinator"), ["10"] * 3)

    def test_storage_waits_until_the_coordinators_are_spread_over_the_zones(self):
        self.groups["coordinator"]["fault"] = "one zone"
        self.assertIn("zones are unbalanced: 3 in a", self.roll(1))
        self.assertIsNone(self.groups["storage"]["refresh"])

    def test_a_group_without_the_launch_hook_is_not_refreshed(self):
        self.groups["coordinator"]["hooks"] = ["dst-terminating"]
        self.assertIn("has no hook dst-launching", self.roll(1))
        self.assertIsNone(self.groups["coordinator"]["refresh"])

    def test_mistakes_are_named(self):
        self.assertIn("no Auto Scaling group c2-coordinator", self.roll(1, cluster="c2"))
        self.assertIn("numbers of seconds", self.roll(64, timeout="soon"))
        self.error = "ExpiredToken"
        self.assertIn("ExpiredToken", self.roll(1))
