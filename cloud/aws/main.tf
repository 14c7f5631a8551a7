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

  # The secrets in which coordinators keep a valid join token, by the role that it admits.
  token_secrets = { storage = var.storage_join_token_secret, gateway = var.gateway_join_token_secret }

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
    Name        = local.names[role]
    dst-cluster = var.cluster_name
    dst-role    = role
  }) }

  # Stateful groups have a fixed size.
  counts = { coordinator = var.coordinator_count, storage = var.storage_count }

  groups = merge(
    { for role, group in aws_autoscaling_group.stateful : role => group.name },
    { gateway = aws_autoscaling_group.gateway.name },
  )

  launch_hook = {
    name       = "dst-launching"
    transition = "autoscaling:EC2_INSTANCE_LAUNCHING"
  }
}

# What form_cluster was at the first apply. Omitting the variable later then changes no launch template.
resource "terraform_data" "form_cluster" {
  input = coalesce(var.form_cluster, "never")

  lifecycle {
    ignore_changes = [input]
  }
}

module "user_data" {
  source   = "../common"
  for_each = toset(local.roles)

  cloud              = "aws"
  role               = each.key
  cluster_name       = var.cluster_name
  coordinator_count  = var.coordinator_count
  form_cluster       = coalesce(var.form_cluster, terraform_data.form_cluster.input)
  replication_factor = var.replication_factor
  erasure_coding     = var.erasure_coding
  storage_count      = var.storage_count
  zone_count         = length(var.subnet_ids)
  root_access_key    = var.root_access_key
  s3_region          = var.s3_region
  secrets            = { for name, arn in local.secrets[each.key] : name => "aws:${arn}" }
  # NVMe names follow the order in which disks appear, so the data disk is the one that is free.
  data_disk  = local.data_disk_gb[each.key] > 0 ? ["auto"] : []
  deb_url    = var.deb_url
  deb_sha256 = var.deb_sha256

  token_targets    = { for role, arn in local.token_secrets : role => "aws:${arn}" }
  backup_target    = local.backup_target
  backup_interval  = var.backup_interval
  backup_keep      = var.backup_keep
  backup_with_data = var.backup_with_data
  log_url          = var.log_url
  settings = {
    LAUNCH_HOOK              = local.launch_hook.name
    TERMINATION_HOOK_TIMEOUT = "${var.drain_timeout_s}s"
  }
}

resource "aws_launch_template" "node" {
  for_each = toset(local.roles)

  name                   = local.names[each.key]
  image_id               = var.image_id
  instance_type          = local.instance_types[each.key]
  key_name               = var.key_name
  ebs_optimized          = true
  update_default_version = true
  user_data              = base64encode(module.user_data[each.key].user_data)
  vpc_security_group_ids = concat(
    [aws_security_group.nodes.id],
    each.key == "gateway" ? [aws_security_group.gateway.id] : [],
  )

  iam_instance_profile {
    name = aws_iam_instance_profile.node[each.key].name
  }

  # IMDSv2 only, and not for what is a hop further, such as containers.
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  dynamic "block_device_mappings" {
    for_each = local.data_disk_gb[each.key] > 0 ? [local.data_disk_gb[each.key]] : []
    content {
      device_name = "/dev/sdf"
      ebs {
        volume_size = block_device_mappings.value
        volume_type = var.data_disk_type
        encrypted   = true
        # A replacement is filled from the other copies. Coordinators' volumes stay all the same: they
        # are small, and bring the catalogue back if a majority of the instances is terminated.
        delete_on_termination = each.key != "coordinator"
      }
    }
  }

  dynamic "tag_specifications" {
    for_each = ["instance", "volume"]
    content {
      resource_type = tag_specifications.value
      tags          = local.tags[each.key]
    }
  }

  tags = local.tags[each.key]
}

# Coordinators and storage nodes: replaced one at a time, the new one first.
resource "aws_autoscaling_group" "stateful" {
  for_each = local.counts

  name                = local.names[each.key]
  vpc_zone_identifier = var.subnet_ids
  min_size            = each.value
  desired_capacity    = each.value
  # One more, while a new node stands beside the one it replaces.
  max_size = each.value + 1
  # The instance runs, not more: a group that asked about quorum would replace all at a partition.
  health_check_type         = "EC2"
  default_instance_warmup   = var.warmup_s
  wait_for_capacity_timeout = "0"
  # Once destruction is allowed, nothing needs to drain, and retained instances go too. AWS refuses a
  # forced deletion until `./roll --retention off` has run.
  force_delete = !var.deletion_protection

  launch_template {
    id      = aws_launch_template.node[each.key].id
    version = aws_launch_template.node[each.key].latest_version
  }

  # Launches elsewhere while a zone is down. AZRebalance stays on to restore the spread afterwards, and
  # after a replacement that left two nodes in one zone; it passes through both hooks.
  availability_zone_distribution {
    capacity_distribution_strategy = "balanced-best-effort"
  }

  instance_maintenance_policy {
    min_healthy_percentage = 100
    max_healthy_percentage = 101
  }

  # For the first instances; aws_autoscaling_lifecycle_hook.launching keeps it up to date.
  initial_lifecycle_hook {
    name                 = local.launch_hook.name
    lifecycle_transition = local.launch_hook.transition
    heartbeat_timeout    = var.launch_timeout_s
    default_result       = "ABANDON"
  }

  # 100 to 101 per cent is one more than the group has, up to a hundred nodes. There is no auto_rollback:
  # the provider updates the group before it starts the refresh, so a rollback returns to the new version.
  dynamic "instance_refresh" {
    for_each = var.refresh_on_apply ? ["Rolling"] : []
    content {
      strategy = instance_refresh.value
      preferences {
        min_healthy_percentage       = 100
        max_healthy_percentage       = 101
        instance_warmup              = tostring(var.warmup_s)
        skip_matching                = true
        scale_in_protected_instances = "Wait"
      }
    }
  }

  dynamic "tag" {
    for_each = local.tags[each.key]
    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }

  lifecycle {
    # Any change of this block would replace the group.
    ignore_changes = [initial_lifecycle_hook]
  }

  # What an instance needs from its first second, and as long as it lives.
  depends_on = [
    aws_iam_role_policy.node,
    aws_vpc_security_group_ingress_rule.nodes,
    aws_vpc_security_group_egress_rule.nodes,
  ]
}

resource "aws_autoscaling_group" "gateway" {
  name                = local.names["gateway"]
  vpc_zone_identifier = var.subnet_ids
  min_size            = var.gateway_min
  max_size            = var.gateway_max
  # /ready is no reason to replace a machine: without a quorum no gateway is ready.
  health_check_type         = var.health_check_path == "/health" ? "ELB" : "EC2"
  health_check_grace_period = 600
  default_instance_warmup   = 120
  wait_for_capacity_timeout = "0"
  target_group_arns         = [aws_lb_target_group.gateway.arn]
  force_delete              = !var.deletion_protection

  launch_template {
    id      = aws_launch_template.node["gateway"].id
    version = aws_launch_template.node["gateway"].latest_version
  }

  instance_maintenance_policy {
    min_healthy_percentage = 100
    max_healthy_percentage = 110
  }

  initial_lifecycle_hook {
    name                 = local.launch_hook.name
    lifecycle_transition = local.launch_hook.transition
    heartbeat_timeout    = var.launch_timeout_s
    default_result       = "ABANDON"
  }

  dynamic "instance_refresh" {
    for_each = var.refresh_on_apply ? ["Rolling"] : []
    content {
      strategy = instance_refresh.value
      preferences {
        min_healthy_percentage = 100
        max_healthy_percentage = 110
        instance_warmup        = "120"
        skip_matching          = true
      }
    }
  }

  dynamic "tag" {
    for_each = local.tags["gateway"]
    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }

  lifecycle {
    ignore_changes = [initial_lifecycle_hook]
  }

  depends_on = [aws_iam_role_policy.node]
}

resource "aws_autoscaling_policy" "gateway" {
  name                   = local.names["gateway"]
  autoscaling_group_name = aws_autoscaling_group.gateway.name
  policy_type            = "TargetTrackingScaling"

  target_tracking_configuration {
    target_value = 60
    predefined_metric_specification {
      predefined_metric_type = "ASGAverageCPUUtilization"
    }
  }
}

# The node completes it once it is ready and has caught up. One that never starts is abandoned, so it
# takes no old node's place.
resource "aws_autoscaling_lifecycle_hook" "launching" {
  for_each = local.groups

  name                   = local.launch_hook.name
  autoscaling_group_name = each.value
  lifecycle_transition   = local.launch_hook.transition
  heartbeat_timeout      = var.launch_timeout_s
  default_result         = "ABANDON"
}

# The node sees that it shall go, drains, extends the time-out by heartbeats and completes the hook.
resource "aws_autoscaling_lifecycle_hook" "terminating" {
  for_each = local.groups

  # dstnode knows it by this name.
  name                   = "dst-terminating"
  autoscaling_group_name = each.value
  lifecycle_transition   = "autoscaling:EC2_INSTANCE_TERMINATING"
  heartbeat_timeout      = var.drain_timeout_s
  # A stateful node that did not confirm its drain is retained, by the policy that ./roll sets: provider
  # 6.46 has no argument for it.
  default_result = each.key == "gateway" ? "CONTINUE" : "ABANDON"
}

module "guard" {
  source = "../common/guard"

  enabled = var.deletion_protection
  groups  = [for group in aws_autoscaling_group.stateful : group.arn]
  fixed = {
    cluster_name    = var.cluster_name
    vpc_id          = var.vpc_id
    public_endpoint = tostring(var.public_endpoint)
  }

  depends_on = [
    aws_autoscaling_lifecycle_hook.launching,
    aws_autoscaling_lifecycle_hook.terminating,
    aws_autoscaling_policy.gateway,
    aws_lb_listener.gateway,
    aws_s3_bucket_lifecycle_configuration.backups,
    aws_s3_bucket_policy.backups,
    aws_vpc_security_group_egress_rule.load_balancer,
    aws_vpc_security_group_ingress_rule.clients,
    aws_vpc_security_group_ingress_rule.gateway,
    aws_vpc_security_group_ingress_rule.scrapers,
    aws_vpc_security_group_ingress_rule.ssh,
  ]
}
