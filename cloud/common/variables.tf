variable "cloud" {
  description = "Where the machine runs: aws, gcp or azure."
  type        = string

  validation {
    condition     = contains(["aws", "gcp", "azure"], var.cloud)
    error_message = "cloud is aws, gcp or azure."
  }
}

variable "role" {
  description = "What the node does: coordinator, storage or gateway."
  type        = string

  validation {
    condition     = contains(["coordinator", "storage", "gateway"], var.role)
    error_message = "role is coordinator, storage or gateway."
  }
}

variable "cluster_name" {
  description = "Value of the tag dst-cluster, by which the nodes find each other."
  type        = string

  # What every cloud takes as a label, without the wildcards of EC2's filters.
  validation {
    condition     = can(regex("^[a-z0-9]([-a-z0-9]{0,30}[a-z0-9])?$", var.cluster_name))
    error_message = "cluster_name is 1 to 32 of a-z, 0-9 and -, with no - at its ends."
  }
}

variable "coordinator_count" {
  description = "Coordinators that must see each other before they form a cluster: 3 or 5."
  type        = number

  validation {
    condition     = contains([3, 5], var.coordinator_count)
    error_message = "coordinator_count is 3 or 5: with an even number a vote can be split."
  }
}

variable "form_cluster" {
  description = "never, or the time after which blank coordinators no longer form a cluster."
  type        = string
  default     = "never"

  # auto would let a group that is replaced as a whole form an empty cluster over the data.
  validation {
    condition     = var.form_cluster == "never" || can(timeadd(var.form_cluster, "0s"))
    error_message = "form_cluster is never or a time such as 2026-12-31T00:00:00Z."
  }
}

variable "replication_factor" {
  description = "Copies of each chunk; settled for good when the cluster forms."
  type        = number
  default     = 3
}

variable "erasure_coding" {
  description = "off, auto or K+M; applies when the cluster forms."
  type        = string
  default     = "off"

  validation {
    condition = contains(
      ["off", "auto", "2+1", "2+2", "3+1", "3+2", "4+2", "4+4", "6+2", "6+3", "8+3", "8+4", "10+4", "12+4"],
      var.erasure_coding
    )
    error_message = "erasure_coding is off, auto or one of 2+1, 2+2, 3+1, 3+2, 4+2, 4+4, 6+2, 6+3, 8+3, 8+4, 10+4, 12+4."
  }
}

variable "storage_count" {
  description = "Storage nodes, which must be enough for erasure_coding."
  type        = number
  default     = 5
}

variable "zone_count" {
  description = "Zones of the storage nodes, which must be enough for erasure_coding."
  type        = number
  default     = 3
}

variable "root_access_key" {
  description = "Name of the access key that has all rights; its secret is one of the secrets."
  type        = string
  default     = "root"
}

variable "s3_region" {
  description = "Region that S3 clients must sign for; empty: any."
  type        = string
  default     = ""
}

variable "secrets" {
  description = "References to the secrets of this role, by the name of their credential."
  type        = map(string)

  # A secret itself, pasted by mistake, would be readable by everybody who can read the template.
  validation {
    condition = alltrue([
      for reference in values(var.secrets) :
      can(regex("^(aws:arn:|gcp:projects/|azure:https://)\\S+$", reference))
    ])
    error_message = "secrets are references: aws:arn:…, gcp:projects/… or azure:https://…"
  }

  validation {
    condition = alltrue([
      for name in keys(var.secrets) :
      contains(["cluster-secret", "join-token", "encryption-key", "root-secret-key"], name)
    ])
    error_message = "secrets are cluster-secret, join-token, encryption-key and root-secret-key."
  }
}

variable "data_disk" {
  description = "Where the data disk is: [\"auto\"] or devices, the first that exists; [] for none."
  type        = list(string)
}

variable "deb_url" {
  description = "URL of the Debian package: https, or an object of this cloud; empty where the image has it."
  type        = string
  default     = ""

  validation {
    # Older versions of curl sign the path as it is, so a key has no character that needs escaping.
    condition = var.deb_url == "" || can(regex(
      "^(https://[^\\s\"\\\\]+|(s3|gs)://[a-z0-9][-a-z0-9._]+/[-A-Za-z0-9._~/]+\\.deb)$", var.deb_url
    ))
    error_message = "deb_url is an https URL, s3://BUCKET/KEY.deb or gs://BUCKET/KEY.deb, with a KEY of letters, digits and -._~/."
  }
}

variable "deb_sha256" {
  description = "SHA-256 of the package, in hexadecimal."
  type        = string
  default     = ""

  validation {
    condition     = var.deb_sha256 == "" || can(regex("^[0-9a-f]{64}$", var.deb_sha256))
    error_message = "deb_sha256 is 64 hexadecimal digits, in lower case."
  }
}

variable "token_targets" {
  description = "References to the secrets in which coordinators keep join tokens, by role."
  type        = map(string)
  default     = {}

  validation {
    condition = alltrue([
      for role, reference in var.token_targets :
      contains(["storage", "gateway"], role) && can(regex("^(aws:arn:|gcp:projects/|azure:https://)\\S+$", reference))
    ])
    error_message = "token_targets are references for the roles storage and gateway."
  }

  validation {
    condition     = length(distinct(values(var.token_targets))) == length(var.token_targets)
    error_message = "Storage nodes and gateways need separate secrets for their join tokens."
  }
}

variable "backup_target" {
  description = "Where gateways write scheduled backups; empty: none."
  type        = string
  default     = ""

  validation {
    condition     = can(regex("^((s3|gs|https)://\\S+)?$", var.backup_target))
    error_message = "backup_target starts with s3://, gs:// or https://."
  }
}

variable "backup_interval" {
  description = "Time between scheduled backups; empty: none."
  type        = string
  default     = "24h"

  validation {
    condition     = can(regex("^([1-9][0-9]*[mhd])?$", var.backup_interval))
    error_message = "backup_interval is a duration such as 30m, 24h or 7d, or empty for no backups."
  }
}

variable "backup_with_data" {
  description = "Whether scheduled backups also copy all objects. The backup bucket then grows with the cluster."
  type        = bool
  default     = false
}

variable "backup_keep" {
  description = "Number of scheduled backups to keep."
  type        = number
  default     = 7

  validation {
    condition     = can(regex("^[1-9][0-9]*$", tostring(var.backup_keep)))
    error_message = "backup_keep is a whole number, 1 or more."
  }
}

variable "log_url" {
  description = "Where systemd-journal-upload sends the journal; empty: nowhere."
  type        = string
  default     = ""

  validation {
    condition     = can(regex("^(https?://[^\\s@\"\\\\]+)?$", var.log_url))
    error_message = "log_url is an http or https URL without a password, which the user data would expose."
  }
}

variable "settings" {
  description = "More settings of dstnode, by their environment name. No secrets."
  type        = map(string)
  default     = {}

  validation {
    condition = alltrue([
      for name, value in var.settings : can(regex("^[A-Z][A-Z0-9_]*=[^\\s\"'\\\\]*$", "${name}=${value}"))
    ])
    error_message = "settings have names such as LOG_LEVEL, and values without spaces, quotes or backslashes."
  }
}
