# promtool test rules data.yml
rule_files: [../rules/data.yml]
evaluation_interval: 1m

tests:
  - name: every coordinator reports the same objects
    interval: 1m
    input_series:
      - {series: 'dst_objects_damaged{cluster="a",node="c1"}', values: '0 3'}
      - {series: 'dst_objects_damaged{cluster="a",node="c2"}', values: '0 3'}
    alert_rule_test:
      - {eval_time: 0m, alertname: DstorageObjectsDamaged, exp_alerts: []}
      - eval_time: 1m
        alertname: DstorageObjectsDamaged
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: 3 object(s) have lost data.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageobjectsdamaged

  - name: last copies count unless one copy is all that is configured
    interval: 1m
    input_series:
      - {series: 'dst_repair_last_copy_partitions{cluster="a",node="c1"}', values: '0 40x9'}
      - {series: 'dst_replication_factor{cluster="a",node="c1"}', values: '3x10'}
      - {series: 'dst_repair_last_copy_partitions{cluster="b"}', values: '4096x10'}
      - {series: 'dst_replication_factor{cluster="b"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DstorageLastCopy, exp_alerts: []}
      - eval_time: 6m
        alertname: DstorageLastCopy
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: 40 partition(s) cannot lose another replica node.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragelastcopy

  - name: a rebuild takes long, then ends
    interval: 1m
    input_series:
      - {series: 'dst_partitions_under_replicated{cluster="a",node="c1"}', values: '500x35 0'}
    alert_rule_test:
      - {eval_time: 29m, alertname: DstorageUnderReplicated, exp_alerts: []}
      - eval_time: 30m
        alertname: DstorageUnderReplicated
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: 500 partition(s) are under-replicated.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageunderreplicated
      - {eval_time: 36m, alertname: DstorageUnderReplicated, exp_alerts: []}

  - name: the range leaders' queues are added
    interval: 1m
    input_series:
      - {series: 'dst_copies_missing{cluster="a",node="c1"}', values: '2x15'}
      - {series: 'dst_copies_missing{cluster="a",node="c2"}', values: '3x15'}
    alert_rule_test:
      - {eval_time: 9m, alertname: DstorageCopiesMissing, exp_alerts: []}
      - eval_time: 10m
        alertname: DstorageCopiesMissing
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: 5 chunk copies or fragments await repair.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecopiesmissing

  - name: a copy that was replaced, and one that was not
    interval: 1m
    input_series:
      - {series: 'dst_chunks_corrupt_blocks_total{cluster="a",node="s1"}', values: '0 0 1x70'}
      - {series: 'dst_chunks_corrupt{cluster="a",node="s1"}', values: '0x72'}
      - {series: 'dst_chunks_corrupt_blocks_total{cluster="a",node="s2"}', values: '0 0 1x70'}
      - {series: 'dst_chunks_corrupt{cluster="a",node="s2"}', values: '0 0 1x70'}
    alert_rule_test:
      - {eval_time: 1m, alertname: DstorageCorruptChunks, exp_alerts: []}
      - eval_time: 2m
        alertname: DstorageCorruptChunks
        exp_alerts:
          - exp_labels: {cluster: a, node: s1, severity: warning}
            exp_annotations:
              summary: The disk of s1 returned corrupt data.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecorruptchunks
          - exp_labels: {cluster: a, node: s2, severity: warning}
            exp_annotations:
              summary: The disk of s2 returned corrupt data.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecorruptchunks
      - eval_time: 65m
        alertname: DstorageCorruptChunks
        exp_alerts:
          - exp_labels: {cluster: a, node: s2, severity: warning}
            exp_annotations:
              summary: The disk of s2 returned corrupt data.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecorruptchunks

  - name: damage that was repaired between scrapes, and damage found at startup
    interval: 1m
    input_series:
      - {series: 'dst_disk_damage_found_total{cluster="a",node="s1"}', values: '0 0 1x70'}
      - {series: 'dst_disk_damage_pending{cluster="a",node="s1"}', values: '0x72'}
      - {series: 'dst_disk_damage_found_total{cluster="a",node="s2"}', values: '1x72'}
      - {series: 'dst_disk_damage_pending{cluster="a",node="s2"}', values: '1x5 0x66'}
    alert_rule_test:
      - eval_time: 1m
        alertname: DstorageDiskDamage
        exp_alerts:
          - exp_labels: {cluster: a, node: s2, severity: warning}
            exp_annotations:
              summary: Chunk files on s2 were deleted, truncated or replaced.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediskdamage
      - eval_time: 6m
        alertname: DstorageDiskDamage
        exp_alerts:
          - exp_labels: {cluster: a, node: s1, severity: warning}
            exp_annotations:
              summary: Chunk files on s1 were deleted, truncated or replaced.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediskdamage
      - {eval_time: 65m, alertname: DstorageDiskDamage, exp_alerts: []}

  - name: a comparison finds a difference
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_differences_total{cluster="a",node="c1"}', values: '0 0 1x70'}
    alert_rule_test:
      - {eval_time: 1m, alertname: DstorageCatalogueReplicaDiffered, exp_alerts: []}
      - eval_time: 2m
        alertname: DstorageCatalogueReplicaDiffered
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: A replica of the catalogue differed from the others.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguereplicadiffered
      - {eval_time: 65m, alertname: DstorageCatalogueReplicaDiffered, exp_alerts: []}

  - name: rebalancing does not relieve a node
    interval: 1m
    input_series:
      - {series: 'dst_used_bytes{cluster="a",node="s1"}', values: '95x80'}
      - {series: 'dst_free_bytes{cluster="a",node="s1"}', values: '5x80'}
      - {series: 'dst_used_bytes{cluster="a",node="s2"}', values: '55x64 85x15'}
      - {series: 'dst_free_bytes{cluster="a",node="s2"}', values: '45x64 15x15'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageStorageNodeNearlyFull, exp_alerts: []}
      - eval_time: 60m
        alertname: DstorageStorageNodeNearlyFull
        exp_alerts:
          - exp_labels: {cluster: a, node: s1, severity: warning}
            exp_annotations:
              summary: Storage node s1 is 95% full.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragestoragenodenearlyfull

  - name: all nodes together fill up
    interval: 1m
    input_series:
      - {series: 'dst_used_bytes{cluster="a",node="s1"}', values: '95x80'}
      - {series: 'dst_free_bytes{cluster="a",node="s1"}', values: '5x80'}
      - {series: 'dst_used_bytes{cluster="a",node="s2"}', values: '55x64 85x15'}
      - {series: 'dst_free_bytes{cluster="a",node="s2"}', values: '45x64 15x15'}
    alert_rule_test:
      - {eval_time: 74m, alertname: DstorageClusterNearlyFull, exp_alerts: []}
      - eval_time: 75m
        alertname: DstorageClusterNearlyFull
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: The storage nodes are 90% full.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageclusternearlyfull

  - name: a hold is forgotten, then released
    interval: 1m
    input_series:
      - {series: 'dst_hold{cluster="a",node="c1"}', values: '1x65 0'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageHold, exp_alerts: []}
      - eval_time: 60m
        alertname: DstorageHold
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The cluster is on hold and frees no space.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragehold
      - {eval_time: 66m, alertname: DstorageHold, exp_alerts: []}

  - name: the brake engages
    interval: 1m
    input_series:
      - {series: 'dst_sweep_brake_engaged{cluster="a",node="s1"}', values: '0 1 0'}
    alert_rule_test:
      - {eval_time: 0m, alertname: DstorageSweepBrake, exp_alerts: []}
      - eval_time: 1m
        alertname: DstorageSweepBrake
        exp_alerts:
          - exp_labels: {cluster: a, node: s1, severity: warning}
            exp_annotations:
              summary: The sweep brake is engaged on s1.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragesweepbrake
      - {eval_time: 2m, alertname: DstorageSweepBrake, exp_alerts: []}

  - name: old garbage counts unless the cluster is on hold
    interval: 1m
    input_series:
      - {series: 'dst_garbage_oldest_age_seconds{cluster="a",range="range-1"}', values: '90000+60x70'}
      - {series: 'dst_hold{cluster="a"}', values: '0x70'}
      - {series: 'dst_garbage_oldest_age_seconds{cluster="b",range="range-1"}', values: '90000+60x70'}
      - {series: 'dst_hold{cluster="b"}', values: '1x70'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageGarbageNotCollected, exp_alerts: []}
      - eval_time: 60m
        alertname: DstorageGarbageNotCollected
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: Deleted data has awaited garbage collection for over a day.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragegarbagenotcollected

  - name: a census is late; with FSCK_INTERVAL off it never is
    interval: 1m
    input_series:
      - {series: 'dst_census_age_seconds{cluster="a",node="c1"}', values: '7170+60x70'}
      - {series: 'dst_census_interval_seconds{cluster="a",node="c1"}', values: '3600x70'}
      - {series: 'dst_census_age_seconds{cluster="b",node="c9"}', values: '90000+60x70'}
    alert_rule_test:
      - {eval_time: 60m, alertname: DstorageFsckOverdue, exp_alerts: []}
      - eval_time: 61m
        alertname: DstorageFsckOverdue
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: No census has completed for twice FSCK_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragefsckoverdue

  - name: the first census never completes
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{cluster="a",node="c1"}', values: '0x200'}
      - {series: 'dst_census_interval_seconds{cluster="a",node="c1"}', values: '3600x200'}
    alert_rule_test:
      - {eval_time: 180m, alertname: DstorageFsckOverdue, exp_alerts: []}
      - eval_time: 181m
        alertname: DstorageFsckOverdue
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: No census has completed for twice FSCK_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragefsckoverdue

  - name: a late round, a first round that never ends, and one on time
    interval: 1m
    input_series:
      - {series: 'dst_scrub_last_age_seconds{cluster="a",instance="s1",node="s1"}', values: '7170+60x200'}
      - {series: 'dst_scrub_last_age_seconds{cluster="a",instance="s3",node="s3"}', values: '60x200'}
      - {series: 'dst_scrub_interval_seconds{cluster="a",instance="s1",node="s1"}', values: '3600x200'}
      - {series: 'process_start_time_seconds{cluster="a",instance="s1",node="s1"}', values: '0x200'}
      - {series: 'dst_scrub_interval_seconds{cluster="a",instance="s2",node="s2"}', values: '3600x200'}
      - {series: 'process_start_time_seconds{cluster="a",instance="s2",node="s2"}', values: '0x200'}
      - {series: 'dst_scrub_interval_seconds{cluster="a",instance="s3",node="s3"}', values: '3600x200'}
      - {series: 'process_start_time_seconds{cluster="a",instance="s3",node="s3"}', values: '0x200'}
    alert_rule_test:
      - {eval_time: 60m, alertname: DstorageScrubOverdue, exp_alerts: []}
      - eval_time: 61m
        alertname: DstorageScrubOverdue
        exp_alerts:
          - exp_labels: {cluster: a, instance: s1, node: s1, severity: warning}
            exp_annotations:
              summary: No scrub has completed on s1 for twice SCRUB_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue
      - eval_time: 181m
        alertname: DstorageScrubOverdue
        exp_alerts:
          - exp_labels: {cluster: a, instance: s1, node: s1, severity: warning}
            exp_annotations:
              summary: No scrub has completed on s1 for twice SCRUB_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue
          - exp_labels: {cluster: a, instance: s2, node: s2, severity: warning}
            exp_annotations:
              summary: No scrub has completed on s2 for twice SCRUB_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue

  - name: one disk of a machine never completes a scrub
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{instance="m",node="m"}', values: '0x200'}
      - {series: 'dst_scrub_interval_seconds{instance="m",node="m-1",disk="/1"}', values: '3600x200'}
      - {series: 'dst_scrub_interval_seconds{instance="m",node="m-2",disk="/2"}', values: '3600x200'}
      - {series: 'dst_scrub_last_age_seconds{instance="m",node="m-1",disk="/1"}', values: '60x200'}
    alert_rule_test:
      - eval_time: 181m
        alertname: DstorageScrubOverdue
        exp_alerts:
          - exp_labels: {instance: m, node: m-2, disk: /2, severity: warning}
            exp_annotations:
              summary: No scrub has completed on m-2 for twice SCRUB_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue

  - name: a node with all roles completes neither a census nor a scrub; another completes both
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{cluster="a",instance="n1",node="n1-gateway"}', values: '0x200'}
      - {series: 'dst_census_interval_seconds{cluster="a",instance="n1",node="n1-coordinator"}', values: '3600x200'}
      - {series: 'dst_scrub_interval_seconds{cluster="a",instance="n1",node="n1-storage"}', values: '3600x200'}
      - {series: 'process_start_time_seconds{cluster="b",instance="n1",node="n1-gateway"}', values: '0x200'}
      - {series: 'dst_census_interval_seconds{cluster="b",instance="n1",node="n1-coordinator"}', values: '3600x200'}
      - {series: 'dst_scrub_interval_seconds{cluster="b",instance="n1",node="n1-storage"}', values: '3600x200'}
      - {series: 'dst_census_age_seconds{cluster="b",instance="n1",node="n1-coordinator"}', values: '60x200'}
      - {series: 'dst_scrub_last_age_seconds{cluster="b",instance="n1",node="n1-storage"}', values: '60x200'}
    alert_rule_test:
      - eval_time: 181m
        alertname: DstorageFsckOverdue
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: No census has completed for twice FSCK_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragefsckoverdue
      - eval_time: 181m
        alertname: DstorageScrubOverdue
        exp_alerts:
          - exp_labels: {cluster: a, instance: n1, node: n1-storage, severity: warning}
            exp_annotations:
              summary: No scrub has completed on n1-storage for twice SCRUB_INTERVAL.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue

  - name: a backup fails
    interval: 1m
    input_series:
      - {series: 'dst_backup_problems{cluster="a",node="g1"}', values: '0 1x15'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DstorageBackupFailing, exp_alerts: []}
      - eval_time: 11m
        alertname: DstorageBackupFailing
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The backup target is absent, emptied or replaced, or a backup is failed, late, damaged or unpinned.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragebackupfailing

  - name: one of two gateways finds the target absent, while the last backup is recent, until it is mounted again
    interval: 1m
    input_series:
      - {series: 'dst_backup_problems{cluster="a",node="g1"}', values: '0x20'}
      - {series: 'dst_backup_problems{cluster="a",node="g2"}', values: '0 1x14 0x4'}
      - {series: 'dst_backup_age_seconds{cluster="a",node="g1"}', values: '60+60x20'}
    alert_rule_test:
      - eval_time: 11m
        alertname: DstorageBackupFailing
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The backup target is absent, emptied or replaced, or a backup is failed, late, damaged or unpinned.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragebackupfailing
      - {eval_time: 17m, alertname: DstorageBackupFailing, exp_alerts: []}

  - name: an old backup, none at all, and a recent one
    interval: 1m
    input_series:
      - {series: 'dst_backup_problems{cluster="a"}', values: '0x70'}
      - {series: 'dst_backup_problems{cluster="b"}', values: '0x70'}
      - {series: 'dst_backup_problems{cluster="c"}', values: '0x70'}
      - {series: 'dst_backup_age_seconds{cluster="a"}', values: '180000+60x70'}
      - {series: 'dst_backup_age_seconds{cluster="c"}', values: '600+60x70'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageNoRecentBackup, exp_alerts: []}
      - eval_time: 60m
        alertname: DstorageNoRecentBackup
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The catalogue has no backup from the last two days.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenorecentbackup
          - exp_labels: {cluster: b, severity: warning}
            exp_annotations:
              summary: The catalogue has no backup from the last two days.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenorecentbackup

  - name: one disk of two fails
    interval: 1m
    input_series:
      - {series: 'dst_disk_up{cluster="a",node="s1",disk="/d1"}', values: '1 0x5'}
      - {series: 'dst_disk_up{cluster="a",node="s1",disk="/d2"}', values: '1x6'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DstorageDiskFailed, exp_alerts: []}
      - eval_time: 3m
        alertname: DstorageDiskFailed
        exp_alerts:
          - exp_labels: {cluster: a, node: s1, disk: /d1, severity: warning}
            exp_annotations:
              summary: Disk /d1 of s1 is out of service.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediskfailed

  - name: too few disks and a gateway that cannot reach one count, and a restart does not
    interval: 1m
    input_series:
      - {series: 'dst_erasure_fallback_profiles{cluster="a"}', values: '1x70'}
      - {series: 'dst_erasure_fallback_chunks_total{cluster="b"}', values: '0+5x70'}
      - {series: 'dst_erasure_fallback_chunks_total{cluster="c"}', values: '0 50x70'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageErasureFallback, exp_alerts: []}
      - eval_time: 65m
        alertname: DstorageErasureFallback
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: New chunks are stored as copies instead of fragments.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageerasurefallback
          - exp_labels: {cluster: b, severity: warning}
            exp_annotations:
              summary: New chunks are stored as copies instead of fragments.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageerasurefallback

  - name: a conversion stalls while others convert, examine or are paused
    interval: 1m
    input_series:
      - {series: 'dst_conversion_remaining_bytes{cluster="a"}', values: '900+1x130'}
      - {series: 'dst_conversion_converted_bytes{cluster="a"}', values: '5x130'}
      - {series: 'dst_conversion_paused{cluster="a"}', values: '0x130'}
      - {series: 'dst_conversion_remaining_bytes{cluster="b"}', values: '900x130'}
      - {series: 'dst_conversion_converted_bytes{cluster="b"}', values: '0+1x130'}
      - {series: 'dst_conversion_paused{cluster="b"}', values: '0x130'}
      - {series: 'dst_conversion_remaining_bytes{cluster="c"}', values: '900-1x130'}
      - {series: 'dst_conversion_converted_bytes{cluster="c"}', values: '5x130'}
      - {series: 'dst_conversion_paused{cluster="c"}', values: '0x130'}
      - {series: 'dst_conversion_remaining_bytes{cluster="d"}', values: '900x130'}
      - {series: 'dst_conversion_converted_bytes{cluster="d"}', values: '5x130'}
      - {series: 'dst_conversion_paused{cluster="d"}', values: '1x130'}
    alert_rule_test:
      - {eval_time: 119m, alertname: DstorageConversionStalled, exp_alerts: []}
      - eval_time: 125m
        alertname: DstorageConversionStalled
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The conversion of stored data makes no progress.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageconversionstalled

  - name: migrations wait, have failures, are paused or run
    interval: 1m
    input_series:
      - {series: 'dst_migration_waiting{cluster="a"}', values: '1x70'}
      - {series: 'dst_migration_failures{cluster="a"}', values: '0x70'}
      - {series: 'dst_migration_paused{cluster="a"}', values: '0x70'}
      - {series: 'dst_migration_waiting{cluster="b"}', values: '0x70'}
      - {series: 'dst_migration_failures{cluster="b"}', values: '3x70'}
      - {series: 'dst_migration_paused{cluster="b"}', values: '0x70'}
      - {series: 'dst_migration_waiting{cluster="c"}', values: '0x70'}
      - {series: 'dst_migration_failures{cluster="c"}', values: '3x70'}
      - {series: 'dst_migration_paused{cluster="c"}', values: '1x70'}
      - {series: 'dst_migration_waiting{cluster="d"}', values: '0x70'}
      - {series: 'dst_migration_failures{cluster="d"}', values: '0x70'}
      - {series: 'dst_migration_paused{cluster="d"}', values: '0x70'}
    alert_rule_test:
      - {eval_time: 59m, alertname: DstorageMigrationBlocked, exp_alerts: []}
      - eval_time: 65m
        alertname: DstorageMigrationBlocked
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: The migration is waiting, or cannot copy some objects.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragemigrationblocked
          - exp_labels: {cluster: b, severity: warning}
            exp_annotations:
              summary: The migration is waiting, or cannot copy some objects.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragemigrationblocked
