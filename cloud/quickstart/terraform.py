"""Runs Terraform on a private copy of the modules, so that cloud/down uses what was applied."""

from __future__ import annotations

import hashlib
import json
import os
import re
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path
from typing import Any

from .console import REPEAT_SECONDS, Failure, say
from .deployment import CLOUD, StateDirectory, write_private
from .module_settings import override_file
from .process import capture, parse_json, supervise

INSTALL_HINT = "https://developer.hashicorp.com/terraform/install"
OLDEST_VERSION = (1, 5)
GENERATED = (".terraform*", "*.tfstate*", "*.tfvars", "*.tfvars.json", "*.tfplan")
NOT_NEEDED = ("tests", "cloudformation", "minimal", "__pycache__", "*.md")
# Settings meant for the operator's other projects would redirect the state or change the plan.
FOREIGN_VARIABLES = ("TF_WORKSPACE", "TF_DATA_DIR", "TF_CLI_ARGS", "TF_VAR_")
# Deleting one of these deletes nodes' disks or backups.
STATEFUL_TYPES = (
    "aws_autoscaling_group",
    "aws_s3_bucket",
    "azurerm_orchestrated_virtual_machine_scale_set",
    "azurerm_storage_account",
    "azurerm_storage_container",
    "google_compute_region_instance_group_manager",
    "google_storage_bucket",
)
UNPROTECTED = "-var=deletion_protection=false"
MODULE = "module.dstorage"
GUARD = f"{MODULE}.module.guard"
PROTECTION = f"{GUARD}.terraform_data.protection"
FINISHED = re.compile(r": (Creation|Modifications|Destruction) complete after ")
RUNNING = re.compile(r": Still (creating|modifying|destroying)")
ERROR_LINES_MAX = 60
# Content and mode.
File = tuple[bytes, int]


@dataclass(frozen=True)
class Change:
    address: str
    type: str
    actions: tuple[str, ...]

    @property
    def deletes_data(self) -> bool:
        is_gateway = "gateway" in self.address.removeprefix(MODULE)
        return "delete" in self.actions and self.type in STATEFUL_TYPES and not is_gateway


def check_version() -> None:
    environment = {**os.environ, "CHECKPOINT_DISABLE": "1"}
    found = re.search(r"\bv(\d+)\.(\d+)", capture(["terraform", "version"], environment))
    if not found or (int(found[1]), int(found[2])) < OLDEST_VERSION:
        raise Failure(f"Terraform 1.5 or later is required: see {INSTALL_HINT}")


def _files(top: Path, skipped: tuple[str, ...]) -> Iterator[Path]:
    for path in sorted(top.iterdir()) if top.is_dir() else []:
        if not any(fnmatch(path.name, pattern) for pattern in skipped):
            yield from _files(path, skipped) if path.is_dir() else [path]


def _read(path: Path) -> File:
    return path.read_bytes(), path.stat().st_mode & 0o100 | 0o600


def _replace_files(old: Mapping[Path, File], new: Mapping[Path, File]) -> None:
    for path in set(old) - set(new):
        path.unlink(missing_ok=True)
    for path, file in new.items():
        if file != old.get(path):
            write_private(path, *file)


class Terraform:
    def __init__(
        self, state: StateDirectory, cloud: str, credentials: Callable[[], Mapping[str, str]]
    ) -> None:
        self.cloud = cloud
        self.credentials = credentials
        self.modules = state.path / "terraform"
        self.root = self.modules / cloud / "examples/quickstart"
        self.log = state.path / "terraform.log"

    def _sources(self) -> dict[Path, Path]:
        """Maps each file of the private copy to its source."""
        return {
            self.modules / path.relative_to(CLOUD): path
            for directory in ("common", self.cloud)
            for path in _files(CLOUD / directory, GENERATED + NOT_NEEDED)
        }

    def source_digest(self) -> str:
        digest = hashlib.sha256()
        for source in self._sources().values():
            digest.update(hashlib.sha256(source.read_bytes()).digest())
        return digest.hexdigest()

    @contextmanager
    def installing(
        self, variables: Mapping[str, Any], settings: Mapping[str, Any]
    ) -> Iterator[None]:
        """Updates the private copy. If the body fails, the previous copy is put back."""
        tfvars = self.root / "terraform.tfvars.json"
        present = [*_files(self.modules, GENERATED), *filter(Path.exists, [tfvars])]
        before = {path: _read(path) for path in present}
        after = {target: _read(source) for target, source in self._sources().items()}
        after[tfvars] = json.dumps(variables, indent=2).encode(), 0o600
        if settings:
            after[self.root / "override.tf.json"] = override_file(settings), 0o600
        try:
            _replace_files(before, after)
            self._initialize()
            yield
        except BaseException:
            _replace_files(after, before)
            raise

    def _initialize(self) -> None:
        try:
            self._run("init")
        except Failure as failure:
            # Providers keep their versions until a newer module needs others.
            if "-upgrade" not in str(failure):
                raise
            self._run("init", "-upgrade")

    def plan(self, *arguments: str) -> list[Change]:
        self._run("plan", "-out=next.tfplan", *arguments)
        plan = self._json("show", "-json", "next.tfplan")
        changes = [
            Change(item["address"], item["type"], tuple(item["change"]["actions"]))
            for item in plan.get("resource_changes", [])
        ]
        return [change for change in changes if change.actions not in (("no-op",), ("read",))]

    def renew_guard(self, changes: list[Change]) -> list[Change]:
        """Returns the new plan. The guard would refuse to recreate a group that is already gone."""
        if not any(c.address == PROTECTION and "delete" in c.actions for c in changes):
            return changes
        self._capture("state", "rm", PROTECTION)
        return self.plan()

    def apply_plan(self, on_tick: Callable[[], None]) -> None:
        self._run("apply", "next.tfplan", on_tick=on_tick)

    def outputs(self) -> dict[str, Any]:
        return {name: item["value"] for name, item in self._json("output", "-json").items()}

    def destroy(self, keeps_network: bool = False) -> None:
        state = self.root / "terraform.tfstate"
        if not state.exists() or not state.stat().st_size:
            return
        self._initialize()
        self._remove_protection()
        targets = [f"-target={MODULE}"] if keeps_network else []
        self._run("destroy", "-auto-approve", UNPROTECTED, *targets)

    def _remove_protection(self) -> None:
        """Updates existing resources only: a full apply would finish a half-made cluster."""
        # The guard is only an entry in the state. It cannot be updated once a group is missing.
        if GUARD in self._capture("state", "list"):
            self._capture("state", "rm", GUARD)
        changes = self.plan(UNPROTECTED)
        targets = [f"-target={c.address}" for c in changes if c.actions == ("update",)]
        if targets:
            self._run("apply", "-auto-approve", UNPROTECTED, *targets)

    def _environment(self) -> dict[str, str]:
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(FOREIGN_VARIABLES)}
        return {**inherited, "TF_IN_AUTOMATION": "1", **self.credentials()}

    def _capture(self, *arguments: str) -> str:
        return capture(["terraform", f"-chdir={self.root}", *arguments], self._environment())

    def _json(self, *arguments: str) -> Any:
        output = self._capture(*arguments)
        # Terraform prints warnings about its own configuration before the document.
        start = re.search(r"^\{", output, re.MULTILINE)
        return parse_json(output[start.start():] if start else output, f"terraform {arguments[0]}")

    def _run(self, verb: str, *arguments: str, on_tick: Callable[[], None] = lambda: None) -> None:
        """Output goes to a file, not a pipe, so Terraform can finish if this process is killed."""
        command = ["terraform", f"-chdir={self.root}", verb, "-input=false", "-no-color"]
        with self.log.open("ab") as output, self.log.open("rb") as reader:
            reader.seek(0, os.SEEK_END)
            progress = _Progress(lambda: reader.read().decode(errors="replace"))

            def tick() -> None:
                progress.update()
                on_tick()

            code = supervise([*command, *arguments], self._environment(), output, tick)
        if code != 0:
            raise Failure(f"terraform {verb} failed; the log is {self.log}\n{progress.errors}")


class _Progress:
    """Shows each finished resource and, once a minute, one that is still in progress."""

    def __init__(self, read: Callable[[], str]) -> None:
        self.read = read
        self.partial = ""
        self.lines: list[str] = []
        self.shown_at = time.monotonic()

    def update(self) -> None:
        *lines, self.partial = (self.partial + self.read()).split("\n")
        self.lines += lines
        for line in lines:
            is_due = time.monotonic() - self.shown_at >= REPEAT_SECONDS
            if FINISHED.search(line) or (is_due and RUNNING.search(line)):
                say("  " + line.split(" [id=")[0].removeprefix(f"{MODULE}."))
                self.shown_at = time.monotonic()

    @property
    def errors(self) -> str:
        starts = [index for index, line in enumerate(self.lines) if line.startswith("Error: ")]
        shown = self.lines[starts[0]:][:ERROR_LINES_MAX] if starts else self.lines[-10:]
        return "\n".join([*shown, self.partial]).strip()
