import ClusterClient
import ClusterView
import Core
import Jobs
import Logging
import Messages
import ObjectStore

/// Converts one page of a task, and moves the task's cursor past it. A page that is interrupted is
/// walked again, and then has only the chunks that are left.
struct ConversionJob: Sendable {
    private static let chunksAtOnce = 4
    /// What a full page without work counts as, so that the rate also limits the walk.
    private static let emptyPageBytes = 1 << 20
    /// Below the catalogue's limit for a text, even if the cut splits a character.
    private static let reasonBytesMax = 250

    let catalogue: ConversionCatalogue
    let control: JobControl<Void>

    private var context: any JobContext { catalogue.context }

    func advance(_ task: ProtoConversionTask, in range: RangeID) async throws {
        let conversion = Conversion(
            objects: context.objects,
            owners: RemoteSalvageClient(pool: context.pool, follower: context.follower))
        try await control.checkpoint()
        let page = try await conversion.page(of: task)
        if page.entries.isEmpty, page.hasNext { control.charge(bytes: Self.emptyPageBytes) }
        var command = ProtoAdvanceConversion()
        (command.row, command.examinedBytes) = (task.row, page.examinedBytes)
        if page.hasNext { command.next = page.next }
        command.skipped = try await convert(page, of: task, with: conversion)
        // A node that has just gone down is a reason to wait, not to skip.
        if !command.skipped.isEmpty { try control.checkRunning() }
        try await catalogue.propose(.advanceConversion(command), to: range)
    }

    private func convert(
        _ page: ProtoConversionPage, of task: ProtoConversionTask, with conversion: Conversion
    ) async throws -> [ProtoSkippedKey] {
        let policy = ErasureProfile(code: task.profile)
        return try await withThrowingTaskGroup(of: ProtoSkippedKey?.self) { group in
            var skipped: [ProtoSkippedKey?] = []
            do {
                for (number, entry) in page.entries.enumerated() {
                    if number >= Self.chunksAtOnce { skipped.append(try await group.next() ?? nil) }
                    try await control.checkpoint()
                    guard conversion.policy(of: BucketID(rawValue: task.bucket)) == policy else {
                        throw JobStopped(description: "the erasure policy has changed")
                    }
                    control.charge(bytes: Int(entry.body.chunked.chunks.first?.bytes ?? 0))
                    group.addTask { report(try await conversion.convert(entry, to: policy), entry) }
                }
                for try await key in group { skipped.append(key) }
            } catch {
                // Cancelling a commit would leave its chunk to the sweep.
                while await group.nextResult() != nil {}
                throw error
            }
            return skipped.compactMap { $0 }
        }
    }

    private func report(_ outcome: Conversion.Outcome, _ entry: ProtoWalkEntry) -> ProtoSkippedKey?
    {
        guard case .skipped(let reason) = outcome else { return nil }
        context.logger.warning(
            "conversion skipped an unreadable chunk; see `dstnode erasure status`",
            metadata: ["error": "\(reason)"])
        return .with {
            $0.key = entry.address.key
            $0.reason = String(decoding: reason.utf8.prefix(Self.reasonBytesMax), as: UTF8.self)
        }
    }
}
