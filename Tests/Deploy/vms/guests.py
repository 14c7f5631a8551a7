"""QEMU virtual machines on a bridge in a network namespace that has no route to anywhere else."""

import base64
import functools
import json
import os
import shutil
import socket
import subprocess
import tempfile
import threading
from dataclasses import dataclass
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import LOGS, wait_until
from guest_image import HOST_ADDRESS, PARTITION_TABLE_ID, image
from machines import call
from network import Network, ip

QEMU = ["qemu-system-x86_64", "-machine", "q35", "-nodefaults", "-display", "none"]
KVM = ["-accel", "kvm", "-cpu", "host"]
EMULATION = ["-accel", "tcg", "-cpu", "Westmere"]
KERNEL_OPTIONS = (
    "console=ttyS0 loglevel=4 net.ifnames=0 "
    # These spare an emulated CPU much work, and keep the clock steady while it is starved.
    "mitigations=off cryptomgr.notests norandmaps init_on_alloc=0 nowatchdog no_timer_check tsc=reliable"
)
SHELL_PORT = 2222
# The limit of each wait. Emulated guests that share two cores are a hundred times slower than real ones.
WAIT_SECONDS = 900


@functools.cache
def accelerator(kernel):
    """KVM if Debian's kernel boots under it. Some hosts have /dev/kvm, but only for kernels of their own."""
    # Without a root disk, the kernel panics at the end of its start.
    probe = [
        *QEMU,
        *KVM,
        "-no-reboot",
        "-serial",
        "stdio",
        "-kernel",
        kernel,
        "-append",
        "console=ttyS0 panic=-1",
    ]
    try:
        output = subprocess.run(
            probe, check=False, capture_output=True, stdin=subprocess.DEVNULL, timeout=10
        ).stdout
    except subprocess.TimeoutExpired:
        output = b""
    return KVM if b"Unable to mount root fs" in output else EMULATION


@dataclass
class Disk:
    """A data disk. `device` is QEMU's description of it, such as `nvme,serial=vol1`."""

    file: Path
    device: str

    def backend(self):
        # A guest's flush reaches the file, which is all that outlives a killed QEMU. The host need not sync it.
        cache = {"no-flush": True}
        file = {"driver": "file", "filename": str(self.file), "cache": cache}
        return {"driver": "qcow2", "node-name": self.file.stem, "cache": cache, "file": file}

    def frontend(self):
        return f"{self.device},drive={self.file.stem}"


class Files(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Lab:
    """The guests' network. Until `close`, the test is in it too, at HOST_ADDRESS, where it serves `served`."""

    def __init__(self, name, *packages):
        self.image = image(*packages)
        self.logs = LOGS / f"vms-{name}"
        shutil.rmtree(self.logs, ignore_errors=True)
        self.logs.mkdir(parents=True)
        self.directory = Path(tempfile.mkdtemp(prefix="dst-vms-"))
        self.served = self.directory / "served"
        self.served.mkdir()
        (self.served / "repository").symlink_to(self.image.repository)
        self.guests, self.servers = [], []
        self.network = Network()
        self.network.build()
        self.network.enter()
        self.serve(ThreadingHTTPServer((HOST_ADDRESS, 80), functools.partial(Files, directory=self.served)))

    def serve(self, server):
        self.servers.append(server)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server

    def disk(self, name, device, gibibytes=4):
        file = self.directory / f"{name}.qcow2"
        call("qemu-img", "create", "-f", "qcow2", file, f"{gibibytes}G")
        return Disk(file, device)

    def guest(self, name, address, **options):
        """A guest that is not started yet."""
        self.guests.append(Guest(self, name, address, **options))
        return self.guests[-1]

    def close(self, keep=False):
        """`keep` adds each guest's journal to the serial logs, which always stay."""
        for guest in self.guests:
            if keep and guest.is_running:
                guest.save_journal()
            guest.cut_power()
        print(f"CPU seconds: {', '.join(f'{one.name} {one.cpu_seconds:.0f}' for one in self.guests)}")
        print(f"logs: {self.logs}")
        for server in self.servers:
            server.shutdown()
            server.server_close()
        self.network.close()
        shutil.rmtree(self.directory)


class Guest:
    """`environment` is given to all of the guest's services. Without `user_data`, cloud-init does not run."""

    def __init__(
        self, lab, name, address, user_data=None, disks=(), environment=None, mebibytes=1536, cpus=1
    ):
        self.lab, self.name, self.address = lab, name, address
        self.disks, self.mebibytes, self.cpus = list(disks), mebibytes, cpus
        self.serial, self.monitor = lab.logs / f"{name}.console", lab.directory / f"{name}.qmp"
        self.process, self.cpu_seconds = None, 0
        self.system_disk = Disk(lab.directory / f"{name}-system.qcow2", f"nvme,serial={name}-system")
        call("qemu-img", "create", "-f", "qcow2", "-b", lab.image.disk, "-F", "raw", self.system_disk.file)
        self.tap = f"tap{len(lab.guests)}"
        ip("tuntap", "add", self.tap, "mode", "tap")
        ip("link", "set", self.tap, "master", "lan", "up")
        self.kernel_options = [
            f"{KERNEL_OPTIONS} root=PARTUUID={PARTITION_TABLE_ID}-01 rootwait rw systemd.hostname={name}",
            f"ip={address}::{HOST_ADDRESS}:255.255.255.0::eth0:off",
            "cloud-init=disabled" if user_data is None else self.seed(user_data),
            *(f"systemd.setenv={key}={value}" for key, value in (environment or {}).items()),
        ]

    def seed(self, user_data):
        directory = self.lab.served / self.name
        directory.mkdir()
        (directory / "user-data").write_text(user_data)
        (directory / "meta-data").write_text(f"instance-id: {self.name}\n")
        (directory / "vendor-data").write_text("")
        return f"ds=nocloud-net;s=http://{HOST_ADDRESS}/{self.name}/"

    def start(self):
        kernel = self.lab.image.kernel
        mac = f"52:54:00:00:00:{int(self.address.split('.')[-1]):02x}"
        command = [
            *(*QEMU, *accelerator(kernel), "-m", str(self.mebibytes), "-smp", str(self.cpus)),
            *("-kernel", kernel, "-append", " ".join(self.kernel_options)),
            *("-chardev", f"file,id=console,path={self.serial},append=on", "-serial", "chardev:console"),
            *("-qmp", f"unix:{self.monitor},server=on,wait=off"),
            *("-netdev", f"tap,id=lan,ifname={self.tap},script=no,downscript=no"),
            *("-device", f"virtio-net-pci,netdev=lan,mac={mac},romfile="),
            *("-device", "virtio-rng-pci", "-device", "virtio-scsi-pci"),
        ]
        for disk in (self.system_disk, *self.disks):
            command += ["-blockdev", json.dumps(disk.backend()), "-device", disk.frontend()]
        self.serial.touch()
        with (self.lab.logs / f"{self.name}.qemu").open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    @property
    def is_running(self):
        if self.process is None:
            return False
        # Read before the process is reaped.
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        if fields[0] == "Z":
            self.cpu_seconds += (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
            self.process.wait()
            self.process = None
        return self.process is not None

    def console(self):
        return self.serial.read_bytes().decode(errors="replace")

    def attempt(self, script, stdin=b"", seconds=WAIT_SECONDS):
        """The exit code and the output of a bash script that root runs in the guest."""
        with socket.create_connection((self.address, SHELL_PORT), timeout=min(seconds, 60)) as shell:
            shell.settimeout(seconds)
            shell.sendall(base64.b64encode(script.encode()) + b"\n" + stdin)
            shell.shutdown(socket.SHUT_WR)
            output, found, code = shell.makefile("rb").read().decode(errors="replace").rpartition("\nexit ")
        assert found, f"{self.name} ended the connection during: {script}\n{code}"
        return int(code), output

    def run(self, script, stdin=b"", seconds=WAIT_SECONDS):
        code, output = self.attempt(script, stdin, seconds)
        assert code == 0, f"{self.name}: exit code {code} of: {script}\n{output}"
        return output

    def put(self, path, data):
        self.run(
            f'mkdir -p "$(dirname {path})" && cat >{path}', data if isinstance(data, bytes) else data.encode()
        )

    def wait(self, what, condition, seconds=WAIT_SECONDS, pause=2):
        """Fails at once if the guest stops meanwhile."""
        wait_until(f"{self.name}: {what}", lambda: not self.is_running or condition(), seconds, pause)
        assert self.is_running, f"{self.name} stopped before {what}:\n{self.console()[-2000:]}"

    def wait_for_console(self, text, since=0):
        self.wait(f"the console shows {text!r}", lambda: text in self.console()[since:], pause=0.5)

    def wait_booted(self):
        """Until systemd has no start job left. Units may have failed."""
        self.wait("the shell answers", lambda: self.run("true", seconds=30) == "")
        settled = ("running", "degraded")
        self.wait(
            "the boot ends",
            lambda: self.attempt("systemctl is-system-running")[1].strip() in settled,
            pause=5,
        )
        return self

    def control(self, command, **arguments):
        """A command of QEMU's machine protocol."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(WAIT_SECONDS)
            connection.connect(str(self.monitor))
            replies = (
                reply for reply in map(json.loads, connection.makefile()) if {"return", "error"} & set(reply)
            )
            for request in ({"execute": "qmp_capabilities"}, {"execute": command, "arguments": arguments}):
                connection.sendall(json.dumps(request).encode())
                reply = next(replies)
                assert "return" in reply, f"{self.name}: {command}: {reply}"
        return reply["return"]

    def attach(self, disk):
        """Adds a SCSI disk to the running guest."""
        self.control("blockdev-add", **disk.backend())
        error = self.control("human-monitor-command", **{"command-line": f"device_add {disk.frontend()}"})
        assert not error, error
        self.disks.append(disk)

    def wait_stopped(self):
        wait_until(f"{self.name} powers off", lambda: not self.is_running, WAIT_SECONDS, 0.5)

    def shut_down(self):
        """Presses the power button, as a cloud does before it terminates a machine."""
        self.control("system_powerdown")
        self.wait_stopped()

    def reboot(self):
        """Shuts down in good order, and starts again."""
        self.shut_down()
        return self.start()

    def cut_power(self):
        if self.is_running:
            # Not Popen.kill, which could reap the process before its CPU time is read.
            os.kill(self.process.pid, 9)
            self.wait_stopped()

    def save_journal(self):
        try:
            text = self.attempt("journalctl --no-pager --output=short-precise", seconds=120)[1]
        except (OSError, AssertionError) as error:
            text = f"the journal cannot be read: {error}"
        (self.lab.logs / f"{self.name}.journal").write_text(text)
