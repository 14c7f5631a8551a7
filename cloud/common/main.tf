# The user-data of one role, the same on all clouds. No provider, no resources.
locals {
  # Without empty lines, and indented by two spaces: EC2 and CloudFormation limit the size.
  scripts = { for name in ["prepare-disk", "fetch-secrets", "install", "report-boot"] : name =>
    replace(replace(file("${path.module}/${name}"), "/(?m)^\n/", ""), "    ", "  ")
  }

  # dstnode reads the join token itself, and again when it is refused. The other secrets are credentials.
  credentials = { for name, reference in var.secrets : name => reference if name != "join-token" }

  # K and M; zeros without a profile. Only for coordinators, so that a refusal is reported once.
  erasure        = try([for count in split("+", var.role == "coordinator" ? var.erasure_coding : "off") : tonumber(count)], [0, 0])
  erasure_width  = sum(local.erasure)
  erasure_copies = min(3, local.erasure[1] + 1)

  settings = merge(
    var.role == "coordinator" && var.erasure_coding != "off" ? { ERASURE_CODING = var.erasure_coding } : {},
    { for name, reference in var.secrets : "JOIN_TOKEN_SOURCE" => reference if name == "join-token" },
    { for role, reference in var.token_targets : "${upper(role)}_TOKEN_TARGET" => reference if var.role == "coordinator" },
    var.role == "gateway" ? {
      BACKUP_TARGET    = var.backup_interval == "" ? "" : var.backup_target
      BACKUP_INTERVAL  = var.backup_interval
      BACKUP_KEEP      = tostring(var.backup_keep)
      BACKUP_WITH_DATA = tostring(var.backup_with_data)
    } : {},
    var.settings,
  )

  env = templatefile("${path.module}/dstnode.env.tftpl", {
    cloud              = var.cloud
    role               = var.role
    cluster_name       = var.cluster_name
    coordinator_count  = var.coordinator_count
    form_cluster       = var.form_cluster
    replication_factor = var.replication_factor
    root_access_key    = var.root_access_key
    s3_region          = var.s3_region
    settings           = local.settings
  })
  rendered = templatefile("${path.module}/cloud-init.yaml.tftpl", {
    cloud         = var.cloud
    role          = var.role
    env           = local.env
    secrets       = local.credentials
    log_url       = var.log_url
    data_disk     = var.data_disk
    deb_url       = var.deb_url
    deb_sha256    = var.deb_sha256
    prepare_disk  = local.scripts["prepare-disk"]
    fetch_secrets = local.scripts["fetch-secrets"]
    install       = local.scripts["install"]
    report_boot   = local.scripts["report-boot"]
  })

  # Comments would be a third of the size. Theirs is the only # that a space or the line's end follows.
  user_data = replace(local.rendered, "/(?m)^ *#( .*)?\n/", "")
}
