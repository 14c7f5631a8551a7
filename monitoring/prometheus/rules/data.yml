# Tested by ../tests/data.yml. Each alert has an entry in docs/operate/runbook.md.
groups:
  - name: dstorage-data
    rules:
      - alert: DstorageObjectsDamaged
        expr: max by (cluster) (dst_objects_damaged) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} object(s) have lost data."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageobjectsdamaged

      - alert: DstorageLastCopy
        expr: |
          max by (cluster) (dst_repair_last_copy_partitions) > 0
          and max by (cluster) (dst_replication_factor) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partition(s) cannot lose another replica node."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragelastcopy

      - alert: DstorageUnderReplicated
        expr: max by (cluster) (dst_partitions_under_replicated) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partition(s) are under-replicated."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageunderreplicated

      - alert: DstorageCopiesMissing
        expr: sum by (cluster) (dst_copies_missing) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} chunk copies or fragments await repair."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecopiesmissing

      - alert: DstorageCorruptChunks
        expr: |
          increase(dst_chunks_corrupt_blocks_total[1h]) > 0
          or dst_chunks_corrupt > 0
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.node }} returned corrupt data."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecorruptchunks

      - alert: DstorageDiskDamage
        expr: |
          increase(dst_disk_damage_found_total[1h]) > 0
          or dst_disk_damage_pending > 0
        labels: {severity: warning}
        annotations:
          summary: "Chunk files on {{ $labels.node }} were deleted, truncated or replaced."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediskdamage

      - alert: DstorageCatalogueReplicaDiffered
        expr: sum by (cluster) (increase(dst_catalogue_differences_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A replica of the catalogue differed from the others."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguereplicadiffered

      - alert: DstorageStorageNodeNearlyFull
        expr: dst_used_bytes / (dst_used_bytes + dst_free_bytes) > 0.9
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Storage node {{ $labels.node }} is {{ $value | humanizePercentage }} full."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragestoragenodenearlyfull

      - alert: DstorageClusterNearlyFull
        expr: |
          sum by (cluster) (dst_used_bytes)
          / sum by (cluster) (dst_used_bytes + dst_free_bytes) > 0.85
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The storage nodes are {{ $value | humanizePercentage }} full."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageclusternearlyfull

      - alert: DstorageHold
        expr: max by (cluster) (dst_hold) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The cluster is on hold and frees no space."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragehold

      - alert: DstorageSweepBrake
        expr: dst_sweep_brake_engaged > 0
        labels: {severity: warning}
        annotations:
          summary: "The sweep brake is engaged on {{ $labels.node }}."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragesweepbrake

      - alert: DstorageGarbageNotCollected
        expr: |
          max by (cluster) (dst_garbage_oldest_age_seconds) > 86400
          unless max by (cluster) (dst_hold) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Deleted data has awaited garbage collection for over a day."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragegarbagenotcollected

      # Before the first census, the coordinator's uptime stands in for its age. The roles of a
      # NODE_TYPE=all process differ in the label `node`, and only one has the process's series.
      - alert: DstorageFsckOverdue
        expr: |
          max by (cluster) (
            dst_census_age_seconds
            or ignoring (node) (
              time() - process_start_time_seconds and ignoring (node) dst_census_interval_seconds
            )
          ) > 2 * max by (cluster) (dst_census_interval_seconds)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No census has completed for twice FSCK_INTERVAL."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragefsckoverdue

      # Before the first round, the process's uptime stands in for the age, on each of its disks.
      - alert: DstorageScrubOverdue
        expr: |
          (
            dst_scrub_last_age_seconds
            or 0 * dst_scrub_interval_seconds
              + ignoring (node, disk) group_left () (time() - process_start_time_seconds)
          ) > 2 * dst_scrub_interval_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "No scrub has completed on {{ $labels.node }} for twice SCRUB_INTERVAL."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragescruboverdue

      # Each gateway checks its own mount of the target, so one that reports a problem is enough.
      - alert: DstorageBackupFailing
        expr: max by (cluster) (dst_backup_problems) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup target is absent, emptied or replaced, or a backup is failed, late, damaged or unpinned."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragebackupfailing

      - alert: DstorageNoRecentBackup
        expr: |
          count by (cluster) (dst_backup_problems)
          unless min by (cluster) (dst_backup_age_seconds) < 2 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The catalogue has no backup from the last two days."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenorecentbackup

      - alert: DstorageDiskFailed
        expr: dst_disk_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.disk }} of {{ $labels.node }} is out of service."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediskfailed

      # The counter also shows a gateway that cannot reach a node which is up.
      - alert: DstorageErasureFallback
        expr: |
          max by (cluster) (dst_erasure_fallback_profiles) > 0
          or sum by (cluster) (rate(dst_erasure_fallback_chunks_total[10m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "New chunks are stored as copies instead of fragments."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageerasurefallback

      # `resets` counts decreases: examining objects that need no conversion is progress too.
      - alert: DstorageConversionStalled
        expr: |
          max by (cluster) (dst_conversion_remaining_bytes) > 0
          and max by (cluster) (dst_conversion_paused) == 0
          and max by (cluster) (changes(dst_conversion_converted_bytes[30m])) == 0
          and max by (cluster) (resets(dst_conversion_remaining_bytes[30m])) == 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "The conversion of stored data makes no progress."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageconversionstalled

      - alert: DstorageMigrationBlocked
        expr: |
          (max by (cluster) (dst_migration_waiting) > 0 or max by (cluster) (dst_migration_failures) > 0)
          and max by (cluster) (dst_migration_paused) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The migration is waiting, or cannot copy some objects."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragemigrationblocked
