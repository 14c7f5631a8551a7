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
    condition     = var.role != "coordinator" || var.storage_count >= local.erasure_width
    error_message = "erasure_coding ${var.erasure_coding} needs ${local.erasure_width} storage nodes, but storage_count is ${var.storage_count}. Raise it, or choose a narrower profile."
  }

  precondition {
    # EC2's limit, the smallest of the three clouds'.
    condition     = length(local.user_data) < 16384
    error_message = "The user-data is larger than 16 KiB."
  }
}
