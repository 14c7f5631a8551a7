variables {
  cloud             = "aws"
  role              = "storage"
  cluster_name      = "c1"
  coordinator_count = 3
  data_disk         = ["auto"]
  secrets           = { join-token = "aws:arn:aws:secretsmanager:eu-west-1:123456789012:secret:t-AbCdEf" }
}

run "storage" {
  command = plan

  assert {
    condition     = toset(keys(yamldecode(output.user_data))) == toset(["runcmd", "write_files"])
    error_message = "The user-data has other keys than write_files and runcmd."
  }
  assert {
    condition     = strcontains(output.user_data, "JOIN_TOKEN_SOURCE=aws:arn:") && !strcontains(output.user_data, "LoadCredential=join-token")
    error_message = "The node must read the join token itself, and start while there is none."
  }
  assert {
    condition     = !strcontains(output.user_data, "LoadCredential=cluster-secret")
    error_message = "A storage node must not have the cluster secret."
  }
  assert {
    condition     = strcontains(output.user_data, "AssertPathIsMountPoint=/var/lib/dstorage")
    error_message = "A storage node would start without its disk."
  }
  assert {
    condition     = !strcontains(output.user_data, "FORM_CLUSTER")
    error_message = "Only coordinators form a cluster."
  }
}

run "coordinator_forms_nothing_by_default" {
  command = plan
  variables {
    role    = "coordinator"
    secrets = { cluster-secret = "aws:arn:aws:secretsmanager:eu-west-1:123456789012:secret:c-AbCdEf" }
  }

  assert {
    condition     = strcontains(output.user_data, "FORM_CLUSTER=never\n")
    error_message = "The default must form no cluster."
  }
  assert {
    condition     = strcontains(output.user_data, "BOOTSTRAP_EXPECT=3\n")
    error_message = "The coordinators must expect as many as the group has."
  }
}

run "gateway_has_no_disk" {
  command = plan
  variables {
    role      = "gateway"
    data_disk = []
  }

  assert {
    condition     = !strcontains(output.user_data, "sbin/dstnode-prepare-disk") && !strcontains(output.user_data, "dstnode-disk.service") && !strcontains(output.user_data, "capacity.env")
    error_message = "A gateway has no data disk to wait for."
  }
}

run "a_drained_machine_of_google_powers_off" {
  command = plan
  variables {
    cloud = "gcp"
    role  = "gateway"
  }

  assert {
    condition = alltrue([
      for line in [
        "Wants=dstnode-poweroff.path", "RuntimeDirectory=dstnode", "PathExists=/run/dstnode/safe-to-terminate",
        "SuccessAction=poweroff", "ExecStart=/bin/sleep 60",
      ] : strcontains(output.user_data, "${line}\n")
    ])
    error_message = "The machine would wait for the whole graceful shutdown, or go before its load balancer knows."
  }
}

run "a_secret_is_refused" {
  command = plan
  variables {
    secrets = { join-token = "0123456789abcdef0123456789abcdef" }
  }
  expect_failures = [var.secrets]
}

run "form_at_any_time_is_refused" {
  command = plan
  variables {
    form_cluster = "auto"
  }
  expect_failures = [var.form_cluster]
}

run "four_coordinators_are_refused" {
  command = plan
  variables {
    coordinator_count = 4
  }
  expect_failures = [var.coordinator_count]
}

run "a_wildcard_name_is_refused" {
  command = plan
  variables {
    cluster_name = "c*"
  }
  expect_failures = [var.cluster_name]
}

run "an_unchecked_package_is_refused" {
  command = plan
  variables {
    deb_url = "https://example.com/dstnode.deb"
  }
  expect_failures = [output.user_data]
}

run "another_clouds_bucket_is_refused" {
  command = plan
  variables {
    deb_url    = "gs://packages/dstnode.deb"
    deb_sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
  }
  expect_failures = [output.user_data]
}

run "erasure_coding" {
  command = plan
  variables {
    role           = "coordinator"
    erasure_coding = "10+4"
    storage_count  = 14
    zone_count     = 4
  }
  assert {
    condition     = strcontains(output.user_data, "ERASURE_CODING=10+4\n")
    error_message = "A coordinator must form the cluster with the profile."
  }
}

run "too_few_nodes_for_the_profile_are_refused" {
  command = plan
  variables {
    role           = "coordinator"
    erasure_coding = "3+2"
    storage_count  = 4
  }
  expect_failures = [output.user_data]
}

run "too_few_zones_for_the_profile_are_refused" {
  command = plan
  variables {
    role           = "coordinator"
    erasure_coding = "3+1"
  }
  expect_failures = [output.user_data]
}

run "too_few_copies_for_the_profile_are_refused" {
  command = plan
  variables {
    role               = "coordinator"
    erasure_coding     = "3+2"
    replication_factor = 2
  }
  expect_failures = [output.user_data]
}

run "bad_settings_are_refused" {
  command = plan
  variables {
    token_targets   = { storage = "aws:arn:same", gateway = "aws:arn:same" }
    backup_interval = "daily"
    backup_keep     = 0
    erasure_coding  = "5+5"
    log_url         = "https://user:password@logs.example"
    settings        = { LOG_LEVEL = "info\nZONE=a" }
  }
  expect_failures = [var.token_targets, var.backup_interval, var.backup_keep, var.erasure_coding, var.log_url, var.settings]
}
