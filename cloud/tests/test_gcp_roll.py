"""cloud/gcp/roll against a stand-in for gcloud that keeps a group's machines in files."""

from test_scripts import CLOUD, ScriptCase

# A recreated machine is listed once as RECREATING. It is healthy afterwards unless the group's
# template is named `broken`.
GCLOUD = r"""
template=$(cat "$D/template")
case $4 in
describe) echo "$template" ;;
list-instances)
    for file in "$D"/machines/*; do
        echo "${file##*/},$(head -n 1 "$file")"
        [ "$(wc -l <"$file")" = 1 ] || sed -i 1d "$file"
    done ;;
update-instances)
    [ "$template" = broken ] && state=VERIFYING,TIMEOUT || state=NONE,HEALTHY
    printf '%s\n' "RECREATING,HEALTHY,$template" "$state,$template" >"$D/machines/${8#*=}" ;;
*) exit 2 ;;
esac"""


class GcpRollTests(ScriptCase):
    def setUp(self):
        super().setUp()
        (self.directory / "machines").mkdir()
        for name in "abc":
            self.machine(name, "NONE,HEALTHY,old")
        self.stand_in("gcloud", GCLOUD)
        self.stand_in("status", '! grep -qrv ^NONE,HEALTHY "$D/machines"')

    def machine(self, name, state):
        (self.directory / "machines" / name).write_text(state + "\n")

    def roll(self, template, *options, command="status", **env):
        (self.directory / "template").write_text(template)
        self.calls.write_text("")
        limits = {"DST_ROLL_PAUSE": "0", "DST_ROLL_TIMEOUT": "0", "DST_ROLL_START_TIMEOUT": "50"}
        return self.run_script(
            CLOUD / "gcp/roll", "--project", "p", "--region", "r", *options, "g", command,
            **{**limits, **env},
        )

    def steps(self):
        """The health checks, and the names of the recreated machines."""
        return [
            call.split("--instances=")[-1].split()[0]
            for call in self.called()
            if call.startswith("status") or "update-instances" in call
        ]

    def test_recreates_one_machine_at_a_time(self):
        done = self.roll("new")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.steps(), ["status", "a", "status", "b", "status", "c", "status"])

    def test_a_package_that_never_starts_stops_it_although_the_cluster_is_healthy(self):
        self.stand_in("status")
        done = self.roll("broken", DST_ROLL_START_TIMEOUT="1")
        self.assertEqual(done.returncode, 1)
        self.assertIn("a is not healthy", done.stderr)
        self.assertEqual(self.steps(), ["status", "a"])

    def test_a_second_roll_to_that_package_takes_no_other_machine(self):
        self.stand_in("status")
        self.machine("c", "VERIFYING,TIMEOUT,broken")
        for options, steps in (([], ["c"]), (["--outdated"], [])):
            done = self.roll("broken", *options, DST_ROLL_START_TIMEOUT="0")
            self.assertEqual((done.returncode, self.steps()), (1, steps), done.stderr)

    def test_a_working_package_repairs_the_broken_machine_first(self):
        self.machine("b", "VERIFYING,,broken")
        done = self.roll("new", "--outdated")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.steps(), ["b", "status", "a", "status", "c", "status"])

    def test_outdated_skips_current_machines(self):
        self.machine("a", "NONE,HEALTHY,new")
        self.assertEqual(self.roll("new", "--outdated").returncode, 0)
        self.assertEqual(self.steps(), ["status", "b", "status", "c", "status"])
        self.assertEqual(self.roll("new", "--outdated").returncode, 0)
        self.assertEqual(self.steps(), ["status"])

    def test_an_unhealthy_cluster_stops_it_with_the_reason(self):
        self.stand_in("status", 'echo 2 copies missing; ! grep -q instances=a "$D/calls"')
        done = self.roll("new")
        self.assertEqual(done.returncode, 1)
        self.assertIn("2 copies missing", done.stderr)
        self.assertEqual(self.steps(), ["status", "a", "status"])

    def test_bad_input_is_refused_before_any_call(self):
        for done, message in (
            (self.run_script(CLOUD / "gcp/roll", "group"), "cloud/gcp/roll --project"),
            (self.roll("new", command="no-such-command"), "command not found"),
            (self.roll("new", DST_ROLL_TIMEOUT="2h"), "are seconds"),
        ):
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(message, done.stderr)
        self.assertEqual(self.called(), [])
