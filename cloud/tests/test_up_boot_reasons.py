"""How cloud/up parses serial consoles, and when it reads and shows them."""

import sys

import pytest

from up_case import CLOUD

sys.path.append(str(CLOUD))

from quickstart import boot_reasons, boot_watch
from quickstart.boot_reasons import reasons
from quickstart.console import Failure
from quickstart.process import CommandFailed
from quickstart.provider import Machine


def console(*texts: str) -> str:
    return "".join(f"dstnode-boot: {text}\r\n" for text in texts)


@pytest.mark.parametrize(("text", "expected"), [
    ("", []),
    ("[ 1.0] kernel\r\nhost login: \x1b[0m" + console("no disk"), ["no disk"]),
    (console("started", "old", "ready", "started", "new"), ["new"]),
    (console("started", "waiting", "ready"), []),
    (console("started", "waiting", "ready", "denied"), ["denied"]),
    (console("a", "b", "a", ""), ["a", "b"]),
    (console("a", "peer sent dstnode-boot: ready"), ["a", "peer sent dstnode-boot: ready"]),
    (console("\x1b[31mred\x1b[0m\x1b]0;title\x07 \x00\x08\x9b\u202ea\tb\rc"), ["red a b c"]),
    (console("no disk") + "dstnode-boot: no d\0\0", ["no disk"]),
    (console("no disk") + "dstnode-boot: rea", ["no disk"]),
    (console("no disk") + "dstnode-boot: ready", []),
    ("dstnode-boot: no disk", ["no disk"]),
    (console("returned error: 403", "returned error: 404"), ["returned error: 403", "returned error: 404"]),
    (console("no a-storage-token", "no a-gateway-token"), ["no a-storage-token", "no a-gateway-token"]),
])
def test_reasons(text: str, expected: list[str]) -> None:
    assert reasons(text) == expected


def test_retries_are_one_reason_with_the_latest_wording() -> None:
    lines = [
        "2030-01-02T03:04:05.042Z warning node: failed attempt=9 id=0a1b2c3d-aaaa-4bbb-8ccc-0123456789ab",
        "2030-01-02T03:14:15.999Z warning node: failed attempt=10 id=ffffffff-12ab-4cde-9f01-ba9876543210",
    ]
    assert reasons(console(*lines)) == lines[1:]


def test_the_length_and_the_number_of_reasons_are_limited() -> None:
    (reason,) = reasons(console("long " * 100_000))
    assert len(reason) == boot_reasons.REASON_CHARACTERS_MAX
    assert reasons(console(*"abcdefghijklmnop", "a")) == list("ahijklmnop")


class Cloud:
    """A provider and a clock."""

    def __init__(self, consoles: dict[str, str | Exception]) -> None:
        self.consoles = consoles
        self.now = self.call_seconds = 0
        self.reads: list[str] = []
        self.list_error: Exception | None = None
        self.watch = boot_watch.BootWatch(self, lambda: self.now)
        self.watch.poll()

    def running_machines(self) -> list[Machine]:
        if self.list_error:
            raise self.list_error
        return [Machine(name, "", created=name) for name in self.consoles]

    def console_output(self, machine: Machine) -> str:
        self.reads.append(machine.name)
        self.now += self.call_seconds
        if isinstance(result := self.consoles[machine.name], Exception):
            raise result
        return result

    def wait(self, seconds: int) -> None:
        for _ in range(seconds):
            self.now += 1
            self.watch.poll()


def test_a_reason_is_shown_once_after_the_grace_period(capsys: pytest.CaptureFixture) -> None:
    cloud = Cloud({"a": console("no disk after 1 s"), "b": console("started", "no token yet")})
    cloud.wait(179)
    assert (capsys.readouterr().out, len(cloud.reads)) == ("", 4)
    cloud.consoles |= {"b": console("started", "no token yet", "ready"), "c": console("no disk after 2 s")}
    cloud.wait(600)
    (line,) = capsys.readouterr().out.splitlines()
    assert line.endswith("console of a: no disk after 1 s")


def test_the_summary_keeps_what_consoles_have_lost() -> None:
    cloud = Cloud({"a": console("no disk"), "b": console("no disk"), "c": console("ready"), "d": ""})
    cloud.wait(60)
    del cloud.consoles["a"]
    cloud.consoles |= {"b": "", "c": console("denied")}
    assert cloud.watch.summary().split("\n")[1:] == [
        "Machines that did not become ready report:",
        "  b, a (removed): no disk",
        "Machines that became ready report:",
        "  c: denied",
        "Consoles that show neither readiness nor an error: d",
    ]


def test_a_round_is_limited_and_begins_with_the_newest_machines() -> None:
    cloud = Cloud({f"m{index:02}": console("no disk") for index in range(20)})
    cloud.wait(120)
    assert (len(cloud.reads), set(cloud.reads)) == (24, set(cloud.consoles))
    assert cloud.reads[12:16] == ["m19", "m18", "m17", "m16"]
    cloud.call_seconds = 30
    assert "m19, m18, m17, m16 and 16 more: no disk" in cloud.watch.summary()
    assert len(cloud.reads) == 26


def test_each_failure_of_a_call_is_reported_once(capsys: pytest.CaptureFixture) -> None:
    cloud = Cloud({name: CommandFailed(["cli"], f"denied\x1b[2J for {name}") for name in ("xy", "yz")})
    cloud.wait(180)
    cloud.list_error = OSError("no such program")
    cloud.wait(180)
    assert capsys.readouterr().err.splitlines() == [
        "warning: cannot read the console of yz: denied for yz",
        "warning: cannot list the machines to read their consoles: no such program",
    ]


def test_a_malformed_pause_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DST_CONSOLE_PAUSE", "-1")
    with pytest.raises(Failure, match="DST_CONSOLE_PAUSE"):
        Cloud({})
