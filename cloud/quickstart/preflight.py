"""Checks and decisions that come before anything is created."""

from __future__ import annotations

import argparse
import ipaddress
import os
import urllib.request
from collections.abc import Iterator, Sequence

from . import erasure, module_settings, terraform
from .console import Failure, say, warn
from .deployment import COORDINATOR_DISK_GB, Deployment
from .gateway import fetch
from .process import require
from .provider import Demand, InstanceType, Provider, Quota

ADDRESS_URL = "https://checkip.amazonaws.com"
ZONES = 3


def check_tools(kind: type[Provider]) -> None:
    require({**kind.tools, "terraform": terraform.INSTALL_HINT})
    terraform.check_version()


def check_account(kind: type[Provider], deployment: Deployment, project: str | None) -> None:
    account = kind.signed_in_account(project or deployment.account, deployment.region)
    if account != deployment.account:
        raise Failure(
            f"{deployment.cluster} is in the {kind.account_noun} {deployment.account}, not"
            f" {account}; switch to that {kind.account_noun}, or use another --name"
        )


def apply_options(deployment: Deployment, options: argparse.Namespace) -> None:
    """Copies the given options into the deployment, and refuses changes that could lose data."""
    if options.region not in (None, deployment.region):
        raise Failure(
            f"{deployment.cluster} is in {deployment.region} and cannot move to {options.region};"
            " use another --name for a second cluster"
        )
    for field in ("storage_nodes", "storage_disk_gb"):
        wanted, current = getattr(options, field), getattr(deployment, field)
        if wanted and wanted < current and deployment.is_formed:
            raise Failure(
                f"--{field.replace('_', '-')} cannot shrink from {current} to {wanted}: the"
                " remaining disks might not hold the data"
            )
        setattr(deployment, field, wanted or current)
    coordinators, profile = deployment.counts["coordinator"], erasure.chosen(deployment)
    settings = {**deployment.settings, **dict(options.set)}
    deployment.settings = {name: value for name, value in settings.items() if value is not None}
    module_settings.check(options.cloud, deployment.settings)
    erasure.check(deployment, before=profile)
    if deployment.counts["coordinator"] < coordinators and deployment.is_formed:
        raise Failure(f"coordinator_count cannot shrink from {coordinators}: it risks the quorum")
    deployment.allow = options.allow or deployment.allow
    if options.image:
        deployment.is_custom_image = options.image != "latest"
    if options.endpoint:
        deployment.endpoint = "" if options.endpoint == "auto" else options.endpoint


def client_networks(deployment: Deployment) -> list[str]:
    networks = set(deployment.allow) - {"auto"}
    if "auto" in deployment.allow:
        try:
            deployment.detected_address = _public_address()
        except Failure as failure:
            if not deployment.detected_address:
                raise Failure(f"{failure}; say who may connect with --allow CIDR") from None
            warn(f"{failure}; {deployment.detected_address} stays allowed")
        networks.add(f"{deployment.detected_address}/32")
    if "0.0.0.0/0" in networks:
        warn("the endpoint is open to the whole internet")
    return sorted(networks)


def _public_address() -> str:
    url = os.environ.get("DST_ADDRESS_URL", ADDRESS_URL)
    try:
        return str(ipaddress.IPv4Address(fetch(urllib.request.Request(url)).decode().strip()))
    except ValueError:
        reason = f"{url} did not return an IPv4 address"
    except Failure as failure:
        reason = str(failure)
    raise Failure(f"cannot determine this machine's public address: {reason}")


def choose_instance_type(provider: Provider, wanted: str | None, checks_quotas: bool) -> None:
    """Also chooses the zones, once: changing them would replace every machine."""
    deployment = provider.deployment
    short: list[Quota] = []
    for offer in _offers(provider, wanted):
        quotas = _quotas(provider, offer) if checks_quotas else []
        if not any(quota.is_short for quota in quotas):
            deployment.instance_type = offer.name
            deployment.zones = deployment.zones or list(offer.zones[:ZONES])
            _report_headroom(quotas)
            return
        short += [quota for quota in quotas if quota.is_short and quota not in short]
        if not all(quota.is_per_family for quota in short):
            break
    choice = " (one family is enough)" if sum(quota.is_per_family for quota in short) > 1 else ""
    raise Failure(
        f"quotas in {deployment.region} are too low{choice}:\n{_describe(short)}\n"
        f"Request more: {provider.quota_remedy()}"
    )


def _offers(provider: Provider, wanted: str | None) -> Iterator[InstanceType]:
    """The types that the account may launch, in order of preference. Fails if there is none."""
    deployment = provider.deployment
    chosen = wanted or deployment.instance_type
    candidates = [chosen] if chosen else provider.default_instance_types[deployment.architecture]
    has_offer, reason = False, ""
    for offer in filter(None, map(provider.instance_type, candidates)):
        if offer.architecture != deployment.architecture:
            raise Failure(
                f"{offer.name} is {offer.architecture}, but the package is {deployment.architecture}"
            )
        # A zone that is impaired today must not prevent a run that keeps the type.
        is_kept = offer.name == deployment.instance_type
        if offer.restriction:
            reason = f"\nNote: {offer.restriction}."
        elif is_kept or (len(offer.zones) >= ZONES and set(deployment.zones) <= set(offer.zones)):
            has_offer = True
            yield offer
    if not has_offer:
        zones = ", ".join(deployment.zones) or f"three zones of {deployment.region}"
        raise Failure(
            f"this {provider.account_noun} cannot run {' or '.join(candidates)} in {zones};"
            f" choose another --instance-type or --region{reason}"
        )


def _quotas(provider: Provider, instance_type: InstanceType) -> list[Quota]:
    deployment = provider.deployment
    is_new = not deployment.launched
    machines = max(deployment.machines - (0 if is_new else provider.machine_count()), 0)
    disks = min(machines, deployment.storage_nodes) * deployment.storage_disk_gb
    disks += deployment.counts["coordinator"] * COORDINATOR_DISK_GB if is_new else 0
    return provider.quotas(Demand(instance_type, machines, disks, needs_network=is_new))


def _report_headroom(quotas: Sequence[Quota]) -> None:
    tight = [
        q for q in quotas
        if q.needed_to_upgrade and q.used + q.needed + q.needed_to_upgrade > q.limit
    ]
    if tight:
        warn(f"upgrades add machines for a while, which may exceed:\n{_describe(tight)}")
    elif quotas:
        say(f"quotas suffice: {', '.join(quota.name for quota in quotas)}")


def _describe(quotas: Sequence[Quota]) -> str:
    return "\n".join(
        f"  {q.name}: the limit is {q.limit} and {q.used} are in use;"
        f" raise it to {q.used + q.needed + q.needed_to_upgrade}"
        for q in quotas
    )
