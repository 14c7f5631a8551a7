"""cloud/up aws and cloud/down in accounts that moto cannot imitate, with the real roll script."""

import json

import fake_auto_scaling
from up_case import status_report
from up_stand_in_case import StandInCase, write_script


class UpAwsAccountTests(StandInCase):
    cloud = "aws"

    def up(self, *arguments: str, **expected: int) -> str:
        return super().up("--region=eu-west-1", "--skip-quota-check", *arguments, **expected)

    def retention(self) -> list[bool]:
        return [fake_auto_scaling.retains(group) for group in self.account["scaling_groups"].values()]

    def imitate_release_0_2_0(self) -> None:
        """It turned retention on at once, and its copy of the roll script cannot turn it off."""
        self.run_command("aws/roll", "--retention=on", self.record()["cluster"])
        write_script(self.state / "terraform/aws/roll", "#!/bin/sh\nexit 64\n")
        record = self.record() | {"launched": "the digest of older modules"}
        del record["is_custom_image"]
        (self.state / "deployment.json").write_text(json.dumps(record))

    def test_an_old_cli_creates_nothing_and_can_remove_a_cluster(self) -> None:
        self.change(has_old_cli=True)
        self.assertIn("the AWS CLI is too old", self.up(self.package(), code=1))
        self.check_empty()
        self.change(has_old_cli=False)
        self.up(self.package(), "--no-wait")
        self.change(has_old_cli=True)
        self.down("--yes")
        self.check_empty()

    def test_the_free_plan_gets_a_type_that_it_may_launch(self) -> None:
        self.change(account_plan="FREE")
        self.assertIn("Free plan allows only", self.up(self.package(), "--instance-type=m5.large", code=1))
        self.check_empty()
        self.up(self.package(), "--no-wait")
        self.assertEqual(self.account["applied"]["instance_type"], "m7i-flex.large")
        self.check_restore_guide_names_the_key()

    def test_retention_is_on_only_between_formation_and_removal(self) -> None:
        self.change(launch_error="The specified instance type is not eligible for Free Tier.")
        self.fail_once("freetier", "(AccessDeniedException)")
        self.gateway.report = status_report(gateway=0)
        output = self.up(self.package(), "--timeout=1", code=1)
        self.assertIn("cannot tell whether the account is on the Free plan", output)
        self.assertRegex(output, "0 of 8 machines.*launch failed for coordinator: .* not eligible")
        self.assertEqual(self.retention(), [False] * 3)

        self.imitate_release_0_2_0()
        self.change(launch_error=None)
        self.gateway.report = status_report()
        self.assertIn("start over", self.up())
        self.assertEqual(self.retention(), [True, True, False])

        self.imitate_release_0_2_0()
        self.down("--yes")
        self.check_empty()
