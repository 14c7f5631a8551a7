"""A fake cloud account whose machines are guests. Each boots the user data that its module would render."""

import os
import ssl
from datetime import datetime, timedelta, timezone
from hashlib import sha256
from http.server import ThreadingHTTPServer

from boot_account import BACKUPS, DISKS, LOG_PORT, REFERENCES, LogReceiver
from fake_cloud import CLOUDS
from fake_server import handler
from render import SECRETS, render

from cloud_cluster import ENDPOINTS, ZONES, instance
from guest_case import Client
from guest_image import HOST_ADDRESS

ROLES = {"c": "coordinator", "s": "storage", "g": "gateway"}
PACKAGE_URLS = {
    "aws": "s3://packages/{}",
    "gcp": "gs://packages/{}",
    "azure": "https://account.blob.core.windows.net/packages/{}",
}
DISK_DEVICES = {
    "aws": "nvme,serial=vol0123456789abcdef0",
    "gcp": "scsi-hd,vendor=Google,product=PersistentDisk,device_id=dstorage",
    "azure": "scsi-hd,vendor=Msft,scsi-id=1,lun=0",
}
# What each cloud's module adds.
SETTINGS = {
    "aws": {"LAUNCH_HOOK": "dst-launching", "TERMINATION_HOOK_TIMEOUT": "1800s"},
    "gcp": {},
    "azure": {"DISCOVERY_AZURE_CLIENT_ID": "c-1"},
}
LOG_URL = f"https://logs.test:{LOG_PORT}"


class Account:
    """`variables` are those of cloud/common, for all machines."""

    def __init__(self, lab, cloud, package, **variables):
        self.lab, self.cloud, self.fake = lab, cloud, CLOUDS[cloud]()
        self.guests, self.instances = {}, {}
        self.keys = {name: os.urandom(32).hex() for name in ("cluster-secret", "encryption-key")}
        self.keys["root-secret-key"] = os.urandom(20).hex()
        self.fake.state["buckets"] += ["backups", "packages"]
        empty = "pending" if cloud == "azure" else None
        for name, value in {**self.keys, "storage-join-token": empty, "gateway-join-token": empty}.items():
            self.set_secret(name, value)
        if cloud == "azure":
            # As when a policy or an agent has given the machines a second identity.
            self.fake.state["identities"] = ["another", "c-1"]
        self.environment = self.serve()
        form_until = datetime.now(timezone.utc) + timedelta(hours=1)
        self.variables = {
            "cloud": cloud,
            "cluster_name": "c1",
            "coordinator_count": 3,
            "form_cluster": form_until.strftime("%Y-%m-%dT%H:%M:%SZ"),
            "token_targets": {role: self.reference(f"{role}-join-token") for role in ("storage", "gateway")},
            "backup_target": BACKUPS[cloud],
            **variables,
            "settings": SETTINGS[cloud] | variables.get("settings", {}),
        }
        self.publish(package)

    def serve(self):
        """Starts the cloud's services, and returns the variables that lead a guest's clients to them."""
        server = self.lab.serve(ThreadingHTTPServer((HOST_ADDRESS, 0), handler(self.fake)))
        authority = f"{HOST_ADDRESS}:{server.server_port}"
        self.fake.base = f"http://{authority}"
        if self.cloud == "azure":
            # The installer takes a blob's URL as it is.
            secure = ThreadingHTTPServer((HOST_ADDRESS, 443), handler(self.fake))
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*self.lab.image.certificate)
            secure.socket = context.wrap_socket(
                secure.socket, server_side=True, do_handshake_on_connect=False
            )
            self.lab.serve(secure)
        metadata = {"GCE_METADATA_HOST": authority} if self.cloud == "gcp" else {}
        return dict.fromkeys(ENDPOINTS[self.cloud], self.fake.base) | metadata

    def reference(self, name):
        return f"{self.cloud}:{REFERENCES[self.cloud].format(name)}"

    def set_secret(self, name, value):
        # A vault is asked by the secret's name alone.
        key = f"c1-{name}" if self.cloud == "azure" else REFERENCES[self.cloud].format(name)
        self.fake.state["secrets"][key] = value

    def publish(self, package):
        """Puts the package into a private bucket. Machines that are launched from now on install it."""
        store = self.fake.containers if self.cloud == "azure" else self.fake.buckets
        content = store.objects[f"/packages/{package.name}"] = package.read_bytes()
        url = PACKAGE_URLS[self.cloud].format(package.name)
        self.variables.update(deb_url=url, deb_sha256=sha256(content).hexdigest())

    def launch(self, name, zone=0, has_disk=True, **variables):
        """Starts a machine of the role that the name's first letter stands for."""
        role, address = ROLES[name[0]], f"10.0.0.{11 + len(self.lab.guests)}"
        kept_as = {secret: secret.replace("join-token", f"{role}-join-token") for secret in SECRETS[role]}
        user_data = render(
            role=role,
            secrets={secret: self.reference(stored) for secret, stored in kept_as.items()},
            data_disk=[] if role == "gateway" else DISKS[self.cloud],
            **(self.variables | variables),
        )
        disks = []
        if role != "gateway" and has_disk:
            disks.append(self.lab.disk(f"{name}-data", DISK_DEVICES[self.cloud]))
        if self.cloud == "azure":
            # The temporary disk of many sizes, which is just as blank.
            disks.append(self.lab.disk(f"{name}-temporary", "scsi-hd,vendor=Msft,scsi-id=0,lun=0"))
        record = instance(self.cloud, f"i-{name}", address, role, "c1", zone=ZONES[self.cloud][zone])
        if self.cloud == "aws":
            record["lifecycle"] = "Pending:Wait"
        self.instances[name] = record
        self.fake.state["instances"].append(record)
        options = {"user_data": user_data, "disks": disks, "environment": self.environment}
        self.guests[name] = self.lab.guest(name, address, **options)
        return self.guests[name].start()

    def client(self, gateway):
        return Client(f"{self.guests[gateway].address}:9000", self.keys["root-secret-key"])

    # The hooks of AWS's Auto Scaling groups

    def hook_results(self, name, hook):
        with self.fake.lock:
            return [
                form["LifecycleActionResult"]
                for form in self.fake.actions
                if (form["InstanceId"], form["LifecycleHookName"]) == (f"i-{name}", hook)
                and "LifecycleActionResult" in form
            ]

    def await_hook(self, name, hook):
        self.guests[name].wait(
            f"the hook {hook} is completed", lambda: self.hook_results(name, hook), pause=0.5
        )
        assert self.hook_results(name, hook) == ["CONTINUE"]

    def await_launch(self, name):
        self.await_hook(name, "dst-launching")
        self.instances[name]["lifecycle"] = "InService"

    def terminate(self, name):
        """Gives notice, and shuts the machine down once it has completed its hook."""
        self.instances[name]["lifecycle"] = "Terminating:Wait"
        self.await_hook(name, "dst-terminating")
        self.guests.pop(name).shut_down()
        self.instances.pop(name).update(lifecycle="Terminated", state="terminated")


def receive_logs(lab):
    """Listens at LOG_URL. Returns what each address has uploaded, which grows."""
    for name, file in zip(("certificate", "key"), lab.image.certificate):
        (lab.directory / name).symlink_to(file)
    lab.servers.append(LogReceiver(lab.directory))
    return lab.servers[-1].entries
