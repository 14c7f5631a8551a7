import Core
import Messages
import Migration
import ObjectStore

/// What the job does in addition for a take-over.
extension MigrationJob {
    /// `nil` for a migration over the network.
    var volume: TakeoverVolume? { context.sources.volume(of: migration) }

    /// The last pass reads every copy back. Others do so for the keys that have failed, so that a
    /// failed verification stays listed.
    func takeoverPass(of bucket: String) async throws -> TakeoverPass? {
        guard let volume else { return nil }
        let earlier =
            journal.ledger[bucket].failures == 0 ? [] : try await context.catalogue.failures()
        let failed = Set(earlier.filter { $0.bucket == bucket }.map { Array($0.key) })
        var pass = TakeoverPass()
        pass.seenUntilMs = volume.record.seenUntilMs ?? .max
        pass.keepsCopies = { volume.keepsCopies }
        if volume.record.seenUntilMs != nil, case let copied = volume.record.copiedUntilMs,
            copied != 0
        {
            pass.wasRewritten = {
                try await volume.store.changeTime(of: ObjectKey($0), in: bucket).milliseconds
                    > copied
            }
        }
        pass.verifies = { migration.phase == .lastPass || failed.contains($0) }
        // An operator has accepted only what was listed, unless the list is full.
        pass.willFail = { [isFull = earlier.count >= MigrationRecordLimits.failuresMax] key in
            guard migration.acceptsFailures, !isFull, !failed.contains(key) else { return }
            try await change { $0.acceptsFailures = false }
        }
        let copies = context.follower.state.replicationFactor
        pass.admit = {
            try await volume.admit(bytes: $0, copies: copies, clocks: context.clocks, $1)
        }
        return pass
    }

    /// After a rollback: MinIO's change, which may revoke access, must not be dropped silently.
    func reportSettingConflicts(in bucket: BucketInfo) async throws {
        guard let volume, volume.record.seenUntilMs != nil else { return }
        let source = try await SourceSettings.read(
            volume.store, bucket: bucket.name, for: context.settingsTarget)
        let applied = try await context.catalogue.settings(of: bucket.name).applied
        let names = try await SettingsSync(objects: context.objects, access: context.base.access)
            .conflicts(with: source, in: bucket, applied: applied)
        guard !names.isEmpty else { return }
        let reason =
            "changed both in MinIO and here, where they stay: \(names.joined(separator: ", ")). "
            + "Repeat MinIO's changes here, and accept the failure"
        try await fail(key: [], in: bucket.name, because: reason)
    }

    /// The pass over ``TakeoverRecord/systemRow``.
    func reportProblems(of record: TakeoverRecord) {
        let users = record.userProblems.enumerated().map { ("config/iam #\($0 + 1)", $1) }
        let problems = users + record.problems.map { ($0, $1) }
        journal.update { ledger in
            for (subject, reason) in problems {
                let failure = ObjectFailure(key: Array(subject.utf8), version: nil, reason: reason)
                _ = ledger.add(failure, in: TakeoverRecord.systemRow)
            }
            ledger[TakeoverRecord.systemRow].counts.failed = UInt64(problems.count)
        }
    }

    /// Last of all, because a quota could stop the copy. One that was set here stays.
    func copyQuotas(from volume: TakeoverVolume) async throws {
        guard volume.record.copiedUntilMs == 0 else { return }
        let names = journal.ledger.names { $0.stage == .open && $0.problem.isEmpty }
        try await context.each(of: names) { name in
            guard let bytes = try await volume.store.quotaBytes(of: name),
                let bucket = try await context.bucket(named: name),
                try await context.objects.usage(of: [bucket]).first?.quota == ProtoQuota()
            else { return }
            try await context.objects.setQuota(.with { $0.bytes = bytes }, of: bucket)
        }
    }
}
