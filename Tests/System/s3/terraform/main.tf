# A bucket with every setting that the AWS provider can manage on dstorage. See test_terraform.py.

variable "endpoint" { type = string }
variable "tags" { type = map(string) }

variable "asks_for_account" {
  description = "A provider that knows its account tries S3 Control for tags before it uses S3."
  type        = bool
  default     = false
}

provider "aws" {
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_credentials_validation = !var.asks_for_account
  skip_requesting_account_id  = !var.asks_for_account
  skip_metadata_api_check     = true
  max_retries                 = 2

  endpoints {
    s3        = var.endpoint
    s3control = var.endpoint
    sts       = var.endpoint
    iam       = var.endpoint
  }

  default_tags {
    tags = { managed-by = "terraform" }
  }
}

resource "aws_s3_bucket" "this" {
  bucket              = "managed"
  object_lock_enabled = true
  force_destroy       = true
  tags                = var.tags
}

resource "aws_s3_bucket_versioning" "this" {
  bucket = aws_s3_bucket.this.id
  versioning_configuration {
    status     = "Enabled"
    mfa_delete = "Disabled"
  }
}

resource "aws_s3_bucket_object_lock_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = 1
    }
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "this" {
  bucket                                 = aws_s3_bucket.this.id
  transition_default_minimum_object_size = "varies_by_storage_class"

  rule {
    id     = "no filter"
    status = "Enabled"
    abort_incomplete_multipart_upload { days_after_initiation = 7 }
  }
  rule {
    id     = "empty filter"
    status = "Enabled"
    filter {}
    expiration { expired_object_delete_marker = true }
    noncurrent_version_expiration {
      noncurrent_days           = 30
      newer_noncurrent_versions = 2
    }
  }
  rule {
    id     = "prefix"
    status = "Enabled"
    filter { prefix = "logs/" }
    expiration { days = 90 }
  }
  rule {
    id     = "tag"
    status = "Disabled"
    filter {
      tag {
        key   = "keep"
        value = "no"
      }
    }
    expiration { date = "2100-01-01T00:00:00Z" }
  }
  rule {
    id     = "size"
    status = "Enabled"
    filter { object_size_greater_than = 1000 }
    expiration { days = 365 }
  }
  rule {
    id     = "several conditions"
    status = "Enabled"
    filter {
      and {
        prefix                = "tmp/"
        tags                  = { b = "2", a = "1" }
        object_size_less_than = 4096
      }
    }
    expiration { days = 1 }
  }
}

resource "aws_s3_bucket_cors_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  cors_rule {
    id              = "app"
    allowed_origins = ["https://App.example.com"]
    allowed_methods = ["PUT", "GET"]
    allowed_headers = ["Content-Type", "X-Amz-*"]
    expose_headers  = ["ETag"]
    max_age_seconds = 600
  }
  cors_rule {
    allowed_origins = ["*"]
    allowed_methods = ["HEAD"]
  }
}

resource "aws_s3_bucket_policy" "this" {
  bucket = aws_s3_bucket.this.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Deny"
      Principal = "*"
      Action    = ["s3:PutObject"]
      Resource  = "${aws_s3_bucket.this.arn}/frozen/*"
    }]
  })
}

resource "aws_s3_bucket_server_side_encryption_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  rule {
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
    bucket_key_enabled       = true
    blocked_encryption_types = ["SSE-C"]
  }
}

resource "aws_s3_bucket_ownership_controls" "this" {
  bucket = aws_s3_bucket.this.id
  rule { object_ownership = "BucketOwnerPreferred" }
}

resource "aws_s3_bucket_acl" "this" {
  bucket = aws_s3_bucket_ownership_controls.this.bucket
  acl    = "private"
}

resource "aws_s3_bucket_public_access_block" "this" {
  bucket              = aws_s3_bucket.this.id
  block_public_acls   = true
  block_public_policy = true
}

resource "aws_s3_bucket_notification" "this" {
  bucket = aws_s3_bucket.this.id
}

resource "aws_s3_bucket_request_payment_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  payer  = "BucketOwner"
}

resource "aws_s3_bucket_accelerate_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  status = "Suspended"
}

resource "aws_s3_bucket_website_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  index_document { suffix = "index.html" }
  error_document { key = "error.html" }
  routing_rule {
    condition { key_prefix_equals = "old/" }
    redirect { replace_key_prefix_with = "new/" }
  }
}

resource "aws_s3_object" "this" {
  bucket        = aws_s3_bucket_object_lock_configuration.this.bucket
  key           = "index.html"
  content       = "hello"
  content_type  = "text/html"
  metadata      = { source = "terraform" }
  tags          = var.tags
  force_destroy = true

  object_lock_mode              = "GOVERNANCE"
  object_lock_retain_until_date = "2100-01-01T00:00:00Z"
}
