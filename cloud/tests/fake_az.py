"""A stand-in for the `az` commands of cloud/azure/roll. Its state is the file $D/azure.json."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import jmespath

ZONES = ["1", "2", "3"]


def option(name: str) -> str:
    return sys.argv[sys.argv.index(name) + 1]


def scale(state: dict[str, Any]) -> None:
    """Adds machines to the emptiest zone with capacity; `prefer` breaks ties."""
    own = [vm for vm in state["machines"] if vm["tags"]["dst-role"] == state["tags"]["dst-role"]]
    if int(option("--new-capacity")) != len(own) + 1:
        sys.exit("the capacity does not grow by one")
    zone = min(state["prefer"], key=lambda zone: sum(vm["zones"] == [zone] for vm in own))
    name = f"new{len(state['events'])}"
    state["machines"].append(machine(name, zone, state["tags"]))
    state["events"].append(["add", name, zone])


def machine(name: str, zone: str, tags: dict[str, str]) -> dict[str, Any]:
    profile = {"computerName": f"host-{name}"}
    scale_set = {"id": f"/virtualMachineScaleSets/{tags['dst-cluster']}-{tags['dst-role']}"}
    return {
        "name": name, "zones": [zone], "osProfile": profile, "tags": tags,
        "virtualMachineScaleSet": scale_set, "created_from": tags["dst-model"],
    }


def run_command(state: dict[str, Any], directory: Path) -> dict[str, Any]:
    """Like Azure, it succeeds whatever the script's exit code is."""
    (vm,) = (vm for vm in state["machines"] if vm["name"] == option("--name"))
    script = option("--scripts").replace("/etc/dstnode", str(directory))
    script = script.replace("/var/log", str(directory))
    script = script.replace("/var/lib/cloud/instance", str(directory))
    (directory / "user-data.txt").write_text(f"#cloud-config\n# dst-model: {vm['created_from']}\n")
    tags = {"MODEL": vm["created_from"], "ROLE": vm["tags"]["dst-role"]}
    done = subprocess.run(
        ["sh", "-c", script], env=os.environ | tags, capture_output=True, text=True, check=False
    )
    request = re.search(r"(drain|remove) 'host-(\w+)'", script)
    if request and done.returncode == 0:
        state["events"].append(list(request.groups()))
    message = f"Enable succeeded: \n[stdout]\n{done.stdout}\n[stderr]\n{done.stderr}"
    return {"value": [{"message": message}]}


def main() -> None:
    directory = Path(os.environ["D"])
    state = json.loads((directory / "azure.json").read_text())
    result: Any = None
    match sys.argv[1:3]:
        case ["vm", "list"]:
            result = state["machines"]
            if (directory / "tags-follow").exists():
                result = [vm | {"tags": state["tags"]} for vm in result]
        case ["vm", "run-command"]:
            result = run_command(state, directory)
        case ["vmss", "show"]:
            result = {"tags": state["tags"], "zones": ZONES}
        case ["vmss", "scale"]:
            scale(state)
        case ["vmss", "delete-instances"]:
            (vm,) = (vm for vm in state["machines"] if vm["name"] == option("--instance-ids"))
            state["machines"].remove(vm)
            state["events"].append(["delete", vm["name"], vm["zones"][0]])
        case ["monitor", "autoscale"]:
            state["events"].append(["autoscale", option("--enabled")])
        case _:
            sys.exit(f"unknown command: {sys.argv}")
    if result is not None:
        found = jmespath.search(option("--query"), result)
        for row in found if isinstance(found, list) else [[found]]:
            print(*row, sep="\t")
    if sys.argv[2] not in ("list", "show"):
        (directory / "azure.json").write_text(json.dumps(state))


if __name__ == "__main__":
    main()
