"""cloud/down. The state directory goes last, so an interrupted run can be repeated."""

from __future__ import annotations

import argparse
import shutil

from . import preflight, secret_store
from .console import Failure, run_command, say
from .deployment import StateDirectory
from .options import PROVIDERS, parse_down
from .provider import Provider
from .terraform import Terraform


def _find_cloud(options: argparse.Namespace) -> str:
    clouds = [
        cloud
        for cloud in ([options.cloud] if options.cloud else PROVIDERS)
        if StateDirectory(options.state, cloud, options.name).record.exists()
    ]
    if not clouds:
        known = sorted(path.parent.name for path in options.state.glob("*/deployment.json"))
        where = f" on {options.cloud}" if options.cloud else ""
        raise Failure(
            f"{options.state} has no cluster named {options.name}{where}"
            + (f"; it has {', '.join(known)}" if known else "")
        )
    if len(clouds) > 1:
        raise Failure(f"{options.name} exists on {' and '.join(clouds)}; name the cloud")
    return str(clouds[0])


def _confirm(provider: Provider) -> None:
    deployment = provider.deployment
    print(
        f"This permanently deletes the cluster {deployment.cluster} in the {provider.name}"
        f" {provider.account_noun} {deployment.account}, region {deployment.region},\n"
        "with every stored object, its backups, its secrets and its network."
    )
    try:
        answer = input(f"Type {deployment.cluster} to confirm: ")
    except EOFError:
        raise Failure("no answer, so nothing was deleted; --yes skips the question") from None
    if answer.strip() != deployment.cluster:
        raise Failure("the answer is not the cluster's name, so nothing was deleted")


def _run(options: argparse.Namespace) -> None:
    kind = PROVIDERS[_find_cloud(options)]
    preflight.check_tools(kind)
    state = StateDirectory(options.state, kind.name, options.name)
    with state.locked():
        deployment = state.load()
        if not deployment:
            raise Failure(f"{state.path} was removed by another cloud/down")
        preflight.check_account(kind, deployment, None)
        provider = kind(deployment, state)
        if not options.yes:
            _confirm(provider)
        deployment.is_being_removed = True
        state.save(deployment)
        if deployment.launched:
            say("removing the machines, the backups and the network")
            provider.set_retention(False)
            Terraform(state, kind.name, provider.terraform_credentials).destroy()
            provider.delete_leftovers()
            # Terraform cannot plan any more once the stores are gone.
            deployment.launched = ""
            state.save(deployment)
        say("removing the packages and the secrets")
        provider.delete_stores(secret_store.NAMES)
        shutil.rmtree(state.path)
    say(f"{deployment.cluster} is removed")


def main() -> int:
    options = parse_down()
    return run_command("cloud/down", lambda: _run(options))
