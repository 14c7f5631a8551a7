"""cloud/up. Every step is idempotent, and records its intent before it acts."""

from __future__ import annotations

import argparse
import hashlib
import os
import secrets
import shlex
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import Any

from . import build, health, machine_os, package, preflight, secret_store
from .boot_watch import BootWatch
from .console import Failure, run_command, say, wait_for, warn
from .deployment import (
    CLOUD,
    NAME_TAG,
    ROLES,
    Deployment,
    Package,
    StateDirectory,
    default_state_root,
)
from .gateway import Gateway
from .options import PROVIDERS, parse_up
from .process import supervise
from .provider import Provider
from .terraform import Terraform

# Blank coordinators may form a cluster for this long. A rerun needs time for machines to boot.
FORMATION_SECONDS = 2 * 3600
BOOT_SECONDS = 20 * 60
PROBLEMS_SHOWN = 3
STATUS_SECONDS = 60


def _timestamp(seconds_from_now: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds_from_now))


class Up:
    def __init__(self, options: argparse.Namespace, provider: Provider) -> None:
        self.options = options
        self.provider = provider
        self.deployment = provider.deployment
        self.state = provider.state
        self.terraform = Terraform(self.state, provider.name, provider.terraform_credentials)
        self.boots = BootWatch(provider)

    def run(self, given: Package | None) -> None:
        deployment = self.deployment
        if deployment.launched and not deployment.is_formed:
            deployment.is_formed = secret_store.has_join_token(self.provider)
        preflight.apply_options(deployment, self.options)
        if given:
            machine_os.check(package.depends(self.options.package), deployment.is_custom_image)
        source = given or self._existing_package() or build.choose_builder()
        self._set_architecture(source.architecture)
        networks = preflight.client_networks(deployment)
        self._check_account()
        if isinstance(source, Package):
            chosen = source
            self._publish(chosen, self.options.package)
        else:
            chosen = self._build_and_publish(source)
        outputs = self._apply(chosen, networks, self._secrets())
        endpoint = deployment.endpoint or outputs["gateway_endpoint"]
        gateway = Gateway(endpoint, secret_store.root_secret_key(self.provider))
        gateway.write_client_env(self.state.client_env)
        if deployment.endpoint:
            say(f"{endpoint} must lead to the load balancer at {outputs['gateway_endpoint']}")
        self._roll(outputs["groups"], gateway)
        if not self.options.no_wait:
            self._verify(gateway, chosen, networks)
            self.provider.set_retention(True)
        self._summarize(endpoint, networks, outputs["backup_target"])

    def _build_and_publish(self, builder: build.Builder) -> Package:
        with tempfile.TemporaryDirectory(prefix="dstorage-package-") as directory:
            revision = build.checkout_revision()
            path = builder.build(Path(directory))
            built = package.inspect(path, revision)
            self._set_architecture(built.architecture)
            machine_os.check(package.depends(path), self.deployment.is_custom_image)
            self._publish(built, path)
        return built

    def _existing_package(self) -> Package | None:
        """A package that is in the bucket already, or None if one must be built."""
        deployment, current = self.deployment, self.deployment.package
        if self.options.rollback:
            if current and deployment.is_rollback:
                return current
            earlier = [p for p in deployment.served if current and p.sha256 != current.sha256]
            if not earlier:
                raise Failure("no earlier package has served on this cluster; use --package")
            # Without a revision, later runs keep it instead of building the checkout again.
            return replace(earlier[-1], revision="")
        if current and not current.revision:
            return None if self.options.build else current
        return current if current and current.revision == build.checkout_revision() else None

    def _set_architecture(self, architecture: str) -> None:
        if self.deployment.architecture not in ("", architecture):
            raise Failure(
                f"the package is {architecture}, but the cluster is {self.deployment.architecture}"
            )
        self.deployment.architecture = architecture

    def _check_account(self) -> None:
        deployment, provider = self.deployment, self.provider
        provider.check_cli()
        provider.enable_services()
        if not self.state.record.exists() and (others := provider.clusters_with_same_name()):
            raise Failure(
                f"the cluster {', '.join(others)} exists, but its state is not in"
                f" {self.state.path}; pass the --state that created it, or another --name"
            )
        preflight.choose_instance_type(
            provider, self.options.instance_type, checks_quotas=not self.options.skip_quota_check
        )
        image = self.options.image or deployment.image or "latest"
        deployment.image = provider.current_image() if image == "latest" else image
        say(
            f"{deployment.cluster}: {deployment.machines} machines of type {deployment.instance_type}"
            f" in zones {', '.join(deployment.zones)}"
        )

    def _publish(self, chosen: Package, path: Path | None) -> None:
        deployment = self.deployment
        if not self.state.record.exists():
            self.state.save(deployment)
        self.provider.create_stores()
        is_new = not deployment.package or deployment.package.sha256 != chosen.sha256
        if path and is_new:
            say(f"uploading dstnode {chosen.version} to the private package bucket")
            self.provider.upload(chosen, path.resolve())
        if is_new:
            deployment.is_rollback = self.options.rollback
        deployment.package = chosen

    def _secrets(self) -> dict[str, str]:
        if not self.deployment.has_secrets:
            say("creating the secrets")
            secret_store.create(self.provider)
            self.deployment.has_secrets = True
            self.state.save(self.deployment)
        return secret_store.references(self.provider)

    def _launch_digest(self, chosen: Package) -> str:
        deployment = self.deployment
        parts = [
            chosen.sha256, deployment.image, deployment.instance_type, deployment.storage_disk_gb,
            sorted(deployment.settings.items()), self.terraform.source_digest(),
        ]
        return hashlib.sha256(repr(parts).encode()).hexdigest()

    def _restart_formation(self) -> None:
        """A roll needs a working cluster, so machines that never formed one are recreated."""
        deployment = self.deployment
        if deployment.launched:
            say("the cluster has not formed and holds no data: removing its machines to start over")
            self.provider.set_retention(False)
            self.terraform.destroy(keeps_network=True)
            self.provider.delete_leftovers()
        deployment.form_until = _timestamp(FORMATION_SECONDS)

    def _apply(
        self, chosen: Package, networks: list[str], references: dict[str, str]
    ) -> dict[str, Any]:
        deployment = self.deployment
        digest = self._launch_digest(chosen)
        is_outdated = deployment.launched != digest
        if not deployment.is_formed and (
            is_outdated or deployment.form_until < _timestamp(BOOT_SECONDS)
        ):
            # The build and the upload may have taken long enough for the cluster to form.
            deployment.is_formed = secret_store.has_join_token(self.provider)
            if not deployment.is_formed:
                self._restart_formation()
        say("planning with Terraform")
        variables = self._variables(chosen, networks, references)
        with self.terraform.installing(variables, deployment.settings):
            changes = self.terraform.plan()
            doomed = ", ".join(change.address for change in changes if change.deletes_data)
            if doomed and deployment.is_formed:
                raise Failure(f"nothing was changed, because the plan would delete {doomed}")
            changes = self.terraform.renew_guard(changes)
        deployment.needs_roll |= deployment.is_formed and bool(changes)
        deployment.launched = digest
        self.state.save(deployment)
        say(f"resources to change: {len(changes)}" if changes else "the infrastructure is current")
        try:
            self.terraform.apply_plan(self.boots.poll)
        except Failure as failure:
            raise Failure(f"{failure}{self.boots.summary()}") from None
        return self.terraform.outputs()

    def _variables(
        self, chosen: Package, networks: list[str], references: dict[str, str]
    ) -> dict[str, Any]:
        deployment = self.deployment
        return {
            "cluster_name": deployment.cluster,
            "region": deployment.region,
            "zones": deployment.zones,
            "client_cidrs": networks,
            "image_id": deployment.image,
            "instance_type": deployment.instance_type,
            "storage_count": deployment.storage_nodes,
            "storage_disk_gb": deployment.storage_disk_gb,
            "deb_sha256": chosen.sha256,
            "form_cluster": deployment.form_until,
            "secrets": references,
            "tags": {NAME_TAG: deployment.name},
            **self.provider.variables(chosen),
        }

    def _roll_order(self, gateway: Gateway) -> list[str]:
        """A group that a failed roll left short goes first, since the others wait for its nodes."""
        roles = list(reversed(ROLES) if self.deployment.is_rollback else ROLES)
        short: set[str] = set()

        def read_status() -> str | None:
            try:
                short.update(health.missing_nodes(gateway.status(), self.deployment.counts))
            except Failure as failure:
                return f"cannot read the cluster's status: {failure}"
            return None

        if obstacle := wait_for(read_status, min(STATUS_SECONDS, self.options.timeout)):
            warn(obstacle)
            # The health checks of the other groups need a gateway that serves.
            short.add("gateway")
        return sorted(roles, key=lambda role: role not in short)

    def _roll(self, groups: dict[str, str], gateway: Gateway) -> None:
        deployment = self.deployment
        if deployment.needs_roll and not self.options.no_wait:
            say("replacing outdated machines, one at a time")
            roles = self._roll_order(gateway)
        elif self.provider.always_rolls and deployment.is_formed and not deployment.needs_roll:
            roles = list(ROLES)
        else:
            return
        check = [sys.executable, "-m", health.__name__, str(self.state.client_env)]
        script = self.terraform.modules / self.provider.name / "roll"
        environment = {**os.environ, "PYTHONPATH": str(CLOUD)}
        for arguments in self.provider.roll_arguments([groups[role] for role in roles], check):
            if supervise([str(script), *arguments], environment, on_tick=self.boots.poll) != 0:
                raise Failure(
                    f"the roll stopped. Run `{self._command('up')}` to resume it{self._way_back()}"
                    f"{self.boots.summary()}"
                )
        deployment.needs_roll = False
        self.state.save(deployment)

    def _way_back(self) -> str:
        served, current = self.deployment.served, self.deployment.package
        if self.deployment.is_rollback or not served or not current:
            return "."
        if served[-1].sha256 == current.sha256:
            return "."
        return f", or add --rollback to return to dstnode {served[-1].version}."

    def _verify(self, gateway: Gateway, chosen: Package, networks: list[str]) -> None:
        deployment = self.deployment
        if obstacle := wait_for(lambda: self._obstacle(gateway, chosen), self.options.timeout):
            self.state.save(deployment)
            raise Failure(
                f"the cluster is not ready after {self.options.timeout} s: {obstacle}\n"
                f"Only {', '.join(networks)} may connect. To see what the machines report:\n"
                f"{self.provider.boot_log_hint()}\n"
                f"The machines keep running. `{self._command('down')}` removes them. Run"
                f" `{self._command('up')}` to keep waiting{self._way_back()}{self.boots.summary()}"
            )
        if not deployment.served:
            # A node serves even if it cannot complete its launch hook, until the group discards it.
            self.boots.show_new_reasons()
        say("the cluster is healthy; stored an object and read it back")
        previous = deployment.served[-1] if deployment.served else chosen
        if previous.sha256 != chosen.sha256 and previous.release == chosen.release:
            warn(
                f"nodes report the same release for {previous.version} and {chosen.version}, so only"
                " the cloud's own records show that all machines were replaced; to be sure, compare"
                " the label commit of the metric dst_build_info"
            )
        earlier = [served for served in deployment.served if served.sha256 != chosen.sha256]
        # A second --rollback must not return to the package that the first one left.
        deployment.served = [chosen] if deployment.is_rollback else [*earlier[-1:], chosen]
        deployment.is_formed = True
        deployment.is_rollback = False
        self.state.save(deployment)

    def _obstacle(self, gateway: Gateway, chosen: Package) -> str | None:
        deployment = self.deployment
        self.boots.poll()
        try:
            report = gateway.status()
        except Failure as failure:
            return f"{self._boot_progress()}; {failure}"
        if report.get("name") not in (deployment.cluster, "", None):
            raise Failure(f"{gateway.endpoint} leads to another cluster, {report['name']}")
        missing = health.missing_nodes(report, deployment.counts).values()
        outdated = health.outdated_nodes(report, chosen.release) if chosen.release else []
        # If the wait times out, the next run rolls again.
        deployment.needs_roll = bool(outdated)
        if found := [*missing, *outdated, *health.problems(report)]:
            progress = [self._boot_progress()] if missing else []
            return "; ".join([*found[:PROBLEMS_SHOWN], *progress])
        try:
            gateway.smoke_test(f"{deployment.cluster}-smoke-test")
        except Failure as failure:
            return f"the smoke test failed: {failure}"
        return None

    def _boot_progress(self) -> str:
        deployment = self.deployment
        try:
            machines = self.provider.machine_count()
            errors = self.provider.launch_errors() if machines < deployment.machines else []
            if not deployment.is_formed:
                deployment.is_formed = secret_store.has_join_token(self.provider)
        except Failure as failure:
            return str(failure)
        formed = "formed" if deployment.is_formed else "not yet formed"
        progress = f"{machines} of {deployment.machines} machines exist; the cluster has {formed}"
        return "; ".join([progress, *(f"a launch failed for {error}" for error in errors)])

    def _command(self, verb: str) -> str:
        words = [f"cloud/{verb}", self.provider.name]
        if self.deployment.name != "dst":
            words += ["--name", self.deployment.name]
        if self.options.state != default_state_root():
            words += ["--state", str(self.state.path.parent)]
        return shlex.join(words)

    def _summarize(self, endpoint: str, networks: list[str], backups: str) -> None:
        if self.options.no_wait:
            remaining = "replace outdated machines" if self.deployment.needs_roll else "test it"
            say(f"applied, not yet tested; run `{self._command('up')}` to {remaining}")
        protocol = ", unencrypted" if endpoint.startswith("http:") else ""
        print(
            f"\n  endpoint      {endpoint} (for {', '.join(networks)}{protocol})"
            f"\n  credentials   {self.state.client_env}"
            f"\n  backups       {backups}"
            f"\n  state         {self.state.path} (back it up: it holds the encryption key)"
            f"\n\n  . {shlex.quote(str(self.state.client_env))}"
            "\n  aws s3 mb s3://mine && aws s3 cp README.md s3://mine/ && aws s3 ls s3://mine/"
            f"\n\n  The cluster costs money until you run `{self._command('down')}`.\n"
        )


def _run(options: argparse.Namespace) -> None:
    kind = PROVIDERS[options.cloud]
    given = package.inspect(options.package) if options.package else None
    preflight.check_tools(kind)
    state = StateDirectory(options.state, kind.name, options.name)
    with state.locked():
        if deployment := state.load():
            if deployment.is_being_removed:
                raise Failure(f"{deployment.cluster} is partly removed; finish with cloud/down")
            preflight.check_account(kind, deployment, options.project)
        else:
            region = options.region or kind.default_region()
            account = kind.signed_in_account(options.project, region)
            cluster = f"{options.name}-{secrets.token_hex(3)}"
            deployment = Deployment(options.name, cluster, account, region)
        say(f"using the {kind.account_noun} {deployment.account}, region {deployment.region}")
        Up(options, kind(deployment, state)).run(given)


def main() -> int:
    options = parse_up()
    return run_command("cloud/up", lambda: _run(options))
