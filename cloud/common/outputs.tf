output "user_data" {
  description = "cloud-init's user-data, in plain text."
  value       = local.user_data

  precondition {
    condition     = (var.deb_url == "") == (var.deb_sha256 == "")
    error_message = "deb_url and deb_sha256 belong together: nothing is installed unchecked."
  }

  precondition {
    condition = (
      (!startswith(var.deb_url, "s3://") || var.cloud == "aws") &&
      (!startswith(var.deb_url, "gs://") || var.cloud == "gcp")
    )
    error_message = "deb_url names a bucket of another cloud, which this machine has no identity for."
  }

  precondition {
    condition     = var.storage_count >= local.erasure_width
    error_message = "erasure_coding ${var.erasure_coding} needs ${local.erasure_width} storage nodes, but storage_count is ${var.storage_count}. Raise it, or choose a narrower profile."
  }

  precondition {
    condition     = var.zone_count * local.erasure[1] >= local.erasure_width
    error_message = "erasure_coding ${var.erasure_coding} may lose ${local.erasure[1]} of ${local.erasure_width} fragments, but one of the ${var.zone_count} zones would hold more. Add zones, or choose a profile with more parity."
  }

  precondition {
    condition     = local.erasure_width == 0 || var.replication_factor >= local.erasure_copies
    error_message = "erasure_coding ${var.erasure_coding} needs a replication_factor of ${local.erasure_copies} for small chunks, but it is ${var.replication_factor}."
  }

  precondition {
    # EC2's limit, the smallest of the three clouds'.
    condition     = length(local.user_data) < 16384
    error_message = "The user-data is larger than 16 KiB."
  }
}
