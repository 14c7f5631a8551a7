# The IAM resources that the AWS provider can manage on dstorage. See test_terraform.py.

variable "endpoint" { type = string }
variable "issuer" { type = string }

variable "stage" {
  description = "Changing it updates most resources in place."
  type        = string
}

provider "aws" {
  region                      = "us-east-1"
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  max_retries                 = 2

  endpoints {
    iam = var.endpoint
    sts = var.endpoint
  }

  default_tags {
    tags = { (var.stage) = "terraform" }
  }
}

data "aws_iam_policy" "readwrite" {
  name = "readwrite"
}

data "aws_iam_policy_document" "listing" {
  statement {
    sid       = var.stage
    actions   = ["s3:ListAllMyBuckets"]
    resources = ["*"]
  }
}

data "aws_iam_policy_document" "keep_versions" {
  statement {
    effect    = "Deny"
    actions   = ["s3:DeleteObjectVersion"]
    resources = ["arn:aws:s3:::${var.stage}/*"]
  }
}

data "aws_iam_policy_document" "trust" {
  statement {
    sid     = var.stage
    actions = ["sts:AssumeRole"]
    principals {
      type        = "AWS"
      identifiers = [aws_iam_user.ann.arn]
    }
  }
  statement {
    actions = ["sts:AssumeRoleWithWebIdentity"]
    principals {
      type        = "Federated"
      identifiers = [aws_iam_openid_connect_provider.ci.arn]
    }
    condition {
      test     = "StringEquals"
      variable = "${trimprefix(var.issuer, "https://")}:sub"
      values   = ["deploy"]
    }
  }
}

resource "aws_iam_user" "ann" {
  name          = "ann"
  path          = "/staff/"
  force_destroy = true
}

resource "aws_iam_access_key" "ann" {
  user = aws_iam_user.ann.name
}

resource "aws_iam_user_policy" "ann" {
  user   = aws_iam_user.ann.name
  policy = data.aws_iam_policy_document.keep_versions.json
}

resource "aws_iam_group" "dev" {
  name = "dev"
  path = "/${var.stage}/"
}

resource "aws_iam_user_group_membership" "ann" {
  user   = aws_iam_user.ann.name
  groups = [aws_iam_group.dev.name]
}

resource "aws_iam_group_policy" "dev" {
  group  = aws_iam_group.dev.name
  policy = data.aws_iam_policy_document.keep_versions.json
}

resource "aws_iam_policy" "listing" {
  name        = "listing"
  description = "List the account's buckets"
  policy      = data.aws_iam_policy_document.listing.json
}

resource "aws_iam_group_policy_attachment" "dev" {
  group      = aws_iam_group.dev.name
  policy_arn = aws_iam_policy.listing.arn
}

resource "aws_iam_openid_connect_provider" "ci" {
  url            = var.issuer
  client_id_list = ["dstorage", var.stage]
}

resource "aws_iam_role" "writer" {
  name                  = "writer"
  description           = "Writes in ${var.stage}"
  max_session_duration  = 7200
  assume_role_policy    = data.aws_iam_policy_document.trust.json
  force_detach_policies = true
}

resource "aws_iam_role_policy" "writer" {
  role   = aws_iam_role.writer.name
  policy = data.aws_iam_policy_document.keep_versions.json
}

resource "aws_iam_role_policy_attachment" "writer" {
  role       = aws_iam_role.writer.name
  policy_arn = data.aws_iam_policy.readwrite.arn
}

output "key" {
  value     = [aws_iam_access_key.ann.id, aws_iam_access_key.ann.secret]
  sensitive = true
}

output "role" {
  value = aws_iam_role.writer.arn
}
