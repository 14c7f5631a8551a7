"""Stand-ins for gcloud, az, terraform and the roll scripts, for the tests of cloud/up.

Each call loads the JSON file that ACCOUNT names, appends itself to "calls", and saves it. Commands,
flags, output fields and error texts follow the sources of gcloud 528 and Azure CLI 2.91.

"consoles" maps the names of running machines to files with their serial output. Any further machines
are still being created.
"""

import fcntl
import json
import os
import sys

import fake_auto_scaling

TOKEN = "e30.eyJvaWQiOiAib3BlcmF0b3IifQ.signature-of-the-access-token"
ROLES = ("coordinator", "storage", "gateway")
FAMILIES = {"Standard_D2s_v5": "DSv5", "Standard_D2as_v5": "DASv5", "Standard_D2s_v4": "DSv4"}


class Refused(Exception):
    pass


def read(path):
    with open(path, encoding="latin-1", newline="") as file:
        return file.read()


def present(table, name, message):
    if name not in table:
        raise Refused(message)
    return table[name]


def create(table, name, value):
    if name in table:
        raise Refused(f"{name} already exists")
    table[name] = value


def machines(account: dict) -> list[dict]:
    running = list(account["consoles"]) if account["machines"] else []
    names = running + [f"new-{index}" for index in range(len(running), account["machines"])]
    return [{
        "name": name,
        "is_running": name in running,
        "created": "2030-01-02T03:04:05+00:00",
        "tags": {
            "dst-cluster": account["cluster"],
            "dst-role": next((role for role in ROLES if role in name), "coordinator"),
        },
    } for name in names]


def console(account: dict, name: str) -> bytes:
    return read(present(account["consoles"], name, f"{name} was not found")).encode("latin-1")


def gcloud_compute(account, words, flags):
    match words:
        case ["machine-types", "list"]:
            zones = ["europe-west10-a", *(f"europe-west1-{zone}" for zone in "bcd")]
            return [
                {"name": name, "zone": zone, "guestCpus": 2}
                for name in ("e2-standard-2", "n2-standard-2", "t2a-standard-2")
                for zone in zones
            ]
        case ["images", "describe-from-family", family] if flags["project"] == "ubuntu-os-cloud":
            return {"name": f"{family}-v{account['image']}"}
        case ["regions", "describe", _]:
            usage = 2.0 * account["machines"]
            quota = {"limit": account["vcpus"], "usage": usage}
            return {"quotas": [quota | {"metric": metric} for metric in ("CPUS", "N2_CPUS")]}
        case ["project-info", "describe"]:
            return {"quotas": [{"metric": "NETWORKS", "limit": 5.0, "usage": 1.0}]}
        case ["instances", "list"]:
            return [{
                "name": machine["name"],
                "labels": machine["tags"],
                "creationTimestamp": machine["created"],
                "status": "RUNNING" if machine["is_running"] else "STAGING",
                "zone": "https://www.googleapis.com/compute/v1/projects/p/zones/europe-west1-b",
            } for machine in machines(account)]
        case ["instances", "get-serial-port-output", name] if flags["zone"] == "europe-west1-b":
            return console(account, name).decode(errors="replace") + "\n"
        case ["instance-groups", "managed", "list-errors", _]:
            error = account.get("launch_error")
            return [{"error": {"message": error}, "timestamp": "2030-01-02T03:04:05Z"}] if error else []
        case ["disks", "list"]:
            return list(account["disks"].values())
        case ["disks", "delete", name] if account["disks"][name]["zone"].endswith(flags["zone"]):
            return account["disks"].pop(name)
    raise Refused(f"the stand-in does not know {words}")


def gcloud_secrets(secrets, words, flags):
    missing = "NOT_FOUND: Secret not found or has no versions."
    match words:
        case ["list"]:
            return [{"labels": secret["labels"]} for secret in secrets.values()]
        case ["describe", name]:
            return {"labels": present(secrets, name, missing)["labels"]}
        case ["create", name]:
            labels = dict(pair.split("=") for pair in flags["labels"].split(","))
            return create(secrets, name, {"labels": labels})
        case ["versions", "add", name]:
            return present(secrets, name, missing).update(value=read(flags["data-file"]))
        case ["versions", "access", "latest"]:
            return present(present(secrets, flags["secret"], missing), "value", missing)
        case ["delete", name]:
            present(secrets, name, missing)
            del secrets[name]
            return None
    raise Refused(f"the stand-in does not know {words}")


def gcloud(account, words, flags):
    stores = account["stores"]
    if words[0] in ("compute", "secrets") and len(account["services"]) < 5:
        raise Refused("the API is not enabled")
    match words:
        case ["config", "config-helper"]:
            return {"credential": {"access_token": TOKEN}}
        case ["config", "get", name]:
            return {"project": account["id"], "compute/region": "europe-west1"}[name]
        case ["services", "list"]:
            return [{"config": {"name": name}} for name in account["services"]]
        case ["services", "enable", *names]:
            return account["services"].extend(names)
        case ["compute", *rest]:
            return gcloud_compute(account, rest, flags)
        case ["secrets", *rest]:
            return gcloud_secrets(account["secrets"], rest, flags)
        case ["storage", "buckets", "describe", url]:
            return present(stores, url, f"{url} not found: 404.")
        case ["storage", "buckets", "create", url]:
            return create(stores, url, {"is_private": "public-access-prevention" in flags})
        case ["storage", "cp", path, url] if url.split("/packages/")[0] in stores:
            return account["packages"].update({url: read(path)})
        case ["storage", "rm", url] if "recursive" in flags:
            del stores[url]
            return account["packages"].clear()
    raise Refused(f"the stand-in does not know {words}")


def az_vm(account, words, flags):
    match words:
        case ["list-skus"]:
            is_restricted = flags["size"] in account.get("restricted", [])
            restriction = {"type": "Zone", "restrictionInfo": {"zones": ["2"]}}
            return [{
                "name": flags["size"],
                "family": f"standard{FAMILIES[flags['size']]}Family",
                "locationInfo": [{"zones": ["3", "1", "2"]}],
                "capabilities": [{"name": "vCPUs", "value": "2"}],
                "restrictions": [restriction] * is_restricted,
            }]
        case ["list-usage"]:
            return [{
                "name": {"value": f"standard{family}Family", "localizedValue": f"{family} Family vCPUs"},
                "limit": "0" if family in account.get("without_quota", []) else str(account["vcpus"]),
                "currentValue": str(2 * account["machines"]),
            } for family in FAMILIES.values()]
        case ["image", "show"]:
            return {"name": f"24.04.{account['image']}"}
        case ["list"]:
            return [{
                "name": machine["name"],
                "tags": machine["tags"],
                "timeCreated": machine["created"],
                "provisioningState": "Succeeded" if machine["is_running"] else "Creating",
            } for machine in machines(account)]
        case ["boot-diagnostics", "get-boot-log"]:
            # The log is a page blob, padded with zeros. The command returns it as bytes.
            log = console(account, flags["name"]) + bytes(100)
            return f"{log!r}\n" if flags["output"] == "tsv" else json.dumps(log.decode())
    raise Refused(f"the stand-in does not know {words}")


def az_data(account, words, flags):
    """Commands that need a data role."""
    role = "Key Vault Secrets Officer" if "secret" in words else "Storage Blob Data Contributor"
    if [role, "operator"] not in account["roles"]:
        raise Refused("(Forbidden) no role is assigned")
    match words:
        case ["keyvault", "secret", "show"] if flags["vault-name"] in account["stores"]:
            return present(account["secrets"], flags["name"], "(SecretNotFound) no such secret")
        case ["keyvault", "secret", "set"] if flags["vault-name"] in account["stores"]:
            secret = {"value": flags.get("value") or read(flags["file"])}
            account["secrets"][flags["name"]] = secret
            return secret
        case ["storage", "blob", "upload"] if flags["container-name"] in account["stores"]:
            host = f"{flags['account-name']}.blob.core.windows.net"
            url = f"https://{host}/{flags['container-name']}/{flags['name']}"
            return account["packages"].update({url: read(flags["file"])})
    raise Refused(f"the stand-in does not know {words}")


def az(account, words, flags):
    stores, groups, name = account["stores"], account["groups"], flags.get("name")
    match words:
        case ["account", "get-access-token"]:
            return {"subscription": account["id"], "accessToken": TOKEN}
        case ["account", "show"]:
            return {"user": {"type": "user"}}
        case ["config", "get", "defaults.location"]:
            raise Refused("Configuration 'defaults.location' is not set.")
        case ["provider", "list"]:
            return [
                {"namespace": name, "registrationState": "Registered"}
                for name in account["services"]
            ]
        case ["provider", "register"]:
            return account["services"].append(flags["namespace"])
        case ["vm", *rest]:
            return az_vm(account, rest, flags)
        case ["group", "list"]:
            return [{"name": name} for name, tags in groups.items() if flags["tag"] in tags]
        case ["group", "exists"]:
            return name in groups
        case ["group", "create", *tags]:
            return create(groups, name, tags)
        case ["group", "delete"] if "yes" in flags:
            del groups[name]
            account["deleted"] = [store for store in stores if store.startswith("dstkv")]
            return account.update(stores={}, secrets={}, packages={})
        case ["role", "assignment", "create"] if flags["scope"].split("/")[-1] in groups:
            assignment = [flags["role"], flags["assignee-object-id"]]
            # As CLIs from before September 2025 do.
            if assignment in account["roles"]:
                raise Refused("ERROR: (RoleAssignmentExists) The role assignment already exists.")
            return account["roles"].append(assignment)
        case ["keyvault", "show"] | ["storage", "account", "show"]:
            return present(stores, name, "(ResourceNotFound) no such resource")
        case ["keyvault", "create", *_] if len(name) <= 24:
            is_private = flags["enable-rbac-authorization"] == "true"
            return create(stores, name, {"is_private": is_private})
        case ["storage", "account", "create", *_] if len(name) <= 24 and name.isalnum():
            is_private = flags["allow-blob-public-access"] == "false"
            return create(stores, name, {"is_private": is_private})
        case ["storage", "container-rm", "create"] if flags["storage-account"] in stores:
            return stores.update({name: {"is_private": flags["public-access"] == "off"}})
        case ["keyvault", "list-deleted"]:
            return [{"name": name} for name in account["deleted"]]
        case ["keyvault", "purge"]:
            return account["deleted"].remove(name)
    return az_data(account, words, flags)


def terraform_plan(account, root, variables, is_unprotecting):
    declared = {part.split('"')[0] for part in read(f"{root}/variables.tf").split('variable "')[1:]}
    if declared != {*variables, "deletion_protection"}:
        raise Refused(f"Error: variables differ from the example's: {declared ^ set(variables)}")
    if variables["deb_url"] not in account["packages"]:
        raise Refused("Error: the package was not uploaded")
    actions = ["create"] if not account["applied"] else ["no-op"]
    if account["applied"] and (is_unprotecting or variables != account["applied"]):
        actions = ["update"]
    if os.path.exists(f"{root}/override.tf.json") and "disk" in read(f"{root}/override.tf.json"):
        actions = ["delete", "create"]
    kind = "google_compute_region_instance_group_manager"
    change = {"address": f"module.dstorage.{kind}.stateful", "type": kind}
    account["plan"] = {"resource_changes": [change | {"change": {"actions": actions}}]}


def launch(account: dict, variables: dict) -> None:
    """Machines keep the package that they were launched with until a roll replaces them."""
    account["machines"] = 0 if account.get("launch_error") else 5 + variables["storage_count"]
    for role in ROLES:
        account["running"].setdefault(role, variables["deb_url"])
        if variables["deb_url"].startswith("s3:"):
            name = f"{account['cluster']}-{role}"
            account["scaling_groups"].setdefault(name, fake_auto_scaling.group(name, "1", "1"))


def terraform(account, words, flags):
    if words == ["version"]:
        return account.get("terraform_version", "Terraform v1.5.7\n")
    root = flags["chdir"]
    variables = json.loads(read(f"{root}/terraform.tfvars.json"))
    match words:
        case ["init"] | ["state", _, *_]:
            return None
        case ["plan"]:
            return terraform_plan(account, root, variables, "var" in flags)
        case ["show", "next.tfplan"]:
            return account["plan"]
        case ["apply"] if flags["var"] == "deletion_protection=false" and flags["target"]:
            return account.update(is_protected=False)
        case ["apply", "next.tfplan"]:
            with open(f"{root}/terraform.tfstate", "w", encoding="utf-8") as file:
                json.dump(variables, file)
            account.update(applied=variables, cluster=variables["cluster_name"], is_protected=True)
            launch(account, variables)
            return "module.dstorage.group: Creation complete after 1s [id=1]\n"
        case ["output"]:
            groups = {role: f"{account['cluster']}-{role}" for role in ROLES}
            outputs = {"gateway_endpoint": account["endpoint"], "groups": groups}
            outputs["backup_target"] = "gs://backups/catalogue"
            return {name: {"value": value} for name, value in outputs.items()}
        case ["destroy"] if not account["is_protected"]:
            if any(map(fake_auto_scaling.retains, account["scaling_groups"].values())):
                raise Refused("Error: You can't force delete this Auto Scaling group")
            return account.update(applied=None, machines=0, running={}, scaling_groups={})
    raise Refused(f"Error: the stand-in refuses {words}")


def roll(account, words, flags):
    """Runs the health command once."""
    import subprocess

    group, *command = sys.argv[sys.argv.index("--outdated") + 1:]
    if subprocess.call(command) != 0:
        raise Refused("the cluster is not healthy")
    role = group.rpartition("-")[2]
    account["rolled"].append(role)
    if role != account.get("roll_skips"):
        account["running"][role] = account["applied"]["deb_url"]


def injected_failure(account, line):
    """Each entry of "failures" is [part of a command line, error text, how many times]."""
    for failure in account["failures"]:
        if failure[0] in line and failure[2] > 0:
            failure[2] -= 1
            raise Refused(failure[1])


def main(**more_programs):
    program, arguments = os.path.basename(sys.argv[0]), sys.argv[1:]
    # cloud/up reads consoles while Terraform or a roll runs. The lock lasts until this process exits.
    fcntl.flock(os.open(os.path.dirname(os.environ["ACCOUNT"]), os.O_RDONLY), fcntl.LOCK_EX)
    account = json.loads(read(os.environ["ACCOUNT"]))
    account["calls"].append([program, *arguments])
    words = [argument for argument in arguments if not argument.startswith("-")]
    flags = dict(a.lstrip("-").partition("=")[::2] for a in arguments if a.startswith("-"))
    try:
        injected_failure(account, " ".join([program, *arguments]))
        programs = {"gcloud": gcloud, "az": az, "terraform": terraform, "roll": roll} | more_programs
        result = programs[program](account, words, flags)
        if result is not None and flags.get("output") != "none":
            sys.stdout.write(result if isinstance(result, str) else json.dumps(result))
    except Refused as refusal:
        sys.exit(str(refusal))
    finally:
        with open(f"{os.environ['ACCOUNT']}.new", "w", encoding="utf-8") as file:
            file.write(json.dumps(account))
        os.replace(file.name, os.environ["ACCOUNT"])
