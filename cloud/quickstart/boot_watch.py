"""Reads the machines' serial consoles while cloud/up waits, and reports why they do not boot."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from .boot_reasons import READY, Boot, fingerprint, latest_boot, sanitize
from .console import Failure, say, warn
from .process import CommandFailed
from .provider import Machine, Provider

PAUSE_SECONDS = 60
# Healthy machines also log warnings at first, so a new machine's are shown only after this many pauses.
GRACE_PAUSES = 2
# A round reads the newest machines, and then those that were read longest ago.
NEWEST_PER_ROUND = 4
MACHINES_PER_ROUND = 12
ROUND_SECONDS = 60
REASONS_SHOWN_MAX = 100
ERRORS_SHOWN_MAX = 5
SUMMARY_REASONS_MAX = 15
NAMES_SHOWN_MAX = 4


def pause_seconds() -> int:
    text = os.environ.get("DST_CONSOLE_PAUSE", str(PAUSE_SECONDS))
    if not re.fullmatch(r"[0-9]{1,5}", text):
        raise Failure(f"DST_CONSOLE_PAUSE is a number of seconds, not {text!r}")
    return int(text)


@dataclass
class _Record:
    """Outlives its machine, whose console is deleted with it."""

    machine: Machine
    found_at: float
    is_listed: bool = True
    tried_in_round: int = 0
    # None until the console has been read.
    boot: Boot | None = None

    @property
    def is_ready(self) -> bool:
        return self.boot is not None and self.boot.stage == READY

    @property
    def reasons(self) -> tuple[str, ...]:
        return self.boot.reasons if self.boot else ()

    def update(self, boot: Boot) -> None:
        """Keeps what has since left the console's limited buffer."""
        if self.boot and not boot.stage:
            boot = Boot(self.boot.stage, boot.reasons or self.boot.reasons)
        self.boot = boot


def _names(records: Sequence[_Record]) -> str:
    names = [
        record.machine.label + ("" if record.is_listed else " (removed)")
        for record in records[:NAMES_SHOWN_MAX]
    ]
    more = len(records) - len(names)
    return ", ".join(names) + (f" and {more} more" if more else "")


def _by_reason(records: Iterable[_Record]) -> dict[str, str]:
    """By fingerprint: a line with the reason and the machines that share it."""
    groups: dict[str, tuple[str, list[_Record]]] = {}
    for record in records:
        for reason in record.reasons:
            groups.setdefault(fingerprint(reason), (reason, []))[1].append(record)
    return {key: f"{_names(sharing)}: {reason}" for key, (reason, sharing) in groups.items()}


def _section(title: str, records: Iterable[_Record]) -> list[str]:
    lines = list(_by_reason(records).values())
    if len(lines) > SUMMARY_REASONS_MAX:
        lines[SUMMARY_REASONS_MAX:] = [f"and {len(lines) - SUMMARY_REASONS_MAX} more"]
    return [title, *(f"  {line}" for line in lines)] if lines else []


class BootWatch:
    """No method fails because of the cloud: Terraform or a roll may be running meanwhile."""

    def __init__(self, provider: Provider, clock: Callable[[], float] = time.monotonic) -> None:
        self.provider = provider
        self.clock = clock
        self.pause = pause_seconds()
        self.due_at: float | None = None
        self.rounds = 0
        self.records: dict[Machine, _Record] = {}
        self.shown_reasons: set[str] = set()
        self.shown_errors: set[str] = set()

    def poll(self) -> None:
        """Call this often during a wait. It reads the consoles once after each pause."""
        if self.due_at is None:
            self.due_at = self.clock() + self.pause
        if self.clock() >= self.due_at:
            self.show_new_reasons()
            self.due_at = self.clock() + self.pause

    def show_new_reasons(self) -> None:
        self._read_round()
        found_before = self.clock() - GRACE_PAUSES * self.pause
        due = [r for r in self._newest_first() if r.is_ready or r.found_at <= found_before]
        for key, line in _by_reason(due).items():
            if key not in self.shown_reasons and len(self.shown_reasons) < REASONS_SHOWN_MAX:
                self.shown_reasons.add(key)
                say(f"console of {line}")

    def summary(self) -> str:
        """Reads the consoles once more. Returns lines to append to an error, each after a newline."""
        self._read_round()
        records = self._newest_first()
        ready = [record for record in records if record.is_ready]
        others = [record for record in records if not record.is_ready]
        lines = _section("Machines that did not become ready report:", others)
        lines += _section("Machines that became ready report:", ready)
        if quiet := [r for r in others if r.is_listed and r.boot and not r.reasons]:
            lines.append(f"Consoles that show neither readiness nor an error: {_names(quiet)}")
        if unread := [r for r in others if r.is_listed and not r.boot]:
            lines.append(f"Consoles that were not read: {_names(unread)}")
        return "".join(f"\n{line}" for line in lines)

    def _newest_first(self) -> list[_Record]:
        return sorted(self.records.values(), key=lambda record: record.machine.created, reverse=True)

    def _read_round(self) -> None:
        deadline = self.clock() + ROUND_SECONDS
        self.rounds += 1
        try:
            machines = self.provider.running_machines()
        except (Failure, OSError) as error:
            self._warn_once("cannot list the machines to read their consoles", error)
            return
        for machine in machines:
            self.records.setdefault(machine, _Record(machine, self.clock()))
        for record in self.records.values():
            record.is_listed = record.machine in machines
        listed = [record for record in self._newest_first() if record.is_listed]
        older = sorted(listed[NEWEST_PER_ROUND:], key=lambda record: record.tried_in_round)
        for record in [*listed[:NEWEST_PER_ROUND], *older][:MACHINES_PER_ROUND]:
            if self.clock() >= deadline:
                break
            record.tried_in_round = self.rounds
            machine = record.machine
            try:
                record.update(latest_boot(self.provider.console_output(machine)))
            except (Failure, OSError) as error:
                self._warn_once(f"cannot read the console of {machine.label}", error, machine.name)

    def _warn_once(self, action: str, error: Exception, machine_name: str = "") -> None:
        text = error.stderr if isinstance(error, CommandFailed) else str(error)
        key = fingerprint(sanitize(text.replace(machine_name, "") if machine_name else text))
        if key not in self.shown_errors and len(self.shown_errors) < ERRORS_SHOWN_MAX:
            self.shown_errors.add(key)
            warn(f"{action}: {sanitize(text)}")
