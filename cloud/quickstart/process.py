"""Runs other programs. Secrets reach them in files or the environment, never as arguments."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import IO, Any

from .console import Failure, say, wait_for

COMMAND_SECONDS = 900
SLOW_COMMAND_SECONDS = 3600
PROPAGATION_SECONDS = 900
QUICK_COMMAND_SECONDS = 30


class CommandFailed(Failure):
    """Carries standard error only: standard output may hold a secret."""

    def __init__(self, command: Sequence[str], stderr: str) -> None:
        super().__init__(f"`{' '.join(command)}` failed:\n{stderr.strip()}")
        self.stderr = stderr


def require(tools: Mapping[str, str]) -> None:
    """`tools` maps each program to a hint on installing it."""
    missing = [f"{tool} ({hint})" for tool, hint in tools.items() if not shutil.which(tool)]
    if missing:
        raise Failure(f"not on the PATH: {', '.join(missing)}")


def capture(
    command: Sequence[str],
    environment: Mapping[str, str] | None = None,
    seconds: int = COMMAND_SECONDS,
) -> str:
    try:
        result = subprocess.run(
            command, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
            encoding="utf-8", errors="replace", timeout=seconds, check=False,
        )
    except subprocess.TimeoutExpired:
        raise CommandFailed(command, f"no result after {seconds} s") from None
    if result.returncode != 0:
        raise CommandFailed(command, result.stderr or f"exit code {result.returncode}")
    return result.stdout


def parse_json(text: str, source: str) -> Any:
    try:
        return json.loads(text) if text.strip() else None
    except ValueError:
        raise Failure(f"{source} did not return JSON") from None


def supervise(
    command: Sequence[str],
    environment: Mapping[str, str] | None = None,
    output: IO[bytes] | None = None,
    on_tick: Callable[[], None] = lambda: None,
) -> int:
    """Runs a long command that has its own timeouts, and returns its exit code.

    The command gets exactly one SIGINT for each interruption, and time to finish: a second one
    would make Terraform exit without saving its state.
    """
    process = subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
        start_new_session=True,
    )
    is_interrupted = False
    while process.returncode is None:
        try:
            on_tick()
            process.wait(timeout=1)
        except subprocess.TimeoutExpired:
            continue
        except KeyboardInterrupt:
            is_interrupted = True
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)
                say(f"waiting for {os.path.basename(command[0])} to stop")
    on_tick()
    if is_interrupted:
        raise KeyboardInterrupt
    return process.returncode


@dataclass(frozen=True)
class CLI:
    """A cloud's command-line tool."""

    program: str
    common_arguments: Sequence[str]
    json_argument: str
    # Patterns of error messages: the resource does not exist; a recent change has not propagated.
    not_found: str
    propagating: str | None = None
    variables: Mapping[str, str] = field(default_factory=dict)

    @property
    def environment(self) -> dict[str, str]:
        return {**os.environ, **self.variables}

    def text(self, *arguments: str, seconds: int = COMMAND_SECONDS) -> str:
        command = [self.program, *arguments, *self.common_arguments]
        output, error = "", ""

        def attempt() -> str | None:
            nonlocal output, error
            try:
                output = capture(command, self.environment, seconds)
            except CommandFailed as failure:
                if not (self.propagating and re.search(self.propagating, failure.stderr)):
                    raise
                error = failure.stderr
                return f"{self.program} {arguments[0]} is refused until a recent change propagates"
            return None

        if wait_for(attempt, PROPAGATION_SECONDS):
            raise CommandFailed(command, error)
        return output

    def json(self, *arguments: str, seconds: int = COMMAND_SECONDS) -> Any:
        output = self.text(*arguments, self.json_argument, seconds=seconds)
        return parse_json(output, f"{self.program} {arguments[0]}")

    def quick_text(self, *arguments: str) -> str:
        """One short attempt, for a diagnosis that must not hold up a wait."""
        command = [self.program, *arguments, *self.common_arguments]
        return capture(command, self.environment, QUICK_COMMAND_SECONDS)

    def quick_json(self, *arguments: str) -> Any:
        output = self.quick_text(*arguments, self.json_argument)
        return parse_json(output, f"{self.program} {arguments[0]}")

    def find(self, *arguments: str, seconds: int = COMMAND_SECONDS) -> str | None:
        """The output, or None if the resource does not exist. Other errors are raised."""
        try:
            return self.text(*arguments, seconds=seconds)
        except CommandFailed as failure:
            if re.search(self.not_found, failure.stderr):
                return None
            raise

    def find_json(self, *arguments: str) -> Any:
        output = self.find(*arguments, self.json_argument)
        return parse_json(output or "", f"{self.program} {arguments[0]}")
