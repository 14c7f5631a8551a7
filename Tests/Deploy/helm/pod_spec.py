"""Translates a Pod's variables, volumes and security context into arguments of `docker run`."""

import base64
import os
import re
import urllib.error
from pathlib import Path


def expand(text, variables):
    """As Kubernetes does: $(NAME) if it is defined, and $$ for a dollar sign."""
    return re.sub(
        r"\$\$|\$\(([^)]*)\)",
        lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]),
        text,
    )


class PodSpec:
    def __init__(self, plane, pod, address):
        self.plane, self.address = plane, address
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        self.namespace = f"/api/v1/namespaces/{self.metadata['namespace']}"
        self.directory = plane.directory / self.metadata["uid"]

    def get(self, kind, name):
        return self.plane.request("GET", f"{self.namespace}/{kind}/{name}")

    def secret(self, name):
        return {
            key: base64.b64decode(text).decode() for key, text in self.get("secrets", name)["data"].items()
        }

    def variables(self, container):
        found = {
            "KUBERNETES_SERVICE_HOST": self.plane.host,
            "KUBERNETES_SERVICE_PORT": str(self.plane.port),
            # The image has 0.0.0.0, but these pods share the host's network.
            "LISTEN_ADDRESS": f"{self.address}:9000",
        }
        for source in container.get("envFrom", []):
            found |= self.get("configmaps", source["configMapRef"]["name"])["data"]
        for entry in container["env"]:
            source = entry.get("valueFrom")
            found[entry["name"]] = self.resolve(source) if source else expand(entry.get("value", ""), found)
        return found

    def resolve(self, source):
        if reference := source.get("secretKeyRef"):
            return self.secret(reference["name"])[reference["key"]]
        path = source["fieldRef"]["fieldPath"]
        if label := re.fullmatch(r"metadata\.labels\['(.+)'\]", path):
            return self.metadata["labels"].get(label[1], "")
        return {
            "metadata.name": self.metadata["name"],
            "spec.nodeName": self.spec["nodeName"],
            "status.podIP": self.address,
        }[path]

    def files(self, volume):
        if "emptyDir" in volume:
            return {}
        if "projected" in volume:
            token, config = volume["projected"]["sources"]
            account = f"{self.namespace}/serviceaccounts/{self.spec['serviceAccountName']}/token"
            files = self.get("configmaps", config["configMap"]["name"])["data"]
            issued = self.plane.request("POST", account, {"spec": {}})["status"]["token"]
            return files | {token["serviceAccountToken"]["path"]: issued}
        source = volume["secret"]
        try:
            files = self.secret(source["secretName"])
        except urllib.error.HTTPError as error:
            if error.code == 404 and source.get("optional"):
                return {}
            raise
        return {item["path"]: files[item["key"]] for item in source["items"]} if "items" in source else files

    def mount(self, volume):
        """Returns the volume's directory: root's, and writable only through fsGroup."""
        if claim := volume.get("persistentVolumeClaim"):
            name = self.get("persistentvolumeclaims", claim["claimName"])["spec"]["volumeName"]
            path = Path(self.plane.directory, name)
            (path / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
        else:
            path = self.directory / volume["name"]
            path.mkdir(parents=True, exist_ok=True)
            for name, text in self.files(volume).items():
                (path / name).write_text(text)
                (path / name).chmod((volume.get("secret") or volume["projected"])["defaultMode"])
        os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
        path.chmod(0o2775)
        return path

    def arguments(self, container):
        security = self.spec["securityContext"] | container["securityContext"]
        memory = container["resources"]["limits"]["memory"].removesuffix("i")
        words = [
            "--network=host",
            "--no-healthcheck",
            "--pull=never",
            f"--memory={memory}",
            f"--user={security['runAsUser']}:{security['runAsGroup']}",
            f"--group-add={security['fsGroup']}",
            f"--read-only={security['readOnlyRootFilesystem']}",
            f"--security-opt=no-new-privileges={not security['allowPrivilegeEscalation']}",
            *(f"--cap-drop={name}" for name in security["capabilities"]["drop"]),
            f"--volume={self.plane.directory}/resolv.conf:/etc/resolv.conf:ro",
        ]
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        for mount in container["volumeMounts"]:
            mode = "ro" if mount.get("readOnly") else "rw"
            words.append(f"--volume={self.mount(volumes[mount['name']])}:{mount['mountPath']}:{mode}")
        variables = self.variables(container)
        words += [f"--env={name}={value}" for name, value in variables.items()]
        program, *rest = (expand(word, variables) for word in container["command"])
        return [*words, f"--entrypoint={program}", container["image"], *rest]
