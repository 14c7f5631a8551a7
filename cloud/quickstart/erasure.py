"""--erasure-coding, which is short for --set erasure_coding."""

from __future__ import annotations

from .console import Failure
from .deployment import Deployment

VARIABLE = "erasure_coding"
# Those that survive the loss of one of three zones.
PROFILES = ("2+1", "2+2", "3+2", "4+2", "4+4", "6+3", "8+4")
CHOICES = ("off", "auto", *PROFILES)


def chosen(deployment: Deployment) -> str:
    return str(deployment.settings.get(VARIABLE, "off"))


def check(deployment: Deployment, before: str) -> None:
    """Refuses a profile that does not fit, and a change that would have no effect."""
    value = chosen(deployment)
    if value not in CHOICES:
        raise Failure(f"{VARIABLE} takes {', '.join(CHOICES)}, not {value!r}")
    if deployment.is_formed and value != before:
        raise Failure(
            f"--erasure-coding applies only to a new cluster, and this one formed with {before};"
            f" run `dstnode erasure set {value}` instead"
        )
    width = sum(map(int, value.split("+"))) if value in PROFILES else 0
    if deployment.storage_nodes < width:
        raise Failure(
            f"--erasure-coding {value} needs {width} storage nodes, but there would be"
            f" {deployment.storage_nodes}; add --storage-nodes {width}, or choose a narrower profile"
        )
