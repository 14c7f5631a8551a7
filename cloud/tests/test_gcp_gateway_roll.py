"""cloud/gcp/roll on the gateways' group, against a stand-in for gcloud."""

from test_scripts import CLOUD, ScriptCase

# Each line of $D/group is a machine's name and template. One of the template `unjoined` passes the
# group's check of /health, but not the load balancer's of /ready. A deleted one is listed once more.
GCLOUD = r"""
case $3/$4 in
get-health/c1-gateway) awk '{ print $1 "," ($2 == "unjoined" ? "UNHEALTHY" : "HEALTHY") }' "$D/group" ;;
*/describe) echo "$TEMPLATE" ;;
*/list-instances)
    awk '{ print $1 "," ($3 ? $3 : "NONE") ",HEALTHY," $2 }' "$D/group"
    sed -i /DELETING/d "$D/group" ;;
*/update-autoscaling) echo "${8#*=}" >"$D/autoscaler" ;;
*/resize)
    grep -qx off "$D/autoscaler" ||
        { echo Resizing of autoscaled regional managed instance groups is not allowed. >&2; exit 1; }
    [ "${8#*=}" = $(($(wc -l <"$D/group") + 1)) ] || exit 2
    echo "n$(grep -c resize "$D/calls") $TEMPLATE" >>"$D/group" ;;
*/delete-instances)
    if [ "$DST_ROLL_START_TIMEOUT" = 0 ]; then edit=d; else edit='s/$/ DELETING/'; fi
    sed -i "/^${8#*=} /$edit" "$D/group" ;;
*) exit 2 ;;
esac"""


class GcpGatewayRollTests(ScriptCase):
    def setUp(self) -> None:
        super().setUp()
        self.stand_in("gcloud", GCLOUD)
        self.stand_in("status")

    def roll(self, template: str, code: int, **machines: str) -> list[str]:
        """Returns the new sizes, the health checks and the deleted machines, in their order."""
        group, autoscaler = self.directory / "group", self.directory / "autoscaler"
        group.write_text("".join(f"{name} {version}\n" for name, version in machines.items()))
        autoscaler.write_text("on\n")
        done = self.run_script(
            CLOUD / "gcp/roll", "--project", "p", "--region", "r", "--outdated", "c1-gateway", "status",
            TEMPLATE=template, DST_ROLL_PAUSE="0", DST_ROLL_TIMEOUT="0",
            DST_ROLL_START_TIMEOUT="0" if code else "200",
        )
        self.assertEqual((done.returncode, autoscaler.read_text()), (code, "on\n"), done.stderr)
        self.errors = done.stderr
        return [
            call.split("=")[-1].strip()
            for call in self.called()
            if call.startswith("status") or " resize " in call or " delete-instances " in call
        ]

    def test_each_old_gateway_goes_after_a_new_one_is_ready(self) -> None:
        steps = self.roll("new", 0, a="old", b="new", c="old")
        self.assertEqual(steps, ["4", "status", "a", "4", "status", "c", "status"])

    def test_a_package_that_starts_but_cannot_join_replaces_nothing(self) -> None:
        self.assertEqual(self.roll("unjoined", 1, a="old", b="old"), ["3", "n1"])
        self.assertIn("the old ones stay", self.errors)

    def test_an_unready_gateway_of_an_interrupted_roll_stops_the_next(self) -> None:
        self.assertEqual(self.roll("unjoined", 1, a="old", b="unjoined"), [])
        self.assertIn("not ready: b", self.errors)

    def test_gateways_that_do_not_serve_are_replaced_first(self) -> None:
        steps = self.roll("new", 0, a="old", b="unjoined")
        self.assertEqual(steps, ["3", "b", "3", "status", "a", "status"])

    def test_an_unhealthy_cluster_loses_no_serving_gateway(self) -> None:
        self.stand_in("status", "false")
        self.assertEqual(self.roll("new", 1, a="old"), ["2", "status"])

    def test_a_current_group_is_not_changed(self) -> None:
        self.assertEqual(self.roll("new", 0, a="new"), ["status"])
        self.assertNotIn("update-autoscaling", self.calls.read_text())
