"""The command lines of cloud/up and cloud/down."""

from __future__ import annotations

import argparse
import ipaddress
import json
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn
from urllib.parse import urlsplit

from . import erasure
from .aws import AWS
from .azure import Azure
from .deployment import default_state_root
from .gcp import GCP
from .provider import Provider

PROVIDERS: dict[str, type[Provider]] = {"aws": AWS, "gcp": GCP, "azure": Azure}
# With "-" and six random characters it must fit the modules' 18.
NAME = r"(?=.{1,11}$)[a-z][a-z0-9]*(-[a-z0-9]+)*"
EXIT_USAGE = 64


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        print(f"{self.prog}: {message} (try --help)", file=sys.stderr)
        sys.exit(EXIT_USAGE)


def _matching(pattern: str, description: str) -> Callable[[str], str]:
    def parse(text: str) -> str:
        if not re.fullmatch(pattern, text):
            raise argparse.ArgumentTypeError(f"{text!r} is not {description}")
        return text

    return parse


def _between(least: int, most: int) -> Callable[[str], int]:
    def parse(text: str) -> int:
        if not re.fullmatch(r"[0-9]{1,9}", text) or not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"{text!r} is not a number from {least} to {most}")
        return int(text)

    return parse


def _network(text: str) -> str:
    try:
        return text if text == "auto" else str(ipaddress.IPv4Network(text))
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r} is not an IPv4 network: {error}") from None


def _endpoint(text: str) -> str:
    try:
        is_url = re.fullmatch(r"https?://([A-Za-z0-9.-]+|\[[0-9a-f:]+\])(:[0-9]+)?/?", text)
        if text == "auto" or (is_url and urlsplit(text).port != 0):
            return text.rstrip("/")
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r} is not a URL: {error}") from None
    raise argparse.ArgumentTypeError("use http://HOST[:PORT], https://HOST[:PORT] or auto")


def _setting(text: str) -> tuple[str, Any]:
    name, separator, value = text.partition("=")
    if not separator:
        raise argparse.ArgumentTypeError(f"{text!r} is not NAME=VALUE")
    try:
        return name, json.loads(value)
    except ValueError as error:
        if value.startswith(("[", "{")):
            raise argparse.ArgumentTypeError(f"the value of {name} is not JSON: {error}") from None
        return name, value


def _parser(command: str, description: str, is_cloud_optional: bool) -> Parser:
    parser = Parser(
        prog=command, description=description, allow_abbrev=False,
        epilog="See docs/deploy/cloud.md.",
    )
    parser.add_argument("cloud", choices=list(PROVIDERS), nargs="?" if is_cloud_optional else None)
    parser.add_argument(
        "--name", default="dst", help="tells your clusters apart (default: dst)",
        type=_matching(NAME, "a letter followed by up to 10 of a-z, 0-9 and inner hyphens"),
    )
    parser.add_argument(
        "--state", type=Path, default=default_state_root(), metavar="DIRECTORY",
        help="holds a directory CLOUD-NAME for each cluster (default: ~/.local/state/dstorage)",
    )
    return parser


def _add_cluster_options(parser: Parser) -> None:
    add = parser.add_argument_group("the cluster (remembered for later runs)").add_argument
    add(
        "--region", type=_matching(r"[a-z][a-z0-9-]{1,39}", "a region's identifier"),
        help="default: the CLI's, else us-east-1, us-central1 or eastus2",
    )
    add(
        "--project", type=_matching(r"[a-z][a-z0-9.:-]{4,99}", "a project ID"),
        help="Google Cloud only (default: gcloud's)",
    )
    add(
        "--allow", type=_network, action="append", metavar="CIDR",
        help="clients that may connect; repeatable (default: auto, this machine's public address)",
    )
    add("--storage-nodes", type=_between(3, 100), metavar="N", help="default: 3")
    add("--storage-disk-gb", type=_between(10, 16384), metavar="GB", help="default: 50")
    add(
        "--erasure-coding", choices=erasure.CHOICES, metavar="PROFILE",
        help="of a new cluster: off, auto, or K+M such as 3+2 on K+M storage nodes (default: off)",
    )
    add(
        "--instance-type", type=_matching(r"[A-Za-z][\w.-]{1,63}", "an instance type"),
        metavar="TYPE", help="of all machines (default: one with 2 vCPUs and 8 GiB)",
    )
    add(
        "--image", type=_matching(r"[\w/][\w./:-]{1,499}", "an image's identifier"),
        help="an image, or `latest` for the newest Ubuntu 24.04 (default: latest at the first run)",
    )
    add(
        "--endpoint", type=_endpoint, metavar="URL",
        help="your own DNS name or tunnel to the cluster (default: auto, the load balancer)",
    )
    add(
        "--set", type=_setting, action="append", default=[], metavar="NAME=VALUE",
        help="another variable of the Terraform module, as text or JSON; null restores its default",
    )


def parse_up() -> argparse.Namespace:
    parser = _parser(
        "cloud/up",
        "Creates a cluster in the account that the cloud's CLI is signed in to, and writes a"
        " client.env. Run it again to resume, change or upgrade the cluster.",
        is_cloud_optional=False,
    )
    _add_cluster_options(parser)
    source = parser.add_mutually_exclusive_group().add_argument
    source("--package", type=Path, metavar="FILE", help="deploy this Debian package")
    source(
        "--build", action="store_true",
        help="deploy this checkout (the default, until you use --package or --rollback)",
    )
    source("--rollback", action="store_true", help="return to the previous package that served")
    parser.add_argument(
        "--timeout", type=_between(1, 86400), default=1800, metavar="SECONDS",
        help="how long to wait for a healthy cluster (default: 1800)",
    )
    parser.add_argument(
        "--no-wait", action="store_true",
        help="stop after Terraform; a later run replaces outdated machines and tests the cluster",
    )
    parser.add_argument(
        "--skip-quota-check", action="store_true", help="deploy even if a quota seems too low"
    )
    options = parser.parse_args()
    if options.project and options.cloud != "gcp":
        parser.error("--project is for gcp only")
    if options.erasure_coding:
        value = None if options.erasure_coding == "off" else options.erasure_coding
        options.set.append((erasure.VARIABLE, value))
    return options


def parse_down() -> argparse.Namespace:
    parser = _parser(
        "cloud/down",
        "Deletes a cluster that cloud/up created, with all its objects, backups and secrets.",
        is_cloud_optional=True,
    )
    parser.add_argument("--yes", action="store_true", help="do not ask for confirmation")
    return parser.parse_args()
