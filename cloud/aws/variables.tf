# The names are the same in cloud/aws, cloud/gcp and cloud/azure wherever the thing is.

variable "cluster_name" {
  description = "Name of the cluster: value of the tag dst-cluster and prefix of all names."
  type        = string

  validation {
    condition     = can(regex("^[a-z0-9]([-a-z0-9]{0,16}[a-z0-9])?$", var.cluster_name))
    error_message = "cluster_name is 1 to 18 of a-z, 0-9 and -, with no - at its ends (load balancers have short names)."
  }
}

variable "vpc_id" {
  description = "The VPC of the subnets."
  type        = string
}

variable "subnet_ids" {
  description = "Private subnets with a way out (packages, AWS's APIs), one in each of three zones or more."
  type        = list(string)

  validation {
    condition     = length(distinct(var.subnet_ids)) >= 3
    error_message = "subnet_ids are three or more, in different zones: the cluster outlives one."
  }
}

variable "client_cidrs" {
  description = "Networks of the S3 clients. There is no default: say who may connect."
  type        = list(string)
}

variable "admin_cidrs" {
  description = "Networks that may use SSH; nobody by default."
  type        = list(string)
  default     = []
}

variable "key_name" {
  description = "EC2 key pair for SSH; none by default."
  type        = string
  default     = null
}

variable "image_id" {
  description = "AMI with cloud-init and systemd: Ubuntu 22.04 and later, or Debian 12."
  type        = string
}

variable "deb_url" {
  description = "The Debian package: an https URL, or s3://BUCKET/KEY.deb in this region; empty where the image has it."
  type        = string
  default     = ""
}

variable "deb_sha256" {
  description = "SHA-256 of the package."
  type        = string
  default     = ""
}

variable "coordinator_count" {
  description = "3 or 5."
  type        = number
  default     = 3

  validation {
    condition     = contains([3, 5], var.coordinator_count)
    error_message = "coordinator_count is 3 or 5."
  }
}

variable "storage_count" {
  description = "Storage nodes, 3 or more; with 5 two may be lost without haste."
  type        = number
  default     = 5

  validation {
    condition     = var.storage_count >= 3
    error_message = "storage_count is 3 or more: every chunk has three copies on different nodes."
  }
}

variable "gateway_min" {
  description = "Gateways at least."
  type        = number
  default     = 2
}

variable "gateway_max" {
  description = "Gateways at most."
  type        = number
  default     = 6
}

variable "coordinator_instance_type" {
  type    = string
  default = "m6i.large"
}

variable "storage_instance_type" {
  type    = string
  default = "m6i.large"
}

variable "gateway_instance_type" {
  type    = string
  default = "c6i.large"
}

variable "coordinator_disk_gb" {
  description = "Data disk of a coordinator, GiB."
  type        = number
  default     = 20
}

variable "storage_disk_gb" {
  description = "Data disk of a storage node, GiB; nine tenths of it are for data."
  type        = number
}

variable "data_disk_type" {
  description = "EBS volume type of the data disks."
  type        = string
  default     = "gp3"
}

variable "cluster_secret" {
  description = "ARN of the secret that only coordinators read."
  type        = string
}

variable "storage_join_token_secret" {
  description = "ARN of the secret in which the coordinators keep the join token of storage nodes."
  type        = string
}

variable "gateway_join_token_secret" {
  description = "ARN of the secret in which the coordinators keep the join token of gateways."
  type        = string
}

variable "encryption_key_secret" {
  description = "ARN of the secret with the encryption key, for gateways."
  type        = string
}

variable "root_secret_key_secret" {
  description = "ARN of the secret with the root key's secret, for gateways."
  type        = string
}

variable "root_access_key" {
  description = "Name of the root key."
  type        = string
  default     = "root"
}

variable "kms_key" {
  description = "ARN of the key that encrypts the secrets; empty where it is AWS's own."
  type        = string
  default     = ""
}

variable "form_cluster" {
  description = "never, or the time until which blank coordinators may form the cluster. Omitted: as at the first apply, or never."
  type        = string
  default     = null
}

variable "replication_factor" {
  description = "Copies of each chunk; settled when the cluster forms."
  type        = number
  default     = 3
}

variable "erasure_coding" {
  description = "off, auto, or K+M such as 3+2, which needs a storage_count of K+M or more. Applies when the cluster forms; later, use dstnode erasure set."
  type        = string
  default     = "off"
  nullable    = false
}

variable "s3_region" {
  description = "Region that S3 clients must sign for; empty: any."
  type        = string
  default     = ""
}

variable "drain_timeout_s" {
  description = "How long a leaving node may be silent before the group ends it; heartbeats extend this 100-fold, to 48 h at most."
  type        = number
  default     = 1800

  validation {
    condition     = var.drain_timeout_s >= 600 && var.drain_timeout_s <= 7200
    error_message = "drain_timeout_s is 600 to 7200: a leaving node asks for more time every 240 s."
  }
}

variable "launch_timeout_s" {
  description = "How long a new instance may take to start dstnode before it is abandoned; heartbeats extend this 100-fold."
  type        = number
  default     = 900

  validation {
    condition     = var.launch_timeout_s >= 300 && var.launch_timeout_s <= 7200
    error_message = "launch_timeout_s is 300 to 7200: an instance must boot and install the package."
  }
}

variable "refresh_on_apply" {
  description = "Whether apply starts a refresh of every changed group at once, instead of leaving that to ./roll."
  type        = bool
  default     = false
}

variable "warmup_s" {
  description = "Pause after a new storage node or coordinator has caught up, before an old one is replaced."
  type        = number
  default     = 60
}

variable "health_check_path" {
  description = "What the load balancer asks: /ready (the gateway serves), or /health (it works; the group replaces one that does not)."
  type        = string
  default     = "/ready"

  validation {
    condition     = contains(["/health", "/ready"], var.health_check_path)
    error_message = "health_check_path is /health or /ready."
  }
}

variable "certificate_arn" {
  description = "ACM certificate: the load balancer then speaks TLS on port 443 instead of HTTP on 9000."
  type        = string
  default     = ""
}

variable "public_endpoint" {
  description = "Whether the load balancer has public addresses; client_cidrs still limits who connects."
  type        = bool
  default     = false
}

variable "load_balancer_subnet_ids" {
  description = "Subnets of the load balancer, in the zones of subnet_ids; by default those."
  type        = list(string)
  default     = null
}

variable "deletion_protection" {
  description = "Refuses to destroy or replace the stateful groups. To destroy, first apply false on its own."
  type        = bool
  default     = true
}

variable "backup_interval" {
  description = "Time between catalogue backups; empty: none."
  type        = string
  default     = "24h"
}

variable "backup_with_data" {
  description = "Whether scheduled backups also copy all objects. The backup bucket then grows with the cluster."
  type        = bool
  default     = false
}

variable "backup_keep" {
  description = "Number of catalogue backups to keep."
  type        = number
  default     = 7
}

variable "scraper_cidrs" {
  description = "Networks that may reach port 9000 of every node to scrape /metrics; nobody by default."
  type        = list(string)
  default     = []
}

variable "log_url" {
  description = "Where systemd-journal-upload sends each machine's journal; empty: nowhere."
  type        = string
  default     = ""
}

variable "session_manager" {
  description = "Lets the instances accept shells through AWS Systems Manager, which needs no open port."
  type        = bool
  default     = false
}

variable "tags" {
  description = "More tags for everything."
  type        = map(string)
  default     = {}
}
