locals {
  roles = ["coordinator", "storage", "gateway"]
  names = { for role in local.roles : role => "${var.cluster_name}-${role}" }

  # What each role may read, by the name of its credential.
  secrets = {
    coordinator = { cluster-secret = var.cluster_secret }
    storage     = { join-token = var.storage_join_token_secret }
    gateway = {
      join-token      = var.gateway_join_token_secret
      encryption-key  = var.encryption_key_secret
      root-secret-key = var.root_secret_key_secret
    }
  }

  # The coordinators write and renew these.
  token_secrets = { storage = var.storage_join_token_secret, gateway = var.gateway_join_token_secret }

  suffix = substr(sha256(terraform_data.deployment.id), 0, 12)

  instance_types = {
    coordinator = var.coordinator_instance_type
    storage     = var.storage_instance_type
    gateway     = var.gateway_instance_type
  }

  # GiB; 0 is none.
  data_disk_gb = {
    coordinator = var.coordinator_disk_gb
    storage     = var.storage_disk_gb
    gateway     = 0
  }

  tags = { for role in local.roles : role => merge(var.tags, {
    dst-cluster = var.cluster_name
    dst-role    = role
  }) }

  counts = {
    coordinator = var.coordinator_count
    storage     = var.storage_count
    gateway     = var.gateway_min
  }

  # Azure would pick the machines to delete and give them 15 minutes to drain. So an apply never
  # makes a scale set smaller: ./roll does, and the autoscaler for gateways.
  capacities = { for role, count in local.counts : role => max(count, length([
    for machine in data.azurerm_resources.machines.resources : machine
    if lookup(machine.tags, "dst-role", "") == role
  ])) }

  # A digest of what only a new machine picks up. ./roll compares it with each machine's.
  models = { for role in local.roles : role => substr(sha256(jsonencode([
    module.user_data[role].user_data, local.instance_types[role], var.image_id,
    local.data_disk_gb[role], var.data_disk_type, var.admin_ssh_public_key,
  ])), 0, 16) }

  vault_url   = "https://${split("/", var.key_vault_id)[8]}.vault.azure.net"
  is_image_id = startswith(var.image_id, "/")

  # The image as arguments of `az vmss update --set`.
  image_assignments = local.is_image_id ? "" : join(" ", formatlist(
    "virtualMachineProfile.storageProfile.imageReference.%s=%s",
    ["publisher", "offer", "sku", "version"], split(":", var.image_id),
  ))
}

data "azurerm_resource_group" "cluster" {
  name = var.resource_group
}

data "azurerm_resources" "machines" {
  resource_group_name = var.resource_group
  type                = "Microsoft.Compute/virtualMachines"
  required_tags       = { dst-cluster = var.cluster_name }
}

# Its random id is part of names that must be unique beyond the resource group.
resource "terraform_data" "deployment" {}

module "user_data" {
  source   = "../common"
  for_each = toset(local.roles)

  cloud              = "azure"
  role               = each.key
  cluster_name       = var.cluster_name
  coordinator_count  = var.coordinator_count
  form_cluster       = var.form_cluster
  replication_factor = var.replication_factor
  erasure_coding     = var.erasure_coding
  storage_count      = var.storage_count
  zone_count         = length(distinct(var.zones))
  root_access_key    = var.root_access_key
  s3_region          = var.s3_region
  secrets            = { for name, secret in local.secrets[each.key] : name => "azure:${local.vault_url}/secrets/${secret}" }
  # LUN 0, on SCSI and on NVMe machines.
  data_disk = (local.data_disk_gb[each.key] > 0
    ? ["/dev/disk/azure/scsi1/lun0", "/dev/disk/azure/data/by-lun/0"]
  : [])
  deb_url          = var.deb_url
  deb_sha256       = var.deb_sha256
  token_targets    = { for role, secret in local.token_secrets : role => "azure:${local.vault_url}/secrets/${secret}" }
  backup_target    = local.backup_target
  backup_interval  = var.backup_interval
  backup_keep      = var.backup_keep
  backup_with_data = var.backup_with_data
  log_url          = var.log_url
  # A policy or an agent may give the machine a second identity.
  settings = { DISCOVERY_AZURE_CLIENT_ID = azurerm_user_assigned_identity.node[each.key].client_id }
}

# Flexible scale sets. Their model changes nothing that runs: machines are replaced by ./roll, one at a
# time, since the cloud waits for a node to drain only when its machine is deleted.
#
# There is no automatic_instance_repair block: the cluster repairs itself without the machine, and
# the provider rejects the block without a health extension, even when it is disabled.
resource "azurerm_orchestrated_virtual_machine_scale_set" "node" {
  for_each = toset(local.roles)

  name                        = local.names[each.key]
  resource_group_name         = var.resource_group
  location                    = var.location
  sku_name                    = local.instance_types[each.key]
  instances                   = local.capacities[each.key]
  zones                       = var.zones
  platform_fault_domain_count = 1
  upgrade_mode                = "Manual"
  source_image_id             = local.is_image_id ? var.image_id : null

  tags = merge(local.tags[each.key], {
    dst-model = local.models[each.key]
    dst-size  = local.counts[each.key]
  })

  dynamic "source_image_reference" {
    for_each = local.is_image_id ? [] : [split(":", var.image_id)]
    content {
      publisher = source_image_reference.value[0]
      offer     = source_image_reference.value[1]
      sku       = source_image_reference.value[2]
      version   = source_image_reference.value[3]
    }
  }

  os_profile {
    # ./roll reads the last line on a machine, to tell which model it was created from.
    custom_data = base64encode("${module.user_data[each.key].user_data}# dst-model: ${local.models[each.key]}\n")
    linux_configuration {
      admin_username                  = "dstadmin"
      computer_name_prefix            = "${local.names[each.key]}-"
      disable_password_authentication = true
      admin_ssh_key {
        username   = "dstadmin"
        public_key = var.admin_ssh_public_key
      }
    }
  }

  # Keeps the serial console's output, which says why a boot failed, in storage that Azure manages.
  boot_diagnostics {}

  os_disk {
    caching              = "ReadWrite"
    storage_account_type = "StandardSSD_LRS"
  }

  dynamic "data_disk" {
    for_each = local.data_disk_gb[each.key] > 0 ? [local.data_disk_gb[each.key]] : []
    content {
      lun           = 0
      create_option = "Empty"
      disk_size_gb  = data_disk.value
      # fsync means the disk.
      caching              = "None"
      storage_account_type = var.data_disk_type
    }
  }

  network_interface {
    name                      = "node"
    primary                   = true
    network_security_group_id = azurerm_network_security_group.node[each.key].id
    ip_configuration {
      name      = "node"
      primary   = true
      subnet_id = var.subnet_id
      load_balancer_backend_address_pool_ids = (
        each.key == "gateway" ? [azurerm_lb_backend_address_pool.gateway.id] : []
      )
    }
  }

  identity {
    type         = "UserAssigned"
    identity_ids = [azurerm_user_assigned_identity.node[each.key].id]
  }

  # The longest there is: a node that holds much data is drained before its machine is deleted.
  termination_notification {
    enabled = true
    timeout = "PT15M"
  }

  lifecycle {
    # The provider would replace the scale set for these, although Azure can update them in place.
    ignore_changes = [source_image_reference[0].publisher, source_image_reference[0].offer]

    postcondition {
      condition = alltrue([for image in self.source_image_reference :
        startswith(lower(var.image_id), lower("${image.publisher}:${image.offer}:"))
      ])
      error_message = <<-EOT
        Terraform cannot change the image's publisher or offer without destroying the scale set.
        Change it in place, then apply again and roll:
        az vmss update --resource-group ${var.resource_group} --name ${self.name} --set ${local.image_assignments}
      EOT
    }

    postcondition {
      condition = alltrue([for disk in self.data_disk :
        disk.disk_size_gb == local.data_disk_gb[each.key] && disk.storage_account_type == var.data_disk_type
      ])
      error_message = "The provider drops a change of the data disk when the image changes too. Apply again before you roll."
    }
  }

  depends_on = [
    azurerm_role_assignment.backups,
    azurerm_role_assignment.discovery,
    azurerm_role_assignment.package,
    azurerm_role_assignment.secret,
    azurerm_role_assignment.token,
  ]
}

resource "azurerm_monitor_autoscale_setting" "gateway" {
  name                = local.names["gateway"]
  resource_group_name = var.resource_group
  location            = var.location
  target_resource_id  = azurerm_orchestrated_virtual_machine_scale_set.node["gateway"].id
  tags                = local.tags["gateway"]

  profile {
    name = "load"

    capacity {
      default = var.gateway_min
      minimum = var.gateway_min
      maximum = var.gateway_max
    }

    dynamic "rule" {
      for_each = { Increase = ["GreaterThan", 70], Decrease = ["LessThan", 30] }
      content {
        metric_trigger {
          metric_name        = "Percentage CPU"
          metric_resource_id = azurerm_orchestrated_virtual_machine_scale_set.node["gateway"].id
          operator           = rule.value[0]
          threshold          = rule.value[1]
          statistic          = "Average"
          time_aggregation   = "Average"
          time_grain         = "PT1M"
          time_window        = "PT5M"
        }
        scale_action {
          direction = rule.key
          type      = "ChangeCount"
          value     = 1
          cooldown  = "PT5M"
        }
      }
    }
  }
}

module "guard" {
  source = "../common/guard"

  enabled = var.deletion_protection
  groups = [
    azurerm_orchestrated_virtual_machine_scale_set.node["coordinator"].id,
    azurerm_orchestrated_virtual_machine_scale_set.node["storage"].id,
    azurerm_storage_container.backups.id,
  ]

  # The provider replaces a scale set or the load balancer when one of these changes.
  fixed = {
    cluster_name    = var.cluster_name
    resource_group  = var.resource_group
    location        = lower(replace(var.location, " ", ""))
    zones           = join(",", sort(distinct(var.zones)))
    image_id        = local.is_image_id ? "a custom image" : "a marketplace image"
    public_endpoint = tostring(var.public_endpoint)
  }

  # Everything else is a dependency of these, so a refused destroy removes nothing.
  depends_on = [
    azurerm_lb_rule.gateway,
    azurerm_monitor_autoscale_setting.gateway,
    azurerm_storage_management_policy.backups,
  ]
}
